"""Copies of volumes, as a CSI driver makes them, and claims that are made from them by hand."""

import collections
import os
import shutil

from . import run

Snapshot = collections.namedtuple("Snapshot", "folder claim affinity")


class Snapshots:
    """Use it as a context manager."""

    def __init__(self, kube):
        self.kube, self.names = kube, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in self.names:
            self.kube.delete("persistentvolumes", name)
            shutil.rmtree(self.kube.dir / "volumes" / name, ignore_errors=True)

    def _new_folder(self):
        self.names.append("snapshot-" + os.urandom(4).hex())
        return self.kube.dir / "volumes" / self.names[-1]

    def take(self, db, pod):
        """As after a power cut, if the pod is running."""
        claim, folder, pids = db.space.get("persistentvolumeclaims", "data-" + pod), self._new_folder(), db.processes(pod)
        volume = db.space.volume("data-" + pod)
        if pids:
            with db.frozen(pids):
                run("cp", "-a", "--sparse=always", volume, folder)
        else:
            run("cp", "-a", "--sparse=always", volume, folder)
        affinity = self.kube.get("persistentvolumes", claim["spec"]["volumeName"])["spec"]["nodeAffinity"]
        return Snapshot(folder, claim, affinity)

    def claim(self, space, pod, snapshot, marks=False):
        """Makes the pod's claim, which is Pending until the function that is returned has been called.

        marks: with the old claim's labels and annotations, as Velero restores it."""
        folder, meta, old = self._new_folder(), {"name": "data-" + pod}, snapshot.claim["metadata"]
        if marks:
            meta.update(labels=old["labels"], annotations={key: value for key, value in old["annotations"].items() if "mha4rdb" in key})
        common = {"accessModes": ["ReadWriteOnce"], "storageClassName": "standard"}
        space.create("persistentvolumeclaims", {"metadata": meta, "spec": {
            **common, "volumeName": folder.name, "resources": {"requests": {"storage": "1Gi"}}}})

        def provision():
            run("cp", "-a", snapshot.folder, folder)
            uid = space.get("persistentvolumeclaims", meta["name"])["metadata"]["uid"]
            self.kube.create("persistentvolumes", {"metadata": {"name": folder.name}, "spec": {
                **common, "capacity": {"storage": "1Gi"}, "local": {"path": str(folder)}, "nodeAffinity": snapshot.affinity,
                "claimRef": {"namespace": space.name, "name": meta["name"], "uid": uid}}})
            space.patch("persistentvolumeclaims", meta["name"], {"metadata": {"annotations": {"provisioned": "true"}}})  # binds it sooner
        return provision
