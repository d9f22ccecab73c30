#include "agent/api/role.h"

#include <stdio.h>
#include <string.h>

#include "common/status/jobs.h"

static const char *const names[] = {
    [ROLE_OBSERVER] = "observer", [ROLE_OPERATOR] = "operator", [ROLE_ADMIN] = "admin"};

/* mha4rdb-jobs checks it again, also for the jobs and schedules that a request only names. */
static enum role role_for_jobs(const Mha__JobsRequest *asked)
{
    const Mha__JobOrder *order = asked->schedule   ? asked->schedule->order
                                 : asked->n_orders ? asked->orders[0]
                                                   : NULL;
    enum jobs_verb verb = order ? jobs_verb_of(order->verb) : JOBS_VERBS;

    if (jobs_request_only_reads(asked))
        return ROLE_OBSERVER;
    return verb < JOBS_VERBS && jobs_verbs[verb].for_admin ? ROLE_ADMIN : ROLE_OPERATOR;
}

enum role role_needed(const Mha__ControlRequest *asked)
{
    /* No default: the compiler refuses a request that is not listed. */
    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_STATUS:
    case MHA__CONTROL_REQUEST__BODY_WATCH:
    case MHA__CONTROL_REQUEST__BODY_CHECK:
    case MHA__CONTROL_REQUEST__BODY_VERSION:
        return ROLE_OBSERVER;
    case MHA__CONTROL_REQUEST__BODY_KEY:
        return asked->key && !asked->key->reload ? ROLE_OBSERVER : ROLE_ADMIN;
    case MHA__CONTROL_REQUEST__BODY_JOBS:
        return asked->jobs ? role_for_jobs(asked->jobs) : ROLE_ADMIN;
    case MHA__CONTROL_REQUEST__BODY_SWITCHOVER:
    case MHA__CONTROL_REQUEST__BODY_PAUSE:
    case MHA__CONTROL_REQUEST__BODY_RESUME:
    case MHA__CONTROL_REQUEST__BODY_REBUILD:
    case MHA__CONTROL_REQUEST__BODY_PRIORITY:
    case MHA__CONTROL_REQUEST__BODY_MAINTENANCE:
        return ROLE_OPERATOR;
    case MHA__CONTROL_REQUEST__BODY_FAILOVER:
    case MHA__CONTROL_REQUEST__BODY_TRUST:
    case MHA__CONTROL_REQUEST__BODY_MEMBER:
    case MHA__CONTROL_REQUEST__BODY_CONFIG:
    case MHA__CONTROL_REQUEST__BODY_INIT:
    case MHA__CONTROL_REQUEST__BODY_RESTORE:
    case MHA__CONTROL_REQUEST__BODY_VIP:
    case MHA__CONTROL_REQUEST__BODY_DONATE:
    case MHA__CONTROL_REQUEST__BODY_INVITE:
    case MHA__CONTROL_REQUEST__BODY_RELOAD:
    case MHA__CONTROL_REQUEST__BODY_BACKUP:
    case MHA__CONTROL_REQUEST__BODY__NOT_SET:
    case _MHA__CONTROL_REQUEST__BODY__CASE_IS_INT_SIZE:
        return ROLE_ADMIN;
    }
    return ROLE_ADMIN;
}

const char *role_name(enum role role)
{
    return names[role];
}

bool role_parse(const char *name, enum role *role)
{
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(name, names[i]) == 0) {
            *role = (enum role)i;
            return true;
        }
    return false;
}

void role_explain(const Mha__ControlRequest *asked, enum role role, bool remote, char *text, size_t size)
{
    enum role needed = role_needed(asked);

    if (asked->body_case == MHA__CONTROL_REQUEST__BODY__NOT_SET)
        snprintf(text, size, "this version does not know the request; install the same version everywhere");
    else if (remote && needed == ROLE_ADMIN)
        snprintf(text, size,
                 "this needs the admin role, but your key has the %s role; run the command as root on a "
                 "database host",
                 role_name(role));
    else if (remote)
        snprintf(text, size,
                 "this needs the operator role, but your key has the observer role; to get another key, run "
                 "as root on a database host: `mhactl key derive --role operator --name NAME`");
    else if (needed == ROLE_ADMIN)
        snprintf(text, size,
                 "this needs the admin role, but you are an %s here; become root, or join the group mha4rdb",
                 role_name(role));
    else
        snprintf(text, size,
                 "this needs the operator role, but you are an observer here; join the group "
                 "mha4rdb-operator (`usermod -aG mha4rdb-operator USER`, then log in again) or become root");
}
