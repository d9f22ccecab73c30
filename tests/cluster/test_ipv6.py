"""Clusters on IPv6 alone, and on both families. MHA_NETWORK=ipv6 runs the scenarios on such a network too."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

import pytest

from bed import jobs, ordinary, rows, wire
from bed.backup import Backups
from bed.cluster import KINDS
from bed.galera_cluster import FORMS
from bed.host import Host, wait_for
from bed.network import IPV6, bracketed
from steps import fail_over, hand_over, kill_database, logs, rejoin, rewrite, stop_agent
from test_gate import answer, cluster_with_gates, code, dial
from test_library import examples, follow_the_primary  # noqa: F401
from test_operator import check, wait_finding
from test_remote import Person, open_listeners

full = pytest.mark.full
on_each_server = pytest.mark.parametrize("kind", KINDS)


def spelt_out(address):
    return address.replace(IPV6, "2001:0DB8:0077:0:0:0:0:0")


def rebuild(cluster, node):
    done = cluster.mhactl("rebuild", "--node", node.name, "--watch", node=cluster.primary(), timeout_s=200)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.wait_in_sync(120)


def told_of(cluster, node):
    return next(told for told in cluster.known_status()["nodes"] if told["name"] == node.name)


def test_a_failover_on_ipv6_alone(make_cluster):
    cluster = make_cluster(network="ipv6")
    cluster.begin()
    for host in cluster.run.hosts.values():
        assert re.findall(r"inet (\S+)", host.run_command("ip", "-4", "address").stdout) == ["127.0.0.1/8"]
    old, new, _gap = fail_over(cluster, kill_database)
    rejoin(cluster, old)
    assert told_of(cluster, old)["database"]["source"] == "[%s]:3306" % new.host.address
    assert cluster.judge() == []
    sights = cluster.sights()
    assert [list(macs) for _time, macs in sights.answers if macs] == [[old.host.mac], [new.host.mac]]
    assert new.host.mac in [mac for _time, mac in sights.announcements] and sights.holder() == [new.name]


@full
@on_each_server
def test_kill_cut_switchover_and_rebuild(make_cluster, kind):
    cluster = make_cluster(network="ipv6", kind=kind)
    cluster.begin()
    clients = ordinary.Clients(cluster, ordinary.speaking_to(kind, ("c", "libpq")), short=0)  # one that is just connecting may be on no list
    old, new, _gap = fail_over(cluster, kill_database)
    rejoin(cluster, old)

    clients.start()
    old, new, _gap = fail_over(cluster, lambda node: node.host.cut())
    served = wire.now_ns()
    clients.wait_served(served)
    assert all(client.heard for client in clients.waiters().values()), "a client still waits for the dead host"
    assert {number: client.errors[-3:] for number, client in clients.writers().items() if not client.written_after(served)} == {}
    clients.end()
    old.host.uncut()
    cluster.wait_in_sync(120)

    hand_over(cluster, old, new)
    assert cluster.wait_primary() is old
    new.server.first_files = new.server.files()
    rebuild(cluster, new)
    assert new.server.made_anew()
    assert [f for f in check(cluster, old) if f["fatal"]] == []
    assert cluster.judge() == [] and clients.missing(old.server) == []


@full
@on_each_server
def test_addresses_in_other_spellings(make_cluster, kind):
    """Each setting is written another way. A replica whose agent restarts is seen to follow the primary already."""
    cluster = make_cluster(network="ipv6", kind=kind)
    for node in cluster.data:
        rewrite(node, 'host = "%s"' % node.host.address, 'host = "[%s]"' % spelt_out(node.host.address))
        rewrite(node, '"%s"' % cluster.vip, '"%s"' % spelt_out(cluster.vip))
    primary = cluster.begin()
    replica = cluster.other(primary)
    senders = primary.server.senders()
    stop_agent(replica)
    replica.host.start("agent")

    def at_rest():
        own = [told for told in (cluster.status(replica) or {}).get("nodes", []) if told["name"] == replica.name]
        return own and own[0]["role"] == "replica" and not own[0]["waiting_for"]

    wait_for("its agent has nothing left to do", at_rest)
    assert primary.server.senders() == senders, "its replication was restarted"
    wait_for("the check finds nothing", lambda: not [f for f in check(cluster, primary) if f["fatal"]])
    hand_over(cluster, replica, primary)
    assert cluster.judge() == []


@full
@pytest.mark.parametrize("host, words", [
    ("fe80::11", "link-local"), ("fe80::11%eth0", "link-local"), ("0:0::0", "clients cannot connect"),
    ("[%s11]:3306" % IPV6, "port = 3306"), (spelt_out(IPV6 + "10"), "virtual IP"), (spelt_out(IPV6 + "12"), "db2's")])
def test_hosts_that_will_not_do(make_cluster, host, words):
    node = make_cluster(network="ipv6")["db1"]
    rewrite(node, 'host = "%s"' % node.host.address, 'host = "%s"' % host)
    done = node.host.run_command(node.host.program("mha4rdb-agent"), "-t", "-c", node.host.dir + "/etc/agent.conf")
    assert done.returncode != 0 and words in done.stderr, done


@full
@pytest.mark.parametrize("own", ["127.0.1.1", "::1", None], ids=["debian", "loopback", "address"])
def test_names(make_cluster, own):
    """`own`: what a host's own name is in its /etc/hosts, if not its address. It has a second address, which the others cannot reach."""
    cluster = make_cluster(network="ipv6")
    for node in cluster.nodes.values():
        host, file = node.host, "etc/%s.conf" % node.daemons[-1]
        names = host.file("etc/hosts", "".join("%s %s\n" % (n is node and own or n.host.address, n.name) for n in cluster.nodes.values()))
        subprocess.run(["nsenter", "-t", str(host.pid), "-m", "-p", "mount", "--no-mtab", "--bind", names, "/etc/hosts"], check=True)
        host.ip_batch("address add fd00::1/64 dev eth0 nodad\n")
        for other in cluster.nodes.values():
            rewrite(node, bracketed(other.host.address), other.name, file)
        if node.server:
            rewrite(node, 'host = "%s"' % host.address, 'host = "%s"' % node.name)
    primary = cluster.begin()
    replica = cluster.other(primary)
    rebuild(cluster, replica)
    hand_over(cluster, replica, primary)
    assert cluster.judge() == []


@full
@on_each_server
def test_replication_by_tls(make_cluster, kind):
    cluster = make_cluster(network="ipv6", kind=kind)
    for node in cluster.data:
        node.server.offer_tls()
        rewrite(node, "replication_tls = false", "replication_tls = true")
    primary = cluster.begin()
    primary.server.require_tls([node.server for node in cluster.data])
    replica = cluster.other(primary)
    rebuild(cluster, replica)
    hand_over(cluster, replica, primary)
    assert cluster.judge() == []


@full
def test_a_missing_rule_of_postgresql_is_named(make_cluster):
    cluster = make_cluster(network="ipv6", kind="postgresql")
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    rewrite(primary, cluster.run.network.subnet, primary.host.address + "/128", "etc/pg_hba.conf")
    primary.server.set()
    wait_for("the line is given", lambda: any(replica.host.address + "/128 scram-sha-256" in f["remedy"] for f in check(cluster, primary)), 60, 0.5)


@full
@on_each_server
def test_both_families_and_servers_that_listen_on_one(make_cluster, kind):
    """What `mhactl check` says of "::" is what clients find."""
    name = "listen_addresses" if kind == "postgresql" else "bind_address"
    cluster = make_cluster(network="dual", kind=kind)
    primary = cluster.begin()
    replica = cluster.other(primary)

    def accepts(address):
        with contextlib.suppress(ConnectionRefusedError), dial(cluster.client, address, cluster.port):
            return True
        return False

    assert cluster.holders(cluster.additional[0]) == [primary] and accepts(cluster.additional[0])
    replica.server.configure("%s = '::'\n" % name)
    replica.host.stop("database")
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
    if kind != "mysql":
        wait_finding(cluster, primary, replica.name, name, ["does not listen at " + cluster.vip])
    else:
        assert [f for f in check(cluster, primary) if f["subject"] == name] == []
    assert accepts(replica.host.address6) and accepts(replica.host.address4) == (kind == "mysql")


def encrypt_galera(cluster):
    """As `mhactl setup` does."""
    pem = os.path.join(cluster.run.dir, "galera.pem")
    with open(pem, "w") as f:
        f.writelines(pathlib.Path(path).read_text() for path in cluster.data[0].server.certificate())
    options = "socket.ssl_cert={0};socket.ssl_key={0};socket.ssl_ca={0}".format(pem)
    for node in cluster.data:
        rewrite(node, 'wsrep_provider_options="', 'wsrep_provider_options="%s;' % options, "etc/my.cnf")
        node.server.configure("[sst]\nencrypt = 4\ntca = {0}\ntcert = {0}\ntkey = {0}\n".format(pem))
    cluster.configure_garbd(options="socket.ssl=yes;" + options)


@full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("encrypted", [False, True])
def test_galera_with_garbd_transfers_and_a_full_stop(make_cluster, encrypted):
    cluster = make_cluster(network="ipv6", **FORMS[2])
    if encrypted:
        encrypt_galera(cluster)
    cluster.begin()
    old, new, _gap = fail_over(cluster, kill_database, 120)
    cluster.wait_in_sync()
    assert old.server.copies() == 0, "it did not join incrementally"
    rebuild(cluster, old)
    assert old.server.copies() == 1
    assert ("socket.ssl = YES" in old.server.variable("wsrep_provider_options")) == encrypted
    for node in cluster.nodes.values():
        node.power_off()
    for node in cluster.nodes.values():
        node.power_on()
    cluster.wait_primary(180)
    cluster.wait_in_sync()
    cluster.wait_acknowledged(wire.now_ns(), 60)
    assert sum(node.server.bootstraps() for node in cluster.data) == 2
    assert cluster.judge() == []


@full
def test_the_gate(make_cluster):
    cluster = cluster_with_gates(make_cluster, network="ipv6")
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)

    def get(route):
        return json.loads(answer(dial(cluster.client, cluster.vip), b"GET %s HTTP/1.0\r\n\r\n" % route.encode()).partition(b"\r\n\r\n")[2])

    wait_for("the gates know", lambda: [code(cluster.client, address=n.host.address) for n in (primary, replica)] == [200, 503])
    assert {(m["host"], m["api_url"]) for m in get("/cluster")["members"]} == {
        (n.host.address, "http://[%s]:8008/patroni" % n.host.address) for n in cluster.data}
    instance = get("/api/instance/%s/3306" % spelt_out(replica.host.address))
    assert instance["MasterKey"] == {"Hostname": primary.host.address, "Port": 3306}
    assert instance["ClusterName"] == "[%s]:3306" % primary.host.address
    assert [i["InstanceAlias"] for i in get("/api/instance-replicas/%s/3306" % primary.host.address)] == [replica.name]
    assert get("/api/master/" + instance["ClusterName"])["InstanceAlias"] == primary.name


@full
def test_remote_access(make_cluster):
    cluster = make_cluster(network="ipv6")
    open_listeners(cluster)
    primary = cluster.begin(writer=False)
    done = Person(cluster, "operator", "ann").mhactl("switchover")
    assert done.returncode == 0, done
    cluster.wait_primary(but=primary)
    assert "ann@%s (operator, by key)" % cluster.client.address in logs(cluster)


@full
def test_the_library(make_cluster, examples):  # noqa: F811
    follow_the_primary(make_cluster(network="ipv6"), *examples)


@full
def test_jobs(make_cluster):
    cluster = make_cluster(network="ipv6")
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    queue = jobs.Queue.on_cluster(cluster, port='allow = "%s";' % spelt_out(cluster.client.address))
    number = queue.client(primary.host).put(b"over six")
    # The watcher's host cannot be the client: its probes use fake MAC addresses, so replies to it get lost.
    stranger = Host(cluster.run, "stranger", 51, cluster.switch)
    with pytest.raises(ConnectionError):
        jobs.Client(stranger, primary.host.address).ask("stats")
    assert "[%s]:" % stranger.address in primary.host.log(jobs.SERVICE)
    primary.power_off()
    assert queue.client(replica.host).ask("reserve") == ("RESERVED %d 8" % number, b"over six")
    queue.stop()


@full
@on_each_server
def test_a_backup_is_restored(make_cluster, kind):
    cluster = make_cluster(network="ipv6", kind=kind)
    backups = Backups(cluster)
    primary = cluster.begin()
    backups.begin()
    hand_over(cluster, cluster.other(primary), primary)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    cluster.stop_writer()
    backups.wait_archived()
    with backups.restored() as server:
        assert rows.missing(server, cluster.writes()) == []
