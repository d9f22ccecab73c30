"""`make machines`: the packages on three machines with a systemd each (containers of systemd-nspawn), set up by hand as docs/install.md says.

All else is tested without an init system, on hosts that start the programs themselves. Here it is the units, the drop-ins, the polkit rule, the
sockets of a rebuild, the order of a shutdown and of a boot: after the installation an operator's day goes on under a client that writes through
the virtual IP. After each step the cluster is in sync again; in the end every acknowledged row is looked for.

`make machines FROM=e9840e4` begins with the packages of that release, and upgrades them as docs/upgrades.md says before the day goes on.

Then people and programs come, as access.py tells; `make machines TESTS=access` leaves out the day before that.

Debian with MariaDB. The base system (systems.py) is read-only below each machine's own files.
"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "cluster"))

import access  # noqa: E402
import systems  # noqa: E402
from bed import evidence, wire  # noqa: E402
from bed.host import BedError, end_on_signals, wait_for  # noqa: E402
from systems import DEBS, PLACE, sh  # noqa: E402
from upgrade.releases import TODAY, newest_level, packages  # noqa: E402

BASE = os.path.join(PLACE, "mariadb")
COUNTERS = pathlib.Path(ROOT, "build/counters")  # see tests/covered.py
VIP = "192.0.2.10"
NUMBERS = {"db1": 11, "db2": 12, "arb": 13}
SWITCH = "mha-m-switch"
MS = 1_000_000
ELECTION_S = 1


def make_base(*releases):
    """With what today's packages need in apt's cache, and those of the earlier releases, which need other libraries."""
    systems.system("mariadb", systems.BOOTABLE + " mariadb-server mariadb-client mariadb-backup")
    for debs in (DEBS, *(os.path.join(ROOT, "build", "releases", release, "build", "deb") for release in releases)):
        systems.download(BASE, "--no-install-recommends ./*.deb", debs)


def make_switch(switch=None):
    """The machines' network, with an address for their clients."""
    switch = switch or SWITCH
    sh("ip", "netns", "add", switch)
    # Without a MAC address of its own a bridge takes its lowest port's, so a new host would cut the others off from their router.
    sh("ip", "-n", switch, "link", "add", "br0", "address", "02:00:00:00:00:64", "type", "bridge")
    sh("ip", "-n", switch, "address", "add", "192.0.2.100/24", "dev", "br0")
    sh("ip", "-n", switch, "link", "set", "br0", "up")


def cgroups(name):
    """The control groups that a machine gets for itself: two that share one would remove each other's."""
    tops = [t for t in ("/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified") if os.path.exists(t + "/cgroup.procs")]
    return [os.path.join(t, name) for t in tops or ["/sys/fs/cgroup"]]


class Machine:
    """With the packages of the folders `debs`, the last of which are the newest."""
    client, unit = "mariadb", "mariadb.service"  # of its server
    nspawn_options = ""

    def __init__(self, name, debs, switch=None, base=None, number=None):
        self.name = name
        self.debs = debs
        self.switch, self.base, self.number = switch or SWITCH, base or BASE, number or NUMBERS[name]
        self.netns = self.switch[:-len("switch")] + name + str(number or "")  # another test's machines may be up beside these
        self.dir = os.path.join(PLACE, self.netns)
        self.root = self.dir + "/root"
        self.process = self.shm = None

    def make(self):
        self.link = "to-%d" % self.number
        sh("ip", "netns", "add", self.netns)
        sh("ip", "-n", self.netns, "link", "set", "lo", "up")
        sh("ip", "-n", self.netns, "link", "add", "eth0", "type", "veth", "peer", "name", self.link, "netns", self.switch)
        sh("ip", "-n", self.switch, "link", "set", self.link, "master", "br0", "up")
        sh("ip", "-n", self.netns, "address", "add", "192.0.2.%d/24" % self.number, "dev", "eth0")
        sh("ip", "-n", self.netns, "link", "set", "eth0", "up")
        for part in ("upper", "work", "root"):
            os.makedirs(os.path.join(self.dir, part))
        sh("mount", "-t", "overlay", "overlay", "-o", "lowerdir=%s,upperdir=%s/upper,workdir=%s/work" % (self.base, self.dir, self.dir), self.root)
        with open(self.root + "/etc/hostname", "w") as f:
            f.write(self.name + "\n")
        for i, folder in enumerate(self.debs):
            os.makedirs(self.root + "/srv/deb%d" % i)
            for name in os.listdir(folder):
                if name.endswith(".deb"):
                    shutil.copy(os.path.join(folder, name), self.root + "/srv/deb%d" % i)

    def share_counters(self, counters):
        """Options of nspawn that show that folder of /dev/shm to every unit, as it is. PrivateDevices= keeps /dev/shm and /dev/hugepages
        writable but drops the mounts below them, and RemoveIPC= deletes in the first. So that has only a link to the second."""
        self.shm = "%s-%s" % (counters, self.netns)
        shutil.rmtree(self.shm, ignore_errors=True)
        os.mkdir(self.shm)
        os.chmod(self.shm, 0o1777)
        os.symlink("/dev/hugepages", os.path.join(self.shm, os.path.basename(counters)))
        return " --bind=%s:/dev/shm --bind=%s:/dev/hugepages" % (self.shm, counters)

    def boot(self):
        for group in cgroups(self.netns):
            os.makedirs(group, exist_ok=True)
        enter = "".join("echo $$ >%s/cgroup.procs; " % g for g in cgroups(self.netns))
        nspawn = ("exec systemd-nspawn --quiet --boot --directory=%s --machine=%s --register=no --keep-unit --resolv-conf=off --console=pipe "
                  "--network-namespace-path=/run/netns/%s --capability=CAP_NET_ADMIN,CAP_IPC_LOCK,CAP_SYS_RESOURCE,CAP_SYS_NICE %s"
                  % (self.root, self.netns, self.netns, self.nspawn_options))
        if COUNTERS.exists():
            nspawn += self.share_counters(COUNTERS.read_text())
        with open(self.dir + "/console.log", "a") as log:
            self.process = subprocess.Popen(["sh", "-c", enter + nspawn], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        wait_for("%s has booted" % self.name, lambda: self.try_("systemctl", "is-system-running").stdout.strip() in ("running", "degraded"), 90)

    def pid(self):
        """Of its init."""
        with open("/proc/%d/task/%d/children" % (self.process.pid, self.process.pid)) as f:
            return f.read().split()[0]

    def try_(self, *command):
        try:
            inside = ["nsenter", "-t", self.pid(), "-m", "-p", "-u", "-i", "-n", "-C"]
        except (OSError, IndexError):
            return subprocess.CompletedProcess(command, 1, "")
        return subprocess.run([*inside, "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive", *command],
                              text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def do(self, *command):
        result = self.try_(*command)
        if result.returncode:
            raise BedError("%s: %s: %s" % (self.name, " ".join(command), result.stdout.strip()[-2000:]))
        return result.stdout

    def shell(self, text):
        return self.do("sh", "-ec", text)

    def secrets(self):
        """The lines of its keys and passwords, without comments and PEM's frame, which a certificate has too."""
        text = self.shell("cat /etc/mha4rdb/*.key /etc/mha4rdb/*.password 2>/dev/null || :")
        return [line for line in text.splitlines() if line and not line.startswith(("#", "-----"))]

    def install(self, package, newest=True):
        """With mhactl, which the first release had in its package for database hosts."""
        self.shell("cd /srv/deb%d; set -- ./%s_*.deb ./mha4rdb-client_*.deb; [ -e \"$2\" ] || set -- \"$1\"; "
                   "apt-get install -q -y --reinstall --no-install-recommends \"$@\"" % (len(self.debs) - 1 if newest else 0, package))

    def daemons(self):
        """Their processes."""
        return self.do("pgrep", "-x", "mha4rdb-(agent|vipd|arbite).*")

    def server_pid(self):
        return self.do("systemctl", "show", "--property=MainPID", "--value", self.unit).strip()

    def guard(self):
        """The state of MariaDB's guard, as the server reports it; "": it is not loaded."""
        return self.do(self.client, "-N", "-e",
                       "SELECT PLUGIN_STATUS FROM information_schema.PLUGINS WHERE PLUGIN_LIBRARY = 'mha4rdb_guard.so'").strip()

    def guard_findings(self):
        """What `mhactl check` says here about any host's guard."""
        findings = json.loads(self.try_("sh", "-c", "mhactl -o json check 2>/dev/null").stdout)["findings"]
        return [finding for finding in findings if "guard" in finding["name"] + finding["problem"]]

    def expect_guard(self, when):
        """MariaDB runs with it; MySQL needs none."""
        found = self.guard(), self.guard_findings()
        if found != ("ACTIVE" if self.client == "mariadb" else "", []):
            raise BedError("%s, %s: the guard is %r, and mhactl check says %s" % (self.name, when, *found))

    def ended(self):
        return self.process is None or self.process.poll() is not None

    def shut_down(self):
        """In order: systemd stops its units."""
        self.process.send_signal(signal.SIGTERM)
        wait_for("%s is down" % self.name, self.ended, 90)

    def power_off(self):
        if not self.ended():
            os.kill(int(self.pid()), signal.SIGKILL)
            wait_for("%s is off" % self.name, self.ended, 20)

    def remove(self):
        with contextlib.suppress(OSError, IndexError, BedError):
            self.power_off()
        subprocess.run(["umount", self.root], stderr=subprocess.DEVNULL)
        # The kernel ends a namespace later, and the next machine may need its link's name now.
        subprocess.run(["ip", "-n", self.netns, "link", "del", "eth0"], stderr=subprocess.DEVNULL)
        subprocess.run(["ip", "netns", "del", self.netns], stderr=subprocess.DEVNULL)
        for group in cgroups(self.netns):
            for path, _dirs, _files in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(path)
        for folder in filter(None, (self.dir, self.shm)):
            shutil.rmtree(folder, ignore_errors=True)


# A client that waits for an answer and has no timeout of its own: it ends once it hears that none will come.
WAITER = """
import pymysql, sys
connection = pymysql.connect(host=sys.argv[1], user="app", password="app")
print("waits", flush=True)
try:
    connection.cursor().execute("SELECT SLEEP(1000)")
except pymysql.Error:
    pass
"""


@contextlib.contextmanager
def waiting_client():
    with subprocess.Popen(["ip", "netns", "exec", SWITCH, sys.executable, "-c", WAITER, VIP], stdout=subprocess.PIPE, text=True) as client:
        try:
            client.stdout.readline()
            yield client
        finally:
            client.kill()


class Day:
    def __init__(self, earlier):
        self.earlier = earlier
        debs = [os.path.join(ROOT, "build", "releases", earlier, "build", "deb")] if earlier else []
        self.db1, self.db2, self.arb = self.machines = [Machine(n, [*debs, DEBS]) for n in NUMBERS]
        self.data = [self.db1, self.db2]
        self.notes = os.path.join(PLACE, SWITCH + ".notes")
        self.writer = None
        self.gates = False
        self.steps = 0

    def set_up(self):
        """docs/install.md, "By hand"."""
        make_switch()
        for machine in self.machines:
            machine.make()
            machine.boot()
            machine.shell("systemctl disable --now mariadb.service mariadb.socket")
            machine.install("mha4rdb-arbiter" if machine is self.arb else "mha4rdb", newest=False)
        self.db1.do("mhactl", "key", "generate", "-o", "/etc/mha4rdb/shop.key")
        for machine in (self.db2, self.arb):
            shutil.copy(self.db1.root + "/etc/mha4rdb/shop.key", machine.root + "/etc/mha4rdb/shop.key")
        for machine in self.data:
            number = NUMBERS[machine.name]
            machine.shell("""cd /usr/share/doc/mha4rdb/samples
                sed 's/^server_id = 11/server_id = %d/' mariadb.cnf >/etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf
                cp agent.conf vipd.conf /etc/mha4rdb/
                sed -i 's/^node = "db1"/node = "%s"/; s/host = "192.0.2.11"/host = "192.0.2.%d"/' /etc/mha4rdb/agent.conf
                echo 'password one' >/etc/mha4rdb/db.password; echo 'password two' >/etc/mha4rdb/replication.password
                systemctl start mariadb.service
                mariadb <accounts.sql
                chown root:mha4rdb /etc/mha4rdb/*.key /etc/mha4rdb/*.password; chmod 0640 /etc/mha4rdb/*.key /etc/mha4rdb/*.password
                runuser -u mha4rdb -- mha4rdb-agent -t && mha4rdb-vipd -t""" % (number, machine.name, number))
        self.arb.shell("""cp /usr/share/doc/mha4rdb-arbiter/samples/arbiter.conf /etc/mha4rdb/
            chown root:mha4rdb /etc/mha4rdb/*.key; chmod 0640 /etc/mha4rdb/*.key; runuser -u mha4rdb -- mha4rdb-arbiter -t
            systemctl enable --now mha4rdb-arbiter""")
        for machine in self.data:
            machine.shell("systemctl enable --now mha4rdb-donate.socket mha4rdb-receive.socket; systemctl enable --now mha4rdb-vipd mha4rdb-agent")
        primary = self.in_sync()
        fatal = [line for line in self.db1.try_("mhactl", "check").stdout.splitlines() if "FATAL" in line]
        if fatal:
            raise BedError("mhactl check: " + "; ".join(fatal))
        primary.do("mariadb", "-e", "CREATE USER app IDENTIFIED BY 'app'; CREATE DATABASE shop; GRANT ALL ON shop.* TO app; CREATE TABLE shop.writes "
                   "(k BIGINT PRIMARY KEY, server INT, note VARCHAR(20))")
        self.writer = subprocess.Popen(["ip", "netns", "exec", SWITCH, sys.executable, os.path.join(ROOT, "tests/cluster/bed/writer.py"), VIP, "3306",
                                        "app", "app", self.notes, "5"])
        self.wait_acknowledged()

    def status(self, asked=None):
        for machine in [asked] if asked else self.data:
            result = machine.try_("mhactl", "-o", "json", "--timeout", "1000", "status")
            with contextlib.suppress(ValueError):
                return json.loads(result.stdout)
        return None

    def machine(self, name):
        return next(m for m in self.data if m.name == name)

    def look_after(self, status):
        """What the cluster leaves to its operator, as often as it is looked at."""

    def in_sync(self, but=None):
        """The primary, once it serves with both in the sync set; another one than `but`."""
        def serves():
            status = self.status()
            self.look_after(status)
            if not status or not all(status[part] for part in ("primary", "vip", "sync")):
                return None  # an agent that has just started
            good = status["vip"]["holder"] and len(status["sync"]["members"]) == 2 and status["sync"]["acks"] == 1
            return self.machine(status["primary"]["node"]) if good and not (but and status["primary"]["node"] == but.name) else None
        return wait_for("both database hosts are in sync" + (", and %s is not the primary" % but.name if but else ""), serves, 120, 0.2)

    def wait_acknowledged(self):
        since = wire.now_ns()
        wait_for("a write is acknowledged", lambda: any(a.acked > since for a in evidence.Writes(self.notes).acks[-50:]), 60, 0.2)

    def step(self, title, act, moves=None):
        """moves: whether another node is the primary afterwards; None: as it comes, once nothing more happens."""
        old = self.in_sync()
        with waiting_client() as client:
            begun = wire.now_ns()
            act(old, next(m for m in self.data if m is not old))
            if moves is None:
                time.sleep(3 * ELECTION_S)
            new = self.in_sync(old if moves else None)
            self.wait_acknowledged()
            if new is not old:
                wait_for("a client that waits for %s hears that it will not answer" % old.name, lambda: client.poll() is not None, 5)
        if self.gates:
            wait_for("the gates name %s" % new.name,
                     lambda: [self.asked(m) for m in self.data] == ["200" if m is new else "503" for m in self.data], 10)
        gap = evidence.Writes(self.notes).gap_after(begun)
        self.steps += 1
        print("machines: %-58s %s -> %s, the client waited %.0f ms" % (title, old.name, new.name, (gap[1] - gap[0]) / MS), flush=True)
        if moves is False and new is not old:
            raise BedError("%s: the primary is %s" % (title, new.name))

    def restarted(self, machine):
        machine.shut_down()
        machine.boot()

    def upgraded(self, machine):
        machine.install("mha4rdb")
        machine.do("systemctl", "restart", "mha4rdb-agent")
        machine.do("systemctl", "restart", "mha4rdb-vipd")

    def install_everywhere(self, *_):
        """An upgrade of the packages restarts nothing."""
        for machine in self.machines:
            before = machine.daemons()
            machine.install("mha4rdb-arbiter" if machine is self.arb else "mha4rdb")
            if machine.daemons() != before:
                raise BedError("%s: its programs were restarted by the installation" % machine.name)

    def upgrade(self):
        """docs/upgrades.md, "One host at a time"."""
        newest = newest_level(TODAY)
        rises = newest_level(packages(self.earlier)) < newest
        self.step("the new packages are installed everywhere", self.install_everywhere, False)
        self.step("restart of the arbiter's program", lambda old, new: self.arb.do("systemctl", "restart", "mha4rdb-arbiter"), False)
        self.step("restart of the replica's programs", lambda old, new: new.do("systemctl", "restart", "mha4rdb-vipd", "mha4rdb-agent"), False)
        self.step("mhactl switchover", lambda old, new: self.db1.do("mhactl", "switchover"), True)
        waited_for = self.status(self.in_sync())["upgrade"]  # an old agent does not know
        if ("waiting for" in (waited_for or "")) != rises:
            raise BedError("half of the upgrade is done, and mhactl status says: %s" % waited_for)
        self.step("restart of the old primary's programs", lambda old, new: new.do("systemctl", "restart", "mha4rdb-vipd", "mha4rdb-agent"), False)
        wait_for("all have agreed on what is new", lambda: self.status()["feature_level"] == newest and not self.status()["upgrade"], 60, 0.2)

    def rebuilt(self, replica):
        before = os.stat(replica.root + "/var/lib/mysql/ibdata1").st_ino
        self.db1.do("mhactl", "rebuild", "--node", replica.name)
        wait_for("it has other files", lambda: os.path.exists(replica.root + "/var/lib/mysql/ibdata1") and
                 os.stat(replica.root + "/var/lib/mysql/ibdata1").st_ino != before, 120, 0.2)

    def open_gates(self, *_):
        """docs/monitoring.md, "Over HTTP"."""
        for machine in self.data:
            machine.shell("cp /usr/share/mha4rdb/samples/gate.conf /etc/mha4rdb/; systemctl enable --now mha4rdb-gate")
        self.gates = True

    def asked(self, machine):
        """What a balancer hears there; "": nothing."""
        question = ("import http.client as h; c = h.HTTPConnection('192.0.2.%d', 8008, timeout=2); c.request('GET', '/primary'); "
                    "print(c.getresponse().status)")
        return subprocess.run(["ip", "netns", "exec", SWITCH, sys.executable, "-c", question % NUMBERS[machine.name]],
                              text=True, capture_output=True).stdout.strip()

    def go_through(self):
        self.step("the gates are configured and started", self.open_gates, False)
        self.step("mhactl switchover", lambda old, new: self.db1.do("mhactl", "switchover"), True)
        self.step("kill -9 of the primary's server", lambda old, new: old.do("kill", "-KILL", old.server_pid()), True)
        self.step("kill -STOP of the primary's server", lambda old, new: old.do("kill", "-STOP", old.server_pid()), True)
        self.step("kill -9 of the primary's agent", lambda old, new: old.do("systemctl", "kill", "--signal=KILL", "--kill-who=main", "mha4rdb-agent"))
        self.step("restart of the primary's agent", lambda old, new: old.do("systemctl", "restart", "mha4rdb-agent"), True)
        self.step("restart of the primary's vipd", lambda old, new: old.do("systemctl", "restart", "mha4rdb-vipd"))
        self.step("restart of the arbiter's host", lambda old, new: self.restarted(self.arb), False)
        self.step("restart of the replica's host", lambda old, new: self.restarted(new), False)
        self.step("restart of the primary's host", lambda old, new: self.restarted(old), True)
        self.step("the primary's host loses its power, and boots", lambda old, new: (old.power_off(), old.boot()), True)
        self.step("the replica is made anew", lambda old, new: self.rebuilt(new), False)
        self.step("the packages are installed again: the replica's", lambda old, new: self.upgraded(new), False)
        self.step("the packages are installed again: the primary's", lambda old, new: self.upgraded(old))
        self.step("all three lose their power, and boot", self.all_boot)

    def all_boot(self, *_):
        for machine in self.machines:
            machine.power_off()
        for machine in self.machines:
            machine.boot()

    def judge(self):
        """How many were acknowledged, and how many of those are missing."""
        self.writer.terminate()
        self.writer.wait(10)
        acknowledged = evidence.Writes(self.notes).keys
        primary = self.in_sync()
        rows = {int(k) for k in primary.do(primary.client, "-N", "-e", "SELECT k FROM shop.writes").split()}
        return len(acknowledged), len(acknowledged - rows)

    def end(self):
        if self.writer and self.writer.poll() is None:
            self.writer.kill()
        for machine in self.machines:
            machine.remove()
        subprocess.run(["ip", "netns", "del", SWITCH], stderr=subprocess.DEVNULL)
        with contextlib.suppress(OSError):
            os.unlink(self.notes)


def main():
    end_on_signals()
    releases = [word for word in sys.argv[1:] if word != "access"]
    make_base(*releases)
    day = Day(releases[0] if releases else None)
    try:
        day.set_up()
        if day.earlier:
            day.upgrade()
        if "access" not in sys.argv[1:]:
            day.go_through()
        access.go_through(day)
        acknowledged, missing = day.judge()
    except BedError as error:
        print("machines: %s" % error, file=sys.stderr)
        for machine in day.data:
            print("== %s\n%s" % (machine.name, machine.try_("journalctl", "-b", "--no-pager", "-n", "40", "-u", "mha4rdb-*").stdout), file=sys.stderr)
        return 1
    finally:
        day.end()
    print("machines: steps=%d acknowledged=%d missing=%d" % (day.steps, acknowledged, missing))
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
