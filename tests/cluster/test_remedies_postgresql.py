"""The remedies that `mhactl check` prints where servers of PostgreSQL differ from each other. Those for one server are tried in
tests/db/test_check_postgresql.py."""

import pytest

from bed.host import wait_for
from cures import expect_better, look


def restart(cluster, node):
    started = node.server.value("SELECT pg_postmaster_start_time()")
    node.host.stop("database")
    wait_for("its agent has started it", lambda: node.server.answers() and node.server.value("SELECT pg_postmaster_start_time()") != started, 60)
    cluster.wait_in_sync(60)


@pytest.mark.full
def test_a_limit_that_differs(make_cluster):
    """Raised on the standby alone, which is the right order: the primary would not follow it after a switchover."""
    cluster = make_cluster(kind="postgresql")
    primary = cluster.begin()
    standby = cluster.other(primary)
    before = look(cluster, primary)
    assert {name for name, _node, _subject in before} <= {"guard-missing", "setting"}
    standby.server.query("ALTER SYSTEM SET max_prepared_transactions = 7")
    restart(cluster, standby)
    key = ("limit-smaller", primary.name, "max_prepared_transactions")
    finding = wait_for("it is found", lambda: look(cluster, primary).get(key), 30, 0.5)
    statement, _, then = finding["remedy"].partition("   ")
    assert "mhactl switchover" in then and not finding["fatal"]
    primary.server.query(statement)
    assert cluster.mhactl("switchover", node=primary).returncode == 0
    expect_better(cluster, primary, before, [key])
    assert primary.server.standby() and primary.server.variable("max_prepared_transactions") == "7"
    assert cluster.judge() == []
