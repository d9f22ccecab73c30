"""The archive of a binary log, as the server's own tool reads it."""

import itertools
import os
import re
import subprocess

import pytest

import series
from bed import mysql
from bed.backup import SERVICE, Backups

pytestmark = [pytest.mark.full, pytest.mark.parametrize("kind", ("mariadb", "mysql"))]
LARGE_MB = int(os.environ.get("MHA_LARGE_MB", 80))


def begin(cluster):
    backups = Backups(cluster, verify_days=0)
    primary = cluster.begin(writer=False)
    cluster.end_writing()
    backups.begin()
    primary.server.query("CREATE TABLE shop.item (k INT AUTO_INCREMENT PRIMARY KEY, v LONGBLOB)")
    return backups, primary


def insert(word):
    return "INSERT INTO shop.item (v) VALUES ('<%s>')" % word


def unpack(backups, piece):
    path = os.path.join(backups.run.dir, "piece")
    subprocess.run(["bash", "-o", "pipefail", "-c", 'age -d -i "$1" "$2" | zstd -d >"$3"', "-", backups.key, piece, path], check=True)
    return path


def archived(backups):
    """For each line, the words that were inserted."""
    tool = "mariadb-binlog" if backups.cluster.kind == "mariadb" else os.path.join(mysql.prefix(), "bin/mysqlbinlog")
    lines = {}
    backups.wait_archived()
    for piece in backups.pieces():
        text = subprocess.check_output([tool, "--no-defaults", "--verify-binlog-checksum", "-v", unpack(backups, piece)]).decode("latin1")
        lines.setdefault(piece.split("/")[-4], []).extend(re.findall(r"^###   @2='<(\w+)>'", text, re.M))
    return list(lines.values())


def test_every_kind_of_transaction_is_archived_once(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    for node in cluster.data:
        with open(os.path.join(node.host.dir, "etc/agent.conf")) as f:
            text = f.read()
        with open(f.name, "w") as f:
            f.write(text.replace("replication_tls = false", "replication_tls = true"))
        node.server.offer_tls()
    backups, primary = begin(cluster)
    primary.server.require_tls([n.server for n in cluster.data])
    query, replica = primary.server.query, cluster.other(primary)
    dumps = "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' AND USER != 'mha4rdb'"
    before = query(dumps)

    if kind == "mysql":
        query("SET GLOBAL binlog_transaction_compression = 0")
    query(insert("plain"), "FLUSH BINARY LOGS", "FLUSH BINARY LOGS", insert("rotated"), "SET GLOBAL binlog_checksum = NONE", insert("unchecked"))
    query("XA START 'a'", insert("prepared"), "XA END 'a'", "XA PREPARE 'a'")
    backups.wait_archived()
    query("XA COMMIT 'a'", "XA START 'b'", insert("one_phase"), "XA END 'b'", "XA COMMIT 'b' ONE PHASE")
    query("SET gtid_domain_id = 7" if kind == "mariadb" else series.next_gtid_tagged("my_tag"), insert("apart"))
    query("CREATE TABLE shop.other (k INT PRIMARY KEY) SELECT 1 AS k")
    query("SET GLOBAL log_bin_compress = 1, GLOBAL log_bin_compress_min_len = 10" if kind == "mariadb" else "SET binlog_transaction_compression = 1",
          insert("compressed"), "DELETE FROM shop.other", "DROP TABLE shop.other")
    query("SET GLOBAL binlog_checksum = CRC32", insert("checked"))
    backups.wait_archived()
    assert len(before) == 1 and query(dumps) == before, "the replica's dump thread was disturbed"
    log = primary.host.log("database")
    semi_sync = re.findall(r"Start semi-sync binlog_dump to \w+ \(server_id: (\d+)", log)
    assert "_server(0)" in log and semi_sync and "0" not in semi_sync, "the archive may have acknowledged"

    # The next primary has the backlog, in files of its own and across a restart.
    primary.host.stop(SERVICE)
    query(insert("before_crash"))
    cluster.wait_settled()
    replica.power_off()
    replica.power_on()
    cluster.wait_in_sync(120)
    query(insert("after_crash"))
    assert cluster.mhactl("switchover", "--to", replica.name, node=primary).returncode == 0
    replica.server.query(insert("switched"))

    words = "plain rotated unchecked prepared one_phase apart compressed checked before_crash after_crash switched".split()
    assert archived(backups) == [words]
    with backups.restored() as server:
        assert [row["v"].decode()[1:-1] for row in server.query("SELECT v FROM shop.item ORDER BY k")] == words


def check_purging(cluster, backups, primary):
    query = primary.server.query

    def purge():
        cluster.wait_settled()
        newest = query("SHOW BINARY LOGS")[-1]["Log_name"]
        backups.wait("the log is purged", lambda: len(query("PURGE BINARY LOGS TO '%s'" % newest, "SHOW BINARY LOGS")) == 1)

    primary.server.unlogged("REVOKE REPLICATION SLAVE ON *.* FROM mha4rdb@localhost")  # as in 0.1.0
    query(insert("first"), "FLUSH BINARY LOGS")
    query(backups.wait("the remedy is named", lambda: re.search("GRANT .*'", primary.host.log(SERVICE)))[0])
    backups.wait_archived()
    purge()
    query(insert("second"))
    assert archived(backups) == [["first", "second"]]

    primary.host.stop(SERVICE)
    query(insert("purged"), "FLUSH BINARY LOGS")
    purge()
    backups.start(primary)
    backups.wait_archived()
    query(insert("third"))
    assert archived(backups) == [["first", "second"], ["third"]]
    assert "does not reach back" in primary.host.log(SERVICE)


def test_damage_in_the_log_ends_the_line_once_there_is_a_later_file(make_cluster, kind):
    backups, primary = begin(make_cluster(kind=kind, data=("db1",), arbiter=None))
    query = primary.server.query
    query(insert("first"))
    backups.wait_archived()
    primary.host.stop(SERVICE)
    query(*["SET binlog_transaction_compression = 0"] * (kind == "mysql"), insert("rotten"))
    with open(primary.server.binlogs()[-1], "r+b") as log:
        log.seek(log.read().rindex(b"<rotten>"))
        log.write(b"[")
    backups.start(primary)
    backups.wait("the remedy is named", lambda: "; run FLUSH BINARY LOGS on this server" in primary.host.log(SERVICE))
    assert len(backups.files("line-*")) == 1
    query("FLUSH BINARY LOGS")
    backups.wait_archived(120)
    query(insert("second"))
    assert archived(backups) == [["first"], ["second"]]


def check_backlog(cluster, backups, primary):
    """It is read once, in little memory."""
    backups.wait_copied()
    primary.host.stop(SERVICE)
    quiet = "SET binlog_annotate_row_events = 0" if cluster.kind == "mariadb" else "SET binlog_rows_query_log_events = 0"
    rows = ("INSERT INTO shop.item (v) VALUES (X'%s')" % os.urandom(1000000).hex() for _ in range(LARGE_MB))
    with primary.server.connect(timeout_s=240) as session:
        for statement in itertools.chain([quiet, "BEGIN"], rows, ["COMMIT", insert("next")]):
            session.query(statement)
    cluster.wait_settled()
    before = len(primary.host.log("database"))
    backups.start(primary)
    backups.wait_archived(120)
    requests = re.findall(r"_server\(0\), pos\((.*?)\)", primary.host.log("database")[before:])
    assert len(set(requests)) == len(requests) > 1
    assert max(os.path.getsize(unpack(backups, piece)) for piece in backups.pieces()) > LARGE_MB * 1e6
    processes = primary.host.processes("mha4rdb-backup")
    assert len(processes) > 1, "the worker that fetched it has ended"
    for pid in processes:
        with open("/proc/%d/status" % pid) as f:
            peak_kb = int(re.search(r"VmHWM:\s*(\d+)", f.read())[1])
        print("peak:", peak_kb, "kB")
        assert peak_kb < 30000 or cluster.run.variant == "san"


def test_a_purged_log_and_a_large_backlog(make_cluster, kind):
    cluster = make_cluster(kind=kind)
    backups, primary = begin(cluster)
    check_purging(cluster, backups, primary)
    check_backlog(cluster, backups, primary)
