/* What setup has replaced, below SETUP_UNDO_LOG: a list with one line for each thing, and the old files. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/plan.h"
#include "common/base/io.h"

#define LIST SETUP_UNDO_LOG "/list"

/* "/etc/my.cnf" is kept as "etc%my.cnf". */
static void copy_path(const char *path, char *out, size_t size)
{
    int used = snprintf(out, size, SETUP_UNDO_LOG "/");

    snprintf(out + used, size - (size_t)used, "%s", path[0] == '/' ? path + 1 : path);
    for (char *at = out + used; *at; at++)
        if (*at == '/')
            *at = '%';
}

static bool is_listed(const char *what)
{
    struct text list = {0};
    size_t length = strlen(what);
    bool found = false;

    if (file_read(LIST, &list, NULL) == ERR_OK)
        for (const char *line = list.data; line && *line && !found; line += strcspn(line, "\n") + 1)
            found = strncmp(line, what, length) == 0 && line[length] == '\n';
    text_free(&list);
    return found;
}

static enum error_code add_line(const char *line, struct error *err)
{
    int fd = open(LIST, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    bool done = fd >= 0 && write(fd, line, strlen(line)) == (ssize_t)strlen(line) && fsync(fd) == 0;

    io_close(&fd);
    return done ? ERR_OK : error_set(err, ERR_IO, "%s cannot be written: %s", LIST, strerror(errno));
}

static enum error_code make_log_folder(struct error *err)
{
    if (!file_make_folder(SETUP_UNDO_LOG, 0700, NULL))
        return error_set(err, ERR_IO, "%s cannot be created: %s", SETUP_UNDO_LOG, strerror(errno));
    return ERR_OK;
}

/* Owner and mode, too: it may hold secrets. */
static enum error_code copy_file(const char *from, uid_t named_by, const char *to, struct error *err)
{
    struct text content = {0};
    struct foreign_place place;
    enum error_code code;

    TRY(foreign_enter(from, named_by, true, &place, err));
    code = foreign_read_place(&place, &content, err);
    foreign_leave(&place);
    if (code == ERR_OK)
        code = file_replace(
            to,
            &(struct file_order){.data = content.data,
                                 .size = content.size,
                                 .mode = place.facts.st_mode & 0777,
                                 .owner = &(struct file_owner){place.facts.st_uid, place.facts.st_gid}},
            err);
    text_free(&content);
    return code;
}

enum error_code undo_log_file(const char *path, uid_t named_by, struct error *err)
{
    char made[SETUP_PATH_BYTES + 16], kept[SETUP_PATH_BYTES + 16], target[2 * SETUP_PATH_BYTES];
    bool there = access(path, F_OK) == 0;
    enum error_code code = make_log_folder(err);

    snprintf(made, sizeof made, "made %s", path);
    snprintf(kept, sizeof kept, "kept %s", path);
    if (code != ERR_OK || is_listed(made) || is_listed(kept))
        return code;
    copy_path(path, target, sizeof target);
    if (there)
        code = copy_file(path, named_by, target, err);
    strcat(there ? kept : made, "\n");
    return code == ERR_OK ? add_line(there ? kept : made, err) : code;
}

bool undo_log_made(const char *path)
{
    char made[SETUP_PATH_BYTES + 16];

    snprintf(made, sizeof made, "made %s", path);
    return is_listed(made);
}

enum error_code undo_log_unit(const char *unit, struct error *err)
{
    char line[SETUP_PATH_BYTES + 16];
    enum error_code code = make_log_folder(err);

    snprintf(line, sizeof line, "unit %s", unit);
    if (code != ERR_OK || is_listed(line))
        return code;
    strcat(line, "\n");
    return add_line(line, err);
}

static enum error_code visit_line(const struct undo_log_visitor *visitor, char *line, struct error *err)
{
    char from[2 * SETUP_PATH_BYTES];

    if (strncmp(line, "unit ", 5) == 0)
        return visitor->unit(visitor->context, line + 5, err);
    if (strncmp(line, "made ", 5) == 0)
        return visitor->file(visitor->context, line + 5, NULL, err);
    if (strncmp(line, "kept ", 5) != 0)
        return ERR_OK;
    copy_path(line + 5, from, sizeof from);
    return visitor->file(visitor->context, line + 5, from, err);
}

enum error_code undo_log_visit(const struct undo_log_visitor *visitor, struct error *err)
{
    struct text list = {0};
    enum error_code code = ERR_OK;

    if (access(LIST, F_OK) == 0)
        code = file_read(LIST, &list, err);
    while (code == ERR_OK && list.size > 0) {
        char *line;
        if (list.data[list.size - 1] == '\n')
            list.data[--list.size] = '\0';
        line = strrchr(list.data, '\n');
        line = line ? line + 1 : list.data;
        code = visit_line(visitor, line, err);
        *line = '\0';
        list.size = (size_t)(line - list.data);
    }
    text_free(&list);
    return code;
}

static enum error_code forget_file(void *context, const char *path, const char *from, struct error *err)
{
    (void)context, (void)path, (void)err;
    if (from)
        unlink(from);
    return ERR_OK;
}

static enum error_code forget_unit(void *context, const char *unit, struct error *err)
{
    (void)context, (void)unit, (void)err;
    return ERR_OK;
}

void undo_log_forget(void)
{
    const struct undo_log_visitor visitor = {forget_file, forget_unit, NULL};

    undo_log_visit(&visitor, NULL);
    unlink(LIST);
    rmdir(SETUP_UNDO_LOG);
}
