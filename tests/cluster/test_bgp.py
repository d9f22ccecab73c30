"""docs/bgp.md: vipd leases the address on lo, and Debian's BIRD announces it. With -s the tests print how long the writer waited."""

import contextlib
import fcntl
import re
import select
import signal
import socket
import termios

import pytest

from bed import wire
from bed.host import wait_for
from bed.server import APP_USER
from bed.sites import LAYOUTS
from routed import RoutedCluster

pytestmark = pytest.mark.full


@pytest.fixture(params=["ipv4", "ipv6"])
def make_routed(request, make_cluster):
    def make(**options):
        cluster = make_cluster(cluster_class=RoutedCluster, family=request.param, **options)
        cluster.wait_sessions()
        cluster.begin()
        return cluster
    return make


def wait_routes(cluster, routes):
    wait_for("the router has exactly %s" % routes, lambda: cluster.routes() == routes, 20, 0.05)


def served_again(cluster, what, since_ns, old):
    new = cluster.wait_primary(but=old)
    cluster.wait_acknowledged(wire.now_ns(), count=10)
    begin, end = cluster.writes().gap_after(since_ns)
    print("%s, %s: no write for %d ms" % (cluster.family, what, (end - begin) / 1e6))
    wait_routes(cluster, {(cluster.vip, new.name)})
    return new


@contextlib.contextmanager
def long_query(cluster):
    """A client behind the router that waits for an answer, and so sends nothing. Its connection must have ended after the block."""
    with wire.socket_in(cluster.client.pid, wire.family_of(cluster.vip), socket.SOCK_STREAM) as sock:
        session = wire.session_to(sock, (cluster.vip, cluster.port), APP_USER, cluster.app_password, "shop")

        def reaches(state):
            if any(select.select([sock], [sock] * (session.state == "connecting"), [], 0)):
                session.step()
            return session.state == state
        wait_for("the client has logged in", lambda: reaches("ready"))
        session.statement("SELECT SLEEP(600)")
        server = cluster.primary().server
        wait_for("its query runs", lambda: "SLEEP(600)" in str(server.sessions()))
        # Or its kernel would send the query again, and be refused by the next holder.
        wait_for("the query is acknowledged", lambda: not any(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4))))
        yield
        wait_for("the waiting client is disconnected", lambda: reaches("closed"), 15)


def test_the_route_follows_the_primary(make_routed):
    cluster = make_routed()
    old = cluster.primary()
    wait_routes(cluster, {(cluster.vip, old.name)})

    with long_query(cluster):
        since = wire.now_ns()
        result = cluster.mhactl("switchover", node=old)
        assert result.returncode == 0, result.stdout + result.stderr
        old = served_again(cluster, "switchover", since, old)
    cluster.wait_in_sync()

    with long_query(cluster):
        since = wire.now_ns()
        old.host.kill("database")
        old = served_again(cluster, "server killed", since, old)
    cluster.wait_in_sync(120)

    with long_query(cluster):
        since = wire.now_ns()
        cluster.cut(old)
        new = served_again(cluster, "host cut off", since, old)
    cluster.uncut()
    cluster.wait_sessions()
    cluster.wait_in_sync(120)
    assert cluster.routes() == {(cluster.vip, new.name)}
    assert not cluster.harm()
    announcers = re.findall(r"(db\d)\.ipv\d > added ", cluster.router.log("bird"))
    assert announcers == [old.name, new.name] * 2, "one route for each primary: renewing a lease must not move it"


def test_the_route_follows_to_another_site(make_routed):
    cluster = make_routed(**LAYOUTS["2+2"], delay_ms=0)
    cluster.wait_sites_known()
    cluster.wait_in_sync()
    old = cluster.primary()
    with long_query(cluster):
        since = wire.now_ns()
        for node in old.site.nodes:
            cluster.cut(node)
        new = served_again(cluster, "site cut off", since, old)
    assert new.site is not old.site
    cluster.uncut()
    cluster.wait_sessions()
    cluster.wait_in_sync(180)
    assert cluster.routes() == {(cluster.vip, new.name)}
    assert not cluster.harm()


def greets(cluster, address):
    """Whether a client behind the router gets a server's greeting there."""
    with contextlib.suppress(OSError), wire.socket_in(cluster.client.pid, wire.family_of(address), socket.SOCK_STREAM) as sock:
        sock.settimeout(1)
        sock.connect((address, cluster.port))
        return b"MariaDB" in sock.recv(1024)
    return False


def test_a_reader_address_has_its_own_route(make_routed):
    cluster = make_routed(with_reader=True)
    primary, (reader,) = cluster.primary(), cluster.readers
    replica = cluster.other(primary)
    wait_routes(cluster, {(cluster.vip, primary.name), (reader, replica.name)})
    assert greets(cluster, reader)
    cluster.cut(replica)
    wait_routes(cluster, {(cluster.vip, primary.name), (reader, primary.name)})
    assert greets(cluster, reader)
    cluster.uncut()
    wait_routes(cluster, {(cluster.vip, primary.name), (reader, replica.name)})
    assert not cluster.harm()


def test_the_route_ends_with_the_lease_when_no_program_is_left(make_routed):
    cluster = make_routed()
    old, since = cluster.primary(), wire.now_ns()
    for program in ("vipd", "agent"):
        old.host.signal(program, signal.SIGKILL)
    served_again(cluster, "agent and vipd killed", since, old)
    assert not cluster.harm(rejoined=False, only_kernel_since=(old.name, since))


def wait_session_shown(cluster, node, there):
    wait_for("the status says whether %s has a session" % node.name,
             lambda: ("%s: BGP: this host has no session" % node.name in cluster.mhactl("status", node=node).stdout) != there, 40, 0.5)
    assert (cluster.mhactl("status", "--redundant", node=node).returncode == 0) == there


def test_a_replica_without_a_session_is_shown_and_gets_no_switchover(make_routed):
    """The router ends the session, and the host's BIRD keeps trying."""
    cluster = make_routed()
    primary = cluster.primary()
    replica = cluster.other(primary)
    cluster.ask_router("disable", replica.name)
    wait_session_shown(cluster, replica, False)
    refused = cluster.mhactl("switchover", node=primary)
    assert refused.returncode != 0 and "birdc show protocols" in refused.stdout + refused.stderr
    cluster.ask_router("enable", replica.name)
    wait_session_shown(cluster, replica, True)
    assert cluster.primary() is primary and not cluster.harm()


def test_a_primary_without_bird_is_shown_and_can_be_left(make_routed):
    cluster = make_routed()
    primary = cluster.primary()
    assert "cannot be reached" not in cluster.mhactl("check", node=primary).stdout
    primary.host.kill("bird")
    wait_routes(cluster, set())
    assert "at %s cannot be reached from here" % cluster.vip in cluster.mhactl("check", node=primary).stdout
    wait_session_shown(cluster, primary, False)
    assert cluster.primary() is primary

    since = wire.now_ns()
    primary.host.start("bird")
    cluster.wait_acknowledged(since)
    print("%s, BIRD started again: the first write after %d ms" % (cluster.family, (cluster.writes().first_ack_after(since).acked - since) / 1e6))

    primary.host.kill("bird")
    since = wire.now_ns()
    assert cluster.mhactl("switchover", node=primary).returncode == 0
    served_again(cluster, "switchover from a host without BIRD", since, primary)
    assert not cluster.harm()
