"""PgBouncer in front of the virtual IP, with the settings of docs/clients.md."""

import contextlib
import threading
import time

import psycopg2
import pytest

from bed import postgresql, wire
from bed.host import wait_for
from bed.server import APP_USER, SCHEMA
from bed.settings import VIP
from steps import kill_database, switch_over
from test_gate import documented

RETRY_S = 15  # PgBouncer's own server_login_retry


@pytest.mark.full
@pytest.mark.parametrize("mode", ("session", "transaction"))
def test_its_clients_wait_no_longer_than_others(make_cluster, mode):
    """Every change of primary refuses a login, after which it would leave the server alone for RETRY_S."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    cluster.begin(pace_ms=20)
    app, uid = cluster.client, cluster.run.users.client
    text, = documented("ini", "clients.md")
    assert VIP in text
    sockets = app.directory("pgbouncer", uid)
    users = app.file("etc/users.txt", '"%s" "%s"\n' % (APP_USER, cluster.app_password))
    text += "unix_socket_dir = %s\nlisten_port = %d\nauth_type = plain\nauth_file = %s\n" % (sockets, wire.POSTGRESQL_PORT, users)
    text += "pool_mode = %s\n" % mode
    app.service("pgbouncer", postgresql.not_as_root(cluster.run) + ["/usr/sbin/pgbouncer", app.file("etc/pgbouncer.ini", text)], uid)
    app.start("pgbouncer")

    acknowledged = set()

    def connect(timeout_s):
        return postgresql.connect(timeout_s, host=sockets, user=APP_USER, password=cluster.app_password, dbname="postgres")

    def commits(timeout_s, connection=None):
        with contextlib.suppress(psycopg2.Error, TimeoutError):
            key = -wire.now_ns()
            postgresql.run_all(connection or connect(timeout_s), ["INSERT INTO %s.writes VALUES (%d, 0, 'pooled')" % (SCHEMA, key)])
            acknowledged.add(key)
            return True
        return False

    def keep_asking():
        while not over.is_set():
            commits(1)
            over.wait(0.02)

    over = threading.Event()
    client = threading.Thread(target=keep_asking)
    client.start()
    try:
        for act in (switch_over, lambda cluster: kill_database(cluster.primary()), lambda cluster: cluster.primary().power_off()):
            cluster.wait_in_sync(60)
            wait_for("it passes commits on", lambda: commits(5), 30)
            old = cluster.primary()
            idle = connect(5)
            idle.cursor().execute("SELECT 1")
            act(cluster)
            cluster.wait_primary(60, but=old)
            cluster.wait_acknowledged(wire.now_ns(), 60)
            served = time.monotonic()
            wait_for("it passes commits on again", lambda: commits(5), 2 * RETRY_S)
            assert time.monotonic() - served < RETRY_S / 3
            assert commits(5, idle) == (mode == "transaction")
    finally:
        over.set()
        client.join()
    assert acknowledged <= {row["k"] for row in postgresql.run_all(connect(5), ["SELECT k FROM %s.writes" % SCHEMA])}
