/* New connections through the cluster's addresses, made as a client would make them (DbVisit).
 *
 * The only accounts that other hosts have are the replicas'. They admit the address from which this host replicates,
 * and perhaps no other; and each refusal would be a line in the server's log. So a login is made only where it should
 * succeed. Elsewhere a knock shows that the port answers, and the server's own host shows that it lets clients in.
 *
 * Each visit under way has a thread, so that an address that is out of reach holds up nothing else. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "db/peer_tls.h"
#include "dbworker/certificate.h"
#include "dbworker/knock.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define VISITORS_MAX 16
#define KNOCK_MS 2000
/* After a login that has had its time. */
#define SHORT_KNOCK_MS 500
/* No login for so long after our account was refused. worker_login.c reports that. */
#define REFUSED_US 300000000u
#define IDENTITY_BYTES 128

struct visitor {
    struct worker *worker;
    struct task task;
    /* the job's arguments */
    uint64_t number;
    char address[DB_TEXT_BYTES], host[DB_TEXT_BYTES];
    unsigned port;
    bool own, logs_in;
    char expected[IDENTITY_BYTES];
    /* ... and results */
    bool answered, refused;
    char identity[IDENTITY_BYTES];
    enum error_code code;
    struct error error;
};

struct worker_visits {
    uint64_t refused_until_us;
    unsigned count; /* started so far */
    struct visitor visitors[VISITORS_MAX];
};

/* ---- the job ---- */

static enum error_code log_in_at(const struct visitor *visitor, const char *host,
                                 char identity[IDENTITY_BYTES], struct error *err)
{
    const struct worker *worker = visitor->worker;

    return worker->kind->visit(worker->adapter, host, visitor->port, identity, IDENTITY_BYTES, err);
}

/* The right server, whose certificate does not name the address: that has a finding of its own, and clients that
 * do not verify it get in. */
static bool lacks_only_address(const struct visitor *visitor)
{
    const struct db_settings *settings = &visitor->worker->settings;
    const struct certificate_wanted wanted = {visitor->host, (const char *const[]){visitor->address, NULL}};
    struct certificate_seen seen;
    struct error ignored;

    return peer_tls_verifies(settings) &&
           certificate_fetch(settings, visitor->address, visitor->port, &wanted, &seen, &ignored) == ERR_OK &&
           !seen.trouble[0] && seen.lacks[0];
}

/* `code`, `err`: of the login through the address. The server that is meant is the one at its own address. */
static enum error_code compare_servers(struct visitor *visitor, enum error_code code, struct error *err)
{
    char meant[IDENTITY_BYTES] = "";
    struct error ignored;
    bool comparable = !ip_host_equal(visitor->address, visitor->host) &&
                      log_in_at(visitor, visitor->host, meant, &ignored) == ERR_OK;

    if (comparable && code == ERR_REFUSED && lacks_only_address(visitor))
        comparable = false;
    visitor->refused = code == ERR_REFUSED && !comparable;
    if (!comparable || strcmp(meant, visitor->identity) == 0)
        return ERR_OK;
    if (code == ERR_REFUSED)
        return error_prefix(err, "it refuses a login that the server at %s accepts", visitor->host);
    return error_set(err, ERR_INVALID, "the wrong server answers: \"%s\", and not \"%s\" as at %s",
                     visitor->identity, meant, visitor->host);
}

static enum error_code log_in_through(struct visitor *visitor, struct error *err)
{
    enum error_code code = log_in_at(visitor, visitor->address, visitor->identity, err);
    struct error ignored;

    visitor->answered = code == ERR_OK || code == ERR_REFUSED || code == ERR_BUSY ||
                        knock(visitor->address, visitor->port, SHORT_KNOCK_MS, &ignored) == ERR_OK;
    if (code == ERR_REFUSED || (code == ERR_OK && strcmp(visitor->identity, visitor->expected) != 0))
        return compare_servers(visitor, code, err);
    return code;
}

/* It fails only if the server says that it turns clients away. */
static enum error_code enter_own_server(struct visitor *visitor, struct error *err)
{
    const struct worker *worker = visitor->worker;
    char identity[IDENTITY_BYTES];
    enum error_code code = ERR_OK;

    if (visitor->logs_in) {
        code = log_in_at(visitor, visitor->host, identity, err);
        visitor->refused = code == ERR_REFUSED;
    } else if (worker->kind->find_room) {
        code = worker->kind->find_room(worker->adapter, err);
    }
    return code == ERR_BUSY ? code : ERR_OK;
}

static enum error_code make_visit(struct visitor *visitor, struct error *err)
{
    if (visitor->logs_in && knock_sources_match(visitor->address, visitor->host, visitor->port))
        return log_in_through(visitor, err);
    TRY(knock(visitor->address, visitor->port, KNOCK_MS, err));
    visitor->answered = true;
    return visitor->own ? enter_own_server(visitor, err) : ERR_OK;
}

static void visit_job(void *context)
{
    struct visitor *visitor = context;

    visitor->answered = visitor->refused = false;
    visitor->identity[0] = '\0';
    visitor->code = make_visit(visitor, &visitor->error);
}

/* ---- requests and results ---- */

static void send_result(struct worker *worker, Mha__DbVisitResult *result)
{
    Mha__DbReply reply = MHA__DB_REPLY__INIT;

    reply.visit = result;
    worker_send(worker, &reply);
}

static void on_visit_done(void *context)
{
    struct visitor *visitor = context;
    Mha__DbVisitResult result = MHA__DB_VISIT_RESULT__INIT;

    if (visitor->refused)
        visitor->worker->visits->refused_until_us = clock_now_us() + REFUSED_US;
    result.number = visitor->number;
    result.made = visitor->code != ERR_NO_MEMORY;
    result.answered = visitor->answered;
    if (visitor->code == ERR_OK)
        result.identity = visitor->identity;
    else
        result.failure = visitor->error.text;
    send_result(visitor->worker, &result);
}

/* NULL: all are busy, and there can be no more. */
static struct visitor *idle_visitor(struct worker *worker)
{
    struct worker_visits *visits = worker->visits;
    struct visitor *visitor = visits->visitors;

    for (; visitor < visits->visitors + visits->count; visitor++)
        if (!task_busy(&visitor->task))
            return visitor;
    if (visits->count == VISITORS_MAX ||
        !task_start(&visitor->task, "dbw-visit", worker->base, on_visit_done, visitor))
        return NULL;
    visits->count++;
    visitor->worker = worker;
    return visitor;
}

void worker_visit(struct worker *worker, const Mha__DbVisit *asked)
{
    struct visitor *visitor = idle_visitor(worker);

    if (!visitor) {
        Mha__DbVisitResult result = MHA__DB_VISIT_RESULT__INIT;

        result.number = asked->number;
        send_result(worker, &result);
        return;
    }
    visitor->number = asked->number;
    snprintf(visitor->address, sizeof visitor->address, "%s", asked->address);
    snprintf(visitor->host, sizeof visitor->host, "%s", asked->host);
    snprintf(visitor->expected, sizeof visitor->expected, "%s", asked->identity);
    visitor->port = asked->port;
    visitor->own = asked->own;
    visitor->logs_in =
        worker->kind->visit && asked->host[0] && clock_now_us() >= worker->visits->refused_until_us;
    task_run(&visitor->task, visit_job, visitor);
}

bool worker_visits_start(struct worker *worker)
{
    worker->visits = calloc(1, sizeof *worker->visits);
    return worker->visits != NULL;
}
