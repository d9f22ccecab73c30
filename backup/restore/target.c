#include "backup/restore/target.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/base/sightings.h"
#include "backup/repository/gaps.h"
#include "backup/repository/inventory.h"
#include "common/base/io.h"
#include "common/base/moment.h"

/* A transaction is settled within this time of its stamp, if it was acknowledged promptly. */
#define SETTLES_WITHIN_US 5000000u
/* If nobody was watching for longer than this, a time would leave out too much to be what was meant. */
#define UNWATCHED_MAX_US 60000000u
#define SIZE_SAMPLES 8

struct search {
    struct repository *repository;
    const struct log_kind *log;
    const struct target *target;
    struct restore_plan *plan;
    struct piece_head head; /* the one read last */
    bool passed_any, found, exact;
    struct position passed; /* the end of the last transaction that the scan has passed, or where it began */
    struct position copied; /* a copy shows that this had committed by the time */
    bool unwatched;         /* so the time is refused, and the stamps only find the nearest target */
};

enum error_code target_parse(const struct log_kind *log, const char *text, struct target *out,
                             struct error *err)
{
    static const struct position nothing;
    bool before = strncasecmp(text, "before:", 7) == 0, held;

    *out = (struct target){.kind = TARGET_LATEST};
    if (strcasecmp(text, "latest") == 0)
        return ERR_OK;
    if (before || strncasecmp(text, "after:", 6) == 0) {
        out->kind = before ? TARGET_BEFORE : TARGET_AFTER;
        out->id = strchr(text, ':') + 1;
        out->id += strspn(out->id, " ");
        return log->holds(&nothing, out->id, &held, err);
    }
    out->kind = TARGET_TIME;
    if (moment_parse(text, &out->time_us, err) == ERR_OK)
        return ERR_OK;
    return error_prefix(err, "a target is latest, before:TRANSACTION, after:TRANSACTION or a time");
}

static enum error_code read_head(struct search *search, size_t index, struct error *err)
{
    const struct line *line = &search->plan->line;

    return repository_read_head(search->repository, line->name, &line->pieces[index], &search->head, err);
}

static bool holds_target(const struct search *search, const struct position *position)
{
    struct error ignored; /* the id was checked when it was parsed */
    bool held = false;

    return search->log->holds(position, search->target->id, &held, &ignored) == ERR_OK && held;
}

/* By when a transaction of the piece at hand had committed, or all of them. A stamp that equals a time is after it, so
 * that the time that `find` shows leads to before that transaction. */
static uint64_t committed_us(const struct search *search, uint64_t stamp_us, const struct position *after)
{
    const struct piece_head *head = &search->head;
    uint64_t seen_us;

    if (!search->log->rank || search->unwatched || position_contains(&search->copied, after))
        return stamp_us + 1;
    seen_us = sightings_committed_us(head->detail, search->log->rank(after));
    return MAX(stamp_us + 1, seen_us ?: MAX(head->time_us, stamp_us + SECOND_US));
}

/* 0: it has no transactions. */
static uint64_t piece_committed_us(const struct search *search)
{
    return search->head.latest_us ? committed_us(search, search->head.latest_us, &search->head.to) : 0;
}

static bool is_too_late(struct search *search, const struct log_entry *entry)
{
    uint64_t time_us = search->target->time_us;

    search->unwatched |= entry->time_us < time_us && sightings_watched_us(search->head.detail) > time_us &&
                         committed_us(search, entry->time_us, entry->after) > time_us + UNWATCHED_MAX_US;
    return committed_us(search, entry->time_us, entry->after) > time_us;
}

static void propose_target(struct restore_plan *plan, const char *id, uint64_t time_us)
{
    snprintf(plan->instead, sizeof plan->instead, "%s%s", id[0] ? "before:" : "",
             id[0] ? id : moment_format(time_us).text);
    plan->instead_us = time_us;
}

static bool visit_entry(void *context, const struct log_entry *entry)
{
    struct search *search = context;
    const struct target *target = search->target;

    search->found = target->id ? holds_target(search, entry->after) : is_too_late(search, entry);
    if (!search->found) {
        search->passed_any = true;
        search->passed = *entry->after;
        return true;
    }
    if (target->id) {
        search->exact = entry->after->kind == POSITION_TIMELINE ? !holds_target(search, entry->before)
                                                                : strcasecmp(entry->id, target->id) == 0;
        search->plan->until_us = entry->time_us;
    } else if (search->unwatched) {
        propose_target(search->plan, entry->id, target->time_us);
    }
    search->plan->until = target->kind == TARGET_AFTER && search->exact ? *entry->after : *entry->before;
    return false;
}

static enum error_code scan_piece(struct search *search, size_t index, struct error *err)
{
    struct piece_reader *reader = piece_reader_new(search->repository, &search->plan->line, index, 1);
    int plain = -1;
    enum error_code code = reader ? piece_reader_next(reader, &search->head, &plain, err)
                                  : error_set(err, ERR_NO_MEMORY, "out of memory");

    search->plan->until = search->head.to;
    search->passed = search->head.from;
    if (code == ERR_OK)
        code = search->log->scan(&search->head, plain, false, visit_entry, search, err);
    io_close(&plain);
    piece_reader_free(reader);
    return code;
}

/* The piece `next` is needed, but cannot be read or follows a gap. */
static enum error_code refuse_gap(const struct line *line, size_t next, struct error *err)
{
    bool missing = chain_follows_gap(line->pieces, next);

    if (next == 0)
        return error_set(err, ERR_REFUSED, "the log of line %u begins later, just after %s",
                         line->name.number, moment_format(line->pieces[0].time_us).text);
    return error_set(err, ERR_REFUSED, "piece %" PRIu64 " of line %u is %s",
                     line->pieces[next].number - missing, line->name.number, missing ? "missing" : "damaged");
}

static bool lacks_target(const void *search, const struct position *position)
{
    return !holds_target(search, position);
}

static enum error_code find_transaction(struct search *search, size_t *last, struct error *err)
{
    const struct line *line = &search->plan->line;
    struct piece_range all = {0, line->piece_count - 1};
    struct found_piece piece;
    enum error_code code = inventory_search(search->repository, line, all, lacks_target, search, &piece, err);

    *last = piece.exists ? piece.index : 0;
    search->plan->until_us = line->pieces[*last].time_us;
    if (code != ERR_OK)
        return code;
    if (!piece.exists)
        return refuse_gap(line, 0, err);
    if (holds_target(search, &piece.head.to)) {
        TRY(scan_piece(search, *last, err));
        /* Any LSN is a place in the log. */
        if (search->exact || piece.head.to.kind == POSITION_TIMELINE)
            return ERR_OK;
    } else if (*last < all.last) {
        return refuse_gap(line, *last + 1, err);
    }
    return error_set(err, ERR_REFUSED, "line %u does not have %s", line->name.number, search->target->id);
}

/* Names give the time of archiving; stamps can be later than that after a backlog, or by another host's clock. */
static enum error_code first_candidate(struct search *search, size_t *at, struct error *err)
{
    const struct line *line = &search->plan->line;
    uint64_t time_us = search->target->time_us;

    *at = chain_at_time(line->pieces, line->piece_count, time_us + SECOND_US - 1);
    for (; *at > 0; --*at) {
        enum error_code code = read_head(search, *at - 1, err);

        if (code != ERR_OK || (piece_committed_us(search) <= time_us && search->head.time_us < time_us))
            return code == ERR_CORRUPT ? ERR_OK : code;
    }
    return ERR_OK;
}

/* Without this, a time just after a copy could lead to before its end. */
static enum error_code note_copied(struct search *search, struct error *err)
{
    struct restore_plan *plan = search->plan;

    for (size_t i = plan->line.copy_count; search->log->rank && i-- > 0;) {
        const struct copy_entry *copy = &plan->line.copies[i];
        enum error_code code;

        if (!copy->whole || copy->began_us > search->target->time_us)
            continue;
        code =
            repository_read_manifest(search->repository, plan->line.name, copy->name, &plan->manifest, err);
        if (code != ERR_OK && code != ERR_CORRUPT)
            return code;
        if (code == ERR_OK && plan->manifest.ended_us <= search->target->time_us) {
            search->copied = plan->manifest.to;
            break;
        }
    }
    return ERR_OK;
}

static enum error_code find_time(struct search *search, size_t *last, struct error *err)
{
    const struct line *line = &search->plan->line;
    const struct piece_head *head = &search->head;
    uint64_t time_us = search->target->time_us;
    bool covered = false; /* the pieces so far have all that was settled by then */
    size_t at = 0;
    enum error_code code = note_copied(search, err);

    if (code == ERR_OK)
        code = first_candidate(search, &at, err);
    for (; code == ERR_OK && at < line->piece_count; at++) {
        code = read_head(search, at, err);
        if (covered && (code == ERR_CORRUPT || chain_follows_gap(line->pieces, at)))
            return ERR_OK;
        *last = at;
        search->plan->until = head->to;
        search->passed_any = head->latest_us && piece_committed_us(search) <= time_us;
        if (code == ERR_OK && piece_committed_us(search) > time_us)
            code = scan_piece(search, at, err);
        if (code == ERR_OK && chain_follows_gap(line->pieces, at) && head->time_us > time_us &&
            !search->passed_any)
            return refuse_gap(line, at, err);
        covered = search->found || head->time_us >= time_us;
        if (search->found || head->time_us >= time_us + SETTLES_WITHIN_US)
            break;
    }
    if (code == ERR_OK && search->unwatched)
        return error_set(
            err, ERR_REFUSED,
            "the server logs only when a statement began, and mha4rdb-backup was not there to see "
            "which had committed by then");
    if (code != ERR_OK || covered)
        return code;
    return error_set(err, ERR_REFUSED, "the log of line %u ends earlier, at %s", line->name.number,
                     moment_format(line->pieces[*last].time_us).text);
}

/* Reading every head would take as long as the replay, so the largest piece of each stretch stands for it. */
static enum error_code estimate_log(struct search *search, struct error *err)
{
    struct restore_plan *plan = search->plan;
    const struct piece_name *pieces = plan->line.pieces;
    size_t end = plan->first_piece + plan->piece_count, step = plan->piece_count / SIZE_SAMPLES + 1;

    plan->log_bytes = 0;
    plan->log_unsigned = false;
    for (size_t first = plan->first_piece; first < end; first += step) {
        size_t largest = first;
        uint64_t stored = 0;

        for (size_t i = first; i < first + step && i < end; i++) {
            stored += pieces[i].stored_bytes;
            largest = pieces[i].stored_bytes > pieces[largest].stored_bytes ? i : largest;
        }
        TRY(read_head(search, largest, err));
        plan->log_unsigned |= search->head.is_unsigned;
        if (stored)
            plan->log_bytes += (uint64_t)((double)stored / pieces[largest].stored_bytes * search->head.bytes);
    }
    return ERR_OK;
}

static enum error_code check_gaps(struct search *search, size_t last, struct error *err)
{
    struct restore_plan *plan = search->plan;
    const struct piece_name *pieces = plan->line.pieces;
    struct gaps gaps;
    enum error_code code = gaps_read(search->repository, plan->line.name, pieces[plan->first_piece].number,
                                     pieces[last].number, &gaps, err);
    const struct gap *gap = gaps_first_for(&gaps, &plan->manifest, plan->skip);

    if (code == ERR_OK && gap && !position_contains(&gap->before, &plan->until)) {
        code = gap_refuse(gap, err);
        if (!gap->version[0])
            text_append(err->text, sizeof err->text, " (--skip leaves it out)");
        propose_target(plan, gap->version[0] ? "" : gap->first, gap->time_us);
    }
    free(gaps.list);
    return code;
}

static enum error_code choose_pieces(struct search *search, size_t last, struct error *err)
{
    struct restore_plan *plan = search->plan;
    const struct line *line = &plan->line;
    struct found_piece first;

    TRY(inventory_first_piece(search->repository, line, &plan->manifest, last, &first, err));
    if (!first.exists)
        return refuse_gap(line, chain_run(line->pieces, line->piece_count, last).first, err);
    if (first.index < last &&
        position_contains(&plan->manifest.from, &first.head.to)) /* it skipped the next */
        return refuse_gap(line, first.index + 1, err);
    plan->first_piece = first.index;
    plan->piece_count = last + 1 - plan->first_piece;
    TRY(check_gaps(search, last, err));
    return estimate_log(search, err);
}

static bool holds_skipped(const struct search *search, const struct position *position)
{
    struct error ignored;
    char id[ID_BYTES];
    bool held = false;

    for (const char *list = search->plan->skip; !held && ids_next(&list, id);)
        search->log->holds(position, id, &held, &ignored);
    return held;
}

/* The newest of the line's first `count` copies that ends by the target, and before what is to be skipped. */
static enum error_code choose_copy(struct search *search, size_t count, size_t last, struct error *err)
{
    struct restore_plan *plan = search->plan;
    struct error none;

    error_set(&none, ERR_REFUSED, "line %u has no full copy that ends %s", plan->line.name.number,
              plan->skip ? "before the transaction to skip" : "by then");
    while (count-- > 0) {
        enum error_code code;

        if (!plan->line.copies[count].whole)
            continue;
        code = repository_read_manifest(search->repository, plan->line.name, plan->line.copies[count].name,
                                        &plan->manifest, err);
        if (code == ERR_CORRUPT)
            none = *err;
        else if (code != ERR_OK)
            return code;
        else if (position_contains(&plan->until, &plan->manifest.to) &&
                 !holds_skipped(search, &plan->manifest.to))
            return choose_pieces(search, last, err);
    }
    *err = none;
    return none.code;
}

enum error_code target_reach(struct repository *repository, const struct log_kind *log,
                             const struct target *target, struct restore_plan *plan, struct error *err)
{
    struct search search = {.repository = repository, .log = log, .target = target, .plan = plan};
    size_t last = plan->line.piece_count - 1;
    enum error_code code;

    plan->log = log;
    plan->instead[0] = '\0';
    plan->until_us = target->kind == TARGET_TIME ? target->time_us : UINT64_MAX;
    if (plan->line.piece_count == 0)
        return error_set(err, ERR_REFUSED, "line %u has no log", plan->line.name.number);
    if (target->kind == TARGET_LATEST) {
        code = read_head(&search, last, err);
        plan->until = search.head.to;
        plan->until_us = plan->line.pieces[last].time_us;
    } else {
        code = (target->id ? find_transaction : find_time)(&search, &last, err);
    }
    if (code == ERR_OK)
        code = choose_copy(&search, plan->line.copy_count, last, err);
    /* An LSN between two commits may be that of a record which cannot be replayed: stop at the first of them. */
    if (code == ERR_OK && target->kind == TARGET_BEFORE && !search.exact)
        plan->until =
            position_contains(&search.passed, &plan->manifest.to) ? search.passed : plan->manifest.to;
    return code;
}

enum error_code target_use_earlier_copy(struct repository *repository, struct restore_plan *plan,
                                        struct error *err)
{
    struct search search = {.repository = repository, .log = plan->log, .plan = plan};
    size_t count = 0;

    while (count < plan->line.copy_count && strcmp(plan->line.copies[count].name, plan->manifest.name) != 0)
        count++;
    return choose_copy(&search, count, plan->first_piece + plan->piece_count - 1, err);
}
