"""A replica with a backlog: the status predicts the outage, and a primary whose server alone died does not wait for it."""

import contextlib
import json
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from bed import wire
from bed.host import wait_for
from bed.server import settle
from steps import fail_over, gap_ms, kill_database, last_change, stop_agent, words

KINDS = ("mariadb", "mysql")
EACH_S = 0.25
RATE_FORGOTTEN_S = 6  # of an idle replica, after it has applied for a second or two


def applied(replica):
    return replica.query("SELECT COALESCE(SUM(n), 0) AS n FROM shop.slow")[0]["n"]


def wait_applied(replica, count):
    wait_for("it has applied %d" % count, lambda: applied(replica) >= count, 30)


def fall_behind(cluster, primary, seconds):
    """Statements that take their time on the replica alone, one after the other, and outweigh the writer's and the watcher's.
    Returns the prediction, once some of them are applied."""
    replica = cluster.other(primary).server
    primary.server.query("CREATE TABLE shop.slow (k INT PRIMARY KEY, n INT, pad TEXT)", "INSERT INTO shop.slow VALUES (1, 0, '')")
    wait_for("the replica has the table", lambda: replica.has_table("slow"), 20)
    before, slow = [], "UPDATE shop.slow SET pad = '%s', n = n + 1" % os.urandom(10000).hex()
    if cluster.kind == "mariadb":
        replica.unlogged("SET GLOBAL slave_run_triggers_for_rbr = YES",
                         "CREATE TRIGGER shop.slowly BEFORE UPDATE ON shop.slow FOR EACH ROW SET @slept = SLEEP(%s)" % EACH_S)
    else:
        before = ["SET SESSION binlog_format = STATEMENT"]
        slow += " + SLEEP(IF(@@GLOBAL.server_id = %s, %s, 0))" % (replica.variable("server_id"), EACH_S)
    primary.server.query(*before, *[slow] * int(seconds / EACH_S), timeout_s=30)
    wait_applied(replica, 10)
    return cluster.status(primary)["takeover_ms"]


def begin(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    primary = cluster.begin(pace_ms=250)
    wait_for("an idle cluster predicts its election timeout", lambda: cluster.status(primary)["takeover_ms"] == 1100, 20)
    return cluster, primary


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_the_outage_is_predicted(make_cluster, kind):
    cluster, primary = begin(make_cluster, kind)
    predicted_ms = fall_behind(cluster, primary, 12)
    _old, _new, waited_ms = fail_over(cluster, lambda old: old.power_off(), 60)
    assert waited_ms > 5000 and predicted_ms / 2 < waited_ms < predicted_ms * 2
    assert cluster.judge(rejoined=False) == []


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_new_agent_finds_the_backlog_of_an_earlier_log_file(make_cluster, kind):
    cluster, primary = begin(make_cluster, kind)
    replica = cluster.other(primary)
    fall_behind(cluster, primary, 25)
    primary.server.query("FLUSH BINARY LOGS")
    stop_agent(replica)
    replica.host.start("agent")
    cluster.wait_in_sync(20)
    wait_applied(replica.server, applied(replica.server) + 10)
    predicted_ms = cluster.status(primary)["takeover_ms"]
    _old, _new, waited_ms = fail_over(cluster, lambda old: old.power_off(), 60)
    assert waited_ms > 5000 and predicted_ms / 2 < waited_ms < predicted_ms * 2


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_it_is_counted_down_only_while_the_applier_works(make_cluster, kind):
    """One large transaction, which waits for a lock at first."""
    cluster, primary = begin(make_cluster, kind)
    replica, seen = cluster.other(primary).server, []

    def predict():
        seen.append(cluster.status(primary)["takeover_ms"] or seen[-1])
        return seen[-1]
    primary.server.query("CREATE TABLE shop.wide (k INT AUTO_INCREMENT PRIMARY KEY, pad BLOB)", "INSERT INTO shop.wide VALUES (NULL, '')")
    for _ in range(19):
        primary.server.query("INSERT INTO shop.wide SELECT NULL, '' FROM shop.wide", timeout_s=60)
    settle(replica, primary.server, 60)
    with replica.hold_table("shop.wide"):
        primary.server.query("UPDATE shop.wide SET pad = CONCAT(SHA2(k, 256), SHA2(-k, 256))", timeout_s=60)
        whole_ms = wait_for("it is predicted", lambda: predict() > 2000 and seen[-1], 5)
        until = time.monotonic() + whole_ms / 1000
        while time.monotonic() < until:
            assert predict() > whole_ms * 0.9
    held_ms = seen[-1]
    wait_for("it is counted down", lambda: 1100 < predict() < held_ms - 400, 30)
    assert not replica.same_as(primary.server)


def begin_narrow(make_cluster, kind):
    """Half a million rows of a few bytes each."""
    cluster, primary = begin(make_cluster, kind)
    primary.server.query("CREATE TABLE shop.narrow (k INT AUTO_INCREMENT PRIMARY KEY, n TINYINT)", "INSERT INTO shop.narrow VALUES (NULL, 0)",
                         *["INSERT INTO shop.narrow SELECT NULL, 0 FROM shop.narrow"] * 19, timeout_s=120)
    wait_for("the replica has them", lambda: cluster.other(primary).server.query("SELECT COUNT(*) AS n FROM shop.narrow")[0]["n"] == 1 << 19, 120)
    time.sleep(RATE_FORGOTTEN_S)
    return cluster, primary


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("after_s", (0, 1))
def test_a_transaction_of_narrow_rows_is_predicted(make_cluster, kind, after_s):
    cluster, primary = begin_narrow(make_cluster, kind)
    primary.server.query("BEGIN", *["UPDATE shop.narrow SET n = n + 1"] * 3, "COMMIT", timeout_s=120)
    time.sleep(after_s)
    predicted_ms = cluster.status(primary)["takeover_ms"]
    _old, _new, waited_ms = fail_over(cluster, lambda old: old.power_off(), 120)
    assert waited_ms > 2500 and predicted_ms / 2 < waited_ms < predicted_ms * 2


def make_digits(server, count):
    """shop.digits, whose join with itself gives many rows."""
    server.query("CREATE TABLE shop.digits (k INT PRIMARY KEY)", "INSERT INTO shop.digits VALUES " + ", ".join("(%d)" % k for k in range(count)))


HASH = "LEFT(SHA2(%s, 256), 32)"
# the columns of a table of 200,000 rows, what they are filled with, and the transaction
SHAPES = {
    "indexed": ("x CHAR(32), y CHAR(32), z CHAR(32), KEY (x), KEY (y), KEY (z)", ", ".join([HASH % "RAND()"] * 3),
                ["UPDATE shop.shaped SET " + ", ".join("%s = %s" % (column, HASH % column) for column in "xyz")]),
    "wide": ("x VARCHAR(1000)", "''", ["UPDATE shop.shaped SET x = CONCAT(%s)" % ", ".join("SHA2(k + %d.5, 512)" % i for i in range(5))]),
    "costly-on-the-primary": ("x INT", "0", ["UPDATE shop.shaped SET x = CRC32(SHA2(REPEAT(k, 3000), 512)) MOD 1000"]),
    "row-by-row": ("x INT", "0", ["UPDATE shop.shaped SET x = 1 WHERE k = %d" % k for k in range(200000)]),
}


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("shape", SHAPES)
def test_a_transaction_is_predicted_whatever_its_speed_on_the_primary(make_cluster, kind, shape):
    columns, values, statements = SHAPES[shape]
    cluster, primary = begin(make_cluster, kind)
    make_digits(primary.server, 500)
    primary.server.query("CREATE TABLE shop.shaped (k INT PRIMARY KEY, %s)" % columns,
                         "INSERT INTO shop.shaped SELECT 500 * a.k + b.k, %s FROM shop.digits a, shop.digits b WHERE a.k < 400" % values,
                         timeout_s=120)
    settle(cluster.other(primary).server, primary.server, 120)
    time.sleep(RATE_FORGOTTEN_S)
    primary.server.query("BEGIN", *statements, "COMMIT", timeout_s=120)
    predicted_ms = json.loads(cluster.mhactl("-o", "json", "status", node=primary).stdout)["takeover_ms"]
    _old, _new, waited_ms = fail_over(cluster, lambda old: old.power_off(), 120)
    assert predicted_ms / 2 < waited_ms < predicted_ms * 2


@pytest.mark.parametrize("kind", KINDS)
def test_the_primary_is_asked_for_its_transactions_only_while_one_is_large(make_cluster, kind):
    cluster, primary = begin(make_cluster, kind)
    server, replica = primary.server, cluster.other(primary).server

    def asked():
        return server.query("SELECT COUNT(*) AS n FROM mysql.general_log WHERE argument LIKE '%%MAX(trx_rows_modified)%%' "
                            "AND thread_id <> CONNECTION_ID() AND argument NOT LIKE '%%general_log%%'")[0]["n"]

    def is_left_alone():
        before = asked()
        time.sleep(1)
        return asked() == before
    server.query("SET GLOBAL log_output = 'TABLE'", "SET GLOBAL general_log = 1",
                 "CREATE TABLE shop.narrow (k INT PRIMARY KEY)")
    make_digits(server, 600)
    wait_for("the replica has the tables", lambda: replica.has_table("digits"), 20)
    assert is_left_alone() and asked() == 0
    # The prediction follows the primary's speed, which these pauses keep below 200,000 rows a second on any machine.
    sixth = "INSERT INTO shop.narrow SELECT 600 * a.k + b.k FROM shop.digits a, shop.digits b WHERE a.k DIV 100 = %d"
    paced = [statement for part in range(6) for statement in (sixth % part, "DO SLEEP(0.3)")]
    with replica.hold_table("shop.narrow"):
        server.query("BEGIN", *paced, "COMMIT", timeout_s=60)
        assert asked() > 0
        wait_for("its rows count, for its bytes would take no time", lambda: cluster.status(primary)["takeover_ms"] > 1500, 1.5)
        assert doubt(cluster, primary).startswith(cluster.other(primary).name + " has ")
        wait_for("the primary is left alone again", is_left_alone, 10)


def doubt(cluster, node):
    """Which the sentence must give as well."""
    status = cluster.status(node)
    assert not status["takeover_doubt"] or "(uncertain: %s)" % status["takeover_doubt"] in " ".join(status["if_one_fails"])
    return status["takeover_doubt"] or ""


@pytest.mark.parametrize("kind", ("mariadb", pytest.param("mysql", marks=pytest.mark.full)))
def test_a_primary_that_cannot_count_rows_says_so(make_cluster, kind):
    cluster, primary = begin(make_cluster, kind)
    server = primary.server

    def change_privilege(statement):
        server.unlogged(statement + " 'mha4rdb'@'localhost'")
        for session in server.sessions():
            if session["USER"] == "mha4rdb":
                with contextlib.suppress(pymysql.Error):  # some last only a moment
                    server.query("KILL %d" % session["ID"])
    server.query("CREATE TABLE shop.narrow (k INT PRIMARY KEY)")
    make_digits(server, 300)
    change_privilege("REVOKE PROCESS ON *.* FROM")
    server.query("BEGIN", "INSERT INTO shop.narrow SELECT 300 * a.k + b.k FROM shop.digits a, shop.digits b", "DO SLEEP(1)", "COMMIT", timeout_s=60)
    settle(cluster.other(primary).server, server, 60)
    for node in cluster.data:
        assert re.match(primary.name + " cannot count the rows of large transactions: .*PROCESS", doubt(cluster, node))
    change_privilege("GRANT PROCESS ON *.* TO")
    wait_for("it counts them again", lambda: not doubt(cluster, primary), 10)


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_replica_that_missed_the_rows_says_so(make_cluster, kind):
    cluster, primary = begin_narrow(make_cluster, kind)
    replica = cluster.other(primary)
    primary.server.query("BEGIN", *["UPDATE shop.narrow SET n = n + 1"] * 6, "COMMIT", timeout_s=120)
    wait_for("it is measured", lambda: not doubt(cluster, primary), 5)
    for pid in replica.host.processes("mha4rdb-dbworker"):
        os.kill(pid, signal.SIGKILL)
    wait_for("the status doubts", lambda: re.match(replica.name + " has spent .* longer on one transaction", doubt(cluster, primary)), 20)
    settle(replica.server, primary.server, 120)
    wait_for("the doubt ends", lambda: not doubt(cluster, primary), 10)


def begin_wide(make_cluster, **extra):
    cluster = make_cluster(kind="mysql", **extra)
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    primary.server.query("CREATE TABLE shop.wide (k INT AUTO_INCREMENT PRIMARY KEY, pad BLOB)")
    wait_for("the replica has the table", lambda: replica.server.has_table("wide"), 20)
    return cluster, primary, replica


def insert_mb(node, count):
    node.server.query("SET cte_max_recursion_depth = 100000", "INSERT INTO shop.wide WITH RECURSIVE n (k) AS "
                      "(SELECT 1 UNION ALL SELECT k + 1 FROM n WHERE k < %d) SELECT NULL, RANDOM_BYTES(1000) FROM n" % (1000 * count), timeout_s=60)


@pytest.mark.full
@pytest.mark.parametrize("earlier_mb", (0, 18, 22))
def test_a_transaction_that_ends_a_log_file_counts(make_cluster, earlier_mb):
    """It arrives compressed, as one event, and the receiver is in the next file before anybody looks. The relay log of the earlier one is
    deleted at that moment, so that the relay logs hardly grow, or even shrink."""
    cluster, primary, replica = begin_wide(make_cluster, server_extra="max_binlog_size = %dM\n" % (earlier_mb + 10))
    insert_mb(primary, earlier_mb)
    settle(replica.server, primary.server, 60)
    time.sleep(RATE_FORGOTTEN_S)
    with replica.server.hold_table("shop.wide"):
        insert_mb(primary, 20)
        wait_for("it is in the next file", lambda: replica.server.replica_status()["Source_Log_File"].endswith("2"), 10)
        wait_for("20 MB are predicted to take 5 s", lambda: 4000 < cluster.status(primary)["takeover_ms"] < 7000, 1.5)
    wait_for("the prediction falls again", lambda: cluster.status(primary)["takeover_ms"] == 1100, 30)


@pytest.mark.full
@pytest.mark.parametrize("on_primary", (True, False))
def test_a_commit_of_a_moment_ago_counts(make_cluster, on_primary):
    """It arrives all at once, and here the next regular probe is far away."""
    cluster, primary, replica = begin_wide(make_cluster, database_extra="probe_interval_ms = 1900;\n")
    asked = primary if on_primary else replica
    with replica.server.hold_table("shop.wide"):
        wait_for("nothing is left to apply", lambda: cluster.status(asked)["takeover_ms"] == 1100, 20)
        insert_mb(primary, 10)
        assert cluster.status(asked)["takeover_ms"] > 2000


@pytest.mark.full
def test_the_status_does_not_wait_long_for_a_replica(make_cluster):
    cluster, primary = begin(make_cluster, "mariadb")
    for pid in cluster.other(primary).host.processes("mha4rdb-dbworker"):
        os.kill(pid, signal.SIGSTOP)
    began = time.monotonic()
    status = cluster.status(primary)
    assert 0.25 < time.monotonic() - began < 0.5
    assert status["serving"] and status["takeover_doubt"].startswith(cluster.other(primary).name + " did not report its current backlog")
    assert cluster.mhactl("--timeout", "200", "status", node=primary).returncode == 0


@pytest.mark.full
def test_the_status_waits_longer_for_a_replica_that_may_be_receiving_much(make_cluster):
    cluster, primary = begin_narrow(make_cluster, "mariadb")
    with primary.server.connect(timeout_s=60) as session:
        session.cursor().execute("BEGIN")
        session.cursor().execute("UPDATE shop.narrow SET n = 1")
        for pid in cluster.other(primary).host.processes("mha4rdb-dbworker"):
            os.kill(pid, signal.SIGSTOP)
        began = time.monotonic()
        assert cluster.status(primary)["serving"]
        assert 0.5 < time.monotonic() - began < 1.5


@pytest.mark.full
def test_a_status_with_a_short_timeout_does_not_wait_behind_another(make_cluster):
    cluster, primary = begin_narrow(make_cluster, "mariadb")
    with cluster.other(primary).server.hold_table("shop.narrow"), ThreadPoolExecutor() as pool:
        primary.server.query("UPDATE shop.narrow SET n = 1", timeout_s=60)
        patient = pool.submit(cluster.mhactl, "status", node=primary)
        while not patient.done():
            assert cluster.mhactl("--timeout", "400", "status", node=primary).returncode == 0
        assert "(uncertain: " in patient.result().stdout


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_the_restarted_primary_goes_first(make_cluster, kind):
    cluster, primary = begin(make_cluster, kind)
    replica = cluster.other(primary)
    fall_behind(cluster, primary, 20)
    killed = wire.now_ns()
    kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 60)
    assert cluster.wait_primary() is primary and last_change(cluster)["kind"] == "restart"
    assert gap_ms(cluster, killed) < 10000  # without a prediction its server is not even started before that
    wait_for("the status says what the replica does", lambda: "needs about" in cluster.mhactl("status", node=primary).stdout, 5)
    wait_applied(replica.server, applied(replica.server) + 4)
    assert "receiver fails" not in words(cluster)
    cluster.wait_in_sync(90)
    assert "killing all client sessions" not in replica.host.log("agent"), "appliers that wait for each other are no clients"
    assert cluster.judge() == []
