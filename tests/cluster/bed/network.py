"""Which families of addresses the hosts of a run have, and which of them the cluster uses.

    ipv4   members, servers and the VIP on IPv4. The hosts have an IPv6 address too, as most hosts do.
    ipv6   IPv6 alone: no host has an IPv4 address but the loopback.
    dual   members and servers on IPv6; the VIP on IPv4, and a second one on IPv6.

MHA_NETWORK names the one for tests that choose none.
"""

import collections
import os

IPV4, IPV6 = "192.0.2.", "2001:db8:77::"  # a host's number follows, in decimal digits in both


class Network(collections.namedtuple("Network", "name has_ipv4 prefix vips")):
    """`prefix`: of the addresses of members and servers. `vips`: vip.address, then the additional ones."""

    @property
    def subnet(self):
        return self.prefix + ("0/24" if self.prefix == IPV4 else "/64")

    def adapt(self, statements):
        """The samples' accounts, for this network."""
        return [s.replace("'%s%%'" % IPV4, "'%s%%'" % self.prefix) for s in statements]


NETWORKS = {n.name: n for n in (Network("ipv4", True, IPV4, (IPV4 + "10",)), Network("ipv6", False, IPV6, (IPV6 + "10",)),
                                Network("dual", True, IPV6, (IPV4 + "10", IPV6 + "10")))}
DEFAULT = NETWORKS[os.environ.get("MHA_NETWORK") or "ipv4"]


def bracketed(address):
    """As it is written before a port."""
    return "[%s]" % address if ":" in address else address
