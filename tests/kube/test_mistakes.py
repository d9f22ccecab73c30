"""What users do to a cluster's objects by mistake is refused, undone, or explained with a remedy that works."""

import contextlib
import re
import shlex

import pytest

from kubebed import stays, wait_for
from kubebed.api import Refused, holds
from kubebed.kubernetes import WORKERS

pytestmark = pytest.mark.full


def follow_advice(db, kind, saying):
    message = db.wait_condition(kind, "False", saying, 90)["message"]
    db.kube.kubectl(*shlex.split(message.split("run: kubectl ")[1]))


def test_slips_with_the_class_the_secret_and_the_services(space):
    space.create("secrets", {"metadata": {"name": "shop-app"}, "stringData": {"username": "web", "password": "secret\n"}})
    db = space.database("mariadb", replicas=1, storage={"size": "1Gi", "storageClassName": "typo"})
    db.wait_condition("Ready", "False", "Pending with the storage class typo", 90)
    space.delete(db.kind, "shop")
    wait_for("its pod is gone", lambda: not db.pods(), 90, 0.5)
    db = space.database("mariadb", replicas=1, storage={"size": "1Gi", "storageClassName": "standard"})
    follow_advice(db, "Ready", "typo, but the spec asks for standard")

    db.wait_condition("Ready", "False", "has a line break", 90)
    space.patch("secrets", "shop-app", {"stringData": {"password": "secret"}})
    follow_advice(db, "Ready", "differs from spec.application.user")
    db.wait_healthy()
    db.wait_sql("CREATE TABLE t (k INT PRIMARY KEY)")

    space.patch("services", "shop-primary", {"spec": {"selector": {"mha4rdb.io/cluster": "shop"}}})
    db.wait_condition("Ready", "False", "must not have a selector", 30)
    wait_for("a second slice exists", lambda: len(space.list("endpointslices", labelSelector="kubernetes.io/service-name=shop-primary")) > 1, 30, 0.5)
    space.patch("services", "shop-primary", {"spec": {"selector": None}})
    follow_advice(db, "Ready", "endpoints that the primary did not set")
    db.wait_healthy(60)
    space.patch("services", "shop-replicas", {"spec": {"ports": [{"name": "mysql", "port": 3306}]}})
    follow_advice(db, "UpToDate", "under the name sql")
    db.wait_healthy(60)
    db.wait_sql("SELECT k FROM t", db.service("replicas"))

    with space.without_operator():  # which would put it back
        space.delete("secrets", "shop-mha4rdb")
    db.wait_condition("UpToDate", "False", "restore the Secret", 60)
    space.delete("services", "shop-primary")
    db.wait_sql("INSERT INTO t VALUES (1)")


def test_slips_with_the_statefulset_and_evictions(space):
    def template():
        return space.get("statefulsets", "shop")["spec"]["template"]

    db = space.start("mariadb")
    original, before, epoch, replicas = template(), db.incarnations(), db.epoch(), db.replicas()
    space.kubectl("set", "resources", "statefulset/shop", "--limits=memory=3Gi")
    wait_for("the edit is undone", lambda: template() == original, 30, 0.5)

    with contextlib.ExitStack() as stack:
        for pod in replicas:
            stack.enter_context(db.connect(db.address(pod))).cursor().execute("LOCK TABLE writes READ")
        wait_for("both replicas lag", lambda: space.get("poddisruptionbudgets", "shop-mha4rdb")["status"]["currentHealthy"] == 1, 120, 0.5)
        for pod in replicas:
            assert not holds(space.get("pods", pod), "Ready")
            with pytest.raises(Refused, match="disruption budget"):
                db.evict(pod)
        db.check_rows()
        assert db.incarnations() == before

        space.kubectl("rollout", "restart", "statefulset/shop")
        wait_for("the budget does not stop the operator", lambda: "deletionTimestamp" in db.pods().get(replicas[0], {}).get("metadata", {})
                 or db.incarnations() != before, 30, 0.5)
    db.wait_condition("UpToDate", "False", timeout_s=30)
    db.verify()
    assert not set(db.incarnations().values()) & set(before.values())
    assert db.changes_since(epoch) == ["switchover"]


def test_a_claim_is_deleted_under_the_only_pod(space):
    """A tool prunes it, and it lasts until the next restart: https://github.com/argoproj/argo-cd/issues/3050"""
    db = space.start("mariadb", replicas=1)
    claim, before = db.claims()["data-shop-0"], db.incarnations()
    space.delete("persistentvolumeclaims", "data-shop-0")
    db.wait_condition("UpToDate", "False", "claim was deleted", 30)
    db.change(settings={"max_connections": "200"})
    stays("the update spares the only copy", lambda: db.incarnations() == before, 5)
    follow_advice(db, "UpToDate", "To have it copied")
    db.verify(400)
    assert db.claims()["data-shop-0"] != claim and db.setting("max_connections") == "200"


def test_most_members_land_on_one_node(kube, space):
    """https://github.com/zalando/postgres-operator/issues/1106"""
    def lend(node, value="yes"):
        kube.patch("nodes", node, {"metadata": {"labels": {space.name: value}}})

    try:
        lend(WORKERS[0])
        lend(WORKERS[1])
        db = space.start("mariadb", replicas=2, nodeSelector={space.name: "yes"})
        message = db.wait_condition("Redundant", "False", "share the node", 30)["message"]
        lend(WORKERS[2])
        space.delete("persistentvolumeclaims", re.search("delete the claim (.*?);", message)[1])
        kube.kubectl(*shlex.split(message.split("run: kubectl ")[1]))
        db.wait_condition("Redundant")
        assert {db.node(pod) for pod in db.pods(None)} == set(WORKERS)
        db.verify()
    finally:
        for node in WORKERS:
            lend(node, None)


@pytest.mark.parametrize("server, name, by_sql", [("postgresql", "default_statistics_target", "ALTER SYSTEM SET"),
                                                  ("mysql", "max_connections", "SET PERSIST")], ids=["postgresql", "mysql"])
def test_sql_hides_a_setting(space, server, name, by_sql):
    """https://github.com/timescale/timescaledb/issues/550"""
    db = space.start(server, replicas=1, settings={name: 300})
    db.as_root("shop-0", "%s %s = 200" % (by_sql, name))
    message = db.wait_condition("UpToDate", "False", "hides spec.settings." + name, 30)["message"]
    db.kube.run("sh", "-c", message.split("`")[1])
    db.verify()
    assert db.setting(name) == "300"


def test_a_policy_keeps_the_pod_from_the_api_server(kube, space):
    """https://github.com/cloudnative-pg/cloudnative-pg/issues/1191"""
    waits = {"spec": {"containers": [{"name": "database", "envFrom": [{"configMapRef": {"name": "go"}}]}]}}
    db = space.database("mariadb", replicas=1, podTemplate=waits)
    address = wait_for("the pod has an address", lambda: db.address("shop-0"), 120, 0.5)
    with kube.without_control_plane(db.node("shop-0"), address):
        space.create("configmaps", {"metadata": {"name": "go"}})
        db.wait_condition("Ready", "False", "let the pods reach the API server", 120)
    db.wait_healthy()
    with kube.without_control_plane(db.node("shop-0"), address):
        db.wait_condition("Ready", "Unknown", "let the pods reach the API server", 60)
    db.wait_healthy()


@pytest.mark.parametrize("server", ["mariadb", "galera", "mysql"])
def test_an_import_replaces_all_accounts(space, server):
    """As a dump with --all-databases does, which shows at the next start: https://github.com/mariadb-operator/mariadb-operator/issues/580"""
    db = space.start(server, replicas=1)
    ours = "SELECT User, Host, JSON_VALUE(Priv, '$.access') FROM mysql.global_priv ORDER BY 1, 2"
    replace = ("DELETE FROM mysql.global_priv WHERE User NOT IN ('root', 'mariadb.sys'); DELETE FROM mysql.db; "
               "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.authentication_string', PASSWORD('other')) WHERE User = 'root'")
    if server == "mysql":
        ours = "SELECT * FROM information_schema.USER_PRIVILEGES ORDER BY GRANTEE, PRIVILEGE_TYPE"
        replace = "".join("DELETE FROM mysql.%s WHERE User NOT RLIKE '^(root|mysql[.])'; " % table for table in ("user", "db", "global_grants"))
        replace += "UPDATE mysql.user SET authentication_string = '', User_attributes = NULL WHERE User = 'root'"
    before = db.as_root("shop-0", ours)
    db.as_root("shop-0", replace)
    space.kubectl("delete", "pod", "shop-0")
    db.verify()
    assert db.as_root("shop-0", ours) == before


def test_only_the_primary_has_loaded_a_storage_engine_on_mariadb(space):
    def is_named():
        return "plugin ARCHIVE" in db.mhactl("check", check=False).stdout

    db = space.start("mariadb", replicas=2)
    db.as_root(db.primary(), "INSTALL SONAME 'ha_archive'")
    assert not is_named(), "no table has it"
    db.as_root(db.primary(), "SET sql_log_bin = 0; CREATE DATABASE old; CREATE TABLE old.kept (k INT) ENGINE = ARCHIVE")
    assert is_named()
    db.as_root(db.replicas()[0], "INSTALL SONAME 'ha_archive'")
    assert not is_named()


def test_a_new_server_knows_no_named_time_zone(space):
    """https://github.com/mariadb-operator/mariadb-operator/issues/684"""
    db = space.database("mariadb", replicas=1, settings={"default_time_zone": "Asia/Kathmandu"})
    advice = db.wait_condition("Stalled", "True", "spec.settings.default_time_zone")["message"]
    assert "set TZ in spec.podTemplate" in advice
    db.change(settings=None, podTemplate={"spec": {"containers": [{"name": "database", "env": [{"name": "TZ", "value": "Asia/Kathmandu"}]}]}})
    db.wait_healthy()
    assert db.wait_sql("SELECT TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), NOW())") == [(345,)]
