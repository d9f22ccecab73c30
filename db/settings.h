/* settings.h - the "database" group of agent.conf: read by the agent (which checks it) and by the dbworker
 * (which uses it). */
#ifndef MHA_DB_SETTINGS_H
#define MHA_DB_SETTINGS_H

#include <stdbool.h>

#include "common/base/setting.h"
#include "db/kind.h"

#define DB_TEXT_BYTES 256
#define DB_PATH_BYTES 512
#define DB_COMMAND_BYTES 1024
#define DB_NODE_BYTES 64 /* a node's name */
#define DB_AUTHOR_BYTES (2 * DB_NODE_BYTES)
/* The name that stands for the account whose acknowledgements never count; no node may have it. */
#define DB_STANDBY_NAME "standby"

/* The range of the timeouts for hangs. */
#define DB_TIMEOUT_MIN_MS 100
#define DB_TIMEOUT_MAX_MS 600000

struct db_settings {
    const struct db_kind *kind;  /* never NULL once read */
    char node[DB_NODE_BYTES];    /* this node's name */
    char cluster[DB_NODE_BYTES]; /* in the dbworker: the cluster's name; else "" */
    char socket[DB_PATH_BYTES];  /* the server's unix socket on this host */
    char host[DB_TEXT_BYTES];    /* where the other nodes reach this server */
    unsigned port;
    char user[DB_TEXT_BYTES];          /* the agent's account, on localhost */
    char password_file[DB_PATH_BYTES]; /* "" with unix_socket authentication */
    /* As read from it at the start. In the dbworker, which renews both passwords while it runs, they are had
     * from password.h. */
    char password[DB_TEXT_BYTES];
    /* The account that replicas connect with. A "%n" in it is replaced by the node's name, giving each node
     * its own account, plus one with DB_STANDBY_NAME: needed with more than two data nodes. All have the same
     * password. */
    char replication_user[DB_TEXT_BYTES];
    char replication_password_file[DB_PATH_BYTES];
    char replication_password[DB_TEXT_BYTES];
    bool replication_tls; /* replicas demand TLS of their source */
    /* PEM: whoever answers for a member's server must show a certificate of one of these CAs, for the name or
     * address that was dialled. "": nobody is verified. Only with replication_tls, or for Galera. */
    char replication_ca_file[DB_TEXT_BYTES];
    bool unsynced;        /* sync_received = false: a replica acknowledges what it has not synced yet */
    bool several_writers; /* Galera: every ready server accepts writes; the virtual IP still follows one */
    char poolers[400];    /* db/pooler_list.h; "": none */
    char pooler_password_file[DB_PATH_BYTES]; /* read at each use, so that an agent starts without it */
    unsigned pooler_pause_ms, pooler_resume_ms;
    unsigned probe_interval_ms;
    unsigned probe_timeout_ms;
    unsigned standstill_timeout_ms;         /* probe_timeout_ms at most */
    char start[DB_COMMAND_BYTES];           /* start in place */
    char start_to_follow[DB_COMMAND_BYTES]; /* start so that the unacknowledged tail is cut */
    char promote[DB_COMMAND_BYTES];         /* makes a standby the primary, where no statement does */
    char stop[DB_COMMAND_BYTES];
    char kill[DB_COMMAND_BYTES]; /* SIGKILL, returns when the process is gone */
    unsigned command_timeout_ms;
    const char *lock_path; /* in the dbworker: its notes lie beside this file; else NULL */
};

/* What the column `node` of an epoch record holds: "db1@shop". Release 0.2.0 wrote only the node's name. */
void db_record_author(const struct db_settings *settings, const char *node, char *out, size_t size);
/* Whether `author` names a cluster, and not this one. */
bool db_author_is_foreign(const struct db_settings *settings, const char *author);
/* The account by which `node` replicates; DB_STANDBY_NAME: the standby account. */
void db_replication_user(const struct db_settings *settings, const char *node, char *out, size_t size);
/* What all those names begin with: the whole name, where all nodes share one account. */
void db_replication_prefix(const struct db_settings *settings, char *out, size_t size);
/* The node whose account `user` is; false: none, or the accounts are not one per node. */
bool db_replication_node(const struct db_settings *settings, const char *user, char *out, size_t size);
bool db_accounts_per_node(const struct db_settings *settings);
/* The primary can tell one replica's acknowledgements from another's: by their accounts, or by their names.
 */
static inline bool db_distinguishes_nodes(const struct db_settings *settings)
{
    return settings->kind->waits == DB_WAITS_NAMED || settings->kind->galera || settings->kind->queue_only ||
           db_accounts_per_node(settings);
}

/* Password files are read with these rows: one that others than its owner and group may read is a problem. */
extern const struct setting db_setting_rows[];
/* The row of the group, for a record that has a struct db_settings at `where`. */
#define DB_SETTINGS(where)                                                                               \
    {                                                                                                    \
        "database", SETTING_GROUP, .offset = (where), .flags = SETTING_REQUIRED, .rows = db_setting_rows \
    }

#endif
