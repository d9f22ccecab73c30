"""libmha4rdb as its users have it: the examples, compiled with the packages that are installed, through the loss of the primary's host."""

import os
import re
import shutil
import subprocess

import pytest

from bed.host import REPOSITORY, wait_for
from bed.network import bracketed
from bed.server import APP_USER, SCHEMA
from test_remote import Person, open_listeners

ROWS = 1500
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS"))}


def own_clock():
    """Before a command: it runs as on a machine that has booted a day earlier, where the kernel can do that."""
    command = ("unshare", "--time", "--boottime", "86400")
    return command if subprocess.run([*command, "true"], capture_output=True).returncode == 0 else ()


@pytest.fixture
def examples(run):
    """Runs one of them on a host, with its arguments. They are built in the folder that this returns first."""
    root, debs, work = (os.path.join(run.dir, name) for name in ("installed", "deb", "work"))
    subprocess.run(["make", "-s", "-C", REPOSITORY, "VARIANT=release", "deb-library", "DEB=" + debs], env=ENVIRONMENT, check=True)
    for name in os.listdir(debs):
        if name.endswith(".deb"):
            subprocess.run(["dpkg-deb", "-x", os.path.join(debs, name), root], check=True)
    shutil.copytree(os.path.join(root, "usr/share/doc/libmha4rdb-dev/examples"), work)
    found = [folder for folder, _folders, files in os.walk(root) if "mha4rdb.pc" in files]
    for name in ("follow", "spread"):
        with open(os.path.join(work, name + ".c")) as f:
            command = re.search(r"^ \* +(cc %s\.c .*)$" % name, f.read(), re.M).group(1)
        subprocess.run(command, shell=True, cwd=work, check=True,
                       env={**ENVIRONMENT, "PKG_CONFIG_SYSROOT_DIR": root, "PKG_CONFIG_PATH": found[0]})

    def start(host, name, *arguments, before=()):
        return run.spawn(host.enter(*before, "env", "LD_LIBRARY_PATH=" + os.path.dirname(found[0]), os.path.join(work, name), *arguments),
                         stdout=open(os.path.join(work, name + ".out"), "w"), stderr=subprocess.STDOUT)

    return work, start


def test_examples_follow_the_primary(make_cluster, examples):
    follow_the_primary(make_cluster(), *examples)


def follow_the_primary(cluster, work, start):
    sockets = [os.path.join(node.host.dir, "agent-run/observe.sock") for node in cluster.data]
    open_listeners(cluster)
    old = cluster.begin(writer=False)
    new = cluster.other(old)
    old.server.query("CREATE TABLE %s.followed (number BIGINT PRIMARY KEY, host VARCHAR(255))" % SCHEMA)
    login = cluster.client.file("login.cnf", "[client]\nuser = %s\npassword = %s\ndatabase = %s\n" % (APP_USER, cluster.app_password, SCHEMA))
    endpoints = ",".join("unix:" + path for path in sockets)

    def said(name):
        with open(os.path.join(work, name + ".out")) as f:
            return f.read()

    # One asks over the network, the primary's host first.
    follow = start(cluster.client, "follow", login, str(ROWS), ",".join(bracketed(n.host.address) for n in (old, new)),
                   Person(cluster, "observer", "app").path, before=own_clock())
    spread = start(cluster.client, "spread", login, "3600", endpoints)
    wait_for("rows are written", lambda: old.server.query("SELECT COUNT(*) AS n FROM %s.followed" % SCHEMA)[0]["n"] > 100, 20)
    wait_for("the replica is read", lambda: "read from %s: " % new.name in said("spread"), 20)
    old.power_off()
    assert follow.wait(60) == 0, said("follow")
    assert said("follow").startswith("connected to %s\n" % old.name) and said("follow").endswith("connected to %s\n" % new.name)
    rows = new.server.query("SELECT host, COUNT(*) AS n FROM %s.followed GROUP BY host" % SCHEMA)
    assert sum(row["n"] for row in rows) == ROWS and {row["host"] for row in rows} == {old.name, new.name}, rows

    # The only one that is left is the primary, and is read all the same.
    told = "the primary is %s\n" % new.name
    wait_for("the new primary is read", lambda: "read from " in said("spread").partition(told)[2], 20)
    assert spread.poll() is None, said("spread")
