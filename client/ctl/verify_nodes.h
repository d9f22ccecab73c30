/* verify_nodes.h - the nodes that `mhactl verify` compares, and asking them through the local agent. */
#ifndef MHA_CLIENT_CTL_VERIFY_NODES_H
#define MHA_CLIENT_CTL_VERIFY_NODES_H

#include "client/ctl/ctl.h"
#include "client/ctl/verify_tally.h"
#include "common/raft/raft.h"

#define OUTCOME(name) MHA__VERIFY_OUTCOME__VERIFY_##name

struct verify_node {
    char name[64];
    bool excused;              /* from the rest of this table's rows, or from its indexes */
    bool asked;                /* the next question is for it */
    Mha__VerifyAnswer *answer; /* to the last one that was; owned */
    struct tally tally;
};

/* Zeroed at first, but for `ctl` and `run`. */
struct verify_nodes {
    struct ctl *ctl;
    uint64_t run, step, epoch;
    unsigned count;
    uint64_t members; /* a digest of all database hosts, also of those that are left out */
    struct verify_node list[RAFT_MEMBERS_MAX]; /* the primary first */
    /* After an outcome other than DONE. */
    struct verify_node *culprit; /* NULL: the local agent, or the cluster */
    char why[ERROR_TEXT_BYTES];
};

/* From the status. `left_out` is called for each replica that is not compared, by an operator's choice or for a
 * known cause. TROUBLE: there is no primary, or no replica is left. FAILED: the cluster has none. */
Mha__VerifyOutcome verify_find_nodes(struct verify_nodes *nodes,
                                     void (*left_out)(void *context, const char *node, const char *why),
                                     void *context);
/* Asks those that are `asked`, side by side. TROUBLE of any counts first, then the first that is not DONE. */
Mha__VerifyOutcome verify_ask(struct verify_nodes *nodes, Mha__VerifyQuestion question);
/* The primary alone. Replaces *answer, which the caller frees; the nodes keep their last answers. */
Mha__VerifyOutcome verify_ask_primary(struct verify_nodes *nodes, Mha__VerifyQuestion question,
                                      Mha__VerifyAnswer **answer);
/* By the status of this moment. DONE or TROUBLE. */
Mha__VerifyOutcome verify_is_primary_in_doubt(struct verify_nodes *nodes, bool *out);
/* Puts the node's data in doubt. DONE or TROUBLE. */
Mha__VerifyOutcome verify_mark(struct verify_nodes *nodes, struct verify_node *node, const char *reason);
/* Stores `record` unless it is NULL. Returns the agent's, which the caller frees; NULL: see `why`. */
Mha__VerifyRecord *verify_exchange_record(struct verify_nodes *nodes, const Mha__VerifyRecord *record);
void verify_free_nodes(struct verify_nodes *nodes);

#endif
