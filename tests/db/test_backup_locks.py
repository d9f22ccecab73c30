"""A switchover and the locks of a backup: named beforehand, and not broken by it; a fence breaks them."""

import time

import pymysql
import pytest

from clients import Raw, Writer, create_orders, stalls, values, wait_for
from dbworker import Refused

GLOBAL = "FLUSH TABLES WITH READ LOCK"
LOCKS = {
    "mariadb": {
        GLOBAL: [GLOBAL],
        "BACKUP STAGE": ["BACKUP STAGE START"],
        "BACKUP STAGE, DDL": ["BACKUP STAGE START", "BACKUP STAGE BLOCK_DDL"],
        "BACKUP STAGE, commits": ["BACKUP STAGE START", "BACKUP STAGE BLOCK_DDL", "BACKUP STAGE BLOCK_COMMIT"],
    },
    "mysql": {
        GLOBAL: [GLOBAL],
        "LOCK INSTANCE FOR BACKUP": ["LOCK INSTANCE FOR BACKUP"],
    },
}
CASES = [(kind, name) for kind, locks in LOCKS.items() for name in locks]
EACH = pytest.mark.parametrize("kind, name", CASES)


def hold(server, name):
    backup = server.connect()
    for statement in LOCKS[server.kind][name]:
        backup.cursor().execute(statement)
    return backup


def release(server, backup):
    """A session ends a moment after its connection."""
    number = backup.thread_id()
    backup.close()
    deadline = time.monotonic() + 5
    while any(row["Id"] == number for row in server.query("SHOW PROCESSLIST")):
        assert time.monotonic() < deadline, "the session does not end"
        time.sleep(0.01)


def locks_found(worker):
    return [f for f in worker.ask("check", switchover=True)["findings"] if f["subject"] == "locks"]


def names_it(text, backup, name):
    assert f"connection {backup.thread_id()} of root@localhost" in text, text
    assert name.split(",")[0] in text, text


def writes(server, number):
    writer = Writer(server, number)
    writer.join(10)
    return writer.told == "ok"


@EACH
def test_named_beforehand(server, worker, name):
    worker.open(3)
    create_orders(server)
    before = server.position()
    assert locks_found(worker) == []
    assert server.position() == before, "looking for a lock has written to the log"
    backup = hold(server, name)
    time.sleep(1.1)
    found = locks_found(worker)
    assert len(found) == 1 and found[0]["fatal"] and f"KILL {backup.thread_id()}" in found[0]["remedy"], found
    names_it(found[0]["problem"], backup, name)
    assert "for 0 s" not in found[0]["problem"] and " s" in found[0]["problem"]
    release(server, backup)
    assert locks_found(worker) == []
    assert server.position() == before and writes(server, 1)


@EACH
def test_not_broken_by_a_switchover(server, worker, name):
    """It came after the look: the close is given up, the server takes writes again, and the backup goes on."""
    worker.open(3)
    create_orders(server)
    backup = hold(server, name)
    with pytest.raises(Refused) as refused:
        worker.ask("close", timeout_us=3000000, spare_backups=True)
    names_it(str(refused.value), backup, name)
    assert "nothing was changed" in str(refused.value)
    assert server.value("@@read_only") == 0 and worker.fresh()["open"]
    backup.cursor().execute("SELECT 1")
    release(server, backup)
    assert writes(server, 1)
    assert worker.ask("close", timeout_us=3000000, spare_backups=True)["observation"]["fenced"]


@pytest.mark.kinds("mariadb")
def test_a_check_at_the_same_moment_is_no_backup(server, worker):
    """Both look for a lock by trying to take it, which on MariaDB does not wait."""
    worker.open(3)
    for pause_us in range(0, 8000, 100):
        checking = worker.send("check", switchover=True)
        time.sleep(pause_us / 1e6)
        worker.ask("close", timeout_us=3000000, spare_backups=True)
        assert not [f for f in worker.answer(checking)["findings"] if f["subject"] == "locks"]
        worker.open(3)


LATE = [("mysql", "LOCK INSTANCE FOR BACKUP"), ("mariadb", "BACKUP STAGE, DDL"), ("mariadb", "BACKUP STAGE, commits")]


@pytest.mark.parametrize("kind, name", LATE)
def test_taken_while_writes_are_being_stopped(server, worker, name):
    worker.open(3)
    create_orders(server)
    long_one = Writer(server, Raw("SLEEP(2)")).begun()
    close = worker.send("close", timeout_us=3000000, spare_backups=True)
    time.sleep(0.3)
    backup = hold(server, name)
    assert long_one.told is None
    with pytest.raises(Refused) as refused:
        worker.answer(close)
    names_it(str(refused.value), backup, name)
    assert server.value("@@read_only") == 0
    backup.cursor().execute("SELECT 1")
    release(server, backup)
    assert writes(server, 2)


@EACH
def test_broken_by_whatever_is_no_switchover(server, worker, name):
    worker.open(3)
    create_orders(server)
    backup = hold(server, name)
    assert worker.ask("close", timeout_us=3000000)["observation"]["fenced"]
    with pytest.raises((pymysql.Error, OSError)):
        backup.cursor().execute("SELECT 1")
    worker.ask("open", epoch=3)
    backup = hold(server, name)
    assert worker.ask("fence", reason="a test")["observation"]["fenced"]
    with pytest.raises((pymysql.Error, OSError)):
        backup.cursor().execute("SELECT 1")


READERS = {
    "a dump": ["LOCK TABLES shop.orders READ"],
    "an open transaction": ["BEGIN", "SELECT * FROM shop.orders LOCK IN SHARE MODE"],
}
ON_A_REPLICA = [(kind, name, backlog) for kind, name in CASES for backlog in (False, True)]
ON_A_REPLICA += [(kind, name, True) for kind in LOCKS for name in READERS]


@pytest.mark.parametrize("kind, name, backlog", ON_A_REPLICA)
def test_of_a_replica_that_takes_over(pair, name, backlog):
    """Backups are made on replicas, and take hours: the service does not wait for them."""
    first, second = pair
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    backup = second.server.connect()
    for statement in READERS.get(name) or LOCKS[second.server.kind][name]:
        backup.cursor().execute(statement)
    if backlog:
        first.server.query("UPDATE shop.orders SET v = 2")
        second.wait(lambda o: o["received"] == first.server.position())
    first.server.kill()
    second.ask("freeze", term=5)
    begin = time.monotonic()
    second.lease(5, 60)
    second.ask("drain")
    second.ask("promote", epoch=5, acks=0, node="n2")
    second.ask("open", epoch=5)
    assert time.monotonic() - begin < 2.5 + stalls.since(begin)
    second.server.query("INSERT INTO shop.orders (v) VALUES (3)")
    assert values(second.server) == {2 if backlog else 1, 3}


@pytest.mark.parametrize("kind, name", [case for case in CASES if case[1] != "BACKUP STAGE"])  # by itself it holds up nothing there
def test_of_the_target_of_a_switchover(pair, name):
    _, second = pair
    backup = hold(second.server, name)
    time.sleep(1.1)
    found = locks_found(second)
    assert len(found) == 1 and found[0]["fatal"], found
    names_it(found[0]["problem"], backup, name)
    release(second.server, backup)
    assert locks_found(second) == []


@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("name", LOCKS["mysql"])
def test_where_the_server_keeps_books_on_locks_nobody_else_is_named(make_server, make_worker, name):
    server = make_server(1, "--performance-schema=ON")
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    innocent = server.connect()
    backup = hold(server, name)
    begin = time.monotonic()
    found = locks_found(worker)
    assert time.monotonic() - begin < 0.9 + stalls.since(begin), "it was asked, not tried"
    assert len(found) == 1, found
    names_it(found[0]["problem"], backup, name)
    innocent.close()


# ---- LOCK TABLES ... WRITE, of a session that is idle ----

def lock_orders(server, worker):
    worker.open(3)
    create_orders(server)
    server.query("CREATE USER loader@localhost")
    server.query("GRANT SELECT, INSERT, LOCK TABLES ON shop.* TO loader@localhost")
    holder = server.connect("loader", "")
    holder.cursor().execute("LOCK TABLES shop.orders WRITE")
    return holder


@pytest.mark.full
@pytest.mark.kinds("mariadb", "mysql")
def test_a_locked_table_is_not_blamed_on_who_waits_for_it(server, worker):
    """The close is given up and ends nobody; a fence does not wait for that session."""
    holder = lock_orders(server, worker)
    victim = Writer(server, 1)
    wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'app' AND STATE LIKE 'Waiting%lock'"))
    with pytest.raises(Refused) as refused:
        worker.ask("close", timeout_us=3000000, spare_backups=True)
    said = str(refused.value)
    assert "LOCK TABLES" in said and "app@" not in said, said
    if server.kind == "mariadb":  # MySQL names nobody without its performance schema
        assert f"connection {holder.thread_id()} of loader@localhost" in said, said
    assert worker.fresh()["open"] and victim.told is None
    holder.cursor().execute("SELECT 1")
    begin = time.monotonic()
    assert worker.ask("fence", reason="a test")["observation"]["fenced"] and worker.waited < 2.5 + stalls.since(begin)
    victim.join(10)
    with pytest.raises((pymysql.Error, OSError)):
        holder.cursor().execute("INSERT INTO shop.orders (v) VALUES (2)")


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_locked_table_is_named_beforehand_where_the_server_keeps_books(make_server, make_worker):
    server = make_server(1, "--performance-schema=ON")
    worker = make_worker(server)
    holder = lock_orders(server, worker)
    wait_for(lambda: locks_found(worker))
    with pytest.raises(Refused, match=f"LOCK TABLES.*connection {holder.thread_id()} of loader@localhost"):
        worker.ask("close", timeout_us=600000000, spare_backups=True)
    holder.cursor().execute("UNLOCK TABLES")
    assert worker.ask("close", timeout_us=3000000, spare_backups=True)["observation"]["fenced"]
