"""Hosts in different subnets and no virtual IP, as in a cloud. Clients use exactly what `mhactl client-config` prints."""

import contextlib
import json
import os
import re
import select
import subprocess
import sys

import pytest

from bed import jobs, ordinary, wire
from bed.host import REPOSITORY, wait_for
from bed.server import APP_USER, SCHEMA
from routed import CloudCluster
from steps import kill_database, rewrite, switch_over
from test_gate import client_config, cluster_with_gates, printed, start_haproxy

pytestmark = pytest.mark.full
JARS = "/usr/share/java/postgresql.jar:/usr/share/java/mariadb-java-client.jar"
LIBPQ = """import psycopg2, sys
for line in sys.stdin:
    url, statement = line.split(" ", 1)
    try:
        cursor = psycopg2.connect(url, user=sys.argv[1], password=sys.argv[2]).cursor()
        cursor.execute(statement)
        print(cursor.fetchone()[0], flush=True)
    except psycopg2.Error as e:
        print("error:", *str(e).split(), flush=True)
"""


def idle_session(cluster):
    """Logged in through HAProxy; its socket."""
    session = wire.session_to(wire.socket_in(cluster.client.pid, wire.family_of(cluster.vip)), (cluster.vip, cluster.port), APP_USER,
                              cluster.app_password, SCHEMA)
    loop = wire.Loop()
    loop.add(session)

    def logged_in():
        list(loop.wait(0.1))
        assert session.state != "closed", session.why
        return session.state == "ready"
    wait_for("a session has logged in", logged_in, 10, 0)
    return session.sock


def has_ended(connection):
    try:
        return bool(select.select([connection], [], [], 0)[0]) and not connection.recv(4096)
    except ConnectionError:
        return True


@pytest.mark.parametrize("kind, family", [("mariadb", "ipv4"), ("postgresql", "ipv6"), ("mysql", "ipv4")])
def test_no_write_is_lost_and_no_client_hangs(make_cluster, kind, family):
    cluster = cluster_with_gates(make_cluster, cluster_class=CloudCluster, kind=kind, family=family)
    cluster.begin(writer=False)
    assert len({cluster.router_of[node.host] for node in cluster.nodes.values()}) == 3 and not cluster.known_status()["vip"]
    start_haproxy(cluster)
    cluster.start_writer(pace_ms=20)
    clients = ordinary.Clients(cluster, ordinary.speaking_to(kind, ("c", "libpq")), writers=2, short=1, waiters=1)

    def planned(_old):
        assert switch_over(cluster).returncode == 0

    for act in (kill_database, planned, cluster.cut):
        old = cluster.wait_primary()
        clients.start()
        idle = idle_session(cluster)
        act(old)
        cluster.wait_primary(30, but=old)
        served = wire.now_ns()
        clients.wait_served(served)
        assert all(client.written_after(served) for client in clients.writers().values())
        assert all(client.heard for client in clients.waiters().values())
        wait_for("the idle session is closed", lambda: has_ended(idle), 5)
        idle.close()
        clients.end()
        if act == cluster.cut:
            cluster.uncut()
        cluster.wait_in_sync(90)
        cluster.wait_acknowledged(wire.now_ns())
    assert clients.missing(cluster.primary().server) == []
    assert cluster.judge() == []


def test_the_queue_follows_and_stays_closed_to_others(make_cluster):
    cluster = cluster_with_gates(make_cluster, cluster_class=CloudCluster)
    old = cluster.begin(writer=False)
    jobs.Queue.on_cluster(cluster)
    wait_for("the agent knows of the queue", lambda: "shop-jobs" in printed(cluster, "haproxy"))
    start_haproxy(cluster)

    def put(body, host=cluster.client, address="127.0.0.1"):
        with contextlib.suppress(OSError), contextlib.closing(jobs.Client(host, address, timeout_s=3)) as client:
            return client.put(body)

    first = wait_for("a job is put", lambda: put(b"before"))
    assert put(b"from elsewhere", cluster.arbiter.host, cluster.client.address) is None
    cluster.cut(old)
    second = wait_for("a job is put on another host", lambda: put(b"after"))
    with contextlib.closing(jobs.Client(cluster.client, "127.0.0.1")) as client:
        assert [client.ask("peek %d" % number)[1] for number in (first, second)] == [b"before", b"after"]


def test_gates_that_haproxy_could_not_use(make_cluster):
    cluster = cluster_with_gates(make_cluster, cluster_class=CloudCluster, verified=True)
    primary = cluster.begin(writer=False)
    other = cluster.other(primary)

    def refused(*arguments):
        result = client_config(cluster, "haproxy", *arguments)
        assert (result.returncode, result.stdout) == (1, ""), result
        return result.stderr

    assert "not answer in HTTP" in refused("--gate-port", "8010")
    other.host.stop("gate")
    assert "the gate of %s" % other.name in refused() and "mhactl service on gate" in refused()
    told = json.loads(printed(cluster, "haproxy", "--no-check", "-o", "json"))
    assert told == {"kind": "haproxy", "text": printed(cluster, "haproxy", "--no-check"), "notes": []}

    for node in cluster.data:
        pem = node.host.file("etc/gate.pem", cluster.authority.issue(node.host.address), cluster.run.users.client, 0o600)
        rewrite(node, '":8008";', '":8008"; route = "/primary"; }, { listen = ":8443"; certificate = "%s"; key = "%s";' % (pem, pem), "etc/gate.conf")
        if node is primary:
            node.host.stop("gate")
        node.host.start("gate")
        wait_for("it listens", lambda: node.host.run_command("ss", "-Hltn", "sport", "8443").stdout)
    assert "fixed `route`" in refused()
    assert "add --gate-ca" in refused("--gate-port", "8443")
    start_haproxy(cluster, "--gate-port", "8443", "--gate-ca", cluster.client.file("etc/ca.pem", cluster.authority.pem))
    wait_for("HAProxy has heard the gates", lambda: "shop-writes/%s is DOWN" % other.name in cluster.client.log("haproxy"))
    cluster.start_writer()
    cluster.wait_acknowledged(wire.now_ns(), count=200)
    assert "SSL handshake failure" not in cluster.client.log("haproxy")


def start_driver(cluster, name):
    """A function that sends a statement to a URL on a new connection, from the application's host."""
    command = [sys.executable, "-c", LIBPQ] if name == "libpq" else [
        "java", "-XX:TieredStopAtLevel=1", "-cp", JARS, os.path.join(ordinary.FOLDER, "Ask.java")]
    child = cluster.run.spawn(cluster.client.enter(*command, APP_USER, cluster.app_password), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True)

    def ask(url, statement):
        print(url.strip(), statement, file=child.stdin, flush=True)
        return child.stdout.readline().strip()
    return ask


@pytest.mark.parametrize("family", ["ipv4", "ipv6"])
def test_postgresql_drivers_find_the_primary_themselves(make_cluster, family):
    cluster = make_cluster(CloudCluster, kind="postgresql", family=family, verified=True, profile="wan")
    old = cluster.begin(writer=False)
    new = cluster.other(old)
    old.server.query('CREATE DATABASE "a b&c/ü"')
    ca = cluster.client.file("etc/ca.pem", cluster.authority.pem)
    stranger = cluster.client.file("etc/other.pem", type(cluster.authority)().pem)
    drivers = {name: start_driver(cluster, name) for name in ("libpq", "jdbc")}
    urls = {(name, readers): printed(cluster, name, "--database", "a b&c/ü", "--ca", ca, *["--readers"] * readers)
            for name in drivers for readers in (False, True)}

    def expect(primary, replica):
        for (name, readers), url in urls.items():
            node, seen = replica if readers else primary, []
            with contextlib.suppress(Exception):
                wait_for("", lambda: seen.append(drivers[name](url, "SELECT host(inet_server_addr())")) or seen[-1] == node.host.address, 15, 0.2)
            assert seen[-1] == node.host.address, url

    expect(old, new)
    for name, ask in drivers.items():
        assert ask(urls[name, False].replace(ca, stranger), "SELECT 1").startswith("error:")
    assert switch_over(cluster).returncode == 0
    cluster.wait_in_sync(60)
    expect(new, old)
    cluster.cut(old)
    expect(new, new)


def test_mariadbs_driver_goes_through_the_balancer(make_cluster):
    cluster = cluster_with_gates(make_cluster, cluster_class=CloudCluster, verified=True)
    primary = cluster.begin(writer=False)
    refused = client_config(cluster, "jdbc")
    assert refused.returncode == 1 and "--balancer" in refused.stderr
    start_haproxy(cluster)
    wait_for("HAProxy has heard the gates", lambda: cluster.client.log("haproxy").count("is DOWN") >= 2)
    ask = start_driver(cluster, "jdbc")
    for options, node in (([], primary), (["--readers"], cluster.other(primary))):
        url = printed(cluster, "jdbc", "--balancer", "127.0.0.1", "--database", SCHEMA, *options)
        wait_for("it reaches " + node.name, lambda: ask(url, "SELECT @@socket") == node.server.socket, 30, 0.2)

    ca = cluster.client.file("etc/ca.pem", cluster.authority.pem)
    direct = printed(cluster, "jdbc", "--balancer", primary.host.address, "--ca", ca)
    assert "TLS" in ask(direct, "SELECT variable_value FROM information_schema.session_status WHERE variable_name = 'Ssl_version'")
    unnamed = client_config(cluster, "jdbc", "--balancer", "127.0.0.1", "--ca", ca)
    assert "--tls-name 127.0.0.1" in unnamed.stderr and ask(unnamed.stdout, "SELECT 1").startswith("error:")


@pytest.mark.quick
def test_haproxy_accepts_what_is_printed(tmp_path):
    """Of the unit test's clusters: one has no database, and one has names that no cluster can have today."""
    with open(os.path.join(REPOSITORY, "tests/unit/client_golden/client_config_haproxy.txt")) as f:
        texts = re.findall(r"(?ms)^# HAProxy.*?(?=^note|^----)", f.read())
    assert len(texts) == 4
    for text in texts:
        (tmp_path / "haproxy.cfg").write_text(text.replace("verify required ca-file /etc/haproxy/gate.pem", "verify none"))
        checked = subprocess.run(["/usr/sbin/haproxy", "-c", "-dW", "-f", tmp_path / "haproxy.cfg"], text=True, capture_output=True)
        assert checked.returncode == 0, checked
