"""Passwords are changed in the servers and in the files, and nothing is restarted."""

from bed import wire
from bed.host import wait_for


def test_a_replica_reconnects_with_the_new_password(make_cluster):
    """MariaDB's receiver tries the one that it was started with for ever."""
    cluster = make_cluster()
    primary = cluster.begin()
    replica = cluster.other(primary)
    for node in cluster.data:
        for account in (primary.name, replica.name, "standby"):
            node.server.set_replication_password(account, "changed")
        node.host.file("etc/replication.password", "changed\n", cluster.run.users.agent, 0o600)

    def senders():
        return {row["ID"] for row in primary.server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump'")}

    (old,) = senders()
    primary.server.query("KILL %d" % old)
    wait_for("it has logged in again", lambda: senders() - {old}, 30)
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.judge() == []
