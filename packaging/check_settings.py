"""The keys, defaults and ranges of mha4rdb.conf(5) are those of the programs. Part of check-manual.py.

-T names the keys and marks the defaults; a number's range is in the complaint about a value that is no number."""

import re
import sys

sys.path.insert(0, "tests")
from effective_settings import sample, show  # noqa: E402

# What a sample lacks for all groups to be there.
ADDED = {"gate": 'agent_checks = ({ listen = ":1"; }); remote = { listen = ":2"; };', "jobs": 'beanstalk = { allow = "192.0.2.0/24"; };'}
# Their defaults follow from other settings, or from where the file is.
DERIVED = {"agent heartbeat_ms", "agent election_ms", "agent listen", "arbiter clusters.heartbeat_ms", "arbiter clusters.election_ms",
           "backup key_file", "backup rclone_config"}
# The entry of their list describes them.
IN_PROSE = {"nodes.name", "nodes.address", "nodes.arbiter", "nodes.joins", "addresses.address", "addresses.interface", "agent_checks.listen"}


def files():
    yield from ((name, sample(name) + ADDED.get(name, "")) for name in ("agent", "arbiter", "backup", "gate", "jobs", "vipd"))
    yield from ((name, sample(name)) for name in ("agent-galera", "agent-opengauss", "agent-postgresql"))
    yield "agent-mysql", re.sub(r"(?m)^ *(donate|receive) =.*", "", sample("agent").replace('"mariadb"', '"mysql"'))
    yield "hooks", 'hooks = ({ on = "promoted"; run = "/bin/true"; });'


def shown_keys(lines):
    """(number of the line, "group.key", value), where the value is None for a group or a list."""
    groups = []
    for number, line in enumerate(lines):
        if found := re.match(r" *(?:# (\w+) is not there|(\w+) = (?:([({])$|(.*);))", line):
            key = found[1] or found[2]
            yield number, ".".join(groups + [key]), found[4]
            groups += [key] if found[3] else []
        elif line.strip() in ("};", ");"):
            groups.pop()


def settings(build):
    """{(program, "group.key"): (default, range)}; None where there is none."""
    found = {}
    for name, text in files():
        done = show(build, name, text)
        assert done.returncode == 0, done.stderr
        lines = done.stdout.splitlines()
        for number, path, value in shown_keys(lines):
            which, key = (name.split("-")[0], path), path.split(".")[-1]
            if which in found:
                continue

            def show_with(line):
                return show(build, name, "\n".join(lines[:number] + [line] + lines[number + 1:]))

            marked = lines[number] if value is None or lines[number].endswith("# default") else show_with("").stdout
            default = re.search(rf'(?m)^ {{{len(lines[number]) - len(lines[number].lstrip())}}}{key} = "?(.*?)"?; +# default$', marked)
            limits = value and value.isdigit() and re.search(r"from (\d+) to (\d+)", show_with(f"{key} = true;").stderr)
            # vipd's users have a default only where the account exists.
            found[which] = default[1] if default and key not in ("peer_user", "run_as") else None, limits.groups() if limits else None
    return found


def entries(page):
    """{(program, "group.key"): text}. The keys that describe the cluster are the agent's, and the arbiter's in `clusters`."""
    found = {}
    for heading, body in re.findall(r"(?ms)^\.Ss (.*?)\n(.*?)(?=^\.S[sh] )", page):
        places = [(heading.removesuffix(".conf"), "")] if heading.endswith(".conf") else [("agent", ""), ("arbiter", "clusters.")]
        tags = []  # of the item that is open in each list
        for line in body.splitlines():
            if line.startswith(".Bl"):
                tags.append([])
            elif line.startswith(".El"):
                tags.pop()
            elif line.startswith(".It Cm"):
                tags[-1] = re.findall(r"\w+", line[len(".It Cm"):].split("=")[0])
            keys = [tag for tag in tags if tag]
            for program, prefix in places if keys else []:
                for key in keys[-1]:
                    which = program, prefix + ".".join([tag[0] for tag in keys[:-1]] + [key])
                    found[which] = found.get(which, "") + re.sub(r"^\.\w+ ", "", line) + "\n"
    return found


def says(text, *words):
    """One sentence has them all."""
    sentences = re.split(r"\.\n", re.sub(r"(?<=\d),(?=\d{3})", "", text))
    return any(all(re.search(rf"(?i)(?<![\w/]){re.escape(word)}(?![\w/])", sentence) for word in words) for sentence in sentences)


def differences(build, page):
    code, manual = settings(build), entries(page)
    yield from (f"{program}.conf's key {path} is in mha4rdb.conf(5) alone" for program, path in sorted(manual.keys() - code.keys()))
    for (program, path), (default, limits) in code.items():
        text, what = manual.get((program, path)), f"{program}.conf's key {path}"
        if text is None:
            if path.removeprefix("clusters.") not in IN_PROSE:
                yield f"{what} is not in mha4rdb.conf(5)"
            continue
        if other := re.search(r"As in\s+(\w+)\.conf", text):
            text += manual.get((other[1], path), "")
        if default and f"{program} {path}" not in DERIVED and not says(text, "default", default):
            yield f"{what} has the default {default}, which mha4rdb.conf(5) does not give"
        if limits and not says(text, *limits):
            yield f"{what} is from {limits[0]} to {limits[1]}, which mha4rdb.conf(5) does not say"
