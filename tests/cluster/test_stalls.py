"""Stalls add up, timeouts grow, and a rebuild that cannot help says so. What is planned raises no alarm."""

import contextlib
import os
import signal
import threading
import time

import pytest

from bed import wire
from bed.cluster import sleep_ms
from bed.faults import halted
from bed.host import wait_for
from bed.server import ERRORS
from steps import disk_mb, errant, hand_over, kill_database
from test_regular_check import MINUTE_S, member, wait_green

pytestmark = pytest.mark.full


def problems(status, name):
    return [n["name"] + ": " + f["problem"] for n in status["nodes"] for f in n["findings"] if f["name"] == name]


def begin(make_cluster, writer=True, **options):
    cluster = make_cluster(**{"profile": "wan", **options})
    primary = cluster.begin(writer=writer, pace_ms=100)
    wait_green(cluster, 30)
    return cluster, primary, cluster.other(primary)


def repeat_until_shown(cluster, stall, name, words, timeout_s=MINUTE_S):
    def shown():
        statuses = [cluster.status(node) for node in cluster.data]
        return all(s and not s["redundant"] and any(words in p for p in problems(s, name)) for s in statuses)

    deadline = time.monotonic() + timeout_s
    while not shown():
        assert time.monotonic() < deadline, "the status does not show %r\n%s" % (words, cluster.mhactl("status", node=cluster.data[0]).stdout)
        stall()


def test_stalls_add_up(make_cluster):
    cluster, primary, replica = begin(make_cluster)

    def replication_stands_still():
        """For less than it takes to drop the replica."""
        cluster.switch.block_port(3306, [replica])
        sleep_ms(3000)
        cluster.switch.unblock()
        cluster.wait_acknowledged(wire.now_ns())
        sleep_ms(1000)

    def applier_stops():
        replica.server.stop_applier(30)
        sleep_ms(1500)
        replica.server.start_applier(30)
        sleep_ms(2500)

    def server_stutters():
        with halted(primary.host, "mariadbd"):
            sleep_ms(850)
        sleep_ms(400)

    for stall, words in ((replication_stands_still, primary.name + ": its commits keep waiting"),
                         (applier_stops, replica.name + ": it keeps failing and recovering"),
                         (server_stutters, primary.name + ": its server keeps responding late")):
        repeat_until_shown(cluster, stall, "stalls-recur", words)
        assert cluster.mhactl("check", node=replica).returncode == 1
        wait_green(cluster, MINUTE_S)
    assert cluster.primary() is primary


def test_a_finding_that_comes_and_goes(make_cluster):
    cluster, _, replica = begin(make_cluster, writer=False)

    def toggle():
        for value in (2, 1):
            replica.server.query("SET GLOBAL innodb_flush_log_at_trx_commit = %d" % value)
            sleep_ms(4500)

    repeat_until_shown(cluster, toggle, "setting", "this comes and goes", 3 * MINUTE_S)
    assert cluster.mhactl("check", node=replica).returncode == 0
    assert cluster.mhactl("status", "--redundant", node=replica).returncode == 0


def test_switchovers_raise_no_alarm_but_restarts_do(make_cluster):
    """On PostgreSQL each switchover also restarts a server."""
    cluster, primary, replica = begin(make_cluster, kind="postgresql")
    for _ in range(8):
        hand_over(cluster, replica, primary)
        primary, replica = replica, primary
    wait_green(cluster, 20)
    assert not any("found a fault" in node.host.log("agent") for node in cluster.data)

    def restart():
        kill_database(replica)
        wait_for("it is back", lambda: replica.server.answers() and member(cluster.status(primary), replica)["role"] == "replica")
        sleep_ms(3000)

    repeat_until_shown(cluster, restart, "stalls-recur", replica.name + ": it keeps failing and recovering", 2 * MINUTE_S)


def test_a_slow_primary_is_waited_for_after_two_hangs(make_cluster):
    """With one timeout for every kind of hang, a process that is stopped for a while stands in for an overloaded one."""
    cluster, _, _ = begin(make_cluster, database_extra="probe_timeout_ms = 2000;", rejoin="auto")
    for _ in range(2):
        old = cluster.primary()
        with halted(old.host, "mariadbd"):
            cluster.wait_primary(30, but=old)
        cluster.wait_in_sync(120)
    primary = cluster.primary()
    assert all("a busy one now gets 4000 ms" in node.host.log("agent") for node in cluster.data)
    with halted(primary.host, "mariadbd"):  # visibly stopped: found as soon as ever
        cluster.wait_primary(30, but=primary)
    assert "and its process is stopped" in primary.host.log("agent")


def test_a_rebuild_that_does_not_help(make_cluster):
    """Something keeps writing to the replica."""
    cluster, primary, replica = begin(make_cluster, writer=False, rejoin="auto")

    def rebuilt():
        return replica.host.log("agent").count("rebuild: done")

    errant(replica, "first")
    wait_for("it is rebuilt", lambda: rebuilt() == 1, 120, 0.5)
    cluster.wait_in_sync(60)
    assert not problems(cluster.status(primary), "rebuild-futile")
    errant(replica, "second")
    status = wait_for("that is fatal", lambda: problems(s := cluster.status(primary), "rebuild-futile") and s, MINUTE_S, 0.2)
    assert "no rebuild will help until the cause is removed" in member(status, replica)["health"]
    wait_for("it is rebuilt again", lambda: rebuilt() == 2, 180, 0.5)
    wait_green(cluster, MINUTE_S)


@pytest.mark.parametrize("agent_too", [False, True])
def test_orphans_are_killed_before_a_start(make_cluster, agent_too):
    """A backend that computes does not notice its postmaster's end, and keeps the next server from starting."""
    cluster, _, replica = begin(make_cluster, kind="postgresql", writer=False)

    def compute():
        with contextlib.suppress(*ERRORS):
            replica.server.query("DO $$ BEGIN WHILE clock_timestamp() < now() + interval '90 s' LOOP END LOOP; END $$", timeout_s=100)

    session = threading.Thread(target=compute, daemon=True)
    session.start()
    wait_for("it computes", lambda: replica.server.value("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO %'"))
    postmaster = replica.server.pid()
    if agent_too:
        replica.host.stop("agent")
    os.kill(postmaster, signal.SIGKILL)
    if agent_too:
        replica.host.start("agent")
    session.join(30)
    assert not session.is_alive()
    cluster.wait_in_sync(30)
    assert "the kill command runs before the start" in replica.host.log("agent")


@pytest.mark.separate_users
def test_an_applier_goes_on_once_there_is_room(make_cluster):
    """The replica's logs are on another disk than its tables."""
    cluster = make_cluster(kind="mysql", profile="wan", disk_mb=disk_mb("mysql"))
    for node in cluster.data:
        node.server.move_logs()
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    primary.server.query("CREATE TABLE shop.big (id INT AUTO_INCREMENT PRIMARY KEY, pad LONGTEXT)", timeout_s=30)
    wait_for("the replica has the table", lambda: replica.server.has_table("big"))
    replica.disk.fill()
    primary.server.query(*["INSERT INTO shop.big (pad) VALUES (REPEAT('x', 1000000))"] * 8, timeout_s=60)
    wait_for("its applier stops", lambda: "the applier stopped" in member(cluster.status(primary), replica)["health"], MINUTE_S, 0.2)
    replica.disk.make_room()
    wait_for("it applies the rest", lambda: replica.server.query("SELECT COUNT(*) n FROM shop.big")[0]["n"] == 8, MINUTE_S, 0.2)
