"""Promote, open, close: what the primary's database is told."""

import contextlib
import os
import threading
import time

import pymysql
import pytest

from clients import Load, Raw, Writer, create_orders, stalls, values, wait_for
from dbworker import Refused


pytestmark = pytest.mark.kinds("mariadb", "mysql")


def test_promote_and_open(server, worker):
    worker.up()
    worker.lease(7, 60)
    seen = worker.ask("promote", epoch=7, acks=0, node="db1")["observation"]
    assert seen["written_epoch"] == 7 and seen["read_only"] and seen["written_epoch_position"] == server.gtid(4)
    assert server.query("SELECT epoch, node FROM mha4rdb.epoch") == [{"epoch": 7, "node": "db1"}]
    seen = worker.ask("open", epoch=7)["observation"]
    assert seen["open"] and not seen["fenced"] and not seen["empty"]
    create_orders(server)
    assert worker.fresh()["open"]


def test_promote_again_changes_nothing(server, worker):
    worker.open(7)
    before = server.position()
    seen = worker.ask("promote", epoch=7, acks=0, node="db1")["observation"]
    assert server.position() == before == server.log_until(4)
    assert seen["open"] and seen["written_epoch_position"] == server.gtid(4)


def test_promote_with_a_rule_does_not_wait_for_replicas(server, worker):
    worker.up()
    begin = time.monotonic()
    seen = worker.ask("promote", epoch=2, acks=1, node="db1")["observation"]
    assert time.monotonic() - begin < 1.5 + stalls.since(begin)
    assert seen["acks"] == 1 and seen["acks_enforced"] and seen["waiting_commits"] == 0
    seen = worker.ask("promote", epoch=3, acks=1, node="db1")["observation"]
    assert seen["written_epoch"] == 3 and seen["acks"] == 1 and seen["waiting_commits"] == 0
    with pytest.raises(Refused, match="older than 3"):
        worker.ask("promote", epoch=2, acks=1, node="db1")
    if server.kind == "mariadb":
        with pytest.raises(Refused, match="one acknowledgement"):
            worker.ask("set_commit_rule", epoch=3, acks=2)
    else:
        seen = worker.ask("set_commit_rule", epoch=3, acks=2)["observation"]
        assert seen["acks"] == 2 and seen["acks_enforced"]


def test_replicas_find_the_record_without_reading_a_long_log(server, worker):
    """A server reads the file in which a replica's place lies from its beginning, and until a replica has the record nobody writes."""
    with server.unlocked() as c:
        c.execute("CREATE DATABASE shop")
        c.execute("CREATE TABLE shop.notes (note LONGTEXT)")
        c.execute("INSERT INTO shop.notes VALUES (%s)", os.urandom(1500000).hex())
    files = server.query("SHOW BINARY LOGS")
    worker.up()
    worker.ask("promote", epoch=2, acks=1, node="db1")
    begun = server.query("SHOW BINARY LOGS")
    assert len(begun) == len(files) + 1 and begun[-1]["File_size"] < 100000
    worker.ask("promote", epoch=3, acks=1, node="db1")
    assert len(server.query("SHOW BINARY LOGS")) == len(begun), "a short one is read as fast as another one is begun"


def test_a_worker_that_starts_later_refuses_an_older_epoch_than_the_record(server, make_worker):
    first = make_worker(server)
    first.up()
    first.ask("promote", epoch=9, acks=0, node="db1")
    first.hang_up()
    assert first.exited() == 0
    second = make_worker(server)
    second.up()
    with pytest.raises(Refused, match="newer than 8"):
        second.ask("promote", epoch=8, acks=0, node="db1")


def test_open_needs_a_live_lease_of_that_epoch(server, worker):
    worker.up()
    worker.ask("promote", epoch=5, acks=0, node="db1")
    with pytest.raises(Refused, match="no live lease"):
        worker.ask("open", epoch=5)
    worker.lease(5, -1)
    with pytest.raises(Refused, match="no live lease"):
        worker.ask("open", epoch=5)
    worker.lease(6, 60)
    with pytest.raises(Refused, match="older than 6"):
        worker.ask("open", epoch=5)
    with pytest.raises(Refused, match="promote first"):
        worker.ask("open", epoch=6)
    assert server.value("@@read_only") == 1


def test_no_late_statement_of_an_earlier_worker(server, worker):
    """A session of the agent's account that hangs about is gone before the opening."""
    worker.up()
    worker.lease(3, 60)
    for step in ({"body": "promote", "epoch": 3, "acks": 0, "node": "db1"}, {"body": "open", "epoch": 3}):
        late = server.connect("mha4rdb", "agent-secret")
        worker.ask(**step)
        with pytest.raises(pymysql.Error):
            late.cursor().execute("SET GLOBAL read_only = 1")
    assert server.value("@@read_only") == 0


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("writers, stays", [(5, True), (140, False)])
def test_a_gtid_state_does_not_fill_up(server, worker, writers, stays):
    """Who read here while the server stood by would write under that time's number, and each such number stays for good."""
    with server.root() as c:
        c.execute("RESET MASTER")
        c.execute("SET GLOBAL gtid_binlog_state = '" + ",".join(f"0-{100 + i}-{i + 1}" for i in range(writers)) + "'")
    reader = server.app()
    worker.open(3)
    if stays:
        reader.cursor().execute("SELECT 1")
    else:
        with pytest.raises(pymysql.Error):
            reader.cursor().execute("SELECT 1")


# ---- close ----


def test_close(server, worker):
    worker.open(3)
    create_orders(server)
    load = Load(server)
    root = server.connect()
    time.sleep(0.1)
    seen = worker.ask("close", timeout_us=3000000)["observation"]
    assert seen["read_only"] and seen["fenced"]
    position = server.position()
    assert seen["executed"] == position
    load.join(10)
    assert load.error and not load.is_alive()
    with pytest.raises(pymysql.Error):  # one that read_only does not bind
        root.cursor().execute("INSERT INTO shop.orders (v) VALUES (1)")
    with pytest.raises(pymysql.err.OperationalError, match="read-only"):
        server.app().cursor().execute("INSERT INTO shop.orders (v) VALUES (1)")
    assert server.position() == position
    assert values(server) - load.untold == set(load.told)
    worker.ask("open", epoch=3)
    Writer(server, 2).join(10)
    assert 2 in values(server)


def test_close_given_up_restores_writability(server, worker):
    worker.open(3)
    create_orders(server)
    long_one = Writer(server, Raw("SLEEP(2)")).begun()
    begin = time.monotonic()
    with pytest.raises(Refused, match=r"the INSERT of app@localhost \(connection .*\): User sleep$"):
        worker.ask("close", timeout_us=500000)
    assert 0.4 < time.monotonic() - begin < 1.2 + stalls.since(begin)
    assert server.value("@@read_only") == 0
    writer = Writer(server, 5)
    writer.join(10)
    assert writer.told == "ok"
    long_one.join()
    assert worker.fresh()["open"]


@pytest.mark.kinds("mariadb")
def test_close_does_not_wait_for_a_large_transaction_to_be_rolled_back(server, worker):
    """MySQL shows no such session any more."""
    worker.open(3)
    create_orders(server)
    session = server.app(database="shop")
    session.begin()
    with session.cursor() as cursor:
        cursor.execute("INSERT INTO shop.orders (v) VALUES (0)" + ", (0)" * 999)
        for _ in range(9):
            cursor.execute("INSERT INTO shop.orders (v) SELECT 0 FROM shop.orders")
    assert not worker.ask("close", timeout_us=10000000)["observation"]["open"]
    dying = [s for s in server.query("SHOW PROCESSLIST") if s["Command"] == "Killed"]
    assert [s["Id"] for s in dying] == [session.thread_id()], "it was waited for, or was too small"
    assert server.value("@@read_only") == 1 and values(server) == set()


def test_close_given_up_for_a_newer_request(server, worker):
    worker.open(3)
    create_orders(server)
    long_one = Writer(server, Raw("SLEEP(30)")).begun()
    close = worker.send("close", timeout_us=10000000)
    wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for%lock' AND INFO LIKE '%read_only%'"))
    begin = time.monotonic()
    check = worker.send("set_commit_rule", epoch=3, acks=0)
    with pytest.raises(Refused, match="newer request"):
        worker.answer(close)
    assert time.monotonic() - begin < 1 + stalls.since(begin)
    worker.answer(check)
    writer = Writer(server, 5)
    writer.join(10)
    assert writer.told == "ok", "writable before the long statement has ended"
    assert long_one.told is None
    assert worker.fresh()["open"]


def test_close_that_waits_for_an_acknowledgement(server, worker):
    worker.open(3)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    waiting = Writer(server, 5)
    worker.wait(lambda o: o["waiting_commits"] == 1)
    with pytest.raises(Refused, match="acknowledgement"):
        worker.ask("close", timeout_us=400000)
    assert waiting.told is None
    assert worker.fresh()["open"] and worker.observation["waiting_commits"] == 1


def test_close_with_clients_in_sleep(server, worker):
    """MariaDB's KILL USER can stand still for seconds with them, and the whole server with it."""
    worker.open(3)

    def sit():
        with contextlib.suppress(pymysql.Error), server.app() as connection, connection.cursor() as cursor:
            cursor.execute("SELECT SLEEP(60)")

    for _ in range(15):
        clients = [threading.Thread(target=sit) for _ in range(12)]
        for client in clients:
            client.start()
        end = time.monotonic() + 10
        while server.value("(SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep')") < 12:
            assert time.monotonic() < end
        begin = time.monotonic()
        worker.ask("close", timeout_us=8000000)
        assert time.monotonic() - begin < 1 + stalls.since(begin)
        for client in clients:
            client.join()
        worker.ask("open", epoch=3)
