/* encryption.h - which stage of TLS (kube/tls.h) a cluster is to have next, and what keeps spec.tls from being in
 * effect. Pure.
 *
 * The stage is one of the choices that restart pods, so each step is an update with a trial of its own. */
#ifndef MHA_KUBE_OPERATOR_ENCRYPTION_H
#define MHA_KUBE_OPERATOR_ENCRYPTION_H

#include "kube/operator/cluster.h"
#include "kube/tls.h"

#define KUBE_TLS_ANNOTATION KUBE_GROUP "/tls"   /* on a pod: its stage */
#define ENCRYPTION_DEFAULTS 2                   /* the plan's "defaults" from which TLS is on */
#define ENCRYPTION_EXPIRES "CertificateExpires" /* a reason */

/* The stage at which the steps end. */
enum tls_stage encryption_wanted(const struct cluster *cluster, const json_t *plan);
/* ERR_INVALID: a setting clashes with spec.tls. */
enum error_code encryption_check(const struct cluster *cluster, const json_t *plan, struct error *err);
/* Adds the stage to a plan that has everything else. */
void encryption_choose_stage(const struct cluster *cluster, json_t *plan);
/* Whether any pod has a certificate, or is to get one. */
bool encryption_is_used(const struct cluster *cluster, const json_t *plan);
/* The pod's spec has TLS, but its programs are too old to support it. */
bool encryption_is_ignored(const struct instance *instance);
/* The CAs that the ConfigMap NAME-ca has now; "": none. */
const char *encryption_stored_authorities(const struct cluster *cluster);
/* The first running pod with TLS whose report has not got that mark under "tls.FIELD"; NULL: none. */
const struct instance *encryption_find_behind(const struct cluster *cluster, const char *field,
                                              const json_t *mark);

/* Both return a condition's reason and fill in its message; NULL: there is nothing to say. */
const char *encryption_why_stuck(const struct cluster *cluster,
                                 char message[SENTENCE_BYTES]); /* needs the user */
const char *encryption_why_pending(const struct cluster *cluster, char message[SENTENCE_BYTES]);
/* A sentence about what needs the user some day, and holds nothing up; "": none. */
const char *encryption_warning(const struct cluster *cluster);

#endif
