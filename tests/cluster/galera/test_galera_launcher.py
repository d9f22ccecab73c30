"""The launcher and the dbworker on real servers. The tests give the orders that an agent would."""

import contextlib
import itertools
import os
import pathlib
import re
import signal
import socket
import sys
import threading

import pymysql
import pytest

from bed.galera_cluster import FORMS
from bed.host import REPOSITORY, now_us, wait_for
from bed.server import ERRORS, as_user, create_schema, settle
from galera_steps import overflow_caches

sys.path.append(os.path.join(REPOSITORY, "tests/db"))

from dbworker import Refused, Worker  # noqa: E402
from protobuf import Schema  # noqa: E402

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

JOIN, BOOTSTRAP, STOP = range(3)
LAUNCHER = Schema(os.path.join(REPOSITORY, "proto/launcher.proto"))


class HostWorker(Worker):
    def __init__(self, node):
        self.host, self.server, self.data = node.host, node.server, pathlib.Path(node.server.datadir)
        self.uid = self.host.run.users.agent
        self.log = os.path.join(self.host.dir, "log/agent.log")
        self.lock = os.path.join(self.host.directory("worker", self.uid), "dbworker.lock")
        self.observation, self.observations, self.replies, self.next_id = None, [], {}, 1
        self.start()

    def start(self):
        self.socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        user = ["-S", str(self.uid), "-G", str(self.uid)] if self.uid else []
        with theirs, open(self.log, "ab") as log:
            self.process = self.host.run.spawn(
                ["nsenter", "-t", str(self.host.pid), "-n", "-m", "-p", *user, self.host.program("mha4rdb-dbworker"), "-c",
                 os.path.join(self.host.dir, "etc/agent.conf"), "-f", str(theirs.fileno()), "-l", self.lock], pass_fds=[theirs.fileno()], stderr=log)

    def restart(self):
        self.hang_up()
        assert self.exited() == 0
        self.start()

    def phase(self, name, **fields):
        """The first state from now on with that phase and those fields; a function tests its field."""
        def matches(observation):
            state = observation["galera"]
            return state["phase"] == "GALERA_" + name and all(v(state[k]) if callable(v) else state[k] == v for k, v in fields.items())
        self.drain_socket()
        return self.wait(matches, 120, (name, fields))["galera"]

    def launch(self):
        self.host.start("database")
        return self.phase("WAITING")

    def order(self, action, **fields):
        state = self.phase("WAITING")
        reply = self.ask("galera", 30, **{"action": action, "uuid": state["uuid"], "seqno": state["seqno"], **fields})
        assert reply["observation"]["galera"]["phase"] != "GALERA_WAITING"

    def synced(self):
        return self.phase("RUNNING", primary=True, local_state=4, failed_starts=0, view=bool)

    def begin(self, action, **fields):
        self.launch()
        self.order(action, **fields)
        return self.synced()

    def stop(self):
        assert self.ask("galera", action=STOP)["observation"]["galera"]["phase"] == "GALERA_STOPPING"
        self.phase("STOPPED")
        assert not self.server.processes()
        self.ended()

    def crash(self):
        os.kill(self.server.pid(), signal.SIGKILL)
        self.ended()

    def ended(self):
        """The launcher's socket closes before its host has seen it end, and until then a start does nothing."""
        self.phase("STOPPED")
        wait_for("the launcher has ended", lambda: not self.host.running("database"))

    def write(self, key):
        self.server.query("INSERT INTO shop.writes VALUES (%d, 11, 'row')" % key)
        return int(self.server.wsrep()["last_committed"])


@pytest.fixture
def workers(make_cluster):
    """A function that makes two hosts, each with a dbworker and no agent."""
    made = []

    def make(**options):
        made.extend(HostWorker(node) for node in make_cluster(**FORMS[2], **options).data)
        return made

    yield make
    for worker in made:
        worker.end()


def founded(worker):
    """It stays Primary whatever happens to the other."""
    state = worker.begin(BOOTSTRAP)
    worker.server.query("SET GLOBAL wsrep_provider_options = 'pc.weight=3'")
    create_schema(worker.server)
    return state


def assert_same(one, two):
    settle(two.server, one.server)
    assert one.server.quarrels([one.server, two.server]) == []


def test_positions_survive_stops_and_crashes_and_a_join_is_incremental(workers):
    one, two = workers()
    two.server.configure("wsrep_new_cluster\nwsrep_cluster_address=gcomm://\nwsrep_node_name=other\nwsrep_node_address=\nread_only=0\n")
    uuid = founded(one)["uuid"]
    two.launch()
    with pytest.raises(Refused, match="no host to join"):
        two.order(JOIN)
    assert two.begin(JOIN, peers=one.host.address)["name"] == "db2"
    assert two.observation["read_only"]
    joined = two.synced()
    two.crash()
    one.phase("RUNNING", cluster_size=1)
    seqno = one.write(1)
    one.crash()

    two.restart()
    state = two.launch()
    assert (state["view"], state["id"]) == (joined["view"], joined["id"]) and len(state["view"]["members"]) == 2
    state = one.launch()
    assert (state["uuid"], state["seqno"], state["clean"], state["has_data"]) == (uuid, seqno, False, True)
    with pytest.raises(Refused, match="the data are at"):
        one.order(BOOTSTRAP, seqno=seqno - 1)
    assert one.begin(BOOTSTRAP)["uuid"] == uuid
    state = two.begin(JOIN, peers=one.host.address)
    assert (state["full_transfer"], two.server.copies(), two.server.bootstraps()) == (False, 0, 0)
    assert "restore pc from disk successfully" not in two.host.log("database")
    seqno = one.write(2)
    assert_same(one, two)

    two.stop()
    state = two.launch()
    assert (state["uuid"], state["seqno"], state["clean"], state["failed_starts"]) == (uuid, seqno, True, 0)
    assert {o["state"] for o in one.observations + two.observations if o["galera"]["phase"] == "GALERA_STARTING"} == {"DB_DOWN"}


@pytest.mark.parametrize("extra", ["", "skip_log_bin\n"], ids=["binlog", "none"])
def test_the_position_after_a_crash_under_load_matches_the_rows(workers, extra):
    one, _ = workers(server_extra=extra)
    founded(one)
    keys, acknowledged, rows = itertools.count(), set(), set()

    def insert():
        with contextlib.suppress(*ERRORS), one.server.connect() as connection:
            for key in keys:
                connection.cursor().execute("INSERT INTO shop.writes VALUES (%d, 11, 'row')" % key)
                connection.commit()
                acknowledged.add(key)

    for _ in range(5):
        offset = int(one.server.wsrep()["last_committed"]) - len(rows)
        threads = [threading.Thread(target=insert) for _ in range(8)]
        for thread in threads:
            thread.start()
        wait_for("rows are written", lambda: len(acknowledged) > len(rows) + 200)
        one.crash()
        for thread in threads:
            thread.join()
        seqno = one.launch()["seqno"]
        one.begin(BOOTSTRAP)
        rows = {row["k"] for row in one.server.query("SELECT k FROM shop.writes")}
        assert (acknowledged - rows, len(rows)) == (set(), seqno - offset)


def test_a_new_history_survives_a_crash(workers):
    one, _ = workers()
    old = founded(one)["uuid"]
    for key in range(200):  # InnoDB keeps a position in each of its rollback segments
        one.write(key)
    one.stop()
    (one.data / "grastate.dat").unlink()
    assert one.launch()["uuid"] == old
    new = one.begin(BOOTSTRAP, afresh=True)
    one.crash()
    state = one.launch()
    assert (state["uuid"], state["seqno"]) == (new["uuid"], new["seqno"]) and new["uuid"] != old

    (one.data / "mha4rdb.no-history").touch()
    one.phase("WAITING", uuid="", has_data=True)
    third = one.begin(BOOTSTRAP)["uuid"]
    seqno = one.write(200)
    one.crash()
    state = one.launch()
    assert (state["uuid"], state["seqno"]) == (third, seqno) and third not in (old, new["uuid"])


@pytest.mark.parametrize("log", ["", "log_error=server\n"], ids=["stderr", "file"])
def test_whole_copies_that_fail_or_are_interrupted(workers, log):
    one, two = workers(server_extra=log)
    founded(one)
    two.launch()
    one.server.query("SET GLOBAL wsrep_sst_auth = 'stranger:x'")
    two.order(JOIN, afresh=True)
    state = two.phase("WAITING", failed_starts=1, error=bool)
    assert (state["uuid"], state["has_data"], state["unreadable"], state["donor"]) == ("", False, False, "db1")
    said = one.phase("RUNNING", donor_error=bool, cluster_size=1)["donor_error"]
    assert "stranger" in said and said.startswith("<private>") and said.endswith("</private>")
    one.server.query("SET GLOBAL wsrep_sst_auth = 'root:'")
    with one.server.donating("hold"):
        two.order(JOIN)
        two.phase("STARTING", full_transfer=True, donor="db1")
        wait_for("the donor has begun", lambda: one.server.donations() == 2 and two.host.processes("socat"), 120)
        server = two.server.pid()
        two.restart()
        two.phase("STARTING")
        assert two.ask("fence", reason="test")["observation"]["state"] == "DB_DOWN" and two.server.pid() == server
        os.kill(*two.host.processes("mha4rdb-galera"), signal.SIGKILL)
        two.ended()
        assert two.launch()["uuid"] == ""
        assert not two.host.processes("socat") and not two.server.processes()
    one.phase("RUNNING", local_state=4, cluster_size=1)
    state = two.begin(JOIN)
    assert state["full_transfer"] and state["transfer_bytes"] > 10 << 20 and not state["error"]
    one.phase("RUNNING", donor_error="", data_bytes=lambda size: size > 10 << 20)
    assert_same(one, two)


def test_an_empty_datadir_and_an_unsafe_one_join_by_a_whole_copy(workers):
    one, two = workers()
    uuid = founded(one)["uuid"]
    two.launch()
    two.server.wipe()
    two.host.directory("data", two.host.run.users.database)
    two.phase("WAITING", uuid="", has_data=False, unreadable=False)
    with pytest.raises(Refused, match="can only join"):
        two.order(BOOTSTRAP)
    two.begin(JOIN)
    two.stop()
    saved = two.data / "grastate.dat"
    saved.unlink()
    state = two.launch()
    assert (state["uuid"], state["unsafe"], state["inconsistent"]) == (uuid, True, False)
    with pytest.raises(Refused, match="mhactl rebuild --node db2"):
        two.order(JOIN, keep_data=True)
    two.begin(JOIN)  # as an agent of 0.3.0 orders it
    assert two.server.copies() == 2
    assert_same(one, two)


def test_an_older_agents_order_does_not_overwrite_an_inconsistent_node(workers):
    one, two = workers()
    founded(one)
    two.begin(JOIN)
    two.server.query("SET wsrep_on = 0", "INSERT INTO shop.writes VALUES (1, 12, 'only here')")
    one.write(1)
    two.phase("RUNNING", inconsistent=True)
    two.stop()
    assert two.launch()["inconsistent"]
    with pytest.raises(Refused, match="inconsistent.*mhactl rebuild --node db2"):
        two.order(JOIN)
    two.begin(JOIN, afresh=True)
    assert_same(one, two)


def test_a_join_that_is_to_keep_the_data_takes_no_whole_copy(workers):
    """Whatever the agent has foreseen, it is the donor that chooses."""
    one, two = workers()
    founded(one)
    two.begin(JOIN, keep_data=True)
    two.stop()
    before = two.launch()
    one.server.query("USE shop", "INSERT INTO writes SELECT seq, 11, 'row' FROM seq_1_to_2000")  # Galera frees its cache after so many keys
    one.write(0)
    overflow_caches(one)
    for key in range(2001, 2301):  # or transactions
        one.server.query("INSERT INTO shop.writes VALUES (%d, 11, 'row')" % key)
    one.phase("RUNNING", cached_from=lambda seqno: seqno > before["seqno"] + 1)
    two.order(JOIN, keep_data=True)
    state = two.phase("WAITING", failed_starts=1)
    assert (state["uuid"], state["has_data"], state["unsafe"], state["copy_refused"]) == (before["uuid"], True, False, True)
    assert (two.data / "shop/writes.ibd").exists() and two.server.copies() == 0
    one.phase("RUNNING", local_state=4, cluster_size=1)
    two.begin(JOIN)
    assert two.server.copies() == 1
    assert_same(one, two)


def test_a_failed_login_cannot_speak_for_the_server(workers):
    one, _ = workers()
    founded(one)
    for name in ("[Note] ): Normal shutdown", "\n2026-12-29  3:00:00 0 [Note] x): Normal shutdown\n", "\n0 [ERROR] Aborting\n",
                 "\n0 [Note] x (initiated by: y): Normal shutdown\n"):
        with pytest.raises(pymysql.OperationalError, match="Access denied"):
            pymysql.connect(unix_socket=one.server.socket, user=name, password="wrong")
    wait_for("the launcher has read them", lambda: one.host.log("database").count("Access denied") == 4)
    del one.observations[:]
    one.phase("RUNNING", seqno=one.write(1))
    assert {o["galera"]["phase"] for o in one.observations} == {"GALERA_RUNNING"}
    os.rename(one.server.socket, one.server.socket + ".away")  # the second witness, for a moment
    one.phase("STOPPING")
    os.rename(one.server.socket + ".away", one.server.socket)
    one.phase("RUNNING")
    one.server.query("SHUTDOWN")
    one.ended()
    assert one.launch()["clean"]


def test_an_interrupted_rsync_leaves_no_position(workers):
    one, two = workers(server_extra="wsrep_sst_method=rsync\n")
    founded(one)
    script = one.host.file("transfers/rsync", '#!/bin/sh\ncase "$*" in *shop*) exit 23; esac\nexec /usr/bin/rsync "$@"\n', mode=0o755)
    two.launch()
    two.order(JOIN, afresh=True)
    state = two.phase("WAITING", failed_starts=1)
    assert (two.data / "shop").is_dir() and (two.data / "mysql").is_dir()
    assert (state["uuid"], state["has_data"], state["unreadable"]) == ("", False, False)
    os.unlink(script)
    one.phase("RUNNING", local_state=4, cluster_size=1, donor_error=bool)
    uuid = two.begin(JOIN)["uuid"]
    assert_same(one, two)
    two.crash()
    assert two.launch()["uuid"] == uuid


def test_failures_are_reported_with_their_cause(workers):
    one, _ = workers()
    uuid = one.launch()["uuid"]
    config = pathlib.Path(one.server.config_file)
    good = config.read_text()
    one.server.configure("wsrep_provider_options=no.such=1\n")
    for count in (1, 2):
        one.order(BOOTSTRAP)
        assert "no.such" in one.phase("WAITING", failed_starts=count, uuid=uuid)["error"]
    config.write_text(good + "no_such_option=1\n")
    one.order(BOOTSTRAP)
    assert "no_such_option" in one.phase("WAITING", failed_starts=3, uuid=uuid)["error"]
    one.stop()
    config.write_text(good)
    (one.data / "ib_logfile0").rename(one.data / "moved")
    state = one.launch()
    assert state["unreadable"] and "ib_logfile0" in state["error"]
    with pytest.raises(Refused, match="cannot recover"):
        one.order(BOOTSTRAP, afresh=True)
    (one.data / "moved").rename(one.data / "ib_logfile0")
    one.phase("WAITING", uuid=uuid, unreadable=False, error="")


def test_a_server_that_starts_or_hangs_is_killed_to_stop_it(workers):
    one, _ = workers()
    before = one.launch()
    one.order(JOIN)
    wait_for("it looks for the others", one.server.starts)
    one.stop()
    assert one.launch() == before
    one.begin(BOOTSTRAP)
    os.kill(one.server.pid(), signal.SIGSTOP)
    one.wait(lambda o: o["state"] == "DB_HUNG", 30)
    one.stop()
    assert "it is to stop, and hangs" in one.tail() and not one.launch()["clean"]
    one.begin(BOOTSTRAP)
    os.kill(*one.host.processes("mha4rdb-galera"), signal.SIGSTOP)
    one.stop()
    assert "makes no progress" in one.tail()


def test_an_open_server_is_closed_before_its_service_stops(workers):
    one, _ = workers()
    founded(one)
    assert one.open(1)["open"]
    one.host.stop("database")
    one.ended()
    assert "killed" not in one.tail() and one.launch()["clean"]


def test_only_a_cache_that_has_wrapped_is_searched_after_a_crash(workers):
    one, _ = workers()
    founded(one)
    one.server.query("CREATE TABLE shop.big (k INT PRIMARY KEY AUTO_INCREMENT, v LONGBLOB)")
    for rows, offset in ((10, "1280"), (60, "-1")):
        one.server.query(*["INSERT INTO shop.big (v) VALUES (REPEAT('x', 500000))"] * rows, timeout_s=60)
        oldest = one.server.wsrep()["local_cached_downto"]
        one.crash()
        one.begin(BOOTSTRAP)
        assert re.findall(r"Recovering GCache.*offset: (\S+)", one.host.log("database"))[-1] == offset
        assert one.server.wsrep()["local_cached_downto"] == oldest


def test_a_datadir_that_cannot_be_created_is_named(workers):
    one, _ = workers()
    datadir = one.host.directory("of-root", 0, 0o755) + "/unmounted/data"
    command = [one.host.program("mha4rdb-galera"), "--agent-user", str(one.uid), "--", *one.server.command, "--datadir=" + datadir]
    result = one.host.run_command(*as_user(one.host.run), *command, timeout=60)
    assert result.returncode == 1 and re.search("cannot create %s/?: No such file" % re.escape(datadir), result.stderr), result


def test_a_datadir_has_one_user(workers):
    one, _ = workers()
    one.server.start_plain("--wsrep-new-cluster")
    uuid = one.synced()["uuid"]
    command = [one.host.program("mha4rdb-galera"), "--agent-user", str(one.uid), "--", *one.server.command]
    one.host.service("second", command, uid=one.host.run.users.database, env=one.server.environment)
    one.host.start("second")
    one.phase("RUNNING", error=lambda text: "another server" in text)
    third = one.host.run_command(*as_user(one.host.run), *command, timeout=60)
    assert third.returncode == 1 and "another mha4rdb-galera" in third.stderr
    one.host.stop("database")
    one.phase("WAITING", uuid=uuid, clean=True, error="")


def test_a_server_without_a_launcher_is_stopped_cleanly(workers):
    one, _ = workers()
    one.server.start_plain("--wsrep-new-cluster")
    one.synced()
    one.stop()
    assert one.launch()["clean"]


@pytest.mark.separate_users
def test_only_a_fresh_order_of_the_agent_counts(workers):
    one, _ = workers()
    state = one.launch()

    def refusal(uid, packet):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link, contextlib.ExitStack() as later:
            later.callback(os.seteuid, 0)
            os.seteuid(uid)
            link.connect(one.server.socket + ".galera")
            later.close()
            report = LAUNCHER.decode("LauncherReport", link.recv(4096))
            if report["state"]:
                link.send(packet)
                report = LAUNCHER.decode("LauncherReport", link.recv(4096))
            return report["refusal"]

    def request(deadline_us):
        order = {"action": BOOTSTRAP, "uuid": state["uuid"], "seqno": state["seqno"]}
        return LAUNCHER.encode("LauncherRequest", {"order": order, "node": "db1", "deadline_us": deadline_us})

    users, valid = one.host.run.users, request(now_us() + 600_000_000)
    assert "takes no orders" in refusal(users.database, valid)
    assert "takes no orders" in refusal(users.arbiter, valid)
    assert "expired" in refusal(users.agent, request(1))
    assert "malformed" in refusal(users.agent, b"\xff")
    assert one.phase("WAITING") == state
    assert refusal(users.agent, valid) == ""
    assert "not waiting" in refusal(0, valid)
