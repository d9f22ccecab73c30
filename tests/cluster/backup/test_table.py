"""mhactl restore --table and --database, beside a writer whose acknowledged rows are checked."""

import contextlib
import functools
import os
import re
import signal
import subprocess
import time
import traceback

import pytest

import steps
from bed import postgresql
from bed.backup import Backups
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.server import APP_USER, ERRORS

pytestmark = [pytest.mark.full, pytest.mark.separate_users, pytest.mark.timeout(900)]
KINDS = ("mariadb", "mysql", "galera", "postgresql")
WORK = "mha4rdb_restoring_"
ODD_DATABASE = "Sh.op `ä\" 'x"
ODD_TABLE = "It.em `ö\" 'y\\"


def typed(*parts):
    return ".".join('"%s"' % part.replace('"', '""') for part in parts)


def backticks(*parts):
    return ".".join("`%s`" % part.replace("`", "``") for part in parts)


class Story(Backups):
    """`fill` makes the data. Its rows reach the restore by the copy, and later ones by the log."""

    def __init__(self, make_cluster, kind, fill):
        super().__init__(make_cluster(**FORMS[2]) if kind == "galera" else make_cluster(kind=kind), verify_days=0)
        self.kind, self.primary = kind, self.cluster.begin(pace_ms=100)
        self.work = self.cluster.client.directory("work", 0, 0o755)
        fill(self)
        self.cluster.wait_in_sync(120)
        self.begin()

    def sql(self, *statements, database="d", node=None):
        server = (node or self.primary).server
        if self.kind == "postgresql":
            found = postgresql.run_all(server.connect(dbname=database or "postgres", timeout_s=120), statements)
        else:
            found = server.query(*(["USE " + backticks(database)] if database else []), *statements, timeout_s=120)
        return [tuple(bytes(value) if isinstance(value, memoryview) else value for value in row.values()) for row in found]

    def value(self, statement, **where):
        return self.sql(statement, **where)[0][0]

    def mark_target(self):
        self.target = self.moment().isoformat()
        self.wait_archived()

    def arguments(self, *options):
        return ("restore", "--to", self.target, "--into", self.work, *options)

    def restore(self, *options, status=0, node=None):
        result = self.mhactl(*self.arguments(*options), node=node or self.primary, check=False)
        said = result.stdout + result.stderr
        print("$ mhactl restore", *options, "\n" + said)
        assert result.returncode == status, said
        assert os.listdir(self.work) == [] and self.unfinished() == []
        return said

    def refused_at_once(self, words, *options, status=1, node=None):
        said = self.restore(*options, status=status, node=node)
        assert words in said and "unpacking" not in said, said

    def tables(self, like):
        return sorted(name for name, in self.sql("SELECT table_name FROM information_schema.tables WHERE table_name LIKE '%s'" % like))

    def unfinished(self):
        if self.kind != "postgresql":
            return [row[0] for row in self.sql("SELECT TABLE_NAME FROM information_schema.TABLES", database=None) if row[0].startswith(WORK)]
        return [row[0] for row in self.sql("SELECT datname FROM pg_database UNION SELECT nspname FROM pg_namespace") if row[0].startswith(WORK)]

    def everywhere(self, expected, statement, **where):
        for node in self.cluster.data:
            with contextlib.suppress(Exception):
                wait_for("it is replicated", lambda: self.try_sql(statement, node=node, **where) == expected, 30)
            assert self.sql(statement, node=node, **where) == expected, node.name

    def try_sql(self, *statements, **where):
        with contextlib.suppress(*ERRORS):
            return self.sql(*statements, **where)

    def go_through(self, *cases):
        """A cluster is dear, so one case's failure does not hide the next."""
        failures = []
        for case in cases:
            try:
                case(self)
            except Exception:
                failures.append(traceback.format_exc(limit=4)[-1800:])
        assert not failures, "\n".join(failures)
        assert self.cluster.harm() == []


def mistakes(story):
    for status, words, *options in (
            (2, "either --table", "--table", "d.item", "--database", "d"), (2, "give --replace", "--table", "d.item", "--over"),
            (2, "either --as", "--table", "d.item", "--as", "x", "--replace"), (2, "one table", "--database", "d", "--replace"),
            (2, "need --table", "--as", "x"), (2, "needs the database", "--table", "item"), (2, "not a name", "--table", 'd."item'),
            (2, "no such name", "--table", "d.item", "--as", "x" * 65), (1, "belongs to", "--table", "mha4rdb.epoch"),
            (1, "belongs to", "--table", "information_schema.tables"), (1, "add --yes", "--table", "d.item", "--replace"),
            (1, "cannot be replaced", "--table", "d.maker", "--replace", "--yes")):
        story.refused_at_once(words, *options, status=status)
    story.refused_at_once("run the command on " + story.primary.name, "--table", "d.item", node=story.cluster.others(story.primary)[0])
    said = story.restore("--table", "d.itme", status=1)
    assert "no table d.itme at the target; the most similar are d.%sitem" % ("public." * (story.kind == "postgresql")) in said


def no_room(story):
    def ask(folder, size):
        """Only the command sees a disk of that size there."""
        command = story.command(story.primary, *story.arguments("--table", "d.item", "--replace"))
        result = subprocess.run(["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=%s none "$0" && %s && exec "$@"' % size, folder, *command],
                                input="", text=True, capture_output=True)
        assert result.returncode == 1, result
        return result.stdout + result.stderr

    datadir = story.primary.server.datadir
    for folder, size in (story.work, ("20m", "true")), (datadir, ("4m", 'fallocate -l 4m "$0/full"')):
        said = ask(folder, size)
        assert "in %s" % folder in said and "make room first" in said and "This replaces" not in said, said
    assert re.search(r"has room for a table of up to 2 MB.*This replaces", ask(datadir, ("4m", "true")), re.S)


def found_as_typed(story):
    said = story.mhactl("backup", "find", "--since", "1h", "--table", typed("d", 'qu"o`te')).stdout
    assert re.search(r"deletes from d\.qu\S+te \(1 row", said), said
    assert story.kind != "postgresql" or "under their partition" in said


# -- MariaDB, MySQL and Galera --

ITEM = "SELECT *, hidden, CAST(f AS DOUBLE) AS exact, HEX(old) AS bytes, e + 0 AS member FROM %s ORDER BY id"
LONG = "ü" * 24 + "L" * 40


def fill_mysqld(story):
    story.sql("CREATE DATABASE d COLLATE latin1_german1_ci", "CREATE DATABASE " + backticks(ODD_DATABASE), database=None)
    story.sql(
        "CREATE TABLE maker (id INT PRIMARY KEY)", "CREATE TABLE audit (id SERIAL, what VARCHAR(40))",
        """CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, maker INT, parent INT, f FLOAT, g DOUBLE, b LONGBLOB, bits BIT(9),
           e ENUM('', 'a,)', '1'), s SET('x', 'y'), j JSON, at TIMESTAMP(6) NULL, day DATE, old VARCHAR(9) CHARSET cp932,
           t TEXT CHARSET utf8mb4, p POINT, twice INT AS (maker2 * 2) STORED, maker2 INT COMMENT 'it''s, (', hidden INT INVISIBLE,
           CONSTRAINT made_by FOREIGN KEY (maker) REFERENCES maker (id) ON DELETE CASCADE, FOREIGN KEY (parent) REFERENCES item (id),
           CONSTRAINT positive CHECK (maker2 > 0))""",
        "CREATE TABLE parted (id INT PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (5), PARTITION b VALUES LESS THAN MAXVALUE)",
        "CREATE TABLE %s (id INT PRIMARY KEY)" % backticks(LONG), "INSERT INTO %s VALUES (7)" % backticks(LONG),
        "CREATE TABLE %s (id INT PRIMARY KEY)" % backticks(ODD_DATABASE, ODD_TABLE), "INSERT INTO %s VALUES (8)" % backticks(ODD_DATABASE, ODD_TABLE),
        "INSERT INTO maker VALUES (1), (2)", "INSERT INTO parted VALUES (1), (9)",
        "CREATE TRIGGER `each` AFTER INSERT ON d.item /* for each */ FOR EACH ROW BEGIN INSERT INTO d.audit (what) VALUES ('it''s; new'); END",
        "CREATE FUNCTION two() RETURNS INT DETERMINISTIC RETURN 2", "CREATE VIEW z AS SELECT id FROM parted", "CREATE VIEW a AS SELECT * FROM z",
        "CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM d.audit")
    story.sql("""CREATE TABLE faces (id INT PRIMARY KEY, e ENUM('it''s', '😀', '?', '😎?') DEFAULT '😎?', s SET('a', '😀'),
                 t VARCHAR(9) DEFAULT '😀''\\\\' COMMENT 'why?', b ENUM('a', x'ff') CHARSET binary,
                 x TEXT DEFAULT ('why? it''s'),
                 g VARCHAR(20) AS (CONCAT(t, '😀')) STORED) CHARSET utf8mb4 COLLATE utf8mb4_bin""",
              "INSERT INTO faces (id, e, s, b) VALUES (1, 2, 3, 2), (2, 3, 2, 1)",
              'CREATE TABLE `qu"o``te` (id INT PRIMARY KEY)', 'INSERT INTO `qu"o``te` VALUES (1)')
    if story.kind != "mysql":
        story.sql("CREATE SEQUENCE numbers INCREMENT %d NOCACHE" % (story.kind == "mariadb"),
                  "CREATE TABLE drawn (id INT PRIMARY KEY DEFAULT NEXTVAL(numbers), u UUID, a INET6)",
                  "INSERT INTO drawn (u, a) VALUES (UUID(), '2001:db8::1:2:34')", "CREATE TABLE plain (id INT PRIMARY KEY) ENGINE=Aria")


def definitions(story):
    """MySQL spells out a column's character set once it has been given its collation."""
    shown = (story.sql("SHOW CREATE TABLE " + name)[0][1] for name in ("item", "parted"))
    return [re.sub(r" CHARACTER SET \w+(?= COLLATE)", "", text) for text in shown]


def mysqld_copy(story):
    said = story.restore("--table", "d.item")
    assert "Restored d.item as d.item_restored" in said and "live data: made_by" in said and "live data: each" in said
    story.everywhere(story.items, ITEM % "item_restored")
    story.sql("INSERT INTO item_restored (maker) VALUES (99)")
    assert story.value("SELECT COUNT(*) FROM audit") == 4 and story.value("SELECT COUNT(*) FROM item") == 2


def mysqld_replace(story):
    present, highest = story.sql(ITEM % "item"), story.value("SELECT MAX(id) FROM item")
    story.sql("DELETE FROM maker WHERE id = 2")
    said = story.restore("--table", "d.item", "--replace", "--yes")
    assert "kept as d.item_replaced" in said and "parent is gone: 1 for made_by" in said
    story.everywhere(story.items, ITEM % "item")
    story.sql("INSERT INTO item (maker) VALUES (1)")
    assert story.value("SELECT MAX(id) FROM item") > highest and story.value("SELECT COUNT(*) FROM audit") == 5
    story.sql("UPDATE item SET parent = NULL", "DELETE FROM maker")
    assert story.sql("SELECT maker FROM item WHERE maker IS NOT NULL") == [(2,)] and story.sql(ITEM % "item_replaced") == present


def mysqld_odd_names(story):
    said = story.restore("--table", "d." + LONG)
    assert story.sql("SELECT * FROM " + said.split(" as ")[1].split(" (")[0]) == [(7,)]
    assert "its database was missing" in story.restore("--table", typed(ODD_DATABASE, ODD_TABLE))
    story.everywhere([(8,)], "SELECT * FROM " + backticks(ODD_DATABASE, ODD_TABLE))


def mysqld_characters_that_are_not_shown(story):
    story.restore("--table", "d.faces")
    rows = "SELECT HEX(e), HEX(s), HEX(t), HEX(b), HEX(g), x FROM %s ORDER BY id"
    original, copy = (story.sql("INSERT INTO %s (id) VALUES (3)" % name, rows % name) for name in ("faces", "faces_restored"))
    assert copy == original
    story.everywhere(original, rows % "faces_restored")


def mysqld_database(story):
    said = story.restore("--database", "d", "--as", "Other one")
    assert "live data: tidy" in said
    story.everywhere(story.items, ITEM % "item", database="Other one")
    assert story.sql("SELECT * FROM a", "SHOW TRIGGERS", database="Other one") == story.sql("SHOW EVENTS", database="Other one") == []
    assert "`d`." not in str(story.sql("SHOW CREATE TABLE " + ("item" if story.kind == "mysql" else "drawn"), database="Other one"))
    story.sql("DROP DATABASE d")
    assert "left out" not in story.restore("--database", "d")
    story.everywhere(story.items, ITEM % "item")
    assert definitions(story) == story.definitions
    assert story.sql("SELECT id * two() FROM a ORDER BY 1") == [(2,), (18,)] and story.value("SELECT @@collation_database") == "latin1_german1_ci"
    assert "DISABLED" in story.value("SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME = 'tidy'")
    story.sql("INSERT INTO item (maker) VALUES (1)")
    assert story.sql("SELECT what FROM audit") == [("it's; new",)] * 4
    if story.kind != "mysql":
        assert story.sql("SELECT * FROM drawn") == story.drawn
        story.sql("INSERT INTO drawn () VALUES ()", "INSERT INTO plain VALUES (1)")
        story.everywhere([(1,)], "SELECT * FROM plain")


@pytest.mark.parametrize("kind", KINDS[:3])
def test_tables_and_databases(make_cluster, kind):
    story = Story(make_cluster, kind, fill_mysqld)
    story.sql("SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+05:30'",
              """INSERT INTO item (id, maker, f, g, b, bits, e, s, j, at, day, old, t, p, maker2, hidden) VALUES
                 (0, 1, 1.2345678, 0.1e0 + 0.2e0, x'%s', b'100100111', '', 'x,y', '{"ä": [1, "\\\\n"]}', '2026-10-25 02:30:00.5', '0000-00-00',
                  x'8790815F', '😀\\r\\n\\\\! ;', POINT(1, 2), 3, 4)""" % (bytes(range(256)) * 4 + b"\r\n\xe2'").hex(),
              "INSERT INTO item (id, maker, parent, e, b) VALUES (5, 2, 0, 3, REPEAT(x'00', 9000000)), (6, NULL, NULL, 'unknown', '')")
    story.items = story.sql(ITEM % "item")
    story.definitions = definitions(story)
    story.drawn = story.try_sql("SELECT * FROM drawn")
    story.sql("SET binlog_format = ROW", 'DELETE FROM `qu"o``te`')
    story.mark_target()
    story.sql("DELETE FROM item WHERE id > 0", "INSERT INTO item (id, maker) VALUES (500, 1)", "DROP DATABASE " + backticks(ODD_DATABASE))
    story.go_through(mistakes, no_room, found_as_typed, mysqld_copy, mysqld_replace, mysqld_odd_names,
                     mysqld_characters_that_are_not_shown, mysqld_database)


def fill_old_fashioned(story):
    story.sql("CREATE DATABASE d", "CREATE USER gone", "CREATE USER stays", database=None)
    story.sql("CREATE TABLE keyless (i INT)", "INSERT INTO keyless VALUES (1)",
              "CREATE DEFINER = gone TRIGGER noting BEFORE INSERT ON keyless FOR EACH ROW SET NEW.i = 2",
              "CREATE DEFINER = gone VIEW listed AS SELECT * FROM keyless", "CREATE DEFINER = gone PROCEDURE tidy() DO 1",
              "CREATE DEFINER = gone PROCEDURE unharmed() SQL SECURITY INVOKER DO 1", "CREATE DEFINER = stays PROCEDURE whole() DO 1")


@pytest.mark.parametrize("kind", KINDS[:2])
def test_the_servers_rules_and_accounts_have_changed_since(make_cluster, kind):
    """https://github.com/freescout-help-desk/freescout/issues/2619, https://github.com/chris2511/xca/issues/268"""
    story = Story(make_cluster, kind, fill_old_fashioned)
    story.mark_target()
    story.sql("DROP DATABASE d", "DROP USER gone", database=None)
    for node in story.cluster.data if kind == "mysql" else ():
        node.server.query("SET GLOBAL sql_require_primary_key = ON, GLOBAL sql_generate_invisible_primary_key = ON")
    story.wait_archived()
    assert "create the account gone@%, their definer, with its grants: listed, noting, tidy\n" in story.restore("--database", "d")
    story.everywhere([("i",)], "SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE TABLE_NAME = 'keyless'")
    story.sql("CREATE USER gone", "GRANT ALL ON d.* TO gone", "INSERT INTO keyless VALUES (0)", "CALL tidy()")
    story.everywhere([(1,), (2,)], "SELECT i FROM listed ORDER BY i")


@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_key_whose_parent_is_gone(make_cluster, kind):
    def fill(story):
        story.sql("CREATE DATABASE d", database=None)
        story.sql("CREATE TABLE maker (id INT PRIMARY KEY)", "INSERT INTO maker VALUES (1)",
                  "CREATE TABLE item (maker INT, CONSTRAINT made FOREIGN KEY (maker) REFERENCES maker (id))", "INSERT INTO item VALUES (1)")

    story = Story(make_cluster, kind, fill)
    story.mark_target()
    story.sql("ALTER TABLE item DROP FOREIGN KEY made", "DROP TABLE maker", "UPDATE item SET maker = 2")
    assert "made cannot be restored, so nothing is replaced" in story.restore("--table", "d.item", "--replace", "--yes", status=1)
    story.everywhere([(2,)], "SELECT maker FROM item")
    story.sql("DROP TABLE item")
    assert re.search("made is left out, because of .*maker' doesn't exist", story.restore("--table", "d.item"))
    story.everywhere([(1,)], "SELECT maker FROM item")


# -- PostgreSQL --

PG_ITEM = "SELECT item::text FROM %s AS item ORDER BY id"
PG_LONG = "ü" * 20 + "L" * 23


def fill_postgresql(story):
    story.sql("CREATE DATABASE d", "CREATE DATABASE %s TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'" % typed(ODD_DATABASE),
              "CREATE ROLE keeper", "CREATE ROLE leaver", database=None)
    story.sql("CREATE TABLE %s (id INT PRIMARY KEY, t TEXT)" % typed(ODD_TABLE), "INSERT INTO %s VALUES (8, 'é')" % typed(ODD_TABLE),
              database=ODD_DATABASE)
    story.sql(
        "CREATE TABLE maker (id INT PRIMARY KEY)", "CREATE TABLE audit (id SERIAL)", "INSERT INTO maker VALUES (1), (2)",
        """CREATE TABLE item (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n SERIAL,
           maker INT CONSTRAINT made_by REFERENCES maker ON DELETE CASCADE,
           parent INT REFERENCES item, f REAL, b BYTEA, at TIMESTAMPTZ, t TEXT, twice INT GENERATED ALWAYS AS (n * 2) STORED)""",
        "CREATE INDEX by_time ON item (at)", "CREATE STATISTICS both_of ON maker, parent FROM item",
        "ALTER TABLE item OWNER TO keeper", "GRANT SELECT ON item TO %s, leaver" % APP_USER,
        "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit DEFAULT VALUES; RETURN NULL; END'",
        "CREATE TRIGGER noting AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION note()",
        "CREATE VIEW listed WITH (security_barrier) AS SELECT id FROM item",
        "CREATE TABLE %s (id INT PRIMARY KEY)" % typed(PG_LONG), "INSERT INTO %s VALUES (7)" % typed(PG_LONG),
        "CREATE SCHEMA side AUTHORIZATION keeper", "GRANT USAGE ON SCHEMA side TO " + APP_USER, "CREATE EXTENSION citext SCHEMA side",
        "CREATE TYPE side.mood AS ENUM ('low', 'high')", "CREATE DOMAIN side.small AS INT CHECK (VALUE < 99)", "CREATE SEQUENCE side.shared",
        "CREATE FUNCTION side.rank(side.mood) RETURNS INT IMMUTABLE LANGUAGE sql AS 'SELECT 1'",
        """CREATE TABLE side.parted (id SERIAL PRIMARY KEY, m side.mood CHECK (side.rank(m) = 1), ms side.mood[], s side.small, c side.citext,
           n INT DEFAULT nextval('side.shared'), maker INT REFERENCES maker) PARTITION BY RANGE (id)""",
        "CREATE TABLE side.low PARTITION OF side.parted FOR VALUES FROM (0) TO (2)", "CREATE TABLE high PARTITION OF side.parted DEFAULT",
        "INSERT INTO side.parted (m, ms, s, c, maker) VALUES ('low', '{high}', 1, 'Ab', 1), ('high', NULL, 2, 'cd', 1)",
        "CREATE TABLE paper (id SERIAL, body OID)", "INSERT INTO paper (body) VALUES (lo_from_bytea(0, 'text'))",
        'CREATE TABLE "qu""o`te" AS SELECT 1 AS id')
    story.sql("CREATE DATABASE loose", database=None)
    story.sql("CREATE FUNCTION one() RETURNS INT LANGUAGE sql AS 'SELECT 1'",
              "CREATE FUNCTION two() RETURNS INT LANGUAGE plpgsql AS 'BEGIN RETURN 2 * one(); END'",
              "CREATE TABLE checked (n INT CHECK (n < two()))", "INSERT INTO checked VALUES (1)", database="loose")


def postgresql_copy(story):
    said = story.restore("--table", "D.Item")
    assert "Restored d.public.item as d.public.item_restored" in said and "live data: made_by" in said and "live data: noting" in said
    assert "owner keeper: " + APP_USER in said and "leaver" in said
    story.everywhere(story.items, PG_ITEM % "item_restored")
    assert story.value("INSERT INTO item_restored (maker) VALUES (99) RETURNING id") > 3
    assert story.value("SELECT COUNT(*) FROM audit") == 4 and story.value("SELECT COUNT(*) FROM item") == 2
    assert story.value("SELECT COUNT(*) FROM pg_indexes WHERE tablename = 'item_restored'") == 2


def postgresql_replace(story):
    present = story.sql(PG_ITEM % "item")
    story.sql("DELETE FROM maker WHERE id = 2")
    with contextlib.closing(story.primary.server.connect(dbname="d")) as reader:
        reader.cursor().execute("BEGIN; SELECT FROM item")
        with running(story, "--table", "d.public.item", "--replace", "--yes", until="loading the rows") as process:
            wait_for("it waits for the reader", lambda: story.sql("SELECT 1 FROM pg_locks WHERE NOT granted"))
            assert story.sql("SET statement_timeout = '5s'", PG_ITEM % "item") == present
            reader.cursor().execute("COMMIT")
    assert process.returncode == 0 and "kept as d.public.item_replaced" in story.said and "parent is gone: made_by" in story.said
    story.everywhere(story.items, PG_ITEM % "item")
    assert story.value("SELECT COUNT(*) FROM listed") == 3 and story.value("SELECT 'by_time'::regclass::oid IN (SELECT indexrelid FROM pg_index "
                                                                           "WHERE indrelid = 'item'::regclass)")
    assert story.value("INSERT INTO item (maker) VALUES (1) RETURNING least(id, n)") > 100 and story.value("SELECT COUNT(*) FROM audit") == 5
    story.sql("UPDATE item SET parent = NULL", "BEGIN", "DELETE FROM maker", "COMMIT", "INSERT INTO maker VALUES (1)")
    assert story.sql(PG_ITEM % "item_replaced") == present


def postgresql_dropped_schema(story):
    said = story.restore("--table", "side.parted")
    assert all(words in said for words in ("schema side", "type side.mood", "extension citext", "sequence side.shared", "restored: parted_maker"))
    story.everywhere(story.parted, PG_ITEM % "side.parted")
    assert story.sql("INSERT INTO side.parted DEFAULT VALUES RETURNING least(id, n) > 2, tableoid::regclass::text") == [(True, "high")]
    assert story.value("SELECT has_schema_privilege('%s', 'side', 'USAGE')" % APP_USER)
    assert "ATTACH PARTITION side.\"Low 2\" FOR VALUES" in story.restore("--table", "d.low", "--as", "Low 2")
    assert story.sql(PG_ITEM % 'side."Low 2"') == story.parted[:1]


def postgresql_odd_names(story):
    said = story.restore("--table", typed("d", PG_LONG))
    assert story.sql("SELECT * FROM " + said.split(" as d.")[1].split(" (")[0]) == [(7,)]
    assert "its database was missing" in story.restore("--table", typed(ODD_DATABASE, ODD_TABLE))
    story.everywhere([(8, "é", "LATIN1")], "SELECT *, current_setting('server_encoding') FROM " + typed(ODD_TABLE), database=ODD_DATABASE)


def postgresql_later_default_privileges(story):
    defaults = "SELECT defaclobjtype, defaclacl::text FROM pg_default_acl ORDER BY 1"
    before = story.sql("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO keeper WITH GRANT OPTION",
                       "ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO PUBLIC", defaults)
    said = story.restore("--table", "d.paper")
    assert story.sql("SELECT has_table_privilege('keeper', 'paper_restored', 'SELECT'), "
                     "has_sequence_privilege('keeper', pg_get_serial_sequence('paper_restored', 'id'), 'USAGE')") == [(False, False)]
    assert story.sql(defaults) == before
    assert re.search("large objects.*: body", said)


def postgresql_function_that_needs_a_search_path(story):
    assert "SET search_path" in story.restore("--table", "loose.checked", status=1)
    story.sql("ALTER FUNCTION two() SET search_path = public", database="loose")
    story.restore("--table", "loose.checked")


def postgresql_database(story):
    assert "Restored d as d_restored" in story.restore("--database", "d")
    assert story.value("SELECT lo_get(body) FROM paper", database="d_restored") == b"text"
    story.everywhere(story.items, PG_ITEM % "item", database="d_restored")
    assert story.sql("INSERT INTO item DEFAULT VALUES", "SELECT COUNT(*) FROM audit", database="d_restored") == [(3,)]
    story.sql("DROP DATABASE d WITH (FORCE)", database=None)
    story.restore("--database", "d")
    story.everywhere(story.parted, PG_ITEM % "side.parted")
    assert story.sql("INSERT INTO item DEFAULT VALUES", "SELECT COUNT(*) FROM audit") == [(4,)]
    story.restore("--database", "postgres", "--as", "earlier")
    assert story.sql("SELECT nspname FROM pg_namespace WHERE nspname IN ('shop', 'mha4rdb')", database="earlier") == [("shop",)]


def test_tables_and_databases_of_postgresql(make_cluster):
    story = Story(make_cluster, "postgresql", fill_postgresql)
    story.sql("INSERT INTO item (maker, f, b, at, t) VALUES (1, 1.2345678, '\\x00ff5c', '2026-10-25 02:30:00.5+05:30', E'😀\\n\\\\.\\n\\\\! x')",
              "INSERT INTO item (maker, parent) VALUES (2, 1), (NULL, NULL)")
    story.items, story.parted = story.sql(PG_ITEM % "item"), story.sql(PG_ITEM % "side.parted")
    story.sql('DELETE FROM "qu""o`te"')
    story.mark_target()
    story.sql("DELETE FROM item WHERE id > 1", "SELECT setval('item_id_seq', 99), setval('item_n_seq', 99)",
              "INSERT INTO item (maker) VALUES (1)", "DROP SCHEMA side CASCADE", "DROP OWNED BY leaver", "DROP ROLE leaver",
              "DROP DATABASE %s WITH (FORCE)" % typed(ODD_DATABASE))
    story.go_through(mistakes, no_room, found_as_typed, postgresql_copy, postgresql_replace, postgresql_dropped_schema, postgresql_odd_names,
                     postgresql_later_default_privileges, postgresql_function_that_needs_a_search_path, postgresql_database)


# -- all kinds --

@contextlib.contextmanager
def running(story, *options, until):
    """The command, once it has announced that phase. Afterwards it has ended, and story.said is its output."""
    process = story.run.spawn(story.command(story.primary, *story.arguments(*options)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    story.said = ""
    while until not in story.said:
        line = process.stdout.readline()
        assert line, story.said
        story.said += line
    yield process
    story.said += process.stdout.read()
    process.wait()
    print("$ mhactl restore", *options, "\n" + story.said)


def filler(megabytes):
    def fill(story):
        story.sql("CREATE DATABASE d", database=None)
        story.sql("CREATE TABLE digit (n INT PRIMARY KEY)", "INSERT INTO digit VALUES " + ", ".join("(%d)" % n for n in range(100)),
                  "CREATE TABLE big (id INT PRIMARY KEY, t VARCHAR(500))",
                  *("INSERT INTO big SELECT %d + a.n * 100 + b.n, REPEAT(CONCAT(100 + a.n, 10000 + b.n), 56) FROM digit a, digit b" % (n * 10000)
                    for n in range(megabytes // 5)))
    return fill


def dropped_table(make_cluster, kind, megabytes):
    story = Story(make_cluster, kind, filler(megabytes))
    story.mark_target()
    story.sql("DROP TABLE IF EXISTS big")  # as MariaDB's replicas log it, whose logs are compared
    return story


@pytest.mark.quick
@pytest.mark.parametrize("kind", ["mariadb"])
def test_a_dropped_table_comes_back(make_cluster, monkeypatch, kind):
    """The servers have no TLS, which MariaDB's programs demand by default from 11.4 on."""
    story = dropped_table(functools.partial(make_cluster, server_extra="skip_ssl\n"), kind, 5)
    story.wait_archived()
    target = story.mhactl("backup", "find", "--since", "1h", "--table", "d.big").stdout.split("before:")[-1].split()[0]
    monkeypatch.setenv("TMPDIR", story.work)
    said = story.mhactl("restore", "--to", "before:" + target, "--table", "d.big", node=story.primary).stdout
    print(said)
    assert "Restored d.big (" in said and os.listdir(story.work) == []
    story.everywhere([(10000,)], "SELECT COUNT(*) FROM big")
    story.wait_archived()
    with story.restored("latest") as server:
        assert server.query("SELECT COUNT(*) AS n FROM d.big")[0]["n"] == 10000
    assert story.cluster.harm() == []


@pytest.mark.parametrize("kind", KINDS)
def test_a_large_table_is_interrupted_and_then_back(make_cluster, kind):
    story = dropped_table(make_cluster, kind, 100)

    def wait_for_rows():
        wait_for("rows arrive", lambda: story.sql("SELECT 1 FROM pg_stat_progress_copy") if kind == "postgresql" else
                 story.sql("SELECT 1 FROM %s LIMIT 1" % story.unfinished()[0]), 30, 0.02)

    with running(story, "--table", "d.big", until="loading the rows") as process:
        wait_for_rows()
        process.send_signal(signal.SIGINT)
    assert process.returncode == 1 and "Nothing was restored" in story.said
    assert story.tables("big") == story.unfinished() == os.listdir(story.work) == []

    with running(story, "--table", "d.big", until="loading the rows") as process:
        wait_for_rows()
        process.kill()
    assert story.tables("big") == [] and os.listdir(story.work) != []

    old, new = story.primary, story.cluster.others(story.primary)[0]
    with running(story, "--table", "d.big", until="loading the rows") as process:
        wait_for_rows()
        stopped = [process.pid, *map(int, open("/proc/{0}/task/{0}/children".format(process.pid)).read().split())]
        for pid in stopped:
            os.kill(pid, signal.SIGSTOP)
        assert "is being restored here" in story.mhactl(*story.arguments("--table", "d.big"), node=old, check=False).stderr
        steps.hand_over(story.cluster, new, old)
        story.primary = story.cluster.wait_primary(but=old)
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
    assert process.returncode == 1 and "Nothing was restored" in story.said and "run the command on " + story.primary.name in story.said
    assert story.tables("big") == os.listdir(story.work) == [] and all(name[:-2] in story.said for name in story.unfinished())
    story.cluster.wait_in_sync(120)

    story.restore("--table", "d.big")
    story.everywhere([(200000, 200000 * 448)], "SELECT COUNT(*), SUM(LENGTH(t)) FROM big")
    assert story.cluster.harm() == []


@pytest.mark.parametrize("kind", KINDS)
def test_a_large_table_is_back_in_time(make_cluster, kind):
    story = dropped_table(make_cluster, kind, 100)
    began = time.monotonic()
    story.mhactl("restore", "--to", story.target, "--into", story.new_directory(), node=story.primary)
    between = time.monotonic()
    story.restore("--table", "d.big")
    directory_s, table_s = between - began, time.monotonic() - between
    print("%s: into a directory %.1f s, the table %.1f s" % (kind, directory_s, table_s))
    story.everywhere([(200000, 200000 * 448)], "SELECT COUNT(*), SUM(LENGTH(t)) FROM big")
    assert story.cluster.harm() == []
    assert table_s < directory_s + 20
