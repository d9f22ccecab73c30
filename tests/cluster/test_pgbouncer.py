"""PgBouncer with what `mhactl client-config` prints: in front of the virtual IP, or of HAProxy."""

import concurrent.futures
import contextlib
import os
import signal
import socket
import threading
import time

import psycopg2
import pytest

from bed import postgresql, wire
from bed.host import wait_for
from bed.server import APP_USER, SCHEMA
from cures import look
from routed import CloudCluster
from steps import kill_database, rewrite, switch_over
from test_gate import answer, cluster_with_gates, dial, printed, start_haproxy

pytestmark = pytest.mark.full
RETRY_S = 15  # PgBouncer's own server_login_retry
PORT, CLOSED_PORT, MUTE_PORT = 6432, 6433, 6434
PASSWORD = "pooler-password"


def list_poolers(cluster, ports=(PORT,), more=""):
    """Before the cluster begins."""
    for node in cluster.data:
        path = node.host.file("etc/pooler.password", PASSWORD + "\r\n", cluster.run.users.agent, 0o600)
        rewrite(node, "database = {\n", 'database = {\n    poolers = "%s"; pooler_password_file = "%s"; %s\n' % (
            ", ".join("%s:%d" % (cluster.client.address, port) for port in ports), path, more))


def start_pgbouncer(cluster, text):
    """On the application's host, which gets an /etc/pgbouncer of its own."""
    app, uid = cluster.client, cluster.run.users.client
    folder = app.directory("pgbouncer", uid)
    app.file("pgbouncer/userlist.txt", '"%s" "%s"\n"mha4rdb_pooler" "%s"\n' % (APP_USER, cluster.app_password, PASSWORD))
    app.file("pgbouncer/pgbouncer.ini", text)
    app.service("pgbouncer", postgresql.not_as_root(cluster.run) + ["/usr/sbin/pgbouncer", "/etc/pgbouncer/pgbouncer.ini"], uid,
                before=["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/pgbouncer && exec "$@"', folder])
    app.start("pgbouncer")
    wait_for("it passes commits on", lambda: commits(cluster), 30)


def connect(cluster, timeout_s):
    def inside():
        wire.move_thread_to(cluster.client.pid)
        return psycopg2.connect(connection_factory=postgresql.Connection, async_=True, host="127.0.0.1", port=PORT, user=APP_USER,
                                password=cluster.app_password, dbname="postgres")
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        connection = thread.submit(inside).result()
    connection.timeout_s = timeout_s
    connection.wait()
    return connection


def insert(connection):
    """Returns the row's key."""
    key = -(wire.now_ns() // 1000 * 1000 + threading.get_native_id() % 1000)
    connection.cursor().execute("INSERT INTO %s.writes VALUES (%d, 0, 'pooled')" % (SCHEMA, key))
    return key


def commits(cluster, timeout_s=5, connection=None):
    with contextlib.suppress(psycopg2.Error, TimeoutError), contextlib.closing(connection or connect(cluster, timeout_s)) as opened:
        return insert(opened)


def open_transaction(cluster):
    connection = connect(cluster, 60)
    connection.cursor().execute("BEGIN")
    return connection, insert(connection)


def stored_keys(cluster):
    return {row["k"] for row in cluster.primary().server.query("SELECT k FROM %s.writes" % SCHEMA)}


def pauses(cluster):
    return cluster.client.log("pgbouncer").count("PAUSE command issued")


@contextlib.contextmanager
def repeated(*acts):
    """Each on a thread of its own; their exceptions are raised at the end."""
    def repeat(act):
        while not over.wait(0.01):
            act()

    over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(acts)) as threads:
        running = [threads.submit(repeat, act) for act in acts]
        try:
            yield
        finally:
            over.set()
            for each in running:
                each.result()


@pytest.mark.parametrize("way", ("vip", "haproxy"))
def test_a_switchover_gives_its_clients_no_error(make_cluster, way):
    """Of the three poolers that the cluster lists, one is down and one never answers."""
    options = {"cluster_class": CloudCluster} if way == "haproxy" else {}
    cluster = cluster_with_gates(make_cluster, kind="postgresql", profile="wan", verified=way == "vip", **options)
    list_poolers(cluster, (CLOSED_PORT, MUTE_PORT, PORT))
    mute = wire.socket_in(cluster.client.pid, socket.AF_INET)
    mute.bind(("", MUTE_PORT))
    mute.listen(1000)
    cluster.begin(writer=False)
    if way == "haproxy":
        start_haproxy(cluster, "--listen", "127.0.0.1")
        replica = cluster.other(cluster.primary())
        wait_for("HAProxy has heard the gates", lambda: "shop-writes/%s is DOWN" % replica.name in cluster.client.log("haproxy"))
        start_pgbouncer(cluster, printed(cluster, "pgbouncer", "--balancer", "127.0.0.1"))
    else:
        start_pgbouncer(cluster, printed(cluster, "pgbouncer", "--ca", cluster.client.file("etc/ca.pem", cluster.authority.pem)))
    acknowledged = []

    def in_transactions(connection):
        def one():
            connection.cursor().execute("BEGIN")
            keys = [insert(connection)]
            connection.cursor().execute("SELECT pg_sleep(0.05)")
            keys.append(insert(connection))
            connection.cursor().execute("COMMIT")
            acknowledged.extend(keys)
        return one

    def on_a_new_connection():
        with contextlib.closing(connect(cluster, 30)) as connection:
            acknowledged.append(insert(connection))

    idle = connect(cluster, 30)
    with mute, repeated(on_a_new_connection, *[in_transactions(connect(cluster, 30)) for _ in range(3)]):
        for _ in range(3):
            old, before = cluster.primary(), len(acknowledged)
            wait_for("clients write", lambda: len(acknowledged) > before + 30)
            result = switch_over(cluster)
            assert result.returncode == 0, result
            cluster.wait_primary(30, but=old)
            acknowledged.append(insert(idle))
            cluster.wait_in_sync(60)
    assert pauses(cluster) == 3
    assert set(acknowledged) <= stored_keys(cluster)
    assert cluster.judge() == []


def test_it_is_never_left_paused(make_cluster):
    """An open transaction keeps each switchover in the middle of its pause."""
    cluster = make_cluster(kind="postgresql")
    list_poolers(cluster, more="pooler_pause_ms = 4000;")
    cluster.begin(writer=False)
    start_pgbouncer(cluster, printed(cluster, "pgbouncer"))

    def nobody_dies(_old, mhactl, transaction):
        assert mhactl.wait(40) == 0
        with pytest.raises(psycopg2.Error):
            transaction.cursor().execute("COMMIT")

    def mhactl_dies(_old, mhactl, transaction):
        mhactl.kill()
        transaction.cursor().execute("COMMIT")

    def dbworker_dies(old, _mhactl, _transaction):
        os.kill(old.host.processes("mha4rdb-dbworker")[0], signal.SIGKILL)

    def server_dies(old, _mhactl, _transaction):
        kill_database(old)

    def host_dies(old, _mhactl, _transaction):
        old.power_off()

    for act in (nobody_dies, mhactl_dies, dbworker_dies, server_dies, host_dies):
        print(act.__name__)
        wait_for("a switchover is possible", lambda: cluster.mhactl("status", "--redundant", node=cluster.data[0]).returncode == 0, 90, 0.2)
        old, before = cluster.wait_primary(), pauses(cluster)
        transaction, _key = open_transaction(cluster)
        mhactl = cluster.run.spawn([old.host.program("mhactl"), "-s", cluster.other(old).control, "switchover", "--timeout", "20000"])
        wait_for("it is told to pause", lambda: pauses(cluster) > before)
        act(old, mhactl, transaction)
        transaction.close()
        wait_for("it passes commits on again", lambda: commits(cluster), 40)
        mhactl.wait(60)
        if act is not host_dies:
            cluster.wait_in_sync(90)
            wait_for("it still does", lambda: commits(cluster), 10)
    assert cluster.harm(rejoined=False) == []


@pytest.mark.parametrize("loss", ("target_dies", "its_agent_dies"))
def test_an_abandoned_switchover_leaves_the_primary_running(make_cluster, loss):
    """A dead host is noticed only after the pause. Without its agent the target still confirms writes, but the switchover ends during the pause."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    list_poolers(cluster, more="pooler_pause_ms = 20000;")
    old = cluster.begin(writer=False)
    target = cluster.other(old)
    start_pgbouncer(cluster, printed(cluster, "pgbouncer"))
    started = old.server.query("SELECT pg_postmaster_start_time()")
    transaction = connect(cluster, 60)
    transaction.cursor().execute("BEGIN")
    mhactl = cluster.run.spawn([old.host.program("mhactl"), "-s", old.control, "switchover", "--timeout", "100000"])
    wait_for("it is told to pause", lambda: pauses(cluster))
    if loss == "target_dies":
        target.host.cut()
        transaction.cursor().execute("ROLLBACK")
    else:
        target.host.signal("agent", signal.SIGSTOP)
    wait_for("it is resumed", lambda: "RESUME command issued" in cluster.client.log("pgbouncer").split("PAUSE command issued")[1], 15)
    assert mhactl.wait(30) == 1
    transaction.close()
    wait_for("it passes commits on again", lambda: commits(cluster), 30)
    assert old.server.query("SELECT pg_postmaster_start_time()") == started


def test_the_status_names_a_pooler_that_is_left_paused(make_cluster):
    """More clients wait at it than PgBouncer takes by default."""
    cluster = cluster_with_gates(make_cluster, kind="postgresql", profile="wan")
    list_poolers(cluster, more="pooler_pause_ms = 20000;")
    old = cluster.begin(writer=False)
    start_pgbouncer(cluster, printed(cluster, "pgbouncer"))

    def set_password(text):
        for node in cluster.data:
            node.host.file("etc/pooler.password", text, cluster.run.users.agent, 0o600)

    def is_reported():
        return b'cause="pooler"' in answer(dial(old.host), b"GET /metrics HTTP/1.0\r\n\r\n")

    transaction, _key = open_transaction(cluster)
    mhactl = cluster.run.spawn([old.host.program("mhactl"), "-s", old.control, "switchover", "--timeout", "100000"])
    wait_for("it is told to pause", lambda: pauses(cluster))
    set_password("another")
    transaction.cursor().execute("COMMIT")
    assert mhactl.wait(60) == 0
    wait_for("the metrics have it", is_reported, 90, 1)
    assert "cannot be resumed" in cluster.mhactl("status", node=old).stdout
    wait_for("it stops no upgrade", lambda: cluster.mhactl("status", "--redundant", node=old).returncode == 0, 60, 1)
    waiting = [connect(cluster, 30) for _ in range(110)]
    set_password(PASSWORD)
    assert all(commits(cluster, connection=each) for each in waiting)
    wait_for("the metrics no longer have it", lambda: not is_reported(), 60, 1)


def test_the_status_notices_a_changed_password_before_a_switchover_does(make_cluster):
    cluster = make_cluster(kind="postgresql")
    list_poolers(cluster)
    primary = cluster.begin(writer=False)
    start_pgbouncer(cluster, printed(cluster, "pgbouncer"))
    wait_for("all is well", lambda: not look(cluster, primary).keys() & {("pooler", node.name, "poolers") for node in cluster.data}
             and "paused" not in cluster.mhactl("status", node=primary).stdout, 90, 1)
    primary.host.file("etc/pooler.password", "another", cluster.run.users.agent, 0o600)
    wait_for("the status names it", lambda: "cannot be paused" in cluster.mhactl("status", node=primary).stdout, 90, 1)


def test_check_names_a_pooler_that_cannot_be_paused(make_cluster):
    """Also, the former primary resumes a pooler if the new one cannot."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    list_poolers(cluster)
    old = cluster.begin(writer=False)
    new = cluster.other(old)

    def problems():
        return {key[1]: finding["problem"] for key, finding in look(cluster, old).items() if key[0] == "pooler"}

    def expect(words, *nodes):
        found = problems()
        assert set(found) == {node.name for node in nodes} and all(words in text for text in found.values()), found

    expect("Connection refused", old, new)
    text = printed(cluster, "pgbouncer")
    start_pgbouncer(cluster, text.replace("admin_users", "admin_users = mha4rdb_pooler2\nstats_users"))
    expect("add mha4rdb_pooler to its admin_users", old, new)
    cluster.client.stop("pgbouncer")
    start_pgbouncer(cluster, text)
    expect("")

    new.host.file("etc/pooler.password", "another\n", cluster.run.users.agent, 0o600)
    expect("authentication failed", new)
    assert switch_over(cluster).returncode == 0
    assert commits(cluster, 20) and pauses(cluster) == 1
    os.unlink(os.path.join(new.host.dir, "etc/pooler.password"))
    expect("pooler.password cannot be read", new)


@pytest.mark.parametrize("mode", ("session", "transaction"))
def test_its_clients_wait_no_longer_than_others(make_cluster, mode):
    """Where it is not paused, every change of primary refuses a login, after which it would leave the server alone for RETRY_S."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    cluster.begin(pace_ms=20)
    start_pgbouncer(cluster, printed(cluster, "pgbouncer").replace("pool_mode = transaction", "pool_mode = " + mode))
    acknowledged = set()

    with repeated(lambda: acknowledged.add(commits(cluster, 1))):
        for act in (switch_over, lambda cluster: kill_database(cluster.primary()), lambda cluster: cluster.primary().power_off()):
            cluster.wait_in_sync(60)
            wait_for("it passes commits on", lambda: commits(cluster), 30)
            old = cluster.primary()
            idle = connect(cluster, 5)
            idle.cursor().execute("SELECT 1")
            act(cluster)
            cluster.wait_primary(60, but=old)
            cluster.wait_acknowledged(wire.now_ns(), 60)
            served = time.monotonic()
            wait_for("it passes commits on again", lambda: commits(cluster), 2 * RETRY_S)
            assert time.monotonic() - served < RETRY_S / 3
            assert bool(commits(cluster, 5, idle)) == (mode == "transaction")
    assert acknowledged - {None} <= stored_keys(cluster)
