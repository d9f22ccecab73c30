"""An old primary learns of a failover late, and entry by entry: it does not act on the half of it that it knows first."""

import contextlib
import threading

import pytest

from bed.faults import halted
from bed.host import wait_for
from bed.server import ERRORS
from steps import in_sync, rejoin


def write_in_vain(server, statement):
    with contextlib.suppress(*ERRORS):
        server.query(statement, timeout_s=60)


@pytest.mark.full
def test_its_tail_is_cut_off_though_the_new_primary_was_no_member(make_cluster):
    """The replica that stood by has received most, and is promoted. By the sync set that the old primary still knows, it could not be."""
    cluster = make_cluster(kind="mariadb", profile="wan", data=("db1", "db2", "db3"), arbiter=None)
    old = cluster.begin(writer=False)
    outsider, member = sorted(cluster.others(old), key=lambda node: in_sync(cluster, node))
    statements = ["INSERT INTO shop.writes VALUES (-%d, 0, 'unacknowledged %d')" % (n, n) for n in (1, 2)]
    writers = [threading.Thread(target=write_in_vain, args=(old.server, statement)) for statement in statements]
    with contextlib.ExitStack() as standstill:
        with old.server.hold_table("shop.tries"):
            wait_for("the watcher's last commit is answered", lambda: old.server.waiting_commits() == 0, 5)
            standstill.enter_context(halted(old.host, "mha4rdb-agent"))
            member.server.query("STOP SLAVE IO_THREAD")
            writers[0].start()
            wait_for("the outsider has the first row", lambda: outsider.server.query("SELECT 1 FROM shop.writes WHERE k = -1"))
            outsider.server.query("STOP SLAVE IO_THREAD")
            writers[1].start()
            wait_for("both are in the old primary's log", lambda: old.server.has_logged(statements[1:]))
            old.host.kill("database")
        assert cluster.wait_primary(60, but=old) is outsider
    for writer in writers:
        writer.join()
    rejoin(cluster, old)
    assert old.server.query("SELECT k FROM shop.writes") == [{"k": -1}]
