"""Three database hosts lose their in-sync replicas while a backup or a dump holds its lock on the primary."""

import contextlib

import pytest

from bed import wire
from bed.host import wait_for
from steps import Stalls, gap_ms, in_sync, kill_database, told

ELECTION_MS = 5000  # of the profile `wan`
LOCKS = [  # and what the status says; None: accounts can be changed under it
    pytest.param("mariadb", ["BACKUP STAGE START", "BACKUP STAGE BLOCK_DDL"], None, id="mariadb-backup"),
    pytest.param("mariadb", ["LOCK TABLES mysql.global_priv READ"], "cannot change the account", id="mariadb-dump"),
    pytest.param("mariadb", ["LOCK TABLES mysql.global_priv WRITE"], "cannot read the replication accounts", id="mariadb-import"),
    pytest.param("mysql", ["LOCK INSTANCE FOR BACKUP"], "cannot change the account", id="mysql-backup"),
]


@pytest.mark.full
@pytest.mark.parametrize("kind, statements, said", LOCKS)
def test_writes_do_not_wait_for_the_lock(make_cluster, kind, statements, said):
    cluster = make_cluster(kind=kind, data=("db1", "db2", "db3"), arbiter=None, profile="wan")
    primary = cluster.begin(pace_ms=20)
    cluster.wait_acknowledged(wire.now_ns(), count=10)
    members = [node for node in cluster.others(primary) if in_sync(cluster, node)]
    assert members
    with contextlib.closing(primary.server.connect(timeout_s=60)) as backup:
        for statement in statements:
            backup.cursor().execute(statement)
        for node in members:
            lost, stalls = wire.now_ns(), Stalls()
            kill_database(node)
            cluster.wait_acknowledged(wire.now_ns(), 30, count=50)
            assert gap_ms(cluster, lost) < ELECTION_MS + stalls.end_ms()
            if said:
                wait_for("the status names the lock", lambda: told(cluster, primary, [said]), 30)
        backup.cursor().execute("SELECT 1")
    cluster.wait_in_sync(90)
    assert cluster.primary() is primary and cluster.judge() == []
