"""Roles, WAL, replay, replication and the wait of a commit. One process with a thread for each session, as the server.

Replication has a protocol of its own here, a line of JSON for each message."""

import contextlib
import itertools
import json
import os
import re
import signal
import socket
import threading
import time
import uuid

from . import files

TICK_S = 0.01
POLLING, SPECIFY, PROHIBIT = "polling_connection", "specify_connection", "prohibit_connection"


class Error(Exception):
    def __init__(self, state, text):
        super().__init__(text)
        self.state = state


def lsn(records):
    return "0/%X" % (0x1000000 + 0x40 * records)


def rule_of(text):
    found = re.fullmatch(r"ANY (\d+) \((.*)\)", text)
    return int(found[1]) if found else 1, [name.strip(' "').lower() for name in (found[2] if found else text).split(",")]


def spawn(target, *arguments):
    threading.Thread(target=target, args=arguments, daemon=True).start()


class Link:
    def __init__(self, connection):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connection, self.lines = connection, connection.makefile("r")

    def send(self, **message):
        self.connection.sendall(json.dumps(message).encode() + b"\n")

    def receive(self):
        line = self.lines.readline()
        if not line.endswith("\n"):
            raise ConnectionError
        return json.loads(line)


class Sender:
    def __init__(self, server, name, flushed):
        self.pid, self.name, self.flushed, self.settings = next(server.pids), name, flushed, server.settings

    def counts(self):
        return bool({self.name.lower(), "*"} & set(rule_of(self.settings["synchronous_standby_names"])[1]))


class Server:
    def __init__(self, data, role, product):
        self.data, self.role, self.product = data, role, product
        self.changed = threading.Condition()  # all state is under its lock
        self.settings, self.control = files.settings(data), json.loads(files.read(data, "control"))
        self.started, self.pids = time.time(), itertools.count(140000000000000)  # thread ids
        self.wal = files.wal(data)
        files.write(data, "wal", "".join(json.dumps(record) + "\n" for record in self.wal))
        self.log = open(os.path.join(data, "wal"), "a")
        self.replayed, self.replayed_at, self.redo_finished = 0 if self.recovers() else len(self.wal), None, False
        self.sessions, self.senders, self.in_progress, self.released = set(), set(), set(), 0
        # The file is read only once a receiver has connected (walreceiver.cpp, WalReceiverMain).
        self.connects, self.channel, self.reason = (POLLING, "", 0), None, "Disconnected"
        self.promoting = self.stopping = self.has_stopped = False

    def recovers(self):
        return self.role in ("Pending", "Standby")

    def wait(self):
        self.changed.wait(TICK_S)

    def append(self, records):
        self.log.write("".join(json.dumps(record) + "\n" for record in records))
        self.log.flush()
        self.wal += records
        if not self.recovers():
            self.replayed = len(self.wal)
        self.changed.notify_all()

    def write(self, table, row=None):
        self.append([{"crc": uuid.uuid4().hex, "table": table, "row": row}])

    def rows(self, table):
        return [r["row"] for i, r in enumerate(self.wal[:self.replayed], 1) if r["table"] == table and i not in self.in_progress]

    def reload(self):
        self.settings = files.settings(self.data)
        self.changed.notify_all()

    # ---- commits: syncrep.cpp ----

    def commit(self, session, table, row):
        """SyncRepWaitForLSN: whether it waits at all goes by the session's own copy of the settings."""
        if self.recovers():
            raise Error("25006", "cannot execute INSERT in a read-only transaction")
        self.write(table, row)
        end, own, begin = len(self.wal), session.settings, time.monotonic()
        if (own["synchronous_commit"] != "on" or not own["synchronous_standby_names"] or self.role == "Normal"
                or own["enable_stream_replication"] != "on" or own["standin_commits_wait"] != "on"):
            return
        self.in_progress.add(end)
        try:
            while self.released < end and self.settings["synchronous_standby_names"] and not self.stands_alone():
                if session.ended:
                    raise ConnectionError
                session.waits = time.monotonic() - begin >= float(own["standin_spin_s"])
                self.wait()
        finally:
            session.waits = False
            self.in_progress.discard(end)

    def stands_alone(self):
        return self.settings["most_available_sync"] == "on" and not any(sender.counts() for sender in self.senders)

    def release(self, sender):
        """SyncRepReleaseWaiters: when a standby replies, by that walsender's own copy of the rule."""
        acks = rule_of(sender.settings["synchronous_standby_names"])[0]
        flushed = sorted((other.flushed for other in self.senders if other.counts()), reverse=True)
        if sender.counts() and len(flushed) >= acks and flushed[acks - 1] > self.released:
            self.released = flushed[acks - 1]
            self.changed.notify_all()

    # ---- walsender.cpp ----

    def send_wal(self, connection):
        with connection, contextlib.suppress(OSError):
            link = Link(connection)
            hello = link.receive()
            with self.changed:  # libpqwalreceiver.cpp, libpqrcv_connect
                have = hello["records"]
                reason = ("Disconnected" if self.role != "Primary" or self.stopping
                          else "System id not matched" if hello["system"] != self.control["system"]
                          else "WAL segment removed" if have > len(self.wal) or self.wal[have - 1]["crc"] != hello["crc"] else "Normal")
            link.send(reason=reason)
            if reason == "Normal":
                self.stream(link, Sender(self, hello["name"], link.receive()["flushed"]))

    def stream(self, link, sender):
        try:
            while True:
                with self.changed:
                    self.senders.add(sender)
                    if sender.flushed == len(self.wal):
                        if self.has_stopped:
                            return
                        self.wait()
                    records = self.wal[sender.flushed:]
                link.send(records=records)
                flushed = link.receive()["flushed"]
                with self.changed:
                    if self.settings["standin_senders_reload"] == "on":
                        sender.settings = self.settings
                    sender.flushed = flushed
                    if records:
                        self.release(sender)
        finally:
            with self.changed:
                self.senders.discard(sender)

    # ---- walreceiver.cpp ----

    def allows(self, channel):
        """RefuseConnect"""
        return self.connects[0] == POLLING or self.connects == (SPECIFY, channel["remotehost"], int(channel["remoteport"]))

    def receive_wal(self, channel):
        with socket.create_connection((channel["remotehost"], int(channel["remoteport"])), 4) as connection:
            link = Link(connection)
            link.send(name=self.settings["application_name"], system=self.control["system"], records=len(self.wal), crc=self.wal[-1]["crc"])
            self.reason = link.receive()["reason"]
            if self.reason != "Normal":
                return
            with self.changed:
                self.channel, self.redo_finished = channel, False
                self.connects = tuple(json.loads(files.read(self.data, "disable_conn_file", "null")) or self.connects)
            while self.allows(channel) and not self.promoting:
                link.send(flushed=len(self.wal))
                records = link.receive()["records"]
                if records:
                    with self.changed:
                        self.append(records)
            raise ConnectionError

    def disable_conn(self, mode, host, port):
        """postmaster.cpp"""
        if mode == PROHIBIT and not self.redo_finished:
            raise Error("XX000", "could not add lock when DN is not redo all xlog, redo done flag is false")
        self.connects = (mode, host, port) if mode == SPECIFY else (mode, "", 0)
        files.write(self.data, "disable_conn_file", json.dumps(self.connects))

    # ---- xlog.cpp, XLogPageRead ----

    def replay(self):
        with self.changed:
            while self.recovers():
                if self.settings["standin_replay"] == "on" and self.replayed < len(self.wal):
                    self.replayed, self.replayed_at = len(self.wal), time.time()
                self.wait()

    def look_for_wal(self):
        """Once replay has run out of it. Where no channel is the one named, another is dialled all the same (walreceiverfuncs.cpp,
        SetWalRcvConninfo)."""
        for turn in itertools.count():
            with self.changed:
                self.channel = None
                while self.replayed < len(self.wal):
                    self.wait()
                self.redo_finished = True
                if self.promoting:  # StartupXLOG: the timeline stays
                    self.role, self.promoting, self.reason = "Primary", False, "Normal"
                    return self.write("checkpoint")
            time.sleep(0.05)
            channels = files.channels(self.settings)
            channels = [channel for channel in channels if self.allows(channel)] or channels
            if self.role == "Standby" and self.connects[0] != PROHIBIT and not self.promoting:
                try:
                    self.receive_wal(channels[turn % len(channels)])
                except OSError:
                    self.reason = "Disconnected"

    # ---- postmaster.cpp ----

    def state(self):
        return "Promoting" if self.promoting else "Normal" if self.channel or not self.recovers() else "Need repair"

    def take_signal_files(self):
        if self.role == "Pending" and files.take(self.data, "standby"):
            self.role = "Standby"
        if self.role == "Standby" and self.settings["standin_promotes"] == "on" and files.take(self.data, "failover"):
            self.promoting = True

    def shut_down(self):
        """Fast: the sessions, a checkpoint, and the walsenders once their standbys have flushed it."""
        self.stopping = True
        for session in self.sessions:
            session.end()
        while self.sessions:
            self.wait()
        if not self.recovers():
            self.write("checkpoint")
        self.has_stopped = True
        while self.senders:
            self.wait()
        files.take(self.data, "postmaster.pid")

    def run(self, serve):
        def accept(listener, handle):
            while True:
                spawn(handle, listener.accept()[0])

        signals = {signal.SIGHUP, signal.SIGUSR1, signal.SIGINT}
        signal.pthread_sigmask(signal.SIG_BLOCK, signals)
        folder, port = self.settings["unix_socket_directory"], self.settings["port"]
        own = files.channels(self.settings)[0]
        files.take(folder, f".s.PGSQL.{port}")
        spawn(accept, socket.create_server(f"{folder}/.s.PGSQL.{port}", family=socket.AF_UNIX), lambda c: serve(self, c))
        family = socket.AF_INET6 if ":" in own["localhost"] else socket.AF_INET
        spawn(accept, socket.create_server((own["localhost"], int(port)), family=family), lambda c: serve(self, c))
        spawn(accept, socket.create_server((own["localhost"], int(own["localport"])), family=family), self.send_wal)
        if self.recovers():
            spawn(self.replay)
            spawn(self.look_for_wal)
        files.write(self.data, "postmaster.pid", f"{os.getpid()}\n{self.data}\n{int(self.started)}\n{port}\n{folder}\n")
        while os.path.exists(f"/proc/{self.control['test']}"):  # it never outlives its test
            came = signal.sigtimedwait(signals, 0.5)
            with self.changed:
                if came and came.si_signo == signal.SIGINT:
                    return self.shut_down()
                if came and came.si_signo == signal.SIGHUP:
                    self.reload()
                self.take_signal_files()
                files.write(self.data, "gaussdb.state", self.role)
