"""Our own tables come back with a dump of all databases: another cluster's, or an old one of this cluster."""

import time

import pytest

from clients import Writer, values, wait_for
from test_held_up import stays, unlogged

pytestmark = pytest.mark.kinds("mariadb", "mysql")
EPOCHS = {"larger": "(1, 'a'), (900, 'b')", "smaller": "(1, 'a')", "none": None}


def load(server, table, rows, pause_s=0):
    """The statements of mysqldump for one table."""
    with server.root() as c:
        c.execute("USE mha4rdb")
        c.execute(f"SHOW CREATE TABLE {table}")
        create = c.fetchone()["Create Table"]
        c.execute(f"DROP TABLE IF EXISTS {table}")
        c.execute(create)
        time.sleep(pause_s)  # a loader that is slow
        if rows:
            c.execute(f"LOCK TABLES {table} WRITE")
            c.execute(f"INSERT INTO {table} {rows}")
            c.execute("UNLOCK TABLES")


def load_epochs(server, name):
    load(server, "epoch", EPOCHS[name] and "(epoch, node) VALUES " + EPOCHS[name])


def newest(server):
    return server.value("(SELECT MAX(epoch) FROM mha4rdb.epoch)")


def restart(worker):
    worker.end()
    return worker.start()


@pytest.mark.parametrize("name", ["larger", *(pytest.param(name, marks=pytest.mark.full) for name in ("smaller", "none"))])
def test_the_primary_restores_its_record(pair, name):
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    first.observations.clear()
    second.observations.clear()
    load_epochs(first.server, name)
    first.wait(lambda o: newest(first.server) == 3, 20)
    second.catch_up(first.server)
    assert newest(second.server) == 3
    assert all(o["written_epoch"] == 3 and o["open"] and not o["foreign"] for o in first.observations)
    assert all(o["written_epoch"] >= 3 and not o["foreign"] for o in second.observations)
    restart(first).lease(3, 600)
    first.up()
    stays(first, 0.5, lambda o: o["open"])


@pytest.mark.full
@pytest.mark.parametrize("name", EPOCHS)
def test_the_primary_dies_first(pair, name):
    first, second = pair
    Writer(first.server, 1).join(10)
    load_epochs(first.server, name)
    second.catch_up(first.server)
    first.server.kill()
    restart(second).up()
    second.ask("freeze", term=5)
    second.ask("drain")
    assert second.open(5)["open"]
    assert newest(second.server) == 5 and values(second.server) == {1}


@pytest.mark.full
def test_notes_of_another_server_are_no_reset(pair):
    first, second = pair
    wait_for(lambda: first.server.query("SELECT 1 FROM mha4rdb.probe WHERE id = 1"))
    first.fresh()
    second.fresh()
    load(first.server, "probe", "VALUES (1, 1), (2, 1700000000000000), (3, 99999999)", pause_s=0.5)
    second.catch_up(first.server)
    for worker in pair:
        wait_for(lambda: not worker.server.query("SELECT 1 FROM mha4rdb.probe WHERE id = 2 AND written_us OR id = 3 AND written_us > 1000"))
    restart(second).up()
    for worker in pair:
        stays(worker, 0.5, lambda o: o["state"] == "DB_UP")
        assert not any(o["numbers_since_us"] or o["applier_failed"] for o in worker.observations)


def restoring(server):
    """The worker's sessions that wait for a client's lock on the table of epochs, in order to change it."""
    return server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'mha4rdb' AND STATE LIKE 'Waiting for table%' "
                        "AND INFO NOT LIKE '%SELECT%' AND INFO NOT LIKE 'CREATE%'")


@pytest.mark.full
@pytest.mark.kinds("mariadb")  # MySQL's super_read_only binds our account too
@pytest.mark.parametrize("how", ("close", "fence"))
def test_no_record_is_logged_on_a_closed_server(server, worker, how):
    worker.open(3)
    load_epochs(server, "larger")
    reader = server.connect()
    reader.cursor().execute("BEGIN")
    reader.cursor().execute("SELECT * FROM mha4rdb.epoch")
    wait_for(lambda: restoring(server), 20)
    before = server.position()
    worker.ask(how, **{"close": {"timeout_us": 5000000}, "fence": {"reason": "a test"}}[how])
    assert not restoring(server)
    stays(worker, 0.5, lambda o: o["read_only"])
    assert server.position() == before and newest(server) == 900


@pytest.mark.full
def test_the_table_is_never_empty(pair):
    """The replica applies one transaction at a time: each is a place at which the worker could have ended."""
    first, second = pair
    load_epochs(first.server, "larger")
    second.catch_up(first.server)
    second.end()
    second.server.stop_applier()
    start = first.server.query("SHOW BINARY LOGS")[-1]
    wait_for(lambda: newest(first.server) == 3, 20)
    events = first.server.query(f"SHOW BINLOG EVENTS IN '{start['Log_name']}' FROM {start['File_size']}")
    ends = [event["End_log_pos"] for event in events if event["Event_type"] in ("Xid", "Query") and event["Info"] != "BEGIN"]
    source = "MASTER" if first.server.kind == "mariadb" else "SOURCE"
    for end in ends:
        second.server.query(f"START REPLICA SQL_THREAD UNTIL {source}_LOG_FILE = '{start['Log_name']}', {source}_LOG_POS = {end}")
        second.server.query(f"SELECT {source}_POS_WAIT('{start['Log_name']}', {end}, 10)")
        second.server.stop_applier()
        assert newest(second.server) in (900, 3)
    assert newest(second.server) == 3


@pytest.mark.full
def test_a_dump_that_was_not_logged(pair):
    """As mysqldump writes it with GTIDs. The replica has other rows than the primary then."""
    first, second = pair
    second.catch_up(first.server)
    unlogged(first.server, "UPDATE mha4rdb.epoch SET epoch = 900 WHERE epoch = 3")
    wait_for(lambda: newest(first.server) == 3, 20)
    second.catch_up(first.server)
    assert newest(second.server) == 3 and not second.fresh()["applier_failed"]
