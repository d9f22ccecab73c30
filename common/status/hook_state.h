/* hook_state.h - what mha4rdb-hooks remembers: the last events passed to its node's hooks, and how often they
 * ran.
 *
 * One line in a file that everybody on the host may read: the next start goes on from it, and mha4rdb-gate
 * shows the counts as metrics. */
#ifndef MHA_STATUS_HOOK_STATE_H
#define MHA_STATUS_HOOK_STATE_H

#include <stdbool.h>
#include <stdint.h>

#define HOOK_STATE_FILE "/var/lib/mha4rdb-hooks/state"

enum hook_kind {
    HOOK_NONE,
    HOOK_BEFORE_SWITCHOVER,
    HOOK_FAILOVER_BEGUN,
    HOOK_PROMOTED,
    HOOK_DEMOTED,
    HOOK_FENCED,
    HOOK_FAILOVER_FAILED,
};
#define HOOK_KINDS (HOOK_FAILOVER_FAILED + 1)

/* As in hooks.conf; "" for HOOK_NONE. */
extern const char *const hook_names[HOOK_KINDS];

/* Epochs are those of a primary; 0: none. */
struct hook_told {
    uint64_t member;     /* this node's id; 0: nothing is known, as at the very first start */
    enum hook_kind role; /* HOOK_PROMOTED, HOOK_DEMOTED or HOOK_FENCED; HOOK_NONE: one is reported in part */
    uint64_t epoch;      /* at which it had that role */
    uint64_t begun;      /* the last primary whose failover was announced to the hooks */
    uint64_t failed;     /* ... to find no successor */
    uint64_t count;      /* of all events passed */
};

struct hook_counts {
    uint64_t runs[HOOK_KINDS], failures[HOOK_KINDS];
};

struct hook_state {
    struct hook_told told;
    struct hook_counts counts;
};

/* It is on the disk then: a primary is most likely to be demoted when it has lost its power. false: errno
 * says why. */
bool hook_state_write(const char *path, const struct hook_state *state);
/* All zero where there is none. false then. */
bool hook_state_read(const char *path, struct hook_state *out);

#endif
