/* regular.h - `mhactl check`, made by the agent itself all the time: its fatal findings are in the status.
 *
 * Each agent checks its own server (server_check.h). In a round it asks every member for what that found
 * last, and compares them as for an operator; a round asks no server anything. Fatal findings that last
 * (lasting.h) are put into agent->findings, for the verdict (agent/cluster/verdict.h).
 *
 * A round is made as soon as a member reports a new result, and every few seconds. So a cause is shown
 * SERVER_CHECK_US + LASTING_US + some seconds after it came at the latest, and LOCAL_CHECK_US later where it
 * keeps the check from ending. */
#ifndef MHA_API_CHECK_REGULAR_H
#define MHA_API_CHECK_REGULAR_H

#include "agent/agent.h"
#include "agent/api/check/lasting.h"

/* Zeroed at first, but for `agent`. */
struct regular {
    struct agent *agent;
    struct lasting lasting;
    uint64_t began_us; /* the last round */
    uint64_t news;     /* what the members had reported by then */
};

/* While no round is under way. true: one is to begin now. */
bool regular_begin_round(struct regular *regular);
/* Whether that member is asked in a round. An older agent is not: it would check all its tables each time. */
bool regular_asks(const struct regular *regular, const char *member);
/* What a round has found, or, `by_operator`, a whole `mhactl check`. */
void regular_take(struct regular *regular, const struct findings *found, bool by_operator);
/* The results that the members have just given, for the status; `tries` is empty afterwards. */
void regular_keep_tries(struct regular *regular, struct tries *tries);
void regular_free(struct regular *regular);

#endif
