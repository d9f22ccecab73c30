#include "backup/repository/fetcher.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "backup/repository/pack.h"
#include "backup/repository/room.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define BATCH_FILES_MIN 16u
#define BATCH_FILES_MAX 1000u
#define BATCH_BYTES (64u << 20)
#define CACHE_PREFIX "mha4rdb-pieces-"

/* Those of processes that were killed. A new one may not be locked yet. */
static void sweep_caches(const char *folder)
{
    glob_t found = {0};

    glob(path_join(folder, CACHE_PREFIX "??????").text, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        int fd = open(found.gl_pathv[i], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        struct stat about;

        if (fd >= 0 && fstat(fd, &about) == 0 && about.st_uid == geteuid() &&
            about.st_mtime + 60 < time(NULL) && flock(fd, LOCK_EX | LOCK_NB) == 0)
            file_remove_tree(found.gl_pathv[i]);
        io_close(&fd);
    }
    globfree(&found);
}

static enum error_code make_cache(struct fetcher *fetcher, struct error *err)
{
    const struct backup_settings *settings = fetcher->storage->settings;
    const char *folder = pack_scratch_folder(settings);

    sweep_caches(folder);
    fetcher->cache = (struct storage){&storage_directory, settings, path_join(folder, CACHE_PREFIX "XXXXXX"),
                                      strlen(folder)};
    fetcher->cache_lock = -1;
    if (!mkdtemp(fetcher->cache.root.text) ||
        (fetcher->cache_lock = open(fetcher->cache.root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return error_set(err, ERR_IO, "cannot create a folder in %s: %s", folder, strerror(errno));
    flock(fetcher->cache_lock, LOCK_EX);
    return ERR_OK;
}

static enum error_code fetch_batch(const void *context, int file, struct error *err)
{
    const struct fetcher *fetcher = context;
    int names = io_memory_file("names", "");
    uint64_t bytes;

    (void)file;
    for (size_t i = fetcher->fetched; i < fetcher->requested; i++)
        if (dprintf(names, "%s\n", fetcher->name(fetcher->context, i, &bytes).text) < 0)
            return error_set(err, ERR_NO_MEMORY, "out of memory");
    lseek(names, 0, SEEK_SET);
    return fetcher->storage->kind->get_many(fetcher->storage, names, fetcher->cache.root.text, err);
}

/* None of a batch can be used before all of it is there, so the first ones are small. */
static enum error_code request_batch(struct fetcher *fetcher, struct error *err)
{
    size_t files = MIN(MAX(BATCH_FILES_MIN, 8 * fetcher->fetched), BATCH_FILES_MAX);
    uint64_t total = 0, bytes;

    while (fetcher->requested < fetcher->count && fetcher->requested - fetcher->fetched < files &&
           total < BATCH_BYTES) {
        fetcher->name(fetcher->context, fetcher->requested++, &bytes);
        total += bytes;
    }
    TRY(room_check(fetcher->cache.settings, fetcher->cache.root.text, total, err));
    return storage_start(fetcher->storage, fetcher->folder.text,
                         (struct storage_job_order){.work = fetch_batch, .context = fetcher}, &fetcher->batch,
                         err);
}

static enum error_code await_batch(struct fetcher *fetcher, struct error *err)
{
    if (!fetcher->cache.kind) {
        TRY(make_cache(fetcher, err));
        TRY(request_batch(fetcher, err));
    }
    TRY(job_finish(&fetcher->batch, NULL, err));
    fetcher->fetched = fetcher->requested;
    return fetcher->requested < fetcher->count ? request_batch(fetcher, err) : ERR_OK;
}

enum error_code fetcher_next(struct fetcher *fetcher, int *file, struct error *err)
{
    uint64_t bytes;
    struct path path = fetcher->name(fetcher->context, fetcher->next, &bytes);

    *file = -1;
    if (fetcher->count == 1) {
        fetcher->next++;
        return storage_fetch(fetcher->storage, path.text, file, err);
    }
    if (fetcher->next == fetcher->fetched)
        TRY(await_batch(fetcher, err));
    fetcher->next++;
    return storage_take_local(&fetcher->cache, path.text, file, err);
}

void fetcher_stop(struct fetcher *fetcher)
{
    job_stop(&fetcher->batch);
    if (fetcher->cache.kind && fetcher->cache_lock >= 0) {
        file_remove_tree(fetcher->cache.root.text);
        io_close(&fetcher->cache_lock);
    }
}
