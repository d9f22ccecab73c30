#include "kube/pod/volume.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/data_dir.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/private.h"
#include "common/base/program.h"
#include "common/base/text.h"
#include "kube/api/object.h"

#define FORMATION_FILE KUBE_DATA "/formation"

enum error_code volume_write(const char *path, const char *text, struct error *err)
{
    return note_write(path, text) ? ERR_OK
                                  : error_set(err, ERR_IO, "cannot write %s: %s", path, strerror(errno));
}

enum error_code volume_update(const char *path, struct text *text, bool *changed, struct error *err)
{
    enum error_code code = text->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : ERR_OK;
    char old[8192];

    note_read(path, old, sizeof old);
    if (code == ERR_OK && strcmp(old, text->data) != 0) {
        code = volume_write(path, text->data, err);
        if (changed)
            *changed = true;
    }
    text_free(text);
    return code;
}

enum error_code volume_read_sample(const char *name, char *out, size_t size, struct error *err)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, KUBE_PROGRAMS "/samples/%s", name);
    note_read(path, out, size);
    return out[0] && strlen(out) < size - 1 ? ERR_OK : error_set(err, ERR_IO, "cannot read %s", path);
}

int volume_report_fatal(const char *text)
{
    FILE *file = fopen(POD_TERMINATION_LOG, "r+e");
    char *shown = SPRINTF("%s", text);

    log_error("%s", text);
    private_hide(shown); /* it goes into the pod's status */
    if (file) {
        fputs(shown, file);
        fclose(file);
    }
    return PROGRAM_EXIT_FATAL;
}

static const char *in_store(const struct kube_pod *pod, const char *name, char path[PATH_MAX])
{
    if (pod->arbiter)
        snprintf(path, PATH_MAX, POD_ARBITER_DATA "/%s/%s", pod->cluster, name);
    else
        snprintf(path, PATH_MAX, POD_AGENT_DATA "/%s", name);
    return path;
}

bool volume_is_member(const struct kube_pod *pod)
{
    char path[PATH_MAX];

    return access(in_store(pod, SNAPSHOT_FILE, path), F_OK) == 0;
}

enum error_code volume_configure_member(const struct kube_pod *pod, bool *changed, struct error *err)
{
    const char *path = pod->arbiter ? KUBE_ETC "/arbiter.conf" : KUBE_ETC "/agent.conf";
    struct text text = {0};

    configure_member(pod, volume_is_member(pod), &text);
    return volume_update(path, &text, changed, err);
}

/* The folder's other files describe the database, or hold transactions that were set aside. */
static enum error_code discard_store(const struct kube_pod *pod, struct error *err)
{
    char pattern[PATH_MAX];
    enum error_code code = ERR_OK;
    glob_t found;

    if (glob(in_store(pod, "{" SEGMENT_PREFIX "*," SNAPSHOT_FILE "," IDENTITY_FILE "}", pattern), GLOB_BRACE,
             NULL, &found) != 0)
        return ERR_OK;
    log_notice("the group has been formed again, so this volume's Raft state is discarded");
    for (size_t i = 0; code == ERR_OK && i < found.gl_pathc; i++)
        if (!file_remove(found.gl_pathv[i]))
            code = error_set(err, ERR_IO, "cannot remove %s: %s", found.gl_pathv[i], strerror(errno));
    globfree(&found);
    return code;
}

enum error_code volume_follow_formation(const struct kube_pod *pod, struct error *err)
{
    long long planned = object_number(pod->plan, "formation");
    char text[32];

    mkdir(pod->arbiter ? POD_ARBITER_DATA : POD_AGENT_DATA, 0750);
    note_read(FORMATION_FILE, text, sizeof text);
    if (atoll(text) >= planned)
        return ERR_OK;
    if (atoll(text) > 0)
        TRY(discard_store(pod, err));
    snprintf(text, sizeof text, "%lld\n", planned);
    if (!note_write_public(FORMATION_FILE, text))
        return error_set(err, ERR_IO, "cannot write " FORMATION_FILE ": %s", strerror(errno));
    return ERR_OK;
}
