/* Supplies an ordinary rebuild of this node with restored files (db/restore_socket.h). The agents need not
 * know of it, so this works at every feature level. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/restore/restore.h"
#include "backup/restore/seed.h"
#include "backup/restore/swap.h"
#include "common/base/clock.h"
#include "common/base/foreign.h"
#include "common/base/io.h"
#include "common/net/control_client.h"
#include "common/status/status.h"
#include "db/restore_socket.h"

#define ASK_MS 30000
#define POLL_US 200000u
#define ADMITTED_US 120000000u

struct seed {
    const struct command *command;
    const char *node;
    struct repository *repository;
    struct repository_owner owner;
    struct restore_plan plan;
    struct swap swap;
    struct sockaddr_un address;
    int listener, rebuild;

    /* As of the last look. */
    Mha__ControlReply *reply;
    const Mha__NodeStatus *self, *primary;
    const Mha__Aside *exclusion;
};

/* ---- the cluster ---- */

static enum error_code read_status(struct seed *seed, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    const Mha__StatusReply *status;
    Mha__ControlReply *reply;

    TRY(command_ask_agent(seed->command, &request.base, ASK_MS, &reply, err));
    control_client_reply_free(seed->reply);
    seed->reply = reply;
    status = reply->status;
    seed->self = status ? status_find_name(status, seed->node) : NULL;
    if (!seed->self || !status->state)
        return error_set(err, ERR_REFUSED, "%s is not a member; see mhactl status", seed->node);
    seed->primary = status_has_open_primary(status) ? status_primary(status) : NULL;
    seed->exclusion = NULL;
    for (size_t i = 0; i < status->state->n_asides; i++)
        if (status->state->asides[i]->node == seed->self->id)
            seed->exclusion = status->state->asides[i];
    return ERR_OK;
}

static bool is_in_phase(const struct seed *seed, const char *phase)
{
    return strcmp(seed->self->rebuild ? seed->self->rebuild->phase : "", phase) == 0;
}

static enum error_code check_node(const struct seed *seed, struct error *err)
{
    const Mha__Aside *exclusion = seed->exclusion;

    if (!seed->primary)
        return error_set(err, ERR_BUSY,
                         "there is no writable primary now, and a rebuild needs one; see mhactl status");
    if (seed->primary == seed->self)
        return error_set(err, ERR_REFUSED, "%s is the primary: move it first with mhactl switchover",
                         seed->node);
    if (!exclusion || exclusion->cancelled)
        return ERR_OK;
    if (exclusion->kind != MHA__ASIDE_KIND__ASIDE_REBUILD)
        return error_set(err, ERR_REFUSED, "%s is in maintenance or drained; see mhactl status", seed->node);
    if (is_in_phase(seed, "") || is_in_phase(seed, "saving") || is_in_phase(seed, RESTORE_PHASE))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "%s is being rebuilt already; to start again, run: mhactl rebuild --node %s --cancel && "
                     "mhactl rebuild --node %s --from-backup",
                     seed->node, seed->node, seed->node);
}

/* What positions cannot show. The rebuild compares those. */
static enum error_code check_history(const struct seed *seed, struct error *err)
{
    const Mha__BackupState *backup = seed->primary->backup;
    const Mha__DbObservation *database = seed->primary->database;
    const char *identity =
        backup && backup->identity[0] ? backup->identity : seed->command->settings.identity;

    if (identity[0] && !repository_owner_is_lost(&seed->owner) && strcmp(identity, seed->owner.identity) != 0)
        return error_set(
            err, ERR_REFUSED,
            "%s belongs to another cluster of this name; see mhactl status for this cluster's repository",
            seed->command->settings.repository);
    if ((backup && backup->line > seed->plan.line.name.number) ||
        (seed->plan.until.kind != POSITION_TIMELINE && database && database->tells_numbers &&
         database->numbers_since_us != seed->plan.manifest.mark))
        return error_set(
            err, ERR_REFUSED,
            "the backup is of an earlier history than the primary's; run `mhactl backup now` and try again");
    return ERR_OK;
}

static enum error_code check_seed(struct seed *seed, struct error *err)
{
    TRY(read_status(seed, err));
    TRY(check_node(seed, err));
    return check_history(seed, err);
}

static enum error_code wait_until_admitted(struct seed *seed, struct error *err)
{
    uint64_t until_us = clock_now_us() + ADMITTED_US;

    while ((read_status(seed, err) != ERR_OK || !seed->primary) && clock_now_us() < until_us)
        TRY(task_pause(POLL_US, err));
    return ERR_OK;
}

static enum error_code ask_agent(const struct seed *seed, Mha__RebuildAction action, struct error *err)
{
    Mha__RebuildRequest request = MHA__REBUILD_REQUEST__INIT;
    Mha__ControlReply *reply;

    request.node = (char *)seed->node;
    request.action = action;
    TRY(command_ask_agent(seed->command, &request.base, ASK_MS, &reply, err));
    control_client_reply_free(reply);
    return ERR_OK;
}

static enum error_code wait_for_end(struct seed *seed, struct error *err)
{
    enum error_code code = read_status(seed, err);
    uint64_t id = code == ERR_OK && seed->exclusion ? seed->exclusion->id : 0;

    while (code == ERR_OK && seed->exclusion && seed->exclusion->id == id)
        if ((code = task_pause(POLL_US, err)) == ERR_OK)
            code = read_status(seed, err);
    return code;
}

/* One that began before we listened would use a donor, and one that has failed pauses for minutes. */
static enum error_code end_earlier_rebuild(struct seed *seed, struct error *err)
{
    if (!seed->exclusion || is_in_phase(seed, RESTORE_PHASE))
        return ERR_OK;
    task_phase("cancelling the earlier rebuild", 0);
    if (!seed->exclusion->cancelled)
        TRY(ask_agent(seed, MHA__REBUILD_ACTION__REBUILD_CANCEL, err));
    return wait_for_end(seed, err);
}

/* Until a rebuild waits at the socket. The leader may start one by itself at any moment. */
static enum error_code begin_rebuild(struct seed *seed, struct error *err)
{
    uint64_t until_us = clock_now_us() + MS_TO_US(ASK_MS);
    struct error refusal = {.text = "it ended before it used the backup"};
    bool asked = false;

    task_phase("waiting for the node to leave the sync set", 0);
    while (read_status(seed, err) == ERR_OK) {
        if (is_in_phase(seed, RESTORE_PHASE))
            return ERR_OK;
        if (check_node(seed, err) == ERR_REFUSED)
            break;
        if (!seed->exclusion && clock_now_us() >= until_us)
            return error_set(err, ERR_REFUSED, "the rebuild did not begin: %s; see mhactl status",
                             refusal.text);
        if (!seed->exclusion && !asked)
            asked = ask_agent(seed, MHA__REBUILD_ACTION__REBUILD_START, &refusal) == ERR_OK;
        if (task_pause(POLL_US, err) != ERR_OK)
            break;
    }
    if (asked) { /* or it would copy a donor later */
        task_clean_up();
        ask_agent(seed, MHA__REBUILD_ACTION__REBUILD_CANCEL, &refusal);
    }
    return err->code;
}

/* ---- the rebuild ---- */

/* The socket is made with the rights of the folder's owner, and so belongs to the agent. */
static enum error_code listen_as_agent(int listener, const char *path, struct error *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct foreign_place place;
    mode_t mask;
    bool listens;

    TRY(foreign_enter(path, 0, false, &place, err));
    text_append(address.sun_path, sizeof address.sun_path, "%s", place.path);
    unlink(place.path);
    mask = umask(0177);
    listens =
        bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, SOMAXCONN) == 0;
    umask(mask);
    foreign_leave(&place);
    return listens ? ERR_OK : error_set(err, ERR_IO, "cannot listen on %s: %s", path, strerror(errno));
}

static enum error_code start_listening(struct seed *seed, struct error *err)
{
    const char *folder = seed->command->settings.data_dir;
    char *path = seed->address.sun_path;
    int other;

    seed->address.sun_family = AF_UNIX;
    if ((size_t)snprintf(path, sizeof seed->address.sun_path, "%s/" RESTORE_SOCKET, folder) >=
        sizeof seed->address.sun_path)
        return error_set(err, ERR_REFUSED, "the agent's data_dir is too long for a socket: %s", folder);
    if ((other = io_connect(path, SOCK_SEQPACKET)) >= 0) {
        close(other);
        return error_set(err, ERR_BUSY, "%s is being rebuilt from a backup already", seed->node);
    }
    seed->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return listen_as_agent(seed->listener, path, err);
}

/* Rebuilds that were cancelled meanwhile are still in the queue. */
static bool greet_rebuild(struct seed *seed, const struct rebuild_line *line)
{
    while ((seed->rebuild = accept4(seed->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0) {
        if (restore_socket_send(seed->rebuild, line))
            return true;
        close(seed->rebuild);
    }
    return false;
}

static enum error_code await_verb(const struct seed *seed, enum rebuild_verb verb, struct error *err)
{
    struct rebuild_line line;
    struct words words;
    enum error_code code = ERR_OK;

    TRY(task_wait(seed->rebuild, POLLIN, TASK_FOR_EVER, err));
    restore_socket_read(seed->rebuild, &line, &words);
    if (line.verb != verb)
        code = error_set(err, ERR_REFUSED, "%s",
                         line.why[0] ? line.why : "the rebuild was interrupted; see mhactl status");
    else if (line.path[0])
        printf("The errant transactions of %s are saved in %s.\n", seed->node, line.path);
    words_free(&words);
    return code;
}

static enum error_code hand_over_data(struct seed *seed, struct error *err)
{
    char position[REBUILD_LINE_BYTES_MAX / 2];

    if (!position_format(&seed->plan.until, position, sizeof position))
        return error_set(err, ERR_REFUSED, "the backup's position is too long");
    if (!greet_rebuild(seed, &(struct rebuild_line){
                                 .verb = REBUILD_OFFER,
                                 .known = position,
                                 .mark = seed->plan.manifest.mark,
                                 .path = seed->command->options.datadir ? seed->swap.places.datadir : NULL}))
        return error_set(err, ERR_REFUSED, "the rebuild was interrupted; see mhactl status");
    task_phase("checking for errant transactions", 0);
    if (await_verb(seed, REBUILD_WANT, err) != ERR_OK)
        return error_prefix(err, "no files were replaced");
    if (swap_files(&seed->swap, true, err) != ERR_OK)
        return error_prefix(err, "%s has no usable data until this command is run again", seed->node);
    restore_socket_send(seed->rebuild, &(struct rebuild_line){.verb = REBUILD_DONE});
    task_phase("starting the server", 0);
    return await_verb(seed, REBUILD_DONE, err);
}

/* ---- the course ---- */

static enum error_code stage_data(struct seed *seed, struct error *err)
{
    const struct restore_place place = {.directory = seed->swap.staged, .in_place = true, .as_replica = true};
    struct text advice = {0};
    enum error_code code = swap_open(seed->command, &seed->swap, err);

    if (code == ERR_OK) {
        restore_print_plan(&seed->plan);
        code = restore_build(seed->command, seed->repository, &seed->plan, &place, &advice, err);
    }
    text_free(&advice);
    return code == ERR_OK ? swap_check(&seed->swap, err) : code;
}

static enum error_code supply_data(struct seed *seed, bool joining, struct error *err)
{
    const struct command *command = seed->command;

    TRY(start_listening(seed, err));
    TRY(repository_open(&command->settings, &seed->repository, err));
    TRY(repository_read_owner(seed->repository, &seed->owner, err));
    TRY(restore_make_plan(seed->repository, command->kind->log, "latest", NULL, &seed->plan, err));
    if (joining)
        TRY(wait_until_admitted(seed, err));
    TRY(check_seed(seed, err));
    TRY(end_earlier_rebuild(seed, err));
    /* An empty server would meanwhile replicate the primary's whole log. */
    if (joining)
        TRY(begin_rebuild(seed, err));
    TRY(stage_data(seed, err));
    TRY(begin_rebuild(seed, err));
    TRY(check_seed(seed, err));
    return hand_over_data(seed, err);
}

static void stop_listening(struct seed *seed, const char *why)
{
    const struct rebuild_line failed = {.verb = REBUILD_FAILED, .why = why};

    if (seed->listener < 0)
        return;
    foreign_remove(seed->address.sun_path, 0, NULL);
    if (why && seed->rebuild >= 0)
        restore_socket_send(seed->rebuild, &failed);
    else if (why)
        greet_rebuild(seed, &failed);
    io_close(&seed->rebuild);
    io_close(&seed->listener);
}

static enum error_code seed_replica(const struct command *command, bool joining, struct error *err)
{
    struct seed seed = {.command = command,
                        .node = command->settings.database.node,
                        .swap.lock = -1,
                        .listener = -1,
                        .rebuild = -1};
    const char *named = command->options.argument;
    enum error_code code;

    if (!named)
        return error_set(err, ERR_INVALID, "name the node to rebuild");
    if (command->settings.database.kind->galera)
        return error_set(err, ERR_REFUSED,
                         "a Galera node takes its data from another node, not from a backup; run: mhactl "
                         "rebuild --node %s",
                         named);
    if (strcmp(named, seed.node) != 0 || geteuid() != 0)
        return error_set(err, ERR_REFUSED,
                         "a restore replaces the server's files, so run this as root on %s itself: mhactl "
                         "rebuild --node %s --from-backup",
                         named, named);
    code = supply_data(&seed, joining, err);
    swap_close(&seed.swap);
    stop_listening(&seed, code == ERR_OK ? NULL : err->text);
    if (code == ERR_OK) {
        printf("%s was rebuilt from the backup, and now catches up with the primary.\n", seed.node);
        code = wait_for_end(&seed, err);
    }
    control_client_reply_free(seed.reply);
    restore_free_plan(&seed.plan);
    repository_close(seed.repository);
    return code;
}

enum error_code seed_for_rebuild(struct command *command, struct error *err)
{
    return seed_replica(command, false, err);
}

enum error_code seed_for_join(struct command *command, struct error *err)
{
    return seed_replica(command, true, err);
}
