"""Messages say what was observed, whatever language the server speaks; and the server's logs get no password."""

import contextlib
import os

import pytest

from clients import Writer, create_orders, wait_for
from sql_server import AGENT_PASSWORD, REPLICATION_PASSWORD
from test_backup_locks import hold, locks_found
from test_held_up import unlogged, with_grant_option
from test_replica import with_certificate

pytestmark = [pytest.mark.kinds("mariadb", "mysql"), pytest.mark.full]


@pytest.mark.kinds("mysql")
def test_an_applier_at_work_is_no_backup(pair):
    """Behind a large transaction it holds the tables of those that follow, as it does here behind a reader."""
    first, second = pair
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    with contextlib.closing(second.server.connect()) as reader:
        reader.begin()
        reader.cursor().execute("SELECT * FROM shop.orders FOR SHARE")
        with first.server.root() as c:
            for statement in ("BEGIN", "REPLACE INTO mha4rdb.probe VALUES (2000, 1)", "UPDATE shop.orders SET v = 2", "COMMIT"):
                c.execute(statement)
        applies = "SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND STATE LIKE 'Applying batch%'"
        wait_for(lambda: second.server.query(applies))
        assert locks_found(second) == []


@pytest.mark.kinds("mysql")
def test_a_write_to_a_closed_server_is_named_by_its_gtid(pair):
    _, second = pair
    second.fresh()
    second.fresh()
    with second.server.root() as c:
        c.execute("CREATE TEMPORARY TABLE shop.scratch (a INT)")
        c.execute("ANALYZE TABLE shop.scratch")
    trouble = second.wait(lambda o: o["trouble"])["trouble"]
    assert second.server.gtid(1) in trouble and "XA" not in trouble and "FLUSH" not in trouble


def login_findings(worker, source):
    found = worker.ask("check", source_host=source.host, source_port=source.port)["findings"]
    return [f for f in found if str(source.port) in f["problem"]]


@pytest.mark.kinds("mariadb")
def test_require_secure_transport_and_an_account_that_is_withdrawn(make_server, make_worker):
    source = with_certificate(make_server(1, "--require-secure-transport", start=False))
    unlogged(source, "ALTER USER mha4rdb_n2@'%' ACCOUNT LOCK")
    worker = make_worker(make_server(2))
    worker.up()
    assert {f["name"] for f in login_findings(worker, source)} == {"replication-needs-tls"}


@pytest.mark.kinds("mariadb")
def test_require_secure_transport_without_a_certificate(make_server, make_worker):
    source = make_server(1, "--skip-ssl")
    source.query("SET GLOBAL require_secure_transport = ON")
    worker = make_worker(make_server(2))
    worker.up()
    found = login_findings(worker, source)
    assert found and all("require_secure_transport" in f["remedy"] for f in found), found


@pytest.mark.kinds("mysql")
def test_a_backup_is_recognised_in_german(server, worker):
    server.query("SET GLOBAL lc_messages = 'de_DE'")
    assert "Tabelle" in error_of(server, "SELECT * FROM mysql.nothing")
    worker.end()
    worker.start().open(3)
    create_orders(server)
    with contextlib.closing(hold(server, "LOCK INSTANCE FOR BACKUP")):
        (finding,) = locks_found(worker)
    assert "LOCK INSTANCE FOR BACKUP" in finding["problem"]


def error_of(server, statement):
    with pytest.raises(Exception) as raised:
        server.query(statement)
    return str(raised.value)


def test_no_missing_privilege_is_overlooked(server, worker):
    worker.up()
    overlooked = []
    for right in server.template.AGENT_GRANTS.split(", "):
        unlogged(server, f"REVOKE {right} ON *.* FROM mha4rdb@localhost")
        if not any(f["name"] == "right-missing" and f"GRANT {right} ON" in f["remedy"] for f in worker.ask("check")["findings"]):
            overlooked.append(right)
        unlogged(server, f"GRANT {right} ON *.* TO mha4rdb@localhost")
    assert overlooked == []


def test_no_password_is_in_a_log_of_the_server(make_server, make_worker):
    servers = [with_grant_option(make_server(n)) for n in (1, 2)]
    for server in servers:
        server.query(f"SET GLOBAL general_log_file = '{server.dir}/general.log', GLOBAL slow_query_log_file = '{server.dir}/slow.log'")
        server.query("SET GLOBAL general_log = 1, GLOBAL slow_query_log = 1, GLOBAL long_query_time = 0, GLOBAL log_slow_admin_statements = 1")
    first, second = (make_worker(server) for server in servers)
    first.open(3)
    first.ask("set_acknowledging", epoch=3, node="n4", allowed=True)
    second.up()
    second.follow(first.server, 3)
    second.ask("check", source_host=first.server.host, source_port=first.server.port)
    second.catch_up(first.server)
    for server in servers:
        logs = [f"{server.dir}/general.log", f"{server.dir}/slow.log", server.log]
        logs += [os.path.join(server.data, name) for name in os.listdir(server.data) if "bin." in name]
        texts = {path: open(path, "rb").read() for path in logs}
        assert b"mha4rdb.epoch" in texts[logs[0]]
        assert [path for path, text in texts.items() if REPLICATION_PASSWORD.encode() in text or AGENT_PASSWORD.encode() in text] == []
