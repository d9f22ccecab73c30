/* What a join has still to do: the services that it is to bring, and the member that it replaces. */
#include <string.h>

#include "client/ctl/joining.h"
#include "client/setup/host/files.h"
#include "client/setup/services/service.h"
#include "common/base/edit.h"
#include "common/base/file.h"

#define NOTE_OF(joining) SPRINTF("/var/lib/mha4rdb-join.%s", (joining)->spec.cluster)

enum error_code join_note_write(const struct joining *joining, const char *replaces, struct error *err)
{
    struct text note = {0};
    enum error_code code;

    text_add(&note, "# What `mhactl join` has still to do.\n");
    conf_set_string(&note, "replaces", replaces);
    for (const struct service *service = services; service->name; service++)
        if (join_knows_of_service(joining, service->name))
            conf_set(&note, service->name, "true");
    code = note.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                       : file_write(NOTE_OF(joining), note.data, FILE_PUBLIC, err);
    text_free(&note);
    return code;
}

static bool read_entry(const struct joining *joining, const char *name, char value[SETUP_NAME_BYTES])
{
    struct text note = {0};
    bool found = file_read(NOTE_OF(joining), &note, NULL) == ERR_OK &&
                 conf_get(note.data, name, value, SETUP_NAME_BYTES);

    text_free(&note);
    return found;
}

bool join_note_has_service(const struct joining *joining, const char *name)
{
    char value[SETUP_NAME_BYTES];

    return read_entry(joining, name, value);
}

void join_note_find_predecessor(const struct joining *joining, char name[SETUP_NAME_BYTES])
{
    Mha__ControlReply *reply = read_entry(joining, "replaces", name) && name[0]
                                   ? ctl_try_status(joining->ctl, joining->spec.cluster)
                                   : NULL;

    if (!reply || strcmp(name, reply->status->self) == 0 || !status_find_name(reply->status, name))
        name[0] = '\0';
    control_client_reply_free(reply);
}

enum ctl_exit join_note_close(const struct joining *joining)
{
    char name[SETUP_NAME_BYTES] = "";

    if (!joining->replaces[0]) /* or the inviting agent has just said that it is gone */
        join_note_find_predecessor(joining, name);
    if (name[0])
        return ctl_fail(
            joining->ctl, CTL_REFUSED,
            "mhactl join: this host is a member, but has not replaced %s yet, and has no valid code for "
            "that. Run on %s: mhactl invite%s --replace %s\nThen run its command here. If %s is to stay, "
            "delete %s instead.\n",
            name, joining->host, joining->arbiter ? " --arbiter" : "", name, name, NOTE_OF(joining));
    file_remove_if_present(NOTE_OF(joining));
    return CTL_OK;
}
