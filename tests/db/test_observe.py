"""What the worker sees of its database, and how soon."""

import os
import signal
import subprocess
import time

import pymysql
import pytest

from clients import end_sessions, stalls
from dbworker import BUILD, Worker, now_us


@pytest.mark.kinds("mariadb", "mysql")
def test_a_new_server(server, worker):
    os.mkdir(os.path.join(server.data, ".ssh"))  # its user's; to MariaDB a folder is a database
    seen = worker.up()
    assert seen["read_only"] and not seen["open"] and seen["fenced"] and seen["empty"] and seen["drained"]
    assert seen["version"] == server.value("@@version") and seen["incarnation"] != 0
    assert seen["acks"] == 0 and seen["executed"] == "" and seen["trouble"] == "" and seen["foreign"]


def test_not_empty(server, worker):
    worker.open(1)
    with server.root() as c:
        c.execute("CREATE DATABASE shop")
    seen = worker.fresh()
    assert not seen["empty"] and seen["executed"] == "0-1-5"


def test_death_is_seen_at_once_and_so_is_the_return(server, worker):
    before = worker.up()["incarnation"]
    for _ in range(3):
        worker.drain_socket()
        server.process.send_signal(signal.SIGKILL)
        killed = time.monotonic()
        seen = worker.wait(lambda o: o["state"] == "DB_DOWN")
        assert seen["heard"] - killed < 0.15 + stalls.since(killed) and seen["fenced"]
        server.process.wait()
        server.start()
        started = time.monotonic()
        seen = worker.up()
        assert seen["heard"] - started < 0.15 + stalls.since(started)
        assert seen["incarnation"] not in (0, before)
        before = seen["incarnation"]


@pytest.mark.kinds("mariadb", "mysql")
def test_a_clean_stop(server, worker):
    worker.up()
    server.stop()
    seen = worker.wait(lambda o: o["state"] == "DB_DOWN")
    assert seen["fenced"]


@pytest.mark.kinds("mariadb", "mysql")
def test_started_before_the_server(make_server, make_worker):
    server = make_server(1, start=False)
    worker = make_worker(server)
    worker.wait(lambda o: o["state"] == "DB_DOWN")
    server.start()
    worker.up()


@pytest.mark.kinds("mariadb", "mysql")
def test_a_server_whose_socket_was_removed_is_not_down(server, make_worker):
    """Neither to a worker that knows it nor to one that comes later: "down" would mean that nobody can write there."""
    worker = make_worker(server)
    worker.open(3)
    with server.root() as c:
        os.unlink(server.socket)
        end_sessions(c, "mha4rdb")
    seen = worker.wait(lambda o: o["state"] == "DB_REFUSED")
    assert server.socket in seen["trouble"] and "restart the server" in seen["trouble"] and not seen["fenced"]
    worker.end()
    later = make_worker(server)
    seen = later.wait(lambda o: o["state"] != "DB_UNKNOWN")
    assert seen["state"] == "DB_REFUSED" and server.socket in seen["trouble"] and not seen["fenced"]
    server.kill()
    assert later.wait(lambda o: o["state"] == "DB_DOWN")["fenced"]
    server.start()
    later.up()


def test_a_stopped_server_hangs(server, worker):
    worker.up()
    server.process.send_signal(signal.SIGSTOP)
    stopped = time.monotonic()
    seen = worker.wait(lambda o: o["state"] == "DB_HUNG")
    assert 0.5 < seen["heard"] - stopped < 1.0 + stalls.since(stopped)
    assert not seen["blocked"]
    server.process.send_signal(signal.SIGCONT)
    worker.up()


def test_hangs_from_the_start(server, make_worker):
    server.process.send_signal(signal.SIGSTOP)
    worker = make_worker(server)
    worker.wait(lambda o: o["state"] == "DB_HUNG")
    server.process.send_signal(signal.SIGCONT)
    worker.up()


def test_wrong_password(server, make_worker):
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("SET PASSWORD FOR mha4rdb@localhost = PASSWORD('other')")
    worker = make_worker(server)
    seen = worker.wait(lambda o: o["state"] == "DB_REFUSED")
    assert "Access denied" in seen["trouble"] and "mha4rdb" in seen["trouble"]


def test_missing_grant(server, make_worker):
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("REVOKE SLAVE MONITOR ON *.* FROM mha4rdb@localhost")
    worker = make_worker(server)
    seen = worker.wait(lambda o: o["state"] == "DB_REFUSED")
    assert "SLAVE MONITOR" in seen["trouble"]


@pytest.mark.kinds("mariadb", "mysql")
def test_too_many_connections_is_alive(make_server, make_worker):
    server = make_server(1, "--max-connections=12")
    worker = make_worker(server)
    worker.up()
    held = []
    with pytest.raises(pymysql.err.OperationalError, match="Too many"):
        while True:
            held.append(server.app())
    assert worker.fresh()["state"] == "DB_UP"
    late = Worker(server, lock=os.path.join(server.dir, "other.lock"))
    try:
        assert late.wait(lambda o: True)["state"] == "DB_UP"
    finally:
        late.end()
        for connection in held:
            connection.close()


def test_watch_raises_the_pace(worker):
    worker.up()
    worker.drain_socket()
    worker.observations.clear()
    worker.watch(5000, 2000000)
    begin = now_us()
    worker.wait(lambda o: len(worker.observations) > 30)
    assert now_us() < begin + 2000000, "faster than ten a second"
    worker.wait(lambda o: o["observed_us"] > begin + 3000000)
    assert sum(o["observed_us"] > begin + 2000000 for o in worker.observations) < 20


@pytest.mark.kinds("mariadb", "mysql")
def test_a_question_that_fails_spoils_no_other(server, worker):
    """A look asks all its questions at once; the server drops those after one that fails."""
    worker.open(3)
    before = worker.fresh()
    assert before["acknowledgers"]
    server.query("RENAME TABLE mha4rdb.probe TO mha4rdb.away")
    for _ in range(3):
        seen = worker.fresh()
        assert seen["state"] == "DB_UP" and seen["written_epoch"] == 3 and seen["acknowledgers"] == before["acknowledgers"]
    server.query("RENAME TABLE mha4rdb.away TO mha4rdb.probe")
    server.query("CREATE DATABASE IF NOT EXISTS more")
    position = server.position()
    assert worker.wait(lambda o: o["executed"] == position)["written_epoch"] == 3


def test_write_probe(server, worker):
    worker.open(1)
    worker.wait(lambda o: server.value("(SELECT COUNT(*) FROM mha4rdb.probe WHERE id = 1)") == 1)
    position = server.value("@@gtid_binlog_state")
    first = server.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 1)")
    worker.wait(lambda o: server.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 1)") != first)
    assert server.value("@@gtid_binlog_state") == position, "the probe is not logged"


def test_a_lock_is_no_hang(server, worker):
    worker.open(1)
    with server.root() as c:
        c.execute("FLUSH TABLES WITH READ LOCK")
        seen = worker.wait(lambda o: "lock" in o["trouble"])
        assert seen["state"] == "DB_UP"
        worker.observations.clear()
        with pytest.raises(AssertionError):
            worker.wait(lambda o: o["state"] != "DB_UP", 1)
    worker.wait(lambda o: o["state"] == "DB_UP" and not o["trouble"])


def test_memory_and_time_at_rest(server, make_worker):
    """Of the program as it is shipped; the sanitizers' memory says nothing."""
    binary = os.path.join(BUILD, "../release/mha4rdb-dbworker")
    if not os.path.exists(binary):
        pytest.skip("no release build")
    worker = make_worker(server)
    worker.up()
    worker.process.kill()
    worker.process.wait()
    log = open(worker.log, "ab")
    import socket
    worker.socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    worker.process = subprocess.Popen([binary, "-c", worker.config, "-f", str(theirs.fileno()), "-l", worker.lock],
                                      pass_fds=[theirs.fileno()], stderr=log)
    theirs.close()
    for _ in range(10):
        worker.fresh()
    status = open(f"/proc/{worker.process.pid}/status").read()
    resident_kb = int(status.split("VmRSS:")[1].split()[0])
    fields = open(f"/proc/{worker.process.pid}/stat").read().rsplit(")", 1)[1].split()
    ticks = int(fields[11]) + int(fields[12])
    print(f"resident {resident_kb} kB, {ticks} ticks of CPU for {len(worker.observations)} looks")
    assert resident_kb <= 12 * 1024
    assert ticks < 20


@pytest.mark.parametrize("text, problem", [
    ("", "password"),
    ("x" * 300, "password"),
])
def test_bad_password_file(make_server, make_worker, text, problem):
    server = make_server(1, start=False)
    worker = make_worker(server)
    worker.process.kill()
    worker.process.wait()
    with open(os.path.join(worker.dir, "password"), "w") as f:
        f.write(text)
    worker.start()
    assert worker.exited() == 2
    assert problem in worker.tail()


SETTINGS = {
    "mariadb": ["tx_read_only = 1", "max_join_size = 1", "sql_select_limit = 1", "group_concat_max_len = 4"],
    "mysql": ["transaction_read_only = 1", "max_join_size = 1", "sql_select_limit = 1", "group_concat_max_len = 4"],
}


@pytest.mark.parametrize("kind, setting", [(kind, setting) for kind, settings in SETTINGS.items() for setting in settings])
def test_defaults_that_are_meant_for_clients(server, make_worker, setting):
    """The worker's own sessions begin with them, too."""
    server.query("SET GLOBAL " + setting)
    worker = make_worker(server)
    worker.open(3)
    assert set(worker.fresh()["acknowledgers"]) == {"n1", "n2", "n3"}
    assert "replication_user" not in {finding["subject"] for finding in worker.ask("check")["findings"]}


@pytest.mark.kinds("mariadb", "mysql")
def test_a_look_that_runs_into_a_lock_is_no_shutdown(make_worker, server):
    worker = make_worker(server, probe_timeout_ms=20000)
    worker.open(3)
    with server.root() as cursor:
        cursor.execute("LOCK TABLES mha4rdb.epoch WRITE")
        for _ in range(3):
            seen = worker.fresh()
            assert seen["state"] == "DB_UP" and seen["open"] and seen["written_epoch"] == 3
    assert worker.up()["open"] and "is shutting down" not in worker.tail()
