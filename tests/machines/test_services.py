"""A host is one unit: one command switches a service on for the cluster, and `join` brings them all along."""

import json

import pytest

from hosts import CLIENT, Host, join_line
from machines import wait_for
from test_backup import wait_archived, wait_backup
from test_jobs import wait_members
from test_networks import refused
from test_no_vip import gate

SHARE, TOOLS = "/srv/share", "apt-get install -q -y zstd age"
SOCKET = "mha4rdb-services.socket"
ON = "mhactl service on "


def running(host):
    units = {"backups": "backup", "jobs": "jobs*", "gate": "gate", "remote": "remote"}
    return {name for name, unit in units.items() if host.shell("systemctl -q list-units --state=active 'mha4rdb-%s.service'" % unit)}


def incomplete(host, command):
    result = host.try_("sh", "-c", command)
    print(result.stdout)
    assert result.returncode == 1, result.stdout
    return result.stdout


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

    # A host that has not consented changes nothing.
    for host in (db2, arb):
        host.shell("systemctl disable --now " + SOCKET)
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
    db2.shell(TOOLS + "; mount -t tmpfs none " + SHARE)
    assert "sees no backups" in incomplete(db1, ON + "backups")
    assert not db2.shell("ls -A %s; umount %s; test ! -e /etc/mha4rdb/backup.conf -a ! -e /etc/mha4rdb/backup.key" % (SHARE, SHARE))
    assert "db2: switched on" in db1.shell(ON + "backups")
    wait_backup(hosts, "copied")

    db2.shell("mhactl key generate --client")
    assert "another /etc/mha4rdb/client.key" in incomplete(db1, ON + "remote")
    db2.shell("rm /etc/mha4rdb/client.key")
    db1.shell(ON + "remote")
    for service in ("backups", "jobs", "gate", "remote"):
        assert json.loads(db2.shell("mhactl -o json service on " + service))["changed"] is False


def replace_hosts(hosts, db1, db2, arb):
    db1.shell("""cd /etc/mha4rdb; mhactl key derive --role operator --name jane -o /root/jane.key
        mhactl key derive --role operator --name gone -o /root/gone.key; echo 'revoked = ( "gone" );' >>gate.conf
        sed -i 's/routes = "health"/routes = "all"/' gate.conf; mkdir -p scripts; cp /bin/true scripts/tidy""")
    job = queue(hosts, r"put 0 0 60 2\r\nhi").split()[1]
    server = db2.server
    hosts.destroy(db2)
    assert "db2: NOT switched on: it is unreachable" in wait_for(
        "db2 is missed", lambda: any(not node["reachable"] for node in db1.status()["nodes"]) and incomplete(db1, ON + "gate"), 30)
    db2 = hosts.add("db2", server)
    db2.shell(TOOLS)
    line = join_line(db1.shell("mhactl invite --replace db2"))
    assert "To be switched on: backups" in db2.shell(line + " --dry-run") and not running(db2)
    said = db2.shell(line)
    print(said)
    assert running(db2) == {"backups", "jobs", "gate", "remote"} and "Not brought along: scripts" in said
    assert "nothing was changed" in db2.shell(line)
    assert "db1" in gate(hosts, db2, "/cluster")[1]

    hosts.destroy(arb)
    arb = hosts.add("arb")
    assert "Switched on: jobs" in arb.shell(join_line(db1.shell("mhactl invite --arbiter --replace arb")))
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
    replace_hosts(hosts, *made)
