#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>

#include "client/ctl/job_file.h"
#include "client/ctl/jobs.h"
#include "common/base/clock.h"

static enum ctl_exit report_enqueued(struct ctl *ctl, const Mha__JobsReply *reply)
{
    if (ctl->json)
        return ctl_print_json(ctl, job_added_to_json(reply));
    fprintf(ctl->out, "Enqueued %" PRIu64 " job%s", reply->added, reply->added == 1 ? "" : "s");
    if (reply->duplicates)
        fprintf(ctl->out, "; left out %" PRIu64 " whose id an open job has already", reply->duplicates);
    fprintf(ctl->out, ".\n");
    return CTL_OK;
}

static void explain_refusal(const struct ctl *ctl, const char *name, const Mha__ControlReply *reply,
                            const unsigned *lines, size_t count)
{
    fprintf(ctl->err, "mhactl: ");
    if (reply->jobs && reply->jobs->item >= 1 && reply->jobs->item <= count)
        fprintf(ctl->err, "nothing was enqueued: %s: line %u: ", name, lines[reply->jobs->item - 1]);
    job_print_line(ctl->err, "", reply->error);
}

static enum ctl_exit upload_jobs(struct ctl *ctl, const char *name, const struct job_file *file)
{
    static const Mha__JobsReply none = MHA__JOBS_REPLY__INIT;
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    enum ctl_exit result = CTL_OK;

    if (file->count == 0)
        return report_enqueued(ctl, &none);
    request.action = MHA__JOBS_ACTION__JOBS_ADD;
    if (job_file_count_part(file, 0) < file->count &&
        getrandom(&request.upload, sizeof request.upload, 0) < 0)
        return ctl_fail(ctl, CTL_REFUSED, "mhactl: getrandom: %s\n", strerror(errno));
    for (size_t first = 0; !request.last && result == CTL_OK; first += request.n_orders, request.part++) {
        Mha__ControlReply *reply;

        request.orders = file->orders + first;
        request.n_orders = job_file_count_part(file, first);
        request.last = first + request.n_orders == file->count;
        result = job_ask_whole(ctl, &request, &reply);
        if (result == CTL_REFUSED)
            explain_refusal(ctl, name, reply, file->lines + first, request.n_orders);
        if (result != CTL_OK && !request.last && !(reply && reply->jobs))
            fprintf(ctl->err, "mhactl: nothing was enqueued\n");
        if (result == CTL_OK && request.last)
            result = report_enqueued(ctl, reply->jobs);
        control_client_reply_free(reply);
    }
    return result;
}

/* Only a file with times in it needs the queue's clock. */
static enum error_code parse_jobs(const struct ctl *ctl, const struct text *bytes, const char *tube,
                                  struct job_file *file, struct error *err)
{
    size_t i = 0;

    TRY(job_file_parse(bytes->data, bytes->size, tube, clock_wall_us(), file, err));
    while (i < file->count && !file->orders[i]->at_ms)
        i++;
    if (i == file->count)
        return ERR_OK;
    job_file_free(file);
    *file = (struct job_file){0};
    return job_file_parse(bytes->data, bytes->size, tube, job_ask_time_us(ctl), file, err);
}

static enum ctl_exit enqueue_file(struct ctl *ctl, const struct command_line *line)
{
    const char *path = option_value(line, "file"), *tube = option_text(line, "tube"), *name;
    struct text bytes = {0};
    struct job_file file = {0};
    struct error err;
    enum ctl_exit result = CTL_USAGE;

    if (!path)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl job enqueue: give --file FILE, or --file - for standard input\n");
    name = strcmp(path, "-") == 0 ? "standard input" : path;
    if (job_read_file(ctl, path, JOB_FILE_BYTES_MAX, &bytes)) {
        if (parse_jobs(ctl, &bytes, tube, &file, &err) == ERR_OK) {
            result = upload_jobs(ctl, name, &file);
        } else {
            fprintf(ctl->err, "mhactl: nothing was enqueued: %s", name);
            job_print_line(ctl->err, ": ", err.text);
        }
    }
    job_file_free(&file);
    text_free(&bytes);
    return result;
}

static const struct usage_option enqueue_options[] = {
    {"file", "FILE", .help = "JSON objects, each with a \"payload\"; - is standard input", .needed = true,
     .offers = OFFER_FILES},
    {"tube", "NAME", .help = "for jobs that name no tube, instead of \"default\""},
    {0}};

static const struct usage enqueue_usage = {
    .name = "job enqueue",
    .purpose = "add jobs for applications' workers: all of a file, or none",
    .options = enqueue_options,
    .examples = {"job enqueue --file jobs.json --tube mail"},
};
const struct ctl_verb ctl_job_enqueue = {&enqueue_usage, VERB_ASKS, .run = enqueue_file};
