/* steps.h - from what is declared and what the server has, to the SQL that is due. Pure.
 *
 * An item's row is in the ledger (dialect.h) before the item is made, and until it has been taken back, so the steps may
 * stop anywhere. None drops a database, an extension, an account or anything that an account owns. */
#ifndef MHA_KUBE_DECLARED_STEPS_H
#define MHA_KUBE_DECLARED_STEPS_H

#include <jansson.h>

struct declarations {
    const json_t *spec;     /* the pod's */
    const json_t *declared; /* the plan's (contract.h) */
    /* {ACCOUNT: {password}}; an account that is not there keeps its password, or stays locked */
    const json_t *passwords;
    const char *unknown; /* a random password that nobody knows */
};

/* A new array of {what, sql, database?, secret?}, in order; one may fail without harm to the others. `rows` is the survey.
 * `what` completes "cannot". The SQL needs dialect_begin before it, and may contain `secret`. A step with a `database`
 * runs inside that one. It is always due, and writes only what is missing. {what, refusal} must not be done, and says why. */
json_t *declared_steps(const struct declarations *input, const json_t *rows);

#endif
