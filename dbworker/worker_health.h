/* worker_health.h - what worker_late.c and worker_health.c share. The other parts call them through worker.h. */
#ifndef MHA_DBWORKER_WORKER_HEALTH_H
#define MHA_DBWORKER_WORKER_HEALTH_H

#include "dbworker/standstill.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

struct worker_health {
    struct timer *timer; /* an answer is late */

    /* the probe */
    uint64_t unanswered_us;             /* since when a query has gone unanswered; 0: none has */
    uint64_t took_us;                   /* the last answer */
    bool probe_writes;                  /* the one under way, or the last */
    struct standstill still;            /* while it is unanswered */
    enum standstill_cause stands_still; /* why it has stalled for standstill_timeout_ms */

    /* the last hang */
    uint64_t hung_us; /* when it was seen to hang last; 0: never */
    Mha__DbTrouble hung_kind;
    uint64_t silent_us; /* how long it has not responded, if that is the only symptom */
    bool answers_again;
    bool blocked;             /* the probe is unanswered, although the server was awake at that time: */
    uint64_t threads_seen_us; /* when its threads were last looked at */
    char hung_text[PROBE_TEXT_BYTES];

    /* the log connection */
    struct task log_task;
    uint64_t log_began_us;      /* when the log was asked last */
    uint64_t log_asked_us;      /* since when the log query has gone unanswered; 0: it has not */
    uint64_t log_grew_us;       /* when its disk last completed I/O while that was so */
    uint64_t waited_us;         /* commits were last seen to wait for an acknowledgement; 0: never */
    enum log_answer log_answer; /* the last one */
    bool log_resends_ack;       /* that task is not a query now: it acknowledges again to its source */
    bool ack_resent;            /* since the receiver began */
    uint64_t last_acknowledgements_sent; /* as the last probe has shown them */
    char last_relay_log[128];
    enum log_answer log_job_answer; /* the job's results */
    enum error_code log_code;
    struct error log_error;

    /* the diagnosis connection */
    struct task diagnose_task;
    uint64_t diagnosis_began_us;
    uint64_t diagnosed_us; /* when its last answer was asked for; 0: none */
    struct diagnosis diagnosis;
    enum error_code diagnose_code; /* the job's results */
    struct diagnosis diagnosis_found;
};

#endif
