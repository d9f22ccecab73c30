"""A PostgreSQL server that subscribes to one outside the cluster. What it has confirmed the publisher never sends again, so a standby must
have it by then."""

import pytest
from clients import wait_for
from postgresql_guard import install_guard
from postgresql_server import REPLICATION_USER
from test_check_postgresql import Node
from test_guard import make_commits_wait

pytestmark = pytest.mark.kinds("postgresql")

WORKERS = "FROM pg_stat_activity WHERE pid IN (SELECT pid FROM pg_stat_subscription)"
PREPARED = "--max_prepared_transactions=5"


class Feed:
    """Rows of the table `orders`, from a publisher of its own to that server."""

    def __init__(self, make_server, subscriber, options="copy_data = false"):
        self.subscriber = subscriber
        self.publisher = source = make_server(9, "--wal_level=logical", PREPARED, start=False).start(closed=False)
        for server in (source, subscriber):
            server.query("CREATE TABLE orders (v int PRIMARY KEY)")
        source.query("CREATE PUBLICATION feed FOR TABLE orders")
        subscriber.query(f"""CREATE SUBSCRIPTION "The feed" CONNECTION 'host={source.dir} port={source.port} user=postgres' PUBLICATION feed
                             WITH ({options}, slot_name = feed)""")
        source.query("INSERT INTO orders VALUES (0)")
        wait_for(subscriber.orders)

    def publish(self, statement):
        """Returns a position within what it writes."""
        before = self.publisher.value("pg_current_wal_insert_lsn()")
        self.publisher.query(statement)
        return before

    def confirmed(self, lsn):
        return self.publisher.value(f"(SELECT confirmed_flush_lsn > '{lsn}'::pg_lsn + 40 FROM pg_replication_slots)")

    def held_back(self, lsn, but=0):
        """Whether the worker comes to wait for a standby, rather than to confirm it."""
        waits = f"EXISTS (SELECT {WORKERS} AND wait_event = 'SyncRep' AND pid <> {but})"
        wait_for(lambda: self.subscriber.value(waits) or self.confirmed(lsn))
        return not self.confirmed(lsn)

    def release(self, lsn):
        self.subscriber.alter("synchronous_standby_names", "")
        wait_for(lambda: self.confirmed(lsn))


@pytest.fixture
def guarded(make_server):
    server = make_server(1, PREPARED, "--shared_preload_libraries=mha4rdb_guard", start=False)
    install_guard(server)
    return server.start(closed=False)


def test_the_guard_holds_a_confirmation_back(make_server, guarded):
    """Also that of the worker's successor, which begins by confirming all that this server has."""
    feed = Feed(make_server, guarded)
    make_commits_wait(guarded)
    lsn = feed.publish("INSERT INTO orders VALUES (1)")
    assert feed.held_back(lsn)
    first = guarded.value(f"(SELECT pid {WORKERS})")
    guarded.value(f"pg_terminate_backend({first})")
    assert feed.held_back(lsn, but=first)
    feed.release(lsn)
    assert guarded.orders() == {0, 1}


@pytest.mark.full
def test_the_end_of_a_prepared_transaction(make_server, guarded):
    feed = Feed(make_server, guarded, "copy_data = false, two_phase = on")
    feed.publish("BEGIN; INSERT INTO orders VALUES (1); PREPARE TRANSACTION 'one'")
    wait_for(lambda: guarded.query("SELECT gid FROM pg_prepared_xacts"))
    make_commits_wait(guarded)
    lsn = feed.publish("COMMIT PREPARED 'one'")
    assert feed.held_back(lsn)
    feed.release(lsn)


@pytest.mark.full
def test_the_guard_needs_no_finding(make_server, make_worker):
    server = make_server(1, "--shared_preload_libraries=mha4rdb_guard", start=False)
    install_guard(server)
    node = Node(make_worker(server.start(), kill=server.kill_command, replication_user=REPLICATION_USER))
    node.worker.up()
    node.worker.open(3)
    Feed(make_server, server, "copy_data = true")
    assert node.all_findings() == []


def test_without_the_guard(make_server, make_worker):
    server = make_server(1)
    node = Node(make_worker(server, kill=server.kill_command, replication_user=REPLICATION_USER))
    node.worker.up()
    node.worker.open(3)
    feed = Feed(make_server, server)
    [finding] = node.find("subscription-commits")
    assert finding["fatal"] and '"The feed"' in finding["problem"]
    node.cure("subscription-commits")
    node.worker.ask("set_commit_rule", epoch=3, acks=1, names=["n2"])
    assert feed.held_back(feed.publish("INSERT INTO orders VALUES (1)"))
