"""Ansible's connection to the machines of hosts.py. A host's address is the process of its systemd-nspawn."""

import re
import shlex
import subprocess

from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible.plugins.connection import ConnectionBase

DOCUMENTATION = """
name: container
short_description: enters a container of the tests
description: Runs commands in the namespaces of the container's init.
author: mha4rdb
extends_documentation_fragment:
  - connection_pipelining
options:
  nspawn:
    description: The process of systemd-nspawn; 0 if the host is off.
    vars:
      - name: ansible_nspawn
"""


class Connection(ConnectionBase):
    transport = "container"
    has_pipelining = True

    def _connect(self):
        return self

    def close(self):
        pass

    def exec_command(self, cmd, in_data=None, sudoable=True):
        try:
            with open("/proc/{0}/task/{0}/children".format(self.get_option("nspawn"))) as f:
                init, = f.read().split()
        except (OSError, ValueError):
            raise AnsibleConnectionFailure("the host is off")
        done = subprocess.run(["nsenter", "-t", init, "-m", "-p", "-u", "-i", "-n", "-C", "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root",
                               "sh", "-c", cmd], input=in_data or b"", capture_output=True)
        return done.returncode, done.stdout, done.stderr

    def put_file(self, in_path, out_path):
        with open(in_path, "rb") as f:
            content = f.read()
        if re.search(rb"\b([0-9a-z]{4}-){6}[0-9a-z]{4}\b", content):
            raise AnsibleError("a code would be written to the host's disk")
        status, _, said = self.exec_command("cat >" + shlex.quote(out_path), content)
        if status:
            raise AnsibleError(said.decode())

    def fetch_file(self, in_path, out_path):
        raise AnsibleError("the role fetches no files")
