"""Backups of a cluster on the bed, and servers on what was restored.

    backups = Backups(cluster)          # before cluster.begin()
    cluster.begin()
    backups.begin()                     # init and the service on each data host; waits for the first copy
    ...
    backups.wait_archived()
    with backups.restored("latest") as server:
        assert rows.written(server) == ...
"""

import contextlib
import copy
import datetime
import glob
import hmac
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

from . import mysql, postgresql, settings
from .host import REPOSITORY, BedError, wait_for
from .server import as_user

SERVICE = "backup"
SCRIPT = os.path.join(REPOSITORY, "build", os.environ.get("MHA_VARIANT", "san"), "restore-by-hand.sh")


class Backups:
    """`keys` go into backup.conf; None leaves one at its default."""

    def __init__(self, cluster, repository=None, **keys):
        self.cluster, self.run = cluster, cluster.run
        self.repository = repository or os.path.join(self.run.dir, "backups")
        if not repository:
            os.mkdir(self.repository)
        self.folder = os.path.join(self.repository, "shop")
        self.key = os.path.join(cluster.data[0].host.dir, "etc/backup.key")
        self.numbers = itertools.count(1)
        self.with_names = []  # before a command: PostgreSQL's single-user mode wants a user who has a name
        if cluster.kind == "postgresql":
            users = {"root": 0, "postgres": self.run.users.database, "mha4rdb": self.run.users.agent}
            names = cluster.client.file("passwd", "".join("{0}:x:{1}:{1}::/:/bin/sh\n".format(*user) for user in users.items()))
            self.with_names = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', names]
        for node in cluster.data:
            self.configure(node, **keys)

    def configure(self, node, **keys):
        host, users = node.host, self.run.users
        with open(os.path.join(host.dir, "etc/agent.conf"), "r+") as f:
            if "observe_socket" not in f.read():
                f.write('observe_socket = "%s/agent-run/observe.sock";\n' % host.dir)
        keys = {"interval_s": 1, "state_dir": host.directory("backup", users.agent, 0o700), "server_user": str(users.database),
                **self.keys_of_kind(node), **keys}
        host.file("etc/backup.conf", "".join("%s = %s;\n" % (key, json.dumps(value)) for key, value in keys.items() if value is not None))
        before = [] if node.disk else self.with_names  # its mount namespace would keep other hosts' disks busy in a power cut
        host.service(SERVICE, [host.program("mha4rdb-backup"), "-c", self.conf(node)], users.agent, before=before,
                     env=settings.environments(self.cluster, node, users.agent)[0])

    def keys_of_kind(self, node):
        if self.cluster.kind == "postgresql":
            return {"server_programs": os.path.join(postgresql.prefix(), "bin")}
        host = node.host
        if "copy" not in node.helpers:
            settings.socket_unit(node, "copy", ["/bin/sh", host.program("mysql-donate"), "--user=root", "--socket=" + node.server.socket])
        keys = {"donate": "%s connect %s/rebuild/copy.sock" % (host.program("mha4rdb-rebuild"), host.dir)}
        if self.cluster.kind == "mysql":
            keys.update(server_programs=os.path.join(mysql.prefix(), "bin"), clone_dir=host.directory("clone", self.run.users.database))
        return keys

    @staticmethod
    def conf(node):
        return os.path.join(node.host.dir, "etc/backup.conf")

    # -- commands --

    def command(self, node, *arguments):
        """The command line of mhactl, as root in that host's network."""
        env = {**settings.environments(self.cluster, node, self.run.users.agent)[0], "MHACTL_BACKUP_CONF": self.conf(node)}
        return node.host.enter(*self.with_names, "env", *("%s=%s" % item for item in env.items()),
                               node.host.program("mhactl"), "-s", node.control, *arguments)

    def mhactl(self, *arguments, node=None, check=True, answer="", timeout_s=240):
        node = node or next(n for n in self.cluster.data if n.host.pid)
        result = subprocess.run(self.command(node, *arguments), input=answer, text=True, capture_output=True, timeout=timeout_s)
        if check and result.returncode != 0:
            raise BedError("mhactl %s: exit status %d\n%s%s" % (" ".join(arguments), result.returncode, result.stdout, result.stderr))
        return result

    def start(self, node):
        """Now, and whenever its host is switched on."""
        if SERVICE not in node.helpers:
            node.helpers.append(SERVICE)
        node.host.start(SERVICE)

    def begin(self, *options, wait=True, young=False):
        """`options` are for `backup init`. In a cluster's first seconds, a new repository stays open to release 0.3.0, and gets
        no copies by blocks. Unless that is wanted (`young`), the key is marked as it would be a little later."""
        first, *others = self.cluster.data
        self.mhactl("backup", "init", self.repository, *options, node=first)
        if not young and "# signed-only" not in pathlib.Path(self.key).read_text():
            with open(self.key, "a") as f:
                f.write("# signed-only\n")
        self.start(first)
        for node in others:
            self.wait("%s may use the repository" % node.name, lambda: self.mhactl(
                "backup", "init", self.repository, "--key", self.key, *options, node=node, check=False).returncode == 0, 20)
            self.start(node)
        if wait:
            self.wait_copied()

    # -- what is seen --

    def files(self, pattern):
        """In a repository that is a directory."""
        return sorted(glob.glob(os.path.join(glob.escape(self.folder), pattern)))

    def pieces(self):
        return self.files("line-*/log/*/*.age")

    def copies(self):
        return [os.path.dirname(path) for path in self.files("line-*/copy/*/manifest.json")]

    def parts(self):
        return self.files("line-*/copy/*/parts/??????")

    def listed(self, *options):
        """The copies of the current line, by name."""
        return {copy["name"]: copy for copy in json.loads(self.mhactl("backup", "list", "-o", "json", *options).stdout)["lines"][-1]["copies"]}

    def rewrite(self, path, to=None, /, **changes):
        """Changes a record in JSON as a host with the key could, by the repository's README."""
        record = {**json.loads(pathlib.Path(path).read_text()), **changes}
        del record["signature"]
        text, to = json.dumps(record, indent=2) + "\n", to or path
        identity, = (word for word in pathlib.Path(self.key).read_bytes().split() if word.startswith(b"AGE-SECRET-KEY-"))
        key = hmac.new(b"mha4rdb backup signature 1", identity, "sha256").hexdigest()
        signature = hmac.new(key.encode(), ("shop\n%s\n%s" % (os.path.relpath(to, self.folder), text)).encode(), "sha256").hexdigest()
        pathlib.Path(to).write_text(text.replace("\n", '\n  "signature": "%s",\n' % signature, 1))

    def state(self):
        """The product's own word, for waiting."""
        return (self.cluster.data_status() or {}).get("backup") or {}

    def now(self):
        """time.time() by the hosts' clocks."""
        return time.time() + min(node.clock.seconds if node.clock else 0 for node in self.cluster.data)

    def time_of(self, what):
        """Of "archived", "copied" or "verified", as time.time() counts; 0: never."""
        moment = self.state().get(what)
        return datetime.datetime.fromisoformat(moment["at"].replace("Z", "+00:00")).timestamp() if moment else 0

    def wait(self, what, condition, timeout_s=60):
        try:
            return wait_for(what, condition, timeout_s, 0.2)
        except BedError as e:
            logs = "".join("\n-- %s\n%s" % (n.name, n.host.log(SERVICE)[-3000:]) for n in self.cluster.data)
            raise BedError("%s\n%s%s" % (e, self.state(), logs)) from None

    def wait_all_sign(self):
        """A repository that is begun after this takes only signed files from the start."""
        self.cluster.wait_feature_level(6, 60)

    def wait_copied(self, timeout_s=120):
        """The current line has a full copy."""
        self.wait("a copy is made", lambda: self.state().get("copied"), timeout_s)

    def wait_archived(self, timeout_s=60):
        """All that is acknowledged by now. The agents take up to a second to learn that it is settled."""
        then = self.now() + 1.5
        self.wait("the archive catches up", lambda: self.time_of("archived") > then, timeout_s)

    def moment(self):
        """A target that has all that is acknowledged by now. MariaDB logs no times of commits, so the service must see them first."""
        if self.cluster.kind in ("mariadb", "galera"):
            self.wait_archived()
        return datetime.datetime.fromtimestamp(self.now(), datetime.timezone.utc)

    # -- restoring --

    def new_directory(self):
        return os.path.join(self.run.dir, "r%d" % next(self.numbers))

    def environment(self):
        return {"PATH": (mysql.prefix() + "/bin:") * (self.cluster.kind == "mysql") +
                (postgresql.prefix() + "/bin:") * (self.cluster.kind == "postgresql") + os.environ["PATH"]}

    def by_hand(self, *stop, stopped=False):
        """`stopped`: no service runs. Returns the directory and the script's result."""
        folder = self.new_directory()
        os.mkdir(folder)
        with contextlib.ExitStack() as stack:
            for node in (n for n in self.cluster.data if n.host.pid and not stopped):
                node.host.stop(SERVICE)
                stack.callback(node.host.start, SERVICE)
            subprocess.run(["cp", "-r", self.folder, self.key, SCRIPT, folder], check=True)
        subprocess.run(["chown", "-R", str(self.run.users.database), folder], check=True)
        return folder + "/data", subprocess.run([*self.with_names, *as_user(self.run), "bash", "restore-by-hand.sh", "--from", "shop",
                                                 "backup.key", "data", *stop], cwd=folder, env=self.environment(),
                                                text=True, capture_output=True)

    @contextlib.contextmanager
    def restored(self, target="latest", *options, node=None):
        directory = self.new_directory()
        self.mhactl("restore", "--to", target, "--into", directory, *options, node=node)
        with self.serving(directory) as server:
            yield server
        shutil.rmtree(directory)

    @contextlib.contextmanager
    def serving(self, directory, *options):
        """A server on that data directory, without a network. It answers query() as the cluster's do."""
        host, server = self.cluster.client, copy.copy(self.cluster.data[0].server)
        side = host.directory("s%d" % next(self.numbers), self.run.users.database)
        server.datadir, server.sockets, server.socket = directory, side, os.path.join(side, os.path.basename(server.socket))
        if self.cluster.kind == "postgresql":
            command = ["-D", directory, "-k", side, "--config-file=" + host.file("side.conf", ""), "--listen-addresses=", "--fsync=off",
                       "--hba-file=" + host.file("side.hba", "local all all trust\n"), "--ident-file=/dev/null", "--max-prepared-transactions=10"]
        else:
            own = mysql.own_files() + "gtid_mode=ON\nenforce_gtid_consistency=ON\n" if self.cluster.kind == "mysql" else ""
            command = ["--defaults-file=" + host.file("side.cnf", own), "--datadir=" + directory, "--socket=" + server.socket,
                       "--skip-networking", "--tmpdir=" + side, "--performance-schema=0"]
        with open(side + "/log", "w+") as log:
            process = self.run.spawn(["unshare", "--net", *as_user(self.run), *server.program(), *command, *options], stderr=log, cwd="/")
            try:
                wait_for("the restored server answers", lambda: process.poll() is not None or server.answers(), 120, 0.1)
                if process.poll() is not None:
                    log.seek(0)
                    raise BedError("the restored server does not start:\n" + log.read()[-3000:])
                yield server
            finally:
                process.send_signal(signal.SIGINT if self.cluster.kind == "postgresql" else signal.SIGKILL)
                process.wait()
