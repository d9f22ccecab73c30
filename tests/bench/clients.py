"""What ordinary clients (bed/ordinary.py) see of the bench's events. The outage itself is measured by the bed's writer."""

import statistics

from bed import ordinary

MS = 1e6
# Few, and of one driver at a time: they share the processors with the three hosts, which would wait for them.
COUNTS = {"writers": 4, "short": 1, "waiters": 2}
PACE_MS = 20
ELECTION_MS = {"lan": 1000}  # of the profiles for which a dead host has a goal


class Seen:
    """Of some clients, over all rounds: milliseconds, and how many hang for ever."""

    def __init__(self):
        self.waits, self.hung = [], 0

    def add(self, ms):
        if ms is None:
            self.hung += 1
        else:
            self.waits.append(ms)

    def words(self, name):
        """For the bench's lines."""
        words = "%s=%d " % (name, len(self.waits) + self.hung)
        if self.waits:
            words += "%s_median_ms=%.0f %s_max_ms=%.0f " % (name, statistics.median(self.waits), name, max(self.waits))
        return words + "%s_hung=%d" % (name, self.hung)

    def cell(self):
        """For the table."""
        if not self.waits:
            return "all hang" if self.hung else "-"
        return "%.0f (%.0f) of %d%s" % (statistics.median(self.waits), max(self.waits), len(self.waits) + self.hung,
                                        ", %d hang" % self.hung if self.hung else "")

    def meets(self, goal):
        return not self.hung and statistics.median(self.waits) <= goal[0] and max(self.waits) <= goal[1]


class Event:
    """All rounds of one event. late: writers that tried to connect while a dead host had the address, and depend on their own
    kernel's next attempt. waiters: clients in a long query, until they heard that no answer would come."""

    def __init__(self):
        self.writers, self.late, self.waiters = Seen(), Seen(), Seen()


class Rounds:
    """{(event, driver): Event}; driver None: all of them."""

    def __init__(self, drivers):
        self.drivers = drivers
        self.cluster = self.clients = None
        self.begun = 0
        self.found = {}

    def use(self, cluster):
        """For the rounds that follow."""
        self.cluster = cluster
        self.clients = ordinary.Clients(cluster, self.drivers, pace_ms=PACE_MS, **COUNTS) if self.drivers else None

    def begin(self):
        """The drivers take turns."""
        if self.clients:
            self.clients.drivers = [self.drivers[self.begun % len(self.drivers)]]
            self.begun += 1
            self.clients.start()

    def end(self, name, event, new, begun, served):
        """While the fault lasts: begun when it was made, served when the service was back, on the node `new` if the primary moves."""
        if not self.clients:
            return
        self.clients.wait_served(served, waiters=event.moves)
        announced = min((t for t, mac in self.cluster.sights().announcements if t >= begun and mac == new.host.mac), default=served)
        for number, client in self.clients.notes().items():
            for driver in (None, self.clients.driver_of(number)):
                found = self.found.setdefault((name, driver), Event())
                if self.clients.waits(number):
                    if event.moves:
                        found.waiters.add((client.heard - begun) / MS if client.heard else None)
                    continue
                late = event.silent and any(begun <= t < announced for t in client.attempts)
                (found.late if late else found.writers).add(client.silence_ms(begun) if client.written_after(served) else None)
        self.clients.end()

    def missing(self):
        return self.clients.missing(self.cluster.primary().server) if self.clients else []

    def hung(self):
        """Of those that the cluster knew of. One that was just connecting to a dead host depends on a timeout of its own."""
        return ["%s: %d clients of %s wait for ever" % (name, found.writers.hung + found.waiters.hung, driver)
                for (name, driver), found in self.found.items() if driver and found.writers.hung + found.waiters.hung]

    def report(self, server, version, profile):
        for (name, driver), found in self.found.items():
            print("bench: clients server=%s-%s profile=%s event=%s driver=%s %s%s%s"
                  % (server, version, profile, name, driver or "all", found.writers.words("writers"),
                     " " + found.waiters.words("waiters") if found.waiters.waits or found.waiters.hung else "",
                     " " + found.late.words("late") if found.late.waits or found.late.hung else ""), flush=True)


def available(drivers):
    """Those that this machine has; a line for each other one."""
    found = []
    for driver in drivers:
        problem = ordinary.lacks(driver)
        if problem:
            print("bench: clients with driver=%s are left out: %s" % (driver, problem), flush=True)
        else:
            found.append(driver)
    return found


def verdict(event, profile, seen):
    if not event.goal_ms or not (seen.writers.waits or seen.writers.hung) or (event.silent and profile not in ELECTION_MS):
        return "-"
    goal = [ms + (ELECTION_MS[profile] if event.silent else 0) for ms in event.goal_ms]
    return "%d (%d): %s" % (*goal, "met" if seen.writers.meets(goal) and not seen.waiters.hung else "MISSED")


def print_table(measured, events, names):
    """measured: (server, version, profile) -> Rounds.found"""
    print("\n| event | server | driver | writers wait | goal | long queries hear of it | connecting to a dead host |\n" + "| --- " * 7 + "|")
    for name, event in events.items():
        for column, found in measured.items():
            for driver in (d for d in (None, *ordinary.DRIVERS) if (name, d) in found):
                seen = found[name, driver]
                cells = [driver or "all", seen.writers.cell(), verdict(event, column[2], seen), seen.waiters.cell(), seen.late.cell()]
                print("| %s | %s | %s |" % (event.__doc__.splitlines()[0], names[column], " | ".join(cells)))
    print("\nMilliseconds, median (longest) of so many ordinary clients. Each writes every %d ms, which is a part of its wait." % PACE_MS)
