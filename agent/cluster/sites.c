#include "agent/cluster/sites.h"

#include <stdio.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"

/* Beyond an election timeout, for a replica elsewhere to follow and catch up. After a switchover its server may have to
 * start first. */
#define CATCH_UP_US 500000u
#define CATCH_UP_PLANNED_US 5000000u

const struct site *policy_site(const struct policy_input *input, const struct policy_node *node)
{
    return placements_find(&input->state->placements, node ? node->name : "");
}

static const struct policy_node *committed_primary(const struct policy_input *input)
{
    return policy_find_node(input, input->state->primary.node);
}

enum separation policy_separation_from(const struct policy_input *input, const struct policy_node *primary,
                                       const struct policy_node *node)
{
    const struct site *here = policy_site(input, primary), *there = policy_site(input, node);

    if (site_is_far(here, there))
        return SEPARATION_FAR;
    return site_is_apart(here, there) ? SEPARATION_OTHER_SITE : SEPARATION_NONE;
}

enum separation policy_separation(const struct policy_input *input, const struct policy_node *node)
{
    return policy_separation_from(input, committed_primary(input), node);
}

bool policy_in_primarys_site(const struct policy_input *input, const struct policy_node *node)
{
    return site_is_shared(policy_site(input, committed_primary(input)), policy_site(input, node));
}

bool policy_is_second_site(const struct policy_input *input, const struct policy_node *node)
{
    return !node->arbiter && !node->learner && policy_separation(input, node) == SEPARATION_OTHER_SITE;
}

bool policy_has_second_site(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (policy_is_second_site(input, &input->nodes[i]))
            return true;
    return false;
}

bool policy_commits_span_sites(const struct policy_input *input)
{
    const struct sync_set *sync = &input->state->sync;
    const struct site *here = policy_site(input, committed_primary(input));
    unsigned beside = 0;

    for (unsigned i = 0; i < sync->count; i++)
        beside += sync->members[i].node != input->state->primary.node &&
                  !site_is_apart(here, policy_site(input, policy_find_node(input, sync->members[i].node)));
    return beside < sync->acks;
}

/* 0: the last change of primary was no switchover. */
static uint64_t switched_from(const struct cluster_state *state)
{
    const struct cluster_change *change =
        &state->history[state->history_count ? state->history_count - 1 : 0];

    return change->kind == MHA__CHANGE_KIND__CHANGE_SWITCHOVER ? change->from : 0;
}

static bool may_catch_up(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node);
    bool handed_over =
        node->id == switched_from(input->state); /* its report of this term may be on its way */

    if (!db || node->learner || (node->report->term != input->raft->term && !handed_over) ||
        policy_is_leaving(node) || policy_is_too_old(node) ||
        cluster_exclusion_find(input->state, node->id) || policy_doubt(input, node) ||
        policy_restore_trouble(input, node))
        return false;
    if (db->state != MHA__DB_STATE__DB_UP)
        return input->settings.kind->closes_by_stopping && handed_over;
    return !db->filtered && !db->applier_failed && !policy_disk_trouble(db) && !policy_cannot_go_on(db) &&
           (db->source_epoch == input->state->primary.epoch ||
            policy_has_all_of(input->db, db, db->received));
}

const struct policy_node *policy_awaited_elsewhere(const struct policy_tracker *tracker,
                                                   const struct policy_input *input)
{
    uint64_t until_us = tracker->closed_us + input->settings.election_us +
                        (switched_from(input->state) ? CATCH_UP_PLANNED_US : CATCH_UP_US);

    if (tracker->open_us || !tracker->closed_us || input->now_us >= until_us ||
        input->settings.durability_available || policy_commits_span_sites(input))
        return NULL;
    for (unsigned i = 0; i < input->node_count; i++)
        if (policy_separation(input, &input->nodes[i]) == SEPARATION_OTHER_SITE &&
            may_catch_up(input, &input->nodes[i]))
            return &input->nodes[i];
    return NULL;
}

static bool find_outdated(const struct policy_input *input, struct placement *out)
{
    const struct placements *placements = &input->state->placements;

    for (unsigned i = 0; i < placements->count; i++)
        if (!policy_find_named(input, placements->list[i].name)) {
            memcpy(out->name, placements->list[i].name, sizeof out->name);
            return true;
        }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];

        if (!node->tells_site || !policy_node_reachable(input, node))
            continue;
        snprintf(out->name, sizeof out->name, "%s", node->name);
        snprintf(out->site.name, sizeof out->site.name, "%s", node->site);
        out->site.distant = node->site[0] && node->distant;
        if (!site_equals(&out->site, policy_site(input, node)))
            return true;
    }
    return false;
}

void policy_record_sites(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    struct placement placement = {0};

    /* A proposal would hold up a change of primary. */
    if (state->level < LEVEL_DOUBT || !input->raft->ready || input->proposal_pending || output->propose ||
        output->end_lease || input->stopping || state->switchover.id || !find_outdated(input, &placement))
        return;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_PLACEMENT, .placement = placement};
}
