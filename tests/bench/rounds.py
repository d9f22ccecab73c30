"""How one round of an event is made and measured."""

import events
from bed import wire
from bed.cluster import KINDS, Cluster, sleep_ms
from bed.host import wait_for
from bed.postgresql import LargeSegments

MS = 1e6
# All that the writer and the watcher have noted is read again and again, on the processors on which the clients come back: after some minutes
# that would be a part of their wait.
ROUNDS_PER_CLUSTER = 12
REST_MS = 3000  # between two rounds: a server that has just lost its replica switches semi-sync off slowly
# PostgreSQL starts a process for each attempt to log in, and this machine's processors are those of all hosts, clients and instruments. So
# the measuring writer and the ordinary clients get separate rounds there; and in both, for QUIET_MS while clients come back, the old
# primary's server is not started yet and the bench neither logs in nor reads notes.
MEASURED_APART = ("postgresql",)
QUIET_MS = 300
# A promotion of PostgreSQL copies a segment of its log: the events are measured with both sizes.
SERVERS = {**KINDS, "postgresql_16mb": LargeSegments}


def wait_applied(cluster):
    """The next round begins with servers that are no longer at what the last one left."""
    primary = cluster.primary()
    newest = primary.server.query("SELECT MAX(k) AS k FROM shop.writes")[0]["k"]
    for node in cluster.others(primary):
        wait_for("%s has applied what it has" % node.name,
                 lambda: node.server.query("SELECT MAX(k) AS k FROM shop.writes")[0]["k"] >= newest, 120)


def make_event(cluster, ordinary, name):
    """Returns when it began and the old primary, once clients are served again. The fault is still to be ended."""
    event = events.EVENTS[name]
    ordinary.begin()
    old = cluster.wait_primary(30)
    new = cluster.other(old)
    begun = wire.now_ns()
    event.begin(cluster, old, new)
    if event.moves and cluster.kind in MEASURED_APART:
        wait_for("%s has the address" % new.name, lambda: cluster.has_vip(new), 30)
        sleep_ms(QUIET_MS)
    cluster.wait_primary(30, but=old if event.moves else None)
    if cluster.client.running("writer"):
        cluster.wait_acknowledged(wire.now_ns())
    ordinary.end(name, event, new, begun, wire.now_ns())
    return begun, old


def one_round(cluster, ordinary, name, rest_ms=REST_MS):
    """The writer's (gap, noticed) in ms; noticed is None where nothing is to be noticed."""
    event = events.EVENTS[name]
    begun, old = make_event(cluster, ordinary, name)
    noticed = (events.wait_address_left(cluster, old, begun) - begun) / MS if event.hang else None
    event.end(cluster, old)
    gap = cluster.writes().gap_after(begun)
    cluster.wait_in_sync(120)
    wait_applied(cluster)
    sleep_ms(rest_ms)
    return (gap[1] - gap[0]) / MS, noticed


def new_cluster(run, server, profile, names, network=None):
    kind = SERVERS[server].KIND
    return Cluster(run, kind=kind, server_class=SERVERS[server], profile=profile, server_extra=SERVERS[server].DEFAULT_SIZES,
                   late_start_s=QUIET_MS / 1000 if kind in MEASURED_APART else 0, network=network,
                   disk_mb=1500 if any(events.EVENTS[n].needs_disk for n in names) else 0)


def missing_rows(ordinary):
    return ["the primary misses row %d of ordinary client %d" % (n, client) for client, n in ordinary.missing()[:5]]


def one_round_alone(cluster, ordinary, name, rest_ms=REST_MS):
    """Without the writer."""
    _begun, old = make_event(cluster, ordinary, name)
    events.EVENTS[name].end(cluster, old)
    cluster.wait_in_sync(120)
    sleep_ms(rest_ms)


def begin_alone(cluster, name):
    """The watcher runs only if a host dies: its notes show when the address moved."""
    cluster.begin(writer=False)
    if not events.EVENTS[name].silent:
        cluster.end_writing()
