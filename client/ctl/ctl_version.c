#include "client/ctl/ctl.h"

enum ctl_exit ctl_version(struct ctl *ctl, int argc, char **argv)
{
    Mha__VersionRequest version = MHA__VERSION_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (!ctl_read_options(ctl, argc, argv, NULL))
        return CTL_USAGE;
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
