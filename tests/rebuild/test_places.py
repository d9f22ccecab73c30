"""MariaDB's rebuilds where not all that the server uses lies as in a new data directory, or where its settings are not the defaults."""

import os
import pathlib
import shutil
import subprocess
import time

import pytest

from node import BUILD, LIBEXEC, fill, values
from sql_server import SERVER_UID, give
from test_mariadb_stream import service

pytestmark = pytest.mark.kinds("mariadb")


def as_server(command, **more):
    return subprocess.run(["setpriv", f"--reuid={SERVER_UID}", f"--regid={SERVER_UID}", "--clear-groups", *command], **more)


def test_a_table_outside(make_node):
    """DATA DIRECTORY: the file beside the table's name says where it lies. On a host that has an older one there the server opened neither
    (error 194), and a replica of which only that table was missing counted as whole."""
    node = make_node(1)
    server, outside = node.server, os.path.join(node.server.template.root, "outside")
    os.mkdir(outside)
    give(outside, SERVER_UID)
    node.open()
    server.query("CREATE DATABASE shop")
    for name in ("orders", "dropped"):
        server.query(f"CREATE TABLE shop.{name} (id INT PRIMARY KEY) DATA DIRECTORY = '{outside}'")
        server.query(f"INSERT INTO shop.{name} VALUES (1)")
    server.stop()
    # one directory is two hosts', one after the other: here the old data of the host that is to be rebuilt
    older, place = server.data + "-older", outside + "-older"
    subprocess.run(["cp", "-a", server.data, older], check=True)
    subprocess.run(["cp", "-a", outside, place], check=True)
    server.start()
    node.open()
    server.query("INSERT INTO shop.orders VALUES (2), (3)")
    server.query("DROP TABLE shop.dropped")
    stream = subprocess.run([f"{LIBEXEC}/mariadb-donate", "--user=root", f"--socket={server.socket}"], check=True, stdout=subprocess.PIPE,
                            stderr=subprocess.DEVNULL).stdout
    server.stop()
    os.rename(outside, outside + "-donor")
    os.rename(place, outside)
    # Without its link, the file that is there could be any other server's.
    link, file = pathlib.Path(older, "shop/orders.isl"), pathlib.Path(outside, "shop/orders.ibd")
    before = file.read_bytes()
    link.rename(link.with_suffix(".away"))
    said = as_server([f"{LIBEXEC}/mariadb-receive", f"--datadir={older}"], input=stream, capture_output=True)
    assert b"is not this server's" in said.stdout and file.read_bytes() == before, said.stdout + said.stderr
    link.with_suffix(".away").rename(link)
    said = as_server([f"{LIBEXEC}/mariadb-receive", f"--datadir={older}"], input=stream, capture_output=True)
    assert said.returncode == 0, said.stdout + said.stderr
    server.data = older
    server.start()
    assert server.value("COUNT(*) FROM shop.orders") == 3
    assert server.query("CHECK TABLE shop.orders")[0]["Msg_text"] == "OK"
    assert os.listdir(os.path.join(outside, "shop")) == ["orders.ibd"]


def test_folders_that_are_no_databases_stay(make_node):
    """The binary log, temporary files and keys in folders of their own below the data directory: without them the server does not start.
    Nor is a file touched that somebody else has put there."""
    primary, replica = make_node(1), make_node(2, start=False)
    primary.open()
    fill(primary, 1)
    data = replica.server.data
    for name in ("aria_logs", "tmp", "keys"):
        os.mkdir(os.path.join(data, name))
        give(os.path.join(data, name), SERVER_UID)
    others = ("keys/server.key", "ib_keys.enc", "dump.000001", "shop.log")
    for name in others:
        with open(os.path.join(data, name), "w") as f:
            f.write("needed")
    replica.server.options += [f"--log-bin={data}/aria_logs/bin", f"--tmpdir={data}/tmp", f"--aria-log-dir-path={data}/aria_logs",
                               "--ignore-db-dirs=aria_logs", "--ignore-db-dirs=tmp", "--ignore-db-dirs=keys"]
    replica.server.start()
    replica.receive(primary).done()
    assert all(open(os.path.join(data, name)).read() == "needed" for name in others)
    replica.follow(primary)
    replica.caught_up(primary)
    assert values(replica) == values(primary)


@pytest.mark.parametrize("heard", ["at once", "at the end"])
def test_a_directory_that_the_server_does_not_use(make_node, tmp_path, heard):
    """Its unit names the data directory, and the one from before the move is still there. The old data must not get the copy's position."""
    primary, replica = make_node(1), make_node(2)
    primary.open()
    fill(primary, 1)
    unused = pathlib.Path(replica.server.data + ".before")
    (unused / "mysql").mkdir(parents=True)
    (unused / "mysql/old.frm").touch()
    subprocess.run(["chown", "-R", f"{SERVER_UID}:{SERVER_UID}", unused], check=True)
    before = replica.position()
    script = f"setpriv --reuid={SERVER_UID} --regid={SERVER_UID} --clear-groups {LIBEXEC}/mariadb-receive --over-socket --datadir={unused}"
    with service(tmp_path, script + " | tac | tac" * (heard == "at the end")) as path:
        why = replica.receive(primary, receive=f"{BUILD}/mha4rdb-rebuild connect {path}").failed()
    assert f"not in {unused}" in why and "--datadir" in why
    assert replica.position() == before
    if heard == "at once":
        assert (unused / "mysql/old.frm").exists() and not replica.unfinished()
    else:
        assert replica.unfinished()


def test_a_server_that_does_not_show_where_it_runs(make_node):
    """The unit gives MariaDB a capability: somebody has started it during the copy, and its files must not be swapped beneath it."""
    server = make_node(1, start=False).server
    program = os.path.join(os.path.dirname(server.data), "mariadbd")
    shutil.copy("/bin/sleep", program)
    running = subprocess.Popen(["setpriv", f"--reuid={SERVER_UID}", f"--regid={SERVER_UID}", "--clear-groups", "--inh-caps=+ipc_lock",
                                "--ambient-caps=+ipc_lock", program, "60"], cwd=server.data)
    try:
        deadline = time.monotonic() + 10
        while open(f"/proc/{running.pid}/comm").read() != "mariadbd\n":
            assert time.monotonic() < deadline
            time.sleep(0.01)
        said = as_server([f"{LIBEXEC}/mariadb-receive", f"--datadir={server.data}"], input=b"", capture_output=True)
        assert said.returncode == 1 and b"failed a server is running" in said.stdout, said
    finally:
        running.kill()
        running.wait()
    said = as_server([f"{LIBEXEC}/mariadb-receive", f"--datadir={server.data}"], input=b"", capture_output=True)
    assert said.returncode == 1 and b"did not contain a complete backup" in said.stdout, said


def test_a_database_on_a_file_system_of_its_own(make_node):
    """It cannot be moved away: that is seen before anything is."""
    primary, replica = make_node(1), make_node(2)
    primary.open()
    fill(primary, 1)
    replica.open()
    replica.server.query("CREATE DATABASE big")
    replica.server.query("CREATE TABLE big.old (id INT PRIMARY KEY)")
    replica.close()
    place = os.path.join(replica.server.data, "big")
    replica.server.stop()
    subprocess.run(["mount", "--bind", place, place], check=True)
    try:
        replica.server.start()
        why = replica.receive(primary, discard=True).failed()
        assert place in why and "separate file system" in why
        assert not replica.unfinished() and replica.server.value("COUNT(*) FROM big.old") == 0
    finally:
        replica.server.kill()
        subprocess.run(["umount", "-l", place], check=True)


@pytest.mark.full
def test_received_and_not_applied_with_both_threads_stopped(make_node):
    """A START of the applier would throw it away, and nobody else may have it."""
    primary, replica, donor = make_node(1), make_node(2), make_node(3)
    primary.open()
    fill(primary, 1)
    for node in (replica, donor):
        node.follow(primary)
        node.caught_up(primary)
    donor.stop_following()
    replica.server.stop_applier()
    primary.server.query("INSERT INTO shop.orders (v) VALUES (4711)")
    deadline = time.monotonic() + 20
    while replica.server.query("SHOW SLAVE STATUS")[0]["Gtid_IO_Pos"] != primary.position():
        assert time.monotonic() < deadline
        time.sleep(0.02)
    replica.server.stop_receiver()
    assert "has received transactions that it has not applied" in replica.receive(donor).failed()
    replica.server.query("START SLAVE")
    replica.caught_up(primary)


@pytest.mark.full
def test_limits_of_the_servers_settings(make_node):
    """What a server allows its clients' sessions is not for the rebuild's own, which wait and read for long."""
    primary, replica = make_node(1), make_node(2)
    primary.open()
    fill(primary, 1)
    replica.follow(primary)
    replica.caught_up(primary)
    replica.stop_following()
    for node in (primary, replica):
        for setting in ("wait_timeout = 1", "interactive_timeout = 1", "max_statement_time = 0.05", "sql_mode = 'ORACLE,ANSI_QUOTES'"):
            node.server.query(f"SET GLOBAL {setting}")
    replica.open()
    replica.server.query("INSERT INTO shop.orders (v) VALUES (777001)")
    replica.close()
    slow = replica._write("slow", "#!/bin/sh\nsleep 3\nexec mariadb-binlog \"$@\"\n")
    os.chmod(slow, 0o700)
    job = replica.receive(primary, mysqlbinlog=slow).done()
    assert job.saved()["transactions"] == "1"


def test_a_restore_replaces_a_system_tablespace_of_any_name(make_node):
    """innodb_data_file_path can give it a name that looks like somebody else's file."""
    data = pathlib.Path(make_node(1, start=False).server.data)
    for folder, text in (data, "old"), (data / ".mha4rdb-new", "restored"):
        (folder / "mysql").mkdir(parents=True, exist_ok=True)
        give(folder, SERVER_UID)
        give(folder / "mysql", SERVER_UID)
        for name in "system1", "own.pem":
            (folder / name).write_text(text)
    as_server(["sh", "-c", 'exec "$0" --restored=new --datadir="$1" <"$1"', f"{LIBEXEC}/mariadb-receive", data], cwd="/", check=True)
    assert (data / "system1").read_text() == "restored" and (data / "own.pem").read_text() == "old"
