#include <inttypes.h>
#include <string.h>

#include "client/ctl/jobs.h"
#include "common/status/finding.h"
#include "common/status/node_site.h"

#define KEY "restart"

static bool is_restart(const Mha__JobInfo *job)
{
    return job->order && jobs_verb_of(job->order->verb) == JOBS_RESTART;
}

/* false: nothing. The job would wait for these things; somebody who is watching wants to know now. */
static bool must_wait(const Mha__StatusReply *status, char why[STATUS_WHY_BYTES])
{
    char reason[STATUS_WHY_BYTES];
    unsigned hosts = 0;

    if (!status->jobs) /* the order's refusal says how to switch them on */
        return false;
    for (size_t i = 0; i < status->jobs->n_faults; i++) {
        const Mha__JobsFault *fault = status->jobs->faults[i];
        const Mha__NodeStatus *node = status_find_name(status, fault->subject);

        if (finding_is(fault->name, FINDING_JOBS_MEMBER) && node &&
            node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER) {
            snprintf(why, STATUS_WHY_BYTES, "%s; %s", fault->problem, fault->remedy);
            return true;
        }
    }
    for (size_t i = 0; i < status->n_nodes; i++)
        hosts += status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER &&
                 !node_is_far(status, status->nodes[i]);
    if (hosts < 2 || status_bears_a_failure(status, reason, sizeof reason))
        return false;
    snprintf(why, STATUS_WHY_BYTES, "the cluster is not redundant: %s", reason);
    return true;
}

/* Ours in any state, or another one that has begun. */
static enum ctl_exit find_under_way(struct ctl *ctl, bool *found)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    request.action = MHA__JOBS_ACTION__JOBS_LIST;
    request.tube = (char *)"-";
    for (bool more = true; more && !*found;) {
        Mha__ControlReply *reply;
        enum ctl_exit result = job_ask(ctl, &request, &reply);

        if (result != CTL_OK)
            return result;
        for (size_t i = 0; i < reply->jobs->n_jobs; i++) {
            const Mha__JobInfo *job = reply->jobs->jobs[i];

            *found |= is_restart(job) &&
                      (strcmp(job->order->key, KEY) == 0 || (job->started_ms && !job_is_dead_letter(job)));
            request.id = job->id;
        }
        more = reply->jobs->more && reply->jobs->n_jobs > 0;
        control_client_reply_free(reply);
    }
    return CTL_OK;
}

static enum ctl_exit check_cluster(struct ctl *ctl)
{
    Mha__ControlReply *reply;
    enum ctl_exit result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);
    char why[STATUS_WHY_BYTES];
    bool waits, under_way = false;

    if (result != CTL_OK)
        return result;
    waits = must_wait(reply->status, why);
    control_client_reply_free(reply);
    if (!waits)
        return CTL_OK;
    result = find_under_way(ctl, &under_way);
    if (under_way)
        return CTL_OK;
    job_print_line(ctl->err, "mhactl: nothing was restarted: ", why);
    return result == CTL_OK ? CTL_REFUSED : result;
}

static enum ctl_exit follow_restart(struct ctl *ctl, const Mha__JobsReply *reply, bool wait)
{
    const Mha__JobInfo *job = reply->jobs[0];

    if (!is_restart(job))
        return ctl_fail(ctl, CTL_REFUSED,
                        "mhactl: job %" PRIu64 " has the key \"" KEY "\", but is no restart; "
                        "cancel it, or use `mhactl job run restart`\n",
                        job->id);
    if (job_is_dead_letter(job)) {
        fprintf(ctl->err, "mhactl: an earlier restart, job %" PRIu64 ", has stopped", job->id);
        job_print_line(ctl->err, job->outcome[0] ? ": " : "", job->outcome);
        job_print_choices(ctl->err, job);
        return CTL_REFUSED;
    }
    if (!reply->added)
        fprintf(ctl->json ? ctl->err : ctl->out, "A restart is already under way, as job %" PRIu64 ".\n",
                job->id);
    else if (!ctl->json)
        job_print_added(ctl, reply);
    if (!wait)
        return ctl->json ? ctl_print_json(ctl, job_added_to_json(reply)) : CTL_OK;
    fprintf(ctl->json ? ctl->err : ctl->out,
            "Ctrl-C leaves it running; `mhactl job cancel %" PRIu64 "` stops it.\n", job->id);
    return job_watch(ctl, reply, false);
}

static enum ctl_exit restart_servers(struct ctl *ctl, const struct command_line *line)
{
    const char *at = option_value(line, "at");
    bool primary_first = option_is_given(line, "primary-first"), no_wait = option_is_given(line, "no-wait");
    Mha__JobOrder order = MHA__JOB_ORDER__INIT;
    char *argument = (char *)JOBS_PRIMARY_FIRST;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (!job_read_time(ctl, line->usage->name, at, &order.at_ms))
        return CTL_USAGE;
    order.verb = (char *)jobs_verbs[JOBS_RESTART].name;
    order.key = (char *)(at ? "" : KEY);
    order.priority = JOBS_PRIORITY;
    order.args = &argument;
    order.n_args = primary_first;
    result = at ? CTL_OK : check_cluster(ctl);
    if (result == CTL_OK)
        result = job_ask_add(ctl, &order, &reply);
    if (result != CTL_OK)
        return result;
    result = reply->jobs->n_jobs == 1 ? follow_restart(ctl, reply->jobs, !at && !no_wait)
                                      : ctl_fail(ctl, CTL_REFUSED, "mhactl: the response has no job\n");
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option options[] = {
    {"at", "TIME", .help = "only add the job, for that time: \"2027-01-03 02:00\", 02:00 or +10m"},
    {"primary-first", .help = "begin with the primary, as PostgreSQL needs after a limit was lowered"},
    {"no-wait", .help = "return at once, instead of following the job"},
    {0}};

static const struct usage usage = {
    .name = "restart",
    .purpose = "restart the database servers one by one",
    .options = options,
    .examples = {"restart", "restart --at 03:00"},
};
const struct ctl_verb ctl_restart = {&usage, VERB_ASKS, .run = restart_servers};
