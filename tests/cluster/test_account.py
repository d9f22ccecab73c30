"""The agent loses access to its server: the password of its account is changed (a policy, a new secret store), or the account goes with a dump that
was loaded with its schema `mysql`, and the agents' files still have the old one. Nothing else is wrong: both servers run, clients can log in.

The status warns while there is time; a server that lets the agent in no more is left up, for the account can be mended nowhere else; and once it is
mended all goes on without a restart of anything."""

import os

import pytest

from bed import wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from steps import kill_database, words

ROTATE = "ALTER USER 'mha4rdb'@'localhost' IDENTIFIED BY 'rotated-1'"
kinds = pytest.mark.parametrize("kind", ("mariadb", pytest.param("mysql", marks=pytest.mark.full)))


def write_password(node, password):
    with open(os.path.join(node.host.dir, "etc/db.password"), "w") as f:
        f.write(password + "\n")


@kinds
def test_it_is_refused_while_no_replica_is_there(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    primary = cluster.begin()
    primary.server.query(ROTATE)
    wait_for("the status warns", lambda: "ALTER USER" in words(cluster, primary), 20)
    cluster.wait_acknowledged(wire.now_ns())  # and all goes on

    replica = cluster.other(primary)
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 60)
    kill_database(primary)
    wait_for("the server is refused to the agent", lambda: "ALTER USER" in cluster.mhactl("status", node=primary).stdout, 20)
    assert "although the primary accepts writes" not in cluster.mhactl("check", node=primary).stdout
    server = primary.host.status("database")
    for _ in range(50):
        assert primary.host.status("database") == server, "it was ended: nobody can mend the account"
        sleep_ms(100)
    write_password(primary, "rotated-1")
    cluster.wait_acknowledged(wire.now_ns(), 30)
