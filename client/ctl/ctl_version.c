#include "client/ctl/verbs.h"

static enum ctl_exit show_versions(struct ctl *ctl, const struct command_line *line)
{
    Mha__VersionRequest version = MHA__VERSION_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    (void)line;
    if (!ctl->json)
        fprintf(ctl->out, "mhactl " MHA_VERSION "\n");
    result = ctl_ask(ctl, &version.base, CTL_TIMEOUT_MS, &reply);
    if (ctl->json)
        ctl_print_json(ctl, json_pack("{s:s s:o}", "mhactl", MHA_VERSION, "agent",
                                      reply ? text_to_json(reply->version) : json_null()));
    else if (reply)
        fprintf(ctl->out, "agent  %s\n", reply->version[0] ? reply->version : "unknown");
    control_client_reply_free(reply);
    return result;
}

static const struct usage usage = {
    .name = "version",
    .purpose = "show the versions of mhactl and the agent",
    .examples = {"version"},
};
const struct ctl_verb ctl_version = {&usage, VERB_ASKS, .run = show_versions};
