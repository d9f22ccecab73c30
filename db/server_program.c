#include "db/server_program.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/program_path.h"
#include "common/base/run.h"

#define TIMEOUT_S 5
#define POLL_MS 20
#define PRINTED_BYTES_MAX (1u << 20)

static bool read_command_line(pid_t pid, struct server_program *out)
{
    ssize_t size;
    size_t at = 0, count = 0;
    int fd;

    fd = open(SPRINTF("/proc/%d/cmdline", (int)pid), O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    size = read(fd, out->line, sizeof out->line - 1);
    close(fd);
    while (size > 0 && count < SERVER_ARGUMENTS_MAX && (at += strlen(out->line + at) + 1) < (size_t)size)
        out->arguments[count++] = out->line + at;
    return size > 0;
}

static bool is_one_of(const char *path, const char *const *names)
{
    while (*names && strcmp(strrchr(path, '/') + 1, *names) != 0)
        names++;
    return *names != NULL;
}

/* The file and every folder above it. */
static bool is_trusted(const char *file, struct error *err)
{
    char path[PATH_MAX], *slash;
    struct stat found;

    snprintf(path, sizeof path, "%s", file);
    for (; (slash = strrchr(path, '/')); *slash = '\0')
        if (lstat(path, &found) != 0 || (found.st_uid != 0 && found.st_uid != geteuid()) ||
            ((found.st_mode & 022) && !(S_ISDIR(found.st_mode) && (found.st_mode & S_ISVTX)))) {
            error_set(err, ERR_REFUSED,
                      "not running the server's program, as another user could change %.300s", path);
            return false;
        }
    return true;
}

bool server_program_find(pid_t pid, const char *const *names, struct server_program *out, struct error *err)
{
    char path[PATH_MAX];
    struct stat found;

    memset(out, 0, sizeof *out);
    if (!read_command_line(pid, out)) {
        error_set(err, ERR_IO, "/proc/%d/cmdline cannot be read", (int)pid);
        return false;
    }
    if (!program_path_find(NULL, out->line, path) || !realpath(path, out->path) ||
        stat(out->path, &found) != 0) {
        error_set(err, ERR_IO, "the agent's user cannot find the server's program %.300s", out->line);
        return false;
    }
    if (!is_one_of(out->path, names)) {
        error_set(err, ERR_REFUSED, "not running the server's program %.300s, as its name is unknown",
                  out->path);
        return false;
    }
    if (!is_trusted(out->path, err))
        return false;
    out->changed_s = (uint64_t)found.st_ctime;
    return true;
}

/* CLOCK_BOOTTIME, rounded up; 0: not known. Field 22 of proc_pid_stat(5), whose field 2 may hold anything. */
static uint64_t started_us(pid_t pid)
{
    char text[1024];
    const char *field;

    file_read_small(SPRINTF("/proc/%d/stat", (int)pid), text, sizeof text);
    field = strrchr(text, ')');
    for (int i = 2; field && i < 22; i++)
        field = strchr(field + 1, ' ');
    return field ? (strtoull(field, NULL, 10) + 1) * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK) : 0;
}

bool server_program_replaced(pid_t pid, char path[PATH_MAX])
{
    struct server_program program = {0};
    struct stat installed, running;
    uint64_t began_us = started_us(pid), wall_us = clock_wall_us(), changed_us;

    if (!began_us || !read_command_line(pid, &program) || !program_path_find(NULL, program.line, path) ||
        stat(path, &installed) != 0)
        return false;
    if (stat(SPRINTF("/proc/%d/exe", (int)pid), &running) == 0)
        return running.st_ino != installed.st_ino;
    /* Not its mtime, which a package sets to the day of its build. */
    changed_us = (uint64_t)installed.st_ctim.tv_sec * 1000000 + (uint64_t)installed.st_ctim.tv_nsec / 1000;
    return changed_us <= wall_us && began_us + (wall_us - changed_us) < clock_now_us();
}

bool server_program_run(const char *const *argv, int third, bool with_output, struct adapter_call *call,
                        struct text *printed, bool *well, struct error *err)
{
    const struct run_order order = {.argv = argv,
                                    .env = ARGV("HOME=/nonexistent"),
                                    .in = RUN_NULL,
                                    .out = with_output ? RUN_KEPT : RUN_NULL,
                                    .err = RUN_KEPT,
                                    .third = third,
                                    .timeout_ms = TIMEOUT_S * 1000};
    struct run run;
    bool ran = false;

    if (run_start(&run, &order, err) != ERR_OK)
        return false;
    while (!run_poll(&run, POLL_MS) && atomic_load(&call->stop) == STOP_NONE)
        continue;
    *well = run.result.status == 0;
    text_clear(printed);
    if (run.child.pid || run.result.timed_out)
        error_set(err, ERR_TIMEOUT, "the server's program did not end within %u s", TIMEOUT_S);
    else if (!(ran = run_add_file(run.kept, PRINTED_BYTES_MAX, printed)))
        error_set(err, ERR_IO, "cannot store the output of the server's program");
    else if (!*well)
        error_set(err, ERR_REFUSED, "the server's program failed: %s", run.result.how);
    run_stop(&run);
    return ran;
}
