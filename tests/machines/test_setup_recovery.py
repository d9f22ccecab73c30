"""`mhactl setup`, `join` and `leave` on servers that are stopped, fail to start, or are unlike the primary."""

import pytest
from one_host import MySQL
from test_postgresql_setup import SETUP, invitation, refusal


def test_a_failed_restart_with_settings_that_setup_did_not_write(hosts):
    db1 = hosts.add("db1", "postgresql")
    db1.write(db1.configuration + "/mha4rdb.conf", "shared_preload_libraries = 'mha4rdb_guard, missing'\n")
    assert "running again with the old ones" in refusal(db1, SETUP)
    assert db1.sql("SHOW shared_preload_libraries") == ""

    db1.write(f"/etc/systemd/system/{db1.unit}.d/limit.conf", "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n")
    db1.shell("systemctl daemon-reload; systemctl reset-failed " + db1.unit)
    assert "running again with the old ones" in refusal(db1, SETUP)

    db1.write(db1.configuration + "/postgresql.conf", "shared_preload_libraries = 'absent'\n", "a")
    said = refusal(db1, SETUP)
    assert "the server is down" in said and '"absent"' in said


@pytest.mark.parametrize("server", ["mariadb", "mysql"])
def test_a_member_whose_server_is_stopped(hosts, server):
    db1 = hosts.add("db1", server)
    db1.sql("CREATE USER mha4rdb_monitor@localhost")
    db1.shell(f"{SETUP}; systemctl stop mha4rdb-agent; systemctl stop {MySQL.SERVER if server == 'mysql' else server}")
    db1.shell("mhactl leave --removed")
    assert db1.sql("SELECT User FROM mysql.user WHERE User LIKE 'mha4rdb%'") == "mha4rdb_monitor"
    assert db1.sql("SELECT @@read_only") == "0"


def test_a_failed_start_does_not_make_a_member_writable(hosts):
    db1 = hosts.add("db1", "mariadb")
    db1.shell(f"{SETUP}; systemctl stop mha4rdb-agent; systemctl stop mariadb")
    db1.write("/etc/systemd/system/mariadb.service.d/once.conf", "[Service]\nExecStartPre=+/bin/sh -c '! mkdir /run/failed-once'\n")
    refusal(db1, "systemctl daemon-reload; " + SETUP)
    db1.shell("systemctl start mariadb")
    assert db1.sql("SELECT @@read_only") == "1"


def test_only_an_unused_key_is_replaced(hosts):
    db1, key = hosts.add("db1", "mariadb"), "/etc/mha4rdb/shop.key"
    db1.shell("mhactl key generate -o " + key)
    assert "belongs to another cluster" in refusal(db1, SETUP), "the operator has put it there"
    db1.shell(f"rm {key}; {SETUP}; systemctl stop mha4rdb-agent; rm /etc/mha4rdb/agent.conf")
    used = db1.read(key)
    refusal(db1, SETUP)
    assert db1.read(key) == used


def test_another_server_after_a_failed_setup(hosts):
    db1 = hosts.add("db1", "postgresql")
    db1.write(db1.configuration + "/postgresql.conf", "shared_preload_libraries = 'absent'\n", "a")
    refusal(db1, SETUP)
    db1.shell(f"pg_dropcluster --stop {db1.major} main; pg_createcluster --start {db1.major} other -- --no-sync")
    again = f"{SETUP} --server postgresql@{db1.major}-other"
    for command in SETUP, again:
        assert "`mhactl leave --removed`" in refusal(db1, command)
    db1.shell("mhactl leave --removed; " + again)


def test_small_wal_segments_and_leftovers_in_a_tablespace(hosts):
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    db1.shell(f"pg_dropcluster --stop {db1.major} main; pg_createcluster --start {db1.major} main -- --no-sync --wal-segsize=4")
    db1.shell("install -d -o postgres /srv/more")
    db1.sql("CREATE TABLESPACE more LOCATION '/srv/more'")
    db1.shell(SETUP)
    join, leftover = invitation(db1), f"/srv/more/PG_{db1.major}_1"
    db2.shell("install -d -o postgres /srv/more " + leftover)
    assert leftover in refusal(db2, join) and not db2.shell("find /etc/mha4rdb -type f")
    db2.shell(f"rmdir {leftover}; {join}")
    assert db2.sql("SHOW wal_segment_size") == "4MB"
    assert "wal_size" not in db1.try_("mhactl", "check").stdout
