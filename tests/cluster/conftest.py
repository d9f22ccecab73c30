"""Each test has hosts, a bridge and servers of its own; nothing is shared, so they may run side by side."""

import os
import sys

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import scenario  # noqa: E402
import standstill  # noqa: E402
import tiers  # noqa: E402
from bed import cluster as clusters  # noqa: E402
from bed import host as hosts  # noqa: E402

VARIANT = os.environ.get("MHA_VARIANT", "san")
CLUSTERS = pytest.StashKey()


@pytest.fixture
def run(request):
    name = request.node.name[:24].translate({ord(c): "-" for c in "[]/ _."})
    with hosts.Run(VARIANT, name) as r:
        yield r
        if os.environ.get("MHA_KEEP_LOGS"):
            r.keep = True


@pytest.fixture
def make_cluster(request, run):
    """A function that makes the cluster; a sanitizer's report fails the test, whatever else it looked at."""
    made = request.node.stash[CLUSTERS] = []

    def make(cluster_class=clusters.Cluster, **options):
        made.append(cluster_class(run, **options))
        # In another slice it would be repeated on the other series of a server that it never starts, and on none of its own.
        name = tiers.slice_of(tiers.id_of(request.node))
        assert not name.startswith("backup-") or name == "backup-" + made[0].kind, "give the test the parameter `kind`: it is in " + name
        return made[-1]

    yield make
    for cluster in made:
        reports = cluster.sanitizer_reports()
        assert not reports, "\n".join(reports)
        if cluster.trace:
            differences = cluster.differences()
            assert not differences, "\n".join(differences)
        if standstill.suspected(request.node):
            for disk in filter(None, (n.disk for n in cluster.data)):  # the test has failed before it could
                disk.thaw()
            harm = cluster.harm(rejoined=all(n.host.pid for n in cluster.data))
            assert not harm, "\n".join(harm)


@pytest.fixture
def cluster(request, make_cluster):
    """The cluster of a scenario's case; other tests make their own, or get one of MariaDB with two data nodes."""
    marker = request.node.get_closest_marker("scenario")
    return make_cluster(**scenario.cluster_options(marker, request.param) if marker else {})


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """A failed test tells what the cluster looked like."""
    outcome = yield
    report = outcome.get_result()
    if report.when == "call" and report.failed:
        for cluster in item.stash.get(CLUSTERS, []):
            try:
                report.sections.append(("cluster", cluster.describe()))
            except Exception as e:  # the description is a help, never a second failure
                report.sections.append(("cluster", "cannot be described: %r" % e))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Skipping is for those without root. As root, and so in CI, what cannot run has failed."""
    tiers.keep(config, items, scenario.picked)
    for item in items:
        told = scenario.properties(item)
        if told:
            item.user_properties.append(("scenario", told))
    if not hosts.single_user():
        return
    for item in items:
        if item.get_closest_marker("separate_users"):
            item.add_marker(pytest.mark.skip(reason="needs separate users; run as root"))


def pytest_configure(config):
    config.pluginmanager.register(standstill)
    config.addinivalue_line("markers", "separate_users: needs more than one user, which only root can have")
    config.addinivalue_line("markers", "scenario(number, title, without, options): one fault, on several kinds of clusters; see scenario.py")
    config.addinivalue_line("markers", "quick: `make check` may run it, though it is a scenario's case (scenario.py) or its file is marked full")
    config.addinivalue_line("markers", "full: no scenario, and too long for `make check`")
