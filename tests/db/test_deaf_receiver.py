"""MariaDB: the commit rule can be changed though the server can no longer wake its acknowledgement receiver."""

import contextlib
import os
import pathlib
import subprocess

import pymysql
import pytest

from clients import Writer, create_orders, values, wait_for
from sql_server import AGENT_PASSWORD, AGENT_USER

pytestmark = pytest.mark.kinds("mariadb")


@pytest.fixture
def deaf(make_server, make_worker):
    """Workers of a primary and its replica, with acks = 1. The receiver of acks = 0 ended only after the next one had begun."""
    primary = make_server(1, start=False)
    library, armed = os.path.join(primary.dir, "latepipe.so"), pathlib.Path(primary.dir, "late")
    subprocess.run(["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, os.path.join(os.path.dirname(__file__), "latepipe.c")], check=True)
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("LD_PRELOAD", library)
        environment.setenv("LATEPIPE_FILE", str(armed))
        primary.start()
    first, second = make_worker(primary), make_worker(make_server(2))
    first.open(3)
    create_orders(primary)
    second.up()
    second.follow(primary, 3)
    second.catch_up(primary)
    armed.touch()
    first.ask("set_commit_rule", epoch=3, acks=1)
    wait_for(lambda: not armed.exists())
    return first, second


def assert_commits_wait_for_the_replica(first, second, epoch):
    seen = first.ask("set_commit_rule", epoch=epoch, acks=1)["observation"]
    assert seen["acks"] == 1 and seen["acks_enforced"]
    writer = Writer(first.server, 1)
    writer.join(10)
    assert writer.told == "ok"
    second.wait(lambda o: values(second.server) == {1})
    second.server.stop_receiver()
    waiting = Writer(first.server, 2)
    first.wait(lambda o: o["waiting_commits"] == 1)
    assert waiting.told is None


def test_the_rule_is_lowered_and_raised_again(deaf):
    first, second = deaf
    assert first.ask("set_commit_rule", epoch=3, acks=0)["observation"]["acks"] == 0
    assert_commits_wait_for_the_replica(first, second, 3)


def test_a_statement_that_an_earlier_worker_left_hanging(deaf, make_worker):
    first, second = deaf
    server = first.server
    first.end()
    with contextlib.closing(server.connect(AGENT_USER, AGENT_PASSWORD, read_timeout=1)) as earlier:
        with pytest.raises(pymysql.err.OperationalError, match="timed out"):
            earlier.query("SET GLOBAL rpl_semi_sync_master_enabled = 0")
    first = make_worker(server)
    first.open(4)
    second.follow(server, 4)
    assert_commits_wait_for_the_replica(first, second, 4)
