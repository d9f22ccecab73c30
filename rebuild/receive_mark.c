/* The point from which this node's old data do not count any more. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/file.h"
#include "common/base/note.h"
#include "rebuild/receive.h"

static void marker_path(const struct receive *receive, char *out, size_t size)
{
    snprintf(out, size, "%s/" REBUILD_CHILD_MARKER, receive->run->settings->data_dir);
}

enum error_code receive_mark(const struct receive *receive, struct error *err)
{
    char path[1024], text[512];

    marker_path(receive, path, sizeof path);
    snprintf(text, sizeof text,
             "A rebuild from %s began to replace this node's database and did not finish.\n"
             "The data may be incomplete. The agent does not use it; the next rebuild starts from the "
             "beginning.\n",
             receive->restored.fd >= 0 ? "a backup" : receive->run->order.donor);
    if (!note_mark(path, text, 0600))
        return error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    return ERR_OK;
}

enum error_code receive_unmark(const struct receive *receive, struct error *err)
{
    char path[1024];

    marker_path(receive, path, sizeof path);
    if (!file_remove(path))
        return error_set(err, ERR_IO, "%s cannot be removed: %s", path, strerror(errno));
    return ERR_OK;
}

bool receive_is_marked(const struct receive *receive)
{
    char path[1024];

    marker_path(receive, path, sizeof path);
    return access(path, F_OK) == 0;
}

enum error_code receive_note_unchecked(const struct receive *receive, struct error *err)
{
    char path[1024];

    snprintf(path, sizeof path, "%s/" REBUILD_UNCHECKED_FILE, receive->run->settings->data_dir);
    if (receive->unchecked[0] ? note_write_public(path, receive->unchecked) : file_remove(path))
        return ERR_OK;
    return error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
}

enum error_code receive_recheck(struct receive *receive, struct error *err)
{
    struct position now;

    if (!receive->kind->is_connected(receive->own))
        return ERR_OK;
    TRY(receive->kind->position(receive->own, &now, err));
    if (!position_contains(&receive->mine, &now))
        return error_set(err, ERR_REFUSED,
                         "this server was written to while it was being saved, by an account that bypasses "
                         "read-only; stop those writes and try again");
    return ERR_OK;
}
