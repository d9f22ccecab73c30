"""Members of the group as an operator handles them: listed, wiped, replaced."""

import glob
import json
import os
import subprocess

from bed.host import wait_for


def directory(node):
    return os.path.join(node.host.dir, "arbiter/shop" if node.arbiter else "agent")


def member(cluster, *arguments, node=None):
    return cluster.mhactl("member", *arguments, node=node or cluster.primary() or cluster.data[0], timeout_s=90)


def listed(cluster, node):
    return json.loads(cluster.mhactl("-o", "json", "member", "list", node=node).stdout)


def wipe(node):
    """Its member loses all that it knew; the database of its host, if there is one, stays."""
    daemon = node.daemons[-1]
    if node.host.running(daemon):
        node.host.kill(daemon)
    for path in glob.glob(os.path.join(directory(node), "*")):
        if os.path.isfile(path):
            os.unlink(path)
    node.host.start(daemon)


def wait_non_member(cluster, node, name):
    wait_for("%s presents itself to %s" % (name, node.name),
             lambda: [s for s in listed(cluster, node)["strangers"] if s["name"] == name and s["let_in_by"] == "replace"], 20)


def verify_store(node):
    """By the program that is installed on that host."""
    program = node.host.program("mha4rdb-arbiter" if node.arbiter else "mha4rdb-agent")
    return subprocess.run([program, "--verify-store", directory(node)], text=True, capture_output=True, timeout=20)


def entries(cluster):
    return cluster.status(cluster.primary())["applied_index"]


def grow(cluster, count):
    """So many more entries, by pauses: two each."""
    end = entries(cluster) + count
    while entries(cluster) < end:
        for _ in range(10):
            for what in ("pause", "resume"):
                result = cluster.mhactl(what, node=cluster.primary())
                assert result.returncode == 0, result


def snapshot_index(node):
    text = verify_store(node).stdout
    return int(text.split("snapshot    up to entry ")[1].split()[0]) if "up to entry" in text else 0
