"""During mhactl maintenance the database server is the operator's to stop, upgrade and start."""

import time

import pytest

from machines import wait_for

# By server: its package, a query that is true while it is fenced, and its unit.
SERVERS = {
    "mariadb": ("mariadb-server", "SELECT @@read_only", "mariadb"),
    "postgresql": ("postgresql-$(ls /usr/lib/postgresql)", "SELECT pg_is_in_recovery()::int", "postgresql@$(ls /usr/lib/postgresql)-main"),
}
WATCH_S = 3  # outside maintenance, the agent tries to start a server every second


def health(host):
    return next((node["health"] for node in (host.status() or {}).get("nodes", ()) if node["self"]), None)


def assert_stays_stopped(host, unit):
    host.shell("mhactl status --wait 60")
    wait_for("its agent has seen it stopped", lambda: health(host) == "stopped for maintenance", 30, 0.2)
    end = time.monotonic() + WATCH_S
    while time.monotonic() < end:
        assert host.shell("systemctl show --value -p ActiveState " + unit).strip() == "inactive"


@pytest.mark.parametrize("server", SERVERS)
def test_the_server_is_left_alone(hosts, server):
    package, is_fenced, unit = SERVERS[server]
    db1, db2, _ = hosts.cluster(server)
    db2.shell("mhactl maintenance db2 on --reason 'new disks %s' && systemctl stop %s" % ("é" * 200, unit))
    assert_stays_stopped(db2, unit)
    status = db1.shell("mhactl status")
    print(status)
    assert "db2: new disks é" in status and "éé...\n" in status
    assert db1.status()["asides"][0]["note"].startswith("new disks")
    assert "stopped for maintenance" in db1.shell("mhactl check")

    db2.shell("systemctl restart mha4rdb-agent")
    assert_stays_stopped(db2, unit)
    db2.power_off()
    db2.boot()
    assert_stays_stopped(db2, unit)

    db2.shell("systemctl start " + unit)
    wait_for("its agent has seen it running", lambda: health(db2) == "ok", 60, 0.2)
    assert db2.sql(is_fenced).strip() == "1"
    print(db2.shell("dpkg-reconfigure -f noninteractive " + package))  # runs the scripts of an upgrade
    db2.shell("systemctl stop " + unit)
    assert_stays_stopped(db2, unit)
    assert "being killed" not in db2.shell("journalctl -u mha4rdb-agent")

    db1.shell("mhactl maintenance db2 off && mhactl status --redundant --wait 120 && mhactl switchover")
    hosts.assert_nothing_lost()
