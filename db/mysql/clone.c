#include "db/mysql/clone.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/names.h"

/* On a server that may be closed, and without a transaction that only it has. */
#define UNLOGGED "SET GLOBAL super_read_only = 0; SET sql_log_bin = 0; "
#define LOGGED_AGAIN "; SET sql_log_bin = 1"
#define KILL_TRIES 200

static bool has_grant(struct query *sql, const char *grant)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    struct error ignored;
    bool found = false;

    if (query_ask(sql, false, &result, &ignored, "SHOW GRANTS") != ERR_OK || !result)
        return false;
    while ((row = mysql_fetch_row(result)))
        found = found || (row[0] && strstr(row[0], " ON *.* ") &&
                          (strstr(row[0], grant) || strstr(row[0], "ALL PRIVILEGES")));
    mysql_free_result(result);
    return found;
}

enum error_code clone_check_plugin(struct query *sql, struct error *err)
{
    char count[16];

    TRY(query_text(sql, count, sizeof count, err,
                   "SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' "
                   "AND PLUGIN_STATUS = 'ACTIVE'"));
    if (strcmp(count, "0") == 0)
        return error_set(
            err, ERR_REFUSED,
            "%s has no clone plugin; add plugin_load_add = mysql_clone.so to its option file and restart it",
            sql->who);
    return ERR_OK;
}

/* An account without SHOW VIEW sees no table, and accounts made by earlier samples have not got it. Where
 * such servers rebuild as they did, most have nothing but InnoDB; writes to the key cache, which is MyISAM's
 * alone, say that this one has more. */
static enum error_code check_unseen_tables(struct query *donor, const char *user, struct error *err)
{
    char writes[32];

    if (has_grant(donor, "SHOW VIEW"))
        return ERR_OK;
    TRY(query_text(donor, writes, sizeof writes, err,
                   "SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = "
                   "'Key_write_requests'"));
    if (strcmp(writes, "0") != 0)
        return error_set(err, ERR_REFUSED,
                         "%s writes to MyISAM tables, whose rows CLONE does not copy, and %s cannot "
                         "see which; run there: " UNLOGGED "GRANT SHOW VIEW ON *.* TO %s@'...'" LOGGED_AGAIN,
                         donor->who, user, PASTED(MYSQL_ACCOUNT, user));
    log_warning("%s cannot see whether %s has tables that are not InnoDB, whose rows CLONE does not "
                "copy; run there: " UNLOGGED "GRANT SHOW VIEW ON *.* TO %s@'...'" LOGGED_AGAIN,
                user, donor->who, PASTED(MYSQL_ACCOUNT, user));
    return ERR_OK;
}

/* Rows that a restart loses anyway (MEMORY) are no reason to leave this node without a copy. The statistics
 * that the server keeps of its tables may be a day old; of CSV it always says that there are rows. */
static enum error_code check_tables(struct query *donor, const char *user, struct error *err)
{
    enum error_code code = ERR_OK;
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(query_run(donor, err, "SET SESSION information_schema_stats_expiry = 0"));
    TRY(query_ask(
        donor, false, &result, err,
        "SELECT TABLE_SCHEMA, TABLE_NAME FROM "
        "information_schema.TABLES WHERE ENGINE NOT IN ('InnoDB', 'MEMORY', 'BLACKHOLE', "
        "'FEDERATED', 'MRG_MYISAM', 'PERFORMANCE_SCHEMA') AND TABLE_SCHEMA NOT IN ('mysql', "
        "'sys', 'information_schema', 'performance_schema') AND COALESCE(TABLE_ROWS, 1) > 0 LIMIT 1"));
    if (result && (row = mysql_fetch_row(result)))
        code = error_set(err, ERR_REFUSED,
                         "%s has tables that are not InnoDB, whose rows CLONE does not copy; on the "
                         "primary, for each of them: ALTER TABLE %s ENGINE = InnoDB",
                         donor->who, PASTED_TABLE(row[0], row[1]));
    mysql_free_result(result);
    return code == ERR_OK ? check_unseen_tables(donor, user, err) : code;
}

enum error_code clone_check_donor(struct query *donor, const char *user, struct error *err)
{
    TRY(clone_check_plugin(donor, err));
    if (!has_grant(donor, "BACKUP_ADMIN"))
        return error_set(err, ERR_REFUSED,
                         "on %s, %s lacks the privilege to clone; run there: " UNLOGGED
                         "GRANT BACKUP_ADMIN ON *.* TO %s@'...'" LOGGED_AGAIN,
                         donor->who, user, PASTED(MYSQL_ACCOUNT, user));
    return check_tables(donor, user, err);
}

/* CLONE drops the recipient's tables by statements in which it does not quote a backtick. It would fail at such a
 * name every time, with some of the other tables gone. */
static enum error_code check_names(struct query *own, struct error *err)
{
    enum error_code code = ERR_OK;
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(query_ask(
        own, false, &result, err,
        "SELECT SCHEMA_NAME, NULL, NULL FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE '%%`%%' "
        "UNION ALL SELECT TABLE_SCHEMA, TABLE_NAME, REPLACE(TABLE_NAME, '`', '_') FROM "
        "information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_NAME LIKE '%%`%%' "
        "ORDER BY 2 LIMIT 1"));
    row = result ? mysql_fetch_row(result) : NULL;
    if (row && row[1])
        code = error_set(err, ERR_REFUSED,
                         "CLONE cannot replace a table with a backtick in its name; run here: " UNLOGGED
                         "RENAME TABLE %s TO %s" LOGGED_AGAIN,
                         PASTED_TABLE(row[0], row[1]), PASTED_TABLE(row[0], row[2]));
    else if (row)
        code = error_set(
            err, ERR_REFUSED,
            "CLONE cannot replace a database with a backtick in its name; dump what you need of it, "
            "and run here: " UNLOGGED "DROP DATABASE %s" LOGGED_AGAIN,
            PASTED(MYSQL_NAME, row[0]));
    mysql_free_result(result);
    return code;
}

enum error_code clone_check_recipient(struct query *own, const char *user, struct error *err)
{
    if (has_grant(own, "CLONE_ADMIN"))
        return check_names(own, err);
    return error_set(err, ERR_REFUSED,
                     "this server's account %s lacks the privilege to clone; run here: " UNLOGGED
                     "GRANT CLONE_ADMIN ON *.* TO %s@'localhost'" LOGGED_AGAIN,
                     user, PASTED(MYSQL_ACCOUNT, user));
}

enum error_code clone_end_local(struct query *donor, struct error *err)
{
    for (int i = 0; i < KILL_TRIES; i++) {
        char id[32];

        TRY(query_text(
            donor, id, sizeof id, err,
            "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'CLONE LOCAL %%/" CLONE_LOCAL_NAME
            "_'"));
        if (!id[0])
            return ERR_OK;
        /* KILL is refused if the session has just ended. */
        if (query_run(donor, err, "KILL QUERY %llu", strtoull(id, NULL, 10)) == ERR_IO ||
            query_run(donor, err, "DO SLEEP(0.1)") == ERR_IO)
            return ERR_IO;
    }
    return error_set(err, ERR_BUSY, "%s is still cloning itself for a backup", donor->who);
}
