"""Dead, hung or full, and what else can be wrong: each fault is really made, and each is told apart."""

import contextlib
import os
import re
import signal
import subprocess
import time

import pymysql
import pytest

from clients import Load, Writer, create_orders, end_receivers, stalls, values, wait_for
from dbworker import Refused, Worker
from priority import urgent

pytestmark = pytest.mark.kinds("mariadb", "mysql")


def timeout(worker):
    """probe_timeout_ms of the tests' workers, in seconds."""
    return worker.server.PROBE_TIMEOUT_MS / 1000


@pytest.fixture
def on_disk(make_disk, make_server, make_worker):
    """(disk, open worker) of a server whose data directory, or binary log alone, is on the disk."""

    def make(filesystem, log_only=False, **settings):
        disk = make_disk(filesystem)
        if log_only:
            server = make_server(1, f"--log-bin={disk.path}/bin")
        else:
            server = make_server(1, start=False)
            # as a server has them in real life: a hole in InnoDB's log would end it at once
            subprocess.run(["cp", "-a", "--sparse=never", server.data, f"{disk.path}/data"], check=True)
            server.data = f"{disk.path}/data"
            server.start()
        worker = make_worker(server, **settings)
        worker.open(3)
        create_orders(server)
        writer = Writer(server, 1)
        writer.join(10)
        assert writer.told == "ok"
        return disk, worker

    return make


def changes(worker):
    """What the worker's log says of states and trouble."""
    return [line.split("] ", 1)[1] for line in open(worker.log)
            if "the database is " in line or "trouble" in line]


def stays(worker, seconds, condition):
    """Every observation of the next seconds is so."""
    begin, seen = time.monotonic(), 0
    while time.monotonic() - begin < seconds or seen < 3:
        if worker.receive(0.2):
            assert condition(worker.observation), worker.observation
            seen += 1


# ---- a full disk ----


@pytest.mark.parametrize("filesystem, log_only", [
    ("ext4", False), pytest.param("tmpfs", False, marks=pytest.mark.full), pytest.param("tmpfs", True, marks=pytest.mark.full)])
def test_a_full_disk(on_disk, filesystem, log_only):
    disk, worker = on_disk(filesystem, log_only)
    disk.fill()
    for _ in range(3):  # no client needs space yet
        if worker.fresh()["trouble_kind"] == "DB_TROUBLE_DISK_FULL":
            with open(worker.server.log, errors="replace") as log:
                assert "No space left on device" in log.read()
    begin = time.monotonic()
    waiting = [Writer(worker.server, i) for i in range(200, 260)]
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG", 20)
    hung = seen["heard"] - begin
    print(f"a full disk counts after {hung * 1000:.0f} ms")
    assert seen["trouble_kind"] == "DB_TROUBLE_DISK_FULL" and "disk is full" in seen["trouble"]
    assert hung < 4 * timeout(worker) + stalls.since(begin)
    assert any(w.told is None for w in waiting), "clients really wait"
    assert worker.server.value("1") == 1, "though it answers"
    stays(worker, 1.5, lambda o: o["state"] == "DB_HUNG" and o["trouble_kind"] == "DB_TROUBLE_DISK_FULL")
    # it cannot become read-only either: the fence ends in a kill, in time
    seen = worker.ask("fence", reason="a test")["observation"]
    assert worker.waited < 1 + stalls.since(begin) and seen["fenced"] and not worker.server.alive()
    assert seen["trouble"].startswith("killed: ") and "disk is full" in seen["trouble"], seen
    for w in waiting:
        w.join(10)
    told = {w.value for w in waiting if w.told == "ok"} | {1}
    disk.empty()
    worker.server.start()
    worker.up()
    assert told <= values(worker.server)
    assert len([c for c in changes(worker) if "the database is hung" in c]) == 1, changes(worker)


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_slow_write_on_a_full_disk_is_not_called_refused(on_disk):
    """The worker asks why its write is slow, and the answer needs a temporary table, for which there is no room."""
    disk, worker = on_disk("ext4", probe_timeout_ms=20000)
    worker.wait(lambda o: worker.server.query("SELECT 1 FROM mha4rdb.probe WHERE id = 1"))
    worker.end()  # a new session's temporary tables have taken no room yet
    disk.fill()
    with worker.server.root() as c:
        c.execute("BEGIN")
        c.execute("SELECT * FROM mha4rdb.probe WHERE id = 1 FOR UPDATE")
        worker.start().lease(3, 600)
        worker.wait(lambda o: o["trouble"], 30)
    assert worker.observation["state"] == "DB_UP" and worker.observation["trouble_kind"] == "DB_TROUBLE_OTHER", worker.observation
    worker.server.kill()


def test_a_disk_that_was_full_for_a_moment(on_disk):
    """There is room again, but the server waits: it looks once a minute. Nothing but a restart ends that sooner."""
    disk, worker = on_disk("ext4")
    disk.fill()
    begin = time.monotonic()
    waiting = [Writer(worker.server, i) for i in range(200, 260)]
    worker.wait(lambda o: o["state"] == "DB_HUNG" and o["trouble_kind"] == "DB_TROUBLE_DISK_FULL", 20)
    disk.empty()
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG" and o["trouble_kind"] != "DB_TROUBLE_DISK_FULL", 20)
    assert seen["heard"] - begin > 3 * timeout(worker), "another node would do better sooner; without one it is given time"
    assert "room again" in seen["trouble"], seen
    assert any(w.told is None for w in waiting), "clients really wait"
    assert len(changes(worker)) == 2, changes(worker)  # up and hung: no flapping
    worker.server.kill()
    for w in waiting:
        w.join(10)


def test_a_replica_with_a_full_disk(on_disk, make_server, make_worker):
    disk, second = on_disk("tmpfs")
    second.ask("close", timeout_us=2000000)
    primary = make_server(2)
    first = make_worker(primary)
    first.open(4)
    create_orders(primary)
    with second.asleep(), second.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("DROP DATABASE shop")
        c.execute("DROP DATABASE mha4rdb")
        c.execute(second.server.RESET)
    second.follow(primary, 4)
    disk.fill()
    loads = [Load(primary) for _ in range(2)]
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_DISK_FULL", 10)
    assert "disk is full" in seen["trouble"]
    stays(second, 1, lambda o: o["trouble_kind"] == "DB_TROUBLE_DISK_FULL")
    for load in loads:
        load.stop()


# ---- a disk that hangs ----


def test_a_disk_that_hangs(on_disk):
    disk, worker = on_disk("ext4")
    load = Load(worker.server)
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
    begin = time.monotonic()
    disk.freeze()
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG", 20)
    hung = seen["heard"] - begin
    print(f"a disk that hangs counts after {hung * 1000:.0f} ms")
    assert hung < 4 * timeout(worker) + stalls.since(begin)
    assert seen["trouble_kind"] != "DB_TROUBLE_DISK_FULL"
    told = len(load.told)
    stays(worker, 1, lambda o: o["state"] == "DB_HUNG" and not o["blocked"])
    assert len(load.told) == told and load.is_alive(), "its client really waits"
    disk.thaw()
    worker.wait(lambda o: o["state"] == "DB_UP", 5)
    stays(worker, 1, lambda o: o["state"] == "DB_UP")
    assert set(load.stop()) <= values(worker.server) and load.error is None
    assert len([c for c in changes(worker) if "the database is hung" in c]) == 1, changes(worker)


def test_a_server_that_cannot_quite_end(on_disk):
    """Killed, it runs no code any more, but a thread of it still waits for the disk: its sockets stay open, as those of a server with much
    memory do for seconds."""
    disk, worker = on_disk("ext4")
    load = Load(worker.server)
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
    disk.freeze()
    time.sleep(0.2)
    told, killed = len(load.told), time.monotonic()
    worker.server.process.send_signal(signal.SIGKILL)
    seen = worker.wait(lambda o: o["state"] == "DB_DOWN")
    assert seen["heard"] - killed < 0.5 + stalls.since(killed) and seen["fenced"] and seen["ending"]
    stays(worker, 1, lambda o: o["state"] == "DB_DOWN" and o["fenced"] and o["ending"])
    assert worker.server.process.poll() is None, "it has quite ended"
    disk.thaw()
    worker.wait(lambda o: o["state"] == "DB_DOWN" and not o["ending"])
    assert len(load.told) == told
    worker.server.process.wait()
    worker.server.start()
    worker.up()
    assert set(load.told) <= values(worker.server)
    assert len([c for c in changes(worker) if "the database is down" in c]) == 1, changes(worker)


def test_a_server_killed_between_two_looks(on_disk):
    """Nobody has asked it anything, and the kernel tells of its end only once all of it is gone."""
    disk, worker = on_disk("ext4", probe_interval_ms=4000)
    load = Load(worker.server)
    worker.fresh()
    disk.freeze()
    time.sleep(0.2)
    killed = time.monotonic()
    worker.server.process.send_signal(signal.SIGKILL)
    seen = worker.wait(lambda o: o["state"] == "DB_DOWN")
    assert seen["heard"] - killed < 0.5 + stalls.since(killed) and seen["ending"]
    disk.thaw()
    load.stop()


@pytest.mark.full
def test_a_disk_that_hangs_and_hangs_again_does_not_flap(on_disk):
    """Between two hangs it answers, but not for long enough to count."""
    disk, worker = on_disk("ext4")
    load = Load(worker.server)
    disk.freeze()
    worker.wait(lambda o: o["state"] == "DB_HUNG", 20)
    for _ in range(3):
        disk.thaw()
        told = len(load.told)
        begin = time.monotonic()
        while len(load.told) == told and time.monotonic() - begin < 2:
            time.sleep(0.005)
        assert len(load.told) > told, "it answered in between"
        disk.freeze()
        stays(worker, 1.5 * timeout(worker), lambda o: o["state"] == "DB_HUNG")
    assert len([c for c in changes(worker) if "the database is" in c]) == 2, changes(worker)
    disk.thaw()
    worker.wait(lambda o: o["state"] == "DB_UP", 5)
    load.stop()


@pytest.mark.full
def test_the_disk_of_the_binary_log_alone_hangs(on_disk):
    """It could be a large transaction that is being written: held writes at first, a hang later."""
    disk, worker = on_disk("ext4", log_only=True)
    load = Load(worker.server)
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
    begin = time.monotonic()
    disk.freeze()
    seen = worker.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_WRITES_HELD", 5)
    assert seen["state"] == "DB_UP" and "binary log" in seen["trouble"]
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG", 20)
    assert seen["heard"] - begin > 5 * timeout(worker) - 0.1
    assert load.is_alive()
    disk.thaw()
    worker.wait(lambda o: o["state"] == "DB_UP", 5)
    load.stop()
    assert load.error is None


@pytest.mark.full
@pytest.mark.kinds("mariadb", "mysql")
def test_the_device_of_the_binary_log_alone_hangs(make_disk, make_server, make_worker):
    """Unlike on a frozen file system, writes still reach the page cache: only the sync waits."""
    below = make_disk("ext4", megabytes=300)
    server = make_server(1, f"--log-bin={make_disk('ext4', below=below).path}/bin", "--sync-binlog=1")
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    load = Load(server)
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
    below.freeze()
    try:
        seen = worker.wait(lambda o: o["state"] == "DB_HUNG", 20)
    finally:
        below.thaw()
    assert "binary log" in seen["trouble"]
    worker.wait(lambda o: o["state"] == "DB_UP", 10)
    load.stop()
    assert load.error is None


@pytest.mark.full
def test_a_large_transaction_is_no_hang(make_disk, make_server, make_worker):
    """It is copied to the log and synced while nobody else can commit, for longer than a hang would be given."""
    disk = make_disk("ext4", megabytes=2600)
    disk.write_through()
    server = make_server(1, f"--log-bin={disk.path}/bin", f"--tmpdir={disk.path}", "--max-allowed-packet=64M", "--binlog-format=ROW",
                         "--loose-binlog-transaction-compression=OFF",  # little would be left to copy
                         "--loose-binlog-large-commit-threshold=10G")  # from 11.7 on it would be renamed, not copied
    worker = make_worker(server, probe_timeout_ms=300)
    worker.open(3)
    create_orders(server)
    with server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE shop.big (id INT AUTO_INCREMENT PRIMARY KEY, v LONGBLOB)")
        cursor.execute("BEGIN")
        for _ in range(36):
            cursor.execute("INSERT INTO shop.big (v) VALUES (REPEAT('x', 30000000))")
        begin = time.monotonic()
        cursor.execute("COMMIT")
        took = time.monotonic() - begin
    print(f"the commit took {took * 1000:.0f} ms")
    worker.fresh()
    waits = [c for c in changes(worker) if "binary log" in c]
    assert waits, "it was too quick to show anything"
    assert not [c for c in waits if "hung" in c], waits


# ---- file systems that take no writes ----


@pytest.mark.parametrize("fault", ["become_read_only", "die"])
def test_the_binary_log_takes_no_writes(on_disk, fault):
    """MariaDB refuses every commit and goes on; MySQL ends itself (binlog_error_action)."""
    disk, worker = on_disk("ext4", log_only=True)
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
    getattr(disk, fault)()
    told, begin = [], time.monotonic()
    while worker.observation["state"] == "DB_UP":
        try:
            writer = Writer(worker.server, 5)
            writer.join(10)
            told.append(writer.told)
        except (pymysql.Error, OSError) as error:
            told.append(repr(error))
        worker.receive(0.05)
        worker.drain_socket()
        assert time.monotonic() - begin < 12, (told, worker.tail())
    print(f"refused commits count after {(time.monotonic() - begin) * 1000:.0f} ms, {len(told)} of them")
    assert all(text and text != "ok" for text in told), told
    if worker.server.kind == "mysql":
        assert worker.observation["state"] == "DB_DOWN" and not worker.server.alive()
        return
    assert worker.observation["state"] == "DB_HUNG" and worker.observation["trouble_kind"] == "DB_TROUBLE_READ_ONLY_FILES"
    stays(worker, 1, lambda o: o["state"] == "DB_HUNG")


@pytest.mark.kinds("mariadb")
def test_a_binary_log_that_is_off(server, make_worker):
    """The server cannot make a new file of it, and goes on without: what it commits then nobody else ever gets. MySQL ends itself."""
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    os.chmod(server.data, 0o500)
    with contextlib.suppress(pymysql.Error):
        server.query("FLUSH BINARY LOGS")
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG", 5)
    assert "binary log is off" in seen["trouble"], seen
    os.chmod(server.data, 0o700)
    stays(worker, 1, lambda o: o["state"] == "DB_HUNG")
    seen = worker.ask("fence", reason="a test")["observation"]
    assert seen["state"] == "DB_DOWN" and seen["fenced"] and "binary log is off" in seen["trouble"], seen
    server.process.wait()
    server.start()
    worker.up()
    assert server.query("SHOW MASTER STATUS")


def test_a_file_system_that_became_read_only(on_disk):
    """Under InnoDB's log writes are refused, until the server ends itself: at once or some seconds later."""
    disk, worker = on_disk("ext4")
    begin = time.monotonic()
    disk.become_read_only()
    seen = worker.wait(lambda o: o["state"] != "DB_UP", 5)
    assert seen["heard"] - begin < 2 * timeout(worker) + stalls.since(begin)
    # refused, unanswered, or dead already: which of them is InnoDB's mood
    assert seen["trouble_kind"] in ("DB_TROUBLE_READ_ONLY_FILES", "DB_TROUBLE_NONE"), seen
    worker.ask("fence", reason="a test")
    # read-only where the server still carries that out, else killed: in both nobody writes
    if worker.server.alive():
        assert worker.server.value("@@global.read_only") == 1


# ---- locks are no hang ----


LOCKS = [
    ("mariadb", ["FLUSH TABLES WITH READ LOCK"]),
    ("mariadb", ["BACKUP STAGE START", "BACKUP STAGE FLUSH", "BACKUP STAGE BLOCK_DDL", "BACKUP STAGE BLOCK_COMMIT"]),
    ("mysql", ["FLUSH TABLES WITH READ LOCK"]),
]


@pytest.mark.parametrize("kind, statements", LOCKS)
@pytest.mark.full
def test_a_lock_of_a_backup(server, worker, statements):
    worker.open(1)
    create_orders(server)
    holder = server.connect()
    with holder.cursor() as c:
        for statement in statements:
            c.execute(statement)
    writer = Writer(server, 1)
    seen = worker.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_WRITES_HELD")
    assert seen["state"] == "DB_UP" and "lock" in seen["trouble"]
    stays(worker, 6 * timeout(worker), lambda o: o["state"] == "DB_UP" and o["trouble_kind"] == "DB_TROUBLE_WRITES_HELD")
    assert writer.told is None
    holder.close()
    worker.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NONE" and not o["trouble"])
    writer.join(10)
    assert writer.told == "ok"
    assert [c for c in changes(worker) if "trouble" in c][0].startswith("warning: trouble: ")
    assert len([c for c in changes(worker) if "trouble" in c]) == 2, changes(worker)


def test_short_locks_are_no_trouble(server, worker):
    worker.open(1)
    create_orders(server)
    for _ in range(8):
        with server.root() as c:
            c.execute("FLUSH TABLES WITH READ LOCK")
            time.sleep(0.15)
        time.sleep(0.15)
        worker.drain_socket()
        assert worker.observation["trouble_kind"] == "DB_TROUBLE_NONE"
    assert not [c for c in changes(worker) if "trouble" in c], changes(worker)


def test_commits_that_wait_for_an_acknowledgement_are_no_hang(server, worker):
    """The second one that waits holds the log."""
    worker.open(1)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=1, acks=1)
    waiting = [Writer(server, i) for i in range(5)]
    worker.wait(lambda o: o["waiting_commits"] > 0)
    stays(worker, 7 * timeout(worker), lambda o: o["state"] == "DB_UP" and o["trouble_kind"] == "DB_TROUBLE_NONE")
    assert all(w.told is None for w in waiting)


# ---- connections ----


@pytest.mark.full
def test_a_client_with_the_id_that_the_worker_had_before_a_restart_is_not_spared(server, worker):
    worker.open(3)
    worker.fresh()
    users = [f"client{i}" for i in range(server.value("CONNECTION_ID()"))]  # one each: KILL USER would reach the others
    server.query("CREATE USER " + ", ".join(users))
    with worker.asleep():
        server.kill()
        server.start()
        clients = [server.connect(user, "") for user in users]
    worker.up()
    worker.ask("close", timeout_us=5000000)
    assert not server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE LEFT(USER, 6) = 'client' AND COMMAND != 'Killed'")
    for client in clients:
        client.close()


CONNECTIONS = {"mariadb": 6, "mysql": 8}  # that an open server's worker keeps; one more if it wrote to the disk before the opening


def test_no_connection_free(make_server, make_worker, kind):
    server = make_server(1, "--max-connections=14")
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    mine = "SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'mha4rdb'"
    worker.wait(lambda o: len(server.query(mine)) >= CONNECTIONS[kind], what=f"its connections: {len(server.query(mine))}")
    held, refusals = [], 0
    while refusals < 5:  # the connection of a question above may end only now
        try:
            held.append(server.app())
        except pymysql.err.OperationalError as error:
            assert "ny connections" in str(error)
            refusals += 1
            time.sleep(0.1)
    with contextlib.suppress(pymysql.err.OperationalError):
        held.append(server.connect())  # the one more, for those with CONNECTION ADMIN
    # who has its connections does not even notice, and can fence
    stays(worker, 0.5, lambda o: o["state"] == "DB_UP" and o["open"] and not o["trouble"])
    late = Worker(server, lock=os.path.join(server.dir, "other.lock"))
    try:
        with pytest.raises(pymysql.err.OperationalError, match="ny connections"):
            server.connect("mha4rdb", "agent-secret")  # the one for CONNECTION ADMIN is taken
        seen = late.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NO_CONNECTION_FREE")
        assert seen["state"] == "DB_UP"
    finally:
        late.end()
    seen = worker.ask("fence", reason="a test")["observation"]
    assert seen["fenced"] and server.alive()
    for connection in held:
        connection.close()


# ---- replication ----


REFUSALS = {
    "password": {"mariadb": "SET PASSWORD FOR mha4rdb_n2@'%' = PASSWORD('other')", "mysql": "ALTER USER mha4rdb_n2@'%' IDENTIFIED BY 'other'"},
    "dropped": "DROP USER mha4rdb_n2@'%'",
    "plugin": {"mariadb": "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.plugin', 'gone') WHERE User = 'mha4rdb_n2'; FLUSH PRIVILEGES",
               "mysql": "UPDATE mysql.user SET plugin = 'gone' WHERE User = 'mha4rdb_n2'; FLUSH PRIVILEGES"},
    "locked": "ALTER USER mha4rdb_n2@'%' ACCOUNT LOCK",
    "expired": "ALTER USER mha4rdb_n2@'%' PASSWORD EXPIRE",
    "rights": "REVOKE REPLICATION SLAVE ON *.* FROM mha4rdb_n2@'%'",
    "host": "RENAME USER mha4rdb_n2@'%' TO mha4rdb_n2@'192.0.2.1'",
    "TLS": "ALTER USER mha4rdb_n2@'%' REQUIRE SSL",
}
# MySQL 8.4 draws a plugin for an unknown account, and may draw one that is not loaded: https://bugs.mysql.com/bug.php?id=114876
NUMBERS = {"password": "1045", "dropped": "1045|1524", "plugin": "1524", "TLS": "1045", "locked": {"mariadb": "4151", "mysql": "3118"}}


def of(kind, words):
    return words[kind] if isinstance(words, dict) else words


@pytest.mark.parametrize("why", REFUSALS)
def test_the_replication_account_is_refused(pair, kind, why):
    first, second = pair
    with first.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        for statement in of(kind, REFUSALS[why]).split("; "):
            c.execute(statement)
        end_receivers(c)
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED", 15)
    print(seen["trouble"])
    assert re.search(of(kind, NUMBERS.get(why, "")), seen["trouble"]) and seen["state"] == "DB_UP" and not seen["receiving"]


def test_the_receiver_lacks_what_was_purged(pair):
    first, second = pair
    second.ask("freeze", term=3)
    Writer(first.server, 1).join(10)
    with first.server.root() as c:
        c.execute("FLUSH LOCAL BINARY LOGS")
        c.execute("FLUSH LOCAL BINARY LOGS")
        c.execute("SHOW BINARY LOGS")
        newest = c.fetchall()[-1]["Log_name"]
        begin = time.monotonic()
        while len(c.fetchall()) != 1:  # InnoDB may need the older one a moment more
            assert time.monotonic() - begin < 10
            c.execute(f"PURGE BINARY LOGS TO '{newest}'")
            c.execute("SHOW BINARY LOGS")
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NOT_IN_LOG", 15)
    assert "1236" in seen["trouble"] and not seen["receiving"]


def test_a_source_that_restarts_is_told_only_once_it_lasts(pair):
    first, second = pair
    first.server.kill()
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_RECEIVER_FAILS", 8)
    assert seen["state"] == "DB_UP"


def test_the_applier_was_stopped(pair):
    _first, second = pair
    second.server.stop_applier()
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_APPLIER_STOPPED")
    start = f"START {second.server.WORDS[1].upper()} SQL_THREAD"
    assert start in seen["trouble"] and seen["receiving"]
    second.server.query(start)
    second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NONE" and o["applying"])


def test_the_applier_failed(pair):
    first, second = pair
    with second.asleep(), second.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("INSERT INTO shop.orders (id, v) VALUES (1, 0)")
    Writer(first.server, 1).join(10)
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_APPLIER_STOPPED")
    assert "1062" in seen["trouble"] and not seen["applying"]


# ---- a stopped process ----


def test_a_stopped_process_is_hung_and_up_again_once(server, worker):
    worker.open(3)
    server.process.send_signal(signal.SIGSTOP)
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG")
    assert seen["trouble_kind"] == "DB_TROUBLE_NONE" and "not responded" in seen["trouble"]
    server.process.send_signal(signal.SIGCONT)
    worker.up(4)
    stays(worker, 1, lambda o: o["state"] == "DB_UP")
    assert len([c for c in changes(worker) if "the database is" in c]) == 3, changes(worker)


@pytest.mark.full
def test_an_operation_on_a_stopped_process_ends(server, worker):
    """The client library alone would wait for two minutes."""
    worker.open(3)
    create_orders(server)
    with server.root() as cursor:
        cursor.execute("LOCK TABLES shop.orders WRITE")
        closing = worker.send("close", timeout_us=3000000)
        wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SET%read_only%'"))
        server.process.send_signal(signal.SIGSTOP)
        with pytest.raises(Refused, match="did not complete it in time"):
            worker.answer(closing, 20)
        server.process.send_signal(signal.SIGCONT)
    worker.up()
    assert worker.ask("close", timeout_us=5000000)["observation"]["fenced"]


@pytest.mark.kinds("mariadb", "mysql")
def test_who_had_to_be_killed_is_down_for_what_it_hung_in(server, worker):
    """Its successor writes that into the history; one that ended by itself just has."""
    worker.open(3)
    server.process.send_signal(signal.SIGSTOP)
    worker.wait(lambda o: o["state"] == "DB_HUNG")
    seen = worker.ask("fence", reason="a test")["observation"]
    assert seen["state"] == "DB_DOWN" and seen["trouble"].startswith("killed: it has not responded to a "), seen
    server.start()
    worker.up(20)
    server.kill()
    assert worker.wait(lambda o: o["state"] == "DB_DOWN")["trouble"] == "its process has ended"


# ---- who writes all the same ----


@pytest.mark.kinds("mariadb")  # on MySQL nobody can while super_read_only is on; test_mysql.py has who switches that off
def test_who_writes_on_a_closed_server_is_ended_and_named(server, worker):
    worker.open(3)
    create_orders(server)
    with urgent(worker.process, server.process):
        worker.ask("fence", reason="a test")
    stays(worker, 0.5, lambda o: o["trouble_kind"] == "DB_TROUBLE_NONE")
    idle, reader = server.connect(), server.app()  # root came after the fence; an ordinary client, too
    writer = Writer(server, 7, "root", "")
    writer.join(10)
    seen = worker.wait(lambda o: "is read-only, but" in o["trouble"])
    assert seen["trouble_kind"] == "DB_TROUBLE_OTHER" and seen["read_only"] and seen["state"] == "DB_UP"
    begin = time.monotonic()
    with pytest.raises(pymysql.Error):
        while time.monotonic() - begin < 2:
            idle.cursor().execute("INSERT INTO shop.orders (v) VALUES (8)")
            time.sleep(0.02)
    assert "root@" in worker.wait(lambda o: "root@" in o["trouble"], 2)["trouble"]
    with reader.cursor() as c:
        c.execute("SELECT 1")  # who cannot write is left alone
    # later ones as well
    late = server.connect()
    with pytest.raises(pymysql.Error):
        while time.monotonic() - begin < 6:
            late.cursor().execute("SELECT 1")
            time.sleep(0.02)


def test_a_replica_that_applies_is_no_intruder(pair):
    first, second = pair
    load = Load(first.server)
    stays(second, 1.5, lambda o: o["trouble_kind"] == "DB_TROUBLE_NONE")
    load.stop()
    assert "but was written to" not in second.tail() and "without LOCAL" not in second.tail()
