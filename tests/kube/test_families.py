"""Each family that this Kubernetes has. MHA_KUBE_FAMILIES=IPv6 starts one with IPv6 alone, and IPv4,IPv6 one with both."""

import pytest

from kubebed import ENGINES, wait_for
from kubebed.database import address_in

pytestmark = pytest.mark.full


def service_addresses(db, role):
    return db.space.get("services", "shop-" + role)["spec"]["clusterIPs"]


def check_services(db, families):
    """Writers reach the primary and readers a replica, in each family."""
    db.verify()
    closed = "SELECT pg_is_in_recovery()" if db.engine == "postgresql" else "SELECT @@read_only"
    for role in ("primary", "replicas"):
        addresses = service_addresses(db, role)
        assert addresses == [address_in(family, addresses) for family in families]
        for address in addresses:
            wait_for("%s leads to the %s" % (address, role), lambda: db.wait_sql(closed, address) == [(role == "replicas",)], 30, 0.5)


@pytest.mark.parametrize("engine", [*ENGINES, "galera"])
def test_a_failover_a_switchover_and_a_new_volume(kube, space, engine):
    """With both families the pods use the one that Kubernetes lists last."""
    families = kube.families[::-1]
    db = space.start(engine, **({"ipFamilies": families} if len(families) > 1 else {}))
    clients = [db.client] + [db.write_at(address) for address in service_addresses(db, "primary")[1:]]
    check_services(db, families)
    db.mhactl("check")
    for fault, change in ((db.kill_server, "failover"), (lambda pod: db.mhactl("switchover", pod=pod), "switchover")):
        old, epoch = db.primary(), db.epoch()
        fault(old)
        db.primary(but=old)
        for client in clients:
            client.wait_write()
        assert db.changes_since(epoch) == [change]
        check_services(db, families)
    db.lose_volumes(db.replicas()[0])
    check_services(db, families)


def test_one_family_and_an_arbiter_on_mariadb(kube, space):
    families = kube.families[-1:]
    db = space.start("mariadb", replicas=2, ipFamilies=families)
    old = db.primary()
    db.kill_server(old)
    db.primary(but=old)
    check_services(db, families)


def test_the_resource_is_made_again_with_other_families_on_postgresql(kube, space):
    db = space.start("postgresql")
    space.delete(db.kind, "shop")
    wait_for("its pods and Services are gone", lambda: not db.pods() and not space.list("services"), 180, 0.5)
    db.client.stop()
    space.database("postgresql", ipFamilies=kube.families[::-1]).wait_healthy()
    db.write()
    check_services(db, kube.families[::-1])
