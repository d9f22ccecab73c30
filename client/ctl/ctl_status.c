#include <unistd.h>

#include "client/ctl/verbs.h"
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

static enum ctl_exit show_status(struct ctl *ctl, const struct command_line *line)
{
    const char *cluster = option_text(line, "cluster"), *wait = option_value(line, "wait");
    uint32_t wait_s = 0;
    bool confirmed = option_is_given(line, "confirmed"), redundant = option_is_given(line, "redundant");
    bool watched = option_is_given(line, "watch");
    Mha__ControlReply *reply;
    enum ctl_exit result;
    char why[STATUS_WHY_BYTES];
    bool fine;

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

static const struct usage_option options[] = {
    {"cluster", "NAME", .help = "one of an arbiter's clusters; default: the first"},
    {"confirmed", .help = "only what a majority has confirmed; only the leader replies"},
    {"redundant", .help = "print one line, and exit with 0 only if any one member may fail"},
    {"wait", "SECONDS", .help = "first wait up to this long for the exit status to become 0"},
    {"watch", .help = "show every change, until interrupted"},
    {0}};

static const struct usage usage = {
    .name = "status",
    .purpose = "show the state of the cluster",
    .options = options,
    .examples = {"status", "status --redundant --wait 300"},
};
const struct ctl_verb ctl_status = {&usage, VERB_ASKS, .run = show_status};
