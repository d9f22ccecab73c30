"""Fixtures for tests on a real Kubernetes.

    kube      kubebed/kubernetes.py: the one that MHA_KUBE names, or else one started for this run
    space     kubebed/space.py: the test's own namespace, with its own operator
    engine    runs the test on mariadb, mysql and postgresql

    def test_something(space, engine):
        db = space.start(engine, replicas=3)    # kubebed/database.py: healthy, with a client writing through the Service
        db.kill_server(db.primary())
        db.verify()                             # healthy again, and every pod has every acknowledged row

A failed test leaves its objects, Events and pod logs in build/kube/failed/. MHA_KEEP=1 also leaves its namespace.
"""

import contextlib
import os
import re

import pytest

from kubebed import ENGINES, REPOSITORY, end_on_signals
from kubebed.kubernetes import running
from kubebed.space import Space


def pytest_configure(config):
    config.addinivalue_line("markers", "full: too long for `make check`")
    config.addinivalue_line("markers", "disruptive: disturbs nodes or the API server, so nothing else may use that Kubernetes meanwhile")


@pytest.fixture(scope="session")
def kube():
    with contextlib.suppress(ValueError):  # a worker of pytest-xdist may run its tests outside the main thread
        end_on_signals()
    with running() as kubernetes:
        yield kubernetes


@pytest.fixture
def space(kube):
    with Space(kube) as made:
        made.install_operator()
        yield made


@pytest.fixture(params=ENGINES)
def engine(request):
    return request.param


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.when == "call" and report.failed and "space" in item.funcargs:
        space = item.funcargs["space"]
        space.keep = bool(os.environ.get("MHA_KEEP"))
        folder = os.path.join(REPOSITORY, "build/kube/failed", re.sub(r"\W+", "-", item.name).strip("-"))
        report.sections.append(("namespace " + space.name, space.save(folder)))
