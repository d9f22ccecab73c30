"""-T of every sample is what tests/golden/settings has: the keys, their order and their defaults. MHA_UPDATE_GOLDEN=1 records them again."""

import os
import pathlib

import pytest
from effective_settings import NAMES, SAMPLES, sample, show

BUILD = os.environ.get("MHA_BUILD", "build/san")
GOLDEN = pathlib.Path(__file__).parent / "golden/settings"


def test_no_sample_is_left_out():
    ours = {path.stem for path in SAMPLES.glob("*.conf") if path.read_text().startswith("# /etc/mha4rdb/")}
    assert ours == set(NAMES)


@pytest.mark.parametrize("name", NAMES)
def test_a_sample_shows_what_it_always_has(name):
    done = show(BUILD, name, sample(name))
    assert done.returncode == 0, done.stderr
    if os.environ.get("MHA_UPDATE_GOLDEN"):
        (GOLDEN / f"{name}.txt").write_text(done.stdout)
    assert done.stdout == (GOLDEN / f"{name}.txt").read_text()


@pytest.mark.parametrize("allow", ['"192.0.2.0/24"', '["192.0.2.0/24", "2001:db8::/32"]'])
def test_the_networks_that_may_reach_the_queue_are_shown(allow):
    shown = show(BUILD, "jobs", "beanstalk = { allow = %s; };" % allow).stdout
    assert '"192.0.2.0/24"' in shown
    assert show(BUILD, "jobs", shown).returncode == 0


@pytest.mark.parametrize("name, cause", [("arbiter", "an arbiter cannot be distant"), ("agent-galera", "no site can be distant"),
                                         ("agent-none", "no site can be distant")])
def test_what_cannot_be_distant(name, cause):
    done = show(BUILD, name, sample(name).replace("node = ", 'site = "west"; distant = true; node = ', 1))
    assert done.returncode == 2 and cause in done.stderr, done.stderr
