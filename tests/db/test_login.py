"""The agent's account is changed while its connections last: by a new password, a lock, a right that is taken away, a dump that was loaded. That
is told while there is time; a server that lets nobody of ours in is left running if it is closed, for its account can be mended nowhere else."""

import contextlib
import os

import pytest

from sql_server import AGENT_PASSWORD

ACCOUNT = "mha4rdb@localhost"
both = pytest.mark.kinds("mariadb", "mysql")


def is_refused(seen):
    return seen["trouble_kind"] == "DB_TROUBLE_ACCOUNT_REFUSED"


def write_password(worker, password):
    with open(os.path.join(worker.dir, "password"), "w") as f:
        f.write(password + "\n")


@both
def test_a_new_password_is_seen_while_the_old_connections_last(server, worker):
    worker.open(3)
    server.set_password(ACCOUNT, "rotated")
    seen = worker.wait(is_refused, 20)
    assert seen["state"] == "DB_UP" and seen["open"]
    assert "ALTER USER" in seen["trouble"] and f"{worker.dir}/password" in seen["trouble"] and AGENT_PASSWORD not in seen["trouble"]
    write_password(worker, "rotated")
    worker.wait(lambda o: not is_refused(o), 20)
    assert worker.ask("close", timeout_us=5000000)["observation"]["read_only"]


@both
def test_a_closed_server_that_lets_nobody_in_is_left_running(server, worker):
    worker.open(3)
    server.set_password(ACCOUNT, "rotated")
    server.kill()
    worker.wait(lambda o: o["state"] == "DB_DOWN")
    server.start()
    seen = worker.wait(lambda o: o["state"] == "DB_REFUSED" and is_refused(o))
    assert seen["fenced"] and "ALTER USER" in seen["trouble"]
    assert worker.ask("fence", reason="the policy asks for it")["observation"]["fenced"]
    assert server.process.poll() is None
    write_password(worker, "rotated")
    worker.up()
    worker.ask("promote", epoch=4, acks=0, node="test")


def test_a_right_that_is_taken_away(server, worker):
    """What is there keeps it; a new login would not have it."""
    worker.open(3)
    with server.root() as c:
        c.execute(f"REVOKE READ ONLY ADMIN ON *.* FROM {ACCOUNT}")
    seen = worker.wait(is_refused, 20)
    assert "GRANT READ_ONLY ADMIN ON *.* TO" in seen["trouble"]
    with server.root() as c:
        c.execute(f"GRANT READ ONLY ADMIN ON *.* TO {ACCOUNT}")
    worker.wait(lambda o: not is_refused(o), 20)


def test_a_right_that_is_given_back_counts_without_a_restart(server, make_worker):
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"REVOKE SLAVE MONITOR ON *.* FROM {ACCOUNT}")
    worker = make_worker(server)
    worker.wait(lambda o: o["state"] == "DB_REFUSED" and "GRANT SLAVE MONITOR" in o["trouble"])
    with server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"GRANT SLAVE MONITOR ON *.* TO {ACCOUNT}")
    worker.up()


@both
def test_an_open_server_that_lets_nobody_in_is_ended_once(server, make_worker):
    """Its worker was killed and the next one is refused: it has no lease, and cannot be closed by SQL."""
    first = make_worker(server)
    first.open(3)
    first.end()
    server.set_password(ACCOUNT, "rotated")
    later = make_worker(server)
    assert later.wait(lambda o: o["state"] == "DB_DOWN")["fenced"]
    server.process.wait(10)
    server.start()
    seen = later.wait(lambda o: o["state"] == "DB_REFUSED" and is_refused(o))
    assert seen["fenced"] and server.process.poll() is None
    later.end()  # what it knew is noted
    seen = make_worker(server).wait(lambda o: o["state"] == "DB_REFUSED")
    assert seen["fenced"] and server.process.poll() is None


def refused_and_open(make_server, make_worker):
    """A server that no longer takes the agent's account has started writable, and is ended for that."""
    server = make_server(1)
    worker = make_worker(server)
    worker.open(3)
    server.kill()
    worker.wait(lambda o: o["state"] == "DB_DOWN")
    server.start("--read-only=0")
    worker.wait(lambda o: o["fenced"] and o["state"] == "DB_UP")
    server.set_password(ACCOUNT, "rotated")
    server.kill()
    worker.wait(lambda o: o["state"] == "DB_DOWN" and not o["left_alone"])
    with contextlib.suppress(RuntimeError):  # ended while it is waited for
        server.start("--read-only=0")
    return server, worker


def test_a_server_that_boots_open_is_ended_once(make_server, make_worker):
    server, worker = refused_and_open(make_server, make_worker)
    seen = worker.wait(lambda o: o["state"] == "DB_DOWN" and o["left_alone"])
    assert "read_only = 1" in seen["trouble"]
    server.process.wait(10)
    server.start()  # by somebody who mends it
    seen = worker.wait(lambda o: o["state"] == "DB_REFUSED" and is_refused(o))
    assert not seen["fenced"] and seen["left_alone"] and server.process.poll() is None
    write_password(worker, "rotated")
    assert not worker.up()["left_alone"]


@pytest.mark.parametrize("how", ["message", "hang up"])
def test_a_worker_ends_though_its_account_is_not_mended(make_server, make_worker, how):
    """The next one would wait for it, and nothing would be said of the database."""
    server, worker = refused_and_open(make_server, make_worker)
    worker.wait(lambda o: o["state"] == "DB_DOWN" and o["left_alone"])
    server.process.wait(10)
    server.start()
    worker.wait(lambda o: o["state"] == "DB_REFUSED" and is_refused(o))
    worker.hang_up() if how == "hang up" else worker.send("stop")
    assert worker.exited() == 0
    seen = make_worker(server).wait(lambda o: o["state"] == "DB_REFUSED")
    assert seen["left_alone"] and server.process.poll() is None


@pytest.mark.full
def test_the_replicas_account(apart):
    """As long as the receiver is connected nothing else shows it."""
    first, second = apart
    second.follow(first.server, 3)
    first.server.set_password("mha4rdb_n2@'%'", "rotated")
    seen = second.wait(is_refused, 80)
    assert seen["receiving"] and "mha4rdb_n2" in seen["trouble"] and f"{second.dir}/replication" in seen["trouble"]


@pytest.mark.full
def test_an_account_that_is_not_needed_yet(apart):
    """A node that has just come stands by, and the primary makes its own account once it is to acknowledge."""
    first, second = apart
    with first.server.root() as c:
        c.execute("DROP USER mha4rdb_n2@'%'")
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3, standing_by=True)
    second.wait(lambda o: o["standing_by"])
    first.server.set_password("mha4rdb_standby@'%'", "rotated")
    assert "mha4rdb_standby" in second.wait(is_refused, 80)["trouble"]
