"""`mhactl vip set` under systemd: the root service in its sandbox, reboots, and a host that joins afterwards."""

import json

import pytest

from hosts import join_line
from machines import VIP, wait_for

NEW = "192.0.2.50"


def refused(host, why, *prefix):
    result = host.try_(*prefix, "mhactl", "vip", "set", NEW)
    assert result.returncode == 1 and why in result.stdout, result.stdout


def names(host, address):
    return '"%s"' % address in host.read("/etc/mha4rdb/agent.conf") and '"%s/32"' % address in host.read("/etc/mha4rdb/vipd.conf")


def begin(hosts, server):
    made = hosts.cluster(server)
    wait_for("the feature level is in force", lambda: made[0].status()["feature_level"] >= 5, 60, 0.5)
    hosts.start_application(VIP, NEW)
    return made


def listen(hosts, replica, addresses):
    if replica.server == "postgresql":
        replica.sql("ALTER SYSTEM SET listen_addresses = '%s'" % addresses)
    else:
        replica.write("/etc/mysql/mariadb.conf.d/zzz-listen.cnf", "[mysqld]\nbind_address = %s\n" % addresses)
    replica.shell("systemctl stop mha4rdb-agent; systemctl stop %s; systemctl start mha4rdb-agent" % replica.unit)
    wait_for("it listens again", lambda: replica.shell("ss -Hltn sport %d" % replica.port).strip(), 60, 0.5)
    hosts.wait_redundant()


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_the_address_changes(hosts, server):
    db1, db2, _arb = begin(hosts, server)
    epoch = db1.status()["primary"]["epoch"]
    refused(db2, "admin role", "runuser", "-u", "nobody", "--")
    db2.shell("systemctl mask --now mha4rdb-vip.socket; systemctl restart mha4rdb-vipd")
    wait_for("vipd runs without the socket", lambda: "db2: /run/mha4rdb-vip.sock" in db1.try_("mhactl", "vip", "set", NEW).stdout, 20, 0.5)
    db2.shell("systemctl unmask mha4rdb-vip.socket; systemctl restart mha4rdb-vipd")
    listen(hosts, db2, db2.address)
    refused(db1, "db2: the database server does not listen on " + NEW)
    listen(hosts, db2, "*")
    db2.shell("mount -o bind,ro /etc/mha4rdb/vipd.conf /etc/mha4rdb/vipd.conf")
    refused(db1, "vipd.conf cannot be written")
    db2.shell("umount /etc/mha4rdb/vipd.conf")
    assert names(db1, VIP) and names(db2, VIP)

    db2.write("/etc/mha4rdb/vipd.conf", "\ufeff" + db2.read("/etc/mha4rdb/vipd.conf").strip().replace("\n", "\r\n"))
    db1.write("/etc/mha4rdb/gate.conf", 'listeners = ( { listen = "127.0.0.1:8008"; routes = "all"; } );\n')
    db1.shell("systemctl restart mha4rdb-gate")
    assert db2.shell("mhactl vip set " + NEW).strip() == "the virtual IP is %s, held by db1" % NEW
    hosts.assert_nothing_lost()
    print(db1.shell("journalctl -o short-precise -u mha4rdb-vipd | grep -e released -e 'is on'; mhactl check"))
    assert names(db1, NEW) and names(db2, NEW) and VIP + "/" not in db1.shell("ip address")
    assert db1.status()["primary"]["epoch"] == epoch
    config = db1.do("bash", "-c", r"exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET /config HTTP/1.0\r\n\r\n' >&3; cat <&3")
    assert json.dumps(NEW) in config
    assert "mha4rdb" not in db1.shell("systemctl --failed")


def test_reboots_and_a_later_join(hosts):
    db1, db2, _arb = begin(hosts, "mariadb")
    db2.power_off()
    wait_for("db2 is missed", lambda: not all(node["reachable"] for node in db1.status()["nodes"]), 30, 0.5)
    assert "db2 is unreachable" in db1.shell("mhactl vip set " + NEW)
    db1.power_off()
    db1.boot()
    db2.boot()
    hosts.start_application(NEW)
    wait_for("db2 follows", lambda: names(db2, NEW), 60, 0.5)
    hosts.wait_redundant().shell("mhactl switchover")
    hosts.assert_nothing_lost()

    gone = hosts.wait_redundant()
    hosts.destroy(gone)
    primary, new = hosts.primary(), hosts.add(gone.name, "mariadb")
    new.shell(join_line(primary.shell("mhactl invite")))
    assert names(new, NEW)
    hosts.wait_redundant().shell("mhactl switchover")
    hosts.assert_nothing_lost()
    history = new.status()["history"]
    assert {change[end] for change in history for end in ("from", "to")} == {None, "db1", "db2"}
