"""What the number of pieces costs: the same log as one piece, and as the nearly empty pieces of a day."""

import collections
import os
import resource
import shutil
import time

from bed import host
from bed.backup import SERVICE, Backups
from bed.chain import Chain
from bed.cluster import Cluster, sleep_ms
from bed.host import BedError

PIECES = 8640
ROWS = 100

FIGURES = {
    "restore_one_piece_s": "a restore over one piece, s",
    "restore_many_pieces_s": "... over the same log in 8,640 pieces",
    "find_many_pieces_s": "`backup find` over those, s",
}


def processor_s():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def bench_pieces(kind, rounds):
    """{figure: [seconds]}"""
    found = collections.defaultdict(list)

    def timed(name, *arguments):
        os.sync()
        begun, used = time.monotonic(), processor_s()
        printed = backups.mhactl(*arguments).stdout
        found[name].append(time.monotonic() - begun)
        print("bench: pieces server=%s %s=%.2f processor_s=%.2f" % (kind, name, found[name][-1], processor_s() - used), flush=True)
        return printed

    def restore(name):
        directory = backups.new_directory()
        timed(name, "restore", "--to", "latest", "--into", directory)
        with backups.serving(directory) as server:
            if server.query("SELECT COUNT(*) AS n FROM shop.item") != [{"n": ROWS}]:
                raise BedError("the restored server has other rows than the primary")
        shutil.rmtree(directory)

    with host.Run("release", "bench") as run:
        cluster = Cluster(run, kind=kind, data=("db1",), arbiter=None)
        backups = Backups(cluster, verify_days=0)
        primary = cluster.begin(writer=False)
        cluster.end_writing()
        backups.begin()
        primary.server.query("CREATE TABLE shop.item (i INT PRIMARY KEY)", "CREATE TABLE shop.gone (i INT PRIMARY KEY)")
        for number in range(ROWS):
            primary.server.query("INSERT INTO shop.item VALUES (%d)" % number)
            sleep_ms(100)
        primary.server.query("DROP TABLE shop.gone")
        backups.wait_archived()
        primary.host.stop(SERVICE)
        chain = Chain(backups)
        chain.write([chain.joined()])
        for _ in range(rounds):
            restore("restore_one_piece_s")
        chain.write(chain.spread(PIECES))
        for _ in range(rounds):
            restore("restore_many_pieces_s")
            if "before:" not in timed("find_many_pieces_s", "backup", "find", "--since", "1h"):
                raise BedError("`backup find` does not show the DROP TABLE")
    return found
