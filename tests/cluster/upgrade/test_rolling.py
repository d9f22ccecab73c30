"""A cluster of an earlier release becomes one of today's programs, one host at a time, while clients write."""

import json

import pytest

from bed import rows
from bed.host import wait_for
from bed.sites import LAYOUTS
from releases import (ORDERS, RELEASES, RELEASES_AND_KINDS, TODAY, Running, by_role, calm, database_dies, felt_ms, hand_over, kinds, packages,
                      runs, wait_level, worker_dies)
from steps import fail_over, kill_database, rewrite

QUICK = [("mariadb", "2", ("replica", "arbiter", "primary"))]
CASES = [pytest.param(release, kind, form, order, id="%s-%s-%s-%s" % (release, kind, form, "-".join(order)),
                      marks=[] if release == RELEASES[-1] and (kind, form, order) in QUICK else [pytest.mark.full])
         for release, kind in RELEASES_AND_KINDS for form, order in ORDERS]


@pytest.mark.parametrize("release, kind, form, order", CASES)
def test_rolling_upgrade(cluster_of, release, kind, form, order):
    """The packages come to all hosts first, as where upgrades are installed unattended. That restarts nothing; but a dbworker that
    an old agent starts from then on is new. Then the operator does as the manual says: one host at a time, the primary's after a
    switchover. After the first host the primary's server dies, after the second the primary moves once more."""
    cluster = cluster_of(release, kind, form)
    cluster.begin()
    roles, running, changes = by_role(cluster), Running(cluster), 0
    for node in cluster.nodes.values():
        node.host.install(TODAY)
    for node in cluster.data:
        worker_dies(cluster, node)
    assert all(runs(n, d, packages(release)) for n, d in running.started)
    for count, role in enumerate(order):
        node = roles[role]
        if node is cluster.primary():
            hand_over(cluster)
            changes += 1
        calm(cluster, lambda: running.restart(node), felt_ms(cluster))
        if count == 0:
            database_dies(cluster)
            changes += 1
        elif count == 1:
            hand_over(cluster)
            changes += 1
    running.check()
    assert all(runs(n, d, TODAY) for n, d in running.started)
    cluster.end_writing()
    assert len(rows.changes(cluster.primary().server, cluster.writes())) == changes
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("release, kind", RELEASES_AND_KINDS)
def test_nothing_else_has_to_change(cluster_of, release, kind):
    """The servers keep the settings and accounts of the release's samples, and its feature level was in force. What today's programs
    would like to have besides is a warning at most."""
    cluster = cluster_of(release, kind, profile="wan")
    primary = cluster.begin()
    wait_level(cluster, packages(release))
    running = Running(cluster)
    for node in (cluster.arbiter, cluster.other(primary), primary):
        if node is cluster.primary():
            wait_for("the replica can take over", lambda: cluster.mhactl("switchover", "--check", node=node).returncode == 0, 30, 0.5)
            assert cluster.mhactl("switchover", node=node).returncode == 0
            cluster.wait_in_sync(60)
        node.host.install(TODAY)
        running.restart(node)
    wait_level(cluster, TODAY)
    for node in cluster.data:
        found = cluster.mhactl("-o", "json", "check", node=node, timeout_s=60)
        assert [f for f in json.loads(found.stdout)["findings"] if f["fatal"]] == []
        wait_for("the status is green", lambda: cluster.mhactl("status", "--redundant", node=node).returncode == 0, 30)
    cluster.primary().power_off()
    cluster.wait_primary(60)
    assert cluster.judge(rejoined=False) == []


@pytest.mark.full
def test_the_prediction_is_in_doubt_while_the_primary_is_of_0_2_0(cluster_of):
    cluster = cluster_of("3af9eec")
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.host.install(TODAY)
    Running(cluster).restart(replica)
    doubt = "the agent of %s is too old to report large transactions" % primary.name
    wait_for("the status says so", lambda: cluster.status(replica)["takeover_doubt"] == doubt, 20)


@pytest.mark.full
@pytest.mark.parametrize("kind", kinds(RELEASES[-1]))
def test_each_host_gets_its_site_as_it_is_upgraded(cluster_of, kind):
    """Nothing is promised while one database host is old; an old arbiter holds nothing back. Afterwards the primary's site can be lost for good."""
    def upgrade(node, sites_count):
        node.host.install(TODAY)
        rewrite(node, 'cluster = "shop";', 'cluster = "shop"; ' + node.site.settings(), "etc/arbiter.conf" if node.arbiter else "etc/agent.conf")
        if node is cluster.primary():
            hand_over(cluster)
        cluster.sites_told = sites_count
        running.restart(node)

    cluster = cluster_of(RELEASES[-1], kind, **LAYOUTS["2+2"], sites_told=False)
    cluster.begin()
    running = Running(cluster)
    *first, last = cluster.data
    for node in first:
        upgrade(node, sites_count=False)
    fail_over(cluster, kill_database)
    cluster.wait_in_sync(120)
    assert "two sites" not in cluster.mhactl("status", node=first[0]).stdout
    upgrade(last, sites_count=True)
    wait_for("the sites count", lambda: "two sites" in cluster.mhactl("status", node=cluster.primary()).stdout, 60, 0.5)
    upgrade(cluster.arbiter, sites_count=True)
    cluster.wait_sites_known()
    assert "two sites" in cluster.mhactl("status", node=cluster.primary()).stdout
    _old, new, _gap = fail_over(cluster, lambda old: old.site.destroy())
    assert rows.missing(new.server, cluster.writes(), cluster.sights()) == []
