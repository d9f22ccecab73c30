#!/usr/bin/python3 -B
"""A Kubernetes that stays up, in build/kube/run or the folder that MHA_KUBE names. Tests use it when MHA_KUBE is set.

    kube.py check                 whether this machine can run it
    kube.py up | down
    kube.py kubectl | helm ...
    kube.py load IMAGE...         mha4rdb (from `make image`), mariadb, mysql or postgresql; prints each image's name
    kube.py operator NAMESPACE    makes that namespace, and installs or upgrades its operator
    kube.py run COMMAND...        on the clients' node, which reaches Services and pods by address
"""

import os
import sys

from kubebed import ENGINES, REPOSITORY, BedError, end_on_signals
from kubebed.kubernetes import Kubernetes, check_machine
from kubebed.space import Space


def main(verb="", *arguments):
    kube = Kubernetes(os.environ.get("MHA_KUBE") or os.path.join(REPOSITORY, "build/kube/run"))
    if verb in ("check", "up", "down") and not arguments:
        {"check": check_machine, "up": kube.up, "down": kube.down}[verb]()
    elif verb in ("kubectl", "helm", "run") and arguments:
        os.execvp("nsenter", kube.attach().enter(*[verb] * (verb != "run"), *arguments))
    elif verb == "load" and arguments and set(arguments) <= {"mha4rdb", *ENGINES}:
        kube.attach()
        for name in arguments:
            print(kube.our_image() if name == "mha4rdb" else kube.server_image(name))
    elif verb == "operator" and len(arguments) == 1:
        space = Space(kube.attach(), arguments[0])
        space.install_operator()
        print(space.image)
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    end_on_signals()
    try:
        main(*sys.argv[1:])
    except BedError as e:
        sys.exit("kube: %s" % e)
