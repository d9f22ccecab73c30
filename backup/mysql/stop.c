/* The server's log names the transaction and the cause; MySQL's status only refers to it. Workers run in parallel,
 * so several can fail, in any order.
 *
 * The cause quotes rows and statements, which can hold the server's words for any transaction. Positions tell the
 * true one: it is the earliest that was to be replayed and has not been. */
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

struct search {
    const struct position *applied, *until;
    struct stop_failure first;
};

static bool gtid_precedes(const struct position *a, const struct position *b)
{
    if (a->kind == POSITION_GTID_SET)
        return position_compare_origins(a->intervals, b->intervals) == 0 &&
               a->intervals[0].first < b->intervals[0].first;
    return a->items[0].domain == b->items[0].domain && a->items[0].sequence < b->items[0].sequence;
}

static void keep_earliest_failure(struct search *search, const char *id, const char *cause, const char *end)
{
    char text[ID_BYTES];
    struct position gtid;

    snprintf(text, sizeof text, "%.*s", (int)strcspn(id, "', "), id);
    if (position_parse(text, &gtid) && gtid.count == 1 && position_contains(search->until, &gtid) &&
        !position_has_passed(search->applied, &gtid) &&
        (!search->first.gtid.count || gtid_precedes(&gtid, &search->first.gtid)))
        search->first = (struct stop_failure){gtid, cause, (size_t)(end - cause)};
}

/* At the end of a line. */
static const char *find_mariadb_end(const char *log)
{
    static const char mark[] = ", Internal MariaDB error code: ";

    for (; (log = strstr(log, mark)); log++)
        if (strchr("\n", log[strlen(mark) + strspn(log + strlen(mark), "0123456789")]))
            break;
    return log;
}

/* "Slave SQL: CAUSE, Gtid 0-11-7, Internal MariaDB error code: 1146", where a statement can span lines. */
static void read_mariadb(const char *log, struct search *search)
{
    const char *cause = NULL;

    /* An end that a row holds is followed by the true one, which has the same beginning. */
    for (const char *end; (end = find_mariadb_end(log)); log = end + 1) {
        const char *begins = memmem(log, (size_t)(end - log), MARIADB_BEGINS, strlen(MARIADB_BEGINS));
        const char *id = end;

        if (begins)
            log = cause = begins + strlen(MARIADB_BEGINS);
        while (id > log && strncmp(id, MARIADB_ID, strlen(MARIADB_ID)) != 0)
            id--;
        if (cause && id > log)
            keep_earliest_failure(search, id + strlen(MARIADB_ID), cause, id);
    }
}

/* "failed executing transaction 'UUID:7' at source log , end_log_pos 123; CAUSE" */
static void read_mysql(const char *log, struct search *search)
{
    for (const char *cause; (log = strstr(log, MYSQL_BEGINS)) && (cause = strstr(log, "; "));
         log = strchrnul(cause, '\n'))
        keep_earliest_failure(search, log + strlen(MYSQL_BEGINS), cause + 2, strchrnul(cause, '\n'));
}

struct stop_failure stop_find(const char *log, bool mariadb, const struct position *applied,
                              const struct position *until)
{
    struct search search = {.applied = applied, .until = until};

    (mariadb ? read_mariadb : read_mysql)(log, &search);
    return search.first;
}

static enum error_code blame_transaction(const struct restore_order *order,
                                         const struct stop_failure *failure, const char *number,
                                         struct error *err)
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

enum error_code stop_explain(struct scratch *scratch, const struct position *applied, const char *number,
                             const char *status, struct error *err)
{
    char *log = calloc(1, LOG_BYTES + 1);
    struct stop_failure first = {0};
    enum error_code code = scratch_pause(scratch, 0, err); /* a full disk is not the log's fault */

    if (code == ERR_OK && log && pread(scratch->server.kept, log, LOG_BYTES, 0) > 0)
        first = stop_find(log, scratch->mariadb, applied, &scratch->order->until);
    if (code == ERR_OK && first.gtid.count)
        code = blame_transaction(scratch->order, &first, number, err);
    else if (code == ERR_OK && scratch->order->trial)
        code = error_set(err, ERR_IO, "the replay stopped with " WITHHELD, number);
    else if (code == ERR_OK)
        code = error_set(err, ERR_IO, "the replay stopped with error %s: %s", number, PRIVATE(status));
    free(log);
    return code;
}
