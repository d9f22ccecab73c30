"""A superuser holds a lock on a system catalogue, as LOCK TABLE, VACUUM FULL and REINDEX do. Nobody can log in meanwhile, and every standby
replays the lock."""

import contextlib
import re
import subprocess

from bed import wire
from bed.host import wait_for
from bed.postgresql import NOBODY, lsn, not_as_root, tool
from scenario import POSTGRESQL_ONLY, scenario
from steps import force, hand_over, kill_database, stop_agent, told, words

TITLE = "a system catalogue is locked"
EVERY_TABLE = """SELECT string_agg(oid::regclass::text, ', ') FROM pg_class
                 WHERE relkind = 'r' AND relnamespace::regnamespace::text IN ('pg_catalog', 'mha4rdb')"""
SOURCE = """primary_conninfo = 'host=%s port=5432 user=mha4rdb_replication passfile=mha4rdb.pgpass application_name=mha4rdb-starting'
primary_slot_name = ''
"""


def begin(cluster):
    primary = cluster.begin(pace_ms=20)
    for node in (primary, *cluster.others(primary)):
        node.server.query("CHECKPOINT")
    return primary, cluster.other(primary)


def allow_single_user_mode(cluster):
    """It asks for its user's name, and the test hosts' users have none."""
    for node in cluster.data:
        as_nobody = 'unshare --user --map-user=%d --map-group=%d /bin/sh "$0" "$1" && shift && exec "$@"' % (NOBODY, NOBODY)
        node.server.write_service(["/bin/sh", "-c", as_nobody, *node.server.before_start[3:]])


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
def test_a_standby_without_process_titles_is_not_told_to_promote(cluster):
    primary, standby = begin(cluster)
    standby.server.query("ALTER SYSTEM SET update_process_title = off", "SELECT pg_reload_conf()")
    streamed = standby.host.log("database").count("started streaming WAL")
    kill_database(standby)
    wait_for("it is back", lambda: standby.host.log("database").count("started streaming WAL") > streamed, 60)
    cluster.wait_in_sync(90)
    with locked(cluster, primary, "pg_authid"):
        wait_for("the status names the lock", lambda: told(cluster, standby, ["catalogue"]), 30)
        assert "pg_ctl" not in words(cluster, standby, standby)
    assert cluster.judge() == []


@scenario("P25", TITLE, without=POSTGRESQL_ONLY, profile="wan")
def test_the_primary_dies_with_the_lock(cluster):
    allow_single_user_mode(cluster)
    primary, _standby = begin(cluster)
    with locked(cluster, primary, "pg_class"):
        kill_database(primary)
    cluster.wait_acknowledged(wire.now_ns(), 60)
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


def has_rehearsed(node):
    return any(s["application_name"] == "mha4rdb operations" and s["state"] == "idle" and s["query"].startswith("EXPLAIN")
               for s in node.server.sessions())


@scenario("P25", TITLE, without=POSTGRESQL_ONLY, profile="wan")
def test_the_primarys_host_is_lost_with_every_lock(cluster):
    """The standbys' workers are new: they have never had to change a setting, or to store the password."""
    primary, _standby = begin(cluster)
    standbys = cluster.others(primary)
    for node in standbys:
        stop_agent(node)
        wait_for("its sessions are gone", lambda: not has_rehearsed(node), 20)
        node.host.start("agent")
        wait_for("it is ready for a failover", lambda: has_rehearsed(node), 30)
    cluster.wait_in_sync()
    with locked(cluster, primary, primary.server.value(EVERY_TABLE)):
        primary.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 45)
    cluster.wait_in_sync(60, least=len(standbys))
    assert cluster.judge(rejoined=False) == []


def run_as_server(node, *command):
    run = node.server.run
    user = str(run.users.database)
    subprocess.run(["nsenter", "-t", str(node.host.pid), "-p", "-S", user, "-G", user, *not_as_root(run), *command], check=True, cwd="/")


def last_record(node):
    found = re.findall(r"the last WAL record is at (\S+)", node.host.log("database"))
    return found and lsn(found[-1])


@scenario("P25", TITLE, without=POSTGRESQL_ONLY, profile="wan")
def test_the_status_has_the_way_out_where_the_agent_has_no_session(cluster):
    """As after a power cut, from which the primary's host does not return."""
    allow_single_user_mode(cluster)
    primary, _standby = begin(cluster)
    standbys = cluster.others(primary)
    with locked(cluster, primary, "pg_authid"):
        for node in standbys:
            wait_for("it has replayed the lock", lambda: told(cluster, node, ["catalogue"]), 30)
        for node in (*standbys, primary):
            node.power_off()
    for node in standbys:
        node.power_on()
    best = max(standbys, key=lambda node: wait_for("its journal says how much WAL it has", lambda: last_record(node), 60))
    command = wait_for("the status has a command", lambda: re.search(r"\S+/pg_ctl promote -W -D \S+", words(cluster, best, best)), 60)[0]
    run_as_server(best, *command.split())
    wait_for("the status has the next one", lambda: told(cluster, best, ["mhactl failover"], best), 60)
    done = force(cluster, best, best)
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.wait_acknowledged(wire.now_ns(), 45)
    for node in set(standbys) - {best}:
        with open(node.server.datadir + "/postgresql.auto.conf", "a") as f:
            f.write(SOURCE % best.host.address)
        run_as_server(node, tool("pg_ctl"), "reload", "-D", node.server.datadir)
    cluster.wait_in_sync(90, least=len(standbys))
    assert not any(node.server.made_anew() for node in standbys)
    assert cluster.judge(rejoined=False) == []
