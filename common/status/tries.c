#include "common/status/tries.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/message.h"
#include "common/base/secret.h"
#include "common/status/span.h"

/* ---- the table ---- */

#define ROW(id, name, promise, interval_s, patience_s, late_s, stake, finding) \
    {name, promise, interval_s, patience_s, late_s, TRY_STAKE_##stake, FINDING_##finding},
static const struct try_row {
    const char *name, *promise;
    uint64_t interval_s, patience_s, late_s;
    enum try_stake stake;
    enum finding_id finding;
} rows[] = {TRIES(ROW)};

/* NULL: it is of a newer program. */
static const struct try_row *row_of(const Mha__TryResult *result)
{
    for (size_t i = 0; i < TRY_COUNT; i++)
        if (strcmp(rows[i].name, result->name) == 0)
            return &rows[i];
    return NULL;
}

uint64_t try_interval_us(enum try_id what)
{
    return rows[what].interval_s * 1000000;
}

enum try_stake try_stake_of(const char *finding_name)
{
    for (size_t i = 0; i < TRY_COUNT; i++)
        if (finding_is(finding_name, rows[i].finding))
            return rows[i].stake;
    /* Its renewal may need a restart. A replica's login that fails for it has a finding of its own. */
    if (finding_concerns_certificate(finding_name))
        return TRY_STAKE_OTHER;
    /* No member would be a better successor after any wait. */
    return finding_looks_back(finding_name) || finding_is(finding_name, FINDING_TABLES_NOT_INNODB) ||
                   finding_is(finding_name, FINDING_POOLER)
               ? TRY_STAKE_OTHER
               : TRY_STAKE_TAKEOVER;
}

const char *try_promise_of(const Mha__TryResult *result)
{
    const struct try_row *row = row_of(result);

    return row ? row->promise : result->name;
}

/* ---- making tries ---- */

void try_set_due(struct try_record *record, bool due, uint64_t now_us)
{
    if (due && !record->due_since_us)
        record->due_since_us = now_us;
    else if (!due && (record->due_since_us || record->passed_us || record->failing_since_us))
        *record = (struct try_record){.interval_us = record->interval_us};
}

void try_pass(struct try_record *record, uint64_t now_us)
{
    record->passed_us = now_us;
    record->failing_since_us = 0;
    record->failure[0] = record->remedy[0] = '\0';
}

void try_fail(struct try_record *record, uint64_t now_us, const char *remedy, const char *failure, ...)
{
    va_list args;

    va_start(args, failure);
    vsnprintf(record->failure, sizeof record->failure, failure, args);
    va_end(args);
    secret_hide(record->failure, strlen(record->failure) == sizeof record->failure - 1);
    if (!record->failure[0])
        snprintf(record->failure, sizeof record->failure, "the try failed, and gave no reason");
    snprintf(record->remedy, sizeof record->remedy, "%s", remedy);
    if (!record->failing_since_us)
        record->failing_since_us = now_us;
}

/* ---- lists of results ---- */

Mha__TryResult try_result_of(const struct tried *tried)
{
    Mha__TryResult result = MHA__TRY_RESULT__INIT;

    result.name = (char *)rows[tried->what].name;
    result.node = (char *)(tried->node ? tried->node : "");
    result.subject = (char *)(tried->subject ? tried->subject : "");
    result.outcome = (char *)(tried->outcome ? tried->outcome : "");
    result.tried_by = (char *)(tried->by ? tried->by : "");
    result.interval_ms = try_interval_us(tried->what) / 1000;
    return result;
}

static uint64_t ms_since(uint64_t then_us, uint64_t now_us)
{
    return now_us > then_us ? (now_us - then_us) / 1000 : 0;
}

void tries_add(struct tries *list, const struct tried *tried, const struct try_record *record,
               uint64_t now_us)
{
    Mha__TryResult result = try_result_of(tried);

    if (!record->due_since_us)
        return;
    if (record->interval_us)
        result.interval_ms = record->interval_us / 1000;
    result.has_passed = record->passed_us != 0;
    result.unproven_ms = ms_since(result.has_passed ? record->passed_us : record->due_since_us, now_us);
    result.failure = (char *)record->failure;
    result.remedy = (char *)record->remedy;
    result.failing_ms = record->failing_since_us ? ms_since(record->failing_since_us, now_us) : 0;
    tries_take(list, "", &result);
}

void tries_take(struct tries *list, const char *tried_by, const Mha__TryResult *result)
{
    Mha__TryResult **items = realloc(list->items, (list->count + 1) * sizeof *items);
    Mha__TryResult named = *result, *copy = NULL;

    if (!named.tried_by[0])
        named.tried_by = (char *)tried_by;
    if (items) {
        list->items = items;
        copy = message_copy(&named.base);
    }
    if (copy)
        list->items[list->count++] = copy;
    else
        list->incomplete = true;
}

void tries_free(struct tries *list)
{
    for (size_t i = 0; i < list->count; i++)
        mha__try_result__free_unpacked(list->items[i], NULL);
    free(list->items);
    *list = (struct tries){0};
}

/* ---- judging ---- */

enum try_state try_judge(const Mha__TryResult *result)
{
    const struct try_row *row = row_of(result);

    if (result->failure[0] && result->failing_ms >= (row ? row->patience_s * 1000 : 0))
        return TRY_STATE_FAILED;
    if (row && result->interval_ms && result->unproven_ms > result->interval_ms + row->late_s * 1000)
        return TRY_STATE_OVERDUE;
    return result->has_passed ? TRY_STATE_PASSED : TRY_STATE_PENDING;
}

const char *try_state_name(enum try_state state)
{
    static const char *const names[] = {[TRY_STATE_PENDING] = "pending",
                                        [TRY_STATE_PASSED] = "passed",
                                        [TRY_STATE_FAILED] = "failed",
                                        [TRY_STATE_OVERDUE] = "overdue"};

    return names[state];
}

bool try_is_broken(const Mha__TryResult *result)
{
    enum try_state state = try_judge(result);

    return state == TRY_STATE_FAILED || state == TRY_STATE_OVERDUE;
}

/* The worse of two results for one promise is the broken one, or else the one that has waited longer. */
static bool is_worse(const Mha__TryResult *result, const Mha__TryResult *other)
{
    if (try_is_broken(result) != try_is_broken(other))
        return try_is_broken(result);
    if (result->has_passed != other->has_passed)
        return !result->has_passed;
    return result->unproven_ms > other->unproven_ms;
}

const Mha__TryResult *tries_find_worst(const Mha__StatusReply *status, enum try_id what)
{
    const Mha__TryResult *worst = NULL;

    for (size_t i = 0; i < status->n_tries; i++)
        if (row_of(status->tries[i]) == &rows[what] && (!worst || is_worse(status->tries[i], worst)))
            worst = status->tries[i];
    return worst;
}

void try_describe(const Mha__TryResult *result, char text[TRY_WORDS_BYTES])
{
    switch (try_judge(result)) {
    case TRY_STATE_PENDING:
        snprintf(text, TRY_WORDS_BYTES, "not yet");
        break;
    case TRY_STATE_PASSED:
        snprintf(text, TRY_WORDS_BYTES, result->outcome[0] ? "%s ago (%.16s)" : "%s ago",
                 span(result->unproven_ms / 1000).text, result->outcome);
        break;
    case TRY_STATE_FAILED:
        snprintf(text, TRY_WORDS_BYTES, "failed");
        break;
    case TRY_STATE_OVERDUE:
        snprintf(text, TRY_WORDS_BYTES, "overdue");
        break;
    }
}

static bool is_said_before(const struct tries *list, size_t index)
{
    const Mha__TryResult *result = list->items[index];

    for (size_t i = 0; i < index; i++) {
        const Mha__TryResult *earlier = list->items[i];
        if (strcmp(earlier->name, result->name) == 0 && strcmp(earlier->node, result->node) == 0 &&
            strcmp(earlier->subject, result->subject) == 0 && try_is_broken(earlier))
            return true;
    }
    return false;
}

static void report_broken(const struct try_row *row, const Mha__TryResult *result, struct findings *out)
{
    char subject[128], from[96] = "";
    const struct finding found = {.what = row->finding, .node = result->node, .subject = subject};

    snprintf(subject, sizeof subject, "%s%s%s", finding_subject(row->finding), result->subject[0] ? " " : "",
             result->subject);
    if (result->tried_by[0] && strcmp(result->tried_by, result->node) != 0)
        snprintf(from, sizeof from, " (tried from %s)", result->tried_by);
    if (result->failure[0])
        finding_add(out, &found, result->remedy, "%s%s", result->failure, from);
    else
        finding_add(out, &found, result->remedy, "nothing has shown for %s that %s%s",
                    span(result->unproven_ms / 1000).text, row->promise, from);
}

void tries_find_broken(const struct tries *list, struct findings *out)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct try_row *row = row_of(list->items[i]);
        if (row && try_is_broken(list->items[i]) && !is_said_before(list, i))
            report_broken(row, list->items[i], out);
    }
    out->incomplete = out->incomplete || list->incomplete;
}
