"""On an open primary a client's lock keeps the agent from changing accounts, and from nothing else."""

import contextlib

import pytest

from clients import wait_for
from dbworker import Refused
from test_held_up import ACCOUNTS, hold, with_grant_option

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
