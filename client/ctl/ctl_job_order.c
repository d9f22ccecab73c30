/* An order from the arguments of `mhactl job run` and `mhactl schedule set`. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/jobs.h"
#include "common/base/clock.h"
#include "common/base/moment.h"

#define OWN_OPTIONS_MAX 4

bool job_parse_number(const char *text, uint64_t most, uint64_t *out)
{
    char *end;

    errno = 0;
    *out = strtoull(text, &end, 10);
    return isdigit((uint8_t)text[0]) && !*end && errno == 0 && *out <= most;
}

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
    FILE *file = strcmp(path, "-") == 0 ? ctl->in : fopen(path, "re");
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

bool job_order_read(struct ctl *ctl, int argc, char **argv, const struct ctl_option *own,
                    struct job_order *out, int *count)
{
    struct ctl_option options[7 + OWN_OPTIONS_MAX + 1] = {
        {.name = "on", .value = &out->on},
        {.name = "tries", .value = &out->tries},
        {.name = "priority", .value = &out->priority},
        {.name = "time-limit", .value = &out->time_limit},
        {.name = "input", .value = &out->file},
        {.name = "to", .value = &out->to},
        {.name = "primary-first", .flag = &out->primary_first},
    };

    for (unsigned i = 0; own[i].name; i++)
        options[7 + i] = own[i];
    *count = 0;
    if (ctl_read_words(ctl, argc, argv, options, count))
        return true;
    for (int i = 1; i < *count; i++)
        if (jobs_verb_of(argv[i]) == JOBS_SCRIPT)
            fprintf(ctl->err, "mhactl %s: a script's own options go after --\n", argv[0]);
    return false;
}

/* NULL: they are sound. */
static const char *read_numbers(struct job_order *out)
{
    uint64_t priority = JOBS_PRIORITY, limit_us = 0;

    if (out->tries && !ctl_parse_number(out->tries, UINT32_MAX, &out->order.tries))
        return "--tries takes a number from 1";
    if (out->priority && !job_parse_number(out->priority, UINT32_MAX, &priority))
        return "--priority takes a number from 0, the most urgent, to 4294967295";
    if (out->time_limit && (!moment_parse_span(out->time_limit, &limit_us) || limit_us == 0))
        return "--time-limit takes a number with a unit, like 90s, 30m or 2h";
    out->order.priority = (uint32_t)priority;
    out->order.timeout_s = limit_us / SECOND_US < UINT32_MAX ? (uint32_t)(limit_us / SECOND_US) : UINT32_MAX;
    return NULL;
}

bool job_order_make(struct ctl *ctl, const char *command, char **words, int count, struct job_order *out)
{
    enum jobs_verb verb = count > 0 ? jobs_verb_of(words[0]) : JOBS_FOR_WORKER;
    Mha__JobOrder *order = &out->order;
    const char *mistake;

    mha__job_order__init(order);
    if (verb == JOBS_FOR_WORKER)
        mistake = "say what to run: script NAME, switchover, restart, backup, verify or prune";
    else if (out->to && verb != JOBS_SWITCHOVER)
        mistake = "--to is for a switchover; --on chooses where a job runs";
    else if (out->primary_first && verb != JOBS_RESTART)
        mistake = "--primary-first is for a restart";
    else
        mistake = read_numbers(out);
    if (mistake) {
        fprintf(ctl->err, "mhactl %s: %s\n", command, mistake);
        return false;
    }
    order->verb = words[0];
    if (out->to || out->primary_first) {
        words[0] = (char *)(out->to ? out->to : JOBS_PRIMARY_FIRST);
    } else {
        words++;
        count--;
    }
    order->args = words;
    order->n_args = (size_t)count;
    order->on = (char *)(out->on ? out->on : "");
    order->key = (char *)(out->key ? out->key : "");
    if (!job_read_time(ctl, command, out->at, &order->at_ms) ||
        (out->file && !job_read_file(ctl, out->file, JOBS_PAYLOAD_BYTES_MAX, &out->input)))
        return false;
    order->payload = (ProtobufCBinaryData){out->input.size, (uint8_t *)out->input.data};
    return true;
}
