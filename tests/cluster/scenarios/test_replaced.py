"""Members that lost their disks: refused until an operator lets them in as new ones."""

from bed import wire
from bed.host import wait_for
from members import listed, member, wait_non_member, wipe
from scenario import scenario
from steps import ELECTION_MS, force, in_sync, no_primary_for

THIRTY = "arbiter (or a data host's member) replaced by one with an empty disk"


@scenario(30, THIRTY, quick=("mariadb-2",), without={"3": "has no arbiter"})
def test_wiped_arbiter_is_replaced(cluster):
    """It is refused until an operator lets it in; then the cluster survives a failure by its vote."""
    primary = cluster.begin(pace_ms=5)
    other = cluster.other(primary)
    before = {m["name"]: m["id"] for m in listed(cluster, primary)["members"]}
    refused = member(cluster, "replace", "arb")
    assert refused.returncode == 1 and "has connected to" in refused.stderr, refused
    wipe(cluster.arbiter)
    wait_non_member(cluster, primary, "arb")
    status = cluster.mhactl("status", node=primary).stdout
    assert "mhactl member replace arb" in status, status
    own = cluster.mhactl("status", node=cluster.arbiter)
    assert "mhactl member replace arb" in own.stdout, own
    assert "mhactl member replace arb" in cluster.arbiter.host.log("arbiter")
    result = member(cluster, "replace", "arb", node=other)  # any agent takes the command on to the leader
    assert result.returncode == 0 and "arb is a member, and votes" in result.stdout, result
    after = {m["name"]: m for m in listed(cluster, primary)["members"]}
    assert all(m["voter"] for m in after.values()) and len(after) == 3
    assert {n for n in after if after[n]["id"] != before[n]} == {"arb"}
    assert not listed(cluster, primary)["strangers"]
    event = wire.now_ns()
    primary.power_off()
    assert cluster.wait_primary(20, but=primary) is other
    cluster.wait_acknowledged(event + 100_000_000, 20)
    primary.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(30, THIRTY, without={"3": "has no arbiter"})
def test_wiped_arbiter_does_not_vote(cluster):
    """It knows nothing of what it promised: without an operator's word its vote is missing."""
    primary = cluster.begin()
    survivor = cluster.other(primary)
    wipe(cluster.arbiter)
    wait_non_member(cluster, primary, "arb")
    primary.power_off()
    no_primary_for(cluster, [survivor], 5 * ELECTION_MS)
    primary.power_on()
    cluster.wait_primary(30)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(30, THIRTY)
def test_wiped_agent_is_replaced(cluster):
    """Of a data host only the agent's directory is lost: its node comes back as a new member, and commits are on two hosts again."""
    primary = cluster.begin(pace_ms=5)
    wiped = cluster.other(primary)
    wipe(wiped)
    wait_non_member(cluster, primary, wiped.name)
    event = wire.now_ns()
    cluster.wait_acknowledged(event, 20)
    wait_for("it is out of the sync set", lambda: not in_sync(cluster, wiped), 20)
    refused = member(cluster, "remove", primary.name)
    assert refused.returncode == 1 and "is the primary" in refused.stderr, refused
    result = member(cluster, "replace", wiped.name)
    assert result.returncode == 0, result
    cluster.wait_in_sync(60)
    assert cluster.status(primary)["sync"]["acks"] == 1
    result = cluster.mhactl("switchover", "--to", wiped.name, node=wiped)
    assert result.returncode == 0, result
    assert cluster.wait_primary(20, but=primary) is wiped
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(30, THIRTY, quick=("mariadb-2",), without={"3": "others have all that it has"})
def test_wiped_agent_of_the_last_primary(cluster):
    """Its server alone has what was acknowledged last. It serves again, under a new identity, and nothing is lost."""
    last = cluster.begin()
    other = cluster.other(last)
    other.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 20, count=50)
    last.host.kill("agent")
    wait_for("the dbworker has fenced and gone", lambda: not last.host.processes("mha4rdb-dbworker"))
    other.power_on()
    wait_for("its agent answers", lambda: cluster.status(other))
    wipe(last)
    wait_non_member(cluster, other, last.name)
    wait_for("the other one leads", lambda: (cluster.status(other) or {}).get("leader") == other.name, 30)
    no_primary_for(cluster, cluster.data, 2 * ELECTION_MS)
    result = member(cluster, "replace", last.name, node=other)
    assert result.returncode == 0, result
    # the fence may have ended it
    wait_for("its server is up", lambda: any(n["name"] == last.name and (n["database"] or {}).get("state") == "up"
                                             for n in cluster.status(other)["nodes"]), 30)
    result = force(cluster, last, asked=other)
    assert result.returncode == 0, result
    assert cluster.wait_primary(20) is last
    cluster.wait_in_sync(90)
    assert cluster.judge() == []
