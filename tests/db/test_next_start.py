"""Findings about the next start of a MariaDB or MySQL server go by its option files, as `mhactl setup` may have taken it over while it ran."""

import re

import pytest
from test_cures import named
from test_option_files import Options

pytestmark = [pytest.mark.kinds("mariadb", "mysql"), pytest.mark.full]

CLOSED = {"mariadb": "read_only = 1\nskip-slave-start\n", "mysql": "super_read_only = ON\nread_only = ON\nskip-replica-start\n"}


@pytest.fixture
def start_open(make_server, make_worker):
    def start(*arguments):
        server = make_server(1, "--performance-schema=ON", *arguments, start=False)
        server.OPTIONS = [option for option in server.OPTIONS if not re.search("read-only|skip-.*-start", option)]
        options = Options(server)
        options.worker = make_worker(server)
        options.worker.up()
        return options
    return start


def about_start(options, **request):
    return [f["name"] for f in options.worker.ask("check", 30, **request).get("findings", []) if re.search("read_only|skip_.*_start", f["subject"])]


def test_files_that_close_it(start_open, kind):
    options = start_open()
    assert "boots-writable" in about_start(options)
    options.write(CLOSED[kind])
    assert about_start(options) == about_start(options, regular=True) == []
    for line in ("loose-read-only = 0", "init_file = /dev/null"):
        options.write(CLOSED[kind] + line)
        assert "boots-writable" in about_start(options), line
    if kind == "mysql":
        options.write(CLOSED[kind])
        options.server.query("SET PERSIST_ONLY super_read_only = OFF")
        assert "boots-writable" in about_start(options)


def test_the_command_line_prevails(start_open, kind):
    options = start_open("--read-only=0", "--wait-timeout=5000")
    options.write(CLOSED[kind] + "wait_timeout = 6000\nmax_allowed_packet = 100M")
    assert about_start(options) == ["boots-writable"]
    [pending] = named(options.worker, "restart-pending")
    assert pending["problem"].endswith(": max_allowed_packet")


def test_files_that_have_gone(start_open, make_worker, kind):
    options = start_open("--init-connect=SET @secret = 1")
    options.worker.end()
    options.write(CLOSED[kind])
    assert options.starts()
    options.worker = make_worker(options.server)
    options.worker.up()
    assert about_start(options) == []
    options.write("")
    assert about_start(options) == ["boots-writable"]
    options.write(CLOSED[kind] + "ssl_cert = /nonexistent/server.pem")
    reply = options.worker.ask("check", 30)
    assert "init_connect=set\n" in reply["settings"]
    [finding] = [f for f in reply["findings"] if "/nonexistent/server.pem" in f["problem"]]
    options.write(CLOSED[kind])
    assert not named(options.worker, finding["name"])
    options.write(CLOSED[kind] + "ssl_cert = /nonexistent/server.pem")
    assert options.starts() != ("would not start" in finding["problem"])
