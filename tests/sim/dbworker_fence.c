/* What the product's own dbworker/write_permit.c decides, carried out on the model of a server; as
 * dbworker/worker_fence.c does on a real one. */
#include <string.h>

#include "tests/sim/dbworker.h"

/* From the order to kill the server to its end. */
#define KILL_US 2000u

static struct worker_model *worker_of(struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].worker;
}

struct permit_facts worker_seen(struct cluster *cluster, unsigned host)
{
    const struct worker_model *worker = worker_of(cluster, host);

    return (struct permit_facts){
        .state = worker->state,
        .attached = worker->attached,
        .incarnation = worker->incarnation,
        .was_probed = worker->has_view,
        .foreign = worker->view.foreign,
        .written_epoch = worker->view.written_epoch,
        .ours = worker->ours,
        .running = worker->running.id ? worker->running.op : DB_OP_NONE,
        .listened_us = cluster_clock_us(cluster, host),
    };
}

/* ---- the fence ---- */

/* write_permit.c has put an end to it. */
static void fence_ended(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);

    worker_set_timer(cluster, host, &worker->fence_timer, 0, NULL);
    worker_keep_note(worker);
    if (worker->fence_asked)
        worker_answer(cluster, host, worker->fence_asked, "");
    else
        worker_report(cluster, host, cluster_clock_us(cluster, host));
    worker->fence_asked = 0;
    worker_judge(cluster, host);
    worker_end_if_done(cluster, host);
    if (!cluster_up(cluster, host, PROCESS_WORKER))
        return;
    worker_next_operation(cluster, host);
    if (worker->state != MHA__DB_STATE__DB_DOWN)
        worker_probe(cluster, host);
}

static void on_killed(struct cluster *cluster, unsigned host, const void *data)
{
    if (cluster->hosts[host].processes[PROCESS_SERVER].life == *(const uint64_t *)data)
        cluster_kill(cluster, host, PROCESS_SERVER);
}

static void on_fence_timer(struct cluster *cluster, unsigned host, const void *data)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct permit_step step;

    if (!worker_timer_is_due(cluster, host, &worker->fence_timer, on_fence_timer, data) ||
        !worker->permit.fencing)
        return;
    if (!worker_locate(cluster, host)) {
        worker_server_gone(cluster, host);
        return;
    }
    step = permit_kill(&worker->permit, cluster_clock_us(cluster, host));
    worker_set_timer(cluster, host, &worker->fence_timer, step.at_us, on_fence_timer);
    if (step.action != PERMIT_KILLS)
        return;
    cluster_trace(cluster, host, "dbworker: the fence takes too long: SIGKILL");
    cluster_after(cluster, host, PROCESS_KERNEL, KILL_US, on_killed,
                  &cluster->hosts[host].processes[PROCESS_SERVER].life, sizeof(uint64_t));
}

static void on_fence_step(struct cluster *cluster, unsigned host, const void *data)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;

    if (!worker->permit.fencing || worker->permit.fence_number != *(const unsigned *)data)
        return;
    if (cluster_runs(cluster, host, PROCESS_SERVER) && worker->incarnation == server->incarnation &&
        !worker_is_shut_out(cluster, host)) {
        if (worker_close_server(cluster, host, false) == OUTCOME_NEXT) {
            if (!cluster_up(cluster, host, PROCESS_SERVER))
                return; /* its end is seen soon */
            worker->swept_below = worker->last_statement + 1;
            permit_closed(&worker->permit, worker->incarnation, cluster_clock_us(cluster, host));
            worker->view.read_only = true;
            cluster_trace(cluster, host, "dbworker: fenced");
            fence_ended(cluster, host);
            return;
        }
    }
    cluster_after(cluster, host, PROCESS_WORKER, WORKER_POLL_US, on_fence_step, data, sizeof(unsigned));
}

static void begin_fence(struct cluster *cluster, unsigned host, const struct permit_step *step)
{
    struct worker_model *worker = worker_of(cluster, host);

    cluster_trace(cluster, host, "dbworker: fences: %s", step->reason);
    worker_give_up(cluster, host, "given up for a fence");
    if (!worker_locate(cluster, host)) {
        worker_server_gone(cluster, host);
        return;
    }
    worker_set_timer(cluster, host, &worker->fence_timer, step->at_us, on_fence_timer);
    cluster_after(cluster, host, PROCESS_WORKER, cluster_op_delay_us(cluster), on_fence_step,
                  &worker->permit.fence_number, sizeof worker->permit.fence_number);
}

/* ---- who may write ---- */

static void on_lease_timer(struct cluster *cluster, unsigned host, const void *data)
{
    struct worker_model *worker = worker_of(cluster, host);

    if (!worker_timer_is_due(cluster, host, &worker->lease_timer, on_lease_timer, data))
        return;
    worker_judge(cluster, host);
}

static void carry_out(struct cluster *cluster, unsigned host, const struct permit_step *step)
{
    struct worker_model *worker = worker_of(cluster, host);

    switch (step->action) {
    case PERMIT_WAITS:
        worker_set_timer(cluster, host, &worker->lease_timer, step->at_us, on_lease_timer);
        break;
    case PERMIT_FENCES:
        begin_fence(cluster, host, step);
        break;
    case PERMIT_IS_FENCED:
        fence_ended(cluster, host);
        break;
    case PERMIT_SPARES_CLOSED:
    case PERMIT_SPARES_ENDED:
        worker_answer(cluster, host, worker->fence_asked, "");
        worker->fence_asked = 0;
        break;
    case PERMIT_SPARES_FOREIGN:
        worker_answer(cluster, host, worker->fence_asked, "it was never this cluster's");
        worker->fence_asked = 0;
        break;
    default:
        break;
    }
}

void worker_fence(struct cluster *cluster, unsigned host, const char *reason, uint64_t id)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct permit_facts seen = worker_seen(cluster, host);
    struct permit_step step;

    worker_answer(cluster, host, worker->fence_asked, "given up for a newer request");
    worker->fence_asked = id;
    step = permit_fence(&worker->permit, &seen, cluster_clock_us(cluster, host), reason);
    carry_out(cluster, host, &step);
}

void worker_judge(struct cluster *cluster, unsigned host)
{
    struct permit_facts seen = worker_seen(cluster, host);
    struct permit_step step =
        permit_next(&worker_of(cluster, host)->permit, &seen, cluster_clock_us(cluster, host));

    carry_out(cluster, host, &step);
}
