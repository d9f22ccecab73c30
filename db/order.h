/* order.h - what the policy orders of a database, whichever it is. One type all the way: policy_decide fills
 * it in, dbworker.proto carries it, and an adapter gets it. A value: it owns its texts, and is copied freely.
 */
#ifndef MHA_DB_ORDER_H
#define MHA_DB_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "db/settings.h"
#include "dbworker.pb-c.h"

#define DBWORKER_REQUEST_BYTES_MAX 4096 /* of a packed request of the agent to its dbworker */

#define DB_ORDER_NAMES_MAX 7

/* These values are stored on disk (agent/cluster/received.h): add new ones at the end. */
enum db_op {
    DB_OP_NONE,
    DB_OP_FENCE,
    DB_OP_CLOSE,
    DB_OP_FREEZE,
    DB_OP_DRAIN,
    DB_OP_FOLLOW,
    DB_OP_PROMOTE,
    DB_OP_OPEN,
    DB_OP_SET_COMMIT_RULE,
    DB_OP_SET_ACKNOWLEDGING, /* one node's acknowledgements count in this server, or not */
    DB_OP_GALERA,            /* start or stop a Galera server */
};
#define DB_OPS (DB_OP_GALERA + 1)

#define GALERA_UUID_BYTES 40
#define GALERA_LIST_BYTES 512

/* See GaleraOrder. */
struct galera_order {
    Mha__GaleraAction action;
    char uuid[GALERA_UUID_BYTES];
    uint64_t seqno;
    bool afresh, keep_data;
    unsigned segment;
    char peers[GALERA_LIST_BYTES], donors[GALERA_LIST_BYTES];
};

struct db_order {
    enum db_op op;
    uint64_t epoch;      /* follow, promote, open, set_commit_rule, set_acknowledging; freeze: the term */
    uint32_t acks;       /* promote, set_commit_rule */
    unsigned name_count; /* likewise, for a rule that names its replicas */
    char names[DB_ORDER_NAMES_MAX][DB_NODE_BYTES];
    char node[DB_NODE_BYTES];   /* set_acknowledging: whose; promote: this node */
    bool allowed;               /* set_acknowledging */
    uint64_t timeout_us;        /* close */
    bool spare_backups;         /* close: given up rather than end a session that holds a backup's lock */
    char target[DB_NODE_BYTES]; /* close, of a server that closes by stopping: the next primary; "": it is not
                                   stopped */
    char host[DB_TEXT_BYTES];   /* follow */
    uint32_t port;
    bool standing_by;   /* follow: without acknowledging */
    bool was_chosen;    /* freeze: it is the last primary that was chosen, so it has nothing to apply */
    bool counted_on;    /* follow: what it received is not dropped, even if it cannot be applied */
    bool fetch_again;   /* follow: but for what it received from this source while it stood by */
    bool unsynced;      /* follow: it acknowledges without syncing what it received */
    bool may_be_torn;   /* follow: it has done so, and a power cut may have damaged that */
    const char *reason; /* fence; static, or as long as what the order was made from */
    struct galera_order galera;
};

/* An order as a request, and the parts that the request points to. */
struct db_order_request {
    Mha__DbRequest request;
    union {
        Mha__DbFence fence;
        Mha__DbClose close;
        Mha__DbFreeze freeze;
        Mha__DbDrain drain;
        Mha__DbFollow follow;
        Mha__DbPromote promote;
        Mha__DbOpen open;
        Mha__DbSetCommitRule rule;
        Mha__DbSetAcknowledging acknowledging;
        Mha__GaleraOrder galera;
    } body;
    char *names[DB_ORDER_NAMES_MAX];
};

/* `order` must outlive `out`. Of DB_OP_NONE: a request with no body. */
void db_order_pack(const struct db_order *order, struct db_order_request *out);
/* false: it is no order, or one that lacks what it needs. */
bool db_order_unpack(const Mha__DbRequest *request, struct db_order *out);
bool galera_order_unpack(const Mha__GaleraOrder *message, struct galera_order *out);

#endif
