"""A copy from a donor that demands TLS, has none, or is not who it should be."""

import os
import subprocess

import pytest

from authority import Authority
from node import fill, values
from sql_server import SERVER_UID, give
from test_verified import put


# MySQL's client library takes TLS wherever it is offered, whatever is configured.
PREFERS_TLS = "LIBMYSQL_PLUGIN_DIR" in os.environ
DEMANDS = ["ALTER USER mha4rdb_standby@'%' REQUIRE SSL", "SET GLOBAL require_secure_transport = ON"]


def refused_without_tls(primary, replica):
    if PREFERS_TLS:
        return
    before = values(replica)
    why = replica.receive(primary).failed()
    assert "127.0.0.1" in why and "replication_tls = true" in why, why
    assert values(replica) == before and not replica.unfinished()


@pytest.mark.kinds("mysql")
@pytest.mark.parametrize("demand", DEMANDS)
@pytest.mark.parametrize("rate_mb", [0, 20])
@pytest.mark.full
def test_a_donor_that_demands_tls(pair, demand, rate_mb):
    """Directly and through the relay. Without replication_tls that is said before anything is given up."""
    primary, replica = pair
    with primary.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        c.execute(demand)
    refused_without_tls(primary, replica)
    replica.receive(primary, tls=True, rate_mb=rate_mb).done()
    assert values(replica) == values(primary)
    # TLS is what it came by: without it the account cannot, and the server was asked over it
    seen = replica.server.query("SELECT STATE AS s, ERROR_NO AS e FROM performance_schema.clone_status")[0]
    assert seen == {"s": "Completed", "e": 0}


def demand_tls(node):
    """MariaDB has no certificate of its own."""
    paths = [os.path.join(node.server.dir, name) for name in ("key.pem", "cert.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=n1",
                    "-keyout", paths[0], "-out", paths[1]],
                   check=True, capture_output=True)
    for path in paths:
        give(path, SERVER_UID)
    node.server.stop()
    node.server.options += [f"--ssl-key={paths[0]}", f"--ssl-cert={paths[1]}", "--read-only=0"]
    node.server.start()
    node.server.query("ALTER USER mha4rdb_standby@'%' REQUIRE SSL")


@pytest.mark.kinds("mariadb")
def test_mariadb_demands_tls(pair):
    """The stream comes over the cluster's own connection; what the donor holds is asked of its server."""
    primary, replica = pair
    demand_tls(primary)
    refused_without_tls(primary, replica)
    replica.receive(primary, tls=True).done()
    assert values(replica) == values(primary)


@pytest.mark.full
def test_tls_is_configured_and_the_donor_has_none(pair):
    primary, replica = pair
    primary.server.stop()
    primary.server.start("--tls-version=" if primary.kind == "mysql" else "--skip-ssl")  # MariaDB makes its own certificate from 11.4 on
    before = values(replica)
    why = replica.receive(primary, tls=True).failed()
    assert "TLS" in why or "SSL" in why, why
    assert "replication_tls" in why, why
    assert values(replica) == before and not replica.unfinished()


@pytest.mark.kinds("mysql")
@pytest.mark.full
def test_the_donors_name_is_verified_just_before_the_clone(make_node):
    """CLONE itself would take any certificate of the CA."""
    authority = Authority()
    primary, replica, donor = make_node(1), make_node(2), make_node(3)
    ca_file = put(donor.server, "ca.pem", authority.pem, 0o644)

    def certify(name):
        pem = put(donor.server, "server.pem", authority.issue(name))
        donor.server.query("SET GLOBAL ssl_ca = %s, GLOBAL ssl_cert = %s, GLOBAL ssl_key = %s", ca_file, pem, pem)
        donor.server.query("ALTER INSTANCE RELOAD TLS")

    primary.open()
    fill(primary, 2)
    replica.follow(primary)
    replica.caught_up(primary)
    replica.stop_following()
    certify(donor.server.host)
    job = replica.receive(donor, known=primary.position(), tls=True, ca_file=ca_file)
    job.wait_logged("waiting for the donor")
    certify("192.0.2.1")
    donor.follow(primary)
    assert "certificate" in job.failed()
    assert values(replica) == values(primary) and not replica.unfinished()
