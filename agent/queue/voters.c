/* voters.c - what the queue's own majority can bear, and the summary. */
#include <stdio.h>
#include <string.h>

#include "agent/queue/queue.h"
#include "jobs_control.pb-c.h"

#define NOT_KNOWN "mha4rdb-jobs here does not say which members hold the queue"

/* The summary may be seconds old, so what the agents know counts against a member too. */
static bool holds_queue(const struct policy_input *input, const struct policy_node *node)
{
    for (size_t i = 0; input->jobs && i < input->jobs->n_members; i++) {
        const Mha__JobsMember *member = input->jobs->members[i];

        if (strcmp(member->name, node->name) == 0)
            return member->voter && member->connected && !member->troubled &&
                   (node->arbiter ? policy_node_reachable(input, node) : queue_node_serves(input, node));
    }
    return false;
}

static unsigned count_holders(const struct policy_input *input, node_set except)
{
    unsigned count = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        count += !node_set_has(except, i) && holds_queue(input, &input->nodes[i]);
    return count;
}

/* On how many disks an acknowledged job is at least; 0: not known. */
static unsigned count_copies(const struct policy_input *input)
{
    unsigned voters = 0;

    for (size_t i = 0; input->jobs && i < input->jobs->n_members; i++)
        voters += input->jobs->members[i]->voter;
    return voters ? voters / 2 + 1 : 0;
}

const char *queue_stops_without(const struct policy_input *input, node_set lost)
{
    if (!count_copies(input))
        return "the queue may stop: " NOT_KNOWN;
    return count_holders(input, lost) >= count_copies(input)
               ? NULL
               : "the queue stops, because it needs mha4rdb-jobs on most members";
}

bool queue_lacks_spare_vote(const struct policy_input *input, char *text, size_t size)
{
    unsigned needed = count_copies(input), holders = count_holders(input, 0);

    if (!needed) {
        snprintf(text, size, NOT_KNOWN);
        return true;
    }
    if (holders > needed)
        return false;
    snprintf(text, size, "the queue has %u of the %u votes that it needs to bear a failure", holders,
             needed + 1);
    for (unsigned i = 0; i < input->node_count; i++)
        if (!holds_queue(input, &input->nodes[i]))
            text_append(text, size, "; %s: its mha4rdb-jobs does not vote", input->nodes[i].name);
    return true;
}

void queue_summarise(const struct policy_input *input, char *text, size_t size)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    unsigned voters = 0, reachable = 0, copies = count_copies(input);

    for (unsigned i = 0; i < input->node_count; i++) {
        voters += !input->nodes[i].learner;
        reachable += !input->nodes[i].learner && policy_node_reachable(input, &input->nodes[i]);
    }
    if (input->cannot_apply)
        policy_summary(input, text, size);
    else if (reachable <= voters / 2)
        snprintf(text, size,
                 "No quorum: %u of %u members are reachable from here, so this side has no primary.",
                 reachable, voters);
    else if (!input->state->primary.node)
        snprintf(text, size, "Waiting for the job queue to start.");
    else if (!primary || !queue_node_serves(input, primary) ||
             strcmp(policy_node_role(input, primary), "primary") != 0)
        snprintf(text, size, "No primary serves the job queue; the last one was %s.",
                 policy_node_name(input, input->state->primary.node));
    else if (!copies)
        snprintf(text, size, "%s serves the job queue.", primary->name);
    else
        snprintf(text, size, "%s serves the job queue; an acknowledged job %s.", primary->name,
                 copies == 1           ? "may be on one disk only"
                 : copies > voters / 2 ? "is on most members' disks"
                                       : SPRINTF("may be on only %u disks", copies));
}
