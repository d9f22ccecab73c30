"""How long `mhactl verify` takes without a throttle, while a client writes, and how much memory it needs."""

import json
import subprocess
import time

from bed import host
from bed.cluster import Cluster, sleep_ms
from bed.host import BedError, wait_for

ROWS = 1000  # of shop.seed
ROW_BYTES = 250
GOAL_S_PER_GB = 30


def fill(server, first_mb, last_mb):
    """Five megabytes at a time, into a table with one further index."""
    for mb in range(first_mb, last_mb, 5):
        server.query("INSERT INTO shop.big SELECT n, n %% 1000, CONCAT(n, pad) FROM (SELECT %d + a.k * %d + b.k AS n, b.pad FROM shop.seed a,"
                     " shop.seed b WHERE a.k < 20) s ORDER BY n" % (mb * 4 * ROWS, ROWS), timeout_s=120)


def peak_kb(pid):
    try:
        with open("/proc/%d/status" % pid) as f:
            return next((int(line.split()[1]) for line in f if line.startswith("VmHWM")), 0)
    except OSError:
        return 0


def measure(cluster):
    """Megabytes, seconds, and the peak of the largest of our processes in KB."""
    primary, began, peak = cluster.primary(), time.monotonic(), 0
    process = cluster.run.spawn([primary.host.program("mhactl"), "-s", primary.control, "-o", "json", "verify", "--rate", "0"],
                                stdout=subprocess.PIPE)
    while process.poll() is None:
        peak = max(peak, peak_kb(process.pid), *(peak_kb(pid) for node in cluster.data for pid in node.host.processes("mha4rdb-rebuild")))
        sleep_ms(200)
    took, found = time.monotonic() - began, json.load(process.stdout)
    if not found["passed"]:
        raise BedError("mhactl verify: %s" % found)
    for line in found["not_checked"]:
        print("bench: verify did not check %s" % line)
    return found["bytes"] / 1e6, took, peak


def bench_verify(kind, sizes_mb=(100, 1000)):
    with host.Run("release", "bench") as run:
        cluster = Cluster(run, kind=kind, profile="wan")
        primary = cluster.begin(pace_ms=10)
        primary.server.query("CREATE TABLE shop.seed (k INT PRIMARY KEY, pad VARCHAR(250))",
                             "INSERT INTO shop.seed VALUES " + ", ".join("(%d, '%s')" % (k, "x" * (ROW_BYTES - 20)) for k in range(ROWS)),
                             "CREATE TABLE shop.big (k INT PRIMARY KEY, v INT, pad VARCHAR(250))", "CREATE INDEX by_v ON shop.big (v)",
                             *["CREATE EXTENSION amcheck", "GRANT EXECUTE ON FUNCTION bt_index_check(regclass, boolean) TO mha4rdb"]
                             * (kind == "postgresql"))
        for before, size in zip((0, *sizes_mb), sizes_mb):
            fill(primary.server, before, size)
            primary.server.query("CREATE TABLE shop.filled%d (k INT PRIMARY KEY)" % size)
            wait_for("the replica has it all", lambda: cluster.other(primary).server.has_table("filled%d" % size), 900, 1)
            wait_for("the last run's readers have ended", lambda: not any(n.host.processes("mha4rdb-rebuild") for n in cluster.data), 30)
            mb, took, peak = measure(cluster)
            print("bench: verify server=%s mb=%.0f seconds=%.1f s_per_gb=%.1f goal_s_per_gb=%d peak_kb=%d"
                  % (kind, mb, took, took * 1000 / mb, GOAL_S_PER_GB, peak), flush=True)
