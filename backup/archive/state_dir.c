#include "backup/archive/state_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/file.h"
#include "common/base/note.h"
#include "common/base/text.h"

#define SPOOL_PIECE "spool.piece"
#define SPOOL_LABEL "spool.label" /* exists only while the piece is whole */
#define PATH_OF(settings, name) SPRINTF("%s/%s", (settings)->state_dir, name)

struct label {
    char identity[BACKUP_IDENTITY_BYTES];
    struct line_name line;
    struct piece_name piece;
};

static const struct field label_fields[] = {
    FIELD_OF_CHARS(struct label, identity),
    FIELD(struct label, line.number, UNSIGNED),
    FIELD(struct label, line.epoch, U64),
    FIELD(struct label, line.owner, UNSIGNED),
    FIELD(struct label, piece.number, U64),
    FIELD(struct label, piece.epoch, U64),
    FIELD(struct label, piece.previous_epoch, U64),
    FIELD(struct label, piece.time_us, U64),
    FIELD_END,
};

static enum error_code state_file_error(const struct backup_settings *settings, const char *name,
                                        struct error *err)
{
    return error_set(err, ERR_IO, "%s/%s: %s; see state_dir in %s", settings->state_dir, name,
                     strerror(errno), settings->path);
}

enum error_code state_dir_lock(const struct backup_settings *settings, const char *lock, struct error *err)
{
    enum error_code code;
    int fd;

    if (!file_make_folder(settings->host_dir, 0700, NULL) ||
        !file_make_folder(settings->state_dir, 0700, NULL))
        return state_file_error(settings, "", err);
    fd = open(PATH_OF(settings, lock), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return state_file_error(settings, lock, err);
    if (fcntl(fd, F_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0)
        return ERR_OK;
    code = errno == EAGAIN || errno == EACCES
               ? error_set(err, ERR_BUSY, "another mha4rdb-backup is using %s", settings->state_dir)
               : state_file_error(settings, lock, err);
    close(fd);
    return code;
}

pid_t state_dir_holder(const struct backup_settings *settings, const char *lock)
{
    struct flock found = {.l_type = F_WRLCK};
    int fd = open(PATH_OF(settings, lock), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0)
        return 0;
    if (fcntl(fd, F_GETLK, &found) != 0)
        found.l_type = F_UNLCK;
    close(fd);
    if (found.l_type == F_UNLCK)
        return 0;
    return found.l_pid > 0 ? found.l_pid : HOLDER_UNSEEN;
}

enum error_code state_dir_scratch(const struct backup_settings *settings, int *fd, struct error *err)
{
    *fd = file_open_scratch(settings->state_dir);
    return *fd < 0 ? state_file_error(settings, "", err) : ERR_OK;
}

static void spool_clear(const struct backup_settings *settings)
{
    unlink(PATH_OF(settings, SPOOL_LABEL));
    unlink(PATH_OF(settings, SPOOL_PIECE));
}

/* Nothing is synced, which would compete with commits: a crash of the host ends the epoch. */
enum error_code spool_fill(const struct backup_settings *settings, struct repository *repository,
                           struct line_name line, const struct piece_name *name,
                           const struct piece_head *head, int plain, struct error *err)
{
    struct label label = {.line = line, .piece = *name};
    struct text text = {0};
    enum error_code code;
    int packed;

    task_phase("packing a piece", 0);
    spool_clear(settings);
    packed = open(PATH_OF(settings, SPOOL_PIECE), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (packed < 0)
        return state_file_error(settings, SPOOL_PIECE, err);
    code = repository_pack_piece(repository, line, name, head, plain, packed, err);
    close(packed);
    memcpy(label.identity, settings->identity, sizeof label.identity);
    fields_write(&text, "", label_fields, &label);
    if (code == ERR_OK && (text.failed || !note_write(PATH_OF(settings, SPOOL_LABEL), text.data)))
        code = state_file_error(settings, SPOOL_LABEL, err);
    text_free(&text);
    if (code != ERR_OK)
        spool_clear(settings);
    return code;
}

static enum error_code read_label(const struct backup_settings *settings, struct label *label,
                                  struct error *err)
{
    int fd = open(PATH_OF(settings, SPOOL_LABEL), O_RDONLY | O_CLOEXEC);
    enum error_code code = ERR_OK;
    struct words words = {0};
    char text[512] = "";

    if (fd < 0)
        return errno == ENOENT ? ERR_OK : state_file_error(settings, SPOOL_LABEL, err);
    if (read(fd, text, sizeof text - 1) < 0)
        code = state_file_error(settings, SPOOL_LABEL, err);
    else if (words_read(&words, text))
        fields_read(&words, "", label_fields, label);
    words_free(&words);
    close(fd);
    return code;
}

enum error_code spool_send(const struct backup_settings *settings, struct repository *repository,
                           uint64_t epoch, struct error *err)
{
    struct label label = {0};
    enum error_code code = read_label(settings, &label, err);

    if (code == ERR_OK && label.piece.epoch == epoch && strcmp(label.identity, settings->identity) == 0) {
        int packed = open(PATH_OF(settings, SPOOL_PIECE), O_RDONLY | O_CLOEXEC);

        if (packed < 0) {
            bool lost = errno == ENOENT;

            state_file_error(settings, SPOOL_PIECE, err);
            if (lost)
                spool_clear(settings);
            return ERR_IO;
        }
        task_phase("storing a piece in the repository", 0);
        code = repository_put_piece(repository, label.line, &label.piece, packed, err);
        close(packed);
    }
    if (code == ERR_OK)
        spool_clear(settings);
    return code;
}
