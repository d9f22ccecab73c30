"""`mhactl setup` and `join` with sites."""

import re

import pytest

import runbook
import systems
from hosts import join_line
from machines import VIP, wait_for
from test_networks import SETUP, entries, refused
from test_no_database_hosts import add_bare

pytestmark = pytest.mark.full
WEST, NORTH, FAR = "198.51.100.", "10.9.0.", "203.0.113."
WEST_VIP, FAR_VIP = WEST + "10", FAR + "10"


def add(hosts, name, server, number, network="192.0.2."):
    """The clients' host routes between the subnets."""
    host = hosts.add(name, server, number)
    host.address = network + str(number)
    hosts.on_client("sh", "-ec", "cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 | tee conf/*/send_redirects")
    hosts.on_client("ip", "address", "replace", network + "100/24", "dev", "br0")
    systems.sh("ip", "netns", "exec", host.netns, "sh", "-ec",
               "ip -4 address flush dev eth0; ip address add %s/24 dev eth0; ip route add default via %s100" % (host.address, network))
    return host


def invited(inviter, site, options=""):
    line = join_line(inviter.shell("mhactl invite " + options))
    assert line.endswith(" --site NAME")
    return line[:-len("NAME")] + site


def keys(host, path="/etc/mha4rdb/agent.conf"):
    return re.findall(r"(?m)^ *((?:site|distant) = [^;]*);", host.read(path))


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_an_address_for_each_site(hosts, server):
    db1, db3, db4 = add(hosts, "db1", server, 11), add(hosts, "db3", server, 14, WEST), add(hosts, "db4", server, 15, WEST)
    db2, arb = add(hosts, "db2", server, 12), add(hosts, "arb", None, 13, NORTH)
    db1.create_application()
    if server == "postgresql":
        db1.write(db1.sql("SHOW hba_file"), "host shop app %s100/32 scram-sha-256\n" % WEST, "a")
    refused(db1, SETUP + "--vip %s --site 'room 1'" % VIP, "cannot be a site's name")
    assert "--site NAME" in db1.shell(SETUP + "--site east --vip " + VIP)
    assert "nothing was changed" in db1.shell(SETUP + "--vip " + VIP)
    refused(db1, SETUP + "--site west --vip " + VIP, "already set up, in the site east")

    line = invited(db1, "")
    refused(db3, line[:-len("--site ")], "the cluster has sites (east)")
    refused(db3, line + "NAME", "replace NAME")
    refused(db3, line + "East", "write --site east")
    refused(db3, line + "east --distant", "is not distant")
    refused(db3, line + "east --vip " + WEST_VIP, "the site east has the virtual IP " + VIP)
    refused(db3, line + "west", "of its own with --vip")
    refused(db3, line + "west --vip %s100" % WEST, "another host")
    db3.shell("test ! -e /etc/mha4rdb/agent.conf")
    db3.shell(line + "west --vip %s/24" % WEST_VIP)
    for again in (line + "west --vip " + WEST_VIP, "mhactl join " + db1.address):
        assert "nothing was changed" in db3.shell(again)
    refused(db3, "mhactl join %s --site east" % db1.address, "already set up, in the site west")
    refused(db3, "mhactl join %s --site west --vip %s9" % (db1.address, WEST), "mhactl vip set")
    line = invited(db1, "north", "--arbiter")
    refused(arb, line + " --distant", "is there to vote")
    arb.shell(line)
    refused(arb, line + "2", "already set up, in the site north")
    db4.shell(invited(db1, "west"))
    db2.shell(invited(db3, "east"))
    assert [keys(host) for host in (db1, db2, db3, db4)] == [['site = "east"']] * 2 + [['site = "west"']] * 2
    assert keys(arb, "/etc/mha4rdb/arbiter.conf") == ['site = "north"']
    assert [list(entries(host)) for host in (db2, db3, db4)] == [[VIP + "/32"], [WEST_VIP + "/32"], [WEST_VIP + "/32"]]
    assert WEST_VIP in db4.shell("mhactl certificate show")

    assert hosts.wait_redundant() is db1 and hosts.holder(WEST_VIP) is None
    hosts.start_application(VIP, WEST_VIP)
    for host in (db1, db2):
        systems.sh("ip", "-n", hosts.switch, "link", "set", host.link, "nomaster")
    db1.power_off()
    db2.power_off()
    hosts.assert_nothing_lost()
    assert hosts.holder(WEST_VIP) == hosts.primary().name

    if server == "postgresql":  # that the cluster goes on is not seen at its own site's address
        systems.sh("ip", "-n", hosts.switch, "link", "set", db2.link, "master", "br0")
        db2.boot()
        wait_for("db2 is back", lambda: db2.try_("mhactl", "status").returncode == 0, 60, 1)
        assert "out of the cluster's WAL archive" in db2.shell("mhactl leave --dry-run")


def test_a_distant_site(hosts):
    db1, db2, arb = add(hosts, "db1", "mariadb", 11), add(hosts, "db2", "mariadb", 12), add(hosts, "arb", None, 13)
    db3 = add(hosts, "db3", "mariadb", 14, FAR)
    db1.shell(SETUP + "--site east --vip " + VIP)
    assert "its server is replicating" in db3.shell(invited(db1, "far --distant --vip " + FAR_VIP))
    assert "on the second database host" in db1.shell(SETUP + "--vip " + VIP)
    db2.shell(invited(db1, "east"))
    line = invited(db1, "", "--arbiter")
    refused(arb, line + "far", "could not vote there")
    arb.shell(line + "east")
    hosts.wait_redundant()

    hosts.destroy(db3)
    db4 = add(hosts, "db4", "mariadb", 15, FAR)
    line = join_line(db1.shell("mhactl invite --replace db3"))
    assert line.endswith(" --site far --distant")
    assert "This host is in the distant site far" in db4.shell(line.partition(" --site")[0])
    assert keys(db4) == ['site = "far"', "distant = true"] and list(entries(db4)) == [FAR_VIP + "/32"]
    assert sorted(node["name"] for node in db1.status()["nodes"] if node["voter"]) == ["arb", "db1", "db2"]


def test_without_a_database_or_an_address(hosts):
    q1, q2 = add_bare(hosts, "q1", 11), add_bare(hosts, "q2", 12)
    q1.shell("mhactl setup --no-database --site east")
    refused(q2, invited(q1, "west --vip " + VIP), "no virtual IP in any site")
    refused(q2, invited(q1, "west --distant"), "none can be distant")
    q2.shell(invited(q1, "west"))
    assert [keys(q1), keys(q2)] == [['site = "east"'], ['site = "west"']]


def test_giving_a_cluster_sites(hosts):
    db1, db2, arb = hosts.cluster("mariadb")
    refused(db2, "mhactl join %s --site west" % db1.address, 'set site = "west"; in /etc/mha4rdb/agent.conf')
    for prompt, command in runbook.runbooks("docs/addresses.md")["Giving a cluster sites"]:
        hosts[prompt].shell(command)
    hosts.assert_nothing_lost()
    wait_for("all have their site", lambda: all(site in db2.shell("mhactl invite") for site in ("east", "west", "north")), 10)
