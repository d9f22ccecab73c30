"""engine: galera. The fixture `engine` leaves it out, because many of those scenarios are about the commit rule."""

import contextlib
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from kubebed import stays, wait_for
from kubebed.api import Refused, holds
from kubebed.database import SQL_ERRORS
from test_backup import CLAIM, add, backed_up, delete, moment
from test_changes import roll, scale
from test_volumes import reform, stays_closed

pytestmark = pytest.mark.full


def wsrep(db, name, address=None):
    return db.wait_sql("SHOW GLOBAL STATUS LIKE 'wsrep_%s'" % name, address)[0][1]


def copied(db):
    """The pods whose present container has taken a whole copy."""
    return {pod for pod in db.pods() if "Proceeding with SST" in db.space.log(pod)}


def bootstrapped(db):
    return {pod for pod in db.pods() if "starting the server to bootstrap" in db.space.log(pod)}


@contextlib.contextmanager
def component_sizes(db):
    """Collects the sizes that a client of the Service sees."""
    sizes, over = set(), threading.Event()

    def watch():
        while not over.wait(0.3):
            sizes.add(int(wsrep(db, "cluster_size")))

    with ThreadPoolExecutor() as pool:
        watcher = pool.submit(watch)
        try:
            yield sizes
        finally:
            over.set()
    watcher.result()


def test_a_new_cluster_under_any_user(space):
    db = space.start("galera", podSecurityContext={"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000})
    assert wsrep(db, "cluster_size") == "3"
    assert len(bootstrapped(db)) == 1 and copied(db) == set(db.pods()) - bootstrapped(db)
    assert [restarts for _, restarts in db.incarnations().values()] == [0, 0, 0]
    secrets = [db.account()["password"], *space.secret("shop-mha4rdb").values()]
    assert not any(secret.strip() in space.log(pod) for pod in db.pods() for secret in secrets)
    db.wait_sql("SELECT 1", db.service("replicas"))
    with pytest.raises(SQL_ERRORS, match="read.only"):
        db.sql("INSERT INTO writes VALUES (1)", db.service("replicas"))

    donor, other = db.replicas()
    db.as_root(donor, "SET GLOBAL wsrep_desync = ON")
    wait_for("a desynced pod is not ready", lambda: not holds(db.pods()[donor], "Ready"), 60, 0.5)
    wait_for("readers avoid it", lambda: db.endpoints("replicas") == {db.address(other)}, 60, 0.5)
    wait_for("the budget is used up", lambda: not space.get("poddisruptionbudgets", "shop-mha4rdb")["status"]["disruptionsAllowed"], 60, 0.5)
    with pytest.raises(Refused, match="disruption budget"):
        db.evict(other)
    db.wait_condition("UpToDate", "False", donor)
    db.as_root(donor, "SET GLOBAL wsrep_desync = OFF")
    db.verify()
    db.mhactl("check")


def test_failovers_need_no_operator(space):
    db = space.start("galera")
    for fault, change in ((db.kill_server, "failover"), (db.delete_pods, "handover"), (db.kill, "failover")):
        print(fault.__name__)
        with space.without_operator():
            old, epoch = db.primary(), db.epoch()
            direct = db.write_at(db.address(old))
            direct.wait_write()
            fault(old)
            db.primary(but=old)
            db.check_rows()
            assert db.changes_since(epoch) == [change]
        db.verify()
        direct.stop()


def test_rolling_updates_keep_the_majority(kube, space):
    db = space.start("galera")
    image = kube.server_image("galera")
    with component_sizes(db) as sizes:
        roll(db, settings={"wsrep_provider_options": "gcs.fc_limit=99"})
        assert not copied(db) and not bootstrapped(db)
        options = db.setting("wsrep_provider_options")
        assert "gcs.fc_limit = 99;" in options and "gcache.size = 256M;" in options

        before = db.incarnations()
        db.change(image=kube.alias(space.image, image + "-empty"))
        message = db.wait_condition("UpToDate", "False", "the image lacks")["message"]
        assert all(name in message for name in ("libgalera_smm.so", "wsrep_sst_mariabackup", "socat"))
        db.change(image=image, settings={"max_conections": 300})
        db.wait_condition("UpToDate", "False", "max_conections")
        db.change(settings={"max_conections": None})
        db.verify()
        assert len(before.items() & db.incarnations().items()) == 2
    assert sizes == {2, 3}


def test_scaling_from_1_to_5_to_1_to_3(space):
    db = space.start("galera", replicas=1)
    assert "garbd" in space.kubectl("scale", db.kind, db.name, "--replicas=2", check=False).stderr
    for replicas in (5, 1, 3):  # in the end, on the volumes of removed members
        scale(db, replicas)
        assert wsrep(db, "cluster_size") == str(replicas)


def test_all_pods_are_deleted(space):
    db = space.start("galera")
    history = wsrep(db, "cluster_state_uuid")
    for killed in (False, True):
        before, addresses = db.incarnations(), {db.address(pod) for pod in db.pods()}
        if killed:
            space.send(signal.SIGKILL, [pid for pod in before for pid in db.processes(pod)])
        db.delete_pods(*before, force=killed)
        wait_for("all pods are new", lambda: not {uid for uid, _ in before.values()} & {uid for uid, _ in db.incarnations().values()}, 110, 0.5)
        db.verify()
        assert addresses != {db.address(pod) for pod in db.pods()}
        assert len(bootstrapped(db)) == 1 and wsrep(db, "cluster_state_uuid") == history


@pytest.mark.disruptive
def test_a_bootstrap_waits_for_the_last_writer(kube, space):
    db = space.start("galera", antiAffinity="required")
    last, others = db.primary(), db.replicas()
    with kube.cordoned(db.node(last)):
        space.send(signal.SIGKILL, [pid for pod in (*others, last) for pid in db.processes(pod)])
        db.delete_pods(last, *others, force=True)
        db.wait_condition("Ready", "False", "waiting for the position of %s (unreachable)." % last)
        stays("nobody bootstraps", lambda: not bootstrapped(db), 15)
    db.verify()

    # Once more, and its volume is gone. The others have every row, but nobody can know that.
    last, others = db.primary(), db.replicas()
    db.client.stop()
    wait_for("the others have every row", lambda: all(db.acknowledged() <= db.keys(db.address(pod)) for pod in others), 60, 0.5)
    space.send(signal.SIGKILL, [pid for pod in others for pid in db.processes(pod)])
    db.lose_volumes(last)
    db.wait_condition("Ready", "False", "To see what a bootstrap may lose")
    nodes = wait_for("a gate answers", lambda: db.gate(db.address(others[0])), 60, 0.5)["nodes"]
    best = max((node["galera"]["seqno"], node["name"]) for node in nodes if node["name"] in others)[1]
    db.mhactl("failover", "--to", best, "--accept-data-loss", "--old-primary-is-off", "--yes", pod=best)
    db.write()
    db.verify()


def test_one_volume_is_lost_and_then_two(space):
    db = space.start("galera")
    old, epoch = db.primary(), db.epoch()
    db.lose_volumes(old)
    db.verify()
    assert old in copied(db) and db.changes_since(epoch) == ["failover"]

    survivor = db.replicas()[-1]  # it must not win by its name
    db.mhactl("switchover", "--to", survivor)
    db.verify()
    db.lose_volumes(*db.replicas())
    stays_closed(db)
    reform(db)
    db.verify(480)
    assert bootstrapped(db) == {survivor}


def test_a_new_cluster_is_restored_from_scheduled_backups(space):
    space.shared_claim("backups")
    db = space.database("galera", backup={"schedule": "* * * * *", **CLAIM})
    backed_up(db)
    history = wsrep(db, "cluster_state_uuid")
    db.write()

    def last_copy():
        return db.wait_condition("BackedUp")["message"]
    first = last_copy()
    wait_for("the schedule makes another copy", lambda: last_copy() != first, 180, 1)
    db.mhactl("switchover")
    db.verify()
    db.client.stop()
    acknowledged, target = db.acknowledged(), moment()
    add(db, 1)
    backed_up(db)
    delete(db)

    db = space.start("galera", "the-longest-name-that-will-do", restore={"cluster": "shop", "to": target, **CLAIM})
    db.verify()
    for pod in db.pods():
        keys = db.keys(db.address(pod))
        assert acknowledged <= keys and 1 not in keys
    assert wsrep(db, "cluster_state_uuid") != history


def test_its_volume_is_refused_by_another_engine(space):
    db = space.start("galera", replicas=1)
    db.client.stop()
    delete(db, with_claims=False)
    space.database("mariadb", replicas=1).wait_condition("Ready", "False", "holds a galera database")
    delete(db, with_claims=False)
    space.database("galera", replicas=1).wait_healthy()
    db.write()
    db.verify()
