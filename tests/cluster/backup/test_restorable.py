"""The promise that a backup restores: it is tried by restoring, without harm to the host, and the status goes by the outcome."""

import os
import pathlib
import signal
import subprocess

import pytest

from bed import faults, mariadb
from bed.backup import SERVICE, Backups
from bed.host import wait_for
from bed.server import AGENT_USER
from test_gate import cluster_with_gates
from test_gate_answers import metrics
from test_replay import PATIENT, Site

pytestmark = [pytest.mark.full, pytest.mark.separate_users]


def tried(backups):
    return next((result for result in (backups.cluster.data_status() or {}).get("tries", ()) if result["name"] == "restore"), {})


def outcome(backups):
    return (backups.state().get("verified") or {}).get("outcome")


def wait_restored_quietly(backups):
    def restored():
        result = tried(backups)
        assert result.get("state") not in ("failed", "overdue"), result
        return result.get("state") == "passed" and outcome(backups) == result["outcome"] == "restored"
    backups.wait("the copy is restored, with no alarm before", restored, 240)


def work_folder(node):
    return pathlib.Path(node.host.dir, "backup/verify/mha4rdb-verify")


@pytest.mark.parametrize("kind", ["mariadb", "mysql", pytest.param("postgresql", marks=pytest.mark.quick)])
def test_a_verification_restores_by_default(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT)
    backups = Backups(cluster)
    cluster.begin(pace_ms=100)
    backups.begin(wait=False)
    wait_restored_quietly(backups)
    assert ", restored " in cluster.mhactl("status", node=cluster.data[0]).stdout and ", restored 20" in backups.mhactl("backup", "list").stdout
    assert not any(work_folder(node).exists() for node in cluster.data)


@pytest.mark.parametrize("kind", ["mariadb"])
def test_the_promise_breaks_and_heals(make_cluster, kind):
    cluster = cluster_with_gates(make_cluster, kind=kind, profile="wan", database_extra=PATIENT)
    backups = Backups(cluster)
    primary = cluster.begin(pace_ms=100)
    replica = cluster.other(primary)
    backups.begin()
    wait_restored_quietly(backups)
    assert metrics(replica)["backup_restored", ""] == 1

    def expect_broken(cause):
        for asked in cluster.data:
            backups.wait("%s says: %s" % (asked.name, cause), lambda: any(
                node["name"] == primary.name and cause in node["health"] for node in cluster.status(asked)["nodes"]), 60)
            assert cluster.mhactl("status", "--redundant", node=asked).returncode == 1
        shown = cluster.mhactl("status", node=replica)
        notes = shown.stdout.partition("\nNotes\n")[2].splitlines()
        assert shown.returncode == 0 and sum(cause in note for note in notes) == 1, shown.stdout
        assert tried(backups)["state"] == "failed" and not backups.state()["ok"]

    def signal_copiers(number):
        for node in cluster.data:
            node.host.signal("copy", number)

    def expect_whole():
        backups.wait("the promise holds again", lambda: backups.state()["ok"] and tried(backups).get("state") == "passed" and all(
            cluster.mhactl("status", "--redundant", node=asked).returncode == 0 for asked in cluster.data), 240)

    primary.host.signal(SERVICE, signal.SIGSTOP)
    expect_broken("has not reported")
    primary.host.signal(SERVICE, signal.SIGCONT)
    expect_whole()

    # Every file is whole, and nothing in the log looks wrong: only a replay finds this. No new copy may mend it yet.
    signal_copiers(signal.SIGSTOP)
    for node in cluster.data:
        node.server.unlogged("CREATE TABLE shop.unlogged (i INT PRIMARY KEY)")
    primary.server.query("INSERT INTO shop.unlogged VALUES (1)")
    backups.wait_archived()
    assert "does not restore" in backups.mhactl("backup", "verify", node=replica, check=False).stderr
    expect_broken("does not restore")
    with open(backups.conf(primary), "a") as conf:
        conf.write('verify_dir = "";\n')
    assert "does not restore" in backups.mhactl("backup", "verify", node=primary, check=False).stderr, "reading has overruled it"
    signal_copiers(signal.SIGCONT)
    expect_whole()

    next(pathlib.Path(backups.copies()[-1]).glob("parts/*")).unlink()
    expect_broken("a part is missing")
    backups.mhactl("backup", "now", node=replica)  # after two bad copies in a row, the service waits for hours
    expect_whole()


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_restore_over_three_nodes_raises_no_alarm(make_cluster, kind):
    """Both replicas need the same donor. Without its upgrade_info, Debian would upgrade a server's tables meanwhile."""
    cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT, data=("db1", "db2", "db3"), arbiter=None)
    backups = Backups(cluster)
    primary = cluster.begin(writer=False)
    backups.begin()
    wait_restored_quietly(backups)
    infos = [pathlib.Path(node.server.datadir, "mysql_upgrade_info") for node in cluster.data]
    version = primary.server.query("SELECT VERSION() AS v")[0]["v"]
    for info in infos:
        info.write_text(version)
        os.chown(info, cluster.run.users.database, -1)
    backups.mhactl("restore", "--to", "latest", "--over", "--yes", "--no-undo", node=primary)

    def reasons():
        return [(node["last_rebuild"] or {}).get("reason") for node in cluster.data_status()["nodes"] if node["last_rebuild"]]

    def settled():
        assert tried(backups).get("state") not in ("failed", "overdue"), tried(backups)
        return backups.state().get("line") == 2 and backups.state()["copied"] and len(reasons()) == 2
    backups.wait("the others are rebuilt, and the new line has a copy", settled, 300)
    wait_restored_quietly(backups)
    assert len(reasons()) == 2 and all("a restore left it" in reason for reason in reasons()), reasons()
    assert all(node.host.log("agent").count("rebuild: the donor's agent: the donor is sending a copy") <= 1 for node in cluster.data)
    assert [info.read_text() for info in infos] == [version] * 3


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_rebuild_that_could_not_be_checked_shows(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan", database_extra=PATIENT)
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)

    def rebuild():
        result = cluster.mhactl("rebuild", "--node", replica.name, "--watch", node=primary, timeout_s=180)
        assert result.returncode == 0, result

    def redundant():
        return cluster.mhactl("status", "--redundant", node=primary)

    account = "%s@localhost" % AGENT_USER
    primary.server.query("REVOKE PROCESS ON *.* FROM " + account)
    rebuild()
    primary.server.query("GRANT PROCESS ON *.* TO " + account)
    wait_for("the status shows it", lambda: "could not check that the copy has every table" in redundant().stdout, 60, 1)
    assert redundant().returncode == 1
    rebuild()
    wait_for("all is well", lambda: redundant().returncode == 0, 60, 1)


@pytest.mark.parametrize("kind", ["mariadb"])
def test_it_only_reads_where_a_restore_would_do_harm(run, make_cluster, kind):
    faults.own_mounts()
    disk = faults.Disk(run, "state", 1024)
    os.chown(disk.folders[0], run.users.agent, run.users.agent)
    site = Site(make_cluster, kind, keys={"state_dir": disk.folders[0]})
    site.begin()
    node, = site.cluster.data
    folder = pathlib.Path(disk.folders[0], "verify/mha4rdb-verify")
    meminfo = pathlib.Path(run.dir, "meminfo")

    def leave_memory(mb):
        with meminfo.open("r+" if meminfo.exists() else "w") as file:
            file.write("MemAvailable: %9d kB\n" % (mb << 10))

    def leave_disk(mb):
        space = os.statvfs(disk.path)
        with open(disk.filler, "w") as file:
            os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_frsize - (mb << 20))

    def verify(meanwhile=None):
        process = subprocess.Popen(["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', meminfo,
                                    *site.command(node, "backup", "verify")], text=True, stdout=subprocess.PIPE)
        if meanwhile:
            site.wait("it unpacks", (folder / "ibdata1").exists)
            meanwhile()
        printed = process.communicate(timeout=240)[0]
        assert process.returncode == 0 and not folder.exists(), printed
        return printed

    def expect_only_read(why, meanwhile=None):
        assert why in verify(meanwhile)
        site.wait("the status says why", lambda: why in ((site.state()["verified"] or {}).get("why_only_read") or ""))
        shown = site.cluster.mhactl("status", node=node).stdout
        assert outcome(site) == "read" and "only read" in shown and why in shown and site.state()["ok"]
        assert why in site.mhactl("backup", "list").stdout and site.listed()["copies"][0]["outcome"] == "read"
        pathlib.Path(disk.filler).unlink(missing_ok=True)
        leave_memory(4000)

    leave_memory(300)
    expect_only_read("only 300 MB are available")
    expect_only_read("MB of memory were left", lambda: leave_memory(100))
    leave_disk(200)
    expect_only_read("MB are free")
    expect_only_read("MB were left in", lambda: leave_disk(200))
    assert "Restored the copy" in verify()

    subprocess.run(["install", "-d", "-o", str(run.users.agent), folder, folder / "shop"], check=True)
    site.wait("what a killed one has left is removed", lambda: not folder.exists())


@pytest.mark.parametrize("kind", ["mariadb"])
def test_it_never_reaches_other_servers(make_cluster, kind):
    """The bed has no FEDERATED engine, so the server's program dials the live server as it starts."""
    site = Site(make_cluster, kind)
    node, = site.cluster.data
    programs = pathlib.Path(node.host.directory("programs", site.run.users.agent))
    (programs / "mariadbd").write_text('#!/bin/bash\n(exec 3<>/dev/tcp/127.0.0.1/3306 && echo connected) >>%s/dialled 2>&1\nexec %s "$@"\n'
                                       % (programs, mariadb.PROGRAM))
    (programs / "mariadbd").chmod(0o755)
    site.configure(node, verify_days=0, server_programs=str(programs))
    site.begin()
    assert "Restored the copy" in site.mhactl("backup", "verify").stdout
    dialled = (programs / "dialled").read_text()
    assert "Permission denied" in dialled and "connected" not in dialled

    site.rewrite(site.copies()[0] + "/manifest.json", uncovered="the rows of shop.far (FEDERATED)")
    assert "not restored: a replay would write to other servers through the FEDERATED tables" in site.mhactl("backup", "verify").stdout
