"""Settings that do nothing on a PostgreSQL server alone, and matter here, where every start is that of a standby."""

import os
import subprocess

import pytest
from bed import wire
from bed.host import wait_for
from bed.server import ERRORS
from scenario import POSTGRESQL_ONLY, scenario

LOWER = "max_connections = 200\n"


def runs_with(cluster, node, connections):
    def does():
        try:
            return node.server.variable("max_connections") == str(connections)
        except ERRORS:
            return False

    wait_for("%s runs with %d connections" % (node.name, connections), does, 40)


def name_the_servers_user(node, uid):
    """The single-user mode asks for it."""
    assert os.readlink("/proc/%d/ns/mnt" % node.host.pid) != os.readlink("/proc/self/ns/mnt")
    names = node.host.file("etc/passwd", "root:x:0:0::/:/bin/sh\npostgres:x:%d:%d::/:/bin/sh\n" % (uid, uid))
    subprocess.run(["nsenter", "-t", str(node.host.pid), "-m", "mount", "--bind", names, "/etc/passwd"], check=True)


def switch_over(cluster, old):
    done = cluster.mhactl("switchover", node=old)
    assert done.returncode == 0, done.stdout + done.stderr
    new = cluster.wait_primary(30, but=old)
    cluster.wait_in_sync()
    return new


@scenario("P21", "a recovery target is left over from a restore", without=POSTGRESQL_ONLY, profile="wan")
def test_recovery_target_left_over(cluster):
    """In the files of all servers, one of which has served with it. Each of them is restarted, and promoted."""
    first = cluster.begin()
    first.server.set(recovery_target_time="2020-01-01 00:00:00+00")
    for standby in cluster.others(first):
        standby.server.configure("recovery_target_lsn = '%s'\n" % first.server.value("SELECT pg_current_wal_lsn()"))
        started = standby.server.value("SELECT pg_postmaster_start_time()")
        standby.host.stop("database")
        runs_with(cluster, standby, 400)
        assert standby.server.value("SELECT pg_postmaster_start_time()") > started
        cluster.wait_in_sync()
    second = switch_over(cluster, first)
    cluster.wait_acknowledged(wire.now_ns(), 30, count=20)
    second.power_off()
    cluster.wait_primary(60, but=second)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    second.power_on()
    assert cluster.harm(rejoined=False) == []


@scenario("P22", "max_connections is lowered: a switchover, a power cut, the manual's order", without=POSTGRESQL_ONLY, profile="wan", rejoin="auto")
def test_limits_lowered(cluster):
    if not cluster.run.users.separate:
        pytest.skip("the single-user mode needs a user of its own")
    first = cluster.begin()
    for node in cluster.data:
        node.server.configure(LOWER)
    switch_over(cluster, first)
    for node in cluster.data:
        node.power_off()
    for node in cluster.data:
        node.power_on()
    primary = cluster.wait_primary(60)
    cluster.wait_in_sync(90)
    assert {node.server.variable("max_connections") for node in cluster.data} == {"400"}

    name_the_servers_user(primary, cluster.run.users.database)
    assert cluster.mhactl("pause", "--length", "120000", node=primary).returncode == 0
    open(os.path.join(primary.server.datadir, "lower-limits.signal"), "w").close()
    primary.host.stop("database")
    runs_with(cluster, primary, 200)
    assert cluster.wait_primary(60) is primary
    cluster.mhactl("resume", node=primary)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    for standby in cluster.others(primary):
        cluster.wait_in_sync()
        end = primary.server.value("SELECT pg_current_wal_lsn()")
        wait_for("it has replayed the change", lambda: standby.server.value("SELECT pg_last_wal_replay_lsn() >= '%s'" % end), 30)
        standby.host.stop("database")
        runs_with(cluster, standby, 200)
    cluster.wait_in_sync()
    switch_over(cluster, primary)
    assert cluster.harm() == []
