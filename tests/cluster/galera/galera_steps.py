"""What the stories of Galera have in common."""

import pytest

from bed import rows, wire
from bed.galera_cluster import FORMS
from bed.host import wait_for
from steps import no_primary_for

FULL = [pytest.mark.full, pytest.mark.timeout(900)]


def begun(make_cluster, nodes=3, **options):
    """A cluster under load: (cluster, the writer's node, each other data node)."""
    cluster = make_cluster(**FORMS[nodes], **options)
    writer = cluster.begin()
    return cluster, writer, *cluster.others(writer)


def serves(cluster, but=None):
    """The writer's node, once it has acknowledged new rows."""
    cluster.wait_primary(120, but=but)
    cluster.wait_acknowledged(wire.now_ns(), 60, count=20)
    return cluster.wait_primary(60, but=but)


def whole(cluster):
    cluster.wait_in_sync()
    return serves(cluster)


def ends_well(cluster, copied=()):
    """All are back with the same rows, and only these took an SST."""
    whole(cluster)
    problems = cluster.judge()
    assert not problems, problems
    found = {node.name for node in cluster.data if node.server.copies()}
    assert found == {node.name for node in copied}, "SSTs: %s" % found


def ends_with_loss(cluster, since, until):
    """Only what was acknowledged between these moments may be missing."""
    whole(cluster)
    assert [problem for problem in cluster.judge() if " misses " not in problem] == []
    assert {ack.key for ack in cluster.writes().acks if not since < ack.acked < until} <= rows.written(cluster.primary().server).keys()


def all_have_applied(cluster):
    """Returns a moment: what was acknowledged before it is on every node."""
    moment = wire.now_ns()
    seqno = position(cluster.primary())
    wait_for("all have applied it", lambda: all(position(node) >= seqno for node in cluster.data))
    return moment


def position(node):
    return int(node.server.status_value("wsrep_last_committed"))


def bootstraps(cluster):
    return sum(node.server.bootstraps() for node in cluster.data)


def order(cluster, asked, *arguments):
    done = cluster.mhactl(*arguments, node=asked, timeout_s=300)
    assert done.returncode == 0, done.stdout + done.stderr


def shown(cluster, asked):
    return cluster.mhactl("status", node=asked).stdout


def stay_stopped(cluster, nodes, ms=3000):
    """No server of theirs runs or is started meanwhile."""
    starts = [node.server.starts() for node in nodes]
    no_primary_for(cluster, nodes, ms)
    assert [node.server.starts() for node in nodes] == starts
    assert not [node.name for node in nodes if node.server.answers()]


def wait_recorded(cluster, nodes):
    """The log's last view has exactly these data nodes."""
    def members():
        return ((cluster.data_status() or {}).get("galera") or {}).get("members", ())
    wait_for("the view is recorded", lambda: set(members()) == {node.name for node in nodes}, 60, 0.2)


def wait_for_missing(cluster, present, missing):
    """They have a quorum and their positions; the status names who is missing, and nothing starts."""
    def named():
        status = cluster.status(present[0]) or {}
        return status.get("quorum") and any(missing.name in (told["waiting_for"] or "") for told in status["nodes"])

    cluster.wait_recovered(present)
    wait_for("the status names " + missing.name, named, 30, 0.2)
    stay_stopped(cluster, present)


def leave_behind(cluster, node):
    """Its host is shut down, and the others acknowledge rows that it lacks."""
    Clean.down([node])
    wait_recorded(cluster, cluster.others(node))
    serves(cluster)


def overflow_caches(writer):
    writer.server.query("CREATE TABLE shop.large (k INT PRIMARY KEY, v LONGBLOB)",
                        *["INSERT INTO shop.large VALUES (%d, REPEAT('x', 1000000))" % k for k in range(48)], timeout_s=60)


class Killed:
    """kill -9 of the servers. The agents live, and cannot start them."""

    @staticmethod
    def down(nodes):
        for node in nodes:
            node.server.forbid_start()
        for node in nodes:
            node.host.kill("database")

    @staticmethod
    def up(nodes):
        for node in nodes:
            node.server.allow_start()


class PowerCut:
    """Hosts with disks of their own also lose what they had not synced."""

    @staticmethod
    def down(nodes):
        for node in nodes:
            node.power_off()
            if node.disk:
                node.disk.forget_unwritten()
        for node in nodes:
            if node.disk:
                node.disk.repair()

    @staticmethod
    def up(nodes):
        for node in nodes:
            node.power_on()


class Clean(PowerCut):
    """The hosts are shut down."""

    @staticmethod
    def down(nodes):
        for service in ("agent", "database"):
            for node in nodes:
                node.host.stop(service)
        for node in nodes:
            node.power_off()
