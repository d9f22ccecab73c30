"""Remedies of the preflight, carried out on servers with their workers."""

import contextlib
import os
import re
import subprocess
import threading

import pymysql
import pytest

import mariadb_server
import series
from clients import INNODB_TRX_S, Writer, create_orders, end_receivers, values, wait_for
from dbworker import cures
from sql_server import AGENT_PASSWORD, NODES, REPLICATION_PASSWORD
from test_backup_locks import CASES, hold, writes
from test_check import run_remedy, run_until_killed
from test_replica import held_applier, with_certificate
from test_secrets import LONG
from test_tls import WITHOUT_TLS

pytestmark = [pytest.mark.full, pytest.mark.kinds("mariadb", "mysql")]


def named(worker, name, **request):
    return [f for f in worker.ask("check", **request)["findings"] if f["name"] == name]


def find(worker, name, **request):
    """The finding of that name. Some are reported only after a while."""
    wait_for(lambda: named(worker, name, **request), every_s=INNODB_TRX_S)
    finding = named(worker, name, **request)[0]
    print(f"{name}: {finding['problem']}\n    {finding['remedy']}")
    return finding


def gone(worker, name, **request):
    wait_for(lambda: not named(worker, name, **request), every_s=INNODB_TRX_S)


def restart(worker, settings=""):
    """With these lines more in agent.conf."""
    worker.process.kill()
    worker.process.wait()
    with open(worker.config) as f:
        text = f.read()
    with open(worker.config, "w") as f:
        f.write(text.replace("database = {\n", "database = {\n" + settings))
    worker.start().up()


# ---- what a start brings ----

@pytest.mark.kinds("mariadb")
def test_an_old_version_that_is_told_to_acknowledge(make_server, make_worker):
    """For our programs a server is of the version that it says."""
    server = make_server(1, "--version=10.11.8-MariaDB-log", start=False)
    path = os.path.join(server.dir, "my.cnf")
    with open(path, "w") as f:
        f.write("[mysqld]\nrpl_semi_sync_slave_enabled = 1\n")
    server.program = lambda: [mariadb_server.PROGRAM[0], f"--defaults-file={path}"]
    worker = make_worker(server.start())
    worker.up()
    finding = find(worker, "cuts-when-acknowledging")
    assert finding["fatal"] and finding["remedy"].startswith("take rpl_semi_sync_slave_enabled out")
    server.stop()
    with open(path, "w") as f:
        f.write("[mysqld]\n")
    server.start()
    worker.up()
    gone(worker, "cuts-when-acknowledging")


# What no member of a cluster has for long, since it could not serve with it or the agent sets it: a setting, and the options that make it wrong.
SETTINGS = {
    "mariadb": {
        "log_bin": ["--skip-log-bin"],
        "gtid_strict_mode": ["--gtid-strict-mode=0"],
        "rpl_semi_sync_master_wait_point": ["--rpl-semi-sync-master-wait-point=AFTER_COMMIT"],
        "skip_slave_start": ["--skip-slave-start=0"],
    },
    "mysql": {
        "log_bin": ["--skip-log-bin"],
        "gtid_mode": ["--gtid-mode=OFF", "--replicate-same-server-id=0"],
        "enforce_gtid_consistency": ["--gtid-mode=OFF", "--enforce-gtid-consistency=OFF", "--replicate-same-server-id=0"],
        "rpl_semi_sync_source_wait_point": ["--loose-rpl-semi-sync-source-wait-point=AFTER_COMMIT"],
    },
}


def mend_options(worker, finding):
    """Statements are run, and lines for the option file come after the options that the server has. Then it is restarted, and takes writes."""
    text, _, notes = finding["remedy"].partition("   ")
    if text.startswith("[mysqld] "):
        lines = text.removeprefix("[mysqld] ").split(" and ")
    else:
        run_remedy(worker.server, finding)
        lines = notes.split("in my.cnf: ")[1:]
    worker.server.stop()
    worker.server.start(*["--" + line.replace(" ", "") for line in lines])
    worker.open(3)
    create_orders(worker.server)
    assert [f for f in worker.ask("check")["findings"] if f["fatal"] or f["subject"] == finding["subject"]] == []


@pytest.mark.parametrize("kind, setting", [(kind, setting) for kind, settings in SETTINGS.items() for setting in settings])
def test_a_setting_of_a_server_that_is_new_to_the_cluster(make_server, make_worker, kind, setting):
    worker = make_worker(make_server(2, *SETTINGS[kind][setting]))
    if setting == "skip_slave_start" and not worker.server.query("SHOW VARIABLES LIKE %s", setting):
        return  # MariaDB 10.11 has the option, but no variable that shows it
    worker.up()
    (finding,) = [f for f in named(worker, "setting") if f["subject"] == setting]
    mend_options(worker, finding)


@cures("boots-writable")
def test_a_server_that_boots_writable(make_server, make_worker, kind):
    worker = make_worker(make_server(2, *["--super-read-only=0"] * (kind == "mysql"), "--read-only=0"))
    worker.up()
    mend_options(worker, find(worker, "boots-writable"))


@pytest.mark.kinds("mysql")
@cures("replicate-same-server-id")
def test_a_server_that_drops_its_own_events(make_server, make_worker):
    worker = make_worker(make_server(2, "--performance-schema=ON", "--replicate-same-server-id=0"))
    worker.up()
    mend_options(worker, find(worker, "replicate-same-server-id"))


@pytest.mark.kinds("mariadb")
@cures("wsrep-on")
def test_a_server_that_is_set_up_for_galera(make_server, make_worker):
    worker = make_worker(make_server(2, "--wsrep-on=ON", "--binlog-format=ROW"))
    worker.up()
    mend_options(worker, find(worker, "wsrep-on"))


@pytest.mark.kinds("mariadb")
@cures("slave-connections")
def test_logs_that_are_kept_for_replicas(make_server, make_worker):
    worker = make_worker(make_server(2, "--slave-connections-needed-for-purge=1"))
    worker.up()
    mend_options(worker, find(worker, "slave-connections"))


test_logs_that_are_kept_for_replicas.__test__ = series.of("mariadb") >= (11, 4)  # earlier ones have no such option


@pytest.mark.parametrize("harm", [lambda path: os.chmod(path, 0o644), os.unlink], ids=["open", "gone"])
@cures("password-file")
def test_a_password_file_that_cannot_be_used(worker, harm):
    """The packages' group is that of the tests here."""
    worker.up()
    path = os.path.join(worker.dir, "password")
    harm(path)
    commands, _, notes = find(worker, "password-file")["remedy"].partition("   ")
    assert "with the password of the agent's account in it" in notes
    with open(path, "w") as f:
        f.write(AGENT_PASSWORD + "\n")
    subprocess.run(["sh", "-ec", commands.replace("root:mha4rdb", f"root:{os.getgid()}")], check=True)
    restart(worker)
    gone(worker, "password-file")


# ---- what is in a server ----

@pytest.mark.kinds("mariadb")  # MySQL reads no file for a table
@cures("tables-not-seen")
def test_tables_that_take_too_long_to_look_at(server, worker):
    """A pipe in place of a table's file holds the server up as a great many tables do. The remedy lists what is to be converted, and none of the
    server's own tables, which must stay as they are."""
    worker.open(3)
    create_orders(server)
    server.query("CREATE TABLE shop.old (k INT PRIMARY KEY) ENGINE = MyISAM")
    slow = os.path.join(server.data, "shop", "a_slow.frm")
    os.mkfifo(slow, 0o644)
    asked = worker.send("check")
    wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'mha4rdb' AND COMMAND = 'Killed'"))
    with open(os.open(slow, os.O_RDWR), "wb"):
        os.unlink(slow)
    findings = worker.answer(asked)["findings"]
    worker.checks.append((worker, {}, findings))
    (finding,) = [f for f in findings if f["name"] == "tables-not-seen"]
    listed = server.query(finding["remedy"].split("   ")[0])
    assert [tuple(row.values()) for row in listed] == [("shop", "old", "MyISAM")]
    server.query("ALTER TABLE shop.old ENGINE = InnoDB")
    assert named(worker, "tables-not-seen") == named(worker, "tables-not-innodb") == []


# ---- how replicas log in ----

def place(server):
    return {"source_host": server.host, "source_port": server.port}


@cures("replication-tls")
def test_servers_without_tls(make_server, make_worker, kind):
    first, second = (make_server(n, start=False).start(WITHOUT_TLS[kind]) for n in (1, 2))
    worker = make_worker(second, replication_tls="true")
    worker.up()
    remedy = find(worker, "replication-tls", **place(first))["remedy"]
    assert remedy.startswith({"mariadb": "ssl_cert and ssl_key in that server", "mysql": "take tls_version, ssl_cert and ssl_key out"}[kind])
    for server in (first, second):
        server.stop()
        with_certificate(server) if kind == "mariadb" else server.start()
    worker.up()
    gone(worker, "replication-tls", **place(first))
    assert named(worker, "replication-login", **place(first)) == []


@cures("replication-login")
def test_another_password_at_the_source(make_server, make_worker):
    """Of the three things that are to be compared it is the account's password."""
    first, second = make_server(1), make_server(2)
    worker = make_worker(second)
    worker.up()
    first.set_password("mha4rdb_n2@'%'", "another")
    assert "compare the account on that server, its password" in find(worker, "replication-login", **place(first))["remedy"]
    first.set_password("mha4rdb_n2@'%'", REPLICATION_PASSWORD)
    gone(worker, "replication-login", **place(first))


def test_a_source_that_is_full(make_server, make_worker):
    first, second = make_server(1), make_server(2)
    worker = make_worker(second)
    worker.up()
    with first.root() as root, contextlib.ExitStack() as idle:
        root.execute("SET GLOBAL max_connections = 10")
        for _ in range(9):
            idle.callback(first.connect().close)
        assert "raise max_connections" in find(worker, "replication-login", **place(first))["remedy"]
    gone(worker, "replication-login", **place(first))


@pytest.mark.parametrize("demand", ["ALTER USER mha4rdb_n2@'%' REQUIRE SSL", "SET GLOBAL require_secure_transport = ON"], ids=["account", "server"])
@cures("replication-needs-tls")
def test_a_source_that_demands_tls(make_server, make_worker, demand):
    """It may answer as it does to a wrong password."""
    first, second = (with_certificate(make_server(n, start=False)) for n in (1, 2))
    worker = make_worker(second)
    worker.up()
    with first.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(demand)
    finding = find(worker, "replication-needs-tls", **place(first))
    assert named(worker, "replication-login", **place(first)) == []
    worker.ask("follow", host=first.host, port=first.port, epoch=3)
    worker.wait(lambda o: "replication_tls = true" in o["trouble"], 20)
    restart(worker, re.match(r"in agent.conf, database: (replication_tls = true;)   ", finding["remedy"])[1] + "\n")
    for name in ("replication-needs-tls", "replication-tls", "replication-login"):
        assert named(worker, name, **place(first)) == []
    worker.follow(first, 3)


@cures("replication-password-long")
def test_a_password_that_no_replica_takes(make_server, make_worker):
    servers = make_server(1), make_server(2)
    first, second = (make_worker(server) for server in servers)
    first.open(3)
    path = os.path.join(second.dir, "replication")
    with open(path, "w") as f:
        f.write(LONG + "\n")
    restart(second)
    assert "a shorter one for each replication account" in find(second, "replication-password-long")["remedy"]
    for server in servers:
        for node in (*NODES, "standby"):
            server.set_password(f"mha4rdb_{node}@'%'", "shorter")
    with open(path, "w") as f:
        f.write("shorter\n")
    restart(second)
    assert named(second, "replication-password-long") == named(second, "replication-login", **place(servers[0])) == []
    second.follow(servers[0], 3)


# ---- before a switchover: its target ----

@cures("applier-stopped")
def test_an_applier_that_was_stopped(pair):
    first, second = pair
    second.server.stop_applier()
    run_remedy(second.server, find(second, "applier-stopped", switchover=True))
    gone(second, "applier-stopped", switchover=True)
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)


@cures("receiver-stopped")
def test_a_receiver_that_is_refused(pair):
    """The server's error log says why."""
    first, second = pair
    first.server.set_password("mha4rdb_n2@'%'", "another")
    with first.server.root() as c:
        end_receivers(c)
    assert "error log" in find(second, "receiver-stopped", switchover=True)["remedy"]
    wait_for(lambda: "Access denied for user 'mha4rdb_n2'" in open(second.server.log, errors="replace").read())
    first.server.set_password("mha4rdb_n2@'%'", REPLICATION_PASSWORD)
    second.follow(first.server, 3)
    assert named(second, "receiver-stopped", switchover=True) == []
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)


@cures("lag")
def test_a_replica_that_lags(pair):
    first, second = pair
    with held_applier(second):
        Writer(first.server, 1).join(10)
        assert "wait until it has caught up" in find(second, "lag", switchover=True)["remedy"]
    second.catch_up(first.server)
    gone(second, "lag", switchover=True)


# ---- before a switchover: its source ----

@cures("transaction-open")
def test_a_transaction_that_is_left_open(server, worker):
    worker.open(3)
    create_orders(server)
    holder = server.app()
    holder.begin()
    holder.cursor().execute("INSERT INTO shop.orders (v) VALUES (1)")
    run_remedy(server, find(worker, "transaction-open", switchover=True))
    gone(worker, "transaction-open", switchover=True)
    with pytest.raises(pymysql.Error):
        holder.commit()
    assert writes(server, 2) and values(server) == {2}


@cures("transaction-endless")
def test_a_statement_that_writes_without_end(server, worker):
    worker.open(3)
    create_orders(server)
    assert writes(server, 1)
    endless = threading.Thread(target=run_until_killed, args=(server, "UPDATE shop.orders SET v = SLEEP(600)"))
    endless.start()
    run_remedy(server, find(worker, "transaction-endless", switchover=True))
    endless.join(10)
    gone(worker, "transaction-endless", switchover=True)
    assert writes(server, 2) and values(server) == {1, 2}


@pytest.mark.parametrize("kind, lock", CASES)
@cures("backup-lock")
def test_a_backup_that_holds_its_lock(server, worker, lock):
    worker.open(3)
    create_orders(server)
    with hold(server, lock) as backup:
        wait_for(lambda: any(f"KILL {backup.thread_id()};" in f["remedy"] for f in named(worker, "backup-lock", switchover=True)))
        run_remedy(server, find(worker, "backup-lock", switchover=True))
        gone(worker, "backup-lock", switchover=True)
    assert writes(server, 1)


@pytest.mark.kinds("mariadb")
@cures("session-writes")
def test_a_session_that_could_write_on_a_closed_server(server, worker):
    worker.open(3)
    with server.connect() as session:
        finding = find(worker, "session-writes", switchover=True)
        assert f"connection {session.thread_id()} of" in finding["problem"] and finding["remedy"].startswith("close it from its client")
    gone(worker, "session-writes", switchover=True)


@pytest.mark.kinds("mariadb")
@cures("commits-wait")
def test_commits_that_wait_for_a_replica(apart):
    """The remedy is a look at the status, which names the replica that is missing."""
    first, second = apart
    first.ask("set_commit_rule", epoch=3, acks=1)
    waiting = Writer(first.server, 1)
    assert find(first, "commits-wait", switchover=True)["remedy"] == "mhactl status"
    second.follow(first.server, 3)
    gone(first, "commits-wait", switchover=True)
    waiting.join(10)
    assert waiting.told == "ok"


@pytest.mark.kinds("mysql")
@cures("sessions-held-up")
def test_sessions_that_wait_for_a_lock(make_server, make_worker):
    """What the remedy prints are the statements to run."""
    server = make_server(1, "--performance-schema=ON")
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    holder = server.app()
    holder.begin()
    holder.cursor().execute("SELECT * FROM shop.orders")
    waiting = threading.Thread(target=run_until_killed, args=(server, "ALTER TABLE shop.orders ADD w int"))
    waiting.start()
    remedy = find(worker, "sessions-held-up", switchover=True)["remedy"]
    for row in server.query(remedy.split("   ")[0]):
        server.query(*row.values())
    waiting.join(10)
    gone(worker, "sessions-held-up", switchover=True)
    assert server.query("SHOW COLUMNS FROM shop.orders LIKE 'w'"), "the one that waited was ended"
