"""Schedules on hosts whose wall clocks are set by the test."""

import calendar
import datetime
import re
import time
import zoneinfo

import pytest

from bed.backup import Backups
from bed.host import wait_for
from bed.jobs import SERVICE, Queue
from steps import history

pytestmark = pytest.mark.separate_users


def set_clocks(cluster, utc):
    for node in cluster.data:
        node.clock.jump(calendar.timegm(time.strptime(utc, "%Y-%m-%d %H:%M:%S")) - int(time.time()))


def begin(make_cluster, utc):
    cluster = make_cluster(clocks=True)
    cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    wait_for("a database host leads", lambda: queue.leader() is not cluster.arbiter.host)
    queue.script("note", 'echo "$MHA4RDB_SCHEDULE ${MHA4RDB_SCHEDULE_TIME%:*} $MHA4RDB_NODE" >>$SHARED/runs')
    set_clocks(cluster, utc)
    return cluster, queue


def wait_next(queue, name, utc):
    """Until its earlier instants have fired, and their jobs have ended."""
    wait_for("%s is next due at %s" % (name, utc), lambda: queue.json("schedule", "show", name)["next_at"].startswith(utc))
    wait_for("no job is open", lambda: not queue.json("job", "list")["jobs"])


def test_summer_time_a_clock_set_back_and_a_new_leader(make_cluster):
    cluster, queue = begin(make_cluster, "2031-03-29 12:00:00")
    queue.mhactl("schedule", "set", "nightly", "30 2 * * *", "--zone", "Europe/Berlin", "script", "note")
    set_clocks(cluster, "2031-03-30 00:59:59")  # 02:30 does not exist
    wait_next(queue, "nightly", "2031-03-31T00:30")
    queue.mhactl("schedule", "pause", "nightly")
    set_clocks(cluster, "2031-10-25 12:00:00")
    queue.mhactl("schedule", "resume", "nightly")
    set_clocks(cluster, "2031-10-26 00:30:00")  # the first of two
    wait_next(queue, "nightly", "2031-10-27T01:30")

    set_clocks(cluster, "2031-10-25 23:30:00")
    queue.mhactl("schedule", "resume", "nightly")
    leader = queue.leader()
    leader.kill(SERVICE)
    queue.start(leader)
    set_clocks(cluster, "2031-10-26 01:30:00")
    wait_next(queue, "nightly", "2031-10-27T01:30")
    assert [line.split()[1] for line in queue.shared("runs")] == ["2031-03-30T01:00", "2031-10-26T00:30"]

    for words, cause in ((["30 25 * * *"], "hour"), (["@daily", "--zone", "Europe/Berln"], "no time zone"),
                         (["@daily", "--zone", "US/Eastrn"], "tzdata-legacy"),
                         (["@daily", "--missed", "all"], "once or skip"), (["0 4 1-7 * */7"], "ambiguous")):
        assert cause in cluster.mhactl("schedule", "set", "wrong", *words, "script", "note", node=cluster.data[0]).stderr
    assert [schedule["name"] for schedule in queue.json("schedule", "list")] == ["nightly"]
    queue.stop()


def instants(days, hour, minute):
    """Of those days in Berlin, in UTC. The hour from 02:00 does not exist once a year, and then ends at 03:00."""
    found = []
    for day in days:
        local = datetime.datetime(day.year, day.month, day.day, hour, minute, tzinfo=zoneinfo.ZoneInfo("Europe/Berlin"))
        skipped = local.utcoffset() < local.replace(fold=1).utcoffset()
        found.append(time.strftime("%Y-%m-%dT%H:%M", time.gmtime((local.replace(hour=3, minute=0) if skipped else local).timestamp())))
    return found


@pytest.mark.full
def test_a_year_of_schedules(make_cluster):
    """The clocks stop in each month, and in each hour of the nights in which Berlin's change. One run makes up for all that a step passes."""
    first = datetime.datetime(2031, 2, 15, 12, 40)
    days = [first + datetime.timedelta(days=count) for count in range(1, 720)]
    schedules = {
        "nightly": ("30 2 * * *", instants(days, 2, 30)),
        "sundays": ("0 4 * * sun", instants((day for day in days if day.weekday() == 6), 4, 0)),
        "monthly": ("@monthly", instants((day for day in days if day.day == 1), 0, 0)),
        "the-29th": ("0 3 29 * *", instants((day for day in days if day.day == 29), 3, 0)),
        "the-31st": ("0 23 31 * *", instants((day for day in days if day.day == 31), 23, 0)),
        "yearly": ("@yearly", ["2031-12-31T23:00", "2032-12-31T23:00"]),
        "hourly": ("15 * * * *", [(first + datetime.timedelta(hours=count)).strftime("%Y-%m-%dT%H:15") for count in range(1, 10000)]),
    }
    stops = [day.strftime("%Y-%m-%dT%H:%M") for day in days[:400] if day.day == 1] + ["2031-12-31T22:40", "2031-12-31T23:40", "2032-02-28T12:40"]
    stops += ["%sT%02d:40" % (night, hour) for night in ("2031-03-30", "2031-10-26") for hour in (0, 1, 2)]
    stops += ["2031-03-29T23:40", "2031-10-25T23:40"]
    cluster, queue = begin(make_cluster, str(first))
    for name, (cron, _) in schedules.items():
        queue.mhactl("schedule", "set", name, cron, "--zone", "Europe/Berlin", "script", "note")

    runs, before = [], ""
    for stop in sorted(stops):
        if stop.startswith("2031-07"):
            queue.mhactl("switchover")
            leader = queue.leader()
            leader.kill(SERVICE)
            queue.start(leader)
        set_clocks(cluster, stop.replace("T", " ") + ":00")
        for name, (_, times) in schedules.items():
            runs += [[name, at] for at in times if before < at <= stop][:1]
        upcoming = {name: next(at for at in times if at > stop) for name, (_, times) in schedules.items()}
        wait_for("at %s they are next due at %s" % (stop, upcoming), lambda: upcoming == {
            told["name"]: told["next_at"][:16] for told in queue.json("schedule", "list")}, pace_s=0.2)
        wait_for("no job is open", lambda: not queue.json("job", "list")["jobs"], pace_s=0.2)
        assert sorted(line.split()[:2] for line in queue.shared("runs")) == sorted(runs), stop
        before = stop
    for name, (_, times) in schedules.items():
        told = queue.json("schedule", "show", name)
        assert told["dropped"] + sum(run[0] == name for run in runs) == sum(at <= before for at in times) and not told["trouble"], told
    queue.stop()


@pytest.mark.full
def test_all_hosts_are_down_over_an_instant(make_cluster):
    cluster, queue = begin(make_cluster, "2031-01-01 12:00:00")
    queue.mhactl("schedule", "set", "each", "@daily", "--zone", "UTC", "script", "note", "--on", "each")
    queue.mhactl("schedule", "set", "move", "@daily", "--zone", "UTC", "switchover")
    first, changes = cluster.primary(), len(history(cluster))
    for host in queue.hosts:
        host.kill(SERVICE)
    set_clocks(cluster, "2031-01-04 12:00:00")
    queue.start()
    wait_next(queue, "each", "2031-01-05T00:00")
    assert sorted(queue.shared("runs")) == ["each 2031-01-02T00:00 db1", "each 2031-01-02T00:00 db2"]
    assert "was missed" in queue.json("schedule", "show", "move")["trouble"] and len(history(cluster)) == changes
    for name, first_at, count in (("each", "2031-01-03", 2), ("move", "2031-01-02", 3)):
        drop, = queue.json("schedule", "show", name)["drops"]
        assert (drop["first_at"][:10], drop["until"][:10], drop["count"]) == (first_at, "2031-01-05", count)
        row, = queue.mhactl("schedule", "show", name).partition("BECAUSE\n")[2].splitlines()
        assert re.fullmatch(r"%s 00:00\S* .*2031-01-05 00:00\S* .* %d +%s" % (first_at, count, re.escape(drop["why"])), row.strip())

    set_clocks(cluster, "2031-01-05 00:00:00")
    wait_next(queue, "move", "2031-01-06T00:00")
    assert cluster.wait_primary(but=first) and len(history(cluster)) == changes + 1
    assert any("; reason: job " in node.host.log("agent") for node in cluster.data)
    assert not queue.json("schedule", "show", "move")["trouble"]
    queue.stop()


@pytest.mark.full
def test_a_clock_that_was_ahead_and_a_removed_schedule(make_cluster):
    def redundant():
        return cluster.mhactl("status", "--redundant", node=cluster.primary())

    def set_tick():
        queue.mhactl("schedule", "set", "tick", "0 * * * *", "--zone", "UTC", "script", "note")

    cluster, queue = begin(make_cluster, "2031-03-01 12:00:10")
    set_tick()
    for hour in (17, 18):
        set_clocks(cluster, "2031-03-01 %d:00:30" % hour)
        wait_next(queue, "tick", "2031-03-01T%d:00" % (hour + 1))
    set_clocks(cluster, "2031-03-01 12:02:00")
    wait_for("it is in trouble", lambda: queue.json("schedule", "show", "tick")["trouble"])
    queue.mhactl("schedule", "resume", "tick")
    set_clocks(cluster, "2031-03-01 13:00:01")
    wait_for("the instant is recorded", lambda: "set back" in queue.json("schedule", "show", "tick")["drops"][-1]["why"])
    wait_for("the promise is broken", lambda: "jobs schedule tick: it will not run before 2031-03-01T19:00Z" in redundant().stdout, 60, 0.5)
    notes = queue.mhactl("status").split("Notes")[1]
    assert redundant().returncode == 1 and notes.count("will not run") == 1 and "remove it and set it again" in notes
    queue.mhactl("schedule", "remove", "tick")
    set_tick()
    set_clocks(cluster, "2031-03-01 14:00:01")
    wait_next(queue, "tick", "2031-03-01T15:00")
    assert [line.split()[1][11:] for line in queue.shared("runs")] == ["13:00", "18:00", "14:00"]
    wait_for("it holds again", lambda: redundant().returncode == 0, 30, 0.5)
    queue.mhactl("schedule", "remove", "tick")

    queue.script("fail", "exit 1")
    queue.mhactl("schedule", "set", "gone", "@daily", "--zone", "UTC", "script", "fail", "--tries", "9")
    set_clocks(cluster, "2031-03-02 00:00:01")
    job, = wait_for("its run waits for the next try", lambda: queue.json("job", "list", "--state", "waiting")["jobs"])
    assert "job %d is still open" % job["id"] in queue.mhactl("schedule", "pause", "gone")
    assert "job %d is cancelled" % job["id"] in queue.mhactl("schedule", "remove", "gone")
    assert not queue.json("job", "list")["jobs"]
    queue.stop()


@pytest.mark.full
def test_the_last_member_shows_the_schedules_after_a_restart(make_cluster):
    cluster = make_cluster()
    last = cluster.begin(writer=False)
    queue = Queue.on_cluster(cluster)
    for name in ("kept", "gone"):
        queue.mhactl("schedule", "set", name, "@yearly", "switchover", node=last)
    queue.mhactl("schedule", "set", "kept", "@monthly", "switchover", node=last)
    queue.mhactl("schedule", "remove", "gone", node=last)
    for host in queue.hosts:
        host.kill(SERVICE)
    last.host.start(SERVICE)
    wait_for("it answers", lambda: cluster.mhactl("schedule", "list", node=last).returncode == 0)
    assert [(schedule["name"], schedule["cron"]) for schedule in queue.json("schedule", "list", node=last)] == [("kept", "@monthly")]
    assert "may be out of date" in cluster.mhactl("schedule", "show", "kept", node=last).stderr
    queue.stop()


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql"])
def test_backup_jobs(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    backups = Backups(cluster)
    primary = cluster.begin()
    queue = Queue.on_cluster(cluster)
    assert "backup init" in queue.mhactl("job", "run", "backup", "--tries", "1", "--wait", status=1)
    backups.begin()
    copies = len(backups.copies())
    assert queue.wait_state(queue.run_job("backup"), "done", 120)["host"] == cluster.other(primary).name
    assert len(backups.copies()) == copies + 1
    for verb in ("verify", "prune"):
        queue.mhactl("job", "run", verb, "--tries", "1", "--wait")
    queue.stop()
