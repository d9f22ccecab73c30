"""The test bed: hosts as network namespaces, real servers on them, a writer and watchers that look from outside.

    host.py           Run, Switch, Host: namespaces, cables, power
    network.py        IPv4, IPv6 alone, or both
    server.py         a database server on a host: data directories, accounts, life; what every kind answers
    binlog_server.py  what MariaDB and MySQL have in common
    mariadb.py        MariaDB's statements, files and evidence
    mysql.py          MySQL's
    postgresql.py     PostgreSQL's
    galera.py         those of MariaDB with Galera
    settings.py       the programs' configuration files
    spawner.py        what systemd's socket units do for a rebuild of MariaDB
    faults.py         disks, paths and clocks that fail
    sites.py          sites, the delay between them, and their faults
    cluster.py        a whole cluster: configuration files, daemons, waiting
    galera_cluster.py the same with Galera: garbd, the first start, Galera without agents
    wire.py           just enough of the servers' protocols for a client that never blocks
    login.py          how such a client proves its password
    writer.py         the client program: inserts through the VIP, notes what was acknowledged
    watch.py          the watcher program: who answers for the VIP, who has it, who takes writes
    evidence.py       what their notes say: gaps, two addresses, two writers
    binlog.py         reads binary logs from the disk
    rows.py           compares rows by key

Nothing here touches the machine's own network, servers or services: all of it lives in namespaces whose first
process dies with the Python process that made it, and in one directory under the temporary directory.
"""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))  # for what the bed shares with the other tests
