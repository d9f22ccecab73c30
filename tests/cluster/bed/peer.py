"""A member's connections, frame by frame (frames.c), and just enough of protobuf to write proto/peer.proto by field numbers."""

import collections
import os
import select
import subprocess
import time

from .host import BedError
from .network import bracketed

HELLO, RAFT, APPLICATION = 1, 2, 4
PREVOTE_REPLY, APPEND, APPEND_REPLY, SNAPSHOT, SNAPSHOT_REPLY = 1, 4, 5, 7, 8


def varint(number):
    return bytes([number & 127 | 128]) + varint(number >> 7) if number > 127 else bytes([number])


def pack(fields):
    """{number: int, text, bytes or a message}"""
    out = b""
    for number, value in fields.items():
        value = pack(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
        out += varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value
    return out


def unpack(data):
    """{number: [int or bytes]}"""
    def number():
        value = shift = 0
        while True:
            byte = rest.popleft()
            value, shift = value | (byte & 127) << shift, shift + 7
            if byte < 128:
                return value

    fields, rest = {}, collections.deque(data)
    while rest:
        tag = number()
        value = number() if tag & 7 == 0 else bytes(rest.popleft() for _ in range({1: 8, 5: 4}.get(tag & 7) or number()))
        fields.setdefault(tag >> 3, []).append(value)
    return fields


class Peer:
    """On `node`'s host, in place of its program, with the key in `key_file`. It speaks with the node `to`."""

    def __init__(self, node, to, key_file, port=7420, group="shop"):
        run, self.to, self.group, self.unread, self.waiting = node.host.run, to, group, b"", []
        addresses = ["%s:%d" % (bracketed(n.host.address), port) for n in (node, to)]
        self.process = subprocess.Popen(node.host.enter(run.program("tests/cluster/frames"), key_file, "shop", group, *addresses),
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=20)

    def send(self, frame, where="link"):
        self.process.stdin.write(b"%s %s\n" % (where.encode(), pack(frame).hex().encode()))

    def receive(self, where, timeout_s=20):
        """The next event of that name, or the next frame there."""
        deadline = time.monotonic() + timeout_s
        while not (found := [words for words in self.waiting if words[0] == where]):
            if not select.select([self.process.stdout], [], [], max(0, deadline - time.monotonic()))[0] or not (
                    data := os.read(self.process.stdout.fileno(), 1 << 16)):
                raise BedError("no `%s` from %s" % (where, self.to.name))
            *lines, self.unread = (self.unread + data).split(b"\n")
            self.waiting += [line.decode().split() for line in lines]
        self.waiting.remove(found[0])
        return unpack(bytes.fromhex("".join(found[0][1:])))

    def hello(self, name, identity, more=None):
        return {HELLO: {1: 1, 2: self.group, 3: name, 4: identity, 8: self.to.name, **(more or {})}}

    def greet(self, name, identity, more=None):
        """(why it is refused, or ""; the members' ids by name)"""
        self.receive("up")
        self.send(self.hello(name, identity, more))
        answer = unpack(self.receive("link")[HELLO][0])
        members = map(unpack, unpack(answer[6][0])[1])
        return answer.get(7, [b""])[0].decode(), {member[2][0].decode(): member[1][0] for member in members}

    def answer(self, name, identity):
        """The greeting of `to`, which has dialled this host."""
        while HELLO not in self.receive("conn"):
            pass
        self.send(self.hello(name, identity), "conn")
