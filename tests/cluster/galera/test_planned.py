"""What an operator does to a Galera cluster while clients write."""

import subprocess

from bed import rows, wire
from bed.galera_cluster import FORMS
from bed.host import wait_for
from galera_steps import FULL, PowerCut, begun, bootstraps, ends_well, leave_behind, order, serves, stay_stopped, wait_for_missing, whole
from steps import kill_database, no_primary_for

pytestmark = FULL


def test_switchovers_restart_nothing(make_cluster):
    cluster, writer, *others = begun(make_cluster)
    targets = [*others, writer] * 2
    for node in targets:
        order(cluster, writer, "switchover", "--to", node.name)
        assert serves(cluster) is node
    ends_well(cluster)
    assert [to for _time, _from, to in rows.changes(writer.server, cluster.writes())] == [node.server.server_id for node in targets]
    assert [node.server.starts() for node in cluster.data] == [1, 1, 1]


def test_a_running_cluster_is_taken_over_while_a_client_writes(make_cluster):
    """The client knows only one server's own address, so the agents may close that; then it moves to the virtual IP."""
    cluster = make_cluster(**FORMS[3])
    cluster.start_plain()
    view = cluster["db2"].server.component()
    cluster.start_writer(address=cluster["db2"].host.address)
    cluster.start()
    cluster.wait_in_sync()
    wait_for("one server is open", lambda: sum(node.server.writable() for node in cluster.data) == 1)
    assert cluster["db2"].server.component() == view
    cluster.stop_writer()
    cluster.start_watch()
    cluster.start_writer(keys_above=10**9)
    wait_for("the watcher writes", lambda: cluster.sights().tries)

    PowerCut.down(cluster.data)  # none of them has ever run under the launcher
    PowerCut.up(cluster.data)
    ends_well(cluster)


def test_an_upgrade_node_by_node(make_cluster):
    """The steps of one, to the same release with another setting."""
    cluster, writer, *others = begun(make_cluster)
    for node in (*others, writer):
        if node is cluster.primary():
            order(cluster, node, "switchover")
        order(cluster, node, "maintenance", node.name, "on")
        for service in ("database", "agent", "vipd"):
            node.host.stop(service)
        node.server.configure("max_connections=321\n")
        node.start()
        node.host.start("database")  # as its package does
        serves(cluster)
        order(cluster, cluster.primary(), "maintenance", node.name, "off")
        whole(cluster)
        subprocess.run(["mariadb-upgrade", "--no-defaults", "--socket=" + node.server.socket, "--force", "--upgrade-system-tables"], check=True)
    ends_well(cluster)
    assert [(node.server.variable("max_connections"), node.server.starts()) for node in cluster.data] == [(321, 2)] * 3
    assert bootstraps(cluster) == 1


def test_a_node_in_maintenance_is_neither_the_writer_nor_started(make_cluster):
    cluster, writer, resting, third = begun(make_cluster)
    assert cluster.mhactl("maintenance", writer.name, "on", node=writer).returncode != 0
    order(cluster, writer, "maintenance", resting.name, "on")
    assert cluster.mhactl("switchover", "--to", resting.name, node=writer).returncode != 0
    kill_database(writer)
    assert serves(cluster, but=writer) is third
    cluster.wait_component(cluster.data)

    resting.host.stop("database")
    stay_stopped(cluster, [resting], 5000)
    assert not resting.host.running("database")
    order(cluster, third, "maintenance", resting.name, "off")
    ends_well(cluster)


def test_a_pause_keeps_the_writer_where_it_is(make_cluster):
    cluster, writer, *others = begun(make_cluster)
    order(cluster, writer, "pause", "--length", "300000")
    writer.host.stop("agent")
    no_primary_for(cluster, others, 4000)
    assert serves(cluster) is writer
    writer.host.start("agent")
    assert whole(cluster) is writer
    kill_database(writer)
    assert whole(cluster) is writer
    assert not any(cluster.sights().tries[node.name] for node in others)

    order(cluster, writer, "resume")
    kill_database(writer)
    serves(cluster, but=writer)
    ends_well(cluster)


def test_several_writers(make_cluster):
    """Every node takes writes and one has the address. After a full stop even a node outside the last view must be heard."""
    cluster, holder, *others = begun(make_cluster, database_extra="    several_writers = true;\n")

    def all_write():
        since = wire.now_ns()
        wait_for("each acknowledges", lambda: all(cluster.sights().last_try(node.name) > since for node in cluster.data), 60, 0.2)

    all_write()
    leave_behind(cluster, holder)
    PowerCut.down(others)
    PowerCut.up(others)
    wait_for_missing(cluster, others, holder)
    PowerCut.up([holder])
    whole(cluster)
    all_write()
    assert [problem for problem in cluster.judge() if "took writes" not in problem] == []
