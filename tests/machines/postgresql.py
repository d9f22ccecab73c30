"""`make machines SERVER=postgresql`: the steps by hand of docs/install-postgresql.md on three fresh machines with a systemd (see machines.py).

The page's own commands are run, each on the hosts that its prompt names. Then an operator's day goes on under a client that writes through the
virtual IP, and every acknowledged row is looked for. At last the packages are removed, and what they print is done: a server works alone.

db1 has a second server, which is none of the cluster's: nothing may happen to it.
"""

import contextlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import machines
import systems
import psycopg2
from machines import ROOT, VIP, BedError, Day, wait_for

from bed import evidence, wire
from bed.host import end_on_signals

machines.SWITCH = "mha-pg-switch"  # may run beside machines.py
machines.BASE = os.path.join(machines.PLACE, "postgresql")
UNIT, OTHER_UNIT = "postgresql@15-main.service", "postgresql@15-other.service"
DATA = "/var/lib/postgresql/15/main"
SCHEMA = "CREATE TABLE writes (k bigint PRIMARY KEY); ALTER TABLE writes OWNER TO app"


def expect(holds, what):
    if not holds:
        raise BedError(what)


def page():
    """(hosts, command) of each line with a prompt, but for the three commands, which test_postgresql_setup.py covers."""
    with open(os.path.join(ROOT, "docs/install-postgresql.md")) as f:
        lines = re.findall(r"(?m)^((?:db1|db2|arb)[\w,]*)# +(?! |mhactl setup|mhactl join)(.*)$", f.read())
    return [(hosts.split(","), command) for hosts, command in lines]


def make_base():
    """It has no server. What the page installs is fetched here, with all that apt recommends: the machines have no network."""
    expect(systems.RELEASE == systems.OWN_RELEASE == "12", "docs/install-postgresql.md is for Debian 12: run this there, without DEBIAN")
    systems.system("postgresql", systems.BOOTABLE)
    for _hosts, command in page():
        if command.startswith("apt install "):
            systems.download(machines.BASE, command.removeprefix("apt install "))


def psql(machine, statement, database="postgres", port=5432):
    return machine.do("runuser", "-u", "postgres", "--", "env", "-C", "/", "timeout", "30",
                      "psql", "-XAtq", "-p", str(port), "-d", database, "-c", statement).strip()


# ---- clients, each a process in the switch's namespace ----

def connect():
    return psycopg2.connect(host=VIP, dbname="shop", user="app", password="app", connect_timeout=2, sslmode="disable")


def write(path):
    """An ordinary client, which connects again after any error, with the notes of bed/writer.py. It tries to commit without waiting."""
    key, pace = 0, threading.Event()
    with open(path, "w", buffering=1) as notes:
        while not pace.wait(0.01):
            with contextlib.suppress(psycopg2.Error), contextlib.closing(connect()) as connection:
                connection.autocommit = True
                connection.cursor().execute("SET synchronous_commit = off")
                while not pace.wait(0.005):
                    key, sent = key + 1, wire.now_ns()
                    connection.cursor().execute("INSERT INTO writes VALUES (%s)", (key,))
                    notes.write("A %d %d %d\n" % (key, sent, wire.now_ns()))


machines.WAITER = """
import psycopg2, sys
connection = psycopg2.connect(host=sys.argv[1], dbname="shop", user="app", password="app")
print("waits", flush=True)
try:
    connection.cursor().execute("SELECT pg_sleep(1000)")
except psycopg2.Error:
    pass
"""


class PostgreSQL(Day):
    def __init__(self):
        super().__init__(None)
        self.untouched = None
        for machine in self.data:
            machine.unit = UNIT

    def boot(self):
        machines.make_switch()
        for machine in self.machines:
            machine.make()
            machine.boot()

    def run_line(self, machine, command):
        copy = re.fullmatch(r"scp (\S+) (\w+):(\S+)", command)
        if copy:  # the machines have no ssh
            shutil.copy(machine.root + copy[1], next(m for m in self.machines if m.name == copy[2]).root + copy[3])
        elif pipe := re.fullmatch(r"(.*) \| ssh (\w+) (.*)", command):
            next(m for m in self.machines if m.name == pipe[2]).shell("printf %%s %s | %s" % (shlex.quote(machine.shell(pipe[1])), pipe[3]))
        else:
            machine.shell("cd /srv/deb0; " + command.replace("apt install", "apt-get install -q -y"))

    def after_installing(self):
        for machine in self.machines:
            installed = machine.do("dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}\n")
            expect(not re.search(r"(?m)^installed (mariadb|mysql)-server", installed), "%s has got a server of MariaDB or MySQL" % machine.name)
        psql(self.db1, "CREATE ROLE app LOGIN PASSWORD 'app'")
        psql(self.db1, "CREATE DATABASE shop")
        psql(self.db1, SCHEMA, "shop")
        for machine in self.data:
            machine.shell("echo 'host shop app 192.0.2.100/32 scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf")

    def before_enabling(self):
        """With everything installed and configured, the server is still its own."""
        self.db1.do("systemctl", "daemon-reload")
        expect("mha4rdb" not in self.db1.do("systemctl", "cat", UNIT), "the server's unit has changed before the agent was enabled")
        self.db1.do("systemctl", "restart", UNIT)
        expect(psql(self.db1, "SELECT pg_is_in_recovery()") == "f", "the server starts as a standby before the agent was enabled")

    def set_up(self):
        self.boot()
        for hosts, command in page():
            if command.startswith("cp /usr/share/mha4rdb/samples/postgresql.conf"):
                self.after_installing()
            if command.startswith("systemctl stop"):
                self.before_enabling()
            with ThreadPoolExecutor() as hands:
                for done in [hands.submit(self.run_line, machine, command) for machine in self.machines if machine.name in hosts]:
                    done.result()
        expect(self.in_sync() is self.db1, "the server with the data is not the primary")
        self.expect_no_findings()
        self.writer = subprocess.Popen(["ip", "netns", "exec", machines.SWITCH, sys.executable, os.path.abspath(__file__), "write", self.notes])
        self.wait_acknowledged()
        print("machines: installed as the page says", flush=True)

    def expect_no_findings(self):
        said = self.db1.try_("mhactl", "check")
        expect(said.returncode == 0 and not re.search("FATAL|warning", said.stdout, re.I), "mhactl check: " + said.stdout)

    def look_after(self, status):
        """An old primary that was killed under load may hold commits that nobody acknowledged, and then waits for its operator."""
        for node in (status or {}).get("nodes", ()):
            if "is excluded; mhactl rebuild --node " + node["name"] in str(status):
                self.db1.try_("mhactl", "rebuild", "--node", node["name"])

    def other_server(self, *_):
        self.db1.shell("""pg_createcluster 15 other --port 5433 --start
            mkdir /etc/systemd/system/mha4rdb-postgresql-receive@.service.d
            printf '[Service]\\nEnvironment=PGDATA=%s\\n' >/etc/systemd/system/mha4rdb-postgresql-receive@.service.d/data.conf
            systemctl daemon-reload""" % DATA)
        self.expect_other_untouched()

    def expect_other_untouched(self):
        refused = self.db1.try_("runuser", "-u", "mha4rdb", "--", "systemctl", "--no-ask-password", "stop", OTHER_UNIT)
        expect(refused.returncode != 0, "the agent's user may stop a server that is none of the cluster's")
        expect("mha4rdb" not in self.db1.do("systemctl", "cat", OTHER_UNIT), "the other server's unit is under the agent")
        expect(psql(self.db1, "SELECT pg_is_in_recovery()", port=5433) == "f", "the other server has become a standby")

    def rebuilt(self, replica):
        started = psql(replica, "SELECT pg_postmaster_start_time()")
        self.db1.do("mhactl", "rebuild", "--node", replica.name)

        def started_again():
            with contextlib.suppress(BedError):
                return psql(replica, "SELECT pg_postmaster_start_time()") != started
        wait_for("its server has been started again", started_again, 120, 0.2)

    def go_through(self):
        self.step("another server is made on db1", self.other_server, False)
        self.step("mhactl switchover", lambda old, new: self.db1.do("mhactl", "switchover"), True)
        self.step("kill -9 of the primary's postmaster", lambda old, new: old.do("kill", "-KILL", old.server_pid()), True)
        # The agent kills an open server that begins to shut down, and the command may report that as a failure.
        self.step("systemctl restart of the primary's server", lambda old, new: old.try_("systemctl", "restart", UNIT))
        self.step("kill -STOP of the primary's server", lambda old, new: old.do("systemctl", "kill", "--signal=STOP", UNIT), True)
        self.step("restart of the primary's agent", lambda old, new: old.do("systemctl", "restart", "mha4rdb-agent"), True)
        self.step("restart of the standby's host", lambda old, new: self.restarted(new), False)
        self.step("restart of the primary's host", lambda old, new: self.restarted(old), True)
        self.step("the primary's host loses its power, and boots", lambda old, new: (old.power_off(), old.boot()), True)
        self.step("the standby is rebuilt", lambda old, new: self.rebuilt(new), False)
        self.step("all three lose their power, and boot", self.all_boot)
        self.expect_no_findings()
        self.expect_other_untouched()

    def judge(self):
        self.writer.terminate()
        self.writer.wait(10)
        acknowledged = evidence.Writes(self.notes).keys
        rows = {int(k) for k in psql(self.in_sync(), "SELECT k FROM writes", "shop").split()}
        return len(acknowledged), len(acknowledged - rows)

    def take_apart(self):
        """mha4rdb-postgresql(7), "Going back to a standalone server". Either server can: one was left running, the other stopped."""
        primary = self.in_sync()
        rows = psql(primary, "SELECT count(*) FROM writes", "shop")
        order = sorted(self.data, key=lambda machine: machine is primary)
        said = [machine.do("apt-get", "remove", "-q", "-y", "mha4rdb") for machine in order]
        for machine, text in reversed(list(zip(order, said))):
            told = re.search(r"(systemctl start \S+), and in psql\s+(SELECT .*;)", text)
            expect(told, "%s: the removal says: %s" % (machine.name, text))
            expect("mha4rdb" not in machine.do("systemctl", "cat", UNIT), "%s: the server's unit is still under the agent" % machine.name)
            machine.shell(told[1])
            expect(psql(machine, "SELECT pg_is_in_recovery()") == "t", "%s: the removal has opened the server" % machine.name)
            psql(machine, told[2])
            machine.do("systemctl", "restart", UNIT)
            expect(psql(machine, "SELECT count(*) FROM writes", "shop") == rows, "%s: rows are missing" % machine.name)
            expect(psql(machine, "SELECT count(*) FROM pg_replication_slots") == "0", "%s: a slot still holds WAL back" % machine.name)
            psql(machine, "INSERT INTO writes VALUES (-1)", "shop")
            machine.do("systemctl", "stop", UNIT)
        print("machines: without the packages either server works alone", flush=True)


def main():
    end_on_signals()
    make_base()
    day = PostgreSQL()
    try:
        day.set_up()
        day.go_through()
        acknowledged, missing = day.judge()
        day.take_apart()
    except BedError as error:
        print("machines: %s" % error, file=sys.stderr)
        for machine in day.data:
            logs = "mhactl status; journalctl -b --no-pager -n 60 -u 'mha4rdb-*' -u 'postgresql*'; tail -n 20 /var/log/postgresql/*main.log"
            print("== %s\n%s" % (machine.name, machine.try_("sh", "-c", logs).stdout), file=sys.stderr)
        return 1
    finally:
        day.end()
    print("machines: steps=%d acknowledged=%d missing=%d" % (day.steps, acknowledged, missing))
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(write(sys.argv[2]) if sys.argv[1:2] == ["write"] else main())
