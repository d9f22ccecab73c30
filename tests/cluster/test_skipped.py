"""MariaDB's parallel appliers skip a transaction if a statement on the replica takes its number while it waits to commit: it fails, and the
next one of its commit group does not."""

import contextlib

import pytest

from bed.host import wait_for
from steps import fence_halted, in_sync, kill_database, no_primary_for, told

pytestmark = pytest.mark.full
THREADS = "SELECT 1 FROM information_schema.PROCESSLIST WHERE "
CAUSES = {"one": ["FLUSH STATUS"], "two": ["FLUSH STATUS", "FLUSH STATUS"], "data": ["CREATE DATABASE stray"]}


def begin(make_cluster, rejoin):
    cluster = make_cluster(kind="mariadb", profile="wan", rejoin=rejoin)
    primary = cluster.begin()
    cluster.end_writing()
    primary.server.query("CREATE TABLE shop.t (id INT PRIMARY KEY, v INT)", "INSERT INTO shop.t VALUES (1, 0)")
    cluster.wait_settled()
    return cluster, primary, cluster.other(primary)


def rows(node):
    return [(row["id"], row["v"]) for row in node.server.query("SELECT * FROM shop.t ORDER BY id")]


@contextlib.contextmanager
def skipping(primary, replica, statement):
    """The UPDATE is acknowledged, and waits for a row on the replica. When the block ends, it is skipped there."""
    with contextlib.closing(replica.server.connect()) as reader:
        reader.cursor().execute("BEGIN")
        reader.cursor().execute("SELECT * FROM shop.t WHERE id = 1 LOCK IN SHARE MODE")
        primary.server.query("UPDATE shop.t SET v = 1 WHERE id = 1")
        wait_for("the UPDATE waits for the row", lambda: replica.server.query(THREADS + "INFO LIKE 'UPDATE%'"))
        replica.server.query(statement)
        primary.server.query("INSERT INTO shop.t VALUES (2, 1)")
        wait_for("the INSERT waits for the UPDATE", lambda: replica.server.query(THREADS + "STATE LIKE 'Waiting for prior transaction%'"))
        yield
    wait_for("the INSERT is applied without the UPDATE", lambda: rows(replica) == [(1, 0), (2, 1)])


def test_the_replica_leaves_the_sync_set_and_is_rebuilt(make_cluster):
    cluster, primary, replica = begin(make_cluster, "manual")
    with skipping(primary, replica, "FLUSH STATUS"):
        pass
    wait_for("it leaves the sync set", lambda: not in_sync(cluster, replica), 30)
    wait_for("the status says what to do", lambda: told(cluster, replica, ["mhactl rebuild --node " + replica.name]), 30)
    primary.server.query("INSERT INTO shop.t VALUES (3, 1)")
    assert cluster.mhactl("status", "--redundant", node=primary).returncode != 0
    done = cluster.mhactl("rebuild", "--node", replica.name, node=primary, timeout_s=120)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.wait_in_sync(60)
    assert rows(replica) == [(1, 1), (2, 1), (3, 1)]
    wait_for("the status is green", lambda: cluster.mhactl("status", "--redundant", node=primary).returncode == 0, 60)


@pytest.mark.parametrize("cause", CAUSES)
def test_the_primary_dies_before_anybody_has_seen_it(make_cluster, cause):
    cluster, primary, replica = begin(make_cluster, "auto")
    with fence_halted(replica):
        with skipping(primary, replica, CAUSES[cause][0]):
            primary.power_off()
        replica.server.query(*CAUSES[cause][1:] or ["DO 1"])
    for restarted in (False, True):
        if restarted:
            replica.host.stop("agent")
            replica.host.start("agent")
        wait_for("the status names the cause", lambda: cluster.primary() or told(cluster, replica, ["may have skipped"]), 40)
        no_primary_for(cluster, [replica], 8000)
    primary.power_on()
    assert cluster.wait_primary(60) is primary
    cluster.wait_in_sync(120)
    assert rows(primary) == rows(replica) == [(1, 1), (2, 1)]


def test_the_replicas_own_server_id_in_the_primarys_log_is_harmless(make_cluster):
    """As when saved errant transactions are loaded on the primary."""
    cluster, primary, replica = begin(make_cluster, "manual")
    server_id = replica.server.query("SELECT @@server_id AS id")[0]["id"]
    primary.server.query("SET server_id = %d" % server_id, "UPDATE shop.t SET v = 1", "FLUSH STATUS")
    primary.server.query("INSERT INTO shop.t VALUES (2, 1)")
    position = primary.server.query("SELECT @@gtid_binlog_pos AS at")[0]["at"]
    wait_for("the replica's agent has seen it on both", lambda: all(
        position in node["database"]["executed"] for node in cluster.status(replica)["nodes"] if node["name"] != "arb"), 30)
    kill_database(primary)
    assert cluster.wait_primary(30, but=primary) is replica
    assert rows(replica) == [(1, 1), (2, 1)]
