"""takeover_most_ms, on real servers: writers are slowed while the successor falls behind, and never for longer."""

import contextlib
import datetime
import os
import re
import signal
import threading
import time

import pytest

from bed import wire
from bed.cluster import sleep_ms
from bed.host import Host, wait_for
from bed.server import ERRORS, settle
from cures import look
from steps import fail_over, gap_ms, kill_database, rewrite, stop_agent, switch_over
from test_join import ask, invite

pytestmark = pytest.mark.full

BOUND_MS = 1500
SETTING = "takeover_most_ms = %d;\n" % BOUND_MS
VARIABLES = {"mariadb": ("binlog_commit_wait_usec", "binlog_commit_wait_count"),
             "mysql": ("binlog_group_commit_sync_delay", "binlog_group_commit_sync_no_delay_count")}
OWN = (200, 2)  # the operator's values
LONGEST_US = 50037
SLOW_REPLICA = {"mariadb": "slave_parallel_threads = 0\nslave_run_triggers_for_rbr = ENFORCE\n", "mysql": "replica_parallel_workers = 1\n"}
SLEEP = "SLEEP(0.015 * @@global.read_only)"


def begin(make_cluster, kind, setting=SETTING):
    """A row of shop.slow takes a replica 15 ms, and the primary no time: by a trigger on MariaDB, by the logged statement on MySQL."""
    extra = "".join("%s = %d\n" % pair for pair in zip(VARIABLES[kind], OWN)) + SLOW_REPLICA[kind]
    cluster = make_cluster(kind=kind, agent_extra=setting, server_extra=extra)
    primary = cluster.begin(writer=False)
    primary.server.query("CREATE TABLE shop.slow (k BIGINT PRIMARY KEY, v INT)")
    if kind == "mariadb":
        primary.server.query("CREATE TRIGGER shop.sleeps BEFORE INSERT ON shop.slow FOR EACH ROW SET NEW.v = " + SLEEP)
    settle(cluster.other(primary).server, primary.server)
    cluster.start_writer(20)
    return cluster, primary, cluster.other(primary)


def values(node):
    return tuple(node.server.query("SELECT @@global.%s, @@global.%s" % VARIABLES[node.cluster.kind])[0].values())


def wait_own(node, own=OWN):
    def back():
        with contextlib.suppress(*ERRORS):
            return values(node) == own
    wait_for("%s has its own values" % node.name, back, 30)


def summary(cluster, node):
    return cluster.status(node)["summary"]


@contextlib.contextmanager
def load(node):
    """Two sessions at full speed. Yields the errors that they got."""
    over, errors, mysql = threading.Event(), [], node.cluster.kind == "mysql"

    def write(number):
        try:
            with contextlib.closing(node.server.connect(timeout_s=30)) as connection:
                cursor = connection.cursor()
                if mysql:
                    cursor.execute("SET binlog_format = STATEMENT")
                while not over.is_set():
                    cursor.execute("INSERT INTO shop.slow VALUES (%d, %s)" % (time.monotonic_ns() * 2 + number, SLEEP if mysql else 0))
        except ERRORS as e:
            errors.append(e)

    writers = [threading.Thread(target=write, args=(number,)) for number in range(2)]
    for writer in writers:
        writer.start()
    try:
        yield errors
    finally:
        over.set()
        for writer in writers:
            writer.join()


def rows(node):
    return node.server.query("SELECT COUNT(*) AS n FROM shop.slow")[0]["n"]


def catch_up_ms(primary, replica):
    """By the clock, not by the product's estimate."""
    began, written = time.monotonic(), rows(primary)
    wait_for("the replica catches up", lambda: rows(replica) >= written, 200, 0.05)
    return (time.monotonic() - began) * 1000


def wait_slowed(primary):
    wait_for("writers are slowed", lambda: values(primary)[0] > 1000 and values(primary)[1] > 1000, 30)


def keep_up_the_load(cluster, primary, replica):
    """Its first burst is over before a replica can report it, and has to be worked off."""
    wait_for("the burst is worked off", lambda: (rows(primary) - rows(replica)) * 15 < BOUND_MS and "exceeded" not in summary(cluster, primary),
             120, 0.5)
    sleep_ms(8000)


@contextlib.contextmanager
def fully_slowed(primary, replica):
    """The replica applies nothing, so no delay is enough."""
    with replica.server.hold_table("shop.slow"):
        with load(primary):
            wait_for("the delay is at its longest", lambda: values(primary)[0] == LONGEST_US, 60)
        yield


@pytest.mark.parametrize("kind", VARIABLES)
def test_without_the_setting_the_backlog_grows(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind, "")
    with load(primary):
        wait_for("the replica falls behind", lambda: rows(primary) - rows(replica) > 400, 20, 0.1)
        assert values(primary) == OWN and "takeover_most_ms" not in summary(cluster, primary)
    took_ms = catch_up_ms(primary, replica)
    print("caught up in %.0f ms" % took_ms)
    assert took_ms > 3 * BOUND_MS


@pytest.mark.parametrize("kind", VARIABLES)
def test_the_backlog_and_a_failover_stay_near_the_bound(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    findings, since, logged = set(look(cluster, primary)), wire.now_ns(), len(primary.host.log("agent"))
    with load(primary) as errors:
        wait_slowed(primary)
        wait_for("any node says why", lambda: "Writers are slowed by" in (said := summary(cluster, replica)) and replica.name + " needs" in said)
        assert set(look(cluster, primary)) <= findings
        keep_up_the_load(cluster, primary, replica)
    took_ms = catch_up_ms(primary, replica)
    assert took_ms < 1.5 * BOUND_MS and not errors and gap_ms(cluster, since) < 1000
    assert cluster.primary() is primary and not re.search("sync set: |hung|trouble", primary.host.log("agent")[logged:])
    wait_own(primary)
    wait_for("the status no longer says so", lambda: "takeover_most_ms" not in summary(cluster, primary))

    with load(primary):
        wait_slowed(primary)
        keep_up_the_load(cluster, primary, replica)
        primary.server.forbid_start()  # or, with a backlog of two seconds, it would be back first
        old, new, gap = fail_over(cluster, kill_database)
    old.server.allow_start()
    print("caught up in %.0f ms; failover in %.0f ms" % (took_ms, gap))
    assert gap < 1.5 * BOUND_MS + 1000
    cluster.wait_in_sync(120)
    wait_own(new)  # its writers are slowed while the old one catches up
    assert values(old) == values(new) == OWN
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", VARIABLES)
def test_a_switchover_releases_it(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    with load(primary):
        wait_slowed(primary)
        keep_up_the_load(cluster, primary, replica)  # a switchover is refused to a replica that needs too long
    assert values(primary) != OWN
    result = switch_over(cluster)
    assert result.returncode == 0 and cluster.wait_primary() is replica, result.stderr
    assert values(primary) == values(replica) == OWN
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", VARIABLES)
@pytest.mark.parametrize("fault", (signal.SIGSTOP, signal.SIGKILL), ids=("halted", "killed"))
def test_without_the_agent_it_ends_well_before_the_fence(make_cluster, kind, fault):
    def logged_at(words):
        found = wait_for(words, lambda: re.search(r"(?m)^(\S+)Z .*" + words, primary.host.log("agent")[logged:]), 5)
        return datetime.datetime.fromisoformat(found[1])

    cluster, primary, replica = begin(make_cluster, kind)
    with fully_slowed(primary, replica):
        wait_for("the status says that it is not enough", lambda: "exceeded all the same" in summary(cluster, primary))
        logged = len(primary.host.log("agent"))
        os.kill(primary.host.processes("mha4rdb-agent")[0], fault)
        wait_own(primary)
        assert logged_at("the database is fenced") - logged_at("no longer slowed") > datetime.timedelta(microseconds=2 * LONGEST_US)
    primary.host.kill("agent")
    primary.host.start("agent")
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", VARIABLES)
def test_the_operators_values_come_back(make_cluster, kind):
    """One of them is set while the brake is on; then its dbworker is killed, and the next agent no longer has the setting."""
    cluster, primary, replica = begin(make_cluster, kind)
    with fully_slowed(primary, replica):
        primary.server.query("SET GLOBAL %s = 300" % VARIABLES[kind][0])
        wait_for("the brake holds again", lambda: values(primary)[0] == LONGEST_US, 5)
        rewrite(primary, SETTING, "")
        primary.host.signal("agent", signal.SIGSTOP)
        os.kill(primary.host.processes("mha4rdb-dbworker")[0], signal.SIGKILL)
        primary.host.kill("agent")
        assert values(primary)[0] == LONGEST_US
    primary.host.start("agent")
    wait_own(primary, (300, OWN[1]))
    cluster.wait_in_sync(120)
    assert [key for key in look(cluster, primary) if key[2] == "takeover_most_ms"]


@pytest.mark.parametrize("kind", VARIABLES)
def test_it_ends_with_an_agent_that_is_stopped(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    with fully_slowed(primary, replica):
        stop_agent(primary)
        assert values(primary) == OWN


@pytest.mark.parametrize("kind", VARIABLES)
def test_a_new_host_gets_the_setting_and_not_the_delay(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind)
    host, code = Host(cluster.run, "one", 51, cluster.switch), invite(cluster)
    assert ask(cluster, host, code, kind=kind)["settings"]["takeover_most_ms"] == str(BOUND_MS)
    with fully_slowed(primary, replica):
        told = wait_for("the configuration", lambda: ask(cluster, host, code, "configuration", kind=kind)["configuration"]).split()
    assert {"%s=%d" % pair for pair in zip(VARIABLES[kind], OWN)} <= set(told)
