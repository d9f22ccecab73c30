"""The packages go, and their server stays: what a removal leaves is a server that works once somebody opens it."""

import contextlib
import os
import subprocess
import threading

import pymysql
import pytest

from authority import Authority
from clients import create_orders
from mysql_server import MYSQL
from sql_server import BUILD, ROOT
from test_verified import put

pytestmark = pytest.mark.kinds("mariadb", "mysql")


def leave(worker):
    """As the package's removal does, once the agent has stopped."""
    environment = {**os.environ, "PATH": f"{MYSQL}/bin:{os.environ['PATH']}" if worker.server.kind == "mysql" else os.environ["PATH"]}
    environment["PATH"] = f"{BUILD}:{environment['PATH']}"
    return subprocess.run([os.path.join(ROOT, "packaging/libexec/leave-server"), worker.config], env=environment, check=True, timeout=40,
                          capture_output=True, text=True).stdout


def writes(server):
    """Whether a client's commit comes back."""
    def write():
        with contextlib.suppress(pymysql.Error), server.app() as client, client.cursor() as cursor:
            cursor.execute("INSERT INTO shop.orders (v) VALUES (1)")
    thread = threading.Thread(target=write, daemon=True)
    thread.start()
    thread.join(5)
    return not thread.is_alive()


@pytest.mark.parametrize("password", ["kept", "lost"])
def test_a_former_primary_works_once_it_is_opened(pair, password):
    first, _ = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    first.send("stop")
    assert first.exited() == 0
    if password == "lost":
        os.unlink(os.path.join(first.dir, "password"))
    told = leave(first)
    assert "is running, and is read-only" in told and "the schema mha4rdb" in told
    assert first.server.value("@@read_only") == 1
    first.server.open_by_hand()
    pair[1].server.kill()  # nobody acknowledges any more
    assert writes(first.server)


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("certificate", ["none", "expired"])
@pytest.mark.parametrize("password", ["kept", "lost"])
def test_the_socket_needs_no_valid_certificate(make_server, make_worker, certificate, password):
    """From 11.4 on, MariaDB's programs and some builds of its library verify it there: https://github.com/jsuto/piler/pull/483"""
    server = make_server(1, start=False)
    path = put(server, "server.pem", Authority().issue(server.host, days=-1))
    worker = make_worker(server.start(*["--skip-ssl"] if certificate == "none" else [f"--ssl-cert={path}", f"--ssl-key={path}"]))
    worker.open(3)
    if password == "lost":
        os.unlink(os.path.join(worker.dir, "password"))
    assert "accepts writes" in leave(worker)


def test_one_that_accepts_writes_is_left_as_it_is(server, worker):
    """Commits that wait there would be let go."""
    worker.open(3)
    create_orders(server)
    worker.ask("set_commit_rule", epoch=3, acks=1)
    assert "accepts writes" in leave(worker)
    assert not writes(server)
