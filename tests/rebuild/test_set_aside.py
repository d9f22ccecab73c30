"""A rebuild first saves the replica's errant transactions, and stops if it cannot."""

import os
import subprocess
import time
import zlib

import pytest

import series
from node import Load, diverge, fill, values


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
    for what in ("INSERT INTO `shop`.`orders`", "@2=777001", "@2=777002", "UPDATE `shop`.`orders`", "@2=777003",
                 "DELETE FROM `shop`.`orders`", "@2=4"):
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
