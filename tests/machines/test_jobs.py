"""Jobs with the packages and systemd: switching them on and off, scripts, a backup, a rolling restart, reboots, an upgrade, and leaving."""

import re

import pytest

from hosts import Host, join_line
from machines import wait_for

CONF = "/etc/mha4rdb/jobs.conf"
SCRIPT = """#!/bin/sh
setsid sh -c 'trap "" TERM; exec sleep 4711' </dev/null >/dev/null 2>&1 &
echo "ran as $(id -un) on $(uname -n)"
"""


def refused(host, command, status, why):
    def state():
        return host.shell("grep -r '' /etc/mha4rdb/jobs* || :; find /etc/systemd -name 'mha4rdb-jobs*'; "
                          "systemctl -q --failed; pgrep -c mha4rdb-jobs || :")
    before, result = state(), host.try_("sh", "-c", command)
    print(result.stdout)
    assert result.returncode == status and why in result.stdout, result.stdout
    assert state() == before


def pids(host):
    return host.try_("pgrep", "-xo", "mha4rdb-jobs").stdout


def switch_on(hosts, options=""):
    """On the first host, and on the others as it says."""
    first, *others = hosts.all
    for host in hosts.all:
        if host.server:
            host.write("/etc/mha4rdb/scripts/hello", SCRIPT)
            host.shell("chmod 755 /etc/mha4rdb/scripts/hello")
    said = first.shell("mhactl job on " + options)
    assert all(host.name in said for host in others), said
    print(said, *(host.shell(re.search("mhactl job on .*", said)[0]) for host in others))
    wait_members(first, *hosts.all)


def join(host, inviter):
    said = host.shell(join_line(inviter.shell("mhactl invite" + ("" if host.server else " --arbiter"))))
    assert "Switched on: jobs" in said, said


def wait_members(asked, *members):
    def formed():
        jobs = (asked.status() or {}).get("jobs") or {}
        return jobs.get("state") == "serving" and {m["name"] for m in jobs["members"] if m["voter"] and m["connected"]} == {m.name for m in members}
    wait_for("the queue has its members", formed, 60, 0.5)


def run_script(host):
    said = host.shell("timeout 60 mhactl job run script --on %s --wait -- hello" % host.name)
    assert "ran as mha4rdb-hooks on " + host.name in said, said


def beanstalk(hosts, host, line):
    script = r'exec 3<>/dev/tcp/%s/11300; printf "%s\r\n" >&3; timeout 20 head -n 1 <&3' % (host.address, line)
    return hosts.on_client("bash", "-c", script).strip()


def assert_off(host):
    assert not pids(host) and not host.shell("find /etc/systemd -name 'mha4rdb-jobs*'; systemctl -q list-units --failed 'mha4rdb*'")
    wait_for("the scripts' socket is gone", lambda: host.try_("test", "-e", "/run/mha4rdb-script.sock").returncode, 10)


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_jobs_run(hosts, server, tmp_path, monkeypatch):
    tmp_path.chmod(0o755)
    monkeypatch.setattr(Host, "nspawn_options", "--bind=%s:/srv/share" % tmp_path)
    db1, db2, arb = hosts.cluster(server)
    switch_on(hosts)
    run_script(db2)
    assert "helo does not exist" in db1.shell("mhactl schedule set typo @yearly script helo 2>&1")
    db1.shell("mhactl schedule remove typo")  # or the cluster would not be redundant
    wait_for("the script's daemon is ended", lambda: not db2.try_("pgrep", "-fx", "sleep 4711").stdout, 5)

    for host in (db1, db2):
        host.shell("apt-get install -q -y zstd age")
    said = db1.shell("mhactl backup init /srv/share")
    db2.write("/root/backup.key", db1.read("/etc/mha4rdb/backup.key"))
    db2.shell("cd; " + re.search("mhactl backup init .*", said)[0])
    wait_for("the first copy is made", lambda: (db1.status().get("backup") or {}).get("copied"), 120, 1)
    copied = db1.status()["backup"]["copied"]["at"]
    for verb in ("backup", "verify", "prune"):
        print(db1.shell("timeout 120 mhactl job run %s --wait" % verb))
    wait_for("the status has the job's copy", lambda: db1.status()["backup"]["copied"]["at"] > copied, 30, 1)

    servers, changes = [host.server_pid() for host in (db1, db2)], len(db1.status()["history"])
    print(db1.shell("timeout 240 mhactl restart"))
    assert hosts.wait_redundant() is db2 and len(db1.status()["history"]) == changes + 1
    # systemd learns PostgreSQL's process only seconds after it serves.
    wait_for("both servers are new", lambda: all(host.server_pid() not in ("0", old) for host, old in zip((db1, db2), servers)), 30, 0.5)
    hosts.assert_nothing_lost()

    for host in (db1, arb):
        host.shut_down()
        host.boot()
        wait_members(db2, db1, db2, arb)
    run_script(db1)

    for host in (db2, arb):
        hung = pids(host)
        host.shell("kill -STOP " + hung)
        wait_for("the watchdog replaces it", lambda: pids(host) not in ("", hung), 45, 1)
        wait_members(db1, db1, db2, arb)

    db2.shell("mhactl job off --delete")
    wait_for("its agent has noticed", lambda: not db2.status().get("jobs"), 10)
    assert "member replace" not in db2.try_("sh", "-c", "mhactl job on; timeout 60 mhactl job run script --on db2 --wait -- hello").stdout
    wait_members(db2, db1, db2, arb)
    run_script(db2)


def test_jobs_of_two_clusters_on_one_arbiter(hosts):
    shop, blog, arb = hosts.add("db1", "mariadb"), hosts.add("db2", "mariadb"), hosts.add("arb")
    hosts.set_up(shop, arb)
    blog.shell("mhactl setup --cluster blog --vip 192.0.2.50")
    arb.shell(join_line(blog.shell("mhactl invite --arbiter")))
    refused(arb, "mhactl job on", 2, "--cluster NAME")
    arb.shell("mhactl job on --cluster shop")
    refused(arb, "mhactl job on --cluster blog", 1, "in use")
    for host in (arb, blog):
        host.shell("mhactl job on --cluster blog --port 7500")
    arb.shell("mhactl job off --cluster shop")
    assert arb.shell("ls /etc/mha4rdb/jobs*").split() == ["/etc/mha4rdb/jobs-blog.conf", "/etc/mha4rdb/jobs-shop.conf.off"]
    wait_for("blog's queue serves", lambda: (blog.status()["jobs"] or {}).get("state") == "serving", 60, 0.5)
    arb.shell("apt-get remove -q -y mha4rdb-client")
    assert_off(arb)


def test_jobs_are_switched_on_and_off(hosts):
    db1, db2, arb = hosts.cluster("mariadb")
    for host in hosts.all:
        assert_off(host)
    refused(db1, "runuser -u nobody mhactl job on", 1, "as root")
    refused(db1, "mhactl job on --cluster shoe", 2, 'no cluster "shoe"')
    refused(db1, "mhactl job on --allow everybody", 2, "--allow takes networks")
    refused(db1, "mhactl job on --allow 192.0.2.0/33", 1, "is not a network")
    refused(db1, "mhactl job on --port 3306", 1, "in use")
    db1.write(CONF, "max_jobs = 5000; # mine")
    switch_on(hosts, "--allow 192.0.2.96/28,198.51.100.7 --port 7500")
    assert "max_jobs = 5000; # mine" in db1.read(CONF)
    job = re.fullmatch(r"INSERTED (\d+)", beanstalk(hosts, db1, r"put 0 0 60 2\r\nhi"))[1]

    before = pids(db1)
    db1.shell("mhactl job on --port 7500")
    assert pids(db1) == before
    refused(db1, "mhactl job on --port 3306", 1, "as before")
    for host in (db2, arb):
        before = pids(host)
        host.shell("dpkg -i $(find /srv/mha4rdb -name 'mha4rdb-client_*.deb')")
        wait_for("the upgrade restarts the service", lambda: pids(host) not in ("", before), 30)

    for host in hosts.all:
        print(host.shell("mhactl job off; mhactl job off"))
        assert_off(host)
    refused(db1, "mhactl job list", 1, "mhactl job on")
    switch_on(hosts)
    assert beanstalk(hosts, db2, "peek " + job).startswith("FOUND")
    for host in hosts.all:
        print(host.shell("mhactl job off --delete"))
    switch_on(hosts)
    assert beanstalk(hosts, db2, "peek " + job) == "NOT_FOUND"

    for host, package in ((db2, "mha4rdb"), (arb, "mha4rdb-arbiter")):
        host.shell("apt-get purge -q -y " + package)
        assert_off(host)


def test_jobs_follow_hosts_that_leave_and_join(hosts):
    db1 = hosts.add("db1", "mariadb")
    hosts.set_up(db1)
    switch_on(hosts)
    db2, arb = hosts.add("db2", "mariadb"), hosts.add("arb")
    join(db2, db1)
    join(arb, db1)
    wait_members(db1, db1, db2, arb)

    db1.shell("mhactl member remove arb")
    assert "switch jobs off" in arb.shell("mhactl leave --dry-run") and pids(arb)
    print(arb.shell("mhactl leave"))
    assert_off(arb)
    assert not arb.shell("find /etc/mha4rdb /var/lib/mha4rdb -name 'jobs*'")
    wait_members(db1, db1, db2)

    join(arb, db1)
    wait_members(db1, db1, db2, arb)

    # The last but one must stay until the queue has let it go, or the last one has no quorum.
    db1.shell("mhactl member remove arb")
    arb.shell("mhactl leave")
    print(db2.shell("mhactl leave"))
    assert_off(db2)
    assert not db2.shell("test ! -e %s; ls -A /var/lib/mha4rdb/jobs" % CONF)
    wait_members(db1, db1)
    run_script(db1)

    # The last one's jobs are kept, and can be taken into its next cluster.
    db1.shell("mhactl schedule set kept @daily script hello; mhactl leave; mhactl setup --cluster shop --vip 192.0.2.10 --yes")
    db1.shell("mv /var/lib/mha4rdb/jobs.left /var/lib/mha4rdb/jobs && mhactl job on")
    wait_members(db1, db1)
    assert "kept" in db1.shell("mhactl schedule list")
