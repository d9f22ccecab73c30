"""The repository: damage, retention, storage that fails, and S3."""

import datetime
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

import pytest

from bed import faults
from bed.backup import SCRIPT, SERVICE, Backups
from bed.s3 import S3
from tiers import SERVERS

pytestmark = pytest.mark.full


def begin(cluster):
    primary = cluster.begin(writer=False)
    primary.server.query("CREATE TABLE shop.tick (i BIGINT PRIMARY KEY)")
    return primary


def write(cluster):
    cluster.wait_primary().server.query("INSERT INTO shop.tick VALUES (%d)" % time.monotonic_ns())


def write_until(backups, what, condition):
    backups.wait(what, lambda: write(backups.cluster) or condition())


def listed(backups, *options):
    return json.loads(backups.mhactl("backup", "list", "-o", "json", *options).stdout)["lines"]


def refused(backups, *arguments):
    result = backups.mhactl("backup", *arguments, check=False)
    assert result.returncode == 1, result.stdout + result.stderr
    return result.stderr


def flip(path):
    data = bytearray(pathlib.Path(path).read_bytes())
    data[-20] ^= 1
    pathlib.Path(path).write_bytes(data)


def stop_services(backups):
    for node in backups.cluster.data:
        node.host.stop(SERVICE)


def outlast(backups, cause):
    """The status names the cause, and commits go on."""
    write_until(backups, "the status says: " + cause, lambda: cause in json.dumps(backups.state().get("faults")))


def check_latest(backups):
    ticks = "SELECT i FROM shop.tick ORDER BY i"
    write(backups.cluster)
    backups.wait_archived()
    with backups.restored() as server:
        assert server.query(ticks) == backups.cluster.wait_primary().server.query(ticks)


@pytest.mark.parametrize("kind", ["mariadb"])
def test_verify_finds_damage_and_records_it(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    backups = Backups(cluster, verify_days=0)
    begin(cluster)
    backups.begin()
    count = len(backups.pieces())
    write_until(backups, "more pieces", lambda: len(backups.pieces()) > count + 6)
    stop_services(backups)

    def copy():
        return listed(backups)[0]["copies"][0]

    other = cluster.client.file("other.key", subprocess.check_output(["age-keygen"], text=True))
    assert "wrong key" in refused(backups, "verify", "--from", backups.repository, "--key", other)
    assert "cannot create" in refused(backups, "verify", "--into", backups.new_directory() + "/typo")
    backups.mhactl("backup", "verify", "--from", backups.repository, "--key", backups.key)
    assert not copy()["verified"] and not copy()["failed"]

    part, piece = backups.parts()[0], backups.pieces()[-2]
    for path, state in (part, "damaged"), (piece, "complete"):
        flip(path)
        assert path + ": damaged" in refused(backups, "verify")
        assert copy()["state"] == state and path in backups.mhactl("backup", "list").stdout
        flip(path)
        backups.mhactl("backup", "verify")
        assert copy()["verified"] and not copy()["failed"]

    scratch = cluster.client.directory("scratch", 0)
    cluster.client.file("scratch/mine", "")
    real = pathlib.Path(*backups.copies())
    misdated = shutil.copytree(real, real.with_name("20990101T000000Z-db2"))
    assert "Restored the copy " + real.name in backups.mhactl("backup", "verify", "--into", scratch).stdout
    shutil.rmtree(misdated)
    assert os.listdir(scratch) == ["mine"]

    os.unlink(piece)
    assert "piece %d is missing" % int(os.path.basename(piece)[:9]) in refused(backups, "verify")
    line, = listed(backups)
    assert [gap["from"] for gap in line["gaps"]] == [span["to"] for span in line["ranges"]] != []
    assert {os.stat(path).st_uid for path in backups.files("line-*/copy/*/*")} == {cluster.run.users.agent}

    for node in cluster.data:
        backups.start(node)
    backups.wait("a new copy makes up for it", lambda: len(backups.copies()) == 2, 120)
    backups.mhactl("backup", "verify")

    count = len(backups.pieces())
    write_until(backups, "more pieces", lambda: len(backups.pieces()) > count + 3)
    flip(min(path for path in backups.pieces() if path > piece))  # a new copy does not need it
    assert "is complete in line 1" in backups.mhactl("backup", "now", timeout_s=90).stdout
    check_latest(backups)


@pytest.mark.parametrize("kind, lost", [("mariadb", "piece"), ("mysql", "piece"), ("postgresql", "piece"), ("postgresql", "part")])
def test_the_service_notices_a_lost_file_and_makes_a_new_copy(make_cluster, kind, lost):
    cluster = make_cluster(kind=kind)
    backups = Backups(cluster)
    primary = begin(cluster)
    backups.begin()
    backups.wait("the copy is verified", lambda: backups.state().get("verified"))

    count = len(backups.pieces())
    write_until(backups, "more pieces", lambda: len(backups.pieces()) > count + 3)
    lost_at, piece = time.time(), backups.pieces()[-2]
    if lost == "piece":
        os.unlink(piece)
        outlast(backups, "piece %d of line 1 is missing" % int(os.path.basename(piece)[:9]))
    else:
        os.unlink(backups.parts()[0])
        primary.host.signal(SERVICE, signal.SIGHUP)  # saves a minute
        outlast(backups, "a part is missing")
    backups.wait("a new copy is verified", lambda: backups.time_of("verified") > lost_at and backups.state()["ok"], 120)
    check_latest(backups)


@pytest.mark.parametrize("kind", SERVERS)
def test_what_retention_keeps_can_be_restored(make_cluster, kind):
    cluster = make_cluster(kind=kind, clocks=True)
    backups = Backups(cluster, keep_days=3000, keep_monthly=1, full_days=1, verify_days=0)
    primary = begin(cluster)
    primary.server.query("CREATE TABLE shop.item (i INT PRIMARY KEY)", "INSERT INTO shop.item VALUES (0)")
    backups.begin()
    to_next_month = 35 - datetime.datetime.now(datetime.timezone.utc).day
    for number in 1, 2, 3, 4:  # two days pass, and the service makes a copy
        primary.server.query("INSERT INTO shop.item VALUES (%d)" % number)
        count = len(backups.pieces())
        write_until(backups, "there is log that no copy needs", lambda: len(backups.pieces()) > count + 5)
        if kind == "postgresql":  # a standby's copy needs the log since the segment of the last checkpoint
            primary.server.query("SELECT pg_switch_wal()", "CHECKPOINT")
        ahead_s = (to_next_month + 2 * number) * 86400
        for node in cluster.data:
            node.clock.jump(ahead_s)
        backups.wait("copy %d" % number, lambda: len(backups.copies()) > number, 120)
        then = time.time() + ahead_s + 3
        write_until(backups, "the log goes on", lambda: backups.time_of("archived") > then)
    stop_services(backups)

    copies, first = backups.copies(), backups.pieces()[0]
    leftovers = [pathlib.Path(path) for path in (copies[0] + "x/base.0000", first + "~abcdef", first.replace("001.e", "000.e"))]
    others = [pathlib.Path(copies[-1] + "x/base.0000"), pathlib.Path(first).with_name("notes.txt")]  # under way; not ours
    for path in leftovers + others:
        path.parent.mkdir(exist_ok=True)
        os.chown(path.parent, cluster.run.users.agent, -1)
        path.write_text("x")
    conf = pathlib.Path(backups.conf(cluster.data[0]))
    text = conf.read_text().replace("keep_days = 3000", "keep_days = 1")
    before = backups.files("*/*/*/*")
    conf.write_text(text.replace(os.path.basename(backups.files("owner/*")[0])[5:-5], "0" * 32))
    assert "another cluster" in refused(backups, "prune")
    conf.write_text(text)
    announced = backups.mhactl("backup", "prune", "--check").stdout
    assert backups.files("*/*/*/*") == before
    assert backups.mhactl("backup", "prune").stdout == announced.replace("Would remove", "Removed")
    assert backups.copies() == [copies[1], copies[3], copies[4]]
    assert [path for path in leftovers + others if path.exists()] == others and not os.path.exists(first)
    assert backups.mhactl("backup", "prune").stdout == "Nothing to remove.\n"

    monthly, recent = listed(backups)[0]["ranges"]
    for target, newest in (monthly["from"], 1), (recent["from"], 3), (recent["to"], 4):
        with backups.restored(target) as server:
            assert [row["i"] for row in server.query("SELECT i FROM shop.item ORDER BY i")] == list(range(newest + 1))


@pytest.mark.parametrize("kind", SERVERS)
def test_a_rule_that_removes_old_files(make_cluster, kind):
    cluster = make_cluster(kind=kind, clocks=True, profile="wan", data=("db1",), arbiter=None)
    backups = Backups(cluster, verify_days=0)
    node = begin(cluster)
    backups.wait_all_sign()
    backups.begin()

    def small_files():
        return backups.files("owner/*") + backups.files("README") + backups.files("*.sh")

    backups.wait("the first renewal", lambda: len(backups.files("owner/*.json")) == 2)
    first = {path: os.stat(path).st_ino for path in small_files()}
    ahead_s = 20 * 86400
    node.clock.jump(ahead_s)
    write_until(backups, "a new copy and a new record", lambda: len(backups.copies()) == 2 and set(backups.files("owner/*.json")) - set(first))
    backups.wait("the old claim is removed", lambda: len(backups.files("owner/*.writes")) == 1)
    for path in small_files():
        if first.get(path) == os.stat(path).st_ino:
            os.unlink(path)
    assert sorted(os.path.splitext(path)[1] for path in small_files()) == ["", ".json", ".sh", ".writes"]
    backups.mhactl("backup", "verify")

    # As a repository of 0.3.0 looks once the rule has struck.
    stop_services(backups)
    for path in small_files():
        os.unlink(path)
    os.rmdir(backups.folder + "/owner")
    other = cluster.client.file("other.key", subprocess.check_output(["age-keygen"], text=True))
    assert "wrong key" in refused(backups, "list", "--from", backups.repository, "--key", other)
    assert "--take-over" in refused(backups, "prune")
    with backups.restored("latest", "--from", backups.repository, "--key", backups.key) as server:
        assert server.query("SELECT i FROM shop.tick")
    backups.start(node)
    then = time.time() + ahead_s + 2
    write_until(backups, "the archive goes on", lambda: backups.time_of("archived") > then and backups.state()["ok"])
    assert len(backups.files("line-*")) == 1 and len(small_files()) == len(backups.files("owner/*")) + 2


def test_what_is_not_ours_to_remove(make_cluster):
    cluster = make_cluster(kind="postgresql", profile="wan", data=("db1",), arbiter=None)
    backups = Backups(cluster, verify_days=0)
    begin(cluster)
    backups.begin()
    stop_services(backups)

    # Another repository with another key: this host had the only key to the first.
    other = cluster.client.file("other.key", subprocess.check_output(["age-keygen"], text=True))
    backups.mhactl("backup", "init", cluster.client.directory("second", 0), "--key", other)
    kept, = pathlib.Path(backups.key).parent.glob("backup.key.2*")
    source = "--from", backups.repository, "--key", str(kept)
    backups.mhactl("backup", "verify", *source)

    # A restore that fails empties its directory, which is a file system's top.
    directory = cluster.client.directory("disk", cluster.run.users.database)
    cluster.client.directory("disk/lost+found", cluster.run.users.database)
    found = cluster.client.file("disk/lost+found/#12", "recovered")
    flip(max(backups.parts(), key=os.path.getsize))
    assert "damaged" in backups.mhactl("restore", "--to", "latest", "--into", directory, *source, check=False).stderr
    assert os.listdir(directory) == ["lost+found"] and os.path.exists(found)


@pytest.mark.separate_users
def test_a_file_of_the_storage_does_not_hold_up_the_pruning(make_cluster):
    """https://github.com/framps/raspiBackup/issues/530"""
    cluster = make_cluster(kind="postgresql", profile="wan", data=("db1",), arbiter=None)
    backups = Backups(cluster, verify_days=0)
    begin(cluster)
    backups.begin()
    stop_services(backups)
    old = pathlib.Path(*backups.copies()).with_name("20200101T000000Z-db1")
    for name in "base.0000", "@eaDir/index", "base.0001":
        (old / name).parent.mkdir(exist_ok=True)
        (old / name).write_text("x")
    os.chown(old, cluster.run.users.agent, -1)
    assert "cannot remove @eaDir/index" in refused(backups, "prune") and os.listdir(old) == ["@eaDir"]
    shutil.rmtree(old / "@eaDir")
    backups.mhactl("backup", "prune")
    assert old.name not in backups.listed()


@pytest.mark.separate_users
def test_storage_that_is_full_hung_or_gone(make_cluster, run):
    faults.own_mounts()
    disk = faults.Disk(run, "share", 64)
    cluster = make_cluster(kind="postgresql")
    backups = Backups(cluster, disk.folders[0], timeout_s=5, verify_days=0)
    replica = cluster.other(begin(cluster))
    backups.begin()

    disk.leave(1 << 20)
    assert "nearly full" in backups.mhactl("backup", "now", node=replica, check=False).stderr
    assert backups.files("line-*/copy/*") == backups.copies()
    outlast(backups, "nearly full")
    assert disk.free() > 1 << 19  # a database may need it
    disk.fill()
    backups.mhactl("backup", "prune")
    disk.make_room()
    backups.wait_archived()

    disk.freeze()
    outlast(backups, "no progress for 5 s")
    assert "no progress" in refused(backups, "verify")
    disk.thaw()
    backups.wait_archived()

    subprocess.run(["chown", "-R", "4321:4321", backups.folder], check=True)  # as another client of a share sees it
    remedy = refused(backups, "prune").split("then run: ")[1]
    subprocess.run(remedy.replace("GROUP", str(run.users.agent)), shell=True, check=True)
    backups.wait_archived()
    backups.mhactl("backup", "now", node=replica)
    assert os.stat(backups.copies()[-1]).st_mode & 0o777 == 0o775

    os.rename(backups.folder, backups.folder + ".away")
    os.chmod(backups.repository, 0o777)
    outlast(backups, "mounted")
    assert not os.path.exists(backups.folder)
    os.rename(backups.folder + ".away", backups.folder)
    check_latest(backups)
    assert [line["gaps"] for line in listed(backups)] == [[]]


@pytest.mark.parametrize("kind", SERVERS)
def test_s3(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    s3 = S3(cluster.run, cluster.switch)
    backups = Backups(cluster, s3.repository, timeout_s=15, interval_s=2,
                      verify_dir=cluster.client.directory("verify", cluster.run.users.agent, 0o700))
    old = begin(cluster)
    s3.wait_ready()
    assert "SignatureDoesNotMatch" in refused(backups, "init", s3.repository, "--rclone-config", s3.configure("wrong.conf", "wrong"))
    backups.begin("--rclone-config", s3.config)
    backups.wait("the service restores its copy", lambda: backups.state().get("verified"), 150)

    s3.host.pause()
    outlast(backups, "no progress")
    old.power_off()
    cluster.wait_primary(but=old)
    write(cluster)
    s3.host.resume()
    check_latest(backups)

    pieces = [path for path in s3.files() if path.endswith(".age")]
    leftover = pieces[0].split("/log/")[0] + "/copy/20200101T000000Z-db2/base.0000"
    s3.rclone("rcat", "s3:backups/" + leftover)
    before = set(s3.files())
    backups.mhactl("backup", "prune")
    assert before - set(s3.files()) == {leftover}

    def verify_on_a_bare_host():
        return cluster.client.run_command("env", "MHACTL_BACKUP_CONF=%s/etc/backup.conf" % cluster.client.dir, cluster.client.program("mhactl"),
                                          "backup", "verify", "--from", s3.repository, "--key", backups.key, "--rclone-config", s3.config)

    assert verify_on_a_bare_host().returncode == 0
    s3.rclone("rcat", "s3:backups/" + pieces[-1])
    assert pieces[-1] + ": damaged" in verify_on_a_bare_host().stderr
    part = [path for path in s3.files() if path.endswith("/parts/000000")][-1]
    s3.rclone("deletefile", "s3:backups/" + part)
    assert part + ": the file is missing" in verify_on_a_bare_host().stderr
    s3.host.kill("weed")
    assert "connection refused" in verify_on_a_bare_host().stderr


# In front of the bucket: no connection brings more than a megabyte.
CUTTER = """
import select, socket, socketserver, sys

class Cutter(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection((sys.argv[1], 8333)) as bucket:
            left = 1000000
            while left > 0:
                source = select.select([self.request, bucket], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                (self.request if source is bucket else bucket).sendall(data)
                left -= len(data) * (source is bucket)
        print("cut", flush=True)

socketserver.ThreadingTCPServer((sys.argv[1], 8400), Cutter).serve_forever()
"""


def test_a_restore_goes_on_where_a_connection_breaks(make_cluster):
    """https://github.com/wal-g/wal-g/issues/1071"""
    cluster = make_cluster(kind="postgresql", profile="wan", data=("db1",), arbiter=None)
    s3 = S3(cluster.run, cluster.switch)
    s3.host.service("cutter", [sys.executable, s3.host.file("cutter.py", CUTTER), s3.host.address])
    s3.host.start("cutter")
    backups = Backups(cluster, verify_days=0)
    begin(cluster)
    write(cluster)
    backups.begin()
    stop_services(backups)
    s3.wait_ready()
    s3.rclone("copy", backups.repository, "s3:backups")
    cutting = s3.host.file("cutting.conf", pathlib.Path(s3.config).read_text().replace(":8333", ":8400"))
    with backups.restored("latest", "--from", s3.repository, "--key", backups.key, "--rclone-config", cutting) as server:
        assert server.query("SELECT i FROM shop.tick")
    assert s3.host.log("cutter").count("cut\n") >= 2


@pytest.mark.parametrize("kind", ["mariadb"])
def test_what_the_list_offers_just_after_the_first_copy(make_cluster, kind):
    """The log has not gone past the copy's end, so no time can be reached yet."""
    cluster = make_cluster(kind=kind, clocks=True)
    backups = Backups(cluster, verify_days=0, interval_s=300)
    cluster.other(begin(cluster)).clock.jump(30)  # otherwise the log may reach the next whole second
    backups.begin()
    span, = listed(backups)[0]["ranges"]
    assert span["only_latest"] and "only with --to latest --line 1" in backups.mhactl("backup", "list").stdout
    with backups.restored("latest", "--line", "1") as server:
        assert not server.query("SELECT i FROM shop.tick")

    # The script's --from is the cluster's folder, and mhactl's the one above.
    by_hand = subprocess.run(["bash", SCRIPT, "--from", backups.repository, backups.key, backups.new_directory()], text=True, capture_output=True)
    assert by_hand.returncode == 1 and by_hand.stderr.count("\n") == 1 and "--from " + backups.folder in by_hand.stderr
