#include "backup/repository/trust.h"

#include <stdlib.h>
#include <string.h>

enum error_code trust_check_signature(enum signature signature, struct error *err)
{
    if (signature == SIGNATURE_UNCHECKED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    if (signature == SIGNATURE_WRONG)
        return error_set(err, ERR_CORRUPT,
                         "damaged or forged: its signature is wrong, or is for another file or cluster name");
    return ERR_OK;
}

/* ---- reading ---- */

static bool admits_all(const struct repository *repository)
{
    return repository->storage.settings->allows_unsigned ||
           (repository->owner_read && !repository->signed_only);
}

static struct path list_beside(const char *path)
{
    return path_format("%.*s" TRUST_LIST_FILE, (int)(basename(path) - path), path);
}

static bool trust_is_prepared(const struct repository *repository, const char *path)
{
    return admits_all(repository) || strcmp(repository->list_path.text, list_beside(path).text) == 0;
}

enum error_code trust_load_list(struct repository *repository, struct path path, struct error *err)
{
    enum signature signature = SIGNATURE_MISSING;
    enum error_code code;

    free(repository->list);
    repository->list_path.text[0] = '\0';
    code = storage_get_text(&repository->storage, path.text, &repository->list, err);
    if (code == ERR_OK) {
        signature = signature_take(&repository->signer, path.text, repository->list);
        code = trust_check_signature(signature, err);
    }
    if (signature != SIGNATURE_GOOD) {
        free(repository->list);
        repository->list = NULL;
    }
    if (code != ERR_OK && code != ERR_CORRUPT)
        return code;
    repository->list_path = path;
    return ERR_OK;
}

enum error_code trust_prepare(struct repository *repository, const char *path, struct error *err)
{
    return trust_is_prepared(repository, path) ? ERR_OK : trust_load_list(repository, list_beside(path), err);
}

static bool list_has(const char *list, const char *row)
{
    return list && strstr(list, path_format("\n%s\n", row).text);
}

enum error_code trust_admit(const struct repository *repository, const char *path, struct hash_text hash,
                            struct error *err)
{
    if (admits_all(repository))
        return ERR_OK;
    if (!hash.text[0])
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    if (trust_is_prepared(repository, path) &&
        list_has(repository->list, path_format(TRUST_ROW, hash.text, basename(path)).text))
        return ERR_OK;
    return error_set(err, ERR_CORRUPT,
                     "damaged or forged: it is not signed, and was not here like this when signing began");
}

enum error_code trust_get_record(struct repository *repository, const char *path, char **text,
                                 bool *is_unsigned, struct error *err)
{
    enum signature signature;

    TRY(storage_get_text(&repository->storage, path, text, err));
    signature = signature_take(&repository->signer, path, *text);
    if (is_unsigned)
        *is_unsigned = signature == SIGNATURE_MISSING;
    if (signature != SIGNATURE_MISSING)
        return repository_blame(repository, path, trust_check_signature(signature, err), err);
    TRY(trust_prepare(repository, path, err));
    return repository_blame(repository, path,
                            trust_admit(repository, path, signature_hash(*text, strlen(*text)), err), err);
}

/* ---- writing ---- */

enum error_code trust_put_record(struct repository *repository, const char *path, char *text,
                                 struct error *err)
{
    char *whole = text ? signature_add(&repository->signer, path, text) : NULL;
    enum error_code code = whole ? storage_put_text(&repository->storage, path, whole, err)
                                 : error_set(err, ERR_INTERNAL, "cannot encode %s", path);

    free(whole);
    free(text);
    return code;
}

/* ---- removing ---- */

struct removal {
    storage_pick *picks;
    void *context;
    bool has_lists;
    struct text needed; /* the lists beside files that stay, one on each line after an empty one */
};

static bool pick_file(void *context, const char *name, uint64_t bytes)
{
    struct removal *removal = context;

    if (strcmp(basename(name), TRUST_LIST_FILE) == 0) {
        removal->has_lists = true;
        return false;
    }
    if (removal->picks(removal->context, name, bytes))
        return true;
    if (!list_has(removal->needed.data, list_beside(name).text))
        text_add(&removal->needed, "\n%s\n", list_beside(name).text);
    return false;
}

static bool pick_list(void *context, const char *name, uint64_t bytes)
{
    const struct removal *removal = context;

    (void)bytes;
    return strcmp(basename(name), TRUST_LIST_FILE) == 0 && !list_has(removal->needed.data, name);
}

enum error_code trust_remove(struct repository *repository, const char *folder, storage_pick *picks,
                             void *context, struct error *err)
{
    struct removal removal = {.picks = picks, .context = context};
    enum error_code code = storage_remove(&repository->storage, folder, pick_file, &removal, err);

    if (code == ERR_OK && removal.has_lists && !removal.needed.failed)
        code = storage_remove(&repository->storage, folder, pick_list, &removal, err);
    text_free(&removal.needed);
    return code;
}
