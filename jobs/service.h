/* service.h - mha4rdb-jobs on its event loop: the Raft group, this host's member of the queue, and the port. */
#ifndef MHA_JOBS_SERVICE_H
#define MHA_JOBS_SERVICE_H

#include "jobs/settings.h"

/* Until SIGTERM, SIGINT or a failure, which it logs. Returns the exit status. */
int jobs_service_run(const struct jobs_settings *settings);

#endif
