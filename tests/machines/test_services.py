"""A host is one unit: one command switches a service on for the cluster, and `join` brings them all along."""

import json
import re

import pytest

from hosts import CLIENT, Host, join_line
from machines import wait_for
from test_backup import wait_archived, wait_backup
from test_jobs import wait_members
from test_networks import refused
from test_no_vip import gate, occupy

SHARE, TOOLS = "/srv/share", "apt-get install -q -y zstd age"
SOCKET = "mha4rdb-services.socket"
ON = "mhactl service on "
# An offer of the gate to db2, which mhactl sends only as root.
OFFER = r"""perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new("/run/mha4rdb/agent.sock") or die;
    print $s pack("N/a*", "\x9a\x02\x0d\x0a\x06\x0a\x04gate\x12\x03db2"); read $s, $n, 4; read $s, $r, unpack("N", $n); print $r =~ s/[^ -~]//gr'"""


def running(host):
    units = {"backups": "backup", "jobs": "jobs*", "gate": "gate", "remote": "remote"}
    return {name for name, unit in units.items() if host.shell("systemctl -q list-units --state=active 'mha4rdb-%s.service'" % unit)}


def incomplete(host, command):
    result = host.try_("sh", "-c", command)
    print(result.stdout)
    assert result.returncode == 1, result.stdout
    return result.stdout


def not_brought(host, join):
    return {entry["service"] for entry in json.loads(host.shell(join + " -o json 2>/dev/null"))["not_brought"]}


def queue(hosts, line):
    """Through the balancer."""
    return hosts.on_client("bash", "-c", r'exec 3<>/dev/tcp/%s/11300; printf "%s\r\n" >&3; timeout 20 head -n 1 <&3' % (CLIENT, line)).strip()


def switch_all_on(hosts, db1, db2, arb):
    refused(db1, ON + "tea", "backups, jobs, gate or remote")
    refused(db1, ON + "hooks", "no programs")
    refused(db1, ON + "gate --allow 10.0.0.0/8", "is for jobs")
    refused(db1, ON + "backups", "--repository")
    refused(db1, "runuser -u nobody -- " + ON + "gate", "as root")
    assert running(db1) == running(db2) == {"gate"}
    assert "already on" in db1.shell(OFFER) and "only root" in db1.shell("runuser -u mha4rdb -- " + OFFER)
    db1.write("/etc/mha4rdb/jobs.conf.off", "port = 7999;\n")
    refused(db1, ON + "jobs", "all members would get port 7999")
    db1.shell("rm /etc/mha4rdb/jobs.conf.off")

    # A host that has not consented changes nothing.
    for host in (db2, arb):
        host.shell("systemctl disable --now " + SOCKET)
    refused(db1, ON + "jobs --port 7500", "could not follow")
    db1.shell("test ! -e /etc/mha4rdb/jobs.conf; " + ON + "jobs --port 7500 --here")
    said = incomplete(db1, ON + "jobs --port 7500 --allow " + CLIENT)
    assert said.count("does not share its services") == 2 and "mhactl job on --cluster shop --port 7500 --allow " + CLIENT in said
    assert not any(host.shell("find /etc/mha4rdb -name 'jobs*'") for host in (db2, arb))
    for host in (db2, arb):
        host.shell("systemctl enable --now " + SOCKET)
    assert sorted(db1.shell(ON + "jobs").splitlines()) == ["arb: switched on", "db1: already on", "db2: switched on"]
    wait_members(db1, db1, db2, arb)
    assert "beanstalk" not in arb.read("/etc/mha4rdb/jobs-shop.conf")

    db1.shell(TOOLS)
    assert "lacks" in incomplete(db1, ON + "backups --repository " + SHARE)
    refused(db1, ON + "backups --repository /var/tmp", "nothing was changed: db1 backs up to " + SHARE)
    assert "no longer backs up to " + SHARE in db1.shell(ON + "backups --here --repository /var/tmp")
    db1.shell(re.search("run `(.*)`", incomplete(db1, ON + "backups --here --repository " + SHARE))[1])
    db2.shell(TOOLS + "; mount -t tmpfs none " + SHARE)
    assert "sees no backups" in incomplete(db1, ON + "backups")
    assert not db2.shell("ls -A %s; umount %s; find /etc/mha4rdb -name 'backup.*'" % (SHARE, SHARE))
    assert "db2: switched on" in db1.shell(ON + "backups")
    wait_backup(hosts, "copied")
    refused(db1, ON + "backups --repository /var/tmp", "nothing was changed: db2 backs up to " + SHARE)
    settings = db1.read("/etc/mha4rdb/backup.conf")
    db1.write("/etc/mha4rdb/backup.conf", settings.replace(SHARE, "rclone:place:bucket"))
    db1.write("/etc/mha4rdb/rclone.conf", "[place]\n")
    db1.write("/root/rclone.conf", "[other]\n")
    assert "already on" in db1.shell(ON + "backups --here --rclone-config /etc/mha4rdb/rclone.conf")
    refused(db1, ON + "backups --rclone-config /root/rclone.conf", "db2 would keep its rclone.conf")
    refused(db1, ON + "backups --here --rclone-config /root/rclone.conf", "were not switched on")
    db1.write("/etc/mha4rdb/backup.conf", settings)

    db2.shell("mhactl key generate --client")
    assert "another /etc/mha4rdb/client.key" in incomplete(db1, ON + "remote")
    db2.shell("rm /etc/mha4rdb/client.key")
    db1.shell(ON + "remote")
    for service in ("backups", "jobs", "gate", "remote"):
        assert json.loads(db2.shell("mhactl -o json service on " + service))["changed"] is False


def mend_what_is_on(hosts, db1, db2, _arb):
    db2.shell("systemctl stop mha4rdb-gate")
    wait_for("the status misses the gate", lambda: "does not run" in db1.try_("mhactl", "status", "--redundant").stdout, 90, 1)
    refused(db1, "mhactl check", "does not run")
    assert "db2: switched on" in db2.shell(ON + "gate")
    for host in (db1, db2):
        host.shell("systemctl stop mha4rdb-backup")
    assert db1.shell(ON + "backups").count("switched on") == 2
    assert running(db1) == running(db2) == {"backups", "jobs", "gate", "remote"}
    hosts.wait_redundant()


def join_with_leftovers(db1, db2):
    """Of another cluster. The first attempt is killed once the host is a member."""
    db2.shell("""cd /etc/mha4rdb; mhactl key generate --client; cp client.key /root/old.key
        echo 'remote = { listen = ":7422"; }; revoked = ( /* "gone" */ );' >gate.conf; systemctl enable --now mha4rdb-remote""")
    line, again = join_line(db1.shell("mhactl invite --replace db2")), "mhactl join " + db1.address
    occupy(db2, 8008)
    refused(db2, line, "port 8008 is in use")
    db2.shell("systemctl stop taken; test ! -e /etc/mha4rdb/agent.conf")
    assert "To be switched on: backups" in db2.shell(line + " --dry-run") and running(db2) == {"remote"}

    db2.shell("mv /usr/sbin/mha4rdb-backup /usr/sbin/real-backup")
    db2.write("/usr/sbin/mha4rdb-backup", '#!/bin/sh\n[ "$1" = for-member ] && kill -9 $PPID && exit 1\nexec /usr/sbin/real-backup "$@"\n')
    db2.shell("chmod 755 /usr/sbin/mha4rdb-backup; ! %s; mv /usr/sbin/real-backup /usr/sbin/mha4rdb-backup" % line)
    db2.shell("cmp /root/old.key /etc/mha4rdb/client.key.*")
    note = db2.read("/var/lib/mha4rdb-join.shop")
    db2.write("/var/lib/mha4rdb-join.shop", note.replace('"db2"', '"db1"'))
    refused(db2, again, "has not replaced db1 yet")
    db2.write("/var/lib/mha4rdb-join.shop", note)
    assert not_brought(db2, again) == {"backups", "jobs", "scripts"}
    return line


def replace_hosts(hosts, db1, db2, arb):
    db1.shell("""cd /etc/mha4rdb; mhactl key derive --role operator --name jane -o /root/jane.key
        mhactl key derive --role operator --name gone -o /root/gone.key; echo 'revoked = ( "gone" );' >>gate.conf
        sed -i 's/routes = "health"/routes = "all"/' gate.conf; mkdir -p scripts; cp /bin/true scripts/tidy""")
    db1.shell(ON + "remote")
    for host in (db1, db2):
        refused(db1, "mhactl --endpoints %s --key /root/gone.key history" % host.address, "revoked")
    job = queue(hosts, r"put 0 0 60 2\r\nhi").split()[1]
    server = db2.server
    hosts.destroy(db2)
    assert "db2: NOT switched on: it is unreachable" in wait_for(
        "db2 is missed", lambda: any(not node["reachable"] for node in db1.status()["nodes"]) and incomplete(db1, ON + "gate"), 30)
    refused(db1, ON + "jobs --port 7600", "db2 could not follow: it is unreachable")
    assert "7600" not in db1.read("/etc/mha4rdb/jobs.conf")
    db2 = hosts.add("db2", server)
    db2.shell(TOOLS)
    line = join_with_leftovers(db1, db2)
    said = db2.shell(line)
    print(said)
    assert running(db2) == {"backups", "jobs", "gate", "remote"} and "Not brought along: scripts" in said
    assert "nothing was changed" in db2.shell(line)
    assert "db1" in gate(hosts, db2, "/cluster")[1]

    hosts.destroy(arb)
    arb = hosts.add("arb")
    arb.shell("systemctl mask " + SOCKET)
    assert not_brought(arb, join_line(db1.shell("mhactl invite --arbiter --replace arb"))) == {"jobs"} and not running(arb)
    arb.shell("systemctl unmask %s; systemctl enable --now %s" % (SOCKET, SOCKET))
    assert "Switched on: jobs" in arb.shell(join_line(db1.shell("mhactl invite --arbiter")))
    wait_members(db1, db1, db2, arb)
    for secret in ("backup.key", "client.key"):
        assert arb.try_("grep", "-rqF", db1.read("/etc/mha4rdb/" + secret).split()[-1], "/etc/mha4rdb", "/var/lib/mha4rdb").returncode == 1

    # The new hosts carry all of it.
    for name in ("jane", "gone"):
        arb.shell("umask 077; echo '%s' >/root/%s.key" % (db1.read("/root/%s.key" % name).strip(), name))
    hosts.wait_redundant()
    db1.power_off()
    hosts.assert_nothing_lost()
    wait_archived(hosts)
    wait_for("the queue has the job", lambda: queue(hosts, "peek " + job).startswith("FOUND"), 30, 0.5)
    remote = "mhactl --endpoints %s --key /root/%%s.key history" % db2.address
    arb.shell(remote % "jane")
    refused(arb, remote % "gone", "revoked")


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_services_go_to_all_hosts_and_secrets_to_no_arbiter(hosts, server, tmp_path, monkeypatch):
    tmp_path.chmod(0o755)
    monkeypatch.setattr(Host, "nspawn_options", "--bind=%s:%s" % (tmp_path, SHARE))
    hosts.without_vip()
    made = hosts.cluster(server)
    switch_all_on(hosts, *made)
    mend_what_is_on(hosts, *made)
    replace_hosts(hosts, *made)
