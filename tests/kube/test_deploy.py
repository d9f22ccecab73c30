"""`make deploy`, and images that are not for a node's architecture."""

import json
import shutil

import pytest

from kubebed import REPOSITORY, images, run, wait_for
from kubebed.api import condition
from kubebed.kubernetes import CLIENT, WORKERS
from kubebed.space import Space
from test_monitoring import BOTH, rendered

pytestmark = pytest.mark.full


def foreign_image(kube, folder):
    """Its one program is for a machine that no kernel runs or emulates."""
    program = folder / "root/mha4rdb/bin/mha4rdb-kube"
    program.parent.mkdir(parents=True)
    shutil.copy("/bin/true", program)
    with open(program, "r+b") as f:
        f.seek(18)
        f.write(b"\1\0")
    images._pack(folder, {})
    return kube.load(folder / "image.tar", "localhost/mha4rdb:foreign", WORKERS)


def test_the_architectures_join_each_term_of_the_users_affinity():
    def terms(*values):
        affinity = rendered(*values)["Deployment"]["spec"]["template"]["spec"].get("affinity")
        return affinity and [[rule["key"] for rule in term["matchExpressions"]]
                             for term in affinity["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]]

    own = ["affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[%d].matchExpressions[0].key=%s" % pair
           for pair in enumerate("ab")]
    assert terms() is None and terms(*own) == [["a"], ["b"]]
    assert terms("image.architectures={amd64}", *own) == [["a", "kubernetes.io/arch"], ["b", "kubernetes.io/arch"]]


def test_make_deploy_on_mariadb(kube, tmp_path):
    def make(*arguments, **options):
        return kube.run("make", "-C", REPOSITORY, "NAMESPACE=" + space.name, *arguments, **options)

    def affinity():
        return json.dumps(space.get("deployments", "mha4rdb-operator")["spec"]["template"]["spec"].get("affinity"))

    kube.define_resources()
    with Space(kube) as space:
        space.image, native = kube.our_image(), run("dpkg", "--print-architecture").strip()
        assert "has no tag" in make("deploy", "IMG=localhost:5000/mha4rdb", check=False).stderr
        values = tmp_path / "values.json"
        values.write_text(json.dumps({"watchNamespace": space.name, "crds": False, "nodeSelector": {"kubernetes.io/hostname": CLIENT},
                                      "tolerations": [{"key": "clients", "operator": "Exists"}]}))
        (tmp_path / "made").write_text("%s %s s390x\n" % (space.image, native))
        make("deploy", "IMG=" + space.image, "IMAGE_FOLDER=%s" % tmp_path, "HELM_FLAGS=--values %s" % values)
        assert json.dumps([native, "s390x"]) in affinity()

        db = space.database("mariadb", replicas=1, programsImage=foreign_image(kube, tmp_path))
        message = db.wait_condition("Ready", "False", "exec format error", 90)["message"]
        assert "exec format error (the image is not for the architecture of its node" in message
        db.change(programsImage=space.image)
        db.wait_healthy(120)
        db.write()

        monitor, pod = rendered(BOTH)["PodMonitor"]["spec"], db.pods()["shop-0"]
        ports = {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0]["ports"]}
        assert monitor["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()
        assert ports[monitor["podMetricsEndpoints"][0]["port"]] == 8008
        assert 'mha4rdb_serving{scope="shop",name="shop-0"} 1' in db.gate(db.address("shop-0"), "/metrics")

        # The earlier values stay, or this operator would take over all namespaces. No node can run it meanwhile.
        pods = db.incarnations()
        assert make("deploy", "IMG=" + space.image, "ARCHES=s390x", "HELM_FLAGS=--wait=hookOnly", check=False).returncode == 0
        wait_for("the operator waits for a node", lambda: any(
            "node affinity" in condition(each, "PodScheduled").get("message", "") for each in space.list("pods").values()), 60, 0.5)
        assert json.loads(space.helm("get", "values", "mha4rdb", "-o", "json"))["watchNamespace"] == space.name
        make("deploy", "IMG=" + space.image)
        make("deploy", "HELM_FLAGS=--set podLabels.team=shop")
        assert affinity() == "null" and space.operator()

        make("undeploy")
        assert not space.list("deployments")
        db.check_rows()
        assert db.incarnations() == pods
