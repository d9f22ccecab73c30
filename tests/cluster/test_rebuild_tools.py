"""What a rebuild needs on a host is missed by `mhactl check`, long before there is one. MariaDB's backup programs: test_operator.py."""

import os
import re
import shutil

import pytest

from bed import mysql, postgresql
from bed.host import wait_for
from test_operator import check, without_program

pytestmark = pytest.mark.full
# PostgreSQL's tools are looked for where distributions put them.
KINDS = ("mariadb", "mysql") + (() if os.environ.get("MHA_POSTGRESQL") else ("postgresql",))


def found(cluster):
    return [f for f in check(cluster, cluster.primary()) if f["subject"] == "rebuild"]


def redundant(cluster):
    return cluster.mhactl("status", "--redundant", node=cluster.primary())


@pytest.mark.parametrize("kind", KINDS)
def test_a_program_that_is_missing(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan")
    replica = cluster.other(cluster.begin(writer=False))
    path = {"mariadb": lambda: shutil.which("mariadb-binlog"), "mysql": lambda: os.path.join(mysql.prefix(), "bin/mysqlbinlog"),
            "postgresql": lambda: postgresql.tool("pg_waldump")}[kind]()
    assert found(cluster) == []
    with without_program(replica, path):
        finding, = found(cluster)
        assert (finding["name"], finding["node"], finding["fatal"]) == ("rebuild-program", replica.name, False)
        assert os.path.basename(path) + " is not installed" in finding["problem"]
        wait_for("the status shows it", lambda: os.path.basename(path) in redundant(cluster).stdout, 60, 1)
        assert redundant(cluster).returncode == 1
    assert found(cluster) == [] and redundant(cluster).returncode == 0


def test_a_socket_that_nobody_listens_on(make_cluster):
    """Its file stays. The bed's units have the names of their sockets, as the packages' have."""
    cluster = make_cluster(profile="wan")
    replica = cluster.other(cluster.begin(writer=False))
    for unit in ("donate", "receive"):
        replica.host.stop(unit)
        assert os.path.exists(os.path.join(replica.host.dir, "rebuild", unit + ".sock"))
        finding, = found(cluster)
        assert (finding["name"], finding["node"]) == ("rebuild-socket", replica.name)
        replica.host.start(re.match(r"systemctl enable --now (\w+)\.socket", finding["remedy"])[1])
        wait_for("it is gone", lambda: not found(cluster), 10)
