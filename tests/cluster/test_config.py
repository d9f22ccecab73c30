"""mhactl config: a setting is changed on one host and holds on all, at once and over restarts. The servers and a client show it."""

import json
import os
import signal

import pytest

from bed import wire
from bed.host import wait_for
from steps import fail_over, history, no_primary_for, rejoin


def settings(cluster, node):
    result = cluster.mhactl("-o", "json", "config", node=node)
    return {s["name"]: s["value"] for s in json.loads(result.stdout)} if result.returncode == 0 else {}


def change(cluster, node, *words):
    result = cluster.mhactl("config", *words, node=node)
    assert result.returncode == 0, result
    return result.stdout


def refusal(cluster, node, *words, status=1):
    result = cluster.mhactl("config", *words, node=node)
    assert result.returncode == status and not result.stdout, result
    return result.stderr


def test_settings_change_while_it_serves(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    cluster.wait_feature_level(4)
    before = settings(cluster, replica)
    assert before["durability"] == "quorum" and before["database.standstill_timeout_ms"] == 1000

    # Mistakes change nothing, not even the part that is right.
    assert "from 100 to 600000" in refusal(cluster, replica, "set", "rejoin=manual", "probe_timeout_ms=2")
    assert "longer than probe_timeout_ms (2000)" in refusal(cluster, replica, "set", "standstill_timeout_ms=5s")
    assert "shorter than probe_interval_ms (250" in refusal(cluster, replica, "set", "probe_timeout_ms=100")
    assert "those are durability" in refusal(cluster, replica, "set", "election_ms", "500")
    assert "set NAME=VALUE" in refusal(cluster, replica, "set", "rejoin", status=2)
    assert "the options last" in refusal(cluster, replica, "set", "--accept-data-loss", "durability=available", status=2)
    assert "--accept-data-loss" in refusal(cluster, replica, "set", "durability=available")
    assert "ask a database host" in refusal(cluster, cluster.arbiter)
    assert settings(cluster, primary) == before

    # The command returns once the commit rule is the new one.
    assert "may lose acknowledged writes" in change(cluster, replica, "set", "durability", "=", "available", "--accept-data-loss")
    wait_for("the server waits for nobody", lambda: not primary.server.commits_wait(), 5)
    assert "commits wait for a replica" in change(cluster, primary, "unset", "durability")
    assert primary.server.commits_wait()

    # A server may stand still for longer, as before work on its storage; a restarted agent knows that, too.
    change(cluster, replica, "set", "probe_timeout_ms=20s", "pause_length_ms=7s", "--reason", "new disks")
    assert "(new disks): pause_length_ms = 7000, database.probe_timeout_ms = 20000" in primary.host.log("agent")
    replica.host.kill("agent")
    replica.host.start("agent")
    wait_for("its next agent knows it", lambda: settings(cluster, replica).get("database.standstill_timeout_ms") == 20000, 20)
    cluster.wait_in_sync(60)
    changes = len(history(cluster))
    primary.host.signal("database", signal.SIGSTOP)
    no_primary_for(cluster, [replica], 4000)
    primary.host.signal("database", signal.SIGCONT)
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.primary() is primary and len(history(cluster)) == changes
    assert "paused for 7 s" in cluster.mhactl("pause", node=replica).stdout
    assert cluster.mhactl("resume", node=replica).returncode == 0

    # Unset, the files count again.
    change(cluster, replica, "unset", "probe_timeout_ms", "pause_length_ms")
    assert settings(cluster, replica) == before
    cluster.wait_in_sync(60)  # the replica may have given up on the server that stood still
    old, _new, gap = fail_over(cluster, lambda old: old.host.signal("database", signal.SIGSTOP))
    assert gap < 10000
    rejoin(cluster, old)
    assert cluster.judge() == []


@pytest.mark.full
def test_a_replicas_file_counts_when_durability_is_unset(cluster):
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    cluster.wait_feature_level(4)
    change(cluster, primary, "set", "durability=quorum")
    replica.host.stop("agent")
    with open(os.path.join(replica.host.dir, "etc/agent.conf"), "a") as f:
        f.write('durability = "available";\n')
    replica.host.start("agent")
    wait_for("it knows the leader", lambda: (cluster.status(replica) or {}).get("leader"), 30)
    cluster.wait_in_sync(60)
    change(cluster, replica, "set", "rejoin=manual")  # the leader has heard from its new agent
    assert "agent.conf of %s says durability = available" % replica.name in refusal(cluster, primary, "unset", "durability")
    change(cluster, primary, "unset", "durability", "--accept-data-loss")
