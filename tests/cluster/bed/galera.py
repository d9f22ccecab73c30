"""MariaDB servers with the distribution's Galera, each on its own host. galera_cluster.py makes a cluster of them."""

import contextlib
import glob
import os
import re
import subprocess

import pymysql

from .host import REPOSITORY, BedError, wait_for
from .mariadb import PROGRAM, MariaDB
from .network import bracketed
from .server import AGENT_PASSWORD, APP_USER, ERRORS, SCHEMA, SERVICE, as_user, sample

NAME = "shop"
GROUP_PORT, IST_PORT, SST_PORT = 4567, 4568, 4444
SCRIPTS = "/usr/bin" if os.path.exists("/usr/bin/wsrep_sst_common") else os.path.join(REPOSITORY, "build/servers/galera/usr/bin")

# What bash runs before the state transfer script. The server has put /usr/bin before the PATH that it was given.
FIRST = """PATH={0}:$PATH
while [ -e {0}/late ]; do sleep 0.1; done
"""
# The script's mariadb-backup. It notes each call, and lets a test hold or break a donation.
BACKUP = """#!/bin/sh
here=${0%/*}
echo "$*" >>"$here/calls"
case " $* " in *" --backup "*)
    while [ -e "$here/hold" ]; do sleep 0.1; done
    [ ! -e "$here/fail" ] || export MYSQL_PWD=wrong
esac
exec /usr/bin/mariadb-backup "$@"
"""


def search_path(run):
    """A PATH with the state transfer scripts."""
    copies = [run.copy(script, "sst") for script in glob.glob(os.path.join(SCRIPTS, "wsrep_sst_*"))]
    if not copies:
        raise BedError("Galera's state transfer scripts are missing: run `make servers`")
    return os.path.dirname(copies[0]) + ":/usr/sbin:/usr/bin:/sbin:/bin"


def group_address(run, count):
    """Of the first so many hosts."""
    return "gcomm://" + ",".join(bracketed(run.network.prefix + str(11 + i)) for i in range(count))


class FreshGalera(MariaDB):
    """Its data directory has the accounts, and no Galera history."""

    KIND, NAME = "galera", "MariaDB and Galera"
    SAMPLE, ACCOUNTS = "galera.cnf", "accounts-galera.sql"
    # All nodes have the sample's server_id, so another variable tells clients which one they have reached.
    CONFIGURATION = MariaDB.CONFIGURATION.replace("server-id=", "report-port=")
    CLIENT_ENVIRONMENT = {"BED_SERVER_ID": "@@report_port"}
    MODES = ("",)
    SYNC_SET_MAX = None
    PACE_MS = 20
    DISK_MB = 400
    GCACHE = "32M"
    HAS_HISTORY = False

    @classmethod
    def provider_options(cls):
        """The sample's, with a small cache."""
        given = re.search(r'(?m)^wsrep_provider_options *= *"(.*?)"', sample(cls.SAMPLE))
        kept = [option for option in given[1].split(";") if "gcache.size" not in option] if given else []
        return 'wsrep_provider_options="%s"\n' % ";".join(kept + ["gcache.size=" + cls.GCACHE])

    def configuration(self):
        own = {"cluster_name": NAME, "cluster_address": group_address(self.run, len(self.nodes)), "node_name": self.host.name,
               "node_address": bracketed(self.host.address), "sst_auth": "root:"}  # the bed's users have no names, which unix_socket needs
        return super().configuration() + self.provider_options() + "".join("wsrep_%s=%s\n" % item for item in own.items())

    def present(self, pem, authorities):
        """To the group and for whole copies too."""
        super().present(pem, authorities)
        group = self.provider_options()[:-2] + ';socket.ssl_key=%s;socket.ssl_cert=%s;socket.ssl_ca=%s"\n' % (pem, pem, authorities)
        self.configure(group + "[sst]\nencrypt = 4\ntkey = %s\ntcert = %s\ntca = %s\n[mysqld]\n" % (pem, pem, authorities))

    def set_up(self, extra, environment):
        host, users = self.host, self.run.users
        self.socket = os.path.join(host.directory("mysqld", users.database), "mysqld.sock")
        self.config_file = host.file("etc/my.cnf", self.configuration() + extra)
        self.transfers = host.directory("transfers", users.database)
        host.file("transfers/mariadb-backup", BACKUP, mode=0o755)
        host.file("transfers/calls", "", users.database)
        first = host.file("transfers/first", FIRST.format(self.transfers))
        self.environment = {"PATH": search_path(self.run), "BASH_ENV": first, "TMPDIR": os.path.join(host.dir, "mysqld-tmp"),
                            "ASAN_OPTIONS": "log_path=%s/log/sanitizer:detect_leaks=0:verify_asan_link_order=0" % host.dir,
                            "UBSAN_OPTIONS": "log_path=%s/log/sanitizer:print_stacktrace=1" % host.dir, **(environment or {})}
        self.command = self.program() + ["--defaults-file=" + self.config_file] + ["--user=root"] * (not users.separate)
        self._service([host.program("mha4rdb-galera"), "--agent-user", str(users.agent), "--", *self.command])

    def _service(self, command, mode=None):
        self.host.service(SERVICE, self.before_start(self.config_file) + command, uid=self.run.users.database, env=self.environment,
                          mode=mode, group_stop=15)

    @classmethod
    def statements(cls, nodes):
        text = re.sub(r"(?m)--.*$", "", sample(cls.ACCOUNTS)).replace("password one", AGENT_PASSWORD)
        return [" ".join(s.split()) for s in text.split(";") if s.strip()] + [
            "CREATE USER '%s'@'%%' IDENTIFIED BY '%s'" % (APP_USER, cls.APP_PASSWORD),
            "GRANT SELECT, INSERT, UPDATE, DELETE ON %s.* TO '%s'@'%%'" % (SCHEMA, APP_USER),
            "DELETE FROM mysql.global_priv WHERE User=''", "FLUSH PRIVILEGES"]

    def renew(self):
        """As on a new disk."""
        self.wipe()
        subprocess.run(["cp", "-a", "--sparse=always", FreshGalera.template(self.run, self.nodes), self.datadir], check=True)

    # -- without mha4rdb --

    def start_plain(self, *options):
        """Without the launcher; does not wait. Once it has ended, the next ordinary start is the launcher's."""
        self._service(self.command + list(options), "plain")
        self.host.start(SERVICE, "plain")

    def recovered(self):
        """The position on the disk of a server that does not run: "uuid:seqno"."""
        done = self.host.run_command(*as_user(self.run), *self.command, "--wsrep-recover", cwd="/")
        found = re.search(r"Recovered position: (\S+)", done.stderr)
        if not found:
            raise BedError("%s recovers no position: %s" % (self.host.name, done.stderr[-2000:]))
        return found[1]

    # -- what is seen --

    def wsrep(self):
        """Its status variables, without their prefix."""
        return {row["Variable_name"][6:]: row["Value"] for row in self.query("SHOW GLOBAL STATUS LIKE 'wsrep\\_%'")}

    def component(self):
        """(history, view, size) while it is synced in a Primary component; otherwise None."""
        with contextlib.suppress(*ERRORS, KeyError):
            found = self.wsrep()
            if (found["cluster_status"], found["ready"], found["local_state"]) == ("Primary", "ON", "4"):
                return found["cluster_state_uuid"], int(found["cluster_conf_id"]), int(found["cluster_size"])
        return None

    def replicating_from(self, other):
        mine = self.component()
        return bool(mine) and mine == other.component()

    def commits_wait(self):
        return True

    def replica(self):
        return None

    def same_as(self, other):
        return self.replicating_from(other) and self.status_value("wsrep_last_committed") == other.status_value("wsrep_last_committed")

    def checksums(self):
        """Each worker writes to mha4rdb.probe for its own node alone."""
        tables = self.query("SELECT table_schema AS s, table_name AS t FROM information_schema.tables WHERE table_type = 'BASE TABLE' AND "
                            "table_schema NOT IN ('mysql', 'sys', 'performance_schema') AND "
                            "(table_schema, table_name) != ('mha4rdb', 'probe')", timeout_s=60)
        names = ", ".join("`%s`.`%s`" % (row["s"].replace("`", "``"), row["t"].replace("`", "``")) for row in tables)
        return {row["Table"]: row["Checksum"] for row in self.query("CHECKSUM TABLE " + names, timeout_s=60)} if tables else {}

    @staticmethod
    def quarrels(servers):
        """By the rows of all tables: Galera takes equal positions for equal data."""
        first, *others = [server.checksums() for server in servers]
        return ["%s differs between %s and %s" % (table, servers[0].host.name, server.host.name)
                for server, sums in zip(servers[1:], others) for table in sorted({*first, *sums}) if first.get(table) != sums.get(table)]

    def starts(self):
        """How often its server has tried to join or begin a group. Recovering a position does not count."""
        return self.host.log(SERVICE).count("gcomm: connecting to group") + self.bootstraps()

    def bootstraps(self):
        return self.host.log(SERVICE).count("gcomm: bootstrapping new group")

    # -- whole copies (SST) --

    def _calls(self, option):
        with open(os.path.join(self.transfers, "calls")) as f:
            return sum(option in line.split() for line in f)

    def donations(self):
        """How many it has begun to give."""
        return self._calls("--backup")

    def copies(self):
        """How many it has received."""
        return self._calls("--move-back")

    def made_anew(self):
        return self.copies() > 0

    def asking_late(self):
        """Meanwhile it can enter a view, but does not ask for a state transfer."""
        return self.donating("late")

    @contextlib.contextmanager
    def donating(self, how):
        """Meanwhile its donations "hold" before their first byte of data, or "fail" because the backup program is denied access."""
        path = self.host.file("transfers/" + how, "")
        try:
            yield
        finally:
            os.unlink(path)


class Galera(FreshGalera):
    """All data directories begin as copies of one that was a cluster's only node, so that nobody needs an SST to join."""

    HAS_HISTORY = True

    @classmethod
    def template(cls, run, nodes, variant=""):
        return super().template(run, nodes, variant + sample(cls.SAMPLE) + cls.GCACHE)

    @classmethod
    def build(cls, run, path, tmpdir, nodes):
        super().build(run, path, tmpdir, nodes)
        socket, configuration, log = (os.path.join(tmpdir, name) for name in ("socket", "my.cnf", "log"))
        with open(configuration, "w") as f:
            f.write(sample(cls.SAMPLE) + cls.CONFIGURATION.format(datadir=path, tmpdir=tmpdir, socket=socket, server_id=11) +
                    cls.provider_options() + "wsrep_cluster_address=gcomm://\nwsrep_node_address=127.0.0.1\nlog_error=%s\n" % log)
        server = run.spawn(["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *as_user(run), PROGRAM,
                            "--defaults-file=" + configuration, "--wsrep-new-cluster", *["--user=root"] * (not run.users.separate)], cwd="/")

        def ready():
            with contextlib.suppress(*ERRORS), pymysql.connect(unix_socket=socket, user="root") as connection:
                return connection.cursor().execute("SHOW STATUS WHERE Variable_name = 'wsrep_ready' AND Value = 'ON'")
            return server.poll() is not None

        wait_for("the template's server has begun a history", ready, 120, 0.1)
        server.terminate()
        if server.wait(120) != 0:
            with open(log, errors="replace") as f:
                raise BedError("the template's server failed: " + f.read()[-3000:])
