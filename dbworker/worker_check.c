/* The agent's checks, on a connection of their own: they log in at other hosts and try locks, and a failover
 * must not wait for that. Nothing that they do changes anything. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/configuration.h"
#include "db/server_program.h"
#include "dbworker/worker.h"

#define CHECK_LIMIT_US 20000000
#define COMMITS_MOVE_US 500000
#define RECORD_RESTORED_US 5000000 /* after a dump was loaded on the primary */

static void fill_findings(struct worker *worker, Mha__DbReply *reply, Mha__Finding *findings,
                          Mha__Finding **pointers)
{
    for (unsigned i = 0; i < worker->findings.count; i++) {
        mha__finding__init(&findings[i]);
        findings[i].name = (char *)worker->findings.items[i].name;
        findings[i].subject = worker->findings.items[i].subject;
        findings[i].problem = worker->findings.items[i].problem;
        findings[i].remedy = worker->findings.items[i].remedy;
        findings[i].fatal = worker->findings.items[i].fatal;
        pointers[i] = &findings[i];
    }
    reply->server_id = worker->findings.server_id;
    reply->limits = worker->findings.limits;
    reply->settings = worker->findings.settings;
    if (worker->check_text.data && worker->checking.configuration)
        reply->configuration = worker->check_text.data;
    else if (worker->check_text.data && !worker->check_text.failed)
        reply->access_rules = worker->check_text.data;
    reply->n_findings = worker->findings.count;
    reply->findings = pointers;
}

static void check_binary(pid_t server, struct db_findings *out)
{
    char path[PATH_MAX];
    struct db_finding *item;

    if (out->count == FINDINGS_MAX || !server_program_replaced(server, path))
        return;
    item = &out->items[out->count++];
    *item = (struct db_finding){.name = finding_name(FINDING_BINARY_REPLACED), .remedy = REMEDY_RESTART};
    snprintf(item->subject, sizeof item->subject, "%s", finding_subject(FINDING_BINARY_REPLACED));
    snprintf(item->problem, sizeof item->problem,
             "%.140s has changed since the server started: an update takes effect only with a restart", path);
}

static bool has_found(const struct db_findings *findings, enum finding what)
{
    for (unsigned i = 0; i < findings->count; i++)
        if (strcmp(findings->items[i].name, finding_name(what)) == 0)
            return true;
    return false;
}

/* Advises a restart only if the server would start again. */
static void check_restart(pid_t server, struct db_findings *out)
{
    unsigned kept = 0;

    if (!has_found(out, FINDING_CONFIGURATION_ERROR)) {
        check_binary(server, out);
        return;
    }
    for (unsigned i = 0; i < out->count; i++)
        if (strcmp(out->items[i].name, finding_name(FINDING_RESTART_PENDING)) != 0)
            out->items[kept++] = out->items[i];
    out->count = kept;
}

static enum error_code complete_configuration(struct worker *worker)
{
    struct text *configuration = &worker->check_text;

    if (!configuration->size) /* the login failed, for example */
        return error_set(&worker->check_error, ERR_REFUSED, "%s",
                         worker->findings.count ? worker->findings.items[0].problem
                                                : "this kind of server does not report them");
    text_add(configuration, " " CONFIGURATION_MEMORY "=%" PRIu64, configuration_memory_mb());
    if (configuration->failed || configuration->size > CONFIGURATION_BYTES_MAX)
        return error_set(&worker->check_error, ERR_NO_MEMORY, "they take more than %d kB",
                         CONFIGURATION_BYTES_MAX / 1000);
    return ERR_OK;
}

static void check_job(void *context)
{
    struct worker *worker = context;
    const struct check_order *order = &worker->checking;
    struct check_request request = {
        .lost_record = order->lost_record,
        .server = order->server,
        .commits_move = order->commits_move,
        .booted_writable = worker->booted_writable,
        .booted_foreign = worker->booted_foreign,
        .switchover = order->switchover,
        .source_host = order->host,
        .source_port = order->port,
        .copies = order->copies,
        .regular = order->regular,
        .rules = order->regular ? NULL : &worker->check_text,
        .configuration = order->configuration ? &worker->check_text : NULL,
    };

    worker->check_code = worker->kind->check(worker->adapter, &worker->check_call, &request,
                                             &worker->findings, &worker->check_error);
    if (worker->check_code == ERR_OK && order->configuration)
        worker->check_code = complete_configuration(worker);
    else if (worker->check_code == ERR_OK && !order->regular)
        check_restart(order->server, &worker->findings);
}

/* A primary writes its record again (worker_upkeep.c), which corrects its replicas too. */
static uint64_t lost_record(const struct worker *worker, uint64_t now_us)
{
    const struct worker_records *records = &worker->records;

    return worker->probed.read_only && records->wrong_since_us && records->found < records->newest &&
                   now_us > records->wrong_since_us + RECORD_RESTORED_US
               ? records->newest
               : 0;
}

static void begin_check(struct worker *worker, const struct check_order *order)
{
    uint64_t now_us = clock_now_us();

    if (worker->state == MHA__DB_STATE__DB_DOWN) {
        worker_answer_error(worker, order->id, "the database is down");
        return;
    }
    worker->checking = *order;
    worker->checking.lost_record = lost_record(worker, now_us);
    worker->checking.server = worker->server.pid;
    worker->checking.commits_move =
        !worker->probed.read_only && now_us < worker->commits.moved_us + COMMITS_MOVE_US;
    worker->check_error = (struct error){0};
    worker->check_call.deadline_us = now_us + CHECK_LIMIT_US;
    atomic_store(&worker->check_call.stop, STOP_NONE);
    timer_set(worker->check_timer, worker->check_call.deadline_us);
    task_run(&worker->check_task, check_job, worker);
}

static void on_check_timer(void *arg)
{
    struct worker *worker = arg;

    atomic_store(&worker->check_call.stop, STOP_DEADLINE);
    worker->kind->interrupt(worker->adapter, CONN_CHECK);
}

static void answer_check(struct worker *worker)
{
    Mha__Finding findings[FINDINGS_MAX], *pointers[FINDINGS_MAX];
    Mha__DbReply reply = MHA__DB_REPLY__INIT;
    Mha__DbObservation observation;

    if (worker->check_code != ERR_OK) {
        if (!worker->checking.regular) /* the agent logs what lasts of those */
            log_warning("check: %s", worker->check_error.text);
        worker_answer_error(worker, worker->checking.id,
                            worker->check_error.text[0] ? worker->check_error.text : "check failed");
        return;
    }
    if (!worker->checking.configuration)
        worker->would_not_start = has_found(&worker->findings, FINDING_CONFIGURATION_ERROR);
    worker_fill_observation(worker, worker->view_us, &observation);
    reply.id = worker->checking.id;
    reply.observation = &observation;
    fill_findings(worker, &reply, findings, pointers);
    worker_send(worker, &reply);
}

static void on_check_done(void *context)
{
    struct worker *worker = context;
    struct check_order next = worker->check_pending;

    timer_set(worker->check_timer, 0);
    answer_check(worker);
    text_free(&worker->check_text);
    worker->check_pending.id = 0;
    if (next.id)
        begin_check(worker, &next);
}

void worker_check(struct worker *worker, uint64_t id, const Mha__DbCheck *check)
{
    struct check_order order = {.id = id,
                                .switchover = check->switchover,
                                .copies = check->copies,
                                .regular = check->regular,
                                .configuration = check->configuration,
                                .port = check->source_port};

    snprintf(order.host, sizeof order.host, "%s", check->source_host);
    if (order.host[0] && (order.port == 0 || order.port > 65535)) {
        worker_answer_error(worker, id, "unknown or malformed request");
        return;
    }
    if (!task_busy(&worker->check_task)) {
        begin_check(worker, &order);
        return;
    }
    if (order.regular && worker->check_pending.id && !worker->check_pending.regular) {
        worker_answer_error(worker, id, "another check is waiting");
        return;
    }
    if (worker->checking.regular) {
        atomic_store(&worker->check_call.stop, STOP_NEWER);
        worker->kind->interrupt(worker->adapter, CONN_CHECK);
    }
    worker_answer_error(worker, worker->check_pending.id, "superseded by a newer request");
    worker->check_pending = order;
}

bool worker_check_start(struct worker *worker)
{
    worker->check_timer = timer_new(worker->base, on_check_timer, worker);
    return worker->check_timer && worker_housekeeping_start(worker) &&
           task_start(&worker->check_task, "dbw-check", worker->base, on_check_done, worker);
}
