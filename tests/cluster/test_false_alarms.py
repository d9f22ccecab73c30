"""Under ordinary load every promise is tried and holds, and no host ever says otherwise. MHA_CALM_MINUTES makes it longer."""

import itertools
import os
import time

import pytest

from bed.backup import Backups
from bed.cluster import sleep_ms
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.jobs import Queue

MINUTES = int(os.environ.get("MHA_CALM_MINUTES", "3"))
PROMISES = {"write", "read", "takeover", "verify", "restore", "job"}
LOOK_MS = 2000

pytestmark = [pytest.mark.full, pytest.mark.separate_users, pytest.mark.timeout(60 * MINUTES + 600)]

# Beside a client that inserts all the time, one of these runs between two looks.
STATEMENTS = (
    "CREATE TABLE shop.report (k BIGINT PRIMARY KEY, n INT)",
    "INSERT INTO shop.report SELECT k, 0 FROM shop.writes ORDER BY k DESC LIMIT 2000",
    "UPDATE shop.report SET n = n + 1",
    "CREATE INDEX by_n ON shop.report (n)",
    "ALTER TABLE shop.report ADD note VARCHAR(20)",
    "DELETE FROM shop.report WHERE k % 2 = 0",
    "DROP TABLE IF EXISTS shop.report",  # as a replica of MariaDB logs it
)


def alarms(status):
    said = ["%s: %s" % (node["name"], node["health"]) for node in status["nodes"] if node["health"] != "ok"]
    said += ["%s by %s: %s" % (t["name"], t["by"], t["failure"] or t["state"]) for t in status["tries"] if t["state"] in ("failed", "overdue")]
    return said + ([] if status["redundant"] else [status["redundancy_lost"]])


def all_hold(status):
    return status and not alarms(status) and {t["name"] for t in status["tries"] if t["state"] == "passed"} == PROMISES


@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
def test_ordinary_load(make_cluster, kind):
    cluster = make_cluster(**(FORMS[2] if kind == "galera" else {"kind": kind}), readers=["192.0.2.20"], profile="wan")
    backups = Backups(cluster, interval_s=None)
    primary = cluster.begin(pace_ms=200)
    backups.begin()
    queue = Queue.on_cluster(cluster)
    queue.mhactl("schedule", "set", "equal", "*/2 * * * *", "compare")
    queue.mhactl("verify", timeout_s=120)
    for node in cluster.data:
        wait_for("every promise has been tried", lambda: all_hold(cluster.status(node)), 240, 1)

    application, raised = queue.client(primary.host), {}
    statements, begun = itertools.cycle(STATEMENTS), time.monotonic()
    while time.monotonic() - begun < 60 * MINUTES:
        primary.server.query(next(statements), timeout_s=60)
        job = application.put(b"work")
        assert application.ask("delete %d" % job) == "DELETED"
        for node in cluster.data:
            for alarm in alarms(cluster.status(node)):
                raised.setdefault(alarm, "%s, after %d s" % (node.name, time.monotonic() - begun))
        sleep_ms(LOOK_MS)
    assert raised == {}
    assert all(all_hold(cluster.status(node)) for node in cluster.data)
    assert cluster.primary() is primary
    assert cluster.judge() == []
