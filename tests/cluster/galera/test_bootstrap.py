"""Who must be heard before a bootstrap, and what an operator can force."""

import os
import pathlib
import shutil
import subprocess

import pytest

from bed import rows, wire
from bed.galera import SST_PORT, Galera
from bed.host import wait_for
from galera_steps import (FULL, Clean, Killed, PowerCut, all_have_applied, begun, bootstraps, ends_well, ends_with_loss, leave_behind,
                          order, position, serves, shown, stay_stopped, wait_for_missing)
from steps import force, stop_agent

pytestmark = FULL


def grastate(node):
    return pathlib.Path(node.server.datadir, "grastate.dat")


def test_a_node_outside_the_last_view_is_not_waited_for(make_cluster):
    cluster, writer, second, stale = begun(make_cluster)
    leave_behind(cluster, stale)
    PowerCut.down([writer, second])
    PowerCut.up([writer, second])
    cluster.wait_component([writer, second])
    serves(cluster)
    PowerCut.up([stale])
    ends_well(cluster)


def test_grastate_does_not_decide_the_bootstrap(make_cluster):
    """The oldest node is marked safe to bootstrap, and the others' files are deleted, which is how a joiner asks for an SST."""
    cluster, writer, second, stale = begun(make_cluster)
    leave_behind(cluster, stale)
    PowerCut.down([writer, second])
    text = grastate(stale).read_text()
    assert "safe_to_bootstrap: 0" in text
    grastate(stale).write_text(text.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
    grastate(writer).unlink()
    grastate(second).unlink()
    PowerCut.up([stale, second, writer])
    chosen = serves(cluster)
    assert chosen is not stale
    ends_well(cluster, copied={writer, second} - {chosen})


def test_after_a_forced_bootstrap_those_who_were_ahead_wait_for_a_rebuild(make_cluster):
    cluster, writer, second, stale = begun(make_cluster)
    since = all_have_applied(cluster)
    leave_behind(cluster, stale)
    PowerCut.down([writer, second])
    PowerCut.up([stale, second])
    wait_for_missing(cluster, [stale, second], writer)
    ahead = cluster.reported(second)["seqno"]
    assert cluster.mhactl("failover", "--to", stale.name, node=stale).returncode != 0
    starts, until = [node.server.starts() for node in (writer, second)], wire.now_ns()

    done = force(cluster, stale, stale)
    assert done.returncode == 0, done.stdout + done.stderr
    assert serves(cluster) is stale
    assert rows.missing(stale.server, cluster.writes())
    wait_for("Galera would take the others for nodes that are behind", lambda: position(stale) > ahead + 100, 60)
    PowerCut.up([writer])
    cluster.wait_recovered([writer, second])
    stay_stopped(cluster, [writer, second], 5000)
    assert [node.server.starts() for node in (writer, second)] == starts

    for node in (writer, second):
        assert "mhactl rebuild --node " + node.name in shown(cluster, stale)
        order(cluster, stale, "rebuild", "--node", node.name, "--watch")
        assert node.server.copies() == 1
    ends_with_loss(cluster, since, until)


def test_the_last_writers_disk_is_lost(make_cluster):
    """It may have acknowledged rows that the others had received and not yet applied."""
    cluster, writer, *others = begun(make_cluster)
    since = all_have_applied(cluster)
    PowerCut.down(cluster.data)
    writer.server.renew()
    PowerCut.up(cluster.data)
    wait_for_missing(cluster, cluster.data, writer)
    assert "mhactl failover --to" in shown(cluster, others[0])

    until, best = wire.now_ns(), max(others, key=lambda node: cluster.reported(node)["seqno"])
    done = force(cluster, best, best)
    assert done.returncode == 0, done.stdout + done.stderr
    ends_with_loss(cluster, since, until)
    assert [node.server.copies() for node in (writer, *others)] == [1, 0, 0]


def test_the_last_writers_disk_is_mounted_late(make_cluster):
    """It looks empty at first, and no copy gets through. Its rows have the numbers of those that came since."""
    cluster, writer, second, stale = begun(make_cluster)
    since = all_have_applied(cluster)
    leave_behind(cluster, stale)
    writer.server.query("CREATE TABLE shop.own (k INT PRIMARY KEY)")
    PowerCut.down([writer, second])
    volume = writer.server.datadir + ".volume"
    subprocess.run(["cp", "-a", writer.server.datadir, volume], check=True)
    writer.server.renew()
    cluster.switch.block_port(SST_PORT, cluster.data)
    PowerCut.up(cluster.data)
    wait_for_missing(cluster, cluster.data, writer)
    ahead, starts, until = cluster.reported(second)["seqno"], writer.server.starts(), wire.now_ns()
    assert force(cluster, stale, stale).returncode == 0
    wait_for("it has asked for a copy", lambda: writer.server.starts() > starts and position(stale) > ahead + 100, 90)

    PowerCut.down([writer])
    shutil.rmtree(writer.server.datadir)
    os.rename(volume, writer.server.datadir)
    cluster.switch.unblock()
    PowerCut.up([writer])
    cluster.wait_recovered([writer])
    stay_stopped(cluster, [writer], 5000)
    assert serves(cluster) is stale  # it lost its component with the joiner, and its shutdown waited for the copy
    assert pathlib.Path(writer.server.datadir, "shop/own.ibd").exists()
    for node in (writer, second):
        assert "mhactl rebuild --node " + node.name in shown(cluster, stale)
        order(cluster, stale, "rebuild", "--node", node.name, "--watch")
    ends_with_loss(cluster, since, until)


def test_a_member_is_bootstrapped_past_the_launcher(make_cluster):
    """While the last writer is down, which may have more. Nobody has accepted a loss."""
    cluster, writer, second, third = begun(make_cluster)
    all_have_applied(cluster)
    PowerCut.down(cluster.data)
    PowerCut.up([second])
    second.host.stop("agent")
    second.host.stop("database")
    grastate(second).write_text(grastate(second).read_text().replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
    second.server.start_plain("--wsrep-new-cluster", "--wsrep-start-position=" + second.server.recovered())
    wait_for("it runs", second.server.component, 60)
    second.host.start("agent")
    PowerCut.up([third])

    def stopped():
        assert not cluster.primary()
        return not second.server.component()
    wait_for("it is stopped", stopped, 30, 0.1)
    PowerCut.up([writer])
    assert serves(cluster) is not second
    ends_well(cluster, copied=[second])


def test_another_nodes_disk_is_lost(make_cluster):
    cluster, _writer, empty, _third = begun(make_cluster)
    PowerCut.down(cluster.data)
    empty.server.renew()
    PowerCut.up(cluster.data)
    ends_well(cluster, copied=[empty])


@pytest.mark.separate_users
def test_two_hosts_lose_power_with_lazy_commits(make_cluster):
    """Only the third has the last acknowledged rows."""
    cluster, writer, second, survivor = begun(make_cluster, disk_mb=Galera.DISK_MB, server_extra="innodb_flush_log_at_trx_commit=2\n"
                                              "innodb_flush_log_at_timeout=60\nsync_binlog=0\n")
    cluster.wait_acknowledged(wire.now_ns(), count=200)
    before = survivor.server.bootstraps()
    PowerCut.down([writer, second])
    PowerCut.up([writer, second])
    cluster.wait_in_sync()
    serves(cluster)
    assert cluster.judge() == []
    assert survivor.server.bootstraps() == before + 1


def test_agents_restart_between_a_view_and_the_bootstrap(make_cluster):
    cluster, writer, second, stale = begun(make_cluster)
    leave_behind(cluster, stale)
    Killed.down([second, writer])
    Killed.up([second])
    Clean.up([stale])

    def restart_agents():
        cluster.kill_members(cluster.data)
        for node in cluster.data:
            node.host.start("agent")

    cluster.wait_recovered([stale, second])
    restart_agents()
    wait_for_missing(cluster, [stale, second], writer)
    Killed.up([writer])
    wait_for("the bootstrap has begun", lambda: bootstraps(cluster) == 2, 90)
    restart_agents()
    ends_well(cluster)


def test_a_view_changes_while_the_agents_have_no_quorum(make_cluster):
    """A node that the log has as gone is started by hand, and outlives the others. One agent sees it join."""
    cluster, writer, witness, late = begun(make_cluster)
    leave_behind(cluster, late)
    stop_agent(writer)
    late.host.power_on()
    late.server.start_plain()
    cluster.wait_component(cluster.data)
    wait_for("one agent has seen the view", lambda: cluster.reported(witness).get("cluster_size") == 3)
    Clean.down([writer, witness])
    cluster.wait_component([late])
    late.server.query("INSERT INTO shop.writes VALUES (-1, 0, 'by root')")
    PowerCut.down([late])

    Clean.up([writer, witness])
    wait_for_missing(cluster, [writer, witness], late)
    PowerCut.up([late])
    ends_well(cluster)
    assert -1 in rows.written(writer.server)
