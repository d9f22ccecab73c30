"""What status, check, the page and Prometheus say about backups, and that each remedy helps."""

import json
import os
import pathlib
import shlex
import signal
import time

import pytest

from bed.backup import SERVICE, Backups
from bed.host import single_user
from bed.paste import Operator
from cures import look
from steps import hand_over, rewrite
from test_gate import PORT, cluster_with_gates, code
from test_gate_answers import get, metrics
from test_page import browser  # noqa: F401
from test_prometheus import Prometheus, read
from tiers import SERVERS

pytestmark = pytest.mark.full


def begin(make_cluster, **options):
    cluster = cluster_with_gates(make_cluster, **options)
    backups = Backups(cluster)
    primary = cluster.begin(pace_ms=100)
    backups.begin()
    backups.wait("all is well", lambda: backups.state().get("ok") and backups.state().get("verified"))
    return cluster, backups, primary, cluster.other(primary)


def faults(cluster, asked):
    """None: that agent does not answer, or knows of no backups."""
    backup = (cluster.status(asked) or {}).get("backup")
    return backup and {(fault["name"], fault["node"] or "") for fault in backup["faults"]}


def expect(backups, name, node, cause, breaks=True):
    """Every host shows it in every way, and the service counts as healthy. `breaks`: the promise that a backup restores. Returns the finding."""
    cluster = backups.cluster
    for asked in cluster.data:
        backups.wait("%s shows %s" % (asked.name, name), lambda: (name, node.name) in (faults(cluster, asked) or ()))
        backups.wait("its metrics do", lambda: metrics(asked).get(("backup_fault", node.name + name)) == 1, 10)
        shown = cluster.mhactl("status", node=asked)
        assert shown.returncode == 0 and cause in shown.stdout, shown
    finding = look(cluster, node)[name, node.name, "backups"]
    assert cause in finding["problem"] and not finding["fatal"] and not backups.state()["ok"]
    backups.wait("--redundant shows the promise", lambda: cluster.mhactl("status", "--redundant", node=node).returncode == breaks, 30)
    assert code(cluster.primary().host) == 200
    return finding


def cure(backups, *findings):
    cluster = backups.cluster
    for finding in findings:
        node = cluster[finding["node"]]
        program, *words = shlex.split(finding["remedy"].partition("   ")[0].replace("backup.key", backups.key))
        if program != "mhactl":
            Operator(cluster, node).carry_out(finding)
            continue
        backups.mhactl(*words, node=node)
        if "init" in words:  # its part where there is a systemd
            node.host.stop(SERVICE)
            node.host.start(SERVICE)
    backups.wait("no fault is left", lambda: all(faults(cluster, asked) == set() for asked in cluster.data))
    backups.wait_archived()


@pytest.mark.parametrize("kind", ["mariadb"])
def test_hosts_that_make_no_backups(make_cluster, kind):
    cluster, backups, primary, replica = begin(make_cluster, kind=kind)
    assert "backup status" not in primary.host.log("agent")

    replica.host.signal(SERVICE, signal.SIGSTOP)
    expect(backups, "backup-silent", replica, "mha4rdb-backup has not reported")
    replica.host.kill(SERVICE)
    replica.host.stop("agent")
    replica.host.start("agent")
    backups.wait("the new agent misses it too", lambda: ("backup-silent", replica.name) in (faults(cluster, replica) or ()))
    finding = expect(backups, "backup-silent", replica, "has not reported for at least")
    hand_over(cluster, replica, primary)
    primary, replica = replica, primary
    cure(backups, finding)

    replica.host.stop(SERVICE)
    rewrite(replica, '"%s"' % backups.repository, '"%s,secret_access_key=hunter2"' % backups.repository, "etc/backup.conf")
    replica.host.start(SERVICE)
    finding = expect(backups, "backup-differs", replica, "secret_access_key=***")  # and it finds no repository there
    assert "hunter2" not in get(primary, "/status")[1]
    cure(backups, finding)

    backups.mhactl("backup", "off", node=replica)
    finding = expect(backups, "backup-missing", replica, "but not here", breaks=False)
    backups.configure(replica)
    cure(backups, finding)

    for node in cluster.data:
        backups.mhactl("backup", "off", node=node)
    backups.wait("backups are forgotten", lambda: all(cluster.status(node)["backup"] is None for node in cluster.data), 10)


@pytest.mark.skipif(single_user(), reason="permissions do not bind root")
@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_failing_repository(make_cluster, kind):
    cluster, backups, primary, replica = begin(make_cluster, kind=kind)
    prometheus = Prometheus(cluster, hurried=True)
    prometheus.wait_scraping()
    panels = {panel["title"]: panel["targets"][0]["expr"].replace("$scope", "shop")
              for panel in json.loads(read("packaging", "monitoring", "grafana-dashboard.json"))["panels"]}
    assert {labels["of"] for labels, _age in prometheus.query(panels["Age of the backups"])} == {"log", "copy", "verification"}

    log, = backups.files("line-*/log/*")
    os.chmod(log, 0o555)
    expect(backups, "backup-archive", primary, "Permission denied")
    expect(backups, "backup-behind", primary, "the archive is")
    assert metrics(replica)["backup_age_seconds", "log"] > 30
    prometheus.expect("ArchiveStalled", 20)
    prometheus.expect("BackupFault " + primary.name, 20)
    assert {labels["cause"] for labels, _one in prometheus.query(panels["Backup faults"])} == {"backup-archive", "backup-behind"}
    os.chmod(log, 0o755)
    cure(backups)

    copy = pathlib.Path(backups.copies()[0])
    part = next(copy.glob("parts/*"))
    part.write_bytes(part.read_bytes()[::-1])
    copy.parent.chmod(0o555)
    assert backups.mhactl("backup", "verify", check=False).returncode == 1
    unverified = expect(backups, "backup-verify", primary, copy.name)
    uncopied = expect(backups, "backup-copy", replica, "Permission denied")
    copy.parent.chmod(0o755)
    cure(backups, uncopied, unverified)

    leftover = copy.parent / "20200101T000000Z-db1"
    leftover.mkdir()
    (leftover / part.name).touch()
    backups.mhactl("backup", "now", node=replica)
    finding = expect(backups, "backup-prune", primary, "Permission denied", breaks=False)
    leftover.chmod(0o777)
    cure(backups, finding)
    backups.wait("it is pruned", lambda: not (leftover / part.name).exists())


@pytest.mark.parametrize("kind", SERVERS)
def test_a_failover_raises_no_alarm(make_cluster, kind):
    cluster, backups, primary, replica = begin(make_cluster, kind=kind)
    backups.wait("the replica knows", lambda: faults(cluster, replica) == set())
    primary.power_off()
    until = time.time() + 35  # longer than every grace period

    def archived_quietly():
        assert faults(cluster, replica) == set(), backups.state()
        assert not {result["state"] for result in cluster.status(replica)["tries"] if result["name"] == "restore"} & {"failed", "overdue"}
        return backups.time_of("archived") > until
    backups.wait("the new primary archives", archived_quietly, 90)


@pytest.mark.parametrize("kind", ["mariadb"])
def test_the_page_shows_backups(make_cluster, browser, kind):  # noqa: F811
    cluster, backups, primary, replica = begin(make_cluster, kind=kind)
    screen = browser(cluster.client)
    screen.open("http://%s:%d/ui" % (primary.host.address, PORT))
    backups.wait("the ages are shown", lambda: "s ago, full copy" in screen.text("#backup-ages"))
    assert backups.repository in screen.text("#backups") and "need attention" not in screen.value("document.body.innerText")
    backups.mhactl("backup", "off", node=replica)
    backups.wait("the fault is shown", lambda: replica.name + ": backups are set up on" in screen.text("#backups"))
    assert "Backups need attention" in screen.value("document.body.innerText") and screen.errors == []
