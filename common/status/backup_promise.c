#include "common/status/backup_promise.h"

#include <stdio.h>
#include <string.h>

#include "common/status/backup.h"

#define DAY_MS UINT64_C(86400000)

/* Returns for how many milliseconds it has been so. */
static uint64_t track_since(uint64_t *since_us, bool is_so, uint64_t now_us)
{
    if (!is_so)
        *since_us = 0;
    else if (!*since_us)
        *since_us = now_us;
    return is_so ? (now_us - *since_us) / 1000 : 0;
}

/* A donor makes no copy, so a rebuild comes first. */
static bool is_copy_on_its_way(const Mha__StatusReply *status)
{
    char task[BACKUP_LINE_BYTES];

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        const Mha__GaleraState *galera = node->database ? node->database->galera : NULL;

        if (backup_describe_task(node, task))
            return true;
        if (node->reachable && ((node->rebuild && node->rebuild->phase[0]) ||
                                (galera && galera->phase == MHA__GALERA_PHASE__GALERA_STARTING)))
            return true;
    }
    return false;
}

static bool awaits_first_copy(struct backup_promise *promise, const Mha__StatusReply *status,
                              const struct backup_summary *summary, uint64_t now_us)
{
    bool lacks = !summary->copied.at_us;
    uint64_t uncopied_ms = track_since(&promise->uncopied_since_us, lacks, now_us),
             idle_ms = track_since(&promise->idle_since_us, lacks && !is_copy_on_its_way(status), now_us);

    if (!lacks)
        promise->copied_line = summary->line;
    return promise->copied_line != summary->line && idle_ms < BACKUP_FIRST_COPY_IDLE_S * 1000 &&
           uncopied_ms < BACKUP_FIRST_COPY_MAX_S * 1000;
}

static bool is_replica(const Mha__StatusReply *status, const char *name)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (strcmp(status->nodes[i]->name, name) == 0)
            return strcmp(status->nodes[i]->role, "replica") == 0;
    return false;
}

/* Every fault does, but for these. */
static bool breaks_promise(const Mha__StatusReply *status, const Mha__Finding *fault, bool awaits_copy)
{
    const Mha__NodeStatus *primary = status_primary(status);

    if (finding_is(fault->name, FINDING_BACKUP_PRUNE) || finding_is(fault->name, FINDING_BACKUP_DIFFERS) ||
        finding_is(fault->name, FINDING_BACKUP_SECOND))
        return false;
    if (!fault->node[0]) /* an overdue verification shows in the result's age */
        return !finding_is(fault->name, FINDING_BACKUP_VERIFY) &&
               !(awaits_copy && finding_is(fault->name, FINDING_BACKUP_COPY));
    if (primary && strcmp(fault->node, primary->name) == 0)
        return true;
    /* A host that joins has its backups switched on afterwards. */
    return !finding_is(fault->name, FINDING_BACKUP_MISSING) && is_replica(status, fault->node);
}

void backup_promise_judge(struct backup_promise *promise, const Mha__StatusReply *status, uint64_t now_us,
                          struct tries *out)
{
    Mha__TryResult result = try_result_of(TRIED(TRY_RESTORE));
    struct backup_summary summary;
    struct findings faults = {0};
    char failure[TRY_TEXT_BYTES + 256];
    bool awaits_copy;

    if (!backup_summarise(status, &summary)) {
        *promise = (struct backup_promise){0};
        return;
    }
    awaits_copy = awaits_first_copy(promise, status, &summary, now_us);
    result.interval_ms = summary.reference->backup->verify_days * DAY_MS;
    result.has_passed = summary.copied.at_us && summary.verified.at_us;
    result.unproven_ms =
        1000 * (result.has_passed ? summary.verified.age_s : summary.reference->backup->unverified_s);
    result.outcome = (char *)(result.has_passed ? backup_outcome(summary.restored) : "");
    result.remedy = (char *)(try_judge(&result) == TRY_STATE_OVERDUE ? BACKUP_VERIFY_NOW : "");
    backup_find_faults(status, &faults);
    for (size_t i = 0; i < faults.count && !result.failure[0]; i++) {
        const Mha__Finding *fault = faults.items[i];
        bool elsewhere = is_replica(status, fault->node);

        if (!breaks_promise(status, fault, awaits_copy))
            continue;
        snprintf(failure, sizeof failure, "%s%s%s%s", elsewhere ? "on " : "", elsewhere ? fault->node : "",
                 elsewhere ? ", " : "", fault->problem);
        result.failure = failure;
        result.remedy = fault->remedy;
    }
    result.failing_ms = track_since(&promise->failing_since_us, result.failure[0], now_us);
    out->incomplete |= faults.incomplete;
    tries_take(out, "", &result);
    findings_free(&faults);
}
