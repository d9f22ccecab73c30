"""A cluster's first day, and failures within pods."""

import contextlib
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from kubebed import stays, wait_for
from kubebed.api import Refused
from kubebed.database import SERVERS, SQL_ERRORS
from kubebed.kubernetes import CGROUP, CGROUP_V2

full = pytest.mark.full
FIGURES = "current_term current_state leader_node_id election_count log_index active_nodes master_node slave_nodes semi_sync_enabled replication_lag"


def test_smoke_on_mariadb(space):
    db = space.start("mariadb")
    db.check_guards()
    old = db.primary()
    db.kill_server(old)
    db.primary(but=old)
    db.verify()
    db.check_guards()


@full
def test_what_a_new_cluster_offers(space, engine):
    kind = "DatabaseCluster" if engine == "postgresql" else "MysqlCluster"
    db = space.start(engine, kind=kind, masterService="mysql-master", slaveService="mysql-slave", settings={"max_connections": 77},
                     application={"database": "orders", "user": "till"})
    pods, primary, status = db.pods(), db.primary(), db.status()
    assert len({db.node(pod) for pod in pods}) == 3
    assert [restarts for _, restarts in db.incarnations().values()] == [0, 0, 0]
    assert (status["master"], status["raftLeader"], status["epoch"]) == (primary, primary, db.epoch())
    assert (status["slaves"], status["raftNodes"]) == (db.replicas(), sorted(pods))
    assert primary in space.kubectl("get", kind, "-o", "wide")
    if kind == "MysqlCluster":
        assert space.list("pods", labelSelector="app=mysql-cluster").keys() == pods.keys()
    assert any(event["reason"] == "NewPrimary" and primary in event["message"] for event in db.events())
    assert db.condition("BackedUp")["status"] == "False"
    db.mhactl("check")

    account = db.account()
    assert (account["username"], account["database"]) == ("till", "orders")
    assert account["host"] == "mysql-master.%s.svc" % space.name
    db.exec(primary, "bash", "-c", 'exec 3<>"/dev/tcp/$0/$1"', account["host"], account["port"])
    assert db.setting("max_connections") == "77"
    with pytest.raises(SQL_ERRORS, match="denied"):
        db.sql("CREATE DATABASE other")
    written = db.check_rows()
    wait_for("readers see the rows", lambda: written <= db.keys(db.service("replicas")), 30, 0.5)
    with pytest.raises(SQL_ERRORS, match="read.only"):
        db.sql("INSERT INTO writes VALUES (1)", db.service("replicas"))

    def figures():
        return space.get("configmaps", "shop-raft-metrics").get("data", {})
    wait_for("the figures name the primary", lambda: figures().get("master_node") == primary, 30, 0.5)
    assert set(figures()) == set(FIGURES.split())
    secrets = [account["password"], *space.secret("shop-mha4rdb").values()]
    for pod in pods:
        assert "mha4rdb_quorum_margin" in db.gate(db.address(pod), "/metrics")
        log = space.log(pod)
        assert log and not any(secret.strip() in log for secret in secrets)


@full
def test_failovers_need_no_operator(space, engine):
    db = space.start(engine)
    faults = {"the server is killed": (db.kill_server, "failover"),
              "a switchover": (lambda pod: db.mhactl("switchover", pod=pod), "switchover"),
              "the pod is deleted": (db.delete_pods, "handover"),
              "the container is killed": (db.kill, "failover")}
    for name, (fault, change) in faults.items():
        print(name)
        with space.without_operator(), contextlib.closing(db.connect()) as connection:
            old, epoch = db.primary(), db.epoch()
            direct = db.write_at(db.address(old))
            direct.wait_write()
            fault(old)
            new = db.primary(but=old)
            db.check_rows()
            assert db.endpoints() == {db.address(new)}
            assert db.changes_since(epoch) == [change]
            with pytest.raises(SQL_ERRORS):
                connection.cursor().execute("INSERT INTO writes VALUES (1)")
        db.verify()
        direct.stop()


@full
@pytest.mark.parametrize("reporter", ["watches", "restarts"])
def test_a_pool_is_not_left_on_the_old_primary(space, engine, reporter):
    """A pool reconnects at once, before the Service has moved, and keeps a connection that only says "read-only"."""
    db = space.start(engine)
    old, new = db.primary(), db.replicas()[0]
    with db.frozen(db.reporter(new)):
        db.mhactl("switchover", "--to", new)
        wait_for("the old primary is a replica", lambda: db.gate(db.address(old), "/replica"), 60, 0.2)
        pooled = db.connect()
        with pytest.raises(SQL_ERRORS, match="read.only"):
            pooled.cursor().execute("INSERT INTO writes VALUES (1)")
        absent = space.send(signal.SIGSTOP, db.reporter(old)) if reporter == "restarts" else []
    wait_for("the Service has moved", lambda: db.endpoints() == {db.address(new)}, 30, 0.05)
    space.send(signal.SIGKILL, absent)

    def is_open(connection):
        with contextlib.suppress(*SQL_ERRORS):
            connection.cursor().execute("SELECT 1")
            return True
    wait_for("the pool's connection is closed", lambda: not is_open(pooled), 10, 0.1)
    wait_for("the old primary takes readers", lambda: db.address(old) in db.endpoints("replicas"), 30, 0.1)
    with contextlib.closing(db.connect(db.address(old))) as reader:
        stays("a reader keeps its connection", lambda: is_open(reader), 4)
    db.verify()


@full
def test_a_pod_restarts_its_programs(space, engine):
    db = space.start(engine)
    before = db.incarnations()
    for program in ("mha4rdb-gate", "mha4rdb-agent"):
        pod, epoch = db.primary(), db.epoch()
        old = set(db.processes(pod, program))
        db.kill(pod, program)
        wait_for(program + " runs again", lambda: set(db.processes(pod, program)) - old, 30, 0.2)
        if program == "mha4rdb-agent":  # the server stays open until the lease ends
            wait_for("a new epoch begins", lambda: db.epoch() > epoch, 30, 0.2)
        db.verify()
    pod = db.primary()
    with db.frozen(db.processes(pod, *SERVERS)):
        db.primary(but=pod)
        db.check_rows()
    db.verify()
    assert db.incarnations() == before


@full
def test_all_pods_are_deleted(space, engine):
    db = space.start(engine)
    for force in (False, True):
        addresses = {db.address(pod) for pod in db.pods()}
        db.delete_pods(*db.pods(), force=force)
        db.verify()
        assert not addresses & {db.address(pod) for pod in db.pods()}
        if engine == "mariadb":
            db.check_guards()


@full
def test_two_pods_and_an_arbiter(space, engine):
    db = space.start(engine, replicas=2)
    old = db.primary()
    db.kill(old)
    db.primary(but=old)
    db.verify()

    epoch = db.epoch()
    db.lose_volumes("shop-arbiter-0")
    db.verify()
    assert db.changes_since(epoch) == []

    wait_for("the budget allows an eviction", lambda: space.get("poddisruptionbudgets", "shop-mha4rdb")["status"]["disruptionsAllowed"], 30, 0.5)
    db.evict(db.primary())
    with pytest.raises(Refused, match="disruption budget"):
        db.evict("shop-arbiter-0")
    db.verify()


@full
def test_one_pod_under_any_user(space, engine):
    """OpenShift picks a user that the image does not know."""
    db = space.start(engine, replicas=1, podSecurityContext={"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000})
    assert db.condition("Redundant")["status"] == "False"
    for fault in (db.kill_server, db.evict):
        epoch = db.epoch()
        fault("shop-0")
        db.verify()
        assert db.epoch() > epoch


@full
def test_mysql_returns_after_an_interrupted_promotion(space):
    """When all pods are deleted, the successor may be stopped inside RESET REPLICA ALL. This is what that leaves."""
    db = space.start("mysql", replicas=1)
    db.exec("shop-0", "/mha4rdb/bin/mha4rdb-kube", "sql", "-e",
            "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1'; SET sql_log_bin = 0; "
            "UPDATE mysql.slave_relay_log_info SET Relay_log_name = './relay.000009', Relay_log_pos = 700")
    db.kill_server("shop-0")  # a shutdown would write that row again
    db.verify()
    assert "the relay log is gone" in space.log("shop-0")


@full
def test_an_old_primarys_late_write_to_the_slice(space, engine):
    """Its reporter wakes up with an answer from the agent that still calls it the primary."""
    db = space.start(engine)
    old = db.primary()
    with db.frozen(db.reporter(old)):
        db.wait_condition("Ready", "Unknown")
        db.mhactl("switchover")
        db.check_rows()
        published = space.get("endpointslices", "shop-primary")
        assert db.endpoints() == {db.address(db.primary(but=old))}
    db.verify()
    stays("the slice is untouched", lambda: space.get("endpointslices", "shop-primary") == published, 3)

    space.delete("endpointslices", "shop-primary")
    db.verify()


@full
def test_a_memory_limit_is_hit(space, engine):
    db = space.start(engine, resources={"limits": {"memory": "768Mi"}})
    old, epoch = db.primary(), db.epoch()
    group = db.path(old, CGROUP / ("memory.events" if CGROUP_V2 else "memory/memory.oom_control"))
    assert "oom_kill 0" in group.read_text()
    with contextlib.closing(db.connect()) as connection, pytest.raises(SQL_ERRORS):
        for i in range(200):
            connection.cursor().execute(("SELECT length(set_config('my.v%d', repeat('x', 8000000), false))" if engine == "postgresql"
                                         else "SET @v%d = REPEAT('x', 8000000)") % i)
    assert "oom_kill 0" not in group.read_text()
    db.verify()
    assert db.changes_since(epoch) == ["failover"]


@full
def test_a_cpu_limit_under_full_load_causes_no_failover(space, engine):
    db = space.start(engine, resources={"limits": {"cpu": "500m"}})
    primary, epoch, over = db.primary(), db.epoch(), threading.Event()

    def throttled():
        counters = db.path(primary, CGROUP / ("cpu.stat" if CGROUP_V2 else "cpu/cpu.stat"))
        return int(dict(line.split() for line in counters.read_text().splitlines())["nr_throttled"])

    def burn():
        with contextlib.closing(db.connect()) as connection:
            while not over.is_set():
                connection.cursor().execute("SELECT MD5(REPEAT('x', 8000000))")

    before = throttled()
    with ThreadPoolExecutor(16) as pool:
        sessions = [pool.submit(burn) for _ in range(16)]
        try:
            wait_for("the limit has been hit in 300 periods", lambda: throttled() > before + 300 or any(s.done() for s in sessions), 240, 1)
        finally:
            over.set()
    assert db.changes_since(epoch) == []
    assert not any(session.exception() for session in sessions)
    db.verify()
