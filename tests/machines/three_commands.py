"""`make machines SETUP=1`: a cluster by three commands, on three machines with a systemd (see machines.py).

    db1# mhactl setup --cluster shop --vip 192.0.2.10
    db2# mhactl join ... --code ...
    arb# mhactl join ... --code ... --arbiter

From installed packages to the first write through the virtual address, by the clock; then the cluster does what one does that was set up by hand:
it fails over under a client that writes, and nothing is lost. The same commands again change nothing; `mhactl leave` gives a host back.

`three_commands.py NAME...` runs the days whose names contain a NAME, `three_commands.py mysql NAME...` on MySQL.
"""

import os
import re
import subprocess
import sys
import time

import machines
from machines import VIP, BedError, Day, sh, wait_for
from one_host import MySQL, expect, files, remove_server

from bed.host import end_on_signals

machines.SWITCH = "mha-three-switch"  # may run beside machines.py
machines.NUMBERS.pop("one")  # one_host's
FIRST_WRITE_S = 60
SCHEMA = ("CREATE USER app IDENTIFIED BY 'app'; CREATE DATABASE shop; GRANT ALL ON shop.* TO app; "
          "CREATE TABLE shop.writes (k BIGINT PRIMARY KEY, server INT, note VARCHAR(20))")


class Three(Day):
    """The day of machines.py, on a cluster that came to be in another way."""

    def __init__(self, mysql):
        super().__init__(None)
        self.mysql = mysql
        self.lines = {}

    def boot(self):
        machines.make_switch()
        for machine in self.machines:
            machine.make()
            machine.boot()
            if machine is self.arb:
                remove_server(machine)
            elif self.mysql:
                MySQL.install_on(machine)
            machine.install("mha4rdb-arbiter" if machine is self.arb else "mha4rdb")
            machine.shell("rm -f /usr/share/polkit-1/rules.d/50-mha4rdb*.rules")  # Ubuntu 22.04 would ignore them

    def command(self, machine, line):
        """As the operator types it."""
        begun = time.monotonic()
        said = machine.shell(line)
        shown = re.sub(r"(--code \w+)\S*", r"\1-...", "%s# %s   %.1f s\n%s" % (machine.name, line, time.monotonic() - begun, said.rstrip()))
        print("three_commands: " + shown, flush=True)
        return said

    def set_up(self, order=("db2", "arb")):
        said = self.command(self.db1, "mhactl setup --cluster shop --vip " + VIP)
        for line in re.findall(r"mhactl join \S+ --code .*", said):
            self.lines["arb" if "--arbiter" in line else "db2"] = line.strip()
        expect("setup does not print the two lines:\n" + said, len(self.lines) == 2)
        for name in order:
            self.command(next(m for m in self.machines if m.name == name), self.lines[name])

    def write(self):
        """One row through the virtual address, by an application that verifies the server."""
        self.db1.do(self.db1.client, "-e", SCHEMA)
        sh("ip", "netns", "exec", machines.SWITCH, "mariadb", "-h", VIP, "-u", "app", "-papp", "--ssl-verify-server-cert",
           "--ssl-ca", self.db1.root + "/etc/mha4rdb/ca.pem", "-e", "INSERT INTO shop.writes VALUES (0, 0, 'first')")

    def start_writer(self, address=VIP):
        program = os.path.join(machines.ROOT, "tests/cluster/bed/writer.py")
        self.writer = subprocess.Popen(["ip", "netns", "exec", machines.SWITCH, sys.executable, program, address, "3306", "app", "app",
                                        self.notes, "5"])
        self.wait_acknowledged()

    def type_again(self):
        """What was typed once: nothing is changed by it."""
        def complete(machine):
            text = machine.shell("cat /etc/mha4rdb/*.conf")
            return all('name = "%s"' % m.name in text for m in self.machines) and "joins" not in text

        wait_for("the files of all hosts name all members", lambda: all(complete(m) for m in self.machines), 30, 0.5)
        before = [files(m) for m in self.machines]
        for machine in self.machines:
            line = self.lines.get(machine.name, "mhactl setup --cluster shop --vip " + VIP)
            expect("it does not say that nothing was changed", "nothing was changed" in self.command(machine, line))
        expect("the same commands again have changed something", [files(m) for m in self.machines] == before)

    def look_after(self, status):
        """MySQL cannot cut off what nobody has acknowledged: an old primary that holds such a tail is set aside (mha4rdb(7))."""
        for node in (status or {"nodes": []})["nodes"]:
            if self.mysql and "mhactl rebuild" in (node["waiting_for"] or ""):
                self.db1.try_("mhactl", "rebuild", "--node", node["name"])

    def switch_over(self):
        """Once the replica has applied what it missed: it is in sync as soon as it has received that."""
        primary = self.in_sync()
        replica = next(m for m in self.data if m is not primary)
        newest = machines.evidence.Writes(self.notes).acks[-1].key
        wait_for("%s has applied what it missed" % replica.name,
                 lambda: "applied" in replica.try_(replica.client, "-N", "-e", "SELECT 'applied' FROM shop.writes WHERE k = %d" % newest).stdout,
                 120, 0.2)
        self.step("mhactl switchover", lambda old, new: self.db1.do("mhactl", "switchover"), True)

    def expect_guards(self, when):
        for machine in self.data:
            machine.expect_guard(when)

    def members(self):
        return {n["name"]: n for n in (self.status() or {"nodes": []})["nodes"]}


def day_fresh(day):
    """New servers. All three commands, then the first write; what was typed once is typed again; a host dies; a host leaves."""
    begun = time.monotonic()
    day.set_up()
    day.write()
    took = time.monotonic() - begun
    print("three_commands: the first write through %s after %.1f s" % (VIP, took), flush=True)
    expect("the first write took %.1f s" % took, took < FIRST_WRITE_S)
    day.in_sync()
    expect("not all vote: %s" % day.members(), all(n["voter"] for n in day.members().values()) and len(day.members()) == 3)
    day.expect_guards("after setup and join")
    day.start_writer()

    day.type_again()
    day.command(day.db1, "mhactl service on gate")
    day.gates = True  # each step asks both
    fatal = [line for m in day.data for line in m.try_("mhactl", "check").stdout.splitlines() if "FATAL" in line]
    expect("mhactl check: " + "; ".join(fatal), not fatal)
    day.step("the primary's host loses its power, and boots", lambda old, new: (old.power_off(), old.boot()), True)
    day.switch_over()
    day.expect_guards("after a boot")
    acknowledged, missing = day.judge()
    expect("%d of %d acknowledged rows are missing" % (missing, acknowledged), not missing)


def day_arbiter_first(day):
    """The second line before the first one; each with the first host's name for its address, and after a dry run, which changes nothing and
    shows no secret."""
    day.set_up(())
    secrets = day.db1.secrets()
    expect("there are no secrets to look for", len(secrets) > 3)
    address = "192.0.2.%d" % machines.NUMBERS["db1"]
    for machine, words in ((day.arb, ["/etc/mha4rdb/arbiter.conf"]), (day.db2, ["/etc/mha4rdb/agent.conf", "CREATE USER"])):
        machine.shell("echo %s db1 >>/etc/hosts" % address)
        line = day.lines[machine.name].replace(address, "db1")
        before = files(machine), sorted(day.members())
        shown = machine.shell(line + " --dry-run")
        expect("the dry run has changed something", (files(machine), sorted(day.members())) == before)
        expect("the dry run does not show all:\n" + shown, all(word in shown for word in words + ["systemctl enable --now"]))
        expect("the dry run shows a secret", not any(secret in shown for secret in secrets))
        day.command(machine, line)
    expect("the arbiter has a secret", day.arb.try_("grep", "-rF", *["-e" + s for s in secrets], "/etc", "/var/lib/mha4rdb").returncode == 1)
    day.write()
    day.in_sync()
    expect("not all vote: %s" % day.members(), all(n["voter"] for n in day.members().values()) and len(day.members()) == 3)


def day_swapped_lines(day):
    """Each is typed where the other one belongs: refused, and not used up by it. On the arbiter's host mhactl asks the arbiter."""
    day.set_up(())
    for machine, other in ((day.db2, day.arb), (day.arb, day.db2)):
        said = machine.try_("sh", "-c", day.lines[other.name])
        expect("not refused: " + said.stdout, said.returncode and "the package mha4rdb" in said.stdout and "--arbiter" in said.stdout)
    for machine in (day.db2, day.arb):
        day.command(machine, day.lines[machine.name])
    day.in_sync()
    shown = day.arb.do("mhactl", "status")
    expect("the arbiter shows nothing: " + shown, "Cluster shop" in shown)


def day_leave(day):
    """The second database host leaves while the first one serves: its server works alone, with its data. Then it comes back by a new code.
    What its operator has enabled beside the agent is named, and goes on. A leave that could not finish removes nobody."""
    day.set_up()
    day.write()
    primary = day.in_sync()
    replica = next(m for m in day.data if m is not primary)
    day.start_writer()
    day.open_gates()
    replica.shell("printf '[client]\\nuser = nobody\\n' >/root/.my.cnf")
    said = replica.try_("mhactl", "leave")
    expect("it leaves without a way into its server: " + said.stdout, said.returncode == 1 and "denies access to root" in said.stdout)
    expect("it was removed by a leave that was refused", replica.name in {n["name"] for n in day.status(primary)["nodes"]})
    replica.do("rm", "/root/.my.cnf")
    said = day.command(replica, "mhactl leave")
    expect("the gate, which runs on, is not named", "systemctl disable --now mha4rdb-gate.service\n" in said)
    wait_for("a balancer sends nobody there", lambda: day.asked(replica) == "503", 10)
    said = replica.do(replica.client, "-N", "-e", "SELECT @@read_only; SELECT COUNT(*) FROM shop.writes WHERE k = 0")
    expect("its server is not open, with its data: " + said, said.split() == ["0", "1"])
    expect("it is a member still", sorted(day.members()) == sorted(m.name for m in day.machines if m is not replica))
    day.wait_acknowledged()
    line = next(x.strip() for x in day.command(primary, "mhactl invite").splitlines() if "--code" in x)
    day.command(replica, line)
    expect("the primary has moved", day.in_sync() is primary)
    day.switch_over()
    acknowledged, missing = day.judge()
    expect("%d of %d acknowledged rows are missing" % (missing, acknowledged), not missing)


def main(found, kind=Three):
    """Runs the functions day_... of `found`."""
    end_on_signals()
    machines.make_base()
    failed = 0
    mysql = "mysql" in sys.argv[1:]
    names = [a for a in sys.argv[1:] if a != "mysql"] or [""]
    if mysql:
        machines.SWITCH = machines.SWITCH.replace("switch", "mysql-switch")
    for name, run in [(n, r) for n, r in found.items() if n.startswith("day_") and any(a in n for a in names)]:
        if mysql and "mariadb" in name:
            continue
        day = kind(mysql)
        print("three_commands: %s on %s" % (name, "MySQL" if mysql else "MariaDB"), flush=True)
        try:
            day.boot()
            run(day)
        except BedError as error:
            failed += 1
            print("three_commands: %s: %s" % (name, error), file=sys.stderr)
            for machine in day.machines:
                journal = machine.try_("journalctl", "-b", "--no-pager", "-n", "40", "-u", "mha4rdb-*").stdout
                print("== %s\n%s" % (machine.name, journal), file=sys.stderr)
        finally:
            day.end()
    print("three_commands: failed=%d" % failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(dict(globals())))
