"""`mhactl check` compares the settings of the members' servers, and its remedies make them agree."""

import pytest

from bed.host import wait_for
from bed.paste import Operator
from cures import expect_better, look
from test_remedies_postgresql import restart

pytestmark = pytest.mark.full


def new_findings(cluster, asked, before, expected):
    wait_for("%s are found" % sorted(expected), lambda: expected <= set(look(cluster, asked)), 60, 0.5)
    found = {key: finding for key, finding in look(cluster, asked).items() if key not in before}
    assert set(found) == expected
    assert {key for key in found if found[key]["fatal"]} == {key for key in expected if key[2] in ("bind_address", "listen_addresses")}
    return found


@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_a_replica_that_differs(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan")
    primary = cluster.begin()
    replica, operator = cluster.other(primary), Operator(cluster, primary)
    before = look(cluster, primary)
    assert "settings-differ" not in {name for name, _node, _subject in before}
    for line in ("sql_mode = ANSI_QUOTES", "max_connections = 77", "bind_address = " + replica.host.address):
        operator.configure_server(replica, "[mysqld] " + line)
    operator.restart(replica)
    found = new_findings(cluster, primary, before, {("settings-differ", replica.name, "sql_mode"), ("setting", replica.name, "bind_address"),
                                                    ("settings-differ", replica.name, "max_connections")})
    assert "77, and 400 on " + primary.name in found["settings-differ", replica.name, "max_connections"]["problem"]
    for finding in found.values():
        operator.carry_out(finding, restart=False)
    operator.restart_servers()
    expect_better(cluster, primary, before, found)
    assert cluster.judge() == []


def test_a_standby_that_differs(make_cluster):
    cluster = make_cluster(kind="postgresql", profile="wan")
    primary = cluster.begin()
    standby = cluster.other(primary)
    before = look(cluster, primary)
    assert "settings-differ" not in {name for name, _node, _subject in before}
    different = {"TimeZone": "Asia/Kathmandu", "wal_level": "logical", "archive_mode": "always", "archive_command": "true secret"}
    standby.server.query(*["ALTER SYSTEM SET %s = '%s'" % item for item in {**different, "listen_addresses": standby.host.address}.items()])
    restart(cluster, standby)
    found = new_findings(cluster, primary, before,
                         {("setting", standby.name, "listen_addresses"), *(("settings-differ", standby.name, name) for name in different)})
    assert "secret" not in str(found)
    for finding in found.values():
        if finding["subject"] != "archive_command":  # it no longer counts without archive_mode
            standby.server.query(*finding["remedy"].partition("   ")[0].split("; "))
    restart(cluster, standby)
    expect_better(cluster, primary, before, found)
    assert cluster.judge() == []


def test_only_our_replication_has_short_timeouts(make_cluster):
    """Both ends of a connection that breaks silently give it up long before the minute that subscribers and backups keep."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    primary = cluster.begin()
    standby = cluster.other(primary)
    assert [primary.server.value("SHOW wal_%s_timeout" % end) for end in ("sender", "receiver")] == ["1min", "1min"]

    def ports():
        return [row["client_port"] for row in primary.server.query("SELECT client_port FROM pg_stat_replication WHERE state = 'streaming'")]

    port, = ports()
    silenced = standby.host.run_command("nft", "-f", "-", input="""table ip bed {
        chain out { type filter hook output priority 0; tcp sport %d drop; }
        chain in { type filter hook input priority 0; tcp dport %d drop; }
    }
    """ % (port, port))
    assert silenced.returncode == 0, silenced
    wait_for("it streams by a new connection", lambda: ports() not in ([], [port]), 25)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
