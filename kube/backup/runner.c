#include "kube/backup/runner.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/edit.h"
#include "common/base/file.h"
#include "common/base/note.h"
#include "common/base/run.h"
#include "kube/api/object.h"
#include "kube/backup/render.h"
#include "kube/pod/volume.h"

#define RECORD_FILE RUNNER_STATE "/owner"
#define CA_FILE "ca.crt"
#define ERROR_PREFIX "mhactl: "
#define LOOK_MS 1000

static volatile sig_atomic_t stopping;

static void on_signal(int number)
{
    stopping = number;
}

void runner_begin(void)
{
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    setenv("TZ", "UTC0", 1); /* the schedule's, whatever the image has */
}

bool runner_pause(unsigned ms)
{
    if (!stopping)
        poll(NULL, 0, (int)ms);
    return !stopping;
}

/* ---- files ---- */

/* A link, because the service reads backup.conf only once, while rclone opens this file for every call. */
static enum error_code link_authority(const struct runner *runner, struct error *err)
{
    const char *own = SPRINTF("%s/" CA_FILE, runner->input), *path = SPRINTF("%s/" CA_FILE, runner->folder);
    const char *target = access(own, F_OK) == 0 ? own : KUBE_PROGRAMS "/ca-certificates.crt";
    const char *fresh = SPRINTF("%s.new", path);
    char old[128] = "";

    if (readlink(path, old, sizeof old - 1) > 0 && strcmp(old, target) == 0)
        return ERR_OK;
    unlink(fresh);
    if (symlink(target, fresh) != 0 || !file_rename(fresh, path))
        return error_set(err, ERR_IO, "cannot create %s: %s", path, strerror(errno));
    return ERR_OK;
}

static enum error_code write_remote(struct runner *runner, struct error *err)
{
    struct text text = {0};

    if (link_authority(runner, err) != ERR_OK)
        return ERR_IO;
    if (!object_at(runner->section, "bucket"))
        return ERR_OK;
    TRY(credentials_update(&runner->credentials, runner->section, runner->input, err));
    if (render_remote(runner->section, &runner->credentials, &text, err) == ERR_OK)
        return volume_update(SPRINTF("%s/rclone.conf", runner->folder), &text, NULL, err);
    text_free(&text);
    return ERR_INVALID;
}

static enum error_code make_folder(const char *path, struct error *err)
{
    if (file_make_folder(path, 0700, NULL))
        return ERR_OK;
    return error_set(err, ERR_IO, "cannot create %s: %s", path, strerror(errno));
}

enum error_code runner_configure(struct runner *runner, const char *more, struct error *err)
{
    struct text conf = {0};

    TRY(make_folder(runner->folder, err));
    TRY(make_folder(RUNNER_STATE, err));
    text_add(&conf, "# Written from the resource's spec.\n%s", more);
    conf_set_string(&conf, "repository", runner->repository);
    conf_set_string(&conf, "key_file", runner->key);
    conf_set_string(&conf, "ca_file", SPRINTF("%s/" CA_FILE, runner->folder));
    conf_set_string(&conf, "state_dir", RUNNER_STATE);
    conf_set_string(&conf, "clone_dir", RUNNER_STATE);
    TRY(volume_update(SPRINTF("%s/backup.conf", runner->folder), &conf, NULL, err));
    return write_remote(runner, err);
}

struct owner_record runner_read_record(void)
{
    struct owner_record record = {0};
    char text[64];

    note_read(RECORD_FILE, text, sizeof text);
    sscanf(text, "%32s %" SCNx64, record.identity.text, &record.member);
    return record;
}

enum error_code runner_write_record(const struct owner_record *record, struct error *err)
{
    char text[64];

    snprintf(text, sizeof text, "%s %016" PRIx64 "\n", record->identity.text, record->member);
    return note_write_public(RECORD_FILE, text)
               ? ERR_OK
               : error_set(err, ERR_IO, "cannot write " RECORD_FILE ": %s", strerror(errno));
}

/* ---- the program ---- */

static void note_said(void *context, const char *line)
{
    struct runner *runner = context;
    bool failed = strncmp(line, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0;

    snprintf(runner->said, sizeof runner->said, "%s", line + (failed ? strlen(ERROR_PREFIX) : 0));
}

static void note_progress(void *context, const char *line)
{
    const struct runner *runner = context;
    char note[2 * ERROR_TEXT_BYTES];

    note_said(context, line);
    snprintf(note, sizeof note, "restoring: %s", runner->said);
    if (strncmp(line, ERROR_PREFIX, strlen(ERROR_PREFIX)) != 0)
        kube_note_write(KUBE_NOTE_START, note);
}

enum error_code runner_run(struct runner *runner, const char *const *arguments, enum runner_output output,
                           struct error *err)
{
    const char *argv[24] = {KUBE_PROGRAMS "/bin/mha4rdb-backup", "-c",
                            SPRINTF("%s/backup.conf", runner->folder)};
    const struct run_order order = {.argv = argv,
                                    .out = output == RUNNER_QUIET ? RUN_PIPE : -1,
                                    .err = output == RUNNER_LOG ? -1 : RUN_PIPE,
                                    .dies_with_parent = true,
                                    .on_line = output == RUNNER_START_NOTE ? note_progress : note_said,
                                    .context = runner,
                                    .line_bytes_max = 2 * ERROR_TEXT_BYTES};
    bool told = false;
    struct run run;

    for (unsigned i = 0; arguments[i]; i++)
        argv[3 + i] = arguments[i];
    runner->said[0] = '\0';
    TRY(run_start(&run, &order, err));
    for (;;) {
        if (stopping && !told)
            told = kill(run.child.pid, SIGTERM) == 0;
        if (run_poll(&run, LOOK_MS))
            break;
        write_remote(runner, NULL); /* if it fails, the old keys stay */
    }
    run_stop(&run);
    if (run.result.status == 0)
        return ERR_OK;
    return runner->said[0] && run.result.status > 0
               ? error_set(err, ERR_IO, "%s", runner->said)
               : error_set(err, ERR_IO, "mha4rdb-backup %s; see the pod's log", run.result.how);
}
