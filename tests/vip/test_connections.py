"""What becomes of the clients' connections when the address goes: they end at once, though the server's process is hung."""

import contextlib
import signal
import socket
import subprocess
import time

import pytest

from conftest import HOST_LEFT, LINK, VIP, AddressWatch, inside, now_us, stalls

PORT = 3306
# How long a removal may be put off for them (vipd/lease.h), and what a busy test machine needs to notice it.
PUT_OFF_US, LATE_US = 20000, 30000

# Accepts and keeps connections, and answers each byte. "stuck": a thread sends from a page that never comes, as on a hung disk,
# and so keeps its socket locked in the kernel (userfaultfd(2)).
SERVER = """
import ctypes, fcntl, mmap, resource, selectors, socket, struct, sys, threading
where, stuck = sys.argv[1], len(sys.argv) > 2
resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
listener = socket.socket(socket.AF_INET6 if ":" in where else socket.AF_INET)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
listener.bind((where, 3306))
listener.listen(4096)
selector = selectors.DefaultSelector()
selector.register(listener, selectors.EVENT_READ)
print("listens", flush=True)

def send_from_a_page_that_never_comes(connection):
    page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
    faults = ctypes.CDLL(None).syscall(323, 0)
    fcntl.ioctl(faults, 0xC018AA3F, struct.pack("=QQQ", 0xAA, 0, 0))
    start = ctypes.addressof(ctypes.c_char.from_buffer(page))
    fcntl.ioctl(faults, 0xC020AA00, struct.pack("=QQQQ", start, 4096, 1, 0))
    threading.Thread(target=connection.send, args=(page,)).start()

while True:
    for key, _ in selector.select():
        if key.fileobj is listener:
            connection, _ = listener.accept()
            selector.register(connection, selectors.EVENT_READ)
            if stuck:
                send_from_a_page_that_never_comes(connection)
            continue
        try:
            data = key.fileobj.recv(1)
            key.fileobj.send(data)
        except OSError:
            data = b""
        if not data:
            selector.unregister(key.fileobj)
            key.fileobj.close()
"""


@pytest.fixture
def serve(net):
    """Starts a database server of a kind on the left host."""
    with contextlib.ExitStack() as stack:
        def start(*arguments):
            server = subprocess.Popen(["ip", "netns", "exec", net.left, "/usr/bin/python3", "-c", SERVER, *arguments],
                                      stdout=subprocess.PIPE, text=True)
            stack.callback(server.stdout.close)
            stack.callback(server.wait)
            stack.callback(server.kill)
            assert server.stdout.readline() == "listens\n"
            return server
        yield start


def connect(net, address=VIP, answered=True):
    with inside(net.right):
        client = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    client.settimeout(5)
    client.connect((address, PORT))
    if answered:
        assert answers(client)
    return client


def answers(client):
    client.send(b"?")
    return client.recv(1) == b"?"


def hold(vipd, milliseconds=20000, epoch=1, address=VIP):
    agent = vipd.agent()
    if not agent.lease_for(epoch, milliseconds, address).held:
        agent.until(lambda state: state.held and state.address == address)
    return agent


def is_reset(client):
    """It waits for an answer and is told that there will be none."""
    try:
        client.recv(1)
    except ConnectionResetError:
        return True
    except TimeoutError:
        return False
    return False


@pytest.mark.parametrize("where", [VIP, "0.0.0.0", "::"])
@pytest.mark.parametrize("how", ["release", "lease"])
def test_clients_of_a_hung_server_are_told_at_once(net, vipd, serve, how, where):
    vipd.start()
    agent = hold(vipd, 1500 if how == "lease" else 20000)
    server = serve(where)
    client = connect(net)
    others = connect(net, HOST_LEFT) if where != VIP else None
    server.send_signal(signal.SIGSTOP)
    if how == "release":
        assert not agent.release(1).held
    assert is_reset(client)
    assert not agent.query().held
    server.send_signal(signal.SIGCONT)
    if others:
        assert answers(others), "a connection to the host's own address is none of vipd's business"
    hold(vipd, epoch=2)
    assert answers(connect(net)), "the server still listens"


def test_connections_outlive_a_restart(net, vipd, serve):
    vipd.start()
    hold(vipd)
    serve("0.0.0.0")
    client = connect(net)
    assert vipd.stop() == 0 and not net.has_vip()
    vipd.start()
    hold(vipd)
    assert answers(client)


def test_a_client_whose_neighbour_entry_is_gone_is_told_too(net, vipd, serve):
    """An idle one: its host is asked for by ARP first, while the address goes."""
    vipd.start()
    agent = hold(vipd)
    server = serve("0.0.0.0")
    client = connect(net)
    server.send_signal(signal.SIGSTOP)
    net.ip("neighbour", "flush", "dev", LINK)
    agent.release(1)
    assert is_reset(client)


# So many clients at once, in a process of their own; how many of them were told is said at the end of its input.
CLIENTS = f"""
import resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
clients = [socket.create_connection(("{VIP}", {PORT})) for _ in range(int(sys.argv[1]))]
clients[-1].send(b"?")
clients[-1].recv(1)
print("connected", flush=True)
sys.stdin.read()
told = 0
for client in clients:
    client.setblocking(False)
    try:
        client.recv(1)
    except ConnectionResetError:
        told += 1
    except BlockingIOError:
        pass
print(told)
"""


@pytest.mark.parametrize("count", [500, 3000])
def test_many_connections_do_not_make_the_removal_late(net, vipd, serve, count):
    vipd.start()
    agent = hold(vipd)
    server = serve("::")
    with subprocess.Popen(["ip", "netns", "exec", net.right, "/usr/bin/python3", "-c", CLIENTS, str(count)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as clients:
        assert clients.stdout.readline() == "connected\n"
        server.send_signal(signal.SIGSTOP)
        watch, asked = AddressWatch(net), now_us()
        agent.release(1)
        went = watch.went()
        late = stalls.since_us(asked)
        told = int(clients.communicate()[0])
    assert went - asked < PUT_OFF_US + LATE_US + late
    assert told == count or (told > 0 and (count > 500 or late)), "there is time for some thousands"


@pytest.mark.parametrize("how", ["release", "lease"])
def test_a_socket_that_a_thread_keeps_locked_does_not_keep_the_address(net, vipd, serve, how):
    """The kernel then waits for that thread, for as long as it takes."""
    vipd.start()
    agent = hold(vipd, 1500)
    deadline = agent.query().deadline_us
    serve("0.0.0.0", "stuck")
    client = connect(net, answered=False)
    time.sleep(0.2)
    watch, asked = AddressWatch(net), now_us()
    if how == "release":
        agent.release(1)
        assert watch.went() - asked < PUT_OFF_US + LATE_US + stalls.since_us(asked)
    else:
        assert watch.went() < deadline + LATE_US + stalls.since_us(deadline)
    # Nor does it hold up what comes after: the next lease, the end, the next start.
    hold(vipd, epoch=2)
    asked = now_us()
    agent.release(2)
    assert watch.went() - asked < LATE_US + stalls.since_us(asked)
    assert vipd.stop() == 0
    vipd.start()
    hold(vipd)
    client.close()
