/* answer.h - what mha4rdb-gate answers, as pure functions of what it knows.
 *
 * The gate asks the agent, keeps its last StatusReply, and answers unauthenticated clients from that. Nothing
 * here does I/O, reads a clock or remembers anything, so that each answer can be tested against a situation
 * made by hand. man/mha4rdb-gate.8 lists the routes.
 *
 * A health route says 200 only for what is known to be so now. The primary's lease has its own deadline,
 * which ends it even if the agent hangs. Everything else a node says of itself holds for STATUS_STALE_US
 * after the agent said it. */
#ifndef MHA_GATE_ANSWER_H
#define MHA_GATE_ANSWER_H

#include <stdbool.h>
#include <stddef.h>

#include "common/status/view.h"

#define GATE_TARGET_BYTES_MAX 2048 /* longer ones get 400 */

struct gate_answer {
    int code;
    const char *type; /* Content-Type; NULL without a body */
    char *body;       /* malloc'd, the caller's; NULL: none */
    size_t size;
    const char *headers; /* further ones, each with its end of line; NULL: none */
    bool goes_on;        /* the first event of a stream */
};

/* `target`: path and query as asked, percent-encoded. Always fills `out`; 404 for what there is not. */
void gate_answer(const struct status_view *view, const char *target, struct gate_answer *out);

/* HAProxy's agent check of a health route: "up\n" or "down #why\n". */
void gate_agent_check(const struct status_view *view, const char *route, char *out, size_t size);

#endif
