"""An arbiter of many clusters, on a loopback address of its own. Those named live* have two partners (partners.c); the others' hosts are down."""

import json
import os
import re
import resource
import shutil
import socket
import subprocess
import tempfile

from bed.host import REPOSITORY, wait_for

PORTS = {"arb": 17420, "db1": 17421, "db2": 17422}
ENTRY = """
    {{
        cluster = "{name}";
        node = "arb";
        key_file = "{key}";
        profile = "lan";
        nodes = (
            {{ name = "db1"; address = "{host}:{db1}"; }},
            {{ name = "db2"; address = "{host}:{db2}"; }},
            {{ name = "arb"; address = "{host}:{arb}"; arbiter = true; }}
        );
    }}"""


def descriptor_limit():
    """The unit's, or this machine's if that is lower."""
    with open(os.path.join(REPOSITORY, "packaging/systemd/mha4rdb-arbiter.service")) as f:
        return min(int(re.search(r"LimitNOFILE=(\d+)", f.read())[1]), resource.getrlimit(resource.RLIMIT_NOFILE)[1])


class Crowd:
    def __init__(self, variant, where="/var/tmp"):
        self.build = os.path.join(REPOSITORY, "build", variant)
        self.dir = tempfile.mkdtemp(prefix="mha-crowd-", dir=where)
        self.conf, self.data = self.dir + "/arbiter.conf", self.dir + "/data"
        self.host = socket.inet_ntoa((0x7f800000 | os.getpid()).to_bytes(4, "big"))
        self.processes = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()
        shutil.rmtree(self.dir)

    def key(self, name):
        path = "%s/%s.key" % (self.dir, name)
        if not os.path.exists(path):
            with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
                f.write(os.urandom(32).hex() + "\n")
        return path

    def write(self, names, old="", new="", path=None):
        """With the last `old` replaced."""
        down = dict(PORTS, db1=17423, db2=17424)
        entries = (ENTRY.format(name=name, key=self.key(name), host=self.host, **PORTS if name.startswith("live") else down) for name in names)
        text = 'listen = "%s:%d";\ndata_dir = "%s";\ncontrol_socket = "%s/sock";\nclusters = (%s\n);\n' % (
            self.host, PORTS["arb"], self.data, self.dir, ",".join(entries))
        with open(path or self.conf, "w") as f:
            f.write(new.join(text.rsplit(old, 1)) if old else text)

    def spawn(self, name, *command, descriptors=None):
        with open("%s/%s.log" % (self.dir, name), "w") as log:
            self.processes[name] = subprocess.Popen(["prlimit", "--nofile=%d" % (descriptors or descriptor_limit()), *command], stderr=log)

    def start(self, descriptors=None, build=None, timed=False):
        preload = ["env", "LD_PRELOAD=%s/tests/cluster/stretches.so" % self.build,
                   "ASAN_OPTIONS=%s:verify_asan_link_order=0" % os.environ.get("ASAN_OPTIONS", "")] if timed else []
        self.spawn("arb", *preload, (build or self.build) + "/mha4rdb-arbiter", "-c", self.conf, descriptors=descriptors)
        with open(self.dir + "/arb.log") as log:
            wait_for("the arbiter has started", lambda: "votes for" in log.read() or self.processes["arb"].poll() is not None, 600)
        assert self.processes["arb"].poll() is None, self.log()

    def start_partners(self, names, nodes=("db1", "db2")):
        self.write(names, path=self.dir + "/partners.conf")
        for node in nodes:
            self.spawn(node, self.build + "/tests/cluster/partners", self.dir + "/partners.conf", node, "%s:%d" % (self.host, PORTS[node]), self.dir)

    def stop(self, name="arb"):
        process = self.processes.pop(name)
        process.terminate()
        assert process.wait() == 0 or name != "arb", self.log()

    def log(self):
        with open(self.dir + "/arb.log") as f:
            return f.read()

    def arbiter(self, *arguments):
        return subprocess.run([self.build + "/mha4rdb-arbiter", "-c", self.conf, *arguments], capture_output=True, text=True)

    def reload(self):
        result = self.arbiter("-r")
        assert result.returncode == 0, result.stderr

    def longest_stretch_ms(self, action):
        """Of processor time in the loop of a `timed` arbiter: see stretches.c."""
        before = len(self.log())
        action()
        self.mhactl("status")  # the last stretch has ended
        return max(map(int, re.findall(r"stretch_us=(\d+)", self.log()[before:]))) / 1000

    def mhactl(self, *arguments):
        return subprocess.run([self.build + "/mhactl", "-s", self.dir + "/sock", *arguments], capture_output=True, text=True)

    def status(self, name):
        return json.loads(self.mhactl("-o", "json", "status", "--cluster", name).stdout or "{}")

    def wait_led(self, names, by=("db1", "db2")):
        for name in names:
            wait_for("%s is led by one of %s" % (name, by), lambda: self.status(name).get("leader") in by, 60)

    def connections(self, node="db1"):
        """The ports from which that partner is dialled."""
        out = subprocess.check_output(["ss", "-Htn", "state", "established", "dst", "%s:%d" % (self.host, PORTS[node])], text=True)
        return {line.split()[2] for line in out.splitlines()}

    def disk_kb(self):
        return int(subprocess.check_output(["du", "-sk", self.data]).split()[0])
