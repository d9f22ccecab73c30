"""Debian's pgBackRest on a server of the bed, doing the same work as ours: zstd, encryption, and all processors."""

import json
import os
import shutil
import time

from bed.host import BedError, wait_for
from bed.postgresql import SUPERUSER, tool
from bed.server import as_user

CONF = """[global]
repo1-path={folder}/repository
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=bench
repo1-bundle=y
repo1-retention-full={keep}
compress-type=zst
process-max={processors}
start-fast=y
lock-path={folder}
spool-path={folder}
log-level-file=off
[shop]
pg1-path={server.datadir}
pg1-socket-path={server.sockets}
pg1-user={user}
"""


class PgBackRest:
    SETTINGS = "archive_mode = on\narchive_command = 'true'\n"

    def __init__(self, node, keep=99):
        if not shutil.which("pgbackrest"):
            raise BedError("pgBackRest is not installed; run `apt install pgbackrest`")
        self.node, self.user = node, node.host.run.users.database
        self.folder = node.host.directory("pgbackrest", self.user)
        conf = node.host.file("etc/pgbackrest.conf", CONF.format(folder=self.folder, processors=os.cpu_count(), server=node.server, user=SUPERUSER,
                                                                 keep=keep))
        self.program = [shutil.which("pgbackrest"), "--config=" + conf, "--stanza=shop"]
        self.run(*self.program, "stanza-create")
        self.archive_by(" ".join(self.program) + " archive-push %p")
        node.server.query("CHECKPOINT", timeout_s=120)

    def run(self, *command):
        result = self.node.host.run_command(*as_user(self.node.host.run), *command, cwd="/")
        if result.returncode != 0:
            raise BedError("%s: %s" % (" ".join(command), result.stdout + result.stderr))
        return result.stdout

    def archive_by(self, command):
        self.node.server.configure("archive_command = '%s'\n" % command)
        self.node.server.query("SELECT pg_reload_conf()")

    def copy(self, kind="full"):
        os.sync()
        begun = time.monotonic()
        self.run(*self.program, "--type=" + kind, "backup")
        return time.monotonic() - begun

    def last_percent(self):
        """What the last copy stored, against the one before."""
        *_, full, last = json.loads(self.run(*self.program, "--output=json", "info"))[0]["backup"]
        return 100 * last["info"]["repository"]["delta"] / full["info"]["repository"]["delta"]

    def finish_archive(self):
        self.run(*self.program, "check")  # waits for the last segment
        self.archive_by("true")

    def restore(self, directory):
        """Seconds until the log is replayed and the server has stopped, which is where ours ends."""
        os.mkdir(directory, 0o700)
        os.chown(directory, self.user, self.user)
        control = [tool("pg_ctl"), "-D", directory, "-l", self.folder + "/log"]
        options = "--config-file=%s --hba-file=%s/etc/pg_hba.conf --listen-addresses= --hot-standby=off --primary-conninfo= -k %s" % (
            self.node.host.file("etc/empty.conf", ""), self.node.host.dir, self.folder)
        os.sync()
        begun = time.monotonic()
        self.run(*self.program, "--pg1-path=" + directory, "restore")
        self.run(*control, "-o", options, "start")
        try:
            wait_for("pgBackRest's restore is replayed", lambda: not os.path.exists(directory + "/recovery.signal"), 300)
        finally:
            self.run(*control, "stop")
        return time.monotonic() - begun
