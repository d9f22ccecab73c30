"""A cluster of PostgreSQL, with the guard, subscribes to a server outside it, as during a migration."""

import itertools
import threading

import pytest

from bed.host import wait_for
from bed.postgresql import PostgreSQL
from bed.server import APP_USER
from steps import hand_over

FEED = "CREATE TABLE public.feed (n int PRIMARY KEY)"


@pytest.mark.full
def test_no_published_row_is_lost(make_cluster):
    """By a switchover, nor when the primary is cut off from the other members while the publisher still reaches it."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    for node in cluster.data:
        node.server.load_guard()
    first = cluster.begin(pace_ms=20)
    second = cluster.other(first)
    source = PostgreSQL(cluster.client, 100, (), "wal_level = logical\n")
    source.start_open()
    source.query(FEED, "CREATE PUBLICATION feed FOR TABLE feed", "ALTER ROLE %s REPLICATION" % APP_USER, "GRANT SELECT ON feed TO " + APP_USER)
    first.server.query(FEED, "CREATE SUBSCRIPTION feed CONNECTION 'host=%s dbname=postgres user=%s password=%s' PUBLICATION feed"
                       % (cluster.client.address, APP_USER, source.APP_PASSWORD), timeout_s=30)

    def publish():
        for number in itertools.count(1):
            source.query("INSERT INTO feed VALUES (%d)" % number, timeout_s=30)
            if over.wait(0.1):
                return

    def wait_arrived(node):
        published = wait_for("there are rows", lambda: source.value("SELECT max(n) FROM feed"), 30)
        wait_for("they arrive", lambda: node.server.value("SELECT max(n) >= %d FROM feed" % published), 60, 0.5)
        assert node.server.value("SELECT count(*) FROM feed WHERE n <= %d" % published) == published

    over = threading.Event()
    publisher = threading.Thread(target=publish)
    publisher.start()
    try:
        wait_arrived(second)
        hand_over(cluster, second, first)
        wait_arrived(first)
        assert not first.server.made_anew()
        cluster.switch.block_all([way for n in (first, cluster.arbiter) for way in ((second.host, n.host), (n.host, second.host))])
        assert cluster.wait_primary(60, but=second) is first
        wait_arrived(first)
    finally:
        over.set()
        publisher.join()
