#include "agent/cluster/relapse.h"

#include <stdio.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/recurrence.h"

/* Reports of different moments can show a need that is none, and a doubt outlasts its rebuild briefly. */
#define NEED_LASTS_US 5000000u
/* Of a rebuild that ended longer ago, the epoch is not known. */
#define NEWS_MS 5000u

static const Mha__RebuildState *rebuild_of(const struct policy_node *node)
{
    return node->report ? node->report->rebuild : NULL;
}

/* NULL: none is under way or waiting. */
static const struct cluster_exclusion *rebuild_ordered(const struct policy_input *input,
                                                       const struct policy_node *node)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node->id);

    return exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD ? exclusion : NULL;
}

/* NULL: it needs none. */
static const char *why_needed(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    enum policy_need need = policy_needs_rebuild(input, node);

    if (need == NEED_UNFINISHED && rebuild_ordered(input, node)) /* the running one has set that mark */
        return NULL;
    if (need != NEED_NONE)
        return db && db->trouble[0] ? db->trouble : policy_need_words(need, db);
    if (db && policy_other_history(input, db))
        return "it had the primary's GTIDs for different transactions";
    return node->id == input->state->primary.node ? NULL : policy_doubt(input, node);
}

static void note_rebuild(struct relapse *relapse, const struct policy_input *input,
                         const struct policy_node *node)
{
    const struct cluster_exclusion *ordered = rebuild_ordered(input, node);
    uint64_t ago_ms = rebuild_of(node) ? rebuild_of(node)->done_ms_ago : 0;

    if (ago_ms && ago_ms < NEWS_MS && (!relapse->done_ms_ago || ago_ms < relapse->done_ms_ago)) {
        relapse->count = relapse->relapsed ? relapse->count : 0;
        relapse->relapsed = false;
        relapse->needs_since_us = 0;
        relapse->rebuilt_us = input->now_us;
        relapse->epoch = input->state->primary.epoch;
        relapse->exclusion = ordered ? ordered->id : 0;
    }
    relapse->done_ms_ago = ago_ms;
}

void relapse_track(struct relapse *relapse, const struct policy_input *input, const struct policy_node *node)
{
    const struct cluster_exclusion *ordered = rebuild_ordered(input, node);
    uint64_t now_us = input->now_us;
    const char *why;

    note_rebuild(relapse, input, node);
    if (relapse->epoch != input->state->primary.epoch) /* a failover is a cause of its own */
        *relapse = (struct relapse){.done_ms_ago = relapse->done_ms_ago};
    if (!relapse->rebuilt_us || relapse->relapsed || now_us - relapse->rebuilt_us > RELAPSE_US ||
        (ordered && ordered->id == relapse->exclusion))
        return;
    why = why_needed(input, node);
    if (!why || !relapse->needs_since_us)
        relapse->needs_since_us = why ? now_us : 0;
    if (ordered && !ordered->by_operator)
        why = why ? why : ordered->reason;
    else if (!why || now_us - relapse->needs_since_us < NEED_LASTS_US)
        return;
    relapse->relapsed = true;
    relapse->count++;
    relapse->took_us = now_us - relapse->rebuilt_us;
    snprintf(relapse->cause, sizeof relapse->cause, "%s", why);
}

/* After one relapse the next rebuild may help. After two, that must be seen first. */
static bool is_in_relapse(const struct relapse *relapse, const struct policy_input *input, bool waits)
{
    if (relapse->relapsed)
        return waits;
    return relapse->count > 1 && input->now_us < recurrence_over_us(relapse->rebuilt_us, relapse->took_us);
}

void relapse_find(const struct relapse *relapse, const struct policy_input *input,
                  const struct policy_node *node, struct findings *out)
{
    const Mha__RebuildState *rebuild = rebuild_of(node);
    bool waits = rebuild_ordered(input, node) || why_needed(input, node);
    const char *remedy = REMEDY(REMEDY_READ_LOG, "journalctl -u mha4rdb-agent", node->name,
                                "on that host; remove the cause before the next rebuild");

    if (waits && rebuild && rebuild->failures >= RELAPSE_FAILURES)
        finding_add(out, FOUND(FINDING_REBUILD_FUTILE, .node = node->name), remedy,
                    "no rebuild will help until the cause is removed: %u in a row have failed%s%s",
                    rebuild->failures, rebuild->failed[0] ? ": " : "", rebuild->failed);
    else if (is_in_relapse(relapse, input, waits))
        finding_add(out, FOUND(FINDING_REBUILD_FUTILE, .node = node->name), remedy,
                    "no rebuild will help until the cause is removed: %u s after a rebuild it needed "
                    "another: %s",
                    (unsigned)(relapse->took_us / 1000000), relapse->cause);
}
