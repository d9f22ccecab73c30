"""The fixture `hosts` (hosts.py). A failed test shows each host's status and journal."""

import contextlib

import pytest

from hosts import Hosts
from machines import end_on_signals


def pytest_configure(config):
    config.addinivalue_line("markers", "full: too long for `make check`")


@pytest.fixture
def hosts():
    with contextlib.suppress(ValueError):  # a worker of pytest-xdist may run its tests outside the main thread
        end_on_signals()
    made = Hosts()
    yield made
    made.end()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.when == "call" and report.failed and "hosts" in item.funcargs:
        report.sections.append(("hosts", item.funcargs["hosts"].describe()))
