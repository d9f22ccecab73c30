"""mhactl rebuild --from-backup"""

import os
import pathlib
import re
import shutil
import signal
import stat
import subprocess

import pytest

from bed.backup import SERVICE, Backups
from bed.host import wait_for
from bed.server import create_schema
from steps import caught_up
from tiers import SERVERS

pytestmark = pytest.mark.full
every_kind = pytest.mark.parametrize("kind", SERVERS)


def rebuild(node):
    return "rebuild", "--node", node.name, "--from-backup"


def refused(backups, node, *options, on=None):
    result = backups.mhactl(*rebuild(node), *options, node=on or node, check=False)
    assert result.returncode == 1, result.stdout + result.stderr
    return result.stderr


def leftovers(node):
    return [path for pattern in (".mha4rdb-*", "rebuild.unfinished", "restore.sock") for path in pathlib.Path(node.host.dir).rglob(pattern)]


def begin(make_cluster, kind):
    """The logs are outside the data directories."""
    cluster = make_cluster(kind=kind, rejoin="manual")
    for node in cluster.data:
        if kind == "postgresql":
            node.server.move_wal()
        else:
            node.server.move_logs()
    backups = Backups(cluster)
    primary = cluster.begin(pace_ms=50)
    backups.begin()
    return cluster, backups, primary, cluster.other(primary)


def switch_over(cluster, old):
    cluster.wait_in_sync()
    caught_up(cluster, cluster.other(old))
    result = cluster.mhactl("switchover", node=old)
    assert result.returncode == 0, result.stdout + result.stderr
    cluster.wait_primary(but=old)
    cluster.wait_in_sync()


@every_kind
def test_a_former_primary_with_errant_transactions(make_cluster, kind):
    cluster, backups, node, primary = begin(make_cluster, kind)
    assert "is the primary" in refused(backups, node)
    switch_over(cluster, node)
    assert "as root on %s itself" % node.name in refused(backups, node, on=primary)
    assert "leave out --datadir" in refused(backups, node, "--datadir", primary.server.datadir)
    own = pathlib.Path(node.server.datadir, "notes.txt")
    own.write_text("the operator's")
    uuid = kind == "mysql" and node.server.variable("server_uuid")
    node.server.make_errant("errant")
    backups.wait_archived()
    wait_for("the server is up", node.server.answers, 60)

    output = backups.mhactl(*rebuild(node), node=node).stdout
    assert "errant" in pathlib.Path(re.search(r"are saved in (.*)\.\n", output)[1], "transactions.sql").read_text(errors="replace")
    assert not node.server.has_errant()
    assert "from the backup" in node.host.log("agent") and "asks for a copy" not in primary.host.log("agent")
    assert own.read_text() == "the operator's" and not leftovers(node)
    assert not uuid or node.server.variable("server_uuid") == uuid
    if kind != "postgresql":  # nothing of the discarded database is in the way
        primary.server.query("CREATE DATABASE errant")
    switch_over(cluster, primary)
    backups.wait_archived()
    assert len(backups.files("line-*")) == 1
    assert not cluster.harm()


@pytest.mark.parametrize("kind", ["mariadb"])
def test_the_primary_has_a_gtid_that_no_log_of_its_has(make_cluster, kind):
    """After a promotion by hand. Once it has been a replica again, only its own agent knows of that one."""
    cluster = make_cluster(kind=kind, rejoin="auto")
    first, second = cluster.data
    first.server.start_open()
    first.server.query("SET GLOBAL gtid_slave_pos = '0-77-10'")
    create_schema(first.server)
    backups = Backups(cluster)
    assert cluster.begin(pace_ms=50) is first
    for old in (first, second):
        switch_over(cluster, old)
    backups.begin()
    backups.wait_archived()
    backups.mhactl(*rebuild(second), node=second)
    assert "from the backup" in second.host.log("agent") and "0-77-10" in second.server.variable("gtid_binlog_state")
    switch_over(cluster, first)
    backups.wait_archived()
    assert len(backups.files("line-*")) == 1 and not cluster.harm()


@every_kind
def test_killed_with_half_of_the_files_moved(make_cluster, kind):
    cluster, backups, primary, node = begin(make_cluster, kind)
    tools = node.host.directory("tools", cluster.run.users.database)
    node.host.file("tools/mv", '#!/bin/sh\ncase "$*" in *.mha4rdb-new/shop\\ * | *.mha4rdb-new/pg_xact\\ *)\n'
                   ': >%s/reached; exec tail -s 0.1 --pid=$PPID -f /dev/null ;; esac\nexec /bin/mv "$@"\n' % tools, cluster.run.users.database, 0o755)
    command = backups.command(node, *rebuild(node))
    command.insert(command.index(node.host.program("mhactl")), "PATH=%s:/usr/sbin:/usr/bin:/sbin:/bin" % tools)
    process = cluster.run.spawn(command, stdin=subprocess.DEVNULL)
    wait_for("the files are being moved", lambda: os.path.exists(tools + "/reached") or process.poll() is not None, 180)
    assert "from a backup already" in refused(backups, node)
    process.kill()
    process.wait()
    wait_for("the status shows it", lambda: "did not finish" in cluster.mhactl("status", node=node).stdout, 30)
    assert not node.server.answers()

    backups.mhactl(*rebuild(node), node=node)
    cluster.wait_in_sync()
    assert not leftovers(node)
    assert not cluster.harm()


def keep_down(node):
    """Returns what lets the server start again."""
    config = pathlib.Path(node.server.config_file)
    good = config.read_text()
    node.server.configure("innodb_page_size=8192\n")
    node.host.kill("database")
    return lambda: config.write_text(good)


def run_unasked(backups, node, meanwhile, *command):
    """The server cannot be asked where its logs are, and its option file is not in a usual place. Returns the exit status and the output."""
    process = backups.cluster.run.spawn(backups.command(node, *command, "--datadir", node.server.datadir),
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert any("unpacking" in line for line in process.stdout)
    process.send_signal(signal.SIGSTOP)
    meanwhile()
    process.send_signal(signal.SIGCONT)
    said = process.communicate(timeout=120)[0]
    return process.returncode, said


@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_old_logs_that_reach_beyond_the_backup_are_not_believed(make_cluster, kind):
    def catch_up():
        let_start()
        primary.server.query("CREATE TABLE shop.later (i INT)", timeout_s=60)
        wait_for("the old server has it", lambda: node.server.answers() and node.server.has_table("later"), 90)

    cluster, backups, primary, node = begin(make_cluster, kind)
    cluster.wait_in_sync()
    let_start = keep_down(node)
    backups.wait_archived()
    status, said = run_unasked(backups, node, catch_up, *rebuild(node))
    if kind == "mysql":
        assert status == 1 and "old binary logs" in said and "from a donor" in said, said
        cluster.wait_in_sync(120)
    else:
        assert status == 0, said
    switch_over(cluster, primary)
    assert node.server.has_table("later") and not cluster.harm()


def rebuild_while_behind(backups, primary, node, datadir):
    """The backup has the table `later`, and the node's old data does not. Returns the exit status and the output."""
    let_start = keep_down(node)
    primary.server.query("CREATE TABLE shop.later (i INT)", timeout_s=60)
    backups.wait_archived()
    since = len(node.host.log("agent"))
    process = backups.cluster.run.spawn(backups.command(node, *rebuild(node), "--datadir", datadir),
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert any("leave the sync set" in line for line in process.stdout)
    wait_for("it is set aside, so it cannot catch up", lambda: "rebuil" in node.host.log("agent")[since:], 30, 0.002)
    let_start()
    said = process.communicate(timeout=120)[0]
    return process.returncode, said


@pytest.mark.parametrize("kind", ["mariadb"])
def test_old_logs_that_end_before_the_backup_are_not_continued(make_cluster, kind):
    """MariaDB's replicas would skip the hole."""
    cluster, backups, primary, node = begin(make_cluster, kind)
    cluster.wait_in_sync()
    node.server.query(*["FLUSH LOCAL BINARY LOGS"] * 5)  # a new log does not get that far
    old = node.server.binlogs()[-1]
    status, said = rebuild_while_behind(backups, primary, node, node.server.datadir)
    assert status == 0, said
    assert old not in node.server.binlogs()
    switch_over(cluster, primary)
    assert node.server.has_table("later") and not cluster.harm()


@pytest.mark.parametrize("kind", ["mariadb"])
def test_old_data_does_not_get_the_backups_position(make_cluster, kind):
    """--datadir names a directory that the server no longer uses, so it comes back with what it had."""
    cluster, backups, primary, node = begin(make_cluster, kind)
    cluster.wait_in_sync()
    unused = node.server.datadir + ".before"
    for folder in (unused, unused + "/mysql"):
        os.mkdir(folder)
        shutil.chown(folder, os.stat(node.server.datadir).st_uid, os.stat(node.server.datadir).st_gid)
    status, said = rebuild_while_behind(backups, primary, node, unused)
    cluster.wait_in_sync(120)
    switch_over(cluster, primary)
    assert node.server.has_table("later") and not cluster.harm()
    assert status == 1 and "--datadir" in said, said


@pytest.mark.separate_users
@pytest.mark.parametrize("kind", ["mariadb"])
def test_old_logs_are_not_believed_after_a_restore_over_the_cluster(make_cluster, kind):
    cluster, backups, primary, node = begin(make_cluster, kind)
    cluster.stop_writer()
    primary.server.query("CREATE TABLE shop.earlier (i INT)", timeout_s=60)
    target = backups.moment()
    wait_for("that second is over", lambda: backups.now() > target.timestamp() + 1)
    primary.server.query("CREATE TABLE shop.later (i INT)", timeout_s=60)
    cluster.wait_feature_level(5, 60)
    let_start = keep_down(node)
    backups.wait_archived()
    status, said = run_unasked(backups, node, let_start, "restore", "--to", target.isoformat(), "--over", "--yes", "--no-undo")
    assert status == 0, said
    cluster.wait_in_sync(90)
    node.server.query("CREATE TABLE shop.last (i INT)", timeout_s=60)
    backups.wait("the new line's copy, whose lock keeps a switchover off", lambda: backups.files("line-0002-*/copy/*/manifest.json"))
    switch_over(cluster, node)
    assert [primary.server.has_table(name) for name in ("earlier", "later", "last")] == [True, False, True]


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_server_that_cannot_tell_the_name_of_its_log(make_cluster, kind):
    """It does not find the restored GTID state, and gtid_slave_pos has only the last primary's part of that."""
    cluster = make_cluster(kind=kind, rejoin="manual")
    backups = Backups(cluster)
    node = cluster.begin(pace_ms=50)
    primary = cluster.other(node)
    backups.begin()
    switch_over(cluster, node)
    own, = (item for item in node.server.variable("gtid_binlog_state").split(",") if item.split("-")[1] == str(node.server.server_id))
    let_start = keep_down(node)
    primary.server.query("CREATE TABLE shop.later (i INT)", timeout_s=60)
    backups.wait_archived()
    assert "name that with --datadir" in refused(backups, node)
    status, said = run_unasked(backups, node, let_start, *rebuild(node))
    assert status == 0, said
    assert own in node.server.variable("gtid_binlog_state").split(",")
    switch_over(cluster, primary)
    assert node.server.has_table("later") and not cluster.harm()


def discard_log(cluster, primary):
    server = primary.server
    if cluster.kind == "postgresql":
        last = server.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        server.set(wal_keep_size="0")
        server.query("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active")
    else:
        last = server.query("SHOW BINARY LOGS")[-1]["Log_name"]
        server.query("FLUSH BINARY LOGS")

    def gone():
        if cluster.kind == "postgresql":
            server.query("SELECT pg_switch_wal()", "CHECKPOINT", timeout_s=30)
            return not os.path.exists(os.path.join(server.datadir, "pg_wal", last))
        server.query("PURGE BINARY LOGS TO '%s'" % server.query("SHOW BINARY LOGS")[-1]["Log_name"])
        return last not in [row["Log_name"] for row in server.query("SHOW BINARY LOGS")]

    wait_for("the log is gone", gone, 60, 0.5)


@every_kind
def test_the_primary_has_discarded_the_log_since(make_cluster, kind):
    cluster, backups, primary, node = begin(make_cluster, kind)
    primary.host.stop(SERVICE)
    primary.server.query("CREATE TABLE shop.later (i INT PRIMARY KEY)")
    discard_log(cluster, primary)
    pid = node.server.pid()
    assert re.search("no files were replaced: .* no longer reaches back", refused(backups, node))
    assert node.server.pid() == pid and not leftovers(node)
    cluster.wait_in_sync()

    # The remedy works, even with the socket of a killed restore in the way.
    stale = os.path.join(node.host.dir, "agent/restore.sock")
    os.mknod(stale, stat.S_IFSOCK | 0o600)
    os.chown(stale, cluster.run.users.agent, -1)
    result = cluster.mhactl("rebuild", "--node", node.name, "--watch", node=primary, timeout_s=240)
    assert result.returncode == 0, result.stdout + result.stderr
    cluster.wait_in_sync()
    assert not cluster.harm()
