/* How long writes have waited for an acknowledgement: for the status, and for the policy's last resort
 * (agent/cluster/stuck_commits.c). Under a rule of 0 too: a server may not have put that in force.
 *
 * Clients' own commits show it, as long as there are any: some wait, and the server has counted no
 * acknowledgement since. On a primary where nobody writes a small logged write is made every ten seconds,
 * whose commit waits as a client's would; it costs about 2 MB of binary log a day, and nothing where clients
 * write.
 *
 * That write has a thread and a connection of its own. Nobody waits for it, and it is one of those that a
 * fence finds: so it is begun only under a lease that was renewed a moment ago, for what a fence ends in the
 * middle of its commit is only on this server. */

#include <stdlib.h>

#include "common/base/clock.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define IDLE_US 10000000
#define PROBE_EVERY_US 1000000
#define COMMITS_MOVE_US 500000

struct worker_commits {
    struct task task;
    struct timer *timer;
    uint64_t acknowledged;   /* as the last probe has shown */
    uint64_t moved_us;       /* when that was seen to grow, or the server to be closed */
    uint64_t waits_since_us; /* commits wait, and it has not grown since; 0: they do not */
    uint64_t asked_us;       /* when the agent's own write began */
    uint64_t commit_us;      /* how long the last one took */
    enum error_code code;
    struct error error;
};

static void logged_write_job(void *context)
{
    struct worker *worker = context;

    worker->commits->code = worker->kind->write_logged(worker->adapter, &worker->commits->error);
}

static void on_logged_write_done(void *context)
{
    struct worker *worker = context;
    struct worker_commits *commits = worker->commits;

    if (commits->code == ERR_OK)
        commits->commit_us = clock_now_us() - commits->asked_us;
}

/* More than three quarters of the lease remain since its renewal. */
static bool lease_is_fresh(const struct worker *worker, uint64_t now_us)
{
    const struct write_lease *lease = &worker->permit.lease;

    return lease->open_until_us > now_us + lease->open_window_us / 4 * 3;
}

static void on_commits_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_commits *commits = worker->commits;
    const struct probe_result *probed = &worker->probed;
    uint64_t now_us = clock_now_us();

    timer_set(commits->timer, now_us + PROBE_EVERY_US);
    if (task_busy(&commits->task) || worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed ||
        worker->view_is_old || probed->read_only || probed->acks == 0 || worker->permit.fencing ||
        worker->ops.running.id || worker->ops.pending.id || now_us < commits->moved_us + IDLE_US ||
        now_us < commits->asked_us + IDLE_US || probed->waiting_commits || !lease_is_fresh(worker, now_us))
        return;
    commits->asked_us = now_us;
    task_run(&commits->task, logged_write_job, worker);
}

void worker_see_commits(struct worker *worker, uint64_t probe_began_us)
{
    struct worker_commits *commits = worker->commits;
    const struct probe_result *probed = &worker->probed;
    bool moved = probed->acknowledged != commits->acknowledged;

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

    if (worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed || worker->probed.read_only)
        return;
    if (commits->waits_since_us && !worker->view_is_old && now_us > commits->waits_since_us)
        out->acknowledgement_wait_ms = (now_us - commits->waits_since_us) / 1000;
    out->commit_us = commits->commit_us;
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
    timer_set(commits->timer, clock_now_us() + PROBE_EVERY_US);
    return true;
}
