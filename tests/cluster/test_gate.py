"""mha4rdb-gate as strangers see it: a real HAProxy, clients that say nothing, an agent that stands still."""

import collections
import contextlib
import os
import re
import select
import signal
import socket
import ssl
import subprocess
import threading
import time

import pymysql
import pytest

from bed import wire
from bed.faults import out_of_descriptors, processor_s
from bed.host import REPOSITORY, Host, Switch, wait_for
from bed.server import APP_USER, ERRORS
from steps import ELECTION_MS, kill_database, switch_over

PORT = 8008
WRITES, READS = 3306, 3307  # of HAProxy
CONF = """observe_socket = "{dir}/agent-run/observe.sock";
hooks_state = "{dir}/hooks/state";
listeners = ( {{ listen = ":8008"; routes = "all"; }}{more} );
agent_checks = ( {{ listen = ":8010"; route = "/primary"; }} );
"""
CLIENTS_MAX = 256
RESIDENT_KB_MAX = 8192


def add_gate(host, uid, more=""):
    host.service("gate", [host.program("mha4rdb-gate"), "-c", host.file("etc/gate.conf", CONF.format(dir=host.dir, more=more))], uid)


def cluster_with_gates(make_cluster, **options):
    cluster = make_cluster(**options)
    for node in cluster.data:
        with open(os.path.join(node.host.dir, "etc/agent.conf"), "a") as f:
            f.write('observe_socket = "%s/agent-run/observe.sock";\n' % node.host.dir)
        add_gate(node.host, cluster.run.users.client)
        node.host.start("gate")
    return cluster


def dial(host, address="127.0.0.1", port=PORT):
    """From that host itself: its cable does not matter."""
    connection = wire.socket_in(host.pid, socket.AF_INET6 if ":" in address else socket.AF_INET)
    connection.settimeout(5)
    connection.connect((address, port))
    return connection


def answer(connection, request=b""):
    """All that comes until the other side ends the connection."""
    with connection:
        connection.sendall(request)
        parts = []
        while not parts or parts[-1]:
            parts.append(connection.recv(65536))
        return b"".join(parts)


def code(host, route="/primary", method="GET", **where):
    head = answer(dial(host, **where), b"%s %s HTTP/1.0\r\n\r\n" % (method.encode(), route.encode()))
    return int(head.split()[1])


def peak_kb(host):
    """The most that its gate has ever had in memory, with the libraries that it shares."""
    with open("/proc/%d/status" % host.processes("mha4rdb-gate")[0]) as f:
        return int(re.search(r"VmHWM:\s+(\d+)", f.read()).group(1))


def documented(language, page="monitoring.md"):
    """The blocks of a page of docs/ in that language."""
    with open(os.path.join(REPOSITORY, "docs", page)) as f:
        return re.findall(r"```%s\n(.*?)```" % language, f.read(), re.S)


def client_config(cluster, *arguments):
    """`mhactl client-config` on a database host."""
    node = cluster.primary()
    return node.host.run_command(node.host.program("mhactl"), "-s", node.control, "client-config", *arguments)


def printed(cluster, *arguments):
    result = client_config(cluster, *arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout


def start_haproxy(cluster, *arguments, agent_check=False, first=""):
    """On the application's host, with what mhactl prints. `agent_check`: changed as docs/monitoring.md says."""
    text = printed(cluster, "haproxy", *arguments)
    if agent_check:
        by_agent, = documented("haproxy")
        text, count = re.subn(r"    option httpchk HEAD /primary\n.*\n.*\n", by_agent, text)
        assert count == 1
    if not cluster.run.users.separate:
        text = text.replace("    user haproxy\n    group haproxy\n", "")
    cluster.client.service("haproxy", ["/usr/sbin/haproxy", "-db", "-f", cluster.client.file("etc/haproxy.cfg", first + text)], first=True)
    cluster.client.start("haproxy")


def session(cluster, port):
    """The application's, through HAProxy."""
    connection = pymysql.connect(user=APP_USER, password=cluster.app_password, autocommit=True, read_timeout=1, defer_connect=True)
    connection.connect(dial(cluster.client, port=port))
    return connection


def reached(cluster, port):
    """The name of the node that answers a new session there; None: none does."""
    try:
        with session(cluster, port) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT @@socket, (SELECT MAX(k) FROM shop.writes)")
            return {node.server.socket: node.name for node in cluster.data}[cursor.fetchone()[0]]
    except ERRORS:
        return None


def wait_routed(cluster, port, nodes):
    """Ten sessions in a row reach these nodes, each of them and no other."""
    names = {node.name for node in nodes}
    last = collections.deque(maxlen=10)

    def routed():
        last.append(reached(cluster, port))
        return len(last) == last.maxlen and set(last) == names
    wait_for("port %d leads to %s" % (port, sorted(names)), routed, 30, 0.01)


class Flood(threading.Thread):
    """A user of the host who asks the agent for its status without an end; one that `reads` nothing has asked to be called back first."""

    STATUS, WATCH = b"\0\0\0\2\x0a\0", b"\0\0\0\2\x72\0"  # ControlRequest: fields 1 and 14, both empty

    def __init__(self, path, reads):
        super().__init__()
        self.reads, self.going, self.heard = reads, True, 0
        self.connection = socket.socket(socket.AF_UNIX)
        self.connection.connect(path)
        self.connection.settimeout(0.05)

    def run(self):
        with self.connection:
            self.connection.sendall(self.WATCH)
            while self.going:
                for act in (lambda: self.connection.send(self.STATUS * 10000), self.read):
                    try:
                        act()
                    except TimeoutError:
                        pass

    def read(self):
        if self.reads:
            self.heard += len(self.connection.recv(1 << 20))


def ask_without_end(cluster, node):
    """Everybody on the host may ask the agent and nobody may command it there; however much they ask, it keeps its lease."""
    path = os.path.join(node.host.dir, "agent-run/observe.sock")
    assert os.stat(path).st_mode & 0o777 == 0o666
    mhactl = [node.host.program("mhactl"), "-s", path]
    assert subprocess.run(mhactl + ["status"], capture_output=True).returncode == 0
    refused = subprocess.run(mhactl + ["switchover"], capture_output=True, text=True)
    assert refused.returncode == 1 and "join the group mha4rdb-operator" in refused.stderr, refused
    floods = [Flood(path, reads) for reads in (True, True, False)]
    for flood in floods:
        flood.start()
    time.sleep(3 * ELECTION_MS / 1000)
    cluster.wait_acknowledged(wire.now_ns(), 1)
    for flood in floods:
        flood.going = False
        flood.join()
    assert floods[0].heard > 100000
    assert cluster.primary() is node and code(node.host) == 200


class Poll(threading.Thread):
    """Who says that it is the primary, asked in turns. Two at once: one says so after the other did, and then the first one again."""

    def __init__(self, nodes):
        super().__init__()
        self.nodes, self.going, self.seen = nodes, True, []

    def run(self):
        while self.going:
            for node in self.nodes:
                begun = time.monotonic()
                self.seen.append((begun, node.name, code(node.host)))
            time.sleep(0.005)

    def two_at_once(self):
        primaries = [name for _time, name, status in self.seen if status == 200]
        turns = [name for i, name in enumerate(primaries) if i == 0 or primaries[i - 1] != name]
        quick = []
        times = [(t, name) for t, name, status in self.seen if status == 200]
        for (t1, a), (_t2, b), (t3, c) in zip(times, times[1:], times[2:]):
            if a == c != b and t3 - t1 < 0.5:
                quick.append((t1, a, b))
        return quick, turns


def test_writes_follow_the_primary_through_haproxy(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    cluster.begin(writer=False)
    refused = client_config(cluster, "haproxy", "--gate-port", "8009")
    assert (refused.returncode, refused.stdout) == (1, "") and "the gate of db1" in refused.stderr and "refused" in refused.stderr, refused
    start_haproxy(cluster)
    cluster.start_writer(address="127.0.0.1")
    poll = Poll(cluster.data)
    poll.start()
    try:
        old = cluster.primary()
        assert [code(n.host) for n in cluster.data] == [200 if n is old else 503 for n in cluster.data]
        wait_for("the other one is a replica", lambda: code(cluster.other(old).host, "/replica") == 200, 10)
        assert answer(dial(old.host, port=8010)) == b"up\n"
        assert answer(dial(cluster.other(old).host, port=8010)).startswith(b"down #")
        wait_routed(cluster, READS, [cluster.other(old)])

        # Those who hold connections and say nothing are in nobody's way.
        mute = [dial(old.host) for _ in range(CLIENTS_MAX + 1)]
        half = dial(old.host)
        half.sendall(b"GET /primary HT")
        begun = time.monotonic()
        assert code(old.host) == 200 and time.monotonic() - begun < 1
        cluster.wait_acknowledged(wire.now_ns())
        for connection in mute + [half]:
            connection.close()

        ask_without_end(cluster, old)

        result = switch_over(cluster)
        assert result.returncode == 0, result
        new = cluster.wait_primary(30, but=old)
        cluster.wait_acknowledged(wire.now_ns())
        assert code(new.host) == 200 and code(old.host) == 503
        wait_routed(cluster, READS, [old])

        cluster.wait_in_sync(60)
        kill_database(new)
        cluster.wait_acknowledged(wire.now_ns())
        cluster.wait_in_sync(60)
        wait_routed(cluster, READS, cluster.others(cluster.primary()))

        # "I am the primary" ends with the lease, whatever the agent does.
        old = cluster.primary()
        old.host.signal("agent", signal.SIGSTOP)
        stopped = time.monotonic()
        wait_for("it says that it is none", lambda: code(old.host) == 503, 5, 0.005)
        assert (time.monotonic() - stopped) * 1000 < ELECTION_MS + 200
        cluster.wait_primary(30, but=old)
        cluster.wait_acknowledged(wire.now_ns())
        assert code(old.host) == 503
        old.host.signal("agent", signal.SIGCONT)
        cluster.wait_in_sync(60)
    finally:
        poll.going = False
        poll.join()
    quick, turns = poll.two_at_once()
    assert not quick and len(turns) >= 3, (quick, turns)
    assert cluster.judge() == []


@pytest.fixture
def lone(run):
    """A host without an agent: what the gate says is 503, and how it says that is the question."""
    host = Host(run, "db1", 11, Switch(run))
    host.directory("gate", run.users.client)
    return host


def certify(host, uid, name):
    """A certificate in place of the last one."""
    paths = [os.path.join(host.dir, "gate", part) for part in ("key.pem", "certificate.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-subj", "/CN=" + name, "-keyout", paths[0] + ".new", "-out", paths[1] + ".new"], check=True, capture_output=True)
    for path in paths:
        os.chown(path + ".new", uid, uid)
        os.rename(path + ".new", path)
    return paths


def certified_name(host, port=8443, own=()):
    """Who answers there, by its certificate; `own`: the client's and its key. None: one of the two refuses the other."""
    context = ssl.create_default_context(cafile=os.path.join(host.dir, "gate", "certificate.pem"))
    context.check_hostname = False
    if own:
        context.load_cert_chain(*own)
    try:
        with context.wrap_socket(dial(host, port=port)) as connection:
            connection.sendall(b"GET /primary HTTP/1.0\r\n\r\n")
            assert connection.recv(100).startswith(b"HTTP/1.1 503 ")
            return dict(part[0] for part in connection.getpeercert()["subject"])["commonName"]
    except ssl.SSLError:
        return None


def test_strangers_get_what_they_may(lone):
    uid = lone.run.users.client
    key, certificate = certify(lone, uid, "first")
    more = ', {{ listen = "127.0.0.1:8443"; {0} }}, {{ listen = "127.0.0.1:8444"; {0} client_ca = "{1}"; }}, {{ listen = "[::1]:8009"; }}'
    add_gate(lone, uid, more.format('certificate = "%s"; key = "%s";' % (certificate, key), certificate))
    lone.start("gate")
    wait_for("it listens", lambda: "listeners" in lone.log("gate"), 10)

    # as balancers ask, and without a body for HEAD
    for method in ("GET", "HEAD", "OPTIONS"):
        assert code(lone, "/", method) == 503
    assert answer(dial(lone), b"HEAD /patroni HTTP/1.0\r\n\r\n").endswith(b"\r\n\r\n")
    assert code(lone, method="POST") == 405
    assert code(lone, "/" + "a" * 9000) == 431
    assert code(lone, "/nothing") == 404
    assert code(lone, address="::1") == code(lone, address="127.0.0.1") == code(lone, address=lone.address) == 503
    assert code(lone, address="::1", port=8009) == 503
    assert b"\r\nContent-Length: 0\r\n" in answer(dial(lone, "::1", 8009), b"GET /primary HTTP/1.0\r\n\r\n")

    # one connection, several questions; the last one ends it
    several = answer(dial(lone), b"HEAD /primary HTTP/1.1\r\nHost: x\r\n\r\n" * 3 + b"HEAD / HTTP/1.1\r\nConnection: close\r\n\r\n")
    assert several.count(b"HTTP/1.1 503 ") == 4

    # two seconds to ask, of which a handshake that never comes is a part
    for port, said in ((8008, b""), (8008, b"GET / HT"), (8443, b""), (8443, b"\x16\x03\x01\x02")):
        begun = time.monotonic()
        try:
            assert answer(dial(lone, port=port), said) == b""
        except ConnectionResetError:
            pass
        assert 1.5 < time.monotonic() - begun < 3

    # a renewed certificate is taken by itself
    assert certified_name(lone) == certified_name(lone, 8444, (certificate, key)) == "first"
    assert certified_name(lone, 8444) is None
    certify(lone, uid, "second")
    wait_for("the new certificate is in use", lambda: certified_name(lone) == "second", 15, 0.5)
    assert "warning" not in lone.log("gate").replace("warning: %s/agent-run" % lone.dir, "")
    assert lone.run.variant == "san" or peak_kb(lone) <= RESIDENT_KB_MAX


def test_silent_clients_displace_nobody_who_has_asked(lone):
    """Prometheus keeps its connection between scrapes, and so does a browser that shows the page."""
    add_gate(lone, lone.run.users.client)
    lone.start("gate")
    wait_for("it listens", lambda: "listeners" in lone.log("gate"), 10)

    def ask(connection):
        connection.sendall(b"HEAD /primary HTTP/1.1\r\nHost: x\r\n\r\n")
        assert connection.recv(4096).startswith(b"HTTP/1.1 503 ")

    with contextlib.ExitStack() as stack:
        def connect(count):
            return [stack.enter_context(dial(lone)) for _ in range(count)]

        regular, = connect(1)
        ask(regular)
        for _ in range(4):
            connect(CLIENTS_MAX // 2)
            assert code(lone) == 503  # those before it have been accepted
        ask(regular)

        # Nor can those who have asked keep new ones out, though these take a moment.
        for _ in range(CLIENTS_MAX):
            ask(*connect(1))
        new = connect(CLIENTS_MAX // 4)
        assert code(lone) == 503
        for connection in new:
            ask(connection)


def test_without_descriptors_clients_wait(lone):
    add_gate(lone, lone.run.users.client)
    lone.start("gate")
    wait_for("it listens", lambda: "listeners" in lone.log("gate"), 10)
    pid, = lone.processes("mha4rdb-gate")
    with out_of_descriptors(pid):
        before, waiting = processor_s(pid), dial(lone)
        waiting.sendall(b"GET /primary HTTP/1.0\r\n\r\n")
        assert not select.select([waiting], [], [], 1)[0] and processor_s(pid) - before < 0.2
    assert answer(waiting).startswith(b"HTTP/1.1 503 ")
