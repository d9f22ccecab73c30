#include "client/ctl/verbs.h"

static enum ctl_exit choose_first_primary(struct ctl *ctl, const struct command_line *line)
{
    Mha__InitRequest init = MHA__INIT_REQUEST__INIT;

    init.primary = option_text(line, "primary");
    init.discard_others = option_is_given(line, "discard-others");
    if (init.primary[0] == '\0')
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl init: name the node whose data the cluster starts from: --primary NODE\n");
    return ctl_command(ctl, &init.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage_option options[] = {
    {"primary", "NODE", .help = "the node whose data the cluster starts from", .needed = true,
     .offers = OFFER_NODES},
    {"discard-others",
     .help = "even if another server is down or has other transactions; it is rebuilt, and may lose data"},
    {0}};

static const struct usage usage = {
    .name = "init",
    .purpose = "choose the first primary, if the cluster cannot tell whose data to use",
    .options = options,
    .examples = {"init --primary db1"},
};
const struct ctl_verb ctl_init = {&usage, VERB_ASKS, .run = choose_first_primary};
