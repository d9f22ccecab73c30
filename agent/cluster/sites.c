#include "agent/cluster/sites.h"

#include <stdio.h>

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
