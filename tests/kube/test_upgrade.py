"""The operator, resources, volumes and backups of an earlier release become today's, as docs/kubernetes.md says, while a client writes."""

import re
from pathlib import Path

import pytest

from kubebed import ENGINES, REPOSITORY, wait_for
from kubebed.space import Space
from test_backup import CLAIM, add, backed_up, delete, moment
from test_changes import roll

pytestmark = [pytest.mark.full, pytest.mark.disruptive]  # all namespaces share the definitions of the resources
RELEASES = Path(REPOSITORY, "tests/cluster/upgrade/RELEASES").read_text().split()[2:]  # the first two have no operator
LEVEL = int(re.search(r"#define LEVEL_NEWEST (\d+)u", Path(REPOSITORY, "agent/cluster/level.h").read_text())[1])


@pytest.fixture(params=RELEASES)
def space(request, kube):
    tree = Path(REPOSITORY, "build/releases", request.param)
    with Space(kube) as made:
        made.install_operator(kube.our_image(tree / "build/image/mha4rdb.tar"), tree / "chart")
        yield made


def kept(db):
    """A rebuild would replace the files, and so give them other inodes."""
    name = "PG_VERSION" if db.engine == "postgresql" else "ibdata1" if db.engine != "mysql" else "mysql.ibd"
    files = {pod: [(path.stat().st_ino, path.name) for path in db.space.volume("data-" + pod).glob("*/" + name)] for pod in db.pods()}
    assert all(files.values())
    return files, db.claims(), db.space.secret(db.name + "-app"), db.service()


@pytest.mark.parametrize("engine", [*ENGINES, "galera"])
def test_a_cluster_of_an_earlier_release(space, engine):
    space.shared_claim("backups")
    db = space.start(engine, replicas=3 if engine == "galera" else 2, backup=CLAIM)
    backed_up(db)
    add(db, -1)
    acknowledged = db.acknowledged()
    if engine in ("mariadb", "galera"):  # in the pieces of 0.3.0 a commit has the time of its piece, which it enters once it is settled
        backed_up(db, margin_s=1.5)
    target = moment()
    add(db, -2)
    old, before, pods = space.image, kept(db), db.incarnations()

    space.install_operator()
    space.operator()
    db.change(networkPolicy={"enabled": False})  # shows that the new operator has been through the cluster
    db.verify()
    assert (db.incarnations(), db.status()["programsImage"]) == (pods, old)

    # The new operator describes a pod that still has the old programs.
    replica = db.replicas()[0]
    db.delete_pods(replica)
    wait_for("there is a new pod", lambda: db.incarnations().get(replica, pods[replica]) != pods[replica], 180, 0.5)
    db.verify()

    roll(db, programsImage=space.image)
    assert {pod["spec"]["initContainers"][0]["image"] for pod in db.pods().values()} == {space.image}
    wait_for("today's feature level is in force", lambda: (db.gate(db.address(db.primary())) or {}).get("feature_level") == LEVEL, 60, 1)
    assert kept(db) == before and backed_up(db) == 1
    db.kill_server(db.primary())
    db.verify()
    if engine == "mariadb":
        db.check_guards()

    db.client.stop()
    delete(db)
    restored = space.database(engine, "store", replicas=1, restore={"cluster": "shop", "to": target, **CLAIM})
    restored.wait_healthy()
    assert acknowledged | {-1} <= restored.keys() and -2 not in restored.keys()
