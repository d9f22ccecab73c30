"""mhactl restore --over, as a writer and the servers see it."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import pytest

import steps
from bed import rows, wire
from bed.backup import SERVICE, Backups
from bed.cluster import sleep_ms
from bed.host import NETWORK, wait_for
from bed.server import APP_USER
from tiers import SERVERS

pytestmark = [pytest.mark.full, pytest.mark.separate_users, pytest.mark.parametrize("kind", SERVERS)]
OUTAGE_MS = 5000  # with --no-undo, where the restored server is running by then
RESTART_MS = 30000
# Building the data starts and stops a server, too.
STOPPING, REPLACING, STARTING = ("out of service.*%s the server" % verb for verb in ("stopping", "replacing", "starting"))


class Story(Backups):
    """A cluster with backups and a writer. `kept` are the rows at `target`."""

    def __init__(self, make_cluster, kind, *flags, **options):
        super().__init__(make_cluster(kind=kind, rejoin="manual", **options))
        self.cluster.begin(pace_ms=50)
        self.begin()
        self.cluster.stop_writer()
        self.kept = self.rows()
        self.target = ["restore", "--to", self.moment().isoformat(), "--line", "1", "--over", *flags]
        sleep_ms(1100)
        self.cluster.start_writer(50, keys_above=max(self.kept) + 1000)
        self.writes_go_on()
        self.wait_archived()
        self.cluster.wait_feature_level(5, 60)
        self.base, self.since = set(), 0

    def rows(self):
        return set(rows.written(self.cluster.wait_primary(60).server))

    def replica(self):
        self.cluster.wait_in_sync(120)
        return self.cluster.other(self.cluster.wait_primary())

    def writes_go_on(self):
        self.cluster.wait_acknowledged(wire.now_ns(), 60, count=10)

    def restores(self):
        return sum(change["kind"] == "restore" for change in self.cluster.known_status()["history"])

    def acknowledged(self):
        """All that the present history owes the writer."""
        return self.base | {ack.key for ack in self.cluster.writes().acks if ack.acked >= self.since}

    def was_restored(self, to, began):
        """It has `to`, then nothing until the switch, and all from there on. Returns what the old history owed."""
        self.writes_go_on()
        acks, owed, found = self.cluster.writes().acks, self.acknowledged(), self.rows()
        first = next(ack for ack in acks if ack.key in found - to)
        assert first.acked > began, "a row from after the target is still there"
        self.base, self.since = to, first.acked
        self.is_whole()
        return owed - (found - to)  # not by their keys: statements that wait side by side are answered in any order

    def is_whole(self):
        self.writes_go_on()
        missing = sorted(self.acknowledged() - self.rows())
        assert not missing, [ack for ack in self.cluster.writes().acks if ack.key in missing][:20]

    def over(self, node, arguments, to, outage_ms=RESTART_MS):
        began = wire.now_ns()
        output = self.mhactl(*arguments, "--yes", node=node).stdout
        assert self.cluster.primary() is node
        owed = self.was_restored(to, began)
        gap_ms = steps.gap_ms(self.cluster, began)
        print("%s%s: writes stopped for %.0f ms" % (output, self.cluster.kind, gap_ms))
        assert not outage_ms or gap_ms <= outage_ms
        return output, owed

    def refused(self, node, *options):
        result = self.mhactl(*self.target, *options, node=node, check=False)
        assert result.returncode == 1, result.stdout + result.stderr
        return result.stderr

    @contextlib.contextmanager
    def at(self, node, phase, arguments=None):
        """The command, once it has announced that phase. Afterwards it has ended, and `said` is its output."""
        process = self.run.spawn(self.command(node, *(arguments or self.target), "--yes"),
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.said = ""
        while not re.search(phase, self.said, re.DOTALL):
            line = process.stdout.readline()
            assert line, self.said
            self.said += line
        yield process
        self.said += process.stdout.read()
        process.wait()

    def judge(self):
        self.cluster.wait_in_sync(120)
        self.is_whole()
        self.cluster.end_writing()
        primary = self.cluster.wait_primary().server
        wait_for("the writer's last statement has ended", lambda: not any(APP_USER in session.values() for session in primary.sessions()))
        nodes = self.cluster.wait_settled()
        own, *others = (set(rows.written(node.server)) for node in nodes)
        assert [(sorted(own - other), sorted(other - own)) for other in others if other != own] == []
        assert len(nodes) == len(self.cluster.data)
        assert not self.cluster.sights().two_writers() + self.cluster.sights().two_addresses()


def undo(output):
    return re.findall(r"To undo the restore, run: mhactl (.*)", output)[-1].split()


def kill_all(pid):
    """As a power cut would."""
    with contextlib.suppress(OSError):
        os.kill(pid, signal.SIGSTOP)
        for child in pathlib.Path("/proc/%d/task/%d/children" % (pid, pid)).read_text().split():
            kill_all(int(child))
        os.kill(pid, signal.SIGKILL)


def test_restored_and_undone(make_cluster, kind):
    story = Story(make_cluster, kind)
    cluster, node = story.cluster, story.replica()
    assert "add --yes" in story.refused(node)
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"yes\n")
    result = subprocess.run(story.command(node, *story.target), stdin=terminal, text=True, capture_output=True)
    assert result.returncode == 1 and "nothing was changed" in result.stderr and story.restores() == 0

    gone = story.rows() - story.kept
    story.wait_archived()
    output, owed = story.over(node, story.target, story.kept)
    assert int(re.search(r"(\d+) archived transactions of line 1, from 20", output)[1]) >= len(gone)
    assert "restored to " + story.target[2] in cluster.mhactl("history", node=node).stdout
    story.wait("the new line has a copy", lambda: story.files("line-0002-*/copy/*/manifest.json"), 120)

    story.replica()
    output, owed = story.over(node, undo(output), owed)  # on the primary

    other, began = story.replica(), wire.now_ns()
    os.write(keyboard, b"shop\n")
    result = subprocess.run(story.command(other, "restore", "--to", "latest", "--line", "2", "--over"), stdin=terminal, text=True,
                            capture_output=True)
    assert result.returncode == 0, result.stdout + result.stderr
    assert node.name + " keeps the end of that line" in result.stdout  # so this one replays the archive
    story.was_restored(owed, began)
    os.close(keyboard)
    os.close(terminal)

    story.replica()
    steps.fail_over(cluster, lambda old: old.power_off())
    story.is_whole()
    assert not cluster.sights().two_writers()


def test_in_a_cluster_that_verifies_its_servers(make_cluster, kind):
    story = Story(make_cluster, kind, verified=True)
    assert "Restored the copy" in story.mhactl("backup", "verify").stdout
    story.over(story.replica(), story.target, story.kept)
    story.wait("the new line has a copy", lambda: story.files("line-0002-*/copy/*/manifest.json"), 120)
    story.judge()


def test_without_an_undo_writes_stop_only_briefly(make_cluster, kind):
    story = Story(make_cluster, kind, "--no-undo")
    node = story.replica()
    output, _ = story.over(node, story.target, story.kept, OUTAGE_MS)
    assert "NOT kept" in output and "To undo" not in output
    story.replica()
    output, _ = story.over(node, story.target, story.kept, OUTAGE_MS)  # on the primary
    assert "switches over" in output
    story.judge()


def test_killed_at_each_step(make_cluster, kind):
    story = Story(make_cluster, kind, "--no-undo")
    for phase in "unpacking", "taking this node out", STOPPING, REPLACING, STARTING:
        with story.at(story.replica(), phase) as process:
            kill_all(process.pid)
        story.wait("it is given up", lambda: "being restored" not in steps.words(story.cluster))
        story.is_whole()
    with story.at(story.replica(), REPLACING) as process:
        process.send_signal(signal.SIGINT)
    assert process.returncode == 1 and "keeps its data" in story.said, story.said
    story.is_whole()
    assert story.restores() == 0

    node, began = story.replica(), wire.now_ns()
    with story.at(node, STOPPING) as process:
        process.kill()  # the command alone
        story.cluster.kill_members([node])
        assert "A backup is being restored on " + node.name in steps.words(story.cluster)
        node.host.start("agent")
    story.wait("the agents finish it", lambda: story.cluster.primary() is node)
    story.was_restored(story.kept, began)
    story.judge()


def test_the_last_piece_is_not_stored(make_cluster, kind):
    story = Story(make_cluster, kind, "--no-undo")
    node, primary, began = story.replica(), story.cluster.primary(), wire.now_ns()
    with story.at(node, STARTING) as process:
        wait_for("writes are stopped", lambda: "restore: stopping writes" in primary.host.log("agent"), 60, 0.001)
        primary.host.signal(SERVICE, signal.SIGSTOP)
    primary.host.signal(SERVICE, signal.SIGCONT)
    assert process.returncode == 1 and "were not archived in time" in story.said, story.said
    story.is_whole()
    assert story.cluster.primary() is primary and steps.gap_ms(story.cluster, began) <= OUTAGE_MS
    story.judge()

    primary.host.stop(SERVICE)
    story.wait("it is refused before the question", lambda: "is not reporting on the primary" in story.refused(node))


def test_the_primary_is_lost_while_the_files_are_replaced(make_cluster, kind):
    story = Story(make_cluster, kind, "--no-undo")
    node, primary = story.replica(), story.cluster.primary()
    with story.at(node, STOPPING) as process:
        primary.power_off()
    assert process.returncode == 1 and "bring the primary back" in story.said, story.said
    primary.power_on()
    story.judge()


def test_a_host_returns_with_the_old_data(make_cluster, kind):
    story = Story(make_cluster, kind, data=("db1", "db2", "db3"), arbiter=None, clocks=True)
    cluster, old = story.cluster, story.cluster.primary()
    node, away = cluster.others(old)
    away.power_off()
    cluster.wait_in_sync(least=2)
    story.writes_go_on()
    story.over(node, story.target, story.kept)
    cluster.wait_in_sync(120, least=2)
    story.wait("the new line has a copy", lambda: story.files("line-0002-*/copy/*/manifest.json"), 120)
    for each in cluster.data:
        each.clock.jump(86400)
    story.wait("the next day's copy is made", lambda: len(story.files("line-0002-*/copy/*/manifest.json")) > 1, 120)
    story.mhactl("switchover", "--to", old.name, node=node)
    away.power_on()
    story.judge()


def test_without_a_primary(make_cluster, kind):
    story = Story(make_cluster, kind)
    node, old = story.replica(), story.cluster.primary()
    node.power_off()
    story.writes_go_on()
    old.power_off()
    node.power_on()
    story.wait("it leads", lambda: node.server.answers() and "no node may be promoted" in steps.words(story.cluster))
    assert "--old-primary-is-off" in story.refused(node, "--yes")

    ours = pathlib.Path(story.files("owner/*.json")[-1])
    theirs = ours.with_name("0002-%s.json" % ("f" * 32))  # as another cluster's --take-over leaves it
    story.rewrite(ours, theirs, identity="f" * 32)
    assert "belong to another cluster" in story.refused(node, "--yes", "--old-primary-is-off")
    theirs.unlink()

    story.with_names = ["unshare", "--mount", "sh", "-c", 'mount --bind -o ro "$0" "$0" && exec "$@"', story.repository, *story.with_names]
    output, _ = story.over(node, story.target + ["--old-primary-is-off"], story.kept, outage_ms=None)
    assert "for good" in output
    old.power_on()
    story.judge()


def test_passwords_changed_since_the_target(make_cluster, kind):
    story = Story(make_cluster, kind)
    cluster, node, server = story.cluster, story.replica(), story.cluster.primary().server
    own, replication = "it's $$ new\\%s", 'so "is" this'
    if kind == "postgresql":
        server.query("ALTER ROLE mha4rdb PASSWORD $x$%s$x$" % own)
        server.set_replication_password(None, replication)
    else:
        server.query("ALTER USER mha4rdb@localhost IDENTIFIED BY '%s'" % re.sub(r"['\\]", r"\\\g<0>", own),
                     *("ALTER USER '%s'@'%s%%' IDENTIFIED BY '%s'" % (server.replication_user(name), NETWORK, replication)
                       for name in ("db1", "db2", "standby")))
        passwords = "SELECT user, host, authentication_string FROM mysql.user WHERE user LIKE 'mha4rdb%' ORDER BY user, host"
        story.wait("the replica has them too", lambda: node.server.query(passwords) == server.query(passwords))
    for each in cluster.data:
        each.host.file("etc/db.password", own + "\n", story.run.users.agent, 0o600)
        each.host.file("etc/replication.password", replication + "\n", story.run.users.agent, 0o600)
    story.wait("the agents have read the files", lambda: story.mhactl("switchover", "--check", node=node, check=False).returncode == 0)
    story.wait_archived()
    output, _ = story.over(node, story.target, story.kept, outage_ms=None)
    assert "password" not in output.replace(story.run.dir, "")  # whose name is the test's
    story.wait("the new line has a copy", lambda: story.files("line-0002-*/copy/*/manifest.json"), 120)
    story.judge()


def test_a_single_node(make_cluster, kind):
    story = Story(make_cluster, kind, data=("db1",), arbiter=None)
    node = story.cluster.primary()
    output, owed = story.over(node, story.target, story.kept, outage_ms=None)
    story.wait("the new line has a copy", lambda: story.files("line-0002-*/copy/*/manifest.json"), 120)
    with story.at(node, REPLACING) as process:
        kill_all(process.pid)
    story.wait("the status names the remedy", lambda: "run mhactl restore --over there again" in steps.words(story.cluster))
    lost = story.acknowledged()
    story.over(node, undo(output), owed, outage_ms=None)
    interrupted, = (each["number"] for each in story.cluster.known_status()["nodes"][0]["kept"])
    story.over(node, ["restore", "--to", "kept:%d" % interrupted, "--over"], lost, outage_ms=None)
    story.judge()
