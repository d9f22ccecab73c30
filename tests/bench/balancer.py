"""`make bench PARTS=balancer`: the rounds of PARTS=events through HAProxy, with what `mhactl client-config haproxy` prints and the default
settings. Each host has a subnet of its own, and there is no virtual IP. HAProxy runs on the clients' host."""

import copy
import statistics

import clients
import events
import rounds
from bed import host, ordinary
from bed.cluster import sleep_ms
from routed import CloudCluster
from test_gate import cluster_with_gates, start_haproxy

GOALS_MS = {"database_killed": 400, "switchover": 400, "host_cut": 1500}  # for the median


class Rounds(clients.Rounds):
    def end(self, name, event, new, begun, served):
        """No client depends on its own kernel to get past a dead host, so all of them count."""
        answered = copy.copy(event)
        answered.silent = False
        super().end(name, answered, new, begun, served)


class Bench:
    def __init__(self, names, count, drivers):
        self.names, self.count, self.drivers = [name for name in names or GOALS_MS if name in GOALS_MS], count, drivers
        self.rows, self.problems = [], []

    def measure(self, server):
        seen = Rounds(ordinary.speaking_to(rounds.SERVERS[server].KIND, self.drivers))
        gaps, problems = {name: [] for name in self.names}, []
        plan = [name for name in self.names for _ in range(self.count)]
        for first in range(0, len(plan), rounds.ROUNDS_PER_CLUSTER):
            problems += self.on_one_cluster(server, plan[first:first + rounds.ROUNDS_PER_CLUSTER], seen, gaps)
        for problem in problems + seen.hung():
            print("bench: PROBLEM: %s" % problem, flush=True)
            self.problems.append(problem)
        self.rows += [(name, server, gaps[name], seen.found.get((name, None), clients.Event())) for name in self.names]

    @staticmethod
    def on_one_cluster(server, plan, seen, gaps):
        """Returns what did not hold."""
        kind = rounds.SERVERS[server]
        with host.Run("release", "bench") as run:
            cluster = cluster_with_gates(lambda: CloudCluster(run, kind=kind.KIND, server_class=kind, server_extra=kind.DEFAULT_SIZES))
            cluster.begin(writer=False)
            start_haproxy(cluster)
            cluster.start_writer(pace_ms=2)
            sleep_ms(500)
            seen.use(cluster)
            for name in plan:
                gaps[name].append(rounds.one_round(cluster, seen, name)[0])
                print("bench: %s balancer %s: round %d: %.0f ms, of which the cluster's own change took %.0f" % (
                    server, name, len(gaps[name]), gaps[name][-1], cluster.known_status()["history"][-1]["phases_us"]["total"] / 1000), flush=True)
            return cluster.judge() + rounds.missing_rows(seen)

    def print_table(self):
        if not self.rows:
            return
        print("\n| event | server | the outage | ordinary writers wait | long queries hear of it | goal |\n" + "| --- " * 6 + "|")
        for name, server, gaps, seen in self.rows:
            medians = [statistics.median(waits) for waits in (gaps, seen.writers.waits) if waits]
            met = max(medians) <= GOALS_MS[name] and not seen.writers.hung + seen.waiters.hung
            print("| %s | %s | %s | %s | %s | %d: %s |" % (events.EVENTS[name].__doc__, rounds.name_of(server), rounds.summary(gaps),
                                                           seen.writers.cell(), seen.waiters.cell(), GOALS_MS[name], "met" if met else "MISSED"))
        print("\nMilliseconds through HAProxy, in %d rounds: the outage as median (smallest-largest), the others as median (longest) of so many "
              "clients. The goals are for the medians, and no client may hang." % self.count)
