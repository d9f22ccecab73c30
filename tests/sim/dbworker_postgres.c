/* What the adapter of db/postgres does to a named-wait server (postgres.h), statement by statement, and
 * what it makes of a probe. When a rule needs proof and which timeline a promotion takes is decided by the
 * product's own rule.c and timeline.c. */
#include <inttypes.h>
#include <stdio.h>

#include "db/postgres/rule.h"
#include "db/postgres/timeline.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/dbworker.h"

#define PROOF_US 1500000u /* as in postgres_rule.c */

/* worker_model.stage. Each but the first of an operation is reached from the one before it, or by go_to. */
enum stage {
    BEGIN,
    RULE_NOBODY_IS_SET = 10,
    RULE_NOBODY_HOLDS,
    RULE_IS_SET,
    RULE_HOLDS,
    PROMOTION_IS_ASKED = 20,
    PROMOTION_IS_OVER,
    RECORD_IS_WRITTEN,
    RECEIVER_IS_ENDED = 30,
    RECEIVER_IS_GONE,
    TARGET_HAS_ALL = 40,
};

static struct worker_model *worker_of(struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].worker;
}

static enum worker_outcome go_to(struct worker_model *worker, enum stage stage)
{
    worker->stage = stage - 1;
    return OUTCOME_NEXT;
}

/* What it knows of one start of the server is void for the next. */
static struct worker_rule *known_rule(struct cluster *cluster, unsigned host)
{
    struct worker_rule *known = &worker_of(cluster, host)->rule;
    uint64_t incarnation = cluster->hosts[host].server->incarnation;

    if (known->incarnation != incarnation)
        *known = (struct worker_rule){.incarnation = incarnation};
    return known;
}

static bool is_proven(struct cluster *cluster, unsigned host)
{
    const struct worker_rule *known = known_rule(cluster, host);

    return known->proven.acks > 0 &&
           named_rule_equals(&known->proven, &cluster->hosts[host].server->postgres.setting);
}

/* ---- looking ---- */

void worker_postgres_sample(struct cluster *cluster, unsigned host, struct worker_view *view)
{
    const struct server *server = cluster->hosts[host].server;
    const struct worker_rule *known = known_rule(cluster, host);
    bool closed = server->postgres.standby || (server->read_only && known->closed_here);
    const struct named_rule *rule = closed ? &known->opening : &server->postgres.setting;
    unsigned marks = 0;

    while (marks < server->log.count && server->log.txns[marks].promotion)
        marks++;
    view->empty = marks == server->log.count;
    if (view->empty)
        view->executed[0] = view->received[0] = '\0';
    view->read_only = closed;
    view->acks = rule->acks;
    view->acknowledgers = rule->names;
    view->acks_enforced = rule->acks == 0 || is_proven(cluster, host);
    view->receiving = server->connection.up;
    view->acknowledging = view->receiving;
    view->receiver_stopped = !server->configured && !server->receiver_on;
    view->drained = server->relay.count == 0;
}

/* ---- the commit rule ---- */

static void product_rule(const struct cluster *cluster, const struct named_rule *rule, struct pg_rule *out)
{
    *out = (struct pg_rule){.acks = rule->acks};
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (rule->names & 1u << i)
            snprintf(out->names[out->count++], DB_NODE_BYTES, "%s", cluster_host_name(cluster, i));
}

/* No walsender has a priority, and a commit is seen to wait. */
static bool nobody_can_answer(struct cluster *cluster, unsigned host)
{
    return postgres_priorities_within(cluster, host, 0) && cluster->hosts[host].server->postgres.commits_wait;
}

static bool needs_proof(struct cluster *cluster, unsigned host, const struct named_rule *rule)
{
    const struct named_rule *setting = &cluster->hosts[host].server->postgres.setting;
    bool proven = is_proven(cluster, host);
    struct pg_rule present, wanted;

    if (rule->closed || setting->closed)
        return rule->closed || (!proven && rule->acks > 0);
    product_rule(cluster, setting, &present);
    product_rule(cluster, rule, &wanted);
    return pg_rule_needs_proof(&present, proven, &wanted);
}

/* pg_enforce: the running operation goes on with the stages of a rule. */
static enum worker_outcome enforce(struct cluster *cluster, unsigned host, struct named_rule rule)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct worker_rule *known = known_rule(cluster, host);
    const struct named_rule *setting = &cluster->hosts[host].server->postgres.setting;
    bool proves = needs_proof(cluster, host, &rule);

    if (named_rule_equals(&rule, setting) && (rule.acks == 0 || is_proven(cluster, host)))
        return OUTCOME_DONE;
    known->proven.acks = 0;
    known->before = *setting;
    known->proof_until_us = cluster_clock_us(cluster, host) + PROOF_US;
    worker->running.rule = rule;
    worker->running.nobody =
        rule.closed || setting->closed ? NAMED_RULE_CLOSED : (struct named_rule){.acks = rule.acks};
    return go_to(worker, proves ? RULE_NOBODY_IS_SET : RULE_IS_SET);
}

/* That of a closed server is only remembered, for its opening. */
static enum worker_outcome take_rule(struct cluster *cluster, unsigned host)
{
    const struct worker_request *request = &worker_of(cluster, host)->running;
    struct worker_rule *known = known_rule(cluster, host);
    const struct server *server = cluster->hosts[host].server;

    known->opening = (struct named_rule){.acks = request->acks, .names = request->acks ? request->names : 0};
    known->has_opening = true;
    if (server->postgres.standby)
        return OUTCOME_DONE;
    return enforce(cluster, host, server->read_only ? NAMED_RULE_CLOSED : known->opening);
}

static void set_rule(struct cluster *cluster, unsigned host, struct named_rule rule)
{
    struct server *server = cluster->hosts[host].server;
    bool opens = server->postgres.setting.closed && !rule.closed && !server->postgres.standby;

    postgres_set_rule(cluster, host, rule);
    if (!opens)
        return;
    server->opening++;
    cluster_trace(cluster, host, "server: open under epoch %" PRIu64, server_epoch(server));
    cluster_check_opening(cluster, host);
}

static enum worker_outcome change_rule(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct worker_rule *known = known_rule(cluster, host);

    switch (worker->stage) {
    case RULE_NOBODY_IS_SET:
        counts_add(&cluster->world->counts, COUNT_RULE_PROVEN, 1);
        set_rule(cluster, host, worker->running.nobody);
        return OUTCOME_NEXT;
    case RULE_NOBODY_HOLDS:
        if (nobody_can_answer(cluster, host))
            return OUTCOME_NEXT;
        if (cluster_clock_us(cluster, host) < known->proof_until_us)
            return OUTCOME_WAIT;
        set_rule(cluster, host, known->before);
        return worker_fail(worker, "the new rule was not read in time: the old one is put back");
    case RULE_IS_SET:
        set_rule(cluster, host, worker->running.rule);
        return worker->running.rule.acks > 0 ? OUTCOME_NEXT : OUTCOME_DONE;
    default:
        if (!postgres_priorities_within(cluster, host, worker->running.rule.names))
            return OUTCOME_WAIT;
        server_ask_for_replies(cluster, host); /* by a commit of its own */
        known->proven = worker->running.rule;
        known->closed_here = known->closed_here || known->proven.closed;
        return OUTCOME_DONE;
    }
}

static enum worker_outcome open_server(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    const struct worker_rule *known = known_rule(cluster, host);
    const struct server *server = cluster->hosts[host].server;

    if (server->postgres.standby || server_epoch(server) != worker->running.epoch)
        return worker_fail(worker, "it is not promoted for this epoch");
    if (cluster_clock_us(cluster, host) >= worker->permit.writable_until_us)
        return worker_fail(worker, "the lease has run out meanwhile");
    if (!server->read_only)
        return OUTCOME_DONE;
    if (!known->has_opening)
        return worker_fail(worker, "no commit rule was set");
    return enforce(cluster, host, known->opening);
}

/* With a target the server is stopped once that has all; there is no way back from a smart shutdown. */
static enum worker_outcome close_server(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct worker_rule *known = known_rule(cluster, host);
    struct server *server = cluster->hosts[host].server;
    unsigned flushed = postgres_flushed(cluster, host, worker->running.source);

    if (server->postgres.standby)
        return OUTCOME_DONE;
    if (!worker->running.has_target) {
        if (!server->read_only) {
            known->opening = server->postgres.setting;
            known->has_opening = true;
        }
        return enforce(cluster, host, NAMED_RULE_CLOSED);
    }
    if (worker->stage == BEGIN) {
        if (flushed == 0)
            return worker_fail(worker, "the target does not receive from this server");
        server->closing = true;
        server_kill_sessions(server);
        worker->shutdown_incarnation = worker->incarnation;
        worker_report(cluster, host, worker->view_us);
        return go_to(worker, TARGET_HAS_ALL);
    }
    if (flushed < server->log.count)
        return OUTCOME_WAIT;
    cluster_kill(cluster, host, PROCESS_SERVER);
    return OUTCOME_DONE;
}

/* ---- promoting ---- */

static void write_record(struct cluster *cluster, unsigned host, uint64_t epoch)
{
    struct server *server = cluster->hosts[host].server;
    const int64_t *base = server_epoch(server) ? &server->log.base : NULL;

    server_write_record(cluster, host, epoch, timeline_base(epoch, base, server->timeline));
    if (!server->read_only) /* it was open before it was ours */
        cluster_check_opening(cluster, host);
}

static enum worker_outcome promote(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;
    struct postgres *postgres = &server->postgres;
    const int64_t *base = server_epoch(server) ? &server->log.base : NULL;
    uint64_t epoch = worker->running.epoch;

    switch (worker->stage) {
    case BEGIN:
        if (server_epoch(server) > epoch)
            return worker_fail(worker, "the database holds a newer epoch record");
        if (!postgres->standby || postgres->promoting)
            return go_to(worker, PROMOTION_IS_OVER);
        if (postgres->setting.closed) /* since its start, or since it was told to follow */
            known_rule(cluster, host)->proven = NAMED_RULE_CLOSED;
        set_rule(cluster, host, NAMED_RULE_CLOSED);
        server->configured = false; /* at a first start nobody has frozen it */
        server_receiver_stop(cluster, host);
        postgres->skipped = timeline_for_epoch(epoch, base, postgres->newest) - 1;
        return go_to(worker, PROMOTION_IS_ASKED);
    case PROMOTION_IS_ASKED:
        known_rule(cluster, host)->closed_here = true;
        postgres_promote(cluster, host);
        return OUTCOME_NEXT;
    case PROMOTION_IS_OVER:
        return postgres->standby ? OUTCOME_WAIT : OUTCOME_NEXT;
    default:
        if (cluster->faults.record_refused[host])
            return worker_fail(worker, "the epoch record is refused");
        if (server_epoch(server) != epoch)
            write_record(cluster, host, epoch);
        server_gtid_text(server, server->log.count - 1, worker->position, sizeof worker->position);
        return take_rule(cluster, host);
    }
}

/* ---- receiving ---- */

static enum worker_outcome freeze(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;

    switch (worker->stage) {
    case BEGIN:
        server->configured = false;
        if (server->relay.count == 0)
            postgres_replayed(cluster, host);
        counts_add(&cluster->world->counts, COUNT_RECEIVER_WENT_ON, server->receiver_on);
        return go_to(worker, server->receiver_on ? RECEIVER_IS_ENDED : RECEIVER_IS_GONE);
    case RECEIVER_IS_ENDED:
        server_receiver_stop(cluster, host);
        return OUTCOME_NEXT;
    default:
        return server->receiver_on ? OUTCOME_WAIT : OUTCOME_DONE;
    }
}

static enum worker_outcome follow(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);
    struct server *server = cluster->hosts[host].server;
    unsigned source = worker->running.source;

    if (!server->postgres.standby) {
        counts_add(&cluster->world->counts, COUNT_STOPPED_TO_FOLLOW, 1);
        cluster_kill(cluster, host, PROCESS_SERVER);
        return worker_fail(worker, "it was promoted: it is stopped, to come back as a standby");
    }
    if (server->configured && server->source == source && server->connection.up && server->postgres.has_slot)
        return OUTCOME_DONE;
    set_rule(cluster, host, NAMED_RULE_CLOSED); /* of one that was taken over as it ran */
    server->postgres.has_slot = true;
    server_follow(cluster, host, source, false);
    return OUTCOME_DONE;
}

static enum worker_outcome drain(struct cluster *cluster, unsigned host)
{
    if (cluster->hosts[host].server->relay.count == 0)
        return OUTCOME_DONE;
    server_delay_applier(cluster, host, false);
    return OUTCOME_WAIT;
}

/* ---- all of it ---- */

enum worker_outcome worker_postgres_carry_out(struct cluster *cluster, unsigned host)
{
    struct worker_model *worker = worker_of(cluster, host);

    if (worker->stage >= RULE_NOBODY_IS_SET && worker->stage <= RULE_HOLDS)
        return change_rule(cluster, host);
    switch (worker->running.op) {
    case DB_OP_FREEZE:
        return freeze(cluster, host);
    case DB_OP_DRAIN:
        return drain(cluster, host);
    case DB_OP_FOLLOW:
        return follow(cluster, host);
    case DB_OP_PROMOTE:
        return promote(cluster, host);
    case DB_OP_OPEN:
        return open_server(cluster, host);
    case DB_OP_SET_COMMIT_RULE:
        return take_rule(cluster, host);
    case DB_OP_CLOSE:
        return close_server(cluster, host);
    default:
        return worker_fail(worker, "not understood");
    }
}

void worker_postgres_late(struct cluster *cluster, unsigned host, const struct worker_request *request,
                          unsigned stage)
{
    if (stage == RULE_NOBODY_IS_SET)
        set_rule(cluster, host, request->nobody);
    else if (stage == RULE_IS_SET)
        set_rule(cluster, host, request->rule);
    else if (stage == PROMOTION_IS_ASKED)
        postgres_promote(cluster, host);
}
