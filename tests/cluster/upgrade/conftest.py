"""Clusters of earlier releases."""

import os
import sys

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from bed import server  # noqa: E402
from releases import packages  # noqa: E402
from scenario import FORMS  # noqa: E402


@pytest.fixture
def cluster_of(run, make_cluster, monkeypatch):
    """A function that makes a cluster of that release, on servers that were set up by its samples."""
    def make(release, kind="mariadb", form="2", **options):
        run.packages = packages(release)
        monkeypatch.setattr(server, "SAMPLES", run.packages.samples)
        # an old program's trace is not held against today's code
        return make_cluster(kind=kind, trace=False, **{**FORMS[form], **options})
    return make
