"""What is special about backups of PostgreSQL: timelines, tablespaces, prepared transactions, the slot, the restored configuration."""

import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest

from bed import postgresql, rows, wire
from bed.backup import SERVICE, Backups
from bed.host import wait_for
from bed.server import as_user
from steps import rewrite
from timelines import force_failover, promote_by_hand, short_of_a_fork

pytestmark = [pytest.mark.full, pytest.mark.separate_users]

SLOT = "SELECT restart_lsn::text FROM pg_replication_slots WHERE slot_name LIKE 'mha4rdb_archive_%'"
FILL = ("CREATE TABLE shop.{0} (t text); ALTER TABLE shop.{0} ALTER t SET STORAGE PLAIN;"
        "INSERT INTO shop.{0} SELECT repeat('x', 4000) FROM generate_series(1, {1} * 250)")


def begin(make_cluster, *statements, writer=False, **options):
    cluster = make_cluster(kind="postgresql", **options)
    backups = Backups(cluster)
    primary = cluster.begin(writer=writer, pace_ms=50)
    primary.server.query("CREATE TABLE shop.item (i int PRIMARY KEY)", *statements, timeout_s=60)
    backups.begin()
    return cluster, backups, primary


def items(server, table="item"):
    return [row["i"] for row in server.query("SELECT i FROM shop.%s ORDER BY i" % table)]


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def insert(node, number):
    node.server.query("INSERT INTO shop.item VALUES (%d)" % number, timeout_s=30)
    return now()


def find(backups, *options):
    return json.loads(backups.mhactl("backup", "find", "--since", "1h", "--output", "json", *options).stdout)["transactions"]


def fail_over(cluster, old, settings=""):
    """Three timelines are skipped, as after promotions that never came about."""
    timeline = old.server.position().timeline
    cluster.other(old).server.query("SELECT mha4rdb.skip_timelines(%d, %d)" % (timeline + 1, timeline + 3))
    old.power_off()
    new = cluster.wait_primary(but=old)
    assert new.server.position().timeline > timeline + 3
    old.server.configure(settings)
    old.power_on()
    cluster.wait_in_sync(120)
    return new


def by_hand(backups, *stop, copy=""):
    """The directory, and how the script ended."""
    host, uid = backups.cluster.client, backups.run.users.database
    home = host.directory("hand%d" % next(backups.numbers), uid)
    shutil.copytree(backups.folder, home + "/shop", ignore=shutil.ignore_patterns(".*"))
    shutil.copy(backups.key, home + "/key")
    subprocess.run(["chown", "-R", str(uid), home], check=True)
    env = {"PATH": postgresql.prefix() + "/bin:/usr/bin", "COPY": copy and os.path.relpath(copy, backups.folder)}
    command = [*backups.with_names, *as_user(backups.run), "bash", "shop/restore-by-hand.sh", "key", "data", *stop]
    return home + "/data", subprocess.run(command, cwd=home, env=env, text=True, capture_output=True, timeout=120)


def restored_by_hand(backups, *stop, **options):
    directory, result = by_hand(backups, *stop, **options)
    assert result.returncode == 0, result.stderr
    return backups.serving(directory)


def test_a_history_that_names_a_timeline_which_was_never_reached(make_cluster):
    cluster, backups, old = begin(make_cluster, writer=True)
    new = short_of_a_fork(cluster, old)
    promote_by_hand(new)
    force_failover(cluster, new)
    old.power_on()
    cluster.wait_in_sync(120)
    backups.wait_copied()
    moment = insert(new, 1)
    backups.wait_archived()
    with backups.restored(moment) as server:
        assert items(server) == [1]


def test_exact_targets_across_skipped_timelines_and_raised_limits(make_cluster):
    cluster, backups, primary = begin(make_cluster, writer=True)
    raised = "max_connections = 450\nmax_prepared_transactions = 5\n"
    moments = [insert(primary, 0)]
    primary.server.query("SELECT pg_switch_wal()", "SELECT pg_logical_emit_message(true, 'long', repeat('x', 3000000))", timeout_s=30)
    for number in (1, 2):
        primary = fail_over(cluster, primary, raised)
        moments.append(insert(primary, number))
    kept = '\nrmgr: Tablespace  len (rec/tot):     40/    40, tx:          7, lsn: 0/03000028, prev 0/02000100, desc: CREATE 1 "/forged"\n'
    primary.server.query(f"BEGIN; INSERT INTO shop.item VALUES (3); PREPARE TRANSACTION '{kept}'",
                         "BEGIN; INSERT INTO shop.item VALUES (4); PREPARE TRANSACTION 'given up'")
    undecided = now()
    primary.server.query("ROLLBACK PREPARED 'given up'", f"COMMIT PREPARED '{kept}'")
    before = set(cluster.writes().keys)
    primary.server.query("DROP TABLE shop.item")
    dropped = wire.now_ns()
    cluster.wait_acknowledged(dropped, count=5)
    cluster.stop_writer()
    after = {ack.key for ack in cluster.writes().acks if ack.sent > dropped}
    backups.wait_archived()
    first_copy, = backups.copies()

    for number, moment in enumerate(moments):
        with backups.restored(moment) as server:
            assert items(server) == list(range(number + 1))
            assert server.position().timeline == primary.server.position().timeline + 100
            assert not server.query("TABLE mha4rdb.epoch")
    directory = backups.new_directory()
    assert "undecided at the target: 2" in backups.mhactl("restore", "--to", undecided, "--into", directory).stdout
    with backups.serving(directory) as server:
        assert items(server) == [0, 1, 2]
        server.query("COMMIT PREPARED 'given up'")
        assert items(server) == [0, 1, 2, 4]
    drop, = [found["target"] for found in find(backups, "--table", "shop.item") if found["destroys"]]
    for restored in (backups.restored(drop), restored_by_hand(backups, drop)):
        with restored as server:
            written = rows.written(server).keys()
            assert items(server) == [0, 1, 2, 3] and before <= written and not after & written
    with restored_by_hand(backups, moments[1]) as server:
        assert items(server) == [0, 1]

    # The standby's last checkpoint is now on an earlier timeline.
    assert cluster.mhactl("switchover", "--to", cluster.other(primary).name, node=primary).returncode == 0
    cluster.wait_in_sync()
    backups.mhactl("backup", "now", node=primary)
    for restored in (backups.restored(), restored_by_hand(backups), restored_by_hand(backups, copy=first_copy)):
        with restored as server:
            assert rows.written(server) == rows.written(primary.server) and not server.has_table("item")


def test_find_knows_tables_and_dropped_databases(make_cluster):
    names = ["a", "nine_long", "eleven_long", "twelve_chars", "Größe", "x" * 63]
    _, backups, primary = begin(make_cluster, *('CREATE TABLE shop."%s" (i int)' % name for name in names),
                                "INSERT INTO shop.item SELECT generate_series(1, 30000)", "CREATE DATABASE one", "CREATE DATABASE two",
                                server_class=postgresql.LargeSegments)
    primary.server.query("INSERT INTO shop.a SELECT generate_series(1, 100)", "DELETE FROM shop.a")
    primary.server.query("DELETE FROM shop.item", "TRUNCATE shop.item", *('DROP TABLE shop."%s"' % name for name in names), "VACUUM FREEZE",
                         "CHECKPOINT", timeout_s=60)
    intact = now()
    # The first is logged as a page's image, the second as a row.
    primary.server.query("DROP DATABASE one", "ALTER DATABASE two CONNECTION LIMIT 5", "DROP DATABASE two", timeout_s=60)
    backups.wait_archived()

    found = find(backups)
    assert {"deletes from postgres.shop.%s (%d rows)" % each for each in (("a", 100), ("item", 30000))} <= {each["summary"] for each in found}
    *tables, one, two = [each for each in found if each["destroys"]]
    assert (one["summary"], two["summary"]) == ("DROP DATABASE one", "DROP DATABASE two")
    for name, expected in zip(["ITEM"] + names, tables, strict=True):
        assert [each for each in find(backups, "--table", "shop." + name) if each["destroys"]] == [expected, one, two], name
    assert find(backups, "--table", "shop.other") == [one, two]
    for target, database in ((intact, "one"), (two["target"], "two")):
        with backups.restored(target) as server:
            assert postgresql.run_all(server.connect(dbname=database), ["SELECT count(*) > 0 AS any FROM pg_class"]) == [{"any": True}]


def test_live_tablespaces_are_never_touched(make_cluster):
    cluster = make_cluster(kind="postgresql")
    backups = Backups(cluster)
    primary = cluster.begin(writer=False)
    backups.begin()
    cluster.other(primary).power_off()  # the hosts share a file system
    places = {name: primary.host.directory(name + ' "space"', cluster.run.users.database, 0o700) for name in ("copied", "logged", "dropped")}

    def create(name):
        primary.server.query("CREATE TABLESPACE %s LOCATION '%s'" % (name, places[name]),
                             "CREATE TABLE shop.{0} TABLESPACE {0} AS SELECT 1 AS i".format(name), timeout_s=60)

    def live_files():
        return {path: path.stat().st_mtime_ns for place in places.values() for path in [pathlib.Path(place), *pathlib.Path(place).rglob("*")]}

    create("copied")
    backups.mhactl("backup", "now", node=primary)
    create("logged")
    create("dropped")
    primary.server.query("DROP TABLE shop.dropped", "DROP TABLESPACE dropped", "INSERT INTO shop.copied VALUES (2)", "CHECKPOINT", timeout_s=60)
    backups.wait_archived()
    before = live_files()
    with backups.restored() as server:
        assert (items(server, "copied"), items(server, "logged")) == ([1, 2], [1])
        segment = max(pathlib.Path(server.datadir, "pg_wal").glob("?" * 24))
        assert segment.read_bytes().count(places["logged"].encode()) == segment.read_bytes().count(places["logged"][1:].encode())
        server.query("DELETE FROM shop.copied", "DROP TABLE shop.logged", "CHECKPOINT")
    _, refused = by_hand(backups)
    assert refused.returncode == 1 and "creates a tablespace in " + places["logged"] in refused.stderr
    with restored_by_hand(backups, refused.stderr.split()[-1]) as server:
        assert items(server, "copied") == [1]
    assert live_files() == before


def test_the_printed_commands_start_a_server_that_dials_nobody(make_cluster):
    """With its configuration in the data directory, as on Red Hat, and without a superuser called postgres."""
    cluster, backups, primary = begin(make_cluster, server_extra="track_commit_timestamp = on\nmax_logical_replication_workers = 0\n")
    standby, uid = cluster.other(primary), cluster.run.users.database
    witness = standby.host.directory("witness", uid)
    standby.host.file("data/postgresql.conf", standby.server.configuration() + "archive_mode = always\narchive_command = 'touch %s/%%f'\n"
                      "shared_preload_libraries = missing\n" % witness, uid)
    backups.mhactl("backup", "now", node=standby)
    insert(primary, 7)
    primary.server.query("CREATE SUBSCRIPTION s CONNECTION 'host=%s' PUBLICATION p WITH (connect = false)" % witness, "ALTER SUBSCRIPTION s ENABLE")
    with contextlib.closing(primary.server.connect()) as session:
        session.cursor().execute("UPDATE pg_authid SET rolname = 'the D''BA' WHERE oid = 10")
        renamed = now()
        session.cursor().execute("UPDATE pg_authid SET rolname = 'postgres' WHERE oid = 10")
    backups.wait_archived()

    def shell(command, **options):
        return subprocess.run(cluster.client.enter(*backups.with_names, "sh", "-c", command), text=True,
                              stdout=subprocess.PIPE, check=True, timeout=60, **options).stdout

    for directory in (backups.new_directory(), backups.new_directory() + " it's $long" * 10):
        printed = backups.mhactl("restore", "--to", renamed, "--into", directory).stdout
        start, connect, stop = re.findall(r"(?m)^  .* env -C .*", printed)
        shell(start)
        try:
            assert shell(connect, input="\\set QUIET\n\\t\\a\nSELECT i, user, pg_xact_commit_timestamp(xmin) < now() FROM shop.item;"
                         "SELECT backend_type FROM pg_stat_activity WHERE backend_type ~ 'logical|archiver|receiver';") == "7|the D'BA|t\n"
            assert not shell("ss -Hltn")
        finally:
            shell(stop)
        assert not os.listdir(witness) and not os.path.exists(directory + "/mha4rdb.pgpass")

    conf = pathlib.Path(backups.conf(standby))
    conf.write_text(conf.read_text().replace(postgresql.prefix(), witness))
    refused = backups.mhactl("restore", "--to", "latest", "--into", backups.new_directory(), node=standby, check=False)
    assert refused.returncode == 1 and "needs the server of PostgreSQL %d" % primary.server.major() in refused.stderr


def test_the_slot_keeps_wal_within_its_bound(make_cluster):
    cluster, backups, primary = begin(make_cluster, data=("db1", "archive"),
                                      server_extra="wal_keep_size = 0\nmax_slot_wal_keep_size = 24MB\nmax_wal_size = 8MB\n")
    if primary.name == "archive":
        assert cluster.mhactl("switchover", "--to", "db1", node=primary).returncode == 0
        cluster.wait_in_sync()
        primary = cluster["db1"]
        backups.wait_archived()
    server = primary.server

    def use_segments(count):
        for _ in range(count):
            server.query("SELECT pg_switch_wal()", "INSERT INTO shop.item SELECT count(*) FROM shop.item", timeout_s=30)
        server.query("CHECKPOINT", timeout_s=30)

    assert server.query("SELECT active FROM pg_replication_slots WHERE slot_name = 'mha4rdb_archive'") == [{"active": True}]
    primary.host.stop(SERVICE)
    use_segments(12)
    end = server.position().lsn
    backups.start(primary)
    backups.wait("the slot follows the archive", lambda: postgresql.lsn(server.value(SLOT)) >= end)
    assert len(backups.files("line-*")) == 1
    assert "mha4rdb backup" not in primary.host.log("database")

    primary.host.stop(SERVICE)
    use_segments(50)
    assert server.value("SELECT sum(size) FROM pg_ls_waldir()") < 34 << 20
    backups.start(primary)
    backups.wait("a new line has a copy and a slot", lambda: backups.files("line-0002*/copy/*/manifest.json") and server.query(SLOT), 120)
    assert "has already been removed" in primary.host.log(SERVICE)
    with backups.restored() as restored:
        assert items(restored) == list(range(62))

    primary.host.stop(SERVICE)
    server.set(max_slot_wal_keep_size=-1)
    wait_for("the unbounded slot is dropped", lambda: not server.query(SLOT))
    backups.start(primary)
    backups.wait_archived()
    assert not server.query(SLOT)


@contextlib.contextmanager
def frozen_in(node, state):
    """Stops that host's backup processes while their walsender is in that state, and gives its row."""
    def send(number):
        for pid in node.host.processes("mha4rdb-backup"):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def sender():
        return node.server.query("SELECT * FROM pg_stat_replication WHERE application_name = 'mha4rdb backup' AND state = '%s'" % state)

    def caught():
        if sender():
            send(signal.SIGSTOP)
            return sender() or send(signal.SIGCONT)

    try:
        yield wait_for("a walsender in state " + state, caught, 60, 0.001)[0]
    finally:
        send(signal.SIGCONT)


def test_walsenders_that_are_killed_or_stuck(make_cluster):
    cluster, backups, primary = begin(make_cluster, FILL.format("large", 100))
    standby = cluster.other(primary)

    def start_copy():
        standby.host.service("now", [standby.host.program("mha4rdb-backup"), "-c", backups.conf(standby), "now"], cluster.run.users.agent)
        standby.host.start("now")

    def check_copy_fails():
        wait_for("the copy ends", lambda: not standby.host.running("now"))
        assert "is complete" not in standby.host.log("now") and len(backups.files("line-*/copy/*/manifest.json")) == 1

    def make_backlog(node):
        node.host.stop(SERVICE)
        node.server.query("UPDATE shop.large SET t = t", timeout_s=120)
        backups.start(node)

    start_copy()
    with frozen_in(standby, "backup") as sender:
        standby.server.query("SELECT pg_terminate_backend(%d, 4000)" % sender["pid"])
    check_copy_fails()
    assert "BASE_BACKUP" in standby.host.log("now")

    start_copy()
    with frozen_in(standby, "backup"):
        make_backlog(primary)
        with frozen_in(primary, "catchup") as sender:
            assert (sender["write_lsn"], sender["flush_lsn"], sender["sync_state"]) == (None, None, "async")
            result = cluster.mhactl("switchover", "--to", standby.name, node=primary)
            assert result.returncode == 0, result.stdout + result.stderr
    check_copy_fails()

    cluster.wait_in_sync()
    make_backlog(standby)
    with frozen_in(standby, "catchup") as sender:
        began = time.monotonic()
        wait_for("the server ends the walsender", lambda: not standby.server.query("SELECT 1 FROM pg_stat_get_activity(%d)" % sender["pid"]))
        assert time.monotonic() - began < 10
    insert(standby, 1)
    backups.wait_archived()
    assert len(backups.files("line-*")) == 1
    with backups.restored() as server:
        assert items(server) == [1] and server.value("SELECT count(*) FROM shop.large") == 25000


def test_a_transaction_larger_than_a_piece(make_cluster):
    """MHA_LARGE_MB=1000 makes it a gigabyte."""
    size_mb = int(os.environ.get("MHA_LARGE_MB", 140))
    _, backups, primary = begin(make_cluster, server_class=postgresql.LargeSegments)
    primary.host.stop(SERVICE)
    primary.server.query(FILL.format("large", size_mb), timeout_s=240)
    backups.start(primary)
    backups.wait_archived(240)
    peaks_kb = [int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path("/proc/%d/status" % pid).read_text())[1])
                for pid in primary.host.processes("mha4rdb-backup")]
    print("peak memory, kB:", peaks_kb)
    assert backups.run.variant != "release" or max(peaks_kb) < 20000
    large, = find(backups)
    assert size_mb < large["bytes"] / 1e6 < size_mb * 1.05
    with backups.restored(large["target"]) as server:
        assert not server.has_table("large")
    with backups.restored(large["target"].replace("before", "after")) as server:
        assert server.query("SELECT count(*) FROM shop.large", timeout_s=120) == [{"count": size_mb * 250}]


def test_a_locale_that_the_restoring_host_lacks_is_named(make_cluster, monkeypatch):
    """https://github.com/bitnami/bitnami-docker-postgresql/pull/94"""
    cluster = make_cluster(kind="postgresql", profile="wan", data=("db1",), arbiter=None)
    live = cluster.data[0].server
    locales = live.environment["LOCPATH"] = live.host.directory("locales", 0)
    shutil.copytree("/usr/lib/locale/C.utf8", locales + "/xx_XX")
    live.write_service(live.before_start)
    backups = Backups(cluster, verify_days=0)
    cluster.begin(writer=False)
    backups.begin()

    def restore(directory):
        return backups.mhactl("restore", "--to", "latest", "--into", directory).stdout

    assert "locale" not in restore(backups.new_directory()).replace(cluster.run.dir, "")
    live.query("CREATE DATABASE far TEMPLATE template0 LOCALE 'xx_XX'", timeout_s=60)
    backups.wait_archived()
    directory = backups.new_directory()
    assert "whose locale this host lacks: xx_XX. " in restore(directory)
    monkeypatch.setenv("LOCPATH", locales)
    with backups.serving(directory) as server:
        server.connect(dbname="far").close()


def test_wal_that_is_damaged_after_it_was_fetched(make_cluster):
    """To the server, a wrong checksum is simply the end of the WAL."""
    cluster, backups, primary = begin(make_cluster, "CREATE TABLE shop.note (t text)", data=("db1",), arbiter=None)
    insert(primary, 1)
    primary.server.query("INSERT INTO shop.note VALUES ('<rotten>')")
    insert(primary, 2)
    backups.wait_archived()
    tools = primary.host.directory("tools", cluster.run.users.database)
    os.symlink(postgresql.tool("pg_controldata"), tools + "/pg_controldata")
    primary.host.file("tools/postgres", '#!/bin/sh\n[ "$1" != --single ] || LC_ALL=C sed -i "s/<rotten>/[rotten]/" "$3"/pg_wal/0*\nexec %s "$@"\n'
                      % postgresql.tool("postgres"), mode=0o755)
    conf = pathlib.Path(backups.conf(primary))
    conf.write_text(conf.read_text().replace(os.path.join(postgresql.prefix(), "bin"), tools))
    result = backups.mhactl("restore", "--to", "latest", "--into", backups.new_directory(), check=False)
    last = re.search(r"the replay ended at (\S+), before the target .* the last target that works is --to before:\1,", result.stderr)
    assert result.returncode == 1 and last, result
    with backups.restored("before:" + last[1]) as server:
        assert items(server) == [1]


# Leads from port 5433 to the server, and asks it for a manifest too.
RELAY = """
import socket, sys, threading
def carry(source, to):
    while data := source.recv(1 << 16):
        to.sendall(data.replace(b"LABEL 'mha4rdb'", b"MANIFEST 'yes' "))
listener = socket.create_server((sys.argv[1], 5433))
print(flush=True)
while near := listener.accept()[0]:
    far = socket.create_connection((sys.argv[1], 5432))
    for ends in (near, far), (far, near):
        threading.Thread(target=carry, args=ends).start()
"""


def test_a_copy_with_messages_that_were_not_asked_for_is_not_kept(make_cluster):
    cluster, backups, primary = begin(make_cluster, data=("db1",), arbiter=None)
    copies = backups.copies()
    relay = cluster.run.spawn(primary.host.enter(sys.executable, "-c", RELAY, primary.host.address), stdout=subprocess.PIPE)
    assert relay.stdout.readline()
    rewrite(primary, "port = 5432", "port = 5433")
    result = backups.mhactl("backup", "now", check=False)
    relay.kill()
    assert result.returncode == 1 and "answer to BASE_BACKUP is not understood" in result.stderr, result
    assert backups.copies() == copies
