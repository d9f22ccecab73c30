"""Copies of a database of real size, with default settings and a repository in a directory: what a copy after a day's changes stores, how
long copies and restores take, and what commits lose meanwhile."""

import concurrent.futures
import json
import os
import shutil
import subprocess
import time

import cost
from backups import BATCH_ROWS, LOAD_S, ROW_BYTES, SESSIONS, Bench
from bed import host
from bed.cluster import VIP
from bed.host import BedError
from pgbackrest import PgBackRest

BATCHES_PER_GB = 10 ** 9 // ROW_BYTES // BATCH_ROWS
TABLE_ROWS = 10 ** 8 // ROW_BYTES

FIGURES = {
    "full_s": "a full copy, s",
    "pgbackrest_full_s": "... by pgBackRest",
    "next_s": "the next copy, s",
    "pgbackrest_next_s": "... by pgBackRest",
    "next_percent": "it stores, % of a full one",
    "pgbackrest_next_percent": "... pgBackRest",
    "own_percent": "... `mariadb-backup --incremental`",
    "restic_percent": "... restic",
    "rdiff_percent": "... librsync",
    "rdiff_s": "... which takes, s",
    "restore_s": "a restore of both, s",
    "pgbackrest_restore_s": "... by pgBackRest",
    "table_s": "a table of 100 MB back takes longer than that by, s",
    "commits_percent": "commits during a full copy, % of those without one",
    "peak_mb": "peak of our largest process, MB",
}


def shell(line, *arguments):
    return subprocess.run(["bash", "-o", "pipefail", "-c", line, *arguments], check=True, text=True, capture_output=True, cwd="/").stdout


class Rivals:
    """Other ways to store what has changed, tried on the replica's files at rest."""

    def __init__(self, bench):
        self.bench, self.server = bench, bench.replica.server
        self.folder = bench.cluster.client.directory("rivals", 0)
        self.environment = "export RESTIC_PASSWORD=bench RESTIC_REPOSITORY=$0/restic RESTIC_CACHE_DIR=$0/cache; cd $0; "
        self.table = '%s/%s' % (self.server.datadir, "base" if bench.cluster.kind == "postgresql" else "shop")
        self.tar = "{ tar -c --sort=name --mtime=@0 -C %s . || [ $? = 1 ]; } | " % self.table  # 1: the server wrote to a file meanwhile
        self.run("restic init")
        self.full = {"restic": self.restic(), "rdiff": int(self.run(self.tar + "zstd -1 | wc -c"))}
        self.run(self.tar + "rdiff --block-size=8192 signature - signature")
        if bench.cluster.kind == "mariadb":
            self.full["own"] = self.own("")

    def run(self, line):
        return shell(self.environment + line, self.folder)

    def restic(self):
        self.run("restic backup " + self.table)
        return int(self.run("du -sb restic").split()[0])

    def own(self, options):
        return int(self.run("mariadb-backup --no-defaults --backup --user=root --socket=%s --stream=xbstream --extra-lsndir=$0 %s | zstd -1 | wc -c"
                            % (self.server.socket, options)))

    def note_next(self):
        self.bench.note("restic_percent", 100 * (self.restic() / self.full["restic"] - 1))
        begun = time.monotonic()
        self.bench.note("rdiff_percent", 100 * int(self.run(self.tar + "rdiff delta signature | zstd -1 | wc -c")) / self.full["rdiff"])
        self.bench.note("rdiff_s", time.monotonic() - begun)
        if "own" in self.full:
            self.bench.note("own_percent", 100 * self.own("--incremental-basedir=$0") / self.full["own"])
        shutil.rmtree(self.folder)


class Large(Bench):
    def __init__(self, run, kind, rounds, gigabytes):
        super().__init__(run, kind, rounds)
        self.gigabytes, self.postgresql = gigabytes, kind == "postgresql"
        self.rows = gigabytes * BATCHES_PER_GB * BATCH_ROWS - TABLE_ROWS
        self.backups.configure(self.replica, interval_s=None, verify_days=0)
        self.backups.configure(self.primary, interval_s=None, verify_days=0)

    def rest_servers(self):
        """As after some hours: the files have all that was written."""
        self.cluster.wait_settled(timeout_s=1200)
        if self.postgresql:
            self.primary.server.query("VACUUM", "CHECKPOINT", timeout_s=1200)
            self.cluster.wait_settled(timeout_s=1200)
        self.replica.server.query("CHECKPOINT" if self.postgresql else "FLUSH TABLES shop.bulk, shop.part FOR EXPORT", timeout_s=1200)
        os.sync()

    def load_data(self):
        self.primary.server.query("CREATE TABLE shop.part (id INT PRIMARY KEY, body VARCHAR(500) NOT NULL)")
        for first in range(0, self.rows // BATCH_ROWS, BATCHES_PER_GB):
            self.fill(range(first, min(first + BATCHES_PER_GB, self.rows // BATCH_ROWS)))
            self.cluster.wait_settled(timeout_s=1200)
            for node in self.cluster.data * (not self.postgresql):  # or the logs would take as much room again
                node.server.query("FLUSH LOCAL BINARY LOGS")
                node.server.query("PURGE BINARY LOGS TO '%s'" % node.server.query("SHOW BINARY LOGS")[-1]["Log_name"])
        self.primary.server.query(*("INSERT INTO shop.part SELECT * FROM shop.bulk WHERE id >= %d AND id < %d" % (first, first + BATCH_ROWS)
                                    for first in range(0, TABLE_ROWS, BATCH_ROWS)), timeout_s=120)
        self.rest_servers()

    def change_rows(self, number):
        """One row in a hundred: the newest 0.9 %, and one in a thousand of the others."""
        recent, change = self.rows * 991 // 1000, "UPDATE shop.bulk SET body = CONCAT('%08d', SUBSTRING(body, 9)) WHERE " % number
        scattered = range(number * 97, recent, 1000)
        self.primary.server.query(
            *(change + "id >= %d AND id < %d" % (first, first + BATCH_ROWS) for first in range(recent, self.rows, BATCH_ROWS)),
            *(change + "id IN (%s)" % ",".join(map(str, scattered[at:at + 500])) for at in range(0, len(scattered), 500)), timeout_s=120)
        self.rest_servers()
        self.calm()

    def copy(self, *options):
        """Notes the peak, and returns (seconds, bytes stored)."""
        seconds, peak = self.timed("backup", "now", *options)
        self.peak = max(self.peak, peak)
        return seconds, json.loads(self.backups.mhactl("backup", "list", "-o", "json").stdout)["lines"][-1]["copies"][-1]["stored_bytes"]

    def forget_copies(self):
        for path in self.backups.files("line-*/copy/*")[:-1]:
            shutil.rmtree(path)

    def one_round(self, number, rival):
        rivals = Rivals(self) if number == 0 and self.gigabytes == 1 else None
        if rival:
            self.note("pgbackrest_full_s", rival.copy())
        seconds, full_bytes = self.copy("--full")
        self.note("full_s", seconds)
        self.forget_copies()
        self.change_rows(number + 1)
        if rival:
            self.note("pgbackrest_next_s", rival.copy("incr"))
            self.note("pgbackrest_next_percent", rival.last_percent())
        seconds, next_bytes = self.copy()
        self.note("next_s", seconds)
        self.note("next_percent", 100 * next_bytes / full_bytes)
        if rivals:
            rivals.note_next()
        if rival:
            directory = self.backups.new_directory()
            self.note("pgbackrest_restore_s", rival.restore(directory))
            shutil.rmtree(directory)
        seconds, peak = self.restore()
        self.note("restore_s", seconds)
        self.peak = max(self.peak, peak)

    def table_back(self):
        self.replica, replica = self.primary, self.replica  # `timed` runs there
        try:
            seconds, _ = self.timed("restore", "--to", "latest", "--table", "shop.part", "--as", "back", "--yes")
        finally:
            self.replica = replica
        if self.primary.server.query("SELECT COUNT(*) AS n FROM shop.back")[0]["n"] != TABLE_ROWS:
            raise BedError("the table that came back lacks rows")
        self.note("table_s", seconds - self.found["restore_s"][-1])

    def commits(self):
        alone = cost.measure(self.cluster, VIP, SESSIONS, LOAD_S)["per_second"]
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(cost.measure, self.cluster, VIP, SESSIONS, LOAD_S)
            while not running.done():
                copier = self.cluster.run.spawn(self.backups.command(self.replica, "backup", "now", "--full"), stdout=subprocess.DEVNULL,
                                                stderr=subprocess.DEVNULL)
                while copier.poll() is None and not concurrent.futures.wait([running], 0.1).done:
                    pass
                if copier.poll():
                    raise BedError("a copy failed under load")
                copier.terminate()
                copier.wait()
        self.note("commits_percent", 100 * running.result()["per_second"] / alone)
        for name, copy in self.backups.listed().items():  # the next would go on from there
            if copy["state"] == "unfinished":
                shutil.rmtree(*self.backups.files("line-*/copy/" + name))
        self.calm()

    def copy_and_restore(self):
        self.peak = 0
        rival = PgBackRest(self.primary, keep=1) if self.postgresql else None
        for number in self.rounds:
            self.one_round(number, rival)
        if rival:
            rival.finish_archive()
        self.table_back()
        self.note("peak_mb", self.peak)

    def measure(self, whole):
        self.load_data()
        self.backups.begin(wait=False)
        self.backups.wait_copied(3600)
        if whole:
            self.copy_and_restore()
        self.calm()
        for _ in self.rounds:
            self.commits()
        return self.found


def bench_large(kind, rounds, gigabytes, whole):
    """{figure: [value]}; unless `whole`, only what commits lose."""
    missing = [name for name in ("restic", "rdiff") if not shutil.which(name)]
    if missing:
        raise BedError("the comparison needs other programs; run `apt install %s`" % " ".join(missing))
    with host.Run("release", "bench") as run:
        return Large(run, kind, rounds, gigabytes).measure(whole)
