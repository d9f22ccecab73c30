"""Additional addresses of the primary, and addresses for readers, on real servers. Who has an address is asked of the kernels, and which server
answers there of a client."""

import contextlib
import json
import os
import pathlib
import select
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from bed import wire
from bed.cluster import KINDS, sleep_ms
from bed.galera_cluster import FORMS
from bed.host import Host, wait_for
from bed.server import APP_USER
from cures import look
from steps import fail_over, kill_database, rewrite, switch_over

READER, READER6, SECOND6, OTHER = "192.0.2.20", "2001:db8:77::20", "2001:db8:77::10", "198.51.100.10"
FAR = "198.51.100.100"
THREE = {"data": ("db1", "db2", "db3"), "arbiter": None}


def dial(cluster, address):
    client = wire.socket_in(cluster.client.pid, wire.family_of(address), socket.SOCK_STREAM)
    client.settimeout(2)
    try:
        client.connect((address, cluster.port))
    except OSError:
        client.close()
        raise
    return client


def answers(cluster, address):
    with contextlib.suppress(OSError), dial(cluster, address):
        return True
    return False


def reply(session):
    while True:
        assert select.select(*([[], [session]] if session.state == "connecting" else [[session], []]), [], 10) != ([], [], [])
        result = session.step()
        if result:
            return result


def log_in(cluster, address):
    there = wire.socket_in(cluster.client.pid, wire.family_of(address), socket.SOCK_STREAM)
    session = wire.session_to(there, (address, cluster.port), APP_USER, cluster.app_password, "shop")
    assert reply(session) == ("ready",)
    return session


def reads(session):
    session.statement("SELECT COUNT(*) FROM shop.writes")
    return session.state != "closed" and reply(session)[0] == "rows"


def wait_on(cluster, address, node, timeout_s=20):
    wait_for("%s alone has %s" % (node.name, address), lambda: cluster.holders(address) == [node], timeout_s)
    wait_for("a client reaches %s" % address, lambda: answers(cluster, address), 5)


def shown(cluster, address, asked):
    vip = cluster.status(asked)["vip"]
    return next(a for a in vip["additional"] + vip["readers"] if a["address"] == address)


def wait_shown(cluster, address, asked, words):
    wait_for("the status says of %s: %s" % (address, words), lambda: words in (shown(cluster, address, asked)["why"] or ""), 20)
    assert words in cluster.mhactl("status", node=asked).stdout


class Holders(threading.Thread):
    """Each different set of hosts that had an address, in order."""

    def __init__(self, cluster, address, nodes=None):
        super().__init__(daemon=True)
        self.cluster, self.address, self.nodes = cluster, address, nodes or cluster.data
        self.seen, self.over = [], threading.Event()
        self.note()
        self.start()

    def look(self):
        return [n.name for n in self.nodes if self.cluster.has_vip(n, self.address)]

    def note(self):
        now = self.look()
        if self.seen[-1:] != [now] and now == self.look():  # the kernels are asked one after the other
            self.seen.append(now)

    def run(self):
        while not self.over.wait(0.005):
            self.note()

    def end(self):
        self.over.set()
        self.join()
        self.note()
        return self.seen


def test_a_reader_address_falls_back_and_returns(make_cluster):
    cluster = make_cluster(readers=[READER], additional=[SECOND6])
    primary = cluster.begin()
    replica = cluster.other(primary)
    wait_on(cluster, SECOND6, primary)
    wait_on(cluster, READER, replica)
    holders = Holders(cluster, READER)
    replica.server.forbid_start()
    kill_database(replica)
    wait_on(cluster, READER, primary, 2)  # sooner than its lease could run out
    wait_shown(cluster, READER, primary, "%s: its server is down" % replica.name)
    replica.server.allow_start()
    wait_on(cluster, READER, replica, 60)
    assert [names for names in holders.end() if names] == [[replica.name], [primary.name], [replica.name]]
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_readers_keep_their_sessions_through_a_failover(make_cluster, kind):
    cluster = make_cluster(kind=kind, readers=[READER, READER6], **THREE)
    primary = cluster.begin()
    replicas = cluster.others(primary)
    wait_for("each replica has one", lambda: {n for a in (READER, READER6) for n in cluster.holders(a)} == set(replicas), 30)
    places = {a: cluster.holders(a)[0] for a in (READER, READER6)}
    watched = {a: Holders(cluster, a, replicas) for a in places}
    sessions = {node: log_in(cluster, a) for a, node in places.items()}
    assert all(reads(session) for session in sessions.values())
    _old, new, _gap = fail_over(cluster, lambda old: old.power_off())
    left = next(n for n in replicas if n is not new)
    for address in places:
        wait_on(cluster, address, left)
    assert reads(sessions[left]) and not reads(sessions[new])
    for address, holders in watched.items():
        seen = [names for names in holders.end() if names] if places[address] is new else holders.end()
        assert seen == ([[new.name]] if places[address] is new else []) + [[left.name]]
    primary.power_on()
    wait_for("they are spread again", lambda: {n for a in places for n in cluster.holders(a)} == {primary, left}, 90)
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_replica_that_lags_or_is_worked_on_has_none(make_cluster, kind):
    cluster = make_cluster(kind=kind, readers=[READER], vip_extra="reader_lag_most_ms = 1500;")
    primary = cluster.begin()
    replica = cluster.other(primary)
    wait_on(cluster, READER, replica)
    with replica.server.hold_applier(primary.server):
        wait_on(cluster, READER, primary, 6)
        wait_shown(cluster, READER, primary, "lags too far")
    wait_on(cluster, READER, replica)

    assert cluster.mhactl("maintenance", replica.name, "on", node=primary).returncode == 0
    assert not cluster.has_vip(replica, READER)
    wait_on(cluster, READER, primary)
    wait_shown(cluster, READER, primary, "it is in maintenance")
    assert cluster.mhactl("maintenance", replica.name, "off", node=primary).returncode == 0
    wait_on(cluster, READER, replica)

    with ThreadPoolExecutor() as pool:
        rebuild = pool.submit(cluster.mhactl, "rebuild", "--node", replica.name, node=primary, timeout_s=200)
        wait_for("the rebuild runs", lambda: replica.host.processes("mha4rdb-rebuild"), 30)
        assert not cluster.has_vip(replica, READER)
    assert rebuild.result().returncode == 0, rebuild.result().stderr
    wait_on(cluster, READER, replica, 60)
    assert cluster.judge() == []


@pytest.mark.full
def test_a_replica_is_cut_off_and_nothing_falls_back(make_cluster):
    cluster = make_cluster(readers=[READER6], vip_extra="readers_fall_back = false;", **THREE)
    primary = cluster.begin()
    first = wait_for("a replica has it", lambda: cluster.holders(READER6), 20)[0]
    second = next(n for n in cluster.others(primary) if n is not first)
    holders = Holders(cluster, READER6)
    first.host.cut()
    wait_on(cluster, READER6, second, 10)
    second.server.forbid_start()
    kill_database(second)
    wait_shown(cluster, READER6, primary, "readers_fall_back is off")
    assert READER6 in look(cluster, primary)[("vip-nowhere", primary.name, "VIP")]["problem"]
    assert holders.end() == [[first.name], [], [second.name], []]
    first.host.uncut()
    second.server.allow_start()
    cluster.wait_in_sync()
    wait_for("a replica has it again", lambda: cluster.holders(READER6), 20)
    assert cluster.judge() == []


@pytest.mark.full
def test_a_killed_agent_leaves_its_readers_alone(make_cluster):
    cluster = make_cluster(readers=[READER])
    replica = cluster.other(cluster.begin())
    wait_on(cluster, READER, replica)
    holders = Holders(cluster, READER)
    replica.host.kill("agent")
    replica.host.start("agent")
    sleep_ms(5000)  # longer than the lease that it left
    assert holders.end() == [[replica.name]]
    assert cluster.judge() == []


@pytest.mark.full
def test_a_replica_in_offline_mode_has_none(make_cluster):
    cluster = make_cluster(kind="mysql", readers=[READER])
    primary = cluster.begin()
    replica = cluster.other(primary)
    wait_on(cluster, READER, replica)
    replica.server.query("SET GLOBAL offline_mode = 1")
    wait_on(cluster, READER, primary, 3)
    assert reads(log_in(cluster, READER))
    wait_shown(cluster, READER, primary, "offline_mode is on")
    replica.server.query("SET GLOBAL offline_mode = 0")
    wait_on(cluster, READER, replica)
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.parametrize("helper", ["vipd-reset", "vipd-clients"])
def test_a_lost_helper_of_vipd_is_shown(make_cluster, helper):
    cluster = make_cluster()
    primary = cluster.begin()
    replica = cluster.other(primary)

    def is_shown():
        return "a helper of mha4rdb-vipd does not run" in cluster.mhactl("status", node=primary).stdout
    assert not is_shown()
    pid, = [pid for pid in replica.host.processes("mha4rdb-vipd") if pathlib.Path("/proc/%d/comm" % pid).read_text().strip() == helper]
    os.kill(pid, signal.SIGKILL)
    wait_for("the status shows it", is_shown, 5)
    assert look(cluster, primary)[("vip-trouble", replica.name, "vipd")]["remedy"] == "systemctl restart mha4rdb-vipd"
    replica.host.stop("vipd")
    replica.host.start("vipd")
    wait_for("all is well again", lambda: cluster.mhactl("status", "--redundant", node=primary).returncode == 0 and not is_shown(), 10)
    assert cluster.judge() == []


@pytest.mark.full
def test_readers_on_galera(make_cluster):
    cluster = make_cluster(readers=[READER], **FORMS[3])
    primary = cluster.begin()
    first = wait_for("a reader node has it", lambda: [n for n in cluster.holders(READER) if n is not primary], 60)[0]
    kill_database(first)
    wait_on(cluster, READER, next(n for n in cluster.others(primary) if n is not first), 2)
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


def add_link(node, number):
    """It shares the wire with eth0, so each must answer for its own addresses only."""
    node.host.run_command("sysctl", "net.ipv4.conf.all.arp_ignore=1", check=True)
    node.host.ip_batch("link add link eth0 name lan2 type macvlan mode bridge\naddress add 198.51.100.%d/24 dev lan2\nlink set lan2 up\n" % number)


@pytest.mark.full
def test_the_addresses_of_the_primary_move_together(make_cluster):
    cluster = make_cluster(additional=[SECOND6, (OTHER, "lan2")])
    cluster.client.ip_batch("address add 198.51.100.100/24 dev eth0\n")
    primary = cluster.begin()
    replica = cluster.other(primary)

    wait_shown(cluster, OTHER, replica, "%s: there is no interface lan2" % primary.name)
    assert cluster.mhactl("status", "--redundant", node=primary).returncode != 0
    assert OTHER in look(cluster, primary)[("vip-trouble", replica.name, "VIP")]["problem"]
    add_link(primary, 11)
    add_link(replica, 12)
    for address in (SECOND6, OTHER):
        wait_on(cluster, address, primary)
    wait_for("nothing is found", lambda: not [key for key in look(cluster, primary) if key[2] == "VIP"], 20)

    assert switch_over(cluster).returncode == 0
    for address in (cluster.vip, SECOND6, OTHER):
        wait_on(cluster, address, replica, 2)
    cluster.wait_in_sync()

    fail_over(cluster, lambda old: old.host.ip_batch("link set lan2 down\n"))
    for address in (cluster.vip, SECOND6, OTHER):
        wait_on(cluster, address, primary, 2)
    cluster.wait_in_sync()

    primary.host.ip_batch("link set lan2 down\n")  # now no node could do better
    wait_shown(cluster, OTHER, primary, "lan2 is down")
    sleep_ms(3000)
    assert cluster.primary() is primary
    assert cluster.judge() == []


@pytest.mark.full
def test_an_address_that_another_host_has_is_named(make_cluster):
    cluster = make_cluster(additional=[SECOND6], readers=[READER])
    cluster.watcher.ip_batch("address add %s/128 dev eth0 nodad\naddress add %s/32 dev eth0\n" % (SECOND6, READER))
    primary = cluster.begin()
    for address in (SECOND6, READER):
        wait_shown(cluster, address, primary, "another host")
        assert cluster.holders(address) == []
    assert len(cluster.known_status()["history"]) == 1
    cluster.watcher.ip_batch("address del %s/128 dev eth0\naddress del %s/32 dev eth0\n" % (SECOND6, READER))
    wait_on(cluster, SECOND6, primary)
    # If it was the primary's turn to try, the replica takes it back 20, 40 or 80 s after its first, second or third failure.
    wait_on(cluster, READER, cluster.other(primary), 90)
    assert cluster.judge() == []


@pytest.mark.full
def test_addresses_on_the_wrong_interface_are_named(make_cluster):
    """https://github.com/kube-vip/kube-vip/issues/903"""
    def move(old, new):
        rewrite(replica, old, new, "etc/vipd.conf")
        replica.host.stop("vipd")
        replica.host.start("vipd")

    def redundancy():
        result = cluster.mhactl("status", "--redundant", node=primary)
        return result.stdout + result.stderr

    cluster = make_cluster(additional=[SECOND6])
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    replica.host.ip_batch("link add eth1 type veth peer name management\nlink set management up\nlink set eth1 up\n"
                          "address add 198.51.100.12/24 dev eth1\naddress add 2001:db8:99::12/64 dev eth1 nodad\n")
    move("eth0", "eth1")
    wait_for("the status names it", lambda: "puts it on eth1, but its subnet is on eth0" in redundancy(), 30, 0.5)
    found = look(cluster, primary)
    assert all('interface = "eth0"' in found["vip-trouble", replica.name, address]["remedy"] for address in (cluster.vip, SECOND6))
    assert switch_over(cluster).returncode == 1 and cluster.primary() is primary
    move("eth1", "eth0")
    wait_for("the cluster is redundant", lambda: redundancy().startswith("redundant"), 30, 0.5)
    assert switch_over(cluster).returncode == 0 and answers(cluster, cluster.vip)


@pytest.mark.full
def test_a_replica_that_could_not_answer_other_subnets_is_named(make_cluster):
    """https://github.com/mmalyska/home-ops/pull/5143"""
    def reached_from_afar():
        with contextlib.suppress(OSError), wire.socket_in(far.pid, socket.AF_INET, socket.SOCK_STREAM) as client:
            client.settimeout(2)
            client.connect((cluster.vip, cluster.port))
            return True
        return False

    def unmet():
        return [(key[1], finding["problem"]) for key, finding in look(cluster, primary).items() if key[0] == "need-unmet"]

    def use_gateway(node, address):
        node.host.ip_batch("route replace default via %s\n" % address)
        with wire.socket_in(node.host.pid, socket.AF_INET, socket.SOCK_DGRAM) as clock:
            clock.sendto(b"?", (FAR, 123))

    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    replica, router, far = cluster.other(primary), Host(cluster.run, "router", 1, cluster.switch), Host(cluster.run, "far")
    router.ip_batch("link add eth1 type veth peer name eth0 netns %d\nlink set eth1 up\naddress add 198.51.100.1/24 dev eth1\n" % far.pid)
    router.run_command("sysctl", "net.ipv4.ip_forward=1", check=True)
    far.ip_batch("link set eth0 up\naddress add %s/24 dev eth0\nroute add default via 198.51.100.1\n" % FAR)

    primary.host.ip_batch("route add default via 192.0.2.99\n")
    use_gateway(replica, "192.0.2.99")
    assert unmet() == [], "an isolated network, where the gateway is only a placeholder"
    use_gateway(primary, router.address)
    wait_for("clients in another subnet are served", reached_from_afar, 10)
    wait_for("the status names it", lambda: "its gateway 192.0.2.99 does not answer" in cluster.mhactl("status", node=primary).stdout, 30, 0.5)
    assert cluster.mhactl("status", "--redundant", node=primary).returncode == 1
    replica.host.ip_batch("route del default\n")
    (name, problem), = unmet()
    assert name == replica.name and "no route" in problem
    replica.host.ip_batch("route add default via %s table 7\nrule add from %s table 7\n" % (router.address, cluster.vip))
    assert unmet() == [], "the virtual IP has a routing table of its own"
    use_gateway(replica, router.address)
    wait_for("it is cured", lambda: unmet() == [], 10, 0.5)
    assert switch_over(cluster).returncode == 0 and reached_from_afar()


@pytest.mark.full
def test_files_that_differ_are_reported(make_cluster):
    cluster = make_cluster(additional=[SECOND6], readers=[READER])
    primary = cluster.begin()
    replica = cluster.other(primary)
    replica.host.stop("agent")
    rewrite(replica, SECOND6, "2001:db8:77::9")
    rewrite(replica, READER, "192.0.2.21")
    replica.host.start("agent")
    wait_on(cluster, READER, primary)
    wait_shown(cluster, READER, primary, "its agent.conf does not name this address")
    assert cluster.mhactl("status", "--redundant", node=primary).returncode != 0
    assert "192.0.2.21" in json.dumps(list(look(cluster, primary).values()))


@pytest.mark.full
def test_as_many_addresses_as_are_allowed(make_cluster):
    additional = ["192.0.2.%d" % (30 + i) for i in range(7)]
    readers = ["2001:db8:77::%d" % (40 + i) for i in range(8)]
    cluster = make_cluster(additional=additional, readers=readers, **THREE)
    primary = cluster.begin()
    for _ in range(2):
        wait_for("each replica has four", lambda: all(sum(cluster.has_vip(n, a) for a in readers) == 4 for n in cluster.others(primary)), 30)
        assert all(cluster.holders(a) == [primary] for a in additional)
        assert switch_over(cluster).returncode == 0
        primary = cluster.wait_primary(but=primary)
    assert not [n.name for n in cluster.data if "vipd has closed the connection" in n.host.log("agent")]
    assert cluster.judge() == []
