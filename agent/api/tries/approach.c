#include "agent/api/tries/approach.h"

#include <stdio.h>

#include "agent/cluster/site_vip.h"
#include "common/base/ip_address.h"

#define FAILURES_MAX 2
/* A member whose dbworker has been silent for longer is not asked. */
#define OBSERVED_MAX_MS 5000

#define REMEDY_NO_ANSWER                                                                               \
    "ip neighbour show   (on the host that tried: the network must obey gratuitous ARP, or route the " \
    "address; "                                                                                        \
    "also check the firewalls, and the addresses that the server listens on)"
#define REMEDY_ANSWER                                                                                     \
    "mhactl check   (if the server is full, close idle connections or raise max_connections; if another " \
    "server answers, remove the address from its host)"

/* NULL: it has left, or has not reported yet. */
static const struct policy_node *holder_of(const struct approach *approach, const struct policy_input *input)
{
    const struct policy_node *holder = policy_find_node(input, approach->holder);

    return holder && holder->report ? holder : NULL;
}

static bool can_visit(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__NodeReport *report = node->report;

    return !node->arbiter && report && report->database && report->database->makes_visits &&
           report->observed_ms <= OBSERVED_MAX_MS && policy_node_reachable(input, node);
}

/* NULL: there is none left. */
static const struct policy_node *next_witness(struct approach *approach, const struct policy_input *input)
{
    for (; approach->passed < input->node_count && approach->failures < FAILURES_MAX;
         approach->passed++, approach->turn++) {
        const struct policy_node *node = &input->nodes[approach->turn % input->node_count];
        if (node->id != approach->holder && can_visit(input, node) &&
            !policy_vips_are_apart(input, node, holder_of(approach, input)))
            return node;
    }
    return NULL;
}

static void ask_next(struct approach *approach, struct visits *visits, const struct policy_input *input)
{
    const struct policy_node *holder = holder_of(approach, input);
    bool got_through = approach->made && !approach->failure[0];
    const struct policy_node *by = got_through ? NULL : next_witness(approach, input);
    Mha__DbVisit asked = MHA__DB_VISIT__INIT;

    approach->runs = holder && (by || (!approach->failure[0] && can_visit(input, holder)));
    if (!approach->runs)
        return;
    approach->at_holder = !by;
    asked.own = !by;
    asked.address = approach->address;
    asked.host = holder->report->database_host;
    asked.port = approach->port = holder->report->database_port;
    asked.identity = approach->identity;
    snprintf(approach->asked, sizeof approach->asked, "%s", (by ? by : holder)->name);
    visits_ask(visits, by ? by : holder, &asked, &approach->visit);
}

static void take_visit(struct approach *approach)
{
    const struct visit *visit = &approach->visit;

    if (!approach->at_holder || !approach->made || visit->failure[0])
        snprintf(approach->by, sizeof approach->by, "%s", approach->asked);
    approach->made = true;
    approach->logged_in = visit->identity[0];
    approach->failure[0] = '\0';
    approach->remedy = visit->answered ? REMEDY_ANSWER : REMEDY_NO_ANSWER;
    if (approach->logged_in)
        snprintf(approach->identity, sizeof approach->identity, "%s", visit->identity);
    if (visit->failure[0])
        snprintf(approach->failure, sizeof approach->failure, "a new connection to %s fails: %s",
                 IP_HOST_PORT(approach->address, approach->port), visit->failure);
}

void approach_step(struct approach *approach, struct visits *visits, const struct policy_input *input)
{
    while (approach->runs && !approach->visit.waits) {
        const struct visit *visit = &approach->visit;

        if (visit->made)
            take_visit(approach);
        if (approach->at_holder || approach->logged_in) {
            approach->runs = false;
            return;
        }
        if (!visit->made || visit->failure[0]) {
            approach->failures += visit->made;
            approach->passed++;
            approach->turn++;
        }
        ask_next(approach, visits, input);
    }
}

void approach_begin(struct approach *approach, struct visits *visits, const struct policy_input *input,
                    const char *address, uint64_t holder)
{
    if (approach->holder != holder) {
        approach->identity[0] = '\0';
        approach->turn = (unsigned)(input->self - input->nodes);
    }
    snprintf(approach->address, sizeof approach->address, "%s", address);
    approach->holder = holder;
    approach->made = approach->logged_in = false;
    approach->failure[0] = '\0';
    approach->passed = approach->failures = 0;
    ask_next(approach, visits, input);
    approach_step(approach, visits, input);
}

void approach_cancel(struct approach *approach, struct visits *visits)
{
    visits_cancel(visits, &approach->visit);
    approach->runs = false;
}
