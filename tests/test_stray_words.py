"""A word that a command cannot use is refused before anything is done: it may be the one that was to make the command harmless."""

import os
import subprocess

import pytest
from tiers import ROOT

BUILD = ROOT / os.environ.get("MHA_BUILD", "build/san")

REFUSED = {
    "mhactl -s none backup prune -- --check": "--check is not understood",
    "mhactl -s none backup release 1 -- 2": "2 is not understood",
    "mhactl -s none restore --to latest --over -- --into there": "--into is not understood",
    "mhactl -s none -o json backup prune --": "--output=json is not understood",
    "mhactl -s none -o json backup find --since 1h --table": "--table needs a value",
    "mhactl -s none reinit db1 --node db2": "both db1 and db2 are named",
    "mha4rdb-agent --verify-store one two": 'unexpected argument "two"',
    "mha4rdb-kube pod now": "pod takes no arguments",
    "mha4rdb-kube reporter now": "reporter takes no arguments",
    "mha4rdb-kube disconnect --check": "disconnect takes no arguments",
    "mha4rdb-kube application ensure now": "usage: mha4rdb-kube application",
    "kubectl-mha4rdb report shop shop-1": "report takes no arguments",
}


@pytest.mark.parametrize("typed", REFUSED)
def test_a_stray_word_is_refused(typed, tmp_path):
    (tmp_path / "kubectl").symlink_to("/bin/false")
    environment = dict(os.environ, MHACTL_BACKUP_CONF=str(tmp_path / "backup.conf"), PATH=f"{tmp_path}:{BUILD}:{ROOT}/client:/usr/bin:/bin")
    done = subprocess.run(typed.split(), cwd=tmp_path, env=environment, text=True, capture_output=True, timeout=60)
    assert done.returncode == 2 and REFUSED[typed] in done.stderr, done
