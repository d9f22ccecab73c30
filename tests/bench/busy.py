"""`make bench PARTS=busy`: how long the light client waits when the primary of a busy database goes, and what the status had predicted.

The tables are sysbench's, four of 200,000 rows, or pgbench's at scale 20. The servers have 1 GB of buffers. Each round begins with a replica
that has applied everything, and its event comes after LOAD_S of one of the loads:

oltp   16 sessions of sysbench's oltp_write_only, or of pgbench, write through the virtual IP as fast as they can.
batch  One session updates all rows of a table, again and again. The event follows the last commit.
amid   The same, but the event comes at a random moment, and the session does not stop for it.

In the end every server checks its tables and indexes. Killed data directories are not copied here, which would delay the restart and show in
the figures; kills.py does that.
"""

import collections
import contextlib
import random
import statistics
import subprocess
import threading
import time

import events
import light
import recording
from bed import host
from bed.cluster import Cluster, sleep_ms
from bed.host import BedError
from bed.postgresql import tool
from bed.server import APP_USER, ERRORS, SCHEMA, settle
from rounds import SERVERS, name_of, summary

LOAD_S = 10
SESSIONS = 16
SIZES = {"mariadb": "innodb_buffer_pool_size=1G\ninnodb_log_file_size=512M\n",
         "mysql": "innodb_buffer_pool_size=1G\ninnodb_redo_log_capacity=512M\ninnodb_log_buffer_size=16M\n",
         "postgresql": "shared_buffers = 1GB\nmax_wal_size = 4GB\n"}
EVENTS = ("switchover", "database_killed", "host_cut")
# (load, event) -> the goals for the median, in ms: what is measured unless events are named
CASES = {("oltp", "switchover"): {"mariadb": 192, "mysql": 131, "postgresql": 143},
         ("oltp", "database_killed"): {"mariadb": 90, "mysql": 60, "postgresql": 198},
         ("batch", "database_killed"): {"mariadb": 2133, "mysql": 3787, "postgresql": 278},
         ("batch", "host_cut"): {},
         ("amid", "host_cut"): {}}
PREDICTED_EVENT = "host_cut"  # what takeover_ms is about
PREDICTION_FACTOR = 2

Round = collections.namedtuple("Round", "waited_ms predicted_ms lost inputs")  # predicted_ms: None if the status did not know


class Sysbench:
    GRANT = "GRANT ALL ON %s.* TO '%s'@'%%'" % (SCHEMA, APP_USER)
    FILL = ("prepare",)
    WRITE = ("--threads=%d" % SESSIONS, "--time=3600", "run")
    UPDATE = "UPDATE %s.sbtest1 SET k = k + 1" % SCHEMA

    @staticmethod
    def command(cluster, tables=4):
        return ["sysbench", "oltp_write_only", "--mysql-host=" + cluster.vip, "--mysql-user=" + APP_USER, "--mysql-db=" + SCHEMA,
                "--mysql-password=" + cluster.app_password, "--tables=%d" % tables, "--table-size=200000"]


class Pgbench:
    GRANT = "GRANT ALL ON SCHEMA public TO " + APP_USER
    FILL = ("--initialize", "--quiet", "--scale=20")
    WRITE = ("--no-vacuum", "--client=%d" % SESSIONS, "--time=3600")
    UPDATE = "UPDATE public.pgbench_accounts SET abalance = abalance + 1"

    @staticmethod
    def command(cluster):
        return ["env", "PGPASSWORD=" + cluster.app_password, "PGDATABASE=postgres", tool("pgbench"), "-h", cluster.vip, "-U", APP_USER]


def program_for(cluster):
    return Pgbench if cluster.kind == "postgresql" else Sysbench


def fill(cluster, **size):
    program = program_for(cluster)
    cluster.wait_primary().server.query(program.GRANT)
    result = cluster.client.run_command(*program.command(cluster, **size), *program.FILL)
    if result.returncode != 0:
        raise BedError("the tables cannot be filled: " + result.stdout + result.stderr)


@contextlib.contextmanager
def oltp(cluster, _primary):
    """16 sessions write at full speed"""
    program = program_for(cluster)
    with open(cluster.client.file("log/load.log", ""), "w") as log:
        load = cluster.run.spawn(cluster.client.enter(*program.command(cluster), *program.WRITE), stdout=log, stderr=subprocess.STDOUT)
    sleep_ms(1000 * LOAD_S)
    if load.poll() is not None:
        raise BedError("the load ended before the event: " + cluster.client.log("load")[-2000:])
    yield
    load.kill()
    load.wait()


@contextlib.contextmanager
def batch(cluster, primary):
    """just after UPDATEs of a whole table"""
    end = time.monotonic() + LOAD_S
    while time.monotonic() < end:
        primary.server.query(program_for(cluster).UPDATE, timeout_s=600)
    yield


@contextlib.contextmanager
def amid(cluster, primary):
    """at a random moment amid such UPDATEs"""
    over = threading.Event()

    def update():
        with contextlib.suppress(*ERRORS):
            while not over.is_set():
                primary.server.query(program_for(cluster).UPDATE, timeout_s=600)
    session = threading.Thread(target=update, daemon=True)
    session.start()
    sleep_ms(1000 * random.uniform(LOAD_S / 2, LOAD_S * 3 / 2))
    if not session.is_alive():
        raise BedError("the load ended before the event")
    yield
    over.set()
    session.join(60)


LOADS = {"oltp": oltp, "batch": batch, "amid": amid}


def wait_caught_up(cluster):
    """Returns the primary."""
    cluster.wait_in_sync(240)
    primary = cluster.wait_primary(120)
    settle(cluster.other(primary).server, primary.server, 240)
    return primary


def one_round(cluster, load, name, record=False):
    event, old = events.EVENTS[name], wait_caught_up(cluster)
    recorder = recording.Recorder(cluster.other(old)) if record else None
    with light.LightClient(cluster.client, lambda: light.to_vip(cluster)) as client, LOADS[load](cluster, old):
        if not cluster.has_vip(old):
            raise BedError("the load alone made the primary change\n" + cluster.describe())
        # the status can take a moment, in which the backlog shrinks
        predicted_ms = (cluster.status(old) or {}).get("takeover_ms") if name == PREDICTED_EVENT else None
        if recorder:
            recorder.stop()
        waited_ms = client.wait_through(lambda: event.begin(cluster, old, cluster.other(old)))
    lost = client.lost(cluster.wait_primary(120).server)
    event.end(cluster, old)
    return Round(waited_ms, predicted_ms, lost, recorder and recorder.inputs())


def ratio(found):
    return found.predicted_ms / found.waited_ms


def words(name, found):
    text = "waited_ms=%.0f lost=%d" % (found.waited_ms, found.lost)
    if name != PREDICTED_EVENT:
        return text
    return text + (" predicted_ms=unknown" if found.predicted_ms is None else " predicted_ms=%d ratio=%.2f" % (found.predicted_ms, ratio(found)))


def prediction_cells(rounds):
    """Every round must meet the goal."""
    known = [found for found in rounds if found.predicted_ms is not None]
    met = len(known) == len(rounds) and all(1 / PREDICTION_FACTOR <= ratio(found) <= PREDICTION_FACTOR for found in known)
    return [summary([found.predicted_ms for found in known]), summary([found.waited_ms for found in rounds]),
            ", ".join("unknown" if found.predicted_ms is None else "%.2f" % ratio(found) for found in rounds),
            "within a factor of %d: %s" % (PREDICTION_FACTOR, "met" if met else "MISSED")]


class Bench:
    def __init__(self, loads, names, count, folder=None):
        self.loads, self.names, self.count = loads or list(LOADS), names, count
        self.folder = folder  # for recordings
        self.found, self.problems = {}, []  # (server, load, event) -> [Round]

    def cases(self):
        if set(self.loads) - set(LOADS) or set(self.names or ()) - set(EVENTS):
            raise BedError("PARTS=busy takes LOADS=%s and EVENTS=%s" % (",".join(LOADS), ",".join(EVENTS)))
        return [(load, name) for load in self.loads for name in self.names or EVENTS if self.names or (load, name) in CASES]

    def measure(self, server):
        cases, kind = self.cases(), SERVERS[server].KIND
        with host.Run("release", "bench") as run:
            cluster = Cluster(run, kind=kind, server_class=SERVERS[server], server_extra=SIZES[kind],
                              log_level="debug" if self.folder else "info")
            cluster.begin(writer=False)
            fill(cluster)
            try:
                for load, name in cases:
                    self.measure_case(cluster, server, load, name)
                wait_caught_up(cluster)
            except (BedError, *ERRORS):
                self.note(server, cluster.damage())  # a corrupt index stops an applier
                raise
            cluster.end_writing()
            sights = cluster.sights()
            self.note(server, sights.two_addresses()[:5] + sights.two_writers()[:5] + cluster.damage())

    def measure_case(self, cluster, server, load, name):
        rounds = self.found[server, load, name] = []
        for number in range(1, self.count + 1):
            record = self.folder and name == PREDICTED_EVENT
            rounds.append(one_round(cluster, load, name, record))
            if record:
                recording.save(self.folder, "%s-%s" % (server, load), "%s, %s" % (name_of(server), LOADS[load].__doc__), rounds[-1])
            print("bench: busy server=%s load=%s event=%s round=%d %s" % (server, load, name, number, words(name, rounds[-1])), flush=True)
        self.note(server, ["%s, %s: %d acknowledged rows are lost" % (load, name, found.lost) for found in rounds if found.lost])

    def note(self, server, problems):
        for problem in problems:
            print("bench: PROBLEM: %s: %s" % (server, problem), flush=True)
        self.problems += problems

    def print_tables(self):
        if not self.found:
            return
        print("\n| load | event | server | the light client waits | goal | lost rows |\n" + "| --- " * 6 + "|")
        for (server, load, name), rounds in self.found.items():
            waits, goal = [found.waited_ms for found in rounds], CASES.get((load, name), {}).get(server)
            verdict = "%d: %s" % (goal, "met" if statistics.median(waits) <= goal else "MISSED") if goal else "-"
            print("| %s | %s | %s | %s | %s | %d |" % (LOADS[load].__doc__, events.EVENTS[name].__doc__, name_of(server), summary(waits), verdict,
                                                       sum(found.lost for found in rounds)))
        predicted = [(server, load, rounds) for (server, load, name), rounds in self.found.items() if name == PREDICTED_EVENT]
        if predicted:
            print("\n| the primary's host is lost | server | predicted | happened | predicted / happened | goal |\n" + "| --- " * 6 + "|")
        for server, load, rounds in predicted:
            print("| %s |" % " | ".join([LOADS[load].__doc__, name_of(server), *prediction_cells(rounds)]))
        print("\nMilliseconds: median (smallest-largest) of %d rounds, each after %d s of its load. The light client writes every %d ms, which "
              "is a part of its wait." % (self.count, LOAD_S, light.PACE_MS))
