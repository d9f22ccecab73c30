#include "agent/api/tries/report.h"

void tries_report(struct agent *agent, struct tries *out)
{
    (void)agent;
    (void)out;

    /* write, read */

    /* takeover */

    /* verify */

    /* restore */

    /* job */
}
