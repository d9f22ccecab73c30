"""Targets of a restore, and the mistakes of people who set backups up."""

import datetime
import os
import pathlib
import re
import subprocess
import time

import pytest

from bed import rows, wire
from bed.backup import Backups
from bed.cluster import sleep_ms
from tiers import SERVERS


def begin(make_cluster, kind, writer=False):
    cluster = make_cluster(kind=kind)
    backups = Backups(cluster)
    primary = cluster.begin(writer=writer, pace_ms=20)
    primary.server.query("CREATE TABLE shop.item (i INT PRIMARY KEY)", "INSERT INTO shop.item VALUES (1)")
    backups.begin()
    return cluster, backups, primary


def items(server):
    return [row["i"] for row in server.query("SELECT i FROM shop.item ORDER BY i")]


def restored_items(backups, *target):
    with backups.restored(*target) as server:
        return items(server)


def refused(backups, *arguments, status=1, node=None):
    result = backups.mhactl(*arguments, check=False, node=node)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stderr


def nearest(backups, target, reason):
    directory = backups.new_directory()
    text = refused(backups, "restore", "--to", target, "--into", directory)
    assert re.search(reason, text), text
    assert not os.path.exists(directory) or not os.listdir(directory)
    return re.search(r"the nearest target is --to (.*)", text)[1].split()


def insert(backups, primary, number):
    """Returns a time after it, and before whatever comes next."""
    primary.server.query("INSERT INTO shop.item VALUES (%d)" % number)
    after = backups.moment().astimezone(datetime.timezone(datetime.timedelta(hours=-5.5))).isoformat(" ")
    backups.wait_archived()
    return after


@pytest.mark.parametrize("kind", SERVERS)
def test_back_to_just_before_a_drop_across_a_failover(make_cluster, kind):
    cluster, backups, old = begin(make_cluster, kind, writer=True)
    old.power_off()
    new = cluster.wait_primary(but=old)
    cluster.wait_acknowledged(wire.now_ns())
    before = cluster.writes().keys
    new.server.query("INSERT INTO shop.item VALUES (2)", "DROP TABLE shop.item")
    dropped = wire.now_ns()
    cluster.wait_acknowledged(dropped, count=5)
    cluster.end_writing()
    backups.wait_archived()
    target = re.findall(r"before:\S+", backups.mhactl("backup", "find", "--since", "2h", "--table", "shop.item").stdout)[-1]
    with backups.restored(target) as server:
        assert items(server) == [1, 2]
        keys = rows.written(server).keys()
        assert before <= keys and keys.isdisjoint(ack.key for ack in cluster.writes().acks if ack.sent > dropped)


@pytest.mark.full
@pytest.mark.parametrize("kind", SERVERS)
def test_times_gaps_and_the_nearest_target(make_cluster, kind):
    cluster, backups, primary = begin(make_cluster, kind)
    sleep_ms(2000)  # the nearest target is a whole second after the copy
    began = time.monotonic()
    insert(backups, primary, 2)
    taken_ms = (time.monotonic() - began) * 1000
    earlier = backups.pieces()
    third = insert(backups, primary, 3)
    lost = set(backups.pieces()) - set(earlier)
    if kind == "postgresql":  # a standby's copy needs the log from the segment of the last checkpoint on
        primary.server.query("SELECT pg_switch_wal()", "CHECKPOINT", timeout_s=60)
    insert(backups, primary, 4)
    sleep_ms(taken_ms)  # so the third row is nearer to the second than to the next copy
    backups.mhactl("backup", "now", node=cluster.other(primary))
    insert(backups, primary, 5)

    assert restored_items(backups, third) == [1, 2, 3]
    assert restored_items(backups, *nearest(backups, "2020-01-01 00:00 UTC", "begins later")) == [1]
    assert nearest(backups, "2099-01-01T00:00:00Z", "ends earlier") == ["latest"]
    future = {"mariadb": "0-11-99999999", "mysql": "3e11fa47-71ca-11e1-9e33-c80aa9429562:7", "postgresql": "FF/0"}[kind]
    assert nearest(backups, "before:" + future, "does not have") == ["latest"]

    other = cluster.client.file("other.key", subprocess.check_output(["age-keygen"], text=True))
    assert "wrong key" in refused(backups, "restore", "--to", "latest", "--into", backups.new_directory(),
                                  "--from", backups.repository, "--key", other)

    part = max((pathlib.Path(backups.copies()[-1]) / "parts").iterdir(), key=lambda path: path.stat().st_size)
    whole = part.read_bytes()
    part.write_bytes(whole[:-100] + bytes(100))
    assert restored_items(backups, "latest") == [1, 2, 3, 4, 5]  # from the earlier copy
    part.write_bytes(whole)

    for path in lost:
        os.truncate(path, os.path.getsize(path) - 1)
    assert "damaged" in refused(backups, "restore", "--to", third, "--into", backups.new_directory())
    for path in lost:
        os.unlink(path)
    assert restored_items(backups, *nearest(backups, third, r"piece \d+ of line 1 is missing")) == [1, 2]
    assert restored_items(backups, "latest") == [1, 2, 3, 4, 5]


@pytest.mark.full
@pytest.mark.parametrize("kind", SERVERS)
def test_a_target_inside_a_copy_is_reached_from_the_one_before(make_cluster, kind):
    cluster, backups, primary = begin(make_cluster, kind, writer=True)
    copying = cluster.run.spawn(backups.command(cluster.other(primary), "backup", "now"), stderr=subprocess.PIPE)
    copying.stderr.readline()
    primary.server.query("INSERT INTO shop.item VALUES (2)", "DROP TABLE shop.item")
    assert copying.wait(120) == 0, copying.stderr.read()
    backups.wait_archived()
    target = re.findall(r"before:\S+", backups.mhactl("backup", "find", "--since", "1h").stdout)[-1]
    assert restored_items(backups, target) == [1, 2]
    with backups.restored(target.replace("before", "after")) as server:
        assert not server.query("SELECT 1 FROM information_schema.tables WHERE table_name = 'item'")


@pytest.mark.full
def test_mistakes_with_init_and_restore(make_cluster):
    cluster = make_cluster(kind="postgresql")
    backups = Backups(cluster)
    cluster.begin(writer=False)
    first, second = cluster.data
    etc = pathlib.Path(second.host.dir, "etc")
    assert "mhactl backup init" in refused(backups, "backup", "list")
    assert "rclone:REMOTE:BUCKET" in refused(backups, "backup", "init", "s3://bucket", status=2)
    assert "--rclone-config" in refused(backups, "backup", "init", "rclone:s3:bucket", status=2)
    assert "mount or create it" in refused(backups, "backup", "init", backups.repository + "/typo")

    said = backups.mhactl("backup", "init", backups.repository + "/").stdout
    assert "save a copy" in said and "to db2" in said and os.stat(backups.key).st_mode & 0o077 == 0
    backups.start(first)
    backups.wait("db2 hears of it", lambda: cluster.status(second).get("backup"))
    untouched = sorted(etc.iterdir())
    assert "add --key FILE" in refused(backups, "backup", "init", backups.repository, node=second)
    assert "key" in refused(backups, "backup", "init", backups.repository, "--key", str(etc / "nothing.key"), node=second)
    assert "--from needs the key" in refused(backups, "backup", "list", "--from", backups.repository, node=second, status=2)
    assert "--from needs the remote's configuration" in refused(backups, "backup", "list", "--from", "rclone:s3:bucket", status=2)
    assert "folder above" in refused(backups, "backup", "init", backups.folder, "--key", backups.key, node=second)
    wrong = cluster.client.file("wrong.key", subprocess.check_output("age-keygen", text=True))
    assert wrong + " is the wrong key" in refused(backups, "backup", "init", backups.repository, "--key", wrong, node=second)
    os.rename(backups.folder, backups.folder + ".away")
    assert "mounted" in refused(backups, "backup", "find", "--since", "1h")
    assert "mounted" in refused(backups, "restore", "--to", "latest", "--into", backups.new_directory())
    assert "no longer in" in refused(backups, "backup", "init", backups.repository)
    assert "mount it here" in refused(backups, "backup", "init", backups.repository, "--key", backups.key, node=second)
    os.rename(backups.folder + ".away", backups.folder)
    assert sorted(etc.iterdir()) == untouched

    mailed = cluster.client.file("mailed.key", "\ufeff" + pathlib.Path(backups.key).read_text().replace("\n", "\r\n").rstrip())
    for _ in range(2):
        backups.mhactl("backup", "init", backups.repository, "--key", mailed, node=second)
    backups.start(second)
    backups.wait_copied()

    into = ("--into", backups.new_directory())
    assert "time zone" in refused(backups, "restore", "--to", "2026-12-26 14:15", *into, status=2)
    assert "in quotes" in refused(backups, "restore", "--to", "2026-12-26", "14:15Z", *into, status=2)
    assert "no line 7" in refused(backups, "restore", "--to", "latest", "--line", "7", *into)
    assert "not empty" in refused(backups, "restore", "--to", "latest", "--into", first.server.datadir)
    private = cluster.client.directory("private", 0, 0o700)
    assert "cannot reach" in refused(backups, "restore", "--to", "latest", "--into", private + "/restore")
    assert not cluster.harm()


@pytest.mark.full
def test_init_keeps_the_retention(make_cluster):
    """With the default, a new host would prune the cluster's older copies."""
    cluster = make_cluster(kind="postgresql")
    backups = Backups(cluster)
    cluster.begin(writer=False)
    first, second = cluster.data
    backups.configure(first, keep_days=90, keep_monthly=12)
    backups.begin()
    conf = pathlib.Path(backups.conf(second))
    before = conf.read_text()
    assert "keep_days = 90;\nkeep_monthly = 12;" in before

    for node in cluster.data:
        backups.mhactl("backup", "off", node=node)
    backups.wait("no host reports backups", lambda: not cluster.status(second).get("backup"))
    backups.mhactl("backup", "init", backups.repository, node=second)
    assert conf.read_text() == before

    conf.write_text("\ufeffkeep_days = 30;\r\n# saved on Windows")
    backups.mhactl("backup", "init", backups.repository, "--take-over", node=second)
    assert re.findall(r"keep_\w+ = \d+", conf.read_text()) == ["keep_days = 30", "keep_monthly = 12"]
    assert "restorable" in backups.mhactl("backup", "list", node=second).stdout
