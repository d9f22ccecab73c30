/* node_site.h - a node's site in a status. */
#ifndef MHA_STATUS_NODE_SITE_H
#define MHA_STATUS_NODE_SITE_H

#include <stdio.h>

#include "common/base/site.h"
#include "common/status/status.h"

static inline bool status_has_sites(const Mha__StatusReply *status)
{
    return status->state && status->state->n_placements > 0;
}

static inline struct site node_site(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    struct site site = {0};

    for (size_t i = 0; status->state && i < status->state->n_placements; i++)
        if (strcmp(status->state->placements[i]->name, node->name) == 0) {
            snprintf(site.name, sizeof site.name, "%s", status->state->placements[i]->site);
            site.distant = status->state->placements[i]->distant;
        }
    return site;
}

/* It is not meant to vote or acknowledge while the primary stays where it is. */
static inline bool node_is_far(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    const Mha__NodeStatus *primary = status_primary(status);
    struct site its = node_site(status, node), primarys = primary ? node_site(status, primary) : its;

    return node != primary && site_is_far(&its, &primarys);
}

#endif
