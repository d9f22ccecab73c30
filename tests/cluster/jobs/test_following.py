"""The queue follows the cluster's members and its key, with no command of its own."""

import contextlib
import glob
import os
import re

import pytest

from bed import faults
from bed.host import wait_for
from bed.jobs import SERVICE, Queue, put
from members import listed, member
from test_keys import give_next_key, key, key_file, read
from test_room import LARGE, chatter, keep_full, pipe, sampled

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


@pytest.mark.parametrize("full_key", [False, True])
def test_the_key_is_replaced(make_cluster, full_key):
    cluster = make_cluster(full_key=full_key)
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    key(primary, "rotate")
    for node in (cluster.other(primary), cluster.arbiter):
        give_next_key(node, primary)
    for node in cluster.nodes.values():
        key(node, "finish")
    for host in queue.hosts:  # one that restarts has only the new key
        host.kill(SERVICE)
        queue.start(host)
        queue.client(primary.host if host is cluster.arbiter.host else host).put(b"x")
    wait_for("the arbiter only votes", lambda: any("makes arb an arbiter" in host.log(SERVICE) for host in queue.hosts))
    queue.stop()


def test_the_old_key_stays_until_all_have_caught_up(make_cluster):
    """The arbiter has a job that the replica's host lacks, under the old key."""
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    replica, arbiter, queue = cluster.other(primary), cluster.arbiter, Queue.on_cluster(cluster)
    lead(queue, primary.host)
    replica.host.stop(SERVICE)
    queue.client(primary.host).put(LARGE)
    key(primary, "rotate")
    for node in (replica, arbiter):
        give_next_key(node, primary)
    for node in (replica, arbiter):
        assert re.search("job queue.*%s|mha4rdb-jobs on %s" % (replica.name, replica.name), key(node, "finish", status=1))
    assert read(key_file(replica)) == cluster.key

    primary.host.kill(SERVICE)
    queue.start(replica.host)
    assert list(queue.client(replica.host).bodies().values()) == [LARGE]
    queue.start(primary.host)
    for node in (arbiter, replica, primary):
        key(node, "finish")
    queue.stop()


def test_the_arbiter_hands_on_what_only_it_has(make_cluster):
    """A snapshot and the entries after it. Its own log gets shorter by that snapshot."""
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    away, arbiter, queue = cluster.other(primary).host, cluster.arbiter.host, Queue.on_cluster(cluster)
    away.stop(SERVICE)
    client, bodies = queue.client(primary.host), [b"%d" % i * 15000 for i in range(1000, 1300)]
    client.put_many(bodies)
    wait_for("the arbiter has the leader's snapshot", lambda: "has come from the leader" in arbiter.log(SERVICE), 60)
    client.put(b"last")
    primary.host.kill(SERVICE)
    arbiter.kill(SERVICE)
    arbiter.start(SERVICE)
    queue.start(away)
    assert "has come from the leader" in away.log(SERVICE)
    assert list(queue.client(away).bodies().values()) == bodies + [b"last"]
    queue.stop()


def lead(queue, host):
    """Until that database host leads the queue."""
    wait_for("a database host leads", lambda: queue.leader() is not queue.cluster.arbiter.host)
    if (other := queue.leader()) is not host:
        other.stop(SERVICE)
        wait_for("%s leads" % host.name, lambda: queue.leader() is host)
        queue.start(other)


def test_with_two_members_only_the_clusters_voter_votes(make_cluster):
    """Its name is not the first."""
    cluster = make_cluster(data=("db2",), arbiter=None)
    primary = cluster.begin(writer=False)
    for statement in primary.server.accounts_for("db1"):
        primary.server.query(statement)
    second = cluster.add_data_host("db1", ["db2", "db1"])
    nodes = 'nodes = ( { name = "db2"; address = "%s:7420"; joins = true; }, { name = "db1"; address = "%s:7420"; joins = true; } );' % (
        primary.host.address, second.host.address)
    for node in cluster.data:
        with open(node.host.dir + "/etc/agent.conf") as f:
            node.host.file("etc/agent.conf", re.sub(r"(?s)nodes = \(.*?\);", nodes, f.read(), 1))
    second.start()
    wait_for("it presents itself", lambda: listed(cluster, primary)["strangers"])
    assert member(cluster, "add", "db1").returncode == 0
    queue = Queue.on_cluster(cluster)
    second.power_off()
    assert queue.client(primary.host).put(b"a") == 1


def test_a_leader_without_its_agent_hands_over(make_cluster):
    cluster = make_cluster()
    replica = cluster.other(cluster.begin(writer=False))
    queue = Queue.on_cluster(cluster)
    lead(queue, replica.host)
    replica.host.stop("agent")
    wait_for("the other database host leads", lambda: queue.leader() is cluster.other(replica).host)
    queue.stop()


@pytest.mark.parametrize("name", ["db1", "arb"])
def test_a_members_disk_is_full(run, make_cluster, name):
    """db1 leads the queue. An arbiter has no status of its own."""
    def said():
        return queue.mhactl("status", node=cluster["db2"])

    faults.own_mounts()
    disk = faults.Disk(run, name, 160, folders=(SERVICE,))
    cluster = make_cluster()
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    lead(queue, cluster["db1"].host)
    disk.fill()
    client = queue.client(cluster["db2"].host)
    wait_for("jobs are refused", lambda: client.ask(put(b"x" * 60000)) == "OUT_OF_MEMORY", 30, 0.2)
    wait_for("the status has the cause", lambda: re.search("(?s)the disk of {0} has room for 0 MB.*free some disk space on {0}".format(name), said()))

    # While it is down it does not count, and so the queue outgrows the room that it has set aside.
    full = cluster[name].host
    full.stop(SERVICE)
    wait_for("jobs are taken", lambda: queue.leader() is not full and queue.client(cluster["db2"].host).ask(put(b"")) != "OUT_OF_MEMORY", 30, 0.2)
    keep_full(disk)
    queue.client(cluster["db2"].host).put_many([LARGE] * 300)
    full.start(SERVICE)
    wait_for("the status has the cause", lambda: re.search("mha4rdb-jobs on %s cannot store.*free some disk space" % name, said()), 30)
    disk.make_room()
    wait_for("the fault has gone", lambda: cluster.status(cluster["db2"])["jobs"]["ok"], 60)
    queue.stop()


def test_the_arbiters_disk_is_full_while_a_host_is_down(run, make_cluster):
    """Its log has room for 8 MB more. With these jobs the leader would wait for 12 MB, even in a quiet moment."""
    def carried_out(action):
        """On a slow machine, a pause for the snapshot can cost the connection."""
        with contextlib.suppress(ConnectionError), contextlib.closing(queue.client(primary.host, timeout_s=60)) as client:
            action(client)
            return True

    faults.own_mounts()
    disk = faults.Disk(run, "arb", 500, folders=(SERVICE,))
    cluster = make_cluster(profile="wan")
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    wait_for("the arbiter only votes", lambda: "makes arb an arbiter" in primary.host.log(SERVICE))
    cluster.other(primary).host.stop(SERVICE)
    client = queue.client(primary.host)
    jobs = [client.put(LARGE) for _ in range(1700)]
    disk.fill()
    with sampled(lambda: keep_full(disk)):
        wait_for("jobs are refused", lambda: client.ask(put(b"", delay_s=600)) == "OUT_OF_MEMORY")
        for _ in range(16):
            wait_for("the queue goes on", lambda: carried_out(lambda client: chatter(client, 1)), 90, 0.5)
        wait_for("jobs are deleted", lambda: carried_out(lambda client: pipe(client, [b"delete %d\r\n" % job for job in jobs])), 90, 0.5)
        assert queue.client(primary.host).stats()["current-jobs-ready"] == 0
    queue.stop()


def test_a_port_that_is_closed_on_one_host_and_a_host_that_is_down(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    host, queue = cluster.other(primary).host, Queue.on_cluster(cluster)
    with open(host.dir + "/etc/jobs.conf") as f:
        host.file("etc/jobs.conf", re.sub("beanstalk.*", "", f.read()))
    host.stop(SERVICE)
    queue.start(host)
    wait_for("the status warns", lambda: "mhactl job on --allow" in queue.mhactl("status", node=primary))
    cluster[host.name].power_off()
    wait_for("it advises no command on that host", lambda: "bring %s back" % host.name in cluster.mhactl("status", node=primary).stdout)
