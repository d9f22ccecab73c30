/* parse.h - beanstalkd's requests, from a connection's bytes. Pure.
 *
 * A line may also end in a bare line feed, as it does when a person types it. */
#ifndef MHA_JOBS_BEANSTALK_PARSE_H
#define MHA_JOBS_BEANSTALK_PARSE_H

#include "jobs/queue/queue.h"

#define BEANSTALK_LINE_BYTES_MAX 224 /* with its end */
/* So many bytes always hold a whole request, or something to skip. */
#define BEANSTALK_REQUEST_BYTES_MAX (BEANSTALK_LINE_BYTES_MAX + QUEUE_BODY_BYTES_MAX + 2)

/* What is left of a request that was refused. Zeroed at first. */
struct beanstalk_parser {
    uint64_t body_left;
    bool in_long_line;
};

enum beanstalk_kind {
    BEANSTALK_INCOMPLETE,
    BEANSTALK_COMMAND,
    BEANSTALK_REFUSED,
    BEANSTALK_QUIT,
};

struct beanstalk_request {
    enum beanstalk_kind kind;
    Mha__JobCommand command; /* its body points into the input, and its tube into `line` */
    const char *refusal;     /* the whole reply */
    char line[BEANSTALK_LINE_BYTES_MAX];
};

/* Returns how many bytes it has used up, which may be some even if the request is incomplete. */
size_t beanstalk_parse(struct beanstalk_parser *parser, const uint8_t *data, size_t size,
                       struct beanstalk_request *out);
/* The command's name in the protocol; NULL: it has none. */
const char *beanstalk_verb_name(Mha__JobVerb verb);

#endif
