"""The backup service through failovers and storage faults, judged by what a restore holds."""

import contextlib
import os
import pathlib
import signal
import subprocess
import threading
import time

import pytest

import series
from bed import faults, rows
from bed.backup import SERVICE, Backups
from bed.server import ERRORS

pytestmark = [pytest.mark.full, pytest.mark.separate_users]
ON_ALL = pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
INSERT = "INSERT INTO shop.writes VALUES (%d, 0, '')"
LITTLE_WAL = "wal_keep_size = 0\nmax_slot_wal_keep_size = 16MB\nmax_wal_size = 16MB\n"


class Story(Backups):
    """A running cluster whose repository has a disk of its own."""

    def __init__(self, run, make_cluster, kind, keys=None, **options):
        faults.own_mounts()
        self.disk = faults.Disk(run, "store", 128)
        os.chown(self.disk.folders[0], run.users.agent, run.users.agent)
        super().__init__(make_cluster(kind=kind, **options), self.disk.folders[0], **keys or {})
        self.primary = self.cluster.begin(writer=False)
        self.cluster.end_writing()
        self.last_key, self.acknowledged, self.done = 0, 0, threading.Event()
        self.between_writes = threading.Lock()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()
        self.replica = self.cluster.other(self.primary)
        self.begin()
        self.wait("the copy is verified", lambda: self.state().get("verified"))

    def write(self):
        """The bed's writer measures outages, and is too impatient for a machine that is busy with copies."""
        while not self.done.wait(0.2) and self.cluster.client.pid:
            with contextlib.suppress(*ERRORS), contextlib.closing(self.primary.server.connect_app()) as session:
                while not self.done.wait(0.05):
                    with self.between_writes:
                        self.last_key += 1
                        session.cursor().execute(INSERT % self.last_key)
                        self.acknowledged += 1

    def lines(self):
        return len(self.files("line-*"))

    def wait_line(self, number):
        self.wait("line %d has a copy" % number, lambda: self.files("line-%04d-*/copy/*/manifest.json" % number), 120)

    def wait_told(self, node, words):
        self.wait("%s reports: %s" % (node.name, words), lambda: any(
            fault["node"] == node.name and words in fault["problem"] for fault in self.state()["faults"]))

    def writes_go_on(self, count=10):
        count += self.acknowledged
        self.wait("writes are acknowledged", lambda: self.acknowledged >= count)

    def failed_over(self):
        self.primary, self.replica = self.cluster.wait_primary(60, but=self.primary), self.primary

    def archive_goes_on(self):
        epoch = self.cluster.status(self.primary)["primary"]["epoch"]
        self.wait("the new primary archives", lambda: self.files("line-*/log/*/?????????.e%d.*.age" % epoch), 15)

    def stuck_upload(self):
        """Freezes the repository. Returns the piece that is on its way, and the process that writes it."""
        spool = pathlib.Path(self.primary.host.dir, "backup")

        def writer():
            for pid in self.primary.host.processes("mha4rdb-backup"):
                with contextlib.suppress(OSError):
                    if "\tD " in pathlib.Path("/proc/%d/status" % pid).read_text() and time.time() > (spool / "spool.label").stat().st_mtime + 1:
                        return pid

        self.disk.freeze()
        pid = self.wait("an upload hangs", writer)
        return (spool / "spool.piece").read_bytes(), pid

    def stored(self, piece):
        return [path for path in self.pieces() if pathlib.Path(path).read_bytes() == piece]

    @contextlib.contextmanager
    def unmounted(self):
        os.rename(self.folder, self.folder + ".away")
        yield
        assert not os.path.exists(self.folder)
        os.rename(self.folder + ".away", self.folder)

    def slots(self):
        return self.primary.server.query("SELECT wal_status FROM pg_replication_slots WHERE slot_name LIKE 'mha4rdb_archive_%'")

    def purge_log(self):
        def lost():
            self.writes_go_on(1)
            self.primary.server.query("SELECT pg_switch_wal()", "CHECKPOINT", timeout_s=30)
            return self.slots()[0]["wal_status"] == "lost"

        if self.cluster.kind == "postgresql":
            self.wait("the server gives up the archive's WAL", lost)
        else:
            self.primary.server.purge_logs()

    def rows_of_line(self, number):
        with self.restored("latest", "--line", str(number)) as server:
            return rows.written(server)

    def judge(self, lines):
        self.writes_go_on()
        self.done.set()
        self.writer.join()
        self.wait_archived()
        with self.restored() as server:
            assert rows.written(server) == rows.written(self.cluster.wait_primary().server)
        assert self.lines() == lines


def insert(node, key):
    node.server.query(INSERT % key, timeout_s=30)


@ON_ALL
def test_failover_during_a_copy_and_an_upload(run, make_cluster, kind):
    story = Story(run, make_cluster, kind)
    piece, uploader = story.stuck_upload()
    copy = run.spawn(story.command(story.replica, "backup", "now"), stderr=subprocess.PIPE, text=True)
    assert "starting the copy" in copy.stderr.readline() and copy.stderr.readline()
    asleep = story.primary.host.processes("mha4rdb-backup")
    for pid in asleep:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
    story.primary.host.kill("database")
    story.failed_over()
    story.writes_go_on()
    story.disk.thaw()
    story.archive_goes_on()
    assert "being promoted" in copy.communicate(timeout=60)[1] and copy.returncode == 1
    assert len(story.copies()) == 1

    # The old primary's upload arrives after its successor has used the same number.
    assert not story.stored(piece)
    os.kill(uploader, signal.SIGCONT)
    late, = story.wait("the late piece arrives", lambda: story.stored(piece))
    assert len(story.files("line-*/log/*/%s.*.age" % os.path.basename(late).split(".")[0])) == 2
    for pid in set(asleep) & set(story.replica.host.processes("mha4rdb-backup")):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)
    story.judge(lines=1)


@ON_ALL
def test_a_void_tail_is_neither_archived_nor_acknowledged(run, make_cluster, kind):
    """The long lease lets the primary read its log and store a piece after it is cut off."""
    story = Story(run, make_cluster, kind, profile="wan")
    old = story.primary
    old.host.stop(SERVICE)
    story.writes_go_on(40)
    pieces = story.pieces()
    with story.between_writes:
        old.host.cut()
        acknowledged, void = story.acknowledged, story.last_key + 1
    story.wait("a commit waits", lambda: story.last_key == void and old.server.waiting_commits())
    old.host.start(SERVICE)
    story.wait("the primary archives", lambda: story.pieces() != pieces, 5)
    assert story.acknowledged == acknowledged
    story.failed_over()
    story.archive_goes_on()
    old.host.uncut()
    story.judge(lines=1)
    assert void not in rows.written(story.primary.server)


@ON_ALL
def test_forced_failover(run, make_cluster, kind):
    """What it gives up stays in the old line. The lone primary makes the new line's copy."""
    story = Story(run, make_cluster, kind)
    story.replica.power_off()
    story.writes_go_on()
    insert(story.primary, -1)
    story.wait_archived()
    story.primary.power_off()
    story.replica.power_on()
    story.wait("the failover is forced", lambda: story.mhactl(
        "failover", "--to", story.replica.name, "--accept-data-loss", "--old-primary-is-off", "--yes",
        node=story.replica, check=False).returncode == 0)
    story.failed_over()
    story.wait_line(2)
    assert "beginning line 2: a failover may have lost transactions" in story.primary.host.log(SERVICE)
    story.judge(lines=2)
    assert -1 in story.rows_of_line(1) and -1 not in rows.written(story.primary.server)


@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_reset_master(run, make_cluster, kind):
    story = Story(run, make_cluster, kind)
    insert(story.primary, -1)
    story.wait_archived()
    story.primary.server.query(series.reset_log(kind), timeout_s=20)
    story.writes_go_on()
    insert(story.primary, -2)
    story.wait_line(2)
    story.cluster.wait_in_sync(120)
    story.judge(lines=2)
    assert story.rows_of_line(1).keys() & {-1, -2} == {-1}


@ON_ALL
def test_rebuilt_node_is_promoted_while_the_repository_is_away(run, make_cluster, kind):
    story = Story(run, make_cluster, kind)
    with story.unmounted():
        story.wait_told(story.replica, "mounted")
        story.writes_go_on()
        story.mhactl("rebuild", "--node", story.replica.name, "--watch")
        story.cluster.wait_in_sync(120)
        story.primary.power_off()
        story.failed_over()
        story.writes_go_on()
    story.wait_line(2)
    story.judge(lines=2)


@ON_ALL
def test_repository_full_hung_and_gone(run, make_cluster, kind):
    story = Story(run, make_cluster, kind, {"timeout_s": 5}, server_extra=LITTLE_WAL * (kind == "postgresql"))
    host = story.primary.host
    story.disk.fill()
    story.wait_told(story.primary, "nearly full")
    story.writes_go_on()
    story.disk.make_room()
    story.wait_archived()

    piece, _ = story.stuck_upload()
    story.wait_told(story.primary, "no progress")
    story.writes_go_on()
    host.signal(SERVICE, signal.SIGKILL)
    story.wait("the service is dead", lambda: not host.running(SERVICE))
    story.disk.thaw()
    assert not story.stored(piece)
    host.start(SERVICE)
    before = rows.written(story.primary.server)
    story.wait_archived()
    assert story.stored(piece) and story.lines() == 1

    with story.unmounted():
        story.wait_told(story.primary, "mounted")
        story.writes_go_on()
        story.purge_log()
    story.wait_line(2)
    story.judge(lines=2)
    assert before.items() <= story.rows_of_line(1).items()

    # A stop archives what was acknowledged before it, but does not wait for a repository that hangs.
    insert(story.primary, -1)
    host.stop(SERVICE)
    assert -1 in story.rows_of_line(2)
    host.start(SERVICE)
    story.wait_archived()
    story.disk.freeze()
    insert(story.primary, -2)
    host.signal(SERVICE, signal.SIGTERM)
    story.wait("the service has stopped", lambda: not host.running(SERVICE), 12)
    story.disk.thaw()
    assert host.log(SERVICE).count("the last writes may not be archived") == 1


@ON_ALL
def test_now_damage_take_over_and_off(run, make_cluster, kind):
    story = Story(run, make_cluster, kind)
    first = story.time_of("copied")
    assert [path.endswith(story.replica.name) for path in story.copies()] == [True]
    assert "is complete in line 1" in story.mhactl("backup", "now", node=story.primary).stdout
    story.wait("the status shows it", lambda: story.time_of("copied") > first, 3)

    verified = story.time_of("verified")
    os.truncate(next(pathlib.Path(story.copies()[-1]).glob("parts/*")), 1000)
    assert story.mhactl("backup", "verify", check=False).returncode == 1
    story.wait("a new copy is made and verified", lambda: story.time_of("verified") > verified)

    # The primary may not write while the repository has another owner.
    story.mhactl("backup", "init", story.repository, "--take-over", node=story.replica)
    story.wait_told(story.primary, "take-over")
    pieces = story.pieces()
    story.replica.host.stop(SERVICE)
    story.start(story.replica)
    assert "not archiving" in story.mhactl("backup", "now", node=story.replica, check=False).stderr
    assert story.pieces() == pieces
    story.mhactl("backup", "init", story.repository, node=story.primary)
    story.primary.host.stop(SERVICE)
    story.start(story.primary)
    story.wait_line(2)
    story.judge(lines=2)

    assert kind != "postgresql" or story.slots()
    for node in story.cluster.data * 2:
        story.mhactl("backup", "off", node=node)
        story.wait("the service has gone", lambda: not node.host.running(SERVICE), 5)
        assert os.path.exists(story.conf(node) + ".off") and not os.path.exists(story.conf(node))
    assert os.path.exists(story.key) and (kind != "postgresql" or not story.slots())
    story.wait("the status shows no backups", lambda: not story.state(), 10)
