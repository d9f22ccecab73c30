/* owner.h - whether a repository is this cluster's. Pure.
 *
 * The key does not decide that: its Secret outlives the data, and is copied for rehearsals. An empty cluster
 * that continued its predecessor's backups would become their `latest`, and prune them.
 *
 * Epochs start again in a new Raft group, so each group has its own identity. That has 32 hexadecimal digits:
 * 8 for the namespace, 8 for the Kubernetes cluster, and the id of one member. */
#ifndef MHA_KUBE_BACKUP_OWNER_H
#define MHA_KUBE_BACKUP_OWNER_H

#include "common/status/view.h"

struct identity {
    char text[33]; /* "": none */
};

/* Kept on the volume: whose backups hold its data. */
struct owner_record {
    struct identity identity;
    uint64_t member; /* this pod's id at the time; 0: the data was restored from them */
};

struct owner_facts {
    const char *namespace, *authority; /* the API server's CA certificate tells Kubernetes clusters apart */
    const char *repository;
    struct identity owner;
    struct owner_record record;
    struct status_view view; /* this pod is a member in it */
};

enum owner_step {
    OWNER_USE,
    OWNER_CLAIM,
    OWNER_WAIT,     /* for the primary to claim it */
    OWNER_UNSHARED, /* another pod uses it, but those backups are not here */
    OWNER_FOREIGN,
};

enum owner_step owner_decide(const struct owner_facts *facts);
/* The one with which this cluster claims a repository. */
struct identity owner_identity(const struct owner_facts *facts);

#endif
