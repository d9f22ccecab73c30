"""An operator resets a server's binary log and GTIDs by hand: the same numbers mean other transactions from then on. No acknowledged write is lost
for it, writes go on, and the status says what has happened."""

import concurrent.futures
import contextlib
import fcntl
import os
import signal
import threading
import time

import pytest

import series
from bed import rows, wire
from bed.host import BedError, wait_for
from bed.paste import Operator
from bed.server import create_schema, settle
from cures import expect_better, look
from steps import force, hand_over, in_sync, last_change

ON_BOTH = pytest.mark.parametrize("kind", ["mariadb", "mysql"])


def reset(cluster, node):
    """Writes are acknowledged again; of a replica's reset they take no notice for long."""
    began = wire.now_ns()
    node.server.query(series.reset_log(cluster.kind), timeout_s=20)
    done = wire.now_ns()
    cluster.wait_acknowledged(done, 15, count=50)
    begin, end = cluster.writes().gap_after(began)
    return (end - begin) / 1e6


def told(cluster, node, asked):
    """The words for an operator name the node and the command."""
    status = cluster.mhactl("status", node=asked).stdout
    return "reset by hand" in status and "mhactl rebuild --node %s" % node.name in status


def lacks(cluster, node):
    return rows.missing(node.server, cluster.writes())


def takes_over_whole(cluster, primary, replica):
    """Once it is in sync again the replica may become the primary, and lacks nothing."""
    cluster.wait_in_sync(60)
    for _ in range(2):  # with a backlog from its rebuild it would hand back to the restarted primary
        newest = max(rows.written(primary.server))
        wait_for("it has applied what came meanwhile", lambda: newest in rows.written(replica.server), 60)
    primary.host.kill("database")
    cluster.wait_primary(30, but=primary)
    cluster.wait_acknowledged(wire.now_ns())
    assert not lacks(cluster, replica)


@ON_BOTH
def test_reset_of_the_primary(make_cluster, kind):
    """The replica holds other transactions under the numbers that the primary gives again. An operator has it rebuilt."""
    cluster = make_cluster(kind=kind, rejoin="manual")
    primary = cluster.begin()
    replica = cluster.other(primary)
    assert reset(cluster, primary) < 3000
    wait_for("the status tells it", lambda: told(cluster, replica, primary), 15)
    assert not in_sync(cluster, replica)
    found = cluster.mhactl("check", node=primary).stdout
    assert "reset by hand" in found and "mhactl rebuild --node %s" % replica.name in found, found
    explained = cluster.mhactl("failover", "--to", replica.name, node=primary)
    assert "nothing is missing" not in explained.stdout + explained.stderr
    rebuilt = cluster.mhactl("rebuild", "--node", replica.name, node=primary, timeout_s=120)
    assert rebuilt.returncode == 0, rebuilt
    takes_over_whole(cluster, primary, replica)


@ON_BOTH
@pytest.mark.full
def test_reset_of_the_primary_with_more_files(make_cluster, kind):
    """All by itself. Here the replica's connection ends, and it would follow again once the primary has passed its numbers."""
    cluster = make_cluster(kind=kind, rejoin="auto")
    primary = cluster.begin()
    primary.server.query("FLUSH BINARY LOGS", timeout_s=60)
    cluster.wait_acknowledged(wire.now_ns(), count=50)
    assert reset(cluster, primary) < 3000
    cluster.wait_in_sync(90)
    assert not cluster.judge()


@contextlib.contextmanager
def no_new_log(server):
    """A reset stands still between the old log and the new one: a lease keeps MariaDB from opening a file that it needs. Yields whether it does."""
    path = os.path.join(server.datadir, "binlog.~rec~")
    owner = os.stat(server.datadir)
    with open(path, "w") as file:
        os.chown(path, owner.st_uid, owner.st_gid)
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK


@contextlib.contextmanager
def commits_waiting(cluster, primary):
    replica = cluster.other(primary).host
    waiting = "SHOW GLOBAL STATUS WHERE Variable_name = 'Rpl_semi_sync_master_wait_sessions' AND Value > 0"
    replica.signal("database", signal.SIGSTOP)
    wait_for("a commit waits", lambda: primary.server.query(waiting), 5)
    yield
    replica.signal("database", signal.SIGCONT)


@pytest.mark.full
def test_mariadb_is_not_killed_after_a_quick_reset(make_cluster):
    """Only the primary has the commits that the reset lets go. The guard still counts them when the server no longer does."""
    cluster = make_cluster(kind="mariadb", rejoin="auto")
    primary = cluster.begin()
    cluster.wait_acknowledged(wire.now_ns(), count=500)
    server = primary.host.status("database")  # with its pid
    with commits_waiting(cluster, primary):
        primary.server.query("RESET MASTER", timeout_s=60)
        cluster.wait_acknowledged(wire.now_ns(), 15, count=50)
    assert primary.host.status("database") == server
    cluster.wait_in_sync(90)
    assert not cluster.judge()


@pytest.mark.full
def test_mariadb_is_not_killed_in_a_slow_reset(make_cluster):
    """Large files take long to delete. The commits that the reset lets go count as unacknowledged, and without a log it would not start again."""
    cluster = make_cluster(kind="mariadb", rejoin="auto")
    primary = cluster.begin()
    cluster.wait_acknowledged(wire.now_ns(), count=500)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with no_new_log(primary.server) as stands_still:
            with commits_waiting(cluster, primary):
                resetting = pool.submit(primary.server.query, "RESET MASTER", timeout_s=60)
                wait_for("the old log is gone", stands_still, 10)
            time.sleep(20)  # longer than a hang may last
        resetting.result()
    cluster.wait_acknowledged(wire.now_ns(), 15, count=50)
    cluster.wait_in_sync(90)
    assert not cluster.judge()


@ON_BOTH
@pytest.mark.full
def test_reset_of_a_replica(make_cluster, kind):
    """MariaDB's keeps its position elsewhere: it goes on. MySQL's no longer knows what it holds."""
    cluster = make_cluster(kind=kind, rejoin="manual")
    primary = cluster.begin()
    replica = cluster.other(primary)
    assert reset(cluster, replica) < 3000
    if kind == "mysql":
        wait_for("the status tells it", lambda: told(cluster, replica, primary), 15)
        assert not in_sync(cluster, replica)
        assert "takes over, nothing is lost" not in cluster.mhactl("status", node=primary).stdout
        assert cluster.mhactl("rebuild", "--node", replica.name, node=primary, timeout_s=120).returncode == 0
    takes_over_whole(cluster, primary, replica)


@ON_BOTH
@pytest.mark.full
def test_reset_of_a_replica_and_the_primary_is_gone(make_cluster, kind):
    """It holds all that it acknowledged, though MySQL's no longer knows it by number, and takes over; where the primary went on without it for a
    moment an operator must say so. The old primary is made anew when it comes back."""
    cluster = make_cluster(kind=kind, rejoin="manual")
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.server.query(series.reset_log(kind), timeout_s=20)
    primary.power_off()
    try:
        cluster.wait_primary(5, but=primary)
    except BedError:
        assert force(cluster, replica, replica).returncode == 0
    cluster.wait_primary(10, but=primary)
    cluster.wait_acknowledged(wire.now_ns())
    assert "forced" in last_change(cluster)["kind"] or not lacks(cluster, replica)
    primary.power_on()
    if kind == "mysql":
        wait_for("the status tells it", lambda: told(cluster, primary, replica), 30)
        assert cluster.mhactl("rebuild", "--node", primary.name, node=replica, timeout_s=120).returncode == 0
    cluster.wait_in_sync(60)


@pytest.mark.full
def test_a_domain_is_deleted_on_the_primary_alone(make_cluster):
    """The replica goes on, until it is next compared: https://github.com/MariaDB/server/pull/460"""
    cluster = make_cluster(kind="mariadb", rejoin="manual", profile="wan")
    primary = cluster.begin(pace_ms=20)
    replica = cluster.other(primary)
    before = look(cluster, primary)
    [worker] = primary.host.processes("mha4rdb-dbworker")
    os.kill(worker, signal.SIGSTOP)  # the replica has a new domain before the primary has reported it
    threading.Timer(3, os.kill, (worker, signal.SIGCONT)).start()
    primary.server.query("SET gtid_domain_id = 7", "CREATE TABLE shop.t (k INT PRIMARY KEY)")
    wait_for("the table has arrived", lambda: replica.server.has_table("t"))
    assert "numbers-reset" not in [name for name, _node, _subject in look(cluster, replica)]
    primary.server.purge_logs()
    assert look(cluster, primary).keys() == before.keys()
    primary.server.query("FLUSH BINARY LOGS DELETE_DOMAIN_ID = (7)")
    key = ("numbers-reset", replica.name, "GTIDs")
    finding = wait_for("it is named", lambda: look(cluster, primary).get(key), 20, 0.5)
    assert "domain 7" in finding["problem"]
    Operator(cluster, primary).carry_out(finding)
    expect_better(cluster, primary, before, [key])
    hand_over(cluster, replica, primary)
    assert replica.server.has_table("t")


def pair_by_hand(make_cluster):
    """The second replicates from the first, and no agent runs yet."""
    cluster = make_cluster(kind="mariadb", rejoin="auto")
    first, second = cluster.data
    for node in cluster.data:
        node.server.install_separately()
        node.server.start_open()
    create_schema(first.server)
    second.server.follow_by_hand(first.server, acknowledges=False)
    return cluster, first, second


def count_old(node):
    return node.server.query("SELECT COUNT(*) AS n FROM shop.writes WHERE note = 'old'")[0]["n"]


@pytest.mark.parametrize("written, stop", [(100, "STOP SLAVE"), pytest.param(5, "RESET SLAVE ALL", marks=pytest.mark.full)])
def test_a_replica_was_reset_and_promoted_by_hand_before_the_first_start(make_cluster, written, stop):
    """It keeps its gtid_slave_pos. It would serve its old primary from its own transaction with the next number, or else from its end."""
    cluster, old, new = pair_by_hand(make_cluster)
    old.server.query(*("INSERT INTO shop.writes VALUES (%d, 0, 'old')" % -k for k in range(1, 21)))
    settle(new.server, old.server)
    old.server.close_by_hand()
    new.server.query("STOP SLAVE", stop, "RESET MASTER", *("INSERT INTO shop.writes VALUES (%d, 0, 'old')" % -k for k in range(21, 21 + written)))
    assert cluster.begin(sync_timeout_s=120) is new
    assert count_old(old) == 20 + written
    for to in (old, new):
        hand_over(cluster, to, new)
    takes_over_whole(cluster, new, old)
    assert not cluster.judge()


@pytest.mark.full
@pytest.mark.parametrize("lacking", ["primary", "replica"])
def test_a_pair_has_had_an_earlier_primary(make_cluster, lacking):
    """Its GTID is not in the binary log of a replica that was loaded from a dump, or of one that was promoted without log_slave_updates."""
    cluster, first, second = pair_by_hand(make_cluster)
    first.server.query("SET server_id = 77", "INSERT INTO shop.writes VALUES (-1, 0, 'old')")
    first.server.query("INSERT INTO shop.writes VALUES (-2, 0, 'old')")
    settle(second.server, first.server)
    earlier, last = sorted(first.server.variable("gtid_binlog_state").split(","), key=lambda gtid: int(gtid.split("-")[2]))
    second.server.query("STOP SLAVE")
    if lacking == "replica":
        second.server.query("RESET MASTER", "SET GLOBAL gtid_slave_pos = '%s'" % last)
    else:
        first.server.query("RESET MASTER", "SET GLOBAL gtid_slave_pos = '%s'" % earlier, "SET GLOBAL gtid_binlog_state = '0-77-1,%s'" % last)
    second.server.query("SET GLOBAL read_only = 1", "START SLAVE")
    assert cluster.begin(pace_ms=20, sync_timeout_s=60) is first
    for to in (second, first, second):
        hand_over(cluster, to, first)
        cluster.wait_acknowledged(wire.now_ns())
        [worker] = cluster.other(to).host.processes("mha4rdb-dbworker")
        os.kill(worker, signal.SIGKILL)
        wait_for("another worker runs", lambda: set(cluster.other(to).host.processes("mha4rdb-dbworker")) - {worker}, 20)
        cluster.wait_in_sync(60)
    assert ["preparing" in node.host.log("agent") for node in cluster.data] == [False, lacking == "replica"]
    hand_over(cluster, first, first)
    done = cluster.mhactl("rebuild", "--node", second.name, "--watch", node=first, timeout_s=120)
    assert done.returncode == 0, done.stdout + done.stderr
    takes_over_whole(cluster, first, second)
    assert count_old(second) == 2 and not cluster.judge()


@pytest.mark.full
@pytest.mark.parametrize("alone", [False, True])
def test_reset_of_a_primary_that_has_been_a_replica(make_cluster, alone):
    """Its gtid_slave_pos is beyond its new numbers, and is no position for a copy."""
    cluster = make_cluster(kind="mariadb", rejoin="auto")
    replica = cluster.begin(pace_ms=20)
    primary = cluster.other(replica)
    replica.server.query("SET gtid_seq_no = 100000", "CREATE TABLE shop.t (k INT)")
    hand_over(cluster, primary, replica)
    cluster.wait_in_sync()
    if alone:  # nothing makes the agent give an order after the reset
        replica.power_off()
        wait_for("it has left the sync set", lambda: not in_sync(cluster, replica), 20)
        cluster.wait_acknowledged(wire.now_ns(), 15, count=50)
    reset(cluster, primary)
    if alone:
        replica.power_on()
    wait_for("it is copied", lambda: "preparing" in replica.host.log("agent"), 60)
    cluster.stop_writer()
    cluster.wait_in_sync(60)
    cluster.start_writer()
    takes_over_whole(cluster, primary, replica)
