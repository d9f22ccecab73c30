"""The operator before an API server that is overloaded, or breaks its watches. A real one cannot be made to do that, so this one is scripted."""

import collections
import http.server
import itertools
import json
import queue
import ssl
import subprocess
import threading
import time
import urllib.parse

import pytest

from kubebed import REPOSITORY, run, stays, wait_for

pytestmark = pytest.mark.full
Request = collections.namedtuple("Request", "at verb kind query")
START = "mount -t tmpfs tmpfs /run; to=/run/secrets/kubernetes.io/serviceaccount; mkdir -p $to; cp ca.crt $to; echo test >$to/token; exec $0 operator"


class Handler(http.server.BaseHTTPRequestHandler):
    """Lists are empty. A watch sends what is put into its kind's queue, and breaks at None."""

    def log_message(self, *_):
        pass

    def begin(self, code, **headers):
        self.send_response(code)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        kind, query = url.path.split("/")[-1], dict(urllib.parse.parse_qsl(url.query))
        verb = "watch" if "watch" in query else "list" if "limit" in query else "get"
        self.server.requests.append(Request(time.monotonic(), verb, kind, query))
        if verb == "get" or self.server.refusals[verb, kind]:
            code, seconds = (403, 0) if verb == "get" else self.server.refusals[verb, kind].pop(0)
            self.begin(code, **{"Retry_After": seconds} if seconds else {})
            self.wfile.write(b"Too many requests, please try again later.\n" if code == 429 else b'{"message": "no"}')
        elif verb == "list":
            self.begin(200)
            self.wfile.write(b'{"metadata": {"resourceVersion": "5"}, "items": []}')
        else:
            self.begin(200, Content_Length=10**9)
            for event in iter(self.server.events[kind].get, None):
                self.wfile.write(json.dumps(event).encode() + b"\n")
                if event.get("type") == "ERROR":
                    break


@pytest.fixture
def server(tmp_path):
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", "key", "-out", "ca.crt",
        "-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1", cwd=tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "ca.crt", tmp_path / "key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as made:
        made.socket = context.wrap_socket(made.socket, server_side=True, do_handshake_on_connect=False)
        made.socket.listen(64)
        made.requests, made.refusals, made.events = [], collections.defaultdict(list), collections.defaultdict(queue.Queue)
        made.seen = lambda verb, kind: [each for each in list(made.requests) if (each.verb, each.kind) == (verb, kind)]
        threading.Thread(target=made.serve_forever, daemon=True).start()
        operator = subprocess.Popen(["unshare", "--mount", "sh", "-ec", START, REPOSITORY + "/build/release/mha4rdb-kube"], cwd=tmp_path, env={
            "PATH": "/usr/bin:/bin", "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(made.server_port),
            "MHA4RDB_IMAGE": "image"})
        try:
            wait_for("it watches", lambda: made.seen("watch", "serviceaccounts"), 30, 0.1)
            yield made
        finally:
            operator.kill()
            operator.wait()
            made.shutdown()


def pauses(requests):
    return [later.at - earlier.at for earlier, later in itertools.pairwise(requests)]


def test_it_lists_again_only_after_410_and_waits_as_it_is_told(server):
    server.refusals["watch", "pods"] = [(429, 6)]
    server.events["pods"].put({"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "9"}}})
    server.events["pods"].put(None)
    server.refusals["watch", "roles"] = [(500, 0)] * 3
    server.events["roles"].put(None)
    server.refusals["list", "secrets"] = [(429, 4)]
    server.events["secrets"].put({"type": "ERROR", "object": {"metadata": {}, "code": 410, "message": "too old"}})

    wait_for("all are watched again", lambda: [len(server.seen("watch", kind)) for kind in ("pods", "roles", "secrets")] == [3, 5, 2], 40, 0.1)
    assert [len(server.seen("list", kind)) for kind in ("pods", "roles", "secrets")] == [1, 1, 3]
    assert [each.query["resourceVersion"] for each in server.seen("watch", "pods")] == ["5", "9", "9"]
    assert pauses(server.seen("watch", "pods"))[1] >= 6 and pauses(server.seen("list", "secrets"))[1] >= 4
    assert all(pause >= least for pause, least in zip(pauses(server.seen("watch", "roles"))[1:], (1, 2, 4)))


def test_a_list_in_answer_to_a_watch_is_not_believed(server):
    server.events["pods"].put({"metadata": {"resourceVersion": "9"}, "items": [{"metadata": {"name": "shop-0", "resourceVersion": "8"}}]})
    wait_for("it watches again", lambda: len(server.seen("watch", "pods")) == 2, 20, 0.1)
    assert [each.query["resourceVersion"] for each in server.seen("watch", "pods")] == ["5", "5"]


def test_a_new_cluster_has_no_turn_until_its_claims_are_listed(server):
    def turns():
        return [each for each in list(server.requests) if each.verb == "get" and each.kind.startswith("shop")]

    server.refusals["list", "persistentvolumeclaims"] = [(429, 4)]
    server.events["databaseclusters"].put({"type": "ADDED", "object": {
        "metadata": {"name": "shop", "namespace": "db", "uid": "1", "resourceVersion": "6", "generation": 1},
        "spec": {"engine": "mariadb", "replicas": 3, "storage": {"size": "1Gi"}, "application": {"user": "app", "database": "app"},
                 "raftConfig": {"electionTimeout": "1s", "heartbeatInterval": "100ms"}}}})
    stays("it has no turn", lambda: not turns(), 3)
    wait_for("it has a turn", turns, 20, 0.1)
    _, refused, answered = server.seen("list", "persistentvolumeclaims")
    assert refused.at + 4 <= answered.at < turns()[0].at and answered.query["labelSelector"] == "mha4rdb.io/cluster=shop"
