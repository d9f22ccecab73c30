/* link.h - questions to one endpoint, and its answers: frames (proto/control.proto) on a transport. One
 * question at a time. Never blocks. */
#ifndef MHA_CLIENT_LIB_LINK_H
#define MHA_CLIENT_LIB_LINK_H

#include <stdbool.h>

#include "client/lib/transport.h"
#include "control.pb-c.h"

#define LINK_QUESTION_BYTES 64

struct link {
    struct transport *transport; /* NULL: not connected */
    uint8_t question[LINK_QUESTION_BYTES];
    size_t question_size, sent;
    uint8_t *answer; /* what has come of it, its length first */
    size_t came, room;
    uint64_t asked_us; /* the question that is open left then, or later */
    /* A remote endpoint: this host's clock was at least `ahead_us` ahead of its clock at `compared_us`. */
    bool remote;
    int64_t ahead_us;
    uint64_t compared_us; /* 0: never */
};

/* 0, or one of MHA4RDB_E... */
int link_open(struct link *link, const struct endpoint *endpoint, struct why *why);
void link_close(struct link *link); /* also one that is not open */

/* The question leaves with the next link_step. */
void link_ask(struct link *link, const Mha__ControlRequest *request, uint64_t now_us);
/* Sends and receives what there is. *reply: a whole answer, the caller's; NULL: none yet. After an error the
 * link is of no further use: close it. The end of a lease in an answer is by this host's clock, and never
 * later than it is by its own. */
int link_step(struct link *link, Mha__ControlReply **reply, struct why *why);

#endif
