"""mhactl backup find."""

import contextlib
import datetime
import json
import os
import pathlib

import pytest

from bed import postgresql
from bed.backup import SERVICE, Backups
from bed.galera_cluster import FORMS

ALONE = {"data": ("db1",), "arbiter": None}
# A value of each way in which the binary log stores one, since rows can be counted only by walking over them.
COLUMNS = {"TINYINT": "1", "SMALLINT": "NULL", "MEDIUMINT": "3", "BIGINT": "4", "FLOAT": "5", "DOUBLE": "6", "DECIMAL(23, 11)": "7.5", "BIT(11)": "8",
           "YEAR": "2001", "DATE": "'2001-02-03'", "TIME(3)": "'04:05:06'", "DATETIME(6)": "'2001-02-03'", "TIMESTAMP(1) NULL": "'2001-02-03'",
           "CHAR(3)": "'a'", "CHAR(200) CHARSET utf8mb4": "'b'", "VARCHAR(9)": "'c'", "VARCHAR(300)": "'d'", "ENUM('a', 'b')": "'b'",
           "SET('a', 'b')": "'a'", "TINYBLOB": "'e'", "MEDIUMTEXT": "'f'", "POINT": "POINT(1, 2)",
           "JSON": "JSON_OBJECT('a', 1, 'b', REPEAT('x', 99))"}


def find(backups, *options, since="1h"):
    return json.loads(backups.mhactl("backup", "find", "--since", since, "-o", "json", *options).stdout)["transactions"]


def compress(kind):
    return "SET GLOBAL log_bin_compress = 1, GLOBAL log_bin_compress_min_len = 10" if kind == "mariadb" else "SET binlog_transaction_compression = 1"


@pytest.mark.full
@pytest.mark.parametrize("kind", ("mariadb", "mysql", "postgresql"))
def test_find(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    backups = Backups(cluster, verify_days=0)
    query = cluster.begin(writer=False).server.query
    backups.begin()
    binlog = kind != "postgresql"
    query(*("CREATE TABLE shop.%s (k INT PRIMARY KEY, v TEXT)" % name for name in ("item", "items")))
    query("INSERT INTO shop.item VALUES (1, 'a'), (2, 'b'), (3, 'c')", "UPDATE shop.item SET v = '\033[2J\nä' WHERE k = 1")
    query(compress(kind) if kind == "mysql" else "SELECT 1", "BEGIN",
          *("INSERT INTO shop.items VALUES (%d, '%s')" % (k, os.urandom(20000).hex()) for k in range(40)),
          "DELETE FROM shop.item WHERE k = 2", "COMMIT")
    query(compress(kind) if binlog else "SELECT 1", "TRUNCATE shop.items", "DELETE FROM shop.item WHERE k = 3", "DROP TABLE shop.item")
    backups.wait_archived()

    large, truncate, drop = find(backups)
    assert large["bytes"] > 1.6e6 and not large["destroys"] and truncate["destroys"] and drop["destroys"]
    of_item = find(backups, "--table", "shop.item")
    assert of_item[-1] == drop and truncate not in of_item
    assert [each["summary"].split()[0] for each in of_item] == ["CREATE"] * (not binlog) + ["updates", "deletes", "deletes", "DROP"]
    table = backups.mhactl("backup", "find", "--since", "1h", "--table", "item").stdout
    print(table)
    assert drop["target"] in table and "\033" not in table
    assert find(backups, "--table", "shop.none") == []
    for later_us, expected in ((0, [drop]), (1e6, [])):
        since = datetime.datetime.fromtimestamp((drop["time_us"] + later_us) / 1e6, datetime.timezone.utc)
        assert find(backups, since=since.isoformat())[-1:] == expected
    with backups.restored(drop["target"]) as server:
        assert [row["k"] for row in server.query("SELECT k FROM shop.item")] == [1]

    for options, status, words in (("", 2, "--since 2h"), ("--since yesterday", 2, "2h"), ("--since 2999-01-01T00:00Z", 2, "future"),
                                   ("--since 1h --line 9", 1, "no line 9")):
        result = backups.mhactl("backup", "find", *options.split(), check=False)
        assert result.returncode == status and words in result.stderr, result

    damaged = backups.pieces()[0]
    os.truncate(damaged, os.path.getsize(damaged) - 1)
    result = backups.mhactl("backup", "find", "--since", "1h", check=False)
    assert result.returncode == 1 and os.path.basename(damaged) in result.stderr and drop["target"] in result.stdout, result


def fill(table, count, more=""):
    return "INSERT INTO shop.%s VALUES %s" % (table, ", ".join("(%d, 1%s)" % (k, more) for k in range(count)))


@pytest.mark.parametrize("kind", [pytest.param("postgresql", marks=pytest.mark.quick), pytest.param("mariadb", marks=pytest.mark.full),
                                  pytest.param("mysql", marks=pytest.mark.full),
                                  pytest.param("galera", marks=[pytest.mark.full, pytest.mark.separate_users])])
def test_a_forgotten_where_is_found_in_a_busy_log(make_cluster, kind):
    cluster = make_cluster(**FORMS[2] if kind == "galera" else {"kind": kind, **ALONE})
    backups = Backups(cluster, verify_days=0)
    server = cluster.begin(writer=False).server
    binlog = kind != "postgresql"
    prefix = "shop." if binlog else "postgres.shop."

    def query(*statements):
        server.query(*["SET binlog_format = ROW"] * (kind == "mariadb"), *statements, timeout_s=120)

    columns = COLUMNS if binlog else {"TEXT": "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)"}
    query(*("CREATE TABLE shop.%s (k INT PRIMARY KEY, v INT DEFAULT 0)" % name for name in ("customer", "tax", "queue")),
          "CREATE TABLE shop.price (k INT PRIMARY KEY, v INT%s)" % "".join(", c%d %s" % each for each in enumerate(columns)),
          "CREATE TABLE shop.address (k INT PRIMARY KEY, v INT, FOREIGN KEY (k) REFERENCES shop.customer (k) ON DELETE CASCADE)",
          fill("customer", 5000), fill("address", 30), fill("tax", 20), fill("queue", 300), fill("price", 50, ", " + ", ".join(columns.values())))
    backups.begin()
    routine = ["UPDATE shop.queue SET v = v + 1 WHERE k < %d" % count for n in range(60) for count in (1, 100 + n)]
    query("UPDATE shop.tax SET v = 0", *routine, "UPDATE shop.price SET v = 0", "DELETE FROM shop.customer",
          "ALTER TABLE shop.tax ALTER v DROP DEFAULT")
    if kind == "mysql":
        query("SET binlog_row_value_options = PARTIAL_JSON, binlog_row_image = MINIMAL", "UPDATE shop.price SET c22 = JSON_SET(c22, '$.a', 2)")
    query(*[compress("mysql" if kind == "mysql" else "mariadb")] * binlog, "DELETE FROM shop.price", *routine)
    if kind == "mariadb":
        query("SET binlog_format = MIXED", "DELETE FROM shop.tax WHERE k = 1", "DELETE FROM shop.tax")
    backups.wait_archived()

    print(backups.mhactl("backup", "find", "--since", "1h").stdout)
    found = find(backups)
    expected = ["updates %stax (20 rows)", "updates %sprice (50 rows)", "deletes from %scustomer (5000 rows)",
                *["updates %sprice (50 rows)"] * (kind == "mysql"), "deletes from %sprice (50 rows)",
                *["deletes from %stax (no WHERE)"] * (kind == "mariadb")]
    mistakes = [each for each in found if each["rows"] < 100 or each["rows"] > 160 if "inserts" not in each["summary"]]
    assert [each["summary"].split(":")[0].split(",")[0] for each in mistakes] == [text % prefix for text in expected]
    assert (mistakes[0]["table"], mistakes[0]["rows"], mistakes[0]["alike"]) == (prefix + "tax", 20, 1)
    assert len(found) < 20 and not any(each["destroys"] for each in found)
    cascade = backups.mhactl("backup", "find", "--since", "1h", "--table", "shop.address").stdout
    assert "address (30 rows)" in cascade or (binlog and "ON DELETE CASCADE" in cascade)
    with backups.restored(mistakes[2]["target"]) as restored:
        assert len(restored.query("SELECT k FROM shop.customer")) == 5000


@pytest.mark.full
@pytest.mark.parametrize("compression", ("off", "pglz", "lz4", "zstd"))
def test_postgresql_names_follow_the_catalogues(make_cluster, compression):
    cluster = make_cluster(kind="postgresql", **ALONE)
    backups = Backups(cluster, verify_days=0)
    server = cluster.begin(writer=False).server

    def run(database, *statements):
        postgresql.run_all(server.connect(dbname=database, timeout_s=60), statements)

    def table(name):
        return "CREATE TABLE %s AS SELECT generate_series(1, 20) AS k" % name

    def summaries(*options, since="1h"):
        return [each["summary"] for each in find(backups, *options, since=since)
                if each["table"] or each["destroys"] or "REINDEX" in each["summary"]]

    server.set(wal_compression=compression)
    run("postgres", "CREATE DATABASE crm")
    run("crm", "CREATE SCHEMA old", *map(table, ("a", "b", "old.c")), "CREATE INDEX by_k ON b (k)",
        "CREATE TABLE decoy AS SELECT oid, nspname, 1 x, 2 y FROM pg_namespace",
        "VACUUM FULL pg_class, pg_namespace, pg_database", "SELECT pg_switch_wal()", "CHECKPOINT")
    backups.begin()
    run("crm", "ALTER TABLE a RENAME TO lead", "BEGIN", "ALTER TABLE lead RENAME TO never", "DELETE FROM b", "ROLLBACK",
        "VACUUM FULL pg_class, pg_namespace")
    run("postgres", "CREATE DATABASE later")
    run("later", "CREATE SCHEMA s", table("s.d"))
    for _ in range(2):
        backups.wait_archived()
    since = datetime.datetime.now(datetime.timezone.utc).isoformat()
    run("crm", "DELETE FROM lead", "REINDEX INDEX by_k", "CHECKPOINT", "TRUNCATE b", "INSERT INTO b SELECT generate_series(1, 20)", "VACUUM FULL b",
        "BEGIN", "SAVEPOINT s", "DELETE FROM b", "ROLLBACK TO s", "UPDATE b SET k = 0", "COMMIT", "CHECKPOINT", "DROP TABLE b",
        "CREATE TEMPORARY TABLE t (k int)", "DROP TABLE t", "DROP SCHEMA old CASCADE")
    with contextlib.closing(server.connect(dbname="later", timeout_s=60)) as session:
        session.cursor().execute("BEGIN; DELETE FROM s.d WHERE k <= 15")
        backups.wait_archived()
        session.cursor().execute("DELETE FROM s.d; COMMIT")
    backups.wait_archived()
    cluster.data[0].host.stop(SERVICE)

    print(backups.mhactl("backup", "find", "--since", "1h").stdout)
    bare = ("--from", backups.repository, "--key", backups.key)
    assert summaries(*bare, since=since) == [
        "deletes from crm.lead (20 rows)", "REINDEX crm.by_k", "TRUNCATE crm.b", "updates crm.b (20 rows)", "DROP TABLE crm.b",
        "DROP TABLE crm.old.c", "deletes from later.s.d (20 rows)"]
    for name in ("lead", "crm.lead", "public.lead", "crm.public.lead"):
        assert summaries("--table", name, since=since) == ["deletes from crm.lead (20 rows)"]
    assert not summaries("--table", "later.lead")

    names, = backups.files("line-*/copy/*/names")
    assert not any(b"decoy" in pathlib.Path(path).read_bytes() for path in [names, *backups.files("line-*/copy/*/manifest.json")])
    os.remove(names)  # as in a copy of release 0.3.0
    assert [each["rows"] for each in find(backups, since=since) if each["rows"]] == [20, 20, 20]
    assert [each for each in find(backups, "--table", "crm.old.c", since=since) if each["destroys"]]
