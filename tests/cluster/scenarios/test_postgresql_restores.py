"""The database postgres, with the schema mha4rdb in it, is restored from a dump, or locked, while the cluster serves."""

import contextlib
import subprocess

from bed import wire
from bed.postgresql import tool
from scenario import POSTGRESQL_ONLY, scenario
from steps import kill_database

# Longer than it takes to give up a primary that hangs, or that refuses the agent.
RESTORE_S = 40


def run(server, program, *arguments, **options):
    command = [tool(program), "-h", server.sockets, "-U", "postgres", *arguments, "postgres"]
    return subprocess.run(command, text=True, capture_output=True, check=True, timeout=RESTORE_S + 60, **options).stdout


def restore_slowly(cluster, *options):
    """An old dump of its own, without the writer's table. The sleep stands for the rows of a large one, which come before the grants."""
    first = cluster.begin()
    dump = run(first.server, "pg_dump", "--clean", "-N", "shop")
    primary = switched_over(cluster, first)
    epoch = cluster.known_status()["primary"]["epoch"]
    assert "COPY mha4rdb.epoch" in dump
    dump = dump.replace("COPY mha4rdb.epoch", "SELECT pg_catalog.pg_sleep(%d);\nCOPY mha4rdb.epoch" % RESTORE_S)
    run(primary.server, "psql", "-X", "-v", "ON_ERROR_STOP=1", *options, "-f", "-", input=dump)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.known_status()["primary"]["epoch"] == epoch, "the primary was given up"
    cluster.wait_in_sync(60)
    switched_over(cluster, primary)


def switched_over(cluster, old):
    done = cluster.mhactl("switchover", node=old)
    assert done.returncode == 0, done.stdout + done.stderr
    new = cluster.wait_primary(30, but=old)
    cluster.wait_in_sync(60)
    return new


@scenario("P23", "the database postgres is restored from an old dump", without=POSTGRESQL_ONLY, profile="wan")
def test_restore_in_one_transaction(cluster):
    restore_slowly(cluster, "--single-transaction")


@scenario("P23", "the database postgres is restored from an old dump", without=POSTGRESQL_ONLY, profile="wan")
def test_restore_statement_by_statement(cluster):
    restore_slowly(cluster)


@scenario("P24", "the primary's server dies while mha4rdb.epoch is locked", without=POSTGRESQL_ONLY, profile="wan")
def test_crash_with_a_lock(cluster):
    """Every server replays the lock, and only a promotion ends its transaction."""
    primary = cluster.begin()
    with contextlib.closing(primary.server.connect()) as session:
        session.cursor().execute("BEGIN; CLUSTER mha4rdb.epoch USING epoch_pkey")
        cluster.wait_acknowledged(wire.now_ns(), 10, count=10)
        kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 45)
    cluster.wait_in_sync(60)
