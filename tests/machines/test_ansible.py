"""The role of packaging/ansible, while an application writes."""

import shutil

import pytest

import systems
from hosts import base
from machines import VIP, wait_for
from playbook import Playbook
from upgrade.releases import RELEASES, TODAY, newest_level, packages


def members(hosts):
    return {node["name"]: node["id"] for node in hosts.primary().status()["nodes"]}


def begin(playbook):
    db1, db2, arb = (playbook.add(name) for name in ("db1", "db2", "arb"))
    db1.create_application()
    return db1, db2, arb


def assert_refuses_the_wrong_order(playbook):
    right = playbook.inventory
    playbook.inventory = dict(reversed(right.items()))
    playbook.assert_refuses("the server of db1 has data, and that of db2 is empty")
    playbook.inventory = right


def time_of(host, unit, event):
    """All hosts have this machine's clock."""
    return int(host.shell("systemctl show --value --property=%sTimestampMonotonic %s" % (event, unit)))


@pytest.mark.parametrize("server, vip", (("mariadb", VIP), ("mysql", VIP), ("postgresql", "none"), ("galera", VIP)))
def test_an_inventory_becomes_a_cluster(hosts, tmp_path, server, vip):
    playbook = Playbook(hosts, tmp_path, server, ssh=server == "postgresql")
    playbook.variables["mha4rdb_vip"] = vip
    if vip == "none":
        hosts.without_vip()
    db1, _db2, _arb = begin(playbook)
    assert_refuses_the_wrong_order(playbook)
    assert playbook.run() > 0
    db1.shell("mhactl status --redundant")
    hosts.start_application()
    playbook.assert_changes_nothing()

    del playbook.inventory["arb"], playbook.variables["mha4rdb_arbiter"]
    playbook.add("db3", mha4rdb_replaces="arb")
    assert playbook.run("--limit", "db3") > 0
    assert set(members(hosts)) == {"db1", "db2", "db3"}
    playbook.assert_changes_nothing()
    hosts.assert_nothing_lost()


def test_the_queue_alone(hosts, tmp_path):
    playbook = Playbook(hosts, tmp_path, "none")
    del playbook.variables["mha4rdb_arbiter"]
    db1, db2 = playbook.add("db1"), playbook.add("db2")
    assert playbook.run() > 0
    db1.shell("mhactl job put --tube mail hello")
    assert db2.status()["no_database"] and "hello" in db1.shell("mhactl job work --tube mail --until-empty -- cat")
    playbook.assert_changes_nothing()


def test_there_is_never_a_second_cluster(hosts, tmp_path):
    playbook = Playbook(hosts, tmp_path, "mariadb")
    db1, db2, arb = begin(playbook)
    playbook.assert_refuses("db1, is not in this run", "--limit", "db2,arb")
    playbook.assert_refuses("is an address of db2", mha4rdb_vip=db2.address)
    playbook.assert_refuses("there is no such file", mha4rdb_repository_key="/no/key")
    blank = playbook.state()
    assert playbook.run("--check") > 0 and playbook.state() == blank
    playbook.run()
    hosts.start_application()
    playbook.assert_changes_nothing("--check")
    playbook.assert_refuses("belongs to the cluster shop, not to shpo", mha4rdb_cluster="shpo")

    db1.power_off()
    hosts.wait_served(VIP, db2)
    playbook.assert_refuses("db1 cannot be reached.")
    playbook.assert_changes_nothing("--limit", "db2,arb")

    # The first host is blank, and those that know better are off, or only the arbiter is left.
    hosts.destroy(db1)
    db1 = playbook.add("db1")
    before = members(hosts)
    db2.power_off()
    playbook.assert_refuses("shop exists (on arb)", "--limit", "db1")
    arb.power_off()
    playbook.assert_refuses("db2, arb cannot be reached", "--limit", "db1")
    db2.boot()
    arb.boot()
    wait_for("db2 has a leader", lambda: (db2.status() or {}).get("leader"), 60, 0.5)

    assert playbook.run("--limit", "db1") > 0
    after = members(hosts)
    assert after.pop("db1") != before.pop("db1") and after == before
    assert hosts.wait_redundant() is db2
    playbook.assert_changes_nothing()
    hosts.assert_nothing_lost()


@pytest.mark.parametrize("server", ("mariadb", "postgresql"))
def test_an_upgrade_rolls(hosts, tmp_path, server):
    playbook = Playbook(hosts, tmp_path, server)
    debs = packages(RELEASES[-1]).tree + "/build/deb"
    systems.download(base(server), "--no-install-recommends ./mha4rdb_*.deb ./mha4rdb-client_*.deb", debs)
    db1, db2, arb = begin(playbook)
    assert_refuses_the_wrong_order(playbook)
    for host in hosts.all:
        shutil.copytree(debs, host.root + "/srv/old", ignore=shutil.ignore_patterns("trees"))
        own = {None: "./mha4rdb-arbiter_*", "mariadb": "./mha4rdb_*", "postgresql": "./mha4rdb_* ./mha4rdb-postgresql*"}[host.server]
        host.shell("cd /srv/old; apt-get install -q -y --no-install-recommends ./mha4rdb-client_* " + own)
    hosts.set_up(db1, db2, arb)
    for host in hosts.all:
        host.shell("mhactl job on")
    hosts.wait_redundant()
    hosts.start_application()
    playbook.assert_changes_nothing()
    old, epoch, server_pid = playbook.state(), db1.status()["primary"]["epoch"], db2.server_pid()

    # The arbiter's queue is slow to start, and the replica's must wait for it.
    arb.write("/etc/systemd/system/mha4rdb-jobs@.service.d/slow.conf", "[Service]\nExecStartPre=/bin/sleep 30\n")
    arb.shell("systemctl daemon-reload")
    started = time_of(arb, "mha4rdb-jobs@shop", "ActiveEnter")
    # The replica's new agent does not start: the primary is not touched.
    db2.write("/etc/systemd/system/mha4rdb-agent.service.d/broken.conf", "[Service]\nType=simple\nExecStart=\nExecStart=/bin/sleep infinity\n")
    db2.shell("systemctl daemon-reload")
    status, _changes, said = playbook.start(mha4rdb_upgrade=True, mha4rdb_wait_s=20)
    assert status != 0 and "agent.sock" in said.rsplit("Wait until any one member may fail", 1)[1], said[-5000:]
    assert started < time_of(arb, "mha4rdb-jobs@shop", "ActiveEnter") < time_of(db2, "mha4rdb-jobs", "ActiveExit")
    now = playbook.state()
    assert now["db1"] == old["db1"] and now["db2"] != old["db2"] and now["arb"] != old["arb"]
    playbook.assert_refuses("not redundant", mha4rdb_upgrade=True, mha4rdb_wait_s=1)
    db2.shell("rm /etc/systemd/system/mha4rdb-agent.service.d/broken.conf; systemctl daemon-reload; systemctl restart mha4rdb-agent")
    assert hosts.wait_redundant() is db1 and db1.status()["primary"]["epoch"] == epoch

    # A new arbiter joins last, or it would get the cluster's key.
    del playbook.inventory["arb"]
    playbook.variables["mha4rdb_arbiter"] = "arb2"
    arb2 = playbook.add("arb2", 15, mha4rdb_replaces="arb")
    assert playbook.run(mha4rdb_upgrade=True) > 0
    db2.shell("mhactl status --redundant")
    assert db2.read("/etc/mha4rdb/shop.key") == arb.read("/etc/mha4rdb/shop.key") != arb2.read("/etc/mha4rdb/shop.key")
    for host in (db1, db2):
        said = host.shell("setpriv --reuid=mha4rdb --regid=mha4rdb --clear-groups /usr/libexec/mha4rdb/path/systemctl start %s 2>&1" % host.unit)
        assert "polkit" not in said
    hosts.destroy(arb)
    arb2.shell("mhactl job on")
    assert hosts.primary() is db2 and db2.server_pid() == server_pid
    wait_for("today's level is in force", lambda: db2.status()["feature_level"] == newest_level(TODAY), 60, 0.5)
    for host in hosts.all:
        mhactl, program = (line.split()[1] for line in host.shell("mhactl version").splitlines())
        assert mhactl == program == host.shell("dpkg-deb --field /srv/mha4rdb/mha4rdb-client_*.deb Version").strip()
    playbook.assert_changes_nothing(mha4rdb_upgrade=True)

    # Packages that were installed without the role.
    db1.shell("apt-get install -q -y --reinstall mha4rdb")
    before = playbook.state()
    assert playbook.run("--check", mha4rdb_upgrade=True) == 1 and playbook.state() == before
    assert playbook.run(mha4rdb_upgrade=True) == 1
    assert [name for name, state in playbook.state().items() if state != before[name]] == ["db1"]
    hosts.assert_nothing_lost()
