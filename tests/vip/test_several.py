"""Several addresses, of both families and on interfaces of several kinds: together they take no longer than one."""

import select
import signal
import socket

import pytest

from conftest import LINK, VIP, VIP6, AddressWatch, Agent, ArpWatch, field, inside, listed, now_us, packed, stalls
from test_clients import attempt
from test_connections import PUT_OFF_US, answers, connect, hold, is_reset, serve  # noqa: F401 - serve is a fixture
from test_ipv6 import ADVERTISEMENT, NdpWatch
from test_lease import LATE_US

INTERFACES = (LINK, "mac0", "bridge0", "veth1")
# Two of each family on each, in a subnet for each interface; the right host is number 2 there.
PLACES = {address: (f"{address}/{length}", interface) for subnet, interface in enumerate(INTERFACES) for host in (10, 11)
          for address, length in ((f"198.18.{subnet}.{host}", 32), (f"2001:db8:{subnet + 1}::{host}", 128))}


@pytest.fixture
def many(net, vipd):
    net.ip("link", "add", "mac0", "link", LINK, "type", "macvlan", "mode", "bridge")
    net.ip("link", "add", "bridge0", "type", "bridge", "mcast_snooping", "1")
    for name in ("port0", "veth1"):
        net.ip("link", "add", name, "type", "veth", "peer", "name", name, "netns", net.right)
        net.ip_right("link", "set", name, "up")
    net.ip("link", "set", "port0", "master", "bridge0", "up")
    with inside(net.left), open(f"/proc/sys/net/ipv4/conf/{LINK}/arp_ignore", "w") as file:
        file.write("1")  # it shares its wire with mac0, and would answer for that one's addresses
    for subnet, (left, right) in enumerate(zip(INTERFACES, (LINK, LINK, "port0", "veth1"))):
        net.ip("link", "set", left, "up")
        for ip, host, interface in ((net.ip, 1, left), (net.ip_right, 2, right)):
            ip("address", "add", f"198.18.{subnet}.{host}/24", "dev", interface)
            ip("address", "add", f"2001:db8:{subnet + 1}::{host}/64", "dev", interface, "nodad")
    agent = vipd.start(addresses=listed(*PLACES.values())).agent()
    for address in PLACES:
        while not agent.query(address).link_up:
            agent.until(lambda state: state.link_up)
    yield agent
    for name in ("bridge0", "port0", "veth1", LINK):
        net.ip("link", "del", name)


def ask_all(agent, kind, epoch, deadline_us=0):
    """As the agent does, without waiting in between. The answers, which come in order."""
    first = agent.last_id + 1
    for address in PLACES:
        agent.last_id += 1
        agent.sock.send(field(1, agent.last_id) + field(kind, field(1, address.encode()) + field(2, epoch) + field(3, deadline_us)))
    states = [agent.until(lambda state: state.id) for _ in PLACES]
    assert [(state.id, state.address) for state in states] == list(enumerate(PLACES, first))
    return states


def all_seen(watch, kind, addresses=PLACES):
    """When the last of them has come, or gone."""
    missing = set(addresses)
    while missing:
        assert select.select([watch.sock], [], [], 5)[0], missing
        packet = watch.sock.recv(65536)
        missing -= {address for address in missing if packet[4] == kind and packed(address) in packet[24:]}
    return now_us()


def test_sixteen_come_together_and_stay_while_they_are_renewed(net, many, serve):  # noqa: F811
    serve("::")
    watch, asked = AddressWatch(net), now_us()
    ask_all(many, Agent.LEASE, 1, asked + 1000000)
    assert all_seen(watch, watch.NEW) - asked < 5000 + LATE_US + stalls.since_us(asked), "one probe after another would take 80 ms"
    for address, (_, interface) in PLACES.items():
        assert all(state.held and not state.trouble for state in ask_all(many, Agent.LEASE, 1, now_us() + 1000000))
        assert f" {address}/" in net.ip("address", "show", "dev", interface).stdout
        assert attempt(net, address, 0.9)[0] == "connected"
        assert watch.wait(watch.DEL, 0.1, address) is None


@pytest.mark.parametrize("how", ["release", "lease"])
def test_sixteen_go_together_and_all_their_clients_are_told(net, many, serve, how):  # noqa: F811
    server, watch = serve("::"), AddressWatch(net)
    ask_all(many, Agent.LEASE, 1, now_us() + 20000000)
    all_seen(watch, watch.NEW)
    clients = [connect(net, address) for address in PLACES]
    server.send_signal(signal.SIGSTOP)
    due = now_us() + (600000 if how == "lease" else PUT_OFF_US)
    if how == "lease":
        ask_all(many, Agent.LEASE, 1, due)
    else:
        assert not any(state.held for state in ask_all(many, Agent.RELEASE, 1))
    assert all_seen(watch, watch.DEL) < due + LATE_US + stalls.since_us(due - PUT_OFF_US)
    assert all(is_reset(client) for client in clients)
    assert {attempt(net, address, 0.9)[0] for address in PLACES} == {"refused"}


def test_one_that_is_taken_or_released_leaves_the_others_alone(net, many, serve):  # noqa: F811
    serve("::")
    taken, released, *others = reversed(PLACES)
    net.add_six_right(f"{taken}/128", "veth1")
    watch = AddressWatch(net)
    ask_all(many, Agent.LEASE, 1, now_us() + 20000000)
    all_seen(watch, watch.NEW, [released, *others])
    assert [address for address in PLACES if many.query(address).conflict] == [taken] and not net.has_vip(taken)
    clients = [connect(net, address) for address in others]
    assert not many.release(1, released).held
    assert all(answers(client) for client in clients)


def test_a_release_is_carried_out_though_a_lease_follows_at_once(net, vipd):
    agent, watch = hold(vipd.start()), AddressWatch(net)
    server = vipd.processes()["vipd-agent"]
    with vipd.stopped(server):
        agent.sock.send(field(1, 10) + field(Agent.RELEASE, field(1, VIP.encode()) + field(2, 1)))
        agent.sock.send(field(1, 11) + field(Agent.LEASE, field(1, VIP.encode()) + field(2, 2) + field(3, now_us() + 5000000)))
    state = agent.until(lambda state: state.id == 10)
    assert not state.held and state.deadline_us == 0 and watch.went() and watch.came()


@pytest.mark.parametrize("interface", ["lo", "quiet0"])
@pytest.mark.parametrize("address", [f"{VIP}/32", f"{VIP6}/128"])
def test_where_nobody_can_be_asked_it_is_taken_at_once(net, vipd, serve, address, interface):  # noqa: F811
    """As on a routed network: the neighbour has a route to it."""
    plain = address.split("/")[0]
    net.ip("link", "add", "quiet0", "arp", "off", "up", "type", "bridge")
    for ip, host in ((net.ip, 1), (net.ip_right, 2)):
        ip("address", "add", f"2001:db8:1::{host}/64", "dev", LINK, "nodad")
    net.ip_right("route", "add", address, "via", "2001:db8:1::1" if ":" in plain else "192.0.2.11")
    try:
        server = serve("::")
        agent, watch = vipd.start(addresses=listed((address, interface))).agent(), AddressWatch(net, plain)
        state = agent.lease_for(1, 5000, plain)
        if ":" in plain:  # the kernel finishes it a moment later
            state = agent.until(lambda state: state.held)
        assert state.held and state.link_up and state.trouble == "" and watch.came()
        client = connect(net, plain)
        server.send_signal(signal.SIGSTOP)
        assert not agent.release(1, plain).held and is_reset(client)
        assert attempt(net, plain, 0.9)[0] == "refused"
        until = now_us() + 3000000
        while attempt(net, plain, 0.2)[0] == "refused":
            assert now_us() < until, "what this host forwards is refused for too long"
    finally:
        for name in ("quiet0", LINK):
            net.ip("link", "del", name)


def test_a_new_hardware_address_is_announced(net, vipd):
    """As a bond with fail_over_mac has after a change of its active slave."""
    wire = ArpWatch(net)
    hold(vipd.start())
    wire.until_announced(10)  # the whole first burst
    net.ip("link", "set", LINK, "address", "02:00:5e:00:00:07")
    assert {arp[4].hex(":") for arp in wire.until_announced(2)} == {"02:00:5e:00:00:07"}


def test_a_neighbour_that_never_heard_of_it_finds_it(net6, vipd, serve):  # noqa: F811
    serve("::")
    wire = NdpWatch(net6)
    hold(vipd.start(addresses=listed(f"{VIP6}/128")), address=VIP6)
    while wire.next().kind != ADVERTISEMENT:
        pass
    for ip in (net6.ip, net6.ip_right):
        ip("neighbour", "flush", "dev", LINK)
    assert attempt(net6, VIP6, 0.9)[0] == "connected"
    with inside(net6.left), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as own:
        own.connect(("2001:db8::12", 9))
        assert own.getsockname()[0] != VIP6
