"""The tiers lose no test, their tables fit the tree, and the selection errs towards more."""

import argparse
import collections
import functools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time

import pytest

import repeats
import run_tiers
import tiers
from tiers import ROOT

EVERY_SUITE = set(tiers.SUITES)


def run_pytest(*arguments, cwd=ROOT, **environment):
    inherited = {name: value for name, value in os.environ.items() if name not in ("MHA_TURN", "MHA_CASES")}
    return subprocess.run([sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-p", "reporting", "-p", "tiers", "-q", *arguments],
                          cwd=cwd, env={**inherited, "PYTHONPATH": str(ROOT / "tests"), **environment}, capture_output=True, text=True)


@functools.cache
def collected(*arguments, **environment):
    done = run_pytest("--collect-only", "--assert=plain", *arguments, **environment)
    assert done.returncode == 0, done.stdout + done.stderr
    return {line for line in done.stdout.splitlines() if line.startswith("tests/") and "::" in line}


def every_test():
    return {test for folder in tiers.FOLDERS for test in collected(folder)}


# ---- the tables against the tree ----


def tracked():
    listed = run_tiers.git(ROOT, "ls-files")
    found = (str(path.relative_to(ROOT)) for top in ROOT.iterdir() if top.name not in ("build", ".git") for path in (top, *top.rglob("*")))
    return listed.splitlines() if listed else [path for path in found if (ROOT / path).is_file()]


def test_every_path_has_a_row_and_every_row_a_path():
    assert not [path for path in tracked() if tiers.row_of(path) is None], "add them to PATHS in tests/tiers.py"
    assert not set(tiers.PATHS) - set(map(tiers.row_of, tracked())), "no path comes to these rows"
    assert set(" ".join(tiers.PATHS.values()).split()) == EVERY_SUITE


def test_every_test_is_in_a_slice_that_runs_its_folder():
    for test in every_test():
        name, folder = tiers.slice_of(test), test.split("/")[1]
        pick = "--slice=" + name + " JOBS=1" * name.startswith(("quiet", "sites-"))
        if name == "postgresql-18-server":
            assert tiers.server_of(test) == "postgresql"
            pick = (pick if folder == "cluster" else "--server=postgresql") + " SERIES=postgresql-18"
        assert "on-hosts-%s PICK=%s" % (folder, pick) in run_tiers.SLICES[name].values(), test


def test_every_file_of_tests_is_collected():
    whole = ("chaos", "kube", "machines")  # check-self, kube and machines-operations run these folders
    files = {str(path.relative_to(ROOT)) for path in ROOT.glob("tests/*/**/test_*.py") if path.parent.name not in whole}
    assert files - {test.partition("::")[0] for test in every_test()} == {"tests/db/test_old_versions.py"}  # old-versions has that one


def test_the_tables_name_tests_that_exist():
    tests = every_test()
    functions = {tiers.split(test)[0] for test in tests}
    assert not {*tiers.CORE, *tiers.NEEDS_OTHER_VERSION} - functions
    assert not {"%s[%s]" % (function, case) for function, cases in tiers.CORE.items() for case in cases} - tests
    beginnings = sum(tiers.SUITES.values(), tiers.QUIET)
    assert not [beginning for beginning in beginnings if not any(tiers.begins(function, [beginning]) for function in functions)]


def test_only_scenarios_can_be_in_no_suite():
    assert not [test for test in every_test() if not test.startswith(tiers.SCENARIOS) and not tiers.suites_of(test) & EVERY_SUITE]


def test_the_core_is_not_marked_as_too_long_and_takes_no_turns():
    core = {test for folder in tiers.FOLDERS for test in collected(folder, "--suites=core", MHA_TURN="1")}
    assert {tiers.split(test)[0] for test in core} == set(tiers.CORE)
    assert {"%s[%s]" % (function, case) for function, cases in tiers.CORE.items() for case in cases} <= core


def test_two_turns_run_every_case():
    first, second = (collected("tests/rebuild", MHA_TURN=turn) for turn in "01")
    assert first | second == collected("tests/rebuild") and first - second and len(first) == len(second)


def test_a_slice_is_what_pytest_keeps():
    assert collected("tests/rebuild", "--slice=rebuild") == collected("tests/rebuild") - set(tiers.NEEDS_OTHER_VERSION)


def test_the_rules_for_repeats_name_tests_that_exist():
    for table in (*repeats.RULES.values(), repeats.USUAL_SERIES_ONLY):
        for file, names in table.items():
            text = (ROOT / "tests" / file).read_text()
            assert not [name for name in names.split() if not re.search(r"(?m)^(def )?test_" + name, text)], file


def test_no_function_is_left_out_as_a_repeat_nor_a_case_that_is_quick_or_guards_data():
    left_out = collected("tests/cluster") - collected("tests/cluster", "-prepeats")
    assert {tiers.split(test)[0] for test in left_out} <= {tiers.split(test)[0] for test in collected("tests/cluster", "-prepeats")}
    assert left_out and not left_out & collected("tests/cluster", "--suites=" + ",".join(EVERY_SUITE))
    named = re.findall(r"[\w/]+\.py::\w+", (ROOT / "tests/deleting.txt").read_text() + (ROOT / "SECURITY.md").read_text())
    assert not [test for test in named if repeats.rule_of("tests/" + test)]


@pytest.mark.parametrize("function, other_series, servers, forms", [
    ("test_deaths.py::test_13_replica_dies", False, 3, 2), ("test_database.py::test_11_x", False, 3, 2), ("test_network.py::test_26_x", False, 0, 2),
    ("test_deaths.py::test_13_replica_dies", True, 3, 0), ("test_network.py::test_26_x", True, 0, 0)])
def test_what_is_left_of_a_scenario(function, other_series, servers, forms):
    tests = {"%s%s[%s]" % (tiers.SCENARIOS, function, case): case == "mysql-3" for case in tiers.CASES}
    kept = [tiers.split(test)[1] for test in tests.keys() - repeats.repeated(tests, other_series)]
    assert len(kept) == (max(servers, forms) if other_series or repeats.rule_of(tiers.SCENARIOS + function) else 6)
    assert len({case[:-2] for case in kept}) >= servers and len({case[-1] for case in kept}) >= forms
    assert other_series or "mysql-3" in kept


def test_cases_leave_the_others_out_and_skip_nothing():
    """A scenario without a case would be skipped, and its report could not be sent from one process to another."""
    files = (tiers.SCENARIOS + "test_postgresql_start.py", "tests/cluster/test_scenario_table.py")
    done = run_pytest("-n", "1", *files, MHA_CASES="mysql-2")
    assert done.returncode == 0 and "skipped" not in done.stdout, done.stdout


def test_make_has_every_target():
    calls = [*run_tiers.check_parts(tiers.SUITES, ["07"]).values(), *(call for parts in run_tiers.SLICES.values() for call in parts.values())]
    rules = subprocess.run(["make", "-pq", "FORCE"], cwd=ROOT, env={**os.environ, "MAKEFLAGS": ""}, capture_output=True, text=True).stdout
    assert not {word for call in calls for word in shlex.split(call) if "=" not in word and "\n%s:" % word not in rules}


# ---- what a change selects ----


@pytest.mark.parametrize("path, suites", [
    ("db/postgres/rule.c", {"postgres", "rebuild", "backup"}), ("db/mysql/session.c", {"mysql", "galera", "rebuild", "backup"}),
    ("db/kind.c", {"mysql", "postgres"}), ("dbworker/worker.c", {"mysql", "postgres", "galera"}), ("dbworker/mysql/main.c", {"mysql", "galera"}),
    ("packaging/libexec/mariadb-receive", {"packaging", "mysql", "postgres", "rebuild", "backup", "galera"}),
    ("agent/cluster/restore.c", {"sim", "agent", "backup"}), ("gate/page/page.js", {"gate"}), ("README.md", set()),
    ("kube/operator/next.c", {"kube"}), ("chart/values.yaml", {"kube"}), ("client/setup/plan.c", {"client", "systemd"}),
    ("packaging/systemd/generator", {"packaging", "systemd"}),
    ("unknown/part.c", EVERY_SUITE), ("common/new/part.c", EVERY_SUITE), ("tests/cluster/bed/host.py", EVERY_SUITE),
    ("tests/cluster/scenarios/test_deaths.py", {"tests/cluster/scenarios/test_deaths.py"})])
def test_a_path_selects(path, suites):
    assert set(tiers.select([path])) == suites


@pytest.mark.parametrize("test, suite, wanted", [
    ("tests/db/test_rule.py::test_x[mysql]", "mysql", True), ("tests/db/test_rule.py::test_x[mysql]", "postgres", False),
    ("tests/db/test_opengauss.py::test_x", "postgres", True), ("tests/db/test_opengauss.py::test_x", "mysql", False),
    ("tests/db/test_scripts.py::test_x", "postgres", True), ("tests/cluster/test_new.py::test_x", "agent", True),
    (tiers.SCENARIOS + "test_new.py::test_x[mysql-2]", tiers.SCENARIOS + "test_new.py", True)])
def test_a_suite_has_quick_tests_only(test, suite, wanted):
    assert tiers.in_check(test, True, [suite]) == wanted
    assert not tiers.in_check(test, False, [suite]) and not tiers.in_check(test, True, [])


def git(root, *arguments):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false", *arguments], cwd=root,
                   check=True, capture_output=True)


def write(root, path, text="text\n", commit=True):
    (root / path).parent.mkdir(parents=True, exist_ok=True)
    (root / path).write_text(text)
    if commit:
        git(root, "add", path)
        git(root, "commit", "-m", path)


@pytest.fixture
def origin(tmp_path):
    git(tmp_path, "init", "-b", "main", "origin")
    write(tmp_path / "origin", "tests/mutants/07-vote.mutant", "rule: one\nfile: common/raft/vote.c\n")
    write(tmp_path / "origin", "gate/main.c")
    return tmp_path / "origin"


@pytest.fixture
def clone(origin):
    git(origin.parent, "clone", "origin", "clone")
    return origin.parent / "clone"


def chosen(root, base=""):
    return set(run_tiers.choose(root, base, [])[0])


def test_a_clean_clone_runs_the_core(origin, clone):
    assert chosen(clone) == chosen(origin) == set()
    assert chosen(clone, "HEAD~") == {"gate"}


def test_commits_and_uncommitted_changes_count(origin, clone):
    write(origin, "arbiter/main.c")
    git(clone, "fetch")  # what others have done since is not ours
    write(clone, "vipd/main.c")
    write(clone, "hooks/a new file.c", commit=False)
    assert chosen(clone) == {"vipd", "hooks"}
    git(clone, "mv", "gate/main.c", "vipd/moved.c")
    assert chosen(clone) == {"vipd", "hooks", "gate"}
    git(clone, "commit", "-m", "moved")
    assert chosen(clone) == {"vipd", "hooks", "gate"}


def test_a_changed_file_runs_its_mutants(clone):
    assert run_tiers.choose(clone, "", [])[1] == []
    write(clone, "common/raft/vote.c")
    assert run_tiers.choose(clone, "", [])[1] == ["07-vote"]


def test_cppcheck_reads_what_has_changed(clone):
    assert run_tiers.sources_to_lint(clone, "", "") == []
    write(clone, "vipd/main.c")
    git(clone, "rm", "gate/main.c")
    assert run_tiers.sources_to_lint(clone, "", "") == ["vipd/main.c"]
    assert run_tiers.sources_to_lint(clone, "", "all") is None and run_tiers.sources_to_lint(clone, "no-such-commit", "") is None
    write(clone, "vipd/lease.h")
    assert run_tiers.sources_to_lint(clone, "", "") is None


def test_all_suites_try_kubernetes_and_systemd():
    assert "TARGETS=kube-quick systemd-quick" in run_tiers.check_parts(run_tiers.choose(ROOT, "", ["all"])[0], [])["kube+systemd"]
    assert not [call for call in run_tiers.check_parts({}, []).values() if "side-by-side" in call]


def test_the_turns_of_all_suites_run_each_mutant_once():
    turns = [run_tiers.choose(ROOT, "", ["all"], turn)[1] for turn in range(run_tiers.TURNS)]
    assert all(turns) and sorted(sum(turns, [])) == sorted(path.stem for path in ROOT.glob("tests/mutants/*.mutant"))
    assert run_tiers.choose(ROOT, "", ["all"], run_tiers.TURNS + 1)[1] == turns[1] and run_tiers.choose(ROOT, "", ["sim"])[1] == []


def test_the_limits_name_the_series_that_the_slices_run():
    lines = (ROOT / "docs/limits.md").read_text().splitlines()
    first = next(number for number, line in enumerate(lines) if line.startswith("| tested series |"))
    (_, *columns), _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines[first:lines.index("", first)])
    said = {name.lower().replace(" ", "-"): {column for column, cell in zip(columns, cells) if cell == "yes"} for name, *cells in rows}

    run = collections.defaultdict(set)
    for kind, (usual, *others) in tiers.SERIES.items():
        slices = {"scenarios": (kind + "-2", "scenarios-2"), "settings and rebuilds": ("db", "server"), "`setup`": ("machines-runbooks", "setup"),
                  "backups": ("backup-" + kind, "backups"), **({"Galera": ("galera", "galera")} if kind == "mariadb" else {})}
        for column, (name, again) in slices.items():
            for series in [usual] * (name in run_tiers.SLICES) + [s for s in others if "%s-%s-%s" % (kind, s, again) in run_tiers.SLICES]:
                run["%s-%s" % (kind, series)].add(column)
    images = re.findall(r'"localhost/(\w+:[\d.]+)"', (ROOT / "tests/kube/kubebed/images.py").read_text())
    for image in images:
        run[image.replace("postgres:", "postgresql-").replace(":", "-")].add("Kubernetes")
    assert said == run
    assert sorted(re.findall(r'\.image = "(.*?)"', (ROOT / "db/profile.c").read_text())) == sorted(images), "a default image is not tested"


def test_a_slice_runs_each_debian_that_the_readme_offers():
    assert "machines SETUP=readme DEBIAN=13" in [call for parts in run_tiers.SLICES.values() for call in parts.values()]


def test_without_a_base_every_suite_runs(origin, clone, monkeypatch):
    assert chosen(clone, "no-such-commit") == chosen(clone, "0" * 40) == EVERY_SUITE
    git(origin.parent, "clone", "--depth=1", origin.as_uri(), "shallow")
    assert chosen(origin.parent / "shallow", "HEAD~") == EVERY_SUITE
    assert chosen(clone / "gate") == EVERY_SUITE, "a tree that was unpacked inside another repository"
    git(origin, "branch", "-m", "trunk")
    assert chosen(origin) == EVERY_SUITE
    monkeypatch.setenv("PATH", "/nonexistent")
    assert chosen(clone) == EVERY_SUITE and run_tiers.state_of(clone) is None and run_tiers.turn_of(clone) == 0


def test_a_checkout_of_another_user(clone, monkeypatch):
    write(clone, "vipd/main.c")
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    assert chosen(clone) == {"vipd"}


def test_a_misspelt_suite_is_refused(clone):
    assert set(run_tiers.choose(clone, "", ["all"])[0]) == EVERY_SUITE
    with pytest.raises(SystemExit, match="no suite gates"):
        run_tiers.choose(clone, "", ["gates"])


def test_the_state_changes_with_every_edit(clone):
    states = [run_tiers.state_of(clone)]
    for text, commit in (("one", False), ("two", False), ("two", True)):
        write(clone, "gate/main.c", text, commit)
        states.append(run_tiers.state_of(clone))
    assert len(set(states)) == 4 and states[-1] == run_tiers.state_of(clone)


@pytest.mark.parametrize("arguments, expected", [((), "check SUITES=all"), (("",), "check SUITES=all"), (("v1",), "check BASE=v1")])
def test_continuous_integration_never_guesses_a_base(tmp_path, arguments, expected):
    for name, text in (("make", 'echo "$@"'), ("id", "echo 0")):
        (tmp_path / name).write_text("#!/bin/sh\n%s\n" % text)
        (tmp_path / name).chmod(0o755)
    done = subprocess.run([shutil.which("sh"), ROOT / ".ci/run", *arguments], env={"PATH": "%s:/usr/bin:/bin" % tmp_path}, capture_output=True)
    assert done.stdout.decode().strip() == expected


# ---- running and resuming ----


@pytest.fixture
def one_slice(clone, monkeypatch):
    """A function that runs a slice of three parts, of which those named fail; it returns the verdict, and the parts that ran."""
    write(clone, ".gitignore", "build\n")
    write(clone, "Makefile", "compile one two:\n\t@echo $@ >>build/ran; test $@ != '$(FAILS)'\n")
    monkeypatch.setattr(tiers, "ROOT", clone)
    monkeypatch.setattr(run_tiers, "RESULTS", clone / "build/check")
    monkeypatch.setattr(run_tiers, "SLICES", {"db": {"build": "compile", "one": "one", "two": "two"}})

    def run(fails="", coverage=""):
        write(clone, "build/ran", "", commit=False)
        monkeypatch.setenv("MAKEFLAGS", "i -- FAILS=" + fails)
        return run_tiers.full(argparse.Namespace(slices="db", coverage=coverage)), (clone / "build/ran").read_text().split()
    return run


def test_a_slice_goes_on_where_it_failed(one_slice, clone):
    assert one_slice("compile") == (False, ["compile"])
    assert one_slice("one") == (False, ["compile", "one", "two"])
    assert one_slice() == (True, ["compile", "one"])
    assert one_slice() == (True, [])
    write(clone, "gate/main.c", "changed")
    assert not run_tiers.summary("db", run_tiers.SLICES["db"], run_tiers.state_of(clone), run_tiers.recorded("db"))
    assert one_slice() == (True, ["compile", "one", "two"])


def test_a_pass_without_coverage_does_not_count_for_a_run_with_it(one_slice, monkeypatch):
    monkeypatch.setattr(run_tiers, "COVERED", ["sh", "-c", 'echo covered >>build/ran; exec "$@"', "sh"])
    monkeypatch.setattr(run_tiers, "NOT_COVERED", ["two"])
    assert one_slice() == (True, ["compile", "one", "two"])
    assert one_slice(coverage="1") == (True, ["covered", "compile", "covered", "one"])
    assert one_slice(coverage="1") == one_slice() == (True, [])


def test_the_background_runs_beside_the_others_at_the_lowest_priority(one_slice, clone):
    """Neither of `lint` and `hosts` can end without the other: they meet at a named pipe."""
    write(clone, "Makefile", """compile:\n\tmkfifo build/pipe
lint:\n\techo >build/pipe; chrt -p $$$$ >build/priority; false
packages:\n\ttouch build/packages
hosts:\n\ttimeout 30 cat build/pipe && test -e build/packages
""")
    results = run_tiers.run("check", {"build": "compile", **{part: part for part in ("lint", "packages", "hosts")}}, "state", {}, {},
                            run_tiers.BACKGROUND)
    assert {part for part, result in results.items() if result["passed"]} == {"build", "packages", "hosts"}
    assert results == run_tiers.recorded("check") and "lint" in results
    assert "SCHED_IDLE" in (clone / "build/priority").read_text()


@pytest.mark.parametrize("suites, marked", [("core", True), ("all", False)])
def test_a_check_over_its_budget_is_marked(monkeypatch, capsys, suites, marked):
    def run(*_):
        later = time.monotonic() + 16 * 60
        monkeypatch.setattr(time, "monotonic", lambda: later)
        return {}
    monkeypatch.setattr(run_tiers, "run", run)
    run_tiers.check(argparse.Namespace(command="check", base="", suites=suites, turn="0"))
    assert ("over its budget of 15:00" in capsys.readouterr().out) == marked


def test_without_git_nothing_is_skipped(one_slice, clone):
    shutil.rmtree(clone / ".git")
    assert one_slice() == one_slice() == (True, ["compile", "one", "two"])


def test_each_result_is_recorded_once(tmp_path):
    (tmp_path / "test_some.py").write_text("""import pytest
@pytest.fixture
def ends_badly():
    yield
    assert False
def test_good(record_property): record_property("scenario", {"number": "1"})
def test_bad(): assert False
def test_bad_end(ends_badly): pass
""")
    run_pytest("-n", "1", cwd=tmp_path, MHA_RESULTS=str(tmp_path / "results"))
    results = [json.loads(line) for line in (tmp_path / "results").read_text().splitlines()]
    assert [(result["outcome"], result["scenario"]) for result in results] == [("passed", {"number": "1"}), ("failed", None), ("failed", None)]
