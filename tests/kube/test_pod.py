"""Process 1 of a pod: users' text, the application's account, and volumes that do not suit the image."""

import os

import pytest

from kubebed import BedError, wait_for
from kubebed.database import Database

pytestmark = pytest.mark.full
PROGRAM = "/mha4rdb/bin/mha4rdb-kube"
ODD = "a'b\"c\\d #e;?2 $f"
PATIENT = {"raftConfig": {"electionTimeout": "4s"}, "resources": {"requests": {"cpu": "500m"}}}  # none of this is about speed


def as_superuser(db, pod, statement):
    return db.exec(pod, PROGRAM, "sql", "-Atc" if db.engine == "postgresql" else "-Nre", statement).strip()


def test_odd_text_and_a_new_password(space, engine):
    space.create("secrets", {"metadata": {"name": "shop-mha4rdb"},
                             "stringData": {name + ".password": ODD + name[:2] + "\r\n" for name in ("db", "replication", "root")}})
    setting, question = ("cluster_name", "SHOW cluster_name") if engine == "postgresql" else ("report_user", "SELECT @@report_user")
    db = space.start(engine, settings={setting: ODD, "max_connections": 77}, application={"database": "my_Shop-1", "user": "Web-user"}, **PATIENT)
    replica = db.replicas()[0]
    assert as_superuser(db, replica, question) == ODD
    with pytest.raises(Exception, match="read.only"):
        db.sql("INSERT INTO writes VALUES (-1)", db.address(replica))
    db.mhactl("rebuild", "--node", replica, "--watch")
    db.verify()
    db.delete_pods(old := db.primary())
    db.primary(but=old)
    db.verify()
    assert '"findings":[]' in "".join(db.mhactl("-o", "json", "check").split())

    def change_password(pod):
        space.patch("pods", pod, {"metadata": {"annotations": {"touched": "yes"}}})  # or the kubelet takes a minute
        wait_for("the pod has it", lambda: db.path(pod, "/mha4rdb-input/application/password").read_text() == ODD, 120, 0.5)

    db.client.stop()
    space.patch("secrets", "shop-app", {"stringData": {"password": ODD}})
    change_password(old)
    with pytest.raises(BedError, match="read.only"):
        db.exec(old, PROGRAM, "application", "ensure")
    change_password(db.primary())
    Database(space, engine).wait_sql("SELECT 1", db.address(old))
    assert not any("#e;?2" in space.log(pod) for pod in db.pods())


def test_a_volume_of_another_server_is_refused(space):
    db = space.start("postgresql", replicas=1, **PATIENT)
    version = space.volume("data-shop-0") / "server/PG_VERSION"
    real = version.read_text()
    version.write_text("15\n")
    db.delete_pods("shop-0")
    db.wait_condition("Ready", "False", "holds PostgreSQL 15")
    version.write_text(real)
    (version.parent / "mysql.ibd").touch()
    db.delete_pods("shop-0")
    db.wait_condition("Ready", "False", "holds a mysql database")
    os.remove(version.parent / "mysql.ibd")
    db.delete_pods("shop-0")
    db.verify()


def test_why_a_server_does_not_start(kube, space, engine):
    db = space.database(engine, replicas=1, image=kube.server_image("mariadb" if engine == "postgresql" else "postgresql"))
    db.wait_condition("Ready", "False", "the image lacks programs")
    db.change(image=kube.server_image(engine), settings={"at_first": 1})
    db.wait_condition("Ready", "False", "at_first")
    db.change(settings=None)
    db.wait_healthy()
    db.change(settings={"later_on": 1})
    db.wait_condition("Ready", "False", "later_on")
    db.change(settings=None)
    db.wait_healthy()


def test_a_new_series_of_mariadb_gets_its_system_tables(space):
    """There is only one image, so the volume is made to look older."""
    db = space.start("mariadb", replicas=2, **PATIENT)
    (replica,) = db.replicas()
    as_superuser(db, replica, "SET sql_log_bin = 0; DROP TABLE mysql.time_zone_leap_second")
    (space.volume("data-" + replica) / "series").write_text("1006\n")
    db.delete_pods(replica)
    db.verify()
    assert as_superuser(db, replica, "SELECT COUNT(*) FROM mysql.time_zone_leap_second") == "0"
    assert "rebuil" not in space.log(replica)
