/* finding.h - all that `mhactl check` and the check before a switchover can find.
 *
 * Each finding has a name, by which scripts and monitoring know it: it stays as it is. The subject is what
 * people read in front of the problem; where it is NULL the finding says it (a variable's name, say).
 *
 * A remedy that is carried out must leave the cluster better than it was. tests/cluster/remedies.py does so
 * for each name here, and for each row of the tables of wanted variables; one that it does not know fails the
 * tests. */
#ifndef MHA_DB_FINDING_H
#define MHA_DB_FINDING_H

/* clang-format off */
#define FINDINGS(FINDING) \
    /* the cluster */ \
    FINDING(NO_PRIMARY, "no-primary", "primary") \
    FINDING(OWN_KEY, "own-key", "key") \
    FINDING(OTHER_KEY, "other-key", "key") \
    FINDING(KEY_ROTATION, "key-rotation", "key") \
    FINDING(MEMBER_SILENT, "member-silent", "agent") \
    FINDING(MEMBER_NOT_CHECKED, "member-not-checked", "check") \
    FINDING(MEMBERS_APART, "members-apart", "connection") \
    FINDING(TWO_VOTERS, "two-voters", "quorum") \
    FINDING(PROGRAM_OLDER, "program-older", "mha4rdb") \
    FINDING(PROGRAM_CANNOT_APPLY, "program-cannot-apply", "mha4rdb") \
    FINDING(SETTINGS_DIFFER, "settings-differ", NULL) \
    FINDING(CLOCK, "clock", "clock") \
    FINDING(ARBITER_FILE, "arbiter-file", "arbiter.conf") \
    FINDING(ARBITER_CLUSTER, "arbiter-cluster", "cluster") \
    FINDING(ARBITER_LIMIT, "arbiter-limit", "open files") \
    FINDING(DISK, "disk", "disk") \
    FINDING(HOOKS_DOWN, "hooks-down", "hooks") \
    FINDING(SERVICE_MISSING, "service-missing", NULL) \
    /* backups: common/status/backup.c */ \
    FINDING(BACKUP_MISSING, "backup-missing", "backups") \
    FINDING(BACKUP_SILENT, "backup-silent", "backups") \
    FINDING(BACKUP_DIFFERS, "backup-differs", "backups") \
    FINDING(BACKUP_ARCHIVE, "backup-archive", "backups") \
    FINDING(BACKUP_BEHIND, "backup-behind", "backups") \
    FINDING(BACKUP_COPY, "backup-copy", "backups") \
    FINDING(BACKUP_GAP, "backup-gap", "backups") \
    FINDING(BACKUP_UNCOVERED, "backup-uncovered", "backups") \
    FINDING(BACKUP_VERIFY, "backup-verify", "backups") \
    FINDING(BACKUP_PRUNE, "backup-prune", "backups") \
    /* jobs: common/status/jobs_verdict.h */ \
    FINDING(JOBS_SILENT, "jobs-silent", "jobs") \
    FINDING(JOBS_STOPPED, "jobs-stopped", "jobs") \
    FINDING(JOBS_MEMBER, "jobs-member", "jobs") \
    FINDING(JOBS_FULL, "jobs-full", "jobs") \
    FINDING(JOBS_FAILED, "jobs-failed", "jobs") \
    FINDING(JOBS_AUDIT, "jobs-audit", "jobs") \
    FINDING(SCHEDULE_FAILING, "schedule-failing", NULL) \
    /* the virtual IP */ \
    FINDING(VIPD_MISSING, "vipd-missing", "VIP") \
    FINDING(VIP_TROUBLE, "vip-trouble", "VIP") \
    FINDING(VIP_CONFLICT, "vip-conflict", "VIP") \
    FINDING(VIP_PREFIX, "vip-prefix", "VIP") \
    FINDING(VIP_TWICE, "vip-twice", "VIP") \
    FINDING(VIP_ASTRAY, "vip-astray", "VIP") \
    FINDING(VIP_FOREIGN, "vip-foreign", "VIP") \
    FINDING(VIP_NOWHERE, "vip-nowhere", "VIP") \
    FINDING(VIP_UNREACHABLE, "vip-unreachable", "VIP") \
    /* servers against each other */ \
    FINDING(SERVER_DOWN, "server-down", "database") \
    FINDING(SERVER_NOT_CHECKED, "server-not-checked", "database") \
    FINDING(SERVER_PLACE, "server-place", "database host") \
    FINDING(SERVER_KINDS, "server-kinds", "server") \
    FINDING(KIND_UNTRIED, "kind-untried", "server") \
    FINDING(SERVER_OLDER, "server-older", "server") \
    FINDING(SERVER_ID_TWICE, "server-id-twice", "server_id") \
    FINDING(LIMIT_SMALLER, "limit-smaller", NULL) \
    FINDING(ACCESS_RULES_DIFFER, "access-rules-differ", NULL) \
    FINDING(ACCESS_RULES_UNREADABLE, "access-rules-unreadable", NULL) \
    FINDING(NUMBERS_RESET, "numbers-reset", "GTIDs") \
    FINDING(DATA_IN_DOUBT, "data-in-doubt", "data") \
    /* a server's settings */ \
    FINDING(SETTING, "setting", NULL) \
    FINDING(NET_TIMEOUT, "net-timeout", NULL) \
    FINDING(MAX_BINLOG_SIZE, "max-binlog-size", "max_binlog_size") \
    FINDING(LOG_EXPIRY, "log-expiry", "binlog_expire_logs_seconds") \
    FINDING(THREAD_HANDLING, "thread-handling", "thread_handling") \
    FINDING(INIT_CONNECT, "init-connect", "init_connect") \
    FINDING(SERVER_ID_DEFAULT, "server-id-default", "server_id") \
    FINDING(SERVER_ID_LARGE, "server-id-large", "server_id") \
    FINDING(WSREP_ON, "wsrep-on", "wsrep_on") \
    FINDING(BINLOG_STORAGE_ENGINE, "binlog-storage-engine", "binlog_storage_engine") \
    FINDING(READ_ONLY_FOR_ALL, "read-only-for-all", "read_only") \
    FINDING(BOOTS_WRITABLE, "boots-writable", NULL) \
    FINDING(SLAVE_CONNECTIONS, "slave-connections", "slave_connections_needed_for_purge") \
    FINDING(SLAVE_PARALLEL_MODE, "slave-parallel-mode", "slave_parallel_mode") \
    FINDING(CUTS_WHEN_ACKNOWLEDGING, "cuts-when-acknowledging", "rpl_semi_sync_slave_enabled") \
    FINDING(SYNC_RELAY_LOG, "sync-relay-log", "sync_relay_log") \
    FINDING(RECEIVED_UNSYNCED, "received-unsynced", "sync_received") \
    FINDING(REPLICATE_SAME_SERVER_ID, "replicate-same-server-id", "replicate_same_server_id") \
    FINDING(REDO_LOG_OFF, "redo-log-off", "innodb_redo_log_enabled") \
    FINDING(PLUGIN, "plugin", "plugins") \
    FINDING(VERSION, "version", "version") \
    FINDING(REPLICATION_FILTER, "replication-filter", NULL) \
    FINDING(BINLOG_FILTER, "binlog-filter", NULL) \
    FINDING(LOST_AND_FOUND, "lost-and-found", "datadir") \
    FINDING(TLS_FILE_MISSING, "tls-file-missing", NULL) \
    FINDING(REBUILD_PROGRAM, "rebuild-program", "rebuild") \
    FINDING(REBUILD_SOCKET, "rebuild-socket", "rebuild") \
    FINDING(GUARD_MISSING, "guard-missing", "shared_preload_libraries") \
    FINDING(CONFIGURATION_ERROR, "configuration-error", "configuration") \
    FINDING(OPTION_FILES_NOT_CHECKED, "option-files-not-checked", "option files") \
    FINDING(LOCALE_MISSING, "locale-missing", "locale") \
    FINDING(RESTART_PENDING, "restart-pending", "restart") \
    FINDING(BINARY_REPLACED, "binary-replaced", "restart") \
    /* what is in a server */ \
    FINDING(RECORD_MISSING, "record-missing", "mha4rdb.epoch") \
    FINDING(PAGES_DAMAGED, "pages-damaged", "checksums") \
    FINDING(SUBSCRIPTION_COMMITS, "subscription-commits", "subscriptions") \
    FINDING(SLOTS_FULL, "slots-full", "max_replication_slots") \
    FINDING(EVENT_WRITES, "event-writes", "event_scheduler") \
    FINDING(EVENT_OFF, "event-off", "event_scheduler") \
    FINDING(GTID_SLAVE_POS, "gtid-slave-pos", "gtid_slave_pos") \
    FINDING(TABLES_NOT_INNODB, "tables-not-innodb", "tables") \
    FINDING(TABLES_NOT_SEEN, "tables-not-seen", "tables") \
    FINDING(TABLES_WITHOUT_KEY, "tables-without-key", "tables") \
    FINDING(TABLES_UNLOGGED, "tables-unlogged", "tables") \
    FINDING(COMMITS_LOWERED, "commits-lowered", "synchronous_commit") \
    FINDING(PUBLICATION_OF_ALL, "publication-of-all", "publications") \
    FINDING(LOGICAL_SLOT, "logical-slot", "slots") \
    /* accounts */ \
    FINDING(PASSWORD_FILE, "password-file", "password_file") \
    FINDING(ACCOUNT_REFUSED, "account-refused", "account") \
    FINDING(PASSWORDS_EXPIRE, "passwords-expire", "account") \
    FINDING(RIGHT_MISSING, "right-missing", "grants") \
    FINDING(RIGHT_TO_CHECK, "right-to-check", "grants") \
    FINDING(SCHEMA_MISSING, "schema-missing", "grants") \
    FINDING(FUNCTIONS_PUBLIC, "functions-public", "grants") \
    FINDING(ACCOUNT_WRITES, "account-writes", "accounts") \
    FINDING(REPLICATION_ACCOUNT_MISSING, "replication-account-missing", "replication_user") \
    FINDING(DONOR_RIGHT_MISSING, "donor-right-missing", "replication_user") \
    FINDING(STANDBY_LOCKED, "standby-locked", "replication_user") \
    FINDING(REPLICATION_LOGIN, "replication-login", "replication_user") \
    FINDING(REPLICATION_TLS, "replication-tls", "replication_tls") \
    FINDING(REPLICATION_NEEDS_TLS, "replication-needs-tls", "replication_tls") \
    FINDING(REPLICATION_PASSWORD_LONG, "replication-password-long", "replication_password_file") \
    /* replication */ \
    FINDING(OTHER_CONNECTION, "other-connection", "replication") \
    FINDING(APPLIER_DELAYED, "applier-delayed", "replication") \
    FINDING(FALSE_STANDBY, "false-standby", "replication") \
    /* Galera */               \
    FINDING(GALERA_EVEN, "galera-even", "Galera") \
    FINDING(GALERA_OPTION, "galera-option", NULL) \
    FINDING(GALERA_CACHE, "galera-cache", "gcache.size") \
    FINDING(GALERA_PROGRAM, "galera-program", "wsrep_sst_method") \
    FINDING(GALERA_OWN_ROWS, "galera-own-rows", "tables") \
    FINDING(GALERA_NOT_READY, "galera-not-ready", "Galera") \
    /* before a switchover */ \
    FINDING(APPLIER_STOPPED, "applier-stopped", "replication") \
    FINDING(RECEIVER_STOPPED, "receiver-stopped", "replication") \
    FINDING(LAG, "lag", "lag") \
    FINDING(TRANSACTION_OPEN, "transaction-open", "transactions") \
    FINDING(TRANSACTION_ENDLESS, "transaction-endless", "transactions") \
    FINDING(BACKUP_LOCK, "backup-lock", "locks") \
    FINDING(BACKUP_RUNS, "backup-runs", "backups") \
    FINDING(SESSIONS_HELD_UP, "sessions-held-up", "locks") \
    FINDING(COMMITS_WAIT, "commits-wait", "commits") \
    FINDING(SESSION_WRITES, "session-writes", "sessions")
/* clang-format on */

#define FINDING_ID(id, name, subject) FINDING_##id,
enum finding { FINDINGS(FINDING_ID) FINDING_COUNT };
#undef FINDING_ID

/* In place of the remedy, for a finding that no server of the tests can have: it only describes the cause. */
#define NO_REMEDY ""
#define REMEDY_RESTART "restart this server   (replicas first, the primary after mhactl switchover)"

const char *finding_name(enum finding what);
const char *finding_subject(enum finding what); /* NULL: each one has its own */

#endif
