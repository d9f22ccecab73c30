"""`mhactl setup` and `join` as a script uses them."""

import json
import re

from hosts import join_line
from machines import VIP, wait_for

SETUP = "mhactl setup --cluster shop --vip " + VIP
UNKNOWN_CODE = "04hm-asw9-nf6y-zzpw-qac7-cn1j-208s"


def outcome(host, line, status=0):
    """All of standard output must be one object."""
    said = host.try_("sh", "-c", "%s -o json 2>/root/said; echo $? >/root/status" % line).stdout
    assert int(host.read("/root/status")) == status, host.read("/root/said")
    assert not re.search(r"--code \w{4}-", said + host.read("/root/said"))
    answer = json.loads(said)
    assert answer["changed"] == bool(answer["steps"]) and bool(answer["error"]) == bool(status), answer
    assert answer["dry_run"] == ("--dry-run" in line)
    return answer


def test_changed_is_what_happened(hosts):
    db1, db2, arb = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb"), hosts.add("arb")
    refused = outcome(db1, "mhactl setup --cluster 'a b' --vip " + VIP, 2)
    assert not refused["changed"] and "names consist of" in refused["error"]
    assert outcome(db1, SETUP + " --dry-run")["steps"] == outcome(db1, SETUP)["steps"] != []

    joins = {db2: "mhactl join " + db1.address, arb: "mhactl join %s --arbiter" % db1.address}
    for host, join in joins.items():
        assert "--code is missing" in outcome(host, join, 2)["error"]
        assert "/root/code: No such file" in outcome(host, join + " --code-file /root/code", 2)["error"]
        assert not outcome(host, "%s --code %s" % (join, UNKNOWN_CODE), 1)["changed"]
        invitation = db1.shell("mhactl invite" + ("" if host.server else " --arbiter"))
        host.write("/root/code", "\ufeff" + invitation.replace("\n", "\r\n"))
        assert outcome(host, join + " --code-file /root/code --dry-run")["changed"]
        joined = outcome(host, join + " --code-file - </root/code")
        assert "become a member" in joined["steps"] and joined["cluster"] == "shop"
    hosts.wait_redundant()
    wait_for("all files name all members", lambda: all(
        '"arb"' in text and "joins" not in text for text in (host.shell("cat /etc/mha4rdb/*.conf") for host in hosts.all)), 30, 0.5)

    for host, join in joins.items():
        for rest in (" --code-file /root/code", " --code " + UNKNOWN_CODE, ""):
            assert outcome(host, join + rest + " --dry-run")["steps"] == outcome(host, join + rest)["steps"] == []
        assert "nothing was changed" in host.shell(join)
        assert "--code is missing" in outcome(host, join + " --node another", 2)["error"]
        assert "--code is missing" in outcome(host, join.replace(db1.address, "192.0.2.99"), 2)["error"]
    assert "db1 is serving" in db2.shell(SETUP)
    assert outcome(db2, SETUP) == {"changed": False, "steps": [], "dry_run": False, "error": None, "cluster": "shop", "primary": "db1"}

    arb.shell("systemctl disable mha4rdb-arbiter")
    assert outcome(arb, join_line(db1.shell("mhactl invite --arbiter")))["steps"] == ["mha4rdb-arbiter.service: start, now and at each boot"]
