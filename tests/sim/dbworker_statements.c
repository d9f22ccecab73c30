/* What the statements of an operation do to the server, after dbworker/mariadb_*.c and what is known
 * of MySQL. Those for a named-wait server are in dbworker_postgres.c. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"
#include "tests/sim/galera.h"

static struct worker_model *worker_of(struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].worker;
}

enum worker_outcome worker_fail(struct worker_model *worker, const char *why)
{
    snprintf(worker->error, sizeof worker->error, "%s", why);
    return OUTCOME_FAIL;
}

/* MariaDB: with both threads stopped a START of either throws away what was received but not applied: then
 * it goes on in the relay log. */
static void start_applier(struct cluster *cluster, unsigned host)
{
    const struct server *server = cluster->hosts[host].server;

    if (!server->applier_on && !server->receiver_on && server->kind == SERVER_ONE_WAIT &&
        server->relay.count > 0) {
        server_apply_relay_log(cluster, host);
        return;
    }
    if (!server->applier_on &&
        (server->receiver_on || server->relay.count == 0 || server->kind != SERVER_ONE_WAIT))
        server_applier_start(cluster, host);
}

static enum worker_outcome freeze(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    if (!server->configured)
        return OUTCOME_DONE;
    start_applier(cluster, host);
    server_receiver_stop(cluster, host);
    return OUTCOME_DONE;
}

static enum worker_outcome drain(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    if (!server->configured || server->relay.count == 0)
        return OUTCOME_DONE;
    if (!server->applier_on)
        return worker_fail(worker_of(cluster, host), "what was received cannot be applied");
    if (server->delayed)
        server_delay_applier(cluster, host, false);
    return OUTCOME_WAIT;
}

static enum worker_outcome make_read_only(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    if (server->read_only)
        return OUTCOME_NEXT;
    server->closing = true;
    if (server_waiting(server) > 0 || server->disk_hangs)
        return OUTCOME_WAIT;
    server->closing = false;
    server->read_only = true;
    return OUTCOME_NEXT;
}

static void shutdown_ends(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    cluster_kill(cluster, host, PROCESS_SERVER);
}

/* A smart shutdown goes on to its end; a wait for read_only ends with its session. */
void worker_closing_ends(struct cluster *cluster, unsigned host)
{
    struct server *server = cluster->hosts[host].server;

    if (server->kind != SERVER_NAMED_WAIT)
        server->closing = false;
    else if (server->closing)
        cluster_after(cluster, host, PROCESS_SERVER, cluster_op_delay_us(cluster), shutdown_ends, NULL, 0);
}

/* The gentle rungs of the fence, and what a planned stop of the writes does. */
enum worker_outcome worker_close_server(struct cluster *cluster, unsigned host, bool planned)
{
    struct server *server = cluster->hosts[host].server;
    enum worker_outcome outcome;

    if (server->kind == SERVER_NAMED_WAIT) {
        /* default_transaction_read_only is no fence: it is stopped. Who waits there is not told "committed".
         */
        if (!server->postgres.standby)
            cluster_kill(cluster, host, PROCESS_SERVER);
        return OUTCOME_NEXT;
    }
    if (server->kind == SERVER_K_WAIT && !planned && !server->disk_hangs && !server->read_only) {
        /* offline_mode ends the clients; semi-sync is switched off then, which lets go what waits. */
        server_kill_sessions(server);
        server_release_waiting(cluster, host);
    }
    outcome = make_read_only(cluster, host);
    if (outcome == OUTCOME_NEXT)
        server_kill_sessions(server);
    return outcome;
}

static bool is_fetched_again(const struct server *server, const struct worker_request *request)
{
    return !server->receiver_on &&
           (server->kind == SERVER_ONE_WAIT ? !server->applier_on : request->may_be_torn);
}

static enum worker_outcome follow(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;

    switch (worker->stage) {
    case 0:
        return make_read_only(cluster, host);
    case 1:
        if (server->configured && server->source == worker->running.source && server->connection.up &&
            server->applier_on && server->standing_by == worker->running.standing_by &&
            server->acknowledging != worker->running.standing_by &&
            server->unsynced == worker->running.unsynced)
            return OUTCOME_DONE;
        server_set_rule(cluster, host, 0);
        if (!server->configured ||
            (is_fetched_again(server, &worker->running) && !worker->running.counted_on)) {
            worker->stage = 2; /* nothing to save, or it comes again from the new source */
            return OUTCOME_NEXT;
        }
        if (worker->running.fetch_again && server->standing_by && server->connection.up &&
            server->source == worker->running.source)
            worker->stage = 2;
        else
            start_applier(cluster, host);
        server_receiver_stop(cluster, host);
        return OUTCOME_NEXT;
    case 2:
        if (server->delayed && worker->running.counted_on)
            server_delay_applier(cluster, host, false);
        if (server->relay.count > 0 && !server->delayed)
            return server->applier_on ? OUTCOME_WAIT
                                      : worker_fail(worker, "what was received cannot be applied");
        return OUTCOME_NEXT;
    default:
        counts_add(&cluster->world->counts, COUNT_STANDING_BY,
                   worker->running.standing_by && !server->standing_by);
        if (worker->running.may_be_torn && server->relay.count > 0)
            server->relay_log_resets++; /* the agent may see its position go back */
        server->unsynced = server->relay_at_risk = worker->running.unsynced;
        server_follow(cluster, host, worker->running.source, worker->running.standing_by);
        return OUTCOME_DONE;
    }
}

/* The last GTID of the log. */
static void remember_position(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    const struct server *server = cluster->hosts[host].server;

    server_gtid_text(server, server->log.count - 1, worker->position, sizeof worker->position);
}

static enum worker_outcome promote(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;
    uint64_t epoch = worker->running.epoch;

    switch (worker->stage) {
    case 0:
        if (server->configured && server->receiver_on)
            return worker_fail(worker, "its receiver still runs: freeze first");
        if (server->configured && server->relay.count > 0)
            return worker_fail(worker, "it has not applied all that it received: drain first");
        if (server_epoch(server) > epoch)
            return worker_fail(worker, "the database holds a newer epoch record");
        server_forget_source(cluster, host);
        return OUTCOME_NEXT;
    case 1:
        if (server_epoch(server) == epoch) {
            worker->stage = 2;
            remember_position(cluster, host);
        } else if (server->read_only) {
            server_set_rule(cluster, host, 0);
        }
        return OUTCOME_NEXT;
    case 2:
        server_write_record(cluster, host, epoch, 0);
        if (!server->read_only) /* it was open before it was ours */
            cluster_check_opening(cluster, host);
        remember_position(cluster, host);
        return OUTCOME_NEXT;
    default:
        server_set_rule(cluster, host, worker->running.acks);
        return OUTCOME_DONE;
    }
}

static enum worker_outcome open_server(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;

    if (server_epoch(server) != worker->running.epoch)
        return worker_fail(worker, "the newest epoch record is another: promote first");
    if (cluster_clock_us(cluster, host) >= worker->permit.writable_until_us)
        return worker_fail(worker, "the lease has run out meanwhile");
    if (server->read_only) {
        server->opening++;
        cluster_check_opening(cluster, host);
        cluster_trace(cluster, host, "server: open under epoch %" PRIu64, worker->running.epoch);
    }
    server->read_only = server->closing = false;
    return OUTCOME_DONE;
}

enum worker_outcome worker_carry_out(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    enum worker_outcome outcome;

    if (cluster->config.kind == SERVER_NAMED_WAIT)
        return worker_postgres_carry_out(cluster, host);
    switch (worker->running.op) {
    case DB_OP_FREEZE:
        return freeze(cluster, host);
    case DB_OP_DRAIN:
        return drain(cluster, host);
    case DB_OP_FOLLOW:
        return follow(cluster, host);
    case DB_OP_PROMOTE:
        return cluster->galera ? worker_galera_promote(cluster, host) : promote(cluster, host);
    case DB_OP_OPEN:
        return open_server(cluster, host);
    case DB_OP_SET_COMMIT_RULE:
        server_set_rule(cluster, host, worker->running.acks);
        return OUTCOME_DONE;
    case DB_OP_SET_ACKNOWLEDGING:
        if (cluster->config.shared_account)
            return worker_fail(worker, "the accounts are not one per node");
        server_bar(cluster, host, worker->running.source, !worker->running.allowed);
        return OUTCOME_DONE;
    case DB_OP_CLOSE:
        outcome = worker_close_server(cluster, host, true);
        return outcome == OUTCOME_NEXT ? OUTCOME_DONE : outcome;
    default:
        return worker_fail(worker, "not understood");
    }
}
