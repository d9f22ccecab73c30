/* reader.h - the agent's part in `mhactl verify`: it takes each step to the node that it is for, and there to
 * a child that reads the server (rebuild/reader.h).
 *
 * The child runs only while steps are asked for, and while the primary of their epoch serves undisturbed. So
 * it is gone before a failover or a switchover needs the server. */
#ifndef MHA_API_LINKS_READER_H
#define MHA_API_LINKS_READER_H

#include "agent/api/forward.h"
#include "agent/api/requester.h"

struct reader_link *reader_link_new(struct agent *agent, struct forwards *forwards); /* NULL: no memory */
void reader_link_free(struct reader_link *link); /* answers what is still open; NULL is allowed */
/* Replies within a few seconds. `asked` is a VerifyRequest with a node. */
void reader_link_ask(struct reader_link *link, const struct requester *requester,
                     const Mha__ControlRequest *asked);
void reader_link_step(struct reader_link *link); /* after each step of the agent */

#endif
