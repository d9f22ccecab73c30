"""The light client, which measures in PARTS=busy and PARTS=peers: one row every 20 ms through PyMySQL or psycopg2, and a new connection
5 ms after an error."""

import collections
import threading
import time

import psycopg2
import pymysql

from bed import wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from bed.server import APP_USER, ERRORS, SCHEMA

PACE_MS = 20
RETRY_MS = 5
AFTERWARDS_MS = 1000  # a second stop soon after the first one counts, too
PATIENCE_S = 400

Ack = collections.namedtuple("Ack", "key sent acked")


def to_postgresql(password, **where):
    connection = psycopg2.connect(user=APP_USER, password=password, dbname="postgres", **where)
    connection.autocommit = True
    return connection


def to_vip(cluster):
    """With the driver's default settings."""
    if cluster.kind == "postgresql":
        return to_postgresql(cluster.app_password, host=cluster.vip)
    return pymysql.connect(host=cluster.vip, user=APP_USER, password=cluster.app_password, database=SCHEMA, autocommit=True)


class LightClient:
    """Writes from `host`, on connections that connect() makes, while its `with` lasts. The first row is written when that begins."""

    def __init__(self, host, connect):
        self.host, self.connect = host, connect
        self.acks, self.ending = [], False
        self.thread = threading.Thread(target=self._write, daemon=True)

    def __enter__(self):
        self.thread.start()
        wait_for("the light client writes", lambda: self.acks, 30)
        return self

    def __exit__(self, *failure):
        self.ending = True
        self.thread.join(5)

    def _write(self):
        wire.move_thread_to(self.host.pid)
        connection = None
        while not self.ending:
            try:
                connection = connection or self.connect()
                sent = time.monotonic()
                key = int(sent * 1e6)
                connection.cursor().execute("INSERT INTO %s.writes VALUES (%d, 0, 'light')" % (SCHEMA, key))
                self.acks.append(Ack(key, sent, time.monotonic()))
                sleep_ms(PACE_MS)
            except ERRORS:
                connection = None
                sleep_ms(RETRY_MS)

    def wait_through(self, make_event):
        """The longest time in ms between two acknowledgements, from the last one before the event until writes go on again."""
        begun = time.monotonic()
        make_event()
        self._wait_written()
        sleep_ms(AFTERWARDS_MS)
        self._wait_written()
        acks = self.acks[:]
        return 1000 * max(b.acked - a.acked for a, b in zip(acks, acks[1:]) if b.acked > begun)

    def _wait_written(self):
        now = time.monotonic()
        wait_for("the light client writes again", lambda: self.acks[-1].sent > now, PATIENCE_S)

    def lost(self, server):
        """After its end: how many of its acknowledged rows that server lacks."""
        rows = server.query("SELECT k FROM %s.writes WHERE k >= %d" % (SCHEMA, self.acks[0].key), timeout_s=60)
        return len({ack.key for ack in self.acks} - {row["k"] for row in rows})
