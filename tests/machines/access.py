"""The end of the day of machines.py: people and programs come, by docs/access.md, docs/hooks.md and docs/clients.md alone.

They make the usual mistakes and must be told what to do, and something more fails at the worst moment. The arbiter's machine stands for any
other one: it has mhactl, and no agent.
"""

import json
import os
import re
import shutil
import subprocess

import systems
from bed.host import BedError, wait_for

HOSTS = "192.0.2.11 db1\n192.0.2.12 db2\n"
PEOPLE = ("jane", "olga", "app")


def says(machine, command, status, *words, user="root"):
    """Its output, which has all these words."""
    result = machine.try_("runuser", "-u", user, "--", "sh", "-c", "cd; " + command)
    if result.returncode != status or not all(w in result.stdout for w in words):
        raise BedError("%s@%s: %s: expected status %d and %r, got %d: %s"
                       % (user, machine.name, command, status, words, result.returncode, result.stdout))
    return result.stdout


def write(machine, path, text, mode=0o644):
    with open(machine.root + path, "w", newline="") as f:
        f.write(text)
    os.chmod(machine.root + path, mode)


def read(machine, path):
    if not os.path.exists(machine.root + path):
        return ""
    with open(machine.root + path) as f:
        return f.read()


def journal(machine, unit):
    return machine.do("journalctl", "--no-pager", "-o", "cat", "-u", unit)


def wait_noted(machine, unit, pattern):
    wait_for("%s on %s notes %r" % (unit, machine.name, pattern), lambda: re.search(pattern, journal(machine, unit)), 30, 0.1)


def does_not_start(machine, unit, pattern):
    says(machine, "systemctl restart " + unit, 1)
    wait_noted(machine, unit, pattern)
    machine.do("systemctl", "stop", unit)


def in_background(machine, name, user, *command):
    """Its output is in the journal of the unit `name`."""
    machine.do("systemd-run", "--quiet", "--unit=" + name, "--remain-after-exit", "--uid=" + user, "--working-directory=/home/" + user, *command)


def last_author(day):
    return day.status(day.in_sync())["history"][-1]["by"]


# -- users of a database host --

def users_of_a_host(day, old, new):
    for verb in ("status", "history", "member list", "version"):
        says(new, "mhactl " + verb, 0, user="olga")
    says(new, "mhactl check", 0, user="olga")
    says(new, "mhactl switchover", 1, "usermod -aG mha4rdb-operator", user="jane")
    new.do("usermod", "-aG", "mha4rdb-operator", "jane")
    for secret in ("shop.key", "db.password"):
        says(new, "cat /etc/mha4rdb/" + secret, 1, "Permission denied", user="jane")
    says(new, "mhactl invite", 1, "become root", user="jane")
    says(new, "mhactl switchover --reason 'new kernel'", 0, user="jane")
    wait_for("the history names her", lambda: last_author(day) == "jane@%s (new kernel)" % new.name, 10, 0.2)
    wait_noted(new, "mha4rdb-agent", r"a switchover, asked for by jane@\S+: not done")


# -- hooks --

TOLD = "/var/tmp/told"
TELL = """#!/bin/sh
echo "$MHA4RDB_EVENT as $(id -un)" >>%s/events
sync %s/events
while [ -e %s/slow ]; do sleep 0.1; done
""" % (TOLD, TOLD, TOLD)
MAY_WE = """#!/bin/sh
[ ! -e %s/backup ] || { echo "a backup is under way"; exit 1; }
""" % TOLD
CHECK = "runuser -u mha4rdb-hooks -- mha4rdb-hooks -t"


def wait_told(machine, *events):
    wait_for("%s is told %r" % (machine.name, events), lambda: tuple(read(machine, TOLD + "/events").splitlines()[-len(events):]) == events, 30, 0.1)


def hooks_with_mistakes(machine):
    does_not_start(machine, "mha4rdb-hooks", "hooks.conf: cannot be read.*samples")
    # The sample with some of its lines let in, a comma behind the last of them, as an editor on Windows saves it.
    text = read(machine, "/usr/share/mha4rdb/samples/hooks.conf").replace("# { on", "{ on").replace("master_ip_failover", "tell")
    text = re.sub(r'"promoted"(.*)"mha-stop"', r'"demoted"\1"mha"', text)  # the old primary is to hear of it too
    text = re.sub(r".*tell-everybody.*\n", "", text).replace("5000; }", "5000; },").replace('"mha";', '"mha"; timeout_ms = 120000;')
    write(machine, "/etc/mha4rdb/hooks.conf", "\ufeff" + text.replace("\n", "\r\n"), 0o600)
    says(machine, CHECK, 2, "chmod 0644 /etc/mha4rdb/hooks.conf")
    machine.shell("chmod 0644 /etc/mha4rdb/hooks.conf; install -d -m 1777 " + TOLD)
    says(machine, CHECK, 2, "/usr/local/bin/tell: No such file")
    write(machine, "/usr/local/bin/may-we", MAY_WE, 0o755)
    write(machine, "/usr/local/bin/tell", TELL, 0o700)
    says(machine, "mha4rdb-hooks -t", 0, CHECK)
    says(machine, CHECK, 2, "chmod 755")
    write(machine, "/usr/local/bin/tell", TELL.replace("\n", "\r\n"), 0o755)
    machine.shell(re.search("; run: (.*)", says(machine, CHECK, 2, "Windows")).group(1))
    machine.do("chown", "jane", "/usr/local/bin/tell")
    machine.shell(re.search("; run: (.*)", says(machine, CHECK, 2, "is not owned by root")).group(1))
    says(machine, CHECK, 0)
    machine.do("systemctl", "enable", "--now", "mha4rdb-hooks")
    wait_for("it knows how things are", lambda: read(machine, "/var/lib/mha4rdb-hooks/state"), 20)


def hooks(day, old, new):
    for machine in day.data:
        hooks_with_mistakes(machine)
    write(old, TOLD + "/backup", "")
    says(new, "mhactl switchover", 1, "a backup is under way")
    os.unlink(old.root + TOLD + "/backup")
    says(new, "mhactl switchover", 0)
    wait_told(new, "promoted as mha4rdb-hooks")
    wait_told(old, "demoted as mha4rdb-hooks")


def hooks_of_another_user(day, old, new):
    """And the new primary loses its power while it tells everybody."""
    for machine in day.data:
        machine.shell("useradd deploy; mkdir /etc/systemd/system/mha4rdb-hooks.service.d; chmod 0666 %s/events" % TOLD)
        write(machine, "/etc/systemd/system/mha4rdb-hooks.service.d/override.conf", "[Service]\nUser=deploy\nGroup=deploy\n")
        machine.shell("chmod 0777 %s; systemctl daemon-reload; systemctl restart mha4rdb-hooks" % TOLD)
    write(new, TOLD + "/slow", "")
    says(new, "mhactl switchover", 0)
    wait_told(new, "promoted as deploy")
    wait_told(old, "demoted as deploy")
    day.in_sync(old)
    new.power_off()
    os.unlink(new.root + TOLD + "/slow")
    wait_told(old, "demoted as deploy", "promoted as deploy")
    new.boot()
    wait_told(new, "promoted as deploy", "demoted as deploy")


# -- other machines --

def afar(day, user, arguments, status, *words, endpoints="db1,db2"):
    return says(day.arb, "MHACTL_ENDPOINTS=%s MHACTL_KEY=~/%s.key mhactl %s" % (endpoints, user, arguments), status, *words, user=user)


def give_key(day, user, role, name=None):
    day.db1.shell("rm -f /root/new.key; mhactl key derive --role %s --name %s -o /root/new.key" % (role, name or user))
    write(day.arb, "/home/%s/%s.key" % (user, user), read(day.db1, "/root/new.key"), 0o600)
    day.arb.do("chown", user, "/home/%s/%s.key" % (user, user))


def open_to_others(day, *_):
    db1, db2 = day.data
    says(db1, "mhactl key derive --role operator --name jane", 2, "mhactl key generate --client")
    db1.do("mhactl", "key", "generate", "--client")
    for user, role in zip(PEOPLE, ("operator", "observer", "observer")):
        give_key(day, user, role)
    afar(day, "jane", "status", 3, "db1:7422: nothing is listening", "db2:7422: nothing is listening")
    for machine in day.data:
        machine.shell("""echo 'remote = { listen = ":7422"; };' >>/etc/mha4rdb/gate.conf""")
    db1.do("systemctl", "enable", "--now", "mha4rdb-remote")
    afar(day, "jane", "status", 0, endpoints="db2,db1")

    # On the second host: no key, then a key of its own, then the right one as scp leaves it.
    does_not_start(db2, "mha4rdb-remote", "copy it from the database host that has it")
    db2.shell("mhactl key generate --client; systemctl enable --now mha4rdb-remote")
    afar(day, "jane", "status", 3, "does not accept this key", endpoints="db2")
    os.unlink(db2.root + "/etc/mha4rdb/client.key")
    write(db2, "/etc/mha4rdb/client.key", read(db1, "/etc/mha4rdb/client.key"), 0o640)
    remedy = "chown root:mha4rdb-remote /etc/mha4rdb/client.key"
    says(db2, "runuser -u mha4rdb-remote -- mha4rdb-gate -r -t", 2, remedy)
    does_not_start(db2, "mha4rdb-remote", remedy)
    db2.shell(remedy + "; systemctl start mha4rdb-remote")
    for host in ("db1", "db2"):
        afar(day, "olga", "status", 0, endpoints=host)
    afar(day, "olga", "status", 3, "7422", endpoints="db1:3306")
    says(db1, "cat /etc/mha4rdb/shop.key", 1, "Permission denied", user="mha4rdb-remote")


def roles_from_afar(day, old, new):
    afar(day, "olga", "check", 0)
    afar(day, "olga", "switchover", 1, "your key has the observer role")
    afar(day, "jane", "invite", 1, "this needs the admin role")
    afar(day, "olga", "status --confirmed", 0, endpoints=new.name + "," + old.name)
    afar(day, "jane", "switchover --reason 'from afar'", 0)
    wait_for("the history names her", lambda: last_author(day) == "jane@192.0.2.13 (from afar)", 10, 0.2)

    give_key(day, "jane", "admin", "boss")
    afar(day, "jane", "invite", 1, "remote_admin = true")
    for machine in day.data:
        machine.shell("""echo 'revoked = ( "boss" );' >>/etc/mha4rdb/gate.conf; systemctl restart mha4rdb-remote""")
    afar(day, "jane", "status", 1, "was revoked")
    give_key(day, "jane", "operator")


def hung_agent_from_afar(day, old, new):
    """The host that is named first is the one in trouble."""
    new.do("systemctl", "kill", "--signal=STOP", "--kill-who=main", "mha4rdb-agent")
    try:
        afar(day, "jane", "status", 0, endpoints=new.name + "," + old.name)
        afar(day, "jane", "pause", 3, "its agent does not respond", endpoints=new.name)
    finally:
        new.do("systemctl", "kill", "--signal=CONT", "--kill-who=main", "mha4rdb-agent")
    if day.status(day.in_sync())["pause"] or "asks for a pause" in journal(new, "mha4rdb-agent"):
        raise BedError("a command that was given up was carried out later")


def build_examples(day):
    """With this machine's compiler, of what the packages have installed there."""
    arb = day.arb
    for machine, names in ((arb, "./libmha4rdb1_*.deb ./libmha4rdb-dev_*.deb"), (day.db1, "./libmha4rdb1_*.deb"), (day.db2, "./libmha4rdb1_*.deb")):
        machine.shell("cd /srv/deb%d; apt-get install -q -y --no-install-recommends %s" % (len(machine.debs) - 1, names))
    found = arb.root + os.path.dirname(arb.shell("dpkg -L libmha4rdb-dev | grep mha4rdb.pc").strip())
    work = arb.dir + "/examples"
    shutil.copytree(arb.root + "/usr/share/doc/libmha4rdb-dev/examples", work)
    for name in ("follow", "spread"):
        with open("%s/%s.c" % (work, name)) as f:
            command = re.search(r"^ \* +(cc %s\.c .*)$" % name, f.read(), re.M).group(1)
        if systems.RELEASE != systems.OWN_RELEASE:
            command += " -Wl,--allow-shlib-undefined"  # the library asks for the machines' C library, which may be newer
        subprocess.run(command, shell=True, cwd=work, check=True, env={**os.environ, "PKG_CONFIG_SYSROOT_DIR": arb.root, "PKG_CONFIG_PATH": found})
        for machine in day.machines:
            shutil.copy("%s/%s" % (work, name), machine.root + "/usr/bin")
            write(machine, "/home/app/login.cnf", "[client]\nuser = app\npassword = app\ndatabase = shop\n")


def programs_follow(day, old, new):
    """Those on the other machine ask the primary's host first, and that loses its power."""
    arb, hosts = day.arb, old.name + "," + new.name

    def count(machine):
        return int(machine.do(machine.client, "-N", "-e", "SELECT COUNT(*) FROM shop.followed"))

    build_examples(day)
    old.do(old.client, "-e", "CREATE TABLE shop.followed (number BIGINT PRIMARY KEY, host VARCHAR(255))")
    says(arb, "follow login.cnf 1 db1,db2", 2, "needs a key", user="app")
    says(arb, "follow login.cnf 1 db1,db2 /home/jane/jane.key", 2, "make it readable by the user of this program", user="app")
    in_background(arb, "follow", "app", "follow", "login.cnf", "1000", hosts, "app.key")
    in_background(arb, "spread", "app", "spread", "login.cnf", "600", hosts, "app.key")
    in_background(new, "spread", "app", "spread", "login.cnf", "600")
    in_background(arb, "watch", "olga", "mhactl", "--endpoints", hosts, "--key", "olga.key", "status", "--watch")
    wait_noted(arb, "watch", old.name + " serves")
    wait_noted(arb, "spread", "read from " + new.name)
    wait_for("rows are written", lambda: count(old) > 20, 30, 0.1)
    old.power_off()
    for machine in (arb, new):
        wait_noted(machine, "spread", "the primary is " + new.name)
    wait_noted(arb, "watch", new.name + " serves")
    wait_noted(arb, "follow", "connected to " + new.name)
    wait_for("all rows are written", lambda: count(new) == 1000, 60, 0.2)
    old.boot()
    wait_noted(arb, "spread", "read from " + old.name)
    new.do("systemctl", "stop", "spread")


def maintenance(day, old, new):
    def maintained():
        return [a["node"] for a in json.loads(afar(day, "olga", "-o json status", 0))["asides"]] == [new.name]

    afar(day, "jane", "maintenance %s on" % old.name, 1, "switchover")
    seen = len(journal(day.arb, "spread"))
    afar(day, "jane", "maintenance %s on --reason 'new disk'" % new.name, 0)
    wait_for("readers leave it", lambda: "%s is not\n" % new.name in journal(day.arb, "spread")[seen:], 10, 0.1)
    afar(day, "olga", "status", 0, "maintenance")
    afar(day, "jane", "switchover --to " + new.name, 1, "in maintenance")
    day.restarted(new)
    day.wait_acknowledged()

    # The only copy goes away meanwhile: the other one, which may lack rows, must not take over.
    old.power_off()
    wait_for("the other one leads", lambda: (day.status(new) or {}).get("leader") == new.name, 30, 0.2)
    afar(day, "olga", "status", 1, "maintenance")
    old.boot()
    day.wait_acknowledged()
    wait_for("the maintenance goes on", lambda: day.status(old)["serving"] and maintained(), 30, 0.2)
    afar(day, "jane", "maintenance %s off" % new.name, 0)
    day.arb.do("systemctl", "stop", "spread", "watch")


STEPS = (
    ("users of a database host look, and an operator switches", users_of_a_host, True),
    ("hooks are set up, refuse a switchover, and hear of one", hooks, True),
    ("hooks of another user, and a loss of power while they run", hooks_of_another_user, False),
    ("mhactl on another machine is set up", open_to_others, False),
    ("each key has its role", roles_from_afar, True),
    ("the first of the endpoints hangs", hung_agent_from_afar, False),
    ("programs with the library follow through a loss of power", programs_follow, True),
    ("maintenance, in which the primary loses its power", maintenance, False),
)


def go_through(day):
    wait_for("the history can tell who did what", lambda: day.status(day.in_sync())["feature_level"] >= 3, 60, 0.2)
    for machine in day.machines:
        write(machine, "/etc/hosts", read(machine, "/etc/hosts") + HOSTS)
        for user in PEOPLE:
            machine.do("useradd", "-m", user)
    for title, act, moves in STEPS:
        day.step(title, lambda old, new, act=act: act(day, old, new), moves)
