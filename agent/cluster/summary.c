/* summary.c - the state in words, for mhactl status. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/brake.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"
#include "common/base/text.h"
#include "common/status/writes_hang.h"

/* In the dbworker's words, if it has any. */
static struct node_health health_of_server(const Mha__DbObservation *db, enum health_cause otherwise)
{
    bool housekeeping = db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;

    if (!db->trouble[0])
        return health_of(otherwise);
    return health_with_text(housekeeping ? HEALTH_HOUSEKEEPING : HEALTH_SERVER_TROUBLE, db->trouble);
}

bool policy_cannot_follow_numbers(const struct policy_input *input, const Mha__DbObservation *db)
{
    return policy_gtid_resets_differ(input, db) && !policy_needs_copy(db, policy_last_of_primary(input));
}

struct node_health policy_node_health(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db;

    if (!policy_node_reachable(input, node))
        return health_of(node->heard_us ? HEALTH_UNREACHABLE : HEALTH_NEVER_SEEN);
    if (node->arbiter)
        return health_of(HEALTH_OK);
    if (policy_is_too_old(node))
        return health_of(HEALTH_PROGRAM_OLDER);
    db = policy_fresh_db(input, node);
    if (!db)
        return health_of(HEALTH_NO_REPORT);
    if (node->report && node->report->durability_available != input->settings.durability_available)
        return health_of(HEALTH_DURABILITY_DIFFERS);
    if (policy_restore_trouble(input, node))
        return health_with_text(HEALTH_RESTORE, policy_restore_trouble(input, node));
    switch (db->state) {
    case MHA__DB_STATE__DB_DOWN:
        return health_of(policy_maintenance(input->state, node->id) ? HEALTH_MAINTENANCE
                                                                    : HEALTH_SERVER_DOWN);
    case MHA__DB_STATE__DB_HUNG:
        return health_of(HEALTH_SERVER_HANGS);
    case MHA__DB_STATE__DB_REFUSED:
        return health_of_server(db, HEALTH_ACCOUNT_REFUSED);
    case MHA__DB_STATE__DB_UP:
        if (policy_cannot_follow_numbers(input, db))
            return health_of(db->tells_numbers ? HEALTH_NUMBERS_RESET : HEALTH_NUMBERS_UNTOLD);
        return health_of_server(db, HEALTH_OK);
    default:
        return health_of(HEALTH_SERVER_UNSEEN);
    }
}

static unsigned voters_reachable(const struct policy_input *input, unsigned *all)
{
    unsigned reachable = 0;

    *all = 0;
    for (unsigned i = 0; i < input->node_count; i++) {
        if (input->nodes[i].learner)
            continue;
        *all += 1;
        reachable += policy_node_reachable(input, &input->nodes[i]);
    }
    return reachable;
}

/* Less than that is a slow moment of a disk or a network. */
#define WAIT_MIN_MS 1000u
#define DO_NOT_KILL " Do not kill the sessions: that can commit their writes without a replica."

/* Why the replicas that commits wait for do not acknowledge, as far as it is known here. */
static void why_writes_wait(const struct policy_input *input, const struct policy_node *primary, char *text,
                            size_t size)
{
    for (unsigned i = 0; i < input->state->sync.count; i++) {
        const struct policy_node *node = policy_find_node(input, input->state->sync.members[i].node);
        const Mha__DbObservation *db;
        struct node_health health;
        if (!node || node == primary)
            continue;
        db = policy_fresh_db(input, node);
        health = policy_node_health(input, node);
        if (health_level_of(health.cause) > HEALTH_LEVEL_NOTE)
            snprintf(text, size, "%s: %.200s", node->name, health.text);
        else if (!db || !db->receiving)
            snprintf(text, size, "%s does not receive from it", node->name);
        else if (!db->acknowledging)
            snprintf(text, size, "%s sends no acknowledgements", node->name);
        else
            continue;
        return;
    }
    snprintf(text, size, "%s",
             policy_fresh_db(input, primary)->acknowledging_clients
                 ? "its replicas are connected but do not respond"
                 : "no replica that may acknowledge is connected to it");
}

static bool writes_wait(const struct policy_input *input, const struct policy_node *primary, char *text,
                        size_t size)
{
    const Mha__DbObservation *db = policy_fresh_db(input, primary);
    char why[300];

    if (!db || db->acknowledgement_wait_ms < WAIT_MIN_MS)
        return false;
    why_writes_wait(input, primary, why, sizeof why);
    if (db->acknowledgement_wait_ms < WRITES_HANG_MS)
        snprintf(text, size,
                 "%s serves, but writes have waited for an acknowledgement for %llu ms: %s." DO_NOT_KILL,
                 primary->name, (unsigned long long)db->acknowledgement_wait_ms, why);
    else
        snprintf(text, size,
                 "%s is writable, but writes have waited for an acknowledgement for %llu s: %s." DO_NOT_KILL,
                 primary->name, (unsigned long long)db->acknowledgement_wait_ms / 1000, why);
    return true;
}

static void describe_no_primary(const struct policy_input *input, char *text, size_t size)
{
    const struct policy_node *leader = policy_find_node(input, input->raft->leader);
    const struct policy_node *holder = policy_never_promoted_member(input);

    snprintf(text, size, "No primary accepts writes; the last one was %s (epoch %llu).",
             policy_node_name(input, input->state->primary.node),
             (unsigned long long)input->state->primary.epoch);
    if (holder && leader && leader->report && !leader->report->promotable)
        text_append(text, size,
                    " %s is in the sync set, but its priority is \"never\"; to allow its promotion, run: "
                    "mhactl priority %s 1",
                    holder->name, holder->name);
}

bool policy_describe_no_quorum(const struct policy_input *input, char *text, size_t size)
{
    unsigned all, reachable = voters_reachable(input, &all);
    size_t used;

    if (reachable > all / 2)
        return false;
    used = (size_t)snprintf(
        text, size,
        "No quorum: %u of %u members are reachable from here. No server on this side accepts writes, but "
        "the other side may have a primary: never make one writable by hand. Missing:",
        reachable, all);
    for (unsigned i = 0; i < input->node_count && used < size; i++)
        if (!input->nodes[i].learner && !policy_node_reachable(input, &input->nodes[i]))
            used += (size_t)snprintf(text + used, size - used, " %s", input->nodes[i].name);
    return true;
}

static void summarise_cluster(const struct policy_input *input, char *text, size_t size)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *primary = policy_find_node(input, state->primary.node);
    bool open = primary && strcmp(policy_node_role(input, primary), "primary") == 0;

    if (policy_describe_no_quorum(input, text, size))
        return;
    if (state->primary.node == 0)
        snprintf(text, size, "Waiting for the first start.");
    else if (!open)
        describe_no_primary(input, text, size);
    else if (policy_fresh_db(input, primary)->state != MHA__DB_STATE__DB_UP)
        snprintf(text, size,
                 "%s is the primary, but its agent cannot confirm that it accepts writes: %.300s.",
                 primary->name, policy_node_health(input, primary).text);
    else if (writes_wait(input, primary, text, size))
        return;
    else if (state->sync.acks == 0 && input->settings.durability_available)
        snprintf(text, size,
                 "%s serves; durability is \"available\": commits wait for no replica, and a failover may "
                 "lose acknowledged writes of up to %llu ms.",
                 primary->name, (unsigned long long)(input->settings.lag_most_us / 1000));
    else if (state->sync.acks == 0)
        snprintf(text, size, "%s serves alone: no other node holds every acknowledged write.", primary->name);
    else if (!policy_commits_span_sites(input) && policy_has_second_site(input))
        snprintf(text, size, "%s serves in %s alone: no other site holds every acknowledged write.",
                 primary->name, policy_site(input, primary)->name);
    else
        snprintf(text, size, "%s serves; every commit waits for %u acknowledgement%s%s.", primary->name,
                 state->sync.acks, state->sync.acks == 1 ? "" : "s",
                 policy_commits_span_sites(input) ? ", and is in two sites" : "");
}

void policy_summary(const struct policy_input *input, char *text, size_t size)
{
    if (input->cannot_apply)
        snprintf(text, size, "Ask another node: this node's view of the cluster is out of date. %s.",
                 input->cannot_apply);
    else
        summarise_cluster(input, text, size);
    if (!input->cannot_apply)
        brake_describe(input, text, size);
    policy_describe_restore(input, text, size);
}
