"""One table back with `kubectl mha4rdb restore`, while a client writes."""

import re

import pytest

from kubebed import run, wait_for
from test_backup import CLAIM, backed_up, moment
from test_plugin import command

pytestmark = pytest.mark.full
WORK = "backup/mha4rdb-table"


def restore(db, *arguments, **options):
    return run(*command(db.kube, "restore", db.name, "-n", db.space.name, *arguments), **options)


def test_a_dropped_table_comes_back(space, engine):
    space.shared_claim("backups")
    db = space.start(engine, replicas=2, backup=CLAIM, resources={"requests": {"cpu": "200m"}, "limits": {"memory": "2Gi"}})
    rows, epoch, pods = [(1, "it's"), (2, "naïve")], db.epoch(), db.incarnations()
    db.sql("CREATE TABLE item (k INT PRIMARY KEY, name TEXT)")
    db.sql("INSERT INTO item VALUES (1, 'it''s')")
    backed_up(db)
    db.sql("INSERT INTO item VALUES (2, 'naïve')")
    target = moment()
    db.sql("DROP TABLE item")
    backed_up(db)

    assert re.search(r"^Restored app\.(public\.)?item \(", restore(db, "--to", target, "--table", "app.item"), re.M)
    db.sql("UPDATE item SET k = k + 10")  # it is the application's again
    assert re.search(r" as app\.(public\.)?older \(", restore(db, "--as", "older", "--to", target, "--table=app.item"))
    db.verify()
    for address in map(db.address, db.pods()):
        assert db.sql("SELECT * FROM older ORDER BY k", address) == rows
        assert db.sql("SELECT k - 10, name FROM item ORDER BY k", address) == rows
    assert (db.epoch(), db.incarnations()) == (epoch, pods)
    assert not (space.volume("data-" + db.primary()) / WORK).exists()


def test_a_pod_without_room_refuses_on_mariadb(space):
    def refusal():
        result = restore(db, "--to", "latest", "--table", "app.writes", check=False)
        assert result.returncode == 1, result
        return result.stderr

    space.shared_claim("backups")
    db = space.start("mariadb", replicas=1, backup=CLAIM, storage={"size": "330Mi", "storageClassName": "limited"},
                     resources={"requests": {"cpu": "200m"}, "limits": {"memory": "550Mi"}})
    backed_up(db)
    assert re.search("needs 556 MB of memory to spare.*raise spec.resources.limits.memory", refusal())

    db.exec("shop-0", "mkdir", "-p", "/data/%s/of-a-restore-that-was-killed" % WORK)
    db.change(resources={"limits": {"memory": "2Gi"}})
    backed_up(db)
    wait_for("the leftover is gone", lambda: not db.path("shop-0", "/data/" + WORK).exists(), 60, 0.5)
    assert re.search("needs about .* in /data/backup.*raising spec.storage.size", refusal())
    db.verify()
