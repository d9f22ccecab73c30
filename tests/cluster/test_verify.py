"""mhactl verify finds each difference between the copies, and none that is not there, while clients write."""

import contextlib
import json
import os
import random
import subprocess
import threading

import pytest

from bed import postgresql
from bed.host import wait_for
from bed.jobs import Queue
from bed.server import settle
from cures import look
from steps import force, rewrite, stop_agent
from test_doubts import begin, doubt, wait_doubt

pytestmark = pytest.mark.full

ROWS = 20000
DIGITS = "(SELECT 0 AS d UNION " + " UNION ".join("SELECT %d" % d for d in range(1, 10)) + ")"
NUMBERS = "(SELECT a.d + 10 * b.d + 100 * c.d + 1000 * e.d + 10000 * f.d AS n FROM {0} a, {0} b, {0} c, {0} e, {0} f WHERE f.d < 2) s".format(DIGITS)
TABLES = ["CREATE TABLE shop.big (k INT PRIMARY KEY, v INT, note VARCHAR(40))",
          "CREATE INDEX by_note ON shop.big (note)",
          "INSERT INTO shop.big SELECT n, 0, CONCAT('note-', 100000 + n) FROM " + NUMBERS,
          "CREATE TABLE shop.keyless (a INT, b VARCHAR(10))",
          "INSERT INTO shop.keyless VALUES (1, 'x'), (1, 'x'), (2, NULL), (3, '')",
          "CREATE TABLE shop.hot (k INT PRIMARY KEY, v INT)",
          "INSERT INTO shop.hot VALUES (1, 0), (2, 0)"]
OF_MYSQL = ["CREATE TABLE shop.`a ``b'.%s é` (`x y` VARCHAR(20) CHARACTER SET latin1, `%n` VARBINARY(8), t TIMESTAMP(3) NOT NULL, f FLOAT,"
            " e ENUM('z', 'a'), j JSON, b BIT(9), g INT AS (f + 1), PRIMARY KEY (`x y`, `%n`, t))",
            "INSERT INTO shop.`a ``b'.%s é` (`x y`, `%n`, t, f, e, j, b) SELECT ELT(1 + n MOD 4, '', 'Ä\\\\', 'a''', 'B'), UNHEX(HEX(n MOD 300)),"
            " FROM_UNIXTIME(1616893200 + n), 1.0000001, 'a', '{\"a\": 1}', n MOD 512 FROM " + NUMBERS + " WHERE n < 3000",
            "CREATE TABLE shop.listed (e ENUM('z', 'a'), k INT, PRIMARY KEY (e, k))",
            "INSERT INTO shop.listed SELECT 1 + n MOD 2, n FROM " + NUMBERS + " WHERE n < 1000",
            "CREATE TABLE shop.parts (k BIGINT UNSIGNED PRIMARY KEY) PARTITION BY HASH (k) PARTITIONS 3",
            "INSERT INTO shop.parts SELECT 18446744073709551615 - n FROM " + NUMBERS + " WHERE n < 1000"]
OF_POSTGRESQL = ['CREATE TABLE shop."a ""b\'.%s é" AS SELECT now() AS t, 0.1::real AS "x y", 1::money AS m, repeat(md5(n::text), 9000) AS long'
                 " FROM generate_series(1, 20) n",
                 "CREATE TABLE shop.unsent AS SELECT a AS many, a[1] AS one, NULL::aclitem AS nothing FROM acldefault('r', 10) a",
                 "CREATE TABLE shop.parts (k int) PARTITION BY HASH (k)",
                 "CREATE TABLE shop.part PARTITION OF shop.parts FOR VALUES WITH (MODULUS 1, REMAINDER 0)",
                 "INSERT INTO shop.parts VALUES (1)", "ALTER TABLE shop.hot ENABLE ROW LEVEL SECURITY", "CREATE TABLE shop.bare ()",
                 "CREATE EXTENSION amcheck", "GRANT EXECUTE ON FUNCTION bt_index_check(regclass, boolean) TO mha4rdb", 'CREATE DATABASE "o ther"']
# Each is repeated by a session of its own. The first two return to the same rows again and again.
WRITES = (lambda: ["UPDATE shop.hot SET v = 1 - v WHERE k = 1"],
          lambda: ["INSERT INTO shop.hot VALUES (3, 0)", "DELETE FROM shop.hot WHERE k = 3"],
          lambda: ["UPDATE shop.big SET v = v + 1 WHERE k = %d" % random.randrange(0, ROWS, 2)])
# A replica of MariaDB adds IF EXISTS to what it logs, and the logs are compared in the end.
DDL = (lambda: ["CREATE TABLE shop.brief (k INT PRIMARY KEY)", "ALTER TABLE shop.brief ADD v INT", "DROP TABLE IF EXISTS shop.brief"],)


def filled(make_cluster, kind):
    cluster, primary, replica = begin(make_cluster, kind, **({"data": ("db1", "db2", "db3"), "arbiter": None} if kind == "galera" else {}))
    primary.server.query(*TABLES, *(OF_POSTGRESQL if kind == "postgresql" else OF_MYSQL), timeout_s=60)
    wait_for("the tables have arrived", lambda: replica.server.has_table("parts"), 60)
    return cluster, primary, replica


@contextlib.contextmanager
def writing(server, loads):
    over, errors = threading.Event(), []

    def repeat(load):
        try:
            with contextlib.closing(server.connect(timeout_s=60)) as connection:
                while not over.wait(0.5 if load in DDL else 0.03):
                    for statement in load():
                        connection.cursor().execute(statement)
        except Exception as e:
            errors.append(e)

    threads = [threading.Thread(target=repeat, args=(load,)) for load in loads]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()
    assert not errors


def verify(cluster, node, passes):
    result = cluster.mhactl("-o", "json", "verify", "--rate", "0", node=node, timeout_s=300)
    assert result.returncode == (0 if passes else 1), result.stdout + result.stderr
    return json.loads(result.stdout)


def start_slowly(cluster, node):
    """Returns once it reads."""
    wait_for("the last run's readers have ended", lambda: not any(map(readers, cluster.data)), 30)
    process = cluster.run.spawn([node.host.program("mhactl"), "-s", node.control, "verify", "--rate", "1"], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    wait_for("it reads", lambda: readers(node), 30)
    return process


def readers(node):
    return node.host.processes("mha4rdb-rebuild")


def tries(cluster, node):
    return [t for t in (cluster.status(node) or {}).get("tries") or [] if t["name"] == "verify"]


def wait_try(cluster, state, failure="", timeout_s=60):
    for node in cluster.data:
        wait_for("the try has %s, says %s" % (state, node.name), lambda: tries(cluster, node) and all(
            t["state"] == state and failure in (t["failure"] or "") for t in tries(cluster, node)), timeout_s, 0.5)


def rebuild(cluster, node):
    result = cluster.mhactl("rebuild", "--node", node.name, "--discard", "--watch", node=cluster.primary(), timeout_s=200)
    assert result.returncode == 0, result.stdout + result.stderr
    cluster.wait_in_sync(90)


def change_file(cluster, node, path, change):
    stop_agent(node)
    node.host.stop("database")
    with open(os.path.join(node.server.datadir, path), "r+b") as file:
        changed = change(file.read())
        file.seek(0)
        file.write(changed)
    node.host.start("agent")
    cluster.wait_in_sync(90)


@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
def test_equal_copies(make_cluster, kind):
    cluster, primary, replica = filled(make_cluster, kind)
    assert not tries(cluster, primary)
    if kind == "postgresql":
        replica.server.set(timezone="Asia/Tokyo", extra_float_digits="-3")
        primary.server.query("CREATE UNLOGGED TABLE shop.fleeting (k int PRIMARY KEY)", "INSERT INTO shop.fleeting VALUES (1)")
    else:
        replica.server.query("SET GLOBAL time_zone = '+09:00'")
        primary.server.query("CREATE TABLE shop.fleeting (k INT PRIMARY KEY) ENGINE = MEMORY")
    with writing(primary.server, WRITES + DDL):
        for _ in range(3):
            found = verify(cluster, replica, True)
            assert found["tables"] >= 7 and any("shop.fleeting" in line for line in found["not_checked"]), found
            assert not any("amcheck" in line for line in found["not_checked"]), found
    wait_try(cluster, "passed")
    assert tries(cluster, primary)[0]["outcome"] == "partly"

    primary.server.query("DROP TABLE IF EXISTS shop.fleeting", "CREATE TABLE shop.wide (k INT PRIMARY KEY, v TEXT)",
                         "INSERT INTO shop.wide SELECT k, REPEAT('x', 1000) FROM shop.big", timeout_s=60)
    if kind == "mysql":  # the old primary may need a rebuild, which this name would hold up
        primary.server.query("DROP TABLE IF EXISTS shop.`a ``b'.%s é`")
    process = start_slowly(cluster, replica)
    primary.power_off()
    cluster.wait_primary(60, but=primary)
    assert process.poll() is None
    primary.power_on()
    said = process.communicate(timeout=240)[0]
    assert "waiting" in said and "Failed:" not in said, said
    cluster.wait_in_sync(120)
    if process.returncode:  # the old primary was away for over a minute
        verify(cluster, replica, True)
    assert not any(doubt(cluster, node) for node in cluster.data)
    if kind == "postgresql":  # the judge compares rows as text
        for node in cluster.data:
            node.server.set(timezone="UTC", extra_float_digits="1")
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", [pytest.param("mariadb", marks=pytest.mark.quick), "mysql", "galera"])
def test_each_difference_is_named(make_cluster, kind):
    cluster, primary, replica = filled(make_cluster, kind)
    wait_for("the rows have arrived", lambda: replica.server.query("SELECT k FROM shop.parts LIMIT 1"), 60)
    replica.server.unlogged(*["SET wsrep_on = OFF"] * (kind == "galera"),
                            "UPDATE shop.`a ``b'.%s é` SET f = 1.0000002 WHERE t = FROM_UNIXTIME(1616893200 + 2001)",
                            "UPDATE shop.big SET note = NULL WHERE k = 5001", "UPDATE shop.keyless SET b = 'y' WHERE a = 1",
                            "DROP TABLE shop.listed", "CREATE TABLE shop.more (k INT PRIMARY KEY)")
    with writing(primary.server, WRITES):
        failures = verify(cluster, primary, False)["failures"]
    expected = ["rows of shop.a `b'.%s é differ", "rows of shop.big differ", "rows of shop.keyless differ",
                "shop.listed is missing", "shop.more exists"]
    assert len(failures) == len(expected) and all("on %s, %s" % (replica.name, e) in f for e, f in zip(expected, failures)), failures
    assert failures[1].endswith("; in the range <private>`k` after 3839 up to 7935</private>")
    wait_doubt(cluster, replica, expected[0])
    wait_for("the try has failed", lambda: any(t["name"] == "verify" and t["failure"] for t in cluster.status(primary)["tries"]), 30)
    assert "in the range" not in json.dumps(cluster.status(primary))
    assert [node for node in cluster.data if doubt(cluster, node)] == [replica]


def test_damage_on_a_postgresql_standby(make_cluster):
    cluster, primary, standby = filled(make_cluster, "postgresql")
    primary.server.query("CREATE TABLE shop.t AS SELECT k, note FROM shop.big ORDER BY k", "VACUUM FREEZE shop.t", "CHECKPOINT")
    cluster.end_writing()
    settle(standby.server, primary.server)
    standby.server.query("CHECKPOINT")
    for relation in ("t", "by_note"):
        change_file(cluster, standby, primary.server.value("SELECT pg_relation_filepath('shop.%s')" % relation),
                    lambda data: data.replace(b"note-105001", b"note-905001"))
    failures = verify(cluster, primary, False)["failures"]
    assert len(failures) == 2 and "shop.big is damaged" in failures[0] and "rows of postgres.shop.t differ" in failures[1], failures
    assert "in the range <private>page after" in failures[1]
    wait_doubt(cluster, standby, "by_note")
    rebuild(cluster, standby)
    verify(cluster, standby, True)
    primary.server.query("REVOKE pg_read_all_data FROM mha4rdb")
    settle(standby.server, primary.server)
    wait_for("the readers have ended", lambda: not readers(primary) and not readers(standby), 30)
    refused = cluster.mhactl("verify", node=primary)
    assert refused.returncode == 1 and "GRANT pg_read_all_data" in refused.stderr, refused
    primary.server.query(refused.stderr.split("run on the primary: ")[1])
    settle(standby.server, primary.server)
    rewrite(primary, "local all mha4rdb", "local postgres mha4rdb", "etc/pg_hba.conf")
    primary.server.query("SELECT pg_reload_conf()")
    failures = verify(cluster, primary, False)["failures"]
    assert all("on %s, o ther" % primary.name in f and "local all mha4rdb" in f for f in failures) and not doubt(cluster, standby), failures


def test_a_standby_is_not_blamed_for_damage_on_the_primary(make_cluster):
    cluster, standby, primary = filled(make_cluster, "postgresql")  # as they will be
    standby.server.query("VACUUM FREEZE shop.big", "CHECKPOINT")
    cluster.end_writing()
    settle(primary.server, standby.server)
    primary.server.query("CHECKPOINT")
    change_file(cluster, primary, standby.server.value("SELECT pg_relation_filepath('shop.big')"),
                lambda data: data.replace(b"note-105001", b"note-905001"))
    assert cluster.mhactl("switchover", node=primary, timeout_s=60).returncode == 0
    cluster.wait_in_sync(90)
    failures = verify(cluster, primary, False)["failures"]
    assert len(failures) == 2 and "where that table fails its check" in failures[0] and "on %s, " % primary.name in failures[1], failures
    assert "the data here is in doubt" not in standby.host.log("agent") and not doubt(cluster, standby)


def test_a_replica_is_not_blamed_while_the_primary_is_in_doubt(make_cluster):
    cluster, good, bad = filled(make_cluster, "mariadb")
    cluster.end_writing()
    settle(bad.server, good.server)
    bad.server.unlogged("DELETE FROM shop.big WHERE k = 5001")
    verify(cluster, good, False)
    wait_for("the doubt is recorded", lambda: "the data on %s is in doubt" % bad.name in good.host.log("agent"), 30)
    stop_agent(good)
    wait_for("it is promoted", lambda: force(cluster, bad, bad).returncode == 0, 60, 1)
    good.host.start("agent")
    wait_for("the other one follows", lambda: good.server.replicating_from(bad.server), 90)
    [failure] = verify(cluster, bad, False)["failures"]
    assert "whose own data is in doubt" in failure
    assert "the data here is in doubt" not in good.host.log("agent") and not doubt(cluster, good)


def with_a_wrong_entry(tablespace):
    """In the index by_note, under a checksum that fits."""
    pages = [tablespace[at:at + 16384] for at in range(0, len(tablespace), 16384)]
    for number, page in enumerate(pages):
        if b"note-105001\x80\x00\x13\x89" in page:  # followed by its primary key
            page, crc = page[:-4].replace(b"note-105001", b"note-905001"), 0xffffffff
            for byte in page:
                crc ^= byte
                for _ in range(8):
                    crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
            pages[number] = page + (crc ^ 0xffffffff).to_bytes(4, "big")
    return b"".join(pages)


def test_the_promise(make_cluster):
    cluster, primary, replica = filled(make_cluster, "mariadb")
    queue = Queue.on_cluster(cluster)

    def broken(cause):
        wait_try(cluster, "failed", cause, 120)
        wait_for("it is a fault", lambda: cluster.mhactl("status", "--redundant", node=primary).returncode == 1, 45, 0.5)
        return next(f for key, f in look(cluster, primary).items() if key[0] == "copies-unverified")

    def cured(finding):
        assert cluster.mhactl(*finding["remedy"].split("   ")[0].split()[1:], node=primary, timeout_s=120).returncode == 0
        wait_try(cluster, "passed")
        wait_for("all is well", lambda: cluster.mhactl("status", "--redundant", node=primary).returncode == 0, 60, 0.5)

    # as in a cluster of an earlier release
    primary.server.query("DROP TABLE shop.keyless", "REVOKE SELECT ON *.* FROM mha4rdb@localhost")
    refused = cluster.mhactl("verify", node=primary)
    assert refused.returncode == 1 and not tries(cluster, primary), refused
    queue.mhactl("schedule", "set", "equal", "* * * * *", "compare")
    finding = broken("has not succeeded")
    assert tries(cluster, primary)[0]["interval_ms"]
    primary.server.query(refused.stderr.split("run on the primary: ")[1])
    queue.mhactl("schedule", "remove", "equal")
    for job in queue.json("job", "list")["jobs"]:
        cluster.mhactl("job", "cancel", str(job["id"]), node=primary)
    queue.wait_state(queue.run_job("compare"), "done", 120)
    cured(finding)

    replica.server.unlogged("ALTER TABLE shop.listed DISCARD TABLESPACE")
    verify(cluster, replica, False)
    broken("shop.listed cannot be read")
    for node in cluster.data:
        stop_agent(node)
    for node in cluster.data:
        node.host.start("agent")
    assert cluster.wait_primary(90) is primary
    finding = broken("shop.listed cannot be read")
    wait_doubt(cluster, replica, "shop.listed is damaged")
    rebuild(cluster, replica)
    cured(finding)

    change_file(cluster, replica, "shop/big.ibd", with_a_wrong_entry)
    verify(cluster, primary, False)
    finding = broken("shop.big is damaged")
    wait_doubt(cluster, replica, "by_note")
    rebuild(cluster, replica)
    cured(finding)


def test_progress_does_not_count_for_other_members(make_cluster):
    cluster, primary, _ = begin(make_cluster, "postgresql", data=("db1", "db2", "db3"), arbiter=None)
    primary.server.query("CREATE TABLE shop.wide AS SELECT k, repeat('x', 1000) FROM generate_series(1, 30000) k", timeout_s=60)
    process = start_slowly(cluster, primary)
    wait_for("it has recorded its progress", lambda: tries(cluster, primary), 60)
    process.kill()
    process.wait()
    leaving = cluster.other(primary)
    assert cluster.mhactl("member", "remove", leaving.name, "--drain", node=primary, timeout_s=60).returncode == 0
    again = cluster.mhactl("verify", "--rate", "0", node=primary, timeout_s=120)
    assert again.returncode == 0 and "starts from the first table" in again.stdout, again


def test_a_host_that_joins_meanwhile_is_compared(make_cluster):
    cluster, primary, replica = begin(make_cluster, "mariadb")
    primary.server.query(*primary.server.accounts_for("db3"), "CREATE TABLE shop.z (k INT PRIMARY KEY, v TEXT)",
                         "INSERT INTO shop.z SELECT seq, REPEAT('x', 1000) FROM shop.seq_1_to_40000", timeout_s=60)
    third = cluster.add_data_host("db3", ["db1", "db2", "db3"])
    third.server.install_separately()
    third.start()
    process = start_slowly(cluster, primary)
    wait_for("it is let in", lambda: cluster.mhactl("member", "add", "db3", node=primary, timeout_s=60).returncode == 0, 30, 0.5)
    assert process.poll() is None
    said = process.stdout.readline()
    while "Not checked" in said or "waiting" in said:
        said = process.stdout.readline()
    process.kill()
    assert "starts from the first table" in said


def test_a_database_whose_tables_cannot_be_listed(make_cluster):
    cluster, primary, standby = filled(make_cluster, "postgresql")
    primary.server.query("CREATE DATABASE closed")
    postgresql.run_all(primary.server.connect(dbname="closed", timeout_s=30),
                       ["CREATE TABLE t (k int)", "REVOKE EXECUTE ON FUNCTION current_database() FROM PUBLIC"])
    cluster.end_writing()
    settle(standby.server, primary.server)
    failures = verify(cluster, primary, False)["failures"]
    assert len(failures) == 1 and "closed cannot be read" in failures[0] and not doubt(cluster, standby), failures


def test_it_resumes_and_gives_way(make_cluster):
    cluster, primary, replica = filled(make_cluster, "mariadb")
    primary.server.query("CREATE TABLE shop.wide (k INT PRIMARY KEY, v TEXT)", "INSERT INTO shop.wide SELECT k, REPEAT('x', 1000) FROM shop.big",
                         timeout_s=60)
    process = start_slowly(cluster, primary)
    wait_for("it has recorded its progress", lambda: tries(cluster, replica), 60)
    process.kill()
    process.wait()
    resumed = cluster.mhactl("verify", "--rate", "0", node=replica, timeout_s=120)
    assert resumed.returncode == 0 and "Resuming at shop." in resumed.stdout and "The copies are equal" in resumed.stdout, resumed

    primary.server.query("CREATE TABLE shop.a (k INT) SELECT seq AS k FROM shop.seq_1_to_4000000", timeout_s=200)
    cluster.end_writing()
    settle(replica.server, primary.server, 200)
    kills = int(primary.server.status_value("Com_kill"))
    process = start_slowly(cluster, primary)
    reading = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT `k` FROM%`a`%'"
    wait_for("it reads the table", lambda: primary.server.query(reading), 60)
    primary.server.query("DROP TABLE shop.a", "DROP TABLE shop.wide", timeout_s=60)
    assert int(primary.server.status_value("Com_kill")) > kills
    said = process.communicate(timeout=120)[0]
    assert process.returncode == 0, said


def test_it_gives_way_on_postgresql(make_cluster):
    """The check of this index would hold its table's lock for ten minutes."""
    cluster, primary, replica = begin(make_cluster, "postgresql")
    primary.server.query("CREATE EXTENSION amcheck", "GRANT EXECUTE ON FUNCTION bt_index_check(regclass, boolean) TO mha4rdb",
                         "CREATE FUNCTION shop.slow(k int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(600)"
                         " WHERE current_setting('application_name') = 'mha4rdb-verify' AND NOT pg_is_in_recovery(); RETURN k; END $$",
                         "CREATE TABLE shop.a AS SELECT 1 AS k", "CREATE INDEX ON shop.a (shop.slow(k))")
    wait_for("the table has arrived", lambda: replica.server.has_table("a"), 60)
    process = start_slowly(cluster, primary)
    wait_for("it checks the index", lambda: any(session["wait_event"] == "PgSleep" for session in primary.server.sessions()), 60)
    primary.server.query("DROP TABLE shop.a", timeout_s=20)
    said = process.communicate(timeout=120)[0]
    assert process.returncode == 0, said
