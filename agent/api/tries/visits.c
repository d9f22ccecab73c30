#include "agent/api/tries/visits.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"

#define ORDERS_MAX 32
/* A visit is two logins at most. */
#define WORKER_US 8000000u
#define MEMBER_US (WORKER_US + 1000000u)

/* What the own dbworker has been asked. */
struct order {
    uint64_t number; /* 0: the slot is free */
    uint64_t deadline_us;
    struct visit *visit; /* NULL: it is for `requester` */
    struct requester requester;
};

struct visits {
    struct agent *agent;
    struct forwards *forwards;
    uint64_t last_number;
    struct order orders[ORDERS_MAX];
};

static const Mha__DbVisitResult not_made = MHA__DB_VISIT_RESULT__INIT;

static void keep_result(struct visit *visit, const Mha__DbVisitResult *result)
{
    *visit = (struct visit){.agent = visit->agent, .made = result->made, .answered = result->answered};
    snprintf(visit->failure, sizeof visit->failure, "%s", result->failure);
    snprintf(visit->identity, sizeof visit->identity, "%s", result->identity);
}

static void finish_order(struct visits *visits, struct order *order, const Mha__DbVisitResult *result)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    order->number = 0;
    reply.visit = (Mha__DbVisitResult *)result;
    if (order->visit) {
        keep_result(order->visit, result);
        agent_wake(visits->agent);
    } else {
        requester_reply(visits->agent, &order->requester, &reply);
    }
}

static void on_worker_answered(void *context, const Mha__DbVisitResult *result)
{
    struct visits *visits = context;

    for (unsigned i = 0; i < ORDERS_MAX; i++)
        if (result->number && visits->orders[i].number == result->number)
            finish_order(visits, &visits->orders[i], result);
}

static void ask_worker(struct visits *visits, struct order order, const Mha__DbVisit *asked)
{
    struct dbworker *worker = visits->agent->worker;
    struct order *slot = visits->orders;
    Mha__DbVisit numbered = *asked;

    while (slot < visits->orders + ORDERS_MAX && slot->number)
        slot++;
    numbered.number = order.number = ++visits->last_number;
    order.deadline_us = clock_now_us() + WORKER_US;
    if (slot < visits->orders + ORDERS_MAX && worker &&
        dbworker_visit(worker, &numbered, on_worker_answered, visits))
        *slot = order;
    else
        finish_order(visits, &order, &not_made);
}

static void on_member_answered(void *context, const Mha__ControlReply *reply)
{
    struct visit *visit = context;

    agent_wake(visit->agent);
    keep_result(visit, reply && reply->visit ? reply->visit : &not_made);
}

void visits_ask(struct visits *visits, const struct policy_node *by, const Mha__DbVisit *asked,
                struct visit *out)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;

    *out = (struct visit){.agent = visits->agent, .waits = true};
    if (by->self) {
        ask_worker(visits, (struct order){.visit = out}, asked);
        return;
    }
    check.local = check.regular = true; /* which costs an older agent nothing */
    check.visit = (Mha__DbVisit *)asked;
    request.body_case = MHA__CONTROL_REQUEST__BODY_CHECK;
    request.check = &check;
    out->waits = forward_send(visits->forwards, by->id, &request, MEMBER_US, on_member_answered, out);
}

void visits_cancel(struct visits *visits, struct visit *visit)
{
    if (!visit->waits)
        return;
    visit->waits = false;
    forward_forget(visits->forwards, visit);
    for (unsigned i = 0; i < ORDERS_MAX; i++)
        if (visits->orders[i].visit == visit)
            visits->orders[i].number = 0;
}

void visits_serve(struct visits *visits, const struct requester *requester, const Mha__DbVisit *asked)
{
    ask_worker(visits, (struct order){.requester = *requester}, asked);
}

void visits_step(struct visits *visits)
{
    uint64_t now_us = clock_now_us();

    for (unsigned i = 0; i < ORDERS_MAX; i++)
        if (visits->orders[i].number && (now_us >= visits->orders[i].deadline_us || !visits->agent->worker))
            finish_order(visits, &visits->orders[i], &not_made);
}

struct visits *visits_new(struct agent *agent, struct forwards *forwards)
{
    struct visits *visits = calloc(1, sizeof *visits);

    if (visits)
        *visits = (struct visits){.agent = agent, .forwards = forwards};
    return visits;
}

void visits_free(struct visits *visits)
{
    free(visits);
}
