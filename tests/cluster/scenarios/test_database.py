"""A database that hangs, is full or refuses; transactions that only one server has; commits that wait when the fence falls."""

import concurrent.futures
import contextlib
import signal
import threading

import pytest

import series
from bed import rows, wire
from bed.cluster import ONE_DISK, sleep_ms
from bed.faults import stands_still
from bed.host import BedError, wait_for
from bed.server import ERRORS
from scenario import TWO_NODES, scenario
from steps import ELECTION_MS, disk_mb, errant, fail_over, fence_halted, force, gap_ms, in_sync, kill_database, leave_a_tail, no_primary_for, recorded, rejoin, set_aside, switch_over, told, words

PROBE_MS = 2000
PROBE = "    probe_timeout_ms = %d;\n" % PROBE_MS
NOTICED_MS = PROBE_MS + 250  # and the pace of the probes


NINE = "database stopped, or hangs in fsync"


@scenario(9, NINE, quick=("mariadb-2", "postgresql-2"), database_extra=PROBE)
def test_09_database_stopped(cluster):
    """SIGSTOP: it accepts connections and never answers. The write probe sees it, the last rung of the fence kills it."""
    cluster.begin()

    def act(old):
        pid = old.server.pid()
        old.host.signal("database", signal.SIGSTOP)
        wait_for("it stands still", lambda: stands_still(pid), 5)

    old, new, gap = fail_over(cluster, act)
    assert gap < NOTICED_MS + 3 * ELECTION_MS
    assert "it has not responded to a " in old.host.log("agent"), "what was seen is not in the log"
    recorded(cluster, "failover", old, new, ["it has not responded to a "])
    rejoin(cluster, old)
    assert cluster.judge() == []


def freeze_disk(old):
    old.disk.freeze()
    assert old.disk.hangs(), "the disk still writes"


@pytest.mark.separate_users
@scenario(9, NINE, quick=("mariadb-2",), database_extra=PROBE, disk_mb=disk_mb)
def test_09_disk_hangs(cluster):
    """Its reads are answered, its writes wait for a disk that never answers. Even killed it stays until the disk moves again."""
    cluster.begin()
    old, new, gap = fail_over(cluster, freeze_disk)
    assert gap < NOTICED_MS + 4 * ELECTION_MS
    recorded(cluster, "failover", old, new, ["it has not responded to a ", "commits have been waiting for its binary log"])
    sleep_ms(2000)
    assert not cluster.has_vip(old)
    old.disk.thaw()
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


@scenario(9, NINE)
def test_09_a_stopped_database_is_seen_sooner(cluster):
    """With the default settings: nobody waits for a server that is seen to stand still as long as for one that may be at work."""
    cluster.begin()
    old, _new, gap = fail_over(cluster, lambda old: old.host.signal("database", signal.SIGSTOP))
    assert gap < PROBE_MS
    rejoin(cluster, old)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(9, NINE, disk_mb=disk_mb)
def test_09_a_disk_that_does_nothing_is_seen_sooner(cluster):
    cluster.begin()
    old, _new, gap = fail_over(cluster, freeze_disk)
    assert gap < PROBE_MS + series.dial_ms(cluster.kind)
    old.disk.thaw()
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(9, NINE, quick=("mysql-2",), disk_mb=disk_mb, disk_folders=ONE_DISK)
def test_09_the_disk_of_all_hangs(cluster):
    """The agent's log lies there, too: its host falls silent, and its clients' next writes are another server's."""
    cluster.begin()
    old, _new, gap = fail_over(cluster, freeze_disk)
    assert gap < 4 * ELECTION_MS
    sleep_ms(2000)
    assert not cluster.has_vip(old)
    old.disk.thaw()
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


TEN = "primary's disk full, or its file system read-only"


def fill_disk(old):
    old.disk.fill()
    assert old.disk.free() == 0


@pytest.mark.separate_users
@scenario(10, TEN, quick=("mariadb-2", "postgresql-2"), database_extra=PROBE, disk_mb=disk_mb)
def test_10_disk_full(cluster):
    """The full node is named, and keeps its vote: its member's disk is another one."""
    cluster.begin()
    old, new, gap = fail_over(cluster, fill_disk, 60)
    assert not cluster.has_vip(old)
    wait_for("the full node says so", lambda: told(cluster, old, ["full", "No space"]), 20)
    assert cluster.status(old)["quorum"]
    recorded(cluster, "failover", old, new, ["its disk is full", "No space left"])
    old.disk.make_room()
    old.host.kill("database")  # MariaDB looks for room again only after a minute
    cluster.wait_in_sync(90)
    assert cluster.primary() is new
    assert gap < 30 * ELECTION_MS, "a server that reuses the room it has is noticed late, but is"
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(10, TEN, quick=("mariadb-2",), database_extra=PROBE, disk_mb=disk_mb, disk_folders=ONE_DISK)
def test_10_disk_of_all_full(cluster):
    """The member on the full disk keeps its vote, and starts again: with a third one off, the new primary's lease hangs on it, and so does an election."""
    cluster.begin()
    old, new, _gap = fail_over(cluster, fill_disk, 60)
    assert not cluster.has_vip(old)
    wait_for("the full node says so", lambda: told(cluster, old, ["full", "No space"]), 20)
    assert "free some space on the disk of" in cluster.mhactl("check", node=new).stdout
    third = next(n for n in cluster.nodes.values() if n not in (old, new))
    third.power_off()
    old.host.kill("agent")
    old.disk.fill()  # a server that could not start has given some room back
    started = wire.now_ns()
    old.host.start("agent")
    cluster.wait_acknowledged(started + 3 * ELECTION_MS * 1_000_000, 30)
    new.host.kill("agent")
    killed = wire.now_ns()
    new.host.start("agent")
    cluster.wait_acknowledged(killed + 3 * ELECTION_MS * 1_000_000, 30)
    assert cluster.primary() is new
    old.disk.make_room()
    third.power_on()
    old.host.kill("database")  # MariaDB looks for room again only after a minute
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(10, TEN, without=TWO_NODES, database_extra=PROBE, disk_mb=disk_mb)
def test_10_disk_full_for_a_moment_alone(cluster):
    """Nobody can take over. Once there is room again the server would look for it after a minute; a restart in place is sooner."""
    primary = cluster.begin()
    other = cluster.other(primary)
    other.power_off()
    cluster.wait_acknowledged(wire.now_ns() + 1_000_000_000, 20, count=20)
    primary.disk.fill()
    wait_for("writes wait for room", lambda: wire.now_ns() - cluster.writes().acks[-1].acked > 3_000_000_000, 20)
    primary.disk.make_room()
    cluster.wait_acknowledged(wire.now_ns(), 40, count=20)
    assert cluster.primary() is primary
    other.power_on()
    cluster.wait_in_sync(60)
    assert "binlog truncated" not in other.host.log("database"), "the log that the primary was writing can be read to its end"
    assert cluster.judge() == []


def with_room_for_a_copy(kind):
    """The server may be left with a transaction in its log that it cannot truncate, and is then rebuilt."""
    return 2 * disk_mb(kind)


@pytest.mark.separate_users
@scenario(10, TEN, quick=("mysql-2",), database_extra=PROBE, disk_mb=with_room_for_a_copy)
def test_10_file_system_read_only(cluster):
    cluster.begin()
    old, new, _gap = fail_over(cluster, lambda old: old.disk.fail(), 60)
    assert not cluster.has_vip(old)
    recorded(cluster, "failover", old, new, ["read-only", "is no longer listening", "the server is shutting down", "its process has ended"])
    repaired(cluster, old)


@pytest.mark.separate_users
@scenario(10, TEN, database_extra=PROBE, disk_mb=with_room_for_a_copy, disk_folders=ONE_DISK)
def test_10_file_system_of_all_read_only(cluster):
    """What a member cannot write it does not promise: it ends."""
    cluster.begin()
    old, _new, _gap = fail_over(cluster, lambda old: old.disk.fail(), 60)
    assert not cluster.has_vip(old)
    assert cluster.dead(old)
    repaired(cluster, old)


def repaired(cluster, old):
    old.power_off()
    old.disk.repair()
    old.power_on()
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


@scenario(11, "all connections used up", quick=("mysql-2",))
def test_11_connections_used_up(cluster):
    """As a pool does, the clients also take what comes free: the agents' checks have sessions for a moment."""
    primary = cluster.begin()
    limit = primary.server.variable("max_connections")
    hogs = []

    def fill():
        with pytest.raises(ERRORS):
            for _ in range(500):
                hogs.append(primary.server.connect_app())

    try:
        fill()
        event = wire.now_ns()
        for _ in range(8):
            sleep_ms(500)
            fill()
        for hog in hogs:
            hog.cursor().execute("SELECT 1")  # nobody was ended to make room
        assert cluster.has_vip(primary)
        assert cluster.writes().first_ack_after(event), "the session in use goes on"
    finally:
        for hog in hogs:
            hog.close()
    cluster.wait_in_sync(30)
    wait_for("the limit is as it was", lambda: primary.server.variable("max_connections") == limit)
    assert rows.changes(primary.server, cluster.writes()) == []
    assert cluster.judge() == []


@scenario(13, "an acknowledging replica dies", quick=("mysql-2",), database_extra=PROBE)
def test_13_replica_hangs(cluster):
    """The primary's commits wait for a server that is silent; they go on once it is out of the sync set. With a second one that may
    acknowledge, nobody waits."""
    replica = cluster.other(cluster.begin())
    pid = replica.server.pid()
    event = wire.now_ns()
    replica.host.signal("database", signal.SIGSTOP)
    wait_for("it stands still", lambda: stands_still(pid), 5)
    wait_for("the sync set shows it", lambda: not in_sync(cluster, replica), 20)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    assert gap_ms(cluster, event) < NOTICED_MS + 2 * ELECTION_MS
    assert "%s left the sync set: " % replica.name in cluster.primary().host.log("agent"), "it is not said why"
    with contextlib.suppress(BedError):  # its agent may have killed it
        replica.host.signal("database", signal.SIGCONT)
    rejoin(cluster, replica)
    assert cluster.judge() == []


@scenario(13, "... or hangs for good just as the primary is lost", database_extra=PROBE, without={
    "3": "the other replica takes over", "mariadb": "ended, it would lose what it has only received"})
def test_13_replica_hangs_and_the_primary_is_lost(cluster):
    """What it acknowledged is on its disk: it is ended, started, and promoted."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    pid = replica.server.pid()
    replica.host.signal("database", signal.SIGSTOP)
    wait_for("it stands still", lambda: stands_still(pid), 5)
    primary.power_off()
    assert cluster.wait_primary(40) is replica
    assert replica.server.pid() != pid
    cluster.wait_acknowledged(wire.now_ns(), 20)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(13, "an acknowledging replica dies", disk_mb=disk_mb)
def test_13_replicas_disk_full(cluster):
    """For two seconds. A server that found no room looks again only after a minute, and answers meanwhile: commits do not wait for that."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    if not in_sync(cluster, replica):
        replica = next(n for n in cluster.others(primary) if in_sync(cluster, n))
    event = wire.now_ns()
    replica.disk.fill()
    assert replica.disk.free() == 0
    sleep_ms(2000)
    replica.disk.make_room()
    cluster.wait_acknowledged(wire.now_ns() + 2_000_000_000, 20, count=20)
    assert gap_ms(cluster, event) < NOTICED_MS + 4 * ELECTION_MS
    assert cluster.primary() is primary
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


@scenario(15, "a commit waits for its acknowledgement while the primary is fenced", quick=("mariadb-2",))
def test_15_waiting_commit(cluster):
    """The client gets a broken connection, never OK."""
    primary = cluster.begin()
    results, ended = [], []

    def insert(number):
        try:
            with contextlib.closing(primary.server.connect_app(10)) as connection:
                connection.cursor().execute("INSERT INTO shop.writes VALUES (%d, 0, 'x')" % -number)
                results.append(number)
        except ERRORS:
            ended.append(number)

    threads = [threading.Thread(target=insert, args=(n,)) for n in range(1, 11)]
    with fence_halted(primary):
        primary.host.cut()
        for thread in threads:
            thread.start()
        wait_for("they wait", lambda: primary.server.waiting_commits() > 0 and primary.server.running("'x'") == len(threads))
    for thread in threads:
        thread.join()
    assert results == [], "a commit that nobody acknowledged was told OK"
    assert ended
    cluster.wait_primary(20, but=primary)
    primary.host.uncut()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(16, "the crashed primary holds a transaction nobody acknowledged", quick=("mariadb-2", "postgresql-2"),)
def test_16_unacknowledged_tail(cluster):
    """Cut back (MariaDB), or saved and rebuilt (the others); never merged silently."""
    old = cluster.begin()
    leave_a_tail(cluster, old, ["INSERT INTO shop.writes VALUES (-%d, 0, 'tail')" % n for n in range(1, 6)])
    new = cluster.wait_primary(20, but=old)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    old.power_on()
    cluster.wait_in_sync(120)
    assert cluster.primary() is new
    for node in cluster.data:
        assert not node.server.query("SELECT * FROM shop.writes WHERE note = 'tail'"), "it was merged on %s" % node.name
    if not old.server.CUTS_TAIL:
        assert set_aside(old, "tail"), "what it had alone is not kept"
    else:
        assert not old.server.made_anew() and not set_aside(old), "it was made anew, not cut back"
    assert cluster.judge() == []


@scenario(17, "a replica has a transaction of its own", quick=("mysql-3",), rejoin="manual")
def test_17_errant_replica(cluster):
    """Not merged silently, not promoted, neither over the primary nor when that is gone; named in the status."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    errant(replica)
    sleep_ms(1500)
    result = switch_over(cluster, "--to", replica.name)
    assert result.returncode == 1, "the errant server was made the primary"
    assert cluster.primary() is primary
    wait_for("the status names it", lambda: told(cluster, replica, ["transaction", "applier stopped"]), 10)
    cluster.wait_acknowledged(wire.now_ns(), 10)
    assert rows.changes(primary.server, cluster.writes()) == []
    assert not primary.server.has_errant()
    wait_for("it has left the sync set", lambda: not in_sync(cluster, replica), 10)
    event = wire.now_ns()
    primary.power_off()
    third = next((n for n in cluster.others(primary) if n is not replica), None)
    if third:
        cluster.wait_acknowledged(event + 50_000_000, 20)
        assert cluster.wait_primary(20) is third
    else:
        no_primary_for(cluster, [replica], 5000)
        primary.power_on()
        assert cluster.wait_primary(30) is primary
        cluster.wait_acknowledged(wire.now_ns(), 20)
        assert rows.changes(primary.server, cluster.writes()) == []
    assert replica.server.has_errant(), "it was thrown away"
    assert cluster.judge(rejoined=False) == []


NO_APPLIER = {"postgresql": "replays blocks: no table of its own stands in the way"}
ONE_STANDS_BY = {"2": "has no third database", "mysql-3": "both replicas acknowledge, and both count", **NO_APPLIER}


def member_and_standby(cluster, primary):
    return sorted(cluster.others(primary), key=lambda n: not in_sync(cluster, n))


@scenario(17, "... and a third node takes its place, and over when the primary dies", without=ONE_STANDS_BY)
def test_17_broken_applier_and_a_third_node(cluster):
    """The server goes on acknowledging what it cannot apply: with nobody else sound it stays, here it must not stand in the way."""
    primary = cluster.begin()
    broken, third = member_and_standby(cluster, primary)
    broken.server.unlogged("DROP TABLE shop.writes")
    wait_for("it has left the sync set", lambda: in_sync(cluster, third) and not in_sync(cluster, broken), 30)
    event = wire.now_ns()
    primary.power_off()
    cluster.wait_acknowledged(event + 50_000_000, 20)
    assert cluster.wait_primary(20) is third
    assert cluster.judge(rejoined=False) == []


@scenario(17, "... or before it could, and has all the same what the broken one received", without=ONE_STANDS_BY)
def test_17_broken_applier_and_the_primary_dies_at_once(cluster):
    primary = cluster.begin()
    broken, third = member_and_standby(cluster, primary)
    with third.server.hold_table("shop.writes"):
        sleep_ms(300)
        broken.server.unlogged("DROP TABLE shop.writes")
        wait_for("its applier has failed", lambda: "applier" in words(cluster, broken), 10)
        cluster.end_writing()
        wait_for("the third one has received all", lambda: third.server.replica_status()["Gtid_IO_Pos"] == primary.server.variable("gtid_binlog_pos"), 10)
        assert in_sync(cluster, broken) and not in_sync(cluster, third)
        primary.power_off()
    assert cluster.wait_primary(20) is third
    assert cluster.judge(rejoined=False) == []


@scenario(17, "... and an operator mends it when the primary is gone", without={
    "mariadb-3": "another one takes its place", "mysql-3": "another replica may have it all, too", **NO_APPLIER})
def test_17_mended_by_an_operator(cluster):
    """What the broken one has received is still there, nothing is lost, and nobody need start its applier."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.server.unlogged("RENAME TABLE shop.writes TO shop.hidden")
    wait_for("it is said", lambda: "no other node is fit to take over" in words(cluster), 10)
    cluster.wait_acknowledged(wire.now_ns(), 10, count=20)
    cluster.wait_feature_level(6)
    primary.power_off()
    no_primary_for(cluster, [replica], 3000)
    replica.server.unlogged("RENAME TABLE shop.hidden TO shop.writes")
    wait_for("the operator has vouched for it", lambda: cluster.mhactl("trust", replica.name, node=replica).returncode == 0, 30, 0.5)
    assert cluster.wait_primary(30) is replica
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.judge(rejoined=False) == []


@scenario(17, "... or the primary is gone for good: an operator goes on without what it cannot apply", without={
    "mariadb-3": "another one takes its place", "mysql-3": "another replica may have it all, too", **NO_APPLIER})
def test_17_broken_applier_is_forced(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.server.unlogged("RENAME TABLE shop.writes TO shop.hidden")
    wait_for("its applier has failed", lambda: "applier" in words(cluster, replica), 20)
    cluster.end_writing()
    primary.power_off()
    no_primary_for(cluster, [replica], 3000)
    refused = force(cluster, replica, asked=replica)
    if refused.returncode == 1 and "run the command again" in refused.stderr:  # it came while the agent was trying the applier again
        refused = force(cluster, replica, asked=replica)
    assert refused.returncode == 1 and "RESET REPLICA ALL" in refused.stderr, refused
    replica.server.query("STOP REPLICA", "RESET REPLICA ALL")
    wait_for("its agent has seen it", lambda: "applier" not in words(cluster, replica), 10)
    result = force(cluster, replica, asked=replica)
    assert result.returncode == 0, result
    assert cluster.wait_primary(20) is replica


@scenario(17, "... and a client that may only read analyses its temporary tables on the replica", quick=("mariadb-2",), without={
    "mysql": "its applier does not stop at that", "postgresql": "a standby has no temporary tables"})
def test_17_statements_that_change_no_data(cluster):
    """The server logs them, under the number of the primary's next transaction."""
    primary = cluster.begin()
    replica = next(n for n in cluster.others(primary) if in_sync(cluster, n))
    primary.server.query("GRANT CREATE TEMPORARY TABLES ON shop.* TO app@'%'")
    wait_for("the right is there", lambda: "TEMPORARY" in str(replica.server.query("SHOW GRANTS FOR app@'%'")), 10)
    for _ in range(3):
        connection = replica.server.connect_app()
        with connection.cursor() as c:
            for statement in ("CREATE TEMPORARY TABLE shop.t (id INT PRIMARY KEY)", "ANALYZE TABLE shop.t", "OPTIMIZE TABLE shop.t"):
                c.execute(statement)
                c.fetchall()
        connection.close()
        sleep_ms(300)
    cluster.wait_in_sync(60)
    replica.host.kill("agent")  # its next one compares anew
    replica.host.start("agent")
    wait_for("it follows", lambda: any(n["self"] and n["role"] == "replica" for n in (cluster.status(replica) or {"nodes": []})["nodes"]), 20)
    cluster.wait_in_sync(60)
    event = wire.now_ns()
    primary.power_off()
    cluster.wait_acknowledged(event + 50_000_000, 20)
    assert cluster.wait_primary(20) in cluster.others(primary)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


TWENTY_EIGHT = "replication user's password wrong, or expired"


@scenario(28, TWENTY_EIGHT, quick=("mariadb-2", "postgresql-2"))
def test_28_wrong_password(cluster):
    refused(cluster, lambda server, node: server.set_replication_password(node, "changed"))


@scenario(28, TWENTY_EIGHT)
def test_28_password_expired(cluster):
    refused(cluster, lambda server, node: server.expire_replication_password(node))


def refused(cluster, act):
    primary = cluster.begin()
    replica = cluster.other(primary)
    for account in (replica.name, "standby"):  # by the second it would go on without being counted
        act(primary.server, account)
    kill_database(replica)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    wait_for("the status names it", lambda: told(cluster, replica, ["denied", "password", "1045", "expired", "refuse", "PASSWORD"]), 30)
    assert not in_sync(cluster, replica)
    assert not replica.server.replicating_from(primary.server)
    for account in (replica.name, "standby"):
        primary.server.set_replication_password(account)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(9, NINE, quick=("mysql-2",), disk_mb=disk_mb)
def test_09_the_disks_of_all_stall(cluster):
    """As of one array, or one hypervisor: nobody could do better, and the clients have waited for the disk alone."""
    primary = cluster.begin()
    servers = [n.host.status("database") for n in cluster.data]
    sleep_ms(ELECTION_MS)  # a replica that has only just joined has not tried its disk yet, and nothing shows when it has
    stalled = wire.now_ns()
    with concurrent.futures.ThreadPoolExecutor() as pool:  # each freeze takes a while
        list(pool.map(lambda node: node.disk.freeze(), cluster.data))
    sleep_ms(2 * PROBE_MS)
    for node in cluster.data:
        node.disk.thaw()
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert gap_ms(cluster, stalled) < 2 * PROBE_MS + 2 * ELECTION_MS
    cluster.wait_in_sync(60)
    assert cluster.primary() is primary
    assert [n.host.status("database") for n in cluster.data] == servers, "a server was ended"
    assert cluster.judge() == []
