"""Debian's Prometheus scrapes real gates, as mha4rdb-metrics(7) says, with the rules of the package: which alerts fire, and when none does."""

import contextlib
import json
import os
import re
import shutil
import signal
import urllib.parse

import pytest

from bed.host import REPOSITORY, BedError, wait_for
from steps import errant, switch_over
from test_gate import PORT, answer, cluster_with_gates, dial
from test_history import begin
from test_hooks import CONF as HOOKS_CONF

ADDRESS = "127.0.0.1"
API_PORT = 9090


def read(*path):
    with open(os.path.join(REPOSITORY, *path)) as f:
        return f.read()


def program():
    """tests/monitoring.mk fetches it."""
    path = shutil.which("prometheus") or os.path.join(REPOSITORY, "build", "tools", "prometheus")
    assert os.path.isfile(path), "there is no Prometheus: make build/tools/prometheus"
    return path


class Prometheus:
    """On the application's host. `hurried`: it scrapes twice a second, and no alert waits for longer than a second; nothing else in the
    rules or in the manual's configuration is changed, but for the addresses."""

    def __init__(self, cluster, hurried):
        self.cluster, self.host = cluster, cluster.client
        rules = read("packaging", "monitoring", "mha4rdb-rules.yml")
        scrapes = re.search(r"^scrape_configs:\n.*?(?=^\.Ed)", read("man", "mha4rdb-metrics.7"), re.S | re.M).group(0)
        for node in cluster.data:
            scrapes = scrapes.replace("%s:%d" % (node.name, PORT), "%s:%d" % (node.host.address, PORT))
        if hurried:
            rules = re.sub(r"(?m)^( +for:) \w+$", r"\1 1s", rules)
            scrapes = re.sub(r"(scrape_interval:) \w+", r"\1 500ms", scrapes)
        configuration = "global: {evaluation_interval: 500ms}\nrule_files: [%s]\n%s" % (self.host.file("etc/rules.yml", rules), scrapes)
        self.host.service("prometheus", [
            program(), "--config.file=" + self.host.file("etc/prometheus.yml", configuration),
            "--storage.tsdb.path=" + self.host.directory("prometheus", 0), "--web.listen-address=%s:%d" % (ADDRESS, API_PORT)])
        self.host.start("prometheus")

    def get(self, route):
        head, body = answer(dial(self.host, ADDRESS, API_PORT), b"GET %s HTTP/1.0\r\n\r\n" % route.encode()).split(b"\r\n\r\n", 1)
        return int(head.split()[1]), body

    def api(self, route):
        status, body = self.get("/api/v1/" + route)
        assert status == 200, body
        return json.loads(body)["data"]

    def query(self, question):
        """[(labels, value)]"""
        return [(each["metric"], float(each["value"][1])) for each in self.api("query?query=" + urllib.parse.quote(question))["result"]]

    def by_name(self, question):
        return {labels["name"]: value for labels, value in self.query(question)}

    def wait_scraping(self):
        def ready():
            with contextlib.suppress(ConnectionError):
                return self.get("/-/ready")[0] == 200
        wait_for("Prometheus is ready", ready, 30, 0.1)
        wait_for("it scrapes all gates", lambda: len(self.query("mha4rdb_serving == 1")) == len(self.cluster.data), 30, 0.1)

    def alerts(self):
        """{name, followed by the node if it is about one: its state}. The stalls of a busy machine are real, and no test's doing."""
        names = {"%s:%d" % (node.host.address, PORT): node.name for node in self.cluster.data}
        found = {}
        for alert in self.api("alerts")["alerts"]:
            labels, texts = alert["labels"], " ".join(alert["annotations"].values())
            assert not re.search(r"<no value>|<error|  |^ ", texts), alert
            node = labels.get("name") or labels.get("member") or names.get(labels.get("instance"), "")
            found[("%s %s" % (labels["alertname"].replace("Mha4rdb", ""), node)).strip()] = alert["state"]
        return found

    def wait_alerts(self, what, enough, timeout_s):
        try:
            wait_for(what, lambda: enough(self.alerts()), timeout_s, 0.1)
        except BedError as e:
            raise BedError("%s; the alerts are %s\n%s" % (e, self.alerts(), self.cluster.describe())) from None

    def expect_only(self, *names, timeout_s=30):
        """These fire, and no other one is even pending."""
        def just_these(alerts):
            return {name: state for name, state in alerts.items() if not name.startswith("Stalls ")} == dict.fromkeys(names, "firing")
        self.wait_alerts("just %s fire" % (names,), just_these, timeout_s)

    def expect(self, name, timeout_s=30):
        self.wait_alerts(name + " fires", lambda alerts: alerts.get(name) == "firing", timeout_s)

    def expect_silence(self, evaluations=4):
        """For so many evaluations in a row, each of all rules and without an error."""
        def evaluated():
            groups = self.api("rules")["groups"]
            assert not [rule for group in groups for rule in group["rules"] if rule["health"] == "err"]
            return min(group["lastEvaluation"] for group in groups)

        for first in [True] + [False] * evaluations:
            before = evaluated()
            wait_for("the rules are evaluated again", lambda: evaluated() != before, 10, 0.1)
            self.expect_only(timeout_s=30 if first else 0)


def expect_documented_names(prometheus):
    """Without hooks, backups, jobs, Galera, sites or a CA there are no metrics of them, and without a fault there is no series of one."""
    documented = set(re.findall(r"^\.It Cm (\w+)", read("man", "mha4rdb-metrics.7"), re.M))
    scraped = {name for name in prometheus.api("label/__name__/values") if name.startswith("mha4rdb_")}
    absent = "mha4rdb_(hook_|fault|backup_|jobs_|schedule_|galera_|certificate_|site_|distant_|commits_in_two_sites)"
    assert scraped == {name for name in documented if not re.match(absent, name)}


def expect_dashboard(prometheus):
    """No panel is empty, except those of backups and jobs, which this cluster lacks."""
    for panel in json.loads(read("packaging", "monitoring", "grafana-dashboard.json"))["panels"]:
        for target in (t for t in panel["targets"] if not re.search("mha4rdb_(backup|jobs|schedule)_", t["expr"])):
            wait_for("there are data for " + target["expr"], lambda: prometheus.query(target["expr"].replace("$scope", "shop")), 20, 0.1)


@pytest.mark.parametrize("hurried", [pytest.param(True, id="hurried"), pytest.param(False, id="as-shipped", marks=pytest.mark.full)])
def test_alerts_follow_a_failover(make_cluster, hurried):
    cluster = cluster_with_gates(make_cluster, readers=["192.0.2.20"])
    prometheus = Prometheus(cluster, hurried)
    old = begin(cluster)
    new = cluster.other(old)
    prometheus.wait_scraping()
    prometheus.expect_silence()
    assert prometheus.by_name("patroni_primary") == {old.name: 1, new.name: 0}
    assert prometheus.by_name("patroni_replica") == {old.name: 0, new.name: 1}
    wait_for("the replica serves readers", lambda: prometheus.by_name("mha4rdb_address_in_service") == {old.name: 0, new.name: 1}, 20)

    cluster.end_writing()  # or the old primary comes back minutes behind, which is worth an alert of its own
    old.power_off()
    degraded = ("PrimaryChanged", "AgentDown " + old.name, "NoSuccessor")
    prometheus.expect_only(*degraded, "NoQuorumMargin", timeout_s=30 if hurried else 150)
    assert prometheus.by_name("patroni_primary") == {new.name: 1}
    expect_documented_names(prometheus)
    expect_dashboard(prometheus)

    cluster.arbiter.host.stop("arbiter")
    prometheus.expect("NotServing", 40)
    assert prometheus.by_name("patroni_cluster_unlocked") == {new.name: 1}

    cluster.arbiter.host.start("arbiter")
    old.power_on()
    old.host.start("gate")
    cluster.wait_in_sync(60)
    prometheus.expect_only("PrimaryChanged")


def add_failing_hook(cluster, node):
    host, uid = node.host, cluster.run.users.client
    host.directory("hooks", uid)
    text = HOOKS_CONF[:HOOKS_CONF.index("hooks = (")].format(dir=host.dir) + 'hooks = ( { on = "promoted"; run = "/usr/bin/false"; } );\n'
    host.service("hooks", [host.program("mha4rdb-hooks"), "-c", host.file("etc/hooks.conf", text)], uid)
    host.start("hooks")


@pytest.mark.full
def test_alerts_name_what_is_wrong_with_a_node(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    prometheus = Prometheus(cluster, hurried=True)
    primary = begin(cluster)
    replica = cluster.other(primary)
    prometheus.wait_scraping()
    prometheus.expect_silence()

    with replica.server.hold_table("shop.writes"):
        prometheus.expect("ReplicaLags " + replica.name, 50)
    prometheus.expect_only(timeout_s=60)

    replica.server.forbid_start()
    replica.host.kill("database")
    prometheus.expect_only("MemberOut " + replica.name, "NoSuccessor", "Fault " + replica.name)
    replica.server.allow_start()
    cluster.wait_in_sync(60)
    prometheus.expect_only()

    for _ in range(4):
        counted = 'sum(mha4rdb_stalls_total{name="%s",cause="machine"})' % replica.name
        before = prometheus.query(counted)[0][1]
        replica.host.signal("agent", signal.SIGSTOP)
        prometheus.expect("AgentDown " + replica.name)
        replica.host.signal("agent", signal.SIGCONT)
        wait_for("the stall is counted", lambda: [value for _labels, value in prometheus.query(counted) if value > before], 20, 0.1)
        cluster.wait_in_sync(60)
        prometheus.wait_alerts("its agent is back", lambda alerts: "AgentDown " + replica.name not in alerts, 30)
    prometheus.expect("Stalls " + replica.name)
    prometheus.expect_only("Fault " + replica.name, timeout_s=90)  # it keeps falling out of sync

    errant(replica)
    prometheus.expect("SetAside " + replica.name, 60)


@pytest.mark.full
def test_alerts_count_changes_and_failed_hooks(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    prometheus = Prometheus(cluster, hurried=True)
    begin(cluster)
    for node in cluster.data:
        add_failing_hook(cluster, node)
    prometheus.wait_scraping()
    wait_for("hooks are counted", lambda: len(prometheus.by_name("mha4rdb_hook_failures_total")) == 2, 20, 0.1)
    prometheus.expect_silence()

    for _ in range(4):
        result = switch_over(cluster)
        assert result.returncode == 0, result
        cluster.wait_in_sync(60)
        name = cluster.primary().name
        wait_for("the change is scraped", lambda: prometheus.by_name("mha4rdb_primary").get(name) == 1, 20, 0.1)
    prometheus.expect_only("PrimaryChanged", "Flapping", *["HookFailed " + node.name for node in cluster.data])
