"""Whole copies (SST): when, from whom, and what happens when they fail."""

import os

import pytest

from bed.galera import FreshGalera
from bed.host import wait_for
from galera_steps import (FULL, Clean, PowerCut, begun, bootstraps, ends_well, leave_behind, order, overflow_caches, serves, shown,
                          wait_recorded, whole)
from steps import kill_database

pytestmark = FULL


def replace_disk(node):
    Clean.down([node])
    node.server.renew()
    Clean.up([node])


def test_empty_servers_form_a_cluster_by_themselves(make_cluster):
    """They have no TLS, and so the line that docs/galera.md asks for."""
    cluster, *_ = begun(make_cluster, server_class=FreshGalera, server_extra="skip_ssl\n[mariadb-backup]\ndisable-ssl-verify-server-cert\n[mysqld]\n")
    assert bootstraps(cluster) == 1
    ends_well(cluster, copied=[node for node in cluster.data if not node.server.bootstraps()])


def test_a_node_that_missed_more_than_the_cache_holds(make_cluster):
    cluster, writer, donor, joiner = begun(make_cluster)
    leave_behind(cluster, joiner)
    overflow_caches(writer)
    Clean.up([joiner])
    ends_well(cluster, copied=[joiner])
    assert (writer.server.donations(), donor.server.donations()) == (0, 1)


def test_of_two_nodes_the_writer_donates_and_stays_open(make_cluster):
    cluster, writer, joiner = begun(make_cluster, 2)
    with writer.server.donating("hold"):
        order(cluster, writer, "rebuild", "--node", joiner.name)
        wait_for("the writer donates", writer.server.donations, 90)
        assert serves(cluster) is writer
    ends_well(cluster, copied=[joiner])
    assert writer.server.starts() == 1


@pytest.mark.separate_users
def test_the_writer_loses_power_right_after_its_copy(make_cluster):
    """mariadb-backup leaves files unsynced."""
    cluster, old, joiner = begun(make_cluster, 2, disk_mb=FreshGalera.DISK_MB)
    order(cluster, old, "rebuild", "--node", joiner.name, "--watch")
    cluster.wait_in_sync()
    order(cluster, old, "switchover", "--to", joiner.name)
    PowerCut.down([joiner])
    assert not [name for name in ("aria_log_control", "shop/writes.frm") if not os.path.getsize(os.path.join(joiner.server.datadir, name))]
    PowerCut.up([joiner])
    ends_well(cluster, copied=[joiner])
    assert joiner.server.copies() == 1


def test_a_transfer_fails_three_times(make_cluster):
    cluster, writer, donor, joiner = begun(make_cluster)
    with donor.server.donating("fail"), writer.server.donating("fail"):
        replace_disk(joiner)
        wait_for("three have begun", lambda: donor.server.donations() + writer.server.donations() >= 3, 300, 0.2)
        wait_for("the status has the donor's error", lambda: "Access denied" in shown(cluster, writer), 60, 0.2)
        assert serves(cluster) is writer
    ends_well(cluster, copied=[joiner])
    assert (writer.server.starts(), donor.server.starts()) == (1, 1)


def test_the_donor_dies(make_cluster):
    cluster, writer, donor, joiner = begun(make_cluster)
    with donor.server.donating("hold"):
        replace_disk(joiner)
        wait_for("it donates", donor.server.donations, 90)
        assert writer.server.donations() == 0
        kill_database(donor)
    ends_well(cluster, copied=[joiner])


def test_ddl_and_another_view_come_before_a_joiner_asks(make_cluster):
    """It then gets transactions both by IST and from the group. In Galera 26.4.23 such an overlap sometimes ends a joiner's applier."""
    cluster, writer, joiner, third = begun(make_cluster)
    leave_behind(cluster, joiner)
    with joiner.server.asking_late():
        Clean.up([joiner])
        wait_recorded(cluster, cluster.data)
        writer.server.query("CREATE DATABASE more", *["CREATE TABLE more.t%d (k INT PRIMARY KEY)" % i for i in range(3)], timeout_s=30)
        leave_behind(cluster, third)
    cluster.wait_component([writer, joiner])
    Clean.up([third])
    whole(cluster)
    assert cluster.judge() == []
