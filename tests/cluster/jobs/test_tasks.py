"""Operators' scripts, judged by what they wrote down themselves, and by the processes that are left."""

import json
import os
import signal
import subprocess

import pytest

from bed.host import wait_for
from bed.jobs import SCRIPTS, SERVICE, Queue

# Holds a lock for as long as any of its processes lives, and notes if another try has it.
EXCLUSIVE = """exec 9>>$SHARED/lock; flock -n 9 || echo "twice at once" >>$SHARED/runs
echo "$MHA4RDB_NODE $MHA4RDB_JOB_TRY" >>$SHARED/runs
[ "$MHA4RDB_JOB_TRY" -gt 1 ] || { trap '' TERM; exec sleep 600; }"""


def audit(host):
    with open(os.path.join(host.dir, SERVICE, "audit.jsonl")) as f:
        return [json.loads(line) for line in f]


@pytest.mark.separate_users
def test_scripts(run, make_cluster, tmp_path):
    def ask_as(role, *arguments):
        socket = "%s/agent-run/%s.sock" % (primary.host.dir, role)
        return subprocess.run([run.program("mhactl"), "-s", socket, *arguments], text=True, capture_output=True)

    cluster = make_cluster()
    for node in cluster.data:
        with open(node.host.dir + "/etc/agent.conf", "a") as f:
            f.write('observe_socket = "{0}/observe.sock"; operate_socket = "{0}/operate.sock";\n'.format(node.host.dir + "/agent-run"))
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    assert "mhactl job on" in cluster.mhactl("job", "list", node=primary).stderr
    queue = Queue.on_cluster(cluster)

    # Where, as whom, and with what.
    queue.script("note", 'echo "$MHA4RDB_NODE $(id -u) $# $1 $(cat)" >>$SHARED/notes; setsid sleep 600 & echo secret')
    (tmp_path / "input").write_text("in")
    queue.mhactl("job", "run", "script", "note", "--input", str(tmp_path / "input"), "--wait", "--", "a b; $(c)", "hidden", node=replica)
    queue.mhactl("job", "run", "script", "note", "--on", "replica", "--wait")
    assert queue.shared("notes") == ["%s %d 2 a b; $(c) in" % (primary.name, run.users.client), "%s %d 0  " % (replica.name, run.users.client)]
    queue.mhactl("job", "run", "script", "note", "--on", "each", "--wait")
    assert sorted(line.split()[0] for line in queue.shared("notes")[2:]) == ["db1", "db2"]
    assert not primary.host.processes("sleep") + replica.host.processes("sleep"), "a daemon has outlived its job"

    # Roles, and applications.
    assert all(word in queue.mhactl("job", "show", "1") for word in ("secret", "hidden"))
    for role in "observe", "operate":
        seen = ask_as(role, "-o", "json", "job", "show", "1").stdout
        assert "note" in seen and "secret" not in seen and "hidden" not in seen
    assert "needs the operator role" in ask_as("observe", "job", "run", "switchover").stderr
    assert all("needs the admin role" in ask_as(role, "job", "run", "script", "note").stderr for role in ("observe", "operate"))
    later = queue.run_job("script", "note", "--at", "+1h", "--key", "once")
    assert queue.run_job("script", "note", "--key", "once") == later
    assert "needs the admin role" in ask_as("operate", "job", "cancel", later).stderr
    client = queue.client()
    assert {client.ask("%s %s" % (verb, later)) for verb in ("peek", "delete", "kick-job", "reserve-job", "stats-job")} == {"NOT_FOUND"}
    assert client.stats()["current-jobs-delayed"] == 0
    queue.mhactl("job", "cancel", later)

    # A failure is a dead letter until it is retried.
    queue.script("picky", "head -c 9000 /dev/zero | tr '\\0' x; echo last words; test -e $SHARED/ok || exit 3")
    job = queue.run_job("script", "picky")
    failed = queue.wait_state(job, "failed")
    assert (failed["exit_status"], failed["output"], failed["open"]) == (3, "x" * 4085 + "last words\n", True)
    queue.app.file("shared/ok", "")
    queue.mhactl("job", "retry", job)
    queue.wait_state(job, "done")

    # Stopped by its limit, though it then exits well; and by an operator.
    queue.script("slow", "trap 'exit 0' TERM; sleep 600 & wait")
    assert "time limit of 1 s" in queue.mhactl("job", "run", "script", "slow", "--time-limit", "1s", "--wait", status=1)
    queue.script("parent", "sh -c 'trap \"sleep 0.2; echo tidied; exit\" TERM; sleep 600 & wait'; :")
    assert "tidied" in queue.mhactl("job", "run", "script", "parent", "--time-limit", "3s", "--wait", status=1), "its children get their time too"
    job = queue.run_job("script", "slow")
    wait_for("it runs", lambda: primary.host.processes("sleep"))
    queue.mhactl("job", "cancel", job)
    queue.wait_state(job, "cancelled")
    assert not primary.host.processes("sleep")

    # The usual mistakes.
    os.chmod(primary.host.dir + "/etc/scripts/slow", 0o777)
    for words, cause in ((["slow"], "chmod go-w"), (["missing"], "No such file"), (["/bin/sh"], "without the directory"),
                         (["note", "--on", "db9"], "db9")):
        assert cause in queue.mhactl("job", "run", "script", *words, "--wait", status=1)
    primary.host.stop(SCRIPTS)
    assert "mha4rdb-script.socket" in queue.mhactl("job", "run", "script", "note", "--wait", status=1)

    # The list of results has no job that is still open, and a retried one once.
    for state, jobs in (("done", [1, 2, 3, 4, 6]), ("cancelled", [5, 9]), ("closed", [1, 2, 3, 4, 5, 6, 9])):
        assert [job["id"] for job in queue.json("job", "list", "--state", state)["jobs"]] == jobs

    # Both audit files have every result once, though a restart applies the log again.
    replica.host.kill(SERVICE)
    queue.start(replica.host)
    lines = audit(replica.host)
    assert lines == audit(primary.host) and [line["number"] for line in lines] == list(range(1, 14))
    assert (lines[0]["state"], lines[0]["host"], lines[0]["output"], lines[0]["exit_status"]) == ("done", primary.name, "secret\n", 0)
    assert lines[0]["by"].endswith("@" + replica.name)
    queue.stop()


@pytest.mark.full
@pytest.mark.separate_users
@pytest.mark.parametrize("fault", ["cut", "service_hangs", "supervisor_hangs", "killed", "power_off"])
def test_a_job_never_runs_twice_at_once(make_cluster, fault):
    cluster = make_cluster()
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    queue.script("exclusive", EXCLUSIVE)
    job = queue.run_job("script", "exclusive", "--on", "any", "--tries", "2")
    node = cluster[wait_for("it runs", lambda: queue.shared("runs"))[0].split()[0]]
    host, other = node.host, cluster.other(node)
    if fault == "supervisor_hangs":
        for pid in host.processes("mha4rdb-jobs"):
            os.kill(pid, signal.SIGSTOP)
    else:
        {"cut": host.cut, "service_hangs": lambda: host.signal(SERVICE, signal.SIGSTOP),
         "killed": lambda: host.kill(SERVICE), "power_off": node.power_off}[fault]()
    queue.wait_state(job, "waiting", 60, node=other)
    queue.mhactl("job", "retry", job, node=other)  # without its backoff
    queue.wait_state(job, "done", node=other)
    assert queue.shared("runs") == [node.name + " 1", other.name + " 2"]

    if fault in ("cut", "service_hangs"):  # its late report changes nothing
        host.uncut() if fault == "cut" else host.signal(SERVICE, signal.SIGCONT)
        assert queue.wait_state(job, "done", node=node)["host"] == other.name
        queue.mhactl("job", "run", "script", "exclusive", "--on", node.name, "--time-limit", "1s", "--wait", node=other, status=1)
        assert [line["state"] for line in audit(other.host)] == ["waiting", "done", "failed"]


@pytest.mark.full
@pytest.mark.separate_users
def test_a_job_outlives_its_first_lease_and_the_leader_but_not_a_stop(make_cluster):
    cluster = make_cluster()
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    leader = wait_for("a database host leads", lambda: queue.leader() is not cluster.arbiter.host and queue.leader())
    node = cluster.other(cluster[leader.name])
    queue.script("long", "echo begun >>$SHARED/runs; sleep $1")
    job = queue.run_job("script", "long", "--on", node.name, "--", "25")
    wait_for("it runs", lambda: queue.shared("runs"))
    leader.kill(SERVICE)
    queue.mhactl("job", "watch", job, node=node)
    queue.start(leader)

    job = queue.run_job("script", "long", "--on", node.name, "--", "600")
    wait_for("it runs", lambda: len(queue.shared("runs")) == 2)
    node.host.stop(SERVICE)
    assert not node.host.processes("sleep")
    assert "stopped before it had finished" in queue.wait_state(job, "unclear", 2, node=cluster[leader.name])["outcome"]
    queue.stop()


@pytest.mark.full
@pytest.mark.separate_users
def test_a_script_ends_with_its_supervisor(make_cluster):
    def end_supervisor(number):
        job = queue.run_job("script", "long")
        script, = wait_for("it runs", lambda: host.processes("sleep"))
        with open("/proc/%d/stat" % script) as f:
            os.kill(int(f.read().split()[3]), number)
        shown = queue.wait_state(job, "unclear", 60)
        assert not host.processes("sleep")
        return shown["outcome"]

    cluster = make_cluster()
    host = cluster.begin(writer=False).host
    queue = Queue.on_cluster(cluster)
    queue.script("long", "exec sleep 600")
    assert "stopped by a signal from outside" in end_supervisor(signal.SIGTERM)
    assert "lease" in end_supervisor(signal.SIGKILL)
    assert "job 2: its supervisor has gone without a result" in host.log(SERVICE)
    queue.stop()
