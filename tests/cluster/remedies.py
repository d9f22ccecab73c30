"""What `mhactl check` can find, how each of it comes about on real servers, and where its remedy is tried.

HARM holds one entry for each finding (common/status/finding.h) whose remedy is carried out on a whole cluster by test_remedies.py, and
SETTINGS one for each row of the tables of wanted variables. What is wrong with hosts and members is in remedies_hosts.py. The end of this file
says where the others are tried."""

import ast
import glob
import os
import re

from bed import cluster as clusters
from bed import settings, wire
from bed.host import REPOSITORY, wait_for
from bed.paste import Operator
from steps import hand_over, rewrite

HARM = {}


class Harm:
    """`act(cluster, primary, replica)` does it, and returns the node that the finding is to name (by default the replica). `asked`: who is asked,
    "primary" or "replica". `mend(cluster, asked, finding)`: for a remedy that is no command: what a person does for it. `kinds`: of servers.
    `of_cluster`: the finding names no node."""

    def __init__(self, act, asked="primary", mend=None, kinds=("mariadb", "mysql"), quick=False, of_cluster=False):
        self.act, self.asked, self.mend, self.kinds, self.quick, self.of_cluster = act, asked, mend, kinds, quick, of_cluster


def harm(name, **more):
    def keep(act):
        HARM[name] = Harm(act, **more)
        return act
    return keep


def known_findings():
    with open(os.path.join(REPOSITORY, "common/status/finding.h")) as f:
        return re.findall(r'FINDING\(\w+, "([\w-]+)"', f.read())


def findings_without_remedy():
    """Those that have NO_REMEDY wherever they are reported."""
    bare = {}
    folders = ("agent", "common", "db", "dbworker")
    for path in (path for folder in folders for path in glob.glob(os.path.join(REPOSITORY, folder, "**/*.c"), recursive=True)):
        with open(path) as f:
            for constant, none in re.findall(r"\bFINDING_(\w+)(\),\s+NO_REMEDY\b)?", f.read()):
                bare[constant] = bare.get(constant, True) and bool(none)
    return {constant.lower().replace("_", "-") for constant in bare if bare[constant]}


def wanted_variables(kind):
    """The rows of that kind's table."""
    with open(os.path.join(REPOSITORY, "db/mysql/%s_check.c" % {"mysql": "mysqld"}.get(kind, kind))) as f:
        table = f.read().split("sql_wanted wanted[] = {")[1].split("{NULL")[0]
    return re.findall(r'(?m)^ +\{"(\w+)", "', table)


# ---- settings: statements, or lines of the option file, on a replica. None: in db/test_cures.py ----

SETTINGS = {
    "mariadb": {
        "log_bin": None,
        "log_slave_updates": "[mysqld] log_slave_updates = 0",
        "sync_binlog": "SET GLOBAL sync_binlog = 0",
        "innodb_flush_log_at_trx_commit": "SET GLOBAL innodb_flush_log_at_trx_commit = 2",
        "innodb_doublewrite": "[mysqld] innodb_doublewrite = 0",
        "gtid_strict_mode": None,
        "rpl_semi_sync_master_wait_point": None,
        "skip_slave_start": None,
        "slave_skip_errors": "[mysqld] slave_skip_errors = 1062",
        "slave_exec_mode": "SET GLOBAL slave_exec_mode = IDEMPOTENT",
        "binlog_format": "SET GLOBAL binlog_format = MIXED",
        "binlog_checksum": "SET GLOBAL binlog_checksum = NONE",
    },
    "mysql": {
        "log_bin": None,
        "log_replica_updates": "[mysqld] log_replica_updates = OFF",
        "gtid_mode": None,
        "enforce_gtid_consistency": None,
        "sync_binlog": "SET GLOBAL sync_binlog = 0",
        "innodb_flush_log_at_trx_commit": "SET GLOBAL innodb_flush_log_at_trx_commit = 2",
        "innodb_doublewrite": "[mysqld] innodb_doublewrite = OFF",
        "relay_log_recovery": "[mysqld] relay_log_recovery = ON",
        "skip_replica_start": "[mysqld] skip_replica_start = OFF",
        "rpl_semi_sync_source_wait_point": None,
        "binlog_error_action": "SET GLOBAL binlog_error_action = IGNORE_ERROR",
        "binlog_expire_logs_auto_purge": "SET GLOBAL binlog_expire_logs_auto_purge = OFF",
        "replica_skip_errors": "[mysqld] replica_skip_errors = 1062",
        "replica_exec_mode": "SET GLOBAL replica_exec_mode = IDEMPOTENT",
        "binlog_format": "[mysqld] binlog_format = MIXED",
        "replica_preserve_commit_order": "[mysqld] replica_preserve_commit_order = OFF",
        "binlog_transaction_compression": "SET GLOBAL binlog_transaction_compression = OFF",
        "offline_mode": "[mysqld] offline_mode = ON",
    },
}

# What else stands in an option file, or was persisted: the finding's name, and the line or the statement.
OPTIONS = {
    "mariadb": {
        "replication-filter": "replicate_ignore_db = nothing",
        "binlog-filter": "binlog_ignore_db = nothing",
        "thread-handling": "thread_handling = pool-of-threads",
        "slave-parallel-mode": "slave_parallel_mode = minimal",
        "log-expiry": "binlog_expire_logs_seconds = 3600",
        "max-binlog-size": "max_binlog_size = 1G",
        "init-connect": "init_connect = 'SET sql_log_bin = 0'",
        "server-id-default": "server_id = 1",
    },
    "mysql": {
        "replication-filter": "replicate_ignore_db = nothing",
        "binlog-filter": "binlog_ignore_db = nothing",
        "log-expiry": "SET PERSIST binlog_expire_logs_seconds = 3600",
        "max-binlog-size": "SET PERSIST max_binlog_size = 1073741824",
        "init-connect": "init_connect = 'SET sql_log_bin = 0'",
        "server-id-default": "server_id = 1",
        "plugin": "clone = OFF",
    },
}


# ---- servers ----

@harm("server-id-twice")
def same_server_id(_cluster, primary, replica):
    replica.server.query("SET GLOBAL server_id = %d" % primary.server.variable("server_id"))


@harm("sync-relay-log", kinds=("mysql",))
def relay_log_not_synced(_cluster, primary, _replica):
    """The agent sets it where it replicates."""
    primary.server.query("SET GLOBAL sync_relay_log = 7")
    return primary


@harm("redo-log-off", kinds=("mysql",))
def no_redo_log(_cluster, _primary, replica):
    replica.server.query("ALTER INSTANCE DISABLE INNODB REDO_LOG")


@harm("tables-not-innodb")
def table_of_myisam(_cluster, primary, _replica):
    primary.server.query("CREATE TABLE shop.old (k INT PRIMARY KEY) ENGINE = MyISAM")
    return primary


@harm("guard-missing", kinds=("mariadb",))
def no_guard(_cluster, primary, _replica):
    """As after an upgrade from 0.3.0. PostgreSQL's is tried in db/test_check_postgresql.py."""
    primary.server.query("UNINSTALL SONAME 'mha4rdb_guard'")
    return primary


@harm("record-missing")
def records_deleted(_cluster, _primary, replica):
    replica.server.unlogged("DELETE FROM mha4rdb.epoch")


@harm("server-place", kinds=("mariadb",))
def another_nodes_server(_cluster, primary, replica):
    """A file that was copied from the other host."""
    rewrite(replica, 'host = "%s"' % replica.host.address, 'host = "%s"' % primary.host.address)
    replica.host.stop("agent")
    replica.host.start("agent")


def call_it(node, version):
    """The server says that it is of that version, and for our programs it is. Only MariaDB's can."""
    operator = Operator(node.cluster, node)
    operator.configure_server(node, "[mysqld] version = " + version)
    operator.restart(node)


def upgrade(cluster, asked, finding):
    operator, node = Operator(cluster, asked), cluster[finding["node"]]
    operator.configure_server(node, "take version out")
    operator.restart(node)


def install_server(node, kind):
    """Another kind of server in place of the one that is there, whose data are kept beside its own."""
    cluster = node.cluster
    for service in ("agent", "database"):
        node.host.stop(service)
    os.rename(node.server.datadir, "%s.%s" % (node.server.datadir, node.server.KIND))
    kept = "%s.%s" % (node.server.datadir, kind)
    if os.path.exists(kept):
        os.rename(kept, node.server.datadir)
    node.server = clusters.KINDS[kind](node.host, node.server.server_id, cluster.data_names, cluster.server_extra)
    was, cluster.kind = cluster.kind, kind
    settings.configure(cluster, node)
    cluster.kind = was
    node.host.start("agent")


def end_the_delay(cluster, _asked, finding):
    """While the primary serves. A replica that takes over ends it by itself."""
    node = cluster[finding["node"]]
    Operator(cluster, node).paste(node, re.search(r": (STOP .*;)\)$", finding["remedy"])[1])


@harm("applier-delayed", mend=end_the_delay)
def delayed(cluster, _primary, replica):
    source = {"mariadb": ("MASTER", "MASTER"), "mysql": ("REPLICATION SOURCE", "SOURCE")}[cluster.kind]
    replica.server.query("STOP " + replica.server.WORDS[1], "CHANGE %s TO %s_DELAY = 60" % source, "START " + replica.server.WORDS[1])


def bring_back(cluster, asked, finding):
    """What is waited for."""
    command = finding["remedy"].partition("   ")[0].split()[1:]
    told = wait_for("the status tells it", lambda: re.search(r"bring (\w+) back", cluster.mhactl(*command, node=asked).stdout), 30)
    cluster[told[1]].power_on()


@harm("no-primary", asked="replica", kinds=("mariadb",), mend=bring_back, of_cluster=True)
def newest_copy_gone(cluster, primary, replica):
    """The one that is back lacks what was written without it."""
    replica.power_off()
    cluster.wait_acknowledged(wire.now_ns(), 60)
    primary.power_off()
    replica.power_on()


@harm("server-kinds", kinds=(), mend=lambda cluster, _asked, finding: install_server(cluster[finding["node"]], cluster.kind))
def other_kind(cluster, _primary, replica):
    install_server(replica, {"mariadb": "mysql", "mysql": "mariadb"}[cluster.kind])


@harm("server-older", kinds=("mariadb",), mend=upgrade)
def not_upgraded(_cluster, _primary, replica):
    call_it(replica, "10.11.9-MariaDB-log")


@harm("cuts-when-acknowledging", kinds=("mariadb",), mend=upgrade)  # with it in the configuration: db/test_cures.py
def much_older(_cluster, _primary, replica):
    call_it(replica, "10.11.8-MariaDB-log")


# ---- accounts ----

@harm("account-writes", quick=True)
def powerful(cluster, primary, _replica):
    """On all servers, as it was made on the primary."""
    right = {"mariadb": "READ_ONLY ADMIN", "mysql": "CONNECTION_ADMIN"}[cluster.kind]
    primary.server.query("CREATE USER report@'%'", "GRANT SUPER, %s ON *.* TO report@'%%'" % right)
    return primary


@harm("right-missing")
def right_revoked(_cluster, _primary, replica):
    replica.server.unlogged("REVOKE SHOW DATABASES ON *.* FROM mha4rdb@localhost")


@harm("standby-locked")
def account_locked(_cluster, _primary, replica):
    replica.server.unlogged("ALTER USER 'mha4rdb_standby'@'192.0.2.%' ACCOUNT LOCK")


@harm("donor-right-missing")
def donor_right_revoked(cluster, _primary, replica):
    right = "BACKUP_ADMIN" if cluster.kind == "mysql" else "SHOW DATABASES"
    replica.server.unlogged("REVOKE %s ON *.* FROM 'mha4rdb_standby'@'192.0.2.%%'" % right)


@harm("replication-account-missing")
def account_dropped(_cluster, _primary, replica):
    replica.server.unlogged("DROP USER 'mha4rdb_standby'@'192.0.2.%'")


@harm("schema-missing")
def schema_revoked(_cluster, _primary, replica):
    replica.server.unlogged("REVOKE ALL ON mha4rdb.* FROM mha4rdb@localhost")


@harm("net-timeout")
def patient(cluster, primary, _replica):
    """The agent sets it where it replicates."""
    primary.server.query("SET GLOBAL %s_net_timeout = 3600" % {"mariadb": "slave", "mysql": "replica"}[cluster.kind])
    return primary


@harm("tables-without-key")
def table_without_key(_cluster, primary, _replica):
    primary.server.query("CREATE TABLE shop.log (k INT NOT NULL, v INT)", "INSERT INTO shop.log VALUES (1, 1), (2, 1), (3, 1)")
    return primary


@harm("server-down", kinds=())  # in a cluster of its own: one that rebuilds by itself needs no remedy
def log_removed(cluster, primary, replica):
    """With rm, to make room. The server does not start without it. It has been the primary, so that all it had is known to be elsewhere."""
    for node in (replica, primary):
        hand_over(cluster, node, primary)
    replica.host.stop("agent")
    replica.host.kill("database")
    log = {"mariadb": "ib_logfile0", "mysql": os.path.basename(replica.server.binlogs()[-1])}[cluster.kind]
    os.unlink(os.path.join(replica.server.datadir, log))
    replica.host.start("agent")
    wait_for("the status names it", lambda: log in cluster.mhactl("status", node=primary).stdout, 30)


# ---- tried by other tests ----

def cured_on_single_servers():
    """By the tests of tests/db that say so with `cures`, which sees to it that each was reported and is gone."""
    names = set()
    for path in glob.glob(os.path.join(REPOSITORY, "tests/db/test_*.py")):
        with open(path) as f:
            names.update(name for line in f if line.startswith("@cures(") for name in re.findall(r'"([\w-]+)"', line))
    return names


def settings_of_single_servers():
    """The table SETTINGS of tests/db/test_cures.py."""
    with open(os.path.join(REPOSITORY, "tests/db/test_cures.py")) as f:
        return ast.literal_eval(re.search(r"(?ms)^SETTINGS = (.*?^})", f.read())[1])


ELSEWHERE = {
    "program-cannot-apply": "cluster/upgrade/test_next.py::test_todays_programs_put_back",
    **dict.fromkeys(("backup-missing", "backup-silent", "backup-differs"), "cluster/backup/test_visibility.py::test_hosts_that_make_no_backups"),
    **dict.fromkeys(("backup-archive", "backup-behind", "backup-copy", "backup-verify", "backup-prune"),
                    "cluster/backup/test_visibility.py::test_a_failing_repository"),
    "cannot-restore": "cluster/backup/test_restorable.py::test_the_promise_breaks_and_heals",
    "backup-second": "cluster/backup/test_second.py::test_a_repository_that_is_away_does_not_hold_up_the_other",
    "backup-gap": "cluster/backup/test_replay.py::test_an_import_makes_a_gap_until_the_next_copy",
    "backup-uncovered": "cluster/backup/test_replay.py::test_what_mariadb_backup_leaves_out_is_named",
    **dict.fromkeys(("jobs-silent", "jobs-member"), "cluster/jobs/test_status.py::test_a_stopped_process"),
    **dict.fromkeys(("jobs-stopped", "jobs-full", "jobs-failed", "jobs-audit"), "cluster/jobs/test_status.py::test_faults_of_the_queue"),
    "cannot-run-jobs": "cluster/jobs/test_promise.py::test_whatever_keeps_applications_out",
    "schedule-failing": "cluster/jobs/test_status.py::test_a_failing_schedule",
    "schedule-ambiguous": "cluster/upgrade/test_queue.py::test_schedules_and_operators_jobs",
    "cannot-write": "cluster/test_reach.py::test_clients_cannot_write",
    "cannot-read": "cluster/test_reach.py::test_readers_are_not_served",
    "hooks-down": "cluster/test_remedies_hosts.py::test_hooks_that_nobody_runs",
    "arbiter-file": "cluster/test_arbiter.py::test_a_mistake_changes_nothing",
    "arbiter-cluster": "cluster/test_arbiter.py::test_a_damaged_store",
    "arbiter-limit": "cluster/test_arbiter.py::test_too_few_descriptors",
    "two-voters": "machines/test_replacing.py::test_two_voters",
    "numbers-reset": "cluster/test_reset.py::test_reset_of_the_primary",
    "rebuild-socket": "cluster/test_rebuild_tools.py::test_a_socket_that_nobody_listens_on",
    "rebuild-program": "cluster/test_operator.py::test_check_names_a_program_that_a_rebuild_lacks",
}

# What PostgreSQL alone has. That file also tries the other findings that it can have, and each of its settings.
ELSEWHERE.update({name: "db/test_check_postgresql.py::test_" + test for name, test in {
    "guard-missing": "the_guard", "commits-lowered": "what_is_in_a_primary", "tables-unlogged": "what_is_in_a_primary",
    "publication-of-all": "what_is_in_a_primary", "functions-public": "each_right", "logical-slot": "a_logical_slot",
    "false-standby": "a_stranger_under_a_nodes_name", "backup-runs": "what_is_in_the_way_of_a_source"}.items()})
ELSEWHERE.update(dict.fromkeys(("site-layout", "site-missing", "site-differs", "timeout-short"),
                               "cluster/test_site_status.py::test_the_findings_and_their_remedies_on_mariadb"))
ELSEWHERE["pooler"] = "cluster/test_pgbouncer.py::test_check_names_a_pooler_that_cannot_be_paused"
ELSEWHERE["need-unmet"] = "cluster/test_takeover.py::test_what_a_postgresql_standby_needs"
ELSEWHERE["cannot-take-over"] = "cluster/test_takeover.py::test_a_command_that_could_not_be_run"
ELSEWHERE["databases-not-seen"] = "db/test_check_postgresql.py::test_what_other_databases_need"
ELSEWHERE["stalls-recur"] = "cluster/test_stalls.py::test_stalls_add_up"
ELSEWHERE["rebuild-futile"] = "cluster/test_stalls.py::test_a_rebuild_that_does_not_help"
ELSEWHERE["data-in-doubt"] = "cluster/test_doubts.py::test_a_filter_that_is_removed_again"
ELSEWHERE["copies-unverified"] = "cluster/test_verify.py::test_the_promise"
ELSEWHERE["pages-damaged"] = "cluster/test_doubts.py::test_a_damaged_page_on_a_postgresql_standby"
ELSEWHERE["received-unsynced"] = "cluster/test_unsynced_mysql.py::test_switching_back"
ELSEWHERE["galera-own-rows"] = "cluster/test_remedies_rows.py::test_rows_of_a_former_galera_writer"
ELSEWHERE["tls-file-missing"] = "db/test_next_start.py::test_files_that_have_gone"
ELSEWHERE["slots-full"] = "db/test_check_postgresql.py::test_slots_that_are_all_taken"
ELSEWHERE["subscription-commits"] = "db/test_subscriptions.py::test_without_the_guard"
ELSEWHERE["configuration-error"] = "db/test_files_postgresql.py::test_each_mistake_is_named"
ELSEWHERE.update(dict.fromkeys(("access-rules-differ", "service-missing", "restart-pending", "binary-replaced"),
                               "machines/test_alike.py::test_postgresql"))
ELSEWHERE["access-rules-unreadable"] = "db/test_files_postgresql.py::test_rules_that_cannot_be_compared"
ELSEWHERE["locale-missing"] = "machines/test_alike.py::test_what_a_postgresql_standby_lacks_later"
ELSEWHERE["limit-smaller"] = "cluster/test_remedies_postgresql.py::test_a_limit_that_differs"
