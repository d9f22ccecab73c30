"""An upgraded host returns to the old programs: possible until all data hosts have been upgraded, and refused afterwards."""

import pytest

from bed import wire
from bed.host import wait_for
from bed.server import REPLICATION_PASSWORD
from releases import RELEASES, RELEASES_AND_KINDS, TODAY, Running, back, calm, database_dies, felt_ms, hand_over, newest_level, packages, wait_level
from steps import ELECTION_MS, no_primary_for

pytestmark = pytest.mark.full


@pytest.mark.parametrize("form", ("2", "3"))
@pytest.mark.parametrize("release, kind", RELEASES_AND_KINDS)
def test_back_before_all_are_upgraded(cluster_of, release, form, kind):
    """The new one has been the primary, and so has written to the log that all share."""
    def store_password(node):
        """As docs/upgrades.md says."""
        if kind == "mysql" and not node.arbiter:
            node.server.query("STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = '%s'" % REPLICATION_PASSWORD)

    cluster = cluster_of(release, kind, form)
    last = cluster.begin()
    running = Running(cluster)
    upgraded = [n for n in cluster.nodes.values() if n is not last]
    for node in upgraded:
        node.host.install(TODAY)
        running.restart(node)
    hand_over(cluster)
    hand_over(cluster, "--to", last.name)
    for node in upgraded:
        node.host.install(packages(release))
        calm(cluster, lambda: running.restart(node, while_stopped=lambda: store_password(node)), felt_ms(cluster))
    database_dies(cluster)
    running.check()
    assert cluster.judge() == []


@pytest.mark.parametrize("release", RELEASES)
def test_back_too_late(cluster_of, release):
    """Ten seconds after the last data host the new features are on. An old program put back then has no power, the other hosts go
    on, and the newer package puts it right. The arbiter stays old all the time. For a release that knows today's level it is never too late."""
    cluster = cluster_of(release)
    primary = cluster.begin()
    running = Running(cluster)
    replica = cluster.other(primary)
    for node in (replica, primary):
        if node is cluster.primary():
            hand_over(cluster)
        node.host.install(TODAY)
        running.restart(node)
    wait_level(cluster, TODAY)
    database_dies(cluster)

    primary = cluster.primary()
    replica = cluster.other(primary)
    replica.host.install(packages(release))
    replica.host.stop("agent")
    replica.host.start("agent")
    if newest_level(packages(release)) == newest_level(TODAY):
        since = wire.now_ns()
        wait_for("the old agent is back", lambda: back(cluster, replica, since), 20)
        cluster.wait_in_sync(60)
        database_dies(cluster)
        assert cluster.judge() == []
        return
    wait_for("the old agent refuses", lambda: "does not know: install the version" in replica.host.log("agent"), 20)
    no_primary_for(cluster, [replica], 2 * ELECTION_MS)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.primary() is primary
    assert [n["name"] for n in cluster.status(primary)["nodes"] if n["in_sync"]] == [primary.name]  # the old agent's view is stale

    replica.host.install(TODAY)
    replica.host.stop("agent")
    replica.host.start("agent")
    cluster.wait_in_sync(60)
    hand_over(cluster)
    assert cluster.judge() == []
