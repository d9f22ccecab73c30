"""Ordinary clients, with their drivers' default settings, come through a change of primary by nothing but connecting again."""

import pytest

from bed import ordinary, wire
from bed.host import wait_for
from steps import kill_database, switch_over

# With the drivers that the tests need anyway; the full run takes what the machine has.
QUICK, ALL = ("c", "pymysql"), ordinary.speaking_to("mariadb")
CASES = [pytest.param(kind, drivers, marks=marks, id="%s-%d" % (kind, len(drivers))) for kind, drivers, marks in (
    ("mariadb", QUICK, ()), ("mariadb", ALL, pytest.mark.full), ("mysql", ALL, pytest.mark.full),
    ("postgresql", ordinary.FOR_POSTGRESQL, pytest.mark.full))]


def change_primary(cluster, clients, act, refused=True):
    """All write again, on the new primary, and none hangs. Where the old host can refuse connections, the clients' kernel never had
    to repeat the first segment of one, which costs a second."""
    cluster.wait_in_sync(60)
    clients.start()
    old = cluster.primary()
    new = cluster.other(old)
    syns = clients.repeated_syns()
    act(old, new)
    assert cluster.wait_primary(30, but=old) is new
    served = wire.now_ns()
    clients.wait_served(served)
    writers, waiters = clients.writers(), clients.waiters()
    hung = [(clients.driver_of(n), c.errors[-3:]) for n, c in writers.items() if not c.written_after(served)]
    assert not hung, "%d writers hang: %s" % (len(hung), hung)
    deaf = [clients.driver_of(n) for n, c in waiters.items() if not c.heard]
    assert not deaf, "clients wait for an answer and do not hear that it will not come: %s" % deaf
    assert not refused or clients.repeated_syns() == syns, "connections were dropped, not refused"
    clients.end()
    servers = clients.written(new.server)
    for number, client in writers.items():
        assert servers[number, client.acks[0].n] == old.server.server_id
        assert servers[number, client.acks[-1].n] == new.server.server_id
    old.host.uncut()
    cluster.wait_in_sync(60)
    wait_for("the old primary has applied what it has received", lambda: not clients.missing(old.server), 30)
    assert not clients.missing(new.server)


def planned(cluster):
    def act(_old, new):
        result = switch_over(cluster, "--to", new.name)
        assert result.returncode == 0, result.stdout + result.stderr
    return act


@pytest.mark.parametrize("kind, drivers", CASES)
def test_planned_switchover_and_killed_database(make_cluster, kind, drivers):
    cluster = make_cluster(kind=kind)
    cluster.begin()
    clients = ordinary.Clients(cluster, [d for d in drivers if not ordinary.lacks(d)], writers=10, short=5, waiters=5)
    change_primary(cluster, clients, planned(cluster))
    change_primary(cluster, clients, lambda old, _new: kill_database(old))
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("kind, drivers", [pytest.param("mariadb", ALL, id="mariadb"),
                                           pytest.param("postgresql", ordinary.FOR_POSTGRESQL, id="postgresql")])
def test_host_cut_off(make_cluster, kind, drivers):
    """Clients that were connected. One that was just connecting may be on no list, and depends on a timeout of its own."""
    cluster = make_cluster(kind=kind)
    cluster.begin()
    clients = ordinary.Clients(cluster, [d for d in drivers if not ordinary.lacks(d)], writers=10, short=0, waiters=5)
    change_primary(cluster, clients, lambda old, _new: old.host.cut(), refused=False)
    assert cluster.judge() == []
