"""The scripts take agent.conf as the agent does, also while it has a mistake, and files in any encoding as they are."""

import glob
import os
import pathlib
import re
import signal
import subprocess

import pytest
from sql_server import BUILD, ROOT

ENVIRONMENT = {**os.environ, "PATH": f"{BUILD}:{os.environ['PATH']}",
               "LSAN_OPTIONS": f"suppressions={ROOT}/tests/db/libconfig.supp:print_suppressions=0"}
START = "systemctl start postgresql@15-main.service"
DATABASE = f'database = {{\n    kind = "postgresql";\n    start = "{START}";\n}};\n'
SPELLINGS = {
    "comments": DATABASE.replace("{\n", '{\n// kind = "mariadb";\n/* start = "systemctl start postgresql@14-old";\n}; */\n'),
    "comment behind a line": DATABASE.replace("{\n", '{ # kind = "mysql";\n'),
    "one line": 'cluster = "shop"; ' + DATABASE.replace("\n", " "),
    "split": DATABASE.replace(" = ", "\n:\n").replace("start postgresql@", 'start " "postgresql@'),
    "Windows": "\xef\xbb\xbf# caf\xe9\r\n" + DATABASE.replace("\n", "\r\n"),
    "another group's key": 'vip = { kind = "mysql"; };\n' + DATABASE,
    "a mistake above": 'cluster = shop;\n// database = { kind = "mariadb"; };\n' + DATABASE,
    "an open quote above": 'cluster = "shop;\n' + DATABASE,
    "an open group above": 'vip = { address = "192.0.2.10";\n' + DATABASE,
    "a mistake below": DATABASE + "nodes = (",
}


def get(path, key):
    return subprocess.run(["mha4rdb-agent", "-c", str(path), "-g", key], env=ENVIRONMENT, capture_output=True, text=True, errors="replace")


def generated(tmp_path, text):
    """The units that the generators put under the agent of a member with that file."""
    for folder in ("etc/mha4rdb", "run", "libexec", "output"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "etc/mha4rdb/agent.conf").write_bytes(text.encode("latin-1"))
    (tmp_path / "run/mha4rdb-member").touch()
    (tmp_path / "libexec/mha4rdb").symlink_to(os.path.join(ROOT, "packaging/libexec"))
    subprocess.run(["unshare", "--mount", "sh", "-ec", 'mount --bind libexec /usr/libexec; mount --bind run /run; mount --bind etc /etc\n'
                    'for generator in "$0"/packaging/systemd/*generator; do sh "$generator" "$PWD/output"; done', ROOT],
                   cwd=tmp_path, env={**ENVIRONMENT, "LC_ALL": "C.UTF-8"}, check=True)
    return set(os.listdir(tmp_path / "output"))


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_the_generators_find_the_servers_unit(tmp_path, spelling):
    assert generated(tmp_path, SPELLINGS[spelling]) == {"postgresql@15-main.service.d"}


@pytest.mark.parametrize("text", ['database = {\n/*\nkind = "postgresql";\n*/\nkind = "mariadb"; };', "\0"])
def test_mariadb_stays_under_its_agent(tmp_path, text):
    assert "mariadb.service.d" in generated(tmp_path, text)


def test_the_agent_prints_a_value(tmp_path):
    """It needs no other setting for that, and no file of a secret."""
    path = tmp_path / "agent.conf"
    path.write_text('key_file = "/nowhere"; database = { stop = "say \\"no\\""; port = 5432; replication_tls = true; };')
    assert [get(path, "database." + key).stdout for key in ("stop", "port", "replication_tls")] == ['say "no"\n', "5432\n", "true\n"]
    assert [(done.returncode, done.stdout) for done in (get(path, "data_dir"), get(path, "database"))] == [(1, "")] * 2
    assert get(tmp_path / "none", "data_dir").returncode == 2
    path.write_text('data_dir = "/srv"; database = { port = 5432; user = root; };')
    done = get(path, "data_dir")
    assert (done.returncode, done.stdout) == (0, "/srv\n") and "agent.conf:1: syntax error" in done.stderr
    assert [get(path, key).returncode for key in ("database.user", "port", "database.data_dir")] == [2, 2, 2]


@pytest.mark.parametrize("program, status", [("mysqld", -signal.SIGKILL), ("mariadbd", -signal.SIGTERM)])
def test_a_stop_without_a_configuration_that_can_be_read(tmp_path, program, status):
    """A clean shutdown of MySQL would tell waiting clients "committed"; one of MariaDB does not."""
    (tmp_path / "agent.conf").write_bytes(b"\0")
    (tmp_path / program).write_bytes(pathlib.Path("/bin/sleep").read_bytes())
    (tmp_path / program).chmod(0o755)
    with subprocess.Popen([tmp_path / program, "60"]) as server:
        try:
            subprocess.run([os.path.join(ROOT, "packaging/libexec/mysqld-stop"), tmp_path / "agent.conf"],
                           env={**ENVIRONMENT, "MAINPID": str(server.pid)}, check=True)
        finally:
            server.terminate()
    assert server.returncode == status


def test_a_cloned_file_in_a_folder_with_a_latin_1_name_stays(tmp_path):
    (tmp_path / "#clone").mkdir()
    (tmp_path / "#clone/#replace_files").write_bytes(b"/srv/caf\xe9/mysql.ibd\n")
    (tmp_path / "mysql.ibd.#clone").touch()
    subprocess.run([os.path.join(ROOT, "packaging/libexec/mysqld-before-start"), "--defaults-file=/dev/null", f"--datadir={tmp_path}",
                    f"--socket={tmp_path}/socket"], env={**ENVIRONMENT, "LC_ALL": "C.UTF-8"}, check=True)
    assert (tmp_path / "mysql.ibd.#clone").exists()


def test_every_script_matches_bytes():
    """In a UTF-8 locale grep drops a line with a Latin-1 byte, and a dot of sed's does not match one."""
    for path in glob.glob(os.path.join(ROOT, "packaging/libexec/*")) + glob.glob(os.path.join(ROOT, "packaging/systemd/*generator")):
        text = re.sub(r"(?m)^\s*#.*", "", pathlib.Path(path).read_text())
        assert "\nexport LC_ALL=C" in text or not re.search(r"(?<!LC_ALL=C )\b(grep|sed|awk|sort) ", text), path
