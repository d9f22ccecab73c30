/* certificate.h - a pod's copies of its certificate and its CAs (kube/tls.h). */
#ifndef MHA_KUBE_POD_CERTIFICATE_H
#define MHA_KUBE_POD_CERTIFICATE_H

#include "kube/contract.h"

/* Before any server runs. It does nothing without TLS. ERR_REFUSED: there is no certificate. ERR_IO. */
enum error_code certificate_prepare(const struct kube_pod *pod, struct error *err);
/* The command `certificate`, which keeps them current and has the running server load them. */
int certificate_main(void);

#endif
