"""PostgreSQL is rewound or copied, and what it had alone is set aside; on real servers, from outside."""

import contextlib
import glob
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import postgresql_server
import pytest
from clients import wait_for
from postgresql_node import PostgresNode, check_rewound, phases
from sql_server import AGENT_PASSWORD, BUILD, REPLICATION_PASSWORD, ROOT, SERVER_UID, SINGLE_USER, give

full = pytest.mark.full
mounts = pytest.mark.skipif(SINGLE_USER, reason="needs a file system of its own")
BIG = "CREATE TABLE big AS SELECT i, repeat('x', 500) AS v FROM generate_series(1, 12000) i"


@pytest.fixture(scope="module")
def template():
    made = postgresql_server.Template()
    yield made
    made.remove()


@pytest.fixture
def nodes(template):
    """Makes nodes; all begin on copies of the same files, and are not started."""
    made = []

    def make(**more):
        made.append(PostgresNode(template, len(made) + 1, made, **more))
        return made[-1]

    yield make
    for node in made:
        node.end()


def serve(primary, *standbys, statements=()):
    primary.start()
    primary.promote(2)
    primary.run("CHECKPOINT")  # version 15 cannot rewind a server that has finished none since its promotion
    primary.run("CREATE TABLE orders (v bigint PRIMARY KEY, note text)", "INSERT INTO orders SELECT generate_series(1, 20)",
                "GRANT ALL ON orders TO app", *statements)
    for standby in standbys:
        standby.start()
        standby.follow(primary)
        standby.caught_up(primary)


def fail_over(old, new, *alone):
    """Timelines 3 and 4 are skipped."""
    new.caught_up(old)
    new.stop_following()
    if alone:
        old.run(*alone)
    old.crash()
    new.promote(5)
    new.run("INSERT INTO orders VALUES (500)")


@pytest.fixture
def forked(nodes):
    """An old primary with one row of its own, and the new one."""
    old, new = nodes(), nodes()
    serve(old, new)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    return old, new


def check_rejoins(node, primary):
    assert not node.unfinished() and node.server.value("pg_is_in_recovery()")
    assert not glob.glob(node.path(".mha4rdb*")) + glob.glob(node.path("pg_wal", ".mha4rdb*"))
    node.follow(primary)
    node.caught_up(primary)
    assert node.server.orders() == primary.server.orders()


def check_untouched(node):
    assert not node.unfinished() and not node.set_aside() and not glob.glob(node.path(".mha4rdb*"))
    assert 777001 in node.server.orders()


def saved(node, name="transactions.sql"):
    (folder,) = node.set_aside()
    with open(os.path.join(folder, name)) as f:
        return f.read()


def own_files(node):
    """Makes them differ from any other node's; returns a function that reads them."""
    names = ("postgresql.conf", "pg_hba.conf", "pg_ident.conf", "postgresql.auto.conf", "server.key")
    for name in names:
        with open(node.path(name), "a") as f:
            f.write(f"# of {node.name}\n")
        give(node.path(name), SERVER_UID)
    return lambda: [name for name in names if f"# of {node.name}\n" not in open(node.path(name)).read()]


# ---- the plain ways ----

def test_an_old_primary_is_rewound_under_load(forked):
    old, new = forked
    lost = own_files(old)
    writer = postgresql_server.Writer(new.server, range(10 ** 6, 10 ** 9))
    job = old.receive(new).done()
    new.run("SELECT pg_terminate_backend(%d, 10000)" % writer.pid)
    check_rewound(job)
    assert not lost()
    assert job.saved() == {"path": old.set_aside()[0], "transactions": "1"}
    assert "COPY public.orders (v, note) FROM stdin;\n777001\t\\N\n\\.\n" in saved(old)
    assert "postgres.public.orders: 1 inserted, 0 updated, 0 deleted" in saved(old, "README")
    for path in glob.glob(old.set_aside()[0] + "/*") + old.set_aside():
        assert os.stat(path).st_mode & 0o077 == 0
    check_rejoins(old, new)
    assert 777001 not in old.server.orders() >= set(writer.told)
    for log in (job.log, os.path.join(old.dir, "rebuild.log")):
        assert REPLICATION_PASSWORD not in open(log).read()


@full
def test_a_line_that_ends_just_as_the_wait_for_it_does_is_heard(forked):
    """bash then reports a timeout, although it has taken the line's end. Here that always happens."""
    old, new = forked
    with open(old.script) as f:
        first, rest = f.read().split("\n", 1)
    with open(old.script, "w") as f:
        f.write(first + '\nread() { builtin read "$@" || return; [[ $* != *0.1* ]] || return 142; }\n' + rest)
    check_rewound(old.receive(new).done())
    check_rejoins(old, new)


@full
@pytest.mark.parametrize("how", ["rewinding", "copying"])
def test_no_statement_log_has_a_password(nodes, how):
    old, new = nodes(), nodes()
    serve(old, new)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    if how == "copying":
        new.run(BIG)
        new.server.alter("wal_keep_size", "0")
        new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    for node in old, new:
        for name, value in {"log_statement": "all", "log_replication_commands": "on", "log_parameter_max_length_on_error": "-1"}.items():
            node.server.alter(name, value)
    began = {node: os.path.getsize(node.server.log) for node in (old, new)}  # the test's own primary_conninfo had the password
    assert how in phases(old.receive(new).done())
    logs = {node: open(node.server.log).read()[began[node]:] for node in began}
    assert "pg_filenode_relation" in logs[old] and "pg_read_binary_file" in logs[new]
    assert not [line for log in logs.values() for line in log.splitlines() if REPLICATION_PASSWORD in line or AGENT_PASSWORD in line]


@full
@pytest.mark.parametrize("how", ["rewinding", "copying"])
def test_the_servers_group_can_still_read_its_files(forked, how):
    """Though the donor's cannot: https://github.com/patroni/patroni/issues/1899"""
    old, new = forked
    subprocess.run(["chmod", "-R", "g+rX", old.server.data], check=True)
    if how == "copying":
        new.run(BIG)
        new.server.alter("wal_keep_size", "0")
        new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    assert how in phases(old.receive(new).done())
    closed = subprocess.run(["find", old.server.data, "!", "-perm", "-040", "!", "-name", "mha4rdb.pgpass"], capture_output=True, text=True)
    assert closed.stdout.split()[:5] == []


def test_an_empty_server_is_replaced_behind_a_socket(nodes):
    primary, empty = nodes(), nodes()
    serve(primary)
    empty.server.start(closed=False)
    lost = own_files(empty)
    path = os.path.join(empty.dir, "receive.sock")
    spawner = subprocess.Popen([sys.executable, os.path.join(ROOT, "tests/cluster/bed/spawner.py"), path, *empty.command.split(), "--over-socket"])
    try:
        wait_for(lambda: os.path.exists(path))
        job = empty.receive(primary, receive=f"{BUILD}/mha4rdb-rebuild connect {path}").done()
    finally:
        spawner.kill()
        spawner.wait()
    assert phases(job) == ["saving", "copying", "syncing", "preparing", "starting"]
    assert job.saved() == {} and not empty.set_aside() and not lost()
    check_rejoins(empty, primary)


def test_what_no_user_has_changed_makes_no_folder(nodes):
    old, new = nodes(), nodes()
    serve(old, new)
    with contextlib.closing(old.connect()) as unfinished:
        new.caught_up(old)
        new.stop_following()
        unfinished.cursor().execute("BEGIN; INSERT INTO orders VALUES (777001)")
        old.run("ANALYZE orders", "INSERT INTO mha4rdb.epoch VALUES (3, 'n1', 0)", "BEGIN; DELETE FROM orders; ROLLBACK", "VACUUM orders")
        old.crash()
    new.promote(5)
    job = old.receive(new).done()
    assert job.saved() == {} and not old.set_aside() and "rewinding" in phases(job) and "copying" not in phases(job)
    check_rejoins(old, new)


@full
def test_a_tail_that_has_changed_no_page_is_rewound(nodes):
    """With a checkpoint before it that the old primary's last shutdown makes a restartpoint of."""
    old, new = nodes(), nodes()
    serve(old, new, statements=["CHECKPOINT"])
    fail_over(old, new)
    assert "copying" not in phases(old.receive(new).done())
    check_rejoins(old, new)


@full
def test_a_standby_that_has_not_forked_gets_a_whole_copy(nodes):
    primary, standby = nodes(), nodes()
    serve(primary, standby)
    job = standby.receive(primary).done()
    assert job.saved() == {} and "rewinding" not in phases(job)
    check_rejoins(standby, primary)


@full
@pytest.mark.parametrize("how", ["rewinding", "copying"])
def test_the_donor_is_a_standby_that_has_no_checkpoint_on_the_new_timeline(nodes, how):
    old, new, donor = nodes(), nodes(), nodes()
    serve(old, new, donor, statements=["CHECKPOINT", BIG])  # the checkpoint after the promotion takes minutes
    donor.run("CHECKPOINT")
    donor.stop_following()
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    donor.follow(new)
    if how == "copying":
        open(os.path.join(old.dir, "rebuild.unfinished"), "w").close()
    assert {"rewinding", "copying"} & set(phases(old.receive(donor, primary=new).done())) == {how}
    check_rejoins(old, new)


@full
def test_a_server_that_was_promoted_by_hand_is_made_a_standby_first(nodes):
    primary, other = nodes(), nodes()
    serve(primary, other)
    other.stop_following()
    other.promote()
    other.run("INSERT INTO orders VALUES (777001)")
    primary.run("INSERT INTO orders VALUES (500)")
    other.receive(primary).done()
    assert "777001" in saved(other)
    check_rejoins(other, primary)


@full
def test_two_timelines_of_one_number(nodes):
    """The positions say that one has all of the other."""
    old, one, other = nodes(), nodes(), nodes()
    serve(old, one, other)
    old.server.stop()
    for node in (one, other):
        node.stop_following()
        node.promote()
    other.run("INSERT INTO orders VALUES (777001)")
    one.run(BIG)
    assert one.position().split(",")[:2] == other.position().split(",")[:2]
    other.receive(one).done()
    assert "777001" in saved(other)
    check_rejoins(other, one)


@full
def test_a_copy_that_is_made_during_a_transaction_with_many_savepoints(nodes):
    """No server opens on that copy's own WAL."""
    primary, empty = nodes(), nodes()
    serve(primary)
    empty.start()
    with contextlib.closing(primary.connect()) as connection:
        connection.cursor().execute("BEGIN;" + "".join(f"SAVEPOINT s; INSERT INTO orders VALUES ({v});" for v in range(100, 200)))
        job = empty.receive(primary)
        job.wait("phase", name="starting")
        wait_for(lambda: primary.run("SELECT pid FROM pg_stat_replication WHERE application_name = 'mha4rdb-rebuild'"))
        connection.cursor().execute("COMMIT")
    primary.run("CHECKPOINT")
    job.done()
    assert empty.server.value("current_setting('primary_conninfo')") == "" and REPLICATION_PASSWORD not in open(empty.server.log).read()
    check_rejoins(empty, primary)


# ---- prepared transactions: it takes PostgreSQL 17 or later to lose one ----

def prepare_around_a_checkpoint(node):
    """Only its file tells of the first; the second is replayed from the WAL, whether it has a file or not."""
    node.run("BEGIN", "INSERT INTO orders VALUES (901)", "PREPARE TRANSACTION 'before'", "CHECKPOINT")
    node.run("SELECT pg_current_xact_id()")  # the very first one after a checkpoint is not lost
    node.run("BEGIN", "INSERT INTO orders VALUES (902)", "PREPARE TRANSACTION 'after'")


def check_commits_both(node, epoch):
    node.promote(epoch)
    node.run("COMMIT PREPARED 'before'", "COMMIT PREPARED 'after'")
    assert {901, 902} <= node.server.orders()


@pytest.mark.parametrize("how", ["rewinding", pytest.param("copying", marks=full)])
def test_prepared_transactions_outlive_a_rebuild(nodes, how, capfd):
    old, new = nodes(), nodes()
    for node in (old, new):
        node.server.options += ["-c", "max_prepared_transactions=2"]
    serve(old, new)
    prepare_around_a_checkpoint(old)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    if how == "copying":
        new.server.alter("wal_keep_size", "0")
        new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    assert how in phases(old.receive(new).done())
    assert "may miss prepared transactions" not in capfd.readouterr().err
    check_rejoins(old, new)
    old.stop_following()
    check_commits_both(old, 6)


def test_prepared_transactions_outlive_a_crash_during_a_checkpoint(nodes):
    node = nodes()
    node.server.options += ["-c", "max_prepared_transactions=2"]
    serve(node)
    prepare_around_a_checkpoint(node)
    control = pathlib.Path(node.path("global", "pg_control"))
    before = control.read_bytes()
    node.run("CHECKPOINT")
    node.server.kill()
    node.server.process.wait()
    control.write_bytes(before)  # the last thing that a checkpoint writes
    pathlib.Path(node.path("pg_twophase", "000002E5.bak.old")).touch()  # as long as a real one's name, and nothing to the server
    wait_for(node.starts)
    check_commits_both(node, 3)


# ---- what is set aside ----

def test_rows_of_all_kinds_are_set_aside(nodes):
    old, new = nodes(), nodes()
    other, table = 'a "shop"', '"odd\nname"'
    serve(old, new, statements=['CREATE DATABASE "a ""shop"""', *(f"CREATE TABLE {name} (v int)" for name in ("gone", "moved", "held"))])
    old.run(f"CREATE TABLE {table} (id int, body text, twice int GENERATED ALWAYS AS (2 * id) STORED)", database=other)
    with contextlib.closing(old.connect()) as early, contextlib.closing(old.connect()) as unfinished:
        early.cursor().execute("BEGIN; INSERT INTO orders VALUES (777001, 'before the fork')")
        old.run(*["SELECT pg_logical_emit_message(true, 'mha4rdb', ''), pg_switch_wal()"] * 3)
        new.caught_up(old)
        new.stop_following()
        early.cursor().execute("COMMIT")
        old.run("BEGIN; SAVEPOINT a; INSERT INTO orders VALUES (777002); RELEASE a;"
                "SAVEPOINT b; INSERT INTO orders VALUES (888); ROLLBACK TO b; COMMIT",
                "UPDATE orders SET note = 'once' WHERE v = 3", "UPDATE orders SET note = 'twice' WHERE v = 3", "DELETE FROM orders WHERE v IN (4, 5)",
                "INSERT INTO gone VALUES (1)", "DROP TABLE gone", "INSERT INTO moved VALUES (777003)", "VACUUM FULL moved",
                "INSERT INTO held VALUES (1)", "CREATE TABLE made (v int)", "SELECT pg_logical_emit_message(true, 'outbox', 'x')")
        old.run(f"COPY {table} (id) FROM PROGRAM 'seq 1000'",
                f"INSERT INTO {table} SELECT 0, string_agg(md5(i::text), E'\\n') FROM generate_series(1, 9000) i", database=other)
        rows = old.run(f"SELECT * FROM {table} ORDER BY id", database=other)
        unfinished.cursor().execute("BEGIN; INSERT INTO orders VALUES (999); ALTER TABLE held ADD w int")
        old.crash()
    new.promote(5)
    old.receive(new).done()
    readme, text = saved(old, "README"), saved(old)
    for what in ("postgres.public.orders: 2 inserted, 2 updated, 2 deleted\n", '"odd?name": 1001 inserted', "0 deleted (dropped",
                 "public.held: 1 inserted, 0 updated, 0 deleted (only in the WAL", "pg_catalog.pg_class:", "logical messages: 1"):
        assert what in readme
    assert "-- created, altered or truncated: public.made\n" in text
    new.run("DELETE FROM orders", "CREATE TABLE made (v int)")
    new.psql(text)
    assert set(new.run("SELECT * FROM orders")) == {(777001, "before the fork"), (777002, None), (3, "twice")}
    assert new.run("SELECT * FROM moved") == [(777003,)]
    assert new.run(f"SELECT * FROM {table} ORDER BY id", database=other) == rows
    command = next(line.split() for line in readme.splitlines() if line.startswith("    pg_waldump"))
    records = subprocess.run([postgresql_server.program(command[0]), *command[1:]], cwd=old.set_aside()[0], capture_output=True, text=True).stdout
    assert "desc: INSERT" in records.splitlines()[0]


def test_no_message_or_name_speaks_for_pg_waldump(nodes):
    """This record would say that nothing before it matters."""
    record = "\nrmgr: Standby     len (rec/tot):     50/    50, tx:          0, lsn: 0/03000028, prev 0/02000100, desc: RUNNING_XACTS nextXid 3\n"
    forged, name = 'x"; payload (0 bytes): ' + record, "x: 2026-01-01 00:00:00.000000 UTC" + record
    old, new = nodes(), nodes()
    for node in (old, new):
        node.server.options += ["-c", "max_prepared_transactions=2"]
    serve(old, new)
    with contextlib.closing(old.connect()) as early:
        early.cursor().execute("BEGIN; INSERT INTO orders VALUES (777001, 'before the fork')")
        old.run(*["SELECT pg_logical_emit_message(true, 'mha4rdb', ''), pg_switch_wal()"] * 3)
        new.caught_up(old)
        new.stop_following()
        old.run(f"SELECT pg_logical_emit_message(true, '{forged}', repeat('y', 500))")
        old.run("BEGIN", "INSERT INTO orders VALUES (777003)", f"PREPARE TRANSACTION '{name}'", f"COMMIT PREPARED '{name}'")
        early.cursor().execute("COMMIT")
        old.run("INSERT INTO orders VALUES (777002)")
        old.crash()
    new.promote(5)
    old.receive(new).done()
    assert "postgres.public.orders: 3 inserted" in saved(old, "README") and "logical messages: 1" in saved(old, "README")


@full
def test_what_was_received_and_not_replayed_is_set_aside(nodes):
    old, new, ahead = nodes(), nodes(), nodes()
    serve(old, new, ahead)
    new.stop_following()
    ahead.run("SELECT pg_wal_replay_pause()")
    old.run("INSERT INTO orders VALUES (777001)")
    wait_for(lambda: ahead.server.value(f"pg_last_wal_receive_lsn() >= '{old.lsn()}'"))
    new.promote(5)
    ahead.receive(new).done()
    assert "777001" in saved(ahead)
    check_rejoins(ahead, new)


@full
@pytest.mark.parametrize("offset, damage", [(40, b"\0"), (40, b"x"), (48, b"x")], ids=["zeros", "length", "contents"])
def test_damaged_wal_is_given_up_only_by_the_operator(nodes, offset, damage):
    """A standby is sent zeros when its primary's pg_wal is emptied. What precedes the damage is saved."""
    old, new, ahead = nodes(), nodes(), nodes()
    serve(old, new, ahead)
    new.stop_following()
    ahead.run("SELECT pg_wal_replay_pause()")
    old.run("INSERT INTO orders VALUES (777001)", "SELECT pg_switch_wal()", "INSERT INTO orders VALUES (777002)")
    wait_for(lambda: ahead.server.value(f"pg_last_wal_receive_lsn() >= '{old.lsn()}'"))
    with open(ahead.path("pg_wal", old.server.value("pg_walfile_name(pg_current_wal_flush_lsn())")), "r+b") as f:
        f.seek(offset)  # the first record begins at 40, with its length
        f.write(damage * 64)
    new.promote(5)
    why = ahead.receive(new, timeout_s=30).failed()
    assert "WAL that it has received is damaged" in why and "mhactl rebuild --node %s --discard" % ahead.name in why
    check_untouched(ahead)
    ahead.receive(new, discard=True).done()
    assert "777001" in saved(ahead) and "This folder is incomplete: the WAL that it has received is damaged" in saved(ahead, "README")
    check_rejoins(ahead, new)


@full
def test_what_is_no_longer_in_the_wal_is_given_up_only_by_the_operator(nodes):
    old, new = nodes(), nodes()
    serve(old, new)
    old.server.alter("wal_keep_size", "0")
    fail_over(old, new, "INSERT INTO orders VALUES (777001)", "SELECT pg_switch_wal()", "CHECKPOINT")
    assert "WAL from the fork on has been removed" in old.receive(new).failed()
    check_untouched(old)
    old.receive(new, discard=True).done()
    check_rejoins(old, new)


@full
def test_a_stranger_is_given_up_only_by_the_operator(nodes):
    primary = nodes()
    serve(primary)
    elsewhere = postgresql_server.Template()
    stranger = PostgresNode(elsewhere, 2, [])
    try:
        serve(stranger, statements=["INSERT INTO orders VALUES (777001)"])
        assert "never a replica of this cluster" in stranger.receive(primary).failed()
        assert "never a replica of this cluster" in stranger.receive(primary, abandoned=True).failed()
        check_untouched(stranger)
        stranger.receive(primary, discard=True).done()
        check_rejoins(stranger, primary)
    finally:
        stranger.end()
        elsewhere.remove()


# ---- where pg_rewind does not do it ----

@full
def test_a_server_that_was_not_stopped_cleanly_is_copied(forked):
    old, new = forked
    old.server.stop = lambda: (old.server.process.send_signal(signal.SIGQUIT), old.server.process.wait())
    job = old.receive(new).done()
    assert phases(job)[1:3] == ["rewinding", "copying"] and "shut down cleanly" in open(job.log).read()
    check_rejoins(old, new)


@full
def test_a_donor_without_its_wal_from_the_fork_on(forked):
    old, new = forked
    new.server.alter("wal_keep_size", "0")
    new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    assert "rewinding" not in phases(old.receive(new).done())
    check_rejoins(old, new)


# ---- places ----

def move_wal(node):
    place = os.path.join(node.server.dir, "wal")
    os.rename(node.path("pg_wal"), place)
    os.symlink("../wal", node.path("pg_wal"))
    return place


@full
@pytest.mark.parametrize("how", ["rewinding", "copying"])
def test_tablespaces_and_a_linked_pg_wal_stay_where_they_are(nodes, how):
    old, new = nodes(), nodes()
    wal, there = move_wal(old), old.folder("space=1")
    serve(old, statements=[f"CREATE TABLESPACE far LOCATION '{there}'", "ALTER TABLE orders SET TABLESPACE far"])
    (oid,) = os.listdir(old.path("pg_tblspc"))
    new.start()
    assert "has another server's files" in new.receive(old).failed() and new.server.alive()
    os.symlink(new.folder("space"), new.path("pg_tblspc", oid))
    new.receive(old).done()
    new.follow(old)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    if how == "copying":
        new.server.alter("wal_keep_size", "0")
        new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    assert phases(old.receive(new).done())[1:-1] == ([how] if how == "rewinding" else [how, "syncing", "preparing"])
    assert os.path.realpath(old.path("pg_wal")) == wal and os.readlink(old.path("pg_tblspc", oid)) == there and len(os.listdir(there)) == 1
    assert "777001" in saved(old)
    check_rejoins(old, new)


@full
@pytest.mark.parametrize("place", ["tablespace", "pg_wal", "data"])
def test_what_is_not_the_servers_outlives_a_rebuild(nodes, place):
    """As what pg_upgrade leaves in a tablespace, or an archive beside the WAL. pg_rewind deletes all that the donor lacks."""
    old, new = nodes(), nodes()
    wal, there = move_wal(old), old.folder("space")
    serve(old, statements=[f"CREATE TABLESPACE far LOCATION '{there}'", "ALTER TABLE orders SET TABLESPACE far"])
    new.start()
    os.symlink(new.folder("space"), new.path("pg_tblspc", *os.listdir(old.path("pg_tblspc"))))
    new.receive(old).done()
    new.follow(old)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    folder = {"tablespace": there + "/PG_12_201909212", "pg_wal": wal + "/archive", "data": old.path("pg_archive")}[place]
    subprocess.run(["cp", "-a", old.path("pg_xact"), folder], check=True)
    old.receive(new).done()
    assert os.listdir(folder) == ["0000"]
    check_rejoins(old, new)


@full
def test_a_linked_folder_is_refused_before_anything_is_changed(forked):
    old, new = forked
    os.rename(old.path("pg_xact"), os.path.join(old.server.dir, "xact"))
    os.symlink("../xact", old.path("pg_xact"))
    assert "pg_xact is a link" in old.receive(new).failed() and not old.orders
    check_untouched(old)


@full
@mounts
def test_a_data_directory_that_is_a_mount_point_and_has_no_room(nodes):
    old, new = nodes(mount_mb=200), nodes()
    subprocess.run("mv data/* . && rmdir data && mkdir -m 700 lost+found && chmod 700 .", shell=True, cwd=old.mount, check=True)
    old.command, old.server.kill_command = (text.replace(old.server.data, old.mount) for text in (old.command, old.server.kill_command))
    old.server.data = old.mount
    serve(old, new)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    assert "copying" not in phases(old.receive(new).done())
    subprocess.run(["fallocate", "-l", "120M", old.path("filler")], check=True)
    assert "MB in addition to the old data" in old.receive(new).failed() and old.orders == ["stop", "start"]
    os.unlink(old.path("filler"))
    old.receive(new).done()
    check_rejoins(old, new)


@full
@mounts
def test_wal_that_cannot_be_set_aside_is_not_given_up(forked):
    """The disk has room, but no inode for it."""
    old, new = forked
    top = os.path.join(old.dir, "set-aside")
    os.mkdir(top)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,nr_inodes=3,mode=700", "tmpfs", top], check=True)
    try:
        assert re.search(r"/[0-9A-F]{24} cannot be written: No space left", old.receive(new).failed())
        check_untouched(old)
    finally:
        subprocess.run(["umount", "-l", top], check=True)


# ---- rate, cancel, kill ----

def slow(nodes, how):
    """A rebuild that is in the middle of that phase."""
    old, new = nodes(), nodes()
    serve(old, new)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    new.run(BIG)
    if how == "copying":
        new.server.alter("wal_keep_size", "0")
        new.run("SELECT pg_switch_wal()", "CHECKPOINT")
    lost = own_files(old)
    job = old.receive(new, rate_mb=2)
    job.wait("phase", name=how)
    job.wait("progress")
    return old, new, job, lost


def descendants(pid):
    with contextlib.suppress(OSError), open(f"/proc/{pid}/task/{pid}/children") as f:
        return [each for child in map(int, f.read().split()) for each in (child, *descendants(child))]
    return []


@full
@pytest.mark.parametrize("how", ["rewinding", "copying"])
def test_the_rate_is_kept_and_no_command_line_has_the_password(nodes, how):
    old, new, job, _ = slow(nodes, how)
    lines = b""
    for pid in descendants(job.process.pid):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as f:
            lines += f.read()
    assert b"--progress" in lines and REPLICATION_PASSWORD.encode() not in lines
    job.done()
    began = next(at for at, _, words in job.lines if words.get("name") == how)
    at, _, words = [line for line in job.lines if line[1] == "progress"][-1]
    assert 6e6 < int(words["done_bytes"]) < 2.4e6 * (at - began)
    check_rejoins(old, new)


def test_a_copy_that_is_cancelled_leaves_the_old_data(nodes):
    old, new, job, _ = slow(nodes, "copying")
    tools = descendants(job.process.pid)
    job.cancel()
    assert job.failed() == "cancelled"
    check_untouched(old)
    wait_for(lambda: not [pid for pid in tools if os.path.exists(f"/proc/{pid}/cwd")])


@full
def test_a_donor_that_dies_leaves_the_old_data(nodes):
    old, new, job, _ = slow(nodes, "copying")
    new.server.kill()
    assert "the copy failed: <private>pg_basebackup: error" in job.failed()
    check_untouched(old)


@full
@pytest.mark.parametrize("how, end", [("rewinding", "cancel"), ("rewinding", "kill"), ("rewinding", "kill all"),
                                      ("copying", "kill"), ("copying", "kill all")])
def test_one_that_was_cut_off_is_begun_again(nodes, how, end):
    old, new, job, lost = slow(nodes, how)
    if end == "cancel":
        job.cancel()
        job.failed()
    for pid in {"cancel": [], "kill": [job.process.pid], "kill all": descendants(job.process.pid) + [job.process.pid]}[end]:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    job.process.wait()
    assert old.unfinished()
    assert "rewinding" not in phases(old.receive(new).done())
    assert "777001" in saved(old) and not lost()
    check_rejoins(old, new)


@full
def test_the_script_is_killed_at_each_rename(forked):
    """Again and again on what the one before has left."""
    old, new = forked
    lost, tools = own_files(old), old.folder("tools")
    with open(os.path.join(tools, "mv"), "w") as f:
        f.write(f'#!/bin/sh\necho >>{tools}/count\n[ "$(wc -l <{tools}/count)" != "$LAST" ] || kill -KILL 0\nexec /bin/mv "$@"\n')
    os.chmod(os.path.join(tools, "mv"), 0o755)
    for last in (3, 1, 2, 9, 16):
        old.receive(new, receive=f"PATH={tools}:$PATH LAST={last} {old.command}").failed()
        assert old.unfinished() and not os.path.exists(old.path("global"))
        os.unlink(os.path.join(tools, "count"))
    old.receive(new).done()
    assert "777001" in saved(old) and not lost()
    check_rejoins(old, new)


@full
def test_a_donor_that_hangs_ends_it(nodes):
    old, new, job, _ = slow(nodes, "copying")
    job.cancel()
    job.failed()
    job = old.receive(new, rate_mb=2, timeout_s=10).copying()
    sender = new.server.value("(SELECT pid FROM pg_stat_progress_basebackup)")
    os.kill(sender, signal.SIGSTOP)
    began = time.monotonic()
    assert "no progress for 10 s" in job.failed() and time.monotonic() - began > 9
    check_untouched(old)


# ---- mistakes ----

@full
def test_mistakes_change_nothing(forked):
    old, new = forked
    assert "rebuild.receive is not set" in old.receive(new, receive="").failed()
    assert "name the right one with --datadir=" in old.receive(new, receive=new.command).failed()
    assert "none.sock" in old.receive(new, receive=f"{BUILD}/mha4rdb-rebuild connect {old.dir}/none.sock").failed()
    assert "no pg_hba.conf entry for host" in old.receive(new, receive=old.command.replace("=postgres", "=app")).failed()
    assert not old.orders
    check_untouched(old)


@pytest.mark.parametrize("verb, directory, empty", [("failure", ".", True), ("failure", "misspelt", False), ("rows", ".", False)])
def test_the_script_calls_only_a_directory_empty_that_it_has_seen(verb, directory, empty, tmp_path):
    """That answer makes a rebuild advise initdb."""
    done = subprocess.run([os.path.join(ROOT, "packaging/libexec/postgresql-receive"), f"--datadir={tmp_path / directory}"], input=f"go {verb}\n",
                          capture_output=True, text=True)
    assert done.stdout.startswith(">its data directory holds no database" if empty else "failed")


@pytest.mark.parametrize("line", ["xids {1}'; SELECT 1", "relation 1 2 x {}", "file ../PG_VERSION", "space 0 a[$(true)] -", "go home", "what now"])
def test_the_script_takes_no_request_that_it_does_not_know(line, tmp_path):
    done = subprocess.run([os.path.join(ROOT, "packaging/libexec/postgresql-receive"), f"--datadir={tmp_path}"], input=line + "\ngo rows\n",
                          capture_output=True, text=True)
    assert done.returncode == 1 and done.stdout.startswith("failed") and "not understood" in done.stdout
