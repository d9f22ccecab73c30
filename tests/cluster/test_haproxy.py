"""HAProxy as `mhactl client-config` sets it up, when hosts die and replicas fall behind. test_gate.py has the case that `make check` runs."""

import csv
import os
import socket

import pytest

from bed import wire
from bed.host import wait_for
from bed.server import ERRORS
from steps import switch_over
from test_gate import READS, WRITES, answer, cluster_with_gates, session, start_haproxy, wait_routed


def is_ended(connection):
    try:
        connection.ping(reconnect=False)
        return False
    except ERRORS:
        return True


def expect_routes(cluster, primary, readers):
    wait_routed(cluster, WRITES, [primary])
    wait_routed(cluster, READS, readers)
    cluster.wait_acknowledged(wire.now_ns())


@pytest.mark.full
@pytest.mark.parametrize("kind, check", [("mariadb", "http"), ("mariadb", "agent"), ("mysql", "http")])
def test_writes_go_to_the_primary_and_reads_to_replicas(make_cluster, kind, check):
    cluster = cluster_with_gates(make_cluster, kind=kind, data=("db1", "db2", "db3"), arbiter=None)
    old = cluster.begin(writer=False)
    start_haproxy(cluster, agent_check=check == "agent")
    cluster.start_writer(address="127.0.0.1")
    expect_routes(cluster, old, cluster.others(old))

    # A reader is not left on the server that has become the primary.
    readers = [session(cluster, READS) for _ in range(2)]
    result = switch_over(cluster)
    assert result.returncode == 0, result
    old = cluster.wait_primary(30, but=old)
    expect_routes(cluster, old, cluster.others(old))
    wait_for("the session on the new primary is ended", lambda: any(is_ended(each) for each in readers), 10)
    cluster.wait_in_sync(60)

    old.power_off()
    new = cluster.wait_primary(30, but=old)
    left, = [node for node in cluster.others(new) if node is not old]
    expect_routes(cluster, new, [left])

    # Without a replica that keeps up the primary takes the reads.
    with left.server.hold_table("shop.writes"):
        expect_routes(cluster, new, [new])
    expect_routes(cluster, new, [left])

    old.power_on()
    old.host.start("gate")
    cluster.wait_in_sync(90)
    expect_routes(cluster, new, [left, old])
    assert cluster.judge() == []


@pytest.mark.full
def test_what_an_operator_sets_in_haproxy_stays(make_cluster):
    """Through a switchover too, at which the gates' answers change."""
    cluster = cluster_with_gates(make_cluster, profile="wan")
    old = cluster.begin(writer=False)
    new = cluster.other(old)
    path = os.path.join(cluster.client.dir, "haproxy.sock")
    start_haproxy(cluster, agent_check=True, first="global\n    stats socket %s level admin\n" % path)

    def command(text):
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(path)
        return answer(connection, text.encode() + b"\n").decode()

    def states():
        return {row["svname"]: row["status"].split()[0] for row in csv.DictReader(command("show stat shop-writes 4 -1").splitlines())}

    wait_routed(cluster, WRITES, [old])
    for state in ("drain", "maint"):
        command("set server shop-writes/%s state %s" % (new.name, state))
        assert switch_over(cluster).returncode == 0
        wait_for("HAProxy has heard the gates", lambda: states()[old.name] == "DOWN", 20)
        cluster.wait_in_sync(60)
        wait_for("it is still so", lambda: states()[new.name] == state.upper(), 5)
        command("set server shop-writes/%s state ready" % new.name)
        wait_routed(cluster, WRITES, [new])
        old, new = new, old
