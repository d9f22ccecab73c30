/* What the preflight checks on MySQL, beside what sql_check.c checks everywhere. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"
#include "db/mysql/mysqld.h"
#include "db/profile.h"

/* ---- variables and start ---- */

/* SET PERSIST wherever a statement does it: what somebody has persisted counts before the option files. */
static const struct sql_wanted wanted[] = {
    {"log_bin", "ON", true, "without a binary log there is nothing to replicate",
     "[mysqld] log_bin = mysql-bin   (and a restart)"},
    {"log_replica_updates", "ON", true,
     "a replica that becomes the primary would not have the transactions it applied in its own binary log",
     "[mysqld] log_replica_updates = 1   (and a restart)"},
    {"gtid_mode", "ON", true, "positions of servers are compared by GTIDs",
     "[mysqld] gtid_mode = ON and enforce_gtid_consistency = ON   (and a restart)"},
    {"enforce_gtid_consistency", "ON", true, "statements that are unsafe with GTIDs would break replication",
     "[mysqld] gtid_mode = ON and enforce_gtid_consistency = ON   (and a restart)"},
    {"sync_binlog", "1", true, "an acknowledged write can vanish from the binary log in a power cut",
     "SET PERSIST sync_binlog = 1;"},
    {"innodb_flush_log_at_trx_commit", "1", true,
     "an acknowledged write can vanish from InnoDB in a power cut",
     "SET PERSIST innodb_flush_log_at_trx_commit = 1;"},
    {"innodb_doublewrite", "ON", false, "a torn page after a power cut cannot be repaired",
     "[mysqld] innodb_doublewrite = ON   (and a restart)"},
    {"relay_log_recovery", "OFF", false,
     "a restart discards transactions that were received but not applied: a failover can then rely only on "
     "those that this node has applied",
     "[mysqld] relay_log_recovery = OFF   (and a restart)"},
    {"skip_replica_start", "ON", true,
     "replication starts by itself at boot, from a source that may be an old primary",
     "[mysqld] skip_replica_start = ON   (and a restart)"},
    {"rpl_semi_sync_source_wait_point", "AFTER_SYNC", false,
     "clients could read rows that no replica has; the agent sets it, but that does not survive a restart",
     "SET PERSIST rpl_semi_sync_source_wait_point = AFTER_SYNC;"},
    {"binlog_error_action", "ABORT_SERVER", true,
     "if its binary log cannot be written it would carry on without one, and acknowledge writes that no "
     "other node has",
     "SET PERSIST binlog_error_action = ABORT_SERVER;"},
    {"binlog_expire_logs_auto_purge", "ON", false,
     "its binary logs are not purged by age: unless something else purges them, they fill its disk",
     "SET PERSIST binlog_expire_logs_auto_purge = ON;"},
    {"replica_skip_errors", "OFF", true,
     "a replica would report transactions as applied that it failed to apply",
     "take replica_skip_errors out of [mysqld]   (and a restart)"},
    {"replica_exec_mode", "STRICT", true, "a replica would silently skip changes to rows that it lacks",
     "SET PERSIST replica_exec_mode = STRICT;"},
    {"binlog_format", "ROW", false, "statements can give different results on a replica",
     "[mysqld] binlog_format = ROW   (and a restart)"},
    {"replica_preserve_commit_order", "ON", false,
     "a replica can commit in a different order from the primary: its GTID set has gaps, and clients can "
     "read a state that never existed",
     "STOP REPLICA SQL_THREAD; SET PERSIST replica_preserve_commit_order = ON; START REPLICA SQL_THREAD;   "
     "(a server that does not replicate refuses the last one, and does not need it)"},
    /* Tried on 9.7: it also makes 5 events of a small transaction 2. */
    {"binlog_transaction_compression", "ON", false,
     "a replica syncs each event before it acknowledges, so a large transaction can hold up all commits for "
     "minutes; compressed, it is a single event",
     "SET PERSIST binlog_transaction_compression = ON;   (8.0: not with transactions of more than 1 GB)"},
    {"offline_mode", "OFF", true, "clients are refused", "SET PERSIST offline_mode = OFF;"},
    {NULL, NULL, false, NULL, NULL},
};

static void check_variable(const char *name, const char *value, struct findings *out)
{
    if (strcasecmp(name, "sync_relay_log") == 0 && strcmp(value, "1") != 0 &&
        strcmp(value, MYSQLD_SYNC_SELDOM) != 0)
        finding_add(out, FOUND(FINDING_SYNC_RELAY_LOG), "SET PERSIST sync_relay_log = 1;",
                    "it is %.60s: transactions that this node acknowledged may not survive a restart, so "
                    "after one a failover can rely only on those it has applied",
                    value);
}

static const struct plugin {
    const char *name;
    const char *library;
    bool fatal;
    const char *problem;
    const char *old; /* its name before 8.0.26; where both are to be loaded, neither is */
} plugins[] = {
    {"rpl_semi_sync_source", "semisync_source.so", true, "commits cannot wait for acknowledgements",
     "rpl_semi_sync_master"},
    {"rpl_semi_sync_replica", "semisync_replica.so", true, "this node cannot acknowledge anything",
     "rpl_semi_sync_slave"},
    {"clone", "mysql_clone.so", false, "this node can neither be rebuilt nor be a donor", NULL},
};

#define PLUGINS (sizeof plugins / sizeof plugins[0])

enum plugin_state { PLUGIN_NOT_LOADED, PLUGIN_OFF, PLUGIN_ACTIVE };

static void note_plugin(void *context, MYSQL_ROW row)
{
    enum plugin_state *states = context;

    for (size_t i = 0; row[0] && i < PLUGINS; i++)
        if (strcasecmp(row[0], plugins[i].name) == 0)
            states[i] = sql_truth(row[1]) ? PLUGIN_ACTIVE : PLUGIN_OFF;
}

static void note_row(void *context, MYSQL_ROW row)
{
    bool *seen = context;

    *seen = row[0] != NULL;
}

/* false: the old plugin is not seen. UNINSTALL PLUGIN is no remedy: it refuses one that has failed to load.
 */
static bool report_old_plugin(struct session *session, const struct plugin *plugin, struct findings *out)
{
    char remedy[REMEDY_BYTES];
    struct error ignored;
    bool seen = false;

    if (!plugin->old ||
        session_ask_rows(session, STATEMENT_CHECK_OLD_PLUGIN, ARGUMENTS(plugin->old), note_row, &seen,
                         &ignored) != ERR_OK ||
        !seen)
        return false;
    snprintf(remedy, sizeof remedy,
             "%s DELETE FROM mysql.plugin WHERE name = %s;" SQL_LOGGED_AGAIN
             "   (then remove that plugin and its options from the option files, "
             "add plugin_load_add = %s and restart)",
             mysqld_check.for_accounts, PASTED(MYSQL_STRING, plugin->old), plugin->library);
    finding_add(out, FOUND(FINDING_PLUGIN, .fatal = true), remedy,
                "the old plugin %s is installed, and keeps %s from loading: %s", plugin->old, plugin->name,
                plugin->problem);
    return true;
}

static enum error_code check_plugins(struct session *session, struct findings *out, struct error *err)
{
    enum plugin_state states[PLUGINS] = {PLUGIN_NOT_LOADED};
    char remedy[REMEDY_BYTES];

    TRY(session_ask_rows(session, STATEMENT_CHECK_PLUGINS, NO_ARGUMENTS, note_plugin, states, err));
    for (size_t i = 0; i < PLUGINS; i++) {
        if (states[i] == PLUGIN_ACTIVE || report_old_plugin(session, &plugins[i], out))
            continue;
        if (states[i] == PLUGIN_OFF)
            snprintf(remedy, sizeof remedy,
                     "[mysqld] %s = ON   (and a restart; it is loaded, and an option has switched it off)",
                     plugins[i].name);
        else
            snprintf(remedy, sizeof remedy,
                     "[mysqld] plugin_load_add = %s   (and a restart; INSTALL PLUGIN would write to a log)",
                     plugins[i].library);
        finding_add(out, FOUND(FINDING_PLUGIN, .fatal = plugins[i].fatal), remedy,
                    "the plugin %s is not active: %s", plugins[i].name, plugins[i].problem);
    }
    return ERR_OK;
}

/* Told only where it is certain. An account that may not see the server's log is no error here. */
static enum error_code check_own_events(struct session *session, struct findings *out, struct error *err)
{
    bool skipped = false;
    enum error_code code =
        session_ask_rows(session, STATEMENT_CHECK_OWN_EVENTS, NO_ARGUMENTS, note_row, &skipped, err);

    if (code == ERR_OK && skipped)
        finding_add(out, FOUND(FINDING_REPLICATE_SAME_SERVER_ID),
                    "[mysqld] replicate_same_server_id = ON   (and a restart)",
                    "as a replica this server drops its own transactions: if rebuilt from a lagging replica, "
                    "it would never get them back");
    return code == ERR_REFUSED ? ERR_OK : code;
}

void mysqld_check_version(unsigned long version, struct findings *out)
{
    const char *needed = db_profile_upgrade(&db_mysql, (unsigned)version);
    char remedy[REMEDY_BYTES];

    if (!needed)
        return;
    snprintf(remedy, sizeof remedy, "upgrade to MySQL %s or a later 8.0   (replicas first)", needed);
    finding_add(out, FOUND(FINDING_VERSION), remedy,
                "it is 8.0.%lu, whose applier does not start with replica_preserve_commit_order = ON unless "
                "replica_parallel_type = LOGICAL_CLOCK",
                version % 100);
}

/* For a bulk load, and forgotten, over restarts too. */
static enum error_code check_redo_log(struct session *session, struct findings *out, struct error *err)
{
    struct semi_sync_status status;

    TRY(sql_semi_sync_status(&mysqld_status_names, session, &status, err));
    if (status.redo_off)
        finding_add(out, FOUND(FINDING_REDO_LOG_OFF), "ALTER INSTANCE ENABLE INNODB REDO_LOG;",
                    "it is OFF: after a crash, or a fence that had to kill it, the server never starts "
                    "again, and all its data is lost");
    return ERR_OK;
}

/* How this start was first seen tells both settings, for who boots with read_only alone is not closed. */
static enum error_code check_start(struct session *session, bool booted_writable, struct findings *out,
                                   struct error *err)
{
    if (booted_writable)
        finding_add(out, FOUND(FINDING_BOOTS_WRITABLE, .subject = "super_read_only", .fatal = true),
                    "[mysqld] super_read_only = ON and read_only = ON   (they take effect at the "
                    "server's next start)",
                    "the server boots writable: until the agent first probes it, clients can write to "
                    "a node that is not the primary");
    mysqld_check_version(session->dialect.version, out);
    TRY(check_own_events(session, out, err));
    TRY(check_redo_log(session, out, err));
    return check_plugins(session, out, err);
}

/* ---- rights ---- */

static const struct sql_privilege rights[] = {
    {{"PROCESS"}, "to see sessions", FOR_ALL},
    {{"SHOW DATABASES"}, "to recognise an empty server", FOR_ALL},
    {{"RELOAD"}, "to forget an old source", FOR_ALL},
    {{"REPLICATION CLIENT"}, "to see replication", FOR_ALL},
    {{"CREATE USER"}, "to lock the account of a node whose acknowledgements must not count", FOR_ALL},
    {{"REPLICATION_SLAVE_ADMIN"}, "to start and stop replication", FOR_ALL},
    {{"SYSTEM_VARIABLES_ADMIN"},
     "to set read-only and the commit rule, and to write its probe without a log",
     FOR_ALL},
    {{"CONNECTION_ADMIN"}, "to end sessions, and to connect when all connections are taken", FOR_ALL},
    {{"SYSTEM_USER"}, "to end sessions of administrators", FOR_ALL},
    {{"REPLICATION SLAVE"}, "to read its relay log", FOR_REBUILDS},
    {{"CLONE_ADMIN"}, "to be rebuilt: CLONE would be refused", FOR_REBUILDS},
    {{"SHOW VIEW"}, "to see which tables are not InnoDB", FOR_REBUILDS},
    {{NULL}, NULL, FOR_ALL},
};

static const struct sql_donor_privilege donor_privileges[] = {
    {"BACKUP_ADMIN", "no node can be rebuilt from here"},
    {"SHOW VIEW", "a rebuild from here cannot see which tables it would copy without their rows"},
    {NULL, NULL},
};

/* ---- before a switchover ---- */

static void name_lock(void *context, MYSQL_ROW row)
{
    if (row[0] && row[1] && session_state_is_lock_wait(row[0]))
        finding_add(context, FOUND(FINDING_SESSIONS_HELD_UP),
                    "SELECT DISTINCT sql_kill_blocking_connection FROM sys.schema_table_lock_waits WHERE "
                    "blocking_pid <> waiting_pid;   (run what it prints to end the holder, or wait)",
                    "%.20s sessions are held up: %.60s", row[1], row[0]);
}

/* Whoever else holds writes up holds the switchover up too. */
static enum error_code check_source(struct adapter *adapter, struct session *session, struct findings *out,
                                    struct error *err)
{
    (void)adapter;
    if (out->count && strcmp(out->items[out->count - 1]->subject, "locks") == 0)
        return ERR_OK; /* they wait for a backup that is named */
    return session_ask_rows(session, STATEMENT_STATES, NO_ARGUMENTS, name_lock, out, err);
}

const struct sql_check mysqld_check = {
    .wanted = wanted,
    .net_timeout = "replica_net_timeout",
    .net_timeout_remedy = "SET PERSIST replica_net_timeout = 4;",
    .log_expiry_remedy = "SET PERSIST binlog_expire_logs_seconds = 864000;",
    .log_size_remedy = "SET PERSIST max_binlog_size = 134217728;",
    .variable = check_variable,
    .start = check_start,
    .other_engines =
        "a power cut can lose their rows, a restart empties MEMORY tables, and no rebuild copies them",
    /* which super_read_only refuses, to everybody (tried on 9.7); the agent switches it on again */
    .for_accounts = "SET GLOBAL super_read_only = 0; SET sql_log_bin = 0;",
    .unblock_hosts = "TRUNCATE TABLE performance_schema.host_cache;",
    /* then it has a certificate of its own making */
    .offer_tls =
        "take tls_version, ssl_cert and ssl_key out of that server's configuration   (and a restart; "
        "or replication_tls = false in agent.conf, on all nodes alike)",
    .rights = rights,
    .replica_privilege = "REPLICATION SLAVE",
    .donor_privileges = donor_privileges,
    .replica_grants = "REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW",
    .replica_remedy = "on every server",
    .writers_privileges = {"SUPER", "CONNECTION_ADMIN"},
    .writers_revoked = "CONNECTION_ADMIN, SUPER",
    .writers_problem = "can write while only read_only is on, and takes the connection that is kept free for "
                       "administrators",
    .source = check_source,
};
