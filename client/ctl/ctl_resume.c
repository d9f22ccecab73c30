#include "client/ctl/ctl.h"

enum ctl_exit ctl_resume(struct ctl *ctl, int argc, char **argv)
{
    Mha__ResumeRequest resume = MHA__RESUME_REQUEST__INIT;

    if (!ctl_read_options(ctl, argc, argv, NULL))
        return CTL_USAGE;
    return ctl_command(ctl, &resume.base, CTL_COMMAND_TIMEOUT_MS);
}
