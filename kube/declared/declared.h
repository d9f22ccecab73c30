/* declared.h - a pod's part in spec.databases, spec.accounts and spec.initSQL. */
#ifndef MHA_KUBE_DECLARED_DECLARED_H
#define MHA_KUBE_DECLARED_DECLARED_H

#include "kube/contract.h"

/* Applies the plan's `declared` once, on the primary, and leaves the result in KUBE_DECLARED_FILE. Returns the exit status. */
int declared_main(void);

/* Runs the plan's `initSQL` in NEW_DATA, if that is for this pod. No client can connect and no other pod has a copy, so the
 * scripts take effect whole or not at all. The group then begins with this pod's data, as after a restore.
 * It waits for the plan's word. After a script has failed, it waits for a correction, and returns ERR_BUSY: make NEW_DATA again. */
enum error_code declared_initialise(const struct kube_pod *pod, struct error *err);

#endif
