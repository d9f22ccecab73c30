"""Failures of nodes, of their network and of the API server."""

import pytest

from kubebed import ENGINES, stays, wait_for
from kubebed.api import Refused
from kubebed.kubernetes import WORKERS

pytestmark = [pytest.mark.full, pytest.mark.disruptive]


def test_a_node_fails_and_returns(kube, space, engine):
    db = space.start(engine)
    for fault in (kube.cut_off, kube.without_peers, kube.powered_off):
        print(fault.__name__)
        old = db.primary()
        direct = db.write_at(db.address(old))
        direct.wait_write()
        with fault(db.node(old)):
            new = db.primary(but=old)
            db.check_rows()
            db.wait_condition("Redundant", "False")
            wait_for("the status names the new primary", lambda: db.status().get("master") == new, 60, 0.5)
            wait_for("readers avoid the old primary", lambda: db.endpoints("replicas") == {db.address(p) for p in db.replicas() if p != old}, 60, 0.5)
            stays("writers go to the new primary", lambda: db.endpoints() == {db.address(new)}, 12)
        db.verify()
        direct.stop()


def test_a_node_stays_cut_off_for_ten_minutes(kube, space):
    """All three servers share the wait."""
    node, before = WORKERS[0], {}
    for engine in ENGINES:
        db = space.start(engine, engine, antiAffinity="required")
        old = next(pod for pod in db.pods() if db.node(pod) == node)
        if db.primary() != old:
            db.mhactl("switchover", "--to", old)
        db.verify()
        before[db] = old, db.epoch(), db.claims()
    with kube.cut_off(node):
        stays("the clients write", lambda: all(db.client.wait_write() for db in before), 600)
        for db, (old, _, _) in before.items():
            assert "deletionTimestamp" in db.pods()[old]["metadata"]  # Kubernetes has given the pod up
            assert db.condition("Ready")["status"] == "True"
            db.wait_condition("Redundant", "False", old)
    for db, (_, epoch, claims) in before.items():
        db.verify()
        assert (db.changes_since(epoch), db.claims()) == (["failover"], claims)


def test_a_node_is_lost_for_good(kube, space, engine):
    db = space.start(engine)
    old = db.primary()
    node = db.node(old)
    with kube.powered_off(node), kube.cordoned(node):
        db.check_rows()
        db.lose_volumes(old, force=True)
        db.verify()
        assert db.node(old) != node


def test_a_drain(kube, space, engine):
    db = space.start(engine)
    old, epoch = db.primary(), db.epoch()
    with kube.cordoned(db.node(old)):
        kube.kubectl("drain", db.node(old), "--delete-emptydir-data", "--timeout=120s")
        db.check_rows()
        with pytest.raises(Refused, match="disruption budget"):
            db.evict(db.primary(but=old))
        db.wait_condition("Redundant", "False", old)
    db.verify()
    assert db.changes_since(epoch) == ["handover"]


def test_without_the_api_server_and_dns(kube, space, engine):
    db = space.start(engine)
    old, epoch, before = db.primary(), db.epoch(), db.incarnations()
    address, processes = db.address(old), db.processes(old)
    direct = db.write_at(*map(db.address, db.replicas()))
    with kube.powered_off("cp"):
        stays("the primary serves", lambda: db.gate(address, "/primary") and db.client.wait_write(10), 30)
        assert not direct.rows()
        with db.frozen(processes):
            direct.wait_write()
    db.verify()
    assert (db.changes_since(epoch), db.incarnations()) == (["failover"], before)


def test_an_address_passes_to_another_pod(kube, space, engine):
    """All pods are on one node, since each node has addresses of its own."""
    node = WORKERS[0]
    there = {"nodeSelector": {"kubernetes.io/hostname": node}}
    db = space.start(engine, **there)

    # The primary's address goes to another member.
    old, heir = db.primary(), db.replicas()[0]
    address = db.address(old)
    db.write_at(address).wait_write()
    db.delete_pods(old)
    db.verify()
    kube.next_pod_address(node, address)
    db.delete_pods(heir)
    db.verify()
    assert db.address(heir) == address

    # It then goes to another cluster's pod, while the members still know it as the heir's.
    with db.frozen([pid for pod in db.pods() if pod != heir for pid in db.reporter(pod)]):
        db.delete_pods(heir)
        wait_for("the address is free", lambda: db.address(heir) not in (None, address), 120, 0.5)
        kube.next_pod_address(node, address)
        other = space.start(engine, "other", replicas=1, **there)
        assert other.address("other-0") == address
        db.check_rows()
    db.verify()
    other.verify()
    assert not db.keys() & other.keys()
