#include <unistd.h>

#include "client/ctl/ctl.h"
#include "common/base/clock.h"

#define WAIT_MAX_S 86400u
#define POLL_US 200000u

static bool is_good(const Mha__StatusReply *status, bool redundant, char why[STATUS_WHY_BYTES])
{
    return redundant ? status_is_redundant(status, why, STATUS_WHY_BYTES) : status_is_fine(status);
}

/* The first good status, or NULL. Errors are waited out in silence, as the agent may be restarting. */
static Mha__ControlReply *wait_until_good(const struct ctl *ctl, const char *cluster, bool confirmed,
                                          bool redundant, uint32_t wait_s)
{
    uint64_t until_us = clock_now_us() + (uint64_t)wait_s * 1000000;
    Mha__ControlReply *good = NULL;
    struct ctl quiet = *ctl;

    quiet.out = quiet.err = fopen("/dev/null", "we");
    if (!quiet.err)
        return NULL;
    for (; clock_now_us() < until_us; usleep(POLL_US)) {
        Mha__ControlReply *reply;
        char why[STATUS_WHY_BYTES];
        enum ctl_exit result =
            ctl_ask_status(&quiet, cluster, confirmed ? STATUS_CONFIRMED : STATUS_AS_KNOWN, &reply);

        if (result == CTL_USAGE)
            break;
        if (result != CTL_OK)
            continue;
        /* An arbiter will never know of redundancy. */
        if (is_good(reply->status, redundant, why) || (redundant && status_is_arbiters(reply->status))) {
            good = reply;
            break;
        }
        control_client_reply_free(reply);
    }
    fclose(quiet.err);
    return good;
}

enum ctl_exit ctl_status(struct ctl *ctl, int argc, char **argv)
{
    const char *cluster = "", *wait = NULL;
    uint32_t wait_s = 0;
    bool confirmed = false, redundant = false, watched = false;
    const struct ctl_option options[] = {
        {.name = "cluster", .value = &cluster},    {.name = "confirmed", .flag = &confirmed},
        {.name = "redundant", .flag = &redundant}, {.name = "wait", .value = &wait},
        {.name = "watch", .flag = &watched},       {0}};
    Mha__ControlReply *reply;
    enum ctl_exit result;
    char why[STATUS_WHY_BYTES];
    bool fine;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (wait && !ctl_parse_number(wait, WAIT_MAX_S, &wait_s))
        return ctl_fail(ctl, CTL_USAGE, "mhactl status: --wait takes seconds, from 1 to %u\n", WAIT_MAX_S);
    if (watched && (wait || confirmed || redundant || cluster[0]))
        return ctl_fail(ctl, CTL_USAGE, "mhactl status: --watch cannot be combined with other options\n");
    if (watched)
        return ctl_watch_status(ctl);
    reply = wait ? wait_until_good(ctl, cluster, confirmed, redundant, wait_s) : NULL;
    result =
        reply ? CTL_OK : ctl_ask_status(ctl, cluster, confirmed ? STATUS_CONFIRMED : STATUS_FRESH, &reply);
    if (result != CTL_OK)
        return result;
    fine = is_good(reply->status, redundant, why);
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
