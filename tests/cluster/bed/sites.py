"""Sites: rooms or data centres, 10 ms apart each way, which fail as a whole.

    cluster = make_cluster(kind="mysql", **LAYOUTS["2+2"])     or **layout(east="db1 arb", west="db2", distant="west")
    cluster.begin()                  returns once the sync set is the one that the sites call for
    cluster.wait_sites_known()       and that is no longer by chance
    node.site, cluster.sites["west"] a Site: .name, .distant, .nodes, .data
    site.power_off(), .power_on()    all its hosts at once
    site.destroy()                   with their disks; power_on() then brings empty hosts under the old names
    site.cut_off(), .heal()          its hosts hear only each other; cut_off(cluster.client) keeps the clients on its side

Further options of Cluster: delay_ms (0: no delay, and no processes for it), and sites_told=False, which leaves the sites out of the hosts' files.

All sites share one subnet, so the one virtual IP works everywhere. The clients and the watcher stand in no site, and reach each without delay.
"""

import contextlib
import os
import shutil
import socket
import statistics
import subprocess

from . import faults, wire
from .host import BedError, Switch, wait_for

DELAY_MS = 10
ARBITER = "arb"
QUEUE_FRAMES = 10000  # a copy of a data directory comes in bursts


def layout(distant=None, **sites):
    """Options for Cluster. site="its hosts", of which `arb` is the arbiter; `distant` names a site."""
    names = " ".join(sites.values()).split()
    return {"data": tuple(name for name in names if name != ARBITER), "arbiter": ARBITER if ARBITER in names else None,
            "sites": sites, "distant": distant}


LAYOUTS = {
    "2+2": layout(east="db1 db2", west="db3 db4", north="arb"),
    "1+1+1": layout(east="db1", west="db2", north="db3"),
    "2+distant": layout(east="db1 db2 arb", west="db3 db4", distant="west"),
}


class Site:
    def __init__(self, cluster, name, distant):
        self.cluster, self.name, self.distant = cluster, name, distant
        self.destroyed, self.blocked = False, []

    def __repr__(self):
        return self.name

    @property
    def nodes(self):
        return [node for node in self.cluster.nodes.values() if node.site is self]

    @property
    def data(self):
        return [node for node in self.nodes if node.server]

    def settings(self):
        """For agent.conf, or a cluster of arbiter.conf."""
        return 'site = "%s";\n' % self.name + "distant = true;\n" * self.distant

    def power_off(self):
        """No host outlives another for long enough to tell anybody."""
        nodes = [node for node in self.nodes if node.host.pid]
        self.cluster.switch.ip_batch("".join("link set %s nomaster\n" % node.name for node in nodes))
        for node in nodes:
            node.power_off()

    def destroy(self):
        self.power_off()
        self.destroyed = True
        for node in self.nodes:
            for folder in ("arbiter",) if node.arbiter else ("agent", "data"):
                for entry in os.scandir(os.path.join(node.host.dir, folder)):
                    (shutil.rmtree if entry.is_dir(follow_symlinks=False) else os.unlink)(entry.path)

    def power_on(self):
        for node in self.data if self.destroyed else ():
            node.server.renew()
        self.destroyed = False
        for node in self.nodes:
            if not node.host.pid:
                node.power_on()

    def ways_out(self, *with_it):
        """(source, target) for both directions between its hosts, with these, and all others."""
        cluster = self.cluster
        inside = [node.host for node in self.nodes] + list(with_it)
        outside = [host for host in [node.host for node in cluster.nodes.values()] + [cluster.client, cluster.watcher] if host not in inside]
        return [way for one in inside for other in outside for way in ((one, other), (other, one))]

    def cut_off(self, *with_it):
        """Without any sign: the links stay up."""
        self.blocked = self.ways_out(*with_it)
        self.cluster.switch.block_all(self.blocked)
        if any(faults.hears(target, source, 0.05) for source, target in self.blocked[:2] if source.pid and target.pid):
            raise BedError("%s is not cut off" % self.name)

    def heal(self):
        self.cluster.switch.unblock_all(self.blocked)
        self.blocked = []


def acknowledgers(primary, replicas):
    """Those of them that commits should wait for: the ones in other sites, or else the neighbours; never across to a distant site."""
    near = [node for node in replicas if node.site is primary.site or not (node.site.distant or primary.site.distant)]
    return [node for node in near if node.site is not primary.site] or near


def round_trip_ms(one, other):
    """Between two hosts: the median of some datagrams."""
    with contextlib.closing(wire.socket_in(one.pid, wire.family_of(one.address), socket.SOCK_DGRAM)) as here, \
            contextlib.closing(wire.socket_in(other.pid, wire.family_of(other.address), socket.SOCK_DGRAM)) as there:
        there.bind((other.address, 0))
        here.settimeout(5)
        there.settimeout(5)
        times = []
        for number in range(15):
            begun = wire.now_ns()
            here.sendto(bytes([number]), there.getsockname())
            there.sendto(*there.recvfrom(1))
            if here.recv(1) != bytes([number]):
                raise BedError("a frame came twice")
            times.append((wire.now_ns() - begun) / 1e6)
        return statistics.median(times)


class SiteSwitch(Switch):
    """A bridge for each site beside br0, and a line between any two. The lines' ports are isolated: a frame takes one line at most, so it is
    delayed once, and there is no loop. The kernel need not have netem."""

    def __init__(self, run, sites, delay_ms):
        """`sites`: name -> its hosts' names."""
        super().__init__(run)
        self.bridges = {site: "br%d" % number for number, site in enumerate(sites, 1)}
        self.site_of = {host: site for site, hosts in sites.items() for host in hosts.split()}
        self.run_command("sysctl", "net.unix.max_dgram_qlen=%d" % QUEUE_FRAMES)
        made = []
        for bridge in self.bridges.values():
            self.add_bridge(bridge)
            self.add_line("br0", bridge, 0)
            for other in made:
                self.add_line(other, bridge, delay_ms)
            made.append(bridge)

    def bridge_of(self, host):
        return self.bridges.get(self.site_of.get(host.name), "br0")

    def way(self, source, target):
        """On the target's bridge the frame has come in by a line."""
        return 'ether saddr %s oifname "%s"' % (source.mac, target.name)

    def add_line(self, one, other, delay_ms):
        ends = {one: "%s-%s" % (one, other), other: "%s-%s" % (other, one)}
        batch = ("".join("tuntap add %s mode tap\n" % end for end in ends.values()) if delay_ms else
                 "link add %s type veth peer name %s\n" % tuple(ends.values()))
        for bridge, end in ends.items():
            batch += "link set {0} master {1} txqueuelen {2}\nlink set {0} type bridge_slave isolated on\nlink set {0} up\n".format(
                end, bridge, QUEUE_FRAMES)
        self.ip_batch(batch)
        if delay_ms:  # wirefilter's first plug cannot be a tap
            hub = os.path.join(self.dir, ends[one])
            self.carry(ends[one], "vde_switch", "--hub", "--tap", ends[one], "--sock", hub)
            self.carry(ends[other], "wirefilter", "-v", "%s:tap://%s" % (hub, ends[other]), "-d", str(delay_ms))

    def carry(self, tap, *command):
        """Starts what serves that tap. It ends with its input, which this process holds; a cable waits for no processor."""
        if not shutil.which(command[0]):
            raise BedError("there is no %s: run `make test-deps`" % command[0])
        with open(os.path.join(self.dir, "log", tap + ".log"), "w") as log:
            child = self.run.spawn(self.enter(*command), stdin=subprocess.PIPE, stdout=log, stderr=log, preexec_fn=wire.go_first)

        def has_carrier():
            if child.poll() is not None:
                raise BedError("%s has ended: %s" % (command[0], self.log(tap)))
            return "state forwarding" in self.run_command("bridge", "link", "show", "dev", tap).stdout
        wait_for("%s has opened %s" % (command[0], tap), has_carrier, 10)
