"""Every mutant and every planted bug still fits its file. Only `make check-full` builds and runs them all."""

import runpy

import pytest

from tiers import ROOT


@pytest.fixture(autouse=True)
def in_the_top_folder(monkeypatch):
    monkeypatch.chdir(ROOT)


def test_every_mutant_fits():
    runner = runpy.run_path("tests/mutants/run.py")
    mutants, problems = runner["load"]("tests/mutants", [])
    for mutant in mutants:
        try:
            for file in mutant.edits:
                mutant.mutated(file)
        except (runner["Broken"], OSError) as problem:
            problems.append("%s: %s" % (mutant.path, problem))
    assert mutants and not problems, "\n".join(problems)


def test_every_planted_bug_fits():
    planted = runpy.run_path("tests/fuzz/planted.py")["PLANTED"]
    assert set(planted) == {path.stem.removeprefix("fuzz_") for path in ROOT.glob("tests/fuzz/fuzz_*.c")}
    assert not [target for target, (file, text, _) in planted.items() if not (ROOT / file).exists() or text not in (ROOT / file).read_text()]
