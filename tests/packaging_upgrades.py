"""No upgrade of the packages removes one that is in use, from any release and whichever files it is given. Run after `make deb`.

The real apt, dpkg, dnf and rpm work on a scratch folder, with packages that are empty but for their relations and their refusals. Those of a
release come from the repository's history. tests/machines/test_upgrade.py does it with whole packages, under a running cluster.
"""

import functools
import itertools
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
RELEASES = (ROOT / "tests/cluster/upgrade/RELEASES").read_text().split()
OURS = {"mariadb": ("mha4rdb", "mha4rdb-client", "libmha4rdb1", "libmha4rdb-dev"),
        "postgresql": ("mha4rdb", "mha4rdb-client", "mha4rdb-postgresql", "mha4rdb-postgresql-15-guard"),
        "arbiter": ("mha4rdb-arbiter", "mha4rdb-client")}
SERVERS = {"mariadb": ("mariadb-server",), "postgresql": ("postgresql", "postgresql-15"), "arbiter": ()}
WITH_SERVER = ("mariadb", "postgresql")
ALL_SERVERS = {"mariadb-server", "mysql-server", "postgresql", "postgresql-15"}
TIED = ("mha4rdb", "mha4rdb-client", "mha4rdb-postgresql")  # the others have no relation to a version of these
ON_REMOVAL = '[ "$1" != remove ] || echo "$DPKG_MAINTSCRIPT_PACKAGE" >>"$DPKG_ROOT/stopped"\n'
EMPTY_SCRIPT = "#!/bin/sh\n"


def run(*command, **options):
    return subprocess.run(list(map(str, command)), check=True, text=True, stdout=subprocess.PIPE, **options).stdout


def git(*arguments):
    return run("git", "-c", "safe.directory=*", "-C", ROOT, *arguments)


def version_of(release):
    makefile = git("show", release + ":Makefile") if release else (ROOT / "Makefile").read_text()
    return re.search(r"(?m)^VERSION := (.*)", makefile)[1]


def files_of(release, folder, ending):
    """{name without that ending: text}"""
    paths = git("ls-tree", "--name-only", release, folder + "/").split()
    return {Path(path).stem: git("show", "%s:%s" % (release, path)) for path in paths if path.endswith(ending)}


def on_hosts(releases=RELEASES, kinds=OURS, quick=("postgresql",)):
    """`make check` takes the last release alone. The first had no PostgreSQL."""
    return pytest.mark.parametrize("release, kind", [
        pytest.param(release, kind, marks=[] if release == RELEASES[-1] and kind in quick else [pytest.mark.full])
        for release in releases for kind in kinds if (release, kind) != (RELEASES[0], "postgresql")])


def some_of(names):
    return [chosen for count in range(1, len(names) + 1) for chosen in itertools.combinations(names, count)]


def printed(text, beginning):
    """The commands of a page that begin like this."""
    return [found.strip() for found in re.findall(r"(?m)(?:`|^|# +)(%s[^`#\n]*)" % beginning, text)]


def upgrade_command(containing):
    command, = (each for each in printed((ROOT / "docs/upgrades.md").read_text(), "(?:apt|dnf) ") if containing in each)
    return command


# ---- Debian ----


def make_deb(path, control, **scripts):
    tree = Path(str(path) + ".tree")
    (tree / "DEBIAN").mkdir(0o755, parents=True)
    (tree / "DEBIAN/control").write_text(control)
    for name, text in scripts.items():
        (tree / "DEBIAN" / name).write_text(text)
        (tree / "DEBIAN" / name).chmod(0o755)
    run("dpkg-deb", "-Znone", "--root-owner-group", "--build", tree, path)
    shutil.rmtree(tree)


def make_index(folder):
    (folder / "Packages").write_text(run("dpkg-scanpackages", ".", cwd=folder, stderr=subprocess.DEVNULL))


class Debs:
    """Folders of packages: `today`, `debian` with all that those need, and one for each release."""

    def __init__(self, folder):
        self.dir, self.today, self.debian = folder, folder / "today", folder / "debian"
        self.architecture = run("dpkg", "--print-architecture").strip()
        needed = set(ALL_SERVERS)
        for path in (ROOT / "build/deb").glob("*.deb"):
            run("dpkg-deb", "--control", path, folder / path.name)
            parts = {part.name: part.read_text() for part in (folder / path.name).iterdir()}
            # The other scripts would change this machine.
            prerm = parts["prerm"] if "Package: mha4rdb-postgresql\n" in parts["control"] else EMPTY_SCRIPT
            make_deb(self.today / path.name, parts["control"], preinst=parts.get("preinst", EMPTY_SCRIPT), prerm=prerm + ON_REMOVAL)
            needed.update(re.findall(r"[:,] ([^ ,]+)", re.search(r"(?m)^Depends(.*)", parts["control"])[1]))
        self.base = sorted(name for name in needed - ALL_SERVERS if "mha4rdb" not in name)
        for name in (*self.base, *ALL_SERVERS):
            make_deb(self.debian / (name + "_.deb"), "Package: %s\nVersion: 9:9\nArchitecture: %s\nMaintainer: nobody\nDescription: empty\n%s" % (
                name, self.architecture, "Depends: postgresql-15\n" * (name == "postgresql")), prerm=EMPTY_SCRIPT + ON_REMOVAL)
        make_index(self.debian)

    @functools.cache
    def released(self, release):
        values = {"VERSION": version_of(release), "ARCHITECTURE": self.architecture, "SIZE": "1", "SHLIBS": "libc6", "MAJOR": "15"}
        for text in files_of(release, "packaging/deb", ".control").values():
            control = re.sub(r"@(\w+)@", lambda found: values[found[1]], re.sub(r"(?m)^#.*\n", "", text))
            make_deb(self.dir / release / ("%s_%s.deb" % (control.split()[1], values["VERSION"])), control, prerm=EMPTY_SCRIPT + ON_REMOVAL)
        return self.dir / release

    @functools.cache
    def repository(self, names):
        """Of today's packages with these names, or of all."""
        folder = self.dir / "+".join(("repository", *(names or ())))
        folder.mkdir()
        for pattern in names or ("*",):
            for path in self.today.glob(pattern + "_[0-9]*.deb"):
                shutil.copy(path, folder)
        make_index(folder)
        return folder

    @functools.cache
    def installed(self, release, kind):
        """The folder of a host. Only what a user would name is marked as installed by hand, and MariaDB came as a recommendation."""
        host = Host(self, self.dir / ("%s-%s" % (release, kind)))
        for name in ("var/lib/dpkg", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "var/log/apt", "etc/mha4rdb",
                     "etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d"):
            (host.dir / name).mkdir(parents=True)
        (host.dir / "var/lib/dpkg/status").touch()
        (host.dir / "stopped").touch()
        (host.dir / "etc/mha4rdb/agent.conf").write_text('database = {\n    kind = "%s";\n};\n' % kind)
        base = [name for name in self.base if name != "libpq5" or kind == "postgresql"]
        files = [self.debian / (name + "_.deb") for name in (*base, *(SERVERS[kind] if release else ()))]
        files += [path for name in OURS[kind] for path in self.released(release).glob(name + "_*.deb")] if release else []
        host.succeed("dpkg -i " + " ".join(map(str, files)))
        host.add_source(self.debian)
        automatic = {"mariadb-server", "postgresql-15", "mha4rdb-client", *["mha4rdb"] * (kind == "postgresql")} & set(host.packages())
        host.succeed("apt update; apt-mark auto libc6 " + " ".join(automatic))
        return host.dir


class Host:
    def __init__(self, debs, folder):
        self.debs, self.dir, self.said = debs, folder, ""

    def type(self, commands, folder=None):
        """As root, in the folder with the packages, and with yes to every question. Whether the last command succeeded."""
        dpkg = ["--root=%s" % self.dir, "--log=/dev/null", "--force-script-chrootless", "--force-unsafe-io", "--force-bad-path"]
        (self.dir / "apt.conf").write_text('Dir "%s"; Dir::State::status "%s/var/lib/dpkg/status"; APT::Get::Assume-Yes "true";\n'
                                           'APT::Sandbox::User "root"; Dpkg::Use-Pty "false"; DPkg::Options { %s };\n'
                                           % (self.dir, self.dir, "".join('"%s";' % option for option in dpkg)))
        # Without /run no script finds this machine's systemd.
        script = 'mount -t tmpfs none /run || exit; dpkg() { command dpkg %s "$@"; }; %s' % (" ".join(dpkg), commands)
        result = subprocess.run(["unshare", *["--map-root-user"] * (os.getuid() != 0), "--mount", "sh", "-c", script], text=True,
                                cwd=folder or self.debs.today, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "APT_CONFIG": str(self.dir / "apt.conf")})
        self.said += "# %s\n%s" % (commands, result.stdout)
        return result.returncode == 0

    def succeed(self, commands, folder=None):
        assert self.type(commands, folder), self.said

    def add_source(self, folder):
        (self.dir / "etc/apt/sources.list.d" / (folder.name.replace("+", "_") + ".list")).write_text("deb [trusted=yes] file:%s ./\n" % folder)

    def packages(self):
        """{name: version}"""
        listed = run("dpkg-query", "--admindir", self.dir / "var/lib/dpkg", "--show", "--showformat=${Package} ${Version} ${db:Status-Status}\n")
        return {name: version for name, version, status in (line.split(" ") for line in listed.splitlines())
                if status not in ("not-installed", "config-files")}

    def assert_unharmed(self, before):
        """Also after the usual tidying up."""
        self.type("apt --fix-broken install; apt autoremove")
        now, headers = self.packages(), {"libmha4rdb-dev"}  # these go if the library comes alone, and nothing runs them
        assert set((self.dir / "stopped").read_text().split()) - headers == set(), self.said
        assert {name for name in before if "mha4rdb" in name} - headers <= set(now), self.said
        assert ALL_SERVERS & set(now) == ALL_SERVERS & set(before), self.said

    def assert_upgraded(self, before):
        self.assert_unharmed(before)
        assert {version for name, version in self.packages().items() if "mha4rdb" in name} == {version_of(None)}, self.said
        assert "mha4rdb-client" in self.packages() and ("mha4rdb" in self.packages()) == ("mha4rdb" in before), self.said


@pytest.fixture(scope="session")
def debs(tmp_path_factory):
    return Debs(tmp_path_factory.mktemp("debs"))


@pytest.fixture
def host_of(debs, tmp_path):
    """A function that gives a host of that release, and what it has installed. The release "" is a new host."""
    numbers = itertools.count()

    def make(release, kind):
        host = Host(debs, shutil.copytree(debs.installed(release, kind), tmp_path / str(next(numbers)), symlinks=True))
        return host, host.packages()
    return make


def by_name(names):
    return " ".join("./%s_[0-9]*.deb" % name for name in names)


@on_hosts(quick=OURS)
def test_the_documented_commands_upgrade(debs, host_of, release, kind):
    host, before = host_of(release, kind)
    host.succeed(upgrade_command("./*.deb"))
    host.assert_upgraded(before)
    host, before = host_of(release, kind)
    host.add_source(debs.repository(None))
    host.succeed(upgrade_command("apt update"))
    host.assert_upgraded(before)


@on_hosts(kinds=WITH_SERVER, quick=WITH_SERVER)
def test_the_commands_of_earlier_manuals_upgrade(host_of, release, kind):
    commands = {command for each in RELEASES[1:] for command in printed(git("show", each + ":docs/upgrades.md"), "apt install .*mha4rdb_")}
    assert commands
    for command in commands:
        host, before = host_of(release, kind)
        host.succeed(command)
        host.assert_unharmed(before)
        assert {host.packages()[name] for name in TIED} == {version_of(None)}


@on_hosts()
def test_some_of_the_files(host_of, release, kind):
    tied = some_of(TIED) if kind != "arbiter" else [("mha4rdb-client",)]
    for names in tied + [(name,) for name in OURS[kind] if name not in TIED]:
        for command in {"apt install " + by_name(names), "dpkg -i " + by_name(names), "dpkg -i " + by_name(reversed(names))}:
            host, before = host_of(release, kind)
            host.type(command)
            host.assert_unharmed(before)


@on_hosts()
def test_dpkg_upgrades_with_all_files(host_of, release, kind):
    host, before = host_of(release, kind)
    host.succeed("apt install libpq5; dpkg -i " + by_name(dict.fromkeys((*TIED * (kind != "arbiter"), *OURS[kind]))))
    host.assert_upgraded(before)


@on_hosts()
def test_upgrades_of_the_whole_system(debs, host_of, release, kind):
    """Also from a repository that lacks a package."""
    for names in (None, *itertools.combinations(TIED, 2)) if kind != "arbiter" else (None,):
        host, before = host_of(release, kind)
        host.add_source(debs.repository(names))
        host.succeed("apt update && apt upgrade && apt full-upgrade --autoremove")
        (host.assert_unharmed if names else host.assert_upgraded)(before)


@on_hosts(RELEASES[1:], WITH_SERVER)
def test_going_back_with_too_few_files(debs, host_of, release, kind):
    """A host of another server loses the package that it did not have."""
    host, before = host_of(release, kind)
    host.succeed(upgrade_command("./*.deb"))
    back = "apt install --allow-downgrades "
    assert host.type(back + by_name(TIED[:2]), debs.released(release)) == (kind != "postgresql"), host.said
    if kind == "postgresql":
        assert "Name it in the same command" in host.said
        host.succeed(back + by_name(TIED), debs.released(release))
        host.assert_unharmed(before)
    assert {name: host.packages().get(name) for name in TIED} == {name: before.get(name) for name in TIED}


def test_a_removal_that_was_asked_for_is_done(host_of):
    for command in ("apt remove mha4rdb", "apt purge mha4rdb-postgresql", "dpkg --remove mha4rdb-postgresql mha4rdb"):
        host, _ = host_of(RELEASES[-1], "postgresql")
        host.succeed(upgrade_command("./*.deb") + " && " + command)
        assert not {"mha4rdb", "mha4rdb-postgresql"} & set(host.packages())


def test_a_new_host_gets_only_the_server_that_is_named(host_of):
    pages = "".join((ROOT / page).read_text() for page in ("README.md", "docs/install.md", "docs/install-postgresql.md"))
    commands = set(printed(pages, r"apt install [^`\n]*\./mha4rdb"))
    assert len(commands) >= 4
    for command in commands | {each.replace("mariadb-server", "postgresql") for each in commands}:
        host, _ = host_of("", "postgresql")
        host.succeed(command.replace(" mariadb-backup", ""))
        assert ALL_SERVERS & set(host.packages()) - {"postgresql-15"} == ALL_SERVERS & set(command.split()), host.said


# ---- Red Hat ----


def make_rpms(folder, release):
    """{name: file}, with the relations that the specs have among our own packages."""
    specs = files_of(release, "packaging/rpm", ".spec") if release else {path.stem: path.read_text() for path in ROOT.glob("packaging/rpm/*.spec")}
    for name, text in specs.items():
        kept = re.findall(r"(?m)^(?:(?:Name|Version|Release|Summary|License):.*|%(?:package|description).*"
                          r"|(?:Requires|Conflicts|Obsoletes|Provides): mha4rdb.*)$", text)
        parts = ["", *re.findall(r"(?m)^%package( .*)", text)]
        (folder / (name + ".spec")).write_text("\n".join(kept + ["%files" + part for part in parts]) + "\n")
        run("rpmbuild", "-bb", "--quiet", "--define", "_topdir %s" % folder, "--define", "_dbpath %s/db" % folder, "--define", "pg_major 15",
            "--define", "mha_version " + version_of(release), folder / (name + ".spec"))
    return {path.name.rsplit("-", 2)[0]: path for path in folder.glob("RPMS/*/*.rpm")}


@pytest.mark.parametrize("release", [*(pytest.param(each, marks=pytest.mark.full) for each in RELEASES[:-1]), RELEASES[-1]])
def test_rpm_refuses_or_keeps_everything(tmp_path_factory, release):
    """dnf erases a package only if another obsoletes it, and so does rpm."""
    old, new = (make_rpms(tmp_path_factory.mktemp("rpms"), each) for each in (release, None))
    first = tmp_path_factory.mktemp("db")
    rpm = ["rpm", "--justdb", "--noscripts", "--noplugins", "--dbpath"]
    run(*rpm, first, "--install", *old.values())
    for names in [*some_of(TIED), *((name,) for name in new if name not in TIED), tuple(new)]:
        db = shutil.copytree(first, tmp_path_factory.mktemp("db"), dirs_exist_ok=True)
        done = subprocess.run([*rpm, db, "--upgrade", *(new[name] for name in names)], text=True, capture_output=True)
        now = dict(line.split() for line in run("rpm", "--dbpath", db, "-qa", "--queryformat", "%{NAME} %{VERSION}\n").splitlines())
        assert set(old) <= set(now) and now.get("mha4rdb-postgresql", now["mha4rdb"]) == now["mha4rdb"], names
        if set(TIED) <= set(names) or names == ("mha4rdb-client",) and "mha4rdb-client" in old:
            assert done.returncode == 0, done.stderr


@pytest.mark.full
@pytest.mark.parametrize("release", RELEASES)
def test_the_guides_dnf_command_removes_nothing(tmp_path_factory, release):
    old, new = (make_rpms(tmp_path_factory.mktemp("rpms"), each) for each in (release, None))
    dnf = 'dnf() { command dnf -y --noplugins --releasever=9 --installroot="$ROOT" --setopt=reposdir= --setopt=tsflags=justdb "$@"; }; '
    for names in [*some_of(TIED), tuple(new)]:
        root, folder = tmp_path_factory.mktemp("root"), tmp_path_factory.mktemp("given")
        here = {"cwd": folder, "env": {**os.environ, "ROOT": str(root)}}
        run("sh", "-c", dnf + 'dnf install "$@"', "sh", *old.values(), **here)
        for name in names:
            shutil.copy(new[name], folder)
        done = subprocess.run(["sh", "-c", dnf + upgrade_command("./*.rpm")], text=True, capture_output=True, **here)
        now = dict(line.split() for line in run("rpm", "--root", root, "-qa", "--queryformat", "%{NAME} %{VERSION}\n").splitlines())
        assert set(old) <= set(now) and now.get("mha4rdb-postgresql", now["mha4rdb"]) == now["mha4rdb"], (names, done.stdout, done.stderr)
        if names == tuple(new):
            assert done.returncode == 0 and {now[name] for name in old} == {version_of(None)}, (now, done.stdout, done.stderr)
