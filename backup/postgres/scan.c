/* Reading a piece. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/postgres/account.h"
#include "backup/postgres/history.h"
#include "backup/postgres/names.h"
#include "backup/postgres/parts.h"
#include "backup/postgres/server.h"

struct log_names {
    struct account account;
};

struct scan {
    struct log_entry shown; /* first, so that it leads to the rest */
    const struct wal_entry *entry;
    const struct piece_head *head;
    bool describe;
    struct account *account; /* NULL: it describes without names */
    log_visit *visit;
    void *context;
    struct lsn_text id;
    char summary[128];
    struct position before, after;
    struct wal_entries entries;
    struct wal_walk walk;
};

enum error_code pg_piece_read(const struct piece_head *head, int plain, uint64_t from, uint64_t to,
                              enum error_code (*take)(void *context, const void *data, size_t size,
                                                      struct error *err),
                              void *context, const bool *stopped, struct error *err)
{
    uint64_t first = history_end(&head->from).lsn;
    uint8_t buffer[128 << 10];

    while (from < to && !*stopped) {
        ssize_t got = pread(plain, buffer, MIN(sizeof buffer, to - from), (off_t)(from - first));

        if (got < 0)
            return error_set(err, ERR_IO, "cannot read a piece: %s", strerror(errno));
        if (got == 0)
            return error_set(err, ERR_CORRUPT, "a piece ends early, at %s", lsn_text(from).text);
        TRY(task_check(err));
        TRY(take(context, buffer, (size_t)got, err));
        from += (uint64_t)got;
    }
    return ERR_OK;
}

static bool may_redefine(const struct log_entry *entry, const char *table)
{
    return wal_entry_may_redefine(((const struct scan *)entry)->entry, table);
}

static bool show_entry(void *context, const struct wal_entry *entry)
{
    struct scan *scan = context;

    history_cut(&scan->head->to, entry->before, &scan->before);
    history_cut(&scan->head->to, entry->end, &scan->after);
    if (scan->describe && !scan->account)
        wal_entry_describe(entry, scan->summary, sizeof scan->summary);
    scan->id = lsn_text(entry->begin);
    scan->entry = entry;
    scan->shown = (struct log_entry){.id = scan->id.text,
                                     .before = &scan->before,
                                     .after = &scan->after,
                                     .time_us = entry->time_us,
                                     .bytes = entry->work.bytes,
                                     .destroys = wal_entry_destroys(entry),
                                     .summary = scan->summary,
                                     .tables = "",
                                     .may_redefine = may_redefine};
    if (scan->account)
        account_give(scan->account, entry, &scan->shown);
    return scan->visit(scan->context, &scan->shown);
}

static bool take_record(void *context, const struct wal_record *record)
{
    struct scan *scan = context;

    if (scan->account)
        deeds_add(&scan->account->deeds, record);
    return wal_entries_add(&scan->entries, record);
}

static enum error_code feed_walk(void *walk, const void *data, size_t size, struct error *err)
{
    return wal_walk_add(walk, data, size, err);
}

static enum error_code walk_piece(struct scan *scan, const struct words *detail, int plain, struct error *err)
{
    uint64_t from = history_end(&scan->head->from).lsn, to = history_end(&scan->head->to).lsn;
    struct wal_walk *walk = &scan->walk;
    struct wal_format format = {0};

    fields_read(detail, "", wal_format_fields, &format);
    scan->entries.major = format.major;
    if (scan->account)
        scan->account->deeds.catalogue.major = format.major;
    scan->entries.visit = show_entry;
    scan->entries.context = scan;
    wal_entries_load(&scan->entries, words_find(detail, PG_PIECE_OPEN) ?: "");
    TRY(wal_walk_begin(walk, &format, from, take_record, scan, err));
    TRY(pg_piece_read(scan->head, plain, from, to, feed_walk, walk, &walk->stopped, err));
    if (walk->stopped)
        return ERR_OK;
    if (walk->whole != to)
        return error_set(err, ERR_CORRUPT, "a piece ends inside a record, at %s", lsn_text(to).text);
    wal_entries_flush(&scan->entries, scan->head->latest_us);
    return ERR_OK;
}

static enum error_code scan_piece(const struct piece_head *head, int plain, bool describe,
                                  struct account *account, log_visit *visit, void *context, struct error *err)
{
    struct words detail = {0};
    enum error_code code;
    struct scan *scan;

    if (history_end(&head->from).lsn == history_end(&head->to).lsn)
        return ERR_OK;
    if (!(scan = calloc(1, sizeof *scan)))
        return error_set(err, ERR_NO_MEMORY, "no memory to read a piece");
    scan->head = head;
    scan->describe = describe;
    scan->account = account;
    scan->visit = visit;
    scan->context = context;
    code = words_read(&detail, head->detail) ? walk_piece(scan, &detail, plain, err)
                                             : error_set(err, ERR_CORRUPT, "a piece has an invalid head");
    words_free(&detail);
    free(scan);
    return code;
}

enum error_code pg_piece_scan(const struct piece_head *head, int plain, bool describe, log_visit *visit,
                              void *context, struct error *err)
{
    return scan_piece(head, plain, describe, NULL, visit, context, err);
}

static struct log_names *open_names(void)
{
    return calloc(1, sizeof(struct log_names));
}

static void close_names(struct log_names *names)
{
    if (names)
        account_free(&names->account);
    free(names);
}

static void load_names(struct log_names *names, const void *saved, size_t size)
{
    catalogue_load(&names->account.deeds.catalogue, (struct span){saved, size, false});
}

static enum error_code scan_with_names(struct log_names *names, const struct piece_head *head, int plain,
                                       log_visit *visit, void *context, struct error *err)
{
    return scan_piece(head, plain, true, &names->account, visit, context, err);
}

const struct names_kind names_postgresql = {open_names, close_names, load_names, scan_with_names};

enum error_code pg_position_holds(const struct position *position, const char *id, bool *held,
                                  struct error *err)
{
    struct position parsed;

    if (!position_parse(SPRINTF("1@%s", id), &parsed) || parsed.count != 1)
        return error_set(err, ERR_INVALID, "\"%s\" is not an LSN such as 16/B374D848", id);
    *held = history_end(&parsed).lsn < history_end(position).lsn;
    return ERR_OK;
}
