/* The agent's checks, on a connection of their own: they log in at other hosts and try locks, and a failover
 * must not wait for that. Nothing that they do changes anything. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/configuration.h"
#include "db/server_program.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define CHECK_LIMIT_US 20000000
#define RECORD_RESTORED_US 5000000 /* after a dump was loaded on the primary */

/* A check request and its id. */
struct check_order {
    uint64_t id;
    bool switchover, copies, regular, configuration;
    char host[DB_TEXT_BYTES]; /* "": no login there */
    unsigned port;
};

struct worker_check {
    struct task task;
    struct timer *timer;
    struct check_order running, pending;
    /* the job's arguments and results */
    struct check_request request;
    struct adapter_call call;
    enum error_code code;
    struct error error;
    struct db_findings findings;
    struct text text; /* the access rules or the configuration, until they are sent */
};

static void fill_findings(struct worker *worker, Mha__DbReply *reply, Mha__Finding *findings,
                          Mha__Finding **pointers)
{
    struct worker_check *check = worker->check;

    for (unsigned i = 0; i < check->findings.count; i++) {
        mha__finding__init(&findings[i]);
        findings[i].name = (char *)check->findings.items[i].name;
        findings[i].subject = check->findings.items[i].subject;
        findings[i].problem = check->findings.items[i].problem;
        findings[i].remedy = check->findings.items[i].remedy;
        findings[i].fatal = check->findings.items[i].fatal;
        pointers[i] = &findings[i];
    }
    reply->server_id = check->findings.server_id;
    reply->limits = check->findings.limits;
    reply->settings = check->findings.settings;
    if (check->text.data && check->running.configuration)
        reply->configuration = check->text.data;
    else if (check->text.data && !check->text.failed)
        reply->access_rules = check->text.data;
    reply->n_findings = check->findings.count;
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
    struct worker_check *check = worker->check;
    struct text *configuration = &check->text;

    if (!configuration->size) /* the login failed, for example */
        return error_set(&check->error, ERR_REFUSED, "%s",
                         check->findings.count ? check->findings.items[0].problem
                                               : "this kind of server does not report them");
    text_add(configuration, " " CONFIGURATION_MEMORY "=%" PRIu64, configuration_memory_mb());
    if (configuration->failed || configuration->size > CONFIGURATION_BYTES_MAX)
        return error_set(&check->error, ERR_NO_MEMORY, "they take more than %d kB",
                         CONFIGURATION_BYTES_MAX / 1000);
    return ERR_OK;
}

static void check_job(void *context)
{
    struct worker *worker = context;
    struct worker_check *check = worker->check;
    const struct check_order *order = &check->running;

    check->code =
        worker->kind->check(worker->adapter, &check->call, &check->request, &check->findings, &check->error);
    if (check->code == ERR_OK && order->configuration)
        check->code = complete_configuration(worker);
    else if (check->code == ERR_OK && !order->regular)
        check_restart(check->request.server, &check->findings);
}

/* A primary writes its record again (worker_upkeep.c), which corrects its replicas too. */
static uint64_t lost_record(const struct worker *worker, uint64_t now_us)
{
    const struct wrong_record record = worker_wrong_record(worker);

    return worker->probed.read_only && record.since_us && record.found < record.newest &&
                   now_us > record.since_us + RECORD_RESTORED_US
               ? record.newest
               : 0;
}

/* The thread gets the server's state as it is when the check begins. */
static void prepare_check_request(struct worker *worker, uint64_t now_us)
{
    struct worker_check *check = worker->check;
    const struct check_order *order = &check->running;

    check->request = (struct check_request){
        .lost_record = lost_record(worker, now_us),
        .server = worker->server.pid,
        .commits_move = worker_commits_move(worker, now_us),
        .switchover = order->switchover,
        .source_host = order->host,
        .source_port = order->port,
        .copies = order->copies,
        .regular = order->regular,
        .rules = order->regular ? NULL : &check->text,
        .configuration = order->configuration ? &check->text : NULL,
    };
    worker_describe_boot(worker, &check->request);
}

static void begin_check(struct worker *worker, const struct check_order *order)
{
    struct worker_check *check = worker->check;
    uint64_t now_us = clock_now_us();

    if (worker->state == MHA__DB_STATE__DB_DOWN) {
        worker_answer_error(worker, order->id, "the database is down");
        return;
    }
    check->running = *order;
    prepare_check_request(worker, now_us);
    check->error = (struct error){0};
    check->call.deadline_us = now_us + CHECK_LIMIT_US;
    atomic_store(&check->call.stop, STOP_NONE);
    timer_set(check->timer, check->call.deadline_us);
    task_run(&check->task, check_job, worker);
}

static void on_check_timer(void *arg)
{
    struct worker *worker = arg;

    atomic_store(&worker->check->call.stop, STOP_DEADLINE);
    worker->kind->interrupt(worker->adapter, CONN_CHECK);
}

static void answer_check(struct worker *worker)
{
    struct worker_check *check = worker->check;
    Mha__Finding findings[FINDINGS_MAX], *pointers[FINDINGS_MAX];
    Mha__DbReply reply = MHA__DB_REPLY__INIT;
    Mha__DbObservation observation;

    if (check->code != ERR_OK) {
        if (!check->running.regular) /* the agent logs what lasts of those */
            log_warning("check: %s", check->error.text);
        worker_answer_error(worker, check->running.id,
                            check->error.text[0] ? check->error.text : "check failed");
        return;
    }
    if (!check->running.configuration)
        worker_note_would_not_start(worker, has_found(&check->findings, FINDING_CONFIGURATION_ERROR));
    worker_fill_observation(worker, worker->view_us, &observation);
    reply.id = check->running.id;
    reply.observation = &observation;
    fill_findings(worker, &reply, findings, pointers);
    worker_send(worker, &reply);
}

static void on_check_done(void *context)
{
    struct worker *worker = context;
    struct worker_check *check = worker->check;
    struct check_order next = check->pending;

    timer_set(check->timer, 0);
    answer_check(worker);
    text_free(&check->text);
    check->pending.id = 0;
    if (next.id)
        begin_check(worker, &next);
}

void worker_check(struct worker *worker, uint64_t id, const Mha__DbCheck *asked)
{
    struct worker_check *check = worker->check;
    struct check_order order = {.id = id,
                                .switchover = asked->switchover,
                                .copies = asked->copies,
                                .regular = asked->regular,
                                .configuration = asked->configuration,
                                .port = asked->source_port};

    snprintf(order.host, sizeof order.host, "%s", asked->source_host);
    if (order.host[0] && (order.port == 0 || order.port > 65535)) {
        worker_answer_error(worker, id, "unknown or malformed request");
        return;
    }
    if (!task_busy(&check->task)) {
        begin_check(worker, &order);
        return;
    }
    if (order.regular && check->pending.id && !check->pending.regular) {
        worker_answer_error(worker, id, "another check is waiting");
        return;
    }
    if (check->running.regular) {
        atomic_store(&check->call.stop, STOP_NEWER);
        worker->kind->interrupt(worker->adapter, CONN_CHECK);
    }
    worker_answer_error(worker, check->pending.id, "superseded by a newer request");
    check->pending = order;
}

bool worker_check_start(struct worker *worker)
{
    struct worker_check *check = worker->check = calloc(1, sizeof *check);

    if (!check)
        return false;
    check->timer = timer_new(worker->base, on_check_timer, worker);
    return check->timer && task_start(&check->task, "dbw-check", worker->base, on_check_done, worker);
}
