#include "galera/server_run.h"

#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/text.h"

#define ASK_TIMEOUT_MS 60000
#define PIPE_BYTES (1 << 20)
/* The SST scripts leave the server's process group, and outlive it. They are found by this variable. */
#define MARK "MHA4RDB_GALERA_DATADIR"

void extra_options_add(struct extra_options *extra, const char *format, ...)
{
    va_list arguments;

    assert(extra->count < SERVER_RUN_EXTRA_MAX);
    va_start(arguments, format);
    vsnprintf(extra->list[extra->count++], sizeof extra->list[0], format, arguments);
    va_end(arguments);
}

/* The launcher alone speaks to the service manager. The caller frees the list. */
static const char **child_environment(void)
{
    const char **list;
    size_t count = 0, kept = 0;

    while (environ[count])
        count++;
    list = calloc(count + 1, sizeof *list);
    for (size_t i = 0; list && i < count; i++)
        if (strncmp(environ[i], "NOTIFY_SOCKET=", 14) != 0)
            list[kept++] = environ[i];
    return list;
}

/* Runs the first `count` words of `command`, followed by `extra`. `order` says where its output goes. */
static enum error_code spawn_program(struct run *program, char *const *command, size_t count,
                                     const struct extra_options *extra, struct run_order order,
                                     struct error *err)
{
    const char **argv = calloc(count + extra->count + 1, sizeof *argv), **env = child_environment();
    enum error_code code;

    if (argv && env) {
        memcpy(argv, command, count * sizeof *argv);
        for (unsigned i = 0; i < extra->count; i++)
            argv[count + i] = extra->list[i];
        order.argv = argv;
        order.env = env;
        order.err = order.out;
        order.dies_with_parent = true;
        code = run_start(program, &order, err);
    } else {
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    }
    free(env);
    free(argv);
    return code;
}

/* ---- options ---- */

static enum error_code ask_program(char *const *command, size_t count, const struct extra_options *extra,
                                   struct text *printed, struct error *err)
{
    const struct run_order order = {.out = RUN_KEPT, .timeout_ms = ASK_TIMEOUT_MS};
    struct run program;
    enum error_code code = ERR_OK;

    TRY(spawn_program(&program, command, count, extra, order, err));
    run_finish(&program);
    text_clear(printed);
    text_add(printed, "\n");
    if (!run_add_file(program.kept, SIZE_MAX, printed))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    else if (program.result.status != 0)
        code = error_set(err, ERR_INVALID, "cannot read the server's options: %s %s: %.*s", command[0],
                         program.result.timed_out ? "did not end in time" : program.result.how,
                         (int)strcspn(printed->data + 1, "\n"), printed->data + 1);
    run_stop(&program);
    return code;
}

static void take_arguments(struct server_options *options, char *const *arguments)
{
    for (; *arguments; arguments++) {
        char joined[OPTION_BYTES];

        if (strncmp(*arguments, "-h", 2) == 0)
            snprintf(joined, sizeof joined, "--datadir%s%s", (*arguments)[2] ? "=" : "", *arguments + 2);
        else
            snprintf(joined, sizeof joined, "%s", *arguments);
        if (!strchr(joined, '=') && arguments[1] && arguments[1][0] != '-')
            text_append(joined, sizeof joined, "=%s", *++arguments);
        server_options_take(options, joined);
    }
}

enum error_code server_run_read_options(char *const *command, struct server_options *out, struct error *err)
{
    struct extra_options extra = {1, {"--print-defaults"}};
    struct text printed = {0};
    char host_name[256] = "";
    enum error_code code;
    size_t count = 1;

    memset(out, 0, sizeof *out);
    while (command[count] &&
           (strncmp(command[count], "--defaults-", 11) == 0 || strcmp(command[count], "--no-defaults") == 0))
        count++;
    code = ask_program(command, count, &extra, &printed, err);
    if (code == ERR_OK && !server_options_take_printed(out, printed.data))
        code = error_set(err, ERR_INVALID, "%s --print-defaults lists no options; name mariadbd itself",
                         command[0]);
    take_arguments(out, command + count);
    if (code == ERR_OK && (!out->datadir[0] || !out->socket[0])) {
        extra = (struct extra_options){4, {"--no-defaults", "--skip-grant-tables", "--verbose", "--help"}};
        code = ask_program(command, 1, &extra, &printed, err);
        if (code == ERR_OK)
            server_options_take_built_in(out, printed.data);
    }
    text_free(&printed);
    gethostname(host_name, sizeof host_name - 1);
    return code == ERR_OK ? server_options_complete(out, host_name, err) : code;
}

/* ---- leftovers ---- */

static bool has_variable(pid_t pid, const char *variable)
{
    char *entry = NULL;
    size_t room = 0;
    bool found = false;
    FILE *file;

    file = fopen(SPRINTF("/proc/%d/environ", (int)pid), "re");
    if (!file)
        return false;
    while (!found && getdelim(&entry, &room, '\0', file) > 0)
        found = strcmp(entry, variable) == 0;
    free(entry);
    fclose(file);
    return found;
}

bool server_run_sweep(int datadir_fd)
{
    const struct dirent *entry;
    struct stat status;
    char variable[96];
    bool none = true;
    DIR *all;

    if (fstat(datadir_fd, &status) != 0)
        return true;
    snprintf(variable, sizeof variable, MARK "=%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    setenv(MARK, variable + sizeof MARK, 1);
    all = opendir("/proc");
    if (!all)
        return true;
    while ((entry = readdir(all))) {
        pid_t pid = atoi(entry->d_name);
        int pidfd;

        if (pid <= 1 || pid == getpid() || fstatat(dirfd(all), entry->d_name, &status, 0) != 0 ||
            status.st_uid != geteuid())
            continue;
        pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
        if (pidfd >= 0 && has_variable(pid, variable) &&
            syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0) == 0)
            none = false;
        io_close(&pidfd);
    }
    closedir(all);
    return none;
}

/* ---- a run ---- */

/* Follows the file through rotation and truncation. */
static void open_log(struct server_run *run)
{
    struct stat named, held;

    if (stat(run->log_path, &named) != 0 || !S_ISREG(named.st_mode))
        return;
    if (run->log_file >= 0 && fstat(run->log_file, &held) == 0 && held.st_ino == named.st_ino &&
        lseek(run->log_file, 0, SEEK_CUR) <= held.st_size)
        return;
    io_close(&run->log_file);
    run->log_file = open(run->log_path, O_RDONLY | O_CLOEXEC);
}

enum error_code server_run_start(struct server_run *run, char *const *command,
                                 const struct extra_options *extra, const char *log_path, const char *node,
                                 struct error *err)
{
    enum error_code code;
    size_t count = 0;

    *run = (struct server_run){.program = {.child = CHILD_NONE, .out = -1}, .log_file = -1};
    snprintf(run->log.node, sizeof run->log.node, "%s", node);
    snprintf(run->log_path, sizeof run->log_path, "%s", log_path);
    open_log(run);
    if (run->log_file >= 0)
        lseek(run->log_file, 0, SEEK_END);
    while (command[count])
        count++;
    code = spawn_program(&run->program, command, count, extra, (struct run_order){.out = RUN_PIPE}, err);
    if (code == ERR_OK)
        fcntl(run->program.out, F_SETPIPE_SZ, PIPE_BYTES);
    else
        io_close(&run->log_file);
    return code;
}

static void read_log_file(struct server_run *run)
{
    char bytes[16384];
    ssize_t got;

    while (run->log_file >= 0 && (got = read(run->log_file, bytes, sizeof bytes)) > 0)
        server_log_feed(&run->log, &run->file_line, bytes, (size_t)got);
}

/* The SST script only names mariabackup's own log. This puts that log's error in place of its name. */
static void look_up_cause(char text[SERVER_LOG_TEXT_BYTES])
{
    static const char mark[] = "Check syslog or '";
    char *hint = strstr(text, mark), path[SERVER_LOG_TEXT_BYTES], cause[SERVER_LOG_TEXT_BYTES] = "";
    int fd = -1;

    if (!hint)
        return;
    snprintf(path, sizeof path, "%.*s", (int)strcspn(hint + strlen(mark), "'"), hint + strlen(mark));
    /* A client can have put the line there. */
    if (fnmatch("maria*backup.*.log", basename(path), 0) == 0)
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    child_last_words(fd, cause, sizeof cause);
    io_close(&fd);
    if (cause[0])
        *hint = '\0';
    for (const char *c = cause; *c; c++)
        text_append(text, SERVER_LOG_TEXT_BYTES, "%c", isprint((unsigned char)*c) ? *c : '?');
}

void server_run_read(struct server_run *run)
{
    static char bytes[PIPE_BYTES];
    ssize_t got = run->program.out < 0 ? -1 : read(run->program.out, bytes, sizeof bytes);

    if (got == 0)
        io_close(&run->program.out);
    if (got > 0) {
        server_log_feed(&run->log, &run->output_line, bytes, (size_t)got);
        fwrite(bytes, 1, (size_t)got, stderr);
    }
    read_log_file(run);
    open_log(run);
    read_log_file(run);
    look_up_cause(run->log.error);
    look_up_cause(run->log.donor_error);
}

bool server_run_reap(struct server_run *run)
{
    if (!run_poll(&run->program, 0))
        return false;
    server_run_read(run);
    run_stop(&run->program);
    io_close(&run->log_file);
    return true;
}
