"""podTemplate and serviceTemplates, and the commands that users of other operators type."""

import pytest

from kubebed import stays, wait_for
from kubebed.api import holds

pytestmark = pytest.mark.full
RESTRICTED = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}


def test_templates_reach_pods_and_services(kube, space):
    """https://github.com/mariadb-operator/mariadb-operator/issues/46, https://github.com/cloudnative-pg/cloudnative-pg/issues/7868"""
    image = kube.server_image("mariadb")
    space.create("configmaps", {"metadata": {"name": "words"}, "data": {"hello": "world"}})
    sidecar = {"name": "side", "image": image, "command": ["sh", "-c", "trap exit TERM; sleep infinity & wait"], "securityContext": RESTRICTED,
               "readinessProbe": {"exec": {"command": ["test", "!", "-e", "/dev/shm/unready"]}, "periodSeconds": 3, "timeoutSeconds": 10}}
    database = {"name": "database", "env": [{"name": "GREETING", "value": "${name}"}], "readinessProbe": {"timeoutSeconds": 7},
                "volumeMounts": [{"name": "words", "mountPath": "/words"}]}
    pod = {"volumes": [{"name": "words", "configMap": {"name": "words"}}], "containers": [sidecar, database]}
    db = space.start("mariadb", replicas=2, podTemplate={"metadata": {"annotations": {"team": "shop"}}, "spec": pod},
                     serviceTemplates={"primary": {"metadata": {"annotations": {"internal": "true"}}, "spec": {"type": "NodePort"}}})
    assert db.exec("shop-0", "sh", "-c", 'echo "$GREETING"; cat /words/hello').split() == ["${name}", "world"]
    for name, each in db.pods(None).items():
        assert [c["name"] for c in each["spec"]["containers"]] == ["database"] + ["side"] * ("arbiter" not in name)
        assert each["metadata"]["annotations"]["team"] == "shop" and each["spec"]["containers"][0]["readinessProbe"]["timeoutSeconds"] == 7
    services = space.list("services")
    assert services["shop-primary"]["metadata"]["annotations"]["internal"] == "true"
    assert [services["shop-" + role]["spec"]["type"] for role in ("primary", "replicas")] == ["NodePort", "ClusterIP"]

    before = db.incarnations()
    db.change(serviceTemplates={"primary": {"spec": {"sessionAffinity": "ClientIp"}}})
    db.wait_condition("UpToDate", "False", "ClientIp", 40)
    space.delete("endpointslices", "shop-primary")
    wait_for("repairs go on while Kubernetes refuses the Service", db.endpoints, 30, 0.5)
    db.change(serviceTemplates=None)
    wait_for("the annotation is gone", lambda: "internal" not in space.get("services", "shop-primary")["metadata"]["annotations"], 30, 0.5)
    assert space.get("services", "shop-primary")["spec"]["type"] == "ClusterIP"
    for containers, words in (([{**sidecar, "comand": ["true"]}, database], "comand"),
                              ([{**database, "livenessProbe": {"tcpSocket": {"port": 3306}}}], "only the agent"),
                              ([{**database, "volumeMounts": [{"name": "wrods", "mountPath": "/words"}]}], "wrods")):
        db.change(podTemplate={"spec": {"containers": containers}})
        assert db.wait_condition("UpToDate", "False", words, 40)["reason"] == "Refused"
    db.change(podTemplate={"spec": {"containers": [{**database, "args": ["x"]}]}})
    db.wait_condition("UpToDate", "False", "only the agent", 40)
    space.delete("endpointslices", "shop-primary")
    wait_for("repairs go on while the spec is refused", db.endpoints, 30, 0.5)
    db.wait_condition("Ready", timeout_s=30)
    assert db.incarnations() == before and holds(db.resource(), "Ready")

    db.change(podTemplate={"spec": {"containers": [{**sidecar, "image": image + "-typo"}, database]}})
    db.wait_condition("Stalled", "True", "container side", 120)
    db.change(podTemplate={"spec": pod})
    db.verify(120)
    assert sum(now != before[name] for name, now in db.incarnations().items()) == 1

    # https://github.com/zalando/postgres-operator/issues/1291
    primary, epoch = db.primary(), db.epoch()
    db.exec(primary, "touch", "/dev/shm/unready")
    wait_for("the sidecar makes its pod unready", lambda: not holds(db.pods()[primary], "Ready"), 60, 0.5)
    stays("the client writes", lambda: db.client.wait_write(10), 10)
    db.exec(primary, "rm", "/dev/shm/unready")
    db.verify(60)
    assert not db.changes_since(epoch)


def test_the_servers_client_runs_as_it_is_typed(space, engine):
    db = space.start(engine, replicas=2)
    client = ("psql", "-At", "app", "-c") if engine == "postgresql" else ("mysql", "-N", "app", "-e")
    for pod in db.pods():
        wait_for(pod + " has rows", lambda: db.keys(db.address(pod)), 30, 0.5)
        assert int(space.kubectl("exec", pod, "--", *client, "SELECT COUNT(*) FROM writes")) > 0
    refused = space.kubectl("exec", db.replicas()[0], "--", *client, "DELETE FROM writes", check=False)
    assert refused.returncode != 0 and "read-only" in refused.stderr, refused
    db.verify()
