"""`make ageing`: one cluster with all its services, under a light load and through faults; nothing of ours may grow. See README.md."""

import argparse
import collections
import contextlib
import os
import random
import sys
import threading
import time

import chaos
import flat
import gauges
import plan
from bed.cluster import EVERY_KIND, Cluster
from bed.host import BedError, wait_for
from bed.jobs import SERVICE as JOBS, Client, Queue
from bed.server import ERRORS
from onlookers import add_hooks
from test_gate import add_gate, code

DAY_S = 86400
ROUND_S = (30, 150)  # at least, at most
SAMPLES = 10         # in each round
OUTAGE_MS = 8000     # outlasts Galera's own timeout too
ROUTES = ("/metrics", "/status", "/primary", "/cluster", "/history", "/api/problems", "/nothing")
OUR_LOGS = ("agent", "vipd", "arbiter", "backup", "jobs", "gate", "hooks")
# The test expires the binary logs: the server goes by the times of files, which the hosts' clocks do not move.
SMALL_LOGS = "binlog_expire_logs_seconds = 0\nmax_binlog_size = 256K\nmax_relay_log_size = 128K\n"


def on(host, *kinds):
    return [(kind, host) for kind in kinds]


# The primary before each round, and the faults that take turns in it. A restart would hide a leak, so only db2 loses programs of ours.
# And db1 hands over: after a failover it might be rebuilt, which ends its dbworker.
CYCLE = (
    ("db1", on("db2", "agent_killed", "database_killed", "dbworker_killed", "host_paused")),
    ("db1", on("arb", "host_cut", "host_paused", "link_flap", "lossy_network")),
    ("db1", on("db2", "switchover")),
    ("db2", on("db1", "host_cut", "database_killed", "replication_cut", "cluster_port_cut")),
    ("db2", on("db2", "power_off", "database_killed", "host_cut", "database_stopped")),
    ("db1", on("db2", "vipd_killed", "power_off", "replication_cut", "lossy_network")),
)
LIVE_THROUGHOUT = on("db1", "agent", "dbworker", "vipd", "backup", "jobs", "gate", "hooks") + on("arb", "arbiter", "jobs")

# By how much a floor may rise from quarter to quarter; what is not here may not.
SLACK = {
    "memory, kB": 128,  # the history of changes, which each program holds, is not yet full
    "unnamed files, kB": 64, "processes": 1, "sessions": 1, "files": 8, "our logs in a round, kB": 16,
    "queue, kB": 512,  # nor are the last 200 results, for each of which it sets room aside
    "Raft log and state, kB": 16, "work folders, kB": 64, "our tables, kB": 64,
    "binary log, kB": 512, "relay log, kB": 160, "WAL held back, kB": 128, "copies": 2, "other records": 3,
}
ROWS_KB_A_SECOND = 2  # what the load's rows, which the proof needs, add to all copies together


class Ageing(chaos.Chaos):
    COMMAND = "ageing"
    SERVICES = (chaos.BACKUP, JOBS, "gate", "hooks")
    BACKUP_KEYS = {"keep_days": 1, "full_days": 2, "verify_days": 3}

    def __init__(self, options, run):
        super().__init__(options, run)
        self.round_s = min(max(options.seconds / (flat.PARTS * len(CYCLE)), ROUND_S[0]), ROUND_S[1])
        self.series = collections.defaultdict(list)  # by (measure, host, program or "", pid, reign or 0)
        self.samples = self.logged = self.reign = 0
        self.reigning = None
        self.visits = collections.Counter()
        self.over = threading.Event()

    def announce(self):
        print("ageing: again: make ageing SERVER=%s SECONDS=%d SEED=%d; logs are in %s"
              % (self.options.server, self.options.seconds, self.options.seed, self.run.dir), flush=True)

    # -- the bed --

    def make_cluster(self):
        kind, uid = self.options.server, self.run.users.client
        cluster = Cluster(self.run, kind=kind, clocks=True, server_extra=SMALL_LOGS * (kind != "postgresql"))
        for node in cluster.data:
            with open(os.path.join(node.host.dir, "etc/agent.conf"), "a") as f:
                f.write('hooks_socket = "%s/hooks/hooks.sock";\n' % node.host.dir)
            add_gate(node.host, uid)
            add_hooks(node, uid)
            node.helpers += ["gate", "hooks"]
        return cluster

    def set_up(self):
        super().set_up()
        self.queue = Queue.on_cluster(self.cluster)
        for node in self.cluster.nodes.values():
            node.helpers += [JOBS] + ["scripts"] * bool(node.server)
        self.queue.script("note", 'echo "$MHA4RDB_SCHEDULE_TIME" >>$SHARED/"${MHA4RDB_SCHEDULE:-ordered}"')
        # Half a day away, so that only the days that the test lets pass bring it.
        self.queue.mhactl("schedule", "set", "daily", "0 %d * * *" % ((time.gmtime().tm_hour + 12) % 24), "--zone", "UTC", "script", "note")
        self.first_files = self.backups.copies()[:1] + self.backups.pieces()[:1]
        self.first_copy_kb = gauges.of_repository(self.backups)["repository, kB"]
        threading.Thread(target=self.visit, daemon=True).start()

    def visit(self):
        """Monitoring and an application, also during faults."""
        while not self.over.wait(2):
            for node in self.cluster.data:
                with contextlib.suppress(OSError, IndexError):
                    self.visits["scrapes"] += code(node.host, "/metrics") == 200
                    code(node.host, random.choice(ROUTES))
            with contextlib.suppress(OSError, AssertionError):
                with contextlib.closing(Client(self.cluster.client, self.cluster.vip, timeout_s=2)) as client:
                    self.pass_jobs(client, [os.urandom(200)])

    def pass_jobs(self, client, bodies):
        client.put_many(bodies)
        while isinstance(reply := client.ask("reserve-with-timeout 0"), tuple):
            self.visits["jobs"] += client.ask("delete " + reply[0].split()[1]) == "DELETED"

    def role(self, fault):
        return self.cluster[fault.role]

    # -- rounds --

    def insist(self, *arguments):
        """Just after a fault a command may be refused."""
        results = []

        def done():
            results.append(self.cluster.mhactl(*arguments, node=self.cluster["db1"], timeout_s=300))
            return results[-1].returncode == 0
        try:
            wait_for("mhactl " + " ".join(arguments), done, chaos.SERVES_S, 2)
        except BedError as e:
            self.violation("%s: %s%s" % (e, results[-1].stdout, results[-1].stderr))

    def disturb(self, number):
        primary, turns = CYCLE[number % len(CYCLE)]
        kind, host = turns[(self.options.seed + number // len(CYCLE)) % len(turns)]
        if self.options.server == "galera" and (kind, host) == ("database_killed", "db1"):  # its launcher would end too
            kind = "host_cut"
        if self.holder().name != primary:
            self.insist("switchover", "--to", primary)
            self.wait_in_sync()
        self.run_step(plan.Step(number + 1, [plan.Fault(kind, host, 0, OUTAGE_MS, random.Random(self.options.seed + number).random())], 0, True))
        self.wait_serves()
        self.wait_in_sync()

    def pass_day(self, day):
        """With it come a copy, pruning and the schedule's run."""
        if self.options.server == "postgresql":  # as on any real day: a copy needs the WAL from its checkpoint's segment on
            self.holder().server.query("SELECT pg_switch_wal(); CHECKPOINT")
        for node in self.cluster.nodes.values():
            node.clock.jump(day * DAY_S)
        for node in self.cluster.data * (self.options.server != "postgresql"):
            with contextlib.suppress(*ERRORS):  # a copy may hold a lock against it
                node.server.query("PURGE BINARY LOGS BEFORE FROM_UNIXTIME(%d)" % (time.time() - 2 * self.round_s))
        self.insist("job", "run", "script", "note", "--on", "each", "--wait")
        self.insist("verify")
        # Enough for a snapshot. The queue's log, which is in memory too, would otherwise take hours to get there.
        with contextlib.suppress(OSError, AssertionError), contextlib.closing(Client(self.cluster.client, self.cluster.vip)) as client:
            for _ in range(40):
                self.pass_jobs(client, [bytes(60000)])

    def logs(self):
        return {"%s of %s" % (name, node.name): node.host.log(name) for node in self.cluster.nodes.values() for name in OUR_LOGS}

    def sample(self, logged_kb):
        found = {("", "", 0): {**gauges.of_repository(self.backups), "our logs in a round, kB": logged_kb}}
        for node in self.cluster.nodes.values():
            everybody = gauges.processes(node.host)
            found[node.name, "", 0] = gauges.of_host(node, everybody)
            found.update({(node.name, *who): values for who, values in gauges.of_programs(everybody).items()})
        self.samples += 1
        self.reign += self.holder() is not self.reigning
        self.reigning = self.last_primary
        with open(os.path.join(self.run.dir, "samples.tsv"), "a") as f:
            for whose, values in found.items():
                for measure, value in values.items():
                    # Also while one primary lasts: a change of roles may give back what would grow for months without it.
                    for reign in (0, self.reign) if whose[0] else (0,):
                        self.series[(measure, *whose, reign)].append(value)
                    print(self.samples, measure, *whose, value, sep="\t", file=f)

    def go(self):
        begun, rounds = time.monotonic(), max(len(CYCLE), round(self.options.seconds / self.round_s))
        for number in range(rounds):
            self.disturb(number)
            self.pass_day(number + 1)
            before, self.logged = self.logged, sum(map(len, self.logs().values())) // 1024
            calm_s = max(begun + (number + 1) * self.round_s - time.monotonic(), self.round_s / 3)
            for _ in range(SAMPLES):
                time.sleep(calm_s / SAMPLES)
                self.sample(self.logged - before)
        self.wait_in_sync()
        self.judge_growth((time.monotonic() - begun) / rounds)
        self.judge_services(rounds)
        self.judge_rest()
        self.over.set()

    # -- the account --

    def judge_growth(self, day_s):
        """Prints the table: of all hosts, and of all processes of a program, the one that rose most."""
        # The repository holds two to four days.
        slack = {**SLACK, "pieces": 2 * day_s, "repository, kB": 2 * self.first_copy_kb + 8 * day_s +
                 ROWS_KB_A_SECOND * self.options.seconds / flat.PARTS}
        judged = {key: values for key, values in self.series.items() if flat.floors(values)}
        table = collections.defaultdict(dict)
        for key in sorted(judged, key=lambda key: (flat.rise(judged[key]), max(judged[key]), len(judged[key]))):
            table[key[2]][key[0]] = judged[key]
        of_hosts = table.pop("")
        measures = sorted(table["agent"])
        print("\n%-24s%8s" % ("floor: 2nd > 4th quarter", "lived") + "".join("%19s" % measure for measure in measures))
        for program, row in sorted(table.items()):
            longest = max(len(values) for key, values in judged.items() if key[2] == program)
            print("%-24s%7d%%" % (program, 100 * longest // self.samples) +
                  "".join("%19s" % ("%d > %d" % tuple(flat.floors(row[measure])[1::2])) for measure in measures))
        print("\n%-24s%32s%8s%8s" % ("", "floor in each quarter", "peak", "slack"))
        for measure, values in sorted(of_hosts.items()):
            print("%-24s" % measure + "%8d" * 6 % (*flat.floors(values), max(values), slack.get(measure, 0)))
        for (measure, host, program, *_), values in judged.items():
            if flat.rise(values) > slack.get(measure, 0):
                self.problem("it grows: %s: %s" % (" ".join(filter(None, (host, program, measure))), flat.floors(values)))
        lived = {(key[2], key[1]) for key, values in judged.items() if len(values) == self.samples}
        if "rebuilding the database" in self.cluster["db1"].host.log("agent"):  # on a busy machine it may have lost its role
            lived.add(("dbworker", "db1"))
        for program, host in sorted(set(LIVE_THROUGHOUT) - lived):
            self.problem("%s of %s did not live through the whole run" % (program, host))

    def judge_services(self, days):
        """What was never busy would be flat too."""
        wait_for("the schedule has run each day", lambda: len(self.queue.shared("daily")) >= days, 30)
        runs = self.queue.shared("daily")
        if len(runs) != days or len(set(runs)) != days:
            self.problem("in %d days the schedule ran for %s" % (days, runs))
        self.backups.wait("the first copy and piece have expired", lambda: not any(map(os.path.exists, self.first_files)), chaos.IN_SYNC_S)
        self.log("%d days; %d scrapes; %d jobs of applications; %d kB of logs" % (days, self.visits["scrapes"], self.visits["jobs"], self.logged))
        if min(self.visits["scrapes"], self.visits["jobs"]) < self.options.seconds / 10:
            self.problem("too few scrapes or jobs were served")

    def judge_rest(self):
        """Without faults, no program of ours logs anything for half a round."""
        before, since, end = self.logs(), time.monotonic(), time.monotonic() + 2 * self.round_s
        while time.monotonic() < since + self.round_s / 2:
            time.sleep(1)
            now = self.logs()
            for name in (name for name in now if now[name] != before[name]):
                since = time.monotonic()
                if since > end:
                    return self.problem("the log of %s never rests: %s" % (name, now[name].splitlines()[-1]))
            before = now

    def close(self):
        self.over.set()
        super().close()


def main():
    arguments = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    arguments.add_argument("--seconds", default="3600")
    arguments.add_argument("--seed", default="0", help="chooses the faults; 0: one is drawn and told")
    arguments.add_argument("--server", choices=tuple(EVERY_KIND), default="mariadb")
    arguments.add_argument("--keep-logs", action="store_true", help="keep the logs and samples.tsv of a good run, too")
    arguments.parse_args()
    os.environ.setdefault("BED_TRY_EVERY_MS", "400")
    return chaos.main(Ageing, ["--seconds=3600", "--workers=1,1,1", "--pace-ms=400", *sys.argv[1:]])


if __name__ == "__main__":
    sys.exit(main())
