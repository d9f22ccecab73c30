"""`mhactl setup` and `join` on IPv6 alone, on both families, with several addresses and with routed ones."""

import concurrent.futures
import json
import re

import pytest

import systems
from hosts import CLIENT, IPV6, join_line
from machines import VIP, wait_for
from test_galera_hosts import GARBD, wait_component
from test_jobs import switch_on
from test_runbooks import wait_for_table_checks

VIP6, READER6 = IPV6 + "10", IPV6 + "20"
SECOND, ROUTED = "198.51.100.10", "203.0.113.10"
SETUP = "mhactl setup --cluster shop "


def refused(host, command, why):
    result = host.try_("sh", "-c", command)
    assert result.returncode and why in result.stdout, result.stdout


def add(hosts, server, families):
    hosts.families = families
    made = [hosts.add("db1", server), hosts.add("db2", server), hosts.add("arb")]
    made[0].create_application()
    return made


def members(host):
    return [node["address"] for node in sorted(host.status()["nodes"], key=lambda node: node["name"])]


def entries(host):
    return dict(re.findall(r'address = "(.*)"; interface = "(.*)"', host.read("/etc/mha4rdb/vipd.conf")))


def assert_checked(host):
    wait_for("check finds nothing", lambda: not json.loads(host.try_("mhactl", "-o", "json", "check").stdout)["findings"], 30, 2)


def leave(hosts, primary, *others):
    hosts.stop_application()
    primary.shell("mhactl member remove arb")
    for host in (*reversed(others), primary):
        host.shell("mhactl leave")


def switch_and_fail(hosts, *addresses):
    """The primary's addresses follow it. Returns the host that lost its power, booted again."""
    old = hosts.wait_redundant()
    wait_for_table_checks(hosts)
    old.shell("mhactl switchover")
    new = hosts.wait_redundant()
    assert new is not old
    for address in addresses:
        hosts.wait_served(address, new)
    hosts.assert_nothing_lost()
    new.power_off()
    for address in addresses:
        hosts.wait_served(address, old)
    new.boot()
    hosts.wait_redundant()
    hosts.assert_nothing_lost()
    return new


@pytest.mark.parametrize("server", ["mariadb", "postgresql", "mysql"])
def test_ipv6_alone(hosts, server):
    db1, db2, arb = add(hosts, server, (6,))
    assert "temporary" in db1.shell("ip address")
    refused(db1, SETUP + "--vip " + IPV6 + "100", "another host")
    refused(db1, SETUP + "--vip " + db1.address, "own address")
    refused(db1, SETUP + "--vip " + VIP, "no interface of this host")
    said = db1.shell(SETUP + "--vip '[2001:DB8:0:7:0::10]'")
    for host, line in zip((db2, arb), re.findall("mhactl join .*", said)):
        assert line.startswith("mhactl join %s --code" % db1.address)
        print(host.shell(line))
    assert members(db1) == ["[%s]:7420" % host.address for host in (arb, db1, db2)]
    assert entries(db2) == {VIP6 + "/128": "eth0"}
    assert "nothing was changed" in db1.shell(SETUP + "--vip " + VIP6 + "/64")
    hosts.start_application(VIP6)
    replica = switch_and_fail(hosts, VIP6)
    assert_checked(replica)

    new = IPV6 + "50"
    refused(db2, "mhactl vip set 192.0.2.50", "is IPv4, and the virtual IP is not")
    refused(db2, "mhactl vip set " + IPV6 + "100", "is in use")
    refused(db2, "mhactl vip set " + arb.address, "address of")
    db2.shell("ip route add 2001:db8:9::/64 via %s70" % IPV6)
    refused(db2, "mhactl vip set " + IPV6 + "70", "is a gateway")
    hosts.start_application(VIP6, new)
    assert "the virtual IP is %s," % new in db2.shell("mhactl vip set 2001:db8:0:7:0:0:0:50")
    hosts.assert_nothing_lost()
    assert entries(db1) == entries(db2) == {new + "/128": "eth0"}

    if server == "mariadb":
        db1.shell("""mhactl key generate --client; chown root:mha4rdb-remote /etc/mha4rdb/client.key; chmod 0640 /etc/mha4rdb/client.key
            echo 'remote = { listen = ":7422"; };' >>/etc/mha4rdb/gate.conf; systemctl start mha4rdb-remote
            mhactl key derive --role observer --name olga -o /root/olga.key""")
        arb.shell("umask 077; echo '%s' >/root/olga.key" % db1.read("/root/olga.key").strip())
        for endpoint in ("%s", "[%s]", "[%s]:7422"):
            assert new in arb.do("mhactl", "--key", "/root/olga.key", "--endpoints", endpoint % db1.address, "status")
        switch_on(hosts, "--allow " + IPV6 + "/64")
        stats = r"exec 3<>/dev/tcp/%s/11300; printf 'stats\r\n' >&3; head -n 5 <&3" % db2.address
        assert "current-jobs-ready" in hosts.on_client("bash", "-c", stats)
    leave(hosts, hosts.primary(), replica, arb)
    assert hosts.holder(new) is None and int(replica.sql("SELECT COUNT(*) FROM writes", "shop"))


def test_galera_on_ipv6_alone(hosts):
    db1, db2, arb = add(hosts, "mariadb", (6,))
    arb.shell(GARBD)
    hosts.set_up(db1, db2, arb, options="--galera --vip " + VIP6)
    wait_component([db1, db2], 3)
    hosts.start_application(VIP6)
    switch_and_fail(hosts, VIP6)


def add_second_subnet(hosts, names):
    """names: {host: its interface}."""
    def switch(*words):
        systems.sh("ip", "-n", hosts.switch, *words)
    switch("link", "add", "br1", "up", "type", "bridge")
    switch("address", "add", "198.51.100.100/24", "dev", "br1")
    for host, name in names.items():
        switch("link", "add", "second-%d" % host.number, "up", "master", "br1", "type", "veth", "peer", "name", name, "netns", host.netns)
        host.shell("ip address add 198.51.100.%d/24 dev %s; ip link set %s up" % (host.number, name, name))


def test_several_addresses_on_both_families(hosts):
    db1, db2, arb = add(hosts, "mariadb", (4, 6))
    add_second_subnet(hosts, {db1: "eth1", db2: "ens7"})
    db1.write("/etc/mysql/mariadb.conf.d/99-own.cnf", "[mysqld]\nbind_address = 0.0.0.0\n")
    db1.shell("systemctl restart mariadb")
    options = "--vip %s --vip %s --vip %s/24 --reader-vip %s" % (VIP, VIP6, SECOND, READER6)
    refused(db1, SETUP + options + " --vip 198.51.100.100", "another host")
    refused(db1, SETUP + options + " --reader-vip " + IPV6 + "100", "another host")
    refused(db1, SETUP + options + " --vip " + ROUTED, "--interface %s=NAME" % ROUTED)
    refused(db1, SETUP + options + " --interface %s=eth9" % SECOND, "the default without --interface is eth1")
    assert "it does not listen on IPv6" in db1.shell(SETUP + options + " --dry-run")
    hosts.set_up(db1, db2, arb, options=options)
    assert members(db1) == ["%s:7420" % host.address for host in (arb, db1, db2)]
    for host, name in ((db1, "eth1"), (db2, "ens7")):
        assert entries(host) == {VIP + "/32": "eth0", VIP6 + "/128": "eth0", SECOND + "/32": name, READER6 + "/128": "eth0"}
    for again in (options, "--vip " + VIP):
        assert "nothing was changed" in db1.shell(SETUP + again)
    refused(db1, SETUP + options + " --reader-vip 192.0.2.21", "without 192.0.2.21 in vip.readers")
    hosts.start_application(VIP6)
    hosts.wait_served(READER6, db2)
    assert_checked(db1)
    refused(db1, "mhactl vip set " + SECOND, "is already in vip.additional")
    replica = switch_and_fail(hosts, VIP, VIP6, SECOND)
    hosts.wait_served(READER6, replica)

    hosts.stop_application()
    replica.shell("mhactl leave")
    hosts.wait_served(READER6, db1)
    leave(hosts, db1, arb)
    assert not any(hosts.holder(address) for address in (VIP, VIP6, SECOND, READER6))


def test_an_alias_stands_for_its_interface(hosts):
    db1 = hosts.add("db1", "mariadb")
    db1.shell("ip address add 198.51.100.11/24 dev eth0 label eth0:1")
    db1.shell(SETUP + "--vip {0} --vip {1} --interface {0}=eth0:0".format(VIP, SECOND))
    assert entries(db1) == {VIP + "/32": "eth0", SECOND + "/32": "eth0"}
    wait_for("db1 has both", lambda: hosts.holder(VIP) == hosts.holder(SECOND) == "db1", 10)


def test_setup_names_an_address_that_could_not_be_taken(hosts):
    db1 = hosts.add("db1", "mariadb")
    db1.shell("ip link add lan2 type veth peer name unplugged; ip address add 198.51.100.11/24 dev lan2; ip link set lan2 up")
    said = db1.shell(SETUP + "--vip %s --vip %s" % (VIP, SECOND))
    assert "However: VIP: %s: interface lan2 is down or has no carrier" % SECOND in said


def test_members_on_ipv4_and_clients_on_ipv6(hosts):
    db1, db2, arb = add(hosts, "postgresql", (4, 6))
    refused(db1, SETUP + "--vip %s --address 192.0.2.99" % VIP6, "does not have the address")
    refused(db1, SETUP + "--vip %s --address %sdead:11" % (VIP6, IPV6), "deprecated")
    hosts.set_up(db1, db2, arb, options="--vip %s --reader-vip %s --address %s" % (VIP6, READER6, db1.address))
    assert members(db1) == ["%s:7420" % host.address for host in (arb, db1, db2)]
    assert all(" samenet " in host.read(host.configuration + "/pg_hba.conf") for host in (db1, db2))
    assert "nothing was changed" in db1.shell(SETUP + "--vip " + VIP6)
    hosts.start_application(VIP6)
    hosts.wait_served(READER6, switch_and_fail(hosts, VIP6))


def test_members_on_ipv6_and_routed_addresses(hosts):
    """The hosts are joined by a name that has both families. A static route stands for the routing daemon."""
    db1, db2, arb = add(hosts, "mariadb", (4, 6))
    reader = "2001:db8:9::20"
    refused(db1, SETUP + "--vip " + ROUTED, "--interface lo --address")
    db1.shell(SETUP + "--vip %s --reader-vip %s --interface lo --address %s11" % (ROUTED, reader, IPV6))
    db2.write("/etc/hosts", "%s11 db1\n" % IPV6, "a")
    db2.shell(join_line(db1.shell("mhactl invite")).replace(IPV6 + "11", "db1"))
    arb.shell(join_line(db1.shell("mhactl invite --arbiter")) + " --address '[%s13]:7500'" % IPV6)
    assert members(db1) == ["[%s13]:7500" % IPV6, "[%s11]:7420" % IPV6, "[%s12]:7420" % IPV6]
    assert entries(db1) == entries(db2) == {ROUTED + "/32": "lo", reader + "/128": "lo"}
    assert "nothing was changed" in db1.shell(SETUP + "--vip " + ROUTED)
    assert db1.try_("mhactl", "check").stdout.count("this host has no session with a router") == 2
    for host in (db1, db2):
        host.shell("grep -q 'bgp = true;' /etc/mha4rdb/agent.conf; sed -i 's/bgp = true;//' /etc/mha4rdb/agent.conf")
    db1.shell("mhactl pause")
    for host in (db2, db1):
        host.shell("systemctl restart mha4rdb-agent")
    wait_for("the pause ends", lambda: db1.try_("mhactl", "resume").returncode == 0)

    def follow(primary, replica):
        wait_for("%s has the address" % primary.name, lambda: hosts.holder(ROUTED) == primary.name, 30)
        hosts.on_client("ip", "route", "replace", ROUTED, "via", primary.address)
        hosts.on_client("ip", "route", "replace", reader, "via", IPV6 + str(replica.number))
        hosts.wait_served(ROUTED, primary)
        hosts.wait_served(reader, replica)

    hosts.make_router()
    for host in (db1, db2):  # a switchover tries the address from there
        host.shell("ip route add default via " + CLIENT)
    follow(db1, db2)
    for old, new in ((db1, db2), (db2, db1)):
        wait_for_table_checks(hosts)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            switchover = pool.submit(hosts.wait_redundant().shell, "mhactl switchover")
            follow(new, old)
            switchover.result()
