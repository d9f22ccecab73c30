/* job_crew.h - the workers of `mhactl job work` on an event loop: their connections, commands and signals. */
#ifndef MHA_CLIENT_CTL_JOB_CREW_H
#define MHA_CLIENT_CTL_JOB_CREW_H

#include <openssl/ssl.h>

#include "client/ctl/client_config.h"
#include "client/ctl/ctl.h"
#include "client/ctl/job_worker.h"

#define CREW_WORKERS_MAX 256
#define CREW_PLACES_MAX 8

struct crew_order {
    struct worker_rules rules;
    unsigned workers;
    const char *const *argv;
    unsigned place_count;
    struct client_place places[CREW_PLACES_MAX]; /* of one cluster; tried in turn */
    SSL_CTX *tls;                                /* NULL: none */
};

/* Until a signal has ended it, or the tube is empty if that was asked for. All that it says goes to ctl->err.
 * CTL_UNREACHABLE: no worker got through within the timeout; after one has, they try for ever. */
enum ctl_exit job_crew_run(const struct ctl *ctl, const struct crew_order *order);

#endif
