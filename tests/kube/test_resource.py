"""What the API server accepts and refuses. No operator runs here."""

import re
from pathlib import Path

import pytest
import yaml

from kubebed import REPOSITORY
from kubebed.api import Refused
from kubebed.space import Space

pytestmark = pytest.mark.full
ROOT = Path(REPOSITORY)
BUCKET = "{name: b, secretName: s}"


@pytest.fixture(scope="module")
def bare(kube):
    kube.define_resources()
    with Space(kube) as made:
        yield made


def resource(fields):
    """From fields of the spec in YAML, and `name` and `kind`."""
    spec = {"storage": {"size": "10Gi"}, **yaml.safe_load("{%s}" % fields)}
    kind = spec.pop("kind", "DatabaseCluster" if "engine" in spec else "MysqlCluster")
    return {"apiVersion": "mha4rdb.io/v1", "kind": kind, "metadata": {"name": spec.pop("name", "shop")}, "spec": spec}


def plural(thing):
    return thing["kind"].lower() + "s"


def try_out(bare, thing):
    return bare.create(plural(thing), thing, dryRun="All", fieldValidation="Strict")


def change(bare, before, after):
    thing = resource(before)
    bare.create(plural(thing), thing)
    try:
        return bare.patch(plural(thing), "shop", {"spec": yaml.safe_load("{%s}" % after)}, fieldValidation="Strict")
    finally:
        bare.delete(plural(thing), "shop")


@pytest.mark.parametrize("fields, remedy", [
    ("name: 1shop", "starting with a letter"),
    ("name: my.shop", "Service names"),
    ("name: " + "a" * 23, "22 characters"),
    ("engine: mariadb, name: " + "a" * 41, "at most 40"),
    ("engine: galera, name: " + "a" * 30, "29 characters"),
    ("name: shop-arbiter", "reserved for arbiters"),
    ("kind: DatabaseCluster", "spec.engine: Required"),
    ("kind: MysqlCluster, engine: postgresql", "use the kind DatabaseCluster"),
    ("engine: postgres", '"postgresql"'),
    ("replicas: 0", "choose 1, 2, 3, 5 or 7"),
    ("replicas: 4", "choose 1, 2, 3, 5 or 7"),
    ("engine: galera, replicas: 2", "runs no garbd; choose 1, 3, 5 or 7"),
    ("engine: galera, image: 'mysql:8.4'", "galera runs on MariaDB's"),
    ("replica: 3", "unknown field"),
    ("image: 'mysql:5.7'", "use mysql:8.4"),
    ("image: 'example.com:5000/library/mysql:8.0.26-debian'", "use mysql:8.4"),
    ("engine: mariadb, image: 'mariadb:10.5'", "use mariadb:11.8"),
    ("engine: postgresql, image: 'postgres:17.4'", "use postgres:17"),
    ("image: 'mariadb:11.4'", "set engine"),
    ("engine: mariadb, image: postgres", "set engine"),
    ("masterService: db, slaveService: db", "separate Services"),
    ("slaveService: shop-primary", "separate Services"),
    ("masterService: shop-members", "NAME-members"),
    ("masterService: My_DB", "lower-case"),
    ("storage: {size: 10GB}", "like 10Gi"),
    ("storage: {size: 500m}", "like 10Gi"),
    ("storage: {size: 1Gi, storageClass: a, storageClassName: b}", "remove one"),
    ("resources: {limit: {memory: 1Gi}}", "unknown field"),
    ("raftConfig: {heartbeatInterval: 334ms}", "a third"),
    ("raftConfig: {electionTimeout: 150ms}", "100ms by default"),
    ("raftConfig: {electionTimeout: '1000'}", "with its unit"),
    ("raftConfig: {electionTimeout: 2m}", "30ms to 60s"),
    ("raftConfig: {heartbeatInterval: 0s}", "at least 1ms"),
    ("settings: {max_connections: 5, sync_binlog: 0}", "remove sync_binlog: failover"),
    ("settings: {loose-rpl-semi-sync-source-timeout: 1}", "remove loose-rpl-semi-sync-source-timeout"),
    ("settings: {skip-log-bin: ''}", "remove skip-log-bin"),
    ("engine: postgresql, settings: {Synchronous_Commit: 'off'}", "remove Synchronous_Commit"),
    ("settings: {port: 3307}", "remove port: the operator"),
    ("settings: {--max-connections: 5}", "like max_connections"),
    ('settings: {sql_mode: "a\\nb"}', "settings.sql_mode"),
    ("application: {user: root}", "reserved"),
    ("application: {user: mha4rdb_shop-0}", "reserved"),
    ("application: {database: mysql}", "reserved"),
    ("application: {database: my shop}", "use letters"),
    ("podLabels: {mha4rdb.io/cluster: other}", "reserved"),
    ("networkPolicy: {clients: []}", "at least 1"),
    ("ipFamilies: [ipv6]", '"IPv4", "IPv6"'),
    ("ipFamilies: [IPv6, IPv6]", "each family once"),
    ("backup: {}", "exactly one"),
    ("backup: {claimName: c, bucket: %s}" % BUCKET, "exactly one"),
    ("backup: {claimName: c, schedule: '0 0 2 * * *'}", "0 2 * * *"),
    ("backup: {claimName: c, keep: 0}", "backup.keep"),
    ("backup: {bucket: {name: 's3://b', secretName: s}}", "without s3://"),
    ("backup: {bucket: {name: b, secretName: s, endpoint: example.com}}", "like https://"),
    ("restore: {cluster: old, claimName: c, bucket: %s}" % BUCKET, "exactly one"),
    ("restore: {cluster: old, claimName: c, to: '2026-12-26 14:15'}", "with its zone"),
])
def test_a_mistake_is_refused_with_its_remedy(bare, fields, remedy):
    with pytest.raises(Refused, match=re.escape(remedy)) as refusal:
        try_out(bare, resource(fields))
    assert "evaluating rule" not in refusal.value.message


@pytest.mark.parametrize("fields", [
    # Existing manifests use the fields of these two.
    "name: mysql-raft-cluster, image: 'mysql:8.4', replicas: 3, masterService: mysql-master, slaveService: mysql-slave,"
    "storage: {storageClassName: standard, size: 10Gi}, resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {cpu: 1000m, memory: 2Gi}}",
    "storage: {size: 10Gi, storageClass: standard},"
    "raftConfig: {electionTimeout: 5s, heartbeatInterval: 1s, enableMonitoring: true, logBatchSize: 100}",
    "name: " + "a" * 22,
    "kind: MysqlCluster, engine: mariadb, image: 'mariadb:10.11', name: " + "a" * 40,
    "kind: MysqlCluster, engine: galera, image: 'mariadb:11.4', replicas: 5, settings: {wsrep_provider_options: gcache.size=2G}",
    "image: 'mysql:8.0.27'",
    "image: 'mysql:8.0'",
    "ipFamilies: [IPv6, IPv4]",
    "image: 'mariadb:5000/mysql@sha256:5a'",
    "engine: postgresql, image: 'postgres:16.10-bookworm'",
    "resources: {limits: {cpu: 0.5}, requests: {cpu: 0}}, podSecurityContext: {}",
    "raftConfig: {electionTimeout: 1.5s, heartbeatInterval: 500ms, enableMonitoring: false}",
    "settings: {log_bin_trust_function_creators: 1, hot_standby_feedback: 'on', report_port: 1, auto_explain.log_analyze: 'on', sql_mode: ''}",
    pytest.param("settings: {%s}" % ",".join("a_setting_with_quite_a_long_name_%d: 1" % i for i in range(200)), id="200 settings"),
    "backup: {claimName: c, keep: 7, schedule: '*/30 1-5 * * MON,fri'}",
    "restore: {cluster: old, claimName: c, to: '2026-12-26 14:15 +01:00'}",
    "restore: {cluster: old, bucket: %s, to: 'before:0-11-84964', line: 1}" % BUCKET,
])
def test_a_valid_resource_is_stored_as_written(bare, fields):
    thing = resource(fields)
    stored = try_out(bare, thing)["spec"]
    assert {field: stored[field] for field in thing["spec"]} == thing["spec"]


def test_defaults(bare):
    assert try_out(bare, resource("backup: {claimName: c}, restore: {cluster: old, claimName: c}"))["spec"] == yaml.safe_load("""{
        engine: mysql, replicas: 3, storage: {size: 10Gi}, serviceType: ClusterIP, antiAffinity: preferred, networkPolicy: {enabled: true},
        raftConfig: {electionTimeout: 1s, heartbeatInterval: 100ms, enableMonitoring: true}, application: {database: app, user: app},
        backup: {claimName: c, keep: 14, schedule: 0 2 * * *}, restore: {cluster: old, claimName: c, to: latest}}""")


def test_the_examples_and_the_manual_are_accepted(bare):
    created = bare.kubectl("create", "--dry-run=server", "-f", ROOT / "chart/examples")
    assert created.count(" created") == len(list(ROOT.glob("chart/examples/*")))
    manual = "".join(re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/kubernetes.md").read_text(), re.S))
    assert {"backup", "restore"} <= set(try_out(bare, yaml.safe_load(manual))["spec"])


@pytest.mark.parametrize("before, after, remedy", [
    ("", "engine: mariadb", "create a new cluster"),
    ("", "storage: {size: 10G}", "cannot shrink"),
    ("", "storage: {storageClassName: fast}", "class cannot be changed"),
    ("storage: {size: 1Gi, storageClass: a}", "storage: {storageClass: null}", "class cannot be changed"),
    ("", "ipFamilies: [IPv6]", "families cannot be changed"),
    ("ipFamilies: [IPv6]", "ipFamilies: [IPv6, IPv4]", "families cannot be changed"),
    ("application: {user: web}", "application: null", "spec.databases and spec.accounts"),
    ("engine: postgresql", "image: 'postgres:18'", "pg_dump"),
    ("engine: postgresql, image: 'postgres:16.9'", "image: null", "pg_dump"),
    ("engine: postgresql, image: 'example.com:17/postgis:16-3.5'", "image: 'example.com:17/postgis:17-3.5@sha256:16'", "pg_dump"),
])
def test_an_impossible_change_is_refused(bare, before, after, remedy):
    with pytest.raises(Refused, match=remedy):
        change(bare, before, after)


@pytest.mark.parametrize("before, after", [
    ("", "storage: {size: 1Ti}"),
    ("storage: {size: 1Gi, storageClass: a}", "storage: {storageClass: null, storageClassName: a}"),
    ("image: 'mysql:8.0'", "image: 'mysql:8.4'"),
    ("engine: postgresql", "image: 'postgres:17.6'"),
    ("engine: postgresql", "image: 'example.com/postgres:20261228'"),
    ("engine: postgresql, image: 'postgres:latest'", "image: 'postgres:18'"),
])
def test_a_possible_change_is_accepted(bare, before, after):
    assert change(bare, before, after)["metadata"]["generation"] == 2


def test_kubectl_scales_lists_and_explains(bare):
    bare.create("mysqlclusters", resource("name: listed"))
    bare.patch("mysqlclusters", "listed/status", {"status": {
        "master": "listed-1", "selector": "a=b", "replicas": 3, "conditions": [{"type": "Ready", "status": "True", "message": "it serves"}]}})
    assert "choose 1, 2, 3, 5 or 7" in bare.kubectl("scale", "mysqlcluster/listed", "--replicas=4", check=False).stderr
    bare.kubectl("scale", "mysqlcluster/listed", "--replicas=5")
    assert bare.get("mysqlclusters", "listed/scale")["status"] == {"replicas": 3, "selector": "a=b"}
    assert re.search(r"listed +mysql +5 +listed-1 +True .* it serves", bare.kubectl("get", "mha4rdb", "-o", "wide"))
    explained = bare.kubectl("explain", "databasecluster.spec")
    assert "Service for writers" in explained and "<no description>" not in explained
