"""`make bench PARTS=addresses`, with the default settings.

ipv6     How long ordinary clients wait on IPv6 alone and on IPv4. A round is one of PARTS=events. Two clusters take turns; while one has its
         round, the other one's writer and watcher stand still.
readers  How long ordinary clients that read at a reader address wait when its replica fails, while the writer writes.
"""

import contextlib
import signal
import statistics

import clients
import events
import rounds
from bed import host, ordinary, wire
from bed.cluster import Cluster, sleep_ms
from bed.host import wait_for

COMPARED = ("switchover", "database_killed", "host_cut")
FAMILIES = ("ipv4", "ipv6")
LONGER_MAX = 0.10
UNREAD_MS = 300  # while readers come back: reading their notes would be a part of their wait
# event -> what it is for readers, and the goal for their median wait
READERS = {"database_killed": ("kill -9 of the replica's server", 300), "host_cut": ("the replica's host is off the network", None)}
FORMS = {"the primary": {"data": ("db1", "db2"), "arbiter": "arb"}, "another replica": {"data": ("db1", "db2", "db3"), "arbiter": None}}


def signal_instruments(cluster, number):
    cluster.client.signal("writer", number)
    cluster.watch.send_signal(number)


@contextlib.contextmanager
def its_turn(cluster):
    signal_instruments(cluster, signal.SIGCONT)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    yield
    signal_instruments(cluster, signal.SIGSTOP)


def in_turns(server, name, numbers, seen):
    """These rounds on each family; `seen`: family -> clients.Rounds. Returns what did not hold."""
    with contextlib.ExitStack() as stack:
        clusters, problems = {}, []
        for family in FAMILIES:
            cluster = clusters[family] = rounds.new_cluster(stack.enter_context(host.Run("release", "bench")), server, "lan", [name], family)
            cluster.begin(pace_ms=2)
            seen[family].use(cluster)
            signal_instruments(cluster, signal.SIGSTOP)
        for number in numbers:
            for family in FAMILIES if number % 2 else reversed(FAMILIES):
                before = len(seen[family].found.get((name, None), clients.Event()).writers.waits)
                with its_turn(clusters[family]):  # it rests through the other one's round too
                    rounds.one_round(clusters[family], seen[family], name, rounds.REST_MS / 2)
                print_round(server, "%s on %s" % (name, family), number, seen[family].found[name, None].writers.waits[before:])
        for family, cluster in clusters.items():
            signal_instruments(cluster, signal.SIGCONT)
            problems += ["%s: %s" % (family, problem) for problem in cluster.harm() + rounds.missing_rows(seen[family])]
        return problems


def print_round(server, what, number, waits):
    print("bench: %s %s: round %d: clients waited %s ms" % (server, what, number, ", ".join("%.0f" % ms for ms in waits) or "-"), flush=True)


def reader_round(cluster, readers, event, seen):
    """Returns what did not hold. One that connects to a dead host waits for its own kernel, so only those that were connected count there."""
    primary = cluster.wait_primary()

    def on_a_replica():
        holders = cluster.holders(readers.read_at)
        return len(holders) == 1 and holders[0] is not primary and holders[0]

    old = wait_for("a replica has the reader address", on_a_replica, 60)
    heir = next((node for node in cluster.others(primary) if node is not old), primary)
    sleep_ms(rounds.REST_MS)
    readers.start()
    begun = wire.now_ns()
    event.begin(cluster, old, heir)
    new = wait_for("another node has the reader address", lambda: [n for n in cluster.holders(readers.read_at) if n is not old], 30)[0]
    moved = wire.now_ns()
    sleep_ms(UNREAD_MS)
    readers.wait_served(moved)
    for number, client in readers.notes().items():
        if not event.silent or number - readers.first_of(readers.drivers[0]) < clients.COUNTS["writers"]:
            seen.add(client.silence_ms(begun) if client.written_after(moved) else None)
    readers.end()
    event.end(cluster, old)
    cluster.wait_in_sync(120)
    return [] if new is heir else ["the reader address went to %s, not to %s" % (new.name, heir.name)]


class Bench:
    def __init__(self, names, count, drivers):
        self.names, self.numbers, self.drivers = names or COMPARED, range(1, count + 1), drivers
        self.families, self.readers, self.problems = {}, {}, []

    def batches(self):
        return [self.numbers[first:first + rounds.ROUNDS_PER_CLUSTER] for first in range(0, len(self.numbers), rounds.ROUNDS_PER_CLUSTER)]

    def note(self, problems):
        for problem in problems:
            print("bench: PROBLEM: %s" % problem, flush=True)
        self.problems += problems

    def compare_families(self, server):
        drivers = ordinary.speaking_to(rounds.SERVERS[server].KIND, self.drivers)
        if not drivers:
            self.note(["none of the drivers speaks to %s, so IPv6 cannot be compared with IPv4" % server])
            return
        for name in (name for name in COMPARED if name in self.names):
            seen = {family: clients.Rounds(drivers) for family in FAMILIES}
            for numbers in self.batches():
                self.note(in_turns(server, name, numbers, seen))
            self.note(["%s: %s" % (family, problem) for family in FAMILIES for problem in seen[family].hung()])
            self.families[server, name] = [seen[family].found[name, None].writers for family in FAMILIES]

    def measure_readers(self, server):
        for name in (name for name in READERS if name in self.names):
            for heir in FORMS:
                seen = self.readers[server, name, heir] = clients.Seen()
                for numbers in self.batches():
                    self.reader_rounds(server, name, heir, numbers, seen)
                self.note(["%s: %d readers wait for ever" % (name, seen.hung)] * bool(seen.hung))

    def reader_rounds(self, server, name, heir, numbers, seen):
        kind = rounds.SERVERS[server]
        with host.Run("release", "bench") as run:
            cluster = Cluster(run, kind=kind.KIND, server_class=kind, server_extra=kind.DEFAULT_SIZES, readers=[run.network.prefix + "20"],
                              **FORMS[heir])
            cluster.begin()
            readers = ordinary.Clients(cluster, ordinary.speaking_to(kind.KIND, ("c", "libpq")), pace_ms=clients.PACE_MS,
                                       read_at=cluster.readers[0], **{**clients.COUNTS, "waiters": 0})
            for number in numbers:
                before = len(seen.waits)
                self.note(reader_round(cluster, readers, events.EVENTS[name], seen))
                print_round(server, "readers, %s, on to %s" % (name, heir), number, seen.waits[before:])
            self.note(cluster.harm())

    def print_tables(self):
        if self.families:
            print("\n| event | server | IPv4 | IPv6 | longer by | goal |\n" + "| --- " * 6 + "|")
        for (server, name), (four, six) in self.families.items():
            longer = statistics.median(six.waits) / statistics.median(four.waits) - 1 if four.waits and six.waits else float("nan")
            print("| %s | %s | %s | %s | %+.0f %% | %.0f %%: %s |" % (
                events.EVENTS[name].__doc__, rounds.name_of(server), four.cell(), six.cell(), 100 * longer, 100 * LONGER_MAX,
                "met" if longer <= LONGER_MAX and not six.hung else "MISSED"))
        if self.readers:
            print("\n| event | server | the address goes to | readers wait | goal |\n" + "| --- " * 5 + "|")
        for (server, name, heir), seen in self.readers.items():
            title, goal = READERS[name]
            verdict = "%d: %s" % (goal, "met" if seen.meets((goal, float("inf"))) else "MISSED") if goal else "-"
            print("| %s | %s | %s | %s | %s |" % (title, rounds.name_of(server), heir, seen.cell(), verdict))
        if self.families or self.readers:
            print("\nMilliseconds, median (longest) of so many ordinary clients in %d rounds; the goals are for the median. Each client sends a "
                  "statement every %d ms, which is a part of its wait." % (len(self.numbers), clients.PACE_MS))
