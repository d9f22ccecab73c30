"""What the cluster keeps in MariaDB and MySQL: the members' replication accounts, and its tables."""

import subprocess

from bed import wire
from bed.host import wait_for
from members import listed, member
from scenario import scenario
from steps import fail_over, history, switch_over

BINLOG_ONLY = {"postgresql": "is about MariaDB and MySQL"}


@scenario("M1", "a third host joins without an account, and the replica in the sync set loses power",
          without={"3": "has three", **BINLOG_ONLY}, profile="wan")
def test_a_member_without_an_account(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    third = cluster.add_data_host("db3", ["db1", "db2", "db3"])
    third.start()
    wait_for("it presents itself", lambda: [s for s in listed(cluster, primary)["strangers"] if s["let_in_by"] == "add"], 30)
    added = member(cluster, "add", "db3")
    assert added.returncode == 0, added
    cluster.wait_in_sync(150)
    for node in (primary, replica):
        wait_for("%s has its account" % node.name, lambda: node.server.has_user(node.server.replication_user("db3")), 20)
    removed = member(cluster, "remove", "arb")
    assert removed.returncode == 0, removed
    cluster.arbiter.power_off()

    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 30, count=20)
    cluster.wait_in_sync(60, least=2)
    assert cluster.primary() is primary
    replica.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


def client(program, node, *arguments, text=None):
    command = [program, "--no-defaults", "--user=root", "--socket=" + node.server.socket, *arguments]
    return subprocess.run(command, input=text, text=True, capture_output=True, check=True).stdout


@scenario("M2", "a dump replaces the cluster's own tables: an old one, then another cluster's", without=BINLOG_ONLY, profile="wan")
def test_our_tables_come_back_with_a_dump(cluster):
    first = cluster.begin()
    old = client("mariadb-dump", first, "--databases", "mha4rdb")
    foreign = old + "INSERT INTO epoch (epoch, node) VALUES (900, 'elsewhere');\n"
    result = switch_over(cluster)
    assert result.returncode == 0, result
    second = cluster.wait_primary(30, but=first)
    cluster.wait_in_sync(60)
    changes = len(history(cluster))

    client("mariadb", second, text=old)
    epoch = cluster.known_status()["history"][-1]["epoch"]
    for node in cluster.data:
        wait_for("%s has the record again" % node.name, lambda: node.server.query("SELECT 1 FROM mha4rdb.epoch WHERE epoch = %d" % epoch), 30)
    cluster.wait_in_sync(60)
    assert len(history(cluster)) == changes

    client("mariadb", second, text=foreign)
    fail_over(cluster, lambda node: node.power_off(), 60)
    second.power_on()
    cluster.wait_in_sync(120)
    assert cluster.judge() == []
