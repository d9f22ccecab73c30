"""What only a PostgreSQL primary can suffer: a rule that is set and not in force, cancelled commits, one of its many processes killed."""

import contextlib
import os
import signal
import threading

import pytest

from bed import rows, wire
from bed.cluster import sleep_ms
from bed.faults import stands_still
from bed.host import wait_for
from bed.server import ERRORS
from scenario import POSTGRESQL_ONLY, TWO_NODES, scenario
from steps import (ELECTION_MS, disk_mb, fail_over, fence_halted, in_sync, kill_database, leave_a_tail, no_primary_for, rejoin, set_aside,
                   switch_over, told)

ALONE = {**TWO_NODES, **POSTGRESQL_ONLY}


class Client(threading.Thread):
    """Sends one statement as the application, and waits for the answer."""

    def __init__(self, server, statement):
        super().__init__()
        self.connection, self.statement, self.told_ok = server.connect_app(60), statement, False
        self.start()

    def run(self):
        with contextlib.suppress(*ERRORS), contextlib.closing(self.connection):
            self.connection.cursor().execute(self.statement)
            self.told_ok = True

    def succeeded(self):
        self.join()
        return self.told_ok


def acks(cluster):
    return cluster.known_status()["sync"]["acks"]


def leave_alone(cluster, primary):
    """Its commits wait for nobody any more. Returns the replica, which is off."""
    replica = cluster.other(primary)
    replica.power_off()
    wait_for("it has no rule", lambda: primary.server.variable("synchronous_standby_names") == "", 20)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    return replica


@scenario("P1", "commits are to wait again during a long checkpoint, then the primary dies", without=ALONE)
def test_rule_that_the_checkpointer_has_not_read(cluster):
    """Until the checkpointer has read the rule, every session shows it and no commit waits. The replica must not count before that."""
    primary = cluster.begin()
    replica = leave_alone(cluster, primary)
    checkpointer = primary.server.process("checkpointer")
    os.kill(checkpointer, signal.SIGSTOP)
    wait_for("it stands still", lambda: stands_still(checkpointer), 5)
    replica.power_on()
    wait_for("the rule is tried", lambda: "commits do not wait for standbys yet" in primary.host.log("agent"), 40)
    assert acks(cluster) == 0
    cluster.switch.block_port(cluster.port, [replica])
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    primary.power_off()
    no_primary_for(cluster, [replica], 4 * ELECTION_MS)
    cluster.switch.unblock()
    primary.power_on()
    assert cluster.wait_primary(30) is primary
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("P2", "five nodes, k = 2: a standby's connection breaks silently, and it connects again", profile="wan",
          without={"2": "needs five data nodes", **POSTGRESQL_ONLY}, data=("db1", "db2", "db3", "db4", "db5"))
def test_no_standby_counts_twice(cluster):
    """Its old walsender lives on until wal_sender_timeout; a second one beside it would acknowledge the same commit again."""
    primary = cluster.begin(sync_timeout_s=120)
    wait_for("commits wait for two", lambda: acks(cluster) == 2, 60)
    standby = cluster.other(primary)

    def senders():
        return primary.server.query("SELECT client_port FROM pg_stat_replication WHERE sync_state = 'quorum' AND application_name = '%s'"
                                    % standby.name)

    first, = senders()
    silenced = standby.host.run_command("nft", "-f", "-", input="table ip bed { chain out { type filter hook output priority 0; "
                                        "tcp sport %d drop; }; }\n" % first["client_port"])
    assert silenced.returncode == 0, silenced
    os.kill(standby.server.process("walreceiver"), signal.SIGTERM)

    def connected_anew():
        now = senders()
        assert len(now) <= 1, "it counts twice"
        return now and now != [first]

    wait_for("it has a new connection", connected_anew, 30)
    assert "is active for PID" in standby.host.log("database"), "it did not try while the old connection stood"
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


THREE = "clients cancel their commits while the standbys are away"


def cancel_storm(cluster):
    """Then the primary is lost. Returns the new one, and the rows that clients were told are committed."""
    primary = cluster.begin()
    with fence_halted(primary):
        primary.host.cut()
        clients = {-n: Client(primary.server, "INSERT INTO shop.writes VALUES (-%d, 0, 'cancelled')" % n) for n in range(1, 6)}
        wait_for("they wait", lambda: all(primary.server.has_logged([c.statement]) for c in clients.values()))
        for _ in range(20):
            primary.server.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'INSERT%cancelled%'")
        primary.power_off()
    told_ok = {key for key, client in clients.items() if client.succeeded()}
    new = cluster.wait_primary(20, but=primary)
    primary.power_on()
    cluster.wait_in_sync(120)
    assert cluster.judge() == []
    assert set_aside(primary, "cancelled")
    return new, told_ok


@scenario("P3", THREE, without=POSTGRESQL_ONLY)
def test_cancels_with_the_guard(cluster):
    for node in cluster.data:
        node.server.load_guard()
    _new, told_ok = cancel_storm(cluster)
    assert not told_ok


@scenario("P3", THREE, without=POSTGRESQL_ONLY)
def test_cancels_without_the_guard(cluster):
    """The server's own gap: they are told "committed", and the rows are only among those that are set aside. The preflight names it."""
    new, told_ok = cancel_storm(cluster)
    assert told_ok and not told_ok & rows.written(new.server).keys()
    assert "mha4rdb_guard" in cluster.mhactl("check", node=new).stdout


FOUR = "the postmaster alone is killed while a long statement runs"
COMPUTES = ("DO $$ BEGIN WHILE clock_timestamp() < now() + interval '4 s' LOOP END LOOP; "
            "INSERT INTO shop.writes VALUES (-4, 0, 'late'); END $$")


def kill_postmaster(cluster, primary):
    """A backend that computes does not notice, commits, and keeps a new server from starting. It is ended with the rest."""
    client = Client(primary.server, COMPUTES)
    wait_for("it runs", lambda: primary.server.running("'late'"))
    processes = primary.server.processes().keys()
    os.kill(primary.server.pid(), signal.SIGKILL)
    wait_for("none of its processes is left", lambda: not processes & primary.server.processes().keys(), 3)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    assert not client.succeeded()


@scenario("P4", FOUR, quick=("postgresql-2",), without=POSTGRESQL_ONLY)
def test_postmaster_killed(cluster):
    old = cluster.begin()
    kill_postmaster(cluster, old)
    assert cluster.primary() is not old
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario("P4", FOUR, without=ALONE)
def test_postmaster_killed_without_a_rule(cluster):
    primary = cluster.begin()
    replica = leave_alone(cluster, primary)
    kill_postmaster(cluster, primary)
    replica.power_on()
    rejoin(cluster, replica)
    assert cluster.judge() == []


@scenario("P5", "one backend is killed, as when memory is short", without=POSTGRESQL_ONLY)
def test_backend_killed(cluster):
    """The server ends, and does not open again by itself."""
    cluster.begin()

    def act(old):
        with contextlib.closing(old.server.connect()):
            os.kill(old.server.process("postgres postgres"), signal.SIGKILL)

    old, _new, gap = fail_over(cluster, act)
    assert gap < 3 * ELECTION_MS
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario("P11", "somebody starts the old primary by hand, past its unit; its host boots", without=POSTGRESQL_ONLY)
def test_started_by_hand(cluster):
    """It comes up as the primary that it was, and waits for standbys that have gone on without it."""
    cluster.begin()
    old, new, _gap = fail_over(cluster, lambda old: old.power_off())
    old.host.power_on()
    old.server.start_open()
    cluster.watch_up(old)
    assert not old.server.standby()
    client = Client(old.server, "INSERT INTO shop.writes VALUES (-11, 0, 'by hand')")
    wait_for("its commit waits", lambda: old.server.has_logged([client.statement]))
    old.start()
    assert not client.succeeded()
    rejoin(cluster, old)
    assert cluster.primary() is new and -11 not in rows.written(old.server)
    old.power_off()
    old.host.power_on()
    old.server.start()
    assert old.server.standby() and not old.server.replica()
    cluster.watch_up(old)
    old.start()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("P12", "the primary's unit is stopped while a standby stands still", without=POSTGRESQL_ONLY)
def test_stopped_with_a_frozen_standby(cluster):
    """A fast shutdown waits for that standby, and lets nobody in meanwhile."""
    primary = cluster.begin()
    frozen = cluster.other(primary)
    frozen.host.cut()
    frozen.host.pause()
    primary.host.stop("database")
    stopped = wire.now_ns()
    frozen.host.uncut()
    frozen.host.resume()
    cluster.wait_acknowledged(stopped, 30)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


FOURTEEN = "pg_wal has a disk of its own, and that or the tables' is full"


def one_of_two_disks_is_full(cluster, says_so):
    for node in cluster.data:
        node.server.move_wal()
    cluster.begin()

    def act(old):
        old.disk.fill()
        with contextlib.suppress(*ERRORS):  # more than the segments that are there
            old.server.query("CREATE TABLE shop.large AS SELECT generate_series(1, 200000)")

    old, new, _gap = fail_over(cluster, act, 60)
    wait_for("the full node says so", lambda: says_so(old), 20)
    old.disk.make_room()
    cluster.wait_in_sync(90)
    assert cluster.primary() is new
    assert os.path.islink(os.path.join(old.server.datadir, "pg_wal"))
    assert cluster.judge() == []


@pytest.mark.separate_users
@scenario("P14", FOURTEEN, without=POSTGRESQL_ONLY, disk_mb=disk_mb, disk_folders=("wal",))
def test_wal_full(cluster):
    """The server ends. Only its own log says why: the agent may not look where pg_wal leads."""
    one_of_two_disks_is_full(cluster, lambda old: "No space left" in old.host.log("database"))


@pytest.mark.separate_users
@scenario("P14", FOURTEEN, without=POSTGRESQL_ONLY, disk_mb=disk_mb)
def test_tables_full(cluster):
    """The server goes on, and refuses what needs a new block."""
    one_of_two_disks_is_full(cluster, lambda old: told(cluster, old, ["full", "No space"]))


@scenario("P15", "500 sessions: the fence is done within the lease", without=POSTGRESQL_ONLY, server_extra="max_connections = 600\n")
def test_many_sessions(cluster):
    """By the time another node has the address, none of them is answered, not even a read."""
    old = cluster.begin()
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(old.server.connect())) for _ in range(500)]
        assert cluster.primary() is old
        old.host.cut()
        wait_for("another one has the address", lambda: any(cluster.has_vip(n) for n in cluster.others(old)), 20, 0.002)
        for session in reversed(sessions):
            with pytest.raises(ERRORS):
                session.cursor().execute("SELECT")
    cluster.wait_acknowledged(wire.now_ns())
    old.host.uncut()
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario("P16", "prepared transactions outlive a failover and a switchover", without=POSTGRESQL_ONLY,
          server_extra="max_prepared_transactions = 4\n")
def test_prepared_transactions(cluster):
    primary = cluster.begin()
    for key in (1, 2):
        primary.server.query("BEGIN", "INSERT INTO shop.writes VALUES (-%d, 0, 'prepared')" % key, "PREPARE TRANSACTION 't%d'" % key)
    old, new, _gap = fail_over(cluster, lambda old: old.power_off())
    new.server.query("COMMIT PREPARED 't1'")
    old.power_on()
    rejoin(cluster, old)
    result = switch_over(cluster, "--to", old.name)
    assert result.returncode == 0, result
    assert cluster.wait_primary(10) is old
    old.server.query("COMMIT PREPARED 't2'")
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
    assert all({-1, -2} <= rows.written(node.server).keys() for node in cluster.data)


@scenario("P18", "switchover to a standby that stops receiving just then", without=POSTGRESQL_ONLY)
def test_target_stops_receiving(cluster):
    """There is no way back from the shutdown that stops writes: whoever serves afterwards has all."""
    primary = cluster.begin()
    target = cluster.other(primary)
    receiver = target.server.process("walreceiver")
    os.kill(receiver, signal.SIGSTOP)
    result = switch_over(cluster, "--to", target.name, "--timeout", "1500")
    assert result.returncode in (0, 1), result
    cluster.wait_acknowledged(wire.now_ns(), 30)
    assert result.returncode == 1 or cluster.primary() is target
    sleep_ms(300)
    with contextlib.suppress(ProcessLookupError):
        os.kill(receiver, signal.SIGCONT)
    cluster.wait_in_sync(60)
    wait_for("the target is in the sync set", lambda: in_sync(cluster, target))  # its removal may have been under way
    assert cluster.judge() == []


@scenario("P18", "switchover to a standby that stops receiving just then", without=ALONE)
def test_receiver_hangs_when_the_primary_dies(cluster):
    """The standby is elected and can never be frozen: the old primary, which has everything, serves again."""
    primary = cluster.begin()
    standby = cluster.other(primary)
    receiver = standby.server.process("walreceiver")
    os.kill(receiver, signal.SIGSTOP)
    kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    assert cluster.primary() is primary
    os.kill(receiver, signal.SIGCONT)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


EIGHTEEN = "switchover while a long statement runs, or a backup holds its lock"


@scenario(18, EIGHTEEN, without=POSTGRESQL_ONLY)
def test_18_statement_is_ended(cluster):
    """Its client is told so, and nobody else waits for it."""
    old = cluster.begin()
    client = Client(old.server, "INSERT INTO shop.writes SELECT -5, 0, pg_sleep(60)::text")
    wait_for("it runs", lambda: old.server.running("SELECT -5"))
    result = switch_over(cluster)
    assert result.returncode == 0, result
    assert not client.succeeded()
    cluster.wait_in_sync(60)
    assert not set_aside(old) and not old.server.made_anew()
    assert cluster.judge() == []


@scenario(18, EIGHTEEN, without=POSTGRESQL_ONLY)
def test_18_dump_runs(cluster):
    """Refused beforehand: the dump would be cut off."""
    primary = cluster.begin()
    with contextlib.closing(primary.server.connect(application_name="pg_dump")) as dump:
        result = switch_over(cluster)
        assert result.returncode == 1 and "a dump" in result.stdout + result.stderr, result
        dump.cursor().execute("SELECT")
    assert cluster.primary() is primary
    assert cluster.judge() == []


NINETEEN = "promotion fails on the only other node"


@scenario("P19", NINETEEN, without=ALONE)
def test_old_primary_takes_it_back(cluster):
    old = cluster.begin()
    target = cluster.other(old)
    mend = target.server.refuse_records(old.server)
    old.host.stop("database")
    wait_for("the chosen node is tried", lambda: target.server.RECORD_REFUSED in target.host.log("agent"), 20)
    assert cluster.wait_primary(40) is old
    cluster.wait_acknowledged(wire.now_ns(), 20)
    mend()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("P19", NINETEEN, without=ALONE)
def test_old_primary_with_a_tail_takes_it_back(cluster):
    """It cannot follow, and so cannot join the sync set. The other node has begun a timeline of its own, and is rebuilt."""
    old = cluster.begin()
    target = cluster.other(old)
    mend = target.server.refuse_records(old.server)
    leave_a_tail(cluster, old, ["INSERT INTO shop.writes VALUES (-1, 0, 'tail')"])
    wait_for("the status says what fails", lambda: told(cluster, target, [target.server.RECORD_REFUSED]), 20)
    old.power_on()
    assert cluster.wait_primary(40) is old
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert set_aside(target) and not set_aside(old)
    mend()
    result = switch_over(cluster)
    assert result.returncode == 0, result
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
