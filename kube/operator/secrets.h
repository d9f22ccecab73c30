/* secrets.h - generates passwords and keys, once. */
#ifndef MHA_KUBE_OPERATOR_SECRETS_H
#define MHA_KUBE_OPERATOR_SECRETS_H

#include "kube/contract.h"

/* Of the empty values in the rendered `secret`, drops those that `existing` (may be NULL) has, and generates the
 * others. A Secret that the user made keeps all its values but the Service's host and port.
 * ERR_REFUSED: the volumes are `in_use`, and would not accept new ones. ERR_IO. */
enum error_code secrets_complete(json_t *secret, const json_t *existing, bool in_use, struct error *err);

#endif
