"""Everything that somebody who is no admin can see of a cluster."""

import contextlib
import glob
import os
import pathlib
import re
import subprocess

from bed.backup import Backups
from bed.galera_cluster import FORMS
from bed.host import REPOSITORY, wait_for
from bed.jobs import Queue
from test_gate import cluster_with_gates, dial
from test_gate_answers import answer

NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
VERBS = (["status"], ["history"], ["member", "list"], ["check"], ["config"], ["version"], ["job", "list"], ["schedule", "list"])

EVENTS = ("before_switchover", "failover_begun", "promoted", "demoted", "fenced", "failover_failed")
# Keeps all that a hook is given.
HOOK = '#!/bin/sh\nto=$(mktemp -d %s/XXXXXX) && cd "$to" && cat >input && printf "%%s\\0" "$@" >arguments && env -0 >new && mv new environment\n'


def routes():
    """Those that the gate's source names, so that a new one is looked at too. /events never ends."""
    source = "".join(pathlib.Path(REPOSITORY, "gate", name).read_text() for name in ("answer.c", "health.c"))
    api = ["/api/" + path for path in ("clusters-info", "cluster/shop", "problems", "replication-analysis", "audit-recovery", "health")]
    return sorted(set(re.findall(r'"(/[a-z-]*)"', source)) - {"/events"}) + api


def first_event(node):
    with contextlib.closing(dial(node.host)) as connection:
        connection.sendall(b"GET /events HTTP/1.1\r\nHost: x\r\n\r\n")
        seen = b""
        while not re.search(rb"data: .*\n", seen):
            seen += connection.recv(1 << 16) or b"data: \n"
        return seen


def add_hooks(node, uid):
    host = node.host
    script = host.file("etc/keep-all", HOOK % host.directory("told", uid), mode=0o755)
    hooks = ['{ on = "%s"; run = "%s"; }' % (event, script) for event in EVENTS] + ['{ on = "promoted"; run = "%s"; style = "mha-report"; }' % script]
    conf = 'observe_socket = "{0}/agent-run/observe.sock"; hooks_socket = "{1}/hooks.sock"; hooks_state = "{1}/state"; hooks = ({2});\n'
    conf = host.file("etc/hooks.conf", conf.format(host.dir, host.directory("hooks", uid), ", ".join(hooks)))
    host.service("hooks", [host.program("mha4rdb-hooks"), "-c", conf], uid)


class Onlookers:
    """A cluster with gates, hooks, a job queue and backups. `repository`: the name of their folder."""

    def __init__(self, make_cluster, kind, repository="backups", **options):
        options = {**(FORMS[2] if kind == "galera" else {"kind": kind}), "profile": "wan", "rejoin": "manual", **options}
        self.cluster = cluster = cluster_with_gates(make_cluster, **options)
        for node in cluster.data:
            with open(os.path.join(node.host.dir, "etc/agent.conf"), "a") as f:
                f.write('operate_socket = "{0}/agent-run/operate.sock"; hooks_socket = "{0}/hooks/hooks.sock";\n'.format(node.host.dir))
            add_hooks(node, cluster.run.users.client)
        os.mkdir(os.path.join(cluster.run.dir, repository))
        self.backups = Backups(cluster, os.path.join(cluster.run.dir, repository))
        self.primary = cluster.begin(writer=False)
        self.replica = next(node for node in cluster.data if node is not self.primary)
        for node in cluster.data:
            node.host.start("hooks")
            wait_for("the hooks know how things are", lambda: os.path.exists(node.host.dir + "/hooks/state"), 30)
        self.queue = Queue.on_cluster(cluster)

    def ask(self, node, role, *arguments):
        """A client's role is that of its socket."""
        path = node.control if role == "admin" else "%s/agent-run/%s.sock" % (node.host.dir, {"observer": "observe", "operator": "operate"}[role])
        command = NOBODY * (role == "observer") + [node.host.program("mhactl"), "-s", path]
        done = subprocess.run(command + list(arguments), capture_output=True, timeout=120)
        assert done.returncode in (0, 1), done
        return (done.stdout + done.stderr).decode()

    def answers(self, *more):
        """By where each was given. `more`: further commands."""
        seen = {}
        for node in self.cluster.data:
            for role in ("observer", "operator"):
                for verb in (*VERBS, *more):
                    for form in ([], ["-o", "json"]):
                        seen["%s: %s: %s" % (node.name, role, " ".join(form + verb))] = self.ask(node, role, *form, *verb)
            for route in routes():
                seen["%s: GET %s" % (node.name, route)] = answer(dial(node.host), b"GET %s HTTP/1.0\r\n\r\n" % route.encode()).decode()
            seen["%s: GET /events" % node.name] = first_event(node).decode(errors="replace")
        for verb in VERBS[:4]:
            seen["arbiter: " + " ".join(verb)] = self.ask(self.cluster.arbiter, "admin", "-o", "json", *verb)
        return seen

    def hooks_told(self):
        """For each run of a hook: its environment, its arguments and its standard input."""
        def words(path):
            return path.read_text().split("\0")[:-1]

        found = [path for node in self.cluster.data for path in pathlib.Path(node.host.dir, "told").glob("*/environment")]
        return [(dict(word.split("=", 1) for word in words(path)), words(path.with_name("arguments")), path.with_name("input").read_text())
                for path in found]

    def wait_hook(self, event):
        return wait_for("a hook is run for " + event, lambda: [run for run in self.hooks_told() if run[0]["MHA4RDB_EVENT"] == event], 60, 0.2)

    def files_with(self, word):
        """On the arbiter's host, in the repository, in the list of processes, and wherever any user may read. A service's log is the journal."""
        def search(user, *paths):
            command = [*user, "grep", "-rlsF", "-D", "skip", "-f", "-", *paths]
            return subprocess.run(command, input=word, text=True, capture_output=True).stdout.splitlines()

        public = [path for path in search(NOBODY, *(node.host.dir for node in self.cluster.data)) if not path.endswith(".log")]
        return public + search([], self.cluster.arbiter.host.dir, self.backups.repository, *glob.glob("/proc/[0-9]*/cmdline"))
