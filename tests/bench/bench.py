"""`make bench`: the gap that a client sees in each kind of event, what ordinary clients see of it, how long a hang goes unnoticed, what
the commit rule costs, what the programs cost at rest, and how fast the replicated log, the gate and backups are. Ends with tables for
docs/figures.md. PARTS=probe: how long busy servers take to answer. PARTS=arbiter: an arbiter of 10,000 clusters. PARTS=kubernetes: the operator.
PARTS=jobs: the job queue. PARTS=galera: a Galera cluster. PARTS=addresses: IPv6 beside IPv4, and readers whose replica fails.
PARTS=balancer: through HAProxy, without a virtual IP. PARTS=sites: commits and outages with 10 ms between the sites.
PARTS=busy: the events on a busy database. PARTS=peers: Patroni beside mha4rdb. PARTS=verify: mhactl verify on 1 GB.

Every round is printed; a round that fails, loses a row or leaves a connected client waiting for ever fails the bench. The gap is the
writer's own: from its last acknowledged row before to its first after. Release build.
"""

import argparse
import os
import statistics
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cluster"))

import addresses  # noqa: E402
import arbiter  # noqa: E402
import backups  # noqa: E402
import balancer  # noqa: E402
import busy  # noqa: E402
import clients  # noqa: E402
import cost  # noqa: E402
import events  # noqa: E402
import galera  # noqa: E402
import gate  # noqa: E402
import jobs  # noqa: E402
import kubernetes  # noqa: E402
import peers  # noqa: E402
import large_copies  # noqa: E402
import pieces  # noqa: E402
import probe  # noqa: E402
import replicated_log  # noqa: E402
import sites  # noqa: E402
import verify  # noqa: E402
from bed import host  # noqa: E402
from bed.cluster import KINDS, sleep_ms  # noqa: E402
from bed.host import BedError  # noqa: E402
from bed.ordinary import DRIVERS, speaking_to  # noqa: E402
from rounds import ROUNDS_PER_CLUSTER, SERVERS, missing_rows, name_of, new_cluster, one_round, summary  # noqa: E402


def machine():
    with open("/proc/cpuinfo") as f:
        models = [line.split(":", 1)[1].strip() for line in f if line.startswith("model name")]
    with open("/proc/meminfo") as f:
        memory_kb = int(f.readline().split()[1])
    return "%d cores (%s), %.0f GB, Linux %s" % (len(models) or os.cpu_count(), models[0] if models else "?", memory_kb / 1048576,
                                                 os.uname().release)


def on_one_cluster(server, profile, plan, ordinary, results):
    """plan: (event, number, of how many) for each round. Returns the server's version, and what did not hold."""
    with host.Run("release", "bench") as run:
        cluster = new_cluster(run, server, profile, results)
        cluster.begin(pace_ms=2)
        sleep_ms(500)
        ordinary.use(cluster)
        for name, number, rounds in plan:
            gap, seen = one_round(cluster, ordinary, name)
            results[name][0].append(gap)
            if seen is not None:
                results[name][1].append(seen)
            print("bench: %s %s %s: round %d of %d: %.0f ms%s" % (
                server, profile, name, number, rounds, gap, "" if seen is None else ", noticed after %.0f ms" % seen), flush=True)
        return cluster.data[0].server.release(), cluster.judge() + missing_rows(ordinary)


def bench_events(server, profile, names, rounds, drivers):
    """{event: ([gap], [noticed])}, what ordinary clients saw, the server's version, and what did not hold."""
    results, ordinary, problems = {name: ([], []) for name in names}, clients.Rounds(speaking_to(SERVERS[server].KIND, drivers)), []
    plan = [(name, number, rounds) for name in names for number in range(1, rounds + 1)]
    version = "?"
    for first in range(0, len(plan), ROUNDS_PER_CLUSTER):
        version, found = on_one_cluster(server, profile, plan[first:first + ROUNDS_PER_CLUSTER], ordinary, results)
        problems += found
    lost = sum("misses" in p for p in problems)
    for name, (gaps, noticed) in results.items():
        print("bench: server=%s-%s profile=%s event=%s rounds=%d median_ms=%.0f min_ms=%.0f max_ms=%.0f lost=%d%s"
              % (server, version, profile, name, len(gaps), statistics.median(gaps), min(gaps), max(gaps), lost,
                 " noticed_median_ms=%.0f noticed_max_ms=%.0f" % (statistics.median(noticed), max(noticed)) if noticed else ""), flush=True)
    ordinary.report(server, version, profile)
    problems += ordinary.hung()
    for problem in problems:
        print("bench: PROBLEM: %s" % problem, flush=True)
    return results, ordinary.found, version, problems


def title(column):
    server, version, profile = column
    return "%s, %s, `%s`" % (name_of(server), version, profile)


def print_gaps(measured, rounds):
    """measured: (server, version, profile) -> {event: ([gap], [noticed])}"""
    columns = list(measured)
    print("\n| event | %s |" % " | ".join(map(title, columns)))
    print("| --- |" + " --- |" * len(columns))
    for name, event in events.EVENTS.items():
        if not any(name in measured[c] for c in columns):
            continue
        for hang in ([False, True] if event.hang else [False]):
            cells = [summary(measured[c][name][hang]) if name in measured[c] else "-" for c in columns]
            print("| %s | %s |" % ("... noticed, the address given up" if hang else event.__doc__.splitlines()[0], " | ".join(cells)))
    print("\nMilliseconds that a client waits: median (smallest-largest) of %d rounds; no acknowledged row was lost." % rounds)


def main():
    arguments = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    arguments.add_argument("--rounds", type=int, default=10)
    arguments.add_argument("--servers", type=lambda s: s.split(","), default=list(KINDS), help="some of " + ", ".join(SERVERS))
    arguments.add_argument("--profiles", type=lambda s: s.split(","), default=["lan", "fast"])
    arguments.add_argument("--events", type=lambda s: s.split(",") if s else [], default=None,
                           help="some of %s; nothing: none" % ", ".join(events.EVENTS))
    arguments.add_argument("--drivers", type=lambda s: [d for d in s.split(",") if d != "none"], default=list(DRIVERS),
                           help="of the ordinary clients: %s; none: no ordinary clients" % ", ".join(DRIVERS))
    arguments.add_argument("--parts", type=lambda s: s.split(","), default=["events", "cost", "rest", "log", "gate", "backup"],
                           help="events, cost, rest, log, gate, backup, archive, probe, arbiter, kubernetes, jobs, galera, "
                                "large, polite (a part of large), pieces, balancer, busy, peers, sites, verify, unsynced (a part of cost), "
                                "addresses (which is ipv6 and readers)")
    arguments.add_argument("--rows", type=int, default=1500000, help="of the table that the loads of `probe` work on")
    arguments.add_argument("--gigabytes", type=lambda s: [int(size) for size in s.split(",")], default=[1, 10], help="the sizes of `large`")
    arguments.add_argument("--loads", type=lambda s: s.split(","), default=None,
                           help="of `probe`, some of %s; of `busy`, some of %s" % (", ".join(probe.LOADS), ", ".join(busy.LOADS)))
    arguments.add_argument("--record", metavar="FOLDER", help="`busy` keeps the probes before each lost host there, with the outage")
    arguments.add_argument("--seconds", type=int, default=6, help="of each measurement of the cost and the log")
    options = arguments.parse_args()
    if set(options.servers) - set(SERVERS):
        arguments.error("SERVERS takes some of " + ", ".join(SERVERS))
    host.end_on_signals()
    begun = time.monotonic()
    good, measured, seen = True, {}, {}
    options.parts += ["ipv6", "readers"] * ("addresses" in options.parts)
    drivers = clients.available(options.drivers) if {"events", "ipv6", "balancer"} & set(options.parts) else []
    by_address = addresses.Bench(options.events, options.rounds, drivers)
    balanced = balancer.Bench(options.events, options.rounds, drivers)
    under_load = busy.Bench(options.loads, options.events, options.rounds, options.record)
    apart = sites.Bench(options.events, options.rounds)
    costs, rests, probes, requests, restores = [], [], {}, {}, {}
    unsynced, large, many = {}, {size: {} for size in options.gigabytes}, {}
    try:
        for server in options.servers:
            for profile in options.profiles if "events" in options.parts else ():
                names = [n for n in options.events or events.BY_DEFAULT if events.can_be_made(n)]
                results, found, version, problems = bench_events(server, profile, names, options.rounds, drivers)
                measured[server, version, profile], seen[server, version, profile] = results, found
                good = good and not problems
            if "ipv6" in options.parts:
                by_address.compare_families(server)
            if "readers" in options.parts:
                by_address.measure_readers(server)
            if "balancer" in options.parts:
                balanced.measure(server)
            if "busy" in options.parts:
                under_load.measure(server)
            if server not in KINDS:  # a variant differs in its promotion only
                continue
            if "sites" in options.parts:
                apart.measure(server)
            if "cost" in options.parts:
                costs += cost.bench_commit_rule(server, options.seconds)
            if server == "mysql" and {"cost", "unsynced"} & set(options.parts):
                unsynced = cost.bench_unsynced(options.rounds)
            if "verify" in options.parts:
                verify.bench_verify(server)
            if "rest" in options.parts:
                rests.append(cost.bench_rest(server, 20))
            if "backup" in options.parts:
                restores[server] = backups.bench_backups(server, options.rounds)
            elif "archive" in options.parts:
                restores[server] = backups.bench_archive(server, options.rounds)
            for size in options.gigabytes * bool({"large", "polite"} & set(options.parts)):
                large[size][server] = large_copies.bench_large(server, options.rounds, size, "large" in options.parts)
            if "pieces" in options.parts:
                many[server] = pieces.bench_pieces(server, options.rounds)
            if "probe" in options.parts and server != "postgresql":  # its loads are statements of MariaDB and MySQL
                probes[SERVERS[server].NAME] = probe.bench_probe(server, options.rounds, options.seconds, options.rows, options.loads or probe.LOADS)
        if "log" in options.parts:
            replicated_log.bench_log(options.rounds, options.seconds)
        if "gate" in options.parts:
            requests = gate.bench_gate(options.rounds, options.seconds)
        if "arbiter" in options.parts:
            arbiter.bench_arbiter()
        if "jobs" in options.parts:
            jobs.bench_jobs(options.rounds, options.seconds)
        if "galera" in options.parts:
            galera.bench_galera(options.events, options.rounds)
        if "peers" in options.parts:
            peers.bench_peers(options.events, options.rounds)
        if "kubernetes" in options.parts:
            kubernetes.bench_kubernetes(options.servers, options.events, options.rounds)
    except KeyboardInterrupt:
        print("bench: interrupted; everything it started is gone", file=sys.stderr)
        return 130
    except (BedError, OSError) as e:
        print("bench: a round failed: %s" % e, file=sys.stderr)
        return 1
    if measured:
        print_gaps(measured, options.rounds)
    if drivers and measured:
        clients.print_table(seen, events.EVENTS, {column: title(column) for column in seen})
    by_address.print_tables()
    balanced.print_table()
    under_load.print_tables()
    apart.print_table()
    if costs:
        cost.print_costs(costs)
    if unsynced:
        cost.print_unsynced(unsynced)
    if rests:
        cost.print_rests(rests)
    if restores:
        backups.print_backups(restores)
    for size, found in large.items():
        if found:
            backups.print_backups(found, large_copies.FIGURES, "%d GB" % size)
    if many:
        backups.print_backups(many, pieces.FIGURES, "8,640 pieces")
    if probes:
        probe.print_probes(probes, options.rows)
    if requests:
        gate.print_gate(requests)
    print("\nMeasured on a machine with %s, in %.0f s." % (machine(), time.monotonic() - begun))
    return 0 if good and not by_address.problems and not balanced.problems and not under_load.problems else 1


if __name__ == "__main__":
    sys.exit(main())
