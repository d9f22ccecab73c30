"""Whatever shows that a node's data may differ from what was acknowledged outlives its cause, the server and the agent."""

import os
import subprocess

import pytest

from bed import rows, wire
from bed.host import wait_for
from bed.paste import Operator
from bed.postgresql import not_as_root, tool
from bed.server import as_user
from cures import look
from members import member, wait_non_member, wipe
from steps import force, in_sync, no_primary_for, rewrite, stop_agent, told

FULL = pytest.mark.full
FILTER = "replicate_wild_ignore_table = shop.wri%\n"


def begin(make_cluster, kind, **options):
    cluster = make_cluster(kind=kind, **options)
    primary = cluster.begin()
    return cluster, primary, cluster.other(primary)


def doubt(cluster, node):
    """The finding in the status; None if there is none."""
    nodes = (cluster.data_status() or {"nodes": []})["nodes"]
    return next((f for n in nodes if n["name"] == node.name for f in n["findings"] if f["name"] == "data-in-doubt"), None)


def wait_doubt(cluster, node, cause):
    found = wait_for("the data on %s is in doubt" % node.name, lambda: doubt(cluster, node), 60)
    assert cause in found["problem"], found


def stays_out(cluster, primary, replica):
    """It replicates and has caught up, which used to be enough."""
    wait_for("it replicates", lambda: replica.server.replicating_from(primary.server), 60)
    wait_for("it has left the sync set", lambda: not in_sync(cluster, replica), 30)
    newest = max(rows.written(primary.server))
    wait_for("it has caught up", lambda: newest in rows.written(replica.server), 30)
    cluster.wait_acknowledged(wire.now_ns(), count=100)
    assert doubt(cluster, replica) and not in_sync(cluster, replica)
    assert cluster.mhactl("status", "--redundant", node=primary).returncode != 0
    refused = cluster.mhactl("switchover", "--to", replica.name, node=primary)
    assert refused.returncode == 1 and cluster.primary() is primary


def follow_remedy(cluster, primary, replica):
    finding = look(cluster, primary)["data-in-doubt", replica.name, "data"]
    assert finding["fatal"]
    Operator(cluster, primary).carry_out(finding)
    wait_for("the doubt is gone", lambda: cluster.data_status() and not doubt(cluster, replica), 120)
    cluster.wait_in_sync(60)


def filter_for_a_while(cluster, primary, replica):
    replica.server.configure(FILTER)
    Operator.restart(replica)
    wait_doubt(cluster, replica, "with a filter")
    wait_for("it replicates", lambda: replica.server.replicating_from(primary.server), 60)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    refused = cluster.mhactl("trust", replica.name, node=primary)
    assert refused.returncode == 1 and "the cause is still there" in refused.stderr, refused.stderr
    stop_agent(replica)
    rewrite(replica, FILTER, "", "etc/my.cnf")
    replica.host.stop("database")
    replica.host.start("agent")
    wait_for("its server is back", replica.server.answers, 60)
    stays_out(cluster, primary, replica)
    assert rows.missing(replica.server, cluster.writes())


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("mysql", marks=FULL)])
def test_a_filter_that_is_removed_again(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    filter_for_a_while(cluster, primary, replica)
    primary.power_off()
    wait_for("the status says what to do", lambda: "bring %s back" % primary.name in (doubt(cluster, replica) or {"remedy": ""})["remedy"], 30)
    no_primary_for(cluster, [replica], 3000)
    primary.power_on()
    assert cluster.wait_primary(60) is primary
    follow_remedy(cluster, primary, replica)
    assert cluster.judge() == []


@FULL
def test_a_skip_counter(make_cluster):
    cluster, primary, replica = begin(make_cluster, "mariadb")
    replica.server.query("STOP SLAVE SQL_THREAD", "SET GLOBAL sql_slave_skip_counter = 1")
    wait_doubt(cluster, replica, "set to skip transactions")
    replica.server.query("START SLAVE SQL_THREAD")
    stays_out(cluster, primary, replica)
    follow_remedy(cluster, primary, replica)
    assert cluster.judge() == []


@FULL
def test_a_new_member_on_the_same_data(make_cluster):
    cluster, primary, replica = begin(make_cluster, "mariadb")
    filter_for_a_while(cluster, primary, replica)
    wipe(replica)
    wait_non_member(cluster, primary, replica.name)
    replaced = member(cluster, "replace", replica.name)
    assert replaced.returncode == 0, replaced
    stays_out(cluster, primary, replica)
    follow_remedy(cluster, primary, replica)
    assert cluster.judge() == []


@FULL
def test_a_forced_node_in_doubt_replaces_nobodys_data(make_cluster):
    """The old primary has a tail, for which it would be rebuilt, and the only copy of what the filter dropped."""
    cluster, primary, replica = begin(make_cluster, "mysql")
    filter_for_a_while(cluster, primary, replica)
    cluster.end_writing()
    cluster.switch.block_port(cluster.port, [replica])
    primary.server.query("CREATE TABLE shop.tail (k INT PRIMARY KEY)")
    primary.power_off()
    cluster.switch.unblock()
    wait_for("it is promoted", lambda: force(cluster, replica, replica).returncode == 0, 60, 1)
    primary.power_on()
    wait_for("the old primary is left out", lambda: told(cluster, primary, ["holds transactions"]), 60)
    no_primary_for(cluster, [primary], 8000, but=replica)
    assert not cluster.status(replica)["asides"] and not rows.missing(primary.server, cluster.writes())
    assert doubt(cluster, replica)


@FULL
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_a_conflict_that_is_repaired_by_hand(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    primary.server.query("CREATE TABLE shop.t (k INT PRIMARY KEY, v INT)")
    wait_for("the table has arrived", lambda: replica.server.has_table("t"))
    replica.server.unlogged("INSERT INTO shop.t VALUES (1, 1), (2, 2)")
    primary.server.query("INSERT INTO shop.t VALUES (1, 0)")
    wait_doubt(cluster, replica, "error 1062")
    replica.server.unlogged("DELETE FROM shop.t WHERE k = 1")
    replica.server.start_applier()
    stays_out(cluster, primary, replica)
    replica.server.unlogged("DELETE FROM shop.t WHERE k = 2")
    recorded = "the data on %s is in doubt" % replica.name  # not in the first seconds of a cluster
    wait_for("the doubt is recorded", lambda: recorded in replica.host.log("agent"), 30)
    trusted = cluster.mhactl("trust", replica.name, node=replica)
    assert trusted.returncode == 0, trusted.stderr
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@FULL
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_a_filter_on_the_primarys_log(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    primary.server.query("CREATE DATABASE local", "CREATE TABLE local.t (k INT PRIMARY KEY)")
    cluster.wait_feature_level(6)

    def restart_in_place():
        assert cluster.mhactl("pause", node=primary).returncode == 0
        Operator.restart(primary)
        cluster.wait_acknowledged(wire.now_ns(), 60)
        assert cluster.wait_primary(60) is primary and cluster.mhactl("resume", node=primary).returncode == 0

    primary.server.configure("binlog_ignore_db = local\n")
    restart_in_place()
    primary.server.query("INSERT INTO local.t VALUES (1)")
    wait_doubt(cluster, replica, "binlog_ignore_db")
    rewrite(primary, "binlog_ignore_db = local\n", "", "etc/my.cnf")
    restart_in_place()
    stays_out(cluster, primary, replica)
    follow_remedy(cluster, primary, replica)
    assert replica.server.query("SELECT k FROM local.t") == [{"k": 1}]


@FULL
def test_a_damaged_page_on_a_postgresql_standby(make_cluster):
    cluster = make_cluster(kind="postgresql")
    for node in cluster.data:
        subprocess.run(not_as_root(cluster.run) + [tool("pg_checksums"), "--enable", "--no-sync", node.server.datadir], check=True, cwd="/")
    primary = cluster.begin()
    standby = cluster.other(primary)
    primary.server.query("CREATE TABLE shop.t AS SELECT generate_series(1, 100) AS k", "CHECKPOINT")
    path = primary.server.value("SELECT pg_relation_filepath('shop.t')")
    wait_for("the table has arrived", lambda: standby.server.has_table("t"))
    stop_agent(standby)
    standby.server.query("CHECKPOINT")
    standby.host.stop("database")
    with open(os.path.join(standby.server.datadir, path), "r+b") as table:
        table.seek(8000)
        table.write(b"rot")
    standby.host.start("agent")
    cluster.wait_in_sync(60)
    with pytest.raises(Exception, match="invalid page"):
        standby.server.value("SELECT count(*) FROM shop.t")
    wait_for("it is found", lambda: ("pages-damaged", standby.name, "checksums") in look(cluster, primary), 30, 0.5)
    wait_doubt(cluster, standby, "damaged pages")
    standby.server.query("SELECT pg_stat_reset()")
    assert ("pages-damaged", standby.name, "checksums") not in look(cluster, primary)
    stays_out(cluster, primary, standby)
    follow_remedy(cluster, primary, standby)
    assert standby.server.value("SELECT sum(k) FROM shop.t") == 5050
    assert cluster.judge() == []


@FULL
def test_a_standby_was_revived_with_pg_resetwal(make_cluster):
    """Its position is then beyond all others', whatever it lacks."""
    cluster = make_cluster(kind="postgresql", data=("db1", "db2", "db3"), arbiter=None, rejoin="manual")
    primary = cluster.begin()
    cluster.wait_feature_level(6)
    reset, sound = cluster.others(primary)
    reset.host.stop("agent")
    reset.host.stop("database")
    wait_for("it has left the sync set", lambda: not in_sync(cluster, reset), 30)
    cluster.wait_acknowledged(wire.now_ns(), count=50)
    os.unlink(os.path.join(reset.server.datadir, "standby.signal"))
    wal = max(name for name in os.listdir(os.path.join(primary.server.datadir, "pg_wal")) if len(name) == 24)
    subprocess.run([*as_user(cluster.run), *not_as_root(cluster.run), tool("pg_resetwal"), "-f", "-l", "%s%08X" % (wal[:16], int(wal[16:], 16) + 40),
                    reset.server.datadir], check=True, cwd="/")
    reset.server.start_open()  # it would not start as a standby before that
    reset.host.stop("database")
    reset.host.start("agent")
    wait_for("it is compared", lambda: told(cluster, reset, ["mhactl rebuild"], primary), 60)
    cluster.wait_acknowledged(wire.now_ns(), count=200)
    primary.power_off()
    assert cluster.wait_primary(30, but=primary) is sound
    wait_doubt(cluster, reset, "pg_resetwal")
    primary.power_on()
    done = cluster.mhactl("rebuild", "--node", reset.name, "--discard", "--watch", node=sound, timeout_s=120)
    assert done.returncode == 0, done.stdout + done.stderr
    wait_for("it is in sync", lambda: in_sync(cluster, reset), 60)
    assert not rows.missing(sound.server, cluster.writes())
