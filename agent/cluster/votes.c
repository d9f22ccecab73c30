#include "agent/cluster/votes.h"

#include "agent/cluster/policy_internal.h"

/* A newcomer must not get a vote before its site is committed, so its own word comes first. */
static struct site newest_site(const struct policy_input *input, const struct policy_node *node)
{
    struct site site = {.distant = node->distant};

    if (!node->tells_site)
        return *policy_site(input, node);
    snprintf(site.name, sizeof site.name, "%s", node->site);
    return site;
}

static bool is_far_from_here(const struct policy_input *input, const struct policy_node *node)
{
    struct site here = newest_site(input, input->self), there = newest_site(input, node);

    return !node->arbiter && site_is_far(&here, &there);
}

static bool may_take_votes(const struct policy_input *input, const struct policy_output *output)
{
    const struct cluster_state *state = input->state;

    if (state->level < LEVEL_DOUBT || !policy_serving_here(input) || !state->primary.opened ||
        state->switchover.id || state->force.id || input->proposal_pending || output->propose ||
        input->raft->lease_ended || input->stopping)
        return false;
    for (unsigned i = 0; i < state->sync.count; i++)
        if (policy_separation(input, policy_find_node(input, state->sync.members[i].node)) == SEPARATION_FAR)
            return false;
    return true;
}

/* A voteless member that is gone stays so: other changes would wait for it to catch up. */
static enum vote_wish wish_for_near(const struct policy_input *input, const struct policy_node *node)
{
    return policy_node_reachable(input, node) ? VOTE_WANTED : VOTE_USUAL;
}

static enum vote_wish wish_for_arbiter(const struct policy_input *input, const struct policy_output *output,
                                       const struct policy_node *arbiter)
{
    unsigned near = 0, far = 0, learners = 0;

    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++) {
        if (is_far_from_here(input, node)) {
            far++;
        } else if (!node->arbiter) {
            near++;
            learners += node->learner;
        }
    }
    if (far == 0 || near % 2 == 0)
        return wish_for_near(input, arbiter);
    return arbiter->learner || (learners == 0 && may_take_votes(input, output)) ? VOTE_UNWANTED
                                                                                : VOTE_UNCHANGED;
}

enum vote_wish policy_wish_vote(const struct policy_input *input, const struct policy_output *output,
                                const struct policy_node *node)
{
    const struct cluster_state *state = input->state;

    if (input->raft->role != RAFT_LEADER || !input->raft->ready || (node->learner && !node->tells_site))
        return VOTE_UNCHANGED;
    if (node->arbiter)
        return wish_for_arbiter(input, output, node);
    if (!is_far_from_here(input, node))
        return wish_for_near(input, node);
    if ((state->switchover.id && state->switchover.to == node->id) ||
        (state->force.id && state->force.node == node->id))
        return VOTE_NEEDED;
    return node->learner ||
                   (policy_separation(input, node) == SEPARATION_FAR && may_take_votes(input, output))
               ? VOTE_UNWANTED
               : VOTE_UNCHANGED;
}

bool policy_gets_vote_if_chosen(const struct policy_input *input, const struct policy_node *node)
{
    return node->learner && is_far_from_here(input, node);
}
