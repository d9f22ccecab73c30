"""The commit rule, with a replica that follows and under load."""

import contextlib
import threading
import time

import pymysql
import pytest

from clients import Load, Writer, stalls, values
from threads import suspended


pytestmark = pytest.mark.kinds("mariadb", "mysql")


def test_raise_and_lower_under_load(apart):
    first, second = apart
    second.follow(first.server, 3)
    begin = time.monotonic()
    loads = [Load(first.server) for _ in range(4)]
    time.sleep(0.3)
    for _ in range(3):
        seen = first.ask("set_commit_rule", epoch=3, acks=1)["observation"]
        assert seen["acks"] == 1 and seen["acks_enforced"]
        time.sleep(0.3)
        seen = first.fresh()
        assert seen["acks"] == 1 and seen["acks_enforced"], "the rule stays in force"
        # without an acknowledgement nothing is told "ok" any more
        before = first.server.unacknowledged()
        time.sleep(0.2)
        assert before == first.server.unacknowledged()
        seen = first.ask("set_commit_rule", epoch=3, acks=0)["observation"]
        assert seen["acks"] == 0
        time.sleep(0.1)
    told = set()
    for load in loads:
        told |= set(load.stop())
        assert load.error is None and load.longest < 1 + stalls.since(begin), (load.error, load.longest)
    assert len(told) > 100
    log = open(first.server.log).read()
    print("timeouts of acks = 0 in the log:", log.count("Timeout waiting"), "for", len(told), "commits")


@pytest.mark.kinds("mariadb")
def test_a_commit_from_before_a_raise_is_no_breach(apart):
    """What is logged before the raise and comes to its wait after it is counted as not acknowledged."""
    first, _second = apart
    first.ask("set_commit_rule", epoch=3, acks=1)
    ahead = Writer(first.server, 1)
    logged = first.wait(lambda o: o["waiting_commits"] == 1) and first.fresh()["executed"]
    late = Writer(first.server, 2)
    first.wait(lambda o: o["executed"] != logged)
    [session] = first.server.query(f"SELECT TID FROM information_schema.PROCESSLIST WHERE ID = {late.connection.thread_id()}")
    with suspended(int(session["TID"])):
        first.ask("set_commit_rule", epoch=3, acks=0)
        ahead.join(10)
        raising = first.send("set_commit_rule", epoch=3, acks=1)
        time.sleep(0.5)
    first.answer(raising, 10)
    late.join(10)
    for _ in range(3):
        seen = first.fresh()
        assert seen["state"] == "DB_UP" and seen["acks"] == 1 and not seen["unacknowledged_us"]
    assert ahead.told == late.told == "ok"


def test_lowering_releases_what_waits(apart):
    first, _second = apart
    first.ask("set_commit_rule", epoch=3, acks=1)
    waiting = [Writer(first.server, i) for i in range(20)]
    first.wait(lambda o: o["waiting_commits"] > 0)
    time.sleep(0.3)
    assert all(w.told is None for w in waiting)
    begin = time.monotonic()
    seen = first.ask("set_commit_rule", epoch=3, acks=0)["observation"]
    for w in waiting:
        w.join(10)
    assert all(w.told == "ok" for w in waiting)
    assert time.monotonic() - begin < 1 + stalls.since(begin)
    assert seen["acks"] == 0 and first.fresh()["waiting_commits"] == 0


def test_asking_again_releases_nothing(apart):
    first, second = apart
    first.ask("set_commit_rule", epoch=3, acks=1)
    waiting = Writer(first.server, 1)
    first.wait(lambda o: o["waiting_commits"] == 1)
    first.ask("set_commit_rule", epoch=3, acks=1)
    first.ask("promote", epoch=3, acks=1, node="db1")
    time.sleep(0.3)
    assert waiting.told is None
    # a replica that comes lets it go
    second.follow(first.server, 3)
    waiting.join(10)
    assert waiting.told == "ok"
    second.wait(lambda o: values(second.server) == {1})


@pytest.mark.parametrize("what", ["not alone", "once it shows", "not for ever", "fallen back"])
def test_a_rule_that_somebody_weakened_is_mended(pair, what):
    """Seen as not enforced, and as it was once it is set again; what waits meanwhile is not let go."""
    first, second = pair
    words = {"mysql": ("source", "no_replica"), "mariadb": ("master", "no_slave")}[first.server.kind]
    first.ask("set_commit_rule", epoch=3, acks=1)
    second.server.stop_receiver()
    waiting = Writer(first.server, 1) if what != "fallen back" else None
    if waiting:
        first.wait(lambda o: o["waiting_commits"] == 1)
    setting = {"once it shows": ("wait_point", "'AFTER_COMMIT'"), "not for ever": ("timeout", "60000")}.get(what, ("wait_" + words[1], "0"))
    first.server.query(f"SET GLOBAL rpl_semi_sync_{words[0]}_{setting[0]} = {setting[1]}")
    if what == "fallen back":
        first.fresh()
        alone = Writer(first.server, 2)
        alone.join(10)
        assert alone.told == "ok", "nobody has it"
        if first.server.kind == "mariadb":  # it counts such commits, and the first one ends it
            assert first.wait(lambda o: o["state"] == "DB_DOWN")["unacknowledged_us"] > 0
            return
        waiting = None
    first.wait(lambda o: o["acks"] == 0 if what == "not for ever" else o["acks"] == 1 and not o["acks_enforced"])
    seen = first.ask("set_commit_rule", epoch=3, acks=1)["observation"]
    assert seen["acks"] == 1 and seen["acks_enforced"]
    if not waiting:
        waiting = Writer(first.server, 1)
    time.sleep(0.3)
    assert waiting.told is None
    second.follow(first.server, 3)
    waiting.join(10)
    assert waiting.told == "ok"


def test_a_replica_that_followed_before_acknowledges_after(apart):
    first, second = apart
    second.follow(first.server, 3)
    first.ask("set_commit_rule", epoch=3, acks=1)
    begin = time.monotonic()
    for i in range(20):
        Writer(first.server, i).join(10)
    assert time.monotonic() - begin < 2 + stalls.since(begin) and values(first.server) == set(range(20))
    # and it is this replica's word that counts
    second.server.stop_receiver()
    waiting = Writer(first.server, 100)
    time.sleep(0.3)
    assert waiting.told is None


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("statement", ["CREATE USER new@localhost", "GRANT SELECT ON *.* TO app@'%'"])
def test_accounts_changed_while_nobody_acknowledges(server, worker, statement):
    """Such a statement keeps its locks while it waits: the server hung for the worker, and the rule could not be lowered."""
    worker.open(3)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    writer = threading.Thread(target=server.query, args=(statement,), daemon=True)
    writer.start()
    begin = worker.wait(lambda o: o["waiting_commits"] == 1)["observed_us"]
    seen = worker.wait(lambda o: o["state"] != "DB_UP" or o["observed_us"] > begin + 2000 * server.PROBE_TIMEOUT_MS)
    assert seen["state"] == "DB_UP" and writer.is_alive()
    worker.ask("set_commit_rule", epoch=3, acks=0)
    writer.join(10)
    assert not writer.is_alive()
    assert worker.wait(lambda o: o["acknowledgers_known"])["acks"] == 0


@pytest.mark.kinds("mysql")
def test_a_grant_that_waits_blocks_the_probe(server, worker):
    """MySQL keeps the worker out as well, perhaps before any probe has seen the commit. It must not pass for a stalled disk."""
    worker.open(3)
    worker.ask("set_commit_rule", epoch=3, acks=1)

    def create_user():
        with contextlib.suppress(pymysql.Error, OSError):  # it waits until the server is ended
            server.query("CREATE USER new@localhost")

    threading.Thread(target=create_user, daemon=True).start()
    assert worker.wait(lambda o: o["state"] == "DB_HUNG" and o["blocked"])["acks"] == 1
