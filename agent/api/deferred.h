/* deferred.h - commands that wait for a feature level which is about to come into force, as in a new cluster
 * or just after an upgrade. They wait on the agent that was asked, before they go to the leader. */
#ifndef MHA_API_DEFERRED_H
#define MHA_API_DEFERRED_H

#include "agent/api/requester.h"

#define DEFERRED_MAX 8

/* Zeroed at first. */
struct deferred {
    struct deferred_command {
        struct requester requester; /* a client */
        Mha__ControlRequest *asked; /* a copy; NULL: the slot is free */
        unsigned level;
        uint64_t until_us;
    } commands[DEFERRED_MAX];
};

/* false: the command need not or cannot wait, and is the caller's to handle. */
bool deferred_add(struct deferred *deferred, struct agent *agent, const struct requester *requester,
                  const Mha__ControlRequest *asked, unsigned level);
/* After each step, until false: a command whose wait is over. The caller handles it, and frees `asked`.
 * Commands whose client has gone are dropped. */
bool deferred_take(struct deferred *deferred, struct agent *agent, struct deferred_command *out);
/* Refuses all that still wait. */
void deferred_stop(struct deferred *deferred, struct agent *agent);

#endif
