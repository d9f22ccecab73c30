/* The agent's operations, from request to answer, statement by statement; after
 * dbworker/worker_request.c. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dbworker/timeouts.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/galera.h"

static struct worker_model *worker_of(struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].worker;
}

void worker_server_statements_end(struct worker_model *worker)
{
    worker->swept_below = worker->last_statement + 1;
}

static void begin_statement(struct cluster *cluster, unsigned host, uint64_t delay_us);

static void ended(struct cluster *cluster, unsigned host, bool failed)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct worker_request operation = worker->running;
    uint64_t now_us = cluster_clock_us(cluster, host);

    worker_set_timer(cluster, host, &worker->ops_timer, 0, NULL);
    worker->running.id = 0;
    cluster_trace(cluster, host, "dbworker: operation %d %s%s", operation.op, failed ? "failed: " : "done",
                  failed ? worker->error : "");
    if (failed && operation.op == DB_OP_CLOSE && !worker->permit.fencing)
        worker_closing_ends(cluster, host);
    if (!failed) {
        if (operation.op == DB_OP_FREEZE) {
            worker->frozen_term = operation.epoch;
            worker->frozen_us = now_us;
        } else if (operation.op == DB_OP_FOLLOW) {
            worker->source_epoch = operation.epoch;
        } else if (operation.op == DB_OP_PROMOTE) {
            worker->source_epoch = 0;
        }
    }
    permit_operation_ended(&worker->permit, worker->incarnation, now_us, operation.op, operation.epoch,
                           !failed);
    worker->answering = operation;
    worker->answering_us = now_us;
    worker->answering_failed = failed;
    worker_judge(cluster, host);
    worker_end_if_done(cluster, host);
    if (cluster_up(cluster, host, PROCESS_WORKER))
        worker_probe(cluster, host);
}

void worker_give_up(struct cluster *cluster, unsigned host, const char *why)
{
    struct worker_model *worker = worker_of(cluster, host);

    if (worker->running.id == 0)
        return;
    snprintf(worker->error, sizeof worker->error, "%s", why);
    worker->swept = false; /* its connection is gone, what it asked for may be under way */
    ended(cluster, host, true);
}

struct result {
    uint64_t id;
    enum worker_outcome outcome;
};

static void on_result(struct cluster *cluster, unsigned host, const void *data)
{
    struct worker_model *worker = worker_of(cluster, host);
    const struct result *result = data;
    uint64_t now_us = cluster_clock_us(cluster, host);

    if (worker->running.id != result->id)
        return;
    switch (result->outcome) {
    case OUTCOME_NEXT:
        worker->stage++;
        begin_statement(cluster, host, cluster_op_delay_us(cluster));
        break;
    case OUTCOME_WAIT:
        if (now_us >= worker->op_deadline_us)
            worker_give_up(cluster, host, "not in time");
        else
            begin_statement(cluster, host, cluster->galera ? 20 * WORKER_POLL_US : WORKER_POLL_US);
        break;
    default:
        ended(cluster, host, result->outcome == OUTCOME_FAIL);
    }
}

struct statement {
    uint64_t number;
    struct worker_request request;
    unsigned stage;
    bool checked; /* open: its conditions held when it was sent */
};

/* Its worker has given it up or is gone: it lands all the same. */
static void late_statement(struct cluster *cluster, unsigned host, const struct statement *statement)
{
    struct server *server = cluster->hosts[host].server;

    cluster_trace(cluster, host, "server: a late statement of operation %d", statement->request.op);
    counts_add(&cluster->world->counts, COUNT_LATE_STATEMENT, 1);
    if (server->kind == SERVER_NAMED_WAIT) {
        worker_postgres_late(cluster, host, &statement->request, statement->stage);
        return;
    }
    if (statement->request.op == DB_OP_SET_COMMIT_RULE)
        server_set_rule(cluster, host, statement->request.acks);
    if (statement->request.op == DB_OP_SET_ACKNOWLEDGING)
        server_bar(cluster, host, statement->request.source, !statement->request.allowed);
    if (statement->request.op == DB_OP_OPEN && statement->checked) {
        if (server->read_only && cluster_check_is_primary(cluster, host))
            cluster_check_opening(cluster, host);
        server->opening++;
        server->read_only = server->closing = false;
    }
}

/* In the server: it runs there though its worker may be gone, unless its session was killed. */
static void on_statement(struct cluster *cluster, unsigned host, const void *data)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct result result = {.id = worker->running.id};
    const struct statement *statement = data;

    if (statement->number < worker->swept_below)
        return;
    if (!cluster_up(cluster, host, PROCESS_WORKER) || worker->running.id == 0 ||
        worker->statement != statement->number) {
        late_statement(cluster, host, statement);
        return;
    }
    if (worker->running.op == DB_OP_PROMOTE && !cluster->galera) {
        server_lose_tail(cluster->hosts[host].server, cluster->faults.promotion_loses[host]);
        cluster->faults.promotion_loses[host] = 0;
    }
    result.outcome = worker_carry_out(cluster, host);
    cluster_after(cluster, host, PROCESS_WORKER, 0, on_result, &result, sizeof result);
}

static void begin_statement(struct cluster *cluster, unsigned host, uint64_t delay_us)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct statement statement = {
        .number = ++worker->last_statement, .request = worker->running, .stage = worker->stage};

    worker->statement = statement.number;
    statement.checked = cluster_clock_us(cluster, host) < worker->permit.writable_until_us &&
                        server_epoch(cluster->hosts[host].server) == worker->running.epoch;
    if (cluster->faults.statement_hangs_us[host] > 0) {
        counts_add(&cluster->world->counts, COUNT_STATEMENT_HUNG, 1);
        if (cluster->hangs_until_us < cluster->world->now_us + cluster->faults.statement_hangs_us[host])
            cluster->hangs_until_us = cluster->world->now_us + cluster->faults.statement_hangs_us[host];
    }
    cluster_after(cluster, host, PROCESS_SERVER, delay_us + cluster->faults.statement_hangs_us[host],
                  on_statement, &statement, sizeof statement);
}

static void on_ops_timer(struct cluster *cluster, unsigned host, const void *data)
{
    if (worker_timer_is_due(cluster, host, &worker_of(cluster, host)->ops_timer, on_ops_timer, data))
        worker_give_up(cluster, host, "the server has not carried it out in time");
}

static const char *refusal(struct cluster *cluster, unsigned host, const struct worker_request *request)
{
    struct worker_model *worker = worker_of(cluster, host);
    static const char *const refusals[] = {[PERMIT_SAW_NEWER] = "refused: a newer epoch was seen",
                                           [PERMIT_IS_FROZEN] = "refused: frozen for a newer term",
                                           [PERMIT_NO_LEASE] =
                                               "refused: there is no live lease of its epoch"};
    enum permit_refusal why = permit_refuses(&worker->permit, cluster_clock_us(cluster, host), request->op,
                                             request->epoch, worker->frozen_term);

    if (why != PERMIT_GRANTS)
        return refusals[why];
    if (worker->state == MHA__DB_STATE__DB_DOWN || !worker->attached)
        return "the database is down";
    if (world_chance(cluster->world, cluster->faults.op_fails_permille[host][request->op])) {
        counts_add(&cluster->world->counts, COUNT_OPERATION_REFUSED, 1);
        return "the server refuses: disturbed by the test";
    }
    return NULL;
}

static void begin(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    const struct worker_request *operation = &worker->running;
    uint64_t now_us = cluster_clock_us(cluster, host);

    worker->stage = 0;
    worker->op_deadline_us = now_us + timeout_operation_us(operation->op, operation->timeout_us);
    worker_set_timer(cluster, host, &worker->ops_timer, worker->op_deadline_us + TIMEOUT_ALLOWANCE_US,
                     on_ops_timer);
    if (operation->op == DB_OP_FOLLOW)
        worker->frozen_term = 0;
    if (!worker->swept || operation->op == DB_OP_OPEN || operation->op == DB_OP_PROMOTE) {
        worker->swept_below = worker->last_statement + 1;
        worker->swept = true;
    }
    permit_operation_begins(&worker->permit, now_us, operation->op, operation->epoch);
    if (operation->op == DB_OP_OPEN) {
        worker->ours = true;
        worker_judge(cluster, host);
        if (worker->running.id == 0)
            return; /* fenced at once */
    }
    begin_statement(cluster, host, cluster_op_delay_us(cluster));
}

void worker_next_operation(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    const char *why;

    if (worker->pending.id == 0 || worker->running.id || worker->answering.id || worker->permit.fencing)
        return;
    worker->running = worker->pending;
    worker->pending.id = 0;
    why = worker->running.op == DB_OP_GALERA ? galera_take_order(cluster, host, &worker->running.galera)
                                             : refusal(cluster, host, &worker->running);
    if (why) {
        uint64_t id = worker->running.id;
        worker->running.id = 0;
        cluster_trace(cluster, host, "dbworker: operation %d %s", worker->running.op, why);
        worker_answer(cluster, host, id, why);
        return;
    }
    begin(cluster, host);
}

void worker_take_request(struct cluster *cluster, unsigned host, const struct worker_request *request)
{
    struct worker_model *worker = worker_of(cluster, host);

    worker_answer(cluster, host, worker->pending.id, "given up for a newer request");
    worker->pending = *request;
    if (worker->running.id && timeout_gives_way(worker->running.op))
        worker_give_up(cluster, host, "given up for a newer request");
    worker_next_operation(cluster, host);
}

/* The connection breaks with the server. */
void worker_operation_lost(struct cluster *cluster, unsigned host)
{
    worker_give_up(cluster, host, "the connection to the server is lost");
}
