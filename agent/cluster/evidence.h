/* evidence.h - what this node has seen that casts doubt on a copy of the data (doubt.h).
 *
 * It comes from a probe (DbObservation.doubt), from a finding of the server's check, from `mhactl verify`,
 * or from a breach of the commit rule that ended with another node's promotion. The node claims it in its
 * reports until the replicated state has it, and for as long as the probes or the last check still show it.
 *
 * Pure. The agent keeps the note in a synced file, so that neither its restart nor a cluster that cannot
 * commit anything yet loses the evidence. */
#ifndef MHA_CLUSTER_EVIDENCE_H
#define MHA_CLUSTER_EVIDENCE_H

#include "agent/cluster/verify.h"

#define EVIDENCE_TEXT_BYTES (VERIFY_POSITION_BYTES + DOUBT_REASON_BYTES + 64)

/* By what is at stake; the greater replaces the lesser. */
enum evidence_scope {
    EVIDENCE_NONE,
    EVIDENCE_OWN,       /* this node's data may be wrong */
    EVIDENCE_REPLICAS,  /* as the primary, it has acknowledged writes that it did not send */
    EVIDENCE_ONLY_COPY, /* it may have acknowledged writes that the primary lacks */
};

/* Zeroed at first. */
struct evidence {
    enum evidence_scope scope; /* of the note that is not in the replicated state yet */
    uint64_t epoch;            /* Doubt.epoch */
    char reason[DOUBT_REASON_BYTES];
    uint64_t breach_epoch;                       /* NodeReport.breach_epoch */
    char breach_position[VERIFY_POSITION_BYTES]; /* the end of the own log, as last seen during the breach */
    enum evidence_scope found; /* by the last check of this start of the server; not in the file */
    char found_reason[DOUBT_REASON_BYTES];
    bool unwritten; /* it differs from the file; the edge resets this */
    Mha__DoubtClaim claim;
};

/* After each decision. `breached`: policy_tracker's. */
void evidence_update(struct evidence *evidence, const struct policy_input *input, bool breached);
/* With the result of each check of the own server. */
void evidence_take_check(struct evidence *evidence, const struct policy_input *input,
                         Mha__Finding *const *findings, size_t count);
/* `mhactl verify` has found that the own data differs from the primary's. */
void evidence_take_difference(struct evidence *evidence, const struct policy_input *input,
                              const char *reason);
/* The own data was replaced. */
void evidence_forget(struct evidence *evidence);
/* For NodeReport.doubt; it points into `evidence` or `db`, which may be NULL. NULL: nothing is claimed. */
Mha__DoubtClaim *evidence_claim(struct evidence *evidence, const Mha__DbObservation *db);

/* "" if there is nothing to keep. */
void evidence_write(const struct evidence *evidence, char text[EVIDENCE_TEXT_BYTES]);
/* A note that cannot be read is evidence itself. */
void evidence_read(const char *text, struct evidence *evidence);

#endif
