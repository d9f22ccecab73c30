"""What a process can do that has nothing but the arbiter's key, and what a database host must show to get a copy."""

import re
import time

import pytest

from bed import wire
from bed.host import wait_for
from bed.jobs import SERVICE, Queue
from bed.peer import APPEND, APPEND_REPLY, APPLICATION, PREVOTE_REPLY, RAFT, SNAPSHOT, SNAPSHOT_REPLY, Peer, pack, unpack
from cures import cure
from members import listed
from test_keys import key_file, read

PAUSE, DONATE, INVITE = 4, 11, 12  # of a ControlRequest
COMMAND = 1
NOT_THE_ARBITER = "has only the arbiter's key"


def request(number, kind, fields):
    return {APPLICATION: {2: {1: number, 2: {kind: fields}}}}


class Voter:
    """The arbiter, by its key and its identity, with both connections up."""

    def __init__(self, peer):
        self.peer = peer
        refused, self.ids = peer.greet("stranger", 7)
        assert "not a member" in refused
        assert peer.greet("arb", self.ids["arb"])[0] == ""
        peer.answer("arb", self.ids["arb"])
        self.append = self.wait(APPEND)[0]
        self.term = self.append[4][0]

    def send(self, fields):
        self.peer.send({RAFT: {2: self.ids["arb"], 3: self.ids[self.peer.to.name], **fields}})

    def wait(self, kind):
        """That message of Raft, and the frames before it."""
        before, deadline = [], time.monotonic() + 20
        while True:
            assert time.monotonic() < deadline, "no message of kind %d" % kind
            frame = self.peer.receive("conn")
            if RAFT in frame and (message := unpack(frame[RAFT][0])).get(1) == [kind]:
                return message, before
            before.append(frame)

    def settle(self):
        """All that was sent has been dealt with: a PreVote after it is answered. Returns the leader's term, and what else came."""
        self.send({4: 1})
        reply, before = self.wait(PREVOTE_REPLY)
        return reply[4][0], before

    def lead(self, data):
        """As the next leader, with one more command."""
        index, term = self.append[7][0], self.term
        self.send({1: APPEND, 4: term + 1, 5: index, 6: term, 7: index + 1, 8: {1: index + 1, 2: term + 1, 3: COMMAND, 4: data}, 10: 1000000})


def kinds(frames):
    return {unpack(frame[RAFT][0]).get(1, [0])[0] for frame in frames if RAFT in frame}


def replies(frames):
    """To requests that were forwarded."""
    return [unpack(reply) for frame in frames if APPLICATION in frame for reply in unpack(frame[APPLICATION][0]).get(3, [])]


def test_the_arbiters_key_only_votes(cluster):
    primary = cluster.begin()
    replica, arbiter = cluster.other(primary), cluster.arbiter
    arbiter.host.stop("arbiter")

    with Peer(arbiter, primary, key_file(arbiter)) as peer:
        voter = Voter(peer)
        for number, (kind, fields) in enumerate(((PAUSE, {}), (INVITE, {}), (DONATE, {1: "arb"}), (DONATE, {1: replica.name})), 1):
            peer.send(request(number, kind, fields))
        voter.lead(pack({6: {1: 1}}))
        voter.lead(b"\xc2\x3e\x20" + bytes(32) + pack({6: {1: 1}}))
        term, frames = voter.settle()
        assert cluster.mhactl("priority", replica.name, "7", node=primary).returncode == 0  # through the log, behind any pause
        frames += voter.settle()[1]
        assert (term, replies(frames), APPEND_REPLY in kinds(frames)) == (voter.term, [], False)
        assert not cluster.status(primary)["pause"] and "no database host has sealed" in primary.host.log("agent")

    # It cannot call as a database host, vouch for a further one, or say that it is one.
    ids = voter.ids
    members = b"".join(pack({1: {1: identity, 2: name, 3: "192.0.2.1:1", 5: 1}}) for name, identity in {**ids, "db9": 9}.items())
    with Peer(arbiter, primary, key_file(arbiter)) as peer:
        assert NOT_THE_ARBITER in peer.greet(replica.name, ids[replica.name])[0]
        assert NOT_THE_ARBITER in peer.greet(replica.name, ids[replica.name], {5: 1, 6: members, 10: 1 << 40})[0]
        assert "not a member" in peer.greet("db9", 9, {5: 1, 6: members, 10: 1 << 40, 11: "192.0.2.1:1"})[0]
    assert {s["name"]: s["kind"] for s in listed(cluster, primary)["strangers"]}["db9"] == "arbiter"

    # As an arbiter that has joined meanwhile, it passes under one name only.
    for name, identity, refusal in ("arb2", 20, "^$"), ("arb3", 21, "not a member"):
        more = members + pack({1: {1: identity, 2: name, 3: "192.0.2.1:1", 4: 1, 5: 1}})
        with Peer(arbiter, primary, key_file(arbiter)) as peer:
            assert re.search(refusal, peer.greet(name, identity, {5: 1, 6: more, 10: 1 << 40, 11: "192.0.2.1:1"})[0])
    arbiter.host.start("arbiter")
    cluster.wait_acknowledged(wire.now_ns())
    assert cluster.primary() is primary and cluster.judge() == []


@pytest.mark.full
def test_at_a_database_hosts_address(cluster):
    primary = cluster.begin(writer=False)
    replica, arbiter = cluster.other(primary), cluster.arbiter
    replica.host.stop("agent")
    with Peer(replica, primary, key_file(arbiter)) as peer:
        ids = peer.greet("stranger", 7)[1]
        peer.answer(replica.name, ids[replica.name])
        wait_for("it is refused", lambda: "no connection with %s" % replica.name in (log := primary.host.log("agent")) and NOT_THE_ARBITER in log)

    # The cluster's key gives orders, but is not enough for a copy.
    with Peer(replica, primary, key_file(replica)) as peer:
        assert peer.greet(replica.name, ids[replica.name])[0] == ""
        peer.answer(replica.name, ids[replica.name])
        peer.receive("conn")
        peer.send(request(1, DONATE, {1: replica.name}))
        (reply,) = wait_for("it answers", lambda: replies([peer.receive("conn")]), 20, 0)
        assert b"knows of no rebuild of " + replica.name.encode() in unpack(reply[2][0])[1][0]
        peer.send(request(2, PAUSE, {}))
        wait_for("the cluster is paused", lambda: cluster.status(primary)["pause"], 20)

    with open(key_file(replica), "w") as f:
        f.write(read(key_file(arbiter)))
    tried = replica.host.run_command(replica.host.program("mha4rdb-agent"), "-t", "-c", replica.host.dir + "/etc/agent.conf")
    assert tried.returncode != 0 and "holds an arbiter's key, which is good only for voting" in tried.stderr


@pytest.mark.full
@pytest.mark.separate_users
def test_in_the_job_queue(cluster):
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    leader = wait_for("a database host leads", lambda: queue.leader() is not cluster.arbiter.host and cluster[queue.leader().name])
    wait_for("the arbiter only votes", lambda: "makes arb an arbiter" in leader.host.log(SERVICE))
    cluster.arbiter.host.stop(SERVICE)
    with Peer(cluster.arbiter, leader, key_file(cluster.arbiter), 7424, "shop.jobs") as peer:
        voter = Voter(peer)
        order = {5: {1: 2, 6: 60, 9: b"forged"}}
        for session in range(1, 50):  # whichever its nonce would get
            peer.send({APPLICATION: {1: voter.ids["arb"], 2: 99} if session == 1 else {1: voter.ids["arb"], 3: session, 4: 1, **order}})
        voter.lead(pack(order))
        term, frames = voter.settle()
        assert (term, APPEND_REPLY in kinds(frames)) == (voter.term, False)
        assert queue.client(leader.host).put(b"ours") == 1

        snapshot = pack({1: 1000, 2: term, 3: {1: {1: voter.ids[leader.name], 2: leader.name, 3: "192.0.2.1:1", 5: 1}}})
        voter.send({1: SNAPSHOT, 4: term + 1, 5: 1000, 6: term, 17: len(snapshot), 18: snapshot})
        assert SNAPSHOT_REPLY not in kinds(voter.settle()[1]) and "has come from the leader" not in leader.host.log(SERVICE)
    wait_for("a database host leads again", lambda: int(re.findall(r"leads in term (\d+);", leader.host.log(SERVICE))[-1]) > term + 1, 30)
    assert list(queue.client(leader.host).bodies().values()) == [b"ours"]
    queue.stop()


@pytest.mark.full
def test_the_remedy_for_the_full_key(cluster):
    cluster.begin()
    cure(cluster, "arbiter-key")
    assert read(key_file(cluster.arbiter)) == cluster.derive_key(key_file(cluster.data[0])) != cluster.arbiter_key
    assert cluster.judge() == []
