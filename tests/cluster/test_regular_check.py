"""The status is green only while the agents' own regular check is: what is found shows on every member, in every form, and goes with its
cause. So do an operation that keeps failing, and commits that hang."""

import contextlib
import json
import os
import re

import pytest

from bed.faults import halted
from bed.host import wait_for
from steps import fail_over, hand_over, kill_database, rewrite
from test_gate import cluster_with_gates, code
from test_gate_answers import metrics

MINUTE_S = 60  # as docs/monitoring.md promises
KINDS = ("mariadb", "mysql", "postgresql")


def member(status, node):
    return next(n for n in status["nodes"] if n["name"] == node.name)


def wait_everywhere(cluster, what, condition, timeout_s):
    """Returns each data host's status in which it held."""
    def everywhere():
        seen = [cluster.status(node) for node in cluster.data]
        return seen if all(status and condition(status) for status in seen) else None
    return wait_for(what, everywhere, timeout_s, 0.2)


def wait_green(cluster, timeout_s):
    wait_everywhere(cluster, "all is well", lambda s: s["redundant"] and all(n["health"] == "ok" for n in s["nodes"]), timeout_s)


def begin(make_cluster, **options):
    cluster = cluster_with_gates(make_cluster, profile="wan", **options)
    primary = cluster.begin(writer=False)
    wait_green(cluster, 30)
    return cluster, primary, cluster.other(primary)


def wait_shown(cluster, primary, node, name):
    """That finding at `node`, wherever an operator may look; and clients are served all the same."""
    def found(status):
        return [f for f in member(status, node)["findings"] if f["name"] == name]

    for asked, status in zip(cluster.data, wait_everywhere(cluster, name + " shows", found, MINUTE_S)):
        cause = member(status, node)["findings"][0]["problem"][:100]
        assert cause in member(status, node)["health"]
        assert cause in next(line for line in status["if_one_fails"] if line.startswith("If %s fails" % primary.name))
        assert not any("nothing is lost" in line for line in status["if_one_fails"])
        assert status["serving"] and not status["redundant"] and cause in status["redundancy_lost"]
        redundant, plain = cluster.mhactl("status", "--redundant", node=asked), cluster.mhactl("status", node=asked)
        assert (redundant.returncode, plain.returncode) == (1, 0) and cause in redundant.stdout
        assert found(status)[0]["remedy"][:100] in plain.stdout
        wait_for("the metrics have it", lambda: metrics(asked).get(("fault", node.name + name)) == 1, 10)
        assert metrics(asked)["redundant", ""] == 0
    assert code(primary.host, "/primary") == 200 and code(cluster.other(primary).host, "/replica") == 200


def set_durable(cluster, node, durable):
    if cluster.kind == "postgresql":
        node.server.set(fsync="on" if durable else "off")
    else:
        node.server.query("SET GLOBAL innodb_flush_log_at_trx_commit = %d" % (1 if durable else 2))


def test_a_finding_stays_in_the_status_until_a_check_is_clean(make_cluster):
    cluster, primary, replica = begin(make_cluster)
    set_durable(cluster, replica, False)
    assert cluster.mhactl("check", node=primary).returncode == 1
    wait_shown(cluster, primary, replica, "setting")
    set_durable(cluster, replica, True)
    assert cluster.mhactl("check", node=primary).returncode == 0
    assert cluster.mhactl("status", "--redundant", node=primary).returncode == 0
    wait_green(cluster, 10)


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_finding_comes_and_goes_by_itself(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind=kind)
    set_durable(cluster, primary, False)
    wait_shown(cluster, primary, primary, "setting")
    set_durable(cluster, primary, True)
    wait_green(cluster, 30)


@pytest.mark.full
def test_members_are_compared_and_a_finding_bars_nobody(make_cluster):
    cluster, primary, replica = begin(make_cluster)
    own = replica.server.variable("server_id")
    cluster.wait_settled()
    replica.server.query("SET GLOBAL server_id = %s" % primary.server.variable("server_id"))
    wait_shown(cluster, primary, replica, "server-id-twice")
    set_durable(cluster, replica, False)
    replica.server.query("SET GLOBAL server_id = %s" % own)
    wait_shown(cluster, primary, replica, "setting")
    primary.power_off()
    assert cluster.wait_primary(30, but=primary) is replica


@pytest.mark.full
def test_a_vipd_that_hangs_on_an_idle_replica(make_cluster):
    cluster, primary, replica = begin(make_cluster)
    with halted(replica.host, "mha4rdb-vipd"):
        wait_shown(cluster, primary, replica, "vipd-missing")
    wait_green(cluster, 20)


@pytest.mark.full
def test_a_check_that_cannot_be_completed(make_cluster):
    """Of what the agent does, only the check reads this catalogue."""
    cluster, primary, _ = begin(make_cluster, kind="postgresql")
    for node in cluster.data:  # after it has analysed a catalogue, the next login opens them all, and would wait
        node.server.set(autovacuum="off")
    with contextlib.closing(primary.server.connect()) as locker:
        locker.cursor().execute("BEGIN; LOCK pg_publication")
        wait_shown(cluster, primary, primary, "server-not-checked")
        wait_for("the next check waits for the lock", lambda: primary.server.value(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query_start > now() - interval '1 s'"), MINUTE_S)
        wait_for("the check that was given up has left no backend", lambda: primary.server.value(
            "SELECT count(*) <= 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"), 5)
        result = cluster.mhactl("--timeout", "8000", "switchover", "--check", node=primary)
        assert result.returncode == 0, "an operator has waited for the regular check: %s" % (result,)
    wait_green(cluster, 30)


@pytest.mark.full
def test_the_regular_check_looks_at_no_table(make_cluster):
    cluster, primary, replica = begin(make_cluster)
    path = os.path.join(replica.server.datadir, "statements.log")

    def statements():
        with open(path, errors="replace") as f:
            return f.read()

    replica.server.query("SET GLOBAL general_log_file = '%s'" % path, "SET GLOBAL general_log = ON")
    wait_for("it has been checked twice", lambda: statements().count("SHOW GRANTS") >= 2, MINUTE_S, 0.5)
    assert "'MyISAM'" not in statements()
    cluster.mhactl("check", node=primary)
    assert "'MyISAM'" in statements()


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_passing_states_raise_no_alarm(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan", data=("db1", "db2", "db3"), arbiter=None)
    first = cluster.begin()
    target = cluster.other(first)
    wait_for("it has applied a row", lambda: target.server.has_table("writes") and target.server.query("SELECT k FROM shop.writes LIMIT 1"))
    hand_over(cluster, target, first)
    old, new, _ = fail_over(cluster, lambda node: node.power_off(), 60)
    old.power_on()
    cluster.wait_in_sync()
    result = cluster.mhactl("rebuild", "--node", old.name, "--watch", node=new, timeout_s=120)
    assert result.returncode == 0, result
    cluster.wait_in_sync()
    wait_for("a check is clean", lambda: cluster.mhactl("check", node=new).returncode == 0, 10, 0.5)
    cluster.wait_feature_level(4)
    assert cluster.mhactl("maintenance", old.name, "on", node=new).returncode == 0
    with halted(old.host, "mha4rdb-vipd"):
        wait_everywhere(cluster, "its health says so", lambda s: "vipd" in member(s, old)["health"], MINUTE_S)
        wait_everywhere(cluster, "the others are enough", lambda s: s["redundant"], 20)
    for node in cluster.data:
        assert "the periodic check" not in node.host.log("agent")


@pytest.mark.full
def test_commits_hang_and_operations_keep_failing(make_cluster):
    """The standby's server does not come back, and the primary's agent may not lower the commit rule."""
    cluster, primary, replica = begin(make_cluster, kind="postgresql")
    cluster.start_writer()
    primary.server.query("REVOKE EXECUTE ON FUNCTION pg_reload_conf() FROM PUBLIC, mha4rdb")
    replica.server.forbid_start()
    kill_database(replica)
    for status in wait_everywhere(cluster, "clients cannot write", lambda s: not s["serving"], 15):
        assert status["writes_hang"] and status["primary"]["open"] and not status["redundant"]
    for node in cluster.data:
        assert cluster.mhactl("status", node=node).returncode == 1
        wait_for("the metrics agree", lambda: metrics(node)["serving", ""] == 0, 5)
    assert code(primary.host, "/primary") == 200

    def errors_show(status):
        return "pg_reload_conf" in member(status, primary)["health"] and "exit status" in member(status, replica)["health"]

    for status in wait_everywhere(cluster, "both errors show", errors_show, 10):
        assert "pg_reload_conf" in member(status, primary)["failing"]
        assert member(status, replica)["failing"].split("exit status")[1].partition(": ")[2], "what the command said is missing"
    assert metrics(primary)["fault", replica.name + "operation"] == 1
    replica.server.allow_start()
    wait_everywhere(cluster, "the start has succeeded", lambda s: not member(s, replica)["failing"], 30)


@pytest.mark.parametrize("program", ("database", pytest.param("agent", marks=pytest.mark.full)))
def test_nobody_serves_until_a_restarted_primary_is_open(make_cluster, program):
    """Without a virtual IP, whose absence would tell."""
    cluster = make_cluster(data=("db1",), arbiter=None)
    node = cluster.data[0]
    with open(os.path.join(node.host.dir, "etc/agent.conf")) as f:
        rewrite(node, re.search(r"^vip = \{.*?\};", f.read(), re.S | re.M).group(0), "")
    cluster.start()
    wait_for("it serves", lambda: (cluster.status(node) or {}).get("serving"), 60)
    epoch = cluster.known_status()["primary"]["epoch"]
    before = member(cluster.known_status(), node)["database"]["incarnation"]
    if program == "agent":
        node.host.kill("agent")
        node.host.start("agent")
    else:
        kill_database(node)

    def serves_again():
        result = cluster.mhactl("-o", "json", "status", node=node)
        status = json.loads(result.stdout or "null")
        if not status or program == "database" and member(status, node)["database"]["incarnation"] == before:
            return False
        assert result.returncode == 1 or status["primary"]["epoch"] > epoch and member(status, node)["database"]["open"], status
        return result.returncode == 0

    wait_for("it serves again", serves_again, 60, 0.002)
