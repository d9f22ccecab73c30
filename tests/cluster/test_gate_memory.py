"""The resident memory of the gate as it is packaged: within 8 MB whatever its clients do, and those that behave are answered meanwhile."""

import concurrent.futures
import contextlib
import os
import socket
import ssl
import subprocess
import threading
import time

import pytest

from bed import wire
from bed.host import Run, wait_for
from gate_crowds import HTTPS_PORT, HUGE_HELLO, REQUEST, client_context, client_hello, crowd, restart_with_https, ways_to_stall
from steps import switch_over
from test_gate import RESIDENT_KB_MAX, answer, certify, cluster_with_gates, code, dial, peak_kb
from test_remote import Person, open_listeners

ROUTES = ("/primary", "/patroni", "/cluster", "/history", "/status", "/metrics", "/ui", "/api/topology/shop")
REMOTE_PORT = 7422
STRANGERS_MAX, OBSERVERS_MAX, SESSIONS_OF_KEY_MAX = 64, 48, 16  # of mha4rdb-gate -r
HISTORY_MAX = 32
STREAMS_MAX = 16


@pytest.fixture
def run():
    """The memory of a sanitised build means nothing."""
    with Run("release", "gate-memory") as r:
        yield r


def primary_host(cluster):
    host = cluster.primary().host
    wait_for("its gate says that it is the primary", lambda: code(host) == 200, 10)
    return host


def begin(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    cluster.begin(writer=False)
    return cluster


def is_served(host, context, route=b"/primary"):
    return answer(context.wrap_socket(dial(host, port=HTTPS_PORT)), b"GET %s HTTP/1.0\r\n\r\n" % route).startswith(b"HTTP/1.1 200 ")


def test_silent_clients_leave_the_gate_small(make_cluster):
    host = primary_host(begin(make_cluster))
    with crowd(lambda: dial(host), b""):
        assert all(code(host, route) == 200 for route in ROUTES)
    assert peak_kb(host) <= RESIDENT_KB_MAX
    context = restart_with_https(host)
    with crowd(lambda: dial(host, port=HTTPS_PORT), b""):
        assert all(code(host, route) == 200 for route in ROUTES) and is_served(host, context, b"/metrics")
    assert peak_kb(host) <= RESIDENT_KB_MAX


def fill_history(cluster):
    """For the longest answers."""
    for _ in range(HISTORY_MAX):
        cluster.wait_in_sync(60)
        assert switch_over(cluster).returncode == 0


def use_each_cipher(host):
    """Each brings more of OpenSSL's code into memory."""
    for curve in ("prime256v1", "secp384r1", "secp521r1"):
        context = client_context()
        context.set_ecdh_curve(curve)
        assert is_served(host, context)
    context = client_context()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers("ALL")
    for cipher in context.get_ciphers():
        with contextlib.suppress(ssl.SSLError):
            context.set_ciphers(cipher["name"])
            assert is_served(host, context)


@pytest.mark.full
def test_clients_that_stop_halfway_leave_the_gate_small(make_cluster):
    cluster = begin(make_cluster)
    fill_history(cluster)
    host = primary_host(cluster)
    context = restart_with_https(host)
    use_each_cipher(host)
    ways = ways_to_stall(host, context)
    for name, way in ways.items():
        with crowd(*way):
            assert all(code(host, route) == 200 for route in ROUTES), name  # after these the crowd has stalled
            begun = time.monotonic()
            assert code(host) == 200 and time.monotonic() - begun < 0.5, name
            assert is_served(host, context) and time.monotonic() - begun < 1.5, name
        assert peak_kb(host) <= RESIDENT_KB_MAX, name

    # All kinds at once, while a new certificate is read.
    certify(host, host.run.users.client, "second")

    def is_renewed():
        with contextlib.ExitStack() as stack:
            for way in ways.values():
                stack.enter_context(crowd(*way, count=STREAMS_MAX))
            assert is_served(host, context, b"/status")
        return "the new certificate is in use" in host.log("gate")
    wait_for("the new certificate is in use", is_renewed, 30)
    use_each_cipher(host)
    is_renewed()
    assert peak_kb(host) <= RESIDENT_KB_MAX


def check_from_afar(host, context, together):
    """The first line of the answer to a balancer that needs 50 ms for each of its turns."""
    received, sent = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(received, sent)
    with dial(host, port=HTTPS_PORT) as connection:
        together.wait()
        for step in (tls.do_handshake, lambda: tls.write(REQUEST % b"/primary"), tls.read):
            while True:
                try:
                    result = step()
                    break
                except ssl.SSLWantReadError:
                    connection.sendall(sent.read())
                    data = connection.recv(65536)
                    assert data, "dropped"
                    received.write(data)
                    time.sleep(0.05)
        return result.split(b"\r\n")[0]


@pytest.mark.full
def test_a_burst_of_balancers_is_answered_and_displaces_nobody(make_cluster):
    host = primary_host(begin(make_cluster))
    context = restart_with_https(host)
    with context.wrap_socket(dial(host, port=HTTPS_PORT)) as scraper, context.wrap_socket(dial(host, port=HTTPS_PORT)) as page:
        def scrape():
            scraper.sendall(b"HEAD /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
            assert scraper.recv(4096).startswith(b"HTTP/1.1 200 ")

        scrape()
        page.sendall(REQUEST % b"/events")
        with crowd(lambda: dial(host, port=HTTPS_PORT), client_hello(context), 100):
            assert is_served(host, context)
        scrape()
        together = threading.Barrier(50)
        with concurrent.futures.ThreadPoolExecutor(together.parties) as pool:
            checks = [pool.submit(check_from_afar, host, context, together) for _ in range(together.parties)]
            assert [check.result() for check in checks] == [b"HTTP/1.1 200 OK"] * together.parties
        page.sendall(b"\n")
        ends = time.monotonic() + 2.5  # an event comes every two seconds
        while time.monotonic() < ends:
            assert page.recv(65536)
    assert peak_kb(host) <= RESIDENT_KB_MAX


def overheard_hello(cluster, person):
    """What mhactl says first: with it a stranger gets as far as the middle of a handshake."""
    client = cluster.client
    with wire.socket_in(client.pid, socket.AF_INET) as listener:
        listener.settimeout(5)
        listener.bind(("127.0.0.1", REMOTE_PORT))
        listener.listen()
        cluster.run.spawn(client.enter(client.program("mhactl"), "--key", person.path, "--endpoints", "127.0.0.1", "status"),
                          stderr=subprocess.DEVNULL)
        with listener.accept()[0] as connection:
            return connection.recv(4096)


@pytest.mark.full
def test_the_listener_for_other_machines_stays_small(cluster):
    open_listeners(cluster)
    cluster.begin(writer=False)
    node = cluster.data[0]  # asked first
    watchers = [Person(cluster, "observer", "program%d" % i) for i in range(OBSERVERS_MAX // SESSIONS_OF_KEY_MAX)]
    client, jane = cluster.client, Person(cluster, "operator", "jane")
    paths = [os.path.join(cluster.run.dir, "watch%d" % i) for i in range(OBSERVERS_MAX)]
    for i, path in enumerate(paths):
        with open(path, "w") as f:
            cluster.run.spawn(client.enter(client.program("mhactl"), "--key", watchers[i % len(watchers)].path,
                                           "--endpoints", node.host.address, "status", "--watch"), stdout=f)
    wait_for("all of them watch", lambda: all(os.path.getsize(path) for path in paths), 30)
    fill_history(cluster)
    hello = overheard_hello(cluster, jane)
    for said in (b"", hello[:100], HUGE_HELLO, hello):
        with crowd(lambda: dial(node.host, port=REMOTE_PORT), said, STRANGERS_MAX):
            result = jane.mhactl("history", nodes=[node])
            assert result.returncode == 0, result
        assert peak_kb(node.host) <= RESIDENT_KB_MAX, said[:10]
