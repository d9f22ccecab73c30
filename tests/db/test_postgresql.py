"""The dbworker on PostgreSQL, as clients and the servers themselves see it."""

import itertools
import pathlib
import signal
import socket

import psycopg2
import pytest
from clients import wait_for
from dbworker import Refused
from postgresql_server import REPLICATION_USER, Writer
from sql_server import SERVER_UID, give

pytestmark = pytest.mark.kinds("postgresql")


@pytest.fixture
def node(make_server, make_worker):
    def make(number, *options):
        server = make_server(number, *options)
        worker = make_worker(server, kill=server.kill_command, replication_user=REPLICATION_USER)
        worker.up()
        return worker

    return make


def promote(worker, epoch, acks=0, names=()):
    worker.lease(epoch, 600)
    return worker.ask("promote", epoch=epoch, acks=acks, names=list(names), node="test")["observation"]


def rule(worker, epoch, acks, *names):
    return worker.ask("set_commit_rule", epoch=epoch, acks=acks, names=list(names))["observation"]


def timeline(server):
    return int(server.value("pg_walfile_name(pg_current_wal_lsn())")[:8], 16)


@pytest.fixture
def primary(node):
    first = node(1)
    first.open(3)
    first.server.query("CREATE TABLE orders (v int PRIMARY KEY)", "app")
    return first


@pytest.fixture
def pair(primary, node):
    second = node(2)
    second.follow(primary.server, 3)
    rule(primary, 3, 1, "n2")
    return primary, second


def take_over(worker, epoch):
    worker.ask("freeze", term=epoch)
    worker.ask("drain")
    worker.open(epoch)


def test_a_server_starts_closed_and_stays_so_when_it_is_promoted(node):
    worker = node(1)
    seen = worker.fresh()
    assert seen["read_only"] and seen["empty"] and not seen["executed"] and seen["version"].startswith("PostgreSQL ")
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        worker.server.query("CREATE TABLE orders (v int)", "app")
    seen = promote(worker, 3)
    assert seen["read_only"] and not seen["open"] and seen["written_epoch"] == 3
    worker.server.query("SET synchronous_commit = local; CREATE TABLE orders (v int)", "app")
    writer = Writer(worker.server, [1])
    assert writer.waits()
    assert worker.ask("open", epoch=3)["observation"]["open"]
    writer.join(10)
    assert writer.told == [1]


@pytest.mark.parametrize("statement", ("CREATE FUNCTION answer() RETURNS int RETURN 42",
                                       pytest.param("CREATE VIEW answer AS SELECT 42", marks=pytest.mark.full)))
def test_a_server_without_tables_need_not_be_empty(make_server, make_worker, statement):
    server = make_server(1)
    server.query("SELECT pg_promote()")
    server.query("SET synchronous_commit = local; " + statement)
    worker = make_worker(server, kill=server.kill_command, replication_user=REPLICATION_USER)
    worker.up()
    assert not worker.fresh()["empty"]


def test_an_opening_needs_a_promotion_and_a_lease(node):
    worker = node(1)
    worker.lease(3, 600)
    with pytest.raises(Refused, match="promote first"):
        worker.ask("open", epoch=3)
    promote(worker, 3)
    worker.lease(3, 0)
    with pytest.raises(Refused, match="lease"):
        worker.ask("open", epoch=3)


def test_a_lease_that_runs_out_stops_the_server_which_comes_back_as_a_standby(primary):
    writer = Writer(primary.server, itertools.count())
    wait_for(lambda: writer.told)
    primary.lease(3, 0.2)
    primary.wait(lambda o: o["fenced"])
    writer.join(10)
    assert writer.error and primary.server.process.wait(10) in (0, -signal.SIGKILL)
    primary.server.start()
    assert primary.up()["read_only"] and primary.server.value("pg_is_in_recovery()")
    assert primary.server.orders() >= set(writer.told)


def test_a_postmaster_that_stands_still_is_killed_with_all_its_processes(primary):
    """Its sessions would go on committing without it."""
    writer = Writer(primary.server, itertools.count())
    wait_for(lambda: writer.told)
    primary.server.process.send_signal(signal.SIGSTOP)
    primary.ask("fence", reason="test")
    told = len(writer.told)
    writer.join(10)
    assert writer.error and len(writer.told) <= told + 1 and primary.server.process.wait(10) == -signal.SIGKILL


def test_the_workers_own_signal_reaches_the_sessions_too(make_server, make_worker):
    """The kill command here ends the postmaster alone. A session that computes does not notice that it is an orphan."""
    worker = make_worker(make_server(1), replication_user=REPLICATION_USER)
    worker.open(3)
    worker.server.query("CREATE TABLE orders (v int PRIMARY KEY)", "app")
    worker.server.query("CREATE FUNCTION compute() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
                        "WHILE clock_timestamp() < now() + interval '3 s' LOOP END LOOP; RETURN NEW; END $$; "
                        "CREATE TRIGGER compute BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION compute()")
    writer = Writer(worker.server, [1])
    wait_for(lambda: worker.server.value(f"(SELECT state = 'active' FROM pg_stat_activity WHERE pid = {writer.pid})"))
    worker.server.process.send_signal(signal.SIGSTOP)
    worker.ask("fence", reason="test")
    writer.join(10)
    assert writer.error and not writer.told


def test_a_frozen_standby_acknowledges_nothing_though_its_replay_stands_still(pair):
    first, second = pair
    second.server.alter("recovery_min_apply_delay", "1h")
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    seen = second.ask("freeze", term=4)["observation"]
    assert seen["frozen_term"] == 4 and not seen["drained"] and seen["received"] != seen["executed"]
    writer = Writer(first.server, [2])
    assert writer.waits() and not first.server.query("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'")
    second.ask("drain")
    second.open(4)
    assert second.server.orders() == {1} and not writer.told


@pytest.mark.parametrize("offset", [pytest.param(40, id="length"), pytest.param(48, id="contents", marks=pytest.mark.full)])
def test_a_standby_with_damaged_wal_says_so_and_is_not_drained(pair, offset):
    """Acknowledged commits lie behind the damage, so only the operator may give them up."""
    first, second = pair
    second.server.alter("wal_retrieve_retry_interval", "100ms")
    second.server.query("SELECT pg_wal_replay_pause()")
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    first.server.query("SELECT pg_switch_wal()")
    first.server.query("INSERT INTO orders VALUES (2)", "app")
    with open(pathlib.Path(second.server.data, "pg_wal", first.server.value("pg_walfile_name(pg_current_wal_flush_lsn())")), "r+b") as f:
        f.seek(offset)  # the first record begins at 40, with its length
        f.write(b"x" * 64)
    first.server.kill()
    second.ask("freeze", term=4)
    with pytest.raises(Refused, match="its WAL is damaged after"):
        second.ask("drain", timeout=20)
    seen = second.wait(lambda o: "restart its server to give up what follows" in o["trouble"])
    assert not seen["drained"] and not seen["applying"] and seen["received"] != seen["executed"]
    second.server.stop()
    second.server.start()
    second.up()
    take_over(second, 5)
    assert second.server.orders() == {1}


def test_a_switchover_under_load_loses_nothing_and_the_old_primary_follows_as_it_is(pair):
    first, second = pair
    writer = Writer(first.server, itertools.count())
    wait_for(lambda: len(writer.told) > 20)
    seen = first.ask("close", timeout_us=5000000, target="n2")["observation"]
    assert seen["fenced"] and first.server.process.wait(10) == 0
    writer.join(10)
    take_over(second, 4)
    assert second.server.orders() >= set(writer.told)
    first.server.start()
    first.up()
    first.follow(second.server, 4)
    rule(second, 4, 1, "n1")
    second.server.query("INSERT INTO orders VALUES (-1)", "app")
    wait_for(lambda: first.server.orders() == second.server.orders())
    assert not first.server.query("SELECT 1 FROM pg_replication_slots")


def test_a_switchover_does_not_wait_until_the_old_server_has_ended(pair):
    """That takes seconds with large shared buffers, and up to a minute if somebody connects during the shutdown and says nothing."""
    first, second = pair
    with socket.socket() as silent, first.server.stopped("background writer"):
        with second.server.stopped("walreceiver"):
            number = first.send("close", timeout_us=5000000, target="n2")
            first.wait(lambda o: o["shuts_down"])
            wait_for(lambda: "stopping" in pathlib.Path(first.server.data, "postmaster.pid").read_text())
            silent.connect(("127.0.0.1", first.server.port))
        seen = first.answer(number)["observation"]
        assert seen["fenced"] and seen["ending"] and first.server.alive()
        first.server.process.wait(20)
    first.wait(lambda o: not o["ending"])


def test_a_switchover_to_a_node_that_does_not_receive_leaves_the_server_open(primary):
    with pytest.raises(Refused, match="n2 does not receive"):
        primary.ask("close", timeout_us=5000000, target="n2")
    assert not primary.fresh()["shuts_down"]
    primary.server.query("INSERT INTO orders VALUES (1)", "app")


def test_a_stronger_rule_is_not_said_to_hold_before_commits_wait(primary):
    """Commits go by a flag that the checkpointer sets."""
    with primary.server.stopped("checkpointer"):
        with pytest.raises(Refused, match="checkpointer"):
            rule(primary, 3, 1, "n2")
        seen = primary.fresh()
        assert seen["acks"] == 0
    seen = rule(primary, 3, 1, "n2")
    assert (seen["acks"], seen["acks_enforced"], seen["acknowledgers"]) == (1, True, ["n2"])
    assert Writer(primary.server, [1]).waits()


def test_a_name_is_not_said_to_be_withdrawn_while_its_walsender_goes_by_the_old_rule(pair):
    first, second = pair
    with first.server.stopped("walsender", "n2"):
        number = first.send("set_commit_rule", epoch=3, acks=1, names=["n3"])
        first.wait(lambda o: o["acknowledgers"] == ["n3"] and not o["acks_enforced"])
        assert not first.answered(number)
    assert first.answer(number)["observation"]["acks_enforced"]
    assert Writer(first.server, [1]).waits()


def test_nodes_that_know_nothing_of_each_other_take_different_timelines(pair, node):
    first, second = pair
    third = node(3)
    third.follow(first.server, 3)
    third.wait(lambda o: o["written_epoch"] == 3)
    second.wait(lambda o: o["written_epoch"] == 3)
    began = timeline(first.server)
    first.server.kill()
    take_over(second, 4)
    take_over(third, 6)
    assert (timeline(second.server), timeline(third.server)) == (began + 1, began + 3)
    assert third.fresh()["executed"].split(",")[-1].startswith(f"{began + 3}@")


def test_a_restarted_standby_tells_all_that_it_had_received(pair):
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    second.server.query("SELECT pg_wal_replay_pause()")
    first.server.query("INSERT INTO orders SELECT generate_series(1, 20000)", "app")
    first.server.kill()
    received = second.wait(lambda o: not o["receiving"])["received"]
    second.server.kill()
    second.server.start()
    assert second.up()["received"] == received and len(second.server.orders()) == 20000


def test_a_standby_that_got_only_the_start_of_a_new_timelines_first_segment_keeps_what_it_had(pair):
    """That segment begins with a copy of the old timeline's. The files are laid as a receiver leaves them whose source has died."""
    first, second = pair
    first.server.query("CHECKPOINT; SELECT pg_switch_wal()")
    first.server.query("INSERT INTO orders SELECT generate_series(1, 1000)", "app")
    first.server.kill()
    second.ask("freeze", term=4)
    first.server.start()
    first.up()
    first.open(4)
    second.server.kill()
    theirs, own = pathlib.Path(first.server.data, "pg_wal"), pathlib.Path(second.server.data, "pg_wal")
    segment = theirs / first.server.value("pg_walfile_name(pg_current_wal_lsn())")
    files = {path.name: path.read_bytes() for path in theirs.glob("*.history")}
    files[segment.name] = segment.read_bytes()[:16384].ljust(segment.stat().st_size, b"\0")
    for name, content in files.items():
        (own / name).write_bytes(content)
        give(str(own / name), SERVER_UID)
    second.server.start()
    second.up()
    take_over(second, 5)
    assert len(second.server.orders()) == 1000


def test_the_password_is_in_no_setting_and_no_log_and_a_refusal_is_named(pair):
    first, second = pair
    assert "secret" not in second.server.value("current_setting('primary_conninfo')") + open(second.server.log).read()
    rule(first, 3, 0)
    first.server.query(f"ALTER ROLE {REPLICATION_USER} PASSWORD 'another'")
    first.server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED", 20)
    assert "password authentication failed" in seen["trouble"]


@pytest.mark.full
def test_a_standby_whose_wal_is_gone_says_so(pair):
    first, second = pair
    rule(first, 3, 0)
    second.ask("freeze", term=3)
    first.server.alter("wal_keep_size", "0")
    first.server.alter("max_slot_wal_keep_size", "1MB")
    for i in range(8):
        first.server.query(f"INSERT INTO orders VALUES ({i}); SELECT pg_switch_wal()")
        first.server.query("CHECKPOINT")
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
    assert "removed" in second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NOT_IN_LOG", 20)["trouble"]


def test_a_primary_that_is_to_follow_is_stopped(pair):
    first, second = pair
    take_over(second, 4)
    first.ask("close", timeout_us=5000000)
    assert Writer(first.server, [1]).waits()
    with pytest.raises(Refused):
        first.ask("follow", host=second.server.host, port=second.server.port, epoch=4)
    assert first.server.process.wait(10) == 0


def test_a_switchover_that_runs_out_of_time_does_not_leave_a_server_that_lets_nobody_in(pair):
    first, second = pair
    with second.server.stopped("walreceiver"):
        with pytest.raises(Refused):
            first.ask("close", timeout_us=1500000, target="n2")
        first.wait(lambda o: o["fenced"])
        first.server.process.wait(10)


def test_a_setting_that_was_written_and_never_loaded_does_not_outlive_a_freeze(pair):
    """As a worker leaves it that is killed between ALTER SYSTEM and the reload."""
    first, second = pair
    conninfo = second.server.value("current_setting('primary_conninfo')")
    second.ask("freeze", term=4)
    second.server.query("ALTER SYSTEM SET primary_conninfo = '%s'" % conninfo.replace("'", "''"))
    second.ask("freeze", term=5)
    assert not second.server.query("SELECT 1 FROM pg_file_settings WHERE name = 'primary_conninfo' AND applied AND setting <> ''")


def test_a_promoted_server_that_another_worker_has_left_does_not_count_as_closed(node):
    """That one may have written the open rule, and not have come to load it."""
    worker = node(1)
    promote(worker, 3)
    worker.end()
    worker.server.query("ALTER SYSTEM SET synchronous_standby_names = ''")
    worker.start().wait(lambda o: o["fenced"])
    worker.server.process.wait(10)


def test_a_primary_that_dies_within_a_transaction_with_many_savepoints_comes_back(primary):
    """As a standby it would wait for a list of running transactions that is complete, and nobody is there to write one."""
    with primary.server.connect("app").cursor() as cursor:
        cursor.execute("BEGIN; " + "".join(f"SAVEPOINT s; INSERT INTO orders VALUES ({i}); " for i in range(100)))
        primary.server.query("CHECKPOINT; INSERT INTO orders VALUES (-1)")
        primary.server.kill()
    primary.server.leave_unused_segments()
    primary.server.start()
    assert primary.up()["read_only"] and primary.server.orders() == {-1}


@pytest.mark.full
def test_a_proof_that_fails_leaves_the_old_rule_in_force(pair):
    first, second = pair
    with first.server.stopped("walsender", "n2"):
        with pytest.raises(Refused, match="walsender"):
            rule(first, 3, 2, "n2", "n3")
        seen = first.fresh()
    assert (seen["acks"], seen["acks_enforced"], seen["acknowledgers"]) == (1, True, ["n2"])
