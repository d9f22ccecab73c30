"""A misspelt setting in the file of a server that runs on, behind all that the samples have: it shows before it costs the service."""

import pytest

from bed.host import wait_for
from steps import hand_over

TYPO = "max_conections = 100\n"


@pytest.mark.full
@pytest.mark.parametrize("kind", ("mariadb", "mysql", "postgresql"))
def test_a_misspelt_setting(make_cluster, kind):
    cluster = make_cluster(kind=kind, profile="wan")
    primary = cluster.begin(pace_ms=20)
    replica = cluster.other(primary)
    assert "option-files-not-checked" not in cluster.mhactl("-o", "json", "check", node=primary).stdout

    def status():
        return cluster.mhactl("status", "--redundant", node=primary)

    for node in (replica, primary):
        with open(node.server.config_file) as f:
            correct = f.read()
        node.server.configure(TYPO)
        if node is primary and kind != "postgresql":
            break  # only PostgreSQL is restarted when it hands over
        refused = cluster.mhactl("switchover", node=primary)
        assert refused.returncode == 1 and "max_conections" in refused.stdout + refused.stderr, refused
        assert cluster.primary() is primary
        if node is replica:
            wait_for("the status names it", lambda: (said := status()).returncode != 0 and "max_conections" in said.stdout, 60, 1)
        with open(node.server.config_file, "w") as f:
            f.write(correct)
        wait_for("the status is green again", lambda: status().returncode == 0, 60, 1)
    hand_over(cluster, replica, primary)
    assert cluster.judge() == []
