"""A whole cluster: two (or more) database hosts, an arbiter, a host for clients, one for the watcher."""

import contextlib
import glob
import json
import os
import signal
import socket
import subprocess
import sys
import time

from . import evidence, faults, rows, settings, wal, wire
from .galera import Galera
from .host import BedError, Host, Switch, wait_for
from .mariadb import MariaDB
from .mysql import MySQL
from .network import NETWORKS
from .postgresql import PostgreSQL
from .server import APP_USER, ERRORS, create_schema
from .settings import VIP  # noqa: F401
from .sites import DELAY_MS, Site, SiteSwitch, acknowledgers

KINDS = {"mariadb": MariaDB, "mysql": MySQL, "postgresql": PostgreSQL}
EVERY_KIND = {**KINDS, "galera": Galera}  # Galera has tests of its own
ONE_DISK = ("data", "agent")  # as where all lies below /var
HERE = os.path.dirname(os.path.abspath(__file__))


class Node:
    """One member: its host, and for a data node its server."""

    def __init__(self, cluster, name, octet, arbiter):
        self.cluster, self.name, self.arbiter = cluster, name, arbiter
        self.site = cluster.sites[cluster.switch.site_of[name]] if cluster.sites else None
        self.disk = faults.Disk(cluster.run, name, cluster.disk_mb, cluster.disk_folders) if cluster.disk_mb and not arbiter else None
        self.clock = faults.Clock(cluster.run, name) if cluster.clocks else None
        self.host = Host(cluster.run, name, octet, cluster.switch)
        self.server = None if arbiter else cluster.server_class(self.host, octet, cluster.data_names, cluster.server_extra, self.clock)
        self.daemons = ["arbiter"] if arbiter else ["vipd", "agent"]
        self.helpers = []  # what systemd would start at a connection
        self.lists = None  # the names in its file's `nodes`; None: all that are there at first

    @property
    def control(self):
        return os.path.join(self.host.dir, "arbiter-run/arbiter.sock" if self.arbiter else "agent-run/agent.sock")

    def start(self):
        """As a boot does: the programs. The agent starts the server, in the way that fits (its own unit is disabled)."""
        for service in self.helpers + self.daemons:
            self.host.start(service)

    def power_off(self):
        self.cluster.watch_down(self)
        self.host.power_off()

    def power_on(self):
        self.host.power_on()
        self.cluster.watch_up(self)
        self.start()


class Cluster:
    """`kind` of server; data nodes; the arbiter's name or None. database_extra, agent_extra: lines for agent.conf, within the database group
    and outside; server_extra: for the server's configuration. disk_mb: each server's files lie on a disk of their own (node.disk), that can
    be filled, frozen and broken; with ONE_DISK the agent's, too. clocks: each member has a wall clock of its own (node.clock).
    server_class: a variant of the kind's.
    network: a name of network.py. additional, readers: for those lists of the vip group; each is an address, with or without a prefix length,
    on eth0, or (address, interface). vip_extra: further lines for that group. spare: addresses that only vipd.conf has.
    full_key: the arbiter has the cluster's key, as it always has with an earlier release.
    verified: the servers have certificates of .authority, which the members verify.
    sites, distant, delay_ms, sites_told: see sites.py."""

    def __new__(cls, run=None, kind="mariadb", *_arguments, **_options):
        from .galera_cluster import GaleraCluster  # it imports this file
        return super().__new__(GaleraCluster if cls is Cluster and kind == "galera" else cls)

    def __init__(self, run, kind="mariadb", profile="lan", data=("db1", "db2"), arbiter="arb", log_level="info", database_extra="",
                 agent_extra="", rejoin="auto", server_extra="", disk_mb=0, disk_folders=("data",), clocks=False, powercut=False,
                 server_class=None, trace=bool(os.environ.get("MHA_TRACE")), network=None, additional=(), readers=(),
                 vip_extra="", spare=(), full_key=False, verified=False, sites=None, distant=None, delay_ms=DELAY_MS, sites_told=True):
        if network:
            run.network = NETWORKS[network]
        self.places = {}  # address -> (address/length, interface), as in vipd.conf
        self.vip, *self.additional = [self._place(given) for given in (*run.network.vips, *additional)]
        self.readers, self.vip_extra = [self._place(given) for given in readers], vip_extra
        for given in spare:
            self._place(given)
        self.authority = settings.new_authority() if verified else None
        self.server_class = server_class or EVERY_KIND[kind]
        self.pace_ms, self.port = EVERY_KIND[kind].PACE_MS, EVERY_KIND[kind].PORT
        self.kind, self.app_password = kind, EVERY_KIND[kind].APP_PASSWORD
        self.powercut, self.trace, self.disk_mb, self.disk_folders, self.clocks = powercut, trace, disk_mb, disk_folders, clocks
        self.run, self.profile, self.log_level = run, profile, log_level
        self.database_extra, self.server_extra = database_extra, server_extra
        self.agent_extra = agent_extra + 'rejoin = "%s";\n' % rejoin
        self.data_names = tuple(data)
        self.full_key = full_key or not os.path.exists(os.path.join(run.packages.tree, "client/ctl/ctl_key_arbiter.c"))
        # Where commits wait for nobody, the primary is alone in its sync set.
        self.sync_size = 1 if "available" in agent_extra else len(data[:EVERY_KIND[kind].SYNC_SET_MAX])
        if disk_mb:
            faults.own_mounts()
        self.sites, self.sites_told = {name: Site(self, name, name == distant) for name in sites or ()}, sites_told
        self.switch = SiteSwitch(run, sites, delay_ms) if sites else Switch(run)
        self.nodes = {name: Node(self, name, 11 + i, False) for i, name in enumerate(data)}
        if arbiter:
            self.nodes[arbiter] = Node(self, arbiter, 11 + len(data), True)
        self.data = [n for n in self.nodes.values() if not n.arbiter]
        self.arbiter = self.nodes.get(arbiter)
        self.client = Host(run, "app", 100, self.switch)
        self.watcher = Host(run, "watch", 101, self.switch)
        self.watch = None
        self.watch_notes = os.path.join(run.dir, "watch.notes")
        self.writer_notes = os.path.join(self.client.dir, "writes.notes")
        self.configure()

    def __getitem__(self, name):
        return self.nodes[name]

    # -- configuration --

    def _place(self, given):
        text, interface = (given, "eth0") if isinstance(given, str) else given
        address, _, length = text.partition("/")
        self.places[address] = ("%s/%s" % (address, length or (128 if ":" in address else 32)), interface)
        return address

    def mhactl(self, *arguments, node=None, timeout_s=60.0, piped=None):
        command = [node.host.program("mhactl"), "-s", node.control] if node else [self.run.program("mhactl")]
        return subprocess.run(command + list(arguments), input=piped, text=True, capture_output=True, timeout=timeout_s)

    def configure(self):
        key = os.path.join(self.run.dir, "cluster.key")
        result = self.mhactl("key", "generate", "-o", key)
        if result.returncode != 0:
            raise BedError("mhactl key generate: " + result.stderr)
        with open(key) as f:
            self.key = f.read()
        self.arbiter_key = self.key if self.full_key else self.derive_key(key)
        for node in self.nodes.values():
            settings.configure(self, node)

    def derive_key(self, path):
        """The arbiter's, of the cluster's key in that file."""
        result = self.mhactl("key", "arbiter", path, "--cluster", "shop")
        if result.returncode != 0:
            raise BedError("mhactl key arbiter: " + result.stderr)
        return result.stdout

    def trace_path(self, node):
        return os.path.join(node.host.dir, "trace", "trace")

    def replay(self, path):
        """What the pure code says to a trace: (exit status, the difference or a summary)."""
        result = subprocess.run([self.run.program("tests/sim/replay_trace"), path], text=True, capture_output=True,
                                timeout=120)
        return result.returncode, result.stdout + result.stderr

    def differences(self):
        """Of all members' traces, while they are written or after: what the pure code does not say again."""
        found = [self.replay(self.trace_path(n)) for n in self.nodes.values() if os.path.exists(self.trace_path(n))]
        return [text for status, text in found if status != 0]

    def kill_members(self, nodes):
        """Their agents or arbiters die in the same moment, and are gone when it returns."""
        for node in nodes:
            node.host.signal(node.daemons[-1], signal.SIGKILL)
        for node in nodes:
            node.host.kill(node.daemons[-1])

    def power_cut(self, nodes):
        """The same, and what they wrote to their logs without syncing it is gone; the rest of their hosts lives. Needs powercut=True."""
        self.kill_members([n for n in nodes if n.host.running(n.daemons[-1])])
        for node in nodes:
            for path in glob.glob(os.path.join(node.host.dir, "undo", "*.undo")):
                wal.undo(path, os.path.join(node.host.dir, node.daemons[-1], os.path.basename(path)[:-len(".undo")]))
                os.unlink(path)

    def arm(self, node):
        """The member dies at its next sync of the log, before the sync; dead() tells when."""
        open(os.path.join(node.host.dir, "undo", "armed"), "w").close()
        os.chown(os.path.join(node.host.dir, "undo", "armed"), *[os.stat(os.path.join(node.host.dir, "undo")).st_uid] * 2)

    def dead(self, node):
        return not node.host.running(node.daemons[-1])

    def add_data_host(self, name, lists, site=None):
        """A further host, set up as the others, with `lists` in its file's `nodes`. Nothing on it is started, and the others' files do not
        name it."""
        self.data_names += (name,)
        if site:
            self.switch.site_of[name] = site
        node = self.nodes[name] = Node(self, name, 11 + len(self.nodes), False)
        node.lists = lists
        self.data.append(node)
        self.sync_size = len(self.data[:EVERY_KIND[self.kind].SYNC_SET_MAX])
        settings.configure(self, node)
        self.watch_up(node)
        return node

    # -- life --

    def start(self):
        for node in self.nodes.values():
            node.start()

    def first_start(self):
        self.start()

    def begin(self, writer=True, pace_ms=None, sync_timeout_s=60):
        """Start everything, wait until it serves, make the tables, watch, write."""
        self.start_watch()
        self.first_start()
        self.wait_primary(60)
        wait_for("the tables can be made", lambda: self._try_schema(), 20)
        self.wait_in_sync(sync_timeout_s)
        if writer:
            self.start_writer(pace_ms)
        return self.wait_primary(60)

    def _try_schema(self):
        try:
            create_schema(self.primary().server)
            return True
        except ERRORS + (AttributeError,):
            return False

    def start_watch(self):
        self.watch = self.run.spawn(
            [sys.executable, os.path.join(HERE, "watch.py"), self.vip, str(self.watcher.pid),
             self.watcher.address6 if ":" in self.vip else self.watcher.address4, APP_USER, self.app_password, self.watch_notes],
            env={"BED_TRY_EVERY_MS": str(self.pace_ms * 5), "BED_PORT": str(self.port), **os.environ},
            stdin=subprocess.PIPE, text=True, stderr=open(os.path.join(self.run.dir, "watch.log"), "w"))
        for node in self.data:
            self.watch_up(node)

    def _tell_watch(self, *words):
        if self.watch:
            self.watch.stdin.write(" ".join(str(w) for w in words) + "\n")
            self.watch.stdin.flush()

    def watch_up(self, node):
        if node.server:
            self._tell_watch("up", node.name, node.host.pid, node.host.address)

    def watch_down(self, node):
        if node.server:
            self._tell_watch("down", node.name)

    def start_writer(self, pace_ms=None, address=None, keys_above=0):
        pace_ms, address = pace_ms or self.pace_ms, address or self.vip
        self.client.service("writer", [
            sys.executable, os.path.join(HERE, "writer.py"), address, str(self.port), APP_USER, self.app_password, self.writer_notes,
            str(pace_ms)], env={"BED_KEYS_ABOVE": keys_above, **self.server_class.CLIENT_ENVIRONMENT})
        self.client.start("writer")
        self.wait_acknowledged(wire.now_ns(), 20)

    def stop_writer(self):
        self.client.stop("writer")

    # -- what is seen --

    def writes(self):
        return evidence.Writes(self.writer_notes)

    def sights(self):
        return evidence.Sights(self.watch_notes)

    def status(self, node=None):
        """The product's own word: for waiting and for messages, never for a verdict."""
        for candidate in [node] if node else self.nodes.values():
            if not os.path.exists(candidate.control):
                continue
            try:
                result = self.mhactl("-o", "json", "--timeout", "1000", "status", node=candidate, timeout_s=5)
                return json.loads(result.stdout)
            except (ValueError, subprocess.TimeoutExpired):
                continue
        return None

    def data_status(self):
        for node in self.data:
            status = self.status(node) if node.host.pid else None
            if status and status.get("quorum"):
                return status
        return None

    def known_status(self):
        return wait_for("a data host tells of a quorum", self.data_status)

    def wait_feature_level(self, level, timeout_s=30):
        """A new cluster raises it after some calm seconds; restarts and pauses put that off."""
        wait_for("feature level %d is in force" % level, lambda: (self.known_status().get("feature_level") or 1) >= level, timeout_s, 0.2)

    def primary(self):
        """From outside: the data node that has the VIP and whose server is writable; None if that is not one."""
        holders = self.holders()
        if len(holders) != 1:
            return None
        try:
            return holders[0] if holders[0].server.writable() else None
        except ERRORS:
            return None

    def others(self, node):
        return [n for n in self.data if n is not node]

    def other(self, node):
        """Another data node; with three of them one that acknowledges, as the cluster says."""
        others = self.others(node)
        if len(others) > 1:
            status = self.data_status() or {"nodes": []}
            members = {n["name"] for n in status["nodes"] if n["in_sync"]}
            others.sort(key=lambda n: n.name not in members)
        return others[0]

    def holders(self, address=None):
        return [n for n in self.data if self.has_vip(n, address)]

    def has_vip(self, node, address=None):
        """Its kernel takes it (by default the VIP) for one of its own addresses: somebody may listen there."""
        address = address or self.vip
        if not node.host.pid:
            return False
        try:
            with contextlib.closing(wire.socket_in(node.host.pid, wire.family_of(address), socket.SOCK_DGRAM)) as anybody:
                anybody.bind((address, 0))
                return True
        except OSError:
            return False

    # -- waiting --

    def wait_primary(self, timeout_s=30.0, but=None):
        def found():
            primary = self.primary()
            return primary if primary and primary is not but else None
        try:
            return wait_for("a primary serves", found, timeout_s)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.describe())) from None

    @staticmethod
    def stays_in_sync(told, primary):
        """A member that the leader last saw in trouble may be dropped in the next moment, though its server is well again."""
        return told["in_sync"] and (told["name"] == primary.name or told["reachable"] and bool((told["database"] or {}).get("receiving")))

    def wait_in_sync(self, timeout_s=60.0, least=None):
        """All data hosts (or `least` of them) but the primary replicate from it, and its commits wait for them; and the cluster says
        that as many are in its sync set as its database can wait for. With sites, nobody else is in it than those that they call for."""
        least = least or len(self.data)
        by_site = self.sites and self.sites_told and self.kind != "galera"

        def ready():
            primary = self.primary()
            if not primary:
                return False
            replicas = [n for n in self.data if n is not primary and n.server.replicating_from(primary.server)]
            if len(replicas) + 1 < least:
                return False
            wanted = [n.name for n in ([primary] + acknowledgers(primary, replicas) if by_site else self.data)]
            members = min(least, self.sync_size, len(wanted))
            if members > 1 and not primary.server.commits_wait():
                return False
            status = self.status(primary) or self.data_status()
            if by_site and status and any(n["in_sync"] and n["name"] not in wanted for n in status["nodes"]):
                return False
            return bool(status) and status["quorum"] and sum(self.stays_in_sync(n, primary) for n in status["nodes"]) >= members

        def quietly():
            try:
                return ready()
            except ERRORS + (KeyError,):
                return False
        try:
            wait_for("%d servers are in sync" % least, quietly, timeout_s, 0.05)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.describe())) from None

    def wait_sites_known(self):
        """A new cluster records them only some seconds after its start, and may have the right sync set by chance until then."""
        wait_for("the sites are recorded", lambda: all(" %s is in the " % name in self.data[0].host.log("agent") for name in self.nodes), 60, 0.1)
        self.wait_in_sync()

    def wait_acknowledged(self, since_ns, timeout_s=30.0, count=1):
        """The writer had `count` statements acknowledged that it sent after `since_ns`."""
        def written():
            return sum(a.sent > since_ns for a in self.writes().acks[-2000:]) >= count
        try:
            wait_for("the writer is acknowledged", written, timeout_s)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.describe())) from None

    def describe(self):
        """For a person who looks at a failure."""
        parts = []
        for node in self.nodes.values():
            parts.append("== %s: %s" % (node.name, "; ".join(
                "%s %s" % (d, node.host.status(d)) for d in ["database"] * bool(node.server) + node.daemons)
                if node.host.pid else "off"))
            if node.host.pid and os.path.exists(node.control):
                try:
                    result = self.mhactl("--timeout", "1000", "status", node=node, timeout_s=5)
                    parts.append(result.stdout + result.stderr)
                except subprocess.TimeoutExpired:
                    parts.append("mhactl: no answer")
            parts += self._describe_server(node)
            for log in ["agent", "vipd", "arbiter", "garbd", "backup", "jobs", "database"]:
                tail = node.host.log(log).splitlines()[-25:]
                if tail:
                    parts.append("-- %s.log\n%s" % (log, "\n".join(tail)))
        return "\n".join(parts)

    def _describe_server(self, node):
        try:
            return ["-- server: writable=%s, at %s" % (node.server.writable(), node.server.position()),
                    "-- replica: %s" % node.server.replica()] + [
                "-- session: %s" % " ".join(str(v) for v in row.values()) for row in node.server.sessions()]
        except ERRORS + (AttributeError,) as e:
            return ["-- server: %s" % e] if node.server else []

    # -- verdicts --

    def sanitizer_reports(self):
        reports = []
        for path in glob.glob(os.path.join(self.run.dir, "*", "log", "sanitizer.*")):
            with open(path, errors="replace") as f:
                reports.append("%s:\n%s" % (path, f.read()[:4000]))
        return reports

    def damage(self):
        """Corrupt tables and indexes, by each server's own check; one that cannot be checked counts too. If there are any, the run's
        directory is kept."""
        primary, found = self.primary(), []
        for node in sorted(self.data, key=lambda n: n is not primary):
            try:
                texts = node.server.damage()
            except (BedError, *ERRORS) as e:
                texts = ["its tables cannot be checked: %s" % e]
            found += ["%s: %s" % (node.name, text) for text in texts[:10]]
            if texts:
                self.run.keep = True
                found.append("%s: kept: %s" % (node.name, ", ".join([node.server.datadir] + node.server.killed_copies())))
        return found

    def end_writing(self):
        """Stops the writer, lets what it was told be noted, and gives the servers the time to agree."""
        if self.client.running("writer"):
            self.stop_writer()
        if self.watch:
            self.watch.stdin.close()
            self.watch.wait(10)
            self.watch = None

    def wait_settled(self, rejoined=True, timeout_s=60):
        """All servers (or the primary alone) hold the same; returns their nodes, the primary first."""
        def settled():
            try:
                primary = self.primary()
                others = [n for n in self.data if n is not primary and rejoined]
                if primary and all(n.server.same_as(primary.server) for n in others):
                    return [primary] + others
            except ERRORS:
                pass
            return None
        try:
            return wait_for("the servers hold the same", settled, timeout_s)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.describe())) from None

    def harm(self, rejoined=True, only_kernel_since=None):
        """To data, to the rule that there is one writer, or to a program's memory: a list of what was seen of it from outside."""
        self.end_writing()
        time.sleep(0.1)
        problems = []
        writes, sights = self.writes(), self.sights()
        settled = self.wait_settled(rejoined)
        for node in settled:
            lost = rows.missing(node.server, writes, sights)
            if lost:
                problems.append("%s misses %d acknowledged rows: %s" % (node.name, len(lost), ", ".join(lost[:10])))
        problems += sights.two_addresses(only_kernel_since)[:5] + sights.two_writers()[:5]
        problems += EVERY_KIND[self.kind].quarrels([n.server for n in settled])[:5]
        return problems + self.sanitizer_reports()

    def judge(self, rejoined=True, blind_limit_ms=1500, only_kernel_since=None):
        """Everything that must hold at the end of any scenario, seen from outside: a list of what does not."""
        problems = self.harm(rejoined, only_kernel_since)
        blind_ms = self.sights().blind_ms()
        if blind_ms > blind_limit_ms:
            problems.append("the watcher itself stood still for %.0f ms" % blind_ms)
        return problems + self.unexplained()

    def unexplained(self):
        """Changes of primary of which the status, or each data host's log, does not say why."""
        logs = "".join(n.host.log("agent") for n in self.data)
        return ["no reason is told for change %d" % c["id"] for c in self.known_status()["history"]
                if not c["reason"] or ", epoch %d: %s\n" % (c["epoch"], c["reason"]) not in logs]


def sleep_ms(ms):
    """The passing of time itself is what is wanted here, not the wait for something."""
    time.sleep(ms / 1000)
