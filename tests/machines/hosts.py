"""Stock Debian hosts with systemd, a database server and our packages, for tests that act as an operator does.

    def test_something(hosts):
        db1, db2, arb = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql"), hosts.add("arb")
        db1.create_application()
        hosts.set_up(db1, db2, arb)         # mhactl setup, invite and join
        hosts.start_application()           # hosts.cluster("postgresql") does all of the above
        db1.shell("mhactl switchover")
        hosts.assert_nothing_lost()

Each test has a network of its own, so tests may run side by side. `make machines-operations` builds the packages and runs them with pytest.
"""

import contextlib
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys

import machines
import systems
from machines import VIP, evidence, wait_for, wire
from one_host import MySQL

SERVERS = ("mariadb", "mysql", "postgresql")
NUMBERS = {"db1": 11, "db2": 12, "arb": 13, "db3": 14}
CLIENT = "192.0.2.100"
IPV6 = "2001:db8:0:7::"  # a host's number follows, as with IPv4
ROUTED = "10.%d.0.2"  # as in a cloud's regions, hosts differ only in their networks
MARIADB = ("mariadb", " mariadb-server mariadb-client mariadb-backup", "mha4rdb")
# By server: the system's name, what it has from Debian, and which of our packages a host installs.
SYSTEMS = {None: ("bare", "", "mha4rdb-arbiter mha4rdb-client"), "mariadb": MARIADB, "mysql": MARIADB,
           "postgresql": ("postgresql-server", " postgresql", "mha4rdb-postgresql mha4rdb-postgresql-$(ls /usr/lib/postgresql)-guard")}


def base(server):
    """With our packages' dependencies in apt's cache, which are fetched again after each update of the system."""
    name, packages, _ours = SYSTEMS[server]
    os.makedirs(systems.PLACE, exist_ok=True)
    with open(os.path.join(systems.PLACE, "hosts.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        path = systems.system(name, systems.BOOTABLE + packages)
        if not os.path.exists(path + ".cached") or os.path.getmtime(path + ".cached") < os.path.getmtime(path + ".updated"):
            systems.download(path, "--no-install-recommends ./*.deb zstd age galera-arbitrator-4 libnl-route-3-200")
            open(path + ".cached", "w").close()
    return path


class Host(machines.Machine):
    def __init__(self, name, server, number, switch, families=(4,), routed=False):
        super().__init__(name, [], switch, base(server), number)
        self.server, self.families, self.routed = server, families, routed
        self.address = self.address_of(number)
        self.port = 5432 if server == "postgresql" else 3306

    def address_of(self, number):
        return (ROUTED if self.routed else "192.0.2.%d" if 4 in self.families else IPV6 + "%d") % number

    def move_behind_router(self):
        """A subnet of its own, whose gateway is the clients' host."""
        gateway = self.address[:-1] + "1"
        systems.sh("ip", "-n", self.switch, "address", "replace", gateway + "/24", "dev", "br0")
        systems.sh("ip", "netns", "exec", self.netns, "sh", "-ec",
                   "ip -4 address flush dev eth0; ip address add %s/24 dev eth0; ip route add default via %s" % (self.address, gateway))

    def add_ipv6(self):
        """With a temporary address, which its connections come from, and a deprecated one."""
        systems.sh("ip", "netns", "exec", self.netns, "sh", "-ec", """
            cd /proc/sys/net/ipv6/conf/eth0; echo 2 >use_tempaddr; echo 0 >accept_dad
            ip address add {0}{1}/64 dev eth0 mngtmpaddr; ip address add {0}dead:{1}/64 dev eth0 preferred_lft 0""".format(IPV6, self.number))
        if 4 not in self.families:
            systems.sh("ip", "-n", self.netns, "-4", "address", "flush", "dev", "eth0")

    def outside(self, path):
        """Its name on this machine, where a host's absolute links would lead to this machine's own files."""
        return self.root + systems.sh("chroot", self.root, "realpath", "-m", path).rstrip("\n")

    def write(self, path, text, mode="w"):
        os.makedirs(os.path.dirname(self.outside(path)), exist_ok=True)
        with open(self.outside(path), mode) as f:
            f.write(text)

    def read(self, path):
        with open(self.outside(path)) as f:
            return f.read()

    def provide(self, packages=True):
        self.make()
        if 6 in self.families:
            self.add_ipv6()
        if self.routed:
            self.move_behind_router()
        others = "".join("%s %s\n" % (self.address_of(number), name) for name, number in NUMBERS.items() if name != self.name)
        self.write("/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 %s\n%s" % (self.name, others))
        self.write("/etc/dpkg/dpkg.cfg.d/quick", "force-unsafe-io\n")
        if self.server == "postgresql":  # each host runs its own initdb, or all would have the same system identifier
            self.major, = os.listdir(self.root + "/usr/lib/postgresql")
            self.unit, self.configuration = "postgresql@%s-main.service" % self.major, "/etc/postgresql/%s/main" % self.major
            for folder in (self.configuration, "/var/lib/postgresql/%s/main" % self.major):
                shutil.rmtree(self.root + folder)
        self.boot()
        if self.server == "postgresql":
            self.shell("pg_createcluster --locale C.UTF-8 %s main -- --no-sync; systemctl start %s" % (self.major, self.unit))
        elif self.server == "mysql":
            MySQL.install_on(self)
        if packages:
            self.add_repository()
            self.shell("apt-get install -q -y --no-install-recommends " + SYSTEMS[self.server][2])

    def add_repository(self, folder=systems.REPOSITORY):
        shutil.copytree(folder, self.root + "/srv/mha4rdb")
        self.write("/etc/apt/sources.list.d/mha4rdb.list", "deb [signed-by=/srv/mha4rdb/mha4rdb.gpg] file:/srv/mha4rdb ./\n")
        # Debian's mirrors are out of reach.
        self.shell("apt-get update --error-on=any --no-list-cleanup -o Dir::Etc::SourceList=/dev/null")

    def sql(self, statement, database=None):
        """As the server's administrator."""
        if self.server != "postgresql":
            return self.do("timeout", "60", self.client, "-N", "-e", statement, *filter(None, [database])).strip()
        return self.do("runuser", "-u", "postgres", "--", "env", "-C", "/", "timeout", "60", "psql", "-XAtq", "-p", str(self.port),
                       "-d", database or "postgres", "-c", statement).strip()

    def create_application(self):
        """The account app with the password app, and its table writes in the database shop."""
        self.sql("CREATE DATABASE shop")
        self.sql("CREATE TABLE writes (k BIGINT PRIMARY KEY)", "shop")
        if self.server == "postgresql":
            self.sql("CREATE ROLE app LOGIN PASSWORD 'app'; ALTER TABLE writes OWNER TO app", "shop")
            self.write(self.sql("SHOW hba_file"), "host shop app %s/32 scram-sha-256\nhost shop app %s100/128 scram-sha-256\n" % (CLIENT, IPV6), "a")
            self.sql("SELECT pg_reload_conf()")
        else:
            self.sql("CREATE USER app IDENTIFIED BY 'app'; GRANT ALL ON shop.* TO app")

    def status(self):
        """None while its agent does not respond."""
        with contextlib.suppress(ValueError):
            return json.loads(self.try_("sh", "-c", "mhactl -o json status 2>/dev/null").stdout)


def join_line(output):
    return re.search(r"mhactl join \S+ --code .*", output)[0]


class Hosts:
    def __init__(self):
        self.switch = "mha-%d-switch" % os.getpid()
        os.makedirs(systems.PLACE, exist_ok=True)
        self.notes = os.path.join(systems.PLACE, self.switch + ".notes")
        self.all, self.application = [], None
        self.families = (4,)  # of the hosts that are added
        self.routed, self.balancer = False, None
        machines.make_switch(self.switch)
        systems.sh("ip", "-n", self.switch, "address", "add", IPV6 + "100/64", "dev", "br0", "nodad")

    def __getitem__(self, name):
        """The newest host of that name."""
        return next(host for host in reversed(self.all) if host.name == name)

    def add(self, name, server=None, number=None, packages=True):
        """A booted host at 192.0.2.NUMBER. Without a server it has the arbiter's package; with packages=False none of ours."""
        host = Host(name, server, number or NUMBERS[name], self.switch, self.families, self.routed)
        self.all.append(host)
        host.provide(packages)
        return host

    def destroy(self, host):
        """With its disk. Its name and address are free afterwards."""
        host.remove()
        self.all.remove(host)

    def make_router(self):
        """Of the clients' host."""
        self.on_client("sh", "-ec", "ip link set lo up; cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 | tee conf/*/send_redirects")

    def without_vip(self, routed=True):
        """Before any host is added: clusters get no virtual IP, and clients use HAProxy at CLIENT, which asks the gates."""
        self.routed = routed
        self.make_router()
        text = "defaults\n timeout connect 1s\n timeout client 1m\n timeout server 1m\n option httpchk GET /primary\n source %s\n" % CLIENT
        for port in (3306, 5432, 11300):
            text += "listen on%d\n bind %s:%d\n default-server check port 8008 inter 500 fall 1 rise 1 on-marked-down shutdown-sessions\n" % (
                port, CLIENT, port)
            text += "".join(" server s%d %s:%d\n" % (n, (ROUTED if routed else "192.0.2.%d") % n, port) for n in (11, 12, 14, 32))
        with open(self.notes + ".haproxy", "w") as f:
            f.write(text)
        self.balancer = subprocess.Popen(["ip", "netns", "exec", self.switch, "haproxy", "-q", "-db", "-f", f.name])

    def set_up(self, first, *others, options=None):
        print(first.shell("mhactl setup --cluster shop " + (options or ("--no-vip" if self.balancer else "--vip " + VIP))))
        for host in others:
            print(host.shell(join_line(first.shell("mhactl invite" + ("" if host.server else " --arbiter")))))

    def cluster(self, server, names=("db1", "db2", "arb"), prepare=None):
        """prepare: called with each database host before anything is set up."""
        made = [self.add(name, None if name == "arb" else server) for name in names]
        for host in made:
            if prepare and host.server:
                prepare(host)
        made[0].create_application()
        self.set_up(*made)
        self.wait_redundant()
        self.start_application()
        return made

    def primary(self):
        def serving():
            for host in self.all:
                status = host.server and host.status()
                if status and status["vip"] and status["vip"]["holder"] == host.name:
                    return host
                if status and not status["vip"] and status["serving"] and status["primary"]["node"] == host.name:
                    return host
        return wait_for("a host serves as the primary", serving, 120, 0.5)

    def wait_redundant(self):
        """The primary, once any one member may fail."""
        wait_for("the cluster is redundant", lambda: not self.primary().try_("mhactl", "status", "--redundant").returncode, 180, 0.5)
        return self.primary()

    def on_client(self, *command):
        """Runs one of this machine's programs at the address CLIENT."""
        return systems.sh("ip", "netns", "exec", self.switch, *command)

    def answers_at(self, address):
        """The name of the host whose server a client gets there; None: there is none."""
        host = next(host for host in self.all if host.server)
        question = "import application, sys; application.connect(*sys.argv[1:3], int(sys.argv[3])).cursor().execute('SELECT 1')"
        with contextlib.suppress(machines.BedError):
            self.on_client("env", "-C", machines.HERE, sys.executable, "-Bc", question, host.server, address, str(host.port))
            return self.holder(address)

    def holder(self, address):
        """The name of the host that has the address; None: none, or several."""
        names = [host.name for host in self.all if not host.ended() and " %s/" % address in host.shell("ip -o address")]
        return names[0] if len(names) == 1 else None

    def wait_served(self, address, host):
        wait_for("%s serves at %s" % (host.name, address), lambda: self.answers_at(address) == host.name, 60, 0.2)

    def start_application(self, *addresses):
        """It writes until the test ends: to the first of the addresses that works, by default the virtual IP."""
        self.stop_application()
        host = next(host for host in self.all if host.server)
        self.application = subprocess.Popen(["ip", "netns", "exec", self.switch, sys.executable, os.path.join(machines.HERE, "application.py"),
                                             host.server, str(host.port), self.notes, *(addresses or [CLIENT if self.balancer else VIP])])
        self.wait_acknowledged()

    def stop_application(self):
        if self.application:
            self.application.kill()
            self.application.wait()

    def writes(self):
        return evidence.Writes(self.notes)

    def wait_acknowledged(self):
        since = wire.now_ns()
        wait_for("a write is acknowledged", lambda: self.writes().first_ack_after(since), 60, 0.2)

    def assert_nothing_lost(self):
        """The application can write, and the primary has every row that was acknowledged to it."""
        self.wait_acknowledged()
        acknowledged = self.writes().keys
        missing = acknowledged - {int(k) for k in self.primary().sql("SELECT k FROM writes", "shop").split()}
        assert not missing, "%d of %d acknowledged rows are missing" % (len(missing), len(acknowledged))

    def describe(self):
        script = ("mhactl status; mhactl check; journalctl --no-pager --no-hostname -n 40 -u 'mha4rdb-*'; "
                  "journalctl --no-pager --no-hostname -q -n 15 -u 'postgresql*' -u mariadb -u mysql; "
                  "tail -n 15 /var/log/postgresql/*.log 2>/dev/null")
        running = ["== %s\n%s" % (host.name, host.try_("sh", "-c", script).stdout) for host in self.all if not host.ended()]
        return "".join(running) + "== the application's last errors\n%s\n" % self.writes().failures[-2:]

    def end(self):
        self.stop_application()
        if self.balancer:
            self.balancer.kill()
            self.balancer.wait()
            os.unlink(self.notes + ".haproxy")
        for host in self.all:
            host.remove()
        systems.sh("ip", "netns", "del", self.switch)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.notes)
