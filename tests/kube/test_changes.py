"""Updates, scaling and larger volumes; each also with an operator that is killed after every step."""

import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from kubebed import stays, wait_for

pytestmark = pytest.mark.full


@contextlib.contextmanager
def operator_killed_at_each_step(db):
    space, over = db.space, threading.Event()

    def progress():
        return (space.get("configmaps", db.name + "-plan")["data"],
                [(each["metadata"]["uid"], each["metadata"]["generation"]) for each in space.list("statefulsets").values()],
                [name for name, pod in db.pods(None).items() if "deletionTimestamp" in pod["metadata"]])

    def kill(seen):
        kills = 0
        while not over.wait(0.2):
            if (now := progress()) != seen:
                space.kill_operator()
                seen, kills = now, kills + 1
        return kills

    with ThreadPoolExecutor() as pool:
        kills = pool.submit(kill, progress())
        try:
            yield
        finally:
            over.set()
    assert kills.result() > 0


def roll(db, **spec):
    """Every pod is replaced, the primary last and after one switchover."""
    old, epoch, before = db.primary(), db.epoch(), db.incarnations()
    db.change(**spec)
    db.verify(480)
    assert all(uid != before[pod][0] and restarts == 0 for pod, (uid, restarts) in db.incarnations().items())
    assert max(db.pods().values(), key=lambda pod: pod["metadata"]["creationTimestamp"])["metadata"]["name"] == old
    assert db.changes_since(epoch) == ["switchover"]


def scale(db, replicas):
    """The pods that stay are not restarted."""
    epoch, before = db.epoch(), db.incarnations()
    db.space.kubectl("scale", db.kind, db.name, "--replicas=%d" % replicas)
    db.verify(480)
    assert all(before.get(pod, now) == now for pod, now in db.incarnations().items())
    assert db.changes_since(epoch) in ([], ["switchover"])


def test_rolling_updates(kube, space, engine):
    db = space.start(engine)
    roll(db, settings={"max_connections": "300"})
    assert {db.setting("max_connections", db.address(pod)) for pod in db.pods()} == {"300"}

    image = kube.alias(kube.server_image(engine), kube.server_image(engine) + ".99")
    with operator_killed_at_each_step(db):
        roll(db, image=image)
    assert {pod["spec"]["containers"][0]["image"] for pod in db.pods().values()} == {image}


def test_an_update_that_does_not_start_stops_at_one_replica(kube, space, engine):
    db = space.start(engine)
    image, epoch = kube.server_image(engine), db.epoch()
    without_server = kube.alias(space.image, image + "-empty")
    for mistake, cause in (({"image": image + "-missing"}, "-missing"), ({"image": without_server}, "lacks"),
                           ({"settings": {"max_conections": "300"}}, "max_conections")):
        before = db.incarnations()
        db.change(**mistake)
        db.wait_condition("UpToDate", "False", cause)
        stays("two pods are untouched", lambda: len(before.items() & db.incarnations().items()) == 2, 5)
        assert db.condition("Ready")["status"] == "True"
        db.check_rows()
        db.change(image=image, settings=None)
        db.verify()
    assert db.changes_since(epoch) == []


def test_upgrading_the_operator_restarts_no_database(kube, space, engine):
    db = space.start(engine)
    old, before = space.image, db.incarnations()
    space.install_operator(kube.alias(old, old + "-next"))
    space.operator()
    db.change(networkPolicy={"enabled": False})  # shows that the new operator has been through the cluster
    db.verify()
    assert not space.list("networkpolicies")
    assert (db.incarnations(), db.status()["programsImage"]) == (before, old)

    roll(db, programsImage=space.image)
    assert {pod["spec"]["initContainers"][0]["image"] for pod in db.pods().values()} == {space.image}


def test_scaling_from_3_to_5_to_3_to_7(space, engine):
    db = space.start(engine)
    scale(db, 5)
    db.mhactl("check")
    db.mhactl("switchover", "--to", "shop-4")
    scale(db, 3)
    assert len(db.claims()) == 5
    scale(db, 7)  # two of the new pods find the volumes of removed members


def test_scaling_from_1_to_3_to_2_to_1_while_the_operator_is_killed(space, engine):
    db = space.start(engine, replicas=1)
    for replicas in (3, 2, 1):
        with operator_killed_at_each_step(db):
            scale(db, replicas)
        assert bool(space.list("poddisruptionbudgets")) == (replicas > 1)


def test_volumes_grow_without_a_restart(space, engine):
    db = space.start(engine, storage={"storageClassName": "expandable", "size": "1Gi"})
    before = db.incarnations(), db.epoch()
    for gigabytes, meanwhile in ((2, contextlib.nullcontext()), (3, operator_killed_at_each_step(db))):
        size = "%dGi" % gigabytes
        with meanwhile:
            db.change(storage={"size": size})
            db.verify()
        for pod in db.pods():
            found = os.statvfs(db.path(pod, "/data"))
            assert found.f_blocks * found.f_frsize == gigabytes << 30
        wait_for("new claims would have that size", lambda: any(
            each["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"] == size
            for each in space.list("statefulsets").values()), 60, 0.5)
    assert (db.incarnations(), db.epoch()) == before


def test_volumes_that_cannot_grow(space, engine):
    db = space.start(engine, replicas=1, storage={"storageClass": "limited", "size": "1Gi"})
    before = db.incarnations()
    db.change(storage={"size": "2Gi"})
    db.wait_condition("UpToDate", "False", "resize")
    db.wait_condition("Ready")
    db.check_rows()
    assert db.incarnations() == before
