"""Who may ask what: users of a database host by the socket that they may open, and people on other machines by a key of their own. All is
in the journal, also what was refused; the history names who did it."""

import json
import os
import re
import socket
import subprocess

from bed.host import wait_for
from bed.network import bracketed
from steps import history

CONF = """remote = {{ listen = ":7422"; client_key_file = "{dir}/etc/client.key"; socket = "{dir}/remote-run/remote.sock"; }};
revoked = ( "joe" );
"""
OPERATORS = 742020  # a group, and a user outside all groups
STRANGER = 742021


def open_listeners(cluster):
    """The sockets of the packages' folders, and the listener on each database host; before the first start."""
    users = cluster.run.users
    client_key = os.path.join(cluster.run.dir, "client.key")
    assert cluster.mhactl("key", "generate", "-o", client_key).returncode == 0
    for node in cluster.data:
        host = node.host
        for name, group in (("operate", OPERATORS if users.separate else 0), ("remote", users.client)):
            folder = host.directory(name + "-run", users.agent)
            os.chown(folder, users.agent, group)
            os.chmod(folder, 0o2750)
        with open(os.path.join(host.dir, "etc/agent.conf"), "a") as f:
            f.write("".join('%s_socket = "%s/%s-run/%s.sock";\n' % (name, host.dir, folder, name)
                            for name, folder in (("operate", "operate"), ("remote", "remote"), ("observe", "agent"))))
        with open(client_key) as f:
            host.file("etc/client.key", f.read(), users.client, 0o600)
        host.service("remote", [host.program("mha4rdb-gate"), "-r", "-c", host.file("etc/gate.conf", CONF.format(dir=host.dir))], users.client)
        host.start("remote")


class Person:
    """Somebody at the machine `app` with a key of his own."""

    def __init__(self, cluster, role, name, of="shop"):
        self.cluster, self.path = cluster, os.path.join(cluster.run.dir, "%s-%s-%s.key" % (of, role, name))
        result = cluster.mhactl("key", "derive", "--role", role, "--name", name, "--cluster", of,
                                "--from", os.path.join(cluster.run.dir, "client.key"), "-o", self.path)
        assert result.returncode == 0 and os.stat(self.path).st_mode & 0o777 == 0o600, result

    def mhactl(self, *arguments, nodes=None):
        client = self.cluster.client
        endpoints = ",".join(bracketed(n.host.address) for n in nodes or self.cluster.data)
        return client.run_command(client.program("mhactl"), "--key", self.path, "--endpoints", endpoints, *arguments, timeout=90)

    def watch(self):
        """status --watch, in the background; returns what it has told so far."""
        client, path = self.cluster.client, self.path + ".watch"
        endpoints = ",".join(bracketed(n.host.address) for n in self.cluster.data)
        with open(path, "w") as f:
            self.cluster.run.spawn(client.enter(client.program("mhactl"), "--key", self.path, "--endpoints", endpoints,
                                                "-o", "json", "status", "--watch"), stdout=f)

        def told():
            with open(path) as f:
                return [json.loads(line) for line in f if line.endswith("\n")]
        wait_for("the first line", told, 10)
        return told

    def refused(self, *arguments, nodes=None):
        result = self.mhactl(*arguments, nodes=nodes)
        assert result.returncode == 1 and not result.stdout, result
        return result.stderr


def journal(cluster):
    return "".join(n.host.log("agent") for n in cluster.data)


def noted(cluster, pattern):
    return re.search(pattern, journal(cluster)) is not None


def test_who_may_ask_what(cluster):
    open_listeners(cluster)
    cluster.begin(writer=False)
    if cluster.run.users.separate:
        users_of_a_database_host(cluster)
    cluster.wait_feature_level(3)
    people_on_other_machines(cluster)
    assert cluster.sanitizer_reports() == []


def people_on_other_machines(cluster):
    old = cluster.primary()
    new = cluster.other(old)
    olga, jane, joe = Person(cluster, "observer", "olga"), Person(cluster, "operator", "jane"), Person(cluster, "operator", "joe")

    # Who observes sees all, and moves nothing.
    status = olga.mhactl("-o", "json", "status", "--confirmed", nodes=[old])
    assert status.returncode == 0 and json.loads(status.stdout)["primary"]["node"] == old.name, status
    for arguments in (["history"], ["member", "list"], ["check"], ["version"]):
        assert olga.mhactl(*arguments).stdout, arguments
    assert "your key has the observer role" in olga.refused("switchover")
    assert noted(cluster, r"olga@%s \(observer, by key\) asks for a switchover" % cluster.client.address)
    assert noted(cluster, r"a switchover, asked for by olga@\S+: not done: this needs the operator role")

    # A key that was withdrawn opens nothing, not even the status.
    assert 'the key "joe" was revoked' in joe.refused("status")
    assert "was revoked" in joe.refused("pause") and noted(cluster, "a pause, asked for by joe@.*: not done: .* was revoked")
    assert 'the key is for "other"' in Person(cluster, "operator", "jane", of="other").refused("status")

    # Who operates moves the primary, with a reason, and does no more than that; one host that is not there is in nobody's way.
    assert "run the command as root on a database host" in jane.refused("member", "remove", new.name)
    seen = olga.watch()
    new.host.stop("remote")
    result = jane.mhactl("switchover", "--to", new.name, "--reason", "new kernel", nodes=[new, old])
    assert result.returncode == 0, result
    assert cluster.wait_primary(30, but=old) is new
    wait_for("whoever watches has seen it", lambda: [s for s in seen() if s["serving"] and s["primary"]["node"] == new.name], 10)
    assert seen()[0]["primary"]["node"] == old.name and len(seen()) < 30
    by = "jane@%s" % cluster.client.address
    change = wait_for("the change is in the history", lambda: history(cluster)[-1] if len(history(cluster)) == 2 else None, 10)
    assert change["by"] == by + " (new kernel)", change
    assert noted(cluster, r"%s \(operator, by key\) asks for a switchover to %s; reason: new kernel" % (by, new.name))
    assert noted(cluster, r"a switchover to %s, asked for by %s: done: %s is the primary" % (new.name, by, new.name))

    # A node whose host is worked on is kept out for as long as that takes, whoever restarts meanwhile.
    wait_for("both are in sync", lambda: all(n["in_sync"] for n in cluster.known_status()["nodes"] if n["kind"] == "data"), 60)
    assert "is the primary: move it first" in jane.refused("maintenance", new.name, "on")
    assert "is in maintenance" in jane.mhactl("maintenance", old.name, "on").stdout
    assert noted(cluster, r"(?m)%s is in maintenance: an operator asked for it$" % old.name)
    old.host.kill("agent")
    old.host.start("agent")
    wait_for("its agent is back, and knows whom to ask", lambda: (cluster.status(old) or {}).get("leader") == new.name, 30)
    assert "in maintenance" in jane.refused("switchover", "--to", old.name)
    assert jane.mhactl("maintenance", old.name, "off").returncode == 0
    wait_for("it is in sync again", lambda: all(n["in_sync"] for n in cluster.known_status()["nodes"] if n["kind"] == "data"), 60)

    # Requests are not queued: whoever does not wait for the answer is cut off.
    with open(olga.path) as f:
        identity, key = f.read().split()
    cluster.client.run_command("openssl", "s_client", "-quiet", "-psk_identity", identity, "-psk", key,
                               "-connect", bracketed(old.host.address) + ":7422", input="\0\0\0\2\x2a\0" * 2, timeout=10, errors="replace")
    assert "olga@%s sent a request before the last was answered" % cluster.client.address in old.host.log("remote")

    # What is wrong is said with what to do.
    missing = jane.mhactl("status", nodes=[new])
    assert missing.returncode == 3 and "nothing is listening there; is `remote` set in gate.conf" in missing.stderr, missing
    old.host.stop("agent")
    deaf = jane.mhactl("status", nodes=[old])
    assert deaf.returncode == 3 and "the agent of this host does not respond" in deaf.stderr, deaf
    with open(jane.path, "r+") as f:
        line = f.read()
        f.seek(len(line) - 2)
        f.write("0" if line[-2] != "0" else "1")
    strange = jane.mhactl("status", nodes=[old])
    assert strange.returncode == 3 and "does not accept this key" in strange.stderr, strange


def as_user(host, uid, group, name, *arguments):
    command = ["setpriv", "--reuid=%d" % uid, "--regid=%d" % uid, "--groups=%d" % group, host.program("mhactl"),
               "-s", os.path.join(host.dir, name), *arguments]
    return subprocess.run(command, text=True, capture_output=True, timeout=90)


def users_of_a_database_host(cluster):
    host = cluster.primary().host

    def ask(path, *arguments, group=STRANGER):
        return as_user(host, STRANGER, group, path, *arguments)

    assert ask("agent-run/observe.sock", "check").stdout and ask("agent-run/observe.sock", "member", "list").returncode == 0
    refused = ask("agent-run/observe.sock", "pause")
    assert refused.returncode == 1 and "join the group mha4rdb-operator" in refused.stderr, refused
    assert noted(cluster, r"uid %d.* \(observer, uid %d\) asks for a pause" % (STRANGER, STRANGER))

    # The group's members may operate, and nobody else gets in.
    assert ask("operate-run/operate.sock", "status").returncode == 3
    paused = ask("operate-run/operate.sock", "pause", "--reason", "a test", group=OPERATORS)
    assert paused.returncode == 0, paused
    assert ask("operate-run/operate.sock", "resume", group=OPERATORS).returncode == 0
    refused = ask("operate-run/operate.sock", "invite", group=OPERATORS)
    assert refused.returncode == 1 and "become root" in refused.stderr, refused
    assert noted(cluster, r"\(operator, uid %d\) asks for a pause; reason: a test" % STRANGER)

    # Nobody but the listener is believed who it asks for.
    assert ask("remote-run/remote.sock", "status", group=OPERATORS).returncode == 3
    assert ask("agent-run/agent.sock", "status", group=OPERATORS).returncode == 3

    # What only agents ask of each other is refused even to root.
    with socket.socket(socket.AF_UNIX) as root:
        root.connect(os.path.join(host.dir, "agent-run/agent.sock"))
        root.sendall(b"\0\0\0\7\x5a\5\x0a\3db2")  # a ControlRequest: field 11, be the donor of db2
        assert b"only an agent may ask for a copy; use mhactl rebuild" in root.recv(4096)

    # Refusals that anybody may cause without an end do not fill the journal.
    with socket.socket(socket.AF_UNIX) as anybody:
        anybody.connect(os.path.join(host.dir, "agent-run/observe.sock"))
        for _ in range(40):
            # a ControlRequest: field 5, empty, and a visitor with the role of an operator, which counts for nothing here
            anybody.sendall(b"\0\0\0\x0f\x2a\0\x82\1\x0a\x0a\x08operator")
            assert b"join the group" in anybody.recv(4096)
    assert 10 <= journal(cluster).count("asks for the end of a pause") <= 30
