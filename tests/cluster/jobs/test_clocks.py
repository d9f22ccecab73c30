"""One host's wrong clock runs nothing early (I21)."""

import time

import pytest

from bed.faults import Clock
from bed.host import wait_for
from bed.jobs import SERVICE, Queue

pytestmark = pytest.mark.separate_users

HOUR_S = 3600
WRONG_S = 15 * HOUR_S


def restart(queue, *hosts):
    for host in hosts:
        host.kill(SERVICE)
    queue.start(*hosts)


@pytest.mark.parametrize("error_s", [WRONG_S, pytest.param(-WRONG_S, marks=pytest.mark.full)], ids=["ahead", "behind"])
def test_delays(run, error_s):
    def check(host):
        """A short delay ends on time, and the long ones, begun at each step, have as long to go as they should."""
        client = queue.client(host)
        begun = time.monotonic()
        delayed[client.put(b"later", delay_s=12 * HOUR_S)] = begun
        job = client.put(b"soon", delay_s=1)
        assert client.ask("reserve-with-timeout 20") == ("RESERVED %d 4" % job, b"soon") and time.monotonic() - begun > 0.9
        assert client.ask("delete %d" % job) == "DELETED"
        for job, since in delayed.items():
            assert abs(client.stats("stats-job %d" % job)["time-left"] + time.monotonic() - since - 12 * HOUR_S) < 60

    queue, delayed = Queue.on_new_hosts(run), {}
    clocks = {host: Clock(run, host.name) for host in queue.hosts}
    for host, clock in clocks.items():
        queue.add(host, clock)
    queue.start()
    wrong, (right, third) = queue.leader(), queue.followers()
    check(wrong)
    third.kill(SERVICE)
    clocks[wrong].jump(error_s)
    check(wrong)
    for hosts in ([right], [wrong], [right, wrong]):
        restart(queue, *hosts)
        check(wrong)
    queue.start(third)
    check(third)
    clocks[wrong].jump(0)
    clocks[queue.leader()].jump(error_s)
    check(right)

    for clock in clocks.values():  # what all clocks say is the time
        clock.jump(13 * HOUR_S)
    wait_for("the delays end", lambda: queue.client().stats()["current-jobs-ready"] == len(delayed))
    queue.stop()


@pytest.mark.full
@pytest.mark.parametrize("error_s", [WRONG_S, -WRONG_S], ids=["ahead", "behind"])
def test_times_schedules_and_retries(make_cluster, error_s):
    def order(node):
        queue.mhactl("job", "run", "script", "note", "--at", "+2h", node=node)
        queue.mhactl("schedule", "set", "from-" + node.name, in_two_hours, "--zone", "UTC", "script", "note", node=node)

    def check(node):
        queue.mhactl("job", "run", "script", "pass", "--on", "any", "--wait", node=node)
        assert not queue.shared("runs") and cluster.primary() is primary
        assert {job["state"] for job in queue.json("job", "list", node=node)["jobs"]} == {"waiting"}

    cluster = make_cluster(clocks=True, full_key=True)  # or its host would never stamp an entry
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    arbiter, arbiters_clock = cluster.arbiter.host, Clock(cluster.run, "arbiter")
    queue.script("note", 'echo "$MHA4RDB_JOB" >>$SHARED/runs')
    queue.script("pass", "true")
    queue.script("fail", "LD_PRELOAD= date +%s.%N >>$SHARED/tries; exit 1")  # the true time, on whichever host
    in_two_hours = time.strftime("%M %H * * *", time.gmtime(time.time() + 2 * HOUR_S))
    queue.mhactl("job", "run", "switchover", "--at", "+2h")
    wait_for("a database host leads", lambda: queue.leader() is not arbiter)
    wrong = cluster[queue.leader().name]
    right = cluster.other(wrong)

    arbiter.stop(SERVICE)
    failing = queue.run_job("script", "fail", "--tries", "2")
    wait_for("its first try has failed", lambda: queue.json("job", "show", failing)["failures"])
    wrong.clock.jump(error_s)
    order(wrong)
    wait_for("the status names the clock", lambda: "the clock of %s is" % wrong.name in queue.mhactl("status", node=right))
    queue.wait_state(failing, "failed")
    first, second = map(float, queue.shared("tries"))
    assert second - first > 7.5
    queue.mhactl("job", "cancel", failing)
    restart(queue, wrong.host)
    check(wrong)
    wrong.clock.jump(0)
    check(right)
    wait_for("the fault ends", lambda: "the clock of" not in queue.mhactl("status", node=right))

    arbiters_clock.jump(error_s)
    queue.add(arbiter, arbiters_clock)
    queue.start(arbiter)
    right.host.stop(SERVICE)  # it misses entries, so only the arbiter can lead next
    order(wrong)
    wrong.host.kill(SERVICE)
    queue.start(right.host)
    assert arbiter.name + " leads" in arbiter.log(SERVICE)
    order(right)
    check(right)
    queue.start(wrong.host)
    check(wrong)
    queue.stop()
