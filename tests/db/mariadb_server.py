"""MariaDB servers of the distribution."""

import contextlib
import glob
import os
import shutil
import subprocess

import sql_server
from sql_server import as_server_user


PROGRAM = ["mariadbd", "--no-defaults"]
SMALL = ("--innodb-log-file-size=8M", "--innodb-buffer-pool-size=16M")
GUARD = "mha4rdb_guard.so"
WITHOUT_GUARD = "--loose-rpl-semi-sync-guard=OFF"


class Template(sql_server.Template):
    AGENT_GRANTS = (
        "RELOAD, PROCESS, SHOW DATABASES, SHOW VIEW, BINLOG MONITOR, BINLOG ADMIN, CONNECTION ADMIN, READ_ONLY ADMIN, "
        "REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN, SLAVE MONITOR, CREATE USER"
    )
    REPLICATION_GRANTS = "REPLICATION SLAVE, SHOW DATABASES"

    def initialize(self):
        self.plugin_dir = os.path.join(self.root, "plugin")
        os.mkdir(self.plugin_dir)
        for path in glob.glob("/usr/lib/mysql/plugin/*"):
            if os.path.basename(path) != GUARD:
                os.symlink(path, os.path.join(self.plugin_dir, os.path.basename(path)))
        shutil.copy(os.path.join(sql_server.BUILD, GUARD), self.plugin_dir)
        subprocess.run(
            as_server_user()
            + ["mariadb-install-db", "--no-defaults", f"--datadir={self.data}", "--auth-root-authentication-method=normal",
               "--skip-test-db", "--force", f"--tmpdir={self.tmp}", *SMALL],
            check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def server(self):
        return Server(self, 0, data=self.data, options=["--skip-log-bin", "--read-only=0"])


class Server(sql_server.Server):
    kind = "mariadb"
    PROBE_TIMEOUT_MS = 600
    LOCKED = "SELECT Host, JSON_VALUE(Priv, '$.account_locked') AS l FROM mysql.global_priv WHERE User = 'mha4rdb_n2'"
    RECEIVER = "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_IO'"
    WORDS = ("master", "slave")
    OPTIONS = (
        "--log-slave-updates", "--gtid-strict-mode=1", "--read-only=1", "--skip-slave-start", "--sync-binlog=1",
        "--innodb-flush-log-at-trx-commit=1", "--rpl-semi-sync-master-wait-point=AFTER_SYNC", "--innodb-buffer-pool-size=16M",
        "--innodb-log-file-size=8M", "--slave-net-timeout=4", "--log-warnings=2", "--binlog-expire-logs-seconds=864000",
        "--max-binlog-size=128M",
        "--loose-slave-connections-needed-for-purge=0", "--plugin-load-add=" + GUARD)

    def __init__(self, template, *arguments, **more):
        super().__init__(template, *arguments, **more)
        self.OPTIONS = ("--plugin-dir=" + template.plugin_dir, *self.OPTIONS)

    def program(self):
        return PROGRAM

    def position(self):
        return self.value("@@gtid_binlog_state")

    def gtid(self, number):
        """Of this server's own transaction of that number."""
        return f"0-{self.server_id}-{number}"

    def log_until(self, number):
        """The position of a server that has its own transactions up to that number, and no others."""
        return self.gtid(number)

    @contextlib.contextmanager
    def unlocked(self):
        """For statements that a closed server forbids, to root too where it can."""
        with self.root() as c:
            yield c

    def set_password(self, account, password):
        with self.root() as c:
            c.execute("SET sql_log_bin = 0")
            c.execute(f"SET PASSWORD FOR {account} = PASSWORD('{password}')")
