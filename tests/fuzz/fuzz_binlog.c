/* A binary log, as a piece from a repository and as the events that a server sends (backup/mysql/),
 * as mariadb-trim-binlog finds it, and as mysqlbinlog prints it.
 * fuzz: runs=5000 max_len=4096
 *
 * Whatever is gathered can be scanned and cut, and holds what its head says. */
#include <jansson.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/mysql/cut.h"
#include "backup/mysql/gather.h"
#include "backup/mysql/rows.h"
#include "backup/mysql/scan.h"
#include "backup/suspects.h"
#include "db/mysql/trim/binlog_end.h"
#include "rebuild/mysql/binlog.c"
#include "tests/fuzz/fuzz.h"

struct tally {
    uint64_t count;
    struct position end;
};

static bool visit(void *context, const struct log_entry *entry)
{
    static struct suspects suspects;
    struct tally *tally = context;
    struct position gtid;
    json_t *summary;

    FUZZ_CHECK(position_parse(entry->id, &gtid) && position_contains(entry->after, &gtid),
               "an id is a target");
    if (suspects.pooled)
        *suspects.list[0].group = (struct suspect_group){0};
    suspects.count = suspects.pooled = suspects.drops = suspects.changes = 0;
    suspects_consider(&suspects, 1, entry);
    summary = json_string(suspects.list[0].summary);
    FUZZ_CHECK(summary && !strpbrk(suspects.list[0].summary, "\033\n"), "a summary is printable");
    json_decref(summary);
    tally->count++;
    tally->end = *entry->after;
    return true;
}

static void check_gathered(const uint8_t *data, size_t size, const struct position *settled, FILE *file)
{
    struct gather gather;
    struct piece_head head = {0};
    struct tally tally = {0};
    struct event event;
    struct error err;
    struct cut cut = {.until = &head.to};
    int relay = memfd_create("relay", 0);

    gather_begin(&gather, &(struct log_place){0}, settled, &head, file);
    for (size_t at = BINLOG_MAGIC_BYTES; at < size && !gather.done; at += event.size)
        if (!event_open(data + at, size - at, false, &event) || event.size > size - at ||
            gather_event(&gather, data + at, event.size, &err) != ERR_OK)
            break;
    fflush(file);
    FUZZ_CHECK(scan_binlog(&head, fileno(file), true, visit, &tally, &err) == ERR_OK, "a piece can be read");
    FUZZ_CHECK(tally.count == head.transactions && position_contains(&head.to, &tally.end),
               "its head is true");
    FUZZ_CHECK(cut_piece(&cut, &head, fileno(file), relay, &err) == ERR_OK && cut.transactions == tally.count,
               "all of it is replayed");
    close(relay);
}

/* As a table's columns, and as rows of them in each type of event. */
static void check_rows(const uint8_t *data, size_t size)
{
    static const uint8_t types[] = {EVENT_UPDATE_V1, EVENT_DELETE, EVENT_PARTIAL_UPDATE,
                                    EVENT_COMPRESSED_UPDATE_V1};
    struct span body = {data, size, false};
    struct row_column columns[16];
    size_t count = rows_read_columns(span_take(&body, 32), columns, 16);

    for (unsigned i = 0; i < sizeof types; i++) {
        struct event event = {data, (uint32_t)size, types[i], body};
        bool exact = true;

        FUZZ_CHECK(rows_count(&event, types[i] != EVENT_DELETE, columns, count, &exact) > 0,
                   "an event has a row");
    }
}

static void read_printed(const uint8_t *data, size_t size)
{
    static const struct errant errant = {.kind = POSITION_GTID_LIST};
    static struct save_place place;

    snprintf(place.events, sizeof place.events, "%s", fuzz_file(data, size));
    was_read_to_end(&place, 0, 4);
    FUZZ_CHECK(count_transactions(&place, &errant) == 0, "only wanted transactions are counted");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    FILE *file = fdopen(memfd_create("piece", 0), "w");
    struct tally tally = {0};
    struct error err;
    uint64_t end;

    fwrite(data, 1, size, file);
    fflush(file);
    FUZZ_CHECK(binlog_end_find(fileno(file), &end, &err) != ERR_OK || end <= size, "a log ends in its file");
    read_printed(data, size);
    check_rows(data, size);
    scan_binlog(&(struct piece_head){.bytes = size}, fileno(file), true, visit, &tally, &err);
    /* So that gathering goes on where the scan gave up. */
    for (unsigned i = 0; i < tally.end.count; i++)
        if (tally.end.kind == POSITION_GTID_LIST)
            tally.end.items[i].sequence = UINT64_MAX;
        else if (i + 1 == tally.end.count)
            tally.end.intervals[i].last = INT64_MAX;
    check_gathered(data, size, &tally.end, file);
    fclose(file);
    return 0;
}
