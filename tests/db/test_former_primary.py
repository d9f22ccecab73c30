"""A former primary ends the dump threads of its replicas when it begins to follow."""

import subprocess

import pytest

from clients import wait_for
from mysql_server import MYSQL
from sql_server import free_port

pytestmark = pytest.mark.kinds("mariadb", "mysql")


def served(server):
    return {row["who"] for row in server.query("SELECT USER AS who FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%%'")}


def step_down(worker):
    worker.ask("close", timeout_us=2000000)
    worker.ask("freeze", term=4)
    worker.ask("follow", host="127.0.0.1", port=free_port(), epoch=4)


def test_who_follows_has_ended_its_dump_threads(pair, kind, tmp_path):
    """On MySQL one that is left keeps the receiver of acknowledgements in a one-second poll, which delays a promotion."""
    first, second = pair
    server = first.server
    with server.root() as c:
        c.execute("CREATE USER collector@'%' IDENTIFIED BY 'x'")
        c.execute("GRANT REPLICATION SLAVE ON *.* TO collector@'%'")
    collector = subprocess.Popen(
        [f"{MYSQL}/bin/mysqlbinlog" if kind == "mysql" else "mariadb-binlog", "--no-defaults", "-h", server.host, f"-P{server.port}",
         "-ucollector", "-px", "--read-from-remote-server", "--stop-never", "--raw", f"--result-file={tmp_path}/",
         server.query("SHOW BINARY LOGS")[0]["Log_name"]])
    try:
        wait_for(lambda: served(server) == {"mha4rdb_n2", "collector"}, 10)
        second.server.pause()  # the server is not told that its replica has gone
        step_down(first)
        wait_for(lambda: served(server) == {"collector"}, 10)
    finally:
        collector.kill()
        collector.wait()


@pytest.mark.full
def test_a_former_primary_shuts_down_at_once(pair):
    """MariaDB's shutdown waits for a dump thread that writes to a replica which was cut off."""
    first, second = pair
    second.server.pause()
    first.server.query("CREATE TABLE shop.wide (id INT PRIMARY KEY, v MEDIUMTEXT)")
    for row in range(32):  # more than both ends of the connection hold
        first.server.query("INSERT INTO shop.wide VALUES (%s, %s)", row, "x" * (1 << 20))
    step_down(first)
    first.server.stop()  # fails after 20 s
