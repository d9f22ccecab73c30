/* Jobs for a person. */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

#include "client/ctl/jobs.h"

struct job_time job_time(uint64_t ms)
{
    struct job_time out = {"-"};
    time_t seconds = (time_t)(ms / 1000);
    struct tm parts;
    char offset[8] = "";

    tzset();
    if (ms && localtime_r(&seconds, &parts)) {
        strftime(out.text, sizeof out.text, "%Y-%m-%d %H:%M:%S", &parts);
        strftime(offset, sizeof offset, "%z", &parts);
        text_append(out.text, sizeof out.text, " %.3s:%s", offset, offset + 3);
    }
    return out;
}

struct job_title job_title(const Mha__JobOrder *order)
{
    struct job_title out = {""};

    if (!order)
        return out;
    text_append(out.text, sizeof out.text, "%s%s", order->verb[0] ? order->verb : "tube ", order->tube);
    for (size_t i = 0; i < order->n_args; i++) {
        const char *quote = !order->args[i][0] || strchr(order->args[i], ' ') ? "\"" : "";

        text_append(out.text, sizeof out.text, " %s%s%s", quote, order->args[i], quote);
    }
    return out;
}

void job_add_row(const struct ctl *ctl, struct table *table)
{
    if (table->rows == TABLE_ROWS_MAX) {
        table_print(table, ctl);
        fputc('\n', ctl->out);
        table->rows = 1;
    }
    table_add_row(table);
}

void job_print_field(const struct ctl *ctl, const char *name, const char *format, ...)
{
    char value[sizeof(struct job_title)];
    va_list args;

    va_start(args, format);
    vsnprintf(value, sizeof value, format, args);
    va_end(args);
    if (value[0]) {
        fprintf(ctl->out, "%-14s", name);
        job_print_line(ctl->out, "", value);
    }
}

static void print_time(const struct ctl *ctl, const char *name, uint64_t ms)
{
    if (ms)
        job_print_field(ctl, name, "%s", job_time(ms).text);
}

static void print_hosts(const struct ctl *ctl, const char *name, char *const *hosts, size_t count)
{
    char text[1024] = "";

    for (size_t i = 0; i < count; i++)
        text_append(text, sizeof text, "%s%s", i ? ", " : "", hosts[i]);
    job_print_field(ctl, name, "%s", text);
}

void job_print_block(const struct ctl *ctl, const char *heading, const char *bytes, size_t size)
{
    if (size == 0)
        return;
    fputs(heading, ctl->out);
    job_text_print(ctl->out, bytes, size, JOB_TEXT_LINES);
    if (bytes[size - 1] != '\n')
        fputc('\n', ctl->out);
}

void job_print_order(const struct ctl *ctl, const Mha__JobOrder *order)
{
    if (!order)
        return;
    job_print_field(ctl, "Job", "%s", job_title(order).text);
    job_print_field(ctl, "On", "%s", order->on);
    job_print_field(ctl, "Key", "%s", order->key);
    job_print_field(ctl, "Priority", "%u", order->priority);
    if (order->tries)
        job_print_field(ctl, "Tries", "%u", order->tries);
    if (order->timeout_s)
        job_print_field(ctl, "Time limit", "%u s", order->timeout_s);
}

void job_print(const struct ctl *ctl, const Mha__JobInfo *job)
{
    job_print_field(ctl, "ID", "%" PRIu64, job->id);
    job_print_field(ctl, "State", "%s%s", job->state, job->cancelling ? ", being cancelled" : "");
    job_print_field(ctl, "Waiting for", "%s", job->waiting_for);
    job_print_order(ctl, job->order);
    job_print_field(ctl, "By", "%s", job->by);
    job_print_field(ctl, "Schedule", "%s", job->schedule);
    print_time(ctl, "Created", job->created_ms);
    print_time(ctl, "Due", job->due_ms);
    print_time(ctl, "Started", job->started_ms);
    print_time(ctl, "Ended", job->ended_ms);
    job_print_field(ctl, "Host", "%s", job->host);
    print_hosts(ctl, "Hosts done", job->hosts_done, job->n_hosts_done);
    print_hosts(ctl, "Hosts left", job->hosts_left, job->n_hosts_left);
    if (job->failures)
        job_print_field(ctl, "Failures", "%u", job->failures);
    job_print_field(ctl, "Outcome", "%s", job->outcome);
    if (job->payload_bytes)
        job_print_field(ctl, "Payload", "%u bytes", job->payload_bytes);
    if (job->order)
        job_print_block(ctl, "\nPayload:\n", (const char *)job->order->payload.data, job->order->payload.len);
    job_print_block(ctl, "\nOutput:\n", job->output, strlen(job->output));
    if (job_is_dead_letter(job)) {
        fputc('\n', ctl->out);
        job_print_choices(ctl->out, job);
    }
}

static enum ctl_colour colour_of(const Mha__JobInfo *job)
{
    if (strcmp(job->state, "done") == 0)
        return CTL_GREEN;
    return job_is_dead_letter(job) ? CTL_RED : job->open ? CTL_PLAIN : CTL_YELLOW;
}

void job_print_list(const struct ctl *ctl, Mha__JobInfo *const *jobs, size_t count)
{
    static const char *const headings[] = {"ID", "STATE", "TIME", "HOST", "FAILURES", "JOB", "KEY", "NOTE"};
    char waiting[160];
    static struct table table;

    table_start(&table, 8, headings);
    for (size_t i = 0; i < count; i++) {
        const Mha__JobInfo *job = jobs[i];
        uint64_t ms = strcmp(job->state, "running") == 0      ? job->started_ms
                      : !job->id                              ? job->instant_ms
                      : !job->open || job_is_dead_letter(job) ? job->ended_ms
                                                              : job->due_ms;

        job_add_row(ctl, &table);
        table_set(&table, 0, CTL_PLAIN, job->id ? "%" PRIu64 : "-", job->id);
        table_set(&table, 1, colour_of(job), "%s", job->cancelling ? "cancelling" : job->state);
        table_set(&table, 2, CTL_PLAIN, "%s", job_time(ms).text);
        job_set_cell(&table, 3, 64, job->host[0] || !job->order ? job->host : job->order->on);
        table_set(&table, 4, CTL_PLAIN, "%u", job->failures);
        job_set_cell(&table, 5, 40, job_title(job->order).text);
        job_set_cell(&table, 6, 40, job->order ? job->order->key : "");
        snprintf(waiting, sizeof waiting, "waiting for %s", job->waiting_for);
        job_set_cell(&table, 7, 100, job->waiting_for[0] ? waiting : job->outcome);
    }
    table_print(&table, ctl);
}

void job_print_added(const struct ctl *ctl, const Mha__JobsReply *reply)
{
    for (size_t i = 0; i < reply->n_jobs; i++) {
        const Mha__JobInfo *job = reply->jobs[i];
        struct job_title title = job_title(job->order);

        if (job->order && job->order->on[0])
            text_append(title.text, sizeof title.text, ", on %s", job->order->on);
        if (strcmp(job->state, "waiting") == 0)
            text_append(title.text, sizeof title.text, ", at %s", job_time(job->due_ms).text);
        if (reply->added) {
            fprintf(ctl->out, "Job %" PRIu64, job->id);
        } else {
            fprintf(ctl->out, "Not added: job %" PRIu64 " has the same key, and is ", job->id);
            job_text_print(ctl->out, job->state, strlen(job->state), JOB_TEXT_LINE);
        }
        job_print_line(ctl->out, ": ", title.text);
    }
    if (reply->added && reply->duplicates)
        fprintf(ctl->out, "Of these, %" PRIu64 " had the same key already.\n", reply->duplicates);
}
