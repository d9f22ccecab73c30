/* state.h - when the primary applies what is declared, and what it reports of that. Pure.
 *
 * It does so when it opens and when the plan changes. While anything is declared it also does so every 20 s, which is how
 * it learns of a Secret's new password. */
#ifndef MHA_KUBE_DECLARED_STATE_H
#define MHA_KUBE_DECLARED_STATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "kube/contract.h"

#define DECLARED_DIGEST_BYTES 17
#define DECLARED_TROUBLES_BYTES 900
#define DECLARED_WANTED_FILE \
    KUBE_RUN "/declared.wanted" /* the reporter's declared_digest of the latest plan */

/* Of the plan's `declared`; "": that is empty or missing. */
void declared_digest(const json_t *declared, char out[DECLARED_DIGEST_BYTES]);
void declared_add_trouble(char troubles[DECLARED_TROUBLES_BYTES], const char *trouble);
/* New: KUBE_DECLARED_FILE while a change is applied. It matches no spec, not even one that declares nothing. */
json_t *declared_under_way(void);
/* New: KUBE_DECLARED_FILE after a run. What was in effect still counts after one failure, which may be a switchover's doing. */
json_t *declared_result(const json_t *before, const char *digest, const char *troubles);

/* Zeroed at first. */
struct declared_schedule {
    bool primary;
    char wanted[DECLARED_DIGEST_BYTES];
    uint64_t due_us;
    unsigned failures;
};

/* Whether `mha4rdb-kube declared` is to run now. Not while it runs. */
bool declared_is_due(struct declared_schedule *schedule, bool primary, const char *wanted, uint64_t now_us);
void declared_ended(struct declared_schedule *schedule, bool succeeded, uint64_t now_us);

#endif
