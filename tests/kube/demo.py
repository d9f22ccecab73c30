"""`sudo make demo-kubernetes`: starts a Kubernetes, installs the operator, makes a cluster, kills its primary and counts the rows."""

import argparse
import sys
import textwrap
import time

import yaml

from kubebed import ENGINES, REPOSITORY, BedError, end_on_signals, wait_for
from kubebed.database import Database
from kubebed.kubernetes import running
from kubebed.space import Space


def show(space, command, **options):
    print("\n$ kubectl %s\n%s" % (command, space.kubectl(*command.split(), **options)), end="")


def follow(db):
    """Prints what the operator says, until the cluster is healthy."""
    begun, said = time.monotonic(), [None]

    def healthy():
        message = db.condition("Reconciling").get("message")
        if message and message != said[-1]:
            said.append(message)
            print("  %3.0f s: %s" % (time.monotonic() - begun, textwrap.shorten(message, 150)))
        return not db.trouble()
    wait_for("the cluster is healthy", healthy, 600, 2)


def demonstrate(space, engine):
    print("Installing the operator with Helm.")
    space.install_operator()
    space.operator()
    print("Putting a stand-in for the server's official image on the nodes.")
    manifest = yaml.safe_dump(space.manifest(engine, replicas=3), sort_keys=False)
    print("\n" + manifest, end="")
    db, begun = Database(space, engine), time.monotonic()
    show(space, "apply -f -", input=manifest)
    follow(db)
    print("\nThe cluster is ready and redundant after %.0f s." % (time.monotonic() - begun))
    client = db.write(measuring=True)
    show(space, "get databasecluster -o wide")
    show(space, "get pods")

    old = db.primary()
    print("\nA client is writing through the Service shop-primary. Killing the server in %s." % old)
    begun = client.wait_write()
    db.kill_server(old)
    client.wait_write()
    print("%s has taken over. The client waited %.0f ms." % (db.primary(but=old), client.gap_ms(begun)))
    follow(db)
    db.verify()
    show(space, "exec %s -- /mha4rdb/bin/mhactl status" % old)
    print("\nCommits wait for a replica that is IN SYNC. One that has just restarted stands by at first.")
    print("%d rows were acknowledged, and none was lost." % len(db.check_rows()))


def main():
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--server", choices=ENGINES, default="mariadb")
    engine = arguments.parse_args().server
    end_on_signals()
    print("Starting Kubernetes on four nodes, in network namespaces. The first run fetches it, which takes a few minutes.")
    try:
        with running() as kube, Space(kube) as space:
            try:
                demonstrate(space, engine)
            except (BedError, AssertionError):
                print(space.save(REPOSITORY + "/build/kube/failed/demo"), file=sys.stderr)
                raise
    except (BedError, AssertionError) as e:
        sys.exit("demo: %s" % e)
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
