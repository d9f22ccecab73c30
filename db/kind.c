#include "db/kind.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/text.h"

#define NO_BRAKE_IN_FILES                                                                               \
    "it delays all commits only by a setting in its files, which would outlast a crash and a restart; " \
    "synchronous_commit = remote_apply keeps the backlog short at all times"

/* openGauss and what is made of it differ in the names of their programs; see db/opengauss/gauss.h. */
#define GAUSS_KIND(kind, product_name, ctl)                                                          \
    {                                                                                                \
        .name = kind, .programs = "postgresql", .waits = DB_WAITS_NAMED, .data_nodes_max = 3,        \
        .promotes_by_command = true, .replicates_without_account = true, .closes_by_stopping = true, \
        .begins_as_copy = true, .socket_prefix = ".s.PGSQL.", .port = 5432, .user_bytes_max = 63,    \
        .no_brake = NO_BRAKE_IN_FILES, .words = {                                                    \
            .product = product_name,                                                                 \
            .list_databases = "\\l",                                                                 \
            .throw_received_away = ctl " build",                                                     \
            .close_by_hand = "stop it, so that the agent starts it as a standby,",                   \
            .acknowledging = "synchronous replication",                                              \
            .rebuild_by_hand = "stop its agent, dump what you need, run " ctl                        \
                               " build -b full -M standby, stop the server, and start the agent"     \
        }                                                                                            \
    }

/* Names: MySQL takes 32 characters, MariaDB 128 (tried on 10.11; more is error 1470), PostgreSQL 63 bytes.
 * Replication passwords: the manuals of CHANGE REPLICATION SOURCE and CHANGE MASTER. */
static const struct db_kind kinds[] = {
    {.name = "mariadb",
     .mariadb = true,
     .waits = DB_WAITS_ONE,
     .cuts_unacknowledged = true,
     .port = 3306,
     .user_bytes_max = 128,
     .keeps_password = true,
     .replication_password_bytes_max = 96,
     .streams_copy = true,
     .words = {.product = "MariaDB",
               .list_databases = "SHOW DATABASES",
               .throw_received_away = "STOP REPLICA; RESET REPLICA ALL;",
               .close_by_hand = "make it read-only (SET GLOBAL read_only = 1)",
               .acknowledging = "semi-synchronous replication"}},
    {.name = "mysql",
     .waits = DB_WAITS_COUNT,
     .syncs_each_event = true,
     .keeps_password = true,
     .port = 3306,
     .user_bytes_max = 32,
     .replication_password_bytes_max = 32,
     .copies_itself = true,
     .words = {.product = "MySQL",
               .list_databases = "SHOW DATABASES",
               .throw_received_away = "STOP REPLICA; RESET REPLICA ALL;",
               .close_by_hand = "make it read-only (SET GLOBAL read_only = 1)",
               .acknowledging = "semi-synchronous replication",
               .copying = "CLONE"}},
    {.name = "postgresql",
     .waits = DB_WAITS_NAMED,
     .closes_by_stopping = true,
     .holds_commits = true,
     .no_brake = NO_BRAKE_IN_FILES,
     .slow_after_promotion = true,
     .has_children = true,
     .begins_as_copy = true,
     .socket_prefix = ".s.PGSQL.",
     .port = 5432,
     .user_bytes_max = 63,
     .replication_password_bytes_max = 255,
     .words = {.product = "PostgreSQL",
               .list_databases = "\\l",
               .throw_received_away = "pg_basebackup from another node",
               .close_by_hand = "stop it, so that the agent starts it as a standby,",
               .acknowledging = "synchronous replication"}},
    {.name = "galera",
     .mariadb = true,
     .galera = true,
     .no_brake = "its own flow control bounds the backlog, by gcs.fc_limit",
     .replicates_without_account = true,
     .port = 3306,
     .user_bytes_max = 128,
     .words = {.product = "MariaDB Galera",
               .list_databases = "SHOW DATABASES",
               .close_by_hand = "make it read-only (SET GLOBAL read_only = 1)",
               .acknowledging = "Galera"}},
    GAUSS_KIND("opengauss", "openGauss", "gs_ctl"),
    GAUSS_KIND("vastbase", "Vastbase", "vb_ctl"),
    {.name = "none",
     .queue_only = true,
     .no_brake = "every member applies each job as it arrives",
     .replicates_without_account = true,
     .port = 11300,
     .words = {.product = "a cluster without a database"}},
};

const struct db_kind *db_kind_find(const char *name)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kinds[i].name, name) == 0)
            return &kinds[i];
    return NULL;
}

void db_kind_names(char *out, size_t size)
{
    out[0] = '\0';
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        text_append(out, size, "%s%s", out[0] ? ", " : "", kinds[i].name);
}

enum error_code db_kind_exec(const struct db_kind *kind, char **argv, struct error *err)
{
    const char *name = kind->programs ? kind->programs : kind->name;
    char program[PATH_MAX];

    snprintf(program, sizeof program, "%s-%s", argv[0], name);
    argv[0] = program;
    execvp(program, argv);
    argv[0] = NULL;
    return error_set(err, ERR_IO, "%s cannot be run: %s; install the package mha4rdb-%s", program,
                     strerror(errno), name);
}
