"""The adapter for Galera, on real servers."""

import concurrent.futures
import re
import select
import signal
import socket
import subprocess
import time

import pymysql
import pytest
from dbworker import Refused
from galera_nodes import until
from sql_server import as_server_user

full = pytest.mark.full
PATIENT = {"evs.suspect_timeout": "PT60S", "evs.inactive_timeout": "PT60S", "evs.install_timeout": "PT60S"}


def meanwhile(function, *arguments):
    pool = concurrent.futures.ThreadPoolExecutor(1)
    future = pool.submit(function, *arguments)
    pool.shutdown(wait=False)
    return future


def stays_up(worker, seconds=0):
    """From its first answer until that much later than now."""
    end = time.monotonic() + seconds
    worker.fresh()
    last = worker.wait(lambda o: o["heard"] >= end, seconds + 10)
    assert [o["trouble"] for o in worker.observations if o["version"] and (o["state"] != "DB_UP" or o["view_is_old"])] == []
    return last


def stalled_write(node):
    write = meanwhile(node.write)
    until(lambda: node.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE USER = 'app' AND INFO LIKE 'INSERT%' AND TIME_MS > 300"))
    return write


def refuses(node, number):
    with pytest.raises(pymysql.Error) as refusal:
        node.write()
    return refusal.value.args[0] == number


@pytest.fixture
def make_pair(make_node):
    """The second node begins as a cold copy, and so needs no state transfer."""
    def make(*options):
        first = make_node(1).found()
        first.stop()
        second = make_node(2, options=options)
        subprocess.run(["cp", "-a", f"{first.data}/.", second.data], check=True)
        return first.start(), second.join(first)
    return make


def on_disk(make_node, disk, *options):
    node = make_node(data=f"{disk.path}/data", options=options)
    subprocess.run(["cp", "-a", node.template.data, node.data], check=True)
    return node.found()


def test_the_writer_moves(make_pair, make_worker):
    first, second = make_pair()
    first.add_garbd()
    old, new = make_worker(first), make_worker(second)
    assert old.up()["foreign"]
    old.open(3)
    seen = new.wait(lambda o: o["written_epoch"] == 3 and o["disk_well_ms"] and o["drained"])
    assert (seen["source"], seen["source_epoch"], seen["receiving"], seen["applying"]) == ("galera", 3, True, True)
    galera, view = seen["galera"], seen["galera"]["view"]
    assert (galera["primary"], galera["ready"], galera["local_state"], galera["cluster_size"], galera["lazy_commits"]) == (True, True, 4, 3, False)
    assert (view["uuid"], str(view["conf_id"])) == (first.status("local_state_uuid"), first.status("cluster_conf_id"))
    assert {m["name"]: m["garbd"] for m in view["members"]} == {"n1": False, "n2": False, "arb": True}
    assert {"id": galera["id"], "name": galera["name"], "garbd": False} in view["members"]

    before = first.status("last_committed"), first.position()
    for worker in (old, new):
        assert worker.ask("check")["findings"] == worker.ask("check", switchover=True)["findings"] == []
        assert stays_up(worker, 1)["trouble"] == ""
        assert worker.server.value("(SELECT written_us FROM mha4rdb.probe WHERE id = 1)")
        assert (worker.server.status("last_committed"), worker.server.position()) == before

    first.write()
    client = first.app()
    closed = old.ask("close", timeout_us=5000000, spare_backups=True)["observation"]
    assert closed["fenced"] and closed["galera"]["seqno"] == int(before[0]) + 1
    with pytest.raises(pymysql.OperationalError):
        client.query("SELECT 1")
    assert new.open(4)["written_epoch_position"] == second.position()
    second.write()
    until(lambda: first.rows() == 2)
    assert refuses(first, 1290) and stays_up(old)["trouble"] == ""


@full
def test_an_open_server_without_a_binary_log_is_taken_over(make_node, make_worker):
    node = make_node(options=["--skip-log-bin", "--read-only=0"]).found()
    client, worker = node.app(), make_worker(node)
    seen = worker.open(3)
    assert seen["open"] and seen["older_data"] and 0 < len(seen["written_epoch_position"]) < 64
    before = node.status("last_committed")
    assert worker.ask("promote", epoch=3, node="test")["observation"]["written_epoch_position"]
    assert stays_up(worker, 1)["trouble"] == "" and node.status("last_committed") == before
    client.query("INSERT INTO shop.t VALUES ()")


@full
def test_a_node_that_loses_its_majority(make_node, make_worker):
    node = make_node(options=["--wsrep-sync-wait=15"]).found()
    garbd, worker = node.add_garbd(), make_worker(node)
    worker.open(3)
    garbd.kill()
    write = meanwhile(node.write)
    worker.wait(lambda o: not o["galera"]["primary"], 40)
    stays_up(worker, 1)
    assert write.exception(40)
    worker.ask("fence", reason="test")
    worker.end()
    seen = worker.start().up()
    assert (seen["foreign"], seen["written_epoch"], seen["read_only"], seen["receiving"], seen["source"]) == (False, 3, True, False, "")
    assert worker.ask("check")["findings"] == []
    worker.lease(4, 60)
    with pytest.raises(Refused, match="1047"):
        worker.ask("promote", epoch=4, node="test")
    assert worker.fresh()["written_epoch"] == 3


@full
def test_a_promotion_waits_for_an_eviction(make_pair, make_worker):
    first, second = make_pair()
    second.add_garbd()
    make_worker(first).open(3)
    worker = make_worker(second)
    worker.wait(lambda o: o["written_epoch"] == 3)
    first.write()
    first.kill()
    worker.lease(4, 60)
    seen = worker.ask("promote", 30, epoch=4, node="test")["observation"]
    assert (seen["written_epoch"], second.rows()) == (4, 1)
    assert "suspected node" in open(second.log).read()
    worker.wait(lambda o: len(o["galera"]["view"]["members"]) == 2)  # the record is delivered just before the new view
    stays_up(worker)


@full
def test_a_fence_while_commits_stand_still(make_node, make_worker):
    node = make_node()
    node.provider.update(PATIENT)
    garbd, worker = node.found().add_garbd(), make_worker(node)
    worker.open(3)
    garbd.send_signal(signal.SIGSTOP)
    write = stalled_write(node)
    worker.ask("fence", reason="test")
    assert write.exception(10).args[0] == 2013 and node.alive()
    assert worker.fresh()["fenced"] and refuses(node, 1047)
    worker.end()
    assert worker.start().up()["read_only"] and refuses(node, 1047)
    garbd.send_signal(signal.SIGCONT)
    worker.wait(lambda o: o["galera"]["ready"], 40)
    assert refuses(node, 1290)
    worker.open(4)
    node.write()


@full
def test_only_commits_count_as_waiting(make_node, make_worker):
    node = make_node()
    node.provider.update(PATIENT)
    garbd, worker = node.found().add_garbd(), make_worker(node)
    worker.open(3)
    client = node.app()
    client.begin()
    client.query("INSERT INTO shop.t VALUES (SLEEP(1))")
    worker.fresh()
    assert not any(o["waiting_commits"] for o in worker.observations if o["open"])
    garbd.send_signal(signal.SIGSTOP)
    commit = meanwhile(client.commit)
    worker.wait(lambda o: o["acknowledgement_wait_ms"] > 500)
    garbd.send_signal(signal.SIGCONT)
    commit.result(40)
    assert worker.fresh()["acknowledgement_wait_ms"] == 0


@full
def test_writes_wait_for_the_server_or_for_each_other(make_node, make_worker):
    node = make_node().found()
    worker = make_worker(node)
    worker.open(3)
    node.write()
    holder, other = node.app(), node.app()
    holder.begin()
    holder.query("DELETE FROM shop.t")
    delete = meanwhile(other.query, "DELETE FROM shop.t")
    with node.root() as session:
        session.execute("DO BENCHMARK(4e6, MD5('at work'))")
        session.execute("/* a reader */ SELECT SLEEP(1)")
    assert not delete.done() and not any(o["acknowledgement_wait_ms"] > 500 for o in worker.observations + [worker.fresh()])
    holder.rollback()
    delete.result(20)
    with node.root() as backup:
        backup.execute("FLUSH TABLES WITH READ LOCK")
        write = stalled_write(node)
        worker.wait(lambda o: o["acknowledgement_wait_ms"] > 1000)
    write.result(20)
    worker.wait(lambda o: o["acknowledgement_wait_ms"] == 0)


@full
def test_the_writers_own_disk_fills(make_node, make_worker, make_disk):
    disk = make_disk("tmpfs", megabytes=20)
    node = make_node(options=[f"--log-bin={disk.path}/bin"]).found()
    worker = make_worker(node)
    worker.open(3)
    disk.fill()
    meanwhile(lambda: [node.write() for _ in range(300)])
    worker.wait(lambda o: (o["state"], o["trouble_kind"]) == ("DB_HUNG", "DB_TROUBLE_DISK_FULL"), 30)


@full
def test_a_fence_while_a_promotion_stands_still(make_node, make_worker):
    node = make_node()
    node.provider.update(PATIENT)
    garbd, worker = node.found().add_garbd(), make_worker(node)
    worker.open(3)
    worker.ask("close", timeout_us=5000000)
    garbd.send_signal(signal.SIGSTOP)
    worker.send("promote", epoch=4, node="test")
    until(lambda: node.query("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%' AND TIME_MS > 300"))
    worker.ask("fence", reason="test")
    assert node.alive()
    garbd.send_signal(signal.SIGCONT)
    assert worker.open(5)["open"]


@full
def test_a_full_disk_under_the_appliers_is_no_hang_of_the_writer(make_pair, make_worker, make_disk):
    disk = make_disk("tmpfs", megabytes=20)
    first, second = make_pair(f"--log-bin={disk.path}/bin")
    writer, other = make_worker(first), make_worker(second)
    writer.open(3)
    disk.fill()
    writes = meanwhile(lambda: [first.write() for _ in range(300)])
    until(lambda: first.status("flow_control_active") == "true")
    seen = other.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_DISK_FULL")
    assert seen["lag_ms"] and not seen["drained"]
    assert stays_up(writer, 5)["trouble"] == "" and not writes.done()
    assert writer.observation["acknowledgement_wait_ms"] > 2000
    writer.ask("fence", reason="test")
    assert stays_up(writer, 3)["fenced"] and writes.exception(10)


@full
@pytest.mark.parametrize("role", ["open", "closed"])
def test_a_frozen_disk_and_a_stopped_process(make_node, make_worker, make_disk, role):
    disk = make_disk("ext4")
    worker = make_worker(on_disk(make_node, disk), standstill_timeout_ms=1000)
    worker.open(3)
    if role == "closed":
        worker.ask("close", timeout_us=5000000)
    disk.freeze()
    worker.wait(lambda o: o["state"] == "DB_HUNG")
    disk.thaw()
    worker.up()
    worker.server.pause()
    worker.wait(lambda o: o["state"] == "DB_HUNG" and "stopped" in o["trouble"])


@full
def test_fences_spare_a_state_transfer(make_node, make_worker):
    donor, joiner = make_node(1).found(), make_node(2)
    worker = make_worker(donor)
    worker.open(3)
    donor.write()
    joining = meanwhile(lambda: joiner.join(donor).rows())  # a server ends with the thread that started it
    worker.wait(lambda o: o["galera"]["local_state"] == 2, 60)
    spared = 0
    while worker.fresh()["galera"]["local_state"] == 2:
        client = donor.app()
        with socket.socket(socket.AF_UNIX) as local, socket.socket(socket.AF_UNIX) as writer, \
                socket.create_connection(("127.0.0.1", donor.port), 10) as remote:
            local.connect(donor.socket)  # it may be the copy's
            writer.connect(donor.socket)
            assert local.recv(1000) and remote.recv(1000) and writer.recv(1000, socket.MSG_PEEK)  # greeted, and yet to log in
            worker.ask("fence", reason="test")
            if worker.fresh()["galera"]["local_state"] == 2:
                spared += 1
                assert select.select([local, remote], [], [], 5)[0] == [remote]
                late = donor.app(defer_connect=True)
                with pytest.raises(pymysql.OperationalError, match="^.1290, "):
                    late.connect(writer)
                    late.query("INSERT INTO shop.t VALUES ()")
        with pytest.raises(pymysql.OperationalError):
            client.query("SELECT 1")
    assert not joining.exception(), open(f"{donor.data}/mariabackup.backup.log").read()[-2000:]
    assert joining.result() == 1 and spared
    stays_up(worker)


@full
def test_dumps_of_our_own_tables(make_pair, make_worker):
    """The nodes' own writes meet replicated DDL and rows."""
    first, second = make_pair()
    workers = [make_worker(node, probe_interval_ms=10) for node in (first, second)]
    workers[0].open(3)
    workers[1].wait(lambda o: o["written_epoch"] == 3)
    workers[1].lease(3, 0)
    dump = subprocess.check_output(["mariadb-dump", "--no-defaults", "-uroot", "-S", first.socket, "--skip-add-locks", "-B", "mha4rdb"], text=True)
    loading = meanwhile(first.script, dump * 30 + "DROP DATABASE mha4rdb;")
    while not loading.done():
        for worker in workers:
            worker.fresh()
    loading.result()
    until(lambda: first.query("SHOW DATABASES LIKE 'mha4rdb'") and first.query("SHOW TABLES IN mha4rdb LIKE 'probe'")
          and first.query("SELECT 1 FROM mha4rdb.probe"))
    until(lambda: first.status("last_committed") == second.status("last_committed"))
    assert second.value("(SELECT MAX(epoch) FROM mha4rdb.epoch)") == 3
    assert [stays_up(worker)["galera"]["cluster_size"] for worker in workers] == [2, 2]
    first.write()


@full
def test_several_writers(make_pair, make_worker):
    first, second = make_pair()
    old, new = (make_worker(node, several_writers="true") for node in (first, second))
    assert new.up()["foreign"] and refuses(second, 1290)
    assert old.open(3)["open"]
    until(lambda: not second.value("@@read_only"))
    clients = [first.app(), second.app()]
    assert not new.fresh()["open"]
    assert old.ask("close", timeout_us=5000000)["observation"]["fenced"]
    assert new.open(4)["open"]
    new.ask("fence", reason="test")
    assert not new.fresh()["open"] and not old.fresh()["open"]
    for client in clients:
        client.query("INSERT INTO shop.t VALUES ()")


@full
@pytest.mark.parametrize("options", [(), ("--skip-log-bin",)], ids=["logged", "unlogged"])
@pytest.mark.parametrize("last", ["commit", "view"])
def test_what_is_reported_survives_a_power_cut(make_node, make_worker, make_disk, options, last):
    disk = make_disk("ext4")
    node = on_disk(make_node, disk, "--read-only=0", "--innodb-flush-log-at-timeout=2700", *options)
    subprocess.run(["sync", "-f", disk.path], check=True)
    worker = make_worker(node, probe_interval_ms=10)  # of a foreign server: no write of its own syncs the log
    worker.up()
    node.write()
    if last == "view":
        node.add_garbd()
        worker.wait(lambda o: len(o["galera"]["view"]["members"]) == 2)
    galera = worker.fresh()["galera"]
    node.kill()
    worker.end()
    disk.die()
    disk.power_on()
    paths = [f"--datadir={node.data}", f"--log-bin={node.data}/bin", f"--socket={node.socket}", f"--tmpdir={node.tmp}"]
    recovery = subprocess.run([*as_server_user(), *node.program(), *paths, "--skip-networking", *node.OPTIONS, *options, "--wsrep-recover"],
                              capture_output=True, text=True)
    assert recovery.returncode == 0, recovery.stderr
    assert not galera["lazy_commits"]
    assert re.search(r"Recovered position: ([\w:-]+)", recovery.stderr)[1] == f"{galera['uuid']}:{galera['seqno']}"


@full
def test_lazy_commits(make_node, make_worker):
    worker = make_worker(make_node().found())
    for flush, sync, lazy in [(2, 1, True), (1, 1, False), (0, 1, True), (3, 1, False), (1, 0, True)]:
        worker.server.query(f"SET GLOBAL innodb_flush_log_at_trx_commit = {flush}, GLOBAL sync_binlog = {sync}")
        assert worker.up()["galera"]["lazy_commits"] == bool(worker.ask("check")["findings"]) == lazy
