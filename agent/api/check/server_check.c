#include "agent/api/check/server_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/check/certificate_check.h"
#include "agent/api/check/lasting.h"
#include "agent/api/check/local_check.h"
#include "common/base/clock.h"
#include "common/base/message.h"

/* After a change of role, which is over by then. */
#define SETTLE_US 3000000u
/* After a fatal finding: what passes must be seen to have passed before it would be shown, and what
 * comes back must be seen to do so. */
#define AGAIN_US (LASTING_US * 2 / 5)
#define AGAIN_FOR_US 60000000u
/* Operations that follow each other without a break do not put the check off for longer. */
#define OVERDUE_US 5000000u
#define CONFIGURATION_FRESH_US 3000000u

static void server_check_forget(struct server_check *check)
{
    mha__db_reply__free_unpacked(check->reply, NULL);
    check->reply = NULL;
    check->error[0] = '\0';
}

/* A pooler counts too: it is away for a moment whenever it restarts. */
static bool has_fault(const struct server_check *check)
{
    for (size_t i = 0; check->reply && i < check->reply->n_findings; i++)
        if (check->reply->findings[i]->fatal || finding_is(check->reply->findings[i]->name, FINDING_POOLER))
            return true;
    return check->error[0] != '\0';
}

void server_check_keep(struct server_check *check, enum error_code code, const char *why,
                       const Mha__DbReply *reply)
{
    uint64_t now_us = clock_now_us(), pause_us = SERVER_CHECK_US;

    server_check_forget(check);
    check->ended_us = now_us;
    if (code != ERR_OK || !reply)
        snprintf(check->error, sizeof check->error, "%s", why);
    else if (!(check->reply = message_copy(&reply->base)))
        snprintf(check->error, sizeof check->error, "the agent is out of memory");
    agent_gather(check->agent);
    if (check->reply)
        evidence_take_check(&check->agent->step.evidence, &check->agent->step.input, check->reply->findings,
                            check->reply->n_findings);
    if (!has_fault(check) && check->fatal_since_us)
        check->passed_us = now_us;
    if (!has_fault(check))
        check->fatal_since_us = 0;
    else if (!check->fatal_since_us)
        check->fatal_since_us = now_us;
    if ((check->fatal_since_us && now_us < check->fatal_since_us + AGAIN_FOR_US) ||
        (check->passed_us && now_us < check->passed_us + AGAIN_FOR_US))
        pause_us = AGAIN_US;
    if (check->due_us <= now_us || check->due_us > now_us + SETTLE_US) /* else its role has just changed */
        check->due_us = now_us + pause_us;
    check->agent->checks_made++;
    agent_send_report(check->agent);
    agent_wake(check->agent);
}

static void on_checked(void *context, enum error_code code, const char *why, const Mha__DbReply *reply)
{
    struct server_check *check = context;

    if (check->asked)
        server_check_keep(check, code, why, reply);
    check->asked = false;
}

void server_check_yield(struct server_check *check)
{
    if (check->asked) /* not at once: a switchover may follow */
        check->due_us = clock_now_us() + SETTLE_US;
    check->asked = false;
}

void server_check_hurry(struct server_check *check)
{
    if (check->due_us > clock_now_us() + SETTLE_US && check->due_us > check->ended_us + AGAIN_US)
        check->due_us = check->ended_us + AGAIN_US;
}

void server_check_keep_needs(struct server_check *check, const char *needs)
{
    free(check->former_needs);
    check->former_needs = strdup(needs);
}

/* The primary, if it is another node and serves: a login there says nothing while it does not. */
static const Mha__NodeReport *source_of(const struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!node->self && strcmp(policy_node_role(input, node), "primary") == 0 &&
            node->report->database->state == MHA__DB_STATE__DB_UP)
            return node->report;
    }
    return NULL;
}

static void ask_worker(struct server_check *check, uint64_t now_us)
{
    struct agent *agent = check->agent;
    const Mha__NodeReport *source = source_of(agent);
    Mha__DbRequest request = MHA__DB_REQUEST__INIT;
    Mha__DbCheck body = MHA__DB_CHECK__INIT;
    struct certificate_check certificates;
    struct error err;

    body.regular = true;
    certificate_check_name(agent, &certificates, &body);
    body.copies = agent_settings_copies(agent->settings);
    if (check->former_needs && !source)
        body.former_needs = check->former_needs;
    if (source) {
        body.source_host = source->database_host;
        body.source_port = source->database_port;
    }
    request.body_case = MHA__DB_REQUEST__BODY_CHECK;
    request.check = &body;
    if (dbworker_check(agent->worker, &request, now_us + LOCAL_CHECK_US, on_checked, check, &err) == ERR_OK)
        check->asked = true;
    else
        server_check_keep(check, err.code, err.text, NULL);
}

/* What is found depends on the role, so a new one is checked soon. What was found during the change, such as
 * a login at a primary that had just died, is dropped: operations may put the next check off for so long that
 * it would be shown. */
static void follow_role(struct server_check *check, const Mha__DbObservation *db, uint64_t now_us)
{
    const struct agent *agent = check->agent;
    struct server_role role = {db->incarnation, agent->state.primary.epoch, db->source_epoch, db->open,
                               source_of(agent) != NULL};

    if (memcmp(&role, &check->role, sizeof role) == 0)
        return;
    if (role.incarnation != check->role.incarnation) { /* its data may be a backup's now */
        free(check->former_needs);
        check->former_needs = NULL;
    }
    check->role = role;
    check->asked = false;
    if (check->fatal_since_us && now_us < check->fatal_since_us + LASTING_US) {
        server_check_forget(check);
        check->fatal_since_us = 0;
    }
    if (check->due_us <= now_us || check->due_us > now_us + SETTLE_US)
        check->due_us = now_us + SETTLE_US;
}

static void drop_configuration(struct server_check *check)
{
    free(check->configuration.text);
    check->configuration.text = NULL;
}

void server_check_free(struct server_check *check)
{
    server_check_forget(check);
    drop_configuration(check);
    free(check->former_needs);
    check->former_needs = NULL;
}

static void on_configuration(void *context, enum error_code code, const char *why, const Mha__DbReply *reply)
{
    struct server_check *check = context;

    drop_configuration(check);
    check->configuration.asked = false;
    check->configuration.read_us = clock_now_us();
    snprintf(check->configuration.error, sizeof check->configuration.error, "%s", code == ERR_OK ? "" : why);
    if (code == ERR_OK && reply)
        check->configuration.text = strdup(reply->configuration);
}

static void ask_configuration(struct server_check *check)
{
    Mha__DbRequest request = MHA__DB_REQUEST__INIT;
    Mha__DbCheck body = MHA__DB_CHECK__INIT;
    struct error err = {.text = "mha4rdb-dbworker is not running"};

    body.regular = body.configuration = true;
    request.body_case = MHA__DB_REQUEST__BODY_CHECK;
    request.check = &body;
    if (check->agent->worker &&
        dbworker_check(check->agent->worker, &request, clock_now_us() + LOCAL_CHECK_US, on_configuration,
                       check, &err) == ERR_OK)
        check->configuration.asked = true;
    else
        on_configuration(check, ERR_IO, err.text, NULL);
}

void server_check_configuration(struct server_check *check, Mha__ControlReply *reply)
{
    if (check->configuration.text && clock_now_us() < check->configuration.read_us + CONFIGURATION_FRESH_US) {
        reply->configuration = check->configuration.text;
        check->configuration.read_us = 0; /* the next host gets a new reading */
        return;
    }
    if (!check->asked && !check->configuration.asked) /* they have one place between them */
        ask_configuration(check);
    reply->error = check->configuration.error[0] ? check->configuration.error
                                                 : (char *)"its server has not answered yet";
}

void server_check_step(struct server_check *check)
{
    const struct agent *agent = check->agent;
    const Mha__DbObservation *db = agent->step.input.db;
    uint64_t now_us = clock_now_us();

    if (!agent->worker || !db || db->state == MHA__DB_STATE__DB_DOWN ||
        db->state == MHA__DB_STATE__DB_UNKNOWN) {
        server_check_free(check);
        *check = (struct server_check){.agent = check->agent, .due_us = now_us + SETTLE_US};
        return;
    }
    follow_role(check, db, now_us);
    if (now_us >= check->configuration.read_us + CONFIGURATION_FRESH_US)
        drop_configuration(check);
    /* A server that hangs or refuses the agent is in the status already, and needs no further session. */
    if (check->asked || check->configuration.asked || now_us < check->due_us ||
        db->state != MHA__DB_STATE__DB_UP || agent->step.stopping)
        return;
    if (dbworker_busy(agent->worker) &&
        (agent->step.running_op == DB_OP_NONE || now_us < check->due_us + OVERDUE_US))
        return;
    ask_worker(check, now_us);
}
