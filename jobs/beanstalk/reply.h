/* reply.h - the queue's replies in beanstalkd's words. Pure. */
#ifndef MHA_JOBS_BEANSTALK_REPLY_H
#define MHA_JOBS_BEANSTALK_REPLY_H

#include "common/base/text.h"
#include "jobs/queue/queue.h"

/* Appends it to `out`. `host` has the last lines of `stats`, which are about this process. */
void beanstalk_reply(const struct queue *queue, const struct reply *reply, const char *host,
                     struct text *out);
/* The protocol has one word for all limits. This says which was reached, for the log; NULL: none. */
const char *beanstalk_limit_reached(const struct reply *reply);

#endif
