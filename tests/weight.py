"""A program's share of the processors, as the CPUWeight= of its unit gives it on a real host."""

HIGH, LOW = -10, 7  # as a niceness: ten times the usual share, like CPUWeight=1000, and a fifth of it, like CPUWeight=20


def weighted(niceness):
    """A prefix for a command that runs in its own session.

    With kernel.sched_autogroup_enabled, all sessions get equal shares, and `nice` counts only within one.
    Each PostgreSQL process has its own session, so a hundred of them would leave an agent a hundredth."""
    return ["sh", "-c", '{ echo %d >/proc/self/autogroup; } 2>/dev/null; exec nice -n %d "$@"' % (niceness, niceness), "sh"]
