"""The first start: of empty servers (every other test's beginning, too), of servers with data, of a pair that serves already."""

from bed import wire
from bed.cluster import sleep_ms
from bed.host import wait_for
from bed.server import create_schema, settle
from scenario import scenario
from steps import ELECTION_MS, Stalls, gap_ms, no_primary_for, set_aside, told, words

KEYS = 50


def with_data(node, first=-1):
    """As it was before there was a cluster: rows that some application wrote, and a server that was closed again."""
    node.server.install_separately()
    node.server.start_open()
    create_schema(node.server)
    values = ", ".join("(%d, 0, 'old')" % (first - i) for i in range(KEYS))
    node.server.query("INSERT INTO shop.writes VALUES " + values)
    node.server.close_by_hand()


def old_rows(node):
    return node.server.query("SELECT COUNT(*) AS n FROM shop.writes WHERE note = 'old'")[0]["n"]


def install_separately(cluster):
    for node in cluster.data:
        node.server.install_separately()


NO_COPY_NO_STANDBY = {"postgresql": "empty servers always get a copy: see I1"}


@scenario("I0", "first start: empty servers, each installed by itself", rejoin="manual",
          without=dict.fromkeys(("mariadb", "mysql"), "so does every test begin"))
def test_empty_servers(cluster):
    """Only a copy can follow a PostgreSQL server. Nothing is lost by one, so no operator is asked."""
    install_separately(cluster)
    cluster.begin()
    assert not any(set_aside(node) for node in cluster.data)
    assert cluster.judge() == []


@scenario("I1", "first start: one server with data, the others empty", quick=("mariadb-2", "postgresql-2"))
def test_one_with_data(cluster):
    """It is the primary, and the others get what it has."""
    install_separately(cluster)
    owner = cluster.data[-1]
    with_data(owner)
    primary = cluster.begin()
    assert primary is owner
    for node in cluster.data:
        wait_for("%s has the old rows" % node.name, lambda: old_rows(node) == KEYS, 20)
    assert cluster.judge() == []


@scenario("I2", "first start: one with data whose logs were purged, the others empty: they are rebuilt", without=NO_COPY_NO_STANDBY)
def test_one_with_data_and_no_logs(cluster):
    """What the others would need to follow is gone from its logs: they are made anew where that is allowed."""
    owner = cluster.data[0]
    with_data(owner)
    owner.server.purge_logs()
    primary = cluster.begin(sync_timeout_s=150)
    assert primary is owner
    for node in cluster.data:
        assert old_rows(node) == KEYS
    assert cluster.judge() == []


@scenario("I2m", "... and with rejoin = manual they wait for an operator", without=NO_COPY_NO_STANDBY, rejoin="manual")
def test_one_with_data_and_no_logs_by_hand(cluster):
    owner = cluster.data[0]
    with_data(owner)
    owner.server.purge_logs()
    cluster.start()
    assert cluster.wait_primary(60) is owner
    for rebuilt, node in enumerate(cluster.others(owner), 1):
        wait_for("it says what it waits for", lambda: told(cluster, node, ["mhactl rebuild --node " + node.name]), 60)
        assert not node.server.made_anew()
        result = cluster.mhactl("rebuild", "--node", node.name, node=owner)
        assert result.returncode == 0, result
        cluster.wait_in_sync(150, least=1 + rebuilt)
    assert [old_rows(node) for node in cluster.data] == [KEYS] * len(cluster.data)


@scenario("I2b", "first start: one whose data are older than its log, the others empty: they are rebuilt", without=NO_COPY_NO_STANDBY)
def test_one_with_data_that_were_never_logged(cluster):
    """As on a server that had no binary log, or no GTIDs, until it was prepared for the cluster."""
    owner = cluster.data[0]
    owner.server.start()
    owner.server.open_by_hand()
    create_schema(owner.server, owner.server.unlogged)
    owner.server.unlogged("INSERT INTO shop.writes VALUES (-1, 0, 'old')")
    if len(cluster.data) == 3:
        owner.server.query("CREATE USER somebody@localhost")  # since then it has a log
    owner.server.close_by_hand()
    primary = cluster.begin(sync_timeout_s=150)
    assert primary is owner
    for node in cluster.data:
        assert old_rows(node) == 1
    assert cluster.judge() == []


@scenario("I3", "first start: a pair that serves is taken over without an outage", quick=("mariadb-2", "postgresql-2"))
def test_pair_that_serves(cluster):
    """A client writes to the old primary's own address throughout: no write of its fails."""
    old, *replicas = cluster.data
    old.server.start_open()
    for replica in replicas:
        replica.server.start()
    create_schema(old.server)
    for replica in replicas:
        replica.server.follow_by_hand(old.server)
    for replica in replicas:
        settle(replica.server, old.server)
    cluster.start_watch()
    cluster.start_writer(address=old.host.address)
    sleep_ms(500)
    taken, stalls = wire.now_ns(), Stalls()
    cluster.start()
    assert cluster.wait_primary(60) is old
    cluster.wait_in_sync(90)
    cluster.wait_acknowledged(wire.now_ns(), 20, count=50)
    failures = cluster.writes().failures_after(taken)
    # "slow": it waited for its answer, and got it
    broken = [f for f in failures if f[1] != "slow"]
    assert not broken, broken[:5]
    assert gap_ms(cluster, taken) < 2 * ELECTION_MS + stalls.end_ms(), "its writes stood still"
    assert cluster.judge() == []


@scenario("I4", "first start: two that diverge: refused, with the choice", quick=("mariadb-2",))
def test_two_that_diverge(cluster):
    """Nobody is opened by itself; the operator chooses, and what the other one had alone is set aside."""
    one, two, *_rest = cluster.data
    with_data(one, first=-1)
    with_data(two, first=-1001)
    cluster.start_watch()
    cluster.start()
    wait_for("the choice is named: " + words(cluster), lambda: "mhactl init" in words(cluster), 40)
    text = words(cluster)
    assert one.name in text and two.name in text
    no_primary_for(cluster, cluster.data, 2000)
    result = cluster.mhactl("init", "--primary", two.name, node=two)
    assert result.returncode == 1 and "--discard-others" in result.stdout + result.stderr, result
    no_primary_for(cluster, cluster.data, 500)
    result = cluster.mhactl("init", "--primary", two.name, "--discard-others", node=two)
    assert result.returncode == 0, result
    assert cluster.wait_primary(30) is two
    if cluster.kind == "postgresql":  # two initdbs have no log in common, from which rows could be told
        wait_for("the other's data are given up", lambda: "databases are discarded" in one.host.log("agent"), 90)
    else:
        wait_for("what the other had alone is set aside", lambda: set_aside(one, "old"), 90)
    cluster.wait_in_sync(120)
    cluster.start_writer()
    assert old_rows(two) == KEYS and old_rows(one) == KEYS
    assert one.server.query("SELECT COUNT(*) AS n FROM shop.writes WHERE k = -1")[0]["n"] == 0
    assert cluster.judge() == []


@scenario("I5", "a server comes later, with databases that stand in no log: they are asked for, not dropped", without={
    "postgresql": "has nothing that stands in no log: see I6"})
def test_databases_of_its_own(cluster):
    """As restored by hand from a dump, or written before it had a binary log."""
    primary = cluster.begin()
    late = cluster.other(primary)
    late.power_off()
    late.server.renew()
    late.host.power_on()
    late.server.start()
    late.server.open_by_hand()
    late.server.unlogged("CREATE DATABASE old", "CREATE TABLE old.t (v INT)", "INSERT INTO old.t VALUES (7)")
    late.server.close_by_hand()
    cluster.watch_up(late)
    late.start()
    wait_for("they are named", lambda: "databases of its own" in cluster.mhactl("status", node=primary).stdout, 60)
    assert late.server.query("SELECT v FROM old.t") == [{"v": 7}] and not late.server.replica_status()
    late.server.unlogged("DROP DATABASE old")
    cluster.wait_in_sync(150)
    assert cluster.judge() == []
