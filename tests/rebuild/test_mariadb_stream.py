"""MariaDB's stream: what the donor's and the receiver's programs do with it, and the service manager's sockets that they stand behind."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

from node import BUILD, LIBEXEC, diverge, fill, values
from sql_server import SERVER_UID, give


@pytest.mark.kinds("mariadb")
def test_wrong_token(pair):
    primary, replica = pair
    donation = primary.donate(replica)
    offer = donation.wait("offer")
    wrong = {**offer, "token": "0" * 64}
    assert "token" in replica.receive(primary, offer=wrong).failed()
    donation.wait_logged("refused")
    # the offer still stands for who knows it, once
    replica.receive(primary, offer=offer).done()
    donation.done()
    assert "cannot be reached" in replica.receive(primary, offer=offer).failed()


@pytest.mark.full
@pytest.mark.kinds("mariadb")
def test_a_server_that_is_slow_to_stop(pair):
    """The donor begins once there is somebody to read: a backup that is held up for long fails, or the connection does."""
    primary, replica = pair
    replica.receive(primary, stop_s=33).done()


@pytest.mark.kinds("mariadb")
def test_wrong_key(make_node):
    primary, stranger = make_node(1), make_node(2, key="77" * 32)
    primary.open()
    fill(primary, 1)
    donation = primary.donate(stranger)
    assert "another key" in stranger.receive(primary, offer=donation.wait("offer")).failed()
    donation.wait_logged("refused")
    assert stranger.server.alive()


@pytest.mark.kinds("mariadb")
def test_a_donor_that_fails_says_so(pair):
    primary, replica = pair
    donation = primary.donate(replica, donate="echo some bytes; echo the reason >&2; exit 3")
    before = values(replica)
    assert "the reason" in replica.receive(primary, offer=donation.wait("offer")).failed()
    assert "the reason" in donation.failed()
    assert values(replica) == before and not replica.unfinished()


@pytest.mark.kinds("mariadb")
def test_no_room_beforehand(make_node):
    primary, replica = make_node(1), make_node(2, mount_mb=90)
    primary.open()
    fill(primary, 4)
    assert "MB free" in replica.receive(primary).failed()
    assert replica.server.alive() and not replica.unfinished() and "stop" not in replica.orders


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("left", [".mha4rdb-new", ".mha4rdb-gone", ".mha4rdb-old"])
def test_room_that_an_earlier_one_has_taken(make_node, left):
    """Power went while the copy was made ready, or the old files were removed: what is left there is removed before room is asked for."""
    primary, replica = make_node(1), make_node(2, mount_mb=200)
    primary.open()
    fill(primary, 4)
    job = replica.receive(primary, receive="cat >/dev/null; sleep 5")
    job.wait("phase", name="preparing")
    job.process.kill()
    job.process.wait()
    assert replica.unfinished()
    folder = os.path.join(replica.server.data, left)
    os.mkdir(folder)
    room = os.statvfs(folder)
    with open(os.path.join(folder, "ibdata1"), "wb") as f:
        f.write(bytes(room.f_bavail * room.f_frsize - 20000000))
    os.mkdir(os.path.join(folder, "shop"))
    open(os.path.join(folder, "shop", "outside.isl"), "w").close()  # where a table is that lies elsewhere: not written any more
    give(os.path.join(folder, "shop"), SERVER_UID)
    give(folder, SERVER_UID)
    replica.receive(primary).done()
    assert not replica.unfinished() and not os.path.exists(folder)
    assert values(replica) == values(primary)


@pytest.mark.full
@pytest.mark.kinds("mariadb")
def test_disk_full_in_the_middle(make_node):
    """What the donor could not foresee: it counts InnoDB's files alone."""
    primary, replica = make_node(1), make_node(2, mount_mb=170)
    primary.open()
    fill(primary, 1)
    replica.follow(primary)
    replica.caught_up(primary)
    replica.stop_following()
    diverge(replica)
    with primary.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE shop.plain (v LONGBLOB) ENGINE = MyISAM")
        for _ in range(160):
            cursor.execute("INSERT INTO shop.plain VALUES (%s)", (os.urandom(1000000),))
    before = values(replica)
    assert "disk full" in replica.receive(primary).failed()
    assert values(replica) == before and not replica.unfinished()
    assert not os.path.exists(os.path.join(replica.server.data, ".mha4rdb-new"))
    with primary.server.app() as connection, connection.cursor() as cursor:
        cursor.execute("DROP TABLE shop.plain")
    replica.receive(primary).done()
    replica.follow(primary)
    replica.caught_up(primary)


@pytest.mark.kinds("mariadb")
def test_a_donor_that_applies_side_by_side(make_node):
    """The copy holds transactions that its appliers had prepared and not committed; without their binary log no server starts on them."""
    primary, donor, node = make_node(1), make_node(2), make_node(3)
    primary.open()
    fill(primary, 1)
    with donor.server.root() as c:
        c.execute("SET GLOBAL slave_parallel_threads = 4")
    donor.follow(primary)
    donor.caught_up(primary)
    with donor.server.root() as lock:
        lock.execute("BEGIN")
        lock.execute("SELECT * FROM shop.orders WHERE id = 1 FOR UPDATE")
        with primary.server.app() as writer, writer.cursor() as c:
            c.execute("UPDATE shop.orders SET v = 888001 WHERE id = 1")
            for value in (888002, 888003):
                c.execute("INSERT INTO shop.orders (v) VALUES (%s)", (value,))
        waiting = "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE STATE = 'Waiting for prior transaction to commit'"
        while not donor.server.query(waiting)[0]["n"]:
            time.sleep(0.02)
        node.receive(donor).done()
        assert 888002 not in values(node)
    node.follow(primary)
    node.caught_up(primary)
    assert values(node) == values(primary)


@pytest.mark.kinds("mariadb")
def test_begun_and_not_ended(pair):
    """Killed while it puts the new files in place: marked, and the next one begins from the start."""
    primary, replica = pair
    diverge(replica)
    job = replica.receive(primary, receive="cat >/dev/null; echo swapping; rm -rf " + os.path.join(replica.server.data, "ib*") + "; exit 1")
    job.failed()
    assert replica.unfinished() and not replica.server.alive()
    replica.receive(primary, receive="cat >/dev/null; exit 1").failed()  # the half-made one is no database after that either
    assert replica.unfinished() and not replica.server.alive()
    replica.receive(primary).done()
    assert not replica.unfinished() and len(replica.set_aside()) == 1
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mariadb")
def test_a_writer_that_lost_it_and_went_on(pair):
    """What this node has of the primary's, and the primary lost, hides behind what that wrote later: it is not dropped."""
    primary, replica = pair
    last = int(primary.position().split("-")[-1])
    replica.open()
    with replica.server.root() as c:
        c.execute(f"SET SESSION server_id = {primary.server.value('@@server_id')}")
        c.execute("INSERT INTO shop.orders (v) VALUES (777001)")
        c.execute("SET GLOBAL gtid_slave_pos = @@global.gtid_binlog_pos")
        c.execute("SET GLOBAL gtid_strict_mode = 1")
    replica.close()
    with primary.server.root() as c:
        c.execute(f"SET SESSION gtid_seq_no = {last + 10}")
        c.execute("INSERT INTO shop.orders (v) VALUES (888)")
    replica.follow(primary)
    deadline = time.monotonic() + 30
    while replica.server.query("SHOW SLAVE STATUS")[0]["Last_IO_Errno"] != 1236:
        assert time.monotonic() < deadline
        time.sleep(0.05)
    why = replica.receive(primary).failed()
    assert replica.position() in why and "cannot save" in why
    assert 777001 in values(replica) and not replica.unfinished()
    replica.server.stop()  # it forgets why it does not receive
    why = replica.receive(primary).failed()
    assert replica.position() in why and "cannot save" in why
    assert 777001 in values(replica) and not replica.unfinished()


def receive_with(primary, replica, name, script, **settings):
    """A job that finds this script in place of the program of that name, {real} in it; and the script's folder."""
    folder = os.path.join(replica.server.dir, name + ".d")
    os.mkdir(folder)
    real = subprocess.check_output(["sh", "-c", f"command -v {name}"], text=True).strip()
    wrapper = os.path.join(folder, name)
    with open(wrapper, "w") as f:
        f.write("#!/bin/sh\n" + script.replace("{real}", real).replace("{folder}", folder))
    os.chmod(wrapper, 0o755)
    give(folder, SERVER_UID)
    user = f"setpriv --reuid={SERVER_UID} --regid={SERVER_UID} --clear-groups"
    return replica.receive(primary, receive=f"{user} env PATH={folder}:$PATH {LIBEXEC}/mariadb-receive --datadir={replica.server.data}", **settings), folder


@pytest.mark.kinds("mariadb")
def test_a_copy_is_made_ready_in_the_memory_that_is_free(pair):
    """Not in mariadb-backup's 96 MB, with which a large one takes many hours."""
    primary, replica = pair
    job, folder = receive_with(primary, replica, "mariadb-backup", 'echo "$@" >>{folder}/said\nexec {real} "$@"\n')
    job.done()
    (given,) = re.findall(r"--prepare --use-memory=(\d+)M ", open(f"{folder}/said").read())
    available = int(re.search(r"MemAvailable: +(\d+)", open("/proc/meminfo").read()).group(1)) // 1024
    assert 96 < int(given) < available


@pytest.mark.full
@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("name, slow", [("sync", '*" -f "*'), ("rm", "*-new\\ *-gone\\ *")])
def test_steps_that_say_nothing(pair, name, slow):
    """With terabytes it takes long to sync the new files and to remove the old ones."""
    primary, replica = pair
    job, folder = receive_with(primary, replica, name, f'case " $* " in {slow}) sleep 12; touch {{folder}}/slow ;; esac\nexec {{real}} "$@"\n', timeout_s=10)
    job.done()
    assert os.path.exists(f"{folder}/slow"), "nothing was slow"
    assert values(replica) == values(primary)


def preparing(primary, replica):
    """A job whose copy is being made ready, and the process that does it: the real one, which stands still."""
    # the real one, which then stands still in the middle of its work
    job, folder = receive_with(primary, replica, "mariadb-backup", """
case " $* " in
*" --prepare "*)
	{real} "$@" &
	kill -STOP $!
	echo $! >{folder}/begun.tmp
	mv {folder}/begun.tmp {folder}/begun
	wait $!
	;;
*) exec {real} "$@" ;;
esac
""")
    begun = os.path.join(folder, "begun")
    job.wait("phase", name="preparing")
    deadline = time.monotonic() + 60
    while not os.path.exists(begun):
        assert time.monotonic() < deadline and job.process.poll() is None, job.tail()
        time.sleep(0.01)
    process = int(open(begun).read())
    assert open(f"/proc/{process}/comm").read().strip() in ("mariadb-backup", "mariabackup", "sh")
    return job, process


@pytest.mark.kinds("mariadb")
def test_a_donor_whose_appliers_are_behind_their_log(pair):
    """mariadb-backup named a GTID that is one transaction short of the log and of the data: seen with a replica as the donor. Here it is made so."""
    primary, replica = pair
    diverge(replica)
    for i in range(5):
        primary.server.query("INSERT INTO shop.orders (v) VALUES (%s)", i)
    job, folder = receive_with(primary, replica, "mbstream", """
{real} "$@" || exit 1
for info in "$3"/*_binlog_info; do
	awk -F'\\t' -v OFS='\\t' '{ split($3, gtid, "-"); $3 = gtid[1] "-" gtid[2] "-" gtid[3] - 1; print }' "$info" >"$info.new" && mv "$info.new" "$info"
	cat "$info" >{folder}/said
done
""")
    job.done()
    said, end = open(f"{folder}/said").read().split()[2], primary.server.value("@@gtid_binlog_pos")
    assert int(said.split("-")[2]) == int(end.split("-")[2]) - 1, "the fault did not happen"
    assert replica.server.value("@@gtid_slave_pos") == end


@pytest.mark.kinds("mariadb")
@pytest.mark.parametrize("trouble", ["hangs", "restarts"])
def test_the_donor_is_away_when_the_copy_is_there(pair, trouble):
    """It alone knows where the copy was made: it is asked again, and hours of copying are not thrown away."""
    primary, replica = pair
    job = replica.receive(primary)
    job.wait("phase", name="starting")
    if trouble == "hangs":
        os.kill(primary.server.process.pid, signal.SIGSTOP)
    else:
        primary.server.kill()
    try:
        job.wait_logged("asking the donor again", 60)
    finally:
        if trouble == "hangs":
            os.kill(primary.server.process.pid, signal.SIGCONT)
        else:
            primary.server.start()
    job.done()
    assert not replica.unfinished()
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mariadb")
def test_the_donor_refuses_when_the_copy_is_there(pair):
    """That does not get better by itself: it fails at once, with the reason."""
    primary, replica = pair
    job = replica.receive(primary)
    job.wait("phase", name="starting")
    primary.server.query("ALTER USER mha4rdb_standby@'%' ACCOUNT LOCK")
    assert "locked" in job.failed(60)


def ended(process):
    try:
        return open(f"/proc/{process}/stat").read().rsplit(")", 1)[1].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


@pytest.mark.kinds("mariadb")
@pytest.mark.full
def test_cancelled_while_the_copy_is_made_ready(pair):
    """mariadb-backup --prepare works on the copy alone: the old data stay whole. But what came last is not known, so nobody starts on them by himself."""
    primary, replica = pair
    diverge(replica)
    before = values(replica)
    job, process = preparing(primary, replica)
    job.cancel()
    assert job.failed() == "cancelled"
    deadline = time.monotonic() + 20
    while not ended(process):
        assert time.monotonic() < deadline, "it goes on preparing"
        time.sleep(0.01)
    assert replica.unfinished() and not replica.server.alive() and len(replica.set_aside()) == 1
    replica.server.start()
    assert values(replica) == before
    replica.server.stop()
    replica.receive(primary).done()
    assert not replica.unfinished() and len(replica.set_aside()) == 1
    assert not os.path.exists(os.path.join(replica.server.data, ".mha4rdb-new"))
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mariadb")
def test_killed_while_the_copy_is_made_ready(pair):
    """What it had started goes on for a while: the next rebuild lets it end, and is not disturbed by it."""
    primary, replica = pair
    diverge(replica)
    job, process = preparing(primary, replica)
    try:
        job.process.kill()
        job.process.wait()
        assert replica.unfinished() and not replica.server.alive() and not ended(process)
        again = replica.receive(primary)
        again.wait("phase", name="copying")
        time.sleep(1)
        assert not ended(process)
    finally:
        os.kill(process, signal.SIGCONT)
    again.done()
    assert ended(process) and not replica.unfinished() and len(replica.set_aside()) == 1
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mariadb")
def test_cancelled_while_a_service_puts_the_copy_in_place(pair, tmp_path):
    """A service goes on though nobody is connected to it any more: the server is not started on what it moves."""
    primary, replica = pair
    diverge(replica)
    begun, on = tmp_path / "begun", tmp_path / "on"
    script = f"cat >/dev/null; echo swapping; touch {begun}; while [ ! -e {on} ]; do sleep 0.05; done; rm -rf {replica.server.data}/ib*"
    with service(tmp_path, script) as path:
        job = replica.receive(primary, receive=f"{BUILD}/mha4rdb-rebuild connect {path}")
        while not begun.exists():
            assert job.process.poll() is None, job.tail()
            time.sleep(0.01)
        job.cancel()
        assert job.failed() == "cancelled"
        assert replica.unfinished() and not replica.server.alive()
        on.touch()
    replica.receive(primary).done()
    assert not replica.unfinished() and len(replica.set_aside()) == 1
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.kinds("mariadb")
def test_the_state_of_each_writer_comes_along(make_node):
    """Two servers have written in one domain: the copy knows the newest of each, and compares as equal."""
    first, second, third = make_node(1), make_node(2), make_node(3)
    first.open()
    fill(first, 1)
    second.follow(first)
    second.caught_up(first)
    second.stop_following()
    first.close()
    second.open()
    fill(second, 1)
    third.receive(second).done()
    assert sorted(third.position().split(",")) == sorted(second.position().split(","))


@pytest.mark.full
@pytest.mark.kinds("mariadb")
def test_a_copy_with_an_appliers_open_transaction(pair):
    """11.8 reads mysql.gtid_slave_pos before it rolls that back, and waits for the lock."""
    primary, replica = pair
    with primary.server.root() as c:
        c.execute("BEGIN")
        c.execute("INSERT INTO mysql.gtid_slave_pos VALUES (9, 1, 9, 1)")
        primary.server.query("FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS")
        began = time.monotonic()
        replica.receive(primary).done()
        assert time.monotonic() - began < 40, "it has waited for innodb_lock_wait_timeout"


@pytest.mark.kinds("mariadb")
def test_a_copy_does_not_serve_one_that_ends_before_it(make_node):
    """The server takes the last item of its GTID state for the last transaction. Here the earlier writer has the higher server_id."""
    later, earlier, copy = make_node(1), make_node(2), make_node(3)
    earlier.open()
    fill(earlier, 1)
    later.follow(earlier)
    later.caught_up(earlier)
    later.stop_following()
    earlier.close()
    diverge(later)
    copy.receive(later).done()
    with earlier.server.root() as c:
        c.execute("SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos")
    earlier.follow(copy)
    with pytest.raises(AssertionError, match="1236"):
        earlier.caught_up(copy, 10)
    assert copy.server.value("@@gtid_binlog_pos") == later.server.value("@@gtid_binlog_pos")


# ---- behind a socket of the service manager's ----

@contextlib.contextmanager
def service(tmp_path, script):
    """The path of a socket behind which the script answers one connection, as the service manager would have it."""
    path = str(tmp_path / "sock")
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(path)
    listener.listen(1)

    started = []

    def serve():
        connection, _ = listener.accept()
        with connection:
            started.append(subprocess.Popen(["sh", "-c", script], stdin=connection, stdout=connection, stderr=subprocess.DEVNULL))
            started[0].wait()

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    try:
        yield path
        thread.join(10)
    finally:
        for process in started:
            process.kill()
        listener.close()


def connect(tmp_path, script, given=b""):
    with service(tmp_path, script) as path:
        return subprocess.run([os.path.join(BUILD, "mha4rdb-rebuild"), "connect", path], input=given, capture_output=True, timeout=60)


def test_connect(tmp_path):
    big = os.urandom(3000000)
    done = connect(tmp_path, "cat; printf '\\nmha4rdb: done\\n'", big)
    assert done.returncode == 0 and done.stdout == big


@pytest.mark.parametrize("words", ["", "connect", "rewind", "receive -x", "donate -c agent.conf more"])
def test_a_wrong_command_line_does_nothing(words):
    done = subprocess.run([os.path.join(BUILD, "mha4rdb-rebuild"), *words.split()], capture_output=True, timeout=60)
    assert (done.returncode, done.stdout) == (2, b"") and b"usage: mha4rdb-rebuild connect SOCKET" in done.stderr


def test_connect_to_what_fails(tmp_path):
    done = connect(tmp_path, "cat; exit 1", b"some")
    assert done.returncode == 1 and done.stdout == b"some" and b"failed" in done.stderr


def test_connect_to_what_ends_early(tmp_path):
    done = connect(tmp_path, "head -c 10 >/dev/null; echo failed for want of room", os.urandom(3000000))
    assert done.returncode == 1 and done.stdout == b"failed for want of room\n"
