"""Backups with the packages and systemd: from `mhactl backup init` to undoing a DROP TABLE, an upgrade, and leaving."""

import datetime
import re
import time

import pytest

from hosts import SERVERS, Host
from machines import wait_for

KEY = "/etc/mha4rdb/backup.key"
REPOSITORY = "/home/backups"


def main_pid(host):
    return int(host.shell("systemctl show --value -p MainPID mha4rdb-backup"))


def wait_backup(hosts, what, after=0):
    def done():
        last = (hosts.primary().status().get("backup") or {}).get(what)
        return last and datetime.datetime.fromisoformat(last["at"]).timestamp() > after
    wait_for("the status says: " + what, done, 120, 1)


def wait_archived(hosts):
    wait_backup(hosts, "archived", time.time() + 1.5)


@pytest.mark.parametrize("server", SERVERS)
def test_backups(hosts, server, tmp_path, monkeypatch):
    tmp_path.chmod(0o755)
    monkeypatch.setattr(Host, "nspawn_options", "--bind=%s:/srv/share" % tmp_path)
    mount = "mount " + REPOSITORY
    db1, db2, _arb = hosts.cluster(server)
    assert re.search("apt install.* age", db1.try_("mhactl", "backup", "init", REPOSITORY).stdout)
    for host in (db1, db2):
        host.shell("apt-get install -q -y zstd age; install -d -o mha4rdb /srv/verify; mkdir " + REPOSITORY)
        host.write("/etc/fstab", "/srv/share %s/ none bind,noauto\n" % REPOSITORY, "a")
        assert "is not mounted" in host.try_("mhactl", "backup", "init", REPOSITORY).stdout
        host.shell(mount)
        host.write("/etc/mha4rdb/backup.conf", 'interval_s = 2;\nverify_dir = "/srv/verify";\n')
    said = db1.shell("mhactl backup init " + REPOSITORY)
    key = db1.read(KEY)
    db2.write("/root/backup.key", key)
    db2.shell("cd; " + re.search("mhactl backup init .*", said)[0])
    wait_backup(hosts, "copied")
    wait_backup(hosts, "verified")
    assert "denied; run this as root" in db1.try_("runuser", "-u", "nobody", "mhactl", "backup", "list").stdout

    # A share that is mounted after the service has started.
    db1.shell("systemctl stop mha4rdb-backup; umount %s; systemctl start mha4rdb-backup" % REPOSITORY)
    wait_for("the status names the repository", lambda: "mounted" in db1.try_("mhactl", "status").stdout, 60, 1)
    assert not db1.shell("ls -A " + REPOSITORY)
    db1.shell(mount)

    agent, service = db2.daemons(), main_pid(db2)
    db2.shell("dpkg -i $(find /srv/mha4rdb -name 'mha4rdb_*.deb')")
    wait_for("the upgrade restarts the service", lambda: main_pid(db2) not in (0, service), 30)
    assert db2.daemons() == agent
    print(db2.shell("mhactl backup now; mhactl backup list"))

    db1.sql("CREATE TABLE item (k INT PRIMARY KEY); INSERT INTO item VALUES (7)", "shop")
    hosts.stop_application()
    db1.sql("DROP TABLE item", "shop")
    wait_archived(hosts)
    target = re.findall(r"before:\S+", db1.shell("mhactl backup find --since 2h --table shop.item"))[-1]
    print(db2.shell("mhactl restore --to %s --into /srv/restore" % target))
    print(db2.shell("mhactl restore --to %s --over --yes" % target))
    primary = hosts.wait_redundant()
    assert primary.sql("SELECT k FROM item", "shop") == "7"
    assert hosts.writes().keys <= {int(k) for k in primary.sql("SELECT k FROM writes", "shop").split()}
    wait_archived(hosts)

    db1.shell("mhactl leave")
    assert 'identity = ""' in db1.shell("cd /etc/mha4rdb; test ! -e backup.conf; cat backup.conf.off")
    db2.shell("apt-get purge -q -y mha4rdb")
    for host in (db1, db2):
        assert not host.try_("pgrep", "mha4rdb-backup").stdout and host.read(KEY) == key
        assert not host.shell("find /etc/systemd -name 'mha4rdb-backup*'; systemctl list-sockets -q 'mha4rdb-copy*'")


@pytest.mark.parametrize("server", ["mariadb"])
def test_an_agent_without_a_password_and_a_server_that_is_down(hosts, server, tmp_path, monkeypatch):
    """Root runs the restore, but the server knows the agent's account by its system user."""
    tmp_path.chmod(0o755)
    monkeypatch.setattr(Host, "nspawn_options", "--bind=%s:%s" % (tmp_path, REPOSITORY))
    db1, db2, _arb = hosts.cluster(server)
    hosts.stop_application()
    db1.sql("ALTER USER mha4rdb@localhost IDENTIFIED VIA unix_socket")
    for host in (db1, db2):
        host.shell("apt-get install -q -y zstd age; sed -i '/^ *password_file/d' /etc/mha4rdb/agent.conf; systemctl restart mha4rdb-agent")
        hosts.wait_redundant()
    said = db1.shell("mhactl backup init " + REPOSITORY)
    db2.write("/root/backup.key", db1.read(KEY))
    db2.shell("cd; " + re.search("mhactl backup init .*", said)[0])
    wait_backup(hosts, "copied")
    primary = hosts.primary()
    replica = db2 if primary is db1 else db1
    primary.sql("CREATE TABLE item (k INT PRIMARY KEY); INSERT INTO item VALUES (7); DROP TABLE item", "shop")
    wait_archived(hosts)
    target = re.findall(r"before:\S+", primary.shell("mhactl backup find --since 2h --table shop.item"))[-1]

    replica.shell("systemctl mask --now --runtime mariadb")
    unmask = "while read -r line; do echo $line; case $line in unpacking*) systemctl unmask --runtime mariadb ;; esac; done"
    restore = "mhactl restore --to %s --over --yes --no-undo --datadir /var/lib/mysql" % target
    print(replica.do("bash", "-o", "pipefail", "-c", restore + " 2>&1 | " + unmask))
    assert hosts.wait_redundant() is replica
    assert [host.sql("SELECT k FROM item", "shop") for host in (db1, db2)] == ["7", "7"]
