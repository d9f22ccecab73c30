/* nodes.c - what a node's report means, and who may be the writer. */
#include <inttypes.h>
#include <string.h>

#include "agent/cluster/additional.h"
#include "agent/galera/galera.h"

#define HOLDING_MS 2500u

const Mha__GaleraState *galera_state(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = node && !node->arbiter ? policy_fresh_db(input, node) : NULL;

    return db && db->state != MHA__DB_STATE__DB_UNKNOWN ? db->galera : NULL;
}

const Mha__GaleraState *galera_waiting(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);

    if (!state || state->phase != MHA__GALERA_PHASE__GALERA_WAITING ||
        node->report->term != input->raft->term)
        return NULL;
    return state;
}

bool galera_runs(const Mha__GaleraState *state)
{
    return state && state->phase >= MHA__GALERA_PHASE__GALERA_STARTING;
}

const struct galera_fork *galera_fork_of(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;

    for (unsigned i = 0; i < record->fork_count; i++)
        if (strcmp(record->forks[i].name, node->name) == 0)
            return &record->forks[i];
    return NULL;
}

const struct cluster_exclusion *galera_rebuild_of(const struct policy_input *input,
                                                  const struct policy_node *node)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node->id);

    return exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD && !exclusion->cancelled ? exclusion
                                                                                                   : NULL;
}

const struct policy_node *galera_leader(const struct policy_input *input)
{
    const struct policy_node *leader = policy_find_node(input, input->raft->leader);

    return leader && input->raft->current && policy_node_reachable(input, leader) ? leader : NULL;
}

/* A server that was taken over keeps its own name until it restarts. However old a report is, an id in it is true. */
bool galera_member_is(const Mha__GaleraMember *member, const struct policy_node *node)
{
    const Mha__GaleraState *state =
        node->report && node->report->database ? node->report->database->galera : NULL;

    return !member->garbd && !node->arbiter &&
           (strcmp(member->name, node->name) == 0 ||
            (state && state->id[0] && strcmp(member->id, state->id) == 0));
}

bool galera_view_has(const Mha__GaleraView *view, const struct policy_node *node)
{
    for (size_t i = 0; view && i < view->n_members; i++)
        if (galera_member_is(view->members[i], node))
            return true;
    return false;
}

/* ---- a component of its own: it has the cluster's UUID, and may have the same seqnos too ---- */

/* It has a member of the recorded view, or may have. */
static bool follows_record(const struct policy_input *input, const Mha__GaleraView *view)
{
    const struct galera_record *record = &input->state->galera;

    for (unsigned i = 0; i < record->member_count; i++) {
        const struct policy_node *node = policy_find_node(input, record->members[i]);
        if (!node || galera_view_has(view, node))
            return true;
    }
    return false;
}

static bool share_a_node(const struct policy_input *input, const Mha__GaleraView *one,
                         const Mha__GaleraView *other)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_view_has(one, &input->nodes[i]) && galera_view_has(other, &input->nodes[i]))
            return true;
    return false;
}

/* Others have gone on without it, in a view that is not recorded yet. Of two such views, the keeper's counts, and
 * one that was made by hand never does. */
static bool is_outrun(const struct policy_input *input, const Mha__GaleraState *state)
{
    const struct galera_record *record = &input->state->galera;
    const struct policy_node *keeper = policy_find_node(input, record->keeper);

    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__GaleraState *other = galera_state(input, &input->nodes[i]);
        const Mha__GaleraView *view = other && !other->by_hand ? other->view : NULL;
        if (view && view->seqno > record->seqno && other->seqno >= view->seqno &&
            strcmp(view->uuid, record->uuid) == 0 && !galera_fork_of(input, &input->nodes[i]) &&
            follows_record(input, view) && !share_a_node(input, view, state->view) &&
            (state->by_hand || (keeper && galera_view_has(view, keeper))))
            return true;
    }
    return false;
}

/* Galera numbers its views from 1 after a bootstrap. This one the log has not ordered, and the keeper has no part in
 * it, so it may lack acknowledged writes. */
static bool began_without_keeper(const struct policy_input *input, const Mha__GaleraView *view)
{
    const struct galera_record *record = &input->state->galera;
    const struct policy_node *keeper = policy_find_node(input, record->keeper);

    return record->conf_id && view->seqno > record->seqno && view->conf_id <= record->conf_id &&
           !record->unmanaged && !(keeper && galera_view_has(view, keeper));
}

/* A member of the recorded view has seen one of its nodes join since. */
static bool is_vouched_for(const struct policy_input *input, const Mha__GaleraView *view)
{
    const struct galera_record *record = &input->state->galera;

    for (unsigned i = 0; i < record->member_count; i++) {
        const Mha__GaleraState *state = galera_state(input, policy_find_node(input, record->members[i]));
        if (state && state->view && state->view->seqno > record->seqno &&
            share_a_node(input, state->view, view))
            return true;
    }
    return false;
}

/* A joiner reports the view of its previous start at first. */
static bool is_in_its_view(const Mha__GaleraState *state)
{
    for (size_t i = 0; i < state->view->n_members; i++)
        if (strcmp(state->view->members[i]->id, state->id) == 0)
            return state->phase == MHA__GALERA_PHASE__GALERA_RUNNING && state->primary && state->ready &&
                   state->cluster_size == state->view->n_members;
    return false;
}

bool galera_has_split(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *state = galera_state(input, node);
    const struct galera_fork *fork;

    if (!state || !state->view || !record->uuid[0] || strcmp(state->uuid, record->uuid) != 0 ||
        strcmp(state->view->uuid, record->uuid) != 0)
        return false;
    fork = galera_fork_of(input, node);
    /* Any other view may be an old one, or have come from a server without an agent. */
    if (!state->by_hand && (fork ? fork->seqno != 0 : record->unmanaged || !is_in_its_view(state)))
        return false;
    if (is_outrun(input, state) || began_without_keeper(input, state->view))
        return true;
    return !follows_record(input, state->view) &&
           (state->by_hand || fork || !is_vouched_for(input, state->view));
}

bool galera_may_have_written(const Mha__GaleraState *state)
{
    return state->view->n_members > 1 || state->seqno > state->view->seqno;
}

/* ---- the cluster's component ---- */

static bool has_our_history(const struct galera_record *record, const struct policy_node *node,
                            const Mha__GaleraState *state)
{
    if (!record->version)
        return state->uuid[0] != '\0';
    return record->uuid[0] ? strcmp(state->uuid, record->uuid) == 0 : node->id == record->keeper;
}

bool galera_in_component(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *state = galera_state(input, node);

    return state && state->phase == MHA__GALERA_PHASE__GALERA_RUNNING && state->primary &&
           !state->inconsistent && has_our_history(record, node, state) && !galera_fork_of(input, node) &&
           (!record->bootstrap_term || node->id == record->keeper) && !galera_has_split(input, node) &&
           /* Without a leader, the record may be from before the others went on. */
           (!state->by_hand || record->member_count == 1 || galera_leader(input));
}

bool galera_is_synced(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);

    return galera_in_component(input, node) && policy_fresh_db(input, node)->state == MHA__DB_STATE__DB_UP &&
           state->ready && state->local_state >= WSREP_DONOR;
}

bool galera_has_component(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (galera_in_component(input, &input->nodes[i]))
            return true;
    return false;
}

bool galera_holds_up(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);

    return state && state->phase == MHA__GALERA_PHASE__GALERA_RUNNING && state->holding_ms >= HOLDING_MS;
}

enum galera_data galera_data_of(const struct policy_input *input, const struct policy_node *node)
{
    const struct galera_record *record = &input->state->galera;
    const Mha__GaleraState *state = galera_state(input, node);
    const struct galera_fork *fork = galera_fork_of(input, node);
    bool begins_history = !record->uuid[0] && node->id == record->keeper;

    if (!begins_history && (policy_restore_trouble(input, node) ||
                            (state->uuid[0] && strcmp(state->uuid, record->abandoned_uuid) == 0)))
        return GALERA_DATA_ABANDONED;
    if (state->unreadable)
        return GALERA_DATA_UNREADABLE;
    /* It was chosen by force, which has ended since, and has lost its disk. */
    if (begins_history && input->state->force.node != node->id && input->state->primary.epoch &&
        record->bootstrap_term > input->state->restored_epoch && !state->uuid[0] && !state->has_data)
        return GALERA_DATA_NONE;
    if (!has_our_history(record, node, state))
        return state->has_data ? GALERA_DATA_FOREIGN : GALERA_DATA_NONE;
    if (state->inconsistent && !begins_history)
        return GALERA_DATA_INCONSISTENT;
    if (policy_may_hold_only_copy(input, node) && !begins_history)
        return GALERA_DATA_IN_DOUBT;
    if (galera_has_split(input, node))
        return GALERA_DATA_SPLIT;
    return fork && state->seqno > fork->seqno ? GALERA_DATA_DIVERGED : GALERA_DATA_OURS;
}

const char *galera_data_words(enum galera_data data)
{
    static const char *const words[] = {
        [GALERA_DATA_OURS] = "its data is the cluster's",
        /* Stored with a rebuild and compared by galera_rebuild_is_outdated(), also across releases: keep it. */
        [GALERA_DATA_NONE] = "it has no data",
        [GALERA_DATA_UNREADABLE] = "its position cannot be recovered",
        [GALERA_DATA_FOREIGN] = "its data is not from this Galera cluster",
        [GALERA_DATA_ABANDONED] = "a restore left it with data that is not the cluster's",
        [GALERA_DATA_DIVERGED] = "it went beyond the position from which the cluster was bootstrapped",
        [GALERA_DATA_SPLIT] = "it has formed a Primary component of its own",
        [GALERA_DATA_INCONSISTENT] = GALERA_INCONSISTENT,
        [GALERA_DATA_IN_DOUBT] = DOUBT_HEALTH,
    };

    return words[data];
}

bool galera_is_current(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t size)
{
    const struct galera_record *record = &input->state->galera;
    const struct policy_node *keeper = policy_find_node(input, record->keeper);
    const Mha__GaleraState *state = galera_state(input, node), *kept = galera_waiting(input, keeper);
    uint64_t seqno = record->seqno;

    if (kept && galera_data_of(input, keeper) == GALERA_DATA_OURS && kept->seqno > seqno)
        seqno = kept->seqno;
    if (state->seqno < seqno)
        return text_refuse(why, size,
                           "it has not applied everything: it is at seqno %" PRIu64
                           ", and the cluster has reached %" PRIu64,
                           state->seqno, seqno);
    if (node != keeper && policy_fresh_db(input, node)->written_epoch < record->epoch)
        return text_refuse(why, size, "it has not applied the record of epoch %" PRIu64, record->epoch);
    return true;
}

bool galera_can_lead(const struct policy_input *input, const struct policy_node *node)
{
    return !node->arbiter && !node->learner && policy_node_reachable(input, node) &&
           !policy_is_leaving(node) && !policy_is_too_old(node);
}

bool galera_may_be_forced(const struct policy_input *input, const struct policy_node *node, char *why,
                          size_t size)
{
    if (policy_kept_out(input, node, why, size) || policy_priority_forbids(input, node, why, size))
        return false;
    if (!galera_can_lead(input, node))
        return text_refuse(why, size, "%s",
                           node->arbiter             ? "an arbiter hosts no database"
                           : node->learner           ? "it has no vote yet"
                           : policy_is_too_old(node) ? "its mha4rdb is older than the cluster's"
                           : policy_is_leaving(node) ? "its agent is being stopped"
                                                     : "its agent is unreachable");
    if (input->state->restore.stopped || policy_is_being_restored(input, node))
        return text_refuse(why, size, "a backup is being restored");
    return true;
}

bool galera_is_eligible(const struct policy_input *input, const struct policy_node *node, char *why,
                        size_t size)
{
    return galera_may_be_forced(input, node, why, size) && !policy_doubt_forbids(input, node, why, size);
}

bool galera_promotable(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t size)
{
    const char *disk_trouble = policy_disk_trouble(policy_fresh_db(input, node));

    why[0] = '\0';
    if (!galera_is_eligible(input, node, why, size))
        return false;
    if (!galera_is_synced(input, node))
        return text_refuse(why, size, "its server is not synced with Galera's Primary component");
    if (disk_trouble)
        return text_refuse(why, size, "%s", disk_trouble);
    if (galera_holds_up(input, node))
        return text_refuse(why, size, GALERA_APPLIES_NOTHING);
    return galera_is_current(input, node, why, size);
}

unsigned galera_rank(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__GaleraState *state = galera_state(input, node);
    const Mha__VipState *vip = node->report ? node->report->vip : NULL;
    unsigned addressable = !input->settings.has_vip || policy_vip_is_usable(vip);
    unsigned ready = state && galera_state_is_ready(state);

    return 2 * ((2 * addressable + ready) * (PRIORITY_MAX + 1) + policy_priority(input, node)) +
           policy_in_primarys_site(input, node);
}

/* The first servers start before any site is committed. So this goes ahead as policy_record_sites will. */
unsigned galera_segment(const struct policy_input *input)
{
    struct placements foreseen = input->state->placements;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        struct placement told = {0};

        if (!node->tells_site)
            continue;
        snprintf(told.name, sizeof told.name, "%s", node->name);
        snprintf(told.site.name, sizeof told.site.name, "%s", node->site);
        placements_set(&foreseen, &told);
    }
    return placements_number(&foreseen, input->self->name);
}

const struct policy_node *galera_best_other(const struct policy_input *input, policy_promotion_rule *rule)
{
    const struct policy_node *best = NULL;
    char why[POLICY_WHY_BYTES];

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || !rule(input, node, why, sizeof why))
            continue;
        /* Of equals, the one heard last: the other may have just died. */
        if (!best || galera_rank(input, node) > galera_rank(input, best) ||
            (galera_rank(input, node) == galera_rank(input, best) &&
             node->heard_us > best->heard_us + 2 * input->settings.heartbeat_us))
            best = node;
    }
    return best;
}

void galera_yield(const struct policy_input *input, struct policy_output *output,
                  const struct policy_node *to)
{
    output->end_lease = output->released = true;
    policy_hand_over(input, output, to->id);
}
