"""A job queue that an earlier release made keeps its jobs and schedules, and serves while its members run different versions."""

import concurrent.futures
import contextlib
import json
import os
import threading

import pytest

from bed import wire
from bed.host import wait_for
from bed.jobs import SERVICE, Queue
from cures import look
from releases import SINCE_0_3_0, TODAY, Running, hand_over, packages, wait_level
from test_keys import give_next_key, key, key_file, read

DAY_S = 86400
KEPT = ("tube", "state", "pri", "delay", "ttr", "reserves", "releases", "buries", "kicks")


def fill(queue):
    """{what it is: id}"""
    with contextlib.closing(queue.client()) as client:
        client.ask("use mail")
        client.ask("watch mail")
        jobs = {"buried": client.put(b"buried \x00\xff")}
        assert client.ask("reserve")[1] == b"buried \x00\xff" and client.ask("bury %d 7" % jobs["buried"]) == "BURIED"
        return {**jobs, "delayed": client.put(b"delayed", priority=8, delay_s=DAY_S), "later": client.put(b"later", priority=9, ttr_s=77),
                "urgent": client.put(b"urgent", priority=1)}


def seen(queue, host, jobs):
    with contextlib.closing(queue.client(host)) as client:
        return {name: (client.ask("peek %d" % job), [client.stats("stats-job %d" % job)[stat] for stat in KEPT]) for name, job in jobs.items()}


def work_once(queue, host):
    with contextlib.closing(queue.client(host)) as client:
        job = client.put(b"passing")
        assert client.ask("reserve-with-timeout 20") == ("RESERVED %d 7" % job, b"passing") and client.ask("delete %d" % job) == "DELETED"


def empty(queue, jobs):
    with contextlib.closing(queue.client()) as client:
        assert DAY_S - 1000 < client.stats("stats-job %d" % jobs["delayed"])["time-left"] <= DAY_S
        client.ask("use mail")
        client.ask("watch mail")
        assert [client.ask("kick 5") for _ in range(2)] == ["KICKED 1"] * 2
        for name in ("urgent", "buried", "delayed", "later"):
            assert client.ask("reserve-with-timeout 20")[0].split()[1] == str(jobs[name]) and client.ask("delete %d" % jobs[name]) == "DELETED"


def restart(queue, host):
    host.stop(SERVICE)
    queue.start(host)


def make_lead(queue, wanted):
    """The third member is left behind, so it cannot win the election."""
    if (leader := queue.leader()) is not wanted:
        third, = set(queue.hosts) - {leader, wanted}
        third.stop(SERVICE)
        work_once(queue, wanted)
        leader.kill(SERVICE)
        queue.start(third)
        queue.start(leader)
    assert queue.leader() is wanted


def catch_up_by_snapshot(queue, host):
    leader, logged = queue.leader(), len(host.log(SERVICE))
    host.stop(SERVICE)
    compactions = leader.log(SERVICE).count("the log is compacted")
    with contextlib.closing(queue.client(leader)) as client:
        def churn():
            assert client.ask("delete %d" % client.put(bytes(60000))) == "DELETED"
            return leader.log(SERVICE).count("the log is compacted") > compactions + 1
        wait_for("the leader has dropped the entries that it lacks", churn, 120, 0)
    queue.start(host)
    assert "has come from the leader" in host.log(SERVICE)[logged:]


@pytest.mark.parametrize("release", SINCE_0_3_0)
def test_mixed_members(run, release):
    """Each version leads the other, and sends it a snapshot. In the end all start from their disks."""
    run.packages = packages(release)
    queue = Queue.on_new_hosts(run).start()
    jobs = fill(queue)
    before = seen(queue, queue.leader(), jobs)
    assert {name: stats[1] for name, (_, stats) in before.items()} == {"buried": "buried", "delayed": "delayed", "later": "ready", "urgent": "ready"}

    def assert_whole():
        for host in queue.hosts:
            work_once(queue, host)
            assert seen(queue, host, jobs) == before, host.name

    last, (first, second) = queue.leader(), queue.followers()
    first.install(TODAY)
    catch_up_by_snapshot(queue, first)
    assert_whole()
    make_lead(queue, first)
    catch_up_by_snapshot(queue, last)
    assert_whole()
    for host in (second, last):
        host.install(TODAY)
        restart(queue, host)
        assert_whole()
    for host in queue.hosts:
        host.kill(SERVICE)
    queue.start()
    assert_whole()
    empty(queue, jobs)
    queue.stop()


@pytest.mark.full
@pytest.mark.separate_users
@pytest.mark.parametrize("release", SINCE_0_3_0)
def test_schedules_and_operators_jobs(cluster_of, release):
    cluster = cluster_of(release, profile="wan")
    primary = cluster.begin(writer=False)
    cluster.end_writing()
    replica, running, queue = cluster.other(primary), Running(cluster), Queue.on_cluster(cluster)
    queue.script("note", 'echo "$MHA4RDB_SCHEDULE_TIME" >>$SHARED/$1')
    queue.script("fail", "echo no good; exit 3")
    for name, cron in (("often", "* * * * *"), ("yearly", "30 2 1 7 *"), ("odd", "0 4 1-7 7 */7"), ("paused", "* * * * *")):
        queue.mhactl("schedule", "set", name, cron, "--zone", "Europe/Berlin", "script", "note", "--", name)
    queue.mhactl("schedule", "pause", "paused")
    file = primary.host.file("jobs.json", json.dumps([{"id": "job-001", "payload": {"to": "jane@example.com"}}]))
    enqueue = ("job", "enqueue", "--file", file, "--tube", "orders")
    orders = [str(queue.json(*enqueue)["jobs"][0]["id"]), queue.run_job("script", "note", "--at", "2036-01-03 02:00", "--", "later"),
              queue.run_job("script", "fail")]
    queue.wait_state(orders[-1], "failed")
    jobs, odd_at = fill(queue), queue.json("schedule", "show", "odd")["next_at"]

    def shown(node):
        return [*(queue.json("job", "show", job, node=node) for job in orders),
                *(queue.json("schedule", "show", name, node=node) for name in ("yearly", "paused"))]

    before, before_jobs = shown(primary), seen(queue, primary.host, jobs)
    for node in (replica, cluster.arbiter, primary):
        node.host.install(TODAY)
        restart(queue, node.host)
        if node is cluster.primary():
            queue.mhactl("job", "run", "switchover", "--wait")
            cluster.wait_in_sync(60)
        running.restart(node)
        for asked in cluster.data:
            assert [{name: new[name] for name in old} for new, old in zip(shown(asked), before)] == before
            assert seen(queue, asked.host, jobs) == before_jobs
            queue.mhactl("job", "run", "script", "note", "--on", "each", "--wait", "--", "tried", node=asked)
    wait_level(cluster, TODAY)

    runs = len(queue.shared("often"))
    wait_for("the schedule fires again", lambda: len(queue.shared("often")) > runs, 90, 0.5)
    assert len(set(queue.shared("often"))) == len(queue.shared("often"))
    assert len(queue.shared("tried")) == 12 and not queue.shared("yearly") + queue.shared("later")
    assert ("schedule-ambiguous", None, "schedule odd") in look(cluster, primary)
    assert queue.json("schedule", "show", "odd")["next_at"] == odd_at
    queue.mhactl("schedule", "set", "odd", "0 4 1-7 7 */7", "--zone", "Europe/Berlin", "script", "note")
    queue.mhactl("schedule", "set", "odd", "0 4 1-7 7 0-6/7", "--zone", "Europe/Berlin", "script", "note")
    wait_for("the finding ends", lambda: "schedule-ambiguous" not in [key[0] for key in look(cluster, primary)], 20, 0.5)
    assert queue.json(*enqueue)["duplicates"] == 1
    with open(os.path.join(primary.host.dir, SERVICE, "audit.jsonl")) as f:
        assert int(orders[-1]) in [json.loads(line)["job"] for line in f]
    empty(queue, jobs)
    queue.stop()


@contextlib.contextmanager
def producing(queue, host):
    """{id: body} of what was acknowledged. A lost connection fails the test."""
    def produce():
        with contextlib.closing(queue.client(host)) as client:
            while not over.wait(0.01):
                body = b"job %d" % len(made)
                made[client.put(body, priority=100)] = body

    made, over = {}, threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        producer = pool.submit(produce)
        try:
            yield made
        finally:
            over.set()
        producer.result()


@pytest.mark.full
@pytest.mark.separate_users
@pytest.mark.parametrize("release", SINCE_0_3_0)
def test_the_arbiter_gets_its_own_key_after_the_upgrade(cluster_of, release):
    cluster = cluster_of(release, profile="wan")
    primary = cluster.begin()
    replica, arbiter, running, queue = cluster.other(primary), cluster.arbiter, Running(cluster), Queue.on_cluster(cluster)
    jobs = fill(queue)
    before = seen(queue, primary.host, jobs)
    for node in (replica, arbiter, primary):
        node.host.install(TODAY)
        restart(queue, node.host)
        if node is cluster.primary():
            hand_over(cluster)
        running.restart(node)
    wait_level(cluster, TODAY)
    primary, replica = replica, primary
    assert read(key_file(arbiter)) == cluster.key and "arbiter-key" in [found[0] for found in look(cluster, primary)]

    term = cluster.known_status()["term"]
    with producing(queue, primary.host) as made:
        key(primary, "rotate")
        for node in (replica, arbiter):
            give_next_key(node, primary)
        for node in (arbiter, primary, replica):
            key(node, "finish")
        wait_for("the arbiter only votes", lambda: "makes arb an arbiter" in primary.host.log(SERVICE))
        count = len(made)
        wait_for("jobs are still taken", lambda: len(made) > count + 200, 30)
    cluster.wait_acknowledged(wire.now_ns())
    running.check()
    assert cluster.known_status()["term"] == term and cluster.primary() is primary
    assert read(key_file(arbiter)) == cluster.derive_key(key_file(primary)) and not os.path.exists(key_file(arbiter, ".next"))
    assert read(key_file(primary)) == read(key_file(replica)) != cluster.key
    assert "arbiter-key" not in [found[0] for found in look(cluster, primary)]

    # The last job reaches the replica's host only through the arbiter.
    replica.host.stop(SERVICE)
    with contextlib.closing(queue.client(primary.host)) as client:
        made[client.put(b"last")] = b"last"
    primary.host.kill(SERVICE)
    queue.start(replica.host)
    queue.start(primary.host)
    for node in cluster.data:
        with contextlib.closing(queue.client(node.host)) as client:
            assert client.bodies() == {**made, **{job: before[name][0][1] for name, job in jobs.items()}}
        assert seen(queue, node.host, jobs) == before
    queue.stop()
    assert cluster.judge() == []
