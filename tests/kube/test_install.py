"""The image, and both ways of installing the operator."""

import json
import tarfile
from pathlib import Path

import pytest
import yaml

from kubebed import REPOSITORY, run, wait_for
from kubebed.kubernetes import CHART, OUR_IMAGE
from kubebed.space import Space

pytestmark = pytest.mark.full
MANIFEST = Path(REPOSITORY, "mha4rdb.yaml")


def test_the_image_needs_nothing_outside_itself(tmp_path):
    with tarfile.open(OUR_IMAGE) as archive:
        for layer in json.load(archive.extractfile("manifest.json"))[0]["Layers"]:
            with tarfile.open(fileobj=archive.extractfile(layer)) as files:
                files.extractall(tmp_path)
    (tmp_path / "dev").mkdir()
    (tmp_path / "dev/null").touch()  # rclone opens it
    printed = {}
    for name in (path.name for path in tmp_path.glob("mha4rdb/bin/*")):
        result = run("unshare", "--net", "chroot", tmp_path, "/mha4rdb/bin/" + name, "--version", check=False)
        assert result.returncode == 0 or "usage: mha4rdb-" in result.stderr, result
        printed[name] = result.stdout
    assert printed["rclone"] and printed["age"] and printed["mhactl"]
    chart = yaml.safe_load(Path(CHART, "Chart.yaml").read_text())
    assert printed["mha4rdb-kube"].split()[1] == chart["appVersion"] == chart["version"]
    assert {"libc6", "libmariadb3", "rclone", "mha4rdb"} <= {path.parent.name for path in tmp_path.glob("licenses/*/*")}


def test_the_manifest_is_current(kube, tmp_path):
    kube.run("make", "-C", REPOSITORY, "manifest", "MANIFEST=%s/new.yaml" % tmp_path)
    assert list(yaml.safe_load_all(MANIFEST.read_text())) == list(yaml.safe_load_all((tmp_path / "new.yaml").read_text())), "run: make manifest"


def test_an_operator_for_one_namespace_has_few_rights(kube, space):
    def may(verb, resource, namespace=space.name, **more):
        return kube.request("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": {
            "user": "system:serviceaccount:%s:mha4rdb-operator" % space.name,
            "resourceAttributes": {"verb": verb, "resource": resource, "namespace": namespace, **more}}})["status"]["allowed"]

    space.operator()
    assert may("get", "secrets") and not may("get", "secrets", "default")
    assert not any([may("delete", "secrets"), may("delete", "persistentvolumeclaims"), may("create", "pods", subresource="exec")])


# The next two are disruptive because their operator manages all namespaces.
@pytest.mark.disruptive
def test_helm_installs_and_its_uninstall_leaves_the_clusters_running(kube):
    repository, tag = kube.our_image().rsplit(":", 1)
    with Space(kube) as home, Space(kube) as space:
        try:
            home.helm("install", "all", CHART, "--take-ownership", "--wait", "--set", "image.repository=%s,image.tag=%s" % (repository, tag))
            db = space.start("mariadb", replicas=1)
            pods = db.incarnations()
        finally:
            home.helm("uninstall", "all", "--ignore-not-found")
        wait_for("the operator is gone", lambda: not home.list("pods"), 90, 0.3)
        db.verify()
        assert db.incarnations() == pods


@pytest.mark.disruptive
def test_the_plain_manifest_installs(kube):
    version = yaml.safe_load(Path(CHART, "Chart.yaml").read_text())["appVersion"]
    try:
        kube.kubectl("apply", "-f", "-", input=MANIFEST.read_text().replace("localhost/mha4rdb:" + version, kube.our_image()))
        kube.kubectl("rollout", "status", "-n", "mha4rdb-system", "deployment/mha4rdb-operator", "--timeout=120s")
        with Space(kube) as space:
            space.start("mariadb", kind="MysqlCluster", replicas=1).verify()
    finally:
        kube.kubectl("delete", "--ignore-not-found", "clusterrolebinding/mha4rdb-operator", "clusterrole/mha4rdb-operator", "ns/mha4rdb-system",
                     *("validatingadmissionpolicy%s/mha4rdb-operator.mha4rdb-system" % suffix for suffix in ("binding", "")))
