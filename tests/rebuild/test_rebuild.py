"""A replica's database made anew, and what it had alone set aside; on real servers, from outside."""

import os
import re
import signal
import subprocess
import time
import types
import zlib

import pytest

import series
from authority import Authority
from cable import Cable
from node import Load, diverge, fill, start_on_a_slow_disk, values
from sql_server import SERVER_UID, give
from test_verified import put


def check_set_aside(node, job):
    (folder,) = node.set_aside()
    assert job.saved()["path"] == folder and job.saved()["transactions"] == "3"
    readme = open(os.path.join(folder, "README")).read()
    for name in ("", "README", "transactions.sql"):  # rows of the database's: for nobody else
        assert os.stat(os.path.join(folder, name)).st_mode & 0o077 == 0
    assert "3 errant transactions" in readme and "n2" in readme and "a test" in readme
    lines = open(os.path.join(folder, "transactions.sql"), errors="replace").read().splitlines()
    rows = [line for line in lines if line.startswith("###")]
    text = "\n".join(rows)
    for what in ("INSERT INTO `shop`.`orders`", "@2=777001", "@2=777002", "UPDATE `shop`.`orders`", "@2=777003", "DELETE FROM `shop`.`orders`", "@2=4"):
        assert what in text, (what, text)
    # nothing but what it had alone: no row of the common history
    assert "@2=5" not in text and "`big`" not in text
    return readme


def test_a_diverged_node_under_load(pair):
    primary, replica = pair
    diverge(replica)
    load = Load(primary)
    job = replica.receive(primary).done()
    while len(load.told) < 100:
        time.sleep(0.01)
    told = load.stop()
    check_set_aside(replica, job)
    assert [words["name"] for _, verb, words in job.lines if verb == "phase"][0] == "saving"
    assert not replica.unfinished()
    assert replica.server.value("@@read_only") == 1
    assert not values(replica) & {777001, 777002, 777003}
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary) >= set(told)


def first_is_quick(cases):
    """Of cases that differ little."""
    return [pytest.param(case, marks=pytest.mark.full if i else ()) for i, case in enumerate(cases)]


def next_number(events, end):
    """MariaDB's Gtid event: a header of 19 bytes, the sequence number, ..., a checksum."""
    gtid = events[:19] + (int.from_bytes(events[19:27], "little") + 1).to_bytes(8, "little") + events[27:end - 4]
    return gtid + zlib.crc32(gtid).to_bytes(4, "little") + events[end:]


@pytest.mark.parametrize("part", first_is_quick(["of the second event", "of the first event", "whole events"]))
def test_a_log_that_a_crash_tore(pair, part):
    """Killed while it wrote its log: the file ends in a part of a transaction, which nobody committed."""
    primary, replica = pair
    if replica.kind == "mysql":  # or it would be one event behind its GTID
        replica.server.query("SET GLOBAL binlog_transaction_compression = 0")
    status = series.log_status(replica.kind)
    (before,) = replica.server.query(status)
    diverge(replica)
    (end,) = replica.server.query(status)
    events = replica.server.query(f"SHOW BINLOG EVENTS IN '{end['File']}' FROM {before['Position']}")
    first = max(event["Pos"] for event in events if event["Event_type"] == "Gtid")
    second, third = [event["Pos"] for event in events if event["Pos"] > first][:2]
    replica.server.kill()
    with open(os.path.join(replica.server.data, end["File"]), "r+b") as log:
        log.seek(first)
        torn = log.read({"of the first event": 11, "of the second event": second + 25 - first, "whole events": third - first}[part])
        if replica.kind == "mariadb" and len(torn) > 11:
            torn = next_number(torn, second - first)
        assert log.seek(0, os.SEEK_END) == end["Position"]
        log.write(torn)
    replica.server.start()
    check_set_aside(replica, replica.receive(primary).done())


FORMS = {
    "a compressed statement": ["CREATE TABLE shop.long (v int) COMMENT '%s'" % ("long" * 80)],
    "a commit behind session flags": ["SET foreign_key_checks = 0, unique_checks = 0", "INSERT INTO shop.plain VALUES (888001)"],
    "a table from rows": ["CREATE TABLE shop.rows AS SELECT 888002 AS v"],
    "prepared": ["XA START 'one'", "INSERT INTO shop.orders (v) VALUES (888003)", "XA END 'one'", "XA PREPARE 'one'", "XA COMMIT 'one'"],
}


@pytest.mark.parametrize("last", first_is_quick(FORMS))
def test_transactions_of_every_form(pair, last):
    """Each is set aside, whatever ends it in the log; the log's last one too."""
    primary, replica = pair
    if replica.kind == "mariadb":
        replica.server.query("SET GLOBAL log_bin_compress = ON")
    replica.open()
    with replica.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE shop.plain (v int) ENGINE = MyISAM")
        for form in sorted(FORMS, key=lambda form: form == last):
            for statement in FORMS[form]:
                cursor.execute(statement)
    replica.close()
    replica.receive(primary).done()
    (folder,) = replica.set_aside()
    text = open(os.path.join(folder, "transactions.sql"), errors="replace").read()
    for mark in ("ENGINE = MyISAM", "longlong", "=888001", "=888002", "=888003", "XA COMMIT"):
        assert mark in text, mark


@pytest.mark.full
def test_two_within_the_same_second(pair):
    primary, replica = pair
    diverge(replica)
    now = time.time()
    top = os.path.join(replica.dir, "set-aside")
    taken = [os.path.join(top, time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(now + i)) + "-n2") for i in range(60)]
    for path in taken:
        os.makedirs(path)
        open(os.path.join(path, "README"), "w").close()
    os.chown(top, os.stat(replica.dir).st_uid, -1)
    job = replica.receive(primary).done()
    (path,) = set(replica.set_aside()) - set(taken)
    assert job.saved()["path"] == path and path.endswith("-n2-2")


@pytest.mark.parametrize("engine", ["InnoDB", "MyISAM", None])
def test_databases_that_stand_in_no_log(make_node, engine):
    """Older than the log, or than GTIDs: nothing could save them, so they are not dropped."""
    primary, replica = make_node(1), make_node(2)
    primary.open()
    fill(primary)
    os.mkdir(os.path.join(replica.server.data, ".mha4rdb-new"))  # of an earlier copy that was cut off; to MariaDB a folder is a database
    with replica.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        if engine:
            c.execute("CREATE DATABASE old")
            c.execute(f"CREATE TABLE old.t (v int) ENGINE={engine}")
    job = replica.receive(primary)
    if engine:
        assert "dump what you need" in job.failed()
        assert replica.server.query("SHOW DATABASES LIKE 'old'")
    else:
        job.done()


def test_a_server_from_elsewhere(make_node):
    """Its log can save what was written since it was switched on, and an application that asks for its tables at each start has created nothing."""
    primary, replica = make_node(1), make_node(2)
    primary.open()
    fill(primary, 1)
    with replica.server.unlocked() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("CREATE DATABASE `my-old`")
        c.execute("CREATE TABLE `my-old`.t (v int)")
    replica.open()
    with replica.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE DATABASE IF NOT EXISTS `my-old`")
        cursor.execute("CREATE TABLE IF NOT EXISTS `my-old`.t (v int)")
        cursor.execute("INSERT INTO `my-old`.t VALUES (1)")
    replica.close()
    why = replica.receive(primary).failed()
    assert "databases of its own: my-old;" in why and "dump what you need" in why, why
    assert replica.receive(primary, abandoned=True).failed() == why
    assert replica.server.value("COUNT(*) FROM `my-old`.t") == 1 and not replica.unfinished() and replica.set_aside() == []
    replica.receive(primary, discard=True).done()
    assert len(replica.set_aside()) == 1 and values(replica) == values(primary)


@pytest.mark.full
def test_made_from_a_copy_before(pair):
    """The tables came with that, and its log begins behind them: it has nothing older of its own."""
    primary, replica = pair
    replica.receive(primary).done()
    diverge(replica)
    check_set_aside(replica, replica.receive(primary).done())


def test_nothing_alone(pair):
    primary, replica = pair
    job = replica.receive(primary).done()
    assert job.saved() == {} and replica.set_aside() == []
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


def test_what_the_cluster_has_is_not_alone(make_node):
    """The donor lags. What the primary has, by its position in the order, is not set aside; so it stays here until the donor has it too."""
    primary, replica, donor = make_node(1), make_node(2), make_node(3)
    primary.open()
    fill(primary, 2)
    for node in (donor, replica):
        node.follow(primary)
        node.caught_up(primary)
    donor.stop_following()
    with primary.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("INSERT INTO shop.orders (v) VALUES (888)")
    replica.caught_up(primary)
    replica.stop_following()
    known = primary.position()
    primary.server.stop()  # now the node has the only copy
    assert "choose another donor" in replica.receive(donor, known=known, timeout_s=10).failed()
    assert 888 in values(replica) and not replica.unfinished()

    primary.start()
    job = replica.receive(donor, known=known)
    job.wait_logged("waiting for the donor")
    donor.follow(primary)
    assert job.done().saved() == {} and 888 in values(replica)


def test_a_database_of_its_own_is_discarded_only_by_the_operator(pair):
    """No log has it, so nothing could save it. One without tables is no loss."""
    primary, replica = pair
    diverge(replica)
    with replica.server.unlocked() as c:
        for statement in ("SET sql_log_bin = 0", "CREATE DATABASE bare", "CREATE DATABASE `bob's`", "CREATE TABLE `bob's`.t (v int)",
                          "INSERT INTO `bob's`.t VALUES (1)"):
            c.execute(statement)
    assert "the donor lacks: bob's; dump what you need" in replica.receive(primary).failed()
    assert replica.server.value("v FROM `bob's`.t") == 1 and not replica.unfinished()
    replica.receive(primary, discard=True).done()
    assert values(replica) == values(primary)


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
@pytest.mark.parametrize("call, seconds, phase", [("unlink", 7, "dropping"), ("fdatasync", 1.7, "syncing")])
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


# MySQL's client library takes TLS wherever it is offered, whatever is configured.
PREFERS_TLS = "LIBMYSQL_PLUGIN_DIR" in os.environ
DEMANDS = ["ALTER USER mha4rdb_standby@'%' REQUIRE SSL", "SET GLOBAL require_secure_transport = ON"]


def refused_without_tls(primary, replica):
    if PREFERS_TLS:
        return
    before = values(replica)
    why = replica.receive(primary).failed()
    assert "127.0.0.1" in why and "replication_tls = true" in why, why
    assert values(replica) == before and not replica.unfinished()


@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("demand", DEMANDS)
@pytest.mark.parametrize("rate_mb", [0, 20])
@pytest.mark.full
def test_a_donor_that_demands_tls(pair, demand, rate_mb):
    """Directly and through the relay. Without replication_tls that is said before anything is given up."""
    primary, replica = pair
    with primary.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(demand)
    refused_without_tls(primary, replica)
    replica.receive(primary, tls=True, rate_mb=rate_mb).done()
    assert values(replica) == values(primary)
    # TLS is what it came by: without it the account cannot, and the server was asked over it
    seen = replica.server.query("SELECT STATE AS s, ERROR_NO AS e FROM performance_schema.clone_status")[0]
    assert seen == {"s": "Completed", "e": 0}


def demand_tls(node):
    """MariaDB has no certificate of its own."""
    paths = [os.path.join(node.server.dir, name) for name in ("key.pem", "cert.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=n1", "-keyout", paths[0], "-out", paths[1]],
                   check=True, capture_output=True)
    for path in paths:
        give(path, SERVER_UID)
    node.server.stop()
    node.server.options += [f"--ssl-key={paths[0]}", f"--ssl-cert={paths[1]}", "--read-only=0"]
    node.server.start()
    node.server.query("ALTER USER mha4rdb_standby@'%' REQUIRE SSL")


@pytest.mark.kinds("mariadb")
def test_mariadb_demands_tls(pair):
    """The stream comes over the cluster's own connection; what the donor holds is asked of its server."""
    primary, replica = pair
    demand_tls(primary)
    refused_without_tls(primary, replica)
    replica.receive(primary, tls=True).done()
    assert values(replica) == values(primary)


@pytest.mark.full
def test_tls_is_configured_and_the_donor_has_none(pair):
    primary, replica = pair
    primary.server.stop()
    primary.server.start("--tls-version=" if primary.kind == "mysql" else "--skip-ssl")  # MariaDB makes its own certificate from 11.4 on
    before = values(replica)
    why = replica.receive(primary, tls=True).failed()
    assert "TLS" in why or "SSL" in why, why
    assert "replication_tls" in why, why
    assert values(replica) == before and not replica.unfinished()


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_the_donors_name_is_verified_just_before_the_clone(make_node):
    """CLONE itself would take any certificate of the CA."""
    authority = Authority()
    primary, replica, donor = make_node(1), make_node(2), make_node(3)
    ca_file = put(donor.server, "ca.pem", authority.pem, 0o644)

    def certify(name):
        pem = put(donor.server, "server.pem", authority.issue(name))
        donor.server.query("SET GLOBAL ssl_ca = %s, GLOBAL ssl_cert = %s, GLOBAL ssl_key = %s", ca_file, pem, pem)
        donor.server.query("ALTER INSTANCE RELOAD TLS")

    primary.open()
    fill(primary, 2)
    replica.follow(primary)
    replica.caught_up(primary)
    replica.stop_following()
    certify(donor.server.host)
    job = replica.receive(donor, known=primary.position(), tls=True, ca_file=ca_file)
    job.wait_logged("waiting for the donor")
    certify("192.0.2.1")
    donor.follow(primary)
    assert "certificate" in job.failed()
    assert values(replica) == values(primary) and not replica.unfinished()


def test_purged_logs_stop_it(pair):
    primary, replica = pair
    diverge(replica)
    with replica.server.root() as c:
        c.execute("FLUSH BINARY LOGS")
        while len(logs := replica.server.query("SHOW BINARY LOGS")) > 1:  # InnoDB may need the older one a moment more
            c.execute(f"PURGE BINARY LOGS TO '{logs[-1]['Log_name']}'")
    before = values(replica)
    assert "cannot save this node's errant transactions" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished() and replica.set_aside() == []


def lagging_donor(make_node):
    """A primary; the node that was it before; and a donor that lacks the last transaction of that time, 555."""
    first, node, donor = make_node(1), make_node(2), make_node(3)
    node.open()
    fill(node, 1)
    for other in (first, donor):
        other.follow(node)
        other.caught_up(node)
    donor.stop_following()
    with node.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("INSERT INTO shop.orders (v) VALUES (555)")
    first.caught_up(node)
    first.stop_following()
    node.close()
    first.open()
    return first, node, donor


def test_a_donor_that_lacks_what_the_node_wrote_itself(make_node):
    """A replica's receiver drops events of its own server: what the node wrote as an earlier primary must come with the copy."""
    first, node, donor = lagging_donor(make_node)
    job = node.receive(donor, known=first.position())
    deadline = time.monotonic() + 120
    while "waiting for the donor" not in open(job.log).read() and job.process.poll() is None:
        assert time.monotonic() < deadline, job.tail()
        time.sleep(0.02)
    donor.follow(first)
    job.done()
    node.follow(first)
    node.caught_up(first)
    assert 555 in values(node) and values(node) == values(first)


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_what_the_node_wrote_itself_comes_back_by_replication(make_node):
    """The donor lags, and the cluster's position is not known: a transaction of the node's own is then with the primary alone."""
    first, node, donor = lagging_donor(make_node)
    node.receive(donor).done()
    assert 555 not in values(node)
    node.follow(first)
    node.caught_up(first)
    assert values(node) == values(first)
    with first.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("INSERT INTO shop.orders (v) VALUES (556)")
    node.caught_up(first)
    assert {555, 556} <= values(node)


@pytest.mark.kinds("mariadb")
def test_what_no_log_holds_stops_it(pair):
    """A position that its own log does not confirm, as after a copy by hand: nobody can say what that was."""
    primary, replica = pair
    with replica.server.root() as c:
        c.execute("SET GLOBAL gtid_slave_pos = '0-9-99'")
    before = values(replica)
    assert "cannot save this node's errant transactions" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished() and replica.set_aside() == []


def test_only_the_right_account_saves(pair):
    """mysqlbinlog refused: nothing is given up."""
    primary, replica = pair
    diverge(replica)
    before = values(replica)
    with replica.server.root() as c:
        if replica.kind == "mysql":
            c.execute("SET GLOBAL super_read_only = 0")
        c.execute("SET sql_log_bin = 0")
        for row in replica.server.query("SELECT user AS u FROM mysql.user WHERE user LIKE 'mha4rdb\\_%'"):
            c.execute(f"REVOKE REPLICATION SLAVE ON *.* FROM {row['u']}@'%'")
        if replica.kind == "mysql":
            c.execute("SET GLOBAL super_read_only = 1")
    assert "cannot save this node's errant transactions" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished() and replica.set_aside() == []


def test_killed_while_it_saves(pair):
    """The half of it that is left goes when the next one begins, and nothing else that lies there."""
    primary, replica = pair
    diverge(replica)
    slow = os.path.join(replica.dir, "slow")
    with open(slow, "w") as f:
        f.write("#!/bin/sh\necho half; exec sleep 5\n")
    os.chmod(slow, 0o755)
    job = replica.receive(primary, mysqlbinlog=slow)
    deadline = time.monotonic() + 60
    while not replica.set_aside():
        assert time.monotonic() < deadline, job.tail()
        time.sleep(0.01)
    job.process.kill()
    job.process.wait()
    (half,) = replica.set_aside()
    note = os.path.join(replica.dir, "set-aside", ".note")
    os.mkdir(note)
    job = replica.receive(primary).done()
    assert set(replica.set_aside()) == {note, job.saved()["path"]} and half != note


@pytest.mark.full
def test_a_row_cannot_stand_in_for_a_transaction_that_was_not_saved(pair):
    """The program stops before the last one, and reports no error. The row and its statement are both printed."""
    primary, replica = pair
    mariadb = replica.kind == "mariadb"
    replica.open()
    with replica.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE shop.notes (i int PRIMARY KEY, note text)")
        gtid = replica.server.value("@@gtid_binlog_pos") if mariadb else replica.server.value("@@server_uuid") + ":1"
        forged = f"\n# at 4\n#260101  0:00:00 server id 1  end_log_pos 4 CRC32 0x00000000 \tGTID {gtid}\nSET @@SESSION.GTID_NEXT= '{gtid}'\n"
        cursor.execute(f'INSERT INTO shop.notes VALUES (1, "{forged}")')
        (last,) = replica.server.query(series.log_status(replica.kind))
        cursor.execute("INSERT INTO shop.orders (v) VALUES (777001)")
    replica.close()
    program = os.path.join(replica.dir, "stops-early")
    with open(program, "w") as script:
        real = "mariadb-binlog" if mariadb else f"{replica.module.MYSQL}/bin/mysqlbinlog"
        script.write(f'#!/bin/sh\nexec {real} "$@" --stop-position={last["Position"]}\n')
    os.chmod(program, 0o755)
    assert "2 transactions of 3 were read" in replica.receive(primary, mysqlbinlog=program).failed()
    assert 777001 in values(replica) and replica.set_aside() == []


def test_no_such_program(pair):
    primary, replica = pair
    diverge(replica)
    why = replica.receive(primary, mysqlbinlog="/nowhere/mysqlbinlog").failed()
    assert "rebuild.mysqlbinlog" in why and "/nowhere/mysqlbinlog" in why
    assert not replica.unfinished() and replica.set_aside() == []


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_saving_without_mysqlbinlog(pair):
    """As in MySQL's container image. The README's command yields what is otherwise saved."""
    primary, replica = pair
    diverge(replica)
    replica.server.query("FLUSH LOCAL BINARY LOGS")
    assert "rebuild.binlog_dir" in replica.receive(primary, mysqlbinlog="/nowhere", binlog_dir="/usr").failed()
    assert 777001 in values(replica) and replica.set_aside() == []
    job = replica.receive(primary, mysqlbinlog="/nowhere", binlog_dir=replica.server.data).done()
    (folder,) = replica.set_aside()
    (command,) = [line.strip() for line in open(os.path.join(folder, "README")) if line.startswith("    mysqlbinlog")]
    subprocess.run(f"{replica.module.MYSQL}/bin/{command} --verify-binlog-checksum", shell=True, check=True, cwd=folder, umask=0o077)
    check_set_aside(replica, job)
    assert values(replica) == values(primary)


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
