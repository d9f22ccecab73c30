/* secrets.h - generates the passwords and keys that the Secrets lack. */
#ifndef MHA_KUBE_OPERATOR_SECRETS_H
#define MHA_KUBE_OPERATOR_SECRETS_H

#include "kube/operator/cluster.h"

/* Once in each turn. Keeps the values of NAME-mha4rdb in cluster->memory, in case that Secret is deleted. */
void secrets_remember(const struct cluster *cluster);
/* Whether `wanted` is NAME-mha4rdb, and a key has been removed from `existing`. */
bool secrets_lack_value(const json_t *existing, const json_t *wanted);

/* Of the empty values in the rendered `secret`, drops those that `existing` (may be NULL) has, and generates the
 * others. A deleted Secret, or its backup.key, gets the remembered values instead. A Secret that the user made keeps
 * all its values but the Service's host and port.
 * ERR_REFUSED: the pods would not accept a new value, or have the last copies of backup.key. ERR_IO. */
enum error_code secrets_complete(const struct cluster *cluster, json_t *secret, const json_t *existing,
                                 struct error *err);

/* From base64, as far as it fits. Returns the length. */
size_t secrets_decode(const json_t *secret, const char *key, char out[KUBE_SECRET_BYTES]);

#endif
