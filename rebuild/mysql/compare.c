/* How this server, its donor and the cluster relate, as far as positions do not show it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/mariadb.h"
#include "rebuild/mysql/rebuild.h"
#include "rebuild/save.h"

#define CLONE_WITHIN_SERIES 80037 /* MySQL 8.0 Reference Manual, 7.6.7.14 */

enum error_code compare_donor(struct receive *receive, struct error *err)
{
    char mine[64], theirs[64];
    const char *question =
        receive->own->mariadb ? "SELECT @@global.server_id" : "SELECT @@global.server_uuid";

    TRY(query_text(receive->own, mine, sizeof mine, err, "%s", question));
    TRY(query_text(receive->donor, theirs, sizeof theirs, err, "%s", question));
    if (strcmp(mine, theirs) == 0)
        return error_set(err, ERR_REFUSED, "the donor has the same identity as this server (%s %s)",
                         receive->own->mariadb ? "server_id" : "server_uuid", mine);
    if (receive->own->version / 100 != receive->donor->version / 100)
        return error_set(err, ERR_REFUSED,
                         "the donor's server is a different series (%lu.%lu) from this one (%lu.%lu); "
                         "install the same series",
                         receive->donor->version / 10000, receive->donor->version / 100 % 100,
                         receive->own->version / 10000, receive->own->version / 100 % 100);
    if (!receive->own->mariadb && receive->own->version != receive->donor->version &&
        (receive->own->version < CLONE_WITHIN_SERIES || receive->donor->version < CLONE_WITHIN_SERIES))
        return error_set(err, ERR_REFUSED,
                         "the donor's server is 8.0.%lu, this one 8.0.%lu, and before 8.0.37 CLONE needs "
                         "identical versions; install the same one",
                         receive->donor->version % 100, receive->own->version % 100);
    return ERR_OK;
}

/* A replica's receiver drops events that its own server wrote (tried on both; MariaDB's position may go on as
 * if they were there). MySQL has an option against that, replicate_same_server_id, which nothing shows for
 * certain: it is not relied on. */
enum error_code compare_own_part(struct receive *receive, const struct position *known, struct position *out,
                                 struct error *err)
{
    struct query *own = receive->own;
    char text[64];
    struct position writer;
    bool mariadb = own->mariadb;

    TRY(query_text(own, text, sizeof text, err,
                   mariadb ? "SELECT @@global.server_id" : "SELECT @@global.server_uuid"));
    *out = (struct position){.kind = known->kind};
    if (!mariadb) {
        strcat(text, ":1");
        if (!position_parse(text, &writer))
            return error_set(err, ERR_INVALID, "this server's server_uuid cannot be read");
    }
    for (unsigned i = 0; i < known->count; i++) {
        if (mariadb && known->items[i].server == mariadb_own_number((uint32_t)strtoul(text, NULL, 10)))
            out->items[out->count++] = known->items[i];
        else if (!mariadb &&
                 memcmp(known->intervals[i].uuid, writer.intervals[0].uuid, POSITION_UUID_BYTES) == 0)
            out->intervals[out->count++] = known->intervals[i];
    }
    return ERR_OK;
}

static bool is_newest(const struct position *mine, const struct position *one)
{
    for (unsigned i = 0; i < mine->count; i++)
        if (mine->items[i].domain == one->items[0].domain && mine->items[i].sequence > one->items[0].sequence)
            return false;
    return true;
}

/* A server that restarts forgets what its source refused: the transaction that this lacked stands there. What
 * has received more since, or is a copy, is another matter. */
static void read_branched(const char *path, const struct position *mine, struct position *lacking)
{
    char text[64] = "";
    FILE *file = fopen(path, "re");

    if (!file)
        return;
    if (!fgets(text, sizeof text, file) || !position_parse(text, lacking) || !is_newest(mine, lacking))
        *lacking = (struct position){.kind = POSITION_GTID_LIST};
    fclose(file);
}

/* MariaDB's positions name the newest of each writer. If a writer lost what this server got from it, and has
 * written more since, its number hides the errant transactions; and its log was left at a place that is
 * not known. */
enum error_code compare_branch(struct receive *receive, const struct errant *errant, struct error *err)
{
    struct position lacking;
    char text[64] = "", path[1024];
    enum error_code code = replica_branched(receive->own, &lacking, err);

    snprintf(path, sizeof path, "%s/" REBUILD_BRANCHED_FILE, receive->run->settings->data_dir);
    if (code == ERR_OK && lacking.count == 0)
        read_branched(path, &receive->mine, &lacking);
    if (code != ERR_OK || lacking.count == 0 || !position_contains(&receive->mine, &lacking) ||
        errant_has_item(errant, lacking.items[0].domain, lacking.items[0].server, lacking.items[0].sequence))
        return code;
    position_format(&lacking, text, sizeof text);
    TRY(save_file(path, text, err));
    return error_set(
        err, ERR_REFUSED,
        "cannot save this node's errant transactions: it has %s, which its source lacks despite having later "
        "GTIDs with that server_id, so it is not known where the two diverged; dump what you need, and if "
        "the rest may be lost, replace the database with an empty, newly initialised one and try again",
        text);
}

/* A server that shares nothing with the cluster comes from elsewhere: whether its log has all of its tables,
 * and all of their rows, cannot be told. The account sees nobody's tables: any database counts, and of
 * `test`, which MariaDB's packages make, what InnoDB tells of it. (To MariaDB each folder is a database, a
 * hidden one, too.) */
enum error_code compare_foreign(struct receive *receive, struct error *err)
{
    char databases[640];

    TRY(query_text(
        receive->own, databases, sizeof databases, err,
        "SELECT COALESCE(LEFT(GROUP_CONCAT(SCHEMA_NAME ORDER BY 1 SEPARATOR ', '), 150), '') "
        "FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ('information_schema', 'mysql', "
        "'performance_schema', 'sys', 'mha4rdb', '#mysql50#lost+found') AND SCHEMA_NAME NOT LIKE "
        "'#mysql50#.%%'%s",
        receive->own->mariadb ? " AND (SCHEMA_NAME <> 'test' OR EXISTS (SELECT 1 FROM "
                                "information_schema.INNODB_SYS_TABLES WHERE NAME LIKE 'test/%'))"
                              : ""));
    if (databases[0] == '\0')
        return ERR_OK;
    if (receive->run->order.discard) {
        log_notice("as the operator chose, this node's databases are discarded: %s; what its binary log has "
                   "of them is saved",
                   databases);
        return ERR_OK;
    }
    return error_set(err, ERR_REFUSED,
                     "this node was never a replica of this cluster, and has databases of its own: %s; dump "
                     "what you need, drop them, and try again%s",
                     databases,
                     receive->own->mariadb
                         ? " (list a folder that is not a database in the server's ignore_db_dirs)"
                         : "");
}

static bool includes_name(MYSQL_RES *names, const char *name)
{
    MYSQL_ROW row;

    mysql_data_seek(names, 0);
    while ((row = mysql_fetch_row(names)))
        if (row[0] && strcmp(row[0], name) == 0)
            return true;
    return false;
}

/* Adds `name` to the list if that database has tables. */
static enum error_code add_if_used(struct query *own, const char *name, char *list, size_t size,
                                   struct error *err)
{
    char quoted[1024], found[8];

    if (!query_quote(own, name, quoted, sizeof quoted))
        return error_set(err, ERR_INVALID, "the name of a database is too long");
    TRY(query_text(own, found, sizeof found, err,
                   "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s LIMIT 1", quoted));
    if (found[0])
        text_append(list, size, "%s%s", list[0] ? ", " : "", name);
    return ERR_OK;
}

/* A database that was made with sql_log_bin = 0, or before the server became a replica, is in no log from which it
 * could be saved. It looks the same as one that the cluster has dropped meanwhile. */
enum error_code compare_databases(struct receive *receive, struct error *err)
{
    static const char question[] = "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA";
    MYSQL_RES *mine = NULL, *theirs = NULL;
    char only_here[96] = "", user[DB_TEXT_BYTES];
    MYSQL_ROW row;
    enum error_code code = query_ask(receive->own, false, &mine, err, question);

    if (code == ERR_OK)
        code = query_ask(receive->donor, false, &theirs, err, question);
    if (code == ERR_OK && !includes_name(theirs, "mysql")) {
        query_other_user(&receive->run->settings->database, user, sizeof user);
        log_warning(
            "%s cannot see the donor's databases, so one that only this node has would be lost; run on "
            "each node: SET sql_log_bin = 0; GRANT SHOW DATABASES ON *.* TO %s@'...'",
            user, PASTED(MYSQL_ACCOUNT, user));
    } else {
        while (code == ERR_OK && (row = mysql_fetch_row(mine)))
            if (row[0] && !includes_name(theirs, row[0]) && strncmp(row[0], "#mysql50#.", 10) != 0)
                code = add_if_used(receive->own, row[0], only_here, sizeof only_here, err);
    }
    mysql_free_result(mine);
    mysql_free_result(theirs);
    if (code != ERR_OK || !only_here[0])
        return code;
    return error_set(
        err, ERR_REFUSED,
        "this node has databases that the donor lacks: %s; dump what you need, then run: mhactl rebuild "
        "--node %s --discard",
        only_here, receive->run->settings->database.node);
}
