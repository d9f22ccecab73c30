"""Hosts that were installed as an earlier release's manual says are upgraded by the commands that the manuals print, while an application writes."""

import os
import re
import shutil

import pytest

import systems
from hosts import base
from machines import ROOT, wait_for
from runbook import follow, runbooks
from upgrade.releases import RELEASES, TODAY, newest_level, packages

PAGE = "docs/upgrades.md"
CASES = [(RELEASES[1], "postgresql")] + [(release, server) for release in RELEASES[2:] for server in ("postgresql", "mariadb")]


def printed(tree, page, pattern):
    with open(os.path.join(tree, page)) as f:
        return re.search(r"(%s[^`#\n]*)" % pattern, f.read())[1]


def in_folder(folder, command):
    return "cd /srv/%s; %s" % (folder, command)


def install(hosts, release, server):
    tree = packages(release).tree
    systems.download(base(server), "./mha4rdb_*.deb ./mha4rdb-client_*.deb")  # the printed commands also install what is recommended
    for name in ("db1", "db2", "arb"):
        host = hosts.add(name, None if name == "arb" else server, packages=False)
        for folder, debs in (("old", tree + "/build/deb"), ("new", systems.DEBS)):
            shutil.copytree(debs, host.root + "/srv/" + folder, ignore=shutil.ignore_patterns("trees"))
        host.write("/etc/apt/apt.conf.d/playbook", 'APT::Get::Assume-Yes "true";\n')
        first = {None: r"\./mha4rdb-arbiter", "mariadb": "mariadb-server", "postgresql": "postgresql"}[host.server]
        command = printed(tree, "docs/install-postgresql.md" if server == "postgresql" else "README.md", "apt install " + first)
        host.shell(in_folder("old", command + " --no-install-recommends"))


def set_up_by_hand(hosts, release):
    """0.2.0 has no `mhactl setup` for PostgreSQL."""
    for lines in runbooks(packages(release).tree + "/docs/install-postgresql.md").values():
        for prompt, command in lines:
            for name in prompt.split(",") if not command.startswith("apt ") else ():
                if copy := re.fullmatch(r"scp (\S+) (\w+):(\S+)", command):
                    shutil.copy(hosts[name].root + copy[1], hosts[copy[2]].root + copy[3])
                else:
                    hosts[name].shell(command)


def load_guard(host):
    """As the manual says, without a restart."""
    pid = host.server_pid()
    assert not host.guard() and ("guard-missing", host.name) in [(f["name"], f["node"]) for f in host.guard_findings()]
    for start in ('mariadb -e "INSTALL SONAME', 'echo "plugin_load_add'):
        host.shell(printed(ROOT, "docs/install.md", start))
    assert (host.guard(), host.server_pid()) == ("ACTIVE", pid)


def state(host):
    """Of what must go on as it is."""
    return host.shell("pgrep -x 'mha4rdb-(agent|vipd|arbite).*'; ls /etc/systemd/system/*.wants | grep mha4rdb; command -v mariadbd || :")


@pytest.mark.parametrize("release, server", CASES)
def test_the_guide(hosts, release, server):
    install(hosts, release, server)
    db1, db2, arb = hosts.all
    db1.create_application()
    if release == RELEASES[1]:
        db2.write(db2.configuration + "/pg_hba.conf", db1.read(db1.configuration + "/pg_hba.conf"))
        set_up_by_hand(hosts, release)
    else:
        hosts.set_up(db1, db2, arb)
    assert hosts.wait_redundant() is db1
    hosts.start_application()
    before = {host: state(host) for host in hosts.all}

    def assert_undisturbed():
        assert {host: state(host) for host in hosts.all} == before
        hosts.assert_nothing_lost()

    # The earlier manual's command: with only the two packages that it names, and then in the folder with all.
    earlier = printed(packages(release).tree, PAGE, "apt install ")
    for host in (db2, db1):
        host.shell("mkdir /srv/two; cp /srv/new/mha4rdb_[0-9]*.deb /srv/new/mha4rdb-client_*.deb /srv/two")
        for command in (earlier, earlier.replace("apt install", "dpkg -i")):
            assert host.try_("sh", "-c", in_folder("two", command)).returncode
            host.shell("apt --fix-broken install; apt autoremove")
    assert_undisturbed()
    db2.shell(in_folder("new", earlier))
    assert_undisturbed()

    for host in (db1, db2):
        host.shell(in_folder("new", printed(ROOT, PAGE, r"apt install --only-upgrade \./")))
    arb.add_repository()
    arb.write("/etc/apt/sources.list", "")  # Debian's mirrors are out of reach
    arb.shell(printed(ROOT, PAGE, "apt update"))
    assert_undisturbed()

    follow(hosts, "One host at a time", page=PAGE)
    wait_for("today's level is in force", lambda: db2.status()["feature_level"] == newest_level(TODAY), 60, 0.5)
    version = db2.shell("dpkg-deb --field /srv/new/mha4rdb-client_*.deb Version").strip()
    assert {node["program_version"] for node in db2.status()["nodes"] if node["kind"] == "data"} == {version}
    assert hosts.wait_redundant() is db2
    if server == "mariadb":
        for host in (db1, db2):
            load_guard(host)
        db1.shut_down()
        db1.boot()
        assert hosts.wait_redundant() is db2
        for host in (db1, db2):
            host.expect_guard("after the upgrade")
    db2.power_off()
    hosts.assert_nothing_lost()

    if server == "postgresql":  # the two packages go together, in whichever order
        assert db1.shell("apt purge mha4rdb").count("no longer runs this host's PostgreSQL server") == 1
    else:  # its options and mysql.plugin still name the guard, whose file is gone
        acknowledged = hosts.writes().keys
        db1.shell("apt purge mha4rdb; systemctl restart mariadb")
        assert not db1.guard()
        assert acknowledged <= {int(k) for k in db1.sql("SELECT k FROM writes", "shop").split()}
