/* tries.h - the cluster's promises, each of which is tried all the time, as a user would. Pure.
 *
 * A promise is broken if its try keeps failing or is overdue, whatever the cause: what is known of the cause only
 * names it. Whoever makes a try keeps a try_record, and lists it whenever the agent is asked for its part of a
 * check (agent/api/tries/report.h). The agent that gathers these lists makes a finding of each broken promise, so
 * all of them reach HEALTH, `status --redundant`, the metrics, the page and the operator as other faults do.
 * docs/monitoring.md has the same table. */
#ifndef MHA_STATUS_TRIES_H
#define MHA_STATUS_TRIES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/status/finding.h"
#include "control.pb-c.h"

/* What a broken promise costs. */
enum try_stake {
    TRY_STAKE_WRITES,   /* clients cannot write now */
    TRY_STAKE_TAKEOVER, /* the member that it is about is no safe successor */
    TRY_STAKE_OTHER,    /* neither: restarts and updates, which may be the cure, need not wait for it */
};

/* name        goes into the status and the metrics, so it stays as it is
 * interval_s  from one try to the next, unless a setting says otherwise (try_record.interval_us)
 * patience_s  for so long it may keep failing, as it does while an address moves
 * late_s      so long after the interval, one that has not passed is overdue */
/* clang-format off */
#define TRIES(ROW) \
    /*  id        name        promise                        interval_s patience_s late_s stake     finding */ \
    ROW(WRITE,    "write",    "clients can write",           5,         10,        20,    WRITES,   CANNOT_WRITE) \
    ROW(READ,     "read",     "readers are served",          5,         10,        20,    OTHER,    CANNOT_READ) \
    ROW(TAKEOVER, "takeover", "a replica can take over",     20,        0,         25,    TAKEOVER, CANNOT_TAKE_OVER) \
    ROW(VERIFY,   "verify",   "the copies are equal",        0,         0,         86400, OTHER,    COPIES_UNVERIFIED) \
    ROW(RESTORE,  "restore",  "a backup restores",           0,         0,         86400, OTHER,    CANNOT_RESTORE) \
    ROW(JOB,      "job",      "jobs are accepted and run",   10,        10,        20,    OTHER,    CANNOT_RUN_JOBS)
/* clang-format on */

#define TRY_ID(id, ...) TRY_##id,
enum try_id { TRIES(TRY_ID) TRY_COUNT };
#undef TRY_ID

uint64_t try_interval_us(enum try_id what); /* the table's; 0: it is made only on request */
/* Of the promise that a finding says is broken. Any other finding: TRY_STAKE_TAKEOVER. */
enum try_stake try_stake_of(const char *finding_name);
/* "clients can write"; for a name that only a newer program knows, that name. */
const char *try_promise_of(const Mha__TryResult *result);

/* ---- making tries ---- */

#define TRY_TEXT_BYTES 512

/* Zeroed at first. Instants are those of clock_now_us. */
struct try_record {
    uint64_t interval_us;      /* the owner may set it; 0: the table's */
    uint64_t due_since_us;     /* 0: the promise is not made now */
    uint64_t passed_us;        /* 0: not since it became due */
    uint64_t failing_since_us; /* 0: the last one passed, or none has ended */
    char failure[TRY_TEXT_BYTES], remedy[REMEDY_BYTES];
};

/* Whether the promise is made now: no write is promised during a failover, for instance. Call it at every step.
 * While it is not, all but the interval is forgotten and nothing is listed. */
void try_set_due(struct try_record *record, bool due, uint64_t now_us);
void try_pass(struct try_record *record, uint64_t now_us);
/* `failure` is what was seen, as the tool or the server put it; secrets are hidden in it (secret.h).
 * `remedy`: as for finding_add; NO_REMEDY: the cause has no name. */
void try_fail(struct try_record *record, uint64_t now_us, const char *remedy, const char *failure, ...)
    __attribute__((format(printf, 4, 5)));

/* ---- lists of results ---- */

/* Zeroed at first. It grows, and owns copies; `items` and `count` can go into a reply as they are. */
struct tries {
    Mha__TryResult **items;
    size_t count;
    bool incomplete; /* no memory: something was left out */
};

struct tried {
    enum try_id what;
    const char *node;    /* the member whose promise it is; NULL or "": the primary */
    const char *subject; /* which of several: an address, say; NULL: there is only one */
    const char
        *outcome;   /* a word for how far the last try that passed went: "restored", "read"; may be NULL */
    const char *by; /* the member that made the last one; NULL or "": the one that lists it */
};

/* TRIED(TRY_WRITE, .subject = address) */
#define TRIED(...) (&(const struct tried){.what = __VA_ARGS__})

/* Nothing, unless the record is due. */
void tries_add(struct tries *list, const struct tried *tried, const struct try_record *record,
               uint64_t now_us);
/* For a try whose history is kept elsewhere: a result with its names and the table's interval. The caller sets the
 * rest, and gives it to tries_take. It points into `tried`. */
Mha__TryResult try_result_of(const struct tried *tried);
/* A copy; one that does not say who made it was made by `tried_by`, which may be "". */
void tries_take(struct tries *list, const char *tried_by, const Mha__TryResult *result);
void tries_free(struct tries *list); /* it can be used again */

/* ---- judging ---- */

enum try_state {
    TRY_STATE_PENDING, /* none has passed yet, and it is too early to say more */
    TRY_STATE_PASSED,
    TRY_STATE_FAILED,
    TRY_STATE_OVERDUE
};

/* One that only a newer program knows has failed at once, and is never overdue. */
enum try_state try_judge(const Mha__TryResult *result);
const char *try_state_name(enum try_state state); /* "pending", "passed", "failed" or "overdue" */
bool try_is_broken(const Mha__TryResult *result); /* failed or overdue */
/* Among the members' results for that promise. NULL: nobody tries it now. */
const Mha__TryResult *tries_find_worst(const Mha__StatusReply *status, enum try_id what);
#define TRY_WORDS_BYTES 48
/* "3 s ago", "2 days ago (read)", "not yet", "failed" or "overdue" */
void try_describe(const Mha__TryResult *result, char text[TRY_WORDS_BYTES]);
/* A fatal finding for each broken promise; of several members that say the same, the first is quoted. */
void tries_find_broken(const struct tries *list, struct findings *out);

#endif
