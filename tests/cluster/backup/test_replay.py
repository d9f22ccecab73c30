"""What is called restorable restores, and all else is named: gaps, data that no copy has, and the transaction at which a replay stops."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import threading
import time

import pytest

import series
from bed import mariadb, settings
from bed.backup import Backups
from bed.faults import halted
from bed.host import REPOSITORY
from cures import look
from upgrade.releases import RELEASES, packages

PATIENT = "probe_timeout_ms = 120000; standstill_timeout_ms = 120000;\n"  # a restore shares the processors and the disk
full = pytest.mark.full
both = pytest.mark.parametrize("kind", ["mariadb", "mysql"])


class Site(Backups):
    """A cluster with the table shop.item, by default of one node. begin() switches its backups on."""

    def __init__(self, make_cluster, kind, keys=None, prepare=lambda cluster: None, **options):
        cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT, **{"data": ("db1",), "arbiter": None, **options})
        cluster.start_watch = lambda: None  # it would add transactions of its own
        prepare(cluster)
        super().__init__(cluster, verify_days=0, **keys or {})
        cluster.begin(writer=False, sync_timeout_s=180)
        self.sql("CREATE TABLE shop.item (i INT PRIMARY KEY)", "INSERT INTO shop.item VALUES (1)")

    @property
    def server(self):
        return self.cluster.wait_primary(120).server

    def sql(self, *statements):
        return self.server.query(*statements, timeout_s=120)

    @contextlib.contextmanager
    def result(self, target, *options):
        """A server on it. `printed` is what the restore said."""
        directory = self.new_directory()
        self.printed = self.mhactl("restore", "--to", target, "--into", directory, *options).stdout
        with self.serving(directory, *["--event-scheduler=OFF"] * (self.cluster.kind != "postgresql")) as server:
            yield server
        shutil.rmtree(directory)

    def items(self, *target):
        with self.result(*target) as server:
            return column(server, "SELECT i FROM shop.item ORDER BY i")

    def refused(self, target, *options, status=1):
        directory = self.new_directory()
        result = self.mhactl("restore", "--to", target, "--into", directory, *options, check=False)
        assert result.returncode == status and not (os.path.exists(directory) and os.listdir(directory)), result
        return result.stderr

    def listed(self):
        return json.loads(self.mhactl("backup", "list", "-o", "json").stdout)["lines"][-1]

    def faults(self):
        return {fault["name"]: fault["problem"] for fault in self.state().get("faults", ())}

    def wait_fault(self, name):
        return self.wait("the status shows " + name, lambda: self.faults().get(name))

    def wait_well(self):
        self.wait("all is well", lambda: self.state().get("ok"), 180)

    @contextlib.contextmanager
    def without_copies(self):
        path = self.cluster.data[0].host.dir + "/rebuild/copy.sock"
        os.rename(path, path + ".away")
        yield
        os.rename(path + ".away", path)


def column(server, statement):
    return [value for row in server.query(statement, timeout_s=60) for value in row.values()]


@full
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_no_statement_or_row_speaks_for_the_server(make_cluster, kind):
    """A definition has the lines with which the log's reader begins a later transaction. A row has the server's words for a failed one."""
    site = Site(make_cluster, kind)
    site.begin()

    def gtid(ahead):
        position = column(site.server, "SELECT @@global.gtid_binlog_pos" if kind == "mariadb" else "SELECT @@global.gtid_executed")[0]
        origin, number = re.fullmatch(r"(.*-)(\d+)" if kind == "mariadb" else r"(?s).*?([-\w]{36}:)(?:\d+-)?(\d+)", position).groups()
        return origin + str(int(number) + ahead)

    target = gtid(3)
    site.sql('CREATE TABLE shop.note (v VARCHAR(200) PRIMARY KEY) COMMENT "\n# at 4\n#260101  0:00:00 server id 1  end_log_pos 4 CRC32 0x0 '
             "\tGTID %s\nSET @@SESSION.GTID_NEXT= '%s'\n\"" % (target, target), "INSERT INTO shop.item VALUES (2)")
    row = "INSERT INTO shop.note VALUES (', Gtid %s, Internal MariaDB error code: 1\n')" % gtid(0)
    site.sql(row)
    assert gtid(0) == target
    site.server.unlogged("DELETE FROM shop.note")
    site.sql(row)
    failing = gtid(0)
    site.wait_archived()

    assert "--to before:%s;" % failing in site.mhactl("restore", "--to", "latest", "--into", site.new_directory(), check=False).stderr
    directory, result = site.by_hand("before:" + target)
    assert result.returncode == 0, result.stderr
    with site.serving(directory) as server:
        assert column(server, "SELECT i FROM shop.item ORDER BY i") == [1, 2] and not server.query("SELECT * FROM shop.note")


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("mysql", marks=full)])
def test_events_are_replayed_and_do_not_run(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.sql("SET GLOBAL event_scheduler = OFF", "CREATE EVENT shop.empties ON SCHEDULE EVERY 1 SECOND DO DELETE FROM shop.item")
    site.begin()
    site.sql("CREATE USER owner@localhost IDENTIFIED BY 'x'", "CREATE ROLE clerk", "GRANT SELECT ON shop.* TO clerk",
             "GRANT clerk TO owner@localhost",
             "CREATE DEFINER = owner@localhost EVENT shop.tidy ON SCHEDULE EVERY 1 SECOND DO DELETE FROM shop.item",
             "ALTER EVENT shop.tidy RENAME TO shop.tidier", "CREATE EVENT shop.gone ON SCHEDULE EVERY 1 DAY DO DO 0", "DROP EVENT shop.gone",
             "INSERT INTO shop.item VALUES (2)")
    if kind == "mysql":  # the tests' MariaDB has no libraries to load
        site.sql("CREATE FUNCTION service_release_locks RETURNS INT SONAME 'locking_service.so'")
    questions = ["SELECT i FROM shop.item", "SELECT EVENT_NAME, DEFINER FROM information_schema.EVENTS ORDER BY 1", "SELECT name FROM mysql.func",
                 "SELECT User FROM mysql.user ORDER BY 1", "SHOW GRANTS FOR owner@localhost"]
    expected = [column(site.server, question) for question in questions]
    site.wait_archived()
    with site.result("latest") as server:
        assert [column(server, question) for question in questions] == expected
    assert re.search("These events are disabled.*shop.tidier", site.printed)
    directory, result = site.by_hand()
    assert result.returncode == 0 and "lost their definer: shop.tidier" in result.stderr, result.stderr
    with site.serving(directory, "--event-scheduler=OFF") as server:
        server.query("ALTER EVENT shop.tidier COMMENT ''")
        assert [column(server, question) for question in questions] == expected


@full
@both
def test_an_expired_event_a_loaded_file_and_a_new_plugin(make_cluster, kind):
    site = Site(make_cluster, kind, server_extra="secure_file_priv=''\n")
    site.begin()
    site.sql("SET GLOBAL event_scheduler = OFF", "CREATE EVENT shop.brief ON SCHEDULE EVERY 1 SECOND ENDS NOW() + INTERVAL 2 SECOND DO DO 0")
    site.mhactl("backup", "now")
    site.sql("DO SLEEP(2)", "DROP EVENT shop.brief", "SET binlog_format = STATEMENT",
             "LOAD DATA INFILE '%s' INTO TABLE shop.item" % site.cluster.client.file("rows", "2\n3\n"))
    if kind == "mysql":
        site.sql("INSTALL PLUGIN simple_parser SONAME 'mypluglib.so'", "CREATE TABLE shop.note (t TEXT, FULLTEXT (t) WITH PARSER simple_parser)")
    site.wait_archived()
    assert site.items("latest") == [1, 2, 3]


def import_tablespace(site, source, name):
    site.sql("CREATE TABLE shop.%s LIKE shop.%s" % (name, source), "ALTER TABLE shop.%s DISCARD TABLESPACE" % name)
    folder = os.path.join(site.server.datadir, "shop")
    with contextlib.closing(site.server.connect(timeout_s=60)) as connection:
        connection.cursor().execute("FLUSH TABLES shop.%s FOR EXPORT" % source)
        for ending in ".ibd", ".cfg":
            shutil.chown(shutil.copy(os.path.join(folder, source + ending), os.path.join(folder, name + ending)), site.run.users.database)
    site.sql("ALTER TABLE shop.%s IMPORT TABLESPACE" % name)


@full
@both
def test_an_import_makes_a_gap_until_the_next_copy(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.begin()
    site.sql("INSERT INTO shop.item VALUES (2)")
    with site.without_copies():
        site.wait_archived()
        import_tablespace(site, "item", "imported")
        site.sql("INSERT INTO shop.item VALUES (3)")
        inside = site.moment().isoformat()
        site.sql("INSERT INTO shop.item VALUES (5)")  # or the next copy would be just what that target asks for
        site.wait_archived()
        assert "IMPORT TABLESPACE" in site.wait_fault("backup-gap") and not site.state()["ok"]
        assert ("backup-gap", "backups") in {(name, subject) for name, _, subject in look(site.cluster, site.cluster.data[0])}
        assert re.search("gap .* to the next copy: .*IMPORT TABLESPACE", site.mhactl("backup", "list").stdout)
        assert "IMPORT TABLESPACE" in site.mhactl("backup", "verify", check=False).stderr
        refusal = site.refused("latest")
        assert "has a gap" in refusal and "unpacking" not in refusal
        obstacle = re.search(r"the nearest target is --to before:(\S+)", refusal)[1]
        site.wait_fault("backup-copy")  # one was started
    site.mhactl("backup", "now")
    site.wait_well()
    copied = int(site.now())
    site.wait("the second in which the copy ended is over", lambda: site.now() > copied + 1)  # or only `latest` can be restored from it
    site.sql("INSERT INTO shop.imported VALUES (4)")
    site.wait_archived()
    with site.result("latest") as server:
        assert column(server, "SELECT i FROM shop.imported") == [1, 2, 4]
    listed = site.listed()
    (gap,), (before, after) = listed["gaps"], listed["ranges"]
    assert (gap["from"], gap["to"]) == (before["to"], after["from"])
    assert "has a gap" in site.refused(inside)
    assert site.items(before["to"]) == [1, 2]
    assert site.items(inside, "--skip", obstacle) == [1, 2, 3]


@full
def test_the_last_release_reads_backups_of_mariadb_with_a_gap(make_cluster):
    site = Site(make_cluster, "mariadb", {"full_days": 0})  # as they are stored while that release may be a member
    site.sql("CREATE TABLE shop.heap (i INT) ENGINE=MEMORY")
    site.begin()
    import_tablespace(site, "item", "imported")
    site.wait("the gap is closed", lambda: len(site.copies()) == 2, 180)
    site.sql("INSERT INTO shop.item VALUES (2)")
    target = site.moment().isoformat()
    site.sql("DO SLEEP(1)", "INSERT INTO shop.item VALUES (3)")
    site.wait_archived()
    directory, node = site.new_directory(), site.cluster.data[0]
    old = os.path.join(packages(RELEASES[-1]).build, "mha4rdb-backup")
    with open(site.conf(node)) as f:
        node.host.file("etc/backup.conf", f.read().replace("full_days = 0;", ""))
    for command in ["list"], ["verify"], ["prune"], ["restore", "--to", target, "--into", directory]:
        subprocess.run(node.host.enter(old, "-c", site.conf(node), *command), check=True)
    with site.serving(directory) as server:
        assert column(server, "SELECT i FROM shop.item") == [1, 2]


@full
def test_a_new_series_of_mariadb_makes_a_gap(make_cluster):
    new = REPOSITORY + "/build/servers/mariadb-11.8"

    def prepare(cluster):
        node = cluster.data[0]
        settings.socket_unit(node, "copy", ["/usr/bin/env", "PATH=%s/programs:%s" % (node.host.dir, os.environ["PATH"]), "/bin/sh",
                                            node.host.program("mysql-donate"), "--user=root", "--socket=" + node.server.socket])

    site = Site(make_cluster, "mariadb", prepare=prepare)
    node = site.cluster.data[0]
    site.begin()
    site.sql("INSERT INTO shop.item VALUES (2)")
    site.wait_archived()
    node.power_off()
    node.server.program = lambda: [new + "/bin/mariadbd"]
    node.server.set_up(pathlib.Path(new, "server.cnf").read_text(), None)
    node.power_on()
    site.wait("the new server is the primary", lambda: node.server.answers() and node.server.writable(), 180)
    assert not mariadb.MariaDB.version().count(node.server.variable("version").split("-")[0])
    site.sql("INSERT INTO shop.item VALUES (3)")
    assert "the server was upgraded from" in site.wait_fault("backup-gap")  # the old mariadb-backup cannot copy it
    site.wait_archived()
    last = re.search(r"has a gap.*the nearest target is --to (\S+)", site.refused("latest"))[1]
    assert site.items(last) == [1, 2]

    os.symlink(new + "/bin", node.host.dir + "/programs")
    site.mhactl("backup", "now")
    site.wait_well()
    assert "upgraded" in site.listed()["gaps"][0]["cause"]
    with open(site.conf(node), "a") as conf:
        conf.write('server_programs = "%s/bin";\n' % new)
    site.sql("INSERT INTO shop.item VALUES (4)", "CREATE EVENT shop.tidy ON SCHEDULE EVERY 1 DAY DO DO 0")
    site.wait_archived()
    assert "Restored the copy" in site.mhactl("backup", "verify", "--into", site.new_directory()).stdout


test_a_new_series_of_mariadb_makes_a_gap.__test__ = series.of("mariadb") < (11, 8)


@full
@both
def test_a_failed_replay_names_the_last_target_and_can_skip(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.begin()
    site.server.unlogged("CREATE TABLE shop.unlogged (i INT PRIMARY KEY)")
    site.sql("INSERT INTO shop.item VALUES (2)", "INSERT INTO shop.unlogged VALUES (1)", "INSERT INTO shop.item VALUES (3)",
             "ALTER TABLE shop.unlogged\nADD j INT")
    site.wait_archived()
    first = re.search(r"shop.unlogged' doesn't exist.*the last target that works is --to before:(\S+);.* add --skip \1$", site.refused("latest"))[1]
    assert site.items("before:" + first) == [1, 2]
    assert re.search("kept is .*inserts into shop.item\nThe first one not restored is %s .*inserts into shop.unlogged" % first, site.printed)
    second = re.search(r"extend --skip by (,\S+)$", site.refused("latest", "--skip", first))[1]
    assert site.items("latest", "--skip", first + second) == [1, 2, 3]
    assert "nothing to skip" in site.refused("before:" + first, "--skip", first)
    assert "GTID of one transaction" in site.refused("latest", "--skip", "7", status=2)

    assert "the last target that works" in site.mhactl("backup", "verify", "--into", site.new_directory(), check=False).stderr
    site.wait("a new copy gets past it", lambda: len(site.copies()) == 2, 180)
    site.sql("DROP TABLE shop.item", "INSERT INTO shop.unlogged VALUES (2, 2)")
    site.wait_archived()
    drop = json.loads(site.mhactl("backup", "find", "--since", "1h", "-o", "json").stdout)["transactions"][-1]["target"]
    with site.result("latest", "--skip", drop.removeprefix("before:")) as server:
        assert column(server, "SELECT i FROM shop.item UNION ALL SELECT i FROM shop.unlogged") == [1, 2, 3, 1, 2]


@full
@pytest.mark.parametrize("kind", ["mysql"])
def test_a_copy_that_holds_more_than_its_manifest_says_is_refused(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.begin()
    first, = site.copies()
    site.sql("DROP TABLE shop.item")
    site.wait_archived()
    target = json.loads(site.mhactl("backup", "find", "--since", "1h", "-o", "json").stdout)["transactions"][-1]["target"]
    site.mhactl("backup", "now", "--full")
    site.wait_archived()
    earlier = json.loads(pathlib.Path(first, "manifest.json").read_text())
    site.rewrite(site.copies()[-1] + "/manifest.json", **{key: earlier[key] for key in ("from", "to")})
    shutil.rmtree(first)
    assert re.search(r"the replay ended at \S+ instead of ", site.refused(target))


@full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_a_time_is_before_every_transaction_that_was_open(make_cluster, kind):
    """With two nodes a piece has several seconds of the log, here both the last commit before the target and the first after it."""
    site = Site(make_cluster, kind, keys={"interval_s": 10}, data=("db1", "db2"), arbiter="arb")
    site.begin()
    site.wait_archived()
    site.sql("INSERT INTO shop.item VALUES (2)")
    with contextlib.closing(site.server.connect(timeout_s=60)) as holder:
        for statement in "BEGIN", "SELECT * FROM shop.item FOR UPDATE":
            holder.cursor().execute(statement)
        deleting = threading.Thread(target=site.sql, args=["DELETE FROM shop.item"])
        deleting.start()
        time.sleep(3.7)  # well beyond the second in which it began
        with halted(site.server.host, "mha4rdb-dbworker"):  # on PostgreSQL its probes are commits too
            time.sleep(0.3)
            target = "%s.%06dZ" % (time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now := time.time())), now % 1 * 1e6)
            holder.cursor().execute("ROLLBACK")
            deleting.join()
    time.sleep(3)
    site.sql("DROP TABLE shop.item")
    site.wait_archived()
    assert site.items(target) == [1, 2]
    assert re.search("The first one not restored is .*(deletes from shop.item|2 deleted)", site.printed), site.printed
    shown = re.findall(r"(?m)^(\S+Z) +before:", site.mhactl("backup", "find", "--since", "1h").stdout)[-1]
    assert site.items(shown) == []
    if kind != "postgresql":
        directory, result = site.by_hand(target)
        assert result.returncode == 0, result.stderr
        with site.serving(directory) as server:
            assert 1 in column(server, "SELECT i FROM shop.item")


@full
def test_what_mariadb_backup_leaves_out_is_named(make_cluster):
    def prepare(cluster):
        node = cluster.data[0]
        options = node.host.file("backup.cnf", "[mariabackup]\ndatabases-exclude=logs\n")
        settings.socket_unit(node, "copy", ["/bin/sh", "-c", 'exec sh "$0" $(sed -n "s/^data/--&/p" "$1") "$2" "$3"',
                                            node.host.program("mysql-donate"), options, "--user=root", "--socket=" + node.server.socket])

    site = Site(make_cluster, "mariadb", prepare=prepare)
    node = site.cluster.data[0]
    outside = node.host.directory("outside", site.run.users.database)
    os.symlink(node.host.directory("linked", site.run.users.database), node.server.datadir + "/linked")
    covered = {"shop.`süß #1.x`": "", "shop.con": "", "shop.parted": "PARTITION BY HASH (i) PARTITIONS 2", "linked.t": "",
               "shop.far": "DATA DIRECTORY='%s'" % outside, "shop.flat": "ENGINE=MyISAM DATA DIRECTORY='%s'" % outside,
               "shop.aria": "ENGINE=Aria", "shop.csv": "ENGINE=CSV", "linked.flat": "ENGINE=MyISAM"}
    site.sql("CREATE DATABASE logs", "CREATE TABLE logs.visit (i INT)", "CREATE TABLE shop.heap (i INT) ENGINE=MEMORY",
             *("CREATE TABLE %s (i INT NOT NULL) %s" % table for table in covered.items()),
             *("INSERT INTO %s VALUES (1)" % name for name in covered), "CREATE VIEW shop.v AS SELECT 1",
             "SET GLOBAL innodb_file_per_table = 0", "CREATE TABLE shop.shared (i INT)", "SET GLOBAL innodb_file_per_table = 1")
    site.begin()
    named = "logs.visit (mariadb-backup left it out); the rows of shop.heap (MEMORY)"
    assert site.wait_fault("backup-uncovered") == "the backups do not cover " + named and not site.state()["ok"]
    assert "backup-uncovered" in {name for name, _, _ in look(site.cluster, node)}
    assert named in site.mhactl("backup", "list").stdout
    site.sql("CREATE TABLE shop.later (i INT) ENGINE=MEMORY")
    site.wait_archived()
    with site.result("latest") as server:
        assert {name: column(server, "SELECT i FROM " + name) for name in covered} == dict.fromkeys(covered, [1])
    assert named in site.printed and re.search("MEMORY tables are empty.*shop.later", site.printed)
    assert named in site.by_hand()[1].stderr

    node.host.file("backup.cnf", "")
    site.mhactl("backup", "now")
    site.wait_well()
    assert re.search(r"not covered +the rows of shop.heap \(MEMORY\); the rows of shop.later", site.mhactl("status").stdout)


@full
@pytest.mark.parametrize("kind", ["mariadb"])
def test_an_import_that_a_copy_lacks_is_named(make_cluster, kind):
    """The copy's account may not ask for a checkpoint."""
    def prepare(cluster):
        node = cluster.data[0]
        settings.socket_unit(node, "copy", ["/bin/sh", node.host.program("mysql-donate"), "--user=copier", "--socket=" + node.server.socket])

    site = Site(make_cluster, kind, prepare=prepare)
    site.sql("CREATE USER copier@localhost", "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO copier@localhost")
    import_tablespace(site, "item", "imported")
    site.begin()
    assert site.wait_fault("backup-uncovered") == "the backups do not cover the rows of shop.imported (InnoDB)"


@full
@both
def test_a_filtered_log_is_named(make_cluster, kind):
    site = Site(make_cluster, kind)
    site.sql("CREATE TABLE shop.heap (i INT) ENGINE=MEMORY")
    node = site.cluster.data[0]
    site.begin()
    site.wait_well()
    assert site.state()["uncovered"] == "the rows of shop.heap (MEMORY)"
    node.server.configure("binlog_ignore_db=logs\n")
    node.power_off()
    node.power_on()
    site.wait("a copy is made", lambda: site.mhactl("backup", "now", check=False).returncode == 0, 180)
    assert "changes to logs (binlog_ignore_db)" in site.wait_fault("backup-uncovered")


@full
@pytest.mark.separate_users
def test_what_postgresql_leaves_out_is_named(make_cluster):
    site = Site(make_cluster, "postgresql")
    node = site.cluster.data[0]
    site.sql("CREATE UNLOGGED TABLE shop.cart (i int)", "CREATE TABLE shop.moved AS SELECT 1 AS i")
    site.begin()
    site.wait_well()
    assert site.state()["uncovered"] == "the rows of unlogged tables in postgres (shop.cart)"

    file = column(site.server, "SELECT pg_relation_filepath('shop.moved')")[0]
    site.sql("CHECKPOINT")
    path = os.path.join(node.server.datadir, file)
    os.symlink(shutil.move(path, node.host.dir + "/moved"), path)
    site.mhactl("backup", "now")
    assert file + " (a symbolic link" in site.wait_fault("backup-uncovered")
    assert file in site.mhactl("backup", "list").stdout
    site.sql("ALTER SYSTEM SET full_page_writes = off", "SELECT pg_reload_conf()", "SELECT pg_sleep(1)", "CHECKPOINT",
             "INSERT INTO shop.item VALUES (2)", "INSERT INTO shop.moved VALUES (2)", "INSERT INTO shop.item VALUES (3)")
    site.wait_archived()
    last = re.search(r"the last target that works is --to (before:\S+),", site.refused("latest"))[1]
    assert site.items(last) == [1, 2]
    assert file in site.printed and "The unlogged tables are empty" in site.printed
    assert "PostgreSQL cannot skip" in site.refused("latest", "--skip", last.removeprefix("before:"))
