/* What the cluster keeps in a server, repaired without a request: the epoch record and the notes on its GTIDs
 * after a dump has replaced them, and each member's replication account, long before a failure calls for it.
 * When a member leaves, its account or slot is dropped. A new primary resumes the former one's events.
 *
 * The record and the events are logged, so they have a connection of their own, and nobody waits for them. The
 * others are not logged, and have to get past super_read_only: they borrow the ops connection between two
 * operations. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

/* A dump that is being loaded is through with our tables by then. */
#define SETTLE_US 3000000
#define AGAIN_US 500000
#define FAILED_AGAIN_US 5000000
/* How long an operation waits for the ops connection of a closed server; a lock is waited for half as
 * long. */
#define BORROW_US 2000000

enum upkeep_job {
    UPKEEP_RECORD,
    UPKEEP_NOTES,
    UPKEEP_NUMBERS,
    UPKEEP_ACCOUNT,
    UPKEEP_DEPARTED,
    UPKEEP_EVENTS,
    UPKEEP_JOBS
};

struct upkeep_outcome {
    uint64_t again_us;              /* no probe from before that begins the job again */
    char failure[PROBE_TEXT_BYTES]; /* "": none */
};

struct worker_upkeep {
    struct task task;
    unsigned member_count;
    char members[ACKNOWLEDGERS_MAX][DB_NODE_BYTES];  /* the data nodes */
    char departed[ACKNOWLEDGERS_MAX][DB_NODE_BYTES]; /* former ones, to be forgotten; "": a free slot */
    struct upkeep_outcome outcomes[UPKEEP_JOBS];
    uint64_t began_us;
    char *former_needs; /* NULL: no events are to be resumed; the job's, while that runs */
    /* the job's arguments and results */
    enum upkeep_job job;
    uint64_t epoch;
    char node[DB_NODE_BYTES];
    enum error_code code;
    struct error error;
};

static bool members_include(const Mha__DbMembers *members, const char *name)
{
    for (size_t i = 0; i < members->n_names; i++)
        if (strcmp(members->names[i], name) == 0)
            return true;
    return false;
}

static void rename_departed(struct worker_upkeep *upkeep, const char *from, const char *to)
{
    for (unsigned i = 0; i < ACKNOWLEDGERS_MAX; i++)
        if (strcmp(upkeep->departed[i], from) == 0) {
            memmove(upkeep->departed[i], to, strlen(to) + 1);
            return;
        }
}

/* Only nodes that were seen to leave: any other account with such a name may be an operator's. A list
 * without this node is from before it joined, or after it left. */
static void note_departed(struct worker *worker, const Mha__DbMembers *members)
{
    struct worker_upkeep *upkeep = worker->upkeep;

    for (size_t i = 0; i < members->n_names; i++)
        rename_departed(upkeep, members->names[i], "");
    for (unsigned i = 0; i < upkeep->member_count && members_include(members, worker->node); i++)
        if (!members_include(members, upkeep->members[i]))
            rename_departed(upkeep, "", upkeep->members[i]);
    /* A replacement of the same name follows at once. */
    upkeep->outcomes[UPKEEP_DEPARTED].again_us = clock_now_us() + AGAIN_US;
}

/* NULL: none. While commits wait for acknowledgements, withdrawing a node's is left to the agent. */
static const char *next_departed(const struct worker *worker)
{
    const struct probe_result *probed = &worker->probed;

    for (unsigned i = 0; i < ACKNOWLEDGERS_MAX; i++) {
        const char *name = worker->upkeep->departed[i];
        bool may_acknowledge = false;
        for (unsigned k = 0; k < probed->acknowledger_count; k++)
            may_acknowledge |= strcmp(probed->acknowledgers[k], name) == 0;
        if (name[0] && !(may_acknowledge && !probed->read_only && probed->acks > 0))
            return name;
    }
    return NULL;
}

void worker_take_members(struct worker *worker, const Mha__DbMembers *members)
{
    struct worker_upkeep *upkeep = worker->upkeep;

    note_departed(worker, members);
    upkeep->member_count = 0;
    for (size_t i = 0; i < members->n_names && upkeep->member_count < ACKNOWLEDGERS_MAX; i++)
        if (members->names[i][0] && strlen(members->names[i]) < DB_NODE_BYTES)
            strcpy(upkeep->members[upkeep->member_count++], members->names[i]);
}

/* NULL: each has one, or that cannot be told. */
static const char *member_without_account(const struct worker *worker)
{
    const struct probe_result *probed = &worker->probed;

    if (!probed->acknowledgers_known || probed->account_count == ACKNOWLEDGERS_MAX)
        return NULL;
    for (unsigned i = 0; i < worker->upkeep->member_count; i++) {
        const char *name = worker->upkeep->members[i];
        unsigned j = 0;

        while (j < probed->account_count && strcmp(probed->accounts[j], name) != 0)
            j++;
        if (j == probed->account_count)
            return name;
    }
    return NULL;
}

void worker_resume_events(struct worker *worker, const char *former_needs)
{
    if (worker->kind->resume_events && !worker->upkeep->former_needs)
        worker->upkeep->former_needs = strdup(former_needs);
}

static bool upkeep_is_needed(const struct worker *worker, enum upkeep_job job)
{
    const struct wrong_record record = worker_wrong_record(worker);

    switch (job) {
    case UPKEEP_RECORD:
        return record.since_us && worker->view_us >= record.since_us + SETTLE_US &&
               !worker->probed.read_only && record.newest == worker->permit.lease.open_epoch &&
               lease_lives(&worker->permit.lease, clock_now_us(), record.newest);
    case UPKEEP_NOTES: /* an open server's probe writes them */
        return worker->kind->write_notes && worker->probed.read_only &&
               worker_gtid_notes_are_overwritten(worker);
    case UPKEEP_NUMBERS: /* a promotion sees to a closed server's */
        return worker->kind->number_on && !worker->probed.read_only && worker_gtid_numbers_lag(worker);
    case UPKEEP_DEPARTED:
        return worker->kind->forget_node && next_departed(worker);
    case UPKEEP_EVENTS:
        return worker->upkeep->former_needs && !worker->probed.read_only &&
               lease_lives(&worker->permit.lease, clock_now_us(), worker->permit.lease.open_epoch);
    default:
        return worker->kind->make_account && member_without_account(worker);
    }
}

static void upkeep_job(void *context)
{
    struct worker *worker = context;
    struct worker_upkeep *upkeep = worker->upkeep;

    if (upkeep->job == UPKEEP_RECORD)
        upkeep->code =
            worker->kind->restore_record(worker->adapter, upkeep->epoch, worker->node, &upkeep->error);
    else if (upkeep->job == UPKEEP_NOTES)
        upkeep->code = worker->kind->write_notes(worker->adapter, &upkeep->error);
    else if (upkeep->job == UPKEEP_NUMBERS)
        upkeep->code = worker->kind->number_on(worker->adapter, &upkeep->error);
    else if (upkeep->job == UPKEEP_DEPARTED)
        upkeep->code = worker->kind->forget_node(worker->adapter, upkeep->node, &upkeep->error);
    else if (upkeep->job == UPKEEP_EVENTS)
        upkeep->code = worker->kind->resume_events(worker->adapter, upkeep->former_needs, &upkeep->error);
    else
        upkeep->code = worker->kind->make_account(worker->adapter, upkeep->node, &upkeep->error);
}

static void on_upkeep_done(void *context)
{
    struct worker *worker = context;
    struct worker_upkeep *upkeep = worker->upkeep;
    struct upkeep_outcome *outcome = &upkeep->outcomes[upkeep->job];
    const char *failure = upkeep->code == ERR_OK ? "" : upkeep->error.text;

    if (upkeep->job == UPKEEP_NUMBERS && !failure[0])
        worker_gtid_numbers_moved(worker);
    if (upkeep->job == UPKEEP_DEPARTED && !failure[0])
        rename_departed(upkeep, upkeep->node, "");
    if (upkeep->job == UPKEEP_EVENTS) { /* the next check asks again, if any is left */
        free(upkeep->former_needs);
        upkeep->former_needs = NULL;
    }
    if (failure[0] && strcmp(failure, outcome->failure) != 0)
        log_warning("%s", failure);
    snprintf(outcome->failure, sizeof outcome->failure, "%s", failure);
    /* The orders that follow a reset can interrupt it, and the replicas are about to be copied. */
    outcome->again_us =
        clock_now_us() + (failure[0] && upkeep->job != UPKEEP_NUMBERS ? FAILED_AGAIN_US : AGAIN_US);
}

static void begin_upkeep(struct worker *worker, enum upkeep_job job)
{
    struct worker_upkeep *upkeep = worker->upkeep;
    const struct wrong_record record = worker_wrong_record(worker);

    upkeep->job = job;
    upkeep->began_us = clock_now_us();
    upkeep->epoch = record.newest;
    if (job == UPKEEP_ACCOUNT)
        strcpy(upkeep->node, member_without_account(worker));
    if (job == UPKEEP_DEPARTED)
        memmove(upkeep->node, next_departed(worker), sizeof upkeep->node);
    if (job == UPKEEP_RECORD && !upkeep->outcomes[job].failure[0])
        log_warning("the newest epoch in mha4rdb.epoch is %llu, not %llu: writing the record again",
                    (unsigned long long)record.found, (unsigned long long)upkeep->epoch);
    task_run(&upkeep->task, upkeep_job, worker);
}

void worker_keep_up(struct worker *worker)
{
    struct worker_upkeep *upkeep = worker->upkeep;
    struct probe_result *probed = &worker->probed;
    /* super_read_only, when it is switched on again, waits for the applier's statement */
    bool idle = !worker->ops.running.id && !worker->ops.pending.id && !worker->permit.fencing &&
                worker->view_us > worker->ops.changed_us && (probed->drained || probed->lag_ms == 0);

    for (enum upkeep_job job = 0; job < UPKEEP_JOBS && !probed->foreign; job++) {
        struct upkeep_outcome *outcome = &upkeep->outcomes[job];

        if (!upkeep_is_needed(worker, job)) {
            if (job != UPKEEP_EVENTS) /* or it would be logged after each check */
                outcome->failure[0] = '\0';
            continue;
        }
        /* A former node endangers nothing, and the check names an event. */
        if (outcome->failure[0] && !probed->trouble[0] && job != UPKEEP_DEPARTED && job != UPKEEP_EVENTS) {
            probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(probed->trouble, sizeof probed->trouble, "%s", outcome->failure);
        }
        if (idle && !task_busy(&upkeep->task) && worker->view_us >= outcome->again_us)
            begin_upkeep(worker, job);
    }
}

bool worker_reclaim_ops_conn(struct worker *worker)
{
    const struct worker_upkeep *upkeep = worker->upkeep;

    if (!task_busy(&upkeep->task) || upkeep->job == UPKEEP_RECORD || upkeep->job == UPKEEP_EVENTS)
        return true;
    /* Commits may be waiting for the operation. A closed server would be left half closed. */
    if (!worker->probed.read_only || clock_now_us() >= upkeep->began_us + BORROW_US)
        worker->kind->interrupt(worker->adapter, CONN_OPS);
    return false;
}

bool worker_upkeep_start(struct worker *worker)
{
    struct worker_upkeep *upkeep = worker->upkeep = calloc(1, sizeof *upkeep);

    if (!upkeep)
        return false;
    return task_start(&upkeep->task, "dbw-upkeep", worker->base, on_upkeep_done, worker);
}
