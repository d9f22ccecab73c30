"""Requests to the API server as its administrator, on one connection for each thread. They cost far less than starting kubectl."""

import http.client
import json
import select
import ssl
import threading
import urllib.parse

from . import BedError

GROUPS = {"apps": "statefulsets deployments", "discovery.k8s.io": "endpointslices", "policy": "poddisruptionbudgets",
          "networking.k8s.io": "networkpolicies", "rbac.authorization.k8s.io": "roles rolebindings clusterroles clusterrolebindings",
          "storage.k8s.io": "storageclasses", "apiextensions.k8s.io": "customresourcedefinitions", "mha4rdb.io": "databaseclusters mysqlclusters"}


class Refused(BedError):
    def __init__(self, code, message):
        super().__init__("%d: %s" % (code, message))
        self.code, self.message = code, message


def condition(thing, kind):
    """That condition of an object's status, or {}."""
    return next((c for c in (thing or {}).get("status", {}).get("conditions") or [] if c["type"] == kind), {})


def holds(thing, kind):
    return condition(thing, kind).get("status") == "True"


class Api:
    """`kind` is the plural in lower case, such as "pods". A `name` may end in a subresource. Keywords become the query."""

    def __init__(self, kube, namespace=None):
        self.kube, self.namespace, self._thread = kube, namespace, threading.local()

    def _connect(self, timeout_s):
        pki = self.kube.dir / "pki"
        context = ssl.create_default_context(cafile=pki / "ca.crt")
        context.load_cert_chain(pki / "admin.crt", pki / "admin.key")
        connection = http.client.HTTPSConnection(self.kube.address("cp"), 6443, context=context, timeout=timeout_s)
        connection.auto_open = False  # it would reconnect from the machine's own network
        with self.kube.network("cp"):
            connection.connect()
        return connection

    def request(self, method, path, body=None, content="application/json"):
        connection, self._thread.idle = getattr(self._thread, "idle", None), None
        boot = (self.kube.dir / "cp/pid").read_text()  # nobody closes the connections of a host that lost its power
        if not connection or not connection.sock or self._thread.boot != boot or select.select([connection.sock], [], [], 0)[0]:
            connection, self._thread.boot = self._connect(70), boot
        connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": content})
        response = connection.getresponse()
        answer = response.read().decode(errors="replace")
        self._thread.idle = connection
        if "json" in response.getheader("Content-Type", ""):
            answer = json.loads(answer)
        if response.status >= 300:
            raise Refused(response.status, answer["message"] if isinstance(answer, dict) else answer)
        return answer

    def _path(self, kind, name, query):
        group = next(("/apis/" + group for group, kinds in GROUPS.items() if kind in kinds.split()), "/api")
        parts = (group, "v1", self.namespace and "namespaces/" + self.namespace, kind, name)
        return "/".join(filter(None, parts)) + "?" + urllib.parse.urlencode(query)

    def _if_there(self, method, path):
        try:
            return self.request(method, path)
        except Refused as e:
            if e.code != 404:
                raise
            return None

    def get(self, kind, name, **query):
        """None if there is no such object."""
        return self._if_there("GET", self._path(kind, name, query))

    def list(self, kind, **query):
        """{name: object}"""
        return {item["metadata"]["name"]: item for item in (self.get(kind, "", **query) or {}).get("items") or []}

    def create(self, kind, body, **query):
        return self.request("POST", self._path(kind, "", query), body)

    def apply(self, kind, body):
        path = self._path(kind, body["metadata"]["name"], {"fieldManager": "bed", "force": "true"})
        return self.request("PATCH", path, body, "application/apply-patch+yaml")

    def patch(self, kind, name, body, **query):
        return self.request("PATCH", self._path(kind, name, query), body, "application/merge-patch+json")

    def delete(self, kind, name="", **query):
        """Without a name, all of that kind. Does not wait."""
        return self._if_there("DELETE", self._path(kind, name, query))

    def watch(self, kind, **query):
        """Yields the present objects and then each change, until the server ends the watch. A server that lost its power times out."""
        connection = self._connect(30)
        try:
            connection.request("GET", self._path(kind, "", {"watch": "true", "resourceVersion": "0", "timeoutSeconds": 25, **query}))
            yield from map(json.loads, connection.getresponse())
        finally:
            connection.close()
