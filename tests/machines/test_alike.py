"""An application that works on one host works on the other: what `mhactl join` carries over, and the differences that `mhactl check` names."""

import json
import os
import re
import sys

import pytest

from hosts import CLIENT, join_line
from machines import VIP, wait_for

UNLIKE = {"settings-differ", "access-rules-differ", "limit-smaller", "restart-pending", "binary-replaced", "service-missing", "schema-missing",
          "option-files-not-checked"}
SECRET = "hunter2-xyzzy"
ASK = """
import sys, psycopg2, pymysql
server, address, port, user, *statements = sys.argv[1:]
cursor = (psycopg2 if server == "postgresql" else pymysql).connect(host=address, port=int(port), user=user, password="app", database="shop").cursor()
for statement in statements:
    cursor.execute(statement)
print(cursor.fetchall())
"""


def ask(hosts, user, *statements):
    """As an application on another machine."""
    db1 = hosts["db1"]
    return hosts.on_client(sys.executable, "-c", ASK, db1.server, VIP, str(db1.port), user, *statements)


def unlike(host, command="check"):
    """The command must exit with 0."""
    output = host.shell("mhactl -o json " + command)
    assert SECRET not in output
    return {(f["name"], f["node"], f["subject"]): f for f in json.loads(output)["findings"] if f["name"] in UNLIKE}


def expect(host, *keys):
    found = unlike(host)
    assert set(found) == set(keys), found
    # After each start Debian checks MariaDB's tables, under locks that hold a switchover up.
    wait_for("the check of the tables is over", lambda: "backup-lock" not in host.try_("mhactl", "-o", "json", "switchover", "--check").stdout, 60, 1)
    assert unlike(host, "switchover --check") == found
    return [found[key] for key in keys]


def join(host, inviter):
    line = join_line(inviter.shell("mhactl invite"))
    shown, said = host.shell(line + " --dry-run"), host.shell(line)
    print(said)
    assert SECRET not in shown + said and "Carried from the primary" in shown
    host.port = inviter.port
    return " ".join(said.split())


def refused(host, inviter):
    result = host.try_("sh", "-c", join_line(inviter.shell("mhactl invite")))
    assert result.returncode == 1 and host.try_("test", "-e", "/var/lib/mha4rdb-setup").returncode, result.stdout
    return result.stdout


def switch(hosts, to):
    hosts.wait_redundant().shell("mhactl switchover --to " + to.name)
    assert hosts.wait_redundant() is to


def restart(hosts, replica):
    replica.try_("systemctl", "restart", replica.unit)  # the agent's own start may take the job over
    wait_for("a switchover is possible again", lambda: not replica.try_("mhactl", "switchover", "--check").returncode, 120, 1)
    hosts.wait_redundant()


def replace_binary(host, path):
    """As dpkg does."""
    host.shell('f=$(realpath %s); cp -p "$f" "$f.new"; mv "$f.new" "$f"' % path)


def halve_memory(host):
    host.shell("awk 'NR == 1 { $2 = int($2 / 2) } 1' /proc/meminfo >/run/meminfo; mount --bind /run/meminfo /proc/meminfo")


def assert_secret_kept(*hosts):
    for host in hosts:
        assert SECRET not in host.shell("journalctl -u 'mha4rdb-*'; mhactl -o json status; "
                                        "runuser -u nobody -- grep -rs --include='*carried*' . /etc || true")


@pytest.mark.parametrize("server", ["mariadb", "mysql"])
def test_option_files(hosts, server):
    db1, db2, arb = hosts.add("db1", server), hosts.add("db2", server), hosts.add("arb")
    options = "/etc/mysql/%s.conf.d/x-own.cnf" % server
    plugin = "auth_ed25519.so" if server == "mariadb" else "mysql_no_login.so"
    for host in (db1, db2):
        host.write("/etc/hosts", CLIENT + " app1.example.com\n", "a")
        if server == "mysql":
            host.shell("update-alternatives --set my.cnf /etc/mysql/mysql.cnf")
            host.do("ln", "-sf", os.environ["MHA_MYSQL"] + "/bin/mysql_tzinfo_to_sql", "/usr/bin")
    db1.shell("mysql_tzinfo_to_sql /usr/share/zoneinfo/Asia/Kathmandu Asia/Kathmandu | %s mysql" % db1.client)
    db1.write(options, r"""[mysqld]
        port = 3307
        max-connections = 1000
        sql_mode = TRADITIONAL,PIPES_AS_CONCAT
        default_time_zone = Asia/Kathmandu
        transaction_isolation = READ-COMMITTED
        character_set_server = latin1
        collation_server = latin1_bin
        log_bin_trust_function_creators
        max_allowed_packet = 50000000
        innodb_buffer_pool_size = 512M
        tmpdir = /var/tmp
        plugin_load_add = %s
        init_connect = "SET @text = 'é # \" \\\\ \n[client] %s'"
        """ % (plugin, SECRET))
    db1.shell("systemctl restart " + db1.unit)
    db1.port = 3307
    db1.create_application()
    db1.sql("CREATE USER report@app1.example.com IDENTIFIED BY 'app'; GRANT ALL ON shop.* TO report@app1.example.com")
    db2.write(options, "[mysqld]\nwait_timeout = 77\nsort_buffer_size = 1M\n")
    db2.shell("systemctl restart " + db2.unit)
    if server == "mysql":
        db2.sql("SET PERSIST max_connections = 50")
    halve_memory(db2)
    hosts.set_up(db1, arb)

    library = db2.sql("SELECT @@plugin_dir") + plugin
    db2.do("mv", library, "/root/library")
    assert plugin in refused(db2, db1)
    db2.do("mv", "/root/library", library)
    said = join(db2, db1)
    assert "max_connections=1000" in said and re.search(r"not carried[^.]* tmpdir", said)
    assert db2.sql("SELECT @@innodb_buffer_pool_size >> 20, @@sort_buffer_size >> 20, @@tmpdir").split() == ["256", "1", "/tmp"]
    hosts.wait_redundant()
    expect(db1)

    work = ("CREATE FUNCTION f() RETURNS INT RETURN 1", "DROP FUNCTION f",
            "SELECT CURRENT_USER(), 'a' || 'b', FROM_UNIXTIME(1700000000), @text, @@max_connections, @@wait_timeout, @@collation_server")
    before = ask(hosts, "report", *work)
    assert "app1.example.com" in before and SECRET in before
    switch(hosts, db2)
    assert ask(hosts, "report", *work) == before
    assert_secret_kept(db1, db2)

    db2.sql("SET GLOBAL max_connections = 900")
    differs = ("settings-differ", "db1", "max_connections")
    db1.write(options, expect(db1, differs)[0]["remedy"].partition("   ")[0].replace("] ", "]\n") + "\n", "a")
    replace_binary(db1, "/usr/sbin/mysqld")
    assert "max_connections" in expect(db1, ("restart-pending", "db1", "restart"), ("binary-replaced", "db1", "restart"), differs)[0]["problem"]
    restart(hosts, db1)
    expect(db1)

    db3 = hosts.add("db3", server)
    db3.shell("systemctl stop " + db3.unit)
    db2.sql("SET GLOBAL time_zone = '+01:00', GLOBAL wait_timeout = 1234")
    join(db3, db1)  # a replica invites, and the values are still the primary's
    assert [key for key in unlike(db1) if key[1] != "db1"] == []
    db3.shell("mhactl leave; systemctl restart " + db3.unit)
    assert db3.sql("SELECT @@global.wait_timeout, @@port").split() == ["1234", "3307"]


def test_postgresql(hosts):
    db1, db2, arb = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql"), hosts.add("arb")
    folder = db1.configuration
    hba, reload = folder + "/pg_hba.conf", "SELECT pg_reload_conf()"
    for host in (db1, db2):
        host.shell("install -d -o postgres /srv/archive")
    make_locale = "localedef -i de_DE -f UTF-8 de_DE.UTF-8"
    db1.shell(make_locale)
    db1.create_application()
    db1.sql("CREATE ROLE report LOGIN PASSWORD 'app'")
    db1.write(folder + "/readers", "report # and\nauditor\n")
    db1.write(hba, b"# caf\xe9 \\x\r\nhost shop @readers \\\n %s/32 scram-sha-256\r\n" % CLIENT.encode() +
              b"host all staff 127.0.0.9/32 ldap ldapserver=localhost ldapbasedn=x ldapbinddn=y ldapbindpasswd=" + SECRET.encode(), "ab")
    db1.shell("sed -i '1i local shop app peer map=jobs' %s; echo 'jobs root app' >>%s/pg_ident.conf" % (hba, folder))
    db1.write(folder + "/conf.d/own.conf", r"""
        port = 5433
        max_connections = 200
        shared_buffers = 512MB
        shared_preload_libraries = 'pg_stat_statements'
        timezone = 'Asia/Kathmandu'
        lc_monetary = 'de_DE.UTF-8'
        statement_timeout = 30000
        search_path = '"$user", "Odd one", public'
        log_directory = 'elsewhere'
        archive_mode = on
        archive_command = 'cp %%p /srv/archive/%%f # %s'
        shop.token = 'it''s é \\ # \ninclude = x %s'
        """ % (SECRET, SECRET))
    db1.shell("systemctl restart " + db1.unit)
    db1.port = 5433
    db2.sql("ALTER SYSTEM SET lock_timeout = '7s'")
    db2.write(hba, "host all old 192.0.2.77/32 md5\n", "a")
    halve_memory(db2)
    hosts.set_up(db1, arb)

    library = "/usr/lib/postgresql/%s/lib/pg_stat_statements.so" % db2.major
    db2.do("mv", library, "/root/library")
    assert "pg_stat_statements" in refused(db2, db1)
    db2.do("mv", "/root/library", library)
    assert "de_DE.UTF-8" in refused(db2, db1)
    db2.shell(make_locale)
    said = join(db2, db1)
    assert "max_connections=200" in said and re.search(r"not carried[^.]* log_directory", said)
    assert "192.0.2.77" in said and "192.0.2.77" in db2.read(hba + ".before-join")
    assert db2.sql("SHOW shared_buffers") == "256MB"
    assert db2.shell("ls /srv/archive") == "", "the empty server's own WAL is in the cluster's archive"
    hosts.wait_redundant()
    expect(db1)

    work = ("SELECT 1::money, to_timestamp(0)::text, current_setting(name) FROM "
            "unnest('{statement_timeout, lock_timeout, search_path, shop.token, pg_stat_statements.max}'::text[]) name")
    before = [ask(hosts, user, work) for user in ("app", "report")]
    assert "1,00" in before[0] and SECRET in before[0]
    switch(hosts, db2)
    assert [ask(hosts, user, work) for user in ("app", "report")] == before
    db2.shell("psql -p 5433 -U app shop -c 'SELECT 1'")
    assert_secret_kept(db1, db2)

    rule = "host shop later 127.0.0.1/32 scram-sha-256"  # one for the network would be fatal
    db2.write(hba, rule + "\n", "a")
    db2.sql("ALTER SYSTEM SET statement_timeout = '1min'")
    db2.sql(reload)
    db2.shell("cp /usr/share/mha4rdb/samples/gate.conf /etc/mha4rdb; systemctl enable --now mha4rdb-gate")
    db1.sql("ALTER SYSTEM SET shared_buffers = '200MB'")
    replace_binary(db1, "/usr/lib/postgresql/*/bin/postgres")
    rules, setting, service, pending, _binary = expect(
        db1, ("access-rules-differ", "db1", "pg_hba.conf"), ("settings-differ", "db1", "statement_timeout"),
        ("service-missing", "db1", "mha4rdb-gate"),
        ("restart-pending", "db1", "restart"), ("binary-replaced", "db1", "restart"))
    assert rules["problem"].endswith(rule) and pending["problem"].endswith(": shared_buffers")
    db1.write(hba, "\n" + rule.replace(" ", "\t") + " # as on db2", "a")
    for statement in setting["remedy"].partition("   ")[0].split("; "):
        db1.sql(statement)
    db1.write("/etc/mha4rdb/gate.conf", db2.read("/etc/mha4rdb/gate.conf"))
    db1.shell(service["remedy"].partition("   ")[0])
    restart(hosts, db1)
    expect(db1)

    db2.sql("DROP FUNCTION mha4rdb.access_rules, mha4rdb.file_settings, mha4rdb.file_errors")  # as the accounts of 0.2.0
    assert {name for name, _node, _subject in unlike(db1)} == {"schema-missing"}
    db2.sql("ALTER SYSTEM SET timezone = 'Asia/Tokyo'")
    db2.sql(reload)
    db3 = hosts.add("db3", "postgresql")
    db3.shell(make_locale)
    assert "Not carried: " + hba in join(db3, db1)  # a standby invites, and the values are still the primary's
    db3.shell("mhactl leave; systemctl restart " + db3.unit)
    assert [db3.sql("SHOW " + name) for name in ("timezone", "shared_preload_libraries")] == ["Asia/Tokyo", "pg_stat_statements"]


def test_the_right_to_start_and_stop_the_server(hosts):
    """Asking systemd for it leaves the server alone."""
    def fault():
        nodes = json.loads(db1.try_("mhactl", "-o", "json", "status").stdout)["nodes"]
        return next((f for node in nodes for f in node["findings"] if (node["name"], f["name"]) == ("db2", "cannot-take-over")), None)

    db1, db2, _arb = hosts.cluster("postgresql")
    started = db2.sql("SELECT pg_postmaster_start_time()")
    for host in (db1, db2):  # as where polkit reads no rules, or may not run `test`
        host.shell("rm /usr/share/polkit-1/rules.d/50-mha4rdb*.rules; systemctl restart polkit")
    for harm, words in (("systemctl mask --now mha4rdb-server.socket", "uthentication"), ("systemctl mask " + db2.unit, "masked")):
        db2.shell(harm)
        finding = wait_for("the status shows it", fault, 60, 1)
        assert words in finding["problem"] and db1.try_("mhactl", "status", "--redundant").returncode == 1
        db2.shell(finding["remedy"].partition("   ")[0])
        wait_for("it is cured", lambda: not fault(), 60, 1)
    db1.shell("mhactl status --redundant")
    assert db2.sql("SELECT pg_postmaster_start_time()") == started


def test_what_a_postgresql_standby_lacks_later(hosts):
    def found(name):
        return [f for f in json.loads(db1.try_("sh", "-c", "mhactl -o json check 2>/dev/null").stdout)["findings"] if f["name"] == name]

    make_locale = "localedef -i fr_FR -f ISO-8859-1 fr_FR"
    db1, db2, _arb = hosts.cluster("postgresql", prepare=lambda host: host.name == "db1" and host.shell(make_locale))
    db1.sql("CREATE DATABASE fr TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'fr_FR'")
    wait_for("the status names the locale", lambda: "fr_FR" in db1.try_("mhactl", "status").stdout, 90, 1)
    assert "fr_FR" in db1.try_("mhactl", "switchover").stdout and hosts.primary() is db1
    db2.shell(make_locale)
    restart(hosts, db2)
    assert db2.sql("SELECT 1", "fr") == "1"

    db2.shell("systemctl disable mha4rdb-agent")
    [finding] = found("service-missing")
    assert finding["fatal"] and (finding["node"], finding["subject"]) == ("db2", "mha4rdb-agent")
    db2.shell(finding["remedy"])
    expect(db1)

    hba = db2.configuration + "/pg_hba.conf"
    db2.do("sed", "-i", "/mha4rdb_replication/d", hba)
    db2.sql("SELECT pg_reload_conf()")
    for finding in found("replication-login"):
        db2.write(hba, re.search(r": (hostssl .*?)   ", finding["remedy"])[1] + "\n", "a")
    db2.sql("SELECT pg_reload_conf()")
    assert not found("replication-login")
    switch(hosts, db2)

    for host in db1, db2:
        host.shell("install -d -o postgres /srv/later")
    db2.sql("CREATE TABLESPACE later LOCATION '/srv/later'")
    db2.sql("ALTER TABLE writes SET TABLESPACE later", "shop")
    db2.shell("mhactl rebuild --node db1 --watch")
    switch(hosts, db1)
    hosts.assert_nothing_lost()
