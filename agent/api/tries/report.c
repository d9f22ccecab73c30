#include "agent/api/tries/report.h"

#include "agent/api/tries/addresses.h"
#include "agent/api/tries/jobs.h"
#include "agent/api/tries/restore.h"
#include "agent/api/tries/takeover.h"
#include "agent/api/tries/verify_record.h"

void tries_report(struct agent *agent, struct tries *out)
{
    address_tries_report(agent->address_tries, out);

    takeover_try_report(agent->takeover, out);

    verify_record_report(agent->verify_record, out);

    tries_report_restore(agent, out);
    tries_report_unchecked_copy(agent, out);

    tries_report_jobs(agent, out);
}
