"""Somebody who may write under read_only does so on a replica, while it replicates: it has diverged from the primary."""

import pytest

from bed import wire
from bed.host import wait_for
from steps import in_sync, kill_database, set_aside, told


@pytest.mark.full
def test_data_written_on_a_replica(make_cluster):
    """The status says that it applies nothing. Once it is no member of the sync set, what it has alone is saved, and it is made from a
    copy. (MySQL's super_read_only lets nobody write.)"""
    cluster = make_cluster(kind="mariadb", rejoin="auto")
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.server.query("CREATE DATABASE stray")
    wait_for("the status names it", lambda: told(cluster, replica, ["applier stopped"]), 20)
    kill_database(replica)
    wait_for("what it had alone is found", lambda: set_aside(replica, "stray"), 60)
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns())
    assert in_sync(cluster, replica) and not replica.server.query("SHOW DATABASES LIKE 'stray'")
    assert cluster.judge() == []
