"""Mistakes in the files of a PostgreSQL server that goes on running. The server itself is the judge: `check` names a file if, and only if, the
server would not start with it."""

import contextlib
import glob
import os
import re
import subprocess

import pytest
from postgresql_server import HBA, REPLICATION_USER, program
from sql_server import SERVER_UID, give
from test_check_postgresql import Node, names

pytestmark = pytest.mark.kinds("postgresql")

FINDING = "configuration-error"
CONF, AUTO, RULES = "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf"
# The file, its new last line, and what the finding is to say.
MISTAKES = [
    (CONF, "log_conections = on", "log_conections"),
    (CONF, "work_mem 4 MB", "syntax error"),
    (AUTO, "work_mem = 'secret'", "work_mem"),
    (CONF, "shared_buffers = '8 bananas'", "shared_buffers"),
    (CONF, "include 'gone.conf'", "gone.conf"),
    (CONF, "shared_preload_libraries = 'plpgsql, pg_stat_statement'", "pg_stat_statement"),
    (RULES, "host all all 192.0.2.0/24 scram", "scram"),
    (CONF, "ssl = on", "server.crt"),
]
HARMLESS = [
    (CONF, "shared_buffers = 9MB"),  # waits for a restart
    (CONF, "work_mem = 'nonsense'\nwork_mem = 5MB"),
    (CONF, "Cluster_Name = 'one'\ncluster_name = ''"),
    (CONF, "default_text_search_config = 'public.of_another_database'"),
    (CONF, "some_extension.setting = 'anything'"),
    (CONF, "include_if_exists 'gone.conf'"),
    (CONF, """shared_preload_libraries = '$libdir/plpgsql, "pgoutput.so"'"""),
    (CONF, "ssl_cert_file = 'gone.crt'"),
    (RULES, "hostssl all all 192.0.2.0/24 md5"),  # never matches, since ssl is off
]


@pytest.fixture
def node(make_server, make_worker):
    server = make_server(1)
    made = Node(make_worker(server, kill=server.kill_command, replication_user=REPLICATION_USER))
    made.worker.up()
    return made


def lines(path):
    with open(path) as f:
        return f.readlines()


def take_out(path, number):
    kept = lines(path)
    del kept[number - 1]
    with open(path, "w") as f:
        f.writelines(kept)


def correct(finding):
    """As a person would who knows no better than to take the line out."""
    number, path = re.match(r"correct line (\d+) of (\S+)   ", finding["remedy"]).groups()
    take_out(path, int(number))


def starts(server):
    server.stop()
    with contextlib.suppress(AssertionError):
        return bool(server.start())
    return False


def test_each_mistake_is_named(node):
    """Before any reload, to the source of a switchover as well as to its target."""
    for file, line, said in MISTAKES:
        node.configure(line, file)
        found = node.find(FINDING)
        assert said in found[0]["problem"] and "secret" not in str(found) and all(f["fatal"] for f in found), found
        assert FINDING in names(node.look(switchover=True))
        if "ssl" in line:
            node.configure("ssl = off")
        else:
            correct(found[0])
        node.expect_nothing()
    node.worker.open(3)
    node.configure(MISTAKES[0][1])
    node.find(FINDING, switchover=True)


def test_what_is_no_mistake(node):
    for file, line in HARMLESS:
        node.configure(line, file)
        assert [f["name"] for f in node.look()] == ["restart-pending"], line  # since the first of them
    assert starts(node.server)
    node.worker.up()
    path = os.path.join(node.server.data, CONF)
    kept = [line for line in lines(path) if not line.startswith("max_connections")]
    with open(path, "w") as f:
        f.writelines(kept)
    [pending] = node.look()
    assert pending["name"] == "restart-pending" and "max_connections" in pending["problem"]


@pytest.mark.full
@pytest.mark.parametrize("file, line", [mistake[:2] for mistake in MISTAKES])
def test_the_server_agrees(make_server, file, line):
    server = make_server(1)
    with open(os.path.join(server.data, file), "a") as f:
        f.write(line + "\n")
    assert not starts(server)


@pytest.mark.full
def test_valid_values_with_which_it_would_not_start(node):
    """Too few huge pages (https://github.com/autobase-tech/autobase/issues/602), too little memory, and settings that do not go together."""
    path = os.path.join(node.server.data, CONF)
    correct_lines = lines(path)
    with open(program("postgres"), "rb") as f:  # no size is valid in a build with old kernel headers, such as conda-forge's
        sized = [] if b"must be 0 on this platform" in f.read() else [("huge_page_size = 1GB\nhuge_pages = true", "huge pages")]
    for line, said in (("shared_buffers = 7TB", "of memory"), ("superuser_reserved_connections = 9000", "max_connections"),
                       *sized, ("huge_pages = on\nshared_buffers = 7TB", "huge pages")):
        with open(path, "w") as f:
            f.writelines(correct_lines)
        node.expect_nothing()
        node.configure(line, CONF)
        [found] = node.find(FINDING)
        assert said in found["problem"] and found["fatal"] and f"{line.split()[0]} in line {len(correct_lines) + 1} of" in found["remedy"], found
        assert FINDING in names(node.look(switchover=True))
    assert not starts(node.server)


@pytest.mark.full
def test_a_certificate_in_the_data_directory_is_no_obstacle(node):
    """The trial of a start runs in another folder."""
    make_certificate(node.server)
    node.configure("ssl = on\nshared_buffers = 9MB", CONF)
    assert FINDING not in names(node.look())
    assert starts(node.server)


def test_rules_that_are_gone(node):
    path = os.path.join(node.server.data, RULES)
    for harm, also in ((lambda: os.truncate(path, 0), set()), (lambda: os.unlink(path), {"access-rules-unreadable"})):
        harm()
        found = node.look()
        assert names(found) == {FINDING} | also and RULES in found[0]["problem"]
        with open(path, "w") as f:
            f.write(HBA)
        node.expect_nothing()


def test_rules_that_cannot_be_compared(node):
    """The server would start without this file."""
    path = os.path.join(node.server.data, "pg_ident.conf")
    os.rename(path, path + ".old")
    [found] = node.look()
    assert (found["name"], found["subject"], found["fatal"]) == ("access-rules-unreadable", "pg_ident.conf", False) and path in found["remedy"]
    os.rename(path + ".old", path)
    node.expect_nothing()


def make_certificate(server, key="server.key"):
    subprocess.run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=n1 -keyout {key} -out server.crt".split(),
                   cwd=server.data, check=True, capture_output=True)
    give(os.path.join(server.data, key), SERVER_UID)


@pytest.mark.full
def test_a_renewal_that_went_wrong(node):
    server = node.server
    key = os.path.join(server.data, "server.key")
    node.configure("ssl = on")
    for harm, said in ((lambda: os.chmod(key, 0o644), "server.key"), (lambda: os.unlink(key), "server.key"),
                       (lambda: os.truncate(os.path.join(server.data, "server.crt"), 0), "server.crt"),
                       (lambda: make_certificate(server, "new.key"), "server.key")):
        make_certificate(server)
        os.chmod(key, 0o600)
        node.restart()
        node.expect_nothing()
        harm()
        [finding] = node.find(FINDING)
        assert said in finding["problem"]
        assert not starts(server)


@pytest.mark.full
def test_files_are_removed_under_a_quiet_primary(node):
    """Its sessions go on with those that they have open: https://github.com/patroni/patroni/issues/1429"""
    def remove(pattern):
        for path in glob.glob(os.path.join(node.server.data, pattern)):
            os.unlink(path)

    node.worker.open(3)
    node.server.query("CHECKPOINT")  # or that of the promotion would end the server
    remove("pg_wal/" + "?" * 24)
    node.server.query("CREATE TABLE made_again ()")  # the current segment, with zeros
    seen = node.worker.wait(lambda o: "removed from pg_wal" in o["trouble"], 15)
    assert seen["trouble_kind"] == "DB_TROUBLE_OTHER" and seen["open"], "a failover could lose commits now"
    node.server.query("SELECT pg_switch_wal()")
    node.server.query("CHECKPOINT")
    node.worker.wait(lambda o: not o["trouble"], 15)
    remove("global/pg_control")
    seen = node.worker.wait(lambda o: o["trouble_kind"] == "DB_TROUBLE_READ_ONLY_FILES", 15)  # so another node takes over, if one can
    assert "would not start again" in seen["trouble"] and seen["state"] == "DB_UP"
