"""The dbworker on PostgreSQL servers in ordinary use: left-over settings, full pools, autovacuum, archives, slots and statement logs."""

import contextlib
import os
import pathlib
import re
import subprocess

import psycopg2
import pytest
from clients import wait_for
from dbworker import Refused
from postgresql_server import HBA, REPLICATION_USER, Writer, program, sample
from sql_server import REPLICATION_PASSWORD, SERVER_UID, as_server_user, give
from test_check_postgresql import Node, hba_line
from test_postgresql import node, pair, primary, promote, rule, take_over  # noqa: F401

pytestmark = pytest.mark.kinds("postgresql")


def configure(server, lines):
    with open(os.path.join(server.data, "postgresql.conf"), "a") as f:
        f.write(lines + "\n")
    server.query("SELECT pg_reload_conf()")


def make_pair(node, *options):  # noqa: F811
    first, second = node(1, *options), node(2, *options)
    first.open(3)
    first.server.query("CREATE TABLE orders (v int PRIMARY KEY)", "app")
    second.follow(first.server, 3)
    rule(first, 3, 1, "n2")
    return first, second


def switch_over(old, new, epoch):
    """The old primary is a standby again afterwards, and follows nobody yet."""
    old.ask("close", timeout_us=8000000, target=f"n{new.server.server_id}")
    take_over(new, epoch)
    old.server.start()
    return old.up()


def write_segments(server, count):
    for _ in range(count):
        server.query("SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal()")


# ---- a recovery target ----

def test_replay_is_not_resumed_at_a_recovery_target(pair):  # noqa: F811
    """That would end recovery there, without what the standby has acknowledged since."""
    first, second = pair
    second.server.kill()
    second.server.options += ["-c", "recovery_target_name=restored"]
    second.server.start()
    second.up()
    second.follow(first.server, 3)
    first.server.query("SELECT pg_create_restore_point('restored')")
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    wait_for(lambda: second.server.value("pg_get_wal_replay_pause_state()") == "paused")
    first.server.kill()
    second.ask("freeze", term=4)
    with pytest.raises(Refused, match="recovery_target_name"):
        second.ask("drain")
    with pytest.raises(Refused, match="recovery_target_name"):
        promote(second, 4)
    seen = second.wait(lambda o: "recovery_target_name" in o["trouble"])
    assert not seen["applying"] and "resume" not in seen["trouble"] and second.server.value("pg_is_in_recovery()")
    assert not any("pg_wal_replay_resume" in finding["remedy"] for finding in Node(second).look())
    second.server.kill()
    second.server.options.clear()
    second.server.start()
    second.up()
    take_over(second, 5)
    assert second.server.orders() == {1}


@pytest.mark.full
def test_a_recovery_target_is_reported_before_it_is_reached_and_its_remedy_works(make_server, make_worker):
    server = make_server(1, start=False)
    pathlib.Path(server.data, "standby.signal").touch()
    with open(os.path.join(server.data, "postgresql.conf"), "a") as f:
        f.write("recovery_target_time = '2999-01-01 00:00:00+00'\n")
    worker = make_worker(server.start(closed=False), kill=server.kill_command)
    seen = worker.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_APPLIER_STOPPED")
    assert not seen["applying"]
    server.query(re.search("ALTER SYSTEM .*?;", seen["trouble"])[0])
    server.stop()
    server.start(closed=False)
    assert worker.up()["applying"]


@pytest.mark.full
def test_a_standby_that_pauses_in_its_own_wal_is_stopped(pair):  # noqa: F811
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    second.server.query("SELECT pg_wal_replay_pause()")
    wait_for(lambda: second.server.value("pg_get_wal_replay_pause_state()") == "paused")
    first.server.query("SELECT pg_create_restore_point('restored')")
    first.server.query("INSERT INTO orders VALUES (1)", "app")
    second.server.kill()
    second.server.options += ["-c", "recovery_target_name=restored"]
    with second.asleep():
        second.server.start()
    second.server.process.wait(20)  # its last moment, after it has closed its socket, may be cut short
    assert "shut down in recovery" in subprocess.check_output([program("pg_controldata"), second.server.data], text=True, env={"LC_ALL": "C"})


# ---- a reload that does nothing ----

@pytest.mark.parametrize("may_read", [True, pytest.param(False, marks=pytest.mark.full)])
def test_a_reload_that_is_refused_fails_at_once_with_the_cause(primary, may_read):  # noqa: F811
    """The accounts of 0.2.0 lack the function that reads pg_file_settings."""
    if not may_read:
        primary.server.query("DROP FUNCTION mha4rdb.file_errors")
    rule(primary, 3, 1, "n2")
    configure(primary.server, "log_conections = on")
    with pytest.raises(Refused, match=r"postgresql.conf line \d+: .*unrecognized.*log_conections" if may_read else "pg_file_settings"):
        primary.ask("set_commit_rule", timeout=6, epoch=3, acks=0)


# ---- all connections in use ----

@contextlib.contextmanager
def pool_of_all(server):
    held = []

    def fill():
        with contextlib.suppress(psycopg2.OperationalError):
            while True:
                held.append(server.connect("app"))

    try:
        fill()
        yield fill
    finally:
        for connection in held:
            connection.close()


AGENTS = "FROM pg_stat_activity WHERE usename = 'mha4rdb'"


@pytest.mark.full
def test_the_commit_rule_changes_though_no_connection_is_free(primary):  # noqa: F811
    server = primary.server
    ended = server.value(f"(SELECT array_agg(pid) FILTER (WHERE pg_terminate_backend(pid)) {AGENTS})")
    operations = f"(SELECT max(backend_start) {AGENTS} AND application_name = 'mha4rdb operations' AND pid <> ALL ('{set(ended)}'))"
    wait_for(lambda: server.value(f"EXISTS (SELECT {AGENTS} AND backend_start > {operations} AND state = 'idle')"))  # and the one that proves a rule
    with pool_of_all(server) as fill:
        for acks, names in (1, ["n2"]), (0, []), (1, ["n2"]), (0, []):
            seen = rule(primary, 3, acks, *names)
            assert (seen["acks"], seen["acks_enforced"]) == (acks, True)
            fill()


@pytest.mark.full
def test_a_session_that_cannot_be_opened_again_is_reported(primary):  # noqa: F811
    primary.server.query("ALTER ROLE mha4rdb CONNECTION LIMIT 1")
    primary.server.query(f"SELECT pg_terminate_backend(pid) {AGENTS} AND application_name = 'mha4rdb operations'")
    seen = primary.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_NO_CONNECTION_FREE", 20)
    assert "too many connections" in seen["trouble"]
    primary.server.query("ALTER ROLE mha4rdb CONNECTION LIMIT -1")
    primary.wait(lambda o: not o["trouble"], 20)


# ---- commits that wait ----

@pytest.mark.full
def test_one_standby_that_answers_does_not_hide_commits_that_wait_for_two(pair):  # noqa: F811
    first, _ = pair
    rule(first, 3, 2, "n2", "n3")
    assert Writer(first.server, [1]).waits()
    first.wait(lambda o: o["acknowledgement_wait_ms"] > 3000)


# ---- switchovers ----

def start_autovacuum(node):  # noqa: F811
    """With so few WAL buffers it writes WAL that nobody has flushed, and which is therefore not sent."""
    old, new = make_pair(node, "--autovacuum_vacuum_cost_delay=2", "--autovacuum_vacuum_cost_limit=10",
                         "--wal_keep_size=200MB", "--wal_buffers=32kB", "--wal_writer_delay=10s")
    old.server.query("CREATE TABLE large WITH (autovacuum_enabled = off) AS SELECT n, repeat('x', 200) FROM generate_series(1, 40000) n;"
                     "DELETE FROM large WHERE n % 2 = 0")
    old.server.alter("autovacuum_naptime", "1s")
    old.server.query("CHECKPOINT; ALTER TABLE large RESET (autovacuum_enabled)")
    wait_for(lambda: old.server.value("EXISTS (SELECT FROM pg_stat_progress_vacuum WHERE relid = 'large'::regclass AND heap_blks_scanned > 0)"))
    old.server.alter("autovacuum_naptime", "1h")
    stop = old.server.value("pg_get_functiondef('mha4rdb.stop_server'::regproc)")
    # As on a busy host, the signal is sent late, and its shell is slow to end.
    old.server.query(stop.replace("BEGIN", "BEGIN PERFORM pg_sleep(0.2);").replace("|| postmaster)", "|| postmaster || '; sleep 0.2')"))
    return old, new


@pytest.mark.full
@pytest.mark.parametrize("how", ["long checkpoint", "accounts of 0.2.0"])
def test_a_switchover_during_autovacuum_leaves_the_old_primary_nothing_of_its_own(node, how):  # noqa: F811
    old, new = start_autovacuum(node)
    if how == "accounts of 0.2.0":
        old.server.query("DROP FUNCTION IF EXISTS mha4rdb.end_workers")
    with old.server.stopped("checkpointer") if how == "long checkpoint" else contextlib.nullcontext():
        seen = switch_over(old, new, 4)
    assert new.fresh()["executed"].startswith(seen["executed"] + ",")
    old.follow(new.server, 4)


@pytest.mark.full
def test_a_switchover_waits_neither_for_a_worker_that_stays_nor_for_a_long_checkpoint(node):  # noqa: F811
    old, new = start_autovacuum(node)
    old.server.query("INSERT INTO orders VALUES (1)", "app")
    old.server.query("CREATE OR REPLACE FUNCTION mha4rdb.end_workers() RETURNS void LANGUAGE sql AS ''")
    with old.server.stopped("checkpointer"):
        switch_over(old, new, 4)
    assert new.server.orders() == {1}


@pytest.fixture
def archive(templates, kind):
    path = pathlib.Path(templates(kind).root, f"archive-{os.urandom(4).hex()}")
    path.mkdir()
    give(str(path), SERVER_UID)
    return path


@pytest.mark.full
def test_an_old_primary_archives_the_segments_that_it_still_owed(node, archive):  # noqa: F811
    old, new = make_pair(node, "-c", "archive_mode=on")
    for worker in old, new:
        worker.server.query(f"ALTER SYSTEM SET archive_command = 'test -e ''{archive}/up'' && test ! -e {archive}/%f && cp %p {archive}/%f # 100%%'")
        worker.server.query("SELECT pg_reload_conf()")
    write_segments(old.server, 5)
    owed = {row["name"][:24] for row in old.server.query("SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ '^.{24}.ready'")}
    assert len(owed) >= 5
    switch_over(old, new, 4)
    old.follow(new.server, 4)
    assert min(owed) in old.wait(lambda o: "archive" in o["trouble"], 30)["trouble"]
    (archive / "up").touch()
    old.wait(lambda o: not o["trouble"], 30)
    for name in owed:
        assert (archive / name).read_bytes() == pathlib.Path(old.server.data, "pg_wal", name).read_bytes()


@pytest.mark.full
def test_a_primary_that_fails_to_archive_says_so(node, archive):  # noqa: F811
    """https://github.com/cloudnative-pg/cloudnative-pg/issues/6137"""
    first, _second = make_pair(node, "-c", "archive_mode=on", "-c", f"archive_command=cp %p {archive}/up/%f")
    write_segments(first.server, 2)
    seen = first.wait(lambda o: "the WAL archive lacks" in o["trouble"], 30)
    assert seen["open"] and seen["trouble_kind"] == "DB_TROUBLE_HOUSEKEEPING"
    (archive / "up").mkdir()
    give(str(archive / "up"), SERVER_UID)
    write_segments(first.server, 1)
    first.wait(lambda o: not o["trouble"], 30)


@pytest.mark.full
def test_the_remedy_for_archive_mode_keeps_the_archive_whole_without_the_old_primary(node, archive):  # noqa: F811
    old, new = make_pair(node)
    standby = Node(new)
    standby.configure(f"archive_mode = on\narchive_command = 'cp %p {archive}/%f'")
    standby.restart()
    new.follow(old.server, 3)
    [finding] = [f for f in standby.look() if f["subject"] == "archive_mode"]
    assert not finding["fatal"]
    standby.paste(finding)
    standby.restart()
    new.follow(old.server, 3)
    assert "archive_mode" not in [f["subject"] for f in standby.look()]
    owed = old.server.value("pg_walfile_name(pg_current_wal_insert_lsn())")
    write_segments(old.server, 2)
    old.server.query("INSERT INTO orders VALUES (1)", "app")
    old.server.kill()
    take_over(new, 4)
    wait_for((archive / owed).exists)


# ---- slots ----

@pytest.mark.full
def test_a_slot_that_was_invalidated_for_idleness_is_created_again(pair):  # noqa: F811
    first, second = pair
    if not first.server.query("SELECT 1 FROM pg_settings WHERE name = 'idle_replication_slot_timeout'"):
        return  # none before version 18 does that
    second.ask("freeze", term=3)
    first.server.alter("idle_replication_slot_timeout", "1s")
    with first.asleep():
        wait_for(lambda: first.server.query("CHECKPOINT; SELECT 1 FROM pg_replication_slots WHERE wal_status = 'lost'"))
        first.server.alter("idle_replication_slot_timeout", "0")
        second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
        second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_RECEIVER_FAILS", 30)
    second.wait(lambda o: o["receiving"] and not o["trouble"], 30)


@pytest.mark.full
def test_a_primary_drops_the_invalid_slots_of_the_cluster_only(primary):  # noqa: F811
    server = primary.server
    server.query("SELECT pg_create_physical_replication_slot(name, true) FROM unnest('{mha4rdb_n2, backups}'::text[]) name")
    server.alter("wal_keep_size", "0")
    server.alter("max_slot_wal_keep_size", "1MB")
    write_segments(server, 5)
    server.query("CHECKPOINT; SELECT pg_create_physical_replication_slot('mha4rdb_n3')")
    wait_for(lambda: {row["slot_name"] for row in server.query("SELECT slot_name FROM pg_replication_slots")} == {"backups", "mha4rdb_n3"})


@pytest.mark.full
def test_slots_that_stay_behind_on_a_standby_are_dropped_or_reported(pair):  # noqa: F811
    first, second = pair
    second.server.alter("wal_keep_size", "1MB")
    second.server.alter("max_wal_size", "2MB")
    second.server.query("SELECT pg_create_physical_replication_slot(name, true) FROM unnest('{mha4rdb_n3, backups}'::text[]) name")
    write_segments(first.server, 4)
    seen = second.wait(lambda o: "backups" in o["trouble"], 30)
    assert second.server.query("SELECT slot_name FROM pg_replication_slots") == [{"slot_name": "backups"}]
    second.server.query(re.search("SELECT .*?;", seen["trouble"])[0])
    second.wait(lambda o: not o["trouble"], 30)


# ---- the statement log ----

def test_the_password_is_in_no_statement_log(primary, node):  # noqa: F811
    second = node(2, "-c", "log_statement=all", "-c", "log_min_duration_statement=0", "-c", "log_parameter_max_length_on_error=-1")
    blocked = pathlib.Path(second.server.data, "mha4rdb.pgpass.new")
    blocked.mkdir()
    with pytest.raises(Refused):
        second.follow(primary.server, 3)
    blocked.rmdir()
    second.follow(primary.server, 3)
    log = pathlib.Path(second.server.log).read_text()
    assert "store_password" in log and REPLICATION_PASSWORD not in log


def test_the_sample_of_the_accounts_logs_no_password(make_server):
    """The roles exist already, so the statements that have the passwords fail."""
    server = make_server(1, "--log_statement=all", "--log_min_duration_statement=0", start=False).start(closed=False)
    subprocess.run([program("psql"), "-X", "-h", server.dir, "-p", str(server.port), "-U", "postgres"], input=sample("accounts-postgresql.sql"),
                   text=True, capture_output=True, check=True)
    log = pathlib.Path(server.log).read_text()
    assert 'role "mha4rdb" already exists' in log and "password one" not in log and "password two" not in log


# ---- the server's language ----

@pytest.mark.full
def test_remedies_for_logins_do_not_depend_on_the_language(node, monkeypatch):  # noqa: F811
    """Debian's server speaks German here; one that was built without translations stays with English."""
    monkeypatch.setenv("LANGUAGE", "de")
    worker = node(1, "--lc_messages=C.utf8")
    worker.open(3)
    one = Node(worker)
    one.set_hba(re.sub("local all mha4rdb .*", "local all all peer", HBA))
    [finding] = one.find("account-refused")
    assert hba_line(finding).startswith("local all")
    one.set_hba(HBA.replace("replication,postgres", "postgres"))
    assert " 127.0.0.1/32 " in hba_line(one.find("replication-login")[0])


@pytest.mark.full
def test_a_primary_that_runs_out_of_transaction_ids_says_so(make_server, make_worker):
    """It would refuse all writes, and so would its successor: https://github.com/mediacloud/backend/pull/786"""
    server = make_server(1, "-c", "wal_level=logical", "-c", "autovacuum_naptime=1")
    server.stop()
    server.start(closed=False)
    server.alter("synchronous_standby_names", "")
    server.query("SELECT pg_promote()")
    server.query("SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput')")
    server.stop()
    subprocess.run(as_server_user() + [program("pg_resetwal"), "-x", str(0x7A3 << 20), server.data], check=True, cwd="/")
    commits = pathlib.Path(server.data, "pg_xact/07A3")
    commits.write_bytes(bytes(1 << 18))
    give(str(commits), SERVER_UID)
    server.start(closed=False).stop()  # a standby does not start on what pg_resetwal leaves
    worker = make_worker(server.start(), kill=server.kill_command, replication_user=REPLICATION_USER)
    worker.up()
    worker.open(3)
    seen = worker.wait(lambda o: "transaction IDs" in o["trouble"], 20)
    assert seen["open"] and seen["trouble_kind"] == "DB_TROUBLE_HOUSEKEEPING"
    server.query("SELECT pg_drop_replication_slot('forgotten')")
    subprocess.run([program("vacuumdb"), "-h", server.dir, "-p", str(server.port), "-U", "postgres", "--all"], check=True)
    worker.wait(lambda o: not o["trouble"], 40)
