#include "client/ctl/ctl.h"

enum ctl_exit ctl_status(struct ctl *ctl, int argc, char **argv)
{
    const char *cluster = "";
    bool confirmed = false, redundant = false, watched = false;
    const struct ctl_option options[] = {{.name = "cluster", .value = &cluster},
                                         {.name = "confirmed", .flag = &confirmed},
                                         {.name = "redundant", .flag = &redundant},
                                         {.name = "watch", .flag = &watched},
                                         {0}};
    Mha__ControlReply *reply;
    enum ctl_exit result;
    char why[STATUS_WHY_BYTES];
    bool fine;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (watched && (confirmed || redundant || cluster[0]))
        return ctl_fail(ctl, CTL_USAGE, "mhactl status: --watch cannot be combined with other options\n");
    if (watched)
        return ctl_watch_status(ctl);
    result = ctl_ask_status(ctl, cluster, confirmed, &reply);
    if (result != CTL_OK)
        return result;
    fine = redundant ? status_is_redundant(reply->status, why, sizeof why) : status_is_fine(reply->status);
    if (ctl->json)
        result = ctl_print_json(ctl, status_to_json(reply->status));
    else if (!redundant)
        status_print(ctl, reply->status);
    else if (fine)
        fprintf(ctl->out, "redundant: any one member may fail\n");
    else
        fprintf(ctl->out, "not redundant: %s\n", why);
    control_client_reply_free(reply);
    return result == CTL_OK && !fine ? CTL_REFUSED : result;
}
