/* galera.h - the server's options for engine galera. Pure. */
#ifndef MHA_KUBE_POD_GALERA_H
#define MHA_KUBE_POD_GALERA_H

#include "kube/pod/configure.h"

#define GALERA_PROVIDER_OPTIONS "wsrep_provider_options"
/* The sample's cache would fill a small volume. The user's options follow these, and the last one counts. */
#define GALERA_DEFAULT_OPTIONS "gcache.size=256M"
/* The wsrep_ settings that spec.settings may have. */
#define GALERA_TUNABLE                                                                             \
    GALERA_PROVIDER_OPTIONS " wsrep_auto_increment_control wsrep_log_conflicts wsrep_max_ws_rows " \
                            "wsrep_max_ws_size wsrep_retry_autocommit wsrep_slave_threads "        \
                            "wsrep_sync_wait wsrep_trx_fragment_size wsrep_trx_fragment_unit"

/* ERR_INVALID: one of these provider options could change the quorum, an address or a path. */
enum error_code galera_check_provider_options(const char *options, struct error *err);
/* Puts this pod's values into the sample, which `options` holds. */
void galera_fill_sample(const struct kube_pod *pod, const struct pod_server *server, struct text *options);

#endif
