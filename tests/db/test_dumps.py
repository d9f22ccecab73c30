"""Our own tables come back with a dump of all databases: another cluster's, or an old one of this cluster."""

import time

import pytest

from clients import Writer, values, wait_for
from test_held_up import stays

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
