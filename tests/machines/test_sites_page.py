"""docs/sites.md from top to bottom, as printed, while a client writes."""

import re
import signal

import pytest

import runbook
import systems
from machines import VIP, wait_for
from test_encryption import on_a_terminal
from test_networks import assert_checked
from test_sites_setup import FAR, FAR_VIP, NORTH, WEST, WEST_VIP, add

pytestmark = pytest.mark.full
PAGE = "docs/sites.md"
UNSENT = 42


def type_in(hosts, lines):
    screen = ""
    for prompt, command in lines:
        printed = hosts[prompt].shell(runbook.fill_in(command, screen))
        print("%s# %s\n%s" % (prompt, command, printed), flush=True)
        screen += printed
    return screen


def plug(hosts, host, *where):
    systems.sh("ip", "-n", hosts.switch, "link", "set", host.link, *where)


def wait_voters(host, names):
    wait_for("only %s vote" % names, lambda: sorted(node["name"] for node in host.status()["nodes"] if node["voter"]) == names.split(), 40, 0.5)


def assert_serves(hosts, address, *candidates):
    hosts.assert_nothing_lost()
    assert {vip: hosts.holder(vip) for vip in (VIP, WEST_VIP, FAR_VIP) if hosts.holder(vip)} in [{address: host.name} for host in candidates]


def lose_all_but(hosts, survivor):
    """With one acknowledged write that has not reached it."""
    primary, count = hosts.primary(), "SELECT COUNT(*) FROM writes"
    hosts.application.send_signal(signal.SIGSTOP)
    wait_for("it has all the others", lambda: survivor.sql(count, "shop") == primary.sql(count, "shop"), 20)
    plug(hosts, survivor, "nomaster")
    primary.sql("INSERT INTO writes VALUES (%d)" % UNSENT, "shop")
    for host in hosts.all:
        if host is not survivor:
            plug(hosts, host, "nomaster")
            host.power_off()
    plug(hosts, survivor, "master", "br0")
    hosts.application.send_signal(signal.SIGCONT)


def test_the_page_on_sites(hosts):
    page = runbook.runbooks(PAGE)
    db1, db2, arb = add(hosts, "db1", "mariadb", 11), add(hosts, "db2", "mariadb", 12), add(hosts, "arb", None, 13, NORTH)
    db3, db4, db5 = add(hosts, "db3", "mariadb", 14, WEST), add(hosts, "db4", "mariadb", 15, WEST), add(hosts, "db5", "mariadb", 16, FAR)
    db1.create_application()

    screen = type_in(hosts, page.pop("Set it up"))
    assert re.search("If east fails: (db3 or db4|db4 or db3) takes over, nothing is lost", screen) and "too old" not in screen
    assert_checked(db1)
    hosts.start_application(VIP, WEST_VIP, FAR_VIP)
    type_in(hosts, page.pop("What happens when"))
    assert_serves(hosts, WEST_VIP, db3, db4)

    type_in(hosts, page.pop("A distant site"))
    assert_checked(db1)
    there, back = page.pop("There and back")
    type_in(hosts, [there])
    assert_serves(hosts, FAR_VIP, db5)
    wait_voters(db5, "db5")
    type_in(hosts, [back])
    assert_serves(hosts, VIP, db1, db2)
    wait_voters(db5, "arb db1 db2 db3 db4")
    hosts.wait_redundant()

    lose_all_but(hosts, db5)
    wait_for("its status shows the loss", lambda: not db5.status()["quorum"], 30, 0.2)  # until then the command asks the old leader
    (prompt, takeover), = page.pop("The main site is lost")
    refused = on_a_terminal(hosts[prompt], takeover, "yes\\n")
    print(refused.stdout)
    assert refused.returncode == 1 and 'that is not "far"; nothing was done' in refused.stdout and not hosts.holder(FAR_VIP)
    done = on_a_terminal(hosts[prompt], takeover, "far\\n")
    print(done.stdout)
    assert done.returncode == 0 and "Type the name of the site, far" in done.stdout
    assert_serves(hosts, FAR_VIP, db5)

    for host in (db1, db2, arb, db3, db4):
        plug(hosts, host, "master", "br0")
        host.boot()
    status, (prompt, rebuild), *rest = page.pop("It returns")
    old = ["db1", "db2", "db3", "db4"]
    wait_for("the status names them", lambda: sorted(re.findall(r"mhactl rebuild --node (\w+)", hosts[status[0]].shell(status[1]))) == old, 90, 1)
    assert_serves(hosts, FAR_VIP, db5)
    type_in(hosts, [(prompt, rebuild.replace("db1", name)) for name in old] + rest)
    assert_serves(hosts, VIP, db1, db2)
    assert db1.sql("SELECT COUNT(*) FROM writes WHERE k = %d" % UNSENT, "shop") == "0"
    db1.shell("grep -w @1=%d /var/lib/mha4rdb/agent/set-aside/*/transactions.sql" % UNSENT)
    assert not page, "these sections were not typed"
