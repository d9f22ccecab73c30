/* node_site.h - a node's site in a status. */
#ifndef MHA_STATUS_NODE_SITE_H
#define MHA_STATUS_NODE_SITE_H

#include <stdio.h>

#include "common/base/site.h"
#include "control.pb-c.h"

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

#endif
