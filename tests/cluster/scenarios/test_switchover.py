"""Planned changes, pauses, and the one change that may lose data: what an operator asks for, and what he is told."""

from bed import rows, wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from scenario import TWO_NODES, scenario
from steps import ELECTION_MS, gap_ms, in_sync, kill_database, no_primary_for, recorded, switch_over, told, words


@scenario("S1", "switchover under load, again and again", quick=("mysql-2", "postgresql-2"))
def test_under_load(cluster):
    cluster.begin()
    for _ in range(3):
        old = cluster.primary()
        new = cluster.other(old)
        event = wire.now_ns()
        result = switch_over(cluster, "--to", new.name)
        assert result.returncode == 0, result.stdout + result.stderr
        assert cluster.wait_primary(10, but=old) is new
        cluster.wait_acknowledged(wire.now_ns())
        assert gap_ms(cluster, event) < 5 * ELECTION_MS
        assert recorded(cluster, "switchover", old, new, ["an operator asked for it"])["reason"].endswith("asked for it")
        cluster.wait_in_sync(60)
        sleep_ms(200)
    cluster.end_writing()
    assert len(rows.changes(cluster.primary().server, cluster.writes())) == 3
    assert cluster.judge() == []


@scenario("S2", "switchover to where it cannot go is refused, and says why")
def test_to_nowhere_is_refused(cluster):
    primary = cluster.begin()
    for target in ["nobody", primary.name] + ([cluster.arbiter.name] if cluster.arbiter else []):
        result = switch_over(cluster, "--to", target)
        assert result.returncode in (0, 1) and (result.returncode == 1 or target == primary.name), (target, result)
        assert result.returncode == 0 or target in result.stderr, result
    replica = cluster.other(primary)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns() + 50_000_000, 20)
    result = cluster.mhactl("switchover", "--to", replica.name, node=primary)
    assert result.returncode == 1 and replica.name in result.stderr, result
    if len(cluster.data) == 2:
        result = cluster.mhactl("switchover", node=primary)
        assert result.returncode == 1 and result.stderr, result
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.primary() is primary
    assert rows.changes(primary.server, cluster.writes()) == []
    replica.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


S3 = "switchover to one that lags is given up in time, and names the lag"


@scenario("S3", S3)
def test_to_one_that_lags(cluster):
    """A reader's lock holds its applier for longer than the operator would wait: writes are not stopped for that. Once the lock is gone the
    same command succeeds."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    command = ("switchover", "--to", replica.name, "--timeout", "1500")
    with replica.server.hold_applier(primary.server):
        if cluster.kind == "postgresql":  # its look tells of no backlog below 16 MB
            wait_for("the status tells the lag", lambda: any(((n["database"] or {}).get("lag_ms") or 0) > 3000
                                                             for n in cluster.known_status()["nodes"]), 20)
        else:
            wait_for("the look before it tells the lag", lambda: "behind" in cluster.mhactl(*command[:3], "--check", node=primary).stdout, 20)
        position, event = replica.server.position(), wire.now_ns()
        result = cluster.mhactl(*command, node=cluster.data[0])
        took_ms = (wire.now_ns() - event) / 1e6
        assert result.returncode == 1, "it took over without what its applier had not applied"
        assert "applies too slowly" in result.stderr and replica.name in result.stderr, result
        assert took_ms < 1500 + 2 * ELECTION_MS
        cluster.wait_acknowledged(wire.now_ns(), 10, count=20)
        assert replica.server.position() == position, "the lag was gone in between"
        assert cluster.primary() is primary
        closed = [why for time, why in cluster.sights().refusals[primary.name] if time >= event and why not in ("no answer", "no connection")]
        assert closed == [], "writes were stopped for a switchover that could not be"
    assert rows.changes(primary.server, cluster.writes()) == []
    wait_for("it has caught up", lambda: cluster.mhactl(*command, node=cluster.data[0]).returncode == 0, 30)
    assert cluster.wait_primary(10) is replica
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("S4", "pause for a restart of the primary's programs", quick=("mariadb-2",))
def test_pause(cluster):
    """All programs of the primary's host are stopped and started in a pause: the database goes on."""
    cluster.begin()
    primary, event = cluster.primary(), wire.now_ns()
    result = cluster.mhactl("pause", "--length", "15000", node=primary)
    assert result.returncode == 0, result.stdout + result.stderr
    primary.host.stop("agent")
    sleep_ms(500)
    primary.host.start("agent")
    cluster.wait_acknowledged(wire.now_ns(), 20)
    wait_for("the pause can be ended", lambda: cluster.mhactl("resume", node=primary).returncode == 0, 20)
    cluster.wait_in_sync(60)
    assert cluster.primary() is primary, "the pause did not keep the primary"
    assert gap_ms(cluster, event) < 5 * ELECTION_MS
    assert cluster.judge() == []


@scenario("S5", "the primary's agent is stopped in order", quick=("mysql-3",))
def test_stop_in_order(cluster):
    """As its host goes down for maintenance: it hands over before it ends, and nobody waits for an election timeout."""
    old = cluster.begin()
    other, event = cluster.other(old), wire.now_ns()
    old.host.stop("agent")  # until it has ended
    leader = cluster.status(other)["leader"]
    assert leader and leader != old.name, "it ended before anybody had taken over"
    assert cluster.wait_primary(10, but=old).name == leader
    cluster.wait_acknowledged(wire.now_ns())
    assert gap_ms(cluster, event) < 5 * ELECTION_MS
    old.host.start("agent")
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("S6", "a replica's host goes down in order", profile="wan")
def test_replica_goes_down_in_order(cluster):
    """Its agent said so before it ended: no commit waits until it is found gone, which takes 5 s here."""
    primary = cluster.begin()
    replica = next(n for n in cluster.others(primary) if n.name in cluster.known_status()["sync"]["members"])
    event = wire.now_ns()
    replica.host.stop("agent")
    replica.host.stop("database")
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    wait_for("it has left the sync set", lambda: not in_sync(cluster, replica), 20)
    assert cluster.primary() is primary and gap_ms(cluster, event) < 3000
    replica.host.start("agent")
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("F1", "forced failover: what is lost is said first, and accepted by name", quick=("mariadb-2",), without=TWO_NODES,
          rejoin="manual")
def test_operator_accepts_the_loss(cluster):
    """The primary was alone and its host is off: the other one may be promoted only by an operator who says what he accepts."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns() + 1_500_000_000, 20, count=20)
    primary.power_off()
    replica.power_on()
    wait_for("the replica's server answers", replica.server.answers)
    wait_for("it has a quorum", lambda: (cluster.status(replica) or {}).get("quorum"), 20)
    wait_for("its agent sees its server", lambda: any(
        (n["database"] or {}).get("state") == "up" for n in (cluster.status(replica) or {}).get("nodes", []) if n["self"]), 20)

    def force(*more):
        return cluster.mhactl("failover", "--to", replica.name, *more, node=replica)

    result = force()
    assert result.returncode != 0 and "--accept-data-loss" in result.stdout + result.stderr
    no_primary_for(cluster, [replica], 500)
    result = force("--accept-data-loss", "--yes")
    assert result.returncode != 0 and "--old-primary-is-off" in result.stdout + result.stderr
    no_primary_for(cluster, [replica], 500)
    event = wire.now_ns()
    result = force("--accept-data-loss", "--old-primary-is-off", "--yes")
    assert result.returncode == 0, result.stdout + result.stderr
    cluster.wait_acknowledged(event, 20, count=20)
    assert cluster.primary() is replica
    recorded(cluster, "forced failover", primary, replica, ["an operator forced it and accepted the loss of data"])
    assert "forced by an operator, who accepts the loss of data" in replica.host.log("agent")

    # What the old primary has alone is neither merged nor thrown away: it is set aside, and named.
    primary.power_on()
    wait_for("the diverged node is named: " + words(cluster, primary),
             lambda: told(cluster, primary, ["rebuilt", "rebuild"]), 30)
    assert not cluster.has_vip(primary)
    assert primary.server.closed()
    assert cluster.primary() is replica
    gone = cluster.writes().keys - rows.written(primary.server).keys() - rows.written(replica.server).keys()
    assert not gone, "acknowledged, and on neither server: %s" % sorted(gone)


@scenario("F2", "forced failover: the primary's database is broken, its agent lives", without=TWO_NODES, rejoin="manual")
def test_operator_gives_a_broken_database_up(cluster):
    """The old primary's agent leads and tries to start its server: it hands over to whom the operator names."""
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns() + 1_500_000_000, 20, count=20)
    primary.server.forbid_start()
    kill_database(primary)
    replica.power_on()
    wait_for("its agent sees its server", lambda: any(
        (n["database"] or {}).get("state") == "up" for n in (cluster.status(replica) or {}).get("nodes", []) if n["self"]), 20)
    no_primary_for(cluster, [replica], 5 * ELECTION_MS)
    event = wire.now_ns()
    result = cluster.mhactl("failover", "--to", replica.name, "--accept-data-loss", "--yes", node=primary)
    assert result.returncode == 0, result.stdout + result.stderr
    cluster.wait_acknowledged(event, 20, count=20)
    assert cluster.primary() is replica
    recorded(cluster, "forced failover", primary, replica, ["an operator forced it and accepted the loss of data"])
    primary.server.allow_start()
