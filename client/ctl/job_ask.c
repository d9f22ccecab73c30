#include "client/ctl/jobs.h"
#include "common/base/clock.h"

enum ctl_exit job_ask_whole(struct ctl *ctl, const Mha__JobsRequest *request, Mha__ControlReply **reply)
{
    struct ctl raw = *ctl;
    enum ctl_exit result;

    raw.json = true; /* ctl_make_printable would take the tabs out of a job's output */
    *reply = NULL;
    if (mha__jobs_request__get_packed_size(request) > JOBS_REQUEST_BYTES_MAX)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl: the arguments and the input together have more than %d bytes\n",
                        JOBS_REQUEST_BYTES_MAX);
    result = ctl_ask_whole(&raw, &request->base,
                           jobs_request_only_reads(request) ? CTL_TIMEOUT_MS : CTL_COMMAND_TIMEOUT_MS, reply);
    if (result != CTL_OK || (*reply)->jobs)
        return result;
    control_client_reply_free(*reply);
    *reply = NULL;
    return ctl_fail(
        ctl, CTL_UNREACHABLE,
        "mhactl: the response has no jobs: is the agent a different version? See `mhactl version`\n");
}

enum ctl_exit job_ask(struct ctl *ctl, const Mha__JobsRequest *request, Mha__ControlReply **reply)
{
    enum ctl_exit result = job_ask_whole(ctl, request, reply);

    if (*reply && (*reply)->jobs && (*reply)->jobs->warning[0])
        job_print_line(ctl->err, "mhactl: ", (*reply)->jobs->warning);
    if (result == CTL_REFUSED) {
        job_print_line(ctl->err, "mhactl: ", (*reply)->error);
        control_client_reply_free(*reply);
        *reply = NULL;
    }
    return result;
}

enum ctl_exit job_ask_add(struct ctl *ctl, Mha__JobOrder *order, Mha__ControlReply **reply)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    request.action = MHA__JOBS_ACTION__JOBS_ADD;
    request.orders = &order;
    request.n_orders = 1;
    request.last = true;
    return job_ask(ctl, &request, reply);
}

uint64_t job_ask_time_us(const struct ctl *ctl)
{
    const Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    struct ctl quiet = *ctl;
    Mha__ControlReply *reply = NULL;
    uint64_t queues_us = 0, own_us;

    quiet.err = fopen("/dev/null", "we"); /* the request that follows will say what is wrong */
    if (quiet.err && job_ask_whole(&quiet, &request, &reply) == CTL_OK && reply->jobs->summary)
        queues_us = MS_TO_US(reply->jobs->summary->now_ms);
    control_client_reply_free(reply);
    if (quiet.err)
        fclose(quiet.err);
    own_us = clock_wall_us();
    /* The answer is a moment old. */
    return !queues_us || (own_us >= queues_us && own_us - queues_us < MS_TO_US(1000)) ? own_us : queues_us;
}

enum ctl_exit job_command(struct ctl *ctl, const Mha__JobsRequest *request)
{
    Mha__ControlReply *reply;
    enum ctl_exit result = job_ask(ctl, request, &reply);

    if (result != CTL_OK)
        return result;
    if (ctl->json)
        result = ctl_print_json(ctl, json_pack("{s:o}", "message", text_to_json(reply->jobs->message)));
    else
        job_print_line(ctl->out, "", reply->jobs->message[0] ? reply->jobs->message : "done");
    control_client_reply_free(reply);
    return result;
}
