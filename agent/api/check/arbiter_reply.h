/* arbiter_reply.h - what an agent takes from an arbiter: the answer to a check, and of that only what an arbiter
 * can know. It says nothing about another member or a database, and no command for an admin is in its words. */
#ifndef MHA_API_CHECK_ARBITER_REPLY_H
#define MHA_API_CHECK_ARBITER_REPLY_H

#include "agent/api/forward.h"

/* As forward_take. */
void arbiter_reply_take(struct forwards *forwards, uint64_t from, const Mha__ForwardedReply *reply);

#endif
