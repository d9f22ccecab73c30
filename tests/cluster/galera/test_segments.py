"""Sites: segments, a donor nearby, and a writer that stays in its site."""

import re

from bed.sites import layout
from galera_steps import FULL, PowerCut, begun, ends_well, order, serves, whole

pytestmark = FULL

WEST = "west300"  # its digest gives it the number of "east"


def provider_option(node, name):
    (row,) = node.server.query("SELECT @@wsrep_provider_options AS options")
    return re.search(r"\b%s = ([^;]*)" % re.escape(name), row["options"])[1]


def segments(cluster):
    return [int(provider_option(node, "gmcast.segment")) for node in cluster.data]


def test_two_hosts_in_each_of_two_sites(make_cluster):
    cluster = make_cluster(kind="galera", **layout(**{"east": "db1 db2", WEST: "db3 db4", "north": "arb"}))
    db1, db2, db3, db4 = cluster.data
    assert cluster.begin() is db1
    east, west = segments(cluster)[1:3]
    assert segments(cluster) == [east, east, west, west] and len({0, east, west}) == 3
    assert {provider_option(node, "gcache.size") for node in cluster.data} == {db1.server.GCACHE}

    # A copy stays within the site.
    order(cluster, db1, "rebuild", "--node", db4.name, "--watch")
    whole(cluster)
    assert [node.server.donations() for node in cluster.data] == [0, 0, 1, 0]

    PowerCut.down([db1])
    cluster.wait_component([db2, db3, db4, cluster.arbiter])
    assert serves(cluster, but=db1) is db2
    PowerCut.up([db1])
    whole(cluster)

    db1.site.cut_off()
    cluster.wait_component([db3, db4, cluster.arbiter])
    assert serves(cluster, but=db2).site.name == WEST
    db1.site.heal()
    ends_well(cluster, copied=[db4])
    assert segments(cluster) == [east, east, west, west]


def test_a_segment_of_the_users_stays(make_cluster):
    cluster = make_cluster(kind="galera", **layout(east="db1", west="db2", north="db3"), delay_ms=0)
    server = cluster.nodes["db2"].server
    server.configure(server.provider_options()[:-2] + '; gmcast.segment = 0"\n')
    cluster.begin()
    east, west, north = segments(cluster)
    assert west == 0 and len({east, west, north}) == 3


def test_without_sites_there_are_no_segments(make_cluster):
    cluster, *_ = begun(make_cluster, 2)
    assert segments(cluster) == [0, 0]
