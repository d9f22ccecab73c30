"""Two sites in subnets of their own, each with its own addresses. tests/machines/test_sites_setup.py gets there by `mhactl setup` and `join`."""

import json

import pytest

from bed import wire
from bed.host import wait_for
from bed.network import IPV4
from bed.server import SCHEMA
from bed.settings import VIP
from routed import SubnetCluster, run_on
from steps import rewrite, switch_over
from test_cloud import start_driver
from test_gate import printed
from test_hooks import add_hooks, wait_told
from test_vip_set import add_editor

pytestmark = pytest.mark.full
SITES = {"db1": "east", "db2": "east", "db3": "west", "db4": "west", "arb": "north", "app": "elsewhere"}
NETWORKS = {"east": 0, "west": 128, "north": 160, "elsewhere": 192}  # each a /27
EAST = {"vip": VIP, "additional": IPV4 + "9", "reader": IPV4 + "20"}
WEST = {"vip": IPV4 + "138", "additional": IPV4 + "137", "reader": IPV4 + "148"}


class TwoSubnets(SubnetCluster):
    def __init__(self, run, **options):
        super().__init__(run, "ipv4", data=("db1", "db2", "db3", "db4"), additional=[EAST["additional"]], readers=[EAST["reader"]], **options)

    def _give_subnet(self, host, number):
        site = SITES[host.name]
        router, host.address = IPV4 + str(NETWORKS[site] + 1), IPV4 + str(NETWORKS[site] + 10 + number)
        if router not in self.router_of.values():
            self.router.ip_batch("link add %s up type bridge forward_delay 0\naddress add %s/27 dev %s\n" % (site, router, site))
        self.router_of[host] = router
        self.router.ip_batch("link set %s master %s\n" % (host.name, site))
        host.ip_batch("address flush dev eth0 scope global\naddress add %s/27 dev eth0\nroute add default via %s\n" % (host.address, router))

    def configure(self):
        super().configure()
        for node in self.nodes.values():
            rewrite(node, "key_file =", 'site = "%s"; key_file =' % SITES[node.name], "etc/arbiter.conf" if node.arbiter else "etc/agent.conf")
        for node in self.site("west"):
            for use, address in EAST.items():
                rewrite(node, '"%s"' % address, '"%s"' % WEST[use])
                rewrite(node, '"%s/' % address, '"%s/' % WEST[use], "etc/vipd.conf")
        self.vips = {"east": EAST["vip"], "west": WEST["vip"]}

    def site(self, name):
        return [node for node in self.data if SITES[node.name] == name]

    def holders(self, address=None):
        return [node for node in self.data if self.has_vip(node, address or self.vips[SITES[node.name]])]

    def wait_in_sync(self, timeout_s=60.0, least=None):
        """Commits wait for the other site, if that is up."""
        def ready():
            primary = self.primary()
            status = primary and self.status(primary)
            others = [node for node in self.data if node is not primary and node.host.pid]
            members = {SITES[node["name"]] for node in status["nodes"] if node["in_sync"] and node["name"] != primary.name} if status else ()
            wanted = {SITES[node.name] for node in others} - {primary and SITES[primary.name]} or {SITES[others[0].name]}
            return members == wanted and all(node.server.replicating_from(primary.server) for node in others)
        wait_for("the sync set is the one that the sites call for", ready, timeout_s, 0.2)


def ask(cluster, node, *arguments):
    result = cluster.mhactl(*arguments, node=node)
    return result.returncode, result.stdout + result.stderr


def wait_addresses(cluster, primary):
    """Only the primary's site has its own up, and each site's readers are on a replica there."""
    def placed():
        for site, addresses in (("east", EAST), ("west", WEST)):
            readers = cluster.holders(addresses["reader"])
            if cluster.holders(addresses["additional"]) != [primary] * (SITES[primary.name] == site):
                return False
            if cluster.site(site)[0].host.pid and not (len(readers) == 1 and readers[0] is not primary and readers[0] in cluster.site(site)):
                return False
        return cluster.holders() == [primary]
    wait_for("each address is in its place", placed, 30, 0.1)


def begin_in_east(cluster):
    db1 = cluster["db1"]
    if cluster.begin(writer=False) is not db1:
        assert switch_over(cluster, "--to", "db1").returncode == 0
        cluster.wait_in_sync()
    wait_addresses(cluster, db1)
    return db1


def test_both_sites_see_where_the_addresses_are(make_cluster):
    cluster = make_cluster(TwoSubnets)
    db1, db3 = begin_in_east(cluster), cluster["db3"]
    for node in (db1, db3):
        wait_for("all is well for " + node.name, lambda: ask(cluster, node, "status", "--redundant")[0] == 0, 30, 0.3)
        said = ask(cluster, node, "status")[1]
        assert all(address + ", held by" in said for address in (*EAST.values(), WEST["reader"])) and WEST["additional"] not in said, said
    findings = json.loads(cluster.mhactl("-o", "json", "check", node=db3).stdout)["findings"]
    assert not [finding for finding in findings if "vip" in json.dumps(finding).lower()]


@pytest.mark.parametrize("kind, driver", [("mariadb", "jdbc"), ("postgresql", "libpq")])
def test_a_client_that_knows_both_addresses_writes_on(make_cluster, kind, driver):
    cluster = make_cluster(TwoSubnets, kind=kind)
    for node in cluster.data:
        add_editor(node)
        add_hooks(cluster, node)
        node.host.file("etc/own", '#!/bin/sh\necho "$MHA4RDB_VIP" >>%s/told/own\n' % node.host.dir, mode=0o755)
        node.helpers.append("hooks")
    db1, db3 = begin_in_east(cluster), cluster["db3"]

    new = IPV4 + "150"
    assert "--site west" in ask(cluster, db3, "vip", "set", new)[1]
    assert "db1: %s is not in a subnet" % new in ask(cluster, db3, "vip", "set", new, "--site", "east")[1]
    assert ask(cluster, db1, "vip", "set", new, "--site", "west") == (
        0, "the virtual IP of west is %s, held by nobody while the primary is in another site\n" % new)
    cluster.vips["west"] = new
    wait_addresses(cluster, db1)

    database = SCHEMA if kind == "mariadb" else "postgres"
    url = wait_for("the string has both", lambda: new in (text := printed(cluster, driver, "--database", database)) and text, 10)
    run_statement, keys = start_driver(cluster, driver), []

    def write():
        key = wire.now_ns()
        insert = "INSERT INTO shop.writes (k, server, note) VALUES (%d, 0, 'w')" % key
        if run_statement(url, insert + (" RETURNING k" if driver == "jdbc" else "; COMMIT; SELECT %d" % key)) == str(key):
            keys.append(key)
            return True
    wait_for("the client writes", write, 30, 0.1)

    cluster.wait_in_sync()
    for node in cluster.site("east"):
        run_on(cluster.router, "ip", "link", "set", node.name, "nomaster")
    for node in cluster.site("east"):
        node.power_off()
    primary = cluster.wait_primary(30, but=db1)
    wait_for("the client writes again", write, 30, 0.1)
    wait_addresses(cluster, primary)
    wait_told(primary, "own", [new])
    assert all(run_statement(url, "SELECT k FROM shop.writes WHERE k = %d" % key) == str(key) for key in keys)
