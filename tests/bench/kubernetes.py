"""The operator's goals on a real Kubernetes: outages through the Service, times to start, and memory."""

import collections
import os
import statistics
import sys
import time
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "kube"))

from bed.wire import now_ns  # noqa: E402
from kubebed import REPOSITORY, BedError, wait_for  # noqa: E402
from kubebed.kubernetes import OUR_IMAGE, running  # noqa: E402
from kubebed.space import Space  # noqa: E402

CLUSTERS = 50
REST_S = 3  # kube-proxy delays a change that follows another closely
# Title, unit and goal.
FIGURES = {
    "kill": ("the primary's server is killed", "ms", 300),
    "switchover": ("switchover", "ms", 300),
    "delete": ("the primary's pod is deleted", "ms", 300),
    "drain": ("the primary's node is drained", "ms", 300),
    "crash": ("the primary's container is killed", "ms", 1300),
    "cut": ("the primary's node is cut off", "ms", 1300),
    "service": ("what the Service adds to these", "ms", 100),
    "start": ("from `kubectl apply` to the first write", "s", 20),
    "delete_all": ("all pods are deleted", "s", 15),
    "redundant": ("from a pod's deletion until the cluster is redundant again", "s", 10),
    "memory": ("our programs in the primary's pod (proportional set size)", "MB", 40),
}
EVENTS = ("kill", "switchover", "delete", "drain", "crash", "cut", "delete_all")


def memory_mb(pids, file, field):
    return sum(int(line.split()[1]) for pid in pids for line in Path("/proc/%d/%s" % (pid, file)).read_text().splitlines()
               if line.startswith(field + ":")) / 1024


def one_round(db, event):
    """{figure: value}"""
    old, node, pods = db.primary(), db.node(db.primary()), db.pods()
    others = [db.address(pod) for pod in db.replicas()]
    client, direct = db.write(measuring=True), db.write_at(db.address(old), *others, measuring=True)
    direct.wait_write()
    time.sleep(REST_S)
    begun = now_ns()
    if event == "cut":
        with db.kube.cut_off(node):
            client.wait_write()
    elif event == "drain":
        with db.kube.cordoned(node):
            db.kube.kubectl("drain", node, "--delete-emptydir-data", "--timeout=120s")
    else:
        {"kill": db.kill_server, "switchover": lambda pod: db.mhactl("switchover", pod=pod), "delete": db.delete_pods, "crash": db.kill,
         "delete_all": lambda _: db.delete_pods(*pods)}[event](old)
    if event == "delete_all":
        direct.stop()
        db.wait_healthy()
        client.wait_write()
        found = {event: client.gap_ms(begun) / 1000}
    else:
        client.wait_write()
        address = db.address(db.primary(but=old))
        client.wait_write()
        direct.wait_write()
        direct.stop()
        found = {event: client.gap_ms(begun), "service": client.gap_ms(begun) - direct.gap_ms(begun)}
    if event == "delete":
        wait_for("the new pod is ready", lambda: db.address(old) != pods[old]["status"]["podIP"] and db.gate(db.address(old), "/replica")
                 and (db.gate(address) or {}).get("redundant"), 240, 0.2)
        found["redundant"] = (now_ns() - begun) / 1e9
    if event == "crash":  # or the kubelet would wait longer before each restart
        db.delete_pods(old)
    db.verify()
    client.stop()
    return found


def start(space, engine):
    space.install_operator()
    space.operator()
    space.kube.server_image(engine)
    begun = time.monotonic()
    db = space.database(engine)
    wait_for("the Service has an endpoint", db.endpoints, 240, 0.2)
    db.wait_sql("CREATE TABLE IF NOT EXISTS first_write (k INT PRIMARY KEY)")
    return db, time.monotonic() - begun


def bench_server(kube, engine, events, rounds):
    """Each round has a new cluster."""
    found = collections.defaultdict(list)

    def note(**figures):
        print("bench: kubernetes server=%s %s" % (engine, " ".join("%s=%.1f" % item for item in figures.items())), flush=True)
        for name, value in figures.items():
            found[name].append(value)

    for _ in range(rounds):
        with Space(kube) as space:
            try:
                db, seconds = start(space, engine)
                db.wait_healthy()
                note(start=seconds, memory=memory_mb(db.processes(db.primary(), "mha4rdb-"), "smaps_rollup", "Pss"))
                for event in events:
                    note(**one_round(db, event))
            except (BedError, AssertionError) as e:
                raise BedError("%s\n%s" % (e, space.save(REPOSITORY + "/build/kube/failed/bench"))) from e
        wait_for("the namespace is gone", lambda: not kube.get("namespaces", space.name), 240, 1)
    return found


def operator_mb(kube, engine):
    """Its peak. One machine cannot run 150 servers: the other clusters' pods stay pending, and get copies of the running one's reports."""
    with Space(kube) as space:
        db, _ = start(space, engine)
        db.wait_healthy()
        reports = space.get("configmaps", "shop-reports")["data"]
        for number in range(1, CLUSTERS):
            other = space.database(engine, "c%d" % number, nodeSelector={"no": "node"})
            wait_for("the operator has seen its pods", lambda: other.status().get("replicas") == 3, 120, 0.3)
            space.patch("configmaps", other.name + "-reports", {"data": {pod.replace("shop", other.name): text for pod, text in reports.items()}})
        grown = memory_mb(kube.processes(space.operator()), "status", "VmHWM")
        space.kill_operator()  # a new one reads everything at once
        db.change(networkPolicy={"enabled": False})
        db.wait_healthy()
        return max(grown, memory_mb(kube.processes(space.operator()), "status", "VmHWM"))


def bench_kubernetes(engines, events, rounds):
    if not set(events or ()) <= set(EVENTS):
        raise BedError("the events on Kubernetes are " + ", ".join(EVENTS))
    with running() as kube:
        found = {engine: bench_server(kube, engine, events or EVENTS, rounds) for engine in engines}
        print("\n| on Kubernetes | goal | %s |\n| --- | --- |%s" % (" | ".join(found), " --- |" * len(found)))
        for name, (title, unit, goal) in FIGURES.items():
            if name in found[engines[0]]:
                print("| %s | %d %s | %s |" % (title, goal, unit, " | ".join(cell(each[name], unit, goal) for each in found.values())))
        print("\nThrough the Service: median (smallest to largest) of %d rounds; no acknowledged row was lost." % rounds, flush=True)
        if not events:
            print("With %d clusters, of which one runs, the operator needs at most %.1f MB (goal: 30). Our image is %.1f MB (goal: 15)."
                  % (CLUSTERS, operator_mb(kube, engines[0]), os.path.getsize(OUR_IMAGE) / 2**20))


def cell(values, unit, goal):
    median = statistics.median(values)
    return "{1:.{0}f} ({2:.{0}f} to {3:.{0}f})".format(int(unit != "ms"), median, min(values), max(values)) + ", missed" * (median > goal)
