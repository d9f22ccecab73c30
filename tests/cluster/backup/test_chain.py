"""Copies that store only what has changed, go on after an interruption, and keep their pace."""

import concurrent.futures
import contextlib
import glob
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import pytest

from bed.backup import SERVICE, Backups
from bed.host import BedError, wait_for
from test_repository import flip

pytestmark = pytest.mark.full
KINDS = ["mariadb", "mysql", "postgresql", "galera"]
BATCH = 10000  # rows, 10 MB


class Shop(Backups):
    def __init__(self, make_cluster, kind, batches=2, keys={}, **layout):
        layout = layout or ({} if kind == "galera" else {"data": ("db1",), "arbiter": None})
        super().__init__(make_cluster(kind=kind, profile="wan", **layout), **{"verify_days": 0, **keys})
        self.primary = self.cluster.begin(writer=False)
        self.query = self.primary.server.query
        self.query("CREATE TABLE shop.n (i INT PRIMARY KEY)", "INSERT INTO shop.n VALUES " + ",".join("(%d)" % i for i in range(BATCH)),
                   "CREATE TABLE shop.item (id INT PRIMARY KEY, v INT NOT NULL, body VARCHAR(1000) NOT NULL)")
        self.fill(range(batches))
        self.begin()
        self.copier = next(node for node in self.cluster.data if self.copies()[0].endswith(node.name))

    def fill(self, batches):
        digest = "encode(sha512(CONCAT(i, '/%d')::bytea), 'hex')" if self.cluster.kind == "postgresql" else "SHA2(CONCAT(i, '/%d'), 512)"
        for batch in batches:
            self.query("INSERT INTO shop.item SELECT i + %d, 0, RPAD(CONCAT(%s), 900, 'x') FROM shop.n" % (
                batch * BATCH, ", ".join(digest % (10 * batch + k) for k in range(6))), timeout_s=120)

    def content(self, server):
        return server.query("SELECT COUNT(*) AS n, SUM(v * id) AS v, SUM(ASCII(body) * id) AS body FROM shop.item", timeout_s=120)

    def copy(self, *options):
        said = self.mhactl("backup", "now", *options, node=self.copier).stdout
        return {**self.listed()[re.search(r"copy (\S+) is complete", said)[1]], "said": said}

    def check(self, *arguments):
        self.wait_archived()
        with self.restored(*arguments) as server:
            assert self.content(server) == self.content(self.primary.server)

    def spawn(self, *arguments):
        return self.run.spawn(self.command(self.copier, *arguments), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def set(self, **keys):
        with open(self.conf(self.copier), "a") as f:
            f.write("".join("%s = %d;\n" % item for item in keys.items()))


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=[pytest.mark.quick] * (kind in ("mariadb", "postgresql"))) for kind in KINDS])
def test_a_chain_restores_exactly(make_cluster, kind):
    shop = Shop(make_cluster, kind)
    shop.query("CREATE TABLE shop.gone AS SELECT * FROM shop.n" if kind == "postgresql" else "CREATE TABLE shop.gone LIKE shop.n",
               "CREATE TABLE shop.small (i INT PRIMARY KEY)", "INSERT INTO shop.small SELECT i FROM shop.n",
               *["VACUUM FREEZE"] * (kind == "postgresql"))
    shop.query("CHECKPOINT" if kind == "postgresql" else "FLUSH TABLES shop.item FOR EXPORT")
    full = shop.copy("--full")
    assert full["base"] is None

    shop.query("UPDATE shop.item SET v = 1 WHERE id > %d" % (2 * BATCH - 200), "DROP TABLE shop.gone")
    second = shop.copy()
    assert second["base"] == full["name"] and "changes since " + full["name"] in shop.mhactl("backup", "list").stdout
    assert second["stored_bytes"] < full["stored_bytes"] / 3, second["said"]
    shop.wait_archived()
    then, at_second = shop.moment().isoformat(), shop.content(shop.primary.server)
    time.sleep(1.1)  # a target has whole seconds on MariaDB

    shop.query("TRUNCATE shop.small", "INSERT INTO shop.small VALUES (7)",
               "ALTER TABLE shop.small RENAME TO %sless" % ("shop." * (kind != "postgresql")),
               "UPDATE shop.item SET v = 2 WHERE MOD(id, 1000) = 0")
    third = shop.copy()
    assert third["base"] == second["name"]
    shop.query("UPDATE shop.item SET v = 3 WHERE id = 5")
    shop.check()
    with shop.restored(then) as server:
        assert shop.content(server) == at_second
    assert "Restored the copy " + third["name"] in shop.mhactl("backup", "verify", node=shop.copier).stdout

    directory, result = shop.by_hand()
    assert result.returncode == 0 and third["name"] in result.stderr, result.stderr
    with shop.serving(directory) as server:
        assert shop.content(server) == shop.content(shop.primary.server)
        assert server.query("SELECT i FROM shop.less") == [{"i": 7}]


@pytest.mark.quick
def test_a_copy_by_hand_does_not_wait_for_the_next_interval(make_cluster):
    """The bed's commands run outside the service's PID namespace, as in a container next to it."""
    shop = Shop(make_cluster, "postgresql", batches=0, keys={"interval_s": 60}, data=("db1", "db2"))
    shop.query("INSERT INTO shop.n VALUES (-1)")
    shop.mhactl("backup", "now", timeout_s=30)


@pytest.mark.separate_users
@pytest.mark.parametrize("kind", KINDS[:3])
def test_an_interrupted_copy_and_restore_go_on(make_cluster, kind):
    shop = Shop(make_cluster, kind, batches=1)
    shop.fill(range(1, 14))
    # Otherwise autovacuum may rewrite the new pages between the two attempts, and then they have to be sent again.
    shop.query(*(["VACUUM (FREEZE, ANALYZE)", "CHECKPOINT"] if kind == "postgresql" else ["FLUSH TABLES shop.item FOR EXPORT"]))
    whole = shop.copy("--full")
    shop.set(copy_rate_mb=60, threads=1)
    known, copier = set(shop.files("line-*/copy/*/sums/??????")), shop.spawn("backup", "now", "--full")
    stored_parts = len([path for path in known if whole["name"] in path]) - 2
    wait_for("most parts are stored", lambda: len(set(shop.files("line-*/copy/*/sums/??????")) - known) >= stored_parts, 120, 0.01)
    copier.kill()
    copier.wait()
    interrupted, = (name for name, copy in shop.listed().items() if copy["state"] == "unfinished")
    sent = sum(os.path.getsize(path) for path in shop.parts() if interrupted in path)
    resumed = shop.copy("--full")
    assert interrupted in resumed["said"] and resumed["base"] is None
    assert sent > 0.3 * whole["stored_bytes"] and sent + resumed["stored_bytes"] < 1.15 * whole["stored_bytes"]
    shop.mhactl("backup", "prune")
    assert shop.listed()[interrupted]["continued"]

    # The repository fails at the last layer. Then the first part is spoilt, which the second attempt must not need.
    shop.wait_archived()
    first, last = min(path for path in shop.parts() if interrupted in path), os.path.dirname(max(shop.parts()))
    directory, content = shop.new_directory(), shop.content(shop.primary.server)
    for place in ("--into", directory), ("--over", "--yes"):
        os.rename(last, last + ".away")
        os.symlink("parts.away", last)
        said = shop.mhactl("restore", "--to", "latest", *place, check=False).stderr
        assert "the same command goes on" in said, said
        os.unlink(last)
        os.rename(last + ".away", last)
        flip(first)
        said = shop.mhactl("restore", "--to", "latest", *place)
        assert "from the last attempt" in said.stdout and "earlier copy" not in said.stderr
        flip(first)
    with shop.serving(directory) as server:
        assert shop.content(server) == content == shop.content(shop.cluster.wait_primary().server)


@pytest.mark.parametrize("kind", ["mariadb", "postgresql"])
def test_damage_to_a_layer_is_seen_and_leads_to_a_full_copy(make_cluster, kind):
    shop = Shop(make_cluster, kind)
    first, = shop.parts()[:1]
    shop.query("UPDATE shop.item SET v = 1 WHERE id = 1")
    second = shop.copy()
    assert second["base"]
    shop.copier.host.stop(SERVICE)
    flip(first)
    assert first + ": damaged" in shop.mhactl("backup", "verify", check=False).stderr
    shop.start(shop.copier)
    shop.wait("a new copy", lambda: len(shop.copies()) == 3, 120)
    assert list(shop.listed().values())[-1]["base"] is None
    shop.check()
    shop.mhactl("backup", "verify")

    flip(shop.files("line-*/copy/*/sums/*")[-1])
    fourth = shop.copy()
    assert fourth["base"] is None and "damaged" in fourth["said"]

    # A rule by age removes a layer, and the status must not go on vouching for the copy on top of it.
    fifth = shop.copy()
    assert fifth["base"] == fourth["name"]
    shutil.rmtree(next(path for path in shop.copies() if path.endswith(fourth["name"])))
    assert shop.listed()[fifth["name"]]["state"] == "damaged"
    shop.copier.host.signal(SERVICE, signal.SIGHUP)
    shop.wait("a new copy", lambda: os.path.basename(shop.copies()[-1]) > fifth["name"], 120)
    shop.check()


def test_retention_keeps_a_chain_whole(make_cluster):
    shop = Shop(make_cluster, "postgresql", keys={"keep_days": 1, "full_days": 5}, data=("db1",), arbiter=None, clocks=True)
    bases = []
    for day in range(2, 10, 2):
        shop.query("UPDATE shop.item SET v = %d WHERE id = %d" % (day, day), "SELECT pg_switch_wal()")
        newest = shop.copies()[-1]
        shop.primary.clock.jump(day * 86400)
        shop.wait("a copy on day %d" % day, lambda: shop.copies()[-1] > newest, 120)
        then = time.time() + day * 86400 + 3
        shop.wait("the log goes on", lambda: shop.query("UPDATE shop.n SET i = i WHERE i = 0") or shop.time_of("archived") > then)
        bases.append(list(shop.listed().values())[-1]["base"])
        shop.mhactl("backup", "prune")
        assert {copy["state"] for copy in shop.listed().values()} == {"complete"}
        with shop.restored() as server:
            assert shop.content(server) == shop.content(shop.primary.server)
    assert [base is None for base in bases] == [False, False, True, False]


@pytest.mark.separate_users
def test_a_note_in_somebody_elses_directory_counts_for_nothing(make_cluster):
    shop = Shop(make_cluster, "postgresql", batches=1)
    directory = shop.cluster.client.directory("theirs", 4321, 0o777)
    note = shop.cluster.client.file("theirs/.mha4rdb-unpacking", "another copy")
    assert "is not empty" in shop.mhactl("restore", "--to", "latest", "--into", directory, check=False).stderr
    assert os.listdir(directory) == [os.path.basename(note)]


def test_whole_streams_on_request(make_cluster):
    """As release 0.3.0 and its script read them."""
    shop = Shop(make_cluster, "postgresql", batches=1, keys={"full_days": 0})
    assert shop.copy()["base"] is None and not shop.parts()
    listing = subprocess.check_output(["sh", "-c", 'cat "$0"/base.* | age -d -i "$1" | zstd -d | tar -t', shop.copies()[-1], shop.key], text=True)
    assert "global/pg_control" in listing
    shop.check()


def test_a_copy_packs_as_many_parts_at_once_as_it_has_threads(make_cluster):
    """Each packer is stopped as soon as it is seen, so they pile up to the limit."""
    shop = Shop(make_cluster, "postgresql", batches=16)

    def packers(pid):
        with contextlib.suppress(OSError):
            if any("memfd:packed" in os.readlink(path) for path in glob.glob("/proc/%d/fd/*" % pid)):
                return {pid}
            return set().union(*map(packers, map(int, pathlib.Path("/proc/%d/task/%d/children" % (pid, pid)).read_text().split())))
        return set()

    def hold(pid):
        for packer in packers(pid) - held:
            os.kill(packer, signal.SIGSTOP)
            held.add(packer)
        return len(held)

    for threads in 1, 3:
        conf, held = pathlib.Path(shop.conf(shop.copier)), set()
        conf.write_text(re.sub("threads = .*\n", "", conf.read_text()) + "threads = %d;\n" % threads)
        copier = shop.spawn("backup", "now", "--full")
        wait_for("that many are at work", lambda: hold(copier.pid) >= threads, 60, 0.002)
        with pytest.raises(BedError):
            wait_for("one more is at work", lambda: hold(copier.pid) > threads, 10, 0.002)
        for packer in held:
            os.kill(packer, signal.SIGCONT)
        assert copier.wait() == 0, copier.stdout.read()


def test_the_clone_of_mysql_keeps_to_the_rate(make_cluster):
    shop = Shop(make_cluster, "mysql", batches=16)
    shop.set(copy_rate_mb=20)
    copier, began = shop.spawn("backup", "now"), {}
    for line in copier.stdout:
        began.setdefault(re.match(r"\w*", line)[0], time.monotonic())
        if line == "cloning\n":
            assert shop.query("SELECT @@clone_max_data_bandwidth AS rate")[0]["rate"] in range(1, 21)
    assert copier.wait() == 0 and began["copying"] - began["cloning"] > 6, "over 200 MB, of which the first go through at any speed"
    assert shop.query("SELECT @@clone_max_data_bandwidth AS rate") == [{"rate": 0}]


def test_a_copy_keeps_its_rate_and_yields_while_commits_wait(make_cluster):
    shop = Shop(make_cluster, "postgresql", batches=3, data=("db1", "db2"))
    shop.set(copy_rate_mb=20)
    began = time.monotonic()
    copy = shop.copy()
    assert time.monotonic() - began > 0.9 * copy["bytes"] / 20e6

    # The replica stops acknowledging for a while, too short for it to be taken out.
    copier = shop.spawn("backup", "now")
    while "copying" not in copier.stdout.readline():
        assert copier.poll() is None
    receiver = shop.copier.server.process("walreceiver")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        os.kill(receiver, signal.SIGSTOP)
        waiting = pool.submit(shop.query, "UPDATE shop.item SET v = 1 WHERE id = 1", timeout_s=60)
        concurrent.futures.wait([waiting], 3)
        os.kill(receiver, signal.SIGCONT)
    waiting.result()
    said = copier.stdout.read()
    assert copier.wait() == 0 and "it gave way to other work" in said, said
