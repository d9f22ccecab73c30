"""What is set for other clients of PostgreSQL does not reach the dbworker's sessions."""

import pytest
from postgresql_server import REPLICATION_USER
from clients import wait_for
from test_check_postgresql import node, primary, standby  # noqa: F401

pytestmark = pytest.mark.kinds("postgresql")


def test_a_standby_is_checked_whatever_the_isolation_level(primary, standby):  # noqa: F811
    """No standby runs a query at the level serializable."""
    primary.server.query(f"ALTER ROLE {REPLICATION_USER} SET default_transaction_isolation = serializable")
    wait_for(lambda: "serializable" in standby.server.value(f"(SELECT concat(rolconfig) FROM pg_roles WHERE rolname = '{REPLICATION_USER}')"))
    assert [finding for finding in standby.look() if finding["fatal"]] == []
