"""With replication_ca_file: who gets the replication password, and what a check says about certificates."""

import os
import socket
import time

import postgresql_server
import pytest
from authority import Authority, Impostor
from clients import wait_for
from dbworker import SCHEMA, cures
from sql_server import REPLICATION_PASSWORD, SERVER_UID, give

every_kind = pytest.mark.kinds("mariadb", "mysql", "postgresql")
OURS, THEIRS, ENDING = Authority("our CA"), Authority("their CA"), Authority("a CA that ends", days=9)
HOST = "127.0.0.1"
ELSEWHERE = "127.0.0.2"  # MariaDB 11.8 does not compare a certificate's names with 127.0.0.1
RENEW = "mhactl certificate renew   (as root on %s)"


def put(server, name, text, mode=0o600):
    path = os.path.join(server.dir, name)
    with open(path, "w") as f:
        f.write(text)
    os.chmod(path, mode)
    give(path, SERVER_UID)
    return path


def renew(server, pem):
    """What `mhactl certificate renew` does to a server."""
    put(server, "server.pem", pem)
    if server.kind == "postgresql":
        loaded = server.value("pg_conf_load_time()")
        server.query("SELECT pg_reload_conf()")
        wait_for(lambda: server.value("pg_conf_load_time()") != loaded)
    elif server.kind == "mariadb":
        server.query("FLUSH LOCAL SSL")
    else:  # it loads only what it can verify itself
        server.query("SET GLOBAL ssl_ca = %s", put(server, "any.pem", OURS.pem + THEIRS.pem + ENDING.pem))
        server.query("ALTER INSTANCE RELOAD TLS")


@pytest.fixture
def certified(make_server, kind, monkeypatch):
    monkeypatch.setenv("HOME", "/nonexistent")  # libpq gives up where it may not look for a certificate

    def make(number, pem=None, host=HOST):
        server = make_server(number, start=False)
        server.host = host
        path = put(server, "server.pem", pem or OURS.issue(host))
        server.options += (["--ssl=on", f"--ssl-cert-file={path}", f"--ssl-key-file={path}"] if kind == "postgresql"
                           else [f"--ssl-cert={path}", f"--ssl-key={path}"])
        return server.start()

    return make


@pytest.fixture
def attach(make_worker, kind):
    def make(server, authorities=Authority("an earlier CA").pem + OURS.pem):
        more = {"kill": server.kill_command, "replication_user": postgresql_server.REPLICATION_USER} if kind == "postgresql" else {}
        if authorities:
            more["replication_ca_file"] = '"%s"' % put(server, "ca.pem", authorities, 0o644)
        worker = make_worker(server, replication_tls="true", **more)
        worker.up()
        return worker

    return make


@pytest.fixture
def impostor(kind):
    made = []

    def make(beside, pem, listener=None):
        made.append(Impostor(kind, pem and put(beside, "impostor.pem", pem), listener))
        return made[-1]

    yield make
    for one in made:
        one.close()


def found(worker, **asked):
    return {f["name"]: f for f in worker.ask("check", 30, **asked)["findings"]
            if f["name"].startswith(("certificate-", "ca-", "replication-tls", "replication-login"))}


def visit(worker, address, port, host=HOST):
    worker.tell("visit", number=1, address=address, host=host, port=port)
    worker.socket.settimeout(20)
    while not (reply := SCHEMA.decode("DbReply", worker.socket.recv(65536)))["visit"]:
        pass
    worker.socket.setblocking(False)
    return reply["visit"]


def follow_in_vain(worker, other):
    """Until the server's own receiver has been there: the worker, which could be taken for it, has ended. Returns what it said."""
    worker.ask("follow", host=other.host, port=other.port, epoch=other.port)
    worker.end()
    calls = other.calls
    said = len(other.logins)
    wait_for(lambda: other.calls > calls + 1, 20)
    worker.start().up()
    return other.logins[said:]


IMPOSTORS = {"another CA": lambda host: THEIRS.issue(host), "another name": lambda _: OURS.issue("192.0.2.1", "db9"),
             "expired": lambda host: OURS.issue(host, days=-1), "no TLS": lambda _: None}


def meet_impostors(worker, impostor, cases):
    for case in cases:
        other = impostor(worker.server, IMPOSTORS[case](ELSEWHERE), socket.create_server((ELSEWHERE, 0)))
        assert "replication-tls" in found(worker, source_host=other.host, source_port=other.port), case
        visit(worker, other.host, other.port, ELSEWHERE)
        follow_in_vain(worker, other)
        assert other.logins == [], case


@every_kind
def test_an_impostor_gets_no_password(certified, attach, impostor):
    meet_impostors(attach(certified(2)), impostor, ["another CA", "another name"])


@every_kind
@pytest.mark.full
def test_nor_does_a_server_without_a_valid_certificate(certified, attach, impostor):
    meet_impostors(attach(certified(2)), impostor, ["expired", "no TLS"])


@every_kind
@pytest.mark.full
def test_the_impostor_is_one_that_would_get_it(certified, attach, impostor):
    """Without a CA, or with a member's key. So the tests above can fail."""
    server = certified(2)
    worker, other = attach(server, authorities=None), impostor(server, THEIRS.issue(HOST))
    visit(worker, other.host, other.port)
    assert other.knows(REPLICATION_PASSWORD)
    worker.end()
    worker, other = attach(server), impostor(server, OURS.issue(ELSEWHERE), socket.create_server((ELSEWHERE, 0)))
    assert any(b"mha4rdb_" in said for said in follow_in_vain(worker, other))
    visit(worker, other.host, other.port, ELSEWHERE)
    assert other.knows(REPLICATION_PASSWORD)


def receiver_verifies(server):
    if server.kind == "postgresql":
        return "sslmode=verify-full" in server.value("(SELECT conninfo FROM pg_stat_wal_receiver)")
    return [value for name, value in server.query("SHOW REPLICA STATUS")[0].items() if name.endswith("_Verify_Server_Cert")] == ["Yes"]


@every_kind
@pytest.mark.full
def test_a_receiver_follows_the_setting_both_ways(certified, attach, kind):
    """Back, it must forget the CA too: that is the way out when no certificate can be had."""
    source, replica = attach(certified(1)), certified(2)
    source.open(3)
    for verified in (False, True, False):
        worker = attach(replica, OURS.pem if verified else None)
        worker.follow(source.server, 3)
        wait_for(lambda: receiver_verifies(replica) == verified)
        worker.end()
        if verified:
            renew(source.server, THEIRS.issue(HOST))


@pytest.mark.kinds("mariadb", "mysql")
@pytest.mark.full
@pytest.mark.parametrize("beforehand", [False, True])
def test_what_an_operator_gave_the_receiver_stays(certified, attach, kind, beforehand):
    """As in 0.3.0, where only MariaDB's verification was turned off. A server shows nothing of it until it has a source."""
    source, worker = attach(certified(1), None), attach(certified(2), None)
    source.open(3)
    if not beforehand:
        worker.follow(source.server, 3)
    path = put(worker.server, "own.pem", OURS.pem)
    change, word = ("REPLICATION SOURCE", "SOURCE") if kind == "mysql" else ("MASTER", "MASTER")
    worker.server.query("STOP REPLICA")
    worker.server.query(f"CHANGE {change} TO {word}_SSL_VERIFY_SERVER_CERT = 1, {word}_SSL_CA = %s", path)
    worker.follow(source.server, 3)
    assert worker.server.query("SHOW REPLICA STATUS")[0][word.title() + "_SSL_CA_File"] == path
    assert receiver_verifies(worker.server) == (kind == "mysql")


@pytest.mark.kinds("postgresql")
@pytest.mark.full
def test_tls_without_a_ca_works_with_any_method(certified, attach):
    """channel_binding=require would end this standby's replication at an upgrade."""
    source = attach(certified(1), None)
    source.open(3)
    put(source.server, "data/pg_hba.conf", postgresql_server.HBA.replace("32 scram-sha-256", "32 trust"))
    renew(source.server, OURS.issue(HOST))
    attach(certified(2), None).follow(source.server, 3)


@every_kind
@cures("certificate-expires", "certificate-invalid", "certificate-lacks-address", "ca-unreadable")
def test_what_a_check_says_of_the_own_certificate(certified, attach, kind):
    host = ELSEWHERE if kind == "mariadb" else HOST
    worker = attach(certified(1, host=host))
    server, vips = worker.server, ["192.0.2.10", "2001:db8::10"]

    def after(pem):
        renew(server, pem)
        return found(worker, addresses=vips)

    assert after(OURS.issue(host, *vips, days=40)) == {}
    assert abs(worker.fresh()["certificate_expires_s"] - time.time() - 40 * 86400) < 120
    for days, fatal in ((9, False), (1, True)):
        (name, finding), = after(OURS.issue(host, *vips, days=days)).items()
        assert (name, finding["fatal"], finding["remedy"]) == ("certificate-expires", fatal, RENEW % "n1")
        assert time.strftime("it expires on %F", time.gmtime(worker.fresh()["certificate_expires_s"])) in finding["problem"]
    (name, finding), = after(OURS.issue(host, vips[0])).items()
    assert name == "certificate-lacks-address" and vips[1] in finding["problem"] and not finding["fatal"]
    unknown = "self-signed certificate in" if server.kind == "mysql" else "unable to get local issuer"  # MySQL sends the CA along
    for case, cause in (("another CA", unknown), ("another name", "subjectAltName lacks " + host), ("expired", "it expired on")):
        if (case, server.kind) == ("expired", "mysql"):
            continue  # it would not load that
        findings = after(IMPOSTORS[case](host))
        assert set(findings) == {"certificate-invalid", "replication-tls"} and cause in findings["certificate-invalid"]["problem"], findings
        assert all(f["fatal"] and f["remedy"].startswith("mhactl certificate renew") for f in findings.values())

    put(server, "ca.pem", ("\ufeff" + OURS.pem + ENDING.pem).replace("\n", " \r\n"), 0o644)
    assert "the certificate of its CA expires on" in after(ENDING.issue(host, *vips))["certificate-expires"]["problem"]
    assert after(OURS.issue(host, *vips)) == {}
    put(server, "ca.pem", "nothing", 0o644)
    assert "has no certificate" in found(worker, addresses=vips)["ca-unreadable"]["problem"]
    put(server, "ca.pem", OURS.pem, 0o644)
    assert found(worker, addresses=vips) == {}


@every_kind
@pytest.mark.full
def test_each_member_is_verified_and_seldom_disturbed(certified, attach, kind):
    """Even one at which nobody logs in yet."""
    worker, other = attach(certified(1)), certified(2, THEIRS.issue(HOST))
    asked = {"regular": True, "servers": [{"node": "n2", "host": other.host, "port": other.port}]}
    (name, finding), = found(worker, **asked).items()
    assert (name, finding["node"], finding["remedy"]) == ("certificate-invalid", "n2", RENEW % "n2")
    renew(other, OURS.issue(HOST))
    assert found(worker, **asked) == {}
    with open(other.log, errors="replace") as log:
        said = log.read()
        if kind == "postgresql":
            assert "SSL" not in said and "packet" not in said, said
        else:  # a login that broke off would count towards max_connect_errors
            assert said.count("Access denied for user 'mha4rdb-reads-certificate'") == 2, said
        for _ in range(3):
            assert found(worker, **asked) == {}
        assert "mha4rdb-reads-certificate" not in log.read()


@pytest.mark.kinds("mariadb")
@pytest.mark.full
def test_a_handshake_without_an_answer_clears_nothing(certified, attach):
    worker, other = attach(certified(1)), certified(2, OURS.issue(HOST, days=-1))
    asked = {"regular": True, "servers": [{"node": "n2", "host": other.host, "port": other.port}]}
    before = found(worker, **asked)
    assert "expired on" in before["certificate-invalid"]["problem"]
    other.kill()
    assert found(worker, **asked) == before
    put(other, "server.pem", OURS.issue(HOST))
    other.start()
    assert found(worker, **asked) == {}


@every_kind
@pytest.mark.full
def test_a_visit_tells_an_impostor_from_a_missing_address(certified, attach, impostor, kind):
    server = certified(1)
    worker = attach(server)
    with socket.create_server(("127.0.0.2", server.port)) as listener:
        other = impostor(server, THEIRS.issue(HOST, "127.0.0.2"), listener)
        assert "refuses a login that the server at 127.0.0.1 accepts" in visit(worker, other.host, other.port)["failure"]
        other.close()
    with socket.create_server(("127.0.0.2", server.port)) as listener:
        same = impostor(server, OURS.issue(HOST), listener)
        assert visit(worker, same.host, same.port)["failure"] == ""
    assert not any(one.knows(REPLICATION_PASSWORD) or one.knows("mha4rdb_") for one in (other, same))


@pytest.mark.full
def test_galeras_certificate_is_watched(make_node, make_worker):
    node = make_node()
    path = put(node, "galera.pem", Authority("galera", days=9).with_key)
    node.provider.update({"socket.ssl_cert": path, "socket.ssl_key": path, "socket.ssl_ca": path})
    worker = make_worker(node.found())
    worker.open(3)
    (name, finding), = found(worker).items()
    assert (name, finding["subject"], finding["fatal"]) == ("certificate-expires", "Galera's certificate", False)
    assert abs(worker.fresh()["galera_certificate_expires_s"] - time.time() - 9 * 86400) < 300
    put(node, "galera.pem", Authority("galera", days=-1).with_key)
    assert "expired on" in found(worker)["certificate-invalid"]["problem"]
    put(node, "galera.pem", Authority("galera").with_key)
    assert found(worker) == {}


@pytest.mark.full
@cures("certificate-unreadable")
def test_galeras_files_cannot_be_read(make_node, make_worker):
    node = make_node()
    texts = {"galera.pem": OURS.issue(HOST), "galera-ca.pem": OURS.pem}
    pem, authorities = (put(node, name, text) for name, text in texts.items())
    node.provider.update({"socket.ssl_cert": pem, "socket.ssl_key": pem, "socket.ssl_ca": authorities})
    worker = make_worker(node.found())
    worker.open(3)
    for name, text in texts.items():
        for cause in ("has no certificate", "No such file"):
            path = put(node, name, "nothing")
            if cause == "No such file":
                os.unlink(path)
            finding = found(worker)["certificate-unreadable"]
            assert finding["fatal"] and path in finding["problem"] and cause in finding["problem"], finding
            put(node, name, text)
            assert found(worker) == {}


@pytest.mark.full
def test_galera_does_not_talk_to_an_impostor(make_node):
    """Its group needs no password: whoever it talks to gets the data."""
    node = make_node()
    pem, authorities = put(node, "server.pem", OURS.issue(HOST)), put(node, "ca.pem", OURS.pem)
    node.provider.update({"socket.ssl_cert": pem, "socket.ssl_key": pem, "socket.ssl_ca": authorities, "pc.wait_prim_timeout": "PT3S"})
    false, true = (Impostor("galera", put(node, "impostor.pem", ca.issue(HOST))) for ca in (THEIRS, OURS))
    node.settings["wsrep_cluster_address"] = f"gcomm://{HOST}:{false.port},{HOST}:{true.port}"
    with pytest.raises(RuntimeError):  # neither is a member
        node.start()
    false.close()
    true.close()
    assert false.calls and not false.logins and true.logins
