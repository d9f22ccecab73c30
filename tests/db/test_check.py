"""The preflight: what it objects to, and that the remedy that it names is one."""

import contextlib
import os
import socket
import subprocess
import threading
import time

import pymysql
import pytest

from clients import INNODB_TRX_S, Writer, create_orders, stalls, wait_for
from dbworker import Refused, cures
from sql_server import AGENT_PASSWORD, REPLICATION_PASSWORD


def subjects(findings, fatal=None):
    return [f["subject"] for f in findings if fatal is None or f["fatal"] == fatal]


def test_a_good_server(server, worker):
    worker.up()
    reply = worker.ask("check")
    findings = reply["findings"]
    assert reply["server_id"] == 1
    assert subjects(findings, fatal=True) == [], findings
    # the tests' root accounts of other hosts are named, server_id 1 is the default, and these servers' options say little
    assert set(subjects(findings)) <= {"accounts", "server_id", "binlog_format", "read_only"}


@pytest.mark.kinds("mariadb", "mysql")
def test_whoever_can_write_on_a_closed_server(server, worker, kind):
    """The statements leave somebody who can give the rights back."""
    worker.up()
    right = {"mariadb": "READ_ONLY ADMIN", "mysql": "CONNECTION_ADMIN"}[kind]
    with worker.asleep(), server.unlocked() as c:
        for statement in ("SET sql_log_bin = 0", "CREATE USER boss@'%'", "GRANT ALL ON *.* TO boss@'%' WITH GRANT OPTION",
                          "CREATE USER report@'%'", f"GRANT SUPER, {right} ON *.* TO report@'%'"):
            c.execute(statement)
    found = {f["problem"].split("'")[1]: f for f in findings_of(worker, "accounts") if "'root'" not in f["problem"]}
    assert set(found) == {"boss", "report"}
    for finding in findings_of(worker, "accounts"):
        assert "FROM 'root'@'localhost'" not in finding["remedy"] and "'root'@'localhost' can give them back" in finding["remedy"]
        before = server.position()
        with worker.asleep():
            run_remedy(server, finding)
        assert server.position() == before, "pasted on a replica, it must not be a transaction of its own"
    assert findings_of(worker, "accounts") == []
    with worker.asleep(), server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"GRANT SUPER, {right} ON *.* TO report@'%'")


@pytest.mark.kinds("mariadb", "mysql")
def test_many_warnings_hide_no_fatal_finding(server, worker):
    worker.up()
    with worker.asleep(), server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        for number in range(60):
            c.execute(f"CREATE USER report{number}@'%'")
            c.execute(f"GRANT SUPER ON *.* TO report{number}@'%'")
        c.execute("DROP USER mha4rdb_standby@'%'")
    findings = worker.ask("check")["findings"]
    assert [f["name"] for f in findings if f["fatal"]] == ["replication-account-missing"]
    assert len(findings) == 48 and findings[-1]["name"] == "list-incomplete" and "(0 fatal)" in findings[-1]["problem"]


@pytest.mark.kinds("mariadb", "mysql")
def test_a_remedy_names_a_long_table_in_full(server, worker):
    worker.open(3)
    create_orders(server)
    server.query(f"CREATE TABLE shop.{'t' * 64} (v int NOT NULL)")
    (finding,) = findings_of(worker, "tables")
    server.query(finding["remedy"].split("   (")[0].replace("(...)", "(v)"))
    assert findings_of(worker, "tables") == []


def test_the_last_administrator_keeps_its_rights(server, worker):
    """Whoever comes from another host may be the only one that can give a right back."""
    worker.up()
    with server.root() as c:
        for statement in ("SET sql_log_bin = 0", "CREATE USER boss@'%'", "GRANT ALL ON *.* TO boss@'%' WITH GRANT OPTION",
                          "DELETE FROM mysql.global_priv WHERE User = 'root'", "FLUSH LOCAL PRIVILEGES"):
            c.execute(statement)
    (finding,) = findings_of(worker, "accounts")
    assert "boss" in finding["problem"] and "REVOKE" not in finding["remedy"]


def test_a_careless_server(make_server, make_worker):
    server = make_server(2, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--skip-log-slave-updates",
                         "--gtid-strict-mode=0", "--rpl-semi-sync-master-wait-point=AFTER_COMMIT", "--read-only=0",
                         "--binlog-expire-logs-seconds=0", "--loose-slave-connections-needed-for-purge=1", "--max-binlog-size=1G",
                         "--binlog-checksum=NONE", "--thread-handling=pool-of-threads")
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("DROP USER mha4rdb_n2@'%', mha4rdb_standby@'%'")
        c.execute("REVOKE BINLOG ADMIN ON *.* FROM mha4rdb@localhost")
    worker = make_worker(server)
    worker.up()
    findings = worker.ask("check")["findings"]
    fatal = set(subjects(findings, fatal=True))
    assert fatal == {"sync_binlog", "innodb_flush_log_at_trx_commit", "log_slave_updates", "read_only", "grants",
                     "replication_user", "thread_handling"}, findings
    by_statement = {"gtid_strict_mode", "binlog_expire_logs_seconds", "max_binlog_size", "binlog_checksum"}
    assert by_statement | {"rpl_semi_sync_master_wait_point"} <= set(subjects(findings))
    assert ("slave_connections_needed_for_purge" in subjects(findings)) == bool(server.query("SHOW VARIABLES LIKE 'slave_connections_needed%'"))
    # the remedies that are statements work as they stand
    with server.root() as c:
        for finding in findings:
            if finding["subject"] in by_statement | {"sync_binlog", "innodb_flush_log_at_trx_commit", "grants",
                                                     "slave_connections_needed_for_purge"}:
                for statement in finding["remedy"].split("   ")[0].split(";"):
                    if statement.strip():
                        c.execute(statement)
    findings = worker.ask("check")["findings"]
    assert set(subjects(findings, fatal=True)) == {"log_slave_updates", "read_only", "replication_user", "thread_handling"}
    assert not by_statement & set(subjects(findings))
    # those that are lines of its option file, too
    lines = [f["remedy"].split("   ")[0].removeprefix("[mysqld] ") for f in findings if f["remedy"].startswith("[mysqld] ")]
    server.stop()
    server.start(*["--" + line.replace(" ", "") for line in lines])
    worker.wait(lambda o: o["state"] == "DB_UP" and o["read_only"])
    assert set(subjects(worker.ask("check")["findings"], fatal=True)) == {
        "replication_user", "sync_binlog", "innodb_flush_log_at_trx_commit"}, "what statements had mended a restart forgets"


@pytest.mark.kinds("mariadb", "mysql")
@cures("right-to-check")
def test_each_missing_right_is_named_and_the_rest_is_looked_at(server, worker, kind):
    """Also those without which a part of the check is refused; a remedy for each, until the account has all of them."""
    worker.up()
    before = worker.ask("check")["findings"]
    assert "grants" not in subjects(before)
    lost = {"mariadb": ["SLAVE MONITOR", "BINLOG MONITOR", "PROCESS"], "mysql": ["REPLICATION CLIENT", "PROCESS"]}[kind]
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"REVOKE {', '.join(lost)} ON *.* FROM mha4rdb@localhost")
        c.execute("REVOKE SELECT ON mysql.* FROM mha4rdb@localhost")
    named = []
    for _ in range(2):  # what is seen with one right may need another one
        found = findings_of(worker, "grants")
        named += [f["problem"] for f in found]
        assert found and all(f["fatal"] for f in found)
        for finding in found:
            run_remedy(server, finding)
    assert all(any(right in problem for problem in named) for right in lost + ["SELECT"]), named
    assert worker.ask("check")["findings"] == before


@pytest.mark.kinds("mariadb", "mysql")
def test_a_right_that_the_source_of_a_switchover_lacks(server, worker):
    worker.open(3)
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("REVOKE PROCESS ON *.* FROM mha4rdb@localhost")
    (finding,) = findings_of(worker, "grants", switchover=True)
    assert "lacks PROCESS" in finding["problem"]
    run_remedy(server, finding)
    assert findings_of(worker, "grants", switchover=True) == []


@pytest.mark.kinds("mariadb", "mysql")
@pytest.mark.parametrize("statement", ["ALTER USER mha4rdb@localhost IDENTIFIED BY 'other'", "ALTER USER mha4rdb@localhost ACCOUNT LOCK"])
@cures("account-refused")
def test_an_account_that_is_refused(server, worker, statement):
    worker.up()
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(statement)
    (finding,) = findings_of(worker, "account")
    assert finding["fatal"] and "mha4rdb@localhost" in finding["problem"]
    run_remedy(server, finding, AGENT_PASSWORD)
    assert findings_of(worker, "account") == []


def event_findings(worker, **request):
    return [f for f in worker.ask("check", **request)["findings"] if f["subject"] == "event_scheduler"]


@cures("event-writes", "event-off")
def test_events(make_server, make_worker):
    """An event of root's writes on a closed server, and its replication breaks over that; and on the next primary it does not run."""
    first, second = (make_worker(make_server(i, "--event-scheduler=ON")) for i in (1, 2))
    first.open(3)
    create_orders(first.server)
    second.up()
    second.follow(first.server, 3)
    first.server.query("CREATE EVENT shop.tidy ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM shop.orders WHERE v = 7")
    (finding,) = event_findings(first)
    assert finding["fatal"] and "'root'@'localhost'" in finding["problem"]
    assert finding["problem"] == event_findings(first, switchover=True)[0]["problem"]
    first.server.query("CREATE USER app@localhost")
    first.server.query(finding["remedy"].split(";")[0].replace("...", "app@localhost"))
    assert event_findings(first) == event_findings(first, switchover=True) == []
    (finding,) = [f for f in first.ask("check")["findings"] if "events stop" in f["problem"]]  # with the grants of 0.3.0
    assert not finding["fatal"] and "GRANT EVENT, SET USER" in finding["remedy"]
    wanted = first.fresh()["executed"]
    second.wait(lambda o: o["executed"] == wanted)
    assert event_findings(second) == []  # a replica runs none
    second.ask("freeze", term=4)
    second.open(4)
    (finding,) = event_findings(second)
    assert not finding["fatal"] and "does not run" in finding["problem"]  # with those grants
    second.server.query(finding["remedy"].partition("   ")[0])
    assert event_findings(second) == event_findings(second, switchover=True) == []


def test_an_event_that_was_altered_since_is_not_resumed(make_server, make_worker):
    first, second = (make_worker(make_server(i, "--event-scheduler=ON")) for i in (1, 2))
    first.open(3)
    first.server.query("GRANT EVENT, SET USER ON *.* TO mha4rdb@localhost")
    create_orders(first.server)
    second.up()
    second.follow(first.server, 3)
    for name in ("purges", "tidies"):
        first.server.query(f"CREATE EVENT shop.{name} ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM shop.orders")
    needs = first.ask("check")["needs"]
    first.server.query("SET STATEMENT timestamp = 2000000000 FOR ALTER EVENT shop.purges DISABLE")
    second.catch_up(first.server)
    second.ask("freeze", term=4)
    second.open(4)
    wait_for(lambda: any(f["name"] == "event-writes" for f in event_findings(second, former_needs=needs)))
    assert {(f["name"], "purges" in f["problem"]) for f in event_findings(second)} == {("event-writes", False), ("event-off", True)}
    for switchover in (False, True):
        assert [f["fatal"] for f in event_findings(second, switchover=switchover) if f["name"] == "event-off"] == [not switchover]


@cures("lost-and-found")
def test_a_data_folder_that_begins_a_file_system(make_server, make_worker):
    """mkfs's lost+found is root's: a copy made by mariabackup ends there."""
    server = make_server(1)
    worker = make_worker(server)
    lost = os.path.join(server.data, "lost+found")
    os.mkdir(lost, 0o700)
    owner = os.stat(server.data).st_uid
    os.chown(lost, owner + 1, -1)
    worker.up()
    found = [f for f in worker.ask("check")["findings"] if f["subject"] == "datadir"]
    assert len(found) == 1 and not found[0]["fatal"] and "mariabackup" in found[0]["problem"], found
    subprocess.run(found[0]["remedy"], shell=True, check=True)
    assert os.stat(lost).st_uid == owner and "datadir" not in subjects(worker.ask("check")["findings"])


@pytest.mark.parametrize("password, problem", [("replication-secret", None), ("other", "Access denied")])
def test_replicas_can_log_in(server, worker, password, problem):
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"SET PASSWORD FOR mha4rdb_n1@'%' = PASSWORD('{password}')")
    worker.up()
    findings = [f for f in worker.ask("check")["findings"] if f["subject"] == "replication_user"]
    if problem:
        assert problem in findings[0]["problem"] and findings[0]["fatal"]
    else:
        assert findings == []


def findings_of(worker, subject, **request):
    return [f for f in worker.ask("check", **request)["findings"] if f["subject"] == subject]


def run_remedy(server, finding, password=REPLICATION_PASSWORD):
    """As it stands, also where the server is closed."""
    with server.root() as c:
        for statement in finding["remedy"].split("   ")[0].split(";"):
            if statement.strip():
                c.execute(statement.replace("BY ...", f"BY '{password}'"))


@pytest.mark.kinds("mariadb", "mysql")
def test_the_account_of_those_who_stand_by(server, worker):
    worker.up()
    assert findings_of(worker, "replication_user") == []
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("ALTER USER mha4rdb_standby@'%' ACCOUNT LOCK")
        c.execute("ALTER USER mha4rdb_n2@'%' ACCOUNT LOCK")  # a node's own may be
    locked = findings_of(worker, "replication_user")
    assert len(locked) == 1 and locked[0]["fatal"] and "mha4rdb_standby is locked" in locked[0]["problem"]
    run_remedy(server, locked[0])
    assert findings_of(worker, "replication_user") == []
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("DROP USER mha4rdb_standby@'%'")
    missing = findings_of(worker, "replication_user")
    assert len(missing) == 1 and missing[0]["fatal"] and "mha4rdb_standby" in missing[0]["problem"]
    run_remedy(server, missing[0])
    assert findings_of(worker, "replication_user") == []
    with server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("RENAME USER mha4rdb_standby@'%' TO mha4rdb_standby@'127.0.0.%'")
        c.execute("REVOKE REPLICATION SLAVE ON *.* FROM mha4rdb_standby@'127.0.0.%'")
    (powerless,) = findings_of(worker, "replication_user")
    run_remedy(server, powerless)
    assert findings_of(worker, "replication_user") == []
    accounts = server.query("SELECT Host FROM mysql.user WHERE User = 'mha4rdb_standby'")
    assert len(accounts) == 1, "replicas would go on logging in as the one that may not replicate"


def test_with_one_account_for_all_less_is_needed(server, make_worker):
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("REVOKE CREATE USER ON *.* FROM mha4rdb@localhost")
        c.execute("DROP USER mha4rdb_standby@'%'")
    worker = make_worker(server, replication_user="mha4rdb_n2")
    worker.up()
    assert subjects(worker.ask("check")["findings"], fatal=True) == []
    per_node = make_worker(server, lock=server.dir + "/other.lock")
    per_node.up()
    assert set(subjects(per_node.ask("check")["findings"], fatal=True)) == {"grants", "replication_user"}


def test_log_in_at_the_source(make_server, make_worker):
    source, server = make_server(1), make_server(2)
    worker = make_worker(server)
    worker.up()
    where = {"source_host": source.host, "source_port": source.port}
    assert findings_of(worker, "replication_user", **where) == []
    with source.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("ALTER USER mha4rdb_n2@'%' ACCOUNT LOCK")
    assert findings_of(worker, "replication_user", **where) == [], "withdrawn there, and that is no mistake"
    with source.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("ALTER USER mha4rdb_n2@'%' ACCOUNT UNLOCK")
        c.execute("SET PASSWORD FOR mha4rdb_n2@'%' = PASSWORD('other')")
    found = findings_of(worker, "replication_user", **where)
    assert len(found) == 1 and found[0]["fatal"] and f"{source.host}:{source.port} as mha4rdb_n2" in found[0]["problem"]
    with source.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("DROP USER mha4rdb_standby@'%'")
    assert len(findings_of(worker, "replication_user", **where)) == 2


def test_filters_and_galera_are_fatal(make_server, make_worker):
    server = make_server(2, "--replicate-ignore-db=shop", "--slave-parallel-mode=minimal", "--replicate-events-marked-for-skip=FILTER_ON_SLAVE")
    worker = make_worker(server)
    worker.up()
    reply = worker.ask("check")
    assert reply["server_id"] == 2
    assert {"replicate_ignore_db", "replicate_events_marked_for_skip"} <= set(subjects(reply["findings"], fatal=True))
    assert "slave_parallel_mode" in subjects(reply["findings"], fatal=False)


@pytest.mark.full
@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("option", ["IGNORE_DOMAIN_IDS", "DO_DOMAIN_IDS", "IGNORE_SERVER_IDS"])
def test_a_filter_that_is_part_of_the_connection(pair, option):
    """No option file has it: https://github.com/signal18/replication-manager/issues/512"""
    first, second = pair
    run_remedy(second.server, {"remedy": f"STOP SLAVE; CHANGE MASTER TO {option} = (5, 6); START SLAVE;"})
    (finding,) = findings_of(second, "replication filters")
    assert finding["fatal"] and option in finding["remedy"]
    run_remedy(second.server, finding)
    assert findings_of(second, "replication filters") == []
    create_orders(first.server)
    wanted = first.fresh()["executed"]
    second.wait(lambda o: o["executed"] == wanted and not o["filtered"])


@cures("gtid-slave-pos")
def test_a_position_that_no_crash_keeps_with_the_rows(pair):
    first, second = pair

    assert findings_of(second, "gtid_slave_pos") == []
    second.server.stop_applier()
    run_remedy(second.server, {"remedy": "SET sql_log_bin = 0; ALTER TABLE mysql.gtid_slave_pos ENGINE = Aria"})
    second.server.query("START SLAVE SQL_THREAD")
    (finding,) = findings_of(second, "gtid_slave_pos")
    assert finding["fatal"] and "Aria" in finding["problem"]
    second.server.stop_applier()
    run_remedy(second.server, finding)
    second.server.query("START SLAVE SQL_THREAD")
    assert findings_of(second, "gtid_slave_pos") == []
    create_orders(first.server)
    wanted = first.fresh()["executed"]
    second.wait(lambda o: o["executed"] == wanted)
    assert second.server.value("MAX(seq_no) FROM mysql.gtid_slave_pos") == int(wanted.rsplit("-", 1)[1])


@pytest.mark.kinds("mariadb", "mysql")
def test_what_does_not_reach_a_replica_is_fatal(make_server, make_worker, kind):
    words = {"mysql": "replica", "mariadb": "slave"}[kind]
    server = make_server(2, "--replicate-ignore-db=shop", "--binlog-ignore-db=shop", f"--{words}-skip-errors=1062",
                         *(["--binlog-error-action=IGNORE_ERROR", "--performance-schema=ON"] if kind == "mysql" else []))
    worker = make_worker(server)
    worker.up()
    server.query(f"SET GLOBAL {words}_exec_mode = 'IDEMPOTENT'")
    want = {"binlog_ignore_db", f"{words}_skip_errors", f"{words}_exec_mode"}
    want |= {"binlog_error_action", "replication filters"} if kind == "mysql" else {"replicate_ignore_db"}
    found = set(subjects(worker.ask("check")["findings"], fatal=True))
    assert want <= found, want - found


@pytest.mark.kinds("mariadb", "mysql")
def test_tables_that_are_not_innodb(server, worker, kind):
    """A few are named, each once its turn has come, MEMORY tables first; those that hold nothing themselves never."""
    worker.open(3)
    create_orders(server)

    def others():
        return [f for f in findings_of(worker, "tables") if "not InnoDB" in f["problem"]]

    assert others() == []
    engines = {"a": "MyISAM", "b": "MEMORY", "c": "CSV", "d": {"mariadb": "Aria", "mysql": "ARCHIVE"}[kind], "e": "MRG_MYISAM"}
    for name, engine in engines.items():
        server.query(f"CREATE TABLE shop.{name} (v int NOT NULL) ENGINE = {engine}")
    for named in ("`shop`.`b`, `shop`.`a`, `shop`.`c` and 1 more;", "`shop`.`a`, `shop`.`c`, `shop`.`d`;", "`shop`.`c`, `shop`.`d`;", "`shop`.`d`;"):
        (finding,) = others()
        assert not finding["fatal"] and named in finding["problem"], finding
        run_remedy(server, finding)
    assert others() == []


@pytest.mark.kinds("mariadb", "mysql")
def test_tables_without_a_primary_key(server, worker):
    """Named by the primary alone. One with another key that tells its rows apart is as good."""
    worker.open(3)
    create_orders(server)
    server.query("CREATE TABLE shop.unique_rows (v int NOT NULL UNIQUE)")
    assert findings_of(worker, "tables") == []
    for name in ("Log", "b", "c", "d"):
        server.query(f"CREATE TABLE shop.{name} (v int NOT NULL, w int, KEY (w))")
    for named in ("shop.b, shop.c, shop.d and 1 more;", "shop.c, shop.d, shop.Log;", "shop.d, shop.Log;", "shop.Log;"):
        (finding,) = findings_of(worker, "tables")
        assert not finding["fatal"] and sorted(named.split(" and")[0].strip(";").split(", ")) == sorted(
            finding["problem"].split("key: ")[1].split(";")[0].split(" and")[0].split(", ")), finding
        server.query(finding["remedy"].split("   (")[0].replace("(...)", "(v)"))
    assert findings_of(worker, "tables") == []


@pytest.mark.kinds("mariadb", "mysql")
def test_logs_that_expire(server, worker, kind):
    """Before a rebuild of terabytes is over, or never."""
    worker.up()
    settings = {"binlog_expire_logs_seconds = 86399": "purged after 86399 s", "binlog_expire_logs_seconds = 0": "not purged"}
    settings |= {"mariadb": {"expire_logs_days = 0.5": "purged after 43200 s"}, "mysql": {"binlog_expire_logs_auto_purge = OFF": "not purged"}}[kind]
    for setting, problem in settings.items():
        server.query(f"SET GLOBAL {setting}")
        (finding,) = [f for f in worker.ask("check")["findings"] if "expire" in f["subject"]]
        assert not finding["fatal"] and problem in finding["problem"], finding
        run_remedy(server, finding)
        assert not [f for f in worker.ask("check")["findings"] if "expire" in f["subject"]]


@pytest.mark.kinds("mariadb", "mysql")
def test_a_delayed_applier_is_fatal(pair, kind):
    _first, second = pair
    with second.server.root() as c:
        if kind == "mysql":
            for statement in ("STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 60", "START REPLICA SQL_THREAD"):
                c.execute(statement)
        else:
            for statement in ("STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY = 60", "START SLAVE"):
                c.execute(statement)
    found = [f for f in second.ask("check")["findings"] if f["subject"] == "replication"]
    assert len(found) == 1 and found[0]["fatal"] and "delayed by 60 s" in found[0]["problem"]
    assert "the agent ends the delay" in found[0]["remedy"], "a statement would throw away what only this node has once the primary is gone"
    assert "deliberately delayed by 60 s" in second.wait(lambda o: o["applier_delay_s"] == 60 and o["trouble"])["trouble"]


def test_a_password_file_that_is_gone(server, worker):
    """What runs goes on; whoever starts the agent again would find out."""
    worker.up()
    path = os.path.join(worker.dir, "password")
    os.rename(path, path + ".away")
    (finding,) = findings_of(worker, "password_file")
    assert finding["fatal"] and path in finding["problem"] and path in finding["remedy"]
    os.rename(path + ".away", path)
    assert findings_of(worker, "password_file") == []


@cures("server-id-large")
def test_a_number_that_is_too_large(make_server, make_worker):
    """The line of the remedy is one that the server takes."""
    server = make_server(7000000)
    worker = make_worker(server)
    worker.up()
    (finding,) = findings_of(worker, "server_id")
    assert finding["fatal"] and "too large" in finding["problem"]
    server.stop()
    server.start("--" + finding["remedy"].split("   ")[0].removeprefix("[mysqld] ").replace(" ", ""))
    worker.up()
    assert findings_of(worker, "server_id") == []


# ---- before a switchover ----


def test_a_target_that_lags(pair):
    first, second = pair
    with contextlib.closing(second.server.connect()) as reader:
        reader.cursor().execute("LOCK TABLES shop.orders READ")
        Writer(first.server, 1).join(10)
        second.wait(lambda o: o["lag_ms"] > 6000, 20)
        assert "lag" in subjects(second.ask("check", switchover=True)["findings"], fatal=False)
    second.catch_up(first.server)
    assert "lag" not in subjects(second.ask("check", switchover=True)["findings"])


@pytest.mark.kinds("mysql")
def test_sessions_that_wait_for_a_lock(server, worker):
    worker.open(3)
    create_orders(server)
    holder = server.app()
    holder.begin()
    holder.cursor().execute("SELECT * FROM shop.orders")
    waiting = threading.Thread(target=lambda: run_until_killed(server, "ALTER TABLE shop.orders ADD w int"))
    waiting.start()
    end = time.monotonic() + 10
    while not findings_of(worker, "locks", switchover=True):
        assert time.monotonic() < end
    holder.rollback()
    waiting.join(10)
    assert findings_of(worker, "locks", switchover=True) == []


def test_a_switchover_with_nothing_in_its_way(pair):
    first, second = pair
    assert first.ask("check", switchover=True)["findings"] == []
    assert second.ask("check", switchover=True)["findings"] == []


@pytest.mark.kinds("mariadb", "mysql")
@cures("passwords-expire")
def test_passwords_that_expire(make_server, make_worker):
    """A year later no replica could connect anew, and no server be opened."""
    server = make_server(2)
    worker = make_worker(server)
    worker.up()
    with worker.asleep(), server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("ALTER USER root@localhost PASSWORD EXPIRE NEVER")
        c.execute("SET GLOBAL default_password_lifetime = 365")
    (found,) = [f for f in worker.ask("check")["findings"] if "expire" in f["problem"]]
    assert "`mha4rdb`@`localhost`" in found["remedy"] and "`mha4rdb_standby`@`%`" in found["remedy"] and "app" not in found["remedy"]
    with worker.asleep():
        run_remedy(server, found)
        if server.kind == "mysql":
            server.query("SET GLOBAL super_read_only = 1")
    assert not [f for f in worker.ask("check")["findings"] if "expire" in f["problem"]]


def run_until_killed(server, statement):
    with contextlib.suppress(pymysql.Error), server.app() as connection:
        connection.cursor().execute(statement)


def test_what_is_in_the_way_of_a_source(server, worker):
    worker.open(3)
    create_orders(server)
    root = server.connect()
    found = worker.ask("check", switchover=True)["findings"]
    assert subjects(found) == ["sessions"] and f"connection {root.thread_id()} of root@localhost" in found[0]["problem"]
    assert "KILL" not in found[0]["remedy"]  # its commit may wait for an acknowledgement, and would be let go
    root.close()  # a session ends a moment after its connection
    wait_for(lambda: "sessions" not in subjects(worker.ask("check", switchover=True)["findings"]))
    holder = server.app()
    holder.begin()
    with holder.cursor() as c:
        c.execute("INSERT INTO shop.orders (v) VALUES (1)")
    backup = server.connect()
    time.sleep(6.2)  # what is open for less is not worth a word
    found = {f["subject"]: f for f in worker.ask("check", switchover=True)["findings"]}
    assert f"connection {holder.thread_id()} of app" in found["transactions"]["problem"]
    assert not found["transactions"]["fatal"]
    holder.rollback()
    Writer(server, 1).join(10)
    endless = threading.Thread(target=lambda: run_until_killed(server, "UPDATE shop.orders SET v = SLEEP(60)"))
    endless.start()
    time.sleep(6.2)
    found = {f["subject"]: f for f in worker.ask("check", switchover=True)["findings"]}
    assert found["transactions"]["fatal"] and "SLEEP(60)" in found["transactions"]["problem"]
    run_remedy(server, found["transactions"])
    endless.join(10)
    wait_for(lambda: "transactions" not in subjects(worker.ask("check", switchover=True)["findings"]), every_s=INNODB_TRX_S)
    with backup.cursor() as c:
        c.execute("FLUSH TABLES WITH READ LOCK")
    found = {f["subject"]: f for f in worker.ask("check", switchover=True)["findings"]}
    assert found["locks"]["fatal"]
    with backup.cursor() as c:
        c.execute("UNLOCK TABLES")
    worker.ask("set_commit_rule", epoch=3, acks=1)
    waiting = Writer(server, 5)
    worker.wait(lambda o: o["waiting_commits"] == 1)
    assert "commits" in subjects(worker.ask("check", switchover=True)["findings"])
    worker.ask("set_commit_rule", epoch=3, acks=0)
    waiting.join(10)


def test_what_is_in_the_way_of_a_target(pair):
    _, second = pair
    with second.server.root() as c:
        c.execute("STOP SLAVE SQL_THREAD")
        c.execute("SET sql_log_bin = 0")
        c.execute("REVOKE BINLOG ADMIN ON *.* FROM mha4rdb@localhost")
        c.execute("DROP USER mha4rdb_standby@'%'")
    found = second.ask("check", switchover=True)["findings"]
    assert {"replication", "grants", "replication_user"} == set(subjects(found, fatal=True)), found
    assert "applier is stopped" in [f for f in found if f["subject"] == "replication"][0]["problem"]


@pytest.mark.kinds("mariadb", "mysql")
def test_a_freeze_does_not_wait_for_a_check(make_server, make_worker):
    """Nor does a fence; and the check is answered all the same."""
    primary, replica = make_server(1), make_server(2)
    first, second = make_worker(primary), make_worker(replica)
    first.open(3)
    second.up()
    second.follow(primary, 3)
    with socket.create_server(("127.0.0.1", 0)) as silent:  # accepts, and never says a word
        check = second.send("check", source_host="127.0.0.1", source_port=silent.getsockname()[1])
        silent.accept()
        begin = time.monotonic()
        second.ask("freeze", term=5)
        late = time.monotonic() - begin - stalls.since(begin)
        assert check not in second.replies, "the check was over already"
        assert late < 1, f"the freeze took {late} s"
        assert second.ask("fence", reason="a test")["observation"]["fenced"]
        findings = second.answer(check, 20)["findings"]
    assert any(f["subject"] == "replication_user" and "127.0.0.1" in f["problem"] for f in findings), findings


def test_checks_one_after_the_other(server, worker):
    worker.up()
    numbers = [worker.send("check") for _ in range(3)]
    answered = []
    for number in numbers:
        try:
            worker.answer(number)
            answered.append(number)
        except Refused as refused:
            assert "newer" in str(refused)
    assert answered[-1] == numbers[-1] and numbers[0] in answered


@pytest.mark.full
def test_a_check_that_hangs_is_given_up(server, worker):
    """The view stands for a table on a disk that does not answer: no timeout of the server ends that wait."""
    worker.up()
    server.query("RENAME TABLE mysql.func TO mysql.kept")
    server.query("CREATE VIEW mysql.func AS SELECT '' AS name, SLEEP(100) AS dl")
    with pytest.raises(Refused, match="did not complete it in time"):
        worker.ask("check", 30)
    server.query("RENAME TABLE mysql.func TO mysql.slow, mysql.kept TO mysql.func")
    assert subjects(worker.ask("check")["findings"], fatal=True) == []


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_offline_mode_is_not_taken_for_a_wrong_password(server, worker):
    """https://github.com/openark/orchestrator/issues/995"""
    worker.up()
    server.query("SET GLOBAL offline_mode = ON")
    (finding,) = findings_of(worker, "replication_user")
    assert "offline_mode" in finding["remedy"] and "password" not in finding["remedy"]
    run_remedy(server, finding)
    assert findings_of(worker, "replication_user") == []
