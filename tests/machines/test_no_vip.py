"""Clusters without a virtual IP: each host in a subnet of its own, and clients behind HAProxy."""

import json

import pytest

import test_runbooks
from hosts import CLIENT, SERVERS, join_line
from machines import VIP, wait_for
from test_galera_hosts import GARBD
from test_networks import SETUP, assert_checked, leave, refused, switch_and_fail


def gate(hosts, host, route):
    """The status code and the body, as a balancer gets them."""
    ask = ("import http.client as h, json, sys; c = h.HTTPConnection(sys.argv[1], 8008, timeout=5); c.request('GET', sys.argv[2]); "
           "r = c.getresponse(); print(json.dumps([r.status, r.read().decode()]))")
    return json.loads(hosts.on_client("python3", "-c", ask, host.address, route))


def occupy(host, port):
    """Until the unit `taken` is stopped."""
    host.do("systemd-run", "-u", "taken", "perl", "-MIO::Socket::INET", "-e",
            "@kept = IO::Socket::INET->new(LocalPort => %d, Listen => 1, ReuseAddr => 1); sleep" % port)
    wait_for("the port is taken", lambda: host.shell("ss -Hltn sport %d" % port), 10)


@pytest.mark.parametrize("kind", [*SERVERS, "galera"])
def test_across_subnets(hosts, kind):
    hosts.without_vip()
    server, options = ("mariadb", "--no-vip --galera") if kind == "galera" else (kind, "--no-vip")
    db1, db2, arb = hosts.add("db1", server), hosts.add("db2", server), hosts.add("arb")
    db1.create_application()
    if kind == "galera":
        arb.shell(GARBD)

    refused(db1, SETUP, "--no-vip")
    refused(db1, SETUP + "--no-vip --vip " + VIP, "contradicts")
    refused(db1, SETUP + "--no-vip --interface eth0", "has none")
    db1.shell("ip address add 203.0.113.5/24 dev eth0")
    refused(db1, SETUP + options, "%s on eth0, 203.0.113.5 on eth0" % db1.address)
    db1.shell("ip address del 203.0.113.5/24 dev eth0")
    occupy(db1, 8008)
    refused(db1, SETUP + options, "port 8008 is in use")
    db1.shell("systemctl stop taken; test ! -e /etc/mha4rdb/agent.conf")

    hosts.set_up(db1, arb, options=options)
    db2.shell(join_line(db1.shell("mhactl invite")) + " --no-vip")
    assert "nothing was changed" in db1.shell(SETUP + options)
    refused(db1, SETUP + "--vip 10.11.0.9", "without a virtual IP")
    assert hosts.wait_redundant() is db1
    assert [gate(hosts, host, "/primary")[0] for host in (db1, db2)] == [200, 503]
    assert not any("db1" in gate(hosts, db2, route)[1] for route in ("/primary", "/cluster", "/metrics", "/"))
    for host in (db1, db2):
        assert not host.shell("systemctl -q --failed list-units 'mha4rdb*'; pgrep mha4rdb-vipd || :")

    hosts.start_application()
    replica = switch_and_fail(hosts)
    assert "db1 is serving" in replica.shell(SETUP + options)
    if kind != "galera":
        assert_checked(replica)
        leave(hosts, hosts.primary(), replica, arb)
        assert gate(hosts, replica, "/primary")[0] == 503


def test_a_failover_during_a_join(hosts):
    """The code comes from a host that is the replica at first, and the primary by the time it is used."""
    hosts.without_vip()
    db1, db2, arb = hosts.cluster("postgresql")
    db3 = hosts.add("db3", "postgresql")
    line = join_line(db2.shell("mhactl invite"))
    db1.power_off()
    db3.shell(line)
    db2.shell("mhactl member remove db1")
    assert hosts.wait_redundant() is db2
    hosts.assert_nothing_lost()
    assert CLIENT in db3.read(db3.sql("SHOW hba_file"))


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
@pytest.mark.parametrize("runbooks", [test_runbooks.test_replacing_hosts, test_runbooks.test_growing_and_shrinking,
                                      lambda hosts, server: test_runbooks.test_lost_majority(hosts, server, "primary")],
                         ids=["replacing", "growing", "lost_majority"])
def test_runbooks_across_subnets(hosts, runbooks, server):
    hosts.without_vip()
    runbooks(hosts, server)
