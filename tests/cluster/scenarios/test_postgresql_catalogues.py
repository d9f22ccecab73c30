"""A superuser holds a lock on a system catalogue, as LOCK TABLE, VACUUM FULL and REINDEX do. Nobody can log in meanwhile, and every standby
replays the lock."""

import contextlib

from bed import wire
from bed.host import wait_for
from bed.postgresql import NOBODY
from scenario import POSTGRESQL_ONLY, scenario
from steps import hand_over, kill_database, told

TITLE = "a system catalogue is locked"


def begin(cluster):
    primary = cluster.begin(pace_ms=20)
    for node in (primary, *cluster.others(primary)):
        node.server.query("CHECKPOINT")
    return primary, cluster.other(primary)


@contextlib.contextmanager
def locked(cluster, primary, catalogue):
    with contextlib.closing(primary.server.connect()) as session:
        session.cursor().execute("BEGIN; LOCK " + catalogue)
        cluster.wait_acknowledged(wire.now_ns(), 20, count=10)
        yield


@scenario("P25", TITLE, without=POSTGRESQL_ONLY, profile="wan")
def test_nothing_moves_and_the_status_says_why(cluster):
    primary, standby = begin(cluster)
    epoch = cluster.known_status()["primary"]["epoch"]
    primary.server.query("VACUUM FULL pg_class, pg_authid, pg_proc, pg_attribute", "REINDEX SYSTEM postgres")
    with locked(cluster, primary, "pg_authid"):
        wait_for("the status names the lock", lambda: told(cluster, primary, ["catalogue"]), 30)
        assert cluster.mhactl("--timeout", "5000", "switchover", node=primary).returncode != 0
        wait_for("the switchover is given up", lambda: "nothing was changed" in primary.host.log("agent"), 30)
        kill_database(standby)
        wait_for("it starts into the lock", lambda: "keeps its source" in standby.host.log("database"), 30)
    cluster.wait_in_sync(90)
    cluster.wait_acknowledged(wire.now_ns(), 30)
    assert cluster.known_status()["primary"]["epoch"] == epoch
    hand_over(cluster, standby, primary)
    assert cluster.judge() == []


@scenario("P25", TITLE, without=POSTGRESQL_ONLY, profile="wan")
def test_the_primary_dies_with_the_lock(cluster):
    for node in cluster.data:  # the single-user mode asks for its user's name, and the test hosts' users have none
        as_nobody = 'unshare --user --map-user=%d --map-group=%d /bin/sh "$0" "$1" && shift && exec "$@"' % (NOBODY, NOBODY)
        node.server.write_service(["/bin/sh", "-c", as_nobody, *node.server.before_start[3:]])
    primary, _standby = begin(cluster)
    with locked(cluster, primary, "pg_class"):
        kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 60)
    cluster.wait_in_sync(120)
    assert cluster.judge() == []
