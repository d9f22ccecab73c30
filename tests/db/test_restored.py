"""A server that was restored from a dump of a managed cluster, and has never had an agent of this one."""

import os

import pytest

from clients import Load, create_orders, values, wait_for
from test_dumps import load
from test_foreign import foreign  # noqa: F401
from test_held_up import stays

pytestmark = pytest.mark.kinds("mariadb", "mysql")
full = pytest.mark.full


def restore(server, epoch, node):
    """Our tables, as a dump of all databases has them."""
    server.query("CREATE DATABASE mha4rdb")
    server.query("CREATE TABLE mha4rdb.epoch (epoch BIGINT UNSIGNED PRIMARY KEY, node VARCHAR(255) NOT NULL, written_at TIMESTAMP(6) DEFAULT NOW(6))")
    server.query("CREATE TABLE mha4rdb.probe (id INT UNSIGNED PRIMARY KEY, written_us BIGINT UNSIGNED NOT NULL)")
    server.query("INSERT INTO mha4rdb.epoch (epoch, node) VALUES (1, %s), (%s, %s)", node, epoch, node)
    server.query("INSERT INTO mha4rdb.probe VALUES (1, 1), (2, 1700000000000000), (3, 99999999)")


def lose_the_agents_data(worker):
    worker.end()
    for name in os.listdir(worker.dir):
        if name.startswith("dbworker.lock."):
            os.unlink(os.path.join(worker.dir, name))


@pytest.mark.parametrize("epoch", [pytest.param(2, marks=full), 5, pytest.param(900, marks=full)])
def test_it_is_left_alone_and_taken_over_without_an_outage(foreign, make_worker, epoch):  # noqa: F811
    restore(foreign, epoch, "n1@elsewhere")
    clients = Load(foreign)
    worker = make_worker(foreign, cluster="shop")
    worker.up(30)
    stays(worker, 0.3, lambda o: o["open"] and o["foreign"] and o["older_data"] and not o["written_epoch"])
    assert foreign.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 1)") == 1

    seen = worker.open(5)
    assert seen["open"] and seen["written_epoch"] == 5 and seen["older_data"] and not seen["foreign"]
    assert foreign.query("SELECT epoch, node FROM mha4rdb.epoch WHERE epoch") == [{"epoch": 5, "node": "test@shop"}]
    wait_for(lambda: not foreign.query("SELECT 1 FROM mha4rdb.probe WHERE id = 2 AND written_us OR id = 3 AND written_us = 99999999"), 30)
    assert worker.fresh()["open"] and not any(o["numbers_since_us"] for o in worker.observations)
    assert set(clients.stop()) == values(foreign) and clients.error is None


@full
def test_the_next_agent_leaves_it_alone_too(foreign, make_worker):  # noqa: F811
    restore(foreign, 900, "n1@elsewhere")
    worker = make_worker(foreign, cluster="shop")
    worker.up()
    worker.hang_up()
    assert worker.exited() == 0
    worker.start().up()
    stays(worker, 0.3, lambda o: o["open"] and o["foreign"])


@full
@pytest.mark.parametrize("dump", (False, True))
def test_a_former_primary_is_fenced_though_its_agent_has_lost_its_data(server, make_worker, dump):
    """With `dump` its own record is gone as well, but its commits still wait for a replica."""
    worker = make_worker(server, cluster="shop")
    worker.open(3)
    create_orders(server)
    if dump:
        load(server, "epoch", "(epoch, node) VALUES (900, 'n1@elsewhere')")
        worker.ask("set_commit_rule", epoch=3, acks=1)
    lose_the_agents_data(worker)
    worker.start().wait(lambda o: o["fenced"])
    assert not server.alive() or server.value("@@read_only") == 1


@full
def test_a_primary_stays_ours_under_another_clusters_dump(server, make_worker):
    worker = make_worker(server, cluster="shop")
    worker.open(3)
    worker.end()
    load(server, "epoch", "(epoch, node) VALUES (900, 'n1@elsewhere')")
    assert not worker.start().wait(lambda o: o["fenced"])["foreign"]


@full
@pytest.mark.parametrize("node", ("db7", "db7@shop"))
def test_rows_that_may_be_ours_close_it_and_the_status_says_why(foreign, make_worker, node):  # noqa: F811
    restore(foreign, 900, node)
    worker = make_worker(foreign, cluster="shop")
    trouble = worker.wait(lambda o: o["fenced"] and o["trouble"])["trouble"]
    assert f"epoch 900 of {node}" in trouble
    worker.hang_up()
    worker.exited()
    with foreign.root() as c:
        for statement in trouble.split("run: ")[1].split(";")[:-1]:
            c.execute(statement)
    worker.start().up()
    stays(worker, 0.3, lambda o: o["open"] and o["foreign"])


@full
def test_an_earlier_cluster_of_the_same_name_had_this_epoch(make_server, make_worker):
    """Its survivor, a replica, starts a new cluster."""
    old, survivor = (make_worker(make_server(i), cluster="shop") for i in (1, 2))
    old.open(1)
    survivor.up()
    survivor.follow(old.server, 1)
    survivor.wait(lambda o: o["written_epoch"] == 1)
    survivor.ask("freeze", term=2)
    lose_the_agents_data(survivor)
    worker = make_worker(survivor.server, cluster="shop")
    worker.up()
    worker.lease(1, 600)
    for _ in range(2):
        worker.ask("promote", epoch=1, acks=0, node="survivor")
    assert worker.ask("open", epoch=1)["observation"]["open"]
    assert worker.server.query("SELECT epoch, node FROM mha4rdb.epoch WHERE epoch") == [{"epoch": 1, "node": "survivor@shop"}]
