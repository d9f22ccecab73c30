"""How long writes wait for an acknowledgement, as the status has it."""

import signal

import pytest

from clients import Raw, Writer, wait_for
from dbworker import Refused
from sql_server import AGENT_PASSWORD, AGENT_USER

pytestmark = pytest.mark.kinds("mariadb", "mysql")


def test_commits_that_wait_are_told(pair):
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    # nobody writes: the agent does, a little
    seen = first.wait(lambda o: o["commit_us"] > 0, 20)
    assert seen["acknowledgement_wait_ms"] < 1000 and seen["open"]
    second.server.pause()
    writer = Writer(first.server, 900)
    first.wait(lambda o: o["acknowledgement_wait_ms"] >= 1000, 20)
    assert writer.told is None
    second.server.process.send_signal(signal.SIGCONT)
    writer.join(20)
    assert writer.told == "ok"
    first.wait(lambda o: o["acknowledgement_wait_ms"] == 0, 20)


def test_a_close_does_not_blame_a_session_that_commits_behind_one_that_waits(pair):
    """Its statement is the oldest, but a KILL of it would not help."""
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    second.server.pause()
    oldest = Writer(first.server, Raw("SLEEP(3.5)")).begun()
    wait_for(lambda: first.server.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep' AND TIME >= 2"))
    ahead = Writer(first.server, 900).begun()
    with pytest.raises(Refused) as refused:
        first.ask("close", timeout_us=3000000)
    second.server.process.send_signal(signal.SIGCONT)
    assert "commits are waiting for a replica's acknowledgement" in str(refused.value) and "KILL" not in str(refused.value)
    for writer in (oldest, ahead):
        writer.join(20)
        assert writer.told == "ok"


def test_the_agents_own_write_holds_up_no_fence(pair):
    """Its commit waits, with that of nobody else: the writes are ended all the same, in time."""
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    first.wait(lambda o: o["commit_us"] > 0, 20)
    second.server.pause()
    first.wait(lambda o: o["waiting_commits"] > 0, 30)
    seen = first.ask("fence", reason="a test")["observation"]
    assert seen["fenced"] and first.waited < 2
    second.server.process.send_signal(signal.SIGCONT)


@pytest.mark.kinds("mysql")
def test_an_earlier_workers_commit_does_not_delay_the_lifting_of_the_rule(pair, make_worker):
    """It waits behind a client's, and no KILL ends it: only the lifting does."""
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    second.server.pause()
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(f"GRANT INSERT ON shop.* TO {AGENT_USER}@localhost")
    client = Writer(first.server, 900).begun()
    first.wait(lambda o: o["waiting_commits"] > 0)
    Writer(first.server, 901, AGENT_USER, AGENT_PASSWORD).begun()
    first.lease(3, 60, paused=True)
    first.send("stop")
    assert first.exited() == 0
    successor = make_worker(first.server)
    successor.wait(lambda o: o["open"])
    successor.lease(3, 60)
    successor.ask("set_commit_rule", epoch=3, acks=0)
    assert successor.waited < 2.5  # the worker gives a session 3 s to end
    client.join(20)
    assert client.told == "ok"
    second.server.process.send_signal(signal.SIGCONT)


@pytest.mark.full
@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("how", ["close", "fence"])
def test_the_agents_own_write_is_not_logged_on_a_closed_server(pair, how):
    """It waits for a reader's lock, which goes with the reader's session; and read_only does not bind the agent's account."""
    first, _second = pair
    server = first.server
    own = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'REPLACE INTO mha4rdb.probe %%'"
    first.ask("set_commit_rule", epoch=3, acks=1)
    reader = server.connect()
    reader.cursor().execute("LOCK TABLES mha4rdb.probe READ")
    wait_for(lambda: server.query(own), 30)
    before = server.position()
    first.ask(how, **{"close": {"timeout_us": 5000000}, "fence": {"reason": "a test"}}[how])
    wait_for(lambda: not server.query(own))
    assert server.position() == before
