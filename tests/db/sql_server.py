"""Real servers for the tests: a data directory for each kind built once per run and copied, one process each, reaped here.

mariadb_server and mysql_server say what is each kind's own."""

import contextlib
import itertools
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import pymysql

import series

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.join(ROOT, os.environ.get("MHA_BUILD", "build/san"))
SERVER_UID = 27182  # a number without an account: the server must not run as root
AGENT_USER, AGENT_PASSWORD = "mha4rdb", "agent-secret"
REPLICATION_USER, REPLICATION_PASSWORD = "mha4rdb_%n", "replication-secret"
NODES = ("n1", "n2", "n3")  # n<server_id>; each replicates by an account of its own


with open("/proc/self/uid_map") as uid_map:
    # inside `unshare --user --map-root-user` there is one user only
    SINGLE_USER = all(int(line.split()[2]) == 1 for line in uid_map)


def give(path, uid):
    if not SINGLE_USER:
        os.chown(path, uid, uid)


def as_server_user():
    if SINGLE_USER:
        return ["unshare", "--user", "--map-user=1000", "--map-group=1000"]
    return ["setpriv", f"--reuid={SERVER_UID}", f"--regid={SERVER_UID}", "--clear-groups", "--pdeathsig=KILL"]


def own_ports():
    """For each process of a parallel run a thousand of its own, below those that the kernel gives to clients. It begins somewhere among them,
    as another run may have the same."""
    with open("/proc/sys/net/ipv4/ip_local_port_range") as f:
        kernels = max(int(f.read().split()[0]), 32768)  # where it gives out nearly all, there is no room below
    end = kernels - 1000 * int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:])
    return [end - 1000 + (os.getpid() + i) % 1000 for i in range(1000)]


PORTS = itertools.cycle(own_ports())


def free_port():
    """The next one: who is to listen there may do so later than another one is asked for."""
    for port in PORTS:
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(("127.0.0.1", port))
            return port


class Template:
    """A bootstrapped data directory with the accounts in it and an empty binlog state.

    A kind gives AGENT_GRANTS, MORE_GRANTS (further privileges and where), REPLICATION_GRANTS, initialize() and server(), one on the
    directory itself, that writes no log and is open."""

    AGENT_GRANTS = REPLICATION_GRANTS = None
    MORE_GRANTS = ()

    def __init__(self):
        if SINGLE_USER:  # in a network namespace of its own, where nothing is up yet
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        # in memory where there is some: nothing here is about disks, and the servers start in a third of the time
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        self.root = tempfile.mkdtemp(prefix=f"mha-db-{os.getpid()}-", dir=memory)
        os.chmod(self.root, 0o755)
        self.data, self.tmp = os.path.join(self.root, "template"), os.path.join(self.root, "tmp")
        try:
            for path in (self.data, self.tmp):
                os.mkdir(path)
                give(path, SERVER_UID)
            self.initialize()
            server = self.server()
            server.start()
            with server.root() as c:
                self._create_accounts(c)
            server.stop()
            self.finish()
        except BaseException:
            self.remove()
            raise

    def _create_accounts(self, c):
        agent = f"{AGENT_USER}@localhost"
        c.execute(f"CREATE USER {agent} IDENTIFIED BY '{AGENT_PASSWORD}'")
        for privileges in (f"{self.AGENT_GRANTS} ON *.*", "ALL ON mha4rdb.*", "SELECT ON mysql.*", *self.MORE_GRANTS):
            c.execute(f"GRANT {privileges} TO {agent}")
        for node in (*NODES, "standby"):
            account = REPLICATION_USER.replace("%n", node) + "@'%'"
            c.execute(f"CREATE USER {account} IDENTIFIED BY '{REPLICATION_PASSWORD}'")
            c.execute(f"GRANT {self.REPLICATION_GRANTS} ON *.* TO {account}")
        c.execute("CREATE USER app@'%' IDENTIFIED BY 'app'")
        c.execute("GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX ON *.* TO app@'%'")

    def finish(self):
        """What a copy must not have, removed once the server is down."""

    def remove(self):
        shutil.rmtree(self.root, ignore_errors=True)


class Server:
    """A kind gives the constants, program() and OPTIONS, how positions are said (position, gtid, log_until), set_password() and
    unlocked()."""

    kind = None
    START_S = 20
    PROBE_TIMEOUT_MS = None
    LOCKED = None  # a query: whether n2's account is locked
    RECEIVER = None  # a query: the receiver's session
    WORDS = None  # for where a replica replicates from, and for itself
    RESET = property(lambda self: series.reset_log(self.kind))  # a statement: an empty log, as on the first day
    OPTIONS = ()

    def __init__(self, template, server_id, data=None, options=(), netns=None, host="127.0.0.1"):
        self.template, self.server_id, self.options, self.netns, self.host = template, server_id, list(options), netns, host
        self.port = free_port()
        self.dir = os.path.join(template.root, f"s{server_id}-{self.port}")
        # its own: a server that starts empties it, and MariaDB crashes if a temporary table goes while it is being opened
        self.tmp = os.path.join(self.dir, "tmp")
        for path in (self.dir, self.tmp):
            os.mkdir(path)
            give(path, SERVER_UID)
        self.data = data or os.path.join(self.dir, "data")
        if data is None:
            subprocess.run(["cp", "-a", "--sparse=always", template.data, self.data], check=True)
        self.socket = os.path.join(self.dir, "sock")
        self.log = os.path.join(self.dir, "log")
        self.process = None

    def program(self):
        """The command, up to what decides where its options come from."""
        raise NotImplementedError

    def start(self, *extra):
        command = as_server_user() + self.program() + [
            f"--datadir={self.data}", f"--tmpdir={self.tmp}", f"--socket={self.socket}", f"--port={self.port}",
            f"--bind-address={self.host}", f"--server-id={self.server_id or 1}", f"--pid-file={self.dir}/pid", f"--log-bin={self.data}/bin",
            "--performance-schema=OFF", "--skip-name-resolve", *self.OPTIONS, *self.options, *extra]
        if self.netns:
            command = ["ip", "netns", "exec", self.netns] + command
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.socket)
        if self.process:
            self.process.wait(60)  # dead, but perhaps not quite gone
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        deadline = time.monotonic() + self.START_S
        while True:
            try:
                self.connect().close()
                return self
            except pymysql.Error:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    said = open(self.log).readlines()
                    raise RuntimeError("".join([line for line in said if "[ERROR]" in line] or said)[-3000:]) from None
                time.sleep(0.02)

    def before_start(self, *options):
        """What the server's unit runs first; what it said."""
        command = [os.path.join(ROOT, "packaging/libexec/mysqld-before-start"), f"--datadir={self.data}", *options]
        environment = dict(os.environ, PATH=f"{BUILD}:{os.environ['PATH']}")
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=True).stderr

    def connect(self, user="root", password="", tcp=False, **options):
        where = {"host": self.host, "port": self.port} if tcp else {"unix_socket": self.socket}
        return pymysql.connect(user=user, password=password, autocommit=True, connect_timeout=10,
                               cursorclass=pymysql.cursors.DictCursor, **where, **options)

    @contextlib.contextmanager
    def root(self):
        with contextlib.closing(self.connect()) as connection, connection.cursor() as cursor:
            yield cursor

    def app(self, **options):
        return self.connect("app", "app", **options)

    def query(self, statement, *args):
        with self.root() as cursor:
            cursor.execute(statement, args or None)
            return cursor.fetchall()

    def value(self, expression):
        return list(self.query(f"SELECT {expression} AS v")[0].values())[0]

    # ---- what tests ask of servers of either kind ----

    def log_every_statement(self):
        self.query(f"SET GLOBAL general_log_file = '{self.dir}/general.log', GLOBAL slow_query_log_file = '{self.dir}/slow.log'")
        self.query("SET GLOBAL general_log = 1, GLOBAL slow_query_log = 1, GLOBAL long_query_time = 0, GLOBAL log_slow_admin_statements = 1")

    def logs_with(self, text):
        """Which of the general, slow, error and binary logs hold it, after log_every_statement."""
        logs = [f"{self.dir}/general.log", f"{self.dir}/slow.log", self.log]
        logs += [os.path.join(self.data, name) for name in os.listdir(self.data) if "bin." in name]
        return [path for path in logs if text.encode() in pathlib.Path(path).read_bytes()]

    def stop_receiver(self):
        self.query(f"STOP {self.WORDS[1]} IO_THREAD")

    def stop_applier(self):
        self.query(f"STOP {self.WORDS[1]} SQL_THREAD")

    def unacknowledged(self):
        """Commits that went through without an acknowledgement, so far."""
        return int(self.query(f"SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_{self.WORDS[0]}_no_tx'")[0]["Value"])

    def open_by_hand(self):
        self.query("SET GLOBAL read_only = 0")

    def kill(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()

    def pause(self):
        """Stopped with SIGSTOP, and seen so: its threads run on until the first of them has taken the signal."""
        self.process.send_signal(signal.SIGSTOP)
        tasks = f"/proc/{self.process.pid}/task"
        while any(open(f"{tasks}/{task}/stat").read().rsplit(")", 1)[1].split()[0] != "T" for task in os.listdir(tasks)):
            time.sleep(0.001)

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
            self.process.terminate()
            self.process.wait(20)

    def remove(self):
        shutil.rmtree(self.dir, ignore_errors=True)

    def alive(self):
        return not self.killed()

    def killed(self):
        """SIGKILL has been sent, as the kernel shows it: from then on no thread of it runs a line of its own, though the kernel may take a while to
        take a few hundred megabytes apart before the process is gone."""
        if self.process.poll() is not None:
            return True
        try:
            words = open(f"/proc/{self.process.pid}/stat").read().rsplit(")", 1)[1].split()
            status = dict(line.split(":", 1) for line in open(f"/proc/{self.process.pid}/status") if ":" in line)
        except (FileNotFoundError, ProcessLookupError):
            return True
        ending = int(words[6]) & 0x404  # PF_EXITING, PF_SIGNALED
        pending = any(int(status[name], 16) & 1 << signal.SIGKILL - 1 for name in ("SigPnd", "ShdPnd"))
        return bool(words[0] in "ZX" or ending or pending)
