"""The promise that a replica can take over, broken in unrelated ways: the status shows each within a minute, and is green after its cure."""

import json
import os
import shutil
import subprocess

import pytest

from bed import postgresql
from bed.host import wait_for
from bed.paste import Operator
from steps import rewrite
from test_regular_check import MINUTE_S, member, wait_everywhere, wait_green

pytestmark = pytest.mark.full


def begin(make_cluster, kind, **options):
    cluster = make_cluster(kind=kind, profile="wan", **options)
    primary = cluster.begin(writer=False)
    wait_green(cluster, MINUTE_S)
    return cluster, primary, cluster.other(primary)


def takeover_states(status, node):
    return {tried["state"] for tried in status["tries"] if (tried["name"], tried["node"]) == ("takeover", node.name)}


def wait_broken(cluster, node, name, words, replica=True):
    """Returns the finding, which is the only one, and is said once."""
    def shows(status):
        return any(f["name"] == name and words in f["subject"] + f["problem"] for f in member(status, node)["findings"])

    for status in wait_everywhere(cluster, "%s shows: %s" % (name, words), shows, MINUTE_S):
        [finding] = [f for n in status["nodes"] for f in n["findings"]]
        assert not status["redundant"] and member(status, node)["health"].count(finding["problem"][:80]) == 1
        assert not replica or takeover_states(status, node) & {"failed", "overdue"}
    assert cluster.mhactl("status", "--redundant", node=node).returncode == 1
    print("%(subject)s: %(problem)s\n    %(remedy)s" % finding)
    return finding


def wait_cured(cluster, replica):
    wait_green(cluster, MINUTE_S)
    wait_everywhere(cluster, "the try passes", lambda status: takeover_states(status, replica) == {"passed"}, MINUTE_S)


def statements(finding):
    return [part + ";" for part in finding["remedy"].partition("   ")[0].split(";") if part.strip()]


def switch_over(cluster, old, new):
    result = cluster.mhactl("switchover", "--to", new.name, node=old, timeout_s=60)
    assert result.returncode == 0, result
    cluster.wait_in_sync(90)


def findings_of(cluster, node, *command):
    return json.loads(cluster.mhactl("-o", "json", *command, node=node, timeout_s=60).stdout)["findings"]


def in_database(node, database, *commands):
    return postgresql.run_all(node.server.connect(dbname=database, timeout_s=30), commands)


def test_what_a_postgresql_standby_needs(make_cluster):
    cluster, primary, standby = begin(make_cluster, "postgresql")
    installed = subprocess.check_output([postgresql.tool("pg_config"), "--pkglibdir"], text=True).strip()
    for node in cluster.data:
        folder = node.host.directory("libraries", cluster.run.users.database)
        node.server.set(dynamic_library_path=folder + ":$libdir")
        shutil.copy(os.path.join(installed, "fuzzystrmatch.so"), os.path.join(folder, "sounds.so"))
    library = os.path.join(standby.host.dir, "libraries/sounds.so")

    # The file is there, and does not load. Only another database than the agent's uses it.
    with open(library, "r+b") as f:
        f.write(b"\0" * 4)
    primary.server.query("CREATE DATABASE orders", timeout_s=60)
    in_database(primary, "orders", "CREATE FUNCTION sound(text) RETURNS text LANGUAGE c STRICT AS 'sounds', 'soundex'")
    wait_broken(cluster, standby, "need-unmet", "invalid ELF header")
    refused = cluster.mhactl("switchover", node=primary, timeout_s=60)
    assert refused.returncode == 1 and "sounds" in refused.stdout + refused.stderr
    shutil.copy(os.path.join(installed, "fuzzystrmatch.so"), library)
    wait_cured(cluster, standby)

    rewrite(standby, "host all app all password\n", "", "etc/pg_hba.conf")
    wait_broken(cluster, standby, "access-rules-differ", "host all app all password")
    assert cluster.mhactl("switchover", "--check", node=primary, timeout_s=60).returncode == 0
    rewrite(standby, "local all app password\n", "host all app all password\n", "etc/pg_hba.conf")  # a local rule is only a warning
    wait_cured(cluster, standby)

    # As after all hosts have got another glibc.
    primary.server.query("CREATE DATABASE sorted TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en' COLLATION_VERSION '1.1'", timeout_s=60)
    finding = wait_broken(cluster, primary, "need-unmet", "sorted by version 1.1", replica=False)
    in_database(primary, "sorted", *statements(finding))
    wait_cured(cluster, standby)


def test_what_a_mysql_replica_needs(make_cluster):
    cluster, primary, replica = begin(make_cluster, "mysql")
    operator = Operator(cluster, primary)

    def restart_with(option):
        operator.configure_server(replica, option)
        operator.restart(replica)
        cluster.wait_in_sync(90)

    primary.server.query("CREATE TABLE shop.kept (k INT) ENGINE = ARCHIVE")
    wait_for("the replica has the table", lambda: replica.server.has_table("kept"))
    restart_with("[mysqld] archive = OFF")
    wait_broken(cluster, replica, "need-unmet", "plugin ARCHIVE")
    assert cluster.mhactl("switchover", node=primary, timeout_s=60).returncode == 1
    restart_with("take archive out")
    wait_cured(cluster, replica)

    # Plugins are not replicated. One that nothing uses is no fault.
    primary.server.unlogged("INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'")
    assert cluster.mhactl("check", node=primary, timeout_s=60).returncode == 0
    primary.server.unlogged("CREATE USER nobody@'%' IDENTIFIED WITH mysql_no_login ACCOUNT LOCK")
    wait_broken(cluster, replica, "need-unmet", "plugin mysql_no_login")
    primary.server.unlogged("DROP USER nobody@'%'")
    wait_cured(cluster, replica)


def test_what_a_mariadb_replica_needs(make_cluster):
    cluster, primary, replica = begin(make_cluster, "mariadb")
    primary.server.unlogged("CREATE USER report@'%'")
    wait_broken(cluster, replica, "need-unmet", "account 'report'@'%'")
    primary.server.query("DROP USER IF EXISTS report@'%'", "CREATE USER report@'%'")
    wait_cured(cluster, replica)

    replica.server.unlogged("UNINSTALL SONAME 'mha4rdb_guard'")
    finding = wait_broken(cluster, replica, "guard-missing", "not loaded")
    replica.server.unlogged(*statements(finding))
    wait_cured(cluster, replica)

    # As if the function had been created while both had its library.
    os.symlink("mha4rdb_guard.so", os.path.join(primary.server.plugin_dir, "sounds.so"))
    primary.server.query("INSERT INTO mysql.func VALUES ('sound', 0, 'sounds.so', 'function')")
    wait_broken(cluster, replica, "need-unmet", "function sound")
    os.symlink("mha4rdb_guard.so", os.path.join(replica.server.plugin_dir, "sounds.so"))
    wait_cured(cluster, replica)


@pytest.mark.quick
def test_a_command_that_could_not_be_run(make_cluster):
    cluster, primary, replica = begin(make_cluster, "postgresql")
    program = cluster.run.program("tests/cluster/hostctl")
    own = shutil.copy(program, os.path.join(replica.host.dir, "stop"))
    rewrite(replica, 'stop = "' + program, 'stop = "' + own)
    replica.host.stop("agent")
    replica.host.start("agent")
    wait_cured(cluster, replica)
    os.chmod(own, 0o644)
    wait_broken(cluster, replica, "cannot-take-over", "database.stop would fail")
    os.chmod(own, 0o755)
    wait_cured(cluster, replica)


@pytest.mark.parametrize("kind", ("mariadb", "mysql", "galera"))
def test_events_follow_the_primary(make_cluster, kind):
    cluster, first, second = begin(make_cluster, kind, server_extra="event_scheduler = ON\n")
    event = "CREATE DEFINER = clerk@localhost EVENT shop.%s ON SCHEDULE EVERY 1 SECOND %s DO INSERT INTO shop.runs (note) VALUES ('%s')"

    def states(node):
        return {row["name"]: row["state"].replace("REPLICA_", "SLAVE") for row in node.server.query(
            "SELECT EVENT_NAME AS name, CONCAT_WS(' ', DEFINER, CHARACTER_SET_CLIENT, STATUS) AS state FROM information_schema.EVENTS")}

    def runs(node):
        return node.server.query("SELECT COUNT(*) AS n FROM shop.runs")[0]["n"]

    first.server.query("CREATE TABLE shop.runs (k INT AUTO_INCREMENT PRIMARY KEY, note VARCHAR(9))", "CREATE USER clerk@localhost",
                       "GRANT INSERT, EVENT ON shop.* TO clerk@localhost", "SET NAMES latin2",
                       event % ("`it's`", "ENABLE", "on"), event % ("off", "DISABLE", "off"), timeout_s=30)
    before = states(first)
    second.server.query("SET GLOBAL event_scheduler = OFF")
    finding = wait_broken(cluster, second, "need-unmet", "events would stop")
    second.server.query(*statements(finding))
    wait_cured(cluster, second)

    for old, new in ((first, second), (second, first)):
        cluster.mhactl("check", node=new, timeout_s=60)
        switch_over(cluster, old, new)
        wait_for("the events are as before", lambda: states(new) == before, 30, 0.5)
        count = runs(new)
        wait_for("the event runs", lambda: runs(new) > count, 30, 0.5)
        wait_for("the former primary runs none", lambda: all(state.endswith(" SLAVESIDE_DISABLED") for state in states(old).values()), 30, 0.5)
        wait_cured(cluster, old)
    assert not first.server.query("SELECT 1 FROM shop.runs WHERE note = 'off'")


def test_a_postgresql_failover_slot(make_cluster):
    if postgresql.PostgreSQL.major() < 17:
        pytest.skip("needs PostgreSQL 17: see MHA_POSTGRESQL")
    cluster, first, second = begin(make_cluster, "postgresql", server_extra="wal_level = logical\nhot_standby_feedback = on\n")

    def consume(node):
        node.server.query("SELECT pg_log_standby_snapshot()")
        return [row["data"] for row in node.server.query("SELECT data FROM pg_logical_slot_get_changes('feed', NULL, NULL)", timeout_s=30)
                if "shop.writes" in row["data"]]

    def is_copied(primary, standby):
        consume(primary)
        return standby.server.query("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'feed' AND synced AND NOT temporary")

    first.server.query("SELECT pg_create_logical_replication_slot('feed', 'test_decoding', false, false, true)", timeout_s=30)
    second.server.query(*statements(wait_broken(cluster, second, "need-unmet", "slot feed")))
    first.server.set(sync_replication_slots="on")
    for k, (old, new) in enumerate(((first, second), (second, first))):
        wait_for("the standby has a copy", lambda: is_copied(old, new), 90, 1)
        wait_cured(cluster, new)
        old.server.query("INSERT INTO shop.writes VALUES (%d, 0, 'unread')" % k)
        switch_over(cluster, old, new)
        assert len(consume(new)) == 1
    wait_for("the standby has a copy", lambda: is_copied(first, second), 90, 1)
    second.server.set(sync_replication_slots="off")
    wait_broken(cluster, second, "need-unmet", "no longer kept up to date")


def test_postgresql_slots_that_the_new_primary_lacks_stay(make_cluster):
    cluster, old, new = begin(make_cluster, "postgresql", server_extra="wal_level = logical\nhot_standby_feedback = on\n")
    failover = ", false, false, true" * (postgresql.PostgreSQL.major() >= 17)
    old.server.query("SELECT pg_create_logical_replication_slot('feed', 'pgoutput'%s)" % failover, timeout_s=30)
    switch_over(cluster, old, new)
    wait_cured(cluster, old)
    [finding] = [f for f in findings_of(cluster, new, "check") if f["name"] == "logical-slot"]
    assert finding["node"] == old.name and "holds back the vacuum" in finding["problem"]
    old.server.query(*statements(finding))
    assert not [f for f in findings_of(cluster, new, "check") if f["name"] == "logical-slot"]
