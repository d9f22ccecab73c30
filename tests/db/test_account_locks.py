"""On an open primary a client's lock keeps the agent from changing accounts, and from nothing else."""

import contextlib
import re
import time

import pytest

from clients import create_orders, stalls, wait_for
from dbworker import Refused
from test_held_up import ACCOUNTS, hold, waiting_writer, with_grant_option

pytestmark = [pytest.mark.kinds("mariadb", "mysql"), pytest.mark.full]
BACKUP = {"mariadb": ["BACKUP STAGE START", "BACKUP STAGE BLOCK_DDL"], "mysql": ["LOCK INSTANCE FOR BACKUP"]}
LOCKS = {
    "read": lambda kind: [f"LOCK TABLES {ACCOUNTS[kind]} READ"],
    "rows": lambda kind: ["BEGIN", f"SELECT * FROM {ACCOUNTS[kind]} FOR UPDATE"],
    "global": lambda kind: ["FLUSH TABLES WITH READ LOCK"],
    "backup": lambda kind: BACKUP[kind],
}
CASES = [("mariadb", "read"), ("mariadb", "global"), *(("mysql", name) for name in LOCKS)]


@pytest.fixture
def primary(make_server, make_worker):
    worker = make_worker(with_grant_option(make_server(1)))
    worker.open(3)
    return worker


def changes_an_account(server):
    return server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'mha4rdb' AND INFO LIKE '%CREATE USER%'")


def alter_user_waits(server):
    return server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'mha4rdb' AND INFO LIKE '%ALTER USER%' AND STATE LIKE 'Waiting%'")


@pytest.mark.parametrize("kind, name", CASES)
def test_nothing_else_waits(primary, name):
    server = primary.server
    holder = hold(server, LOCKS[name](server.kind))
    with pytest.raises(Refused, match="mha4rdb_n2.*(Lock wait timeout|max_statement_time)"):
        primary.ask("set_acknowledging", epoch=3, node="n2", allowed=False, timeout=8)
    primary.tell("members", names=["n1", "n4"])
    wait_for(lambda: changes_an_account(server), 30)
    assert primary.ask("set_commit_rule", epoch=3, acks=1)["observation"]["acks"] == 1
    wait_for(lambda: changes_an_account(server), 30)
    assert primary.ask("close", timeout_us=5000000)["observation"]["fenced"] and server.alive()
    wait_for(lambda: server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_n4' AND Repl_slave_priv = 'Y'"), 30)
    del holder


@pytest.mark.parametrize("kind, name", [("mariadb", "read"), ("mysql", "read"), ("mysql", "backup")])
def test_a_change_gives_way_to_waiting_commits(primary, name):
    """The next operation may be the one that lets them go."""
    create_orders(primary.server)
    writer = waiting_writer(primary)
    with contextlib.closing(hold(primary.server, LOCKS[name](primary.server.kind))):
        begin = time.monotonic()
        with pytest.raises(Refused, match="mha4rdb_n2.*Waiting for .* lock"):
            primary.ask("set_acknowledging", epoch=3, node="n2", allowed=False)
        assert primary.waited < 0.8 + stalls.since(begin)
        assert writer.told is None
        primary.ask("set_commit_rule", epoch=3, acks=0)
        writer.join(10)
        assert writer.told == "ok"


def test_a_change_on_a_closed_server_ends_the_holder_at_once(worker):
    """The opening after a failover waits for it."""
    worker.up()
    worker.lease(3, 60)
    worker.ask("promote", epoch=3, acks=0, node="n1")
    with contextlib.closing(hold(worker.server, LOCKS["read"](worker.server.kind))):
        worker.ask("set_acknowledging", epoch=3, node="n2", allowed=False)
    assert re.search("killing all client sessions.*Waiting for .* lock", worker.tail()), "it has waited until the server gave up"


def test_a_change_that_waits_does_not_hold_a_fence_up(primary):
    server = primary.server
    with contextlib.closing(hold(server, LOCKS["read"](server.kind))):
        primary.send("set_acknowledging", epoch=3, node="n2", allowed=False)
        wait_for(lambda: alter_user_waits(server))
        begin = time.monotonic()
        assert primary.ask("fence", reason="a test")["observation"]["fenced"]
        assert server.alive() or stalls.since(begin) > 0.1, "the server was killed for the agent's own statement"


def test_an_account_that_waits_shows_and_is_made_later(primary):
    server = primary.server
    with contextlib.closing(hold(server, LOCKS["read"](server.kind))):
        primary.tell("members", names=["n1", "n4"])
        primary.wait(lambda o: "mha4rdb_n4" in o["trouble"] and ("Lock wait" in o["trouble"] or "max_statement_time" in o["trouble"]), 30)
    wait_for(lambda: server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_n4' AND Repl_slave_priv = 'Y'"), 30)
    primary.wait(lambda o: not o["trouble"])


def test_accounts_that_cannot_be_read_show_and_slow_no_look(primary):
    with contextlib.closing(hold(primary.server, [f"LOCK TABLES {ACCOUNTS[primary.server.kind]} WRITE"])):
        seen = primary.wait(lambda o: "replication accounts" in o["trouble"], 20)
        assert seen["open"] and seen["trouble_kind"] == "DB_TROUBLE_HOUSEKEEPING"
        times = [o["observed_us"] for o in (primary.wait(lambda o: True) for _ in range(20))]
        assert min(b - a for a, b in zip(times, times[1:]) if b > a) < 250000
    primary.wait(lambda o: o["acknowledgers_known"] and not o["trouble"])
