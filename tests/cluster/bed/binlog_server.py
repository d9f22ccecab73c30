"""What MariaDB and MySQL have in common: statements, accounts, semi-synchronous replication and binary logs."""

import contextlib
import os
import re
import subprocess

import pymysql

from . import binlog
from . import host as hosts
from .server import AGENT_PASSWORD, AGENT_USER, APP_USER, CHECK_S, REPLICATION_PASSWORD, SCHEMA, SERVICE, Server, as_user, insist, sample

REPLICATION_USER = "mha4rdb_%n"  # %n: the node's name


def account_statements(text, nodes):
    """The sample's accounts, as an operator makes them for these nodes: the replication account of the first node that it names stands
    for all."""
    text = re.sub(r"(?m)--.*$", "", text).replace("password one", AGENT_PASSWORD).replace("password two", REPLICATION_PASSWORD)
    statements = [" ".join(s.split()) for s in text.split(";") if s.strip()]
    named = [re.search(r"'(mha4rdb_\w+)'@", s) for s in statements]
    model = next(m[1] for m in named if m)
    found = [s for s, m in zip(statements, named) if not m]
    for user in dict.fromkeys(REPLICATION_USER.replace("%n", node) for node in list(nodes) + ["standby"]):
        like = user if user == REPLICATION_USER.replace("%n", "standby") else model  # it has more privileges
        found += [s.replace("'%s'" % like, "'%s'" % user) for s, m in zip(statements, named) if m and m[1] == like]
    return found


def run_as_user(run, command, text=""):
    extra = [] if run.users.separate else ["--user=root"]
    result = subprocess.run(as_user(run) + command + extra, input=text, text=True, capture_output=True, cwd="/")
    if result.returncode != 0:
        raise hosts.BedError("%s: %s" % (command[0], (result.stdout + result.stderr)[-2000:]))


class BinlogServer(Server):
    """A kind also gives WORDS: for where a replica replicates from, and for itself."""

    PORT = 3306
    REPLICATION_USER = REPLICATION_USER
    MODES = ("", ".follow")
    OWN_FILES = ("ibdata1", "mysql.ibd")
    TABLES = ("CREATE DATABASE IF NOT EXISTS " + SCHEMA,
              "CREATE TABLE IF NOT EXISTS %s.writes (k BIGINT PRIMARY KEY, server INT NOT NULL, note VARCHAR(64) NOT NULL)" % SCHEMA,
              "CREATE TABLE IF NOT EXISTS %s.tries (host VARCHAR(16), n BIGINT, server INT NOT NULL, PRIMARY KEY (host, n))" % SCHEMA)
    COUNTER = "BIGINT AUTO_INCREMENT"
    SLEEP = "SLEEP(%d)"
    NEW_USER = "CREATE USER somebody@localhost"
    RECORD_REFUSED = "INSERT command denied"
    FOLLOW_OPTIONS = []
    WORDS = None

    def set_up(self, extra, environment):
        host, uid = self.host, self.run.users.database
        self.socket = os.path.join(host.directory("mysqld", uid), "mysqld.sock")
        configuration = self.config_file = host.file("etc/my.cnf", self.configuration() + extra)
        command = self.before_start(configuration) + self.program() + ["--defaults-file=" + configuration]
        if not self.run.users.separate:
            command += ["--user=root"]
        host.service(SERVICE, command, uid=uid, env=environment)
        host.service(SERVICE, command + self.FOLLOW_OPTIONS, uid=uid, env=environment, mode="follow")

    def before_start(self, configuration):
        """What runs the rest of a command once what its unit does first is done."""
        script = self.host.program("mysqld-before-start")
        return ["/bin/sh", "-c", '/bin/sh "$0" "$1"; shift; exec "$@"', script, "--defaults-file=" + configuration]

    def configuration(self):
        return sample(self.SAMPLE) + self.CONFIGURATION.format(
            datadir=self.datadir, tmpdir=self.host.directory("mysqld-tmp", self.run.users.database), socket=self.socket,
            server_id=self.server_id, address=self.host.address)

    @classmethod
    def statements(cls, nodes):
        """As the manual tells an operator to make them, without a trace in the binary log; and the application's own account."""
        return account_statements(sample(cls.ACCOUNTS), nodes) + [
            "CREATE USER '%s'@'%%' IDENTIFIED BY '%s'" % (APP_USER, cls.APP_PASSWORD),
            "GRANT SELECT, INSERT, UPDATE, DELETE ON %s.* TO '%s'@'%%'" % (SCHEMA, APP_USER)]

    def connect(self, user="root", password="", timeout_s=5.0):
        """Through the unix socket, which works from here whatever happens to the network."""
        return pymysql.connect(unix_socket=self.socket, user=user, password=password, autocommit=True,
                               connect_timeout=timeout_s, read_timeout=timeout_s, write_timeout=timeout_s)

    def query(self, *statements, timeout_s=5.0):
        """Runs them as root; the rows of the last one as dictionaries."""
        connection = self.connect(timeout_s=timeout_s)
        try:
            with connection.cursor(pymysql.cursors.DictCursor) as cursor:
                for statement in statements:
                    cursor.execute(statement)
                return cursor.fetchall()
        finally:
            connection.close()

    def unlogged(self, *statements):
        """What only this server knows afterwards."""
        self.query("SET sql_log_bin=0", *statements)

    def variable(self, name):
        return self.query("SELECT @@GLOBAL.%s AS value" % name)[0]["value"]

    def status_value(self, name):
        rows = self.query("SHOW GLOBAL STATUS LIKE '%s'" % name)
        return rows[0]["Value"] if rows else None

    def writable(self):
        return self.variable("read_only") == 0

    def sessions(self):
        return self.query("SELECT ID, USER, COMMAND, TIME, STATE, INFO FROM information_schema.PROCESSLIST")

    def senders(self):
        """The numbers of the sessions through which replicas receive."""
        return {session["ID"] for session in self.sessions() if session["COMMAND"].startswith("Binlog Dump")}

    def running(self, text):
        """How many sessions are at a statement with that text in it."""
        return sum(text in (session["INFO"] or "") for session in self.sessions())

    def time(self, timeout_s=5.0):
        return self.query("SELECT UNIX_TIMESTAMP() AS now", timeout_s=timeout_s)[0]["now"]

    def release(self):
        return self.variable("version").split("-")[0]

    @classmethod
    def client_command(cls, address):
        return "mariadb -h %s -u %s -p%s -e" % (address, APP_USER, cls.APP_PASSWORD)

    def add_schema(self, name):
        """For the application, which may read the epoch records, too."""
        self.query("CREATE DATABASE " + name, "GRANT SELECT, INSERT, UPDATE, DELETE ON %s.* TO '%s'@'%%'" % (name, APP_USER),
                   "GRANT SELECT ON mha4rdb.* TO '%s'@'%%'" % APP_USER)

    def reigns(self):
        """Who has written to its log, one after the other."""
        return ["server %d: %d-%d" % r for r in binlog.reigns(self.transactions())]

    def has_user(self, name):
        return bool(self.query("SELECT 1 FROM mysql.user WHERE User = '%s'" % name))

    def has_table(self, name):
        return bool(self.query("SHOW TABLES FROM %s LIKE '%s'" % (SCHEMA, name)))

    def make_errant(self, name):
        self.write_errant("CREATE DATABASE " + name)

    def has_errant(self, name="errant"):
        return bool(self.query("SHOW DATABASES LIKE '%s'" % name))

    def has_logged(self, statements):
        """One of these, whose commit waits."""
        return any(s in statements for t in self.transactions() for s in t.statements)

    def accounts_for(self, node):
        """Of a node that is to come: what the sample says for one."""
        user = "'%s'@" % self.replication_user(node)
        return [s for s in self.run.network.adapt(account_statements(sample(self.ACCOUNTS), [node])) if user in s]

    def offer_tls(self):
        """Before its start. MySQL makes itself a certificate."""

    def present(self, pem, authorities):
        """Before its start: the files with its key and certificate, and with the CAs."""
        self.configure("ssl_key = %s\nssl_cert = %s\nssl_ca = %s\n" % (pem, pem, authorities))

    def require_tls(self, servers):
        """Of all who replicate; at the primary."""
        for name in [s.host.name for s in servers] + ["standby"]:
            self.query("ALTER USER '%s'@'%s%%' REQUIRE SSL" % (self.replication_user(name), self.run.network.prefix))

    def damage(self):
        """What the server says of those InnoDB tables that it does not call OK. MariaDB warns of sound ones too while it purges: of an
        index entry without a row that is marked as deleted (info_bits=32). Tried on 10.11, alone and without any kill."""
        tables = self.query("SELECT table_schema AS s, table_name AS t FROM information_schema.tables WHERE engine = 'InnoDB'", timeout_s=60)
        names = ", ".join("`%s`.`%s`" % (row["s"].replace("`", "``"), row["t"].replace("`", "``")) for row in tables)
        said = self.query("CHECK TABLE %s EXTENDED" % names, timeout_s=CHECK_S)
        verdicts = {row["Table"]: row["Msg_text"] for row in said}  # each table's last
        return ["%s: %s" % (row["Table"], row["Msg_text"]) for row in said if verdicts[row["Table"]] != "OK"]

    # -- as a primary --

    def semi_sync(self, name):
        return "rpl_semi_sync_%s_%s" % (self.WORDS[0].lower(), name)

    def commits_wait(self):
        """It has somebody to wait for, and does so as long as it takes. (Without a rule MariaDB's waits a millisecond at most.)"""
        return self.status_value(self.semi_sync("status")) == "ON" and int(self.variable(self.semi_sync("timeout"))) > 60000

    def waiting_commits(self):
        return int(self.status_value(self.semi_sync("wait_sessions")))

    def no_commit_rule(self):
        self.query("SET GLOBAL %s=0" % self.semi_sync("enabled"))

    def lead_by_hand(self, semi_sync=True):
        if semi_sync:
            self.query("SET GLOBAL %s=4294967295" % self.semi_sync("timeout"), "SET GLOBAL %s=1" % self.semi_sync("enabled"))
        self.open_by_hand()

    def purge_logs(self):
        """What was written until now is in its tables, but in no log any more. MariaDB keeps a log until InnoDB has all of it, which a
        thread of the server's notes some time after the log was ended."""
        self.query("FLUSH BINARY LOGS")
        newest = os.path.basename(self.binlogs()[-1])

        def purged():
            self.query("PURGE BINARY LOGS TO '%s'" % newest)
            return len(self.binlogs()) == 1

        hosts.wait_for("%s's logs are gone" % self.host.name, purged)

    # -- as a replica --

    def replica_status(self):
        rows = self.query("SHOW %s STATUS" % self.WORDS[1].upper())
        return rows[0] if rows else None

    def stop_applier(self, timeout_s=5.0):
        self.query("STOP %s SQL_THREAD" % self.WORDS[1].upper(), timeout_s=timeout_s)

    def start_applier(self, timeout_s=5.0):
        self.query("START %s SQL_THREAD" % self.WORDS[1].upper(), timeout_s=timeout_s)

    @contextlib.contextmanager
    def hold_table(self, table):
        """A reader's lock: who writes to that table waits for it. So does a replica's applier, which runs; all goes on being received."""
        with contextlib.closing(self.connect(timeout_s=60)) as reader:
            reader.cursor().execute("LOCK TABLES %s READ" % table)
            yield

    def hold_applier(self, _primary):
        return self.hold_table(SCHEMA + ".writes")

    def stop_following_by_hand(self):
        self.query("STOP " + self.WORDS[1].upper(), "RESET %s ALL" % self.WORDS[1].upper())

    def follow_anew_by_hand(self):
        self.query("STOP " + self.WORDS[1].upper(), "START " + self.WORDS[1].upper())

    def replica(self):
        """None, or what it replicates: source (address), user, receiving, applying, problems (text)."""
        status = self.replica_status()
        if not status:
            return None
        s, r = self.WORDS
        return {"source": status[s + "_Host"], "user": status[s + "_User"], "receiving": status[r + "_IO_Running"] == "Yes",
                "applying": status[r + "_SQL_Running"] == "Yes",
                "problems": " ".join([status["Last_IO_Error"], status["Last_SQL_Error"]]).strip()}

    def same_as(self, other):
        return self.position() == other.position()

    def set_replication_password(self, node, password=REPLICATION_PASSWORD):
        """At this server, of the account by which `node` replicates."""
        self.unlogged("ALTER USER '%s'@'%s%%' IDENTIFIED BY '%s'" % (self.replication_user(node), self.run.network.prefix, password))

    def expire_replication_password(self, node):
        self.unlogged("ALTER USER '%s'@'%s%%' PASSWORD EXPIRE" % (self.replication_user(node), self.run.network.prefix))

    def refuse_records(self, _primary):
        """The agent's account may read mha4rdb's own schema, but write no record there any more, at this server alone. Returns how that is
        undone."""
        insist(self.unlogged, "REVOKE INSERT ON mha4rdb.* FROM '%s'@'localhost'" % AGENT_USER)
        return lambda: insist(self.unlogged, "GRANT INSERT ON mha4rdb.* TO '%s'@'localhost'" % AGENT_USER)

    def move_logs(self):
        """Before its start: binary and relay logs go to the host's folder `logs`."""
        self.log_folder = self.host.directory("logs", self.run.users.database)
        self.configure("log_bin={0}/binlog\nrelay_log={0}/relay\n".format(self.log_folder))

    def binlogs(self):
        """Paths of its binary logs, oldest first."""
        folder = getattr(self, "log_folder", self.datadir)
        with open(os.path.join(folder, "binlog.index")) as f:
            names = dict.fromkeys(os.path.basename(line.strip()) for line in f if line.strip())  # MySQL may give a number again
        return [os.path.join(folder, name) for name in names]

    def transactions(self):
        return binlog.transactions(self.binlogs())

    @staticmethod
    def quarrels(servers):
        """Between servers that have settled: what their logs disagree on."""
        return binlog.quarrels({s.host.name: s.transactions() for s in servers})
