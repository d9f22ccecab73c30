"""`make demo`: a two-node cluster with an arbiter on this machine's own kernel, three changes of primary, and the proof that nothing was lost.
With Galera: three nodes, and a full stop as well.

Everything that is printed is seen from outside: by a client that inserts through the VIP, a watcher on the bridge, and the rows and
logs of the servers. Only the phases in brackets are the cluster's own account.
"""

import argparse
import os
import signal
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from bed import host, rows, wire  # noqa: E402
from bed.cluster import EVERY_KIND, VIP, Cluster  # noqa: E402
from bed.galera_cluster import FORMS  # noqa: E402
from steps import set_aside  # noqa: E402

MS = 1_000_000
ROWS_LEAST = 1000


class Demo:
    def __init__(self, run, kind):
        self.run, self.kind = run, kind
        self.program = os.path.basename(EVERY_KIND[kind].program()[0])
        self.begun = time.monotonic()
        self.cluster = None
        self.gaps_ms = {}

    def say(self, text=""):
        print("%6.1f s  %s" % (time.monotonic() - self.begun, text) if text else "", flush=True)

    def set_up(self):
        self.say("three hosts on a bridge: db1, db2 with %s, arb the arbiter; a fourth, app, with the writer" % EVERY_KIND[self.kind].NAME)
        self.cluster = Cluster(self.run, self.kind)
        self.say("programs and servers are starting; the cluster forms itself and picks its first primary")
        primary = self.cluster.begin()
        self.say("%s is the primary, has the virtual IP %s, and %s acknowledges its commits"
                 % (primary.name, VIP, self.cluster.other(primary).name))
        self.say("the writer inserts through %s and notes every row that was acknowledged" % VIP)
        time.sleep(1.5)

    def event(self, name, title, act, back=None):
        """One change of primary, from a cluster in sync to a cluster in sync."""
        cluster = self.cluster
        old = cluster.primary()
        new = cluster.other(old)
        files, aside = old.server.files(), set(set_aside(old))
        self.say()
        self.say("== %s" % title.format(old=old.name, new=new.name))
        event = wire.now_ns()
        act(old, new)
        new = cluster.wait_primary(30, but=old)
        cluster.wait_acknowledged(wire.now_ns())
        phases = cluster.sights().phases(event, old.name, new.name, new.host.mac)
        gap = cluster.writes().gap_over(event + int(phases["new_address_taken"] * MS)) or cluster.writes().gap_after(event)
        self.gaps_ms[name] = round((gap[1] - gap[0]) / MS)
        self.say("%s is the primary now; the writer saw a gap of %d ms" % (new.name, self.gaps_ms[name]))
        self.tell_phases(phases, (gap[1] - event) / MS, old, new)
        if back:
            time.sleep(1.5)
            back(old)
        cluster.wait_in_sync(90)
        aside = set(set_aside(old)) - aside
        if aside and not old.server.CUTS_TAIL:
            self.say("%s is back as a replica in sync; what it had logged and nobody was told is set aside in %s" % (old.name, min(aside)))
        elif old.server.files() != files:
            raise host.BedError("%s did not keep its data" % old.name)
        else:
            self.say("%s is back as a replica in sync, with its own data" % old.name)
        time.sleep(1.0)

    def tell_phases(self, phases, written_ms, old, new):
        words = {"old_server_last_write": "%s took its last write" % old.name,
                 "old_address_gone": "the address left %s" % old.name,
                 "new_server_writable": "%s took its first write" % new.name,
                 "new_address_taken": "the address came to %s" % new.name,
                 "announced": "it was announced"}
        seen = sorted((ms, words[phase]) for phase, ms in phases.items() if ms is not None)
        seen = sorted(seen + [(written_ms, "the writer's first acknowledged row")])
        self.say("   seen: " + ", ".join("%s at %.0f ms" % (what, ms) for ms, what in seen))
        status = self.cluster.status(new)  # a host that is cut off still tells of the change before
        if status and status["history"]:
            told = status["history"][-1]
            if told["phases_us"]:
                self.say("   [how long each phase took: %s, epoch %s: %s]" % (told["kind"], told["epoch"], ", ".join(
                    "%s %.0f ms" % (k, v / 1000) for k, v in told["phases_us"].items())))

    def kill_database(self):
        self.event("database_killed", "kill -9 of the primary's %s on {old}" % self.program,
                   lambda old, new: old.host.kill("database"))

    def cut_host(self):
        def back(old):
            self.say("the network of %s comes back" % old.name)
            old.host.uncut()
        self.event("host_cut", "the primary's host {old} is cut off the network",
                   lambda old, new: old.host.cut(), back)

    def switch_over(self):
        def act(old, new):
            result = self.cluster.mhactl("switchover", "--to", new.name, node=new)
            if result.returncode != 0:
                raise host.BedError("mhactl switchover: " + result.stdout + result.stderr)
        self.event("switchover", "planned: mhactl switchover --to {new}", act)

    def show(self):
        self.kill_database()
        self.cut_host()
        self.switch_over()

    def judge_changes(self, primary, changes):
        reigns = primary.server.reigns()
        self.say("the acknowledged rows changed server %d times; the log of %s has the reigns %s"
                 % (len(changes), primary.name, ", ".join(reigns)))
        return ["three changes of primary were expected"] * (len(changes) != 3 or len(reigns) != 4)

    def judge(self):
        cluster = self.cluster
        self.say()
        self.say("== the account")
        cluster.end_writing()
        writes, sights = cluster.writes(), cluster.sights()
        primary = cluster.wait_settled()[0]
        missing = {what for node in cluster.data for what in rows.missing(node.server, writes, sights)}
        two_writers = sights.two_writers() + primary.server.quarrels([n.server for n in cluster.data])
        two_addresses = sights.two_addresses()
        self.say("%d rows were acknowledged, %d are missing on some server" % (len(writes.acks), len(missing)))
        self.say("the watcher asked %d times who has %s: %d moments with two addresses"
                 % (sights.signs[-1][1], VIP, len(two_addresses)))
        self.say("it tried %d writes on the servers' own addresses: %d moments with two writable servers"
                 % (sights.signs[-1][2], len(two_writers)))
        problems = self.judge_changes(primary, rows.changes(primary.server, writes))
        if len(writes.acks) < ROWS_LEAST:
            problems.append("fewer than %d rows were acknowledged" % ROWS_LEAST)
        if sights.blind_ms() > 1000:
            problems.append("the watcher stood still for %.0f ms" % sights.blind_ms())
        for what in (sorted(missing) + two_writers + two_addresses)[:20] + problems:
            self.say("PROBLEM: " + what)
        self.line = ("demo: acknowledged=%d missing=%d two_addresses=%d two_writers=%d %s"
                     % (len(writes.acks), len(missing), len(two_addresses), len(two_writers),
                        " ".join("%s_ms=%d" % item for item in self.gaps_ms.items())))
        return not (missing or two_addresses or two_writers or problems)

    def keep(self):
        """Leaves the cluster up until the user has seen enough: the hosts live as long as this process."""
        cluster = self.cluster
        node = cluster.data[0]
        ctl = "%s -s %s" % (self.run.program("mhactl"), node.control)
        primary = cluster.wait_primary(20)
        print("""
The cluster stays up until you press ^C here. Try, as root, in another terminal:
    {ctl} status
    {ctl} history
    {ctl} check
    {ctl} switchover
Inside a host (its network and its processes), for example the primary's:
    nsenter -t {pid} -n -p -m -u bash
A client that goes through the virtual IP:
    nsenter -t {client} -n {sql} 'SELECT server, COUNT(*) FROM shop.writes GROUP BY server'
Do harm:
    kill -9 {server}    # {name}'s {program}
    nsenter -t {switch} -n ip link set {name} nomaster    # {name} off the network; `master br0` brings it back
Logs: {dir}/*/log/
""".format(ctl=ctl, pid=primary.host.pid, client=cluster.client.pid, sql=primary.server.client_command(VIP),
           program=self.program, name=primary.name, switch=cluster.switch.pid, dir=self.run.dir,
           server=primary.server.pid()), flush=True)
        try:
            signal.pause()
        except KeyboardInterrupt:
            print("the cluster is taken down")


class GaleraDemo(Demo):
    def set_up(self):
        self.say("three hosts on a bridge: db1, db2, db3 with MariaDB and Galera; a fourth, app, with the writer")
        self.cluster = Cluster(self.run, **FORMS[3])
        primary = self.cluster.begin(pace_ms=10)
        self.say("%s is the primary and has the virtual IP %s; the others are synced and read-only" % (primary.name, VIP))
        self.say("the writer inserts through %s and notes every row that was acknowledged" % VIP)
        self.say("when a node fails, Galera itself holds all commits for about 6 s")
        time.sleep(1.5)

    def show(self):
        super().show()
        self.full_stop()

    def full_stop(self):
        cluster = self.cluster
        last = cluster.primary()
        stale, second = cluster.others(last)
        self.say()
        self.say("== a full stop: the hosts lose power one after the other")
        stale.power_off()
        cluster.wait_acknowledged(wire.now_ns(), count=100)
        self.say("%s is off, and has missed 100 rows" % stale.name)
        second.power_off()
        last.power_off()
        self.say("%s and %s are off too; Galera has marked no node as safe to bootstrap" % (second.name, last.name))
        stale.power_on()
        second.power_on()
        cluster.wait_recovered([stale, second])
        time.sleep(3)
        self.say("%s and %s are back. They are a majority, but may lack rows, so they wait:" % (stale.name, second.name))
        print("\n" + cluster.mhactl("status", node=stale).stdout, flush=True)
        self.say("%s is back" % last.name)
        back = wire.now_ns()
        last.power_on()
        cluster.wait_acknowledged(back, 60)
        self.gaps_ms["bootstrap"] = round((cluster.writes().first_ack_after(back).acked - back) / MS)
        self.say("%s has bootstrapped the cluster; the first row came after %d ms" % (cluster.wait_primary().name, self.gaps_ms["bootstrap"]))
        cluster.wait_in_sync()
        self.say("the others have rejoined")

    def judge_changes(self, primary, changes):
        """The bootstrap may or may not move the primary."""
        copies = sum(node.server.copies() for node in self.cluster.data)
        self.say("the acknowledged rows changed server %d times; %d rejoins needed a whole copy" % (len(changes), copies))
        return ["three or four changes of primary and no whole copy were expected"] * (len(changes) not in (3, 4) or copies > 0)


def main():
    arguments = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    arguments.add_argument("--server", choices=("mariadb", "postgresql", "galera"), default="mariadb")
    arguments.add_argument("--keep", action="store_true", help="leave the cluster up at the end")
    options = arguments.parse_args()
    host.end_on_signals()
    with host.Run("release", "demo") as run:
        demo = (GaleraDemo if options.server == "galera" else Demo)(run, options.server)
        try:
            demo.set_up()
            demo.show()
            good = demo.judge()
            if options.keep:
                print(demo.line, flush=True)
                demo.keep()
        except KeyboardInterrupt:
            print("demo: interrupted; everything it started is gone", file=sys.stderr)
            return 130
        except (host.BedError, OSError) as e:
            print("demo: failed: %s" % e, file=sys.stderr)
            return 1
    print(demo.line, flush=True)
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
