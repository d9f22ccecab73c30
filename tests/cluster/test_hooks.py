"""mha4rdb-hooks on a real cluster, with scripts as users of other tools have them."""

import json
import os
import signal
import time

import pytest

from bed.host import wait_for
from steps import kill_database

CONF = """observe_socket = "{dir}/agent-run/observe.sock";
hooks_socket = "{dir}/hooks/hooks.sock";
hooks_state = "{dir}/hooks/state";
hooks = (
    {{ on = "before_switchover"; run = "{dir}/etc/may-we"; timeout_ms = 1500; }},
    {{ on = "promoted"; run = "{dir}/etc/patroni"; style = "patroni"; }},
    {{ on = "promoted"; run = "{dir}/etc/keepalived"; style = "keepalived"; }},
    {{ on = "promoted"; run = "{dir}/etc/mha"; style = "mha"; }},
    {{ on = "promoted"; run = "{dir}/etc/catalogue"; style = "mha-stop"; }},
    {{ on = "promoted"; run = "{dir}/etc/catalogue"; style = "mha"; }},
    {{ on = "promoted"; run = "{dir}/etc/report"; style = "mha-report"; }},
    {{ on = "failover_begun"; run = "{dir}/etc/orchestrator"; }},
    {{ on = "promoted"; run = "{dir}/etc/orchestrator"; }},
    {{ on = "promoted"; run = "{dir}/etc/own"; }},
    {{ on = "demoted"; run = "{dir}/etc/patroni"; style = "patroni"; }},
    {{ on = "demoted"; run = "{dir}/etc/keepalived"; style = "keepalived"; }},
    {{ on = "demoted"; run = "{dir}/etc/mha"; style = "mha"; }},
    {{ on = "fenced"; run = "{dir}/etc/keepalived"; style = "keepalived"; }}
);
"""

SCRIPTS = {
    "patroni": """#!/bin/bash
readonly cb_name=$1 role=$2 scope=$3
case $cb_name in
on_stop | on_start | on_role_change) echo "$cb_name: $scope is $role here" >>{told}/patroni ;;
*) echo "Usage: $0 {{on_start|on_stop|on_role_change}} {{role}} {{scope}}" >&2; exit 1 ;;
esac
""",
    "keepalived": """#!/bin/bash
TYPE=$1
NAME=$2
STATE=$3
case $STATE in
"MASTER" | "BACKUP" | "FAULT") echo "$TYPE $NAME $STATE" >>{told}/keepalived; exit 0 ;;
*) echo "unknown state"; exit 1 ;;
esac
""",
    "mha": """#!/usr/bin/env perl
use strict;
use warnings FATAL => 'all';
use Getopt::Long;
my ($command, $ssh_user, $orig_master_host, $orig_master_ip, $orig_master_port, $new_master_host, $new_master_ip, $new_master_port);
GetOptions(
  'command=s' => \\$command, 'ssh_user=s' => \\$ssh_user,
  'orig_master_host=s' => \\$orig_master_host, 'orig_master_ip=s' => \\$orig_master_ip, 'orig_master_port=i' => \\$orig_master_port,
  'new_master_host=s' => \\$new_master_host, 'new_master_ip=s' => \\$new_master_ip, 'new_master_port=i' => \\$new_master_port,
) or exit 1;
open(my $told, '>>', '{told}/mha') or die;
print $told "$command: from $orig_master_ip:$orig_master_port to $new_master_ip:$new_master_port\\n";
""",
    "catalogue": """#!/bin/sh
echo "$1 $2" >>{told}/catalogue
""",
    "report": """#!/usr/bin/env perl
use strict;
use warnings FATAL => 'all';
use Getopt::Long;
my ($dead_master_host, $new_master_host, $new_slave_hosts, $subject, $body);
GetOptions('orig_master_host=s' => \\$dead_master_host, 'new_master_host=s' => \\$new_master_host, 'new_slave_hosts=s' => \\$new_slave_hosts,
  'subject=s' => \\$subject, 'body=s' => \\$body) or exit 1;
open(my $told, '>>', '{told}/report') or die;
print $told "$subject\\n";
""",
    "orchestrator": """#!/bin/sh
echo "$MHA4RDB_EVENT: $ORC_FAILURE_TYPE on $ORC_FAILURE_CLUSTER_ALIAS. Failed: $ORC_FAILED_HOST:$ORC_FAILED_PORT;\\
 Successor: $ORC_SUCCESSOR_HOST:$ORC_SUCCESSOR_PORT ($ORC_COMMAND)" >>{told}/orchestrator
""",
    "own": """#!/bin/sh
cat >{told}/json
echo "$MHA4RDB_EVENT_ID" >>{told}/own
[ ! -e {told}/slow ] || sleep 1000
""",
    "may-we": """#!/bin/sh
echo "from $MHA4RDB_OLD_PRIMARY to $MHA4RDB_NEW_PRIMARY" >>{told}/may-we
[ ! -e {told}/slow ] || sleep 1000
[ ! -e {told}/fatal ] || kill -KILL $PPID
[ ! -e {told}/backup ] || {{ echo "a backup is under way"; exit 1; }}
""",
}


def add_hooks(cluster, node):
    host, uid = node.host, cluster.run.users.client
    with open(os.path.join(host.dir, "etc/agent.conf"), "a") as f:
        f.write('observe_socket = "{0}/agent-run/observe.sock"; hooks_socket = "{0}/hooks/hooks.sock";\n'.format(host.dir))
    host.directory("hooks", uid)
    told = host.directory("told", uid)
    for name, text in SCRIPTS.items():
        host.file("etc/" + name, text.format(told=told), mode=0o755)
    host.service("hooks", [host.program("mha4rdb-hooks"), "-c", host.file("etc/hooks.conf", CONF.format(dir=host.dir))], uid)


def told(node, name):
    """The lines that a script has written, once there are any."""
    path = os.path.join(node.host.dir, "told", name)

    def read():
        if not os.path.exists(path):
            return None
        with open(path) as f:
            return f.read().splitlines()
    return wait_for("%s on %s is reported" % (name, node.name), read, 20)


def wait_told(node, name, expected):
    """Its last lines, in this order."""
    wait_for("%s on %s: %r" % (name, node.name, expected), lambda: told(node, name)[-len(expected):] == expected, 20)


def mark(node, name, there):
    path = os.path.join(node.host.dir, "told", name)
    if there:
        node.host.file("told/" + name, "")
    else:
        os.unlink(path)


def refused(cluster, node, words):
    """By the hooks, wherever it is asked for; nothing has changed, and it has not taken long."""
    primary = cluster.primary()
    begun = time.monotonic()
    result = cluster.mhactl("switchover", node=node)
    assert result.returncode == 1 and words in result.stdout + result.stderr, result
    assert time.monotonic() - begun < 10
    assert cluster.primary() is primary and not primary.server.closed()


def refuse_switchovers(cluster, old, new):
    mark(old, "backup", True)
    refused(cluster, new, "a backup is under way")
    mark(old, "backup", False)
    mark(old, "slow", True)
    refused(cluster, old, "timed out after 1500 ms")
    mark(old, "slow", False)
    old.host.signal("hooks", signal.SIGSTOP)
    refused(cluster, old, "systemctl restart mha4rdb-hooks")
    old.host.signal("hooks", signal.SIGCONT)
    assert told(old, "may-we") == ["from %s to %s" % (old.name, new.name)] * 2

    mark(old, "fatal", True)
    refused(cluster, old, "mha4rdb-hooks has exited")
    mark(old, "fatal", False)
    old.host.kill("hooks")  # until it is reaped, it counts as running
    old.host.start("hooks")
    wait_for("it listens again", lambda: old.host.log("hooks").count("notice: version ") == 2, 10)


def test_scripts_of_other_tools(make_cluster):
    cluster = make_cluster()
    for node in cluster.data:
        add_hooks(cluster, node)
    old = cluster.begin()
    new = cluster.other(old)
    for node in cluster.data:
        node.host.start("hooks")
        wait_for("it knows how things are", lambda: os.path.exists(os.path.join(node.host.dir, "hooks/state")), 20)

    refuse_switchovers(cluster, old, new)
    result = cluster.mhactl("switchover", node=new)
    assert result.returncode == 0, result
    places = (old.host.address, new.host.address)
    for node, role, state, command in ((new, "primary", "MASTER", "start"), (old, "replica", "BACKUP", "stop")):
        wait_told(node, "patroni", ["on_role_change: shop is %s here" % role])
        wait_told(node, "keepalived", ["INSTANCE shop %s" % state])
        wait_told(node, "mha", ["%s: from %s:3306 to %s:3306" % ((command,) + places)])
    wait_told(new, "report", ["shop: switchover succeeded"])
    wait_told(new, "orchestrator", ["promoted: DeadMaster on shop. Failed: %s:3306; Successor: %s:3306 (graceful-master-takeover)" % places])
    first = told(new, "own")
    assert len(first) == 1 and [len(told(n, "patroni")) for n in cluster.data] == [1, 1]

    # No failover waits for a hook, be it one that hangs or one whose program does.
    cluster.wait_in_sync(60)
    mark(old, "slow", True)
    new.host.signal("hooks", signal.SIGSTOP)
    kill_database(new)
    assert cluster.wait_primary(30, but=new) is old
    new.host.signal("hooks", signal.SIGCONT)
    places = (new.host.address, old.host.address)
    words = "%s: DeadMaster on shop. Failed: %s:3306; Successor: %s:3306 ()"
    wait_told(old, "orchestrator", [words % (("failover_begun",) + places), words % (("promoted",) + places)])
    wait_told(old, "mha", ["start: from %s:3306 to %s:3306" % places])
    wait_told(new, "mha", ["stop: from %s:3306 to %s:3306" % places])
    wait_told(old, "catalogue", ["--command=%s --orig_master_host=%s" % (command, new.host.address) for command in ("stop", "start")])
    wait_told(new, "keepalived", ["INSTANCE shop BACKUP"])

    # What was cut off is reported again, as the same event.
    once = told(old, "own")
    old.host.kill("hooks")
    mark(old, "slow", False)
    old.host.start("hooks")
    wait_told(old, "own", once * 2)
    with open(os.path.join(old.host.dir, "told/json")) as f:
        change = json.load(f)
    assert change["event_id"] == once[0] != first[0]
    assert (change["change"]["kind"], change["change"]["to"], change["old_primary"]["name"]) == ("failover", old.name, new.name)
    for node in cluster.data:
        assert "Sanitizer" not in node.host.log("hooks")
    assert cluster.judge() == []


# One script behind several names, as keepalived's users have it. It waits until it is let go.
BY_NAME = """#!/bin/sh
echo "$(basename "$0") $MHA4RDB_EVENT" >>{told}/by-name
while [ -e {told}/slow ]; do sleep 0.05; done
"""


@pytest.mark.full
def test_a_role_that_ends_while_it_is_told(make_cluster):
    cluster = make_cluster()
    for node in cluster.data:
        add_hooks(cluster, node)
        etc = os.path.join(node.host.dir, "etc")
        node.host.file("etc/by-name", BY_NAME.format(told=os.path.join(node.host.dir, "told")), mode=0o755)
        hooks = (("promoted", "first"), ("promoted", "second"), ("demoted", "undo"))
        for _event, name in hooks:
            os.symlink("by-name", os.path.join(etc, name))
        node.host.file("etc/hooks.conf", CONF.format(dir=node.host.dir).partition("hooks = (")[0] + "hooks = ( %s );" % ", ".join(
            '{ on = "%s"; run = "%s/%s"; timeout_ms = 120000; }' % (event, etc, name) for event, name in hooks))
    old = cluster.begin()
    new = cluster.other(old)
    new.host.start("hooks")
    wait_for("it knows how things are", lambda: os.path.exists(os.path.join(new.host.dir, "hooks/state")), 20)

    def move(to):
        cluster.wait_in_sync(60)
        result = cluster.mhactl("switchover", "--to", to.name, node=to)
        assert result.returncode == 0, result

    # Its second program does not call a replica the primary; and what the first has done is undone, though all was killed.
    for killed in (False, True):
        mark(new, "slow", True)
        move(new)
        wait_told(new, "by-name", ["first promoted"])
        if killed:
            new.host.kill("hooks")
        move(old)
        cluster.wait_in_sync(60)
        mark(new, "slow", False)
        if killed:
            new.host.start("hooks")
        wait_told(new, "by-name", ["first promoted", "undo demoted"])
    assert len(told(new, "by-name")) == 4 and "Sanitizer" not in new.host.log("hooks")
