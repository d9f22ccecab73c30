"""The data that mhactl restore --over keeps: it is whole, it outlasts whatever follows, and it comes back without the archive."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

import steps
import test_over
import test_seed
from bed import rows
from bed.backup import Backups
from test_over import REPLACING, STARTING, STOPPING, kill_all, undo
from tiers import SERVERS

pytestmark = [pytest.mark.separate_users, pytest.mark.timeout(900)]
every_kind = pytest.mark.parametrize("kind", SERVERS)
ALONE = {"data": ("db1",), "arbiter": None}
PROVING = "trying a server on the kept data"
PATIENT = {"profile": "wan", "database_extra": "probe_timeout_ms = 120000; standstill_timeout_ms = 120000;\n"}  # restores load the machine


class Story(test_over.Story):
    def __init__(self, make_cluster, kind, **options):
        super().__init__(make_cluster, kind, **PATIENT, **options)


def kept(story, node):
    return next(each for each in story.cluster.known_status()["nodes"] if each["name"] == node.name).get("kept", [])


def far(server):
    return [row["i"] for row in server.query("SELECT i FROM shop.far ORDER BY i", timeout_s=60)]


def leftovers(node):
    return list(pathlib.Path(node.host.dir).rglob("*.mha4rdb-kept*"))


def release_all(story, node):
    for each in kept(story, node):
        story.mhactl("backup", "release", str(each["number"]), "--yes", node=node)
    story.wait("the status shows none", lambda: not kept(story, node))
    assert not leftovers(node)


def kill_at(story, node, phase, arguments=None):
    with story.at(node, phase, arguments) as process:
        kill_all(process.pid)
    story.wait("it is given up", lambda: "being restored" not in steps.words(story.cluster))


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=[pytest.mark.full] * (kind != "mariadb")) for kind in SERVERS])
def test_the_undo_needs_no_archive(make_cluster, kind):
    story = Story(make_cluster, kind)
    node = story.replica()
    output, owed = story.over(node, story.target, story.kept, outage_ms=None)
    first, = story.wait("the status shows it", lambda: kept(story, node))
    assert first["usable"] and first["path"] in output and first["path"] in story.mhactl("status", check=False).stdout
    other = story.replica()
    assert node.name + " keeps that data" in story.mhactl(*undo(output), "--yes", node=other, check=False).stderr

    for piece in story.files("line-0001-*/copy"):
        shutil.rmtree(piece)
    story.over(node, ["restore", "--to", "latest", "--line", "1", "--over"], owed, outage_ms=None)  # as 0.3.0 printed it
    story.judge()
    story.wait("only what the undo replaced is kept", lambda: [each["number"] > first["number"] for each in kept(story, node)] == [True])
    assert "add --yes" in story.mhactl("backup", "release", str(kept(story, node)[0]["number"]), node=node, check=False).stderr
    release_all(story, node)


@pytest.mark.full
@every_kind
def test_in_a_mount_point_through_rebuilds_and_another_restore(make_cluster, kind):
    story = Story(make_cluster, kind, disk_mb=2000)
    node = story.cluster.primary()
    other = story.replica()
    node.disk.leave(70 << 20)
    assert "make room first" in story.refused(node)  # not "add --yes"
    os.unlink(node.disk.filler)
    first, owed = story.over(node, story.target, story.kept, outage_ms=None)
    assert kept(story, node)[0]["path"].startswith(node.server.datadir + "/")
    story.replica()
    assert not [path for path in leftovers(other) if list(path.iterdir())], "it was copied to the other host"
    story.mhactl("backup", "now", node=node)
    story.over(node, story.target, story.kept, outage_ms=None)
    story.replica()
    story.wait("the new line has its copy, whose lock forbids a switchover", lambda: story.files("line-0003-*/copy/*/manifest.json"))
    story.over(other, story.target, story.kept, outage_ms=None)  # which rebuilds the first
    assert story.replica() is node and len(kept(story, node)) == 2

    story.over(node, undo(first), owed, outage_ms=None)
    story.judge()
    release_all(story, node)


@pytest.mark.full
@every_kind
def test_a_restore_is_killed_at_each_step(make_cluster, kind):
    story = Story(make_cluster, kind)
    for phase in STOPPING, PROVING, REPLACING, STARTING:
        node = story.replica()
        kill_at(story, node, phase)
        story.is_whole()
        if kind == "mysql" and phase == REPLACING and not os.path.exists(node.server.datadir + "/mysql.ibd"):
            again = ["restore", "--to", "kept:%d" % kept(story, node)[-1]["number"], "--over", "--yes"]
            assert "is now rebuilt" in story.mhactl(*again, node=node, check=False).stderr
    assert story.restores() == 0
    story.judge()


@pytest.mark.full
@every_kind
def test_an_undo_is_killed_when_the_server_has_the_only_copy(make_cluster, kind):
    story = Story(make_cluster, kind)
    node = story.replica()
    output, owed = story.over(node, story.target, story.kept, outage_ms=None)
    other = story.replica()
    for phase in REPLACING, STARTING:
        kill_at(story, node, phase, undo(output))
        story.is_whole()
        assert story.cluster.primary() is other
        assert "the only copy" in story.mhactl("rebuild", "--node", node.name, check=False).stderr
        assert "run it there again: mhactl " + " ".join(undo(output)) in story.mhactl("status", check=False).stdout
        assert "is now rebuilt" in story.mhactl(*undo(output), "--yes", node=node, check=False).stderr
        story.replica()
    story.over(node, undo(output), owed, outage_ms=None)
    story.judge()


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mysql"])
def test_kept_data_is_not_used_up_beside_a_primary_that_lacks_its_writes(make_cluster, kind):
    """A MySQL server must start to be rebuilt, and after half a restore it has only the kept data to start on."""
    story = Story(make_cluster, kind)
    cluster, node, other = story.cluster, story.cluster.primary(), story.replica()
    other.power_off()
    story.writes_go_on()
    with story.at(node, REPLACING) as process:
        kill_all(process.pid)
    pathlib.Path(node.server.datadir, "mysql.ibd").unlink(missing_ok=True)  # in case the kill came late
    cluster.end_writing()
    owed = story.acknowledged()
    other.power_on()
    story.wait("it is given up", lambda: other.server.answers() and "being restored" not in steps.words(cluster))
    story.wait("the other node is forced to take over", lambda: cluster.mhactl(
        "failover", "--to", other.name, "--accept-data-loss", "--old-primary-is-off", "--yes", node=other).returncode == 0)
    assert owed - story.rows()

    only, = kept(story, node)
    said = story.mhactl("restore", "--to", "kept:%d" % only["number"], "--over", "--yes", node=node, check=False).stderr
    assert os.path.isdir(only["path"]), said
    assert "may have writes that %s lacks" % other.name in said and "copy %s elsewhere" % only["path"] in said
    elsewhere = story.new_directory()
    subprocess.run(["cp", "-a", only["path"], elsewhere], check=True)
    with story.serving(elsewhere) as server:
        assert not owed - set(rows.written(server))


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_replica_that_cannot_take_over_is_not_restored(make_cluster, kind):
    story = Story(make_cluster, kind)
    node = story.replica()
    with story.cluster.primary().server.connect() as another_backup:
        another_backup.query("BACKUP STAGE START")
        said = story.refused(node, "--yes")
    assert node.name + " must become the primary to keep the last writes, and cannot (run this on the primary" in said, said
    story.is_whole()
    assert story.restores() == 0 and not leftovers(node)


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_restore_that_fails_on_a_single_node_names_the_way_back(make_cluster, kind):
    story = Story(make_cluster, kind, **ALONE)
    node, usual = story.cluster.primary(), story.with_names
    tools = node.host.directory("tools", story.run.users.database)
    node.host.file("tools/mv", '#!/bin/sh\ncase "$*" in *.mha4rdb-new/shop\\ *) exit 1 ;; esac\nexec /bin/mv "$@"\n', mode=0o755)
    story.with_names = ["env", "PATH=%s:%s" % (tools, os.environ["PATH"])]
    said = story.refused(node, "--yes")
    story.with_names = usual
    assert node.name + " may have no usable data now" in said, said
    owed = story.acknowledged()
    story.mhactl(*re.search("To go back to that, run: mhactl (.*)", said)[1].split(), "--yes")
    story.writes_go_on()
    assert owed - story.kept and not owed - story.rows()


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb"])
def test_crashed_data_with_a_table_outside_is_not_recovered_beside_the_server(make_cluster, kind):
    """Its redo log would be applied to the restored table."""
    story = Backups(make_cluster(kind=kind, **PATIENT, **ALONE), verify_days=0)
    node = story.cluster.begin(writer=False)
    place = node.host.directory("elsewhere", story.run.users.database, 0o700)
    node.server.query("CREATE TABLE shop.far (i INT) DATA DIRECTORY = '%s'" % place, timeout_s=60)
    story.begin()
    node.server.query("INSERT INTO shop.far VALUES (7)", timeout_s=60)
    story.wait_archived()
    story.cluster.wait_feature_level(5, 60)
    let_start = test_seed.keep_down(node)  # so that no start recovers it
    story.wait("nobody serves", lambda: not story.cluster.known_status()["serving"])
    with test_over.Story.at(story, node, PROVING, ["restore", "--to", "latest", "--over", "--datadir", node.server.datadir]) as process:
        let_start()
    assert process.returncode == 0 and "but no server has started on it" in story.said, story.said

    crashed, = story.wait("the status shows it", lambda: kept(story, node))
    said = story.mhactl("restore", "--to", "kept:%d" % crashed["number"], "--over", "--yes", check=False).stderr
    assert "can be recovered only on another host; copy %s there" % crashed["path"] in said, said
    assert far(story.cluster.wait_primary(120).server) == [7] and os.path.isdir(crashed["path"])


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb"])
def test_nothing_is_replaced_if_no_server_starts_on_the_kept_data(make_cluster, kind):
    story = Story(make_cluster, kind, **ALONE)
    node = story.cluster.primary()
    node.host.directory("tools", story.run.users.database)
    fussy = node.host.file("tools/mariadbd", '#!/bin/sh\ncase "$*" in *.mha4rdb-kept*) exit 1 ;; esac\nexec %s "$@"\n'
                           % shutil.which("mariadbd", path="/usr/sbin"), mode=0o755)
    with open(story.conf(node), "a") as conf:
        conf.write('server_programs = "%s";\n' % os.path.dirname(fussy))
    said = story.refused(node, "--yes")
    assert "the kept data is not usable" in said and "No data was changed" in said
    story.is_whole()
    assert story.restores() == 0 and not leftovers(node)


@pytest.mark.full
@every_kind
def test_what_no_backup_has_comes_back_on_a_single_node(make_cluster, kind):
    """The table is outside the data directory, except on MySQL, and the archive never gets its row, except on PostgreSQL."""
    story = Backups(make_cluster(kind=kind, **PATIENT, **ALONE), verify_days=0)
    node = story.cluster.begin(writer=False)
    place = node.host.directory("else where", story.run.users.database, 0o700)
    node.server.query(*{"postgresql": ["CREATE TABLESPACE far LOCATION '%s'" % place, "CREATE TABLE shop.far (i INT) TABLESPACE far"],
                        "mariadb": ["CREATE TABLE shop.far (i INT) DATA DIRECTORY = '%s'" % place],
                        "mysql": ["CREATE TABLE shop.far (i INT)"]}[kind], timeout_s=60)
    story.begin()
    node.server.query("DROP TABLE shop.writes", *["SET sql_log_bin = 0"] * (kind != "postgresql"), "INSERT INTO shop.far VALUES (7)", timeout_s=60)
    story.wait_archived()
    target = re.findall(r"before:\S+", story.mhactl("backup", "find", "--since", "1h", "--table", "shop.writes").stdout)[-1]
    output = story.mhactl("restore", "--to", target, "--over", "--yes").stdout
    assert re.search("MEMORY tables|unlogged tables", output) and far(node.server) == []

    with test_over.Story.at(story, node, STARTING, undo(output)) as process:
        kill_all(process.pid)
    story.wait("it is given up", lambda: "being restored" not in steps.words(story.cluster))
    assert "is taken back" in story.mhactl(*undo(output), "--yes").stdout
    assert far(node.server) == [7]
    release_all(story, node)
    node.server.query("INSERT INTO shop.far VALUES (8)", timeout_s=60)
    node.power_off()
    node.power_on()
    assert far(story.cluster.wait_primary(120).server) == [7, 8]
