"""A whole copy (SST) replaces a node's data only if the policy orders it: never where the node may have rows that no other has."""

import json
import os
import pathlib
import threading

import pytest

from bed.host import wait_for
from bed.jobs import Queue
from bed.server import ERRORS
from galera_steps import FULL, Clean, begun, ends_well, leave_behind, order, overflow_caches, serves, stay_stopped, whole
from steps import kill_database

pytestmark = FULL


def told(cluster, node):
    return next(n for n in (cluster.data_status() or {"nodes": []})["nodes"] + [{"name": node.name, "health": ""}] if n["name"] == node.name)


def waits_for_rebuild(cluster, node, cause):
    """It stays stopped with its files, and the status says why and what to do."""
    def named():
        health = told(cluster, node)["health"]
        return "stopped at" in health and cause in health and "mhactl rebuild --node " + node.name in health

    try:
        wait_for("the status names " + cause, named, 150, 0.5)
    finally:
        print(told(cluster, node)["health"])
    stay_stopped(cluster, [node], 5000)
    assert node.server.copies() == 0 and os.path.exists(os.path.join(node.server.datadir, "shop/writes.ibd"))


def rebuilt(cluster, node):
    order(cluster, cluster.primary(), "rebuild", "--node", node.name, "--watch")
    ends_well(cluster, copied=[node])
    order(cluster, cluster.primary(), "status", "--redundant", "--wait", "60")


def fill_myisam(node):
    node.server.query("CREATE TABLE shop.legacy (k INT PRIMARY KEY, v INT) ENGINE = MyISAM", "USE shop",
                      "INSERT INTO legacy SELECT seq, 0 FROM seq_1_to_1000", timeout_s=60)


def rows_on_the_disk(node):
    """As docs/galera.md says to read them."""
    node.server.start_plain("--wsrep-on=OFF", "--skip-networking", "--read-only", "--socket=" + node.server.socket + ".rescue")
    client = ["mariadb", "--no-defaults", "-uroot", "-N", "--socket=" + node.server.socket + ".rescue", "-e"]
    found = wait_for("it answers", lambda: node.host.run_command(*client, "SELECT COUNT(*), SUM(v) FROM shop.legacy").stdout, 90, 0.5)
    node.host.stop("database")
    return found.split()


@pytest.mark.parametrize("end", ["stopped", "killed"])
def test_a_writer_that_is_voted_out(make_cluster, end):
    """ALTER TABLE converts each node's own rows, and the others have none."""
    cluster, old, *_ = begun(make_cluster, profile="wan", rejoin="auto")
    fill_myisam(old)
    old.server.query("ALTER TABLE shop.legacy ENGINE = InnoDB", "UPDATE shop.legacy SET v = 1 WHERE k = 7", timeout_s=60)
    new = serves(cluster, but=old)
    assert "inconsistent" in told(cluster, old)["health"]
    if end == "killed":
        kill_database(old)
    waits_for_rebuild(cluster, old, "inconsistent")
    assert "inconsistent" in json.loads(cluster.mhactl("-o", "json", "history", node=new).stdout)[-1]["reason"]
    order(cluster, new, "maintenance", old.name, "on")
    old.host.stop("database")
    assert rows_on_the_disk(old) == ["1000", "1"]
    order(cluster, new, "maintenance", old.name, "off")
    waits_for_rebuild(cluster, old, "inconsistent")
    rebuilt(cluster, old)
    order(cluster, new, "switchover", "--to", old.name)


def test_a_writer_whose_writes_were_not_replicated(make_cluster):
    cluster, old, new = begun(make_cluster, 2, profile="wan", rejoin="auto")
    old.server.query("SET GLOBAL wsrep_on = OFF")
    assert cluster.wait_primary(120, but=old) is new
    kill_database(old)
    waits_for_rebuild(cluster, old, "wsrep_on was off")
    assert "wsrep_on was off" in cluster.mhactl("history", node=new).stdout


def test_with_rejoin_manual_a_node_that_missed_too_much_waits(make_cluster):
    cluster, writer, _, joiner = begun(make_cluster, profile="wan", rejoin="manual")
    leave_behind(cluster, joiner)
    Clean.up([joiner])
    whole(cluster)
    leave_behind(cluster, joiner)
    overflow_caches(writer)
    Clean.up([joiner])
    waits_for_rebuild(cluster, joiner, "gcache")
    rebuilt(cluster, joiner)


def test_a_lost_grastate_needs_rejoin_auto(make_cluster):
    cluster, writer, joiner = begun(make_cluster, 2, profile="wan", rejoin="manual")
    leave_behind(cluster, joiner)
    pathlib.Path(joiner.server.datadir, "grastate.dat").unlink()
    Clean.up([joiner])
    waits_for_rebuild(cluster, joiner, "grastate.dat")
    order(cluster, writer, "config", "set", "rejoin=auto")
    ends_well(cluster, copied=[joiner])


def test_rows_that_galera_does_not_replicate_are_not_overwritten(make_cluster):
    cluster, old, new = begun(make_cluster, 2, profile="wan", rejoin="auto")
    fill_myisam(old)
    wait_for("the status shows it unasked", lambda: "not InnoDB: `shop`.`legacy`" in told(cluster, old)["health"], 60, 0.5)
    assert cluster.mhactl("status", "--redundant", node=new).returncode == 1
    order(cluster, old, "switchover", "--to", new.name)
    leave_behind(cluster, old)
    overflow_caches(new)
    Clean.up([old])
    waits_for_rebuild(cluster, old, "shop/legacy.MYD")
    new.server.query("DROP TABLE shop.legacy")
    rebuilt(cluster, old)


def test_such_rows_hold_up_no_restart(make_cluster):
    """Updates and replaced hosts wait for the same verdict."""
    cluster, writer, _ = begun(make_cluster, 2, profile="wan")
    queue = Queue.on_cluster(cluster)
    fill_myisam(writer)
    wait_for("the status shows it", lambda: "not InnoDB" in told(cluster, writer)["health"], 60, 0.5)
    queue.mhactl("restart", timeout_s=240)
    queue.stop()
    assert len(writer.server.query("SELECT k FROM shop.legacy")) == 1000


def test_a_crash_during_ddl_is_no_inconsistency(make_cluster):
    cluster, writer, other = begun(make_cluster, 2, profile="wan", rejoin="auto")
    writer.server.query("USE shop", "CREATE TABLE big (k INT PRIMARY KEY, v TEXT)",
                        "INSERT INTO big SELECT seq, REPEAT('x', 200) FROM seq_1_to_100000", timeout_s=120)
    saved, done = pathlib.Path(other.server.datadir, "grastate.dat"), threading.Event()

    def alter():
        while not done.is_set():
            try:
                writer.server.query("ALTER TABLE shop.big FORCE, ALGORITHM = COPY", timeout_s=120)
            except ERRORS as error:
                print(error)

    thread = threading.Thread(target=alter)
    thread.start()
    try:
        wait_for("it applies DDL", lambda: "00000000-0000" in saved.read_text(), 60, 0.005)
        kill_database(other)
    finally:
        done.set()
        thread.join()
    ends_well(cluster, copied=[other])
