#include <string.h>

#include "client/ctl/ctl.h"

enum ctl_exit ctl_maintenance(struct ctl *ctl, int argc, char **argv)
{
    Mha__MaintenanceRequest maintenance = MHA__MAINTENANCE_REQUEST__INIT;

    if (argc < 3 || argv[1][0] == '-' || (strcmp(argv[2], "on") != 0 && strcmp(argv[2], "off") != 0))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl maintenance: name the node, then on or off: mhactl maintenance NODE on, "
                        "mhactl maintenance NODE off\n");
    maintenance.node = argv[1];
    maintenance.over = strcmp(argv[2], "off") == 0;
    argv[2] = argv[0];
    if (!ctl_read_options(ctl, argc - 2, argv + 2, NULL))
        return CTL_USAGE;
    return ctl_command(ctl, &maintenance.base, CTL_COMMAND_TIMEOUT_MS);
}
