"""Programs of two versions on one host: the packages of a host are replaced together, but processes run on."""

import pytest

from bed.host import wait_for
from releases import RELEASES, RELEASES_AND_KINDS, TODAY, Running, database_dies, hand_over, packages, runs
from steps import errant, kill_database, rewrite, set_aside

pytestmark = pytest.mark.full


@pytest.mark.parametrize("release, kind", RELEASES_AND_KINDS)
def test_old_agent_starts_a_new_rebuild(cluster_of, release, kind):
    """On both sides of the copy, with a new dbworker before and after."""
    cluster = cluster_of(release, kind)
    primary = cluster.begin()
    replica = cluster.other(primary)
    for node in cluster.nodes.values():
        node.host.install(TODAY)
    replica.host.install(packages(release))
    errant(replica)  # restarts the agent
    wait_for("it runs", lambda: runs(replica, "agent", packages(release)), 10)
    replica.host.install(TODAY)
    running = Running(cluster)
    kill_database(replica)
    wait_for("what it had alone is set aside", lambda: set_aside(replica, "errant"), 60)
    cluster.wait_in_sync(120)
    running.check()
    assert all(runs(node, "agent", packages(release)) for node in cluster.data)
    hand_over(cluster, "--to", replica.name)
    assert cluster.judge() == []


@pytest.mark.parametrize("first", ("agent", "vipd"))
@pytest.mark.parametrize("release", RELEASES)
def test_agent_and_vipd(cluster_of, release, first):
    """One of them is restarted on each host, the other runs on: new agents with old vipds and an old arbiter, or the reverse."""
    cluster = cluster_of(release)
    primary = cluster.begin()
    running = Running(cluster)
    for node in cluster.nodes.values():
        node.host.install(TODAY)
    if first == "vipd":
        running.restart(cluster.arbiter)
    running.restart(cluster.other(primary), [first])
    hand_over(cluster)
    running.restart(primary, [first])
    for node in cluster.data:
        assert runs(node, first, TODAY) and runs(node, "vipd" if first == "agent" else "agent", packages(release))
    hand_over(cluster)
    database_dies(cluster)
    cluster.primary().power_off()
    cluster.wait_primary(30)
    assert cluster.judge(rejoined=False) == []


@pytest.mark.parametrize("release", RELEASES)
def test_further_addresses_with_an_old_vipd(cluster_of, release):
    """Its vipd.conf has had them all along, and only the agents are restarted."""
    additional, reader = "192.0.2.30", "192.0.2.20"
    keys = 'additional = ["%s"]; readers = ["%s"];' % (additional, reader)
    cluster = cluster_of(release, spare=[additional, reader])
    cluster.begin()
    running = Running(cluster)
    for node in cluster.nodes.values():
        node.host.install(TODAY)
    running.restart(cluster.arbiter)
    for _ in cluster.data:
        replica = cluster.other(cluster.primary())
        rewrite(replica, "vip = {", "vip = { " + keys)
        running.restart(replica, ["agent"])
        hand_over(cluster)
    assert all(runs(node, "vipd", packages(release)) for node in cluster.data)
    for _ in cluster.data:
        primary = cluster.primary()
        wait_for("each address is in its place",
                 lambda: (cluster.holders(additional), cluster.holders(reader)) == ([primary], [cluster.other(primary)]), 30)
        database_dies(cluster)
    assert cluster.judge() == []
