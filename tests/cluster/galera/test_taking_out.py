"""A node that holds up the others' writes, forms a component of its own, or is dead, is taken out. One that is at work is not."""

import contextlib
import re

import pytest

from bed import host as hosts
from bed import wire
from bed.cluster import sleep_ms
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.server import ERRORS
from galera_steps import FULL, PowerCut, begun, bootstraps, ends_well, order, serves, shown, stay_stopped, wait_recorded, whole
from steps import gap_ms, kill_database

pytestmark = FULL
READER = hosts.NETWORK + "201"
TAKEN_OUT_MS = 10000


def told(cluster, node, asked):
    return next(n for n in (cluster.status(asked) or {"nodes": []})["nodes"] + [{"name": node.name, "health": ""}] if n["name"] == node.name)


def shows(cluster, node, asked, *words):
    try:
        wait_for("the health of %s has %s" % (node.name, words), lambda: all(w in told(cluster, node, asked)["health"] for w in words), 90, 0.3)
    finally:
        print(told(cluster, node, asked)["health"])


def goes_on_without(cluster, writer, node, since):
    cluster.wait_component([n for n in cluster.nodes.values() if n is not node], 60)
    assert serves(cluster) is writer
    print("no writes for %d ms" % gap_ms(cluster, since))
    assert gap_ms(cluster, since) < TAKEN_OUT_MS


@contextlib.contextmanager
def locked(node):
    """By a session that Galera cannot abort."""
    session = node.server.connect(timeout_s=60)
    try:
        session.cursor().execute("SET wsrep_on = OFF")
        session.cursor().execute("LOCK TABLES shop.writes READ")
        yield
    finally:
        with contextlib.suppress(*ERRORS):
            session.close()


def let_back(cluster, writer, node):
    for word in ("on", "off"):
        order(cluster, writer, "maintenance", node.name, word)
    whole(cluster)
    order(cluster, writer, "status", "--redundant", "--wait", "60")


@pytest.mark.separate_users
def test_a_full_disk_a_frozen_disk_and_a_lock(make_cluster):
    cluster = make_cluster(**FORMS[3], profile="wan", disk_mb=100, disk_folders=("logs",))
    for node in cluster.data:
        node.server.move_logs()
    writer = cluster.begin()
    one, other = cluster.others(writer)
    for node, harm, cure in ((one, one.disk.fill, one.disk.make_room), (other, other.disk.freeze, other.disk.thaw)):
        since = wire.now_ns()
        harm()
        try:
            goes_on_without(cluster, writer, node, since)
            assert cluster.mhactl("status", "--redundant", node=writer).returncode != 0
        finally:
            cure()
        whole(cluster)

    since = wire.now_ns()
    with locked(one):
        goes_on_without(cluster, writer, one, since)
    shows(cluster, one, writer, "held up", "stays out for 60 s", "mhactl maintenance " + one.name)
    assert shown(cluster, writer).count("mhactl maintenance %s on" % one.name) == 1
    stay_stopped(cluster, [one], 12000)
    let_back(cluster, writer, one)

    with locked(one), locked(other):
        wait_for("the status is red", lambda: cluster.mhactl("status", node=writer).returncode != 0, 30, 0.5)
        starts = [node.server.starts() for node in cluster.data]
        sleep_ms(TAKEN_OUT_MS)
        assert "holds up the other nodes' writes" in shown(cluster, writer)
        assert writer.server.component()[2] == 3
    ends_well(cluster)
    assert [node.server.starts() for node in cluster.data] == starts and writer.server.starts() == 1


def test_beside_garbd_a_node_at_work_stays_and_a_stalled_one_goes(make_cluster):
    cluster, writer, node = begun(make_cluster, 2, profile="wan")
    # Without a key the other node scans the table for each row.
    for rows in (4000 << doubling for doubling in range(5)):
        since = wire.now_ns()
        writer.server.query("USE shop", "CREATE OR REPLACE TABLE keyless (v INT)", "INSERT INTO keyless SELECT seq FROM seq_1_to_%d" % rows,
                            "DELETE FROM keyless ORDER BY v DESC", "DROP TABLE keyless", timeout_s=200)
        wait_for("it has applied that", lambda: not node.server.query("SHOW TABLES FROM shop LIKE 'keyless'"), 200, 0.5)
        serves(cluster)
        if gap_ms(cluster, since) > 6000:
            break
    assert gap_ms(cluster, since) > 6000 and node.server.starts() == 1 and node.server.component()

    since = wire.now_ns()
    with locked(node):
        goes_on_without(cluster, writer, node, since)
    ends_well(cluster)
    assert "Evicting node" not in writer.host.log("database")


def test_a_writer_that_is_deadlocked(make_cluster):
    """https://github.com/mariadb-operator/mariadb-operator/issues/609: DDL waits for a dump's lock, and the dump's rows for the DDL."""
    cluster, writer, *others = begun(make_cluster, profile="wan")
    writer.server.query("CREATE DATABASE loaded", "CREATE TABLE loaded.t (k INT PRIMARY KEY)")
    dump, other = writer.server.connect(timeout_s=1), writer.server.connect(timeout_s=1)
    dump.query("LOCK TABLES loaded.t WRITE")
    for session, statement in ((other, "CREATE DATABASE IF NOT EXISTS loaded"), (dump, "INSERT INTO loaded.t VALUES (1)")):
        with pytest.raises(ERRORS, match="timed out"):
            session.query(statement)
    cluster.wait_acknowledged(wire.now_ns(), 40)
    serves(cluster, but=writer)
    whole(cluster)
    assert cluster.harm() == [] and [node.server.starts() for node in others] == [1, 1]


def test_long_ddl_is_named_and_left_alone(make_cluster):
    """https://github.com/percona/galera/issues/125, and of the KILL https://github.com/percona/percona-xtradb-cluster/pull/1380.
    An event runs it, and only the writer has rows, so the others finish first."""
    cluster, writer, other, _ = begun(make_cluster, profile="wan", server_extra="max_connections=1500\n")  # clients pile up behind it
    writer.server.query("USE shop", "CREATE TABLE big (k INT PRIMARY KEY)", "SET wsrep_on = OFF, sql_log_bin = 0",
                        "INSERT INTO big SELECT seq FROM seq_1_to_50000", timeout_s=60)
    writer.server.query("SET GLOBAL event_scheduler = ON", "CREATE EVENT shop.widen ON SCHEDULE EVERY 1 DAY DO "
                        "ALTER TABLE shop.big ADD h CHAR(128) AS (SHA2(REPEAT(k % 10, 8000000), 512)) STORED", timeout_s=60)
    shows(cluster, writer, writer, "commits wait for ALTER TABLE shop.big")
    sleep_ms(2 * TAKEN_OUT_MS)
    refused = cluster.mhactl("switchover", "--to", other.name, node=writer)
    session = re.search(r"in session (\d+)", shown(cluster, writer))[1]
    assert refused.returncode and "KILL %s;" % session not in refused.stdout + refused.stderr
    assert cluster.primary() is writer and "commits wait for ALTER TABLE shop.big" in shown(cluster, writer)
    writer.host.stop("agent")  # its fence must not end the statement, or this node alone would lack the column
    serves(cluster, but=writer)
    assert writer.server.starts() == 1 and "Connection was killed' on query" not in writer.host.log("database")
    writer.host.kill("database")


def bootstrap_by_hand(cluster, node):
    node.host.cut()
    wait_recorded(cluster, cluster.others(node))
    wait_for("it is outside", lambda: node.server.wsrep()["cluster_status"] != "Primary", 40, 0.2)
    wait_for("its agent knows", lambda: cluster.reported(node).get("state") == "non-primary", 20, 0.2)
    node.server.query("SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'", timeout_s=20)
    shows(cluster, node, node, "a Primary component of its own")
    assert node.server.component()[2] == 1 and not told(cluster, node, node)["in_sync"]


def test_a_node_that_is_bootstrapped_by_hand(make_cluster):
    cluster, writer, second, alone = begun(make_cluster, profile="wan", readers=(READER,))
    bootstrap_by_hand(cluster, alone)
    alone.host.uncut()
    wait_for("the leader hears it", lambda: told(cluster, alone, writer)["reachable"], 60, 0.1)

    def stopped():
        assert not told(cluster, alone, writer)["in_sync"] and not cluster.has_vip(alone, READER)
        return not alone.server.component()
    wait_for("it is stopped", stopped, TAKEN_OUT_MS / 1000, 0.1)
    whole(cluster)
    assert alone.server.copies() == 1

    # This time it takes a write, and has lost power before any other agent hears of it.
    bootstrap_by_hand(cluster, alone)
    alone.server.query("CREATE TABLE shop.own (k INT PRIMARY KEY)", "INSERT INTO shop.own VALUES (1)", timeout_s=20)
    PowerCut.down([alone, writer, second])
    PowerCut.up([alone, writer, second])
    writer = serves(cluster)
    assert writer is not alone and bootstraps(cluster) == 2
    shows(cluster, alone, writer, "a Primary component of its own", "rows that no other node has", "mhactl rebuild --node " + alone.name)
    stay_stopped(cluster, [alone])
    order(cluster, writer, "rebuild", "--node", alone.name, "--watch")
    ends_well(cluster, copied=[alone])


def provider_options(node):
    """Without the last order to evict, which Galera shows like an option."""
    return [option for option in node.server.variable("wsrep_provider_options").split("; ") if not option.startswith("evs.evict")]


def nobody_is_listed(cluster):
    wait_for("all have forgotten it", lambda: not any(node.server.wsrep()["evs_evict_list"] for node in cluster.data), 10, 0.2)


def test_a_killed_writer_is_evicted_at_once(make_cluster):
    cluster, writer, *_ = begun(make_cluster, profile="wan")
    options = [provider_options(node) for node in cluster.data]
    for _ in range(4):
        since = wire.now_ns()
        kill_database(writer)
        serves(cluster, but=writer)
        print("no writes for %d ms" % gap_ms(cluster, since))
        assert gap_ms(cluster, since) < 5000, "that is evs.suspect_timeout"
        writer = whole(cluster)
        nobody_is_listed(cluster)
    ends_well(cluster)
    assert [provider_options(node) for node in cluster.data] == options and bootstraps(cluster) == 1


def evict(node, victim):
    node.server.query("SET wsrep_on = OFF", "SET GLOBAL wsrep_provider_options = 'evs.evict=%s'" % victim.server.wsrep()["gcomm_uuid"], timeout_s=20)


@pytest.mark.parametrize("nodes", [3, 2])
def test_a_mistaken_eviction_loses_nothing(make_cluster, nodes):
    cluster, writer, other, *_ = begun(make_cluster, nodes, profile="wan")
    evict(other, writer)
    wait_for("the writer is outside", lambda: not writer.server.component(), 60, 0.1)
    serves(cluster)
    writer = whole(cluster)

    # The writer is dead, and a survivor is named, so that no majority may be left.
    victim, *rest = cluster.others(writer)
    evict((rest or [writer])[0], victim)
    kill_database(writer)
    serves(cluster)
    whole(cluster)
    assert cluster.judge() == []


def test_a_writer_that_donates_by_rsync(make_cluster):
    cluster, writer, joiner = begun(make_cluster, 2, profile="wan", server_extra="wsrep_sst_method=rsync\n")
    assert "galera-copy-blocks" in cluster.mhactl("-o", "json", "check", node=writer).stdout
    writer.host.file("transfers/rsync", '#!/bin/sh\nwhile [ -e "${0%/*}/hold" ]; do sleep 0.1; done\nexec /usr/bin/rsync "$@"\n', mode=0o755)
    with writer.server.donating("hold"):
        assert "all writes stop" in cluster.mhactl("rebuild", "--node", joiner.name, node=writer).stdout
        wait_for("the status names the copy", lambda: "it is a donor" in shown(cluster, writer), 90, 0.5)
        sleep_ms(5000)
        for _ in range(10):
            seen = cluster.mhactl("status", node=writer)
            assert seen.returncode == 1 and "database hangs" not in seen.stdout, seen.stdout
            sleep_ms(4500)
    ends_well(cluster)
    assert writer.server.starts() == 1
