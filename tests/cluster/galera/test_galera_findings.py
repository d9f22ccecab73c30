"""`mhactl check` on a whole Galera cluster. The findings of one server are in tests/db/test_galera_check.py."""

import pytest

from bed.galera_cluster import FORMS
from bed.host import wait_for
from bed.paste import Operator
from cures import expect_better, look
from steps import rewrite

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def test_nodes_that_differ(make_cluster):
    cluster = make_cluster(**FORMS[2])
    writer = cluster.begin()
    other, = cluster.others(writer)
    assert look(cluster, writer) == {}
    assert cluster.mhactl("switchover", "--check", "--to", other.name, node=writer).returncode == 0
    other.server.query("SET GLOBAL wsrep_gtid_domain_id = 9, GLOBAL gtid_domain_id = 8")
    rewrite(other, 'kind = "galera";', 'kind = "galera";\n    several_writers = true;')
    other.host.stop("agent")
    other.host.start("agent")
    expected = {("settings-differ", other.name, name) for name in ("several_writers", "wsrep_gtid_domain_id")}
    found = wait_for("only these two are found", lambda: set(seen := look(cluster, writer)) == expected and seen, 60, 0.5)
    remedy = found["settings-differ", other.name, "several_writers"]["remedy"]
    rewrite(other, "several_writers = true;", remedy.split("   ")[0].removeprefix("in agent.conf, database: "))
    other.host.stop("agent")
    other.host.start("agent")
    Operator(cluster, writer).carry_out(found["settings-differ", other.name, "wsrep_gtid_domain_id"], restart=False)
    other.host.stop("database")
    cluster.wait_in_sync()
    expect_better(cluster, writer, {}, found)
