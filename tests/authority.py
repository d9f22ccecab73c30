"""Certificates for the servers of a test, and a server that is not what it says."""

import contextlib
import datetime
import ipaddress
import socket
import ssl
import struct
import threading

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

PEM = serialization.Encoding.PEM


def general_name(name):
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def begin(common_name, key, days):
    now = datetime.datetime.now(datetime.timezone.utc)
    return (x509.CertificateBuilder().subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)]))
            .public_key(key.public_key()).serial_number(x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(days=30)).not_valid_after(now + datetime.timedelta(days=days)))


def private_text(key):
    return key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()


class Authority:
    """.pem: its certificate; .with_key: the same behind its key, as Galera's members share it. `days` may be negative."""

    def __init__(self, name="test CA", days=3650, parent=None):
        self.key = ec.generate_private_key(ec.SECP256R1())
        begun = begin(name, self.key, days).add_extension(x509.BasicConstraints(True, None), True)
        issuer = parent.certificate.subject if parent else x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        self.certificate = begun.issuer_name(issuer).sign((parent or self).key, hashes.SHA256())
        self.pem = self.certificate.public_bytes(PEM).decode()
        self.with_key = private_text(self.key) + self.pem

    def issue(self, *names, days=365, common_name="server", key=None):
        """A key and its certificate, for these names and addresses."""
        key = key or ec.generate_private_key(ec.SECP256R1())
        begun = begin(common_name, key, days).issuer_name(self.certificate.subject)
        begun = begun.add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]), False)
        if names:
            begun = begun.add_extension(x509.SubjectAlternativeName([general_name(name) for name in names]), False)
        return private_text(key) + begun.sign(self.key, hashes.SHA256()).public_bytes(PEM).decode()


class Impostor:
    """Answers as a server of that kind, with the key and certificate in the file `pem` (None: without TLS), and asks for the password in
    clear text. .calls counts the connections that have ended; .logins has all that each client said from its account's name on."""

    def __init__(self, kind, pem, listener=None):
        self.converse = {"postgresql": self.as_postgresql, "galera": self.as_galera}.get(kind, self.as_mysql)
        self.kind, self.calls, self.logins, self.context = kind, 0, [], None
        if pem:
            self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.context.load_cert_chain(pem)
        self.listener = listener or socket.create_server(("127.0.0.1", 0))
        self.host, self.port = self.listener.getsockname()[:2]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def knows(self, password):
        return any(password.encode() in said for said in self.logins)

    def accept(self):
        with contextlib.suppress(OSError):  # closed
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError, EOFError):
            client.settimeout(10)
            self.converse(client)
        self.calls += 1

    @staticmethod
    def take(client, size):
        data = b""
        while len(data) < size:
            if not (more := client.recv(size - len(data))):
                raise EOFError
            data += more
        return data

    def as_galera(self, client):
        """On the group's port. It speaks first, so it is enough that the other side completes the handshake."""
        with self.context.wrap_socket(client, server_side=True):
            self.logins.append(b"")

    def as_postgresql(self, client):
        def hear():
            return self.take(client, struct.unpack("!I", self.take(client, 4))[0] - 4)

        said = hear()
        if said == struct.pack("!I", 80877103):  # SSLRequest
            client.sendall(b"S" if self.context else b"N")
            client = self.context.wrap_socket(client, server_side=True) if self.context else client
            said = hear()
        self.logins.append(said)
        client.sendall(b"R" + struct.pack("!II", 8, 3))  # AuthenticationCleartextPassword
        self.take(client, 1)
        self.logins.append(hear())

    def as_mysql(self, client):
        number = -1

        def say(packet):
            client.sendall(struct.pack("<I", len(packet) | (number + 1) << 24) + packet)

        def hear():
            nonlocal number
            head = self.take(client, 4)
            number = head[3]
            return self.take(client, int.from_bytes(head[:3], "little"))

        abilities = 0x0008a20f | (0x800 if self.context else 0)  # protocol 4.1 with plugins; TLS
        version = b"8.4.0" if self.kind == "mysql" else b"5.5.5-10.11.0-MariaDB"
        say(b"\x0a" + version + b"\0" + struct.pack("<I8sxHBHHB10x", 1, b"s" * 8, abilities & 0xffff, 45, 2, abilities >> 16, 21) +
            b"s" * 12 + b"\0mysql_native_password\0")
        said = hear()
        if len(said) == 32 and self.context:  # SSLRequest
            client = self.context.wrap_socket(client, server_side=True)
            said = hear()
        self.logins.append(said)
        say(b"\xfecaching_sha2_password\0" + b"s" * 20 + b"\0" if self.kind == "mysql" else b"\xfemysql_clear_password\0")
        self.logins.append(hear())
        say(b"\x01\x04")  # perform_full_authentication
        self.logins.append(hear())
