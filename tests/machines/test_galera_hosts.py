"""Galera by mhactl setup, join and leave, and what systemd and Debian's scripts do to its members."""

from certificates import CA, OwnCa, assert_verified, presented, renew, spread_new_ca, start_verifying
from hosts import join_line
from machines import VIP, wait_for
from test_from_backup import FROM, REPOSITORY, TOOLS, hand_backups, refused

SETUP = "mhactl setup --cluster shop --vip " + VIP
GARBD = "apt-get install -q -y galera-arbitrator-4"
OWN_OPTIONS = """[galera]
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_name = "MariaDB Galera Cluster"
wsrep_cluster_address = gcomm://%s
wsrep_node_address = %s
wsrep_provider_options = "gcache.size=32M"
binlog_format = row
bind-address = 0.0.0.0
"""


def wsrep(host, name):
    """Empty while its server does not answer."""
    return host.try_("timeout", "20", "mariadb", "-NBe", "SHOW STATUS LIKE 'wsrep_%s'" % name).stdout.partition("\t")[2].strip()


def wait_component(servers, size):
    wait_for("Galera has %d members" % size,
             lambda: all(wsrep(h, "cluster_size") == str(size) and wsrep(h, "local_state_comment") == "Synced" for h in servers), 300, 1)


def invitation(inviter, host):
    return join_line(inviter.shell("mhactl invite" + ("" if host.server else " --arbiter")))


def join(inviter, host):
    said = host.shell(invitation(inviter, host))
    print(said)
    return " ".join(said.split())


def assert_whole(hosts, servers, size):
    wait_component(servers, size)
    hosts.wait_redundant()
    hosts.assert_nothing_lost()
    acknowledged = hosts.writes().keys
    for host in servers:
        assert acknowledged <= {int(k) for k in host.sql("SET wsrep_sync_wait = 1; SELECT k FROM writes", "shop").split()}


def cut_power(*machines):
    for host in machines:
        host.power_off()
    for host in machines:
        host.boot()


def assert_standalone(host):
    assert host.sql("SELECT @@global.wsrep_on, @@read_only, COUNT(*) FROM mysql.user WHERE User = 'mha4rdb'").split() == ["0", "0", "0"]
    assert int(host.sql("SELECT COUNT(*) FROM shop.writes"))
    assert "mha4rdb" not in host.shell("systemctl cat mariadb; find /etc/mha4rdb -type f")


def operators_cluster(hosts, *names):
    """As Debian's 60-galera.cnf suggests: copies by rsync, and no binary log."""
    servers = [hosts.add(name, "mariadb") for name in names]
    for host in servers:
        host.write("/etc/mysql/mariadb.conf.d/60-galera.cnf", OWN_OPTIONS % (",".join(h.address for h in servers), host.address))
        host.shell("galera_new_cluster" if host is servers[0] else "systemctl restart mariadb")
    servers[0].create_application()
    wait_component(servers, len(servers))
    return servers


def test_galera_on_three_new_hosts(hosts):
    db1, db2, db3 = servers = [hosts.add(name, "mariadb") for name in ("db1", "db2", "db3")]
    db1.create_application()
    print(db1.shell(SETUP + " --galera"))
    assert "nothing was changed" in db1.shell(SETUP + " --galera")
    hosts.start_application()
    join(db1, db2)
    assert "auto_increment" not in join(db2, db3)
    assert_whole(hosts, servers, 3)
    print(db1.shell("mhactl status; mhactl check"))
    assert "socket.ssl = YES" in db3.sql("SELECT @@wsrep_provider_options")
    assert "openssl-listen" in db3.shell("journalctl -u mariadb")
    history = wsrep(db1, "cluster_state_uuid")

    cut_power(*servers)
    assert_whole(hosts, servers, 3)
    host = hosts.primary()
    host.shell("echo 10.5.0-MariaDB >/var/lib/mysql/mysql_upgrade_info")
    host.shut_down()
    host.boot()
    assert_whole(hosts, servers, 3)
    wait_for("Debian upgrades the system tables", lambda: "10.5.0" not in host.shell("cat /var/lib/mysql/*_upgrade_info"), 180, 1)

    writer = hosts.primary()
    for node, command in ((host, "galera_new_cluster"), (host, "apt-get install -q -y --reinstall mariadb-server"),
                          (writer, "systemctl restart mariadb")):
        before = wsrep(node, "gcomm_uuid")
        node.shell(command)
        assert_whole(hosts, servers, 3)
        assert wsrep(node, "gcomm_uuid") != before and wsrep(node, "cluster_state_uuid") == history, command


def test_galera_with_garbd_and_hosts_that_leave(hosts):
    db1, db2, arb = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb"), hosts.add("arb")
    db1.shell(SETUP + " --galera")
    db1.create_application()
    hosts.start_application()
    assert "apt install galera-arbitrator-4" in refused(arb, invitation(db1, arb))
    arb.shell(GARBD)
    join(db1, arb)
    assert wsrep(db1, "cluster_size") == "1"
    join(db1, db2)
    assert_whole(hosts, [db1, db2], 3)

    db1.power_off()
    hosts.assert_nothing_lost()
    db1.boot()
    assert_whole(hosts, [db1, db2], 3)

    db1.shut_down()
    db2.shut_down()
    wait_for("garbd gives up its component", lambda: "garbd is alone" in arb.shell("journalctl -u mha4rdb-garbd@shop"), 60, 1)
    db1.boot()
    db2.boot()
    assert_whole(hosts, [db1, db2], 3)

    print(db2.shell("mhactl leave"))
    assert_standalone(db2)
    hosts.assert_nothing_lost()
    assert "data of its own" in refused(db2, invitation(db1, db2))
    db2.sql("DROP DATABASE shop")  # InnoDB still has its position in the cluster's history
    join(db1, db2)
    assert_whole(hosts, [db1, db2], 3)

    db2.shell("mhactl leave")
    db1.shell("mhactl member remove arb")
    arb.shell("mhactl leave")
    assert not arb.shell("ls /etc/mha4rdb; pgrep garbd || :")
    hosts.assert_nothing_lost()
    db1.shell("systemctl stop mha4rdb-agent; systemctl kill --signal=KILL mariadb; systemctl stop mariadb; mhactl leave --removed")
    cut_power(db1)
    assert_standalone(db1)
    assert hosts.writes().keys <= {int(k) for k in db1.sql("SELECT k FROM shop.writes").split()}


def copy_whole(hosts, servers):
    """The one that does not write gets a whole copy, and then the virtual IP."""
    other = next(host for host in servers if host is not hosts.primary())
    print(other.shell("mhactl rebuild --node %s --watch" % other.name))
    assert_whole(hosts, servers, 3)
    other.shell("mhactl switchover")
    assert hosts.wait_redundant() is other
    assert_verified(hosts, other.outside(CA))


def galera_with_garbd(hosts, options="", ca=None):
    db1, db2, arb = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb"), hosts.add("arb")
    db1.create_application()
    arb.shell(GARBD)
    hosts.set_up(db1, db2, arb, options="--galera --vip " + VIP + options + (ca.give_key(db1) if ca else ""))
    hosts.start_application()
    assert_whole(hosts, [db1, db2], 3)
    return db1, db2, arb


def test_galera_certificates_are_verified_and_replaced(hosts):
    db1, db2, arb = galera_with_garbd(hosts)
    assert_verified(hosts, db1.outside(CA))
    assert presented(hosts, db1, galera=True) == presented(hosts, db1) != presented(hosts, db2)
    assert "cafile=" + CA in db2.shell("journalctl -u mariadb").replace("'", "")
    assert arb.shell("cat /etc/mha4rdb/*").count("BEGIN PRIVATE KEY") == 1
    garbd = arb.outside("/etc/mha4rdb/shop.garbd.pem")
    assert "self-signed" in hosts.on_client("sh", "-c", "! openssl verify -CAfile %s %s 2>&1" % (db1.outside(CA), garbd))

    arb.write("/root/old.pem", db1.read(CA))
    spread_new_ca(db1, db2, arb)
    wait_component([db1, db2], 3)
    for host in (db1, db2):
        assert renew(hosts, host) == presented(hosts, host, galera=True)
    for host in (db1, db2):
        host.shell("mhactl certificate retire")
    arb.write("/root/ca.pem", db1.read(CA))
    kept, trust = arb.read("/etc/mha4rdb/shop.garbd.pem"), "mhactl certificate trust --cluster shop --tls-ca /root/"
    assert "garbd would not accept db1" in refused(arb, trust + "old.pem") and arb.read("/etc/mha4rdb/shop.garbd.pem") == kept
    assert "has been restarted" in arb.shell(trust + "ca.pem")
    arb.shell("systemctl stop mha4rdb-garbd@shop")
    arb.shell(arb.shell(trust + "ca.pem").split("It is not running; start it:")[1])
    assert_whole(hosts, [db1, db2], 3)
    copy_whole(hosts, [db1, db2])
    hosts.assert_nothing_lost()


def test_galera_with_an_operators_ca(hosts, tmp_path):
    ca = OwnCa(tmp_path)
    db1, db2, arb = galera_with_garbd(hosts, ca=ca)
    assert_verified(hosts, ca.root)
    copy_whole(hosts, [db1, db2])
    hosts.assert_nothing_lost()


def test_existing_galera_gets_certificates(hosts):
    """The steps of docs/certificates.md. Such a cluster is what 0.3.0 sets up."""
    db1, db2, arb = galera_with_garbd(hosts, " --no-verify")
    spread_new_ca(db1, db2, arb)
    wait_component([db1, db2], 3)
    for host in (db1, db2):
        assert "restart the servers" in host.shell("mhactl certificate renew")
    for host in (db2, db1):
        host.shell("systemctl restart mariadb")
        assert_whole(hosts, [db1, db2], 3)
        host.shell("mhactl certificate")
        assert presented(hosts, host, galera=True) == presented(hosts, host)
    start_verifying(hosts, db2, db1)
    copy_whole(hosts, [db1, db2])
    hosts.assert_nothing_lost()


def test_galera_is_taken_over_while_a_client_writes(hosts):
    db1, db2, db3 = servers = operators_cluster(hosts, "db1", "db2", "db3")
    hosts.start_application(db1.address)
    pids = [h.server_pid() for h in servers]
    said = db1.shell(SETUP)
    print(said)
    assert said.count("mhactl join") == 2 and "--arbiter" not in said
    assert "another node is set up already" in refused(db2, "mhactl setup --cluster other --vip 192.0.2.20")
    assert "becomes read-only" in join(db1, db2)
    assert [h.sql("SELECT @@read_only") for h in servers] == ["0", "1", "0"]
    join(db1, db3)
    assert_whole(hosts, servers, 3)
    assert [h.server_pid() for h in servers] == pids
    assert not hosts.writes().failures
    print(db1.shell("mhactl status; mhactl check"))

    hosts.start_application()
    db3.shell("systemctl restart mariadb")  # it was started without the launcher
    assert_whole(hosts, servers, 3)
    cut_power(*servers)
    assert_whole(hosts, servers, 3)
    assert db2.sql("SELECT @@wsrep_sst_method, @@wsrep_provider_options LIKE '%gcache.size = 32M%'").split() == ["rsync", "1"]

    pids = [h.server_pid() for h in servers]
    for host in servers:
        hosts.assert_nothing_lost()
        print(host.shell("mhactl leave"))
    assert [h.server_pid() for h in servers] == pids
    db2.shell("systemctl restart mariadb; systemctl is-enabled mariadb")
    wait_component(servers, 3)
    for host in servers:
        hosts.start_application(host.address)


def test_galera_pair_keeps_several_writers_and_its_garbd(hosts):
    db1, db2 = servers = operators_cluster(hosts, "db1", "db2")
    arb = hosts.add("arb")
    arb.shell(GARBD)
    arb.write("/etc/default/garb", 'GALERA_NODES="%s:4567"\nGALERA_GROUP="MariaDB Galera Cluster"\n' % db1.address)
    arb.shell("systemctl restart garb")
    wait_component(servers, 3)
    hosts.start_application(db2.address)
    db1.shell(SETUP + " --several-writers")
    join(db1, db2)
    assert "left alone" in join(db1, arb)
    assert_whole(hosts, servers, 3)
    assert not hosts.writes().failures

    arb.shell("systemctl disable --now garb")
    wait_component(servers, 2)
    # The agent learns of it with its next probe.
    wait_for("the status misses garbd's vote", lambda: db1.try_("mhactl", "status", "--redundant").returncode, 10, 0.05)
    assert "mha4rdb-garbd@shop" in join(db1, arb)
    assert wsrep(db1, "cluster_size") == "3"


def test_galera_from_a_backup(hosts):
    old, db1, db2 = hosts.add("old", "mariadb", 21), hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb")
    old.create_application()
    assert "NOT encrypted" in old.shell(SETUP + " --galera --no-tls")
    old.shell("{0}; mkdir {1}; mhactl backup init {1}".format(TOOLS, REPOSITORY))
    hosts.start_application()
    hosts.stop_application()
    hand_backups(old, db1)
    history = wsrep(old, "cluster_state_uuid")
    hosts.destroy(old)

    print(db1.shell(SETUP + " --galera" + FROM))
    assert wsrep(db1, "cluster_state_uuid") != history
    assert "leave out --from" in refused(db2, invitation(db1, db2) + FROM)
    join(db1, db2)
    assert hosts.writes().keys <= {int(k) for k in db2.sql("SELECT k FROM shop.writes").split()}
    hosts.start_application()
    hosts.assert_nothing_lost()
