"""What clients are told once the address is elsewhere: refused at once instead of dropped, and whoever waits hears of it."""

import contextlib
import pathlib
import socket
import struct
import subprocess
import time

import pytest

from conftest import HOST_LEFT, LINK, VIP, field, inside, now_us, run, stalls
from test_connections import PORT, answers, connect, hold, is_reset, serve  # noqa: F401 - serve is a fixture

# Listens, and accepts nobody: its clients are connected, and wait for a greeting that does not come.
DEAF = f"""
import socket, sys, time
listener = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
listener.bind((sys.argv[1], {PORT}))
listener.listen(64)
print("listens", flush=True)
time.sleep(60)
"""


@pytest.fixture
def deaf(request, net):
    listen = getattr(request, "param", "::")
    with subprocess.Popen(["ip", "netns", "exec", net.left, "/usr/bin/python3", "-c", DEAF, listen], stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout.readline() == "listens\n"
        yield server
        server.kill()


def attempt(net, address=VIP, timeout=3):
    """How a new connection ends, and after how long."""
    with inside(net.right):
        client = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    client.settimeout(timeout)
    began = time.monotonic()
    try:
        client.connect((address, PORT))
        outcome = "connected"
    except ConnectionRefusedError:
        outcome = "refused"
    except TimeoutError:
        outcome = "dropped"
    client.close()
    return outcome, time.monotonic() - began


def test_who_connects_while_the_address_is_on_its_way_is_refused_at_once(net, vipd, serve):  # noqa: F811
    vipd.start()
    agent = hold(vipd)
    serve("0.0.0.0")
    assert attempt(net)[0] == "connected"
    assert not agent.release(1).held
    for _ in range(20):
        outcome, seconds = attempt(net)
        assert outcome == "refused" and seconds < 0.5
    # It comes back: the kernel alone answers, from the first attempt on.
    agent = hold(vipd, epoch=2)
    assert {attempt(net)[0] for _ in range(50)} == {"connected"}
    client = connect(net)
    time.sleep(0.1)
    assert answers(client), "nobody resets what is alive"
    assert not agent.release(2).held
    outcome, seconds = attempt(net)
    assert outcome == "refused" and seconds < 0.5, "the second time as the first"


@pytest.mark.parametrize("deaf", ["0.0.0.0", "::"], indirect=True)
def test_who_was_let_in_at_the_last_moment_hears_of_it(net, vipd, deaf):
    """Accepted by the kernel and by no process yet, such a connection must not be ended through the kernel."""
    vipd.start()
    agent = hold(vipd)
    waiting = [connect(net, answered=False) for _ in range(20)]
    began = time.monotonic()
    agent.release(1)
    assert all(is_reset(client) for client in waiting)
    assert time.monotonic() - began < 1


def test_what_a_client_still_sends_is_answered(net, vipd, serve):  # noqa: F811
    """The address is gone with vipd busy elsewhere: no connection was ended, and one that speaks is told."""
    vipd.start()
    agent = hold(vipd)
    serve("0.0.0.0", "stuck")  # its sockets cannot be ended
    client = connect(net, answered=False)
    time.sleep(0.2)
    agent.release(1)
    client.settimeout(0.5)
    with pytest.raises((ConnectionResetError, BrokenPipeError)):
        for _ in range(3):
            client.send(b"?")
            client.recv(1)


def test_nothing_else_is_answered(net, vipd, serve):  # noqa: F811
    vipd.start()
    agent = hold(vipd)
    serve("0.0.0.0")
    others = connect(net, HOST_LEFT)
    with inside(net.right), contextlib.closing(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))) as wire:
        wire.bind((LINK, 0x0800))
        wire.settimeout(0.2)
        agent.release(1)
        assert attempt(net)[0] == "refused"
        assert answers(others) and attempt(net, HOST_LEFT)[0] == "connected"
        resets = []
        with contextlib.suppress(TimeoutError):
            while True:
                packet, (_, _, kind, _, _) = wire.recvfrom(2048)
                if kind == socket.PACKET_HOST and packet[9] == 6 and packet[33] & 4:
                    resets.append((socket.inet_ntoa(packet[12:16]), struct.unpack_from("!H", packet, 20)[0]))
    assert resets and set(resets) == {(VIP, PORT)}


def test_connections_outlive_a_vipd_that_was_killed(net, vipd, serve):  # noqa: F811
    vipd.start()
    hold(vipd)
    serve("0.0.0.0")
    client = connect(net)
    vipd.stop(9)
    assert answers(client)
    vipd.start()
    hold(vipd, epoch=1)
    assert answers(client)


@pytest.mark.parametrize("how", [15, 9])
def test_its_helpers_end_with_it(net, vipd, how):
    vipd.start()
    hold(vipd)
    helpers = [pathlib.Path("/proc", pid) for pid in pathlib.Path(f"/proc/{vipd.process.pid}/task/{vipd.process.pid}/children").read_text().split()]
    assert len(helpers) == 3
    vipd.stop(how)
    until = time.monotonic() + 5
    while any(helper.exists() for helper in helpers):
        assert time.monotonic() < until, "a helper lives on"
        time.sleep(0.01)


def client_number(client):
    host, port = client.getsockname()
    return int.from_bytes(socket.inet_aton(host), "big") << 32 | port << 16 | PORT


class Listener:
    """An agent that wants to know the clients: what it has heard of them, by parts."""

    def __init__(self, vipd, address=VIP):
        self.sock = vipd.agent().sock
        self.sock.send(field(1, 1) + field(4, field(1, address.encode()) + field(2, 1)))
        self.parts = {}

    def until(self, wanted, timeout=5):
        until = time.monotonic() + timeout
        while wanted not in (listed := sorted(number for part in self.parts.values() for number in part)) and listed != wanted:
            assert time.monotonic() < until, f"{len(listed)} are listed"
            for part in repeated(fields_of(self.sock.recv(4096)).get(13, [b""])[0], 1):
                found = fields_of(part)
                packed, six = found.get(2, [b""])[0], found.get(3, [b""])[0]
                records = tuple(six[at:at + 20] for at in range(0, len(six), 20))
                self.parts[found.get(1, [0])[0]] = struct.unpack(f"<{len(packed) // 8}Q", packed) + records


def fields_of(data):
    """As conftest.fields, with all values of a field that is there more than once."""
    found = {}
    while data:
        (key, value), data = next_field(data)
        found.setdefault(key, []).append(value)
    return found


def repeated(data, number):
    return fields_of(data).get(number, [])


def next_field(data):
    def number(at):
        value = shift = 0
        while True:
            value |= (data[at] & 127) << shift
            shift += 7
            at += 1
            if data[at - 1] < 128:
                return value, at

    key, at = number(0)
    value, at = number(at)
    if key & 7 == 2:
        value, at = data[at:at + value], at + value
    return (key >> 3, value), data[at:]


def test_the_holder_lists_its_clients(net, vipd, serve):  # noqa: F811
    vipd.start()
    agent = hold(vipd)
    serve("::")
    listener = Listener(vipd)
    clients = [connect(net) for _ in range(300)]
    listener.until(sorted(map(client_number, clients)))
    for client in clients[1:]:
        client.close()
    listener.until([client_number(clients[0])])
    # another agent begins with all of them
    Listener(vipd).until([client_number(clients[0])])
    agent.release(1)


@pytest.fixture(params=["open", "firewall"])
def clients_host(request, net):
    """Its firewall is as firewalld and ufw set it up: only what belongs to a known connection comes in."""
    rules = ("add table ip clients; add chain ip clients input { type filter hook input priority 0; policy drop; };"
             "add rule ip clients input ct state established,related accept")
    if request.param == "firewall":
        run("ip", "netns", "exec", net.right, "nft", rules)
    yield
    run("ip", "netns", "exec", net.right, "nft", "delete table ip clients", check=False)


def test_clients_of_a_dead_host_are_told_by_the_next_one(net, vipd, serve, clients_host):  # noqa: F811
    """They wait for an answer, and have nothing under way."""
    vipd.start()
    hold(vipd)
    serve("0.0.0.0")
    waiting = [connect(net) for _ in range(200)]
    vipd.stop(9)
    net.ip("address", "del", f"{VIP}/32", "dev", LINK)
    run("ip", "netns", "exec", net.left, "ss", "-K", "src", VIP)  # as on another host: nobody here knows of them
    waiting[0].settimeout(0.5)
    assert not is_reset(waiting[0])
    vipd.start()
    agent = hold(vipd, epoch=2)
    told = now_us()
    numbers = [client_number(client) for client in waiting]
    agent.ask(5, field(1, VIP.encode()) + field(2, struct.pack(f"<{len(numbers)}Q", *numbers)))
    assert all(is_reset(client) for client in waiting)
    assert now_us() - told < 200000 + stalls.since_us(told)


def test_nobody_is_told_of_an_address_that_is_elsewhere(net, vipd, serve):  # noqa: F811
    vipd.start()
    agent = vipd.agent()
    net.ip_right("address", "add", f"{VIP}/32", "dev", "lo")
    with inside(net.right), contextlib.closing(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))) as wire:
        wire.bind((LINK, 0x0800))
        wire.settimeout(0.3)
        assert not agent.ask(5, field(1, VIP.encode()) + field(2, struct.pack("<Q", 0xc000020c9c400cea))).held
        with pytest.raises(TimeoutError):
            wire.recv(2048)
    net.ip_right("address", "del", f"{VIP}/32", "dev", "lo")
