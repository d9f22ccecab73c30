#include "db/profile.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

/* Neither a dump nor its import takes table locks, which would hold up a switchover. */
#define DUMP_OPTIONS "--single-transaction", "--skip-add-locks", "--routines", "--events", "--hex-blob"
/* A fence ends the session. After a reconnect, MariaDB's root could write on what is now a replica. */
#define MYSQL_CLIENT .client_option = "--skip-reconnect", .setting_quotes = QUOTE_MYSQL_OPTION

#define SCRIPT_TOOLS "/bin/sh awk find grep sed sync "
#define MARIADB_TOOLS \
    SCRIPT_TOOLS "tac flock mountpoint mariadb-install-db mariadb-backup mbstream mariadb-binlog"
#define MARIADB_SERVER                                                                                 \
    .product = "MariaDB", .catalogue = CATALOGUE_MARIADB, .oldest = {"10.6"}, .image = "mariadb:11.8", \
    .first_image = "mariadb:11.4", .server = "mariadbd", .client = "mariadb",                          \
    .dump = {"mariadb-dump", DUMP_OPTIONS}, MYSQL_CLIENT, .backup_tools = "setsid",                    \
    .socket_option = "--" MARIADB_TRUST_SOCKET, .telltale = "aria_log_control", .stop_signal = SIGTERM

const struct db_profile db_mariadb = {
    .name = "mariadb",
    MARIADB_SERVER,
    .tools = MARIADB_TOOLS,
    .agent_sample = "agent.conf",
    .settings_sample = "mariadb.cnf",
    .accounts_sample = "accounts.sql",
    .replication_user = "mha4rdb_%n",
};

const struct db_profile db_galera = {
    .name = "galera",
    MARIADB_SERVER,
    .galera = true,
    .tools = MARIADB_TOOLS " wsrep_sst_mariabackup /bin/bash my_print_defaults ps socat ss|lsof",
    .agent_sample = "agent-galera.conf",
    .settings_sample = "galera.cnf",
    .accounts_sample = "accounts-galera.sql",
};

const struct db_profile db_mysql = {
    .name = "mysql",
    .product = "MySQL",
    .catalogue = CATALOGUE_MYSQL,
    /* Until then replica_preserve_commit_order needs a replica_parallel_type that is not the default (MySQL 8.0
     * Reference Manual, 19.1.6.3). */
    .oldest = {"8.0.27"},
    .image = "mysql:8.4",
    .server = "mysqld",
    .client = "mysql",
    .dump = {"mysqldump", DUMP_OPTIONS,
             "--set-gtid-purged=OFF"}, /* with GTIDs, its import would bypass replication */
    MYSQL_CLIENT,
    .tools = SCRIPT_TOOLS "tac timeout", /* the official image may lack util-linux and diffutils */
    .backup_tools = "tar",
    .telltale = "mysql.ibd",
    .stop_signal = SIGTERM,
    .agent_sample = "agent.conf",
    .settings_sample = "mysql.cnf",
    .accounts_sample = "accounts-mysql.sql",
    .replication_user = "mha4rdb_%n",
};

const struct db_profile db_postgresql = {
    .name = "postgresql",
    .product = "PostgreSQL",
    .catalogue = CATALOGUE_POSTGRESQL,
    /* Until then commits just after the server's start might not wait for a standby. */
    .oldest = {"15.13", "16.9", "17.5"},
    .image = "postgres:17",
    .server = "postgres",
    .client = "psql",
    .client_option = "--no-psqlrc",
    .dump = {"pg_dump"},
    .database_variable = "PGDATABASE",
    .setting_quotes = QUOTE_PG_SETTING,
    .tools =
        SCRIPT_TOOLS "/bin/bash cmp flock mountpoint xargs initdb pg_basebackup pg_controldata pg_rewind "
                     "pg_waldump",
    .backup_tools = "tar",
    .telltale = "PG_VERSION",
    .stop_signal = SIGINT,
    .agent_sample = "agent-postgresql.conf",
    .settings_sample = "postgresql.conf",
    .accounts_sample = "accounts-postgresql.sql",
    .replication_user = "mha4rdb_replication",
};

const struct db_profile db_none = {
    .name = "none",
    .product = "no database",
    .queue_only = true,
    .agent_sample = "agent-none.conf",
};

const struct db_profile *const db_profiles[] = {&db_mariadb, &db_galera, &db_mysql, &db_postgresql, NULL};

const struct db_profile *db_profile_find(const char *name)
{
    const struct db_profile *const *profile = db_profiles;

    while (*profile && strcmp((*profile)->name, name) != 0)
        profile++;
    return *profile;
}

const struct db_profile *db_profile_identify(const char *printed, char version[PROFILE_VERSION_BYTES])
{
    const char *postgresql = strstr(printed, "(PostgreSQL) "), *mark = postgresql ?: strstr(printed, "Ver ");

    version[0] = '\0';
    if (!mark || sscanf(mark, "%*s %63[0-9.]", version) != 1)
        return NULL;
    if (postgresql)
        return &db_postgresql;
    return strstr(mark, "MariaDB") ? &db_mariadb : &db_mysql;
}

unsigned db_profile_number(const char *version)
{
    unsigned major = 0, minor = 0, patch = 0;

    sscanf(version, "%u.%u.%u", &major, &minor, &patch);
    return major * 10000 + minor * 100 + patch;
}

const char *db_profile_upgrade(const struct db_profile *profile, unsigned version)
{
    const char *const *oldest = profile->oldest;

    while (oldest[1] && db_profile_number(oldest[1]) / 10000 <= version / 10000)
        oldest++;
    return version < db_profile_number(*oldest) ? *oldest : NULL;
}
