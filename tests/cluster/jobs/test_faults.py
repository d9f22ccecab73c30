"""The queue through failures, judged by what its clients were told."""

import contextlib
import itertools
import os
import signal
import threading

import pytest

from bed.cluster import VIP
from bed.host import wait_for
from bed.jobs import SERVICE, Client, Queue, put

HERE = os.path.dirname(os.path.abspath(__file__))
LARGE = 60000


class Producer(threading.Thread):
    """Puts numbered jobs on one connection, until that breaks or `stop` is called."""

    def __init__(self, client, name):
        super().__init__(daemon=True)
        self.client, self.name, self.acknowledged, self.stopping, self.broken = client, name, {}, False, False
        self.start()

    def run(self):
        try:
            for number in itertools.takewhile(lambda _: not self.stopping, itertools.count()):
                body = b"%s %d" % (self.name.encode(), number)
                self.acknowledged[self.client.put(body)] = body
        except OSError:
            self.broken = True

    def wait_more(self):
        count = len(self.acknowledged)
        wait_for("more jobs are acknowledged", lambda: len(self.acknowledged) > count + 20)

    def stop(self):
        self.stopping = True
        self.join()


def check_jobs(queue, producers):
    for producer in producers:
        producer.stop()
    found = queue.client().bodies()
    assert len(set(found.values())) == len(found), "a put has made two jobs"
    for producer in producers:
        assert producer.acknowledged.items() <= found.items(), "acknowledged jobs are lost"
    queue.stop()


def test_the_others_clients_only_wait_when_the_leader_goes(run):
    queue = Queue.on_new_hosts(run).start()
    producers = []
    for ending in ("kill", "stop"):
        leader = queue.leader()
        producers += [Producer(queue.client(host), ending + host.name) for host in (leader, *queue.followers())]
        producers[-1].wait_more()
        getattr(leader, ending)(SERVICE)
        for producer in producers[-2:]:
            producer.wait_more()
            producer.stop()
            assert not producer.broken
        queue.start(leader)
    check_jobs(queue, producers)


def test_a_power_cut_of_all_members(run):
    queue = Queue.on_new_hosts(run, powercut=True).start()
    producers = []
    for cut in range(3):
        producers += [Producer(queue.client(host), "%d %s" % (cut, host.name)) for host in queue.hosts]
        producers[-1].wait_more()
        queue.power_cut()
        queue.start()
    check_jobs(queue, producers)


@pytest.mark.full
def test_a_workers_host_is_cut_off(run):
    queue = Queue.on_new_hosts(run).start()
    lonely, other = queue.leader(), queue.followers()[0]
    worker, successor = queue.client(lonely), queue.client(other)
    worker.put(b"a")
    assert worker.ask("reserve")[0] == "RESERVED 1 1"
    lonely.switch.block_all(way for host in queue.followers() for way in ((lonely, host), (host, lonely)))
    with pytest.raises(ConnectionError):
        worker.ask("delete 1")
    assert "the queue has no leader" in lonely.log(SERVICE) and "not connected to" in lonely.log(SERVICE)
    assert successor.ask("reserve")[0] == "RESERVED 1 1", "long before its time to run is over"
    lonely.switch.unblock()
    assert queue.client(lonely).ask("delete 1") == "NOT_FOUND" and successor.ask("delete 1") == "DELETED"
    queue.stop()


def test_a_snapshot_above_16_mb_reaches_a_member_that_was_away(run):
    def snapshot_bytes(host):
        return os.stat(os.path.join(host.dir, SERVICE, "snapshot")).st_size

    queue = Queue.on_new_hosts(run).start()
    leader, (other, away) = queue.leader(), queue.followers()
    away.stop(SERVICE)
    bodies = [b"%06d" % number * (LARGE // 6) for number in range(500)]
    client = queue.client(other)
    client.put_many(bodies)
    wait_for("both have a large snapshot", lambda: min(map(snapshot_bytes, (leader, other))) > 20 << 20)
    queue.start(away)
    assert "has come from the leader" in away.log(SERVICE)
    for host in queue.hosts:
        host.kill(SERVICE)
    queue.start()
    assert list(queue.client(away).bodies().values()) == bodies
    queue.stop()


@pytest.mark.full
def test_the_queue_serves_while_a_snapshot_hangs_and_after_it_fails(run):
    def writers():
        return set(host.processes("mha4rdb-jobs")) - {main}

    def freeze_a_writer():
        for pid in writers():
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGSTOP)
                return os.listdir("/proc/%d/fd" % pid) and pid
        return None

    def stands_still():
        counts.append(client.stats()["total-jobs"])
        return counts[-1] == counts[-2] and counts[-1]

    queue = Queue.on_new_hosts(run, 1).start()
    host, client = queue.hosts[0], queue.client()
    main, = host.processes("mha4rdb-jobs")
    producer, replies, counts = queue.client(timeout_s=120), [], [0]
    filler = threading.Thread(target=lambda: replies.extend(producer.ask(put(b"x" * LARGE)) for _ in range(1200)))
    filler.start()
    writer = wait_for("a snapshot is being written", freeze_a_writer, pace_s=0.001)
    held = wait_for("the log has no room for more jobs", stands_still, 60, 0.5)
    assert held < 1200 and client.ask("delete 1") == "DELETED"
    os.kill(writer, signal.SIGKILL)
    wait_for("the failure is logged", lambda: "no snapshot can be saved: the process that writes it was ended by signal 9" in host.log(SERVICE))
    wait_for("the next one succeeds", lambda: "the log is compacted" in host.log(SERVICE).rpartition("signal 9")[2])
    filler.join()
    client.put(b"again")
    host.kill(SERVICE)
    assert queue.start().client().stats()["current-jobs-ready"] == sum(reply != "OUT_OF_MEMORY" for reply in replies)
    queue.stop()


@pytest.mark.full
def test_a_member_whose_store_fails_ends_so_that_it_is_restarted(run):
    queue = Queue.on_new_hosts(run)
    host = queue.hosts[0]
    host.start(SERVICE)
    wait_for("it has opened its store", lambda: "node db1" in host.log(SERVICE))
    obstacle = os.path.join(host.dir, SERVICE, "snapshot.new")
    os.mkdir(obstacle)
    for other in queue.hosts[1:]:
        other.start(SERVICE)
    wait_for("it ends", lambda: not host.running(SERVICE))
    assert host.status(SERVICE) == "exited 1" and "snapshot.new: cannot be created" in host.log(SERVICE), queue.logs()
    os.rmdir(obstacle)
    assert queue.start(host).client(host).put(b"a") == 1
    queue.stop()


@pytest.mark.separate_users
def test_client_libraries_follow_the_virtual_ip(run, make_cluster):
    """Ruby's beaneater produces and PHP's Pheanstalk works, while the host with the address loses its power."""
    def lines(name):
        with open(os.path.join(run.dir, name)) as f:
            return f.read().split("\n")[:-1]

    def wait_more():
        count = len(lines("done"))
        wait_for("more jobs are done", lambda: len(lines("done")) > count + 30, 60)

    cluster = make_cluster()
    primary = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    with open(run.dir + "/accepted", "w") as accepted, open(run.dir + "/done", "w") as done:
        producer = run.spawn(queue.app.enter("ruby", HERE + "/producer.rb", VIP), stdout=accepted)
        run.spawn(queue.app.enter("php", HERE + "/worker.php", VIP), stdout=done)
    wait_more()
    primary.power_off()
    cluster.wait_primary(but=primary)
    wait_more()
    producer.terminate()
    producer.wait()
    client = Client(queue.app, VIP)
    wait_for("the tube is empty", lambda: not any(count for key, count in client.stats().items() if key.startswith("current-jobs")))
    assert set(lines("accepted")) <= set(lines("done"))
    queue.stop()
