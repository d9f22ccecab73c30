/* Can the cluster bear one more failure? The agent says so (agent/cluster/verdict.h); for one of 0.2.0 or
 * before it is worked out from the rest of its status. */
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "common/status/node_health.h"
#include "common/status/status.h"

static bool has_spare_vote(const Mha__StatusReply *status, char *why, size_t size)
{
    unsigned voters = 0, reachable = 0;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        voters += node->voter;
        reachable += node->voter && (node->self || node->reachable);
    }
    if (reachable > voters / 2 + 1)
        return true;
    if (voters == 1)
        snprintf(why, size, "there is no other node");
    else
        snprintf(why, size, "%u of %u members are reachable; if one more fails, no server can accept writes",
                 reachable, voters);
    return false;
}

/* What keeps that node from taking over now; "": nothing. */
static const char *why_no_takeover(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    if (!node->self && !node->reachable)
        return node->health[0] ? node->health : "unreachable";
    if (!node->in_sync && !status->durability_available)
        return node_health_cause(node) == HEALTH_OK ? "it is not in the sync set" : node->health;
    if (!node->promotable)
        return node->waiting_for[0] ? node->waiting_for : node->health;
    if (status->vip[0] && !node->vip)
        return "mha4rdb-vipd is not connected there";
    return status->vip[0] && node->vip->trouble[0] ? node->vip->trouble : "";
}

static bool may_succeed(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    return node != status_primary(status) && node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER;
}

unsigned status_count_successors(const Mha__StatusReply *status)
{
    unsigned count = 0;

    if (status->verdict)
        return status->verdict->successors;
    for (size_t i = 0; i < status->n_nodes; i++)
        count += may_succeed(status, status->nodes[i]) && !why_no_takeover(status, status->nodes[i])[0];
    return count;
}

static bool has_successor(const Mha__StatusReply *status, char *why, size_t size)
{
    snprintf(why, size, "no node could take over from %s", status_primary(status)->name);

    if (status_count_successors(status) > 0) {
        why[0] = '\0';
        return true;
    }
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (may_succeed(status, node))
            text_append(why, size, "; %s: %s", node->name, why_no_takeover(status, node));
    }
    return false;
}

bool status_bears_a_failure(const Mha__StatusReply *status, char *why, size_t size)
{
    why[0] = '\0';
    if (status_is_arbiters(status))
        snprintf(why, size, "an arbiter has no information on the databases: ask a database host");
    else if (!status_takes_writes(status))
        snprintf(why, size, "clients cannot write now");
    else if (status->verdict)
        return snprintf(why, size, "%s", status->verdict->redundancy_lost) == 0;
    else if (status_pause(status))
        snprintf(why, size, "there is no failover during a pause; mhactl resume ends it");
    else
        return has_spare_vote(status, why, size) && has_successor(status, why, size);
    return false;
}

bool status_is_redundant(const Mha__StatusReply *status, char *why, size_t size)
{
    bool bears = status_bears_a_failure(status, why, size);

    if (!status->verdict || !status->verdict->promises_broken[0])
        return bears;
    text_append(why, size, "%s%s%s", bears ? "" : "; ",
                status_why_unwritable(status) ? "clients cannot write: " : "",
                status->verdict->promises_broken);
    return false;
}
