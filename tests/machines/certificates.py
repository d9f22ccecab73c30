"""What a verifying application sees of the servers' certificates, and a CA of an operator's."""

import contextlib
import os
import subprocess
import sys

from machines import VIP, BedError, wait_for

CA, CA_KEY, OURS = ("/etc/mha4rdb/" + name for name in ("ca.pem", "ca.key", "server.pem"))
LOGIN = """
import psycopg2, pymysql, ssl, sys
server, name, ca = sys.argv[1:]
if server == "postgresql":
    connection = psycopg2.connect(host=name, dbname="shop", user="app", password="app", sslmode="verify-full", sslrootcert=ca, connect_timeout=9)
else:
    context = ssl.create_default_context(cafile=ca)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    connection = pymysql.connect(host=name, database="shop", user="app", password="app", ssl=context, connect_timeout=9)
    assert isinstance(connection._sock, ssl.SSLSocket)
connection.cursor().execute("SELECT 1")
"""


def verifies(hosts, ca, address=VIP):
    """Whether an application that has only the file `ca` logs in there. Any other failure than that of the certificate is raised."""
    server = next(host.server for host in hosts.all if host.server)
    try:
        hosts.on_client(sys.executable, "-c", LOGIN, server, address, str(ca))
    except BedError as error:
        if "certificate verify failed" not in str(error) and "does not match host name" not in str(error):
            raise
        return False
    return True


def assert_verified(hosts, ca, address=VIP):
    def answer():
        with contextlib.suppress(BedError):
            return [verifies(hosts, ca, address)]
    assert wait_for("a server answers at " + address, answer, 60, 0.2) == [True]


def presented(hosts, host, galera=False):
    how = "" if galera else "-starttls " + ("postgres" if host.server == "postgresql" else "mysql")
    return hosts.on_client("sh", "-c", "openssl s_client %s -connect %s:%d </dev/null 2>/dev/null | openssl x509"
                           % (how, host.address, 4567 if galera else host.port))


def renew(hosts, host, options=""):
    """While the server keeps running. Returns what it presents then."""
    before, pid = presented(hosts, host), host.server_pid()
    print(host.shell("mhactl certificate renew " + options))
    after = presented(hosts, host)
    assert after != before and after in host.read(OURS) and host.server_pid() == pid
    return after


def spread_new_ca(first, *others):
    """By the commands that it prints."""
    lines = [line.strip() for line in first.shell("mhactl certificate trust --new").splitlines() if "certificate trust" in line]
    for host in others:
        for path in (CA, CA_KEY) if host.server else (CA,):
            host.write("/root/" + os.path.basename(path), first.read(path))
        host.shell("cd /root; " + lines[0 if host.server else 1])


def start_verifying(hosts, *servers):
    servers[0].shell("mhactl pause")
    for host in servers:
        host.shell("""sed -i '/^database = {/a replication_ca_file = "%s";' /etc/mha4rdb/agent.conf; systemctl restart mha4rdb-agent""" % CA)
        wait_for("the agent of %s is back" % host.name, lambda: not host.try_("mhactl", "status").returncode, 60, 0.5)
        assert "This host verifies" in host.shell("mhactl certificate")

    def have_one_leader():  # a paused primary serves without one
        leaders = {host.status()["leader"] for host in servers}
        return len(leaders) == 1 and None not in leaders
    wait_for("the status names a leader", have_one_leader, 30, 0.2)
    servers[0].shell("mhactl resume")


def refusal(host, command):
    said = host.try_("sh", "-c", command)
    assert said.returncode in (1, 2), said.stdout
    return said.stdout


class OwnCa:
    """A root, in the file .root, and an intermediate CA that issues."""

    def __init__(self, folder):
        self.folder, self.root = folder, folder / "root.crt"
        self.request("root", None, "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
        self.request("middle", "root", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")

    def request(self, name, issuer, *extensions):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=" + name, "-days", "400", "-keyout", name + ".key",
                        "-out", name + ".crt", *(["-CA", issuer + ".crt", "-CAkey", issuer + ".key"] if issuer else []),
                        *(word for extension in extensions for word in ("-addext", extension))], cwd=self.folder, check=True, capture_output=True)

    def give(self, host, *addresses, folder="/root"):
        """The files own.crt, own.key and own-ca.crt, as saved on Windows. Returns the options for the first two."""
        self.request(host.name, "middle", "basicConstraints=CA:FALSE", "subjectAltName=" + ",".join("IP:" + address for address in addresses))
        for name, parts in (("own.crt", [host.name + ".crt", "middle.crt"]), ("own.key", [host.name + ".key"]), ("own-ca.crt", ["root.crt"])):
            host.write(folder + "/" + name, "".join((self.folder / part).read_text() for part in parts).replace("\n", "\r\n"))
        return " --tls-cert {0}/own.crt --tls-key {0}/own.key".format(folder)

    def give_key(self, host):
        """The intermediate CA, with its key. Returns the options."""
        host.write("/root/own-ca.crt", (self.folder / "middle.crt").read_text() + self.root.read_text())
        host.write("/root/own-ca.key", (self.folder / "middle.key").read_text())
        return " --tls-ca /root/own-ca.crt --tls-ca-key /root/own-ca.key"
