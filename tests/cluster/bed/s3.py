"""An S3 server, SeaweedFS, on a host of its own. The bed has no route out, and both sides get explicit keys."""

import json
import os

from .host import REPOSITORY, BedError, Host, wait_for

SERVICE = "weed"


class S3:
    repository = "rclone:s3:backups"

    def __init__(self, run, switch):
        weed = os.path.join(os.environ.get("MHA_SEAWEEDFS", os.path.join(REPOSITORY, "build/servers/seaweedfs")), "bin/weed")
        if not os.path.exists(weed):
            raise BedError("%s is missing; run `make seaweedfs`" % weed)
        host = self.host = Host(run, "s3", 90, switch)
        keys = host.file("etc/s3.json", json.dumps({"identities": [
            {"name": "bed", "credentials": [{"accessKey": "bed", "secretKey": "bed-secret"}], "actions": ["Admin", "Read", "Write", "List"]}]}))
        self.config = self.configure("rclone.conf", "bed-secret")
        known = host.run_command("env", "-i", weed, "server", "-h")
        private = ["-master.telemetry=false"] if "-master.telemetry" in known.stdout + known.stderr else []
        data = host.directory("data", 0)
        # Its sockets have fixed names in /tmp.
        host.service(SERVICE, ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /tmp && cd /tmp && exec env -i "$@"', host.dir, weed, "server",
                               "-ip=" + host.address, "-dir=" + os.path.relpath(data, host.dir), "-s3",
                               "-s3.config=" + os.path.relpath(keys, host.dir), "-master.volumeSizeLimitMB=256", "-volume.max=30", *private])
        host.start(SERVICE)

    def configure(self, name, secret):
        return self.host.file(name, "[s3]\ntype = s3\nprovider = Other\nenv_auth = false\naccess_key_id = bed\nsecret_access_key = %s\n"
                                    "region = none\nendpoint = http://%s:8333\n" % (secret, self.host.address))

    def rclone(self, *arguments, check=True):
        """With rclone's usual retries: while SeaweedFS makes a bucket's volumes, it answers some uploads with error 500."""
        result = self.host.run_command("env", "-i", "rclone", "--config", self.config, *arguments, input="ready")
        if check and result.returncode != 0:
            raise BedError("rclone %s: %s\n-- %s\n%s" % (" ".join(arguments), result.stderr, SERVICE, self.host.log(SERVICE)[-3000:]))
        return result

    def wait_ready(self):
        """SeaweedFS 4.18 takes the first file at once. It then holds the next for up to 20 s, while its master is "warming up"."""
        upload = ("--retries=1", "--low-level-retries=1", "rcat", "s3:backups/ready")
        for which in ("first", "second"):
            wait_for("the bucket takes a %s file" % which, lambda: self.rclone(*upload, check=False).returncode == 0, 120, 1)

    def files(self):
        return sorted(self.rclone("lsf", "-R", "--files-only", "s3:backups").stdout.split())
