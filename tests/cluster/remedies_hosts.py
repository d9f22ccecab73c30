"""What `mhactl check` can find of members, their hosts and the virtual IP, and how it comes about: a part of remedies.py."""

import os
import re
import signal
import subprocess
import sys

from bed.host import REPOSITORY, Host, wait_for
from bed.paste import Operator
from bed.settings import VIP
from remedies import harm
from steps import rewrite


# ---- one program's key ----

def give_key(cluster, node, key):
    with open(os.path.join(node.host.dir, "etc/cluster.key"), "w") as f:
        f.write(key)
    node.host.stop(node.daemons[-1])
    node.host.start(node.daemons[-1])


@harm("own-key", asked="replica", quick=True)
def key_of_one(cluster, _primary, replica):
    """The one that is asked differs from all others."""
    give_key(cluster, replica, "%064x\n" % 7)


@harm("other-key", quick=True)
def key_of_another(cluster, _primary, _replica):
    give_key(cluster, cluster.arbiter, "%064x\n" % 7)
    return cluster.arbiter


def finish_rotation(cluster, asked, finding):
    node = cluster[finding["node"]]
    listed = cluster.mhactl(*finding["remedy"].partition("   ")[0].split()[1:], node=node).stdout
    for command in re.findall(r"(?m)^  ((?:ssh \w+ )?mhactl key .*)", listed):
        Operator(cluster, asked).run(node, command.replace(" <", " "))  # the hosts see each other's files


def rotate_key(cluster, asked, finding):
    finish_rotation(cluster, asked, dict(finding, node=asked.name))


@harm("arbiter-key", kinds=(), mend=rotate_key)
def full_key_on_the_arbiter(cluster, _primary, _replica):
    give_key(cluster, cluster.arbiter, cluster.key)
    return cluster.arbiter


@harm("key-rotation", kinds=(), mend=finish_rotation)
def new_key_on_one(cluster, _primary, replica):
    Operator(cluster, replica).run(replica, "mhactl key rotate")


def old_key_left_on_the_arbiter(cluster, primary, replica):
    new = os.path.join(replica.host.dir, "etc/cluster.key.next")
    for node, words in ((replica, "rotate"), (primary, "add " + new), (replica, "arbiter %s | ssh %s mhactl key add" % (new, cluster.arbiter.name)),
                        (primary, "finish"), (replica, "finish")):
        Operator(cluster, node).run(node, "mhactl key " + words)
    return cluster.arbiter


# ---- members ----

@harm("member-silent", quick=True)
def silent(cluster, _primary, _replica):
    cluster.arbiter.host.stop("arbiter")
    return cluster.arbiter


@harm("members-apart", mend=lambda cluster, _asked, _finding: cluster.switch.unblock())
def apart(cluster, _primary, replica):
    cluster.switch.block_all([(replica.host, cluster.arbiter.host), (cluster.arbiter.host, replica.host)])


@harm("settings-differ", quick=True)
def setting_of_one(_cluster, _primary, replica):
    rewrite(replica, 'profile = "lan"', 'election_ms = 1500;\nprofile = "lan"')
    replica.host.stop("agent")
    replica.host.start("agent")


def older_agent(node):
    """Its program, with another number in it: as long as the real one."""
    with open(os.path.join(REPOSITORY, "Makefile")) as f:
        version = re.search(r"(?m)^VERSION := (\S+)", f.read())[1].encode()
    path = node.host.program("mha4rdb-agent")
    with open(path, "rb") as f:
        program = f.read()
    with open(path + ".new", "wb") as f:
        f.write(re.sub(rb"(?<![0-9.])%s(?![0-9.])" % re.escape(version), re.sub(rb"\d", b"0", version), program))
    os.chmod(path + ".new", 0o755)
    os.rename(path + ".new", path)


def install_packages(cluster, _asked, finding):
    host = cluster[finding["node"]].host
    host.install(cluster.run.packages)
    host.stop("agent")
    host.start("agent")


@harm("program-older", kinds=("mariadb",), mend=install_packages)
def forgotten_in_an_upgrade(_cluster, _primary, replica):
    older_agent(replica)
    replica.host.stop("agent")
    replica.host.start("agent")


def ask_again(cluster, _asked, finding):
    """As is done after each remedy. What hung goes on."""
    cluster.arbiter.host.signal("arbiter", signal.SIGCONT)
    assert finding["remedy"].startswith("mhactl check   "), finding


@harm("member-not-checked", kinds=("mariadb",), mend=ask_again)
def checked_by_too_many(cluster, _primary, replica):
    """By monitoring, say, while one member hangs, and each check waits for that."""
    cluster.arbiter.host.signal("arbiter", signal.SIGSTOP)
    command = [cluster.run.program("mhactl"), "-s", replica.control, "check"]
    checks = [cluster.run.spawn(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for _ in range(17)]
    wait_for("the one too many is refused", lambda: any(check.poll() is not None for check in checks))


@harm("server-not-checked", kinds=("mariadb",), mend=ask_again)
def hanging_worker(_cluster, _primary, replica):
    for pid in replica.host.processes("mha4rdb-dbworker"):
        os.kill(pid, signal.SIGSTOP)


# ---- the virtual IP ----

@harm("vipd-missing", quick=True)
def no_vipd(_cluster, _primary, replica):
    replica.host.kill("vipd")


def hanging_vipd(_cluster, _primary, replica):
    """An agent that starts asks it something."""
    replica.host.signal("vipd", signal.SIGSTOP)
    replica.host.stop("agent")
    replica.host.start("agent")
    wait_for("its agent has noticed", lambda: "vipd does not answer" in replica.host.log("agent"), 20)


@harm("vip-prefix")
def prefix(_cluster, _primary, replica):
    rewrite(replica, VIP + "/32", VIP + "/24", "etc/vipd.conf")
    replica.host.stop("vipd")
    replica.host.start("vipd")


@harm("vip-trouble", asked="replica")
def link_down(_cluster, _primary, replica):
    replica.host.ip_batch("link set eth0 down\n")


@harm("vip-unreachable", mend=lambda cluster, _asked, _finding: cluster.switch.unblock())
def port_blocked(cluster, _primary, replica):
    cluster.switch.block_port(3306, [replica])


class Stranger:
    """A host that is no member, and has the virtual IP: as one that was cloned, or that somebody forgot."""

    def __init__(self, cluster):
        self.host = cluster.run.hosts.get("stranger") or Host(cluster.run, "stranger", 102, cluster.switch)
        self.host.run_command("sysctl", "-w", "net.ipv4.conf.eth0.arp_notify=1")
        self.host.ip_batch("address add %s/32 dev eth0\nlink set eth0 down\nlink set eth0 up\n" % VIP)


def take_the_address_away(cluster, _asked, finding):
    """Whose it is shows the hardware address in what was told."""
    mac = re.search(r"(?:[0-9a-f]{2}:){5}[0-9a-f]{2}", finding["problem"])[0]
    host, = (h for h in cluster.run.hosts.values() if h.mac == mac)
    host.ip_batch("address del %s/32 dev eth0\n" % VIP)


def end_vipds(cluster):
    """Nobody keeps the address any more."""
    for node in cluster.data:
        node.host.kill("vipd")
    wait_for("the address is gone", lambda: not any(cluster.has_vip(n) for n in cluster.data), 20)


@harm("vip-conflict", kinds=(), mend=take_the_address_away)
def address_taken(cluster, primary, _replica):
    Stranger(cluster)
    return primary


def follow_the_status(cluster, asked, finding):
    """It tells why the address is nowhere."""
    done = cluster.mhactl(*finding["remedy"].partition("   ")[0].split()[1:], node=asked)
    told = set(re.findall(r"(?m)^ *(\w+)(?::| .*  +\S.*) VIP: mha4rdb-vipd cannot be reached", done.stdout))
    assert told == set(cluster.data_names), done.stdout
    for name in told:
        cluster[name].host.start("vipd")


@harm("vip-nowhere", kinds=(), mend=follow_the_status)
def no_vipd_at_all(cluster, primary, _replica):
    end_vipds(cluster)
    return primary


def look_for_the_host(cluster, asked, finding):
    command = finding["remedy"].partition("   ")[0].split()
    take_the_address_away(cluster, asked, {"problem": asked.host.run_command(*command).stdout})


@harm("vip-foreign", kinds=(), mend=look_for_the_host, of_cluster=True)
def address_served_elsewhere(cluster, _primary, _replica):
    """By a host with a database server of its own, say."""
    end_vipds(cluster)
    stranger = Stranger(cluster).host
    cluster.run.spawn(stranger.enter(sys.executable, "-m", "http.server", "3306"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    for node in cluster.data:
        node.host.start("vipd")


def add_by_hand(node, interface="eth0", label=""):
    node.host.ip_batch("address add %s/32 dev %s%s\n" % (VIP, interface, label and " label " + label))


@harm("vip-twice", kinds=())
def added_while_vipd_hangs(_cluster, _primary, replica):
    """One that runs takes it off at once."""
    replica.host.signal("vipd", signal.SIGSTOP)
    add_by_hand(replica, label="eth0:1")


def on_an_interface_of_its_own(_cluster, _primary, replica):
    """As by keepalived's use_vmac. vipd takes an interface's only address for the host's own, leaves it alone, and would not start again."""
    replica.host.ip_batch("link add vrrp.51 type veth peer name vrrp.peer\nlink set vrrp.peer up\nlink set vrrp.51 up\n")
    add_by_hand(replica, "vrrp.51")


@harm("vip-astray", kinds=())
def added_before_the_primary_takes_it(cluster, primary, replica):
    """The primary's vipd does not fight for an address that another host answers for."""
    end_vipds(cluster)
    add_by_hand(replica)
    primary.host.start("vipd")


# ---- hosts: in a cluster with clocks and disks of its own ----

@harm("clock", kinds=())
def wrong_clock(_cluster, _primary, replica):
    replica.clock.jump(7200)


@harm("disk", kinds=(), mend=lambda cluster, _asked, finding: cluster[finding["node"]].disk.make_room())
def little_room(_cluster, _primary, replica):
    replica.disk.leave(32 << 20)
