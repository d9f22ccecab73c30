#include "client/ctl/ctl.h"

enum ctl_exit ctl_pause(struct ctl *ctl, int argc, char **argv)
{
    Mha__PauseRequest pause = MHA__PAUSE_REQUEST__INIT;
    const struct ctl_option options[] = {{.name = "length", .number = &pause.length_ms}, {0}};

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    return ctl_command(ctl, &pause.base, CTL_COMMAND_TIMEOUT_MS);
}
