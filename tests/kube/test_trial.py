"""Every change can be taken back, and Helm and Argo CD hear how it went."""

import json
import re
import shlex
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from kubebed import REPOSITORY, run, stays, wait_for
from kubebed.api import Refused, holds
from kubebed.database import Database

pytestmark = pytest.mark.full
SECURE = {"require_secure_transport": "ON"}


def to_lua(value):
    if isinstance(value, dict):
        return "{%s}" % ",".join("[%s]=%s" % (to_lua(key), to_lua(each)) for key, each in value.items())
    return "{%s}" % ",".join(map(to_lua, value)) if isinstance(value, list) else json.dumps(value, ensure_ascii=False)


def argo_health(db):
    """The manual's script, without Lua's libraries, as Argo CD runs it."""
    (script,) = re.findall(r"```lua\n(.*?)```", Path(REPOSITORY, "docs/kubernetes.md").read_text(), re.S)
    return run("lua5.1", "-", input="local health = setfenv(function()\n%s\nend, {obj = %s, ipairs = ipairs})()\n"
               "io.write(health.status, ': ', health.message)" % (script, to_lua(db.resource())))


def replaced(db, before):
    return sorted(pod for pod, (uid, _) in db.incarnations().items() if uid != before[pod][0])


def test_helm_waits_fails_and_rolls_back(kube, space, tmp_path):
    db, image = Database(space, "mariadb"), kube.server_image("mariadb")
    chart = kube.dir / (space.name + "-chart")
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: shop\nversion: 1.0.0\n")
    (chart / "templates/db.yaml").write_text(yaml.safe_dump(space.manifest("mariadb", image="IMAGE")).replace("IMAGE", "{{ .Values.image }}"))

    with ThreadPoolExecutor() as pool:
        with space.without_operator():
            install = pool.submit(space.helm, "install", "shop", chart, "--set", "image=" + image, "--wait", "--timeout=5m")
            wait_for("the resource exists", db.resource, 60, 0.5)
            stays("Helm waits for the operator", lambda: not install.done(), 5)
            assert argo_health(db).startswith("Progressing")
        install.result()
    db.sql("SELECT 1")
    assert holds(db.resource(), "UpToDate") and argo_health(db).startswith("Healthy")
    db.write()
    db.wait_healthy()

    before, old = db.incarnations(), db.primary()
    upgrade = space.helm("upgrade", "shop", chart, "--set", "image=%s-typo" % image, "--wait", "--timeout=70s", check=False)
    assert upgrade.returncode != 0, upgrade
    print(upgrade.stderr)
    assert db.wait_condition("Stalled", "True", "-typo")["reason"] == "TrialFailed"
    assert re.match("Degraded: .*-typo", argo_health(db))
    (tried,) = replaced(db, before)

    db.delete_pods(old)
    wait_for("the primary's pod is replaced", lambda: old in replaced(db, before), 120, 0.5)
    assert db.pods()[old]["spec"]["containers"][0]["image"] == image
    db.wait_condition("Ready")
    db.client.wait_write(120)
    db.check_rows()

    before = db.incarnations()
    space.helm("rollback", "shop", "1", "--wait", "--timeout=3m")
    assert holds(db.resource(), "UpToDate")
    db.verify()
    assert replaced(db, before) == [tried]
    assert "TrialFailed" in [event["reason"] for event in db.events() if event["type"] == "Warning"]


def test_a_setting_that_shuts_everybody_out_is_taken_back(space):
    db = space.start("mariadb", tls={"enabled": False})
    before, old = db.incarnations(), db.primary()
    db.change(settings=SECURE)
    message = db.wait_condition("Stalled", "True", "insecure transport")["message"]
    print(message)
    assert len(replaced(db, before)) == 1 and holds(db.resource(), "Ready")
    db.check_rows()

    # The user insists, until the primary has it too.
    db.kube.kubectl(*shlex.split(message.split("run: kubectl ")[-1]))
    wait_for("the operator has seen it", lambda: "settings" in db.status()["workingSpec"], 30, 0.5)
    db.delete_pods(*set(before) - {old, *replaced(db, before)})
    wait_for("both replicas have it", lambda: len(replaced(db, before)) == 2, 120, 0.5)
    wait_for("they are ready", lambda: all(holds(pod, "Ready") for pod in db.pods().values()), 120, 0.5)
    db.delete_pods(old)
    wait_for("all have it", lambda: len(replaced(db, before)) == 3, 120, 0.5)
    db.wait_condition("Ready", "False", "insecure transport")

    db.change(settings=None)
    db.verify(200)
    assert any("first, because no replica can follow it" in event["message"] for event in db.events())


@pytest.mark.parametrize("server, pods", [("galera", 3), ("mariadb", 3), ("mariadb", 5)])
def test_a_spec_that_breaks_copies_is_taken_back(space, server, pods):
    """It passes its trial, for which no copy is needed. Once a volume is lost, the donors' spec is what matters."""
    space.create("configmaps", {"metadata": {"name": "tool"}, "data": {"broken": "#!/bin/sh\necho 'Illegal instruction' >&2\nexit 132\n"}})
    db = space.start(server, replicas=pods)
    before = db.incarnations()
    db.change(podTemplate={"spec": {
        "volumes": [{"name": "tool", "configMap": {"name": "tool", "defaultMode": 0o755}}],
        "containers": [{"name": "database", "volumeMounts": [{"name": "tool", "subPath": "broken", "mountPath": "/usr/bin/mariadb-backup"}]}]}})
    wait_for("all have it", lambda: set(db.pods()) <= set(replaced(db, before)), 300, 0.5)
    db.wait_condition("UpToDate")
    db.as_root(db.primary(), "FLUSH LOCAL BINARY LOGS")

    def purged():  # or MariaDB would need no copy
        return "000001" not in db.as_root(db.primary(), "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY; SHOW BINARY LOGS")

    wait_for("the first log is gone", purged, 60, 1)
    db.lose_volumes(db.replicas()[0])
    wait_for("copies fail", lambda: "copiesFail" in json.dumps(space.list("configmaps")), 180, 1)

    db.change(podTemplate=None)
    db.verify(400)
    assert any("first, because copies from it fail" in event["message"] for event in db.events())


def test_a_size_that_no_volume_has_is_taken_back(space):
    db = space.start("mariadb")
    space.create("resourcequotas", {"metadata": {"name": "team"}, "spec": {"hard": {"requests.storage": "10Gi"}}})
    db.change(storage={"size": "2Ti"})
    db.wait_condition("UpToDate", "False", "forbidden")
    wait_for("new claims would ask for it", lambda: "2Ti" in json.dumps((space.get("statefulsets", "shop") or {}).get("spec")), 60, 0.5)
    with pytest.raises(Refused, match="cannot shrink"):
        db.change(storage={"size": "900Mi"})
    db.change(storage={"size": "1Gi"})
    db.verify()
    db.lose_volumes(db.replicas()[0])
    db.verify()

    def logged(pattern):
        operator = space.operator()
        return re.search(pattern, space.log(operator["metadata"]["name"], operator["spec"]["containers"][0]["name"]))

    old = db.primary()
    assert not logged("partition")
    with db.frozen(db.processes(old)):
        new = db.primary(but=old)
        wait_for("the log tells", lambda: logged(new + " has won the election") and logged("cannot reach %s.*partition" % old), 60, 1)
    db.verify()


def test_a_refused_spec_stops_no_repair(space):
    space.shared_claim("backups")
    db = space.start("mariadb", replicas=1, tls={"enabled": False}, settings={"ssl": "OFF"}, backup={"claimName": "backups"})
    db.wait_condition("BackedUp", timeout_s=60)
    before = db.incarnations()
    db.change(tls={"enabled": True})
    db.wait_condition("UpToDate", "False", "spec.settings.ssl clashes", 30)
    space.delete("endpointslices", "shop-primary")
    wait_for("the Service leads to the primary again", lambda: db.endpoints() == {db.address("shop-0")}, 60, 0.5)
    db.check_rows()
    db.change(tls={"enabled": False})
    db.verify(60)
    assert db.incarnations() == before
