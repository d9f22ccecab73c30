"""Stand-ins for openGauss (standin/), set up by the samples and run by the real opengauss-ctl, and their dbworkers."""

import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

import psycopg2
from clients import wait_for
from dbworker import Worker
from sql_server import AGENT_PASSWORD, AGENT_USER, ROOT, SINGLE_USER, free_port
from standin import files, tools


class Servers(list):
    """`count` copies of one new server, each with an address of its own; none is started. `host`: one address for all, which will do for two."""

    def __init__(self, count, kind="opengauss", host=None, **settings):
        self.host = host
        if SINGLE_USER:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.kind, self.system = kind, random.getrandbits(63)
        self.root = tempfile.mkdtemp(prefix=f"mha-gauss-{os.getpid()}-", dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None)
        for name in tools.PROGRAMS[kind]:
            files.write(self.root, name, f'#!/bin/sh\nexec {sys.executable} {tools.__file__} {name} "$@"\n')
            os.chmod(os.path.join(self.root, name), 0o755)
        super().__init__(Server(self, number) for number in range(1, count + 1))
        for server in self:
            server.initialize(settings)

    def remove(self):
        logs = ""
        for server in self:
            server.kill()
            logs += files.read(server.data, "log", "")
        shutil.rmtree(self.root)
        assert not logs, logs


class Server:
    PROBE_TIMEOUT_MS = 5000

    def __init__(self, group, number):
        self.group, self.kind, self.server_id, self.name = group, group.kind, number, f"n{number}"
        self.host, self.port, self.replication_port = group.host or f"127.0.0.{number}", free_port(), free_port()
        self.dir = os.path.join(group.root, self.name)
        self.data, self.socket = os.path.join(self.dir, "data"), os.path.join(self.dir, f".s.PGSQL.{self.port}")
        self.log, self.process = os.path.join(self.data, "log"), None
        self.kill_command = f"kill -9 $(head -n 1 {self.data}/postmaster.pid)"

    def initialize(self, settings):
        os.makedirs(self.data)
        shutil.copy(os.path.join(ROOT, "packaging/samples/opengauss.conf"), os.path.join(self.data, "postgresql.conf"))
        self.configure(application_name=self.name, port=self.port, unix_socket_directory=self.dir, **settings)
        for i, other in enumerate((other for other in self.group if other is not self), 1):
            self.configure(**{f"replconninfo{i}": f"localhost={self.host} localport={self.replication_port} "
                                                  f"remotehost={other.host} remoteport={other.replication_port}"})
        for name, text in (("PG_VERSION", "9.2\n"), ("log", ""), ("wal", '{"crc": "initdb", "table": "checkpoint"}\n')):
            files.write(self.data, name, text)
        self.make_accounts()

    def make_accounts(self, **more):
        stored_as = files.settings(self.data)["password_encryption_type"]
        control = {"system": self.group.system, "schema": True, "test": os.getpid(),
                   "roles": {AGENT_USER: (AGENT_PASSWORD, stored_as), "app": ("app", "1")}}
        files.write(self.data, "control", json.dumps({**control, **more}))

    def configure(self, **settings):
        """In its file only."""
        for name, value in settings.items():
            files.set_setting(self.data, name, value)

    def alter(self, name, value):
        self.query(f"ALTER SYSTEM SET {name} = '{value}'")

    def command(self, verb):
        return f"PATH={self.group.root}:$PATH {ROOT}/packaging/libexec/opengauss-ctl {self.kind} {verb} {self.data}"

    def commands(self):
        """For agent.conf."""
        return "".join(f'{verb} = "{self.command(verb)}"; ' for verb in ("start", "promote", "stop"))

    def start(self):
        subprocess.run(self.command("start"), shell=True, check=True, timeout=60)

    def ctl(self, *arguments):
        """By hand."""
        subprocess.run([os.path.join(self.group.root, next(iter(tools.PROGRAMS[self.kind]))), *arguments, "-D", self.data], check=True, timeout=60)

    def runs(self):
        return files.running(self.data)

    def kill(self):
        if pid := self.runs():
            os.kill(pid, signal.SIGKILL)
            wait_for(lambda: not os.path.exists(f"/proc/{pid}/fd/0"))

    def connect(self):
        connection = psycopg2.connect(host=self.host, port=self.port, user="app", password="app", dbname="postgres", connect_timeout=10)
        connection.autocommit = True
        return connection

    def query(self, text):
        with contextlib.closing(self.connect()) as connection:
            cursor = connection.cursor()
            cursor.execute(text)
            return cursor.fetchall() if cursor.description else None

    def role(self):
        return self.query("SELECT local_role FROM pg_stat_get_stream_replications()")[0][0]

    def orders(self):
        return {int(v) for v, in self.query("SELECT v FROM orders")}


class Writer(threading.Thread):
    """Inserts `values` one by one, each after `before`; `told` are those that were acknowledged."""

    def __init__(self, server, values, before=""):
        super().__init__(daemon=True)
        self.server, self.connection, self.values, self.before, self.told, self.error = server, server.connect(), values, before, [], None
        cursor = self.connection.cursor()
        cursor.execute("SELECT pg_backend_pid()")
        self.pid = cursor.fetchone()[0]
        self.start()

    def run(self):
        try:
            for value in self.values:
                self.connection.cursor().execute(f"{self.before}INSERT INTO orders VALUES ({value})")
                self.told.append(value)
        except psycopg2.Error as error:
            self.error = error

    def waits(self):
        """False: it has ended instead."""
        asked = f"SELECT 1 FROM pg_thread_wait_status WHERE wait_status = 'wait wal sync' AND tid = {self.pid}"
        wait_for(lambda: not self.is_alive() or self.server.query(asked))
        return self.is_alive()


class GaussWorker(Worker):
    def __init__(self, server):
        super().__init__(server, kill=server.kill_command)

    def start(self):
        text = re.sub(r"(?m)^    replication_user.*\n    start.*$", self.server.commands(), files.read(self.dir, "agent.conf"))
        files.write(self.dir, "agent.conf", text)
        return super().start()
