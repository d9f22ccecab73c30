"""Kubernetes from conda-forge and a node's programs from Debian, unpacked into build/kube/tools or MHA_KUBE_TOOLS. Nothing is installed."""

import contextlib
import fcntl
import os
import shutil
import sys
import threading
import time
from pathlib import Path

from . import REPOSITORY, BedError, run

TOOLS = Path(os.environ.get("MHA_KUBE_TOOLS") or os.path.join(REPOSITORY, "build/kube/tools")).resolve()
CONDA = "kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm coredns etcd"
DEBIAN = ("containerd runc containernetworking-plugins catatonit iptables libip4tc2 libip6tc2 libxtables12 libnetfilter-conntrack3 "
          "libnfnetlink0 libnftnl11 libmnl0")
PROGRESS_S = 15


@contextlib.contextmanager
def once(stamp, recipe=""):
    """Gives True if the work is still to be done, or was done by another recipe. Other processes wait meanwhile."""
    stamp.parent.mkdir(parents=True, exist_ok=True)
    with open(stamp, "a+") as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        needed = stamp.read_text() != recipe + "\n"
        if needed:
            f.truncate(0)
        yield needed
        if needed:
            f.write(recipe + "\n")


@contextlib.contextmanager
def _showing_progress(folder):
    done, begun = threading.Event(), time.monotonic()

    def show():
        while not done.wait(PROGRESS_S):
            megabytes = run("du", "-sm", folder, check=False).stdout.partition("\t")[0] or "0"
            print("kube: %s has %s MB after %.0f s" % (folder.name, megabytes, time.monotonic() - begun), file=sys.stderr, flush=True)
    threading.Thread(target=show, daemon=True).start()
    try:
        yield
    finally:
        done.set()


def cached(name, recipe, fill):
    folder = TOOLS / name
    with once(TOOLS / (name + ".made"), recipe) as needed:
        if needed:
            print("kube: making %s; later runs reuse it" % folder, file=sys.stderr, flush=True)
            shutil.rmtree(folder, ignore_errors=True)
            with _showing_progress(folder):
                fill(folder)
    return folder


def from_conda(folder, *arguments):
    if not shutil.which("micromamba"):
        raise BedError("micromamba is needed to fetch Kubernetes and MySQL from conda-forge: put it on root's PATH")
    run("micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--override-channels", "--channel", "conda-forge", *arguments)


def conda():
    return cached("conda", CONDA, lambda folder: from_conda(folder, *CONDA.split()))


def debian():
    def fill(folder):
        (folder / "links").mkdir(parents=True)
        run("apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", *DEBIAN.split(), cwd=folder)
        for package in folder.glob("*.deb"):
            run("dpkg-deb", "-x", package, folder)
            package.unlink()
        for name in (family + verb for family in ("iptables", "ip6tables") for verb in ("", "-save", "-restore")):
            (folder / "links" / name).symlink_to("../usr/sbin/xtables-nft-multi")
    return cached("debian", DEBIAN, fill)
