"""The job queue with default settings: its rate beside beanstalkd's, its restart, and what a flood does to the database's failover."""

import collections
import contextlib
import os
import statistics
import time

from bed import host, wire
from bed.cluster import Cluster, sleep_ms
from bed.host import BedError, wait_for
from bed.jobs import PORT, SERVICE, Queue, start_beanstalkd
import weight

CONNECTIONS = 96
BODY = b"x" * 100
FIGURES = {
    "per_second": ("jobs put, reserved and deleted per second", "20,000"),
    "p50_ms": ("... the median time for all three, ms", "5"),
    "p99_ms": ("... the 99th percentile, ms", ""),
    "beanstalkd_per_second": ("... by `beanstalkd -b -f0` on one host", "fewer than ours"),
    "beanstalkd_p50_ms": ("... its median time, ms", ""),
    "volatile_per_second": ("... by `beanstalkd` without any disk", ""),
    "finished_kb": ("the snapshot after that load, kB", ""),
    "would_be_kb": ("... if it kept the finished jobs, kB", ""),
    "restart_100000": ("a member's restart with 100,000 open jobs, s", "0.1"),
    "restart_1000000": ("... with 1,000,000, s", "1"),
    "memory_mb": ("... its memory then, MB", ""),
    "quiet_ms": ("MariaDB's failover after its server is killed, ms", ""),
    "flooded_ms": ("... under that load", "10 % more"),
}


def load(queue, seconds, port, hosts):
    """The command."""
    program = queue.run.program("tests/bench/job_cycles")
    return queue.app.enter(program, str(seconds), str(CONNECTIONS), str(port), *(each.address for each in hosts))


def measure(queue, *arguments):
    os.sync()
    process = queue.run.spawn(load(queue, *arguments), stdout=-1, text=True)
    output = process.communicate()[0]
    if process.returncode:
        raise BedError("the load has failed\n" + queue.logs())
    return {key: float(value) for key, value in (word.split("=") for word in output.split())}


def rate(note, seconds):
    with host.Run("release", "bench") as run:
        queue = Queue.on_new_hosts(run).start()
        first = queue.hosts[0]
        found = measure(queue, seconds, PORT, queue.hosts)
        note(**{name: found[name] for name in ("per_second", "p50_ms", "p99_ms")})
        client = queue.client()
        finished = client.stats()["total-jobs"]
        wait_for("there is a snapshot", lambda: "the log is compacted" in first.log(SERVICE))
        note(finished_kb=os.path.getsize(os.path.join(first.dir, SERVICE, "snapshot")) / 1000, would_be_kb=finished * (88 + len(BODY)) / 1000)
        queue.stop()
        start_beanstalkd(first, "-b", first.directory("binlog", 0), "-f0")
        found = measure(queue, seconds, PORT + 1, [first])
        note(beanstalkd_per_second=found["per_second"], beanstalkd_p50_ms=found["p50_ms"])
        first.stop("beanstalkd")
        start_beanstalkd(first)
        note(volatile_per_second=measure(queue, seconds, PORT + 1, [first])["per_second"])


def restart(note, rounds):
    """From the start of a killed follower until it answers a client, once the queue has been quiet for a moment."""
    def answers():
        with contextlib.suppress(ConnectionError), contextlib.closing(queue.client(member)) as client:
            return client.stats()["current-jobs-ready"] == count

    with host.Run("release", "bench") as run:
        queue, before = Queue.on_new_hosts(run).start(), 0
        for count in (100000, 1000000):
            queue.client().put_many([BODY] * (count - before))
            before, member = count, queue.followers()[0]
            sleep_ms(5000)
            for _ in range(rounds):
                member.kill(SERVICE)
                sleep_ms(1000)
                begun = time.monotonic()
                member.start(SERVICE)
                wait_for("it answers", answers, pace_s=0.002)
                note(**{"restart_%d" % count: time.monotonic() - begun})
        with open("/proc/%d/status" % member.processes("mha4rdb-jobs")[0]) as f:
            note(memory_mb=int(f.read().split("VmRSS:")[1].split()[0]) / 1024)


def failover(note, rounds):
    with host.Run("release", "bench") as run:
        cluster = Cluster(run)
        cluster.begin(pace_ms=2)
        queue, hosts = Queue.on_cluster(cluster, nice=weight.LOW), [node.host for node in cluster.data]
        flooding = weight.weighted(weight.LOW) + load(queue, 600, PORT, hosts)
        for name in ("quiet_ms", "flooded_ms") * rounds:
            flood = run.spawn(flooding, start_new_session=True) if name == "flooded_ms" else None
            sleep_ms(3000)
            old, begun = cluster.wait_primary(), wire.now_ns()
            old.host.kill("database")
            cluster.wait_primary(but=old)
            cluster.wait_acknowledged(wire.now_ns())
            if flood:
                if flood.poll() is not None:
                    raise BedError("the flood has ended\n" + queue.logs())
                flood.kill()
            first, last = cluster.writes().gap_after(begun)
            note(**{name: (last - first) / 1e6})
            cluster.wait_in_sync(120)
        if problems := cluster.judge():
            raise BedError("\n".join(problems))


def bench_jobs(rounds, seconds):
    found = collections.defaultdict(list)

    def note(**figures):
        print("bench: jobs " + " ".join("%s=%.3f" % item for item in figures.items()), flush=True)
        for name, value in figures.items():
            found[name].append(value)

    def number(value):
        return "{:,.0f}".format(value) if value >= 100 else "%.2f" % value

    for _ in range(rounds):
        rate(note, 2 * seconds)
    restart(note, rounds)
    failover(note, rounds)
    print("\n| jobs | goal | median (range) |\n| --- | --- | --- |")
    for name, (title, goal) in FIGURES.items():
        print("| %s | %s | %s (%s to %s) |" % (title, goal, *(number(pick(found[name])) for pick in (statistics.median, min, max))))
