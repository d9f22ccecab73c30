/* verdict.h - what one condition is to say. Pure. */
#ifndef MHA_KUBE_OPERATOR_VERDICT_H
#define MHA_KUBE_OPERATOR_VERDICT_H

#include "kube/operator/cluster.h"

struct verdict {
    const char *status, *reason;
    char message[SENTENCE_BYTES];
    bool needs_user; /* it will not pass by itself */
};

struct verdict verdict_of(const char *status, const char *reason, const char *message);
/* False, and `needs_user`. */
struct verdict verdict_for_user(const char *reason, const char *message);

#endif
