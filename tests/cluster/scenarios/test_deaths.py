"""Databases, hosts and members that die, one after the other or together, and what comes back."""

import contextlib
import subprocess
import threading
import time

import pytest

from bed import rows, wire
from bed.host import wait_for
from bed.server import ERRORS
from scenario import NEEDS_THIRD, scenario
from steps import (ELECTION_MS, caught_up, disk_mb, fail_over, gap_ms, in_sync, kill_database, last_change, no_primary_for, recorded, rejoin, words,
                   writes_held)


@scenario(1, "primary's database killed (-9)", quick=("mysql-2", "postgresql-2"))
def test_01_database_killed(cluster):
    cluster.begin()
    for which in ("first", "second"):
        old, _new, gap = fail_over(cluster, kill_database)
        assert "its database is down" in last_change(cluster)["reason"], "a timeout was in the path, the %s time" % which
        assert gap < 3 * ELECTION_MS
        rejoin(cluster, old)
        caught_up(cluster, old)  # the bound is for a replica without a backlog; scenario 12 has one
    assert cluster.judge() == []


@scenario(2, "primary's host loses power", quick=("mariadb-3", "postgresql-2"))
def test_02_power_loss(cluster):
    cluster.begin()
    old, new, gap = fail_over(cluster, lambda old: old.power_off())
    assert old.host.pid == 0
    assert gap < 3 * ELECTION_MS
    old.power_on()
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.judge() == []


@scenario(3, "... and the arbiter (or a second data node) is down too", quick=("mariadb-2",))
def test_03_no_quorum(cluster):
    """No quorum, no promotion: the survivor says for whom it waits."""
    primary = cluster.begin()
    survivor = cluster.other(primary)
    second = cluster.arbiter or next(n for n in cluster.others(primary) if n is not survivor)
    second.power_off()
    primary.power_off()
    no_primary_for(cluster, [survivor], 4 * ELECTION_MS)
    status = cluster.status(survivor)
    assert not status["quorum"], status
    assert second.name in words(cluster, asked=survivor), status
    second.power_on()
    back = cluster.wait_primary(30)
    assert back is not primary
    cluster.wait_acknowledged(wire.now_ns(), 20)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(12, "replicas' appliers stopped with a backlog, then the primary dies", quick=("mysql-2",))
def test_12_backlog(cluster):
    """What was received and acknowledged but not applied is not lost."""
    primary = cluster.begin()
    replicas = cluster.others(primary)
    with contextlib.ExitStack() as locks:
        for replica in replicas:
            replica.server.stop_applier()
            locks.enter_context(replica.server.hold_applier(primary.server))  # its agent may start it again
        stopped = wire.now_ns()
        cluster.wait_acknowledged(stopped)
        acknowledged = {a.key for a in cluster.writes().acks if a.sent > stopped}
        behind = [r for r in replicas if acknowledged - rows.written(r.server).keys()]
        event = wire.now_ns()
        primary.power_off()
    assert behind, "there was no backlog"
    cluster.wait_acknowledged(event + 1, 40)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("12b", "replicas have much to apply when the primary's database dies: it serves again", without={
    "postgresql": "replays blocks, not statements; P6 has standbys that are behind"})
def test_old_primary_goes_before(cluster):
    """A statement that takes the replicas half a minute, as the change of a large table does."""
    primary = cluster.begin()
    primary.server.query("CREATE TABLE shop.slow (n INT)")
    for replica in cluster.others(primary) if cluster.kind == "mariadb" else ():  # it logs rows there else, and the logs would differ
        replica.server.query("SET GLOBAL binlog_format = 'STATEMENT'", "STOP SLAVE SQL_THREAD", "START SLAVE SQL_THREAD")
    primary.server.query("SET SESSION binlog_format = 'STATEMENT'",
                         "INSERT INTO shop.slow SELECT IF(@@GLOBAL.server_id = %d, 0, SLEEP(30))" % primary.server.server_id)
    event = wire.now_ns()
    primary.host.kill("database")
    cluster.wait_acknowledged(event + 1_000_000_000, 25, count=20)
    assert cluster.primary() is primary
    recorded(cluster, "restart", primary, primary, ["the same node leads under a new term"])
    for replica in cluster.others(primary):
        assert replica.server.query("SELECT COUNT(*) AS n FROM shop.slow")[0]["n"] == 0, "it had nothing to apply"
    cluster.wait_in_sync(90)
    assert cluster.judge() == []


def writes_go_on(cluster, replica, act, limit_ms):
    event = wire.now_ns()
    act(replica)
    cluster.wait_acknowledged(event + 50_000_000, 20, count=20)
    wait_for("the sync set shows it", lambda: not in_sync(cluster, replica), 20)
    assert gap_ms(cluster, event) < limit_ms
    return event


@scenario(13, "an acknowledging replica dies", quick=("mysql-2", "postgresql-2"))
def test_13_replica_dies(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    assert in_sync(cluster, replica)
    writes_go_on(cluster, replica, lambda r: r.power_off(), 3 * ELECTION_MS)
    assert cluster.primary() is primary
    replica.power_on()
    rejoin(cluster, replica)
    assert cluster.judge() == []


@scenario(13, "a replica returns before the primary has seen its connection end", quick=("mariadb-2",))
def test_13_replica_returns_beside_its_old_connection(cluster):
    """The primary learns of that end at its next retransmission, which can be two minutes away. Until then MariaDB lets nobody log in,
    and sends the replica nothing."""
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    primary.server.query("CREATE TABLE shop.filler (k INT PRIMARY KEY, v TEXT)")
    for backlog in (0, 200):  # rows; with them the old sender is stuck in a write
        to_primary = "%s:%d" % (primary.host.address, cluster.port)
        listed = subprocess.check_output(replica.host.enter("ss", "-Htn", "state", "established", "dst", to_primary), text=True)
        assert listed
        replica.power_off()
        for line in listed.splitlines():
            cluster.switch.block_port(int(line.split()[2].rpartition(":")[2]), [primary], [replica])
        wait_for("the sync set shows it", lambda: not in_sync(cluster, replica), 20)
        primary.server.query("SELECT 1", *("INSERT INTO shop.filler VALUES (%d, REPEAT('x', 50000))" % k for k in range(backlog)))
        replica.power_on()

        def logs_in():
            primary.server.connect_app(timeout_s=2).close()
            return replica.server.answers() and replica.server.replicating_from(primary.server)

        wait_for("it has connected", logs_in, 60)
        for _ in range(30):  # it counts as connected before it asks for the log
            logs_in()
            time.sleep(0.1)
        cluster.wait_in_sync(15)
    assert cluster.primary() is primary and cluster.judge() == []


@scenario(13, "an acknowledging replica dies while somebody changes accounts")
def test_13_replica_dies_under_a_grant(cluster):
    """Who changes accounts keeps them locked while he waits, so that nobody else can be let in to acknowledge. MySQL keeps even the agent
    out, until the server is restarted, where no other replica acknowledges."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    assert in_sync(cluster, replica)
    pid, restarted = primary.server.pid(), cluster.kind == "mysql" and len(cluster.data) == 2

    def create_user():
        with contextlib.suppress(*ERRORS if restarted else ()), contextlib.closing(session):
            session.cursor().execute(primary.server.NEW_USER)

    session = primary.server.connect(timeout_s=60)
    change = threading.Thread(target=create_user)

    def die(replica):
        replica.power_off()
        change.start()

    def seen_waiting():
        return [n["database"]["waiting_commits"] for n in cluster.status(primary)["nodes"] if n["name"] == primary.name]

    def die_while_idle(replica):
        """The change is the first commit that waits, so the agent is locked out before it has seen any."""
        with writes_held(primary):
            wait_for("the agent sees no commit wait", lambda: seen_waiting() == [0], 5)
            die(replica)
            wait_for("the server counts as hung", lambda: "the database is hung" in primary.host.log("agent"), 10)

    writes_go_on(cluster, replica, die_while_idle if restarted else die, (20 if restarted else 3) * ELECTION_MS)
    change.join()
    assert restarted or primary.server.has_user("somebody")
    assert cluster.primary() is primary and (primary.server.pid() != pid) == restarted
    replica.power_on()
    rejoin(cluster, replica)
    assert cluster.judge() == []


@scenario(13, "an acknowledging replica dies")
def test_13_replicas_database_dies(cluster):
    """It comes back by itself."""
    replica = cluster.other(cluster.begin())
    event = wire.now_ns()
    kill_database(replica)
    cluster.wait_acknowledged(event + 50_000_000, 20, count=20)
    rejoin(cluster, replica)
    assert gap_ms(cluster, event) < 2 * ELECTION_MS
    assert cluster.judge() == []


@scenario(14, "... then the primary dies too, and the replica returns", quick=("mariadb-2",), without={"3": "the third one has them, too"})
def test_14_the_one_that_lacks_writes_returns(cluster):
    """The writes that only the primary has must keep the returned replica from being promoted."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    primary.power_off()
    cut = wire.now_ns()
    replica.power_on()
    wait_for("the replica's server answers", replica.server.answers)
    wait_for("it has heard of the others", lambda: (cluster.status(replica) or {}).get("quorum"), 20)
    no_primary_for(cluster, [replica], 6000)
    assert cluster.writes().first_ack_after(cut) is None
    said = words(cluster, asked=replica)
    assert primary.name in said and "--accept-data-loss" in said, said
    primary.power_on()
    assert cluster.wait_primary(30) is primary
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(14, "... then the primary dies too, and the replica returns", without=NEEDS_THIRD)
def test_14_the_third_one_takes_over(cluster):
    """Its vote is what the third one lacked; its data are not what is promoted."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    third = next(n for n in cluster.others(primary) if n is not replica)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    wait_for("the third one acknowledges", lambda: in_sync(cluster, third) and not in_sync(cluster, replica), 20)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    primary.power_off()
    no_primary_for(cluster, [third], 2 * ELECTION_MS)
    replica.power_on()
    assert cluster.wait_primary(30) is third
    cluster.wait_acknowledged(wire.now_ns(), 20)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("14b", "one replica lags when the primary dies: the other one is promoted", without=NEEDS_THIRD)
def test_14_the_best_is_promoted(cluster):
    """Both vote, and either may be elected: who has more is promoted."""
    primary = cluster.begin()
    lagging = cluster.other(primary)
    best = next(n for n in cluster.others(primary) if n is not lagging)
    cluster.switch.block_port(cluster.port, [lagging])
    cluster.wait_acknowledged(wire.now_ns() + 50_000_000, 20, count=100)
    # What the primary sends still arrives, until its TCP window is used up.
    wait_for("it lags", lambda: len(cluster.writes().keys - rows.written(lagging.server).keys()) >= 50, 20)
    primary.power_off()
    assert cluster.wait_primary(30) is best
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.switch.unblock()
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(22, "the new primary dies within moments of its promotion", quick=("mariadb-2",))
def test_22_new_primary_dies(cluster):
    """No cool-down stands in the way of the next change."""
    cluster.begin()
    _old, new, _gap = fail_over(cluster, kill_database)
    if len(cluster.data) > 2:  # else the old one has had no time to come back
        cluster.wait_in_sync(20, least=2)
    event = wire.now_ns()
    kill_database(new)
    cluster.wait_acknowledged(event, 20)
    assert len(cluster.data) == 2 or cluster.wait_primary(10) is not new, "nobody took over"
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario(31, "both data hosts lose power together; the replica comes back first", quick=("mariadb-2",), disk_mb=disk_mb)
def test_31_replica_returns_first(cluster):
    """What was received must be durable over the power cut for a promotion; else it waits and says for whom."""
    primary = cluster.begin()
    replicas = cluster.others(primary)
    event = wire.now_ns()
    for node in cluster.data:
        node.power_off()
    for node in cluster.data:
        node.disk.forget_unwritten()
        assert node.disk.broken()
        node.disk.repair()
    for replica in replicas:
        replica.power_on()
    for replica in replicas:
        wait_for("the replica's server answers", replica.server.answers)
    wait_for("it has a quorum", lambda: (cluster.status(replicas[0]) or {}).get("quorum"), 20)
    if primary.server.KEEPS_RECEIVED:
        assert cluster.wait_primary(30) in replicas
        cluster.wait_acknowledged(event, 20)
    else:
        no_primary_for(cluster, replicas, 5000)
        said = words(cluster, asked=replicas[0])
        assert "%s is needed" % primary.name in said or "bring %s back" % primary.name in said, said
    primary.power_on()
    cluster.wait_primary(30)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(35, "the only eligible database crashes and can restart", quick=("mysql-2", "postgresql-2"))
def test_35_restarted_in_place(cluster):
    """Opened again under a new epoch where it was; no other node is promoted."""
    primary = cluster.begin()
    others = cluster.others(primary)
    for replica in others:
        replica.server.forbid_start()
        kill_database(replica)
    wait_for("it is alone in the sync set", lambda: not any(in_sync(cluster, n) for n in others), 20)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    epoch = cluster.known_status()["primary"]["epoch"]
    event = wire.now_ns()
    kill_database(primary)
    cluster.wait_acknowledged(event, 30)
    assert cluster.wait_primary(20) is primary
    assert cluster.known_status()["primary"]["epoch"] > epoch
    recorded(cluster, "restart", primary, primary, ["the same node leads under a new term"])
    assert "no other node may be promoted: restarting it in place" in primary.host.log("agent")
    assert rows.changes(primary.server, cluster.writes()) == []
    for replica in others:
        replica.server.allow_start()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
