"""Galera nodes on the loopback interface, made from the samples and started without the launcher: for the adapter's tests."""

import contextlib
import os
import pathlib
import signal
import subprocess
import time

import mariadb_server
import pymysql
import pytest
from sql_server import AGENT_PASSWORD, ROOT, free_port

SAMPLES = pathlib.Path(ROOT, "packaging/samples")
SCRIPTS = os.path.join(ROOT, "build/servers/galera/usr/bin")


def until(condition, seconds=60):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, "not seen in time"
        time.sleep(0.02)


class Node(mariadb_server.Server):
    kind = "galera"
    START_S = 150
    PROBE_TIMEOUT_MS = 2000
    OPTIONS = ("--server-id=1",)

    def __init__(self, template, number, **more):
        super().__init__(template, number, **more)
        self.address = f"127.0.0.1:{free_port()}"
        self.provider = {"gcache.size": "8M", "pc.recovery": "no", "gmcast.listen_addr": f"tcp://{self.address}",
                         "ist.recv_addr": f"127.0.0.1:{free_port()}"}
        self.settings = {"wsrep_node_name": f"n{number}", "wsrep_node_address": self.address, "wsrep_cluster_address": "gcomm://",
                         "wsrep_sst_receive_address": f"127.0.0.1:{free_port()}", "wsrep_sst_auth": "root:",
                         "loose_plugin_wsrep_provider": "OFF",  # as the launcher has it
                         "innodb_log_file_size": "8M", "innodb_buffer_pool_size": "16M"}
        self.arbitrators = []

    def program(self):
        settings = {**self.settings, "wsrep_provider_options": ";".join(f"{name}={value}" for name, value in self.provider.items())}
        path = pathlib.Path(self.dir, "my.cnf")
        path.write_text((SAMPLES / "galera.cnf").read_text() + "".join(f'{name} = "{value}"\n' for name, value in settings.items()))
        return ["mariadbd", f"--defaults-file={path}"]

    def status(self, name):
        with self.root() as c:
            c.execute("SET wsrep_sync_wait = 0")
            c.execute(f"SHOW GLOBAL STATUS LIKE 'wsrep_{name}'")
            return c.fetchone()["Value"]

    def settled(self):
        assert self.alive(), pathlib.Path(self.log).read_text()[-5000:]
        try:
            return not self.value("@@global.wsrep_on") or self.status("ready") == "ON" and self.status("local_state") == "4"
        except pymysql.OperationalError as error:  # a joining server drops connections
            print(error)
            return False

    def start(self, *extra):
        super().start(*extra)
        until(self.settled)
        return self

    def script(self, statements):
        subprocess.run(["mariadb", "--no-defaults", "-uroot", "-S", self.socket], input=statements, text=True, check=True)

    def found(self):
        """A cluster of one, with the sample's accounts and a table."""
        self.start()
        self.script("DROP USER mha4rdb@localhost;\n" + (SAMPLES / "accounts-galera.sql").read_text().replace("password one", AGENT_PASSWORD)
                    + "CREATE DATABASE shop; CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY);")
        return self

    def join(self, other):
        self.settings["wsrep_cluster_address"] = f"gcomm://{other.address}"
        return self.start()

    def add_garbd(self):
        size = int(self.status("cluster_size"))
        options = f"gmcast.listen_addr=tcp://127.0.0.1:{free_port()};pc.recovery=no"
        self.arbitrators.append(subprocess.Popen(["garbd", "-g", "shop", "-n", "arb", "-a", f"gcomm://{self.address}", "-o", options],
                                                 cwd=self.dir, stderr=subprocess.DEVNULL))
        until(lambda: int(self.status("cluster_size")) > size)
        return self.arbitrators[-1]

    def write(self):
        with contextlib.closing(self.app()) as client:
            client.query("INSERT INTO shop.t VALUES ()")

    def rows(self):
        return self.value("(SELECT COUNT(*) FROM shop.t)")

    def kill(self):
        if self.process and self.process.poll() is None:  # a state transfer's script leads a group of its own
            with contextlib.suppress(OSError):
                for children in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/children"):
                    for child in children.read_text().split():
                        os.killpg(int(child), signal.SIGKILL)
        super().kill()
        for arbitrator in self.arbitrators:
            arbitrator.kill()
            arbitrator.wait()


@pytest.fixture
def make_node(templates, make_server, monkeypatch):
    assert os.path.isdir(SCRIPTS), "run make servers"
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{SCRIPTS}")

    def make(number=1, **more):
        make_server.made.append(Node(templates("mariadb"), number, **more))
        return make_server.made[-1]

    return make
