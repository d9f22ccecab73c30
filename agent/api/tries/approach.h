/* approach.h - one try of one address: whether a new client gets through it to the server that is to answer there.
 *
 * Another member makes the visit, since a host reaches its own addresses whatever the network does. One that fails
 * may itself be at fault, so a second is asked, if there is one. The server's own member is asked if no other can
 * be, or if the other could only see that the port answers.
 * A member in a site with addresses of its own is never asked. */
#ifndef MHA_API_TRIES_APPROACH_H
#define MHA_API_TRIES_APPROACH_H

#include "agent/api/tries/visits.h"

/* Zeroed at first, and used for one try after the other. It stays where it is while it `runs`. */
struct approach {
    bool runs;
    char address[DB_TEXT_BYTES];
    /* The last one's result. */
    bool made;                    /* false: no member could try */
    bool logged_in;               /* through the address, so it is known which server answered */
    char failure[TRY_TEXT_BYTES]; /* "": it passed */
    const char *remedy;           /* static */
    char by[GROUP_NAME_BYTES];

    /* private */
    uint64_t holder;
    unsigned port;
    unsigned turn;   /* the index of the member that is asked, or is to be next */
    unsigned passed; /* how many members were passed over or have failed */
    unsigned failures;
    bool at_holder;
    char asked[GROUP_NAME_BYTES];
    char identity[128];
    struct visit visit;
};

/* After agent_gather. `holder`: the member whose server is to answer. It may be over at once. */
void approach_begin(struct approach *approach, struct visits *visits, const struct policy_input *input,
                    const char *address, uint64_t holder);
/* After each step of the agent. */
void approach_step(struct approach *approach, struct visits *visits, const struct policy_input *input);
void approach_cancel(struct approach *approach, struct visits *visits);

#endif
