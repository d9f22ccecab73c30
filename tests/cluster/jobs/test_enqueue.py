"""`mhactl job enqueue`: from a file, through the agent, to an application's worker."""

import json

import pytest

from bed.jobs import Queue
from test_remote import Person, open_listeners


@pytest.fixture
def queue(cluster):
    open_listeners(cluster)
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    yield queue
    queue.stop()


def save(queue, text, encoding="utf-8"):
    path = queue.app.dir + "/jobs.json"
    with open(path, "w", encoding=encoding, newline="") as f:
        f.write(text)
    return path


def lines(count, **fields):
    return "".join(json.dumps({"id": "job-%d" % i, "payload": {"number": i}, **fields}) + "\n" for i in range(count))


def files_as_people_save_them(queue):
    text = '[\r\n  {"id": 1, "payload": {"n": [18446744073709551617, 0.10]}, "timeout_ms": 5001, "priority": 0},\r\n' \
           '  {"id": "two", "payload": "Grüße\\u001b[2J"},\r\n  {"payload": 3, "delay_ms": 600000, "tube": "later"},\r\n]'
    assert queue.mhactl("job", "enqueue", "--file", save(queue, text, "utf-16"), "--tube", "mail") == "Enqueued 3 jobs.\n"
    assert "Enqueued 1 job; left out 2" in queue.mhactl("job", "enqueue", "--file", save(queue, text, "utf-8-sig"))
    waiting = json.loads(queue.mhactl("job", "list", "--state", "waiting", "-o", "json"))["jobs"]
    assert [job["tube"] for job in waiting] == ["later", "later"]
    assert "Grüße\ufffd[2J" in queue.mhactl("job", "show", "2")

    worker = queue.client()
    worker.ask("watch mail")
    assert worker.ask("reserve")[1] == b'{"n":[18446744073709551617,0.10]}'
    assert worker.ask("reserve")[1] == "Grüße\x1b[2J".encode()
    assert worker.stats("stats-job 1")["ttr"] == 6
    assert worker.ask("delete 1") == "DELETED"
    assert "job 1: done" in queue.mhactl("job", "watch", "1")
    queue.mhactl("job", "cancel", "2")
    assert "job 2: cancelled" in queue.mhactl("job", "watch", "2", status=1)


def a_mistake_in_a_late_part_enqueues_nothing(queue):
    before = queue.client().stats()["total-jobs"]
    for mistake, status, cause in (('"tube": "no spaces"', 1, "not a tube's name"), ('"timeout": 5', 2, 'unknown field "timeout"')):
        path = save(queue, lines(5000) + '\n{"payload": 1, %s}\n' % mistake)
        said = queue.mhactl("job", "enqueue", "--file", path, status=status)
        assert "nothing was enqueued: %s: line 5002: " % path in said and cause in said
    assert queue.client().stats()["total-jobs"] == before


def from_another_machine(queue):
    jane, olga = Person(queue.cluster, "operator", "jane"), Person(queue.cluster, "observer", "olga")
    path = save(queue, lines(5000, tube="remote"))
    assert "observer role" in olga.refused("job", "enqueue", "--file", path)
    result = json.loads(jane.mhactl("job", "enqueue", "--file", path, "-o", "json").stdout)
    assert (result["added"], result["duplicates"]) == (5000, 0)
    first = str(result["jobs"][0]["id"])
    assert [json.loads(person.mhactl("job", "show", first, "-o", "json").stdout)["payload"] for person in (jane, olga)] == ['{"number":0}', None]
    listed = jane.mhactl("job", "list", "--tube", "remote").stdout
    assert listed.count(" job-") == 200 and "--after %d" % (int(first) + 199) in listed


def test_files_of_jobs(queue):
    files_as_people_save_them(queue)
    a_mistake_in_a_late_part_enqueues_nothing(queue)
    from_another_machine(queue)


@pytest.mark.full
def test_the_largest_file(queue):
    assert "line 100001: more than 100000 jobs" in queue.mhactl("job", "enqueue", "--file", save(queue, lines(100001)), status=2)
    assert queue.mhactl("job", "enqueue", "--file", save(queue, lines(100000))) == "Enqueued 100000 jobs.\n"
    client = queue.client(queue.cluster.data[1].host)
    assert client.stats()["current-jobs-ready"] == 100000 and client.ask("peek 100000")[1] == b'{"number":99999}'
    again = Person(queue.cluster, "operator", "jane").mhactl("job", "enqueue", "--file", save(queue, lines(100000)))
    assert "Enqueued 0 jobs; left out 100000" in again.stdout, again
