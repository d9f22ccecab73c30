"""The remedies that `mhactl check` prints where servers of PostgreSQL differ from each other. Those for one server are tried in
tests/db/test_check_postgresql.py."""

import os
import subprocess

import pytest

from bed.host import wait_for
from cures import expect_better, look


def restart(cluster, node):
    started = node.server.value("SELECT pg_postmaster_start_time()")
    node.host.stop("database")
    wait_for("its agent has started it", lambda: node.server.answers() and node.server.value("SELECT pg_postmaster_start_time()") != started, 60)
    cluster.wait_in_sync(60)


@pytest.mark.full
def test_a_limit_that_differs(make_cluster):
    """Raised on the standby alone, which is the right order: the primary would not follow it after a switchover."""
    cluster = make_cluster(kind="postgresql")
    primary = cluster.begin()
    standby = cluster.other(primary)
    before = look(cluster, primary)
    assert {name for name, _node, _subject in before} <= {"guard-missing", "setting"}
    standby.server.query("ALTER SYSTEM SET max_prepared_transactions = 7")
    restart(cluster, standby)
    key = ("limit-smaller", primary.name, "max_prepared_transactions")
    finding = wait_for("it is found", lambda: look(cluster, primary).get(key), 30, 0.5)
    statement, _, then = finding["remedy"].partition("   ")
    assert "mhactl switchover" in then and not finding["fatal"]
    primary.server.query(statement)
    assert cluster.mhactl("switchover", node=primary).returncode == 0
    expect_better(cluster, primary, before, [key])
    assert primary.server.standby() and primary.server.variable("max_prepared_transactions") == "7"
    assert cluster.judge() == []


@pytest.mark.full
@pytest.mark.skipif(not os.path.exists("/usr/share/i18n/locales/fr_FR"), reason="needs the package locales")
def test_the_line_for_pg_hba_from_a_french_server(make_cluster):
    """Its refusal has the standby's address on a second line."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    locales = cluster.client.directory("locales", 0)
    subprocess.run(["localedef", "-i", "fr_FR", "-f", "UTF-8", os.path.join(locales, "fr_FR.UTF-8")], check=True)
    for node in cluster.data:
        node.server.environment = {"LOCPATH": locales, "LANG": "fr_FR.UTF-8"}
        node.server.write_service(node.server.before_start)
        node.server.configure("lc_messages = 'fr_FR.UTF-8'\n")
    primary = cluster.begin(writer=False)
    standby = cluster.other(primary)
    with open(os.path.join(primary.host.dir, "etc/pg_hba.conf")) as f:
        rules = "".join(line for line in f if "mha4rdb_replication" not in line)
    primary.host.file("etc/pg_hba.conf", rules)
    primary.server.set()
    said = cluster.mhactl("check", node=standby).stdout
    assert '"mha4rdb_replication" %s/32 scram-sha-256' % standby.host.address in said, said
