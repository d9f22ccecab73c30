"""What an operator and the outside do: switchovers that something stands in the way of, cold starts, clocks, upgrades, strangers."""

import contextlib
import itertools
import threading
import time

import pytest

from bed import rows, wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from bed.server import ERRORS
from scenario import scenario
from steps import ELECTION_MS, Stalls, fail_over, gap_ms, kill_database, no_primary_for, switch_over

EIGHTEEN = "switchover while a long statement runs, or a backup holds its lock"


def given_up_in_time(cluster):
    """Refused beforehand or given up within its timeout, and what a look at all servers takes here. What the look alone tells, and the reason."""
    begun, stalls = time.monotonic(), Stalls()
    looked = cluster.mhactl("switchover", "--check", node=cluster.data[0])
    asked = time.monotonic()
    result = cluster.mhactl("switchover", "--timeout", "1500", node=cluster.data[0])
    took_ms, look_ms = (time.monotonic() - asked) * 1000, (asked - begun) * 1000
    assert result.returncode == 1 and result.stderr, result
    assert took_ms < 1500 + 2 * ELECTION_MS + look_ms + stalls.end_ms()
    return looked, result.stderr + result.stdout  # what stands in the way is listed on the latter


@scenario(18, EIGHTEEN, quick=("mariadb-2",), without={"postgresql": "ends the statement instead"})
def test_18_long_statement(cluster):
    primary = cluster.begin()

    def long_statement():
        with contextlib.suppress(*ERRORS), contextlib.closing(primary.server.connect_app(30)) as connection:
            connection.cursor().execute("INSERT INTO shop.writes SELECT -5, 0, " + primary.server.SLEEP % 6)

    thread = threading.Thread(target=long_statement)
    thread.start()
    wait_for("it runs", lambda: primary.server.running("SELECT -5"))
    begun, stalls = wire.now_ns(), Stalls()
    given_up_in_time(cluster)
    cluster.wait_acknowledged(wire.now_ns(), 10)
    assert gap_ms(cluster, begun) < 1500 + 2 * ELECTION_MS + stalls.end_ms(), "its timeout was not kept"
    assert cluster.wait_primary(10) is primary
    thread.join()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(18, EIGHTEEN, without={"postgresql": "waits for no statement when it stops writes: see P18"})
def test_18_target_held_up_when_writes_have_stopped(cluster):
    """The way back from the last step before the leadership moves: the old primary takes writes again, and nothing is lost."""
    primary = cluster.begin()
    target = cluster.other(primary)
    results = []

    def long_statement():
        with contextlib.closing(primary.server.connect_app(30)) as connection:
            connection.cursor().execute("INSERT INTO shop.writes SELECT -5, @@server_id, GET_LOCK('held', 25)")

    threads = [threading.Thread(target=long_statement),
               threading.Thread(target=lambda: results.append(switch_over(cluster, "--to", target.name, "--timeout", "4000")))]
    holder = primary.server.connect(timeout_s=30)  # the statement must not end before the target's table is held
    holder.cursor().execute("DO GET_LOCK('held', 0)")
    threads[0].start()
    wait_for("it runs", lambda: any("GET_LOCK" in (s["INFO"] or "") and s["USER"] == "app" for s in primary.server.sessions()))
    threads[1].start()
    wait_for("writes are being stopped", lambda: any("read_only = 1" in (s["INFO"] or "") for s in primary.server.sessions()))
    with target.server.hold_table("shop.writes"):
        holder.close()
        for thread in threads:
            thread.join()
        assert results[0].returncode == 1 and "did not apply everything in time" in results[0].stderr, results[0]
        cluster.wait_acknowledged(wire.now_ns(), 10)
        assert cluster.wait_primary(10) is primary
    cluster.wait_in_sync(60)
    assert target.server.query("SELECT * FROM shop.writes WHERE k = -5")
    assert cluster.judge() == []


@scenario(18, EIGHTEEN, quick=("mysql-2",), without={"postgresql": "a backup takes no lock that holds writes up"})
def test_18_backup_lock(cluster):
    """A backup's global read lock: writes stand still as the operator wanted it, no switchover happens, and afterwards all goes on."""
    primary = cluster.begin()
    with contextlib.closing(primary.server.connect(timeout_s=30)) as backup:
        backup.cursor().execute("FLUSH TABLES WITH READ LOCK")
        held = wire.now_ns()
        looked, said = given_up_in_time(cluster)
        assert looked.returncode == 1 and f"connection {backup.thread_id()} of " in looked.stdout + looked.stderr, looked
        assert cluster.writes().first_ack_after(held) is None, "the lock did not hold"
        assert any(w in said.lower() for w in ("lock", "backup", "hold", "wait")), said
        backup.cursor().execute("UNLOCK TABLES")
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.wait_primary(10) is primary
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


NINETEEN = "switchover while a superuser writes"


def switch_over_with_superuser(cluster, returns):
    old = cluster.begin()
    stop = threading.Event()
    acknowledged = []

    def superuser():
        numbers = itertools.count(1)
        while not stop.is_set():
            with contextlib.suppress(*ERRORS), contextlib.closing(old.server.connect()) as connection:
                while not stop.is_set():
                    number = next(numbers)
                    connection.cursor().execute("INSERT INTO shop.writes VALUES (%d, 0, 's')" % -number)
                    acknowledged.append((wire.now_ns(), -number))
            if not returns:
                break

    thread = threading.Thread(target=superuser)
    thread.start()
    try:
        wait_for("it writes", lambda: len(acknowledged) > 20)
        begun = wire.now_ns()
        result = switch_over(cluster)
        sleep_ms(1000)
    finally:
        stop.set()
        thread.join()
    cluster.wait_acknowledged(wire.now_ns(), 20)
    alone = returns and cluster.kind == "mariadb"  # super_read_only binds everybody
    if not returns:
        assert result.returncode == 0, result
    if not alone:
        cluster.wait_in_sync(60)
    cluster.end_writing()
    primary = cluster.wait_settled(rejoined=not alone)[0]
    bound = {number for time, number in acknowledged if time < begun or not alone}
    assert bound
    assert not bound - rows.written(primary.server).keys(), "acknowledged writes of a superuser are missing"
    assert cluster.judge(rejoined=not alone) == []


@scenario(19, NINETEEN, quick=("mariadb-2", "postgresql-2"))
def test_19_superuser(cluster):
    """read_only does not bind it. Its session is ended and leaves nothing behind that the new primary lacks."""
    switch_over_with_superuser(cluster, returns=False)


@scenario(19, NINETEEN)
def test_19_superuser_comes_back(cluster):
    """At once, and writes on the closed server: MySQL forbids it; MariaDB cannot, and that server may be set aside for it. What it was told
    before the switchover began is kept, and so is all of everybody else's."""
    switch_over_with_superuser(cluster, returns=True)


TWENTY = "all hosts cold-booted together, in any order, any one missing"


def cold_start(cluster, absent, order):
    primary = cluster.begin()
    replica = cluster.other(primary)
    third = cluster.arbiter or next(n for n in cluster.data if n not in (primary, replica))
    absent = {"nobody": None, "third": third, "replica": replica, "primary": primary}[absent]
    for node in (replica, third, primary):
        node.power_off()
    event = wire.now_ns()
    sleep_ms(300)
    for node in [(third, replica, primary), (primary, replica, third), (replica, primary, third)][order]:
        if node is not absent:
            node.power_on()
            sleep_ms(200)
    if absent is primary and not primary.server.KEEPS_RECEIVED:  # what the replica had only received is gone, and nobody knows what it was
        wait_for("there is a quorum", lambda: cluster.data_status(), 30)
        no_primary_for(cluster, [n for n in cluster.data if n is not absent], 4000)
    else:
        cluster.wait_primary(40)
        cluster.wait_acknowledged(event, 40)
    sleep_ms(300)
    if absent:
        absent.power_on()
    cluster.wait_acknowledged(event, 40)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(20, TWENTY, quick=("mariadb-3",))
def test_20_nobody_missing(cluster):
    cold_start(cluster, "nobody", 0)


@scenario(20, TWENTY)
def test_20_third_missing(cluster):
    cold_start(cluster, "third", 1)


@scenario(20, TWENTY)
def test_20_replica_missing(cluster):
    cold_start(cluster, "replica", 2)


@scenario(20, TWENTY, quick=("mariadb-3", "postgresql-2"))
def test_20_primary_missing(cluster):
    cold_start(cluster, "primary", 1)


@scenario(20, TWENTY)
def test_20_servers_boot_closed(cluster):
    """Before anybody says so, a server takes no writes and follows nobody."""
    cluster.begin(writer=False)
    for node in cluster.nodes.values():
        node.power_off()
    for node in cluster.data:
        node.host.power_on()
        node.host.start("database")
        wait_for("it answers", node.server.answers)
        assert not node.server.writable()
        found = node.server.replica()
        assert not found or not found["receiving"]
        assert not cluster.has_vip(node)
        with pytest.raises(ERRORS):
            connection = node.server.connect_app()
            connection.cursor().execute("INSERT INTO shop.writes VALUES (-1, 0, 'n')")


@scenario(23, "clock of one host jumps by hours, both ways", quick=("mariadb-2",), clocks=True)
def test_23_clock_jumps(cluster):
    """Nothing happens; and a failover is what it always is."""
    cluster.begin()
    primary, event, stalls = cluster.primary(), wire.now_ns(), Stalls()
    term = cluster.known_status()["term"]
    for node in (primary, cluster.other(primary)):
        for hours in (5, -7, 0):
            node.clock.jump(hours * 3600)
            sleep_ms(1500)
            shown = node.server.time()
            assert abs(shown - time.time() - hours * 3600) < 5, "the clock did not jump"
    assert cluster.primary() is primary
    assert cluster.known_status()["term"] == term
    assert gap_ms(cluster, event) < 1500 + stalls.end_ms()
    primary.clock.jump(-3 * 3600)
    _old, _new, gap = fail_over(cluster, kill_database)
    assert gap < 2 * ELECTION_MS
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(29, "rolling upgrade of all programs, one host at a time, under load", quick=("mysql-2",))
def test_29_rolling_upgrade(cluster):
    """As the manual says: the others first, then the primary's host after a switchover. One planned switchover's gap, nothing else."""
    primary = cluster.begin()
    event, stalls, senders = wire.now_ns(), Stalls(), primary.server.senders()
    sync_sets = primary.host.log("agent").count("notice: sync set:")

    def restart(node):
        before = {d: node.host.status(d) for d in node.daemons}
        for daemon in reversed(node.daemons):
            node.host.stop(daemon)
        for daemon in node.daemons:
            node.host.start(daemon)
        assert all(node.host.status(d) != before[d] for d in node.daemons), "nothing was restarted"
        wait_for("it is heard again", lambda: shown(cluster.primary() or primary, node).get("reachable"), 20)
        if node in cluster.data:
            wait_for("it is a replica again", lambda: shown(node, node).get("role") == shown(cluster.primary(), node).get("role") == "replica", 20)
        cluster.wait_in_sync(60)

    def shown(asked, node):
        return next((n for n in (cluster.status(asked) or {"nodes": []})["nodes"] if n["name"] == node.name), {})

    for node in cluster.nodes.values():
        if node is not primary:
            restart(node)
    if len(cluster.data) == 2 and primary.host.log("agent").count("notice: sync set:") == sync_sets:  # a slow restart costs it its place
        assert primary.server.senders() <= senders, "the replica on which commits wait had to connect again"
    rest_gap = gap_ms(cluster, event)
    switched = wire.now_ns()
    result = switch_over(cluster)
    assert result.returncode == 0, result
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    switch_gap = gap_ms(cluster, switched)
    after = wire.now_ns()
    restart(primary)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    late = stalls.end_ms()
    assert switch_gap < 2 * ELECTION_MS + late
    felt = 800 + primary.server.RECONNECT_MS
    assert max(rest_gap, gap_ms(cluster, after)) < felt + late, "an upgrade of a replica was felt"
    cluster.end_writing()
    assert len(rows.changes(cluster.primary().server, cluster.writes())) == 1
    assert cluster.judge() == []
