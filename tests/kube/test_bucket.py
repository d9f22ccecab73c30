"""A bucket that is entered with a cloud role, and demands a KMS key. kubebed/cloud.py stands in for Amazon."""

import pytest

from kubebed import wait_for
from kubebed.api import Refused
from kubebed.cloud import KMS_KEY, ROLE, Cloud
from test_backup import add, backed_up, delete, seaweedfs

pytestmark = pytest.mark.full
ANNOTATION = "eks.amazonaws.com/role-arn"


@pytest.fixture
def cloud(space, tmp_path):
    with seaweedfs(space, tmp_path, anonymous=True) as section, Cloud(space.kube, section["bucket"]["endpoint"], tmp_path / "s3.crt") as made:
        yield made


def in_bucket(cloud, **fields):
    return {"bucket": {"name": "backups", "endpoint": cloud.url, "serverSideEncryption": "aws:kms", "kmsKeyId": KMS_KEY, **fields}}


@pytest.mark.parametrize("fields, advice", [
    ({}, "set secretName for keys, or useServiceAccount"),
    ({"useServiceAccount": False}, "set secretName for keys, or useServiceAccount"),
    ({"useServiceAccount": True, "kmsKeyId": "a", "serverSideEncryption": "AES256"}, "kmsKeyId needs"),
])
def test_mistakes(space, fields, advice):
    with pytest.raises(Refused, match=advice):
        space.database("mariadb", backup={"bucket": {"name": "backups", **fields}})


def test_roles_and_a_kms_key_on_mariadb(space, cloud):
    def signers():
        return {(request.source, request.account) for request in cloud.requests}

    def has_role():
        return space.get("serviceaccounts", "shop-mha4rdb")["metadata"]["annotations"].get(ANNOTATION) == ROLE

    role = in_bucket(cloud, useServiceAccount=True)
    db = space.database("mariadb", replicas=1, backup=role, podTemplate=cloud.injected(None))
    db.wait_condition("BackedUp", "False", "created without a cloud role", 120)
    assert not cloud.requests and not cloud.asked

    # IRSA. The webhook acts only on new pods.
    pods = db.incarnations()
    db.wait_healthy(90)
    db.change(serviceAccountAnnotations={ANNOTATION: ROLE}, podTemplate=cloud.injected("sts"))
    wait_for("the account has the role", has_role, 60, 0.1)
    assert db.incarnations() == pods
    db.wait_condition("BackedUp", "False", "Not authorized to perform sts:AssumeRoleWithWebIdentity", 120)
    db.wait_healthy(90)
    assert has_role() and db.incarnations() != pods
    cloud.trusted.add("shop-mha4rdb")
    add(db, 1)
    backed_up(db)
    assert "shop-0" in db.mhactl("backup", "list")
    assert signers() == {("sts", "shop-mha4rdb")}
    delete(db)

    # Pod Identity, whose keys last 30 s here.
    space.patch("secrets", "s3", {"stringData": {"AWS_ACCESS_KEY_ID": "fixed", "AWS_SECRET_ACCESS_KEY": "fixed-secret"}})
    db = space.database("mariadb", "store", replicas=1, restore={"cluster": "shop", **role}, podTemplate=cloud.injected("agent"), backup=role)
    db.wait_condition("Ready", "False", "Pod Identity gave no keys at %s/v1/credentials: HTTP status 404: ResourceNotFound" % cloud.url, 120)
    cloud.trusted.add("store-mha4rdb")
    backed_up(db)
    assert db.keys() == {1}
    first_end = max(keys.end for keys in cloud.keys.values() if keys.source == "agent")
    wait_for("later keys are used", lambda: cloud.keys[cloud.requests[-1].key_id].end > first_end or add(db, len(db.keys()) + 1), 60, 2)
    assert signers() == {("sts", "shop-mha4rdb"), ("agent", "store-mha4rdb")}
    assert not [keys for keys in cloud.keys.values() if keys.secret in space.log("store-0")]

    # Without the field, a role is not asked for.
    db.change(backup={"bucket": {"useServiceAccount": None, "secretName": "s3"}}, podTemplate=cloud.injected("sts"))
    wait_for("the Secret's keys are used", lambda: ("secret", None) in signers(), 120, 0.5)
    asked = len(cloud.asked)
    backed_up(db)
    assert len(cloud.asked) == asked and ("sts", "store-mha4rdb") not in cloud.asked

    uploads = [request for request in cloud.requests if request.encrypted is not None]
    assert {request.source for request in uploads} == {"sts", "agent", "secret"}
    assert {(request.encrypted, request.status) for request in uploads} == {(True, 200)}
