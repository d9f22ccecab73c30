"""All nodes stop under load, and come back in the worst order: who stopped first returns first.

Nobody needs an SST, except after a power cut: Galera does not sync its cache.
"""

import signal

import pytest

from bed import wire
from bed.cluster import ONE_DISK
from bed.galera import Galera
from bed.galera_cluster import FORMS
from bed.host import wait_for
from galera_steps import FULL, Clean, Killed, PowerCut, begun, bootstraps, ends_well, leave_behind, serves, shown, wait_for_missing, whole

pytestmark = FULL

# Who stops while there is still a majority: w is the writer of that moment, r another node. The rest then stops at once.
ORDERS = {3: ("", "ww", "wr", "rw", "rr"), 2: ("", "w", "r"), 5: ("", "wrw")}
WAYS = {"killed": Killed, "clean": Clean, "power_cut": PowerCut}
CASES = [pytest.param(nodes, way, marks=[pytest.mark.separate_users] * (way == "power_cut"))
         for nodes in ORDERS for way in WAYS if (nodes, way) != (5, "killed")]


def stop_all(cluster, way, roles):
    """Returns the nodes in the order in which they stopped."""
    left, stopped = list(cluster.data), []
    for role in roles:
        writer = cluster.wait_primary(60)
        node = writer if role == "w" else next(n for n in left if n is not writer)
        way.down([node])
        left.remove(node)
        stopped.append(node)
        if 2 * len(stopped) < len(cluster.nodes):
            serves(cluster, but=node)
    way.down(left)
    return stopped + left


@pytest.mark.parametrize("nodes, way", CASES)
def test_in_every_order(make_cluster, nodes, way):
    disks = {"disk_mb": Galera.DISK_MB, "disk_folders": ONE_DISK} if way == "power_cut" else {}
    cluster, *_ = begun(make_cluster, nodes, **disks)
    for roles in ORDERS[nodes]:
        print("order: %r" % roles)
        before = bootstraps(cluster)
        *early, last = stop_all(cluster, WAYS[way], roles)
        WAYS[way].up(early)
        wait_for_missing(cluster, early, last)
        WAYS[way].up([last])
        whole(cluster)
        assert bootstraps(cluster) == before + 1
    ends_well(cluster, copied=[node for node in cluster.data if disks and node.server.copies()])


def test_all_servers_are_killed_and_restarted_at_once(make_cluster):
    cluster, *_ = begun(make_cluster)
    for node in cluster.data:
        node.host.kill("database")
    ends_well(cluster)
    assert bootstraps(cluster) == 2


def garbd_log_from_now(cluster):
    earlier = len(cluster.arbiter.host.log("garbd"))
    return lambda: cluster.arbiter.host.log("garbd")[earlier:]


@pytest.mark.parametrize("apart", [False, True], ids=["together", "one_by_one"])
def test_both_servers_are_back_before_garbd_has_given_them_up(make_cluster, apart):
    """That takes it five seconds. If it reached the new component meanwhile, writes would stop again, or need another bootstrap."""
    cluster, writer, other = begun(make_cluster, 2)
    garbd_says = garbd_log_from_now(cluster)
    if apart:
        Killed.down([other])
        wait_for("garbd misses it", lambda: "reconnecting to" in garbd_says())
        Killed.up([other])
    for node in [writer] if apart else cluster.data:
        node.host.signal("database", signal.SIGKILL)
    killed = wire.now_ns()
    wait_for("a bootstrap", lambda: bootstraps(cluster) > 1, 60)
    ends_well(cluster)
    writes = cluster.writes()
    assert bootstraps(cluster) == 2
    assert [(end - begin) // 1_000_000 for begin, end in writes.gaps(4000) if begin >= writes.first_ack_after(killed).acked] == []
    until_its_end, ended, _ = garbd_says().partition("garbd is alone, and ends")
    assert ended and "New COMPONENT" not in until_its_end  # a slow machine may take longer than those seconds


def test_garbd_stays_through_a_reset_if_the_last_server_needs_its_vote(make_cluster):
    cluster, writer, other = begun(make_cluster, 2)
    leave_behind(cluster, other)
    garbd_says = garbd_log_from_now(cluster)
    cluster.arbiter.host.run_command("ss", "--kill", "dst", writer.host.address, "( sport = :4567 or dport = :4567 )", check=True)
    wait_for("garbd connects again", lambda: "connection established" in garbd_says())
    assert serves(cluster) is writer
    assert bootstraps(cluster) == 1
    Clean.up([other])
    ends_well(cluster)


@pytest.mark.parametrize("garbd", ["ours", "plain"])
def test_garbd_is_left_alone_as_the_primary_component(make_cluster, garbd):
    """Ours ends then. A plain one never looks for the servers again, so the cluster is not redundant until an operator restarts it."""
    cluster = make_cluster(**FORMS[2])
    cluster.configure_garbd(plain=garbd == "plain")
    writer = cluster.begin()
    other = cluster.other(writer)
    Clean.down([other, writer])
    wait_for("garbd is alone", lambda: "primary = yes, bootstrap = no, my_idx = 0, memb_num = 1" in cluster.arbiter.host.log("garbd"))
    Clean.up([other, writer])
    if garbd == "plain":
        cluster.wait_component(cluster.data)
        assert "Galera loses its majority" in shown(cluster, serves(cluster))
        cluster.arbiter.host.kill("garbd")
        cluster.arbiter.host.start("garbd")
    writer = whole(cluster)

    PowerCut.down([writer])  # garbd's vote counts again
    serves(cluster, but=writer)
    PowerCut.up([writer])
    ends_well(cluster)
    assert bootstraps(cluster) == 2


def test_two_nodes_come_back_without_the_arbiter(make_cluster):
    cluster, *_ = begun(make_cluster, 2)
    PowerCut.down(list(cluster.nodes.values()))
    PowerCut.up(cluster.data)
    whole(cluster)
    PowerCut.up([cluster.arbiter])
    ends_well(cluster)
