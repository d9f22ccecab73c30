"""`make kills`: a MariaDB primary is killed again and again under the busy bench's whole-table UPDATEs, and after each rejoin both servers check
their tables and indexes. Nothing is measured.

The servers, the table and the light client are those of busy.py. A round has two UPDATEs, so that the second meets the purge of the first. Odd
rounds kill right after its commit, even ones at a random moment of it. The killed server often recovers before its replica has applied the
backlog, and is the primary again; so in two rounds of four it cannot start until the replica serves.

The data directory is copied after the kill and before the restart. If a check fails, everything is kept, and the remaining
rounds get a new cluster.
"""

import argparse
import contextlib
import os
import random
import shutil
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cluster"))

import busy  # noqa: E402
import light  # noqa: E402
from bed import host  # noqa: E402
from bed.cluster import Cluster  # noqa: E402
from bed.host import BedError  # noqa: E402
from bed.server import ERRORS  # noqa: E402

FAILURES_MAX = 3  # each keeps gigabytes
# A busy machine must not move the primary.
PATIENT = {"profile": "wan", "database_extra": "    probe_timeout_ms = 30000;\n"}


def update(node):
    node.server.query(busy.Sysbench.UPDATE, timeout_s=600)


def update_until_killed(node):
    with contextlib.suppress(*ERRORS):
        while True:
            update(node)


def kill_under_load(cluster, old, amid, held):
    """Returns how many acknowledged rows are lost."""
    with light.LightClient(cluster.client, lambda: light.to_vip(cluster)) as client:
        begun = time.monotonic()
        update(old)
        if amid:
            threading.Thread(target=update_until_killed, args=(old,), daemon=True).start()
            time.sleep(random.uniform(0, 1.2 * (time.monotonic() - begun)))
        else:
            update(old)
        if held:
            old.server.forbid_start()
        client.wait_through(lambda: old.host.kill("database"))
        if held:
            old.server.allow_start()
    return client.lost(cluster.wait_primary(120).server)


def tidy(cluster):
    """Both servers hold everything and are sound. A round writes 150 MB to each binary log."""
    for node in cluster.data:
        node.server.query("PURGE BINARY LOGS TO '%s'" % os.path.basename(node.server.binlogs()[-1]), timeout_s=120)
        for path in node.server.killed_copies():
            shutil.rmtree(path)


class Kills:
    def __init__(self, rounds):
        self.rounds = rounds
        self.done = self.truncated = self.rebuilt = self.failures = 0

    def one_round(self, cluster):
        """Returns what is wrong."""
        begun, old = time.monotonic(), busy.wait_caught_up(cluster)
        amid, files, logged = self.done % 2 == 1, old.server.files(), len(old.host.log("database"))
        lost = kill_under_load(cluster, old, amid, held=self.done % 4 < 2)
        self.done += 1
        new = busy.wait_caught_up(cluster)
        problems = cluster.damage() + ["%d acknowledged rows are lost" % lost] * bool(lost)
        log = old.host.log("database")[logged:]
        truncated, rebuilt = "Successfully truncated" in log, old.server.files() != files
        self.truncated += truncated
        self.rebuilt += rebuilt
        print("kills: round=%d killed=%s when=%s primary=%s truncated=%d rebuilt=%d seconds=%.0f"
              % (self.done, old.name, "amid" if amid else "after", new.name, truncated, rebuilt, time.monotonic() - begun), flush=True)
        return problems + ["%s: %s" % (old.name, line) for line in log.splitlines() if "[ERROR] InnoDB" in line][:5]

    def on_one_cluster(self, run):
        """Until the last round, or the first that fails."""
        cluster = Cluster(run, server_extra=busy.SIZES["mariadb"], **PATIENT)
        cluster.begin(writer=False)
        cluster.end_writing()  # the watcher takes processor time
        busy.fill(cluster, tables=1)
        for node in cluster.data:
            node.server.keep_killed(3)
        problems = []
        while self.done < self.rounds and not problems:
            try:
                tidy(cluster)
                problems = self.one_round(cluster)
            except (BedError, *ERRORS) as e:
                problems = [str(e)] + cluster.damage()
        if problems:
            self.failures += 1
            run.keep = True
            for problem in problems + ["everything is kept in " + run.dir]:
                print("kills: PROBLEM: " + problem, flush=True)


def main():
    arguments = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    arguments.add_argument("--rounds", type=int, default=200)
    kills = Kills(arguments.parse_args().rounds)
    host.end_on_signals()
    with contextlib.suppress(KeyboardInterrupt):
        while kills.done < kills.rounds and kills.failures < FAILURES_MAX:
            with host.Run("release", "kills") as run:
                kills.on_one_cluster(run)
    print("kills: rounds=%d truncated=%d rebuilt=%d failures=%d" % (kills.done, kills.truncated, kills.rebuilt, kills.failures))
    return 0 if kills.done == kills.rounds and not kills.failures else 1


if __name__ == "__main__":
    sys.exit(main())
