"""What the host, its kernel and other hands do to the address: taken away, put there, left behind, claimed by somebody else."""

import signal
import socket
import struct
import time

from conftest import HOST_LEFT, HOST_RIGHT, LINK, VIP, AddressWatch, ArpWatch, inside, now_us, stalls

STRANGER = bytes.fromhex("02005e000001")


def answer_for_the_address(net, mac=STRANGER):
    """As another host that has it."""
    with inside(net.right):
        sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
        sock.bind((LINK, 0x0806))
    broadcast, vip = b"\xff" * 6, socket.inet_aton(VIP)
    sock.send(broadcast + mac + b"\x08\x06" + struct.pack("!HHBBH", 1, 0x0800, 6, 4, 2) + mac + vip + broadcast + vip)


def hold(vipd, milliseconds=20000, epoch=1):
    agent = vipd.agent()
    agent.lease_for(epoch, milliseconds)
    agent.until(lambda state: state.held)
    return agent


def test_address_taken_away_is_put_back(net, vipd):
    vipd.start()
    hold(vipd)
    time.sleep(0.1)
    watch, wire = AddressWatch(net), ArpWatch(net)
    wire.collect(0.4)  # the first burst passes
    net.ip("address", "del", f"{VIP}/32", "dev", LINK)
    went, came = watch.went(), watch.came()
    late = stalls.since_us(went)
    assert came - went < 20000 + late
    assert wire.until_announced(1)[-1][0] - came < 5000 + late


def test_address_taken_away_again_and_again_is_put_back_at_a_bounded_rate(net, vipd):
    vipd.start()
    agent = hold(vipd)
    watch = AddressWatch(net)
    for _ in range(5):
        net.ip("address", "del", f"{VIP}/32", "dev", LINK)
        assert watch.came()
    assert agent.query().held


def test_whole_lifetime_is_restored_after_an_outside_change(net, vipd):
    vipd.start()
    hold(vipd)
    watch = AddressWatch(net)
    net.ip("address", "replace", f"{VIP}/32", "dev", LINK)  # now without an end
    assert watch.came() and watch.came()
    valid, = struct.unpack_from("=I", watch.attributes[6], 4)
    assert valid <= 20


def test_leftovers_of_an_earlier_run_are_removed_at_the_start(net, vipd):
    net.ip("address", "add", f"{VIP}/24", "dev", LINK)
    net.ip("address", "add", f"{VIP}/32", "dev", LINK)  # another prefix length counts as another address
    net.ip("address", "add", f"{VIP}/32", "dev", "lo")
    before = net.addresses()
    assert before.count(f" {VIP}/") == 3
    vipd.start()
    assert not net.has_vip()


def test_a_killed_run_is_cleaned_up_by_the_next(net, vipd):
    vipd.start()
    hold(vipd)
    vipd.stop(signal.SIGKILL)
    assert net.has_vip()
    vipd.start()
    assert not net.has_vip()


def test_address_that_appears_without_a_lease_is_removed(net, vipd):
    vipd.start()
    watch = AddressWatch(net)
    net.ip("address", "add", f"{VIP}/24", "dev", LINK)
    assert watch.went()
    net.ip("address", "add", f"{VIP}/32", "dev", "lo")
    assert watch.went()
    assert vipd.stop() == 0


def test_other_addresses_are_never_touched(net, vipd):
    others = ("192.0.2.100/24", "192.0.2.101/32", "198.51.100.7/24")
    for other in others:
        net.ip("address", "add", other, "dev", LINK)
    watch = AddressWatch(net)
    before = net.addresses()
    vipd.start()
    agent = hold(vipd)
    agent.release(1)
    agent.lease_for(2, 100)
    time.sleep(0.2)
    assert vipd.stop() == 0
    assert net.addresses() == before
    for other in (*others, "192.0.2.11/24"):
        assert watch.wait(watch.DEL, 0, other.split("/")[0]) is None
    for other in others:
        net.ip("address", "del", other, "dev", LINK)


def test_the_hosts_own_address_comes_first_even_if_it_returns_second(net, vipd):
    """As after a restart of the network."""
    def source():
        words = net.ip("route", "get", HOST_RIGHT, check=False).stdout.split()
        return words[words.index("src") + 1] if "src" in words else None

    vipd.start()
    agent = hold(vipd)
    net.ip("address", "del", f"{HOST_LEFT}/24", "dev", LINK)
    assert agent.query().held
    assert source() == VIP  # it has a route of its own
    net.ip("address", "add", f"{HOST_LEFT}/24", "dev", LINK)
    assert source() == HOST_LEFT
    assert vipd.stop() == 0
    assert f" {HOST_LEFT}/24" in net.addresses() and VIP not in net.ip("route", "show").stdout.split()


def test_conflict_is_reported_and_not_fought_over(net, vipd):
    agent = vipd.start().agent()
    net.ip_right("address", "add", f"{VIP}/32", "dev", LINK)
    watch, wire = AddressWatch(net), ArpWatch(net)
    agent.lease_for(1, 5000)
    state = agent.until(lambda state: state.conflict)
    assert not state.held and state.deadline_us == 0 and "another host" in state.trouble
    for _ in range(10):  # an agent that keeps asking
        time.sleep(0.02)
        assert agent.lease_for(1, 5000).conflict
    assert watch.came(0) is None and not wire.gratuitous(0.05)
    net.ip_right("address", "del", f"{VIP}/32", "dev", LINK)
    time.sleep(0.06)
    agent.lease_for(1, 5000)
    state = agent.until(lambda state: state.held)
    assert not state.conflict and state.trouble == ""


def test_an_answer_counts_that_came_while_vipd_stood_still(net, vipd):
    """Until the probe's time was over."""
    agent, wire = vipd.start().agent(), ArpWatch(net)
    for epoch in range(1, 100):
        agent.lease_for(epoch, 5000)
        while wire.next(5)[2] != "0.0.0.0":
            pass
        vipd.send_signal(signal.SIGSTOP)
        if not net.has_vip():
            break
        vipd.send_signal(signal.SIGCONT)  # stopped too late
        agent.release(epoch)
    answer_for_the_address(net)
    time.sleep(0.01)
    vipd.send_signal(signal.SIGCONT)
    assert not agent.until(lambda state: state.conflict).held
    assert not net.has_vip()


def test_later_answers_are_reported_while_the_address_stays(net, vipd):
    vipd.start()
    agent = hold(vipd)
    answer_for_the_address(net)
    state = agent.until(lambda state: state.conflict)
    assert state.held and STRANGER.hex(":") in state.trouble
    assert net.has_vip()


def test_another_interface_on_the_same_network_is_no_other_host(net, vipd):
    """The kernel asks for its neighbours by any of them, and names the address it answers from."""
    own = bytes.fromhex("02005e000002")
    net.ip("link", "add", "second", "address", own.hex(":"), "type", "veth", "peer", "name", "third")
    net.ip("address", "add", "198.51.100.8/24", "dev", "second")
    vipd.start()
    agent = hold(vipd)
    for mac in (own, STRANGER):
        answer_for_the_address(net, mac)
    state = agent.until(lambda state: state.conflict)
    assert STRANGER.hex(":") in state.trouble and own.hex(":") not in vipd.text()
    net.ip("link", "del", "second")


def test_link_down_is_reported_and_its_return_announced(net, vipd):
    vipd.start()
    agent = hold(vipd)
    net.ip_right("link", "set", LINK, "down")
    state = agent.until(lambda state: not state.link_up)
    assert "down" in state.trouble
    wire = ArpWatch(net)
    net.ip_right("link", "set", LINK, "up")
    state = agent.until(lambda state: state.link_up)
    assert state.held and wire.gratuitous(0.3)
    assert agent.query().trouble == ""


def test_address_is_taken_though_the_link_is_down(net, vipd):
    vipd.start()
    net.ip_right("link", "set", LINK, "down")
    agent = vipd.agent()
    while agent.query().link_up:  # the kernel may take a second to tell
        agent.until(lambda state: not state.link_up)
    state = agent.lease_for(1, 5000)
    assert state.held and not state.link_up and "no carrier" in state.trouble


def test_interface_may_vanish_and_come_back(net, vipd):
    vipd.start()
    agent = hold(vipd)
    net.ip("link", "del", LINK)
    assert agent.until(lambda state: "no interface" in state.trouble and not state.held)
    watch = AddressWatch(net)
    net.join()
    assert agent.until(lambda state: state.held and state.link_up)
    assert watch.came() and net.has_vip()
    assert not agent.release(1).held


def test_lease_may_end_while_the_interface_is_away(net, vipd):
    vipd.start()
    agent = hold(vipd, 500)
    net.ip("link", "del", LINK)
    time.sleep(0.6)
    watch = AddressWatch(net)
    net.join()
    assert watch.wait(watch.NEW, 0.2) is None
    assert not agent.query().held


def test_missing_interface_is_waited_for(net, vipd):
    net.ip("link", "set", LINK, "down")
    net.ip("link", "set", LINK, "name", "other0")
    vipd.start()
    agent = vipd.agent()
    state = agent.lease_for(1, 5000)
    assert not state.held and not state.link_up and f"no interface {LINK}" in state.trouble
    net.ip("link", "set", "other0", "name", LINK)
    net.ip("link", "set", LINK, "up")
    assert agent.until(lambda state: state.held and state.link_up)


def overrun(net, vipd, first, last):
    """For a vipd that is stopped: more events than its socket holds, so that the first change is queued and the last is lost."""
    flood = [f"address {verb} 198.51.100.{n}/32 dev {LINK}" for _ in range(4) for verb in ("add", "del") for n in range(1, 250)]
    batch = vipd.directory / "batch"
    batch.write_text("\n".join([first, *flood, last, ""]))
    net.ip("-batch", str(batch))


def test_lost_events_are_made_up_for(net, vipd):
    """More events than the socket holds while vipd is stopped: it looks at everything again."""
    vipd.start()
    agent = hold(vipd)
    vipd.send_signal(signal.SIGSTOP)
    overrun(net, vipd, "", f"address del {VIP}/32 dev {LINK}")
    watch = AddressWatch(net)
    vipd.send_signal(signal.SIGCONT)
    assert watch.came()
    assert "kernel events were lost" in vipd.text()
    assert agent.query().held and now_us() < agent.query().deadline_us


def test_events_from_before_a_loss_are_not_believed_after_it(net, vipd):
    vipd.start()
    agent = hold(vipd)
    vipd.send_signal(signal.SIGSTOP)
    overrun(net, vipd, f"link set {LINK} down", f"link set {LINK} up")
    until = time.monotonic() + 5
    while "state UP" not in net.ip("link", "show", LINK).stdout:  # the kernel tells so a little later; that must be lost, too
        assert time.monotonic() < until
    vipd.send_signal(signal.SIGCONT)
    agent.query()
    watch = AddressWatch(net)
    net.ip("address", "del", f"{VIP}/32", "dev", LINK)
    assert watch.came()  # whatever was queued before is read by now
    assert "kernel events were lost" in vipd.text()
    assert agent.query().link_up
