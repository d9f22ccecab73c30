/* drained.h - one rule for all that send reads to replicas: the library and the gate's health checks. */
#ifndef MHA_STATUS_DRAINED_H
#define MHA_STATUS_DRAINED_H

#include <stdbool.h>

#include "control.pb-c.h"

/* An operator has taken it out of service, for maintenance or for good: it may go at any moment. */
static inline bool node_is_drained(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    for (size_t i = 0; status->state && i < status->state->n_asides; i++)
        if (status->state->asides[i]->node == node->id &&
            status->state->asides[i]->kind == MHA__ASIDE_KIND__ASIDE_DRAIN)
            return true;
    return false;
}

/* A drain without a reason is that of a node that leaves. */
static inline bool node_is_in_maintenance(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    for (size_t i = 0; status->state && i < status->state->n_asides; i++) {
        const Mha__Aside *exclusion = status->state->asides[i];
        if (exclusion->node == node->id && exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN &&
            exclusion->reason[0])
            return !exclusion->cancelled;
    }
    return false;
}

#endif
