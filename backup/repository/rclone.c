/* A repository behind rclone. */
#include <errno.h>
#include <ftw.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/base/tool.h"
#include "backup/repository/storage.h"
#include "common/base/clock.h"
#include "common/base/io.h"

#define LOOK_MS 250
#define EXIT_NO_FOLDER 3
#define EXIT_NO_FILE 4

struct call {
    const char *verb, *path;
    const char *arguments[8];
    int in, out;
    const char *directory; /* that it fills */
    bool may_be_missing;
};

static enum error_code start_rclone(struct run *tool, const struct storage *storage, const struct call *call,
                                    struct error *err)
{
    const char *config = storage->settings->rclone_config;
    struct path place = path_join(storage->root.text + strlen(STORAGE_RCLONE), call->path);
    /* With its own number of retries, our deadline would pass before it named the cause. */
    const char *argv[24] = {"rclone",
                            call->verb,
                            "--config",
                            config,
                            "--ask-password=false",
                            "--quiet",
                            "--log-format=",
                            "--retries=1",
                            "--low-level-retries=4",
                            "--s3-no-check-bucket",
                            place.text};
    unsigned count = 0;

    if (access(config, R_OK) != 0)
        return error_set(err, ERR_IO, "cannot read rclone's configuration %s: %s", config, strerror(errno));
    while (argv[count])
        count++;
    if (storage->settings->ca_file[0]) {
        argv[count++] = "--ca-cert";
        argv[count++] = storage->settings->ca_file;
    }
    memcpy(argv + count, call->arguments, sizeof call->arguments);
    return tool_start(tool, &(struct run_order){.argv = argv, .in = call->in, .out = call->out}, err);
}

static off_t measured;

static int measure_file(const char *path, const struct stat *about, int type)
{
    (void)path;
    if (type == FTW_F)
        measured += about->st_size;
    return 0;
}

/* Its last complaint takes several lines, and the cause comes after a long URL. "": there is none. */
static void read_complaint(const struct run *tool, char *out, size_t size)
{
    static const char *const openings[] = {"Failed to ", "last error was: ", "error in ListJSON: "};
    char said[4096] = "", *text = said, *word;
    off_t end = lseek(tool->kept, 0, SEEK_END);

    out[0] = '\0';
    if (pread(tool->kept, said, sizeof said - 1, MAX(0, end + 1 - (off_t)sizeof said)) <= 0 ||
        !strstr(said, openings[0]))
        return;
    for (size_t i = 0; i < sizeof openings / sizeof *openings; i++)
        for (char *at = text; (at = strstr(at, openings[i])); at++)
            text = i == 0 ? at : at + strlen(openings[i]);
    if ((word = strstr(text, ", request id:")))
        *word = '\0';
    while ((word = strsep(&text, " \t\n")))
        if (*word)
            text_append(out, size, strncmp(word, "\"http", 5) == 0 ? ":%.0s" : " %s", word);
}

static enum error_code finish_rclone(struct run *tool, const struct call *call, struct error *err)
{
    enum error_code code;
    char complaint[ERROR_TEXT_BYTES];

    /* It shares the offsets of its files with us, and those show its progress. */
    while (task_wait(tool->child.pidfd, POLLIN, clock_now_us() + MS_TO_US(LOOK_MS), err) == ERR_TIMEOUT) {
        off_t before = measured;

        measured = lseek(call->in, 0, SEEK_CUR) + lseek(call->out, 0, SEEK_CUR);
        if (call->directory)
            ftw(call->directory, measure_file, 4);
        if (measured != before)
            job_advance(0);
    }
    read_complaint(tool, complaint, sizeof complaint);
    code = tool_finish(tool, TASK_FOR_EVER, err);
    if (code == ERR_IO && complaint[0])
        error_set(err, code, "rclone:%s", complaint);
    job_advance(0);
    return call->may_be_missing &&
                   (tool->result.status == EXIT_NO_FOLDER || tool->result.status == EXIT_NO_FILE)
               ? ERR_OK
               : code;
}

static enum error_code run_rclone(const struct storage *storage, struct call call, struct error *err)
{
    struct run tool = {0};

    TRY(start_rclone(&tool, storage, &call, err));
    return finish_rclone(&tool, &call, err);
}

/* Passes its input or its output through a pipe, to count the bytes. */
static enum error_code run_counted(const struct storage *storage, struct call call, uint64_t limit,
                                   struct error *err)
{
    struct run tool = {0};
    struct call piped = call;
    enum error_code code;
    bool broken;
    int ends[2];

    TRY(tool_pipe(ends, err));
    piped.in = call.in ? ends[0] : 0;
    piped.out = call.in ? 0 : ends[1];
    code = start_rclone(&tool, storage, &piped, err);
    io_close(&ends[call.in ? 0 : 1]);
    if (code == ERR_OK)
        code = job_copy(call.in ?: ends[0], call.out ?: ends[1], limit, err);
    broken = code && tool.child.pid && poll(&(struct pollfd){.fd = ends[1]}, 1, 0) > 0;
    if (code != ERR_OK && !broken) /* before it takes the end of the pipe for the end of the file */
        run_stop(&tool);
    io_close(&ends[call.in ? 1 : 0]);
    if (code != ERR_OK && !broken)
        return code;
    TRY(finish_rclone(&tool, &call, err));
    return code;
}

static enum error_code list_folder(const struct storage *storage, const char *folder, unsigned depth, int out,
                                   struct error *err)
{
    struct path limit = path_format("--max-depth=%u", depth),
                path = path_format("%s%s", folder, *folder ? "/" : "");

    return run_rclone(
        storage,
        (struct call){
            "lsf", path.text, {"--format=sp", "--recursive", limit.text}, .out = out, .may_be_missing = true},
        err);
}

/* Without --size, rclone sends the checksums that locked buckets demand. */
static enum error_code put_file(const struct storage *storage, const char *path, int in, uint64_t limit,
                                struct error *err)
{
    struct call call = {"rcat", path, {"--buffer-size=0"}, .in = in};

    return limit == JOB_ALL ? run_rclone(storage, call, err) : run_counted(storage, call, limit, err);
}

static enum error_code get_file(const struct storage *storage, const char *path, int out, struct error *err)
{
    return run_counted(storage, (struct call){"cat", path, .out = out, .may_be_missing = true}, JOB_ALL, err);
}

static enum error_code get_many(const struct storage *storage, int names, const char *directory,
                                struct error *err)
{
    return run_rclone(storage,
                      (struct call){"copy",
                                    "",
                                    {directory, "--files-from-raw=-", "--transfers=16", "--buffer-size=0",
                                     "--multi-thread-streams=0", "--use-server-modtime"},
                                    .in = names,
                                    .directory = directory},
                      err);
}

/* Not `purge`, which also destroys the old versions in a versioned bucket. */
static enum error_code remove_files(const struct storage *storage, const char *folder, int names,
                                    struct error *err)
{
    TRY(run_rclone(
        storage, (struct call){"delete", folder, {"--files-from-raw=-"}, .in = names, .may_be_missing = true},
        err));
    run_rclone(storage, (struct call){"rmdirs", .path = folder}, err); /* an empty folder does no harm */
    return ERR_OK;
}

const struct storage_kind storage_rclone = {
    .list = list_folder, .put = put_file, .get = get_file, .get_many = get_many, .remove = remove_files};
