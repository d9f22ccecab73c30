/* jobs.h - the verbs and limits of jobs (proto/jobs_control.proto), for mhactl, the agent, the gate and
 * mha4rdb-jobs alike. All members must agree on them. Pure. */
#ifndef MHA_STATUS_JOBS_H
#define MHA_STATUS_JOBS_H

#include <stdbool.h>

#include "jobs_control.pb-c.h"

#define JOBS_FILE_NAME "jobs.conf"   /* beside agent.conf, if jobs are on */
#define JOBS_SOCKET_NAME "jobs.sock" /* beside the agent's control socket */

#define JOBS_REQUEST_BYTES_MAX 63000 /* as mhactl sends it; it fits into one entry of the log */
#define JOBS_PAYLOAD_BYTES_MAX 60000
#define JOBS_KEY_BYTES_MAX 200
#define JOBS_TUBE_BYTES_MAX 200
#define JOBS_NAME_BYTES_MAX 63   /* of a schedule or a script */
#define JOBS_ARGS_BYTES_MAX 2000 /* all of a job's together, each with one more */
#define JOBS_TRIES_MAX 1000
#define JOBS_TIMEOUT_S_MAX (7 * 86400)
#define JOBS_UPLOAD_ORDERS_MAX 100000
#define JOBS_UPLOAD_BYTES_MAX (32 * 1024 * 1024)
#define JOBS_WITH_VERB_MAX 1000 /* open at once */
#define JOBS_SCHEDULES_MAX 64
#define JOBS_OUTPUT_BYTES 4096
#define JOBS_LIST_MAX 200
#define JOBS_ECHOED_MAX 8
#define JOBS_PRIORITY 1024 /* mhactl's default */
#define JOBS_PRIMARY_FIRST "primary-first"

#define JOBS_LATENCY_MS 10, 100, 1000, 10000, 60000, 600000, 3600000
#define JOBS_LATENCY_BUCKETS 8

enum jobs_verb {
    JOBS_FOR_WORKER,
    JOBS_SCRIPT,
    JOBS_SWITCHOVER,
    JOBS_RESTART,
    JOBS_BACKUP,
    JOBS_VERIFY,
    JOBS_PRUNE,
    JOBS_COMPARE, /* `mhactl verify`; the job "verify" is that of backups */
    JOBS_VERBS
};

struct jobs_verb_rules {
    const char *name;
    const char *on; /* by default */
    unsigned tries, timeout_s;
    bool for_admin; /* otherwise an operator may order it */
    /* It interrupts clients. So it chooses its own host, never runs beside another such job, and never starts
     * long after it was due. */
    bool disruptive;
    bool needs_database;
};

extern const struct jobs_verb_rules jobs_verbs[JOBS_VERBS];

bool jobs_tube_is_valid(const char *name);
/* JOBS_VERBS: there is no such verb. */
enum jobs_verb jobs_verb_of(const char *name);
static inline bool jobs_request_only_reads(const Mha__JobsRequest *request)
{
    return (unsigned)request->action <= MHA__JOBS_ACTION__JOBS_SCHEDULES;
}

#endif
