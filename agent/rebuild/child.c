#include "agent/rebuild/child.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/data_dir.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/run_watch.h"
#include "db/restore_socket.h"

#define NODE_BYTES 256
#define RECIPIENT_GONE_US 5000000u
#define PATH_BYTES 1024

/* One process and what it has said. */
struct process {
    struct rebuild_child *owner;
    struct run_watch watch;
    bool done;                  /* its last line was `done` */
    bool failed;                /* ... or `failed` */
    char why[ERROR_TEXT_BYTES]; /* of `failed` */
    char other[NODE_BYTES];     /* donor, or whom it donates to */
};

struct rebuild_child {
    struct event_base *base;
    char program[PATH_BYTES], config_path[PATH_BYTES], lock_path[PATH_BYTES], marker[PATH_BYTES];
    struct rebuild_child_callbacks callbacks;
    void *context;

    struct process receiver;
    unsigned rate_mb;
    bool wants; /* the receiver waits for an offer */
    bool cancelled;
    Mha__RebuildState state;
    char phase[32];
    char donor[NODE_BYTES]; /* for the state, after the end too */
    char failed[ERROR_TEXT_BYTES];

    struct process donation;
    uint64_t recipient_gone_us;  /* since then it has not been connected; 0: it is */
    rebuild_donor_answer answer; /* NULL: given */
    void *answer_context;
    unsigned donation_rate_mb;
    bool donates_again; /* `answer` is owed by a new process, once this one has ended */
};

/* ---- a process ---- */

static bool process_runs(const struct process *process)
{
    return process->watch.run.child.pid != 0;
}

static void on_line(void *context, const char *text);
static void on_ended(void *context);

/* If it outlives the agent, it sees the end of its input and cleans up. */
static enum error_code process_start(struct rebuild_child *owner, struct process *process, const char *verb,
                                     struct error *err)
{
    const struct run_order order = {
        .argv = ARGV(owner->program, verb, "-c", owner->config_path, "-l", owner->lock_path),
        .in = RUN_PIPE,
        .out = RUN_PIPE,
        .outlives = true,
        .on_line = on_line,
        .context = process,
        .line_bytes_max = REBUILD_LINE_BYTES_MAX};

    *process = (struct process){.owner = owner};
    return run_watch_start(&process->watch, owner->base, &order, on_ended, err);
}

static bool process_send(struct process *process, const struct rebuild_line *line)
{
    struct text text = {0};
    bool sent;

    rebuild_line_write(&text, line);
    /* a pipe holds 64 KiB, and this is one of two short lines */
    sent = !text.failed && text.size <= REBUILD_LINE_BYTES_MAX &&
           write(process->watch.run.in, text.data, text.size) == (ssize_t)text.size;
    text_free(&text);
    return sent;
}

/* End of file is the child's order to cancel. */
static void process_hang_up(struct process *process)
{
    io_close(&process->watch.run.in);
}

/* ---- what they say ---- */

static void set_phase(struct rebuild_child *child, const char *name)
{
    snprintf(child->phase, sizeof child->phase, "%s", name);
    child->state.done_bytes = 0;
    child->state.total_bytes = 0;
}

static void hear_receiver(struct rebuild_child *child, const struct rebuild_line *line)
{
    struct process *process = &child->receiver;

    switch (line->verb) {
    case REBUILD_PHASE:
        if (strcmp(line->name, RESTORE_PHASE) == 0)
            snprintf(child->donor, sizeof child->donor, RESTORE_DONOR);
        log_info("rebuild from %s: %s", child->donor, line->name);
        set_phase(child, line->name);
        break;
    case REBUILD_PROGRESS:
        child->state.done_bytes = line->done_bytes;
        child->state.total_bytes = line->total_bytes;
        break;
    case REBUILD_SAVED:
        if (line->path[0])
            log_notice("rebuild from %s: this node's %llu errant transactions are saved in %s", child->donor,
                       (unsigned long long)line->transactions, line->path);
        else
            log_info("rebuild from %s: no errant transactions were saved", child->donor);
        return;
    case REBUILD_WANT:
        child->wants = true;
        if (child->callbacks.wants_donor)
            child->callbacks.wants_donor(child->context, child->donor, child->rate_mb);
        return;
    case REBUILD_FAILED:
        process->failed = true;
        snprintf(process->why, sizeof process->why, "%s", line->why);
        return;
    case REBUILD_DONE:
        process->done = true;
        return;
    default:
        return;
    }
    if (child->callbacks.changed)
        child->callbacks.changed(child->context);
}

static void give_answer(struct rebuild_child *child, const char *message, const char *error)
{
    rebuild_donor_answer answer = child->answer;

    child->answer = NULL;
    if (answer)
        answer(child->answer_context, message, error);
}

static void hear_donation(struct rebuild_child *child, const struct rebuild_line *line)
{
    struct process *process = &child->donation;
    char message[REBUILD_ADDRESS_BYTES + REBUILD_TOKEN_BYTES];

    switch (line->verb) {
    case REBUILD_OFFER:
        snprintf(message, sizeof message, "%s %s", line->address, line->token);
        give_answer(child, message, NULL);
        break;
    case REBUILD_FAILED:
        process->failed = true;
        snprintf(process->why, sizeof process->why, "%s", line->why);
        break;
    case REBUILD_DONE:
        process->done = true;
        break;
    default:
        break;
    }
}

static void on_line(void *context, const char *text)
{
    struct process *process = context;
    struct rebuild_line line;
    struct words words;

    rebuild_line_read(&line, &words, text);
    if (process == &process->owner->receiver)
        hear_receiver(process->owner, &line);
    else
        hear_donation(process->owner, &line);
    words_free(&words);
}

static void receiver_ended(struct rebuild_child *child)
{
    struct process *process = &child->receiver;
    bool done = process->done;

    set_phase(child, "");
    child->wants = false;
    snprintf(child->failed, sizeof child->failed, "%s", done ? "" : process->why);
    if (child->callbacks.done)
        child->callbacks.done(child->context, done ? NULL : child->failed);
}

static enum error_code start_donation(struct rebuild_child *child, const char *to, struct error *err)
{
    struct rebuild_line line = {.verb = REBUILD_DONATE, .donor = to, .rate_mb = child->donation_rate_mb};

    TRY(process_start(child, &child->donation, "donate", err));
    snprintf(child->donation.other, sizeof child->donation.other, "%s", to);
    log_notice("%s asks for a copy of this node's database", to);
    if (!process_send(&child->donation, &line))
        process_hang_up(&child->donation);
    return ERR_OK;
}

static void restart_donation(struct rebuild_child *child)
{
    char to[NODE_BYTES];
    struct error err;

    memcpy(to, child->donation.other, sizeof to);
    child->donates_again = false;
    if (start_donation(child, to, &err) != ERR_OK)
        give_answer(child, NULL, err.text);
}

static void on_ended(void *context)
{
    struct process *process = context;
    struct rebuild_child *child = process->owner;

    run_watch_stop(&process->watch);
    if (!process->done && !process->failed)
        snprintf(process->why, sizeof process->why, "mha4rdb-rebuild %s; see its log",
                 process->watch.run.result.how);
    if (process == &child->receiver) {
        receiver_ended(child);
        return;
    }
    if (process->done)
        log_notice("%s has received a copy of this node's database", process->other);
    else
        log_warning("the copy for %s: %s", process->other, process->why);
    if (child->donates_again)
        restart_donation(child);
    else if (child->answer)
        give_answer(child, NULL, process->why[0] ? process->why : "the donor exited immediately");
}

/* ---- the owner's calls ---- */

enum error_code rebuild_child_new(struct event_base *base, const struct rebuild_child_config *config,
                                  const struct rebuild_child_callbacks *callbacks, void *context,
                                  struct rebuild_child **out, struct error *err)
{
    struct rebuild_child *child = calloc(1, sizeof *child);

    if (!child)
        return error_set(err, ERR_NO_MEMORY, "no memory for rebuilds");
    child->base = base;
    child->callbacks = *callbacks;
    child->context = context;
    snprintf(child->program, sizeof child->program, "%s", config->program);
    snprintf(child->config_path, sizeof child->config_path, "%s", config->config_path);
    snprintf(child->lock_path, sizeof child->lock_path, "%s", config->lock_path);
    snprintf(child->marker, sizeof child->marker, "%s/" REBUILD_CHILD_MARKER, config->data_dir);
    mha__rebuild_state__init(&child->state);
    child->state.phase = child->phase;
    child->state.donor = child->donor;
    child->state.failed = child->failed;
    if (rebuild_child_unfinished(child))
        snprintf(child->failed, sizeof child->failed,
                 "a rebuild of this node did not finish, so its data may be incomplete; run: mhactl rebuild "
                 "--node NODE");
    *out = child;
    return ERR_OK;
}

void rebuild_child_free(struct rebuild_child *child)
{
    if (!child)
        return;
    run_watch_stop(&child->receiver.watch);
    run_watch_stop(&child->donation.watch);
    free(child);
}

enum error_code rebuild_child_start(struct rebuild_child *child, const struct rebuild_order *order,
                                    struct error *err)
{
    struct rebuild_line line = {.verb = REBUILD_RECEIVE,
                                .donor = order->donor,
                                .host = order->host,
                                .port = order->port,
                                .primary_host = order->primary_host,
                                .primary_port = order->primary_port,
                                .known = order->known,
                                .rate_mb = order->rate_mb,
                                .discard = order->discard,
                                .unsaved = order->unsaved,
                                .abandoned = order->abandoned,
                                .whole = order->whole,
                                .reason = order->reason};

    if (process_runs(&child->receiver))
        return error_set(err, ERR_BUSY, "this node is being rebuilt from %s already", child->donor);
    if (process_runs(&child->donation))
        return error_set(err, ERR_BUSY, "this node is the donor for %s; try again when that is done",
                         child->donation.other);
    TRY(process_start(child, &child->receiver, "receive", err));
    snprintf(child->donor, sizeof child->donor, "%s", order->donor);
    snprintf(child->receiver.other, sizeof child->receiver.other, "%s", order->donor);
    child->rate_mb = order->rate_mb;
    child->cancelled = false;
    child->wants = false;
    child->failed[0] = '\0';
    child->state.since_us = clock_now_us();
    set_phase(child, "saving");
    if (!process_send(&child->receiver, &line))
        process_hang_up(&child->receiver); /* its end says why */
    return ERR_OK;
}

void rebuild_child_offer(struct rebuild_child *child, const char *message, const char *error)
{
    struct rebuild_line line = {.verb = REBUILD_OFFER};
    char address[REBUILD_ADDRESS_BYTES], token[REBUILD_TOKEN_BYTES];

    if (!child->wants)
        return;
    child->wants = false;
    if (error && error[0]) {
        line.why = error;
    } else if (rebuild_offer_read(message ? message : "", address, token)) {
        line.address = address;
        line.token = token;
    } else {
        line.why = "the response of the donor's agent cannot be read; install the same version everywhere";
    }
    process_send(&child->receiver, &line);
}

bool rebuild_child_cancel(struct rebuild_child *child)
{
    if (!process_runs(&child->receiver))
        return false;
    if (!child->cancelled)
        log_notice("rebuild from %s: cancelling it", child->donor);
    child->cancelled = true;
    process_hang_up(&child->receiver);
    return true;
}

bool rebuild_child_running(const struct rebuild_child *child)
{
    return process_runs(&child->receiver);
}

const Mha__RebuildState *rebuild_child_state(const struct rebuild_child *child)
{
    return &child->state;
}

bool rebuild_child_unfinished(const struct rebuild_child *child)
{
    return access(child->marker, F_OK) == 0;
}

bool rebuild_child_has_database(const struct rebuild_child *child)
{
    return rebuild_child_running(child) || rebuild_child_unfinished(child);
}

enum error_code rebuild_child_donate(struct rebuild_child *child, const char *to, unsigned rate_mb,
                                     rebuild_donor_answer answer, void *context, struct error *err)
{
    bool busy = process_runs(&child->donation);

    if (process_runs(&child->receiver) || rebuild_child_unfinished(child))
        return error_set(err, ERR_BUSY, "the donor is being rebuilt itself; choose another one");
    if (busy && (child->answer || strcmp(child->donation.other, to) != 0))
        return error_set(err, ERR_BUSY, "the donor is sending a copy to %s; try again when that is done",
                         child->donation.other);
    child->donation_rate_mb = rate_mb;
    if (busy) {
        /* A node receives one copy at a time, so nobody reads the earlier one any more. */
        child->donates_again = true;
        process_hang_up(&child->donation);
    } else {
        TRY(start_donation(child, to, err));
    }
    child->answer = answer;
    child->answer_context = context;
    return ERR_OK;
}

const char *rebuild_child_donating_to(const struct rebuild_child *child)
{
    return process_runs(&child->donation) ? child->donation.other : NULL;
}

void rebuild_child_see_recipient(struct rebuild_child *child, bool connected)
{
    uint64_t now_us = clock_now_us();

    if (connected || !process_runs(&child->donation)) {
        child->recipient_gone_us = 0;
    } else if (!child->recipient_gone_us) {
        child->recipient_gone_us = now_us;
    } else if (now_us - child->recipient_gone_us >= RECIPIENT_GONE_US && child->donation.watch.run.in >= 0) {
        log_warning("the copy for %s was stopped: that node is unreachable", child->donation.other);
        process_hang_up(&child->donation);
    }
}
