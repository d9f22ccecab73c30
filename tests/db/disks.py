"""Disks that fill up, hang or fail: file systems of a test's own, each with the fault really made."""

import contextlib
import fcntl
import os
import shutil
import subprocess
import tempfile
import threading
import time

from sql_server import SERVER_UID, give

EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


class Disk:
    """`kind`: "tmpfs", or "ext4" on a loop device. It belongs to the server's user. `below`: the disk that has its image."""

    def __init__(self, kind, megabytes=200, below=None):
        self.path = tempfile.mkdtemp(prefix=f"mha-disk-{os.getpid()}-")
        self.image = (below.path + "/image" if below else self.path + ".img") if kind == "ext4" else None
        self.filler = os.path.join(self.path, "filler")
        self.filling, self.emptied = None, threading.Event()
        if self.image:
            subprocess.run(["truncate", "-s", f"{megabytes}M", self.image], check=True)
            # blocks as larger disks have them: a file's last one takes a part of what no longer goes in
            subprocess.run(["mkfs.ext4", "-q", "-F", "-m", "0", "-b", "4096", self.image], check=True)
            subprocess.run(["mount", "-o", "loop,errors=remount-ro", self.image, self.path], check=True)
        else:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", self.path], check=True)
        give(self.path, SERVER_UID)
        os.chmod(self.path, 0o755)

    def device(self):
        return subprocess.check_output(["findmnt", "-no", "SOURCE", self.path], text=True).strip()

    def write_through(self):
        """Its device then counts what is really written. Otherwise all lands in the image's cache at once, and a sync shows no progress."""
        subprocess.run(["losetup", "--direct-io=on", self.device()], check=True)

    def free_bytes(self):
        status = os.statvfs(self.path)
        return status.f_bavail * status.f_frsize

    def fill(self):
        """And keeps it full: a server that finds none for its data may give up some of its log's, and go on a little."""
        self._take_room()
        assert self.free_bytes() == 0
        self.emptied.clear()
        self.filling = threading.Thread(target=self._go_on, daemon=True)
        self.filling.start()

    def _take_room(self):
        for size in (65536, 512):
            with contextlib.suppress(OSError), open(self.filler, "ab", buffering=0) as f:
                while True:
                    f.write(b"x" * size)

    def _go_on(self):
        while not self.emptied.wait(0.02):
            self._take_room()

    def _stop_filling(self):
        self.emptied.set()
        if self.filling:
            self.filling.join()
        self.filling = None

    def empty(self):
        self._stop_filling()
        os.unlink(self.filler)

    def freeze(self):
        subprocess.run(["fsfreeze", "-f", self.path], check=True)

    def thaw(self):
        subprocess.run(["fsfreeze", "-u", self.path], check=False, stderr=subprocess.DEVNULL)

    def become_read_only(self):
        """As the kernel does after an error that it found in the file system."""
        device = self.device()
        with open(f"/sys/fs/ext4/{os.path.basename(device)}/trigger_fs_error", "w") as f:
            f.write("a test\n")
        assert os.system(f"touch {self.path}/x 2> /dev/null") != 0

    def die(self):
        fd = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH.to_bytes(4, "little"))
        finally:
            os.close(fd)
        assert os.system(f"touch {self.path}/x 2> /dev/null") != 0

    def power_on(self):
        """After die(). From a copy: a mount namespace that another test has made meanwhile keeps the dead file system, which mount would reuse."""
        subprocess.run(["umount", self.path], check=True)
        subprocess.run(["cp", self.image, self.image + ".new"], check=True)
        os.replace(self.image + ".new", self.image)
        subprocess.run(["mount", "-o", "loop", self.image, self.path], check=True)

    def remove(self):
        self._stop_filling()
        self.thaw()
        deadline = time.monotonic() + 10
        while subprocess.run(["umount", self.path], check=False, stderr=subprocess.DEVNULL).returncode != 0:
            assert time.monotonic() < deadline, f"{self.path} is still in use"
            time.sleep(0.05)
        if self.image:
            os.unlink(self.image)
        shutil.rmtree(self.path)
