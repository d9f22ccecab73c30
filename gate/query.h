/* query.h - the path and the parameters of a request, decoded.
 *
 * All of this is untrusted input: each part is checked before it is used, and what is odd is refused with a
 * sentence for the user. Unknown parameters are ignored: balancers and browsers add some of their own. */
#ifndef MHA_GATE_QUERY_H
#define MHA_GATE_QUERY_H

#include "gate/answer.h"

#define QUERY_PARAMETERS_MAX 16

struct query {
    char text[GATE_TARGET_BYTES_MAX + 1]; /* what the others point into */
    const char *path;                     /* begins with "/", and ends with it only if that is all */
    unsigned count;
    struct {
        const char *name;
        const char *value; /* "" without "=" */
    } parameters[QUERY_PARAMETERS_MAX];
};

/* "http://host:port/path", as proxies ask: "/path"; any other target as it is. */
const char *query_skip_host(const char *target);
/* `target` as in the request's first line, also the absolute form that proxies use. NULL: fine; else what is
 * wrong with it. */
const char *query_parse(const char *target, struct query *out);

#endif
