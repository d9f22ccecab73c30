"""Ordinary clients: common drivers with their default settings, which try again 5 ms after an error (drivers/).

The writer of writer.py measures the outage itself, and does all it can to add nothing to it. These show what an application sees.

Each driver's program notes, with the client's number and times in CLOCK_MONOTONIC nanoseconds:
    C client time          an attempt to connect begins
    A client n sent acked  the server acknowledged its row n
    E client time why      an error
    S client time          it sits in a long query
    H client time why      that has ended
"""

import collections
import os
import subprocess
import sys
import time

from . import host as hosts
from .server import APP_USER, SCHEMA

MS = 1_000_000
FOREVER_S = 15  # a client without an answer so long after the service is back hangs for ever
DRIVERS = ("c", "pymysql", "node", "libpq", "psycopg2")
FOR_POSTGRESQL = ("libpq", "psycopg2")
FOLDER = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "drivers")
NODE_MODULES = os.path.join(hosts.REPOSITORY, "build", "node", "node_modules")
TABLE = "CREATE TABLE IF NOT EXISTS %s.ordinary (client INT, n INT, server INT NOT NULL, PRIMARY KEY (client, n))" % SCHEMA

Ack = collections.namedtuple("Ack", "n sent acked")


def speaking_to(kind, drivers=DRIVERS):
    return [d for d in drivers if (d in FOR_POSTGRESQL) == (kind == "postgresql")]


def lacks(driver):
    """What keeps a driver's clients from running on this machine; None: nothing."""
    if driver != "node":
        return None
    try:
        found = subprocess.run(["node", "-e", "require('mysql2')"], env={**os.environ, "NODE_PATH": NODE_MODULES},
                               capture_output=True)
        return "the package mysql2 is not in build/node (make build/node/node_modules/mysql2)" if found.returncode else None
    except FileNotFoundError:
        return "there is no Node.js; install version 26, with npm"


class Notes:
    """What one client has noted."""

    def __init__(self):
        self.attempts, self.acks, self.errors = [], [], []
        self.sits = self.heard = None

    def silence_ms(self, since):
        """The longest time between two acknowledgements of which the second one came after `since`."""
        return max((b.acked - a.acked for a, b in zip(self.acks, self.acks[1:]) if b.acked > since), default=0) / MS

    def written_after(self, time_ns):
        return any(a.sent > time_ns for a in self.acks)


class Clients:
    """Of each driver `writers` that keep their connection, `short` that connect for each row, `waiters` in a long query.
    read_at: they go to this address instead of the VIP, and read where they would write; for the drivers c and libpq."""

    def __init__(self, cluster, drivers, writers=8, short=2, waiters=4, pace_ms=50, read_at=None):
        assert not read_at or set(drivers) <= {"c", "libpq"}
        self.read_at = read_at
        self.cluster, self.drivers, self.pace_ms = cluster, drivers, pace_ms
        self.counts = (writers, short, waiters)
        self.first = 0
        self.acknowledged = set()
        cluster.primary().server.query(TABLE)

    def command(self, driver):
        if driver in ("c", "libpq"):
            return [self.cluster.run.program("tests/cluster/drivers/writes" + "-libpq" * (driver == "libpq"))]
        if driver in ("pymysql", "psycopg2"):
            return [sys.executable, os.path.join(FOLDER, "writes.py"), driver]
        return ["node", os.path.join(FOLDER, "writes.js")]

    def start(self):
        """New ones, with new numbers; returns once all of them are served."""
        self.first += 1000 * len(DRIVERS)
        for driver in self.drivers:
            self.cluster.client.service("ordinary-" + driver, self.command(driver) + [
                self.read_at or self.cluster.vip, str(self.cluster.port), APP_USER, self.cluster.app_password, SCHEMA, self.path(driver),
                str(self.first_of(driver)), *map(str, self.counts), str(self.pace_ms)],
                env={"NODE_PATH": NODE_MODULES} if driver == "node" else {"BED_READS": 1} if self.read_at else None)
            self.cluster.client.start("ordinary-" + driver)
        hosts.wait_for("all clients are served", lambda: all(c.acks for c in self.writers().values()) and
                       all(c.sits for c in self.waiters().values()), 20, 0.1)

    def path(self, driver):
        return os.path.join(self.cluster.client.dir, "ordinary-%s.%d.notes" % (driver, self.first))

    def first_of(self, driver):
        return self.first + 1000 * DRIVERS.index(driver)

    def driver_of(self, number):
        return DRIVERS[(number - self.first) // 1000]

    def notes(self):
        """number -> Notes, of all that run, in the other programs' clock."""
        offset = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - time.monotonic_ns()
        found = {self.first_of(d) + i: Notes() for d in self.drivers for i in range(sum(self.counts))}
        for driver in self.drivers:
            if not os.path.exists(self.path(driver)):
                continue
            with open(self.path(driver), errors="replace") as f:
                text = f.read()
            for line in text[:text.rfind("\n") + 1].splitlines():
                kind, number, *words = line.split()
                client = found[int(number)]
                if kind == "A":
                    client.acks.append(Ack(int(words[0]), int(words[1]) + offset, int(words[2]) + offset))
                elif kind == "C":
                    client.attempts.append(int(words[0]) + offset)
                elif kind == "E":
                    client.errors.append((int(words[0]) + offset, " ".join(words[1:])))
                elif kind == "S":
                    client.sits = int(words[0]) + offset
                else:
                    client.heard = int(words[0]) + offset
        return found

    def waits(self, number):
        return (number - self.first) % 1000 >= self.counts[0] + self.counts[1]

    def writers(self):
        return {n: c for n, c in self.notes().items() if not self.waits(n)}

    def waiters(self):
        return {n: c for n, c in self.notes().items() if self.waits(n)}

    def wait_served(self, since, waiters=True):
        """Until all have written what they sent after `since`, and those in a query know that it is over; but not for ever."""
        end = time.monotonic() + FOREVER_S
        while time.monotonic() < end:
            if (all(c.written_after(since) for c in self.writers().values()) and
                    (not waiters or all(c.heard for c in self.waiters().values()))):
                return
            time.sleep(0.1)

    def end(self):
        for driver in self.drivers:
            self.cluster.client.kill("ordinary-" + driver)
        self.acknowledged |= {(number, a.n) for number, client in self.notes().items() for a in client.acks}

    def written(self, server):
        """(client, n) -> id of the server that took the row."""
        rows = server.query("SELECT client, n, server FROM %s.ordinary" % SCHEMA, timeout_s=60)
        return {(row["client"], row["n"]): row["server"] for row in rows}

    def missing(self, server):
        """Rows that were acknowledged to somebody and are not there."""
        return sorted(self.acknowledged - self.written(server).keys())

    def repeated_syns(self):
        """How often the clients' kernel had to repeat the first segment of a connection: each time after a second or more."""
        with open("/proc/%d/net/netstat" % self.cluster.client.pid) as f:
            names, values = [line.split() for line in f if line.startswith("TcpExt:")]
        return int(values[names.index("TCPSynRetrans")])
