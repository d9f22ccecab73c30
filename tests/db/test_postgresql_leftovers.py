"""The tests kill their PostgreSQL servers, which then cannot remove their shared memory. None of it may outlive the run."""

import os
import pathlib

import pytest

IPC_OF_THE_MACHINE = os.readlink("/proc/self/ns/ipc")  # tests are collected before any server is made


@pytest.mark.kinds("postgresql")
def test_shared_memory_ends_with_the_run(server):
    postmaster = pathlib.Path("/proc", str(server.process.pid))
    assert "/dev/shm/PostgreSQL." not in (postmaster / "maps").read_text()
    assert os.readlink(postmaster / "ns/ipc") != IPC_OF_THE_MACHINE
