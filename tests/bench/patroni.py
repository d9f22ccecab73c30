"""Debian's Patroni on hosts of the bed, laid out as our clusters are: two database hosts, and a third that only votes. All three run etcd."""

import json
import os
import re
import shutil
import signal
import sys
import time

from bed import postgresql
from bed.cluster import sleep_ms
from bed.host import REPOSITORY, BedError, Host, Switch, wait_for
from bed.postgresql import NOBODY, SUPERUSER, PostgreSQL
from bed.server import APP_USER, ERRORS, REPLICATION_PASSWORD

UNPACKED = os.path.join(REPOSITORY, "build", "tools", "patroni", "usr")  # by tests/bench.mk
CLUSTER = "shop"
REPLICATION_USER = "replicator"
ETCD_CLIENT_PORT, ETCD_PEER_PORT, REST_PORT = 2379, 2380, 8008
DEFAULTS = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10, "primary_start_timeout": 300, "synchronous_mode": False}
LOOP_ENDED = re.compile(r"(?m)^([\d.]+) INFO no action\. I am \(\w+\), the leader with the lock$")


def version():
    with open(os.path.join(UNPACKED, "lib/python3/dist-packages/patroni/version.py")) as f:
        return re.search(r"__version__ = '(.*)'", f.read())[1]


def tuned():
    """The shortest times that it works with and that keep its rule, loop_wait + 2 * retry_timeout <= ttl. A dead server is not restarted but
    replaced, which is quicker. Commits wait for the replica, as ours do."""
    has_minimums = [int(number) for number in version().split(".")[:2]] >= [3, 2]
    ttl, retry_timeout = (20, 3) if has_minimums else (5, 2)  # with a retry_timeout of 1 it never takes the leader's lock
    return {"ttl": ttl, "loop_wait": 1, "retry_timeout": retry_timeout, "primary_start_timeout": 0, "synchronous_mode": True}


class Member:
    """A database host."""

    def __init__(self, host, usr, settings):
        self.host, self.name, run = host, host.name, host.run
        self.home = host.directory("patroni", NOBODY if run.users.separate else 0)
        self.config_file = host.file("etc/patroni.yml", json.dumps(self.configuration(settings), indent=2))
        self.environment = {"PYTHONPATH": usr + "/lib/python3/dist-packages", "HOME": self.home, "PGUSER": SUPERUSER}
        host.service("patroni", postgresql.not_as_root(run) + ["env", "--chdir=" + self.home, sys.executable, usr + "/bin/patroni", self.config_file],
                     uid=NOBODY, env=self.environment)

    def configuration(self, settings):
        address, subnet = self.host.address4, self.host.address4 + "/24"
        return {
            "scope": CLUSTER, "name": self.name,
            "log": {"format": "%(created)f %(levelname)s %(message)s"},
            "restapi": dict.fromkeys(("listen", "connect_address"), "%s:%d" % (address, REST_PORT)),
            # Its own host's etcd and no other, so that it never waits for one on a dead host.
            "etcd3": {"host": "%s:%d" % (address, ETCD_CLIENT_PORT), "use_proxies": True},
            "watchdog": {"mode": "off"},  # it would be this machine's
            "bootstrap": {"dcs": {**settings, "postgresql": {"use_pg_rewind": True}}, "initdb": [{"encoding": "UTF8"}, "no-locale"]},
            "postgresql": {
                **dict.fromkeys(("listen", "connect_address"), "%s:%d" % (address, PostgreSQL.PORT)),
                "bin_dir": postgresql.tool(""), "data_dir": self.home + "/data", "pgpass": self.home + "/pgpass", "use_unix_socket": True,
                "authentication": {"superuser": {"username": SUPERUSER, "password": REPLICATION_PASSWORD},
                                   "replication": {"username": REPLICATION_USER, "password": REPLICATION_PASSWORD}},
                "basebackup": {"checkpoint": "fast"},
                "parameters": {"unix_socket_directories": self.home, "dynamic_shared_memory_type": "sysv"},  # as for the bed's own servers
                "pg_hba": ["local all all trust", "local replication all trust", "host all %s all password" % APP_USER,
                           "host all all %s scram-sha-256" % subnet, "host replication all %s scram-sha-256" % subnet]}}

    def query(self, *statements, timeout_s=5.0):
        return postgresql.run_all(postgresql.connect(timeout_s, host=self.home, user=SUPERUSER, dbname="postgres"), statements)

    def promoted(self):
        return not self.query("SELECT pg_is_in_recovery() AS standby")[0]["standby"]

    def feeds(self, other, sync_state):
        try:
            return bool(self.query("SELECT 1 FROM pg_stat_replication WHERE application_name = '%s' AND state = 'streaming' AND sync_state = '%s'"
                                   % (other.name, sync_state)))
        except ERRORS:
            return False

    def kill_server(self):
        """All its processes, the postmaster first, as the bed kills ours."""
        postmaster = self.host.processes("postgres")[0]
        with open("/proc/%d/task/%d/children" % (postmaster, postmaster)) as f:
            children = [int(pid) for pid in f.read().split()]
        for pid in [postmaster] + children:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass

    def loops(self):
        """When it has ended a turn of its loop as a leader with nothing to do, by the wall clock."""
        return [float(ended) for ended in LOOP_ENDED.findall(self.host.log("patroni"))]


class Patroni:
    """settings: of its dynamic configuration."""

    def __init__(self, run, settings):
        self.settings = settings
        self.usr = shutil.copytree(UNPACKED, os.path.join(run.dir, "patroni"), symlinks=True)  # its user need not be able to read the repository
        switch = Switch(run)
        self.hosts = [Host(run, name, 11 + i, switch) for i, name in enumerate(("db1", "db2", "arb"))]
        self.data = [Member(host, self.usr, settings) for host in self.hosts[:2]]
        self.client = Host(run, "app", 100, switch)

    def begin(self):
        for host in self.hosts:
            self.start_etcd(host)
        for host in self.hosts:
            wait_for("etcd serves on " + host.name, lambda: "ready to serve client requests" in host.log("etcd"))
        for member in self.data:
            member.host.start("patroni")
        self.wait_in_sync().query("CREATE ROLE %s LOGIN PASSWORD '%s'" % (APP_USER, PostgreSQL.APP_PASSWORD), *PostgreSQL.TABLES)

    def start_etcd(self, host):
        def url(of, port):
            return "http://%s:%d" % (of.address4, port)

        clients, peers = url(host, ETCD_CLIENT_PORT), url(host, ETCD_PEER_PORT)
        data = host.directory("etcd", NOBODY if host.run.users.separate else 0, 0o700)
        host.service("etcd", [self.usr + "/bin/etcd", "--name=" + host.name, "--data-dir=" + data,
                              "--listen-client-urls=" + clients, "--advertise-client-urls=" + clients,
                              "--listen-peer-urls=" + peers, "--initial-advertise-peer-urls=" + peers,
                              "--initial-cluster=" + ",".join("%s=%s" % (h.name, url(h, ETCD_PEER_PORT)) for h in self.hosts)], uid=NOBODY)
        host.start("etcd")

    def other(self, member):
        return next(m for m in self.data if m is not member)

    def patronictl(self, member, *arguments):
        return member.host.run_command(sys.executable, self.usr + "/bin/patronictl", "-c", member.config_file, *arguments,
                                       env={"PATH": os.environ["PATH"], **member.environment}, timeout=120)

    def wait_in_sync(self):
        """Until the replica streams, and Patroni knows it and would promote it. Returns the primary."""
        state, role = ("sync", "Sync Standby") if self.settings["synchronous_mode"] else ("async", "Replica")

        def ready():
            primary = next((m for m in self.data if m.feeds(self.other(m), state)), None)
            if not primary:
                return None
            listed = json.loads(self.patronictl(primary, "list", "--format=json").stdout or "[]")
            roles = {m["Member"]: m["Role"] for m in listed if m["State"] in ("running", "streaming")}
            return primary if roles == {primary.name: "Leader", self.other(primary).name: role} else None

        try:
            return wait_for("Patroni has a leader and a replica", ready, 120, 0.2)
        except BedError as e:
            raise BedError("%s\n%s" % (e, "\n".join("-- %s\n%s" % (m.name, m.host.log("patroni")[-3000:]) for m in self.data))) from None

    def wait_phase(self, leader, share):
        """Until this share of the leader's loop_wait has passed: it looks at its server and renews its lock once in each."""
        loop_wait = self.settings["loop_wait"]
        ended = wait_for("the leader has nothing to do", lambda: [t for t in leader.loops() if t > time.time() - loop_wait], 60)[-1]
        sleep_ms(1000 * ((ended + share * loop_wait - time.time()) % loop_wait))

    def switch_over(self, new):
        result = self.patronictl(new, "switchover", CLUSTER, "--candidate", new.name, "--force")
        if "Successfully switched over" not in result.stdout:
            raise BedError("patronictl switchover: " + result.stdout + result.stderr)
