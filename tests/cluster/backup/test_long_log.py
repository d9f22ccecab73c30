"""A long log: it is replayed while it is fetched, and the number of its pieces costs little."""

import contextlib
import os
import pathlib
import resource
import shutil
import subprocess

import pytest

from bed.backup import SERVICE
from bed.chain import Chain
from bed.galera_cluster import FORMS
from bed.host import wait_for
from test_replay import Site, column

BATCH_ENDS = [16, 144]  # of the first pieces, which are fetched together
MARK = "written before the piece that is held back"
# It fetches a piece that `held` names only once the piece's verdict is there, and fails unless that is 0.
RCLONE = """#!/bin/sh
case " $* " in *" copy "*) ;; *) exec {rclone} "$@";; esac
names=$(cat)
for piece in $(echo "$names" | grep -oFf {folder}/held); do
    until [ -s {folder}/$piece ]; do sleep 0.1; done
    [ "$(cat {folder}/$piece)" = 0 ] || {{ echo the remote has gone >&2; exit 1; }}
done
echo "$names" | {rclone} "$@"
"""


def stop_archiving(site):
    site.wait_archived()
    for node in site.cluster.data:
        node.host.stop(SERVICE)
    return Chain(site)


class HeldRestore:
    """From a remote that holds those pieces back."""

    def __init__(self, site, held):
        self.directory = pathlib.Path(site.new_directory())
        self.folder = pathlib.Path(site.new_directory())
        self.folder.mkdir()
        self.held = list(held)
        (self.folder / "held").write_text("\n".join(held))
        (self.folder / "rclone").write_text(RCLONE.format(rclone=shutil.which("rclone"), folder=self.folder))
        (self.folder / "rclone").chmod(0o755)
        config = site.cluster.client.file("rclone.conf", "[disk]\ntype = local\n")
        command = site.command(site.cluster.data[0], "restore", "--to", "latest", "--into", str(self.directory),
                               "--from", "rclone:disk:" + site.repository, "--key", site.key, "--rclone-config", config)
        command = [word.replace("PATH=", "PATH=%s:" % self.folder) for word in command]
        self.process = site.run.spawn(command, env={**os.environ, "PATH": "%s:%s" % (self.folder, os.environ["PATH"])},
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def wait(self, what, condition):
        def seen():
            assert self.process.poll() is None, self.process.stdout.read()
            return condition()
        wait_for(what, seen, 40, 0.2)

    def has_mark(self, pattern):
        for path in self.directory.glob(pattern):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file() and MARK.encode() in path.read_bytes():
                    return True
        return False

    def let_go(self, status=0):
        (self.folder / self.held.pop(0)).write_text(str(status))

    def end(self, status):
        """What it printed."""
        self.let_go(status)
        printed = self.process.communicate(timeout=120)[0]
        assert self.process.returncode == status, printed
        return printed


def hold_back(site, *cuts):
    """Puts empty pieces after so many archived ones, so that the next begins a later batch. Returns the names of those."""
    chain, pieces, held = stop_archiving(site), [], []
    for begin, end, padding in zip((0, *cuts), cuts, BATCH_ENDS[-len(cuts):]):
        pieces += [piece for piece in chain.pieces[begin:end] if piece.head["from"] != piece.head["to"]]
        pieces += [chain.empty_after(chain.pieces[end - 1])] * padding
        held.append(len(pieces))
    paths = chain.write(pieces + chain.pieces[cuts[-1]:])
    return [paths[index].name for index in held]


def check_failed_fetch(site, held, wait_replayed):
    restore = HeldRestore(site, held)
    wait_replayed(restore)
    assert "the remote has gone" in restore.end(1)
    assert not list(restore.directory.glob("*"))
    assert subprocess.run(["pgrep", "-f", str(restore.directory) + "( |/|$)"]).returncode == 1


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", pytest.param("galera", marks=pytest.mark.separate_users)])
def test_the_binary_log_is_replayed_before_its_end_is_fetched(make_cluster, kind):
    """An XA transaction and a temporary table are open where the fetch stalls. Galera replicates neither."""
    site = Site(make_cluster, **(FORMS[2] if kind == "galera" else {"kind": kind}))
    site.begin()
    cuts = []
    with contextlib.closing(site.server.connect(timeout_s=60)) as connection:
        def session(*statements):
            for statement in statements:
                connection.cursor().execute(statement)

        site.sql("CREATE TABLE shop.note (t VARCHAR(99) PRIMARY KEY)", "INSERT INTO shop.note VALUES ('%s')" % MARK)
        if kind != "galera":
            site.sql("XA START 'x'", "INSERT INTO shop.item VALUES (2)", "XA END 'x'", "XA PREPARE 'x'")
            session("SET binlog_format = STATEMENT", "CREATE TEMPORARY TABLE shop.own (i INT)", "INSERT INTO shop.own VALUES (3)")
        for table in "first", "second":
            site.sql("CREATE TABLE shop.%s (i INT PRIMARY KEY)" % table)
            site.wait_archived()
            cuts.append(len(site.pieces()))
        session(*["INSERT INTO shop.item VALUES (2), (3)"] if kind == "galera" else ["INSERT INTO shop.item SELECT i FROM shop.own"])
    site.sql(*["XA COMMIT 'x'"] * (kind != "galera"), "INSERT INTO shop.item VALUES (4)")
    held = hold_back(site, *cuts)

    def wait_replayed(restore):
        restore.wait("the first part is replayed", (restore.directory / "shop/first.ibd").exists)
        assert not (restore.directory / "shop/second.ibd").exists()
        restore.let_go()
        restore.wait("the second part is replayed", (restore.directory / "shop/second.ibd").exists)
        restore.wait("the first is removed", lambda: not restore.has_mark(".mha4rdb-replay/*"))

    restore = HeldRestore(site, held)
    wait_replayed(restore)
    restore.end(0)
    with site.serving(str(restore.directory)) as server:
        assert column(server, "SELECT i FROM shop.item ORDER BY i") == [1, 2, 3, 4] and column(server, "SELECT t FROM shop.note") == [MARK]
        assert not server.query("XA RECOVER")
    check_failed_fetch(site, held, wait_replayed)


@pytest.mark.full
@pytest.mark.separate_users
def test_postgresql_replays_before_the_end_is_fetched(make_cluster):
    """The late WAL has all that a server must know at its start: more prepared transactions, other settings, a tablespace and a new timeline."""
    site = Site(make_cluster, "postgresql", server_extra="max_prepared_transactions = 1\n")
    node = site.cluster.data[0]
    site.begin()

    def prepare(number):
        site.sql("BEGIN; INSERT INTO shop.item VALUES ({0}); PREPARE TRANSACTION '{0}'".format(number))

    def use_segments():
        """With rows, for the server reads some way ahead of what it replays."""
        for _ in range(5):
            site.sql("SELECT pg_switch_wal()", "CHECKPOINT", "INSERT INTO shop.filler SELECT generate_series(1, 10000)")
        site.wait_archived()

    site.sql("CREATE TABLE shop.filler (i int)", "CREATE TABLE shop.note (t text)", "INSERT INTO shop.note VALUES ('%s')" % MARK)
    note = site.server.value("SELECT pg_relation_filepath('shop.note')")
    prepare(2)
    use_segments()
    early_count = len(site.pieces())
    place = node.host.directory("place", site.run.users.database, 0o700)
    site.sql("CREATE TABLESPACE late LOCATION '%s'" % place, "CREATE TABLE shop.late TABLESPACE late AS SELECT 1 AS i")
    use_segments()
    node.power_off()
    node.server.configure("max_prepared_transactions = 3\ntrack_commit_timestamp = on\n")
    node.power_on()
    site.wait("the server is the primary again", lambda: node.server.answers() and node.server.writable())
    prepare(3)
    prepare(4)
    site.sql("COMMIT PREPARED '2'", "COMMIT PREPARED '3'")
    times = "SELECT i, pg_xact_commit_timestamp(xmin) FROM shop.item WHERE i = 3"
    expected = site.sql(times)
    use_segments()
    site.sql("INSERT INTO shop.item VALUES (5)")
    held = hold_back(site, early_count)
    live = {path: path.stat().st_mtime_ns for path in pathlib.Path(place).rglob("*")}

    def wait_replayed(restore):
        restore.wait("the early WAL is replayed", lambda: restore.has_mark(note))
        restore.wait("and removed", lambda: not restore.has_mark("pg_wal/*"))

    restore = HeldRestore(site, held)
    wait_replayed(restore)
    assert "undecided at the target: 1." in restore.end(0)
    with site.serving(str(restore.directory), "--track-commit-timestamp=on") as server:
        assert column(server, "SELECT i FROM shop.item ORDER BY i") == [1, 2, 3, 5] and server.query(times) == expected
        assert column(server, "SELECT gid FROM pg_prepared_xacts") == ["4"] and column(server, "TABLE shop.late") == [1]
    assert {path: path.stat().st_mtime_ns for path in pathlib.Path(place).rglob("*")} == live
    check_failed_fetch(site, held, wait_replayed)


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("postgresql", marks=[pytest.mark.full, pytest.mark.separate_users])])
def test_a_thousand_pieces_cost_little(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.begin()
    site.sql("INSERT INTO shop.item VALUES (2)", "CREATE TABLE shop.gone (i INT PRIMARY KEY)", "DROP TABLE shop.gone")
    chain = stop_archiving(site)

    def cost_s(*arguments):
        """The processor's time, of all processes."""
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        site.mhactl(*arguments)
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before

    costs = []
    for pieces in [chain.joined()], chain.spread(1000):
        chain.write(pieces)
        directory = site.new_directory()
        costs.append([cost_s("restore", "--to", "latest", "--into", directory), cost_s("backup", "find", "--since", "1h")])
        with site.serving(directory) as server:
            assert column(server, "SELECT i FROM shop.item ORDER BY i") == [1, 2]
    print("a restore and a search, for one piece and for all:", costs)
    for one_s, many_s in zip(*costs):
        assert many_s - one_s < (2 if site.run.variant == "release" else 6)
