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

/* It replicates because its agent has told it to, and not just as it did before it joined. */
static inline bool node_follows(const Mha__NodeStatus *node)
{
    const Mha__DbObservation *db = node->database;

    return db && db->source_epoch && db->receiving && db->applying;
}

/* It replicates, and is meant to stay outside the sync set. On PostgreSQL only its site tells that. */
static inline bool node_stands_by(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    const Mha__NodeStatus *primary = status_primary(status);
    const Mha__DbObservation *db = node->database;
    struct site its = node_site(status, node), primarys = primary ? node_site(status, primary) : its;

    if (!db || node->in_sync)
        return false;
    return db->standing_by || (status->verdict && status->verdict->in_two_sites && node_follows(node) &&
                               !site_is_apart(&its, &primarys));
}

#endif
