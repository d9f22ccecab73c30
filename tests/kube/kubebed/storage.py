"""The provisioner. It makes a volume for each claim, grows it, and deletes it with its claim. The classes:

    standard     the default: a folder, tied to the node of its first pod
    limited      the same, but a tmpfs of exactly the claim's size
    expandable   like limited, and it grows with its claim
    shared       ReadWriteMany; like NFS, it ignores fsGroup
"""

import http.client
import re
import shutil
import sys
import time

from . import BedError
from .api import Api
from .kubernetes import Kubernetes

CLASSES = ("standard", "limited", "expandable", "shared")
SIZED = ("limited", "expandable")
NODE = "volume.kubernetes.io/selected-node"


def size_bytes(quantity):
    number, prefix, binary = re.fullmatch(r"(\d+)([kKMGTP]?)(i?)", quantity).groups()
    return int(number) * (1024 if binary else 1000) ** " KMGTP".index(prefix.upper())


def define_classes(kube):
    for name in CLASSES:
        kube.apply("storageclasses", {
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "mha4rdb.io/test", "allowVolumeExpansion": name == "expandable",
            "metadata": {"name": name, "annotations": {"storageclass.kubernetes.io/is-default-class": str(name == "standard").lower()}},
            "volumeBindingMode": "Immediate" if name == "shared" else "WaitForFirstConsumer"})


def serve(kube, claim, deleted):
    meta, spec = claim["metadata"], claim["spec"]
    name, kind, node = "pvc-" + meta["uid"], spec.get("storageClassName"), meta.get("annotations", {}).get(NODE)
    if kind not in CLASSES or not (node or kind == "shared"):
        return
    folder, capacity = kube.dir / "volumes" / name, spec["resources"]["requests"]
    if deleted:
        kube.delete("persistentvolumes", name)
        if kind in SIZED:
            kube.on_node(node, "umount", "--lazy", folder, check=False)
        shutil.rmtree(folder, ignore_errors=True)
    elif not kube.get("persistentvolumes", name):
        (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        if kind in SIZED:
            kube.on_node(node, "mount", "-t", "tmpfs", "-o", "mode=755,size=%d" % size_bytes(capacity["storage"]), name, folder)
        if kind == "shared":
            folder.chmod(0o777)
            source = {"hostPath": {"path": str(folder)}}
        else:
            term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
            source = {"local": {"path": str(folder)}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
        kube.create("persistentvolumes", {"metadata": {"name": name}, "spec": {
            "capacity": capacity, "accessModes": spec["accessModes"], "storageClassName": kind,
            "claimRef": {key: meta[key] for key in ("namespace", "name", "uid")}, **source}})
    elif kind == "expandable" and claim["status"].get("capacity", capacity) != capacity:
        kube.on_node(node, "mount", "-o", "remount,size=%d" % size_bytes(capacity["storage"]), folder)
        Api(kube, meta["namespace"]).patch("persistentvolumeclaims", meta["name"] + "/status", {"status": {"capacity": capacity}})
        kube.patch("persistentvolumes", name, {"spec": {"capacity": capacity}})


def main(kube):
    while True:
        try:
            define_classes(kube)
            for change in kube.watch("persistentvolumeclaims"):
                if change.get("type") in ("ADDED", "MODIFIED", "DELETED"):
                    serve(kube, change["object"], change["type"] == "DELETED")
        except (OSError, ValueError, BedError, http.client.HTTPException) as e:
            print(repr(e), flush=True)
        time.sleep(1)


if __name__ == "__main__":
    main(Kubernetes(sys.argv[1]))
