"""`make machines SETUP=readme`: the README's commands on three fresh hosts, then a power cut of each host while a client writes.

The hosts are two database hosts and an arbiter, and then three database hosts; `readme.py arbiter` or `readme.py three` runs one of the two.
While a host is off, writes must be acknowledged again. In the end every database host must have every acknowledged row.

A power cut kills all of a machine's processes at once. Its page cache survives: tests/cluster has the disks that forget.
"""

import os
import re
import sys

import machines
import systems
from machines import MS, ROOT, BedError, evidence, wait_for, wire
from one_host import expect, remove_server
from three_commands import Three

from bed.host import end_on_signals

SHAPES = {"arbiter": {"db1": 11, "db2": 12, "arb": 13}, "three": {"db1": 11, "db2": 12, "db3": 13}}


def readme(pattern):
    with open(os.path.join(ROOT, "README.md")) as f:
        return re.search(r"(?m)^%s" % pattern, f.read()).group(1).strip()


def packages(arbiter):
    """The arguments of the README's `apt install` for such a host."""
    return readme(r"apt install (.*)# on " + ("arb" if arbiter else "db1"))


class Readme(Three):
    def __init__(self, shape):
        machines.SWITCH = "mha-%s-%s-switch" % (systems.RELEASE, shape)  # all may run side by side
        machines.NUMBERS = SHAPES[shape]
        super().__init__(mysql=False)
        self.data = [m for m in self.machines if m.name != "arb"]

    def boot(self):
        machines.make_switch()
        for machine in self.machines:
            machine.make()
            machine.boot()
            if machine not in self.data:
                remove_server(machine)
            machine.shell("cd /srv/deb0; apt install -y " + packages(machine not in self.data))
        print("readme: " + self.db1.shell(". /etc/os-release; echo $PRETTY_NAME, $(dpkg-query -W mariadb-server)").strip(), flush=True)

    def join_line(self, machine, said):
        """The one that setup has printed; for a third database host, that of `mhactl invite`."""
        if machine.name == "db3":
            said = self.command(self.db1, "mhactl invite")
        return next(line for line in re.findall(r"mhactl join \S+ --code .*", said) if ("--arbiter" in line) == (machine not in self.data))

    def set_up(self):
        said = self.command(self.db1, readme(r"db1# (mhactl setup [^#]*)"))
        for machine in self.machines[1:]:
            self.command(machine, self.join_line(machine, said))
            if machine in self.data:
                accounts = self.db1.do("mariadb", "-N", "-e", "SELECT User FROM mysql.user").split()
                expect("join has ended, and the primary has no account for " + machine.name, "mha4rdb_" + machine.name in accounts)

    def all_well(self):
        """Also the host that stands by is back: --redundant does not wait for it."""
        if any(m.try_("mhactl", "status", "--redundant").returncode for m in self.data):
            return False
        status = self.status()
        replicas = [n for n in status["nodes"] if n["name"] not in (status["primary"]["node"], "arb")] if status and status["primary"] else []
        return replicas and all(n["database"] and n["database"]["receiving"] for n in replicas) and not self.db1.try_("mhactl", "check").returncode

    def roles(self):
        """The replica in the sync set, the primary and the third host, once all is well."""
        wait_for("all replicate, any one member may fail, and check has no fatal finding", self.all_well, 180, 0.5)
        primary = self.in_sync()
        replica = next(self.machine(name) for name in self.status(primary)["sync"]["members"] if name != primary.name)
        return {"the replica in the sync set": replica, "the primary": primary,
                "the third host": next(m for m in self.machines if m not in (replica, primary))}

    def cut_power(self, machine, role):
        begun = wire.now_ns()
        machine.power_off()
        off = wire.now_ns()
        wait_for("a write is acknowledged while %s is off" % machine.name,
                 lambda: any(a.sent > off for a in evidence.Writes(self.notes).acks[-50:]), 60, 0.2)
        gap = evidence.Writes(self.notes).gap_after(begun)
        print("readme: %s, %s, lost its power: the client waited %.0f ms" % (machine.name, role, (gap[1] - gap[0]) / MS), flush=True)
        machine.boot()

    def cut_power_of_each(self):
        """In each role; roles move, so a host that was spared comes last."""
        cut = set()
        for role in self.roles():
            machine = self.roles()[role]
            self.cut_power(machine, role)
            cut.add(machine)
        for machine in [m for m in self.machines if m not in cut]:
            self.cut_power(machine, next(role for role, m in self.roles().items() if m is machine))

    def judge_all(self):
        self.roles()
        self.wait_acknowledged()
        acknowledged, missing = self.judge()
        expect("%d of %d acknowledged rows are missing" % (missing, acknowledged), not missing)
        keys = evidence.Writes(self.notes).keys
        for machine in self.data:
            wait_for("%s has every acknowledged row" % machine.name,
                     lambda: keys <= {int(k) for k in machine.do("mariadb", "-N", "-e", "SELECT k FROM shop.writes").split()}, 120, 1)
        return acknowledged


def passes(shape):
    day = Readme(shape)
    try:
        day.boot()
        day.set_up()
        day.write()
        day.start_writer()
        day.cut_power_of_each()
        day.roles()
        day.switch_over()
        print("readme: Debian %s, %s: passed, acknowledged=%d missing=0" % (systems.RELEASE, shape, day.judge_all()), flush=True)
        return True
    except BedError as error:
        print("readme: Debian %s, %s: FAILED: %s" % (systems.RELEASE, shape, error), file=sys.stderr)
        for machine in day.machines:
            said = machine.try_("sh", "-c", "mhactl status; mhactl check; journalctl -b --no-pager -n 40 -u 'mha4rdb-*' -u mariadb").stdout
            print("== %s\n%s" % (machine.name, said), file=sys.stderr)
        return False
    finally:
        day.end()


def main():
    end_on_signals()
    machines.make_base()
    for arbiter in (False, True):
        systems.download(machines.BASE, packages(arbiter))
    return 0 if all([passes(shape) for shape in sys.argv[1:] or SHAPES]) else 1


if __name__ == "__main__":
    sys.exit(main())
