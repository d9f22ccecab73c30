"""`make machines-units`: what the packages do to a database server's units, on one machine with a systemd.

Nothing, until the agent is enabled or started; then the server is the agent's alone; and as soon as the agent is neither, the units are as
they were. The same after an upgrade from the release FROM.

No package starts a program by being installed or leaves one running when it is removed, and only that for database hosts brings a server along.
"""

import os
import re
import subprocess
import sys

import machines
from machines import DEBS, ROOT, BedError, Machine, end_on_signals, sh, wait_for
from one_host import expect, remove_server

machines.SWITCH = "mha-units-switch"  # may run beside the other tests of this folder
machines.NUMBERS["units"] = 22
SHOWN = ["--property=%s" % p for p in ("Restart", "SuccessExitStatus", "EnvironmentFiles", "ExecStartPre", "ExecStop", "DropInPaths")]
UNITS = ("mariadb.service", "mariadb.socket")
FIRST_RELEASE = "e9840e4"  # its package took the units over by being installed


class Host(Machine):
    def units(self):
        """What systemd would do with the server, but for when it last did so."""
        return [re.sub("; start_time=.*", "", self.do("systemctl", "show", *SHOWN, unit)) for unit in UNITS]

    def expect(self, what, restart):
        """As the server's package has its units (`restart` is "on-abnormal"), or under the agent ("no")."""
        found = self.units()
        ours = [("mysqld-before-start" in found[0]), ("/run/mha4rdb-mariadb/options" in found[0]), ("50-mha4rdb.conf" in found[1])]
        if "Restart=%s\n" % restart not in found[0] or ours != [restart == "no"] * 3:
            raise BedError("%s: Restart=%s was expected, and systemd says:\n%s" % (what, restart, "\n".join(found)))
        print("machines: %-78s Restart=%s" % (what, restart), flush=True)

    def killed_server_returns(self):
        """systemd starts it again. Until it is ready it would miss a SIGTERM, and the next stop take a quarter of an hour."""
        before = self.server_pid()
        self.do("kill", "-KILL", before)
        wait_for("systemd has started the server again", lambda: self.server_pid() not in ("0", before) and
                 self.try_("systemctl", "is-active", "mariadb.service").returncode == 0, 30)

    def configure(self):
        """A cluster of this host alone, without a virtual IP."""
        with open(self.root + "/usr/share/doc/mha4rdb/samples/agent.conf") as f:
            text = f.read()
        text = re.sub(r"^nodes = .*?^\);", 'nodes = ( { name = "db1"; address = "192.0.2.22:7420"; } );', text, flags=re.M | re.S)
        text = re.sub(r"^vip = .*?^};", "", text, flags=re.M | re.S)
        with open(self.root + "/etc/mha4rdb/agent.conf", "w") as f:
            f.write(text.replace('host = "192.0.2.11"', 'host = "192.0.2.22"'))
        self.shell("""cp /usr/share/doc/mha4rdb/samples/mariadb.cnf /etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf
            echo 'password one' >/etc/mha4rdb/db.password; echo 'password two' >/etc/mha4rdb/replication.password
            systemctl restart mariadb.service; mariadb </usr/share/doc/mha4rdb/samples/accounts.sql
            mhactl key generate -o /etc/mha4rdb/shop.key
            chown root:mha4rdb /etc/mha4rdb/*.key /etc/mha4rdb/*.password; chmod 0640 /etc/mha4rdb/*.key /etc/mha4rdb/*.password
            runuser -u mha4rdb -- mha4rdb-agent -t""")

    def ours(self):
        """Units that run or are enabled."""
        return self.try_("sh", "-c", "systemctl list-units --no-legend --state=active,activating 'mha4rdb-*'; "
                                     "find /etc/systemd/system -name 'mha4rdb-*'").stdout

    def restarted(self):
        self.shut_down()
        self.boot()


def fresh(host):
    before = host.units()
    host.shell("apt-get install -q -y --no-install-recommends /srv/deb0/*.deb")
    expect("the installation has started or enabled:\n" + host.ours(), not host.ours())
    if host.units() != before:
        raise BedError("the installation changed the server's units:\n%s\nbefore:\n%s" % ("\n".join(host.units()), "\n".join(before)))
    host.expect("the package is installed", "on-abnormal")
    host.killed_server_returns()
    host.configure()
    host.expect("it is configured", "on-abnormal")
    expect("the sample option file does not load the guard", host.guard() == "ACTIVE")


def by_hand(host):
    host.do("systemctl", "start", "mha4rdb-agent")
    host.expect("the agent is started by hand", "no")
    host.do("systemctl", "kill", "--signal=KILL", "--kill-who=main", "mha4rdb-agent")
    wait_for("the agent is back", lambda: host.try_("systemctl", "is-active", "mha4rdb-agent").returncode == 0, 30)
    host.expect("it was killed, and is back", "no")
    host.do("systemctl", "restart", "mha4rdb-agent")
    host.expect("it is restarted", "no")
    host.do("systemctl", "stop", "mha4rdb-agent")
    wait_for("the units are the server's own again", lambda: "Restart=on-abnormal" in host.units()[0], 30)
    host.expect("it is stopped", "on-abnormal")


def enabled(host):
    host.do("systemctl", "enable", "--now", "mha4rdb-agent")
    host.expect("the agent is enabled", "no")
    host.do("systemctl", "stop", "mha4rdb-agent")
    host.expect("it is stopped, and still enabled", "no")
    host.restarted()
    host.expect("the host has booted", "no")
    host.install("mha4rdb")
    host.expect("the package is installed again", "no")
    host.do("systemctl", "disable", "mha4rdb-agent")
    host.expect("the agent is disabled, and runs", "no")
    host.do("systemctl", "stop", "mha4rdb-agent")
    wait_for("the units are the server's own again", lambda: "Restart=on-abnormal" in host.units()[0], 30)
    host.do("systemctl", "enable", "--now", "mha4rdb-agent")
    host.shell("""cd /etc/mha4rdb; cp /usr/share/mha4rdb/samples/gate.conf .; echo 'remote = { listen = ":7422"; };' >>gate.conf
        mhactl key generate --client -o client.key; chown root:mha4rdb-remote client.key; chmod 0640 client.key
        echo 'hooks = ( { on = "promoted"; run = "/usr/bin/true"; } );' >hooks.conf
        systemctl enable --now mha4rdb-gate mha4rdb-remote mha4rdb-hooks; systemctl is-active mha4rdb-gate mha4rdb-remote mha4rdb-hooks""")
    said = host.do("apt-get", "purge", "-q", "-y", "mha4rdb")
    host.expect("the package is removed", "on-abnormal")
    expect("it has left running or enabled:\n" + host.ours(), not host.ours())
    for path in ("shop.key", "client.key", "db.password", "replication.password"):
        expect("it does not say that %s remains:\n%s" % (path, said), path in said)
    host.do("systemctl", "restart", "mariadb.service")  # its options still name the guard, whose file is gone
    expect("it has left the guard", not host.guard())
    host.do("timeout", "20", "mariadb", "-e", "SET GLOBAL read_only = 0; CREATE DATABASE alone")


def without_a_server(host):
    """From a repository, and with all that they recommend."""
    host.shell("apt-get purge -q -y '?name(mha4rdb)'")
    remove_server(host)
    host.do("apt-get", "autoremove", "-q", "-y")
    with open(host.root + "/srv/deb0/Packages", "w") as f:
        subprocess.run(["dpkg-scanpackages", "."], cwd=host.root + "/srv/deb0", stdout=f, stderr=subprocess.DEVNULL, check=True)
    host.shell("echo 'deb [trusted=yes] file:/srv/deb0 ./' >/etc/apt/sources.list.d/mha4rdb.list; "
               "apt-get update -q -o Dir::Etc::sourcelist=/dev/null -o APT::Get::List-Cleanup=0")
    for package in ("mha4rdb", "mha4rdb-arbiter", "mha4rdb-client", "libmha4rdb1"):
        brought = re.findall(r"(?m)^Inst (\S+)", host.do("apt-get", "install", "-s", package))
        print("machines: %s brings %d packages" % (package, len(brought)), flush=True)
        expect("%s brings %s" % (package, " ".join(brought)), any(re.search("maria|mysql", name) for name in brought) == (package == "mha4rdb"))


def upgraded(host, earlier):
    """A member in service stays one, whether its agent is enabled or was started by hand."""
    host.install("mha4rdb", newest=False)
    host.expect("the earlier package is installed", "no" if earlier == FIRST_RELEASE else "on-abnormal")
    host.configure()
    host.do("systemctl", "start", "mha4rdb-agent")
    pid = host.daemons()
    host.install("mha4rdb")
    host.expect("it is upgraded, with an agent that was started by hand", "no")
    if host.daemons() != pid:
        raise BedError("the upgrade restarted the agent")
    host.do("systemctl", "restart", "mha4rdb-agent")
    host.expect("that is restarted", "no")
    host.do("systemctl", "stop", "mha4rdb-agent")
    wait_for("the units are the server's own again", lambda: "Restart=on-abnormal" in host.units()[0], 30)
    host.do("apt-get", "purge", "-q", "-y", "mha4rdb", "mha4rdb-client")
    host.install("mha4rdb", newest=False)
    host.do("systemctl", "enable", "--now", "mha4rdb-agent")
    host.install("mha4rdb")
    host.expect("it is upgraded, with an agent that is enabled", "no")
    host.restarted()
    host.expect("the host has booted", "no")


def main():
    earlier = sys.argv[1] if len(sys.argv) > 1 else None
    debs = [os.path.join(ROOT, "build", "releases", earlier, "build", "deb")] if earlier else []
    end_on_signals()
    machines.make_base(*sys.argv[1:2])
    host = Host("units", [*debs, DEBS])
    try:
        sh("ip", "netns", "add", machines.SWITCH)
        sh("ip", "-n", machines.SWITCH, "link", "add", "br0", "type", "bridge")
        host.make()
        host.boot()
        if earlier:
            upgraded(host, earlier)
        else:
            fresh(host)
            by_hand(host)
            enabled(host)
            without_a_server(host)
    except BedError as error:
        print("machines: %s" % error, file=sys.stderr)
        print(host.try_("journalctl", "-b", "--no-pager", "-n", "40").stdout, file=sys.stderr)
        return 1
    finally:
        host.remove()
        subprocess.run(["ip", "netns", "del", machines.SWITCH], stderr=subprocess.DEVNULL)
    return 0


if __name__ == "__main__":
    sys.exit(main())
