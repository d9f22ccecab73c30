#include "backup/restore/kept.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/restore/links.h"
#include "backup/restore/restore.h"
#include "common/base/foreign.h"
#include "common/base/io.h"
#include "common/base/note.h"

#define BESIDE ".mha4rdb-kept" /* after the data directory's name */
#define RECORD ".note"
#define KEY ".key" /* the file that kept_commit has taken, until the record says so */

static const char *const stages[] = {"void", "whole", "lent", "given"};
static const struct field fields[] = {FIELD(struct kept, number, U64),
                                      FIELD_OF_ENUM(struct kept, stage, stages),
                                      FIELD(struct kept, pending, BOOL),
                                      FIELD(struct kept, usable, BOOL),
                                      FIELD(struct kept, line, UNSIGNED),
                                      FIELD(struct kept, time_us, U64),
                                      FIELD(struct kept, bytes, U64),
                                      FIELD_OF_CHARS(struct kept, position),
                                      FIELD_OF_CHARS(struct kept, server_version),
                                      FIELD_OF_CHARS(struct kept, detail),
                                      FIELD_END};

/* For a child of the server's user. The shelf is in shared memory. */
struct kept_job {
    struct shelf *shelf;
    struct kept *kept;
    const struct position *ends;
    size_t end_count;
};

static const struct local_kind *kind_of(const struct shelf *shelf)
{
    return shelf->swap->command->kind->local;
}

static struct kept_path file_of(const struct shelf *shelf, uint64_t number, const char *ending)
{
    struct kept_path path;

    snprintf(path.text, sizeof path.text, "%s/%" PRIu64 "%s", shelf->root, number, ending);
    return path;
}

struct kept_path kept_path(const struct shelf *shelf, const struct kept *kept)
{
    return file_of(shelf, kept->number, "");
}

static struct kept_path in_datadir(const struct shelf *shelf, const char *between, const char *name)
{
    struct kept_path path;

    snprintf(path.text, sizeof path.text, "%s%s%s", shelf->swap->places.datadir, between, name);
    return path;
}

static bool is_away(const struct kept *kept)
{
    return kept->stage == KEPT_LENT || kept->stage == KEPT_GIVEN;
}

static enum error_code file_error(const char *verb, const char *path, struct error *err)
{
    return error_set(err, ERR_IO, "cannot %s %s: %s", verb, path, strerror(errno));
}

/* ---- as the server's user ---- */

struct tree {
    struct kept_path path;
    char apart[64];
    struct links_order order;
};

static const struct links_order *tree_of(const struct kept_job *job, struct tree *tree)
{
    const struct local_kind *kind = kind_of(job->shelf);

    tree->path = kept_path(job->shelf, job->kept);
    snprintf(tree->apart, sizeof tree->apart, "/%s/%" PRIu64, kind->shelf, job->kept->number);
    tree->order = (struct links_order){kind, job->shelf->swap->places.datadir, tree->path.text, tree->apart};
    return &tree->order;
}

static enum error_code write_record(void *context, struct error *err)
{
    const struct kept_job *job = context;
    struct kept_path path = file_of(job->shelf, job->kept->number, RECORD),
                     key = file_of(job->shelf, job->kept->number, KEY);
    struct text text = {0};
    bool written;

    fields_write(&text, "", fields, job->kept);
    written = !text.failed && note_write_public(path.text, text.data);
    text_free(&text);
    if (!written)
        return file_error("write", path.text, err);
    if (!file_remove(key.text))
        return file_error("remove", key.text, err);
    return ERR_OK;
}

static enum error_code remove_tree(void *context, struct error *err)
{
    struct tree tree;

    return links_remove(tree_of(context, &tree), err);
}

static enum error_code remove_kept_data(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct kept_path record = file_of(job->shelf, job->kept->number, RECORD);

    if (job->kept->stage != KEPT_VOID) {
        job->kept->stage = KEPT_VOID;
        write_record(job, NULL); /* the disk may be full, which is why it is removed */
    }
    TRY(remove_tree(job, err));
    if (unlink(record.text) != 0 && errno != ENOENT)
        return file_error("remove", record.text, err);
    unlink(file_of(job->shelf, job->kept->number, RECORD ".new").text);
    memset(job->kept, 0, sizeof *job->kept);
    return ERR_OK;
}

static enum error_code tidy_kept_data(struct kept_job *job, struct error *err)
{
    struct kept *kept = job->kept;
    bool committed = access(file_of(job->shelf, kept->number, KEY).text, F_OK) == 0;

    if (committed)
        kept->stage = KEPT_WHOLE;
    /* The agent removes its note when the cluster adopts the data. */
    if (kept->stage == KEPT_VOID || (kept->stage == KEPT_GIVEN && !job->shelf->unfinished))
        return remove_kept_data(job, err);
    if (!job->shelf->unfinished && (kept->pending || kept->stage == KEPT_LENT)) {
        kept->pending = false;
        kept->stage = KEPT_WHOLE;
        return write_record(job, err);
    }
    return committed ? write_record(job, err) : ERR_OK;
}

/* What has no record that we understand is left alone. */
static bool read_record(const struct shelf *shelf, const char *name, struct kept *out)
{
    static char text[4 * sizeof *out];
    char *ending;
    uint64_t number = strtoull(name, &ending, 10);
    struct words words;

    if (!number || strcmp(ending, RECORD) != 0)
        return false;
    note_read(file_of(shelf, number, RECORD).text, text, sizeof text);
    if (words_read(&words, text))
        fields_read(&words, "", fields, out);
    if (out->number != number || out->stage > KEPT_GIVEN ||
        (out->stage == KEPT_VOID && words_find(&words, "stage")))
        memset(out, 0, sizeof *out);
    words_free(&words);
    return out->number != 0;
}

/* It is there only while it holds something. */
static void remove_inside_if_empty(const struct shelf *shelf)
{
    struct kept_path path = in_datadir(shelf, "/", kind_of(shelf)->shelf);

    while (strlen(path.text) > strlen(shelf->swap->places.datadir) &&
           (rmdir(path.text) == 0 || errno == ENOENT))
        *strrchr(path.text, '/') = '\0';
}

static enum error_code remove_empty(void *context, struct error *err)
{
    (void)err;
    remove_inside_if_empty(((const struct kept_job *)context)->shelf);
    return ERR_OK;
}

static enum error_code read_shelf(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct shelf *shelf = job->shelf;
    struct kept_path inside = in_datadir(shelf, "/", kind_of(shelf)->shelf);
    enum error_code code = ERR_OK;
    const struct dirent *entry;
    DIR *folder;

    remove_inside_if_empty(shelf);
    snprintf(shelf->root, sizeof shelf->root, "%.*s", (int)sizeof shelf->root - 1,
             access(inside.text, F_OK) == 0 ? inside.text : in_datadir(shelf, "", BESIDE).text);
    if (!(folder = opendir(shelf->root)))
        return errno == ENOENT ? ERR_OK : file_error("read", shelf->root, err);
    job->kept = shelf->list;
    while (code == ERR_OK && job->kept < shelf->list + RESTORE_KEPT_MAX && (entry = readdir(folder)))
        if (read_record(shelf, entry->d_name, job->kept) && (code = tidy_kept_data(job, err)) == ERR_OK)
            job->kept += job->kept->number != 0;
    closedir(folder);
    return code;
}

static enum error_code try_link(void *context, struct error *err)
{
    const struct shelf *shelf = ((const struct kept_job *)context)->shelf;
    struct kept_path key = in_datadir(shelf, "/", kind_of(shelf)->key), trial = file_of(shelf, 0, KEY);

    unlink(trial.text);
    if (!file_make_folders(shelf->root, 0700) || link(key.text, trial.text) != 0 || unlink(trial.text) != 0)
        return file_error("make hard links in", shelf->root, err);
    return ERR_OK;
}

static enum error_code link_tree(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct tree tree;

    TRY(write_record(job, err));
    TRY(remove_tree(job, err));
    return links_keep(tree_of(job, &tree), &job->kept->bytes, err);
}

static enum error_code run_server(const struct kept_job *job, bool revives, struct error *err)
{
    static struct manifest manifest;
    const struct local_kind *kind = kind_of(job->shelf);
    struct kept_path path = kept_path(job->shelf, job->kept);
    struct restore_order order = {.settings = &job->shelf->swap->command->settings,
                                  .manifest = &manifest,
                                  .directory = path.text,
                                  .in_place = true,
                                  .ends = job->ends,
                                  .end_count = job->end_count};
    struct text advice = {0};
    enum error_code code;

    strcpy(manifest.server_version, job->kept->server_version);
    strcpy(manifest.detail, job->kept->detail);
    if (!position_parse(job->kept->position, &order.until))
        order.until = (struct position){0};
    umask(077);
    code = revives ? kind->revive(&order, job->kept->usable, &advice, err) : kind->prove(&order, err);
    if (code == ERR_OK && advice.data)
        fputs(advice.data, stdout);
    text_free(&advice);
    job->kept->usable = job->kept->usable || code == ERR_OK;
    return code;
}

static enum error_code prove_kept_data(void *context, struct error *err)
{
    return run_server(context, false, err);
}

static enum error_code commit_kept_data(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct kept_path key = in_datadir(job->shelf, "/", kind_of(job->shelf)->key),
                     taken = file_of(job->shelf, job->kept->number, KEY);

    TRY(write_record(job, err));
    if (rename(key.text, taken.text) != 0)
        return file_error("move", key.text, err);
    job->kept->stage = KEPT_WHOLE;
    if (!file_sync_folder_of(taken.text) || !file_sync_folder_of(key.text))
        return file_error("sync", taken.text, err);
    return write_record(job, err);
}

static enum error_code stage_kept_data(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct tree tree;

    TRY(run_server(job, true, err));
    TRY(write_record(job, err));
    return links_stage(tree_of(job, &tree), err);
}

static enum error_code disown_kept_data(void *context, struct error *err)
{
    struct kept_job *job = context;
    struct kept_path key = in_datadir(job->shelf, "/", kind_of(job->shelf)->key);

    if (!file_remove(key.text))
        return file_error("remove", key.text, err);
    job->kept->stage = KEPT_WHOLE;
    return write_record(job, err);
}

/* ---- as root ---- */

static enum error_code tell_agent(const struct shelf *shelf, struct error *err)
{
    struct text text = {0};
    enum error_code code;

    for (const struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++) {
        if (kept->stage == KEPT_VOID)
            continue;
        text_add(&text,
                 "number=%" PRIu64 " bytes=%" PRIu64 " time_us=%" PRIu64 " line=%u%s%s path=", kept->number,
                 kept->bytes, kept->time_us, kept->line, kept->usable ? " usable" : "",
                 is_away(kept) ? " in_place" : "");
        text_add_value(&text, kept_path(shelf, kept).text);
        text_add(&text, "\n");
    }
    code = text.failed ? error_set(err, ERR_NO_MEMORY, "no memory")
                       : swap_write_note(shelf->swap, RESTORE_KEPT_FILE, text.data ?: "", err);
    text_free(&text);
    return code;
}

static enum error_code run_as_server(struct shelf *shelf, struct kept *kept, command_work *work,
                                     struct error *err)
{
    return restore_as_server(shelf->swap->command, work, &(struct kept_job){.shelf = shelf, .kept = kept},
                             err);
}

/* Updates the agent's note even after an error, since the change may have been made by then. */
static enum error_code change_kept_data(struct shelf *shelf, struct kept *kept, command_work *work,
                                        struct error *err)
{
    enum error_code code = run_as_server(shelf, kept, work, err);
    struct error later;

    return tell_agent(shelf, code == ERR_OK ? err : &later) == ERR_OK ? code : err->code;
}

enum error_code shelf_open(const struct swap *swap, struct shelf **out, struct error *err)
{
    struct shelf *shelf =
        mmap(NULL, sizeof *shelf, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    *out = shelf == MAP_FAILED ? NULL : shelf;
    if (!*out)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    shelf->swap = swap;
    shelf->unfinished = swap_has_note(swap, RESTORE_NOTE_FILE);
    TRY(run_as_server(shelf, NULL, read_shelf, err));
    return tell_agent(shelf, err);
}

void shelf_close(struct shelf *shelf)
{
    struct error ignored;

    if (!shelf)
        return;
    task_clean_up();
    run_as_server(shelf, NULL, remove_empty, &ignored);
    restore_remove_if_empty(in_datadir(shelf, "", BESIDE).text);
    munmap(shelf, sizeof *shelf);
}

bool shelf_has_data_directory(const struct shelf *shelf)
{
    return access(in_datadir(shelf, "/", kind_of(shelf)->key).text, F_OK) == 0;
}

bool shelf_lacks_data(struct shelf *shelf)
{
    return shelf_has_data_directory(shelf) && !shelf_find_pending(shelf) && !shelf_find_away(shelf);
}

/* The server's user may be unable to write beside its data directory. */
static bool make_beside(const struct shelf *shelf)
{
    struct command_user user;
    struct file_owner owner;
    struct error ignored;
    int fd = -1;
    bool made = restore_find_server_user(shelf->swap->command, &user, &ignored) == ERR_OK &&
                foreign_find_owner(shelf->swap->places.datadir, &owner) && owner.uid == user.uid &&
                foreign_give_folder(shelf->root, 0, owner, &fd, NULL) == ERR_OK;

    io_close(&fd);
    return made;
}

static struct kept *find_free(struct shelf *shelf)
{
    for (struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++)
        if (!kept->number)
            return kept;
    return NULL;
}

enum error_code shelf_prepare(struct shelf *shelf, struct error *err)
{
    struct kept_path beside = in_datadir(shelf, "", BESIDE);

    TRY(swap_check_sharing(shelf->swap, err));
    if (!find_free(shelf))
        return error_set(err, ERR_REFUSED,
                         "this host keeps %u old data directories, which is the most; remove one with mhactl "
                         "backup release",
                         RESTORE_KEPT_MAX);
    restore_remove_if_empty(beside.text);
    if (access(shelf->root, F_OK) == 0)
        return run_as_server(shelf, NULL, try_link, err);
    if (!kind_of(shelf)->confined && make_beside(shelf) &&
        run_as_server(shelf, NULL, try_link, err) == ERR_OK)
        return ERR_OK;
    restore_remove_if_empty(beside.text);
    snprintf(shelf->root, sizeof shelf->root, "%.*s", (int)sizeof shelf->root - 1,
             in_datadir(shelf, "/", kind_of(shelf)->shelf).text);
    return run_as_server(shelf, NULL, try_link, err);
}

static uint64_t number_in(const char *text)
{
    char *rest;
    uint64_t number = strtoull(text, &rest, 10);

    return rest[0] ? 0 : number;
}

struct kept *shelf_find(struct shelf *shelf, const char *name)
{
    uint64_t number = number_in(name + (strstr(name, KEPT_PREFIX) == name ? strlen(KEPT_PREFIX) : 0));

    for (struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++)
        if (number && kept->number == number)
            return kept;
    return NULL;
}

struct kept *shelf_find_line(struct shelf *shelf, const char *line)
{
    for (struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++)
        if (kept->line && kept->line == number_in(line))
            return kept;
    return NULL;
}

struct kept *shelf_find_pending(struct shelf *shelf)
{
    for (struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++)
        if (kept->pending && kept->stage == KEPT_WHOLE)
            return kept;
    return NULL;
}

struct kept *shelf_find_away(struct shelf *shelf)
{
    for (struct kept *kept = shelf->list; kept < shelf->list + RESTORE_KEPT_MAX; kept++)
        if (is_away(kept))
            return kept;
    return NULL;
}

struct kept *shelf_add(struct shelf *shelf, uint64_t number)
{
    struct kept *kept = find_free(shelf);

    /* The host may have been in another cluster before. */
    while (access(file_of(shelf, number, RECORD).text, F_OK) == 0 ||
           access(file_of(shelf, number, "").text, F_OK) == 0)
        number++;
    kept->number = number;
    return kept;
}

enum error_code kept_link(struct shelf *shelf, struct kept *kept, struct error *err)
{
    task_phase("keeping the present data", 0);
    kept->usable = false;
    return run_as_server(shelf, kept, link_tree, err);
}

enum error_code kept_prove(struct shelf *shelf, struct kept *kept, struct error *err)
{
    task_phase("trying a server on the kept data", 0);
    return run_as_server(shelf, kept, prove_kept_data, err);
}

enum error_code kept_commit(struct shelf *shelf, struct kept *kept, struct error *err)
{
    return change_kept_data(shelf, kept, commit_kept_data, err);
}

enum error_code kept_stage(struct shelf *shelf, struct kept *kept, const struct position *ends,
                           size_t end_count, struct error *err)
{
    task_phase("preparing the kept data", 0);
    TRY(restore_remove(shelf->swap->command, shelf->swap->staged, err)); /* an interrupted restore's */
    return restore_as_server(shelf->swap->command, stage_kept_data,
                             &(struct kept_job){shelf, kept, ends, end_count}, err);
}

enum error_code kept_lend(struct shelf *shelf, struct kept *kept, struct error *err)
{
    kept->stage = KEPT_LENT;
    return kept_save(shelf, kept, err);
}

enum error_code kept_give(struct shelf *shelf, struct kept *kept, struct error *err)
{
    kept->stage = KEPT_GIVEN;
    TRY(run_as_server(shelf, kept, write_record, err));
    return run_as_server(shelf, kept, remove_tree, err);
}

enum error_code kept_take_back(struct shelf *shelf, struct kept *kept, struct error *err)
{
    if (kept->stage == KEPT_LENT)
        return change_kept_data(shelf, kept, disown_kept_data, err);
    TRY(kept_link(shelf, kept, err));
    kept_prove(shelf, kept, err); /* there is no better copy, whatever that shows */
    TRY(task_check(err));
    return kept_commit(shelf, kept, err);
}

enum error_code kept_save(struct shelf *shelf, struct kept *kept, struct error *err)
{
    return change_kept_data(shelf, kept, write_record, err);
}

enum error_code kept_remove(struct shelf *shelf, struct kept *kept, struct error *err)
{
    return change_kept_data(shelf, kept, remove_kept_data, err);
}
