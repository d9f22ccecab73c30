/* What the other parts of the worker know of each other. */
#include <stdio.h>

#include "common/base/log.h"
#include "dbworker/worker.h"

void worker_set_state(struct worker *worker, Mha__DbState state, const char *trouble)
{
    static const char *const names[] = {"unknown", "down", "hung", "up", "refused"};

    if (state != worker->state)
        log_notice("the %s is %s%s%s", worker->settings.kind->queue_only ? "queue" : "database", names[state],
                   trouble[0] ? ": " : "", trouble);
    worker->state = state;
    snprintf(worker->state_text, sizeof worker->state_text, "%s", trouble);
}

enum db_op worker_running(const struct worker *worker)
{
    return worker->ops.running.id ? worker->ops.running.order.op : DB_OP_NONE;
}

bool worker_stops_server(const struct worker *worker)
{
    return worker->settings.kind->closes_by_stopping && worker_running(worker) == DB_OP_CLOSE &&
           worker->ops.running.order.target[0] && !atomic_load(&worker->ops.call.preparing);
}

bool worker_probes_meanwhile(const struct worker *worker)
{
    return worker->settings.kind->slow_after_promotion && worker_running(worker) == DB_OP_PROMOTE;
}

struct permit_facts worker_seen(const struct worker *worker)
{
    return (struct permit_facts){
        .state = worker->state,
        .attached = worker->server.pidfd >= 0,
        .incarnation = worker->server.incarnation,
        .was_probed = worker->has_probed,
        .foreign = worker->probed.foreign,
        .written_epoch = worker->probed.written_epoch,
        .ours = worker->starts.ours,
        .opened_here = start_note_judge(&worker->starts, worker->server.incarnation) == START_OPENED,
        .noted_epoch = worker->starts.epoch,
        .ended_once = worker->starts.killed,
        .running = worker_running(worker),
        .listened_us = worker->listened_us,
    };
}

bool worker_is_for_launcher(const struct db_order *order)
{
    return order->op == DB_OP_GALERA && order->galera.action != MHA__GALERA_ACTION__GALERA_EVICT;
}

void worker_stop_operation(struct worker *worker, enum adapter_stop stop)
{
    if (worker->ops.running.id == 0 || worker_is_for_launcher(&worker->ops.running.order))
        return;
    atomic_store(&worker->ops.call.stop, stop);
    /* A drain looks at the flag between its slices; a close, and anything under a fence, may sit in one
     * statement. */
    if (stop != STOP_NEWER || worker->ops.running.order.op == DB_OP_CLOSE)
        worker->kind->interrupt(worker->adapter, CONN_OPS);
}
