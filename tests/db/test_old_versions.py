"""Servers that the preflight finds too old are upgraded as its remedy says, with their data. `make old-versions` fetches them and runs this."""

import os
import re
import shutil
import subprocess

import pytest

import mysql_server
import postgresql_server
from clients import create_orders, values
from dbworker import Refused, cures
from kinds import each_template
from postgresql_server import REPLICATION_USER, program, sample
from sql_server import SERVER_UID, give
from test_backup_locks import writes

OLD = os.environ.get("MHA_OLD_SERVERS")
__test__ = bool(OLD)
pytestmark = pytest.mark.full


@pytest.fixture
def templates():
    """Made by the version that is installed when a test asks for its first server."""
    yield from each_template()


def fatal(worker):
    return [f for f in worker.ask("check", 30)["findings"] if f["fatal"]]


def remedy(worker):
    (finding,) = [f for f in fatal(worker) if f["name"] == "version"]
    print("%(problem)s\n    %(remedy)s" % finding)
    return finding["remedy"]


# ---- MySQL ----

def install_mysql(monkeypatch, version):
    prefix = os.path.join(OLD, "mysql-server+" + version)
    monkeypatch.setattr(mysql_server, "PROGRAM", [
        os.path.join(prefix, "bin/mysqld"), "--no-defaults", f"--plugin-dir={prefix}/lib/plugin", f"--lc-messages-dir={prefix}/share/mysql",
        "--secure-file-priv=NULL", "--loose-mysqlx=OFF", "--plugin-load-add=semisync_source.so;semisync_replica.so;mysql_clone.so",
        "--replica-preserve-commit-order=ON", "--replica-parallel-workers=4"])


def known_then(options):
    return tuple(option.replace("redo-log-capacity=8M", "log-file-size=4M") for option in options)


@pytest.mark.kinds("mysql")
@cures("version")
def test_mysql_whose_applier_does_not_start(monkeypatch, make_server, make_worker):
    """The replica first. Afterwards it follows, which it could not before."""
    monkeypatch.setattr(mysql_server, "SMALL", known_then(mysql_server.SMALL))
    monkeypatch.setattr(mysql_server.Server, "OPTIONS", known_then(mysql_server.Server.OPTIONS))
    install_mysql(monkeypatch, "8.0.26")
    first, second = make_worker(make_server(1)), make_worker(make_server(2))
    first.open(3)
    create_orders(first.server)
    assert writes(first.server, 1)
    second.up()
    with pytest.raises(Refused, match="replica_preserve_commit_order"):
        second.follow(first.server, 3)

    for worker in (second, first):
        assert remedy(worker).startswith("upgrade to MySQL 8.0.27 or a later 8.0   ")
        worker.server.stop()
        install_mysql(monkeypatch, "8.0.28")
        worker.server.start()
        worker.up()
        assert fatal(worker) == []
    first.open(4)
    second.follow(first.server, 4)
    assert writes(first.server, 2)
    second.catch_up(first.server)
    assert values(second.server) == {1, 2}


@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("also_loaded", ["", ";semisync_source.so;semisync_replica.so"])
def test_mysql_with_the_old_semi_sync_plugins(monkeypatch, make_server, make_worker, also_loaded):
    """They keep the new ones from loading, whether the options name those or not: the remedy says so, and works."""
    monkeypatch.setattr(mysql_server, "SMALL", known_then(mysql_server.SMALL))
    monkeypatch.setattr(mysql_server.Server, "OPTIONS", known_then(mysql_server.Server.OPTIONS))
    install_mysql(monkeypatch, "8.0.28")
    server = make_server(1, "--plugin-load=mysql_clone.so")
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        for role in ("master", "slave"):
            c.execute(f"INSTALL PLUGIN rpl_semi_sync_{role} SONAME 'semisync_{role}.so'")
    server.stop()
    server.start("--plugin-load=mysql_clone.so" + also_loaded)
    worker = make_worker(server)
    found = [f for f in fatal(worker) if f["name"] == "plugin"]
    assert len(found) == 2 and all(old in f["problem"] for old, f in zip(("rpl_semi_sync_master", "rpl_semi_sync_slave"), found)), found
    with server.root() as c:
        for statement in [s for f in found for s in f["remedy"].split("   ")[0].split(";") if s]:
            c.execute(statement)
    server.stop()
    server.start("--plugin-load=mysql_clone.so;" + ";".join(re.search(r"plugin_load_add = (\S+)", f["remedy"]).group(1) for f in found))
    worker.up()
    assert fatal(worker) == []


# ---- PostgreSQL: the distribution's is the new one ----

def add_order(server, value):
    server.query(f"CREATE TABLE IF NOT EXISTS orders (v int PRIMARY KEY); INSERT INTO orders VALUES ({value})", user="app")


def expect_service(worker):
    worker.up()
    assert fatal(worker) == []
    worker.open(3)
    add_order(worker.server, 2)
    assert worker.server.orders() == {1, 2}


def old_postgresql(monkeypatch, make_server, make_worker, version):
    """The worker of a closed server with one order."""
    monkeypatch.setenv("MHA_POSTGRESQL", os.path.join(OLD, "postgresql+" + version))
    server = make_server(1, start=False).start(closed=False)
    add_order(server, 1)
    server.stop()
    return make_worker(server.start(), replication_user=REPLICATION_USER)


@pytest.mark.kinds("postgresql")
@cures("version")
def test_postgresql_of_an_early_minor_version(monkeypatch, make_server, make_worker):
    worker = old_postgresql(monkeypatch, make_server, make_worker, "15.11")
    worker.up()
    assert remedy(worker).startswith("upgrade to PostgreSQL 15.13 or later")
    worker.server.stop()
    monkeypatch.delenv("MHA_POSTGRESQL")
    worker.server.start()
    expect_service(worker)


def accounts_for_14(name):
    """What is left of the accounts when the errors are passed over, as psql does."""
    return re.sub(r"(?m)^GRANT (ALTER SYSTEM|pg_checkpoint) .*", "", sample(name))


def pg_upgrade(server, old_programs):
    """Into a new data directory, which gets the old one's configuration and its place."""
    new = server.data + ".new"
    os.mkdir(new)
    give(new, SERVER_UID)
    for command in ([program("initdb"), "-D", new, "-U", "postgres", "--no-sync", "--no-locale", "--wal-segsize=1"],
                    [program("pg_upgrade"), "-U", "postgres", "-b", old_programs, "-d", server.data, "-D", new, "-p", str(server.port),
                     "-P", str(server.port)]):
        done = subprocess.run(server.as_user + command, cwd=server.dir, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
    for name in ("postgresql.conf", "pg_hba.conf"):
        shutil.copyfile(os.path.join(server.data, name), os.path.join(new, name))
    shutil.rmtree(server.data)
    os.rename(new, server.data)


@pytest.mark.kinds("postgresql")
@cures("version")
def test_postgresql_14(monkeypatch, make_server, make_worker):
    """A closed server is a standby, which pg_upgrade refuses."""
    monkeypatch.setattr(postgresql_server, "sample", accounts_for_14)
    worker = old_postgresql(monkeypatch, make_server, make_worker, "14")
    server, old_programs = worker.server, os.path.dirname(program("postgres"))
    worker.up()
    assert re.match("upgrade to PostgreSQL 15 or later   .*stop mha4rdb-agent.*pg_promote.*pg_upgrade.*accounts-postgresql.sql", remedy(worker))
    worker.end()
    assert server.value("pg_promote()")
    server.stop()
    monkeypatch.delenv("MHA_POSTGRESQL")
    pg_upgrade(server, old_programs)
    server.start(closed=False)
    subprocess.run([program("psql"), "-X", "-h", server.dir, "-p", str(server.port), "-U", "postgres"], input=sample("accounts-postgresql.sql"),
                   text=True, check=True)
    server.stop()
    server.start()
    worker.start()
    expect_service(worker)
