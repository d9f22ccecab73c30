"""`make coverage`: which lines and functions of the product the tests have run, by clang's source-based coverage.

    covered.py run COMMAND...       runs it on instrumented programs, and adds what they have run to build/coverage/collected.json
    covered.py report COMMAND...    prints all that is collected; the command builds the whole product

The command has a mount namespace in which build/coverage/build is the folder `build`. So the tests find instrumented programs, packages and
images at the usual paths, and nobody else ever does. There the file build/counters tells coverage.mk and the test beds where the counters are.
"""

import collections
import contextlib
import fcntl
import hashlib
import itertools
import json
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
PLACE = ROOT / "build/coverage"
BUILD, COLLECTED, LOCK = PLACE / "build", PLACE / "collected.json", PLACE / "lock"
# No counter waits for a disk there, and systemd's hardening leaves it writable.
COUNTERS = pathlib.Path("/dev/shm/mha4rdb-coverage-" + hashlib.sha256(bytes(ROOT)).hexdigest()[:8])
# What is fetched, the earlier releases, and results.
SHARED = ("bed", "check", "headers", "kube", "machines", "node", "releases", "servers", "tools")
ENTER = 'for shared in %s; do mount --bind build/$shared "$0"/$shared; done; mount --rbind "$0" build; exec "$@"' % " ".join(SHARED)
# acl(5), as the kernel takes it: owner, group and others may write a new file, whatever the umask of the first process.
WRITABLE_FOR_ALL = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", who, 6, -1) for who in (0x01, 0x04, 0x20))
NOT_PRODUCT = ("build/", "tests/", "../")


def run_instrumented(command):
    for name in SHARED:
        (ROOT / "build" / name).resolve().mkdir(parents=True, exist_ok=True)
        (BUILD / name).mkdir(parents=True, exist_ok=True)
    (BUILD / "counters").write_text(str(COUNTERS))
    COUNTERS.mkdir(exist_ok=True)
    if COUNTERS.lstat().st_uid != os.geteuid():
        sys.exit("coverage: %s belongs to another user; remove it" % COUNTERS)
    COUNTERS.chmod(0o777)
    os.setxattr(COUNTERS, "system.posix_acl_default", WRITABLE_FOR_ALL)
    with open(LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        return subprocess.run(["unshare", "--mount", "sh", "-ec", ENTER, BUILD, *command], cwd=ROOT, close_fds=False).returncode


def is_current(compiled):
    """Whether its sources are still those that it was compiled from."""
    rule = compiled.with_suffix(".d")
    if rule.exists():
        names = rule.read_text().replace("\\\n", "").splitlines()[0].split()[1:]
        sources = [ROOT / name for name in names if not name.startswith("build/")]
    else:
        sources = ROOT.glob("db/*/guard/*")
    return all(source.exists() and source.stat().st_mtime <= compiled.stat().st_mtime for source in sources)


def objects():
    """(those that are current, the others). Generated code has no rule; the guards have no objects."""
    rules = (rule for variant in ("san", "release") for rule in BUILD.glob(variant + "/**/*.d"))
    guards = (*BUILD.glob("*/mha4rdb_guard.so"), *BUILD.glob("guard/*/mha4rdb_guard.so"))
    found = {*filter(pathlib.Path.exists, (rule.with_suffix(".o") for rule in rules)), *guards}
    found = {each for each in found if b"__llvm_covfun" in each.read_bytes()}
    current = set(filter(is_current, found))
    return sorted(current), sorted(found - current)


def counted(compiled, raw):
    """The product's file -> ({line: whether it ran}, {function: whether it ran}), in those objects by those files of counters."""
    files = collections.defaultdict(lambda: ({}, {}))
    if not compiled:
        return files
    with tempfile.NamedTemporaryFile() as nothing, tempfile.NamedTemporaryFile() as profile:
        # A process may be killed while it makes a file, which must not cost the other files.
        subprocess.run(["llvm-profdata-22", "merge", "--failure-mode=all", "-o", profile.name, nothing.name, *raw], check=True)
        done = subprocess.run(["llvm-cov-22", "export", "--format=lcov", "--instr-profile", profile.name, "--ignore-filename-regex=^%s/(tests|build)/"
                               % ROOT, compiled[0], *("--object=%s" % each for each in compiled[1:])], capture_output=True, text=True)
    if done.returncode:
        sys.exit("coverage: llvm-cov: " + done.stderr)
    for row in done.stdout.splitlines():
        key, _, value = row.partition(":")
        if key == "SF":
            lines, functions = files[os.path.relpath(value, ROOT)]
        elif key == "DA":
            line, count = map(int, value.split(","))
            lines[line] = lines.get(line, False) or count > 0
        elif key == "FNDA":
            count, name = value.split(",")
            name = name.rpartition(":")[2]  # a static function has one for each file that includes it
            functions[name] = functions.get(name, False) or count != "0"
    return {name: found for name, found in files.items() if not name.startswith(NOT_PRODUCT)}


def checksum(name):
    return hashlib.sha256((ROOT / name).read_bytes()).hexdigest()[:16]


def collected():
    """File -> {functions: the names that have run, lines: {the file's checksum: the lines that have run}}"""
    return json.loads(COLLECTED.read_text()) if COLLECTED.exists() else {}


def collect():
    """Counters mean something only with the objects that they came from, so this is done before the next build. Of runs side by side the
    last one does it."""
    PLACE.mkdir(parents=True, exist_ok=True)
    with open(LOCK, "w") as lock, contextlib.suppress(BlockingIOError):
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if raw := sorted(COUNTERS.glob("*.profraw")):
            add_counters(raw)


def add_counters(raw):
    files = collected()
    for (compiled, current), variant in itertools.product(zip(objects(), (True, False)), ("san", "release", "guard")):
        # The variants compile some functions differently, and llvm-cov would look at the first form alone.
        for name, (lines, functions) in counted([each for each in compiled if each.is_relative_to(BUILD / variant)], raw).items():
            if any(functions.values()):
                kept = files.setdefault(name, {"functions": [], "lines": {}})
                kept["functions"] = sorted({*kept["functions"], *filter(functions.get, functions)})
                if current:
                    version = checksum(name)
                    kept["lines"][version] = sorted({*kept["lines"].get(version, ()), *filter(lines.get, lines)})
    COLLECTED.with_suffix(".new").write_text(json.dumps(files))
    COLLECTED.with_suffix(".new").replace(COLLECTED)
    for path in raw:
        path.unlink()


def run(command):
    collect()  # of a run that was interrupted
    status = run_instrumented(command)
    collect()
    return status


def report(build):
    collect()
    files = collected()
    if not files:
        sys.exit("coverage: nothing is collected yet; run: sudo make check-full COVERAGE=1\n"
                 "or, for the quick unit tests alone: sudo make coverage OF='VARIANT=san unit-quick'")
    if run_instrumented(build):
        return 1
    folders, unreached, changed = collections.defaultdict(collections.Counter), {}, 0
    for name, (lines, functions) in sorted(counted(objects()[0], []).items()):
        kept = files.get(name, {"functions": [], "lines": {}})
        unreached[name] = sorted(set(functions) - set(kept["functions"]))
        changed += name in files and set(kept["lines"]) != {checksum(name)}
        for folder in (os.path.dirname(name), "all"):
            folders[folder].update(lines=len(lines), run=len(lines.keys() & kept["lines"].get(checksum(name), ())),
                                   functions=len(functions), unreached=len(unreached[name]))
    print("Functions that no test has run:", *("  %s: %s" % (name, " ".join(names)) for name, names in unreached.items() if names), sep="\n")
    print("\n%-28s %7s %7s %7s %10s %8s" % ("folder", "lines", "run", "share", "functions", "not run"))
    for folder, n in sorted(folders.items(), key=lambda row: (row[0] == "all", row[0])):
        print("%-28s %7d %7d %6.1f%% %10d %8d" % (folder, n["lines"], n["run"], 100 * n["run"] / (n["lines"] or 1), n["functions"], n["unreached"]))
    if changed:
        print("\nFiles that have changed since a run: %d. Of such a run their functions count, but not their lines." % changed)
    return 0


if __name__ == "__main__":
    if os.geteuid():
        sys.exit("coverage: root is needed: use sudo")
    if not (shutil.which("clang-22") and shutil.which("llvm-cov-22")):
        sys.exit("coverage: clang-22 and llvm-cov-22 are needed; run: sudo make full-deps")
    sys.exit({"run": run, "report": report}[sys.argv[1]](sys.argv[2:]))
