"""Volumes that are lost, full, left half made, or used again."""

import errno
import shutil

import pytest

from kubebed import run, stays, wait_for
from kubebed.database import SERVERS, SQL_ERRORS

pytestmark = pytest.mark.full


def reform(db):
    db.space.kubectl("annotate", db.kind, db.name, "mha4rdb.io/reform=accept-data-loss")
    wait_for("the annotation is consumed", lambda: "mha4rdb.io/reform" not in db.resource()["metadata"].get("annotations", {}), 60, 0.5)


def stays_closed(db):
    db.wait_condition("Ready", "False", "mha4rdb.io/reform=accept-data-loss")
    wait_for("every agent is running", lambda: all(db.processes("shop-%d" % i, "mha4rdb-agent") for i in range(3)), 180, 0.5)
    stays("there is no primary", lambda: not any(db.gate(db.address(pod), "/primary") for pod in db.pods()), 15)


def test_the_primarys_volume_is_lost(space, engine):
    db = space.start(engine)
    db.add_ballast(100)  # so that the copy takes long enough to be interrupted
    old, epoch = db.primary(), db.epoch()
    db.lose_volumes(old)
    db.verify()
    assert db.changes_since(epoch) == ["failover"]

    # Once more, and the new pod is killed while it is being copied to.
    if engine != "postgresql":  # or it would only replay the log
        wait_for("the first binary log is purged", lambda: ".000001" not in db.exec(
            db.primary(), "/mha4rdb/bin/mha4rdb-kube", "sql", "-e",
            "FLUSH LOCAL BINARY LOGS; PURGE BINARY LOGS BEFORE NOW(); SHOW BINARY LOGS"), 60, 1)
    db.lose_volumes(old)
    wait_for("the copy has begun", lambda: ": copying" in space.log(old), 180, 0.05)  # the gate could miss a short phase
    db.kill(old)
    db.verify()
    db.mhactl("switchover", "--to", old)
    db.verify()
    assert db.sql("SELECT COUNT(*) FROM ballast") == [(100 * 1024,)]


def test_two_volumes_are_lost_and_then_all(space, engine):
    db = space.start(engine)
    before = db.incarnations()
    reform(db)  # by mistake
    db.verify()
    assert db.incarnations() == before
    assert "ReformRefused" in [event["reason"] for event in db.events()]

    db.mhactl("switchover", "--to", db.replicas()[-1])  # the survivor must not win by its name
    db.verify()
    db.lose_volumes(*db.replicas())
    stays_closed(db)
    reform(db)
    db.verify()

    db.clients.pop().stop()
    db.lose_volumes(*db.pods())
    stays_closed(db)
    reform(db)
    db.wait_healthy()
    db.wait_sql("SELECT 1")
    with pytest.raises(SQL_ERRORS, match="exist"):
        db.sql("SELECT * FROM writes")
    db.write()
    db.verify()


def test_a_full_volume_is_made_larger(space, engine):
    db = space.start(engine, storage={"storageClassName": "expandable", "size": "1Gi"})
    old = db.primary()
    with open(db.path(old, "/data/filler"), "wb", buffering=0) as filler, pytest.raises(OSError) as full:
        for _ in range(1025):
            filler.write(bytes(1 << 20))
    assert full.value.errno == errno.ENOSPC
    with pytest.raises(SQL_ERRORS):
        db.add_ballast(200)
    db.primary(but=old)
    db.check_rows()
    db.wait_condition("Redundant", "False", old + ": its volume is full")

    db.change(storage={"size": "2Gi"})
    db.verify()


def test_pods_are_killed_during_their_first_start(space, engine):
    db = space.database(engine)
    moments = {"shop-0": SERVERS, "shop-1": ("mha4rdb-agent",)}

    def kill_those_that_are_there():
        for pod, programs in list(moments.items()):
            if db.processes(pod, *programs):
                db.kill(pod)
                del moments[pod]
        return not moments
    wait_for("one pod initialises its volume, and another starts its agent", kill_those_that_are_there, 180, 0.1)
    db.wait_healthy()
    db.write()
    db.verify()


def test_the_resource_is_deleted_and_made_again(space, engine):
    db = space.start(engine)
    claims, secret = db.claims(), space.secret("shop-mha4rdb")

    twin = space.database("mariadb", kind="MysqlCluster", image="localhost/none:11.4", replicas=1)
    before = db.incarnations()
    twin.wait_condition("Ready", "False", "DatabaseCluster")
    space.delete(twin.kind, "shop")
    db.verify()
    assert db.incarnations() == before

    space.delete(db.kind, "shop")
    wait_for("its pods and Services are gone", lambda: not db.pods() and not space.list("services"), 180, 0.5)
    db.client.stop()
    space.database(engine).wait_healthy()
    db.write()
    db.verify()
    assert (db.claims(), space.secret("shop-mha4rdb")) == (claims, secret)


def test_fs_group_is_applied_under_a_running_postgresql(space):
    """As a kubelet may do when it restarts: https://github.com/zalando/spilo/issues/854"""
    db = space.start("postgresql", replicas=1)
    before = db.incarnations()
    run("chmod", "-R", "g+rwX", space.volume("data-shop-0"), check=False)  # files come and go
    assert db.path("shop-0", "/data/server").stat().st_mode & 0o070 == 0o070
    db.kill_server("shop-0")
    db.verify(60)
    assert db.incarnations() == before


def test_a_log_fills_the_volume(space):
    """https://github.com/zalando/postgres-operator/issues/1579"""
    db = space.start("mariadb", replicas=2, settings={"slow_query_log": "ON"}, storage={"storageClassName": "expandable", "size": "400Mi"})
    primary = db.primary()
    volume = db.path(primary, "/data")
    with db.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SET SESSION long_query_time = 0")
        wait_for("30 MB are left", lambda: cursor.execute("SELECT 1 /* %s */" % ("x" * 1000000)) and shutil.disk_usage(volume).free < 30 << 20, 90, 0)
    db.wait_condition("Redundant", "False", "free on %s; raise spec.storage.size" % primary, 30)
    db.change(storage={"size": "1Gi"})
    wait_for("it has room", lambda: "free on" not in db.condition("Redundant")["message"], 60, 0.5)
    db.verify()


def test_a_replicas_files_are_damaged(space):
    """https://github.com/cloudnative-pg/cloudnative-pg/issues/8410"""
    db = space.start("postgresql", replicas=2)
    (replica,) = db.replicas()
    with db.frozen(db.processes(replica, *SERVERS)):
        db.path(replica, "/data/server/global/pg_control").unlink()
        db.kill(replica, *SERVERS)
    db.wait_condition("Stalled", "True", "delete the claim data-%s and its pod" % replica, 120)
    space.delete("persistentvolumeclaims", "data-" + replica)
    db.delete_pods(replica)
    db.verify()


def test_a_volume_that_cannot_be_locked_is_not_used(space):
    db = space.start("mariadb", replicas=1)
    db.client.stop()
    db.exec("shop-0", "chmod", "0", "/data/lock")
    db.kill("shop-0")
    db.wait_condition("Ready", "False", "cannot lock the volume: Permission denied; check its owner and spec.podSecurityContext", 90)
    assert not db.gate(db.address("shop-0"), "/primary")
