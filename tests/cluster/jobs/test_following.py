"""The queue follows the cluster's members and its key, with no command of its own."""

import glob
import os

import pytest

from bed.host import wait_for
from bed.jobs import SERVICE, Queue
from members import listed, member
from test_keys import key, key_file

pytestmark = [pytest.mark.full, pytest.mark.separate_users]


def wait_voters(queue, node, names):
    def voters():
        return sorted(m["name"] for m in (queue.cluster.status(node)["jobs"] or {}).get("members") or [] if m["voter"] and m["connected"])
    wait_for("%s vote" % names, lambda: voters() == names.split(), 60, 0.1)


def test_a_member_is_replaced_added_and_removed(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    replica, queue = cluster.other(primary), Queue.on_cluster(cluster)
    queue.client().put(b"first")

    replica.host.kill(SERVICE)
    for path in glob.glob(os.path.join(replica.host.dir, SERVICE, "*")):
        os.unlink(path)
    queue.start(replica.host)
    wait_voters(queue, replica, "arb db1 db2")

    for statement in primary.server.accounts_for("db3"):
        primary.server.query(statement)
    third = cluster.add_data_host("db3", ["db1", "db2", "db3"])
    third.start()
    wait_for("it presents itself", lambda: listed(cluster, primary)["strangers"])
    assert member(cluster, "add", "db3").returncode == 0
    wait_for("the status misses it", lambda: "db3 has not joined the job queue" in queue.mhactl("status", node=primary))
    queue.add(third.host)
    queue.start(third.host)
    cluster.wait_in_sync(150)
    assert member(cluster, "remove", "arb").returncode == 0
    wait_voters(queue, primary, "db1 db2 db3")
    cluster.arbiter.power_off()
    primary.host.kill(SERVICE)

    client = queue.client(third.host)
    client.put(b"second")
    assert list(client.bodies().values()) == [b"first", b"second"]
    queue.stop()


def test_the_key_is_replaced(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    key(primary, "rotate")
    for node in (cluster.other(primary), cluster.arbiter):
        key(node, "add", key_file(primary, ".next"))
    for node in cluster.nodes.values():
        key(node, "finish")
    for host in queue.hosts:  # one that restarts has only the new key
        host.kill(SERVICE)
        queue.start(host)
        queue.client(host).put(b"x")
    queue.stop()
