"""Clients of the database: what they were told."""

import contextlib
import threading
import time

import pymysql

from stalls import Stalls

INNODB_TRX_S = 0.15  # the server refreshes that table only after nobody has read it for 0.1 s


class Raw(str):
    """An expression instead of a value."""


def wait_for(condition, timeout=20, every_s=0.01):
    begin = time.monotonic()
    while not condition():
        assert time.monotonic() - begin < timeout
        time.sleep(every_s)


class Writer(threading.Thread):
    """One insert on a connection of its own; .told is "ok", or the error's text, or None while it waits."""

    def __init__(self, server, value, user="app", password="app"):
        super().__init__(daemon=True)
        self.server, self.connection = server, server.connect(user, password)
        self.value, self.told = value, None
        self.start()

    def run(self):
        try:
            with self.connection.cursor() as cursor:
                if isinstance(self.value, Raw):
                    cursor.execute(f"INSERT INTO shop.orders (v) VALUES ({self.value})")
                else:
                    cursor.execute("INSERT INTO shop.orders (v) VALUES (%s)", (self.value,))
            self.told = "ok"
        except (pymysql.Error, OSError) as error:
            self.told = repr(error)

    def begun(self):
        """Once the server works on its statement. The process list shows it before it has its locks; one that sleeps has them."""
        mine = f"SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = {self.connection.thread_id()} AND INFO LIKE 'INSERT%'"
        if "SLEEP" in str(self.value):
            mine += " AND STATE = 'User sleep'"
        while self.told is None and not self.server.query(mine):
            time.sleep(0.01)
        return self


stalls = Stalls()


class Load(threading.Thread):
    """Inserts as fast as it goes; .told are the values it was told were written, .untold the one whose statement ended with the connection, told
    nothing; .longest the longest wait in seconds."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.connection = server.app()
        self.told, self.untold, self.longest, self.error, self.stopping = [], set(), 0, None, False
        self.start()

    def run(self):
        value = 1000000
        try:
            with self.connection.cursor() as cursor:
                while not self.stopping:
                    value += 1
                    begin = time.monotonic()
                    cursor.execute("INSERT INTO shop.orders (v) VALUES (%s)", (value,))
                    self.longest = max(self.longest, time.monotonic() - begin)
                    self.told.append(value)
        except (pymysql.Error, OSError) as error:
            self.error = repr(error)
            if error.args[0] in (2006, 2013):
                self.untold = {value}

    def stop(self):
        self.stopping = True
        self.join(20)
        assert not self.is_alive()
        return self.told


def create_orders(server):
    with server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE DATABASE IF NOT EXISTS shop")
        cursor.execute("CREATE TABLE IF NOT EXISTS shop.orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, v BIGINT)")


def values(server):
    return {row["v"] for row in server.query("SELECT v FROM shop.orders")}


def end_sessions(cursor, user, command="%"):
    """One may be gone by itself by the time it is killed."""
    cursor.execute(f"SELECT ID FROM information_schema.PROCESSLIST WHERE USER = '{user}' AND COMMAND LIKE '{command}'")
    for row in cursor.fetchall():
        with contextlib.suppress(pymysql.err.OperationalError):
            cursor.execute(f"KILL {row['ID']}")


def end_receivers(cursor, user="mha4rdb_n2"):
    """The sessions at a primary by which a replica receives."""
    end_sessions(cursor, user, "Binlog Dump%")
