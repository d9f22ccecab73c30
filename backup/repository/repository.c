/* Opening a repository, and what its records share. */
#include <stdlib.h>
#include <string.h>

#include "backup/repository/internal.h"

#define PART_BYTES (256u << 20)

enum error_code repository_open(const struct backup_settings *settings, struct repository **out,
                                struct error *err)
{
    struct repository *repository;
    enum error_code code;

    *out = NULL;
    if (!settings->repository[0] || !settings->cluster[0])
        return error_set(err, ERR_REFUSED,
                         "backups are not set up on this host; run: mhactl backup init REPOSITORY");
    repository = calloc(1, sizeof *repository);
    if (!repository)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    repository->storage = storage_of(settings, settings->cluster);
    repository->part_bytes = PART_BYTES;
    code = pack_read_key(settings->key_file, &repository->key, err);
    if (code != ERR_OK) {
        repository_close(repository);
        return code;
    }
    *out = repository;
    return ERR_OK;
}

void repository_close(struct repository *repository)
{
    if (repository)
        explicit_bzero(&repository->key, sizeof repository->key);
    free(repository);
}

enum error_code repository_blame(const struct repository *repository, const char *path, enum error_code code,
                                 struct error *err)
{
    if (code && code != ERR_BUSY)
        error_prefix(err, "%s", path_join(repository->storage.root.text, path).text);
    return code;
}

enum error_code repository_put_record(struct repository *repository, const char *path, char *text,
                                      struct error *err)
{
    enum error_code code = text ? storage_put_text(&repository->storage, path, text, err)
                                : error_set(err, ERR_INTERNAL, "cannot encode %s", path);

    free(text);
    return code;
}
