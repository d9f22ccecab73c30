"""Production's machine is cloned for a test system, in a network of its own that reaches the same repository."""

import contextlib
import json
import pathlib
import subprocess
import time

import pytest

from bed import host as hosts
from bed.backup import SERVICE, Backups
from bed.chain import Chain
from bed.cluster import Cluster
from tiers import SERVERS

pytestmark = pytest.mark.full
NOTES = "SELECT note FROM shop.writes ORDER BY note"


class Site(Backups):
    def __init__(self, make_cluster, kind, repository=None):
        super().__init__(make_cluster(kind=kind, profile="wan", data=("db1",), arbiter=None), repository, verify_days=0)
        self.node, = self.cluster.data
        self.cluster.start_watch = lambda: None

    def write(self, note, count=1):
        for _ in range(count):
            self.cluster.wait_primary(120).server.query("INSERT INTO shop.writes VALUES (%d, 1, '%s')" % (time.monotonic_ns(), note))

    def wait_told(self, words):
        self.wait("the status says: " + words, lambda: words in json.dumps(self.state().get("faults")), 120)

    def check_latest(self):
        self.write("last")
        self.wait_copied()
        self.wait_archived()
        with self.restored() as server:
            assert server.query(NOTES) == self.node.server.query(NOTES)


@contextlib.contextmanager
def cloned(make_cluster, run, kind):
    """Production, which goes on in the same epoch, and a clone of its disk that is not switched on yet."""
    production = Site(make_cluster, kind)
    production.cluster.begin(writer=False)
    production.begin()
    production.wait_archived()
    production.cluster.wait_feature_level(3, 60)  # then its promotions have a time, which tells them apart
    with hosts.Run(run.variant, "clone") as other:
        clone = Site(lambda **options: Cluster(other, **options), kind, production.repository)
        ours, theirs = production.node.host, clone.node.host
        names = "data", "agent", "etc/cluster.key", "etc/backup.key"
        subprocess.run(["rm", "-rf", *names], cwd=theirs.dir, check=True)
        ours.pause()
        subprocess.run(["cp", "-a", "--parents", *names, theirs.dir], cwd=ours.dir, check=True)
        ours.resume()
        pathlib.Path(theirs.dir, "data/postmaster.pid").unlink(missing_ok=True)
        settings = pathlib.Path(production.conf(production.node)).read_text()
        theirs.file("etc/backup.conf", settings.replace(ours.dir, theirs.dir).replace("keep_days = 14", "keep_days = 1"))
        yield production, clone


@pytest.mark.parametrize("kind, since", [*((kind, "writes") for kind in SERVERS), ("mariadb", "restart")])
def test_a_clone_stores_nothing(make_cluster, run, kind, since):
    with cloned(make_cluster, run, kind) as (production, clone):
        if since == "restart":
            production.node.power_off()
            production.node.power_on()
            clone.node.helpers.append(SERVICE)  # it runs before the clone has an epoch of its own
        production.write("production", 3)
        production.wait_archived()
        clone.node.start()
        clone.write("test", 10)  # more than production: by its numbers alone, its log would continue the archive
        if since == "writes":
            clone.start(clone.node)
        clone.wait_told("nothing is stored from here")
        production.wait_told("has a second writer")
        for site in production, clone:
            assert "second writer" in site.mhactl("backup", "prune", check=False).stderr
        assert clone.mhactl("backup", "now", check=False).returncode == 1

        clone.node.power_off()
        clone.node.power_on()
        clone.write("test")
        clone.wait_told("nothing is stored from here")
        production.check_latest()
        assert len(production.files("line-*")) == len(production.copies()) == 1

        clone.mhactl("backup", "off")
        production.wait("the status is green", lambda: production.state().get("ok"), 120)
        production.mhactl("backup", "prune")


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_clone_that_could_not_know_is_locked_out(make_cluster, run, kind):
    """Production has written nothing since, so the clone looks like its successor."""
    with cloned(make_cluster, run, kind) as (production, clone):
        production.node.host.stop(SERVICE)
        clone.node.start()
        clone.start(clone.node)
        clone.write("test")
        clone.wait_archived()
        production.write("production")
        production.start(production.node)
        clone.wait_told("nothing is stored from here")
        production.wait_told("has a second writer")
        production.wait("a new line has a copy", lambda: production.files("line-0002-o2-*/copy/*/manifest.json"), 120)
        production.check_latest()


def test_the_original_takes_the_repository_back(make_cluster, run):
    """The clone is switched on first."""
    with cloned(make_cluster, run, "postgresql") as (production, clone):
        production.node.power_off()
        clone.node.start()
        clone.start(clone.node)
        clone.write("test")
        clone.wait_archived()
        production.node.power_on()
        production.write("production")
        production.wait_told("mhactl backup init %s --take-over" % production.repository)
        clone.wait_told("has a second writer")
        production.mhactl("backup", "init", production.repository, "--take-over")
        production.node.host.stop(SERVICE)
        production.start(production.node)
        clone.wait_told("belongs to another cluster")
        production.wait("a new line has a copy", lambda: production.files("line-0002-o2-*/copy/*/manifest.json"), 120)
        production.check_latest()


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_twin_in_the_same_epoch_stops_the_archive(make_cluster, kind):
    """As after cloning a running machine with its memory: nothing tells which one is the original."""
    site = Site(make_cluster, kind)
    site.cluster.begin(writer=False)
    site.begin()
    site.write("ours")
    site.wait_archived()
    chain = Chain(site)
    chain.add(len(chain.pieces) + 50, chain.empty_after(chain.pieces[-1]))
    site.wait_told("nothing is stored from here")
