"""Holding one thread of a program still, as a busy host may, while its other threads go on."""

import contextlib
import ctypes
import os
import pathlib

PTRACE_DETACH, PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 24, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL
LIBC = ctypes.CDLL(None, use_errno=True)


def ptrace(request, thread):
    assert LIBC.ptrace(request, thread, None, None) == 0, os.strerror(ctypes.get_errno())


def named(pid, name):
    (thread,) = (int(task.name) for task in pathlib.Path(f"/proc/{pid}/task").iterdir() if (task / "comm").read_text() == name + "\n")
    return thread


@contextlib.contextmanager
def suspended(thread):
    """Yields a function that lets the thread run, one system call at a time, until a condition holds."""
    def stop_by(request):
        ptrace(request, thread)
        os.waitpid(thread, WAIT_FOR_THREADS)

    def run_until(condition):
        while not condition():
            stop_by(PTRACE_SYSCALL)

    ptrace(PTRACE_SEIZE, thread)
    stop_by(PTRACE_INTERRUPT)
    try:
        yield run_until
    finally:
        ptrace(PTRACE_DETACH, thread)
