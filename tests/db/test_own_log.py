"""What a client that may only read makes a closed server write to its own log."""

import os
import pathlib

import pytest

from clients import Writer, values, wait_for
from sql_server import NODES
from test_dumps import load

STATEMENTS = ("ANALYZE TABLE shop.t", "/* cron */ optimize table shop.t", "REPAIR TABLE shop.t", "FLUSH TABLES", "FLUSH STATUS")


def read_only_work(server, statements=STATEMENTS):
    with server.app() as connection, connection.cursor() as c:
        c.execute("CREATE TEMPORARY TABLE shop.t (id INT PRIMARY KEY)")
        for statement in statements:
            c.execute(statement)
            c.fetchall()


@pytest.fixture
def reader(pair):
    first, second = pair
    with first.server.root() as c:
        c.execute("GRANT RELOAD, CREATE TEMPORARY TABLES ON *.* TO app@'%'")
    second.catch_up(first.server)
    return first, second


def applied(first, second, epoch=3):
    """As the agent does for a replica whose applier may go on."""
    want = first.server.position()
    seen = second.wait(lambda o: o["executed"] == want or o["applier_may_go_on"])
    if seen["executed"] != want:
        second.ask("follow", host=first.server.host, port=first.server.port, epoch=epoch)
        seen = second.wait(lambda o: o["executed"] == want)
    return seen


def test_a_replica_goes_on_behind_what_changes_no_data(reader, make_server, make_worker):
    first, second = reader
    before = second.fresh()["executed"]
    for i in range(3):
        read_only_work(second.server)
        seen = second.fresh()
        assert seen["executed"] == before and not seen["trouble"], seen
        Writer(first.server, i).join(10)
        before = applied(first, second)["executed"]
    assert values(second.server) == {0, 1, 2} and second.server.value("@@gtid_strict_mode") == 1
    assert any(f"-2-{n}" in second.server.position() for n in range(99)), "it was logged"
    # a worker that begins later knows it, too; and a next primary can be followed by all
    second.end()
    second.start()
    assert second.up()["executed"] == before
    read_only_work(second.server, ("FLUSH TABLES",))
    first.server.kill()
    second.ask("freeze", term=5)
    second.ask("drain")
    second.open(5)
    Writer(second.server, 3).join(10)
    first.server.start()
    first.up()
    third = make_worker(make_server(3))
    third.up()
    for worker in (first, third):
        worker.ask("follow", host=second.server.host, port=second.server.port, epoch=5)
    first.catch_up(second.server)
    assert values(first.server) == {0, 1, 2, 3} and len(NODES) == 3


def test_data_counts_as_ever(reader):
    """Of one that may write under read_only, between two of the others."""
    first, second = reader
    before = second.fresh()["executed"]
    read_only_work(second.server, ("FLUSH TABLES",))
    with second.server.root() as c:
        c.execute("INSERT INTO shop.orders (v) VALUES (4711)")
        c.execute("FLUSH TABLES")
    seen = second.wait(lambda o: o["executed"] != before)
    assert "but was written to" in second.wait(lambda o: o["trouble"])["trouble"]
    Writer(first.server, 1).join(10)
    seen = second.wait(lambda o: not o["applying"])
    assert seen["applier_failed"] and not seen["applier_may_go_on"] and not seen["own_passed"]


@pytest.mark.full
def test_a_dump_replaces_the_notes(reader):
    """Its row would hide the primary's third transaction from now, and the replica's own row is gone."""
    first, second = reader
    read_only_work(second.server, ("FLUSH TABLES",))
    wait_for(lambda: second.server.query("SHOW TABLES FROM mha4rdb LIKE 'unchanged'") and second.server.query("SELECT * FROM mha4rdb.unchanged"))
    own = second.server.query("SELECT * FROM mha4rdb.unchanged")
    (table,) = second.server.query("SHOW CREATE TABLE mha4rdb.unchanged")
    first.server.query(table["Create Table"].replace("TABLE ", "TABLE IF NOT EXISTS mha4rdb.", 1))
    domain, server, sequence = first.server.position().split("-")
    load(first.server, "unchanged", f"VALUES ({domain}, {server}, {int(sequence) + 6}, 1)")
    applied(first, second)
    for i in range(3):
        Writer(first.server, i).join(10)
        assert first.fresh()["executed"] == first.server.position()
        applied(first, second)
    wait_for(lambda: second.server.query("SELECT * FROM mha4rdb.unchanged") == own and not first.server.query("SELECT * FROM mha4rdb.unchanged"), 30)
    second.end()
    assert second.start().up()["executed"] == first.server.position()


@pytest.mark.full
def test_a_table_of_notes_that_does_not_exist_is_not_read(pair):
    """Each attempt would be an error in an audit log."""
    for worker in pair:
        worker.server.query("SET GLOBAL log_output = 'TABLE', general_log = 1")
    for worker in pair:
        began = worker.fresh()["observed_us"]
        worker.wait(lambda o: o["observed_us"] > began + 2500000, 30)
        asked = [row["argument"] for row in worker.server.query("SELECT argument FROM mysql.general_log")]
        assert any("mha4rdb.epoch" in text for text in asked) and not any("FROM mha4rdb.unchanged" in text for text in asked)


def skip_one(first, second, cursor):
    """Parallel appliers leave this log when such a statement takes a number while they commit: that transaction fails, the next one does not.
    Returns the statement's GTID."""
    domain, server, sequence = first.server.position().split("-")
    after_the_gap = int(sequence) + 2
    cursor.execute("STOP SLAVE")
    read_only_work(second.server, ("ANALYZE TABLE shop.t",))
    cursor.execute(f"SET SESSION server_id = {server}, gtid_seq_no = {after_the_gap}")
    cursor.execute("INSERT INTO shop.orders (v) VALUES (2)")
    cursor.execute(f"SET GLOBAL gtid_slave_pos = '{domain}-{server}-{after_the_gap}'")
    return f"{domain}-2-{after_the_gap - 1}"


def purge_log(server):
    def purged():
        server.query("PURGE BINARY LOGS TO '%s'" % server.query("SHOW MASTER STATUS")[0]["File"])
        return len(server.query("SHOW BINARY LOGS")) == 1

    server.query("FLUSH BINARY LOGS")
    wait_for(purged)


def settled(worker):
    worker.fresh()
    return worker.fresh()


@pytest.mark.full
@pytest.mark.parametrize("log", ["kept", "purged"])
def test_a_transaction_that_the_applier_skipped_is_not_hidden(reader, log):
    """The suspicion names the number that is missing: the primary may never reach that of the later statement."""
    first, second = reader
    second.fresh()
    with second.asleep(), second.server.root() as c:
        taken = skip_one(first, second, c)
        read_only_work(second.server, ("OPTIMIZE TABLE shop.t",))
        if log == "purged":
            purge_log(second.server)
    seen = settled(second)
    assert seen["executed"] == second.server.position(), "it must count as diverged"
    assert seen["own_passed"] == taken


@pytest.mark.full
def test_a_suspicion_outlasts_a_log_that_could_not_be_read(reader):
    first, second = reader
    second.fresh()
    with second.asleep(), second.server.root() as c:
        taken = skip_one(first, second, c)
    assert settled(second)["own_passed"] == taken
    file = os.path.join(os.path.dirname(second.server.value("@@log_bin_basename")), second.server.query("SHOW MASTER STATUS")[0]["File"])
    os.rename(file, file + ".away")
    second.server.query("FLUSH STATUS")
    assert settled(second)["own_passed"] == taken
    os.rename(file + ".away", file)
    second.server.query("FLUSH STATUS")
    assert settled(second)["own_passed"] == taken


@pytest.mark.full
@pytest.mark.parametrize("why", ["purged", "too long"])
def test_an_unread_transaction_is_errant_but_no_skip_where_nothing_was_applied(reader, why):
    first, second = reader
    second.fresh()
    with second.asleep(), second.server.root() as c:
        c.execute("FLUSH STATUS")
        if why == "purged":
            purge_log(second.server)
        else:  # at least two events for each statement
            c.execute("BEGIN NOT ATOMIC START TRANSACTION; FOR i IN 1..110000 DO INSERT INTO shop.orders (v) VALUES (i); END FOR; COMMIT; END")
    seen = second.wait(lambda o: o["executed"] == second.server.position(), 30)
    assert not seen["own_passed"] and not settled(second)["own_passed"]
    assert pathlib.Path(second.log).read_text().count("counts as errant") == 1


@pytest.mark.full
def test_a_gap_shows_before_the_applied_position_has_moved(reader):
    """The transaction after it is in the log, so the replica counts as drained; gtid_slave_pos follows a moment later."""
    first, second = reader
    domain, server, sequence = first.server.position().split("-")
    second.fresh()
    with second.asleep(), second.server.root() as c:
        c.execute("STOP SLAVE SQL_THREAD")
        for i in range(2):
            Writer(first.server, i).join(10)
        wait_for(lambda: second.server.query("SHOW SLAVE STATUS")[0]["Gtid_IO_Pos"] == first.server.position())
        c.execute("FLUSH STATUS")
        c.execute(f"SET SESSION server_id = {server}, gtid_seq_no = {int(sequence) + 2}")
        c.execute("INSERT INTO shop.orders (v) VALUES (1)")
    seen = settled(second)
    assert seen["drained"] and seen["own_passed"] == f"{domain}-2-{int(sequence) + 1}"


@pytest.mark.full
def test_a_statement_that_the_applier_has_passed_without_a_gap_is_ignored(reader):
    """Several files of the log lie between two probes, and the source's transaction of that number is applied."""
    first, second = reader
    second.fresh()
    with second.asleep():
        second.server.query("SET GLOBAL gtid_strict_mode = 0")
        for statement in ("FLUSH BINARY LOGS", "FLUSH STATUS", "FLUSH BINARY LOGS"):
            second.server.query(statement)
        Writer(first.server, 1).join(10)
        wait_for(lambda: values(second.server) == {1})
    seen = settled(second)
    assert seen["executed"] == first.server.position() and not seen["own_passed"]
