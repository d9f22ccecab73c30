"""What comes back with something of its own: it follows, is set aside and rebuilt by itself, or waits for an operator."""

import os
import threading

from bed import rows, wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from bed.server import ERRORS
from scenario import scenario
from steps import errant, history, in_sync, kill_database, leave_a_tail, no_primary_for, set_aside, told, words


def has_errant(node):
    try:
        return node.server.has_errant()
    except ERRORS:
        return None


def diverged_replica(cluster):
    replica = cluster.other(cluster.begin())
    errant(replica)
    kill_database(replica)  # its agent starts it, and sees what it holds
    return replica


@scenario("R1", "rejoin = auto: what a node has alone is set aside, and it is rebuilt", quick=("mariadb-2",))
def test_auto(cluster):
    replica = diverged_replica(cluster)
    wait_for("what it had alone is found: " + words(cluster, replica), lambda: set_aside(replica, "errant"), 60)
    cluster.wait_in_sync(120)
    log = replica.host.log("agent")
    assert "%s is to be rebuilt" % replica.name in log and "rebuild: done" in log
    assert "errant transactions are saved in " + set_aside(replica, "errant")[0] in log
    assert [change["kind"] for change in history(cluster)] == ["first start"], "a rebuild is no change of primary"
    assert has_errant(replica) is False
    assert not cluster.primary() is replica
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.judge() == []


@scenario("R2", "rejoin = manual: it waits for an operator's rebuild, who may choose the donor", quick=("mysql-2",),
          rejoin="manual")
def test_manual(cluster):
    replica = diverged_replica(cluster)
    wait_for("it is named", lambda: told(cluster, replica, ["mhactl rebuild --node " + replica.name]), 30)
    wait_for("it keeps what it has", lambda: has_errant(replica), 20)
    assert not set_aside(replica, "errant")
    primary = cluster.primary()
    result = cluster.mhactl("rebuild", "--node", replica.name, "--donor", primary.name, node=primary)
    assert result.returncode == 0, result
    wait_for("what it had alone is found", lambda: set_aside(replica, "errant"), 60)
    cluster.wait_in_sync(120)
    assert has_errant(replica) is False
    assert cluster.primary() is primary
    assert cluster.judge() == []


@scenario("R3", "a member of the sync set is not rebuilt; an unknown node neither")
def test_refused(cluster):
    primary = cluster.begin()
    for name in (primary.name, "nobody"):
        result = cluster.mhactl("rebuild", "--node", name, node=primary)
        assert result.returncode == 1 and name in result.stderr, result
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.primary() is primary
    assert cluster.judge() == []


@scenario("R4", "a wiped server is made anew by a rebuild")
def test_empty_server(cluster):
    """Its disk was replaced: a new, empty server with the accounts of a first start."""
    replica = cluster.other(cluster.begin())
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns() + 50_000_000, 20, count=20)
    replica.server.renew()
    replica.power_on()
    if cluster.mhactl("status", node=cluster.primary()).returncode == 0:
        cluster.wait_in_sync(120)
    assert cluster.judge() == []


@scenario("R5", "a returned primary has a table of its own, which no start can cut off")
def test_tail_that_stays(cluster):
    """Crash recovery cuts rows, not tables: the server comes up as it is, what it has alone is set aside, and it is rebuilt."""
    old = cluster.begin()
    leave_a_tail(cluster, old, ["CREATE TABLE shop.tail (k INT)"])
    new = cluster.wait_primary(20, but=old)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    old.power_on()
    wait_for("what it had alone is found: " + words(cluster, old), lambda: set_aside(old, "shop.tail"), 60)
    cluster.wait_in_sync(120)
    assert cluster.primary() is new
    for node in cluster.data:
        assert not node.server.has_table("tail"), "it was merged on %s" % node.name
    assert cluster.judge() == []


@scenario("R6", "STOP and START of a lagging replica by hand, and the primary dies", without={
    "postgresql": "has no such statements; P7 restarts the standby"})
def test_replication_started_anew(cluster):
    """MariaDB throws away what it had received and not applied: then nobody may take over. MySQL keeps it, and takes over."""
    primary = cluster.begin()
    replica = next(n for n in cluster.others(primary) if in_sync(cluster, n))
    with replica.server.hold_table("shop.writes"):
        cluster.wait_acknowledged(wire.now_ns(), 20, count=50)
        primary.power_off()
        anew = threading.Thread(target=replica.server.follow_anew_by_hand)
        anew.start()  # the applier ends with what it is at
        wait_for("it is being stopped", lambda: any("STOP" in (s["INFO"] or "") for s in replica.server.sessions()), 5)
    anew.join()
    if cluster.kind == "mariadb":
        assert not {a.key for a in cluster.writes().acks} <= rows.written(replica.server).keys(), "nothing was dropped"
        no_primary_for(cluster, cluster.others(primary), 5000)
        replica.host.kill("agent")  # the next one has not seen it
        replica.host.start("agent")
        no_primary_for(cluster, cluster.others(primary), 5000)
    else:
        cluster.wait_primary(20, but=primary)
    primary.power_on()
    cluster.wait_acknowledged(wire.now_ns(), 60)
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


@scenario("R7", "an operator restores by hand what a rebuild has left half-made", rejoin="manual")
def test_restored_by_hand(cluster):
    """The agent leaves the database alone until the marker is gone, and needs no restart then."""
    primary = cluster.begin()
    replica = next(n for n in cluster.others(primary) if in_sync(cluster, n))
    marker = os.path.join(replica.host.dir, "agent", "rebuild.unfinished")
    replica.host.stop("agent")
    kill_database(replica)
    with open(marker, "w"):
        pass
    replica.host.start("agent")
    wait_for("it is named", lambda: told(cluster, replica, ["rebuild"]), 30)
    assert not replica.host.processes("mha4rdb-dbworker") and not replica.host.running("database")
    os.unlink(marker)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("R8", "a replica whose way to the others' databases is cut for a while")
def test_out_of_reach_is_no_reason_for_a_rebuild(cluster):
    """It leaves the sync set, follows again on the data that it has, and comes back: its server is never restarted."""
    primary = cluster.begin()
    replica = next(n for n in cluster.others(primary) if in_sync(cluster, n))
    server = replica.server.pid()
    cluster.switch.block_port(cluster.port, [replica])
    wait_for("it has left the sync set", lambda: not in_sync(cluster, replica), 30)
    sleep_ms(12000)  # longer than an agent waits before it has a node made anew
    cluster.switch.unblock()
    cluster.wait_in_sync(60)
    assert replica.server.pid() == server and "to be rebuilt" not in primary.host.log("agent")
    assert cluster.judge() == []
