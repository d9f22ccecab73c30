"""What backups cost and how fast they restore, with default settings and a repository in a directory."""

import calendar
import collections
import concurrent.futures
import contextlib
import os
import re
import shutil
import statistics
import subprocess
import time

import cost
from bed import host, wire
from bed.backup import SERVICE, Backups
from bed.cluster import KINDS, VIP, Cluster, sleep_ms
from bed.host import BedError
from bed.postgresql import LargeSegments
from pgbackrest import PgBackRest

ROW_BYTES, BATCH_ROWS, BATCHES = 500, 10000, 100  # 0.5 GB
TRANSACTIONS, SESSIONS = 50000, 16
LOAD_S = 22  # two intervals, after the tenth that is not counted
PROGRAM = "mha4rdb-backup"

FIGURES = {
    "behind_p99_s": "the archive is behind, p99, s",
    "behind_busy_p99_s": "... without the idle time before the load, when there was nothing to archive",
    "cost_percent": "commits lost to the archive, %",
    "cpu_percent": "the archiver's share of the processors meanwhile, %",
    "copy_s": "a full copy, s",
    "pgbackrest_copy_s": "... by pgBackRest",
    "restore_s": "a restore, s",
    "pgbackrest_restore_s": "... by pgBackRest",
    "over_s": "`--over --no-undo` stops writes, s",
    "rest_mb": "resident at rest, the service and its worker added up, MB",
    "rest_process_mb": "... the larger of the two",
    "rest_shared_mb": "... both, with shared pages divided among their users (PSS)",
    "peak_small_mb": "peak of a copy or restore, with 0.05 GB, MB",
    "peak_large_mb": "... with 0.5 GB",
}


def memory_mb(pid, field):
    with contextlib.suppress(OSError, TypeError), open("/proc/%d/%s" % (pid, "smaps_rollup" if field == "Pss" else "status")) as f:
        if PROGRAM in os.readlink("/proc/%d/exe" % pid):
            return int(re.search(field + r":\s+(\d+)", f.read())[1]) / 1024
    return 0


def family(pid):
    with contextlib.suppress(OSError), open("/proc/%d/task/%d/children" % (pid, pid)) as f:
        return [pid] + [member for child in f.read().split() for member in family(int(child))]
    return []


class Bench:
    def __init__(self, run, kind, rounds):
        server = LargeSegments if kind == "postgresql" else KINDS[kind]
        self.cluster = Cluster(run, kind=kind, server_class=server,
                               server_extra=server.DEFAULT_SIZES + PgBackRest.SETTINGS * (kind == "postgresql"))
        self.backups = Backups(self.cluster, interval_s=None)
        self.rounds, self.found = range(rounds), collections.defaultdict(list)
        self.primary = self.cluster.begin(writer=False)
        self.replica = self.cluster.other(self.primary)
        self.cluster.end_writing()
        self.primary.server.query(cost.TABLE % server.COUNTER, "CREATE TABLE shop.bulk (id INT PRIMARY KEY, body VARCHAR(500) NOT NULL)",
                                  "CREATE TABLE shop.n (i INT PRIMARY KEY)",
                                  "INSERT INTO shop.n VALUES " + ",".join("(%d)" % i for i in range(BATCH_ROWS)))

    def note(self, name, value):
        print("bench: backup server=%s %s=%.2f" % (self.cluster.kind, name, value), flush=True)
        self.found[name].append(value)

    def fill(self, batches):
        """Half of each row is hexadecimal noise, so it compresses to about a third."""
        digest = "encode(sha512(CONCAT(i, '/%d')::bytea), 'hex')" if self.cluster.kind == "postgresql" else "SHA2(CONCAT(i, '/%d'), 512)"
        for batch in batches:
            self.primary.server.query("INSERT INTO shop.bulk SELECT i + %d, RPAD(CONCAT(%s, %s), %d, 'padding ') FROM shop.n" % (
                batch * BATCH_ROWS, digest % batch, digest % ~batch, ROW_BYTES), timeout_s=120)

    def transact(self):
        def session(number):
            with contextlib.closing(self.primary.server.connect(timeout_s=60)) as connection:
                for _ in range(TRANSACTIONS // SESSIONS):
                    connection.cursor().execute("INSERT INTO shop.commits (session, note) VALUES (%d, 'after the copy')" % number)
        with concurrent.futures.ThreadPoolExecutor(SESSIONS) as pool:
            list(pool.map(session, range(SESSIONS)))

    def calm(self):
        self.cluster.wait_settled(timeout_s=300)
        self.backups.wait_archived(300)
        os.sync()

    def timed(self, *arguments):
        """(seconds, MB at the peak of our largest process)"""
        os.sync()
        begun, peak = time.monotonic(), 0
        process = self.cluster.run.spawn(self.backups.command(self.replica, *arguments), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        while process.poll() is None:
            peak = max([peak] + [memory_mb(pid, "VmHWM") for pid in family(process.pid)])
            sleep_ms(50)
        if process.returncode != 0:
            raise BedError(process.stdout.read().decode())
        return time.monotonic() - begun, peak

    def check(self, directory):
        counts = "SELECT (SELECT COUNT(*) FROM shop.commits) AS commits, (SELECT COUNT(*) FROM shop.bulk) AS bulk"
        with self.backups.serving(directory) as server:
            if server.query(counts, timeout_s=600) != self.primary.server.query(counts, timeout_s=600):
                raise BedError("the restored server has other rows than the primary")
        shutil.rmtree(directory)

    def restore(self):
        directory = self.backups.new_directory()
        result = self.timed("restore", "--to", "latest", "--into", directory)
        self.check(directory)
        return result

    def copy_and_restore(self):
        self.fill(range(BATCHES // 10))
        self.backups.begin()
        self.note("peak_small_mb", max(self.timed("backup", "now", "--full")[1], self.restore()[1]))
        self.fill(range(BATCHES // 10, BATCHES))
        rival, peaks = PgBackRest(self.primary) if self.cluster.kind == "postgresql" else None, []
        self.calm()
        for _ in self.rounds:
            if rival:
                self.note("pgbackrest_copy_s", rival.copy())
            seconds, peak = self.timed("backup", "now", "--full")
            self.note("copy_s", seconds)
            peaks.append(peak)
        self.transact()
        if rival:
            rival.finish_archive()
        self.calm()
        for _ in self.rounds:
            if rival:
                directory = self.backups.new_directory()
                self.note("pgbackrest_restore_s", rival.restore(directory))
                self.check(directory)
            seconds, peak = self.restore()
            self.note("restore_s", seconds)
            peaks.append(peak)
        self.note("peak_large_mb", max(peaks))

    def rest(self):
        pids = self.primary.host.processes(PROGRAM)
        self.note("rest_mb", sum(memory_mb(pid, "VmRSS") for pid in pids))
        self.note("rest_process_mb", max(memory_mb(pid, "VmRSS") for pid in pids))
        self.note("rest_shared_mb", sum(memory_mb(pid, "Pss") for pid in pids))

    def behind_s(self):
        """By the newest file's name, which rounds down to a second."""
        stamp = re.search(r"\d{8}T\d{6}Z", os.path.basename(self.backups.pieces()[-1]))[0]
        return time.time() - calendar.timegm(time.strptime(stamp, "%Y%m%dT%H%M%SZ"))

    def load(self, samples):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            begun = time.monotonic()
            running = pool.submit(cost.measure, self.cluster, VIP, SESSIONS, LOAD_S)
            while not running.done():
                samples.append((self.behind_s(), time.monotonic() - begun))
                sleep_ms(100)
            return running.result()["per_second"]

    def archiver_cpu_s(self):
        """With its children."""
        ticks = 0
        for pid in self.primary.host.processes(PROGRAM):
            with contextlib.suppress(OSError), open("/proc/%d/stat" % pid) as f:
                ticks += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def archive(self):
        behind = []
        for _ in self.rounds:
            before_s = self.archiver_cpu_s()
            with_archive = self.load(behind)
            self.note("cpu_percent", 100 * (self.archiver_cpu_s() - before_s) / LOAD_S / os.cpu_count())
            self.calm()
            self.primary.host.stop(SERVICE)
            self.note("cost_percent", 100 * (1 - with_archive / self.load([])))
            self.primary.host.start(SERVICE)
            self.calm()
        self.note("behind_p99_s", statistics.quantiles([age for age, _ in behind], n=100)[98])
        self.note("behind_busy_p99_s", statistics.quantiles(map(min, behind), n=100)[98])

    def over(self):
        self.cluster.start_writer(pace_ms=20)
        for _ in self.rounds:
            self.cluster.wait_in_sync(300)
            self.replica = self.cluster.other(self.cluster.wait_primary())
            self.timed("backup", "now")
            begun = wire.now_ns()
            self.timed("restore", "--to", "latest", "--over", "--no-undo", "--yes")
            self.cluster.wait_acknowledged(wire.now_ns(), 120)
            first, last = self.cluster.writes().gap_after(begun)
            self.note("over_s", (last - first) / 1e9)


def bench_backups(kind, rounds):
    """{figure: [value]}"""
    with host.Run("release", "bench") as run:
        bench = Bench(run, kind, rounds)
        bench.copy_and_restore()
        bench.rest()
        bench.archive()
        bench.over()
        return bench.found


def bench_archive(kind, rounds):
    """The archive's figures alone, on the same data: its cost is small against the noise, so it takes many rounds."""
    with host.Run("release", "bench") as run:
        bench = Bench(run, kind, rounds)
        bench.fill(range(BATCHES))
        bench.backups.begin()
        bench.calm()
        bench.archive()
        return bench.found


def print_backups(found, titles=FIGURES, heading="backups"):
    def cell(values):
        return "%.1f" % statistics.median(values) + " (%.1f to %.1f)" % (min(values), max(values)) * (len(values) > 1) if values else "-"
    print("\n| %s | %s |\n| --- |%s" % (heading, " | ".join(KINDS[kind].NAME for kind in found), " --- |" * len(found)))
    for name, title in titles.items():
        print("| %s | %s |" % (title, " | ".join(cell(figures.get(name)) for figures in found.values())))
