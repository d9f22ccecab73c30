/* declarations.h - the operator's part in spec.databases, spec.accounts and spec.initSQL. Pure.
 *
 * It passes them on in the plan, and lets the pods read the Secrets and the ConfigMap that they name. It reads none of those. */
#ifndef MHA_KUBE_OPERATOR_DECLARATIONS_H
#define MHA_KUBE_OPERATOR_DECLARATIONS_H

#include "kube/operator/verdict.h"

/* Adds `declared` and `initSQL` (contract.h) to a new plan. */
void declarations_plan(const struct cluster *cluster, json_t *plan);
/* Gives `spec` the databases and accounts of the stored plan, if there is one. */
void declarations_keep_planned(const struct cluster *cluster, json_t *spec);
/* ERR_INVALID: the plan's `initSQL` would reach only one pod. */
enum error_code declarations_check(const struct cluster *cluster, const json_t *plan, struct error *err);
/* New: the names of all Secrets with passwords. NULL: there are none. */
json_t *declarations_secret_names(const json_t *plan);
/* A new array of {secret, username, database?}, for the accounts whose passwords are to be generated. */
json_t *declarations_generated(const struct cluster *cluster);
/* Why UpToDate is false; without a status: it is not for them. `settled`: nothing else is under way. */
struct verdict declarations_judge(const struct cluster *cluster, bool settled);

#endif
