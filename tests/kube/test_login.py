"""The application's login is tried as an application makes it: over the network, on every pod."""

import json

import pytest

from kubebed import wait_for
from test_pod import PROGRAM, as_superuser

pytestmark = pytest.mark.full


def notes(db):
    reports = db.space.get("configmaps", db.name + "-reports")["data"]
    return {pod: note for pod, report in reports.items() if (note := json.loads(report)["notes"].get("application"))}


def shut_out_the_network(db, pod, shut):
    """Sessions that are open stay, so replication goes on."""
    if db.engine == "postgresql":
        rules, line = db.path(pod, "/etc/mha4rdb/pg_hba.conf"), "host all app all reject\n"
        rules.write_text(line * shut + rules.read_text().replace(line, ""))
        as_superuser(db, pod, "SELECT pg_reload_conf()")
    else:
        as_superuser(db, pod, "SET GLOBAL require_secure_transport = %d" % shut)


def test_a_server_that_takes_the_login_only_on_its_socket(space, engine):
    db = space.database(engine, replicas=2, tls={"enabled": engine == "postgresql"})  # with TLS, the others' setting shuts nobody out
    db.wait_healthy()
    primary, (replica,), cause = db.primary(), db.replicas(), "rejects connection" if engine == "postgresql" else "insecure transport"
    if engine == "mysql":  # empties the cache of caching_sha2_password
        as_superuser(db, primary, "FLUSH LOCAL PRIVILEGES")
    db.exec(primary, PROGRAM, "application", "check")
    assert not notes(db)

    shut_out_the_network(db, replica, True)
    shut_out_the_network(db, primary, True)
    db.wait_condition("Ready", "False", cause, 40)
    wait_for("the replica says so too", lambda: cause in notes(db).get(replica, ""), 30, 0.5)
    shut_out_the_network(db, replica, False)
    shut_out_the_network(db, primary, False)
    wait_for("the notes are gone", lambda: not notes(db), 60, 0.5)

    # A login is not enough.
    read_only = "ALTER DATABASE app SET default_transaction_read_only = %s" if engine == "postgresql" else "SET GLOBAL transaction_read_only = %s"
    as_superuser(db, primary, read_only % "ON")
    db.wait_condition("Ready", "False", "its sessions start read-only", 40)
    as_superuser(db, primary, read_only % "OFF")
    db.wait_condition("Ready", timeout_s=60)
    wait_for("the notes are gone", lambda: not notes(db), 60, 0.5)

    # A password that the primary has not set is no fault of the replica.
    space.patch("secrets", "shop-app", {"stringData": {"password": "new"}})
    space.patch("pods", replica, {"metadata": {"annotations": {"touched": "yes"}}})  # or the kubelet takes a minute
    wait_for("the replica has it", lambda: db.path(replica, "/mha4rdb-input/application/password").read_text() == "new", 90, 0.2)
    assert db.exec(replica, PROGRAM, "application", "check", check=False).returncode in (0, 3)
    assert not notes(db)
