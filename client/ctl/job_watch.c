#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "client/ctl/jobs.h"
#include "common/base/clock.h"
#include "common/base/moment.h"

#define POLL_FIRST_US 50000u
#define POLL_US 500000u
#define SILENCE_S 90 /* a restart of the agent, or an election */
#define UNKNOWN_S 3  /* the member that is asked may not have heard of a new job yet */

struct watched {
    Mha__ControlReply *reply; /* the last; NULL: none yet */
    char said[1024];
    bool over;
    uint64_t unknown_us; /* since when; 0: it is known */
};

struct watch {
    struct ctl *ctl;
    FILE *news;
    Mha__JobInfo *jobs[JOBS_ECHOED_MAX];
    struct watched watched[JOBS_ECHOED_MAX];
    uint64_t trouble_us; /* since when; 0: there is none */
};

bool job_is_dead_letter(const Mha__JobInfo *job)
{
    return job->open && (strcmp(job->state, "failed") == 0 || strcmp(job->state, "unclear") == 0);
}

void job_print_choices(FILE *out, const Mha__JobInfo *job)
{
    bool restart = job->order && jobs_verb_of(job->order->verb) == JOBS_RESTART;

    fprintf(out, "`mhactl job retry %" PRIu64 "` %s; `mhactl job cancel %" PRIu64 "` drops it.\n", job->id,
            restart ? "continues it" : "runs it again", job->id);
}

static void describe_job(const Mha__JobInfo *job, bool over, char *text, size_t size)
{
    bool waiting = strcmp(job->state, "waiting") == 0;

    snprintf(text, size, "job %" PRIu64 ": %s", job->id, job->state);
    if (job->host[0] && (over || strcmp(job->state, "running") == 0))
        text_append(text, size, " on %s", job->host);
    if (waiting)
        text_append(text, size, " until %s", job_time(job->due_ms).text);
    if (job->cancelling && !over)
        text_append(text, size, ", being cancelled");
    if (job->outcome[0] && (over || waiting))
        text_append(text, size, over ? ": %s" : "; the last try: %s", job->outcome);
    for (size_t i = 0; i < job->n_hosts_done; i++)
        text_append(text, size, "%s%s", i ? ", " : "; done: ", job->hosts_done[i]);
    for (size_t i = 0; i < job->n_hosts_left; i++)
        text_append(text, size, "%s%s", i ? ", " : "; left: ", job->hosts_left[i]);
    if (job->waiting_for[0])
        text_append(text, size, "; waiting for: %s", job->waiting_for);
}

static void report_job(struct watch *watch, const Mha__JobInfo *job, struct watched *watched)
{
    char text[sizeof watched->said];

    watched->over = !job->open || job_is_dead_letter(job);
    describe_job(job, watched->over, text, sizeof text);
    if (strcmp(text, watched->said) != 0) {
        fprintf(watch->news, "%.8s ", strchr(job_time(clock_wall_us() / 1000).text, ' ') + 1);
        job_print_line(watch->news, "", text);
        memcpy(watched->said, text, sizeof text);
    }
    /* The other verbs print their progress, and their last line is the outcome. */
    if (watched->over && !watch->ctl->json && job->order && jobs_verb_of(job->order->verb) == JOBS_SCRIPT)
        job_print_block(watch->ctl, "", job->output, strlen(job->output));
    if (job_is_dead_letter(job))
        job_print_choices(watch->news, job);
}

static bool has_lasted(uint64_t *since_us, bool is_so, unsigned seconds)
{
    *since_us = !is_so ? 0 : *since_us ? *since_us : clock_now_us();
    return is_so && clock_now_us() > *since_us + seconds * SECOND_US;
}

/* CTL_OK: go on. Only the first complaint of a silence is printed. */
static enum ctl_exit poll_job(struct watch *watch, size_t i)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__ControlReply *reply;
    struct watched *watched = &watch->watched[i];
    struct ctl asker = *watch->ctl;
    FILE *quiet = watch->trouble_us || watched->unknown_us ? fopen("/dev/null", "we") : NULL;
    enum ctl_exit result;
    bool current, found;

    request.action = MHA__JOBS_ACTION__JOBS_SHOW;
    request.id = watch->jobs[i]->id;
    asker.err = quiet ? quiet : asker.err;
    result = job_ask_whole(&asker, &request, &reply);
    current = reply && reply->jobs && !reply->jobs->warning[0];
    found = result == CTL_OK && reply->jobs->n_jobs == 1;
    if (reply && !(current && found))
        job_print_line(asker.err, "mhactl: ", reply->jobs && !current ? reply->jobs->warning : reply->error);
    if (!current && !watch->trouble_us)
        fprintf(watch->ctl->err, "mhactl: trying again for %d seconds\n", SILENCE_S);
    if (quiet)
        fclose(quiet);
    if (current && found) {
        control_client_reply_free(watched->reply);
        watched->reply = reply;
        watch->jobs[i] = reply->jobs->jobs[0];
        report_job(watch, watch->jobs[i], watched);
    } else {
        control_client_reply_free(reply);
    }
    if (has_lasted(&watch->trouble_us, !current, SILENCE_S))
        return ctl_fail(
            watch->ctl, CTL_UNREACHABLE,
            "mhactl: no news for %d seconds; the job is not cancelled: see `mhactl job watch %" PRIu64 "`\n",
            SILENCE_S, request.id);
    if (has_lasted(&watched->unknown_us, current && !found, UNKNOWN_S))
        return ctl_fail(watch->ctl, CTL_REFUSED, "mhactl: how job %" PRIu64 " has ended is not known\n",
                        request.id);
    return CTL_OK;
}

enum ctl_exit job_watch(struct ctl *ctl, const Mha__JobsReply *reply, bool bare)
{
    struct watch watch = {.ctl = ctl, .news = ctl->json ? ctl->err : ctl->out};
    Mha__JobsReply last = *reply;
    enum ctl_exit result = CTL_OK;
    size_t left = last.n_jobs = MIN(reply->n_jobs, JOBS_ECHOED_MAX);

    last.jobs = watch.jobs;
    for (size_t i = 0; i < last.n_jobs; i++)
        watch.jobs[i] = reply->jobs[i];
    for (unsigned pause_us = POLL_FIRST_US; left > 0 && result == CTL_OK;
         pause_us = MIN(2 * pause_us, POLL_US)) {
        for (size_t i = 0; i < last.n_jobs && result == CTL_OK; i++)
            if (!watch.watched[i].over) {
                result = poll_job(&watch, i);
                left -= watch.watched[i].over;
            }
        if (fflush(ctl->out) != 0)
            result = CTL_REFUSED;
        if (left > 0)
            usleep(pause_us);
    }
    if (ctl->json &&
        ctl_print_json(ctl, bare ? job_to_json(last.jobs[0]) : job_added_to_json(&last)) != CTL_OK)
        result = CTL_REFUSED;
    if (result == CTL_OK && reply->added + reply->duplicates > last.n_jobs)
        result =
            ctl_fail(ctl, CTL_REFUSED,
                     "mhactl: only the first %zu jobs were followed; see `mhactl job list`\n", last.n_jobs);
    for (size_t i = 0; i < last.n_jobs; i++) {
        if (result == CTL_OK && strcmp(last.jobs[i]->state, "done") != 0)
            result = CTL_REFUSED;
        control_client_reply_free(watch.watched[i].reply);
    }
    return result;
}
