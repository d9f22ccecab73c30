"""Scripts around an earlier release's `mhactl`: verbs, options, exit codes and names in JSON stay, whichever versions meet."""

import collections
import contextlib
import glob
import json
import os

import pytest

from bed.host import REPOSITORY, BedError, wait_for
from releases import EACH_RELEASE, RELEASES, TODAY, Running, packages

# With {primary} and {replica}; all of them leave the cluster as it is.
QUESTIONS = (
    "status", "status --confirmed", "status --cluster shop", "status --cluster other", "--timeout 3000 status", "history",
    "check", "version", "member list", "member list --cluster shop",
    "switchover --check", "switchover --check --to {replica}", "switchover --check --to {primary}", "switchover --to {primary}",
    "switchover --to nobody", "failover --to {replica}", "failover --to {replica} --accept-data-loss",
    "rebuild --node nobody", "rebuild --node {primary}", "rebuild --node {replica} --cancel", "init --primary {replica}",
    "member add nobody", "member remove nobody", "member replace nobody", "pause --length 1000", "resume",
    "key generate -o {key}", "key generate", "", "nothing", "status --nothing", "pause --length never", "switchover --to",
    "-V", "--help")
DOCUMENTED = {"status": 0, "switchover --to {primary}": 1, "failover --to {replica}": 1, "key generate -o {key}": 2, "nothing": 2}
# Wrong results that a later release corrected: the exit status on a database host then, and since.
CORRECTED = {("e9840e4", "status --cluster other"): (0, 1)}


def names(value, path="", found=None):
    """path -> the types that stand there."""
    found = collections.defaultdict(set) if found is None else found
    found[path].add("number" if type(value) in (int, float) else type(value).__name__)
    if isinstance(value, dict):
        for name, inner in value.items():
            names(inner, "%s.%s" % (path, name), found)
    elif isinstance(value, list):
        for inner in value:
            names(inner, path + "[]", found)
    return found


def missing(old, new):
    """What a script finds in the one and not in the other. null stands for what is not known, or not so now."""
    old, new = names(old), names(new)
    return [path for path, types in old.items()
            if path not in new or types - new[path] - {"NoneType"} and new[path] != {"NoneType"}]


def steady(differences):
    """Those that stay: between two questions the cluster may have gone on."""
    with contextlib.suppress(BedError):
        wait_for("both say the same", lambda: not differences(), 5, 0.2)
        return []
    return differences()


def ask(version, node, question, **words):
    """That version's `mhactl`: its exit status, and what it prints as JSON if it does."""
    program = node.host.run.copy(os.path.join(version.build, "mhactl"), version.name)
    result = node.host.run_command(program, "-s", node.control, "-o", "json", *question.format(**words).split(), timeout=30)
    if question.startswith("pause"):
        node.host.run_command(program, "-s", node.control, "resume", timeout=30)
    try:
        return result.returncode, json.loads(result.stdout)
    except ValueError:
        return result.returncode, None


@pytest.mark.full
@pytest.mark.parametrize("release", RELEASES)
def test_both_versions_answer_alike(cluster_of, release):
    """On a host with old programs, and on one with today's, of the same cluster."""
    cluster = cluster_of(release)
    primary = cluster.begin(writer=False)
    replica = cluster.other(primary)
    replica.host.install(TODAY)
    Running(cluster).restart(replica)
    words = {"primary": primary.name, "replica": replica.name, "key": os.path.join(cluster.run.dir, "cluster.key")}

    def differences(node, question):
        (old_status, old), (new_status, new) = (ask(version, node, question, **words) for version in (packages(release), TODAY))
        if node in cluster.data and (release, question) in CORRECTED:
            return [] if (old_status, new_status) == CORRECTED[release, question] else ["exit status %d, and now %d" % (old_status, new_status)]
        if old_status != new_status or node in cluster.data and old_status != DOCUMENTED.get(question, old_status):
            return ["exit status %d, and now %d" % (old_status, new_status)]
        return missing(old, new)

    problems = {(node.name, question): steady(lambda: differences(node, question))
                for node in (primary, replica, cluster.arbiter) for question in QUESTIONS}
    assert {which: found for which, found in problems.items() if found} == {}
    for version, target in ((packages(release), replica), (TODAY, primary)):  # the primary's host asks
        status, answer = ask(version, cluster.other(target), "switchover --to " + target.name)
        assert status == 0, answer
        assert cluster.wait_primary(10) is target
        cluster.wait_in_sync(60)
    replica.host.stop("agent")
    assert [ask(v, replica, "status")[0] for v in (packages(release), TODAY)] == [3, 3]


@pytest.mark.parametrize("release", EACH_RELEASE)
def test_names_in_json(release):
    """In the examples that the unit tests hold `mhactl` against: each name of the release's is still there."""
    def example(tree, name):
        with open(os.path.join(tree, "tests/unit/client_golden", name)) as f:
            return json.load(f)

    examples = [os.path.basename(p) for p in glob.glob(packages(release).tree + "/tests/unit/client_golden/*.json")]
    assert "busy.json" in examples
    for name in examples:
        assert missing(example(packages(release).tree, name), example(REPOSITORY, name)) == [], name
