"""The cluster tests' writer (bed/writer.py) as a program on the clients' node, logged in as the application."""

import base64
import functools
import hashlib
import hmac
import itertools
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

from . import BedError, module, wait_for
from bed import wire, writer

MS = writer.MS
_salted = functools.cache(hashlib.pbkdf2_hmac)


class Client:
    """Inserts into the table `writes` at whichever of the addresses allows it. Unless it is `measuring`, it goes easy on a busy machine."""

    def __init__(self, kube, addresses, account, measuring=False):
        self.notes, self._rows, self._rest = tempfile.NamedTemporaryFile("r", prefix="mha4rdb-rows-"), [], ""
        self.process = subprocess.Popen(kube.enter("setpriv", "--pdeathsig", "TERM", *module("client")), stdin=subprocess.PIPE, text=True)
        with self.process.stdin as pipe:
            json.dump([addresses, account, self.notes.name, measuring], pipe)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def rows(self):
        """[(key, sent, acknowledged)], with the times of wire.now_ns()."""
        *lines, self._rest = (self._rest + self.notes.read()).split("\n")
        self._rows += [tuple(map(int, line.split()[1:])) for line in lines if line.startswith("A")]
        return self._rows

    def wait_write(self, timeout_s=90):
        """Until a row sent after this call is acknowledged. Returns when that was."""
        if self.process.poll() is not None:
            raise BedError("the client has ended")
        seen, begun = len(self.rows()), wire.now_ns()
        return wait_for("the client writes a row", lambda: next((at for _, sent, at in self.rows()[seen:] if sent > begun), None), timeout_s, 0.05)

    def gap_ms(self, since):
        """The longest time between two acknowledgements that ended after that moment."""
        return max(later[2] - earlier[2] for earlier, later in itertools.pairwise(self.rows()) if later[2] > since) / MS


class ScramSession(wire.PostgreSQLSession):
    """Logs in to a database by SCRAM-SHA-256 (RFC 5802), without checking the server's own proof."""

    def _connected(self):
        self._send(b"", struct.pack(">HH", 3, 0) + "\0".join(["user", self.user, "database", self.database, "", ""]).encode())

    def _packet(self, kind, body):
        step = body[3] if kind == b"R" else None
        if step == 10:
            self._first = b"n=,r=" + os.urandom(12).hex().encode()
            self._send(b"p", b"SCRAM-SHA-256\0" + struct.pack(">I", 3 + len(self._first)) + b"n,," + self._first)
        elif step == 11:
            fields = dict(field.split(b"=", 1) for field in body[4:].split(b","))
            key = hmac.digest(_salted("sha256", self.password.encode(), base64.b64decode(fields[b"s"]), int(fields[b"i"])), b"Client Key", "sha256")
            final = b"c=biws,r=" + fields[b"r"]
            signature = hmac.digest(hashlib.sha256(key).digest(), b",".join([self._first, body[4:], final]), "sha256")
            self._send(b"p", final + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))))
        elif step != 12:
            return super()._packet(kind, body)
        return None


class Writer(writer.Writer):
    def __init__(self, addresses, account, path, pace_ms):
        super().__init__(None, account["username"], account["password"], path, pace_ms * MS)
        self.addresses, self.port, self.database = itertools.cycle(addresses), int(account["port"]), account["database"]
        self.key = time.time_ns()  # far from the keys of every other client

    def begin_attempt(self):
        kind = ScramSession if self.port == wire.POSTGRESQL_PORT else wire.Session
        address = next(self.addresses)
        session = kind(socket.socket(wire.family_of(address)), (address, self.port), self.user, self.password, self.database)
        if session.state != "closed":
            self.sessions.append(session)
            self.loop.add(session)

    def insert(self, session):
        self.key += 1
        session.statement("INSERT INTO writes (k) VALUES (%d)" % self.key, self.key)


def main(addresses, account, path, measuring):
    if measuring:
        wire.go_first()
    else:
        writer.ATTEMPT_EVERY, writer.LOGIN_LIMIT, writer.LOGIN_ALONE, writer.SLOW_MS = 100 * MS, 5000 * MS, 1000 * MS, 1000
    client = Writer(addresses, account, path, 5 if measuring else 50)
    signal.signal(signal.SIGTERM, client.stop)
    signal.signal(signal.SIGINT, client.stop)
    try:
        client.run()
    finally:
        client.notes.close()


if __name__ == "__main__":
    main(*json.load(sys.stdin))
