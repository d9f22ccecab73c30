"""vipd's processes: what each may do, and that no other can keep an address past its lease."""

import json
import os
import pathlib
import signal
import socket
import subprocess
import time

import pytest

from conftest import ROOT, VIP, VIPD, AddressWatch, field, now_us, run, stalls
from test_connections import PUT_OFF_US, hold
from test_lease import LATE_US
from test_process import NET_ADMIN, SOMEBODY, SOMEBODY_ELSE, ask_as, assert_confined, needs_users, status_of

CAPABILITIES = {"mha4rdb-vipd": NET_ADMIN, "vipd-reset": NET_ADMIN, "vipd-agent": 0, "vipd-clients": 0}
HELPERS = sorted(set(CAPABILITIES) - {"mha4rdb-vipd"})
UNIT = ROOT / "packaging/systemd/mha4rdb-vipd.service"


def as_the_unit_starts_it():
    names, = (line.split("=")[1].split() for line in UNIT.read_text().splitlines() if line.startswith("AmbientCapabilities="))
    wanted = ",".join("+" + name.removeprefix("CAP_").lower() for name in names)
    return ("setpriv", f"--reuid={SOMEBODY}", f"--regid={SOMEBODY}", "--clear-groups", "--no-new-privs", f"--bounding-set=-all,{wanted}",
            f"--inh-caps={wanted}", f"--ambient-caps={wanted}")


@pytest.mark.parametrize("how", ["root", pytest.param("run_as", marks=needs_users), pytest.param("unit", marks=needs_users)])
def test_each_has_its_capabilities_and_a_filter(net, vipd, how):
    if how == "unit":
        os.chown(vipd.directory, SOMEBODY, SOMEBODY)
    vipd.start(prefix=as_the_unit_starts_it() if how == "unit" else (), run_as='"0"' if how == "root" else f'"{SOMEBODY}"')
    assert set(vipd.processes()) == set(CAPABILITIES)
    for name, capabilities in CAPABILITIES.items():
        status = status_of(vipd, name)
        assert_confined(status, capabilities)
        assert set(status["Uid"].split()) == {"0" if how == "root" else str(SOMEBODY)}
    assert not hold(vipd).release(1).held and vipd.stop() == 0


@needs_users
def test_the_unit_serves_a_configuration_that_was_written_for_root(net, vipd):
    os.chown(vipd.directory, SOMEBODY, SOMEBODY)
    vipd.mode = 0o600
    vipd.start(prefix=as_the_unit_starts_it(), peer_user=f'"{SOMEBODY_ELSE}"', run_as='"0"')
    assert int(ask_as(SOMEBODY_ELSE, vipd.socket)) > 5
    assert ask_as(SOMEBODY - 1, vipd.socket) == "PermissionError"
    assert "run_as has no effect" in vipd.text()


def sockets_of(pid):
    links = (os.readlink(path) for path in pathlib.Path(f"/proc/{pid}/fd").iterdir())
    return {link[len("socket:["):-1] for link in links if link.startswith("socket:[")}


def test_the_one_that_reads_the_agent_has_unix_sockets_alone(net, vipd):
    pids = vipd.start().processes()
    unix = {line.split()[6] for line in pathlib.Path(f"/proc/{pids['vipd-agent']}/net/unix").read_text().splitlines()}
    own = sockets_of(pids.pop("vipd-agent"))
    assert len(own) == 3 and own <= unix
    assert not any(own & sockets_of(pid) for pid in pids.values())


@needs_users
def test_the_keeper_comes_before_the_others(net, vipd):
    priorities = {name: os.sched_getparam(pid).sched_priority for name, pid in vipd.start().processes().items()}
    assert all(priorities["mha4rdb-vipd"] > priorities[name] > 0 for name in HELPERS)


@pytest.mark.parametrize("name", HELPERS)
def test_one_that_stands_still_keeps_no_address(net, vipd, name):
    agent, watch = hold(vipd.start(), 600), AddressWatch(net)
    deadline = agent.query().deadline_us
    with vipd.stopped(vipd.processes()[name]):
        assert watch.went() < deadline + LATE_US + stalls.since_us(deadline)
    assert not agent.query().held
    assert not hold(vipd, epoch=2).release(2).held


@pytest.mark.parametrize("name", ["vipd-reset", "vipd-clients"])
@pytest.mark.parametrize("how", [signal.SIGSTOP, signal.SIGKILL])
def test_leases_and_releases_go_on_without_the_help_for_clients(net, vipd, name, how):
    os.kill(vipd.start().processes()[name], how)
    for epoch in range(1, 4):
        agent, asked = hold(vipd, epoch=epoch), now_us()
        assert not agent.release(epoch).held
        assert now_us() - asked < PUT_OFF_US + LATE_US + stalls.since_us(asked)
    assert ("has exited; restart vipd" in vipd.text()) == (how == signal.SIGKILL)


def test_news_that_nobody_reads_holds_nothing_up(net, vipd):
    """More than the socket to the stopped helper holds."""
    agent = hold(vipd.start(), 60000)
    with vipd.stopped(vipd.processes()["vipd-agent"]):
        for _ in range(150):
            for state in ("down", "up"):
                net.ip("link", "set", "vip0", state)
        watch = AddressWatch(net)  # only now: each "up" renews the address, which would fill its socket
        assert net.has_vip()
        vipd.send_signal(signal.SIGTERM)
        asked = now_us()
        assert watch.went() - asked < LATE_US + stalls.since_us(asked)
        assert vipd.process.wait(5) == 0
    with pytest.raises(ConnectionError):
        agent.until(lambda state: False)


def test_without_the_agents_helper_it_ends_and_takes_the_address_along(net, vipd):
    hold(vipd.start())
    os.kill(vipd.processes()["vipd-agent"], signal.SIGKILL)
    assert vipd.process.wait(5) == 1 and not net.has_vip()
    assert "serves the agent has exited" in vipd.text()
    hold(vipd.start())


def test_a_keeper_that_stands_still_answers_nobody(net, vipd):
    agent = vipd.start().agent()
    agent.query()
    with vipd.stopped(vipd.process.pid):
        agent.sock.send(field(1, 9) + field(4, field(1, VIP.encode())))
        with pytest.raises(socket.timeout):
            agent.until(lambda state: state.id == 9, 0.3)
    assert agent.until(lambda state: state.id == 9)


def test_helpers_that_stand_still_end_with_the_keeper(net, vipd):
    vipd.start()
    helpers = [vipd.processes()[name] for name in HELPERS]
    for pid in helpers:
        os.kill(pid, signal.SIGSTOP)
    vipd.stop(signal.SIGKILL)
    hold(vipd.start())
    until = time.monotonic() + 5
    while any(os.path.exists(f"/proc/{pid}") for pid in helpers):
        assert time.monotonic() < until, "a helper lives on"
        time.sleep(0.01)


def test_the_privileged_files_are_few_and_parse_nothing():
    sources = sorted(ROOT.glob("vipd/*.c"))
    lines = sum(len(path.read_text().splitlines()) for path in sources)
    print(f"vipd/*.c: {lines} lines")
    assert lines <= 2000

    def symbols(option, paths):
        objects = (str(VIPD.parent / path.relative_to(ROOT).with_suffix(".o")) for path in paths)
        return {line.split()[-1] for line in run("nm", "-g", option, *objects).stdout.splitlines() if " " in line}

    used = symbols("--undefined-only", sources)
    assert used & symbols("--defined-only", ROOT.glob("vipd/unprivileged/*.c")) == {"server_run", "clients_run", "vipd_settings_deliver"}
    assert not [name for name in used if name.startswith(("mha__", "config_", "getpw", "getaddr", "exec", "malloc", "calloc", "open", "fopen"))]


# What vipd's work takes, by systemd's names. mha4rdb-vipd(8) says why.
EXPOSED = ("PrivateNetwork", "PrivateUsers", "RootDirectoryOrRootImage", "IPAddressDeny", "RestrictRealtime", "SystemCallFilter_resources",
           "SystemCallFilter_privileged", "RestrictAddressFamilies_AF_", "AmbientCapabilities", "CapabilityBoundingSet_CAP_NET_",
           "CapabilityBoundingSet_CAP_DAC_", "DeviceAllow", "ProcSubset")


def test_the_units_exposure():
    command = ("systemd-analyze", "security", "--offline=true", str(UNIT))
    said = subprocess.run((*command, "--json=short"), capture_output=True, text=True, check=True).stdout
    assert [row["json_field"] for row in json.loads(said) if row["set"] is False and not row["json_field"].startswith(EXPOSED)] == []
    run(*command, "--threshold=23")
