"""The addresses of the test Kubernetes. MHA_KUBE_FAMILIES chooses them when it starts: IPv4 (the default), IPv6, or both with a comma."""

import collections
import os

from . import BedError

# `host` takes 1 for the control plane and 1N for node N, `node_pods` takes N.
Network = collections.namedtuple("Network", "host lan pods node_pods services api_service")
NETWORKS = {"IPv4": Network("10.90.0.%s", "10.90.0.0/24", "10.244.0.0/16", "10.244.%s.0/24", "10.96.0.0/16", "10.96.0.1"),
            "IPv6": Network("fd00:90::%s", "fd00:90::/64", "fd00:244::/48", "fd00:244:0:%s::/64", "fd00:96::/112", "fd00:96::1")}


def wanted_families():
    text = os.environ.get("MHA_KUBE_FAMILIES") or "IPv4"
    if text not in ("IPv4", "IPv6", "IPv4,IPv6", "IPv6,IPv4"):
        raise BedError("MHA_KUBE_FAMILIES is %s: choose IPv4, IPv6, IPv4,IPv6 or IPv6,IPv4" % text)
    return text.split(",")


def with_port(address, port):
    return ("[%s]:%d" if ":" in address else "%s:%d") % (address, port)
