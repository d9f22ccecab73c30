"""Drivers send KILL QUERY for a statement that takes too long, and every commit does while its primary is cut off from the replicas."""

import contextlib
import itertools
import threading

import pymysql
import pytest

from bed import rows, wire
from bed.host import wait_for
from bed.mariadb import WITHOUT_GUARD
from bed.server import APP_USER, ERRORS
from steps import history, last_change, set_aside


class Clients:
    """Sessions through the virtual IP that insert with autocommit, and cancel on a second connection as Connector/J and MySqlConnector do.
    .told: the keys that were reported as committed; .cancelled: those whose statement got a cancel."""

    def __init__(self, cluster, count, timeout_s):
        self.cluster, self.timeout_s = cluster, timeout_s
        self.told, self.cancelled, self.keys, self.over = set(), set(), itertools.count(-1, -1), threading.Event()
        self.threads = [threading.Thread(target=self.run, daemon=True) for _ in range(count)]
        for thread in self.threads:
            thread.start()

    def connect(self):
        wire.move_thread_to(self.cluster.client.pid)
        return contextlib.closing(pymysql.connect(host=self.cluster.vip, user=APP_USER, password=self.cluster.app_password, autocommit=True,
                                                  connect_timeout=5, read_timeout=10))

    def cancel(self, session, key):
        with contextlib.suppress(*ERRORS), self.connect() as second:
            second.cursor().execute("KILL QUERY %d" % session)
            self.cancelled.add(key)

    def insert(self, session):
        key = next(self.keys)
        timer = threading.Timer(self.timeout_s, self.cancel, [session.thread_id(), key])
        timer.start()
        try:
            session.cursor().execute("INSERT INTO shop.writes VALUES (%d, 0, 'timeout')" % key)
            self.told.add(key)
        finally:
            timer.cancel()

    def run(self):
        while not self.over.wait(0.2):
            with contextlib.suppress(*ERRORS), self.connect() as session:
                while not self.over.wait(0.05):
                    self.insert(session)

    def end(self):
        self.over.set()
        for thread in self.threads:
            thread.join(15)


def begin_without_other_writers(cluster):
    """One commit waits for the replica, and the rest queue behind it. If that one were the bed's, no cancel would reach the wait."""
    primary = cluster.begin(writer=False)
    cluster.watch_down(primary)
    return primary


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("mysql", marks=pytest.mark.full)])
def test_timeouts_during_a_cut(make_cluster, kind):
    """The clients still reach the old primary for as long as its lease lasts, which is many of their timeouts."""
    cluster = make_cluster(kind=kind, profile="wan", database_extra="    probe_timeout_ms = 4000;\n")
    old = begin_without_other_writers(cluster)
    clients = Clients(cluster, 8, 0.5)
    try:
        wait_for("they write", lambda: len(clients.told) > 50, 60)
        cluster.switch.block_all([way for n in cluster.nodes.values() if n is not old for way in ((old.host, n.host), (n.host, old.host))])
        before = len(clients.cancelled)
        wait_for("a waiting commit is cancelled", lambda: len(clients.cancelled) > before, 10)
        cluster.watch_up(old)  # for the judgement of two writers
        new = cluster.wait_primary(60, but=old)
    finally:
        clients.end()
    kept = rows.written(new.server).keys()
    assert clients.told - kept == set()
    assert clients.cancelled - kept, "no waiting commit was cancelled"
    assert "no replica had acknowledged" not in old.host.log("agent")
    cluster.switch.unblock()
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


def begin_without_guard(make_cluster):
    cluster = make_cluster(kind="mariadb", profile="wan", database_extra="    probe_timeout_ms = 4000;\n", server_extra=WITHOUT_GUARD)
    old = begin_without_other_writers(cluster)
    clients = Clients(cluster, 8, 0.5)
    wait_for("they write", lambda: len(clients.told) > 50, 60)
    return cluster, old, clients


@pytest.mark.full
def test_without_the_guard_the_history_names_the_loss(make_cluster):
    cluster, old, clients = begin_without_guard(make_cluster)
    try:
        cluster.switch.block_all([way for n in cluster.nodes.values() if n is not old for way in ((old.host, n.host), (n.host, old.host))])
        new = cluster.wait_primary(60, but=old)
    finally:
        clients.end()
    lost = clients.told - rows.written(new.server).keys()
    assert 0 < len(lost) <= 8, "the server is to end before any session has had a second timeout"
    cluster.switch.unblock()
    named = wait_for("the history names it", lambda: history(cluster, new)[-1]["may_have_lost"], 90, 0.5)
    assert "%s lacks 0-%d-" % (new.name, old.server.server_id) in named and named in cluster.mhactl("history", node=new).stdout
    wait_for("the old primary is back", old.server.answers, 60)
    assert lost <= rows.written(old.server).keys()
    assert "dump what you need" in cluster.mhactl("status", node=new).stdout
    done = cluster.mhactl("rebuild", "--node", old.name, "--watch", node=new, timeout_s=180)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.wait_in_sync(120)
    assert set_aside(old) and history(cluster, new)[-1]["may_have_lost"] == named


@pytest.mark.full
def test_without_the_guard_a_primary_with_a_quorum_loses_nothing(make_cluster):
    """Only replication is cut, so the others learn of it, and the server restarts in place."""
    cluster, primary, clients = begin_without_guard(make_cluster)
    try:
        cluster.switch.block_port(cluster.port, cluster.others(primary))
        wait_for("it was killed and serves again", lambda: last_change(cluster)["kind"] == "restart" and cluster.primary() is primary, 60)
    finally:
        clients.end()
    cluster.switch.unblock()
    cluster.wait_in_sync(120)
    wait_for("both have every row", lambda: all(clients.told <= rows.written(node.server).keys() for node in cluster.data), 30)
    assert not any(change["may_have_lost"] for change in history(cluster))
