"""Faults that no list of troubles has: a server is verified before it opens, a weakened commit rule ends the replicas' standing, and commits
that wait in vain end the primary."""

import os
import shutil
import signal
import subprocess

from bed import wire
from bed.faults import halted
from bed.host import wait_for
from scenario import POSTGRESQL_ONLY, TWO_NODES, scenario
from steps import force, gap_ms, last_change, no_primary_for, told


def replace_files(node, source, target):
    """While neither its agent nor its server runs."""
    node.host.stop("agent")
    node.host.stop("database")
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)
    node.host.start("agent")


@scenario("V1", "the new primary's data go back between its promotion and its opening", without=TWO_NODES)
def test_data_go_back_before_the_opening(cluster):
    old = cluster.begin()
    new = cluster.other(old)
    snapshot = new.server.datadir + ".snapshot"
    replace_files(new, new.server.datadir, snapshot)
    cluster.wait_in_sync()
    allow_records = new.server.refuse_records(old.server)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    old.power_off()
    wait_for("it is promoted", lambda: last_change(cluster)["to"] == new.name, 20)
    replace_files(new, snapshot, new.server.datadir)
    if cluster.kind == "postgresql":  # on the others that was in the data
        allow_records()
    wait_for("the status says what it lacks", lambda: cluster.primary() or told(cluster, new, ["its promotion counted on"]), 40)
    no_primary_for(cluster, [new], 3000)
    done = force(cluster, new, new)
    assert done.returncode == 0, done.stdout + done.stderr
    assert cluster.wait_primary() is new


@scenario("V2", "a standby ends its recovery by itself as the primary is lost", without={**POSTGRESQL_ONLY, **TWO_NODES})
def test_timeline_that_no_agent_began(cluster):
    primary = cluster.begin()
    standby = cluster.other(primary)
    with halted(standby.host, "mha4rdb-agent", "mha4rdb-dbworker"):
        primary.power_off()
        standby.server.promote_by_hand()
    wait_for("the status names the timeline", lambda: cluster.primary() or told(cluster, standby, ["which no agent began"]), 30)
    no_primary_for(cluster, [standby], 3000)
    primary.power_on()
    assert cluster.wait_primary(40) is primary
    cluster.wait_in_sync()
    assert cluster.harm() == []


@scenario("V3", "the commit rule is removed by hand while commits wait, and the primary is lost", quick=("postgresql-2",), profile="wan")
def test_commit_rule_removed(cluster):
    primary = cluster.begin()
    replicas = cluster.others(primary)
    cluster.switch.block_port(cluster.port, replicas)
    wait_for("commits wait", primary.server.waiting_commits)
    removed = wire.now_ns()
    if cluster.kind == "postgresql":
        primary.server.query("ALTER SYSTEM RESET ALL")
    primary.server.no_commit_rule()
    cluster.wait_acknowledged(removed)
    wait_for("the replicas have left the sync set for that", lambda: "may have completed without waiting" in primary.host.log("agent"))
    assert [n["name"] for n in cluster.status(primary)["nodes"] if n["in_sync"]] == [primary.name]  # the others apply it a moment later
    primary.power_off()
    cluster.switch.unblock()
    wait_for("the status says why nobody takes over", lambda: all(told(cluster, n, ["--accept-data-loss"]) for n in replicas), 30)
    assert not cluster.primary()
    primary.power_on()
    assert cluster.wait_primary(60) is primary
    cluster.wait_in_sync()
    assert cluster.harm() == []


@scenario("V4", "the server goes on waiting for a replica that has left the sync set", without={**POSTGRESQL_ONLY, **TWO_NODES})
def test_commits_wait_in_vain(cluster):
    """The checkpointer, which lets commits go once nobody is to be waited for, stands still."""
    primary = cluster.begin()
    standby = cluster.other(primary)
    os.kill(primary.server.process("checkpointer"), signal.SIGSTOP)
    lost = wire.now_ns()
    standby.power_off()
    wait_for("the primary is restarted", lambda: last_change(cluster)["kind"] == "restart", 45)
    cluster.wait_acknowledged(wire.now_ns())
    assert gap_ms(cluster, lost) > 20000, "commits did not hang"
    standby.power_on()
    cluster.wait_in_sync()
    assert cluster.harm() == []


@scenario("V5", "commits wait for a lost replica, and the agent may not change the commit rule",
          without={"postgresql": "has V4", **TWO_NODES})
def test_the_commit_rule_cannot_be_lowered(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    privilege = {"mariadb": "REPLICATION MASTER ADMIN", "mysql": "SYSTEM_VARIABLES_ADMIN"}[cluster.kind]
    start = primary.host.status("database")
    primary.server.unlogged("REVOKE %s ON *.* FROM mha4rdb@localhost" % privilege)
    if cluster.kind == "mariadb":  # there a session keeps the privileges that it began with
        primary.server.query("KILL USER mha4rdb")
    lost = wire.now_ns()
    replica.power_off()
    wait_for("the status exits with 1", lambda: cluster.mhactl("status", node=primary).returncode == 1 and told(
        cluster, None, ["waited for an acknowledgement"], primary), 15)
    assert primary.server.waiting_commits()
    wait_for("the server is restarted", lambda: primary.host.status("database") != start and primary.server.answers(), 60)
    primary.server.unlogged("GRANT %s ON *.* TO mha4rdb@localhost" % privilege)
    cluster.wait_acknowledged(wire.now_ns(), 60)
    assert gap_ms(cluster, lost) > 20000, "commits did not hang"
    replica.power_on()
    cluster.wait_in_sync(90)
    assert cluster.harm() == []
