"""What the cluster says of its own past and present, against what a client sees: how long an outage was, who asked for a
change, and that a command has ended only once it is true."""

import json
import os
import signal

import pytest

from bed import wire
from bed.host import wait_for
from steps import history, kill_database

MS = 1_000_000


def begin(cluster, **options):
    """What the history tells comes with feature level 3, some seconds after the first start."""
    primary = cluster.begin(**options)
    cluster.wait_feature_level(3)
    return primary


def hang(node):
    for program in ("mariadbd", "mysqld"):
        for pid in node.host.processes(program):
            os.kill(pid, signal.SIGSTOP)


def complete(cluster, count):
    changes = history(cluster)
    return changes if len(changes) == count and changes[-1]["complete"] and changes[-1]["at"] else None


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("mysql", marks=pytest.mark.full)])
def test_the_outage_is_what_a_client_saw(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    old = begin(cluster)
    first = wait_for("the first start has its time", lambda: complete(cluster, 1), 10)[0]
    assert first["by"] == "automatic" and first["outage_us"] is None, first

    for number, (act, by) in enumerate([(kill_database, "automatic"), (hang, "automatic"),
                                        (lambda node: switch(cluster, node), "root@%s")], 2):
        new = cluster.other(old)
        event = wire.now_ns()
        act(old)
        cluster.wait_primary(30, but=old)
        cluster.wait_acknowledged(wire.now_ns())
        change = wait_for("change %d is complete" % number, lambda: complete(cluster, number), 20)[-1]
        taken_ms = cluster.sights().phases(event, old.name, new.name, new.host.mac)["new_address_taken"]
        begun, ended = cluster.writes().gap_over(event + int(taken_ms * MS))
        seen_ms, told_ms = (ended - begun) / MS, change["outage_us"] / 1000
        commit_ms = next(ack.acked - ack.sent for ack in cluster.writes().acks if ack.acked == ended) / MS
        print("%s: a client saw %.0f ms, of which %.0f in its first commit; the history says %.0f ms" % (change["kind"], seen_ms, commit_ms, told_ms))
        assert abs(seen_ms - told_ms) < 100 + 0.15 * seen_ms, change
        assert change["by"] == (by % old.name if "%" in by else by), change
        cluster.wait_in_sync(90)
        old = new

    # An agent that starts tells none of it as news.
    replica = cluster.other(cluster.primary())
    lines = replica.host.log("agent").count("failover 2: ")
    assert lines > 0
    replica.host.kill("agent")
    replica.host.start("agent")
    wait_for("its agent is back", lambda: (cluster.status(replica) or {}).get("history"), 30)
    cluster.wait_in_sync(60)
    assert replica.host.log("agent").count("failover 2: ") == lines
    cluster.judge()


def switch(cluster, asked):
    result = cluster.mhactl("switchover", node=asked)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_command_has_ended_once_it_is_true(cluster):
    """On the host where it was typed, whichever that is."""
    begin(cluster, writer=False)
    for number in range(6):
        old = cluster.primary()
        asked = cluster.data[number % 2]
        switch(cluster, asked)
        status = cluster.mhactl("-o", "json", "status", node=asked)
        assert status.returncode == 0, status.stdout
        assert json.loads(status.stdout)["primary"]["node"] == cluster.other(old).name
        cluster.wait_in_sync(60)
    for asked in cluster.data:
        for command, pause in (("pause", True), ("resume", False)):
            result = cluster.mhactl(command, node=asked)
            assert result.returncode == 0, result.stderr
            assert bool(json.loads(cluster.mhactl("-o", "json", "status", node=asked).stdout)["pause"]) == pause
