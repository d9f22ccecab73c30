"""Mistakes of the first day: a file that was copied from the other node, a name with a typo, a wrong password. Each is named where it is looked
for, and none harms what runs on the host."""

import os

import pytest

from bed.cluster import sleep_ms
from bed.host import wait_for
from steps import rewrite, words

kinds = pytest.mark.parametrize("kind", ("mariadb", pytest.param("mysql", marks=pytest.mark.full)))


def check_file(node):
    host = node.host
    return host.run_command(host.program("mha4rdb-agent"), "-t", "-c", os.path.join(host.dir, "etc/agent.conf"))


@kinds
def test_a_wrong_password_at_the_first_start(make_cluster, kind):
    """The server runs before there is a cluster, and when the agent goes."""
    cluster = make_cluster(kind=kind)
    node = cluster.data[0]
    node.host.file("etc/db.password", "mistyped \n", cluster.run.users.agent, 0o600)
    assert "db.password: the password begins or ends with a space" in check_file(node).stderr
    node.host.start("database")
    wait_for("its server is there", lambda: os.path.exists(node.server.socket))
    cluster.start()
    wait_for("the status tells it", lambda: "ALTER USER" in words(cluster, node), 20)
    server = node.host.status("database")
    for _ in range(2):
        node.host.stop("agent")
        sleep_ms(500)
        assert node.host.status("database") == server, node.host.log("agent")[-2000:]
        node.host.start("agent")


def test_another_nodes_server(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin()
    replica = cluster.other(primary)
    rewrite(replica, 'host = "%s"' % replica.host.address, 'host = "%s"' % primary.host.address)
    result = check_file(replica)
    wrong = "%s gives %s as the address of its own server" % (replica.name, primary.host.address)
    assert result.returncode == 2 and "agent.conf:" in result.stderr and wrong in result.stderr, result
    replica.host.stop("agent")
    replica.host.start("agent")  # as after an upgrade: it goes on, and says so
    wait_for("the check names it", lambda: wrong in cluster.mhactl("check", node=primary).stdout, 20)
    cluster.wait_in_sync()  # only now: until the new agent has reported, the leader tells of the old one
    for node in cluster.data:
        result = cluster.mhactl("check", node=node)
        assert result.returncode == 1 and 'host = "%s"' % replica.host.address in result.stdout, result
    for arguments in (("--check",), ()):
        result = cluster.mhactl("switchover", *arguments, node=primary)
        assert result.returncode == 1 and wrong in result.stdout, result
    assert cluster.primary() is primary


def test_a_typo_in_the_clusters_name(make_cluster):
    cluster = make_cluster()
    primary = cluster.begin()
    replica = cluster.other(primary)
    for node in (primary, cluster.arbiter):
        result = cluster.mhactl("status", "--cluster", "shpo", node=node)
        assert result.returncode == 1 and not result.stdout and 'there is no cluster "shpo" here; there is "shop"' in result.stderr, result
    wait_for("it is redundant", lambda: cluster.mhactl("status", "--redundant", node=primary).returncode == 0, 10)
    replica.host.stop("agent")
    wait_for("monitoring hears that a member is out, and that clients can write",
             lambda: [cluster.mhactl("status", *more, node=primary).returncode for more in (["--redundant"], [])] == [1, 0], 10)
    rewrite(replica, 'cluster = "shop"', 'cluster = "shpo"')
    result = check_file(replica)
    for part in ('agent.conf: the configuration says cluster "shpo"', 'of cluster "shop"'):
        assert part in result.stderr
    assert result.returncode == 2 and "remove" not in result.stderr
    result = replica.host.run_command(replica.host.program("mha4rdb-agent"), "-c", os.path.join(replica.host.dir, "etc/agent.conf"))
    assert result.returncode == 2, "it is started again for ever"
