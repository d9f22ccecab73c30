"""A namespace under the restricted Pod Security Standard, with an operator of its own. It has the requests of api.py, within that namespace."""

import base64
import contextlib
import json
import os
import re
import shutil
import signal
from pathlib import Path

from . import REPOSITORY, BedError, wait_for
from .api import Api, Refused, holds
from .database import CLUSTER_LABEL, Database
from .kubernetes import CHART, CLIENT

OURS = ("databaseclusters", "mysqlclusters")


class Space(Api):
    """Use it as a context manager. Without a name it gets a new one."""

    def __init__(self, kube, name=None):
        self.name = name or "%s-%s" % (re.sub("[^a-z0-9]", "", os.path.basename(REPOSITORY).lower())[:20] or "test", os.urandom(2).hex())
        super().__init__(kube, self.name)
        self.clients, self.keep = [], False
        kube.apply("namespaces", {"apiVersion": "v1", "kind": "Namespace",
                                  "metadata": {"name": self.name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for client in self.clients:
            client.stop()
        if not self.keep:
            self.kube.delete("namespaces", self.name)
            self.delete("pods", gracePeriodSeconds=1)

    def kubectl(self, *arguments, **options):
        return self.kube.kubectl("--namespace", self.name, *arguments, **options)

    def helm(self, *arguments, **options):
        return self.kube.helm("--namespace", self.name, *arguments, **options)

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.get("secrets", name)["data"].items()}

    def log(self, pod, container="database", **query):
        """Empty if the container has not started."""
        with contextlib.suppress(Refused):
            return self.get("pods", pod + "/log", container=container, **query) or ""
        return ""

    def shared_claim(self, name):
        """Makes a ReadWriteMany claim, and returns its folder on this machine."""
        self.create("persistentvolumeclaims", {"metadata": {"name": name}, "spec": {
            "storageClassName": "shared", "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "10Gi"}}}})
        return self.volume(name)

    def volume(self, claim):
        """The folder of a standard or shared claim on this machine."""
        name = wait_for(claim + " is bound", lambda: (self.get("persistentvolumeclaims", claim) or {}).get("spec", {}).get("volumeName"), 90, 0.2)
        return self.kube.dir / "volumes" / name

    # -- the operator --

    def install_operator(self, image=None, chart=CHART, **values):
        """Installs or upgrades the chart, by default with the image of `make image`."""
        self.kube.define_resources(chart)
        self.image = image or self.kube.our_image()
        repository, tag = self.image.rsplit(":", 1)
        self.helm("upgrade", "--install", "--skip-crds", "--disable-openapi-validation", "--values=-", "mha4rdb", chart, input=json.dumps({
            "image": {"repository": repository, "tag": tag}, "watchNamespace": self.name, "crds": False,
            "nodeSelector": {"kubernetes.io/hostname": CLIENT}, "tolerations": [{"key": "clients", "operator": "Exists"}], **values}))

    def _operators(self):
        return [pod for pod in self.list("pods", labelSelector="!" + CLUSTER_LABEL).values() if pod["spec"].get("nodeName") == CLIENT]

    def operator(self):
        """Its pod, once that is running."""
        return wait_for("the operator is running", lambda: next((
            pod for pod in self._operators()
            if holds(pod, "Ready") and pod["spec"]["containers"][0]["image"] == self.image and "deletionTimestamp" not in pod["metadata"]), None),
            90, 0.2)

    def kill_operator(self):
        """Also deletes its pod, so that the kubelet's growing delay between restarts does not apply."""
        for pod in self._operators():
            if self.send(signal.SIGKILL, self.kube.processes(pod)):
                self.delete("pods", pod["metadata"]["name"], gracePeriodSeconds=0)

    @contextlib.contextmanager
    def without_operator(self):
        (name,) = self.list("deployments")
        self.patch("deployments", name, {"spec": {"replicas": 0}})
        wait_for("the operator is gone", lambda: not self._operators(), 90, 0.3)
        yield
        self.patch("deployments", name, {"spec": {"replicas": 1}})

    @staticmethod
    def send(number, pids):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        return pids

    # -- clusters --

    def manifest(self, engine, name="shop", kind="DatabaseCluster", **spec):
        spec.setdefault("resources", {"requests": {"cpu": "200m"}})  # without a request, any other pod can starve it
        if os.environ.get("MHA_ELECTION_TIMEOUT"):
            spec.setdefault("raftConfig", {"electionTimeout": os.environ["MHA_ELECTION_TIMEOUT"]})
        return {"apiVersion": "mha4rdb.io/v1", "kind": kind, "metadata": {"name": name},
                "spec": {"engine": engine, "image": spec.get("image") or self.kube.server_image(engine), "storage": {"size": "1Gi"}, **spec}}

    def database(self, engine, name="shop", kind="DatabaseCluster", **spec):
        """Creates the resource, and does not wait."""
        db = Database(self, engine, name, kind)
        self.create(db.kind, self.manifest(engine, name, kind, **spec), fieldValidation="Strict")
        return db

    def start(self, engine, name="shop", kind="DatabaseCluster", **spec):
        """A healthy cluster, with a client writing through its Service."""
        db = self.database(engine, name, kind, **spec)
        db.wait_healthy()
        db.write()
        return db

    # -- after a failure --

    def save(self, folder):
        """Writes objects, Events and logs to that folder, and returns a summary."""
        folder, lines = Path(folder), []
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        try:
            found = {kind: self.list(kind) for kind in (*OURS, "pods", "statefulsets", "configmaps", "endpointslices", "persistentvolumeclaims")}
            for kind, things in found.items():
                for name, thing in things.items():
                    thing["metadata"].pop("managedFields", None)
                    for each in thing.get("status", {}).get("conditions", []) if kind in OURS else ():
                        lines.append("%s: %s=%s: %s" % (name, each["type"], each["status"], each.get("message")))
                (folder / (kind + ".json")).write_text(json.dumps(things, indent=1))
            events = sorted("%s %s %s %s: %s\n" % (e["metadata"]["creationTimestamp"], e.get("type"), e["involvedObject"]["name"], e.get("reason"),
                                                   e.get("message")) for e in self.list("events").values())
            (folder / "events.txt").write_text("".join(events))
            for name, pod in found["pods"].items():
                containers = pod["status"].get("initContainerStatuses", []) + pod["status"].get("containerStatuses", [])
                text = "".join((self.log(name, c["name"], previous="true") if c["restartCount"] else "") + self.log(name, c["name"])
                               for c in containers)
                (folder / (name + ".log")).write_text(text)
                lines.append("%s on %s: %s, ready: %s" % (name, pod["spec"].get("nodeName"), pod["status"]["phase"], holds(pod, "Ready")))
                lines += ["    " + line[:300] for line in text.splitlines()[-5:]]
        except (OSError, BedError) as e:
            lines.append("not everything could be saved: %s" % e)
        return "\n".join(lines + ["The rest is in %s" % folder])
