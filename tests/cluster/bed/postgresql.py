"""PostgreSQL servers, each on its own host: the distribution's, or those in the folder that MHA_POSTGRESQL names.

They are laid out as on Debian, with their settings outside the data directory. The application's tables are a schema of the database postgres.
"""

import collections
import contextlib
import glob
import itertools
import os
import re
import select
import shutil
import signal
import subprocess
import time
import zlib

import psycopg2
import psycopg2.extensions

from . import host as hosts
from .server import AGENT_PASSWORD, AGENT_USER, APP_USER, CHECK_S, REPLICATION_PASSWORD, SCHEMA, SERVICE, Server, sample
from .wire import POSTGRESQL_PORT

SUPERUSER = "postgres"
CLOSED = "mha4rdb_closed"  # the standby that a closed primary waits for
NOBODY = 65534

# The application's password goes in the clear, which is all that wire.py can do.
HBA = """local all {superuser} trust
local replication {superuser} trust
local all {agent} scram-sha-256
host replication {replication} {network} scram-sha-256
host postgres {replication} {network} scram-sha-256
local all {app} password
host all {app} all password
"""

Position = collections.namedtuple("Position", "system timeline lsn")


def prefix():
    installed = sorted(glob.glob("/usr/lib/postgresql/[0-9][0-9]/bin/postgres"))
    path = os.environ.get("MHA_POSTGRESQL") or (installed[0][:-len("/bin/postgres")] if installed else "/usr/lib/postgresql")
    if not os.path.exists(os.path.join(path, "bin", "postgres")):
        raise hosts.BedError("there is no PostgreSQL at %s: run `make test-deps`, or name another folder in MHA_POSTGRESQL" % path)
    return os.path.realpath(path)


def tool(name):
    return os.path.join(prefix(), "bin", name)


def not_as_root(run):
    """PostgreSQL's programs refuse root. Where there is no other user, this makes it look like one."""
    return [] if run.users.separate else ["unshare", "--user", "--map-user=%d" % NOBODY, "--map-group=%d" % NOBODY]


def lsn(text):
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


class Connection(psycopg2.extensions.connection):
    """Commits each statement, and gives up with TimeoutError. libpq has no such limit, and a cancel would let a waiting commit go."""

    timeout_s = None

    def wait(self):
        end = time.monotonic() + self.timeout_s
        while (state := self.poll()) != psycopg2.extensions.POLL_OK:
            ready = select.poll()
            ready.register(self.fileno(), select.POLLIN if state == psycopg2.extensions.POLL_READ else select.POLLOUT)
            if not ready.poll(max(0, end - time.monotonic()) * 1000):
                self.close()
                raise TimeoutError("the server does not answer within %g s" % self.timeout_s)

    def cursor(self):
        return super().cursor(cursor_factory=Cursor)


class Cursor(psycopg2.extensions.cursor):
    def execute(self, statement, parameters=None):
        super().execute(statement, parameters)
        self.connection.wait()


def connect(timeout_s, **where):
    connection = psycopg2.connect(connection_factory=Connection, async_=True, port=POSTGRESQL_PORT, **where)
    connection.timeout_s = timeout_s
    connection.wait()
    return connection


def run_all(connection, statements):
    """The rows of the last one as dictionaries. Closes the connection."""
    with contextlib.closing(connection):
        cursor = connection.cursor()
        for statement in statements:
            cursor.execute(statement)
        return [dict(zip((c.name for c in cursor.description), row)) for row in cursor.fetchall()] if cursor.description else []


class PostgreSQL(Server):
    KIND, NAME = "postgresql", "PostgreSQL"
    COUNTER = "BIGINT GENERATED ALWAYS AS IDENTITY"
    PORT = POSTGRESQL_PORT
    SAMPLE = "postgresql.conf"
    ACCOUNTS = "accounts-postgresql.sql"
    REPLICATION_USER = "mha4rdb_replication"
    SEGMENT_MB = 1
    DEFAULT_SIZES = "shared_buffers = 128MB\n"
    DISK_MB = 200
    SLEEP = "pg_sleep(%d)::text"
    NEW_USER = "CREATE USER somebody"
    RECORD_REFUSED = "this server refuses records"
    CONFIGURATION = """
data_directory = '{datadir}'
hba_file = '{etc}/pg_hba.conf'
ident_file = '{etc}/pg_ident.conf'
unix_socket_directories = '{sockets}'
port = {port}
bed.server_id = {server_id}
log_line_prefix = '%m [%p] %a '
# gone with the host; files in /dev/shm would outlive a server that is killed
dynamic_shared_memory_type = sysv
# small
shared_buffers = 16MB
min_wal_size = {min_wal_mb}MB
max_connections = 400
"""
    OWN_FILES = ("global/1260", "global/1262")  # pg_rewind writes into these, pg_basebackup makes new ones
    TABLES = ("CREATE SCHEMA IF NOT EXISTS {0}; GRANT USAGE ON SCHEMA {0} TO {1};"
              "ALTER DEFAULT PRIVILEGES IN SCHEMA {0} GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO {1};"
              "CREATE TABLE IF NOT EXISTS {0}.writes (k BIGINT PRIMARY KEY, server INT NOT NULL, note VARCHAR(64) NOT NULL);"
              "CREATE TABLE IF NOT EXISTS {0}.held ();"  # see hold_applier
              "CREATE TABLE IF NOT EXISTS {0}.tries (host VARCHAR(16), n BIGINT, server INT NOT NULL, PRIMARY KEY (host, n))"
              .format(SCHEMA, APP_USER),)

    def set_up(self, extra, environment):
        host, uid = self.host, self.run.users.database
        self.sockets = host.directory("postgresql", uid)
        self.socket = os.path.join(self.sockets, ".s.PGSQL.%d" % self.PORT)
        host.file("etc/pg_ident.conf", "")
        host.file("etc/pg_hba.conf", HBA.format(superuser=SUPERUSER, agent=AGENT_USER, replication=self.REPLICATION_USER, app=APP_USER,
                                                network=self.run.network.subnet))
        self.config_file = host.file("etc/postgresql.conf", self.configuration() + extra)
        self.environment = {**(environment or {}), "POSTGRESQL_CONF": self.config_file}
        self.before_start = ["/bin/sh", "-c", '/bin/sh "$0" "$1" && shift && exec "$@"', host.program("postgresql-before-start"), self.datadir]
        self.write_service(self.before_start)

    def write_service(self, before):
        command = before + not_as_root(self.run) + self.program() + ["-D", self.datadir, "-c", "config_file=" + self.config_file]
        self.host.service(SERVICE, command, uid=self.run.users.database, env=self.environment, group_stop=signal.SIGINT)

    def configuration(self):
        text = sample(self.SAMPLE)
        return (text.replace("#reserved_", "reserved_") if self.major() >= 16 else text) + self.CONFIGURATION.format(
            datadir=self.datadir, etc=os.path.join(self.host.dir, "etc"), sockets=self.sockets, port=self.PORT, server_id=self.server_id,
            min_wal_mb=max(8, 5 * self.SEGMENT_MB))

    @staticmethod
    def program():
        return [tool("postgres")]

    @classmethod
    def version(cls):
        return subprocess.run(cls.program() + ["--version"], capture_output=True, text=True, check=True).stdout

    @classmethod
    def major(cls):
        return int(re.search(r"\d+", cls.version())[0])

    # -- data directories --

    @classmethod
    def statements(cls, own):
        """The sample's, and the application's account, whose every refused try on a standby would be logged."""
        return [sample(cls.ACCOUNTS).replace("password one", AGENT_PASSWORD).replace("password two", REPLICATION_PASSWORD),
                "CREATE ROLE %s LOGIN PASSWORD '%s'" % (APP_USER, cls.APP_PASSWORD), "ALTER ROLE %s SET log_min_messages = log" % APP_USER,
                *(() if own else cls.TABLES)]

    @classmethod
    def template(cls, run, nodes, own=""):
        """One for all hosts, so that standbys can follow at once; it has the application's tables, as an empty server would wait for a
        copy. That of the host `own` is empty, and has a system identifier of its own."""
        return super().template(run, (own,) if own else (), (cls.SEGMENT_MB, own))

    @classmethod
    def build(cls, run, path, tmpdir, nodes):
        """initdb wants a user who has a name."""
        as_nobody = not_as_root(run) or ["setpriv", "--reuid=%d" % NOBODY, "--regid=%d" % NOBODY, "--clear-groups"]
        if run.users.separate:
            for directory in (path, tmpdir):
                os.chown(directory, NOBODY, NOBODY)
        made = subprocess.run(as_nobody + [tool("initdb"), "--pgdata", path, "--username", SUPERUSER, "--auth=trust", "--encoding=UTF8",
                                           "--no-locale", "--no-sync", "--wal-segsize=%d" % cls.SEGMENT_MB],
                              text=True, capture_output=True, cwd="/")
        if made.returncode != 0:
            raise hosts.BedError("initdb: " + made.stderr[-2000:])
        # Not in single-user mode, whose objects get the numbers of the system's own.
        server = run.spawn(as_nobody + cls.program() + ["-F", "-D", path, "-k", tmpdir, "-h", "", "-p", str(cls.PORT)], cwd="/",
                           stderr=subprocess.DEVNULL)

        def connected():
            with contextlib.suppress(psycopg2.OperationalError):
                return connect(60, host=tmpdir, user=SUPERUSER, dbname="postgres")

        try:
            run_all(hosts.wait_for("the new server answers", connected, 60), cls.statements(nodes))
        finally:
            server.send_signal(signal.SIGINT)
            server.wait()
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf", "postmaster.opts"):
            os.unlink(os.path.join(path, name))
        subprocess.run(["chown", "-R", "%d:%d" % (run.users.database, run.users.database), path], check=True)

    def install_separately(self):
        self.wipe()
        subprocess.run(["cp", "-a", self.template(self.run, (), self.host.name), self.datadir], check=True)
        self.first_files = self.files()

    def renew(self):
        self.install_separately()

    def move_wal(self):
        """Before its start: pg_wal becomes a link to the host's folder `wal`, as by initdb --waldir."""
        inside, outside = os.path.join(self.datadir, "pg_wal"), self.host.directory("wal", self.run.users.database, 0o700)
        subprocess.run(["cp", "-a", "--sparse=never", inside + "/.", outside], check=True)
        shutil.rmtree(inside)
        os.symlink(outside, inside)

    # -- life --

    def start_open(self):
        """Past postgresql-before-start, as by pg_ctl: it is what it was when it ended."""
        self.write_service([])
        try:
            self.host.start(SERVICE)
        finally:
            self.write_service(self.before_start)
        hosts.wait_for("%s's server answers" % self.host.name, self.answers)

    def pid(self):
        """The postmaster's number on this machine: its children have its name for a moment."""
        inside = self.host.status(SERVICE).split()[1]
        for pid in self.host.processes("postgres"):
            if str(hosts.pid_inside(pid)) == inside:
                return pid
        raise hosts.BedError("%s has no server" % self.host.name)

    def processes(self):
        found, own = {}, os.readlink("/proc/%d/ns/pid" % self.host.pid)
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink("/proc/%s/ns/pid" % pid) == own and os.readlink("/proc/%s/exe" % pid) == os.path.realpath(self.program()[0]):
                    with open("/proc/%s/cmdline" % pid) as f:
                        found[int(pid)] = f.read()
        return found

    def process(self, title):
        """Its number on this machine; `title` as ps shows it, for example "checkpointer"."""
        return hosts.wait_for("%s has a %s" % (self.host.name, title),
                              lambda: next((pid for pid, shown in self.processes().items() if "postgres: " + title in shown), None), 10)

    def connect(self, user=SUPERUSER, password="", timeout_s=5.0, **more):
        """Through the unix socket, which works from here whatever happens to the network."""
        return connect(timeout_s, **{"host": self.sockets, "user": user, "password": password, "dbname": "postgres", **more})

    def query(self, *statements, timeout_s=5.0):
        """Runs them as the superuser; the rows of the last one as dictionaries."""
        return run_all(self.connect(timeout_s=timeout_s), statements)

    def value(self, statement):
        return next(iter(self.query(statement)[0].values()))

    def variable(self, name):
        return self.value("SHOW " + name)

    def set(self, **settings):
        """By ALTER SYSTEM, None for its default; returns when new sessions have them."""
        loaded = self.value("SELECT pg_conf_load_time()")
        self.query(*("ALTER SYSTEM RESET %s" % name if value is None else "ALTER SYSTEM SET %s = '%s'" % (name, value)
                     for name, value in settings.items()), "SELECT pg_reload_conf()")
        hosts.wait_for("%s has read its settings" % self.host.name, lambda: self.value("SELECT pg_conf_load_time()") != loaded, 10)

    def standby(self):
        return self.value("SELECT pg_is_in_recovery()")

    def writable(self):
        """A primary cannot be made read-only: it is closed by a commit rule that nobody answers."""
        return self.value("SELECT NOT pg_is_in_recovery() AND current_setting('synchronous_standby_names') NOT LIKE '%%%s%%'" % CLOSED)

    def closed(self):
        """Its fence ends it, and its agent starts it again: on the way down and up it lets nobody in."""
        try:
            return super().closed()
        except psycopg2.OperationalError as e:
            if re.search("No such file|Connection refused|the database system is|closed the connection", str(e)):
                return True
            raise

    def sessions(self):
        return self.query("SELECT pid, backend_type, usename, application_name, state, wait_event, left(query, 100) AS query "
                          "FROM pg_stat_activity WHERE usename IS NOT NULL OR backend_type IN ('startup', 'walreceiver') LIMIT 40")

    def senders(self):
        return {row["pid"] for row in self.query("SELECT pid FROM pg_stat_replication WHERE state = 'streaming'")}

    def running(self, text):
        """How many sessions are at a statement with that text in it."""
        return sum(text in row["query"] for row in self.query("SELECT query FROM pg_stat_activity WHERE state = 'active'"))

    def time(self, timeout_s=5.0):
        return self.query("SELECT extract(epoch FROM now())::float AS now", timeout_s=timeout_s)[0]["now"]

    def release(self):
        return self.variable("server_version").split()[0]

    @staticmethod
    def client_command(address):
        return "psql 'host=%s user=%s password=%s dbname=postgres' -c" % (address, APP_USER, PostgreSQL.APP_PASSWORD)

    def add_schema(self, name):
        """For the application, which may read the epoch records, too."""
        self.query("CREATE SCHEMA {0}; GRANT USAGE ON SCHEMA {0}, mha4rdb TO {1}; GRANT SELECT ON mha4rdb.epoch TO {1};"
                   "ALTER DEFAULT PRIVILEGES IN SCHEMA {0} GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO {1}".format(name, APP_USER))

    def has_user(self, name):
        return self.value("SELECT to_regrole('%s') IS NOT NULL" % name)

    def has_table(self, name):
        return self.value("SELECT to_regclass('%s.%s') IS NOT NULL" % (SCHEMA, name))

    def has_errant(self, name="errant"):
        return bool(self.query("SELECT 1 FROM %s.writes WHERE note = '%s'" % (SCHEMA, name)))

    def has_logged(self, statements):
        """One of these, whose commit waits: it does so once its log is on the disk."""
        return any(row["query"] in statements for row in self.query("SELECT query FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))

    @staticmethod
    def accounts_for(_node):
        """All nodes have the same."""
        return []

    def load_guard(self):
        """From its next start on: mha4rdb_guard, built for this version."""
        subprocess.run(["make", "-s", "-C", hosts.REPOSITORY, "guard", "PG_CONFIGS=" + tool("pg_config")], check=True,
                       env={**os.environ, "MAKEFLAGS": ""})
        library = self.run.copy(os.path.join(hosts.REPOSITORY, "build", "guard", str(self.major()), "mha4rdb_guard.so"))
        self.configure("shared_preload_libraries = '%s'\n" % library)

    def offer_tls(self):
        self.configure("ssl = on\nssl_key_file = '%s'\nssl_cert_file = '%s'\n" % self.certificate())

    def present(self, pem, _authorities):
        self.configure("ssl = on\nssl_key_file = '%s'\nssl_cert_file = '%s'\n" % (pem, pem))

    @classmethod
    def require_tls(cls, servers):
        for server in servers:
            with open(os.path.join(server.host.dir, "etc/pg_hba.conf")) as f:
                rules = f.read()
            server.host.file("etc/pg_hba.conf", re.sub(r"(?m)^host (?=\w+ %s )" % cls.REPLICATION_USER, "hostssl ", rules))
            server.set()

    @contextlib.contextmanager
    def hold_table(self, table, mode="SHARE"):
        """Whoever writes to that table waits."""
        with contextlib.closing(self.connect(timeout_s=60)) as reader:
            reader.cursor().execute("BEGIN; LOCK TABLE %s IN %s MODE" % (table, mode))
            yield

    def position(self):
        """What a primary has flushed, what a standby has replayed."""
        found = run_all(self.connect(replication="database"), ["IDENTIFY_SYSTEM"])[0]
        return Position(found["systemid"], int(found["timeline"]),
                        lsn(self.value("SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END")))

    def reigns(self):
        """Who has written to its log, one after the other: by the rows that the watcher tried, in the order of their transactions."""
        found = self.query("SELECT server, xmin::text::bigint AS number FROM %s.tries ORDER BY 2" % SCHEMA, timeout_s=60)
        runs = [list(run) for _server, run in itertools.groupby(found, lambda row: row["server"])]
        return ["server %d: %d-%d" % (run[0]["server"], run[0]["number"], run[-1]["number"]) for run in runs]

    def same_as(self, other):
        """A primary writes to its log by itself, now and then: a standby has all that it had a moment ago."""
        theirs, own = other.position(), self.position()
        return own == theirs or (own[:2] == theirs[:2] and own.lsn > theirs.lsn and not other.standby())

    def contents(self):
        """table -> how many rows, and a digest of them with their places and transactions."""
        tables = [row["name"] for row in self.query(
            "SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_tables t JOIN pg_class c "
            "ON c.oid = format('%I.%I', schemaname, tablename)::regclass "
            "WHERE schemaname NOT IN ('pg_catalog', 'information_schema') AND relpersistence = 'p'")]
        return {table: tuple(self.query("SELECT count(*), md5(string_agg(concat(ctid, t), '' ORDER BY ctid)) FROM %s t" % table,
                                        timeout_s=60)[0].values()) for table in tables}

    @staticmethod
    def quarrels(servers):
        """Between servers that have settled: tables that differ. A standby is a copy, block by block, also of what nobody was told."""
        def differences():
            first, *others = [(s.host.name, s.contents()) for s in servers]
            return ["%s and %s hold different rows in %s: %s, %s" % (first[0], name, table, first[1].get(table), held.get(table))
                    for name, held in others for table in sorted({*held, *first[1]}) if held.get(table) != first[1].get(table)]

        with contextlib.suppress(hosts.BedError):  # the last statements of clients that are gone may still be under way
            hosts.wait_for("they agree", lambda: not differences(), 3, 0.2)
            return []
        return differences()

    def damage(self):
        """What amcheck finds wrong with the tables and their indexes. Ask the primary first: a standby gets the extension from it."""
        if not self.standby():
            self.query("SET synchronous_commit = local", "CREATE EXTENSION IF NOT EXISTS amcheck", timeout_s=60)
        hosts.wait_for("%s has amcheck" % self.host.name, lambda: self.query("SELECT 1 FROM pg_extension WHERE extname = 'amcheck'"), 60)
        done = subprocess.run([tool("pg_amcheck"), "--heapallindexed", "-h", self.sockets, "-p", str(self.PORT), "-U", SUPERUSER, "postgres"],
                              text=True, capture_output=True, timeout=CHECK_S)
        return [" ".join((done.stdout + done.stderr).split())[:1000]] if done.returncode != 0 else []

    # -- as a primary --

    def commits_wait(self):
        """It has somebody to wait for."""
        return self.value("SELECT count(*) > 0 FROM pg_stat_replication WHERE sync_priority > 0")

    def waiting_commits(self):
        return self.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")

    def set_replication_password(self, _node, password=REPLICATION_PASSWORD):
        self.query("ALTER ROLE %s PASSWORD '%s' VALID UNTIL 'infinity'" % (self.REPLICATION_USER, password))

    def expire_replication_password(self, _node):
        self.query("ALTER ROLE %s VALID UNTIL '2000-01-01'" % self.REPLICATION_USER)

    def refuse_records(self, primary):
        """Once promoted, this server alone refuses the agent's epoch record, by a trigger: rights are the same on all. Returns how that is
        undone."""
        def configure(value):
            self.configure("bed.refuses = %s\n" % value)
            with contextlib.suppress(hosts.BedError):  # it does not run
                self.host.signal(SERVICE, signal.SIGHUP)

        primary.query("CREATE FUNCTION %s.refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE '%s'; END $$" % (SCHEMA, self.RECORD_REFUSED),
                      "CREATE TRIGGER refuse BEFORE INSERT ON mha4rdb.epoch FOR EACH ROW WHEN (current_setting('bed.refuses', true) = 'on') "
                      "EXECUTE FUNCTION %s.refuse()" % SCHEMA)
        configure("on")
        return lambda: configure("off")

    # -- as a replica --

    def stop_applier(self, timeout_s=5.0):
        self.query("SELECT pg_wal_replay_pause()", timeout_s=timeout_s)

    def start_applier(self, timeout_s=5.0):
        self.query("SELECT pg_wal_replay_resume()", timeout_s=timeout_s)

    @contextlib.contextmanager
    def hold_applier(self, primary):
        """As pg_dump does: a reader's lock, behind which replay waits with one of the primary's. All goes on being received."""
        with self.hold_table(SCHEMA + ".held", "ACCESS SHARE"):
            primary.query("BEGIN; LOCK TABLE %s.held; SELECT txid_current(); COMMIT" % SCHEMA)
            hosts.wait_for("replay waits", lambda: self.value(
                "SELECT pg_is_wal_replay_paused() OR EXISTS (SELECT FROM pg_locks WHERE NOT granted)"), 20)
            yield

    def replica(self):
        """None, or what it replicates: source (address), user, receiving, applying, problems (text)."""
        found = self.query("SELECT current_setting('primary_conninfo') AS wanted, status, sender_host, NOT pg_is_wal_replay_paused() AS applying "
                           "FROM (SELECT WHERE pg_is_in_recovery()) standby LEFT JOIN pg_stat_wal_receiver ON true")
        if not found or not found[0]["wanted"]:
            return None
        wanted = psycopg2.extensions.parse_dsn(found[0]["wanted"])
        return {"source": wanted.get("host"), "user": wanted.get("user"), "applying": found[0]["applying"], "problems": "",
                "receiving": found[0]["status"] == "streaming" and found[0]["sender_host"] == wanted.get("host")}

    # -- by hand --

    def promote_by_hand(self):
        self.query("SELECT pg_promote(false)")
        hosts.wait_for("%s is promoted" % self.host.name, lambda: not self.standby())

    def open_by_hand(self):
        if self.standby():
            self.promote_by_hand()
        self.no_commit_rule()

    def write_errant(self, statement):
        """A standby cannot write: it is promoted first, and clients go on waiting for the closed rule."""
        if self.standby():
            self.promote_by_hand()
            self.query("CHECKPOINT", timeout_s=30)  # else it is a matter of timing whether version 15 can rewind it
        self.query("SET synchronous_commit = local", statement)

    def make_errant(self, name):
        self.write_errant("INSERT INTO %s.writes VALUES (%d, %d, '%s')" % (SCHEMA, -zlib.crc32(name.encode()), self.server_id, name))

    def close_by_hand(self):
        self.host.stop(SERVICE)
        self.start()

    def lead_by_hand(self, semi_sync=True):
        self.open_by_hand()
        if semi_sync:
            self.set(synchronous_standby_names="ANY 1 (*)")

    def no_commit_rule(self):
        self.set(synchronous_standby_names="")

    def follow_by_hand(self, other, acknowledges=True):
        """Whether it acknowledges is the primary's choice here."""
        self.set(primary_conninfo="host=%s user=%s password=%s" % (other.host.address, self.REPLICATION_USER, REPLICATION_PASSWORD))

    def stop_following_by_hand(self):
        self.set(primary_conninfo="")


class LargeSegments(PostgreSQL):
    """As initdb makes them by default. A promotion copies one."""

    SEGMENT_MB = 16
