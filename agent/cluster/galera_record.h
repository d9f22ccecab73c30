/* galera_record.h - what the replicated state keeps of a Galera cluster (docs/design.md, section 14). */
#ifndef MHA_CLUSTER_GALERA_RECORD_H
#define MHA_CLUSTER_GALERA_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "db/order.h"

#define GALERA_NODES_MAX 16

/* A node that a bootstrap has not heard, or passed over. Its data are the cluster's only up to `seqno`: later numbers
 * have been given to other transactions, which Galera itself would not notice. */
struct galera_fork {
    char name[DB_NODE_BYTES]; /* a replacement may have the same disk */
    uint64_t seqno;
    bool forced; /* by an operator: what the node has beyond may have been acknowledged */
};

/* COMMAND_GALERA replaces it as a whole. */
struct galera_record {
    uint64_t version; /* grows by one with each change; 0: no Galera cluster has been seen or begun */

    /* The last recorded Primary view. After a bootstrap, the node that was chosen and its position. */
    char uuid[GALERA_UUID_BYTES]; /* "": the keeper is to begin a new history */
    uint64_t conf_id, seqno;
    unsigned member_count;
    uint64_t members[GALERA_NODES_MAX];
    unsigned unmanaged;                 /* servers in the view that have no agent */
    bool lazy_commits, several_writers; /* as in the writer's GaleraState */

    uint64_t keeper; /* the node whose disk has every acknowledged write: the last opened or bootstrapped */
    uint64_t epoch;  /* the last that was opened */
    uint64_t
        bootstrap_term; /* the keeper may bootstrap while it leads this term; 0: no bootstrap is under way */
    bool forced;        /* an operator has forced a bootstrap, and no epoch has been opened since */
    unsigned fork_count;
    struct galera_fork forks[GALERA_NODES_MAX];
    char abandoned_uuid[GALERA_UUID_BYTES]; /* the history that the last restore replaced */
};

/* A record as a message, with its storage. */
struct galera_record_message {
    Mha__GaleraRecord record;
    Mha__GaleraFork forks[GALERA_NODES_MAX];
    Mha__GaleraFork *pointers[GALERA_NODES_MAX];
};

/* `out` points into `record` afterwards. */
Mha__GaleraRecord *galera_record_to_message(const struct galera_record *record,
                                            struct galera_record_message *out);
/* false: not all of it is known. */
bool galera_record_from_message(const Mha__GaleraRecord *message, struct galera_record *out);

/* What the opening of an epoch, and the promotion that completes a restore, do to a record that exists. */
void galera_record_opened(struct galera_record *record, uint64_t node, uint64_t epoch);
void galera_record_restored(struct galera_record *record, uint64_t node, uint64_t epoch);

#endif
