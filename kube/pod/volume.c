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
#include "common/status/json.h"
#include "common/store/parts.h"
#include "kube/api/object.h"

#define FORMATION_FILE KUBE_DATA "/formation"
#define FORMER_MEMBER_FILE \
    KUBE_DATA "/former-member" /* exists once a member's Raft state has been discarded */
#define MYSQL_UUID_FILE POD_SERVER_DATA "/auto.cnf"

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

bool volume_has_data(const struct kube_pod *pod)
{
    return volume_is_member(pod) || access(FORMER_MEMBER_FILE, F_OK) == 0;
}

/* One that cannot be read is left for the agent to explain. */
bool volume_find_owner(const struct kube_pod *pod, char owner[KUBE_NAME_BYTES])
{
    struct folder folder = {.files = files_posix()};
    struct identity identity;
    char path[PATH_MAX];
    struct error ignored;

    owner[0] = '\0';
    text_append(folder.path, sizeof folder.path, "%s", in_store(pod, ".", path));
    if (identity_read(&folder, NULL, NULL, &identity, &ignored) == ERR_OK &&
        strcmp(identity.name, pod->name) != 0)
        text_append(owner, KUBE_NAME_BYTES, "%s", identity.name);
    return owner[0] != '\0';
}

static long long read_formation(void)
{
    char text[32];

    note_read(FORMATION_FILE, text, sizeof text);
    return atoll(text);
}

enum error_code volume_describe(const struct kube_pod *pod, bool found_member, const char *owner,
                                struct error *err)
{
    json_auto_t *volume = json_pack("{s:I s:b s:b s:b s:o*}", "formation", read_formation(), "member",
                                    volume_is_member(pod), "found", found_member, "data",
                                    volume_has_data(pod), "owner", owner[0] ? text_to_json(owner) : NULL);
    json_auto_t *dumped = object_dump(volume);
    struct text text = {0};

    text_add(&text, "%s", json_string_value(dumped));
    return volume_update(KUBE_VOLUME_FILE, &text, NULL, err);
}

enum error_code volume_check_user(const char *path, struct error *err)
{
    struct stat found;

    if (stat(path, &found) != 0 || found.st_uid == geteuid())
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "%s belongs to user %u, but the pod runs as user %u; set spec.podSecurityContext.runAsUser "
        "to %u, or have root change the owner of the volume's files",
        path, found.st_uid, geteuid(), found.st_uid);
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
    char pattern[PATH_MAX], owner[KUBE_NAME_BYTES];
    enum error_code code = ERR_OK;
    glob_t found;

    if (volume_is_member(pod) && !note_mark(FORMER_MEMBER_FILE, "", 0640))
        return error_set(err, ERR_IO, "cannot write " FORMER_MEMBER_FILE ": %s", strerror(errno));
    /* One snapshot may be on several claims, and MySQL does not replicate between equal UUIDs. */
    if (volume_find_owner(pod, owner) && access(MYSQL_UUID_FILE, F_OK) == 0 && !file_remove(MYSQL_UUID_FILE))
        return error_set(err, ERR_IO, "cannot remove " MYSQL_UUID_FILE ": %s", strerror(errno));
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
    long long planned = object_number(pod->plan, "formation"), stamped = read_formation();
    char text[32];

    mkdir(pod->arbiter ? POD_ARBITER_DATA : POD_AGENT_DATA, 0750);
    if (stamped >= planned)
        return ERR_OK;
    if (stamped > 0)
        TRY(discard_store(pod, err));
    snprintf(text, sizeof text, "%lld\n", planned);
    if (!note_write_public(FORMATION_FILE, text))
        return error_set(err, ERR_IO, "cannot write " FORMATION_FILE ": %s", strerror(errno));
    return ERR_OK;
}
