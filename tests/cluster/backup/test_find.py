"""mhactl backup find."""

import datetime
import json
import os

import pytest

from bed.backup import Backups

pytestmark = pytest.mark.full


def find(backups, *options, since="1h"):
    return json.loads(backups.mhactl("backup", "find", "--since", since, "-o", "json", *options).stdout)["transactions"]


def compress(kind):
    return "SET GLOBAL log_bin_compress = 1, GLOBAL log_bin_compress_min_len = 10" if kind == "mariadb" else "SET binlog_transaction_compression = 1"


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
    if binlog:
        assert [each["summary"].split()[0] for each in of_item] == ["updates", "deletes", "deletes", "DROP"]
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
