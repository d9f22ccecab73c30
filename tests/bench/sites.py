"""`make bench PARTS=sites`: what sites that are 10 ms apart cost, each figure beside its goal. The clients reach the primary without delay."""

import contextlib
import statistics

import cost
from bed import host, wire
from bed.cluster import sleep_ms
from bed.host import BedError, wait_for
from bed.sites import LAYOUTS, layout, round_trip_ms
from galera import served
from rounds import REST_MS, ROUNDS_PER_CLUSTER, name_of, new_cluster, summary, wait_applied

EVENTS = ("commit", "primary_site", "other_site", "distant")
DISTANT = "db3 db4"
SECONDS = 3  # of each measurement of commits
ROUND_TRIPS_GOAL, DISTANT_GOAL_PERCENT = 1.2, 5
OUTAGE_GOAL_MS = 1000 + 500  # the election timeout of `lan`, and that much more
OUTAGES = {"primary_site": "the primary's site loses power", "other_site": "the other site loses power"}


@contextlib.contextmanager
def ready_for_commits(server, **options):
    with host.Run("release", "bench") as run:
        cluster = new_cluster(run, server, **options)
        cluster.start()
        primary = cluster.wait_primary(60)
        wait_for("the tables can be made", cluster._try_schema, 20)
        primary.server.query(cost.TABLE % primary.server.COUNTER)
        cluster.wait_in_sync(90)
        if cluster.sites:
            cluster.wait_sites_known()
        yield cluster


def commit_rounds(cluster, rounds):
    """{sessions: [what commits.c found]}. Each run begins without a backlog, and counts only if the commit rule stayed as it was."""
    primary, found = cluster.primary(), {sessions: [] for sessions in cost.SESSIONS}
    cost.measure(cluster, cluster.vip, max(cost.SESSIONS), 1)  # warms the servers up
    for sessions in cost.SESSIONS * rounds:
        for node in cluster.others(primary):
            wait_for("%s has applied all" % node.name, lambda: node.server.same_as(primary.server), 120, 0.1)
        rule = cluster.known_status()["sync"]
        found[sessions].append(cost.measure(cluster, cluster.vip, sessions, SECONDS))
        if not rule["acks"] or cluster.known_status()["sync"] != rule:
            raise BedError("the commit rule did not stay: %s, then %s" % (rule, cluster.known_status()["sync"]))
    return found


def add_plain_replica(cluster, name):
    """In the distant site, and unknown to mha4rdb."""
    primary = cluster.primary()
    plain = cluster.add_data_host(name, None, "west").server
    plain.start()
    plain.follow_by_hand(primary.server, acknowledges=False)


class Bench:
    def __init__(self, events, rounds):
        self.events, self.rounds, self.rows = events or EVENTS, rounds, []

    def add(self, server, title, measured, median, goal):
        self.rows.append("| %s | %s | %s | %g: %s |" % (title, name_of(server), measured, goal, "met" if median <= goal else "MISSED"))
        print("bench: sites " + self.rows[-1], flush=True)

    def measure(self, server):
        if set(self.events) - set(EVENTS):
            raise BedError("with sites, EVENTS takes some of " + ", ".join(EVENTS))
        if "commit" in self.events:
            self.commits(server)
        self.outages(server, [name for name in OUTAGES if name in self.events])
        if "distant" in self.events:
            self.distant(server)

    def commits(self, server):
        """The same five hosts, in one site and in three."""
        with ready_for_commits(server, **{**LAYOUTS["2+2"], "sites": None}) as cluster:
            within = commit_rounds(cluster, self.rounds)
        with ready_for_commits(server, **LAYOUTS["2+2"]) as cluster:
            trip_ms = round_trip_ms(cluster["db1"].host, cluster["db3"].host)
            apart = commit_rounds(cluster, self.rounds)
        for sessions in cost.SESSIONS:
            near, far = ([run["p50_us"] / 1000 for run in found[sessions]] for found in (within, apart))
            trips = (statistics.median(far) - statistics.median(near)) / trip_ms
            self.add(server, "a commit, %d at a time: more round trips" % sessions,
                     "%.2f of %.1f ms; %s ms against %s" % (trips, trip_ms, summary(far, "%.1f"), summary(near, "%.1f")), trips, ROUND_TRIPS_GOAL)

    def outages(self, server, names):
        gaps, plan = {name: [] for name in names}, names * self.rounds
        for first in range(0, len(plan), ROUNDS_PER_CLUSTER):
            with host.Run("release", "bench") as run:
                cluster = new_cluster(run, server, **LAYOUTS["2+2"])
                cluster.begin(pace_ms=2)
                cluster.wait_sites_known()
                for name in plan[first:first + ROUNDS_PER_CLUSTER]:
                    gaps[name].append(self.lose_site(cluster, name == "primary_site"))
                    print("bench: %s sites %s: round %d: %.0f ms" % (server, name, len(gaps[name]), gaps[name][-1]), flush=True)
                if problems := cluster.judge():
                    raise BedError("; ".join(problems[:10]))
        for name in names:
            self.add(server, OUTAGES[name] + ": ms without a write", summary(gaps[name]), statistics.median(gaps[name]), OUTAGE_GOAL_MS)

    @staticmethod
    def lose_site(cluster, primarys):
        sleep_ms(REST_MS)
        home = cluster.wait_primary().site
        site = next(site for site in cluster.sites.values() if site.data and (site is home) == primarys)
        begun = wire.now_ns()
        site.power_off()
        served(cluster)
        cluster.wait_in_sync(60, least=2)  # a later stall, while the rule changes again, counts too
        begin, end = cluster.writes().gap_after(begun)
        site.power_on()
        cluster.wait_in_sync(180)
        wait_applied(cluster)
        return (end - begin) / 1e6

    def distant(self, server):
        """New clusters in each round, in turns: the machine drifts by more than the goal."""
        rates = {}
        for number in range(self.rounds):
            for west in (DISTANT, "") if number % 2 else ("", DISTANT):
                with ready_for_commits(server, **layout(east="db1 db2 arb", west=west, distant="west")) as cluster:
                    for name in () if west else DISTANT.split():
                        add_plain_replica(cluster, name)
                    for sessions, (run,) in commit_rounds(cluster, 1).items():
                        rates.setdefault((west, sessions), []).append(run["per_second"])
                        print("bench: %s sites distant: round %d: replica=%s sessions=%d per_second=%.0f"
                              % (server, number + 1, "member" if west else "plain", sessions, run["per_second"]), flush=True)
        for sessions in cost.SESSIONS:
            ours, plain = rates[DISTANT, sessions], rates["", sessions]
            percent = 100 * (1 - statistics.median(ours) / statistics.median(plain))
            self.add(server, "two distant replicas beside two plain ones, %d at a time: %% fewer commits" % sessions,
                     "%.1f; %s a second against %s" % (percent, summary(ours), summary(plain)), percent, DISTANT_GOAL_PERCENT)

    def print_table(self):
        if self.rows:
            print("\n| sites, 10 ms apart | server | measured | goal |\n| --- | --- | --- | --- |\n" + "\n".join(self.rows))
            print("\nMedian (smallest-largest) of %d rounds. The goals are for the medians." % self.rounds)
