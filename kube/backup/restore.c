#include <limits.h>
#include <unistd.h>

#include "common/base/edit.h"
#include "common/base/program.h"
#include "kube/api/object.h"
#include "kube/backup/backup.h"
#include "kube/backup/render.h"
#include "kube/backup/runner.h"
#include "kube/pod/volume.h"

#define KEY_FILE KUBE_RESTORE_INPUT "/backup.key"

static enum error_code restore_data(const struct kube_pod *pod, const char *directory, struct error *err)
{
    const json_t *section = object_at(pod->spec, "restore");
    /* In a folder without agent.conf, mha4rdb-backup works as on a host outside the cluster. */
    struct runner runner = {
        .section = section, .folder = KUBE_ETC "/restore", .input = KUBE_RESTORE_INPUT, .key = KEY_FILE};
    const char *source = object_text(section, "cluster");
    char kind[16] = "", line[32], leftover[PATH_MAX];
    const char *ask[] = {"for-owner", "--from", runner.repository, "--cluster", source, NULL};
    const char *build[] = {"restore",
                           "--from",
                           runner.repository,
                           "--cluster",
                           source,
                           "--into",
                           directory,
                           "--to",
                           object_text(section, "to"),
                           object_at(section, "line") ? line : NULL,
                           NULL};
    struct owner_record record = {0};

    snprintf(line, sizeof line, "--line=%lld", object_number(section, "line"));
    render_repository(section, KUBE_RESTORE_CLAIM, runner.repository, sizeof runner.repository);
    TRY(runner_configure(&runner, "", err));
    TRY(runner_run(&runner, ask, RUNNER_QUIET, err));
    sscanf(runner.said, "%32s %15s", record.identity.text, kind);
    if (!object_is(pod->spec, "engine", kind))
        return error_set(err, ERR_REFUSED, "these are backups of %s, but spec.engine is %s", kind,
                         object_text(pod->spec, "engine"));
    TRY(runner_run(&runner, build, RUNNER_START_NOTE, err));
    snprintf(leftover, sizeof leftover, "%s/restored.cnf", directory);
    unlink(leftover);
    return runner_write_record(&record, err);
}

/* In the resource's terms, since the user typed no command. */
static void explain_failure(const struct error *err)
{
    static const char *const terms[][2] = {{"--to ", "spec.restore.to: "},
                                           {"--line ", "with spec.restore.line: "},
                                           {"--cluster", "spec.restore.cluster"},
                                           {KEY_FILE, "backup.key of spec.restore.keySecretName"}};
    struct text text = {0};

    text_add(&text, "the restore failed: %s", err->text);
    for (size_t i = 0; i < sizeof terms / sizeof terms[0]; i++)
        text_replace(&text, terms[i][0], terms[i][1]);
    kube_note_write(KUBE_NOTE_START, text.failed ? err->text : text.data);
    volume_report_fatal(text.failed ? err->text : text.data);
    text_free(&text);
}

int kube_restore_main(int argc, char **argv)
{
    struct kube_pod pod = {0};
    struct error err;
    int status = 0;

    runner_begin();
    if (argc != 2 || argv[1][0] == '-' || kube_pod_read(&pod, &err) != ERR_OK ||
        !object_at(pod.spec, "restore")) {
        fputs("usage: mha4rdb-kube restore DIRECTORY\nThe first pod of a new cluster with spec.restore runs "
              "this.\n",
              stderr);
        status = PROGRAM_EXIT_USAGE;
    } else if (restore_data(&pod, argv[1], &err) != ERR_OK) {
        explain_failure(&err);
        status = PROGRAM_EXIT_FATAL;
    }
    kube_pod_free(&pod);
    return status;
}
