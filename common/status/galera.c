#include "common/status/galera.h"

#include <inttypes.h>
#include <stdio.h>

const Mha__GaleraState *node_galera(const Mha__NodeStatus *node)
{
    return node && node->database ? node->database->galera : NULL;
}

bool status_is_galera(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (node_galera(status->nodes[i]))
            return true;
    return status->state && status->state->galera;
}

const char *galera_state_name(const Mha__GaleraState *state)
{
    static const char *const phases[] = {"stopped",  "recovering", "waiting",
                                         "starting", "running",    "stopping"};
    static const char *const states[] = {"initialised", "joining", "donor", "joined", "synced"};

    if (state->inconsistent && state->phase == MHA__GALERA_PHASE__GALERA_RUNNING)
        return "inconsistent";
    if (state->phase != MHA__GALERA_PHASE__GALERA_RUNNING)
        return (unsigned)state->phase < sizeof phases / sizeof phases[0] ? phases[state->phase] : "unknown";
    if (!state->primary && state->local_state != WSREP_JOINING)
        return "non-primary";
    return state->local_state <= WSREP_SYNCED ? states[state->local_state] : "unknown";
}

void galera_short_position(const Mha__GaleraState *state, char *text, size_t size)
{
    if (state->uuid[0])
        snprintf(text, size, "%.8s:%" PRIu64, state->uuid, state->seqno);
    else
        snprintf(text, size, "-");
}

static bool has_ready_node(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->in_sync && node_galera(status->nodes[i]) &&
            galera_state_is_ready(node_galera(status->nodes[i])))
            return true;
    return false;
}

const char *galera_not_ready(const Mha__StatusReply *status, const Mha__NodeStatus *node, bool donor_will_do)
{
    const Mha__GaleraState *state = node_galera(node);

    if (!state)
        return NULL;
    if (!node->in_sync)
        return "not synced with the Primary component";
    if (state->local_state == WSREP_DONOR)
        return donor_will_do || !has_ready_node(status) ? NULL : "donor";
    return galera_state_is_ready(state) ? NULL : "catching up";
}
