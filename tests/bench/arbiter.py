"""An arbiter of 10,000 clusters: start, reload, memory and disk.

Only LIVE of them have running partners, as this machine must run those too; the others have never formed, and their hosts refuse connections.
During the reloads each live cluster has lost one partner, so its leader depends on the arbiter's answers.
Their files are in memory, to keep the run short; what a real disk adds to a start is measured with ON_DISK clusters.
"""

import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from bed.host import BedError
from crowd import Crowd, descriptor_limit

CLUSTERS = 10000
LIVE = 100
ON_DISK = 500
RELOADS = 3
REST_S = 3


def seconds(action, *arguments):
    begun = time.monotonic()
    action(*arguments)
    return time.monotonic() - begun


def usage(crowd):
    """(kB of memory, per cent of a core, descriptors) over some seconds of rest."""
    proc = "/proc/%d/" % crowd.processes["arb"].pid

    def read():
        with open(proc + "stat") as f:
            fields = f.read().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK"), int(fields[23]) * os.sysconf("SC_PAGE_SIZE") / 1024
    before, _ = read()
    time.sleep(REST_S)
    after, memory_kb = read()
    return memory_kb, 100 * (after - before) / REST_S, len(os.listdir(proc + "fd"))


def measure_reloads(crowd, names, live):
    """Each replaces one cluster. Returns their seconds, and those of `mhactl status` meanwhile."""
    def state():
        return crowd.connections(), [(status["leader"], status["term"]) for status in map(crowd.status, live)]
    before, reloads, answers = state(), [], []
    with ThreadPoolExecutor(1) as pool:
        for number in range(RELOADS):
            crowd.write(names[:-1] + ["new%d" % number])
            reload = pool.submit(seconds, crowd.reload)
            while not reload.done():
                answers.append(seconds(crowd.wait_led, live[:1]))
            reloads.append(reload.result())
    if state() != before:
        with open(crowd.dir + "/db1.log") as f:
            raise BedError("a live cluster lost a connection or its leader during the reloads; the arbiter's slowest answer took %.0f ms, "
                           "and the leaders logged %d stalls of their own" % (1000 * max(answers), f.read().count("stalled")))
    return reloads, answers


def measure_on_disk():
    """(ms of a restart, kB) for each cluster."""
    with Crowd("release") as crowd:
        crowd.write(["down%d" % i for i in range(ON_DISK)])
        crowd.start()
        crowd.stop()
        return 1000 * seconds(crowd.start) / ON_DISK, crowd.disk_kb() / ON_DISK


def bench_arbiter():
    on_disk = measure_on_disk()
    print("bench: arbiter on disk: start_ms_each=%.1f kb_each=%.0f" % on_disk, flush=True)
    live = ["live%d" % i for i in range(LIVE)]
    names = live + ["down%d" % i for i in range(CLUSTERS - LIVE)]
    with Crowd("release", "/dev/shm") as crowd:
        crowd.write(live)
        crowd.start()
        crowd.start_partners(live)
        crowd.wait_led(live)
        live_kb, live_load, _ = usage(crowd)
        live_disk_kb = crowd.disk_kb()
        crowd.write(names)
        adding = seconds(crowd.reload)
        crowd.stop()
        start = seconds(crowd.start)
        crowd.wait_led(live)
        memory_kb, load, descriptors = usage(crowd)
        print("bench: arbiter in memory: adding_s=%.1f start_s=%.1f memory_kb=%.0f" % (adding, start, memory_kb), flush=True)
        crowd.stop("db2")
        crowd.wait_led(live, ["db1"])
        reloads, answers = measure_reloads(crowd, names, live)
        rows = {"start, until the last cluster runs, with files in memory": "%.1f s" % start,
                "restart of %d clusters on disk" % ON_DISK: "%.1f ms and %.0f kB for each" % on_disk,
                "reload that adds %d clusters" % (CLUSTERS - LIVE): "%.1f s" % adding,
                "reload that replaces one, median of %d" % RELOADS: "%.2f s; no connection or leader lost" % statistics.median(reloads),
                "slowest `mhactl status` during those": "%.0f ms" % (1000 * max(answers)),
                "memory": "%.0f MB, %.0f kB for each cluster" % (memory_kb / 1024, memory_kb / CLUSTERS),
                "files": "%.0f kB for each cluster" % (crowd.disk_kb() / CLUSTERS),
                "processor": "%.0f%% of one core" % load,
                "open files": "%d, with a limit of %d" % (descriptors, descriptor_limit()),
                "with only the live clusters": "%.0f kB of memory and %.0f kB of disk for each, %.0f%% of one core" % (
                    live_kb / LIVE, live_disk_kb / LIVE, live_load)}
    print("\n| an arbiter of %d clusters: %d live (`lan`, no databases), the others' hosts down | |\n| --- | --- |" % (CLUSTERS, LIVE))
    for row in rows.items():
        print("| %s | %s |" % row)
