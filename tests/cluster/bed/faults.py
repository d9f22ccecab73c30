"""Faults of disks, paths and clocks, and how each is seen to have happened. Deaths and cables are host.py's.

Everything here needs root on the machine itself, not only in a user namespace: mark such tests `separate_users`.
"""

import contextlib
import ctypes
import errno
import fcntl
import functools
import os
import re
import signal
import socket
import struct
import subprocess

from . import host as hosts
from . import wire

CLONE_NEWNS = 0x00020000
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587d, 2  # linux/ext4.h


def own_mounts():
    """What this process mounts from now on is gone with it, however it ends; hosts that it makes see its mounts come and go."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS) != 0:
        raise OSError(ctypes.get_errno(), "unshare")
    _command("mount", "--make-rprivate", "/")
    _command("mount", "--make-rshared", "/")


def _command(*words):
    result = subprocess.run(words, text=True, capture_output=True)
    if result.returncode != 0:
        raise hosts.BedError("%s: %s" % (" ".join(words), result.stderr.strip()))
    return result.stdout.strip()


class Disk:
    """A file system of its own, on a loop device, for these folders of a host. Make it before the host."""

    def __init__(self, run, name, size_mb, folders=("data",)):
        self.path = os.path.join(run.dir, name, "disk")
        self.folders = [os.path.join(run.dir, name, f) for f in folders]
        self.image = os.path.join(run.dir, name.replace("/", "-") + ".img")
        for path in [self.path] + self.folders:
            os.makedirs(path)
        with open(self.image, "wb") as f:
            f.truncate(size_mb << 20)
        _command("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-J", "size=4", "-E", "lazy_itable_init=1", self.image)
        self.mount()
        for folder in self.folders:
            os.chown(folder, run.users.database, run.users.database)
        self.filler = os.path.join(self.path, "filler")
        self.frozen = self.full = False
        run.disks.append(self)

    def mount(self):
        _command("mount", "-o", "loop,errors=remount-ro", self.image, self.path)
        self.device = os.path.basename(_command("findmnt", "-n", "-o", "SOURCE", "-T", self.path))
        for folder in self.folders:
            inside = os.path.join(self.path, os.path.basename(folder))
            os.makedirs(inside, exist_ok=True)
            _command("mount", "--bind", inside, folder)

    def unmount(self):
        _command("umount", "--lazy", *self.folders, self.path)

    def fill(self):
        """Until nothing more goes in."""
        self.full = True
        with open(self.filler, "wb", buffering=0) as f:
            with contextlib.suppress(OSError):
                os.posix_fallocate(f.fileno(), 0, self.free())
            with contextlib.suppress(OSError):
                f.seek(0, os.SEEK_END)
                while True:
                    f.write(b"\0" * 4096)
        if self.free() > 0:
            raise hosts.BedError("the disk is not full")

    def leave(self, free_bytes):
        """Little room, and not none."""
        with open(self.filler, "wb") as f:
            os.posix_fallocate(f.fileno(), 0, self.free() - free_bytes)

    def free(self):
        found = os.statvfs(self.path)
        return found.f_bavail * found.f_frsize

    def make_room(self):
        """Of a disk that has failed meanwhile: once it is repaired."""
        self.full = False
        try:
            os.unlink(self.filler)
        except OSError as e:
            if e.errno not in (errno.ENOENT, errno.EIO, errno.EROFS):
                raise

    def freeze(self):
        """A disk that hangs: who writes or syncs stands still."""
        _command("fsfreeze", "-f", self.path)
        self.frozen = True

    def thaw(self):
        if self.frozen:
            _command("fsfreeze", "-u", self.path)
            self.frozen = False

    def hangs(self):
        """Seen from outside: a write does not end. (It ends once the disk is thawed.)"""
        probe = subprocess.Popen(["touch", os.path.join(self.path, "probe")])
        try:
            probe.wait(0.3)
            return False
        except subprocess.TimeoutExpired:
            return True

    def fail(self):
        """As the kernel answers to a damaged file system: read-only from now on."""
        with open("/sys/fs/ext4/%s/trigger_fs_error" % self.device, "w") as f:
            f.write("bed")
        try:
            with open(os.path.join(self.path, "probe"), "w"):
                raise hosts.BedError("the file system still takes writes")
        except OSError as e:
            if e.errno != errno.EROFS:
                raise

    def broken(self):
        """Nothing can be written, for another reason than that it is full."""
        try:
            os.close(os.open(os.path.join(self.path, "touched"), os.O_WRONLY | os.O_CREAT))
            return False
        except OSError as e:
            return e.errno != errno.ENOSPC

    def forget_unwritten(self):
        """Nothing reaches it any more, the journal neither: what is left is what had been synced. While its host is off."""
        fd = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(fd)

    def repair(self):
        """While its host is off: what has it mounted must be gone, or the kernel goes on with what it has."""
        self.unmount()
        hosts.wait_for("nobody has %s" % self.image, lambda: not _command("losetup", "-j", self.image), 10)
        subprocess.run(["fsck.ext4", "-fy", self.image], capture_output=True)  # 1: errors were corrected
        self.mount()
        if not self.full:
            self.make_room()


def hears(target, source, timeout_s=0.3):
    """Whether a datagram from host `source` reaches host `target`."""
    family = wire.family_of(target.address)
    with contextlib.closing(wire.socket_in(target.pid, family, socket.SOCK_DGRAM)) as receiver, \
            contextlib.closing(wire.socket_in(source.pid, family, socket.SOCK_DGRAM)) as sender:
        receiver.bind((target.address, 0))
        receiver.settimeout(timeout_s)
        with contextlib.suppress(OSError):
            sender.sendto(b"?", receiver.getsockname())
            return receiver.recv(1) == b"?"
        return False


def stands_still(pid):
    """Whether a process is stopped by a signal."""
    with open("/proc/%d/stat" % pid) as f:
        return f.read().rsplit(")", 1)[1].split()[0] == "T"


@contextlib.contextmanager
def halted(host, *programs):
    """Meanwhile none of these runs there."""
    stopped = []
    try:
        for program in programs:
            for pid in host.processes(program):
                stopped.append(pid)
                os.kill(pid, signal.SIGSTOP)
                hosts.wait_for("%s stands still" % program, functools.partial(stands_still, pid), 5)
        yield
    finally:
        for pid in stopped:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def processor_s(pid):
    """What its first thread has used."""
    with open("/proc/%d/schedstat" % pid) as f:
        return int(f.read().split()[0]) / 1e9


@contextlib.contextmanager
def out_of_descriptors(pid):
    """Meanwhile it keeps those that it has, and gets no other."""
    with open("/proc/%d/status" % pid) as f:
        uid, gid = map(int, re.findall(r"(?m)^[UG]id:\s+(\d+)", f.read()))

    def prlimit(*options):
        """As its owner: in a container, root may lack CAP_SYS_RESOURCE."""
        return subprocess.check_output(["prlimit", "--pid", str(pid), *options], user=uid, group=gid, text=True).strip()

    before = prlimit("--nofile", "--noheadings", "--output=SOFT")
    prlimit("--nofile=3:")
    try:
        yield
    finally:
        prlimit("--nofile=%s:" % before)


class Clock:
    """The wall clock of one host and its time since booting, as its programs see them."""

    def __init__(self, run, name):
        self.library = run.program("tests/cluster/clockjump.so")
        self.path = os.path.join(run.dir, name + ".clock")
        self.seconds = 0
        with open(self.path, "wb") as f:
            f.write(struct.pack("=q", 0))

    def jump(self, seconds):
        """Wrong by so many seconds from now on, against this machine's."""
        self.seconds = seconds
        with open(self.path, "r+b") as f:
            f.write(struct.pack("=q", seconds))

    def suspended_for(self, seconds):
        """CLOCK_BOOTTIME is ahead by so many seconds from now on. A timer that is set already does not notice."""
        with open(self.path, "r+b") as f:
            f.write(struct.pack("=qq", self.seconds, seconds))

    def environment(self):
        return {"LD_PRELOAD": self.library, "CLOCKJUMP_FILE": self.path}
