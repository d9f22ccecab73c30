"""The queue's budget on disk and in memory. `pytest -s` shows the figures."""

import contextlib
import glob
import os
import re
import threading
import time

import pytest

from bed import faults
from bed.cluster import VIP
from bed.host import wait_for
from bed.jobs import SERVICE, Client, Queue, put

pytestmark = pytest.mark.separate_users

MB = 1 << 20
LARGE = b"x" * 60000
OVERHEAD = 200  # what a job counts beside its payload
EMPTY_DISK_MB, EMPTY_MEMORY_MB = 36, 24


def bare_queue(run, disk_mb=0, **options):
    """With the times of a slow network, so that a busy machine disconnects no client."""
    if disk_mb:
        faults.own_mounts()
    disks = [faults.Disk(run, name, disk_mb, folders=(SERVICE,)) for name in ("db1", "db2", "db3") if disk_mb]
    queue = Queue.on_new_hosts(run, **options)
    for host in queue.hosts:
        with open(host.dir + "/etc/agent.conf", "a") as f:
            f.write("heartbeat_ms = 200; election_ms = 2000;\n")
    return queue.start(), disks


def disk_mb(host):
    total = 0
    for path in glob.glob(os.path.join(host.dir, SERVICE, "*")):
        with contextlib.suppress(OSError):
            total += os.stat(path).st_blocks * 512
    return total / MB


def memory_mb(main):
    """With the process that writes a snapshot. Pages that the two share count once."""
    def anonymous_kb(pid):
        with contextlib.suppress(OSError, TypeError), open("/proc/%s/smaps_rollup" % pid) as f:
            return int(re.search(r"Pss_Anon: +(\d+)", f.read())[1])
        return 0

    def children():
        with open("/proc/%d/task/%d/children" % (main, main)) as f:
            return f.read().split()

    with contextlib.suppress(OSError):
        before = children()
        total = sum(map(anonymous_kb, [main, *before]))
        return total / 1024 if children() == before else 0
    return 0


def main_pid(host):
    def parent(pid):
        with contextlib.suppress(OSError), open("/proc/%d/stat" % pid) as f:
            return int(f.read().rpartition(")")[2].split()[1])

    pids = host.processes("mha4rdb-jobs")
    return next(pid for pid in pids if parent(pid) not in (None, *pids))


@contextlib.contextmanager
def sampled(*functions, pace_s=0.02):
    """A list of values for each."""
    def sample():
        while True:
            for function, values in zip(functions, found):
                values.append(function())
            if over.wait(pace_s):
                return

    found, over = [[] for _ in functions], threading.Event()
    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield found
    finally:
        over.set()
        thread.join()


def pipe(client, commands):
    client.send(b"".join(commands))
    return [client.reply() for _ in commands]


def flood(client, body=LARGE, batch=8):
    """Until a job is refused. Returns the ids."""
    jobs = []
    while True:
        replies = pipe(client, [put(body)] * batch)
        jobs += [int(reply.split()[1]) for reply in replies if reply != "OUT_OF_MEMORY"]
        if "OUT_OF_MEMORY" in replies:
            return jobs


def delete(client, jobs):
    for first in range(0, len(jobs), 1000):
        assert set(pipe(client, [b"delete %d\r\n" % job for job in jobs[first:first + 1000]])) == {"DELETED"}


def turn_over(client, jobs, count, body=LARGE, batch=8):
    """The oldest go, and as many come. Returns the ids that are open then."""
    for _ in range(count // batch):
        delete(client, jobs[:batch])
        del jobs[:batch]
        jobs += [int(reply.split()[1]) for reply in pipe(client, [put(body)] * batch) if reply != "OUT_OF_MEMORY"]
    return jobs


def chatter(client, megabytes):
    """Commands that change nothing, like an idle worker's polls, but each takes 200 bytes of the log."""
    for _ in range(megabytes * 5):
        assert set(pipe(client, [b"ignore %s\r\n" % (b"t" * 200)] * 1000)) == {"WATCHING 1"}


def keep_full(disk):
    """As a database does that waits for room: whatever becomes free is taken."""
    with contextlib.suppress(OSError), open(disk.filler, "ab", buffering=0) as f:
        while True:
            f.write(bytes(65536))
    return disk.free()


def test_it_leaves_room_and_can_be_emptied_on_disks_that_others_have_filled(run):
    queue, disks = bare_queue(run, 130)
    floor = os.statvfs(disks[0].path).f_blocks * 4096 // 5
    with sampled(lambda: min(disk.free() for disk in disks)) as (free,):
        jobs = flood(queue.client())
        assert len(jobs) * len(LARGE) > 12 * MB
        turn_over(queue.client(), jobs, len(jobs))
    assert min(free) > floor * 0.9

    for disk in disks:
        disk.fill()
    with sampled(*(lambda disk=disk: keep_full(disk) for disk in disks)):
        client = queue.client()
        wait_for("nothing is taken", lambda: client.ask(put(b"", delay_s=600)) == "OUT_OF_MEMORY")
        chatter(client, 12)
        for host in queue.hosts:
            host.kill(SERVICE)
        client = queue.start().client(queue.hosts[1])
        chatter(client, 6)
        assert client.ask("peek %d" % jobs[-1])[1] == LARGE
        delete(client, jobs)
        wait_for("the room is given back", lambda: max(map(disk_mb, queue.hosts)) < EMPTY_DISK_MB)
    assert client.ask(put(b"")) == "OUT_OF_MEMORY"
    for disk in disks:
        disk.make_room()
    wait_for("jobs are taken again", lambda: client.ask(put(LARGE)) != "OUT_OF_MEMORY")
    queue.stop()


@pytest.mark.full
def test_a_member_that_has_no_room_for_the_leaders_snapshot(run):
    queue, disks = bare_queue(run, 250)
    away = queue.followers()[0]
    disk, client = disks[queue.hosts.index(away)], queue.client(queue.leader())
    away.stop(SERVICE)
    disk.leave(30 * MB)
    jobs = flood(client)
    assert len(jobs) * len(LARGE) > 40 * MB, "a member that is down does not count"
    delete(client, jobs[:100])
    with sampled(disk.free) as (free,):
        away.start(SERVICE)
        wait_for("it says why", lambda: "free some disk space" in away.log(SERVICE), 30)
        assert client.ask(put(LARGE)) == "OUT_OF_MEMORY"
        before = len(away.log(SERVICE))
        delete(client, jobs[100:-10])
        wait_for("it catches up with the smaller queue", lambda: "serving;" in away.log(SERVICE)[before:], 60)
    assert min(free) > 20 * MB and queue.client(away).stats()["current-jobs-ready"] == 10
    queue.stop()


@pytest.mark.full
@pytest.mark.parametrize("body, batch", [(LARGE, 8), (b"x" * 100, 1000)], ids=["large", "small"])
def test_peaks(run, body, batch):
    """At the default limits. One member is away while the jobs are replaced, and gets them as a snapshot."""
    def measure(what, hosts, action):
        pids = [main_pid(host) for host in hosts]
        with sampled(lambda: max(map(memory_mb, pids)), lambda: max(map(disk_mb, hosts)), pace_s=0.05) as (memory, disk):
            action()
        print("%s: jobs %.0f MB, memory %.0f MB, disk %.0f MB" % (what, size_mb(), max(memory), max(disk)))
        assert max(disk) < 3 * size_mb()
        assert sanitised or max(memory) < 2 * size_mb()

    def size_mb():
        return len(jobs) * (len(body) + OVERHEAD) / MB

    def catch_up():
        away.signal(SERVICE, 18)
        wait_for("it has a snapshot", lambda: "has come from the leader" in away.log(SERVICE)[before:], 120)
        wait_for("it serves", lambda: "serving;" in away.log(SERVICE).rpartition("has come from the leader")[2], 120)

    sanitised = os.path.basename(run.build) == "san"  # it keeps what is freed
    queue, _ = bare_queue(run)
    away = queue.followers()[0]
    client, jobs = queue.client(queue.leader(), timeout_s=120), []
    measure("filled", queue.hosts, lambda: jobs.extend(flood(client, body, batch)))
    away.signal(SERVICE, 19)
    before = len(away.log(SERVICE))
    measure("replaced", [host for host in queue.hosts if host is not away], lambda: turn_over(client, jobs, len(jobs), body, batch))
    measure("sent a snapshot", queue.hosts, catch_up)
    away.kill(SERVICE)
    away.start(SERVICE)
    wait_for("it runs", lambda: away.processes("mha4rdb-jobs"), pace_s=0.001)
    before = len(away.log(SERVICE))
    measure("restarted", [away], lambda: wait_for("it serves", lambda: "serving;" in away.log(SERVICE)[before:], 120))
    measure("emptied", queue.hosts, lambda: delete(client, jobs))
    pids = [main_pid(host) for host in queue.hosts]
    wait_for("the disk is given back", lambda: max(map(disk_mb, queue.hosts)) < EMPTY_DISK_MB, 60)
    wait_for("the memory is given back", lambda: sanitised or 0 < max(map(memory_mb, pids)) < EMPTY_MEMORY_MB, 60)
    time.sleep(2)  # only for the figure: the quiet moment's snapshot
    print("empty: memory %.0f MB, disk %.0f MB" % (max(map(memory_mb, pids)), max(map(disk_mb, queue.hosts))))
    queue.stop()


@pytest.mark.full
def test_a_backlog_on_the_databases_disk(make_cluster):
    def room_faults():
        return [f for f in cluster.status(primary)["jobs"]["faults"] if f["name"] == "jobs-full"]

    # By default InnoDB grows by 64 MB at a time, which is more than this test will leave it.
    cluster = make_cluster(disk_mb=450, disk_folders=("data", "agent", SERVICE), server_extra="innodb_autoextend_increment = 1\n")
    primary = cluster.begin()
    queue = Queue.on_cluster(cluster)
    client = Client(queue.app, VIP)
    with sampled(lambda: min(node.disk.free() for node in cluster.data)) as (free,):
        jobs = flood(client)
        turn_over(client, jobs, len(jobs))
    assert len(jobs) * len(LARGE) > 50 * MB and min(free) > 70 * MB
    jobs += flood(client)
    fault, = wait_for("the status says why", room_faults)
    assert "the disk of " + fault["subject"] in fault["problem"] and "let the workers catch up" in fault["remedy"]
    path = primary.host.file("jobs.json", '{"payload": "%s"}\n' % ("x" * 50000) * 200)
    assert "the disk of db" in queue.mhactl("job", "enqueue", "--file", path, node=primary, status=1)

    for node in cluster.data:  # less than the next snapshot takes
        node.disk.leave(45 * MB)
    with sampled(lambda: min(node.disk.free() for node in cluster.data)) as (free,):
        chatter(client, 8)
    assert min(free) > 35 * MB
    queue.script("task", "true")
    queue.mhactl("job", "run", "script", "task", "--wait")
    assert "new jobs are refused" in queue.mhactl("status") and cluster.primary() is primary
    primary.server.query("INSERT INTO shop.writes SELECT -seq, 0, REPEAT('x', 64) FROM shop.seq_1_to_30000")
    for node in cluster.data:
        node.disk.make_room()
    delete(client, jobs[:len(jobs) // 2])
    wait_for("the fault ends", lambda: not room_faults(), 30)
    client.put(LARGE)
    queue.stop()


@pytest.mark.full
def test_the_arbiters_disk_counts_too(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    arbiter = cluster.arbiter.host
    for floor_mb, refused in ((10000000, True), (0, False)):
        queue.extra = "min_free_mb = %d;" % floor_mb
        arbiter.stop(SERVICE)
        queue.add(arbiter)
        queue.start(arbiter)
        wait_for("the status follows", lambda: ("free some disk space on " + arbiter.name in queue.mhactl("status")) == refused, 30)
        for node in cluster.data:
            assert (queue.client(node.host).ask(put(b"work")) == "OUT_OF_MEMORY") == refused
    assert cluster.primary() is primary
    queue.stop()
