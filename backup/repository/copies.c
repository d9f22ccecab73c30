/* The records of a copy: its manifest, and the results of its verifications. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/repository/internal.h"
#include "common/base/clock.h"
#include "common/base/text.h"

#define RESTORED "restored"
#define ONLY_READ "only read: "

struct tally {
    const struct manifest *manifest;
    uint64_t bytes[COPY_STREAMS_MAX];
};

static void see_part(void *context, const char *name, uint64_t bytes)
{
    struct tally *tally = context;
    const char *dot = strchr(name, '.');

    for (unsigned i = 0; dot && i < tally->manifest->stream_count; i++)
        if (strcmp(name, name_of_part(tally->manifest->streams[i].name, (unsigned)strtoul(dot + 1, NULL, 10))
                             .text) == 0)
            tally->bytes[i] += bytes;
}

enum error_code repository_check_parts(struct repository *repository, struct line_name line,
                                       const struct manifest *manifest, struct error *err)
{
    struct path folder = path_in_copy(line, manifest->name, "");
    struct tally tally = {.manifest = manifest};

    TRY(storage_list(&repository->storage, folder.text, 1, see_part, &tally, err));
    for (unsigned i = 0; i < manifest->stream_count; i++)
        if (tally.bytes[i] != manifest->streams[i].stored_bytes)
            return error_set(err, ERR_CORRUPT, "%s/%s/%s.*: a part is missing or has the wrong size",
                             repository->storage.root.text, folder.text, manifest->streams[i].name);
    return ERR_OK;
}

enum error_code repository_put_manifest(struct repository *repository, struct line_name line,
                                        const struct manifest *manifest, struct error *err)
{
    TRY(repository_check_parts(repository, line, manifest, err));
    return repository_put_record(repository, path_in_copy(line, manifest->name, MANIFEST_FILE).text,
                                 codec_format_manifest(manifest), err);
}

enum error_code repository_read_manifest(struct repository *repository, struct line_name line,
                                         const char *copy, struct manifest *out, struct error *err)
{
    struct path name = path_format("%s", copy), path = path_in_copy(line, copy, MANIFEST_FILE);
    char *text;
    enum error_code code = storage_get_text(&repository->storage, path.text, &text, err);

    if (code == ERR_OK)
        code = repository_blame(repository, path.text, codec_parse_manifest(text, out, err), err);
    snprintf(out->name, sizeof out->name, "%s", name.text);
    free(text);
    return code;
}

static bool is_manifest(void *context, const char *name, uint64_t bytes)
{
    (void)context;
    (void)bytes;
    return strcmp(name, MANIFEST_FILE) == 0;
}

enum error_code repository_remove_copy(struct repository *repository, struct line_name line, const char *copy,
                                       struct error *err)
{
    struct path folder = path_in_copy(line, copy, "");
    uint64_t began_us;

    if (!name_parse_copy(copy, &began_us))
        return error_set(err, ERR_INVALID, "\"%s\" is not the name of a copy", copy);
    TRY(storage_remove(&repository->storage, folder.text, is_manifest, NULL, err));
    return storage_remove(&repository->storage, folder.text, NULL, NULL, err);
}

struct last_verdict {
    uint64_t time_us;
    struct path failure; /* the newest record that is not a success */
    uint64_t failed_us;
};

static void see_verdict(void *context, const char *name, uint64_t bytes)
{
    struct last_verdict *last = context;
    enum verdict verdict;
    uint64_t time_us;

    (void)bytes;
    if (!name_parse_verdict(name, &verdict, &time_us))
        return;
    if (time_us > last->time_us)
        last->time_us = time_us;
    if (verdict != VERDICT_VERIFIED && time_us > last->failed_us) {
        last->failed_us = time_us;
        last->failure = path_format("%s", name);
    }
}

enum error_code repository_put_verdict(struct repository *repository, struct line_name line, const char *copy,
                                       enum verdict verdict, const char *cause, struct error *err)
{
    /* It must be the newest, even if another host's clock is ahead. */
    struct last_verdict last = {.time_us = clock_wall_us()};
    enum error_code code =
        storage_list(&repository->storage, path_in_copy(line, copy, "").text, 1, see_verdict, &last, err);
    struct path path = path_in_copy(line, copy, name_of_verdict(verdict, last.time_us + 1).text);

    if (code == ERR_OK)
        code = storage_put_text(&repository->storage, path.text, path_format("%s\n", cause).text, err);
    return code;
}

/* It is inside the record, whose name older programs know. */
enum error_code repository_put_outcome(struct repository *repository, struct line_name line, const char *copy,
                                       const struct outcome *outcome, struct error *err)
{
    return repository_put_verdict(
        repository, line, copy, VERDICT_VERIFIED,
        outcome->restored ? RESTORED : path_format(ONLY_READ "%s", outcome->why_only_read).text, err);
}

enum error_code repository_read_outcome(struct repository *repository, struct line_name line,
                                        const struct copy_entry *copy, struct outcome *out, struct error *err)
{
    struct path path =
        path_in_copy(line, copy->name, name_of_verdict(VERDICT_VERIFIED, copy->verified_us).text);
    char *text = NULL;
    enum error_code code = storage_get_text(&repository->storage, path.text, &text, err);

    *out = (struct outcome){0};
    if (code == ERR_OK) {
        text[strcspn(text, "\n")] = '\0';
        out->restored = strcmp(text, RESTORED) == 0;
        snprintf(out->why_only_read, sizeof out->why_only_read, "%s", text_after(text, ONLY_READ) ?: "");
    }
    free(text);
    return code;
}

enum error_code repository_read_failure(struct repository *repository, struct line_name line,
                                        const struct copy_entry *copy, char cause[ERROR_TEXT_BYTES],
                                        struct error *err)
{
    struct last_verdict last = {0};
    enum error_code code = storage_list(&repository->storage, path_in_copy(line, copy->name, "").text, 1,
                                        see_verdict, &last, err);
    char *text = NULL;

    if (code == ERR_OK && last.failed_us)
        code = storage_get_text(&repository->storage, path_in_copy(line, copy->name, last.failure.text).text,
                                &text, err);
    snprintf(cause, ERROR_TEXT_BYTES, "%s", text ? text : "");
    cause[strcspn(cause, "\n")] = '\0';
    free(text);
    return code;
}
