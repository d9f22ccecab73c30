"""The agent's right to start, stop and kill its server, on hosts whose polkit reads no rules, as Ubuntu 22.04's."""

import json

import pytest

from hosts import wait_for

AS_AGENT = "setpriv --reuid=%s --regid=mha4rdb --clear-groups /usr/libexec/mha4rdb/path/systemctl --no-ask-password "


def lone_member(hosts, server):
    host = hosts.add("db1", server)
    host.shell("rm /usr/share/polkit-1/rules.d/50-mha4rdb*.rules; systemctl restart polkit")
    hosts.set_up(host)
    return host


def main_pid(host, unit):
    return int(host.shell("systemctl show --property=MainPID --value " + unit))


@pytest.mark.parametrize("server", ["mariadb", "postgresql"])
def test_the_agent_needs_no_polkit(hosts, server):
    host = lone_member(hosts, server)
    first = main_pid(host, host.unit)
    host.shell(AS_AGENT % "mha4rdb" + "kill --signal=KILL " + host.unit)
    wait_for("the agent has started the server", lambda: main_pid(host, host.unit) not in (0, first), 60, 0.5)
    wait_for("it serves", lambda: not host.try_("mhactl", "status").returncode, 120, 0.5)
    assert "mha4rdb-server@" not in host.shell("journalctl --boot _PID=1")

    # A fence may be due while the host shuts down.
    host.shell("systemd-run --unit=late --remain-after-exit -p After=mha4rdb-agent.service -p StandardError=append:/late "
               "-p 'ExecStop=%s --job-mode=isolate stop %s' true" % (AS_AGENT % "mha4rdb", host.unit))
    host.shut_down()
    said = host.read("/late")
    assert "only valid for start" in said and "polkit" not in said, said


def test_no_other_unit_and_no_other_user(hosts):
    def finding():
        return next((f for f in json.loads(host.try_("sh", "-c", "mhactl -o json check 2>/dev/null").stdout)["findings"]
                     if f["name"] == "cannot-take-over"), None)

    host = lone_member(hosts, "postgresql")
    other = "postgresql@%s-other.service" % host.major
    host.shell("pg_createcluster --locale C.UTF-8 %s other -- --no-sync; systemctl start %s" % (host.major, other))
    for user, unit, words in (("mha4rdb", other, "does not allow"), ("mha4rdb", "mha4rdb-vipd", "does not allow"),
                              ("mha4rdb-gate", host.unit, "Permission denied")):
        before = main_pid(host, unit)
        done = host.try_("sh", "-c", AS_AGENT % user + "stop " + unit)
        assert done.returncode and words in done.stdout and main_pid(host, unit) == before > 0, done.stdout

    host.shell("sed -i '/^ *stop =/s/%s/db.service/' /etc/mha4rdb/agent.conf" % host.unit)
    host.write("/etc/systemd/system/db.service", "[Service]\nExecStart=/bin/true\n")
    for harm, words in (("systemctl restart mha4rdb-agent", "60-mha4rdb-allow.conf"), ("systemctl mask --now mha4rdb-server.socket", "unmask")):
        host.shell(harm)
        remedy = wait_for("mhactl check says so", finding, 90, 2)["remedy"]
        assert words in remedy
        host.shell(remedy.partition("   ")[0])
        wait_for("it is cured", lambda: not finding(), 60, 2)
