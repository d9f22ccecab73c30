"""What only a PostgreSQL standby can suffer: replay that is held up, timelines, rewinds, slots."""

import contextlib
import os
import pathlib
import re
import signal

from bed import rows, wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from bed.postgresql import PostgreSQL
from bed.server import create_schema
from scenario import NEEDS_THIRD, POSTGRESQL_ONLY, TWO_NODES, scenario
from steps import ELECTION_MS, fail_over, kill_database, leave_a_tail, rejoin, set_aside, told
from timelines import force_failover, give_histories, promote_by_hand, short_of_a_fork

SIX = "the primary dies while replay is paused, delayed, behind, or held up by pg_dump"


def wait_backlog(cluster, standbys):
    since = wire.now_ns()
    cluster.wait_acknowledged(since, 20, count=50)
    acknowledged = {a.key for a in cluster.writes().acks if a.sent > since}
    assert all(acknowledged - rows.written(n.server).keys() for n in standbys), "there is no backlog"


def promoted_all_the_same(cluster, hold, afterwards=lambda standby: None):
    """Nobody ends what `hold(server, primary)` has begun but the agents. afterwards: what is done to each standby that has stayed one."""
    primary = cluster.begin()
    standbys = cluster.others(primary)
    with contextlib.ExitStack() as stack:
        for standby in standbys:
            stack.enter_context(hold(standby.server, primary.server) or contextlib.nullcontext())
        wait_backlog(cluster, standbys)
        old, new, gap = fail_over(cluster, lambda old: old.power_off())
    assert gap < 3 * ELECTION_MS
    for standby in standbys:
        if standby is not new:
            afterwards(standby)
    old.power_on()
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario("P6", SIX, without=POSTGRESQL_ONLY)
def test_replay_paused(cluster):
    promoted_all_the_same(cluster, lambda server, _primary: server.stop_applier())


@scenario("P6", SIX, without=POSTGRESQL_ONLY)
def test_replay_delayed(cluster):
    """Only the one that takes over loses its delay. Another one receives nothing meanwhile, and the status says how to end that."""
    remedy = ["ALTER SYSTEM SET recovery_min_apply_delay = 0;", "SELECT pg_reload_conf();"]

    def end_delay(standby):
        wait_for("the status names the delay", lambda: told(cluster, standby, [" ".join(remedy)]), 10)
        assert standby.server.variable("recovery_min_apply_delay") == "1h"
        standby.server.query(*remedy)

    promoted_all_the_same(cluster, lambda server, _primary: server.set(recovery_min_apply_delay="1h"), end_delay)


@scenario("P6", SIX, quick=("postgresql-2",), without=POSTGRESQL_ONLY)
def test_replay_held_up_by_a_superuser(cluster):
    promoted_all_the_same(cluster, lambda server, primary: server.hold_applier(primary))


@scenario("P6", SIX, without=POSTGRESQL_ONLY)
def test_replay_behind(cluster):
    """For longer than an election takes. Whoever is opened has replayed it all."""
    primary = cluster.begin()
    standbys = cluster.others(primary)
    replaying = [n.server.process("startup") for n in standbys]
    for pid in replaying:
        os.kill(pid, signal.SIGSTOP)
    wait_backlog(cluster, standbys)
    primary.power_off()
    sleep_ms(3 * ELECTION_MS)
    for pid in replaying:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)
    cluster.wait_primary(30, but=primary)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    primary.power_on()
    rejoin(cluster, primary)
    assert cluster.judge() == []


@scenario("P7", "a standby is killed with log that it has not replayed, and promoted at once", without=POSTGRESQL_ONLY)
def test_killed_with_a_backlog(cluster):
    """After its start it does not know what it has received until it has replayed it."""
    primary = cluster.begin()
    standbys = cluster.others(primary)
    for standby in standbys:
        standby.server.stop_applier()
    wait_backlog(cluster, standbys)
    primary.power_off()
    for standby in standbys:
        kill_database(standby)
    cluster.wait_primary(30, but=primary)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    primary.power_on()
    rejoin(cluster, primary)
    assert cluster.judge() == []


EIGHT = "two promotions that knew nothing or too little of each other; the first returns"


@scenario("P8", EIGHT, without={**NEEDS_THIRD, **POSTGRESQL_ONLY})
def test_two_promotions(cluster):
    """By themselves both would take the same timeline, and pg_rewind would see nothing to do."""
    old = cluster.begin()
    standbys = cluster.others(old)
    cluster.switch.block_port(cluster.port, standbys, standbys)
    # A standby that lacks the last commit would leave the sync set, and could not be promoted second.
    senders = [pid for pid, shown in old.server.processes().items() if "postgres: walsender" in shown]
    old.host.pause()
    for pid in senders:
        with contextlib.suppress(ProcessLookupError):  # a probe's is short-lived
            os.kill(pid, signal.SIGCONT)
    twice = standbys * 2  # they may be level for a moment while more is on its way
    wait_for("both have received the same", lambda: len({n.server.value("SELECT pg_last_wal_receive_lsn()") for n in twice}) == 1)
    old.power_off()
    first = wait_for("one is promoted", lambda: next((n for n in standbys if not n.server.standby()), None), 20, 0.002)
    timeline = first.server.position().timeline
    first.power_off()
    cluster.switch.unblock()
    old.power_on()
    second = cluster.wait_primary(40)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert second.server.position().timeline > timeline
    first.power_on()
    cluster.wait_in_sync(120)
    assert cluster.primary() is second
    assert cluster.judge() == []


def forced_and_rejoined(cluster, old, new):
    """Returns where the new primary's history file has its forks."""
    force_failover(cluster, new)
    since = wire.now_ns()
    cluster.wait_acknowledged(since, 30)
    timeline = new.server.position().timeline
    assert " %d@" % timeline in cluster.mhactl("status", node=new).stdout
    old.power_on()
    cluster.wait_in_sync(120)
    assert cluster.primary() is new and old.server.value("SELECT to_regclass('shop.unsent')") is None
    assert {ack.key for ack in cluster.writes().acks if ack.sent > since} <= rows.written(new.server).keys()
    history = pathlib.Path(new.server.datadir, "pg_wal/%08X.history" % timeline).read_text()
    return [(int(high, 16), int(low, 16)) for high, low in re.findall(r"(?m)^\d+\t(\w+)/(\w+)", history)]


@scenario("P8", EIGHT, quick=("postgresql-2",), without={**TWO_NODES, **POSTGRESQL_ONLY})
def test_promoted_short_of_a_fork(cluster):
    """By itself the server would call the timeline that it never reached its parent, and pg_rewind would believe that."""
    old = cluster.begin()
    forks = forced_and_rejoined(cluster, old, short_of_a_fork(cluster, old))
    assert forks and forks == sorted(forks)


@scenario("P8", EIGHT, without={**TWO_NODES, **POSTGRESQL_ONLY})
def test_promoted_by_hand_short_of_a_fork(cluster):
    old = cluster.begin()
    standby = short_of_a_fork(cluster, old)
    promote_by_hand(standby)
    forks = forced_and_rejoined(cluster, old, standby)
    assert forks != sorted(forks) and "rewinding" not in old.host.log("agent")


@scenario("P8", EIGHT, without={**NEEDS_THIRD, **POSTGRESQL_ONLY})
def test_both_standbys_are_short_of_a_fork(cluster):
    """The timeline has a number that promotions by hand reached before the epochs did."""
    old = cluster.begin()
    timeline = old.server.position().timeline
    unreached, epoch = timeline + 20, cluster.known_status()["primary"]["epoch"]
    before = pathlib.Path(old.server.datadir, "pg_wal/%08X.history" % timeline).read_bytes()
    histories = {"%08X.history" % skipped: b"# mha4rdb: skipped\n" for skipped in range(timeline + 1, unreached)}
    histories["%08X.history" % unreached] = before + b"%d\t1/0\tno recovery target specified\n" % timeline
    for standby in cluster.others(old):
        give_histories(standby, histories)
    _, new, _ = fail_over(cluster, lambda node: node.power_off(), 60)
    assert "forget timeline %d" % unreached in new.host.log("agent")
    # The other standby knows other timelines by the lower numbers, and may have been promoted in an epoch between.
    assert new.server.position().timeline == unreached + cluster.known_status()["primary"]["epoch"] - epoch
    old.power_on()
    rejoin(cluster, old)
    assert cluster.judge() == []


NINE = "the old primary returns with nothing, one or many commits of its own; its rewind is cut short"


@scenario("P9", NINE, without=POSTGRESQL_ONLY)
def test_back_with_nothing_of_its_own(cluster):
    """It follows as it is."""
    old = cluster.begin()
    cluster.end_writing()
    old.host.stop("database")
    cluster.wait_primary(20, but=old)
    cluster.wait_in_sync(60)
    assert not set_aside(old) and not old.server.made_anew() and "rebuild" not in old.host.log("agent")
    assert cluster.judge() == []


def back_with_a_tail(cluster, count, disturb=lambda old: None):
    old = cluster.begin()
    old.server.query("CHECKPOINT", timeout_s=30)  # version 15 cannot rewind a server that has made none since its promotion
    leave_a_tail(cluster, old, ["INSERT INTO shop.writes SELECT -n, 0, 'tail' || n FROM generate_series(1, %d) n" % count])
    new = cluster.wait_primary(20, but=old)
    old.power_on()
    disturb(old)
    cluster.wait_in_sync(120)
    assert cluster.primary() is new
    assert set_aside(old, "tail1") and set_aside(old, "tail%d" % count), "what it had alone is not kept"
    assert cluster.judge() == []
    assert min(rows.written(old.server)) > 0, "it was merged"
    return old


@scenario("P10", "a rewind right after the promotion", without=POSTGRESQL_ONLY)
def test_back_with_one_commit(cluster):
    """Until the new primary has made a checkpoint, pg_rewind of version 15 says that there is nothing to do."""
    assert not back_with_a_tail(cluster, 1).server.made_anew(), "it was copied, not rewound"


@scenario("P9", NINE, without=POSTGRESQL_ONLY)
def test_back_with_many_rows(cluster):
    assert not back_with_a_tail(cluster, 2000).server.made_anew(), "it was copied, not rewound"


def rewinding(node):
    return wait_for("pg_rewind runs", lambda: node.host.processes("pg_rewind"), 60, 0.001)[0]


def restart_agent(node):
    node.host.kill("agent")
    node.host.start("agent")


@scenario("P9", NINE, without=POSTGRESQL_ONLY)
def test_agent_killed_after_saving(cluster):
    def disturb(old):
        wait_for("it is saved", lambda: set_aside(old), 60, 0.002)
        restart_agent(old)
    back_with_a_tail(cluster, 5, disturb)


@scenario("P9", NINE, without=POSTGRESQL_ONLY)
def test_agent_killed_after_the_rewind(cluster):
    def disturb(old):
        pid = rewinding(old)
        wait_for("it has ended", lambda: not os.path.exists("/proc/%d" % pid), 60, 0.001)
        restart_agent(old)
    back_with_a_tail(cluster, 5, disturb)


@scenario("P9", NINE, without=POSTGRESQL_ONLY)
def test_rewind_killed(cluster):
    """What it leaves is neither the old nor the new: only a copy mends that."""
    assert back_with_a_tail(cluster, 5, lambda old: os.kill(rewinding(old), signal.SIGKILL)).server.made_anew()


@scenario("P13", "a standby is away until its slot is lost", without=POSTGRESQL_ONLY,
          server_extra="wal_keep_size = 0\nmax_slot_wal_keep_size = 8MB\nmax_wal_size = 16MB\n")
def test_slot_lost(cluster):
    """The primary's disk does not fill up for it, and it is rebuilt."""
    primary = cluster.begin()
    standby = cluster.other(primary)
    standby.power_off()

    def lost():
        cluster.wait_acknowledged(wire.now_ns(), 20)
        primary.server.query("SELECT pg_switch_wal()", "CHECKPOINT", timeout_s=30)
        return primary.server.query("SELECT 1 FROM pg_replication_slots WHERE wal_status = 'lost'")

    wait_for("its slot is lost", lost, 60)
    for _ in range(10):  # beyond what a new slot would keep
        lost()
    standby.power_on()
    cluster.wait_in_sync(120)
    assert standby.server.made_anew() and cluster.primary() is primary
    assert cluster.judge() == []


def logical(_kind):
    return "wal_level = logical\n" + "sync_replication_slots = on\nhot_standby_feedback = on\n" * (PostgreSQL.major() >= 17)


@scenario("P17", "a logical slot's consumer over a failover", without=POSTGRESQL_ONLY, server_extra=logical)
def test_logical_slot(cluster):
    """From version 17 on it goes on without a gap. Before that the slot is lost with its primary, and stands in nobody's way."""
    primary = cluster.begin()
    follows = primary.server.major() >= 17
    primary.server.query("SELECT pg_create_logical_replication_slot('consumer', 'test_decoding'%s)" % (", false, false, true" * follows))
    consumed = set()

    def consume(server):
        for row in server.query("SELECT data FROM pg_logical_slot_get_changes('consumer', NULL, NULL) WHERE data LIKE 'table shop.writes%'"):
            consumed.add(int(row["data"].split("k[bigint]:")[1].split()[0]))

    def synchronised():
        primary.server.query("SELECT pg_log_standby_snapshot()")
        consume(primary.server)
        return consumed and all(n.server.query("SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary") for n in cluster.others(primary))

    if follows:
        wait_for("the standbys have the slot", synchronised, 90, 0.2)
    old, new, _gap = fail_over(cluster, lambda old: old.power_off())
    old.power_on()
    rejoin(cluster, old)
    assert cluster.judge() == []
    if follows:
        consume(new.server)
        assert {key for key in cluster.writes().keys if key >= min(consumed)} <= consumed
    else:
        assert not new.server.query("SELECT 1 FROM pg_replication_slots WHERE slot_type = 'logical'")


@scenario("I6", "a server comes later, with tables of its own from another initdb", without=POSTGRESQL_ONLY, rejoin="manual")
def test_stranger_with_data(cluster):
    """It is not empty, so it is left as it is until an operator has put an empty one in its place."""
    primary = cluster.begin()
    late = cluster.other(primary)
    late.power_off()
    late.server.install_separately()
    late.host.power_on()
    late.server.start_open()
    create_schema(late.server)
    late.server.make_errant("errant")
    late.server.close_by_hand()
    cluster.watch_up(late)
    late.start()
    wait_for("it is named", lambda: told(cluster, late, ["newly initialised server"]), 60)
    assert late.server.has_errant() and not late.server.replica()
    late.power_off()
    late.server.renew()
    late.power_on()
    cluster.wait_in_sync(120)
    assert cluster.judge() == []
