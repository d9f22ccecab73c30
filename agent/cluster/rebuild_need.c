/* rebuild_need.c - whether a node needs a rebuild, and why, from its observation and the open primary's.
 * rebuild.c acts on the answer. */
#include <stdio.h>

#include "agent/cluster/policy_internal.h"

const Mha__DbObservation *policy_open_primary(const struct policy_input *input)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = primary ? policy_fresh_db(input, primary) : NULL;

    if (!db || !input->state->primary.opened || input->state->primary.epoch != input->raft->term ||
        primary->report->term != input->raft->term || db->state != MHA__DB_STATE__DB_UP)
        return NULL;
    return db;
}

bool policy_diverged(const char *position, const char *primary)
{
    struct position theirs, whole;

    return position_parse(position, &theirs) && position_parse(primary, &whole) &&
           !position_contains(&whole, &theirs);
}

bool policy_needs_copy(const Mha__DbObservation *db, const Mha__DbObservation *primary)
{
    return (primary->older_data || primary->numbers_since_us) && db->empty && !db->received[0];
}

static bool has_gtid(const struct position *own, struct position_item gtid)
{
    return position_contains(own, &(struct position){.count = 1, .items = {gtid}});
}

/* In its domain, whoever wrote the later ones. */
static bool is_beyond_gtid(const struct position *own, struct position_item gtid)
{
    gtid.sequence++;
    return position_has_passed(own, &(struct position){.count = 1, .items = {gtid}});
}

bool policy_stands_before_log(const Mha__DbObservation *db, const Mha__DbObservation *primary)
{
    struct position own, unlogged;

    if (db->written_epoch || db->receiving || !position_parse(primary->unlogged, &unlogged) ||
        !position_parse(db->received, &own))
        return false;
    for (unsigned i = 0; i < unlogged.count; i++)
        if (has_gtid(&own, unlogged.items[i]) && !is_beyond_gtid(&own, unlogged.items[i]))
            return true;
    return false;
}

bool policy_lacks_earlier_gtid(const Mha__DbObservation *db, const Mha__DbObservation *primary)
{
    struct position own, whole;

    if (!position_parse(db->executed, &own) || !position_parse(primary->executed, &whole) ||
        whole.kind != POSITION_GTID_LIST || db->written_epoch != primary->written_epoch)
        return false;
    for (unsigned i = 0; i < whole.count; i++)
        if (!has_gtid(&own, whole.items[i]) && is_beyond_gtid(&own, whole.items[i]))
            return true;
    return false;
}

bool policy_is_foreign(const Mha__DbObservation *db)
{
    return db->version[0] && !db->empty && !db->received[0];
}

bool policy_has_errant_write(const Mha__DbObservation *db, const Mha__DbObservation *primary)
{
    struct position own;

    return db->applier_failed && position_parse(db->executed, &own) && own.kind == POSITION_GTID_LIST &&
           policy_diverged(db->executed, primary->executed);
}

static enum policy_need need_of_follower(const struct policy_node *node, const Mha__DbObservation *db,
                                         const Mha__DbObservation *primary)
{
    if (policy_cannot_go_on(db))
        return NEED_PURGED;
    if (policy_has_errant_write(db, primary))
        return NEED_DIVERGED;
    /* An older release may not see that GTID in a copy either. */
    return node->report->feature_level >= LEVEL_DOUBT && policy_lacks_earlier_gtid(db, primary) ? NEED_PURGED
                                                                                                : NEED_NONE;
}

enum policy_need policy_needs_rebuild(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *primary = policy_open_primary(input), *db = policy_fresh_db(input, node);

    if (!primary || node->arbiter || node->id == input->state->primary.node || !node->report ||
        !policy_node_reachable(input, node) || node->report->term != input->raft->term ||
        cluster_sync_find(&input->state->sync, node->id) || policy_is_being_restored(input, node) ||
        policy_kept_in_place(node))
        return NEED_NONE;
    if (policy_restore_trouble(input, node) && !(db && db->open))
        return NEED_ABANDONED;
    if (node->report->rebuild_unfinished)
        return NEED_UNFINISHED;
    /* one that copies itself would have to run for that */
    if (db && db->log_lost && policy_dead(db) && policy_others_have_all(input, node->id) &&
        !input->settings.kind->copies_itself)
        return NEED_LOST_LOG;
    if (!db || db->state != MHA__DB_STATE__DB_UP || db->open)
        return NEED_NONE;
    if (policy_needs_copy(db, primary))
        return NEED_PURGED;
    if (policy_gtid_resets_differ(input,
                                  db)) /* one whose worker does not tell would be rebuilt again and again */
        return db->tells_numbers && primary->tells_numbers ? NEED_OTHER_GTID_RESET : NEED_NONE;
    if (policy_has_skipped(input, db))
        return NEED_DIVERGED;
    if (db->source_epoch == input->raft->term && db->source[0])
        return need_of_follower(node, db, primary);
    if (policy_is_foreign(db)) /* nothing could save them */
        return input->state->init.id && input->state->init.discard_others ? NEED_DIVERGED : NEED_NONE;
    /* what is still received is newer than any probe of the primary */
    if (!db->receiving && policy_diverged(db->received, primary->executed))
        return NEED_DIVERGED;
    return policy_stands_before_log(db, primary) ? NEED_PURGED : NEED_NONE;
}

static bool is_empty(const Mha__DbObservation *db)
{
    return db && db->state == MHA__DB_STATE__DB_UP && db->empty;
}

/* In the past tense, as the status still shows it afterwards. */
const char *policy_need_words(enum policy_need need, const Mha__DbObservation *db)
{
    if (need != NEED_UNFINISHED && is_empty(db))
        return "its server was empty, and needed a first copy";
    switch (need) { /* without a default: the compiler names the one that is forgotten */
    case NEED_NONE:
        break;
    case NEED_DIVERGED:
        return "it had errant transactions";
    case NEED_PURGED:
        return "its source's log did not continue from its position";
    case NEED_UNFINISHED:
        return "its last rebuild did not finish";
    case NEED_OTHER_GTID_RESET:
        return "its GTIDs, or the primary's, were reset by hand";
    case NEED_ABANDONED:
        return "a restore left it with data that is not the cluster's";
    case NEED_LOST_LOG:
        return "its server could not start without the binary log that it lost";
    }
    return "it could not replicate from the primary";
}

void policy_rebuild_reason(const struct policy_input *input, char *text, size_t size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, input->self->id);
    const Mha__DbObservation *db = input->db;
    const char *reason = policy_need_words(policy_needs_rebuild(input, input->self), db);

    if (exclusion && exclusion->by_operator)
        reason = "an operator asked for it";
    else if (input->rebuild_unfinished && !policy_restore_trouble(input, input->self))
        reason = policy_need_words(NEED_UNFINISHED, db);
    else if (db && db->trouble[0] && !is_empty(db) && !policy_restore_trouble(input, input->self))
        reason = db->trouble;
    snprintf(text, size, "%s", reason);
}
