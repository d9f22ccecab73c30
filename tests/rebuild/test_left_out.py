"""Tables that mariadb-backup leaves out without an error. After an import the redo log has the deletion of the table's first file and
nothing of the second, so until the next checkpoint the table is taken for dropped."""

import os
import shutil

import pytest

from node import LIBEXEC, Load, diverge, start_on_a_slow_disk, values
from sql_server import AGENT_USER, SERVER_UID, give

pytestmark = pytest.mark.kinds("mariadb")


def run(node, *statements):
    with node.server.root() as cursor:
        for statement in statements:
            cursor.execute(statement)


def import_orders(node, create=True):
    folder = os.path.join(node.server.data, "shop")
    run(node, *["CREATE TABLE shop.imported LIKE shop.orders"] * create, "ALTER TABLE shop.imported DISCARD TABLESPACE")
    with node.server.root() as cursor:
        cursor.execute("FLUSH TABLES shop.orders FOR EXPORT")
        for ending in ".ibd", ".cfg":
            give(shutil.copy(f"{folder}/orders{ending}", f"{folder}/imported{ending}"), SERVER_UID)
    run(node, "ALTER TABLE shop.imported IMPORT TABLESPACE")


def without_checkpoint(node):
    """A command for `donate`, whose account may copy but not ask for a checkpoint. None is due by itself for a while."""
    run(node, "CREATE USER copier@localhost", "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO copier@localhost",
        "SET GLOBAL innodb_log_checkpoint_now = ON")
    return f"{LIBEXEC}/mariadb-donate --user=copier --socket={node.server.socket}"


def rebuild(replica, primary, donate, **settings):
    return replica.receive(primary, offer=primary.donate(replica, donate=donate).wait("offer"), **settings)


def rebuild_with_pauses(replica, primary, donate, during, after=lambda: None):
    """`during` is called once mariadb-backup has listed the files; `after` once it has ended, before the copy is checked."""
    pauses = [os.path.join(primary.dir, name) for name in ("during", "after")]
    for path in pauses:
        os.mkfifo(path)
    job = rebuild(replica, primary, f"{donate} | (head -c 1000000; cat {pauses[0]}; cat; cat {pauses[1]})")
    for path, action in zip(pauses, (during, after)):
        with open(path, "w"):
            action()
    return job


def test_a_table_that_has_just_been_imported(pair):
    """An option that only mariadb-backup knows must not cost the checkpoint."""
    primary, replica = pair
    import_orders(primary)
    rebuild(replica, primary, f"{LIBEXEC}/mariadb-donate --user=root --socket={primary.server.socket} --parallel=2").done()
    assert sorted(row["v"] for row in replica.server.query("SELECT v FROM shop.imported")) == list(range(20))


@pytest.mark.full
def test_a_donor_without_tls(pair):
    """From 11.4 on, the checkpoint's client and mariadb-backup both demand it by default."""
    primary, replica = pair
    primary.server.stop()
    primary.server.start("--skip-ssl")
    primary.server.open_by_hand()
    test_a_table_that_has_just_been_imported(pair)


@pytest.mark.full
@pytest.mark.parametrize("same_series", [True, False])
def test_upgrade_info_stays_if_it_is_true_of_the_copy(pair, same_series):
    """No copy has these files either."""
    primary, replica = pair
    info, other = (os.path.join(replica.server.data, name + "_upgrade_info") for name in ("mysql", "mariadb"))
    for path, true in (info, same_series), (other, not same_series):
        with open(path, "w") as file:
            file.write(primary.server.value("VERSION()") if true else "99.1.0-MariaDB")
        give(path, SERVER_UID)
    rebuild(replica, primary, f"{LIBEXEC}/mariadb-donate --user=root --socket={primary.server.socket}").done()
    assert (os.path.exists(info), os.path.exists(other)) == (same_series, not same_series)


def test_a_copy_without_it_fails(pair):
    primary, replica = pair
    diverge(replica)
    before, donate = values(replica), without_checkpoint(primary)
    import_orders(primary)
    why = rebuild(replica, primary, donate).failed()
    assert "left out shop/imported.ibd" in why and "SET GLOBAL innodb_log_checkpoint_now = ON on the donor and try again" in why
    assert values(replica) == before and not replica.unfinished()
    run(primary, "SET GLOBAL innodb_log_checkpoint_now = ON")
    rebuild(replica, primary, donate).done()
    assert replica.server.value("COUNT(*) FROM shop.imported") == 20


@pytest.mark.full
def test_a_copy_without_an_imported_partition_fails(pair):
    primary, replica = pair
    donate = without_checkpoint(primary)
    import_orders(primary)
    run(primary, "CREATE TABLE shop.parted LIKE shop.orders",
        "ALTER TABLE shop.parted PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (1000), PARTITION b VALUES LESS THAN MAXVALUE)",
        "ALTER TABLE shop.parted EXCHANGE PARTITION a WITH TABLE shop.imported")
    assert "left out shop/parted#P#a.ibd" in rebuild(replica, primary, donate).failed()


@pytest.mark.full
@pytest.mark.parametrize("table", ["old", "new"])
def test_an_import_during_the_copy_fails_it(pair, table):
    primary, replica = pair
    run(primary, *["CREATE TABLE shop.imported LIKE shop.orders"] * (table == "old"))
    job = rebuild_with_pauses(replica, primary, without_checkpoint(primary), lambda: import_orders(primary, create=table == "new"))
    assert "left out shop/imported.ibd" in job.failed()


def test_a_rename_just_after_the_copy_does_not_hide_it(pair):
    """A RENAME that has waited for the copy's lock runs at that very moment."""
    primary, replica = pair
    donate = without_checkpoint(primary)
    import_orders(primary)
    job = rebuild_with_pauses(replica, primary, donate, lambda: None, lambda: run(primary, "RENAME TABLE shop.imported TO shop.live"))
    assert "left out shop/imported.ibd" in job.failed()


PARTED = "PARTITION BY RANGE (i) (PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN (20))"
# Each table is created with these options. Then come a statement during the copy, and one just after it; {} is its name.
CHANGES = {
    "`süß #1.x`": ("", "TRUNCATE {}", ""),
    "con": ("", "ALTER TABLE {} FORCE", ""),
    "dropped": ("", "DROP TABLE {}", "CREATE TABLE {} (i INT)"),
    "replaced": ("", "CREATE OR REPLACE TABLE {} (i INT)", "TRUNCATE {}"),
    "away": ("", "RENAME TABLE {0} TO {0}2", "RENAME TABLE {0}2 TO {0}"),
    "moved": ("", "RENAME TABLE {0} TO other.{0}", "TRUNCATE other.{0}"),
    "rotated": ("", "RENAME TABLE {0} TO {0}2, spare TO {0}", ""),
    "discarded": ("", "ALTER TABLE {} DISCARD TABLESPACE", ""),
    "aria": ("ENGINE = Aria", "CREATE TABLE created (i INT)", "ALTER TABLE {} ENGINE = InnoDB"),
    "flat": ("", "ALTER TABLE {} ENGINE = MyISAM", "ALTER TABLE {} ENGINE = InnoDB"),
    "words": ("", "ALTER TABLE {} ADD t TEXT, ADD FULLTEXT (t)", ""),
    "growing": (PARTED, "ALTER TABLE {} TRUNCATE PARTITION a", "ALTER TABLE {} ADD PARTITION (PARTITION c VALUES LESS THAN (30))"),
    "rolling": (PARTED, "ALTER TABLE {} DROP PARTITION b", "ALTER TABLE {} ADD PARTITION (PARTITION b VALUES LESS THAN (20))"),
    "parted": (PARTED, "RENAME TABLE {0} TO {0}2", "RENAME TABLE {0}2 TO {0}"),
}


def test_ddl_does_not_fail_a_copy(pair):
    """Without a checkpoint, so that the tables' files have not even their first pages."""
    primary, replica = pair
    donate = without_checkpoint(primary)

    def change(when, *more):
        run(primary, "USE shop", *(steps[when].format(name) for name, steps in CHANGES.items() if steps[when]), *more)

    run(primary, "CREATE DATABASE other", "USE shop", "CREATE TABLE spare (i INT)",
        *(f"CREATE TABLE {name} (i INT) {steps[0]}" for name, steps in CHANGES.items()),
        "SET GLOBAL innodb_file_per_table = 0", "CREATE TABLE shared (i INT)", "SET GLOBAL innodb_file_per_table = 1")
    with primary.server.root() as cursor:
        cursor.execute("CREATE TEMPORARY TABLE shop.passing (i INT)")
        rebuild_with_pauses(replica, primary, donate, lambda: change(1), lambda: change(2, "ALTER TABLE shared FORCE")).done()
    replica.follow(primary)
    replica.caught_up(primary)


@pytest.mark.full
@pytest.mark.parametrize("obstacle", ["grant", "format"])
def test_a_copy_that_cannot_be_checked_goes_on(pair, obstacle):
    primary, replica = pair
    donate, settings = f"{LIBEXEC}/mariadb-donate --user=root --socket={primary.server.socket}", {}
    if obstacle == "grant":
        run(primary, "SET sql_log_bin = 0", f"REVOKE PROCESS ON *.* FROM {AGENT_USER}@localhost")
    else:
        donate += " | gzip -1"
        settings["receive"] = (f"gunzip | setpriv --reuid={SERVER_UID} --regid={SERVER_UID} --clear-groups {LIBEXEC}/mariadb-receive "
                               f"--datadir={replica.server.data}")
    rebuild(replica, primary, donate, **settings).done()
    primary.jobs[-1].wait_logged("cannot check that the copy has every table")
    with open(os.path.join(replica.dir, "rebuild.unchecked")) as note:
        assert {"grant": "PROCESS", "format": "not a plain xbstream"}[obstacle] in note.read()


@pytest.mark.full
def test_the_checkpoint_of_a_busy_donor_is_cut_short(pair):
    """The statement goes on until the log stands still, and here it never does."""
    primary, replica = pair
    start_on_a_slow_disk(primary, "sync", 0.3)
    primary.open()
    load = Load(primary)
    job = replica.receive(primary, timeout_s=30).copying()
    load.stop()
    job.done()
    assert primary.server.query("SHOW GLOBAL STATUS LIKE 'Max_statement_time_exceeded'")[0]["Value"] == "1"
