/* Reading pieces in order. A few are unpacked ahead of the caller. Starting rclone takes far longer than fetching a
 * piece, so they come in batches into a local folder, each batch while the one before is being used. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "backup/repository/chain.h"
#include "backup/repository/piece.h"
#include "backup/repository/room.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define AHEAD 4
#define BATCH_PIECES 1000
#define BATCH_BYTES (64u << 20)
#define CACHE_PREFIX "mha4rdb-pieces-"

struct piece_reader {
    struct repository *repository;
    const struct line *line;
    size_t first, next, started, fetched, requested, end; /* ascending indices */
    struct unpacking ahead[AHEAD];
    struct position reached;
    uint64_t token;       /* of the piece that reached it */
    struct error failure; /* it is final */

    struct storage cache;
    int cache_lock; /* -1: there is no cache */
    struct storage_job batch;
};

/* Those of readers that were killed. A new one may not be locked yet. */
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

static enum error_code make_cache(struct piece_reader *reader, struct error *err)
{
    const struct backup_settings *settings = reader->repository->storage.settings;
    const char *folder = pack_scratch_folder(settings);

    sweep_caches(folder);
    reader->cache = (struct storage){&storage_directory, settings, path_join(folder, CACHE_PREFIX "XXXXXX"),
                                     strlen(folder)};
    if (!mkdtemp(reader->cache.root.text) ||
        (reader->cache_lock = open(reader->cache.root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return error_set(err, ERR_IO, "cannot create a folder in %s: %s", folder, strerror(errno));
    flock(reader->cache_lock, LOCK_EX);
    return ERR_OK;
}

static struct path path_at(const struct piece_reader *reader, size_t index)
{
    return path_of_piece(reader->line->name, &reader->line->pieces[index]);
}

static enum error_code fetch_batch(const void *context, int file, struct error *err)
{
    const struct piece_reader *reader = context;
    const struct storage *storage = &reader->repository->storage;
    int names = io_memory_file("names", "");

    (void)file;
    for (size_t i = reader->fetched; i < reader->requested; i++)
        if (dprintf(names, "%s\n", path_at(reader, i).text) < 0)
            return error_set(err, ERR_NO_MEMORY, "out of memory");
    lseek(names, 0, SEEK_SET);
    return storage->kind->get_many(storage, names, reader->cache.root.text, err);
}

static enum error_code request_batch(struct piece_reader *reader, struct error *err)
{
    uint64_t bytes = 0;

    while (reader->requested < reader->end && reader->requested - reader->fetched < BATCH_PIECES &&
           bytes < BATCH_BYTES)
        bytes += reader->line->pieces[reader->requested++].stored_bytes;
    TRY(room_check(reader->cache.settings, reader->cache.root.text, bytes, err));
    return storage_start(&reader->repository->storage, path_in_line(reader->line->name, "log").text,
                         (struct storage_job_order){.work = fetch_batch, .context = reader}, &reader->batch,
                         err);
}

static enum error_code await_batch(struct piece_reader *reader, struct error *err)
{
    if (reader->cache_lock < 0) {
        TRY(make_cache(reader, err));
        TRY(request_batch(reader, err));
    }
    TRY(job_finish(&reader->batch, NULL, err));
    reader->fetched = reader->requested;
    return reader->requested < reader->end ? request_batch(reader, err) : ERR_OK;
}

struct piece_reader *piece_reader_new(struct repository *repository, const struct line *line, size_t first,
                                      size_t count)
{
    struct piece_reader *reader = calloc(1, sizeof *reader);

    if (!reader)
        return NULL;
    reader->repository = repository;
    reader->line = line;
    reader->first = reader->next = reader->started = first;
    reader->end = first + count;
    reader->fetched = reader->requested =
        repository->storage.kind->get_many && count > 1 ? first : reader->end;
    reader->cache_lock = -1;
    return reader;
}

static enum error_code take_next_piece(struct piece_reader *reader, struct piece_head *head, int *plain,
                                       struct error *err)
{
    const struct piece_name *name = &reader->line->pieces[reader->next];
    const struct storage *storage = &reader->repository->storage;
    struct path path = path_at(reader, reader->next);
    bool follows = reader->next > reader->first;

    if (reader->next == reader->fetched)
        TRY(await_batch(reader, err));
    for (; reader->started < reader->fetched && reader->started < reader->next + AHEAD; reader->started++)
        TRY(unpacking_start(&reader->ahead[reader->started % AHEAD], reader->repository,
                            reader->cache_lock < 0 ? storage : &reader->cache,
                            path_at(reader, reader->started).text, false, err));
    if (follows && chain_follows_gap(reader->line->pieces, reader->next))
        return error_set(err, ERR_CORRUPT, "%s/%s: piece %" PRIu64 " is missing", storage->root.text,
                         path_in_line(reader->line->name, "log").text, name[-1].number + 1);
    TRY(unpacking_finish(&reader->ahead[reader->next % AHEAD], head, plain, err));
    if (reader->cache_lock >= 0)
        unlink(path_join(reader->cache.root.text, path.text).text);
    if (follows && position_compare(&head->from, &reader->reached) != POSITION_EQUAL)
        return error_set(err, ERR_CORRUPT, "%s/%s does not begin where the piece before it ends",
                         storage->root.text, path.text);
    if (reader->token && head->follows && head->follows != reader->token)
        return error_set(err, ERR_CORRUPT, "%s/%s is from a different writer than the piece before it",
                         storage->root.text, path.text);
    reader->reached = head->to;
    reader->token = head->token;
    reader->next++;
    return ERR_OK;
}

enum error_code piece_reader_next(struct piece_reader *reader, struct piece_head *head, int *plain,
                                  struct error *err)
{
    *plain = -1;
    if (!reader->failure.code && reader->next < reader->end)
        reader->failure.code = take_next_piece(reader, head, plain, &reader->failure);
    if (!reader->failure.code)
        return ERR_OK;
    io_close(plain);
    return error_set(err, reader->failure.code, "%s", reader->failure.text);
}

void piece_reader_free(struct piece_reader *reader)
{
    if (!reader)
        return;
    for (unsigned i = 0; i < AHEAD; i++)
        unpacking_stop(&reader->ahead[i]);
    job_stop(&reader->batch);
    if (reader->cache_lock >= 0)
        file_remove_tree(reader->cache.root.text);
    io_close(&reader->cache_lock);
    free(reader);
}
