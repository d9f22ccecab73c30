#include "jobs/desk/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/status/json.h"
#include "common/status/status.h"
#include "jobs/queue/memory.h"

#define LINE_BEGINS "{\"number\":"
#define TAIL_BYTES (128 * 1024) /* more than two lines */

static void name_old(const struct audit_file *file, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s.1", file->path);
}

/* A line that a crash has cut short is removed. 0: there is none. */
static uint64_t last_number_in(const char *path)
{
    char *tail = memory_or_exit(calloc(1, TAIL_BYTES + 1)), *end, *line;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    off_t from = MAX(lseek(fd, 0, SEEK_END) - TAIL_BYTES, 0);
    ssize_t size = pread(fd, tail, TAIL_BYTES, from);
    uint64_t number = 0;

    end = size > 0 ? memrchr(tail, '\n', (size_t)size) : NULL;
    if (size > 0 && end != tail + size - 1 && ftruncate(fd, from + (end ? end + 1 - tail : 0)) != 0)
        log_warning("%s ends in the middle of a line: %s", path, strerror(errno));
    line = end ? memrchr(tail, '\n', (size_t)(end - tail)) : NULL;
    line = line ? line + 1 : tail;
    if (end && strncmp(line, LINE_BEGINS, strlen(LINE_BEGINS)) == 0)
        number = strtoull(line + strlen(LINE_BEGINS), NULL, 10);
    io_close(&fd);
    free(tail);
    return number;
}

void audit_file_open(struct audit_file *file, const char *directory)
{
    char old[PATH_MAX];

    snprintf(file->path, sizeof file->path, "%s/audit.jsonl", directory);
    name_old(file, old);
    file->last_number = last_number_in(file->path) ?: last_number_in(old);
}

static void add_text(json_t *line, const char *key, const char *text)
{
    if (text[0])
        json_object_set_new(line, key, text_to_json(text));
}

static void add_time(json_t *line, const char *key, uint64_t at_ms)
{
    char text[STATUS_TIME_BYTES];

    status_wall_time(at_ms * 1000, text);
    add_text(line, key, text);
}

static json_t *to_json(const Mha__JobInfo *result)
{
    const Mha__JobOrder *order = result->order;
    json_t *line = json_pack("{s:I s:I s:i}", "number", (json_int_t)result->number, "job",
                             (json_int_t)result->id, "failures", (int)result->failures);

    add_text(line, "state", result->state);
    add_text(line, "verb", order->verb);
    if (order->n_args)
        json_object_set_new(line, "args", json_array());
    for (size_t i = 0; i < order->n_args; i++)
        json_array_append_new(json_object_get(line, "args"), text_to_json(order->args[i]));
    add_text(line, "tube", order->tube);
    add_text(line, "key", order->key);
    add_text(line, "by", result->by);
    add_text(line, "schedule", result->schedule);
    add_time(line, "scheduled_for", result->instant_ms);
    add_time(line, "created", result->created_ms);
    add_time(line, "started", result->started_ms);
    add_time(line, "ended", result->ended_ms);
    add_text(line, "host", result->host);
    if (result->exit_status >= 0)
        json_object_set_new(line, "exit_status", json_integer(result->exit_status));
    add_text(line, "outcome", result->outcome);
    add_text(line, "output", result->output);
    return line;
}

/* Opened for each line, so that it can be moved away at any time. Returns an errno. */
static int append_line(const struct audit_file *file, const char *line, size_t size, uint64_t bytes_max)
{
    int fd = open(file->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640), cause = errno;
    off_t end = lseek(fd, 0, SEEK_END);
    char old[PATH_MAX];
    ssize_t written;

    if (fd < 0)
        return cause;
    written = write(fd, line, size);
    cause = written < 0 ? errno : (size_t)written < size ? ENOSPC : 0;
    if (cause && ftruncate(fd, end) != 0)
        cause = errno;
    close(fd);
    name_old(file, old);
    if ((uint64_t)end >= bytes_max)
        rename(file->path, old);
    return cause;
}

void audit_file_add(struct audit_file *file, const Mha__JobInfo *result, struct group_room room)
{
    json_auto_t *json = result->number > file->last_number ? memory_or_exit(to_json(result)) : NULL;
    char *line = json ? memory_or_exit(json_dumps(json, JSON_COMPACT)) : NULL;
    size_t size;
    int cause;

    if (!line)
        return;
    size = strlen(line);
    line[size] = '\n';
    cause = room.free_bytes < room.least_bytes
                ? ENOSPC
                : append_line(file, line, size + 1, MIN(AUDIT_BYTES_MAX, room.disk_bytes / 40));
    free(line);
    if (!cause) {
        file->trouble[0] = '\0';
    } else if (!file->trouble[0]) {
        snprintf(file->trouble, sizeof file->trouble, "results cannot be written to %s: %s", file->path,
                 strerror(cause));
        log_warning("%s", file->trouble);
    }
}
