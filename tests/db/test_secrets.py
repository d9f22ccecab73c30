"""What a server takes as a replica's password, what it says about one that it does not take, and what it logs."""

import os
import subprocess

import pytest

from clients import wait_for
from dbworker import Refused
from mysql_server import MYSQL
from sql_server import REPLICATION_PASSWORD, ROOT
from test_check import subjects

pytestmark = pytest.mark.kinds("mariadb", "mysql")
LONG = "A'Very-Long_Password." * 10


def test_a_password_that_no_replica_takes_is_named_and_not_shown(make_server, make_worker):
    first, second = make_server(1), make_server(2)
    worker = make_worker(second)
    worker.up()
    assert "replication_password_file" not in subjects(worker.ask("check")["findings"], fatal=True)
    worker.process.kill()
    worker.process.wait()
    with open(worker.dir + "/replication", "w") as f:
        f.write(LONG + "\n")
    worker.start().up()
    found = worker.ask("check")["findings"]
    assert "replication_password_file" in subjects(found, fatal=True)
    with pytest.raises(Refused) as refused:
        worker.ask("follow", host=first.host, port=first.port, epoch=3)
    told = str(refused.value) + worker.tail() + str(found)
    assert any(word in str(refused.value) for word in ("too long", "exceeds"))
    assert LONG[:8] not in told, told


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_mysql_stores_no_password(make_server, make_worker):
    """Its table would be in each copy."""
    first, second = (make_worker(make_server(n)) for n in (1, 2))
    first.open(3)
    second.up()
    server = second.server

    def stored():
        return server.value("(SELECT User_password FROM mysql.slave_master_info)")

    def senders():
        return [row["Id"] for row in first.server.query("SHOW PROCESSLIST") if row["Command"].startswith("Binlog Dump")]

    second.follow(first.server, 3)
    assert stored() == ""
    assert not server.query("SELECT SQL_TEXT FROM performance_schema.events_statements_history WHERE INSTR(SQL_TEXT, UNHEX(%s))",
                            REPLICATION_PASSWORD.encode().hex())
    sender, = senders()
    first.server.query(f"KILL {sender}")
    wait_for(lambda: senders() not in ([], [sender]), 20)  # it dials again by itself

    server.query("STOP REPLICA IO_THREAD")
    server.query("CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = %s", REPLICATION_PASSWORD)  # as 0.3.0 did
    second.follow(first.server, 3)
    assert stored() == ""


@pytest.mark.full
def test_the_accounts_are_made_without_a_password_in_any_log(make_server, kind):
    """By the statements that `mhactl setup` and `join` run."""
    server = make_server(1, *(["--log-raw"] if kind == "mysql" else []))
    client, sample = ("mariadb", "accounts.sql") if kind == "mariadb" else (f"{MYSQL}/bin/mysql", "accounts-mysql.sql")
    server.log_every_statement()
    with open(os.path.join(ROOT, "packaging/samples", sample)) as statements:
        subprocess.run([client, "--no-defaults", f"--socket={server.socket}", "--user=root"], stdin=statements, check=True)
    assert server.query("SELECT 1 FROM mysql.user WHERE User = 'mha4rdb_db1'")
    assert server.logs_with("mha4rdb_db1") and server.logs_with("password one") == server.logs_with("password two") == []
