"""Members that are replaced, a cluster that grows and shrinks, and host names: by commands alone, while a client writes."""

import re
import time

import pytest

import systems
from hosts import SERVERS, join_line
from machines import wait_for


def join(inviter, host, invite="", options=""):
    began = time.monotonic()
    print(host.shell("%s %s 2>&1" % (join_line(inviter.shell("mhactl invite " + invite)), options)))
    print("invite %s: %s joined in %.1f s" % (invite, host.name, time.monotonic() - began))
    assert "refused" not in inviter.shell("mhactl status --redundant")


def fails(host, command):
    done = host.try_("sh", "-c", command + " 2>&1")
    print(done.stdout)
    assert done.returncode == 1
    return done.stdout


def in_file(host):
    text = host.read("/etc/mha4rdb/%s.conf" % ("agent" if host.server else "arbiter"))
    return dict(re.findall(r'^\s*\{ name = "(.*?)"; +address = "(.*?):7420"', text, re.M))


def wait_for_files(*members, by_name=False):
    wanted = {host.name: host.name if by_name else host.address for host in members}
    for host in members:
        wait_for("%s's file lists %s" % (host.name, wanted), lambda: in_file(host) == wanted, 30, 0.5)
        host.shell("runuser -u mha4rdb -- mha4rdb-%s -t" % ("agent" if host.server else "arbiter"))


def remembers(host, name):
    where = "pg_replication_slots WHERE slot_name" if host.server == "postgresql" else "mysql.user WHERE User"
    return host.sql("SELECT count(*) FROM %s = 'mha4rdb_%s'" % (where, name)) != "0"


def wait_forgotten(name, *members):
    wait_for("the account or slot of %s is gone" % name, lambda: not any(remembers(host, name) for host in members), 30, 0.5)


def undisturbed(primary):
    return primary.status()["primary"]["epoch"], primary.shell("systemctl show -p MainPID mha4rdb-agent")


def block(host, port):
    systems.sh("nsenter", "-n", "-t", str(host.pid()), "nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; "
               "add rule inet wall in tcp dport %d drop" % port)


def unblock(host):
    systems.sh("nsenter", "-n", "-t", str(host.pid()), "nft", "delete table inet wall")


@pytest.mark.parametrize("server", SERVERS)
def test_growing_and_shrinking(hosts, server):
    db1, db2, arb = hosts.cluster(server)
    before = undisturbed(db1)
    db3 = hosts.add("db3", server)
    join(db2, db3, "--replace arb")
    arb.shell("mhactl leave")
    wait_for_files(db1, db2, db3)

    assert "mhactl switchover" in fails(db2, "mhactl invite --arbiter --replace db1")
    assert remembers(db1, "db2")
    join(db1, arb, "--arbiter --replace db2")  # which is in the sync set
    wait_forgotten("db2", db1, db3)
    db2.shell("mhactl leave")
    wait_for_files(db1, db3, arb)
    assert undisturbed(db1) == before
    print("gaps in the writes:", hosts.writes().gaps(300))
    db1.power_off()
    hosts.assert_nothing_lost()


@pytest.mark.parametrize("server", SERVERS)
def test_dead_hosts(hosts, server):
    db1, db2, arb = hosts.cluster(server)
    before = undisturbed(db1)
    new_arb = hosts.add("arb", None, 23)
    assert "running at 192.0.2.13" in fails(new_arb, join_line(db1.shell("mhactl invite --arbiter")))
    hosts.destroy(arb)
    new_db2 = hosts.add("db2", server, 22)
    wait_for("the arbiter is missed", lambda: db1.try_("mhactl", "status", "--redundant").returncode, 30, 0.5)
    join(db1, new_arb, "--arbiter")

    db2.shell("systemctl stop mha4rdb-agent")
    assert "still running at 192.0.2.12" in fails(new_db2, join_line(db1.shell("mhactl invite --replace db2")))
    db2.power_off()
    join(db1, new_db2, "--replace db2")
    db2.boot()
    wait_for("the old host says what to do", lambda: "mhactl leave" in db2.try_("mhactl", "status").stdout, 60, 0.5)
    assert "no longer a member" in fails(db2, "mhactl check")
    assert "member replace" not in db1.shell("mhactl status --redundant")
    db2.shell("mhactl leave")
    hosts.destroy(db2)
    wait_for_files(db1, new_db2, new_arb)
    assert undisturbed(db1) == before

    hosts.destroy(db1)  # the primary, by another name at the same address
    db3 = hosts.add("db3", server, 11)
    hosts.assert_nothing_lost()
    join(new_db2, db3, "--replace db1")
    wait_for_files(new_db2, db3, new_arb)
    wait_forgotten("db1", new_db2, db3)
    hosts.assert_nothing_lost()


def test_two_voters(hosts):
    db1, db2, arb = hosts.cluster("mariadb")
    db1.shell("mhactl member remove arb")
    assert re.search(r"only two members vote.*\n +mhactl invite --arbiter\n", db1.shell("mhactl check"))
    hosts.destroy(arb)
    arb = hosts.add("arb", None, 23)
    arb.shell(join_line(db1.shell("mhactl invite --arbiter")))
    wait_for_files(db1, db2, arb)
    assert "two members" not in db1.shell("mhactl check")
    hosts.assert_nothing_lost()


def test_a_join_that_a_firewall_interrupts(hosts):
    db1, db2, arb = hosts.cluster("mariadb")
    db3 = hosts.add("db3", "mariadb")
    for donor in db1, db2:
        block(donor, 7421)
    assert re.search("copy of the data failed: .*:7421 .*firewall", fails(db3, join_line(db1.shell("mhactl invite --replace arb"))))
    wait_for_files(db1, db2, db3, arb)
    for donor in db1, db2:
        unblock(donor)
    join(db2, db3, "--replace arb")
    wait_for_files(db1, db2, db3)
    hosts.assert_nothing_lost()


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_another_subnet(hosts, server):
    db1, db2, arb = hosts.cluster(server)
    hosts.destroy(db2)
    db3 = hosts.add("db3", server)
    db3.shell("ip address flush dev eth0; ip address add 198.51.100.14/24 dev eth0; ip route add 192.0.2.0/24 dev eth0")
    for host in db1, arb:
        host.shell("ip route add 198.51.100.0/24 dev eth0")
    line = "timeout 150 " + join_line(db1.shell("mhactl invite --replace db2"))
    cause = 'no pg_hba.conf entry for host "198.51.100.14"' if server == "postgresql" else "(198.51.100.14/24) is in another subnet"
    assert cause in fails(db3, line)
    if server == "postgresql":
        db1.shell("sed -i '/mha4rdb/s,samenet,all,' " + db1.sql("SHOW hba_file"))
        db1.sql("SELECT pg_reload_conf()")
    else:
        wait_forgotten("db2", db1)  # or its account is listed, and gone before its turn
        granted = "SELECT Repl_slave_priv FROM mysql.user WHERE User = 'mha4rdb_db3'"
        wait_for("db3 has an account to rename", lambda: db1.sql(granted) == "Y", 30, 0.5)
        for user in db1.sql("SELECT User FROM mysql.user WHERE Host = '192.0.2.%'").split():
            db1.sql("SET SESSION sql_log_bin = 0; RENAME USER {0}@'192.0.2.%' TO {0}@'%'".format(user))
    print(db3.shell(line))
    db1.shell("mhactl status --redundant")
    hosts.assert_nothing_lost()


def test_host_names(hosts):
    """Each host's own name is 127.0.1.1 there."""
    db1, db2, arb = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb"), hosts.add("arb")
    db1.create_application()
    hosts.set_up(db1)
    db1.shell("sed -i 's/192.0.2.11/db1/' /etc/mha4rdb/agent.conf; systemctl restart mha4rdb-agent")
    db1.write("/etc/mha4rdb/gate.conf", 'listeners = ( { listen = "db1:8008"; } );\n')
    db1.shell("systemctl start mha4rdb-gate")
    hosts.start_application()
    line = join_line(db1.shell("mhactl invite --arbiter"))
    assert line.startswith("mhactl join db1 ")
    arb.shell(line + " --address arb")
    arb.shell("sed -i 's/0.0.0.0:/arb:/' /etc/mha4rdb/arbiter.conf; systemctl restart mha4rdb-arbiter")
    join(db1, db2, options="--address db2")  # with a copy from db1:7421
    wait_for_files(db1, db2, arb, by_name=True)
    assert 'host = "db1"' in db1.read("/etc/mha4rdb/agent.conf")
    hosts.on_client("curl", "-fsS", "--noproxy", "*", "http://192.0.2.11:8008/primary")
    db1.shell("mhactl check; mhactl switchover")
    hosts.wait_redundant()

    block(db1, 7420)
    wait_for("db1 says why it hears nothing", lambda: "none of them can connect to it at db1:7420" in db1.try_("mhactl", "status").stdout, 30, 0.5)
    for host in db1, db2:
        assert "db2 has no connection to db1 at db1:7420" in fails(host, "mhactl check")
    hosts.assert_nothing_lost()
