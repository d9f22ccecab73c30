"""A marked row and a marked password are planted where servers and tools quote them. Admins are shown them, and nobody else."""

import contextlib
import os
import pathlib
import re
import threading

import pytest

from bed.host import wait_for
from bed.server import ERRORS
from onlookers import Onlookers

KINDS = ["mariadb", pytest.param("mysql", marks=pytest.mark.full)]
ALL_KINDS = ["mariadb", "mysql", "postgresql"]


@pytest.fixture
def mark():
    return "marked" + os.urandom(4).hex()


def expect_hidden(world, mark, public, *more, spared=()):
    """`public`: what everybody must still be told. `spared`: the ends of paths that may have it."""
    def told():
        seen = world.answers(*more)
        assert {where: text for where, text in seen.items() if mark in text} == {}
        return all(any(words in text for where, text in seen.items() if who in where) for words in public for who in ("observer", "operator"))

    wait_for("observers and operators are told %s" % (public,), told, 30, 0.2)
    assert [path for path in world.files_with(mark) if not path.endswith(spared)] == [] and mark not in repr(world.hooks_told())


def expect_shown(world, mark, *verb):
    for node in world.cluster.data:
        wait_for("an admin on %s is shown it" % node.name, lambda: mark in world.ask(node, "admin", *verb), 30, 0.2)


@pytest.mark.parametrize("kind", KINDS)
def test_a_stopped_applier(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    primary, replica = world.primary.server, world.replica.server
    primary.query("CREATE TABLE shop.people (mail VARCHAR(60) PRIMARY KEY)")
    wait_for("the replica has the table", lambda: replica.has_table("people"))
    row = "INSERT INTO shop.people VALUES ('%s@example.com')" % mark
    replica.unlogged(row)
    primary.query(row, timeout_s=60)
    expect_shown(world, mark, "status")
    expect_hidden(world, mark, ["error 1062 after ", "in shop.people: (Duplicate entry; more for admins)"], ["switchover", "--check"])
    assert mark in world.replica.host.log("agent")

    replica.unlogged("DELETE FROM shop.people", "CREATE USER jo", "START REPLICA SQL_THREAD")
    primary.query("CREATE USER jo IDENTIFIED BY '%s'" % mark, timeout_s=60)
    if kind == "mariadb":  # MySQL logs the password's hash
        wait_for("an admin is shown it", lambda: "BY '%s'" % mark in world.ask(world.primary, "admin", "status"), 30, 0.2)
    expect_hidden(world, mark, ["error 1396 after "])


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_hooks_of_a_failover_that_an_applier_stops(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    primary, replica = world.primary.server, world.replica.server
    primary.query("CREATE TABLE shop.people (mail VARCHAR(60) PRIMARY KEY)")
    wait_for("the replica has the table", lambda: replica.has_table("people"))
    row = "INSERT INTO shop.people VALUES ('%s')" % mark
    replica.unlogged(row)
    primary.query(row, timeout_s=60)
    expect_shown(world, mark, "status")
    world.primary.power_off()
    world.wait_hook("failover_failed")
    assert mark in world.ask(world.replica, "admin", "status") and mark not in repr(world.hooks_told())


@pytest.mark.full
@pytest.mark.parametrize("kind", ALL_KINDS)
def test_a_statement_that_holds_up_a_switchover(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    server = world.primary.server
    server.query("CREATE TABLE shop.people (mail VARCHAR(60) PRIMARY KEY, v INT)", "INSERT INTO shop.people VALUES ('x', 0)")
    slow = "length(pg_sleep(90)::text)" if kind == "postgresql" else "SLEEP(90)"

    def run():
        with contextlib.suppress(*ERRORS):
            server.query("UPDATE shop.people SET v = %s WHERE mail <> '%s'" % (slow, mark), timeout_s=100)

    threading.Thread(target=run, daemon=True).start()
    if kind != "postgresql":
        # Its switchover waits for the statement and fails, and that outcome goes through the replicated log.
        told = world.ask(world.replica, "operator", "switchover")
        assert mark not in told and told.count("(") == told.count(")"), told
        assert re.search(r"for the UPDATE of root@localhost \(connection .* s\): User sleep$", told) and world.wait_hook("before_switchover")
        expect_shown(world, mark, "switchover", "--check")
    wait_for("it is named", lambda: "a transaction open" in world.ask(world.replica, "operator", "switchover", "--check"), 30, 0.5)
    expect_hidden(world, mark, [], ["switchover", "--check"])


@pytest.mark.full
@pytest.mark.parametrize("kind", ALL_KINDS)
def test_what_compare_finds(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    primary, replica = world.primary.server, world.replica.server
    primary.query("CREATE TABLE shop.people (mail VARCHAR(60) PRIMARY KEY, v INT)",
                  "INSERT INTO shop.people VALUES " + ", ".join("('%s-%04d', 0)" % (mark, n) for n in range(600)))
    if kind == "postgresql":
        function = "CREATE OR REPLACE FUNCTION shop.f(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN %s; END $$"
        primary.query("CREATE EXTENSION amcheck", "GRANT EXECUTE ON FUNCTION bt_index_check(regclass, boolean) TO mha4rdb",
                      "CREATE ROLE jo PASSWORD '%s'" % mark, function % "RETURN t", "CREATE INDEX ON shop.people (shop.f(mail))",
                      function % "RAISE 'no mail: %', t")
        public = "error P0001"
    else:
        wait_for("the replica has the rows", lambda: replica.has_table("people") and replica.query("SELECT 1 FROM shop.people LIMIT 1"))
        replica.unlogged("UPDATE shop.people SET v = 1 WHERE mail LIKE '%-0300'")
        public = "rows of shop.people differ"
    job = world.queue.run_job("compare")
    wait_for("the job has failed", lambda: world.queue.json("job", "show", job)["state"] == "failed", 120, 0.5)
    assert any(mark in node.host.log("jobs") for node in world.cluster.data)
    assert mark in world.ask(world.primary, "admin", "verify", "--restart")
    expect_hidden(world, mark, [public], ["job", "show", job])


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_a_replay_that_fails(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    row = "INSERT INTO shop.people VALUES ('%s')" % mark
    world.primary.server.query("CREATE TABLE shop.people (mail VARCHAR(60) PRIMARY KEY)", row)
    for node in world.cluster.data:
        world.backups.configure(node, verify_days=0)  # the next copy would pass, and end the report within seconds
    world.backups.begin()
    wait_for("the replica has the row", lambda: world.replica.server.query("SELECT 1 FROM shop.people"))
    for node in world.cluster.data:
        node.server.unlogged("DELETE FROM shop.people")
    world.primary.server.query(row)
    target = world.backups.moment().isoformat()  # before the new copy that follows a failed verification
    world.backups.wait_archived()
    assert world.backups.mhactl("backup", "verify", node=world.replica, check=False).returncode
    failed = world.backups.mhactl("restore", "--to", target, "--into", world.backups.new_directory(), node=world.replica, check=False)
    assert failed.returncode and mark in failed.stdout + failed.stderr, failed
    for node in world.cluster.data:
        node.host.stop("backup")
        node.host.start("backup")
    expect_hidden(world, mark, ["the replay stopped at "])


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "postgresql"])
def test_a_start_that_fails(make_cluster, kind, mark):
    world = Onlookers(make_cluster, kind)
    host = world.replica.host
    said = host.file("etc/said", "[ERROR] cannot recover the row '%s': No space left on device\n" % mark, world.cluster.run.users.agent, 0o600)
    host.stop("agent")
    host.stop("database")
    conf = pathlib.Path(host.dir, "etc/agent.conf")
    conf.write_text(re.sub(r'\b(start|start_to_follow) = "(\\.|[^"\\])*"', r'\1 = "cat %s >&2; exit 1"' % said, conf.read_text()))
    host.start("agent")
    wait_for("its agent answers", lambda: world.cluster.status(world.replica), 20)
    expect_shown(world, mark, "status")
    expect_hidden(world, mark, ["(No space left on device; more for admins)"])


@pytest.mark.full
def test_a_copy_that_fails_on_a_galera_donor(make_cluster, mark):
    """The donor's tool names the account that it was refused with."""
    world = Onlookers(make_cluster, "galera", rejoin="auto")
    world.primary.server.query("SET GLOBAL wsrep_sst_auth = '%s:%s'" % (mark, mark))
    for service in ("agent", "database"):
        world.replica.host.stop(service)
    world.replica.server.renew()
    for service in ("database", "agent"):
        world.replica.host.start(service)
    wait_for("the copy has failed", lambda: mark in world.ask(world.primary, "admin", "status"), 120, 0.5)
    # The server passes that account to its script, and the test bed records the script's calls.
    expect_hidden(world, mark, ["failed there: (Access denied; more for admins)"], spared=("/cmdline", "/transfers/calls"))
