"""Mistakes in the option files of a MariaDB or MySQL server that goes on running. The server itself is the judge: what `check` names keeps it
from starting, and what it passes over does not."""

import contextlib
import os
import re

import pytest
from dbworker import cures
from test_cures import named

pytestmark = pytest.mark.kinds("mariadb", "mysql")

FINDING, UNTRIED = "configuration-error", "option-files-not-checked"
# A line, and what the finding is to say.
MISTAKES = [
    ("max_conections = 100", "max_conections"),
    ("skip-name-resolv-ing", "skip_name_resolv_ing"),
    ("innodb_bufer_pool_size = 1G", "innodb_bufer_pool_size"),
    ("slow_query_logfile = /secret/slow.log", "slow_query_logfile"),
    ("max_connections = secret", "max_connections"),
    ("innodb_flush_method = secret", "innodb_flush_method"),
    ("[mysqld", "Wrong group definition"),
    ("!includedir /nonexistent", "/nonexistent"),
]
HARMLESS = """loose_no_such_option = 1
loose-skip-nothing
max-connections = 100
sql_mode = ''
init_connect = "SET @a = 'b \\\\ c' -- a comment"
report_host = "a#b"
[other]
anything = 1
[mysqld]
"""


class Options:
    """A server that has been started with an option file of this test's, and its worker."""

    def __init__(self, server):
        program, first = server.program()
        self.server, self.path, self.worker = server, os.path.join(server.dir, "my.cnf"), None
        self.first = "" if first == "--no-defaults" else "!include %s\n" % first.partition("=")[2]
        self.write("")
        server.program = lambda: [program, "--defaults-file=" + self.path]
        server.start()

    def write(self, lines):
        with open(self.path, "w") as f:
            f.write("%s[mysqld]\nlog_error = %s/error.log\n%s\n" % (self.first, self.server.dir, lines))

    def found(self, **request):
        return named(self.worker, FINDING, **request)

    def starts(self):
        self.server.stop()
        with contextlib.suppress(RuntimeError):
            return bool(self.server.start())
        return False


@pytest.fixture
def options(make_server, make_worker):
    made = Options(make_server(1, start=False))
    made.worker = make_worker(made.server)
    made.worker.up()
    return made


@cures("configuration-error")
def test_each_mistake_is_named(options):
    assert options.found() == named(options.worker, UNTRIED) == []
    for line, said in MISTAKES:
        options.write(HARMLESS + line)
        [finding] = options.found()
        assert finding["fatal"] and said in finding["problem"] and "secret" not in str(finding), finding
    assert options.found(switchover=True) == [finding]
    options.write(HARMLESS + MISTAKES[0][0])
    name = re.match(r"correct (\w+) in the server's option files, or take it out", options.found()[0]["remedy"])[1]
    options.write(re.sub(r"(?m)^%s .*" % name, "", HARMLESS + MISTAKES[0][0]))
    assert options.found() == options.found(switchover=True) == []


@pytest.mark.full
def test_a_mistake_does_not_bar_leaving_the_server(options):
    options.worker.open(3)
    options.write(MISTAKES[0][0])
    assert [finding["fatal"] for finding in options.found(switchover=True) + options.found()] == [False, True]


@pytest.mark.full
def test_what_is_no_mistake(options):
    options.write(HARMLESS)
    assert options.found() == named(options.worker, UNTRIED) == [] and options.starts()


@pytest.mark.full
@cures("option-files-not-checked")
def test_files_that_cannot_be_tried(options):
    os.rename(options.path, options.path + ".away")
    [finding] = named(options.worker, UNTRIED)
    assert not finding["fatal"] and options.path in finding["problem"], finding
    assert not options.worker.fresh()["would_not_start"]
    os.rename(options.path + ".away", options.path)
    assert named(options.worker, UNTRIED) == []


@pytest.mark.full
@pytest.mark.kinds("mysql")  # MariaDB's come in a package with a service
def test_the_options_of_plugins(options):
    """Of one that was installed by a statement, and of one that the next start is to load."""
    lines = "validate_password_length = 1\n"
    options.write(lines)
    assert options.found()
    with options.server.unlocked() as cursor:
        cursor.execute("SET sql_log_bin = 0")
        cursor.execute("INSTALL PLUGIN validate_password SONAME 'validate_password.so'")
    assert options.found() == []
    options.write(lines + "plugin_load_add = connection_control.so\nconnection_control_max_connection_delay = 2000")
    assert options.found() == [] and options.starts()


@pytest.mark.full
def test_the_server_agrees(make_server):
    options = Options(make_server(1, start=False))
    options.server.stop()
    for line, _said in MISTAKES:
        options.write(line)
        with pytest.raises(RuntimeError):
            options.server.start()
