#include "backup/restore/over.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/net/control_client.h"
#include "common/status/backup.h"
#include "common/status/status.h"

#define SWITCHOVER_MS 120000u

/* NULL: none accepts writes, whether or not it has the address. */
static const Mha__NodeStatus *open_primary(const struct over *over)
{
    const Mha__NodeStatus *primary = status_primary(over->status);

    return primary && strcmp(primary->role, "primary") == 0 ? primary : NULL;
}

/* Before the question, and again before anything is replaced. */
static enum error_code check(const struct over *over, struct error *err)
{
    const Mha__NodeStatus *primary = open_primary(over);

    if (!over->status->leader[0])
        return error_set(
            err, ERR_REFUSED,
            "the cluster has no leader, and a restore needs a majority of its members; see mhactl "
            "status. If the others are lost for good, make a new cluster with mhactl setup --from");
    if (over_check(over, err) != ERR_OK)
        return err->code;
    if (primary && primary->backup && primary->backup->silent_s >= BACKUP_GRACE_S)
        return error_set(err, ERR_REFUSED,
                         "mha4rdb-backup is not reporting on the primary %s, and must archive the last "
                         "writes; run there: systemctl restart mha4rdb-backup",
                         primary->name);
    if (primary && (!primary->backup || primary->backup->archive_error[0]))
        return error_set(
            err, ERR_REFUSED,
            "the primary %s cannot archive its last writes, so the restore could not be undone: %s",
            primary->name,
            primary->backup ? primary->backup->archive_error
                            : "backups are not set up there; see mhactl backup init");
    return ERR_OK;
}

/* Not repository_check_owner, which also demands that it can be written. */
static enum error_code check_repository(const struct over *over, struct error *err)
{
    if (repository_check_present(over->repository, err) != ERR_OK)
        return err->code;
    if (repository_is_ours(over->repository))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "the backups in %s now belong to another cluster, so the newest may hold its data; "
                     "choose a line with mhactl backup list, and restore it with --line N --into DIRECTORY",
                     over->command->settings.repository);
}

static bool hands_over_first(const struct over *over)
{
    return open_primary(over) == over->self && status_count_successors(over->status) > 0;
}

static void print_course(const struct over *over)
{
    const char *name = over->self->name;

    if (over->without_primary)
        printf("%s becomes the primary.", name);
    else if (over->command->settings.database.kind->galera)
        printf("%s %sbecomes the primary. At the end, writes stop while all servers shut down and this one "
               "starts.",
               name, hands_over_first(over) ? "switches over to another node first, and then " : "");
    else if (hands_over_first(over))
        printf("%s switches over to a replica first, and becomes the primary again with the restored data. "
               "Writes stop briefly both times.",
               name);
    else if (open_primary(over) == over->self)
        printf("No other node can take over, so writes stop while the server on %s restarts with the "
               "restored data.",
               name);
    else
        printf("%s becomes the primary. Writes stop briefly at the end.", name);
    printf("%s\n", over->status->n_nodes > 1 ? " The other database hosts are then rebuilt from it." : "");
}

static enum error_code confirm(const struct over *over, struct error *err)
{
    char line[256] = "", answer[256] = "";

    if (over->command->options.yes)
        return ERR_OK;
    if (!isatty(STDIN_FILENO))
        return error_set(err, ERR_REFUSED, "nothing was changed; to confirm without a terminal, add --yes");
    printf("Type the cluster's name to go on: ");
    fflush(stdout);
    if (fgets(line, sizeof line, stdin) && sscanf(line, "%255s", answer) == 1 &&
        strcmp(answer, over->status->cluster) == 0)
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "nothing was changed, as the answer was not \"%s\"",
                     over->status->cluster);
}

static enum error_code agree(struct over *over, struct error *err)
{
    const struct command *command = over->command;

    if (over_read_status(over, err) != ERR_OK)
        return err->code;
    over->without_primary = !open_primary(over);
    if (check(over, err) != ERR_OK || swap_open(command, &over->swap, err) != ERR_OK)
        return err->code;
    swap_close(&over->swap); /* a rebuild need not wait for an answer */
    if (repository_open(&command->settings, &over->repository, err) != ERR_OK ||
        check_repository(over, err) != ERR_OK ||
        restore_plan_command(command, over->repository, &over->plan, err) != ERR_OK)
        return err->code;
    restore_print_plan(&over->plan);
    if (over_print_loss(over, err) != ERR_OK)
        return err->code;
    print_course(over);
    over_print_undo(over, UINT64_MAX);
    return confirm(over, err);
}

static enum error_code build(struct over *over, struct error *err)
{
    const Mha__NodeStatus *primary = status_primary(over->status);
    struct restore_place place = {.directory = over->swap.staged, .in_place = true};
    struct position running;
    struct text advice = {0};
    enum error_code code = swap_open(over->command, &over->swap, err);

    if (primary && primary->database && position_parse(primary->database->executed, &running) &&
        running.count)
        place.running = &running;
    if (code == ERR_OK)
        code = restore_build(over->command, over->repository, &over->plan, &place, &advice, err);
    if (code == ERR_OK && advice.data)
        fputs(advice.data, stdout);
    text_free(&advice);
    return code == ERR_OK ? swap_check(&over->swap, err) : code;
}

/* So the old data serves until the restored server is known to run. */
static enum error_code hand_over(const struct over *over, struct error *err)
{
    Mha__SwitchoverRequest request = MHA__SWITCHOVER_REQUEST__INIT;
    Mha__ControlReply *reply;

    task_phase("switching over to a replica", 0);
    if (command_ask_agent(over->command, &request.base, SWITCHOVER_MS, &reply, err) != ERR_OK)
        return error_prefix(
            err, "the switchover failed (see mhactl switchover --check, or run the restore on a replica)");
    control_client_reply_free(reply);
    return ERR_OK;
}

static enum error_code restore(struct over *over, struct error *err)
{
    if (agree(over, err) != ERR_OK || build(over, err) != ERR_OK || over_read_status(over, err) != ERR_OK ||
        check(over, err) != ERR_OK || task_check(err) != ERR_OK ||
        (hands_over_first(over) && hand_over(over, err) != ERR_OK) || over_switch(over, err) != ERR_OK)
        return err->code;
    printf("Restored: %s is the primary (epoch %" PRIu64 ").%s\n", status_primary(over->status)->name,
           status_epoch(over->status),
           over->status->n_nodes > 1
               ? " It has the only copy until another host is rebuilt; mhactl status shows the progress."
               : "");
    over_print_undo(over, over->status->state->restored_epoch);
    return ERR_OK;
}

enum error_code restore_over(struct command *command, struct error *err)
{
    struct over over = {.command = command, .swap.lock = -1};
    enum error_code code;

    if (command->options.from || command->options.cluster)
        return error_set(err, ERR_INVALID,
                         "--over restores this cluster's own backups; for others, use --into DIRECTORY or "
                         "mhactl setup --from");
    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "this replaces the server's files: run it as root");
    code = restore(&over, err);
    swap_close(&over.swap);
    restore_free_plan(&over.plan);
    repository_close(over.repository);
    control_client_reply_free(over.reply);
    return code;
}
