"""The check at the end of chaos and of the busy bench finds a corrupt index, and the killed data directory is there to be examined."""

import os

import pytest

from bed.host import wait_for
from bed.server import SERVICE, settle

pytestmark = pytest.mark.full

PAGE = 16384
INDEX_PAGE = {"mariadb": 4, "mysql": 5}  # the root of a table's second index


def index_bytes(cluster, server):
    """The file, offset and length."""
    if cluster.kind == "postgresql":
        return os.path.join(server.datadir, server.value("SELECT pg_relation_filepath('shop.k')")), 0, PAGE
    return os.path.join(server.datadir, "shop", "t.ibd"), INDEX_PAGE[cluster.kind] * PAGE, PAGE


def while_stopped(cluster, primary, node, act):
    if cluster.kind == "postgresql":
        primary.server.query("CHECKPOINT", timeout_s=60)  # or the standby's next start would replay the index
    settle(node.server, primary.server, 60)
    node.server.forbid_start()
    node.host.stop(SERVICE)
    result = act()
    node.server.allow_start()
    cluster.wait_in_sync(120)
    return result


@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_an_index_that_has_lost_a_write_is_found(make_cluster, kind):
    """Its page is an earlier one, with a valid checksum: the server starts, replicates and says nothing."""
    cluster = make_cluster(kind=kind, profile="wan")
    primary = cluster.begin(writer=False)
    cluster.end_writing()
    replica = cluster.other(primary)
    replica.server.keep_killed(1)
    primary.server.query("CREATE TABLE shop.t (id INT PRIMARY KEY, k INT NOT NULL)", "CREATE INDEX k ON shop.t (k)",
                         "INSERT INTO shop.t VALUES (1, 1), (2, 2)", timeout_s=60)
    settle(replica.server, primary.server, 60)
    path, offset, length = index_bytes(cluster, replica.server)
    with open(path, "r+b", buffering=0) as f:
        earlier = while_stopped(cluster, primary, replica, lambda: os.pread(f.fileno(), length, offset))
        primary.server.query("INSERT INTO shop.t VALUES (3, 3)", timeout_s=60)
        assert cluster.damage() == [] and not cluster.run.keep
        while_stopped(cluster, primary, replica, lambda: os.pwrite(f.fileno(), earlier, offset))
    assert replica.server.killed_copies() == []

    copies = []
    for _ in range(2):
        replica.host.kill(SERVICE)
        copies = wait_for("only the newest copy is kept",
                          lambda: (now := replica.server.killed_copies()) != copies and len(now) == 1 and now, 60)
        cluster.wait_in_sync(120)
    with open(os.path.join(copies[0], os.path.relpath(path, replica.server.datadir)), "rb") as f:
        assert os.pread(f.fileno(), length, offset) == earlier and not os.path.samefile(f.name, path)

    found = cluster.damage()
    kept, cluster.run.keep = cluster.run.keep, False
    assert kept and copies[0] in found[-1]
    assert all(text.startswith(replica.name) for text in found)
    assert ("lacks matching index tuple" if kind == "postgresql" else "contains 2 entries, should be 3") in found[0], found
