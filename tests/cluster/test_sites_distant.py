"""A distant site: its hosts have no vote, the primary moves there and back, and it takes over when the main site is gone."""

import concurrent.futures
import pathlib

import pytest

from bed import rows, wire
from bed.backup import Backups
from bed.host import wait_for
from bed.jobs import Queue
from bed.server import settle
from bed.sites import LAYOUTS, layout
from members import listed, member
from steps import caught_up, last_change, no_primary_for, set_aside
from tiers import SERVERS

pytestmark = pytest.mark.full
each_server = pytest.mark.parametrize("kind", SERVERS)
only_mariadb = pytest.mark.parametrize("kind", ["mariadb"])  # the server has no part in it
REJOIN_S = 180


def wait_voters(cluster, names):
    def voters():
        status = cluster.data_status() or {"nodes": []}
        return sorted(node["name"] for node in status["nodes"] if node["voter"])
    wait_for("only %s vote" % names, lambda: voters() == names.split(), 40)


def begin(make_cluster, kind, sites=LAYOUTS["2+distant"], **options):
    cluster = make_cluster(kind=kind, **sites)
    assert cluster.begin(**options).site.name == "east"
    wait_voters(cluster, "arb db1 db2")
    return cluster, cluster.sites["east"], cluster.sites["west"]


def move(cluster, site, voters):
    for node in site.data:
        caught_up(cluster, node)
    done = cluster.mhactl("switchover", "--to-site", site.name, node=cluster.data[0])
    assert done.returncode == 0, done
    assert cluster.wait_primary().site is site
    wait_voters(cluster, voters)
    cluster.wait_in_sync()


def take_over(cluster, asked, *options):
    """Once it has noticed that the others are gone."""
    def preview():
        shown = cluster.mhactl("failover", "--to-site", "west", *options, node=asked)
        assert shown.returncode == 1, shown
        return "add --accept-data-loss" in shown.stderr and shown.stderr
    shown = wait_for("it shows what would be lost", preview, 20)
    done = cluster.mhactl("failover", "--to-site", "west", "--accept-data-loss", *options, node=asked)
    print(shown, done.stdout, done.stderr)
    assert done.returncode == 0, done
    return shown


def takes_writes(node):
    return node.cluster.has_vip(node) or not node.server.closed()


@each_server
def test_there_and_back(make_cluster, kind):
    """https://github.com/patroni/patroni/issues/2814, https://github.com/patroni/patroni/issues/3028"""
    cluster, east, west = begin(make_cluster, kind)
    refused = cluster.mhactl("failover", "--to-site", "west", "--accept-data-loss", node=west.data[0])
    assert refused.returncode == 1 and "is serving" in refused.stderr, refused
    move(cluster, west, "arb db3 db4")
    assert cluster.mhactl("switchover", node=cluster.data[0]).returncode == 0
    assert cluster.wait_primary().site is west
    cluster.wait_in_sync()
    move(cluster, east, "arb db1 db2")
    assert cluster.judge() == []


@only_mariadb
def test_a_lone_host_among_the_founders(make_cluster, kind):
    """`nodes` has four members, of which three vote."""
    cluster, _east, _west = begin(make_cluster, kind, layout(east="db1 db2 arb", west="db3", distant="west"))
    assert cluster.judge() == []


@each_server
def test_there_and_back_by_a_lone_host(make_cluster, kind):
    """It joins a running cluster, and there its commits wait for nobody."""
    cluster = make_cluster(kind=kind, **layout(east="db1 db2 arb", west="", distant="west"))
    primary = cluster.begin()
    for statement in primary.server.accounts_for("db3"):
        primary.server.query(statement)
    cluster.add_data_host("db3", ["db1", "db2", "db3"], "west").start()
    wait_for("it presents itself", lambda: listed(cluster, primary)["strangers"])
    added = member(cluster, "add", "db3")
    assert added.returncode == 0 and "without a vote" in added.stdout, added
    cluster.wait_in_sync(REJOIN_S)
    wait_for("its site is known", lambda: "db3 is in the distant site" in primary.host.log("agent"), 30)
    assert "gives a vote to db3" not in primary.host.log("agent")
    wait_for("it has applied the schema", lambda: cluster["db3"].server.query(
        "SELECT 1 FROM information_schema.tables WHERE table_schema = 'shop' AND table_name = 'writes'"), 60)
    move(cluster, cluster.sites["west"], "db3")
    move(cluster, cluster.sites["east"], "arb db1 db2")
    assert cluster.judge() == []


@only_mariadb
@pytest.mark.parametrize("moment", ["gives a vote to db3", "db3 joined the sync set", "is open on db3"])
def test_a_move_is_cut_short(make_cluster, kind, moment):
    cluster, _east, _west = begin(make_cluster, kind)
    target = cluster["db3"]
    logged = len(target.host.log("agent"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(cluster.mhactl, "switchover", "--to", "db3", node=target)
        wait_for(moment, lambda: moment in target.host.log("agent")[logged:], 20, 0.002)
        cluster.kill_members(cluster.data)
    for node in cluster.data:
        node.host.start("agent")

    def votes_are_at_the_primary():
        primary, status = cluster.primary(), cluster.data_status()
        return primary and status and not status["switchover"] and \
            {n["name"] for n in status["nodes"] if n["voter"]} == {"arb", *(n.name for n in primary.site.data)}
    wait_for("the votes are on the primary's side", votes_are_at_the_primary, 60)
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.judge() == []


@each_server
def test_the_main_site_is_lost_and_returns(make_cluster, kind):
    """With writes that it never sent. https://github.com/patroni/patroni/issues/1182"""
    cluster, east, west = begin(make_cluster, kind)
    old = cluster.primary()
    cluster.switch.block_port(cluster.port, west.data)
    cluster.wait_acknowledged(wire.now_ns(), count=20)
    old.server.make_errant("unsent")
    cluster.wait_acknowledged(wire.now_ns(), count=50)
    east.power_off()
    cluster.switch.unblock()
    no_primary_for(cluster, west.data, 2000)
    shown = take_over(cluster, cluster["db4"])
    assert "of the last primary %s, as last reported" % old.name in shown and "nothing is missing" not in shown.splitlines()[1], shown
    new = cluster.wait_primary()
    cluster.wait_acknowledged(wire.now_ns())
    assert new.site is west and last_change(cluster)["kind"] == "forced failover"
    cluster.wait_in_sync(least=2)
    back = wire.now_ns()
    east.power_on()
    cluster.wait_in_sync(REJOIN_S)
    wait_voters(cluster, "arb db3 db4")
    assert set_aside(old, "unsent" * (kind != "postgresql")) or kind == "postgresql" and "set-aside" in old.host.log("agent")
    assert not [tried for node in east.data for tried in cluster.sights().tries[node.name] if tried.sent > back]
    move(cluster, east, "arb db1 db2")
    cluster.end_writing()
    assert {ack.key for ack in cluster.writes().acks if ack.sent > back} <= rows.written(cluster.primary().server).keys()


@each_server
def test_the_main_site_was_only_cut_off(make_cluster, kind):
    """Both survivors are told at once. The old site goes on, even under a new primary, until it hears of that:
    https://github.com/patroni/patroni/issues/2587"""
    cluster, east, west = begin(make_cluster, kind)
    east.cut_off(cluster.client)
    assert cluster.mhactl("switchover", node=east.data[0]).returncode == 0
    old = cluster.wait_primary()
    wait_for("west has noticed", lambda: all("add --accept" in cluster.mhactl("failover", "--to-site", "west", node=node).stderr
                                             for node in west.data), 20)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        done = list(pool.map(lambda node: cluster.mhactl("failover", "--to-site", "west", "--accept-data-loss", node=node), west.data))
    assert any(result.returncode == 0 for result in done), done
    new, = [node for node in west.data if takes_writes(node)]
    old.server.make_errant("apart")
    cluster.wait_acknowledged(wire.now_ns(), count=10)
    east.heal()
    wait_for("east has heard", lambda: "reports a takeover" in old.host.log("agent"), 30)
    wait_for("east serves nobody", lambda: not any(cluster.has_vip(node) for node in east.data), 2)
    cluster.wait_in_sync(REJOIN_S)
    assert cluster.primary() is new
    assert set_aside(old, "apart" * (kind != "postgresql")) or kind == "postgresql" and "set-aside" in old.host.log("agent")
    cluster.end_writing()
    for node in cluster.data:
        settle(node.server, new.server)
        assert rows.written(node.server) == rows.written(new.server)


@only_mariadb
def test_the_main_site_has_a_leader_but_no_database(make_cluster, kind):
    """Then it is a forced failover, whose target must first get a vote."""
    cluster, east, west = begin(make_cluster, kind)
    old = cluster.primary()
    other, = (node for node in east.data if node is not old)
    assert cluster.mhactl("priority", other.name, "never", node=old).returncode == 0
    old.power_off()
    wait_for("%s leads" % other.name, lambda: cluster.status(other)["leader"] == other.name, 20)
    take_over(cluster, west.data[0], "--old-primary-is-off")
    assert cluster.wait_primary().site is west
    wait_voters(cluster, "arb db3 db4")
    cluster.wait_acknowledged(wire.now_ns())


@only_mariadb
def test_survivors_that_were_never_to_be_promoted(make_cluster, kind):
    """Nobody could change that without a leader."""
    cluster, east, west = begin(make_cluster, kind)
    assert cluster.mhactl("priority", "db3", "never", node=east.data[0]).returncode == 0
    assert cluster.mhactl("maintenance", "db3", "on", node=east.data[0]).returncode == 0
    wait_for("db3 has heard", lambda: "db3 is in maintenance" in cluster["db3"].host.log("agent"), 10)
    east.power_off()
    cluster["db4"].power_off()
    shown = take_over(cluster, cluster["db3"], "--others-are-off")
    assert "The priority of db3 would be raised" in shown and "The maintenance of db3 would end" in shown, shown
    assert cluster.wait_primary() is cluster["db3"]
    cluster.wait_acknowledged(wire.now_ns())


@each_server
def test_backups_across_a_takeover(make_cluster, kind):
    """The archive ends with rows, and with a primary, of which the survivors never heard."""
    cluster = make_cluster(kind=kind, **LAYOUTS["2+distant"])
    backups = Backups(cluster, verify_days=0)
    east, west = cluster.sites["east"], cluster.sites["west"]
    cluster.begin(writer=False).server.query("CREATE TABLE shop.notes (note VARCHAR(20) PRIMARY KEY)")
    wait_voters(cluster, "arb db1 db2")
    backups.begin()

    def write(note):
        cluster.wait_primary().server.query("INSERT INTO shop.notes VALUES ('%s')" % note)
        backups.wait_archived()

    def notes(server):
        return {row["note"] for row in server.query("SELECT note FROM shop.notes")}
    write("shared")
    wait_for("west has it", lambda: all(notes(node.server) for node in west.data), 20)
    west.cut_off()
    assert cluster.mhactl("switchover", node=east.data[0]).returncode == 0
    write("lost")
    moment = backups.moment()
    backups.wait_archived()
    east.power_off()
    west.heal()
    stored = {path: pathlib.Path(path).read_bytes() for path in backups.pieces() + backups.parts() + backups.files("line-*/copy/*/*.json")}
    take_over(cluster, west.data[0])
    write("new")
    backups.wait("the new line has a copy", lambda: len({path.partition("/copy/")[0] for path in backups.copies()}) == 2, 120)
    write("newest")
    assert [path for path, before in stored.items() if pathlib.Path(path).read_bytes() != before] == []
    with backups.restored("latest") as server:
        assert notes(server) == {"shared", "new", "newest"}
    with backups.restored(moment.isoformat(), "--line", "1") as server:
        assert notes(server) == {"shared", "lost"}


@only_mariadb
@pytest.mark.separate_users
def test_one_survivor_that_has_restarted(make_cluster, kind):
    """It has applied nothing of its logs. The job queue follows."""
    cluster, east, west = begin(make_cluster, kind, writer=False)
    survivor, other = west.data
    queue = Queue.on_cluster(cluster)

    def queue_voters():
        return sorted(m["name"] for m in (cluster.status(survivor)["jobs"] or {}).get("members") or [] if m["voter"])
    wait_for("the queue's votes follow", lambda: queue_voters() == ["arb", "db1", "db2"], 30)
    queue.client(survivor.host).put(b"before")
    east.power_off()
    west.power_off()
    survivor.power_on()
    survivor.host.start("jobs")
    wait_for("it wants the other", lambda: "--others-are-off" in cluster.mhactl("failover", "--to-site", "west", node=survivor).stderr, 20)
    survivor.server.start()
    take_over(cluster, survivor, "--others-are-off")
    assert cluster.wait_primary() is survivor
    wait_for("the queue serves", lambda: "serving; db3 leads" in survivor.host.log("jobs").partition("takes over")[2], 20)
    queue.client(survivor.host).put(b"after")
    for node in (other, *east.nodes):
        node.power_on()
        queue.start(node.host)
    wait_voters(cluster, "arb db3 db4")
    wait_for("the queue's votes follow", lambda: queue_voters() == ["arb", "db3", "db4"], 30)
    assert list(queue.client(east.data[0].host).bodies().values()) == [b"before", b"after"]
    queue.stop()
