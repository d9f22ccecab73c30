"""Drivers send KILL QUERY for a statement that takes too long, and every commit does while its primary is cut off from the replicas."""

import contextlib
import itertools
import threading

import pymysql
import pytest

from bed import rows, wire
from bed.host import wait_for
from bed.server import APP_USER, ERRORS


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


@pytest.mark.parametrize("kind", ["mariadb", pytest.param("mysql", marks=pytest.mark.full)])
def test_timeouts_during_a_cut(make_cluster, kind):
    """The clients still reach the old primary for as long as its lease lasts, which is many of their timeouts."""
    cluster = make_cluster(kind=kind, profile="wan", database_extra="    probe_timeout_ms = 4000;\n")
    old = cluster.begin()
    clients = Clients(cluster, 8, 0.5)
    try:
        wait_for("they write", lambda: len(clients.told) > 50, 60)
        cluster.switch.block_all([way for n in cluster.nodes.values() if n is not old for way in ((old.host, n.host), (n.host, old.host))])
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
