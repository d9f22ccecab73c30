"""What the gate tells of a real cluster, against what the cluster says of itself, and as programs made for other tools read it."""

import json
import re
import signal
import time

from bed.host import wait_for
from test_gate import answer, cluster_with_gates, code, dial

SAMPLE = re.compile(r'(\w+)\{((?:\w+="(?:[^"\\]|\\.)*",?)+)\} (-?[0-9.]+)')


def get(node, route):
    """The code and the body."""
    head, body = answer(dial(node.host), b"GET %s HTTP/1.0\r\n\r\n" % route.encode()).split(b"\r\n\r\n", 1)
    return int(head.split()[1]), body.decode()


def document(node, route):
    status, body = get(node, route)
    assert status == 200, (route, body)
    return json.loads(body)


def metrics(node):
    """{(name, a label's value besides scope and name, or ""): value}"""
    status, body = get(node, "/metrics")
    assert status == 200, body
    found = {}
    for line in body.splitlines():
        if line.startswith("# "):
            continue
        name, labels, value = SAMPLE.fullmatch(line).groups()
        values = dict(re.findall(r'(\w+)="([^"]*)"', labels))
        assert values.pop("name") == node.name and values.pop("scope"), line
        found[name.replace("mha4rdb_", "", 1), "".join(values.values())] = float(value)
    return found


def shape(value):
    """Its names without the values, which change from moment to moment."""
    if isinstance(value, dict):
        return {name: shape(item) for name, item in value.items()}
    return [shape(item) for item in value] if isinstance(value, list) else None


def begin(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    cluster.begin()
    return cluster


def key(instance):
    return "%(Hostname)s:%(Port)d" % instance["Key"]


def test_the_gate_tells_what_is(make_cluster):
    cluster = begin(make_cluster)
    primary = cluster.primary()
    replica = cluster.other(primary)
    wait_for("it replicates", lambda: code(replica.host, "/sync") == 200, 20)

    # mhactl's own words
    def asked():
        return json.loads(cluster.mhactl("status", "-o", "json", node=primary).stdout)

    def at_one_moment():
        """Just after the start, lists such as `tries` still grow."""
        before, told, after = asked(), document(primary, "/status"), asked()
        return shape(before) == shape(told) == shape(after) and (told, after)

    told, known = wait_for("the gate's status has the same shape as mhactl's", at_one_moment, 20)
    assert [told[name] for name in ("cluster", "self", "vip", "summary")] == [known[name] for name in ("cluster", "self", "vip", "summary")]

    # as patronictl and monitoring for Patroni read it
    roles = {member["name"]: (member["role"], member["state"]) for member in document(replica, "/cluster")["members"]}
    assert roles == {primary.name: ("leader", "running"), replica.name: ("sync_standby", "streaming")}
    assert {member["name"]: member["api_url"] for member in document(replica, "/cluster")["members"]} == {
        node.name: "http://%s:8008/patroni" % node.host.address for node in cluster.data}
    described = document(primary, "/patroni")
    assert (described["role"], described["state"], described["replication"][0]["application_name"]) == ("primary", "running", replica.name)
    assert abs(described["dcs_last_seen"] - time.time()) < 5
    assert document(primary, "/history")[-1][4] == primary.name

    # as orchestrator-client asks
    masters = document(replica, "/api/masters")
    place = key(masters[0])
    assert [key(document(node, "/api/master/" + place)) for node in cluster.data] == [place, place]
    replicas = document(primary, "/api/instance-replicas/" + place.replace(":", "/"))
    assert [(item["InstanceAlias"], item["ReplicationSQLThreadState"]) for item in replicas] == [(replica.name, 1)]
    assert "%(Hostname)s:%(Port)d" % replicas[0]["MasterKey"] == place
    assert [get(node, "/api/leader-check")[0] for node in (primary, replica)] == [200, 404]

    # as Prometheus does
    wait_for("both have heard that it may take over", lambda: all(metrics(node)["successors", ""] for node in cluster.data), 20)
    there, here = metrics(replica), metrics(primary)
    for name, values in {"primary": (1, 0), "replica": (0, 1), "vip_held": (1, 0), "database_writable": (1, 0), "replicating": (0, 1),
                         "serving": (1, 1), "successors": (1, 1), "quorum_margin": (1, 1), "in_sync": (1, 1), "database_up": (1, 1)}.items():
        assert (here[name, ""], there[name, ""]) == values, name
    assert here["disk_free_bytes", ""] > 0

    # an agent that stands still counts that
    stood = there["stalls_total", "machine"]
    replica.host.signal("agent", signal.SIGSTOP)
    time.sleep(3)
    replica.host.signal("agent", signal.SIGCONT)
    wait_for("it is counted", lambda: metrics(replica)["stalls_total", "machine"] > stood, 10)

    # without an agent nothing old is shown as new
    replica.host.stop("agent")
    wait_for("the scrape fails", lambda: get(replica, "/metrics")[0] == 503, 10)
    assert code(replica.host, "/replica") == 503 and code(primary.host) == 200
    replica.host.start("agent")
    wait_for("it replicates again", lambda: code(replica.host, "/replica") == 200, 30)

    # in a pause the primary stays one while its agent is away, for longer than anything else that it said counts
    assert cluster.mhactl("pause", node=primary).returncode == 0
    primary.host.stop("agent")
    wait_for("the agent's silence is noticed", lambda: code(primary.host, "/health") == 503, 10)
    assert code(primary.host) == 200
    primary.host.start("agent")
    wait_for("it serves again", lambda: code(primary.host) == code(primary.host, "/health") == 200, 30)
    wait_for("it leads again, and ends the pause", lambda: cluster.mhactl("resume", node=primary).returncode == 0, 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
