#include "backup/verify.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/gaps.h"
#include "backup/repository/inventory.h"
#include "backup/repository/names.h"
#include "backup/restore/target.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/moment.h"

#define WORK_FOLDER "mha4rdb-verify"

struct verification {
    const struct command *command;
    struct repository *repository;
    const char *directory; /* "": it only reads */
    struct line line;
    const char *copy;
    struct manifest manifest;
    enum verdict verdict;
    struct error cause;
    bool in_gap; /* which is on record already */
};

static enum error_code choose_copy(struct verification *work, struct error *err)
{
    const char *typed = work->command->options.line;
    struct line_name *names;
    size_t count;
    enum error_code code = repository_list_lines(work->repository, &names, &count, err);

    while (count > 0 && typed &&
           strcmp(typed + strspn(typed, "0"), path_format("%u", names[count - 1].number).text) != 0)
        count--;
    if (count > 0)
        code = repository_read_line(work->repository, names[count - 1], false, &work->line, err);
    free(names);
    /* As in the service's schedule, a copy with a date from a wrong clock is not the newest. */
    for (size_t i = 0; i < work->line.copy_count; i++)
        if (work->line.copies[i].whole &&
            (!work->copy || work->line.copies[i].began_us <= clock_wall_us() + DAY_US))
            work->copy = work->line.copies[i].name;
    if (code != ERR_OK || work->copy)
        return code;
    if (typed)
        return error_set(err, ERR_REFUSED, "there is no line %s with a full copy; see `mhactl backup list`",
                         typed);
    return error_set(err, ERR_REFUSED, "the current line has no full copy yet; run `mhactl backup now`");
}

static enum error_code read_copy(struct verification *work, struct error *err)
{
    const struct manifest *manifest = &work->manifest;
    enum error_code code =
        repository_read_manifest(work->repository, work->line.name, work->copy, &work->manifest, err);
    int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    uint64_t bytes = 0;

    for (unsigned i = 0; code == ERR_OK && i < manifest->stream_count; i++)
        bytes += manifest->streams[i].bytes;
    task_phase("verifying the copy", bytes);
    for (unsigned i = 0; code == ERR_OK && i < manifest->stream_count; i++)
        code = repository_get_stream(work->repository, work->line.name, manifest, i, nowhere, err);
    io_close(&nowhere);
    return code;
}

static bool skip_entry(void *context, const struct log_entry *entry)
{
    (void)context;
    (void)entry;
    task_advance(0);
    return true;
}

static enum error_code read_pieces(struct verification *work, size_t first, struct error *err)
{
    const struct line *line = &work->line;
    struct piece_reader *reader = piece_reader_new(work->repository, line, first, line->piece_count - first);
    enum error_code code = reader ? ERR_OK : error_set(err, ERR_NO_MEMORY, "out of memory");
    struct piece_head head;
    uint64_t bytes = 0;
    int plain;

    for (size_t i = first; i < line->piece_count; i++)
        bytes += line->pieces[i].stored_bytes;
    task_phase("verifying the log", bytes);
    for (size_t i = first; code == ERR_OK && i < line->piece_count; i++) {
        code = piece_reader_next(reader, &head, &plain, err);
        if (code == ERR_OK && work->command->kind->log->scan(&head, plain, false, skip_entry, NULL, err))
            code = error_prefix(err, "%s", path_of_piece(line->name, &line->pieces[i]).text);
        io_close(&plain);
        task_advance(line->pieces[i].stored_bytes);
    }
    piece_reader_free(reader);
    return code;
}

/* From the last piece that begins by the copy's beginning: a new copy must get past earlier damage. */
static enum error_code read_log(struct verification *work, struct error *err)
{
    struct piece_range needs = {0};
    struct found_piece first = {0};

    TRY(inventory_locate(work->repository, &work->line, &work->manifest, &needs, err));
    TRY(inventory_first_piece(work->repository, &work->line, &work->manifest, needs.last, &first, err));
    return read_pieces(work, first.exists ? first.index : needs.first, err);
}

static enum error_code check_reachable(void *directory, struct error *err)
{
    if (access(directory, X_OK) != 0)
        return error_set(err, ERR_IO, "the server's user cannot reach %s: %s", (char *)directory,
                         strerror(errno));
    return ERR_OK;
}

static enum error_code take_directory(const struct verification *work, int *lock, struct error *err)
{
    if (!file_make_folder(work->directory, 0755, NULL))
        return error_set(err, ERR_IO, "cannot create %s: %s%s", work->directory, strerror(errno),
                         work->command->options.into
                             ? ""
                             : "; verify_dir must be a directory that the service's user owns");
    if ((*lock = open(work->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return error_set(err, ERR_IO, "cannot open %s: %s", work->directory, strerror(errno));
    if (flock(*lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return error_set(err, ERR_BUSY, "another verification is using %s; wait for it to end",
                         work->directory);
    return restore_as_server(work->command, check_reachable, (void *)work->directory, err);
}

static enum error_code try_restore(const struct verification *work, struct error *err)
{
    const struct command *command = work->command;
    struct path directory = path_join(work->directory, WORK_FOLDER);
    struct restore_plan plan = {0};
    struct text advice = {0};
    struct error ignored;
    enum error_code code = restore_remove(command, directory.text, err); /* left by one that was killed */

    if (code == ERR_OK)
        code = restore_make_plan(work->repository, command->kind->log, "latest",
                                 path_format("%u", work->line.name.number).text, &plan, err);
    while (code == ERR_OK && strcmp(plan.manifest.name, work->copy) != 0)
        code = target_use_earlier_copy(work->repository, &plan, err);
    if (code == ERR_OK)
        code = restore_build(command, work->repository, &plan,
                             &(struct restore_place){.directory = directory.text, .this_copy_only = true},
                             &advice, err);
    text_free(&advice);
    restore_free_plan(&plan);
    if (code == ERR_OK)
        return restore_remove(command, directory.text, err);
    restore_remove(command, directory.text, &ignored);
    return code;
}

/* Reading comes first even before a restore, because it tells damage from any other failure. */
static enum error_code judge_copy(struct verification *work, struct error *err)
{
    enum error_code code;

    if ((code = read_copy(work, err)) == ERR_CORRUPT)
        work->verdict = VERDICT_DAMAGED;
    else if (code == ERR_OK && (code = read_log(work, err)) == ERR_CORRUPT)
        work->verdict = VERDICT_LOG_DAMAGED;
    else if (code == ERR_OK &&
             (code = gaps_check_end(work->repository, work->line.name, &work->manifest, err)) == ERR_REFUSED)
        work->in_gap = true;
    else if (code == ERR_OK && *work->directory && (code = try_restore(work, err)) == ERR_CORRUPT)
        work->verdict = VERDICT_LOG_DAMAGED; /* only a new copy gets past it */
    else if (code != ERR_OK)
        work->verdict = VERDICT_FAILED;
    return code;
}

static enum error_code record_verdict(void *context, struct error *err)
{
    const struct verification *work = context;

    TRY(repository_check_owner(work->repository, err));
    return repository_put_verdict(work->repository, work->line.name, work->copy, work->verdict,
                                  work->cause.code ? work->cause.text : "", err);
}

static enum error_code verify_copy(struct verification *work, struct error *err)
{
    const struct command *command = work->command;
    enum error_code code = work->cause.code = judge_copy(work, &work->cause), recorded = ERR_OK;
    /* An interruption, or too little room in a directory that someone typed, says nothing about the backups. */
    bool counts = code != ERR_BUSY && !work->in_gap && !(code == ERR_REFUSED && command->options.into);

    if (counts && !command->options.from && repository_is_ours(work->repository))
        recorded = command_work_as(command_service_user(command), record_verdict, work, err);
    if (code)
        return error_set(err, code, "%s%s", work->cause.text,
                         work->verdict == VERDICT_FAILED ? "" : "; make a new copy with `mhactl backup now`");
    printf("%s the copy %s and the log of line %u up to %s without an error.\n",
           *work->directory ? "Restored" : "Read", work->copy, work->line.name.number,
           moment_format(work->line.pieces[work->line.piece_count - 1].time_us).text);
    return recorded ? error_prefix(err, "cannot record the result") : ERR_OK;
}

enum error_code backup_verify(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    char into[BACKUP_PATH_BYTES] = "";
    struct verification work = {.command = command, .directory = into};
    enum error_code code = ERR_OK;
    int lock = -1;

    if (options->into) {
        code = backup_absolute_path(options->into, into, err);
    } else if (!options->from) { /* exactly as the service does it */
        work.directory = command->settings.verify_dir;
        code = command_become_service(command, err);
    }
    if (code == ERR_OK)
        code = repository_open(&command->settings, &work.repository, err);
    if (code == ERR_OK)
        code = repository_check_present(work.repository, err);
    if (code == ERR_OK)
        code = choose_copy(&work, err);
    if (code == ERR_OK && *work.directory)
        code = take_directory(&work, &lock, err);
    if (code == ERR_OK)
        code = verify_copy(&work, err);
    io_close(&lock);
    line_free(&work.line);
    repository_close(work.repository);
    return code;
}
