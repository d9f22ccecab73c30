/* Reading a copy that is stored by blocks. Up to `threads` jobs each fetch and unpack a part ahead of the caller. */
#include <stdlib.h>
#include <unistd.h>

#include "backup/repository/layers.h"
#include "backup/repository/sealed.h"
#include "common/base/io.h"

struct fetch {
    const struct repository *repository;
    struct path path;
    struct storage_job job;
    int plain;
};

struct part_reader {
    struct repository *repository;
    struct line_name line;
    const struct manifest *manifest;
    size_t next, started, count;
    struct fetch ahead[BACKUP_THREADS_MAX];
};

static enum error_code unpack_file(const void *context, int plain, struct error *err)
{
    const struct fetch *fetch = context;
    const struct storage *storage = &fetch->repository->storage;
    int packed;

    TRY(pack_scratch_file(storage->settings, &packed, err));
    TRY(storage_get(storage, fetch->path.text, packed, err));
    return sealed_unpack_bare(fetch->repository, fetch->path.text, packed, plain, err);
}

static enum error_code start_fetch(struct fetch *fetch, const struct repository *repository, struct path path,
                                   struct error *err)
{
    enum error_code code;

    *fetch = (struct fetch){repository, path, .plain = io_memory_file("part", "")};
    if (fetch->plain < 0)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code =
        storage_start(&repository->storage, path.text,
                      (struct storage_job_order){.work = unpack_file, .context = fetch, .file = fetch->plain},
                      &fetch->job, err);
    if (code != ERR_OK)
        io_close(&fetch->plain);
    return code;
}

static enum error_code finish_fetch(struct fetch *fetch, int *plain, struct error *err)
{
    enum error_code code = job_finish(&fetch->job, NULL, err);

    *plain = fetch->plain;
    if (code != ERR_OK)
        io_close(plain);
    return code;
}

enum error_code repository_get_files(struct repository *repository, struct line_name line,
                                     const struct manifest *manifest, int *plain, struct error *err)
{
    struct fetch fetch;

    *plain = -1;
    TRY(start_fetch(&fetch, repository, path_in_copy(line, manifest->name, LAYER_FILES), err));
    return finish_fetch(&fetch, plain, err);
}

struct part_reader *part_reader_new(struct repository *repository, struct line_name line,
                                    const struct manifest *manifest, size_t first)
{
    struct part_reader *reader = calloc(1, sizeof *reader);

    if (reader) {
        reader->repository = repository;
        reader->line = line;
        reader->manifest = manifest;
        reader->next = reader->started = first;
        reader->count = layers_count_parts(manifest);
    }
    return reader;
}

static enum error_code fetch_ahead(struct part_reader *reader, struct error *err)
{
    unsigned threads = reader->repository->storage.settings->threads;

    for (; reader->started < reader->count && reader->started < reader->next + threads; reader->started++)
        TRY(start_fetch(&reader->ahead[reader->started % threads], reader->repository,
                        layers_path(reader->line, reader->manifest, LAYER_PARTS, reader->started), err));
    return ERR_OK;
}

enum error_code part_reader_next(struct part_reader *reader, int *plain, struct error *err)
{
    unsigned threads = reader->repository->storage.settings->threads;

    *plain = -1;
    if (reader->next >= reader->count)
        return ERR_OK;
    TRY(fetch_ahead(reader, err));
    TRY(finish_fetch(&reader->ahead[reader->next++ % threads], plain, err));
    fetch_ahead(reader, &(struct error){0}); /* the next call meets the same error */
    return ERR_OK;
}

void part_reader_free(struct part_reader *reader)
{
    for (unsigned i = 0; reader && i < BACKUP_THREADS_MAX; i++)
        if (reader->ahead[i].job.shared) {
            job_stop(&reader->ahead[i].job);
            close(reader->ahead[i].plain);
        }
    free(reader);
}
