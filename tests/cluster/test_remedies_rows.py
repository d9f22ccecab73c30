"""The remedies that change tables, carried out on tables with rows: afterwards every node has those that clients saw before."""

import subprocess

import pytest

from bed import postgresql
from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.paste import Operator
from cures import expect_better, look
from steps import hand_over

pytestmark = pytest.mark.timeout(600)

# A zero in an AUTO_INCREMENT column, and a name that needs quoting.
TABLES = {"`My``ISAM`": "(k INT AUTO_INCREMENT PRIMARY KEY, v INT) ENGINE = MyISAM", "memory": "(k INT PRIMARY KEY, v INT) ENGINE = MEMORY",
          "csv": "(k INT NOT NULL, v INT NOT NULL) ENGINE = CSV", "keyless": "(k INT NOT NULL, v INT) ENGINE = InnoDB"}
ARIA = {"aria": "(k INT PRIMARY KEY, v INT, w INT AS (v + 1) STORED) ENGINE = Aria"}
ROWS = [(k, 7 * k) for k in range(300)]


def fill(node, table, rows):
    node.server.query("SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'", "INSERT INTO shop.%s (k, v) VALUES %s" % (table, str(rows)[1:-1]), timeout_s=60)


def rows_of(node, table):
    return [(row["k"], row["v"]) for row in node.server.query("SELECT k, v FROM %s ORDER BY k" % table, timeout_s=30)]


def found(cluster, node, *names):
    return [f for (name, where, _), f in look(cluster, cluster.primary()).items() if name in names and where == node.name]


def cure_tables(cluster, most):
    primary = cluster.primary()
    for _ in range(2 * most):
        findings = found(cluster, primary, "tables-not-innodb", "tables-without-key")
        if not findings:
            return
        print("%(problem)s\n    %(remedy)s" % findings[0])
        Operator(cluster, primary).carry_out(findings[0])


def used_everywhere(cluster, tables):
    """An UPDATE is what finds out that a node lacks the row."""
    for table in tables:
        cluster.primary().server.query("UPDATE shop.%s SET v = -1 WHERE k = 299" % table, timeout_s=30)
    for table in tables:
        for node in cluster.data:
            wait_for("%s has the rows of %s" % (node.name, table), lambda: rows_of(node, "shop." + table) == ROWS[:-1] + [(299, -1)], 30, 0.2)


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_tables(make_cluster, kind):
    """The replica's restart empties its MEMORY table."""
    cluster = make_cluster(kind=kind, profile="wan")
    primary = cluster.begin(writer=False)
    replica, before = cluster.other(primary), look(cluster, primary)
    tables = {**TABLES, **(ARIA if kind == "mariadb" else {})}
    for table, definition in tables.items():
        primary.server.query("CREATE TABLE shop.%s %s" % (table, definition), timeout_s=30)
        fill(primary, table, ROWS)
    wait_for("the replica has them", lambda: replica.server.same_as(primary.server), 30)
    Operator.restart(replica)
    cluster.wait_in_sync(60)
    cure_tables(cluster, len(tables))
    wait_for("the replica has applied that", lambda: replica.server.same_as(primary.server), 60)
    used_everywhere(cluster, tables)
    assert set(look(cluster, primary)) <= set(before)


def galera_with(make_cluster, tables):
    cluster = make_cluster(**FORMS[2], profile="wan")
    writer = cluster.begin(writer=False)
    before = look(cluster, writer)
    for table, definition in tables.items():
        writer.server.query("CREATE TABLE shop.%s %s" % (table, definition), timeout_s=30)
    return cluster, writer, cluster.other(writer), before


@pytest.mark.parametrize("tables", [dict([*TABLES.items()][:1]), pytest.param({**TABLES, **ARIA}, marks=pytest.mark.full)], ids=["myisam", "all"])
def test_tables_on_galera(make_cluster, tables):
    cluster, writer, other, before = galera_with(make_cluster, tables)
    for table in tables:
        fill(writer, table, ROWS)
    cure_tables(cluster, len(tables))
    wait_for("the other has applied that", lambda: other.server.same_as(writer.server), 60)
    used_everywhere(cluster, tables)
    assert set(look(cluster, writer)) <= set(before) and other.server.copies() == 0


@pytest.mark.full
def test_rows_of_a_former_galera_writer(make_cluster):
    cluster, old, new, before = galera_with(make_cluster, ARIA)
    fill(old, "aria", ROWS[:200])
    assert cluster.mhactl("switchover", "--to", new.name, node=old, timeout_s=60).returncode == 0
    fill(new, "aria", ROWS[200:])
    cure_tables(cluster, 1)
    finding, = wait_for("they are found", lambda: found(cluster, old, "galera-own-rows"), 30, 0.5)
    fill(new, "aria", sorted((row["k"], row["v"]) for row in old.server.query(finding["remedy"].partition("   ")[0])))
    new.server.query("DROP TABLE shop_mha4rdb_old.aria", timeout_s=30)
    used_everywhere(cluster, ARIA)
    assert set(look(cluster, new)) <= set(before)


@pytest.mark.full
def test_a_table_with_a_trigger_is_left_as_it_is(make_cluster):
    cluster, writer, _, _ = galera_with(make_cluster, ARIA)
    fill(writer, "aria", ROWS)
    writer.server.query("CREATE TRIGGER shop.t BEFORE INSERT ON shop.aria FOR EACH ROW SET NEW.v = 0", timeout_s=30)
    statements = found(cluster, writer, "tables-not-innodb")[0]["remedy"].partition("   ")[0]

    def paste():
        return subprocess.run(["mariadb", "--no-defaults", "-uroot", "-S", writer.server.socket, "-e", statements], text=True, capture_output=True)

    assert "Trigger in wrong schema" in paste().stderr and rows_of(writer, "shop.aria") == ROWS
    writer.server.query("DROP TRIGGER shop.t", timeout_s=30)
    assert paste().stderr == ""
    cluster.wait_in_sync()
    used_everywhere(cluster, ARIA)


@pytest.mark.full
def test_unlogged_tables_of_postgresql(make_cluster):
    """The table that refers to another comes first in the catalogue."""
    cluster = make_cluster(kind="postgresql", profile="wan")
    primary = cluster.begin()
    standby, before = cluster.other(primary), look(cluster, primary)
    for table in ("child", "parent"):
        primary.server.query("CREATE UNLOGGED TABLE shop.%s (k int PRIMARY KEY, v int, n serial)" % table,
                             "INSERT INTO shop.%s VALUES %s" % (table, str(ROWS)[1:-1]))
    primary.server.query("ALTER TABLE shop.child ADD FOREIGN KEY (k) REFERENCES shop.parent")
    cured = [key for key in look(cluster, primary) if key[0] == "tables-unlogged"]
    assert cured
    for _ in range(2):
        for finding in found(cluster, primary, "tables-unlogged"):
            subprocess.run([postgresql.prefix() + "/bin/psql", "-X", "-h", primary.server.socket.rpartition("/")[0], "-U", postgresql.SUPERUSER,
                            primary.server.value("SELECT current_database()")],
                           input=finding["remedy"].partition("   ")[0] + "\n", text=True, check=True, timeout=60)
    expect_better(cluster, primary, before, cured)
    hand_over(cluster, standby, primary)
    cluster.wait_in_sync(60)
    used_everywhere(cluster, ("child", "parent"))
    assert standby.server.value("SELECT nextval('shop.parent_n_seq')") > len(ROWS)
