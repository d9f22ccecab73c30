#include "client/ctl/ctl.h"

enum ctl_exit ctl_init(struct ctl *ctl, int argc, char **argv)
{
    Mha__InitRequest init = MHA__INIT_REQUEST__INIT;
    const char *primary = "";
    bool discard = false;
    const struct ctl_option options[] = {
        {.name = "primary", .value = &primary}, {.name = "discard-others", .flag = &discard}, {0}};

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (primary[0] == '\0')
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl init: name the node whose data the cluster starts from: --primary NODE\n");
    init.primary = (char *)primary;
    init.discard_others = discard;
    return ctl_command(ctl, &init.base, CTL_COMMAND_TIMEOUT_MS);
}
