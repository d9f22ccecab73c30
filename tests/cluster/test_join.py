"""New hosts that come with a code from `mhactl invite`: what they are given, and who is given nothing. The questions of `mhactl join` are asked
by joiner.c; what it does on its own host is tried under a real systemd (tests/machines/three_commands.py)."""

import json
import signal
import subprocess

import pytest

from bed import settings, wire
from bed.backup import Backups
from bed.cluster import Node
from bed.host import Host, wait_for
from bed.server import AGENT_PASSWORD, REPLICATION_PASSWORD
from members import listed
from steps import rewrite, switch_over


@pytest.fixture
def cluster(make_cluster):
    """Of one host that serves alone, as `mhactl setup` makes it."""
    made = make_cluster(data=("db1",), arbiter=None)
    made.begin(writer=False)
    return made


@pytest.fixture
def hosts(cluster):
    """On the same network, without any program."""
    return [Host(cluster.run, name, octet, cluster.switch) for name, octet in (("one", 51), ("other", 52))]


def invite(cluster, *options):
    result = cluster.mhactl("-o", "json", "invite", *options, node=cluster["db1"])
    assert result.returncode == 0, result.stderr
    told = json.loads(result.stdout)
    assert told["address"] == cluster["db1"].host.address and told["code"] in told["command"] and 0 < told["valid_s"] <= 900
    return told["code"]


def question(cluster, host, code, step="settings", name=None, arbiter=False, kind="mariadb", old=False):
    """The command that asks db1. `host` is a bed's."""
    return [cluster.run.program("tests/cluster/joiner"), cluster["db1"].host.address, code, step, name or host.name,
            "%s:%d" % (host.address, settings.PORT), "arbiter" if arbiter else "data", "" if arbiter else kind, *["old"] * old]


def ask(cluster, host, *arguments, **options):
    """The answer; one that never came is one with the reason as its error."""
    result = host.run_command(*question(cluster, host, *arguments, **options), timeout=20)
    if result.returncode:
        return {"error": result.stderr, "key": "", "agent_password": "", "member": False, "again": True}
    return json.loads(result.stdout)


def test_a_new_host_gets_every_address_unless_it_is_too_old(make_cluster):
    cluster = make_cluster(data=("db1",), arbiter=None, additional=["2001:db8:77::10"], readers=["192.0.2.20"],
                           vip_extra="reader_lag_most_ms = 2000; readers_fall_back = false;")
    cluster.begin(writer=False)
    host, code = Host(cluster.run, "one", 51, cluster.switch), invite(cluster)
    refused = ask(cluster, host, code, old=True)
    assert "only one virtual IP" in refused["error"] and "install the version that db1 runs" in refused["error"] and not refused["key"]
    answer = ask(cluster, host, code)
    assert answer["other_vips"] == [["2001:db8:77::10/128", False], ["192.0.2.20/32", True]]
    assert (answer["settings"]["vip.reader_lag_most_ms"], answer["settings"]["vip.readers_fall_back"]) == ("2000", "false")
    assert ask(cluster, host, invite(cluster, "--arbiter", "--full-key"), arbiter=True, old=True)["error"] == ""


@pytest.mark.full
def test_a_new_mysql_host_does_not_sync_either(make_cluster):
    cluster = make_cluster(kind="mysql", data=("db1",), arbiter=None, database_extra="    sync_received = false;\n")
    cluster.begin(writer=False)
    answer = ask(cluster, Host(cluster.run, "one", 51, cluster.switch), invite(cluster), kind="mysql")
    assert answer["settings"]["database.sync_received"] == "false"


@pytest.mark.full
def test_a_new_host_hears_of_the_backups(make_cluster):
    cluster = make_cluster(data=("db1",), arbiter=None)
    backups = Backups(cluster, verify_days=0)
    cluster.begin(writer=False)
    backups.begin()
    assert ask(cluster, Host(cluster.run, "one", 51, cluster.switch), invite(cluster))["backups"] == backups.repository


@pytest.mark.full
def test_a_host_leaves_while_the_primary_is_asked_for_it(make_cluster):
    """As by Ctrl-C. The answer comes when there is nobody to give it to."""
    cluster = make_cluster(profile="wan")
    cluster.begin(writer=False)
    if cluster.primary() is cluster["db1"]:
        assert switch_over(cluster, "--to", "db2").returncode == 0
    cluster.wait_in_sync(60)
    host, code = Host(cluster.run, "one", 51, cluster.switch), invite(cluster)
    assert ask(cluster, host, code)["error"] == ""
    cluster["db2"].host.signal("agent", signal.SIGSTOP)
    left = host.run_command("timeout", "1.5", *question(cluster, host, code, "configuration"))
    cluster["db2"].host.signal("agent", signal.SIGCONT)
    assert left.returncode == 124, left
    # It says "again" while the primary's server is being read. A restarted agent would never answer.
    wait_for("the agent still knows the code", lambda: ask(cluster, host, code, "configuration").get("configuration"), 10)


OTHER_CODE = "04hm-asw9-nf6y-zzpw-qac7-cn1j-208s"  # well formed, but another cluster's


def test_a_code_is_for_one_host_and_gives_what_its_kind_needs(cluster, hosts):
    one, other = hosts
    code = invite(cluster)

    # whoever has no code, or another one, reaches nothing
    assert "does not know this code" in ask(cluster, one, OTHER_CODE)["error"]
    assert "typo in group 1" in ask(cluster, one, ("1" if code[0] != "1" else "2") + code[1:])["error"]

    # what cannot be is refused before anything is given, and the code stays good
    refused = ask(cluster, one, code, kind="mysql")
    assert "of kind \"mariadb\"" in refused["error"] and not refused["key"]
    assert "another name with --node" in ask(cluster, one, code, name="db1")["error"]
    assert "cannot be a node's name" in ask(cluster, one, code, name="a b")["error"]
    assert "is for a database host" in ask(cluster, one, code, arbiter=True)["error"]
    assert cluster.mhactl("key", "rotate", node=cluster["db1"]).returncode == 0
    refused = ask(cluster, one, code)
    assert "key is being replaced" in refused["error"] and not refused["key"]
    assert cluster.mhactl("key", "cancel", node=cluster["db1"]).returncode == 0

    # the first host that proves the code gets all, again too; nobody else does
    for old in (False, True):
        answer = ask(cluster, one, code, old=old)
        assert answer["error"] == "" and answer["cluster"] == "shop" and answer["key"] == cluster.key.strip()
        assert (answer["agent_password"], answer["replication_password"]) == (AGENT_PASSWORD, REPLICATION_PASSWORD)
        assert answer["vip"] == settings.VIP + "/32" and len(answer["settings"]) > 5
        # one without the other would mean something else there
        assert {"database.probe_timeout_ms", "database.standstill_timeout_ms"} <= answer["settings"].keys()
        assert answer["nodes"] == [["db1", "%s:%d" % (cluster["db1"].host.address, settings.PORT), False, True]]
    refused = ask(cluster, other, code)
    assert "has been used by one" in refused["error"] and "mhactl invite" in refused["error"] and not refused["key"] and not refused["agent_password"]

    # an arbiter's host gets no password and only the arbiter's key, whatever it says it is
    code = invite(cluster, "--arbiter")
    assert "is for an arbiter" in ask(cluster, other, code)["error"]
    refused = ask(cluster, other, code, arbiter=True, old=True)
    assert "mhactl invite --arbiter --full-key" in refused["error"] and not refused["key"]
    full = invite(cluster, "--arbiter", "--full-key")
    assert [ask(cluster, other, full, arbiter=True, old=old)["key"] + "\n" for old in (True, False)] == [cluster.key, cluster.arbiter_key]
    answer = ask(cluster, other, code, arbiter=True)
    assert answer["error"] == "" and answer["key"] == cluster.arbiter_key.strip() and cluster.key.strip() not in json.dumps(answer)
    assert answer["agent_password"] == answer["replication_password"] == answer["vip"] == ""

    # the codes are the process's own
    code = invite(cluster)
    cluster["db1"].host.stop("agent")
    assert "cannot be reached" in ask(cluster, one, code)["error"]
    cluster["db1"].host.start("agent")
    wait_for("it listens again", lambda: "cannot be reached" not in ask(cluster, one, code)["error"], 20)
    assert "has been restarted" in ask(cluster, one, code)["error"]
    assert ask(cluster, one, invite(cluster))["error"] == ""


@pytest.mark.full
def test_codes_expire_and_make_room_for_new_ones(make_cluster):
    cluster = make_cluster(data=("db1",), arbiter=None, clocks=True)
    node = cluster.begin(writer=False)
    host = Host(cluster.run, "one", 51, cluster.switch)
    codes = [invite(cluster) for _ in range(16)]
    refused = cluster.mhactl("invite", node=node)
    assert refused.returncode == 1 and "too many codes" in refused.stderr, refused

    node.clock.suspended_for(15 * 60)
    late = ask(cluster, host, codes[0])
    assert "has expired" in late["error"] and "mhactl invite" in late["error"] and not late["key"]
    assert ask(cluster, host, invite(cluster))["key"] == cluster.key.strip()
    assert "does not know this code" in ask(cluster, host, codes[0])["error"]
    assert "has expired" in ask(cluster, host, codes[2])["error"]

    node.clock.suspended_for(60 * 60)
    invite(cluster)  # sets the timer
    assert "does not know this code" in ask(cluster, host, codes[-1])["error"]


@pytest.mark.full
def test_a_code_outlasts_a_long_copy_if_its_host_reminds_of_it(make_cluster):
    cluster = make_cluster(data=("db1",), arbiter=None, clocks=True)
    node = cluster.begin(writer=False)
    reminding, silent = [(Host(cluster.run, name, octet, cluster.switch), invite(cluster)) for name, octet in (("one", 51), ("other", 52))]
    assert ask(cluster, *reminding)["key"] and ask(cluster, *silent)["key"]
    node.clock.suspended_for(50 * 60)
    reminding[0].run_command(*question(cluster, *reminding, "remind"), timeout=20, check=True)
    node.clock.suspended_for(100 * 60)
    invite(cluster)  # sets the timer
    assert "does not know this code" in ask(cluster, *silent, "enter")["error"]
    assert "its agent has not connected to db1" in ask(cluster, *reminding, "enter")["error"]


def test_two_hosts_with_one_code_at_once(cluster, hosts):
    """One of them gets the settings, the other hears who."""
    for _ in range(5):
        code = invite(cluster)
        program = cluster.run.program("tests/cluster/joiner")
        asked = [subprocess.Popen(h.enter(program, cluster["db1"].host.address, code, "settings", h.name, h.address + ":7420", "data", "mariadb"),
                                  stdout=subprocess.PIPE, text=True) for h in hosts]
        answers = [json.loads(p.communicate(timeout=20)[0]) for p in asked]
        assert sorted(bool(a["key"]) for a in answers) == [False, True], answers
        assert [a for a in answers if "has been used by" in a["error"]]


def come(cluster, name, arbiter, lists):
    """A new host, set up as `mhactl join` does it: it is none of those that form a group."""
    if arbiter:
        node = cluster.nodes[name] = Node(cluster, name, 11 + len(cluster.nodes), True)
        node.lists = lists
        settings.configure(cluster, node)
    else:
        node = cluster.add_data_host(name, lists)
    if len(lists) % 2 == 0:
        rewrite(node, 'name = "%s"; ' % name, 'name = "%s"; joins = true; ' % name, "etc/arbiter.conf" if arbiter else "etc/agent.conf")
    node.start()
    return node


def enter(cluster, node, code):
    def entered():
        answer = ask(cluster, node.host, code, "enter", arbiter=node.arbiter)
        assert answer["member"] or answer["again"], answer
        return answer["member"]
    wait_for("%s is let in" % node.name, entered, 30, 0.2)


def voters(cluster):
    return sorted(m["name"] for m in listed(cluster, cluster["db1"])["members"] if m["voter"])


@pytest.mark.parametrize("order", [("db2", "arb"), pytest.param(("arb", "db2"), marks=pytest.mark.full)], ids="-".join)
def test_the_second_one_votes_with_the_third(cluster, order):
    """Whatever order they come in. The writes of a client go on. The replication account of the second server is made by itself, as the
    agent's own may pass on what it needs."""
    cluster["db1"].server.query("SET SESSION sql_log_bin = 0", "GRANT REPLICATION SLAVE ON *.* TO 'mha4rdb'@'localhost' WITH GRANT OPTION")
    cluster.start_writer()
    since = wire.now_ns()
    for i, name in enumerate(order):
        arbiter = name == "arb"
        code = invite(cluster, *["--arbiter"] * arbiter)
        node = come(cluster, name, arbiter, ["db1", *order[:i + 1]])
        assert ask(cluster, node.host, code, arbiter=arbiter)["error"] == ""
        enter(cluster, node, code)
        if i == 0:
            wait_for("it is told what is missing", lambda: "mhactl invite" in (listed(cluster, cluster["db1"])["changing"] or ""), 10)
            assert voters(cluster) == ["db1"]
            if not arbiter:
                wait_for("its server replicates", lambda: node.server.replicating_from(cluster["db1"].server), 60)
            node.host.stop(node.daemons[-1])  # it is not needed
            cluster.wait_acknowledged(wire.now_ns(), 10, count=20)
            node.host.start(node.daemons[-1])
    wait_for("all three vote", lambda: voters(cluster) == ["arb", "db1", "db2"], 30)
    cluster.wait_in_sync(60)
    assert cluster.primary() is cluster["db1"]
    cluster.wait_acknowledged(since, 10, count=20)
