"""How one round of an event is made and measured."""

import statistics

import events
from bed import wire
from bed.cluster import KINDS, Cluster, sleep_ms
from bed.host import wait_for
from bed.postgresql import LargeSegments, PostgreSQL

MS = 1e6
# All that the writer and the watcher have noted is read again and again, on the processors on which the clients come back: after some minutes
# that would be a part of their wait.
ROUNDS_PER_CLUSTER = 12
REST_MS = 3000  # between two rounds: a server that has just lost its replica switches semi-sync off slowly
# With their default settings. A promotion of PostgreSQL copies a segment of its log, so the small segments of the tests can be asked for, too.
SERVERS = {**KINDS, "postgresql": LargeSegments, "postgresql_1mb": PostgreSQL}


def name_of(server):
    """For people."""
    return SERVERS[server].NAME + " with 1 MB segments" * (SERVERS[server] is PostgreSQL)


def summary(values, form="%.0f"):
    return f"{form} ({form}-{form})" % (statistics.median(values), min(values), max(values)) if values else "-"


def wait_applied(cluster):
    """The next round begins with servers that are no longer at what the last one left."""
    primary = cluster.primary()
    newest = primary.server.query("SELECT MAX(k) AS k FROM shop.writes")[0]["k"]
    for node in cluster.others(primary):
        wait_for("%s has applied what it has" % node.name,
                 lambda: node.server.query("SELECT MAX(k) AS k FROM shop.writes")[0]["k"] >= newest, 120)


def one_round(cluster, ordinary, name, rest_ms=REST_MS):
    """The writer's (gap, noticed) in ms; noticed is None where nothing is to be noticed."""
    event = events.EVENTS[name]
    ordinary.begin()
    old = cluster.wait_primary(30)
    new = cluster.other(old)
    begun = wire.now_ns()
    event.begin(cluster, old, new)
    cluster.wait_primary(30, but=old if event.moves else None)
    cluster.wait_acknowledged(wire.now_ns())
    ordinary.end(name, event, new, begun, wire.now_ns())
    noticed = (events.wait_address_left(cluster, old, begun) - begun) / MS if event.hang else None
    event.end(cluster, old)
    gap = cluster.writes().gap_after(begun)
    cluster.wait_in_sync(120)
    wait_applied(cluster)
    sleep_ms(rest_ms)
    return (gap[1] - gap[0]) / MS, noticed


def new_cluster(run, server, profile="lan", names=(), network=None, **options):
    return Cluster(run, kind=SERVERS[server].KIND, server_class=SERVERS[server], profile=profile, server_extra=SERVERS[server].DEFAULT_SIZES,
                   network=network, disk_mb=1500 if any(events.EVENTS[n].needs_disk for n in names) else 0, **options)


def missing_rows(ordinary):
    return ["the primary misses row %d of ordinary client %d" % (n, client) for client, n in ordinary.missing()[:5]]
