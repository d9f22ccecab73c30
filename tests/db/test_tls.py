"""What goes over the network to a server without TLS, as a relay in between sees it."""

import os

import pytest

from relay import Relay
from sql_server import REPLICATION_PASSWORD
from test_replica import with_certificate

pytestmark = pytest.mark.kinds("mariadb", "mysql")
WITHOUT_TLS = {"mariadb": "--skip-ssl", "mysql": "--tls-version="}


@pytest.fixture
def relay(make_server, kind):
    """To a server that has just started: MySQL's does not know the accounts' passwords yet, and asks for them."""
    relay = Relay(make_server(1, WITHOUT_TLS[kind]))
    yield relay
    relay.listener.close()


def receives_by_tls(server):
    return [value for name, value in server.query("SHOW REPLICA STATUS")[0].items() if name.endswith("_SSL_Allowed")] == ["Yes"]


def check(worker, relay):
    """The names of what is found at the source."""
    worker.up()
    found = worker.ask("check", source_host=relay.host, source_port=relay.port)["findings"]
    return {f["name"] for f in found if str(relay.port) in f["problem"]}


def test_no_login_without_tls_where_it_is_demanded(make_server, make_worker, relay):
    worker = make_worker(make_server(2), replication_tls="true")
    found = check(worker, relay)
    assert REPLICATION_PASSWORD.encode() not in relay.sent
    assert found == {"replication-tls"}
    # A login that breaks off would count against this host. MySQL's library completes it; with MariaDB's it is refused.
    if "LIBMYSQL_PLUGIN_DIR" in os.environ:
        assert b"mha4rdb_" in relay.sent
    else:
        with open(relay.server.log, errors="replace") as log:
            assert "(using password: NO)" in log.read()


def test_a_replica_that_receives_changes_over(make_server, make_worker):
    """When the agent is restarted with replication_tls = true, nothing has stopped its receiver before."""
    source, replica = (with_certificate(make_server(n, start=False)) for n in (1, 2))
    worker = make_worker(replica)
    worker.up()
    worker.follow(source, 3)
    assert not receives_by_tls(replica)
    worker.end()
    worker = make_worker(replica, replication_tls="true")
    worker.up()
    worker.follow(source, 3)
    assert receives_by_tls(replica)


def test_a_refused_login_is_not_repeated_in_clear_text(make_server, make_worker, relay):
    """It could be one that takes TLS alone."""
    relay.server.set_password("mha4rdb_n2@'%'", "another")
    found = check(make_worker(make_server(2)), relay)
    assert REPLICATION_PASSWORD.encode() not in relay.sent
    assert b"mha4rdb_n2" in relay.sent and found == {"replication-login"}
