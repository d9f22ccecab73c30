"""MySQL stores no replication password, so only a receiver that the agent has started has it."""

import pathlib

import pytest

from bed.host import wait_for

pytestmark = pytest.mark.full


@pytest.mark.parametrize("durability", ["", 'durability = "available";'], ids=["safe", "available"])
def test_a_receiver_that_is_started_by_hand_gets_it(make_cluster, durability):
    """The second time, after the password was changed."""
    cluster = make_cluster(kind="mysql", agent_extra=durability)
    primary = cluster.begin()
    replica = cluster.other(primary)

    def restart(threads):
        replica.server.query("STOP REPLICA " + threads, "START REPLICA " + threads)
        wait_for("it replicates again", lambda: replica.server.replicating_from(primary.server), 30)
        cluster.wait_in_sync(60)

    restart("")
    for node in cluster.data:
        for account in (primary.name, replica.name, "standby"):
            node.server.set_replication_password(account, "changed")
        pathlib.Path(node.host.dir, "etc/replication.password").write_text("changed\n")
    restart("IO_THREAD")
    assert replica.server.query("SELECT User_password AS stored_one FROM mysql.slave_master_info") == [{"stored_one": ""}]
    assert cluster.primary() is primary and cluster.judge() == []
