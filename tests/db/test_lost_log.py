"""Files of the binary log that somebody removed with rm, the one in use with them."""

import glob
import os
import time

import pymysql
import pytest

from clients import Writer, create_orders, values


def remove_logs(server, replica=None):
    """Returns the file that was in use. Asked for afterwards, it might be the one that the dbworker has begun since."""
    for _ in range(3):
        server.query("FLUSH LOCAL BINARY LOGS")
    if replica:  # it must have the newest file open, or its receiver stops for good
        server.query("CREATE DATABASE in_the_newest_file")
        replica.catch_up(server)
    in_use = names(server)[-1]
    for path in glob.glob(server.data + "/bin.0*"):
        os.unlink(path)
    return in_use


def names(server):
    return [row["Log_name"] for row in server.query("SHOW BINARY LOGS")]


def names_in(server):
    with open(server.data + "/bin.index") as f:
        return [os.path.basename(line.strip()) for line in f]


def readable(server):
    """The file in use, as whoever replicates reads it."""
    try:
        server.query(f"SHOW BINLOG EVENTS IN '{names(server)[-1]}' LIMIT 1")
        return True
    except pymysql.Error:
        return False


def wait(condition, seconds=20):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, "not in %d s" % seconds
        time.sleep(0.1)


@pytest.mark.kinds("mariadb", "mysql")
def test_alone_it_begins_another_file(server, worker):
    worker.open(3)
    create_orders(server)
    before = remove_logs(server)
    Writer(server, 1).join(10)
    wait(lambda: readable(server) and names(server)[-1] > before)
    writer = Writer(server, 2)
    writer.join(10)
    assert writer.told == "ok" and server.alive()
    server.kill()
    server.start()
    assert values(server) == {1, 2}, "it does not start again, or has lost rows"


@pytest.mark.kinds("mariadb", "mysql")
def test_a_replica_begins_another_file(pair):
    first, second = pair
    before = remove_logs(second.server)
    wait(lambda: readable(second.server) and names(second.server)[-1] > before)
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    second.server.kill()
    second.server.start()
    assert values(second.server) == {1}, "it does not start again, or has lost rows"


@pytest.mark.kinds("mariadb")
def test_a_closed_server_that_cannot_begin_another_file_says_so(server, worker):
    server.query("SET GLOBAL rpl_semi_sync_master_timeout = 4294967295, GLOBAL rpl_semi_sync_master_enabled = 1")
    remove_logs(server)
    worker.wait(lambda o: "removed from the disk" in o["trouble"], 20)
    server.query("SET GLOBAL rpl_semi_sync_master_enabled = 0")
    worker.wait(lambda o: not o["trouble"], 20)
    assert readable(server)


@pytest.mark.kinds("mariadb", "mysql")
def test_before_a_start_the_index_is_tidied(server):
    for _ in range(2):
        server.query("FLUSH LOCAL BINARY LOGS")
    kept = names(server)[1:]
    server.stop()
    os.unlink(f"{server.data}/bin.000001")
    with open(server.data + "/bin.index") as f:
        lines = f.read()
    with open(server.data + "/bin.index", "w") as f:
        f.write(lines.splitlines()[-1] + "\n" + lines)
    server.before_start()
    server.start()
    assert names(server)[:-1] == kept
    server.stop()
    os.unlink(f"{server.data}/{names_in(server)[-1]}")
    server.before_start(f"--socket={server.socket}")
    with open(server.dir + "/mha4rdb.lost-log") as f:
        assert "bin.index names bin.0" in f.read()


@pytest.mark.kinds("mysql")
def test_a_commit_waits_though_the_numbers_went_back(pair):
    """After FLUSH BINARY LOGS, by whoever wants to mend it, semi-sync takes every commit for acknowledged."""
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    remove_logs(first.server, second)
    first.server.query("FLUSH BINARY LOGS")
    assert names_in(first.server).count("bin.000001") == 2  # the dbworker may have begun further files already
    wait(lambda: len(set(names(first.server))) > 1 and names(first.server)[-1] == max(names(first.server)))
    first.wait(lambda o: o["acks"] == 1 and o["acks_enforced"])
    writer = Writer(first.server, 1)
    writer.join(10)
    second.wait(lambda o: values(second.server) == {1})
    second.server.stop_receiver()
    late = Writer(first.server, 2)
    first.wait(lambda o: o["waiting_commits"] > 0)
    assert late.told != "ok"


@pytest.mark.kinds("mysql")
def test_while_a_replica_acknowledges_it_is_named(pair):
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    remove_logs(first.server, second)
    seen = first.wait(lambda o: "removed from the disk" in o["trouble"], 20)
    assert "mhactl switchover" in seen["trouble"] and seen["acks_enforced"]
    writer = Writer(first.server, 1)
    writer.join(10)
    assert writer.told == "ok"
    second.wait(lambda o: values(second.server) == {1})
