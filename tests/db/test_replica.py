"""A replica follows its source, or says why it cannot."""

import contextlib
import os
import subprocess
import time

import pytest

from clients import Load, Writer, create_orders, end_receivers, stalls, values, wait_for
from dbworker import Refused, cures
from sql_server import REPLICATION_PASSWORD, SERVER_UID, give


pytestmark = pytest.mark.kinds("mariadb", "mysql")


@contextlib.contextmanager
def held_applier(second):
    """The applier waits for a lock: what arrives is received but not applied."""
    connection = second.server.connect()
    connection.cursor().execute("LOCK TABLES shop.orders READ")
    try:
        yield
    finally:
        connection.close()


def test_follow(pair):
    first, second = pair
    seen = second.catch_up(first.server)
    assert seen["receiving"] and seen["applying"] and seen["acknowledging"] and seen["drained"]
    assert seen["source"] == f"127.0.0.1:{first.server.port}" and seen["source_epoch"] == 3
    assert seen["read_only"] and seen["received"] == seen["executed"] == first.server.position()
    assert seen["written_epoch"] == 3 and not seen["empty"] and seen["acks"] == 0
    receiver = second.server.RECEIVER
    before = second.server.query(receiver)
    seen = second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=4)["observation"]
    assert seen["source_epoch"] == 4 and second.server.query(receiver) == before, "nothing was restarted"
    with pytest.raises(Refused, match="older than 4"):
        second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=3)


@pytest.mark.parametrize("how", ["at its start", "while it follows"])
def test_a_filter_is_seen(make_server, make_worker, kind, how):
    """Who drops a part of what it receives acknowledges that all the same."""
    first = make_worker(make_server(1))
    second = make_worker(make_server(2, *(["--replicate-ignore-table=shop.other"] if how == "at its start" else [])))
    first.open(3)
    create_orders(first.server)
    second.up()
    second.follow(first.server, 3)
    if how == "while it follows":
        assert not second.fresh()["filtered"]
        second.server.query(f"STOP {second.server.WORDS[1]}")
        second.server.query("CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (shop.other)" if kind == "mysql"
                            else "SET GLOBAL replicate_ignore_table = 'shop.other'")
        account = f" USER = 'mha4rdb_n2' PASSWORD = '{REPLICATION_PASSWORD}'" if kind == "mysql" else ""  # MySQL has stored none
        second.server.query(f"START {second.server.WORDS[1]}{account}")
    seen = second.wait(lambda o: o["filtered"] and "filters out part" in o["trouble"] and o["receiving"])
    assert "shop.other" in seen["trouble"]


@cures("other-connection")
def test_another_connection(make_server, make_worker, kind):
    """One that an operator set up: a freeze stops it, too; and nobody is followed beside it."""
    first, second = make_worker(make_server(1)), make_worker(make_server(2))
    first.open(3)
    create_orders(first.server)
    second.up()
    account = "'mha4rdb_n3'", "'replication-secret'"
    with second.server.root() as c:
        if kind == "mysql":
            c.execute(f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.1', SOURCE_PORT = {first.server.port}, SOURCE_USER = {account[0]}, "
                      f"SOURCE_PASSWORD = {account[1]}, SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1 FOR CHANNEL 'other'")
            c.execute("START REPLICA FOR CHANNEL 'other'")
        else:
            c.execute(f"CHANGE MASTER 'other' TO MASTER_HOST = '127.1', MASTER_PORT = {first.server.port}, MASTER_USER = {account[0]}, "
                      f"MASTER_PASSWORD = {account[1]}, MASTER_USE_GTID = slave_pos")
            c.execute("START SLAVE 'other'")
    seen = second.wait(lambda o: "another connection, 'other'" in o["trouble"])
    assert not seen["frozen_term"]
    second.catch_up(first.server)
    with pytest.raises(Refused, match="another connection, 'other'"):
        second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=3)
    seen = second.ask("freeze", term=4)["observation"]
    assert seen["frozen_term"] == 4
    at = second.server.position()
    first.server.query("INSERT INTO shop.orders (v) VALUES (1)")
    time.sleep(0.5)
    seen = second.fresh()
    assert seen["frozen_term"] == 4 and seen["received"] == second.server.position() == at
    found = [f for f in second.ask("check")["findings"] if f["subject"] == "replication"]
    assert len(found) == 1 and found[0]["fatal"]
    for statement in found[0]["remedy"].split("   (")[0].split(";"):
        if statement.strip():
            second.server.query(statement)
    assert not [f for f in second.ask("check")["findings"] if f["subject"] == "replication"]
    second.follow(first.server, 4)
    second.catch_up(first.server)


def with_certificate(server):
    """What MySQL makes for itself at its first start."""
    paths = [os.path.join(server.dir, name) for name in ("key.pem", "cert.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=n1",
                    "-keyout", paths[0], "-out", paths[1]], check=True, capture_output=True)
    for path in paths:
        give(path, SERVER_UID)
    return server.start(f"--ssl-key={paths[0]}", f"--ssl-cert={paths[1]}")


@pytest.mark.kinds("mariadb")  # of MySQL: test_mysql.py
def test_replication_by_tls(make_server, make_worker):
    """The receiver's connection, and the one by which what is held is told once more."""
    first = make_worker(with_certificate(make_server(1, start=False)))
    plain, secure = make_worker(make_server(2)), make_worker(make_server(3), replication_tls="true")
    with first.server.root() as c:
        c.execute("SET sql_log_bin = 0")
        for name in ("n2", "n3", "standby"):
            c.execute(f"ALTER USER mha4rdb_{name}@'%' REQUIRE SSL")
    first.open(3)
    create_orders(first.server)
    for worker in (plain, secure):
        worker.up()
    secure.ask("follow", host=first.server.host, port=first.server.port, epoch=3, standing_by=True)
    secure.wait(lambda o: o["standing_by"])
    first.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(first.server, 1)
    first.wait(lambda o: o["waiting_commits"] == 1)
    secure.wait(lambda o: o["received"] == first.server.position())
    assert writer.told is None
    secure.follow(first.server, 3)
    writer.join(10)
    assert writer.told == "ok"
    plain.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
    plain.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED", 15)
    # it says "access denied", and the password is right
    where = {"source_host": first.server.host, "source_port": first.server.port}
    findings = [f for f in plain.ask("check", **where)["findings"] if f["subject"] in ("replication_user", "replication_tls")]
    assert findings and all("requires TLS" in f["problem"] and "replication_tls = true" in f["remedy"] for f in findings), findings


@pytest.mark.kinds("mariadb")  # MySQL's own replica insists
def test_a_source_without_tls_is_not_replicated_from(make_server, make_worker):
    """MariaDB's replica would go on in plain text, though it is told to use TLS."""
    servers = [make_server(n, start=False).start("--skip-ssl") for n in (1, 2)]  # some have a certificate unasked
    first, second = make_worker(servers[0]), make_worker(servers[1], replication_tls="true")
    first.open(3)
    create_orders(first.server)
    second.up()
    where = {"host": first.server.host, "port": first.server.port}
    with pytest.raises(Refused, match="offers no TLS, which replication_tls requires"):
        second.ask("follow", epoch=3, **where)
    assert not second.fresh()["receiving"] and not second.server.query("SHOW SLAVE STATUS")
    findings = second.ask("check", source_host=where["host"], source_port=where["port"])["findings"]
    found = [f for f in findings if f["subject"] == "replication_tls"]
    assert len(found) == 2 and all(f["fatal"] and "ssl_cert" in f["remedy"] for f in found), findings  # neither server has any


def test_a_receiver_that_does_not_acknowledge_is_started_anew(pair):
    """Whether it does is settled when it starts."""
    first, second = pair
    with second.server.root() as c:
        c.execute(f"SET GLOBAL rpl_semi_sync_{second.server.WORDS[1]}_enabled = 0")
        c.execute("STOP REPLICA IO_THREAD")
        c.execute("START REPLICA IO_THREAD" + f" USER = 'mha4rdb_n2' PASSWORD = '{REPLICATION_PASSWORD}'" * (second.server.kind == "mysql"))
    second.wait(lambda o: o["receiving"] and not o["acknowledging"])
    second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=4)
    second.wait(lambda o: o["receiving"] and o["acknowledging"])


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("lost", ["master.info", "relay-log.info"])
def test_follow_after_a_power_cut_that_emptied_the_servers_notes(pair, lost):
    """They are not synced; the position that counts is."""
    first, second = pair
    second.server.kill()
    with open(os.path.join(second.server.data, lost), "w"):
        pass
    second.server.start("--init-rpl-role=SLAVE")
    second.up()
    second.follow(first.server, 3)
    first.server.query("INSERT INTO shop.orders (v) VALUES (4711)")
    second.catch_up(first.server)


@pytest.mark.kinds("mysql")
def test_an_applier_that_met_half_of_an_event_goes_on(pair):
    """As a full disk leaves it in the relay log until there is room. Told to follow whom it follows, the worker starts the applier alone.
    (MariaDB's reads the newest relay log from the receiver's memory: the file cannot be damaged under it like this.)"""
    first, second = pair
    with second.server.root() as c:
        c.execute("STOP REPLICA SQL_THREAD")
    for i in range(5):
        Writer(first.server, 100 + i).join(10)
    want = first.fresh()["executed"]
    second.wait(lambda o: o["received"] == want)
    log = max((os.path.join(second.server.data, f) for f in os.listdir(second.server.data) if "relay" in f and f.rsplit(".", 1)[1].isdigit()),
              key=os.path.getmtime)
    whole = open(log, "rb").read()
    with open(log, "r+b") as f:
        f.seek(-40, os.SEEK_END)
        f.write(b"\xff" * 40)
    with second.server.root() as c:
        c.execute("START REPLICA SQL_THREAD")
    seen = second.wait(lambda o: o["applier_may_go_on"] and "applier stopped" in o["trouble"])
    assert not seen["applying"] and not seen["acknowledging"]
    receiver = seen["received_log"]
    with open(log, "r+b") as f:
        f.seek(-40, os.SEEK_END)
        f.write(whole[-40:])
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3, counted_on=True)
    second.catch_up(first.server)
    assert second.observation["received_log"] == receiver and not second.fresh()["applier_may_go_on"]


@pytest.mark.full
@pytest.mark.kinds("mariadb")
def test_an_event_that_is_unreadable_at_its_source_is_fetched_again_only_once(pair):
    first, second = pair
    first.server.query("SET GLOBAL binlog_checksum = NONE")  # or the receiver would refuse it
    second.catch_up(first.server)
    second.server.stop_receiver()
    log = first.server.query("SHOW BINARY LOGS")[-1]
    Writer(first.server, 1).join(10)
    with open(os.path.join(first.server.data, log["Log_name"]), "r+b") as f:
        f.seek(log["File_size"] + 9)  # the length of its first event, which has the GTID
        f.seek(log["File_size"] + int.from_bytes(f.read(4), "little") + 4)
        f.write(b"\x7f")  # the type of the second
    for _ in range(4):
        second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
        wait_for(lambda: second.server.query("SHOW SLAVE STATUS")[0]["Last_SQL_Errno"] == 1594)
    with open(second.log) as f:
        assert f.read().count("fetching it again") == 1
    assert "applier stopped" in second.wait(lambda o: o["applier_failed"] and o["receiving"] and o["trouble"])["trouble"]


def test_an_applier_that_gave_up_over_a_locked_row_goes_on(pair):
    """As behind a large transaction that an old primary still rolls back after a switchover."""
    first, second = pair
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    retries = "slave_transaction_retries" if second.server.kind == "mariadb" else "replica_transaction_retries"
    with second.server.root() as c:
        c.execute(f"SET GLOBAL innodb_lock_wait_timeout = 1, GLOBAL {retries} = 0")
        c.execute("STOP REPLICA SQL_THREAD")
        c.execute("START REPLICA SQL_THREAD")
        c.execute("BEGIN")
        c.execute("SELECT * FROM shop.orders LOCK IN SHARE MODE")
        first.server.query("UPDATE shop.orders SET v = v + 1000")
        second.wait(lambda o: o["applier_may_go_on"] and not o["applying"] and "applier stopped" in o["trouble"])
        c.execute("ROLLBACK")
    second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
    second.catch_up(first.server)
    assert values(second.server) == values(first.server)


def test_switchover_and_the_old_primary_follows(pair):
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    load = Load(first.server)
    time.sleep(0.2)
    final = first.ask("close", timeout_us=2000000)["observation"]["executed"]
    load.join(10)
    second.wait(lambda o: o["received"] == final)
    second.ask("freeze", term=4)
    second.ask("drain")
    second.lease(4, 60)
    seen = second.ask("promote", epoch=4, acks=1, node="db2")["observation"]
    assert seen["acks"] == 1 and seen["acks_enforced"]
    first.ask("freeze", term=4)  # no replication there: at once
    assert first.observation["frozen_term"] == 4
    begin = time.monotonic()
    first.follow(second.server, 4)
    assert first.waited < 0.5 + stalls.since(begin), "the opening waits for it, and not for the end of its own semi-sync"
    assert "replication starts at GTID position ''" not in open(first.server.log).read(), "its own log counts as applied"
    record = seen["written_epoch_position"]
    first.wait(lambda o: record in o["received"])
    second.ask("open", epoch=4)
    writer = Writer(second.server, 5)
    writer.join(10)
    assert writer.told == "ok", "the old primary acknowledges"
    first.wait(lambda o: 5 in values(first.server))
    assert values(first.server) == values(second.server)
    assert values(first.server) - load.untold == set(load.told) | {5}
    assert first.fresh()["acks"] == 0, "a replica's applier waits for nobody"
    # and back again
    final = second.ask("close", timeout_us=2000000)["observation"]["executed"]
    first.wait(lambda o: o["received"] == final)
    first.ask("freeze", term=6)
    first.ask("drain")
    first.lease(6, 60)
    first.ask("promote", epoch=6, acks=0, node="db1")
    first.ask("open", epoch=6)
    second.follow(first.server, 6)


@pytest.mark.kinds("mariadb")
def test_the_unacknowledged_tail_is_cut(pair):
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    writer = Writer(first.server, 1)
    writer.join(10)
    second.ask("freeze", term=5)
    held = second.observation["received"]
    tail = [Writer(first.server, i) for i in range(100, 105)]
    first.wait(lambda o: o["waiting_commits"] > 0)
    first.ask("fence", reason="a test")  # by SIGKILL
    second.lease(5, 60)
    second.ask("promote", epoch=5, acks=0, node="db2")
    second.ask("open", epoch=5)
    first.server.process.wait()
    first.server.start("--init-rpl-role=SLAVE", "--rpl-semi-sync-slave-enabled=1")
    seen = first.up()
    assert seen["started_to_follow"] and seen["received"] == held and seen["fenced"] and seen["source_epoch"] == 0
    first.follow(second.server, 5)
    first.catch_up(second.server)
    assert values(first.server) == values(second.server) == {1}
    assert all(w.told != "ok" for w in tail)


@pytest.mark.kinds("mariadb")
def test_who_stands_by_gets_back_what_it_wrote_itself(pair):
    """Crash recovery has cut off what another server holds and had acknowledged. MariaDB's receiver drops events of its own server's number."""
    first, second = pair
    first.ask("set_commit_rule", epoch=3, acks=1)
    Writer(first.server, 1).join(10)
    kept = first.server.value("@@gtid_binlog_pos")
    for i in (2, 3):
        Writer(first.server, i).join(10)
    second.catch_up(first.server)
    second.ask("freeze", term=5)
    second.lease(5, 60)
    second.ask("promote", epoch=5, acks=0, node="db2")
    second.ask("open", epoch=5)
    first.server.kill()
    first.server.start("--init-rpl-role=SLAVE", "--rpl-semi-sync-slave-enabled=1")
    first.wait(lambda o: o["started_to_follow"])
    with first.server.root() as c:
        c.execute("SET sql_log_bin=0")
        c.execute("DELETE FROM shop.orders WHERE v > 1")
        c.execute("RESET MASTER")
        c.execute("SET GLOBAL gtid_slave_pos='%s'" % kept)
    first.ask("follow", host=second.server.host, port=second.server.port, epoch=5, standing_by=True)
    first.wait(lambda o: o["receiving"] and o["standing_by"])
    Writer(second.server, 4).join(10)
    first.catch_up(second.server)
    assert values(first.server) == values(second.server) == {1, 2, 3, 4}
    first.fresh()
    assert "but was written to" not in first.tail(), "what comes back by replication was written by nobody here"
    # it is itself again where its acknowledgements count, and as a primary
    assert first.server.value("@@global.server_id") != 1
    first.follow(second.server, 5)
    assert first.server.value("@@global.server_id") == 1
    first.ask("follow", host=second.server.host, port=second.server.port, epoch=5, standing_by=True)
    first.wait(lambda o: o["receiving"] and o["standing_by"])
    first.catch_up(second.server)
    first.ask("freeze", term=6)
    first.ask("drain")
    first.lease(6, 60)
    first.ask("promote", epoch=6, acks=0, node="db1")
    first.ask("open", epoch=6)
    Writer(first.server, 5).join(10)
    assert first.server.value("@@gtid_binlog_pos").split("-")[1] == "1"


@pytest.mark.kinds("mariadb")
def test_a_diverged_server_says_so(pair):
    first, second = pair
    second.ask("freeze", term=4)
    with second.server.root() as c:
        c.execute("STOP SLAVE")
        c.execute("CREATE DATABASE stray")  # root writes though read_only is on
    with first.server.root() as c:
        c.execute("CREATE DATABASE other")
    second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=5)
    seen = second.wait(lambda o: "error 1950" in o["trouble"])  # both have a transaction of that number
    assert seen["applier_failed"] and not seen["applying"]


@pytest.mark.parametrize("statement", ["PASSWORD EXPIRE", "IDENTIFIED BY 'other'", "ACCOUNT LOCK"])
def test_a_receiver_that_gave_up_is_told_to_follow_again(pair, kind, statement):
    """Nothing of what it had received is lost by it."""
    first, second = pair

    def alter(what):
        with first.server.root() as c:
            c.execute("SET sql_log_bin = 0")
            c.execute("ALTER USER mha4rdb_n2@'%' " + what)

    lock = second.server.connect()
    lock.cursor().execute("LOCK TABLES shop.orders READ")
    for i in range(5):
        Writer(first.server, i).join(10)
    want = first.server.position()
    second.wait(lambda o: o["received"] == want and not o["drained"])
    alter(statement)
    with first.server.root() as c:
        end_receivers(c)
    gives_up = kind == "mariadb" and statement == "PASSWORD EXPIRE"  # whatever else it is, the server tries again by itself
    seen = second.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_REPLICATION_REFUSED" and o["receiver_stopped"] == gives_up, 15)
    assert not seen["receiving"] and seen["applying"] and seen["received"] == want
    alter("IDENTIFIED BY 'replication-secret'")
    alter("ACCOUNT UNLOCK")
    follow = second.send("follow", host=first.server.host, port=first.server.port, epoch=3)
    time.sleep(0.5)
    assert second.fresh()["received"] == want
    lock.close()
    second.answer(follow, 20)
    Writer(first.server, 5).join(10)
    want = first.server.position()
    second.wait(lambda o: o["receiving"] and o["acknowledging"] and o["executed"] == want, 10)
    assert values(second.server) == set(range(6))


def test_a_wrong_replication_password_says_so(pair):
    first, second = pair
    first.server.set_password("mha4rdb_n2@'%'", "other")
    second.ask("freeze", term=4)
    second.ask("follow", host="127.0.0.1", port=first.server.port, epoch=5)
    seen = second.wait(lambda o: o["trouble"])
    assert "1045" in seen["trouble"] and not seen["receiving"]


@pytest.mark.kinds("mariadb")
def test_a_restarted_replica_holds_only_what_it_applied(pair):
    first, second = pair
    Writer(first.server, 1).join(10)
    durable = second.catch_up(first.server)["executed"]
    with held_applier(second):
        for i in range(10, 20):
            Writer(first.server, i).join(10)
        want = first.server.position()
        second.wait(lambda o: o["received"] == want)
        second.server.kill()
    second.wait(lambda o: o["state"] == "DB_DOWN")
    second.server.start()
    seen = second.up()
    assert seen["received"] == seen["executed"] == durable and seen["frozen_term"] == 0 and seen["source_epoch"] == 0
    second.follow(first.server, 4)
    second.wait(lambda o: o["executed"] == want)


@pytest.fixture
def cut():
    """Two network namespaces with a cable between them; .silence() drops everything that comes to the first."""
    names = [f"mhadb{os.getpid()}{x}" for x in "ab"]

    def ip(*words):
        subprocess.run(["ip", *words], check=True)

    for name in names:
        ip("netns", "add", name)
    try:
        ip("link", "add", "va", "netns", names[0], "type", "veth", "peer", "name", "vb", "netns", names[1])
        for name, link, address in zip(names, ("va", "vb"), ("192.0.2.1/24", "192.0.2.2/24")):
            ip("-n", name, "address", "add", address, "dev", link)
            ip("-n", name, "link", "set", link, "up")
            ip("-n", name, "link", "set", "lo", "up")

        class Cut:
            a, b = names

            @staticmethod
            def silence():
                rules = "add table inet cut; add chain inet cut in { type filter hook input priority 0; policy drop; }"
                subprocess.run(["ip", "netns", "exec", names[0], "nft", rules], check=True)

        yield Cut
    finally:
        for name in names:
            subprocess.run(["ip", "netns", "del", name], check=False)


def test_freeze_while_the_source_is_silently_gone(make_server, make_worker, cut):
    primary = make_server(1, netns=cut.a, host="192.0.2.1")
    replica = make_server(2, netns=cut.b, host="192.0.2.2")
    first, second = make_worker(primary), make_worker(replica)
    first.open(3)
    create_orders(primary)
    second.up()
    second.follow(primary, 3)
    first.ask("set_commit_rule", epoch=3, acks=1)
    load = Load(primary)
    wait_for(lambda: load.told)
    cut.silence()
    time.sleep(0.3)
    told = set(load.told)
    begin = time.monotonic()
    seen = second.ask("freeze", term=4)["observation"]
    frozen = time.monotonic() - begin
    second.ask("drain")
    second.lease(4, 60)
    second.ask("promote", epoch=4, acks=0, node="db2")
    second.ask("open", epoch=4)
    opened = time.monotonic() - begin
    print(f"frozen in {frozen * 1000:.0f} ms, open after {opened * 1000:.0f} ms")
    # On 11.x always, on 10.11 seldom, the ending receiver dials its source, for a second: the least
    # timeout that the server knows. Never the two seconds and more of a plain STOP SLAVE; how long it takes is the bench's to tell.
    assert seen["frozen_term"] == 4 and frozen < 1.8 + stalls.since(begin)
    assert opened < 2.5 + stalls.since(begin)
    assert told <= values(replica)
    assert set(load.told) == told, "nobody acknowledges for the one that is cut off"


def test_follow_another_while_the_source_is_silently_gone(make_server, make_worker, cut):
    primary = make_server(1, netns=cut.a, host="192.0.2.1")
    replica = make_server(2, netns=cut.b, host="192.0.2.2")
    other = make_server(3, netns=cut.b, host="192.0.2.2")
    first, second, third = make_worker(primary), make_worker(replica), make_worker(other)
    first.open(3)
    create_orders(primary)
    for worker in (second, third):
        worker.up()
        worker.follow(primary, 3)
        worker.catch_up(first.server)
    cut.silence()
    for worker in (second, third):
        worker.ask("freeze", term=4)
        worker.ask("drain")
    third.lease(4, 60)
    third.ask("promote", epoch=4, acks=1, node="db3")
    begin = time.monotonic()
    second.follow(other, 4)
    assert time.monotonic() - begin < 1 + stalls.since(begin)
    third.ask("open", epoch=4)
    writer = Writer(other, 1)
    writer.join(10)
    assert writer.told == "ok"
