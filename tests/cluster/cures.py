"""A remedy that `mhactl check` prints is carried out as it stands: the harm is done, found and cured, and the cluster is better than it was: the
finding is gone, no other one has come, all replicate, and writes go on."""

import contextlib
import json

import remedies
import remedies_hosts  # noqa: F401
from bed import wire
from bed.host import BedError, wait_for
from bed.paste import Operator


def look(cluster, asked):
    """The findings by name, node and subject. An agent that has just been started is asked again."""
    def answer():
        result = cluster.mhactl("-o", "json", "check", node=asked)
        return result.stdout if result.returncode in (0, 1) else None
    return {(f["name"], f["node"], f["subject"]): f for f in json.loads(wait_for("%s answers" % asked.name, answer, 20))["findings"]}


def expect_better(cluster, asked, before, cured):
    """None of `cured` is left, and there is nothing that was not there before."""
    def left():
        return ["%(node)s %(name)s: %(problem)s" % f for key, f in look(cluster, asked).items() if key in cured or key not in before]

    with contextlib.suppress(BedError):
        wait_for("it is cured, with nothing new", lambda: not left(), 60, 0.5)
    assert left() == []
    cluster.wait_in_sync(60)
    cluster.wait_acknowledged(wire.now_ns())


def cure(cluster, name, asked=None, act=None):
    """`asked`, `act`: in place of those of its Harm."""
    harm, primary = remedies.HARM[name], cluster.primary()
    replica = cluster.other(primary)
    asked = {"primary": primary, "replica": replica}[asked or harm.asked]
    before = look(cluster, asked)
    node = (act or harm.act)(cluster, primary, replica) or replica
    where = None if harm.of_cluster else node.name
    found = wait_for("%s of %s is found" % (name, where), lambda: [
        (key, f) for key, f in look(cluster, asked).items() if key[:2] == (name, where)], 60, 0.5)
    for _key, finding in found:
        print("%s: %s\n    %s" % (name, finding["problem"], finding["remedy"]))
        if harm.mend:
            harm.mend(cluster, asked, finding)
        else:
            Operator(cluster, asked).carry_out(finding)
    expect_better(cluster, asked, before, [key for key, _ in found])


def cure_all(cluster, names):
    cluster.begin()
    for name in names:
        cure(cluster, name)
    problems = cluster.judge()
    assert not problems, "\n".join(problems)
