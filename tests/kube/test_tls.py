"""TLS as clients see it: with full verification, through renewals and failovers, and while it is switched on and off."""

import base64
import contextlib
import json
import socket
import ssl
import struct
import tempfile
import threading
import time

import psycopg2
import pymysql
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from authority import PEM, Authority
from kubebed import ENGINES, stays, wait_for
from kubebed.api import holds
from kubebed.database import SQL_ERRORS, Database
from test_backup import CLAIM, backed_up

pytestmark = pytest.mark.full
ALL_ENGINES = [*ENGINES, "galera"]
BEGIN, END = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----\n"


@pytest.fixture(autouse=True)
def plain_by_default(monkeypatch):
    """libpq would take TLS where it is offered."""
    monkeypatch.setenv("PGSSLMODE", "disable")


class Verifying(Database):
    """Its connections verify the name, by the ConfigMap's CA as it is at that moment."""

    def authorities(self):
        return self.space.get("configmaps", self.name + "-ca")["data"]["ca.crt"]

    def connect(self, address=None, timeout_s=60, name=None):
        account = self.account()
        name = name or ("%s-0.%s-members.%s.svc" % (self.name, self.name, self.space.name) if address else account["host"])
        address, port = address or self.service(), int(account["port"])
        login = dict(host=name, port=port, user=account["username"], password=account["password"], database=account["database"])
        with tempfile.NamedTemporaryFile("w") as ca:
            print(self.authorities(), file=ca, flush=True)
            with self.kube.network():
                if self.engine == "postgresql":
                    connection = psycopg2.connect(**login, hostaddr=address, sslmode="verify-full", sslrootcert=ca.name, gssencmode="disable",
                                                  connect_timeout=10, tcp_user_timeout=timeout_s * 1000)
                    connection.autocommit = True
                    return connection
                connection = pymysql.connect(**login, ssl=ssl.create_default_context(cafile=ca.name), read_timeout=timeout_s, autocommit=True,
                                             defer_connect=True)
                try:
                    connection.connect(socket.create_connection((address, port), 10))
                except OSError as e:
                    raise pymysql.OperationalError(2003, str(e)) from None
        assert isinstance(connection._sock, ssl.SSLSocket)
        return connection

    def write(self):
        self.wait_sql("CREATE TABLE IF NOT EXISTS writes (k BIGINT PRIMARY KEY)")
        self.client = Reconnecting(self)
        self.clients.append(self.client)
        self.space.clients.append(self.client)
        self.client.wait_write()


class Reconnecting:
    """Writes each row over a new connection. .failures has those that were refused or broke."""

    def __init__(self, db):
        self.db, self.written, self.failures, self.stopped = db, [], [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.stopped.wait(0.3):
            key = time.time_ns()
            try:
                with contextlib.closing(self.db.connect(timeout_s=15)) as connection:
                    connection.cursor().execute("INSERT INTO writes (k) VALUES (%d)" % key)
                    self.written.append((key,))
            except SQL_ERRORS as e:
                self.failures.append(e)

    def stop(self):
        self.stopped.set()
        self.thread.join(30)

    def rows(self):
        return list(self.written)

    def wait_write(self, timeout_s=90):
        begun = time.time_ns()
        wait_for("the client writes a row", lambda: self.written and self.written[-1][0] > begun, timeout_s, 0.1)


def start(space, engine, **spec):
    space.database(engine, **spec)
    db = Verifying(space, engine)
    db.wait_healthy(150)
    db.write()
    return db


def presented(db):
    """The serial numbers of the servers' certificates."""
    def ask(address):
        if db.engine != "postgresql":
            with contextlib.closing(db.connect(address)) as connection:
                return connection._sock.getpeercert(True)
        with db.kube.network(), socket.create_connection((address, 5432), 10) as plain:
            plain.sendall(struct.pack("!II", 8, 80877103))
            assert plain.recv(1) == b"S"
            with ssl._create_unverified_context().wrap_socket(plain) as secure:
                return secure.getpeercert(True)
    return {x509.load_der_x509_certificate(ask(db.address(pod))).serial_number for pod in db.pods()}


def hurry(db, *pods):
    """A kubelet brings a pod's Secrets up to date when the pod changes, and otherwise about once a minute."""
    for pod in pods or db.pods():
        db.space.patch("pods", pod, {"metadata": {"annotations": {"hurry": str(time.time())}}})


def hurry_until(db, what, reached):
    wait_for(what, lambda: reached() or hurry(db), 90, 2)


def issue(space, issuer, root, *more_names, key=None, members=True, days=90):
    """The data of a Secret as cert-manager writes it, and the certificate's serial number."""
    names = ["shop-primary.%s.svc" % space.name, *["*.shop-members.%s.svc" % space.name] * members, *more_names]
    key_text, rest = issuer.issue(*names, key=key, days=days).split(BEGIN)
    if key:
        key_text = key.private_bytes(PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()).decode()
    data = {"tls.crt": BEGIN + rest + (issuer.pem if issuer is not root else ""), "tls.key": key_text, "ca.crt": root.pem}
    return data, x509.load_pem_x509_certificate((BEGIN + rest).encode()).serial_number


def store(space, data):
    space.apply("secrets", {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "shop-tls"}, "type": "kubernetes.io/tls",
                            "data": {name: base64.b64encode(text.encode()).decode() for name, text in data.items()}})


def replication_verifies(db):
    pod = db.replicas()[0]
    if db.engine == "galera":
        options = db.as_root(pod, "SELECT @@wsrep_provider_options")
        return "socket.ssl = YES" in options and "socket.dynamic = true" not in options
    if db.engine == "postgresql":
        return "sslmode=verify-full" in db.as_root(pod, "SELECT conninfo FROM pg_stat_wal_receiver")
    return "SSL_Verify_Server_Cert: Yes" in db.as_root(pod, "SHOW REPLICA STATUS")


def fail_over(db):
    old = db.primary()
    db.kill(old)
    db.primary(but=old)
    db.verify(120)


def findings(db):
    found = json.loads(db.mhactl("-o", "json", "check", check=False).stdout)["findings"]
    return [each for each in found if any(word in json.dumps(each).lower() for word in ("tls", "ssl", "certificate"))]


@pytest.mark.parametrize("engine", ALL_ENGINES)
def test_required_tls_through_a_change_of_the_ca(space, engine):
    space.shared_claim("backups")
    asked = {"settings": {"require_secure_transport": "ON"}} if engine == "mariadb" else {"tls": {"required": True}}
    db = start(space, engine, backup=CLAIM, **asked)
    with pytest.raises(SQL_ERRORS, match="insecure transport|no encryption"):
        Database(space, engine).sql("SELECT 1")
    for name in ("shop-primary", "shop-primary." + space.name, "shop-replicas.%s.svc.cluster.local" % space.name):
        db.connect(name=name).close()
    with pytest.raises(SQL_ERRORS, match="match"):
        db.connect(name="other-primary")
    assert replication_verifies(db) and not findings(db)
    assert space.secret("shop-mha4rdb-ca")["key"].split("\n")[2] not in db.exec("shop-0", "sh", "-c", "cat /mha4rdb-input/tls/* /etc/mha4rdb/*.pem")
    backed_up(db)

    root = Authority("root")
    data, serial = issue(space, Authority("intermediate", parent=root), root, key=rsa.generate_private_key(65537, 2048))
    before, old, slow = db.incarnations(), presented(db), db.replicas()[0]
    db.client.failures.clear()
    store(space, data)
    db.change(tls={"secretName": "shop-tls"})
    db.wait_condition("UpToDate", "False", "trust the new CA", 60)
    hurry(db, *set(db.pods()) - {slow})

    def safe():
        return presented(db) == old or root.pem in db.path(slow, "/etc/mha4rdb/ca.pem").read_text()
    stays("no server presents what one pod does not trust", safe, 6)
    hurry_until(db, "all present the new certificate", lambda: presented(db) == {serial})
    if engine == "galera":
        message = db.wait_condition("UpToDate", "False", "another kind of key", 30)["message"]
        assert db.incarnations() == before and not db.client.failures
        db.kube.kubectl(*message.split("run: kubectl ")[1].split())
        wait_for("all have restarted", lambda: not set(before.values()) & set(db.incarnations().values()), 180, 1)
        db.verify(120)
        before = db.incarnations()
        db.client.failures.clear()
        data, serial = issue(space, root, root, key=rsa.generate_private_key(65537, 2048))
        store(space, data)
        hurry_until(db, "all present the renewal", lambda: presented(db) == {serial})
    hurry_until(db, "the old CA is gone", lambda: db.authorities() == data["tls.crt"].partition(END)[2] + root.pem)
    db.wait_condition("UpToDate", timeout_s=60)
    assert db.incarnations() == before and not db.client.failures

    fail_over(db)
    db.lose_volumes(db.replicas()[0])
    db.verify(150)
    assert replication_verifies(db) and not findings(db)
    backed_up(db)


def test_the_users_secret_and_its_mistakes(space):
    root = Authority("root")
    space.database("mariadb", replicas=2, tls={"secretName": "shop-tls"})
    db = Verifying(space, "mariadb")
    db.wait_condition("Ready", "False", "the Secret shop-tls: it does not exist", 60)
    good, serial = issue(space, root, root)
    store(space, good)
    db.wait_healthy(150)
    db.write()
    before = db.incarnations()

    for data, cause in [({**good, "tls.key": issue(space, root, root)[0]["tls.key"]}, "the key does not belong"),
                        (issue(space, root, root, days=-1)[0], "expired at")]:
        store(space, data)
        assert "the pods keep their certificate" in db.wait_condition("UpToDate", "False", cause, 30)["message"]
    hurry(db)
    assert presented(db) == {serial} and holds(db.resource(), "Ready")

    def warnings():
        return [event for event in db.events() if event["reason"] == "CertificateExpires"]
    data, serial = issue(space, root, root, days=3)
    store(space, data)
    hurry_until(db, "all present the one that ends soon", lambda: presented(db) == {serial})
    db.wait_condition("UpToDate", "True", "expires at", 30)
    assert [event["type"] for event in wait_for("an Event warns", warnings, 10, 0.5)] == ["Warning"]
    store(space, issue(space, root, root, days=1)[0])
    db.wait_condition("UpToDate", "False", "expires at", 30)
    data, serial = issue(space, root, root)
    store(space, data)
    hurry_until(db, "all present the renewal", lambda: presented(db) == {serial})
    assert "expires" not in db.wait_condition("UpToDate", timeout_s=60)["message"]
    assert db.incarnations() == before and not db.client.failures
    assert space.secret("shop-tls") == data and "labels" not in space.get("secrets", "shop-tls")["metadata"]
    db.verify(60)


def test_our_secrets_are_deleted_and_a_service_is_renamed(space):
    db = start(space, "mariadb")
    account = db.account()
    Database(space, "mariadb").sql("SELECT 1")
    # MariaDB's own client verifies by default, and is given no CA.
    assert "TLS" in db.exec("shop-0", "mariadb", "--no-defaults", "-h", "shop-primary", "-u", account["username"], "-p" + account["password"],
                            "-e", "SHOW STATUS LIKE 'Ssl_version'")

    old, authorities = presented(db), db.authorities()
    db.client.failures.clear()
    space.delete("secrets", "shop-mha4rdb-tls")
    hurry_until(db, "all have a new certificate", lambda: not presented(db) & old)
    assert db.authorities() == authorities and not db.client.failures

    old = presented(db)
    with space.without_operator():
        space.delete("secrets", "shop-mha4rdb-ca")
        space.delete("secrets", "shop-mha4rdb-tls")
    wait_for("there is a new CA", lambda: db.authorities() != authorities, 60, 0.5)
    survivor = db.replicas()[0]
    hurry(db, survivor)
    old_primary = db.primary()
    db.kill(old_primary)
    db.primary(but=old_primary)
    db.client.wait_write(30)
    hurry_until(db, "it has ended well", lambda: not db.trouble() and not presented(db) & old)
    db.verify(60)

    db.client.stop()
    db.change(masterService="orders", tls={"names": ["db.example.com", "192.0.2.7"]})
    db.wait_condition("UpToDate", "False", "load the new certificate", 60)
    hurry_until(db, "it is in effect", lambda: holds(db.resource(), "UpToDate"))
    for name in ("orders", "orders.%s.svc" % space.name, "db.example.com", "192.0.2.7"):
        db.connect(name=name).close()


@pytest.mark.parametrize("engine", ALL_ENGINES)
def test_tls_is_switched_on_and_off(space, engine):
    plain = space.start(engine, replicas=3 if engine == "galera" else 2, tls={"enabled": False})
    db, epoch = Verifying(space, engine), plain.epoch()
    assert not space.get("configmaps", "shop-ca") and not replication_verifies(plain)
    plain.change(tls={"enabled": True})
    plain.verify(300)
    assert replication_verifies(plain) and plain.acknowledged() & db.keys()
    before = plain.incarnations()
    plain.change(tls={"enabled": False})
    if engine == "galera":
        plain.wait_condition("Stalled", "True", "cannot give up TLS", 90)
        assert plain.incarnations() == before
        plain.check_rows()
    else:
        plain.verify(300)
        assert not space.get("configmaps", "shop-ca") and not replication_verifies(plain)
    assert "failover" not in plain.changes_since(epoch)
    assert not [event["message"] for event in plain.events() if event["reason"] == "TrialFailed" or "no replica can follow" in event["message"]]


def test_galera_gives_up_tls_when_it_is_created_again(space):
    db = space.start("galera")
    space.delete(db.kind, "shop")
    wait_for("its pods and Services are gone", lambda: not db.pods() and not space.list("services"), 180, 0.5)
    db.client.stop()
    space.database("galera", tls={"enabled": False}).wait_healthy()
    db.write()
    db.verify()
    assert not replication_verifies(db)
