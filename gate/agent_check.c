/* HAProxy's agent check. Only "up" or "down": "ready" would end a maintenance or a drain that an operator
 * has set in HAProxy, and a percentage of a small weight is rounded down to 0, which leaves no server. */
#include <stdio.h>

#include "gate/health.h"

void gate_agent_check(const struct status_view *view, const char *route, char *out, size_t size)
{
    struct health health;
    struct query query;
    const char *wrong = query_parse(route, &query);

    if (!wrong) {
        health_judge(view, &query, &health);
        wrong = health.why;
    }
    if (wrong[0])
        snprintf(out, size, "down #%s\n", wrong);
    else
        snprintf(out, size, "up\n");
}
