"""A cluster without a database: agents, the virtual IP and the job queue."""

import re

from .cluster import Cluster
from .host import wait_for
from .jobs import PORT, SCRIPTS, SERVICE, Client, Queue


class NoServer:
    """As much as the bed's files ask of one."""
    REPLICATION_USER, MODES, PORT = "", (), PORT

    def __init__(self, host, *_others):
        self.socket, self.datadir = host.dir + "/agent-run/jobs.sock", ""


class QueueCluster(Cluster):
    def __init__(self, run, **options):
        super().__init__(run, server_class=NoServer, rejoin="manual", **options)
        self.queue = Queue(run, [], self.client, port='allow = ["192.0.2.0/24", "127.0.0.1"];')
        self.queue.cluster = self
        for node in self.nodes.values():
            self.queue.add(node.host)
            if not node.arbiter:
                self.drop_database(node)
            node.server, node.helpers = None, [SCRIPTS, SERVICE]

    @staticmethod
    def drop_database(node):
        with open(node.host.dir + "/etc/agent.conf") as f:
            text = re.sub(r"(?ms)^(rebuild|database) = \{.*?^\};\n", "", f.read())
        node.host.file("etc/agent.conf", text + 'observe_socket = "%s/agent-run/observe.sock";\n' % node.host.dir +
                       'database = { kind = "none"; socket = "%s"; host = "%s"; };\n' % (node.server.socket, node.host.address))

    def connect(self, timeout_s=30):
        return Client(self.client, self.vip, timeout_s=timeout_s)

    def primary(self):
        """From outside: the one host that has the address, if the queue answers there."""
        holders = self.holders()
        try:
            client = self.connect(1) if len(holders) == 1 else None
            return holders[0] if client and client.ask("list-tube-used") and not client.close() else None
        except OSError:
            return None

    def wait_redundant(self):
        wait_for("the cluster is redundant", lambda: self.mhactl("status", "--redundant", node=self.wait_primary()).returncode == 0, 60, 0.2)
        return self.wait_primary()
