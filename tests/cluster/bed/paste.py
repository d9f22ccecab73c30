"""An operator who carries out a remedy of `mhactl check` as it stands: statements go into the server's own client, lines into its option file
or the programs' own files, and commands into a shell of the host, where ssh, scp, systemctl and mhactl do what they do on real hosts."""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess

from .host import BedError, wait_for
from .server import REPLICATION_PASSWORD, SERVICE

UNITS = {"mha4rdb-agent": "agent", "mha4rdb-vipd": "vipd", "mha4rdb-arbiter": "arbiter", "mha4rdb-hooks": "hooks", "mha4rdb-backup": "backup"}
STATEMENT = re.compile(r"[A-Z]{3,} [^a-z]*[A-Za-z`]")


class Operator:
    """`asked`: where `mhactl check` was called. `password`: what stands for a `...` in a statement."""

    def __init__(self, cluster, asked, password=REPLICATION_PASSWORD):
        self.cluster, self.asked, self.password = cluster, asked, password
        self.to_restart, self.taken, self.piped = [], set(), None

    def carry_out(self, finding, restart=True):
        """What is to be pasted ends at three spaces; behind them stands where, and what else."""
        node = self.cluster[finding["node"]] if finding["node"] else self.cluster.primary()
        text, _, notes = finding["remedy"].partition("   ")
        where = (self.cluster.data if "on every server" in notes else self.cluster.nodes.values() if "on every member" in notes else
                 [self.cluster.primary()] if "on the primary" in notes else [node])
        for place in where:
            if text.startswith(("[mysqld] ", "take ")):
                it = finding["subject"].replace("replication filters", "replicate_ignore_db")
                self.configure_server(place, text.replace("take it ", "take %s " % it))
            elif text.endswith("remove that index file"):
                os.unlink(os.path.join(place.server.datadir, re.search(r"(\S+\.index) names ", finding["problem"])[1]))
            elif text.startswith("in "):
                self.configure_program(place, text, notes)
            elif STATEMENT.match(text):
                self.paste(place, text)
            else:  # what reaches another host by ssh is for the one that was asked
                self.run(self.asked if "ssh " in text else place, text)
            if "in my.cnf: " in notes:
                self.configure_server(place, "[mysqld] " + notes.split("in my.cnf: ")[1])
            if "a restart" in notes and text.startswith(("[mysqld] ", "take ")) and place not in self.to_restart:
                self.to_restart.append(place)
        rebuild = re.search(r"then (mhactl rebuild --node \w+)", notes)
        if restart:
            self.restart_servers(in_sync=not rebuild)
        if rebuild:
            self.run(node, rebuild[1] + " --watch")

    # -- statements --

    def paste(self, node, text):
        """A closed server of MySQL is closed again as soon as its worker sees that it is open, and then the operator repeats it."""
        text = text.replace("BY ...", "BY '%s'" % self.password).replace("KEY (...)", "KEY (k)")
        client = ["mariadb", "--no-defaults", "--user=root", "--socket=" + node.server.socket, "--execute=" + text]
        said = []

        def done():
            result = subprocess.run(client, text=True, capture_output=True, timeout=60)
            said.append(result.stderr)
            return result.returncode == 0

        try:
            wait_for("%s takes it" % node.name, done, 10, 0.2)
        except BedError:
            raise BedError("%s: %s: %s" % (node.name, text, said[-1])) from None

    # -- files --

    def configure_server(self, node, text):
        path = os.path.join(node.host.dir, "etc/my.cnf")
        with open(path) as f:
            lines = f.read().splitlines()
        if text.startswith("[mysqld] "):
            lines += ["[mysqld]"] + [line.strip() for line in text[len("[mysqld] "):].split(" and ")]
        else:
            name = text.split()[1]
            kept = [line for line in lines if re.split(r"[ =]", line.replace("-", "_"))[0].replace("loose_", "") != name]
            assert len(kept) < len(lines) or name in self.taken, "%s does not stand in the file: %s" % (name, text)
            self.taken.add(name)
            lines = kept
        with open(path, "w") as f:
            f.write("\n".join(lines) + "\n")

    def restart_servers(self, in_sync=True):
        """The replicas' first, and each is waited for."""
        primary = self.cluster.primary()
        for node in sorted(self.to_restart, key=lambda n: n is primary):
            self.restart(node)
            if in_sync:
                self.cluster.wait_in_sync(60)
        self.to_restart = []

    @staticmethod
    def restart(node):
        """Its agent starts it again."""
        before = node.host.status(SERVICE)
        node.host.stop(SERVICE)
        wait_for("%s's server is there again" % node.name, lambda: node.host.status(SERVICE) != before and node.server.answers(), 30)

    def configure_program(self, node, text, notes):
        """in agent.conf[, GROUP]: NAME = VALUE; """
        file, group, name, value = re.fullmatch(r"in (\w+\.conf)(?:, (\w+))?: (\w+) = (.*?);?", text).groups()
        path = os.path.join(node.host.dir, "etc", file)
        with open(path) as f:
            old = f.read()
        new, count = re.subn(r"\b%s = [^;]+?(;| })" % name, "%s = %s\\1" % (name, value), old, count=1)
        if not count:
            new = re.sub(r"(?m)^%s = [({]\{?$" % group, r"\g<0>\n%s = %s;" % (name, value), old) if group else "%s = %s;\n%s" % (name, value, old)
        assert new != old, text
        with open(path, "w") as f:
            f.write(new)
        unit = re.search(r"mha4rdb-\w+", notes)[0]
        pause = "mhactl pause && " if "in mhactl pause" in notes else ""
        self.run(node, pause + "systemctl restart " + unit)
        if pause:
            wait_for("its agent knows the leader again", lambda: (self.cluster.status(node) or {}).get("leader"), 30)
            self.run(node, "mhactl resume")

    # -- commands --

    def run(self, node, text):
        for command in re.split(r" && |; ", text):
            source, pipe, command = command.rpartition(" | ") if command.startswith("mhactl key arbiter") else ("", "", command)
            self.piped = self.do_mhactl(node, *shlex.split(source)) if pipe else self.piped
            words = shlex.split(command)
            getattr(self, "do_" + words[0], self.do_other)(node, *words)

    def do_ssh(self, _node, _ssh, to, *words):
        self.run(self.cluster[to], " ".join(words))

    def do_scp(self, node, _scp, *paths):
        """Whoever the file belongs to, and who may read it, stays as it is."""
        found = []
        for path in paths:
            host, colon, name = path.rpartition(":")
            owner = self.cluster[host] if colon else node
            found.append(name.replace(node.host.dir, owner.host.dir))
        shutil.copyfile(*found)

    def do_systemctl(self, node, _systemctl, *words):
        verb, unit = words[0], UNITS[words[-1]]
        if verb == "restart" and unit == "vipd" and node.host.running(unit):  # as systemd ends one that stands still
            node.host.signal(unit, signal.SIGTERM)
            with contextlib.suppress(BedError):  # it has ended already
                node.host.signal(unit, signal.SIGCONT)
        if verb == "restart":
            node.host.stop(unit)
        if verb in ("restart", "start") or "--now" in words:
            node.host.start(unit)

    def do_timedatectl(self, node, _timedatectl, *words):
        """The host's clock is set by others' from then on."""
        assert words == ("set-ntp", "true"), words
        if node.clock:
            node.clock.jump(0)

    def do_mhactl(self, node, _mhactl, *words):
        piped, self.piped = self.piped, None
        result = self.cluster.mhactl(*words, node=node, timeout_s=120, piped=piped)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def do_dd(self, node, _dd, _quiet, output):
        with open(output.removeprefix("of=").replace(self.asked.host.dir, node.host.dir), "w") as f:
            f.write(self.piped)
        self.piped = None

    def do_other(self, node, *words):
        result = subprocess.run(node.host.enter(*words), text=True, capture_output=True)
        assert result.returncode == 0, "%s: %s" % (" ".join(words), result.stderr)
