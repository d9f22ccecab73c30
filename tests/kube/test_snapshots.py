"""Volumes that come back on claims which the operator has never seen."""

import json
import re
import shlex

import pytest

from kubebed import run, stays, wait_for
from kubebed.snapshots import Snapshots
from kubebed.space import Space
from test_plugin import command
from test_volumes import reform

pytestmark = pytest.mark.full

PODS = ("shop-0", "shop-1", "shop-2")


@pytest.fixture
def snapshots(kube):
    with Snapshots(kube) as made:
        yield made


def stop(db):
    """Returns the acknowledged rows."""
    for client in db.clients:
        client.stop()
    db.space.delete(db.kind, db.name)
    wait_for("its pods and Services are gone", lambda: not db.pods(None) and not db.space.list("services"), 90, 0.5)
    return db.acknowledged()


def delete_claims(space):
    space.delete("persistentvolumeclaims")
    wait_for("the claims are gone", lambda: not space.list("persistentvolumeclaims"), 60, 0.5)


def replicated(db, *pods):
    """The rows that are acknowledged now, once those pods have them."""
    wanted = db.check_rows()
    wait_for("the rows have arrived", lambda: all(wanted <= db.keys(db.address(pod)) for pod in pods), 60, 0.5)
    return wanted


def check_rows(db, wanted):
    db.wait_healthy(150)
    db.write()
    db.verify(60)
    assert all(wanted <= db.keys(db.address(pod)) for pod in db.pods())


def nobody_serves(db):
    return not any(db.gate(db.address(pod), "/primary") for pod in db.pods())


@pytest.mark.parametrize("engine, claims", [("mariadb", "own"), ("postgresql", "other"), ("mysql", "own other"), ("galera", "other")])
def test_one_snapshot_becomes_a_cluster(space, snapshots, engine, claims):
    db = space.start(engine)
    own, other = db.replicas()
    wanted = replicated(db, own)
    snapshot = snapshots.take(db, own)
    (snapshot.folder / "formation").write_text("3\n")  # as after two lost majorities
    stop(db)
    delete_claims(space)

    restored = [{"own": own, "other": other}[word] for word in claims.split()]
    provisions = [snapshots.claim(space, pod, snapshot) for pod in restored]
    db = space.database(engine)
    wait_for("the empty pods run", lambda: all(db.processes(pod, "mha4rdb-agent") for pod in PODS if pod not in restored), 120, 0.5)
    reform(db)
    stays("the empty volumes do not serve", lambda: nobody_serves(db), 5)
    for provision in provisions:
        provision()
    db.wait_condition("Ready", "False", "mha4rdb.io/reform=accept-data-loss", 90)
    assert nobody_serves(db) and "ReformRefused" in [event["reason"] for event in db.events()]
    reform(db)
    check_rows(db, wanted)
    if claims != "own":
        return

    # The old snapshot comes back once more, into the running cluster.
    if db.primary() == own:
        db.mhactl("switchover")
        db.verify(60)
    with space.without_operator():
        space.kubectl("delete", "statefulset", "shop", "--cascade=orphan")
        space.delete("persistentvolumeclaims", "data-" + own)
        db.delete_pods(own)
        wait_for("the claim is gone", lambda: "data-" + own not in db.claims(), 60, 0.5)
        snapshots.claim(space, own, snapshot)()
    db.wait_condition("UpToDate", "False", own + ": its volume is from another group", 90)
    stays("it is not admitted", lambda: not (space.volume("data-" + own) / "agent/snapshot").exists(), 5)
    db.lose_volumes(own)
    db.verify(120)


def test_snapshots_of_different_ages_and_kept_volumes(space, snapshots):
    db = space.start("mariadb")
    late, early = db.replicas()
    wanted = replicated(db, early)
    taken = {pod: snapshots.take(db, pod) for pod in (early, db.primary())}
    db.wait_healthy(60)
    replicated(db, late)
    taken[late] = snapshots.take(db, late)
    stop(db)
    delete_claims(space)

    # The two older ones are a majority, and have written other rows by the time that the newest is there.
    provisions = {pod: snapshots.claim(space, pod, taken[pod]) for pod in PODS}
    for pod in set(PODS) - {late}:
        provisions[pod]()
    db = space.database("mariadb")
    db.wait_condition("Ready", timeout_s=120)
    db.write()
    provisions[late]()
    remedy = re.compile(r"run: kubectl mha4rdb (rebuild shop -n \S+ --node %s)" % late)
    found = wait_for("it is healthy, or says what to do", lambda: not db.trouble() or remedy.search(db.condition("Redundant")["message"]), 120, 0.5)
    if found is not True:
        run(*command(space.kube, *shlex.split(found[1])))
    db.verify(120)
    assert wanted <= db.keys()

    # The namespace's objects are gone, and its volumes were retained.
    wanted = stop(db)
    taken = {pod: snapshots.take(db, pod) for pod in PODS}
    delete_claims(space)
    space.delete("secrets", labelSelector="mha4rdb.io/cluster=shop")
    for pod in PODS:
        snapshots.claim(space, pod, taken[pod])()
    db = space.database("mariadb")
    check_rows(db, wanted)
    assert "MajorityLost" not in [event["reason"] for event in db.events()]


def test_a_namespace_is_cloned_beside_the_original(kube, space, snapshots):
    db = space.start("mariadb")
    wanted = replicated(db, *PODS)
    taken = {pod: snapshots.take(db, pod) for pod in (*db.replicas(), db.primary())}
    db.verify(60)
    epoch, before = db.epoch(), db.keys()
    with Space(kube) as stage:
        stage.install_operator()
        for name, secret in space.list("secrets", labelSelector="mha4rdb.io/cluster=shop").items():
            stage.create("secrets", {"metadata": {"name": name, "labels": secret["metadata"]["labels"]}, "data": secret["data"]})
        for pod in PODS:
            snapshots.claim(stage, pod, taken[pod], marks=True)()
        clone = stage.database("mariadb")
        check_rows(clone, wanted)
        assert db.epoch() == epoch

        db.kill_server(db.primary())
        db.verify(120)
        clone.verify(60)
        assert not clone.acknowledged() & db.keys() and not (db.acknowledged() - before) & clone.keys()


def test_the_default_image_upgrades_no_volume(space):
    db = space.start("mariadb", replicas=1)
    db.path("shop-0", "/data/series").write_text("1104\n")
    # No default image can be pulled here, so the pod is only told that it has one.
    spec = json.loads(db.pods()["shop-0"]["metadata"]["annotations"]["mha4rdb.io/spec"])
    space.patch("pods", "shop-0", {"metadata": {"annotations": {"mha4rdb.io/spec": json.dumps({**spec, "defaultImage": True})}}})
    wait_for("the pod knows", lambda: "defaultImage" in db.path("shop-0", "/mha4rdb-input/spec.json").read_text(), 90, 0.5)
    db.kill("shop-0")
    db.wait_condition("Ready", "False", "would upgrade it for good; set spec.image to mariadb:11.4", 60)
    assert (space.volume("data-shop-0") / "series").read_text() == "1104\n"
    db.delete_pods("shop-0")
    db.verify(90)
