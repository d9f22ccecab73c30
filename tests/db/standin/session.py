"""One client: the PostgreSQL wire protocol (simple queries), and its statements.

SQLite evaluates a SELECT over tables that are filled from the server's state. Their names and columns are those of builtin_funcs.ini and
system_views.sql, so a function or a column that the server lacks is an error here too."""

import contextlib
import hashlib
import os
import re
import socket
import sqlite3
import struct
import time

from . import files
from .server import Error, lsn

SSL_REQUEST, GSS_REQUEST = 80877103, 80877104
INITIAL_USER = "omm"


def activity(server):
    """A walsender renames itself: walsender.cpp, SetReportAppName."""
    rows = [(s.pid, s.user, s.settings["application_name"], -1, "active" if s.active else "idle", s.query_start) for s in server.sessions]
    rows += [(s.pid, INITIAL_USER, f"WalSender to Standby[{s.name}]", 40000, "active", server.started) for s in server.senders]
    return rows + [(1, INITIAL_USER, "WorkloadMonitor", None, "active", server.started)]


def prohibition(server, _session):
    """postmaster.cpp, read_disable_conn_file"""
    if not re.match(r" *localhost=\S+ +localport=\S", server.settings.get("replconninfo1", "")):
        raise Error("42804", "get local host failed!")
    return [(*server.connects, str(server.redo_finished).lower())]


def receiver(server):
    channel = server.channel
    return [("{localhost}:{localport}<--{remotehost}:{remoteport}".format(**channel), lsn(len(server.wal)))] if channel else []


ACTIVITY = ("pid, usename, application_name, client_port, state, query_start REAL", lambda server, _: activity(server))
TABLES = {
    "pg_stat_get_stream_replications": ("local_role, static_connections, db_state, detail_information", lambda server, _: [
        (server.role, len(files.channels(server.settings)), server.state(), server.reason if server.recovers() else "Normal")]),
    "read_disable_conn_file": ("disconn_mode, disconn_host, disconn_port, redo_finished", prohibition),
    "pg_stat_get_wal_receiver": ("channel, receiver_flush_location", lambda server, _: receiver(server)),
    "pg_stat_get_wal_senders": ("pid, state, sync_priority, receiver_flush_location",
                                lambda server, _: [(s.pid, "Streaming", int(s.counts()), lsn(s.flushed)) for s in server.senders]),
    "pg_stat_get_activity": ACTIVITY, "pg_stat_activity": ACTIVITY,
    "pg_thread_wait_status": ("tid, wait_status", lambda server, _: [(s.pid, "wait wal sync" if s.waits else "none") for s in server.sessions]),
    "pg_last_xlog_replay_location": ("term, lsn", lambda server, _: [("1", lsn(server.replayed))]),
    "pg_control_system": ("system_identifier", lambda server, _: [(server.control["system"],)]),
    "pg_settings": ("name, setting", lambda _, session: session.settings.items()),
    "mha4rdb_epoch": ("epoch, node, begins", lambda server, _: server.rows("mha4rdb.epoch")),
    "orders": ("v", lambda server, _: server.rows("orders")),
}


def for_sqlite(text):
    text = re.sub(r"\((\w+)\(\)\)\.(\w+)", r"(SELECT \2 FROM \1)", text)
    text = re.sub(r"\b(FROM|JOIN) (\w+)\((?:NULL)?\)", lambda m: f"{m[1]} {m[2]}" if m[2] in TABLES else m[0], text)
    return text.replace("extract(epoch FROM ", "(").replace("session_user", "session_user()").replace("mha4rdb.epoch", "mha4rdb_epoch")


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def error_message(severity, error):
    return message(b"E", f"S{severity}\0C{error.state}\0M{error}\0\0".encode())


class Session:
    def __init__(self, server, connection):
        self.server, self.connection, self.input = server, connection, connection.makefile("rb")
        self.pid, self.user, self.own, self.settings = next(server.pids), None, {}, None
        self.active = self.waits = self.ended = False
        self.query_start = self.failure = None
        self.sqlite = sqlite3.connect(":memory:", isolation_level=None)
        self.tables = set()
        for name, function in {
            "version": lambda: f"({server.product} 6.0.0 build stand-in) compiled at 2025-08-01",
            "pg_is_in_recovery": server.recovers, "pg_postmaster_start_time": lambda: server.started, "now": time.time,
            "clock_timestamp": lambda: repr(time.time()), "pg_last_xact_replay_timestamp": lambda: server.replayed_at,
            "pg_backend_pid": lambda: self.pid, "session_user": lambda: self.user, "current_setting": self.setting,
            "pg_current_xlog_location": self.current_location, "pg_terminate_backend": self.terminate,
            "disable_conn": server.disable_conn, "standin_await": self.await_file,
        }.items():
            self.sqlite.create_function(name, -1, self.keeping_failure(function))

    def keeping_failure(self, function):
        def call(*arguments):
            try:
                return function(*arguments)
            except Error as error:
                self.failure = error
                raise
        return call

    def setting(self, name):
        if name not in self.settings:
            raise Error("42704", f'unrecognized configuration parameter "{name}"')
        return self.settings[name]

    def current_location(self):
        if self.server.recovers():
            raise Error("55000", "recovery is in progress")
        return lsn(len(self.server.wal))

    def terminate(self, pid):
        return len([session.end() for session in self.server.sessions if session.pid == pid])

    def await_file(self, name):
        """A statement that takes as long as a test wants."""
        while not self.ended and files.read(self.server.data, name) is None:
            self.server.wait()

    def end(self):
        self.ended = True
        with contextlib.suppress(OSError):
            self.connection.shutdown(socket.SHUT_RDWR)

    # ---- statements ----

    def select(self, text):
        text = for_sqlite(text)
        for name in TABLES.keys() & re.findall(r"\w+", text):
            columns, rows = TABLES[name]
            if name == "mha4rdb_epoch" and not self.server.control["schema"]:
                raise Error("3F000", 'schema "mha4rdb" does not exist')
            self.sqlite.execute(f"DELETE FROM {name}" if name in self.tables else f"CREATE TABLE {name} ({columns})")
            self.tables.add(name)
            self.sqlite.executemany(f"INSERT INTO {name} VALUES ({','.join('?' * len(columns.split(',')))})", list(rows(self.server, self)))
        self.failure = None
        try:
            cursor = self.sqlite.execute(text)
            rows, names = cursor.fetchall(), [column[0] for column in cursor.description]
        except sqlite3.Error as error:
            raise self.failure or Error("42601", str(error))
        return names, [["ft"[value] if name.startswith("pg_is_in_recovery") else value for name, value in zip(names, row)] for row in rows]

    def execute(self, text):
        """(names, rows), or None."""
        if found := re.fullmatch(r"SHOW (\w+)", text):
            return [found[1]], [[self.setting(found[1])]]
        if found := re.fullmatch(r"SET (\w+) = (\w+)", text):
            self.own[found[1]] = self.settings[found[1]] = found[2]
        elif found := re.fullmatch(r"ALTER SYSTEM SET (\w+) = '([^']*)'", text):  # guc.cpp, AlterSystemSetConfigFile
            self.setting(found[1])
            files.set_setting(self.server.data, found[1], found[2])
            self.server.reload()
        elif found := re.fullmatch(r"INSERT INTO (orders|mha4rdb\.epoch|mha4rdb\.probe)(?: \(.*\))? VALUES \((.*)\)", text):
            self.server.commit(self, found[1], self.select("SELECT " + found[2])[1][0])
        elif text == "DELETE FROM mha4rdb.probe":
            self.server.commit(self, "mha4rdb.probe", None)
        else:
            return self.select(text)
        return None

    def query(self, text):
        """The configuration is read between messages (postgres.cpp, reload_configfile)."""
        answer = b""
        with self.server.changed:
            self.settings, self.active, self.query_start = {**self.server.settings, **self.own}, True, time.time()
            try:
                for statement in text.split("; "):
                    if self.ended:
                        raise ConnectionError
                    names, rows = self.execute(statement) or (None, [])
                    if names:
                        columns = b"".join(name.encode() + b"\0" + struct.pack("!ihihih", 0, 0, 25, -1, -1, 0) for name in names)
                        answer += message(b"T", struct.pack("!h", len(names)) + columns)
                    for row in rows:
                        values = (b"\xff" * 4 if v is None else struct.pack("!i", len(str(v).encode())) + str(v).encode() for v in row)
                        answer += message(b"D", struct.pack("!h", len(row)) + b"".join(values))
                    answer += message(b"C", statement.split()[0].encode() + b"\0")
            except Error as error:
                answer += error_message("ERROR", error)
            self.active = False
        self.connection.sendall(answer + message(b"Z", b"I"))

    # ---- the protocol ----

    def read(self, count):
        data = self.input.read(count)
        if len(data) < count:
            raise ConnectionError
        return data

    def read_body(self):
        return self.read(struct.unpack("!i", self.read(4))[0] - 4)

    def authenticate(self):
        """auth.cpp, sendAuthRequest: a client of PostgreSQL's protocol version is asked for MD5 only if that form is stored. 10 is the
        server's own SHA-256."""
        if self.user == INITIAL_USER:
            return
        password, stored_as = self.server.control["roles"].get(self.user, (None, "1"))
        salt = os.urandom(4)
        if stored_as == "2":
            self.connection.sendall(message(b"R", struct.pack("!ii", 10, 2) + b"0123456789abcdef" * 8 + b"89abcdef"))
        else:
            self.connection.sendall(message(b"R", struct.pack("!i", 5) + salt))
        self.read(1)
        inner = hashlib.md5(f"{password}{self.user}".encode()).hexdigest().encode()
        if self.read_body() != b"md5" + hashlib.md5(inner + salt).hexdigest().encode() + b"\0":
            raise Error("28P01", "Invalid username/password,login denied.")

    def log_in(self):
        """postmaster.cpp, ProcessStartupPacket"""
        while struct.unpack("!i", (packet := self.read_body())[:4])[0] in (SSL_REQUEST, GSS_REQUEST):
            self.connection.sendall(b"N")
        words = packet[4:].decode().split("\0")
        asked = dict(zip(words[::2], words[1::2]))
        self.user, self.own = asked["user"], dict(re.findall(r"-c (\w+)=(\S+)", asked.get("options", "")))
        if "application_name" in asked:
            self.own["application_name"] = asked["application_name"]
        maintains = self.own.get("xc_maintenance_mode") == "on" and self.own.get("application_name") == "gsql"
        if self.server.role == "Pending" and not maintains:
            raise Error("57P03", "can not accept connection in pending mode.")
        self.authenticate()
        with self.server.changed:
            if self.server.stopping:
                raise Error("57P03", "the database system is shutting down")
            self.settings = self.server.settings
            for name in self.own:
                self.setting(name)
            self.settings = {**self.settings, **self.own}
            self.server.sessions.add(self)
        told = {"server_version": "9.2.4", "client_encoding": "UTF8", "DateStyle": "ISO, MDY", "standard_conforming_strings": "on"}
        self.connection.sendall(message(b"R", bytes(4)) + b"".join(message(b"S", f"{k}\0{v}\0".encode()) for k, v in told.items())
                                + message(b"K", bytes(8)) + message(b"Z", b"I"))


def serve(server, connection):
    session = Session(server, connection)
    try:
        with contextlib.suppress(OSError):
            try:
                session.log_in()
            except Error as error:
                return connection.sendall(error_message("FATAL", error))
            while session.read(1) == b"Q":
                session.query(session.read_body()[:-1].decode())
    finally:
        session.end()
        session.input.close()
        connection.close()
        with server.changed:
            server.sessions.discard(session)
