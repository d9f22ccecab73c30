/* level.c - raising the feature level, and what a program does that is too old for the cluster's. */
#include <stdio.h>

#include "agent/cluster/policy_internal.h"
#include "common/base/text.h"

#define STAND_BACK_ELECTIONS 4u /* raft.h: the most that a campaign can be delayed by */

/* What the program of a member understands; 0: it does not say so now. One that is being stopped may come
 * back as an older one, which is heard before its first report is. */
static unsigned level_of(const struct policy_input *input, const struct policy_node *node)
{
    if (!policy_fresh_db(input, node) && !node->self)
        return 0;
    if (!node->report || !policy_node_reachable(input, node) || policy_is_leaving(node))
        return 0;
    return node->report->feature_level ? node->report->feature_level : LEVEL_FIRST;
}

/* What every data member understands, those without a vote included: they apply the same log. 0: one is away.
 */
static unsigned level_of_all(const struct policy_input *input)
{
    unsigned least = level_of(input, input->self);

    for (unsigned i = 0; i < input->node_count; i++) {
        unsigned level = input->nodes[i].arbiter ? least : level_of(input, &input->nodes[i]);
        if (level < least)
            least = level;
    }
    return least;
}

void policy_raise_level(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    unsigned level = level_of_all(input);

    if (level <= state->level) {
        tracker->level_since_us = 0;
        return;
    }
    if (tracker->level_since_us == 0)
        tracker->level_since_us = input->now_us;
    if (input->now_us - tracker->level_since_us < LEVEL_CALM_US) {
        policy_wake_at(output, tracker->level_since_us + LEVEL_CALM_US);
        return;
    }
    /* While an operator moves or restarts something, a step that cannot be taken back would come at a bad
     * time. */
    if (!input->raft->ready || input->proposal_pending || output->propose || output->end_lease ||
        input->stopping || state->switchover.id || state->pause.id || state->force.id)
        return;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_LEVEL, .level = level};
}

static void list_laggards(const struct policy_input *input, unsigned wanted, char *text, size_t size)
{
    text[0] = '\0';
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        unsigned level = level_of(input, node);
        if (node->arbiter || level >= wanted)
            continue;
        text_append(text, size, "%s%s (%s%s)", text[0] ? ", " : "waiting for ", node->name,
                    level ? "its agent is " : "unreachable", level ? node->report->program_version : "");
    }
}

/* A new cluster begins at the first level too, so there only an older agent shows an upgrade. */
static bool is_upgrading(const struct policy_input *input, unsigned newest)
{
    if (input->state->level >= newest)
        return false;
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].arbiter && input->nodes[i].report &&
            input->nodes[i].report->feature_level < newest)
            return true;
    return input->state->level > LEVEL_FIRST;
}

void policy_explain_level(const struct policy_input *input, char *text, size_t size)
{
    unsigned newest = level_of(input, input->self);

    text[0] = '\0';
    if (is_upgrading(input, newest))
        list_laggards(input, newest, text, size);
}

bool policy_level_is_due(const struct policy_input *input, unsigned level)
{
    return input->state->level < level && level_of_all(input) >= level && input->raft->leader &&
           !input->state->pause.id;
}

bool policy_has_level(const struct policy_input *input, unsigned level, char *error, size_t size)
{
    char laggards[POLICY_WHY_BYTES];

    if (input->state->level >= level)
        return true;
    list_laggards(input, level, laggards, sizeof laggards);
    snprintf(error, size,
             "this feature is enabled once every database host has confirmed that it supports it: %s",
             laggards[0]              ? laggards
             : input->state->pause.id ? "a pause delays that; end it with mhactl resume"
                                      : "that takes ten seconds; try again");
    return false;
}

/* A node that can apply what is committed, and so lead; a promotable one first. NULL: none. */
static const struct policy_node *other_able_leader(const struct policy_input *input)
{
    const struct policy_node *able = NULL;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || node->arbiter || node->learner || level_of(input, node) == 0 ||
            policy_is_too_old(node))
            continue;
        if (!able || (node->report->promotable && !able->report->promotable))
            able = node;
    }
    return able;
}

/* A server that was never opened by a cluster is nobody's to close, and the leadership gave it no power. */
static bool demote_outdated_node(const struct policy_tracker *tracker, const struct policy_input *input,
                                 struct policy_output *output)
{
    if (input->db && input->db->open && input->db->foreign) {
        output->end_lease = output->released = true;
        return true;
    }
    return policy_demote(tracker, input, output, "its mha4rdb is older than the cluster's feature level");
}

/* The next primary may need to know what this node has received. Not while it receives from one of this very
 * term, whose commits may wait for it. */
static void stop_receiving(const struct policy_input *input, struct policy_output *output)
{
    const Mha__DbObservation *db = input->db;

    if (db && !db->open && db->written_epoch && db->written_epoch < input->raft->term)
        policy_freeze(input, output);
}

void policy_stand_back(const struct policy_tracker *tracker, const struct policy_input *input,
                       struct policy_output *output)
{
    const struct policy_node *able = other_able_leader(input);

    output->promotable = false;
    output->campaign_delay_us = STAND_BACK_ELECTIONS * input->settings.election_us;
    if (input->raft->role != RAFT_LEADER) {
        /* What is open here is so under a lease of an earlier agent, of a pause perhaps: the dbworker and
         * vipd end it in time. */
        output->vip_leave = !input->db || input->db->open;
        stop_receiving(input, output);
    } else if (demote_outdated_node(tracker, input, output) && able) {
        policy_hand_over(input, output, able->id);
        return;
    }
    policy_set_reason(output, "%s", input->cannot_apply);
}
