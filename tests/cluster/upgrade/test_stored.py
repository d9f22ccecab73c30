"""What an earlier release has stored is opened whole by today's programs."""

import json
import os
import re
import signal

import pytest

from bed import settings
from bed.host import wait_for
from members import grow, snapshot_index, verify_store
from releases import RELEASES, TODAY
from steps import errant, history, kill_database, set_aside, switch_over

ENTRIES = 300  # so many make a snapshot


def add_second_cluster(cluster):
    """The arbiter votes for one more cluster, of two agents on the same hosts whose databases are down for good."""
    def nodes(text):
        for node in cluster.data:
            text = text.replace(node.host.address + ":7420", node.host.address + ":7520")
        return text

    for node in cluster.data:
        host, uid = node.host, cluster.run.users.agent
        for name in ("", "/agent", "/agent-run", "/etc"):
            host.directory("second" + name, uid, 0o700)
        for name in ("cluster.key", "db.password", "replication.password"):
            with open(os.path.join(host.dir, "etc", name)) as f:
                host.file("second/etc/" + name, f.read(), uid, 0o600)
        values = dict(settings.values(cluster, node), cluster="second", dir=os.path.join(host.dir, "second"), agent_extra="",
                      database_socket="/nowhere.sock", hostctl="true")
        path = host.file("second/agent.conf", nodes(settings.AGENT_CONF.format(**values)))
        host.service("second", [host.program("mha4rdb-agent"), "-c", path], uid)
    path = os.path.join(cluster.arbiter.host.dir, "etc/arbiter.conf")
    with open(path) as f:
        head, entries = f.read().rsplit(");", 1)[0].split("clusters = (")
    with open(path, "w") as f:
        f.write("%sclusters = (%s, %s);\n" % (head, entries, nodes(entries).replace('"shop"', '"second"')))


def second_cluster(cluster):
    """As the arbiter knows it."""
    return json.loads(cluster.mhactl("-o", "json", "status", "--cluster", "second", node=cluster.arbiter).stdout or "{}")


def members(status):
    return sorted((n["name"], n["id"], n["kind"], n["address"], n["voter"]) for n in status["nodes"])


def in_todays_words(report):
    """The releases' --verify-store words the promise and the size of the log differently."""
    report = re.sub(r"no vote within (\d+) ms of hearing", r"does not vote for \1 ms after hearing from", report)
    return re.sub(r" of together (\d+) bytes", r", \1 bytes in total", report)


@pytest.mark.full
@pytest.mark.parametrize("release", RELEASES)
def test_stored_data(cluster_of, release):
    """Logs and snapshots, votes and identities, the arbiter's for two clusters, and the notes of a rebuild beside them: all
    members of an earlier release are killed, and today's programs start on what they left."""
    cluster = cluster_of(release)
    add_second_cluster(cluster)
    primary = cluster.begin(pace_ms=10)
    replica = cluster.other(primary)
    errant(replica)
    kill_database(replica)
    wait_for("what it had alone is set aside", lambda: set_aside(replica, "errant"), 60)
    cluster.wait_in_sync(120)
    for node in cluster.data:
        node.host.start("second")
    wait_for("the second cluster has formed", lambda: second_cluster(cluster).get("quorum"), 30)
    grow(cluster, ENTRIES)
    wait_for("the arbiter has a snapshot", lambda: "has come from the leader" in cluster.arbiter.host.log("arbiter"), 20)
    result = switch_over(cluster)
    assert result.returncode == 0, result
    cluster.wait_in_sync(60)
    before, second, changes = cluster.known_status(), second_cluster(cluster), history(cluster)
    told = {n["name"]: n["set_aside"] for n in before["nodes"]}
    assert told[replica.name]

    for node in cluster.data:
        node.host.kill("second")
    cluster.kill_members(cluster.nodes.values())
    stores = {node: verify_store(node) for node in cluster.nodes.values()}
    for node, store in stores.items():
        assert store.returncode == 0 and snapshot_index(node) > 0, store
        node.host.install(TODAY)
        assert verify_store(node).stdout == in_todays_words(store.stdout)
    for node in cluster.nodes.values():
        node.start()
    for node in cluster.data:
        node.host.start("second")

    wait_for("a primary of a new term serves", lambda: (cluster.known_status()["primary"] or {}).get("epoch", 0) > before["term"], 60)
    cluster.wait_in_sync(60)
    after = cluster.known_status()
    assert members(after) == members(before)
    assert after["term"] > before["term"] and after["applied_index"] > before["applied_index"]
    assert {n["name"]: n["set_aside"] for n in after["nodes"]} == told
    assert [{name: change[name] for name in old} for change, old in zip(history(cluster), changes)] == changes
    wait_for("the second cluster has a quorum again", lambda: second_cluster(cluster).get("quorum"), 30)
    assert members(second_cluster(cluster)) == members(second)
    assert second_cluster(cluster)["term"] > second["term"]
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("release", RELEASES)
def test_whose_the_server_is(cluster_of, release):
    """No note of an earlier release says it. A server that it served is ended, as before, when the agent goes that cannot close it."""
    cluster = cluster_of(release)
    primary = cluster.begin()
    server = primary.host.status("database")
    primary.host.signal("agent", signal.SIGSTOP)  # its worker would close the server
    for pid in primary.host.processes("mha4rdb-dbworker"):
        os.kill(pid, signal.SIGKILL)
    cluster.kill_members([primary])
    primary.host.install(TODAY)
    primary.host.file("etc/db.password", "mistyped\n", cluster.run.users.agent, 0o600)
    primary.host.start("agent")
    wait_for("it is refused", lambda: "the database is refused" in primary.host.log("agent"), 20)
    if primary.host.status("database") == server:
        primary.host.stop("agent")
    wait_for("the server is ended", lambda: primary.host.status("database") != server, 10)
