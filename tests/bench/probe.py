"""How long a healthy server takes to answer the agent's looks while it is busy, and how long it seems to stand still meanwhile: what
`probe_timeout_ms` and `standstill_timeout_ms` have to be well above.

One database host with the real programs. The dbworker's own notes say how long each look took; nothing counts as hung here.
"""

import os
import re
import statistics

from bed import host, loads
from bed.cluster import Cluster, sleep_ms
from bed.loads import LOADS

ANSWER = re.compile(r"(?:write|query) completed after (\d+) us, including a stall of (\d+) us$", re.M)


def one_load(busy, name):
    """The longest answer and the longest standstill in ms; 0: all took less than the 20 ms from which the worker notes them."""
    log = os.path.join(busy.server.host.dir, "log", "agent.log")
    begin = os.path.getsize(log)
    LOADS[name](busy)
    sleep_ms(500)  # the look under way
    with open(log, errors="replace") as f:
        f.seek(begin)
        looks = [(int(us) / 1000, int(still_us) / 1000) for us, still_us in ANSWER.findall(f.read())]
    return max((look[0] for look in looks), default=0), max((look[1] for look in looks), default=0)


def bench_probe(server, rounds, seconds, rows, names):
    """{load: [(answer, standstill) of each round]}"""
    found = {}
    with host.Run("release", "bench") as run:
        cluster = Cluster(run, kind=server, data=("db1",), arbiter=None, log_level="debug", server_extra=loads.SERVER[server],
                          database_extra="    probe_timeout_ms = 600000;\n    standstill_timeout_ms = 599999;\n")
        cluster.begin(writer=False)
        busy = loads.Busy(cluster, rows, seconds)
        for number in range(1, rounds + 1):
            busy.fill()
            for name in names:
                found.setdefault(name, []).append(one_load(busy, name))
                print("bench: probe server=%s load=%s round=%d answer_ms=%.0f standstill_ms=%.0f" % ((server, name, number) + found[name][-1]),
                      flush=True)
    return found


def print_probes(measured, rows):
    """measured: {title of a server: what bench_probe has found}"""
    print("\n| load | %s |" % " | ".join("%s: answered after | stood still for" % title for title in measured))
    print("| --- |" + " --- | --- |" * len(measured))
    for name in next(iter(measured.values())):
        cells = ["%.0f (%.0f)" % (statistics.median(values), max(values))
                 for found in measured.values() for values in zip(*found[name])]
        print("| %s | %s |" % (LOADS[name].__doc__, " | ".join(cells)))
    print("\nThe longest of each round in milliseconds: median (largest). The table has %.1f million rows." % (rows / 1e6))
