/* Opening a repository, and what its records share. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/repository/internal.h"
#include "backup/repository/layers.h"
#include "common/base/file.h"

#define PART_BYTES (256u << 20)

/* This host's note that it is signed only, which nobody who writes to the repository can remove. There is one for each
 * key, cluster and repository. */
static struct path note_of(const struct repository *repository)
{
    const struct backup_settings *settings = repository->storage.settings;

    return path_format("%s/signed-only.%.16s", settings->state_dir,
                       signature_of(&repository->signer, "", settings->repository).text);
}

static bool is_remembered(const struct repository *repository)
{
    return access(note_of(repository).text, F_OK) == 0;
}

enum error_code repository_remember(const struct repository *repository, struct error *err)
{
    static const char text[] = "A repository is known to take only signed backups. See mha4rdb-backup(8).\n";

    if (!repository->signed_only || is_remembered(repository))
        return ERR_OK;
    return file_replace(note_of(repository).text, &(struct file_order){text, strlen(text), .mode = 0600},
                        err);
}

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
    repository->part_content_bytes = PART_CONTENT_BYTES;
    code = pack_read_key(settings->key_file, &repository->key, err);
    repository->key.threads = settings->threads;
    if (code == ERR_OK && !signature_derive(repository->key.secret, settings->cluster, &repository->signer))
        code = error_set(err, ERR_IO, "OpenSSL cannot compute HMAC-SHA256");
    if (code != ERR_OK) {
        repository_close(repository);
        return code;
    }
    repository->signed_only = repository->key.signed_only || is_remembered(repository);
    *out = repository;
    return ERR_OK;
}

void repository_close(struct repository *repository)
{
    if (!repository)
        return;
    free(repository->list);
    explicit_bzero(repository, sizeof *repository);
    free(repository);
}

enum error_code repository_blame(const struct repository *repository, const char *path, enum error_code code,
                                 struct error *err)
{
    if (code && code != ERR_BUSY)
        error_prefix(err, "%s", path_join(repository->storage.root.text, path).text);
    return code;
}

void repository_set_pace(struct repository *repository, copy_pace *pace, copy_rate *rate, void *context)
{
    repository->pace = pace;
    repository->rate = rate;
    repository->pace_context = context;
}

unsigned repository_copy_rate_mb(const struct repository *repository, uint64_t total_bytes)
{
    return repository->rate ? repository->rate(repository->pace_context, total_bytes) : 0;
}

void repository_sift_chains(struct repository *repository)
{
    repository->sifts = true;
}

bool repository_is_signed_only(const struct repository *repository)
{
    return repository->signed_only;
}
