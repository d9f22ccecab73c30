"""The kinds of servers, for conftest files: which of them a test is run on, and the data directory that each test's servers copy."""

import os
import zlib

import mariadb_server
import mysql_server
import postgresql_server
import pytest
import tiers

SERVERS = {"mariadb": mariadb_server, "mysql": mysql_server, "postgresql": postgresql_server}
BOTH = ("mariadb", "mysql")


def add_marker(config, otherwise):
    config.addinivalue_line("markers", f"kinds(*names): the kinds of servers that the test is for; otherwise {' and '.join(otherwise)}")
    config.addinivalue_line("markers", "full: too long for `make check`")
    config.addinivalue_line("markers", "quick: `make check` may run it, though its file is marked full")


def parametrize(metafunc, otherwise):
    if "kind" in metafunc.fixturenames and not any("kind" in m.args[0] for m in metafunc.definition.iter_markers("parametrize")):
        marker = metafunc.definition.get_closest_marker("kinds")
        kinds = marker.args if marker else otherwise
        turn = os.environ.get("MHA_TURN")  # `make check` tries one kind, and another one in the next turn
        if turn and tiers.id_of(metafunc.definition) not in tiers.CORE:
            kinds = [kinds[(zlib.crc32(metafunc.definition.name.encode()) + int(turn)) % len(kinds)]]
        metafunc.parametrize("kind", kinds)


def each_template():
    """For a fixture: by kind, each made when it is first needed."""
    made = {}

    def get(kind):
        if kind not in made:
            made[kind] = SERVERS[kind].Template()
        return made[kind]

    yield get
    for template in made.values():
        template.remove()


@pytest.fixture(scope="session")
def templates():
    yield from each_template()
