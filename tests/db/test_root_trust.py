"""What runs as root does nothing for the server's user that this user could not do itself."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest
from sql_server import BUILD, ROOT

SERVER = 64001


@pytest.fixture
def place():
    """A folder that every user can enter, with the scripts, a file of root's, and the server's folders."""
    with tempfile.TemporaryDirectory(prefix="mha-root-") as name:
        folder = pathlib.Path(name)
        folder.chmod(0o755)
        shutil.copytree(os.path.join(ROOT, "packaging/libexec"), folder / "libexec")
        (folder / "of-root").write_text("root's\n")
        for own in "data", "run":
            (folder / own).mkdir()
            try:
                os.chown(folder / own, SERVER, SERVER)
            except OSError:
                pytest.skip("it needs root and other users")
        yield folder


def plant(path, text=None, target=None):
    path.symlink_to(target) if target else path.write_text(text)
    os.lchown(path, SERVER, SERVER)


def test_the_step_before_mysqld_follows_no_link_for_root(place):
    def before_start():
        subprocess.run([place / "libexec/mysqld-before-start", "--defaults-file=/dev/null", f"--datadir={place}/data",
                        f"--socket={place}/run/socket"])

    plant(place / "data/log.000002", "")
    plant(place / "data/log.index", "./log.000001\n./log.000002\n")
    before_start()
    assert (place / "data/log.index").read_text() == "./log.000002\n"
    plant(place / "data/log.index.mha4rdb-new", target=place / "of-root")
    before_start()
    plant(place / "data/log.index", "./log.000003\n")
    plant(place / "run/mha4rdb.lost-log", target=place / "of-root")
    before_start()
    assert (place / "of-root").read_text() == "root's\n" and (place / "of-root").stat().st_uid == 0


@pytest.mark.parametrize("owner", [0, SERVER + 1])
def test_the_step_before_postgres_enters_only_its_users_folder(place, owner):
    def before_start(data):
        (data / "pg_wal").mkdir(parents=True)
        (data / "PG_VERSION").write_text("15\n")
        (place / "run/link").unlink(missing_ok=True)
        plant(place / "run/link", target=data)
        done = subprocess.run([place / "libexec/postgresql-unit", "before-start", "postgresql-15.service"],
                              env={**os.environ, "PGDATA": f"{place}/run/link"})
        return done.returncode, (data / "standby.signal").exists()

    assert before_start(place / "data") == (0, True)
    (place / "other").mkdir()
    os.chown(place / "other", owner, owner)
    assert before_start(place / "other") == (1, False)


# Debian's layout in namespaces of its own. The real postgres reads the settings; nothing here needs systemd or a running server.
HOST = r"""
set -e
mount -t tmpfs none /run && cd /
for d in etc usr; do
    mkdir /run/$d.upper /run/$d.work && mount -t overlay none -o lowerdir=/$d,upperdir=/run/$d.upper,workdir=/run/$d.work /$d
done
standin() { rm -f "$1" && printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod 755 "$1"; }
bin=$(dirname /usr/lib/postgresql/*/bin/postgres | tail -n 1) && major=$(basename "${bin%/bin}") && folder=/etc/postgresql/$major/main
mount -t tmpfs -o mode=755 none /etc/postgresql
mkdir -p $folder /run/data /etc/mha4rdb /usr/share/mha4rdb /usr/libexec/mha4rdb
cp -r "$1/packaging/samples" /usr/share/mha4rdb/ && touch /usr/libexec/mha4rdb/postgresql-unit
printf "data_directory = '/run/data'\nunix_socket_directories = '/run/postgresql'\n" >$folder/postgresql.conf
echo "local all postgres peer" >$folder/pg_hba.conf && echo "hba_file = '$folder/pg_hba.conf'" >>$folder/postgresql.conf
chown -R postgres: /etc/postgresql /run/data
standin /usr/local/bin/systemctl 'case "$*" in *--property=ActiveState*postgresql@*-main*) echo active ;; esac'
standin $bin/pg_isready true
standin $bin/psql '! grep -q "server guard" || printf "server guard\t1\nport\t5432\n"'
hostname db1 && ip link add eth0 type veth peer name eth1 && ip address add 192.0.2.11/24 dev eth0 && ip link set eth0 up && ip link set eth1 up
echo "canary canary" >/etc/of-root && chmod 600 /etc/of-root && echo "# public" >/etc/public
postgres() { (cd $folder && runuser -u postgres -- sh -ec "$1"); }
eval "$3"
"$2/mhactl" setup --cluster shop --vip 192.0.2.10 --dry-run
"""
REFUSED = {
    "a private file": ("""postgres "echo \\"hba_file = '/etc/of-root'\\" >>postgresql.conf" """, "/etc/of-root cannot be read by the user postgres"),
    "a public file": ("""postgres "echo \\"hba_file = '/etc/public'\\" >>postgresql.conf" """, "/etc/public cannot be written by the user postgres"),
    "a link": ("postgres 'ln -s /etc/public start.conf'", "start.conf cannot be written by the user postgres"),
    "an include": ("""postgres "echo \\"include '/etc/of-root'\\" >>postgresql.conf" """, "Permission denied"),
    "root's data": ("""postgres "echo \\"data_directory = '/etc'\\" >>postgresql.conf" """, "does not belong to the server's user, postgres"),
}
ACCEPTED = {
    "Debian's": ":",
    "root's rules": "chown root $folder/pg_hba.conf; chmod 640 $folder/pg_hba.conf",
    "root's folder": "chown -R root: $folder",
    "root's links": "mv /run/data /run/disk; ln -s /run/disk /run/data; ln -sf /etc/public $folder/pg_hba.conf",
}


def plan(change):
    return subprocess.run(["unshare", "--net", "--mount", "--uts", "sh", "-c", HOST, "-", ROOT, os.path.abspath(BUILD), change], text=True,
                          env={**os.environ, "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.mark.parametrize("case", REFUSED)
def test_setup_refuses_what_postgres_names_but_may_not_write(place, case):
    change, reason = REFUSED[case]
    done = plan(change)
    assert done.returncode != 0 and reason in done.stdout and "canary" not in done.stdout, done.stdout


@pytest.mark.parametrize("case", ACCEPTED)
def test_setup_accepts_ordinary_layouts(place, case):
    done = plan(ACCEPTED[case])
    assert done.returncode == 0 and "/main/pg_hba.conf:\n  + local" in done.stdout, done.stdout


def test_setup_takes_no_unit_from_an_odd_folder(place):
    done = plan("""postgres 'cp -r . "../main;b"'""")
    assert done.returncode == 0 and "main;b" not in done.stdout, done.stdout


def test_roots_scripts_let_no_server_ask_for_a_file():
    scripts = (pathlib.Path(ROOT, "packaging/libexec", name).read_text() for name in ("galera-after-start", "leave-server", "mysqld-stop"))
    calls = [line for script in scripts for line in script.splitlines() if re.search(r'(mariadb|mysql|"\$client") --', line)]
    assert len(calls) == 4 and [call for call in calls if " --local-infile=0 " not in call] == []
