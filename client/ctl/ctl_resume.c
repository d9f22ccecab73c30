#include "client/ctl/verbs.h"

static enum ctl_exit end_pause(struct ctl *ctl, const struct command_line *line)
{
    Mha__ResumeRequest resume = MHA__RESUME_REQUEST__INIT;

    (void)line;
    return ctl_command(ctl, &resume.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage usage = {
    .name = "resume",
    .purpose = "end the pause",
    .examples = {"resume"},
};
const struct ctl_verb ctl_resume = {&usage, VERB_ASKS, .run = end_pause};
