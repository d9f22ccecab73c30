"""The series of the servers that this run uses (`make SERIES=mysql-8.0 ...`), and the statements that differ between them."""

import functools
import os
import re
import subprocess

MYSQL = os.environ.get("MHA_MYSQL") or os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "build/servers/mysql")


@functools.cache
def of(kind):
    """(10, 11) for MariaDB 10.11.19."""
    program = MYSQL + "/bin/mysqld" if kind == "mysql" else "/usr/sbin/mariadbd"
    printed = subprocess.run([program, "--no-defaults", "--version"], capture_output=True, text=True, check=True).stdout
    return tuple(map(int, re.search(r"Ver (\d+)\.(\d+)", printed).groups()))


def says_master(kind):
    return kind != "mysql" or of(kind) < (8, 2)


def dial_ms(kind):
    """What a failover from a silent primary takes longer on this series: docs/limits.md#a-second-more-on-118."""
    return 1000 if kind == "mariadb" and of(kind) > (10, 11) else 0


def next_gtid_tagged(tag):
    """For MySQL, which has had tags since 8.3: before that, an ordinary GTID."""
    return "SET gtid_next = 'AUTOMATIC%s'" % (":" + tag if of("mysql") >= (8, 3) else "")


def reset_log(kind):
    return "RESET MASTER" if says_master(kind) else "RESET BINARY LOGS AND GTIDS"


def log_status(kind):
    return "SHOW MASTER STATUS" if says_master(kind) else "SHOW BINARY LOG STATUS"
