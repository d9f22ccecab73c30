"""The chain of pieces in a repository, rewritten as a host with the key could, by the repository's README.

For a directory with one line, whose services are stopped. All pieces get the epoch of the first."""

import base64
import hmac
import os
import pathlib
import struct
import subprocess
import time
from typing import NamedTuple

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

BECH32 = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
CHUNK_BYTES = 65536
SKIPPABLE_FRAME = 0x184d2a50
BINLOG_MAGIC = b"\xfebin"


class Piece(NamedTuple):
    head: dict
    packed: bytes  # its log, as zstd has it


def zstd(data, *options):
    return subprocess.check_output(["zstd", "-qc", *options], input=data) if data else b""


def encrypt(recipient, data):
    """As age does, which takes too long to start for thousands of files."""
    def derive(secret, salt, label):
        return hmac.digest(hmac.digest(salt, secret, "sha256"), label + b"\1", "sha256")

    def line(value):
        return base64.b64encode(value).rstrip(b"=") + b"\n"

    theirs = int("".join(format(BECH32.index(digit), "05b") for digit in recipient[len("age1"):])[:256], 2).to_bytes(32, "big")
    ours, key, salt = X25519PrivateKey.generate(), os.urandom(16), os.urandom(16)
    share = ours.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    wrapping = derive(ours.exchange(X25519PublicKey.from_public_bytes(theirs)), share + theirs, b"age-encryption.org/v1/X25519")
    header = b"age-encryption.org/v1\n-> X25519 " + line(share) + line(ChaCha20Poly1305(wrapping).encrypt(bytes(12), key, None)) + b"---"
    cipher = ChaCha20Poly1305(derive(key, salt, b"payload"))
    chunks = (cipher.encrypt(number.to_bytes(11, "big") + bytes([at + CHUNK_BYTES >= len(data)]), data[at:at + CHUNK_BYTES], None)
              for number, at in enumerate(range(0, len(data), CHUNK_BYTES)))
    return header + b" " + line(hmac.digest(derive(key, b"", b"header"), header, "sha256")) + salt + b"".join(chunks)


class Chain:
    def __init__(self, backups):
        self.backups = backups
        first = pathlib.Path(backups.pieces()[0])
        self.folder, self.epoch = first.parents[1], first.name.split(".")[1]
        self.public = subprocess.check_output(["age-keygen", "-y", backups.key], text=True).strip()
        identity, = (word for word in pathlib.Path(backups.key).read_bytes().split() if word.startswith(b"AGE-SECRET-KEY-"))
        self.key = hmac.new(b"mha4rdb backup signature 1", identity, "sha256").hexdigest().encode()
        self.magic = b"" if backups.cluster.kind == "postgresql" else BINLOG_MAGIC
        self.pieces = [self.read(path) for path in backups.pieces()]  # as they were archived

    def read(self, path):
        data = subprocess.check_output(["age", "-d", "-i", self.backups.key, path])
        end = 8 + struct.unpack_from("<I", data, 4)[0]
        return Piece(dict(line.split(" ", 1) for line in data[8:end].decode().splitlines() if not line.startswith(" ")), data[end:])

    def empty_after(self, piece):
        head = piece.head
        return Piece({**head, "from": head["to"], "bytes": len(self.magic), "transactions": 0, "latest_us": 0}, zstd(self.magic))

    def spread(self, count):
        """The pieces, with empty ones between them up to that number."""
        each, more = divmod(count, len(self.pieces))
        return [one for i, piece in enumerate(self.pieces) for one in [piece] + [self.empty_after(piece)] * (each - 1 + (i < more))]

    def joined(self):
        """One piece with all of the log. A binary log must be from one file, whose format event is kept once."""
        log = self.magic
        for piece in self.pieces:
            more = zstd(piece.packed, "-d")[len(self.magic):]
            log += more[struct.unpack_from("<I", more, 9)[0]:] if self.magic and more and log != self.magic else more
        heads = [piece.head for piece in self.pieces]
        return Piece({**heads[0], "to": heads[-1]["to"], "time_us": heads[-1]["time_us"], "bytes": len(log),
                      "latest_us": max(int(head["latest_us"]) for head in heads),
                      "transactions": sum(int(head["transactions"]) for head in heads)}, zstd(log))

    def add(self, number, piece):
        """Signs it for that place in the chain. Returns its path."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(int(piece.head["time_us"]) // 10 ** 6))
        path = self.folder / ("%04d/%09d.%s.%s.%s.zst.age" % (number // 1000, number, self.epoch, self.epoch if number > 1 else "e0", stamp))
        text = "".join("%s %s\n" % item for item in {**piece.head, "token": number, "follows": number - 1}.items())
        signature = hmac.new(self.key, ("shop\n%s\n%s" % (path.relative_to(self.backups.folder), text)).encode(), "sha256").hexdigest()
        head = text.replace("\n", '\n  "signature": "%s",\n' % signature, 1).encode()
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(encrypt(self.public, struct.pack("<II", SKIPPABLE_FRAME, len(head)) + head + piece.packed))
        return path

    def write(self, pieces):
        """In place of all that are there. Returns their paths."""
        for path in self.backups.pieces():
            os.remove(path)
        return [self.add(number, piece) for number, piece in enumerate(pieces, 1)]
