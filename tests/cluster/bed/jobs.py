"""The job queue on hosts of the bed, and a plain client of beanstalkd's protocol."""

import contextlib
import glob
import json
import os
import re
import socket
import sys

import weight

from . import wal, wire
from .host import BedError, Host, Switch, wait_for
from .network import bracketed

SERVICE, SCRIPTS = "jobs", "scripts"
PORT = 11300
ALLOW = 'allow = ["192.0.2.0/24", "2001:db8:77::/64"];'
WITH_DATA = (b"RESERVED", b"FOUND", b"OK")


class Client:
    """One connection from `host`. A reply is its line, or (line, data). ConnectionError: the server has closed it."""

    def __init__(self, host, address, port=PORT, timeout_s=30, tls=None):
        self.socket = wire.socket_in(host.pid, wire.family_of(address))
        self.socket.settimeout(timeout_s)
        self.socket.connect((address, port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket)
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, line):
        self.socket.sendall(line if isinstance(line, bytes) else line.encode() + b"\r\n")

    def reply(self):
        line = self.input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("closed after %r" % line)
        if line.split()[0] not in WITH_DATA:
            return line[:-2].decode()
        data = self.input.read(int(line.split()[-1]) + 2)
        if not data.endswith(b"\r\n"):
            raise ConnectionError("closed within the data")
        return line[:-2].decode(), data[:-2]

    def ask(self, line):
        self.send(line)
        return self.reply()

    def put(self, body, **options):
        """The job's id."""
        reply = self.ask(put(body, **options))
        assert reply.startswith("INSERTED "), reply
        return int(reply.split()[1])

    def put_many(self, bodies):
        for first in range(0, len(bodies), 2000):
            self.send(b"".join(map(put, bodies[first:first + 2000])))
            for _ in bodies[first:first + 2000]:
                assert self.reply().startswith("INSERTED ")

    def stats(self, command="stats"):
        return {key: int(value) if value.isdigit() else value
                for key, value in re.findall(r"(?m)^([\w-]+): (.*)$", self.ask(command)[1].decode())}

    def bodies(self):
        """Of all open jobs, by id."""
        numbers = range(1, self.stats()["total-jobs"] + 1)
        replies = ((number, self.ask("peek %d" % number)) for number in numbers)
        return {number: reply[1] for number, reply in replies if reply != "NOT_FOUND"}


def put(body, priority=0, delay_s=0, ttr_s=600):
    return b"put %d %d %d %d\r\n%s\r\n" % (priority, delay_s, ttr_s, len(body), body)


def start_beanstalkd(host, *options):
    """Debian's, on the next port."""
    host.service("beanstalkd", ["beanstalkd", "-p", str(PORT + 1), *options])
    host.start("beanstalkd")
    wait_for("beanstalkd listens", lambda: host.run_command("ss", "-Hltn", "sport", str(PORT + 1)).stdout)


class Queue:
    """mha4rdb-jobs on `hosts`, with clients on `app`. extra, port: lines for jobs.conf, outside and inside the group `beanstalk`.

    Each host has an agent.conf, or an arbiter.conf of the cluster "shop"."""

    def __init__(self, run, hosts, app, extra="", port=ALLOW, powercut=False, nice=0):
        self.run, self.hosts, self.app = run, [], app
        self.extra, self.port, self.powercut, self.nice = extra, port, powercut, nice
        for host in hosts:
            self.add(host)

    def add(self, host, clock=None):
        """As `mhactl job on` does, but nothing is started."""
        run, on_arbiter = self.run, os.path.exists(host.dir + "/etc/arbiter.conf")
        uid = run.users.arbiter if on_arbiter else run.users.agent
        program = host.program("mha4rdb-jobs")
        env = {"ASAN_OPTIONS": "verify_asan_link_order=0", "UBSAN_OPTIONS": "print_stacktrace=1", **(clock.environment() if clock else {})}
        port = "" if on_arbiter and not self.cluster.full_key else "beanstalk = { %s };" % self.port
        text = 'data_dir = "%s";\n%s\n%s\n' % (host.directory(SERVICE, uid, 0o700), port, self.extra)
        text += 'cluster = "shop";\n' if on_arbiter else 'script_socket = "%s/script.sock";\n' % host.directory("script-run", run.users.client)
        spawner = run.copy(os.path.join(os.path.dirname(__file__), "spawner.py"))
        host.service(SCRIPTS, [sys.executable, spawner, host.dir + "/script-run/script.sock", program, "--run-script",
                               host.directory("etc/scripts", 0)], run.users.client, env=env)
        if self.powercut:
            env.update(LD_PRELOAD=run.program("tests/cluster/powercut.so"), POWERCUT_DELAY_US="5000", POWERCUT_DIR=host.directory("undo", uid))
        host.service(SERVICE, [program, "-c", host.file("etc/jobs.conf", text)], uid, env=env, before=weight.weighted(self.nice))
        self.hosts += [host] * (host not in self.hosts)

    @classmethod
    def on_new_hosts(cls, run, count=3, **options):
        """Without agents or databases."""
        switch, uid, key = Switch(run), run.users.agent, os.urandom(32).hex()
        hosts = [Host(run, "db%d" % (i + 1), 11 + i, switch) for i in range(count)]
        nodes = ", ".join('{ name = "%s"; address = "%s:7420"; }' % (host.name, bracketed(host.address)) for host in hosts)
        for host in hosts:
            host.file("etc/agent.conf", 'cluster = "shop"; node = "%s"; key_file = "%s"; control_socket = "%s/agent.sock";\nnodes = ( %s );\n' % (
                host.name, host.file("etc/cluster.key", key, uid, 0o600), host.directory("agent-run", uid), nodes))
        return cls(run, hosts, Host(run, "app", 100, switch), **options)

    @classmethod
    def on_cluster(cls, cluster, **options):
        """Started, on all its members, and with the socket for scripts."""
        queue = cls(cluster.run, [], cluster.client, **options)
        queue.cluster = cluster
        for node in cluster.nodes.values():
            queue.add(node.host, node.clock)
            node.host.start(SCRIPTS)
        wait_for("scripts can be started", lambda: all(node.host.run_command("ss", "-Hxl", "src", node.host.dir + "/script-run/script.sock").stdout
                                                       for node in cluster.data))
        return queue.start()

    def script(self, name, text):
        """For `sh`, on every host. $SHARED is a directory that it may write."""
        for host in self.hosts:
            host.file("etc/scripts/" + name, "#!/bin/sh\nSHARED=%s\n%s\n" % (self.app.directory("shared", 0, 0o777), text), mode=0o755)

    def shared(self, name):
        """The lines of a file there."""
        with contextlib.suppress(FileNotFoundError), open(os.path.join(self.app.dir, "shared", name)) as f:
            return f.read().splitlines()
        return []

    def mhactl(self, *arguments, node=None, status=0, timeout_s=60):
        """What it prints, on a database host of `on_cluster`."""
        result = self.cluster.mhactl(*arguments, node=node or next(n for n in self.cluster.data if n.host.pid), timeout_s=timeout_s)
        assert result.returncode == status, result.stdout + result.stderr + self.logs()
        return result.stdout + result.stderr * bool(status)

    def json(self, *arguments, **options):
        return json.JSONDecoder().raw_decode(self.mhactl("-o", "json", *arguments, **options))[0]

    def run_job(self, *arguments):
        """The id of the first job that it adds."""
        return str(self.json("job", "run", *arguments)["jobs"][0]["id"])

    def wait_state(self, job, state, timeout_s=30, **options):
        def reached():
            shown = self.json("job", "show", job, **options)
            return shown["state"] == state and shown
        return wait_for("job %s is %s" % (job, state), reached, timeout_s, 0.05)

    def start(self, *hosts):
        """Until each one serves."""
        before = {host: len(host.log(SERVICE)) for host in hosts or self.hosts}
        for host in before:
            host.start(SERVICE)
        try:
            wait_for("they serve", lambda: all("serving;" in host.log(SERVICE)[size:] for host, size in before.items()), 60, 0.005)
        except BedError as e:
            raise BedError("%s\n%s" % (e, self.logs())) from None
        return self

    def client(self, host=None, **options):
        return Client(self.app, (host or self.hosts[0]).address, **options)

    def leader(self):
        """Of the highest term in any log."""
        found = [(int(term), name) for host in self.hosts for name, term in re.findall(r"serving; (\S+) leads in term (\d+)", host.log(SERVICE))]
        return self.run.hosts[max(found)[1]]

    def followers(self):
        leader = self.leader()
        return [host for host in self.hosts if host is not leader]

    def power_cut(self):
        """All at once, and what was not synced is gone. Needs powercut=True."""
        for host in self.hosts:
            with contextlib.suppress(BedError):
                host.signal(SERVICE, 9)
        for host in self.hosts:
            host.kill(SERVICE)
            for path in glob.glob(os.path.join(host.dir, "undo", "*.undo")):
                wal.undo(path, os.path.join(host.dir, SERVICE, os.path.basename(path).removesuffix(".undo")))
                os.unlink(path)

    def logs(self):
        return "".join("---- %s\n%s" % (host.name, host.log(SERVICE)[-3000:]) for host in self.hosts)

    def stop(self):
        """In order, so that the sanitisers look for leaks."""
        for host in self.hosts:
            if host.pid and host.running(SERVICE):
                host.stop(SERVICE)
        assert not any(re.search("Sanitizer|runtime error|Assertion", host.log(SERVICE) + host.log(SCRIPTS)) for host in self.hosts), self.logs()
