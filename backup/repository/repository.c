/* Opening a repository, and who owns it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/repository/internal.h"
#include "backup/repository/texts.h"

#define PART_BYTES (256u << 20)
#define OWNER_FOLDER "owner"

enum error_code repository_open(const struct backup_settings *settings, struct repository **out,
                                struct error *err)
{
    struct repository *repository;

    *out = NULL;
    if (!settings->repository[0] || !settings->cluster[0])
        return error_set(err, ERR_REFUSED,
                         "backups are not set up on this host; run: mhactl backup init REPOSITORY");
    repository = calloc(1, sizeof *repository);
    if (!repository)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    repository->storage = storage_of(settings, settings->cluster);
    repository->part_bytes = PART_BYTES;
    if (pack_read_key(settings->key_file, &repository->key, err)) {
        repository_close(repository);
        return err->code;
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

/* Of two claims at the same moment, which have the same number, all hosts take the same one. */
static void see_owner(void *context, const char *name, uint64_t bytes)
{
    struct path *newest = context;
    int length = 0;

    (void)bytes;
    sscanf(name, "%*[0-9]-%*[^./].json%n", &length);
    if (length > 0 && !name[length] && strcmp(name, newest->text) > 0)
        *newest = path_format("%s", name);
}

static enum error_code find_owner(const struct storage *storage, struct path *file, struct error *err)
{
    file->text[0] = '\0';
    return storage_list(storage, OWNER_FOLDER, 1, see_owner, file, err);
}

struct clusters {
    const struct backup_settings *settings;
    char names[256];
    unsigned count;
    bool inside; /* the folder is itself a cluster's */
    struct error unreadable;
};

static void see_cluster(void *context, const char *name, uint64_t bytes)
{
    struct clusters *clusters = context;
    struct storage storage = storage_of(clusters->settings, name);
    struct error error;
    struct path file;

    (void)bytes;
    clusters->inside |= strcmp(name, OWNER_FOLDER "/") == 0;
    if (!path_is_folder(name) || strlen(name) > DB_NODE_BYTES || *name == '.' ||
        strcmp(name, "lost+found/") == 0 || clusters->unreadable.code)
        return;
    if (find_owner(&storage, &file, &error))
        clusters->unreadable = error;
    else if (file.text[0])
        text_append(clusters->names, sizeof clusters->names, "%s%.*s", clusters->count++ ? ", " : "",
                    (int)strlen(name) - 1, name);
}

enum error_code repository_find_cluster(struct backup_settings *settings, struct error *err)
{
    struct storage storage = storage_of(settings, "");
    struct clusters clusters = {.settings = settings};

    if (settings->cluster[0])
        return ERR_OK;
    if (storage_list(&storage, "", 1, see_cluster, &clusters, err))
        return err->code;
    if (clusters.unreadable.code)
        return error_set(err, clusters.unreadable.code, "%s; name the cluster with --cluster",
                         clusters.unreadable.text);
    if (clusters.count > 1)
        return error_set(err, ERR_REFUSED,
                         "%s holds the backups of several clusters (%s); choose one with --cluster",
                         settings->repository, clusters.names);
    if (clusters.count == 0)
        return error_set(err, ERR_REFUSED,
                         clusters.inside ? "%s is the folder of one cluster; name the folder above it"
                                         : "there are no backups in %s",
                         settings->repository);
    snprintf(settings->cluster, sizeof settings->cluster, "%s", clusters.names);
    return ERR_OK;
}

static enum error_code load_owner(struct repository *repository, const struct path *file, struct error *err)
{
    struct path path = path_join(OWNER_FOLDER, file->text);
    char public_key[KEY_BYTES], *text;
    struct repository_owner owner;
    enum error_code code = storage_get_text(&repository->storage, path.text, &text, err);

    code =
        code
            ?: repository_blame(repository, path.text, codec_parse_owner(text, &owner, public_key, err), err);
    free(text);
    if (code)
        return code;
    if (strcmp(public_key, repository->key.public) != 0)
        return error_set(err, ERR_REFUSED, "%s is the wrong key for %s; the right one has the public key %s",
                         repository->storage.settings->key_file, repository->storage.root.text, public_key);
    repository->key.proven = true;
    repository->owner = owner;
    repository->owner_file = *file;
    repository->owner_number = (unsigned)strtoul(file->text, NULL, 10);
    return ERR_OK;
}

enum error_code repository_read_owner(struct repository *repository, struct repository_owner *out,
                                      struct error *err)
{
    struct path file;
    enum error_code code = find_owner(&repository->storage, &file, err);

    *out = (struct repository_owner){0};
    if (code || !file.text[0])
        return code;
    if (strcmp(file.text, repository->owner_file.text) != 0)
        code = load_owner(repository, &file, err);
    if (!code)
        *out = repository->owner;
    return code;
}

enum error_code repository_check_present(struct repository *repository, struct error *err)
{
    struct repository_owner owner;
    enum error_code code = repository_read_owner(repository, &owner, err);

    if (code || owner.identity[0])
        return code;
    return error_set(err, ERR_REFUSED, "there is no repository in %s%s", repository->storage.root.text,
                     repository->storage.kind == &storage_directory
                         ? "; if it is on a share, check that the share is mounted"
                         : "");
}

bool repository_is_ours(const struct repository *repository)
{
    return repository->owner_number &&
           strcmp(repository->owner.identity, repository->storage.settings->identity) == 0;
}

enum error_code repository_check_owner(struct repository *repository, struct error *err)
{
    enum error_code code = repository_check_present(repository, err);

    if (!code && !repository_is_ours(repository))
        return error_set(err, ERR_REFUSED,
                         "%s belongs to another cluster (identity %s); if that cluster is gone, run: mhactl "
                         "backup init %s --take-over",
                         repository->storage.root.text, repository->owner.identity,
                         repository->storage.settings->repository);
    return code ?: storage_prepare(&repository->storage, false, err);
}

bool repository_owns_line(const struct repository *repository, struct line_name line)
{
    return line.owner == repository->owner_number;
}

struct contents {
    bool readme, script;
    unsigned last_owner;
};

static void see_content(void *context, const char *name, uint64_t bytes)
{
    struct contents *contents = context;
    struct line_name line;

    (void)bytes;
    contents->readme |= strcmp(name, "README") == 0;
    contents->script |= strcmp(name, "restore-by-hand.sh") == 0;
    if (name_parse_line(name, &line) && line.owner > contents->last_owner) /* its record is lost */
        contents->last_owner = line.owner;
}

enum error_code repository_claim(struct repository *repository, const struct repository_owner *owner,
                                 struct error *err)
{
    const struct storage *storage = &repository->storage;
    struct repository_owner present;
    enum error_code code = repository_read_owner(repository, &present, err);
    struct contents contents = {.last_owner = repository->owner_number};

    if (!code && present.identity[0] && strcmp(present.kind, owner->kind) != 0)
        return error_set(err, ERR_REFUSED, "%s holds backups of %s, not of %s; choose another repository",
                         storage->root.text, present.kind, owner->kind);
    code = code ?: storage_prepare(storage, true, err);
    code = code ?: storage_list(storage, "", 1, see_content, &contents, err);
    if (!code && !contents.readme)
        code = storage_put_text(storage, "README", readme_text, err);
    if (!code && !contents.script)
        code = storage_put_text(storage, "restore-by-hand.sh",
                                strcmp(owner->kind, "postgresql") == 0 ? postgres_text : mysql_text, err);
    if (code || strcmp(present.identity, owner->identity) == 0)
        return code;
    code = repository_put_record(
        repository, path_format(OWNER_FOLDER "/%04u-%s.json", contents.last_owner + 1, owner->identity).text,
        codec_format_owner(owner, repository->key.public), err);
    return code ?: repository_check_present(repository, err);
}
