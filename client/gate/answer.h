/* answer.h - what mha4rdb-gate answers, as pure functions of what it knows.
 *
 * The gate asks the agent, keeps its last StatusReply, and answers strangers from that. Nothing here does
 * I/O, reads a clock or remembers anything, so that each answer can be tested against a situation made by
 * hand. man/mha4rdb-gate.8 lists the routes.
 *
 * A health route says 200 only for what is known to be so now. The right to be the primary has a deadline of
 * its own, which ends it though the agent hangs. Everything else a node says of itself holds for
 * GATE_STALE_US after the agent said it. */
#ifndef MHA_CLIENT_GATE_ANSWER_H
#define MHA_CLIENT_GATE_ANSWER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/hook_state.h"
#include "control.pb-c.h"

struct since;

/* An agent that is well answers each second at least, though there is no news. */
#define GATE_STALE_US 5000000u
#define GATE_TARGET_BYTES_MAX 2048 /* longer ones get 400 */

struct gate_view {                   /* what the gate knows; all pure functions take it */
    const Mha__StatusReply *status;  /* NULL: nothing was heard yet */
    uint64_t now_us, heard_us;       /* CLOCK_BOOTTIME; heard_us: when `status` came */
    uint64_t wall_us;                /* CLOCK_REALTIME at now_us */
    uint64_t lag_most_ms;            /* the largest of the last 5 s */
    uint64_t loop_us;                /* when the agent's loop is known to have run last */
    const char *const *tags;         /* "KEY=VALUE", NULL at the end */
    const struct hook_counts *hooks; /* of mha4rdb-hooks; NULL: it has never run here */
    bool codes_only;                 /* routes = "health": empty bodies, no information */
    unsigned port;                   /* of the listener that is asked; 0: not known */
    bool is_https;                   /* that listener has a certificate */
    bool wants_page;                 /* a browser asks: "/" has the page as its body */
    const struct since *since;       /* for how long things have been as they are; NULL: not known */
    const Mha__ControlReply *check;  /* the last answer to `mhactl check`; NULL: none yet */
    uint64_t checked_us;             /* when it came */
};

struct gate_answer {
    int code;
    const char *type; /* Content-Type; NULL without a body */
    char *body;       /* malloc'd, the caller's; NULL: none */
    size_t size;
    const char *headers; /* further ones, each with its end of line; NULL: none */
    bool goes_on;        /* the first event of a stream */
};

/* `target`: path and query as asked, percent-encoded. Always fills `out`; 404 for what there is not. */
void gate_answer(const struct gate_view *view, const char *target, struct gate_answer *out);

/* HAProxy's agent check of a health route: "up\n" or "down #why\n". */
void gate_agent_check(const struct gate_view *view, const char *route, char *out, size_t size);

#endif
