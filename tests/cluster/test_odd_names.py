"""Each name that a user can choose gets quotes, newlines and markup. It stays a name in the status, the page, the metrics, the remedies, the
hooks and the repository, or is refused."""

import json
import os
import pathlib
import re
import subprocess

import pytest

from bed import postgresql
from bed.host import wait_for
from bed.paste import Operator
from cures import look
from onlookers import Onlookers

MARKUP = "<img src=x>"
ODD = "`'\"; DO 1; %s é\\" % MARKUP.replace(" src=x", "")  # short enough for an account of MySQL's
ODD_LINES = "a\nforged 1\x1b[2J   (" + MARKUP
# One of each row of InnoDB's codes for letters (db/mysql/names.c), and two that it writes in hexadecimal.
LETTERS = "éßĐńšΐβςϛϸⓐＡａАБВГДЕЖЗИЙКЛМНОПРСТУаǡțɠḉẫῖɷօⅸы表€"
SAMPLE = re.compile(r'#.*|[a-z0-9_]+(\{([a-z_]+="([^"\\\n]|\\["\\n])*",?)*\})? \S+|')
SELDOM = "ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01'"
OTHER_MODE = "SET sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'; "


def backticks(name):
    return "`%s`" % name.replace("`", "``")


def findings(world, name):
    return [finding for key, finding in look(world.cluster, world.primary).items() if key[0] == name]


def found(world, name):
    return wait_for("%s is found" % name, lambda: findings(world, name), 30, 0.2)[0]


def expect_only_text(world):
    for where, text in world.answers().items():
        assert not re.search(r"[\x00-\x08\x0b\x0c\x0e-\x1f]|(?m:^forged)", text), (where, text)
        head, _, body = text.partition("\r\n\r\n")
        if "-o json" in where or where.startswith("arbiter") or "application/json" in head and body:
            json.JSONDecoder().raw_decode(body or text)
        elif "text/html" in head:
            assert "<img" not in body, where
        elif where.endswith("/metrics"):
            assert "mha4rdb_" in body and [line for line in body.splitlines() if not SAMPLE.fullmatch(line)] == []


def expect_shown(world, name):
    """The page is filled from /events, and only ever as text."""
    def missing():
        wanted = ("observer: check", "observer: -o json check", "GET /events")
        answers = world.answers()
        return [where for where in wanted if name not in answers["%s: %s" % (world.primary.name, where)]]
    wait_for("%s is shown" % name, lambda: not missing(), 90, 1)


def cure_on_mysql(world, name, mode=""):
    finding = found(world, name)
    command, _, notes = finding["remedy"].partition("   (")
    for node in world.cluster.data if "on every server" in notes else [world.primary]:
        Operator(world.cluster, world.primary).paste(node, mode + command)
    wait_for("%s is cured by %s" % (name, command), lambda: not findings(world, name), 30, 0.2)


def name_objects_of_galera(world):
    server = world.primary.server
    server.query("CREATE TABLE shop.%s (k INT PRIMARY KEY) ENGINE = MyISAM" % backticks(ODD))
    cure_on_mysql(world, "tables-not-innodb")
    server.query("CREATE TABLE shop.%s (k INT PRIMARY KEY) ENGINE = MyISAM" % backticks(ODD_LINES))
    assert found(world, "tables-not-innodb")["remedy"].startswith("(not shown")
    expect_shown(world, "forged")
    expect_only_text(world)
    server.query("DROP TABLE shop." + backticks(ODD_LINES))


def name_objects_of_mysql(world):
    server, schema = world.primary.server, backticks("d" + ODD)
    server.query("CREATE DATABASE " + schema, "SET GLOBAL event_scheduler = ON")
    world.replica.server.query("SET GLOBAL event_scheduler = ON")
    for number, mode in enumerate(("", OTHER_MODE)):
        name = backticks("%d%s" % (number, ODD))
        server.query("CREATE TABLE %s.%s (k INT PRIMARY KEY) ENGINE = MyISAM" % (schema, name))
        cure_on_mysql(world, "tables-not-innodb", mode)
        server.query("CREATE TABLE shop.%s (k INT NOT NULL)" % name)
        cure_on_mysql(world, "tables-without-key", mode)
        account = "%s@`%%`" % backticks("%d'@'%s" % (number, ODD))
        server.query("CREATE USER " + account, "GRANT SUPER ON *.* TO " + account)
        cure_on_mysql(world, "account-writes", mode)
        server.query("CREATE DEFINER = %s EVENT %s.%s %s DISABLE ON SLAVE DO DO 0" % (account, schema, name, SELDOM))
        cure_on_mysql(world, "event-off", mode)

    server.query("CREATE TABLE %s.%s (k INT NOT NULL)" % (schema, backticks(LETTERS)))
    cure_on_mysql(world, "tables-without-key")

    # No statement can name these on one line.
    lines = "%s.%s" % (schema, backticks(ODD_LINES))
    server.query("CREATE TABLE %s (k INT PRIMARY KEY) ENGINE = MyISAM" % lines, "CREATE TABLE shop.%s (k INT)" % backticks(ODD_LINES),
                 "CREATE DEFINER = %s EVENT %s %s DO DO 0" % (account, lines, SELDOM))
    finding = found(world, "tables-not-innodb")
    assert finding["remedy"].startswith("(not shown") and "(unprintable:a%0Aforged" in finding["problem"]
    assert found(world, "tables-without-key")["remedy"].startswith("(not shown")
    expect_shown(world, "forged")


def name_objects_of_postgresql(world):
    server = world.primary.server
    for name in (ODD, ODD_LINES):
        quoted = '"%s"' % name.replace('"', '""')
        server.query("CREATE ROLE " + quoted, "CREATE DATABASE " + quoted, "CREATE SCHEMA " + quoted,
                     "ALTER ROLE {0} IN DATABASE {0} SET synchronous_commit = off".format(quoted),
                     "CREATE PUBLICATION %s FOR ALL TABLES" % quoted, timeout_s=60)
        pending = [f for f in look(world.cluster, world.primary).values() if re.match("ALTER ROLE|BEGIN; DROP PUBLICATION", f["remedy"])]
        assert len(pending) == 2, pending
        expect_only_text(world)
        for finding in pending:
            subprocess.run([postgresql.tool("psql"), "-X", "-v", "ON_ERROR_STOP=1", server.connect().dsn],
                           input=finding["remedy"].partition("   (")[0], text=True, check=True)
            assert not findings(world, finding["name"])
    with pytest.raises(postgresql.psycopg2.Error, match="invalid character"):
        server.query("SELECT pg_create_physical_replication_slot($x$%s$x$)" % ODD)


def expect_refusals(world):
    host = world.primary.host
    jobs = host.file("jobs.json", '{"payload": "x"}')
    for name in (ODD, ODD_LINES):
        for what, *arguments in (["schedule", "schedule", "set", name.replace(" ", ""), "@daily", "compare"],
                                 ["script", "job", "run", "script", name],
                                 ["tube", "job", "enqueue", "--tube", name, "--file", jobs]):
            done = world.cluster.mhactl(*arguments, node=world.primary)
            assert done.returncode and "is not a %s's name" % what in done.stderr, done
        spelt = '"%s"' % "".join("\\x%02x" % byte for byte in name.encode())
        conf = host.file("etc/odd.conf", pathlib.Path(host.dir, "etc/agent.conf").read_text().replace('"%s"' % world.primary.name, spelt))
        done = subprocess.run([host.program("mha4rdb-agent"), "-t", "-c", conf], text=True, capture_output=True)
        assert done.returncode and "letters" in done.stderr, done


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
def test_names_stay_names(make_cluster, kind):
    world = Onlookers(make_cluster, kind)
    {"postgresql": name_objects_of_postgresql, "galera": name_objects_of_galera}.get(kind, name_objects_of_mysql)(world)
    expect_refusals(world)
    world.cluster.wait_in_sync()
    done = world.cluster.mhactl("switchover", "--reason", ODD + ODD_LINES, node=world.primary)
    assert done.returncode == 0, done
    assert any(MARKUP in environment["MHA4RDB_REASON"] for environment, _, _ in world.wait_hook("promoted"))
    for environment, _, given in world.hooks_told():
        assert json.loads(given) and not re.search(r"[\x00-\x1f]", "".join(environment.values())), environment
    if kind in ("mariadb", "mysql"):
        wait_for("the events run on the new primary", lambda: [row["STATUS"] for row in world.replica.server.query(
            "SELECT STATUS FROM information_schema.EVENTS")] == ["ENABLED"] * 3, 30, 0.2)
    expect_only_text(world)


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_names_in_the_repository(make_cluster, kind):
    """Its own folder has such a name too. The tables are of a kind whose rows no copy has, so its records name them."""
    world = Onlookers(make_cluster, kind, repository="r`'\"; %s $x" % MARKUP)
    for name in (ODD, ODD_LINES):
        if kind == "postgresql":
            table, create = 'shop."%s"' % name.replace('"', '""'), "CREATE UNLOGGED TABLE %s (k INT PRIMARY KEY)"
        else:
            table, create = "shop." + backticks(name), "CREATE TABLE %s (k INT PRIMARY KEY) ENGINE = MEMORY"
        world.primary.server.query(create % table, "INSERT INTO %s VALUES (1)" % table)
    world.backups.begin()
    world.backups.mhactl("backup", "verify", node=world.replica)
    listed = world.backups.mhactl("backup", "list").stdout
    assert "forged" in listed and not re.search(r"\x1b|(?m:^forged)", listed), listed
    for folder, _, files in os.walk(world.backups.folder):
        for path in (pathlib.Path(folder, file) for file in files):
            assert re.fullmatch(r"[\w./-]+", str(path.relative_to(world.backups.folder))), path
            if path.suffix == ".json":
                json.JSONDecoder().raw_decode(path.read_text())
    expect_only_text(world)
