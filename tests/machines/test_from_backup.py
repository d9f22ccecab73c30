"""mhactl setup --from and mhactl join --from. Each host gets a copy of the repository, in the place of a shared mount."""

import datetime
import shutil
import time

import pytest

import systems
from hosts import CLIENT, SERVERS, join_line
from machines import VIP, wait_for

REPOSITORY = "/srv/backups"
FROM = " --from %s --key /root/backup.key" % REPOSITORY
CHECKSUMS = "find %s -type f -exec sha256sum {} + | sort" % REPOSITORY
TOOLS = "apt-get install -q -y zstd age"
TABLESPACE = "install -d -o postgres -m 700 /srv/space"

pytestmark = pytest.mark.parametrize("server", SERVERS)


def wait_archived(host):
    then = time.time() + 1.5

    def archived():
        backup = (host.status() or {}).get("backup") or {}
        return backup.get("copied") and backup["archived"] and datetime.datetime.fromisoformat(backup["archived"]["at"]).timestamp() > then

    wait_for("the archive catches up", archived, 180, 1)


def hand_backups(giver, taker):
    wait_archived(giver)
    giver.shell("systemctl stop mha4rdb-backup")
    systems.sh("cp", "-a", giver.outside(REPOSITORY), taker.outside(REPOSITORY))
    giver.shell("systemctl start mha4rdb-backup")
    taker.write("/root/backup.key", giver.read("/etc/mha4rdb/backup.key"))
    taker.shell(TOOLS)
    if taker.server == "postgresql":
        taker.shell(TABLESPACE)


def backed_up(hosts, server):
    old = hosts.add("old", server, 21)
    old.create_application()
    if server == "postgresql":
        old.shell(TABLESPACE)
        old.sql("CREATE TABLESPACE space LOCATION '/srv/space'")
        old.sql("ALTER TABLE writes SET TABLESPACE space", "shop")
    hosts.set_up(old)
    old.shell(TOOLS)
    old.write("/etc/mha4rdb/backup.conf", "keep_days = 90;\nkeep_monthly = 12;\n")
    assert "own disk" in old.shell("mkdir {0}; mhactl backup init {0}".format(REPOSITORY))
    hosts.start_application()
    wait_archived(old)
    return old


def serve_backups(host):
    """Its own copy, by WebDAV. Returns the options that name the remote."""
    shutil.copy(shutil.which("rclone"), host.outside("/usr/bin"))
    host.shell("systemd-run rclone serve webdav --addr 127.0.0.1:8080 " + REPOSITORY)
    wait_for("rclone listens", lambda: host.shell("ss -Hltn sport 8080"), 30)
    host.write("/root/my remotes", "\ufeff[old]\r\ntype = webdav\r\nurl = http://127.0.0.1:8080")
    return " --from rclone:old: --key backup.key --rclone-config 'my remotes'"


def refused(host, command):
    result = host.try_("sh", "-c", command)
    assert result.returncode, result.stdout
    print(result.stdout)
    return result.stdout


def test_all_hosts_are_lost(hosts, server):
    old = backed_up(hosts, server)
    hosts.stop_application()
    if server != "postgresql":
        old.sql("CREATE USER mha4rdb_far@'198.51.100.%' IDENTIFIED BY 'old'; GRANT REPLICATION SLAVE ON *.* TO mha4rdb_far@'198.51.100.%'")
        old.sql("ALTER USER root@localhost IDENTIFIED %s BY 'secret'" % ("WITH caching_sha2_password" if server == "mysql" else ""))
    db1 = hosts.add("db1", server)
    hand_backups(old, db1)
    hosts.destroy(old)

    setup = "mhactl setup --cluster shop --vip " + VIP
    login = "[client]\npassword = secret\n"
    if server == "postgresql":
        db1.write(db1.sql("SHOW hba_file"), "host shop app %s/32 scram-sha-256\n" % CLIENT, "a")
    else:
        assert ".my.cnf" in refused(db1, setup + FROM)
        assert "did not finish" in refused(db1, setup)
        db1.write("/root/.my.cnf", login)
    output = db1.shell(setup + FROM)
    print(output)
    assert "Backups are off" in output
    if server != "postgresql":
        assert "restored already" in output
        assert db1.sql("SELECT User FROM mysql.user WHERE User LIKE 'mha4rdb%' ORDER BY 1").split() == ["mha4rdb", "mha4rdb_db1", "mha4rdb_standby"]
    hosts.start_application()
    hosts.assert_nothing_lost()
    assert "--over" in refused(db1, setup + FROM)
    assert "copy_at 02:00, keep_days 90, keep_monthly 12" in db1.shell(output.splitlines()[-1])

    db2, arb = hosts.add("db2", server), hosts.add("arb")
    hand_backups(db1, db2)
    output = db2.shell(join_line(db1.shell("mhactl invite")) + FROM)
    print(output)
    assert "was rebuilt from the backup" in output and "Switched on: backups" in output
    assert ": copying" not in db2.shell("journalctl -u mha4rdb-agent")
    db2.write("/root/.my.cnf", login)
    arb.shell(join_line(db1.shell("mhactl invite --arbiter")))
    hosts.wait_redundant()
    db1.shell("mhactl switchover")
    assert hosts.wait_redundant() is db2
    hosts.assert_nothing_lost()


def test_a_rehearsal_beside_the_cluster(hosts, server):
    old = backed_up(hosts, server)
    rows = set(old.sql("SELECT k FROM writes", "shop").split())
    if server == "mariadb":  # it logs no times of commits, so a time can leave out the second or so before it
        time.sleep(3)
    target = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=5.5)))
    db1 = hosts.add("db1", server)
    old.sql("INSERT INTO writes VALUES (-1)", "shop")
    hand_backups(old, db1)
    checksums, history = db1.shell(CHECKSUMS), old.status()["history"]
    setup = "mhactl setup --cluster shop --vip 192.0.2.50" + FROM

    db1.sql("CREATE DATABASE mine")
    db1.sql("CREATE TABLE only_here (k INT PRIMARY KEY); INSERT INTO only_here VALUES (7)", "mine")
    assert "has data of its own (in mine)" in refused(db1, setup)
    assert db1.sql("SELECT k FROM only_here", "mine") == "7"
    db1.sql("DROP DATABASE mine")
    assert VIP in refused(db1, setup.replace("192.0.2.50", VIP))
    assert "no backups of a cluster named other" in refused(db1, setup.replace("shop", "other"))
    assert "the folder above" in refused(db1, setup.replace(REPOSITORY, REPOSITORY + "/shop"))
    assert "nearest" in refused(db1, setup + " --to 2001-01-01T00:00:00Z")
    assert "replace the server's files" in db1.shell(setup + " --dry-run")
    part = db1.shell("find %s/shop -name base.0000 -o -path '*/parts/*' | xargs ls -S" % REPOSITORY).split()[0]
    db1.shell("cp {0} /root/part; truncate -s -100 {0}".format(part))
    assert "the restore did not finish" in refused(db1, setup)
    db1.shell("cp /root/part %s; test ! -e /etc/mha4rdb/agent.conf" % part)
    assert "shop" not in db1.sql("SELECT datname FROM pg_database" if server == "postgresql" else "SHOW DATABASES")

    output = db1.shell("cd; %s --to '%s'" % (setup.replace(FROM, serve_backups(db1)), target))
    print(output)
    assert output.endswith("--rclone-config 'my remotes' --take-over\n")
    assert not db1.sql("SELECT k FROM writes WHERE k = -1", "shop")
    assert rows <= set(db1.sql("SELECT k FROM writes", "shop").split())
    db1.sql("DELETE FROM writes", "shop")
    assert db1.read("/etc/mha4rdb/replication.password") != old.read("/etc/mha4rdb/replication.password")
    assert "--take-over" in refused(db1, "mhactl backup init %s --key /root/backup.key" % REPOSITORY)
    assert db1.shell(CHECKSUMS) == checksums

    db2 = hosts.add("db2", server)
    if server == "postgresql":
        db2.shell(TABLESPACE)
    db2.shell(join_line(db1.shell("mhactl invite")))
    assert db2.sql("SELECT count(*) FROM writes", "shop") == "0"
    assert hosts.primary() is old and old.status()["history"] == history
    hosts.assert_nothing_lost()
    wait_archived(old)
