"""A Galera cluster through the gate, the status and mhactl restart."""

import os
import re

import pytest

from bed import wire
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.jobs import Queue
from jobs.test_restart import check_restarted, pids
from test_gate import add_gate, answer, code, dial, documented, wait_routed

pytestmark = [pytest.mark.full, pytest.mark.separate_users]


def start_gates(cluster):
    listener = re.search(r"\{.*\}", documented("libconfig", "galera.md")[0])[0]
    for node in cluster.data:
        with open(os.path.join(node.host.dir, "etc/agent.conf"), "a") as f:
            f.write('observe_socket = "%s/agent-run/observe.sock";\n' % node.host.dir)
        add_gate(node.host, cluster.run.users.client, ", " + listener)
        node.host.start("gate")


def start_haproxy(cluster):
    """As it is commonly set up for clustercheck: OPTIONS / on port 9200."""
    text = "listen galera\n bind :3306\n mode tcp\n option httpchk\n timeout connect 1s\n timeout client 1m\n timeout server 1m\n"
    text += "".join(" server %s %s:3306 check port 9200 inter 200ms\n" % (node.name, node.host.address) for node in cluster.data)
    cluster.client.service("haproxy", ["/usr/sbin/haproxy", "-db", "-f", cluster.client.file("etc/haproxy.cfg", text)])
    cluster.client.start("haproxy")


def get(node, route):
    return answer(dial(node.host), b"GET %s HTTP/1.0\r\n\r\n" % route.encode()).decode()


def test_the_gate_answers_as_clustercheck(make_cluster):
    cluster = make_cluster(**FORMS[3])
    start_gates(cluster)
    old = cluster.begin(writer=False)
    new, third = cluster.others(old)
    start_haproxy(cluster)
    wait_routed(cluster, 3306, [old])
    cluster.start_writer(address="127.0.0.1")
    wait_for("all are synced", lambda: all(get(node, "/clustercheck").endswith("Node is synced.\n") for node in cluster.data))
    assert re.search(r"^mha4rdb_galera_cluster_size\{.*\} 3$", get(third, "/metrics"), re.M)

    third.server.query("SET GLOBAL wsrep_desync = 1")
    wait_for("a donor gets no clients", lambda: code(third.host, "/clustercheck") == code(third.host, "/readiness") == 503)
    assert code(third.host, "/clustercheck?available_when_donor=1") == 200
    assert re.search(r"^%s .* replica +donor " % third.name, cluster.mhactl("status", node=third).stdout, re.M)
    assert cluster.mhactl("switchover", node=old).returncode == 0
    wait_routed(cluster, 3306, [new])
    cluster.wait_acknowledged(wire.now_ns())
    third.server.query("SET GLOBAL wsrep_desync = 0")

    third.server.query("SET GLOBAL wsrep_provider_options = 'gmcast.isolate=1'")
    wait_for("it is outside", lambda: "outside Galera's Primary component" in cluster.mhactl("status", node=third).stdout)
    wait_for("the gate says so", lambda: get(third, "/clustercheck?available_when_donor=1").endswith("Node is not synced.\n"))
    status = wait_for("the view is recorded", lambda: len((told := cluster.status(new))["galera"]["members"]) == 2 and told)
    assert not status["redundant"] and "If %s fails: Galera loses its majority" % old.name in "".join(status["if_one_fails"])
    cluster.wait_in_sync()
    assert cluster.judge() == []


@pytest.mark.parametrize("count", [2, 3])
def test_a_rolling_restart_keeps_the_majority(make_cluster, count):
    cluster = make_cluster(**FORMS[count])
    cluster.begin()
    queue, before = Queue.on_cluster(cluster), pids(cluster)
    logged = {node: len(node.host.log("database")) for node in cluster.data}
    queue.mhactl("restart", timeout_s=240)
    queue.stop()
    check_restarted(cluster, before, ["switchover"])
    logs = "".join(node.host.log("database")[size:] for node, size in logged.items())
    assert set(re.findall(r"New COMPONENT: primary = yes, .*memb_num = (\d)", logs)) == {"2", "3"}
    assert not any(node.server.copies() for node in cluster.data)
