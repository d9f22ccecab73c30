"""Every acknowledged commit is in two sites, which are 10 ms apart."""

import collections
import contextlib
import datetime
import os
import re
import time

import pytest

from bed import rows, wire
from bed.host import wait_for
from bed.server import settle
from bed.sites import LAYOUTS, layout
from members import member, wait_non_member
from steps import caught_up, fail_over, hand_over, kill_database, writes_held
from test_five import gave
from tiers import SERVERS

IN_TURN = SERVERS[int(os.environ.get("MHA_TURN") or 0) % len(SERVERS)]
REJOIN_S = 180  # two hosts may need a copy
Rule = collections.namedtuple("Rule", "since_ns spans_sites text")


@pytest.fixture(params=[pytest.param(kind, marks=pytest.mark.full) for kind in SERVERS])
def kind(request):
    return request.param


@pytest.fixture
def cluster(make_cluster, kind):
    return make_cluster(kind=kind, **LAYOUTS["2+2"])


def begin(cluster):
    cluster.begin()
    cluster.wait_sites_known()
    return cluster.wait_primary()


def neighbour_of(node):
    return next(n for n in node.site.data if n is not node)


def other_site(node):
    return next(site for site in node.cluster.sites.values() if site.data and site is not node.site)


def rules(node, since_ns):
    """The commit rules that its agent has applied since then. A sync set begins with the primary."""
    found, boot_ns = [], time.time_ns() - wire.now_ns()
    for text, when, names, acks in re.findall(r"(?m)^((\S+)Z .* sync set: \{(.*?)\}, acknowledgements (\d+).*)", node.host.log("agent")):
        home, *sites = [node.cluster[name].site for name in names.split(", ")]
        found.append(Rule(datetime.datetime.fromisoformat(when + "+00:00").timestamp() * 1e9 - boot_ns, sites.count(home) < int(acks), text))
    return [rule for rule in found if rule.since_ns > since_ns]


def lose_other_site(cluster, lose):
    """No commit gets through without that site until a rule says so; then writes go on."""
    primary = cluster.primary()
    site = other_site(primary)
    cluster.wait_acknowledged(wire.now_ns(), count=10)
    begun = wire.now_ns()
    lose(site)
    lost = wire.now_ns()
    cluster.wait_acknowledged(lost, count=20)
    weakened = wait_for("a rule does without %s" % site, lambda: [rule for rule in rules(primary, begun) if not rule.spans_sites], 20)[0]
    early = [ack.key for ack in cluster.writes().acks if ack.sent > lost and ack.acked < weakened.since_ns]
    assert not early, "%d rows were acknowledged in one site, before: %s" % (len(early), weakened.text)
    assert cluster.primary() is primary
    return site


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=[pytest.mark.full] * (kind != IN_TURN)) for kind in SERVERS])
def test_the_neighbour_does_not_acknowledge(make_cluster, kind):
    """Of three hosts any replica would do, and the neighbour is the quickest: https://github.com/patroni/patroni/issues/1565"""
    cluster = make_cluster(kind=kind, **layout(east="db1 db2", west="db3"))
    primary = begin(cluster)
    if primary.name == "db3":
        hand_over(cluster, cluster["db1"], primary)
    lose_other_site(cluster, lambda site: site.cut_off()).heal()
    cluster.wait_in_sync()
    assert cluster.judge() == []


def test_the_other_site_is_lost_and_comes_back(cluster):
    """https://github.com/openark/orchestrator/issues/1137"""
    primary = begin(cluster)
    site = lose_other_site(cluster, lambda site: site.power_off())
    cluster.wait_in_sync(least=2)
    site.power_on()
    cluster.wait_in_sync(REJOIN_S)
    lose_other_site(cluster, lambda site: site.cut_off()).heal()
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.primary() is primary
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_site_with_a_backlog_acknowledges(cluster):
    """MariaDB cannot change its replication account and keep its relay log. The other site needs two minutes for what it missed."""
    primary = begin(cluster)
    primary.server.query("CREATE TABLE shop.slow (n INT PRIMARY KEY, slept INT)")
    site = lose_other_site(cluster, lambda site: site.cut_off())
    for node in site.data:
        node.server.query("SET GLOBAL long_query_time = 77")
    with contextlib.closing(primary.server.connect()) as session, session.cursor() as cursor:
        cursor.execute("SET binlog_format = STATEMENT")
        for n in range(600):
            cursor.execute("INSERT INTO shop.slow VALUES (%d, SLEEP(0.2 * (@@GLOBAL.long_query_time = 77)))" % n)
    since = wire.now_ns()
    site.heal()
    wait_for("commits are in two sites", lambda: any(rule.spans_sites for rule in rules(primary, since)), 30)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    assert all(node.server.query("SELECT COUNT(*) AS n FROM shop.slow")[0]["n"] < 600 for node in site.data)

    def destroy(old):
        old.site.destroy()
        for node in site.data:
            node.server.query("SET GLOBAL long_query_time = DEFAULT")

    _old, new, _gap = fail_over(cluster, destroy)
    assert new.server.query("SELECT COUNT(*) AS n FROM shop.slow")[0]["n"] == 600
    assert rows.missing(new.server, cluster.writes(), cluster.sights()) == []


@pytest.mark.parametrize("sites", ["2+2", "1+1+1"])
def test_the_primarys_site_is_destroyed(make_cluster, kind, sites):
    """New hosts take its place afterwards. https://github.com/patroni/patroni/issues/1915"""
    cluster = make_cluster(kind=kind, **LAYOUTS[sites])
    begin(cluster)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    old, new, _gap = fail_over(cluster, lambda old: old.site.destroy())
    assert rows.missing(new.server, cluster.writes(), cluster.sights()) == []
    cluster.wait_in_sync(least=2)
    old.site.power_on()
    for node in old.site.nodes:
        wait_non_member(cluster, new, node.name)
        result = member(cluster, "replace", node.name)
        assert result.returncode == 0, result
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []


@pytest.mark.parametrize("death", ["host", "server"])
def test_the_neighbour_takes_over(cluster, death):
    """Writes are held for a moment, as it may lack the very last one otherwise. https://github.com/openark/orchestrator/pull/766"""
    def die(old):
        with writes_held(old):
            settle(neighbour_of(old).server, old.server)
            old.power_off() if death == "host" else kill_database(old)

    begin(cluster)
    old, new, _gap = fail_over(cluster, die)
    assert new is neighbour_of(old)
    if death == "host":
        old.power_on()
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []


def test_a_neighbour_that_lacks_rows_is_passed_over(cluster):
    """https://github.com/openark/orchestrator/issues/1312"""
    primary = begin(cluster)
    cluster.switch.block_port(cluster.port, [neighbour_of(primary)])
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    old, new, _gap = fail_over(cluster, lambda old: old.power_off())
    assert new.site is not old.site
    cluster.switch.unblock()
    old.power_on()
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []


def test_switchovers_keep_commits_in_two_sites(cluster):
    """To the neighbour, to the other site, to the neighbour there, and back."""
    first = begin(cluster)
    far = other_site(first).data
    begun = wire.now_ns()
    for target in (neighbour_of(first), *far, first):
        hand_over(cluster, target, first)
        assert cluster.wait_primary() is target
        cluster.wait_acknowledged(wire.now_ns(), count=10)
    applied = rules(first, begun)
    assert len(applied) >= 4 and all(rule.spans_sites for rule in applied), "\n".join(rule.text for rule in applied)
    assert cluster.judge() == []


def test_the_primarys_site_is_cut_off_with_its_clients(cluster):
    """They still reach the primary, and so does its neighbour. https://github.com/openark/orchestrator/issues/482"""
    old = begin(cluster)
    old.site.cut_off(cluster.client)
    cut = wire.now_ns()
    new = cluster.wait_primary(but=old)
    assert new.site is not old.site
    wait_for("the other site takes writes", lambda: len(cluster.sights().tries[new.name]) > 20)
    assert all(node.server.closed() for node in old.site.data)
    assert cluster.writes().first_ack_after(cut) is None
    assert not [tried for node in old.site.data for tried in cluster.sights().tries[node.name] if tried.sent > cut]
    old.site.heal()
    cluster.wait_acknowledged(wire.now_ns(), 8)  # the clients have missed the first announcements, and their ARP entries last for 15 s or more
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []


def test_a_rebuild_takes_a_donor_nearby(cluster):
    primary = begin(cluster)
    donor, target = other_site(primary).data
    wait_for("all are well", lambda: all(n["health"] == "ok" for n in cluster.known_status()["nodes"]), 30)
    if cluster.kind == "postgresql":
        for node in cluster.data:
            node.server.set(log_replication_commands="on")
    caught_up(cluster, donor)
    result = cluster.mhactl("rebuild", "--node", target.name, "--watch", node=primary, timeout_s=REJOIN_S)
    assert result.returncode == 0, result
    assert [node for node in cluster.data if gave(node, target)] == [donor]
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []
