"""What operators ask before they act: the check of all nodes, the look before a switchover, the question before data is lost."""

import contextlib
import json
import os
import pty
import re
import select
import subprocess

import pytest

from bed import wire
from bed.host import REPOSITORY, wait_for
from bed.server import REPLICATION_PASSWORD
from bed.settings import VIP
from steps import errant, kill_database, rewrite

THREE = {"data": ("db1", "db2", "db3"), "arbiter": None}
KINDS = [pytest.param({}, id="mariadb"), pytest.param({"kind": "mysql", **THREE}, id="mysql-three-nodes", marks=pytest.mark.full)]
TWO_KINDS = [KINDS[0], pytest.param({"kind": "mysql"}, id="mysql", marks=pytest.mark.full)]
several = pytest.mark.parametrize("cluster", KINDS, indirect=True)


@pytest.fixture
def cluster(request, make_cluster):
    return make_cluster(**getattr(request, "param", {}))


def check(cluster, node):
    """(exit status, findings) of `mhactl check`, asked on `node`."""
    result = cluster.mhactl("-o", "json", "check", node=node)
    assert result.returncode in (0, 1), result.stdout + result.stderr
    report = json.loads(result.stdout)
    assert report["fatal"] == (result.returncode == 1)
    return report["findings"]


def about(findings, node, subject):
    return [f for f in findings if f["node"] == node and f["subject"] == subject]


def wait_finding(cluster, asked, node, subject, words, fatal=True):
    """Some finding about `node` has all `words` in its problem or remedy."""
    def found():
        for f in about(check(cluster, asked), node, subject):
            if all(w in f["problem"] + f["remedy"] for w in words) and f["fatal"] == fatal:
                return f
        return None
    return wait_for("%s of %s is named" % (subject, node), found, 40)


@several
def test_check_asks_all_nodes_and_compares_them(cluster):
    cluster.begin(writer=False)
    primary = cluster.primary()
    replica = cluster.other(primary)

    # Whoever is asked, all are looked at, and nothing that concerns several is wrong.
    for asked in cluster.data:
        findings = check(cluster, asked)
        assert {f["node"] for f in findings} <= {n.name for n in cluster.nodes.values()}
        for subject in ("agent", "check", "key", "connection", "server", "server_id", "mha4rdb", "nodes", "VIP", "clock",
                        "durability", "rejoin", "heartbeat_ms", "election_ms"):
            assert [f for f in findings if f["subject"] == subject] == []

    # A setting of the other node's server is found from here, and gone once it is mended.
    replica.server.query("SET GLOBAL sync_binlog=0")
    found = wait_finding(cluster, primary, replica.name, "sync_binlog", ["sync_binlog = 1"])
    assert about(check(cluster, replica), replica.name, "sync_binlog") == [found]
    assert about(check(cluster, replica), primary.name, "sync_binlog") == []
    text = cluster.mhactl("check", node=primary)
    assert text.returncode == 1 and "\n%s\n" % replica.name in "\n" + text.stdout and "FATAL" in text.stdout
    assert "\nAdvice: This cluster verifies no certificates" in text.stdout
    replica.server.query("SET GLOBAL sync_binlog=1")
    assert about(check(cluster, primary), replica.name, "sync_binlog") == []

    # What only a replica meets: its own account at the primary.
    account = "'mha4rdb_%s'@'192.0.2.%%'" % replica.name
    primary.server.query("SET sql_log_bin=0", "ALTER USER %s IDENTIFIED BY 'another'" % account)
    where = "%s:3306" % primary.host.address
    wait_finding(cluster, primary, replica.name, "replication_user", [where, "as mha4rdb_%s" % replica.name])
    primary.server.query("SET sql_log_bin=0", "ALTER USER %s IDENTIFIED BY '%s'" % (account, REPLICATION_PASSWORD))
    assert about(check(cluster, primary), replica.name, "replication_user") == []

    # What must differ, and does not.
    number = replica.server.variable("server_id")
    replica.server.query("SET GLOBAL server_id=%d" % primary.server.variable("server_id"))
    wait_finding(cluster, replica, replica.name, "server_id", ["as on " + primary.name])
    replica.server.query("SET GLOBAL server_id=%d" % number)
    assert about(check(cluster, primary), replica.name, "server_id") == []


def test_check_names_settings_and_addresses_that_differ(cluster):
    rewrite(cluster["db2"], 'profile = "lan"', 'profile = "lan"; election_ms = 1500')
    rewrite(cluster["db2"], "/32", "/24", "etc/vipd.conf")
    cluster.begin(writer=False)
    db1 = cluster["db1"]
    # three members, and two have the usual time
    found = wait_finding(cluster, db1, "db2", "election_ms", ["it is 1500", "election_ms = 1000;"], fatal=False)
    assert about(check(cluster, cluster["db2"]), "db2", "election_ms") == [found]
    wait_finding(cluster, db1, "db2", "VIP", ["prefix length is 24, and 32 on db1"], fatal=False)

    # Without vipd a node cannot become the primary.
    replica = cluster.other(cluster.primary())
    replica.host.kill("vipd")
    wait_finding(cluster, db1, replica.name, "VIP", ["systemctl enable --now mha4rdb-vipd"])
    replica.host.start("vipd")
    wait_for("vipd is back", lambda: not [f for f in about(check(cluster, db1), replica.name, "VIP") if f["fatal"]], 20)


@contextlib.contextmanager
def without_program(node, path):
    """As if it were not installed on that host: nothing there can run it."""
    where = ["nsenter", "-t", str(node.host.pid), "-m", "-p", "--"]
    subprocess.run([*where, "mount", "--bind", "/dev/null", path], check=True)
    try:
        yield where
    finally:
        subprocess.run([*where, "umount", path], check=True)


def test_check_names_a_program_that_a_rebuild_lacks(cluster):
    """Of each node, donor or not; the script that would run it says the same."""
    cluster.begin(writer=False)
    primary = cluster.primary()
    script = cluster.run.copy(os.path.join(REPOSITORY, "packaging/libexec/mariadb-donate"))

    def found():
        return [f for f in check(cluster, primary) if f["subject"] == "rebuild"]

    assert found() == []
    with without_program(primary, "/usr/bin/mbstream"):
        finding, = found()
        assert finding["node"] == primary.name and "mbstream is not installed" in finding["problem"]
    with without_program(cluster.other(primary), "/usr/bin/mariadb-backup") as where:
        finding, = found()
        assert finding["node"] == cluster.other(primary).name and not finding["fatal"]
        assert "mariadb-backup is not installed" in finding["problem"] and "install mariadb-backup" in finding["remedy"]
        said = subprocess.run([*where, "/bin/sh", script], capture_output=True, text=True)
        assert said.returncode == 1 and "mariadb-backup is not installed" in said.stderr
    assert found() == []


def test_check_names_who_is_not_heard_and_why(cluster):
    cluster.begin(writer=False)
    primary = cluster.primary()
    replica = cluster.other(primary)

    # The two that do not hear each other are named by one who hears both.
    cluster.switch.block(replica.host, cluster.arbiter.host)
    cluster.switch.block(cluster.arbiter.host, replica.host)
    wait_finding(cluster, primary, replica.name, "connection", ["no connection to arb"], fatal=True)
    assert about(check(cluster, primary), "arb", "agent") == []
    cluster.switch.unblock()
    wait_for("they hear each other", lambda: not [f for f in check(cluster, primary) if f["subject"] == "connection"], 20)

    # Another key: what to copy where.
    cluster.arbiter.host.stop("arbiter")
    wait_finding(cluster, primary, "arb", "agent", ["systemctl status mha4rdb-arbiter"])
    path = os.path.join(cluster.arbiter.host.dir, "etc/cluster.key")
    with open(path, "w") as f:
        f.write("%064x\n" % 7)
    cluster.arbiter.host.start("arbiter")
    found = wait_finding(cluster, primary, "arb", "key", ["another key", "mhactl key arbiter | ", "restart mha4rdb-arbiter"])
    assert os.path.join(primary.host.dir, "etc/cluster.key") in found["remedy"]
    with open(path, "w") as f:
        f.write(cluster.arbiter_key)
    cluster.arbiter.host.stop("arbiter")
    cluster.arbiter.host.start("arbiter")
    wait_for("the arbiter is back", lambda: not [f for f in check(cluster, primary) if f["node"] == "arb"], 20)


@pytest.mark.full
def test_check_passes_on_what_is_wrong_with_the_arbiters_file(cluster):
    def edit(old, new):
        rewrite(cluster.arbiter, old, new, "etc/arbiter.conf")

    primary = cluster.begin(writer=False)
    edit("clusters = (", "clusters = ((")
    found = wait_finding(cluster, primary, "arb", "arbiter.conf", ["runs with its earlier settings"], fatal=False)
    assert "systemctl reload mha4rdb-arbiter" in found["remedy"]
    edit("clusters = ((", "clusters = (")
    wait_for("nothing is found there", lambda: not about(check(cluster, primary), "arb", "arbiter.conf"), 20)

    edit('"shop"', '"blog"')
    with open(os.path.join(cluster.arbiter.host.dir, "etc/cluster.key"), "w") as f:  # the present one names its cluster
        f.write("%064x\n" % 7)
    wait_finding(cluster, primary, "arb", "arbiter.conf", ["no longer lists this cluster", "add it to `clusters` again"], fatal=False)


@pytest.mark.parametrize("cluster", [pytest.param({"clocks": True}, id="mariadb")], indirect=True)
def test_check_names_a_wrong_clock_and_an_address_out_of_reach(cluster):
    cluster.begin(writer=False)
    primary = cluster.primary()
    replica = cluster.other(primary)

    replica.clock.jump(7200)
    wait_finding(cluster, primary, replica.name, "clock", ["7200", "ahead of"], fatal=False)
    replica.clock.jump(0)
    wait_for("it is right again", lambda: not about(check(cluster, primary), replica.name, "clock"), 20)

    cluster.switch.block_port(3306, [replica])  # the clients' way to the virtual IP, as from there
    wait_finding(cluster, primary, replica.name, "VIP", [VIP, "cannot be reached from here"], fatal=False)
    cluster.switch.unblock()
    wait_for("it is reached again", lambda: not about(check(cluster, primary), replica.name, "VIP"), 20)


@several
def test_switchover_looks_before_it_begins(cluster):
    """What stands in the way is told before anything is touched, by --check and by the switchover itself."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)

    possible = cluster.mhactl("switchover", "--check", node=replica)
    assert possible.returncode == 0, possible.stdout + possible.stderr
    assert cluster.primary() is primary

    replica.host.kill("vipd")
    wait_for("vipd is missed", lambda: about(check(cluster, primary), replica.name, "VIP"), 20)
    wait_for("the first start has been given its time", lambda: (cluster.status(primary) or {}).get("history", [{}])[-1].get("at"), 30)
    before = (cluster.status(primary) or {}).get("history")
    for asked in cluster.data:
        only = cluster.mhactl("-o", "json", "switchover", "--check", "--to", replica.name, node=asked)
        assert only.returncode == 1
        told = json.loads(only.stdout)
        refused = cluster.mhactl("switchover", "--to", replica.name, node=asked)
        assert refused.returncode == 1, refused.stdout
        if told.get("findings"):  # else the policy itself has said why
            assert about(told["findings"], replica.name, "VIP")
            assert "nothing was changed" in refused.stderr and "mha4rdb-vipd" in refused.stdout
    event = wire.now_ns()
    cluster.wait_acknowledged(event, 10)
    assert cluster.primary() is primary and (cluster.status(primary) or {}).get("history") == before

    replica.host.start("vipd")
    wait_for("it is possible again", lambda: cluster.mhactl("switchover", "--check", "--to", replica.name, node=primary).returncode == 0, 20)
    done = cluster.mhactl("switchover", "--to", replica.name, node=primary)
    assert done.returncode == 0, done.stdout + done.stderr
    wait_for("it has moved", lambda: cluster.primary() is replica, 20)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.judge() == []


def on_a_terminal(cluster, node, typed, *arguments):
    """mhactl with an operator at the keyboard: (exit status, what it said on standard error)."""
    ours, theirs = pty.openpty()
    try:
        with subprocess.Popen([cluster.run.program("mhactl"), "-s", node.control] + list(arguments), stdin=theirs,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            os.write(ours, (typed + "\n").encode())
            out, err = process.communicate(timeout=60)
            return process.returncode, out + err
    finally:
        os.close(ours)
        os.close(theirs)


@pytest.mark.full
def test_a_watch_redraws_the_terminal(cluster):
    node = cluster.begin(writer=False)
    ours, theirs = pty.openpty()
    shown = bytearray()

    def last_screen():
        """Empty until it has come as far as the table."""
        if select.select([ours], [], [], 0)[0]:
            shown.extend(os.read(ours, 1 << 16))
        screen = shown.decode(errors="replace").rpartition("\033[H\033[2J")[2]
        return screen if re.search("data +primary", screen) else ""

    try:
        cluster.run.spawn([node.host.program("mhactl"), "-s", node.control, "status", "--watch"], stdout=theirs)
        wait_for("it shows the table", lambda: node.name + " serves" in last_screen(), 10)
        assert cluster.mhactl("pause", node=node).returncode == 0
        wait_for("it shows the pause", lambda: "in force" in last_screen(), 10)
        assert cluster.mhactl("resume", node=node).returncode == 0
        wait_for("the pause is wiped off", lambda: (screen := last_screen()) and "in force" not in screen, 10)
    finally:
        os.close(ours)
        os.close(theirs)


@pytest.mark.parametrize("cluster", TWO_KINDS, indirect=True)
def test_loss_of_data_takes_the_name_of_the_node(cluster):
    """It says what may be lost, and goes on only for the node's name typed on a terminal, or --yes."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)
    replica.power_off()
    alone = wire.now_ns()
    cluster.wait_acknowledged(alone, 20, count=20)
    lost = sum(ack.sent > alone for ack in cluster.writes().acks)
    # longer than the primary takes to let the others know what it has written alone
    cluster.wait_acknowledged(wire.now_ns() + 12_000_000_000, 40, count=20)
    primary.power_off()
    replica.power_on()
    wait_for("it has a quorum", lambda: (cluster.status(replica) or {}).get("quorum"), 20)
    wait_for("its agent sees its server", lambda: any(
        (n["database"] or {}).get("state") == "up" for n in (cluster.status(replica) or {}).get("nodes", []) if n["self"]), 30)
    command = ("failover", "--to", replica.name, "--accept-data-loss", "--old-primary-is-off")

    refused = cluster.mhactl(*command, node=replica)
    assert refused.returncode == 1 and "--yes" in refused.stderr and "lose acknowledged writes" in refused.stderr
    told = re.search(r"of the last primary %s, .*: (\d+) transactions are missing" % primary.name, refused.stderr)
    assert told and int(told[1]) >= lost > 0, refused.stderr
    for wrong in ("yes", primary.name, ""):
        status, said = on_a_terminal(cluster, replica, wrong, *command)
        assert status == 1 and "nothing was done" in said, said
    assert not cluster.has_vip(replica)
    event = wire.now_ns()
    status, said = on_a_terminal(cluster, replica, replica.name, *command)
    assert status == 0, said
    cluster.wait_acknowledged(event, 20, count=20)
    assert cluster.primary() is replica


@pytest.mark.parametrize("cluster", KINDS + [pytest.param(THREE, id="mariadb-three-nodes", marks=pytest.mark.full)], indirect=True)
def test_rebuild_by_hand(cluster):
    """A replica's database made anew at an operator's word: it leaves the sync set, is copied, follows, and joins again."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)
    def start():
        return [n["database"]["incarnation"] for n in cluster.status(primary)["nodes"] if n["name"] == replica.name][0]

    before = start()
    refused = cluster.mhactl("rebuild", "--node", primary.name, node=replica)
    assert refused.returncode == 1 and "is the primary" in refused.stderr, refused
    refused = cluster.mhactl("rebuild", "--node", "nobody", node=primary)
    assert refused.returncode == 1 and "nobody" in refused.stderr, refused
    # at a rate that makes the copy last: whoever watches asks twice a second
    done = cluster.mhactl("rebuild", "--node", replica.name, "--rate", "20", "--watch", node=replica, timeout_s=150)
    assert done.returncode == 0, done.stdout + done.stderr
    donor = re.search(r"copying, from (\w+)", done.stdout)
    assert donor and done.stdout.endswith("%s: done\n" % replica.name), done.stdout
    assert donor.group(1) in ([n.name for n in cluster.others(primary) if n is not replica] or [primary.name]), "a replica where there is one"
    cluster.wait_in_sync(90)
    assert start() != before, "its server has not been started anew"
    assert cluster.primary() is primary
    assert cluster.judge() == []


def copies(cluster, asked, node):
    """The status of `asked` says that the rebuild of `node` is at that."""
    rebuild, = [n["rebuild"] for n in cluster.status(asked)["nodes"] if n["name"] == node.name]
    return bool(rebuild) and "copying" in (rebuild["phase"] or "")


def rebuild_slowly(cluster, primary, replica):
    """Returns while it copies, which takes some time more."""
    begun = cluster.mhactl("rebuild", "--node", replica.name, "--rate", "1", node=primary)
    assert begun.returncode == 0, begun
    wait_for("it copies", lambda: copies(cluster, primary, replica), 60)


@several
def test_rebuild_is_cancelled(cluster):
    """While it copies. The node gets its data all the same: those that it had, or a copy made from the beginning."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)

    refused = cluster.mhactl("rebuild", "--node", replica.name, "--cancel", node=primary)
    assert refused.returncode == 1 and replica.name in refused.stderr, refused
    rebuild_slowly(cluster, primary, replica)
    checked = cluster.mhactl("check", node=primary).stdout
    assert "is being rebuilt, and was not checked" in checked and "dbworker is not running" not in checked, checked
    event = wire.now_ns()
    done = cluster.mhactl("rebuild", "--node", replica.name, "--cancel", node=replica)
    assert done.returncode == 0, done
    wait_for("it copies no more", lambda: not copies(cluster, primary, replica), 20)
    cluster.wait_in_sync(120)
    cluster.wait_acknowledged(event, 5, count=20)
    assert cluster.primary() is primary
    assert cluster.judge() == []


@several
def test_rebuild_whose_agent_dies(cluster):
    """While it copies: whoever starts the agent again need do no more, and nobody follows with half a copy."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)
    rebuild_slowly(cluster, primary, replica)
    replica.host.kill("agent")
    wait_for("the copying ends with it", lambda: not replica.host.processes("mha4rdb-rebuild"), 20)
    event = wire.now_ns()
    replica.host.start("agent")
    cluster.wait_in_sync(120)
    assert replica.server.made_anew()
    cluster.wait_acknowledged(event, 5, count=20)
    assert cluster.primary() is primary
    assert cluster.judge() == []


def test_rebuild_whose_host_is_lost(cluster):
    """The donor is the primary, and the last part of a copy holds its commits up: nobody there waits for who is gone."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)
    rebuild_slowly(cluster, primary, replica)

    def backing_up():
        return primary.host.processes("mariadb-backup") + primary.host.processes("mariabackup")

    wait_for("the backup runs", backing_up)
    replica.host.cut()
    wait_for("the backup ends", lambda: not backing_up(), 20)
    replica.host.uncut()
    cluster.wait_in_sync(120)
    assert cluster.judge() == []


@several
def test_member_leaves_drained(cluster):
    """A member of the sync set leaves the group while its server runs, and writes go on."""
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)
    refused = cluster.mhactl("member", "remove", replica.name, node=primary)
    assert refused.returncode == 1 and "sync set" in refused.stderr, refused
    for asked in cluster.data:
        refused = cluster.mhactl("member", "remove", primary.name, "--drain", node=asked)
        assert refused.returncode == 1 and "is the primary" in refused.stderr, refused
    done = cluster.mhactl("member", "remove", replica.name, "--drain", node=primary)
    assert done.returncode == 0 and "is no longer a member" in done.stdout, done.stdout + done.stderr
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert cluster.primary() is primary
    wait_for("it says so", lambda: "was removed" in cluster.mhactl("status", node=replica).stdout, 20)
    wait_for("it asks to come in", lambda: (cluster.status(primary) or {}).get("strangers"), 20)
    back = cluster.mhactl("member", "add", replica.name, node=primary)
    assert back.returncode == 0, back.stdout + back.stderr
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


def test_operator_chooses_the_first_primary(cluster):
    """Two servers with data of their own: nothing begins until an operator says whose it is, and what the other one has is kept aside."""
    for node in cluster.data:
        node.server.start()
        wait_for("%s's server answers" % node.name, node.server.answers)
        node.server.query("SET GLOBAL read_only=0", "CREATE DATABASE of_%s" % node.name, "SET GLOBAL read_only=1")
        node.host.stop("mariadb")
    cluster.start()
    chosen, other = cluster.data
    wait_for("all are heard", lambda: all((cluster.status(asked) or {}).get("leader") and all(
        (n["database"] or {}).get("state") == "up" for n in cluster.status(asked)["nodes"] if n["kind"] == "data")
        for asked in cluster.data), 60)
    refused = cluster.mhactl("init", "--primary", chosen.name, node=other)
    assert refused.returncode == 1 and "--discard-others" in refused.stderr and other.name in refused.stderr, refused
    assert cluster.primary() is None
    done = cluster.mhactl("init", "--primary", chosen.name, "--discard-others", node=other)
    assert done.returncode == 0 and "%s is the primary" % chosen.name in done.stdout, done.stdout + done.stderr
    assert cluster.wait_primary(30) is chosen
    cluster.wait_in_sync(120)
    assert not other.server.query("SHOW DATABASES LIKE 'of_%s'" % other.name)
    assert other.server.query("SHOW DATABASES LIKE 'of_%s'" % chosen.name)
    aside = [n["set_aside"] for n in cluster.status(chosen)["nodes"] if n["name"] == other.name][0]
    assert aside and "of_%s" % other.name in open(os.path.join(aside, "transactions.sql")).read()


@pytest.mark.full
@several
def test_rebuild_of_a_node_with_a_database_of_its_own_waits_for_an_operator(cluster):
    replica = cluster.other(cluster.begin(writer=False))
    replica.server.unlogged("CREATE DATABASE reports", "CREATE TABLE reports.t (i INT PRIMARY KEY)", "INSERT INTO reports.t VALUES (1)")
    errant(replica)
    kill_database(replica)
    wait_for("the status names it", lambda: "the donor lacks: reports" in cluster.mhactl("status", node=replica).stdout, 120)
    assert replica.server.query("SELECT i FROM reports.t")

    def rebuild(*options):
        """None while an automatic attempt runs."""
        result = cluster.mhactl("rebuild", "--node", replica.name, "--watch", *options, node=replica, timeout_s=180)
        return None if "already being rebuilt" in result.stderr else result

    refused = wait_for("it is tried", rebuild, 60, 0.5)
    assert refused.returncode == 1 and replica.server.query("SELECT i FROM reports.t"), refused
    assert "mhactl rebuild --node %s --discard" % replica.name in refused.stdout + refused.stderr
    done = wait_for("it is accepted", lambda: rebuild("--discard"), 60, 0.5)
    assert done.returncode == 0 and not replica.server.query("SHOW DATABASES LIKE 'reports'"), done
    cluster.wait_in_sync(120)
