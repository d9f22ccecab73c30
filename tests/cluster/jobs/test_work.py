"""`mhactl job work`: a command for each job, seen from the queue and from the commands themselves."""

import os
import signal
import socket
import subprocess

import pytest

from bed import wire
from bed.faults import out_of_descriptors
from bed.host import wait_for
from bed.jobs import ALLOW, SERVICE, Queue
from bed.settings import new_authority
from bed.workers import Workers

# Its descendants would go on: one in its group, two in that of `timeout`, and a daemon. The first two ignore SIGTERM if the payload says so.
STAYS = """if [ "$(cat)" = stubborn ]; then trap "" TERM; fi; sleep 600 & all="$$ $! $(setsid sleep 600 >&- & echo $!)"
timeout 600 sh -c 'echo $1 $PPID $$ >>pids; exec sleep 600' - "$all" & wait"""


@pytest.fixture
def queue(run):
    made = Queue.on_new_hosts(run, 1).start()
    yield made
    made.stop()


def work(queue, *arguments):
    return Workers(queue.app, "--address", queue.hosts[0].address, *arguments)


def test_each_job_gets_its_command(queue):
    client, large = queue.client(), os.urandom(65000)
    client.put(b"of another tube")
    client.ask("use mail")
    ids = [client.put(body) for body in (large, b"", b"fails")]
    script = queue.app.file("crlf", "#!/bin/sh\r\ntrue\r\n", mode=0o755)
    for command, cause in (("no-such", "no such program"), (script, "Windows line endings"), (queue.app.file("plain", ""), "may execute"),
                           (queue.app.file("odd", "#!/usr/bin/env no-such\n", mode=0o755), "interpreter no-such")):
        assert cause in work(queue, "--tube", "mail", "--", command).end(2)
    assert client.stats("stats-job %d" % ids[0])["reserves"] == 0

    workers = work(queue, "--tube", "mail", "--workers", "2", "--tries", "1", "--until-empty", "--", "sh", "-c",
                   'cat >$MHA4RDB_TUBE-$MHA4RDB_JOB; ! grep -qx fails $MHA4RDB_TUBE-$MHA4RDB_JOB')
    assert "job 4: try 1 ended with exit status 1; it is buried" in workers.end()
    assert [workers.read("mail-%d" % job) for job in ids] == [large, b"", b"fails"]
    assert client.bodies() == {1: b"of another tube", 4: b"fails"} and client.stats("stats-job 4")["state"] == "buried"

    workers = work(queue, "--", "sh", "-c", STAYS)
    workers.wait_lines("pids", 1)
    workers.process.kill()
    workers.wait_gone("pids")

    workers = work(queue, "--until-empty", "--", "sh", "-c", "setsid sleep 600 & echo $! >pids; until grep -q sleep /proc/$!/comm; do :; done")
    assert "job 1: done" in workers.end()
    workers.wait_gone("pids", 0.1)


@pytest.mark.full
def test_a_command_that_cannot_start_keeps_its_job(queue):
    client, workers = queue.client(), work(queue, "--", "true")
    wait_for("it waits", lambda: client.stats()["current-waiting"] == 1)
    with out_of_descriptors(workers.process.pid):
        client.put(b"")
        wait_for("it says so", lambda: "cannot be started" in workers.said())
        assert client.stats("stats-job 1")["state"] == "reserved"
    wait_for("it is done", lambda: "job 1: done" in workers.said())
    assert "reservation is lost" not in workers.stop()


@pytest.mark.full
def test_a_hung_address_is_passed_over(queue):
    with wire.socket_in(queue.app.pid, socket.AF_INET) as hung:
        hung.bind(("127.0.0.1", 11300))
        hung.listen()
        workers = Workers(queue.app, "--address", "localhost", "--address", queue.hosts[0].address, "--timeout", "8000",
                          "--until-empty", "--", "true")
        assert "at " + queue.hosts[0].address in workers.end()
        assert hung.accept()[0].recv(100) == b"watch default\r\n"


@pytest.mark.full
def test_a_silent_name_server_holds_up_no_touch(run):
    """The port takes one worker, so the other goes on to the name."""
    queue = Queue.on_new_hosts(run, 1, port=ALLOW + "max_connections = 1;").start()
    client = queue.client()
    client.put(b"", ttr_s=2)
    client.close()
    resolver = queue.app.file("resolv.conf", "nameserver 127.0.0.1\n")
    with wire.socket_in(queue.app.pid, socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 53))
        workers = Workers(queue.app, "--address", queue.hosts[0].address, "--address", "queue.example", "--workers", "2", "--", "sleep", "4",
                          before=["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver])
        wait_for("it ends", lambda: "job 1:" in workers.said())
        assert "job 1: done" in workers.stop() and "reservation is lost" not in workers.said()
        assert b"queue" in silent.recv(512, socket.MSG_DONTWAIT).lower()
    queue.stop()


@pytest.mark.full
def test_failures_wait_and_are_buried_and_a_kick_gives_new_tries(queue):
    client = queue.client()
    client.put(b"x" * 65000, priority=7)
    workers = work(queue, "--tries", "2", "--delay", "1s", "--", "sh", "-c", "echo $MHA4RDB_JOB_TRY >>tries; exit 3")
    for rounds in (1, 2):
        wait_for("it is buried", lambda: client.stats("stats-job 1")["buries"] == rounds)
        assert workers.lines("tries") == ["1", "2"] * rounds
        assert client.stats("stats-job 1").items() >= {"pri": 7, "delay": 1}.items()
        if rounds == 1:
            client.ask("kick 1")
    workers.stop()


@pytest.mark.full
def test_a_long_job_is_touched_and_finishes_after_sigterm(queue):
    client = queue.client()
    client.put(b"first", ttr_s=2)
    workers = work(queue, "--workers", "2", "--", "sh", "-c", "echo >>begun; sleep 5; echo >>ended")
    workers.wait_lines("begun", 1)
    workers.process.terminate()
    wait_for("it stops", lambda: "stopping once" in workers.said() and client.stats()["current-waiting"] == 0)
    client.put(b"second")
    workers.end()
    assert len(workers.lines("begun")) == len(workers.lines("ended")) == 1
    assert client.bodies() == {2: b"second"} and client.stats()["job-timeouts"] == 0


@pytest.mark.full
@pytest.mark.parametrize("fault", ["restart", "cut", "stopped", "second signal"])
def test_a_command_ends_with_its_reservation(queue, fault):
    host = queue.hosts[0]
    queue.client().put(b"stubborn", ttr_s=3)
    workers = work(queue, "--", "sh", "-c", STAYS)
    workers.wait_lines("pids", 1)
    if fault == "second signal":
        workers.process.terminate()
        wait_for("it stops", lambda: "stopping once" in workers.said())
    {"restart": lambda: host.kill(SERVICE), "cut": host.cut, "stopped": lambda: workers.process.send_signal(signal.SIGSTOP),
     "second signal": workers.process.terminate}[fault]()
    workers.wait_gone("pids", 10)
    if fault == "second signal":
        workers.end(1)
        return
    {"restart": queue.start, "cut": host.uncut, "stopped": lambda: workers.process.send_signal(signal.SIGCONT)}[fault]()
    workers.wait_lines("pids", 2)
    assert queue.client().stats("stats-job 1")["releases"] == 0 and workers.said().count("no connection") <= 1
    workers.process.kill()
    workers.wait_gone("pids")


@pytest.mark.full
def test_tls_and_refusals(run):
    authority = new_authority()
    files = {"ca": authority.pem, "other": new_authority().pem, "server": authority.issue(run.network.prefix + "11", common_name="db1"),
             "client": authority.issue("app", common_name="app")}
    for name, pem in files.items():
        with open("%s/%s.pem" % (run.dir, name), "w") as f:
            f.write(pem)
    port = 'certificate = "{0}/server.pem"; key = "{0}/server.pem"; client_ca = "{0}/ca.pem";'.format(run.dir)
    queue = Queue.on_new_hosts(run, 1, port=port).start()
    ca, other, client = ("%s/%s.pem" % (run.dir, name) for name in ("ca", "other", "client"))
    for options, status, said in (((), 3, "needs --tls-ca"), (("--tls-ca", other), 3, "certificate"), (("--tls-ca", ca), 3, "cert"),
                                  (("--tls-ca", ca + "x"), 2, "No such file"), (("--tls-ca", ca, "--tls-cert", client), 0, "working on")):
        assert said in work(queue, "--timeout", "1500", *options, "--until-empty", "--", "true").end(status)
    assert "Connection refused" in Workers(queue.app, "--address", queue.hosts[0].address + ":1", "--timeout", "300", "--", "true").end(3)
    assert subprocess.run([run.program("mhactl"), "job", "work", "--tube", "a b", "--", "true"], capture_output=True).returncode == 2
    queue.stop()
