"""An IPv6 address, on hosts that have no IPv4: leased, announced, contested and given up as an IPv4 one is."""

import collections
import select
import signal
import socket
import struct
import time

import pytest

from conftest import HOST6_LEFT, HOST6_RIGHT, LINK, VIP6, VIPD, AddressWatch, ArpWatch, field, inside, listed, now_us, packed, run, stalls
from test_clients import Listener, attempt, deaf  # noqa: F401 - deaf is a fixture
from test_connections import PORT, answers, connect, hold, is_reset, serve  # noqa: F401 - serve is a fixture
from test_lease import LATE_US

SOLICITATION, ADVERTISEMENT, OVERRIDE = 135, 136, 0x20
Ndp = collections.namedtuple("Ndp", "time_us kind flags source destination")


class NdpWatch:
    """What the left host says of the VIP, on the right host's side of the wire."""

    def __init__(self, net):
        with inside(net.right):
            self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0)
            self.sock.bind((LINK, 0x86dd))
        self.sock.setsockopt(socket.SOL_SOCKET, ArpWatch.SO_TIMESTAMPNS, 1)
        self.offset_us = ArpWatch.wall_clock_offset_us()

    def next(self):
        while True:
            assert select.select([self.sock], [], [], 5)[0], "nothing is said"
            packet, extra, _, _ = self.sock.recvmsg(2048, 256)
            if packet[6] == socket.IPPROTO_ICMPV6 and packet[40] in (SOLICITATION, ADVERTISEMENT) and packet[48:64] == packed(VIP6):
                seconds, nanoseconds = struct.unpack("=qq", extra[0][2])
                ends = (socket.inet_ntop(socket.AF_INET6, packet[at:at + 16]) for at in (8, 24))
                return Ndp(seconds * 1000000 + nanoseconds // 1000 - self.offset_us, packet[40], packet[44], *ends)


@pytest.fixture
def six(net6, vipd):
    return vipd.start(addresses=listed("2001:DB8:0:0:0:0:0:0010/64"))


def hold6(vipd, milliseconds=20000, epoch=1):
    return hold(vipd, milliseconds, epoch, VIP6)


def sysctl(namespace, name, value):
    with inside(namespace), open(f"/proc/sys/net/ipv6/conf/{name}", "w") as file:
        file.write(str(value))


def test_it_comes_after_one_probe_and_is_announced(net6, six):
    agent, watch, wire = six.agent(), AddressWatch(net6, VIP6), NdpWatch(net6)
    asked = now_us()
    agent.lease_for(1, 1500, VIP6)
    assert watch.came()
    assert struct.unpack_from("=II", watch.attributes[6]) == (0, 2) and watch.attributes[11] == bytes([0x4d])
    probe, *announced = (wire.next() for _ in range(5))
    assert (probe.kind, probe.source, probe.destination) == (SOLICITATION, "::", "ff02::1:ff00:10")
    assert {packet[1:] for packet in announced} == {(ADVERTISEMENT, OVERRIDE, VIP6, "ff02::1")}
    assert 4500 <= announced[0].time_us - probe.time_us < 30000 + stalls.since_us(asked)
    state = agent.query(VIP6)
    assert state.held and not state.conflict and state.trouble == ""


def test_it_is_usable_when_it_is_announced(net6, six, serve):  # noqa: F811
    """A first segment that came too early would be sent again after a second."""
    serve("::")
    agent = six.agent()
    for epoch in range(1, 21):
        wire = NdpWatch(net6)
        agent.lease_for(epoch, 5000, VIP6)
        while wire.next().kind != ADVERTISEMENT:
            pass
        assert attempt(net6, VIP6, 0.9)[0] == "connected"
        assert not agent.release(epoch, VIP6).held and not net6.has_vip(VIP6)
    assert "another program" not in six.text() and "without a lease" not in six.text()


def test_it_is_usable_when_the_agent_is_told(net6, six):
    agent = six.agent()
    for epoch in range(1, 101):
        if not agent.lease_for(epoch, 5000, VIP6).held:
            agent.until(lambda state: state.held)
        with inside(net6.left), open("/proc/thread-self/net/ipv6_route") as routes:
            assert packed(VIP6).hex() + " 80 " in routes.read(), "the kernel does not deliver to it yet"
        agent.release(epoch, VIP6)


def test_a_neighbour_believes_the_announcement(net6, six):
    net6.ip_right("neighbour", "add", VIP6, "lladdr", "02:00:5e:00:00:01", "nud", "reachable", "dev", LINK)
    wire = NdpWatch(net6)
    hold6(six)
    for _ in range(3):
        wire.next()
    assert net6.ip("-br", "link", "show", LINK).stdout.split()[2] in net6.ip_right("neighbour", "show", VIP6).stdout


def test_its_group_is_joined_before_it_comes(net6, six):
    assert "ff02::1:ff00:10" in net6.ip("maddress", "show", "dev", LINK).stdout


def test_the_hosts_own_connections_do_not_come_from_it(net6, six):
    hold6(six)
    for destination in (HOST6_RIGHT, "2001:db8::2", "2001:db8::10:1"):
        assert f"src {HOST6_LEFT} " in net6.ip("route", "get", destination).stdout


def test_the_hosts_route_gets_no_lifetime(net6, six):
    agent = hold6(six, 1000)
    agent.lease_for(1, 3000, VIP6)
    own, = (line for line in net6.ip("-6", "route", "show", "2001:db8::/64").stdout.splitlines() if "metric 256" in line)
    assert "expires" not in own


def test_it_may_be_the_hosts_only_one_of_its_subnet(net6, six, serve):  # noqa: F811
    net6.ip("address", "del", f"{HOST6_LEFT}/64", "dev", LINK)
    serve("::")
    agent = hold6(six, 900)
    client = connect(net6, VIP6)
    watch = AddressWatch(net6, VIP6)
    for _ in range(20):  # beyond the first lifetime of the route
        agent.lease_for(1, 900, VIP6)
        assert watch.went(0.2) is None and answers(client)


def test_its_route_outlasts_a_shorter_lease_in_the_subnet(net6, vipd, serve):  # noqa: F811
    """As in a pause, when the primary's address has a long lease and a reader address a short one."""
    other = "2001:db8::20"
    net6.ip("address", "del", f"{HOST6_LEFT}/64", "dev", LINK)
    vipd.start(addresses=listed(f"{VIP6}/64", f"{other}/64"))
    serve("::")
    hold6(vipd)
    client = connect(net6, VIP6)
    hold(vipd, 500, 1, other)
    watch = AddressWatch(net6, VIP6)
    for _ in range(20):  # beyond the lifetime of the other's route
        assert watch.went(0.2) is None and answers(client)
    assert answers(connect(net6, VIP6))


def test_it_goes_by_the_deadline(net6, six):
    watch, deadline = AddressWatch(net6, VIP6), now_us() + 400000
    six.agent().lease(1, deadline, VIP6)
    assert watch.came()
    assert deadline - 150000 < watch.went() < deadline + LATE_US + stalls.since_us(deadline)


def test_a_killed_vipd_leaves_it_to_the_kernel(net6, six):
    watch = AddressWatch(net6, VIP6)
    hold6(six, 900)
    six.stop(signal.SIGKILL)
    assert watch.went(3)


def test_what_a_killed_run_left_is_removed_by_the_next(net6, six):
    hold6(six)
    six.stop(signal.SIGKILL)
    assert net6.has_vip(VIP6)
    six.start(addresses=listed(f"{VIP6}/64"))
    assert not net6.has_vip(VIP6)


@pytest.mark.parametrize("how", [("/64", "dev", LINK), ("/112", "dev", LINK, "nodad"), ("/128", "dev", "lo")])
def test_one_without_a_lease_is_removed(net6, six, how):
    watch = AddressWatch(net6, VIP6)
    net6.ip("address", "add", VIP6 + how[0], *how[1:])
    assert watch.went()


def test_it_is_put_back_and_keeps_its_lifetime(net6, six):
    hold6(six)
    watch = AddressWatch(net6, VIP6)
    net6.ip("address", "del", f"{VIP6}/64", "dev", LINK)
    assert watch.went() and watch.came()
    net6.ip("address", "change", f"{VIP6}/64", "dev", LINK, "valid_lft", "forever")
    for wanted in (lambda valid: valid > 20, lambda valid: valid <= 20):
        while True:
            assert watch.came()
            if wanted(struct.unpack_from("=I", watch.attributes[6], 4)[0]):
                break


def test_it_comes_back_with_its_interface(net6, six, serve):  # noqa: F811
    """The kernel takes all IPv6 addresses from an interface that is set down."""
    serve("::")
    agent = hold6(six)
    net6.ip("link", "set", LINK, "down")
    agent.until(lambda state: not state.link_up)
    net6.ip("link", "set", LINK, "up")
    agent.until(lambda state: state.link_up and state.held)
    assert answers(connect(net6, VIP6))


def test_a_conflict_is_reported_and_not_fought_over(net6, six):
    net6.add_six_right(f"{VIP6}/128")
    agent, watch = six.agent(), AddressWatch(net6, VIP6)
    agent.lease_for(1, 5000, VIP6)
    state = agent.until(lambda state: state.conflict)
    assert not state.held and net6.ip_right("-br", "link", "show", LINK).stdout.split()[2] in state.trouble
    assert watch.came(0.06) is None
    net6.ip_right("address", "del", f"{VIP6}/128", "dev", LINK)
    hold6(six)
    assert not agent.query(VIP6).conflict


def test_a_later_advertisement_is_reported_while_it_stays(net6, six):
    agent = hold6(six)
    with inside(net6.right), socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as other:
        other.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        other.bind((HOST6_RIGHT, 0))
        everyone = ("ff02::1", 0, 0, socket.if_nametoindex(LINK))
        other.sendto(bytes([ADVERTISEMENT, 0, 0, 0, OVERRIDE, 0, 0, 0]) + packed("2001:db8:1::10"), everyone)
        assert not agent.query(VIP6).conflict
        other.sendto(bytes([ADVERTISEMENT, 0, 0, 0, OVERRIDE, 0, 0, 0]) + packed(VIP6), everyone)
    assert agent.until(lambda state: state.conflict).held


@pytest.mark.parametrize("why", ["interface", "all", "mtu"])
@pytest.mark.parametrize("leased", [True, False])
def test_without_ipv6_it_says_so_and_waits(net6, six, why, leased):
    def switch(off):
        if why == "mtu":
            net6.ip("link", "set", LINK, "mtu", "1000" if off else "1500")
        else:
            sysctl(net6.left, f"{LINK if why == 'interface' else 'all'}/disable_ipv6", int(off))

    agent = six.agent()
    switch(True)
    try:
        state = agent.lease_for(1, 5000, VIP6) if leased else agent.query(VIP6)
        state = state if state.trouble else agent.until(lambda state: state.trouble)
        assert not state.held and ("at least 1280" if why == "mtu" else "IPv6 is switched off") in state.trouble
    finally:
        switch(False)
    agent.until(lambda state: state.held == leased and not state.trouble)


@pytest.mark.parametrize("prefix", [64, 128])
def test_the_hosts_own_is_refused(net6, vipd, prefix):
    vipd.configure(addresses=listed(f"{HOST6_LEFT}/{prefix}"))
    done = run("ip", "netns", "exec", net6.left, str(VIPD), "-c", str(vipd.config), check=False)
    assert done.returncode == 2 and f"{HOST6_LEFT} is this host's own address" in done.stderr


def test_clients_are_reset_and_then_refused(net6, six, serve):  # noqa: F811
    agent = hold6(six)
    server = serve("::")
    client, others = connect(net6, VIP6), connect(net6, HOST6_LEFT)
    server.send_signal(signal.SIGSTOP)
    began = time.monotonic()
    agent.release(1, VIP6)
    assert is_reset(client) and time.monotonic() - began < 0.9
    server.send_signal(signal.SIGCONT)
    assert {attempt(net6, VIP6, 0.9)[0] for _ in range(20)} == {"refused"}
    assert answers(others)


def test_who_was_let_in_at_the_last_moment_hears_of_it(net6, six, deaf):  # noqa: F811
    agent = hold6(six)
    waiting = [connect(net6, VIP6, answered=False) for _ in range(20)]
    agent.release(1, VIP6)
    assert all(is_reset(client) for client in waiting)


def test_clients_are_listed_and_told_by_the_next_holder(net6, six, serve):  # noqa: F811
    hold6(six)
    serve("::")
    listener = Listener(six, VIP6)
    waiting = [connect(net6, VIP6) for _ in range(192)]
    records = sorted(packed(HOST6_RIGHT) + struct.pack("!HH", client.getsockname()[1], PORT) for client in waiting)
    listener.until(records)
    six.stop(signal.SIGKILL)
    net6.ip("address", "del", f"{VIP6}/64", "dev", LINK)
    net6.ip("route", "add", "blackhole", HOST6_RIGHT)  # IPv6 sends from an address that is gone
    run("ip", "netns", "exec", net6.left, "ss", "-K", "src", f"[{VIP6}]")  # as on another host: nobody here knows of them
    net6.ip("route", "del", "blackhole", HOST6_RIGHT)
    waiting[0].settimeout(0.3)
    assert not is_reset(waiting[0])
    six.start(addresses=listed(f"{VIP6}/64"))
    hold6(six, epoch=2).ask(5, field(1, VIP6.encode()) + field(3, b"".join(records)))
    assert all(is_reset(client) for client in waiting)
