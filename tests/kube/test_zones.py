"""A pod's site is its node's zone. The operator here has no rights outside its namespace."""

import pytest

from kubebed import run, wait_for
from kubebed.kubernetes import WORKERS
from test_plugin import command

pytestmark = [pytest.mark.full, pytest.mark.disruptive]

ZONES = dict(zip(WORKERS, ("eu-west-1a", "0", "Room_3." + "x" * 56)))


def label(kube, node, zone):
    kube.patch("nodes", node, {"metadata": {"labels": {"topology.kubernetes.io/zone": zone}}})


@pytest.fixture
def zones(kube):
    for node, zone in ZONES.items():
        label(kube, node, zone)
    yield dict(ZONES)
    for node in ZONES:
        label(kube, node, None)


def wait_zones(db, zones):
    wanted = {pod: zones[db.node(pod)] for pod in db.pods(None) if zones[db.node(pod)]}
    wait_for("the status has the zones %s" % wanted, lambda: db.status().get("zones") == wanted, 60, 0.5)
    return wanted


def test_a_zone_is_cut_off_and_pods_change_zones(kube, zones, space):
    def plugin(verb, *arguments):
        return run(*command(kube, verb, "shop", "-n", space.name, *arguments))

    db = space.start("mariadb", replicas=2)
    found = wait_zones(db, zones)
    assert sorted(found.values()) == sorted(zones.values())
    assert not [pod for pod in found if "starting it again" in space.log(pod)], "a member started before it knew its zone"
    old, (new,) = db.primary(), db.replicas()

    direct = db.write_at(db.address(old))
    direct.wait_write()
    with kube.cut_off(db.node(old)):
        assert db.primary(but=old) == new
        db.check_rows()
    db.verify()
    direct.stop()

    plugin("switchover", "--to-site", found[old])
    db.verify()
    assert db.primary() == old

    # New labels restart nothing. The next pods have them, and one needs none.
    before, epoch = db.incarnations()[old], db.epoch()
    for pod, zone in ((old, "unheeded"), (new, "elsewhere"), ("shop-arbiter-0", None)):
        label(kube, db.node(pod), zone)
        if pod != old:
            zones[db.node(pod)] = zone
            db.delete_pods(pod)
            db.verify()
            wait_zones(db, zones)
    assert (db.incarnations()[old], db.changes_since(epoch)) == (before, [])
