"""`mhactl setup` on MariaDB and MySQL: replication is encrypted, and it says what will change before it acts."""

import contextlib
import os
import shutil
import socket
import subprocess
import sys

import pytest

from certificates import CA, OURS, assert_verified, presented
from hosts import join_line
from machines import HERE, VIP, wait_for
from one_host import files

SETUP = "mhactl setup --cluster shop --vip " + VIP
OWN_OPTIONS = "/etc/mysql/mariadb.conf.d/60-own.cnf"
NEEDS_NO_RESTART = "[mysqld]\nlog_bin = own\nlog_slave_updates = 1\nbind_address = 0.0.0.0\n"
QUESTION = "Continue? [y/N]"
RELEASED = os.path.join(HERE, "../../build/releases/3af9eec/build/release/")
ETH_P_ALL = 3
SO_RCVBUFFORCE = 33


def tap(hosts):
    """A packet socket that sees every port of the test's switch."""
    script = "import socket as s; t = s.socket(s.AF_PACKET, s.SOCK_RAW, s.htons(%d)); s.send_fds(s.socket(fileno=0), [b'x'], [t.fileno()])"
    here, there = socket.socketpair()
    with here, there:
        subprocess.run(["ip", "netns", "exec", hosts.switch, sys.executable, "-c", script % ETH_P_ALL], stdin=there, check=True)
        return socket.socket(fileno=socket.recv_fds(here, 1, 1)[1][0])


def readable_on_the_wire(hosts, replica, marker):
    """The marker is a table's name: MySQL compresses rows, which would hide them without any encryption."""
    primary, packets = hosts.primary(), []
    with tap(hosts) as wire:
        wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 28)
        primary.sql("CREATE TABLE shop.%s (k INT PRIMARY KEY)" % marker)
        wait_for("the replica has the marker", lambda: marker in replica.sql("SHOW TABLES", "shop"), 60, 0.2)
        with contextlib.suppress(BlockingIOError):
            while True:
                packets.append(wire.recv(65536, socket.MSG_DONTWAIT))
    flow = socket.inet_aton(primary.address) + socket.inet_aton(replica.address) + primary.port.to_bytes(2, "big")
    assert any(flow in packet for packet in packets), "the tap saw no replication"
    return any(marker.encode() in packet for packet in packets)


def configure(host, options):
    host.write(OWN_OPTIONS, options)
    host.do("systemctl", "restart", host.unit)


def on_a_terminal(host, command, typed=""):
    return host.try_("sh", "-c", 'printf "$1" | script -qec "$2" /dev/null', "-", typed, command)


def announced(output):
    """What comes before the first step, on one line."""
    return " ".join(output.split("[1/")[0].split())


@pytest.mark.parametrize("server", ["mariadb", "mysql"])
def test_replication_stays_encrypted(hosts, server):
    db1, db2, _arb = hosts.cluster(server)
    certificate = presented(hosts, db1)
    assert certificate != presented(hosts, db2)
    assert not readable_on_the_wire(hosts, db2, "after_the_join")
    assert_verified(hosts, db1.outside(CA))
    db1.shell("mhactl switchover")
    assert hosts.wait_redundant() is db2
    assert not readable_on_the_wire(hosts, db1, "after_a_switchover")
    assert_verified(hosts, db1.outside(CA))

    pid = db1.server_pid()
    print(db2.shell("mhactl rebuild --node db1 --watch"))
    hosts.wait_redundant()
    assert db1.server_pid() != pid
    assert not readable_on_the_wire(hosts, db1, "after_a_rebuild")
    assert presented(hosts, db1) == certificate
    db2.shell("mhactl switchover")
    assert hosts.wait_redundant() is db1
    assert not readable_on_the_wire(hosts, db2, "from_the_rebuilt_host")
    hosts.assert_nothing_lost()

    refused = db1.try_(*SETUP.split(), "--no-tls")
    assert refused.returncode == 1 and "already encrypts" in refused.stdout
    db2.shell("mhactl leave && test ! -e %s && systemctl restart %s" % (OURS, db2.unit))


@pytest.mark.parametrize("server", ["mariadb", "mysql"])
def test_cluster_without_tls_stays_so(hosts, server):
    """This also shows that the tap can find a marker."""
    db1, db2 = hosts.add("db1", server), hosts.add("db2", server)
    db1.create_application()
    db1.shell(SETUP + " --no-tls")
    assert "nothing was changed" in db1.shell(SETUP)
    db2.shell(join_line(db1.shell("mhactl invite")))
    assert readable_on_the_wire(hosts, db2, "in_clear_text")
    assert OURS not in files(db1) + files(db2)


def test_own_certificate_stays(hosts):
    db1 = hosts.add("db1", "mariadb")
    own = db1.root + "/etc/mysql/own"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=own", "-keyout", own + ".key", "-out", own + ".crt"],
                   check=True, capture_output=True)
    db1.shell("chown mysql /etc/mysql/own.key")
    options = NEEDS_NO_RESTART + "ssl-cert = /etc/mysql/own.crt\nssl-key = /etc/mysql/own.key\n"
    configure(db1, options + "skip-ssl\n")
    shown = db1.shell(SETUP + " --dry-run")
    assert "will NOT be encrypted" in announced(shown) and "replication_tls = false" in shown
    db1.write(OWN_OPTIONS, options)
    db1.shell("systemctl stop mariadb.socket mariadb.service")
    shown = db1.shell(SETUP + " --dry-run")
    assert OURS not in shown and "replication_tls = true" in shown

    configure(db1, options)
    pid = db1.server_pid()
    said = on_a_terminal(db1, SETUP)
    assert said.returncode == 0 and QUESTION not in said.stdout, "an empty server needs no confirmation"
    assert "restarted" not in said.stdout and db1.server_pid() == pid
    assert "will NOT verify" in announced(said.stdout) and CA not in files(db1)
    assert presented(hosts, db1) == db1.read("/etc/mysql/own.crt")
    assert "replication_tls = true" in db1.read("/etc/mha4rdb/agent.conf") and OURS not in files(db1)


def test_setup_announces_and_asks(hosts):
    db1 = hosts.add("db1", "mariadb")
    db1.shell("systemctl disable --now mariadb.socket; systemctl restart mariadb.service")
    db1.create_application()
    db1.sql("CREATE USER wiki@localhost IDENTIFIED BY 'wiki'")
    logins = ["mariadb -h 127.0.0.1 -u{0} -p{0} {1} -e 'DO 1'".format(user, tls) for user in ("app", "wiki") for tls in ("", "--skip-ssl")]
    db1.shell(" && ".join(logins))
    before, pid = files(db1), db1.server_pid()

    said = db1.try_("sh", "-c", SETUP + "/16")
    assert said.returncode == 2 and "without /16" in said.stdout
    shown = db1.shell(SETUP + " --dry-run")
    assert OURS in shown and "PRIVATE KEY" not in shown
    for typed in ("n\\n", "\\n", "\\004"):
        said = on_a_terminal(db1, SETUP, typed)
        assert said.returncode == 1 and QUESTION in said.stdout
    assert (files(db1), db1.server_pid()) == (before, pid)

    said = on_a_terminal(db1, SETUP + "/24", "y\\n")
    print(said.stdout)
    assert said.returncode == 0
    for change in ("will be restarted", "error 1419", "all of this host's addresses", "will offer TLS", VIP):
        assert change in announced(said.stdout)
    assert VIP + "/32" in db1.shell("ip address")
    assert db1.do("stat", "-c", "%a %U", OURS) == "600 mysql\n"
    db1.shell(" && ".join(logins))

    trigger = ["mariadb", "-h", VIP, "-uapp", "-papp", "shop", "-e", "CREATE TRIGGER t BEFORE INSERT ON writes FOR EACH ROW SET @a = 1"]
    assert "ERROR 1419" in db1.try_(*trigger).stdout
    db1.sql("SET GLOBAL log_bin_trust_function_creators = 1")
    db1.do(*trigger)

    db1.write(OWN_OPTIONS, "[mysqld]\nssl_cert = %s\nssl_key = %s\n" % (OURS, OURS))
    db1.shell("mhactl leave && test -e %s && systemctl restart mariadb" % OURS)


def test_restart_for_tls_alone(hosts):
    """It is announced with the way to avoid it, and does not happen until the server can read its certificate."""
    db1 = hosts.add("db1", "mariadb")
    configure(db1, NEEDS_NO_RESTART)
    db1.create_application()
    pid = db1.server_pid()
    assert "will be restarted" not in announced(db1.shell(SETUP + " --no-tls --dry-run"))
    db1.shell("chgrp mha4rdb /etc/mha4rdb; chmod 750 /etc/mha4rdb")
    said = db1.try_(*SETUP.split())
    print(said.stdout)
    assert "--no-tls avoids it" in announced(said.stdout)
    assert said.returncode == 1 and "Permission denied" in said.stdout and db1.server_pid() == pid

    db1.shell("chmod 755 /etc/mha4rdb")
    said = on_a_terminal(db1, SETUP + " --yes")
    assert said.returncode == 0 and QUESTION not in said.stdout
    assert presented(hosts, db1) in db1.read(OURS)


def test_certificate_hidden_from_the_server(hosts):
    """As under AppArmor: the server's user can read the file, but the server cannot."""
    db1 = hosts.add("db1", "mariadb")
    db1.write("/etc/systemd/system/mariadb.service.d/confined.conf", "[Service]\nInaccessiblePaths=-%s\n" % OURS)
    db1.shell("systemctl daemon-reload")
    db1.create_application()
    said = db1.try_(*SETUP.split())
    print(said.stdout)
    reason = said.stdout.partition("running again with the old ones")[2]
    assert said.returncode == 1 and OURS in reason and "--no-tls" in reason
    db1.sql("INSERT INTO shop.writes VALUES (1)")
    db1.shell(SETUP + " --no-tls")
    assert "replication_tls = false" in db1.read("/etc/mha4rdb/agent.conf")
    assert "replication_ca_file =" not in db1.read("/etc/mha4rdb/agent.conf")


def test_joins_across_versions(hosts):
    new, old = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb")
    old.shell("apt-get install -q -y libnl-route-3-200")  # for its vipd
    shutil.copy(RELEASED + "mhactl", old.root + "/usr/bin")
    for program in ("agent", "dbworker", "vipd"):
        shutil.copy(RELEASED + "mha4rdb-" + program, old.root + "/usr/sbin")
    shutil.copy(RELEASED + "../../packaging/systemd/mha4rdb-vipd.service", old.root + "/etc/systemd/system")  # it must start as root
    shutil.copytree(RELEASED + "../../packaging/samples", old.root + "/usr/share/mha4rdb/samples", dirs_exist_ok=True)
    # 0.2.0 does not find a server that its unit starts through a shell.
    old.write("/etc/systemd/system/mariadb.service.d/direct.conf", "[Service]\nExecStart=\nExecStart=/usr/sbin/mariadbd\n")
    old.shell("systemctl daemon-reload")
    before = files(old)
    said = old.try_("sh", "-c", join_line(new.shell(SETUP)))
    assert said.returncode == 1 and "0.2.0 is too old" in said.stdout and files(old) == before

    hosts.destroy(new)
    new = hosts.add("db3", "mariadb")
    print(new.shell(join_line(old.shell(SETUP))))
    old.create_application()
    wait_for("it replicates", lambda: "shop" in new.sql("SHOW DATABASES"), 60, 0.2)
    assert "replication_tls = false" in new.read("/etc/mha4rdb/agent.conf") and OURS not in files(new)


def test_postgresql_restart_is_announced(hosts):
    db1 = hosts.add("db1", "postgresql")
    db1.create_application()
    before = files(db1)
    said = on_a_terminal(db1, SETUP, "n\\n")
    assert said.returncode == 1 and QUESTION in said.stdout
    assert "will be restarted" in announced(said.stdout) and "listen on all" in announced(said.stdout)
    assert files(db1) == before
