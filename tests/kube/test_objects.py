"""Any object can be deleted, made again, or belong to somebody else."""

import collections
import json
import signal
from pathlib import Path

import pytest

from kubebed import REPOSITORY, stays, wait_for
from kubebed.api import holds
from kubebed.database import CLUSTER_LABEL
from test_tenants import admission_policy
from test_tls import hurry_until

pytestmark = pytest.mark.full
LAST_RELEASE = Path(REPOSITORY, "tests/cluster/upgrade/RELEASES").read_text().split()[-1]


def made_by_the_operator(space):
    """{kind: {name: UID}}: whatever has the label, but for what Kubernetes makes of our objects."""
    kinds = set(space.kubectl("api-resources", "--namespaced", "--verbs=list,delete", "-o", "name").split())
    kinds -= {"pods", "persistentvolumeclaims", "endpoints", "controllerrevisions.apps"}
    found = collections.defaultdict(dict)
    for thing in json.loads(space.kubectl("get", ",".join(kinds), "-l", CLUSTER_LABEL + "=shop", "-o", "json"))["items"]:
        if "generateName" not in thing["metadata"]:
            found[thing["kind"].lower().replace("policy", "policie") + "s"][thing["metadata"]["name"]] = thing["metadata"]["uid"]
    return found


def uid_of(space, kind, name):
    return (space.get(kind, name) or {}).get("metadata", {}).get("uid")


def kill_the_primary(db):
    old = db.primary()
    db.kill_server(old)
    new = db.address(db.primary(but=old))
    wait_for("the Service follows", lambda: db.endpoints() == {new}, 10, 0.1)
    db.verify(120)


@pytest.mark.parametrize("quarter", range(4))
def test_each_kind_is_deleted_and_then_the_primary_dies(space, quarter):
    """In quarters, because a cluster that keeps losing its primary reports that as a fault."""
    with admission_policy(space):
        db = space.start("mariadb")
        made = made_by_the_operator(space)
        assert set(made) >= set("configmaps serviceaccounts roles rolebindings services endpointslices secrets poddisruptionbudgets "
                                "networkpolicies statefulsets".split())
        steps = [(kind, "Background") for kind in sorted(made)] + [("statefulsets", "Orphan")]
        for kind, policy in steps[len(steps) * quarter // 4:len(steps) * (quarter + 1) // 4]:
            print("deleting", kind, policy, sorted(made[kind]), flush=True)
            before, pods = {name: uid_of(space, kind, name) for name in made[kind]}, db.incarnations()
            for name in before:
                space.delete(kind, name, propagationPolicy=policy)
            wait_for("they are made again", lambda: all(uid_of(space, kind, name) not in (None, uid) for name, uid in before.items()), 30, 0.2)
            replaces_pods = kind == "serviceaccounts" or (kind, policy) == ("statefulsets", "Background")
            if replaces_pods:
                wait_for("all pods are new", lambda: not set(db.incarnations().values()) & set(pods.values()), 180, 0.5)
            if kind == "endpointslices":
                wait_for("the primary fills it at once", db.endpoints, 5, 0.1)
            if kind == "secrets":
                hurry_until(db, "the pods have the new Secrets", lambda: not db.trouble())
            db.wait_healthy(180)
            if kind in ("secrets", "services"):  # a new password, or a new address
                db.client.stop()
                db._account = None
                db.write()
            assert replaces_pods or db.incarnations() == pods
            kill_the_primary(db)


@pytest.mark.parametrize("programs", ["today", LAST_RELEASE])
def test_the_primary_dies_while_the_pods_have_revoked_tokens(space, programs):
    """Today's pods also lose their watches, as all do within five minutes."""
    archive = Path(REPOSITORY, "build/releases", programs, "build/image/mha4rdb.tar")
    db = space.start("mariadb", **{} if programs == "today" else {"programsImage": space.kube.our_image(archive), "tls": {"enabled": False}})
    old, pods = db.primary(), db.incarnations()
    with space.without_operator():
        space.delete("serviceaccounts", "shop-mha4rdb")
        wait_for("all pods are locked out", lambda: all("Unauthorized" in space.log(pod) for pod in pods), 75, 0.5)
        if programs == "today":
            space.send(signal.SIGKILL, [pid for pod in pods for pid in db.reporter(pod)])
        db.kill_server(old)
        db.primary(but=old)
        assert db.endpoints() == {db.address(old)}
    db.wait_condition("Redundant", "False", "the ServiceAccount shop-mha4rdb was deleted", 60)

    def replaced():
        resource, left = db.resource(), {name for name, pod in db.pods().items() if "deletionTimestamp" not in pod["metadata"]
                                         and pod["metadata"]["uid"] == pods[name][0]}
        assert not left or not (holds(resource, "Ready") or holds(resource, "Redundant"))
        return not left
    wait_for("all pods are replaced", replaced, 200, 0.5)
    db.verify(120)
    kill_the_primary(db)


def test_objects_of_others_are_used_or_explained_but_never_written(space):
    def version(kind, name):
        return space.get(kind, name)["metadata"]["resourceVersion"]

    def change_secret(**values):
        return space.patch("secrets", "shop-app", {"stringData": values})["metadata"]["resourceVersion"]

    vault = space.create("configmaps", {"metadata": {"name": "vault"}})["metadata"]
    owners = [{"apiVersion": "v1", "kind": "ConfigMap", "name": "vault", "uid": vault["uid"], "controller": True}]
    space.create("secrets", {"metadata": {"name": "shop-app", "ownerReferences": owners}, "stringData": {"host": "shop-rw"}})
    space.create("services", {"metadata": {"name": "shop-primary", "labels": {CLUSTER_LABEL: "shop"}},
                              "spec": {"ports": [{"name": "sql", "port": 3306}]}})
    db = space.database("mariadb", replicas=1)
    db.wait_condition("Ready", "False", "belongs to the ConfigMap vault, so the operator only reads it, and it has no usable password", 60)
    change_secret(password="theirs", username="web")
    db.wait_condition("Ready", "False", "it belongs to the ConfigMap vault, so set it to app", 120)
    assert space.secret("shop-app") == {"host": "shop-rw", "password": "theirs", "username": "web"}
    assert space.get("services", "shop-primary")["metadata"]["ownerReferences"][0]["name"] == "shop"

    # As 0.3.0 left such a Secret.
    space.patch("secrets", "shop-app", {"metadata": {"labels": {CLUSTER_LABEL: "shop"}, "annotations": {"mha4rdb.io/digest": "0"}}})
    written = change_secret(username="app", database="app", port="3306")
    db.wait_healthy(60)
    db.write()

    # Neighbours that want its names, and one whose name only looks as if it did.
    nowhere, service = dict(replicas=1, nodeSelector={"no": "node"}), version("services", "shop-primary")
    space.create("secrets", {"metadata": {"name": "shop-primary-app"}, "stringData": {"password": "chosen"}})
    neighbours = [space.database("mariadb", "rival", masterService="shop-primary", **nowhere),
                  space.database("mariadb", kind="MysqlCluster", **nowhere)]
    for each in neighbours:
        each.wait_condition("UpToDate", "False", "belongs to another resource, the DatabaseCluster shop", 60)
    space.database("mariadb", "shop-primary", **nowhere).wait_condition("Ready", "False", "didn't match Pod's node affinity", 60)
    assert {"password": "chosen", "host": "shop-primary-primary.%s.svc" % space.name}.items() <= space.secret("shop-primary-app").items()
    for each in neighbours:
        space.delete(each.kind, each.name)
    assert version("services", "shop-primary") == service

    space.kill_operator()
    db.change(serviceType="NodePort")
    wait_for("the new operator has a turn", lambda: space.get("services", "shop-primary")["spec"]["type"] == "NodePort", 60, 0.3)
    stays("it is ready", lambda: holds(db.resource(), "Ready"), 12)
    db.verify(60)
    assert version("secrets", "shop-app") == written
