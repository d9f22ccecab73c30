"""A copy of MariaDB or MySQL is whole or fails, and never harms the service."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import pymysql
import pytest

from bed import faults
from bed.backup import Backups
from bed.host import wait_for

pytestmark = pytest.mark.full
PATIENT = "probe_timeout_ms = 120000; standstill_timeout_ms = 120000;\n"  # a restore shares the processors and the disk

# Stands before the real zstd, so that the repository hangs at a known place of the stream.
HANGING = """#!%s
import fcntl, os, subprocess, sys
zstd = subprocess.Popen([%r] + sys.argv[1:], stdin=subprocess.PIPE)
while block := os.read(0, 1 << 16):
    if b"hang here" in block:
        with open(sys.argv[0] + ".gate", "a") as gate:
            print(file=gate, flush=True)
            fcntl.flock(gate, fcntl.LOCK_SH)
    zstd.stdin.write(block)
zstd.stdin.close()
sys.exit(zstd.wait())
"""


def begin(make_cluster, kind):
    """mariadb-backup holds its lock while it sends a MyISAM table. This one is larger than the two parts that a copy holds in memory."""
    cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT)
    backups = Backups(cluster, verify_days=0, threads=1)
    primary = cluster.begin(writer=False)
    primary.server.query("CREATE TABLE shop.big (i INT PRIMARY KEY, b LONGBLOB) ENGINE=" + ("MyISAM" if kind == "mariadb" else "InnoDB"),
                         *("INSERT INTO shop.big VALUES (%d, REPEAT(CONCAT('hang here', UUID()), 25000))" % i for i in range(88)), timeout_s=60)
    cluster.wait_settled()
    backups.begin()
    return cluster, backups, primary, cluster.other(primary)


def start_copy(backups, node, *variables):
    command = backups.command(node, "backup", "now", "--full")
    at = command.index(node.host.program("mhactl"))
    return backups.run.spawn([*command[:at], *variables, *command[at:]], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


@contextlib.contextmanager
def hanging_copy(backups, node):
    node.host.directory("hanging", 0)
    program = node.host.file("hanging/zstd", HANGING % (sys.executable, shutil.which("zstd")), mode=0o755)
    with open(node.host.file("hanging/zstd.gate", "", mode=0o666)) as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        process = start_copy(backups, node, "PATH=%s:%s" % (os.path.dirname(program), os.environ["PATH"]))
        wait_for("the repository hangs", lambda: os.path.getsize(gate.name) or process.poll() is not None, 90)
        assert process.poll() is None, process.stdout.read()
        yield process


def outcome(process, status):
    printed = process.communicate(timeout=120)[0]
    assert process.returncode == status, printed
    return printed


def producers(node):
    return node.host.processes("mariadb-backup") + node.host.processes("tar")


def rebuild(cluster, node):
    result = cluster.mhactl("rebuild", "--node", node.name, node=node, timeout_s=180)
    assert result.returncode == 0, result.stdout + result.stderr
    wait_for("it has new files", node.server.made_anew, 120)
    cluster.wait_in_sync(120)


@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_killed_producer_and_failover(make_cluster, kind):
    cluster, backups, primary, replica = begin(make_cluster, kind)
    copies = backups.copies()
    with hanging_copy(backups, replica) as process:
        os.kill(producers(replica)[0], signal.SIGKILL)
    assert "exit status 137" in outcome(process, 1)
    assert backups.copies() == copies and not list(pathlib.Path(replica.host.dir).glob("clone/*"))

    with hanging_copy(backups, replica) as process:
        primary.server.query("INSERT INTO shop.big VALUES (-1, '')")
        primary.power_off()
        cluster.wait_primary(30, but=primary)
        replica.server.query("INSERT INTO shop.big VALUES (-2, '')", timeout_s=30)
    process.communicate(timeout=120)
    backups.wait_archived()
    with backups.restored(node=replica) as restored:
        assert restored.query("CHECKSUM TABLE shop.big") == replica.server.query("CHECKSUM TABLE shop.big")
    assert not producers(replica) and not list(pathlib.Path(replica.host.dir).glob("clone/*"))


@pytest.mark.separate_users
@pytest.mark.parametrize("kind", ["mariadb"])
def test_an_interrupted_copy_and_one_that_cannot_be_buffered(make_cluster, run, kind):
    faults.own_mounts()
    disk = faults.Disk(run, "small", 400)
    os.chown(disk.folders[0], run.users.agent, run.users.agent)
    cluster, backups, primary, replica = begin(make_cluster, kind)
    copies = backups.copies()
    with hanging_copy(backups, replica) as process:
        process.send_signal(signal.SIGINT)
        assert "the copy was cancelled: the command was interrupted" in outcome(process, 1)
    wait_for("mariadb-backup has ended", lambda: not producers(replica))

    conf = pathlib.Path(backups.conf(primary))
    conf.write_text(conf.read_text().replace('"%s/backup"' % primary.host.dir, '"%s"' % disk.folders[0]))
    with hanging_copy(backups, primary) as process:
        disk.fill()
        primary.server.query("INSERT INTO shop.big VALUES (-1, '')", timeout_s=9)
    assert "cannot buffer the copy in %s: No space left" % disk.folders[0] in outcome(process, 1)
    assert backups.copies() == copies


def test_mariadb_backups_lock_gives_way(make_cluster):
    cluster, backups, primary, replica = begin(make_cluster, "mariadb")
    with hanging_copy(backups, primary) as process:
        with pytest.raises(pymysql.OperationalError, match="Lock wait timeout"):
            primary.server.query("SET lock_wait_timeout = 0", "INSERT INTO shop.big VALUES (-1, '')")
        primary.server.query("INSERT INTO shop.big VALUES (-1, '')", timeout_s=9)
    outcome(process, 0)
    backups.wait_archived()
    with backups.restored() as restored:
        assert restored.query("CHECKSUM TABLE shop.big") == primary.server.query("CHECKSUM TABLE shop.big")

    with hanging_copy(backups, primary) as process, faults.halted(primary.host, "mariadb-backup"):
        primary.server.query("INSERT INTO shop.big VALUES (-2, '')", timeout_s=20)
    assert "mariadb-backup sent nothing" in outcome(process, 1)

    with hanging_copy(backups, primary) as process:
        primary.server.query("BACKUP STAGE START", "BACKUP STAGE END", timeout_s=9)
    assert "gave way" in outcome(process, 1)

    with hanging_copy(backups, primary) as process:
        rebuild(cluster, replica)
    process.communicate(timeout=120)

    # Its log is empty, and then has only a statement of its own.
    for number, statement in enumerate(["DO 0", "FLUSH TABLES"], 100):
        replica.server.query(statement)
        backups.wait_archived()
        outcome(start_copy(backups, replica), 0)
        primary.server.query("INSERT INTO shop.big VALUES (%d, '')" % number)
        backups.wait_archived()
        with backups.restored() as restored:
            assert restored.query("CHECKSUM TABLE shop.big") == primary.server.query("CHECKSUM TABLE shop.big")


@pytest.mark.separate_users
def test_mysql_refusals_and_a_rebuild_during_the_clone(make_cluster, run):
    faults.own_mounts()
    disk = faults.Disk(run, "small", 40)
    cluster, backups, primary, replica = begin(make_cluster, "mysql")
    conf = pathlib.Path(backups.conf(replica))
    text = conf.read_text()
    for folder, cause in ((disk.folders[0], "MB free; make room"), (run.dir + "/missing", "create it, or change clone_dir")):
        conf.write_text(text.replace(replica.host.dir + "/clone", folder))
        assert cause in outcome(start_copy(backups, replica), 1)
    conf.write_text(text)

    primary.server.query("CREATE TABLE shop.flat (i INT PRIMARY KEY) ENGINE=MyISAM", "INSERT INTO shop.flat VALUES (1)")
    assert "ALTER TABLE `shop`.`flat` ENGINE = InnoDB" in outcome(start_copy(backups, primary), 1)
    primary.server.query("ALTER TABLE shop.flat ENGINE = InnoDB")

    # The clone waits for this lock.
    primary.server.query("SET GLOBAL clone_block_ddl = ON")
    with contextlib.closing(primary.server.connect()) as holder:
        holder.cursor().execute("LOCK TABLES shop.flat WRITE")
        process = start_copy(backups, primary)
        wait_for("it clones", lambda: primary.server.running("CLONE LOCAL DATA"))
        primary.server.query("SET GLOBAL clone_block_ddl = OFF")
        rebuild(cluster, replica)
        printed = outcome(process, 1)
    assert len(backups.copies()) == 1 and not os.listdir(primary.host.dir + "/clone"), printed
