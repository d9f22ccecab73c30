"""Nothing that clients can take holds the agent up: the last connection, a lock on its tables, a place in the queue of waiting commits."""

import contextlib
import threading

import pymysql
import pytest

from clients import Writer, create_orders, values, wait_for
from dbworker import cures, now_us
from sql_server import AGENT_PASSWORD, AGENT_USER
from test_check import run_remedy

pytestmark = pytest.mark.kinds("mariadb", "mysql")
RIGHTS = {"mariadb": "REPLICATION SLAVE", "mysql": "REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW"}


def unlogged(server, *statements):
    with server.unlocked() as c:
        for statement in ("SET sql_log_bin = 0", *statements):
            c.execute(statement)


def with_grant_option(server):
    """As the sample's accounts have it."""
    unlogged(server, f"GRANT {RIGHTS[server.kind]} ON *.* TO mha4rdb@localhost WITH GRANT OPTION")
    return server


def stays(worker, seconds, condition):
    end = now_us() + seconds * 1e6
    seen = worker.wait(lambda o: not condition(o) or o["observed_us"] > end, seconds + 20)
    assert condition(seen), seen


def waiting_writer(worker):
    """Under a rule that no replica answers."""
    worker.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(worker.server, 1)
    worker.wait(lambda o: o["waiting_commits"])
    return writer


# ---- commits that wait ----

def test_an_account_is_made_while_commits_wait(make_server, make_worker):
    server = with_grant_option(make_server(1))
    worker = make_worker(server)
    worker.open(3)
    create_orders(server)
    writer = waiting_writer(worker)
    assert "n4" in worker.ask("set_acknowledging", epoch=3, node="n4", allowed=True, timeout=20)["observation"]["acknowledgers"]
    assert writer.told is None
    replica = make_worker(make_server(4))
    replica.up()
    replica.follow(server, 3)
    writer.join(20)
    assert writer.told == "ok"
    assert not replica.server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_n4'"), "it was logged"


@pytest.mark.full
def test_each_server_makes_the_accounts_of_new_members(make_server, make_worker):
    first, second = (make_worker(with_grant_option(make_server(n))) for n in (1, 2))
    first.open(3)
    second.up()
    second.follow(first.server, 3)
    for worker in (first, second):
        worker.tell("members", names=["n1", "n2", "n4"])
        wait_for(lambda: worker.server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_n4' AND Repl_slave_priv = 'Y'"))
        assert "n4" not in worker.fresh()["acknowledgers"], "only the policy lets it acknowledge"
    second.wait(lambda o: o["executed"] == first.server.position())
    assert all(o["read_only"] for o in second.observations if o["version"])


@pytest.mark.full
@pytest.mark.parametrize("asked", (False, True))
def test_an_account_that_was_half_made_is_finished(make_server, make_worker, asked):
    """n4 is what a worker leaves that ends between two host parts."""
    server = with_grant_option(make_server(1))
    rights = RIGHTS[server.kind]
    unlogged(server, "CREATE USER mha4rdb_standby@'127.0.0.1' IDENTIFIED BY 'secret'", f"GRANT {rights} ON *.* TO mha4rdb_standby@'127.0.0.1'",
             "CREATE USER mha4rdb_n4@'%' ACCOUNT LOCK", "CREATE USER mha4rdb_n4@'127.0.0.1' ACCOUNT LOCK", f"GRANT {rights} ON *.* TO mha4rdb_n4@'%'",
             "CREATE USER mha4rdb_n5@'192.0.2.5' ACCOUNT LOCK", f"GRANT {rights} ON *.* TO mha4rdb_n5@'192.0.2.5'")
    worker = make_worker(server)
    worker.open(3)

    def hosts(node):
        return {row["h"] for row in server.query(f"SELECT Host AS h FROM mysql.user WHERE User = 'mha4rdb_{node}' AND Repl_slave_priv = 'Y'")}

    if asked:
        worker.ask("set_acknowledging", epoch=3, node="n4", allowed=True)
    else:
        worker.tell("members", names=["n1", "n5", "n4"])
    wait_for(lambda: hosts("n4") == {"%", "127.0.0.1"})
    assert hosts("n5") == {"192.0.2.5"}, "one that a person has made is left as it is"


@pytest.mark.full
def test_an_account_that_cannot_be_made_is_a_trouble(server, worker):
    worker.open(3)
    worker.tell("members", names=["n1", "n4"])
    trouble = worker.wait(lambda o: o["trouble"])["trouble"]
    assert "mha4rdb_n4" in trouble
    run_remedy(server, {"remedy": trouble.split("run on this server: ")[1]})
    worker.wait(lambda o: not o["trouble"], 30)
    assert server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_n4' AND Repl_slave_priv = 'Y'")


@pytest.mark.full
def test_the_rule_is_lowered_though_a_session_of_ours_cannot_end(server, worker):
    worker.open(3)
    create_orders(server)
    writers = [waiting_writer(worker), Writer(server, 2).begun()]
    worker.wait(lambda o: o["executed"] == server.position())
    earlier = server.connect(AGENT_USER, AGENT_PASSWORD)

    def create():
        with contextlib.suppress(pymysql.Error):
            earlier.cursor().execute("CREATE TABLE mha4rdb.late (id INT PRIMARY KEY)")

    threading.Thread(target=create, daemon=True).start()
    wait_for(lambda: server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'CREATE TABLE%' AND TIME > 0"))
    worker.end()
    worker.start().lease(3, 600)
    worker.up()
    assert worker.ask("set_commit_rule", epoch=3, acks=0, timeout=20)["observation"]["acks"] == 0
    for writer in writers:
        writer.join(10)
        assert writer.told == "ok"


@pytest.mark.full
def test_the_remedy_for_a_missing_account_has_the_host_of_the_others(make_server, make_worker):
    server = make_server(4)
    unlogged(server, "RENAME USER mha4rdb_standby@'%' TO mha4rdb_standby@'127.0.0.%'")
    worker = make_worker(server)
    worker.up()
    (finding,) = (f for f in worker.ask("check")["findings"] if f["name"] == "replication-account-missing")
    assert finding["remedy"].count("`mha4rdb_n4`@'127.0.0.%'") == 2, finding


# ---- connections ----

class Hogs(threading.Thread):
    """Clients that take each connection as soon as it is free."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.held, self.refusals, self.over = server, [], 0, threading.Event()
        self.start()

    def run(self):
        while not self.over.is_set():
            try:
                self.held.append(self.server.app())
            except (pymysql.Error, OSError):
                self.refusals += 1
                self.over.wait(0.005)

    def have_all(self):
        before = self.refusals
        wait_for(lambda: self.refusals > before + 20)


@pytest.mark.full
def test_a_worker_that_finds_the_server_full(make_server, make_worker):
    server = make_server(1, "--max-connections=15")
    hogs = Hogs(server)
    try:
        hogs.have_all()
        worker = make_worker(server)
        worker.wait(lambda o: o["version"])  # a client that is being turned away has the last connection for a moment
        assert worker.open(3)["open"]
        assert worker.ask("set_commit_rule", epoch=3, acks=1)["observation"]["acks"] == 1
        assert len(hogs.held) <= 15, "a client has got a connection beyond the limit"
        assert worker.ask("close", timeout_us=5000000)["observation"]["fenced"]
        hogs.have_all()
        assert worker.open(4)["open"] and server.alive()
    finally:
        hogs.over.set()
    hogs.join()
    worker.end()
    for connection in hogs.held:
        connection.close()
    wait_for(lambda: can_connect(server))
    assert server.value("@@global.max_connections") == 15


def can_connect(server):
    with contextlib.suppress(pymysql.Error):
        return server.value("1")


@pytest.mark.full
def test_max_user_connections_is_for_clients(make_server, make_worker):
    server = make_server(1, "--max-user-connections=2")
    worker = make_worker(server)
    worker.open(3)
    stays(worker, 1, lambda o: o["open"] and not o["trouble"])
    assert worker.ask("close", timeout_us=5000000)["observation"]["fenced"] and server.alive()
    wait_for(lambda: server.value("@@global.max_user_connections") == 2)


@pytest.mark.full
@cures("account-refused")
def test_a_limit_of_the_account_is_named(server, worker):
    worker.open(3)
    unlogged(server, "ALTER USER mha4rdb@localhost WITH MAX_USER_CONNECTIONS 1")
    held = server.connect(AGENT_USER, AGENT_PASSWORD) if can_log_in(server) else None  # older sessions may not be counted
    (finding,) = (f for f in worker.ask("check")["findings"] if f["name"] == "account-refused")
    assert "max_user_connections" in finding["problem"]
    run_remedy(server, finding)
    assert "account-refused" not in {f["name"] for f in worker.ask("check")["findings"]}
    del held


def can_log_in(server):
    with contextlib.suppress(pymysql.Error):
        server.connect(AGENT_USER, AGENT_PASSWORD).close()
        return True


# ---- locks ----

LOCKS = {
    "write": ["LOCK TABLES mha4rdb.epoch WRITE, mha4rdb.probe WRITE"],
    "read": ["LOCK TABLES mha4rdb.epoch READ, mha4rdb.probe READ"],
    "transaction": ["BEGIN", "SELECT * FROM mha4rdb.epoch LOCK IN SHARE MODE", "SELECT * FROM mha4rdb.probe LOCK IN SHARE MODE"],
}


def hold(server, statements):
    holder = server.connect()
    for statement in statements:
        holder.cursor().execute(statement)
    return holder


@pytest.mark.parametrize("lock", ["write", *(pytest.param(name, marks=pytest.mark.full) for name in ("read", "transaction"))])
def test_a_lock_on_our_tables_is_no_hang(make_worker, server, lock):
    worker = make_worker(server, probe_timeout_ms=2000)
    worker.open(3)
    create_orders(server)
    wait_for(lambda: server.query("SELECT 1 FROM mha4rdb.probe"))
    with contextlib.closing(hold(server, LOCKS[lock])):
        seen = worker.wait(lambda o: o["trouble"], 20)
        assert "mha4rdb.probe" in seen["trouble"] and seen["trouble_kind"] == "DB_TROUBLE_OTHER", "clients' writes are not held up"
        assert seen["state"] == "DB_UP" and seen["open"] and seen["written_epoch"] == 3
        writer = waiting_writer(worker)
        worker.ask("set_commit_rule", epoch=3, acks=0)
        writer.join(10)
        assert writer.told == "ok"
    worker.wait(lambda o: not o["trouble"])


ACCOUNTS = {"mariadb": "mysql.global_priv", "mysql": "mysql.user"}


@pytest.mark.full
def test_a_lock_on_the_accounts_is_no_hang(make_worker, server):
    """A dump that is loaded takes it."""
    worker = make_worker(server, probe_timeout_ms=2000)
    worker.open(3)
    with contextlib.closing(hold(server, [f"LOCK TABLES {ACCOUNTS[server.kind]} WRITE"])):
        stays(worker, 3, lambda o: o["state"] == "DB_UP" and o["open"])


@pytest.mark.full
def test_a_worker_that_finds_our_tables_locked_says_so(server, worker):
    worker.up()
    worker.ask("promote", epoch=3, acks=0, node="n1")
    worker.end()
    with server.unlocked() as c:
        c.execute(LOCKS["write"][0])
        seen = worker.start().wait(lambda o: o["trouble"])
        c.execute("UNLOCK TABLES")
    assert seen["state"] == "DB_UP" and seen["trouble_kind"] == "DB_TROUBLE_OTHER" and "mha4rdb.epoch" in seen["trouble"]
    worker.wait(lambda o: o["written_epoch"] == 3)


@pytest.mark.full
@pytest.mark.parametrize("statements", [LOCKS["read"], LOCKS["transaction"], ["LOCK TABLES {accounts} READ"]],
                         ids=["read", "transaction", "accounts"])
def test_a_lock_does_not_hold_a_takeover_up(pair, statements):
    first, second = pair
    holder = hold(second.server, [statement.format(accounts=ACCOUNTS[second.server.kind]) for statement in statements])
    first.server.kill()
    second.ask("freeze", term=5)
    second.lease(5, 60)
    second.ask("drain")
    second.ask("promote", epoch=5, acks=0, node="n2", timeout=4)
    second.ask("set_acknowledging", epoch=5, node="n1", allowed=False, timeout=4)
    assert second.ask("open", epoch=5)["observation"]["open"]
    del holder


@pytest.mark.full
@pytest.mark.kinds("mysql")
def test_a_stranded_commit_goes_on_though_the_probes_table_is_locked(pair):
    first, second = pair
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3, standing_by=True)
    second.wait(lambda o: o["standing_by"])
    with contextlib.closing(hold(first.server, LOCKS["read"])):
        writer = waiting_writer(first)
        second.wait(lambda o: o["received"] == first.server.position())
        second.follow(first.server, 3)
        writer.join(10)
        assert writer.told == "ok"
    wait_for(lambda: values(second.server) == {1})
