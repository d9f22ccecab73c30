"""What a client of MariaDB is told about a commit that no replica acknowledges, with mha4rdb_guard and without it."""

import contextlib
import os
import random
import shutil
import threading
import time

import pymysql
import pytest
from pymysql.constants import CLIENT, COMMAND

from clients import Writer, create_orders, values, wait_for
from mariadb_server import GUARD, WITHOUT_GUARD
from sql_server import REPLICATION_PASSWORD

INSERT = "INSERT INTO shop.orders (v) VALUES (%d)"
WAITING = "SELECT ID, QUERY_ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'"


def status(server, name):
    rows = server.query(f"SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_{name}'")
    return int(rows[0]["Value"]) if rows else None


def make_commits_wait(server):
    server.open_by_hand()
    create_orders(server)
    server.query("SET GLOBAL rpl_semi_sync_master_timeout = 1000000000000, rpl_semi_sync_master_enabled = 1")
    return server


def make_pair(make_server, *options):
    """A primary whose commits wait, and its replica, which is not receiving."""
    primary, replica = make_commits_wait(make_server(1, *options)), make_server(2)
    replica.query("SET GLOBAL rpl_semi_sync_slave_enabled = 1")
    replica.query(f"CHANGE MASTER TO MASTER_HOST = '{primary.host}', MASTER_PORT = {primary.port}, MASTER_USER = 'mha4rdb_n2', "
                  f"MASTER_PASSWORD = '{REPLICATION_PASSWORD}', MASTER_USE_GTID = slave_pos")
    return primary, replica


@contextlib.contextmanager
def acknowledging(replica):
    replica.query("START SLAVE")
    yield
    replica.stop_receiver()


class Client(threading.Thread):
    """Statements on a connection of its own; .told is as a Writer's."""

    def __init__(self, server, *statements):
        super().__init__(daemon=True)
        self.connection, self.statements, self.told = server.app(), statements, None
        self.start()

    def run(self):
        try:
            for statement in self.statements:
                self.connection.cursor().execute(statement)
            self.told = "ok"
        except (pymysql.Error, OSError) as error:
            self.told = repr(error)


def waiting(server):
    wait_for(lambda: server.query(WAITING) and status(server, "master_wait_sessions") == 1)
    return server.query(WAITING)[0]


def kill(server, way="KILL QUERY {ID}"):
    """The waiting session; returns once the guard holds it."""
    session, before = waiting(server), status(server, "guard_killed_commits")
    with contextlib.closing(server.connect(client_flag=CLIENT.MULTI_STATEMENTS)) as killer, killer.cursor() as cursor:
        if way == "COM_PROCESS_KILL":
            killer._execute_command(COMMAND.COM_PROCESS_KILL, session["ID"].to_bytes(4, "little"))
            killer._read_ok_packet()
        else:
            cursor.execute(way.format(**session))
            while cursor.nextset():
                continue
    wait_for(lambda: status(server, "guard_killed_commits") == before + 1)
    assert waiting(server)["ID"] == session["ID"]


WAYS = (
    "KILL QUERY {ID}", "KILL {ID}", "KILL HARD CONNECTION {ID}", "KILL QUERY ID {QUERY_ID}", "KILL QUERY USER app", "KILL USER app",
    "COM_PROCESS_KILL", "/* driver */ kill query {ID}", "/*!50000 KILL QUERY {ID} */", "DO 1; KILL QUERY {ID}",
    "PREPARE s FROM 'KILL QUERY {ID}'; EXECUTE s", "EXECUTE IMMEDIATE CONCAT('KI', 'LL QUERY {ID}')",
    "SET STATEMENT sql_mode = '' FOR KILL QUERY {ID}", "BEGIN NOT ATOMIC KILL QUERY {ID}; END", "CALL shop.cancel({ID})",
    "SET sql_log_bin = 0; CREATE EVENT shop.once ON SCHEDULE AT NOW() DO KILL QUERY {ID}")


def test_no_way_to_kill_lets_a_commit_go(make_server):
    primary, replica = make_pair(make_server, "--event-scheduler=ON")
    with primary.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("CREATE PROCEDURE shop.cancel(id BIGINT) KILL QUERY id")
    for value, way in enumerate(WAYS):
        writer = Writer(primary, value)
        kill(primary, way)
        assert writer.told != "ok" and value not in values(primary), way
        with acknowledging(replica):
            writer.join(20)
            wait_for(lambda: value in values(primary))
        assert (writer.told == "ok") == ("query" in way.lower() or "CALL" in way), way
        assert status(primary, "guard_no_tx") == status(primary, "master_no_tx") == status(primary, "master_wait_sessions") == 0, way
    assert status(primary, "master_yes_tx") >= len(WAYS)


def test_without_the_guard(make_server):
    """Should this fail, the server has stopped needing it."""
    server = make_commits_wait(make_server(1, WITHOUT_GUARD))
    writer = Writer(server, 1)
    server.query("KILL QUERY {ID}".format(**waiting(server)))
    writer.join(20)
    assert writer.told == "ok" and status(server, "master_no_tx") == 1 and status(server, "guard_no_tx") is None


@pytest.mark.full
@pytest.mark.parametrize("options", [(), ("--performance-schema=ON", "--performance-schema-instrument=%=ON"), ("--performance-schema=ON",),
                                     ("--thread-handling=pool-of-threads",), ("--binlog-optimize-thread-scheduling=0",)], ids=" ".join)
def test_every_kind_of_commit(make_server, options):
    primary, replica = make_pair(make_server, *options)
    for statements in (("BEGIN", INSERT % 1, "COMMIT"), ("CREATE TABLE shop.plain (v INT) ENGINE = MyISAM",), ("INSERT INTO shop.plain VALUES (1)",),
                       ("ALTER TABLE shop.orders ADD INDEX (v)",), ("XA START 'a'", INSERT % 2, "XA END 'a'", "XA PREPARE 'a'", "XA COMMIT 'a'")):
        client = Client(primary, *statements)
        kill(primary)
        assert client.told is None, statements
        with acknowledging(replica):
            client.join(20)
        assert client.told and status(primary, "master_no_tx") == 0, statements
    primary.stop()
    assert primary.process.returncode == 0


def test_a_kill_of_one_lets_no_other_of_its_group_go(make_server):
    primary, replica = make_pair(make_server, "--binlog-commit-wait-count=4", "--binlog-commit-wait-usec=20000000")
    writers = [Writer(primary, value) for value in range(4)]
    kill(primary, "KILL {ID}")
    assert "ok" not in [writer.told for writer in writers] and values(primary) == set()
    with acknowledging(replica):
        wait_for(lambda: [writer.told for writer in writers].count("ok") == 3)
    assert status(primary, "guard_no_tx") == 0 and status(primary, "master_yes_tx") == 4


def test_a_kill_before_the_wait_begins(make_server):
    """The second commit is logged, and queues behind the first."""
    primary, replica = make_pair(make_server)
    first = Writer(primary, 1)
    waiting(primary)
    second = Writer(primary, 2)
    wait_for(lambda: status(primary, "master_request_ack") == 2)
    primary.query(f"KILL QUERY {second.connection.thread_id()}")
    with acknowledging(replica):
        wait_for(lambda: first.told == second.told == "ok")
    assert status(primary, "guard_killed_commits") == 1 and status(primary, "master_no_tx") == 0


@pytest.mark.full
def test_what_ends_no_wait_anyway(make_server):
    primary, replica = make_pair(make_server)
    client = Client(primary, "SET max_statement_time = 1", INSERT % 1)
    primary.query("KILL SOFT QUERY {ID}".format(**waiting(primary)))
    wait_for(lambda: primary.query(WAITING + " AND TIME_MS > 2000"))
    assert waiting(primary) and client.told is None
    with acknowledging(replica):
        client.join(20)
    assert values(primary) == {1} and status(primary, "master_no_tx") == 0


@pytest.mark.full
def test_kills_on_a_busy_server(make_server):
    """None is held up, and the count that the dbworker reads never moves. Meanwhile the guard is loaded into the running server."""
    primary, replica = make_pair(make_server, "--plugin-load=")
    replica.query("START SLAVE")
    over, connections = threading.Event(), [primary.app() for _ in range(8)]

    def write(connection):
        while not over.is_set():
            with contextlib.suppress(pymysql.err.OperationalError):
                connection.cursor().execute(INSERT % 1)

    threads = [threading.Thread(target=write, args=[connection], daemon=True) for connection in connections]
    for thread in threads:
        thread.start()
    assert status(primary, "guard_no_tx") is None
    for statement in ("INSTALL", "UNINSTALL", "INSTALL"):
        primary.query(statement + " SONAME 'mha4rdb_guard'")
        acknowledged = status(primary, "master_yes_tx")
        wait_for(lambda: status(primary, "master_yes_tx") > acknowledged + 20)
    deadline = time.monotonic() + 120
    with primary.root() as killer:
        while status(primary, "guard_killed_commits") < 200:
            for _ in range(10):
                killer.execute(f"KILL QUERY {random.choice(connections).thread_id()}")
            assert status(primary, "guard_no_tx") == 0 and time.monotonic() < deadline
    over.set()
    wait_for(lambda: not any(thread.is_alive() for thread in threads))
    assert status(primary, "master_no_tx") == 0


@pytest.mark.parametrize("guarded", [True, pytest.param(False, marks=pytest.mark.full)])
def test_a_kill_on_a_full_disk(make_disk, make_server, guarded):
    """Without the guard it leaves half a transaction in the log, and the replica stops there."""
    disk = make_disk("tmpfs", megabytes=8)
    options = ["--binlog-format=ROW", "--binlog-cache-size=1M"]  # 11.8 spills that cache to the log's disk, before the commit
    primary, replica = make_pair(make_server, f"--log-bin={disk.path}/bin", *options, *[WITHOUT_GUARD] * (not guarded))
    primary.query("SET GLOBAL rpl_semi_sync_master_enabled = 0")
    primary.query("CREATE TABLE shop.texts (v LONGTEXT)")
    disk.fill()
    client = Client(primary, "INSERT INTO shop.texts VALUES (REPEAT('x', 500000))")
    session = client.connection.thread_id()
    wait_for(lambda: primary.query(f"SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = {session} AND STATE LIKE '%free space'"))
    for _ in range(2):
        primary.query(f"KILL QUERY {session}")
        client.join(1.5 if guarded else 20)
        assert client.is_alive() == guarded
    disk.empty()
    client.join(20)
    assert (client.told == "ok") == guarded
    Writer(primary, 1).join(20)
    replica.query("START SLAVE")
    if guarded:
        wait_for(lambda: replica.position() == primary.position())
        assert replica.value("(SELECT LENGTH(v) FROM shop.texts)") == 500000
    else:
        wait_for(lambda: replica.query("SHOW SLAVE STATUS")[0]["Last_IO_Errno"])


@pytest.mark.full
def test_other_writes_on_a_full_disk_can_be_killed(make_disk, make_server):
    disk = make_disk("tmpfs", megabytes=8)
    server = make_server(1)
    server.open_by_hand()
    create_orders(server)
    server.query(f"CREATE TABLE shop.texts (v LONGTEXT) ENGINE = MyISAM DATA DIRECTORY = '{disk.path}'")
    disk.fill()
    client = Client(server, "INSERT INTO shop.texts VALUES (REPEAT('x', 500000))")
    wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE '%free space'"))
    server.query(f"KILL QUERY {client.connection.thread_id()}")
    client.join(20)
    assert client.told not in (None, "ok")


def test_check_names_a_missing_guard(make_server, make_worker):
    """Each remedy is carried out while the server runs."""
    server = make_server(1, start=False)
    folder = os.path.join(server.dir, "plugin")
    os.mkdir(folder)
    worker = make_worker(server.start("--plugin-dir=" + folder))
    worker.up()

    def remedies():
        return [f["remedy"] for f in worker.ask("check")["findings"] if "mha4rdb_guard" in f["problem"]]

    (remedy,) = remedies()
    assert folder in remedy and "INSTALL" not in remedy
    shutil.copy(os.path.join(server.template.plugin_dir, GUARD), folder)
    (remedy,) = remedies()
    server.query(remedy.split("   ")[0])
    assert remedies() == [] and server.position() == ""


@pytest.mark.parametrize("killed", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_shutdown_tells_nobody_that_it_has_committed(server, killed):
    writer = Writer(make_commits_wait(server), 1)
    waiting(server)
    if killed:
        kill(server)
    server.stop()
    writer.join(20)
    assert "Lost connection" in writer.told and "mha4rdb_guard: the server ends at once" in open(server.log).read()
    server.start("--init-rpl-role=SLAVE", "--rpl-semi-sync-slave-enabled=1")
    assert values(server) == set()


def test_the_dbworker_sees_a_killed_commit_wait_and_can_release_it(server, worker):
    worker.open(3)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    writer, before = Writer(server, 1), status(server, "guard_no_tx")
    kill(server)
    assert status(server, "master_no_tx") == before + 1  # which is why it must not read that
    seen = worker.fresh()
    assert seen["waiting_commits"] == 1 and seen["trouble_kind"] == "DB_TROUBLE_NONE" and seen["unacknowledged_us"] == 0
    worker.ask("set_commit_rule", epoch=3, acks=0)
    writer.join(20)
    assert writer.told == "ok" and status(server, "guard_no_tx") == before + 1


@pytest.mark.full
@pytest.mark.parametrize("contents", [None, b"not a library"])
def test_a_server_starts_without_a_usable_file(server, contents):
    """Though its options and mysql.plugin both name it."""
    server.query("UNINSTALL SONAME 'mha4rdb_guard'")
    server.query("INSTALL SONAME 'mha4rdb_guard'")
    server.stop()
    server.start()
    assert status(server, "guard_no_tx") == 0
    server.stop()
    folder = shutil.copytree(server.template.plugin_dir, os.path.join(server.dir, "plugin"), symlinks=True, ignore=lambda *_: [GUARD])
    if contents:
        with open(os.path.join(folder, GUARD), "wb") as f:
            f.write(contents)
    server.start("--plugin-dir=" + folder)
    assert status(server, "guard_no_tx") is None
