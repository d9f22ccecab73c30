/* job_worker.h - one worker of `mhactl job work`: its side of beanstalkd's protocol, and how long it may rely on
 * its reservation. Pure.
 *
 * It holds one job at a time on a connection of its own, so it never meets DEADLINE_SOON. The caller gives it what
 * happens, then sends `output`, prints `note`, and brings the connection and the command into line with `phase`. */
#ifndef MHA_CLIENT_CTL_JOB_WORKER_H
#define MHA_CLIENT_CTL_JOB_WORKER_H

#include "common/base/text.h"

/* The queue releases the jobs of a host that has died sooner than any time to run says. So a reservation counts for
 * no longer than this after the last touch that was answered. */
#define WORKER_SILENCE_S 12
#define WORKER_TOUCH_S 3
#define WORKER_WAIT_S 30  /* of one reserve; each costs the members a write */
#define WORKER_LINGER_S 1 /* for its reply, after a stop */
#define WORKER_DELAY_S_MAX 3600
#define WORKER_PAYLOAD_BYTES_MAX (1024 * 1024)

struct worker_rules {
    const char *tube;
    uint32_t tries;
    uint32_t delay_s; /* after the first failure; it doubles with each */
    bool until_empty;
};

enum worker_phase {
    WORKER_OFFLINE, /* it has no connection, and no command may run; `trouble` says why, unless it is new */
    WORKER_WATCHING,
    WORKER_IGNORING,
    WORKER_RESERVING,
    WORKER_CONFIRMING, /* the first touch, which tells from when the reservation counts */
    WORKER_ASKING,     /* for the job's time to run and its failures */
    WORKER_RUNNING,    /* the command is to run, until `due_us` at most */
    WORKER_SETTLING,
    WORKER_DONE,
};

/* Zeroed at first, but for `rules`. */
struct job_worker {
    const struct worker_rules *rules;
    enum worker_phase phase;
    struct text output; /* the caller clears it, ... */
    char note[256];     /* ... and this line for a person */
    char trouble[128];
    bool admitted;   /* the queue has answered on this connection */
    uint64_t due_us; /* the connection is given up then */

    uint64_t job; /* 0: none */
    struct text payload;
    uint32_t attempt; /* from 1 */

    struct text input;
    uint32_t priority, ttr_s;
    uint64_t touched_us; /* when the last touch was sent */
    bool touching;       /* its reply is still to come */
    bool stopping;
    char outcome[96]; /* of a command that has failed; "": it succeeded */
};

/* Each time that a connection is begun. */
void job_worker_begin(struct job_worker *worker, uint64_t now_us);
void job_worker_receive(struct job_worker *worker, uint64_t now_us, const char *bytes, size_t size);
void job_worker_lose(struct job_worker *worker, const char *why);
/* `failure`: such as "ended with exit status 2"; NULL: it succeeded. Without effect unless it is WORKER_RUNNING. */
void job_worker_finish(struct job_worker *worker, uint64_t now_us, const char *failure);
/* It asks for no further job. */
void job_worker_stop(struct job_worker *worker, uint64_t now_us);
/* After each of the above, and at the time that it returns; 0: none. */
uint64_t job_worker_step(struct job_worker *worker, uint64_t now_us);
void job_worker_free(struct job_worker *worker);

#endif
