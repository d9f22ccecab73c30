/* trouble.h - which trouble of a database counts, as a value: something that comes and goes with every probe
 * is neither reported nor logged each time. Pure: no clock, no I/O.
 *
 * A kind of trouble counts once every probe has shown it for as long as its kind asks for (a source that
 * restarts, a lock that is held for a moment are none), and is over once no probe has shown it for
 * TROUBLE_OVER_US. */
#ifndef MHA_DBWORKER_TROUBLE_H
#define MHA_DBWORKER_TROUBLE_H

#include <stdint.h>

#include "db/adapter.h"
#include "dbworker.pb-c.h"

#define TROUBLE_OVER_US 1000000
#define CHANGE_OVER_US 2000000 /* for a withdrawn replica to change to the standby account */

struct trouble {
    Mha__DbTrouble kind; /* what counts */
    char text[PROBE_TEXT_BYTES];
    uint64_t since_us; /* it counts since then */
    uint64_t seen_us;  /* shown last */
    Mha__DbTrouble candidate;
    uint64_t candidate_us; /* shown by every probe since then */
};

enum trouble_change { TROUBLE_SAME, TROUBLE_BEGINS, TROUBLE_ENDS };

/* What a probe at `now_us` has shown: MHA__DB_TROUBLE__DB_TROUBLE_NONE for nothing. The newest words of what
 * counts are kept. TROUBLE_BEGINS: it, or another kind than before, counts from now on. */
enum trouble_change trouble_probe(struct trouble *trouble, uint64_t now_us, Mha__DbTrouble kind,
                                  const char *text);
void trouble_forget(struct trouble *trouble);

#endif
