"""Cables, paths and neighbours: who is cut off, who hears whom, who answers for the address."""

import contextlib
import os
import re
import signal
import socket
import struct
import threading

from bed import rows, wire
from bed.cluster import VIP, sleep_ms
from bed.faults import hears
from bed.host import wait_for
from bed.watch import RTM_DELADDR, RTMGRP_IPV4_IFADDR, RTMGRP_IPV6_IFADDR
from bed.wire import go_first, socket_in
from scenario import scenario
from steps import ELECTION_MS, Stalls, fail_over, gap_ms, kill_database, logs, recorded, rejoin, rewrite, switch_over, words


def on_eth0(address):
    """For `ip address`; it can be used at once."""
    return address + ("/64 dev eth0 nodad\n" if ":" in address else "/24 dev eth0\n")


@scenario(4, "primary partitioned from everybody, its clients with it", quick=("mariadb-3", "postgresql-2"))
def test_04_partition(cluster):
    """The watcher's tries are made inside the primary's host: they are its clients on that side."""
    cluster.begin()
    cut = 0

    def act(old):
        nonlocal cut
        old.host.cut()
        cut = wire.now_ns()
        assert not any(hears(n.host, old.host, 0.1) for n in cluster.others(old)), "the cable still carries"

    old, new, gap = fail_over(cluster, act)
    assert gap < 3 * ELECTION_MS
    assert not cluster.has_vip(old), "the cut-off host still has the address"
    assert old.server.closed()
    wait_for("the watcher writes on the new primary", lambda: cluster.sights().tries[new.name])
    sights = cluster.sights()
    opened = min(t.acked for t in sights.tries[new.name])
    assert sights.last_try(old.name) < opened, "the cut-off side acknowledged a write after the new primary did"
    # one that was under way at the cut may have had its acknowledgement; nothing else may
    late = [t for t in sights.tries[old.name] if t.sent > cut]
    assert not late, "the cut-off side acknowledged %d writes" % len(late)
    old.host.uncut()
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.judge() == []


@scenario(5, "the partition heals", quick=("mariadb-2",))
def test_05_heals(cluster):
    """One address throughout, no second change: the old primary follows on the data that it has."""
    cluster.begin()
    old, new, _gap = fail_over(cluster, lambda old: old.host.cut())
    sleep_ms(2 * ELECTION_MS)
    healed = wire.now_ns()
    old.host.uncut()
    wait_for("the cable carries again", lambda: hears(old.host, new.host), 5)
    rejoin(cluster, old)
    assert cluster.primary() is new
    cluster.end_writing()
    assert not [c for c in rows.changes(new.server, cluster.writes()) if c[0] > healed], "a second change of primary"
    assert cluster.judge() == []


def same_term_for(cluster, ms):
    term = cluster.known_status()["term"]
    sleep_ms(ms)
    return cluster.known_status()["term"] == term


def calm_after(cluster, act, change_limit=1):
    primary = cluster.begin()
    replica = cluster.other(primary)
    act(primary, replica)
    sleep_ms(2000)
    wait_for("terms grow no more", lambda: same_term_for(cluster, 5 * ELECTION_MS), 30)
    event = wire.now_ns()
    cluster.wait_acknowledged(event, 20)
    cluster.switch.unblock()
    cluster.wait_in_sync(60)
    cluster.end_writing()
    changes = rows.changes(cluster.primary().server, cluster.writes())
    assert len(changes) <= change_limit, changes
    assert cluster.judge() == []


def cut_one_way(cluster, pairs):
    """Frames from the first to the second of each pair are lost, and seen to be; the other way they arrive, unless that is cut, too."""
    for source, target in pairs:
        cluster.switch.block(source.host, target.host)
    for source, target in pairs:
        assert not hears(target.host, source.host), "%s still hears %s" % (target.name, source.name)
        assert hears(source.host, target.host) or (target, source) in pairs


def rest(cluster, primary, replica):
    """The members beside these two."""
    return [n for n in cluster.nodes.values() if n not in (primary, replica)]


CUTS = {
    "data-hosts-from-each-other": lambda c, p, r: [(p, r), (r, p)],
    "replica-does-not-hear-the-primary": lambda c, p, r: [(p, r)],
    "primary-does-not-hear-the-replica": lambda c, p, r: [(r, p)],
    "primary-is-heard-by-nobody": lambda c, p, r: [(p, r)] + [(p, n) for n in rest(c, p, r)],
    "primary-hears-nobody": lambda c, p, r: [(r, p)] + [(n, p) for n in rest(c, p, r)],
}
CUTS_TITLE = "one-way and partial partitions"


def make_cut_test(name, pairs, quick=()):
    @scenario(6, CUTS_TITLE, quick=quick)
    def test(cluster):
        calm_after(cluster, lambda p, r: cut_one_way(cluster, pairs(cluster, p, r)))
    test.__name__ = "test_06_" + name.replace("-", "_")
    return test


test_06_data_hosts_apart = make_cut_test("data-hosts-apart", CUTS["data-hosts-from-each-other"])
test_06_replica_deaf = make_cut_test("replica-deaf", CUTS["replica-does-not-hear-the-primary"])
test_06_primary_deaf_for_replica = make_cut_test("primary-deaf-for-replica", CUTS["primary-does-not-hear-the-replica"])
test_06_primary_mute = make_cut_test("primary-mute", CUTS["primary-is-heard-by-nobody"], ("mysql-2",))
test_06_primary_deaf = make_cut_test("primary-deaf", CUTS["primary-hears-nobody"])


@scenario(6, CUTS_TITLE)
def test_06_replica_cut_off_from_all_comes_back(cluster):
    def act(primary, replica):
        replica.host.cut()
        assert not hears(replica.host, primary.host)
        sleep_ms(3000)
        replica.host.uncut()
    calm_after(cluster, act, change_limit=0)


@scenario(25, "address removed, link flaps, another host holds it", quick=("mariadb-2",))
def test_25_address_removed_by_another_program(cluster):
    cluster.begin()
    primary, event, stalls = cluster.primary(), wire.now_ns(), Stalls()
    primary.host.ip_batch("address del %s dev eth0\n" % cluster.places[VIP][0])
    cluster.wait_acknowledged(wire.now_ns(), 10)
    assert cluster.primary() is primary
    wait_for("the removal is seen", lambda: any(
        t > event and name == primary.name and not held for t, name, held in cluster.sights().addresses))
    assert gap_ms(cluster, event) < 2 * ELECTION_MS + stalls.end_ms()
    assert cluster.judge() == []


@scenario(25, "address removed, link flaps, another host holds it")
def test_25_link_down(cluster):
    cluster.begin()
    old, _new, gap = fail_over(cluster, lambda old: old.host.link_down())
    assert "NO-CARRIER" in old.host.run_command("ip", "link", "show", "eth0").stdout
    assert gap < 3 * ELECTION_MS
    old.host.link_up()
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario(25, "address removed, link flaps, another host holds it", quick=("mariadb-3",))
def test_25_hosts_own_address_is_renewed(cluster):
    """As by DHCP or ifup: for a moment the virtual address is the only one there. When it moves it takes nothing along."""
    old = cluster.begin()
    own = on_eth0(old.host.address)
    old.host.ip_batch("address del " + own)
    sleep_ms(100)
    old.host.ip_batch("address add " + own)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.primary() is old and switch_over(cluster).returncode == 0
    assert cluster.wait_primary(20, but=old)
    assert old.host.address in old.host.run_command("ip", "address", "show", "eth0").stdout
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


def give_address_a_link(cluster):
    """Clients come by eth1, where alone the address is answered; the members hear each other by eth0, as before."""
    for node in cluster.data:
        cluster.switch.ip_batch("link add {0}-eth1 type veth peer name eth1 netns {1}\nlink set {0}-eth1 master br0 up\n".format(
            node.name, node.host.pid))
        node.host.ip_batch("link set eth1 up\n")
        assert node.host.run_command("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1").returncode == 0
        rewrite(node, "eth0", "eth1", "etc/vipd.conf")


@scenario(25, "address removed, link flaps, another host holds it", quick=("mysql-2",))
def test_25_link_of_the_address_down(cluster):
    """Nothing else is wrong there: the members hear each other, and the database answers."""
    give_address_a_link(cluster)
    cluster.begin()
    old, new, gap = fail_over(cluster, lambda old: cluster.switch.ip_batch("link set %s-eth1 down\n" % old.name))
    assert "NO-CARRIER" in old.host.run_command("ip", "link", "show", "eth1").stdout
    assert gap < 3 * ELECTION_MS
    recorded(cluster, "failover", old, new, ["interface eth1 is down", "the link of the virtual IP is down"])
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario(25, "address removed, link flaps, another host holds it", quick=("mariadb-2",))
def test_25_link_flaps(cluster):
    """Shorter than the election time, many times: whatever moves, nothing is lost and one serves in the end."""
    primary = cluster.begin()
    for _ in range(8):
        primary.host.link_down()
        sleep_ms(150)
        wait_for("it has no carrier", lambda: "NO-CARRIER" in primary.host.run_command("ip", "link", "show", "eth0").stdout)
        primary.host.link_up()
        sleep_ms(400)
    cluster.wait_primary(30)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(25, "address removed, link flaps, another host holds it", quick=("mariadb-3",))
def test_25_another_host_holds_it(cluster):
    """Some machine outside has the address when the target would take it: reported, not fought."""
    old = cluster.begin(writer=False)
    cluster.end_writing()
    squatter = cluster.client
    squatter.ip_batch("address add " + on_eth0(VIP))
    kill_database(old)
    wait_for("the conflict is reported", lambda: squatter.mac in logs(cluster, "vipd") and VIP in logs(cluster, "vipd"), 20)
    sleep_ms(2 * ELECTION_MS)
    assert not any(cluster.has_vip(n) for n in cluster.data), "it was fought over"
    wait_for("the status names it", lambda: any(word in words(cluster) for word in ("address", "virtual IP", VIP)), 20)
    squatter.ip_batch("address del " + on_eth0(VIP))
    cluster.wait_primary(30)
    cluster.wait_in_sync(60)


def replicate_by_tls(cluster):
    """As an operator sets it up."""
    for node in cluster.data:
        rewrite(node, "replication_tls = false", "replication_tls = true")
        node.server.offer_tls()


@scenario("T1", "replication by TLS alone: failover, return and switchover")
def test_replication_by_tls(cluster):
    replicate_by_tls(cluster)
    primary = cluster.begin()
    primary.server.require_tls([n.server for n in cluster.data])
    old, new, gap = fail_over(cluster, lambda old: old.power_off())
    assert gap < 3 * ELECTION_MS
    old.power_on()
    rejoin(cluster, old)
    assert switch_over(cluster).returncode == 0
    cluster.wait_primary(20, but=new)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(26, "clients and routers keep a stale neighbour entry", quick=("mysql-3",))
def test_26_stale_neighbour(cluster):
    """A client that never asks again must still arrive at the new primary within a second."""
    old = cluster.begin()
    assert old.host.mac in cluster.client.run_command("ip", "neigh", "show", VIP).stdout, "it has no entry that could get stale"
    old, new, _gap = fail_over(cluster, kill_database)
    entry = cluster.client.run_command("ip", "neigh", "show", VIP).stdout
    assert new.host.mac in entry, entry

    def announced():
        return [t for t, mac in cluster.sights().announcements if mac == new.host.mac]

    wait_for("it is announced more than once", lambda: len(announced()) >= 2)
    first = announced()[0]
    assert cluster.writes().first_ack_after(first).acked < first + ELECTION_MS * 1_000_000
    assert cluster.judge() == []


class StopAtRelease:
    """Stops a process in the moment in which a host's kernel gives up the VIP."""

    def __init__(self, host, pid):
        self.pid, self.stopped_ns = pid, 0
        self.sock = socket_in(host.pid, socket.AF_NETLINK, socket.SOCK_RAW, 0)
        self.sock.bind((0, RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR))
        self.sock.settimeout(5)
        self.thread = threading.Thread(target=self._run)
        self.thread.start()

    def _run(self):
        go_first()
        address = socket.inet_pton(wire.family_of(VIP), VIP)
        with contextlib.suppress(OSError):
            while True:
                data = self.sock.recv(65536)
                if struct.unpack_from("=H", data, 4)[0] == RTM_DELADDR and address in data:
                    os.kill(self.pid, signal.SIGSTOP)
                    self.stopped_ns = wire.now_ns()
                    return

    def wait(self):
        self.thread.join()
        self.sock.close()
        return self.stopped_ns


def trace_times(cluster, node, pattern, since_ns):
    """When its member wrote such a line, in ns."""
    found = []
    with open(cluster.trace_path(node), errors="replace") as f:
        for line in f:
            if re.search(pattern, line):
                time_ns = int(float(line.split()[0]) * 1e9)
                if time_ns >= since_ns:
                    found.append(time_ns)
    return found


@scenario(32, "a planned transfer's last message is delayed, the old leader gives up on it", quick=("mariadb-2",), trace=True)
def test_32_last_message_is_late(cluster):
    """The target's agent stands still from the moment in which the old primary's address is released, before the leadership's last message
    is sent, until well after the old leader has given up. That it was so is seen in both traces; a round in which the message was faster
    is not counted, and the next one begins."""
    cluster.begin()
    for _round in range(8):
        old = cluster.primary()
        new = cluster.other(old)
        pid, = new.host.processes("mha4rdb-agent")
        since = wire.now_ns()
        stopper = StopAtRelease(old.host, pid)
        switchover = threading.Thread(target=switch_over, args=(cluster, "--to", new.name, "--timeout", "5000"))
        switchover.start()
        if not stopper.wait():  # refused, or given up
            switchover.join()
            continue
        sleep_ms(1.5 * ELECTION_MS)
        resumed = wire.now_ns()
        os.kill(pid, signal.SIGCONT)
        cluster.wait_primary(30)
        cluster.wait_acknowledged(wire.now_ns(), 20)
        cluster.wait_in_sync(60)
        sent = trace_times(cluster, old, r" raft -> send TIMEOUT_NOW ", since)
        heard = trace_times(cluster, new, r" raft receive TIMEOUT_NOW ", since)
        if sent and heard and min(sent) < resumed - ELECTION_MS * 1_000_000 and min(heard) >= resumed - 50_000_000:
            break
    else:
        raise AssertionError("in no round was the last message late")
    assert cluster.judge() == []
