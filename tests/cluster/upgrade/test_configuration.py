"""Configuration files that were written for an earlier release are read by today's programs."""

import glob
import os
import re
import subprocess

import pytest

from releases import EACH_RELEASE, TODAY, packages

MEMBERS = """
cluster = "shop";
key_file = "/etc/mha4rdb/shop.key";
profile = "[lan wan]";
heartbeat_ms = [1 20000];
election_ms = [30 60000];
nodes = (
    { name = "db1"; address = "192.0.2.11:7420"; },
    { name = "db2"; address = "db2.example:7420"; },
    { name = "arb"; address = "[2001:db8::13]:7420"; arbiter = true; }
);
"""
PROGRAM = """
log_level = "[error debug]";
trace = "/var/lib/mha4rdb/trace";
trace_mb = [1 65536];
"""
# Each key that the manual of the first release names; a number at its least and at its most.
FILES = {
    "agent": MEMBERS + PROGRAM + """
node = "db1";
data_dir = "/var/lib/mha4rdb/agent";
control_socket = "/run/mha4rdb/agent.sock";
listen = "0.0.0.0:7420";
switchover_timeout_ms = [100 600000];
pause_length_ms = [1000 600000];
durability = "[quorum available]";
lag_most_ms = [0 3600000];
rejoin = "[manual auto]";
vip = { address = "192.0.2.10"; socket = "/run/mha4rdb-vipd/vipd.sock"; };
rebuild = {
    donate = "mha4rdb-rebuild connect /run/mha4rdb-donate.sock";
    receive = "mha4rdb-rebuild connect /run/mha4rdb-receive.sock";
    port = [1 65535];
    mysqlbinlog = "/usr/bin/mariadb-binlog";
    rate_mb = [0 100000];
    timeout_s = [10 86400];
};
database = {
    kind = "mariadb";
    socket = "/run/mysqld/mysqld.sock";
    host = "192.0.2.11";
    port = 3307;
    user = "mha4rdb";
    password_file = "/etc/mha4rdb/db.password";
    replication_user = "mha4rdb_%n";
    replication_password_file = "/etc/mha4rdb/replication.password";
    replication_tls = [false true];
    probe_interval_ms = [10 60000];
    probe_timeout_ms = [100 600000];
    start = "systemctl start mariadb.service";
    start_to_follow = "systemctl start mha4rdb-mariadb-follow.service";
    stop = "systemctl stop mariadb.service";
    kill = "systemctl kill --signal=KILL mariadb.service; systemctl stop mariadb.service";
    command_timeout_ms = [1000 600000];
};
""",
    "arbiter": PROGRAM + """
listen = "0.0.0.0:7420";
data_dir = "/var/lib/mha4rdb/arbiter";
control_socket = "/run/mha4rdb/arbiter.sock";
clusters = ( { node = "arb"; """ + MEMBERS + """ } );
""",
    "vipd": """
socket = "/run/mha4rdb-vipd/vipd.sock";
peer_user = "mha4rdb";
run_as = "mha4rdb";
log_level = "[error debug]";
addresses = ( { address = "192.0.2.10/32"; interface = "eth0"; }, { address = "198.51.100.10/24"; interface = "bond0.7"; } );
"""}
# The same for 0.2.0.
SECOND = {
    **FILES,
    "agent": FILES["agent"].replace("database = {", "database = {\n    standstill_timeout_ms = [100 600000];") + """
hooks_socket = "/run/mha4rdb-hooks/hooks.sock";
operate_socket = "/run/mha4rdb-operate/operate.sock";
remote_socket = "/run/mha4rdb-remote/remote.sock";
remote_admin = [false true];
observe_socket = "/run/mha4rdb-observe/observe.sock";
""",
    "gate": """
listeners = ( { listen = ":8008"; routes = "[health all]"; },
              { listen = "192.0.2.11:8443"; certificate = "/etc/mha4rdb/gate.crt"; key = "/etc/mha4rdb/gate.key";
                client_ca = "/etc/mha4rdb/gate.crt"; } );
agent_checks = ( { listen = ":8009"; route = "/[primary replica]"; } );
tags = { noloadbalance = [false true]; rack = "one"; };
hooks_state = "/var/lib/mha4rdb-hooks/state";
remote = { listen = ":7422"; client_key_file = "/etc/mha4rdb/shop.key"; socket = "/run/mha4rdb-remote/remote.sock"; };
revoked = ( "somebody" );
observe_socket = "/run/mha4rdb-observe/observe.sock";
log_level = "[error debug]";
""",
    "hooks": """
hooks = ( { on = "[promoted demoted]"; run = "/usr/bin/true"; style = "[patroni mha]"; timeout_ms = [100 600000]; } );
observe_socket = "/run/mha4rdb-observe/observe.sock";
hooks_socket = "/run/mha4rdb-hooks/hooks.sock";
hooks_state = "/var/lib/mha4rdb-hooks/state";
log_level = "[error debug]";
"""}
# And for 0.3.0. The last two programs also read the agent's file.
THIRD = {
    **SECOND,
    "agent": SECOND["agent"].replace("vip = {", """vip = {
    additional = ["192.0.2.30", "2001:db8::30"]; readers = ["192.0.2.20"]; reader_lag_most_ms = [1000 3600000];
    readers_fall_back = [false true]; bgp = [false true]; change_socket = "/run/mha4rdb-vip.sock";""") + "takeover_most_ms = [0 60000];",
    "gate": SECOND["gate"].replace("listeners = (", 'listeners = ( { listen = ":9200"; route = "/[primary replica]"; },'),
    "hooks": SECOND["hooks"].replace("hooks = (", 'hooks = ( { on = "promoted"; run = "/usr/bin/true"; style = "mha-stop"; },'),
    "backup": """
repository = "rclone:s3:bucket";
identity = "0123456789abcdef0123456789abcdef";
key_file = "/etc/mha4rdb/backup.key";
rclone_config = "/etc/mha4rdb/rclone.conf";
ca_file = "/etc/mha4rdb/gate.crt";
interval_s = [1 3600];
copy_at = "0 3 * * [sun 6]";
keep_days = [1 3660];
keep_monthly = [0 12];
verify_days = [0 7];
verify_dir = "/srv/verify";
timeout_s = [10 3600];
state_dir = "/var/lib/mha4rdb/backup";
clone_dir = "/var/lib/mha4rdb-clone";
donate = "mha4rdb-rebuild connect /run/mha4rdb-copy.sock";
server_programs = "/usr/sbin";
server_user = "root";
""",
    "jobs": """
port = [1 65535];
listen = "0.0.0.0:7424";
data_dir = "/var/lib/mha4rdb/jobs";
max_jobs = [1 3000000];
max_mb = [1 512];
script_socket = "/run/mha4rdb-script.sock";
log_level = "[error debug]";
beanstalk = { listen = "*:11300"; allow = ["192.0.2.0/24", "2001:db8::/32"]; max_connections = [1 65536];
              certificate = "/etc/mha4rdb/gate.crt"; key = "/etc/mha4rdb/gate.key"; client_ca = "/etc/mha4rdb/gate.crt"; };
"""}
FILES_OF = {"e9840e4": FILES, "3af9eec": SECOND, "b7a7920d": THIRD}
# Keys that only MySQL takes, and that no sample sets, by their group.
OF_MYSQL = {"b7a7920d": {"database": "sync_received = false;", "rebuild": 'binlog_dir = "/var/lib/mysql";'}}


def documented(release):
    """The keys that the release's manual has in its lists."""
    with open(os.path.join(packages(release).tree, "man", "mha4rdb.conf.5")) as f:
        tags = re.findall(r"\.It Cm ([^\n]*)", f.read())
    return {name for tag in tags for name in re.findall(r"(?:^|, )(\w+)", tag.split("=")[0].strip())}


def told(version, program, path):
    """What it says to its file, but for the time and the like."""
    command = [os.path.join(version.build, "mha4rdb-" + program), "-t", "-c", path]
    result = subprocess.run(command, text=True, capture_output=True, timeout=20)
    return result.returncode, re.sub(r"(?m)^\S+Z \S+\[\d+\] ", "", result.stdout + result.stderr)


@pytest.fixture
def check(tmp_path):
    """A function that gives a file to a program of the release and to today's; what it names lies in a folder of this test."""
    for name, text in (("shop.key", "0123456789abcdef" * 4 + "\n"), ("db.password", "one\n"), ("replication.password", "two\n")):
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o600)
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gate -keyout gate.key -out gate.crt".split(),
                   cwd=tmp_path, check=True, capture_output=True)

    def run(release, program, text):
        path = tmp_path / (program + ".conf")
        path.write_text(re.sub(r'(peer_user|run_as) = "\w+"', r'\1 = "0"', text).replace("/etc/mha4rdb", str(tmp_path)))
        path.chmod(0o600)
        old = told(packages(release), program, str(path))
        assert old[0] == 0, old
        reworded = old[1].replace("is not open to every user", "is not accessible to every user").replace("may use it; say:", "may use it; run:")
        assert told(TODAY, program, str(path)) == (0, reworded)
    return run


def samples(release):
    """(program, text) of each of its samples: agent-postgresql.conf is for the agent."""
    for program in FILES_OF[release]:
        for path in sorted(glob.glob(os.path.join(packages(release).samples, program + "*.conf"))):
            with open(path) as f:
                yield program, f.read()


@pytest.mark.parametrize("release", EACH_RELEASE)
def test_samples_are_read(check, release):
    found = list(samples(release))
    assert {program for program, _text in found} == set(FILES_OF[release])
    for program, text in found:
        check(release, program, text)


@pytest.mark.parametrize("release", EACH_RELEASE)
def test_every_key_is_read(check, release):
    for program, file in FILES_OF[release].items():
        for choice in (1, 2):
            text = re.sub(r"\[(\w+) (\w+)\]", lambda m: m[choice], file)
            check(release, program, text)
        if program == "agent":
            text = re.sub(r"(?m)^ +(donate|receive|start_to_follow) = .*\n", "", text)
            for group, key in OF_MYSQL.get(release, {}).items():
                text = text.replace(group + " = {", group + " = { " + key)
            check(release, program, text.replace('"mariadb"', '"mysql"'))


@pytest.mark.parametrize("release", EACH_RELEASE)
def test_every_key_is_tried(release):
    """By the files above, or by a sample where only one kind of server takes it."""
    tried = "".join([*FILES_OF[release].values(), *OF_MYSQL.get(release, {}).values(),
                     *(re.sub("#.*", "", text) for _program, text in samples(release))])
    assert documented(release) - set(re.findall(r"(\w+) =", tried)) == set()
