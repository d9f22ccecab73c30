#include "rebuild/postgres/tail.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "db/postgres/timeline.h"

/* What a message's record has beside its prefix and payload: 51 to 62 bytes. A forged line needs more than the difference. */
#define MESSAGE_HEAD_BYTES_MAX 80
/* A true line is padded to more than this before its description. A restore point's name is shorter. */
#define LINE_HEAD_BYTES_MIN 64

/* rmgr: Heap   len (rec/tot):  59/  59, tx:  735, lsn: 0/03000028, prev 0/02000100, desc: INSERT+INIT off 1
 * flags 0x00, blkref #0: rel 1663/5/16384 blk 0 */
struct record {
    char manager[24], what[32];
    uint32_t bytes, xid;
    uint64_t lsn;
    const char *rest;
};

static bool read_record(const char *line, struct record *out)
{
    char lsn[20];
    int rest = 0;

    if (sscanf(line,
               "rmgr: %23s len (rec/tot): %*u/%" SCNu32 ", tx: %" SCNu32
               ", lsn: %19[0-9A-F/], prev %*[0-9A-F/], desc: "
               "%31[A-Z_]%n",
               out->manager, &out->bytes, &out->xid, lsn, out->what, &rest) != 5 ||
        rest < LINE_HEAD_BYTES_MIN)
        return false;
    out->rest = line + rest;
    return lsn_parse(lsn, &out->lsn);
}

static bool record_is(const struct record *record, const char *manager, const char *what)
{
    return strcmp(record->manager, manager) == 0 && strcmp(record->what, what) == 0;
}

static bool is_probe(const struct record *record)
{
    return text_after(strchr(record->rest, '"'), "\"mha4rdb\"; payload (") != NULL;
}

/* Any user can write a message, and its prefix is printed as it is, line feeds included:
 *
 *     ... prefix "PREFIX"; payload (3 bytes): 61 62 63
 *
 * The prefix can hold that ending too. But only the true one accounts for the record's length, since a payload
 * takes three times its size to print. `text` is a line of the prefix. */
static void pass_message(struct tail *tail, const char *text)
{
    static const char mark[] = "\"; payload (";
    uint64_t used = strlen(text) + 1;

    for (const char *at = text; (at = strstr(at, mark)); at++) {
        char *end;
        uint64_t payload = strtoul(at + strlen(mark), &end, 10);

        if (payload <= strlen(end) / 3 &&
            (uint64_t)(at - text) + payload + MESSAGE_HEAD_BYTES_MAX >= tail->message_left) {
            used = tail->message_left;
            break;
        }
    }
    tail->message_left -= used < tail->message_left ? used : tail->message_left;
}

/* "PREPARE gid NAME: 2026-01-01 00:00:00.000000 ZONE; subxacts: 7". `text` is a line of the name. true: its last, and
 * *out is the record without it. */
static bool pass_name(struct tail *tail, const char *text, struct record *out)
{
    const char *zone = strstr(text, tail->zone);

    tail->in_name = !zone;
    *out = (struct record){"Transaction", "PREPARE", .xid = tail->named_xid, .lsn = tail->named_lsn,
                           .rest = zone};
    return zone != NULL;
}

/* false: the line yields no record. */
static bool next_record(struct tail *tail, const char *line, struct record *out)
{
    if (tail->message_left) {
        pass_message(tail, line);
        return false;
    }
    if (tail->in_name)
        return pass_name(tail, line, out);
    if (!read_record(line, out))
        return false;
    if (record_is(out, "Transaction", "PREPARE")) {
        tail->named_xid = out->xid;
        tail->named_lsn = out->lsn;
        return pass_name(tail, out->rest, out);
    }
    if (record_is(out, "LogicalMessage", "MESSAGE") && strchr(out->rest, '"')) {
        tail->message_left = out->bytes;
        pass_message(tail, strchr(out->rest, '"') + 1);
    }
    return true;
}

/* Transaction ids wrap around. */
static bool xid_precedes(uint32_t a, uint32_t b)
{
    return a - b > INT32_MAX;
}

/* Room for one more; NULL: no memory. */
static void *grow_list(struct tail *tail, void *list, size_t count, size_t *room, size_t size)
{
    void *larger = count < *room ? list : reallocarray(list, 2 * count + 4, size);

    if (!larger)
        tail->failed = true;
    else if (count == *room)
        *room = 2 * count + 4;
    return larger;
}

/* ---- sets ---- */

static int compare_runs(const void *a, const void *b)
{
    const struct tail_run *one = a, *other = b;

    return (one->first > other->first) - (one->first < other->first);
}

static bool extend_run(struct tail_run *run, struct tail_run next)
{
    if (next.first < run->first || next.first > (uint64_t)run->last + 1)
        return false;
    if (next.last > run->last)
        run->last = next.last;
    return true;
}

static void set_sort(struct tail_set *set)
{
    size_t kept = 0;

    if (set->count > 0)
        qsort(set->runs, set->count, sizeof set->runs[0], compare_runs);
    for (size_t i = 0; i < set->count; i++)
        if (kept == 0 || !extend_run(&set->runs[kept - 1], set->runs[i]))
            set->runs[kept++] = set->runs[i];
    set->count = kept;
}

static void set_add_run(struct tail *tail, struct tail_set *set, struct tail_run run)
{
    struct tail_run *runs;

    if (set->count > 0 && extend_run(&set->runs[set->count - 1], run))
        return;
    runs = grow_list(tail, set->runs, set->count, &set->room, sizeof *runs);
    if (!runs)
        return;
    set->runs = runs;
    runs[set->count++] = run;
}

static void set_add(struct tail *tail, struct tail_set *set, uint32_t number)
{
    set_add_run(tail, set, (struct tail_run){number, number});
}

static void set_add_all(struct tail *tail, struct tail_set *set, const struct tail_set *more)
{
    for (size_t i = 0; i < more->count; i++)
        set_add_run(tail, set, more->runs[i]);
}

static uint64_t set_size(struct tail_set *set)
{
    uint64_t size = 0;

    set_sort(set);
    for (size_t i = 0; i < set->count; i++)
        size += (uint64_t)set->runs[i].last - set->runs[i].first + 1;
    return size;
}

static void set_free(struct tail_set *set)
{
    free(set->runs);
    *set = (struct tail_set){0};
}

void tail_write_set(struct tail_set *set, struct text *out)
{
    set_sort(set);
    text_add(out, "{");
    for (size_t i = 0; i < set->count; i++)
        text_add(out, "%s[%" PRIu32 ",%" PRIu32 "]", i ? "," : "", set->runs[i].first, set->runs[i].last);
    text_add(out, "}");
}

/* ---- the first reading ---- */

static void add_xid(struct tail *tail, uint32_t xid, uint32_t top)
{
    struct tail_xid *xids = grow_list(tail, tail->xids, tail->xid_count, &tail->xid_room, sizeof *xids);

    if (!xids)
        return;
    tail->xids = xids;
    xids[tail->xid_count++] = (struct tail_xid){xid, top};
}

static void add_transaction(struct tail *tail, uint32_t top, const char *rest)
{
    static const char mark[] = "; subxacts:";
    const char *at = strstr(rest, mark);

    add_xid(tail, top, top);
    for (at = at ? at + strlen(mark) : ""; at[0] == ' ' && at[1] >= '0' && at[1] <= '9';) {
        char *end;
        add_xid(tail, (uint32_t)strtoul(at, &end, 10), top);
        at = end;
    }
}

void tail_see_end(struct tail *tail, const char *line)
{
    struct record record;

    if (!next_record(tail, line, &record))
        return;
    if (record_is(&record, "Transaction", "COMMIT")) {
        add_transaction(tail, record.xid, record.rest);
    } else if (record_is(&record, "Transaction", "COMMIT_PREPARED")) {
        add_transaction(tail, (uint32_t)strtoul(record.rest, NULL, 10), record.rest);
    } else if (record_is(&record, "Transaction", "PREPARE")) {
        add_transaction(tail, record.xid, record.rest);
        set_add(tail, &tail->prepared, record.xid);
    } else if (record_is(&record, "Transaction", "ABORT_PREPARED")) {
        set_add(tail, &tail->prepared, (uint32_t)strtoul(record.rest, NULL, 10));
    } else if (record_is(&record, "LogicalMessage", "MESSAGE")) {
        if (is_probe(&record))
            set_add(tail, &tail->probes, record.xid);
        else if (strncmp(record.rest, " non-transactional", 18) == 0)
            tail->loose_messages++;
    }
}

static int compare_xids(const void *a, const void *b)
{
    const struct tail_xid *one = a, *other = b;

    return (one->xid > other->xid) - (one->xid < other->xid);
}

void tail_ends_seen(struct tail *tail)
{
    const struct tail_set *probes = &tail->probes;
    size_t run = 0;

    if (tail->xid_count > 0)
        qsort(tail->xids, tail->xid_count, sizeof tail->xids[0], compare_xids);
    set_sort(&tail->probes);
    for (size_t i = 0; i < tail->xid_count; i++) {
        uint32_t xid = tail->xids[i].xid;

        while (run < probes->count && probes->runs[run].last < xid)
            run++;
        if (run < probes->count && probes->runs[run].first <= xid)
            continue;
        if (!tail->has_oldest || xid_precedes(xid, tail->oldest))
            tail->oldest = xid;
        tail->has_oldest = true;
    }
}

/* ---- the second ---- */

void tail_forget_changes(struct tail *tail)
{
    for (size_t i = 0; i < tail->relation_count; i++) {
        set_free(&tail->relations[i].blocks);
        set_free(&tail->relations[i].transactions);
    }
    set_free(&tail->messengers);
    tail->relation_count = tail->latest = 0;
    tail->first_lsn = tail->message_left = 0;
    tail->far_enough = !tail->has_oldest;
}

void tail_free(struct tail *tail)
{
    tail_forget_changes(tail);
    set_free(&tail->probes);
    set_free(&tail->prepared);
    free(tail->relations);
    free(tail->xids);
    *tail = (struct tail){0};
}

static struct tail_relation *find_relation(struct tail *tail, uint32_t database, uint32_t tablespace,
                                           uint32_t file)
{
    for (size_t n = 0; n < tail->relation_count; n++) {
        size_t i = (tail->latest + n) % tail->relation_count;
        struct tail_relation *relation = &tail->relations[i];

        if (relation->file == file && relation->database == database && relation->tablespace == tablespace) {
            tail->latest = i;
            return relation;
        }
    }
    return NULL;
}

/* The first block that a record names is the one that gets the new row. */
static struct tail_relation *relation_of(struct tail *tail, const struct record *record, uint32_t *block)
{
    const char *at = strstr(record->rest, "blkref #0: rel ");
    struct tail_relation named = {0}, *relation;

    if (!at || sscanf(at, "blkref #0: rel %" SCNu32 "/%" SCNu32 "/%" SCNu32 " blk %" SCNu32,
                      &named.tablespace, &named.database, &named.file, block) != 4)
        return NULL;
    relation = find_relation(tail, named.database, named.tablespace, named.file);
    if (relation)
        return relation;
    relation = grow_list(tail, tail->relations, tail->relation_count, &tail->relation_room, sizeof named);
    if (!relation)
        return NULL;
    tail->relations = relation;
    relation[tail->relation_count] = named;
    return &relation[tail->relation_count++];
}

/* Only these two records give the next transaction id as of their own place in the WAL. */
static void see_next_xid(struct tail *tail, const struct record *record)
{
    const char *at = strstr(record->rest, "; xid ");
    uint32_t next;

    if ((record_is(record, "Standby", "RUNNING_XACTS") &&
         sscanf(record->rest, " nextXid %" SCNu32, &next) == 1) ||
        (record_is(record, "XLOG", "CHECKPOINT_SHUTDOWN") && at &&
         sscanf(at, "; xid %*u:%" SCNu32, &next) == 1))
        tail->far_enough |= !xid_precedes(tail->oldest, next);
}

void tail_see_change(struct tail *tail, const char *line)
{
    const struct tail_xid *xid;
    struct tail_relation *relation;
    struct record record;
    uint32_t block, inserted, updated, deleted;

    if (!next_record(tail, line, &record))
        return;
    see_next_xid(tail, &record);
    xid = tail->xid_count ? bsearch(&(struct tail_xid){.xid = record.xid}, tail->xids, tail->xid_count,
                                    sizeof *xid, compare_xids)
                          : NULL;
    if (!xid)
        return;
    if (!tail->first_lsn)
        tail->first_lsn = record.lsn;
    if (record_is(&record, "LogicalMessage", "MESSAGE") && !is_probe(&record))
        set_add(tail, &tail->messengers, xid->top);
    inserted = record_is(&record, "Heap", "INSERT");
    updated = record_is(&record, "Heap", "UPDATE") || record_is(&record, "Heap", "HOT_UPDATE") ||
              record_is(&record, "Sequence", "LOG");
    deleted = record_is(&record, "Heap", "DELETE");
    if (record_is(&record, "Heap2", "MULTI_INSERT")) /* "61 tuples", from 16 on "ntuples: 61" */
        inserted = (uint32_t)strtoul(record.rest + strcspn(record.rest, "0123456789"), NULL, 10);
    if (!(inserted || updated || deleted) || !(relation = relation_of(tail, &record, &block)))
        return;
    relation->inserted += inserted;
    relation->updated += updated;
    relation->deleted += deleted;
    if (!deleted)
        set_add(tail, &relation->blocks, block);
    set_add(tail, &relation->transactions, xid->top);
}

void tail_see_name(struct tail *tail, const char *line)
{
    static const char *const classes[] = {[TAIL_TABLE] = "table",
                                          [TAIL_LOCKED] = "locked",
                                          [TAIL_CATALOGUE] = "catalogue",
                                          [TAIL_OTHER] = "other",
                                          [TAIL_IGNORED] = "ignored"};
    struct tail_relation *relation;
    uint32_t database, tablespace, file;
    char class[16];
    int name = 0;

    if (sscanf(line, "%" SCNu32 " %" SCNu32 " %" SCNu32 " %15s %n", &database, &tablespace, &file, class,
               &name) != 4 ||
        !(relation = find_relation(tail, database, tablespace, file)))
        return;
    snprintf(relation->name, sizeof relation->name, "%s", line + name);
    for (unsigned i = TAIL_TABLE; i <= TAIL_IGNORED; i++)
        if (strcmp(class, classes[i]) == 0)
            relation->class = (enum tail_class)i;
}

/* ---- what was found ---- */

uint64_t tail_count(struct tail *tail)
{
    struct tail_set all = {0};
    uint64_t count;

    set_add_all(tail, &all, &tail->prepared);
    set_add_all(tail, &all, &tail->messengers);
    for (size_t i = 0; i < tail->relation_count; i++)
        if (tail->relations[i].class != TAIL_IGNORED)
            set_add_all(tail, &all, &tail->relations[i].transactions);
    count = set_size(&all) + tail->loose_messages;
    set_free(&all);
    return count;
}

void tail_write_xids(struct tail *tail, struct text *out)
{
    struct tail_set all = {0};

    for (size_t i = 0; i < tail->xid_count; i++)
        set_add(tail, &all, tail->xids[i].xid);
    tail_write_set(&all, out);
    set_free(&all);
}

void tail_describe(struct tail *tail, const char *indent, struct text *out)
{
    static const char *const remarks[] = {
        [TAIL_GONE] =
            " (dropped, truncated or rewritten since, or in a database that accepts no connections)",
        [TAIL_TABLE] = "",
        [TAIL_LOCKED] = " (only in the WAL: a transaction that was cut off had locked the table)",
        [TAIL_CATALOGUE] = " (only in the WAL: definitions have changed)",
        [TAIL_OTHER] = " (only in the WAL: not a table)"};
    uint64_t prepared = set_size(&tail->prepared),
             messages = set_size(&tail->messengers) + tail->loose_messages;

    for (size_t i = 0; i < tail->relation_count; i++) {
        const struct tail_relation *relation = &tail->relations[i];

        if (relation->class == TAIL_IGNORED)
            continue;
        text_add(out, "%s%s", indent, relation->name);
        if (!relation->name[0])
            text_add(out, "file %" PRIu32 "/%" PRIu32 "/%" PRIu32, relation->tablespace, relation->database,
                     relation->file);
        text_add(out, ": %" PRIu64 " inserted, %" PRIu64 " updated, %" PRIu64 " deleted%s\n",
                 relation->inserted, relation->updated, relation->deleted, remarks[relation->class]);
    }
    if (prepared)
        text_add(out,
                 "%stwo-phase transactions: %" PRIu64
                 " (the rows of those not committed are only in the WAL)\n",
                 indent, prepared);
    if (messages)
        text_add(out, "%stransactions with logical messages: %" PRIu64 " (only in the WAL)\n", indent,
                 messages);
}
