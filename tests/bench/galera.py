"""Galera on three nodes with its default timeouts: a full stop, a switchover, and a dead writer with and without mha4rdb."""

import statistics

from bed import host, rows, wire
from bed.cluster import Cluster, sleep_ms
from bed.galera_cluster import FORMS
from bed.host import BedError

MS = 1e6
PACE_MS = 2
REST_MS = 1000
# Title and goal in ms.
FIGURES = {
    "full_stop": ("after a power failure of all hosts, from the last one's return to the first write", 5000),
    "switchover": ("switchover", 150),
    "alone": ("a dead writer, Galera alone", None),
    "dead_writer": ("a dead writer, with mha4rdb", 1500),
}
ADDED_GOAL_MS = 500
DEATHS = {"database_killed": "kill -9 of its server", "power_off": "its host loses power"}


def gap_ms(cluster, act):
    begun = wire.now_ns()
    act()
    served(cluster)
    begin, end = cluster.writes().gap_after(begun)
    return (end - begin) / MS


def served(cluster):
    """Reading the notes without a rest would take a core from what is measured."""
    since = wire.now_ns()
    return host.wait_for("the writer is acknowledged", lambda: cluster.writes().first_ack_after(since), 90, 0.5)


def die(node, death):
    if death == "power_off":
        node.power_off()
    else:
        node.host.kill("database")


def alone(cluster, death):
    """The client is at a survivor already, as behind a proxy that takes no time."""
    node = cluster.data[0]
    gap = gap_ms(cluster, lambda: die(node, death))
    if not node.host.pid:
        node.host.power_on()
    node.server.start_plain("--wsrep-start-position=" + node.server.recovered())
    return gap


def dead_writer(cluster, death):
    node = cluster.wait_primary()
    gap = gap_ms(cluster, lambda: die(node, death))
    if not node.host.pid:
        node.power_on()
    return gap


def switchover(cluster, _death):
    new = cluster.other(cluster.wait_primary())

    def act():
        done = cluster.mhactl("switchover", "--to", new.name, node=new)
        if done.returncode != 0:
            raise BedError("mhactl switchover: " + done.stdout + done.stderr)
    return gap_ms(cluster, act)


def full_stop(cluster, _death):
    """The writer returns last. The time includes the start of its programs and the recovery of its position."""
    last = cluster.wait_primary()
    for node in cluster.data:
        node.power_off()
    for node in cluster.others(last):
        node.power_on()
    cluster.wait_recovered(cluster.others(last))
    cluster.known_status()
    back = wire.now_ns()
    last.power_on()
    return (served(cluster).acked - back) / MS


def measure(cluster, event, death, rounds, wait_whole):
    found = []
    for number in range(1, rounds + 1):
        sleep_ms(REST_MS)
        found.append(event(cluster, death))
        print("bench: galera %s: round %d of %d: %.0f ms" % (event.__name__, number, rounds, found[-1]), flush=True)
        wait_whole()
    return {event.__name__: found}


def bench_galera(events, rounds):
    death, *more = events or ["database_killed"]
    if more or death not in DEATHS:
        raise BedError("with Galera, EVENTS says how the writer dies: " + " or ".join(DEATHS))
    with host.Run("release", "bench") as run:
        cluster = Cluster(run, **FORMS[3])
        cluster.start_plain()
        cluster.start_writer(PACE_MS, cluster.data[1].host.address)
        found = measure(cluster, alone, death, rounds, lambda: cluster.wait_component(cluster.data))
        problems = rows.missing(cluster.data[1].server, cluster.writes())
    with host.Run("release", "bench") as run:
        cluster = Cluster(run, **FORMS[3])
        cluster.begin(pace_ms=PACE_MS)
        for event in (switchover, dead_writer, full_stop):
            found.update(measure(cluster, event, death, rounds, cluster.wait_in_sync))
        problems += cluster.judge()
    if problems:
        raise BedError("; ".join(problems[:10]))
    print_table(found, death, rounds)


def print_table(found, death, rounds):
    medians = {name: statistics.median(values) for name, values in found.items()}
    print("\n| Galera, three nodes | goal | measured |\n| --- | --- | --- |")
    for name, (title, goal) in FIGURES.items():
        missed = ", missed" if goal and medians[name] > goal else ""
        print("| %s | %s | %.0f (%.0f-%.0f)%s |" % (title, goal or "", medians[name], min(found[name]), max(found[name]), missed))
    added = medians["dead_writer"] - medians["alone"]
    print("| ... the difference | %d | %.0f%s |" % (ADDED_GOAL_MS, added, ", missed" * (added > ADDED_GOAL_MS)))
    print("\nMilliseconds: median (smallest-largest) of %d rounds; no acknowledged row was lost. A dead writer: %s." % (rounds, DEATHS[death]))
