#include "backup/restore/trial.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/base/spare_memory.h"
#include "backup/base/task.h"
#include "backup/repository/names.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "db/space.h"

#define WORK_FOLDER "mha4rdb-verify"
#define LOOK_US 100000u
#define LOOKS_PER_STATUS 5
#define COMMITS_WAIT_MS 1000
#define RESERVE_BYTES 1000000000u
#define SERVER_FILES_BYTES 150000000u /* a redo log, temporary tables */
#define BUFFERS_MIN_MB 128
#define RESERVE_MB 1024

/* What it must leave. */
struct floors {
    uint64_t disk_bytes, memory_mb;
};

static struct path folder_in(const char *parent)
{
    return path_join(parent, WORK_FOLDER);
}

enum error_code trial_lock(const char *parent, bool wait, int *lock, struct error *err)
{
    if ((*lock = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return error_set(err, ERR_IO, "cannot open %s: %s", parent, strerror(errno));
    while (flock(*lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        if (!wait)
            return error_set(err, ERR_BUSY, "another verification is using %s; wait for it to end", parent);
        TRY(task_pause(LOOK_US, err));
        task_advance(0);
    }
    return ERR_OK;
}

void trial_tidy(const struct command *command, const char *parent)
{
    struct error ignored;
    int lock = -1;

    if (access(folder_in(parent).text, F_OK) == 0 && trial_lock(parent, false, &lock, &ignored) == ERR_OK)
        restore_remove(command, folder_in(parent).text, &ignored);
    io_close(&lock);
}

/* ---- whether there is room ---- */

static struct floors find_floors(const struct trial *trial)
{
    uint64_t memory_mb = spare_memory_mb();
    struct floors floors = {.memory_mb = MIN(memory_mb / 4, trial->demanded ? BUFFERS_MIN_MB : RESERVE_MB)};
    struct statvfs disk;

    if (!trial->command->settings.member || statvfs(trial->parent, &disk) != 0)
        return (struct floors){0};
    if (trial->demanded)
        floors.disk_bytes = MIN((uint64_t)disk.f_blocks * disk.f_frsize / 20, RESERVE_BYTES);
    else /* more than the job queue needs by default, which may share the disk */
        floors.disk_bytes = MAX(MIN((uint64_t)disk.f_blocks * disk.f_frsize / 4, 2 * RESERVE_BYTES),
                                (uint64_t)disk.f_bavail * disk.f_frsize / 4);
    return floors;
}

static enum error_code build_folder(const struct trial *trial, bool only_check, struct error *err)
{
    struct path folder = folder_in(trial->parent);
    const struct restore_place place = {
        .directory = folder.text, .this_copy_only = true, .trial = true, .only_check = only_check};
    struct text advice = {0};
    enum error_code code =
        restore_build(trial->command, trial->repository, trial->plan, &place, &advice, err);

    text_free(&advice);
    return code;
}

enum error_code trial_check_memory(const struct command *command, struct error *err)
{
    uint64_t memory_mb = spare_memory_mb(),
             needed_mb = 2 * (uint64_t)(BUFFERS_MIN_MB + command->kind->server_mb);

    if (memory_mb < needed_mb)
        return error_set(err, ERR_REFUSED,
                         "a restore needs %" PRIu64 " MB of memory to spare, but only %" PRIu64
                         " MB are available",
                         needed_mb, memory_mb);
    return ERR_OK;
}

static enum error_code check_host(const struct trial *trial, struct floors floors, struct error *err)
{
    uint64_t needed_bytes = restore_needed_bytes(trial->plan) + SERVER_FILES_BYTES,
             free_bytes = space_free_bytes(trial->parent);

    if (free_bytes < needed_bytes + floors.disk_bytes)
        return error_set(
            err, ERR_REFUSED,
            "a restore needs about %.0f MB in %s and must leave %.0f MB, but only %.0f MB are free",
            needed_bytes / 1e6, trial->parent, floors.disk_bytes / 1e6, free_bytes / 1e6);
    TRY(trial_check_memory(trial->command, err));
    TRY(build_folder(trial, true, err));
    return restore_remove(trial->command, folder_in(trial->parent).text, err);
}

/* ---- while it runs ---- */

static enum error_code check_harm(const struct trial *trial, struct floors floors, unsigned looks,
                                  struct error *err)
{
    if (space_free_bytes(trial->parent) < floors.disk_bytes)
        return error_set(err, ERR_REFUSED,
                         "the restore was stopped, because less than %.0f MB were left in %s",
                         floors.disk_bytes / 1e6, trial->parent);
    if (spare_memory_mb() < floors.memory_mb)
        return error_set(err, ERR_REFUSED,
                         "the restore was stopped, because less than %" PRIu64 " MB of memory were left",
                         floors.memory_mb);
    if (!trial->demanded && looks % LOOKS_PER_STATUS == 0 &&
        command_commits_wait_ms(trial->command) >= COMMITS_WAIT_MS)
        return error_set(err, ERR_REFUSED,
                         "the restore was stopped, because commits were waiting for this node");
    return ERR_OK;
}

static enum error_code restore_in_child(void *trial, struct error *err)
{
    spare_memory_yield();
    return build_folder(trial, false, err);
}

static enum error_code watch_restore(const struct trial *trial, struct floors floors, struct error *why_not,
                                     struct error *err)
{
    struct command_child child;
    enum error_code code;

    TRY(command_fork(&child, (struct command_user){geteuid(), getegid()}, restore_in_child, (void *)trial,
                     err));
    for (unsigned looks = 1; !why_not->code; looks++) {
        bool ended = task_wait(child.result, POLLIN, clock_now_us() + LOOK_US, NULL) != ERR_TIMEOUT;

        if (ended)
            break;
        if (check_harm(trial, floors, looks, why_not) != ERR_OK)
            kill(child.process.pid, SIGTERM);
    }
    code = command_join(&child, err);
    if (code == ERR_OK) /* it was nearly done */
        *why_not = (struct error){0};
    return why_not->code ? task_check(err) : code;
}

enum error_code trial_run(const struct trial *trial, struct error *why_not, struct error *err)
{
    struct path folder = folder_in(trial->parent);
    struct floors floors;
    struct error ignored;
    enum error_code code;

    *why_not = (struct error){0};
    TRY(restore_remove(trial->command, folder.text, err));
    floors = find_floors(trial);
    if (trial->demanded || check_host(trial, floors, why_not) == ERR_OK)
        code = watch_restore(trial, floors, why_not, err);
    else
        code = task_check(err);
    if (code == ERR_OK)
        return restore_remove(trial->command, folder.text, err);
    restore_remove(trial->command, folder.text, &ignored);
    return code;
}
