/* reader_fitness.c - whether this node's server should be read from.
 *
 * The lag is measured here, because a server's own figure is 0 or unknown just when replication is broken. The
 * node notes where the primary's log ends, and when: a server that lacks such a mark lags by at least its age.
 * While no primary serves, nothing gets older. */
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/readers.h"

static bool is_primary(const struct policy_input *input)
{
    return input->state->primary.node == input->self->id;
}

/* What needs no measuring. Static text; NULL: nothing. */
static const char *why_unfit(const struct policy_input *input)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, input->self->id);
    const Mha__DbObservation *db = input->db;
    char why[POLICY_WHY_BYTES];

    if (input->stopping)
        return "its agent is being stopped";
    if (input->cannot_apply)
        return "its agent is too old for this cluster";
    if (input->self->outside)
        return "it is not a member";
    if (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN)
        return cluster_exclusion_maintained(exclusion) ? "it is in maintenance" : "it is drained";
    if (exclusion || input->rebuilding || input->rebuild_unfinished)
        return "it is being rebuilt";
    if (policy_restore_trouble(input, input->self))
        return policy_restore_trouble(input, input->self);
    if (!is_primary(input) && policy_doubt(input, input->self))
        return DOUBT_HEALTH;
    if (!db || db->state == MHA__DB_STATE__DB_UNKNOWN)
        return NULL;
    if (policy_dead(db) || db->shuts_down)
        return "its server is down";
    if (db->state == MHA__DB_STATE__DB_HUNG && !policy_is_held_up(db))
        return "its server does not respond";
    if (input->settings.kind->galera)
        return db->state == MHA__DB_STATE__DB_UP &&
                       (!db->receiving ||
                        (input->raft->current && !policy_mode(input)->in_sync(input, input->self)))
                   ? "its server is not a ready part of the cluster"
                   : NULL;
    if (db->offline)
        return "its server refuses clients, as offline_mode is on";
    if (db->filtered && !is_primary(input))
        return "a replication filter drops a part of the data";
    if (policy_needs_rebuild(input, input->self) != NEED_NONE ||
        policy_is_suspect(input, input->self, why, sizeof why))
        return "its data may differ from the primary's";
    return NULL;
}

/* NULL: its server cannot be seen now. */
static const Mha__DbObservation *own_server(const struct policy_input *input)
{
    return input->db && input->db->state == MHA__DB_STATE__DB_UP && !input->db->view_is_old ? input->db
                                                                                            : NULL;
}

/* NULL: none serves, as far as is known here. */
static const Mha__DbObservation *serving_primary(const struct policy_input *input)
{
    const struct policy_node *node = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = node ? policy_fresh_db(input, node) : NULL;

    return db && db->open && !policy_dead(db) ? db : NULL;
}

static bool is_replicating(const struct policy_input *input)
{
    const Mha__DbObservation *db = own_server(input);

    return db && db->receiving && db->applying &&
           (input->settings.kind->galera || db->source_epoch == input->state->primary.epoch);
}

static void drop_oldest_mark(struct reader_fitness *fitness)
{
    fitness->mark_count--;
    memmove(&fitness->marks[0], &fitness->marks[1], fitness->mark_count * sizeof fitness->marks[0]);
}

static void take_mark(struct reader_fitness *fitness, const Mha__DbObservation *primary, uint64_t max_us,
                      uint64_t now_us)
{
    if (fitness->mark_count &&
        now_us < fitness->marks[fitness->mark_count - 1].at_us + max_us / (READERS_MARKS - 1))
        return;
    if (fitness->mark_count == READERS_MARKS) /* the next is older than the bound, too */
        drop_oldest_mark(fitness);
    fitness->marks[fitness->mark_count].at_us = now_us;
    fitness->mark_count += position_parse(primary->executed, &fitness->marks[fitness->mark_count].end);
}

static void compare_marks(struct reader_fitness *fitness, const struct policy_input *input, uint64_t max_us)
{
    const Mha__DbObservation *db = own_server(input);
    struct position applied;

    if (!db || db->observed_us == fitness->compared_us || !position_parse(db->executed, &applied))
        return;
    fitness->compared_us = db->observed_us;
    while (fitness->mark_count && position_contains(&applied, &fitness->marks[0].end)) {
        if (is_replicating(input) && db->observed_us < fitness->marks[0].at_us + max_us / 2)
            fitness->current = true;
        drop_oldest_mark(fitness);
    }
    if (fitness->mark_count && db->observed_us > fitness->marks[0].at_us + max_us)
        fitness->current = false;
}

static void measure_lag(struct reader_fitness *fitness, const struct policy_input *input, uint64_t max_us)
{
    const Mha__DbObservation *primary = serving_primary(input), *db = own_server(input);

    /* A lost primary's last marks may be of transactions that no replica ever got. */
    if (is_primary(input) || fitness->epoch != input->state->primary.epoch) {
        fitness->mark_count = 0;
        fitness->epoch = input->state->primary.epoch;
    }
    if (is_primary(input)) {
        fitness->current |= primary != NULL;
    } else if (input->settings.kind->galera) { /* GTIDs differ between its nodes */
        if (db)
            fitness->current = db->lag_ms * 1000 <= (fitness->current ? max_us : max_us / 2);
    } else if (primary) {
        take_mark(fitness, primary, max_us, input->now_us);
        compare_marks(fitness, input, max_us);
    }
    if (!primary || is_primary(input) || is_replicating(input))
        fitness->astray_us = 0;
    else if (!fitness->astray_us)
        fitness->astray_us = input->now_us;
    else if (input->now_us > fitness->astray_us + max_us)
        fitness->current = false;
}

static const char *why_not_current(const struct reader_fitness *fitness, const struct policy_input *input,
                                   uint64_t max_us)
{
    if (!own_server(input))
        return "its server cannot be observed";
    if (!serving_primary(input) && !input->settings.kind->galera)
        return "its lag is not known, as no primary serves";
    if (!is_replicating(input))
        return "it does not replicate from the primary";
    if (input->settings.kind->galera ||
        (fitness->mark_count && fitness->compared_us > fitness->marks[0].at_us + max_us / 2))
        return "it lags too far for reader_lag_most_ms";
    return "it has not been seen to catch up yet";
}

void readers_judge(struct reader_fitness *fitness, const struct reader_facts *facts,
                   const struct policy_input *input, bool leased)
{
    const struct policy_node *leader = policy_find_node(input, input->raft->leader);
    const char *why_not = why_unfit(input);

    /* One that was cut off cannot know what it has missed. A live lease says that it was not for long. */
    if (!leased && input->now_us > fitness->in_touch_us + facts->lag_most_us)
        fitness->current = false;
    if (leader && policy_node_reachable(input, leader))
        fitness->in_touch_us = input->now_us;
    if (why_not) {
        fitness->current = false;
        fitness->mark_count = 0;
    } else {
        measure_lag(fitness, input, facts->lag_most_us);
        if (is_primary(input) && !facts->fall_back)
            why_not = "it is the primary, and readers_fall_back is off";
        else if (!fitness->current)
            why_not = why_not_current(fitness, input, facts->lag_most_us);
    }
    fitness->why_not = why_not ? why_not : "";
    if (why_not || is_primary(input) || !is_replicating(input))
        fitness->steady_us = 0;
    else if (!fitness->steady_us)
        fitness->steady_us = input->now_us;
}
