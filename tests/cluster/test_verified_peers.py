"""Clusters whose members verify each other's servers. tests/db/test_verified.py has each kind of wrong certificate."""

import re
import time

import pytest

from authority import Authority
from bed import rows, wire
from bed.cluster import KINDS
from bed.faults import Clock
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.jobs import Queue
from bed.settings import certify
from steps import caught_up, errant, fail_over, hand_over, history, kill_database, rejoin, rewrite, set_aside, stop_agent
from test_gate import add_gate, cluster_with_gates
from test_gate_answers import metrics
from test_ipv6 import rebuild
from test_operator import check

pytestmark = pytest.mark.full
on_each_server = pytest.mark.parametrize("kind", KINDS)
SETTING = "    replication_ca_file"
DAY_S = 86400
RELOAD = {"mariadb": ["FLUSH LOCAL SSL"], "mysql": ["ALTER INSTANCE RELOAD TLS"], "postgresql": ["SELECT pg_reload_conf()"],
          "galera": ["SET SESSION wsrep_on = OFF", "FLUSH LOCAL SSL", "SET GLOBAL wsrep_provider_options = 'socket.ssl_reload=1'"]}


def verifies(server):
    if server.KIND == "postgresql":
        return any("sslmode=verify-full" in row["conninfo"] for row in server.query("SELECT conninfo FROM pg_stat_wal_receiver"))
    return [value for name, value in server.query("SHOW REPLICA STATUS")[0].items() if name.endswith("_Verify_Server_Cert")] == ["Yes"]


def about_tls(cluster):
    return [f for f in check(cluster, cluster.primary()) if f["name"].startswith(("certificate-", "ca-", "replication-", "cannot-"))]


@pytest.mark.parametrize("kind, network", [("mariadb", None), *((kind, "ipv6") for kind in KINDS), ("postgresql", None)])
def test_failover_rebuild_and_switchover(make_cluster, kind, network):
    """The rebuild saves a transaction from the node's own log; with a rate, CLONE and pg_rewind come through the relay."""
    cluster = make_cluster(kind=kind, network=network, verified=True)
    for node in cluster.data:
        rewrite(node, "rebuild = {", "rebuild = { rate_mb = 200;")
    replica = cluster.other(cluster.begin(pace_ms=50))
    errant(replica)
    wait_for("it is rebuilt", lambda: set_aside(replica), 120, 0.5)
    cluster.wait_in_sync(120)
    if kind == "postgresql":  # a whole copy would hide that pg_rewind could not log in
        assert "rewinding" in replica.host.log("agent") and "pg_rewind did not succeed" not in replica.host.log("agent")
    written = set(rows.written(cluster.primary().server))
    # With a backlog, the old primary would be back first.
    wait_for("it has applied what it missed", lambda: written <= set(rows.written(replica.server)), 60, 0.2)
    old, new, _ = fail_over(cluster, kill_database)
    rejoin(cluster, old)
    assert verifies(old.server)
    hand_over(cluster, old, new)
    cluster.wait_in_sync(60)
    assert verifies(new.server) and about_tls(cluster) == []
    assert cluster.judge() == []


@on_each_server
def test_verification_is_switched_on_under_load(make_cluster, kind):
    cluster = make_cluster(kind=kind, verified=True)
    for node in cluster.data:
        rewrite(node, SETTING, "#" + SETTING)
    primary = cluster.begin()
    replica = cluster.other(primary)
    assert not verifies(replica.server) and "mhactl certificate trust --new" in cluster.mhactl("check", node=replica).stdout
    assert cluster.mhactl("pause", node=primary).returncode == 0
    for node in (replica, primary):
        rewrite(node, "#" + SETTING, SETTING)
        stop_agent(node)
        node.host.start("agent")
        wait_for("it is back", lambda: (cluster.status(node) or {}).get("quorum"), 30)
    wait_for("there is a leader to end the pause", lambda: cluster.mhactl("resume", node=primary).returncode == 0, 30, 0.2)
    wait_for("the replica verifies", lambda: verifies(replica.server), 30)
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns())
    assert "Advice" not in cluster.mhactl("check", node=replica).stdout
    assert cluster.primary() is primary and {change["to"] for change in history(cluster)} == {primary.name}  # its own restart is one
    assert cluster.judge() == []


def test_a_warning_an_expiry_and_the_renewal(make_cluster):
    """The primary's certificate. Once it has expired, the replica cannot come back, and the primary goes on alone."""
    cluster = cluster_with_gates(make_cluster, verified=True)
    primary = cluster.begin()
    replica = cluster.other(primary)

    def renew(days):
        certify(cluster, primary, days=days)
        primary.server.query("FLUSH LOCAL SSL")
        return about_tls(cluster)

    def redundant():
        return cluster.mhactl("status", "--redundant", node=replica)

    assert [(f["name"], f["node"], f["fatal"]) for f in renew(9)] == [("certificate-expires", primary.name, False)]
    wait_for("the status warns", lambda: "certificate: it expires on" in cluster.mhactl("status", node=replica).stdout, 60, 1)
    assert redundant().returncode == 0
    assert abs(metrics(primary)["certificate_expiry_timestamp_seconds", "server"] - time.time() - 9 * 86400) < 300

    assert [f["node"] for f in renew(-1) if f["name"] == "certificate-invalid"] == [primary.name]
    wait_for("the status names the cause", lambda: "it expired on" in redundant().stdout, 60, 1)
    assert redundant().returncode == 1 and "cannot-write" not in [f["name"] for f in about_tls(cluster)]
    kill_database(replica)
    wait_for("it is refused", lambda: replica.server.answers() and replica.server.query("SHOW REPLICA STATUS")[0]["Last_IO_Errno"] == 2026, 30)
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.primary() is primary

    renew(365)
    cluster.wait_in_sync(60)
    wait_for("all is well", lambda: about_tls(cluster) == [] and redundant().returncode == 0, 60, 1)
    assert cluster.primary() is primary and cluster.judge() == []


@pytest.mark.separate_users
@pytest.mark.parametrize("kind", RELOAD)
def test_a_year_of_certificates(make_cluster, kind):
    """They last 365 days. Nobody runs `mhactl check` near their end: the status must ask for the renewal by itself."""
    def it_is(day):
        for node in cluster.nodes.values():
            node.clock.jump(day * DAY_S)

    def asking(*options):
        text = cluster.mhactl("status", *options, node=cluster.data[0]).stdout
        return {node for node in cluster.data if re.search(node.name + r"\b.*certificate: it expires on", text)}

    # The server would expire its logs by the times of their files, which the hosts' clocks do not move.
    cluster = make_cluster(**FORMS[3] if kind == "galera" else {"kind": kind}, verified=True, clocks=True,
                           server_extra="binlog_expire_logs_seconds = 0\n" * (kind != "postgresql"))
    cluster.pace_ms = 100  # the watcher's too
    cluster.begin()
    for day in 120, 240, 334:
        it_is(day)
        assert about_tls(cluster) == []
    it_is(336)
    wait_for("the status warns", lambda: asking() == set(cluster.data), 60, 1)
    assert not asking("--redundant")
    it_is(359)
    wait_for("the cluster does not count as redundant", lambda: asking("--redundant"), 60, 1)
    for node in cluster.data:
        certify(cluster, node, days=359 + 365)
        node.server.query(*RELOAD[kind])
    wait_for("the status is content", lambda: not asking(), 60, 1)

    it_is(400)
    caught_up(cluster, cluster.other(cluster.primary()))
    old, new, _ = fail_over(cluster, kill_database)
    stop_agent(old)  # so that the members have to reconnect too
    old.host.start("agent")
    cluster.wait_in_sync(120)
    hand_over(cluster, old, new)
    assert about_tls(cluster) == [] and cluster.harm() == []


@pytest.mark.separate_users
def test_a_year_of_the_gates_and_the_queues_certificate(run):
    def told():
        return [re.findall(r"port\.pem: the (certificate expires in|certificate has expired|new certificate)", host.log(name))
                for name in ("gate", "jobs")]

    authority, queue = Authority(), Queue.on_new_hosts(run, 1)
    host, = queue.hosts
    clock, pem = Clock(run, host.name), host.file("etc/port.pem", authority.issue(host.address))
    files = 'certificate = "{0}"; key = "{0}";'.format(pem)
    queue.port += files
    queue.add(host, clock)
    add_gate(host, run.users.client, ', { listen = ":8443"; routes = "all"; %s }' % files)
    host.wrap_service("gate", ["env", "ASAN_OPTIONS=verify_asan_link_order=0", *("%s=%s" % item for item in clock.environment().items())])
    host.start("gate")
    queue.start()
    clock.jump(336 * DAY_S)
    wait_for("both warn", lambda: told() == [["certificate expires in"]] * 2, 15, 0.5)
    clock.jump(366 * DAY_S)
    wait_for("both warn again", lambda: told() == [["certificate expires in", "certificate has expired"]] * 2, 15, 0.5)
    host.file("etc/port.pem", authority.issue(host.address, days=366 + 365))
    wait_for("both take the new one", lambda: [lines[2:] for lines in told()] == [["new certificate"]] * 2, 15, 0.5)
    queue.stop()


def test_galera_fails_over_and_copies(make_cluster):
    cluster = make_cluster(**FORMS[3], verified=True)
    cluster.begin()
    old, _, _ = fail_over(cluster, kill_database)
    cluster.wait_in_sync(120)
    rebuild(cluster, old)
    assert old.server.copies() and about_tls(cluster) == []
    assert cluster.judge() == []
