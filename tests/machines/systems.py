"""The Debian systems that the machines boot, with the updates and security updates that an operator's hosts have, and the packages for them.

MHA_DEBIAN (`make machines DEBIAN=13`) chooses the release; the default is this machine's. Everything is kept in build/machines/debian-<release>,
or below MHA_SYSTEMS. Packages come from the mirrors of this machine's apt, or from MIRROR and SECURITY_MIRROR.
"""

import contextlib
import fcntl
import glob
import os
import platform
import shlex
import shutil
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "cluster"))

from bed.host import BedError  # noqa: E402

SUITES = {"12": "bookworm", "13": "trixie"}
OWN_RELEASE = platform.freedesktop_os_release().get("VERSION_ID")
RELEASE = os.environ.get("MHA_DEBIAN") or OWN_RELEASE
PLACE = os.path.join(os.environ.get("MHA_SYSTEMS") or os.path.join(ROOT, "build", "machines"), "debian-%s" % RELEASE)
# Packages depend on the libraries of the release that they were built on.
BUILD = os.path.join(ROOT, "build") if RELEASE == OWN_RELEASE else os.path.join(PLACE, "build")
DEBS = os.path.join(BUILD, "deb")
REPOSITORY = os.path.join(BUILD, "repository")
BOOTABLE = "systemd systemd-sysv dbus polkitd libpam-systemd iproute2 procps"
UPDATE_EVERY_S = 24 * 3600
APT = "apt-get -q -y -o Dpkg::Options::=--force-unsafe-io "


def sh(*command, **options):
    """Its output; BedError with it where the command fails."""
    result = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, **options)
    if result.returncode:
        raise BedError("%s: %s" % (" ".join(command), result.stdout.strip()[-2000:]))
    return result.stdout


def mirror(variable, label):
    known = sh("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: " + label).split()
    if not known and not os.environ.get(variable):
        raise BedError("this machine's apt has no source with the label %s: name a mirror in %s" % (label, variable))
    return os.environ.get(variable) or known[0]


def inside(system, script, binds=()):
    """Runs a shell script in a system that is not booted, with this machine's network. binds: (this machine's folder, the system's).
    No service starts, and no mount or process outlives it."""
    mounts = ["mkdir -p {1} && mount --bind {0} {1}".format(shlex.quote(ours), shlex.quote(system + its)) for ours, its in binds]
    enter = ("exec unshare --pid --fork --kill-child --mount-proc --root=%s env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec %s"
             % (shlex.quote(system), shlex.quote(script)))
    root = "mount --bind {0} {0} && mount -t proc proc {0}/proc".format(shlex.quote(system))
    resolver, policy = system + "/etc/resolv.conf", system + "/usr/sbin/policy-rc.d"
    with open(system + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests may run side by side
        shutil.copy("/etc/resolv.conf", resolver)
        with open(policy, "w") as f:
            f.write("#!/bin/sh\nexit 101\n")
        os.chmod(policy, 0o755)
        try:
            return sh("unshare", "--mount", "sh", "-c", " && ".join([root, *mounts, enter]))
        finally:
            os.unlink(resolver)
            os.unlink(policy)


@contextlib.contextmanager
def whole_or_not(path):
    """Gives a folder to fill, which becomes `path` only if that succeeds."""
    shutil.rmtree(path + ".part", ignore_errors=True)
    yield path + ".part"
    os.rename(path + ".part", path)


def bootstrap():
    path = os.path.join(PLACE, "minimal")
    if RELEASE not in SUITES:
        raise BedError("there are no machines for Debian %s: choose one with DEBIAN=%s" % (RELEASE, " or DEBIAN=".join(SUITES)))
    if not os.path.exists(path):
        print("machines: fetching Debian %s: some minutes" % RELEASE, flush=True)
        os.makedirs(PLACE, exist_ok=True)
        suite, main = SUITES[RELEASE], mirror("MIRROR", "Debian")
        security = mirror("SECURITY_MIRROR", "Debian-Security")
        with whole_or_not(path) as part:
            sh("debootstrap", "--variant=minbase", suite, part, main)
            with open(part + "/etc/apt/sources.list", "w") as f:
                f.write("deb {0} {2} main\ndeb {0} {2}-updates main\ndeb {1} {2}-security main\n".format(main, security, suite))
    return path


def system(name, packages):
    """The folder of a system with these packages. It gets its updates once a day, so that the tests meet what an operator meets."""
    path = os.path.join(PLACE, name)
    stamp = path + ".updated"
    if not os.path.exists(path):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(stamp)
        with whole_or_not(path) as part:
            sh("cp", "-a", bootstrap(), part)
    with contextlib.suppress(FileNotFoundError), open(stamp) as f:
        if f.read() == packages and time.time() - os.path.getmtime(stamp) < UPDATE_EVERY_S:
            return path
    print("machines: updating the system \"%s\" of Debian %s" % (name, RELEASE), flush=True)
    inside(path, "{0} update --error-on=any; {0} dist-upgrade; {0} install --no-install-recommends {1}".format(APT, packages))
    with open(stamp, "w") as f:
        f.write(packages)
    return path


def fetch_gcc():
    """The folder of conda-forge's GCC 16, since these releases have none."""
    path = os.path.join(PLACE, "gcc-16")
    if not os.path.exists(path):
        with whole_or_not(path) as part:
            sh("micromamba", "create", "--quiet", "--yes", "--prefix", part, "--override-channels", "--channel", "conda-forge", "gcc=16")
            for specs in glob.glob(part + "/lib/gcc/*/*/specs"):  # they would put this folder into the programs' search path
                os.unlink(specs)
    return path


def build_packages():
    """`make repository` on the chosen release. On this machine's own, make has done that already."""
    if RELEASE == OWN_RELEASE:
        return
    with open(os.path.join(ROOT, "packaging", "build-packages.txt")) as f:
        needed = [line.split()[0] for line in f.read().split("# ---- image")[0].splitlines() if line[0] not in "#-"]
    builder = system("builder", " ".join(needed))
    print("machines: building the packages on Debian %s" % RELEASE, flush=True)
    os.makedirs(BUILD, exist_ok=True)
    inside(builder, "make -C /src -j%d CC='/compiler/bin/gcc --sysroot=/' CFLAGS=-g0 deb" % os.cpu_count(),
           [(ROOT, "/src"), (BUILD, "/src/build"), (fetch_gcc(), "/compiler")])
    sh("sh", os.path.join(ROOT, "packaging/deb/repository.sh"), DEBS, REPOSITORY)


def download(path, arguments, debs=DEBS):
    """Machines have no network: this fetches what `apt install ARGUMENTS` will need there. Our packages are ./NAME.deb."""
    if not glob.glob(debs + "/*.deb"):
        raise BedError("there are no packages in %s: run `make machines`" % debs)
    inside(path, "cd /srv/deb; %s install --download-only %s" % (APT, arguments), [(debs, "/srv/deb")])


if __name__ == "__main__":
    build_packages()
