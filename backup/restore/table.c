#include "backup/restore/table.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/pod.h"
#include "backup/repository/room.h"
#include "backup/restore/local.h"
#include "backup/restore/restore.h"
#include "backup/restore/table_job.h"
#include "backup/restore/trial.h"
#include "common/base/io.h"
#include "common/net/control_client.h"
#include "common/status/status.h"
#include "db/space.h"

#define WORK_FOLDER "mha4rdb-table"
#define STATUS_MS 5000
#define SERVER_FILES_BYTES 150000000u /* a redo log, temporary tables */

struct table_restore {
    struct table_job job;
    const struct table_kind *kind;
    struct repository *repository;
    struct restore_plan plan;
    char parent[BACKUP_PATH_BYTES], directory[BACKUP_PATH_BYTES];
    int lock;
    enum error_code (*step)(struct table_job *job, struct error *err);
};

/* ---- before the long restore ---- */

static enum error_code check_options(const struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    const char *why = NULL;

    if (!options->table && !options->database)
        why = "--as and --replace need --table DATABASE.TABLE or --database NAME";
    else if (options->table && options->database)
        why = "give either --table DATABASE.TABLE or --database NAME";
    else if (options->over || options->no_undo || options->old_primary_is_off || options->datadir)
        why =
            "--over and its options replace all of the cluster's data; to replace one table, give --replace";
    else if (options->replace && options->as)
        why = "give either --as for a copy under another name, or --replace";
    else if (options->replace && options->database)
        why =
            "--replace works on one table; leave it out, and the database comes back beside the present one";
    if (why)
        return error_set(err, ERR_INVALID, "%s", why);
    if (!command->settings.member)
        return error_set(
            err, ERR_REFUSED,
            "this host is in no cluster; run this on the primary, or give --into DIRECTORY alone");
    return ERR_OK;
}

static enum error_code check_primary(const struct command *command, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    const Mha__NodeStatus *primary;
    Mha__ControlReply *reply;
    enum error_code code = ERR_OK;

    TRY(command_ask_agent(command, &request.base, STATUS_MS, &reply, err));
    primary = reply->status ? status_primary(reply->status) : NULL;
    if (primary && !primary->self)
        code =
            error_set(err, ERR_REFUSED, "this host is not the primary; run the command on %s", primary->name);
    else if (!primary || !status_primary_open(reply->status))
        code = error_set(err, ERR_REFUSED, "no primary takes writes now; see mhactl status");
    control_client_reply_free(reply);
    return code;
}

/* Each run removes what others have left, so there must be only one, wherever it works. */
static enum error_code take_lock(struct table_restore *restore, struct error *err)
{
    const char *path = restore->job.command->settings.agent_path;

    if ((restore->lock = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        return error_set(err, ERR_IO, "cannot open %s: %s", path, strerror(errno));
    if (flock(restore->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return error_set(err, ERR_BUSY,
                         "another table or database is being restored here; wait for it to end");
    return ERR_OK;
}

static enum error_code do_step(void *context, struct error *err)
{
    struct table_restore *restore = context;
    enum error_code code = restore->step(&restore->job, err);

    if (restore->step == restore->kind->bring && restore->job.outcome->stage == TABLE_PLACED)
        table_report(&restore->job);
    return code;
}

static enum error_code run_step(struct table_restore *restore,
                                enum error_code (*step)(struct table_job *, struct error *),
                                struct error *err)
{
    restore->step = step;
    return restore->kind->as_server ? command_work_as(restore->job.server_user, do_step, restore, err)
                                    : do_step(restore, err);
}

static enum error_code build_target(struct table_restore *restore, bool only_check, struct error *err)
{
    const struct restore_place place = {
        .directory = restore->directory, .trial = true, .urgent = true, .only_check = only_check};
    struct text advice = {0};
    enum error_code code =
        restore_build(restore->job.command, restore->repository, &restore->plan, &place, &advice, err);

    text_free(&advice);
    return code;
}

static enum error_code choose_directory(struct table_restore *restore, struct error *err)
{
    const struct command *command = restore->job.command;
    /* A pod that fills /tmp is evicted. */
    const char *named = command->options.into,
               *temporary = pod_is_here() ? command->settings.state_dir : getenv("TMPDIR");
    const char *parent = named ?: temporary && temporary[0] ? temporary : "/var/tmp";
    char real[PATH_MAX];

    if (!realpath(parent, real))
        return error_set(err, ERR_IO, "cannot work in %s: %s; name an existing directory with --into", parent,
                         strerror(errno));
    TRY(backup_absolute_path(real, restore->parent, err));
    return backup_absolute_path(SPRINTF("%s/" WORK_FOLDER, real), restore->directory, err);
}

static enum error_code check_directory(struct table_restore *restore, struct error *err)
{
    const struct command *command = restore->job.command;
    enum error_code code;

    TRY(restore_remove(command, restore->directory, err));
    code = restore_check_room(&restore->plan, restore->parent,
                              SERVER_FILES_BYTES + room_reserve_bytes(restore->parent), err);
    if (code == ERR_REFUSED)
        text_append(err->text, sizeof err->text, "%s",
                    pod_is_here() && !command->options.into ? " by raising spec.storage.size"
                                                            : ", or name another directory with --into");
    if (code != ERR_OK)
        return code;
    TRY(build_target(restore, true, err));
    return restore_remove(command, restore->directory, err);
}

/* The table's size is known only after the long restore, whose files may lie on the same disk. */
static enum error_code check_data_directory(const struct table_restore *restore, struct error *err)
{
    const char *datadir = restore->job.datadir;
    uint64_t free_bytes = space_free_bytes(datadir), taken = room_reserve_bytes(datadir), max_bytes;
    uint64_t all_bytes = restore_needed_bytes(&restore->plan);
    struct stat live, work;

    if (stat(datadir, &live) == 0 && stat(restore->parent, &work) == 0 && live.st_dev == work.st_dev)
        taken += all_bytes;
    if (free_bytes <= taken)
        return error_set(
            err, ERR_REFUSED,
            "the restore needs more than %.1f MB in %s, but only %.1f MB are free; make room first",
            taken / 1e6, datadir, free_bytes / 1e6);
    max_bytes = (free_bytes - taken) / TABLE_ROOM_FACTOR;
    if (max_bytes < all_bytes)
        printf("%s has room for a %s of up to %.0f MB. If it turns out larger, nothing is restored.\n",
               datadir, restore->job.wish.exact.table[0] ? "table" : "database", max_bytes / 1e6);
    return ERR_OK;
}

/* The primary shares the container's limits, and above that of memory the kernel may kill all of the container. */
static enum error_code fit_into_pod(const struct command *command, struct error *err)
{
    enum error_code code;

    if (!pod_is_here())
        return ERR_OK;
    setpriority(PRIO_PROCESS, 0, POD_NICE);
    if ((code = trial_check_memory(command, err)) != ERR_OK)
        text_append(err->text, sizeof err->text,
                    "; raise spec.resources.limits.memory, or create a second cluster with spec.restore");
    return code;
}

static enum error_code confirm_replacing(const struct table_job *job, struct error *err)
{
    printf(
        "This replaces %s with what it was at the target. The present table is kept under another name, with "
        "all that is written to it until then.\n",
        table_name_show(job->naming,
                        job->outcome->present.table[0] ? &job->outcome->present : &job->wish.exact)
            .text);
    return command_confirm(job->command, err);
}

static enum error_code plan_and_confirm(struct table_restore *restore, struct error *err)
{
    struct table_job *job = &restore->job;
    const struct command *command = job->command;
    struct local_places places = {0};

    TRY(command->kind->local->ask(&command->settings.database, &places, err));
    strcpy(job->datadir, places.datadir);
    TRY(repository_open(&command->settings, &restore->repository, err));
    TRY(restore_plan_command(command, restore->repository, &restore->plan, err));
    job->order = (struct restore_order){.settings = &command->settings,
                                        .manifest = &restore->plan.manifest,
                                        .until = restore->plan.until,
                                        .log_bytes = restore->plan.log_bytes,
                                        .directory = restore->directory,
                                        .trial = true};
    TRY(run_step(restore, restore->kind->check, err));
    TRY(check_directory(restore, err));
    restore_print_plan(&restore->plan);
    TRY(check_data_directory(restore, err));
    return command->options.replace ? confirm_replacing(job, err) : ERR_OK;
}

/* ---- the restore ---- */

static enum error_code build_and_bring(struct table_restore *restore, struct error *err)
{
    TRY(run_step(restore, restore->kind->tidy, err));
    TRY(build_target(restore, false, err));
    TRY(check_primary(restore->job.command, err));
    return run_step(restore, restore->kind->bring, err);
}

static void explain_failure(struct table_restore *restore, struct error *err)
{
    const struct table_outcome *outcome = restore->job.outcome;
    struct table_shown name = table_name_show(restore->job.naming, &outcome->to);
    struct error why;

    if (outcome->stage == TABLE_PLACED) {
        fprintf(stderr, "%s has all its rows, but the work after that was not finished.\n", name.text);
        return;
    }
    if (outcome->stage == TABLE_PLACING)
        fprintf(stderr,
                "The last step may have been taken: %s is either restored in full, or as it was before.\n",
                name.text);
    else
        fprintf(stderr, "Nothing was restored, and the cluster's data is as it was.\n");
    if (outcome->kept[0] && outcome->stage == TABLE_PLACING)
        fprintf(stderr, "If it is restored, the table that it replaces is kept as %s.\n", outcome->kept);
    if (outcome->unfinished[0] && run_step(restore, restore->kind->tidy, &why) != ERR_OK)
        fprintf(stderr,
                "What was loaded so far may be left in %s. Drop it on the primary, as its foreign keys may "
                "keep rows from being deleted; the next such restore does that too.\n",
                outcome->unfinished);
    if (outcome->stays[0])
        fprintf(stderr, "This was created, and stays: %s.\n", outcome->stays);
    if (!strstr(err->text, "run the command on") && check_primary(restore->job.command, &why) == ERR_REFUSED)
        text_append(err->text, sizeof err->text, "; %s", why.text);
}

static enum error_code work_in_directory(struct table_restore *restore, struct error *err)
{
    enum error_code code = plan_and_confirm(restore, err);
    bool began = code == ERR_OK;
    struct error why;

    if (began)
        code = build_and_bring(restore, err);
    task_clean_up();
    if (began && code != ERR_OK)
        explain_failure(restore, err);
    if (restore_remove(restore->job.command, restore->directory, &why) != ERR_OK)
        fprintf(stderr, "The work directory is left: %s\n", why.text);
    return code;
}

static enum error_code prepare_and_work(struct table_restore *restore, struct error *err)
{
    struct table_job *job = &restore->job;
    const struct command_options *options = &job->command->options;
    uint64_t random;

    TRY(check_options(job->command, err));
    TRY(table_name_read(job->naming, options->table, options->database, options->as, &job->wish, err));
    TRY(check_primary(job->command, err));
    TRY(fit_into_pod(job->command, err));
    TRY(restore_find_server_user(job->command, &job->server_user, err));
    TRY(take_lock(restore, err));
    TRY(choose_directory(restore, err));
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return error_set(err, ERR_IO, "the kernel gives no random numbers");
    snprintf(job->work_name, sizeof job->work_name, TABLE_WORK_PREFIX "%013" PRIx64, random >> 12);
    return work_in_directory(restore, err);
}

void restore_table_tidy(const struct command *command)
{
    const char *directory = SPRINTF("%s/" WORK_FOLDER, command->settings.state_dir);
    struct table_restore restore = {.job.command = command, .lock = -1};
    struct error ignored;

    if (pod_is_here() && access(directory, F_OK) == 0 && take_lock(&restore, &ignored) == ERR_OK)
        restore_remove(command, directory, &ignored);
    io_close(&restore.lock);
}

enum error_code restore_table(struct command *command, struct error *err)
{
    const struct table_kind *kind = command->kind->local->table;
    struct table_outcome *outcome =
        mmap(NULL, sizeof *outcome, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct table_restore restore = {
        .job = {.command = command, .naming = &kind->naming, .outcome = outcome}, .kind = kind, .lock = -1};
    enum error_code code;

    if (outcome == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = prepare_and_work(&restore, err);
    for (unsigned topic = 0; topic < TOPIC_COUNT; topic++)
        name_list_free(&restore.job.notes[topic]);
    restore_free_plan(&restore.plan);
    repository_close(restore.repository);
    io_close(&restore.lock);
    munmap(outcome, sizeof *outcome);
    return code;
}
