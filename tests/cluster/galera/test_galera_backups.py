"""Backups of a Galera cluster, judged by the rows that a restore gives."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import threading

import pymysql
import pytest

from bed import galera, rows, wire
from bed.backup import SERVICE, Backups
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.server import SERVICE as SERVER

pytestmark = [pytest.mark.full, pytest.mark.separate_users, pytest.mark.timeout(900)]
# No key stops this from being applied twice.
SWAP = "RENAME TABLE d.a TO d.c, d.b TO d.a, d.c TO d.b"
NO_OP = "CREATE TABLE IF NOT EXISTS d.a (n INT)"


def contents(server):
    return {table: total for table, total in server.checksums().items() if table.startswith("d.")}


def family(pid):
    children = pathlib.Path("/proc/{0}/task/{0}/children".format(pid)).read_text().split()
    return [pid, *map(int, children)]


class Story(Backups):
    def __init__(self, make_cluster, nodes=3, **options):
        super().__init__(make_cluster(**FORMS[nodes], **options), verify_days=0)
        self.cluster.begin(pace_ms=50)
        self.sql("CREATE DATABASE d", "CREATE TABLE d.a (id SERIAL, n INT)", "CREATE TABLE d.b LIKE d.a", "CREATE SEQUENCE d.s INCREMENT 0 NOCACHE")
        self.begin()

    def writer(self):
        return self.cluster.wait_primary(180)

    def sql(self, *statements):
        return self.writer().server.query(*statements, timeout_s=60)

    def change(self):
        self.sql("INSERT INTO d.a (n) VALUES (NEXTVAL(d.s))", SWAP, NO_OP, "SET wsrep_trx_fragment_size = 1", "BEGIN",
                 "INSERT INTO d.a (n) VALUES (1)", "UPDATE d.b SET n = n + 1", "COMMIT", SWAP)

    def switch_to(self, node):
        self.cluster.wait_in_sync()
        self.mhactl("switchover", "--to", node.name)
        self.cluster.wait_in_sync()
        assert self.writer() is node

    def lines(self):
        return re.findall(r"beginning line (?!1:)(.*)", "".join(node.host.log(SERVICE) for node in self.cluster.data))

    def wait_line(self, number):
        self.wait("line %d has a copy" % number, lambda: len({os.path.dirname(copy) for copy in self.copies()}) == number, 240)

    @contextlib.contextmanager
    def not_archiving(self):
        for node in self.cluster.data:
            node.host.kill(SERVICE)
        yield
        for node in self.cluster.data:
            if not node.host.running(SERVICE):
                node.host.start(SERVICE)

    def full_stop(self):
        for node in self.cluster.data:
            node.power_off()
        for node in self.cluster.data:
            node.power_on()
        self.cluster.wait_in_sync()

    def all_have(self, expected):
        self.cluster.wait_in_sync(300)
        for node in self.cluster.data:
            node.server.query("SET wsrep_sync_wait = 1", "SELECT 1 FROM d.a", timeout_s=60)
        assert [contents(node.server) for node in self.cluster.data] == [expected] * len(self.cluster.data)

    def latest_is_exact(self):
        self.cluster.end_writing()
        self.cluster.wait_settled()
        self.wait_archived()
        with self.restored() as server:
            self.all_have(contents(server))
            assert all(rows.written(node.server) == rows.written(server) for node in self.cluster.data)

    def mistake(self):
        """Returns the target before it, and the contents there."""
        self.change()
        before = contents(self.writer().server)
        self.sql("TRUNCATE d.a", "INSERT INTO d.b (n) VALUES (-1)")
        self.wait_archived()
        return re.search(r"(before:\S+).*TRUNCATE", self.mhactl("backup", "find", "--since", "1h", "--table", "d.a").stdout)[1], before


def test_one_line_through_switchover_failover_sst_and_full_stop(make_cluster):
    story = Story(make_cluster)
    cluster, first = story.cluster, story.writer()
    assert not story.copies()[0].endswith(first.name)
    story.change()
    second = cluster.others(first)[0]
    story.switch_to(second)
    story.change()
    second.power_off()
    cluster.wait_primary(120, but=second)
    story.change()
    second.server.renew()
    second.power_on()
    cluster.wait_in_sync()
    assert second.server.copies() == 1
    story.wait_archived()
    story.switch_to(second)
    with story.not_archiving():
        story.change()
        story.full_stop()
    story.change()
    story.latest_is_exact()
    assert story.lines() == [] and len(story.copies()) == 1
    assert not rows.missing(first.server, cluster.writes())


def test_gtids_that_differ_between_idle_nodes(make_cluster):
    """In domain 0, which the archive's own numbers have too: a new writer that compared the two would take itself for a clone."""
    story = Story(make_cluster, server_extra="wsrep_gtid_domain_id=0\ngtid_domain_id=1\n")
    cluster = story.cluster
    cluster.end_writing()
    story.change()
    story.sql(NO_OP, NO_OP)  # the node that bootstraps will use their numbers again
    story.wait_archived()
    story.full_stop()
    story.change()
    cluster.wait_settled()
    assert len({node.server.variable("gtid_binlog_pos") for node in cluster.data}) > 1
    for node in cluster.others(story.writer()):
        story.wait_archived()
        story.switch_to(node)
        story.change()
    story.latest_is_exact()
    story.mhactl("backup", "now", node=cluster.others(story.writer())[0])
    story.sql(SWAP)
    story.latest_is_exact()
    assert story.lines() == []


def test_each_gap_begins_a_line_with_a_copy(make_cluster):
    story = Story(make_cluster, 2, server_extra="sync_binlog=0\n")
    cluster, writer = story.cluster, story.writer()
    story.sql("CREATE TABLE mysql.own (n INT) ENGINE = MyISAM", "INSERT INTO mysql.own VALUES (1)", "SET wsrep_on = 0", "ANALYZE TABLE d.a")
    story.wait_archived()
    assert story.lines() == [] and "Galera did not replicate" in writer.host.log(SERVICE)

    with story.not_archiving():
        story.change()
        story.sql("FLUSH BINARY LOGS")
        newest = story.sql("SHOW MASTER STATUS")[0]["File"]
        wait_for("the log is purged", lambda: len(story.sql("PURGE BINARY LOGS TO '%s'" % newest, "SHOW BINARY LOGS")) == 1, 60, 0.5)
    story.wait_line(2)
    for node in (cluster.other(writer), writer):
        node.server.query("SET wsrep_on = 0", "ALTER TABLE d.a ADD extra INT")
    story.sql("UPDATE d.a SET extra = 5")
    story.wait_line(3)
    other = cluster.other(writer)
    with story.not_archiving():
        story.change()
        story.all_have(contents(writer.server))
        other.power_off()
        other.power_on()
        story.switch_to(other)
    story.wait_line(4)
    story.change()
    story.latest_is_exact()
    assert re.fullmatch(r"2: .*does not reach back.*\n3: .*DDL statement.*\n4: .*a crash.*", "\n".join(sorted(story.lines())))


def test_restores_beside_the_cluster(make_cluster):
    story = Story(make_cluster, 2)
    node = story.cluster.other(story.writer())
    target, before = story.mistake()
    with story.restored(target) as server:
        assert contents(server) == before and not server.query("SELECT * FROM mysql.wsrep_cluster")
    directory, result = story.by_hand(target)
    assert result.returncode == 0, result.stderr
    with story.serving(directory) as server:
        assert contents(server) == before and not server.query("SELECT * FROM mysql.wsrep_cluster")
    story.mhactl("backup", "verify", "--into", story.new_directory(), node=node)
    own = story.mhactl("restore", "--to", "before:" + node.server.variable("gtid_binlog_pos"), "--into", story.new_directory(), check=False)
    assert own.returncode and "mhactl backup find" in own.stderr
    assert "from another node" in story.mhactl("rebuild", "--node", node.name, "--from-backup", node=node, check=False).stderr

    fresh = story.new_directory()  # as `mhactl setup --from` does it
    subprocess.run(["cp", "-a", galera.Galera.template(story.run, node.server.nodes), fresh], check=True)
    conf = story.cluster.client.file("backup.conf", 'server_user = "%d";\n' % story.run.users.database)
    subprocess.run([node.host.program("mha4rdb-backup"), "-c", conf, "for-setup", "galera", "--from", story.repository, "--key", story.key,
                    "--cluster", "shop", "--to", target, "--datadir", fresh], check=True)
    assert {"grastate.dat", "galera.cache", "mha4rdb.no-history"} & set(os.listdir(fresh)) == {"mha4rdb.no-history"}
    with story.serving(fresh) as server:
        assert contents(server) == before


def test_writes_go_on_under_the_locks_of_a_copy(make_cluster):
    story = Story(make_cluster, 2)
    node = story.cluster.other(story.writer())
    with pymysql.connect(unix_socket=node.server.socket, user="root") as connection:
        for stage in ("START", "BLOCK_COMMIT"):
            connection.cursor().execute("BACKUP STAGE " + stage)
        story.cluster.wait_acknowledged(wire.now_ns(), 60, count=200)
        assert int(node.server.wsrep()["local_recv_queue"]) > 100
    story.cluster.wait_in_sync()
    story.mhactl("backup", "now", node=story.writer())
    story.change()
    story.latest_is_exact()
    assert node.server.starts() == 1


@pytest.mark.parametrize("nodes", [3, 2])
def test_restore_over_the_cluster_and_undo_it(make_cluster, nodes):
    story = Story(make_cluster, nodes, rejoin="manual")
    cluster = story.cluster
    node = cluster.others(story.writer())[0]
    target, before = story.mistake()
    after, old = contents(story.writer().server), node.server.component()[0]
    print(story.mhactl("restore", "--to", target, "--over", "--yes", node=node).stdout)
    assert story.writer() is node
    story.all_have(before)
    assert node.server.component()[0] != old
    story.wait_line(2)
    story.change()
    story.latest_is_exact()
    removed = cluster.writes().keys - rows.written(node.server).keys()
    assert removed

    story.mhactl("restore", "--to", "latest", "--line", "1", "--over", "--yes", node=node)  # on the writer
    story.all_have(after)
    assert all(removed <= rows.written(each.server).keys() for each in cluster.data)
    story.wait_line(3)
    assert not cluster.sights().two_writers() + cluster.sights().two_addresses()


def test_a_restore_leaves_rows_that_only_the_old_writer_has(make_cluster):
    story = Story(make_cluster, 2, rejoin="auto", profile="wan")
    old = story.writer()
    node = story.cluster.other(old)
    target, before = story.mistake()
    story.sql("CREATE TABLE d.legacy (k INT PRIMARY KEY) ENGINE = MyISAM", "INSERT INTO d.legacy VALUES (1), (2), (3)")
    legacy = pathlib.Path(old.server.datadir, "d/legacy.MYD")
    story.mhactl("restore", "--to", target, "--over", "--yes", node=node)
    story.wait("the status names them", lambda: "d/legacy.MYD" in story.mhactl("status", node=node, check=False).stdout)
    assert legacy.stat().st_size > 0 and old.server.copies() == 0
    story.mhactl("rebuild", "--node", old.name, node=node)
    story.all_have(before)


def test_a_killed_restore_and_one_without_a_writer(make_cluster):
    story = Story(make_cluster, rejoin="manual")
    cluster, writer = story.cluster, story.writer()
    node, third = cluster.others(writer)
    target, before = story.mistake()
    after, over = contents(writer.server), ("restore", "--to", target, "--over", "--yes")
    process = story.run.spawn(story.command(node, *over), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert all(any(phase in line for line in process.stdout) for phase in ("replacing the server's files", "starting the server"))
    for pid in family(process.pid):
        os.kill(pid, signal.SIGKILL)
    process.wait()
    story.all_have(after)
    assert node.server.copies() == 1

    for each in (writer, node, third):
        each.power_off()
    waits = node.host.log(SERVER).count("waiting for mha4rdb-agent")
    node.power_on()
    third.power_on()
    wait_for("the launcher waits", lambda: node.host.log(SERVER).count("waiting for mha4rdb-agent") > waits, 120, 0.2)
    wait_for("there is a leader", lambda: cluster.known_status()["leader"], 60, 0.2)
    story.mhactl(*over, "--old-primary-is-off", node=node)
    writer.power_on()
    story.all_have(before)
    story.wait_line(2)
    story.latest_is_exact()


def test_init_names_the_settings_that_are_missing(make_cluster):
    cluster = make_cluster(**FORMS[2], server_extra="skip_log_bin\nlog_slave_updates=0\nwsrep_gtid_mode=OFF\nwsrep_gtid_domain_id=0\n")
    backups = Backups(cluster)
    cluster.begin(writer=False)
    result = backups.mhactl("backup", "init", backups.repository, check=False)
    assert result.returncode == 1 and "log_bin = mysql-bin, log_slave_updates = 1, wsrep_gtid_mode = ON, gtid_domain_id = 1" in result.stderr
    assert not os.listdir(backups.repository) and not os.path.exists(backups.key)


def test_events_times_and_a_skipped_transaction(make_cluster):
    story = Story(make_cluster, 2)
    story.cluster.stop_writer()
    story.sql("CREATE EVENT d.tidy ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DO 0", "INSERT INTO d.a (n) VALUES (1)",
              "CREATE TABLE d.flat (n INT) ENGINE=MyISAM")
    with contextlib.closing(story.writer().server.connect(timeout_s=120)) as holder:
        for statement in "BEGIN", "SELECT * FROM d.a FOR UPDATE":
            holder.cursor().execute(statement)
        deleting = threading.Thread(target=story.sql, args=["DELETE FROM d.a"])
        deleting.start()
        target = story.moment().isoformat()
    deleting.join()
    story.sql("INSERT INTO d.a (n) VALUES (2)")
    story.wait_archived()
    with story.restored(target) as server:
        assert server.query("SELECT n FROM d.a") == [{"n": 1}] and server.query("SELECT name FROM mysql.event") == [{"name": "tidy"}]
    delete = re.findall(r"before:(\S+)", story.mhactl("backup", "find", "--since", "1h", "--table", "d.a").stdout)[-1]
    story.mhactl("backup", "now")
    assert "changes to d.flat (Galera does not replicate MyISAM)" in story.mhactl("backup", "list").stdout
    with story.restored("latest", "--skip", delete) as server:
        assert server.query("SELECT n FROM d.a ORDER BY n") == [{"n": 1}, {"n": 2}]


def test_kept_data_in_a_mount_point_survives_a_state_transfer(make_cluster):
    story = Story(make_cluster, 2, rejoin="manual", disk_mb=1500, profile="wan", database_extra="probe_timeout_ms = 120000;\n")
    node = story.writer()
    other = story.cluster.other(node)
    target, before = story.mistake()
    after = contents(node.server)
    undo = re.search(r"To undo the restore, run: mhactl (.*)", story.mhactl("restore", "--to", target, "--over", "--yes", node=node).stdout)[1]
    story.all_have(before)
    story.wait_line(2)  # its copy takes locks that stop a switchover
    story.switch_to(other)
    copies = node.server.copies()
    story.mhactl("rebuild", "--node", node.name)
    wait_for("it takes a copy", lambda: node.server.copies() > copies, 180, 0.2)
    story.all_have(before)

    process = story.run.spawn(story.command(node, *undo.split(), "--yes"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert all(any(phase in line for line in process.stdout) for phase in ("replacing the server's files", "starting the server"))
    for pid in family(process.pid):
        os.kill(pid, signal.SIGKILL)
    process.wait()
    wait_for("the other node writes", lambda: story.cluster.primary() is other, 120, 0.2)
    assert "is now rebuilt" in story.mhactl(*undo.split(), "--yes", node=node, check=False).stderr
    story.all_have(before)
    story.mhactl(*undo.split(), "--yes", node=node)
    story.all_have(after)


def test_no_undo_is_promised_with_transfers_by_rsync(make_cluster):
    """They write into the files that kept data shares with the data directory."""
    story = Story(make_cluster, 2, server_extra="wsrep_sst_method=rsync\n")
    cluster, node = story.cluster, story.writer()
    other = cluster.other(node)
    target, before = story.mistake()
    after, over = contents(node.server), ("restore", "--to", target, "--over", "--yes")

    def is_refused(where, *options):
        result = story.mhactl(*over, *options, node=where, check=False)
        assert result.returncode == 1 and re.search("--no-undo.*wsrep_sst_method = mariabackup", result.stderr), result.stdout + result.stderr

    is_refused(node)
    story.all_have(after)

    for each in (other, node):
        each.power_off()
    waits = other.host.log(SERVER).count("waiting for mha4rdb-agent")
    other.power_on()
    wait_for("the launcher waits", lambda: other.host.log(SERVER).count("waiting for mha4rdb-agent") > waits, 120, 0.2)
    wait_for("there is a leader", lambda: cluster.known_status()["leader"], 60, 0.2)
    options = pathlib.Path(other.server.config_file).read_text()
    usual = other.host.file("usual.cnf", options + "[galera]\nwsrep-sst-method = mariabackup\n")
    story.with_names = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/mysql/my.cnf && exec "$@"', usual]
    alone = "--old-primary-is-off", "--datadir", other.server.datadir  # no server can be asked
    assert "add --yes" in story.mhactl(*over[:-1], *alone, node=other, check=False).stderr
    pathlib.Path(usual).write_text(options)
    is_refused(other, *alone)
    story.mhactl(*over, *alone, "--no-undo", node=other)
    node.power_on()
    story.all_have(before)
