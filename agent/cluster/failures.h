/* failures.h - which of the agent's own operations keeps failing, for NodeReport.failing. Pure: no clock, no
 * I/O.
 *
 * One failure is nothing unusual while servers come and go. An operation keeps failing once it has failed
 * again FAILURES_LASTING_US after the first time, without a success in between. That ends with its next
 * success, or when it has not been tried for FAILURES_FORGOTTEN_US: then it is no longer wanted. */
#ifndef MHA_CLUSTER_FAILURES_H
#define MHA_CLUSTER_FAILURES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"

#define FAILURES_LASTING_US 3000000u
#define FAILURES_FORGOTTEN_US 15000000u

/* The failures of one kind of operation. Zeroed: it has not failed. */
struct failures {
    uint64_t first_us, last_us; /* failures */
    uint64_t tried_us;          /* it was last seen under way */
    char text[ERROR_TEXT_BYTES];
};

/* `what` has ended; `error` NULL: well. */
void failures_note(struct failures *failures, uint64_t now_us, const char *what, const char *error);
/* "`what` keeps failing: `error`", or NULL. `running`: it is being tried now, which may take long; to be
 * asked at least once a second. */
const char *failures_text(struct failures *failures, uint64_t now_us, bool running);

#endif
