"""What a restore of MariaDB or MySQL holds, and what it leaves alone."""

import contextlib
import copy
import os
import pathlib
import re
import subprocess

import pytest

import series
from bed import binlog_server, mariadb, mysql, rows
from bed.backup import Backups
from bed.cluster import KINDS
from bed.host import wait_for
from bed.server import as_user

pytestmark = pytest.mark.full
PATIENT = "probe_timeout_ms = 120000; standstill_timeout_ms = 120000;\n"  # a restore shares the processors and the disk
both = pytest.mark.parametrize("kind", ["mariadb", "mysql"])


def begin(make_cluster, kind, writer=False, **options):
    cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT, **options)
    backups = Backups(cluster, verify_days=0)
    primary = cluster.begin(writer=writer, pace_ms=20)
    primary.server.query("CREATE DATABASE d", "CREATE TABLE d.item (i INT PRIMARY KEY, b LONGBLOB)")
    return cluster, backups, primary.server


def contents(server):
    tables = ["d.`%s`" % name for row in server.query("SHOW TABLES FROM d") for name in row.values()]
    sums = {row["Table"]: row["Checksum"] for row in server.query("CHECKSUM TABLE " + ", ".join(tables), timeout_s=120)}
    assert None not in sums.values(), sums
    return sums, sorted(row["data"] for row in server.query("XA RECOVER"))


def prepare(server, name, number):
    server.query("XA START '%s'" % name, "INSERT INTO d.item VALUES (%d, '')" % number, "XA END '%s'" % name, "XA PREPARE '%s'" % name)


def drop(backups, server, table):
    """Returns the target just before that."""
    server.query("DROP TABLE IF EXISTS " + table)
    backups.wait_archived()
    events = server.query("SHOW BINLOG EVENTS IN '%s'" % os.path.basename(server.binlogs()[-1]))
    at = max(i for i, event in enumerate(events) if "DROP TABLE IF EXISTS `d`" in event["Info"])
    return "before:" + re.search(r"[0-9a-f]+-[-0-9a-f:]+", events[at - 1]["Info"])[0]


@contextlib.contextmanager
def started_as_printed(backups, directory, printed):
    start, connect = (re.search(pattern, printed, re.M)[1] for pattern in (r"^ +(.*--datadir=.*) &$", r"^ +(.*--protocol=socket.*)$"))
    process = backups.run.spawn(["unshare", "--net", *as_user(backups.run), "sh", "-c", "exec " + start], cwd="/")
    server, folder = copy.copy(backups.cluster.data[0].server), os.open(directory, os.O_RDONLY)
    server.socket = "/proc/self/fd/%d/restored.sock" % folder
    try:
        wait_for("it answers", lambda: process.poll() is not None or server.answers(), 120, 0.1)
        assert process.poll() is None, pathlib.Path(directory, "restored.err").read_text()
        assert not server.query("SHOW ALL SLAVES STATUS" if server.KIND == "mariadb" else "SHOW REPLICA STATUS")
        assert len(pathlib.Path("/proc/%d/net/tcp" % process.pid).read_text().splitlines()) == 1
        assert server.variable("skip_networking") and server.variable("event_scheduler") == "OFF"
        yield server
        subprocess.run(connect + " -u root -e SHUTDOWN", shell=True, env=backups.environment(), check=True)
        assert process.wait(60) == 0
    finally:
        process.kill()
        os.close(folder)


@both
def test_exact_target_with_xa_and_a_switchover(make_cluster, kind):
    cluster, backups, server = begin(make_cluster, kind, writer=True)
    server.query("CREATE TABLE d.victim (i INT PRIMARY KEY)", "CREATE TABLE d.keyless (i INT)")
    for number, name in enumerate(["commits", "rolls-back"]):
        prepare(server, name, number)
    replica = cluster.other(cluster.primary())
    wait_for("the replica has prepared both", lambda: len(replica.server.query("XA RECOVER")) == 2)
    backups.begin()
    server.query("XA COMMIT 'commits'", "XA ROLLBACK 'rolls-back'", "INSERT INTO d.keyless VALUES (1), (1)",
                 "CREATE USER later@localhost IDENTIFIED BY 'x'", "GRANT SELECT ON d.* TO later@localhost")
    wait_for("a switchover", lambda: cluster.mhactl("switchover", "--to", replica.name, node=replica).returncode == 0, 60, 1)
    cluster.wait_in_sync()
    server = replica.server
    prepare(server, "open", 2)
    server.query("INSERT INTO d.victim VALUES (1)")
    before = contents(server)
    target = drop(backups, server, "d.victim")
    server.query("XA COMMIT 'open'")
    cluster.stop_writer()
    backups.wait_archived()

    directory = backups.new_directory() + " it's 13:15 " + "long" * 25
    printed = backups.mhactl("restore", "--to", target, "--into", directory).stdout
    assert "still prepared at the target: 1." in printed
    with started_as_printed(backups, directory, printed) as restored:
        assert contents(restored) == before and restored.has_user("later")
        written = rows.written(restored)
        restored.query("XA COMMIT 'open'")
        assert [row["i"] for row in restored.query("SELECT i FROM d.item")] == [0, 2]

    directory = backups.new_directory()
    backups.mhactl("restore", "--to", "latest", "--into", directory)
    with backups.serving(directory, "--log-bin=mysql-bin") as restored:
        assert contents(restored) == contents(server) and rows.written(restored) == rows.written(server)
        mark = "SELECT written_us FROM mha4rdb.probe WHERE id = 2"
        assert restored.query(mark) != server.query(mark) and not restored.query("SELECT * FROM mha4rdb.epoch")
        if kind == "mariadb":
            assert int(restored.position().split("-")[2]) > 10 ** 9 and restored.variable("gtid_slave_pos") == restored.position()
        else:
            assert restored.variable("server_uuid") not in server.position()

    directory, result = backups.by_hand(target)
    assert result.returncode == 0, result.stderr
    with backups.serving(directory) as restored:
        assert contents(restored) == before and rows.written(restored) == written and restored.has_user("later")


def initialised_with(monkeypatch, kind, options):
    monkeypatch.setattr({"mariadb": mariadb, "mysql": mysql}[kind], "run_as_user",
                        lambda run, command, text="": binlog_server.run_as_user(run, command + ["--" + o for o in options], text))

    class Odd(KINDS[kind]):
        @classmethod
        def template(cls, run, nodes, variant=""):
            return super().template(run, nodes, repr(options))

        def configuration(self):
            """Absolute paths, which a restore on the same host must not follow."""
            paths = ["innodb_undo_directory=%s", "innodb_log_group_home_dir=%s", "innodb_data_home_dir=%s"]
            return super().configuration() + "".join(line + "\n" for line in options + [path % self.datadir for path in paths])

    return Odd


@both
def test_odd_settings_and_data(make_cluster, monkeypatch, kind):
    fixed = ["innodb_page_size=8192", "lower_case_table_names=1", "innodb_data_file_path=ibdata1:12M;second:8M:autoextend"]
    fixed += ["innodb_undo_tablespaces=3"] * (kind == "mariadb")
    extra = "max_allowed_packet=256M\n" + "plugin_load_add=auth_socket.so\npartial_revokes=ON\n" * (kind == "mysql")
    cluster, backups, server = begin(make_cluster, kind, server_class=initialised_with(monkeypatch, kind, fixed), server_extra=extra)
    server.query("CREATE TABLE d.`Größe 1.isl` (i INT PRIMARY KEY, t TEXT, FULLTEXT (t)) ROW_FORMAT=COMPRESSED",
                 "CREATE TABLE d.flat (i INT PRIMARY KEY) ENGINE=MyISAM",
                 "CREATE DATABASE xtrabackup_x", "CREATE TABLE xtrabackup_x.t (i INT PRIMARY KEY)",
                 "CREATE TABLE shop.heap (i INT PRIMARY KEY) ENGINE=MEMORY", "INSERT INTO shop.heap VALUES (1)", timeout_s=60)
    if kind == "mariadb":
        for engine in ("MyISAM", "Aria", "CSV"):
            server.query("CREATE TABLE d.in_%s (i INT NOT NULL) ENGINE=%s" % (engine, engine), "INSERT INTO d.in_%s VALUES (1)" % engine)
    cluster.wait_settled()
    backups.begin()
    server.query("INSERT INTO D.`größe 1.ISL` VALUES (1, 'süß')", "INSERT INTO d.flat VALUES (1)", "UPDATE shop.heap SET i = 2",
                 "INSERT INTO d.item VALUES (1, REPEAT('x', 70000000))", "CREATE FUNCTION d.f() RETURNS INT DETERMINISTIC RETURN 1", timeout_s=60)
    if kind == "mariadb":
        server.query("CREATE USER odd", "SET gtid_domain_id = 7", "INSERT INTO d.in_aria VALUES (2)")
    else:
        server.query("CREATE USER odd IDENTIFIED WITH auth_socket", "GRANT SELECT ON *.* TO odd", "REVOKE SELECT ON d.* FROM odd",
                     series.next_gtid_tagged("tag"), "INSERT INTO d.item VALUES (2, '')")
    expected = contents(server)
    backups.wait_archived()
    directory = backups.new_directory()
    printed = backups.mhactl("restore", "--to", "latest", "--into", directory).stdout
    with started_as_printed(backups, directory, printed) as restored:
        assert contents(restored) == expected and restored.has_user("odd")
        assert not restored.query("SELECT * FROM xtrabackup_x.t")
    directory, result = backups.by_hand()
    assert result.returncode == 0, result.stderr
    with backups.serving(directory, *("--" + option for option in fixed + extra.split())) as restored:
        assert contents(restored) == expected


@both
def test_tables_outside_the_data_directory_are_left_alone(make_cluster, run, kind):
    outside = pathlib.Path(run.dir, "outside")
    outside.mkdir()
    os.chown(outside, run.users.database, run.users.database)
    cluster, backups, server = begin(make_cluster, kind, server_extra="loose_innodb_directories=%s\n" % outside)
    primary = cluster.primary()

    def create(name, engine="InnoDB"):
        server.query("CREATE TABLE d.%s (i INT PRIMARY KEY) ENGINE=%s DATA DIRECTORY='%s'" % (name, engine, outside),
                     "INSERT INTO d.%s VALUES (1)" % name)

    backups.begin()
    cluster.other(primary).power_off()  # the hosts share one file system
    server.query("INSERT INTO d.item VALUES (1, '')", timeout_s=60)
    for name in ("kept", "emptied", "altered", "renamed", "again", "`süß #1`"):
        create(name)
    create("flat", "MyISAM")
    server.query("CREATE TABLE d.parted (i INT PRIMARY KEY) PARTITION BY HASH (i) (PARTITION p DATA DIRECTORY='%s')" % outside)
    result = backups.mhactl("backup", "now", node=primary, check=kind == "mariadb")
    assert kind == "mariadb" or "outside the data directory" in result.stderr
    server.query("TRUNCATE d.emptied", "ALTER TABLE d.altered FORCE", "RENAME TABLE d.renamed TO d.other", "DROP TABLE d.again",
                 "INSERT INTO d.kept VALUES (2)", "INSERT INTO d.flat VALUES (2)", "ALTER TABLE d.flat ADD j INT",
                 "ALTER TABLE d.other ADD j INT, ALGORITHM=COPY", timeout_s=60)
    create("again")
    expected = contents(server)
    backups.wait_archived()
    files = {path: path.stat().st_ino for path in outside.rglob("*")}
    directories = [backups.new_directory()]
    backups.mhactl("restore", "--to", "latest", "--into", directories[0], node=primary)
    if kind == "mariadb":
        directory, result = backups.by_hand()
        assert result.returncode == 0, result.stderr
        directories.append(directory)
    for directory in directories:
        os.rename(directory, directory + "-moved")  # as a restore in place does
        with backups.serving(directory + "-moved", "--loose-skip-symbolic-links") as restored:
            assert contents(restored) == expected
            restored.query("ALTER TABLE d.`süß #1` FORCE", "ALTER TABLE d.parted FORCE", "TRUNCATE d.kept", "DROP DATABASE d", timeout_s=60)
    assert {path: path.stat().st_ino for path in outside.rglob("*")} == files and contents(server) == expected


@both
def test_failures_name_their_cause_and_no_password_is_needed(make_cluster, kind):
    cluster, backups, server = begin(make_cluster, kind)
    server.unlogged("CREATE TABLE d.unlogged (i INT PRIMARY KEY)")
    # Only a server that starts on the copy enforces it: the bed needs root.
    server.query("UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.plugin', 'mysql_native_password', '$.authentication_string', PASSWORD('x')) "
                 "WHERE User = 'root'" if kind == "mariadb" else "UPDATE mysql.user SET account_locked = 'Y' WHERE User = 'root'")
    backups.begin()
    server.query("ALTER USER root@localhost " + ("IDENTIFIED BY ''" if kind == "mariadb" else "ACCOUNT UNLOCK"))
    server.query("INSERT INTO d.item VALUES (1, '')")
    moment = backups.moment().isoformat()
    backups.wait_archived()
    cluster.other(cluster.primary()).server.unlogged("CREATE TABLE d.unlogged (i INT PRIMARY KEY)")
    server.query("INSERT INTO d.unlogged VALUES (1)")
    backups.wait_archived()

    def refused():
        directory = backups.new_directory()
        result = backups.mhactl("restore", "--to", "latest", "--into", directory, check=False)
        assert result.returncode == 1 and not (os.path.exists(directory) and os.listdir(directory))
        return result.stderr

    assert re.search(r"the replay stopped.*d\.unlogged' doesn't exist", refused())
    with backups.restored(moment) as restored:
        assert len(restored.query("SELECT * FROM d.item")) == 1
    directory, result = backups.by_hand(moment)
    assert result.returncode == 0, result.stderr
    with backups.serving(directory) as restored:
        assert len(restored.query("SELECT * FROM d.item")) == 1
    result = backups.by_hand()[1]
    assert result.returncode != 0 and "d.unlogged" in result.stderr
    backups.rewrite(backups.copies()[-1] + "/manifest.json", server_version="5.5.1")
    assert "install %s 5.5," % server.NAME in refused()


@both
def test_one_large_transaction(make_cluster, kind):
    """MHA_LARGE_MB=1100 takes it beyond the largest packet."""
    cluster, backups, server = begin(make_cluster, kind,
                                     server_extra="loose_innodb_log_file_size=256M\nloose_innodb_redo_log_capacity=256M\n")
    backups.begin()
    inserts = ["INSERT INTO d.item VALUES (%d, REPEAT(RANDOM_BYTES(1024), 1024))" % i for i in range(int(os.environ.get("MHA_LARGE_MB", 80)))]
    server.query("BEGIN", *inserts, "COMMIT", "INSERT INTO d.item VALUES (-1, '')", timeout_s=300)
    backups.wait_archived(300)
    with backups.restored() as restored:
        assert contents(restored) == contents(server)
