"""The job queue without a database, by the commands that the documents print."""

import re

import runbook
from hosts import join_line
from machines import VIP, wait_for
from test_networks import refused

PAGE = "docs/jobs.md"


def add_bare(hosts, name, number):
    """With what apt recommends, as an operator would install it."""
    host = hosts.add(name, None, number, packages=False)
    host.add_repository()
    planned = host.shell("apt-get install -s --install-recommends mha4rdb")
    assert not re.search(r"(?m)^Inst (mariadb-server|mysql-server|postgresql(-\d+)?) ", planned)
    host.shell("apt-get install -q -y --no-install-recommends mha4rdb")
    return host


def type_commands(hosts, title):
    screen = ""
    for prompt, command in runbook.runbooks(PAGE)[title]:
        if "--code" in command:  # the first of its kind that setup printed
            printed = next(line for line in re.findall(r"mhactl join .*", screen) if line.split()[-1] == command.split()[-1])
            assert re.sub(r"--code \S+", "--code CODE", printed) == command
            command = printed
        screen += hosts[prompt].shell(command)
    print(screen)
    assert "database" not in screen.replace("--no-database", "")
    return screen


def test_three_commands(hosts):
    q1 = add_bare(hosts, "q1", 11)
    commands = runbook.runbooks(PAGE)["Without a database"]
    assert len(commands) == 3 and [line for line in runbook.runbooks("README.md")["Optional parts"] if line[0] == "q1"] == commands
    refused(q1, "mhactl setup --cluster shop --no-vip", "add --no-database")
    for options, why in (("--galera", "needs a database"), ("--allow 192.0.2.0/33", "takes networks"),
                         ("--reader-vip 192.0.2.9", "needs a database")):
        refused(q1, "mhactl setup --no-database " + options, why)
    q1.shell("mhactl setup --no-database --dry-run; test ! -e /etc/mha4rdb/agent.conf")

    assert "hello" in type_commands(hosts, "Without a database").split("-- cat")[-1]
    assert "nothing was changed" in q1.shell(commands[0][1])
    refused(q1, commands[0][1] + " --allow 192.0.2.0/24", "job on --allow")
    refused(q1, "mhactl certificate", "no database")
    refused(q1, "mhactl backup init /srv/backups", "no database")
    assert q1.shell("mhactl check; ls /etc/mha4rdb; ss -Hltn sport 8008").count("password") == 0

    assert '["127.0.0.1", "192.0.2.0/24"]' in q1.shell("mhactl job on --allow 192.0.2.0/24")
    wait_for("it serves again", lambda: not q1.try_("mhactl", "status").returncode, 60, 0.5)

    q1.shell("head -c 60000 /dev/urandom >/tmp/in; mhactl job put - </tmp/in")
    q1.shell("mhactl job work --until-empty -- cp /dev/stdin /tmp/out; cmp /tmp/in /tmp/out")
    q1.shell("mhactl job put --tube mail kept")
    q1.power_off()
    q1.boot()
    wait_for("it serves again", lambda: not q1.try_("mhactl", "status").returncode, 60, 0.5)
    assert "kept" in q1.shell(commands[2][1])
    assert "database" not in q1.shell("mhactl leave")
    assert not q1.shell("pgrep -l mha4rdb || :; systemctl -q --failed list-units 'mha4rdb*'")


def test_three_commands_with_two_addresses(hosts):
    q1 = add_bare(hosts, "q1", 11)
    q1.shell("ip link add docker0 type bridge; ip address add 198.51.100.1/24 dev docker0; ip link set docker0 up")
    screen = type_commands(hosts, "Without a database")
    assert "no other can ever join" in " ".join(screen.split()) and "hello" in screen.split("-- cat")[-1]
    assert "nothing was changed" in q1.shell("mhactl setup --no-database")
    refused(q1, "mhactl invite", "--address")


def test_several_hosts(hosts):
    q1, q2, arb = add_bare(hosts, "q1", 11), add_bare(hosts, "q2", 12), hosts.add("arb")
    type_commands(hosts, "On several hosts")
    wait_for("the cluster is redundant", lambda: not q1.try_("mhactl", "status", "--redundant").returncode, 60, 0.5)
    q1.shell("for n in $(seq 20); do mhactl job put --tube mail $n,; done")
    assert hosts.holder(VIP) == "q1"
    q1.power_off()
    wait_for("the address has moved", lambda: hosts.holder(VIP) == "q2", 30)
    assert q2.shell("mhactl job work --tube mail --until-empty -- cat 2>/dev/null") == "".join("%d," % n for n in range(1, 21))
    q1.boot()
    wait_for("the cluster is redundant", lambda: not q2.try_("mhactl", "status", "--redundant").returncode, 60, 0.5)

    q2.shell("mhactl job put --tube mail last")
    assert "database" not in q2.shell("mhactl leave")
    wait_for("the address has moved", lambda: hosts.holder(VIP) == "q1", 30)
    assert "last" in q1.shell("mhactl job work --tube mail --until-empty -- cat")
    q2.shell(join_line(q1.shell("mhactl invite")))
    wait_for("the cluster is redundant", lambda: not q1.try_("mhactl", "status", "--redundant").returncode, 60, 0.5)
    assert "database" not in arb.shell("mhactl status")
