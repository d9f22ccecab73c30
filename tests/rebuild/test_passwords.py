"""A rebuild leaves no password in a log of either server."""

import pytest

from clients import wait_for
from node import diverge
from sql_server import AGENT_PASSWORD, REPLICATION_PASSWORD


def running(cursor):
    cursor.execute("SHOW FULL PROCESSLIST")
    statements = str(cursor.fetchall())
    assert REPLICATION_PASSWORD not in statements
    return statements


@pytest.mark.full
def test_no_password_is_logged(pair):
    primary, replica = pair
    diverge(replica)
    for node in pair:
        node.server.log_every_statement()
    with replica.server.root() as cursor:  # beforehand: setting offline_mode ends a login that is under way
        job = replica.receive(primary, rate_mb=1)
        if replica.kind == "mysql":  # mariadb-backup logs in without a password
            wait_for(lambda: "CLONE INSTANCE" in running(cursor), every_s=0)  # it shows only until the old data is dropped
            job.copying()
            running(cursor)
    job.done()
    assert replica.server.logs_with("CLONE INSTANCE") if replica.kind == "mysql" else primary.server.logs_with("BACKUP STAGE")
    for node in pair:
        assert node.server.logs_with(REPLICATION_PASSWORD) == node.server.logs_with(AGENT_PASSWORD) == []
