/* The SQL of configure.h. */
#include <string.h>

#include "common/base/edit.h"
#include "kube/api/object.h"
#include "kube/pod/configure.h"

#define MYSQL_SESSION                                                                                    \
    "SET NAMES utf8mb4;\nSET SESSION sql_mode = '', autocommit = 1, sql_log_off = 1, long_query_time = " \
    "31536000;\n"

static void add_quoted(struct text *out, char quote, const char *escaped, const char *value)
{
    text_add(out, "%c", quote);
    for (; *value; value++) {
        if (*value == quote || strchr(escaped, *value))
            text_add(out, "%c", *value == quote ? quote : '\\');
        text_add(out, "%c", *value);
    }
    text_add(out, "%c", quote);
}

/* In `sql`, ?1 is the first value as a string, ^1 as a name, and ~1 as the name of a database in MySQL's GRANT. */
static void add_sql(struct text *out, const struct db_profile *engine, const char *sql,
                    const char *const *values)
{
    bool postgresql = engine == &db_postgresql;

    for (; *sql; sql++) {
        char form = *sql;

        if (!strchr("?^~", form) || sql[1] < '1' || sql[1] > '3') {
            text_add_bytes(out, sql, 1);
        } else if (form == '?') {
            text_add(out, "%s", postgresql ? "E" : "");
            add_quoted(out, '\'', "\\", values[*++sql - '1']);
        } else {
            add_quoted(out, postgresql ? '"' : '`', form == '~' ? "_%" : "", values[*++sql - '1']);
        }
    }
}

/* Without comments and empty lines, at which the servers' bootstrap modes would split it. */
static void add_sample(struct text *out, const char *cluster, const char *sample)
{
    for (size_t length; *sample; sample += length + (sample[length] == '\n')) {
        const char *node;

        length = strcspn(sample, "\n");
        node = memmem(sample, length, "db1'@", 5);
        if (!length || strncmp(sample, "--", 2) == 0 || memmem(sample, length, "db2'@", 5))
            continue;
        if (!node)
            text_add(out, "%.*s\n", (int)length, sample);
        for (unsigned i = 0; node && i < KUBE_PODS_MAX; i++)
            text_add(out, "%.*s%s-%u%.*s\n", (int)(node - sample), sample, cluster, i,
                     (int)strcspn(node + 3, "\n"), node + 3);
    }
    text_replace(out, "'192.0.2.%'", "'%'");
    text_replace(out, "'password one'", "?1");
    text_replace(out, "'password two'", "?2");
    text_replace(out, "\nCREATE ROLE mha4rdb", "\nALTER ROLE mha4rdb");
}

static const char replace_postgresql[] =
    "SET password_encryption = 'scram-sha-256';\n"
    "DROP SCHEMA IF EXISTS mha4rdb CASCADE;\n"
    "DO $$ DECLARE name text; BEGIN\n"
    "    FOREACH name IN ARRAY '{postgres, mha4rdb, mha4rdb_replication}'::text[] LOOP\n"
    "        IF to_regrole(name) IS NULL THEN EXECUTE 'CREATE ROLE ' || name; END IF;\n"
    "    END LOOP;\n"
    "END $$;\n"
    "ALTER ROLE postgres SUPERUSER LOGIN PASSWORD ?3;\n"
    "GRANT CONNECT ON DATABASE postgres TO mha4rdb, mha4rdb_replication;\n";

static const char replace_mysql[] =
    "FLUSH PRIVILEGES;\n"
    "SET SESSION group_concat_max_len = 1000000;\n"
    "SELECT COALESCE(CONCAT('DROP USER ', GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host))), 'DO 0') INTO "
    "@statement "
    "FROM mysql.user WHERE User IN ('mha4rdb', '" POD_COPY_USER "') OR User LIKE 'mha4rdb\\_%' AND "
    "BINARY Repl_slave_priv = 'Y';\n"
    "PREPARE dropping FROM @statement;\nEXECUTE dropping;\n"
    "CREATE USER IF NOT EXISTS root@localhost IDENTIFIED BY ?3;\n"
    "GRANT ALL ON *.* TO root@localhost WITH GRANT OPTION;\n";

static const char more_mysql[] = "ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY ?3 "
                                 "PASSWORD EXPIRE NEVER ACCOUNT UNLOCK;\n";

static const char more_mariadb[] =
    "ALTER USER root@localhost IDENTIFIED BY ?3 ACCOUNT UNLOCK PASSWORD EXPIRE NEVER;\n"
    "CREATE USER '" POD_COPY_USER "'@localhost IDENTIFIED BY ?1 PASSWORD EXPIRE NEVER;\n"
    "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, SLAVE MONITOR ON *.* TO '" POD_COPY_USER
    "'@localhost;\n";

void configure_accounts(const char *cluster, const struct pod_server *server, const char *sample,
                        bool replace, struct text *out)
{
    const struct pod_passwords *passwords = &server->passwords;
    struct text sql = {0};

    if (server->engine == &db_postgresql)
        text_add(&sql, "%s", replace_postgresql);
    else
        text_add(&sql, MYSQL_SESSION "SET SESSION sql_log_bin = 0;\n%s%s", replace ? replace_mysql : "",
                 server->engine == &db_mysql ? more_mysql : more_mariadb);
    add_sample(&sql, cluster, sample);
    out->failed |= sql.failed;
    if (!sql.failed)
        add_sql(out, server->engine, sql.data,
                (const char *const[]){passwords->agent, passwords->replication, passwords->root});
    text_free(&sql);
}

static const char session_postgresql[] =
    "SET client_encoding = 'UTF8';\nSET log_statement = none;\nSET log_min_duration_statement = -1;\n"
    "SET log_min_duration_sample = -1;\nSET log_min_error_statement = panic;\n"
    "SET pg_stat_statements.track_utility = off;\nSET password_encryption = 'scram-sha-256';\n"
    "SET statement_timeout = 0;\n";

static const char *const application_postgresql[] = {
    [CONFIGURE_FIND] = "SELECT count(*) FROM pg_roles WHERE rolname = ?2;\n",
    [CONFIGURE_PASSWORD] = "ALTER ROLE ^2 PASSWORD ?3;\n",
    [CONFIGURE_SET_UP] = "SELECT format('CREATE ROLE %I LOGIN', ?2) WHERE NOT EXISTS (SELECT FROM pg_roles "
                         "WHERE rolname = ?2) "
                         "\\gexec\n"
                         "ALTER ROLE ^2 PASSWORD ?3;\n"
                         "SELECT format('CREATE DATABASE %I OWNER %I', ?1, ?2) WHERE NOT EXISTS (SELECT FROM "
                         "pg_database WHERE "
                         "datname = ?1) \\gexec\n"
                         "GRANT ALL ON DATABASE ^1 TO ^2;\n",
};

/* No global privilege, so read_only holds for it. */
static const char *const application_mysql[] = {
    [CONFIGURE_FIND] = "SELECT COUNT(*) FROM mysql.user WHERE User = ?2 AND Host = '%';\n",
    [CONFIGURE_PASSWORD] = "ALTER USER ?2@'%' IDENTIFIED BY ?3;\n",
    [CONFIGURE_SET_UP] = "CREATE DATABASE IF NOT EXISTS ^1;\n"
                         "CREATE USER IF NOT EXISTS ?2@'%' IDENTIFIED BY ?3;\n"
                         "GRANT ALL ON ~1.* TO ?2@'%';\n",
};

/* MariaDB's root can write on a closed server. A fence that comes after this test kills the session. */
static const char only_if_open[] =
    "EXECUTE IMMEDIATE IF(@@global.read_only IN ('0', 'OFF'), 'DO 0', "
    "'SIGNAL SQLSTATE ''HY000'' SET MESSAGE_TEXT = ''the server is read-only''');\n";

void configure_application(const json_t *spec, enum configure_step step, const char *password,
                           struct text *out)
{
    const struct db_profile *engine = engine_of(spec);
    bool postgresql = engine == &db_postgresql;

    if (engine->catalogue == CATALOGUE_MARIADB)
        text_add(out, "%s", only_if_open);
    text_add(out, "%s",
             postgresql ? session_postgresql : MYSQL_SESSION "SET SESSION lock_wait_timeout = 5;\n");
    add_sql(out, engine, postgresql ? application_postgresql[step] : application_mysql[step],
            (const char *const[]){object_text(spec, "application.database"),
                                  object_text(spec, "application.user"), password});
}
