/* certificate_store.h - reads and writes the Secrets of certificates.h. */
#ifndef MHA_KUBE_OPERATOR_CERTIFICATE_STORE_H
#define MHA_KUBE_OPERATOR_CERTIFICATE_STORE_H

#include "kube/api/client.h"
#include "kube/operator/cluster.h"

#define CERTIFICATE_AUTHORITY_SUFFIX "-mha4rdb-ca"
#define CERTIFICATE_SERVED_SUFFIX "-mha4rdb-tls"

/* Once in each turn, before the objects are rendered. It leaves the state in cluster->memory, and asks the API
 * server only if something has changed or some time has passed: the user's Secret has no label to be watched by.
 * ERR_REFUSED: a new cluster has no certificate, so its pods must wait. */
enum error_code certificate_store_update(struct api_client *api, const struct cluster *cluster,
                                         const json_t *plan, struct error *err);

#endif
