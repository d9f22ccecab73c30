"""beanstalkd's protocol, judged by Debian's beanstalkd, and the limits of our port."""

import random
import re
import signal
import socket
import ssl
import subprocess
import time

import pytest

from bed.faults import processor_s
from bed.host import wait_for
from bed.jobs import PORT, SERVICE, Client, Queue, put, start_beanstalkd

TUBES = ("default", "mail", "a-b+c/d;e.f$g_h(i)", "t" * 200)
# They depend on the moment, or describe the process.
VARYING = re.compile(r"(age|time-left|pause-time-left|pid|version|rusage-.*|uptime|binlog-.*|hostname|os|platform|max-job-size)$")


@pytest.fixture
def make_queue(run):
    made = []

    def make(count=1, **options):
        made.append(Queue.on_new_hosts(run, count, **options))
        return made[0].start()
    yield make
    for queue in made:
        queue.stop()


def comparable(reply):
    if isinstance(reply, str) or not reply[0].startswith("OK"):
        return reply
    lines = [line.partition(": ") for line in reply[1].decode().splitlines()]
    whole = any(key == "pid" for key, _, _ in lines)
    # beanstalkd leaves out some commands' counts, and counts some that it refuses.
    return sorted((key, "" if VARYING.match(key) or whole and key == "id" else value) for key, _, value in lines
                  if not (whole and key.startswith("cmd-")))


def random_request(dice, last_id):
    job, tube = dice.randint(max(0, last_id - 12), last_id + 1), dice.choice(TUBES)
    priority, delay_s = dice.choice((0, 1, 1023, 1024, 2**32 - 1)), dice.choice((0, 0, 0, 5000, 9000))
    body = dice.choice((b"", b"\r\n", dice.randbytes(dice.choice((1, 100, 9000)))))
    return dice.choice([
        *[put(body, priority, delay_s, dice.choice((5000, 2**32 - 1)))] * 5, *["reserve-with-timeout 0"] * 4, *["delete %d" % job] * 4,
        *["release %d %d %d" % (job, priority, delay_s), "bury %d %d" % (job, priority)] * 3,
        *("%s %d" % (verb, job) for verb in ("reserve-job", "touch", "peek", "kick-job", "stats-job")),
        *("%s %s" % (verb, tube) for verb in ("use", "watch", "ignore", "stats-tube")),
        "kick %d" % dice.randint(0, 3), "pause-tube %s %d" % (tube, dice.choice((0, 0, 5000))),
        "peek-ready", "peek-delayed", "peek-buried", "stats", "list-tubes", "list-tube-used", "list-tubes-watched",
        dice.choice(["nonsense", "", "PUT 1", "delete x", "delete -1", "bury 1", "put 1 2 3", "put 4294967296 0 1 1", "use -a", "use a*",
                     "watch " + "t" * 201, "peek-ready 1", "touch 18446744073709551616", "x" * 300, put(b"x" * 70000)]),
    ])


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.full), pytest.param(3, marks=pytest.mark.full)])
def test_the_same_replies_as_beanstalkd(make_queue, seed):
    """Three connections, each to another member. Now and then one is closed with the jobs that it holds."""
    def connect(host):
        pair = queue.client(host), Client(queue.app, queue.app.address, PORT + 1)
        assert pair[0].ask("list-tube-used") == pair[1].ask("list-tube-used")
        return pair

    queue = make_queue(3)
    start_beanstalkd(queue.app)
    dice, last_id, seen, pairs = random.Random(seed), 0, set(), list(map(connect, queue.hosts))
    for step in range(3000):
        i = dice.randrange(len(pairs))
        if dice.random() < 0.01:
            for client, other in zip(pairs[i], pairs[i - 1]):
                client.close()
                wait_for("it has left", lambda: other.stats()["current-connections"] == len(pairs) - 1, pace_s=0.001)
            pairs[i] = connect(queue.hosts[i])
        request = random_request(dice, last_id)
        ours, theirs = (client.ask(request) for client in pairs[i])
        assert comparable(ours) == comparable(theirs), "step %d: %.80r" % (step, request)
        word = (ours if isinstance(ours, str) else ours[0]).split()[0]
        seen.add(word)
        last_id += word == "INSERTED"
    assert seen >= {"INSERTED", "USING", "RESERVED", "TIMED_OUT", "DELETED", "RELEASED", "BURIED", "TOUCHED", "WATCHING", "NOT_IGNORED", "FOUND",
                    "NOT_FOUND", "KICKED", "PAUSED", "OK", "BAD_FORMAT", "UNKNOWN_COMMAND", "JOB_TOO_BIG"}
    assert [client.ask(b"put 0 0 1 3\r\nabcde") for client in pairs[0]] == ["EXPECTED_CRLF"] * 2  # last, as beanstalkd spends an id on it
    for request in ("use ; ", "watch  a", "ignore a ", "stats-tube default "):
        assert [client.ask(request) for client in pairs[0]] == ["BAD_FORMAT"] * 2
    assert set(pairs[0][0].stats()) >= set(pairs[0][1].stats())


@pytest.mark.parametrize("server", ["ours", pytest.param("beanstalkd", marks=pytest.mark.full)])
def test_waiting_and_time(make_queue, server):
    def timed(client, line):
        begun = time.monotonic()
        return client.ask(line), time.monotonic() - begun

    def waiting(count):
        wait_for("they wait", lambda: producer.stats()["current-waiting"] == count)

    queue = make_queue(3)
    start_beanstalkd(queue.app)
    producer, first, second = (queue.client(host) if server == "ours" else Client(queue.app, queue.app.address, PORT + 1) for host in queue.hosts)
    first.send("reserve")
    waiting(1)
    second.send("reserve")
    waiting(2)
    begun = time.monotonic()
    producer.put(b"a", delay_s=1, ttr_s=2)
    assert first.reply() == ("RESERVED 1 1", b"a") and time.monotonic() - begun > 0.99
    assert first.ask("reserve") == "DEADLINE_SOON" and time.monotonic() - begun > 1.99
    if server == "beanstalkd":  # 1.12 loses a timer that fires in the deadline's very microsecond; a command of the holder sets it again
        wait_for("the time has run out", lambda: first.stats("stats-job 1")["timeouts"])
    assert second.reply() == ("RESERVED 1 1", b"a") and time.monotonic() - begun > 2.99
    assert first.ask("delete 1") == "NOT_FOUND" and first.stats("stats-job 1")["timeouts"] == 1
    assert second.ask("delete 1") == "DELETED"
    reply, seconds = timed(first, "reserve-with-timeout 1")
    assert reply == "TIMED_OUT" and seconds > 0.99

    first.send(b"reserve\r\nlist-tube-used\r\n")
    waiting(1)
    producer.put(b"b")
    assert [first.reply(), first.reply()] == [("RESERVED 2 1", b"b"), "USING default"]
    second.send("reserve")
    waiting(1)
    second.socket.shutdown(socket.SHUT_WR)
    assert second.reply() == "TIMED_OUT"
    first.send("quit")
    assert producer.ask("reserve") == ("RESERVED 2 1", b"b")


def test_limits_and_rough_clients(make_queue):
    queue = make_queue(extra="max_jobs = 20; max_mb = 1;", port='allow = "192.0.2.100"; max_connections = 3;')
    host, client = queue.hosts[0], queue.client()
    client.send(put(b"x" * 65000) * 17 + put(b"x" * 65001) + b"what\r\n" + put(b"") * 5)
    assert [client.reply().split()[0] for _ in range(24)] == (
        ["INSERTED"] * 16 + ["OUT_OF_MEMORY", "JOB_TOO_BIG", "UNKNOWN_COMMAND"] + ["INSERTED"] * 4 + ["OUT_OF_MEMORY"])
    assert client.ask(b"delete  20 \n") == "DELETED" and client.ask(b"put 0 0 9 2\nhi\n") == "INSERTED 21", "as a person types it"

    deaf, idle, refused = (queue.client() for _ in range(3))
    assert refused.reply() == "OUT_OF_MEMORY"
    with pytest.raises(ConnectionError):
        Client(host, host.address).ask("stats")
    deaf.send(b"peek 1\r\n" * 2000)
    wait_for("it is served until its buffers are full", lambda: client.stats()["cmd-peek"] > 2)
    assert all(client.stats()["cmd-peek"] < 500 for _ in range(600))
    assert all(len(deaf.reply()[1]) == 65000 for _ in range(2000))
    deaf.send(b"watch none\r\nignore default\r\nreserve-with-timeout 1\r\n" + b"list-tube-used\r\n" * 9000)
    pid = min(host.processes("mha4rdb-jobs"))
    before = processor_s(pid)
    assert [deaf.reply() for _ in range(3)][2] == "TIMED_OUT" and processor_s(pid) - before < 0.3, "it spins on a full buffer"
    assert all(deaf.reply() == "USING default" for _ in range(9))
    idle.close()

    host.signal(SERVICE, signal.SIGUSR1)
    wait_for("it drains", lambda: client.stats()["draining"] == "true")
    assert client.ask(put(b"")) == "DRAINING" and client.ask("delete 1") == "DELETED"
    for cause in ("raise max_mb", "raise max_jobs", "raise max_connections", 'not in "allow"'):
        assert cause in host.log(SERVICE)


def test_tls_with_client_certificates(run, make_queue):
    def connect(name):
        context = ssl.create_default_context(cafile=run.dir + "/server.pem")
        context.check_hostname = False
        if name:
            context.load_cert_chain("%s/%s.pem" % (run.dir, name))
        return queue.client(tls=context)

    for name in ("server", "client", "stranger"):
        pem = subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=" + name,
                              "-keyout", "-"], check=True, capture_output=True, text=True).stdout
        with open("%s/%s.pem" % (run.dir, name), "w") as f:
            f.write(pem)
    queue = make_queue(port='certificate = "{0}/server.pem"; key = "{0}/server.pem"; client_ca = "{0}/client.pem";'.format(run.dir))
    for refused in (lambda: connect(None), lambda: connect("stranger"), queue.client):
        with pytest.raises(OSError):
            refused().ask(put(b"forged"))
    first, second = connect("client"), connect("client")
    assert first.put(b"x" * 65000) == 1 and first.ask("reserve")[1] == b"x" * 65000
    first.close()
    assert second.ask("reserve")[0] == "RESERVED 1 65000"
    assert "did not return a certificate" in queue.hosts[0].log(SERVICE)


@pytest.mark.parametrize("port, remedy", [
    ("", "say who may connect"),
    ("allow = [];", "say who may connect"),
    ('allow = ["192.0.2.0/33"];', "is not a network"),
    ('allow = "::1"; listen = "11300";', "numeric address with a port"),
    ('client_ca = "/ca.pem";', 'both "certificate" and "key"'),
    ('allow = "::1"; certificate = "/missing"; key = "/missing";', "No such file"),
    ('alow = "::1";', "not a known setting"),
])
def test_mistakes_in_the_file(run, port, remedy):
    host = Queue.on_new_hosts(run, 1, port=port).hosts[0]
    result = subprocess.run([run.program("mha4rdb-jobs"), "-t", "-c", host.dir + "/etc/jobs.conf"], capture_output=True, text=True)
    assert result.returncode == 2 and remedy in result.stderr
