"""A real Kubernetes in network namespaces that have no route out. It changes no setting of the machine.

    tools.py        fetches Kubernetes and a node's programs
    images.py       stand-ins for the official database images
    kubernetes.py   the control plane and the nodes: power, cables, images, kubectl and helm
    networks.py     their addresses, in one family or both
    host.sh         what runs on each of those hosts
    storage.py      the storage classes and their provisioner
    api.py          requests to the API server
    space.py        a namespace with an operator
    database.py     a cluster in it: state, faults and SQL
    client.py       writes rows, and records which were acknowledged
"""

import os
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.normpath(os.path.join(HERE, "../..", folder)) for folder in ("cluster", "machines")]

from bed.host import REPOSITORY, BedError, end_on_signals, wait_for  # noqa: E402, F401

ENGINES = ("mariadb", "mysql", "postgresql")


def run(*command, check=True, input="", **options):
    """Returns its standard output, or raises BedError. With check=False it returns the CompletedProcess."""
    result = subprocess.run([str(word) for word in command], text=True, capture_output=True, input=input, **options)
    if check and result.returncode:
        raise BedError("%s: %s" % (" ".join(result.args), (result.stdout + result.stderr).strip()[-2000:]))
    return result.stdout if check else result


def module(name):
    """The command that runs one of these modules as a program."""
    return ["env", "PYTHONPATH=" + os.path.dirname(HERE), sys.executable, "-B", "-m", "kubebed." + name]


def stays(what, condition, seconds):
    """For what must not happen, there is no event to wait for."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert condition(), "no longer true: " + what
        time.sleep(0.5)
