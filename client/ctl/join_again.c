/* The code of a join, and a host that needs none because it is a member. */
#include <errno.h>
#include <string.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/joining.h"
#include "client/setup/arbiter.h"
#include "client/setup/changes.h"
#include "client/setup/host/files.h"
#include "common/base/config.h"
#include "common/base/ip_address.h"

#define CODE_FILE_BYTES 4096

static enum error_code read_code_file(struct joining *joining, const char *path, struct error *err)
{
    bool piped = strcmp(path, "-") == 0;
    FILE *file = piped ? joining->ctl->in : ctl_open_input(path);
    char saved[CODE_FILE_BYTES];
    size_t size = file ? fread(saved, 1, sizeof saved - 1, file) : 0;
    enum error_code code;

    saved[size] = '\0';
    if (!file || ferror(file))
        code = error_set(err, ERR_INVALID, "%s", strerror(errno));
    else if (size == sizeof saved - 1)
        code = error_set(err, ERR_INVALID, "it is too long for what `mhactl invite` prints");
    else
        code = invitation_find(saved, size, joining->code, err);
    if (file && !piped)
        fclose(file);
    explicit_bzero(saved, sizeof saved);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "%s", piped ? "standard input" : path);
}

enum error_code join_take_code(struct joining *joining, const struct command_line *line, struct error *err)
{
    const char *path = option_value(line, "code-file");
    char *argument = option_text(line, "code");

    /* Every user of this host sees the arguments of its programs, and whoever asks from here with the code
     * gets the key and the passwords. */
    snprintf(joining->code, sizeof joining->code, "%s", argument);
    memset(argument, 'x', strlen(argument));
    if (path && joining->code[0])
        return error_set(err, ERR_INVALID, "give --code or --code-file, not both");
    return path ? read_code_file(joining, path, err) : ERR_OK;
}

static bool lists_inviter(const Mha__StatusReply *status, const struct join_listener *listener)
{
    char name[SETUP_ADDRESS_BYTES], host[SETUP_ADDRESS_BYTES];
    unsigned port, its_port;

    if (!config_parse_address(listener->address, name, sizeof name, &port))
        return false;
    for (size_t i = 0; i < status->n_nodes; i++)
        if (config_parse_address(status->nodes[i]->address, host, sizeof host, &its_port) &&
            its_port == port && (ip_host_equal(host, name) || ip_host_equal(host, listener->ip)))
            return true;
    return false;
}

/* NULL: this host is not the member that the command line describes. Without a leader it cannot know. */
static Mha__ControlReply *ask_as_member(const struct joining *joining, const char *cluster)
{
    Mha__ControlReply *reply = ctl_try_status(joining->ctl, cluster);
    const Mha__StatusReply *status = reply ? reply->status : NULL;
    const Mha__NodeStatus *node = status ? status_find_name(status, status->self) : NULL;

    if (node && status->formed && !status->removed[0] && status->leader[0] &&
        (node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER) == joining->arbiter &&
        (!joining->node[0] || strcmp(joining->node, status->self) == 0) &&
        lists_inviter(status, &joining->listener))
        return reply;
    control_client_reply_free(reply);
    return NULL;
}

bool join_find_membership(struct joining *joining)
{
    Mha__ControlReply *reply = joining->arbiter ? NULL : ask_as_member(joining, "");
    struct arbiter_entry entry = {0};
    struct text conf = {0};

    if (joining->arbiter && file_read(FILES_ARBITER, &conf, NULL) == ERR_OK)
        while (!reply && arbiter_conf_next(conf.data, &entry))
            reply = ask_as_member(joining, entry.cluster);
    text_free(&conf);
    if (reply)
        snprintf(joining->spec.cluster, sizeof joining->spec.cluster, "%s", reply->status->cluster);
    joining->is_member = reply != NULL;
    control_client_reply_free(reply);
    return joining->is_member;
}

void join_foresee(const struct joining *joining)
{
    Mha__ControlReply *reply = ctl_try_status(joining->ctl, joining->spec.cluster);
    const Mha__StatusReply *status = reply ? reply->status : NULL;
    char ignored[8], pending[SETUP_NAME_BYTES];

    if (!status || !status->formed || !status_find_name(status, status->self))
        changes_note(JOIN_NOTE_ENTER);
    else if (join_progress(status, ignored, sizeof ignored) == JOIN_WANTS_COPY)
        changes_note(JOIN_NOTE_COPY);
    if (joining->replaces[0] && (!status || (strcmp(joining->replaces, status->self) != 0 &&
                                             status_find_name(status, joining->replaces))))
        changes_note(JOIN_NOTE_TAKE_OVER, joining->replaces);
    control_client_reply_free(reply);
    join_note_find_predecessor(joining, pending);
    if (pending[0] && !joining->replaces[0])
        changes_note(JOIN_NOTE_TAKE_OVER, pending);
    if (joining->is_member)
        join_bring_services(joining, true);
    if (!changes_exist())
        fputs(JOIN_UNCHANGED, joining->ctl->out);
}
