"""What many stories have in common: a change of primary, a return, a wait that is in vain, the words that the operator gets."""

import contextlib
import glob
import json
import os
import re
import signal
import tempfile
import threading
import time

from bed import wire
from bed.cluster import KINDS, sleep_ms
from bed.faults import halted
from bed.host import scratch, wait_for
from bed.server import ERRORS

ELECTION_MS = 1000  # of the profile `lan`


def gap_ms(cluster, since, until=None):
    begin, end = cluster.writes().gap_after(since, until)
    return (end - begin) / 1e6


class Stalls(threading.Thread):
    """How long small writes have waited for their turn and for the disk, which the hosts of all tests here share: what a bound in
    milliseconds must allow for."""

    def __init__(self):
        super().__init__(daemon=True)
        self.over, self.waited_s = threading.Event(), 0
        self.start()

    def run(self):
        with tempfile.TemporaryFile(dir=scratch()) as f:
            due = time.monotonic() + 0.02
            while not self.over.wait(0.02):
                os.pwrite(f.fileno(), bytes(4096), 0)
                os.fdatasync(f.fileno())
                late = time.monotonic() - due
                self.waited_s += late if late > 0.05 else 0
                due = time.monotonic() + 0.02

    def end_ms(self):
        self.over.set()
        self.join()
        return self.waited_s * 1000


def fail_over(cluster, act, timeout_s=30):
    """`act(old)` ends the primary's powers; returns the old one, the new one and the writer's gap in ms."""
    old = cluster.primary()
    event = wire.now_ns()
    act(old)
    new = cluster.wait_primary(timeout_s, but=old)
    cluster.wait_acknowledged(wire.now_ns())
    return old, new, gap_ms(cluster, event)


def disk_mb(kind):
    return KINDS[kind].DISK_MB


def stop_agent(node):
    node.host.stop("agent")
    wait_for("its dbworker is gone", lambda: not node.host.processes("mha4rdb-dbworker"), 20)


def errant(node, name="errant"):
    """A transaction of its own, as an administrator can make it on a replica whose agent is down."""
    stop_agent(node)
    if not node.host.running("database"):
        node.server.start()
    node.server.make_errant(name)
    node.host.start("agent")


def last_change(cluster):
    """The newest change of primary, as the cluster's history tells it."""
    return cluster.known_status()["history"][-1]


def history(cluster, asked=None):
    """As an operator reads it, on any node."""
    return json.loads(cluster.mhactl("-o", "json", "history", node=asked or cluster.data[0]).stdout)


PHASES = ("detected", "elected", "frozen", "drained", "promoted", "announced")


def recorded(cluster, kind, old, new, why):
    """The newest change of primary is kept with its number, its phases and why it was made (in one of these words), the same on every data
    host that is up; and the log of who carried it out tells it in the same words. Returns it."""
    def kept():
        changes = history(cluster, new)
        return changes[-1] if changes and changes[-1]["complete"] else None

    change = wait_for("the change is complete in the history", kept, 20)
    assert (change["kind"], change["from"], change["to"]) == (kind, old.name, new.name), change
    assert any(w in change["reason"] for w in why), change
    assert change["reason"].startswith("%s was the primary: " % old.name), change
    phases = change["phases_us"]
    assert all(phases[p] is not None for p in PHASES) and phases["promoted"] > 0, change
    assert phases["total"] == sum(phases[p] for p in PHASES), change
    assert "%s %d: %s -> %s, epoch %d: %s\n" % (kind, change["id"], old.name, new.name, change["epoch"], change["reason"]) in new.host.log("agent")
    assert "phases of epoch %d in ms: " % change["epoch"] in new.host.log("agent")

    def kept_by(node):
        """As it is now: in a new cluster its outage is added once the feature level allows that."""
        return [c for c in history(cluster, node) if c["id"] == change["id"]]

    for node in cluster.data:
        if node.host.pid and node.host.running("agent"):
            wait_for("%s keeps it, too" % node.name, lambda: (theirs := kept_by(node)) and theirs == kept_by(new), 20)
    return change


def rewrite(node, old, new, name="etc/agent.conf"):
    """In a file of its settings, for the program's next start."""
    path = os.path.join(node.host.dir, name)
    with open(path) as f:
        text = f.read()
    assert old in text
    with open(path, "w") as f:
        f.write(text.replace(old, new))


def kill_database(node):
    """Its agent may have started the next one already."""
    before = node.host.status("database")
    node.host.kill("database")
    assert node.host.status("database") != before, "the fault did not happen"


@contextlib.contextmanager
def writes_held(primary):
    """Both the writer and the watcher wait for a lock, so neither has a commit under way."""
    with primary.server.hold_table("shop.writes"), primary.server.hold_table("shop.tries"):
        yield


def fence_halted(node):
    """Meanwhile nobody on that host closes its server, or kills it: what is to happen between a cut and the fence has the time it takes."""
    return halted(node.host, "mha4rdb-agent", "mha4rdb-dbworker")


def leave_a_tail(cluster, primary, statements):
    """The primary's server has in its log what nobody acknowledged and no client was told; then its host is gone."""
    told_ok = []

    def run(connection, statement):
        with contextlib.suppress(*ERRORS), contextlib.closing(connection):
            connection.cursor().execute(statement)
            told_ok.append(statement)

    threads = [threading.Thread(target=run, args=(primary.server.connect(timeout_s=60), s)) for s in statements]
    # MariaDB's log takes no more once two groups of commits wait: let none of them be the writer's or the watcher's
    cluster.client.signal("writer", signal.SIGSTOP)
    with primary.server.hold_table("shop.tries"):
        wait_for("the writer's last commit is answered", lambda: primary.server.waiting_commits() == 0, 5)
        with fence_halted(primary):
            primary.host.cut()
            for thread in threads:
                thread.start()
            wait_for("it is in its log", lambda: primary.server.has_logged(statements))
            primary.power_off()
    cluster.client.signal("writer", signal.SIGCONT)
    for thread in threads:
        thread.join()
    assert not told_ok, "a commit that nobody acknowledged was told OK"


def way_back(node):
    """What its agent has logged of how its server ended and started, and of what it then held: on one line, as a summary of failures shows it."""
    telling = re.compile(r"fenced|killed|starting the database (in|to)|does not come up|failover|switchover|lacks|gone back|GTIDs|trouble:|error:|"
                         r"is to be|errant transactions")
    lines = [line for line in node.host.log("agent").splitlines() if telling.search(line)]
    return " | ".join(line[11:23] + line.partition("]")[2] for line in lines[-20:])


def rejoin(cluster, old):
    """The old primary comes back by itself, in sync, on the data that it had. Where a start does not cut off what nobody acknowledged,
    that is set aside, and only then the data are another server's. PostgreSQL's WAL can go beyond the fork without a commit in it."""
    cluster.wait_in_sync(60)
    no_commit = old.server.KIND == "postgresql" and "no errant transactions were saved" in old.host.log("agent")
    assert not old.server.made_anew() or (not old.server.CUTS_TAIL and set_aside(old)) or no_commit, \
        "%s was rebuilt: %s" % (old.name, way_back(old))


def switch_over(cluster, *arguments):
    return cluster.mhactl("switchover", *arguments, node=cluster.data[0])


def caught_up(cluster, node):
    """A node is in sync once it has received everything. On a slow disk it needs seconds more to apply what came while it was away."""
    newest = "SELECT MAX(k) AS k FROM shop.writes"

    def near():
        last = cluster.primary().server.query(newest)[0]["k"]
        return (node.server.query(newest)[0]["k"] or 0) >= last

    wait_for("%s has applied what it missed" % node.name, near, 60)


def hand_over(cluster, to, asked):
    """After work on `to`: on a busy machine it can take longer to catch up than a switchover waits."""
    caught_up(cluster, to)
    done = cluster.mhactl("switchover", "--to", to.name, node=asked)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.wait_in_sync(60)


def force(cluster, to, asked):
    """The old primary is gone, and what only that has may be lost."""
    return cluster.mhactl("failover", "--to", to.name, "--accept-data-loss", "--old-primary-is-off", "--yes", node=asked)


def no_primary_for(cluster, nodes, ms, but=None):
    """Nobody of them opens or takes the address, as long as one looks."""
    end = time.monotonic() + ms / 1000
    while time.monotonic() < end:
        for node in nodes:
            assert not cluster.has_vip(node), "%s took the address" % node.name
            try:
                assert node.server.closed(), "%s was opened" % node.name
            except ERRORS:
                pass  # it starts
        sleep_ms(100)


def words(cluster, node=None, asked=None):
    """All that the status of a member (of `asked`, or of any with a quorum) says for people; with `node` only what stands at that node."""
    status = (cluster.status(asked) if asked else cluster.data_status()) or {}
    texts = [] if node else [status.get("summary") or "", str(status.get("if_one_fails") or "")]
    for n in status.get("nodes", []):
        if node is None or n["name"] == node.name:
            texts += [n["waiting_for"] or "", n["health"] or "", (n["database"] or {}).get("trouble") or ""]
    return " | ".join(t for t in texts if t)


def told(cluster, node, any_of, asked=None):
    """The status says one of these at `node`: for the operator, so its wording is free but not its presence."""
    text = words(cluster, node, asked)
    return any(w in text for w in any_of)


def in_sync(cluster, node):
    status = cluster.data_status() or {"nodes": []}
    return any(n["in_sync"] for n in status["nodes"] if n["name"] == node.name)


def logs(cluster, name="agent"):
    return "\n".join(n.host.log(name) for n in cluster.nodes.values())


def set_aside(node, text=""):
    """Folders with what the node had alone, where `text` stands in the statements."""
    found = []
    for path in glob.glob(os.path.join(node.host.dir, "agent", "set-aside", "*", "transactions.sql")):
        with open(path, errors="replace") as f:
            if text in f.read():
                found.append(os.path.dirname(path))
    return found
