"""What a replica's prediction was made from, read from its dbworker's debug log. tests/unit/test_backlog_replay.c has the format."""

import itertools
import os
import re

from bed.host import wait_for

INPUT = re.compile(r" debug: backlog: (.*)\n")
ELECTION_MS = 1000  # of the profile "lan"


class Recorder:
    """Begins with a probe of a replica that has applied everything."""

    def __init__(self, replica):
        self.path = os.path.join(replica.host.dir, "log", "agent.log")
        self.begin, self.end = os.path.getsize(self.path), None
        wait_for("%s is probed" % replica.name, lambda: any(line.startswith("probe ") for line in self.inputs()), 30)

    def stop(self):
        self.end = os.path.getsize(self.path)

    def inputs(self):
        with open(self.path, "rb") as log:
            log.seek(self.begin)
            return INPUT.findall(log.read(self.end - self.begin if self.end else -1).decode(errors="replace"))


def save(folder, name, title, found):
    """Under the first number that is free, so that no earlier recording is lost."""
    os.makedirs(folder, exist_ok=True)
    paths = (os.path.join(folder, "%s-%d.probes" % (name, number)) for number in itertools.count(1))
    with open(next(path for path in paths if not os.path.exists(path)), "w") as file:
        print("# %s; the status predicted %s ms" % (title, found.predicted_ms), "election_ms %d" % ELECTION_MS, *found.inputs,
              "outage_ms %.0f" % found.waited_ms, sep="\n", file=file)
