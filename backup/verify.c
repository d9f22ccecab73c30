#include "backup/verify.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/gaps.h"
#include "backup/repository/inventory.h"
#include "backup/repository/layers.h"
#include "backup/restore/target.h"
#include "backup/restore/trial.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/moment.h"
#include "common/base/private.h"

#define RESTORE_FAILED "the backup does not restore"

struct verification {
    const struct command *command;
    struct repository *repository;
    const char *directory; /* "": it only reads */
    bool demanded;         /* as in struct trial */
    struct line line;
    const struct copy_entry *copy;
    struct manifest manifest;
    enum verdict verdict;
    struct outcome outcome;
    struct error cause;
    bool on_record; /* the failure is known already */
    bool log_unsigned;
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
            work->copy = &work->line.copies[i];
    if (code != ERR_OK || work->copy)
        return code;
    if (typed)
        return error_set(err, ERR_REFUSED, "there is no line %s with a full copy; see `mhactl backup list`",
                         typed);
    return error_set(err, ERR_REFUSED, "the current line has no full copy yet; run `mhactl backup now`");
}

static enum error_code read_layers(struct verification *work, struct error *err)
{
    const struct manifest *manifest = &work->manifest;
    struct part_reader *reader = part_reader_new(work->repository, work->line.name, manifest, 0);
    size_t parts = layers_count_parts(manifest);
    int plain = -1;
    enum error_code code =
        reader ? repository_get_files(work->repository, work->line.name, manifest, &plain, err)
               : error_set(err, ERR_NO_MEMORY, "out of memory");

    for (size_t i = 0; io_close(&plain), code == ERR_OK && i < parts; i++) {
        code = part_reader_next(reader, &plain, err);
        task_advance(manifest_bytes(manifest) / parts);
    }
    part_reader_free(reader);
    return code;
}

static enum error_code read_copy(struct verification *work, struct error *err)
{
    const struct manifest *manifest = &work->manifest;
    enum error_code code = ERR_OK;
    int nowhere;

    TRY(repository_read_manifest(work->repository, work->line.name, work->copy->name, &work->manifest, err));
    task_phase("verifying the copy", manifest_bytes(manifest));
    if (manifest->layer_count)
        return read_layers(work, err);
    nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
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
        work->log_unsigned |= code == ERR_OK && head.is_unsigned;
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
    if (!work->demanded) /* the service may not have run yet */
        file_make_folder(work->command->settings.state_dir, 0700, NULL);
    if (!file_make_folder(work->directory, work->demanded ? 0755 : 0700, NULL))
        return error_set(err, ERR_IO, "cannot create %s: %s%s", work->directory, strerror(errno),
                         work->command->options.into || !work->demanded
                             ? ""
                             : "; verify_dir must be a directory that the service's user owns");
    TRY(trial_lock(work->directory, !work->command->options.into, lock, err));
    return restore_as_server(work->command, check_reachable, (void *)work->directory, err);
}

static enum error_code try_restore(struct verification *work, struct error *err)
{
    struct restore_plan plan = {0};
    const struct trial trial = {work->command, work->repository, &plan, work->directory, work->demanded};
    struct error why_not = {0};
    bool by_hand = work->command->options.into;
    enum error_code code;

    if (!by_hand && (work->manifest.is_unsigned || work->log_unsigned)) {
        strcpy(work->outcome.why_only_read, "the copy or its log is unsigned, so no server is started on it");
        return ERR_OK;
    }
    code = restore_make_plan(work->repository, work->command->kind->log, "latest",
                             path_format("%u", work->line.name.number).text, &plan, err);
    plan.signed_only = !by_hand;
    while (code == ERR_OK && strcmp(plan.manifest.name, work->copy->name) != 0)
        code = target_use_earlier_copy(work->repository, &plan, err);
    if (code == ERR_OK && plan.signed_only && plan.manifest.is_unsigned)
        code = error_set(err, ERR_BUSY, "the copy %s has just lost its signature", plan.manifest.name);
    if (code == ERR_OK)
        code = trial_run(&trial, &why_not, err);
    restore_free_plan(&plan);
    if (code != ERR_OK)
        return code == ERR_BUSY || (code == ERR_REFUSED && work->demanded)
                   ? code
                   : error_prefix(err, RESTORE_FAILED);
    if (why_not.code && work->demanded)
        return error_set(err, ERR_REFUSED, "%s; make room first", why_not.text);
    work->outcome.restored = !why_not.code;
    snprintf(work->outcome.why_only_read, sizeof work->outcome.why_only_read, "%s", why_not.text);
    return ERR_OK;
}

/* Reading does not disprove what a restore has found. */
static enum error_code check_earlier_restore(struct verification *work, struct error *err)
{
    char cause[ERROR_TEXT_BYTES];

    if (work->outcome.restored || !work->copy->failed_us)
        return ERR_OK;
    TRY(repository_read_failure(work->repository, work->line.name, work->copy, cause, err));
    return text_after(cause, RESTORE_FAILED) ? error_set(err, ERR_CORRUPT, "%s", cause) : ERR_OK;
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
        work->on_record = true;
    else if (code == ERR_OK && *work->directory && (code = try_restore(work, err)) == ERR_CORRUPT)
        work->verdict = VERDICT_LOG_DAMAGED; /* only a new copy gets past it */
    else if (code == ERR_OK && (code = check_earlier_restore(work, err)) == ERR_CORRUPT)
        work->on_record = true;
    else if (code != ERR_OK)
        work->verdict = VERDICT_FAILED;
    return code;
}

static enum error_code record_verdict(void *context, struct error *err)
{
    const struct verification *work = context;
    struct error shown = work->cause;

    private_hide(shown.text); /* a verdict is not encrypted */
    TRY(repository_check_owner(work->repository, err));
    if (!work->cause.code)
        return repository_put_outcome(work->repository, work->line.name, work->copy->name, &work->outcome,
                                      err);
    return repository_put_verdict(work->repository, work->line.name, work->copy->name, work->verdict,
                                  shown.text, err);
}

static enum error_code verify_copy(struct verification *work, struct error *err)
{
    const struct command *command = work->command;
    enum error_code code = work->cause.code = judge_copy(work, &work->cause), recorded = ERR_OK;
    /* An interruption, or too little room in a directory that someone typed, says nothing about the backups. */
    bool counts = code != ERR_BUSY && !work->on_record && !(code == ERR_REFUSED && command->options.into);

    if (counts && !command->options.from && repository_is_ours(work->repository))
        recorded = command_work_as(command_service_user(command), record_verdict, work, err);
    if (code)
        return error_set(err, code, "%s%s", work->cause.text,
                         work->verdict == VERDICT_FAILED ? "" : "; make a new copy with `mhactl backup now`");
    printf("%s the copy %s and the log of line %u up to %s without an error.\n",
           work->outcome.restored ? "Restored" : "Read", work->copy->name, work->line.name.number,
           moment_format(work->line.pieces[work->line.piece_count - 1].time_us).text);
    if (!work->outcome.restored)
        printf("It was not restored: %s.\n", work->outcome.why_only_read);
    return recorded ? error_prefix(err, "cannot record the result") : ERR_OK;
}

enum error_code backup_verify(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    char into[BACKUP_PATH_BYTES] = "";
    struct verification work = {.command = command, .directory = into, .demanded = true};
    enum error_code code = ERR_OK;
    int lock = -1;

    if (options->into) {
        code = backup_absolute_path(options->into, into, err);
    } else if (options->from) {
        strcpy(work.outcome.why_only_read, "with --from that needs --into DIRECTORY");
    } else { /* exactly as the service does it */
        work.directory = command->settings.verify_in;
        work.demanded = strcmp(command->settings.verify_dir, BACKUP_VERIFY_AUTO) != 0;
        strcpy(work.outcome.why_only_read, "verify_dir is empty in backup.conf");
        code = command_become_service(command, err);
    }
    if (code == ERR_OK)
        code = repository_open(&command->settings, &work.repository, err);
    if (code == ERR_OK)
        code = repository_check_present(work.repository, err);
    if (code == ERR_OK && *work.directory)
        code = take_directory(&work, &lock, err);
    if (code == ERR_OK)
        code = choose_copy(&work, err);
    if (code == ERR_OK)
        code = verify_copy(&work, err);
    io_close(&lock);
    line_free(&work.line);
    repository_close(work.repository);
    return code;
}
