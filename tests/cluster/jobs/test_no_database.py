"""A cluster without a database: the address is where the queue answers, and nothing speaks of a server."""

import contextlib
import re
import signal
import threading

import pytest

from bed.host import wait_for
from bed.jobs import SERVICE
from bed.queue_cluster import QueueCluster
from bed.workers import Workers
from test_gate import add_gate
from test_gate_answers import get, metrics

OF_A_SERVER = re.compile("database|sync set|commit|replicat|mysql|mariadb", re.I)
NO_QUEUE = "table inet cut { chain in { type filter hook input priority 0; tcp dport 7424 drop; tcp sport 7424 drop; }; }"


def begin(make_cluster, **options):
    cluster = make_cluster(QueueCluster, **options)
    cluster.start()
    return cluster, cluster.queue, cluster.wait_primary()


def read_all(cluster, node):
    """What an operator reads there."""
    results = [cluster.mhactl(verb, node=node) for verb in ("status", "check", "history")]
    said = "".join(result.stdout + result.stderr for result in results)
    print(said)
    assert not OF_A_SERVER.search(said), said
    return said


def test_one_host(make_cluster):
    cluster, queue, node = begin(make_cluster, data=("db1",), arbiter=None, profile="fast")
    assert queue.mhactl("job", "put", "--tube", "mail", "hello") == "Job 1: tube mail\n"
    said = Workers(node.host, "-s", node.control, "--tube", "mail", "--until-empty", "--", "cat").end()
    assert "hellojob 1: done" in said and queue.json("job", "show", "1")["state"] == "done"
    assert "db1 serves the job queue" in read_all(cluster, node)
    for command in (["rebuild", "--node", "db1"], ["job", "run", "backup"], ["restart"]):
        assert "has no database" in queue.mhactl(*command, status=1)

    job = str(queue.json("job", "put", "--tries", "1", "--", "--fails")["jobs"][0]["id"])
    for _ in range(2):
        assert "try 1 ended" in Workers(node.host, "-s", node.control, "--until-empty", "--", "false").end()
        queue.mhactl("job", "retry", job)


@pytest.mark.full
def test_one_host_on_its_loopback(make_cluster):
    """As `mhactl setup` writes it on a host with several addresses, or none."""
    cluster = make_cluster(QueueCluster, data=("db1",), arbiter=None, profile="fast")
    node, queue = cluster.data[0], cluster.queue
    with open(node.host.dir + "/etc/agent.conf") as f:
        text = re.sub(r"(?ms)^vip = \{.*?\};\n", "", f.read())
    node.host.file("etc/agent.conf", re.sub(re.escape(node.host.address) + r"\b", "127.0.0.1", text))
    cluster.start()
    wait_for("it serves", lambda: cluster.mhactl("status", node=node).returncode == 0)
    queue.mhactl("job", "put", "hello")
    assert "hellojob 1: done" in Workers(node.host, "-s", node.control, "--until-empty", "--", "cat").end()
    assert "none configured" in read_all(cluster, node) and "--address" in queue.mhactl("invite", status=1)


@pytest.mark.full
def test_an_arbiter_without_its_queue_is_no_spare(make_cluster):
    cluster, queue, _ = begin(make_cluster)
    primary = cluster.wait_redundant()
    cluster.arbiter.host.stop(SERVICE)
    wait_for("the status knows", lambda: "arb: its mha4rdb-jobs" in cluster.mhactl("status", "--redundant", node=primary).stdout)
    queue.mhactl("status", "--redundant", node=primary, status=1)
    assert "fails: the queue stops" in read_all(cluster, primary)
    queue.start(cluster.arbiter.host)
    cluster.wait_redundant()


@contextlib.contextmanager
def producing(cluster):
    """Yields the list of the payloads that were acknowledged at the virtual IP, which grows."""
    acknowledged, over = [], threading.Event()

    def produce():
        number, client = 0, None
        while not over.wait(0.05):
            number += 1
            try:
                client = client or cluster.connect(1)
                client.put(b"%d\n" % number)
                acknowledged.append(str(number))
            except OSError:
                client = None
    thread = threading.Thread(target=produce)
    thread.start()
    try:
        yield acknowledged
    finally:
        over.set()
        thread.join()


def firewall(node, rules):
    node.host.run_command("nft", "-f", "-", input=rules + "\n", check=True)


def wait_more(acknowledged):
    count = len(acknowledged)
    wait_for("jobs are acknowledged", lambda: len(acknowledged) >= count + 5)


@pytest.mark.full
@pytest.mark.parametrize("members", [{}, {"data": ("db1", "db2", "db3"), "arbiter": None}], ids=["arbiter", "three"])
def test_the_address_follows_the_queue(make_cluster, members):
    cluster, queue, _ = begin(make_cluster, **members)
    queue.script("where", "echo on $MHA4RDB_NODE")
    workers = Workers(cluster.client, "--address", cluster.vip, "--workers", "2", "--", "sh", "-c", "cat >>done")
    faults = ((lambda node: node.host.kill(SERVICE), lambda node: node.host.start(SERVICE), "mha4rdb-jobs does not serve"),
              (lambda node: node.host.signal(SERVICE, signal.SIGSTOP), lambda node: node.host.signal(SERVICE, signal.SIGCONT), "mha4rdb-jobs hangs"),
              (lambda node: firewall(node, NO_QUEUE), lambda node: firewall(node, "flush ruleset"), "has no leader of the queue"),
              (lambda node: queue.mhactl("switchover", node=node), lambda node: None, "an operator asked"),
              (lambda node: node.power_off(), lambda node: node.power_on(), "its agent is unreachable"))
    with producing(cluster) as acknowledged:
        for inject, repair, reason in faults:
            old = cluster.wait_redundant()
            wait_more(acknowledged)
            inject(old)
            new = cluster.wait_primary(but=old)
            wait_more(acknowledged)
            assert reason in read_all(cluster, new)
            assert "on " + new.name in queue.mhactl("job", "run", "script", "where", "--wait", node=new)
            repair(old)
    wait_for("every job is done", lambda: set(acknowledged) <= set(workers.lines("done")), 60)
    workers.stop()


@pytest.mark.full
def test_what_an_operator_does(make_cluster):
    cluster, queue, _ = begin(make_cluster)
    primary = cluster.wait_redundant()
    other = cluster.other(primary)
    for node in cluster.data:
        add_gate(node.host, cluster.run.users.client)
        node.host.start("gate")
    queue.mhactl("check")
    status = queue.json("status")
    assert status["no_database"] and status["serving"] and not status["sync"] and not any(node["database"] for node in status["nodes"])
    assert [get(node, route)[0] for route in ("/primary", "/replica") for node in (primary, other)] == [200, 503, 503, 200]
    assert metrics(primary)["primary", ""] == 1 and not [name for name, _ in metrics(primary) if OF_A_SERVER.search(name) or "sync" in name]
    assert [get(primary, route)[0] for route in ("/", "/cluster", "/patroni")] == [200] * 3

    for command in (["verify"], ["trust", other.name], ["init", "--primary", other.name], ["config", "set", "rejoin=auto"],
                    ["failover", "--to", other.name], ["schedule", "set", "noon", "0 12 * * *", "compare"]):
        said = queue.mhactl(*command, status=1)
        assert "has no database" in said and "database host" not in said and "lose" not in said, said
    for verb in (["list"], ["init", cluster.run.dir + "/backups"], ["restore", "--to", "latest"]):
        result = primary.host.run_command(primary.host.program("mha4rdb-backup"), "-c", primary.host.dir + "/etc/backup.conf", *verb)
        assert result.returncode == 1 and "has no database" in result.stderr, result

    assert not OF_A_SERVER.search(queue.mhactl("maintenance", other.name, "on"))
    assert "in maintenance" in queue.mhactl("switchover", "--to", other.name, status=1)
    other.host.stop(SERVICE)
    wait_for("the gate knows", lambda: get(other, "/health")[0] == 503)
    assert not OF_A_SERVER.search(get(other, "/health")[1])
    read_all(cluster, primary)
    queue.start(other.host)
    queue.mhactl("maintenance", other.name, "off")

    assert not OF_A_SERVER.search(queue.mhactl("pause"))
    client = cluster.connect()
    primary.host.stop("agent")
    primary.host.start("agent")
    wait_for("the pause can end", lambda: cluster.mhactl("resume", node=primary).returncode == 0, 30, 0.2)
    assert client.put(b"on the same connection") and cluster.wait_redundant() is primary

    primary.host.stop("agent")
    assert cluster.wait_primary(but=primary) is other
