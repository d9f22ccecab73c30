"""Whether the server's GTIDs still mean what they meant: RESET MASTER and its like, by hand."""

import signal
import time

import pymysql
import pytest

from clients import values, wait_for

pytestmark = pytest.mark.kinds("mariadb", "mysql")
HARMLESS = {"mariadb": ("RESET QUERY CACHE", "RESET SLAVE"), "mysql": ("RESET PERSIST", "RESET REPLICA")}


def purge(server):
    logs = server.query("SHOW BINARY LOGS")
    server.query(f"PURGE BINARY LOGS TO '{logs[-1]['Log_name']}'")


def reset_seen(worker):
    return worker.wait(lambda o: o["numbers_since_us"] != 0)["numbers_since_us"]


def test_reset_of_a_primary(server, worker):
    worker.open(3)
    server.query("CREATE DATABASE shop")
    server.query("CREATE TABLE shop.t (a INT PRIMARY KEY)")
    for statement in ("FLUSH BINARY LOGS", *HARMLESS[server.kind], "FLUSH BINARY LOGS"):
        server.query(statement)
    purge(server)
    for statement in HARMLESS[server.kind]:
        server.query(statement)
        server.query("INSERT INTO shop.t SELECT COUNT(*) FROM shop.t")
    worker.fresh()
    assert worker.fresh()["numbers_since_us"] == 0
    server.query(server.RESET)
    server.query("FLUSH STATUS")
    mark = reset_seen(worker)
    worker.wait(lambda o: server.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 2)") == mark)
    worker.fresh()
    assert worker.fresh()["numbers_since_us"] == mark
    worker.process.send_signal(signal.SIGKILL)
    worker.exited()
    worker.start()
    assert worker.up()["numbers_since_us"] == mark


def test_numbers_passed_between_two_looks(server, worker):
    """In a young log the new numbers are soon as high as the old ones were."""
    worker.open(3)
    worker.fresh()
    with worker.asleep():
        server.query(server.RESET)
        server.query("CREATE DATABASE shop")
        server.query("CREATE TABLE shop.t (a INT PRIMARY KEY)")
        for i in range(9):
            server.query(f"INSERT INTO shop.t VALUES ({i})")
    reset_seen(worker)


def test_reset_of_a_replica(pair):
    first, second = pair
    second.server.query(second.server.RESET)
    if second.server.kind == "mysql":  # MariaDB's replica keeps its position elsewhere, and still holds what it says
        mark = reset_seen(second)
        second.ask("freeze", term=4)  # the next operation notes it
        assert second.server.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 2)") == mark
        with pytest.raises(pymysql.Error):
            second.server.query("INSERT INTO mha4rdb.probe VALUES (9, 9)")
    else:
        second.fresh()
        assert second.fresh()["numbers_since_us"] == 0
        second.catch_up(first.server)


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_replica_applies_more_than_it_had_between_two_looks(pair):
    first, second = pair
    with second.asleep():
        second.server.query(second.server.RESET)
        for i in range(20):
            first.server.query(f"INSERT INTO shop.orders (v) VALUES ({i})")
        wait_for(lambda: len(values(second.server)) == 20)
    reset_seen(second)


@pytest.mark.full
def test_reset_while_nobody_looked(server, worker):
    worker.open(3)
    server.query("CREATE DATABASE shop")
    server.query("CREATE TABLE shop.t (a INT PRIMARY KEY)")
    for i in range(30):
        server.query(f"INSERT INTO shop.t VALUES ({i})")
    number = "(SELECT written_us FROM mha4rdb.probe WHERE id = 3)"
    end = time.monotonic() + 30
    while (server.value(number) or 0) < 30 and time.monotonic() < end:
        worker.fresh()
    worker.process.send_signal(signal.SIGKILL)
    worker.exited()
    server.query(server.RESET)
    server.kill()
    server.start()
    worker.start()
    reset_seen(worker)
