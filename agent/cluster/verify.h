/* verify.h - a promotion is verified before its server is opened (design, section 5).
 *
 * The promotion rule counts on the position that the new primary had applied when it was proposed. Between
 * then and the opening the server is asked to end its replication, and may restart. Whatever makes it hold
 * less afterwards, or continue on another history, it must stay closed. So that position is noted before the
 * proposal, and every later observation is compared with it until the server has been seen open.
 *
 * Pure; the agent keeps the note in a file, so that it outlives the agent. */
#ifndef MHA_CLUSTER_VERIFY_H
#define MHA_CLUSTER_VERIFY_H

#include "agent/cluster/policy.h"

#define VERIFY_POSITION_BYTES 16384
#define VERIFY_TEXT_BYTES (VERIFY_POSITION_BYTES + 64)

struct verify_note {
    uint64_t epoch;            /* of the promotion; 0: nothing is to be verified */
    uint64_t numbers_since_us; /* DbObservation's: which history the position is of */
    char position[VERIFY_POSITION_BYTES];
};

/* After each decision; `proposed` is the command that is about to be proposed, or NULL. true: the note has
 * changed, and is to be written before that. */
bool verify_update(struct verify_note *note, const struct policy_input *input,
                   const struct cluster_command *proposed);
/* For NodeReport.shortfall: the noted position if node `self` is the primary by that promotion and its server
 * has not applied all of it, else "". `db` may be NULL. */
const char *verify_shortfall(const struct verify_note *note, const struct cluster_state *state, uint64_t self,
                             const Mha__DbObservation *db);

void verify_write(const struct verify_note *note, char text[VERIFY_TEXT_BYTES]);
/* Any other text leaves an empty note. */
void verify_read(const char *text, struct verify_note *note);

/* A MariaDB replica may have skipped a transaction (DbObservation.own_passed) unless the primary has those
 * GTIDs too. The answer is remembered, as a primary that has died reports no position. */
struct verify_skip {
    char gtids[VERIFY_POSITION_BYTES];
    enum { SKIP_UNKNOWN, SKIP_CLEARED, SKIP_SUSPECTED } verdict;
};

/* Before each decision. */
void verify_skip_update(struct verify_skip *skip, const struct policy_input *input);
/* For NodeReport.skipped. */
const char *verify_skipped(const struct verify_skip *skip);

#endif
