#include "backup/restore/unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/file_list.h"
#include "backup/repository/layers.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define SYNC_EVERY_PARTS 32
#define LARGE_BYTES (1 << 20)
#define NOTE_BYTES 256
#define ID_BYTES_MAX 64

/* ---- the note ---- */

struct note {
    char copy[COPY_NAME_BYTES];
    uint64_t began_us;
    char boot[ID_BYTES_MAX];
    size_t written, synced; /* parts; after a crash of the host only the second counts */
    uint64_t bytes;
};

static struct note new_note(const struct manifest *manifest)
{
    struct note note = {.began_us = manifest->began_us};

    strcpy(note.copy, manifest->name);
    if (!file_read_small("/proc/sys/kernel/random/boot_id", note.boot, sizeof note.boot))
        strcpy(note.boot, "-");
    note.boot[strcspn(note.boot, "\n")] = '\0';
    return note;
}

/* *note stays as it is, unless there is one for that copy. */
static enum unpacked read_note(int directory, struct note *note)
{
    int file = openat(directory, UNPACK_NOTE, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    char text[NOTE_BYTES + 1] = "";
    struct note found;
    bool readable = file >= 0 && read(file, text, NOTE_BYTES) >= 0;

    io_close(&file);
    if (!readable)
        return UNPACKED_NOTHING;
    if (sscanf(text, "%95s %" SCNu64 " %63s %zu %zu %" SCNu64, found.copy, &found.began_us, found.boot,
               &found.written, &found.synced, &found.bytes) != 6 ||
        strcmp(found.copy, note->copy) != 0 || found.began_us != note->began_us)
        return UNPACKED_OTHER_COPY;
    note->written = strcmp(found.boot, note->boot) == 0 && note->boot[1] ? found.written : found.synced;
    note->synced = found.synced;
    note->bytes = found.bytes;
    return UNPACKED_SOME;
}

enum unpacked unpack_look(int directory, const struct manifest *manifest, uint64_t *bytes)
{
    struct note note = new_note(manifest);
    enum unpacked found = read_note(directory, &note);

    if (bytes)
        *bytes = note.bytes;
    return found;
}

/* ---- the files ---- */

struct unpacking {
    const struct restore_order *order;
    const struct unpack_places *places;
    int directory, note_file;
    struct note note;
    struct text list;
    struct listed_file *files; /* by key; their paths point into `list` */
    size_t file_count;
    const struct listed_file *current;
    int current_file;
    bool cannot_write;
};

static enum error_code write_error(struct unpacking *work, const char *path, struct error *err)
{
    work->cannot_write = true;
    return error_set(err, ERR_IO, "cannot write the unpacked copy: %s: %s", path, strerror(errno));
}

/* One write of a fixed size, so that it is always whole. */
static enum error_code write_note(struct unpacking *work, struct error *err)
{
    const struct note *note = &work->note;
    const char *text = SPRINTF("%-*s\n", NOTE_BYTES - 1,
                               SPRINTF("%s %" PRIu64 " %s %zu %zu %" PRIu64, note->copy, note->began_us,
                                       note->boot, note->written, note->synced, note->bytes));

    return pwrite(work->note_file, text, NOTE_BYTES, 0) == NOTE_BYTES ? ERR_OK
                                                                      : write_error(work, UNPACK_NOTE, err);
}

static bool is_left_out(const char *const *patterns, const char *path)
{
    char *rest = SPRINTF("%s", path);

    for (const char *name; patterns && (name = strsep(&rest, "/"));)
        for (const char *const *pattern = patterns; *pattern; pattern++)
            if (fnmatch(*pattern, name, 0) == 0)
                return true;
    return false;
}

/* false: it is not wanted. */
static bool find_place(const struct unpacking *work, const struct listed_file *file, char out[SPRINTF_BYTES])
{
    const struct manifest *manifest = work->order->manifest;

    for (unsigned i = 0; i < manifest->stream_count; i++) {
        const char *rest = text_after(file->path, manifest->streams[i].name);

        if (rest && *rest == '/' && !is_left_out(work->places->left_out, rest))
            return text_print(out, "%s/%s%s", work->order->directory, work->places->folders[i] ?: ".", rest);
    }
    return false;
}

/* An xbstream does not list folders. What is in a file from an interrupted attempt stays. */
static enum error_code create_file(struct unpacking *work, const struct listed_file *file, char *path,
                                   struct error *err)
{
    bool is_folder = file->type == LISTED_FOLDER, made;
    mode_t mode = work->places->keeps_modes ? file->mode : is_folder ? 0700 : 0600;
    struct stat facts;
    int fd;

    /* Somebody has removed files since the last attempt, and a sparse one in their place would pass for data. */
    if (!is_folder && work->note.written &&
        (lstat(path, &facts) != 0 || (uint64_t)facts.st_size != file->size)) {
        work->note.written = work->note.synced = work->note.bytes = 0;
        TRY(write_note(work, err));
        if (fsync(work->note_file) != 0)
            return write_error(work, UNPACK_NOTE, err);
    }
    if (is_folder)
        return (mkdir(path, 0700) == 0 || errno == EEXIST) && chmod(path, mode | 0700) == 0
                   ? ERR_OK
                   : write_error(work, path, err);
    fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 && errno == ENOENT &&
        file_make_folders(SPRINTF("%.*s", (int)(strrchr(path, '/') - path), path), 0700))
        fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    made = fd >= 0 && ftruncate(fd, (off_t)file->size) == 0 && fchmod(fd, mode | 0600) == 0;
    io_close(&fd);
    return made ? ERR_OK : write_error(work, path, err);
}

static int by_key(const void *left, const void *right)
{
    return strcmp(((const struct listed_file *)left)->key.text,
                  ((const struct listed_file *)right)->key.text);
}

static enum error_code create_files(struct unpacking *work, struct error *err)
{
    size_t lines = 0;

    for (const char *at = work->list.data; *at; at = text_next_line(at))
        lines++;
    if (!(work->files = calloc(lines + 1, sizeof *work->files)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (char *rest = work->list.data; *rest;) {
        struct listed_file *file = &work->files[work->file_count];
        char path[SPRINTF_BYTES];

        task_advance(0);
        TRY(task_check(err));
        TRY(file_list_parse_line(&rest, file, err));
        if (!find_place(work, file, path))
            continue;
        TRY(create_file(work, file, path, err));
        work->file_count += file->type == LISTED_FILE;
    }
    qsort(work->files, work->file_count, sizeof *work->files, by_key);
    return ERR_OK;
}

/* An earlier layer can have files that are gone, and the ends of some that have shrunk. */
static enum error_code write_extent(void *context, const struct extent *extent, struct error *err)
{
    struct unpacking *work = context;
    const struct listed_file *file = bsearch(&(struct listed_file){.key = extent->key}, work->files,
                                             work->file_count, sizeof *file, by_key);
    size_t size =
        file && extent->offset < file->size ? (size_t)MIN(extent->size, file->size - extent->offset) : 0;
    char path[SPRINTF_BYTES];

    if (size && file != work->current && find_place(work, file, path)) {
        io_close(&work->current_file);
        work->current = file;
        if ((work->current_file = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC)) < 0)
            return write_error(work, path, err);
    }
    for (size_t done = 0; done < size;) {
        ssize_t put =
            pwrite(work->current_file, extent->data + done, size - done, (off_t)(extent->offset + done));

        if (put < 0 && errno != EINTR)
            return write_error(work, file->path, err);
        done += put > 0 ? (size_t)put : 0;
    }
    if (size >= LARGE_BYTES && !work->order->trial) /* the disk need not wait for the final sync */
        sync_file_range(work->current_file, (off_t)extent->offset, (off_t)size, SYNC_FILE_RANGE_WRITE);
    work->note.bytes += size;
    task_advance(size);
    return ERR_OK;
}

static enum error_code write_part(struct unpacking *work, struct feed *feed, struct error *err)
{
    int plain = -1;
    enum error_code code = feed_part(feed, work->note.written, &plain, err);

    if (code == ERR_OK)
        code = extents_read(plain, write_extent, work, err);
    io_close(&plain);
    TRY(code);
    if (++work->note.written >= work->note.synced + SYNC_EVERY_PARTS && restore_can_go_on(work->order)) {
        if (syncfs(work->directory) != 0)
            return write_error(work, work->order->directory, err);
        work->note.synced = work->note.written;
    }
    return write_note(work, err);
}

static enum error_code write_files(struct unpacking *work, struct feed *feed, struct error *err)
{
    const struct manifest *manifest = work->order->manifest;
    size_t parts = layers_count_parts(manifest);
    uint64_t bytes = manifest_bytes(manifest);
    enum error_code code;
    int list = -1;

    read_note(work->directory, &work->note);
    task_phase("unpacking the copy", bytes - MIN(bytes, work->note.bytes));
    work->note_file = openat(work->directory, UNPACK_NOTE, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    TRY(write_note(work, err));
    code = feed_files(feed, &list, err);
    if (code == ERR_OK && !file_read_open(list, &work->list))
        code = error_set(err, ERR_NO_MEMORY, "no memory for the copy's list of files");
    io_close(&list);
    TRY(code);
    TRY(create_files(work, err));
    if (work->note.written)
        printf("%zu of the copy's %zu parts are there from the last attempt.\n", work->note.written, parts);
    while (work->note.written < parts)
        TRY(write_part(work, feed, err));
    return ERR_OK;
}

enum error_code unpack_blocks(const struct restore_order *order, const struct unpack_places *places,
                              struct feed *feed, struct error *err)
{
    struct unpacking work = {.order = order,
                             .places = places,
                             .directory = open(order->top, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                             .note_file = -1,
                             .note = new_note(order->manifest),
                             .current_file = -1};
    enum error_code code =
        work.directory < 0 ? write_error(&work, order->directory, err) : write_files(&work, feed, err);

    /* A full disk must be freed. A note that outlived a crash would vouch for files that a server has changed. */
    if ((code == ERR_OK || work.cannot_write) && !file_remove(SPRINTF("%s/" UNPACK_NOTE, order->top)) &&
        code == ERR_OK)
        code = write_error(&work, UNPACK_NOTE, err);
    io_close(&work.current_file);
    io_close(&work.note_file);
    io_close(&work.directory);
    free(work.files);
    text_free(&work.list);
    return code;
}
