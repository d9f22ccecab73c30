"""Clusters whose hosts each have a subnet of their own, behind one router: with a virtual IP that is routed, or without any."""

import functools
import os
import re
import subprocess

from bed.cluster import Cluster
from bed.host import REPOSITORY, wait_for
from bed.network import IPV4, IPV6, NETWORKS
from bed.server import ERRORS, sample
from steps import rewrite

BIRD = os.path.join(REPOSITORY, "build", "tools", "bird")
# The sample's addresses: the writers', and the readers'.
VIRTUAL = {"ipv4": ("198.51.100.10", "198.51.100.11"), "ipv6": ("2001:db8:ffff::10", "2001:db8:ffff::11")}


def replaced(text, changes):
    for old, new in changes.items():
        assert text.count(old) == 1, "not once in BIRD's configuration: " + old
        text = text.replace(old, new)
    return text


def run_on(host, *command, **options):
    result = host.run_command(*command, **options)
    assert result.returncode == 0, result.stderr


def start_bird(host, configuration):
    assert os.path.isdir(BIRD), "there is no BIRD: make build/tools/bird"
    host.service("bird", [BIRD + "/bird", "-f", "-c", host.file("etc/bird.conf", configuration), "-s", host.dir + "/bird.ctl"],
                 env={"LD_LIBRARY_PATH": BIRD}, first=True)
    host.start("bird")


class SubnetCluster(Cluster):
    """`family`: "ipv4" or "ipv6", the only one that the hosts use. The bed's switch becomes the router."""

    def __init__(self, run, family, **options):
        self.family, self.router_of = family, {}
        super().__init__(run, **options)

    def configure(self):
        self.router = self.switch
        run_on(self.router, "sysctl", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", "net.ipv4.conf.all.rp_filter=2")
        for number, host in enumerate([node.host for node in self.nodes.values()] + [self.client], 1):
            self._give_subnet(host, number)
        super().configure()

    def _give_subnet(self, host, number):
        """Within the network that the servers' accounts allow."""
        if self.family == "ipv4":
            router, host.address, length = IPV4 + str(16 * number + 1), IPV4 + str(16 * number + 2), "/28"
        else:
            router, host.address, length = "%s%d:1" % (IPV6, number), "%s%d:2" % (IPV6, number), "/112 nodad"
        self.router_of[host] = router
        self.router.ip_batch("link set %s nomaster\naddress add %s%s dev %s\n" % (host.name, router, length, host.name))
        host.ip_batch("address flush dev eth0 scope global\naddress add %s%s dev eth0\nroute add default via %s\n" % (host.address, length, router))

    def cut(self, node):
        """Its link stays up, and nothing passes."""
        rules = "".join('chain %s { type filter hook %s priority 0; %s "%s" drop; }\n' % (hook, hook, side, node.name)
                        for hook, side in (("prerouting", "iifname"), ("postrouting", "oifname")))
        run_on(self.router, "nft", "-f", "-", input="table inet cut {\n%s}\n" % rules)

    def uncut(self):
        run_on(self.router, "nft", "delete table inet cut")


class CloudCluster(SubnetCluster):
    """No virtual IP and no vipd. Its `vip` is the application's host, for a balancer there. A host cannot be powered on again."""

    def __init__(self, run, family="ipv4", **options):
        run.network = NETWORKS[family]
        super().__init__(run, family, **options)

    def configure(self):
        super().configure()
        for node in self.data:
            rewrite(node, 'vip = { address = "%s"; socket = "%s/vipd-run/vipd.sock"; };\n' % (self.vip, node.host.dir), "")
            node.daemons.remove("vipd")
            node.host.cut, node.host.uncut = functools.partial(self.cut, node), self.uncut
        self.vip = self.client.address

    def holders(self, address=None):
        """Those whose server is writable."""
        def writable(node):
            try:
                return node.host.pid and node.server.writable()
            except ERRORS:
                return False
        return [node for node in self.data if writable(node)]


class RoutedCluster(SubnetCluster):
    """The database hosts run BIRD with the packages' sample, and the router with the configuration in docs/bgp.md."""

    def __init__(self, run, family, with_reader=False, **options):
        vip, reader = VIRTUAL[family]
        run.network = NETWORKS[family]._replace(vips=((vip, "lo"),))
        super().__init__(run, family, readers=[(reader, "lo")] * with_reader, vip_extra="bgp = true;", **options)

    def configure(self):
        super().configure()
        self._start_router()
        for node in self.data:
            self._start_announcing(node.host)

    def _start_router(self):
        with open(os.path.join(REPOSITORY, "docs", "bgp.md")) as f:
            common, session = re.search(r"```\n(router id .*?)(protocol bgp db1 [^\n]*\n)```", f.read(), re.S).groups()
        sessions = [replaced(session, {"db1": node.name, "192.0.2.11": node.host.address}) for node in self.data]
        start_bird(self.router, "log stderr all;\ndebug protocols { states, routes };\n" + common + "".join(sessions))

    def _start_announcing(self, host):
        mine, other = ("4", "6") if self.family == "ipv4" else ("6", "4")
        text = sample("bird.conf")
        start_bird(host, replaced(text, {
            "router id 192.0.2.11": "router id 0.0.0.%d" % int(host.mac[-2:], 16), "log syslog": "log stderr",
            re.search("ROUTER%s = [^;]*" % mine, text)[0]: "ROUTER%s = %s" % (mine, self.router_of[host]),
            re.search(r"protocol bgp router%s .*?\n}\n" % other, text, re.S)[0]: ""}))

    def ask_router(self, *command):
        return subprocess.run([BIRD + "/birdc", "-s", self.router.dir + "/bird.ctl", *command], text=True, capture_output=True).stdout

    def wait_sessions(self):
        """Until BFD watches every database host."""
        wait_for("the router has a session with each host", lambda: len(self.data) == self.ask_router("show", "protocols").count("Established")
                 == self.ask_router("show", "bfd", "sessions").count(" Up "), 30, 0.1)

    def routes(self):
        """{(address, node)} for all that the router has heard."""
        return {(address, node.name) for node in self.data
                for address in re.findall(r"^(\S+)/\d+ ", self.ask_router("show", "route", "protocol", node.name), re.M)}

    def describe(self):
        hosts = [self.router] + [node.host for node in self.data]
        return "\n".join([super().describe()] + ["-- bird.log of %s\n%s" % (host.name, host.log("bird")[-2500:]) for host in hosts])
