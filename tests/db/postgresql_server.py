"""PostgreSQL servers: the distribution's newest, or those in the folder that MHA_POSTGRESQL names. They are set up with the samples."""

import contextlib
import ctypes
import functools
import glob
import os
import shutil
import signal
import subprocess
import tempfile
import threading

import psycopg2
import psycopg2.extras
from clients import wait_for
from sql_server import AGENT_PASSWORD, REPLICATION_PASSWORD, ROOT, SERVER_UID, as_server_user, free_port, give

REPLICATION_USER = "mha4rdb_replication"
SMALL = "shared_buffers = 8MB\nmax_connections = 30\nwal_keep_size = 32MB\nmin_wal_size = 2MB\nlog_line_prefix = '%m %b[%p] '\n"
CLONE_NEWIPC = 0x08000000
HBA = """local all postgres trust
local all mha4rdb scram-sha-256
host replication,postgres mha4rdb_replication 127.0.0.1/32 scram-sha-256
host postgres app 127.0.0.1/32 trust
"""


def program(name):
    installed = sorted(glob.glob("/usr/lib/postgresql/*/bin/postgres"), key=lambda path: int(path.split("/")[4]))
    return os.path.join(os.environ.get("MHA_POSTGRESQL") or installed[-1][:-len("/bin/postgres")], "bin", name)


def sample(name):
    with open(os.path.join(ROOT, "packaging/samples", name)) as f:
        return f.read()


@functools.cache  # once: earlier servers may still be running
def own_shared_memory():
    """A killed server leaves its segments behind. Those of System V now end with this process, so servers are set to use no others."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWIPC) != 0:
        raise OSError(ctypes.get_errno(), "unshare")


class Template:
    def __init__(self):
        own_shared_memory()
        self.root = tempfile.mkdtemp(prefix=f"mha-db-{os.getpid()}-", dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None)
        os.chmod(self.root, 0o755)
        self.data = os.path.join(self.root, "template")
        try:
            self.initialize()
        except BaseException:
            self.remove()
            raise

    def initialize(self):
        os.mkdir(self.data)
        give(self.data, SERVER_UID)
        passwd = os.path.join(self.root, "passwd")  # initdb and the single-user mode ask for the name of their user
        with open(passwd, "w") as f:
            f.write(f"postgres:x:{SERVER_UID}:{SERVER_UID}::/:/bin/sh\n")
        self.as_user = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', passwd] + as_server_user()
        subprocess.run(self.as_user + [program("initdb"), "-D", self.data, "-U", "postgres", "--no-sync", "--no-locale", "--wal-segsize=1"],
                       check=True, capture_output=True, cwd="/")
        with open(os.path.join(self.data, "PG_VERSION")) as f:
            settings = sample("postgresql.conf").replace("#reserved_", "reserved_" if int(f.read()) >= 16 else "#reserved_")
        with open(os.path.join(self.data, "postgresql.conf"), "a") as f:
            f.write(settings + SMALL + f"listen_addresses = '{Server.host}'\ndynamic_shared_memory_type = sysv\n")
        with open(os.path.join(self.data, "pg_hba.conf"), "w") as f:
            f.write(HBA)
        server = Server(self, 0, data=self.data).start(closed=False)
        try:
            server.query(sample("accounts-postgresql.sql").replace("password one", AGENT_PASSWORD).replace("password two", REPLICATION_PASSWORD))
            server.query("CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app")
            server.stop()
        finally:
            server.kill()

    def remove(self):
        shutil.rmtree(self.root, ignore_errors=True)


class Server:
    kind = "postgresql"
    host = "127.0.0.1"
    PROBE_TIMEOUT_MS = 2000

    def __init__(self, template, server_id, data=None, options=()):
        self.server_id, self.options, self.port, self.process = server_id, list(options), free_port(), None
        self.as_user = template.as_user
        self.dir = os.path.join(template.root, f"s{server_id}-{self.port}")
        os.mkdir(self.dir)
        give(self.dir, SERVER_UID)
        self.data = data or os.path.join(self.dir, "data")
        if data is None:
            subprocess.run(["cp", "-a", template.data, self.data], check=True)
        self.socket = os.path.join(self.dir, f".s.PGSQL.{self.port}")
        self.log = os.path.join(self.dir, "log")
        # Each of its processes is a session of its own.
        self.kill_command = f"p=$(head -1 {self.data}/postmaster.pid); kill -STOP $p; kill -9 $(cat /proc/$p/task/$p/children) $p"

    def before_start(self):
        with open(os.path.join(ROOT, "packaging/libexec/postgresql-before-start")) as script:  # its user may not get to the folder
            subprocess.run(self.as_user + ["sh", "-s", self.data], stdin=script, check=True, cwd="/")

    def start(self, closed=True):
        if self.process:
            self.process.wait(60)
        if closed:
            self.before_start()
        options = ["-D", self.data, "-k", self.dir, "-p", str(self.port), *self.options]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(as_server_user() + [program("postgres"), *options], stdout=log, stderr=log, cwd="/")
        wait_for(self.lets_in)
        return self

    def lets_in(self):
        assert self.process.poll() is None, open(self.log).read()[-3000:]
        with contextlib.suppress(psycopg2.OperationalError):
            return self.value("true")

    def connect(self, user="postgres"):
        host = self.dir if user == "postgres" else self.host
        connection = psycopg2.connect(host=host, port=self.port, user=user, dbname="postgres", sslmode="disable")
        connection.autocommit = True
        return connection

    def query(self, statement, user="postgres"):
        with contextlib.closing(self.connect(user)) as connection, connection.cursor(cursor_factory=psycopg2.extras.RealDictCursor) as cursor:
            cursor.execute(statement)
            return cursor.fetchall() if cursor.description else None

    def value(self, expression):
        return self.query(f"SELECT {expression} AS v")[0]["v"]

    def alter(self, name, value):
        self.query(f"ALTER SYSTEM SET {name} = '{value}'")
        self.query("SELECT pg_reload_conf()")
        wait_for(lambda: self.value(f"current_setting('{name}')") == value)

    def orders(self):
        return {row["v"] for row in self.query("SELECT v FROM orders")}

    def pid_of(self, backend_type, name=None):
        rows = self.query(f"SELECT pid, application_name FROM pg_stat_activity WHERE backend_type = '{backend_type}'")
        return next(row["pid"] for row in rows if name in (None, row["application_name"]))

    @contextlib.contextmanager
    def stopped(self, backend_type, name=None):
        pid = self.pid_of(backend_type, name)
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for(lambda: open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()[0] == "T")
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)

    def leave_unused_segments(self):
        """All zeros, as those that a server makes in advance; so many that one of them is the first in its directory."""
        for number in range(500):
            path = os.path.join(self.data, "pg_wal", "%08X%08X%08X" % (1, 9, number))
            with open(path, "wb") as f:
                f.truncate(1 << 20)
            give(path, SERVER_UID)

    def alive(self):
        return self.process.poll() is None

    def kill(self):
        if self.process and self.alive():
            subprocess.run(["sh", "-c", self.kill_command], capture_output=True)
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait(20)

    def remove(self):
        shutil.rmtree(self.dir, ignore_errors=True)


class Writer(threading.Thread):
    """Inserts these values one by one, on a connection of its own; .told are those that were acknowledged."""

    def __init__(self, server, values):
        super().__init__(daemon=True)
        self.server, self.connection, self.values, self.told, self.error = server, server.connect("app"), values, [], None
        self.pid = self.connection.get_backend_pid()
        self.start()

    def run(self):
        try:
            with self.connection.cursor() as cursor:
                for value in self.values:
                    cursor.execute("INSERT INTO orders VALUES (%s)", (value,))
                    self.told.append(value)
        except psycopg2.Error as error:
            self.error = error

    def waits(self):
        """Whether its commit has come to wait for a standby, rather than to an end."""
        waiting = f"(SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE pid = {self.pid})"
        wait_for(lambda: not self.is_alive() or self.server.value(waiting))
        return self.is_alive()
