"""A repository that an earlier release began goes on through the upgrade, and every moment of it can be restored."""

import contextlib
import itertools
import json
import pathlib
import shutil
import threading

import pytest

from bed import rows
from bed.backup import SCRIPT, SERVICE, Backups
from bed.server import ERRORS
from releases import SINCE_0_3_0, TODAY, Running, wait_level

pytestmark = [pytest.mark.full, pytest.mark.separate_users, pytest.mark.timeout(900)]


class Story(Backups):
    """The table `item` gets the numbers from 1 on. `after` has a time after each, and before the next."""

    def __init__(self, cluster, **keys):
        super().__init__(cluster, **keys)
        self.primary = cluster.begin(writer=False)
        cluster.end_writing()
        self.primary.server.query("CREATE TABLE shop.item (i INT PRIMARY KEY)")
        self.after, self.running, self.acknowledged, self.done = {}, Running(cluster), set(), threading.Event()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()
        self.begin(young=True)

    def write(self):
        """The bed's writer measures outages, and is too impatient for a machine that is busy with copies."""
        keys = itertools.count(1)
        while not self.done.wait(0.2) and self.cluster.client.pid:
            with contextlib.suppress(*ERRORS), contextlib.closing(self.primary.server.connect_app()) as session:
                while not self.done.wait(0.1):
                    session.cursor().execute("INSERT INTO shop.writes VALUES (%d, 0, '')" % (key := next(keys)))
                    self.acknowledged.add(key)

    def add_item(self):
        number = len(self.after) + 1
        self.cluster.wait_primary(60).server.query("INSERT INTO shop.item VALUES (%d)" % number, timeout_s=60)
        self.after[number] = self.moment().isoformat(" ")
        self.wait_archived()
        return number

    def upgrade(self, node):
        """The package restarts the service at once, and the operator the rest."""
        node.host.install(TODAY)
        if not node.arbiter:
            node.host.stop(SERVICE)
            node.host.start(SERVICE)
            self.add_item()
        self.running.restart(node)

    def switch_to(self, node):
        self.wait("%s can take over" % node.name, lambda: not self.mhactl("switchover", "--check", "--to", node.name, check=False).returncode)
        self.mhactl("switchover", "--to", node.name)
        self.primary = node
        self.cluster.wait_in_sync(60)

    def listed(self):
        return json.loads(self.mhactl("backup", "list", "-o", "json").stdout)

    def assert_restores(self, number, node):
        with self.restored(self.after[number], node=node) as server:
            assert [row["i"] for row in server.query("SELECT i FROM shop.item ORDER BY i")] == list(range(1, number + 1))


@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
@pytest.mark.parametrize("release", SINCE_0_3_0)
def test_backups_go_on(cluster_of, release, kind):
    """Each version archives after the other, copies while the other archives, and restores what the other has stored."""
    cluster = cluster_of(release, kind, profile="wan")
    story = Story(cluster)
    last = cluster.primary()
    first = cluster.other(last)
    before = story.add_item()
    stored = {*story.pieces(), *story.copies()}

    story.upgrade(first)
    story.upgrade(cluster.arbiter)
    story.switch_to(first)
    story.mhactl("backup", "now", node=last)
    during = story.add_item()
    story.switch_to(last)
    story.mhactl("backup", "now", node=first)
    story.assert_restores(story.add_item(), last)
    story.switch_to(first)
    story.upgrade(last)
    wait_level(cluster, TODAY)
    after = story.add_item()
    story.done.set()
    story.writer.join()
    story.wait_archived()
    story.wait("the repository takes no more unsigned files", lambda: story.listed()["signed_only"], 150)

    for number in (before, during, after):
        story.assert_restores(number, last)
    with story.restored("latest", node=first) as server:
        assert story.acknowledged and story.acknowledged <= set(rows.written(server)) == set(rows.written(first.server))
    story.mhactl("backup", "verify", node=last)
    story.wait("the backups are in order", lambda: story.state().get("ok"))
    assert len(story.files("line-*")) == 1 and stored <= {*story.pieces(), *story.copies()}


@pytest.mark.parametrize("release", SINCE_0_3_0[:1])
def test_unsigned_backups(cluster_of, release):
    """They are restored with a warning, never started unasked, and joined by no others once all hosts sign."""
    cluster = cluster_of(release, "mariadb", profile="wan")
    story = Story(cluster, verify_days=0)
    story.add_item()
    story.done.set()
    story.writer.join()

    def restore():
        return story.mhactl("restore", "--to", "latest", "--into", story.new_directory(), check=False)

    def assert_only_read():
        assert "not restored: the copy or its log is unsigned" in story.mhactl("backup", "verify").stdout

    # Only 0.3.0 has written here so far.
    for each in cluster.data:
        each.host.stop(SERVICE)
    for each in cluster.nodes.values():
        each.host.install(TODAY)
    listed = story.listed()
    assert not listed["signed_only"] and listed["lines"][0]["copies"][0]["unsigned"]
    result = restore()
    assert result.returncode == 0 and "this backup is unsigned" in result.stdout
    assert_only_read()

    for each in cluster.data:
        each.host.start(SERVICE)
    for each in cluster.nodes.values():
        story.running.restart(each)
    wait_level(cluster, TODAY)
    story.add_item()
    story.mhactl("backup", "prune")
    assert story.listed()["signed_only"] and story.state()["unsigned"] and "unsigned full copy" in story.state()["summary"]
    assert pathlib.Path(story.folder, "restore-by-hand.sh").read_text() == pathlib.Path(SCRIPT).read_text()
    with story.restored() as server:
        assert len(server.query("SELECT i FROM shop.item")) == 2
    assert_only_read()
    directory, result = story.by_hand()
    assert result.returncode == 0 and "this backup is unsigned" in result.stderr, result.stderr
    with story.serving(directory) as server:
        assert len(server.query("SELECT i FROM shop.item")) == 2

    old, = story.copies()
    added = shutil.copytree(old, old + "x")
    assert old.split("/")[-1] + " of line 1" in restore().stdout
    shutil.rmtree(added)

    story.mhactl("backup", "now", node=cluster.other(cluster.primary()))
    story.wait("the status knows the new copy", lambda: not story.state()["unsigned"])
    assert "Restored the copy" in story.mhactl("backup", "verify").stdout
