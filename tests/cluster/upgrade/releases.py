"""The earlier releases: `make releases` builds their programs, the file RELEASES names them, the oldest first."""

import itertools
import os
import re
import signal

import pytest

from bed import wire
from bed.host import REPOSITORY, BedError, Packages, wait_for
from steps import ELECTION_MS, Stalls, fail_over, gap_ms, kill_database, switch_over

HERE = os.path.dirname(os.path.abspath(__file__))
with open(os.path.join(HERE, "RELEASES")) as f:
    RELEASES = f.read().split()
# `make check` builds the last one only.
EACH_RELEASE = [pytest.param(release, marks=[] if release == RELEASES[-1] else [pytest.mark.full]) for release in RELEASES]
SINCE_0_3_0 = EACH_RELEASE[2:]  # these have backups and jobs
TODAY = Packages(REPOSITORY, os.environ.get("MHA_VARIANT", "san"))
ROLES = {"2": ("primary", "replica", "arbiter"), "3": ("primary", "replica", "standby")}
ORDERS = [(form, order) for form, roles in ROLES.items() for order in itertools.permutations(roles)]


def packages(release):
    """What a host has on which that release is installed."""
    tree = os.path.join(REPOSITORY, "build", "releases", release)
    if not os.path.exists(os.path.join(tree, "built")):
        raise BedError("the programs of release %s are not built: run `make releases`" % release)
    return Packages(tree)


def kinds(release):
    """The servers that it ran with."""
    return ("mariadb", "mysql") if release == RELEASES[0] else ("mariadb", "mysql", "postgresql")


RELEASES_AND_KINDS = [(release, kind) for release in RELEASES for kind in kinds(release)]


def newest_level(version):
    """The feature level that these programs understand. The first release knew of no levels."""
    path = os.path.join(version.tree, "agent/cluster/level.h")
    if not os.path.exists(path):
        return 1
    with open(path) as f:
        return int(re.search(r"(?m)^#define LEVEL_NEWEST (\d+)u$", f.read())[1])


def wait_level(cluster, version):
    """Until that version's level is in force."""
    level = newest_level(version)
    wait_for("feature level %d is in force" % level, lambda: (cluster.known_status().get("feature_level") or 1) == level, 30)


def by_role(cluster):
    """Who has which role now. Of three data hosts MariaDB has one in its sync set besides the primary, and one that stands by."""
    primary = cluster.primary()
    replica = cluster.other(primary)
    last = cluster.arbiter or next(n for n in cluster.others(primary) if n is not replica)
    return {"primary": primary, "replica": replica, "arbiter" if last.arbiter else "standby": last}


def runs(node, daemon, version):
    """The daemon was started from that version's file, whatever lies in its place now."""
    name = "mha4rdb-" + daemon
    with open(node.host.run.copy(os.path.join(version.build, name), version.name), "rb") as f:
        wanted = f.read()
    found = set()
    for pid in node.host.processes(name):
        with open("/proc/%d/exe" % pid, "rb") as f:
            found.add(f.read())
    return found == {wanted}


def back(cluster, node, since_ns):
    """Another host has heard it after that time, and its database has been told again whom to follow: for that an agent that has
    just started stops the receiver for a moment."""
    now_ns = wire.now_ns()
    status = cluster.status(next(n for n in cluster.data if n is not node)) or {"nodes": []}
    for told in status["nodes"]:
        if told["name"] == node.name and told["reachable"] and told["heard_ms_ago"] * 1e6 < now_ns - since_ns:
            return node.arbiter or told["database"] and told["database"]["source_epoch"] == status["primary"]["epoch"]
    return False


class Running:
    """The programs of all hosts, each of which runs until an operator stops it."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.started = {(n, d): n.host.status(d) for n in cluster.nodes.values() for d in n.daemons}

    def restart(self, node, daemons=None, while_stopped=lambda: None):
        """As an operator does once the packages are there."""
        daemons = daemons or node.daemons
        self.check()
        for daemon in reversed(daemons):
            node.host.stop(daemon)
        while_stopped()
        for daemon in daemons:
            node.host.start(daemon)
            self.started[node, daemon] = node.host.status(daemon)
        since = wire.now_ns()
        wait_for("%s is back" % node.name, lambda: back(self.cluster, node, since), 20)
        self.cluster.wait_in_sync(60)

    def check(self):
        for (node, daemon), before in self.started.items():
            now = node.host.status(daemon)
            assert now == before and now.startswith("running"), "%s of %s was left alone, and: %s\n%s" % (
                daemon, node.name, now, node.host.log(daemon)[-2000:])


def felt_ms(cluster):
    """For how long a client may wait where only a replica's or an arbiter's programs are restarted. MySQL looks once a second for
    the acknowledgements of a replica that has connected anew (Ack_receiver::run)."""
    return {"mariadb": 800, "mysql": 1800, "postgresql": 800}[cluster.kind]


SWITCHOVER_MS = FAILOVER_MS = 2 * ELECTION_MS
WORKER_MS = 3 * ELECTION_MS  # a dbworker is killed


def calm(cluster, act, bound_ms):
    """No client waits for longer than that while it happens, and until the cluster is in sync again."""
    since, stalls = wire.now_ns(), Stalls()
    act()
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    gap = gap_ms(cluster, since)
    assert gap < bound_ms + stalls.end_ms(), "a client waited for %.0f ms" % gap


def hand_over(cluster, *arguments):
    """The primary moves as planned. A node that has just been rebuilt or restarted is in the sync set before it could take over."""
    def is_clear():
        checked = switch_over(cluster, "--check", *arguments)
        return checked.returncode == 0 and "lag:" not in checked.stdout

    def move():
        result = switch_over(cluster, *arguments)
        assert result.returncode == 0, result.stdout + result.stderr

    wait_for("nothing blocks a switchover", is_clear, 60, 0.2)
    calm(cluster, move, SWITCHOVER_MS)


def database_dies(cluster):
    """The primary's."""
    calm(cluster, lambda: fail_over(cluster, kill_database), FAILOVER_MS)


def worker_dies(cluster, node):
    """Its agent starts another one, from the file that is there now."""
    def act():
        worker, = node.host.processes("mha4rdb-dbworker")
        os.kill(worker, signal.SIGKILL)
        wait_for("there is another one", lambda: set(node.host.processes("mha4rdb-dbworker")) - {worker}, 20)
    calm(cluster, act, WORKER_MS)
