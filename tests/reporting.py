"""A pytest plugin (-p reporting): a failure is told when it happens, as a run may take hours or be cut short; and as root, and so in
continuous integration, a skipped test has failed.

Skipping is for those without root, whose user namespace has a single user.

Where MHA_RESULTS names a file, each test adds a line of JSON to it as it ends: id, outcome, seconds, scenario, and why it failed.
"""

import json
import os

import pytest


def cause_of(report):
    return str(getattr(report.longrepr, "reprcrash", None) or report.longreprtext)


class AtOnce:
    def __init__(self, reporter):
        self.reporter = reporter

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.reporter.write_line("\n%s: %s" % (report.nodeid, cause_of(report)), red=True)


class Results:
    def __init__(self, path):
        self.path, self.running = path, {}

    def pytest_runtest_logreport(self, report):
        test = self.running.setdefault(report.nodeid, {"id": report.nodeid, "outcome": "passed", "seconds": 0})
        test["seconds"] = round(test["seconds"] + report.duration, 2)
        test["scenario"] = dict(report.user_properties).get("scenario")
        if not report.passed and test["outcome"] != "failed":
            test["outcome"], test["why"] = report.outcome, cause_of(report)
        if report.when not in ("setup", "call"):  # the teardown, or the crash of a worker
            with open(self.path, "a") as f:
                print(json.dumps(self.running.pop(report.nodeid)), file=f)


def pytest_sessionstart(session):
    path = os.environ.pop("MHA_RESULTS", None)  # not for a pytest that a test starts
    if path and not hasattr(session.config, "workerinput"):
        session.config.pluginmanager.register(Results(path))
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if reporter:
        session.config.pluginmanager.register(AtOnce(reporter))


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session):
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    with open("/proc/self/uid_map") as f:
        single_user = all(int(line.split()[2]) == 1 for line in f)
    if not single_user and reporter and reporter.stats.get("skipped"):
        reporter.write_line("reporting: tests were skipped though root runs them", red=True)
        session.exitstatus = 1
