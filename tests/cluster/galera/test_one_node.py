"""One node of three fails. The others go on without a bootstrap, and it rejoins incrementally."""

import pytest

from bed import wire
from bed.cluster import sleep_ms
from bed.faults import halted
from bed.galera import GROUP_PORT
from galera_steps import FULL, PowerCut, begun, bootstraps, ends_well, serves, whole
from steps import kill_database

pytestmark = FULL


def test_another_node_is_paused_killed_and_cut_off(make_cluster):
    cluster, writer, node, third = begun(make_cluster)
    node.host.pause()
    sleep_ms(3000)
    node.host.resume()
    whole(cluster)
    assert node.server.starts() == 1

    kill_database(node)
    whole(cluster)

    node.host.cut()
    cluster.wait_component([writer, third])
    serves(cluster)
    node.host.uncut()
    ends_well(cluster)
    assert [name for name, tries in cluster.sights().tries.items() if tries] == [writer.name], "the primary changed"
    assert (writer.server.starts(), third.server.starts()) == (1, 1)


def test_the_writer_is_killed_and_the_next_loses_power(make_cluster):
    cluster, writer, *_ = begun(make_cluster)
    kill_database(writer)
    serves(cluster, but=writer)
    writer = whole(cluster)
    PowerCut.down([writer])
    serves(cluster, but=writer)
    PowerCut.up([writer])
    ends_well(cluster)
    assert bootstraps(cluster) == 1


@pytest.mark.parametrize("ports", ["all", "galera", "agents"])
def test_a_cut_between_the_writer_and_the_two_others(make_cluster, ports):
    """Clients still reach it."""
    cluster, writer, *others = begun(make_cluster)
    if ports == "all":
        cluster.switch.block_all([way for n in others for way in ((writer.host, n.host), (n.host, writer.host))])
    else:
        rules = "tcp sport {0} drop; tcp dport {0} drop;".format(GROUP_PORT if ports == "galera" else 7420)
        chains = "".join("chain %s { type filter hook %s priority 0; %s }\n" % (hook, hook, rules) for hook in ("input", "output"))
        writer.host.run_command("nft", "-f", "-", input="table inet cut {\n%s}\n" % chains, check=True)
    serves(cluster, but=writer)
    cluster.switch.unblock()
    if ports != "all":
        writer.host.run_command("nft", "delete table inet cut", check=True)
    ends_well(cluster)
    assert [node.server.starts() for node in others] == [1, 1]


def test_the_writers_server_hangs(make_cluster):
    cluster, writer, *others = begun(make_cluster)
    with halted(writer.host, "mariadbd"):
        cluster.wait_acknowledged(wire.now_ns(), 90)
        serves(cluster, but=writer)
    ends_well(cluster)
    assert [node.server.starts() for node in others] == [1, 1]
