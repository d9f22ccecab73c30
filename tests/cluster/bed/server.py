"""A database server on a host of the bed: what all kinds have in common, and what each kind must be able to answer.

Nothing here knows mha4rdb: servers are asked as their administrator through their unix sockets, and read from their disks.
"""

import fcntl
import glob
import hashlib
import os
import shutil
import subprocess

import psycopg2
import pymysql

from . import host as hosts

AGENT_USER, AGENT_PASSWORD = "mha4rdb", "agent-password"
REPLICATION_PASSWORD = "replication-password"
APP_USER = "app"
SCHEMA = "shop"
SERVICE = "database"
CHECK_S = 900  # for a check of all tables
ERRORS = (pymysql.err.MySQLError, psycopg2.Error, OSError)

SAMPLES = os.path.join(hosts.REPOSITORY, "packaging", "samples")


def sample(name):
    with open(os.path.join(SAMPLES, name)) as f:
        return f.read()


def as_user(run):
    if not run.users.separate:
        return []
    return ["setpriv", "--reuid=%d" % run.users.database, "--regid=%d" % run.users.database, "--clear-groups"]


def insist(run, *statements):
    """On a closed server of MySQL, which its worker closes again, and ends all sessions, as soon as it sees that somebody has opened it."""
    def done():
        try:
            run(*statements)
        except ERRORS:
            return False
        return True
    hosts.wait_for("the server carries out %s" % statements[-1], done, 10)


class Server:
    """The server of one host. Its data directory outlives the host's power.

    A kind gives: KIND, PORT, SAMPLE and ACCOUNTS (its sample files), CONFIGURATION (what comes behind the sample), OWN_FILES (see files),
    TABLES (the application's), set_up(), program(), version(), statements(nodes), build(run, path, tmpdir, nodes), connect(), query(),
    position(), same_as(), writable(), replica(), quarrels(), damage(), and what is done by hand."""

    NAME = None  # for people
    COUNTER = None  # the type of a column that numbers its rows
    KIND = PORT = SAMPLE = ACCOUNTS = CONFIGURATION = OWN_FILES = TABLES = REPLICATION_USER = None
    DISK_MB = None  # for a data directory, its logs, and some room
    SLEEP = None  # an expression that takes %d seconds
    NEW_USER = None  # a statement that makes the account `somebody`
    RECORD_REFUSED = None  # the server's words after refuse_records()
    APP_PASSWORD = "app-password"
    CLIENT_ENVIRONMENT = {}  # of programs that use wire.py
    MODES = ("",)  # in which hostd can start it
    PACE_MS = 2  # of the writer
    SYNC_SET_MAX = None  # members of a sync set; None: all
    KEEPS_RECEIVED = True  # what a replica has acknowledged and not applied outlives its restart
    CUTS_TAIL = False  # a start cuts off what nobody has acknowledged
    DEFAULT_SIZES = ""  # lines that undo those of its small sizes which would show in a measurement
    RECONNECT_MS = 0  # until the acknowledgements of a replica that has connected again count

    def __init__(self, host, server_id, nodes, extra="", clock=None):
        self.host, self.server_id, self.run = host, server_id, host.run
        self.datadir = os.path.join(host.dir, "data")
        self.nodes = tuple(nodes)
        if not os.path.isdir(self.datadir):
            self.copy_template()
        elif not os.listdir(self.datadir):  # a disk of its own, which is to be as full as it looks
            self.copy_template(sparse="never")
            subprocess.run(["sync", "--file-system", self.datadir], check=True)
        self.first_files = self.files()
        self.set_up(extra, clock.environment() if clock else None)

    def configure(self, lines):
        """Behind all that its file has."""
        with open(self.config_file, "a") as f:
            f.write(lines)

    def certificate(self):
        """Makes one: the paths of its key and of itself."""
        key, certificate = (self.host.file("etc/server." + name, "", self.run.users.database, 0o600) for name in ("key", "crt"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=" + self.host.name,
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        return key, certificate

    # -- data directories --

    @classmethod
    def accounts(cls, run, nodes):
        return run.network.adapt(cls.statements(nodes))

    @classmethod
    def template(cls, run, nodes, variant=""):
        """A data directory with the accounts, made once for this build directory, server version, user and set of nodes."""
        name = hashlib.sha256(repr((cls.version(), cls.accounts(run, nodes), run.users.database, variant)).encode()).hexdigest()[:16]
        cache = os.path.join(hosts.REPOSITORY, "build", "bed")
        os.makedirs(cache, exist_ok=True)
        path = os.path.join(cache, "%s-%s" % (cls.KIND, name))
        with open(path + ".lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not os.path.isdir(path):
                building, tmpdir = os.path.join(run.dir, "template"), os.path.join(run.dir, "template-tmp")
                for directory in (building, tmpdir):
                    shutil.rmtree(directory, ignore_errors=True)
                    os.makedirs(directory)
                    os.chown(directory, run.users.database, run.users.database)
                cls.build(run, building, tmpdir, nodes)
                subprocess.run(["cp", "-a", "--sparse=always", building, path + ".new"], check=True)
                os.rename(path + ".new", path)
        return path

    def copy_template(self, sparse="always"):
        os.makedirs(self.datadir, exist_ok=True)
        subprocess.run(["cp", "-a", "--sparse=" + sparse, self.template(self.run, self.nodes) + "/.", self.datadir], check=True)

    def files(self):
        """Which files its system tables are: a copy of another server's data brings new ones, a restart does not."""
        found = [os.path.join(self.datadir, name) for name in self.OWN_FILES]
        return {os.stat(path).st_ino for path in found if os.path.exists(path)}

    def made_anew(self):
        """Its data are a copy of another server's."""
        return self.files() != self.first_files

    def wipe(self):
        shutil.rmtree(self.datadir)

    def install_separately(self):
        """Before its first start: its data directory has no more in common with the others' than where each host was installed by itself."""

    def renew(self):
        """An empty server again, as it was before its first start."""
        self.wipe()
        self.copy_template()

    # -- life --

    def start(self, mode=None):
        """By hand, where no agent does it; waits until it answers."""
        self.host.start(SERVICE, mode)
        hosts.wait_for("%s's server answers" % self.host.name, self.answers)

    def start_open(self):
        """As it ran before there was a cluster."""
        self.start()
        self.open_by_hand()

    def forbid_start(self):
        """From now on it cannot be started, by nobody."""
        for mode in self.MODES:
            path = os.path.join(self.host.dir, "services", SERVICE + mode)
            os.rename(path, path + ".kept")

    def allow_start(self):
        for mode in self.MODES:
            path = os.path.join(self.host.dir, "services", SERVICE + mode)
            os.rename(path + ".kept", path)

    def keep_killed(self, most):
        """From now on a start after a kill first copies the data directory, and is later by that much. The newest `most` copies stay."""
        script = self.run.copy(os.path.join(os.path.dirname(os.path.abspath(__file__)), "keep-killed"))
        for mode in self.MODES:
            self.host.wrap_service(SERVICE + mode, ["/bin/sh", script, self.datadir, self.host.directory("killed", 0), str(most)])

    def killed_copies(self):
        """Their paths, oldest first."""
        return sorted(glob.glob(os.path.join(self.host.dir, "killed", "*")))

    def answers(self):
        try:
            self.connect().close()
            return True
        except ERRORS:
            return False

    def pid(self):
        """Its number on this machine."""
        found = self.host.processes(os.path.basename(self.program()[0]))
        if len(found) > 1:  # the product runs that program too: to ask for its version, or to try a backup
            with open(os.path.join(self.datadir, "server.pid")) as f:
                inside = int(f.read())
            found = [pid for pid in found if hosts.pid_inside(pid) == inside]
        if len(found) != 1:
            raise hosts.BedError("%s has %d servers" % (self.host.name, len(found)))
        return found[0]

    def processes(self):
        """Number on this machine -> title, of all its processes."""
        return dict.fromkeys(self.host.processes(os.path.basename(self.program()[0])), "")

    def connect_app(self, timeout_s=5.0):
        return self.connect(APP_USER, self.APP_PASSWORD, timeout_s)

    def closed(self):
        """It takes no writes of clients, or does not run at all. Raises if it runs and does not answer."""
        return not self.host.running(SERVICE) or not self.writable()

    @classmethod
    def replication_user(cls, node):
        return cls.REPLICATION_USER.replace("%n", node)

    def replicating_from(self, other):
        """Seen from outside: it receives and applies, and the source is `other`."""
        try:
            found = self.replica()
            return bool(found and found["source"] == other.host.address and found["receiving"] and found["applying"] and
                        not self.writable())
        except ERRORS:
            return False


def create_schema(server, run=None):
    """The application's tables, through the log as any application would, unless `run` is the server's unlogged."""
    (run or server.query)(*server.TABLES)


def settle(server, other, timeout_s=20.0):
    hosts.wait_for("%s has all of %s" % (server.host.name, other.host.name), lambda: server.same_as(other), timeout_s)
