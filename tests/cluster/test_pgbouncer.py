"""PgBouncer in front of the virtual IP, with the settings of docs/monitoring.md."""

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
def test_its_clients_wait_no_longer_than_others(make_cluster):
    """Every change of primary refuses a login, after which it would leave the server alone for RETRY_S."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    cluster.begin(pace_ms=20)
    app, uid = cluster.client, cluster.run.users.client
    text, = documented("ini")
    assert VIP in text
    sockets = app.directory("pgbouncer", uid)
    users = app.file("etc/users.txt", '"%s" "%s"\n' % (APP_USER, cluster.app_password))
    text += "unix_socket_dir = %s\nlisten_port = %d\nauth_type = plain\nauth_file = %s\n" % (sockets, wire.POSTGRESQL_PORT, users)
    app.service("pgbouncer", postgresql.not_as_root(cluster.run) + ["/usr/sbin/pgbouncer", app.file("etc/pgbouncer.ini", text)], uid)
    app.start("pgbouncer")

    def commits(timeout_s):
        with contextlib.suppress(psycopg2.Error, TimeoutError):
            connection = postgresql.connect(timeout_s, host=sockets, user=APP_USER, password=cluster.app_password, dbname="postgres")
            postgresql.run_all(connection, ["INSERT INTO %s.writes VALUES (%d, 0, 'pooled')" % (SCHEMA, -wire.now_ns())])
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
        for act in (switch_over, lambda cluster: kill_database(cluster.primary())):
            cluster.wait_in_sync(60)
            wait_for("it passes commits on", lambda: commits(5), 30)
            old = cluster.primary()
            act(cluster)
            cluster.wait_primary(60, but=old)
            cluster.wait_acknowledged(wire.now_ns(), 60)
            served = time.monotonic()
            wait_for("it passes commits on again", lambda: commits(5), 2 * RETRY_S)
            assert time.monotonic() - served < RETRY_S / 3
    finally:
        over.set()
        client.join()
