/* An order from the arguments of `mhactl job run`, `job put` and `mhactl schedule set`. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "client/ctl/jobs.h"
#include "common/base/moment.h"

const struct usage_option job_order_options[] = {
    {"on", "WHERE", .help = "primary, replica, any, a node, or each database host", .offers = OFFER_NODES,
     .choices = "primary replica any each"},
    {"tries", "N", .help = "how often it is tried at most"},
    {"priority", "N", .help = "0 is the most urgent; default: 1024"},
    {"time-limit", "SPAN", .help = "for each try, such as 90s, 30m or 2h"},
    {"input", "FILE", .help = "the script's standard input; - reads it from mhactl's", .offers = OFFER_FILES},
    {"to", "NODE", .help = "for a switchover: the new primary", .offers = OFFER_NODES},
    {"primary-first", .help = "for a restart: begin with the primary"},
    {0}};

bool job_read_time(const struct ctl *ctl, const char *command, const char *text, uint64_t *at_ms)
{
    struct error err;
    uint64_t us = 0;
    bool ok = !text || moment_parse_future(text, job_ask_time_us(ctl), &us, &err) == ERR_OK;

    if (!ok)
        fprintf(ctl->err, "mhactl %s: --at: %s\n", command, err.text);
    *at_ms = us / 1000;
    return ok;
}

bool job_read_file(const struct ctl *ctl, const char *path, size_t most, struct text *out)
{
    FILE *file = strcmp(path, "-") == 0 ? ctl->in : ctl_open_input(path);
    const char *name = file == ctl->in ? "standard input" : path;
    char buffer[65536];
    int failure;

    text_add_bytes(out, "", 0);
    while (file && !feof(file) && !ferror(file) && out->size <= most && !out->failed)
        text_add_bytes(out, buffer, fread(buffer, 1, sizeof buffer, file));
    failure = !file || ferror(file) ? errno : out->failed ? ENOMEM : 0;
    if (file && file != ctl->in)
        fclose(file);
    if (failure)
        fprintf(ctl->err, "mhactl: cannot read %s: %s\n", name, strerror(failure));
    else if (out->size > most)
        fprintf(ctl->err, "mhactl: %s is too large; the limit is %zu bytes\n", name, most);
    return !failure && out->size <= most;
}

/* NULL: they are sound. */
static const char *read_numbers(const struct command_line *line, struct job_order *out)
{
    const char *tries = option_value(line, "tries"), *urgency = option_value(line, "priority");
    const char *time_limit = option_value(line, "time-limit");
    uint64_t priority = JOBS_PRIORITY, limit_us = 0;

    if (tries && !ctl_parse_number(tries, UINT32_MAX, &out->order.tries))
        return "--tries takes a number from 1";
    if (urgency && !text_parse_number(urgency, UINT32_MAX, &priority))
        return "--priority takes a number from 0, the most urgent, to 4294967295";
    if (time_limit && (!moment_parse_span(time_limit, &limit_us) || limit_us == 0))
        return "--time-limit takes a number with a unit, like 90s, 30m or 2h";
    out->order.priority = (uint32_t)priority;
    out->order.timeout_s = limit_us / SECOND_US < UINT32_MAX ? (uint32_t)(limit_us / SECOND_US) : UINT32_MAX;
    return NULL;
}

bool job_order_make(struct ctl *ctl, const struct command_line *line, int first, struct job_order *out)
{
    const char *command = line->usage->name, *to = option_value(line, "to"),
               *file = option_value(line, "input");
    bool primary_first = option_is_given(line, "primary-first");
    char **words = line->words + first;
    int count = line->word_count - first;
    enum jobs_verb verb = count > 0 ? jobs_verb_of(words[0]) : JOBS_FOR_WORKER;
    Mha__JobOrder *order = &out->order;
    const char *trouble;

    mha__job_order__init(order);
    if (verb == JOBS_FOR_WORKER)
        trouble = "say what to run: script NAME, switchover, restart, compare, backup, verify or prune";
    else if (to && verb != JOBS_SWITCHOVER)
        trouble = "--to is for a switchover; --on chooses where a job runs";
    else if (primary_first && verb != JOBS_RESTART)
        trouble = "--primary-first is for a restart";
    else
        trouble = read_numbers(line, out);
    if (trouble) {
        fprintf(ctl->err, "mhactl %s: %s\n", command, trouble);
        return false;
    }
    order->verb = words[0];
    if (to || primary_first) {
        words[0] = (char *)(to ? to : JOBS_PRIMARY_FIRST);
    } else {
        words++;
        count--;
    }
    order->args = words;
    order->n_args = (size_t)count;
    order->on = option_text(line, "on");
    order->key = (char *)(out->key ? out->key : "");
    if (!job_read_time(ctl, command, out->at, &order->at_ms) ||
        (file && !job_read_file(ctl, file, JOBS_PAYLOAD_BYTES_MAX, &out->input)))
        return false;
    order->payload = (ProtobufCBinaryData){out->input.size, (uint8_t *)out->input.data};
    return true;
}

bool job_order_make_for_worker(struct ctl *ctl, const struct command_line *line, struct job_order *out)
{
    Mha__JobOrder *order = &out->order;
    const char *trouble;

    mha__job_order__init(order);
    trouble = line->word_count == 1 ? read_numbers(line, out)
                                    : "give the payload as one word, or - for standard input";
    if (trouble) {
        fprintf(ctl->err, "mhactl %s: %s\n", line->usage->name, trouble);
        return false;
    }
    order->tube = option_text(line, "tube");
    order->key = (char *)(out->key ? out->key : "");
    order->payload = (ProtobufCBinaryData){strlen(line->words[0]), (uint8_t *)line->words[0]};
    if (!job_read_time(ctl, line->usage->name, out->at, &order->at_ms))
        return false;
    if (strcmp(line->words[0], "-") != 0)
        return true;
    if (!job_read_file(ctl, "-", JOBS_PAYLOAD_BYTES_MAX, &out->input))
        return false;
    order->payload = (ProtobufCBinaryData){out->input.size, (uint8_t *)out->input.data};
    return true;
}
