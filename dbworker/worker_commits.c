/* Whether commits complete, and how long writes have waited for an acknowledgement: for the status, and for the policy's last resort
 * (agent/cluster/stuck_commits.c). Under a rule of 0 too: a server may not have put that in force.
 *
 * Clients' own commits show it, as long as there are any: some wait, and the server has counted no
 * acknowledgement since. On a primary where nobody writes a small logged write is made every ten seconds,
 * whose commit waits as a client's would; it costs about 2 MB of binary log a day, and nothing where clients
 * write. Where commits wait for no other server, the probe's own write shows as much, and a row is logged only if that
 * one fails.
 *
 * That write has a thread and a connection of its own. Nobody waits for it, and it is one of those that a
 * fence finds: so it is begun only under a lease that was renewed a moment ago, for what a fence ends in the
 * middle of its commit is only on this server. */

#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "db/commits.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define IDLE_US MS_TO_US(COMMITS_IDLE_MS)
#define AFTER_FAILURE_US 2000000
/* A write that has taken so long counts as a failure until it ends. */
#define HANGS_US 5000000
#define PROBE_EVERY_US 1000000
#define COMMITS_MOVE_US 500000

struct worker_commits {
    struct task task;
    struct timer *timer;
    uint64_t acknowledged;          /* as the last probe has shown */
    uint64_t moved_us;              /* when that was seen to grow, or the server to be closed */
    uint64_t waits_since_us;        /* commits wait, and it has not grown since; 0: they do not */
    uint64_t asked_us;              /* when the agent's own write began */
    uint64_t commit_us;             /* how long the last one took */
    uint64_t logged;                /* as the last probe has shown */
    uint64_t completed_us;          /* when a commit was last seen to complete, or the server to be closed */
    uint64_t incarnation;           /* of that server */
    char failure[PROBE_TEXT_BYTES]; /* of the agent's own write since then; "": none */
    enum error_code code;
    struct error error;
};

static void note_completed(struct worker_commits *commits, uint64_t at_us)
{
    if (at_us > commits->completed_us)
        commits->completed_us = at_us;
    commits->failure[0] = '\0';
}

static void logged_write_job(void *context)
{
    struct worker *worker = context;

    worker->commits->code = worker->kind->write_logged(worker->adapter, &worker->commits->error);
}

static void on_logged_write_done(void *context)
{
    struct worker *worker = context;
    struct worker_commits *commits = worker->commits;

    if (commits->code == ERR_OK) {
        commits->commit_us = clock_now_us() - commits->asked_us;
        note_completed(commits, clock_now_us());
    } else if (commits->completed_us < commits->asked_us) {
        snprintf(commits->failure, sizeof commits->failure, "%s", commits->error.text);
    }
}

/* More than three quarters of the lease remain since its renewal, or much of a pause's. */
static bool lease_is_fresh(const struct worker *worker, uint64_t now_us)
{
    const struct write_lease *lease = &worker->permit.lease;

    return lease->open_until_us > now_us + lease->open_window_us / 4 * 3 ||
           lease->open_until_us > now_us + IDLE_US;
}

static void on_commits_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_commits *commits = worker->commits;
    const struct probe_result *probed = &worker->probed;
    uint64_t now_us = clock_now_us();

    timer_set(commits->timer, now_us + PROBE_EVERY_US);
    if (task_busy(&commits->task) || worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed ||
        probed->read_only || worker->permit.fencing || worker->ops.running.id || worker->ops.pending.id ||
        now_us < commits->completed_us + IDLE_US || now_us < commits->asked_us + AFTER_FAILURE_US ||
        probed->waiting_commits || !lease_is_fresh(worker, now_us))
        return;
    commits->asked_us = now_us;
    task_run(&commits->task, logged_write_job, worker);
}

static bool commits_alone(const struct worker *worker, bool probe_wrote)
{
    const struct probe_result *probed = &worker->probed;
    bool written = probe_wrote && (probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE ||
                                   probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING);

    return !probed->acks && probed->galera.cluster_size <= 1 && !probed->waiting_commits &&
           (written || probed->logged != worker->commits->logged);
}

void worker_see_commits(struct worker *worker, uint64_t probe_began_us, bool probe_wrote)
{
    struct worker_commits *commits = worker->commits;
    const struct probe_result *probed = &worker->probed;
    bool moved = probed->acknowledged != commits->acknowledged;

    if (moved || probed->read_only || commits_alone(worker, probe_wrote) ||
        commits->incarnation != worker->server.incarnation)
        note_completed(commits, probe_began_us);
    commits->incarnation = worker->server.incarnation;
    commits->logged = probed->logged;
    commits->acknowledged = probed->acknowledged;
    if (moved || probed->read_only)
        commits->moved_us = probe_began_us;
    if (moved || probed->read_only || probed->waiting_commits == 0)
        commits->waits_since_us = 0;
    if (probed->waiting_commits && !probed->read_only && commits->waits_since_us == 0)
        commits->waits_since_us = probe_began_us;
}

bool worker_commits_move(const struct worker *worker, uint64_t now_us)
{
    return !worker->probed.read_only && now_us < worker->commits->moved_us + COMMITS_MOVE_US;
}

void worker_report_commits(const struct worker *worker, Mha__DbObservation *out)
{
    const struct worker_commits *commits = worker->commits;
    uint64_t now_us = clock_now_us();

    if (!worker->kind->write_logged || worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed ||
        worker->probed.read_only)
        return;
    if (commits->waits_since_us && !worker->view_is_old && now_us > commits->waits_since_us)
        out->acknowledgement_wait_ms = (now_us - commits->waits_since_us) / 1000;
    out->commit_us = commits->commit_us;
    out->commit_age_ms = (now_us - commits->completed_us) / 1000 + 1;
    out->commit_failure = (char *)commits->failure;
    if (task_busy(&commits->task) && commits->completed_us < commits->asked_us &&
        now_us > commits->asked_us + HANGS_US)
        out->commit_failure = (char *)"a write of one row does not return";
}

bool worker_commits_start(struct worker *worker)
{
    struct worker_commits *commits = worker->commits = calloc(1, sizeof *commits);

    if (!commits)
        return false;
    commits->timer = timer_new(worker->base, on_commits_timer, worker);
    if (!commits->timer ||
        !task_start(&commits->task, "dbw-commits", worker->base, on_logged_write_done, worker))
        return false;
    if (worker->kind->write_logged)
        timer_set(commits->timer, clock_now_us() + PROBE_EVERY_US);
    return true;
}
