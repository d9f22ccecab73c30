"""Five data hosts without an arbiter, on each kind of server. All five share this machine's disk: what one of them writes for its rebuild may keep
the others waiting for longer than the election timeout of `lan`."""

import re

import pytest

from bed import wire
from bed.faults import hears
from bed.host import wait_for
from steps import gap_ms, in_sync, last_change, no_primary_for, switch_over, words


ELECTION_MS = 5000  # of the profile `wan`


@pytest.fixture(params=["mariadb", *(pytest.param(kind, marks=pytest.mark.full) for kind in ("mysql", "postgresql"))])
def cluster(request, make_cluster):
    return make_cluster(kind=request.param, profile="wan", data=("db1", "db2", "db3", "db4", "db5"), arbiter=None)


def waits_for_two(cluster):
    """MariaDB cannot."""
    return cluster.sync_size > 2


def acks(cluster):
    status = cluster.data_status()
    return status["sync"]["acks"] if status else None


def rule(cluster):
    """As the status tells it: who is in the sync set, and for how many each commit waits."""
    status = cluster.data_status()
    return (sorted(status["sync"]["members"]), status["sync"]["acks"]) if status else None


def names(*nodes):
    return sorted(n.name for n in nodes)


def cut_off(cluster, side):
    """These hosts hear each other, and nobody else; the clients and the watcher are not on their side."""
    rest = [n.host for n in cluster.data if n not in side] + [cluster.client, cluster.watcher]
    cluster.switch.block_all([way for node in side for host in rest for way in ((node.host, host), (host, node.host))])
    assert hears(side[0].host, side[1].host)
    assert not any(hears(a, b.host) or hears(b.host, a) for a in rest for b in side), "they are not cut off"


def test_two_hosts_lose_power_together(cluster):
    """The primary, and a replica. Where commits wait for two acknowledgements, any replica may be the other one; on MariaDB one of
    those that stand by. Both come back, and serve again."""
    wanted = 2 if waits_for_two(cluster) else 1
    primary = cluster.begin()
    wait_for("commits wait for %d" % wanted, lambda: acks(cluster) == wanted, 60)
    other = next(n for n in cluster.others(primary) if waits_for_two(cluster) or not in_sync(cluster, n))
    primary.power_off()
    other.power_off()
    new = cluster.wait_primary(60, but=primary)
    cluster.wait_acknowledged(wire.now_ns(), 30, count=20)
    assert cluster.primary() is new
    primary.power_on()
    other.power_on()
    cluster.wait_in_sync(180)
    result = switch_over(cluster)
    assert result.returncode == 0, result
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


def gave(node, target):
    """By its server's own word (CLONE, BASE_BACKUP), or its agent's."""
    if node.server.KIND == "postgresql":
        return "received replication command: BASE_BACKUP" in node.host.log("database")
    if node.server.KIND == "mysql":
        return "[Clone] Plugin Clone reported: 'Server:" in node.host.log("database")
    return "%s has received a copy" % target.name in node.host.log("agent")


@pytest.mark.full
def test_two_hosts_are_cut_off_together(cluster):
    """The primary, and with it one that might acknowledge, but not two, or one that stands by (MariaDB): the three others promote
    one of theirs. The status shows who leaves the sync set and who comes back, and for how many a commit waits meanwhile."""
    primary = cluster.begin()
    most = 2 if waits_for_two(cluster) else 1
    wait_for("commits wait for %d" % most, lambda: acks(cluster) == most, 60)
    other = next(n for n in cluster.others(primary) if waits_for_two(cluster) or not in_sync(cluster, n))
    rest = [n for n in cluster.data if n not in (primary, other)]
    event = wire.now_ns()
    cut_off(cluster, [primary, other])
    new = cluster.wait_primary(30, but=primary)
    assert new in rest
    cluster.wait_acknowledged(event, 30, count=20)
    assert last_change(cluster)["from"] == primary.name and "is unreachable" in last_change(cluster)["reason"]
    away = next(n for n in rest if n is not new)
    if waits_for_two(cluster):
        wait_for("those that are cut off are out of it", lambda: rule(cluster) == (names(*rest), 2), 30)
    else:
        wait_for("one of those that stood by is in it", lambda: [a for a in rest if a is not new and rule(cluster) == (names(new, a), 1)], 30)
        away = next(n for n in rest if n is not new and in_sync(cluster, n))
    last = next(n for n in rest if n not in (new, away))

    away.server.forbid_start()
    away.host.kill("database")
    wait_for("one fewer", lambda: rule(cluster) == (names(new, last), 1), 30)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=20)
    away.server.allow_start()
    if waits_for_two(cluster):
        wait_for("it is back, and each commit waits for two", lambda: rule(cluster) == (names(*rest), 2), 60)
    cluster.switch.unblock()
    cluster.wait_in_sync(180)
    assert not waits_for_two(cluster) or rule(cluster) == (names(*cluster.data), 2)
    assert cluster.primary() is new
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("cluster", ["mariadb"], indirect=True)
def test_primary_is_cut_off_with_the_one_that_acknowledges(cluster):
    """A server that can wait for one only: none of the three others can know that it has all. So nobody is promoted, the status says
    for whom it waits, and nothing is acknowledged on the other side once its lease is over."""
    primary = cluster.begin()
    other = cluster.other(primary)
    assert in_sync(cluster, other)
    rest = [n for n in cluster.data if n not in (primary, other)]
    cut_off(cluster, [primary, other])
    wait_for("the others have a leader", lambda: any((cluster.status(n) or {}).get("quorum") for n in rest), 20)
    wait_for("the cut-off one is fenced", lambda: primary.server.closed() and not cluster.has_vip(primary), 20)
    fenced = wire.now_ns()
    no_primary_for(cluster, cluster.data, 3 * ELECTION_MS)
    assert "bring %s back" % primary.name in words(cluster, asked=rest[0])
    assert cluster.sights().last_try(primary.name) < fenced
    cluster.switch.unblock()
    cluster.wait_primary(30)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


@pytest.mark.full
def test_rebuild_from_a_replica(cluster):
    """At an operator's word one replica is made anew from another one that he names: that one gives it, the primary does nothing, and
    writes go on."""
    primary = cluster.begin()
    donor, target = cluster.others(primary)[-2:]
    wait_for("all are well", lambda: all(n["health"] == "ok" for n in cluster.known_status()["nodes"]), 30)
    if primary.server.KIND == "postgresql":
        for node in cluster.data:
            node.server.set(log_replication_commands="on")
    files = target.server.files()
    event = wire.now_ns()
    result = cluster.mhactl("rebuild", "--node", target.name, "--donor", donor.name, "--rate", "50", "--watch", node=primary, timeout_s=150)
    assert result.returncode == 0, result
    assert set(re.findall(r"copying, from (\w+)", result.stdout)) <= {donor.name}, result
    assert gave(donor, target) and not any(gave(n, target) for n in cluster.data if n is not donor)
    assert not target.server.files() & files, "its files are the old ones"
    cluster.wait_in_sync(120)
    assert cluster.primary() is primary
    assert gap_ms(cluster, event) < 3 * ELECTION_MS, "writes stood still for a rebuild"
    assert cluster.judge() == []
