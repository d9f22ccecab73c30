"""A server without any epoch record was never this cluster's: the worker watches it, and leaves its right to write to the agent."""

import os
import signal
import time

import pytest

from clients import Load, create_orders, stalls, values
from dbworker import Refused


pytestmark = pytest.mark.kinds("mariadb", "mysql")


@pytest.fixture
def foreign(make_server, kind):
    server = make_server(1, *(["--super-read-only=0"] if kind == "mysql" else []), "--read-only=0")
    create_orders(server)
    return server


def test_a_writable_one_is_left_alone(foreign, make_worker):
    worker = make_worker(foreign)
    seen = worker.up()
    load = Load(foreign)
    assert seen["foreign"] and seen["open"] and not seen["fenced"] and not seen["empty"]
    for _ in range(5):
        assert worker.fresh()["open"]
    worker.lease(3, 0.3)  # a lease of an epoch that the server does not know ends: nothing happens either
    time.sleep(0.6)
    assert worker.fresh()["open"] and load.is_alive()
    assert set(load.stop()) == values(foreign) and load.error is None


@pytest.mark.parametrize("how", ["hang up", "stop"])
def test_the_end_of_the_worker_does_not_close_it(foreign, make_worker, how):
    worker = make_worker(foreign)
    worker.up()
    load = Load(foreign)
    worker.hang_up() if how == "hang up" else worker.send("stop")
    assert worker.exited() == 0
    assert foreign.value("@@read_only") == 0 and "this cluster never made the database writable" in worker.tail()
    load.stop()
    assert load.error is None


def test_the_agent_can_have_it_closed_but_not_ended(foreign, make_worker):
    worker = make_worker(foreign)
    worker.up()
    with pytest.raises(Refused, match="never belonged to this cluster"):
        worker.ask("fence", reason="the cluster has a primary elsewhere")
    assert foreign.value("@@read_only") == 0
    seen = worker.ask("close", timeout_us=2000000)["observation"]
    assert seen["fenced"] and seen["foreign"] and foreign.value("@@read_only") == 1


def test_who_fills_a_closed_one_is_not_thrown_out(foreign, make_worker):
    """By hand, under read_only, before the cluster's first start."""
    foreign.query("SET GLOBAL read_only = 1")
    worker = make_worker(foreign)
    worker.up()
    with foreign.root() as c:
        c.execute("CREATE TABLE shop.filled (id INT PRIMARY KEY)")
        for i in range(40):
            c.execute("INSERT INTO shop.filled VALUES (%s)", (i,))
            worker.fresh()
    assert "but was written to" not in worker.tail()


def test_taken_over_without_an_outage(foreign, make_worker):
    """An existing primary becomes the cluster's: its first epoch record is written under its clients' feet."""
    worker = make_worker(foreign)
    worker.up()
    load, begin = Load(foreign), time.monotonic()
    session = foreign.app()
    before = session.thread_id()
    worker.lease(5, 60)
    seen = worker.ask("promote", epoch=5, acks=0, node="db1")["observation"]
    assert seen["written_epoch"] == 5 and not seen["foreign"] and seen["open"]
    worker.ask("open", epoch=5)
    for _ in range(3):
        assert worker.fresh()["open"]
    with session.cursor() as cursor:
        cursor.execute("SELECT CONNECTION_ID() AS id")
        assert cursor.fetchone()["id"] == before
    assert "fenced" not in worker.tail()
    assert set(load.stop()) == values(foreign) and load.error is None and load.longest < 1 + stalls.since(begin)
    # from now on it is the cluster's: without a lease it closes
    worker.lease(5, 0.3)
    worker.wait(lambda o: o["fenced"])
    assert not foreign.alive() or foreign.value("@@read_only") == 1


def test_once_it_was_ours_it_is_closed_when_somebody_opens_it(foreign, make_worker):
    worker = make_worker(foreign)
    worker.up()
    worker.lease(5, 60)
    worker.ask("promote", epoch=5, acks=0, node="db1")
    worker.ask("open", epoch=5)
    worker.ask("close", timeout_us=2000000)
    with foreign.root() as c:
        c.execute("SET GLOBAL read_only = 0")
    worker.wait(lambda o: o["fenced"] and "writable without a lease" in worker.tail())


# ---- before it has let the agent in ----

ENDS = pytest.mark.parametrize("how", ["hang up", "stop", "signal"])


def end(worker, how):
    if how == "signal":
        worker.process.terminate()
    elif how == "stop":
        worker.send("stop")
    else:
        worker.hang_up()
    assert worker.exited() == 0, worker.tail()


@ENDS
def test_one_that_never_let_the_agent_in_outlives_it(foreign, make_worker, how):
    """A wrong password in the agent's file is enough; and the next agent is as careful as the first."""
    foreign.set_password("mha4rdb@localhost", "another")
    load = Load(foreign)
    for _ in range(2):
        worker = make_worker(foreign)
        seen = worker.wait(lambda o: o["state"] == "DB_REFUSED")
        assert seen["left_alone"] and not seen["fenced"]
        worker.lease(3, 0.3)
        with pytest.raises(Refused, match="never belonged to this cluster"):
            worker.ask("fence", reason="the agent is stopping")
        end(worker, how)
    assert foreign.alive() and foreign.value("@@read_only") == 0
    load.stop()
    assert load.error is None


@ENDS
def test_one_that_hangs_when_the_agent_first_comes_outlives_it(foreign, make_worker, how):
    foreign.pause()
    worker = make_worker(foreign, probe_timeout_ms=300)
    assert worker.wait(lambda o: o["state"] == "DB_HUNG")["left_alone"]
    end(worker, how)
    assert foreign.alive()
    foreign.process.send_signal(signal.SIGCONT)
    assert foreign.value("@@read_only") == 0


RECEIVED = "7041 0 0 0 0 0 0\n"  # what the agent of the first release left beside: it has seen start 7041 of the server


@pytest.mark.parametrize("left, survives", [("", True), (RECEIVED, False), ("0 0 0 0 0 0 0\n", True)])
def test_a_member_that_an_earlier_release_served_is_fenced_as_before(server, make_worker, left, survives):
    """There is no note of that release's that says whose the server is, but the agent's own."""
    first = make_worker(server)
    first.open(3)
    first.end()
    for name in os.listdir(first.dir):
        if name.startswith("dbworker.lock."):
            os.unlink(os.path.join(first.dir, name))
    if left:
        with open(os.path.join(first.dir, "received"), "w") as f:
            f.write(left)
    server.set_password("mha4rdb@localhost", "another")
    worker = make_worker(server)
    worker.wait(lambda o: o["state"] == "DB_REFUSED")
    end(worker, "stop")
    assert server.alive() == survives


def test_one_of_ours_that_hangs_is_ended_by_the_next_agent_too(server, make_worker):
    first = make_worker(server)
    first.open(3)
    first.end()
    server.pause()
    worker = make_worker(server, probe_timeout_ms=300)
    worker.wait(lambda o: o["state"] == "DB_HUNG")
    worker.hang_up()
    worker.exited()
    assert server.killed()
