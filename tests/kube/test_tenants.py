"""What the user of one namespace can do to others: through the operator's memory, the pods' account and the network."""

import contextlib
import json
import re
from pathlib import Path

import pytest
import yaml

from kubebed import wait_for
from kubebed.database import CLUSTER_LABEL
from kubebed.kubernetes import CHART
from kubebed.space import Space

pytestmark = pytest.mark.full
NOWHERE = {"nodeSelector": {"no": "node"}}
POLICY = ("validatingadmissionpolicybinding", "validatingadmissionpolicy")


@contextlib.contextmanager
def admission_policy(space, **values):
    """It would outlive the namespace."""
    try:
        space.install_operator(admissionPolicy={"enabled": True, **values})
        yield
    finally:
        space.kubectl("delete", "--ignore-not-found", ",".join(POLICY), "mha4rdb-operator." + space.name)


@pytest.mark.parametrize("values, installed", [
    ("", True), ("watchNamespace=a", True), ("admissionPolicy=null", True), ("admissionPolicy.enabled=false", False),
    ("watchNamespace=a,crds=false,admissionPolicy.enabled=true", True), ("watchNamespace=a,crds=false", False)])
def test_the_policy_needs_no_rights_that_the_release_did_not_need(kube, values, installed):
    things = list(filter(None, yaml.safe_load_all(kube.helm("template", CHART, "--set", values))))
    assert (set(POLICY) <= {thing["kind"].lower() for thing in things}) == installed
    assert installed or "crds=false" not in values or all("namespace" in thing["metadata"] for thing in things)


def test_the_pods_account_writes_only_what_a_primary_would(kube, space):
    def refusal(patch, slice="shop-primary", place=space, account="shop-mha4rdb"):
        result = place.kubectl("patch", "endpointslice", slice, "--dry-run=server", "--type=merge", "-p", json.dumps(patch),
                               "--as", "system:serviceaccount:%s:%s" % (place.name, account), check=False)
        return result.stderr if result.returncode else ""

    def endpoints(*addresses, count=1, **more):
        return {"endpoints": count * [{"addresses": addresses or ["192.0.2.7"], "conditions": {"ready": True},
                                       "targetRef": {"kind": "Pod", "namespace": space.name, "name": "shop-2"}, **more}]}

    def labelled(value, key="kubernetes.io/service-name"):
        return {"metadata": {"labels": {key: value}}}

    db = space.database("mariadb", replicas=1, **NOWHERE)
    wait_for("it has its objects", lambda: space.get("statefulsets", "shop"), 60, 0.3)
    assert not refusal(labelled("taken"))
    with admission_policy(space, podNetworks=["192.0.2.0/24", "2001:db8::/64"]), Space(kube) as other:
        wait_for("the policy is in force", lambda: "may not change the labels" in refusal(labelled("taken")), 30, 0.5)
        assert not refusal(endpoints(count=6), "shop-replicas") and not refusal(labelled("from-a-webhook", "team"))
        for patch, words in [
            ({"metadata": {"labels": None}}, "the labels"),
            (labelled("other", CLUSTER_LABEL), "the labels"),
            (labelled("other", "multicluster.kubernetes.io/service-name"), "the labels"),
            ({"ports": [{"name": "sql", "port": 22}]}, "ports"),
            ({"ports": None}, "ports"),
            (endpoints(targetRef=None), "one of the cluster's pods"),
            (endpoints(targetRef={"kind": "Pod", "namespace": other.name, "name": "shop-0"}), "one of the cluster's pods"),
            (endpoints(targetRef={"kind": "Pod", "namespace": space.name, "name": "web-0"}), "one of the cluster's pods"),
            (endpoints(hostname="shop-1"), "no hostname"),
            (endpoints("192.0.2.7", "198.51.100.7"), "one address"),
            (endpoints(count=300), "one of the cluster's pods"),
            (endpoints("198.51.100.7"), "podNetworks"),
        ]:
            assert words in refusal(patch), patch

        space.kubectl("create", "rolebinding", "passed-on", "--role=shop-mha4rdb", "--serviceaccount=%s:default" % space.name)
        wait_for("another account with that Role is refused", lambda: "only that cluster's" in refusal(labelled("taken"), account="default"), 10, 0.5)
        db.change(slaveService="readers")
        wait_for("the operator is not", lambda: "readers" in space.get("endpointslices", "shop-replicas")["metadata"]["labels"].values(), 30, 0.5)

        for kind, name in (("roles", "shop-mha4rdb"), ("endpointslices", "shop-primary")):
            thing = space.get(kind, name)
            other.create(kind, {**thing, "metadata": {"name": name, "labels": thing["metadata"]["labels"]}})
        other.kubectl("create", "rolebinding", "pods", "--role=shop-mha4rdb", "--serviceaccount=%s:shop-mha4rdb" % other.name)
        wait_for("a namespace of another release is left alone", lambda: not refusal(labelled("taken"), place=other), 10, 0.5)


def test_the_rule_for_egress_has_to_be_asked_for(space):
    """The tests' network enforces no policy, so this shows only what the API server stores."""
    def wait_types(*types):
        wait_for("the policy has " + str(types), lambda: (space.get("networkpolicies", "shop-mha4rdb") or {}).get("spec", {}).get(
            "policyTypes") == list(types), 60, 0.3)

    db = space.database("mariadb", replicas=1, **NOWHERE)
    wait_types("Ingress")
    db.change(networkPolicy={"egress": True})
    wait_types("Ingress", "Egress")
    db.change(networkPolicy={"egress": None})
    wait_types("Ingress")


def test_the_operator_stays_small_with_50_clusters_and_large_objects(kube, space):
    """One machine cannot run 150 servers: the other clusters' pods stay pending, and get copies of the running one's report."""
    def check_peak(when):
        (pid,) = kube.processes(space.operator())
        peak_mb = int(re.search(r"VmHWM:\s*(\d+)", Path("/proc/%d/status" % pid).read_text())[1]) / 1024
        print("the operator's peak %s: %.1f MB" % (when, peak_mb))
        assert peak_mb < 30

    db = space.start("mariadb", replicas=1)
    report = space.get("configmaps", "shop-reports")["data"]["shop-0"]
    for number in range(40):
        space.create("configmaps", {"metadata": {"name": "later-%d" % number, "labels": {CLUSTER_LABEL: "later"}}, "data": {"x": "x" * 10**6}})
    others = [space.database("mariadb", name, **NOWHERE) for name in ["later"] + ["c%d" % number for number in range(2, 50)]]
    for other in others:
        wait_for("the operator has seen its pods", lambda: other.status().get("replicas") == 3, 400, 1)
        space.patch("configmaps", other.name + "-reports", {"data": {"%s-%d" % (other.name, i): report for i in range(3)}})
    check_peak("with 50 clusters and 40 large ConfigMaps")

    space.patch("configmaps", "shop-plan", {"metadata": {"annotations": {"note": "x" * 250000}}})
    space.patch("configmaps", "c2-reports", {"data": {"c2-0": json.dumps([{}] * 200000)}})
    space.patch("pods", "c3-0/status", {"status": {"conditions": [{"type": "PodScheduled", "status": "False", "message": "x" * 10**6}]}})
    others[3].change(affinity={"large": [{}] * 20000})
    for kind in ("configmaps", "services", "endpointslices", "pods"):
        for name in space.list(kind, labelSelector=CLUSTER_LABEL + "=c5"):
            space.patch(kind, name, {"metadata": {"annotations": {"mha4rdb.io/note": "x" * 250000}}})
    for other, culprit in zip(others[1:], ("ConfigMap c2-reports", "Pod c3-0", "DatabaseCluster c4", "")):
        other.wait_condition("Stalled", "True", culprit + " is too large", 120)
    check_peak("with large parts of clusters")

    space.kill_operator()  # a new one reads everything at once
    space.delete("configmaps", "c2-reports")
    others[3].change(affinity=None)
    db.change(serviceType="NodePort")
    for other in (others[0], others[1], others[3]):
        other.wait_condition("Ready", "False", "has not formed yet", 180)
    db.verify(180)
    check_peak("after a restart")
