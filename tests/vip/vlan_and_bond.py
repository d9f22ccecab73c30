"""Addresses on a VLAN and on a bond. It needs a kernel with the modules 8021q and bonding, so no tier collects it: name this file to pytest."""

import pytest

from conftest import LINK, VIP, VIP6, ArpWatch, listed
from test_connections import connect, hold, serve  # noqa: F401 - serve is a fixture
from test_ipv6 import ADVERTISEMENT, NdpWatch

ON_VLAN = ("198.18.7.10", "2001:db8:7::10")


@pytest.fixture
def bonded(net):
    """The left host's interface is a bond of two cables to the right host's bridge, with VLAN 7 on top."""
    net.ip("link", "del", LINK)
    net.ip("link", "add", LINK, "type", "bond", "mode", "active-backup", "miimon", "20", "num_grat_arp", "0")
    net.ip_right("link", "add", LINK, "type", "bridge")
    for cable in ("cable0", "cable1"):
        net.ip("link", "add", cable, "master", LINK, "type", "veth", "peer", "name", cable, "netns", net.right)
        net.ip_right("link", "set", cable, "master", LINK, "up")
    for ip, host in ((net.ip, 11), (net.ip_right, 12)):
        ip("link", "add", "vlan7", "link", LINK, "type", "vlan", "id", "7")
        for interface, four, six in ((LINK, "192.0.2.", "2001:db8::"), ("vlan7", "198.18.7.", "2001:db8:7::")):
            ip("link", "set", interface, "up")
            ip("address", "add", f"{four}{host}/24", "dev", interface)
            ip("address", "add", f"{six}{host}/64", "dev", interface, "nodad")
    yield
    for interface in ("cable0", "cable1", LINK):
        net.ip("link", "del", interface)
    net.ip_right("link", "del", LINK)


def test_they_are_reached_and_announced_again_when_the_bond_changes_cables(net, bonded, vipd, serve):  # noqa: F811
    serve("::")
    vipd.start(addresses=listed((VIP + "/32", LINK), (VIP6 + "/128", LINK), (ON_VLAN[0] + "/32", "vlan7"), (ON_VLAN[1] + "/128", "vlan7")))
    for address in (VIP, VIP6, *ON_VLAN):
        agent = hold(vipd, 60000, address=address)
        connect(net, address).close()
    assert all(f" {address}/" in net.ip("address", "show", "dev", "vlan7").stdout for address in ON_VLAN)

    arp = ArpWatch(net)
    while arp.collect(2, lambda packet: packet[2] == VIP):  # the lease's own announcements
        pass
    ndp = NdpWatch(net)
    net.ip_right("link", "set", "cable0", "down")
    assert arp.collect(2, lambda packet: packet[2] == packet[3] == VIP), "vipd must announce it: this bond does not"
    assert ndp.next().kind == ADVERTISEMENT
    for address in (VIP, VIP6, *ON_VLAN):
        connect(net, address).close()

    net.ip_right("link", "set", "cable1", "down")
    assert agent.until(lambda state: state.address == ON_VLAN[0] and not state.link_up).trouble == "interface vlan7 is down or has no carrier"
