"""A replica whose acknowledgements somebody has switched off returns to the sync set."""

import pytest

from bed.host import wait_for
from bed.server import REPLICATION_PASSWORD

pytestmark = pytest.mark.full


@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_acknowledgements_are_switched_off_by_hand(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan")
    primary = cluster.begin(pace_ms=20)
    replica = cluster.other(primary)
    for restarts in range(kind == "mysql", 2):  # MySQL's setting has no effect on a receiver that runs
        told = replica.host.log("agent").count("it sent no acknowledgements")
        replica.server.query("SET GLOBAL rpl_semi_sync_%s_enabled = 0" % replica.server.WORDS[1].lower())
        if restarts and kind == "mysql":  # without the password it would be refused, and restarted for that
            account = replica.server.replica()["user"], REPLICATION_PASSWORD
            replica.server.query("STOP REPLICA", "START REPLICA USER = '%s' PASSWORD = '%s'" % account)
        elif restarts:
            replica.server.follow_anew_by_hand()
        wait_for("it is told to follow again", lambda: replica.host.log("agent").count("it sent no acknowledgements") > told, 60)
        wait_for("they are switched on", lambda: replica.server.variable("rpl_semi_sync_%s_enabled" % replica.server.WORDS[1].lower()), 60)
        cluster.wait_in_sync(120)
    assert cluster.primary() is primary
    assert cluster.harm() == []
