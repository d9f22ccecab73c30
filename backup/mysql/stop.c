/* The server's log names the transaction and the cause; MySQL's status only refers to it. Workers run in parallel,
 * so several can fail, in any order. */
#include "backup/mysql/stop.h"

#include <stdlib.h>
#include <unistd.h>

#include "backup/base/printable.h"
#include "backup/mysql/gtid.h"
#include "common/base/private.h"

#define LOG_BYTES (1u << 20)
#define MARIADB_BEGINS "Slave SQL: "
#define MARIADB_ID ", Gtid "
#define MYSQL_BEGINS "failed executing transaction '"
#define WITHHELD "error %s, whose text `mhactl restore --into` shows"

struct failure {
    struct position gtid; /* empty: none was found */
    const char *cause;
    size_t length;
};

static bool gtid_precedes(const struct position *a, const struct position *b)
{
    if (a->kind == POSITION_GTID_SET)
        return position_compare_origins(a->intervals, b->intervals) == 0 &&
               a->intervals[0].first < b->intervals[0].first;
    return a->items[0].domain == b->items[0].domain && a->items[0].sequence < b->items[0].sequence;
}

static void keep_earliest_failure(struct failure *first, const char *id, const char *cause, const char *end)
{
    char text[ID_BYTES];
    struct position gtid;

    snprintf(text, sizeof text, "%.*s", (int)strcspn(id, "', "), id);
    if (position_parse(text, &gtid) && gtid.count == 1 &&
        (!first->gtid.count || gtid_precedes(&gtid, &first->gtid)))
        *first = (struct failure){gtid, cause, (size_t)(end - cause)};
}

/* The cause quotes rows and statements, so the same words count only at the end of a line. */
static const char *find_mariadb_end(const char *log)
{
    static const char mark[] = ", Internal MariaDB error code: ";

    for (; (log = strstr(log, mark)); log++)
        if (strchr("\n", log[strlen(mark) + strspn(log + strlen(mark), "0123456789")]))
            break;
    return log;
}

/* "Slave SQL: CAUSE, Gtid 0-11-7, Internal MariaDB error code: 1146", where a statement can span lines. */
static void read_mariadb(const char *log, struct failure *first)
{
    for (const char *end; (log = strstr(log, MARIADB_BEGINS)) && (end = find_mariadb_end(log)); log = end) {
        const char *id = end;

        while (id > log && strncmp(id, MARIADB_ID, strlen(MARIADB_ID)) != 0)
            id--;
        if (id > log)
            keep_earliest_failure(first, id + strlen(MARIADB_ID), log + strlen(MARIADB_BEGINS), id);
    }
}

/* "failed executing transaction 'UUID:7' at source log , end_log_pos 123; CAUSE" */
static void read_mysql(const char *log, struct failure *first)
{
    for (const char *cause; (log = strstr(log, MYSQL_BEGINS)) && (cause = strstr(log, "; "));
         log = strchrnul(cause, '\n'))
        keep_earliest_failure(first, log + strlen(MYSQL_BEGINS), cause + 2, strchrnul(cause, '\n'));
}

static enum error_code blame_transaction(const struct restore_order *order, const struct failure *failure,
                                         const char *number, struct error *err)
{
    struct gtid_text id = gtid_format(&failure->gtid);
    char cause[220];

    if (order->trial)
        snprintf(cause, sizeof cause, WITHHELD, number);
    else
        snprintf(cause, sizeof cause, "%.*s", (int)failure->length, failure->cause);
    printable_make(cause);
    if (position_contains(&order->manifest->to, &failure->gtid)) /* no target lies inside a copy */
        return error_set(err, ERR_CORRUPT, "the replay stopped at %s, which ran during the copy %s: %s",
                         id.text, order->manifest->name, order->trial ? cause : PRIVATE(cause));
    return error_set(
        err, ERR_CORRUPT,
        "the replay stopped at %s: %s; the last target that works is --to before:%s; to go on without "
        "that transaction, %s%s",
        id.text, order->trial ? cause : PRIVATE(cause), id.text,
        order->skip ? "extend --skip by ," : "add --skip ", id.text);
}

enum error_code stop_explain(struct scratch *scratch, const char *number, const char *status,
                             struct error *err)
{
    char *log = calloc(1, LOG_BYTES + 1);
    struct failure first = {0};
    enum error_code code = scratch_pause(scratch, 0, err); /* a full disk is not the log's fault */

    if (code == ERR_OK && log && pread(scratch->server.kept, log, LOG_BYTES, 0) > 0)
        (scratch->mariadb ? read_mariadb : read_mysql)(log, &first);
    if (code == ERR_OK && first.gtid.count)
        code = blame_transaction(scratch->order, &first, number, err);
    else if (code == ERR_OK && scratch->order->trial)
        code = error_set(err, ERR_IO, "the replay stopped with " WITHHELD, number);
    else if (code == ERR_OK)
        code = error_set(err, ERR_IO, "the replay stopped with error %s: %s", number, PRIVATE(status));
    free(log);
    return code;
}
