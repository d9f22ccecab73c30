"""A cluster that grows while it serves, by the steps of docs/operations.md, "Adding a host"."""

from bed import rows, wire
from bed.host import wait_for
from bed.settings import mend_nodes
from members import listed, member
from scenario import scenario
from steps import ELECTION_MS, fail_over, gap_ms, hand_over


def restart_agent(cluster, node):
    node.host.stop("agent")
    node.host.start("agent")
    wait_for("it is heard again", lambda: any(
        n["reachable"] for n in (cluster.status(cluster.primary()) or {"nodes": []})["nodes"] if n["name"] == node.name), 20)
    wait_for("it knows the leader", lambda: (cluster.status(node) or {}).get("quorum"), 20)
    cluster.wait_in_sync(60)


@scenario("G1", "two data hosts and an arbiter grow to three data hosts, under load", without={"3": "has three"})
def test_two_become_three(cluster):
    """The third one's server is new, with all accounts. With MySQL the logs that it would need are purged: it is made anew by itself."""
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter
    if cluster.kind == "mysql":
        primary.server.purge_logs()
    event = wire.now_ns()

    for statement in primary.server.accounts_for("db3"):
        primary.server.query(statement)
    wait_for("its account is on the replica, too", lambda: replica.server.has_user(replica.server.replication_user("db3")), 20)
    third = cluster.add_data_host("db3", ["db1", "db2", "db3"])
    third.server.install_separately()
    third.start()
    wait_for("it presents itself", lambda: [s for s in listed(cluster, primary)["strangers"] if s["let_in_by"] == "add"], 30)
    added = member(cluster, "add", "db3")
    assert added.returncode == 0, added
    cluster.wait_in_sync(150)
    removed = member(cluster, "remove", "arb")
    assert removed.returncode == 0, removed
    arbiter.power_off()
    for node in (primary, replica):
        mend_nodes(cluster, node, ["db1", "db2", "db3"])
    members = listed(cluster, primary)["members"]
    assert sorted(m["name"] for m in members if m["voter"]) == ["db1", "db2", "db3"] == sorted(m["name"] for m in members)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    assert cluster.primary() is primary
    assert rows.changes(primary.server, cluster.writes()) == []
    assert gap_ms(cluster, event) < 5 * ELECTION_MS, "the growth was felt"
    sync = cluster.known_status()["sync"]
    assert sync["acks"] == 1 and len(sync["members"]) == cluster.sync_size

    # The mended files are read; the third one serves; and it may fail, with no arbiter to help.
    restart_agent(cluster, replica)
    hand_over(cluster, third, cluster.data[0])
    assert cluster.wait_primary(20, but=primary) is third
    cluster.wait_in_sync(60)
    restart_agent(cluster, primary)
    _old, _new, gap = fail_over(cluster, lambda node: node.power_off())
    assert gap < 3 * ELECTION_MS
    third.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
