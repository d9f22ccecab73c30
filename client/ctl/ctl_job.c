#include <inttypes.h>
#include <string.h>

#include "client/ctl/ctl_job_switch.h"
#include "client/ctl/jobs.h"

static enum ctl_exit run(struct ctl *ctl, int argc, char **argv)
{
    struct job_order typed = {0};
    bool wait = false;
    const struct ctl_option options[] = {{.name = "at", .value = &typed.at},
                                         {.name = "key", .value = &typed.key},
                                         {.name = "wait", .flag = &wait},
                                         {0}};
    Mha__ControlReply *reply = NULL;
    enum ctl_exit result = CTL_USAGE;
    int count;

    if (job_order_read(ctl, argc, argv, options, &typed, &count) &&
        job_order_make(ctl, argv[0], argv + 1, count, &typed))
        result = job_ask_add(ctl, &typed.order, &reply);
    text_free(&typed.input);
    if (result == CTL_USAGE && typed.key && ctl->endpoints && !ctl->key)
        fprintf(ctl->err, "mhactl job run: this --key is the job's; put your personal one before `job`\n");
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

static enum ctl_exit list(struct ctl *ctl, int argc, char **argv)
{
    const char *state = "", *tube = "", *after = "0";
    const struct ctl_option options[] = {{.name = "state", .value = &state},
                                         {.name = "tube", .value = &tube},
                                         {.name = "after", .value = &after},
                                         {0}};
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__ControlReply *reply;
    const Mha__JobsReply *found;
    enum ctl_exit result;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (!job_parse_number(after, UINT64_MAX, &request.id))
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

static bool read_id(struct ctl *ctl, int argc, char **argv, Mha__JobsAction action, Mha__JobsRequest *request)
{
    int count = 0;

    mha__jobs_request__init(request);
    request->action = action;
    if (!ctl_read_words(ctl, argc, argv, NULL, &count))
        return false;
    if (count == 1 && job_parse_number(argv[1], UINT64_MAX, &request->id))
        return true;
    fprintf(ctl->err, "mhactl %s: give one job's ID, the number that `mhactl job list` shows\n", argv[0]);
    return false;
}

static enum ctl_exit show_or_watch(struct ctl *ctl, int argc, char **argv)
{
    Mha__JobsRequest request;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (!read_id(ctl, argc, argv, MHA__JOBS_ACTION__JOBS_SHOW, &request))
        return CTL_USAGE;
    result = job_ask(ctl, &request, &reply);
    if (result != CTL_OK)
        return result;
    if (reply->jobs->n_jobs != 1)
        result = ctl_fail(ctl, CTL_REFUSED, "mhactl: the response has no such job\n");
    else if (strcmp(argv[0], "job watch") == 0)
        result = job_watch(ctl, reply->jobs, true);
    else if (ctl->json)
        result = ctl_print_json(ctl, job_to_json(reply->jobs->jobs[0]));
    else
        job_print(ctl, reply->jobs->jobs[0]);
    control_client_reply_free(reply);
    return result;
}

static enum ctl_exit cancel(struct ctl *ctl, int argc, char **argv)
{
    Mha__JobsRequest request;

    return read_id(ctl, argc, argv, MHA__JOBS_ACTION__JOBS_CANCEL, &request) ? job_command(ctl, &request)
                                                                             : CTL_USAGE;
}

static enum ctl_exit retry(struct ctl *ctl, int argc, char **argv)
{
    Mha__JobsRequest request;

    return read_id(ctl, argc, argv, MHA__JOBS_ACTION__JOBS_RETRY, &request) ? job_command(ctl, &request)
                                                                            : CTL_USAGE;
}

static enum ctl_exit on_or_off(struct ctl *ctl, int argc, char **argv)
{
    argv[0] += strlen("job ");
    return ctl_job_switch(ctl, argc, argv);
}

enum ctl_exit ctl_job(struct ctl *ctl, int argc, char **argv)
{
    static const struct job_command commands[] = {{"job run", run},
                                                  {"job enqueue", ctl_job_enqueue},
                                                  {"job list", list},
                                                  {"job show", show_or_watch},
                                                  {"job watch", show_or_watch},
                                                  {"job cancel", cancel},
                                                  {"job retry", retry},
                                                  {"job on", on_or_off},
                                                  {"job off", on_or_off},
                                                  {0}};

    return job_dispatch(ctl, commands, argc, argv);
}
