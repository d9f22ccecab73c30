"""The chart's PodMonitor and alerts, with Prometheus' promtool. The Prometheus Operator itself is not run."""

import re
from pathlib import Path

import pytest
import yaml

from kubebed import REPOSITORY, run, tools
from kubebed.kubernetes import CHART

pytestmark = pytest.mark.full
BOTH = "monitoring.podMonitor=true,monitoring.alerts=true"


def template(*values, **options):
    return run(tools.conda() / "bin/helm", "template", "mha4rdb", CHART, "-n", "home", "--set", ",".join(("crds=false", *values)), **options)


def rendered(*values):
    return {thing["kind"]: thing for thing in yaml.safe_load_all(template(*values)) if thing}


def alerts(*values):
    return {rule["alert"]: rule for rule in rendered(BOTH, *values)["PrometheusRule"]["spec"]["groups"][0]["rules"]}


def test_what_is_rendered():
    assert not {"PodMonitor", "PrometheusRule"} & {*rendered(), *rendered("monitoring=null")}
    assert rendered(BOTH)["PodMonitor"]["spec"]["namespaceSelector"] == {"any": True}
    things = rendered(BOTH, "watchNamespace=a", "monitoring.namespace=watch", "monitoring.labels.release=stack")
    assert things["PodMonitor"]["spec"]["namespaceSelector"] == {"matchNames": ["a"]}
    for kind in ("PodMonitor", "PrometheusRule"):
        assert (things[kind]["metadata"]["namespace"], things[kind]["metadata"]["labels"]["release"]) == ("watch", "stack")

    assert set(alerts()) - set(alerts("monitoring.withoutAlerts={Mha4rdbNoSuccessor}")) == {"Mha4rdbNoSuccessor"}
    assert "there is no alert NoSuccessor" in template(BOTH, "monitoring.withoutAlerts={NoSuccessor}", check=False).stderr
    for rule in alerts().values():
        assert not re.search("mhactl|systemctl|journalctl", rule["annotations"]["description"]), rule
        assert not re.search(r"(by|on) \((?!namespace)", rule["expr"]), rule


def series_of(monitor, namespace, pod, up, **metrics):
    """With the labels that the Prometheus Operator gives every pod's target, and then the PodMonitor's."""
    labels = {"namespace": namespace, "pod": pod, "container": "database", "job": "home/mha4rdb", "instance": "192.0.2.1:8008"}
    for rule in monitor["spec"]["podMetricsEndpoints"][0]["relabelings"]:
        labels[rule["targetLabel"]] = rule.get("replacement") or {"__meta_kubernetes_pod_name": pod}[rule["sourceLabels"][0]]
    target = ",".join('%s="%s"' % pair for pair in labels.items())
    return [{"series": "up{%s}" % target, "values": "%dx20" % up}] + [
        {"series": 'mha4rdb_%s{%s,scope="shop",name="%s"}' % (name, target, pod), "values": "%dx20" % value} for name, value in metrics.items()]


@pytest.mark.parametrize("watched", ["", "a", "b"])
def test_clusters_of_one_name_are_told_apart(tmp_path, watched):
    """In `a` all is well. In `b` nobody serves and a pod is silent, and `c` has a primary too. Hosts with that name do not serve either."""
    things = rendered(BOTH, "watchNamespace=" + watched)
    monitor, firing = things["PodMonitor"], watched != "a"
    series = [*series_of(monitor, "a", "shop-0", 1, serving=1, database_writable=1, primary=1, replica=0),
              *series_of(monitor, "a", "shop-1", 1, serving=1, database_writable=0, primary=0, replica=1, replicating=1),
              *series_of(monitor, "b", "shop-0", 1, serving=0, database_writable=0, primary=0, replica=1, replicating=1),
              *series_of(monitor, "b", "shop-1", 0),
              *series_of(monitor, "c", "shop-1", 1, serving=1, database_writable=1, primary=1, replica=0, replicating=0),
              {"series": 'up{job="mha4rdb",instance="db1:8008"}', "values": "1x20"},
              {"series": 'mha4rdb_serving{scope="shop",name="db1"}', "values": "0x20"}]
    expected = {
        "Mha4rdbNotServing": ({"scope": "shop"}, "Clients of shop cannot write", '"kubectl mha4rdb status shop -n b"'),
        "Mha4rdbAgentDown": ({"job": "mha4rdb", "instance": "shop-1", "pod": "shop-1", "container": "database"},
                             "The agent or the gate at shop-1 does not answer", '"kubectl logs -n b shop-1"')}
    of_hosts = {rule["alert"]: rule for rule in yaml.safe_load(Path(CHART, "mha4rdb-rules.yml").read_text())["groups"][0]["rules"]}
    (tmp_path / "rules.yml").write_text(yaml.safe_dump(things["PrometheusRule"]["spec"]))
    (tmp_path / "test.yml").write_text(yaml.safe_dump({"rule_files": ["rules.yml"], "evaluation_interval": "15s", "tests": [{
        "interval": "15s", "input_series": series,
        "promql_expr_test": [{"expr": "count(ALERTS) or vector(0)", "eval_time": "4m", "exp_samples": [{"labels": "{}", "value": 2 * firing}]}],
        "alert_rule_test": [{"alertname": name, "eval_time": "4m", "exp_alerts": firing * [{
            "exp_labels": {"namespace": "b", "severity": "critical", **labels},
            "exp_annotations": {"summary": summary, "description": re.sub('".*"', remedy, of_hosts[name]["annotations"]["description"])}}]}
            for name, (labels, summary, remedy) in expected.items()]}]}))
    run("make", "-C", REPOSITORY, "build/tools/promtool")
    run(Path(REPOSITORY, "build/tools/promtool"), "check", "rules", tmp_path / "rules.yml")
    run(Path(REPOSITORY, "build/tools/promtool"), "test", "rules", tmp_path / "test.yml")
