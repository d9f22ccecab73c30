"""What the packages do for Red Hat and Ubuntu, shown with Debian's rpm, dnf, firewalld and AppArmor. Run by `make packages-platforms`.

The tools work on scratch folders. Red Hat's own packages are stood in for by empty ones, so nothing here shows that their names are right.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

ROOT = Path(__file__).resolve().parents[1]
TOOLS = ROOT / "build/sysroot-tools"
GUIDE = (ROOT / "docs/install.md").read_text()
SERVICES = {path.stem: path for path in (ROOT / "packaging/firewalld").glob("*.xml")}
IN_CRB = {"protobuf-c-devel", "protobuf-c-compiler", "jansson-devel", "libconfig-devel"}


def attempt(*command, **options):
    return subprocess.run(list(map(str, command)), text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)


def run(*command, **options):
    done = attempt(*command, **options)
    assert done.returncode == 0, done.stdout[-4000:]
    return done.stdout


def query(package, *options):
    return run("rpm", "--nosignature", "-qp", *options, package).splitlines()


def red_hat_names(before):
    lines = (ROOT / "packaging/build-packages.txt").read_text().partition("# ---- " + before)[0].splitlines()
    return {name for line in lines if not line.startswith("#") for name in line.split()[1:]}


def binary_packages(folder=ROOT / "build/rpm"):
    return {path.name.rsplit("-", 2)[0]: path for path in folder.glob("RPMS/*/*.rpm")}


# ---- firewalld ----


def documented_ports():
    """{service: its ports}"""
    ports = {}
    for numbers, service in re.findall(r"(?m)^\| (\d[^|]*)\|.*\| `(mha4rdb[\w-]*)` \|$", GUIDE):
        ports.setdefault(service, set()).update(re.findall(r"\d+(?:-\d+)?", numbers.replace(" to ", "-")))
    return ports


def test_the_services_have_the_ports_of_the_guide():
    assert {name: {port.get("port") for port in ElementTree.parse(path).iter("port")} for name, path in SERVICES.items()} == documented_ports()
    table = GUIDE.partition("### Ports")[2].partition("\n#")[0]
    assert all(row.endswith("` |") for row in re.findall(r"(?m)^\| \d.*", table)), "a port has no service"


@pytest.mark.full
def test_firewalld_takes_the_services_and_the_guides_commands(tmp_path):
    defaults, system = shutil.copytree(TOOLS / "usr/lib/firewalld", tmp_path / "lib"), shutil.copytree(TOOLS / "etc/firewalld", tmp_path / "etc")
    run("sh", "-c", 'rpm2cpio "$0" | cpio -id "./usr/lib/firewalld/*"', binary_packages()["mha4rdb-client"], cwd=tmp_path)
    shutil.copytree(tmp_path / "usr/lib/firewalld", defaults, dirs_exist_ok=True)

    def offline(*arguments):
        return run("unshare", "--map-root-user", "--net", sys.executable, TOOLS / "usr/bin/firewall-offline-cmd", "--default-config", defaults,
                   "--system-config", system, *arguments, env={**os.environ, "PYTHONPATH": str(TOOLS / "usr/lib/python3/dist-packages")})

    for service, ports in documented_ports().items():
        assert set(re.search(r"(?m)^  ports: (.*)", offline("--info-service", service))[1].split()) == {port + "/tcp" for port in ports}
    commands = re.findall(r"firewall-cmd --permanent (--add-service[^#&\n]*)", GUIDE)
    assert commands
    for command in commands:
        offline(*command.split())
    assert {"mha4rdb", "mysql"} <= set(offline("--list-services").split())
    offline("--check-config")


# ---- AppArmor ----


@pytest.mark.full
def test_apparmor_takes_the_guides_line(tmp_path):
    """The profile is compiled, and never loaded."""
    line, = re.findall(r"echo '(include .*)' >>/etc/apparmor.d/local/usr.sbin.mysqld", GUIDE)
    profile = tmp_path / "usr.sbin.mysqld"
    profile.write_text("/usr/sbin/mysqld {\n%s\n}\n" % line.replace("/usr/share/mha4rdb/", str(ROOT) + "/packaging/"))
    parser = (TOOLS / "sbin/apparmor_parser", "--config-file=/dev/null", "--skip-kernel-load", "--skip-cache", "--base", TOOLS / "etc/apparmor.d")
    run(*parser, profile)
    assert "/etc/mha4rdb/{ca,server}.pem r," in run(*parser, "--preprocess", profile)


def test_root_builds_nothing():
    """It would leave build/ to root."""
    assert set(re.findall(r"sudo make ([\w-]+)", GUIDE)) == {"deps"}


# ---- dnf ----


class Host:
    """A folder that dnf installs into."""

    def __init__(self, folder):
        self.dir, self.root = folder, folder / "root"
        self.repositories = self.root / "etc/yum.repos.d"
        self.repositories.mkdir(parents=True)
        # Debian has the plugin `local` on, which would keep packages outside this folder.
        self.dnf = ["dnf", "--disableplugin=local", "--releasever=9", "--installroot=%s" % self.root, "--setopt=reposdir=%s" % self.repositories,
                    "--setopt=tsflags=justdb"]
        (folder / "os-release").write_text('ID="rocky"\nID_LIKE="rhel centos fedora"\n')

    def add_repository(self, name, packages, enabled=True, tree=None):
        """packages: {name: further lines of its spec}. Each holds the files of the folder `tree`."""
        top = self.dir / name
        files = "".join("/%s\n" % path.name for path in tree.iterdir()) if tree else ""
        spec = "%define __os_install_post %{nil}\n%define _build_id_links none\n"
        spec += "Name: empty\nVersion: 1\nRelease: 1\nSummary: none\nLicense: none\n%description\n"
        for package, lines in packages.items():
            spec += "%package -n {0}\nSummary: none\nAutoReqProv: no\n{1}\n%description -n {0}\n%files -n {0}\n{2}".format(package, lines, files)
        top.mkdir()
        (top / "spec").write_text(spec + ("%%install\ncp -a %s/. %%{buildroot}\n" % tree if tree else ""))
        run("rpmbuild", "-bb", "--quiet", "--define", "_topdir %s" % top, "--define", "_dbpath %s/db" % top, top / "spec")
        run("createrepo_c", "--quiet", "--no-database", top / "RPMS")
        (self.repositories / (name + ".repo")).write_text("[%s]\nname=x\nbaseurl=file://%s/RPMS\ngpgcheck=0\nenabled=%d\n" % (name, top, enabled))

    def make(self, target, *arguments):
        """As the user that the guide names."""
        user = 0 if "sudo make " + target in GUIDE else 1000
        return attempt("unshare", "--map-user=%d" % user, "--map-group=%d" % user, "make", "-C", ROOT, "OS_RELEASE=%s/os-release" % self.dir,
                       "DNF=" + " ".join(self.dnf), "RPM=rpm --root %s" % self.root, *arguments, target)

    def packages(self):
        return set(run("rpm", "--root", self.root, "-qa", "--queryformat", "%{NAME}\n").split()) - {"gpg-pubkey"}


@pytest.mark.full
@pytest.mark.parametrize("crb", ["crb", "codeready-builder-for-rhel-9-x86_64-rpms"])
def test_make_deps_with_dnf(tmp_path, crb):
    host, names = Host(tmp_path), red_hat_names("image")
    host.add_repository("appstream", dict.fromkeys(names - IN_CRB, ""))
    assert "protobuf-c-devel" in host.make("deps").stdout and not host.packages()
    host.add_repository(crb, dict.fromkeys(IN_CRB, ""), enabled=False)
    (host.repositories / "debug.repo").write_text("[crb-debuginfo]\nname=x\nbaseurl=file:///nowhere\nenabled=0\nskip_if_unavailable=0\n")
    done = host.make("deps")
    assert done.returncode == 0 and host.packages() == names, done.stdout
    assert "missing" not in host.make("deps").stdout


@pytest.mark.full
@pytest.mark.parametrize("package, program, prefix", [("postgresql-server-devel", "pg_server_config", "usr"),
                                                      ("postgresql15-devel", "pg_config", "usr/pgsql-15")])
def test_the_guard_is_built_of_headers_that_cannot_be_installed(tmp_path, package, program, prefix):
    """Debian's pg_config finds its files as Red Hat's does, from where it lies. It is moved there whole, behind a link."""
    tree, source, own = tmp_path / "tree", tmp_path / "source", "usr/lib/postgresql/15/bin/pg_config"
    shutil.copytree("/usr/include/postgresql/15/server", tree / "usr/include/postgresql/15/server")
    run("install", "-D", "/" + own, tree / "usr/lib/postgresql/15/bin/moved")
    (tree / prefix / "bin").mkdir(parents=True)
    (tree / prefix / "bin" / program).symlink_to(os.path.relpath(tree / "usr/lib/postgresql/15/bin/moved", tree / prefix / "bin"))
    host = Host(tmp_path)
    host.add_repository("appstream", {"libpq-devel": ""})
    host.add_repository("crb", {package: "Conflicts: libpq-devel"}, enabled=False, tree=tree)
    run(*host.dnf, "-y", "install", "libpq-devel")
    source.mkdir()
    for name in ("Makefile", "LICENSE", "packaging", "db", "client"):
        (source / name).symlink_to(ROOT / name)
    here = ("-C", source, "PG_CONFIG_PLACES=/%s/bin/%s" % (prefix, program))
    done = host.make("guard-headers", *here, "PG_PACKAGES=" + package)
    assert done.returncode == 0 and host.packages() == {"libpq-devel"}, done.stdout
    run("make", *here, "rpm-guards")
    assert "/usr/lib/postgresql/15/lib/mha4rdb_guard.so" in query(binary_packages(source / "build/rpm")["mha4rdb-postgresql-15-guard"], "--list")


@pytest.mark.full
def test_dnf_takes_the_repository_and_nothing_that_was_changed(tmp_path):
    made, hosts = tmp_path / "repository", iter(range(99))
    script = ("sh", ROOT / "packaging/rpm/repository.sh", ROOT / "build/rpm/RPMS", made)
    needs = {line.split()[0] for path in binary_packages().values() for line in query(path, "--requires")}
    provides = "".join("Provides: %s\n" % name for name in needs if not re.match(r"\(|rpmlib|(lib)?mha4rdb", name))

    def install(change=lambda served: None):
        host = Host(tmp_path / str(next(hosts)))
        served = shutil.copytree(made, host.dir / "served")
        change(served)
        host.add_repository("baseos", {"system": provides})
        (host.repositories / "mha4rdb.repo").write_text(
            (served / "mha4rdb.repo").read_text().replace("/srv/mha4rdb", str(served)).replace("/etc/pki/rpm-gpg", str(tmp_path)))
        said = attempt(*host.dnf, "-y", "install", "mha4rdb-postgresql").stdout
        run("sh", "-c", 'for home in $(find "$0" -name pubring); do gpgconf --homedir "$home" --kill all; done', host.root)
        return host.packages() - {"system"}, said

    def spoil(served):
        package, = served.glob("mha4rdb-[0-9]*.rpm")
        with open(package, "r+b") as f:
            f.seek(-1000, os.SEEK_END)
            f.write(b"changed")

    def index_anew(served):
        """As one who can write to the repository would."""
        signature = (served / "repodata/repomd.xml.asc").read_text()
        shutil.rmtree(served / "repodata")
        run("createrepo_c", "--quiet", "--revision=1", served)
        (served / "repodata/repomd.xml.asc").write_text(signature)

    def unsign(served):
        """The index is signed, so only the package's own signature is in question."""
        shutil.copy(binary_packages()["mha4rdb"], served)
        index_anew(served)
        signing = ("--homedir", str(made) + "-key")
        run("gpg", *signing, "--yes", "--armor", "--detach-sign", served / "repodata/repomd.xml")
        run("gpgconf", *signing, "--kill", "all")

    run(*script)
    shutil.copy(made / "RPM-GPG-KEY-mha4rdb", tmp_path)
    run(*script)  # with the same key
    assert "PRIVATE" not in (made / "RPM-GPG-KEY-mha4rdb").read_text()
    assert "RSA/SHA256" in "".join(query(next(made.glob("*.rpm")), "--info"))
    installed, said = install()
    assert installed == {"mha4rdb", "mha4rdb-client", "mha4rdb-postgresql"}, said
    for change, cause in ((spoil, "checksum"), (index_anew, "Bad GPG signature"), (unsign, "is not signed")):
        installed, said = install(change)
        assert not installed and cause in said, said


@pytest.mark.full
def test_a_key_that_red_hat_cannot_use_is_refused(tmp_path):
    env = {**os.environ, "GNUPGHOME": str(tmp_path)}
    run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "ours", "ed25519", "sign", "never", env=env)
    done = attempt("sh", ROOT / "packaging/rpm/repository.sh", ROOT / "build/rpm/RPMS", tmp_path / "repository", "ours", env=env)
    run("gpgconf", "--kill", "all", env=env)
    assert done.returncode and "does not sign with RSA" in done.stdout and not (tmp_path / "repository").exists()


# ---- the source packages ----


@pytest.mark.full
def test_the_source_packages_rebuild(tmp_path):
    """--nodeps: what they need is installed by dpkg here."""
    (programs,), (guard,) = (list((ROOT / "build/srpm").glob(pattern)) for pattern in ("mha4rdb-[0-9]*.src.rpm", "*-guard-*.src.rpm"))
    assert {name for name in query(programs, "--requires") if "rpmlib" not in name} == red_hat_names("packages")
    assert "libpq-devel" not in query(guard, "--requires")
    rebuild = ("rpmbuild", "--rebuild", "--nodeps", "--define", "_topdir %s" % tmp_path, "--define", "_dbpath %s/db" % tmp_path,
               "--define", "dist .el9")
    assert "the headers of PostgreSQL 99 are not installed" in attempt(*rebuild, "--define", "pg_major 99", guard).stdout
    run(*rebuild, "--define", "pg_major 15", guard)
    run(*rebuild, programs)
    rebuilt, in_place = binary_packages(tmp_path), binary_packages()
    assert set(rebuilt) == set(in_place)
    for name, path in rebuilt.items():
        assert "-1.el9." in path.name and query(path, "--list") == query(in_place[name], "--list")
