#include "agent/api/audit.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/text.h"

#define WHAT_BYTES 256

static void make_printable(char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            *text = '?';
}

void audit_reason(const char *reason, char *text, size_t size)
{
    size_t kept = size - sizeof "...";

    if ((size_t)snprintf(text, size, "%s", reason) >= size) {
        while (kept > 0 && ((unsigned char)text[kept] & 0xc0) == 0x80)
            kept--;
        strcpy(text + kept, "...");
    }
    make_printable(text);
}

void audit_name(long uid, const char *known, const char *claimed, char name[AUDIT_NAME_BYTES])
{
    if (uid == 0 && claimed[0])
        snprintf(name, AUDIT_NAME_BYTES, "%s", claimed);
    else if (known[0])
        snprintf(name, AUDIT_NAME_BYTES, "%s", known);
    else if (claimed[0])
        snprintf(name, AUDIT_NAME_BYTES, "uid %ld, \"%.24s\"", uid, claimed);
    else
        snprintf(name, AUDIT_NAME_BYTES, "uid %ld", uid);
    make_printable(name);
}

/* From the local list only: a directory service may take its time, and the agent has none. */
static void find_user(long uid, char name[AUDIT_NAME_BYTES])
{
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user;

    name[0] = '\0';
    while (users && (user = fgetpwent(users)))
        if ((long)user->pw_uid == uid) {
            snprintf(name, AUDIT_NAME_BYTES, "%s", user->pw_name);
            break;
        }
    if (users)
        fclose(users);
}

static void describe_member(const Mha__MemberRequest *member, char *text, size_t size)
{
    static const char *const verbs[] = {[MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD] = "the addition",
                                        [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE] = "the removal",
                                        [MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE] = "the replacement"};
    size_t change = (size_t)member->change;

    snprintf(text, size, "%s of member %s",
             change < sizeof verbs / sizeof verbs[0] && verbs[change] ? verbs[change] : "a change",
             member->name);
}

static void describe_config(const Mha__ConfigRequest *config, char *text, size_t size)
{
    snprintf(text, size, "a change of settings (");
    for (size_t i = 0; i < config->n_changes; i++) {
        const Mha__ConfigChange *change = config->changes[i];
        text_append(text, size, "%s%s%s%s", i ? ", " : "", change->name, change->unset ? " unset" : " = ",
                    change->unset ? "" : change->value);
    }
    text_append(text, size, ")");
}

static void describe_jobs(const Mha__JobsRequest *jobs, char *text, size_t size)
{
    static const char *const changes[] = {[MHA__JOBS_ACTION__JOBS_CANCEL] = "the cancellation",
                                          [MHA__JOBS_ACTION__JOBS_RETRY] = "a retry",
                                          [MHA__JOBS_ACTION__JOBS_SET] = "a new version",
                                          [MHA__JOBS_ACTION__JOBS_PAUSE] = "a pause",
                                          [MHA__JOBS_ACTION__JOBS_RESUME] = "the resumption",
                                          [MHA__JOBS_ACTION__JOBS_REMOVE] = "the removal"};
    size_t action = (size_t)jobs->action;
    const char *change =
        action < sizeof changes / sizeof changes[0] && changes[action] ? changes[action] : "a change";

    if (jobs->n_orders == 1 && jobs->orders[0]->verb[0])
        snprintf(text, size, "a job: %s%s%s", jobs->orders[0]->verb, jobs->orders[0]->n_args ? " " : "",
                 jobs->orders[0]->n_args ? jobs->orders[0]->args[0] : "");
    else if (jobs->action == MHA__JOBS_ACTION__JOBS_ADD)
        snprintf(text, size, "new jobs (%zu)", jobs->n_orders);
    else if (jobs->id)
        snprintf(text, size, "%s of job %llu", change, (unsigned long long)jobs->id);
    else
        snprintf(text, size, "%s of schedule %s", change, jobs->schedule ? jobs->schedule->name : jobs->name);
}

void audit_describe(const Mha__ControlRequest *asked, char *text, size_t size)
{
    const char *to = "";

    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_SWITCHOVER:
        to = asked->switchover->to;
        snprintf(text, size, "%s%s%s", asked->switchover->check ? "a switchover check" : "a switchover",
                 to[0] ? " to " : "", to);
        break;
    case MHA__CONTROL_REQUEST__BODY_FAILOVER:
        snprintf(text, size, "%s to %s",
                 asked->failover->explain ? "a preview of what a forced failover would lose"
                                          : "a forced failover",
                 asked->failover->to);
        break;
    case MHA__CONTROL_REQUEST__BODY_PAUSE:
        snprintf(text, size, "a pause");
        break;
    case MHA__CONTROL_REQUEST__BODY_RESUME:
        snprintf(text, size, "the end of a pause");
        break;
    case MHA__CONTROL_REQUEST__BODY_MEMBER:
        describe_member(asked->member, text, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_VIP:
        snprintf(text, size, "a change of the virtual IP to %s", asked->vip->address);
        break;
    case MHA__CONTROL_REQUEST__BODY_INIT:
        snprintf(text, size, "the first start with %s", asked->init->primary);
        break;
    case MHA__CONTROL_REQUEST__BODY_REBUILD:
        snprintf(text, size, "%s of %s",
                 asked->rebuild->action == MHA__REBUILD_ACTION__REBUILD_CANCEL ? "the end of the rebuild"
                                                                               : "a rebuild",
                 asked->rebuild->node);
        break;
    case MHA__CONTROL_REQUEST__BODY_RESTORE:
        snprintf(text, size, "%sa restore on %s to %s",
                 asked->restore->check    ? "a check of "
                 : asked->restore->cancel ? "the end of "
                                          : "",
                 asked->restore->node, asked->restore->target);
        break;
    case MHA__CONTROL_REQUEST__BODY_TRUST:
        snprintf(text, size, "the end of the doubt about %s", asked->trust->node);
        break;
    case MHA__CONTROL_REQUEST__BODY_PRIORITY:
        snprintf(text, size, "priority %u for %s", asked->priority->value, asked->priority->node);
        break;
    case MHA__CONTROL_REQUEST__BODY_MAINTENANCE:
        snprintf(text, size, "%s of %s",
                 asked->maintenance->over ? "the end of the maintenance" : "the maintenance",
                 asked->maintenance->node);
        break;
    case MHA__CONTROL_REQUEST__BODY_CONFIG:
        describe_config(asked->config, text, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_BACKUP:
        snprintf(text, size, "an update of the backup status");
        break;
    case MHA__CONTROL_REQUEST__BODY_JOBS:
        describe_jobs(asked->jobs, text, size);
        break;
    case MHA__CONTROL_REQUEST__BODY_KEY:
        snprintf(text, size, "a change of the cluster's keys");
        break;
    case MHA__CONTROL_REQUEST__BODY_INVITE:
        snprintf(text, size, "a code for a new %s%s%.64s",
                 asked->invite->arbiter ? "arbiter" : "database host",
                 asked->invite->replace[0] ? " to replace " : "", asked->invite->replace);
        break;
    default:
        snprintf(text, size, "something that this version does not know");
    }
    make_printable(text);
}

static bool set_by(Mha__ControlRequest *asked, const char *by)
{
    char *copy = strdup(by);

    if (!copy)
        return false;
    if (asked->by != protobuf_c_empty_string)
        free(asked->by);
    asked->by = copy;
    return true;
}

bool audit_sign(const struct agent *agent, struct control_request *request, enum role role, bool quiet,
                Mha__ControlRequest *asked)
{
    const Mha__Visitor *visitor = asked->visitor;
    long uid = (long)(int)control_request_uid(request);
    char who[CLUSTER_BY_BYTES], by[CLUSTER_BY_BYTES], what[WHAT_BYTES], how[64], note[512];

    if (visitor) {
        snprintf(who, sizeof who, "%.40s@%.45s", visitor->name, visitor->address);
        snprintf(how, sizeof how, "%s, by key", role_name(role));
    } else {
        char known[AUDIT_NAME_BYTES], name[AUDIT_NAME_BYTES];
        find_user(uid, known);
        audit_name(uid, known, asked->by, name);
        snprintf(who, sizeof who, "%s@%.*s", name, (int)(sizeof who - sizeof name - 2),
                 agent->settings->group.node);
        snprintf(how, sizeof how, "%s, uid %ld", role_name(role), uid);
    }
    make_printable(who);
    snprintf(by, sizeof by, "%s", who);
    if (asked->reason[0] && strlen(who) + sizeof " (...)" <= sizeof by) {
        char reason[CLUSTER_BY_BYTES];
        audit_reason(asked->reason, reason, sizeof by - strlen(who) - strlen(" ()"));
        text_append(by, sizeof by, " (%s)", reason);
    }
    if (!quiet) {
        audit_describe(asked, what, sizeof what);
        log_notice("%s (%s) asks for %s%s%s", who, how, what, asked->reason[0] ? "; reason: " : "",
                   asked->reason);
        snprintf(note, sizeof note, "%s, asked for by %s", what, who);
        if (!control_request_set_note(request, note))
            return false;
    }
    return set_by(asked, by);
}

void audit_copy(const Mha__ControlRequest *asked, char by[CLUSTER_BY_BYTES])
{
    snprintf(by, CLUSTER_BY_BYTES, "%s", asked->by);
}
