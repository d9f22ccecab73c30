"""Freeze, drain, and what a promotion finds."""

import contextlib
import time

import pytest

from cable import Cable
from clients import Load, Writer, stalls, values, wait_for
from dbworker import Refused
from test_replica import held_applier


pytestmark = pytest.mark.kinds("mariadb", "mysql")


def test_freeze_keeps_what_was_received(pair):
    first, second = pair
    with held_applier(second):
        for i in range(50):
            Writer(first.server, i).join(10)
        want = first.server.position()
        second.wait(lambda o: o["received"] == want)
        begin = time.monotonic()
        seen = second.ask("freeze", term=5)["observation"]
        assert second.waited < 0.5 + stalls.since(begin)
        assert seen["frozen_term"] == 5 and not seen["receiving"] and not seen["drained"] and seen["applying"]
        assert seen["received"] == want and seen["executed"] != want
        with pytest.raises(Refused, match="drain first"):
            second.ask("promote", epoch=5, acks=0, node="db2")
        Writer(first.server, 1000).join(10)
        time.sleep(0.2)
        assert second.fresh()["received"] == want, "frozen"
        drain = second.send("drain")
        time.sleep(0.3)
        assert drain not in second.replies
    second.answer(drain)
    seen = second.observation
    assert seen["drained"] and seen["executed"] == want and seen["frozen_term"] == 5
    assert values(second.server) == set(range(50))
    with pytest.raises(Refused, match="5"):
        second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=4)


@pytest.mark.kinds("mariadb")
def test_who_was_the_primary_is_ready_to_follow_once_it_is_frozen(pair):
    """Its successor opens only once it has the epoch record."""
    first, _ = pair
    Writer(first.server, 1).join(10)
    first.ask("freeze", term=5)
    assert first.server.value("@@gtid_slave_pos") != first.server.value("@@gtid_binlog_pos"), "it is open, and may write on"
    first.ask("close", timeout_us=3000000)
    first.ask("freeze", term=6)
    assert first.server.value("@@gtid_slave_pos") == first.server.value("@@gtid_binlog_pos")


def test_freeze_with_the_applier_stopped_loses_nothing(pair):
    first, second = pair
    second.server.stop_applier()
    for i in range(30):
        Writer(first.server, i).join(10)
    want = first.server.position()
    second.wait(lambda o: o["received"] == want)
    second.ask("freeze", term=5)
    second.ask("drain")
    assert values(second.server) == set(range(30))


def test_a_drain_ends_no_reader_where_no_client_is_in_the_way(pair):
    """Appliers wait for one another's rows, too. Here it is a transaction that no session has any more."""
    first, second = pair
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    with second.asleep(), second.server.unlocked() as c:
        for statement in ("SET sql_log_bin = 0", "XA START 'x'", "UPDATE shop.orders SET v = 5", "XA END 'x'", "XA PREPARE 'x'"):
            c.execute(statement)
    with first.server.app() as connection, connection.cursor() as c:
        c.execute("UPDATE shop.orders SET v = 2")
    want = first.server.position()
    second.wait(lambda o: o["received"] == want)
    reader = second.server.app()
    drain = second.send("drain")
    time.sleep(1.5)
    with reader.cursor() as c:
        c.execute("SELECT v FROM shop.orders")
    with second.asleep(), second.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("XA ROLLBACK 'x'")
    second.answer(drain)
    assert values(second.server) == {2}


def break_applier(first, second):
    """A row stands in the way of what is written then; the position up to where the replica is to receive."""
    with second.asleep(), second.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("INSERT INTO shop.orders (id, v) VALUES (3, 0)")
    for i in range(6):
        Writer(first.server, i).join(10)
    return first.server.position()


def test_what_a_broken_applier_cannot_apply_still_counts(pair):
    first, second = pair
    want = break_applier(first, second)

    def stopped(o):  # what the worker met, and not that one has met something
        return o["trouble_kind"] == "DB_TROUBLE_APPLIER_STOPPED" and "Duplicate entry" in o["trouble"] and "error 1062" in o["trouble"]

    second.wait(lambda o: o["received"] == want and not o["applying"] and stopped(o))
    for term in (5, 6):
        second.ask("freeze", term=term)
        time.sleep(0.1)
        seen = second.fresh()
        assert seen["frozen_term"] == term and seen["received"] == want and not seen["drained"]
    with pytest.raises(Refused, match="Duplicate entry"):
        second.ask("drain")
    with pytest.raises(Refused, match="drain first"):
        second.ask("promote", epoch=6, acks=0, node="db2")


def test_who_is_counted_on_drops_nothing_that_it_cannot_apply(pair):
    """Told to follow again, as after a restart of its agent, with an applier that stops each time: commits were acknowledged for what it received."""
    first, second = pair
    want = break_applier(first, second)
    second.wait(lambda o: o["received"] == want and not o["applying"])
    second.ask("freeze", term=5)
    first.server.kill()  # nothing comes again
    for _ in range(20):
        with contextlib.suppress(Refused):
            second.ask("follow", host=first.server.host, port=first.server.port, epoch=5, counted_on=True)
        assert second.fresh()["received"] == want


def test_a_drain_is_given_up_for_a_newer_request(pair):
    first, second = pair
    with held_applier(second):
        Writer(first.server, 1).join(10)
        want = first.server.position()
        second.wait(lambda o: o["received"] == want)
        second.ask("freeze", term=5)
        drain = second.send("drain")
        begin = time.monotonic()
        again = second.send("freeze", term=6)
        with pytest.raises(Refused, match="newer request"):
            second.answer(drain)
        assert second.answer(again)["observation"]["frozen_term"] == 6
        assert time.monotonic() - begin < 0.5 + stalls.since(begin)


@pytest.mark.parametrize("held", [False, True])
def test_promote_after_a_part_of_a_transaction(pair, held):
    """The primary dies while it sends a large one. MySQL's STOP REPLICA would wait a minute for the rest of it,
    whether its worker waits for the rest or (held) for a lock."""
    first, second = pair
    cable = Cable(first.server)
    second.follow(cable, 3)
    before = values(second.server)
    cable.left = 300000
    lock = contextlib.ExitStack()
    if held:
        lock.enter_context(held_applier(second))
    rows = ", ".join("(%d)" % (1000000 + i) for i in range(100000))
    first.server.query("INSERT INTO shop.orders (v) VALUES " + rows)
    assert cable.dead.wait(20), "the whole transaction went through"
    first.server.kill()
    second.ask("freeze", term=5)
    second.ask("drain")
    second.lease(5, 60)
    begin = time.monotonic()
    second.ask("promote", epoch=5, acks=0, node="db2")
    assert second.waited < 5 + stalls.since(begin)
    lock.close()
    assert second.ask("open", epoch=5)["observation"]["open"]
    assert values(second.server) == before, "a part of a transaction"


def test_promote_with_a_backlog_loses_nothing(pair):
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    with held_applier(second):
        loads = [Load(first.server) for _ in range(3)]
        wait_for(lambda: sum(len(load.told) for load in loads) > 20)
        first.server.kill()
        told = set()
        for load in loads:
            told |= set(load.stop())
        freeze = second.send("freeze", term=5)
        second.answer(freeze)
    second.ask("drain")
    second.lease(5, 60)
    second.ask("promote", epoch=5, acks=0, node="db2")
    seen = second.ask("open", epoch=5)["observation"]
    assert seen["open"] and seen["source"] == "" and seen["written_epoch"] == 5
    assert told <= values(second.server)
    Writer(second.server, 1).join(10)
    assert 1 in values(second.server)


@pytest.mark.kinds("mysql")
def test_a_replica_without_readers_serves_clients_once_promoted(pair):
    """Somebody has switched its offline_mode on, to keep readers away, and forgotten it."""
    first, second = pair
    second.server.query("SET GLOBAL offline_mode = 1")
    second.ask("freeze", term=5)
    second.ask("drain")
    second.lease(5, 60)
    second.ask("promote", epoch=5, acks=0, node="db2")
    second.ask("open", epoch=5)
    writer = Writer(second.server, 1)
    writer.join(10)
    assert writer.told == "ok"


@pytest.mark.kinds("mariadb")
def test_a_promotion_that_is_refused_leaves_the_number_as_it_was(pair):
    """Who stands by goes by another number, so as to be sent what it wrote itself: it may go on standing by."""
    first, second = pair
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3, standing_by=True)
    second.wait(lambda o: o["receiving"] and o["standing_by"])
    number = second.server.value("@@global.server_id")
    assert number != 2
    with held_applier(second):
        Writer(first.server, 1).join(10)
        want = first.server.position()
        second.wait(lambda o: o["received"] == want and not o["drained"])
        second.ask("freeze", term=5)
        with pytest.raises(Refused, match="drain first"):
            second.ask("promote", epoch=5, acks=0, node="db2")
        assert second.server.value("@@global.server_id") == number
    second.ask("drain")
    second.ask("promote", epoch=5, acks=0, node="db2")
    assert second.server.value("@@global.server_id") == 2
