"""A server that is seen to stand still counts as hung sooner than one that may be at work."""

import signal
import subprocess
import time

import pytest

from clients import Load, create_orders, stalls

pytestmark = pytest.mark.kinds("mariadb", "mysql")

STANDSTILL_S, TIMEOUT_S = 0.5, 4


@pytest.fixture
def on_disk(make_disk, make_server, make_worker):
    """(disk, open worker, client that writes): the server's data lie on the disk."""
    disk = make_disk("ext4")
    server = make_server(1, start=False)
    subprocess.run(["cp", "-a", "--sparse=never", server.data, f"{disk.path}/data"], check=True)
    server.data = f"{disk.path}/data"
    server.start()
    worker = make_worker(server, probe_timeout_ms=1000 * TIMEOUT_S, standstill_timeout_ms=int(1000 * STANDSTILL_S))
    worker.open(3)
    create_orders(server)
    load = Load(server)
    worker.wait(lambda o: o["state"] == "DB_UP" and load.told)
    yield disk, worker, load
    disk.thaw()
    load.stop()


def hung_after(worker, begin):
    return worker.wait(lambda o: o["state"] == "DB_HUNG", 20)["heard"] - begin


def test_a_disk_that_completes_nothing(on_disk):
    disk, worker, _load = on_disk
    begin = time.monotonic()
    disk.freeze()
    assert STANDSTILL_S <= hung_after(worker, begin) < TIMEOUT_S / 2 + stalls.since(begin)
    assert "its disk is stalled" in worker.observation["trouble"]
    disk.thaw()
    worker.wait(lambda o: o["state"] == "DB_UP", 5)


def test_a_disk_that_is_at_work(on_disk):
    """The same writes wait as long, but the disk completes what others ask of it: the server may be next."""
    disk, worker, _load = on_disk
    device = disk.device()
    read = subprocess.Popen(["sh", "-c", f"while :; do dd if={device} of=/dev/null bs=4k count=100 iflag=direct 2>&-; sleep 0.05; done"])
    try:
        begin = time.monotonic()
        disk.freeze()
        assert hung_after(worker, begin) >= TIMEOUT_S
    finally:
        read.kill()
        read.wait()


def test_a_process_that_is_stopped(on_disk):
    _disk, worker, _load = on_disk
    begin = time.monotonic()
    worker.server.process.send_signal(signal.SIGSTOP)
    try:
        assert STANDSTILL_S <= hung_after(worker, begin) < TIMEOUT_S / 2 + stalls.since(begin)
        assert "its process is stopped" in worker.observation["trouble"]
    finally:
        worker.server.process.send_signal(signal.SIGCONT)
    worker.wait(lambda o: o["state"] == "DB_UP", 5)
