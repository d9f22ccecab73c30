/* tls.h - what the operator and its pods agree on about TLS. It is part of contract.h.
 *
 * The spec's "tlsStage" is how far a pod goes, and the plan's how far the next pods will. Pods of neighbouring
 * stages work together, so a running cluster passes through each of them. Off is written as no field.
 *
 * The Secret NAME-mha4rdb-tls has these files for KUBE_TLS_INPUT:
 *   server   the certificate, its whole chain, and its key; the same for all pods
 *   trusted  the CAs by which the pods verify each other
 *   hold     present while some pod does not trust `server` yet: a pod keeps its certificate until that is urgent
 *
 * A report's "tls" is missing if the pod's programs know nothing of this. Otherwise it may have:
 *   certificate, trusted   kube_tls_certificate_mark() and kube_tls_trust_mark() of what the pod has taken over
 *   failure                why its running server has not loaded them
 *   keyKind                for the pod itself: that of all certificates that its server has had; -1: they differ */
#ifndef MHA_KUBE_TLS_H
#define MHA_KUBE_TLS_H

#include <time.h>

#include "common/net/x509.h"
#include "kube/contract.h"

#define KUBE_TLS_STAGE "tlsStage"
#define KUBE_TLS_INPUT KUBE_INPUT "/tls"
#define KUBE_TLS_REPORT_FILE KUBE_RUN "/tls.json"
#define KUBE_TLS_PLAN_FILE KUBE_RUN "/tls.stage" /* the plan's stage, sooner than the kubelet brings it */
#define KUBE_TLS_PEM_BYTES 65536
#define KUBE_TLS_URGENT_S 600

enum tls_stage {
    TLS_OFF,
    TLS_OFFERED,  /* the server has the certificate, and is dialled by its name */
    TLS_VERIFIED, /* the pod demands TLS of the other servers, and verifies them */
    TLS_REQUIRED, /* the server refuses clients without TLS */
};

/* Pure. An unknown name means off, whose own name is "". */
enum tls_stage kube_tls_stage(const char *name);
const char *kube_tls_stage_name(enum tls_stage stage);
/* Pure. That of a pod's spec, or of a plan. */
enum tls_stage kube_tls_stage_in(const json_t *document);
/* Pure. Whether spec.settings turns require_secure_transport on. */
bool kube_tls_is_required_by_settings(const json_t *spec);
/* Pure. The first of spec.settings that we set ourselves with TLS; NULL: none. */
const char *kube_tls_clashing_setting(const json_t *spec);

/* Pure. New strings that tell PEM texts apart, and say nothing of a key. The first is NULL without a certificate. */
json_t *kube_tls_certificate_mark(const char *server);
json_t *kube_tls_trust_mark(const char *trusted);
/* Pure. Whether it has a certificate, and the key to that. */
bool kube_tls_is_whole(const char *server);
/* Pure. The certificate in the chain that ends first; zeroed without any. */
struct x509_facts kube_tls_first_end(const char *pem);
/* Pure. Whether there is no certificate, or its chain ends so soon that a new one must wait for nobody. */
bool kube_tls_is_urgent(const char *server, time_t now);

/* New: this pod's "tls". */
json_t *kube_tls_report(void);
/* Writes KUBE_TLS_PLAN_FILE. `plan` may be NULL. */
void kube_tls_note_plan(const json_t *plan);

#endif
