"""Whose acknowledgements count: each node by an account of its own, one for those that stand by."""

import contextlib
import signal
import threading
import time

import pymysql
import pytest

from clients import Load, Writer, create_orders, values, wait_for
from dbworker import Refused


pytestmark = pytest.mark.kinds("mariadb", "mysql")


@pytest.fixture
def trio(make_server, make_worker):
    servers = [make_server(i) for i in (1, 2, 3)]
    workers = [make_worker(s) for s in servers]
    workers[0].open(3)
    create_orders(servers[0])
    for worker in workers[1:]:
        worker.up()
        worker.follow(servers[0], 3)
        worker.catch_up(servers[0])
    return workers


def dump_threads(server):
    return {row["USER"]: row["ID"] for row in server.query(
        "SELECT USER, ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")}


def stand_by(worker, source, epoch, yes=True):
    worker.ask("follow", host=source.host, port=source.port, epoch=epoch, standing_by=yes)
    return worker.wait(lambda o: o["receiving"] and o["standing_by"] == yes and o["acknowledging"] != yes)


def withdraw(worker, node, allowed=False):
    return worker.ask("set_acknowledging", epoch=3, node=node, allowed=allowed)["observation"]


def test_each_node_by_its_own_account(trio):
    first, second, third = trio
    assert set(dump_threads(first.server)) == {"mha4rdb_n2", "mha4rdb_n3"}
    seen = first.wait(lambda o: o["acknowledging_clients"] == 2)
    assert seen["acknowledgers_known"] and set(seen["acknowledgers"]) == {"n1", "n2", "n3"}
    for worker in (second, third):
        assert worker.fresh()["acknowledging"] and not worker.fresh()["standing_by"]


def test_who_stands_by_gives_no_acknowledgement(trio):
    first, second, third = trio
    second.server.kill()
    stand_by(third, first.server, 3)
    wait_for(lambda: "mha4rdb_standby" in dump_threads(first.server))
    first.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(first.server, 1)
    wait_for(lambda: values(third.server) == {1})
    time.sleep(0.3)
    assert writer.told is None, "it has it, and it does not count"
    # and back: its worker tells that it holds it; on MySQL the primary's has it acknowledge something later
    third.follow(first.server, 3)
    writer.join(10)
    assert writer.told == "ok"
    assert third.fresh()["acknowledging"]


@pytest.mark.kinds("mariadb")
def test_a_domain_of_former_days_is_no_obstacle(trio):
    """All servers were made from one backup, whose source wrote in another domain: it stands in no binary log."""
    first, second, third = trio
    second.server.kill()
    with third.asleep(), third.server.root() as c:
        c.execute("STOP SLAVE")
        c.execute("SET GLOBAL gtid_slave_pos = CONCAT(@@gtid_slave_pos, ',5-77-100')")
    stand_by(third, first.server, 3)
    first.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(first.server, 1)
    wait_for(lambda: values(third.server) == {1})
    third.follow(first.server, 3)
    writer.join(10)
    assert writer.told == "ok"


def write_thirty(server):
    """One after the other, each acknowledged; the position behind them."""
    for i in range(30):
        writer = Writer(server, i)
        writer.join(10)
        assert writer.told == "ok"
    return server.position()


def test_changing_over_loses_nothing_that_was_received(trio):
    """With the only acknowledger's backlog still unapplied: it counts as held, and must stay so."""
    first, second, third = trio
    second.server.kill()
    first.ask("set_commit_rule", epoch=3, acks=1)
    with contextlib.closing(third.server.connect()) as lock:
        lock.cursor().execute("LOCK TABLES shop.orders READ")
        want = write_thirty(first.server)
        follow = third.send("follow", host=first.server.host, port=first.server.port, epoch=3, standing_by=True)
        time.sleep(0.3)
        first.server.kill()  # nobody can send it again
        assert third.fresh()["received"] == want
    third.answer(follow)
    assert third.fresh()["received"] == want
    seen = third.wait(lambda o: o["executed"] == want)
    assert seen["drained"]
    assert values(third.server) == set(range(30))


def test_another_source_loses_nothing_that_was_received(trio):
    """With an unapplied backlog, and a new source that sends nothing at all."""
    first, second, third = trio
    with contextlib.closing(third.server.connect()) as lock:
        lock.cursor().execute("LOCK TABLES shop.orders READ")
        want = write_thirty(first.server)
        third.wait(lambda o: o["received"] == want)
        first.server.kill()
        with second.asleep(), second.server.unlocked() as c:
            c.execute("SET sql_log_bin = 0")
            c.execute("ALTER USER mha4rdb_n3@'%' ACCOUNT LOCK")
        follow = third.send("follow", host=second.server.host, port=second.server.port, epoch=4, counted_on=True)
        time.sleep(0.3)
    third.answer(follow)
    seen = third.wait(lambda o: o["executed"] == want)
    assert not seen["receiving"] and values(third.server) == set(range(30))


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("purged", [False, True])
def test_a_backlog_is_fetched_again_only_if_the_source_has_it(trio, purged):
    first, _second, third = trio
    stand_by(third, first.server, 3)
    third.server.query("SET GLOBAL long_query_time = 77")
    with contextlib.closing(first.server.connect()) as session, session.cursor() as cursor:
        cursor.execute("CREATE TABLE shop.slow (n INT PRIMARY KEY, slept INT)")
        cursor.execute("SET binlog_format = STATEMENT")
        for n in range(25):
            cursor.execute("INSERT INTO shop.slow VALUES (%d, SLEEP(0.2 * (@@GLOBAL.long_query_time = 77)))" % n)
    want = first.fresh()["executed"]
    third.wait(lambda o: o["received"] == want)
    first.server.query("FLUSH BINARY LOGS")
    if purged:  # a file stays until its transactions are checkpointed
        wait_for(lambda: first.server.query("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY") or len(first.server.query("SHOW BINARY LOGS")) == 1)
    wait_for(lambda: third.server.query("SHOW SLAVE STATUS")[0]["Seconds_Behind_Master"] > 0)
    third.ask("follow", timeout=20, host=first.server.host, port=first.server.port, epoch=3, counted_on=True, fetch_again=True)
    seen = third.wait(lambda o: o["acknowledging"] and o["received"] == want)
    assert (seen["executed"] == want) == purged
    third.server.query("SET GLOBAL long_query_time = DEFAULT")
    third.catch_up(first.server)
    assert third.server.query("SELECT COUNT(*) AS n FROM shop.slow")[0]["n"] == 25


class SlowLogin(threading.Thread):
    """A client that is long about its handshake."""

    def __init__(self, server, seconds):
        super().__init__()
        self.server, self.seconds, self.told, self.greeted = server, seconds, None, threading.Event()
        self.start()
        assert self.greeted.wait(10)

    def run(self):
        connection = self.server.app(defer_connect=True)
        greet = connection._get_server_information

        def greeted():
            greet()
            self.greeted.set()
            time.sleep(self.seconds)

        connection._get_server_information = greeted
        try:
            connection.connect()
            connection.close()
            self.told = "welcome"
        except pymysql.Error as e:
            self.told = str(e)


def test_a_withdrawal_ends_nobody_elses_login(trio):
    """It may be the withdrawn node's own, which is not known before it is over. Who never comes to an end is not waited for."""
    first = trio[0]
    quick, endless = SlowLogin(first.server, 0.1), SlowLogin(first.server, 8)
    begin = time.monotonic()
    seen = withdraw(first, "n2")
    assert "n2" not in seen["acknowledgers"] and time.monotonic() - begin < 5
    quick.join()
    endless.join()
    assert quick.told == "welcome" and endless.told != "welcome"


def test_withdrawn(trio):
    first, second, third = trio
    third.server.kill()
    first.ask("set_commit_rule", epoch=3, acks=1)
    Writer(first.server, 1).join(10)
    position = first.server.position()
    seen = withdraw(first, "n2")
    assert first.server.position() == position, "it is not logged"
    assert set(seen["acknowledgers"]) == {"n1", "n3"} and "mha4rdb_n2" not in dump_threads(first.server)
    writer = Writer(first.server, 2)
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED")
    assert ("4151" if first.server.kind == "mariadb" else "3118") in seen["trouble"] and not seen["receiving"]
    time.sleep(1.2)  # its receiver tries every second
    assert writer.told is None and "mha4rdb_n2" not in dump_threads(first.server)
    # as one that stands by it receives again, and does not count
    stand_by(second, first.server, 3)
    second.wait(lambda o: o["received"] == first.server.position())
    time.sleep(0.2)
    assert writer.told is None
    # it is written in the server: a restart does not forget it, and a second time changes nothing
    withdraw(first, "n2")
    seen = withdraw(first, "n2", allowed=True)
    assert set(seen["acknowledgers"]) == {"n1", "n2", "n3"}
    assert first.server.position().startswith(position.rsplit("-", 1)[0])
    second.follow(first.server, 3)
    writer.join(10)
    assert writer.told == "ok"


def test_withdrawn_survives_a_crash_of_the_server(trio):
    first, _second, _third = trio
    withdraw(first, "n2")
    first.server.kill()
    first.wait(lambda o: o["state"] == "DB_DOWN")
    first.server.start()
    assert set(first.up()["acknowledgers"]) == {"n1", "n3"}


def test_a_paused_replica_that_wakes_after_it_was_withdrawn(trio):
    """What it has received, and acknowledges on waking, lets no commit go."""
    first, second, third = trio
    third.server.kill()
    first.ask("set_commit_rule", epoch=3, acks=1)
    Writer(first.server, 1).join(10)
    second.server.pause()
    try:
        waiting = Writer(first.server, 2)
        first.wait(lambda o: o["waiting_commits"] > 0, what="waiting")
        withdraw(first, "n2")
    finally:
        second.server.process.send_signal(signal.SIGCONT)
    # It wakes with the transactions in its socket. MariaDB's receives and acknowledges them there, MySQL's sees only that its connection has
    # ended, and is refused.
    second.wait(lambda o: o["received"] == first.server.position() if first.server.kind == "mariadb" else
                o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED", 10)
    time.sleep(1.5)
    assert waiting.told is None
    assert first.fresh()["waiting_commits"] > 0
    withdraw(first, "n2", allowed=True)
    waiting.join(10)
    assert waiting.told == "ok"


def test_withdrawn_under_load_the_others_acknowledge(trio):
    first, second, third = trio
    first.ask("set_commit_rule", epoch=3, acks=1)
    loads = [Load(first.server) for _ in range(3)]
    for _ in range(3):
        withdraw(first, "n2")
        assert set(dump_threads(first.server)) == {"mha4rdb_n3"}
        # everything acknowledged from here on is on the third
        told = sum(len(load.told) for load in loads)
        wait_for(lambda: sum(len(load.told) for load in loads) > told + 10)
        withdraw(first, "n2", allowed=True)
        wait_for(lambda: "mha4rdb_n2" in dump_threads(first.server))
    told = set().union(*(set(load.stop()) for load in loads))
    assert all(load.error is None for load in loads)
    want = first.server.position()
    for worker in (second, third):
        worker.wait(lambda o: o["executed"] == want)
        assert values(worker.server) == told


def test_all_host_parts_of_an_account(trio):
    first, second, _third = trio
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("CREATE USER mha4rdb_n2@'127.0.0.1' IDENTIFIED BY 'replication-secret'")
        c.execute("GRANT REPLICATION SLAVE ON *.* TO mha4rdb_n2@'127.0.0.1'")
    seen = withdraw(first, "n2")
    assert "n2" not in seen["acknowledgers"]
    locked = first.server.query(first.server.LOCKED)
    assert len(locked) == 2 and all(row["l"] == "1" for row in locked)


@pytest.mark.kinds("mariadb")
def test_what_makes_an_acknowledger(trio):
    first, _second, _third = trio
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("CREATE USER mha4rdb_stray@'%'")
        assert "stray" not in first.fresh()["acknowledgers"], "it has no right to replicate"
        c.execute("GRANT REPLICATION SLAVE ON *.* TO mha4rdb_stray@'%'")
        assert "stray" in first.fresh()["acknowledgers"]
        c.execute("REVOKE REPLICATION SLAVE ON *.* FROM mha4rdb_stray@'%'")
        c.execute("CREATE ROLE replicas")
        c.execute("GRANT REPLICATION SLAVE ON *.* TO replicas")
        assert "stray" not in first.fresh()["acknowledgers"]
        c.execute("GRANT replicas TO mha4rdb_stray@'%'")
        c.execute("SET DEFAULT ROLE replicas FOR mha4rdb_stray@'%'")
        assert "stray" in first.fresh()["acknowledgers"]
    assert "stray" not in withdraw(first, "stray")["acknowledgers"]


def test_an_account_that_is_missing(trio):
    first, _second, _third = trio
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute("DROP USER mha4rdb_n2@'%'")
    assert set(withdraw(first, "n2")["acknowledgers"]) == {"n1", "n3"}, "who has no account cannot acknowledge"
    with pytest.raises(Refused, match="mha4rdb_n2"):
        withdraw(first, "n2", allowed=True)


def test_the_account_of_a_node_that_has_just_come(trio):
    """Made from wherever those that stand by may log in."""
    first, _second, _third = trio
    rights = "REPLICATION SLAVE" if first.server.kind == "mariadb" else "REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW"
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"GRANT {rights} ON *.* TO mha4rdb@localhost WITH GRANT OPTION")
        c.execute("CREATE USER mha4rdb_standby@'127.0.0.1' IDENTIFIED BY 'replication-secret'")
        c.execute(f"GRANT {rights} ON *.* TO mha4rdb_standby@'127.0.0.1'")
    with contextlib.suppress(Refused):  # the worker's connection may be older than its new right
        withdraw(first, "n4", allowed=True)
    assert "n4" in withdraw(first, "n4", allowed=True)["acknowledgers"]
    made = first.server.query("SELECT Host AS h FROM mysql.user WHERE User = 'mha4rdb_n4'")
    assert {row["h"] for row in made} == {"%", "127.0.0.1"}


def test_one_account_for_all(make_server, make_worker):
    servers = [make_server(i) for i in (1, 2)]
    with_one = [make_worker(s, replication_user="mha4rdb_n1") for s in servers]
    first, second = with_one
    first.open(3)
    create_orders(first.server)
    second.up()
    second.follow(first.server, 3)
    seen = first.wait(lambda o: o["acknowledging_clients"] == 1)
    assert not seen["acknowledgers_known"] and seen["acknowledgers"] == []
    with pytest.raises(Refused, match="%n"):
        withdraw(first, "n2")
    # standing by is still the replica's own doing
    stand_by(second, first.server, 3)
    wait_for(lambda: first.fresh()["acknowledging_clients"] == 0)


@pytest.mark.kinds("mariadb")
def test_a_kill_that_lets_a_commit_go_ends_the_server(server, worker):
    server.query("UNINSTALL SONAME 'mha4rdb_guard'")
    worker.open(3)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(server, 1)
    worker.wait(lambda o: o["waiting_commits"] == 1 and o["trouble_kind"] == "DB_TROUBLE_NONE")
    (waiting,) = server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'")
    server.query(f"KILL QUERY {waiting['ID']}")
    writer.join(10)
    assert writer.told == "ok"  # so it is
    seen = worker.wait(lambda o: o["state"] == "DB_DOWN")
    assert seen["unacknowledged_us"] > 0
