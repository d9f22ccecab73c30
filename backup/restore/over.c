#include "backup/restore/over.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/moment.h"
#include "common/net/control_client.h"
#include "common/status/backup.h"
#include "common/status/finding.h"
#include "common/status/status.h"

#define SWITCHOVER_MS 120000u
#define POLL_US 50000u
#define FOLLOW_US 20000000u
#define COPY_LOCK_US 60000000u
#define SPARE_BYTES 64000000u

/* NULL: none accepts writes, whether or not it has the address. */
static const Mha__NodeStatus *open_primary(const struct over *over)
{
    const Mha__NodeStatus *primary = status_primary(over->status);

    return primary && strcmp(primary->role, "primary") == 0 ? primary : NULL;
}

static bool takes_over_first(const struct over *over)
{
    return over->keeps && open_primary(over) && open_primary(over) != over->self;
}

static bool hands_over_first(const struct over *over)
{
    return !over->keeps && open_primary(over) == over->self && status_count_successors(over->status) > 0;
}

static enum error_code check_archiver(const Mha__NodeStatus *node, bool is_primary, struct error *err)
{
    const char *role = is_primary ? "the primary " : "";

    if (node->backup && node->backup->silent_s >= BACKUP_GRACE_S)
        return error_set(err, ERR_REFUSED,
                         "mha4rdb-backup is not reporting on %s%s, and must archive the last "
                         "writes; run there: systemctl restart mha4rdb-backup",
                         role, node->name);
    if (!node->backup || node->backup->archive_error[0])
        return error_set(err, ERR_REFUSED, "%s%s cannot archive the last writes: %s", role, node->name,
                         node->backup ? node->backup->archive_error
                                      : "backups are not set up there; see mhactl backup init");
    return ERR_OK;
}

/* Before the question, and again before anything is replaced. */
static enum error_code check_cluster(const struct over *over, struct error *err)
{
    const Mha__NodeStatus *primary = open_primary(over);

    if (!over->status->leader[0])
        return error_set(
            err, ERR_REFUSED,
            "the cluster has no leader, and a restore needs a majority of its members; see mhactl "
            "status. If the others are lost for good, make a new cluster with mhactl setup --from");
    TRY(over_check(over, err));
    if (primary)
        TRY(check_archiver(primary, true, err));
    return takes_over_first(over) ? check_archiver(over->self, false, err) : ERR_OK;
}

/* Not repository_check_owner, which also demands that it can be written. */
static enum error_code check_repository(const struct over *over, struct error *err)
{
    TRY(repository_check_present(over->repository, err));
    if (repository_is_ours(over->repository))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "the backups in %s now belong to another cluster, so the newest may hold its data; "
                     "choose a line with mhactl backup list, and restore it with --line N --into DIRECTORY",
                     over->command->settings.repository);
}

/* *locked: a check has found a backup's lock. */
static enum error_code request_switchover(const struct over *over, const char *to, bool only_check,
                                          bool *locked, struct error *err)
{
    Mha__SwitchoverRequest request = MHA__SWITCHOVER_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum error_code code;

    request.to = (char *)to;
    request.check = only_check;
    code = command_ask_agent(over->command, &request.base, SWITCHOVER_MS, &reply, err);
    *locked = false;
    for (size_t i = 0; code == ERR_OK && only_check && i < reply->n_findings; i++)
        if (reply->findings[i]->fatal) {
            *locked = finding_is(reply->findings[i]->name, FINDING_BACKUP_LOCK);
            code = error_set(err, ERR_REFUSED, "%s: %s", reply->findings[i]->subject,
                             reply->findings[i]->problem);
        }
    control_client_reply_free(reply);
    return code;
}

/* NULL: no host is making or verifying a copy. */
static const Mha__NodeStatus *find_copier(const struct over *over)
{
    for (size_t i = 0; i < over->status->n_nodes; i++) {
        const Mha__NodeStatus *node = over->status->nodes[i];

        if ((node->backup && node->backup->phase[0]) ||
            (node->second_backup && node->second_backup->phase[0]))
            return node;
    }
    return NULL;
}

/* A restore begins a line, and that a copy, so the next restore often meets the lock of our own. `to` "": the
 * best replica. */
static enum error_code ask_for_switchover(struct over *over, const char *to, bool only_check,
                                          struct error *err)
{
    uint64_t until_us = clock_now_us() + COPY_LOCK_US;

    for (bool waited = false;; waited = true) {
        bool locked, copied = over_read_status(over, NULL) == ERR_OK && find_copier(over);
        enum error_code code = request_switchover(over, to, true, &locked, err);
        const Mha__NodeStatus *copier = over_read_status(over, NULL) == ERR_OK ? find_copier(over) : NULL;

        if (!locked || !(copied || copier))
            return only_check ? code : request_switchover(over, to, false, &locked, err);
        if (copier && clock_now_us() > until_us)
            return error_prefix(err, "%s is still making a copy; see mhactl status", copier->name);
        if (!waited)
            task_phase("waiting for the lock of a copy that is under way", 0);
        TRY(task_pause(POLL_US * 4, err));
    }
}

/* So the old data serves until the restored server is known to run. */
static enum error_code switch_to_replica(struct over *over, struct error *err)
{
    task_phase("switching over to a replica", 0);
    if (ask_for_switchover(over, "", false, err) != ERR_OK)
        return error_prefix(
            err, "the switchover failed (see mhactl switchover --check, or run the restore on a replica)");
    return ERR_OK;
}

static enum error_code refuse_taking_over(const struct over *over, struct error *err)
{
    return error_prefix(err, "%s must become the primary to keep the last writes, and cannot (%s)",
                        over->self->name,
                        over->source ? "see mhactl status" : "run this on the primary instead");
}

/* It waits a while for the old primary to follow, which takes over again if the restore fails. */
static enum error_code switch_to_this_node(struct over *over, struct error *err)
{
    uint64_t until_us;

    task_phase("switching over to this node", 0);
    if (ask_for_switchover(over, over->command->settings.database.node, false, err) != ERR_OK)
        return refuse_taking_over(over, err);
    until_us = clock_now_us() + FOLLOW_US;
    while (over_read_status(over, err) == ERR_OK && task_pause(POLL_US, err) == ERR_OK)
        if ((open_primary(over) && status_count_successors(over->status) > 0) || clock_now_us() > until_us)
            return ERR_OK;
    return err->code;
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
    else if (takes_over_first(over))
        printf("%s becomes the primary by a switchover. Then writes stop while its server restarts with the "
               "restored data.",
               name);
    else if (open_primary(over) == over->self)
        printf("Writes stop while the server on %s restarts with the restored data.", name);
    else
        printf("%s becomes the primary. Writes stop briefly at the end.", name);
    printf("%s\n", over->status->n_nodes > 1 ? " The other database hosts are then rebuilt from it." : "");
}

/* ---- the host's files ---- */

static void close_files(struct over *over)
{
    swap_close(&over->swap);
    shelf_close(over->shelf);
    over->shelf = NULL;
    over->source = over->kept = NULL;
}

static enum error_code open_files(struct over *over, struct error *err)
{
    TRY(swap_open(over->command, &over->swap, err));
    return shelf_open(&over->swap, &over->shelf, err);
}

/* On another host. `line` 0: by its name. */
static const Mha__KeptData *find_elsewhere(const struct over *over, const char *name, unsigned line,
                                           const char **host)
{
    uint64_t number = strtoull(name + strcspn(name, "0123456789"), NULL, 10);

    for (size_t i = 0; over->status && i < over->status->n_nodes; i++) {
        const Mha__NodeStatus *node = over->status->nodes[i];

        *host = node->name;
        for (size_t k = 0; node != over->self && k < node->n_kept; k++)
            if (line ? node->kept[k]->line == line : node->kept[k]->number == number)
                return node->kept[k];
    }
    return NULL;
}

static enum error_code refuse_name(const struct over *over, const char *name, struct error *err)
{
    const char *host;
    char here[256] = "";

    if (find_elsewhere(over, name, 0, &host))
        return error_set(err, ERR_REFUSED, "%s keeps that data; run this command there", host);
    for (const struct kept *kept = over->shelf->list; kept < over->shelf->list + RESTORE_KEPT_MAX; kept++)
        if (kept->number)
            text_append(here, sizeof here, "%s" KEPT_PREFIX "%" PRIu64, here[0] ? ", " : "", kept->number);
    return error_set(err, ERR_REFUSED, "this host keeps %s%s; mhactl status shows what each host keeps",
                     here[0] ? "only " : "no old data", here);
}

static bool wants_end_of_line(const struct command_options *options)
{
    return options->line && !options->skip && strcasecmp(options->to, "latest") == 0;
}

/* The end of a line needs no replay where it is kept. */
static enum error_code find_source(struct over *over, struct error *err)
{
    const struct command_options *options = &over->command->options;

    if (wants_end_of_line(options))
        over->source = shelf_find_line(over->shelf, options->line);
    else if (strstr(options->to, KEPT_PREFIX) == options->to &&
             !(over->source = shelf_find(over->shelf, options->to)))
        return refuse_name(over, options->to, err);
    return ERR_OK;
}

static enum error_code prepare_keeping(struct over *over, struct error *err)
{
    over->keeps = !over->command->options.no_undo && (open_primary(over) || shelf_lacks_data(over->shelf));
    if (takes_over_first(over))
        TRY(check_archiver(over->self, false, err));
    if (takes_over_first(over) &&
        ask_for_switchover(over, over->command->settings.database.node, true, err) != ERR_OK)
        return refuse_taking_over(over, err);
    if (over->keeps && shelf_prepare(over->shelf, err) != ERR_OK)
        return error_prefix(err, "the present data cannot be kept (--no-undo does without)");
    return ERR_OK;
}

/* ---- after an undo that did not finish ---- */

/* A MySQL server must start to be rebuilt, so it gets the data back that the cluster has gone on from. */
static enum error_code repair_files(struct over *over, struct kept *away, struct kept *spare,
                                    struct error *err)
{
    TRY(swap_stop(&over->swap, true, err));
    if (away)
        TRY(kept_take_back(over->shelf, away, err));
    if (!spare)
        return ERR_OK;
    TRY(kept_stage(over->shelf, spare, NULL, 0, err));
    TRY(over_install(over, spare, err));
    TRY(kept_remove(over->shelf, spare, err));
    return swap_release(&over->swap, err);
}

static bool primary_has_all_of(const struct over *over, const struct kept *kept)
{
    const Mha__DbObservation *database = open_primary(over)->database;
    struct position theirs, own;

    return database && position_parse(database->executed, &theirs) && position_parse(kept->position, &own) &&
           own.count && position_contains(&theirs, &own);
}

/* Beside a primary that has gone on, all that can be done is to let this node be rebuilt. */
static enum error_code repair_node(struct over *over, struct error *err)
{
    bool is_replica = open_primary(over) && open_primary(over) != over->self;
    struct kept *away = shelf_find_away(over->shelf), *spare = NULL;
    enum error_code code;
    int lock = -1;

    if (is_replica && over->command->settings.database.kind->copies_itself &&
        (away || !shelf_has_data_directory(over->shelf)))
        spare = shelf_find_pending(over->shelf);
    if (!away && !spare)
        return ERR_OK;
    if (spare && !primary_has_all_of(over, spare))
        return error_set(
            err, ERR_REFUSED,
            KEPT_PREFIX "%" PRIu64 " may have writes that %s lacks, and a rebuild of this node would "
                        "use it up; copy %s elsewhere, then run mhactl backup release %" PRIu64
                        " and initialise this server again",
            spare->number, open_primary(over)->name, kept_path(over->shelf, spare).text, spare->number);
    printf("An earlier restore on %s did not finish.", over->self->name);
    if (away)
        printf(" Its server is stopped, and " KEPT_PREFIX "%" PRIu64 " is taken back from it.", away->number);
    if (spare)
        printf(" To be rebuilt, the server needs " KEPT_PREFIX "%" PRIu64
               ", which is used up: %s has gone on from that data.",
               spare->number, open_primary(over)->name);
    printf("\n");
    code = command_confirm(over->command, err);
    if (code == ERR_OK)
        code = over_take_lock(over, &lock, err);
    if (code == ERR_OK)
        code = repair_files(over, away, spare, err);
    io_close(&lock);
    if (code == ERR_OK && is_replica)
        return error_set(
            err, ERR_REFUSED,
            "the cluster's data is unchanged, and %s is now rebuilt; once it is a replica, run this "
            "command again",
            over->self->name);
    return code;
}

/* ---- the restore ---- */

static enum error_code plan_undo(struct over *over, struct error *err)
{
    struct moment_text then = moment_format(over->source->time_us);

    printf("data      " KEPT_PREFIX "%" PRIu64 " in %s, %.0f MB\n\n", over->source->number,
           kept_path(over->shelf, over->source).text, over->source->bytes / 1e6);
    printf("This gives cluster %s on all hosts the data that %s had at %s. It removes everything since.\n",
           over->status->cluster, over->self->name, then.text);
    if (!over->source->usable)
        printf("No server has started on that data yet. One must, before anything is replaced.\n");
    return restore_read_ends(over->repository, &over->plan, err);
}

/* What is kept is not freed, so the new server needs room of its own to grow. */
static enum error_code plan_restore(struct over *over, struct error *err)
{
    const struct command *command = over->command;
    const Mha__KeptData *kept = NULL;
    const char *host;

    if (wants_end_of_line(&command->options))
        kept = find_elsewhere(over, "", (unsigned)strtoul(command->options.line, NULL, 10), &host);
    if (kept && kept->line)
        printf("%s keeps the end of that line, and needs no replay for it. To use that, run there: mhactl "
               "restore --to " KEPT_PREFIX "%" PRIu64 " --over\n",
               host, kept->number);
    TRY(restore_plan_command(command, over->repository, &over->plan, err));
    TRY(restore_check_room(&over->plan, over->swap.places.datadir,
                           over->keeps ? SPARE_BYTES + restore_copy_bytes(&over->plan) / 10 : 0, err));
    restore_print_plan(&over->plan);
    return over_print_loss(over, err);
}

static enum error_code plan_and_confirm(struct over *over, struct error *err)
{
    TRY(over_read_status(over, err));
    over->without_primary = !open_primary(over);
    TRY(open_files(over, err));
    TRY(find_source(over, err));
    TRY(repair_node(over, err));
    TRY(check_cluster(over, err));
    TRY(prepare_keeping(over, err));
    swap_close(&over->swap); /* a rebuild need not wait for an answer */
    TRY(repository_open(&over->command->settings, &over->repository, err));
    TRY(check_repository(over, err));
    TRY((over->source ? plan_undo : plan_restore)(over, err));
    print_course(over);
    over_print_keeping(over);
    return command_confirm(over->command, err);
}

/* Another command may have changed the shelf while this one waited for its answer. */
static enum error_code reopen_files(struct over *over, struct error *err)
{
    uint64_t source = over->source ? over->source->number : 0;
    bool keeps = over->keeps;

    close_files(over);
    TRY(open_files(over, err));
    if (source)
        TRY(find_source(over, err));
    TRY(prepare_keeping(over, err));
    if (source != (over->source ? over->source->number : 0) || (keeps && !over->keeps) ||
        shelf_find_away(over->shelf))
        return error_set(err, ERR_REFUSED,
                         "another command has changed what this host keeps; run this one again");
    return ERR_OK;
}

static enum error_code build_data(struct over *over, struct error *err)
{
    const Mha__NodeStatus *primary = status_primary(over->status);
    struct restore_plan *plan = &over->plan;
    struct position *running = &plan->ends[plan->end_count];
    bool is_known = primary && primary->database && position_parse(primary->database->executed, running) &&
                    running->count;
    struct restore_place place = {
        .directory = over->swap.staged, .in_place = true, .running = is_known ? running : NULL};
    struct text advice = {0};
    enum error_code code = reopen_files(over, err);

    if (code == ERR_OK)
        code = over->source
                   ? kept_stage(over->shelf, over->source, plan->ends, plan->end_count + is_known, err)
                   : restore_build(over->command, over->repository, plan, &place, &advice, err);
    if (code == ERR_OK && advice.data)
        fputs(advice.data, stdout);
    text_free(&advice);
    return code == ERR_OK ? swap_check(&over->swap, err) : code;
}

static enum error_code restore_cluster(struct over *over, struct error *err)
{
    TRY(plan_and_confirm(over, err));
    TRY(build_data(over, err));
    TRY(over_read_status(over, err));
    TRY(check_cluster(over, err));
    TRY(task_check(err));
    if (hands_over_first(over))
        TRY(switch_to_replica(over, err));
    if (takes_over_first(over))
        TRY(switch_to_this_node(over, err));
    TRY(over_switch(over, err));
    task_show_progress(NULL); /* the result is the last line */
    printf("Restored: %s is the primary (epoch %" PRIu64 ").%s\n", status_primary(over->status)->name,
           status_epoch(over->status),
           over->status->n_nodes > 1
               ? " It has the only copy until another host is rebuilt; mhactl status shows the progress."
               : "");
    over_record_success(over);
    return ERR_OK;
}

static enum error_code run_as_root(struct command *command,
                                   enum error_code (*work)(struct over *over, struct error *err),
                                   struct error *err)
{
    struct over over = {.command = command, .swap.lock = -1};
    enum error_code code =
        geteuid() == 0 ? work(&over, err)
                       : error_set(err, ERR_REFUSED, "this changes the server's files: run it as root");

    task_show_progress(NULL);
    close_files(&over);
    restore_free_plan(&over.plan);
    repository_close(over.repository);
    control_client_reply_free(over.reply);
    return code;
}

enum error_code restore_over(struct command *command, struct error *err)
{
    if (command->options.from || command->options.cluster)
        return error_set(err, ERR_INVALID,
                         "--over restores this cluster's own backups; for others, use --into DIRECTORY or "
                         "mhactl setup --from");
    return run_as_root(command, restore_cluster, err);
}

static enum error_code release_kept_data(struct over *over, struct error *err)
{
    const char *name = over->command->options.argument;
    struct kept *kept;

    over_read_status(over, err); /* the agent may be down */
    TRY(open_files(over, err));
    if (!(kept = shelf_find(over->shelf, name)))
        return refuse_name(over, name, err);
    if (kept->pending && !(over->status && open_primary(over)))
        return error_set(
            err, ERR_REFUSED,
            "a restore did not finish and no primary serves, so that may be the cluster's only data; to "
            "go back to it, run: mhactl restore --to " KEPT_PREFIX "%" PRIu64 " --over",
            kept->number);
    printf(
        "This deletes the data that this host had at %s, %.0f MB in %s. There may be no other copy of it.\n",
        moment_format(kept->time_us).text, kept->bytes / 1e6,
        kept->stage == KEPT_WHOLE ? kept_path(over->shelf, kept).text : over->swap.places.datadir);
    TRY(command_confirm(over->command, err));
    TRY(kept_remove(over->shelf, kept, err));
    printf("Released.\n");
    return ERR_OK;
}

enum error_code over_release(struct command *command, struct error *err)
{
    if (!command->options.argument)
        return error_set(err, ERR_INVALID, "name the kept data by its number, which mhactl status shows");
    return run_as_root(command, release_kept_data, err);
}
