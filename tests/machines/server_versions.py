"""Older and newer packages of the database servers, for hosts that cannot reach a mirror. The next major version is that of Debian 13."""

import glob
import os
import re
import shutil

import systems
from systems import APT, ROOT, SUITES, sh

MINOR = {"mariadb": ("mariadb-server", "mariadb-server-core", "mariadb-client", "mariadb-client-core", "mariadb-backup"),
         "postgresql": ("postgresql-15",)}
MAJOR = {"mariadb": "mariadb-server mariadb-backup", "postgresql": "postgresql-17"}
PG_CONFIG = """#!/bin/sh
case $1 in
--version) echo PostgreSQL 17 ;;
--includedir-server) echo %s/usr/include/postgresql/17/server ;;
--pkglibdir) echo /usr/lib/postgresql/17/lib ;;
esac
"""


def fetch(host, name, script):
    """Runs the script in the host's base system, with a folder of that name as apt's cache, and gives the host what it downloaded."""
    folder = os.path.join(systems.PLACE, "%s-%s" % (host.server, name))
    os.makedirs(folder + "/lists", exist_ok=True)
    systems.inside(host.base, "cd /var/cache/apt/archives; " + script, [(folder, "/var/cache/apt/archives")])
    for package in glob.glob(folder + "/*.deb"):
        shutil.copy(package, host.root + "/var/cache/apt/archives")
    host.write("/etc/apt/apt.conf.d/90answers",
               'APT::Get::Assume-Yes "true";\nAPT::Install-Recommends "false";\nDpkg::Options {"--force-confold";};\n')
    return folder


def go_back_a_minor(host):
    """To the server without its security updates, so that `apt upgrade` has work to do."""
    install = APT + "install --no-install-recommends --allow-downgrades " + " ".join("%s/%s" % (p, SUITES["12"]) for p in MINOR[host.server])
    fetch(host, "older", install + " --download-only")
    host.shell(install)
    # Just after a point release there is no such update. apt also upgrades a package whose size differs from the archive's.
    pattern = r"(?ms)^(Package: (?:%s)\n.*?^Installed-Size: )\d+" % "|".join(MINOR[host.server])
    host.write("/var/lib/dpkg/status", re.sub(pattern, r"\g<1>1", host.read("/var/lib/dpkg/status")))


def offer_guard(host, folder):
    """Adds the guard for PostgreSQL 17 to the host's repository. That version's pg_config needs a newer C library than this machine has."""
    sh("dpkg-deb", "-x", max(glob.glob(folder + "/postgresql-server-dev-17_*.deb"), key=os.path.getmtime), folder + "/headers")
    with open(folder + "/pg_config", "w") as f:
        f.write(PG_CONFIG % (folder + "/headers"))
    os.chmod(folder + "/pg_config", 0o755)
    ours = host.root + "/srv/mha4rdb"
    sh("make", "-C", ROOT, "deb-postgresql", "PG_CONFIGS=%s/pg_config" % folder, "DEB=" + ours)
    sh("sh", ROOT + "/packaging/deb/repository.sh", ours, folder + "/repository")
    shutil.rmtree(ours)
    host.add_repository(folder + "/repository")


def offer_next_major(host):
    source = "deb %s %s main\n" % (systems.mirror("MIRROR", "Debian"), SUITES["13"])
    apt = APT + "-o Dir::Etc::SourceList=$PWD/sources -o Dir::State::lists=$PWD/lists -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "
    script = "echo '{0}' >sources; {1} update --error-on=any; {1} install --download-only --no-install-recommends {2}"
    if host.server == "postgresql":
        script += "; {1} download postgresql-server-dev-17"
    folder = fetch(host, "newer", script.format(source, apt, MAJOR[host.server]))
    host.write("/etc/apt/sources.list", source, "a")
    shutil.copytree(folder + "/lists", host.root + "/var/lib/apt/lists", dirs_exist_ok=True)
    if host.server == "postgresql":
        offer_guard(host, folder)
