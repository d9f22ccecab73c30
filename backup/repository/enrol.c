/* Puts the unsigned files on record (trust.h). A folder keeps the list that it has, so this can be resumed. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/repository/trust.h"
#include "common/base/io.h"
#include "common/base/text.h"

#define LIST_HEADING "The hashes and names of files that count without a signature. See README.\n"

/* One folder, or one line's folders. */
struct enrolment {
    struct repository *repository;
    const char *folder;
    struct text rows;      /* of the list */
    struct text encrypted; /* names, one on each line */
    size_t encrypted_count;
    struct error error;
};

static void add_row(struct enrolment *enrolment, const char *name, const void *data, size_t size)
{
    struct hash_text hash = signature_hash(data, size);

    enrolment->rows.failed |= !hash.text[0];
    text_add(&enrolment->rows, TRUST_ROW "\n", hash.text, name);
}

static enum error_code enrol_record(struct enrolment *enrolment, const char *name, struct error *err)
{
    struct path path = path_join(enrolment->folder, name);
    char *text;
    enum error_code code = storage_get_text(&enrolment->repository->storage, path.text, &text, err);

    if (code == ERR_OK &&
        signature_take(&enrolment->repository->signer, path.text, text) == SIGNATURE_MISSING)
        add_row(enrolment, name, text, strlen(text));
    free(text);
    return code == ERR_CORRUPT ? ERR_OK : code;
}

static void see_file(void *context, const char *name, uint64_t bytes)
{
    struct enrolment *enrolment = context;
    struct error error;

    if (enrolment->error.code || strcmp(name, TRUST_LIST_FILE) == 0)
        return;
    if ((text_ends_with(name, ".age") || text_ends_with(name, ".0000")) && bytes >= JOB_OPENING_BYTES) {
        text_add(&enrolment->encrypted, "%s\n", name);
        enrolment->encrypted_count++;
    } else if ((text_ends_with(name, ".json") || text_ends_with(name, ".txt")) &&
               enrol_record(enrolment, name, &error)) {
        enrolment->error = error;
    }
}

typedef uint8_t opening[JOB_OPENING_BYTES];

static enum error_code read_openings(const struct enrolment *enrolment, char *const *names, size_t count,
                                     opening *out, struct error *err)
{
    int file = io_memory_file("openings", "");
    off_t size = (off_t)(count * sizeof *out);
    struct text list = {0};
    enum error_code code;

    for (size_t i = 0; i < count; i++)
        text_add(&list, "%s\n", names[i]);
    code = list.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                       : storage_get_openings(&enrolment->repository->storage, enrolment->folder, list.data,
                                              file, err);
    if (code == ERR_OK && (lseek(file, 0, SEEK_END) != size || pread(file, out, (size_t)size, 0) != size))
        code = repository_blame(enrolment->repository, enrolment->folder,
                                error_set(err, ERR_IO, "its files changed while they were being read"), err);
    text_free(&list);
    io_close(&file);
    return code;
}

/* A call for each piece would take hours on a remote. rclone answers in the order of the names' bytes, but does not
 * promise to, so the first, the middle and the last are also read alone; and all are, if one of those differs. */
static enum error_code read_in_order(const struct enrolment *enrolment, char *const *names, size_t count,
                                     opening *out, struct error *err)
{
    bool in_order = true;
    opening alone;

    TRY(read_openings(enrolment, names, count, out, err));
    for (size_t i = 0; in_order && count > 1 && i < count; i++)
        if (i == 0 || i == count / 2 || i == count - 1) {
            TRY(read_openings(enrolment, names + i, 1, &alone, err));
            in_order = memcmp(alone, out[i], sizeof alone) == 0;
        }
    for (size_t i = 0; !in_order && i < count; i++)
        TRY(read_openings(enrolment, names + i, 1, out + i, err));
    return ERR_OK;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Signed pieces among them do no harm, and telling them apart would mean fetching all the log. */
static enum error_code enrol_encrypted(struct enrolment *enrolment, struct error *err)
{
    size_t count = enrolment->encrypted_count;
    char **names = calloc(count, sizeof *names), *rest = enrolment->encrypted.data;
    opening *openings = calloc(count, sizeof *openings);
    enum error_code code = ERR_OK;

    if (names && openings && !enrolment->encrypted.failed) {
        for (size_t i = 0; i < count; i++)
            names[i] = strsep(&rest, "\n");
        qsort(names, count, sizeof *names, compare_names);
        code = read_in_order(enrolment, names, count, openings, err);
        for (size_t i = 0; code == ERR_OK && i < count; i++)
            add_row(enrolment, names[i], openings[i], sizeof *openings);
    } else {
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    }
    free(openings);
    free(names);
    return code;
}

static enum error_code fill_list(struct enrolment *enrolment, bool is_log, struct error *err)
{
    struct repository *repository = enrolment->repository;
    struct path path = path_join(enrolment->folder, TRUST_LIST_FILE);

    TRY(trust_load_list(repository, path, err));
    if (repository->list)
        return ERR_OK;
    repository->list_path.text[0] = '\0';
    TRY(storage_list(&repository->storage, enrolment->folder, 1, see_file, enrolment, err));
    if (enrolment->error.code)
        return error_set(err, enrolment->error.code, "%s", enrolment->error.text);
    /* A copy's streams are signed if its manifest is. */
    if (enrolment->encrypted_count && (is_log || enrolment->rows.size))
        TRY(enrol_encrypted(enrolment, err));
    if (enrolment->rows.failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    if (enrolment->rows.size) {
        char *text;

        if (asprintf(&text, LIST_HEADING "%s", enrolment->rows.data) < 0)
            text = NULL;
        TRY(trust_put_record(repository, path.text, text, err));
    }
    return ERR_OK;
}

static void see_folder(void *context, const char *name, uint64_t bytes)
{
    struct enrolment *line = context;
    struct path folder = path_join(line->folder, name);
    struct enrolment enrolment = {.repository = line->repository, .folder = folder.text};
    struct error error;

    (void)bytes;
    if (line->error.code || !path_is_folder(name) || strcmp(name, "log/") == 0 || strcmp(name, "copy/") == 0)
        return;
    folder.text[strlen(folder.text) - 1] = '\0';
    if (fill_list(&enrolment, text_after(name, "log/"), &error))
        line->error = error;
    text_free(&enrolment.rows);
    text_free(&enrolment.encrypted);
}

static enum error_code write_lists(struct repository *repository, struct error *err)
{
    struct line_name *names;
    size_t count;
    enum error_code code = repository_list_lines(repository, &names, &count, err);

    for (size_t i = 0; code == ERR_OK && i < count; i++) {
        struct path folder = path_in_line(names[i], "");
        struct enrolment line = {.repository = repository, .folder = folder.text};

        code = storage_list(&repository->storage, folder.text, 2, see_folder, &line, err);
        if (line.error.code)
            code = error_set(err, line.error.code, "%s", line.error.text);
    }
    free(names);
    return code;
}

enum error_code repository_demand_signatures(struct repository *repository, bool lists_present,
                                             struct error *err)
{
    if (!repository->signed_only && lists_present)
        TRY(write_lists(repository, err));
    return repository_mark_signed_only(repository, err);
}
