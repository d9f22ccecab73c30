"""mhactl restart, judged by the servers' processes and by a client that writes."""

import contextlib
import os

import pytest

from bed import wire
from bed.host import BedError, wait_for
from bed.jobs import SERVICE, Queue
from scenarios.test_postgresql_start import LOWER, name_the_servers_user
from steps import history

pytestmark = pytest.mark.separate_users
THREE = {"data": ("db1", "db2", "db3"), "arbiter": None}


def pids(cluster):
    """The agent's check also runs the server's program now and then, for a moment."""
    def pid(server):
        with contextlib.suppress(BedError):
            return server.pid()
    return {node.name: wait_for("%s has one server" % node.name, lambda: pid(node.server)) for node in cluster.data}


def check_restarted(cluster, before, changes):
    cluster.wait_acknowledged(wire.now_ns())
    assert not set(before.values()) & set(pids(cluster).values())
    assert [change["kind"] for change in history(cluster)[1:]] == changes
    assert len(cluster.data) == 1 or cluster.mhactl("status", "--redundant", node=cluster.data[0]).returncode == 0
    assert cluster.judge() == []


@pytest.mark.parametrize("kind, form", [("mariadb", {}), *(pytest.param(*case, marks=pytest.mark.full) for case in (
    ("mysql", {}), ("postgresql", {}), ("mariadb", THREE), ("mysql", THREE), ("postgresql", THREE)))])
def test_clients_see_one_switchover(make_cluster, kind, form):
    cluster = make_cluster(kind=kind, **form)
    primary = cluster.begin()
    queue, before = Queue.on_cluster(cluster), pids(cluster)
    queue.mhactl("restart", timeout_s=150)
    assert queue.json("job", "show", "1")["hosts_done"][-1] == primary.name
    queue.stop()
    check_restarted(cluster, before, ["switchover"])


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_a_single_host(make_cluster, kind):
    cluster = make_cluster(kind=kind, data=("db1",), arbiter=None)
    cluster.begin()
    queue, before = Queue.on_cluster(cluster), pids(cluster)
    queue.mhactl("restart")
    assert pids(cluster) != before and cluster.primary()
    queue.stop()
    assert cluster.judge() == []


@pytest.mark.full
def test_it_stops_at_a_server_that_does_not_come_back(make_cluster):
    cluster = make_cluster(**THREE)
    primary = cluster.begin()
    queue, before = Queue.on_cluster(cluster), pids(cluster)
    first = next(cluster[node["name"]] for node in cluster.known_status()["nodes"] if node["name"] != primary.name)
    first.server.forbid_start()
    assert "gave up waiting for the server to start" in queue.mhactl("restart", status=1, timeout_s=150)
    assert all(before[node.name] in node.server.processes() for node in cluster.others(first))
    assert "mhactl job retry 1" in queue.mhactl("restart", status=1)

    first.server.allow_start()
    queue.mhactl("job", "retry", "1")
    queue.mhactl("job", "watch", "1", timeout_s=150)
    queue.stop()
    check_restarted(cluster, before, ["switchover"])


@pytest.mark.full
@pytest.mark.parametrize("fault", ["leader_killed", "power_off", "cancelled"])
def test_it_is_interrupted_with_a_server_in_maintenance(make_cluster, fault):
    """The replica's host leads the queue, and its server's stop waits for the test."""
    cluster = make_cluster()
    hold = cluster.client.dir + "/hold"
    for node in cluster.data:
        with open(node.host.dir + "/etc/agent.conf") as f:
            node.host.file("etc/agent.conf", f.read().replace(' stop = "', ' stop = "while test -e %s; do sleep 0.1; done; ' % hold))
    primary = cluster.begin()
    replica, queue, before = cluster.other(primary), Queue.on_cluster(cluster), pids(cluster)
    primary.host.stop(SERVICE)
    wait_for("the replica's host leads", lambda: queue.leader() is replica.host)
    queue.start(primary.host)
    cluster.client.file("hold", "")
    wait_for("the restart is accepted", lambda: cluster.mhactl("restart", "--no-wait", node=primary).returncode == 0)
    wait_for("the stop has begun", lambda: replica.host.processes("sleep"))
    if fault == "cancelled":
        queue.mhactl("job", "cancel", "1")
        queue.wait_state("1", "cancelled")
        queue.mhactl("status", "--redundant", "--wait", "30")
        assert pids(cluster) == before
        return
    replica.power_off() if fault == "power_off" else replica.host.kill(SERVICE)
    wait_for("its step has ended", lambda: not replica.host.pid or not replica.host.processes("exe"))
    os.unlink(hold)
    if fault == "power_off":
        replica.power_on()
    queue.start(replica.host)
    queue.mhactl("job", "watch", "1", node=primary, timeout_s=150)
    queue.stop()
    check_restarted(cluster, before, ["switchover"])


@pytest.mark.full
def test_postgresql_lowers_a_limit_with_the_primary_first(make_cluster):
    cluster = make_cluster(kind="postgresql")
    primary = cluster.begin()
    queue = Queue.on_cluster(cluster)
    for node in cluster.data:
        node.server.configure(LOWER)
    name_the_servers_user(primary, cluster.run.users.database)
    open(os.path.join(primary.server.datadir, "lower-limits.signal"), "w").close()
    queue.mhactl("restart", "--primary-first", timeout_s=150)
    assert cluster.primary() is primary and {node.server.variable("max_connections") for node in cluster.data} == {"200"}
    queue.stop()
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "postgresql"])
def test_nothing_is_restarted_if_a_server_would_not_start_again(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    primary = cluster.begin()
    queue, before = Queue.on_cluster(cluster), pids(cluster)
    primary.server.configure("max_conections = 5\n")
    said = queue.mhactl("restart", status=1)
    assert "was not restarted" in said and "max_conections" in said and pids(cluster) == before
    queue.stop()
