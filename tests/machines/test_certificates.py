"""The cluster's CA and the servers' certificates: how they are made, renewed and replaced while an application writes."""

import json
import os
import re

import pytest

from certificates import CA, CA_KEY, OURS, OwnCa, assert_verified, presented, refusal, renew, spread_new_ca, start_verifying, verifies
from hosts import SERVERS, join_line
from machines import VIP, wait_for
from one_host import files

SETUP = "mhactl setup --cluster shop --vip " + VIP
NAMES = "/etc/mha4rdb/server.names"
READER, LATER = "192.0.2.20", "192.0.2.30"


def three(hosts, server):
    made = hosts.add("db1", server), hosts.add("db2", server), hosts.add("arb")
    made[0].create_application()
    return made


def switch_over(hosts, to):
    """The old primary then makes a new connection, and verifies it."""
    to.shell("mhactl switchover")
    assert hosts.wait_redundant() is to


@pytest.mark.parametrize("server", SERVERS)
def test_certificates_and_their_ca_are_replaced(hosts, server, tmp_path):
    db1, db2, arb = three(hosts, server)
    before = files(db1)
    shown = db1.shell(SETUP + " --dry-run")
    assert CA in shown and "PRIVATE KEY" not in shown and files(db1) == before
    hosts.set_up(db1, db2, arb, options="--vip %s --reader-vip %s --tls-name db.example.com" % (VIP, READER))
    hosts.wait_redundant()
    hosts.start_application()
    old = tmp_path / "old.pem"
    old.write_text(db1.read(CA))
    assert_verified(hosts, old)
    assert_verified(hosts, old, READER)
    assert not arb.shell("grep -rl 'PRIVATE KEY' /etc/mha4rdb || :")
    assert db2.do("stat", "-c", "%a %U %G", CA, CA_KEY) == "644 root root\n640 root mha4rdb\n"
    assert db2.read(CA_KEY) == db1.read(CA_KEY)
    secrets = db2.shell("ls /etc/mha4rdb/*.key /etc/mha4rdb/*password*").split()
    assert len(secrets) >= 4
    for path in secrets:
        assert [db2.try_("runuser", "-u", user, "--", "test", "-r", path).returncode for user in ("mha4rdb", "nobody")] == [0, 1], path
    shown = json.loads(db2.shell("mhactl -o json certificate"))
    assert shown["verifies"] and sorted(shown["certificate"]["names"]) == sorted([db2.address, VIP, READER, "db.example.com", "db2"])

    certificate, kept = presented(hosts, db1), db1.read(OURS)
    assert "PRIVATE KEY" not in db1.shell("mhactl certificate renew --dry-run")
    assert "no longer names db.example.com;" in db2.shell("mhactl certificate renew --tls-name new.example.com")
    assert "no longer" not in db2.shell("mhactl certificate renew --tls-name new.example.com --tls-name db.example.com")
    db1.shell("chgrp mha4rdb /etc/mha4rdb; chmod 750 /etc/mha4rdb")
    assert "old certificate" in refusal(db1, "mhactl certificate renew")
    db1.shell("chmod 755 /etc/mha4rdb")
    assert (presented(hosts, db1), db1.read(OURS)) == (certificate, kept)

    failures = len(hosts.writes().failures)
    spread_new_ca(db2, db1)
    assert "still from the old CA" in refusal(db1, "mhactl certificate retire")
    renew(hosts, db1)
    assert "db2 may still need" in refusal(db1, "mhactl certificate retire")
    renew(hosts, db2)
    for host in (db1, db2):
        host.shell("mhactl certificate retire")
        assert host.read(CA).count("BEGIN") == host.read(CA_KEY).count("BEGIN") == 1
    hosts.wait_acknowledged()
    assert len(hosts.writes().failures) == failures
    assert not verifies(hosts, old)
    assert_verified(hosts, db2.outside(CA))
    switch_over(hosts, db2)
    assert_verified(hosts, db2.outside(CA))
    hosts.assert_nothing_lost()

    db2.shell("mhactl vip set " + LATER)
    assert "lacks IP:%s; run: mhactl certificate renew" % LATER in refusal(db2, "mhactl certificate")
    renew(hosts, db2)
    assert_verified(hosts, db2.outside(CA), LATER)
    db1.shell("mhactl leave && systemctl restart " + db1.unit)
    assert not db1.shell("find /etc/mha4rdb -name 'ca.*' -o -name 'server.*'")


def test_only_copy_of_a_cas_key_stays(hosts, tmp_path):
    db1 = hosts.add("db1", "mariadb")
    db1.shell(SETUP + " --tls-ca /root/own-ca.crt" + OwnCa(tmp_path).give(db1, db1.address, VIP))
    db1.shell("mhactl certificate trust --new")
    kept = db1.read(CA), db1.read(CA_KEY)
    assert "renew --issue" in refusal(db1, "mhactl certificate retire") and (db1.read(CA), db1.read(CA_KEY)) == kept
    renew(hosts, db1, "--issue")
    db1.shell("mhactl certificate trust --tls-ca /root/own-ca.crt")
    assert db1.read(CA) == kept[0], "a CA that is trusted already does not become the newest"
    db1.shell("mhactl certificate retire")
    assert db1.read(CA).count("BEGIN") == 1 and db1.read(CA_KEY) == kept[1]

    db1.shell("mhactl certificate trust --tls-ca /root/own-ca.crt")
    assert "lacks the new one's key" in refusal(db1, "mhactl certificate retire")

    db1.write("/etc/mysql/mariadb.conf.d/60-own.cnf", "[mysqld]\nssl_ca = %s\n" % CA)
    db1.shell("mhactl leave")
    assert db1.read(CA).count("BEGIN") == 2 and db1.read(CA_KEY) == kept[1]


def test_renewal_waits_for_the_others_trust(hosts):
    """With two members, of whom db1's agent.conf lists only one."""
    db1, db2 = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb")
    hosts.set_up(db1, db2)
    db1.shell("mhactl pause")
    db2.shell("systemctl stop mha4rdb-agent")
    certificate = renew(hosts, db1)  # the same CA needs nobody
    db1.shell("mhactl certificate trust --new")
    assert "db2 cannot be asked" in refusal(db1, "mhactl certificate renew")
    assert OURS + ", mode 0600" in db1.shell("mhactl certificate renew --force --dry-run")
    db2.shell("systemctl start mha4rdb-agent")
    wait_for("db2 answers", lambda: "cannot be asked" not in refusal(db1, "mhactl certificate renew"), 60, 0.5)
    said = refusal(db1, "mhactl certificate renew")
    assert "db2 does not trust" in said and presented(hosts, db1) == certificate
    for path in (CA, CA_KEY):
        db2.write("/root/" + os.path.basename(path), db1.read(path))
    db2.shell("cd /root; " + said[said.index("mhactl certificate trust"):])

    db1.shell("chmod 600 " + CA)
    for command in ("renew", "trust --tls-ca " + CA):
        assert "mysql cannot read " + CA in refusal(db1, "mhactl certificate " + command)
    assert presented(hosts, db1) == certificate
    db1.shell("chmod 644 " + CA)
    renew(hosts, db1)
    assert "db2 may still need" in refusal(db1, "mhactl certificate retire")
    db1.shell("systemctl stop mha4rdb-agent")
    assert "are not known" in refusal(db1, "mhactl certificate retire") and db1.read(CA).count("BEGIN") == 2


def test_postgresql_joins_before_a_new_address_is_named(hosts):
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    db1.create_application()
    db1.shell(SETUP + " --tls-name db.example.com")
    far = "/etc/mha4rdb/" + "long-" * 30 + "ca.pem"
    db1.shell("cp {0} {1}; sed -i 's|{0}|{1}|' /etc/mha4rdb/agent.conf; systemctl restart mha4rdb-agent".format(CA, far))
    hosts.wait_served(VIP, db1)
    db1.shell("mhactl vip set " + LATER)
    hosts.wait_served(LATER, db1)
    join = join_line(db1.shell("mhactl invite"))
    db1.shell("chmod 600 " + NAMES)
    assert NAMES in refusal(db2, join)
    db1.shell("chmod 644 " + NAMES)
    settings = db2.configuration + "/postgresql.conf"
    db2.shell(f"cp -p {settings} /root/; echo '# of root' >/etc/of-root; echo \"hba_file = '/etc/of-root'\" >>{settings}")
    assert "by the user postgres" in refusal(db2, join) and db2.shell("cat /etc/of-root*") == "# of root\n"
    db2.shell(f"cp -p /root/postgresql.conf {settings}")
    db2.shell(join)
    assert db2.read(CA) == db1.read(far)
    assert {LATER, "db.example.com"} < set(json.loads(db2.shell("mhactl -o json certificate"))["certificate"]["names"])


@pytest.mark.parametrize("server", SERVERS)
def test_existing_cluster_gets_certificates(hosts, server):
    """The steps of docs/certificates.md. Such a cluster is what 0.3.0 sets up."""
    db1, db2, arb = three(hosts, server)
    hosts.set_up(db1, db2, arb, options="--no-verify --vip " + VIP)
    hosts.wait_redundant()
    hosts.start_application()
    assert "nothing was changed" in db1.shell(SETUP) and CA not in files(db1) + files(db2)
    assert "give the cluster a CA" in refusal(db1, "mhactl certificate renew")
    configuration = db2.read("/etc/mha4rdb/agent.conf")
    db2.shell(r"""sed -i -E 's/"%s([":])/"db2\1/' /etc/mha4rdb/agent.conf""" % db2.address)  # the others still dial its address

    spread_new_ca(db1, db2)
    assert not verifies(hosts, db1.outside(CA))
    for host in (db1, db2):
        renew(hosts, host)
    db2.write("/etc/mha4rdb/agent.conf", configuration)  # an agent that starts with other `nodes` is a fault
    start_verifying(hosts, db2, db1)
    assert hosts.wait_redundant() is db1
    assert_verified(hosts, db1.outside(CA))
    switch_over(hosts, db2)
    db1.shell("systemctl restart " + db1.unit)
    hosts.wait_redundant()
    db1.shell("mhactl certificate")
    assert_verified(hosts, db1.outside(CA))
    hosts.assert_nothing_lost()


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_operators_own_ca(hosts, server, tmp_path):
    """db1 is given its certificate. The server of db2 has one already."""
    db1, db2, arb = three(hosts, server)
    ca, before = OwnCa(tmp_path), files(db1)
    setup = SETUP + " --tls-ca /root/own-ca.crt" + ca.give(db1, VIP)
    assert "needs a certificate from you" in refusal(db1, SETUP + " --tls-ca /root/own-ca.crt")
    assert "lacks IP:" + db1.address in refusal(db1, setup)
    assert files(db1) == before
    given = ca.give(db1, db1.address, VIP)
    db1.shell(setup)
    assert "nothing was changed" in db1.shell(setup) and CA_KEY not in files(db1)

    join = join_line(db1.shell("mhactl invite"))
    assert "needs a certificate from you" in refusal(db2, join)
    ca.give(db2, db2.address, VIP, folder="/etc/own")
    if server == "postgresql":
        db2.write(db2.configuration + "/postgresql.conf", "ssl_cert_file = '/etc/own/own.crt'\nssl_key_file = '/etc/own/own.key'\n", "a")
    else:
        db2.write("/etc/mysql/mariadb.conf.d/60-own.cnf", "[mysqld]\nssl_cert = /etc/own/own.crt\nssl_key = /etc/own/own.key\n")
    db2.shell("cd /etc/own; chmod 600 own.key; chown %s own.key; systemctl restart %s" % ("mysql" if server == "mariadb" else "postgres", db2.unit))
    db2.shell(join)
    arb.shell(join_line(db1.shell("mhactl invite --arbiter")))
    hosts.wait_redundant()
    hosts.start_application()
    own = presented(hosts, db2)
    assert own in db2.read("/etc/own/own.crt") and OURS not in files(db2)
    assert_verified(hosts, ca.root)

    assert "needs a certificate from you" in refusal(db1, "mhactl certificate renew")
    ca.give(db1, db1.address, VIP)
    renew(hosts, db1, given)
    ca.give(db2, db2.address, folder="/etc/own")
    assert "lacks IP:" + VIP in refusal(db2, "mhactl certificate renew") and presented(hosts, db2) == own
    ca.give(db2, db2.address, VIP, folder="/etc/own")
    db2.shell("mhactl certificate renew")
    assert presented(hosts, db2) != own
    switch_over(hosts, db2)
    assert_verified(hosts, ca.root)
    hosts.assert_nothing_lost()


def test_mysql_with_an_operators_ca(hosts, tmp_path):
    """The hosts issue their own certificates, with the key of an intermediate CA."""
    db1, db2, arb = three(hosts, "mysql")
    ca = OwnCa(tmp_path)
    hosts.set_up(db1, db2, arb, options="--vip " + VIP + ca.give_key(db1))
    hosts.wait_redundant()
    hosts.start_application()
    assert_verified(hosts, ca.root)
    renew(hosts, db2)
    switch_over(hosts, db2)
    assert_verified(hosts, ca.root)
    hosts.assert_nothing_lost()


def test_postgresql_with_another_certificate(hosts):
    """A joining host does not log in to it, and a renewal that does not take is undone."""
    db1, db2 = hosts.add("db1", "postgresql"), hosts.add("db2", "postgresql")
    db1.shell(SETUP)
    join = join_line(db1.shell("mhactl invite"))
    for setting in ("ssl_cert_file = '/etc/ssl/certs/ssl-cert-snakeoil.pem'", "ssl_key_file = '/etc/ssl/private/ssl-cert-snakeoil.key'",
                    "log_connections = on"):
        db1.sql("ALTER SYSTEM SET " + setting)
    db1.sql("SELECT pg_reload_conf()")
    before = files(db2)
    assert "certificate verify failed" in refusal(db2, join) and files(db2) == before
    log = db1.shell("cat /var/log/postgresql/*.log")
    processes = re.findall(r"(\[\d+\]).*connection received: host=" + db2.address, log)
    assert processes and not [line for line in log.splitlines() for process in processes if process in line and "mha4rdb_replication" in line]

    kept = db1.read(OURS)
    said = refusal(db1, "mhactl certificate renew")
    assert "the old certificate stays" in said and "still presents" in said and db1.read(OURS) == kept
    for name in ("ssl_cert_file", "ssl_key_file"):
        db1.sql("ALTER SYSTEM RESET " + name)
    renew(hosts, db1)
    db2.shell(join)


def test_postgresql_leaves_before_a_new_address_is_named(hosts):
    """It must still see that the cluster goes on, or it would write to the cluster's archive."""
    db1, db2, arb = three(hosts, "postgresql")
    hosts.set_up(db1, db2, arb)
    hosts.wait_redundant()
    db1.shell("mhactl vip set " + LATER)
    hosts.wait_served(LATER, db1)
    assert "certificate renew" in db1.try_("mhactl", "check").stdout
    assert "out of the cluster's WAL archive" in db2.shell("mhactl leave --dry-run")
