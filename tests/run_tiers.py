"""`make check`, `make check-full` and `make check-report`: runs what tiers.py selects, one part after the other, and records the results.

A part is one call of make. A part that fails does not keep the others from running, unless it is the build.
Tests on hosts spend much of their time waiting, so `make check` gives what they leave of the processors to the parts in BACKGROUND.
"""

import argparse
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import textwrap
import threading
import time

import tiers
import weight

RESULTS = tiers.ROOT / "build/check"
MAIN = ("origin/main", "main")
SLICE_S, CHECK_S, EVERY_SUITE_S = 30 * 60, 15 * 60, 60 * 60  # the budgets, on 2 cores
TURNS = 6  # a multiple of every number of kinds that a test can have
# The checkout may belong to another user than root, who runs this.
ANY_OWNER = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "safe.directory", "GIT_CONFIG_VALUE_0": "*"}

BUILD = {"build": "check-build"}
# These measure no time, and build nothing that a test on hosts runs.
BACKGROUND = ("self", "lint", "packages", "seeds", "unit-slow")
# These end before any other begins: the packages' tests keep the kernel and the disk busy, whatever their priority.
FIRST = ("packages", "unit")
LOWEST_PRIORITY = [*weight.weighted(19), "chrt", "--idle", "0"]
COVERED = [sys.executable, tiers.ROOT / "tests/covered.py", "run"]
RELEASES = (tiers.ROOT / "tests/cluster/upgrade/RELEASES").read_text().split()


def on_hosts(pick, *folders):
    return {"tests/" + folder: "on-hosts-%s PICK=%s" % (folder, pick) for folder in folders}


# Files of tests/machines that would take the slice `machines-operations` beyond its budget.
MACHINES = {
    "machines-certificates": ("test_certificates.py", "test_encryption.py", "test_alike.py", "test_backup.py", "test_from_backup.py"),
    "machines-members": ("test_replacing.py", "test_postgresql_setup.py", "test_shared_arbiter.py"),
}

# Slice -> part -> the arguments of make.
SLICES = {
    **{case: {**BUILD, **on_hosts("--slice=" + case, "cluster")}
       for case in (*tiers.CASES, *tiers.SERVERS, *tiers.OTHER_SLICES, "galera", *tiers.GALERA_SLICES)},
    **{"backup-" + kind: {**BUILD, "s3": "seaweedfs", **({"others": "servers last-release SERIES=mariadb-11.8"} if kind == "mariadb" else {}),
                          **on_hosts("--slice=backup-" + kind, "cluster")} for kind in tiers.SERVERS},
    # Two clusters of four servers are more than two cores can carry.
    **{"sites-" + kind: {**BUILD, **on_hosts("--slice=sites-%s JOBS=1" % kind, "cluster"),
                         "chaos": "chaos SECONDS=600 SEED=11 SITES=2+2 SERVER=" + kind} for kind in tiers.SERVERS},
    **{"kube-" + kind: {"kube": "kube ONCE=1 'TESTS=%s and not disruptive'" % kind} for kind in tiers.SERVERS},
    **{"kube-nodes-" + kind: {"kube": "kube ONCE=1 'TESTS=%s and disruptive and not test_upgrade.py'" % kind} for kind in tiers.SERVERS},
    "kube-galera": {"kube": "kube ONCE=1 'TESTS=galera and not test_upgrade.py'"},
    "kube-upgrades": {"kube": "kube ONCE=1 TESTS=test_upgrade.py"},
    "kube": {"kube": "kube ONCE=1 'TESTS=not (galera or %s)'" % " or ".join(tiers.SERVERS)},
    "kube-ipv6": {"alone": "kube MHA_KUBE_FAMILIES=IPv6 TESTS=test_families", "dual": "kube MHA_KUBE_FAMILIES=IPv4,IPv6 TESTS=test_families"},
    "db": {**BUILD, **on_hosts("--slice=db", "db")},
    "rebuild": {**BUILD, **on_hosts("--slice=rebuild", "rebuild"), "client-libraries": "client-libraries"},
    "tools": {**BUILD, "self": "check-self", "lint": "check-lint", **on_hosts("--slice=tools", "vip"),
              "packages": "packages-check", "coverage": "coverage-check"},
    "memory": {**BUILD, **on_hosts("--slice=memory", "db", "cluster"), **on_hosts("--slice=tools", "vip-release")},
    "quiet": {**BUILD, **on_hosts("--slice=quiet JOBS=1", "db", "cluster")},
    "upgrades": {"build": "check-build check-build-releases", **on_hosts("--slice=upgrades", "cluster"), "packages": "packages-upgrades"},
    "sim": {**BUILD, "unit": "VARIANT=san unit-quick unit-slow", "sim": "sim", "new-seeds": "soak SEEDS=2000", "mutants": "mutants"},
    "fuzz": {"fuzz": "fuzz-check", "planted": "fuzz-planted"},
    "models": {"spin": "spin", "chaos": "chaos-check", "ageing": "ageing-check"},
    "versions": {**BUILD, "old": "old-versions"},
    "arm64": {"arm64": "arm64", "image": "image-platforms"},
    "platforms": {"libraries": "other-libraries", "packages": "packages-platforms"},
    "dist": {"dist": "dist-check"},
    "machines": {"by-hand": "machines", "postgresql": "machines SERVER=postgresql", "units": "machines-units"},
    "machines-setup": {setup: "machines SETUP=" + setup for setup in ("1", "pair", "host", "readme")},
    "machines-runbooks": {"runbooks": "machines-operations ONCE=1 TESTS=runbooks"},
    **{name: {"operations": "machines-operations ONCE=1 'TESTS=not galera and (%s)'" % " or ".join(files)} for name, files in MACHINES.items()},
    "machines-operations": {"operations": "machines-operations ONCE=1 'TESTS=not (runbooks or galera or test_networks or test_upgrade.py"
                                          " or test_ansible.py or %s)'" % " or ".join(sum(MACHINES.values(), ()))},
    "machines-ansible": {"ansible": "machines-operations ONCE=1 TESTS=test_ansible.py"},
    "machines-galera": {"galera": "machines-operations ONCE=1 'TESTS=galera and not test_networks and not test_ansible.py'"},
    "machines-networks": {"networks": "machines-operations ONCE=1 TESTS=test_networks"},
    "machines-upgrades": {**{release: "machines FROM=" + release for release in RELEASES}, "units": "machines-units FROM=" + RELEASES[-1]},
    "machines-upgrade-guide": {"guide": "machines-operations ONCE=1 TESTS=test_upgrade.py"},
}


# Targets that COVERAGE=1 leaves as they are: they judge what is shipped, break the code on purpose, or have a build of their own.
NOT_COVERED = ("check-lint packages-check packages-upgrades packages-platforms client-libraries arm64 image-platforms other-libraries "
               "dist-check sim soak mutants fuzz-check fuzz-planted spin coverage-check").split()


def is_covered(name, arguments):
    return name != "memory" and arguments.split()[0] not in NOT_COVERED


def on_series(kind, series):
    """The slices that are run again on another series of that server: SERVER-SERIES-WHAT -> part -> the arguments of make."""
    again = {"server": on_hosts("--server=" + kind, "db", "rebuild"),
             **{"scenarios-" + form: on_hosts("--slice=%s-%s" % (kind, form), "cluster") for form in "23"},
             "backups": {"s3": "seaweedfs", **on_hosts("--slice=backup-" + kind, "cluster")}}
    if kind == "postgresql":
        again["server"].update(on_hosts("--slice=postgresql-%s-server" % series, "cluster"))
    if kind == "mariadb":
        again["backups"]["release"] = "last-release"
        again.update({name: on_hosts("--slice=" + name, "cluster") for name in ("galera", *tiers.GALERA_SLICES)})
    chosen = " SERIES=%s-%s" % (kind, series)
    slices = {what: {**BUILD, **{part: call + chosen for part, call in {"fetch": "servers", **parts}.items()}} for what, parts in again.items()}
    if kind == "mysql":
        slices["setup"] = {"host": "machines SETUP=host TESTS=mysql" + chosen,
                           "cluster": "machines-operations ONCE=1 'TESTS=test_runbooks and mysql'" + chosen}
    if kind == "mariadb":  # a host of Debian 13 has it
        slices["setup"] = {"readme": "machines SETUP=readme DEBIAN=13", "galera": "machines-operations ONCE=1 TESTS=test_galera_hosts DEBIAN=13"}
    return {"%s-%s-%s" % (kind, series, what): parts for what, parts in slices.items()}


SLICES.update({name: parts for kind, (_usual, *others) in tiers.SERIES.items() for series in others
               for name, parts in on_series(kind, series).items()})


def check_parts(suites, mutants, sources=None):
    """sources: the C files for cppcheck; None: all."""
    pick = "--suites=" + ",".join(["core", *suites])
    lint = "check-lint" + ("" if sources is None else " " + shlex.quote("C_SOURCES=" + " ".join(sources)))
    installed = [name for name in ("kube", "systemd") if name in suites]
    parts = {  # each with whether it is wanted
        "build": ("%s check-build-last-release check-build-seeds" % ("check-build" if suites else "check-build-core"), True),
        "self": ("check-self", True),
        "packages": ("packages-check", "packaging" in suites),
        "seeds": ("soak FIRST=1 SEEDS=%d" % (1440 if "sim" in suites else 280), True),
        "lint": (lint, True),  # after the seeds, which have a time limit: the later tests leave the background less time
        "unit": ("VARIANT=san unit-quick", True),
        "unit-slow": ("VARIANT=san unit-slow RUN_S=2700 SIM_FEW=40", "sim" in suites),
        **{part: (arguments, part != "tests/vip-release" or "vipd" in suites)
           for part, arguments in on_hosts(pick, "vip-release", "vip", "db", "rebuild", "cluster").items()},
        "mutants": ("mutants " + shlex.quote("MUTANTS=" + " ".join(mutants)), mutants),
        "+".join(installed): ("check-side-by-side " + shlex.quote("TARGETS=" + " ".join(name + "-quick" for name in installed)), installed),
    }
    return {part: arguments for part, (arguments, wanted) in parts.items() if wanted}


# ---- what has changed ----


def git(root, *arguments):
    """Its output; None if it fails, or if there is no git or no repository of this tree's own."""
    if not (root / ".git").exists():
        return None
    try:
        done = subprocess.run(["git", "--no-optional-locks", *arguments], cwd=root, env={**os.environ, **ANY_OWNER}, capture_output=True)
    except FileNotFoundError:
        return None
    return os.fsdecode(done.stdout).rstrip("\n") if done.returncode == 0 else None


def uncommitted(root):
    listed = git(root, "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all")
    return None if listed is None else [entry[3:] for entry in listed.split("\0") if entry]


def changes(root, base):
    """(the paths that differ from the merge base, or None if that is not known; a sentence about it)"""
    names = [base] if base else MAIN
    for name in names:
        commit = git(root, "merge-base", "--", name, "HEAD")
        committed = git(root, "diff", "--name-only", "-z", "--no-renames", commit, "HEAD", "--") if commit else None
        others = uncommitted(root)
        if committed is not None and others is not None:
            paths = sorted({*filter(None, committed.split("\0")), *others})
            return paths, "files changed since %s, the merge base with %s: %d" % (commit[:8], name, len(paths))
    return None, "git finds no merge base with " + " or ".join(names)


def mutants_of(root, paths):
    """Those that have changed, or whose file has."""
    return [mutant.stem for mutant in sorted(root.glob("tests/mutants/*.mutant"))
            if {str(mutant.relative_to(root)), *re.findall(r"(?m)^file: *(\S+)", mutant.read_text())}.intersection(paths)]


def mutants_in_turn(root, turn):
    return [mutant.stem for mutant in sorted(root.glob("tests/mutants/*.mutant"))][turn % TURNS::TURNS]


def choose(root, base, named, turn=0):
    """(suite -> why, mutants, a sentence about the choice)"""
    if named:
        unknown = set(named) - {"all", "core", *tiers.SUITES}
        if unknown:
            sys.exit("check: there is no suite %s; SUITES takes all, core, or some of: %s" % (" ".join(sorted(unknown)), tiers.ALL))
        suites = {suite: "named" for suite in tiers.SUITES if suite in named or "all" in named}
        return suites, mutants_in_turn(root, turn) if "all" in named else [], "SUITES=" + " ".join(named)
    paths, sentence = changes(root, base)
    if paths is None:
        return dict.fromkeys(tiers.SUITES, "no base"), mutants_in_turn(root, turn), sentence
    why = {suite: some[0] + (" and %d more" % (len(some) - 1) if some[1:] else "") for suite, some in tiers.select(paths).items()}
    return why, mutants_of(root, paths), sentence


def sources_to_lint(root, base, named):
    """The changed C files; None, for all, if a header or what configures cppcheck has changed, or if changes are not asked about."""
    paths = None if named else changes(root, base)[0]
    if paths is None or any(path.endswith(".h") or path in ("packaging/cppcheck.txt", "packaging/lint.mk") for path in paths):
        return None
    return [path for path in paths if path.endswith(".c") and (root / path).exists()]


def turn_of(root):
    return int(git(root, "rev-parse", "HEAD") or "0", 16) % TURNS


def state_of(root):
    """Names what is tested: the commit, uncommitted changes, and whether tests are skipped for lack of root. None without git."""
    commit, paths = git(root, "rev-parse", "HEAD"), uncommitted(root)
    if commit is None or paths is None:
        return None
    digest = hashlib.sha256()
    for path in paths:
        digest.update(os.fsencode(path) + b"\0" + ((root / path).read_bytes() if (root / path).is_file() else b"\0"))
    return commit[:12] + ("+" + digest.hexdigest()[:8] if paths else "") + (" without root" if os.geteuid() else "")


# ---- running ----


def start_make(arguments, environment, prefix=(), **options):
    """Of the calling make it gets the variables, but no options: with -j or -i, results would mean something else."""
    variables = re.search(r"(?:^| )(-- .*)", os.environ.get("MAKEFLAGS", ""))
    inherited = {name: value for name, value in os.environ.items() if name not in ("MHA_CASES", "MHA_TURN", "MFLAGS")}
    environment = {**inherited, **ANY_OWNER, "MAKEFLAGS": variables[1] if variables else "", **environment}
    return subprocess.Popen([*prefix, "make", "--no-print-directory", *shlex.split(arguments)], cwd=tiers.ROOT, env=environment, **options)


def make(arguments, environment, prefix=()):
    """Whether it succeeds."""
    with start_make(arguments, environment, prefix) as process:
        return process.wait() == 0


class Background(threading.Thread):
    """Calls run_part(part, make) for one part after the other, with a make that has the lowest priority and prints when it ends."""

    def __init__(self, parts, run_part):
        super().__init__(daemon=True)
        self.parts, self.run_part, self.process = parts, run_part, None

    def run(self):
        while self.parts:
            self.run_part(self.parts.pop(0), self.make)

    def make(self, arguments, environment):
        self.process = start_make(arguments, environment, LOWEST_PRIORITY, start_new_session=True, stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        print("\n" + self.process.communicate()[0], end="", flush=True)
        return self.process.returncode == 0

    def cancel(self):
        """Ctrl-C does not reach another session."""
        self.parts.clear()
        if self.process and self.process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGTERM)


def recorded(name):
    """Part -> {state, passed, seconds} of its last run."""
    path = RESULTS / name / "parts.json"
    return json.loads(path.read_text()) if path.exists() else {}


def tests_file(name, part):
    return RESULTS / name / (part.replace("/", "-") + ".jsonl")


def run(name, parts, state, results, environment, background=(), covered=()):
    """Runs the parts that `results` does not show as passed in this state. Returns the results, which are also on disk after each part.
    covered: the parts that are to collect coverage."""
    storing = threading.Lock()

    def store(**more):
        with storing:
            results.update(more)
            (RESULTS / name / "parts.new").write_text(json.dumps(results, indent=1))
            (RESULTS / name / "parts.new").replace(RESULTS / name / "parts.json")

    def run_part(part, make=make):
        make = functools.partial(make, prefix=COVERED) if part in covered else make
        print("== %s: %s (make %s)" % (name, part, parts[part]), flush=True)
        tests_file(name, part).unlink(missing_ok=True)
        began = time.monotonic()
        passed = make(parts[part], {**environment, "MHA_RESULTS": str(tests_file(name, part))})
        store(**{part: {"state": state, "passed": passed, "seconds": round(time.monotonic() - began), "covered": part in covered}})
        print("== %s: %s %s in %s" % (name, part, "passed" if passed else "FAILED", clock(results[part]["seconds"])), flush=True)
        return passed

    (RESULTS / name).mkdir(parents=True, exist_ok=True)
    results = {part: result for part, result in results.items()
               if part in parts and state and result["state"] == state and result["passed"] and (result.get("covered") or part not in covered)}
    if len(results) == len(parts):
        print("== %s: has passed on %s; skipped" % (name, state), flush=True)
        return results
    results.pop("build", None)  # another commit may have been built since
    store()
    if "build" in parts and not run_part("build"):
        return results
    left = [part for part in parts if part not in results]
    first = [part for part in left if part in FIRST and background]
    for stage in (first, [part for part in left if part not in first]):
        beside = Background([part for part in stage if part in background], run_part)
        beside.start()
        try:
            for part in stage:
                if part not in background:
                    run_part(part)
            beside.join()
        finally:
            beside.cancel()
    return results


def clock(seconds):
    return "%d:%02d" % divmod(seconds, 60)


def tests_of(name, parts):
    """What reporting.py has recorded in the last run of these parts."""
    files = [tests_file(name, part) for part in parts]
    return [json.loads(line) for file in files if file.exists() for line in file.read_text().splitlines()]


def summary(name, parts, state, results, budget_s=SLICE_S, took_s=None):
    """Prints a line for each part; whether all have passed in this state. took_s: if parts ran side by side."""
    seconds, good = took_s or sum(result["seconds"] for result in results.values()), True
    print("%-22s %6s%s" % (name, clock(seconds), "  over its budget of " + clock(budget_s) if seconds > budget_s else ""))
    for part in parts:
        result = results.get(part)
        if result is None:
            word = "NOT RUN"
        else:
            word = ("passed" if result["passed"] else "FAILED") + ("" if result["state"] == state else ", but on %s" % result["state"])
        print("  %-20s %6s  %s" % (part, clock(result["seconds"]) if result else "", word))
        for test in tests_of(name, [part] if result and not result["passed"] else []):
            if test["outcome"] != "passed":
                print("      %s: %s" % (test["outcome"], test["id"]))
                print(textwrap.indent(textwrap.fill(test.get("why", ""), 140, max_lines=8), " " * 8))
        good &= word == "passed"
    return good


def check(options):
    turn = options.turn or str(turn_of(tiers.ROOT))
    if not turn.isdigit():
        sys.exit("check: TURN=%s is not a number" % turn)
    suites, mutants, sentence = choose(tiers.ROOT, options.base, options.suites.split(), int(turn))
    if os.geteuid():
        suites = {suite: why for suite, why in suites.items() if suite not in tiers.NEED_ROOT}
        sentence += "; the suites %s need root" % " and ".join(tiers.NEED_ROOT)
    parts = check_parts(suites, mutants, sources_to_lint(tiers.ROOT, options.base, options.suites))
    state, began = state_of(tiers.ROOT), time.monotonic()
    header = ["check: " + sentence, "  %-12s always" % "core", *("  %-12s %s" % (s, "changed" if s == why else why) for s, why in suites.items()),
              "check: not selected: %s" % (" ".join(s for s in tiers.SUITES if s not in suites) or "nothing"),
              "check: TURN=%s chooses the server for tests that take turns; TURN=%d runs the other half" % (turn, int(turn) ^ 1)]
    print("\n".join(header), flush=True)
    if options.command == "plan":
        print("\n".join("  make " + arguments for arguments in parts.values()))
        return True
    results = run("check", parts, state, {}, {"MHA_TURN": turn, "MHA_IN_MEMORY": "1"}, BACKGROUND)
    print("\n".join(["", *header]))
    budget_s = EVERY_SUITE_S if set(tiers.SUITES) - set(tiers.NEED_ROOT) <= set(suites) else CHECK_S
    return summary("check", parts, state, results, budget_s, round(time.monotonic() - began))


def full(options):
    names, state = options.slices.split() or list(SLICES), state_of(tiers.ROOT)
    if not set(names) <= set(SLICES):
        sys.exit("check-full: there is no slice %s; SLICE takes some of: %s" % (" ".join(sorted(set(names) - set(SLICES))), " ".join(SLICES)))
    wanted = options.coverage not in ("", "0")
    covered = {name: [part for part, call in SLICES[name].items() if wanted and is_covered(name, call)] for name in names}
    results = {name: run(name, SLICES[name], state, recorded(name), {}, covered=covered[name]) for name in names}
    return all([summary(name, SLICES[name], state, results[name]) for name in names]) if options.slices else report(options)


def report(_options):
    sys.path.append(str(tiers.ROOT / "tests/cluster"))
    import scenario  # needs pytest, which `make check-plan` does not

    state, table = state_of(tiers.ROOT), scenario.Table()
    for name in tiers.CASES:
        for test in tests_of(name, recorded(name)):
            if test["scenario"]:
                table.add(test["scenario"], test["outcome"] == "passed")
    print("\n".join(table.lines()) + "\n")
    passed = [name for name in SLICES if summary(name, SLICES[name], state, recorded(name))]
    complete = table.complete(scenario.NUMBERS)
    print("check-full: %d of %d slices have passed on %s; %s" % (
        len(passed), len(SLICES), state or "this tree", "every scenario has passed" if complete else "some scenarios have failed or have not run"))
    return len(passed) == len(SLICES) and complete


def main():
    commands = {"check": check, "plan": check, "full": full, "report": report}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=commands)
    for option in ("base", "suites", "turn", "slices", "coverage"):
        parser.add_argument("--" + option, default="")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # the background ends with it
    return 0 if commands[options.command](options) else 1


if __name__ == "__main__":
    sys.exit(main())
