/* certificates.h - which certificate a cluster's pods get, and which CAs they trust. Pure, but for new keys.
 *
 * The pods never see the user's Secret, only a copy that has passed the checks here, so a bad renewal reaches none.
 * The kubelets bring that copy minutes apart. So a new CA is trusted first, its certificate follows once all pods
 * report that and the ConfigMap has it, and the old CA goes once they all present the new certificate. */
#ifndef MHA_KUBE_OPERATOR_CERTIFICATES_H
#define MHA_KUBE_OPERATOR_CERTIFICATES_H

#include <time.h>

#include "kube/operator/cluster.h"

/* The data of Secrets, decoded. */
struct certificates {
    json_t *authority; /* NAME-mha4rdb-ca: {certificate, key}, or {} */
    json_t *served;    /* NAME-mha4rdb-tls (kube/tls.h), or {}. It has `names` if we issued its certificate */
    const json_t *given;   /* that of spec.tls.secretName; NULL: it does not exist */
    const char *published; /* the CAs in the ConfigMap NAME-ca; "": none */
    const char *domain;    /* Kubernetes', such as "cluster.local"; "": not known */
};

/* Changes `authority` and `served` as is due; they must be stored in that order. Returns a new object for
 * cluster->memory's "tls", with those of these fields that apply:
 *   certificate, trusted   the marks (kube/tls.h) of what `served` has
 *   published              the CAs for applications
 *   waits                  another certificate follows once the pods and the ConfigMap have `trusted`
 *   warning                the user's certificate should be renewed, but there is still time
 *   trouble                {reason, message} */
json_t *certificates_renew(const struct cluster *cluster, const struct certificates *all, time_t now);

#endif
