"""`mhactl setup`, `join` and `leave` with PostgreSQL, on hosts with systemd."""

import re
import shutil
import time

import pytest
from hosts import base, join_line
from machines import VIP, wait_for

SETUP = "mhactl setup --cluster shop --vip " + VIP
SLOTS = "SELECT string_agg(slot_name, ' ') FROM pg_replication_slots"


def refusal(host, command):
    result = host.try_("sh", "-c", command)
    assert result.returncode == 1, result.stdout
    return result.stdout


def invitation(host):
    return join_line(host.shell("mhactl invite"))


def files(host):
    return host.shell("find /etc/mha4rdb %s -name '*.conf' -exec md5sum {} + | sort" % host.configuration)


def assert_healthy(primary):
    assert primary.sql("SELECT bool_and(ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)") == "t"
    said = primary.shell("mhactl check")
    assert not re.search("FATAL|warning", said, re.I), said


def assert_standalone(host):
    """Now, and after a boot."""
    host.sql("INSERT INTO writes SELECT min(k) - 1 FROM writes", "shop")
    assert "mha4rdb" not in host.shell("systemctl cat " + host.unit)
    host.power_off()
    host.boot()
    wait_for("systemd has started the server", lambda: not host.try_("pg_isready", "-p", str(host.port)).returncode, 60, 0.2)
    host.sql("INSERT INTO writes SELECT min(k) - 1 FROM writes", "shop")
    assert host.sql(SLOTS) == host.sql("SELECT rolname FROM pg_roles WHERE rolname ~ 'mha4rdb'") == ""
    assert "mha4rdb" not in host.sql("SHOW shared_preload_libraries") + host.read(host.sql("SHOW hba_file"))


def test_three_commands_and_a_lost_majority(hosts):
    db1, db2, arb = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql"), hosts.add("arb")
    db1.create_application()
    db1.sql("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements, auto_explain")
    db1.sql("ALTER SYSTEM SET listen_addresses = localhost")
    began = time.monotonic()
    hosts.set_up(db1, db2, arb)
    hosts.start_application()
    print("three commands and the first write: %.1f s" % (time.monotonic() - began))
    assert time.monotonic() - began < 60
    assert_healthy(hosts.wait_redundant())
    assert db1.sql("SHOW shared_preload_libraries") == "pg_stat_statements, auto_explain, mha4rdb_guard"
    assert "nothing was changed" in db1.shell(SETUP)
    db1.shell("mhactl switchover")
    hosts.assert_nothing_lost()

    assert hosts.wait_redundant() is db2
    assert "db2 is serving" in db1.shell(SETUP)
    hosts.destroy(arb)
    hosts.destroy(db2)
    db1.shell("mhactl leave --removed")
    assert_standalone(db1)
    assert db1.sql("SHOW shared_preload_libraries") == "pg_stat_statements, auto_explain"
    hosts.set_up(db1, hosts.add("db2", "postgresql", 22))
    hosts.assert_nothing_lost()


def test_a_pair_is_taken_over_and_upgraded(hosts):
    db1, db2, arb = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql"), hosts.add("arb")
    db1.create_application()
    db1.write(db1.configuration + "/pg_hba.conf", "host replication postgres samenet trust", "a")
    db1.write(db1.configuration + "/postgresql.conf", "listen_addresses = '*'\r\nsynchronous_standby_names = '*'", "a")
    db1.shell("systemctl restart " + db1.unit)
    data = db2.sql("SHOW data_directory")
    # Setup restarts the primary, and the standby has not connected again when it joins.
    db2.write(db2.configuration + "/postgresql.conf", "wal_retrieve_retry_interval = 1min", "a")
    db2.shell(f"""systemctl stop {db2.unit}; rm -r {data}
        runuser -u postgres -- pg_basebackup -h db1 -D {data} -R -C -S old -c fast -N; systemctl start {db2.unit}""")
    inode = db2.shell(f"stat -c %i {data}/global")
    hosts.start_application(VIP, db1.address)
    assert "this server is a standby" in refusal(db2, SETUP)
    hosts.set_up(db1, db2, arb)
    assert_healthy(hosts.wait_redundant())
    assert db1.sql(SLOTS) == "mha4rdb_db2" and db2.shell(f"stat -c %i {data}/global") == inode
    hosts.start_application()

    db1.shell(f"sed -i 's/mha4rdb_guard/auto_explain, &/' {db1.configuration}/mha4rdb.conf; mhactl leave")
    hosts.assert_nothing_lost()
    wait_for("its slot is gone", lambda: db2.sql(SLOTS) == "", 30, 0.5)
    assert_standalone(db1)
    assert db1.sql("SHOW shared_preload_libraries") == "auto_explain"

    # Debian has one major version, so the upgrade is to a new cluster of the same.
    db2.shell("mhactl member remove arb; mhactl leave")
    db2.shell(f"pg_upgradecluster -v {db2.major} --rename new -m upgrade {db2.major} main")
    hosts.set_up(db2)
    join = invitation(db2)
    said = refusal(db1, join)
    assert "has data of its own (in shop)" in said and db1.sql("SELECT count(*) > 0 FROM writes", "shop") == "t"
    db1.shell(re.search("pg_dropcluster .*", said)[0])
    db1.shell(join)
    hosts.assert_nothing_lost()


def lay_out_as_red_hat(host, unit, programs, data):
    """Debian's programs, in Red Hat's places and with a unit like theirs. Such a server has no certificate."""
    host.unit, host.configuration = unit, data
    host.shell(f"""pg_dropcluster --stop {host.major} main; systemctl disable --now postgresql
        rm /lib/systemd/system/postgresql*.service /usr/bin/pg_lsclusters
        mkdir -p {programs}; ln -sf /usr/lib/postgresql/{host.major}/bin/* {programs}; install -d -o postgres -g postgres -m 700 {data}""")
    host.write("/lib/systemd/system/" + unit, f"""[Service]
        Type=notify
        User=postgres
        Environment=PGDATA={data}
        ExecStart={programs}/postgres -D ${{PGDATA}}
        KillMode=mixed
        KillSignal=SIGINT
        [Install]
        WantedBy=multi-user.target
        """)
    host.shell("systemctl daemon-reload")
    assert "initdb && systemctl start " + unit in refusal(host, SETUP)
    host.shell(f"runuser -u postgres -- {programs}/initdb -N --locale C.UTF-8 --auth-local peer --auth-host ident -D {data}")
    host.write(data + "/postgresql.conf", "logging_collector = on\n", "a")
    assert "start it: systemctl start " + unit in refusal(host, SETUP)
    host.shell("systemctl enable --now " + unit)


def test_red_hat_layouts(hosts):
    db1, db2, db3 = (hosts.add(name, "postgresql") for name in ("db1", "db2", "db3"))
    lay_out_as_red_hat(db1, "postgresql.service", "/usr/bin", "/var/lib/pgsql/data")
    lay_out_as_red_hat(db2, f"postgresql-{db2.major}.service", f"/usr/pgsql-{db2.major}/bin", f"/var/lib/pgsql/{db2.major}/data/")
    lay_out_as_red_hat(db3, "postgresql.service", "/usr/bin", "/srv/data")
    db1.create_application()
    hosts.set_up(db1, db2, db3)
    hosts.start_application()
    assert_healthy(hosts.wait_redundant())
    db1.shell("mhactl switchover --to db2")
    hosts.wait_redundant()
    db2.shell("mhactl leave")
    hosts.assert_nothing_lost()
    wait_for("its slot is gone", lambda: "db2" not in hosts.primary().sql(SLOTS), 30, 0.5)
    assert_standalone(db2)


def test_one_of_several_empty_servers(hosts):
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    option = f" --server postgresql@{db1.major}-shop"
    for host in db1, db2:
        host.shell(f"pg_createcluster --start --locale C.UTF-8 --port 6000 -d /srv/shop {host.major} shop -- --no-sync")
    other = "SELECT pg_postmaster_start_time(), pg_is_in_recovery()"
    before = db1.sql(other), db2.sql(other)
    assert "choose one with --server UNIT" in refusal(db1, SETUP)
    db1.shell(SETUP + option)
    join = invitation(db1) + option
    shown = db2.shell(join + " --dry-run")
    assert "ALTER ROLE mha4rdb" in shown and not db2.shell("find /etc/mha4rdb -type f")
    assert not [secret for secret in db1.secrets() if secret in shown]
    db2.shell(join)
    assert (db1.sql(other), db2.sql(other)) == before
    db1.port = 6000
    assert db1.sql("SELECT application_name FROM pg_stat_replication") == "db2"


def test_own_objects_a_tablespace_and_an_archive_without_tls(hosts):
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    db1.create_application()
    for host in db1, db2:
        host.shell("install -d -o postgres /srv/archive")
        host.write(host.configuration + "/postgresql.conf", "ssl = off\narchive_mode = on\narchive_command = 'cp %p /srv/archive/'\n", "a")
        host.sql("SELECT pg_reload_conf()")
    db1.shell("install -d -o postgres '/srv/more room'")
    db1.sql("CREATE TABLESPACE more LOCATION '/srv/more room'")
    db1.sql("ALTER TABLE writes SET TABLESPACE more; INSERT INTO writes VALUES (0)", "shop")
    db1.shell(SETUP + " --no-tls")
    join, before = invitation(db1), files(db2)
    for database, name, definition in (("template1", "TABLE t", "(k int)"), ("postgres", "FUNCTION f()", "RETURNS int RETURN 1"),
                                       ("postgres", "VIEW v", "AS SELECT 1"), ("template1", "TYPE e", "AS ENUM ('a')")):
        db2.sql(f"CREATE {name} {definition}", database)
        assert f"has data of its own (in {database})" in refusal(db2, join)
        db2.sql("DROP " + name, database)
    db2.sql("CREATE EXTENSION pg_stat_statements")
    assert "a tablespace in /srv/more room: create" in refusal(db2, join) and files(db2) == before
    db2.shell("install -d -o postgres '/srv/more room'; " + join)
    assert db1.sql("SELECT ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)") == "f"
    assert db2.sql("SHOW archive_mode") == "on"

    # The settings go where the steps by hand put them.
    db2.shell(f"cd {db2.configuration}; mv mha4rdb.conf conf.d/; mhactl leave")
    assert_standalone(db2)
    assert db2.sql("SHOW archive_mode") == "off" and not db2.shell("ls /srv/archive")


def test_mariadb_beside_a_stopped_postgresql(hosts):
    db1 = hosts.add("db1", "mariadb")
    for folder in "/usr/lib/postgresql", "/etc/postgresql":
        shutil.copytree(base("postgresql") + folder, db1.root + folder)
    db1.shell("dpkg --remove --force-depends mha4rdb-postgresql")  # as on Red Hat, where a host can be without it
    assert "install the package mha4rdb-postgresql first" in refusal(db1, SETUP + " --server postgresql@$(ls /etc/postgresql)-main")
    db1.shell("systemctl stop mariadb")
    assert "systemctl start mariadb.service" in db1.shell(SETUP + " --dry-run")
    db1.shell("apt-get install -q -y --no-install-recommends mha4rdb-postgresql")
    assert "several database servers (mariadb.service, postgresql@" in refusal(db1, SETUP)
    db1.shell(f"systemctl start mariadb; {SETUP}; mhactl leave")
    assert db1.sql("SELECT @@read_only") == "0"


def test_failures_and_interruptions(hosts):
    db1 = hosts.add("db1", "postgresql")
    db1.create_application()
    db1.sql("INSERT INTO writes VALUES (0)", "shop")
    db1.sql("ALTER SYSTEM SET shared_preload_libraries = auto_explain")
    db1.write(db1.configuration + "/pg_hba.conf", "host all x ::1/128 ldap ldapserver=localhost ldapbasedn=b ldapbindpasswd=hunter2\n", "a")
    before = files(db1)
    assert "hunter2" not in db1.shell(SETUP + " --dry-run") and files(db1) == before

    guard = f"/usr/lib/postgresql/{db1.major}/lib/mha4rdb_guard.so"
    db1.shell(f"mv {guard} /root/guard")
    assert f"install the package mha4rdb-postgresql-{db1.major}-guard" in refusal(db1, SETUP) and files(db1) == before
    db1.write(guard, "damaged")
    assert "running again with the old ones: could not load library" in refusal(db1, SETUP)
    assert db1.sql("SHOW shared_preload_libraries") == "auto_explain"
    db1.shell(f"mv /root/guard {guard}")

    settings = db1.configuration + "/postgresql.conf"
    db1.shell(f"cp -p {settings} /root/; echo '# of root' >/etc/of-root; echo \"ident_file = '/etc/of-root'\" >>{settings}")
    db1.shell(f"echo \"hba_file = '/etc/of-root'\" >>{settings}")
    assert "/etc/of-root cannot be written by the user postgres" in refusal(db1, SETUP) and db1.read("/etc/of-root") == "# of root\n"
    db1.shell(f"cp -p /root/postgresql.conf {settings}")

    start = db1.configuration + "/start.conf"
    db1.shell(f"mv {start} /root/; echo auto >/etc/other; runuser -u postgres -- ln -s /etc/other {start}")
    assert "by the user postgres" in refusal(db1, SETUP) and db1.read("/etc/other") == "auto\n"
    db1.shell(f"mv /root/start.conf {start}; mhactl leave --removed; systemctl restart {db1.unit}")
    assert files(db1) == before

    # This systemctl kills its caller once for each command that changes something.
    db1.write("/root/bin/systemctl", """#!/bin/sh
        if [ $1 != show ] && ! grep -qsxF -- "$*" /root/seen; then echo "$*" >>/root/seen; kill -KILL $PPID; exit 1; fi
        exec /bin/systemctl "$@"
        """)
    for command in SETUP, "mhactl leave --removed":
        db1.shell("chmod +x /root/bin/systemctl; rm -f /root/seen")
        for attempt in range(12):
            result = db1.try_("sh", "-c", "PATH=/root/bin:$PATH %s; exit $?" % command)
            if result.returncode != 137:
                break
        assert result.returncode == 0 and attempt >= 3, result.stdout
    assert_standalone(db1)
    assert files(db1) == before


@pytest.mark.parametrize("layout", ["debian", "red-hat"])
def test_a_copy_that_does_not_start(hosts, layout):
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    if layout == "red-hat":
        lay_out_as_red_hat(db2, "postgresql.service", "/usr/bin", "/var/lib/pgsql/data")
    hosts.set_up(db1, db2)
    db2.sql("ALTER SYSTEM SET shared_preload_libraries = missing")
    db1.try_("mhactl", "rebuild", "--node", "db2")
    wait_for("the status has the cause", lambda: 'could not access file "missing"' in db1.try_("mhactl", "status").stdout, 45, 0.5)
    db2.shell("sed -i /missing/d $(find /var/lib -name postgresql.auto.conf)")
    db1.try_("mhactl", "rebuild", "--node", "db2")
    wait_for("it replicates", lambda: db1.sql("SELECT application_name FROM pg_stat_replication") == "db2", 90, 0.5)
