"""A stand-in for Amazon, on the clients' node: STS, the agent of Pod Identity, and in front of a real S3 server a bucket that demands a KMS key.

It asks Kubernetes whose a token is, and checks each signature. No test may name the address of a real cloud's service.
"""

import collections
import contextlib
import hashlib
import hmac
import http.client
import http.server
import json
import os
import re
import socket
import ssl
import threading
import time
import urllib.parse

from .kubernetes import CLIENT
from .networks import with_port

KMS_KEY = "arn:aws:kms:eu-west-1:111122223333:key/test"
ROLE = "arn:aws:iam::111122223333:role/shop"
TOKEN = "/var/run/secrets/cloud/token"
ENCRYPTION = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": KMS_KEY}
Keys = collections.namedtuple("Keys", "source account secret session end")
Request = collections.namedtuple("Request", "method key_id source account encrypted status")


class Cloud(http.server.ThreadingHTTPServer):
    """`upstream` is the URL of an S3 server that takes anonymous requests. `requests` has those for the bucket, and `asked` those for keys."""

    def __init__(self, kube, upstream, ca_file):
        address = kube.address(CLIENT)
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        with kube.network():
            super().__init__((address, 0), Handler)
        self.kube, self.upstream, self.tls = kube, urllib.parse.urlsplit(upstream).netloc, ssl.create_default_context(cafile=ca_file)
        self.url = "http://" + with_port(address, self.server_address[1])
        self.keys = {"fixed": Keys("secret", None, "fixed-secret", None, float("inf"))}
        self.trusted, self.requests, self.asked = set(), [], []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self):  # without the look-up of its own name
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def injected(self, source):
        """A podTemplate with what EKS's webhook adds to a pod, for "sts" (IRSA) or "agent" (Pod Identity)."""
        variables = {"sts": {"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": TOKEN},
                     "agent": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.url + "/v1/credentials", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": TOKEN},
                     None: {}}[source]
        variables.update(AWS_EC2_METADATA_DISABLED="true", AWS_STS_REGIONAL_ENDPOINTS="regional", AWS_REGION="eu-west-1")
        return {"spec": {
            "volumes": [{"name": "cloud", "projected": {"sources": [{"serviceAccountToken": {"audience": source or "none", "path": "token"}}]}}],
            "containers": [{"name": "database", "env": [{"name": name, "value": value} for name, value in variables.items()],
                            "volumeMounts": [{"name": "cloud", "mountPath": os.path.dirname(TOKEN), "readOnly": True}]}]}}

    def issue(self, source, token, seconds):
        """None unless the token is for that service, and of a ServiceAccount in `trusted`."""
        review = self.kube.request("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token, "audiences": [source]}})
        account = review["status"].get("user", {}).get("username", "").rpartition(":")[2]
        self.asked.append((source, account))
        if account not in self.trusted:
            return None
        key_id, keys = os.urandom(8).hex(), Keys(source, account, os.urandom(16).hex(), os.urandom(600).hex(), time.time() + seconds)
        self.keys[key_id] = keys
        return {"AccessKeyId": key_id, "SecretAccessKey": keys.secret, "Token" if source == "agent" else "SessionToken": keys.session,
                "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(keys.end))}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body, headers=()):
        self.send_response_only(status)
        for name, value in {"content-length": len(body), **dict(headers)}.items():
            self.send_header(name, value)
        self.end_headers()
        with contextlib.suppress(OSError):
            self.wfile.write(b"" if self.command == "HEAD" else body)

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/v1/credentials":
            keys = self.server.issue("agent", self.headers["Authorization"], 30)
            return self.answer(200, json.dumps(keys).encode()) if keys else self.answer(404, b"ResourceNotFoundException: no association\n")
        if (self.command, self.path) != ("POST", "/"):
            return self.answer(*self.enter_bucket(body))
        form = dict(urllib.parse.parse_qsl(body.decode()))
        keys = form["RoleArn"] == ROLE and self.server.issue("sts", form["WebIdentityToken"], 3600)
        if not keys:
            return self.answer(403, b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized to perform "
                                    b"sts:AssumeRoleWithWebIdentity</Message></Error></ErrorResponse>")
        return self.answer(200, "<{0}Response><{0}Result><Credentials>{1}</Credentials></{0}Result></{0}Response>".format(
            form["Action"], "".join("<{0}>{1}</{0}>".format(*pair) for pair in keys.items())).encode())

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def signer(self):
        """The key's ID and its Keys, if Signature Version 4 and the session's token agree with them."""
        found = re.search(r"Credential=(\w+)/(\S+), *SignedHeaders=(\S+), *Signature=(\w+)", self.headers.get("Authorization", ""))
        keys = found and self.server.keys.get(found[1])
        if not keys or keys.session != self.headers["X-Amz-Security-Token"] or keys.end < time.time():
            return None, None
        path, _, query = self.path.partition("?")
        pairs = sorted(pair.partition("=")[::2] for pair in query.split("&") if pair)
        canonical = [self.command, path, "&".join(map("=".join, pairs)), *("%s:%s" % (name, self.headers[name]) for name in found[3].split(";")),
                     "", found[3], self.headers["X-Amz-Content-Sha256"]]
        key = b"AWS4" + keys.secret.encode()
        for part in (*found[2].split("/"), "\n".join(
                ["AWS4-HMAC-SHA256", self.headers["X-Amz-Date"], found[2], hashlib.sha256("\n".join(canonical).encode()).hexdigest()])):
            key = hmac.digest(key, part.encode(), "sha256")
        return (found[1], keys) if key.hex() == found[4] else (None, None)

    def enter_bucket(self, body):
        key_id, keys = self.signer()
        creates = self.command == "PUT" and "partNumber=" not in self.path or self.command == "POST" and "?uploads" in self.path
        encrypted = all(self.headers[name] == value for name, value in ENCRYPTION.items()) if creates else None
        if not keys or encrypted is False:
            answer = 403, b"<Error><Code>AccessDenied</Code><Message>%s</Message></Error>" % (b"the policy demands the key" if keys else b"who?")
        else:
            answer = self.pass_on(body)
        self.server.requests.append(Request(self.command, key_id, keys and keys.source, keys and keys.account, encrypted, answer[0]))
        return answer

    def pass_on(self, body):
        ours = ("authorization", "expect", "host", "x-amz-security-token", "x-amz-content-sha256", "x-amz-date", *ENCRYPTION)
        with self.server.kube.network(), contextlib.closing(http.client.HTTPSConnection(self.server.upstream, context=self.server.tls)) as link:
            link.request(self.command, self.path, body, {name: value for name, value in self.headers.items() if name.lower() not in ours})
            response = link.getresponse()
            headers = {name.lower(): value for name, value in response.getheaders() if name.lower() not in ("transfer-encoding", "connection")}
            if "etag" in headers and "partNumber=" not in self.path:  # with a KMS key it is no MD5 sum
                headers["etag"] = '"%s"' % hashlib.md5(headers["etag"].encode()).hexdigest()
            return response.status, response.read(), headers
