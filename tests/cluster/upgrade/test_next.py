"""A release that does not exist yet: today's programs with one feature level more. What they agree on today's do not know; whoever puts today's
back, by mistake or in haste, loses neither the vote nor the log of that host."""

import pytest

from bed import wire
from bed.host import REPOSITORY, Packages, wait_for
from releases import Running, newest_level

pytestmark = pytest.mark.full
TODAY = newest_level(Packages(REPOSITORY))


def level(cluster, node):
    status = cluster.status(node)
    return status and status["feature_level"]


def test_todays_programs_put_back(make_cluster):
    cluster = make_cluster(trace=False)
    primary = cluster.begin()
    replica = cluster.other(primary)
    today, running = cluster.run.packages, Running(cluster)
    wait_for("today's level is in force", lambda: level(cluster, primary) == TODAY, 30)
    for node in cluster.nodes.values():
        node.host.install(Packages(REPOSITORY, "next"))
    for node in (cluster.arbiter, replica, primary):
        running.restart(node)
    wait_for("the next level is in force", lambda: level(cluster, cluster.primary()) == TODAY + 1, 30)

    primary = cluster.primary()
    replica = cluster.other(primary)
    replica.host.install(today)
    replica.host.stop("agent")
    replica.host.start("agent")
    started = replica.host.status("agent")
    said = wait_for("it says what to do", lambda: [n for n in (cluster.status(replica) or {"nodes": []})["nodes"]
                                                   if n["self"] and "install the version" in (n["waiting_for"] or "")], 20)
    assert "does not know" in said[0]["waiting_for"] and not said[0]["promotable"]
    assert "older than the cluster's" in cluster.mhactl("status", node=primary).stdout
    assert "Ask another node" in cluster.mhactl("status", node=replica).stdout
    for verb in ("switchover", "pause", "resume"):  # answered at once, and not by an outcome that it will never see
        refused = cluster.mhactl(verb, node=replica, timeout_s=10)
        assert refused.returncode == 1 and "install the version" in refused.stderr, refused
    for node in (primary, replica):
        found = cluster.mhactl("check", node=node)
        assert found.returncode == 1 and "can neither replicate nor take over" in found.stdout, found
    assert cluster.mhactl("switchover", "--to", replica.name, node=primary).returncode == 1
    assert cluster.primary() is primary

    cluster.arbiter.power_off()  # the majority is now the primary and the one that is too old
    cluster.wait_acknowledged(wire.now_ns() + 3_000_000_000, 30)
    assert cluster.primary() is primary
    assert replica.host.status("agent") == started, "it has ended\n" + replica.host.log("agent")[-2000:]
    cluster.arbiter.power_on()

    replica.host.install(Packages(REPOSITORY, "next"))
    replica.host.stop("agent")
    replica.host.start("agent")
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
