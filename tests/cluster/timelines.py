"""PostgreSQL standbys that have the history of a timeline, which a receiver fetches first, and lack WAL before its fork."""

import contextlib
import os
import pathlib

from bed import wire
from bed.host import wait_for
from bed.server import ERRORS
from steps import force, in_sync, kill_database


def give_histories(standby, histories):
    """histories: file name -> bytes"""
    wal = pathlib.Path(standby.server.datadir, "pg_wal")
    for name, text in sorted(histories.items()):
        (wal / "new").write_bytes(text)
        os.chown(wal / "new", wal.stat().st_uid, wal.stat().st_gid)
        (wal / "new").rename(wal / name)


def short_of_a_fork(cluster, primary):
    """The primary of a pair begins another timeline alone, and is switched off. Returns its standby."""
    standby = cluster.other(primary)
    cluster.switch.block_port(cluster.port, [standby])
    wait_for("it has left the sync set", lambda: not in_sync(cluster, standby), 30)
    primary.server.query("CREATE TABLE shop.unsent AS SELECT generate_series(1, 1000)", "CHECKPOINT", timeout_s=30)
    kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    assert cluster.wait_primary() is primary
    histories = {path.name: path.read_bytes() for path in pathlib.Path(primary.server.datadir, "pg_wal").glob("*.history")}
    primary.power_off()
    cluster.switch.unblock()
    give_histories(standby, histories)
    wait_for("it has read them", lambda: "new target timeline is %d" % int(max(histories)[:8], 16) in standby.host.log("database"))
    return standby


def promote_by_hand(standby):
    with contextlib.suppress(*ERRORS):  # its agent stops it
        standby.server.query("SELECT pg_promote()")


def force_failover(cluster, node):
    """It is refused until the node has a quorum and its server is up."""
    wait_for("it is promoted", lambda: force(cluster, node, node).returncode == 0 or cluster.primary() is node, 60, 1)
