"""Who has nothing to say hears nothing of a dead host by itself: its kernel sends nothing that could fail."""

import os
import sys

import pytest

from bed import ordinary, wire
from bed.host import wait_for
from bed.server import APP_USER
from bed.settings import VIP

COUNT = 1000
MS = 1_000_000


def times(path, kind):
    """number -> nanoseconds"""
    with open(path) as f:
        lines = f.read().split("\n")[:-1]
    return {int(number): int(time) for what, number, time in (line.split() for line in lines) if what == kind}


def test_a_thousand_idle_clients_hear_of_a_dead_host(make_cluster):
    """And those that were connecting until then: one needs no longer to be on the list than to connect."""
    cluster = make_cluster(server_extra="max_connections=%d\n" % (2 * COUNT))
    cluster.begin()
    cluster.wait_in_sync(60)
    old, notes = cluster.primary(), os.path.join(cluster.client.dir, "idle.notes")
    cluster.client.service("idle", [sys.executable, os.path.join(ordinary.FOLDER, "idle.py"), VIP, "3306", APP_USER, cluster.app_password,
                                    str(2 * COUNT), notes])
    cluster.client.start("idle")
    wait_for("%d sessions are idle" % COUNT, lambda: os.path.exists(notes) and len(times(notes, "I")) > COUNT, 60, 0.02)
    begun = wire.now_ns()
    old.host.cut()
    cluster.wait_primary(30, but=old)
    announced = min(wait_for("the address is announced", lambda: [t for t, _mac in cluster.sights().announcements if t >= begun], 5))
    connected = [number for number, time in times(notes, "I").items() if time < begun - 50 * MS]
    wait_for("all have heard", lambda: times(notes, "H").keys() >= set(connected), 15, 0.05)
    heard = times(notes, "H")
    assert max(heard[number] - announced for number in connected) < 200 * MS


@pytest.mark.full
def test_idle_readers_of_both_families_hear_of_a_dead_replica(make_cluster):
    """Each address has a list of its own, which the replica passes to the primary."""
    readers, count = ("192.0.2.20", "2001:db8:77::20"), 60
    cluster = make_cluster(readers=readers)
    replica = cluster.other(cluster.begin())
    notes = [os.path.join(cluster.client.dir, "idle%d.notes" % number) for number in range(len(readers))]
    for number, (address, path) in enumerate(zip(readers, notes)):
        wait_for("the replica has " + address, lambda: cluster.holders(address) == [replica], 30)
        cluster.client.service("idle%d" % number, [sys.executable, os.path.join(ordinary.FOLDER, "idle.py"), address, "3306", APP_USER,
                                                   cluster.app_password, str(count), path])
        cluster.client.start("idle%d" % number)
    wait_for("the sessions are idle", lambda: all(os.path.exists(path) and len(times(path, "I")) == count for path in notes), 30, 0.02)
    last = max(max(times(path, "I").values()) for path in notes)
    wait_for("the last one has had its time to be listed", lambda: wire.now_ns() > last + 50 * MS, 1, 0.01)
    replica.host.cut()
    wait_for("all have heard", lambda: all(len(times(path, "H")) == count for path in notes), 15, 0.05)
