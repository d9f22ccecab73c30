"""Each remedy that `mhactl check` prints is carried out as it stands, on real servers, and leaves the cluster better than it was: the finding is
gone, no other one has come, all replicate, and writes go on."""

import os

import pytest

import remedies
from bed.host import REPOSITORY, wait_for
from bed.paste import Operator
from cures import cure, cure_all, expect_better, look
from steps import hand_over

KINDS = ["mariadb", "mysql"]


def names(kind, quick=None):
    return [name for name, harm in remedies.HARM.items() if kind in harm.kinds and quick in (None, harm.quick)]


def test_remedies(make_cluster):
    """One of each kind: a statement, a line of a file, commands. Those of MySQL that are its own are in test_settings."""
    cure_all(make_cluster(), names("mariadb", quick=True))


@pytest.mark.full
@pytest.mark.parametrize("part", range(3))
@pytest.mark.parametrize("kind", KINDS)
def test_further_remedies(make_cluster, kind, part):
    """Each third of them on a cluster of its own."""
    cure_all(make_cluster(kind=kind), (names(kind, quick=False) if kind == "mariadb" else names(kind))[part::3])


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_server_that_lost_its_log(make_cluster, kind):
    cluster = make_cluster(kind=kind, rejoin="manual")
    cluster.begin()
    cure(cluster, "server-down")
    assert cluster.judge() == []


def down(cluster, node):
    """What is found of its server, once it is known what it lost."""
    return wait_for("%s's loss is found" % node.name, lambda: [
        f for (name, where, _), f in look(cluster, node).items()
        if name == "server-down" and where == node.name and "was removed" in f["problem"]], 60, 0.5)[0]


@pytest.mark.full
def test_a_lost_log_while_the_server_is_needed(make_cluster):
    """Without its log and the index it starts, but can lack what it had acknowledged: not before another one has all of that."""
    cluster = make_cluster(kind="mysql", rejoin="manual")
    primary = cluster.begin()
    replica = cluster.other(primary)
    before = look(cluster, replica)
    primary.power_off()
    os.unlink(replica.server.binlogs()[-1])
    replica.host.kill("database")
    assert "remove nothing here" in down(cluster, replica)["remedy"]
    primary.power_on()
    finding = wait_for("it may start without its log", lambda: [
        f for f in [down(cluster, replica)] if "remove that index file" in f["remedy"]], 60, 0.5)[0]
    Operator(cluster, replica).carry_out(finding)
    expect_better(cluster, replica, before, [("server-down", replica.name, finding["subject"])])
    assert cluster.judge() == []


@pytest.mark.parametrize("kind", [pytest.param(k, marks=[pytest.mark.full] if k == "mariadb" else []) for k in KINDS])
def test_settings(make_cluster, kind):
    """All that can be wrong in a server's settings is so at once on a replica; afterwards that one can be the primary, and the other
    one follow it."""
    cluster = make_cluster(kind=kind)
    primary = cluster.begin()
    replica = cluster.other(primary)
    before = look(cluster, primary)
    wrong = {("setting", name): text for name, text in remedies.SETTINGS[kind].items() if text}
    for name, text in remedies.OPTIONS[kind].items():
        wrong[name, None] = text if text.startswith("SET ") else "[mysqld] " + text
    operator = Operator(cluster, primary)
    for text in wrong.values():
        if text.startswith("[mysqld] "):
            operator.configure_server(replica, text)
    replica.host.stop("database")
    wait_for("it is there again", replica.server.answers, 60)
    for text in wrong.values():
        if text.startswith("SET "):
            replica.server.query(text)

    def missing():
        found = look(cluster, primary)
        return {w for w in wrong if not any(key[0] == w[0] and w[1] in (None, key[2]) for key in found)}

    wait_for("all are found but %s" % missing(), lambda: not missing(), 30, 0.5)
    wait_for("its data is in doubt", lambda: ("data-in-doubt", replica.name, "data") in look(cluster, primary), 30, 0.5)
    found = {key: f for key, f in look(cluster, primary).items() if key not in before}
    for finding in found.values():
        print("%(subject)s: %(problem)s\n    %(remedy)s" % finding)
        if finding["name"] in {name for name, _ in wrong}:  # others follow from these
            operator.carry_out(finding, restart=False)
    operator.restart_servers(in_sync=False)
    operator.carry_out(found["data-in-doubt", replica.name, "data"])
    expect_better(cluster, primary, before, found)
    for node in (replica, primary):
        hand_over(cluster, node, primary)
    assert cluster.judge() == []


def test_every_remedy_is_tried():
    """A new finding takes an entry in remedies.py."""
    tried = set(remedies.HARM) | set(remedies.ELSEWHERE) | remedies.cured_on_single_servers() | {"setting"}
    tried |= {name for options in remedies.OPTIONS.values() for name in options}
    assert set(remedies.known_findings()) - remedies.findings_without_remedy() == tried
    for kind, settings in remedies.SETTINGS.items():
        assert remedies.wanted_variables(kind) == list(settings)
        assert [name for name, harm in settings.items() if not harm] == list(remedies.settings_of_single_servers()[kind])
    for name, test in remedies.ELSEWHERE.items():
        file, function = test.split("::")
        with open(os.path.join(REPOSITORY, "tests", file)) as f:
            assert "%s(" % function in f.read(), "%s: %s is not there" % (name, test)
