"""The cluster's key is replaced while a client writes: no election, no change of primary, and the old key opens nothing afterwards."""

import json
import os
import shlex
import shutil
import subprocess

import pytest

from bed import wire
from bed.host import wait_for
from steps import hand_over, history, in_sync, rewrite


def key(node, *words, text="", status=0):
    result = subprocess.run([node.host.program("mhactl"), "-s", node.control, "key", *words], input=text, text=True,
                            capture_output=True, timeout=30)
    assert result.returncode == status, result
    return result.stderr if status else result.stdout


def key_file(node, suffix=""):
    return os.path.join(node.host.dir, "etc/cluster.key" + suffix)


def give_next_key(node, source):
    """As the commands of `key rotate` on `source` do."""
    path = key_file(source, ".next")
    return key(node, "add", "--cluster", "shop", text=key(source, "arbiter", path) if node.arbiter else read(path))


def read(path):
    with open(path) as f:
        return f.read()


def keys_seen(node):
    return {m["name"]: (m["key"], m["next_key"]) for m in json.loads(key(node, "status", "-o", "json"))["members"]}


def all_connected(cluster):
    return all(os.path.exists(node.control) and cluster.status(node) and
               all(m["connected"] for m in json.loads(key(node, "status", "-o", "json"))["members"]) for node in cluster.nodes.values())


def restart(cluster, node):
    program = "arbiter" if node.arbiter else "agent"
    node.host.stop(program)
    node.host.start(program)
    wait_for("all are connected again", lambda: all_connected(cluster), 20)


def test_the_key_is_replaced_while_clients_write(make_cluster):
    """The arbiter begins with the cluster's key, as after an upgrade, and ends with its own."""
    def warned():
        found = json.loads(cluster.mhactl("-o", "json", "check", node=primary).stdout)["findings"]
        return [(f["node"], f["fatal"], f["remedy"].partition("   ")[0]) for f in found if f["name"] == "arbiter-key"]

    cluster = make_cluster(full_key=True)
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter
    assert warned() == [(arbiter.name, False, "mhactl key rotate")]
    assert "run this on a database host" in key(arbiter, "rotate", status=1)
    term, changes = cluster.known_status()["term"], len(history(cluster))

    steps = key(replica, "rotate")
    new = read(key_file(replica, ".next"))
    assert "ssh %s mhactl key add <%s\n" % (primary.name, key_file(replica, ".next")) in steps and new != cluster.key
    assert [line for line in steps.splitlines() if "ssh arb mhactl key add" in line] == [
        "  mhactl key arbiter %s | ssh arb mhactl key add --cluster shop" % key_file(replica, ".next")]
    derived = key(replica, "arbiter", key_file(replica, ".next"))
    assert new.strip() not in steps + derived
    kept, made = os.stat(key_file(replica)), os.stat(key_file(replica, ".next"))
    assert (made.st_uid, made.st_gid, made.st_mode) == (kept.st_uid, kept.st_gid, kept.st_mode)

    # The usual slips change nothing.
    assert key(replica, "rotate") == steps and read(key_file(replica, ".next")) == new
    assert "%s already has a new key" % replica.name in key(primary, "rotate", status=1)
    assert "lacks the new key and would be cut off" in key(replica, "finish", status=1)
    assert "this host lacks the new key" in key(primary, "finish", status=1)
    assert "that key is already in use" in key(primary, "add", text=cluster.key, status=1)
    assert "contains no key" in key(primary, "add", text=new[:40], status=2)
    assert "holds an arbiter's key" in key(primary, "add", text=derived, status=2)
    assert 'of cluster "blog"' in key(arbiter, "add", text=key(replica, "arbiter", key_file(replica, ".next"), "--cluster", "blog"), status=2)
    typed = key(primary, "add", new.strip(), status=2)
    assert "on standard input" in typed and new.strip() not in typed
    assert "ssh %s mhactl key status\n" % replica.name in key(primary, "status")
    assert "being replaced" in cluster.mhactl("invite", node=replica).stderr
    assert not os.path.exists(key_file(primary, ".next"))

    key(primary, "add", text="\ufeff" + new.strip().upper() + "\r\n")
    key(arbiter, "add", "-", "--cluster", "shop", text="\ufeff" + derived.strip() + " \r\n")
    give_next_key(arbiter, replica)
    key(primary, "finish")
    assert "%s has already dropped the old key" % primary.name in key(replica, "cancel", status=1)
    assert "run `mhactl key finish` there first" in key(primary, "rotate", status=1)
    restart(cluster, arbiter)  # half way, with both keys
    assert "ssh %s mhactl key finish\n" % replica.name in key(arbiter, "finish")
    assert "mhactl" not in key(replica, "finish")

    for node in cluster.nodes.values():
        assert read(key_file(node)) == (derived if node.arbiter else new) and not os.path.exists(key_file(node, ".next"))
        assert len(set(keys_seen(node).values())) == 1
    cluster.wait_acknowledged(wire.now_ns())
    assert (cluster.known_status()["term"], len(history(cluster))) == (term, changes) and in_sync(cluster, replica)
    assert warned() == [] and key(primary, "status").count("(arbiter's)") == 1
    logs = "".join(n.host.log("arbiter" if n.arbiter else "agent") for n in cluster.nodes.values())
    assert "another key" not in logs and new.strip() not in logs

    # A member that comes with the old key is a stranger now.
    arbiter.host.stop("arbiter")
    with open(key_file(arbiter), "w") as f:
        f.write(cluster.key)
    arbiter.host.start("arbiter")
    wait_for("it is refused", lambda: "it has another key" in primary.host.log("agent"), 20)
    assert keys_seen(primary)[arbiter.name] == (None, None)
    assert cluster.judge() == []


@pytest.mark.full
def test_half_way_all_else_goes_on(cluster):
    """A rebuild in either direction, a switchover, and a member that is away."""
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter
    key(primary, "rotate")
    key(primary, "cancel")
    assert all(next_key is None for _key, next_key in keys_seen(replica).values())

    key(primary, "rotate")
    key(replica, "add", key_file(primary, ".next"))
    give_next_key(arbiter, primary)
    arbiter.host.stop("arbiter")
    wait_for("it is missed", lambda: keys_seen(primary)[arbiter.name] == (None, None), 10)
    assert "%s is not connected" % arbiter.name in key(primary, "finish", status=1)
    key(primary, "finish", "--force")
    arbiter.host.start("arbiter")
    wait_for("all are connected again", lambda: all_connected(cluster), 20)
    for node in (replica, primary):
        done = cluster.mhactl("rebuild", "--node", node.name, "--watch", node=node, timeout_s=120)
        assert done.returncode == 0, done
        cluster.wait_in_sync(60)
        hand_over(cluster, node, node)
    assert cluster.judge() == []


@pytest.mark.full
def test_a_member_that_is_away_is_not_forgotten(cluster):
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter

    def leave(node):
        node.host.stop("arbiter")
        wait_for("it is missed", lambda: all(keys_seen(n)[node.name] == (None, None) for n in (primary, replica)), 10)

    # --force is for the one that is away, not for the last one that makes a quorum.
    leave(arbiter)
    key(primary, "rotate")
    assert "%s lacks the new key" % replica.name in key(primary, "finish", status=1)
    assert "quorum" in key(primary, "finish", "--force", status=1)
    arbiter.host.start("arbiter")
    wait_for("all are connected again", lambda: all_connected(cluster), 20)

    # It had dropped the old key before it went.
    key(replica, "add", key_file(primary, ".next"))
    give_next_key(arbiter, primary)
    key(arbiter, "finish")
    leave(arbiter)
    assert "may have dropped the old key" in key(primary, "cancel", status=1)
    assert "may have dropped the old key" in key(primary, "add", text="5a" * 32, status=1)
    key(primary, "add", key_file(replica, ".next"))  # the same one again
    arbiter.host.start("arbiter")
    wait_for("all are connected again", lambda: all_connected(cluster), 20)
    assert cluster.judge() == []


@pytest.mark.full
def test_files_that_were_moved_by_hand_cut_nobody_off(cluster):
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter
    key(primary, "rotate")
    new = read(key_file(primary, ".next"))
    give_next_key(arbiter, primary)

    # Copied with scp: the agent does not know of it, and may not be able to read it.
    shutil.copy(key_file(primary, ".next"), key_file(replica, ".next"))
    assert "mhactl key add %s`" % key_file(replica, ".next") in key(replica, "finish", status=1)
    assert read(key_file(replica)) == cluster.key
    key(replica, "add", key_file(replica, ".next"))

    # Tidied away once the others had it.
    os.remove(key_file(primary, ".next"))
    key(replica, "finish")
    key(arbiter, "finish")
    assert "is missing" in key(primary, "finish", status=1)
    key(primary, "add", key_file(replica))
    key(primary, "finish")
    assert read(key_file(primary)) == new and all_connected(cluster)
    assert cluster.judge() == []


@pytest.mark.full
def test_a_key_file_of_two_clusters_is_not_replaced(make_cluster):
    """Under whatever name the other one knows it."""
    cluster = make_cluster(full_key=True)
    cluster.begin(writer=False)
    arbiter = cluster.arbiter
    os.symlink(key_file(arbiter), key_file(arbiter, ".link"))
    conf = read(os.path.join(arbiter.host.dir, "etc/arbiter.conf"))
    shop = conf.split("clusters = (")[1].rsplit(");", 1)[0]
    rewrite(arbiter, shop, shop + "," + shop.replace('"shop"', '"blog"').replace("cluster.key", "cluster.key.link"), "etc/arbiter.conf")
    arbiter.host.stop("arbiter")
    arbiter.host.start("arbiter")
    wait_for("it answers", lambda: os.path.exists(arbiter.control) and cluster.status(arbiter), 20)
    assert "name one with --cluster" in key(arbiter, "rotate", status=1)
    assert 'also the key file of cluster "blog"' in key(arbiter, "rotate", "--cluster", "shop", status=1)


@pytest.mark.full
@pytest.mark.separate_users
def test_the_agents_user_cannot_lead_root_elsewhere(cluster):
    """The agent names its key file, here in a folder of its own user's."""
    primary = cluster.begin(writer=False)
    replica, uid = cluster.other(primary), cluster.run.users.agent
    host = replica.host
    own, closed = host.directory("own $(x); y", uid), host.directory("of-root", 0)
    path = host.file(own + "/cluster.key", cluster.key, uid, 0o600)
    other = host.file("of-root/other.key", "ab" * 32 + "\n", 0, 0o600)
    host.file("of-root/cluster.key", cluster.key, uid, 0o600)
    rewrite(replica, key_file(replica), path)
    restart(cluster, replica)

    def plant(link, target):
        os.symlink(target, link)
        os.lchown(link, uid, uid)

    assert " <%s\n" % shlex.quote(path + ".next") in key(replica, "rotate")
    assert os.stat(path + ".next").st_uid == uid
    key(replica, "cancel")
    plant(path + ".next", other)
    assert "Permission denied" in key(replica, "add", path + ".next", status=2)
    assert "Permission denied" in key(replica, "arbiter", path + ".next", status=2)
    assert "cannot be opened by the user" in key(replica, "finish", status=2)

    os.rename(own, own + ".before")
    plant(own, closed)
    assert "cannot be written by the user" in key(replica, "rotate", status=1)
    assert "Permission denied" in key(replica, "generate", "-o", own + "/new.key", status=2)
    host.file("of-root/cluster.key.next", "root's", 0, 0o600)
    assert "cannot be removed by the user" in key(replica, "cancel", status=1)
    assert sorted(os.listdir(closed)) == ["cluster.key", "cluster.key.next", "other.key"]

    os.remove(own)
    host.directory(own, 0)
    os.link(other, path)
    assert "does not contain the key that the running program uses" in key(replica, "arbiter", status=1)
