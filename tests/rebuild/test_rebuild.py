"""Rebuilding a replica from a donor, on real servers."""

import os
import re
import signal
import time
import types

import pytest

from cable import Cable
from node import diverge, start_on_a_slow_disk, values
from sql_server import SERVER_UID
from test_set_aside import check_set_aside


def test_cancel(pair):
    primary, replica = pair
    diverge(replica)
    before = values(replica)
    job = replica.receive(primary, rate_mb=1)
    job.copying().cancel()
    assert job.failed() == "cancelled"
    if replica.kind == "mariadb":
        assert not replica.unfinished() and values(replica) == before
        assert replica.set_aside() == [], "it still has all of it"
    else:
        # what it says is what it has: nothing
        assert replica.unfinished() and replica.position() == "" and len(replica.set_aside()) == 1
        assert replica.server.value("@@super_read_only") == 1 and replica.server.value("@@offline_mode") == 0
    replica.receive(primary).done()
    assert not replica.unfinished() and len(replica.set_aside()) == 1
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


def test_the_donor_dies_in_the_middle(pair):
    primary, replica = pair
    diverge(replica)
    before = values(replica)
    job = replica.receive(primary, rate_mb=1).copying()
    primary.server.kill()
    for other in primary.jobs:  # its agent's child goes on by itself
        other.cancel()
    why = job.failed()
    assert "donor" in why or "127.0.0.1" in why
    if replica.kind == "mariadb":
        assert not replica.unfinished() and values(replica) == before
    else:
        assert replica.unfinished() and replica.position() == ""
    primary.server.start()
    replica.receive(primary).done()
    assert not replica.unfinished()
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.full
def test_the_donor_stands_still(pair):
    """It closes no connection: given up once nothing has come for as long as is configured."""
    primary, replica = pair
    job = replica.receive(primary, rate_mb=1, timeout_s=10).copying()
    stopped = [primary.server.process.pid] + [j.process.pid for j in primary.jobs]
    for pid in stopped:
        os.kill(pid, signal.SIGSTOP)
    begin = time.monotonic()
    try:
        assert "rebuild.timeout_s" in job.failed(60)
    finally:
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
    assert time.monotonic() - begin > 9
    replica.receive(primary).done()
    assert values(replica) == values(primary)


def phases(job):
    return [words["name"] for _, verb, words in job.lines if verb == "phase"]


@pytest.mark.full
@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("call, seconds, phase", [("unlink", 7, "dropping"), ("sync", 1.7, "syncing")])
def test_a_stage_that_moves_no_bytes(pair, call, seconds, phase):
    """With terabytes the server drops its old files, and syncs the new ones, for longer than a copy may stand still."""
    primary, replica = pair
    start_on_a_slow_disk(replica, call, seconds)
    job = replica.receive(primary, timeout_s=10).done()
    begin, end = [next(at for at, verb, words in job.lines if verb == "phase" and words["name"] == name) for name in ("copying", "starting")]
    assert end - begin > 10, "the disk was not slow"
    assert phases(job)[:2] == ["saving", "copying"] and phase in phases(job)
    assert values(replica) == values(primary)


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_server_that_hangs_while_it_drops(pair):
    """It says no more that it works at that."""
    primary, replica = pair
    start_on_a_slow_disk(replica, "unlink", 20)
    job = replica.receive(primary, timeout_s=10)
    job.wait("phase", name="dropping")
    os.kill(replica.server.process.pid, signal.SIGSTOP)
    begin = time.monotonic()
    try:
        job.wait_logged("no response", 60)
        time.sleep(max(0, begin + 12 - time.monotonic()))
    finally:
        os.kill(replica.server.process.pid, signal.SIGCONT)
    assert "rebuild.timeout_s" in job.failed(60)


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_donor_that_hangs_while_the_server_drops(pair):
    """The server says that it drops its data until the first file comes."""
    primary, replica = pair
    start_on_a_slow_disk(replica, "unlink", 2)
    job = replica.receive(primary, timeout_s=10)
    job.wait("phase", name="dropping")
    os.kill(primary.server.process.pid, signal.SIGSTOP)
    try:
        assert "rebuild.timeout_s" in job.failed(60)
    finally:
        os.kill(primary.server.process.pid, signal.SIGCONT)


def test_a_server_that_is_long_to_start(pair):
    """With a large copy it has much to recover: longer than its start command may take."""
    primary, replica = pair
    replica.receive(primary, start_s=5, command_ms=2000).done()
    assert values(replica) == values(primary)


def test_killed_in_the_middle(pair):
    """Nothing is cleaned up: what there is does not count, and the next one begins from the start."""
    primary, replica = pair
    diverge(replica)
    job = replica.receive(primary, rate_mb=1).copying()
    job.process.kill()
    job.process.wait()
    assert replica.unfinished() and len(replica.set_aside()) == 1
    if replica.kind == "mysql":
        assert replica.position() == "" and replica.server.value("@@read_only") == 1
    else:
        assert not replica.server.alive()
    replica.receive(primary).done()
    assert not replica.unfinished() and len(replica.set_aside()) == 1
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("left", ["ibdata1.#clone", "#innodb_redo.#clone/#ib_redo0", "#innodb_redo/.#clone#ib_redo0"])
@pytest.mark.full
def test_a_power_cut_in_the_middle_of_a_copy(pair, left):
    """It can take the server's list of the new files and leave a file: nothing but the next start removes that."""
    primary, replica = pair
    path = os.path.join(replica.server.data, left)
    replica.receive(primary).done()  # CLONE has been there
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write("torn")
    for each in (os.path.dirname(path), path):
        os.chown(each, SERVER_UID, SERVER_UID)
    if not left.startswith("#innodb_redo/"):
        why = replica.receive(primary).failed()
        assert left in why and "restart" in why, why
    replica.server.stop()
    replica.start()
    assert not os.path.exists(path)
    replica.receive(primary).done()
    assert values(replica) == values(primary)


def copied(replica, job):
    """Megabytes as the copy's receiver counts them, and the seconds that the copying took."""
    begin = next(at for at, verb, words in job.lines if verb == "phase" and words["name"] == "copying")
    end = next(at for at, verb, words in job.lines if verb == "phase" and words["name"] in ("preparing", "starting"))
    if replica.kind == "mysql":  # told by the server itself, which has come back with it
        return int(replica.server.query("SELECT SUM(NETWORK) AS n FROM performance_schema.clone_progress")[0]["n"]) / 1e6, end - begin
    return max(int(words["done_bytes"]) for _, verb, words in job.lines if verb == "progress") / 1e6, end - begin


def cloned_from(node):
    """The port that the server itself dialled for its copy."""
    return int(node.server.query("SELECT SOURCE AS s FROM performance_schema.clone_status")[0]["s"].rpartition(":")[2])


@pytest.mark.full
def test_throttle(pair):
    primary, replica = pair
    rate_mb = {"mariadb": 2, "mysql": 4}[replica.kind]  # some 9 and 88 MB are copied: for many seconds
    job = replica.receive(primary, order_rate_mb=rate_mb).done()
    megabytes, seconds = copied(replica, job)
    assert megabytes > 3 * rate_mb
    assert megabytes / seconds < 1.1 * rate_mb, (megabytes, seconds)
    told = [int(words["done_bytes"]) for _, verb, words in job.lines if verb == "progress"]
    assert len(told) > 3 and told == sorted(told)
    assert told[-1] > 0.8e6 * megabytes, (told, megabytes)
    if replica.kind == "mysql":
        assert cloned_from(replica) != primary.server.port


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_the_orders_rate_counts(pair):
    """Not the configured one: that would take a minute and a half."""
    primary, replica = pair
    job = replica.receive(primary, rate_mb=1, order_rate_mb=20).done()
    megabytes, seconds = copied(replica, job)
    assert 1.2 < megabytes / seconds < 1.1 * 20, (megabytes, seconds)


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_without_a_rate_it_goes_directly(pair):
    primary, replica = pair
    replica.receive(primary, rate_mb=0).done()
    assert cloned_from(replica) == primary.server.port


@pytest.mark.kinds("mysql")
def test_rights_for_a_copy(pair):
    """Asked for before anything is given up: at the donor of the account of those who stand by, and of no other; here of the agent's."""
    primary, replica = pair

    def alter(node, statement):
        with node.server.unlocked() as c:
            c.execute("SET sql_log_bin = 0")
            c.execute(statement)

    diverge(replica)
    before = values(replica)
    alter(primary, "REVOKE BACKUP_ADMIN ON *.* FROM mha4rdb_standby@'%'")
    for _ in range(2):  # as often as it is tried, it leaves nothing
        assert "GRANT BACKUP_ADMIN ON *.* TO 'mha4rdb_standby'" in replica.receive(primary).failed()
        assert replica.set_aside() == []
    alter(primary, "GRANT BACKUP_ADMIN ON *.* TO mha4rdb_standby@'%'")
    alter(primary, "REVOKE BACKUP_ADMIN ON *.* FROM mha4rdb_n1@'%', mha4rdb_n2@'%'")
    alter(replica, "REVOKE CLONE_ADMIN ON *.* FROM mha4rdb@localhost")
    assert "GRANT CLONE_ADMIN ON *.* TO 'mha4rdb'@'localhost'" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished()
    alter(replica, "GRANT CLONE_ADMIN ON *.* TO mha4rdb@localhost")
    replica.receive(primary).done()
    assert values(replica) == values(primary) and len(replica.set_aside()) == 1


@pytest.mark.kinds("mysql")
def test_tables_that_a_copy_would_empty(pair):
    """CLONE copies those that are not InnoDB without their rows, and says nothing."""
    primary, replica = pair
    diverge(replica)
    before = values(replica)
    with primary.server.app() as connection, connection.cursor() as cursor:
        for name, engine in (("old", "MyISAM"), ("archived", "ARCHIVE"), ("session", "MEMORY"), ("nothing", "BLACKHOLE")):
            cursor.execute(f"CREATE TABLE shop.{name} (v int) ENGINE = {engine}")
            cursor.execute(f"INSERT INTO shop.{name} VALUES (1), (2)")
        cursor.execute("CREATE TABLE shop.empty (v int) ENGINE = MyISAM")
    for _ in range(2):
        why = replica.receive(primary).failed()
        (remedy,) = re.findall("ALTER TABLE `shop`.`(?:old|archived)` ENGINE = InnoDB", why)
        assert values(replica) == before and not replica.unfinished() and replica.set_aside() == []
        primary.server.query(remedy)
    replica.receive(primary).done()
    for name in ("old", "archived"):
        assert replica.server.value(f"COUNT(*) FROM shop.{name}") == 2


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_names_that_clone_cannot_drop(pair):
    """It does not quote a backtick, and would fail at that name for ever, with other tables gone."""
    primary, replica = pair
    tables = ("`o``dd`.t", "shop.`a ``b`")
    primary.server.query("CREATE DATABASE `o``dd`")
    for table in tables:
        primary.server.query(f"CREATE TABLE {table} (v int PRIMARY KEY)")
        primary.server.query(f"INSERT INTO {table} VALUES (1)")
    replica.receive(primary).done()
    before = values(replica)
    for _ in tables:
        why = replica.receive(primary).failed()
        assert values(replica) == before and not replica.unfinished(), why
        with replica.server.root() as c:
            for statement in why.split("run here: ")[1].split("; "):
                c.execute(statement)
    replica.receive(primary).done()
    assert [replica.server.value(f"COUNT(*) FROM {table}") for table in tables] == [1, 1]


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_a_donor_whose_tables_are_not_seen(pair):
    """With accounts as earlier samples made them a rebuild works as it did, unless it is certain that rows would be lost."""
    primary, replica = pair
    with primary.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("REVOKE SHOW VIEW ON *.* FROM mha4rdb_standby@'%'")
    job = replica.receive(primary).done()
    job.wait_logged("GRANT SHOW VIEW ON *.* TO 'mha4rdb_standby'")
    primary.server.query("CREATE TABLE shop.old (v int PRIMARY KEY) ENGINE = MyISAM")
    primary.server.query("INSERT INTO shop.old VALUES (1)")
    before = values(replica)
    assert "GRANT SHOW VIEW ON *.* TO 'mha4rdb_standby'" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished()
    with primary.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("GRANT SHOW VIEW ON *.* TO mha4rdb_standby@'%'")
    assert "ALTER TABLE `shop`.`old`" in replica.receive(primary).failed()


def test_a_server_that_is_down_is_started(pair):
    primary, replica = pair
    diverge(replica)
    replica.server.stop()
    job = replica.receive(primary).done()
    check_set_aside(replica, job)


@pytest.mark.kinds("mysql")
def test_a_replica_with_a_part_of_a_transaction(pair):
    """As after a crash. STOP REPLICA would wait a minute for the rest."""
    primary, replica = pair
    cable = Cable(primary.server)
    replica.follow(types.SimpleNamespace(server=cable))
    replica.caught_up(primary)
    cable.left = 300000
    primary.server.query("INSERT INTO shop.orders (v) VALUES " + ", ".join("(%d)" % (1000000 + i) for i in range(100000)))
    assert cable.dead.wait(20), "the whole transaction went through"
    job = replica.receive(primary)
    job.wait("phase", timeout=45, name="copying")
    job.done()
    assert values(replica) == values(primary)


def test_it_waits_for_the_worker(pair):
    """The lock file is the dbworker's while that still fences."""
    import fcntl
    primary, replica = pair
    with open(os.path.join(replica.dir, "dbworker.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        job = replica.receive(primary)
        time.sleep(0.5)
        assert job.lines == [] and job.process.poll() is None
        fcntl.flock(lock, fcntl.LOCK_UN)
        job.done()


def test_a_donor_of_the_same_identity(pair):
    primary, _ = pair
    assert "same identity" in primary.receive(primary, offer={}).failed()
