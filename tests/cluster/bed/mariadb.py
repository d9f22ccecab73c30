"""MariaDB servers of the distribution, each on its own host."""

import glob
import os
import subprocess

from .binlog_server import BinlogServer, run_as_user
from .server import REPLICATION_PASSWORD

PROGRAM = "/usr/sbin/mariadbd"
WITHOUT_GUARD = "loose_rpl_semi_sync_guard = OFF\n"  # for server_extra, or configure()


class MariaDB(BinlogServer):
    KIND, NAME = "mariadb", "MariaDB"
    SAMPLE = "mariadb.cnf"
    ACCOUNTS = "accounts.sql"
    # Behind the sample file, which is what an operator is told to use.
    CONFIGURATION = """
datadir={datadir}
# of its own: a server that starts removes what looks like left-over temporary tables, other servers' ones too
tmpdir={tmpdir}
socket={socket}
pid-file={datadir}/server.pid
port=3306
server-id={server_id}
log-bin=binlog
relay-log=relay
# small, but for the buffer pool: with less than its default each commit has pages written, 270 kB of them
innodb-log-file-size=16M
key-buffer-size=1M
aria-pagecache-buffer-size=1M
performance-schema=0
max-connections=400
"""
    DEFAULT_SIZES = "innodb-log-file-size=96M\n"
    FOLLOW_OPTIONS = ["--init-rpl-role=SLAVE", "--rpl-semi-sync-slave-enabled=1"]
    SYNC_SET_MAX = 2  # it waits for one acknowledgement
    KEEPS_RECEIVED, CUTS_TAIL = False, True
    DISK_MB = 200
    WORDS = ("Master", "Slave")

    @staticmethod
    def program():
        return [PROGRAM]

    @staticmethod
    def version():
        return subprocess.run([PROGRAM, "--version"], capture_output=True, text=True, check=True).stdout

    def configuration(self):
        """The host has the server's own plugins, and the guard as its package installs it."""
        self.plugin_dir = self.host.directory("plugin", self.run.users.database)
        for source in glob.glob("/usr/lib/mysql/plugin/*") + [self.run.program("mha4rdb_guard.so")]:
            path = os.path.join(self.plugin_dir, os.path.basename(source))
            if os.path.lexists(path):
                os.unlink(path)
            os.symlink(source, path)
        return super().configuration() + "plugin_dir=%s\n" % self.plugin_dir

    @classmethod
    def statements(cls, nodes):
        return super().statements(nodes) + ["DELETE FROM mysql.global_priv WHERE User=''", "FLUSH PRIVILEGES"]

    @classmethod
    def build(cls, run, path, tmpdir, nodes):
        options = ["--no-defaults", "--datadir=" + path, "--tmpdir=" + tmpdir, "--skip-log-bin", "--innodb-log-file-size=16M"]
        run_as_user(run, ["mariadb-install-db", *options, "--auth-root-authentication-method=normal", "--skip-test-db",
                          "--skip-name-resolve", "--force"])  # the name of this machine need not resolve
        run_as_user(run, [PROGRAM, *options, "--bootstrap"],
                    "USE mysql;\nFLUSH PRIVILEGES;\n" + ";\n".join(cls.accounts(run, nodes)) + ";\n")

    def position(self):
        return self.variable("gtid_binlog_pos")

    def same_as(self, other):
        """A replica's log names a transaction a moment before its tables show it; gtid_current_pos does so after."""
        committed = self.variable("gtid_current_pos").split(",")
        return super().same_as(other) and set(self.position().split(",")) <= set(committed)

    def offer_tls(self):
        self.configure("ssl_key = %s\nssl_cert = %s\n" % self.certificate())

    # -- by hand --

    def open_by_hand(self):
        self.query("SET GLOBAL read_only=0")

    def close_by_hand(self):
        self.query("SET GLOBAL read_only=1")

    def write_errant(self, statement):
        """On a closed server, as root: read_only does not bind it."""
        self.query(statement)

    def follow_by_hand(self, other, acknowledges=True):
        self.stop_following_by_hand()
        self.query("SET GLOBAL rpl_semi_sync_slave_enabled=%d" % acknowledges,
                   "CHANGE MASTER TO MASTER_HOST='%s', MASTER_USER='%s', MASTER_PASSWORD='%s', "
                   "MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=1"
                   % (other.host.address, self.replication_user(self.host.name if acknowledges else "standby"), REPLICATION_PASSWORD),
                   "START SLAVE")

    def make_transaction(self, domain, server, sequence, statement):
        """With a number that somebody else has given already, if need be."""
        self.query("SET gtid_domain_id=%d, server_id=%d, gtid_seq_no=%d" % (domain, server, sequence), statement)
