"""The table mha4rdb.epoch is locked, emptied or restored from a dump: the dbworker goes on knowing its server's epoch."""

import contextlib
import re

import pytest
from clients import wait_for
from dbworker import Refused
from postgresql_server import REPLICATION_USER
from sql_server import REPLICATION_PASSWORD
from test_postgresql import node, pair, primary, promote, rule, take_over, timeline  # noqa: F401

pytestmark = pytest.mark.kinds("postgresql")

AS_IN_0_2_0 = "DROP FUNCTION mha4rdb.forget_epochs()"
LOCK = "BEGIN; LOCK mha4rdb.epoch"
IS_LOCKED = "EXISTS (SELECT FROM pg_locks WHERE relation = 'mha4rdb.epoch'::regclass AND mode = 'AccessExclusiveLock')"
RESTORED = {
    "emptied": "TRUNCATE mha4rdb.epoch",
    "older": "TRUNCATE mha4rdb.epoch; INSERT INTO mha4rdb.epoch VALUES (1, 'n1', 1)",
    "larger": "TRUNCATE mha4rdb.epoch; INSERT INTO mha4rdb.epoch SELECT n, 'other', 700 FROM generate_series(1, 900) n",
    "larger, on an early timeline": "TRUNCATE mha4rdb.epoch; INSERT INTO mha4rdb.epoch VALUES (900, 'other', -899)",
    "dropped": "DROP TABLE mha4rdb.epoch",
}


@contextlib.contextmanager
def locked(server, *standbys):
    with contextlib.closing(server.connect()) as connection:
        connection.cursor().execute(LOCK)
        server.query("INSERT INTO orders VALUES (1)", "app")  # takes the lock's record to the standbys
        wait_for(lambda: all(standby.value(IS_LOCKED) for standby in standbys))
        yield


def is_ours(worker, epoch):
    seen = worker.up()
    return seen["written_epoch"] == epoch and not seen["foreign"]


def test_a_standby_that_has_replayed_a_lock_takes_over(pair):  # noqa: F811
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    began = timeline(first.server)
    with locked(first.server, second.server):
        assert is_ours(first, 3) and is_ours(second, 3)
        rule(first, 3, 1, "n2", "n3")
        first.server.kill()
    take_over(second, 5)
    assert second.server.orders() == {1} and timeline(second.server) == began + 2


@pytest.mark.parametrize("remembers", [True, pytest.param(False, marks=pytest.mark.full)])
def test_a_primary_that_crashed_with_the_lock_serves_again(primary, remembers, tmp_path):  # noqa: F811
    began = timeline(primary.server)
    with locked(primary.server):
        primary.end()
        primary.server.kill()
    if not remembers:
        primary.lock = str(tmp_path / "lock")
    primary.server.start()
    assert primary.server.value(IS_LOCKED)
    assert primary.start().open(5)["open"] and is_ours(primary, 5)
    assert timeline(primary.server) == began + 2 if remembers else timeline(primary.server) > began + 2


@pytest.mark.full
def test_a_lock_that_outlives_the_promotion_only_delays_the_row(node):  # noqa: F811
    worker = node(1, "-c", "max_prepared_transactions=1")
    worker.open(3)
    worker.server.query(LOCK + "; PREPARE TRANSACTION 'restore'")
    worker.server.kill()
    worker.server.start()
    assert worker.open(4)["open"] and is_ours(worker, 4)
    worker.server.query("COMMIT PREPARED 'restore'")
    wait_for(lambda: worker.server.value("(SELECT max(epoch) FROM mha4rdb.epoch)") == 4)


@pytest.mark.parametrize("how", [how if how == "larger" else pytest.param(how, marks=pytest.mark.full) for how in RESTORED])
def test_restored_rows_change_neither_epoch_nor_timeline(pair, how):  # noqa: F811
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    began = timeline(first.server)
    first.server.query(RESTORED[how] + "; INSERT INTO orders VALUES (1)")
    wait_for(lambda: second.server.orders())
    assert is_ours(first, 3) and is_ours(second, 3)
    first.server.kill()
    take_over(second, 5)
    assert is_ours(second, 5) and second.server.orders() == {1} and timeline(second.server) == began + 2
    second.end()
    second.server.kill()
    second.server.start()
    assert is_ours(second.start(), 5)
    second.open(6)
    assert timeline(second.server) == began + 3


@pytest.mark.full
def test_a_new_standby_goes_by_the_epoch_that_it_follows(primary, node):  # noqa: F811
    began = timeline(primary.server)
    primary.server.query(RESTORED["larger, on an early timeline"])
    wait_for(lambda: primary.server.value("EXISTS (SELECT FROM mha4rdb.epoch WHERE epoch = 3)"))
    second = node(2)
    second.follow(primary.server, 3)
    second.wait(lambda o: o["written_epoch"] == 3 and o["drained"])
    primary.server.kill()
    take_over(second, 4)
    assert timeline(second.server) == began + 1


@pytest.mark.full
def test_an_order_of_an_earlier_epoch_is_still_refused(primary):  # noqa: F811
    primary.end()
    primary.server.kill()
    primary.server.start()
    primary.start().up()
    with pytest.raises(Refused, match="record of epoch 3"):
        promote(primary, 2)


def test_a_primary_works_while_a_restore_has_dropped_the_schema(pair):  # noqa: F811
    first, second = pair
    second.wait(lambda o: o["written_epoch"] == 3)
    first.server.query("DROP SCHEMA mha4rdb CASCADE")
    wait_for(lambda: second.server.value("to_regnamespace('mha4rdb') IS NULL"))
    assert is_ours(first, 3) and is_ours(second, 3)
    second.server.kill()
    assert rule(first, 3, 0)["open"]
    first.server.query("INSERT INTO orders VALUES (1)", "app")


# ---- a dump's rows, before any agent has seen the server ----

@pytest.fixture
def watch(make_worker):
    return lambda server: make_worker(server, kill=server.kill_command, replication_user=REPLICATION_USER, cluster="shop")


def restored(make_server, author, *options):
    server = make_server(1, *options, start=False).start(closed=False)
    server.query(f"INSERT INTO mha4rdb.epoch SELECT n, '{author}', 40 FROM generate_series(1, 9) n")
    server.query("CREATE TABLE orders (v int PRIMARY KEY)", "app")
    return server


@pytest.mark.full
@pytest.mark.parametrize("epoch", [3, 12])
def test_a_server_with_another_clusters_rows_is_left_alone_and_then_taken_over(make_server, watch, epoch):
    """Whether our epoch is below or above theirs, those rows have no say in our timelines."""
    server = restored(make_server, "db1@staging")
    first = watch(server)
    assert first.up()["foreign"]
    with pytest.raises(Refused, match="never belonged to this cluster"):
        first.ask("fence")
    server.query("INSERT INTO orders VALUES (1)", "app")
    assert first.open(epoch)["open"] and is_ours(first, epoch)
    assert server.query("SELECT epoch, node FROM mha4rdb.epoch") == [{"epoch": epoch, "node": "test@shop"}]
    second = watch(make_server(2))
    second.up()
    second.follow(server, epoch)
    rule(first, epoch, 1, "n2")
    server.query("INSERT INTO orders VALUES (2)", "app")
    second.wait(lambda o: o["drained"] and second.server.value("to_regclass('orders') IS NOT NULL") and second.server.orders() == {1, 2})
    server.kill()
    take_over(second, epoch + 1)
    assert is_ours(second, epoch + 1) and second.server.orders() == {1, 2} and timeline(second.server) == 2


@pytest.mark.full
def test_its_standby_goes_by_our_rows_once_it_follows(make_server, watch):
    server = restored(make_server, "db1@staging")
    standby = make_server(2)
    standby.alter("primary_conninfo", f"host={server.host} port={server.port} user={REPLICATION_USER} password={REPLICATION_PASSWORD}")
    wait_for(lambda: standby.value("to_regclass('orders') IS NOT NULL"))
    first, second = watch(server), watch(standby)
    assert second.up()["foreign"]
    standby.alter("recovery_min_apply_delay", "1h")
    first.open(3)
    assert second.follow(server, 3)["written_epoch"] == 0
    standby.alter("recovery_min_apply_delay", "0")
    assert not second.wait(lambda o: o["written_epoch"] == 3)["foreign"]


@pytest.mark.full
@pytest.mark.parametrize("old_accounts", [False, True])
def test_a_new_standby_finds_our_epoch_after_a_dump_has_taken_its_number(make_server, watch, old_accounts):
    first = watch(make_server(1))
    first.up()
    first.open(3)
    if old_accounts:
        first.server.query(AS_IN_0_2_0)
    first.server.query("TRUNCATE mha4rdb.epoch; INSERT INTO mha4rdb.epoch SELECT n, 'db1@staging', 40 FROM generate_series(1, 9) n")
    standby = make_server(2)
    standby.alter("primary_conninfo", f"host={first.server.host} port={first.server.port} user={REPLICATION_USER} password={REPLICATION_PASSWORD}")
    wait_for(lambda: standby.value("EXISTS (SELECT FROM mha4rdb.epoch)"))
    second = watch(standby)
    second.up()
    second.follow(first.server, 3)
    assert not second.wait(lambda o: o["written_epoch"] == 3, 20)["foreign"]
    if not old_accounts:
        wait_for(lambda: standby.query("SELECT epoch, node FROM mha4rdb.epoch WHERE epoch >= 3 AND node LIKE '%@shop'"))
        assert standby.value("(SELECT count(*) FROM mha4rdb.epoch)") == 1


@pytest.mark.full
def test_it_is_taken_over_with_accounts_that_cannot_remove_rows(make_server, watch):
    server = restored(make_server, "db1@staging")
    server.query(AS_IN_0_2_0)
    worker = watch(server)
    assert worker.up()["foreign"]
    assert worker.open(3)["open"] and is_ours(worker, 3)
    server.query("INSERT INTO orders VALUES (1)", "app")


@pytest.mark.full
@pytest.mark.parametrize("author, options", [("db1", ()), ("d" * 58 + "@shop", ()), ("db1@staging", ("-c", "synchronous_commit=local"))])
def test_a_server_that_may_be_our_former_primary_is_fenced(make_server, watch, author, options):
    server = restored(make_server, author, *options)
    if options:
        server.alter("synchronous_standby_names", 'ANY 1 ("n2")')
    worker = watch(server)
    wait_for(lambda: not server.alive())
    server.start()
    warning, _, remedy = worker.wait(lambda o: "dump" in o["trouble"], 30)["trouble"].partition("run: ")
    assert ". Only if this server has never been a member" in warning and remedy.endswith("TRUNCATE mha4rdb.epoch;")
    worker.end()
    for statement in re.findall(".*?;", remedy):
        server.query(statement)
    assert worker.start().up()["foreign"]
    server.query("INSERT INTO orders VALUES (1)", "app")
