/* runner.h - which tasks this host runs, and for how long it may. On the leader it also fires the schedules.
 * Pure.
 *
 * It acts on the replicated state, never on replies. A claim or a renewal carries the time of this host's clock
 * at which it was asked for, and the queue keeps that. So the state says until when a task may run here, however
 * late it arrives: the queue's own lease began later, and is longer (queue/leases.c). */
#ifndef MHA_JOBS_RUN_RUNNER_H
#define MHA_JOBS_RUN_RUNNER_H

#include "jobs/member.h"

#define RUNNER_SLOTS 16 /* tasks at once on one host */

/* What the agent of this host says. */
struct runner_facts {
    const char *node;
    char **hosts; /* the database hosts, as last known */
    size_t host_count;
    const char *primary; /* that serves now; "": none, or it is not known */
    bool is_replica;     /* this host has one that replicates and is not in maintenance */
};

/* None of them may call this header. */
struct runner_callbacks {
    /* To the member. runner_answered or runner_session_lost follows. */
    void (*submit)(void *context, const Mha__JobStep *step);
    /* Whatever becomes of this process, the task's must be gone by `until_us`. runner_ended follows, unless it
     * could not be started. */
    enum error_code (*launch)(void *context, unsigned slot, const struct job *task, uint64_t until_us,
                              struct error *err);
    void (*extend)(void *context, unsigned slot, uint64_t until_us);
    void (*stop)(void *context, unsigned slot);
    /* Its first instant after `after_ms`; 0: this host cannot tell. */
    uint64_t (*next_instant)(void *context, const Mha__Schedule *schedule, uint64_t after_ms);
};

struct runner;

/* `id` is random: no two starts may have the same. */
struct runner *runner_new(uint64_t id, uint32_t lease_ms, const struct runner_callbacks *callbacks,
                          void *context);
void runner_free(struct runner *runner); /* NULL is allowed */

/* After any change, and several times a second. `leads`: this member is the leader, and `time` has the
 * queue's wall clock. */
void runner_step(struct runner *runner, const struct queue *queue, const struct runner_facts *facts,
                 bool leads, struct member_time time);
void runner_answered(struct runner *runner);
void runner_session_lost(struct runner *runner);
/* `ending` is copied. NULL: it is not known whether its processes are gone, so its lease is left to run out. */
void runner_ended(struct runner *runner, unsigned slot, const Mha__JobEnding *ending);

/* From now on it stops its tasks, and takes no more. */
void runner_wind_down(struct runner *runner);
bool runner_is_idle(const struct runner *runner);

/* What a ready task waits for, for a person. */
void runner_explain(const struct queue *queue, const struct job *task, const struct runner_facts *facts,
                    char *text, size_t size);

#endif
