#include "client/ctl/verbs.h"

static enum ctl_exit pause_failover(struct ctl *ctl, const struct command_line *line)
{
    Mha__PauseRequest pause = MHA__PAUSE_REQUEST__INIT;

    pause.length_ms = ctl_option_ms(line, "length");
    return ctl_command(ctl, &pause.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage_option options[] = {
    {"length", "MS", .help = "how long, at most 600000; default: the setting pause_length_ms",
     .check = ctl_check_ms},
    {0}};

static const struct usage usage = {
    .name = "pause",
    .purpose = "suspend failover while programs are restarted",
    .options = options,
    .examples = {"pause --length 30000"},
};
const struct ctl_verb ctl_pause = {&usage, VERB_ASKS, .run = pause_failover};
