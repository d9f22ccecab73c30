"""What the status and the check say of sites, held against what then happens."""

import json
import re

import pytest

from bed import wire
from bed.host import wait_for
from bed.sites import LAYOUTS, layout, round_trip_ms
from steps import rewrite
from test_operator import check

pytestmark = pytest.mark.full
OF_SITES = ("site-layout", "site-missing", "site-differs", "timeout-short")


def wait_status(cluster, node, what, condition, timeout_s=60):
    return wait_for(what, lambda: next(filter(condition, filter(None, [cluster.status(node)])), None), timeout_s)


def line_of(status, name):
    return next((line for line in status["if_one_fails"] if line.startswith("If %s fails: " % name)), "")


def site_findings(cluster, node):
    return {finding["name"]: finding for finding in check(cluster, node) if finding["name"] in OF_SITES}


def restart(node):
    node.host.stop(node.daemons[-1])
    node.host.start(node.daemons[-1])


def file_of(node):
    return "etc/%s.conf" % node.daemons[-1]


def test_the_forecast_comes_true_on_mariadb(make_cluster):
    cluster = make_cluster(**LAYOUTS["2+2"])
    cluster.begin()
    primary = cluster.primary()
    home, other = primary.site, next(node.site for node in cluster.data if node.site is not primary.site)
    names = "|".join(node.name for node in other.data)
    takeover = r"If %s fails: (%s) or (%s) takes over, nothing is lost; writes stop for about " % (home.name, names, names)

    def all_is_well(status):
        return status["redundant"] and status.get("commits_in_two_sites") and re.match(takeover, line_of(status, home.name)) and \
            not any(node["waiting_for"] for node in status["nodes"] if node["role"] == "replica")
    for node in cluster.data:
        status = wait_status(cluster, node, "%s foresees a takeover" % node.name, all_is_well)
    assert {node["name"]: node["site"] for node in status["nodes"]} == {node.name: node.site.name for node in cluster.nodes.values()}
    assert all(site["survivable"] for site in status["sites"]) and not site_findings(cluster, primary)
    print(cluster.mhactl("status", node=primary).stdout)

    # The other site's hosts still vote, but have no commits.
    for node in other.data:
        assert cluster.mhactl("maintenance", node.name, "on", node=primary).returncode == 0
    status = wait_status(cluster, primary, "commits are in one site", lambda status: "serves in %s alone" % home.name in status["summary"])
    assert status["commits_in_two_sites"] is False and "may be in no other site" in line_of(status, home.name)
    assert cluster.mhactl("status", "--redundant", node=primary).returncode == 1
    for node in other.data:
        assert cluster.mhactl("maintenance", node.name, "off", node=primary).returncode == 0
    wait_status(cluster, primary, "commits are in two sites again", all_is_well)

    home.power_off()
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.primary().site is other
    assert not cluster.harm(rejoined=False)


def test_the_findings_and_their_remedies_on_mariadb(make_cluster):
    cluster = make_cluster(delay_ms=55, **layout(east="db1 arb", west="db2"))
    cluster.begin(writer=False)
    asked, arbiter = cluster["db1"], cluster["arb"]

    def wait_found(*names):
        return wait_for("the check finds %s" % (names,),
                        lambda: [found for found in [site_findings(cluster, asked)] if set(found) == set(names)], 60)[0]
    found = wait_found("site-layout", "timeout-short")
    assert "east has 2 of the 3 votes" in found["site-layout"]["problem"]
    told_ms = int(re.search(r"of (\d+) ms each", found["timeout-short"]["problem"])[1])
    assert told_ms == pytest.approx(round_trip_ms(asked.host, cluster["db2"].host), abs=8)
    wait_status(cluster, asked, "no warning costs the redundancy", lambda status: status["redundant"] and "no quorum" in line_of(status, "east"))

    for node in cluster.nodes.values():
        rewrite(node, 'profile = "lan";', re.search(r"election_ms = \d+;", found["timeout-short"]["remedy"])[0], file_of(node))
        restart(node)
    wait_status(cluster, asked, "it answers again", lambda status: True)
    wait_found("site-layout")
    for node, before, line, names in (
            (cluster["db2"], 'site = "west";', 'site = "east"; distant = true;', ("site-differs", "site-layout")),
            (cluster["db2"], 'site = "east"; distant = true;', 'site = "west";', ("site-layout",)),
            (arbiter, 'site = "east";', 'site = "";', ("site-missing",)),
            (arbiter, 'site = "";', 'site = "north";', ())):
        rewrite(node, before, line, file_of(node))
        restart(node)
        wait_found(*names)


@pytest.mark.parametrize("kind", ["mariadb", "postgresql"])
def test_what_a_distant_site_lacks(make_cluster, kind):
    cluster = make_cluster(kind=kind, **LAYOUTS["2+distant"])
    cluster.begin()
    primary, far = cluster.primary(), cluster.sites["west"]

    def lag_of(status):
        return next((site["lag"] for site in status.get("sites", ()) if site["name"] == far.name), None) or {}

    def is_close(status):
        return lag_of(status).get("ms") is not None and lag_of(status)["ms"] < 2000
    wait_status(cluster, primary, "the distant site keeps up, and waits for nothing",
                lambda status: is_close(status) and status["redundant"] and
                all(n["health"] == "ok" and not n["voter"] and not n["waiting_for"] for n in status["nodes"] if n["far"]))
    assert not site_findings(cluster, primary)
    members = json.loads(cluster.mhactl("-o", "json", "member", "list", node=primary).stdout)["members"]
    assert {member["name"] for member in members if member["far"]} == {node.name for node in far.data}
    print(cluster.mhactl("status", node=primary).stdout)

    far.cut_off()
    cut_ns = wire.now_ns()
    status = wait_status(cluster, primary, "the lag grows", lambda status: lag_of(status)["ms"] > 5000)
    assert abs(lag_of(status)["ms"] - (wire.now_ns() - cut_ns) / 1e6) < 2500
    assert status["redundant"] and lag_of(status)["bytes" if kind == "postgresql" else "transactions"]
    there = lag_of(cluster.status(far.data[0]))
    assert there["ms"] is not None and abs(there["unseen_ms"] - (wire.now_ns() - cut_ns) / 1e6) < 2500
    print(cluster.mhactl("status", node=far.data[0]).stdout)
    far.heal()
    wait_status(cluster, primary, "it catches up", is_close)


@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_a_distant_site_on_another_continent(make_cluster, kind):
    """A login alone takes more than a second."""
    cluster = make_cluster(kind=kind, delay_ms=150, **layout(east="db1 db2 arb", west="db3", distant="west"))
    cluster.begin(writer=False)
    cluster.wait_sites_known()
    primary, far = cluster.primary(), cluster["db3"]
    assert not [finding for finding in check(cluster, far) if "timed out" in finding["problem"] or "cannot" in finding["problem"]]
    primary.server.query("CREATE TABLE shop.far (k int PRIMARY KEY)")
    wait_for("it replicates", lambda: far.server.query("SELECT 1 FROM information_schema.tables WHERE table_name = 'far'"), 60, 0.2)
    wait_status(cluster, primary, "all are well", lambda status: status["redundant"] and all(n["health"] == "ok" for n in status["nodes"]))
    result = cluster.mhactl("switchover", "--to-site", "west", node=primary, timeout_s=60)
    assert result.returncode == 0, result
    assert cluster.wait_primary(but=primary) is far
