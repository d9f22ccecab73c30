#include "agent/api/tries/report.h"

#include "agent/api/tries/takeover.h"

void tries_report(struct agent *agent, struct tries *out)
{
    /* write, read */

    takeover_try_report(agent->takeover, out);

    /* verify */

    /* restore */

    /* job */
}
