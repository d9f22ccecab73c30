"""spec.backup and spec.restore, with a claim and with a bucket."""

import contextlib
import datetime
import json
import os
import shutil
import subprocess
import time

import pytest

from kubebed import REPOSITORY, run, wait_for
from kubebed.kubernetes import CLIENT
from kubebed.networks import with_port

pytestmark = pytest.mark.full

CLAIM = {"claimName": "backups"}


@pytest.fixture
def bucket(space, tmp_path):
    with seaweedfs(space, tmp_path) as section:
        yield section


@contextlib.contextmanager
def seaweedfs(space, tmp_path, anonymous=False):
    """On the clients' node, with two keys and a private certificate. The Secret s3 has only the certificate."""
    kube, address = space.kube, space.kube.address(CLIENT)
    weed = os.path.join(os.environ.get("MHA_SEAWEEDFS", os.path.join(REPOSITORY, "build/servers/seaweedfs")), "bin/weed")
    assert os.path.exists(weed), "run `make seaweedfs`"
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=s3", "-addext", "subjectAltName=IP:" + address,
        "-keyout", "s3.key", "-out", "s3.crt", cwd=tmp_path)
    actions = ["Admin", "Read", "Write", "List"]
    keys = [{"accessKey": name, "secretKey": name + "-secret"} for name in ("first", "second")]
    identities = [{"name": "bed", "actions": actions, "credentials": keys}] + [{"name": "anonymous", "actions": actions}] * anonymous
    (tmp_path / "s3.json").write_text(json.dumps({"identities": identities}))
    endpoint = "https://" + with_port(address, 8333)
    (tmp_path / "rclone.conf").write_text("[s3]\ntype = s3\nprovider = Other\nenv_auth = false\naccess_key_id = first\n"
                                          "secret_access_key = first-secret\nendpoint = %s\n" % endpoint)
    space.create("secrets", {"metadata": {"name": "s3"}, "stringData": {"ca.crt": (tmp_path / "s3.crt").read_text()}})
    known = kube.run(weed, "server", "-h", check=False)
    private = ["-master.telemetry=false"] if "-master.telemetry" in known.stdout + known.stderr else []
    # Its sockets have fixed names in /tmp.
    command = kube.enter("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /tmp && cd /tmp && exec "$@" >weed.log 2>&1', tmp_path,
                         weed, "server", "-ip=" + address, "-dir=.", "-s3", "-s3.config=s3.json", "-s3.cert.file=s3.crt", "-s3.key.file=s3.key",
                         "-master.volumeSizeLimitMB=256", "-volume.max=30", *private)
    with subprocess.Popen(command) as server:
        try:
            wait_for("the bucket takes a file", lambda: kube.run(
                "rclone", "--config", tmp_path / "rclone.conf", "--ca-cert", tmp_path / "s3.crt", "--retries=1", "--low-level-retries=1",
                "rcat", "s3:backups/ready", input="ready", check=False).returncode == 0, 120, 2)
            yield {"bucket": {"name": "backups", "path": "team/a", "endpoint": endpoint, "secretName": "s3"}}
        finally:
            server.kill()


def backed_up(db, margin_s=0):
    """Every pod's service has started, and all that was written so far can be restored. Returns the line."""
    since = time.time() + margin_s
    db.wait_healthy()

    def line():
        state = (db.gate(db.address(db.primary())) or {}).get("backup")
        return (state and state["ok"] and datetime.datetime.fromisoformat(state["archived"]["at"]).timestamp() > since
                and all(", repository " in db.space.log(pod) for pod in db.pods()) and state["line"])
    found = wait_for("the archive has caught up", line, 180, 1)
    db.wait_condition("BackedUp")
    return found


def add(db, key):
    db.wait_sql("CREATE TABLE IF NOT EXISTS writes (k BIGINT PRIMARY KEY)")
    db.sql("INSERT INTO writes VALUES (%d)" % key)


def moment():
    """A time between what came before and what follows, even in a log with whole seconds and no times of commits."""
    second = int(time.time()) + 3
    wait_for("that second is over", lambda: time.time() > second + 1, 7, 0.1)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))


def delete(db, with_claims=True):
    db.space.delete(db.kind, db.name)
    wait_for("its pods are gone", lambda: not db.pods(None) and not db.space.list("statefulsets"), 120, 0.5)
    if with_claims:
        for claim in db.claims():
            db.space.delete("persistentvolumeclaims", claim)
        wait_for("its claims are gone", lambda: not db.claims(), 120, 0.5)


def owners(folder, cluster="shop"):
    """An owner renews its record under a new name, and the folder also says who writes."""
    return len({path.name.partition("-")[0] for path in (folder / cluster / "owner").glob("*.json")})


def test_a_new_cluster_is_restored_to_a_moment(space, engine):
    folder = space.shared_claim("backups")
    db = space.database(engine, replicas=1, backup=CLAIM)
    backed_up(db)
    add(db, 1)
    db.mhactl("backup", "now")
    add(db, 2)
    target = moment()
    add(db, 3)
    db.sql("DROP TABLE writes")
    backed_up(db)
    assert db.mhactl("backup", "list").count("shop-0") >= 2
    assert "before:" in db.mhactl("backup", "find", "--since", "1h")
    db.mhactl("backup", "verify", "--into", "/data/trial")
    for command, advice in (("backup off", "spec.backup"), ("restore --to latest --over --yes", "spec.restore")):
        refused = db.mhactl(*command.split(), check=False)
        assert refused.returncode and advice in refused.stderr
    db.path("shop-0", "/tmp/locked").mkdir(0)
    denied = db.mhactl("backup", "verify", "--into", "/tmp/locked/trial", check=False).stderr
    assert "Permission denied" in denied and "as root" not in denied
    delete(db)

    db = space.database(engine, "store", replicas=2, backup=CLAIM, restore={"cluster": "shop", "to": target, **CLAIM})
    assert backed_up(db) == 1
    assert [db.keys(db.address(pod)) for pod in db.pods()] == [{1, 2}] * 2

    old, epoch = db.primary(), db.epoch()
    db.delete_pods(old)
    db.primary(but=old)
    assert backed_up(db) == 1 and db.changes_since(epoch) == ["handover"]

    db.lose_volumes(db.primary())
    add(db, 4)
    assert backed_up(db) == 1
    assert [db.keys(db.address(pod)) for pod in db.pods()] == [{1, 2, 4}] * 2
    assert owners(folder) == owners(folder, "store") == 1

    add(db, 5)  # just after a round, so only the last one can archive it
    delete(db)
    db = space.database(engine, "last", replicas=1, restore={"cluster": "store", **CLAIM})
    db.wait_healthy()
    assert db.keys() == {1, 2, 4, 5}


def test_only_a_successor_continues_the_backups(space):
    folder = space.shared_claim("backups")

    def create(**spec):
        return space.database("mariadb", **{"replicas": 1, "backup": CLAIM, **spec})

    db = create(backup={"schedule": "* * * * *", **CLAIM})
    backed_up(db)
    add(db, 1)
    wait_for("a scheduled copy follows the first", lambda: len(list(folder.glob("shop/line-*/copy/*/manifest*"))) > 1, 120, 1)
    delete(db, with_claims=False)
    db = create()
    db.wait_healthy()
    add(db, 2)
    assert backed_up(db) == owners(folder) == 1

    delete(db)
    db = create(restore={"cluster": "shop", **CLAIM})
    assert backed_up(db) == owners(folder) == 2
    assert db.keys() == {1, 2}

    delete(db)
    files = set(folder.rglob("*"))
    db = create()
    advice = db.wait_condition("BackedUp", "False", "belongs to another cluster")["message"]
    assert set(folder.rglob("*")) == files
    space.kubectl(*advice.partition("run: kubectl")[2].split())
    assert backed_up(db) == owners(folder) == 3


def test_what_an_abandoned_first_start_leaves_on_the_volume(space):
    space.shared_claim("backups")
    db = space.database("postgresql", replicas=1, backup=CLAIM)
    backed_up(db)
    delete(db, with_claims=False)
    space.patch("persistentvolumeclaims", "data-shop-0", {"metadata": {"annotations": {"mha4rdb.io/joined": None, "mha4rdb.io/formation": None}}})
    db = space.database("postgresql", replicas=1, backup=CLAIM, restore={"cluster": "shop", **CLAIM})
    db.wait_condition("Ready", "False", "not from this spec.restore", 60)

    for name in ("server", "agent"):  # as after a restore that failed at its end
        shutil.rmtree(space.volume("data-shop-0") / name)
    db.change(restore=None)
    db.wait_condition("BackedUp", "False", "belongs to another cluster", 90)


def test_a_bucket_and_the_usual_mistakes(space, bucket, engine):
    def change_secret(**fields):
        space.patch("secrets", "s3", fields)
        space.patch("pods", "shop-0", {"metadata": {"annotations": {"changed": str(time.time())}}})  # or the kubelet takes a minute

    def change_keys(name, secret):
        change_secret(stringData={"AWS_ACCESS_KEY_ID": name, "AWS_SECRET_ACCESS_KEY": secret})

    db = space.database(engine, replicas=1, backup=bucket)
    db.wait_condition("BackedUp", "False", "has no AWS_ACCESS_KEY_ID")
    change_keys("first", "mistyped")
    db.wait_condition("BackedUp", "False", "SignatureDoesNotMatch")
    change_keys("first\r\n", "first-secret\n")
    backed_up(db)
    change_keys("second", "second-secret")
    wait_for("the service has the new key", lambda: "second-secret" in db.path("shop-0", "/etc/mha4rdb/rclone.conf").read_text(), 120, 1)
    certificate = space.get("secrets", "s3")["data"]["ca.crt"]
    change_secret(data={"ca.crt": None})
    wait_for("the bucket is no longer trusted", lambda: "unknown authority" in db.mhactl("backup", "list", check=False).stderr, 120, 1)
    change_secret(data={"ca.crt": certificate})
    add(db, 1)
    backed_up(db)
    db.mhactl("backup", "verify")
    assert "-secret" not in space.log("shop-0")
    add(db, 2)
    delete(db)

    db = space.database(engine, "store", replicas=1, restore={"cluster": "shop", "keySecretName": "store-mha4rdb", **bucket})
    db.wait_condition("Ready", "False", "spec.restore.keySecretName is the wrong key")
    db.change(restore={"keySecretName": None, "to": "2020-01-01T00:00:00Z"})
    advice = db.wait_condition("Ready", "False", "cannot be reached")["message"]
    assert "the nearest target is spec.restore.to: " in advice
    db.change(restore={"to": "latest"})
    db.wait_healthy()
    assert db.keys() == {1, 2}
    assert "spec.backup" in db.mhactl("backup", "list", check=False).stderr
