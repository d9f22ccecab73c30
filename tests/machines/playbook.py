"""packaging/ansible, run by this machine's Ansible from the network of the hosts, which has no route out."""

import json
import os
import re
import shutil
import subprocess

import systems
from hosts import base
from machines import HERE, ROOT, VIP

# Debian's mirrors are out of reach: what the system has in apt's cache stands in for them.
MIRROR = "/var/cache/apt/archives"


class Playbook:
    def __init__(self, hosts, folder, server, ssh=False):
        """ssh: as a user with sudo, instead of entering the containers as root, which is quicker."""
        self.ssh = ssh
        self.hosts, self.folder, self.server = hosts, folder, "mariadb" if server == "galera" else server
        self.variables = {"mha4rdb_cluster": "shop", "mha4rdb_server": server, "mha4rdb_vip": VIP, "mha4rdb_arbiter": "arb",
                          "mha4rdb_repository": "file:/srv/mha4rdb", "mha4rdb_repository_key": systems.REPOSITORY + "/mha4rdb.gpg"}
        self.inventory = {}  # host's name -> its variables
        self.indexes = {}
        self.variables.update(ansible_connection="container", ansible_user="root", ansible_python_interpreter="/usr/bin/python3")
        if ssh:
            systems.sh("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(folder / "key"))
            self.variables.update(ansible_connection="ssh", ansible_user="admin", ansible_private_key_file=str(folder / "key"),
                                  ansible_ssh_args="-F /dev/null -o IdentitiesOnly=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "
                                                   "-o KexAlgorithms=curve25519-sha256")

    def add(self, name, number=None, **variables):
        """A host with its server and Python, and without our packages."""
        server = None if name.startswith("arb") or self.server == "none" else self.server
        needed = "--no-install-recommends python3-apt" + (" openssh-server sudo" if self.ssh else "")
        if server not in self.indexes:
            systems.download(base(server), needed)
            self.indexes[server] = subprocess.run(["dpkg-scanpackages", "."], cwd=base(server) + MIRROR, check=True, text=True,
                                                  capture_output=True).stdout
        host = self.hosts.add(name, server, number, packages=False)
        host.write(MIRROR + "/Packages", self.indexes[server])
        host.write("/etc/apt/sources.list", "deb [trusted=yes] file:%s ./\n" % MIRROR)
        host.shell("apt-get update; apt-get install -q -y " + needed)
        if self.ssh:
            host.write("/home/admin/.ssh/authorized_keys", (self.folder / "key.pub").read_text())
            host.write("/etc/sudoers.d/admin", "admin ALL=(ALL) NOPASSWD: ALL\n")
            host.shell("useradd -p '*' admin; chown -R admin /home/admin; systemctl start ssh")
            variables["ansible_host"] = host.address
        shutil.copytree(systems.REPOSITORY, host.root + "/srv/mha4rdb")
        self.inventory[name] = variables
        return host

    def start(self, *options, **variables):
        """(its exit status, the number of changes, all that it printed at its most verbose)"""
        group = {"hosts": {name: {"ansible_nspawn": str(0 if self.hosts[name].ended() else self.hosts[name].process.pid), **own}
                           for name, own in self.inventory.items()},
                 "vars": {**self.variables, **variables}}
        inventory = self.folder / "inventory.json"
        inventory.write_text(json.dumps({"mha4rdb": group}))
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "LC_ALL": "C.UTF-8", "PYTHONDONTWRITEBYTECODE": "1",
                       "ANSIBLE_CONNECTION_PLUGINS": HERE + "/connection_plugins"}
        done = subprocess.run(["ip", "netns", "exec", self.hosts.switch, "ansible-playbook", "-vvv", "--diff", "-i", inventory, *options,
                               ROOT + "/packaging/ansible/mha4rdb.yml"], env=environment, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        (self.folder / "said").write_text(done.stdout)
        print(*re.findall(r"(?m)^(?:changed|fatal|failed|ERROR|\[WARN|\S+ +: ok=).{0,140}", done.stdout), sep="\n")
        self.assert_no_secrets(done.stdout)
        return done.returncode, sum(map(int, re.findall(r" changed=(\d+)", done.stdout))), done.stdout

    def assert_no_secrets(self, said):
        running = [host for host in self.hosts.all if not host.ended()]
        said += "".join(host.shell("journalctl --no-pager --all") for host in running)
        assert not re.search(r"\b([0-9a-z]{4}-){6}[0-9a-z]{4}\b", said), "a code is in a log"
        for host in running:
            secrets = re.findall(r"[\w-]{32,}", "\n".join(host.secrets()))  # an arbiter's key is only a part of its line
            assert not any(secret in said for secret in secrets), "a key or a password is in a log"

    def run(self, *options, **variables):
        """The number of changes."""
        status, changes, said = self.start(*options, **variables)
        assert status == 0, said[-5000:]
        return changes

    def state(self):
        """Of what a run could change."""
        script = ("dpkg-query -W '*mha4rdb*'; find /etc/mha4rdb /etc/apt -type f ! -name '*.conf' -printf '%p %T@\\n' | sort; "
                  "ls /etc/mha4rdb; pgrep -x 'mha4rdb-(agent|vipd|arbite).*'")
        return {host.name: host.try_("sh", "-c", script).stdout for host in self.hosts.all}

    def assert_refuses(self, cause, *options, **variables):
        before = self.state()
        status, changes, said = self.start(*options, **variables)
        assert status != 0 and changes == 0 and cause in said, said[-5000:]
        assert self.state() == before

    def assert_changes_nothing(self, *options, **variables):
        before = self.state()
        assert self.run(*options, **variables) == 0
        assert self.state() == before
