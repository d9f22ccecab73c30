#include <inttypes.h>

#include "client/ctl/jobs.h"

static enum ctl_exit add_order(struct ctl *ctl, const struct command_line *line, bool for_worker)
{
    struct job_order typed = {.at = option_value(line, "at"), .key = option_value(line, "key")};
    bool wait = option_is_given(line, "wait");
    Mha__ControlReply *reply = NULL;
    enum ctl_exit result = CTL_USAGE;

    if (for_worker ? job_order_make_for_worker(ctl, line, &typed) : job_order_make(ctl, line, 0, &typed))
        result = job_ask_add(ctl, &typed.order, &reply);
    text_free(&typed.input);
    if (result == CTL_USAGE && typed.key && ctl->endpoints && !ctl->key)
        fprintf(ctl->err, "mhactl %s: this --key is the job's; put your personal one before `job`\n",
                line->usage->name);
    if (result != CTL_OK)
        return result;
    if (!ctl->json)
        job_print_added(ctl, reply->jobs);
    if (wait)
        result = job_watch(ctl, reply->jobs, false);
    else if (ctl->json)
        result = ctl_print_json(ctl, job_added_to_json(reply->jobs));
    control_client_reply_free(reply);
    return result;
}

static enum ctl_exit add_job(struct ctl *ctl, const struct command_line *line)
{
    return add_order(ctl, line, false);
}

static enum ctl_exit put_job(struct ctl *ctl, const struct command_line *line)
{
    return add_order(ctl, line, true);
}

static enum ctl_exit list_jobs(struct ctl *ctl, const struct command_line *line)
{
    const char *state = option_text(line, "state"), *tube = option_text(line, "tube");
    const char *after = option_value(line, "after");
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__ControlReply *reply;
    const Mha__JobsReply *found;
    enum ctl_exit result;

    if (after && !text_parse_number(after, UINT64_MAX, &request.id))
        return ctl_fail(ctl, CTL_USAGE, "mhactl job list: --after takes a job's ID\n");
    request.action = MHA__JOBS_ACTION__JOBS_LIST;
    request.state = (char *)state;
    request.tube = (char *)tube;
    result = job_ask(ctl, &request, &reply);
    if (result != CTL_OK)
        return result;
    found = reply->jobs;
    if (ctl->json)
        result =
            ctl_print_json(ctl, json_pack("{s:o, s:b}", "jobs", job_list_to_json(found->jobs, found->n_jobs),
                                          "more", found->more));
    else if (found->n_jobs == 0)
        fputs(state[0] || tube[0] || request.id ? "No such jobs.\n"
                                                : "No open jobs; --state closed lists the last results.\n",
              ctl->out);
    else
        job_print_list(ctl, found->jobs, found->n_jobs);
    if (!ctl->json && found->more && found->n_jobs > 0)
        fprintf(ctl->out, "\nThere are more: add --after %" PRIu64 "\n", found->jobs[found->n_jobs - 1]->id);
    control_client_reply_free(reply);
    return result;
}

static bool read_id(const struct ctl *ctl, const struct command_line *line, Mha__JobsAction action,
                    Mha__JobsRequest *request)
{
    mha__jobs_request__init(request);
    request->action = action;
    if (line->word_count == 1 && text_parse_number(line->words[0], UINT64_MAX, &request->id))
        return true;
    fprintf(ctl->err, "mhactl %s: give one job's ID, the number that `mhactl job list` shows\n",
            line->usage->name);
    return false;
}

static enum ctl_exit show_or_watch(struct ctl *ctl, const struct command_line *line, bool watch)
{
    Mha__JobsRequest request;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (!read_id(ctl, line, MHA__JOBS_ACTION__JOBS_SHOW, &request))
        return CTL_USAGE;
    result = job_ask(ctl, &request, &reply);
    if (result != CTL_OK)
        return result;
    if (reply->jobs->n_jobs != 1)
        result = ctl_fail(ctl, CTL_REFUSED, "mhactl: the response has no such job\n");
    else if (watch)
        result = job_watch(ctl, reply->jobs, true);
    else if (ctl->json)
        result = ctl_print_json(ctl, job_to_json(reply->jobs->jobs[0]));
    else
        job_print(ctl, reply->jobs->jobs[0]);
    control_client_reply_free(reply);
    return result;
}

static enum ctl_exit show_job(struct ctl *ctl, const struct command_line *line)
{
    return show_or_watch(ctl, line, false);
}

static enum ctl_exit watch_job(struct ctl *ctl, const struct command_line *line)
{
    return show_or_watch(ctl, line, true);
}

static enum ctl_exit cancel_job(struct ctl *ctl, const struct command_line *line)
{
    Mha__JobsRequest request;

    return read_id(ctl, line, MHA__JOBS_ACTION__JOBS_CANCEL, &request) ? job_command(ctl, &request)
                                                                       : CTL_USAGE;
}

static enum ctl_exit retry_job(struct ctl *ctl, const struct command_line *line)
{
    Mha__JobsRequest request;

    return read_id(ctl, line, MHA__JOBS_ACTION__JOBS_RETRY, &request) ? job_command(ctl, &request)
                                                                      : CTL_USAGE;
}

static const struct usage_option run_options[] = {
    {"at", "TIME", .help = "not before this: \"2027-01-03 02:00\", 02:00 or +10m"},
    {"key", "KEY", .help = "add nothing if an open job has this key; your personal key goes before \"job\""},
    {"wait", .help = "follow it until it ends"},
    {0}};

static const struct usage run_usage = {
    .name = "job run",
    .purpose = "add a job",
    .words = {{.value = "JOB",
               .help =
                   "script NAME [[--] ARGUMENT...], switchover, restart, compare, backup, verify or prune",
               .choices = "script switchover restart compare backup verify prune"}},
    .place = WORDS_ANYWHERE,
    .options = run_options,
    .shared = job_order_options,
    .examples = {"job run backup --wait", "job run script tidy --on each --at 02:00 -- --days 30"},
};
static const struct ctl_verb run_command = {&run_usage, VERB_ASKS, .run = add_job};

static const struct usage_option put_options[] = {
    {"tube", "NAME", .help = "instead of \"default\""},
    {"tries", "N", .help = "how often it is tried at most; default: 5"},
    {"priority", "N", .help = "0 is the most urgent; default: 1024"},
    {"time-limit", "SPAN", .help = "how long a worker may keep it without a sign of life; default: 1m"},
    {0}};

static const struct usage put_usage = {
    .name = "job put",
    .purpose = "add one job for applications' workers",
    .words = {{.value = "PAYLOAD", .help = "- reads it from standard input"}},
    .place = WORD_OPTIONAL,
    .options = put_options,
    .shared = run_options,
    .examples = {"job put --tube mail jane@example.com", "job put --tube images --wait -"},
};
static const struct ctl_verb put_command = {&put_usage, VERB_ASKS, .run = put_job};

static const struct usage_option list_options[] = {
    {"state", "STATE",
     .help = "waiting, ready, running, failed or unclear; for results, done, cancelled or closed",
     .choices = "waiting ready running failed unclear done cancelled closed"},
    {"tube", "NAME", .help = "only this tube; - has the jobs of `job run` and of schedules"},
    {"after", "ID", .help = "continue a list after this job"},
    {0}};

static const struct usage list_usage = {
    .name = "job list",
    .purpose = "list up to 200 open jobs",
    .options = list_options,
    .examples = {"job list --state failed"},
};
static const struct ctl_verb list_command = {&list_usage, VERB_ASKS, .run = list_jobs};

static const struct usage show_usage = {
    .name = "job show",
    .purpose = "show a job with its payload and output",
    .words = {{.value = "ID"}},
    .place = WORDS_ANYWHERE,
    .examples = {"job show 42"},
};
static const struct ctl_verb show_command = {&show_usage, VERB_ASKS, .run = show_job};

static const struct usage watch_usage = {
    .name = "job watch",
    .purpose = "print each change of a job until it ends or needs an operator",
    .words = {{.value = "ID"}},
    .place = WORDS_ANYWHERE,
    .examples = {"job watch 42"},
};
static const struct ctl_verb watch_command = {&watch_usage, VERB_ASKS, .run = watch_job};

static const struct usage cancel_usage = {
    .name = "job cancel",
    .purpose = "stop and drop an open job",
    .words = {{.value = "ID"}},
    .place = WORDS_ANYWHERE,
    .examples = {"job cancel 42"},
};
static const struct ctl_verb cancel_command = {&cancel_usage, VERB_ASKS, .run = cancel_job};

static const struct usage retry_usage = {
    .name = "job retry",
    .purpose = "make a job that is waiting, failed or unclear ready now",
    .words = {{.value = "ID"}},
    .place = WORDS_ANYWHERE,
    .examples = {"job retry 42"},
};
static const struct ctl_verb retry_command = {&retry_usage, VERB_ASKS, .run = retry_job};

static const struct ctl_verb *const commands[] = {
    &run_command,   &put_command,    &ctl_job_enqueue, &ctl_job_work, &list_command, &show_command,
    &watch_command, &cancel_command, &retry_command,   &ctl_job_on,   &ctl_job_off,  NULL};
static const struct usage usage = {.name = "job",
                                   .purpose = "run and follow jobs; switch them on or off on this host"};
const struct ctl_verb ctl_job = {&usage, VERB_ASKS, .commands = commands};
