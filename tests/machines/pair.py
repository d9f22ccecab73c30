"""`make machines SETUP=pair`: two servers that replicate already, by an account of their operator's, become a cluster by the three commands, while a
client writes to the primary's own address (see three_commands.py).

No row is lost, and the replica keeps its data. No write fails and the primary's server is not restarted, unless it lacks an option
or a certificate. Then the address serves, and the primary moves as in any cluster; and all of them leave it again.
"""

import contextlib
import os
import sys
import time

import machines
from machines import VIP, evidence, wait_for
from one_host import expect, files, tls_needs_restart
from three_commands import SCHEMA, Three, main

from bed import wire

machines.SWITCH = "mha-pair-switch"
PRIMARY = "192.0.2.%d" % machines.NUMBERS["db1"]
DATA = "/var/lib/mysql/ibdata1"
MARIADB = "/etc/mysql/mariadb.conf.d/60-own.cnf"
MYSQL = "/etc/mysql/mysql.conf.d/own.cnf"
LOGGED = "log_bin = /var/lib/mysql/own\nlog_slave_updates = 1\n"
BY_POSITIONS = ("CHANGE MASTER TO MASTER_HOST = '%s', MASTER_USER = 'repl', MASTER_PASSWORD = 'repl', MASTER_LOG_FILE = 'own.000001', "
                "MASTER_LOG_POS = 4, MASTER_USE_GTID = no; START SLAVE" % PRIMARY)
GTIDS = "gtid_mode = ON\nenforce_gtid_consistency = ON\n"


class Pair(Three):
    tls = True

    def command(self, machine, line):
        return super().command(machine, line + (" --no-tls" if line.startswith("mhactl setup") and not self.tls else ""))

    def configure(self, machine, number, options):
        """The numbers are those that most pairs have: 1 and 2."""
        if self.mysql:
            machine.do("update-alternatives", "--set", "my.cnf", "/etc/mysql/mysql.cnf")
        with open(machine.root + (MYSQL if self.mysql else MARIADB), "w") as f:
            f.write("[mysqld]\nserver_id = %d\nbind_address = 0.0.0.0\n%s" % (number, options))
        machine.do("systemctl", "restart", machine.unit)

    def query(self, machine, statements):
        return machine.do(machine.client, "-N", "-e", statements).strip()

    def replicate(self, change):
        """`change`: what sets db2 up. Its primary's log does not go back to the beginning afterwards."""
        self.query(self.db1, "CREATE USER repl IDENTIFIED BY 'repl'; GRANT REPLICATION SLAVE ON *.* TO repl; " + SCHEMA)
        self.query(self.db2, change)
        self.start_writer(PRIMARY)
        wait_for("db2 replicates", lambda: "all" in self.db2.try_(self.db2.client, "-e", "SELECT 'all' FROM shop.writes WHERE k = 1").stdout, 30)
        self.query(self.db1, "FLUSH BINARY LOGS")
        time.sleep(1)  # until the replica reads the new one
        self.query(self.db1, "PURGE BINARY LOGS BEFORE NOW()")

    def same_rows(self):
        counts = [self.query(m, "SELECT COUNT(*), SUM(k) FROM shop.writes") for m in self.data]
        return counts[0] == counts[1]

    def take_over(self, restarted=False):
        self.tls = restarted or not tls_needs_restart(self.db1)
        begun, pid = wire.now_ns(), self.db1.server_pid()
        data, self.before = os.stat(self.db2.root + DATA).st_ino, {m: files(m) for m in self.data}
        refused = self.db2.try_("mhactl", "setup", "--cluster", "other", "--vip", VIP)
        expect("a replica begins a cluster: " + refused.stdout, refused.returncode == 1 and "is a replica" in refused.stdout)
        expect("that has changed something", files(self.db2) == self.before[self.db2])
        self.set_up()
        expect("the primary has moved", self.in_sync() is self.db1)
        status = self.db2.do(self.db2.client, "--vertical", "-e", "SHOW REPLICA STATUS")
        expect("whether the replica uses TLS", self.tls == ("_SSL_Allowed: Yes" in status))
        self.expect_guards("after setup and join")
        self.type_again()
        self.wait_acknowledged()
        writes = evidence.Writes(self.notes)
        gap = writes.gap_after(begun)
        print("pair: taken over; the client waited %.0f ms" % ((gap[1] - gap[0]) / machines.MS), flush=True)
        broken = [f for f in writes.failures_after(begun) if f[1] != "slow"]  # slow: it waited for its answer, and got it
        expect("writes failed: %s" % broken[:5], restarted or not broken)
        expect("whether the primary's server was restarted", restarted == (self.db1.server_pid() != pid))
        expect("the replica's data were replaced", os.stat(self.db2.root + DATA).st_ino == data)
        self.end_writer()

    def end_writer(self):
        acknowledged, missing = self.judge()
        expect("%d of %d acknowledged rows are missing" % (missing, acknowledged), acknowledged and not missing)
        wait_for("both have the same rows", self.same_rows, 20)

    def go_on(self):
        """By the address, as a cluster."""
        self.query(self.db1, "TRUNCATE shop.writes")
        with contextlib.suppress(OSError):
            os.unlink(self.notes)
        self.start_writer()
        self.step("mhactl switchover", lambda old, new: self.db1.do("mhactl", "switchover"), True)
        self.step("kill -9 of the primary's server", lambda old, new: old.do("kill", "-KILL", old.server_pid()), True)
        self.step("kill -9 of the primary's server", lambda old, new: old.do("kill", "-KILL", old.server_pid()), True)
        self.end_writer()
        fatal = [line for m in self.data for line in m.try_("mhactl", "check").stdout.splitlines() if "FATAL" in line]
        expect("mhactl check, with both servers started by the agents: " + "; ".join(fatal), not fatal)
        self.expect_guards("with both servers started by the agents")

    def leave(self):
        """The replica first. Each works alone then, by its own files."""
        primary = self.in_sync()
        for machine in sorted(self.data, key=lambda m: m is primary):
            if machine is primary:
                self.command(machine, "mhactl member remove arb")
                self.command(self.arb, "mhactl leave --removed")
            self.command(machine, "mhactl leave")
            expect("%s has other files than before:\n%s\n%s" % (machine.name, self.before[machine], files(machine)),
                   files(machine) == self.before[machine])
            machine.do("systemctl", "restart", machine.unit)
            expect("%s still loads the guard" % machine.name, not machine.guard())
            self.query(machine, "SET GLOBAL read_only = 0; INSERT INTO shop.writes VALUES (-1, 0, 'alone')")


def day_by_gtid(pair):
    """Both log what they replicate. The replica is closed to clients."""
    options = GTIDS if pair.mysql else LOGGED
    pair.configure(pair.db1, 1, options)
    pair.configure(pair.db2, 2, options + "read_only = 1\n")
    if pair.mysql:
        pair.replicate("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_USER = 'repl', SOURCE_PASSWORD = 'repl', SOURCE_AUTO_POSITION = 1, "
                       "GET_SOURCE_PUBLIC_KEY = 1; START REPLICA" % PRIMARY)
    else:
        pair.replicate("CHANGE MASTER TO MASTER_HOST = '%s', MASTER_USER = 'repl', MASTER_PASSWORD = 'repl', MASTER_USE_GTID = slave_pos; START SLAVE"
                       % PRIMARY)
    pair.take_over()
    pair.go_on()
    pair.leave()


def day_mariadb_by_positions(pair):
    """MariaDB's oldest way: the replica goes by file and position, has no log, and is open."""
    pair.configure(pair.db1, 1, LOGGED)
    pair.configure(pair.db2, 2, "")
    pair.replicate(BY_POSITIONS)
    pair.take_over()
    pair.go_on()


def day_mariadb_without_certificates(pair):
    """Both lack only a certificate, and the operator accepts the restarts."""
    pair.configure(pair.db1, 1, LOGGED)
    pair.configure(pair.db2, 2, LOGGED)
    pair.replicate(BY_POSITIONS)
    pair.take_over(restarted=tls_needs_restart(pair.db1))
    pair.go_on()
    pair.leave()


def day_mariadb_with_few_options(pair):
    """The primary logs only what it writes itself, which is MariaDB's default: it is restarted."""
    pair.configure(pair.db1, 1, "log_bin = /var/lib/mysql/own\n")
    pair.configure(pair.db2, 2, "")
    pair.replicate(BY_POSITIONS)
    pair.take_over(restarted=True)
    pair.go_on()


if __name__ == "__main__":
    sys.exit(main(dict(globals()), Pair))
