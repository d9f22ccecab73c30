"""One arbiter for many clusters: what happens to one of them, or to the file, leaves the others alone."""

import ctypes
import json
import os
import pathlib
import resource
import select
import shutil
import signal
import subprocess

import pytest

from bed.host import REPOSITORY, wait_for
from crowd import Crowd

VARIANT = os.environ.get("MHA_VARIANT", "san")


@pytest.fixture
def crowd():
    with Crowd(VARIANT, "/dev/shm") as made:
        yield made
        made.stop()


def begin(crowd, names):
    """Returns the connections of the cluster "live"."""
    crowd.write(names)
    crowd.start()
    crowd.start_partners(["live"])
    crowd.wait_led(["live"])
    wait_for("both others have dialled db1", lambda: len(crowd.connections()) == 2, 10)
    return crowd.connections()


def findings(asked):
    return {f["name"]: f["problem"] for f in json.loads(asked.mhactl("-o", "json", "check").stdout)["findings"]}


def test_clusters_come_and_go(crowd):
    connections = begin(crowd, ["old", "live"])
    crowd.write(["live", "new"])
    assert "not in force" in findings(crowd)["arbiter-file"] and not crowd.status("new")
    crowd.reload()
    assert crowd.status("new") and not crowd.status("old") and not findings(crowd)
    assert crowd.arbiter("--verify-store", crowd.data + "/old").returncode == 0, "its log stays, and is unlocked"
    assert crowd.arbiter("--verify-store", crowd.data + "/new").returncode == 2, "it is locked"
    crowd.write(["live", "new"], ":17424", ":17425")
    crowd.processes["arb"].send_signal(signal.SIGHUP)
    wait_for("the new address is dialled", lambda: ":17425" in str(crowd.status("new")), 10)
    assert crowd.connections() == connections
    assert "keeps no history" in crowd.mhactl("history").stdout


def test_a_mistake_changes_nothing(crowd):
    connections = begin(crowd, ["live", "other"])
    for old, new, said in ((");", "", "never closed"), ('"new"', '"live"', "listed twice"), ("new.key", "gone.key", "gone.key"),
                           ("/data", "/elsewhere", "needs a restart"), ("live.key", "new.key", "does not hold the key"),
                           ('"new"', '".."', "directory of its own"), (":17424", " :17424", "remove spaces")):
        crowd.write(["live", "new"], old, new)
        result = crowd.arbiter("-r")
        assert result.returncode != 0 and said in result.stderr
        crowd.processes["arb"].send_signal(signal.SIGHUP)
        assert said in findings(crowd)["arbiter-file"]
        assert crowd.status("other") and not crowd.status("new")
    crowd.write(["live", "new"])
    crowd.reload()
    assert not findings(crowd) and crowd.connections() == connections


def test_saved_members_restart_nothing(crowd):
    names = ["down", "live"]
    begin(crowd, names)
    saved = pathlib.Path(crowd.conf).read_text()
    crowd.stop()
    crowd.write(names, '"db2"; address = "%s:17422' % crowd.host, '"gone"; address = "%s:17425' % crowd.host)
    crowd.start()
    crowd.wait_led(["live"])
    wait_for("both others have dialled db1", lambda: len(crowd.connections()) == 2, 10)
    connections = crowd.connections()
    script = 'mount -t tmpfs etc /etc && ln -s "$0" /etc/mha4rdb && "$1"/mhactl member save'
    subprocess.check_call(["unshare", "--mount", "sh", "-c", script, crowd.dir, crowd.build])
    assert pathlib.Path(crowd.conf).read_text() == saved and not findings(crowd)
    crowd.reload()
    assert crowd.connections() == connections


def test_a_damaged_store(crowd):
    begin(crowd, ["hurt", "live"])
    crowd.stop()
    pathlib.Path(crowd.data, "hurt/identity").write_text("rubbish")
    crowd.start()
    crowd.wait_led(["live"])
    for result in (crowd.arbiter("-r"), crowd.mhactl("check"), crowd.mhactl("status", "--cluster", "hurt")):
        assert result.returncode == 1 and "hurt/identity is damaged" in result.stdout + result.stderr
    assert list(findings(crowd)) == ["arbiter-cluster"]
    shutil.move(crowd.data + "/hurt", crowd.dir)
    crowd.reload()
    assert crowd.status("hurt") and not findings(crowd)


@pytest.mark.full
def test_a_store_that_fails_is_tried_again(crowd):
    crowd.write(["live", "other"])
    crowd.start()
    os.mkdir(crowd.data + "/live/snapshot.new")
    crowd.start_partners(["live"])
    wait_for("it has failed", lambda: "snapshot.new" in findings(crowd).get("arbiter-cluster", ""), 20)
    assert crowd.status("other")
    os.rmdir(crowd.data + "/live/snapshot.new")
    crowd.wait_led(["live"])
    assert not findings(crowd)


def test_too_few_descriptors(crowd):
    crowd.write(["c%d" % i for i in range(150)])
    crowd.start(descriptors=200)
    assert set(findings(crowd)) == {"arbiter-limit", "arbiter-cluster"} and crowd.status("c0")
    crowd.stop()
    crowd.start()
    assert not findings(crowd)


@pytest.mark.full
@pytest.mark.skipif(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 20000, reason="needs 20,000 descriptors")
def test_ten_thousand(crowd):
    names = ["live"] + ["c%d" % i for i in range(10000)]
    connections = begin(crowd, names[:9999])
    crowd.write(names[:10000])
    crowd.reload()
    assert crowd.status(names[9999]) and crowd.disk_kb() < 80 * 10000
    assert crowd.arbiter("-T").stdout.count("election_ms") == 10000
    crowd.write(names)
    assert "at most 10000 clusters" in crowd.arbiter("-r").stderr
    assert crowd.connections() == connections


@pytest.mark.full
@pytest.mark.skipif(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 20000, reason="needs 20,000 descriptors")
def test_a_large_file_does_not_hold_up_the_loop(crowd):
    crowd.write(["c%d" % i for i in range(10000)])
    crowd.start(timed=True)
    for action in (crowd.reload, lambda: findings(crowd)):
        stretches = [crowd.longest_stretch_ms(action) for _ in range(3)]
        print("longest stretches in ms:", stretches)
        assert min(stretches) < 20, "one heartbeat of the profile fast"


@pytest.mark.full
def test_reloads_that_overlap(crowd):
    """Enough clusters for several steps, so that a reading meets the queue of the one before."""
    names = ["c%d" % i for i in range(600)]
    connections = begin(crowd, ["live"])
    for listed in (names + ["live"], ["live"]):
        before = crowd.log().count("reloaded")
        crowd.write(listed)
        crowd.processes["arb"].send_signal(signal.SIGHUP)
        wait_for("it has read the file", lambda: crowd.log().count("reloaded") > before, 30)
    crowd.write(names[::-1] + ["live"])
    assert "601 configured, 601 running, 1 connected" in crowd.arbiter("-r").stderr
    assert json.loads(crowd.mhactl("-o", "json", "status").stdout)["cluster"] == "c599"
    crowd.write(names[1:] + ["live"])
    assert '"c0" that are not in force' in findings(crowd)["arbiter-file"]
    assert crowd.connections() == connections


@pytest.mark.full
@pytest.mark.parametrize("release", pathlib.Path(REPOSITORY, "tests/cluster/upgrade/RELEASES").read_text().split())
def test_releases_and_today_read_each_others_stores(crowd, release):
    begin(crowd, ["live"])
    crowd.stop("db2")
    for build in (os.path.join(REPOSITORY, "build/releases", release, "build/release"), None):
        crowd.stop()
        crowd.start(build=build)
        crowd.wait_led(["live"], ["db1"])
        assert ("too old" in crowd.arbiter("-r").stderr) == (bool(build) and release in ("e9840e4", "3af9eec"))
    assert crowd.disk_kb() < 90


@pytest.mark.full
def test_votes_on_a_full_disk(crowd):
    os.mkdir(crowd.data)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=256k", "full", crowd.data])
    try:
        begin(crowd, ["live"])
        with pytest.raises(OSError, match="No space"):
            pathlib.Path(crowd.data, "filler").write_bytes(bytes(1 << 20))
        leader = crowd.status("live")["leader"]
        crowd.stop()
        crowd.stop(leader)
        crowd.start()
        crowd.wait_led(["live"], {"db1", "db2"} - {leader})
    finally:
        subprocess.check_call(["umount", "--lazy", crowd.data])


@pytest.mark.skipif("overlay" not in pathlib.Path("/proc/filesystems").read_text(), reason="needs overlayfs")
def test_the_lock_is_never_released_on_an_overlay(crowd):
    """There, closing the file would release it despite a mapping."""
    for name in ("lower", "upper", "upper/one", "work", "data"):
        pathlib.Path(crowd.dir, name).mkdir()
    subprocess.check_call(["mount", "-t", "overlay", "-o", "lowerdir=lower,upperdir=upper,workdir=work", "overlay", crowd.data], cwd=crowd.dir)
    libc, in_close_write, lock = ctypes.CDLL(None), 8, pathlib.Path(crowd.data, "one/lock")
    closings = libc.inotify_init()
    try:
        lock.touch()
        assert libc.inotify_add_watch(closings, bytes(lock), in_close_write) > 0
        crowd.write(["one"])
        crowd.start()
        assert not select.select([closings], [], [], 0)[0]
        assert crowd.arbiter("--verify-store", lock.parent).returncode == 2, "it is locked"
    finally:
        os.close(closings)
        subprocess.check_call(["umount", "--lazy", crowd.data])
