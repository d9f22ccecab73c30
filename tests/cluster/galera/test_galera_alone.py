"""Galera without agents: the bed sees what the other tests rely on it to see."""

import pytest

from bed.galera_cluster import FORMS
from bed.server import settle

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def test_the_bed_sees_silent_divergence_and_tells_ist_from_sst(make_cluster):
    cluster = make_cluster(**FORMS[2])
    one, two = servers = [node.server for node in cluster.data]
    cluster.start_plain()
    assert [(s.bootstraps(), s.donations(), s.copies()) for s in servers] == [(1, 0, 0), (0, 0, 0)]

    one.query("INSERT INTO shop.writes VALUES (1, 11, 'shared')")
    settle(two, one)
    assert one.quarrels(servers) == []
    two.query("SET wsrep_on = OFF", "UPDATE shop.writes SET note = 'its own'")
    assert two.same_as(one)
    assert one.quarrels(servers) == ["shop.writes differs between db1 and db2"]

    two.host.kill("database")
    assert two.recovered().startswith(one.wsrep()["cluster_state_uuid"])
    assert two.starts() == 1
    cluster.wait_component([cluster["db1"], cluster.arbiter])
    two.renew()
    two.start_plain()
    cluster.wait_component(cluster.nodes.values())
    assert [(s.donations(), s.copies()) for s in servers] == [(1, 0), (0, 1)]
    assert one.quarrels(servers) == []
