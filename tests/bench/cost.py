"""What the commit rule costs a client, and what the programs cost at rest."""

import contextlib
import os
import re
import time

from bed import host
from bed.cluster import KINDS, VIP, Cluster, sleep_ms
from bed.host import BedError, wait_for
from bed.server import APP_USER, create_schema
from rounds import new_cluster, summary

SESSIONS = (1, 16)
UNSYNCED_SESSIONS, UNSYNCED_ROUNDS, UNSYNCED_SECONDS, UNSYNCED_GOAL = (16, 64), 5, 4, 1.8
TABLE = "CREATE TABLE shop.commits (id %s PRIMARY KEY, session INT NOT NULL, note VARCHAR(64) NOT NULL)"


def measure(cluster, address, sessions, seconds):
    """{name: number} of one run of commits.c on the client's host."""
    program = cluster.run.program("tests/bench/commits" + "-libpq" * (cluster.kind == "postgresql"))
    result = cluster.client.run_command(program, address, str(cluster.port), APP_USER, cluster.app_password, "shop", str(sessions), str(seconds))
    if result.returncode != 0:
        raise BedError("commits: " + result.stdout + result.stderr)
    return {name: float(value) for name, value in (word.split("=") for word in result.stdout.split())}


def report(server, rule, found, sessions):
    print("bench: cost server=%s rule=%s sessions=%d %s"
          % (server, rule.replace(" ", "_"), sessions, " ".join("%s=%.0f" % item for item in found.items())), flush=True)
    return {"server": server, "rule": rule, "sessions": sessions, **found}


def by_hand(server, seconds, waits, rule):
    """The same two servers with the replication that they have by themselves, and no mha4rdb anywhere."""
    with host.Run("release", "bench") as run:
        cluster = new_cluster(run, server)
        first, second = [n.server for n in cluster.data]
        for one in (first, second):
            one.start()
        first.lead_by_hand(semi_sync=waits)
        second.follow_by_hand(first)
        create_schema(first)
        first.query(TABLE % first.COUNTER)
        wait_for("the replica has the table", lambda: second.same_as(first), 20)
        return [report(server, rule, measure(cluster, first.host.address, n, seconds), n) for n in SESSIONS]


def with_rule(server, seconds, data, rule):
    with host.Run("release", "bench") as run:
        cluster = new_cluster(run, server, data=data, arbiter="arb" if len(data) == 2 else None)
        cluster.start()
        primary = cluster.wait_primary(60)
        wait_for("the tables can be made", cluster._try_schema, 20)
        primary.server.query(TABLE % primary.server.COUNTER)
        cluster.wait_in_sync(90)
        sleep_ms(500)
        return [report(server, rule, measure(cluster, VIP, n, seconds), n) for n in SESSIONS]


def bench_commit_rule(server, seconds):
    """Without, with, and with more nodes: one after the other on the same machine."""
    found = by_hand(server, seconds, False, "k=0, plain replication")
    own = by_hand(server, seconds, True, "k=1, its own ANY 1") if server == "postgresql" else []
    ours = with_rule(server, seconds, ("db1", "db2"), "k=1, two nodes and an arbiter")
    for theirs, same in zip(own, ours):
        print("bench: cost server=%s sessions=%d share_of_its_own_rule=%.2f"
              % (server, same["sessions"], same["per_second"] / theirs["per_second"]), flush=True)
    return found + own + ours + with_rule(server, seconds, ("db1", "db2", "db3"), "k=1, three nodes")


def set_sync_received(cluster, replica, syncs):
    """As an operator does it: in the file, with a restart of the agent."""
    path = os.path.join(replica.host.dir, "etc/agent.conf")
    with open(path) as f:
        text = f.read()
    wanted = re.sub(r"sync_received = \w+", "sync_received = %s" % str(syncs).lower(), text)
    if wanted == text:
        return
    with open(path, "w") as f:
        f.write(wanted)
    replica.host.stop("agent")
    replica.host.start("agent")
    wait_for("the replica has the setting", lambda: (replica.server.variable("sync_relay_log") == 1) == syncs, 30)
    cluster.wait_in_sync(60)


def acknowledged_rate(cluster, primary, replica, sessions):
    """Begins without a backlog, and counts only if commits waited for the replica throughout."""
    wait_for("the replica has applied all", lambda: replica.server.same_as(primary.server), 90, 0.1)
    cluster.wait_in_sync(60)
    before = int(primary.server.status_value("Rpl_semi_sync_source_yes_tx"))
    found = measure(cluster, VIP, sessions, UNSYNCED_SECONDS)
    waited = int(primary.server.status_value("Rpl_semi_sync_source_yes_tx")) - before
    if found["failed"] or not waited or not primary.server.commits_wait():
        raise BedError("commits failed, or did not wait for the replica: %s" % found)
    return found["per_second"]


def bench_unsynced(rounds):
    """MySQL with and without sync_received, in turns on the same servers: {sessions: {syncs: [commits a second]}}"""
    rates = {n: {True: [], False: []} for n in UNSYNCED_SESSIONS}
    with host.Run("release", "bench") as run:
        cluster = new_cluster(run, "mysql", database_extra="    sync_received = true;\n")
        cluster.start()
        primary = cluster.wait_primary(60)
        replica = cluster.other(primary)
        wait_for("the tables can be made", cluster._try_schema, 20)
        primary.server.query(TABLE % primary.server.COUNTER)
        cluster.wait_in_sync(90)
        measure(cluster, VIP, max(UNSYNCED_SESSIONS), 2)  # warms the servers up
        for number in range(min(rounds, UNSYNCED_ROUNDS)):
            for syncs in (True, False) if number % 2 == 0 else (False, True):
                set_sync_received(cluster, replica, syncs)
                for n in UNSYNCED_SESSIONS:
                    rates[n][syncs].append(acknowledged_rate(cluster, primary, replica, n))
                    print("bench: unsynced round=%d sync_received=%s sessions=%d per_second=%.0f"
                          % (number + 1, str(syncs).lower(), n, rates[n][syncs][-1]), flush=True)
    return rates


def print_unsynced(rates):
    print("\n| MySQL, commits/s | default | `sync_received = false` | ratio | goal |\n| --- | --- | --- | --- | --- |")
    for sessions, found in rates.items():
        ratios = [unsynced / synced for unsynced, synced in zip(found[False], found[True])]
        print("| %d sessions | %s | %s | %s | %.1f |"
              % (sessions, summary(found[True]), summary(found[False]), summary(ratios, "%.2f"), UNSYNCED_GOAL))
    print("\nMedian (smallest-largest) of %d rounds in turns; a ratio is that of one round." % len(ratios))


def print_costs(costs):
    print("\n| server, commit rule | %s |" % " | ".join(
        "%d session%s: commits/s | median, p99 ms" % (n, "s" * (n > 1)) for n in SESSIONS))
    print("| --- |" + " --- | --- |" * len(SESSIONS))
    for server in dict.fromkeys(c["server"] for c in costs):
        for rule in dict.fromkeys(c["rule"] for c in costs if c["server"] == server):
            cells = []
            for n in SESSIONS:
                c = next(c for c in costs if (c["server"], c["rule"], c["sessions"]) == (server, rule, n))
                cells += ["%.0f" % c["per_second"], "%.2f, %.2f" % (c["p50_us"] / 1000, c["p99_us"] / 1000)]
            print("| %s, %s | %s |" % (KINDS[server].NAME, rule, " | ".join(cells)))


def resident_kb(pid):
    """Resident memory, the part of the shared libraries that it touched included."""
    with open("/proc/%d/smaps_rollup" % pid) as f:
        values = {line.split(":")[0]: int(line.split()[1]) for line in f if line.rstrip().endswith("kB")}
    return values["Rss"]


def cpu_ticks(pid):
    with open("/proc/%d/stat" % pid) as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return int(fields[11]) + int(fields[12])


def server_ticks(cluster):
    """With those of the children that have ended: PostgreSQL has a process for each login."""
    ticks = 0
    for node in cluster.data:
        namespace = os.readlink("/proc/%d/ns/pid" % node.host.pid)
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open("/proc/%s/stat" % pid) as f:
                name, rest = f.read().split("(", 1)[1].rsplit(")", 1)
                if name in ("mariadbd", "mysqld", "postgres") and os.readlink("/proc/%s/ns/pid" % pid) == namespace:
                    ticks += sum(map(int, rest.split()[11:15]))
    return ticks


def bench_rest(server, seconds):
    """No client at all: what it costs to keep watch."""
    with host.Run("release", "bench") as run:
        cluster = Cluster(run, kind=server)
        cluster.start()
        cluster.wait_primary(60)
        cluster.wait_in_sync(90)
        programs = {}
        for node in cluster.nodes.values():
            for program in ("agent", "dbworker", "vipd", "arbiter"):
                for pid in node.host.processes("mha4rdb-" + program):
                    programs.setdefault(program, []).append(pid)
        if set(programs) != {"agent", "dbworker", "vipd", "arbiter"}:
            raise BedError("not all programs run: %s" % sorted(programs))
        before = sum(cpu_ticks(pid) for pids in programs.values() for pid in pids)
        servers_before, begun = server_ticks(cluster), time.monotonic()
        time.sleep(seconds)
        servers = 100.0 * (server_ticks(cluster) - servers_before) / os.sysconf("SC_CLK_TCK") / (time.monotonic() - begun)
        ticks = sum(cpu_ticks(pid) for pids in programs.values() for pid in pids) - before
        share = 100.0 * ticks / os.sysconf("SC_CLK_TCK") / (time.monotonic() - begun)
        # the largest of the hosts', which is the primary's as a rule
        found = {program: max(map(resident_kb, pids)) for program, pids in programs.items()}
        print("bench: memory server=%s agent_kb=%d dbworker_kb=%d vipd_kb=%d arbiter_kb=%d cpu_percent_of_all_programs_on_all_hosts=%.2f "
              "cpu_percent_of_the_servers=%.2f seconds=%d"
              % (server, found["agent"], found["dbworker"], found["vipd"], found["arbiter"], share, servers, seconds), flush=True)
        return {"server": server, "cpu": share, "servers_cpu": servers, **found}


def print_rests(rests):
    print("\n| at rest | agent | dbworker | vipd | arbiter | CPU of all programs on all hosts | of the two servers |\n"
          "| --- | --- | --- | --- | --- | --- | --- |")
    for rest in rests:
        print("| %s | %s | %.1f %% of a core | %.1f %% |" % (KINDS[rest["server"]].NAME, " | ".join(
            "%.1f MB" % (rest[p] / 1024) for p in ("agent", "dbworker", "vipd", "arbiter")), rest["cpu"], rest["servers_cpu"]))
