"""What `mhactl setup` and `mhactl leave` do on their own host, on one machine with a systemd (see machines.py).

Each test begins with a freshly installed server and package. `one_host.py NAME...` runs those whose names contain a NAME,
`one_host.py mysql NAME...` on MySQL.
"""

import os
import shutil
import subprocess
import sys
import time

import machines
from machines import PLACE, BedError, Machine, evidence, sh, wait_for

sys.path.insert(0, os.path.join(machines.ROOT, "tests", "cluster"))
from bed import wire  # noqa: E402
from bed.host import end_on_signals  # noqa: E402

machines.SWITCH = "mha-one-switch"  # may run beside machines.py
machines.NUMBERS["one"] = 21
VIP = "192.0.2.20"
FIRST_WRITE_S = 20


class Bed:
    SERVER = "mariadb.service"
    PROGRAM = "mariadbd"
    CLIENT = "mariadb"
    SAMPLE = "mariadb.cnf"
    OWN_FILE = "/etc/mysql/mariadb.conf.d/60-own.cnf"
    NEEDED = "log_slave_updates = 1\n"  # by a cluster, and nothing that can be set while it runs

    def __init__(self):
        self.machine = Machine("one", [machines.DEBS])
        self.notes = os.path.join(PLACE, "one.notes")
        self.writer = None

    def make(self):
        machines.make_switch()
        self.machine.make()
        self.machine.boot()
        self.install_server()
        self.machine.install("mha4rdb")

    def install_server(self):
        """It is in the base."""

    def query(self, statements, host=None):
        """As root on the machine; or by the network, as the application."""
        if not host:
            return self.machine.do(self.CLIENT, "-N", "-e", statements).strip()
        return sh("ip", "netns", "exec", machines.SWITCH, "mariadb", "-h", host, "-u", "app", "-papp", "--connect-timeout=1", "-N", "-e",
                  statements).strip()

    def make_application(self):
        self.query("CREATE DATABASE shop; CREATE USER app IDENTIFIED BY 'app'; GRANT ALL ON shop.* TO app; CREATE TABLE shop.writes "
                   "(k BIGINT PRIMARY KEY, server INT, note VARCHAR(20))")

    def write_to(self, host):
        program = os.path.join(machines.ROOT, "tests/cluster/bed/writer.py")
        self.writer = subprocess.Popen(["ip", "netns", "exec", machines.SWITCH, sys.executable, program, host, "3306", "app", "app", self.notes, "5"])
        self.wait_for_write()

    def wait_for_write(self):
        since = wire.now_ns()
        wait_for("a write is acknowledged", lambda: any(a.sent > since for a in evidence.Writes(self.notes).acks[-50:]), 60, 0.1)

    def end(self):
        if self.writer and self.writer.poll() is None:
            self.writer.kill()
        self.machine.remove()
        subprocess.run(["ip", "netns", "del", machines.SWITCH], stderr=subprocess.DEVNULL)
        if os.path.exists(self.notes):
            os.unlink(self.notes)


class MySQL(Bed):
    """MySQL as Debian's and Ubuntu's packages lay it out, from `make servers`: Debian 12 has no package."""
    SERVER = "mysql.service"
    PROGRAM = "mysqld"
    CLIENT = "mysql"
    SAMPLE = "mysql.cnf"
    OWN_FILE = "/etc/mysql/mysql.conf.d/own.cnf"
    NEEDED = "gtid_mode = ON\nenforce_gtid_consistency = ON\n"
    UNIT = """[Unit]
After=network.target
[Install]
WantedBy=multi-user.target
[Service]
Type=notify
User=mysql
Group=mysql
ExecStart=/usr/sbin/mysqld
Environment=MYSQLD_PARENT_PID=1
Restart=on-failure
RuntimeDirectory=mysqld
RuntimeDirectoryMode=755
TimeoutSec=120
"""
    OPTIONS = "datadir = /var/lib/mysql\nsocket = /run/mysqld/mysqld.sock\nbind-address = 127.0.0.1\n[client]\nsocket = /run/mysqld/mysqld.sock\n"
    # A distribution compiles these in; conda-forge's build reads them from its own folder.
    BUILT_IN = "[mysqld]\ndatadir = /var/lib/mysql\nsocket = /run/mysqld/mysqld.sock\n[client]\nsocket = /run/mysqld/mysqld.sock\n"

    def install_server(self):
        self.install_on(self.machine)

    @classmethod
    def install_on(cls, one):
        programs = os.environ["MHA_MYSQL"]
        one.client, one.unit = cls.CLIENT, cls.SERVER
        one.shell("""systemctl disable --now mariadb.service mariadb.socket; systemctl mask mariadb.service
            rm -rf /var/lib/mysql/*; mkdir -p /etc/mysql/mysql.conf.d""")
        shutil.copytree(programs, one.root + programs, symlinks=True)
        with open(programs + "/server.cnf") as f:
            own = "".join(line for line in f if "plugin_load" not in line)
        os.makedirs(one.root + programs + "/etc", exist_ok=True)
        for path, text in (("/etc/systemd/system/mysql.service", cls.UNIT), ("/etc/mysql/mysql.conf.d/mysqld.cnf", own + cls.OPTIONS),
                           ("/etc/mysql/mysql.cnf", "!includedir /etc/mysql/mysql.conf.d/\n"), (programs + "/etc/my.cnf", cls.BUILT_IN)):
            with open(one.root + path, "w") as f:
                f.write(text)
        one.shell("""ln -sf %s/usr/sbin/mysqld /usr/sbin/mysqld; ln -sf %s/usr/bin/mysql /usr/bin/mysql
            update-alternatives --install /etc/mysql/my.cnf my.cnf /etc/mysql/mysql.cnf 150; update-alternatives --set my.cnf /etc/mysql/mysql.cnf
            runuser -u mysql -- mysqld --initialize-insecure; systemctl daemon-reload; systemctl enable --now mysql.service
            update-alternatives --auto my.cnf""" % (programs, programs))


def expect(what, condition):
    if not condition:
        raise BedError(what)


def remove_server(machine):
    """And its client library. The base system has both, and an arbiter's host has neither."""
    machine.shell("systemctl stop mariadb.socket mariadb.service; apt-get purge -q -y 'mariadb-*' 'libmariadb*' 'galera-*' mysql-common; "
                  "rm -rf /var/lib/mysql /etc/mysql")


def files(machine):
    """What an operator could find changed."""
    return machine.shell("find /etc /var/lib/mha4rdb-setup -type f -printf '%p %m %u %g ' -exec md5sum {} \\; 2>/dev/null | grep -v -e /etc/.updated "
                         "-e ld.so.cache | sort; systemctl list-unit-files --no-legend --state=enabled; true")


def tls_needs_restart(machine):
    """MariaDB takes a certificate from another file only when it starts."""
    return "MariaDB" in machine.do(machine.client, "-e", "SELECT VERSION()")


def test_fresh_server(bed):
    """From the installed packages to a write through the virtual address, by one command; running it again changes nothing."""
    one = bed.machine
    before = files(one)
    shown = one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP, "--dry-run")
    expect("the dry run has changed something", files(one) == before)
    for word in ("/etc/mha4rdb/agent.conf", "CREATE USER", "systemctl restart " + bed.SERVER, "***"):
        expect("the dry run does not show %s:\n%s" % (word, shown), word in shown)
    begun = time.monotonic()
    print(one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP))
    bed.make_application()
    bed.query("INSERT INTO shop.writes VALUES (1, 1, '')", VIP)
    took = time.monotonic() - begun
    print("one_host: the first write after %.1f s" % took)
    expect("it took %.1f s" % took, took < FIRST_WRITE_S)
    before = files(one)
    print(one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP))
    expect("the second run has changed something", files(one) == before)
    print(one.try_("mhactl", "check").stdout)
    print(one.do("mhactl", "status"))


def test_addresses_that_cannot_be_virtual(bed):
    """Each is refused at once, with its reason, before anything is changed."""
    one = bed.machine
    before = files(one)
    for arguments, reason in ((["192.0.2.100"], "another host, "), (["192.0.2.%d" % machines.NUMBERS["one"]], "this host's own address"),
                              (["192.0.2.255"], "the whole subnet"), (["192.0.2.0"], "the whole subnet"),
                              ([VIP, "--interface", "eth7"], 'no interface "eth7" here; the default without --interface is eth0')):
        said = one.try_("mhactl", "setup", "--cluster", "shop", "--vip", *arguments)
        expect("%s is not refused: %s" % (arguments, said.stdout), said.returncode in (1, 2) and reason in said.stdout)
        expect("it has changed something", files(one) == before)
    one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP)


def test_leave(bed):
    """Everything is as before, but for the data; and a new cluster can begin there."""
    one = bed.machine
    before = files(one)
    one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP)
    bed.make_application()
    bed.query("INSERT INTO shop.writes VALUES (0, 1, 'only here')", VIP)
    one.expect_guard("after setup")
    set_up = files(one)
    shown = one.do("mhactl", "leave", "--dry-run")
    expect("the dry run has changed something", files(one) == set_up)
    expect("the dry run does not show how the server is opened:\n" + shown, "SET GLOBAL read_only = 0" in shown)
    print(one.shell("cd /root; mhactl leave"))  # where an operator is, and mha4rdb may not be
    expect("other files than before:\n%s\n%s" % (before, files(one)), files(one) == before)
    expect("the address is there still", VIP not in one.do("ip", "address"))
    address = "192.0.2.%d" % machines.NUMBERS["one"]
    bed.query("INSERT INTO shop.writes VALUES (1, 1, '')", address)
    one.do("systemctl", "restart", bed.SERVER)
    expect("closed after a restart", bed.query("SELECT @@read_only, COUNT(*) FROM shop.writes").split() == ["0", "2"])
    expect("it still loads the guard", not one.guard())
    expect("accounts are left", not bed.query("SELECT User FROM mysql.user WHERE User LIKE 'mha4rdb%'"))
    print(one.do("mhactl", "setup", "--cluster", "other", "--vip", VIP))
    bed.query("INSERT INTO shop.writes VALUES (2, 1, '')", VIP)
    expect("the first cluster's row is lost", bed.query("SELECT note FROM shop.writes WHERE k = 0", VIP) == "only here")
    one.expect_guard("after the second setup")


def test_unit_with_a_wrapper(bed):
    """The unit names only a script. That is never run to ask for a version: it would start a second server."""
    one = bed.machine
    one.shell("""printf '#!/bin/sh\\necho "$*" >>/tmp/wrapper.calls\\nexec /usr/sbin/%s\\n' >/usr/local/bin/start-database
        chmod 755 /usr/local/bin/start-database; mkdir -p /etc/systemd/system/%s.d
        printf '[Service]\\nExecStart=\\nExecStart=/usr/local/bin/start-database by-systemd\\n' >/etc/systemd/system/%s.d/wrapper.conf
        systemctl daemon-reload""" % (bed.PROGRAM, bed.SERVER, bed.SERVER))
    one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP)
    bed.make_application()
    bed.query("INSERT INTO shop.writes VALUES (1, 1, '')", VIP)
    one.do("mhactl", "leave")
    calls = one.do("cat", "/tmp/wrapper.calls")
    expect("the wrapper was run with: " + calls, set(calls.splitlines()) == {"by-systemd"})


def test_server_that_refuses_its_options(bed):
    """It runs again as before, now and at the next boot; without that option the same command goes on."""
    one = bed.machine
    one.shell("echo no_such_option = 1 >>/usr/share/mha4rdb/samples/%s" % bed.SAMPLE)
    said = one.try_("mhactl", "setup", "--cluster", "shop", "--vip", VIP)
    print(said.stdout)
    expect("no failure, or another one", said.returncode == 1 and "is running again with the old ones" in said.stdout)
    expect("the reason is not named", "no_such_option" in said.stdout or bed.CLIENT == "mysql")  # which logs elsewhere
    expect("it does not run", bed.query("SELECT @@read_only") == "0")
    expect("it would not start at boot", one.do("systemctl", "is-enabled", bed.SERVER).strip() == "enabled")
    one.shell("sed -i /no_such_option/d /usr/share/mha4rdb/samples/%s" % bed.SAMPLE)
    print(one.do("mhactl", "setup", "--cluster", "shop", "--vip", VIP))


def test_server_that_serves(bed):
    """It has what a cluster needs, and clients that write: none of them fails, and it is not restarted."""
    one = bed.machine
    address = "192.0.2.%d" % machines.NUMBERS["one"]
    with open(one.root + bed.OWN_FILE, "w") as f:
        f.write("[mysqld]\nlog_bin = /var/lib/mysql/own\nbind_address = 0.0.0.0\nserver_id = 5\n" + bed.NEEDED)
    if bed.CLIENT == "mysql":
        one.do("update-alternatives", "--set", "my.cnf", "/etc/mysql/mysql.cnf")
    one.do("systemctl", "restart", bed.SERVER)  # MariaDB with the socket that systemd has opened, as the package has it
    bed.make_application()
    pid = one.server_pid()
    bed.write_to(address)
    setup = ["mhactl", "setup", "--cluster", "shop", "--vip", VIP] + (["--no-tls"] if tls_needs_restart(one) else [])
    shown = one.do(*setup, "--dry-run")
    expect("a restart is planned:\n" + shown, "\nsystemctl restart" not in shown)  # comments name it, too
    begun = wire.now_ns()
    print(one.do(*setup))
    bed.query("INSERT INTO shop.writes VALUES (-1, 1, '')", VIP)
    bed.wait_for_write()
    writes = evidence.Writes(bed.notes)
    gap = writes.gap_after(begun)
    print("one_host: the client waited %.0f ms" % ((gap[1] - gap[0]) / machines.MS))
    expect("the server was restarted", one.server_pid() == pid)
    expect("writes failed: %s" % writes.failures_after(begun), not writes.failures_after(begun))
    own = ["/var/lib/mysql/own", "5"]
    expect("another log", bed.query("SELECT @@log_bin_basename, @@server_id").split() == own)
    one.do("kill", "-KILL", pid)
    bed.wait_for_write()
    expect("another log after a restart", bed.query("SELECT @@log_bin_basename, @@server_id").split() == own)


def main():
    end_on_signals()
    machines.make_base()
    mysql = "mysql" in sys.argv[1:]
    names = [a for a in sys.argv[1:] if a != "mysql"] or [""]
    failed = 0
    for name, test in [(n, t) for n, t in globals().items() if n.startswith("test_") and any(a in n for a in names)]:
        bed = MySQL() if mysql else Bed()
        print("one_host: %s on %s" % (name, bed.CLIENT), flush=True)
        try:
            bed.make()
            test(bed)
        except BedError as error:
            failed += 1
            print("one_host: %s: %s" % (name, error), file=sys.stderr)
            print(bed.machine.try_("journalctl", "-b", "--no-pager", "-n", "40", "-u", "mha4rdb-*", "-p", "warning").stdout[-3000:], file=sys.stderr)
        finally:
            bed.end()
    print("one_host: failed=%d" % failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
