/* priority.h - the values of `mhactl priority`, and a node's in a status. */
#ifndef MHA_STATUS_PRIORITY_H
#define MHA_STATUS_PRIORITY_H

#include <string.h>

#include "control.pb-c.h"

#define PRIORITY_NEVER 0u
#define PRIORITY_DEFAULT 1u
#define PRIORITY_MAX 1000000u

static inline unsigned node_priority(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    for (size_t i = 0; status->state && i < status->state->n_priorities; i++)
        if (strcmp(status->state->priorities[i]->name, node->name) == 0)
            return status->state->priorities[i]->value;
    return PRIORITY_DEFAULT;
}

#endif
