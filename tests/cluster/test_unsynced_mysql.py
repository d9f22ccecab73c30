"""sync_received = false: a MySQL replica acknowledges what it has not synced, and counts with that only until its server restarts."""

import glob
import os

import pytest

from bed import wire
from bed.cluster import ONE_DISK
from bed.host import wait_for
from bed.paste import Operator
from cures import look
from steps import disk_mb, fail_over, no_primary_for, rewrite, stop_agent, words

UNSYNCED = {"kind": "mysql", "database_extra": "    sync_received = false;\n"}
ON_DISKS = {**UNSYNCED, "disk_mb": disk_mb("mysql"), "disk_folders": ONE_DISK}

pytestmark = pytest.mark.full


def syncs(node):
    return node.server.variable("sync_relay_log") == 1


def noted(node):
    return os.path.exists(os.path.join(node.host.dir, "agent", "unsynced"))


def relay_log(node):
    """The newest file."""
    return max(glob.glob(os.path.join(node.server.datadir, "relay.0*")))


def leave_unapplied(cluster, replica):
    """Acknowledged commits that the replica has only in its relay log, for as long as the returned session lives."""
    reader = replica.server.connect(timeout_s=60)
    reader.cursor().execute("LOCK TABLES shop.writes READ")
    cluster.wait_acknowledged(wire.now_ns(), count=30)
    return reader


def cut_power(*nodes):
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.disk.forget_unwritten()
        node.disk.repair()


def waits_for(cluster, replica, primary):
    wait_for("its server answers", replica.server.answers, 60)
    assert syncs(replica), "its option file says 1, which is the trap"
    wait_for("it names the old primary", lambda: "%s is needed" % primary.name in words(cluster, asked=replica), 30)
    no_primary_for(cluster, [replica], 3000)


def recovers(cluster):
    """By itself, and without a rebuild."""
    cluster.wait_primary(60)
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.judge() == []
    assert not any(node.server.made_anew() for node in cluster.data)


def test_a_failover_loses_nothing(make_cluster):
    cluster = make_cluster(**UNSYNCED)
    replica = cluster.other(cluster.begin())
    assert not syncs(replica)
    with leave_unapplied(cluster, replica):
        old, _new, _gap = fail_over(cluster, lambda node: node.power_off())
    old.power_on()
    cluster.wait_in_sync(90)
    assert not syncs(old)
    assert cluster.judge() == []


@pytest.mark.separate_users
def test_a_restarted_member_is_not_promoted_alone(make_cluster):
    """Nor after further restarts of its agent and its server, with the setting switched back."""
    cluster = make_cluster(**ON_DISKS)
    primary = cluster.begin()
    replica = cluster.other(primary)
    with leave_unapplied(cluster, replica):
        written = os.path.getsize(relay_log(replica))
        cut_power(primary, replica)
    assert os.path.getsize(relay_log(replica)) < written, "the power cut took nothing"
    replica.power_on()
    waits_for(cluster, replica, primary)

    rewrite(replica, "sync_received = false", "sync_received = true")
    cut_power(replica)
    replica.power_on()
    waits_for(cluster, replica, primary)
    assert noted(replica)

    primary.power_on()
    recovers(cluster)
    wait_for("the note is gone", lambda: not noted(replica))


@pytest.mark.separate_users
def test_by_default_it_is_promoted_alone_though_its_relay_log_rotates(make_cluster):
    """Every few transactions begin a new file, some of them between their two events."""
    cluster = make_cluster(**{**ON_DISKS, "database_extra": ""}, server_extra="max_relay_log_size = 4096\n")
    primary = cluster.begin()
    replica = cluster.other(primary)
    with leave_unapplied(cluster, replica):
        first = relay_log(replica)
        cluster.wait_acknowledged(wire.now_ns(), count=100)
        cut_power(replica, primary)
    assert relay_log(replica) > first
    replica.power_on()
    assert cluster.wait_primary(60) is replica
    assert cluster.judge(rejoined=False) == []


@pytest.mark.separate_users
def test_switching_back(make_cluster):
    """As `mhactl check` says. Afterwards the replica takes over alone after a power cut, as it does by default."""
    cluster = make_cluster(**ON_DISKS)
    primary = cluster.begin()
    replica = cluster.other(primary)
    found = look(cluster, primary)
    assert {key[:2] for key in found if key[2].startswith("sync_re")} == {("received-unsynced", node.name) for node in cluster.data}
    finding = found["received-unsynced", replica.name, "sync_received"]
    assert not finding["fatal"] and "writes wait for the primary" in finding["problem"]

    Operator(cluster, primary).carry_out(finding)
    wait_for("it syncs, and the note is gone", lambda: syncs(replica) and not noted(replica), 30)
    assert {key[:2] for key in look(cluster, primary) if key[2].startswith("sync_re")} == {
        ("received-unsynced", primary.name), ("settings-differ", primary.name)}
    cluster.wait_in_sync()
    with leave_unapplied(cluster, replica):
        cut_power(primary, replica)
    replica.power_on()
    assert cluster.wait_primary(60) is replica
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.judge(rejoined=False) == []


def test_switching_on(make_cluster):
    """The agent's start counts, not a file that has changed since: a new dbworker must not get ahead of the note."""
    cluster = make_cluster(kind="mysql", database_extra="    sync_received = true;\n")
    replica = cluster.other(cluster.begin())
    rewrite(replica, "sync_received = true", "sync_received = false")
    worker, = replica.host.processes("mha4rdb-dbworker")
    replica.server.query("SET GLOBAL sync_relay_log = 7")
    os.kill(worker, 9)
    wait_for("the next dbworker has set it", lambda: syncs(replica), 30)
    assert not noted(replica)

    stop_agent(replica)
    replica.host.start("agent")
    wait_for("it syncs no more", lambda: not syncs(replica), 30)
    assert noted(replica)
    recovers(cluster)


def within_an_event(path, _written):
    os.truncate(path, os.path.getsize(path) - 7)


def zeros_at_the_end(path, written):
    """As file systems leave it that write the size before the data."""
    os.truncate(path, written)


def empty(path, _written):
    os.truncate(path, 0)


@pytest.mark.separate_users
@pytest.mark.parametrize("alone", [True, False], ids=["alone", "both"])
@pytest.mark.parametrize("tear", [None, within_an_event, zeros_at_the_end, empty], ids=lambda f: f.__name__ if f else "as_it_is")
def test_a_torn_relay_log(make_cluster, tear, alone):
    """The applier's place is synced with each commit, and lies beyond what is left of the file. `both`: the primary loses power too, and
    returns after the replica has tried to apply that."""
    cluster = make_cluster(**ON_DISKS)
    primary = cluster.begin()
    replica = cluster.other(primary)
    cluster.wait_acknowledged(wire.now_ns(), count=30)
    with leave_unapplied(cluster, replica):
        path = relay_log(replica)
        written = os.path.getsize(path)
        cut_power(*[primary] * (not alone), replica)
    assert os.path.getsize(path) < written, "the power cut took nothing"
    if tear:
        tear(path, written)
    replica.power_on()
    if not alone:
        wait_for("its server answers", replica.server.answers, 60)
        wait_for("it leads", lambda: (cluster.status(replica) or {}).get("quorum"), 30)
        no_primary_for(cluster, [replica], 2000)
        primary.power_on()
    recovers(cluster)
    assert "by hand" not in replica.host.log("agent")
