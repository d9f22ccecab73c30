"""A node with PostgreSQL, without its agent: what the agent would do with the server is done by hand."""

import contextlib
import os
import shutil
import subprocess

import postgresql_server
import psycopg2
from clients import wait_for
from node import LIBEXEC, Job, Node
from postgresql_server import REPLICATION_USER
from sql_server import AGENT_USER, REPLICATION_PASSWORD, SERVER_UID, as_server_user, give


class PostgresNode(Node):
    def __init__(self, template, number, others, **more):
        super().__init__("postgresql", postgresql_server, template, number, others, start=False, **more)
        self.script = shutil.copy(os.path.join(LIBEXEC, "postgresql-receive"), self.server.dir)  # its user may not get to the folder
        user = [word for word in as_server_user() if "pdeathsig" not in word]  # as a service, it outlives who asked for it
        self.command = " ".join(user + ["env PGUSER=postgres", self.script, "--datadir=" + self.server.data])

    def config(self, rate_mb=0, timeout_s=100, receive=None):
        nodes = ", ".join(f'{{ name = "n{i}"; address = "127.0.0.1:{i}"; }}' for i in (1, 2, 3))
        return self._write("agent.conf", f'''cluster = "shop"; node = "{self.name}"; key_file = "{self.dir}/key";
data_dir = "{self.dir}"; control_socket = "{self.dir}/sock"; log_level = "debug";
nodes = ( {nodes} );
database = {{
    kind = "postgresql"; socket = "{self.server.socket}"; host = "{self.server.host}"; port = {self.server.port};
    user = "{AGENT_USER}"; password_file = "{self.dir}/password";
    replication_user = "{REPLICATION_USER}"; replication_password_file = "{self.dir}/replication";
    start = "echo start >{self.fifo}"; stop = "echo stop >{self.fifo}"; kill = "echo kill >{self.fifo}";
}};
rebuild = {{ receive = "{self.command if receive is None else receive}"; rate_mb = {rate_mb}; timeout_s = {timeout_s}; }};
''')

    def receive(self, donor, primary=None, discard=False, abandoned=False, **settings):
        primary = primary or donor
        job = Job(self, "receive", self.config(**settings))
        job.tell(f'receive donor={donor.name} host=127.0.0.1 port={donor.server.port} known="{primary.position()}" {"discard " * discard}'
                 f'{"abandoned " * abandoned}reason="a test" primary_host=127.0.0.1 primary_port={primary.server.port}')
        return job

    # ---- the database ----

    def start(self):
        """One that does not come up is for the rebuild to notice."""
        with contextlib.suppress(AssertionError):
            self.server.start()

    def path(self, *names):
        return os.path.join(self.server.data, *names)

    def folder(self, name):
        path = os.path.join(self.server.dir, name)
        os.mkdir(path, 0o700)
        give(path, SERVER_UID)
        return path

    def connect(self, database="postgres"):
        connection = psycopg2.connect(host=self.server.dir, port=self.server.port, user="postgres", dbname=database)
        connection.autocommit = True
        return connection

    def run(self, *statements, database="postgres"):
        """Each in a transaction of its own; the rows of the last."""
        with contextlib.closing(self.connect(database)) as connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return cursor.fetchall() if cursor.description else None

    def psql(self, text):
        subprocess.run([postgresql_server.program("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", "-h", self.server.dir, "-p", str(self.server.port),
                        "-U", "postgres"], input=text, text=True, check=True)

    def lsn(self):
        return self.server.value("CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END")

    def position(self):
        """Of a primary."""
        timeline = self.server.value("substr(pg_walfile_name(pg_current_wal_flush_lsn()), 1, 8)")
        left = []
        if int(timeline, 16) > 1:
            with open(self.path("pg_wal", timeline + ".history")) as f:
                left = ["@".join(line.split()[:2]) for line in f if line[0].isdigit()]
        return ",".join(left + [f"{int(timeline, 16)}@{self.lsn()}"])

    def promote(self, epoch=None):
        """To the timeline of that number, or by hand to the next one."""
        if epoch:
            self.run(f"SELECT mha4rdb.skip_timelines(2, {epoch - 1})")
        self.server.alter("synchronous_standby_names", "")
        self.run("SELECT pg_promote(false)")
        wait_for(lambda: not self.server.value("pg_is_in_recovery()"))
        self.run(f"INSERT INTO mha4rdb.epoch VALUES ({epoch or 99}, '{self.name}', 0)")

    def follow(self, source):
        self.server.alter("primary_conninfo", f"host=127.0.0.1 port={source.server.port} user={REPLICATION_USER} password={REPLICATION_PASSWORD}")

    def caught_up(self, source):
        """By replication that works: WAL that is written now arrives."""
        source.run("SELECT pg_logical_emit_message(true, 'mha4rdb', '')")
        lsn = source.lsn()
        wait_for(lambda: self.server.value(f"pg_last_wal_replay_lsn() >= '{lsn}' AND (SELECT status = 'streaming' FROM pg_stat_wal_receiver)"))

    def stop_following(self):
        self.server.alter("primary_conninfo", "")
        wait_for(lambda: not self.server.value("EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'walreceiver')"))

    def crash(self):
        """... and come back, as a standby."""
        self.run("SELECT pg_logical_emit_message(true, 'mha4rdb', '')")  # flushes what open transactions have written
        self.server.kill()
        wait_for(self.starts)

    def starts(self):
        """Not while a process of the last one is left."""
        self.start()
        return self.server.alive()


def phases(job):
    return [words["name"] for _, verb, words in job.lines if verb == "phase"]


def check_rewound(job):
    """The first line of a failure says what pg_rewind said, or why it was not tried."""
    with open(job.log) as log:
        assert phases(job) == ["saving", "rewinding", "starting"], [line for line in log if "pg_rewind" in line or "full copy" in line][::-1]
