#include "client/ctl/ctl.h"

enum ctl_exit ctl_trust(struct ctl *ctl, int argc, char **argv)
{
    Mha__TrustRequest trust = MHA__TRUST_REQUEST__INIT;

    if (argc < 2 || argv[1][0] == '-')
        return ctl_fail(ctl, CTL_USAGE, "mhactl trust: name the node: mhactl trust NODE\n");
    trust.node = argv[1];
    argv[1] = argv[0];
    if (!ctl_read_options(ctl, argc - 1, argv + 1, NULL))
        return CTL_USAGE;
    return ctl_command(ctl, &trust.base, CTL_COMMAND_TIMEOUT_MS);
}
