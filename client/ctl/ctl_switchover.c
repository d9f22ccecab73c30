#include "client/ctl/verbs.h"
#include "common/base/site.h"

/* Beyond the time that the stop of writes may take: the preflight, the hooks (30 s), election,
 * promotion, the address, the reply. */
#define SWITCHOVER_EXTRA_MS 80000
#define SWITCHOVER_MS 10000 /* as configured by default */

static json_t *switchover_to_json(const Mha__ControlReply *reply)
{
    json_t *json = check_to_json(reply);

    if (json && reply->error[0])
        json_object_set_new(json, "error", text_to_json(reply->error));
    if (json && reply->message[0])
        json_object_set_new(json, "message", text_to_json(reply->message));
    return json;
}

/* What was done, or what stands in the way. */
static enum ctl_exit show_outcome(struct ctl *ctl, const Mha__ControlReply *reply)
{
    bool refused = reply->error[0] || check_is_fatal(reply);
    enum ctl_exit result = CTL_OK;

    if (ctl->json) {
        result = ctl_print_json(ctl, switchover_to_json(reply));
    } else {
        check_print_findings(ctl, reply);
        if (!reply->error[0])
            fprintf(ctl->out, "%s\n",
                    reply->message[0] ? reply->message
                    : refused         ? "A switchover would be refused now."
                                      : "A switchover is possible now.");
    }
    if (reply->error[0])
        fprintf(ctl->err, "mhactl: %s\n", reply->error);
    return result == CTL_OK && refused ? CTL_REFUSED : result;
}

enum ctl_exit ctl_read_target(const struct ctl *ctl, const struct command_line *line,
                              char to[CTL_TARGET_BYTES])
{
    bool by_site = option_is_given(line, "to-site");

    if (by_site && option_is_given(line, "to"))
        return ctl_fail(ctl, CTL_USAGE, "mhactl %s: give either --to or --to-site\n", line->usage->name);
    snprintf(to, CTL_TARGET_BYTES, "%s%s", by_site ? SITE_AS_TARGET : "",
             option_text(line, by_site ? "to-site" : "to"));
    return CTL_OK;
}

static enum ctl_exit switch_primary(struct ctl *ctl, const struct command_line *line)
{
    Mha__SwitchoverRequest switchover = MHA__SWITCHOVER_REQUEST__INIT;
    /* Here --timeout bounds the stop of writes; the wait for the reply is longer by what else it takes. */
    uint32_t timeout_ms = ctl_option_ms(line, "timeout");
    uint32_t wait_ms = SWITCHOVER_MS + SWITCHOVER_EXTRA_MS;
    Mha__ControlReply *reply;
    char to[CTL_TARGET_BYTES];
    enum ctl_exit result = ctl_read_target(ctl, line, to);

    if (result != CTL_OK)
        return result;
    if (timeout_ms + SWITCHOVER_EXTRA_MS > wait_ms)
        wait_ms = timeout_ms + SWITCHOVER_EXTRA_MS;
    switchover.to = to;
    switchover.timeout_ms = timeout_ms;
    switchover.check = option_is_given(line, "check");
    result = ctl_ask_whole(ctl, &switchover.base, wait_ms, &reply);
    if (reply)
        result = show_outcome(ctl, reply);
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option options[] = {
    {"to", "NODE", .help = "the new primary; default: the best candidate", .alias = "candidate",
     .offers = OFFER_NODES},
    {"to-site", "SITE", .help = "instead of --to: the best candidate in that site"},
    {"timeout", "MS",
     .help = "give up if writes have stopped for this long; default: the setting switchover_timeout_ms",
     .check = ctl_check_ms},
    {"check", .help = "only report obstacles and side effects"},
    {"force", .help = "has no effect, as nothing is asked; for users of patronictl"},
    {0}};

static const struct usage usage = {
    .name = "switchover",
    .purpose = "move the primary without losing data",
    .options = options,
    .examples = {"switchover --check", "switchover --to db2", "switchover --to-site west"},
};
const struct ctl_verb ctl_switchover = {&usage, VERB_ASKS, .run = switch_primary};
