#include "client/ctl/job_worker.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/moment.h"
#include "common/status/span.h"

#define LINE_BYTES_MAX 256

static void enter_phase(struct job_worker *worker, enum worker_phase phase, uint64_t now_us, unsigned wait_s)
{
    worker->phase = phase;
    worker->due_us = now_us + (wait_s + WORKER_SILENCE_S) * SECOND_US;
}

static void reserve_next(struct job_worker *worker, uint64_t now_us)
{
    unsigned wait_s = worker->rules->until_empty ? 0 : WORKER_WAIT_S;

    worker->job = 0;
    enter_phase(worker, worker->stopping ? WORKER_DONE : WORKER_RESERVING, now_us, wait_s);
    if (!worker->stopping)
        text_add(&worker->output, "reserve-with-timeout %u\r\n", wait_s);
}

static void send_touch(struct job_worker *worker, uint64_t now_us)
{
    text_add(&worker->output, "touch %" PRIu64 "\r\n", worker->job);
    worker->touched_us = now_us;
    worker->touching = true;
}

static void extend_reservation(struct job_worker *worker)
{
    worker->due_us = worker->touched_us + MIN(worker->ttr_s, WORKER_SILENCE_S) * SECOND_US;
}

static bool is_connected(const struct job_worker *worker)
{
    return worker->phase != WORKER_OFFLINE && worker->phase != WORKER_DONE;
}

void job_worker_begin(struct job_worker *worker, uint64_t now_us)
{
    text_clear(&worker->input);
    text_clear(&worker->output);
    worker->admitted = worker->touching = false;
    worker->trouble[0] = '\0';
    text_add(&worker->output, "watch %s\r\n", worker->rules->tube);
    enter_phase(worker, WORKER_WATCHING, now_us, 0);
}

void job_worker_lose(struct job_worker *worker, const char *why)
{
    if (!is_connected(worker))
        return;
    snprintf(worker->trouble, sizeof worker->trouble, "%s", why);
    text_make_printable(worker->trouble, '?');
    if (worker->phase == WORKER_RUNNING)
        snprintf(worker->note, sizeof worker->note,
                 "job %" PRIu64 ": its command is ended, as the reservation is lost: %s", worker->job,
                 worker->trouble);
    else if (worker->phase == WORKER_SETTLING)
        snprintf(worker->note, sizeof worker->note,
                 "job %" PRIu64 ": its command %s, but the queue may not know: %s", worker->job,
                 worker->outcome[0] ? worker->outcome : "succeeded", worker->trouble);
    worker->job = 0;
    worker->phase = worker->stopping ? WORKER_DONE : WORKER_OFFLINE;
    text_clear(&worker->output);
}

/* ---- the result ---- */

static uint32_t next_delay_s(const struct job_worker *worker)
{
    uint64_t delay_s = worker->rules->delay_s;

    return (uint32_t)MIN(delay_s << MIN(worker->attempt - 1, 20), MAX(delay_s, WORKER_DELAY_S_MAX));
}

void job_worker_finish(struct job_worker *worker, uint64_t now_us, const char *failure)
{
    if (worker->phase != WORKER_RUNNING)
        return;
    snprintf(worker->outcome, sizeof worker->outcome, "%s", failure ? failure : "");
    if (!failure)
        text_add(&worker->output, "delete %" PRIu64 "\r\n", worker->job);
    else if (worker->attempt >= worker->rules->tries)
        text_add(&worker->output, "bury %" PRIu64 " %" PRIu32 "\r\n", worker->job, worker->priority);
    else
        text_add(&worker->output, "release %" PRIu64 " %" PRIu32 " %" PRIu32 "\r\n", worker->job,
                 worker->priority, next_delay_s(worker));
    enter_phase(worker, WORKER_SETTLING, now_us, 0);
}

/* A release is answered with BURIED if the job has fewer tries of its own. */
static bool take_result(struct job_worker *worker, const char *line)
{
    const uint64_t job = worker->job;

    if (strcmp(line, "DELETED") == 0)
        snprintf(worker->note, sizeof worker->note, "job %" PRIu64 ": done", job);
    else if (strcmp(line, "RELEASED") == 0)
        snprintf(worker->note, sizeof worker->note, "job %" PRIu64 ": try %" PRIu32 " %s; the next is in %s",
                 job, worker->attempt, worker->outcome, span(next_delay_s(worker)).text);
    else if (strcmp(line, "BURIED") == 0)
        snprintf(worker->note, sizeof worker->note,
                 "job %" PRIu64 ": try %" PRIu32 " %s; it is buried until: mhactl job retry %" PRIu64, job,
                 worker->attempt, worker->outcome, job);
    else
        return false;
    return true;
}

/* ---- replies ---- */

static uint32_t read_figure(const char *figures, const char *name)
{
    char value[24] = "";
    uint64_t number = 0;

    text_find_value(figures, name, ':', value, sizeof value);
    return text_parse_number(value + strspn(value, " "), UINT32_MAX, &number) ? (uint32_t)number : 0;
}

/* The queue counts the failures of a job from mhactl itself, lost connections too, since it was last kicked. Any other
 * has only figures that are never reset, so a job that was buried and kicked begins its next round of tries. */
static uint32_t count_failures(const char *figures, uint32_t tries)
{
    if (strstr(figures, "\nfailures:"))
        return MIN(read_figure(figures, "failures"), tries - 1);
    return (uint32_t)(((uint64_t)read_figure(figures, "releases") + read_figure(figures, "buries")) % tries);
}

static void take_figures(struct job_worker *worker, const char *bytes, size_t size)
{
    const char *figures = SPRINTF("%.*s", (int)size, bytes);

    worker->priority = read_figure(figures, "pri");
    worker->ttr_s = MAX(read_figure(figures, "ttr"), 1);
    worker->attempt = count_failures(figures, worker->rules->tries) + 1;
    worker->phase = WORKER_RUNNING;
    extend_reservation(worker);
}

static bool take_touch(struct job_worker *worker, const char *line)
{
    worker->touching = false;
    if (strcmp(line, "TOUCHED") != 0)
        return false;
    if (worker->phase == WORKER_CONFIRMING)
        worker->phase = WORKER_ASKING;
    else if (worker->phase == WORKER_RUNNING)
        extend_reservation(worker);
    return true;
}

/* false: it is not what was expected. */
static bool take_line(struct job_worker *worker, uint64_t now_us, const char *line)
{
    bool watching = worker->phase == WORKER_WATCHING;

    if (worker->touching)
        return take_touch(worker, line);
    if ((watching || worker->phase == WORKER_IGNORING) && text_after(line, "WATCHING ")) {
        worker->admitted = true;
        if (watching && strcmp(worker->rules->tube, "default") != 0) {
            text_add(&worker->output, "ignore default\r\n");
            enter_phase(worker, WORKER_IGNORING, now_us, 0);
            return true;
        }
    } else if (worker->phase == WORKER_RESERVING && strcmp(line, "TIMED_OUT") == 0) {
        worker->stopping |= worker->rules->until_empty;
    } else if (worker->phase != WORKER_SETTLING || !take_result(worker, line)) {
        return false;
    }
    reserve_next(worker, now_us);
    return true;
}

static void take_job(struct job_worker *worker, uint64_t now_us, uint64_t job, const char *bytes, size_t size)
{
    worker->job = job;
    text_clear(&worker->payload);
    text_add_bytes(&worker->payload, bytes, size);
    send_touch(worker, now_us);
    text_add(&worker->output, "stats-job %" PRIu64 "\r\n", job);
    enter_phase(worker, WORKER_CONFIRMING, now_us, 0);
}

/* Whether `line` announces data that is expected now. *job: 0 for figures. */
static bool announces_data(const struct job_worker *worker, const char *line, uint64_t *job, uint64_t *size)
{
    const char *numbers = text_after(line, "RESERVED "), *blank = numbers ? strchr(numbers, ' ') : NULL;

    *job = 0;
    if (worker->phase == WORKER_ASKING)
        return text_parse_number(text_after(line, "OK "), SPRINTF_BYTES - 1, size);
    return worker->phase == WORKER_RESERVING && blank &&
           text_parse_number(SPRINTF("%.*s", (int)(blank - numbers), numbers), UINT64_MAX, job) && *job &&
           text_parse_number(blank + 1, WORKER_PAYLOAD_BYTES_MAX, size);
}

static void refuse_reply(struct job_worker *worker, const char *line)
{
    if (strcmp(line, "NOT_FOUND") == 0)
        job_worker_lose(worker, "the job was cancelled, or its time had run out");
    else if (strcmp(line, "OUT_OF_MEMORY") == 0)
        job_worker_lose(worker, "the queue has too many connections or tubes");
    else
        job_worker_lose(worker, SPRINTF("the reply \"%.40s\" was not expected", line));
}

/* Returns how many bytes it has used; 0: there is no whole reply, or the worker has given up. */
static size_t take_reply(struct job_worker *worker, uint64_t now_us, const char *bytes, size_t size)
{
    const char *end = memmem(bytes, MIN(size, LINE_BYTES_MAX), "\r\n", 2);
    size_t used = end ? (size_t)(end - bytes) + 2 : 0;
    char line[LINE_BYTES_MAX];
    uint64_t job, data_size;

    snprintf(line, sizeof line, "%.*s", (int)(end ? used - 2 : MIN(size, LINE_BYTES_MAX)), bytes);
    if (!end && size < LINE_BYTES_MAX)
        return 0;
    if (end && announces_data(worker, line, &job, &data_size)) {
        if (size < used + data_size + 2)
            return 0;
        if (job)
            take_job(worker, now_us, job, bytes + used, data_size);
        else
            take_figures(worker, bytes + used, data_size);
        return used + data_size + 2;
    }
    if (end && take_line(worker, now_us, line))
        return used;
    refuse_reply(worker, line);
    return 0;
}

void job_worker_receive(struct job_worker *worker, uint64_t now_us, const char *bytes, size_t size)
{
    struct text *input = &worker->input;
    size_t used = 1;

    text_add_bytes(input, bytes, size);
    while (is_connected(worker) && !input->failed && input->size && used) {
        used = take_reply(worker, now_us, input->data, input->size);
        input->size -= used;
        memmove(input->data, input->data + used, input->size + 1);
    }
}

/* ---- time, and the end ---- */

/* A job may be on its way, and to hang up on it would use up one of its own tries. */
void job_worker_stop(struct job_worker *worker, uint64_t now_us)
{
    worker->stopping = true;
    if (worker->phase == WORKER_RESERVING)
        worker->due_us = MIN(worker->due_us, now_us + WORKER_LINGER_S * SECOND_US);
    else if (!worker->job)
        worker->phase = WORKER_DONE;
}

uint64_t job_worker_step(struct job_worker *worker, uint64_t now_us)
{
    uint64_t touch_us = worker->touched_us + MIN(worker->ttr_s * SECOND_US / 3, WORKER_TOUCH_S * SECOND_US);

    if (worker->input.failed || worker->output.failed || worker->payload.failed) {
        job_worker_lose(worker, "mhactl is out of memory");
        job_worker_free(worker);
    }
    if (now_us >= worker->due_us)
        job_worker_lose(worker, "the queue did not answer in time");
    if (!is_connected(worker))
        return 0;
    if (worker->phase != WORKER_RUNNING || worker->touching)
        return worker->due_us;
    if (now_us < touch_us)
        return touch_us;
    send_touch(worker, now_us);
    return worker->due_us;
}

void job_worker_free(struct job_worker *worker)
{
    text_free(&worker->input);
    text_free(&worker->output);
    text_free(&worker->payload);
}
