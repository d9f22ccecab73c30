"""mhactl priority, while a client writes."""

import subprocess

import pytest

from bed import wire
from bed.host import wait_for
from steps import fail_over, history, in_sync, no_primary_for

THREE = {"data": ("db1", "db2", "db3"), "arbiter": None}


def says(cluster, node, *words, status=0):
    result = cluster.mhactl(*words, node=node)
    assert result.returncode == status, result
    return result.stdout + result.stderr


def test_the_only_replica_is_never_promoted(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    says(cluster, replica, "priority", replica.name, "never")  # the cluster is only seconds old
    assert "move it first" in says(cluster, replica, "priority", primary.name, "0", status=1)
    for mistake in ("-1", "high", "1.5", "", "4294967297"):
        says(cluster, replica, "priority", replica.name, mistake, status=2)
    assert replica.name + ": never promoted" in says(cluster, primary, "status")
    assert 'priority is "never"' in says(cluster, primary, "status", "--redundant", "--wait", "1", status=1)
    remedy = "mhactl priority %s 1" % replica.name
    assert remedy in says(cluster, primary, "switchover", status=1)

    primary.power_off()
    wait_for("the status names the remedy", lambda: remedy in cluster.mhactl("status", node=replica).stdout.splitlines()[0], 20)
    no_primary_for(cluster, [replica], 1500)
    says(cluster, replica, *remedy.split()[1:])
    says(cluster, replica, "status", "--wait", "30")
    cluster.wait_acknowledged(wire.now_ns())
    cluster.judge(rejoined=False)


@pytest.mark.full
@pytest.mark.parametrize("kind", ("mariadb", "mysql", "postgresql"))
def test_priorities_steer_switchover_and_failover(make_cluster, kind):
    cluster = make_cluster(kind=kind, **THREE)
    first = cluster.begin()
    preferred, last = sorted(cluster.others(first), key=lambda node: in_sync(cluster, node))
    says(cluster, last, "priority", preferred.name, "5")
    wait_for("it is in the sync set", lambda: in_sync(cluster, preferred), 20)
    cluster.wait_in_sync()
    assert preferred.name + " is the primary" in says(cluster, last, "switchover", "--reason", "é" * 100)
    assert history(cluster)[-1]["by"].endswith("éé...)")
    cluster.wait_in_sync()

    successor, never = sorted((first, last), key=lambda node: in_sync(cluster, node))
    says(cluster, preferred, "priority", never.name, "never")
    says(cluster, preferred, "status", "--redundant", "--wait", "30")
    assert {n["name"]: (n["priority"], n["in_sync"]) for n in cluster.status(preferred)["nodes"]} == {
        preferred.name: (5, True), successor.name: (1, True), never.name: (0, False)}
    wait_for("it still replicates", lambda: never.server.replicating_from(preferred.server), 20)
    wait_for("all are healthy", lambda: {n["health"] for n in cluster.status(never)["nodes"]} == {"ok"}, 10)
    assert fail_over(cluster, lambda old: old.power_off())[1] is successor
    cluster.judge(rejoined=False)


@pytest.mark.full
def test_an_interrupted_command_is_not_carried_out_later(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    if cluster.status(primary)["feature_level"] >= 5:
        pytest.skip("the cluster started too slowly: no command waits for the feature level")
    with pytest.raises(subprocess.TimeoutExpired):
        cluster.mhactl("priority", replica.name, "never", node=primary, timeout_s=0.5)
    says(cluster, primary, "priority", primary.name, "5")
    assert {n["name"]: n["priority"] for n in cluster.status(primary)["nodes"]}[replica.name] == 1
    cluster.judge()


@pytest.mark.full
@pytest.mark.parametrize("kind", ("mariadb", "mysql"))
def test_leaving_the_sync_set_is_no_trouble(make_cluster, kind):
    cluster = make_cluster(kind=kind, **THREE)
    primary = cluster.begin()
    for leave, back in ((("priority", "never"), ("priority", "1")), (("maintenance", "on"), ("maintenance", "off"))) * 2:
        leaver = next(node for node in cluster.others(primary) if in_sync(cluster, node))
        logged = len(leaver.host.log("agent"))
        says(cluster, primary, leave[0], leaver.name, leave[1])
        wait_for("it stands by", lambda: not in_sync(cluster, leaver) and leaver.server.replicating_from(primary.server), 30)
        says(cluster, primary, back[0], leaver.name, back[1])
        cluster.wait_in_sync()
        assert "trouble: the receiver" not in leaver.host.log("agent")[logged:]
    cluster.judge()
