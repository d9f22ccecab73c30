"""A rebuild leaves no password in a log of either server."""

import pytest

from node import diverge
from sql_server import AGENT_PASSWORD, REPLICATION_PASSWORD


@pytest.mark.full
def test_no_password_is_logged(pair):
    primary, replica = pair
    diverge(replica)
    for node in pair:
        node.server.log_every_statement()
    job = replica.receive(primary, rate_mb=1).copying()
    if replica.kind == "mysql":  # mariadb-backup logs in without a password
        running = str(replica.server.query("SHOW FULL PROCESSLIST"))
        assert "CLONE INSTANCE" in running and REPLICATION_PASSWORD not in running, running
    job.done()
    assert replica.server.logs_with("CLONE INSTANCE") if replica.kind == "mysql" else primary.server.logs_with("BACKUP STAGE")
    for node in pair:
        assert node.server.logs_with(REPLICATION_PASSWORD) == node.server.logs_with(AGENT_PASSWORD) == []
