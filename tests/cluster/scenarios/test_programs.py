"""mha4rdb's own programs die, stand still, starve or fail at their task: powers end by themselves, and what is not needed moves nothing."""

import os
import re
import signal
import socket
import threading

from bed import wire
from bed.cluster import sleep_ms
from bed.faults import out_of_descriptors, processor_s, stands_still
from bed.host import wait_for
from bed.server import settle
from bed.settings import PORT
from scenario import NEEDS_THIRD, scenario
from steps import ELECTION_MS, Stalls, fail_over, gap_ms, in_sync, kill_database, logs, recorded, rejoin, rewrite, writes_held

SEVEN = "agent killed, stopped, or starved of CPU"


@scenario(7, SEVEN, quick=("mysql-3",))
def test_07_agent_killed(cluster):
    """The dbworker and vipd outlive it by its lease; nobody restarts it here."""
    cluster.begin()
    old, new, gap = fail_over(cluster, lambda old: old.host.kill("agent"))
    assert gap < 3 * ELECTION_MS
    wait_for("the dbworker has fenced and gone", lambda: not old.host.processes("mha4rdb-dbworker"))
    assert old.server.closed()
    old.host.start("agent")
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.judge() == []


def agent_pid(node):
    pid, = node.host.processes("mha4rdb-agent")
    return pid


@scenario(7, SEVEN, quick=("mysql-2", "postgresql-2"))
def test_07_agent_stopped(cluster):
    """The address and the permission to write go by themselves, and come back to nobody when it runs again."""
    cluster.begin()

    def act(old):
        old.host.signal("agent", signal.SIGSTOP)
        wait_for("it stands still", lambda: stands_still(agent_pid(old)), 5)

    old, new, gap = fail_over(cluster, act)
    assert gap < 3 * ELECTION_MS
    assert not cluster.has_vip(old)
    assert old.server.closed()
    old.host.signal("agent", signal.SIGCONT)
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.primary() is new
    assert cluster.judge() == []


@scenario(7, SEVEN)
def test_07_agent_starved(cluster):
    """It gets a twentieth of a processor, in slices longer than its lease: whoever serves, one at a time does."""
    old = cluster.begin()
    pid, slices, stop = agent_pid(old), [], threading.Event()

    def starve():
        while not stop.is_set():
            os.kill(pid, signal.SIGSTOP)
            stop.wait(1.5)
            slices.append(stands_still(pid))
            os.kill(pid, signal.SIGCONT)
            stop.wait(0.08)

    thread = threading.Thread(target=starve)
    thread.start()
    try:
        new = cluster.wait_primary(30, but=old)
        cluster.wait_acknowledged(wire.now_ns(), 20)
        sleep_ms(6000)
        assert cluster.primary() is new, "the starved one took it back"
    finally:
        stop.set()
        thread.join()
    assert len(slices) >= 3 and any(slices)
    rejoin(cluster, old)
    assert cluster.judge() == []


@scenario(7, SEVEN)
def test_07_agent_out_of_descriptors(cluster):
    """It goes on with the connections that it has. New ones wait, and it does not spin on them."""
    old = cluster.begin()
    pid, event = agent_pid(old), wire.now_ns()
    family = socket.AF_INET6 if ":" in old.host.address else socket.AF_INET
    with socket.socket(socket.AF_UNIX) as operator, wire.socket_in(old.host.pid, family) as peer:
        with out_of_descriptors(pid):
            operator.connect(old.control)
            peer.connect((old.host.address, PORT))
            wait_for("it says so", lambda: "Too many open files" in old.host.log("agent"), 5)
            before = processor_s(pid)
            sleep_ms(3 * ELECTION_MS)
            assert processor_s(pid) - before < 0.5
        assert cluster.mhactl("status", "--redundant", node=old).returncode == 0
    assert cluster.primary() is old and gap_ms(cluster, event) < ELECTION_MS
    assert cluster.judge() == []


@scenario(7, SEVEN)
def test_07_dbworker_killed(cluster):
    """The agent starts another one; no change of primary is needed, none is forbidden; nothing is lost."""
    old = cluster.begin()
    event = wire.now_ns()
    worker, = old.host.processes("mha4rdb-dbworker")
    os.kill(worker, signal.SIGKILL)
    wait_for("the agent has another one", lambda: [p for p in old.host.processes("mha4rdb-dbworker") if p != worker], 20)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert gap_ms(cluster, event) < 3 * ELECTION_MS
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(7, SEVEN)
def test_07_dbworker_stopped(cluster):
    """The agent kills it and starts another one; nothing is lost."""
    old = cluster.begin()
    worker, = old.host.processes("mha4rdb-dbworker")
    os.kill(worker, signal.SIGSTOP)
    wait_for("another one has its place", lambda: (now := old.host.processes("mha4rdb-dbworker")) and worker not in now, 60)
    assert len(re.findall(r"dbworker \d+ did not respond for \d+ ms: killed", old.host.log("agent"))) == 1
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


EIGHT = "vipd dead, or the kernel refuses the address"


@scenario(8, EIGHT)
def test_08_vipd_killed_and_back(cluster):
    """Its agent cannot hold the address without it: the primary moves, or vipd was back in time."""
    old = cluster.begin()
    old.host.kill("vipd")
    wait_for("vipd's helpers have ended with it", lambda: not old.host.processes("mha4rdb-vipd"), 5)
    sleep_ms(2 * ELECTION_MS)
    old.host.start("vipd")
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


LONG_ELECTION_MS = 3000


@scenario(8, EIGHT, agent_extra="election_ms = %d;\n" % LONG_ELECTION_MS)
def test_08_vipd_stopped(cluster):
    """In order, as by `systemctl stop`. The node serves on for one election time, for it may be back at once; then, with the address known
    to be gone, nobody waits for the end of its lease."""
    cluster.begin()
    old, new, gap = fail_over(cluster, lambda old: old.host.stop("vipd"))
    sights = cluster.sights()
    closed, held = sights.last_try(old.name), sights.holdings()
    taken = (held[new.name][-1].begin - closed) / 1e6
    assert held[old.name][-1].end < closed, "the address outlived the right to write"
    assert 0 < taken < 2 * LONG_ELECTION_MS / 3, "%d ms between the old primary's last write and the new one's address" % taken
    assert gap < 5 * LONG_ELECTION_MS / 3
    old.host.start("vipd")
    rejoin(cluster, old)
    assert cluster.judge() == []


def refuse_address(node):
    """Its vipd is configured for an interface that this kernel does not have."""
    def change(old, new):
        rewrite(node, old, new, "etc/vipd.conf")
        node.host.kill("vipd")
        node.host.start("vipd")

    change("eth0", "eth7")
    return lambda: change("eth7", "eth0")


def kill_vipd(node):
    node.host.kill("vipd")
    return lambda: node.host.start("vipd")


def best_target_fails(cluster, spoil, why):
    """The node that would be promoted cannot take the address: it gives up and says why, and another one is promoted; with two data nodes the
    old one, which is back by then."""
    old = cluster.begin()
    target = cluster.other(old)
    mend = spoil(target)
    sleep_ms(500)
    kill_database(old)
    if len(cluster.data) == 2:
        wait_for("it is tried, and says why it gives up", lambda: "fencing it: " + why in target.host.log("agent"), 20)
    new = cluster.wait_primary(40)
    assert new is not target
    cluster.wait_acknowledged(wire.now_ns(), 20)
    mend()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario(8, EIGHT, quick=("mariadb-3",))
def test_08_vipd_dead_on_the_target(cluster):
    best_target_fails(cluster, kill_vipd, "its vipd is not running")


@scenario(8, EIGHT, quick=("mariadb-2",))
def test_08_kernel_refuses_the_address(cluster):
    best_target_fails(cluster, refuse_address, "the link of the virtual IP is down")


def kill_both(old):
    old.host.signal("agent", signal.SIGSTOP)
    old.host.kill("vipd")
    old.host.kill("agent")


@scenario(33, "agent and vipd killed in the same moment on a living host", quick=("mysql-2",))
def test_33_agent_and_vipd_killed(cluster):
    """Only the kernel is left to end the address; and it answers the next one's question until it has."""
    cluster.begin()

    def act(old):
        kill_both(old)
        wait_for("vipd's helpers have ended with it", lambda: not old.host.processes("mha4rdb-vipd"), 5)
        assert not old.host.processes("mha4rdb-agent")

    old, new, gap = fail_over(cluster, act)
    assert gap < 4 * ELECTION_MS
    for daemon in old.daemons:
        old.host.start(daemon)
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.judge() == []


@scenario(24, "a host is paused for longer than E, then resumed", quick=("mariadb-2", "postgresql-2"), database_extra="    probe_timeout_ms = 500;\n")
def test_24_host_paused(cluster):
    """As a hypervisor's pause does: nothing runs there, nothing answers; then everything runs on where it was."""
    cluster.begin()
    still_since = 0

    def act(old):
        nonlocal still_since
        pid = agent_pid(old)
        old.host.cut()
        old.host.pause()
        still_since = wire.now_ns()
        wait_for("it stands still", lambda: stands_still(pid), 5)

    old, new, gap = fail_over(cluster, act)
    assert gap < 4 * ELECTION_MS
    sleep_ms(500)
    resumed = wire.now_ns()
    old.host.uncut()
    old.host.resume()
    rejoin(cluster, old)
    recorded(cluster, "failover", old, new, ["its agent is unreachable"])
    assert cluster.primary() is new
    assert " ms: killed" not in old.host.log("agent"), "its dbworker stood still with it, and was killed for it"
    late = [t for t in cluster.sights().tries[old.name] if t.sent > resumed]
    assert not late, "a client there was acknowledged %d writes after the pause" % len(late)
    assert cluster.judge(only_kernel_since=(old.name, still_since)) == []


@scenario(21, "the agent restarts in the middle of a promotion, or between vote and answer", quick=("mysql-2",))
def test_21_agent_dies_in_a_promotion(cluster):
    """The new leader's agent dies while its server is being made the primary; back again, it finishes that or undoes it."""
    old = cluster.begin()
    term = cluster.known_status()["term"]
    promotions = logs(cluster).count(" is open on ")

    def other_leader():
        for node in cluster.others(old):
            status = cluster.status(node) or {}
            if status.get("leader") == node.name and status["term"] > term:
                return node
        return None

    workers = [node.host.processes("mha4rdb-dbworker")[0] for node in cluster.others(old)]
    event = wire.now_ns()
    try:
        for worker in workers:  # what the new leader asks of its server takes its time
            os.kill(worker, signal.SIGSTOP)
        kill_database(old)
        leader = wait_for("somebody else leads", other_leader, 10, pace_s=0.005)
        leader.host.kill("agent")
        assert logs(cluster).count(" is open on ") == promotions, "the promotion was over"
    finally:
        for worker in workers:
            os.kill(worker, signal.SIGCONT)
    sleep_ms(300)
    leader.host.start("agent")
    cluster.wait_primary(30)
    cluster.wait_acknowledged(event, 30)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


THIRTY_FOUR = "promotion fails on the chosen node"


def tried_in_vain(node):
    """It was made the primary, and its epoch record was refused there."""
    return node.server.RECORD_REFUSED in node.host.log("agent")


def kill_fit_to_return(cluster, primary, target):
    """A MySQL that dies with a commit that `target` lacks cannot take over again (failures.md), so there all writes wait for the kill."""
    if cluster.kind != "mysql":
        return kill_database(primary)
    with writes_held(primary):
        settle(target.server, primary.server)
        kill_database(primary)


@scenario(34, THIRTY_FOUR, quick=("mariadb-2",), without=dict.fromkeys(("mysql-3", "postgresql-3"), "the other replica takes it: see 34b"))
def test_34_wrong_grants(cluster):
    """The chosen node's agent may not write its epoch record there: undone, another one takes it (the old one is back by then)."""
    old = cluster.begin()
    target = cluster.other(old)
    give_back = target.server.refuse_records(old.server)
    assert not tried_in_vain(target)
    kill_fit_to_return(cluster, old, target)
    wait_for("the chosen node is tried, and says what failed", lambda: tried_in_vain(target), 20)
    new = cluster.wait_primary(40)
    assert new is not target
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert target.server.closed(), "something half-open remains"
    give_back()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("34b", "... and with a third node that is eligible the old one need not return", without={
    **NEEDS_THIRD, "mariadb-3": "its sync set is the primary and one other: nobody else is eligible"})
def test_34_another_eligible_node(cluster):
    old = cluster.begin()
    target, third = cluster.others(old)
    give_back = target.server.refuse_records(old.server)
    old.power_off()
    assert cluster.wait_primary(40) is third
    if not tried_in_vain(target):  # the third was the first choice: now the target is
        wait_for("the target is in sync", lambda: in_sync(cluster, target), 20)
        kill_fit_to_return(cluster, third, target)
        wait_for("the chosen node is tried, and says what failed", lambda: tried_in_vain(target), 20)
        assert cluster.wait_primary(40) is third
    cluster.wait_acknowledged(wire.now_ns(), 20)
    assert target.server.closed(), "something half-open remains"
    give_back()
    old.power_on()
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


@scenario("A", "the arbiter (or a replica's member) dies: nothing moves", quick=("mariadb-2",))
def test_arbiter_killed_moves_nothing(cluster):
    cluster.begin()
    primary, event, stalls = cluster.primary(), wire.now_ns(), Stalls()
    victim = cluster.arbiter or next(n for n in cluster.others(primary) if n is not cluster.other(primary))
    daemon = victim.daemons[-1]
    victim.host.kill(daemon)
    sleep_ms(3 * ELECTION_MS)
    assert cluster.primary() is primary
    assert gap_ms(cluster, event) < (800 if cluster.arbiter else 3 * ELECTION_MS) + stalls.end_ms(), "the death was felt"
    status = cluster.status(primary)
    assert any(not n["reachable"] for n in status["nodes"] if n["name"] == victim.name)
    victim.host.start(daemon)
    wait_for("it is heard again", lambda: all(n["reachable"] for n in cluster.status(primary)["nodes"]), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
