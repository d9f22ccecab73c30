"""`mhactl vip set` on real servers, with a watcher for each address. tests/machines/test_vip.py has it under systemd."""

import contextlib
import copy
import os
import pathlib
import shutil
import socket
import sys

import pytest

from bed import cluster as clusters
from bed import wire
from bed.host import wait_for
from bed.settings import NETWORK, VIP
from steps import rewrite
from test_hooks import add_hooks, wait_told
from test_regular_check import member, wait_everywhere, wait_green

NEW, THIRD = NETWORK + "50", NETWORK + "60"
FILES = ("etc/agent.conf", "etc/vipd.conf")
# The file `hold` keeps a host between its two addresses: its files have the new one, and its vipd the old.
SYSTEMCTL = """#!{python}
import os, socket, time
while os.path.exists("{dir}/hold"):
    time.sleep(0.01)
for verb in (b"stop", b"start"):
    with socket.socket(socket.AF_UNIX) as hostd:
        hostd.connect("{dir}/ctl")
        hostd.sendall(verb + b" vipd\\n")
        assert hostd.recv(100).startswith(b"ok")
"""


def define_editor(node, folder="etc"):
    """What mha4rdb-vip.socket does."""
    host = node.host
    tools, path = host.dir + "/tools", host.dir + "/vip.sock"
    host.service("editor", [sys.executable, os.path.join(clusters.HERE, "spawner.py"), "--packets", path, host.program("mhactl"), "vip", "serve",
                            "--directory", host.dir + "/" + folder], env={"PATH": tools + ":" + os.path.dirname(host.program("mha4rdb-vipd"))})
    return path


def add_editor(node):
    node.host.directory("tools", 0)
    node.host.file("tools/systemctl", SYSTEMCTL.format(python=sys.executable, dir=node.host.dir), mode=0o755)
    node.helpers.append("editor")
    rewrite(node, "vip = {", 'vip = { change_socket = "%s";' % define_editor(node))


@pytest.fixture
def begin(make_cluster, monkeypatch):
    """Afterwards the bed looks for the primary at `ends_at`. cluster.old has the watcher of the first address."""
    def start(ends_at=NEW, hooks=False, **options):
        cluster = make_cluster(**options)
        for node in cluster.data:
            add_editor(node)
            if hooks:
                add_hooks(cluster, node)
        primary = cluster.begin()
        old = cluster.old = copy.copy(cluster)
        if ends_at != VIP:
            cluster.vip = old.vip = ends_at
            with monkeypatch.context() as patch:  # the first watcher alone tries to write
                patch.setattr(cluster, "port", 1)
                patch.setattr(cluster, "pace_ms", 10000)
                cluster.watch_notes += ".new"
                cluster.start_watch()
            tell = cluster._tell_watch
            cluster._tell_watch = lambda *words: (tell(*words), old._tell_watch(*words))
        return cluster, primary, cluster.others(primary)[0]
    return start


def files(node):
    return [pathlib.Path(node.host.dir, name).read_text() for name in FILES]


def names(node, address):
    return '"%s"' % address in files(node)[0] and '"%s/32"' % address in files(node)[1]


def vip_set(cluster, node, address=NEW):
    result = cluster.mhactl("vip", "set", address, node=node)
    assert result.returncode == 0, result.stderr
    return result.stdout


def end_at_new(cluster):
    wait_everywhere(cluster, "all have changed over", lambda s: s["vip"]["address"] == NEW and not s["vip"]["change"], 70)
    assert all(names(node, NEW) for node in cluster.data)
    cluster.wait_in_sync(120)
    cluster.stop_writer()
    cluster.start_writer(address=NEW, keys_above=10**7)
    assert cluster.old.sights().holder() == []
    assert cluster.old.harm() == [] and cluster.harm() == []


@pytest.mark.parametrize("kind", ["mariadb"] + [pytest.param(kind, marks=pytest.mark.full) for kind in ("mysql", "postgresql")])
def test_the_address_changes_within_the_epoch(begin, kind):
    cluster, primary, replica = begin(kind=kind)
    before, texts = cluster.status(primary)["primary"], [files(node) for node in cluster.data]
    with contextlib.closing(wire.socket_in(cluster.client.pid, socket.AF_INET, socket.SOCK_STREAM)) as idle:
        idle.settimeout(5)
        idle.connect((VIP, cluster.port))
        assert vip_set(cluster, replica) == "the virtual IP is %s, held by %s\n" % (NEW, primary.name)
        assert cluster.primary() is primary
        with pytest.raises(ConnectionResetError):
            while idle.recv(1000):
                pass
    assert [files(node) for node in cluster.data] == [[text.replace(VIP, NEW) for text in both] for both in texts]
    vip_set(cluster, primary)
    assert len(cluster.sights().holdings()[primary.name]) == 1, "setting it again disturbs nobody"
    assert cluster.status(primary)["primary"]["epoch"] == before["epoch"]
    assert cluster.mhactl("check", node=primary).returncode == 0
    primary.host.kill("agent")
    assert cluster.wait_primary(but=primary) is replica
    primary.host.start("agent")
    end_at_new(cluster)


@pytest.mark.full
def test_refusals_change_nothing(begin):
    cluster, primary, replica = begin(ends_at=VIP, profile="wan")
    texts = [files(node) for node in cluster.data]

    def refused(address, why, status=1):
        result = cluster.mhactl("vip", "set", address, node=replica)
        assert result.returncode == status and why in result.stderr, result.stderr

    primary.host.ip_batch("address add 198.51.100.1/24 dev eth0\n")
    cluster.arbiter.host.ip_batch("address add %s74/24 dev eth0\n" % NETWORK)
    replica.host.ip_batch("address add {0}70/32 dev lo\nroute add 203.0.113.0/24 via {0}71\n"
                          "route add 203.0.113.0/24 table 7 nexthop via {0}72 nexthop via {0}73\n".format(NETWORK))
    refused(cluster.client.address, "is in use")
    refused(NETWORK + "74", "is in use")
    refused(cluster.arbiter.host.address, "the address of the member arb")
    refused(NETWORK + "70", "own address, on lo")
    for number in ("71", "73"):
        refused(NETWORK + number, "%s: %s is a gateway" % (replica.name, NETWORK + number))
    refused("198.51.100.50", "changed:\n  %s: 198.51.100.50 is not in a subnet" % replica.name)
    refused(NETWORK + "255", "broadcast")
    refused(NEW + "/24", "has a prefix length", 2)
    refused(NETWORK + "050", "not an IP address", 2)
    rewrite(replica, "peer_user", "peer_usr", FILES[1])
    refused(NEW, "peer_usr")
    rewrite(replica, "peer_usr", "peer_user", FILES[1])
    replica.host.kill("editor")
    refused(NEW, "systemctl restart mha4rdb-vipd")
    shutil.copytree(replica.host.dir + "/etc", replica.host.dir + "/another")  # as of another cluster on this host
    path = define_editor(replica, "another")
    os.unlink(path)
    replica.host.start("editor")
    wait_for("the editor listens", lambda: os.path.exists(path))
    refused(NEW, "another/agent.conf can be edited")
    for name in FILES:
        rewrite(primary, VIP, THIRD, name)
    refused(VIP, "write it into vipd.conf")
    for name in FILES:
        rewrite(primary, THIRD, VIP, name)
    assert cluster.mhactl("pause", node=primary).returncode == 0
    refused(NEW, "mhactl resume")
    assert [files(node) for node in cluster.data] == texts
    assert cluster.status(primary)["vip"] == {"address": VIP, "holder": primary.name, "change": None, "additional": [], "readers": []}
    assert len(cluster.sights().holdings()[primary.name]) == 1


@pytest.mark.full
@pytest.mark.parametrize("fault", ["power", "agent"])
def test_the_primary_fails_between_the_addresses(begin, fault):
    cluster, primary, replica = begin()
    cluster.wait_feature_level(5, 60)
    hold = primary.host.file("hold", "")
    command = cluster.run.spawn([replica.host.program("mhactl"), "-s", replica.control, "vip", "set", NEW])
    wait_for("the primary's files are saved", lambda: names(primary, NEW))
    if fault == "power":
        primary.power_off()
        rewrite(primary, NEW, VIP)  # as if between the two files
    else:
        primary.host.kill("agent")
    assert command.wait(60) == 0 and cluster.wait_primary() is replica
    if fault == "power":
        primary.power_on()
    else:
        primary.host.start("agent")
    os.unlink(hold)
    end_at_new(cluster)


@pytest.mark.full
def test_a_host_that_was_away_follows_or_says_why_not(begin):
    cluster, primary, replica = begin()
    cluster.wait_feature_level(5, 60)
    replica.host.stop("agent")
    wait_for("it is missed", lambda: not member(cluster.status(primary), replica)["reachable"])
    for address in (THIRD, NEW):
        assert replica.name + " is unreachable" in vip_set(cluster, primary, address)
    assert "to %s, waiting for %s" % (NEW, replica.name) in cluster.mhactl("status", node=primary).stdout
    replica.host.ip_batch("route add 203.0.113.0/24 via %s\n" % NEW)
    replica.host.start("agent")
    why = "cannot change to {0}: {0} is a gateway".format(NEW)
    for status in wait_everywhere(cluster, "the cause shows", lambda s: why in member(s, replica)["health"], 30):
        assert status["serving"] and not status["redundant"] and status["vip"]["address"] == NEW
    cluster.wait_in_sync()
    for verb in ("check", "switchover"):
        result = cluster.mhactl(verb, node=replica)
        assert result.returncode == 1 and why in result.stdout + result.stderr
        assert VIP + " cannot be reached" not in result.stdout
    assert names(replica, VIP)
    replica.host.ip_batch("route del 203.0.113.0/24\n")
    end_at_new(cluster)


@pytest.mark.full
def test_files_that_are_edited_afterwards_count(begin):
    cluster, primary, replica = begin()
    vip_set(cluster, primary)
    replica.host.stop("agent")
    replica.host.stop("vipd")
    for name in FILES:
        rewrite(replica, NEW, VIP, name)
    replica.start()
    for status in wait_everywhere(cluster, "it is back", lambda s: s["serving"] and VIP in member(s, replica)["health"], 30):
        assert (status["vip"]["address"], status["vip"]["holder"]) == (NEW, primary.name)
        assert not status["redundant"]
    assert names(replica, VIP) and cluster.mhactl("check", node=primary).returncode == 1
    vip_set(cluster, primary)
    wait_green(cluster, 30)
    end_at_new(cluster)


@pytest.mark.full
def test_a_vipd_that_is_not_restarted_keeps_the_old_address(begin):
    """As where it runs under another unit, for which `systemctl try-restart` succeeds and does nothing."""
    cluster, primary, _replica = begin(profile="wan")
    for node in cluster.data:
        rewrite(node, '(b"stop", b"start")', "[]", "tools/systemctl")
    result = cluster.mhactl("vip", "set", NEW, node=primary)
    assert result.returncode == 1 and "clients connect to " + VIP in result.stderr, result.stderr
    cluster.wait_acknowledged(wire.now_ns())
    for node in cluster.data:
        rewrite(node, "[]", '(b"stop", b"start")', "tools/systemctl")
    end_at_new(cluster)


@pytest.mark.full
def test_there_and_back_on_three_hosts(begin):
    cluster, primary, away = begin(data=("db1", "db2", "db3"), arbiter=None, hooks=True, profile="wan")
    primary.host.start("hooks")
    epoch = cluster.status(primary)["primary"]["epoch"]
    vip_set(cluster, away)
    away.host.stop("agent")
    away.host.kill("editor")  # it needs none, as it ends at the address that it has
    wait_for("it is missed", lambda: not member(cluster.status(primary), away)["reachable"])
    for address in (VIP, NEW):
        assert vip_set(cluster, primary, address).startswith("the virtual IP is %s, held by %s;" % (address, primary.name))
    away.host.start("agent")
    wait_green(cluster, 30)
    assert cluster.status(primary)["primary"]["epoch"] == epoch and os.listdir(primary.host.dir + "/told") == []
    result = cluster.mhactl("switchover", node=primary)
    assert result.returncode == 0, result
    wait_told(primary, "may-we", ["from %s to %s" % (primary.name, cluster.wait_primary().name)])
    end_at_new(cluster)


@pytest.mark.full
def test_without_a_primary(begin):
    cluster, primary, replica = begin()
    assert cluster.mhactl("priority", replica.name, "never", node=primary).returncode == 0
    primary.power_off()
    wait_for("the other one leads", lambda: cluster.status(replica)["leader"] == replica.name and not cluster.status(replica)["vip"]["holder"])
    assert "held by nobody" in vip_set(cluster, replica)
    primary.power_on()
    end_at_new(cluster)
