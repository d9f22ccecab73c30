"""`mhactl job work` in a host's network, with a folder of its own for what its commands write."""

import contextlib
import os
import subprocess
import tempfile

from .host import wait_for


def is_alive(pid):
    with contextlib.suppress(OSError), open("/proc/%s/stat" % pid) as f:
        return f.read().rpartition(")")[2].split()[0] != "Z"
    return False


class Workers:
    def __init__(self, host, *arguments, before=()):
        self.dir = tempfile.mkdtemp(dir=host.dir)
        with open(self.dir + "/said", "w") as said:
            self.process = host.run.spawn(host.enter(*before, host.run.program("mhactl"), "job", "work", *arguments), cwd=self.dir,
                                          stdin=subprocess.DEVNULL, stdout=said, stderr=said)

    def read(self, name):
        with contextlib.suppress(FileNotFoundError), open(os.path.join(self.dir, name), "rb") as f:
            return f.read()
        return None

    def lines(self, name):
        return (self.read(name) or b"").decode().splitlines()

    def said(self):
        return self.read("said").decode()

    def wait_lines(self, name, count):
        wait_for("%s has %d lines" % (name, count), lambda: len(self.lines(name)) >= count or self.process.poll() is not None)
        assert len(self.lines(name)) >= count, self.said()

    def wait_gone(self, name, timeout_s=5):
        """The processes whose ids are in that file."""
        pids = self.read(name).decode().split()
        wait_for("the commands are gone", lambda: not any(map(is_alive, pids)), timeout_s)

    def end(self, status=0):
        """Waits for it, and returns what it has said."""
        assert self.process.wait(30) == status and "Sanitizer" not in self.said(), self.said()
        return self.said()

    def stop(self):
        self.process.terminate()
        return self.end()
