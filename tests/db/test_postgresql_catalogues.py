"""A superuser holds a lock on a system catalogue, as LOCK TABLE, VACUUM FULL and REINDEX do. No new session can start meanwhile, on the
standbys neither: they replay the lock, and keep it until they learn that its transaction has ended."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import pytest
from clients import wait_for
from postgresql_server import program
from test_postgresql import node, pair, primary, take_over, timeline  # noqa: F401

pytestmark = [pytest.mark.kinds("postgresql"), pytest.mark.full]
each_catalogue = pytest.mark.parametrize("catalogue", ["pg_authid", "pg_class"])
EVERY_TABLE = """(SELECT string_agg(oid::regclass::text, ', ') FROM pg_class
                  WHERE relkind = 'r' AND relnamespace::regnamespace::text IN ('pg_catalog', 'mha4rdb'))"""


@pytest.fixture(autouse=True)
def no_login_waits_for_ever(monkeypatch):
    monkeypatch.setenv("PGCONNECT_TIMEOUT", "10")


@contextlib.contextmanager
def locked(first, catalogue, second=None):
    """Yields the cursor that holds the lock, once `second` has replayed it."""
    with contextlib.closing(first.server.connect()) as holder, contextlib.closing(first.server.connect()) as flusher:
        flush = "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'test', '')"
        flusher.cursor().execute(flush)
        cursor = holder.cursor()
        cursor.execute(f"BEGIN; LOCK {catalogue}")
        flusher.cursor().execute(flush)
        if second:
            flushed = first.fresh()["executed"]
            second.wait(lambda o: lsn(o["executed"]) >= lsn(flushed))
        yield cursor


def lsn(position):
    return [int(half, 16) for half in position.rpartition("@")[2].split("/")]


def is_told_to_end(pid):
    return int(re.search(r"ShdPnd:\s*(\w+)", open(f"/proc/{pid}/status").read())[1], 16) & 1 << signal.SIGTERM - 1


def checkpoint(*workers):
    for worker in workers:
        worker.server.query("CHECKPOINT")


@each_catalogue
def test_the_lock_is_reported_and_no_server_counts_as_hung(pair, catalogue):  # noqa: F811
    first, second = pair
    with locked(first, catalogue, second) as holder:
        seen = [worker.wait(lambda o: "catalogue" in o["trouble"], 30) for worker in pair]
        assert all(one["state"] == "DB_UP" for one in seen) and seen[0]["open"]
        assert f"kill {holder.connection.get_backend_pid()}" in seen[0]["trouble"] and "kill" not in seen[1]["trouble"]
    for worker in pair:
        worker.wait(lambda o: not o["trouble"], 30)


def test_a_probe_that_needs_the_catalogue_does_not_wait_for_it(primary):  # noqa: F811
    """As between two tables of a VACUUM FULL: the first has emptied every session's caches."""
    with contextlib.closing(primary.server.connect()) as holder:
        with primary.asleep():
            holder.cursor().execute("VACUUM FULL pg_proc")
            holder.cursor().execute("BEGIN; LOCK pg_proc")
        seen = primary.wait(lambda o: o["trouble"], 30)
        assert seen["state"] == "DB_UP" and "catalogue" in seen["trouble"]
    assert primary.wait(lambda o: not o["trouble"], 30)["open"]


@each_catalogue
def test_the_fence_does_not_depend_on_the_lock(primary, catalogue):  # noqa: F811
    with locked(primary, catalogue):
        primary.ask("fence")
        wait_for(lambda: not primary.server.alive())


@each_catalogue
def test_a_standby_takes_over_though_its_receiver_is_slow_to_end(pair, catalogue):  # noqa: F811
    first, second = pair
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    receiver = second.server.pid_of("walreceiver")
    with locked(first, catalogue, second):
        os.kill(receiver, signal.SIGSTOP)
        first.server.kill()
    freeze = second.send("freeze", term=6)
    wait_for(lambda: "lock timeout" in open(second.server.log).read() or is_told_to_end(receiver))
    os.kill(receiver, signal.SIGCONT)
    second.answer(freeze)
    take_over(second, 6)
    assert second.server.orders() == {1}


def has_rehearsed(server):
    return server.query("SELECT pid FROM pg_stat_activity WHERE application_name = 'mha4rdb operations' AND state = 'idle' AND query ~ '^EXPLAIN'")


@pytest.mark.parametrize("worker", ["has followed", "is new"])
def test_a_standby_takes_over_with_every_catalogue_locked(pair, worker):  # noqa: F811
    first, second = pair
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    if worker == "is new":
        second.end()
        second.server.query("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'mha4rdb'")
        second.start().up()
    wait_for(lambda: has_rehearsed(second.server), 20)
    with locked(first, first.server.value(EVERY_TABLE), second):
        first.server.kill()
    take_over(second, 6)
    assert second.server.orders() == {1}


def test_a_reload_is_awaited_by_statements_of_one_message(pair):  # noqa: F811
    """A reload between Parse and Sync would look up default_text_search_config, and wait for a lock on pg_ts_config."""
    _first, second = pair
    second.server.query("ALTER SYSTEM SET log_statement = 'all'")
    second.server.query("SELECT pg_reload_conf()")
    wait_for(lambda: "statement: EXECUTE mha4rdb_look" in open(second.server.log).read())
    second.ask("freeze", term=6)
    assert set(re.findall(r"LOG: +(\w+).*: SELECT extract\(epoch FROM pg_conf_load_time\(\)\) <>", open(second.server.log).read())) == {"statement"}


def test_a_standby_without_a_session_shows_a_command_that_loses_nothing(pair):  # noqa: F811
    first, second = pair
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    with locked(first, "pg_class", second):
        second.end()
        second.start()
        assert "pg_ctl" not in second.wait(lambda o: "catalogue" in o["trouble"], 30)["trouble"]
        first.server.kill()
    promote_as_shown(second)


def test_a_standby_whose_sessions_have_lost_their_caches_shows_it_too(pair):  # noqa: F811
    first, second = pair
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    with second.asleep():
        first.server.query("VACUUM FULL pg_proc")
        with contextlib.closing(first.server.connect()) as writer:
            writer.cursor().execute(acknowledged := "SELECT pg_logical_emit_message(true, 'test', '')")
            with locked(first, "pg_proc"):
                writer.cursor().execute(acknowledged)
                first.server.kill()
    promote_as_shown(second)


def promote_as_shown(worker):
    command = worker.wait(lambda o: "pg_ctl" in o["trouble"], 30)["trouble"].rpartition(": ")[2]
    subprocess.run(worker.server.as_user + command.split(), check=True, cwd="/")
    wait_for(lambda: not worker.server.alive(), 30)  # it is fenced
    worker.server.start()
    assert worker.open(6)["open"] and worker.server.orders() == {1}


@each_catalogue
def test_a_primary_that_crashed_with_the_lock_serves_again(primary, catalogue):  # noqa: F811
    primary.server.query("INSERT INTO orders VALUES (1)", "app")
    checkpoint(primary)
    with locked(primary, catalogue):
        primary.server.kill()
    primary.server.start()
    assert primary.open(4)["open"] and primary.server.orders() == {1}


def test_a_prepared_transactions_name_releases_no_lock(node):  # noqa: F811
    worker = node(1, "-c", "max_prepared_transactions=1")
    worker.open(3)
    checkpoint(worker)
    with contextlib.closing(worker.server.connect()) as other:
        other.cursor().execute("SET synchronous_commit = local; BEGIN; SELECT pg_logical_emit_message(true, 'test', '')")
        with locked(worker, "pg_authid") as holder:
            holder.execute("SELECT pg_current_xact_id()")
            other.cursor().execute("PREPARE TRANSACTION %s", ["\ntx: %s, desc: COMMIT" % holder.fetchone()])
            worker.server.kill()
    worker.server.start()
    assert worker.open(4)["open"]


def test_locks_that_were_released_cost_an_old_primary_nothing(pair):  # noqa: F811
    first, second = pair
    checkpoint(first)
    for statement in ("VACUUM FULL pg_authid", "REINDEX SYSTEM postgres", "BEGIN; LOCK pg_class; ROLLBACK",
                      "BEGIN; SAVEPOINT s; LOCK pg_class; SAVEPOINT t; LOCK pg_authid; COMMIT", "INSERT INTO orders VALUES (1)"):
        first.server.query(statement)
    first.server.kill()
    take_over(second, 4)
    first.server.start()
    assert second.fresh()["executed"].startswith(first.up()["executed"] + ",")


@each_catalogue
def test_a_standby_that_restarts_with_the_lock_comes_back_and_acknowledges_nothing_meanwhile(pair, catalogue):  # noqa: F811
    first, second = pair
    checkpoint(first)
    flushed = first.fresh()["executed"]
    second.wait(lambda o: lsn(o["executed"]) >= lsn(flushed))
    checkpoint(second)
    with locked(first, catalogue, second):
        second.server.kill()
    second.server.start()
    second.up()
    assert first.server.query("SELECT sync_priority FROM pg_stat_replication") == [{"sync_priority": 0}]
    second.follow(first.server, 3)
    first.server.query("INSERT INTO orders VALUES (1)", "app")


# ---- between a failover and the next checkpoint ----

def fill(first, second):
    """The checkpoint that follows a promotion takes a tenth of a second for each page that this makes dirty."""
    second.server.alter("checkpoint_timeout", "1h")
    second.server.alter("bgwriter_lru_maxpages", "0")
    first.server.query("INSERT INTO orders SELECT generate_series(1, 20000)", "app")


def take_over_and_hold_the_checkpoint(worker):
    take_over(worker, 4)  # needs the checkpointer, for the commit rule
    os.kill(worker.server.pid_of("checkpointer"), signal.SIGSTOP)


def kill_before_its_checkpoint(worker):
    worker.server.kill()
    control = subprocess.run([program("pg_controldata"), worker.server.data], capture_output=True, text=True, check=True, env={"LC_ALL": "C"}).stdout
    newest = max(int(path.stem, 16) for path in pathlib.Path(worker.server.data, "pg_wal").glob("*.history"))
    assert int(re.search(r"checkpoint's TimeLineID: *(\d+)", control)[1]) < newest


def test_a_lock_on_the_new_timeline_is_found(pair):  # noqa: F811
    first, second = pair
    fill(first, second)
    first.server.kill()
    take_over_and_hold_the_checkpoint(second)
    with locked(second, "pg_authid"):
        kill_before_its_checkpoint(second)
    second.server.start()
    assert second.open(5)["open"] and len(second.server.orders()) == 20000


def test_a_lock_that_ended_with_the_old_timeline_costs_nothing(pair):  # noqa: F811
    first, second = pair
    fill(first, second)
    with locked(first, "pg_authid", second):
        first.server.kill()
    take_over_and_hold_the_checkpoint(second)
    began = second.server.value("pg_current_wal_lsn()")
    second.server.query("INSERT INTO orders VALUES (0)", "app")
    dump = [program("pg_waldump"), "-p", f"{second.server.data}/pg_wal", "-t", str(timeline(second.server)), "-s", began, "-r", "Standby"]
    # Replay releases the lock at the next list of running transactions, which is logged every 15 seconds.
    wait_for(lambda: b"RUNNING_XACTS" in subprocess.run(dump, capture_output=True).stdout, 60)
    kill_before_its_checkpoint(second)
    second.server.start()
    second.up()
    assert second.server.value("(SELECT timeline_id FROM pg_control_checkpoint())") < int(dump[4])
