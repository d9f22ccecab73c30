"""What `make check` runs of Galera."""

import pytest

from galera_steps import PowerCut, begun, bootstraps, ends_well, leave_behind, order, serves, wait_for_missing, whole
from steps import kill_database

pytestmark = pytest.mark.timeout(300)


def test_the_writer_dies_rejoins_incrementally_and_takes_over_again(make_cluster):
    cluster, old, new = begun(make_cluster, 2)
    kill_database(old)
    assert serves(cluster, but=old) is new
    whole(cluster)
    order(cluster, new, "switchover", "--to", old.name)
    assert cluster.wait_primary() is old
    ends_well(cluster)
    assert bootstraps(cluster) == 1


def test_after_a_full_stop_nothing_starts_until_the_missing_node_is_back(make_cluster):
    cluster, writer, second, stale = begun(make_cluster)
    leave_behind(cluster, stale)
    PowerCut.down([second, writer])
    PowerCut.up([stale, second])
    wait_for_missing(cluster, [stale, second], writer)
    PowerCut.up([writer])
    ends_well(cluster)
    assert bootstraps(cluster) == 2
