"""Clusters join and leave an arbiter that keeps running for the others."""

import json
import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

from hosts import join_line
from machines import HERE, wait_for

CONF = "/etc/mha4rdb/arbiter.conf"
RELEASED = os.path.join(HERE, "../../build/releases/3af9eec/build/release/mha4rdb-arbiter")


def new_cluster(hosts, name, number):
    host = hosts.add("db%d" % number, "mariadb", number)
    host.shell("mhactl setup --cluster %s --vip 192.0.2.%d" % (name, number + 30))
    return host


def invitation(host):
    return join_line(host.shell("mhactl invite --arbiter"))


def refused(host, command, said):
    def files():
        return host.shell("find /etc/mha4rdb -type f -not -name .lock | sort | xargs cat | md5sum")
    before, result = files(), host.try_("sh", "-c", command)
    assert result.returncode == 1 and said in result.stdout, result.stdout
    assert files() == before


def connections(arb, *others):
    return [sorted(line.split()[2:] for line in arb.shell("ss -Htnp state established dst " + host.address).splitlines()) for host in others]


def is_led(arb, cluster):
    return json.loads(arb.try_("sh", "-c", "mhactl -o json status --cluster %s 2>/dev/null" % cluster).stdout or "{}").get("leader")


def test_clusters_join_and_leave(hosts):
    db1, db2, arb = hosts.cluster("mariadb")
    blog, wiki = new_cluster(hosts, "blog", 21), new_cluster(hosts, "shop", 22)
    before = connections(arb, db1, db2)
    assert all(before)
    refused(arb, invitation(wiki), 'another cluster named "shop"')
    wiki.shell("mhactl leave; mhactl setup --cluster wiki --vip 192.0.2.52")
    lines = [invitation(blog), invitation(wiki)]

    good = arb.read(CONF)
    arb.write(CONF, good + "colour = 1;\n")
    refused(arb, lines[0], '"colour" is not a known setting')
    refused(arb, "systemctl reload mha4rdb-arbiter", "failed")
    assert '"colour"' in db1.shell("mhactl check")
    arb.write(CONF, "\ufeff" + good.replace("\n", "\r\n").rstrip())
    arb.shell("systemctl reload mha4rdb-arbiter")

    with ThreadPoolExecutor() as pool:
        print(*pool.map(arb.shell, lines))
    assert "3 running, 3 connected" in arb.shell("mhactl check")
    refused(arb, "mhactl leave", "--cluster NAME")
    refused(arb, "mhactl leave --cluster blog", "member remove arb")
    refused(arb, "mhactl leave --cluster shop --removed", "still votes")
    refused(arb, "mhactl leave --cluster shoe --removed", "no cluster")
    refused(arb, "mhactl leave --cluster .. --removed", "cannot be the name")
    blog.shell("mhactl member remove arb")
    print(arb.shell("mhactl leave --cluster blog --dry-run; mhactl leave --cluster blog"))
    hosts.destroy(wiki)
    arb.shell("mhactl leave --cluster wiki --removed")
    assert arb.shell("ls /etc/mha4rdb; ls /var/lib/mha4rdb/arbiter").split() == ["arbiter.conf", "shop.key", "shop"]
    assert connections(arb, db1, db2) == before
    hosts.assert_nothing_lost()

    db1.shell("mhactl member remove arb")
    assert arb.shell("mhactl leave >/dev/null; ls /etc/mha4rdb; ls /var/lib/mha4rdb/arbiter; ! systemctl -q is-active mha4rdb-arbiter") == ""


def test_beside_an_agent_and_from_an_old_arbiter(hosts):
    both, blog, wiki = (new_cluster(hosts, name, number) for name, number in (("shop", 20), ("blog", 21), ("wiki", 22)))
    both.shell("apt-get install -q -y mha4rdb-arbiter; mv /usr/sbin/mha4rdb-arbiter /root")
    shutil.copy(RELEASED, both.root + "/usr/sbin")
    # It is too old for an arbiter's key, and a key file that is there already stays.
    both.shell("echo %s | install -m 640 -g mha4rdb /dev/stdin /etc/mha4rdb/blog.key" % blog.shell("cat /etc/mha4rdb/blog.key").strip())
    both.shell(invitation(blog))
    both.shell("mv /root/mha4rdb-arbiter /usr/sbin")
    refused(both, "mha4rdb-arbiter -r", "too old")
    assert "too old to reload" in both.shell(invitation(wiki))
    wait_for("both are back", lambda: is_led(both, "blog") and is_led(both, "wiki"), 30)

    blog.shell("mhactl member remove db20")
    both.shell("mhactl leave --cluster blog; mhactl status")
    before = connections(both, wiki)
    both.shell("mhactl leave --cluster shop; systemctl is-active mha4rdb-nodes.path; systemctl reload mha4rdb-arbiter")
    assert both.sql("SELECT @@read_only") == "0" and is_led(both, "wiki") and connections(both, wiki) == before


def test_the_ten_thousandth_cluster(hosts):
    blog, arb = new_cluster(hosts, "blog", 21), hosts.add("arb")
    entry = ('{ cluster = "c%d"; node = "arb"; key_file = "/etc/mha4rdb/all.key"; nodes = ( { name = "a"; address = "127.0.0.1:1"; }, '
             '{ name = "b"; address = "127.0.0.1:2"; }, { name = "arb"; address = "127.0.0.1:7420"; arbiter = true; } ); }')
    arb.write(CONF, 'listen = "0.0.0.0:7420";\nclusters = (\n%s\n);\n' % ",\n".join(entry % i for i in range(10000)))
    # On the overlay each store takes two descriptors, and this machine may allow no more than 20,000.
    arb.shell("mount -t tmpfs -o uid=mha4rdb,gid=mha4rdb stores /var/lib/mha4rdb/arbiter")
    arb.shell("mhactl key generate -o /etc/mha4rdb/all.key; systemctl enable --now --no-block mha4rdb-arbiter")
    wait_for("it has started", lambda: not arb.try_("systemctl", "is-active", "mha4rdb-arbiter").returncode, 600, 2)
    line = invitation(blog)
    refused(arb, line, "at most 10000 clusters")
    for command in ("mhactl leave --cluster c5000", line, "mhactl member save", "systemctl reload mha4rdb-arbiter"):
        begun = time.monotonic()
        arb.shell("timeout 60 " + command)
        print("%s: %.1f s" % (command[:20], time.monotonic() - begun))
    assert "10000 of 10000" in arb.shell("systemctl status -n 0 mha4rdb-arbiter") and is_led(arb, "blog")
