"""What keeps the backups when a host or a repository is lost to somebody else: a second repository, a new key, and hosts that only add."""

import os
import pathlib
import sys
import time

import pytest

from bed import faults
from bed.backup import SERVICE, Backups
from bed.s3 import S3
from test_repository import begin, check_latest, refused, stop_services, write, write_until

pytestmark = pytest.mark.full
TICKS = "SELECT i FROM shop.tick ORDER BY i"


def second(backups):
    return backups.state().get("second") or {}


def faults_of(backups):
    return {fault["name"]: fault for fault in backups.state().get("faults", ())}


def add_second(backups, repository):
    first, *others = backups.cluster.data
    backups.wait_all_sign()
    said = backups.mhactl("backup", "init", repository, "--second", node=first).stdout
    key = os.path.join(first.host.dir, "etc/backup-second.key")
    for node in others:
        assert "mhactl backup init %s --second --key backup-second.key" % repository in said
        backups.wait("%s is missed" % node.name, lambda: faults_of(backups).get("backup-second", {}).get("remedy", "").startswith(
            "mhactl backup init --second %s --key backup-second.key" % repository))
        backups.mhactl("backup", "init", repository, "--second", "--key", key, node=node)
    backups.wait("both have a copy", lambda: second(backups).get("ok") and backups.state()["ok"], 120)
    return key


def check_second(backups):
    write(backups.cluster)
    then = time.monotonic() + 1.5
    backups.wait("the second catches up", lambda: second(backups).get("archived") and
                 time.monotonic() - second(backups)["archived"]["age_s"] - 1 > then)
    with backups.restored("latest", "--second") as server:
        assert server.query(TICKS) == backups.cluster.wait_primary().server.query(TICKS)


@pytest.mark.separate_users
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
def test_a_repository_that_is_away_does_not_hold_up_the_other(make_cluster, run, kind):
    faults.own_mounts()
    disks = [faults.Disk(run, name, 256) for name in ("one", "two")]
    cluster = make_cluster(kind=kind, profile="wan")
    backups = Backups(cluster, disks[0].folders[0], timeout_s=5, verify_days=0)
    old = begin(cluster)
    assert "no first repository" in refused(backups, "init", disks[1].folders[0], "--second")
    backups.begin()
    backups.wait_all_sign()
    assert "first repository" in refused(backups, "init", backups.repository, "--second")
    assert "no second repository" in refused(backups, "list", "--second")
    for node in cluster.data:
        node.host.file("etc/backup-second.conf.off", "interval_s = 1;\ntimeout_s = 5;\nverify_days = 0;\n")
    add_second(backups, disks[1].folders[0])
    assert disks[1].folders[0] in cluster.mhactl("status", node=old).stdout

    disks[0].freeze()
    write_until(backups, "the first is missed", lambda: "backup-archive" in faults_of(backups))
    check_second(backups)
    assert second(backups)["ok"]
    disks[0].thaw()

    disks[1].freeze()
    write_until(backups, "the second is missed", lambda: list(faults_of(backups)) == ["backup-second"])
    assert not backups.state()["ok"]
    check_latest(backups)
    disks[1].thaw()

    # Each has caught up without a gap, and both follow a switchover.
    write_until(backups, "all is well", lambda: backups.state()["ok"])
    cluster.mhactl("switchover", node=old)
    check_second(backups)
    check_latest(backups)
    assert backups.state()["line"] == second(backups)["line"] == 1
    assert "mhactl backup init " + disks[1].folders[0] in backups.mhactl("restore", "--to", "latest", "--second", "--over", check=False).stderr

    for node in cluster.data:
        backups.mhactl("backup", "off", "--second", node=node)
    write_until(backups, "only the first is left", lambda: not second(backups) and backups.state()["ok"])
    if kind == "postgresql":
        assert not cluster.wait_primary().server.value("SELECT COUNT(*) FROM pg_replication_slots WHERE slot_name LIKE '%archive%2'")


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("postgresql", marks=pytest.mark.quick)])
def test_the_key_is_changed_without_a_gap(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan")
    backups = Backups(cluster, verify_days=0)
    primary = begin(cluster)
    backups.begin()
    old, new = backups.repository, cluster.client.directory("new", 0)
    assert "keeps its key" in refused(backups, "init", old, "--new-key")
    for node in cluster.data:
        node.host.file("etc/backup-second.conf.off", "keep_days = 90;\ninterval_s = 1;\nverify_days = 0;\n")
    add_second(backups, new)

    # Too early: until it has a copy, nothing that is written next could be restored.
    stop_services(backups)
    manifest, = pathlib.Path(new).glob("shop/line-*/copy/*/manifest.json")
    manifest.rename(new + "/manifest.json")
    assert "has no usable copy yet" in refused(backups, "init", new) and old in pathlib.Path(backups.conf(cluster.data[0])).read_text()
    os.rename(new + "/manifest.json", manifest)
    for node in cluster.data:
        node.host.start(SERVICE)

    for node in cluster.other(primary), primary:
        write(cluster)
        said = backups.mhactl("backup", "init", new, node=node).stdout
        assert "keep_days 90" in said and "no longer backs up to " + old in said
        node.host.stop(SERVICE)  # as systemd would be asked to
        node.host.start(SERVICE)
    write_until(backups, "it is the only one", lambda: backups.state()["repository"] == new and backups.state()["ok"] and not second(backups))
    check_latest(backups)
    assert len(os.listdir(new + "/shop/" + next(name for name in os.listdir(new + "/shop") if name.startswith("line-")) + "/copy")) == 1
    assert backups.state()["line"] == 1

    old_key, = pathlib.Path(backups.key).parent.glob("backup.key.2*")
    assert "wrong key" in refused(backups, "list", "--from", new, "--key", str(old_key))
    backups.mhactl("backup", "verify", "--from", old, "--key", str(old_key))


# In front of the bucket, as its policy and a lock would be: nothing is deleted or replaced. It notes what it refuses.
GUARD = """
import http.client, http.server, sys
address, notes = sys.argv[1:]
stored = set()

class Guard(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle_any(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        creates = self.command == "PUT" and "partNumber" not in query or self.command == "POST" and "uploadId" in query
        if self.command == "DELETE" and "uploadId" not in query or "delete" in query.split("=") or creates and path in stored:
            print(self.command, self.path, file=open(notes, "a"))
            return self.send_error(403)
        bucket = http.client.HTTPConnection(address, 8333)
        bucket.request(self.command, self.path, body, dict(self.headers))
        answer = bucket.getresponse()
        content = answer.read()
        if creates and answer.status == 200:
            stored.add(path)
        self.send_response_only(answer.status)
        for name, value in answer.getheaders():
            if name.lower() not in ("transfer-encoding", "content-length"):
                self.send_header(name, value)
        self.send_header("Content-Length", answer.getheader("Content-Length", "0") if self.command == "HEAD" else len(content))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = handle_any

http.server.ThreadingHTTPServer((address, 8400), Guard).serve_forever()
"""


@pytest.mark.timeout(900)
def test_hosts_that_only_add(make_cluster):
    cluster = make_cluster(kind="postgresql", clocks=True, profile="wan", data=("db1",), arbiter=None)
    s3 = S3(cluster.run, cluster.switch)
    notes = s3.host.file("refused", "")
    s3.host.service("guard", [sys.executable, s3.host.file("guard.py", GUARD), s3.host.address, notes])
    s3.host.start("guard")
    guarded = s3.host.file("guarded.conf", pathlib.Path(s3.config).read_text().replace(":8333", ":8400"))
    backups = Backups(cluster, s3.repository, timeout_s=15, interval_s=2, verify_days=0, keep_days=1, full_days=1)
    node = begin(cluster)
    s3.wait_ready()
    backups.begin("--rclone-config", guarded, "--add-only")
    for day in range(1, 12):
        node.clock.jump(day * 86400)
        node.server.query("SELECT pg_switch_wal()")
        then = time.time() + day * 86400
        wanted = ("archived", "copied") if day in (1, 11) else ("archived",)
        write_until(backups, "day %d has its log" % day, lambda: min(map(backups.time_of, wanted)) > then - 5)
    assert "mhactl backup prune --from" in refused(backups, "prune")  # as the service does after its first 15 minutes
    assert pathlib.Path(notes).read_text() == ""

    # An intruder has the host's key and credentials.
    node.host.stop(SERVICE)
    before = set(s3.files())
    source = "--from", s3.repository, "--key", backups.key, "--rclone-config"
    assert "--keep-days" in backups.mhactl("backup", "prune", *source, guarded, check=False).stderr
    refused(backups, "prune", *source, guarded, "--keep-days", "1", "--keep-monthly", "0")
    assert set(s3.files()) == before and pathlib.Path(notes).read_text()

    # Elsewhere, with other credentials and a clock of its own. By that, nothing is old yet.
    def prune(host):
        return host.run_command("env", "MHACTL_BACKUP_CONF=%s/etc/backup.conf" % host.dir, host.program("mhactl"), "backup", "prune",
                                *source, s3.config, "--keep-days", "1", "--keep-monthly", "0", check=True).stdout

    assert "Removed the copy" not in prune(cluster.client)
    assert "Removed the copy" in backups.mhactl("backup", "prune", *source, s3.config, "--keep-days", "1", "--keep-monthly", "0").stdout
    node.host.start(SERVICE)
    write(cluster)
    then = time.time() + 11 * 86400 + 2
    backups.wait("all is well", lambda: backups.time_of("archived") > then and backups.state()["ok"])
    with backups.restored() as server:
        assert server.query(TICKS) == node.server.query(TICKS)
