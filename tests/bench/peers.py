"""`make bench PARTS=peers`: how long the light client waits with Patroni, by default and tuned, and with mha4rdb.

The PostgreSQL, the hosts, the client and its timeouts are the same. Each system's primary is found in its own way without a proxy: ours at the
virtual IP, Patroni's by libpq, which tries both hosts until one takes writes.
"""

import collections

import events
import light
import patroni
from bed import host
from bed.cluster import sleep_ms
from bed.host import BedError
from bed.postgresql import PostgreSQL
from rounds import REST_MS, new_cluster, summary

EVENTS = ("switchover", "database_killed", "host_cut")
# Without these, a client of Patroni would wait for a dead host for a quarter of an hour. libpq has no shorter connect_timeout.
OPTIONS = {"target_session_attrs": "read-write", "connect_timeout": 2, "tcp_user_timeout": 1000, "keepalives_idle": 1, "keepalives_interval": 1}

Round = collections.namedtuple("Round", "waited_ms lost")


def light_client(client_host, addresses):
    return light.LightClient(client_host, lambda: light.to_postgresql(PostgreSQL.APP_PASSWORD, host=",".join(addresses), **OPTIONS))


class Ours:
    def __init__(self, run):
        self.cluster = new_cluster(run, "postgresql", "lan", EVENTS)
        self.cluster.begin(writer=False)
        self.cluster.end_writing()  # Patroni has no watcher beside it either

    def one_round(self, name, _share):
        cluster, event = self.cluster, events.EVENTS[name]
        cluster.wait_in_sync(120)
        old = cluster.wait_primary()
        with light_client(cluster.client, [cluster.vip]) as client:
            sleep_ms(REST_MS)
            waited_ms = client.wait_through(lambda: event.begin(cluster, old, cluster.other(old)))
        lost = client.lost(cluster.wait_primary().server)
        event.end(cluster, old)
        return Round(waited_ms, lost)


class Theirs:
    def __init__(self, run, settings):
        self.cluster = patroni.Patroni(run, settings)
        self.cluster.begin()

    def one_round(self, name, share):
        """The client lists the new primary first, so that it loses no time at the old one."""
        cluster = self.cluster
        old = cluster.wait_in_sync()
        new = cluster.other(old)
        make = {"switchover": lambda: cluster.switch_over(new), "database_killed": old.kill_server, "host_cut": old.host.cut}[name]
        with light_client(cluster.client, [new.host.address4, old.host.address4]) as client:
            cluster.wait_phase(old, share)
            waited_ms = client.wait_through(make)
        lost = client.lost(new if new.promoted() else old)
        if name == "host_cut":
            old.host.uncut()
        return Round(waited_ms, lost)


def measure(label, make_system, names, count):
    """{event: [Round]}. An event's rounds are spread evenly over Patroni's loop, as faults are."""
    found = {name: [] for name in names}
    with host.Run("release", "bench") as run:
        system = make_system(run)
        for name in names:
            for number in range(1, count + 1):
                found[name].append(system.one_round(name, (number - 0.5) / count))
                print("bench: peers system=%s event=%s round=%d waited_ms=%.0f lost=%d" % (label, name, number, *found[name][-1]), flush=True)
    return found


def as_words(settings):
    return " ".join("%s=%s" % (key, str(value).lower()) for key, value in settings.items())


def bench_peers(names, count):
    """Prints its table. Rows that Patroni loses are a result; rows that we lose are a failure."""
    names, tuned = names or EVENTS, patroni.tuned()
    if set(names) - set(EVENTS):
        raise BedError("PARTS=peers takes EVENTS=" + ",".join(EVENTS))
    columns = [measure("mha4rdb", Ours, names, count),
               measure("patroni", lambda run: Theirs(run, patroni.DEFAULTS), names, count),
               measure("patroni_tuned", lambda run: Theirs(run, tuned), names, count)]
    lost = [sum(found.lost for rounds in column.values() for found in rounds) for column in columns]
    print("\n| event | mha4rdb | Patroni %s, defaults | Patroni, tuned |\n" % patroni.version() + "| --- " * 4 + "|")
    for name in names:
        print("| %s | %s |" % (events.EVENTS[name].__doc__, " | ".join(summary([found.waited_ms for found in column[name]]) for column in columns)))
    print("| acknowledged rows lost | %d | %d | %d |" % tuple(lost))
    print("\nMilliseconds that a client waits: median (smallest-largest) of %d rounds. It writes every %d ms, with `%s`, to mha4rdb's virtual IP or "
          "to a list of Patroni's two hosts. Patroni's defaults are `%s`; tuned is `%s`."
          % (count, light.PACE_MS, as_words(OPTIONS), as_words(patroni.DEFAULTS), as_words(tuned)))
    if lost[0]:
        raise BedError("mha4rdb has lost %d acknowledged rows" % lost[0])
