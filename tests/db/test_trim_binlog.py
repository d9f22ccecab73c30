"""What a MariaDB server that was killed has left of a transaction at the end of its binary log is cut off before it starts again, and
nothing else is."""

import contextlib
import glob
import os
import shutil
import struct
import subprocess
import threading

import pymysql
import pytest

from clients import Writer, create_orders, values
from sql_server import BUILD

TRIM = os.path.join(BUILD, "mariadb-trim-binlog")
START_ENCRYPTION = 164
# Events that stand between transactions, and the one that begins each.
OUTSIDE = {"Format_desc", "Gtid_list", "Binlog_checkpoint", "Start_encryption", "Rotate", "Stop", "Gtid"}

# All the ways in which the server ends a transaction in its log.
STATEMENTS = """
CREATE TABLE shop.t (id INT PRIMARY KEY, v TEXT)
CREATE TABLE shop.a (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT) ENGINE=Aria
INSERT INTO shop.t VALUES (1, 'x')
BEGIN; INSERT INTO shop.t VALUES (2, REPEAT('long ', 300)); SAVEPOINT s; UPDATE shop.t SET v = 'y'; ROLLBACK TO s; DELETE FROM shop.t WHERE id = 1; COMMIT
INSERT INTO shop.a (v) VALUES ('x'), ('y')
BEGIN; INSERT INTO shop.a (v) VALUES ('kept'); INSERT INTO shop.t VALUES (3, 'gone'); ROLLBACK
XA START 'x'; INSERT INTO shop.t VALUES (4, 'x'); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'
XA START 'y'; INSERT INTO shop.t VALUES (5, 'y'); XA END 'y'; XA PREPARE 'y'; XA ROLLBACK 'y'
SET binlog_format = 'STATEMENT'; SET @v = 'user'; INSERT INTO shop.t VALUES (6, @v); INSERT INTO shop.a (v) VALUES (RAND()); SET binlog_format = 'ROW'
CREATE TABLE shop.c AS SELECT * FROM shop.t
TRUNCATE TABLE shop.a
ALTER TABLE shop.t ADD COLUMN w INT
CREATE SEQUENCE shop.s; SELECT NEXT VALUE FOR shop.s
GRANT SELECT ON shop.t TO app@'%'
FLUSH TABLES
DROP TABLE shop.c, shop.a
"""


def newest(directory):
    return sorted(glob.glob(f"{directory}/bin.0?????"))[-1]


def insert_text(server):
    """More than fits into the log's last block, and little enough that the server needs no file of its own for it first."""
    with contextlib.suppress(pymysql.Error), contextlib.closing(server.app()) as connection:
        connection.cursor().execute("INSERT INTO shop.texts VALUES (%s)", ("x" * 20000,))


def trim(path, index):
    with open(index, "w") as f:
        f.write(f"{path}\n")
    result = subprocess.run([TRIM, index], env={"ASAN_OPTIONS": "detect_leaks=0"}, capture_output=True, text=True, check=False)  # 3 times as fast
    return result.returncode, result.stderr, os.path.getsize(path)


def units(server, log):
    """Where each transaction, and each event between them, begins, as the server reads its log; and the log's end."""
    rows = server.query(f"SHOW BINLOG EVENTS IN '{os.path.basename(log)}'")
    return [row["Pos"] for row in rows if row["Event_type"] in OUTSIDE] + [rows[-1]["End_log_pos"]], [row["Pos"] for row in rows]


@pytest.mark.parametrize("options", [
    pytest.param((), id="plain"),
    pytest.param(("--log-bin-compress=1", "--log-bin-compress-min-len=10", "--binlog-checksum=NONE"), id="compressed, no checksums", marks=pytest.mark.full)])
def test_wherever_it_was_killed(make_server, tmp_path, options):
    server = make_server(1, "--read-only=0", *options)
    server.query("CREATE DATABASE shop")
    for line in STATEMENTS.strip().splitlines():
        with server.root() as c:
            for statement in line.split("; "):
                c.execute(statement)
    log = newest(server.data)
    begins, events = units(server, log)
    with open(log, "rb") as f:
        whole = f.read()
    assert len(whole) == begins[-1] and len(begins) > 20
    torn, index = str(tmp_path / "bin.000001"), str(tmp_path / "bin.index")
    cuts = {at + more for at in events for more in (0, 3, 20)} | {at - 1 for at in events} | {len(whole)}
    for size in sorted(c for c in cuts if events[1] <= c <= len(whole)):
        with open(torn, "wb") as f:
            f.write(whole[:size])
        whole_until = max(at for at in begins if at <= size)
        assert trim(torn, index)[::2] == (0, whole_until), f"killed after {size} bytes"


def test_zeros_behind_a_power_cut(make_server, tmp_path):
    """The file's new size was on the disk, and what it held there was not."""
    server = make_server(1, "--read-only=0")
    server.query("CREATE DATABASE shop")
    with open(newest(server.data), "rb") as f:
        whole = f.read()
    torn, index = str(tmp_path / "bin.000001"), str(tmp_path / "bin.index")
    for zeros in (1, 5, 18, 19, 300, 100000):
        with open(torn, "wb") as f:
            f.write(whole + bytes(zeros))
        assert trim(torn, index)[::2] == (0, len(whole)), f"{zeros} bytes"


def test_a_relay_log_is_left_alone(pair):
    first, second = pair
    Writer(first.server, 1).join(10)
    second.catch_up(first.server)
    second.server.kill()
    for log in glob.glob(f"{second.server.data}/*relay-bin.0?????"):
        with open(log, "ab") as f:
            f.write(b"a part")
    sizes = {log: os.path.getsize(log) for log in glob.glob(f"{second.server.data}/*relay-bin.0?????")}
    second.server.before_start()
    assert sizes and sizes == {log: os.path.getsize(log) for log in sizes}


def test_what_is_left_alone(make_server, tmp_path):
    server = make_server(1, "--read-only=0")
    server.query("CREATE DATABASE shop")
    log = newest(server.data)
    torn, index = str(tmp_path / "bin.000001"), str(tmp_path / "bin.index")
    with open(log, "rb") as f:
        whole = f.read()

    def left_alone(data, status):
        with open(torn, "wb") as f:
            f.write(data)
        code, said, size = trim(torn, index)
        assert (code, size) == (status, len(data)), said
        return said

    left_alone(b"", 0)
    left_alone(whole[:40], 0)
    closed = bytearray(whole)
    closed[4 + 17] &= ~1
    left_alone(closed[:-1], 0)
    left_alone(b"something else, of which nobody knows the end", 0)
    last = units(server, log)[0][-2]
    damaged = bytearray(whole)
    struct.pack_into("<I", damaged, last + 9, 1 << 20)  # a length
    assert f"{last} is not an event" in left_alone(damaged, 1)
    # what stands behind a part of a transaction may have been acknowledged
    for part in (1, 9, 18, 25, 50, 70):
        left_alone(whole + whole[last:last + part] + whole[last:], 1)
    # the server runs
    shutil.copy(f"{server.data}/bin.index", index)
    result = subprocess.run([TRIM, index], capture_output=True, text=True, check=False)
    assert result.returncode == 1 and "is left unchanged" in result.stderr and open(log, "rb").read() == whole


def test_an_encrypted_log(make_server, tmp_path):
    """Of an event's header only the size is to be seen, so where the last transaction begins is not."""
    server = make_server(1, "--read-only=0")
    server.query("CREATE DATABASE shop")
    log = newest(server.data)
    events = units(server, log)[1]
    with open(log, "rb") as f:
        data = bytearray(f.read())
    data[events[2] + 4] = START_ENCRYPTION
    for at in events[3:]:
        for hidden in (*range(at, at + 9), *range(at + 13, at + 19)):
            data[hidden] ^= 0x5A
    torn, index = str(tmp_path / "bin.000001"), str(tmp_path / "bin.index")
    for size, status in ((len(data), 0), (len(data) - 1, 1)):
        with open(torn, "wb") as f:
            f.write(data[:size])
        code, said, left = trim(torn, index)
        assert (code, left) == (status, size), said
    assert "encrypted" in said and "mhactl rebuild" in said


def test_a_replica_gets_past_it(make_disk, make_server, make_worker):
    """The primary's disk is full, and it is killed while it waits for room; the replica was behind."""
    disk = make_disk("ext4")
    primary = make_worker(make_server(1, f"--log-bin={disk.path}/bin"))
    replica = make_worker(make_server(2))
    primary.open(3)
    create_orders(primary.server)
    primary.server.query("CREATE TABLE shop.texts (v LONGTEXT)")
    replica.follow(primary.server, 3)
    replica.catch_up(primary.server)
    replica.server.stop_receiver()
    acknowledged = Writer(primary.server, 1)
    acknowledged.join(10)
    assert acknowledged.told == "ok"

    log = newest(disk.path)
    before = os.path.getsize(log)
    disk.fill()
    waiting = threading.Thread(target=insert_text, args=(primary.server,))
    waiting.start()
    primary.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_DISK_FULL", 20)
    primary.server.kill()
    waiting.join()
    disk.empty()
    assert os.path.getsize(log) > before, "it has written a part"
    said = primary.server.before_start(f"--log_bin={disk.path}/bin.x")
    assert os.path.getsize(log) == before and "cut off" in said, said

    primary.server.start()
    primary.up()
    primary.open(4)
    replica.server.query("START SLAVE IO_THREAD")
    written = Writer(primary.server, 2)
    written.join(10)
    assert written.told == "ok"
    replica.wait(lambda o: values(replica.server) == {1, 2}, 20)
