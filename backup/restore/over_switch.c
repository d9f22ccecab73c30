/* The part of a restore that the cluster takes part in. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/restore/over.h"
#include "common/base/clock.h"
#include "common/base/foreign.h"
#include "common/base/io.h"
#include "common/base/moment.h"
#include "common/net/control_client.h"
#include "common/status/status.h"
#include "db/restore_note.h"

#define STATUS_MS 5000u
#define REQUEST_MS 60000u /* it may wait for the feature level */
#define POLL_US 20000u
#define WAIT_US 90000000u /* the leader gives a restore up sooner */

enum error_code over_read_status(struct over *over, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    const Mha__NodeStatus *self;
    Mha__ControlReply *reply;

    TRY(command_ask_agent(over->command, &request.base, STATUS_MS, &reply, err));
    self = reply->status ? status_find_name(reply->status, reply->status->self) : NULL;
    if (!self || !reply->status->state) {
        control_client_reply_free(reply);
        return error_set(err, ERR_REFUSED, "this host's agent is not part of a cluster; see mhactl status");
    }
    control_client_reply_free(over->reply);
    over->reply = reply;
    over->status = reply->status;
    over->self = self;
    return ERR_OK;
}

enum request { REQUEST_CHECK, REQUEST_BEGIN, REQUEST_CANCEL };

static enum error_code ask_agent(const struct over *over, enum request what, struct error *err)
{
    Mha__RestoreRequest request = MHA__RESTORE_REQUEST__INIT;
    Mha__ControlReply *reply;
    char target[160] = "";
    enum error_code code;

    snprintf(target, sizeof target, "%.80s", over->command->options.to);
    if (over->source)
        snprintf(target, sizeof target, KEPT_PREFIX "%" PRIu64 " (%s)", over->source->number,
                 moment_format(over->source->time_us).text);
    else if (over->plan.line.name.number)
        text_append(target, sizeof target, " (line %u, %s)", over->plan.line.name.number,
                    moment_format(over->plan.until_us).text);
    request.node = over->self->name;
    request.target = target;
    request.without_primary = over->without_primary;
    request.old_primary_is_off = over->command->options.old_primary_is_off;
    request.check = what == REQUEST_CHECK;
    request.cancel = what == REQUEST_CANCEL;
    code = command_ask_agent(over->command, &request.base, REQUEST_MS, &reply, err);
    control_client_reply_free(reply);
    return code;
}

enum error_code over_check(const struct over *over, struct error *err)
{
    return ask_agent(over, REQUEST_CHECK, err);
}

/* ---- waiting for the agents ---- */

static const Mha__Restore *under_way(const struct over *over)
{
    const Mha__Restore *restore = over->status->state->restore;

    return restore && restore->id == over->id ? restore : NULL;
}

static bool is_primary(const struct over *over)
{
    return status_primary(over->status) == over->self;
}

/* A Galera node leaves by stopping its server, and only the writer is needed. */
static bool may_swap(const struct over *over)
{
    bool needed = over->command->settings.database.kind->galera ? is_primary(over) : over->self->in_sync;

    return under_way(over) && (under_way(over)->stopped || !needed);
}

static bool serves_restored_data(const struct over *over)
{
    return over->status->state->restored_id == over->id && status_has_open_primary(over->status);
}

/* An agent that has just restarted may not have come to the restore yet. */
static bool was_given_up(const struct over *over)
{
    const Mha__ClusterState *state = over->status->state;

    return !under_way(over) && state->restored_id != over->id && state->next_id > over->id;
}

static bool is_primary_lost(const struct over *over)
{
    const Mha__NodeStatus *primary = status_primary(over->status);

    return primary && !primary->self && !primary->reachable;
}

static enum error_code explain_giving_up(const struct over *over, struct error *err)
{
    const Mha__ClusterState *state = over->status->state;
    const char *why = state->last_request_id >= over->id ? strchr(state->last_request_outcome, ':') : NULL;

    return error_set(err, ERR_REFUSED, "the restore was given up%s", why ? why : "");
}

/* The agent may restart meanwhile. */
static enum error_code wait_until(struct over *over, bool (*is_so)(const struct over *over),
                                  struct error *err)
{
    uint64_t until_us = clock_now_us() + WAIT_US;

    while (task_pause(POLL_US, err) == ERR_OK) {
        bool answered = over_read_status(over, err) == ERR_OK;

        if (answered && is_so(over))
            return ERR_OK;
        if (answered && was_given_up(over))
            return explain_giving_up(over, err);
        if (clock_now_us() < until_us)
            continue;
        return answered ? error_set(err, ERR_TIMEOUT, "the restore is not making progress: %s",
                                    over->status->summary)
                        : err->code;
    }
    return err->code;
}

/* ---- this host's files ---- */

/* The lock on the data directory keeps a second command out. */
enum error_code over_take_lock(const struct over *over, int *fd, struct error *err)
{
    struct flock lock = {.l_type = F_WRLCK};
    char path[PATH_MAX];

    TRY(swap_write_note(&over->swap, RESTORE_LOCK_FILE, "", err));
    snprintf(path, sizeof path, "%s/" RESTORE_LOCK_FILE, over->command->settings.data_dir);
    TRY(foreign_open(path, 0, O_WRONLY, fd, err));
    if (fcntl(*fd, F_OFD_SETLK, &lock) != 0)
        return error_set(err, ERR_IO, "%s cannot be locked: %s", path, strerror(errno));
    return ERR_OK;
}

static void hold_signals(int how)
{
    sigset_t ending;

    sigemptyset(&ending);
    sigaddset(&ending, SIGINT);
    sigaddset(&ending, SIGTERM);
    sigaddset(&ending, SIGHUP);
    sigprocmask(how, &ending, NULL);
}

/* Until it has succeeded, the data directory is as it was. */
static enum error_code stop_server(struct over *over, struct error *err)
{
    struct swap *swap = &over->swap;
    /* Galera's agent goes by the note alone, and so lets files that are still whole rejoin. */
    bool may_be_rebuilt =
        !under_way(over)->stopped || (over->kept && !over->command->settings.database.kind->galera);
    char note[32];

    snprintf(note, sizeof note, "%" PRIu64 "\n", over->id);
    /* An id of no restore: a node that gets no further is then rebuilt, whatever `rejoin` says. */
    TRY(swap_check(swap, err));
    if (may_be_rebuilt)
        TRY(swap_write_note(swap, RESTORE_NOTE_FILE, "0\n", err));
    TRY(swap_stop(swap, over->kept != NULL, err));
    if (over->kept)
        TRY(over_keep(over, err));
    return swap_write_note(swap, RESTORE_NOTE_FILE, note, err);
}

static void undo_preparations(struct over *over)
{
    struct error ignored;

    task_clean_up();
    if (over->kept)
        kept_remove(over->shelf, over->kept, &ignored);
    if (!over->shelf->unfinished)
        swap_remove_note(&over->swap, RESTORE_NOTE_FILE, &ignored);
    if (!over->swap.was_unfinished)
        swap_release(&over->swap, &ignored);
}

/* In a child that outlives the command and its terminal: half of the files are of no use to anybody. */
static enum error_code place_data(void *context, struct error *err)
{
    struct over *over = context;
    struct swap *swap = &over->swap;
    enum error_code code;

    prctl(PR_SET_PDEATHSIG, 0);
    setsid();
    hold_signals(SIG_UNBLOCK);
    task_begin();
    code = stop_server(over, err);
    if (code != ERR_OK) {
        undo_preparations(over);
        return code;
    }
    if (over->kept)
        TRY(kept_commit(over->shelf, over->kept, err));
    TRY(over_install(over, over->source, err));
    return swap_release(swap, err);
}

static enum error_code begin_restore(struct over *over, struct error *err)
{
    const Mha__Restore *restore;

    task_phase("taking this node out of service", 0);
    TRY(ask_agent(over, REQUEST_BEGIN, err));
    TRY(over_read_status(over, err));
    restore = over->status->state->restore;
    if (!restore || restore->node != over->self->id)
        return explain_giving_up(over, err);
    over->id = restore->id;
    over->without_primary = restore->without_primary;
    TRY(wait_until(over, may_swap, err));
    if (!over->command->options.no_undo && !over->without_primary && !(over->keeps && is_primary(over)))
        return error_set(
            err, ERR_REFUSED,
            "another node has become the primary, so this one would lack the last writes; run the "
            "command again");
    if (over->keeps)
        over_describe_data(over);
    return ERR_OK;
}

static void cancel_restore(const struct over *over)
{
    struct error why;

    task_clean_up();
    if (ask_agent(over, REQUEST_CANCEL, &why) != ERR_OK)
        fprintf(stderr, "%s; it goes on, even if you interrupt this command again\n", why.text);
}

static enum error_code finish_restore(struct over *over, int *lock, struct error *err)
{
    bool interrupted = task_check(err) != ERR_OK;
    enum error_code code;

    if (interrupted) /* while the lock still keeps the primary from stopping */
        cancel_restore(over);
    io_close(lock);
    task_phase("switching to the restored data", 0);
    code = wait_until(over, serves_restored_data, err);
    if (code != ERR_BUSY || interrupted)
        return code;
    cancel_restore(over);
    return wait_until(over, serves_restored_data, err);
}

enum error_code over_switch(struct over *over, struct error *err)
{
    int lock = -1;
    bool stopped_first, placed;
    enum error_code code = over_take_lock(over, &lock, err);

    if (code != ERR_OK || (code = begin_restore(over, err)) != ERR_OK) {
        io_close(&lock);
        fprintf(stderr, "No data was changed.\n");
        return code;
    }
    stopped_first = under_way(over)->stopped;
    hold_signals(SIG_BLOCK);
    code = command_work_as((struct command_user){geteuid(), getegid()}, place_data, over, err);
    hold_signals(SIG_UNBLOCK);
    placed = code == ERR_OK;
    if (placed)
        code = finish_restore(over, &lock, err);
    io_close(&lock);
    if (code == ERR_OK)
        return ERR_OK;
    if (placed && !was_given_up(over))
        fprintf(stderr, "The agents carry on with the restore; mhactl status shows its outcome.\n");
    else if (!placed && !swap_has_note(&over->swap, RESTORE_NOTE_FILE))
        fprintf(stderr, "No data was changed.\n");
    else if (stopped_first)
        over_print_failure(over);
    else if (placed && is_primary_lost(over))
        fprintf(stderr,
                "The cluster keeps its data, but the primary is unreachable and %s can no longer take over. "
                "If no other node does, bring the primary back or run this command again.\n",
                over->self->name);
    else
        fprintf(stderr, "The cluster keeps its data, and %s becomes a replica again automatically.\n",
                over->self->name);
    return code;
}
