"""The real mha4rdb-dbworker, driven over its socket as the agent does."""

import contextlib
import functools
import os
import select
import signal
import socket
import subprocess
import time

import weight
from sql_server import AGENT_PASSWORD, AGENT_USER, BUILD, REPLICATION_PASSWORD, REPLICATION_USER, ROOT, SINGLE_USER, give
from protobuf import Schema

SCHEMA = Schema(os.path.join(ROOT, "proto/dbworker.proto"))


def now_us():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000


class Refused(Exception):
    pass


class Worker:
    checks = []  # of all workers, for `cures`: (worker, what it was asked, its findings)

    def __init__(self, server, lock=None, kill=None, uid=None, replication_user=REPLICATION_USER, cluster=None, **settings):
        self.server, self.uid = server, uid
        self.dir = os.path.join(server.dir, "worker")
        os.makedirs(self.dir, exist_ok=True)
        self.config = os.path.join(self.dir, "agent.conf")
        self.lock = lock or os.path.join(self.dir, "dbworker.lock")
        for name, text in (("password", AGENT_PASSWORD), ("replication", REPLICATION_PASSWORD)):
            path = os.path.join(self.dir, name)
            with open(path, "w") as f:
                f.write(text + "\n")
            os.chmod(path, 0o600)
            give(path, uid or 0)
        values = {"probe_interval_ms": 100, "probe_timeout_ms": server.PROBE_TIMEOUT_MS, **settings}
        replication = f'replication_user = "{replication_user}"; replication_password_file = "{self.dir}/replication";'
        with open(self.config, "w") as f:
            f.write(f'cluster = "{cluster}";\n' if cluster else "")
            f.write(f'''node = "n{server.server_id}";
log_level = "debug";
database = {{
    kind = "{server.kind}"; socket = "{server.socket}"; host = "{server.host}"; port = {server.port};
    user = "{AGENT_USER}"; password_file = "{self.dir}/password";
    {"" if server.kind == "galera" else replication}
    start = "false"; start_to_follow = "false"; stop = "false";
    kill = "{kill if kill is not None else f"kill -9 {server.process.pid if server.process else 0}"}";
''' + "".join(f"    {k} = {v};\n" for k, v in values.items()) + "};\n")
        give(self.dir, uid or 0)
        self.log = os.path.join(self.dir, "worker.log")
        self.observation = None
        self.observations = []
        self.replies = {}
        self.next_id = 1
        self.start()

    def start(self):
        self.socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.socket.setblocking(False)
        with open(self.log, "ab") as log:
            first = [] if SINGLE_USER else weight.weighted(weight.HIGH)
            user = ["setpriv", f"--reuid={self.uid}", f"--regid={self.uid}", "--clear-groups"] if self.uid else []
            self.process = subprocess.Popen(
                first + user + [os.path.join(BUILD, "mha4rdb-dbworker"), "-c", self.config, "-f", str(theirs.fileno()), "-l", self.lock],
                pass_fds=[theirs.fileno()], stderr=log, stdout=log, start_new_session=True)
        theirs.close()
        return self

    # ---- messages ----

    def send(self, body, **values):
        self.next_id += 1
        self.socket.send(SCHEMA.encode("DbRequest", {"id": self.next_id, body: values}))
        return self.next_id

    def tell(self, body, **values):
        """What is not answered."""
        self.socket.send(SCHEMA.encode("DbRequest", {body: values}))

    def receive(self, timeout):
        """Takes what arrives; True if something did."""
        if not select.select([self.socket], [], [], max(0, timeout))[0]:
            return False
        try:
            data = self.socket.recv(65536)
        except ConnectionResetError:
            data = b""
        if not data:
            raise EOFError(self.tail())
        reply = SCHEMA.decode("DbReply", data)
        if reply["observation"]:
            self.observation = reply["observation"]
            self.observation["heard"] = time.monotonic()
            self.observations.append(self.observation)
        if reply["id"]:
            self.replies[reply["id"]] = reply
        return True

    def wait(self, condition, timeout=10, what=None):
        """The first observation for which the condition holds; seconds from now in .waited."""
        begin = time.monotonic()
        while True:
            left = begin + timeout - time.monotonic()
            if left <= 0:
                raise AssertionError(f"not seen in {timeout} s: {what or condition}; last: {self.observation}\n{self.tail()}")
            if self.receive(left) and self.observation and condition(self.observation):
                self.waited = time.monotonic() - begin
                return self.observation

    def answer(self, number, timeout=10):
        begin = time.monotonic()
        while number not in self.replies:
            left = begin + timeout - time.monotonic()
            assert left > 0, f"no answer in {timeout} s\n{self.tail()}"
            self.receive(left)
        self.waited = time.monotonic() - begin
        reply = self.replies.pop(number)
        if reply["error"]:
            raise Refused(reply["error"])
        return reply

    def answered(self, number):
        self.drain_socket()
        return number in self.replies

    def ask(self, body, timeout=10, **values):
        reply = self.answer(self.send(body, **values), timeout)
        if body == "check":
            self.checks.append((self, values, reply["findings"]))
        return reply

    def drain_socket(self):
        while self.receive(0):
            pass

    # ---- shorthands ----

    def up(self, timeout=10):
        """Seen after this call: what waits to be read may tell of the server before it was restarted."""
        begin = now_us()
        return self.wait(lambda o: o["state"] == "DB_UP" and o["observed_us"] >= begin, timeout)

    def fresh(self, timeout=10):
        """An observation that began after this call."""
        begin = now_us()
        return self.wait(lambda o: o["observed_us"] >= begin, timeout)

    def lease(self, epoch, seconds, paused=False):
        deadline = now_us() + int(seconds * 1e6)
        self.socket.send(SCHEMA.encode("DbRequest", {"lease": {"epoch": epoch, "deadline_us": deadline, "paused": paused}}))
        return deadline

    def watch(self, interval_us, duration_us):
        self.socket.send(SCHEMA.encode("DbRequest", {"watch": {"interval_us": interval_us, "duration_us": duration_us}}))

    def open(self, epoch, acks=0, seconds=600):
        """Promoted and open under a lease: unless told otherwise one that outlasts a test, however busy the machine is."""
        self.up()
        self.lease(epoch, seconds)
        self.ask("promote", epoch=epoch, acks=acks, node="test")
        return self.ask("open", epoch=epoch)["observation"]

    def follow(self, source, epoch):
        self.ask("follow", host=source.host, port=source.port, epoch=epoch)
        return self.wait(lambda o: o["receiving"] and o["acknowledging"] and o["source_epoch"] == epoch)

    def catch_up(self, source):
        """Until it has applied everything that is in the source's log."""
        return self.wait(lambda o: o["executed"] == source.position())

    @contextlib.contextmanager
    def asleep(self):
        """For what would look to it like somebody else's doing. It may stand still in the middle of a login, for which PostgreSQL's
        shutdown would wait: around that, `end` and `start` it."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)  # its threads run on until each has taken the signal
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def hang_up(self):
        self.socket.close()

    def exited(self, timeout=10):
        return self.process.wait(timeout)

    def tail(self):
        return open(self.log).read()[-3000:]

    def end(self):
        """However it stands: gone, and its log clean of what the sanitizers say."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()
        self.socket.close()
        text = open(self.log).read()
        assert "Sanitizer" not in text and "runtime error" not in text and "Assertion" not in text, text[-6000:]


def cures(*names):
    """For a test that carries out the remedies of these findings (common/status/finding.h): each must have been reported, and have been gone when the
    same worker was last asked the same. tests/cluster/remedies.py counts them as tried."""
    def decorate(test):
        @functools.wraps(test)
        def checked(*arguments, **fixtures):
            Worker.checks.clear()
            test(*arguments, **fixtures)
            for name in names:
                last = {(worker, str(asked)): any(f["name"] == name for f in found) for worker, asked, found in Worker.checks}
                seen = {(worker, str(asked)) for worker, asked, found in Worker.checks if any(f["name"] == name for f in found)}
                assert seen, f"{name} was never reported"
                assert not any(last[key] for key in seen), f"{name} was not seen to be gone"
        return checked
    return decorate
