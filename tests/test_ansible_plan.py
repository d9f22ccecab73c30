"""The decisions of the Ansible role. machines/test_ansible.py runs it."""

import itertools
import json
import pathlib
import re
import runpy
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[1]
FOLDER = ROOT / "packaging/ansible/roles/mha4rdb"
ROLE = runpy.run_path(str(FOLDER / "filter_plugins/mha4rdb.py"))
NAMES = ("db1", "db2", "arb")
VARIABLES = {"group": "mha4rdb", "upgrade": False, "wait_s": 300, "cluster": "shop", "server": "mariadb", "vip": "192.0.2.10", "arbiter": "arb"}


def prefixed(values):
    return {"mha4rdb_" + name: value for name, value in values.items() if value is not None}


def inventory(names=NAMES, batch=None, own=None, **variables):
    batch = batch or names
    hostvars = {name: prefixed((own or {}).get(name, {})) for name in {*names, *batch}}
    return ROLE["mha4rdb_inventory"]({**prefixed({**VARIABLES, **variables}), **hostvars[batch[0]]}, batch[0], hostvars, {"mha4rdb": names}, batch)


def blank(name, lines="server mariadb\n", status="", manager="apt"):
    """Through a terminal, as with ssh."""
    text = "user 0\nhostname %s.example.com\nmanager %s\n%sstatus\n%s" % (name, manager, lines, status)
    return {"item": name, "stdout": text.replace("\n", "\r\n")}


def stopped(name, status="", lines="", version="0.4.0"):
    return blank(name, "server mariadb\npackage mha4rdb\nmhactl %s\n%s shop\n%s" % (version, "arbiter" if name == "arb" else "agent", lines), status)


def member(name, primary="db2", members=NAMES, identity="", lines="", version="0.4.0", runs=None, **status):
    nodes = [{"name": node, "id": node + identity, "role": "replica", "health": "ok", "database": None, "program_version": runs or version}
             for node in members]
    return stopped(name, json.dumps({"self": name, "formed": True, "leader": primary, "primary": {"node": primary}, "nodes": nodes,
                                     "vip": {"address": "192.0.2.10"}, "redundant": True, **status}, indent=2), lines, version)


def leaderless(name):
    return member(name, leader=None)


def off(name):
    return {"item": name, "unreachable": True}


def plan(*results, **options):
    made = inventory(tuple(result["item"] for result in results), **options)
    assert not made["mistakes"]
    return ROLE["mha4rdb_plan"](made, results)


def hosts_of(steps):
    return [step["host"] for step in steps]


def test_a_cluster_begins_only_where_none_can_exist():
    batches = [batch for size in (1, 2, 3) for batch in itertools.combinations(NAMES, size)]
    for states, batch in itertools.product(itertools.product((blank, stopped, member, leaderless, off), repeat=3), batches):
        made = plan(*(state(name) for state, name in zip(states, NAMES)), batch=batch)
        # On a host that has its files, setup continues what is there.
        may_begin = states[0] in (blank, stopped, leaderless) and states[1:] == (blank, blank) and "db1" in batch
        assert hosts_of(made.get("setups", [])) == (["db1"] if may_begin else []), (states, batch)
        assert bool(made["refusals"]) != (may_begin or member in states[:2]), (states, batch)
        if not made["refusals"]:
            new = [name for state, name in zip(states, NAMES) if state is blank and name in batch and not (may_begin and name == "db1")]
            assert hosts_of(made["joins"]) == new and set(hosts_of(made["installs"])) <= set(batch), (states, batch)


@pytest.mark.parametrize("cause, options", [
    ("mha4rdb_cluster is missing", {"cluster": None}),
    ('mha4rdb_cluster is "a b"', {"cluster": "a b"}),
    ("no variable mha4rdb_vips", {"vips": "192.0.2.10"}),
    ("mha4rdb_server must be", {"server": "postgres"}),
    ("mha4rdb_vip is missing", {"vip": ""}),
    ('"192.0.2" is not an address', {"vip": "192.0.2"}),
    ("given twice", {"reader_vip": ["192.0.2.10"]}),
    ("mha4rdb_reader_vip needs", {"vip": "none", "reader_vip": "192.0.2.20"}),
    ("must name a host of the group", {"arbiter": True}),
    ("no database host", {"names": ("arb",)}),
    ("web is not in the group", {"batch": ("db1", "web")}),
    ("must be a list", {"setup_options": "--no-tls"}),
    ("true or false", {"upgrade": "latest"}),
    ("must be seconds", {"wait_s": "5m"}),
    ("go together", {"repository": "file:/srv"}),
    ("set it in the inventory", {"address": "192.0.2.11"}),
    ("db2 has another value", {"own": {"db2": {"vip": "192.0.2.20"}}}),
])
def test_mistakes_in_the_inventory(cause, options):
    mistake, = inventory(**options)["mistakes"]
    assert cause in mistake


@pytest.mark.parametrize("cause, results, options", [
    ("db2 has no mariadb server", (blank("db1"), blank("db2", "server mysql\n"), blank("arb")), {}),
    ("both the node db1", map(blank, NAMES), {"own": {"db2": {"node": "db1"}}}),
    ("no such address", (blank("db1", "server mariadb\naddress 192.0.2.11\n"), blank("arb")), {"own": {"db1": {"address": "192.0.2.12"}}}),
    ("set mha4rdb_upgrade", (blank("db1"), blank("arb", "mhactl 0.3.0\n")), {}),
    ("no host is a member", map(blank, NAMES), {"own": {"db2": {"replaces": "db0"}}}),
    ("mha4rdb_arbiter does not name it", map(member, NAMES), {"arbiter": None}),
    ("db2 is a database host", map(member, NAMES[:2]), {"arbiter": "db2"}),
    ("cannot rename", map(member, NAMES), {"own": {"db2": {"node": "two"}}}),
    ("see mhactl vip set", map(member, NAMES), {"vip": "none"}),
    ("no Galera cluster", map(member, NAMES), {"server": "galera"}),
    ("not members of the same cluster", (member("db1", "db1", ["db1"], "'"), blank("db2"), member("arb")), {}),
    ("has been removed", (member("db1", removed="yes"), member("db2"), member("arb")), {}),
    ("still in the inventory", (*map(member, NAMES), blank("db3")), {"own": {"db3": {"replaces": "arb"}}}),
    ("no such member", (*map(member, NAMES), blank("db3")), {"own": {"db3": {"replaces": "abr"}}}),
    ("an upgrade needs all hosts", (off("db1"), member("db2"), member("arb")), {"upgrade": "true"}),
])
def test_what_does_not_fit_the_hosts(cause, results, options):
    refusal, = plan(*results, **options)["refusals"]
    assert cause in refusal


def test_an_interrupted_join_is_continued():
    own = {"db3": {"replaces": "db0"}}
    for db3, members in ((stopped("db3"), (*NAMES, "db0")), (member("db3", members=(*NAMES, "db0", "db3")), (*NAMES, "db0", "db3"))):
        join, = plan(*(member(name, members=members) for name in NAMES), db3, own=own)["joins"]
        assert join["invite"] == ["--replace", "db0"]
    assert not plan(*(member(name, members=(*NAMES, "db3")) for name in (*NAMES, "db3")), own=own)["joins"]
    assert not plan(*map(member, NAMES), own={"db1": {"replaces": "db1"}})["joins"]


def test_the_primary_is_upgraded_last():
    assert hosts_of(plan(*(member(name, "db1") for name in NAMES), upgrade="yes")["upgrades"]) == ["arb", "db2", "db1"]
    assert not plan(*map(member, NAMES), upgrade="false")["upgrades"]


def test_what_clients_depend_on_is_not_restarted_on_the_primary():
    def moves(unit, host="db1", vip=None):
        return ROLE["mha4rdb_must_switch_over"]({"self": host, "primary": {"node": "db1"}, "vip": vip}, ["mha4rdb-" + unit])

    vip = {"address": "192.0.2.10"}
    assert moves("agent") and moves("gate") and moves("agent", vip=vip) and moves("vipd", vip=vip)
    assert not (moves("hooks") or moves("gate", vip=vip) or moves("gate", "db2") or moves("agent", "db2"))
    assert not ROLE["mha4rdb_must_switch_over"]({}, ["mha4rdb-agent"])


def test_a_server_in_use_does_not_join_an_empty_one():
    def server(name, data):
        return blank(name, "server mariadb\n" + data)

    kinds = ("data 0\n", "", "data 1\n")
    for first, second in itertools.product(kinds, repeat=2):
        refused = kinds.index(second) > kinds.index(first)
        for batch in (NAMES, ("db1",)):
            assert bool(plan(server("db1", first), server("db2", second), server("arb", kinds[2]), batch=batch)["refusals"]) == refused
        assert bool(plan(member("db1", "db1", ["db1"], lines=first), server("db2", second), blank("arb"))["refusals"]) == refused
    wrong = (server("db1", kinds[0]), server("db2", kinds[2]), blank("arb"))
    assert "list the host with your data first" in plan(*wrong)["refusals"][0]
    assert not plan(*wrong, own={"db2": {"host_options": ["--server", "mysql.service"]}})["refusals"]


def test_a_shared_arbiter_is_not_upgraded():
    results = (member("db1"), member("db2"), member("arb", lines="arbiter_as shop arb\narbiter_as wiki arb\n"))
    refusal, = plan(*results, upgrade=True)["refusals"]
    assert "also the arbiter of wiki," in refusal and not plan(*results)["refusals"]
    assert hosts_of(plan(*results, upgrade=True, batch=NAMES[:2])["upgrades"]) == ["db1", "db2"]


def test_an_upgrade_comes_before_the_joins():
    def with_new(name, upgrade, batch=None, **options):
        return plan(*(member(old, **options) for old in NAMES if old != name), blank(name), upgrade=upgrade, batch=batch)

    made = with_new("db3", True, version="0.2.0")
    assert hosts_of(made["upgrades"]) == ["arb", "db1", "db2"] and not made["late_upgrades"] and not made["refusals"]
    for made in (with_new("db3", False, version="0.2.0"), with_new("db3", False, runs="0.2.0"),
                 with_new("db3", True, ("db3", "db1"), version="0.2.0"), with_new("db3", True, version="0.2.0", redundant=False)):
        assert "db3 can only join once" in made["refusals"][0]
    made = with_new("arb", True, version="0.3.0", redundant=False)
    assert hosts_of(made["late_upgrades"]) == ["db1", "db2"] and not made["upgrades"] and not made["refusals"]
    assert "arb gets the cluster's key" in made["warnings"][0]
    assert not with_new("arb", True, version="0.3.0")["warnings"] and not with_new("arb", False)["warnings"]


def test_a_stopped_member_keeps_its_name():
    members = ("one", "db2", "third")
    results = (stopped("db1", lines="agent_as shop one\n"), member("db2", members=members),
               stopped("arb", lines="arbiter_as shop third\narbiter_as wiki arb\n"))
    assert not plan(*results)["joins"]
    assert "cannot rename" in plan(*results, own={"db1": {"node": "db1"}})["refusals"][0]


@pytest.mark.parametrize("text, members", [
    ((ROOT / "packaging/samples/agent.conf").read_text(), ["shop db1"]),
    ((ROOT / "packaging/samples/arbiter.conf").read_text(), ["shop arb"]),
    ('\ufeffcluster: "shop" // node = "old"\r\n', ["shop "]),
    ('clusters = ({ node="a"; nodes = ({ name = "b"; }); cluster = "shop"; },\n# { cluster = "gone"; }\n{ cluster = "wiki"; node = "c"; });',
     ["shop a", "wiki c"]),
], ids=("agent", "arbiter", "no-node", "shared"))
def test_the_survey_reads_the_names(tmp_path, text, members):
    function, = re.findall(r"(?ms)^members_in\(\) \{.*?^\}$", (FOLDER / "files/survey.sh").read_text())
    (tmp_path / "conf").write_bytes(text.encode())
    said = subprocess.check_output(["sh", "-c", function + "\nmembers_in as conf"], cwd=tmp_path, env={"LC_ALL": "C"}, text=True)
    assert said.splitlines() == ["as " + member for member in members]


def test_what_the_queue_lacks():
    def lacks(state, connected):
        return ROLE["mha4rdb_queue_lacks"]({"stdout": json.dumps({"jobs": state and {"state": state, "members": [
            {"name": "db1", "connected": True}, {"name": "arb", "connected": connected}]}})})

    assert lacks("serving", False) == ["arb"] and lacks("starting", True) and ROLE["mha4rdb_queue_lacks"]({"stdout": ""})
    assert not lacks("serving", True) and not lacks(None, False)


def test_a_confined_mysql_gets_the_guides_commands():
    results = (blank("db1", "server mysql\n"), *(blank(name, "server mysql\nconfined mysql\n") for name in NAMES[1:]))
    assert hosts_of(plan(*results, server="mysql")["confined"]) == ["db2"]
    commands, = re.findall(r"echo '(include .*)' >>(\S+)\n(apparmor_parser .*)", (ROOT / "docs/install.md").read_text())
    assert all(": %s\n" % part in (FOLDER / "tasks/apparmor.yml").read_text() for part in commands)


def test_the_queue_alone():
    made = plan(*(blank(name, "") for name in NAMES), server="none")
    assert "--no-database" in made["setups"][0]["arguments"]
    assert ["--no-database" in join["options"] for join in made["joins"]] == [True, False]
    assert "correct mha4rdb_server" in plan(*map(member, NAMES), server="none")["refusals"][0]


SITES = {"db1": {"site": "east"}, "db2": {"site": "west", "site_vip": "198.51.100.10", "distant": "true"}, "arb": {"site": "north"}}


def test_each_host_names_its_site():
    made = plan(*map(blank, NAMES), own=SITES)
    assert made["setups"][0]["arguments"][-5:] == ["--vip=192.0.2.10", "--node", "db1", "--site", "east"]
    assert [join["options"] for join in made["joins"]] == [
        ["--distant", "--vip=198.51.100.10", "--node", "db2", "--site", "west"], ["--arbiter", "--node", "arb", "--site", "north"]]
    assert not made["completes"]
    assert not plan(*(member(name, vip={"address": "198.51.100.10"}) for name in NAMES), own=SITES)["refusals"]
    assert "main site first" in plan(*map(blank, ("db2", "db1", "arb")), own=SITES)["refusals"][0]


@pytest.mark.parametrize("host, values, mistake", [
    ("arb", {}, "arb lacks mha4rdb_site"), ("arb", {"site": "East"}, "spelling"), ("arb", {"site": "a b"}, "a name has"),
    ("arb", SITES["db2"], "cannot be in a distant site"), ("db2", {"site": "west", "distant": "far"}, "true or false"),
    ("db2", {"site": "east", "site_vip": "192.0.2.9"}, "the same on all database hosts"),
    ("db2", {"site": "west", "site_vip": "x"}, "is not an address")])
def test_mistakes_in_sites(host, values, mistake):
    found, = inventory(own={**SITES, host: values})["mistakes"]
    assert mistake in found


def test_packages_on_red_hat():
    made = plan(blank("db1", "server postgresql\nmajor 16\n", manager="dnf"), blank("arb", manager="dnf"), server="postgresql")
    assert [step["packages"] for step in made["installs"]] == [
        ["mha4rdb", "mha4rdb-client", "mha4rdb-postgresql", "mha4rdb-postgresql-16-guard"], ["mha4rdb-arbiter", "mha4rdb-client"]]


def test_the_manual_has_each_variable():
    documented = set(re.findall(r"mha4rdb_(\w+)", (ROOT / "docs/ansible.md").read_text()))
    assert documented == {*ROLE["OF_CLUSTER"], *ROLE["OF_RUN"], *ROLE["OF_HOST"]}
