"""What Cluster(run, kind="galera", ...) makes. With an arbiter, garbd runs beside it."""

import signal

from . import galera
from .cluster import Cluster
from .host import BedError, wait_for
from .server import create_schema

# Options for Cluster, by the number of data nodes.
FORMS = {count: {"kind": "galera", "data": tuple("db%d" % (i + 1) for i in range(count)), "arbiter": "arb" if count == 2 else None}
         for count in (2, 3, 5)}
# As its unit does: garbd ends whenever it is alone.
RESTARTING = 'trap "kill -KILL 0" TERM; while :; do rm -f "$RUNTIME_DIRECTORY"/*; "$@" & wait $!; sleep 1; done'


class GaleraCluster(Cluster):
    """server_class=galera.FreshGalera: the servers have no common history, so all but one take an SST."""

    def configure(self):
        super().configure()
        if self.arbiter:
            self.configure_garbd()
            self.arbiter.helpers.append("garbd")

    def configure_garbd(self, plain=False, options=""):
        """For its next start: by the packages' script, or `plain` as an operator's own. `options`: Galera's, for the script."""
        host, uid = self.arbiter.host, self.run.users.arbiter
        folder = host.directory("garbd", uid)
        command = (["garbd", "--group", galera.NAME, "--address", galera.group_address(self.run, len(self.data)), "--workdir", folder]
                   if plain else ["/bin/sh", host.program("garbd-run"), "shop"])
        host.service("garbd", ["/bin/sh", "-c", RESTARTING, "sh", *command], uid, group_stop=signal.SIGTERM, env={
            "PATH": host.program("") + ":/usr/bin:/bin", "RUNTIME_DIRECTORY": folder, "ARBITER_SOCKET": self.arbiter.control,
            "GROUP": galera.NAME, "SERVER_PORT": galera.GROUP_PORT, "LISTEN_PORT": galera.GROUP_PORT, "OPTIONS": options,
            "ASAN_OPTIONS": "detect_leaks=0"})

    def first_start(self):
        running = any(node.server.answers() for node in self.data)
        self.start()
        if self.server_class.HAS_HISTORY and not running:
            self.init(self.data[0])
            self.wait_component(self.nodes.values())  # joins are quicker without load

    def init(self, node):
        """It is refused until the agents have met and know the positions."""
        answers = []

        def accepted():
            answers.append(self.mhactl("init", "--primary", node.name, node=node, timeout_s=120))
            if self.dead(node):
                raise BedError("the agent of %s has ended" % node.name)
            return answers[-1].returncode == 0 or node.server.bootstraps()
        try:
            wait_for("mhactl init is accepted", accepted, 90, 0.3)
        except BedError as e:
            raise BedError("%s: %s\n%s" % (e, answers[-1].stderr, self.describe())) from None

    def begin(self, writer=True, pace_ms=None, sync_timeout_s=180):
        return super().begin(writer, pace_ms, sync_timeout_s)

    def start_plain(self):
        """Galera alone, with the tables and every server writable. A later start() or begin() takes it over."""
        for count, node in enumerate(self.data, 1):
            node.server.start_plain("--read-only=0", *["--wsrep-new-cluster"] * (count == 1))
            self.wait_component(self.data[:count])
        if self.arbiter:
            self.configure_garbd(plain=True)
            self.arbiter.host.start("garbd")
            self.wait_component(self.nodes.values())
        create_schema(self.data[0].server)

    def _describe_server(self, node):
        """With what Galera knew when its members last failed to agree on a view, which the log's last lines do not reach."""
        _, expired, state = node.host.log("database").rpartition("install timer expired")
        return super()._describe_server(node) + (["-- " + expired + state[:4000]] if expired else [])

    def reported(self, node):
        """What its own agent says of Galera there: for waiting, never for a verdict."""
        nodes = (self.status(node) or {}).get("nodes", [])
        return next((told.get("galera") for told in nodes if told["name"] == node.name), None) or {}

    def wait_recovered(self, nodes):
        wait_for("they know their positions", lambda: all(self.reported(node).get("state") == "waiting" for node in nodes), 90, 0.2)

    def wait_component(self, nodes, timeout_s=180.0):
        """Exactly these are a Primary component, and synced, by the servers' own word. The arbiter stands for garbd."""
        def formed():
            first, *others = [node.server.component() for node in nodes if node.server]
            return first and first[2] == len(nodes) and all(other == first for other in others)
        try:
            wait_for("%s are the Primary component" % ", ".join(node.name for node in nodes), formed, timeout_s, 0.2)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.describe())) from None

    def wait_in_sync(self, timeout_s=180.0, least=None):
        """Without `least`, garbd is a member too, unless it is stopped."""
        if not least:
            self.wait_component([n for n in self.nodes.values() if n.server or n.host.pid and n.host.running("garbd")], timeout_s)
        super().wait_in_sync(timeout_s, least)

    @staticmethod
    def stays_in_sync(told, primary):
        return told["in_sync"]
